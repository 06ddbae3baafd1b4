//! The rules of feature level 3 that hide live values. Where a merged schedule is a conflict, the newest edit's whole schedule
//! shows. A policy's term is absent if its newest edit cleared it.
//!
//! The other edits' values stay live, so the conflict stays open until a later edit overwrites them.

use std::collections::{BTreeMap, BTreeSet};

use fasti_events::document::{Written, author};
use fasti_events::event::{self, FieldEdits};
use fasti_events::overrides;
use fasti_events::time_fields::{
    self, DURATION, FIRST_DAY, LAST_DAY, OF_OCCURRENCE, OF_SERIES, RULES,
};
use fasti_policy::{days, marks, text};
use fasti_replication::log::graph::Index;

use super::edits::Edits;
use super::reconcile::Merged;
use super::times::ScheduleWrites;

/// The limit on nested conflicts: the winning side may contain a conflict of its own.
const ROUNDS_MAX: usize = 8;
/// The limit on the conflicting occurrences of one event to which the rule applies.
const OCCURRENCES_MAX: usize = 16;

/// The schedules that show in place of merged ones.
#[derive(Clone, Default)]
pub(super) struct Newest {
    /// The values to show, by recurrence ID and path. The series has an empty ID.
    schedules: BTreeMap<String, BTreeMap<String, Option<Written>>>,
    /// The paths of the terms that were cleared after a concurrent edit set them.
    cleared: BTreeSet<String>,
    /// Whether any schedule or cleared term is a conflict, even one that shows as merged.
    pub(super) has_clash: bool,
}

impl Newest {
    /// `merged` is the result of `edits`, which is only called if a conflict is possible.
    pub(super) fn find<'a>(merged: &Merged, edits: impl FnOnce() -> Edits<'a>) -> Self {
        let mut found = Self::default();
        let has_rivals = OF_SERIES.iter().any(|path| merged.contested.contains(*path));
        if !merged.may_clash && !has_rivals && !merged.ends_before_start() {
            return found;
        }
        let all = ScheduleWrites::new(edits(), merged.clone());
        if all.edits.is_policy {
            found.find_cleared(&all.edits);
        }
        let mut side: Option<ScheduleWrites<'_>> = None;
        for _ in 0..ROUNDS_MAX {
            let current = side.as_ref().unwrap_or(&all);
            let Some(winner) = found.winner(current, "") else { break };
            side = Some(ScheduleWrites::read(current.edits.side(winner)));
        }
        let shown = side.as_ref().unwrap_or(&all);
        if shown.is_inverted() || all.is_inverted() && shown.merged.ends_before_start() {
            found.show(&all, "", &ending_on_first_day(shown.merged.clone()));
        } else if side.is_some() {
            found.show(&all, "", &shown.merged);
        }
        let ids = shown.recurrence_ids().into_iter();
        let winners = ids.filter_map(|id| Some((id, found.winner(shown, id)?)));
        for (id, winner) in winners.take(OCCURRENCES_MAX).collect::<Vec<_>>() {
            found.show(&all, id, &shown.edits.side(winner).merge().unwrap_or_default());
        }
        found
    }

    /// Whether every schedule shows as merged.
    pub(super) fn is_empty(&self) -> bool {
        self.schedules.is_empty()
    }

    pub(super) fn apply(&self, fields: &mut BTreeMap<String, Written>) {
        for path in &self.cleared {
            fields.remove(path);
        }
        for (path, value) in self.schedules.values().flatten() {
            match value {
                Some(value) => fields.insert(path.clone(), value.clone()),
                None => fields.remove(path),
            };
        }
    }

    /// Makes an edit of a shown schedule write all of it. Otherwise it could end the conflict and uncover hidden values.
    pub(super) fn complete(&self, edits: &mut FieldEdits) {
        if self.cleared.contains(text::FIELD) && edits.get(text::FIELD) == Some(&None) {
            edits.entry(text::COPY_PATH.into()).or_insert(None);
        }
        let paths: Vec<String> = edits.keys().cloned().collect();
        // An occurrence's own winner takes precedence over the series'.
        for (id, values) in self.schedules.iter().rev() {
            let is_edited = |path: &String| match id.as_str() {
                "" => time_fields::is_of_series(path) || values.contains_key(path),
                id => is_part_of(id, path),
            };
            if paths.iter().any(is_edited) {
                for (path, value) in values {
                    edits.entry(path.clone()).or_insert(value.clone().map(|value| value.leaf));
                }
            }
        }
    }

    fn find_cleared(&mut self, edits: &Edits<'_>) {
        for (path, writes) in edits.latest(marks::is_clearable) {
            let [newest, _, ..] = &writes[..] else { continue };
            self.has_clash |= writes.iter().any(|write| write.leaf.is_none());
            if newest.leaf.is_none()
                && edits.rules.is_level_3(newest.writers[0])
                && !edits.merges_removal(&path)
            {
                self.cleared.extend((path == text::FIELD).then(|| text::COPY_PATH.to_owned()));
                self.cleared.insert(path);
            }
        }
    }

    /// The newest edit in a schedule's conflict, unless the merged fields can stay.
    fn winner(&mut self, writes: &ScheduleWrites<'_>, id: &str) -> Option<Index> {
        let (rules, mut losers) = (writes.edits.rules, writes.clash(id).writers);
        self.has_clash |= !losers.is_empty();
        let winner =
            *rules.heads(losers.iter().copied()).first().filter(|at| rules.is_level_3(**at))?;
        losers.retain(|at| rules.are_concurrent(*at, winner));
        let authors: BTreeSet<_> =
            losers.iter().map(|at| author(&rules.graph.node(*at).hash)).collect();
        let fields = &writes.merged.fields;
        let is_of_loser = |value: &Written| authors.contains(&value.by);
        // Hiding a split would show the later occurrences twice, because they are a separate event now.
        let hides_split = fields
            .iter()
            .any(|(path, value)| time_fields::is_split_link(path) && is_of_loser(value));
        let shows_loser = writes.writes.iter().any(|(path, all)| {
            is_part_of(id, path)
                && all.iter().flat_map(|write| &write.writers).any(|at| losers.contains(at))
                && fields.get(path).is_none_or(is_of_loser)
        });
        (shows_loser && !hides_split).then_some(winner)
    }

    fn show(&mut self, all: &ScheduleWrites<'_>, id: &str, shown: &Merged) {
        let (old, new) = (&all.merged.fields, &shown.fields);
        let paths = old.keys().chain(new.keys()).chain(all.writes.keys());
        let is_other_exception = |path: &String| {
            id.is_empty() && time_fields::is_exception(path) && old.get(path) == new.get(path)
        };
        let paths = paths.filter(|path| is_part_of(id, path) && !is_other_exception(path));
        let values = paths.map(|path| (path.clone(), new.get(path).cloned()));
        self.schedules.insert(id.to_owned(), values.collect());
    }
}

/// Whether a field belongs to an occurrence's time or, for an empty ID, to the event's whole schedule.
fn is_part_of(id: &str, path: &str) -> bool {
    if id.is_empty() {
        return time_fields::is_of_series(path) || time_fields::is_exception(path);
    }
    overrides::recurrence_id(path) == Some(id)
        && overrides::field_of(path).is_some_and(|name| OF_OCCURRENCE.contains(&name))
}

/// For days that no choice of a side puts in order, such as after an edit between them was rejected.
fn ending_on_first_day(mut merged: Merged) -> Merged {
    if let Some(first) = merged.fields.get(FIRST_DAY).cloned() {
        merged.settle(LAST_DAY, first.leaf);
    }
    let event = event::unflatten(&merged.flat());
    for path in [DURATION, RULES] {
        let value = merged.fields.get(path);
        if let Some(leaf) = value.and_then(|value| days::derive(&event, path, &value.leaf)) {
            merged.settle(path, leaf);
        }
    }
    merged
}
