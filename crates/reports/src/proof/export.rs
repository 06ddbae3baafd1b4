//! Reads the log entries of a report bundle from the exporting node's disk.
//!
//! Each office's log is a hash chain in which only some entries are signed. So a bundle needs whole runs. If a report covers
//! Denver's entries up to number 7, and Denver next signed number 9, the bundle also needs 8 and 9. Those are *beyond* the
//! report, and only lead to the signature.
//!
//! A bundle has only the hashes of the bodies of bookings, and of entries about other events than its policies.

use std::collections::BTreeSet;

use fasti_base::disk::{Disk, DiskError};
use fasti_base::ids::EntryHash;
use fasti_events::policy_terms::Policy;
use fasti_model::evidence::{Bodies, Evidence, Selection};
use fasti_policy as policy;
use fasti_replication::log::entry::{About, Erased, Link, Run};
use fasti_replication::log::{Chunks, Entries};
use fasti_replication::statement::{
    BOOKING_KINDS, EventEdit, RECEIPT, Statement, is_about_policy, is_for_all,
};

use super::{Record, Sealed};

/// Reads the bundle's entries from the exporting node's disk, and passes them to `take`.
///
/// # Errors
/// If the disk cannot be read, or `take` fails.
pub fn entries<E: From<DiskError>>(
    evidence: &Evidence,
    disk: &dyn Disk,
    mut take: impl FnMut(Record) -> Result<(), E>,
) -> Result<(), E> {
    let Selection { inside: clock, length, bodies, .. } = &evidence.selection;
    let mut entries = Entries::new(disk);
    let policies = match bodies {
        Bodies::OfPolicies => policy_subjects(evidence, &mut entries)?,
        Bodies::All | Bodies::Listed(_) => BTreeSet::new(),
    };

    let mut chunks = Chunks::new();
    // The last entry of each run that has not reached a signature yet.
    let mut unsigned: BTreeSet<EntryHash> = BTreeSet::new();
    // The entries outside the report that are needed to reach one.
    let mut beyond = BTreeSet::new();

    // Past the report's `length`, read on only until each run has its signature.
    for at in 0.. {
        if at >= *length && unsigned.is_empty() {
            break;
        }
        let is_inside = at < *length && entries.is_in(at, clock)?;
        if !is_inside && unsigned.is_empty() {
            continue;
        }

        let mut row = entries.row(at)?;
        let continues_run = unsigned.remove(&row.entry.prev);
        if !is_inside && !continues_run {
            continue;
        }

        let link = &mut row.entry.link;
        let keeps_body = match bodies {
            Bodies::All => true,
            Bodies::OfPolicies => {
                let is_booking = BOOKING_KINDS.contains(&link.kind);
                is_inside && !is_booking && policies.contains(&link.about)
            }
            Bodies::Listed(listed) => listed.contains(&at),
        };
        if !keeps_body {
            omit_body(link);
        }
        if !is_inside {
            beyond.insert(row.hash);
        }
        if row.signature.is_none() {
            unsigned.insert(row.hash);
        }
        if let Some(runs) = chunks.add(row) {
            take(seal(runs, &beyond))?;
        }
    }
    take(seal(chunks.finish(), &beyond))
}

/// The events that were published as policies, and those that a receipt, a proposal, a decision or a sign-off names.
fn policy_subjects(
    evidence: &Evidence,
    entries: &mut Entries<'_>,
) -> Result<BTreeSet<About>, DiskError> {
    let Selection { inside, length, .. } = &evidence.selection;
    let mut subjects = BTreeSet::new();
    let mut named_by_receipts = BTreeSet::new();

    // Newest first, because a receipt follows the entries that it names.
    for at in (0..*length).rev() {
        if !entries.is_in(at, inside)? {
            continue;
        }
        let row = entries.row(at)?;
        let link = &row.entry.link;

        if named_by_receipts.remove(&row.hash) || is_about_policy(link.kind) {
            subjects.insert(link.about);
        }
        match Statement::of(link) {
            Ok(Statement::Edit(edit)) if publishes_policy(&edit) => {
                subjects.insert(link.about);
            }
            Ok(Statement::Approval(approval)) => {
                let network = &evidence.question.network;
                subjects.extend(approval.uids().map(|uid| About::event(network, uid)));
            }
            Ok(Statement::Receipt(receipt)) => {
                named_by_receipts.extend(receipt.claims().map(|(_, hash)| *hash));
            }
            _ => {}
        }
    }

    subjects.remove(&About::NOTHING);
    Ok(subjects)
}

/// Whether an edit's UID, or the policy ID that it sets, makes its event a policy.
fn publishes_policy(edit: &EventEdit) -> bool {
    if policy::candidate_id(&edit.uid).is_none() {
        return false;
    }
    let sets_id = edit.fields.iter().any(|(path, _)| path == Policy::ID_PATH);
    sets_id || policy::id_of(&edit.uid).is_some()
}

/// Replaces the body of an entry about another event with its hash.
fn omit_body(link: &mut Link) {
    // Receipts contain only hashes.
    if is_for_all(link.kind) || link.kind == RECEIPT {
        return;
    }
    if let Ok(body) = &link.body {
        link.body = Err(Erased(body.commitment()));
    }
}

/// Makes a record of some runs, each with the number of its entries that are beyond the report.
fn seal(runs: Vec<Run>, beyond: &BTreeSet<EntryHash>) -> Record {
    let sealed = |run: Run| {
        let hashes = if beyond.is_empty() { Vec::new() } else { run.hashes() };
        let beyond = hashes.iter().rev().take_while(|hash| beyond.contains(*hash)).count() as u32;
        Sealed { run, beyond }
    };
    Record::Entries(runs.into_iter().map(sealed).collect())
}
