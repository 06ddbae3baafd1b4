//! The work that keeps the calendar state in line with the log, apart from applying single entries.

pub(crate) mod destroy;
pub(crate) mod preview;

use std::collections::{BTreeMap, BTreeSet};

use crate::log::entry::Run;
use crate::model::{Appended, Rsvp};
use crate::mutation::{Mutation, is};
use crate::replica::Replica;
use crate::rules::conflicts::{detect, moved};
use crate::rules::{history, invitations, policies};
use crate::state::CalendarState;
use crate::state::changes::Change;
use crate::state::documents::Changed;
use crate::state::working_copy::WorkingCopy;

/// The results of a step.
#[derive(Default)]
pub(crate) struct Finished {
    /// Local runs to push to peers.
    pub(crate) runs: Vec<Run>,
    pub(crate) appended: Vec<Appended>,
    pub(crate) alarms: Vec<String>,
}

/// Merges one batch of the queued events.
pub(crate) fn merge_queued(log: &mut Replica, calendars: &mut CalendarState) {
    for (uid, job) in calendars.merge_queue_mut().take_batch() {
        if job.from_scratch {
            log.revalidate_edits(calendars, &calendars.documents().about(&uid));
            calendars.approvals_mut().note_found_anew(&uid);
            calendars.documents_mut().rebuild(log.graph(), &uid);
        } else {
            calendars.documents_mut().catch_up(log.graph(), &uid);
        }
        calendars.note_edited(&uid);
        calendars.changes_mut().add(job.cause, vec![uid]);
    }
}

/// Ends a step: signs local entries, numbers the changes, detects conflicts and updates the projection.
pub(crate) fn finish_step(log: &mut Replica, calendars: &mut CalendarState) -> Finished {
    let mut finished = Finished { runs: log.seal(), ..Finished::default() };
    let log = &*log;
    let mut edited = calendars.documents_mut().save();
    note_booking_changes(log, calendars);
    note_private_changes(log, calendars, &mut edited);
    let rebooked = calendars.conflicts_mut().take_stale_bookings();
    let responded = changed_responses(log, calendars, &rebooked, &edited);
    // Apps fetch only the events that a change names.
    let last_entry = log.graph().len().saturating_sub(1);
    calendars.changes_mut().add_unnamed(last_entry, responded.keys().cloned().collect());

    let mut numbers = BTreeMap::new();
    for (number, Change { entry, uids, .. }) in calendars.changes_mut().store_pending() {
        numbers.extend(uids.iter().map(|uid| (uid.clone(), number)));
        let (node, author) = (log.graph().node(entry), log.graph().author(entry));
        let (hash, time, person) = (node.hash, node.time, log.person_of(entry).unwrap_or_default());
        finished.appended.push(Appended { number, hash, author, time, person, uids });
    }
    let last_number = calendars.changes().last();
    let number_of = |uid: &str| numbers.get(uid).copied().unwrap_or(last_number);

    calendars.projection_mut().vacate_moved(edited.iter().map(|(uid, _)| uid.as_str()), number_of);
    for (uid, changed) in edited {
        project(log, calendars, &uid, &changed, number_of(&uid));
        if let Some(problem) = calendars.documents().problem(log.graph(), &uid)
            && calendars.merge_queue_mut().mark_failed(&uid, last_entry)
        {
            finished.alarms.push(format!(
                "this version fails at merging event {uid:?}, which stays as it was; please report this: {problem}"
            ));
        }
    }
    for (uid, (copy, rsvps)) in responded {
        calendars.projection_mut().store(&uid, number_of(&uid), Some(copy), rsvps);
    }
    for uid in calendars.projection_mut().take_resent() {
        calendars.projection_mut().renumber(&uid, number_of(&uid));
    }
    for uid in calendars.conflicts_mut().take_stale_policies() {
        let is_contested = policies::is_contested(log, calendars, &uid);
        calendars.conflicts_mut().set_policy(uid, is_contested);
    }
    for uid in rebooked {
        for (mark, is_set) in moved::detect(log, calendars, &uid) {
            calendars.conflicts_mut().set(&uid, &mark, is_set);
        }
    }
    calendars.documents_mut().close();
    finished
}

/// An entry about a resource can change other events' bookings without naming them.
fn note_booking_changes(log: &Replica, calendars: &mut CalendarState) {
    let uids = calendars.bookings_mut().take_changed(log.graph());
    calendars.conflicts_mut().recheck_bookings(uids.iter().cloned());
    if let Some(cause) = calendars.changes().last_cause()
        && !is(Mutation::Untold)
    {
        calendars.changes_mut().add_unnamed(cause, uids);
    }
}

/// A change to private details has no entry, so it is attributed to this office's last one.
fn note_private_changes(
    log: &Replica,
    calendars: &mut CalendarState,
    edited: &mut Vec<(String, Changed)>,
) {
    let uids = calendars.private_mut().take_changed();
    if uids.is_empty() {
        return;
    }
    let known: BTreeSet<String> = edited.iter().map(|(uid, _)| uid.clone()).collect();
    edited.extend(uids.difference(&known).map(|uid| (uid.clone(), Changed::default())));
    let last_local = log.last_local().and_then(|hash| log.graph().index(&hash));
    let cause = last_local.unwrap_or_else(|| log.graph().len().saturating_sub(1));
    calendars.changes_mut().add_unnamed(cause, uids);
}

/// The unedited events whose resources now respond differently.
fn changed_responses(
    log: &Replica,
    calendars: &CalendarState,
    rebooked: &BTreeSet<String>,
    edited: &[(String, Changed)],
) -> BTreeMap<String, (WorkingCopy, Vec<Rsvp>)> {
    let mut unedited: BTreeSet<&String> = rebooked.iter().collect();
    for (uid, _) in edited {
        unedited.remove(uid);
    }
    let gist = |rsvp: &Rsvp| (rsvp.occurrence.clone(), rsvp.attendance, rsvp.reason.clone());
    let changed = |uid: &String| {
        let (copy, before) = calendars.projection().with_rsvps(uid)?;
        let now = invitations::responses(log, calendars, uid, &copy.event);
        now.iter().map(gist).ne(before.iter().map(gist)).then(|| (uid.clone(), (copy, now)))
    };
    unedited.into_iter().filter_map(changed).collect()
}

fn project(
    log: &Replica,
    calendars: &mut CalendarState,
    uid: &str,
    changed: &Changed,
    number: u64,
) {
    let copy = calendars.build_event(log, uid);
    let event = copy.as_ref().map(|copy| &copy.event);
    for (mark, is_set) in detect(log, calendars, uid, changed, event) {
        calendars.conflicts_mut().set(uid, &mark, is_set);
    }
    if event.is_none() {
        // Private details stay while a hold or a removal can still overturn the erasure.
        let erasures = history::erasures(log, calendars, uid);
        if !erasures.is_empty() && erasures.iter().all(|at| !log.erasures().open().contains(at)) {
            calendars.private_mut().purge(uid);
        }
    }
    let rsvps = event.map(|event| invitations::responses(log, calendars, uid, event));
    if calendars.projection_mut().store(uid, number, copy, rsvps.unwrap_or_default()) {
        calendars.approvals_mut().note_found_anew(uid);
    }
    calendars.projection_mut().mark_verified(uid);
}
