//! Amendments that undo a concurrent change to an earlier period or clash with a withdrawn one, and meeting rules that
//! leave a concurrently moved meeting without its day.
//!
//! An *amendment* changes a policy's terms from a given day. The original terms and each amendment are its *periods*. An amendment
//! stores whole values, so it can undo a change that its author had not seen. For example, Boston corrects a sentence of the original
//! text while Denver amends another sentence from July 1. From July, Denver's text has the uncorrected sentence again. That
//! amendment is *outdated*, and a user decides on [`BOTH`], [`AS_WRITTEN`] or [`EARLIER`].
//!
//! A *stay* is an amendment that suspends the policy. A [`Scope`] selects the log entries that count, and a [`Mark`] is a stored
//! note that an event has a conflict, which spares readers the search.

use std::collections::BTreeMap;
use std::ops::Range;

use fasti_base::error::Object;
use fasti_base::level::Level;
use fasti_events::document::Written;
use fasti_events::event::{self, FieldEdits, Flat, Leaf};
use fasti_events::merge::{PARTS_LEVEL, Shape};
use fasti_events::parsed::Event;
use fasti_policy::amendments::{self, ORIGINAL, locate, path_in};
use fasti_policy::fields::{DOCUMENTS, MEETING, MOVES, SUSPENDED};
use fasti_policy::timeline::Timeline;
use fasti_policy::{carry, display, marks, parts, paths, text};
use fasti_replication::log::graph::Index;
use fasti_replication::statement::annotation::{ANNOTATIONS, Annotation, Cause};
use jiff::civil::Date;
use serde_json::{Value, json};

use super::{is_covered, moved};
use crate::state::CalendarState;
use crate::state::calendars::conflicts::Mark;
use crate::state::calendars::documents::ranking::Authorship;
use crate::state::calendars::documents::undecided;
use crate::state::rules::adoption::Scope;
use crate::state::rules::record::PolicyRecord;

/// The decision that carries the earlier change into the amendment.
pub(crate) const BOTH: &str = "both";
/// The decision that leaves the amendment as it is.
pub(crate) const AS_WRITTEN: &str = "as-written";

/// The decision that takes the preceding period's passages where the amendment clashes with them.
pub(crate) const EARLIER: &str = "earlier";

/// The fields that level 3 checks.
const FIELDS: [&str; 3] = [text::FIELD, DOCUMENTS.name, SUSPENDED.name];

/// A field of an amendment that lacks a change to the preceding value.
pub(crate) struct Outdated {
    pub(crate) day: Date,
    name: String,
    kind: Kind,
    path: String,
    pub(crate) value: Value,
    pub(crate) writer: Index,
    /// The preceding value that the writer knew.
    base: Value,
    /// The preceding value now. After a withdrawal, the amendment's value with the preceding passages.
    pub(crate) preceding: Value,
    /// The last concurrent edit of an earlier period.
    pub(crate) rival: Index,
    /// The edits of the preceding value that the writer did not know.
    unseen: Vec<Index>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    /// It undoes a concurrent change. From level 4, it has the rules by which the values merge.
    Concurrent(Option<(Level, Shape)>),
    /// It changes a passage of a change that was rejected or removed.
    Withdrawn,
    /// It had one of those conflicts when the policy's history was erased.
    Erased,
    /// Its meeting no longer has a day that was moved concurrently.
    LostMove,
}

impl Outdated {
    pub(crate) fn path(&self) -> String {
        self.path.clone()
    }

    pub(crate) fn kind(&self) -> Kind {
        self.kind
    }

    /// Whether the conflict's other value is stored in the amendment's log entry, instead of following from an earlier
    /// period.
    pub(crate) fn is_stored(&self) -> bool {
        matches!(self.kind, Kind::Withdrawn | Kind::Erased)
    }

    pub(crate) fn is_stay(&self) -> bool {
        self.name == SUSPENDED.name
    }

    pub(crate) fn problem(&self) -> String {
        let name = paths::name(&self.name);
        let label = display::label(&name);
        let effect = match (self.kind, self.name.as_str()) {
            (Kind::LostMove, _) => {
                "has no meeting on a day whose meeting was moved concurrently".into()
            }
            (Kind::Withdrawn, _) => {
                format!("clashes with a rejected or removed change to {label:?}")
            }
            (Kind::Erased, _) => {
                format!("had a conflict in {label:?} when the policy's history was erased")
            }
            (_, text::FIELD) => "undoes a concurrent change to the earlier text".into(),
            _ if self.lifts_stay() => "lifts a stay that was entered concurrently".into(),
            (_, name) if name == DOCUMENTS.name => {
                "undoes a concurrent change to the earlier documents".into()
            }
            _ => format!("undoes a concurrent change to {label:?} in an earlier period"),
        };
        format!("the amendment from {} {effect}", self.day)
    }

    /// The value with both changes, if that differs from the amendment's. Where they clash, it has the amendment's passages.
    pub(crate) fn merged(&self) -> Option<Value> {
        self.variants().map(|[own, _]| own).filter(|merged| *merged != self.value)
    }

    /// The amendment's value after one of the offered decisions.
    pub(crate) fn result(&self, decision: &str) -> Value {
        match decision {
            BOTH => self.merged().unwrap_or_else(|| self.value.clone()),
            EARLIER => self.with_earlier_passages(),
            _ => self.value.clone(),
        }
    }

    /// The value in which the earlier period wins every clash.
    pub(super) fn with_earlier_passages(&self) -> Value {
        self.variants().map_or_else(|| self.preceding.clone(), |[_, other]| other)
    }

    /// The warning for edits that end the conflict without including the concurrent change.
    pub(crate) fn warning(mut self, edits: &FieldEdits) -> Option<String> {
        self.value = edits.get(&self.path)?.as_ref()?.to_json();
        let stays_open = fasti_events::undecided::origins::<1>(&self.path, edits.keys()).is_some();
        if stays_open || !self.lacks_change() {
            return None;
        }
        Some(format!("this edit closes a conflict, so check the result: {}", self.problem()))
    }

    /// Whether a user can let the earlier period's passages win.
    pub(crate) fn offers_earlier(&self) -> bool {
        match self.kind {
            Kind::Concurrent(_) => self.clashes() && self.with_earlier_passages() != self.value,
            Kind::Withdrawn | Kind::Erased => true,
            Kind::LostMove => false,
        }
    }

    /// Whether some passages clash.
    pub(crate) fn clashes(&self) -> bool {
        self.variants().is_none_or(|[own, other]| own != other)
    }

    fn lifts_stay(&self) -> bool {
        let Self { name, base, preceding, value, .. } = self;
        self.is_stay() && carry::apply(name, base, preceding, value).as_ref() != Some(value)
    }

    /// The two merges of the amendment with the earlier change. The amendment wins every clash in the first, and loses it in the
    /// second. `None` if they do not merge.
    fn variants(&self) -> Option<[Value; 2]> {
        let Self { name, base, preceding, value, .. } = self;
        let Kind::Concurrent(merge_rules) = self.kind else { return None };

        // A stay for all offices is `true`, which is no set.
        let has_stay_for_all =
            self.is_stay() && [base, preceding, value].iter().any(|stay| **stay == true);
        match merge_rules {
            Some((level, shape)) if !has_stay_for_all => {
                carry::variants(level, shape, base, preceding, value)
            }
            _ => carry::apply(name, base, preceding, value).map(|value| [value.clone(), value]),
        }
    }

    /// Whether a plain edit that resolves it would publish a proposal's content.
    pub(crate) fn awaits_approval(&self, scope: Scope<'_>, uid: &str) -> bool {
        let record = PolicyRecord::at(scope, uid, scope.calendars.today());
        record.lifecycle.was_only_published()
            && self.unseen.iter().chain([&self.writer]).any(|at| record.lifecycle.holds_back(*at))
    }

    fn lacks_change(&self) -> bool {
        self.variants().is_none_or(|variants| variants.iter().any(|variant| *variant != self.value))
    }
}

/// Whether the conflict at a path is of this kind.
pub(crate) fn is_listed(calendars: &CalendarState, uid: &str, path: &str) -> bool {
    let mark = Mark::Outdated(path.to_owned());
    calendars.conflicts().has(uid, &mark) && !is_covered(calendars, uid, &mark)
}

/// The conflict at a path, if it is of this kind.
pub(crate) fn listed(scope: Scope<'_>, uid: &str, path: &str) -> Option<Outdated> {
    if !is_listed(scope.calendars, uid, path) {
        return None;
    }
    find(scope, uid).into_iter().find(|found| found.path == path)
}

/// Like [`find`] for the working copy, but reads no history without a mark.
pub(crate) fn open(scope: Scope<'_>, uid: &str) -> Vec<Outdated> {
    if is_marked(scope, uid) { find(scope, uid) } else { Vec::new() }
}

/// Like [`open`], with the amendments that wait for an earlier one.
pub(crate) fn with_waiting(scope: Scope<'_>, uid: &str) -> Vec<Outdated> {
    if is_marked(scope, uid) { all(scope, uid) } else { Vec::new() }
}

/// Like [`open`], for readers without marks. It reads no history unless an amendment has a value with parts.
pub(crate) fn in_content(scope: Scope<'_>, uid: &str, working_copy: &Object) -> Vec<Outdated> {
    let amends_level_3_field = amendments::all(working_copy)
        .into_values()
        .any(|fields| FIELDS.iter().any(|name| fields.contains_key(*name)));
    let amends_value_with_parts = || {
        has_level_4(scope)
            && !amendments::all(working_copy).is_empty()
            && !carry::with_parts(&event::flatten(working_copy).unwrap_or_default()).is_empty()
    };
    let has_stray_move =
        || MOVES.value(working_copy).is_some() && !parts::stray_moves(working_copy).is_empty();

    let is_possible = amends_level_3_field || amends_value_with_parts() || has_stray_move();
    if is_possible { find(scope, uid) } else { Vec::new() }
}

/// The edit that last decided how an amendment's field relates to earlier periods: its writer, unless that left a conflict open.
pub(crate) fn origin(scope: Scope<'_>, uid: &str, path: &str, writer: Index) -> Index {
    let edits = scope.calendars.documents().edits(scope.log.graph(), uid);
    undecided::origins(&edits, writer, path).map_or(writer, |[origin]| origin)
}

/// The earliest outdated amendment of each field. Later ones wait, because they must merge with its resolution.
pub(crate) fn find(scope: Scope<'_>, uid: &str) -> Vec<Outdated> {
    search(scope, uid, 1)
}

/// Like [`find`], with the amendments that wait for an earlier one.
pub(crate) fn all(scope: Scope<'_>, uid: &str) -> Vec<Outdated> {
    search(scope, uid, usize::MAX)
}

/// The paths of all amendments' values that conflict with an earlier period, including those that wait.
pub(crate) fn paths(scope: Scope<'_>, uid: &str) -> Vec<String> {
    let all = all(scope, uid).into_iter();
    all.filter(|found| found.kind != Kind::LostMove).map(|found| found.path).collect()
}

fn search(scope: Scope<'_>, uid: &str, max_per_field: usize) -> Vec<Outdated> {
    if !may_have_conflicts(scope, uid) {
        return Vec::new();
    }
    let search = Search::new(scope, uid);
    let lost_move = search.lost_move();

    let other_names =
        search.shapes.keys().map(String::as_str).filter(|name| !FIELDS.contains(name));
    let mut found = Vec::new();
    for name in FIELDS.into_iter().chain(other_names) {
        found.extend(search.in_field(name, max_per_field));
    }

    // A path has one conflict at a time.
    found.extend(lost_move.filter(|lost| found.iter().all(|other| other.path != lost.path)));
    found
}

/// A conflict needs concurrent edits, or an edit that stores one.
fn may_have_conflicts(scope: Scope<'_>, uid: &str) -> bool {
    let is_linear =
        scope.edits(uid).iter().rev().is_sorted_by(|new, old| scope.precedes(**old, **new));
    if !is_linear {
        return true;
    }
    let with_rivals = scope.edits_after(uid, &[], |edit| edit.has_rival);
    with_rivals.into_iter().any(|at| stored_kind(scope, at).is_some())
}

/// The kind of conflict whose other value an edit stores in its annotation.
fn stored_kind(Scope { log, calendars, .. }: Scope<'_>, edit: Index) -> Option<Kind> {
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
    /// The terms whose values have parts, by name.
    shapes: BTreeMap<String, Shape>,
}

/// One term of one amendment.
struct Amended<'a> {
    day: Date,
    name: &'a str,
    path: String,
    value: Value,
    /// The edit that wrote the value.
    last_edit: Index,
    /// See [`origin`].
    writer: Index,
}

impl<'a> Search<'a> {
    fn new(scope: Scope<'a>, uid: &'a str) -> Self {
        let values = scope.values(uid, |_| true).unwrap_or_default();
        let stored: Flat =
            values.iter().map(|(path, value)| (path.clone(), value.leaf.clone())).collect();
        let fields = marks::visible(stored);
        let undecided_edits =
            scope.edits_after(uid, &[], |edit| edit.paths().any(fasti_events::undecided::is_mark));
        let shapes = carry::with_parts(&fields);
        Self { scope, uid, values, fields, undecided_edits, shapes }
    }

    /// The earliest outdated amendments of one term.
    fn in_field(&self, name: &str, max: usize) -> Vec<Outdated> {
        let periods = carry::periods(&self.fields, name);
        let amendments = periods.iter().filter(|(day, _)| **day != ORIGINAL);
        let conflicts = amendments.filter_map(|(day, leaf)| {
            let term = self.amended(*day, name, leaf.to_json())?;
            self.stored_conflict(&term).or_else(|| self.concurrent_conflict(term, &periods))
        });
        conflicts.take(max).collect()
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
        let graph = self.scope.log.graph();
        let rival_in = |at| Annotation::read(graph, at).fields.remove(&term.path)?.rival;

        let kind = stored_kind(self.scope, term.writer)?;
        // The writer's conflict may be about another field.
        rival_in(term.writer)?;
        let other = rival_in(term.last_edit)?;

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

        let previous_day =
            periods.range(..term.day).next_back().map_or(ORIGINAL, |(from, _)| *from);
        let unseen = self.unseen_changes(&term, periods, previous_day..term.day);
        if unseen.is_empty() {
            return None;
        }
        let earlier = self.unseen_changes(&term, periods, Date::MIN..term.day);

        let Amended { day, name, path, value, writer, .. } = term;
        let rival = earlier.into_iter().rfind(|at| scope.log.is_concurrent(*at, &[writer]))?;
        let known_fields = scope.fields(uid, |at| scope.precedes(at, writer))?;

        // Below level 4, no value merges by parts, and only `FIELDS` are checked.
        let rules = scope.calendars.documents().rules(scope.log.graph());
        let level = rules.lowest_level(unseen.iter().copied().chain([writer]));
        let shape = if level >= PARTS_LEVEL { self.shapes.get(name).copied() } else { None };
        if shape.is_none() && !FIELDS.contains(&name) {
            return None;
        }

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
        let rules = amendments::values(policy, &MEETING);
        let (day, rule) = rules.filter(|(day, _)| *day <= meeting_day).last()?;
        let path = if day == ORIGINAL { MEETING.path() } else { path_in(day, MEETING.name) };

        let mover = self.writer_of(&format!("{}/{meeting_day}", MOVES.path()))?;
        let writer = self.writer_of(&path)?;
        let new_start = &MOVES.value(policy)?[meeting_day.to_string()];
        if self.scope.precedes(mover, writer) || self.scope.precedes(writer, mover) {
            return None;
        }

        Some(Outdated {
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
        self.scope.log.graph().index_by_prefix(&self.values.get(path)?.by)
    }
}

fn is_marked(scope: Scope<'_>, uid: &str) -> bool {
    scope.calendars.conflicts().marks_of(uid).any(|mark| matches!(mark, Mark::Outdated(_)))
}

fn has_level_4(scope: Scope<'_>) -> bool {
    scope.log.levels().active() >= ANNOTATIONS.level
}

/// The updates of an event's [`Mark::Outdated`] marks: each mark, and whether it is now set.
pub(super) fn detect(
    scope: Scope<'_>,
    uid: &str,
    event: Option<&Event>,
    known: &[Mark],
) -> Vec<(Mark, bool)> {
    let mut own = known.to_vec();
    own.retain(|mark| matches!(mark, Mark::Outdated(_)));
    let found = event.map(|event| in_content(scope, uid, event.object())).unwrap_or_default();
    moved::replace(own, found.iter().map(|found| Mark::Outdated(found.path())).collect())
}
