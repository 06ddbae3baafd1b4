//! Tells whether a later value of a field still has some of a pending change.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::iter;

use fasti_base::level::Level;
use fasti_events::merge;
use serde_json::Value;

/// The change from a field's adopted value to a proposed one.
pub(super) struct FieldChange<'a> {
    pub(super) level: Level,
    pub(super) path: &'a str,
    pub(super) adopted: &'a Value,
    pub(super) proposed: &'a Value,
}

/// Two lines or items that follow each other. An empty one stands for the start or the end.
type Neighbors<'a> = [Cow<'a, str>; 2];

impl FieldChange<'_> {
    /// Whether a text or list has one of the sentences or items that the change added, or lacks one that it only removed.
    pub(super) fn is_partly_in(&self, other: &Value) -> bool {
        let adopted = self.parts(self.adopted);
        let proposed = self.parts(self.proposed);
        let present = self.parts(other);

        if proposed == adopted {
            self.is_arrangement_in(other)
        } else if proposed.is_subset(&adopted) {
            adopted.difference(&proposed).any(|removed| !present.contains(removed))
        } else {
            proposed.difference(&adopted).any(|added| present.contains(added))
        }
    }

    /// For a change without a new or lost sentence. It can reorder or indent items, join paragraphs, or change one
    /// section's "Allowed." to "Not allowed." while other sections have both.
    fn is_arrangement_in(&self, other: &Value) -> bool {
        let added = &self.neighbors(self.proposed) - &self.neighbors(self.adopted);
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
