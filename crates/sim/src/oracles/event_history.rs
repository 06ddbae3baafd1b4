//! Answers questions about one event from the entries on an office's disk, without asking the core. The delivery oracles
//! use them to decide whether a system must get a change, and whether an event may stop being settled.
//!
//! `rows` is the office's log, in the order in which it was stored.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use fasti_base::ids::OfficeId;
use fasti_events::event::Leaf;
use fasti_model::Appended;
use fasti_replication::bodies::approval::Approval;
use fasti_replication::bodies::resource::Reservation;
use fasti_replication::log::row::Verdict;
use fasti_replication::statement::Statement;

use crate::world::disk::{Disk, StoredEntry};

/// The author of an event's last accepted edit. `None` if that publication changed no field.
pub(super) fn last_author(rows: &[Rc<StoredEntry>], uid: &str) -> Option<OfficeId> {
    let mut accepted = rows.iter().rev().filter(|row| row.verdict == Verdict::Accepted);
    let (row, edit) = accepted.find_map(|row| match &*row.statement {
        Some(Statement::Edit(edit)) if edit.uid == uid => Some((row, edit)),
        _ => None,
    })?;
    let sets_field = edit.fields.iter().any(|(path, _)| path != "fasti:policy/type");
    sets_field.then_some(row.entry.log.author)
}

/// Whether a policy was made a draft, as by an erasure of its history, and has no approval since. No system gets it.
pub(crate) fn is_draft(rows: &[Rc<StoredEntry>], uid: &str) -> bool {
    let mut accepted = rows.iter().rev().filter(|row| row.verdict == Verdict::Accepted);
    let latest = accepted.find_map(|row| match &*row.statement {
        Some(Statement::Approval(Approval::Approve(approval))) if approval.uid == uid => {
            Some(false)
        }
        Some(Statement::Edit(edit)) if edit.uid == uid => {
            let (_, review) =
                edit.fields.iter().find(|(path, _)| path == "fasti:policy/fasti:review")?;
            Some(matches!(review, Some(Leaf::Text(text)) if text == "draft"))
        }
        _ => None,
    });
    latest == Some(true)
}

/// Whether a change reaches a booked event through neither its grant nor one of its own entries. It may then change no
/// more than the room in the location or its label, which only calendars get.
/// `delivered` checks the booking's state in the end.
pub(super) fn may_only_relocate(rows: &[Rc<StoredEntry>], change: &Appended, uid: &str) -> bool {
    let cause = rows.iter().rev().find(|row| row.hash == change.hash);
    let grants = |row: &StoredEntry| match &*row.statement {
        Some(Statement::Reservation(Reservation::Grant(grant))) => {
            rows.iter().any(|request| books(request, uid) && grant.requests.contains(&request.hash))
        }
        _ => false,
    };
    let is_about_event = |row: &StoredEntry| books(row, uid) || edits(row, uid);
    let has_other_cause = cause.is_some_and(|row| !is_about_event(row) && !grants(row));
    has_other_cause
        && rows.iter().any(|row| books(row, uid))
        && rows.iter().all(|row| row.verdict == Verdict::Accepted || !is_about_event(row))
}

/// Whether an entry can make a settled event tentative again: it is about that event, or about membership.
pub(super) fn may_unsettle(row: &StoredEntry, uid: &str) -> bool {
    match &*row.statement {
        Some(Statement::Edit(_) | Statement::Approval(_)) => is_about(row, uid),
        Some(
            Statement::Reservation(_)
            | Statement::Receipt(_)
            | Statement::SignOff(_)
            | Statement::SignOffRequests(..),
        ) => false,
        _ => true,
    }
}

/// Whether an entry from `first` on is about a policy's successor, which sets the policy's last day.
pub(super) fn has_changed_successor(rows: &[Rc<StoredEntry>], first: usize, uid: &str) -> bool {
    rows.iter().filter(|row| is_about(row, uid)).any(|row| {
        let Some(Statement::Approval(approval)) = &*row.statement else { return false };
        let successor = approval.uids().next();
        successor.is_some_and(|successor| rows[first..].iter().any(|new| is_about(new, successor)))
    })
}

fn is_about(row: &StoredEntry, uid: &str) -> bool {
    match &*row.statement {
        Some(Statement::Edit(edit)) => edit.uid == uid,
        Some(Statement::Approval(approval)) => approval.uids().any(|other| other == uid),
        _ => false,
    }
}

/// Whether an entry that concerns an event is in a forked part of a log. Nodes do not remember which offices had such an
/// entry, so a liar can retract its acknowledgment.
pub(super) fn is_in_fork(disk: &Disk, uid: &str) -> bool {
    let mut logs: BTreeMap<_, BTreeSet<_>> = BTreeMap::new();
    for row in &disk.rows {
        logs.entry((row.entry.log, row.entry.seq)).or_default().insert(row.hash);
    }
    // In reverse order, so that each log keeps its earliest fork.
    let forked = logs.iter().filter(|(_, hashes)| hashes.len() > 1);
    let forks: BTreeMap<_, _> = forked.rev().map(|((log, seq), _)| (*log, *seq)).collect();
    disk.rows
        .iter()
        .filter(|row| may_unsettle(row, uid))
        .any(|row| forks.get(&row.entry.log).is_some_and(|fork| row.entry.seq >= *fork))
}

pub(super) fn is_booked(disk: &Disk, uid: &str) -> bool {
    disk.rows.iter().any(|row| books(row, uid))
}

fn books(row: &StoredEntry, uid: &str) -> bool {
    matches!(&*row.statement, Some(Statement::Reservation(Reservation::Book(book))) if book.uid == uid)
}

fn edits(row: &StoredEntry, uid: &str) -> bool {
    matches!(&*row.statement, Some(Statement::Edit(edit)) if edit.uid == uid)
}
