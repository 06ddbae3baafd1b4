//! Detects conflicts, and determines which await a decision.
//!
//! The list follows from the log, and a decision is an ordinary entry, so all offices agree.
//!
//! After each change to an event, [`detect`] updates its [`Mark`]s: stored notes that it has a conflict of some kind. `known` has the
//! marks from before the change, and each update is a mark with whether it is now set. A mark is listed as a [`Conflict`] unless a
//! wider one *covers* it. For example, a conflict about a series' whole schedule covers one about its start.
//!
//! An *override* changes one occurrence of a series. It is *orphaned* if the series no longer has that occurrence.

pub(crate) mod choosing;
pub(crate) mod guests;
pub(crate) mod labels;
pub(crate) mod lasting;
mod listing;
pub(crate) mod moved;
pub(crate) mod nested;
pub(crate) mod outdated;
pub(crate) mod overruled;
pub(crate) mod rejected;
pub(crate) mod schedules;
pub(crate) mod sides;
pub(crate) mod splits;
pub(crate) mod subject;
mod writes;

use std::collections::BTreeSet;

use fasti_events::event::{self, Flat};
use fasti_events::merge::Shape;
use fasti_events::overrides::{self, OVERRIDES};
use fasti_events::parsed::Event;
use fasti_events::policy_terms::Policy;
use fasti_events::status::Status;
use fasti_events::time_fields::{self, DURATION, OF_OCCURRENCE, RULES, START};
use fasti_events::{responses, text};
use fasti_policy::{self as policy, days};
use fasti_replication::log::graph::Index;
use fasti_replication::replica::Replica;

pub(crate) use self::listing::{field_names, is_open, of_event, open, slice, unsettled, within};
use super::adoption::Scope;
use super::history;
pub(crate) use crate::model::{Conflict, Position};
use crate::state::CalendarState;
use crate::state::calendars::conflicts::Mark;
use crate::state::calendars::documents::{Changed, edit_of, times, undecided};

/// The decision that discards an orphaned override.
pub(crate) const DROP: &str = "drop";
/// The decision that adds an orphaned override to its series as an extra occurrence.
pub(crate) const ADD: &str = "add";
/// The decision that restores a dropped occurrence.
pub(crate) const TAKES_PLACE: &str = "confirmed";

/// The fields that a merge can derive from a policy's days.
const DERIVED: [&str; 3] = [START, DURATION, RULES];

/// Whether concurrent edits of an event await a decision.
pub(crate) fn has_conflicting_edits(log: &Replica, calendars: &CalendarState, uid: &str) -> bool {
    calendars.conflicts().marks_of(uid).any(|mark| from_mark(log, calendars, uid, mark).is_some())
}

/// Like [`has_conflicting_edits`], without the bookings that did not follow their event. Deciding those changes no edit.
pub(crate) fn has_rival_edits(log: &Replica, calendars: &CalendarState, uid: &str) -> bool {
    let marks = calendars.conflicts().marks_of(uid);
    let mut marks = marks.filter(|mark| !matches!(mark, Mark::Moved { .. }));
    marks.any(|mark| from_mark(log, calendars, uid, mark).is_some())
}

pub(crate) fn has_orphans(calendars: &CalendarState, uid: &str) -> bool {
    calendars.conflicts().marks_of(uid).any(|mark| matches!(mark, Mark::Orphan(_)))
}

/// The fields of an orphaned override, under their full paths.
pub(crate) fn orphan_fields(log: &Replica, calendars: &CalendarState, uid: &str, id: &str) -> Flat {
    let prefix = overrides::prefix(id);
    let mut fields = calendars.local_fields(log.graph(), uid);
    fields.retain(|path, _| path.starts_with(&prefix));
    fields
}

/// The entries whose cancellation is the winning status.
pub(crate) fn cancellations(log: &Replica, calendars: &CalendarState, uid: &str) -> Vec<Index> {
    let cancels = |value: &event::Leaf| value.as_str() == Some(Status::CANCELED);
    let mut entries = Vec::new();
    for path in Status::FIELDS {
        let values = calendars.documents().values(log.graph(), uid, path);
        if values.last().is_some_and(|winner| cancels(&winner.leaf)) {
            let canceling = values.iter().filter(|value| cancels(&value.leaf));
            entries.extend(canceling.filter_map(|value| log.graph().index_by_prefix(&value.by)));
        }
    }
    entries
}

/// The marks that a change to an event may set or clear, with their new values.
pub(crate) fn detect(
    log: &Replica,
    calendars: &CalendarState,
    uid: &str,
    changed: &Changed,
    event: Option<&Event>,
) -> Vec<(Mark, bool)> {
    let scope = Scope::now(log, calendars);
    let known: Vec<Mark> = calendars.conflicts().marks_of(uid).collect();

    let is_canceled = event.is_some_and(|event| Status::has_cancellation(event.object()));
    let is_contested = is_canceled && is_cancellation_contested(log, calendars, uid, changed);
    let mut marks = vec![(Mark::Canceled, is_contested)];

    marks.extend(schedule_marks(log, calendars, uid, changed, event, &known));
    marks.extend(guest_marks(log, calendars, uid, changed, &known));
    marks.extend(overwrite_marks(log, calendars, uid, changed, &known));
    marks.extend(outdated::detect(scope, uid, event, &known));
    marks.extend(nested_marks(scope, uid, changed, &known));
    marks.extend(split_mark(scope, uid, changed, &known));
    marks.extend(field_marks(scope, uid, changed, &known));
    marks.extend(orphan_marks(scope, uid, changed, event, &known));
    marks
}

fn nested_marks(
    scope: Scope<'_>,
    uid: &str,
    changed: &Changed,
    known: &[Mark],
) -> Vec<(Mark, bool)> {
    let mut own = known.to_vec();
    own.retain(|mark| matches!(mark, Mark::Nested(_)));
    moved::replace(own, nested::marks(scope, uid, changed, known))
}

fn split_mark(
    scope: Scope<'_>,
    uid: &str,
    changed: &Changed,
    known: &[Mark],
) -> Option<(Mark, bool)> {
    let Scope { log, calendars, .. } = scope;
    let may_be_split = changed.is_concurrent
        && calendars
            .documents()
            .paths(log.graph(), uid)
            .iter()
            .any(|path| time_fields::is_split_link(path));
    let needs_check = may_be_split || known.contains(&Mark::Split);
    needs_check.then(|| (Mark::Split, splits::is_open(log, calendars, uid)))
}

fn field_marks(
    scope: Scope<'_>,
    uid: &str,
    changed: &Changed,
    known: &[Mark],
) -> Vec<(Mark, bool)> {
    let graph = scope.log.graph();
    let documents = scope.calendars.documents();
    let contested = documents.contested(graph, uid);
    let mut paths = paths_to_check(scope, uid, changed, known, &contested);
    let mut marks = Vec::new();

    // Removing an amendment also ends the conflicts within it.
    if paths.iter().any(|path| is_amended(path)) {
        let stored = scope.calendars.shared_fields(graph, uid);
        let removals = policy::marks::contested(&stored);
        let visible = policy::marks::visible(stored);
        let is_hidden = |path: &String| is_amended(path) && !visible.contains_key(path);
        paths.retain(|path| !is_hidden(path));

        let old = known.iter().filter(|mark| matches!(mark, Mark::Field(path) if is_hidden(path)));
        let new = removals
            .into_iter()
            .map(|day| Mark::Field(policy::amendments::path_in(day, policy::marks::REMOVED)));
        marks.extend(moved::replace(old.cloned().collect(), new.collect()));
    }

    // Preserved iCalendar lines are formatting, which users should not be asked about.
    for path in paths.into_iter().filter(|path| !event::is_kept(path)) {
        let is_set = contested.contains(&path)
            && documents
                .values(graph, uid, &path)
                .windows(2)
                .any(|pair| pair[0].leaf != pair[1].leaf);
        if is_set || !known.is_empty() {
            marks.push((Mark::Field(path), is_set));
        }
    }
    marks
}

/// The fields that can gain or lose a mark through a change.
fn paths_to_check(
    scope: Scope<'_>,
    uid: &str,
    changed: &Changed,
    known: &[Mark],
    contested: &BTreeSet<String>,
) -> BTreeSet<String> {
    let may_change =
        |path: &&String| !known.is_empty() || contested.contains(*path) || is_amended(path);
    let mut paths = BTreeSet::from_iter(changed.paths.iter().filter(may_change).cloned());
    if changed.is_rebuilt {
        paths.extend(scope.calendars.documents().paths(scope.log.graph(), uid));
    }

    paths.extend(contested.iter().filter(|path| depends_on_others(path)).cloned());
    for mark in known {
        let Mark::Field(path) = mark else { continue };
        if changed.is_rebuilt || depends_on_others(path) {
            paths.insert(path.clone());
        }
    }
    paths
}

/// Whether other fields decide if this one's values merge.
fn depends_on_others(path: &str) -> bool {
    DERIVED.contains(&path) || text::is_mergeable(path) || path.starts_with("participants/")
}

fn is_amended(path: &str) -> bool {
    path.starts_with(event::AMENDMENTS)
}

fn orphan_marks(
    Scope { log, calendars, .. }: Scope<'_>,
    uid: &str,
    changed: &Changed,
    event: Option<&Event>,
    known: &[Mark],
) -> Vec<(Mark, bool)> {
    let mut own = known.to_vec();
    own.retain(|mark| matches!(mark, Mark::Orphan(_)));
    let may_have_orphans = !own.is_empty()
        || changed.paths.iter().any(|path| path.starts_with(OVERRIDES))
        || event.map(Event::schedule).is_some_and(|when| when.has_rules() || when.has_overrides());

    let mut orphans = Vec::new();
    if may_have_orphans && event.is_some() && !calendars.private().is_secret(uid) {
        let mut fields = calendars.local_fields(log.graph(), uid);
        // A response to an occurrence that no longer exists needs no decision.
        fields.retain(|path, _| !responses::is_response(path));
        let whole = event::unflatten(&fields);
        orphans.extend(fasti_calendar::lost(&whole).into_iter().map(Mark::Orphan));
    }
    moved::replace(own, orphans)
}

/// Reads the history only if the schedule has concurrent edits.
fn schedule_marks(
    log: &Replica,
    calendars: &CalendarState,
    uid: &str,
    changed: &Changed,
    event: Option<&Event>,
    known: &[Mark],
) -> Vec<(Mark, bool)> {
    let is_policy = event.is_some_and(|event| event.policy().is_some());
    let is_edited = changed.is_rebuilt || changed.paths.iter().any(|path| times::is_relevant(path));
    let mut own = known.to_vec();
    own.retain(|mark| matches!(mark, Mark::Time(_) | Mark::Dropped(_)));
    if !is_edited && !is_policy {
        return Vec::new();
    }

    let may_clash =
        || changed.is_concurrent || has_rival_schedules(log, calendars, uid, is_policy, known);
    let may_start_conflict = || is_edited && may_clash();
    let needs_history = !own.is_empty() || may_start_conflict();
    let mut found = Vec::new();
    if needs_history {
        found = calendars.documents().schedule(log.graph(), uid).marks();
    }
    if event.is_some_and(|event| !event.is_canceled() && days::disagree(uid, event.object())) {
        found.push(Mark::Time(String::new()));
    }
    moved::replace(own, found)
}

fn has_rival_schedules(
    log: &Replica,
    calendars: &CalendarState,
    uid: &str,
    is_policy: bool,
    known: &[Mark],
) -> bool {
    let documents = calendars.documents();
    let has_field_conflict =
        known.iter().any(|mark| matches!(mark, Mark::Field(path) if times::is_relevant(path)));
    let has_derived_values =
        is_policy && DERIVED.iter().any(|path| documents.values(log.graph(), uid, path).len() > 1);
    has_field_conflict || has_derived_values || documents.hides_schedule(log.graph(), uid)
}

fn overwrite_marks(
    log: &Replica,
    calendars: &CalendarState,
    uid: &str,
    changed: &Changed,
    known: &[Mark],
) -> Vec<(Mark, bool)> {
    let mut own = known.to_vec();
    own.retain(|mark| matches!(mark, Mark::Overwritten(_)));

    // A concurrent edit can bring back a removed amendment with the conflicts within it, collide with a cleared term,
    // or make a text differ from its rival again.
    let is_relevant = |path: &String| {
        let is_term = policy::candidate_id(uid).is_some() && policy::marks::is_clearable(path);
        is_term || is_amended(path) || Shape::of(path).is_some()
    };
    let has_relevant_edit = || changed.is_rebuilt || changed.paths.iter().any(is_relevant);
    let may_collide = changed.is_concurrent && has_relevant_edit();
    if own.is_empty() && !changed.overwrites && !may_collide {
        return Vec::new();
    }

    let visible = policy::marks::visible(calendars.shared_fields(log.graph(), uid));
    let edits = calendars.documents().edits(log.graph(), uid);
    let mut paths = undecided::paths(&edits);
    paths.extend(edits.overwritten().into_keys());
    let paths = paths.into_iter().filter(|path| !is_amended(path) || visible.contains_key(path));
    moved::replace(own, paths.map(Mark::Overwritten).collect())
}

fn guest_marks(
    log: &Replica,
    calendars: &CalendarState,
    uid: &str,
    changed: &Changed,
    known: &[Mark],
) -> Vec<(Mark, bool)> {
    let mut own = known.to_vec();
    own.retain(|mark| matches!(mark, Mark::Guest(_)));
    let is_relevant = |path: &String| path.starts_with("participants/") || path == "privacy";
    if !changed.is_rebuilt && !changed.paths.iter().any(is_relevant) {
        return Vec::new();
    }
    let removed = calendars.documents().removed_guests(log.graph(), uid);
    moved::replace(own, removed.into_iter().map(|guest| Mark::Guest(guest.path)).collect())
}

/// Whether an edit is concurrent with the cancellation.
fn is_cancellation_contested(
    log: &Replica,
    calendars: &CalendarState,
    uid: &str,
    changed: &Changed,
) -> bool {
    let cancellations = cancellations(log, calendars, uid);
    if cancellations.is_empty() {
        return false;
    }
    let is_response = |at: Index| {
        let edit = edit_of(log.graph(), at);
        edit.is_some_and(|edit| edit.fields.iter().all(|(path, _)| responses::is_response(path)))
    };
    let is_concurrent = |at: &Index| log.is_concurrent(*at, &cancellations) && !is_response(*at);
    // Only a new status can end the conflict, or make earlier edits relevant.
    if changed.is_rebuilt
        || changed.paths.iter().any(|path| Status::FIELDS.contains(&path.as_str()))
    {
        return history::edits(log, calendars, uid).iter().any(is_concurrent);
    }
    calendars.conflicts().has(uid, &Mark::Canceled) || changed.by.iter().any(is_concurrent)
}

/// Whether a mark waits for the decision on a wider conflict, which may settle it too.
fn is_covered(calendars: &CalendarState, uid: &str, mark: &Mark) -> bool {
    let has = |mark: Mark| calendars.conflicts().has(uid, &mark);
    let series_is_open = || has(Mark::Split) || has(Mark::Time(String::new()));
    let occurrence_is_open =
        |id: &str| has(Mark::Orphan(id.to_owned())) || has(Mark::Dropped(id.to_owned()));

    match mark {
        Mark::Field(path) | Mark::Overwritten(path) | Mark::Outdated(path)
            if is_in_nested(calendars, uid, path) =>
        {
            true
        }
        Mark::Overwritten(path) => {
            let field = Mark::Field(path.clone());
            !is_covered(calendars, uid, &field) && has(field)
        }
        Mark::Outdated(path) => {
            has(Mark::Field(path.clone())) || has(Mark::Overwritten(path.clone()))
        }
        Mark::Canceled => has(Mark::Split),
        Mark::Time(id) if id.is_empty() => has(Mark::Split),
        Mark::Time(id) => series_is_open() || occurrence_is_open(id),
        Mark::Dropped(_) | Mark::Orphan(_) => series_is_open(),
        Mark::Field(path) if path == policy::text::COPY_PATH => {
            has(Mark::Field(policy::text::FIELD.into()))
        }
        Mark::Field(path) => match overrides::recurrence_id(path) {
            None => time_fields::is_of_series(path) && series_is_open(),
            Some(id) => {
                let is_time = overrides::field_of(path).is_some_and(|f| OF_OCCURRENCE.contains(&f));
                let time_is_open = is_time && has(Mark::Time(id.to_owned()));
                time_is_open || occurrence_is_open(id)
            }
        },
        Mark::Nested(_) | Mark::Split | Mark::Guest(_) | Mark::Moved { .. } => false,
    }
}

/// Whether a path is, or is a member of, a field whose plain value conflicts with an object.
fn is_in_nested(calendars: &CalendarState, uid: &str, path: &str) -> bool {
    let parents = path.match_indices('/').map(|(end, _)| &path[..end]);
    parents.chain([path]).any(|outer| nested::is_listed(calendars, uid, outer))
}

fn from_mark(log: &Replica, calendars: &CalendarState, uid: &str, mark: Mark) -> Option<Conflict> {
    if is_covered(calendars, uid, &mark) {
        return None;
    }
    conflict_of(log, calendars, uid, mark)
}

/// Like [`from_mark`], even if the mark waits for a wider conflict.
fn conflict_of(
    log: &Replica,
    calendars: &CalendarState,
    uid: &str,
    mark: Mark,
) -> Option<Conflict> {
    let uid = uid.to_owned();
    match mark {
        Mark::Canceled => Some(Conflict::Canceled { uid }),
        Mark::Orphan(id) => Some(Conflict::Orphan { uid, id }),
        Mark::Time(id) => Some(Conflict::Time { uid, id }),
        Mark::Dropped(id) => Some(Conflict::Dropped { uid, id }),
        Mark::Split => Some(Conflict::Split { uid }),
        Mark::Guest(path) => Some(Conflict::Guest { uid, path }),
        // The type only describes the last publication, whose effects are in other fields.
        Mark::Field(path) if path == Policy::KIND_PATH => None,
        Mark::Field(path) if policy::marks::is_bookkeeping(&path) => None,
        // An attendee replaces a response by responding again.
        Mark::Field(path) if responses::is_response(&path) => None,
        Mark::Field(path) | Mark::Overwritten(path) | Mark::Outdated(path) | Mark::Nested(path) => {
            Some(Conflict::Field { uid, path })
        }
        Mark::Moved { resource, office } => {
            let register = calendars.bookings().register(&resource)?;
            moved::by_third_party(log, calendars, register, &uid, &office)?;
            Some(Conflict::Moved { uid, resource, office })
        }
    }
}
