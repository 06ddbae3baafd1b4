//! Finds the places where a conflict's values differ, so that a reader need not compare whole texts.
//!
//! Each value is split into sentences or list items (`tokens`), and is compared with the first value.

use std::collections::BTreeMap;
use std::ops::Range;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::diff::{self, Change, Numbered};
use super::text::sentence_ranges;
use super::tokens::{self, Tokens};
use super::{Shape, fits};

/// The limit on a conflict's passages. The last one covers all remaining differences.
const PASSAGES_MAX: usize = 50;
/// The limit on the characters quoted from a neighboring sentence or item.
const CONTEXT_CHARS_MAX: usize = 80;

/// A place where the values of a conflict differ.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct Passage {
    /// The end of the preceding sentence or item, which all values share. Empty at the start.
    pub before: String,
    /// The start of the following sentence or item, which all values share. Empty at the end.
    pub after: String,
    /// Each value's content at this place, in the order of the conflict's values: a string of whole sentences, or an array
    /// of items. It is empty if that value has nothing here.
    #[schemars(extend("items" = {"type": ["string", "array"]}))]
    pub values: Vec<Value>,
}

/// The places where a field's texts or mergeable lists differ, in order.
///
/// Empty if the values have another type, have nothing in common, differ only in whitespace, or exceed the merge's limits.
pub fn passages(path: &str, values: &[&Value]) -> Vec<Passage> {
    if !values.iter().copied().all(fits) {
        return Vec::new();
    }
    let texts: Option<Vec<&str>> = values.iter().map(|value| value.as_str()).collect();
    let found = match texts {
        Some(texts) => compare_texts(&texts),
        None => compare_lists(path, values),
    };
    found.unwrap_or_default()
}

fn compare_texts(texts: &[&str]) -> Option<Vec<Passage>> {
    compare(texts.iter().map(|text| Tokens::of_sentences(text, sentence_ranges(text))))
}

/// `None` unless all values are lists that this field merges by item.
fn compare_lists(path: &str, values: &[&Value]) -> Option<Vec<Passage>> {
    let shape = Shape::of(path)?;
    let mut lists = Vec::with_capacity(values.len());
    for value in values {
        lists.push(tokens::encode_items(value)?);
        if !shape.has_parts(value) {
            return None;
        }
    }
    compare(lists.iter().map(|list| Tokens::of_list(list)))
}

fn compare<'a>(values: impl Iterator<Item = Tokens<'a>>) -> Option<Vec<Passage>> {
    let mut dictionary = BTreeMap::new();
    let values = Vec::from_iter(values.map(|tokens| Numbered::new(tokens, &mut dictionary)));
    let first = values.first()?;
    let changes: Vec<_> =
        values.iter().map(|value| diff::changes(first, value)).collect::<Option<_>>()?;

    let mut places = places(&changes);
    let have_nothing_in_common = places.first() == Some(&(0..first.ids.len()));
    if have_nothing_in_common {
        return None;
    }
    if places.len() > PASSAGES_MAX {
        places[PASSAGES_MAX - 1].end = places.last()?.end;
        places.truncate(PASSAGES_MAX);
    }
    places.iter().map(|place| passage(place, &values, &changes)).collect()
}

/// The passage at a range of the first value. `changes` has each value's differences from the first.
fn passage(
    place: &Range<usize>,
    values: &[Numbered<'_>],
    changes: &[Vec<Change>],
) -> Option<Passage> {
    let first = &values.first()?.tokens;
    let before = place.start.checked_sub(1).and_then(|index| neighbor(first, index));
    let after = neighbor(first, place.end);

    let mut contents = Vec::with_capacity(values.len());
    for (value, changes) in values.iter().zip(changes) {
        contents.push(content(&value.tokens, translate(place, changes))?);
    }
    Some(Passage {
        before: before.map(keep_end).unwrap_or_default(),
        after: after.map(keep_start).unwrap_or_default(),
        values: contents,
    })
}

/// The ranges of the first value that any other value changes, with a common token between any two.
fn places(changes: &[Vec<Change>]) -> Vec<Range<usize>> {
    let mut ranges = Vec::from_iter(changes.iter().flatten().map(|(old, _)| old.clone()));
    ranges.sort_by_key(|range| range.start);
    ranges.dedup_by(|next, place| {
        let joins = next.start <= place.end;
        if joins {
            place.end = place.end.max(next.end);
        }
        joins
    });
    ranges
}

/// The range of another value that corresponds to a place in the first.
fn translate(place: &Range<usize>, changes: &[Change]) -> Range<usize> {
    // An index moves with the end of the last change before it.
    let shifted = |index: usize, earlier: &[Change]| match earlier.last() {
        Some((old, new)) => new.end + index - old.end,
        None => index,
    };
    let before_start = changes.partition_point(|(old, _)| old.start < place.start);
    let through_end = changes.partition_point(|(old, _)| old.start <= place.end);
    shifted(place.start, &changes[..before_start])..shifted(place.end, &changes[..through_end])
}

/// A range of tokens as a list, or as a text with the whitespace between them.
fn content(value: &Tokens<'_>, range: Range<usize>) -> Option<Value> {
    if value.is_list {
        return tokens::decode_items(&value.items[range]);
    }
    let parts = range.flat_map(|index| [value.gaps[index], value.items[index]]);
    Some(Value::String(parts.skip(1).collect()))
}

/// A sentence, a string item without its quotes, or an object as JSON.
fn neighbor(value: &Tokens<'_>, index: usize) -> Option<String> {
    let token = value.items.get(index)?;
    if value.is_list
        && let Ok(unquoted) = serde_json::from_str::<String>(token)
    {
        return Some(unquoted);
    }
    Some((*token).to_owned())
}

fn keep_start(text: String) -> String {
    match text.char_indices().nth(CONTEXT_CHARS_MAX) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text,
    }
}

fn keep_end(text: String) -> String {
    match text.char_indices().nth_back(CONTEXT_CHARS_MAX) {
        Some((index, letter)) => format!("…{}", &text[index + letter.len_utf8()..]),
        None => text,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// Each passage as its context before, its values and its context after.
    fn found(path: &str, values: &Value) -> Value {
        let all = passages(path, &Vec::from_iter(values.as_array().unwrap()));
        all.iter().map(|passage| json!([passage.before, passage.values, passage.after])).collect()
    }

    #[test]
    fn only_the_differences_are_listed() {
        let cases = json!([
            [["A! B!\n\nC! D!", "A! X!\n\nC! D!"], [["A!", ["B!", "X!"], "C!"]]],
            [["A! B!", "X!\nY! A!"], [["", ["", "X!\nY!"], "A!"], ["A!", ["B!", ""], ""]]],
            [["A! B! C! D!", "A! X! C! D!", "A! B! D!"], [["A!", ["B! C!", "X! C!", "B!"], "D!"]]],
            [["A! B! C!", "X! Y! B! C!", "A! B! Z!"], [["", ["A!", "X! Y!", "A!"], "B!"], ["B!", ["C!", "C!", "Z!"], ""]]],
            [[["a", "b", {"c": 1}], ["a", {"c": 1}]], [["a", [["b"], []], "{\"c\":1}"]]],
            [["Go. Due Mar. 15; ask\nus.", "Go. Due Mar. 31; ask\nus."], [["Go.", ["Due Mar. 15; ask\nus.", "Due Mar. 31; ask\nus."], ""]]],
            [["# Fées\r\n  a. Pay 5. Go.", "# Fées\r\n  a. Pay 6. Go."], [["# Fées", ["  a. Pay 5.", "  a. Pay 6."], "Go."]]],
            [["Pay 100.", "Pay 200."], []],
            [["A! B!", "X! Y!"], []],
            [["", "A! B!"], []],
            [["A! B!", "A!\nB!"], []],
            [["A! B!", null], []],
            [["a", ["a", "b"]], []],
            [[[1, 2], [1, 3]], []],
            [[], []],
        ]);
        for case in cases.as_array().unwrap() {
            assert_eq!(found("fasti:policy/payload/rules", &case[0]), case[1], "{}", case[0]);
        }
        assert_eq!(found("recurrenceRules", &json!([[{"a": 1}], [{"a": 1}, {"b": 1}]])), json!([]));
    }

    #[test]
    fn passages_are_bounded_and_hide_no_difference() {
        let long = format!("Start {} end.", "é".repeat(200));
        let text =
            |word: &str| String::from_iter((0..60).map(|n| format!("{word} {n}. N{n}: {long}\n")));
        let all = passages("description", &[&json!(text("Old")), &json!(text("New"))]);
        assert_eq!(all.len(), 50);
        assert_eq!(all[1].before, format!("…{} end.", "é".repeat(75)));
        assert_eq!(all[1].after, format!("N1: Start {}…", "é".repeat(70)));
        let last = all[49].values[1].as_str().unwrap();
        assert!(last.starts_with("New 49.") && last.ends_with("New 59."), "{last}");
    }
}
