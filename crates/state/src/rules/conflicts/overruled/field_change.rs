//! Tells whether a later value of a field still has some of a pending change.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::iter;

use fasti_base::level::Level;
use fasti_events::merge::{self, Shape};
use serde_json::Value;

/// The change from a field's earlier value to a proposed one.
pub(super) struct FieldChange<'a> {
    pub(super) level: Level,
    pub(super) path: &'a str,
    pub(super) base: &'a Value,
    pub(super) proposed: &'a Value,
}

/// Two lines or items that follow each other. An empty one stands for the start or the end.
type Neighbors<'a> = [Cow<'a, str>; 2];

impl FieldChange<'_> {
    /// Whether a text or list has one of the sentences or items that the change added, or lacks one that it only removed.
    pub(super) fn is_partly_in(&self, other: &Value) -> bool {
        let base = self.parts(self.base);
        let proposed = self.parts(self.proposed);
        let present = self.parts(other);

        if proposed == base {
            self.is_arrangement_in(other) || self.is_wording_in(other)
        } else if proposed.is_subset(&base) {
            base.difference(&proposed).any(|removed| !present.contains(removed))
        } else {
            proposed.difference(&base).any(|added| present.contains(added))
                || self.is_wording_in(other)
        }
    }

    /// Whether a text has all of the change's new words, each between the same neighbors.
    ///
    /// Ana changes "Meals are $50; ask HR." to $60, and Bo then changes HR to Legal. Her sentence is gone, but her change is not.
    pub(super) fn is_wording_in(&self, other: &Value) -> bool {
        if Shape::of(self.path).is_none() {
            return false;
        }
        let base = word_pairs(self.base);
        let present = word_pairs(other);

        let mut added = word_pairs(self.proposed);
        added.retain(|pair, count| base.get(pair) < Some(&*count));
        let all_remain = added.iter().all(|(pair, count)| present.get(pair) >= Some(count));
        !added.is_empty() && all_remain
    }

    /// For a change without a new or lost sentence. It can reorder or indent items, join paragraphs, or change one
    /// section's "Allowed." to "Not allowed." while other sections have both.
    fn is_arrangement_in(&self, other: &Value) -> bool {
        let added = &self.neighbors(self.proposed) - &self.neighbors(self.base);
        // Without new neighbors, only blank lines or line endings have changed, and no wording can be lost.
        added.is_empty() || !added.is_disjoint(&self.neighbors(other))
    }

    fn parts<'v>(&self, value: &'v Value) -> BTreeSet<Cow<'v, str>> {
        merge::parts(self.level, self.path, value).into_iter().collect()
    }

    fn neighbors<'v>(&self, value: &'v Value) -> BTreeSet<Neighbors<'v>> {
        let rows: Vec<Cow<'v, str>> = match value {
            Value::String(text) => {
                text.lines().filter(|line| !line.trim().is_empty()).map(Cow::from).collect()
            }
            _ => merge::parts(self.level, self.path, value),
        };
        let earlier = iter::once(Cow::from("")).chain(rows.clone());
        let later = rows.into_iter().chain([Cow::from("")]);
        earlier.zip(later).map(|(first, second)| [first, second]).collect()
    }
}

/// How often each word of a text follows another. An empty word stands for the start or the end.
fn word_pairs(text: &Value) -> BTreeMap<[&str; 2], usize> {
    let mut counts = BTreeMap::new();
    let Value::String(text) = text else { return counts };

    let mut previous = "";
    for word in text.split_whitespace().chain([""]) {
        *counts.entry([previous, word]).or_default() += 1;
        previous = word;
    }
    counts
}
