//! The rules of feature levels 3 and 6 that hide live values. Where a merged schedule is a conflict, the newest edit's whole
//! schedule shows. A field is absent if its newest edit cleared it.
//!
//! The other edits' values stay live, so the conflict stays open until a later edit overwrites them.
//!
//! For example, Boston moves a meeting to 14:00 while Denver changes its time zone. Merged field by field, it would be at a time
//! that neither chose. So calendars show the newer edit's side, which here is the event without the edits that are concurrent with
//! it.
//!
//! An `id` is an occurrence's recurrence ID, or [`SERIES`] for the whole event.
//!
//! [`Newest::find`] takes these steps, and [`Newest::apply`] lays the result over the merged fields:
//!
//! 1. For a policy, it finds the cleared terms. If Boston sets a budget and Denver, unaware, clears it later, no budget shows.
//! 2. It picks the winning side of the series. [`ScheduleWrites::clash`] names the edits that conflict, and the newest one wins.
//! 3. If a policy is still *inverted*, with its last day before its first, it ends on its first day.
//! 4. Within the winning side, it picks a side for each occurrence whose own time is a conflict.
//! 5. From level 6, it finds the other [`clears`], and picks a version of each of the [`wholes`].

use std::collections::{BTreeMap, BTreeSet};

use fasti_events::document::{Written, author};
use fasti_events::event::{self, FieldEdits};
use fasti_events::time_fields::{
    self, DURATION, FIRST_DAY, LAST_DAY, OF_OCCURRENCE, OF_SERIES, RULES,
};
use fasti_events::{overrides, privacy};
use fasti_policy::selection::covers;
use fasti_policy::{days, marks, text};
use fasti_replication::log::graph::Index;

use super::edits::{Edits, clears, wholes};
use super::reconcile::Merged;
use super::times::{SERIES, ScheduleWrites};

/// The limit on nested conflicts: the winning side may contain a conflict of its own.
const ROUNDS_MAX: usize = 8;
/// The limit on the conflicting occurrences of one event to which the rule applies.
const OCCURRENCES_MAX: usize = 16;

/// The values to show, by path. `None` hides a field.
type Shown = BTreeMap<String, Option<Written>>;

/// The values that show in place of merged ones.
#[derive(Clone, Default)]
pub(super) struct Newest {
    /// By recurrence ID. The series has an empty ID.
    schedules: BTreeMap<String, Shown>,
    /// By the path of the whole value.
    wholes: BTreeMap<String, Shown>,
    /// The paths of the fields that were cleared after a concurrent edit set them.
    cleared: BTreeSet<String>,
    /// Whether any schedule, clear or whole value may be a conflict, even one that shows as merged.
    pub(super) has_clash: bool,
}

impl Newest {
    /// `merged` is the result of `edits`, which is only called if a conflict is possible.
    pub(super) fn find<'a>(merged: &Merged, edits: impl FnOnce() -> Edits<'a>) -> Self {
        let mut found = Self::default();
        // A contested field has several live values.
        let has_rivals = OF_SERIES.iter().any(|path| merged.contested.contains(*path));
        if !merged.may_clash && !has_rivals && !merged.ends_before_start() {
            return found;
        }

        let all = ScheduleWrites::new(edits(), merged.clone());
        if all.edits.is_policy {
            found.find_cleared(&all.edits);
        }

        // The series.
        let side = found.winning_side(&all);
        let shown = side.as_ref().unwrap_or(&all);
        let stays_inverted = || all.is_inverted() && shown.merged.ends_before_start();
        if shown.is_inverted() || stays_inverted() {
            found.show(&all, SERIES, &ending_on_first_day(shown.merged.clone()));
        } else if side.is_some() {
            found.show(&all, SERIES, &shown.merged);
        }

        // Its occurrences.
        let ids = shown.recurrence_ids().into_iter();
        let winners = ids.filter_map(|id| Some((id, found.winner(shown, id)?)));
        let winners = Vec::from_iter(winners.take(OCCURRENCES_MAX));
        for (id, winner) in winners {
            found.show(&all, id, &shown.edits.side(winner).merge().unwrap_or_default());
        }

        if all.edits.rules.has_level_6() {
            found.find_replaced(&all.edits, merged.hidden_details.is_some());
        }
        found
    }

    /// Applies the rules of level 6. A private event's details stay hidden, whichever edit is newer.
    fn find_replaced(&mut self, edits: &Edits<'_>, is_private: bool) {
        let latest = edits.latest(|_| true);
        let wholes = wholes::find(edits, &latest);
        // A clash with an edit of level 5 counts too, because an edit of level 6 can take that edit's place.
        self.has_clash |= !wholes::open_roots(edits, &latest).is_empty()
            || latest.iter().any(|(path, writes)| clears::is_removed_and_set(path, writes));

        let cleared = clears::cleared(edits, &latest).into_iter();
        self.cleared.extend(cleared.filter(|path| !is_private || privacy::is_shared(path)));
        if is_private {
            return;
        }

        for whole in wholes.iter().filter(|whole| whole.is_level_6(edits)) {
            for schedule in self.schedules.values_mut() {
                schedule.retain(|path, _| !covers(&whole.root, path));
            }
            self.wholes.insert(whole.root.clone(), whole.shown(edits, &latest));
        }
    }

    /// The paths of the values of which one version shows whole.
    pub(super) fn whole_paths(&self) -> impl Iterator<Item = &String> {
        self.wholes.keys()
    }

    /// The side that wins the series' conflict, and any conflicts within that side. `None` if the merged schedule can stay.
    fn winning_side<'a>(&mut self, all: &ScheduleWrites<'a>) -> Option<ScheduleWrites<'a>> {
        let mut side: Option<ScheduleWrites<'a>> = None;
        for _ in 0..ROUNDS_MAX {
            let current = side.as_ref().unwrap_or(all);
            let Some(winner) = self.winner(current, SERIES) else { break };
            side = Some(ScheduleWrites::read(current.edits.side(winner)));
        }
        side
    }

    /// Whether every schedule shows as merged.
    pub(super) fn is_empty(&self) -> bool {
        self.schedules.is_empty()
    }

    /// Hides the losing values among an event's merged fields.
    pub(super) fn apply(&self, fields: &mut BTreeMap<String, Written>) {
        for path in &self.cleared {
            fields.remove(path);
        }
        for (path, value) in self.schedules.values().chain(self.wholes.values()).flatten() {
            match value {
                Some(value) => fields.insert(path.clone(), value.clone()),
                None => fields.remove(path),
            };
        }
    }

    /// Makes an edit of a shown schedule or whole value write all of it. Otherwise it could end the conflict and uncover hidden
    /// values.
    pub(super) fn complete(&self, edits: &mut FieldEdits) {
        self.complete_wholes(edits);
        if self.cleared.contains(text::FIELD) && edits.get(text::FIELD) == Some(&None) {
            edits.entry(text::COPY_PATH.into()).or_insert(None);
        }

        let paths: Vec<String> = edits.keys().cloned().collect();
        // An occurrence's own winner takes precedence over the series'.
        for (id, values) in self.schedules.iter().rev() {
            let is_edited = |path: &String| match id.as_str() {
                SERIES => time_fields::is_of_series(path) || values.contains_key(path),
                id => is_part_of(id, path),
            };
            if paths.iter().any(is_edited) {
                write_all(values, edits);
            }
        }
    }

    /// The part of [`Self::complete`] for whole values. A guest's response decides nothing.
    pub(super) fn complete_wholes(&self, edits: &mut FieldEdits) {
        for (root, values) in &self.wholes {
            if edits.keys().any(|path| covers(root, path) && clears::is_edited_by_users(path)) {
                write_all(values, edits);
            }
        }
    }

    /// Finds the terms whose newest write is a removal that hides a concurrent value.
    fn find_cleared(&mut self, edits: &Edits<'_>) {
        for (path, writes) in edits.latest(marks::is_clearable) {
            // Each write is a distinct live value, newest first. One without a `leaf` is a removal.
            let [newest, _, ..] = &writes[..] else { continue };
            self.has_clash |= writes.iter().any(|write| write.leaf.is_none());

            let is_cleared = newest.leaf.is_none()
                && edits.rules.is_level_3(newest.writers[0])
                && !edits.merges_removal(&path);
            if !is_cleared {
                continue;
            }
            if path == text::FIELD {
                self.cleared.insert(text::COPY_PATH.to_owned());
            }
            self.cleared.insert(path);
        }
    }

    /// The newest edit in a schedule's conflict, unless the merged fields can stay. Also updates [`Self::has_clash`].
    fn winner(&mut self, schedule: &ScheduleWrites<'_>, id: &str) -> Option<Index> {
        let rules = schedule.edits.rules;
        let writers = schedule.clash(id).writers;
        self.has_clash |= !writers.is_empty();

        let winner = *rules.heads(writers.iter().copied()).first()?;
        if !rules.is_level_3(winner) {
            return None;
        }

        // A merged value names its edit only by an author ID, which is derived from the edit's hash.
        let mut losers = writers;
        losers.retain(|at| rules.are_concurrent(*at, winner));
        let authors: BTreeSet<_> =
            losers.iter().map(|at| author(&rules.graph.node(*at).hash)).collect();
        let is_of_loser = |value: &Written| authors.contains(&value.by);

        // Hiding a split would show the later occurrences twice, because they are a separate event now.
        let fields = &schedule.merged.fields;
        let hides_split = fields
            .iter()
            .any(|(path, value)| time_fields::is_split_link(path) && is_of_loser(value));
        if hides_split {
            return None;
        }

        // The merged fields can stay unless they show a loser's value or removal.
        let shows_loser = schedule.writes.iter().any(|(path, writes)| {
            let mut writers = writes.iter().flat_map(|write| &write.writers);
            is_part_of(id, path)
                && writers.any(|at| losers.contains(at))
                && fields.get(path).is_none_or(is_of_loser)
        });
        shows_loser.then_some(winner)
    }

    /// Records the values of `shown` for each field of one schedule. A field that `shown` lacks is recorded as absent.
    fn show(&mut self, all: &ScheduleWrites<'_>, id: &str, shown: &Merged) {
        let old = &all.merged.fields;
        let new = &shown.fields;
        let is_unchanged_exception = |path: &String| {
            id == SERIES && time_fields::is_exception(path) && old.get(path) == new.get(path)
        };

        let paths = old.keys().chain(new.keys()).chain(all.writes.keys());
        let paths = paths.filter(|path| is_part_of(id, path) && !is_unchanged_exception(path));
        let values = paths.map(|path| (path.clone(), new.get(path).cloned()));
        self.schedules.insert(id.to_owned(), values.collect());
    }
}

/// Adds the shown values of the fields that the edits leave alone.
fn write_all(values: &Shown, edits: &mut FieldEdits) {
    for (path, value) in values {
        edits.entry(path.clone()).or_insert(value.clone().map(|value| value.leaf));
    }
}

/// Whether a field belongs to an occurrence's time or, for an empty ID, to the event's whole schedule.
fn is_part_of(id: &str, path: &str) -> bool {
    if id == SERIES {
        return time_fields::is_of_series(path) || time_fields::is_exception(path);
    }
    overrides::recurrence_id(path) == Some(id)
        && overrides::field_of(path).is_some_and(|name| OF_OCCURRENCE.contains(&name))
}

/// Makes a policy end on its first day, and derives its duration and rules again.
///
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
