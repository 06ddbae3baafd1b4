//! Merges the whitespace of a text. It never clashes: the widest change wins.
//!
//! A *gap* is the whitespace before a unit. It is *wider* than another if it has more line breaks, or else if it is longer.
//! "Whitespace" in `docs/reference/text-merge.md` specifies the rules.
//!
//! There are three steps. [`reformat`] applies the sides' rewrapping to the units that they did not reword. [`Gaps::join`] puts a
//! gap between each two units of a variant. [`keep_line_ends`] restores the blanks at the ends of lines. For example, if one side
//! adds a blank line between two items and another adds two, the variant has two.

use std::collections::BTreeMap;

use super::spans::Gap;
use super::units::{Id, Unit};
use crate::merge::BYTES_MAX;

/// The gaps of the base, and then of each side.
pub(super) struct Gaps<'a> {
    /// The merged whitespace before the first unit.
    leading: &'a str,
    versions: Vec<Version<'a>>,
}

/// The gaps of one version. If it repeats a new unit, its last copy counts.
struct Version<'a> {
    between: BTreeMap<(Key, Key), Gap<'a>>,
    around: BTreeMap<Key, Around<'a>>,
}

/// The gaps on both sides of a unit. Each is `None` if the unit has no neighbor there.
struct Around<'a> {
    before: Option<Gap<'a>>,
    after: Option<Gap<'a>>,
}

/// The trailing blanks of a version's nonblank lines, by the rest of the line. `None` for a line that it repeats.
type LineEnds<'a> = BTreeMap<&'a str, Option<&'a str>>;

/// Identifies a unit for the lookup of its gaps.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Key {
    id: Id,
    /// Whether it has no bullet or label. An item that becomes a paragraph needs other gaps.
    is_plain: bool,
}

/// Like [`Gap::choose`], for texts that differ only in whitespace.
pub(super) fn choose<'a>(old: &'a str, new: impl Iterator<Item = &'a str>) -> &'a str {
    new.filter(|text| *text != old).max_by_key(|text| Gap::new(text)).unwrap_or(old)
}

/// The base's units, with the sides' changes to their gaps and wrapping.
pub(super) fn reformat<'a>(base: &'a [Unit<'a>], sides: &'a [Vec<Unit<'a>>]) -> Vec<Unit<'a>> {
    // For each unit of the base, its versions in the sides.
    let mut versions = vec![Vec::new(); base.len()];
    for unit in sides.iter().flatten() {
        if let Id::Base(index) = unit.id {
            versions[index].push(unit);
        }
    }

    let reformat = |(old, new): (&'a Unit<'a>, Vec<&'a Unit<'a>>)| {
        let texts = new.iter().filter(|unit| unit.reads_like(old)).map(|unit| &*unit.text);
        let gap = Gap::choose(old.gap, new.iter().map(|unit| unit.gap));
        Unit { gap, text: choose(&old.text, texts).into(), ..*old }
    };
    base.iter().zip(versions).map(reformat).collect()
}

/// Gives each line the blanks that follow it in the base and the sides, because its author may be about to continue it.
///
/// `versions` starts with the base.
pub(super) fn keep_line_ends(variant: &str, versions: &[&str]) -> String {
    let ends = Vec::from_iter(versions.iter().copied().map(line_ends));
    let lines = variant.split('\n').map(|line| {
        let (words, own_end) = split_line_end(line);
        [words, merged_line_end(words, &ends).unwrap_or(own_end)].concat()
    });
    Vec::from_iter(lines).join("\n")
}

fn line_ends(text: &str) -> LineEnds<'_> {
    let mut ends = LineEnds::new();
    for (words, end) in text.split('\n').map(split_line_end) {
        if !words.is_empty() {
            ends.entry(words).and_modify(|end| *end = None).or_insert(Some(end));
        }
    }
    ends
}

/// The widest change of a line's trailing blanks. `None` if no version has the line, or if one repeats it.
fn merged_line_end<'a>(words: &str, versions: &[LineEnds<'a>]) -> Option<&'a str> {
    let ends = versions.iter().filter_map(|version| version.get(words).copied());
    let ends: Vec<&str> = ends.collect::<Option<_>>()?;
    if ends.is_empty() {
        return None;
    }
    let in_base = versions[0].get(words).copied().flatten().unwrap_or_default();
    Some(choose(in_base, ends.into_iter()))
}

/// A line without its trailing blanks, and those blanks.
fn split_line_end(line: &str) -> (&str, &str) {
    line.split_at(line.trim_end_matches([' ', '\t']).len())
}

impl<'a> Gaps<'a> {
    pub(super) fn new(base: &[Unit<'a>], sides: &[Vec<Unit<'a>>]) -> Self {
        let sides = || sides.iter().map(Vec::as_slice);
        let leading = |units: &[Unit<'a>]| Some(units.first()?.gap.text);
        Self {
            leading: choose(leading(base).unwrap_or_default(), sides().filter_map(leading)),
            versions: [base].into_iter().chain(sides()).map(Version::new).collect(),
        }
    }

    /// A variant's text. `None` beyond the limit on its size.
    pub(super) fn join(&self, units: &[Unit<'a>]) -> Option<String> {
        let inner = units.windows(2).map(|pair| self.between(&pair[0], &pair[1]).text);
        let mut text = String::new();
        for (gap, unit) in [self.leading].into_iter().chain(inner).zip(units) {
            text.extend([gap, unit.prefix.text, &unit.text]);
            if text.len() > BYTES_MAX {
                return None;
            }
        }
        Some(text)
    }

    /// A variant's units, with the gaps that [`Self::join`] puts between them.
    pub(super) fn apply(&self, mut units: Vec<Unit<'a>>) -> Vec<Unit<'a>> {
        let inner: Vec<_> = units.windows(2).map(|pair| self.between(&pair[0], &pair[1])).collect();
        for (unit, gap) in units.iter_mut().skip(1).zip(inner) {
            unit.gap = gap;
        }
        units
    }

    /// The gap between two neighbors in a variant.
    fn between(&self, left: &Unit<'a>, right: &Unit<'a>) -> Gap<'a> {
        let gap_in = |version: &Version<'a>| version.between.get(&(key(left), key(right))).copied();
        let known = self.versions.iter().filter_map(gap_in);
        // `known` has the gaps of the versions in which the two are neighbors. The first version is the base.
        if let Some(in_base) = gap_in(&self.versions[0]) {
            return Gap::choose(in_base, known);
        }
        let Some(widest) = known.max() else { return self.between_new_neighbors(left, right) };

        // New units can repeat, with different gaps.
        let keeps_own_gap = left.is_new() && right.is_new() && right.gap.length > 0;
        if keeps_own_gap { right.gap } else { widest }
    }

    /// The gap between two units that are neighbors in no version. It comes from the gaps after `left` and before
    /// `right`, preferably in the versions that have both.
    fn between_new_neighbors(&self, left: &Unit<'a>, right: &Unit<'a>) -> Gap<'a> {
        let has_both = |version: &Version<'a>| {
            version.around.contains_key(&key(left)) && version.around.contains_key(&key(right))
        };
        let needs_both = self.versions.iter().any(has_both);
        let versions = self.versions.iter().filter(|version| !needs_both || has_both(version));
        let gaps = versions.flat_map(|version| {
            let after_left = version.around.get(&key(left)).and_then(|gaps| gaps.after);
            let before_right = version.around.get(&key(right)).and_then(|gaps| gaps.before);
            after_left.into_iter().chain(before_right)
        });

        // Two items at the end of a list stay together, although a blank line follows each in its own side.
        let are_peers = left.is_new()
            && right.is_new()
            && left.gap == right.gap
            && left.depth() == right.depth();
        let chosen = if are_peers { gaps.min() } else { gaps.max() };
        chosen.unwrap_or_else(|| Gap::new("\n"))
    }
}

impl<'a> Version<'a> {
    fn new(units: &[Unit<'a>]) -> Self {
        let between = units.windows(2).map(|pair| ((key(&pair[0]), key(&pair[1])), pair[1].gap));
        let around = units.iter().enumerate().map(|(index, unit)| {
            let before = (index > 0).then_some(unit.gap);
            let after = units.get(index + 1).map(|next| next.gap);
            (key(unit), Around { before, after })
        });
        Self { between: between.collect(), around: around.collect() }
    }
}

fn key(unit: &Unit<'_>) -> Key {
    Key { id: unit.id, is_plain: unit.prefix.is_plain() }
}
