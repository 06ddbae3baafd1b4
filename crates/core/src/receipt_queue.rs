//! Writes this office's receipts, in batches.
//!
//! A receipt makes claims about versions of policies: that this node has stored one, or that this office's systems have confirmed
//! it. Reports use receipts as proof. Claims wait in a queue, with a row for each policy. After a short delay,
//! [`ReceiptQueue::peek`] builds one receipt from them, and [`ReceiptQueue::write`] appends it.
//!
//! A third claim says that the systems hold one [period](periods) of a version, such as an amendment or a revocation.
//!
//! The queue is committed together with the entries that it names, so a crash loses no receipt. It waits while the node
//! cannot write, for example until feature level 2 is activated.
//!
//! The network's Automerge document needs two further kinds of receipt, which may repeat an earlier one or name the office's own
//! entry. One [shows that an erased event was a policy](erased_entries). The other joins concurrent edits, whose merge needs an
//! entry that descends from them all.

use fasti_base::disk::{Pages, Table, decoded};
use fasti_base::error::CommandError;
use fasti_base::ids::EntryHash;
use fasti_base::time::{Instant, MILLISECOND, Now, Rng, SECOND};
use fasti_model::network_document::JoinEntries;
use fasti_replication::bodies::receipts::{Claim, RECEIPT_ENTRIES_MAX, RECEIPTS, Receipt};
use fasti_replication::log::entry::About;
use fasti_replication::log::graph::Index;
use fasti_replication::replica::{Draft, Replica};
use fasti_replication::statement::Statement;
use fasti_state::rules::erased_entries;
use fasti_state::rules::periods::{self, PeriodClaim};
use fasti_state::{CalendarState, State};
use serde::{Deserialize, Serialize};

/// See [`row_key`].
const PREFIX: &[u8] = b"receipts/due/";
/// Followed by the entry and the digest of a [`PeriodClaim`]. These rows have no value.
const PERIOD_PREFIX: &[u8] = b"receipts/due-periods/";

const DELAY_MIN: u64 = 500 * MILLISECOND;
/// Offices write at different times, because concurrent receipts all become parents of the next entry.
const JITTER_PER_MEMBER: u64 = 100 * MILLISECOND;
const JITTER_MAX: u64 = 4 * SECOND;

/// The newest entries that are queued for each policy and claim.
const QUEUED_MAX: usize = 64;

pub(crate) struct ReceiptQueue {
    /// `None` if the queue is empty.
    due: Option<Instant>,
    /// The pending request to join concurrent entries. It is not stored, because its sender repeats it until they are
    /// joined.
    join: Option<JoinEntries>,
    rng: Rng,
}

/// A claim that a receipt should make.
pub(crate) struct DueClaim<'a> {
    pub(crate) claim: Claim,
    /// The policy's event.
    pub(crate) uid: &'a str,
    /// The entry that has the version.
    pub(crate) entry: Index,
}

/// The receipt for some rows of the queue.
pub(crate) struct Batch {
    pub(crate) receipt: Receipt,
    /// The keys of the rows that the receipt covers.
    keys: Vec<Vec<u8>>,
    /// Whether the queue has no further rows.
    is_last: bool,
}

/// The queued entries of one policy, or of all policies in a batch.
#[derive(Default, Serialize, Deserialize)]
struct Row {
    /// The entries that this node has stored.
    stored: Vec<Index>,
    /// The entries that this office's systems have confirmed.
    confirmed: Vec<Index>,
}

impl ReceiptQueue {
    pub(crate) fn open(pages: &Pages, seed: u64, now: Instant) -> Self {
        // Rows from before the restart are due at once. Only the first row is read.
        let has_rows = |prefix: &[u8]| {
            let mut is_found = false;
            pages.each(Table::Meta, prefix, |key, _| {
                is_found = key.starts_with(prefix);
                false
            });
            is_found
        };
        let due = (has_rows(PREFIX) || has_rows(PERIOD_PREFIX)).then_some(now);
        Self { due, join: None, rng: Rng(seed) }
    }

    /// When the next receipt is due, if the log would accept it.
    pub(crate) fn next_due(&self, log: &Replica) -> Option<Instant> {
        let due = self.due?;
        (log.is_member() && log.levels().active() >= RECEIPTS.level).then_some(due)
    }

    /// Queues a claim, unless it needs no receipt.
    pub(crate) fn push(
        &mut self,
        state: State<'_>,
        pages: &mut Pages,
        DueClaim { claim, uid, entry: at }: DueClaim<'_>,
        now: Instant,
    ) {
        if !is_needed(state, claim, at) {
            return;
        }

        let graph = state.log.graph();
        let key = row_key(state, &state.calendars.documents().about(uid));
        let mut row: Row = pages.read_as(Table::Meta, &key).unwrap_or_default();
        let entries = match claim {
            Claim::Stored => {
                // A receipt for this entry also proves that the node has its ancestors.
                let kind = graph.node(at).kind;
                let is_implied =
                    |old: Index| graph.node(old).kind == kind && graph.is_ancestor(old, &[at]);
                row.stored.retain(|old| !is_implied(*old));
                &mut row.stored
            }
            Claim::Confirmed => &mut row.confirmed,
        };
        if entries.contains(&at) {
            return;
        }

        entries.push(at);
        let excess = entries.len().saturating_sub(QUEUED_MAX);
        entries.drain(..excess);
        pages.put_as(Table::Meta, &key, &row);
        self.schedule(state.log, now);
    }

    /// Queues the claim for a period, unless this office has made it.
    pub(crate) fn push_period(
        &mut self,
        state: State<'_>,
        pages: &mut Pages,
        claim: PeriodClaim,
        now: Instant,
    ) {
        let key = [PERIOD_PREFIX, &claim.entry.to_be_bytes(), &claim.digest.0].concat();
        if pages.read(Table::Meta, &key).is_none() && is_period_needed(state, claim) {
            pages.put(Table::Meta, &key, Vec::new());
            self.schedule(state.log, now);
        }
    }

    /// Queues a receipt for one of an erased policy's entries, unless any office has named one.
    pub(crate) fn push_erased(
        &mut self,
        state: State<'_>,
        pages: &mut Pages,
        uid: &str,
        now: Instant,
    ) {
        let policy = state.calendars.documents().about(uid);
        if erased_entries::unnamed(state, &policy).is_none() {
            return;
        }

        // Even an empty row makes `peek` examine the policy's erasures.
        let key = row_key(state, &policy);
        let row: Row = pages.read_as(Table::Meta, &key).unwrap_or_default();
        pages.put_as(Table::Meta, &key, &row);
        self.schedule(state.log, now);
    }

    /// Makes sure that some entry soon descends from all of these.
    pub(crate) fn push_join(&mut self, log: &Replica, join: JoinEntries, now: Instant) {
        self.join = Some(join);
        self.schedule(log, now);
    }

    /// Sets the time of the next receipt, unless it has one.
    fn schedule(&mut self, log: &Replica, now: Instant) {
        if self.due.is_none() {
            let jitter = (JITTER_PER_MEMBER * log.roster().members().len() as u64).min(JITTER_MAX);
            self.due = Some(now.after(DELAY_MIN + self.rng.below(jitter)));
        }
    }

    /// The receipt for the first rows of the queue. It is empty if none of them needs one anymore.
    pub(crate) fn peek(&self, state: State<'_>, pages: &Pages) -> Batch {
        let log = state.log;
        let FirstRows { mut keys, entries, mut is_last } = first_rows(log, pages);
        let Row { mut stored, mut confirmed } = entries;
        stored.retain(|at| is_needed(state, Claim::Stored, *at));
        confirmed.retain(|at| is_needed(state, Claim::Confirmed, *at));

        for key in &keys {
            let Some(policy) = key.last_chunk() else { continue };
            stored.extend(erased_entries::unnamed(state, &About(*policy)));
        }

        // Periods follow the confirmations of their versions, in the room that those and the marker leave.
        let mut digests = Vec::new();
        if is_last {
            let room = RECEIPT_ENTRIES_MAX - stored.len().max(confirmed.len() + 1);
            let mut rows = first_periods(pages, room + 1);
            is_last = rows.len() <= room;
            rows.truncate(room);

            for (key, claim) in rows {
                keys.push(key);
                if is_period_needed(state, claim) {
                    stored.push(claim.entry);
                    digests.push(claim.digest);
                }
            }
        }

        // Any receipt descends from all stored entries, so only an empty one needs an entry for the join.
        let is_empty = stored.is_empty() && confirmed.is_empty();
        if is_empty && let Some(join) = &self.join {
            stored.extend(entry_for_join(log, join));
        }

        let mut confirmed = hashes(log, &confirmed);
        confirmed.extend(digests);
        if !confirmed.is_empty() {
            confirmed.push(periods::marker());
            confirmed.sort();
        }

        let receipt = Receipt { stored: hashes(log, &stored), confirmed };
        Batch { receipt, keys, is_last }
    }

    /// Appends a batch's receipt, and removes its rows from the queue.
    pub(crate) fn write(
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
            self.join = None;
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

/// The key of a policy's row: its first entry, and the hash of its UID, which an erasure need not destroy.
///
/// The entry keeps policies that arrive together on the same pages, and in the same receipt. Up to store format 11, keys lacked it.
fn row_key(state: State<'_>, policy: &About) -> Vec<u8> {
    let first_entry = state.calendars.documents().first_entry(policy).unwrap_or_default();
    [PREFIX, &first_entry.to_be_bytes(), &policy.0].concat()
}

/// As many rows from the start of the queue as fit in one receipt.
struct FirstRows {
    keys: Vec<Vec<u8>>,
    /// The entries of all those rows.
    entries: Row,
    /// Whether the queue has no further rows.
    is_last: bool,
}

fn first_rows(log: &Replica, pages: &Pages) -> FirstRows {
    let has_erasures = !log.erasures().all().is_empty();
    let mut keys = Vec::new();
    let mut entries = Row::default();
    let mut is_last = true;

    pages.each(Table::Meta, PREFIX, |key, row| {
        if !key.starts_with(PREFIX) {
            return false;
        }

        // Stop unless a full row and the marker would fit. For an erased policy, `peek` adds one more entry to the row's.
        let erased_max = if has_erasures { keys.len() + 1 } else { 0 };
        let longest_list = (entries.stored.len() + erased_max).max(entries.confirmed.len());
        if longest_list + QUEUED_MAX >= RECEIPT_ENTRIES_MAX {
            is_last = false;
            return false;
        }

        let row: Row = pages.noted(decoded(Table::Meta, row)).unwrap_or_default();
        entries.stored.extend(row.stored);
        entries.confirmed.extend(row.confirmed);
        keys.push(key.to_vec());
        true
    });
    FirstRows { keys, entries, is_last }
}

/// The first claims for periods in the queue, with the keys of their rows.
fn first_periods(pages: &Pages, limit: usize) -> Vec<(Vec<u8>, PeriodClaim)> {
    let mut rows = Vec::new();
    pages.each(Table::Meta, PERIOD_PREFIX, |key, _| {
        let Some(claim) = key.strip_prefix(PERIOD_PREFIX) else { return false };
        if let Some((entry, digest)) = claim.split_first_chunk()
            && let Ok(digest) = digest.try_into()
        {
            let entry = Index::from_be_bytes(*entry);
            rows.push((key.to_vec(), PeriodClaim { entry, digest: EntryHash(digest) }));
        }
        rows.len() < limit
    });
    rows
}

/// Whether this office has yet to sign for a period.
fn is_period_needed(state: State<'_>, claim: PeriodClaim) -> bool {
    let log = state.log;
    let has_claim = |receipt: Index| {
        log.graph().author(receipt) == log.office()
            && periods::confirmed_in(log, receipt).contains(&claim.digest)
    };
    let receipts = state.calendars.receipts().naming(claim.entry, Claim::Stored);
    log.is_accepted(claim.entry) && !receipts.into_iter().rev().any(has_claim)
}

/// Whether this office has yet to make a claim about an entry.
fn is_needed(state: State<'_>, claim: Claim, at: Index) -> bool {
    let is_own = |entry: Index| state.log.graph().author(entry) == state.log.office();
    if !state.log.is_accepted(at) {
        return false;
    }
    // The author's signature already proves that it has the entry.
    if claim == Claim::Stored && is_own(at) {
        return false;
    }
    // A receipt follows the entries that it names.
    let has_later_entry = state.log.graph().last_of(state.log.office()).any(|last| last > at);
    if !has_later_entry {
        return true;
    }
    // A restored node may find its earlier receipt in the log.
    !state.calendars.receipts().naming(at, claim).into_iter().any(is_own)
}

/// The entry that a receipt names only to join concurrent ones. `None` if another entry has joined them.
fn entry_for_join(log: &Replica, join: &JoinEntries) -> Option<Index> {
    let graph = log.graph();
    if join.entries.iter().chain(&join.nameable).any(|at| *at >= graph.len()) {
        return None;
    }

    let joins_all = |tip: Index| join.entries.iter().all(|at| graph.is_ancestor(*at, &[tip]));
    if graph.tips().any(joins_all) {
        return None;
    }

    // A short proof would list a receipt for an office's own entry, so another office's is preferred.
    let accepted = join.nameable.iter().copied().filter(|at| log.is_accepted(*at));
    accepted.min_by_key(|at| graph.author(*at) == log.office())
}

/// Sorted, and without repetitions.
fn hashes(log: &Replica, entries: &[Index]) -> Vec<EntryHash> {
    let mut hashes = Vec::from_iter(entries.iter().map(|at| log.graph().node(*at).hash));
    hashes.sort();
    hashes.dedup();
    hashes
}
