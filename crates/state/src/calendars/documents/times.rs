//! Detects concurrent edits that merge to a schedule that no office wrote.
//!
//! Start, duration, zone, rule and exceptions are separate fields, but depend on each other:
//! "14:00" meant 14:00 in the zone that its author saw. `rules::conflicts::schedules` has the choices.
//!
//! In this file, `id` is a recurrence ID, and the empty ID ([`SERIES`]) means the series. A [`Write`] is a field's value or
//! removal, with the edits that wrote it. Each edit follows the rules of the feature level at which it was written.
//!
//! [`ScheduleWrites::clash`] collects the edits of each of these conflicts:
//!
//! | One edit | A concurrent edit | Found by |
//! |---|---|---|
//! | Moves the start to 14:00 | Changes the time zone | `add_dependent` |
//! | Moves one occurrence | Changes the series' time zone | `add_moved_occurrences` |
//! | Drops the occurrence at 9:00 on May 3 | Moves the series to 10:00 | `add_missed_exclusions` |
//! | Starts a policy in June | Ends it in May | `is_inverted` |
//! | Sets the start and the duration | Sets both differently | `add_rivals` |
//!
//! A policy's schedule is derived from its first and last day. An edit of the first day also writes the start, and one of the last
//! day also writes the duration or the rule. Those look like a dependent pair, but two such edits are no conflict.
//!
//! Level 1 detects few of these conflicts. Most need one of their edits to be of level 2, so that an upgrade opens none in old data.

use std::collections::{BTreeMap, BTreeSet};

use fasti_events::event::{Flat, Leaf};
use fasti_events::overrides;
use fasti_events::series_move::Move;
use fasti_events::time_fields::{
    self, ALL_DAY, DUE, DURATION, EXCLUDED, EXCLUDED_RULES, FIRST_DAY, LAST_DAY, OF_SERIES,
    OPEN_END, RULES, START, TIME_ZONE,
};
use fasti_policy::days;
use fasti_replication::log::graph::Index;

use super::edits::{Edits, Write, Writes};
use super::reconcile::Merged;
use crate::calendars::conflicts::ConflictHint;

/// In place of a recurrence ID: the event as a whole.
pub(super) const SERIES: &str = "";

/// The pairs of fields in which one changes the meaning of the other.
const DEPENDENT: [(&str, &str); 10] = [
    (START, DURATION),
    (START, TIME_ZONE),
    (START, ALL_DAY),
    (START, RULES),
    (START, EXCLUDED_RULES),
    (START, DUE),
    (DUE, TIME_ZONE),
    (DUE, ALL_DAY),
    (ALL_DAY, DURATION),
    (ALL_DAY, TIME_ZONE),
];

/// The conflicting edits of one schedule.
#[derive(Default)]
pub struct Clash {
    /// Their entries.
    pub writers: BTreeSet<Index>,
    /// Whether they gave one field different values, so that they cannot all apply.
    pub(crate) is_exclusive: bool,
    pub(crate) exclusions: Vec<MissedExclusion>,
}

/// An exclusion of an occurrence, written while another edit moved the series. For example, Boston drops the meeting at
/// 9:00 on May 3 while Denver moves all meetings to 10:00, so that the exclusion no longer names an occurrence.
pub(crate) struct MissedExclusion {
    /// The occurrence's recurrence ID before the move.
    pub(crate) old_id: String,
    pub(crate) new_id: String,
    pub(crate) value: Option<Leaf>,
}

/// The latest writes to an event's schedule and overrides.
pub struct ScheduleWrites<'a> {
    pub(super) edits: Edits<'a>,
    /// By path, the values that no later edit has replaced: the *live* ones, newest first. Concurrent edits leave several.
    pub(super) writes: Writes,
    /// The field-by-field merge of `edits`.
    pub(super) merged: Merged,
}

/// Whether an edit of this field can start or end a conflict about the schedule.
pub(crate) fn is_relevant(path: &str) -> bool {
    OF_SERIES.contains(&path) || overrides::recurrence_id(path).is_some()
}

impl<'a> ScheduleWrites<'a> {
    pub(super) fn read(edits: Edits<'a>) -> Self {
        let merged = edits.merge().unwrap_or_default();
        Self::new(edits, merged)
    }

    /// `merged` is the result of `edits`.
    pub(super) fn new(edits: Edits<'a>, merged: Merged) -> Self {
        let writes = edits.latest(|path| is_relevant(path) || OPEN_END.contains(&path));
        Self { edits, writes, merged }
    }

    /// The event with all edits applied, even those that a newer schedule hides.
    pub(crate) fn combined(&self) -> Flat {
        self.merged.flat()
    }

    /// The [`ConflictHint::Time`] and [`ConflictHint::Dropped`] hints that these writes cause.
    pub(crate) fn hints(&self) -> Vec<ConflictHint> {
        let mut hints = Vec::new();
        for id in self.recurrence_ids().into_iter().chain([SERIES]) {
            if !self.clash(id).writers.is_empty() {
                hints.push(ConflictHint::Time(id.to_owned()));
            }
            if id != SERIES && self.dropped(id).is_some() {
                hints.push(ConflictHint::Dropped(id.to_owned()));
            }
        }
        hints
    }

    /// The conflict about an occurrence's time, or the event's for an empty ID. It may have no writers.
    pub fn clash(&self, id: &str) -> Clash {
        let mut clash = Clash::default();
        for (first_name, second_name) in DEPENDENT {
            self.add_dependent(id, first_name, second_name, &mut clash);
        }

        if id == SERIES {
            self.add_moved_occurrences(&mut clash);
            for start in self.of(SERIES, START) {
                self.add_missed_exclusions(start, &mut clash);
            }
            if self.is_inverted() {
                clash.writers.extend(self.writers_of(SERIES, &[FIRST_DAY, LAST_DAY]));
            }
        }

        self.add_rivals(id, &mut clash);
        clash
    }

    /// The edit that dropped an occurrence, and a concurrent one that changed it.
    pub(crate) fn dropped(&self, id: &str) -> Option<[Index; 2]> {
        let exclusion =
            self.of(id, EXCLUDED).iter().find(|write| write.leaf == Some(Leaf::Bool(true)))?;

        let prefix = overrides::prefix(id);
        let mut editors: Vec<Index> = Vec::new();
        for (path, writes) in self.writes.range(prefix.clone()..) {
            let Some(name) = path.strip_prefix(&prefix) else { break };
            // A response to a dropped occurrence needs no decision.
            if name == EXCLUDED || name.starts_with("participants") {
                continue;
            }
            for write in writes {
                if write.leaf.is_some() && self.are_concurrent_at_level_2(write, exclusion) {
                    editors.extend(&write.writers);
                }
            }
        }

        let newest_editor = *self.edits.rules.heads(editors).first()?;
        Some([exclusion.writers[0], newest_editor])
    }

    /// The edits behind the live values of some fields of an override, or of the event.
    pub(crate) fn writers_of(&self, id: &str, names: &[&str]) -> Vec<Index> {
        let writes = names.iter().flat_map(|name| self.of(id, name));
        writes.flat_map(|write| &write.writers).copied().collect()
    }

    pub(super) fn recurrence_ids(&self) -> BTreeSet<&str> {
        self.writes.keys().filter_map(|path| overrides::recurrence_id(path)).collect()
    }

    /// Whether a policy ends before it starts, and an edit of level 3 wrote one of those days.
    pub(super) fn is_inverted(&self) -> bool {
        let is_level_3 = |at: Index| self.edits.rules.is_level_3(at);
        self.merged.ends_before_start()
            && self.writers_of(SERIES, &[FIRST_DAY, LAST_DAY]).into_iter().any(is_level_3)
    }

    /// Adds the concurrent writes to one of the [`DEPENDENT`] pairs, such as a new start and a new time zone.
    fn add_dependent(&self, id: &str, first_name: &str, second_name: &str, clash: &mut Clash) {
        let rules = self.edits.rules;
        let firsts = self.of(id, first_name);
        let seconds = self.of(id, second_name);
        let is_series_start = id == SERIES && first_name == START;
        // Level 1 has only one such conflict: a single start against a single duration.
        let is_level_1_pair = (first_name, second_name) == (START, DURATION)
            && firsts.len() == 1
            && seconds.len() == 1;

        for first in firsts {
            for second in seconds {
                let are_removals = first.leaf.is_none() && second.leaf.is_none();
                if are_removals || !first.is_concurrent(rules, &second.writers) {
                    continue;
                }

                let is_separate = |write: &Write| {
                    is_series_start && self.are_separate_days(first, second_name, write)
                };
                let is_conflict = if self.has_level_2_writer(first, second) {
                    !is_separate(second)
                } else {
                    is_level_1_pair && first.leaf.is_some() && second.leaf.is_some()
                };
                if !is_conflict {
                    continue;
                }

                clash.writers.extend(&first.writers);
                for &writer in &second.writers {
                    // An edit of the last day can have the same duration as a move, by chance.
                    let alone = Write { leaf: second.leaf.clone(), writers: vec![writer] };
                    let is_bystander = rules.is_level_3(writer) && is_separate(&alone);
                    if !is_bystander {
                        clash.writers.insert(writer);
                    }
                }
            }
        }
    }

    /// Adds the *rivals*: the fields that have different values. One such field alone is an ordinary field conflict.
    fn add_rivals(&self, id: &str, clash: &mut Clash) {
        let rivals = Vec::from_iter(OF_SERIES.into_iter().filter(|name| self.is_rival(id, name)));
        let writers = self.writers_of(id, &rivals);

        let is_policy = id == SERIES && self.has_value(id, FIRST_DAY);
        let is_compound = rivals.len() > 1 || rivals.iter().any(|name| self.has_removal(id, name));
        let is_compound_at_level_2 =
            is_compound && writers.iter().any(|at| self.edits.rules.is_level_2(*at));
        let has_other_conflict = !clash.writers.is_empty();
        if has_other_conflict || is_policy || is_compound_at_level_2 {
            clash.writers.extend(writers);
        }

        // Before level 2, each day of a policy wrote its own duration.
        let is_derived = |name: &str| {
            name == DURATION
                && is_policy
                && self.has_value(id, ALL_DAY)
                && !self.has_value(id, RULES)
        };
        clash.is_exclusive = rivals.iter().any(|name| !is_derived(name));
    }

    /// Whether a field has several live writes that no rule has combined.
    fn is_rival(&self, id: &str, name: &str) -> bool {
        if self.of(id, name).len() < 2 {
            return false;
        }
        self.has_removal(id, name) || self.merged.contested.contains(&time_fields::path(id, name))
    }

    /// Adds the occurrences that were moved while another edit changed the series' time zone or all-day flag.
    fn add_moved_occurrences(&self, clash: &mut Clash) {
        for change in self.of(SERIES, TIME_ZONE).iter().chain(self.of(SERIES, ALL_DAY)) {
            for (_, moved) in self.in_overrides(START) {
                if moved.leaf.is_some() && self.are_concurrent_at_level_2(moved, change) {
                    clash.writers.extend(moved.writers.iter().chain(&change.writers));
                }
            }
        }
    }

    /// Adds each [`MissedExclusion`] of one write of the series' start.
    fn add_missed_exclusions(&self, start: &Write, clash: &mut Clash) {
        let rules = self.edits.rules;
        let mut by_writer: BTreeMap<Index, Vec<(&str, &Write)>> = BTreeMap::new();
        for (id, exclusion) in self.in_overrides(EXCLUDED) {
            if self.are_concurrent_at_level_2(exclusion, start) {
                by_writer.entry(exclusion.writers[0]).or_default().push((id, exclusion));
            }
        }
        if by_writer.is_empty() {
            return;
        }

        // `Move` compares the series as the excluding edit left it with the series after the move, and maps old IDs to new ones.
        // Reading a past state is slow, so edits that build on each other share the latest one.
        let heads = rules.heads(by_writer.keys().copied());
        let mover = start.writers[0];
        let after_move = self.edits.after(mover);
        for head in heads {
            let before_move = self.edits.after(head);
            let Some(series_move) = Move::between(&before_move, &after_move) else { continue };

            let mut exclusions: Vec<(&str, &Write)> = Vec::new();
            for (writer, written) in &by_writer {
                if rules.graph.is_ancestor(*writer, &[head]) {
                    exclusions.extend(written);
                }
            }
            exclusions.sort_by_key(|(id, _)| *id);

            for (id, exclusion) in exclusions.into_iter().take(series_move.capacity) {
                let Some(new_id) = series_move.new_id(id) else { continue };
                clash.writers.extend([head, mover]);
                clash.exclusions.push(MissedExclusion {
                    old_id: id.to_owned(),
                    new_id,
                    value: exclusion.leaf.clone(),
                });
            }
        }
    }

    /// The writes to one field of all overrides, each with its recurrence ID.
    fn in_overrides(&self, name: &'static str) -> impl Iterator<Item = (&str, &Write)> {
        let fields =
            self.writes.iter().filter(move |(path, _)| overrides::field_of(path) == Some(name));
        fields.flat_map(|(path, writes)| {
            let id = overrides::recurrence_id(path).unwrap_or_default();
            writes.iter().map(move |write| (id, write))
        })
    }

    /// Whether one edit changed only a policy's first day and the other only its last.
    ///
    /// A first day also writes the event's `start`. A last day also writes its duration or the end of its rules: the
    /// field `name`, of which `other` is the write.
    fn are_separate_days(&self, start: &Write, name: &str, other: &Write) -> bool {
        let follow_days = [DURATION, RULES].contains(&name)
            && self.is_written_with(start, FIRST_DAY)
            && self.is_written_with(other, LAST_DAY);
        if !follow_days {
            return false;
        }
        if name == DURATION {
            return true;
        }

        // The rules may differ only in their end.
        let seen = self.edits.after(start.writers[0]);
        seen.get(RULES).map(days::without_end) == other.leaf.as_ref().map(days::without_end)
    }

    /// Whether each edit of a write also wrote another field.
    fn is_written_with(&self, write: &Write, other_path: &str) -> bool {
        write.writers.iter().all(|at| {
            let edit = self.edits.set.read(*at);
            edit.is_some_and(|edit| edit.fields.iter().any(|(path, _)| path == other_path))
        })
    }

    /// The live writes to a field of an override, or of the series.
    fn of(&self, id: &str, name: &str) -> &[Write] {
        self.writes.get(&time_fields::path(id, name)).map_or(&[], Vec::as_slice)
    }

    fn has_value(&self, id: &str, name: &str) -> bool {
        self.of(id, name).iter().any(|write| write.leaf.is_some())
    }

    fn has_removal(&self, id: &str, name: &str) -> bool {
        self.of(id, name).iter().any(|write| write.leaf.is_none())
    }

    fn are_concurrent_at_level_2(&self, one: &Write, other: &Write) -> bool {
        one.is_concurrent(self.edits.rules, &other.writers) && self.has_level_2_writer(one, other)
    }

    fn has_level_2_writer(&self, one: &Write, other: &Write) -> bool {
        one.writers.iter().chain(&other.writers).any(|at| self.edits.rules.is_level_2(*at))
    }
}
