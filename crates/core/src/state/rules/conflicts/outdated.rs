//! Amendments that undo a concurrent change to an earlier period or clash with a withdrawn one, and meeting rules that
//! leave a concurrently moved meeting without its day.

use std::ops::Range;

use fasti_base::error::Object;
use fasti_base::level::Level;
use fasti_events::event::{self, FieldEdits, Flat};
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

    /// Whether the amendment's entry has the other value.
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
        let lasts = fasti_events::undecided::origins::<1>(&self.path, edits.keys()).is_some();
        (!lasts && self.lacks_change()).then(|| {
            format!("this edit closes a conflict, so check the result: {}", self.problem())
        })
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

    fn variants(&self) -> Option<[Value; 2]> {
        let Self { name, base, preceding, value, .. } = self;
        match self.kind {
            // A stay for all offices is no set.
            Kind::Concurrent(Some((level, shape)))
                if !self.is_stay()
                    || [base, preceding, value].iter().all(|stay| **stay != true) =>
            {
                carry::variants(level, shape, base, preceding, value)
            }
            Kind::Concurrent(_) => {
                carry::apply(name, base, preceding, value).map(|value| [value.clone(), value])
            }
            Kind::Withdrawn | Kind::Erased | Kind::LostMove => None,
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
    let all = is_listed(scope.calendars, uid, path).then(|| find(scope, uid))?;
    all.into_iter().find(|found| found.path() == path)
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
    let mut all = amendments::all(working_copy).into_values();
    let is_possible = all.any(|fields| FIELDS.iter().any(|name| fields.contains_key(*name)))
        || has_level_4(scope)
            && !amendments::all(working_copy).is_empty()
            && !carry::with_parts(&event::flatten(working_copy).unwrap_or_default()).is_empty()
        || MOVES.value(working_copy).is_some() && !parts::stray_moves(working_copy).is_empty();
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
    let Scope { log, calendars, .. } = scope;
    let rules = calendars.documents().rules(log.graph());
    let stored_kind = |at: Index| match rules.authorship(at) {
        Authorship { cause: Cause::Carried, has_rival: true, .. } => Some(Kind::Withdrawn),
        Authorship { cause: Cause::Restored, has_rival: true, .. } => Some(Kind::Erased),
        _ => None,
    };
    let has_rival = |at: &Index| stored_kind(*at).is_some();
    let is_linear =
        scope.edits(uid).iter().rev().is_sorted_by(|new, old| scope.precedes(**old, **new));
    if is_linear && !scope.edits_after(uid, &[], |edit| edit.has_rival).iter().any(has_rival) {
        return Vec::new();
    }
    let values = scope.values(uid, |_| true).unwrap_or_default();
    let stored: Flat =
        values.iter().map(|(path, value)| (path.clone(), value.leaf.clone())).collect();
    let fields = marks::visible(stored);
    let marked =
        scope.edits_after(uid, &[], |edit| edit.paths().any(fasti_events::undecided::is_mark));
    let shapes = carry::with_parts(&fields);
    let earliest = |name: &str| {
        let periods = carry::periods(&fields, name);
        let changed_period = |path: &str| {
            let (day, field) = locate(path)?;
            // Any edit of a removed amendment brings it back.
            let may_revive = field == marks::EDITED && periods.contains_key(&day);
            (field == name || field == marks::REMOVED || may_revive).then_some(day)
        };
        let unseen_changes = |writer: Index, days: Range<Date>| {
            scope.edits_after(uid, &[writer], |edit| {
                edit.paths().filter_map(changed_period).any(|day| days.contains(&day))
            })
        };
        let amended = periods.iter().filter(|(day, _)| **day != ORIGINAL);
        let all = amended.filter_map(|(&day, leaf)| {
            let (path, value) = (path_in(day, name), leaf.to_json());
            let last = log.graph().index_by_prefix(&values.get(&path)?.by)?;
            let writer =
                if marked.contains(&last) { origin(scope, uid, &path, last) } else { last };
            let rival_in = |at| Annotation::read(log.graph(), at).fields.remove(&path)?.rival;
            if has_rival(&writer)
                && let Some(other) = rival_in(writer).and_then(|_| rival_in(last))
            {
                return Some(Outdated {
                    day,
                    name: name.to_owned(),
                    kind: stored_kind(writer)?,
                    path,
                    value,
                    writer,
                    base: Value::Null,
                    preceding: other.to_json(),
                    rival: writer,
                    unseen: Vec::new(),
                });
            }
            let previous = periods.range(..day).next_back();
            let span = previous.map_or(ORIGINAL, |(from, _)| *from)..day;
            let unseen = unseen_changes(writer, span);
            if unseen.is_empty() {
                return None;
            }
            let earlier = unseen_changes(writer, Date::MIN..day);
            let rival = earlier.into_iter().rfind(|at| log.is_concurrent(*at, &[writer]))?;
            let known = scope.fields(uid, |at| scope.precedes(at, writer))?;
            let level = rules.lowest_level(unseen.iter().copied().chain([writer]));
            let shape = shapes.get(name).copied().filter(|_| level >= PARTS_LEVEL);
            if shape.is_none() && !FIELDS.contains(&name) {
                return None;
            }
            let base = carry::preceding(&carry::periods(&known, name), day);
            let preceding = carry::preceding(&periods, day);
            let found = Outdated {
                day,
                name: name.to_owned(),
                kind: Kind::Concurrent(shape.map(|shape| (level, shape))),
                path,
                value,
                writer,
                base,
                preceding,
                rival,
                unseen,
            };
            found.lacks_change().then_some(found)
        });
        Vec::from_iter(all.take(max_per_field))
    };
    let writer = |path: &str| log.graph().index_by_prefix(&values.get(path)?.by);
    let policy = event::unflatten(&fields);
    let lost_move = parts::stray_moves(&policy).into_iter().find_map(|moved| {
        let (day, value) =
            amendments::values(&policy, &MEETING).filter(|(day, _)| *day <= moved).last()?;
        let path = if day == ORIGINAL { MEETING.path() } else { path_in(day, MEETING.name) };
        let (rival, writer) = (writer(&format!("{}/{moved}", MOVES.path()))?, writer(&path)?);
        let start = &MOVES.value(&policy)?[moved.to_string()];
        (!scope.precedes(rival, writer) && !scope.precedes(writer, rival)).then(|| Outdated {
            day: day.max(Timeline::of(&policy).first),
            name: MEETING.name.to_owned(),
            kind: Kind::LostMove,
            path,
            value: value.clone(),
            writer,
            base: Value::Null,
            preceding: json!({ moved.to_string(): start }),
            rival,
            unseen: vec![rival],
        })
    });
    let others = shapes.keys().map(String::as_str).filter(|name| !FIELDS.contains(name));
    let mut found = Vec::from_iter(FIELDS.into_iter().chain(others).flat_map(earliest));
    // A path has one conflict at a time.
    found.extend(lost_move.filter(|lost| found.iter().all(|other| other.path != lost.path)));
    found
}

fn is_marked(scope: Scope<'_>, uid: &str) -> bool {
    scope.calendars.conflicts().marks_of(uid).any(|mark| matches!(mark, Mark::Outdated(_)))
}

fn has_level_4(scope: Scope<'_>) -> bool {
    scope.log.levels().active() >= ANNOTATIONS.level
}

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
