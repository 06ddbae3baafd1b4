//! The work that keeps the calendar state in line with the log, apart from applying single entries.
//!
//! During a step, new entries only mark what they affect. At its end, the node calls [`finish_step`], which brings two things up
//! to date:
//!
//! - The change feed, in which each change names a log entry and the events that changed because of it.
//! - The projection, which has each event's working copy and effective version.
//!
//! Most edits are merged into their events when they arrive. After a large bundle, a removal or an erasure, the events wait in the
//! *merge queue* instead, and [`merge_queued`] merges a few in each step.

mod affected;
pub mod copies;
pub mod destroy;
mod effective;
mod people;
pub mod preview;
mod remarks;
mod rivals;
mod room_news;
pub mod sign_offs;
mod storing;

use std::collections::{BTreeMap, BTreeSet};

use fasti_model::Appended;
use fasti_replication::log::entry::Run;
use fasti_replication::log::graph::Index;
use fasti_replication::replica::Replica;

use self::affected::{Affected, Quiet};
use self::copies::EditedCopies;
use crate::CalendarState;
use crate::calendars::changes::Change;
use crate::calendars::merge_queue::Job;
use crate::calendars::rows::Effective;
use crate::rules::record::recent::RecentRecords;

/// The results of a step.
#[derive(Default)]
pub struct Finished {
    /// This office's newly signed entries, to push to peers.
    pub runs: Vec<Run>,
    /// The step's changes, for streams and subscriptions.
    pub appended: Vec<Appended>,
    /// The events that changed only in how calendars show them, as after an upgrade.
    pub redisplayed: BTreeSet<String>,
    /// The edited events, for subscriptions.
    pub copies: EditedCopies,
    /// Messages for the operator.
    pub alarms: Vec<String>,
}

/// The change numbers under which a step stores its events.
struct ChangeNumbers {
    /// The last change that names each event.
    by_uid: BTreeMap<String, u64>,
    /// The feed's last change, for an event that none names.
    last: u64,
}

impl ChangeNumbers {
    fn of(&self, uid: &str) -> u64 {
        self.by_uid.get(uid).copied().unwrap_or(self.last)
    }
}

/// Merges one batch of the queued events.
pub fn merge_queued(log: &mut Replica, calendars: &mut CalendarState) {
    for (uid, job) in calendars.merge_queue_mut().take_batch() {
        merge(log, calendars, uid, job);
    }
}

/// Merges one event ahead of the queue, if it waits there.
pub fn merge_now(log: &mut Replica, calendars: &mut CalendarState, uid: &str) {
    if let Some(job) = calendars.merge_queue_mut().take(uid) {
        merge(log, calendars, uid.to_owned(), job);
    }
}

fn merge(log: &mut Replica, calendars: &mut CalendarState, uid: String, job: Job) {
    if job.from_scratch {
        log.revalidate_edits(calendars, &calendars.documents().about(&uid));
        calendars.documents_mut().rebuild(log.graph(), &uid);
    } else {
        calendars.documents_mut().catch_up(log.graph(), &uid);
    }

    calendars.note_edited(&uid);
    calendars.changes_mut().add(job.cause, vec![uid]);
}

/// Ends a step: signs local entries, numbers the changes, detects conflicts and updates the projection.
///
/// It leaves the changed policies' records in `records`.
pub fn finish_step(
    log: &mut Replica,
    calendars: &mut CalendarState,
    records: &mut RecentRecords,
) -> Finished {
    let runs = log.seal();
    let log = &*log;

    // These have work only after a start or an upgrade.
    effective::add_missing(log, calendars, records);
    let rechecked = effective::resume(log, calendars);
    people::backfill(log, calendars);

    // Find the events to store, and make sure that a change names each.
    let (affected, quiet) = affected::find(log, calendars, records, rechecked);
    let Quiet { mut redisplayed, unannounced } = quiet;
    storing::store_unannounced(log, calendars, unannounced);
    add_indirect_changes(log, calendars, &affected, &mut redisplayed);

    // An event is stored with its change's number, so the changes come first.
    let (appended, numbers) = store_changes(log, calendars);
    let copies = EditedCopies::of(calendars, &affected.edited);
    let alarms = storing::store_affected(log, calendars, records, affected, &numbers);

    calendars.backfill_imports();
    calendars.documents_mut().close();
    calendars.renew_reader_caches(log);
    Finished { runs, appended, redisplayed, copies, alarms }
}

/// Like [`finish_step`], for a state that only answers reports. It stores the working copies, and nothing that calendars show.
pub fn finish_step_for_reports(log: &Replica, calendars: &mut CalendarState) {
    calendars.changes_mut().store_pending();
    let number = calendars.changes().last();

    for (uid, _) in affected::save_documents(log, calendars) {
        let versions = calendars.build_event(log, &uid).map(|copy| (copy, Effective::default()));
        calendars.projection_mut().store(&uid, number, versions, Vec::new());
    }
    calendars.documents_mut().close();
}

/// Adds changes for the events that no entry of this step names, because apps fetch only the events that a change names.
fn add_indirect_changes(
    log: &Replica,
    calendars: &mut CalendarState,
    affected: &Affected,
    redisplayed: &mut BTreeSet<String>,
) {
    let cause = last_entry(log);
    calendars.changes_mut().add_unnamed(cause, affected.unedited.keys().cloned().collect());

    // After a decision, an editor's copy loses its note that the edit awaits approval.
    let without_notes = remarks::drop_decided_notes(log, calendars, &affected.stale_policies);
    redisplayed.extend(calendars.changes().unnamed(without_notes.clone()));
    calendars.changes_mut().add_unnamed(cause, without_notes);
}

/// Numbers and stores the step's changes.
fn store_changes(log: &Replica, calendars: &mut CalendarState) -> (Vec<Appended>, ChangeNumbers) {
    let mut appended = Vec::new();
    let mut by_uid = BTreeMap::new();
    for (number, Change { entry, uids, .. }) in calendars.changes_mut().store_pending() {
        by_uid.extend(uids.iter().map(|uid| (uid.clone(), number)));

        let node = log.graph().node(entry);
        let author = log.graph().author(entry);
        let person = log.person_of(entry).unwrap_or_default();
        appended.push(Appended { number, hash: node.hash, author, time: node.time, person, uids });
    }
    (appended, ChangeNumbers { by_uid, last: calendars.changes().last() })
}

/// The entry that arrived last. A change without an entry of its own is attributed to it.
fn last_entry(log: &Replica) -> Index {
    log.graph().len().saturating_sub(1)
}
