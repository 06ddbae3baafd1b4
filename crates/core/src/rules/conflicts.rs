//! Detects conflicts, and lists those that await a decision.
//!
//! The list follows from the log, and a decision is an ordinary entry, so all offices agree.

pub(crate) mod moved;
pub(crate) mod times;

use std::collections::{BTreeMap, BTreeSet};

use super::history;
use crate::booking::Key;
use crate::events::event::{self, Flat};
use crate::events::overrides::{self, OVERRIDES};
use crate::events::parsed::Event;
use crate::events::status::Status;
use crate::ids::{LogId, OfficeId, ResourceId};
use crate::log::graph::Index;
use crate::replica::Replica;
use crate::state::CalendarState;
use crate::state::conflicts::Mark;
use crate::state::documents::Changed;

/// The decision that discards an orphaned override.
pub(crate) const DROP: &str = "drop";
/// The decision that adds an orphaned override to its series as an extra occurrence.
pub(crate) const ADD: &str = "add";

/// A conflict that awaits a decision. See [`Mark`] for those within one event.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Conflict {
    Field { uid: String, path: String },
    Time { uid: String, id: String },
    Canceled { uid: String },
    Orphan { uid: String, id: String },
    Moved { uid: String, resource: ResourceId, office: OfficeId },
    Policy { uid: String },
    Booking { resource: ResourceId, key: Key },
    Fork { log: LogId, seq: u64 },
}

pub(crate) fn open<'a>(
    log: &'a Replica,
    calendars: &'a CalendarState,
) -> impl Iterator<Item = Conflict> + 'a {
    let index = calendars.conflicts();
    let of_events = index.marks().filter_map(|(uid, mark)| from_mark(log, calendars, uid, mark));
    let policies = index.policies().iter().map(|uid| Conflict::Policy { uid: uid.clone() });
    let bookings = calendars.bookings().registers().flat_map(move |register| {
        // No one decides on the bookings of a removed office.
        let mut is_member = BTreeMap::new();
        let displaced = register.displaced().filter(move |key| {
            let author = register.book(key.book).author;
            *is_member.entry(author).or_insert_with(|| log.roster().has_member(&author))
        });
        displaced.map(|key| Conflict::Booking { resource: register.id, key })
    });
    let forks = log.graph().forks().filter(move |(forked, seq)| {
        let mut histories = log.graph().histories_at(forked, *seq).into_iter();
        log.roster().member(&forked.author).is_some()
            && histories.any(|at| !index.is_reviewed(&log.graph().node(at).hash))
    });
    let forks = forks.map(|(log, seq)| Conflict::Fork { log, seq });
    of_events.chain(policies).chain(bookings).chain(forks)
}

/// Whether concurrent edits of an event await a decision.
pub(crate) fn has_conflicting_edits(log: &Replica, calendars: &CalendarState, uid: &str) -> bool {
    calendars.conflicts().marks_of(uid).any(|mark| from_mark(log, calendars, uid, mark).is_some())
}

pub(crate) fn has_orphans(calendars: &CalendarState, uid: &str) -> bool {
    calendars.conflicts().marks_of(uid).any(|mark| matches!(mark, Mark::Orphan(_)))
}

/// The fields of an orphaned override, under their full paths.
pub(crate) fn orphan_fields(log: &Replica, calendars: &CalendarState, uid: &str, id: &str) -> Flat {
    let (mut fields, prefix) = (calendars.local_fields(log.graph(), uid), overrides::prefix(id));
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
    let (graph, documents) = (log.graph(), calendars.documents());
    let known: Vec<Mark> = calendars.conflicts().marks_of(uid).collect();
    let mut paths = changed.paths.clone();
    let mut occurrences = BTreeSet::new();
    if changed.anew {
        paths.extend(documents.paths(graph, uid));
        for mark in &known {
            match mark {
                Mark::Field(path) => paths.insert(path.clone()),
                Mark::Time(id) => occurrences.insert(id.clone()),
                _ => false,
            };
        }
    }
    let is_canceled = event.is_some_and(|event| Status::has_cancellation(event.object()));
    let mut marks = vec![(
        Mark::Canceled,
        is_canceled && is_cancellation_contested(log, calendars, uid, changed),
    )];

    occurrences.extend(paths.iter().filter_map(|path| times::occurrence_of(path)));
    for id in occurrences {
        let is_set = times::concurrent_writers(log, calendars, uid, &id).is_some();
        marks.push((Mark::Time(id), is_set));
    }

    // Preserved iCalendar lines are formatting, which users should not be asked about.
    let contested = documents.contested(graph, uid);
    for path in paths.into_iter().filter(|path| !event::is_kept(path)) {
        let differs = || {
            documents.values(graph, uid, &path).windows(2).any(|pair| pair[0].leaf != pair[1].leaf)
        };
        let is_set = contested.contains(&path) && differs();
        if is_set || !known.is_empty() {
            marks.push((Mark::Field(path), is_set));
        }
    }

    let known_orphans: Vec<Mark> =
        known.into_iter().filter(|mark| matches!(mark, Mark::Orphan(_))).collect();
    let may_have_orphans = !known_orphans.is_empty()
        || changed.paths.iter().any(|path| path.starts_with(OVERRIDES))
        || event.map(Event::schedule).is_some_and(|when| when.has_rules() || when.has_overrides());
    let mut orphans = Vec::new();
    if may_have_orphans && event.is_some() && !calendars.private().is_secret(uid) {
        let whole = event::unflatten(&calendars.local_fields(graph, uid));
        orphans.extend(fasti_calendar::lost(&whole).into_iter().map(Mark::Orphan));
    }
    marks.extend(moved::replace(known_orphans, orphans));
    marks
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
    let is_concurrent = |at: &Index| log.is_concurrent(*at, &cancellations);
    // Only a new status can end the conflict, or make earlier edits relevant.
    if changed.anew || changed.paths.iter().any(|path| Status::FIELDS.contains(&path.as_str())) {
        return history::edits(log, calendars, uid).iter().any(is_concurrent);
    }
    calendars.conflicts().has(uid, &Mark::Canceled) || changed.by.iter().any(is_concurrent)
}

fn from_mark(log: &Replica, calendars: &CalendarState, uid: &str, mark: Mark) -> Option<Conflict> {
    // Conflicts within an orphaned override wait until its own fate is decided.
    let is_orphan = |id: &str| calendars.conflicts().has(uid, &Mark::Orphan(id.to_owned()));
    let uid = uid.to_owned();
    match mark {
        Mark::Canceled => Some(Conflict::Canceled { uid }),
        Mark::Orphan(id) => Some(Conflict::Orphan { uid, id }),
        Mark::Time(id) => (!is_orphan(&id)).then_some(Conflict::Time { uid, id }),
        Mark::Field(path) if overrides::recurrence_id(&path).is_some_and(is_orphan) => None,
        Mark::Field(path) => Some(Conflict::Field { uid, path }),
        Mark::Moved { resource, office } => {
            let register = calendars.bookings().register(&resource)?;
            moved::by_third_party(log, calendars, register, &uid, &office)?;
            Some(Conflict::Moved { uid, resource, office })
        }
    }
}
