//! Destroys the bodies that an erasure covers.
//!
//! An erasure names events by their subjects. It hides them at once, but is finished only when the bodies of their entries are
//! destroyed.
//!
//! The destruction waits until every writing office knows of the erasure. Before that, a removal in transit could void it after
//! some offices had destroyed data that others still have.

use std::collections::BTreeMap;

use fasti_replication::log::entry::About;
use fasti_replication::log::graph::Index;
use fasti_replication::replica::Replica;
use fasti_replication::statement::Statement;

use super::people::purge_import_rows;
use crate::retention::Rules;
use crate::rules::{history, holds};
use crate::{CalendarState, State};

const UIDS_PER_PAGE: usize = 1024;

/// Finishes an erasure that can no longer become void, except for the events under a legal hold.
pub fn finish_erasure(log: &mut Replica, calendars: &mut CalendarState, erasure: Index) {
    log.set_erasure_open(erasure, false);
    let Some(Statement::Erase(erase)) = log.statement(erasure) else { return };
    if !log.is_accepted(erasure) {
        return;
    }

    let rules = holds::rules(State::new(log, calendars));
    let mut has_destroyed = false;
    let mut erased_uids = Vec::new();
    let mut private = None;
    for subject in &erase.events {
        let entries = calendars.documents().past(subject);
        let uid = entries.iter().find_map(|at| edited_uid(log, *at)).or_else(|| {
            // A restored node receives the entries without the bodies that its peers have destroyed.
            private.get_or_insert_with(|| private_uids(calendars, &erase.events)).remove(subject)
        });

        if let Some(uid) = uid.filter(|uid| calendars.documents().about(uid) == *subject) {
            let state = State::new(log, calendars);
            if is_held(state, &rules, &uid, erasure) {
                log.set_erasure_open(erasure, true);
                calendars.cleanup_mut().block(erasure, uid);
                calendars.retention_mut().request_sweep();
                continue;
            }
            let can_wait = can_await_later_erasure(state, &uid, erasure, &entries);
            if !can_wait && state.event(&uid).is_none() {
                has_destroyed |= purge_local_data(log, calendars, &uid);
            }
            calendars.sent_mut().purge_values(&uid);
            erased_uids.push(uid);
        }

        remove_from_document_index(log, calendars, erasure, &entries);
        calendars.documents_mut().destroy_footprints(subject);
        has_destroyed |= log.destroy_bodies(erasure, &entries);
    }

    // Earlier changes named these events only through the destroyed bodies.
    if !erased_uids.is_empty() {
        let number = calendars.changes_mut().store_without_entry(erased_uids.clone());
        for uid in &erased_uids {
            calendars.projection_mut().relist(uid, number);
        }
    }
    if has_destroyed {
        calendars.cleanup_mut().note_destroyed();
    }
    calendars.cleanup_mut().note_finished(&log.graph().node(erasure).hash);
}

/// An event's local data can wait for a later erasure only if that will still find the UID: in the private details, or in
/// an edit that follows this erasure.
fn can_await_later_erasure(state: State<'_>, uid: &str, erasure: Index, entries: &[Index]) -> bool {
    if is_last_open(state, uid, erasure) {
        return false;
    }
    let keeps_uid = |at: &Index| {
        state.log.graph().is_ancestor(erasure, &[*at]) && edited_uid(state.log, *at).is_some()
    };
    state.calendars.private().contains(uid) || entries.iter().any(keeps_uid)
}

/// Removes the data about an event that is not in the log. Returns whether it had private details.
fn purge_local_data(log: &Replica, calendars: &mut CalendarState, uid: &str) -> bool {
    let is_private = calendars.private().contains(uid);
    if is_private {
        calendars.private_mut().purge(uid);
    }
    calendars.people_mut().purge(uid);
    purge_import_rows(log, calendars, uid);
    calendars.sent_mut().purge(uid);
    is_private
}

/// Removes the entries that the erasure covers: all except its descendants.
fn remove_from_document_index(
    log: &Replica,
    calendars: &mut CalendarState,
    erasure: Index,
    entries: &[Index],
) {
    if !calendars.document_index().is_used() {
        return;
    }
    for at in entries.iter().filter(|at| !log.graph().is_ancestor(erasure, &[**at])) {
        if let Some(statement) = log.statement(*at) {
            calendars.document_index_mut().remove(*at, &statement);
        }
    }
}

fn edited_uid(log: &Replica, at: Index) -> Option<String> {
    match log.statement(at)? {
        Statement::Edit(edit) => Some(edit.uid),
        _ => None,
    }
}

/// The UIDs of those subjects that have private details at this office.
fn private_uids(calendars: &CalendarState, subjects: &[About]) -> BTreeMap<About, String> {
    let mut found = BTreeMap::new();
    let mut next = Some(String::new());
    while let Some(after) = next {
        let uids = calendars.private().uids_after(&after, UIDS_PER_PAGE);
        next = uids.last().cloned();
        let hashed = uids.into_iter().map(|uid| (calendars.documents().about(&uid), uid));
        found.extend(hashed.filter(|(subject, _)| subjects.contains(subject)));
    }
    found
}

/// Whether a hold was placed without knowledge of the erasure.
fn is_held(state: State<'_>, rules: &Rules, uid: &str, erasure: Index) -> bool {
    let holds = holds::on_event(state, rules, uid);
    holds
        .iter()
        .flat_map(|hold| &hold.entries)
        .any(|hold| !state.log.graph().is_ancestor(erasure, &[*hold]))
}

/// Whether no later erasure of the event is still open.
fn is_last_open(state: State<'_>, uid: &str, erasure: Index) -> bool {
    history::erasures(state, uid).into_iter().all(|other| {
        other == erasure
            || !state.log.erasures().open().contains(&other)
            || !state.log.graph().is_ancestor(erasure, &[other])
    })
}
