//! Destroys the bodies that an erasure covers.
//!
//! This waits until every writing office knows of the erasure. Before that, a removal in transit
//! could void it after some offices had destroyed data that others still have.

use std::collections::BTreeMap;

use fasti_replication::log::entry::About;
use fasti_replication::log::graph::Index;
use fasti_replication::replica::Replica;
use fasti_replication::statement::Statement;

use crate::state::CalendarState;
use crate::state::retention::Rules;
use crate::state::rules::{history, holds};

const UIDS_PER_PAGE: usize = 1024;

/// Finishes an erasure that can no longer become void, except for the events under a legal hold.
pub(crate) fn finish_erasure(log: &mut Replica, calendars: &mut CalendarState, erasure: Index) {
    log.set_erasure_open(erasure, false);
    let statement = log.statement(erasure).filter(|_| log.is_accepted(erasure));
    let Some(Statement::Erase(erase)) = statement else { return };
    let rules = holds::rules(log, calendars);
    let (mut destroyed, mut uids) = (false, Vec::new());
    let mut private = None;
    for subject in &erase.events {
        let entries = calendars.documents().past(subject);
        let uid = entries.iter().find_map(|at| edited_uid(log, *at)).or_else(|| {
            // A restored node receives the entries without the bodies that its peers have destroyed.
            private.get_or_insert_with(|| private_uids(calendars, &erase.events)).remove(subject)
        });
        if let Some(uid) = uid.filter(|uid| calendars.documents().about(uid) == *subject) {
            if is_held(log, calendars, &rules, &uid, erasure) {
                log.set_erasure_open(erasure, true);
                calendars.cleanup_mut().block(erasure, uid);
                calendars.retention_mut().request_sweep();
                continue;
            }
            let keeps_uid = |at: &Index| {
                log.graph().is_ancestor(erasure, &[*at]) && edited_uid(log, *at).is_some()
            };
            // The local data can wait for a later erasure only if that will still find the UID.
            let waits = !is_last_open(log, calendars, &uid, erasure)
                && (calendars.private().contains(&uid) || entries.iter().any(keeps_uid));
            if !waits && calendars.event(log, &uid).is_none() {
                if calendars.private().contains(&uid) {
                    calendars.private_mut().purge(&uid);
                    destroyed = true;
                }
                calendars.people_mut().purge(&uid);
                calendars.imports_mut().purge(&uid);
                calendars.sent_mut().purge(&uid);
            }
            uids.push(uid);
        }
        if calendars.document_index().is_used() {
            for at in entries.iter().filter(|at| !log.graph().is_ancestor(erasure, &[**at])) {
                if let Some(statement) = log.statement(*at) {
                    calendars.document_index_mut().remove(*at, &statement);
                }
            }
        }
        calendars.documents_mut().destroy_footprints(subject);
        destroyed |= log.destroy_bodies(erasure, &entries);
    }
    // Earlier changes named these events only through the destroyed bodies.
    if !uids.is_empty() {
        let number = calendars.changes_mut().store_without_entry(uids.clone());
        uids.iter().for_each(|uid| calendars.projection_mut().renumber(uid, number));
    }
    if destroyed {
        calendars.cleanup_mut().note_destroyed();
    }
    calendars.cleanup_mut().note_finished(&log.graph().node(erasure).hash);
}

fn edited_uid(log: &Replica, at: Index) -> Option<String> {
    match log.statement(at)? {
        Statement::Edit(edit) => Some(edit.uid),
        _ => None,
    }
}

/// The UIDs of those subjects that have private details at this office.
fn private_uids(calendars: &CalendarState, subjects: &[About]) -> BTreeMap<About, String> {
    let (mut found, mut next) = (BTreeMap::new(), Some(String::new()));
    while let Some(after) = next {
        let uids = calendars.private().uids_after(&after, UIDS_PER_PAGE);
        next = uids.last().cloned();
        let hashed = uids.into_iter().map(|uid| (calendars.documents().about(&uid), uid));
        found.extend(hashed.filter(|(subject, _)| subjects.contains(subject)));
    }
    found
}

/// Whether a hold was placed without knowledge of the erasure.
fn is_held(
    log: &Replica,
    calendars: &CalendarState,
    rules: &Rules,
    uid: &str,
    erasure: Index,
) -> bool {
    let holds = holds::on_event(log, calendars, rules, uid);
    holds
        .iter()
        .flat_map(|hold| &hold.entries)
        .any(|hold| !log.graph().is_ancestor(erasure, &[*hold]))
}

/// Whether no later erasure of the event is still open.
fn is_last_open(log: &Replica, calendars: &CalendarState, uid: &str, erasure: Index) -> bool {
    history::erasures(log, calendars, uid).into_iter().all(|other| {
        other == erasure
            || !log.erasures().open().contains(&other)
            || !log.graph().is_ancestor(erasure, &[other])
    })
}
