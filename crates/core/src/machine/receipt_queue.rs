//! Writes this office's receipts, in batches.
//!
//! The queue is committed together with the entries that it names, so a crash loses no receipt. It waits while the node
//! cannot write, for example until level 2 is activated.

use fasti_base::disk::{Pages, Table, decoded};
use fasti_base::error::CommandError;
use fasti_base::time::{Instant, MILLISECOND, Now, Rng, SECOND};
use fasti_replication::bodies::receipts::{Claim, RECEIPT_ENTRIES_MAX, RECEIPTS, Receipt};
use fasti_replication::log::graph::Index;
use fasti_replication::replica::{Draft, Replica};
use fasti_replication::statement::Statement;
use serde::{Deserialize, Serialize};

use crate::state::CalendarState;

/// Followed by the hash of a policy's UID, which an erasure need not destroy.
const PREFIX: &[u8] = b"receipts/due/";

const DELAY_MIN: u64 = 500 * MILLISECOND;
/// Offices write at different times, because concurrent receipts all become parents of the next entry.
const JITTER_PER_MEMBER: u64 = 100 * MILLISECOND;
const JITTER_MAX: u64 = 4 * SECOND;

/// The newest entries that are queued for each policy and claim.
const QUEUED_MAX: usize = 64;

pub(super) struct ReceiptQueue {
    /// `None` if the queue is empty.
    due: Option<Instant>,
    rng: Rng,
}

/// The receipt for some rows of the queue.
pub(super) struct Batch {
    pub(super) receipt: Receipt,
    keys: Vec<Vec<u8>>,
    is_last: bool,
}

/// The queued entries of one policy.
#[derive(Default, Serialize, Deserialize)]
struct Row {
    stored: Vec<Index>,
    confirmed: Vec<Index>,
}

impl ReceiptQueue {
    pub(super) fn open(pages: &Pages, seed: u64, now: Instant) -> Self {
        let mut due = None;
        pages.each(Table::Meta, PREFIX, |key, _| {
            due = key.starts_with(PREFIX).then_some(now);
            false
        });
        Self { due, rng: Rng(seed) }
    }

    /// When the next receipt is due, if the log would accept it.
    pub(super) fn next_due(&self, log: &Replica) -> Option<Instant> {
        let due = self.due?;
        (log.is_member() && log.levels().active() >= RECEIPTS.level).then_some(due)
    }

    /// Queues a claim about the entry `at` of the policy `uid`, unless it needs no receipt.
    pub(super) fn push(
        &mut self,
        log: &Replica,
        calendars: &CalendarState,
        pages: &mut Pages,
        (claim, uid, at): (Claim, &str, Index),
        now: Instant,
    ) {
        if !is_needed(log, calendars, claim, at) {
            return;
        }

        let graph = log.graph();
        let key = [PREFIX, &calendars.documents().about(uid).0].concat();
        let mut row: Row = pages.read_as(Table::Meta, &key).unwrap_or_default();
        let entries = match claim {
            Claim::Stored => {
                // A receipt for this entry also proves that the node has its ancestors.
                let kind = graph.node(at).kind;
                row.stored
                    .retain(|old| graph.node(*old).kind != kind || !graph.is_ancestor(*old, &[at]));
                &mut row.stored
            }
            Claim::Confirmed => &mut row.confirmed,
        };
        if entries.contains(&at) {
            return;
        }

        entries.push(at);
        entries.drain(..entries.len().saturating_sub(QUEUED_MAX));
        pages.put_as(Table::Meta, &key, &row);

        if self.due.is_none() {
            let jitter = (JITTER_PER_MEMBER * log.roster().members().len() as u64).min(JITTER_MAX);
            self.due = Some(now.after(DELAY_MIN + self.rng.below(jitter)));
        }
    }

    /// The first rows of the queue. The receipt is empty if none of them needs one anymore.
    pub(super) fn peek(log: &Replica, calendars: &CalendarState, pages: &Pages) -> Batch {
        let mut keys = Vec::new();
        let mut all = Row::default();
        let mut is_last = true;
        pages.each(Table::Meta, PREFIX, |key, row| {
            if !key.starts_with(PREFIX) {
                return false;
            }
            let longest_list = all.stored.len().max(all.confirmed.len());
            if longest_list + QUEUED_MAX > RECEIPT_ENTRIES_MAX {
                is_last = false;
                return false;
            }

            let row: Row = pages.noted(decoded(Table::Meta, row)).unwrap_or_default();
            all.stored.extend(row.stored);
            all.confirmed.extend(row.confirmed);
            keys.push(key.to_vec());
            true
        });

        let hashes = |claim, entries: Vec<Index>| {
            let needed = entries.into_iter().filter(|at| is_needed(log, calendars, claim, *at));
            let mut hashes: Vec<_> = needed.map(|at| log.graph().node(at).hash).collect();
            hashes.sort();
            hashes.dedup();
            hashes
        };
        let receipt = Receipt {
            stored: hashes(Claim::Stored, all.stored),
            confirmed: hashes(Claim::Confirmed, all.confirmed),
        };
        Batch { receipt, keys, is_last }
    }

    /// Appends a batch's receipt, and removes its rows from the queue.
    pub(super) fn write(
        &mut self,
        log: &mut Replica,
        calendars: &mut CalendarState,
        pages: &mut Pages,
        Batch { receipt, keys, is_last }: Batch,
        now: Now,
    ) -> Result<(), CommandError> {
        for key in keys {
            pages.remove(Table::Meta, &key);
        }
        if is_last {
            self.due = None;
        }
        if receipt.is_empty() {
            return Ok(());
        }

        let statement = &Statement::Receipt(receipt);
        let draft =
            Draft { statement, person: "", time: now.wall, annotation: &Default::default() };
        log.append(calendars, &draft).map(drop)
    }
}

/// An office's own entry needs no receipt. A restored node may find its earlier receipts in the log.
fn is_needed(log: &Replica, calendars: &CalendarState, claim: Claim, at: Index) -> bool {
    let is_own = |entry: Index| log.graph().author(entry) == log.office();
    log.is_accepted(at)
        && !(claim == Claim::Stored && is_own(at))
        && !calendars.receipts().naming(at, claim).into_iter().any(is_own)
}
