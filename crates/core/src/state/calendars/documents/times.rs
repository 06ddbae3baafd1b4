//! Detects concurrent edits that merge to a schedule that no office wrote.
//!
//! Start, duration, zone, rule and exceptions are separate fields, but depend on each other:
//! "14:00" meant 14:00 in the zone that its author saw. `rules::conflicts::schedules` has the choices.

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
use crate::state::calendars::conflicts::Mark;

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
pub(crate) struct Clash {
    pub(crate) writers: BTreeSet<Index>,
    /// Whether they gave one field different values, so that they cannot all apply.
    pub(crate) is_exclusive: bool,
    /// Exclusions that missed a move: the old recurrence ID, the new one, and the value.
    pub(crate) exclusions: Vec<(String, String, Option<Leaf>)>,
}

/// The latest writes to an event's schedule and overrides.
pub(crate) struct ScheduleWrites<'a> {
    pub(super) edits: Edits<'a>,
    pub(super) writes: Writes,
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

    /// The [`Mark::Time`] and [`Mark::Dropped`] marks that these writes cause.
    pub(crate) fn marks(&self) -> Vec<Mark> {
        let mut marks = Vec::new();
        for id in self.recurrence_ids().into_iter().chain([""]) {
            if !self.clash(id).writers.is_empty() {
                marks.push(Mark::Time(id.to_owned()));
            }
            if !id.is_empty() && self.dropped(id).is_some() {
                marks.push(Mark::Dropped(id.to_owned()));
            }
        }
        marks
    }

    /// The conflict about an occurrence's time, or the event's for an empty ID. It may have no writers.
    pub(crate) fn clash(&self, id: &str) -> Clash {
        let mut clash = Clash::default();
        for (one, other) in DEPENDENT {
            let (ones, others) = (self.of(id, one), self.of(id, other));
            let is_level_1_rule = (one, other, ones.len(), others.len()) == (START, DURATION, 1, 1);
            for (a, b) in ones.iter().flat_map(|a| others.iter().map(move |b| (a, b))) {
                if (a.leaf.is_none() && b.leaf.is_none())
                    || !a.is_concurrent(self.edits.rules, &b.writers)
                {
                    continue;
                }
                let is_conflict = if self.is_level_2(a, b) {
                    !(id.is_empty() && one == START && self.are_separate_days(a, other, b))
                } else {
                    is_level_1_rule && a.leaf.is_some() && b.leaf.is_some()
                };
                if is_conflict {
                    // An edit of the last day can have the same duration as a move, by chance.
                    let is_bystander = |at: &&Index| {
                        let alone = Write { leaf: b.leaf.clone(), writers: vec![**at] };
                        (id, one) == ("", START)
                            && self.edits.rules.is_level_3(**at)
                            && self.are_separate_days(a, other, &alone)
                    };
                    clash.writers.extend(&a.writers);
                    clash.writers.extend(b.writers.iter().filter(|at| !is_bystander(at)));
                }
            }
        }
        if id.is_empty() {
            self.add_exceptions(&mut clash);
            if self.is_inverted() {
                clash.writers.extend(self.writers_of("", &[FIRST_DAY, LAST_DAY]));
            }
        }
        self.add_rivals(id, &mut clash);
        clash
    }

    /// The edit that dropped an occurrence, and a concurrent one that changed it.
    pub(crate) fn dropped(&self, id: &str) -> Option<[Index; 2]> {
        let drop = self.of(id, EXCLUDED).iter().find(|w| w.leaf == Some(Leaf::Bool(true)))?;
        let prefix = overrides::prefix(id);
        let fields = self.writes.range(prefix.clone()..);
        let fields = fields.map_while(|(path, writes)| Some((path.strip_prefix(&prefix)?, writes)));
        // A response to a dropped occurrence needs no decision.
        let edits = fields
            .filter(|(name, _)| *name != EXCLUDED && !name.starts_with("participants"))
            .flat_map(|(_, writes)| writes)
            .filter(|edit| {
                edit.leaf.is_some() && edit.is_concurrent(self.edits.rules, &drop.writers)
            })
            .filter(|edit| self.is_level_2(edit, drop));
        let editors = self.edits.rules.heads(edits.flat_map(|edit| edit.writers.clone()));
        Some([drop.writers[0], *editors.first()?])
    }

    /// The edits behind the live values of some fields of an override, or of the event.
    pub(crate) fn writers_of(&self, id: &str, names: &[&str]) -> Vec<Index> {
        names.iter().flat_map(|name| self.of(id, name)).flat_map(|w| w.writers.clone()).collect()
    }

    pub(super) fn recurrence_ids(&self) -> BTreeSet<&str> {
        self.writes.keys().filter_map(|path| overrides::recurrence_id(path)).collect()
    }

    /// Whether a policy ends before it starts, and an edit of level 3 wrote one of those days.
    pub(super) fn is_inverted(&self) -> bool {
        let is_level_3 = |at: Index| self.edits.rules.is_level_3(at);
        self.merged.ends_before_start()
            && self.writers_of("", &[FIRST_DAY, LAST_DAY]).into_iter().any(is_level_3)
    }

    /// Adds the fields that have different values. One such field alone is an ordinary field conflict.
    fn add_rivals(&self, id: &str, clash: &mut Clash) {
        let has_removal = |writes: &[Write]| writes.iter().any(|write| write.leaf.is_none());
        let mut rivals: Vec<(&str, &[Write])> = Vec::new();
        for name in OF_SERIES {
            let writes = self.of(id, name);
            if writes.len() > 1
                && (has_removal(writes)
                    || self.merged.contested.contains(&time_fields::path(id, name)))
            {
                rivals.push((name, writes));
            }
        }
        let writers: Vec<Index> =
            rivals.iter().flat_map(|(_, writes)| *writes).flat_map(|w| w.writers.clone()).collect();
        let is_policy = id.is_empty() && self.of(id, FIRST_DAY).iter().any(|w| w.leaf.is_some());
        let is_compound = rivals.len() > 1 || rivals.iter().any(|(_, writes)| has_removal(writes));
        if !clash.writers.is_empty()
            || is_policy
            || is_compound && writers.iter().any(|at| self.edits.rules.is_level_2(*at))
        {
            clash.writers.extend(writers);
        }
        // Before level 2, each day of a policy wrote its own duration.
        let is_derived = |name: &str| {
            let has = |name| self.of(id, name).iter().any(|write| write.leaf.is_some());
            name == DURATION && is_policy && has(ALL_DAY) && !has(RULES)
        };
        clash.is_exclusive = rivals.iter().any(|(name, _)| !is_derived(name));
    }

    /// Adds the exceptions that were written for the schedule before a concurrent change.
    fn add_exceptions(&self, clash: &mut Clash) {
        let exceptions = |name: &'static str| {
            let fields =
                self.writes.iter().filter(move |(path, _)| overrides::field_of(path) == Some(name));
            fields.flat_map(|(path, writes)| {
                writes
                    .iter()
                    .map(|write| (overrides::recurrence_id(path).unwrap_or_default(), write))
            })
        };
        let missed = |exception: &Write, change: &Write| {
            exception.is_concurrent(self.edits.rules, &change.writers)
                && self.is_level_2(exception, change)
        };
        for change in self.of("", TIME_ZONE).iter().chain(self.of("", ALL_DAY)) {
            for (_, moved) in exceptions(START) {
                if moved.leaf.is_some() && missed(moved, change) {
                    clash.writers.extend(moved.writers.iter().chain(&change.writers));
                }
            }
        }
        for start in self.of("", START) {
            let mut by_writer: BTreeMap<Index, Vec<(&str, &Write)>> = BTreeMap::new();
            for (id, write) in exceptions(EXCLUDED).filter(|(_, write)| missed(write, start)) {
                by_writer.entry(write.writers[0]).or_default().push((id, write));
            }
            if by_writer.is_empty() {
                continue;
            }
            // Reading a past state is slow, so edits that build on each other share the latest one.
            let heads = self.edits.rules.heads(by_writer.keys().copied());
            let moved = self.edits.after(start.writers[0]);
            for head in heads {
                let seen = self.edits.after(head);
                let Some(series) = Move::between(&seen, &moved) else { continue };
                let known = by_writer
                    .iter()
                    .filter(|(at, _)| self.edits.rules.graph.is_ancestor(**at, &[head]));
                let mut known: Vec<_> = known.flat_map(|(_, exclusions)| exclusions).collect();
                known.sort_by_key(|(id, _)| *id);
                for (id, write) in known.into_iter().take(series.capacity) {
                    if let Some(new_id) = series.new_id(id) {
                        clash.writers.extend([head, start.writers[0]]);
                        clash.exclusions.push(((*id).to_owned(), new_id, write.leaf.clone()));
                    }
                }
            }
        }
    }

    /// Whether one edit changed only a policy's first day and the other only its last.
    fn are_separate_days(&self, start: &Write, name: &str, other: &Write) -> bool {
        let sets = |write: &Write, day: &str| {
            write.writers.iter().all(|at| {
                let edit = self.edits.set.read(*at);
                edit.is_some_and(|edit| edit.fields.iter().any(|(path, _)| path == day))
            })
        };
        if ![DURATION, RULES].contains(&name) || !sets(start, FIRST_DAY) || !sets(other, LAST_DAY) {
            return false;
        }
        name == DURATION || {
            let seen = self.edits.after(start.writers[0]);
            seen.get(RULES).map(days::without_end) == other.leaf.as_ref().map(days::without_end)
        }
    }

    fn of(&self, id: &str, name: &str) -> &[Write] {
        self.writes.get(&time_fields::path(id, name)).map_or(&[], Vec::as_slice)
    }

    fn is_level_2(&self, a: &Write, b: &Write) -> bool {
        a.writers.iter().chain(&b.writers).any(|at| self.edits.rules.is_level_2(*at))
    }
}
