//! The line-based merge of concurrent texts, below feature level 4.
//!
//! A hunk here replaces whole lines. The sides merge only if no two different hunks overlap.
//!
//! The result is part of the protocol, so the line diff is specified exactly and uses no
//! heuristics. `docs/protocol.md` has the rules.

use std::collections::BTreeMap;
use std::ops::Range;

use fasti_base::mutation::{Mutation, is};

use crate::document::Author;
use crate::overrides;

/// The limit on concurrent versions that are merged.
pub const SIDES_MAX: usize = 8;
/// The limit on the product of the line counts that a diff compares.
const COMPARISONS_MAX: usize = 1 << 20;
/// The limit on a merged text, which must fit into an entry when it is edited.
const BYTES_MAX: usize = 120 * 1024;

/// A text and the entry that wrote it.
pub type Version<'a> = (Author, &'a str);

/// Whether concurrent strings in this field are merged.
pub fn is_mergeable(path: &str) -> bool {
    overrides::field_of(path).unwrap_or(path) == "description"
        || path.starts_with("fasti:policy/payload/")
        || path.starts_with(crate::event::AMENDMENTS)
}

/// Applies each side's changes to the base. `None` if they overlap or exceed a limit.
pub fn merge(base: Version<'_>, sides: &[Version<'_>]) -> Option<String> {
    if is(Mutation::SkipLineMerge) {
        return None;
    }

    let (_, base_text) = base;
    // With a line feed added here and removed at the end, the last line is like any other.
    let terminated = format!("{base_text}\n");

    // The hunks are disjoint, so their order is the base's. An Automerge Text would need an operation per character.
    let mut merged = String::new();
    let mut copied = 0;
    for hunk in hunks(&terminated, sides)?.keys() {
        merged.extend([&terminated[copied..hunk.start], &hunk.text]);
        copied = hunk.end;
    }
    merged += &terminated[copied..];
    merged.pop();
    (merged.len() <= BYTES_MAX).then_some(merged)
}

/// All sides' changes to a base that ends in a line feed, each with the first side that made it.
fn hunks(base: &str, sides: &[Version<'_>]) -> Option<BTreeMap<Hunk, Author>> {
    let lines: Vec<&str> = base.split_inclusive('\n').collect();
    // The byte offset of each line, and then of the end.
    let mut offsets = vec![0];
    for line in &lines {
        offsets.push(offsets[offsets.len() - 1] + line.len());
    }

    let mut hunks: BTreeMap<Hunk, Author> = BTreeMap::new();
    for (author, text) in sides {
        let text = format!("{text}\n");
        let changed: Vec<&str> = text.split_inclusive('\n').collect();
        for (old, new) in diff(&lines, &changed)? {
            let text = changed[new].concat();
            let hunk = Hunk { start: offsets[old.start], end: offsets[old.end], text };
            hunks.entry(hunk).or_insert(*author);
        }
    }

    let overlap = hunks.keys().zip(hunks.keys().skip(1)).any(|(first, next)| first.overlaps(next));
    (!overlap).then_some(hunks)
}

/// Whole lines that replace a range of the base's bytes.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Hunk {
    start: usize,
    end: usize,
    text: String,
}

impl Hunk {
    /// Where the text is inserted. Inside the replaced range, it cannot swap places with a neighbor's.
    fn insertion_point(&self) -> usize {
        self.end.min(self.start + 1)
    }

    fn overlaps(&self, next: &Self) -> bool {
        next.start < self.end || next.insertion_point() == self.insertion_point()
    }
}

/// The ranges of old lines that are replaced by ranges of new lines, around a longest common subsequence.
fn diff(old: &[&str], new: &[&str]) -> Option<Vec<(Range<usize>, Range<usize>)>> {
    let prefix = old.iter().zip(new).take_while(|(a, b)| a == b).count();
    let old = &old[prefix..];
    let new = &new[prefix..];
    let suffix = old.iter().rev().zip(new.iter().rev()).take_while(|(a, b)| a == b).count();
    let old = &old[..old.len() - suffix];
    let new = &new[..new.len() - suffix];
    if old.len().saturating_mul(new.len()) > COMPARISONS_MAX {
        return None;
    }

    let common = CommonLengths::new(old, new);
    let mut changes = Vec::new();
    let mut record = |removed: Range<usize>, added: Range<usize>| {
        if !removed.is_empty() || !added.is_empty() {
            let in_whole = |range: Range<usize>| prefix + range.start..prefix + range.end;
            changes.push((in_whole(removed), in_whole(added)));
        }
    };

    // Match equal lines. Otherwise delete if the subsequence can still be longest, or else insert.
    let mut removed = 0..0;
    let mut added = 0..0;
    while removed.end < old.len() && added.end < new.len() {
        let i = removed.end;
        let j = added.end;
        if old[i] == new[j] {
            record(removed, added);
            removed = i + 1..i + 1;
            added = j + 1..j + 1;
        } else if common.get(i + 1, j) >= common.get(i, j + 1) {
            removed.end += 1;
        } else {
            added.end += 1;
        }
    }
    record(removed.start..old.len(), added.start..new.len());
    Some(changes)
}

/// For each `i` and `j`, the length of a longest common subsequence of `old[i..]` and `new[j..]`.
struct CommonLengths {
    width: usize,
    cells: Vec<u16>,
}

impl CommonLengths {
    fn new(old: &[&str], new: &[&str]) -> Self {
        let width = new.len() + 1;
        let mut table = Self { width, cells: vec![0; (old.len() + 1) * width] };
        for i in (0..old.len()).rev() {
            for j in (0..new.len()).rev() {
                table.cells[i * width + j] = if old[i] == new[j] {
                    table.get(i + 1, j + 1) + 1
                } else {
                    table.get(i + 1, j).max(table.get(i, j + 1))
                };
            }
        }
        table
    }

    fn get(&self, i: usize, j: usize) -> u16 {
        self.cells[i * self.width + j]
    }
}

#[cfg(test)]
mod tests {
    use automerge::transaction::Transactable as _;
    use automerge::{
        ActorId, AutoCommit, AutomergeError, ObjType, ROOT, ReadDoc as _, TextEncoding,
    };

    use super::*;

    /// The base, two sides and the result, with `|` for a line feed. Changing one changes the protocol.
    const VECTORS: &[(&str, &str, &str, Option<&str>)] = &[
        ("a||b||c", "A||b||c", "a||b||C", Some("A||b||C")),
        ("a|b", "A|b", "a|B", Some("A|B")),
        ("a|b", "a|b|c", "a|B", Some("a|B|c")),
        ("a|b", "a|x|b", "a|B", Some("a|x|B")),
        ("a|b", "a|x|b", "A|b", Some("A|x|b")),
        ("a|b|c", "a|c", "a|b|C", Some("a|C")),
        ("a|b|c", "A|b|C", "A|B|c", None),
        ("a|b|c|d|e", "A|b|C|d|e", "A|b|c|d|E", Some("A|b|C|d|E")),
        ("é\r|😀\r|z", "É\r|😀\r|z", "é\r|😀\r|😀", Some("É\r|😀\r|😀")),
        // A tie deletes the old line first: `a` moves down, and `b` stays.
        ("a|b", "b|a", "a|B", Some("B|a")),
        ("a|b", "b|a", "A|b", None),
        ("a|b", "a|x|b", "a|y|b", None),
        ("a|b|c", "a|c", "a|B|c", None),
        ("a|b|c|d", "a|d", "a|b|x|c|d", None),
        ("a||b", "a|x|b", "a||y|b", None),
        ("one two", "1 two", "one 2", None),
    ];

    #[test]
    fn vectors_hold_for_either_order_of_actors() {
        for (base, one, other, expected) in VECTORS {
            let [base, one, other] = [base, one, other].map(|text| text.replace('|', "\n"));
            for [a, b] in [[1, 2], [2, 1]] {
                let merged = merge(([9; 16], &base), &[([a; 16], &one), ([b; 16], &other)]);
                let merged = merged.map(|text| text.replace('\n', "|"));
                assert_eq!(merged.as_deref(), *expected, "{base:?} {one:?} {other:?}");
            }
        }
    }

    /// How releases up to 0.4 apply the hunks. The offsets are right only for ASCII.
    fn apply_in_automerge(
        base: Version<'_>,
        sides: &[Version<'_>],
        hunks: &BTreeMap<Hunk, Author>,
    ) -> Result<String, AutomergeError> {
        let actor = |author: &Author| ActorId::from(&author[..]);
        let mut original = AutoCommit::new_with_encoding(TextEncoding::UnicodeCodePoint)
            .with_actor(actor(&base.0));
        let text = original.put_object(ROOT, "text", ObjType::Text)?;
        original.splice_text(&text, 0, 0, base.1)?;
        let mut merged = original.fork();
        for (author, _) in sides {
            let mut side = original.fork().with_actor(actor(author));
            // From the end, so that the offsets of the remaining hunks stay valid.
            for (hunk, _) in hunks.iter().rev().filter(|(_, by)| *by == author) {
                let point = hunk.insertion_point();
                side.splice_text(&text, point, (hunk.end - point) as isize, "")?;
                side.splice_text(&text, point, 0, &hunk.text)?;
                side.splice_text(&text, hunk.start, (point - hunk.start) as isize, "")?;
            }
            merged.merge(&mut side)?;
        }
        merged.text(&text)
    }

    #[test]
    #[ignore = "slow: .ci/test --slow runs it"]
    fn results_equal_those_of_an_automerge_text() {
        let mut compared = 0;
        for lines in [["a", "bb", "c"], ["a", "", "a"], ["", "", "b"]] {
            // Each line is kept, deleted, replaced, or followed by a new one. The last bit adds a first line.
            let edited = |choices: usize, new: &'static str| {
                let edit = |(at, line)| match choices >> (2 * at) & 3 {
                    0 => vec![line],
                    1 => vec![],
                    2 => vec![new],
                    _ => vec![line, new],
                };
                let first = (choices >= 64).then_some(new).into_iter();
                Vec::from_iter(first.chain(lines.into_iter().enumerate().flat_map(edit))).join("\n")
            };
            let base = lines.join("\n");
            let terminated = format!("{base}\n");
            for pair in 0..128 * 128 {
                let [one, other] = [edited(pair / 128, "x"), edited(pair % 128, "yy")];
                let sides = [([1; 16], one.as_str()), ([2; 16], other.as_str())];
                let Some(hunks) = hunks(&terminated, &sides) else { continue };
                let mut expected =
                    apply_in_automerge(([9; 16], &terminated), &sides, &hunks).unwrap();
                expected.pop();
                assert_eq!(merge(([9; 16], &base), &sides), Some(expected), "{base:?} {sides:?}");
                compared += 1;
            }
        }
        assert!(compared > 1000, "{compared}");
    }

    #[test]
    fn texts_beyond_the_limits_are_not_merged() {
        let merged = |base: &str, one: &str, other: &str| {
            merge(([0; 16], base), &[([1; 16], one), ([2; 16], other)])
        };
        let lines = "x\n".repeat(1024);
        let around =
            |first: &str, last: &str, tail: &str| format!("{first}\n{lines}{last}\n{tail}");
        assert_eq!(
            merged(&around("a", "b", "c"), &around("A", "B", "c"), &around("a", "b", "C")),
            None
        );
        assert!(
            merged(&around("a", "b", "c"), &around("A", "b", "c"), &around("a", "b", "C"))
                .is_some()
        );
        let long = "x".repeat(BYTES_MAX / 2);
        assert_eq!(merged("a\nb", &format!("{long}\nb"), &format!("a\n{long}")), None);
    }
}
