//! Searches a policy's history for amendments that conflict with the terms before them.
//!
//! There are three searches:
//!
//! - A conflict can be stored in the annotation of the edit that wrote the amendment's value. Fasti writes such an edit when it
//!   takes a rejected change out of an amendment, or rewrites a policy after an erasure.
//! - A conflict between concurrent edits is found by comparing the preceding period's value with the one that the amendment's
//!   writer knew.
//! - A *lost move* is a meeting that one office moved, while another gave the policy a meeting rule without that day.

use std::collections::BTreeMap;
use std::ops::Range;

use fasti_base::error::Object;
use fasti_events::document::Written;
use fasti_events::event::{self, Flat, Leaf};
use fasti_events::merge::{PARTS_LEVEL, Shape};
use fasti_policy::amendments::{self, ORIGINAL, locate, path_in};
use fasti_policy::fields::{MEETING, MOVES};
use fasti_policy::timeline::Timeline;
use fasti_policy::{carry, marks, parts};
use fasti_replication::log::graph::Index;
use fasti_replication::statement::annotation::{Annotation, Cause};
use jiff::civil::Date;
use serde_json::{Value, json};

use super::{ALWAYS_CHECKED, Kind, Outdated, origin};
use crate::State;
use crate::calendars::documents::ranking::Authorship;
use crate::rules::adoption::Scope;

/// A policy's conflicts, with the earliest `max_per_field` of each field.
pub(super) fn search(scope: Scope<'_>, uid: &str, max_per_field: usize) -> Vec<Outdated> {
    if !may_have_conflicts(scope, uid) {
        return Vec::new();
    }
    let search = Search::new(scope, uid);
    let lost_move = search.lost_move();

    let names_with_parts = search.shapes.keys().map(String::as_str);
    let other_names = names_with_parts.filter(|name| !ALWAYS_CHECKED.contains(name));
    let mut found = Vec::new();
    for name in ALWAYS_CHECKED.into_iter().chain(other_names) {
        found.extend(search.in_field(name, max_per_field));
    }

    // A path has one conflict at a time.
    if let Some(lost_move) = lost_move
        && found.iter().all(|other| other.path != lost_move.path)
    {
        found.push(lost_move);
    }
    found
}

/// A conflict needs concurrent edits, or an edit that stores one.
fn may_have_conflicts(scope: Scope<'_>, uid: &str) -> bool {
    let is_linear =
        scope.edits(uid).iter().rev().is_sorted_by(|new, old| scope.precedes(**old, **new));
    if !is_linear {
        return true;
    }

    let with_rivals = scope.edits_matching(uid, |edit| edit.has_rival);
    with_rivals.into_iter().any(|at| stored_kind(scope, at).is_some())
}

/// The kind of conflict whose other value an edit stores in its annotation.
fn stored_kind(scope: Scope<'_>, edit: Index) -> Option<Kind> {
    let State { log, calendars } = scope.state;
    match calendars.documents().rules(log.graph()).authorship(edit) {
        Authorship { cause: Cause::Carried, has_rival: true, .. } => Some(Kind::Withdrawn),
        Authorship { cause: Cause::Restored, has_rival: true, .. } => Some(Kind::Erased),
        _ => None,
    }
}

/// One term's values, by the first day of each period that sets it.
type Periods<'a> = BTreeMap<Date, &'a Leaf>;

/// One policy's merged fields, which the search reads once.
struct Search<'a> {
    scope: Scope<'a>,
    uid: &'a str,
    /// The winning values, with their edits.
    values: BTreeMap<String, Written>,
    /// The fields that users see.
    fields: Flat,
    /// The edits that left a conflict open.
    undecided_edits: Vec<Index>,
    /// The amended terms whose values have parts, such as texts and lists, by name.
    shapes: BTreeMap<String, Shape>,
}

/// One term of one amendment.
struct Amended<'a> {
    day: Date,
    name: &'a str,
    /// The stored path, which includes the day.
    path: String,
    value: Value,
    /// The edit that wrote the value.
    last_edit: Index,
    /// The same edit, unless that only left a conflict open. See [`origin`].
    writer: Index,
}

impl<'a> Search<'a> {
    fn new(scope: Scope<'a>, uid: &'a str) -> Self {
        let values = scope.values(uid, |_| true).unwrap_or_default();
        let stored: Flat =
            values.iter().map(|(path, value)| (path.clone(), value.leaf.clone())).collect();
        let fields = marks::visible(stored);

        let undecided_edits =
            scope.edits_matching(uid, |edit| edit.paths().any(fasti_events::undecided::is_mark));
        let shapes = carry::with_parts(&fields);
        Self { scope, uid, values, fields, undecided_edits, shapes }
    }

    /// The earliest outdated amendments of one term.
    fn in_field(&self, name: &str, max: usize) -> Vec<Outdated> {
        let periods = carry::periods(&self.fields, name);
        let mut found = Vec::new();
        for (&day, leaf) in &periods {
            if found.len() == max {
                break;
            }
            if day == ORIGINAL {
                continue;
            }
            let Some(term) = self.amended(day, name, leaf.to_json()) else { continue };
            found.extend(
                self.stored_conflict(&term).or_else(|| self.concurrent_conflict(term, &periods)),
            );
        }
        found
    }

    fn amended<'n>(&self, day: Date, name: &'n str, value: Value) -> Option<Amended<'n>> {
        let path = path_in(day, name);
        let last_edit = self.writer_of(&path)?;
        let writer = if self.undecided_edits.contains(&last_edit) {
            origin(self.scope, self.uid, &path, last_edit)
        } else {
            last_edit
        };
        Some(Amended { day, name, path, value, last_edit, writer })
    }

    /// The conflict that the term's writer stored. Later edits that left it open have updated the other value.
    fn stored_conflict(&self, term: &Amended<'_>) -> Option<Outdated> {
        let graph = self.scope.state.log.graph();
        let other_value_in = |at| Annotation::read(graph, at).fields.remove(&term.path)?.rival;

        let kind = stored_kind(self.scope, term.writer)?;
        // The writer's conflict may be about another field.
        other_value_in(term.writer)?;
        let other = other_value_in(term.last_edit)?;

        Some(Outdated {
            day: term.day,
            name: term.name.to_owned(),
            kind,
            path: term.path.clone(),
            value: term.value.clone(),
            writer: term.writer,
            base: Value::Null,
            preceding: other.to_json(),
            rival: term.writer,
            unseen: Vec::new(),
        })
    }

    /// The conflict with a change to the preceding value that the term's writer had not seen.
    fn concurrent_conflict(&self, term: Amended<'_>, periods: &Periods<'_>) -> Option<Outdated> {
        let Self { scope, uid, .. } = *self;

        // Find the edits that the writer had not seen. One that changes the preceding period is needed for a conflict.
        let previous_day =
            periods.range(..term.day).next_back().map_or(ORIGINAL, |(from, _)| *from);
        let unseen = self.unseen_changes(&term, periods, previous_day..term.day);
        if unseen.is_empty() {
            return None;
        }
        let unseen_in_any_period = self.unseen_changes(&term, periods, Date::MIN..term.day);

        let Amended { day, name, path, value, writer, .. } = term;
        let rival = unseen_in_any_period
            .into_iter()
            .rfind(|at| scope.state.log.is_concurrent(*at, &[writer]))?;
        let known_fields = scope.fields(uid, |at| scope.precedes(at, writer))?;

        // Below level 4, no value merges by parts, and only `ALWAYS_CHECKED` are checked.
        let rules = scope.state.calendars.documents().rules(scope.state.log.graph());
        let level = rules.lowest_level(unseen.iter().copied().chain([writer]));
        let shape = if level >= PARTS_LEVEL { self.shapes.get(name).copied() } else { None };
        if shape.is_none() && !ALWAYS_CHECKED.contains(&name) {
            return None;
        }

        // The amendment is outdated only if its value lacks the change from `base` to `preceding`.
        let found = Outdated {
            day,
            name: name.to_owned(),
            kind: Kind::Concurrent(shape.map(|shape| (level, shape))),
            path,
            value,
            writer,
            base: carry::preceding(&carry::periods(&known_fields, name), day),
            preceding: carry::preceding(periods, day),
            rival,
            unseen,
        };
        found.lacks_change().then_some(found)
    }

    /// The edits that the term's writer had not seen, and that may change that term in a period which starts on one of `days`.
    fn unseen_changes(
        &self,
        term: &Amended<'_>,
        periods: &Periods<'_>,
        days: Range<Date>,
    ) -> Vec<Index> {
        let changes_term = |path: &str| {
            let Some((day, field)) = locate(path) else { return false };
            // Any edit of a removed amendment brings it back.
            let may_revive = field == marks::EDITED && periods.contains_key(&day);
            let is_relevant = field == term.name || field == marks::REMOVED || may_revive;
            is_relevant && days.contains(&day)
        };
        self.scope.edits_after(self.uid, &[term.writer], |edit| edit.paths().any(changes_term))
    }

    /// The first conflict between a meeting rule and a concurrent move of a meeting that the rule no longer has.
    fn lost_move(&self) -> Option<Outdated> {
        let policy = event::unflatten(&self.fields);
        parts::stray_moves(&policy).into_iter().find_map(|day| self.lost_move_on(&policy, day))
    }

    fn lost_move_on(&self, policy: &Object, meeting_day: Date) -> Option<Outdated> {
        // The rule in force on the meeting's day.
        let rules = amendments::values(policy, &MEETING);
        let (day, rule) = rules.filter(|(day, _)| *day <= meeting_day).last()?;
        let path = if day == ORIGINAL { MEETING.path() } else { path_in(day, MEETING.name) };

        let mover = self.writer_of(&format!("{}/{meeting_day}", MOVES.path()))?;
        let writer = self.writer_of(&path)?;
        let new_start = &MOVES.value(policy)?[meeting_day.to_string()];
        // If either edit knew the other, the result was its author's choice.
        if self.scope.precedes(mover, writer) || self.scope.precedes(writer, mover) {
            return None;
        }

        Some(Outdated {
            // The original terms have no day of their own, so they count from the policy's first.
            day: day.max(Timeline::of(policy).first),
            name: MEETING.name.to_owned(),
            kind: Kind::LostMove,
            path,
            value: rule.clone(),
            writer,
            base: Value::Null,
            preceding: json!({ meeting_day.to_string(): new_start }),
            rival: mover,
            unseen: vec![mover],
        })
    }

    fn writer_of(&self, path: &str) -> Option<Index> {
        self.scope.state.log.graph().index_by_prefix(&self.values.get(path)?.by)
    }
}
