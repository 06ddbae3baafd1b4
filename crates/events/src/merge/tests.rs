//! Tests of the merge at level 4: the protocol's vectors, tables for each shape, and properties of random edits.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::{BYTES_MAX, SIDES_MAX, Shape, merge};

/// The distinct variants, newest side first.
fn distinct(shape: Shape, base: &Value, sides: &[Value]) -> Option<Vec<Value>> {
    let variants = merge(shape, base, &Vec::from_iter(sides))?;
    assert_eq!(variants.len(), sides.len());
    let mut distinct = Vec::new();
    for variant in variants {
        if !distinct.contains(&variant) {
            distinct.push(variant);
        }
    }
    Some(distinct)
}

fn texts(base: &str, sides: &[&str]) -> Option<Vec<String>> {
    let sides = Vec::from_iter(sides.iter().map(|side| json!(side)));
    let variants = distinct(Shape::Text, &json!(base), &sides)?;
    Some(variants.iter().map(|variant| variant.as_str().unwrap().to_owned()).collect())
}

/// Each case is the base, the newer side, the older side and the distinct variants. No variant means a whole clash.
#[track_caller]
fn check_texts(cases: &[(&str, &str, &str, &[&str])]) {
    for (base, newer, older, expected) in cases {
        let found = texts(base, &[newer, older]).unwrap_or_default();
        assert_eq!(found, *expected, "{base:?} {newer:?} {older:?}");
    }
}

/// Like [`check_texts`], with a JSON array for each case.
#[track_caller]
fn check(shape: Shape, cases: &Value) {
    for case in cases.as_array().unwrap() {
        let case = case.as_array().unwrap();
        let found = distinct(shape, &case[0], &case[1..3]).unwrap_or_default();
        assert_eq!(found, case[3..], "{}", json!(case[..3]));
    }
}

#[test]
fn the_protocols_vectors_hold() {
    let document = include_str!("../../../../docs/protocol.md");
    let vectors = document.split_once("```values\n").unwrap().1.split_once("```").unwrap().0;
    let parse = |values: &str| {
        Vec::from_iter(values.split('|').map(|json| serde_json::from_str::<Value>(json).unwrap()))
    };
    for line in vectors.lines() {
        let (inputs, variants) = line.split_once(" => ").unwrap();
        let (inputs, expected) = (parse(inputs), (variants != "whole").then(|| parse(variants)));
        assert_eq!(distinct(Shape::Custom, &inputs[0], &inputs[1..]), expected, "{line}");
    }
}

#[test]
fn paths_have_shapes() {
    let amended = |name: &str| Shape::of(&format!("fasti:policy/amendments/2027-07-01/{name}"));
    for (found, expected) in [
        (Shape::of("description"), Some(Shape::Text)),
        (Shape::of("recurrenceOverrides/2027-07-01T09:00:00/description"), Some(Shape::Text)),
        (Shape::of("fasti:policy/payload/rules/travel"), Some(Shape::Custom)),
        (Shape::of("fasti:policy/offices"), Some(Shape::Audience)),
        (Shape::of("fasti:policy/documents"), Some(Shape::Documents)),
        (Shape::of("fasti:policy/meetings"), Some(Shape::Meeting)),
        (Shape::of("title"), None),
        (Shape::of("recurrenceRules"), None),
        (Shape::of("fasti:policy/start"), None),
        (amended("title"), Some(Shape::Text)),
        (amended("description"), Some(Shape::Custom)),
        (amended("fasti:suspended"), Some(Shape::Stay)),
        (amended("fasti:meeting"), Some(Shape::Meeting)),
        (amended("fasti:request"), None),
        (amended("fasti:implement_by"), None),
        (amended("fasti:edited"), None),
    ] {
        assert_eq!(found, expected);
    }
    for value in [json!("Pay. Leave."), json!("Pay\nLeave"), json!(["a"]), json!([{"a": 1}])] {
        assert!(Shape::Custom.has_parts(&value), "{value}");
    }
    for value in [json!("1. Pay 1.50.\n"), json!([1, 2]), json!(5), json!(null)] {
        assert!(!Shape::Custom.has_parts(&value), "{value}");
    }
}

#[test]
fn texts_merge_by_sentence() {
    check_texts(&[
        ("Get 100. By May.", "Get 200. By May.", "Get 100. By June.", &["Get 200. By June."]),
        ("Pay 100 USD.", "Pay 200 USD.", "Pay 100 EUR.", &["Pay 200 USD.", "Pay 100 EUR."]),
        ("Pay 1.50.", "Pay 2.50.", "Pay 1.75.", &["Pay 2.50.", "Pay 1.75."]),
        ("A. B. C.", "X. B. C.", "Y. B. Z.", &["X. B. Z.", "Y. B. Z."]),
        ("A. B.", "X. B.", "X. Y.", &["X. Y."]),
        ("A. B. C.", "A. C.", "A. X. C.", &["A. C.", "A. X. C."]),
        ("A. B. C. D.", "A. D.", "A. B. X. C. D.", &["A. D.", "A. B. X. C. D."]),
        ("A.", "A.\nX.", "A.\nY.", &["A.\nX.\nY."]),
        ("百円。五月。", "千円。五月。", "百円。六月。", &["千円。六月。"]),
        ("1. A.", "1. A.\n2. X.", "1. A.\n2. Y.", &["1. A.\n2. X.\n2. Y."]),
        ("", "X.", "Y.", &[]),
        // The second line's `N.` is the one that changed.
        ("N. A.\nN. B.", "N. A.\nN. X.\nN. B.", "N. A.\nM. B.", &["N. A.\nN. X.\nM. B."]),
    ]);
}

#[test]
fn a_change_that_another_includes_counts_once() {
    check_texts(&[
        ("A. B.", "A. X.", "A. X. Y.", &["A. X. Y."]),
        ("A.", "A. Y.", "A. X. Y.", &["A. X. Y."]),
        ("A. B. C. D.", "A. C. D.", "A. D.", &["A. D."]),
        ("A. B. C. D.", "C. D.", "A. D.", &["D."]),
        ("A.", "A. S. X.", "A. S. Y.", &["A. S. X. Y."]),
        ("A. B.", "S. A. B.", "A. B. S.", &["S. A. B."]),
        // `Y.` can be an edit of the deleted `B.`.
        ("A. B.", "X.", "X. Y. Z.", &["X.", "X. Y. Z."]),
        // Each new passage may need its `S.`.
        ("A.", "X. S.\nA.", "A.\nY. S.", &["X. S.\nA.\nY.", "X.\nA.\nY. S."]),
        // Each side removed one of two copies.
        ("A. S. S.", "A. S.", "X. S.", &[]),
    ]);
}

#[test]
fn a_move_wins_or_loses_as_a_whole() {
    let (base, moved) = ("A. B. C. D.", "B. C. D. A.");
    check_texts(&[
        (base, moved, "A. B. X. D.", &["B. X. D. A."]),
        (base, moved, "B. C. D.", &[moved, "B. C. D."]),
        (base, moved, "X. B. C. D.", &[moved, "X. B. C. D."]),
        (base, moved, "B. C. A. D.", &[moved, "B. C. A. D."]),
        (base, moved, "B. X. D. A.", &["B. X. D. A."]),
        ("A. B. C. D. E.", "B. C. D. A. E.", "A. B. C.", &["B. C. D. A. E.", "A. B. C."]),
    ]);
}

#[test]
fn whitespace_follows_the_authors() {
    check_texts(&[
        ("A. B. C.", "B. C.", "A. B. X.", &["B. X."]),
        ("A.\nB.\nC.\n", "A.\nB.\n", "X.\nB.\nC.\n", &["X.\nB.\n"]),
        ("A. B.", "B.", "X. A. B.", &["X. B."]),
        ("A. B.", "A.\n\nB.", "A. X.", &["A.\n\nX."]),
        ("A. B.", "A.\nB.", "A.  B.", &["A.\nB."]),
        ("A.\r\nB.\r\n", "X.\r\nB.\r\n", "A.\r\nB.\r\nY.\r\n", &["X.\r\nB.\r\nY.\r\n"]),
        ("A. B.\n\nC. D.", "A.\n\nC. D.", "A. B.\n\nD.", &["A.\n\nD."]),
        ("A.\n\nB. C.", "A.\n\nC.", "A.\n\nB. X. C.", &["A.\n\nX. C."]),
        ("A.\n\nB.", "A. X.\n\nB.", "A. Y.\n\nB.", &["A. X. Y.\n\nB."]),
        ("A.\n\nB.", "A.\n\nX. B.", "A.\n\nY. B.", &["A.\n\nX. Y. B."]),
        ("A.\n\nB.", "A.\n\nX. B.", "A. Y.\n\nB.", &["A. Y.\n\nX. B."]),
        ("- A.", "- A.\n- X.", "- A. Y.", &["- A. Y.\n- X."]),
        // A space or an empty gap would join two sentences into one that no author wrote.
        ("A.", "A. No stop", "A. Y.", &["A. No stop\nY."]),
        ("A.\r\nB.", "A.\r\nNo stop", "A.\r\nB. Y.", &["A.\r\nNo stop\r\nY."]),
        ("一。", "一。X.", "一。二。", &["一。X. 二。"]),
    ]);
}

#[test]
fn a_single_change_is_returned_exactly() {
    for (shape, base, changed) in [
        (Shape::Text, json!("A. B."), json!("\r\n A.\t\r\n\r\nB.  ")),
        (Shape::Text, json!("A."), json!(null)),
        (Shape::Text, json!(null), json!("x".repeat(BYTES_MAX + 1))),
        (Shape::Custom, json!(["a", "b"]), json!(["b", "a", "a"])),
        (Shape::Stay, json!(false), json!(true)),
        (Shape::Meeting, meeting(&json!({})), meeting(&json!({"time": "10:00"}))),
    ] {
        for sides in [[&base, &changed], [&changed, &base], [&changed, &changed]] {
            assert_eq!(merge(shape, &base, &sides), Some(vec![changed.clone(); 2]));
        }
    }
}

#[test]
fn lists_merge_by_item() {
    let cases = json!([
        [["a"], ["a", "b"], ["a", "c"], ["a", "b", "c"]],
        [[], ["b"], ["c"], ["b", "c"]],
        [["a", "b"], ["a", "b", "c"], ["b"], ["b", "c"]],
        [["a", "b"], ["a", "c"], ["a", "d"], ["a", "c"], ["a", "d"]],
        [["a"], ["a", "b"], ["a", "b", "c"], ["a", "b", "c"]],
        [["a"], ["s", "b", "a"], ["a", "c", "s"], ["s", "b", "a", "c"]],
        [["a", "b"], ["a"], ["b"], []],
        [[{"a": 1, "b": 2}], [{"b": 2, "a": 1}, "x"], [{"a": 3}], [{"a": 3}, "x"]],
        [[10, 20], [20, 30], [10, 25]],
        [null, ["a"], ["b"]],
        [null, "A.", "B."],
        [["a"], "a", ["a", "b"]],
        [["a"], null, ["a", "b"]],
        [5, 5, 6],
    ]);
    check(Shape::Custom, &cases);
}

#[test]
fn offices_merge_as_sets() {
    let of = |keys: &str| {
        Value::from_iter(keys.chars().map(|key| json!({"name": "Office", "office": key})))
    };
    let renamed = json!([{"name": "Renamed", "office": "a"}, {"name": "Office", "office": "b"}]);
    let cases = json!([
        [of("b"), of("bc"), of("abc"), of("abc")],
        [of("ab"), of("b"), of("abc"), of("bc")],
        [of("ac"), of("c"), renamed, of("b")],
        [of("ac"), of("a"), renamed, renamed],
        [of("ab"), of("a"), of("b")],
        [null, of("a"), of("b")],
        [of("a"), null, of("ab")],
    ]);
    check(Shape::Audience, &cases);
    let cases = json!([
        [null, of("b"), of("a"), of("ab")],
        [of("a"), false, of("ab"), of("b")],
        [of("ab"), of("a"), of("b"), false],
        [null, false, true, true],
        [null, of("a"), true],
        [true, of("a"), of("b")],
    ]);
    check(Shape::Stay, &cases);
}

#[test]
fn documents_merge_by_name() {
    let file = |name: &str, hash: &str| json!({"name": name, "sha256": hash, "size": 1});
    let [a, a2, a3, b, c] = [("a", "1"), ("a", "2"), ("a", "3"), ("b", "1"), ("c", "1")]
        .map(|(name, hash)| file(name, hash));
    let many =
        |range: std::ops::Range<u8>| Value::from_iter(range.map(|n| file(&n.to_string(), "1")));
    let cases = json!([
        [null, [c], [b], [c, b]],
        [[a], [a, b], [a2], [a2, b]],
        [[a], null, [a, b], [b]],
        [[a, b], [a], [b], null],
        [[a], [a2], [a3]],
        [[a], null, [a2]],
        [null, many(0..25), many(25..50), many(0..50)],
        [null, many(0..25), many(25..51)],
    ]);
    check(Shape::Documents, &cases);
}

fn meeting(details: &Value) -> Value {
    let mut meeting =
        json!({"duration": "PT1H", "rule": "FREQ=DAILY", "time": "09:00", "timeZone": "UTC"});
    meeting.as_object_mut().unwrap().extend(details.as_object().unwrap().clone());
    json!([meeting])
}

#[test]
fn a_meeting_merges_unless_its_schedule_changed() {
    let [room, renamed, other] =
        [("1", "A"), ("1", "B"), ("2", "C")].map(|(id, name)| json!({"id": id, "name": name}));
    let days =
        |range: std::ops::Range<u16>| Value::from_iter(range.map(|year| format!("{year}-01-01")));
    let mut cases = json!([
        [{}, {"except": days(2001..2002)}, {"except": days(2000..2001)}, {"except": days(2000..2002)}],
        [{"except": days(2000..2001)}, {}, {"except": days(2000..2001), "title": "X"}, {"title": "X"}],
        [{}, {"title": "X"}, {"title": "Y", "room": room}, {"title": "X", "room": room}, {"title": "Y", "room": room}],
        [{"room": room}, {"room": renamed}, {"room": other}, {"room": other}],
        [{}, {"room": renamed}, {"room": room}, {"room": renamed}],
        [{"room": room}, {}, {"room": other}, {}, {"room": other}],
        [{}, {"time": "10:00"}, {"title": "X"}],
        [{}, {"except": days(2000..2250)}, {"except": days(2250..2500)}, {"except": days(2000..2500)}],
        [{}, {"except": days(2000..2250)}, {"except": days(2250..2501)}],
    ]);
    for case in cases.as_array_mut().unwrap() {
        case.as_array_mut().unwrap().iter_mut().for_each(|details| *details = meeting(details));
    }
    check(Shape::Meeting, &cases);
}

#[test]
fn long_texts_merge() {
    for gap in [" ", "\n"] {
        let text = |edits: &[usize]| {
            let verb = |n: usize| if edits.contains(&(n % 10)) { "Give" } else { "Keep" };
            Vec::from_iter((0..6000).map(|n| format!("{} item no {n:05}.", verb(n)))).join(gap)
        };
        let merged = texts(&text(&[]), &[&text(&[0]), &text(&[9])]);
        assert!(merged == Some(vec![text(&[0, 9])]));
    }
    let repeated = "Same.\n".repeat(20_000);
    let [base, newer, older, merged] = [("A", "B"), ("X", "Y"), ("A", "B.\nZ"), ("X", "Y.\nZ")]
        .map(|(first, last)| format!("{first}.\n{repeated}{last}."));
    assert!(texts(&base, &[&newer, &older]) == Some(vec![merged]));
}

#[test]
fn values_beyond_a_limit_clash_whole() {
    let half = "x".repeat(BYTES_MAX / 2);
    assert!(texts("a\nb", &[&format!("{half}\nb"), &format!("a\ny{half}")]).is_none());

    let sides = Vec::from_iter((0..=SIDES_MAX).map(|n| format!("A. S{n}.")));
    let sides = Vec::from_iter(sides.iter().map(String::as_str));
    assert_eq!(texts("A.", &sides[..SIDES_MAX]).unwrap(), ["A. S0. S1. S2. S3. S4. S5. S6. S7."]);
    assert_eq!(texts("A.", &sides), None);

    // Reversing n lines takes 2n - 2 deletions and insertions.
    for (count, merges) in [(1025, true), (1026, false)] {
        let mut lines = Vec::from_iter((0..count).map(|n| format!("Line {n}")));
        let base = lines.join("\n");
        lines.reverse();
        assert_eq!(texts(&base, &[&lines.join("\n"), &format!("New\n{base}")]).is_some(), merges);
    }

    let [base, newer, older] = ["a\n", "b\n", "c\n"].map(|line| line.repeat(8193));
    assert!(texts(&base, &[&newer, &older]).is_none());
}

/// Generates texts whose sentences are single words, each followed by its gap.
pub(super) struct Author {
    seed: u64,
    written: usize,
}

type Draft = Vec<(String, &'static str)>;

impl Author {
    pub(super) fn new() -> Self {
        Self { seed: 1, written: 0 }
    }

    fn below(&mut self, bound: usize) -> usize {
        self.seed = self.seed * 48_271 % 2_147_483_647;
        self.seed as usize % bound
    }

    pub(super) fn sentence(&mut self) -> (String, &'static str) {
        self.written += 1;
        let endings =
            [(".", " "), (".", " "), ("!", "\n"), (".", "\n\n"), ("", "\r\n"), ("。", "")];
        let (stop, gap) = endings[self.below(endings.len())];
        (format!("S{}{stop}", self.written), gap)
    }

    /// Rewrites, adds and deletes sentences. If `is_wild`, it also moves and repeats them.
    pub(super) fn edit(&mut self, mut draft: Draft, is_wild: bool) -> Draft {
        for _ in 0..=self.below(3) {
            let at = self.below(draft.len());
            let added = match self.below(if is_wild { 6 } else { 3 }) {
                0 => {
                    draft[at] = self.sentence();
                    continue;
                }
                1 => self.sentence(),
                2 => {
                    draft.remove(at);
                    continue;
                }
                3 => draft.remove(at),
                4 => draft[at].clone(),
                _ => ("Shared.".to_owned(), " "),
            };
            draft.insert(self.below(draft.len() + 1), added);
        }
        draft
    }
}

pub(super) fn render(draft: &Draft) -> Value {
    json!(String::from_iter(draft.iter().flat_map(|(sentence, gap)| [sentence, *gap])).trim_end())
}

/// The sentences as a reader sees them: a word without a stop runs on to the end of its line.
fn read(text: &Value) -> Vec<String> {
    let text =
        text.as_str().unwrap().replace(". ", ".\n").replace("! ", "!\n").replace('。', "。\n");
    text.lines().map(str::trim).filter(|line| !line.is_empty()).map(str::to_owned).collect()
}

/// Checks one merge against the properties that authors rely on, and returns its variants.
fn checked_merge(base: &Value, sides: &[&Value]) -> Option<Vec<Value>> {
    let variants = merge(Shape::Text, base, sides);
    let context = format!("{base} with {} gave {}", json!(sides), json!(variants));
    let (old, new) = (read(base), Vec::from_iter(sides.iter().copied().map(read)));
    let count =
        |text: &[String], sentence: &String| text.iter().filter(|found| *found == sentence).count();
    let Some(variants) = variants else {
        assert!(old.iter().any(|sentence| count(&old, sentence) > 1), "no merge: {context}");
        return None;
    };
    for (own, variant) in new.iter().zip(&variants) {
        let merged = read(variant);
        for sentence in merged.iter().chain(&old).chain(own) {
            let counts = || new.iter().map(|side| count(side, sentence));
            let found = count(&merged, sentence);
            assert!(Some(found) <= counts().max(), "{sentence} invented or doubled: {context}");
            let is_added = own.contains(sentence) && !old.contains(sentence);
            if is_added || counts().all(|count| count > 0) {
                assert!(found > 0, "{sentence} lost: {context}");
            }
            let is_copied = counts().any(|copies| copies > 1) || count(&old, sentence) > 1;
            if old.contains(sentence) && !own.contains(sentence) && !is_copied {
                assert_eq!(found, 0, "{sentence} revived: {context}");
            }
        }
    }
    Some(variants)
}

#[test]
fn random_edits_are_neither_lost_nor_invented() {
    let mut author = Author::new();
    for run in 0..1500 {
        let is_wild = run % 3 > 0;
        let mut draft = Draft::from_iter((0..7 + author.below(8)).map(|_| author.sentence()));
        if run % 3 == 2 {
            draft = author.edit(draft, true);
        }
        let base = render(&draft);
        let count = 2 + author.below(2);
        let sides =
            Vec::from_iter((0..count).map(|_| render(&author.edit(draft.clone(), is_wild))));
        let Some(variants) = checked_merge(&base, &Vec::from_iter(&sides)) else { continue };

        // A result already contains its side, so merging the two again adds nothing.
        let (result, side) = (&variants[0], &sides[0]);
        for (own, order) in [[result, side], [side, result]].into_iter().enumerate() {
            let again = checked_merge(&base, &order);
            if !is_wild {
                let [again, result] =
                    [&again.unwrap()[own], result].map(read).map(BTreeSet::from_iter);
                assert_eq!(again, result, "{base} with {}", json!(order));
            }
        }
    }
}
