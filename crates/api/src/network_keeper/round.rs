//! One round of deriving the network's Automerge document: reads some entries from one snapshot of the log, and returns the
//! Automerge changes that they yield. It stores nothing; `derivation` calls it and stores its [`Outcome`].
//!
//! - The engine supplies a plan with the decisions about only some policies. So a round ends at the first entry that needs
//!   another policy, and names the policies for the next plan.
//! - The [`Deriver`] turns entries into the rows that store the changes and their indexes.
//! - An entry that descends from concurrent edits of a policy yields the change that merges them.
//! - The [`Generation`] lists the entries that rewrite history, such as erasures and removals of offices. The document's ID is
//!   its hash, so a new generation starts a new document.
//!
//! An erasure counts toward the generation only with a receipt. Until then, the old document is destroyed and there is no new
//! one.

use std::collections::BTreeSet;

use fasti_base::ids::EntryHash;
use fasti_document::Error;
use fasti_document::network::{Deriver, FORMAT, MissingMerges, Position, Progress, RowBatch};
use fasti_model::command::{NetworkPlan, PLANNED_POLICIES_MAX};
use fasti_reports::network::Generation;
use serde::{Deserialize, Serialize};

use super::log::{SnapshotLog, StoredRows};
use crate::document;
use crate::network_document::SIZE_MAX;

/// These three limits keep a round short, and bound the rows that it holds in memory.
const ROUND_ENTRIES_MAX: Position = 8192;
const ROUND_POLICY_ENTRIES_MAX: usize = 256;
const ROUND_SIZE_MAX: u64 = 1_000_000;

/// How far the derivation has come. It is stored with the rows.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct DerivationProgress {
    pub(super) id: String,
    pub(super) generation: Generation,
    /// Identifies the database. A restored one may have its entries in another order.
    numbering: u64,
    /// The number of entries that were read.
    pub(super) position: Position,
    /// The hash of the last of them.
    last_entry: Option<EntryHash>,
    /// The number of entries among them that this release does not understand, which were skipped.
    deferred: u64,
    /// `None` after an erasure, until a receipt gives the document a new ID.
    pub(super) progress: Option<Progress>,
}

/// The inputs of a round.
pub(super) struct Round<'a> {
    pub(super) log: SnapshotLog<'a>,
    pub(super) plan: &'a NetworkPlan,
    /// The IDs of the plan's policies.
    pub(super) planned: &'a BTreeSet<String>,
    /// See [`DerivationProgress::numbering`].
    pub(super) numbering: u64,
    /// The number of entries that the whole update reads.
    pub(super) target: Position,
}

/// What to store after a round, and how to go on.
pub(super) struct Outcome {
    pub(super) checkpoint: DerivationProgress,
    pub(super) rows: RowBatch,
    /// Whether all earlier rows must be destroyed first.
    pub(super) replaces_rows: bool,
    pub(super) next: Next,
}

pub(super) enum Next {
    /// Run another round, with a plan for these policies.
    Continue(BTreeSet<String>),
    /// Try again when the engine has merged its events.
    AwaitMerging,
    /// A policy in the document was erased, and the document has no new ID yet.
    AwaitErasureReceipt,
    /// The document exceeds [`SIZE_MAX`].
    TooLarge,
    /// All entries were read. These concurrent edits still await an entry that joins them.
    Done(MissingMerges),
}

impl Round<'_> {
    /// Continues from the `stored` checkpoint, or starts a new document if that belongs to another log or ID.
    pub(super) fn run(
        &self,
        stored: Option<&DerivationProgress>,
        rows: &mut StoredRows,
    ) -> Result<Outcome, Error> {
        let log = self.log.0;
        let stored = stored.filter(|checkpoint| self.continues(checkpoint));
        let generation = log.generation(stored.map(|checkpoint| &checkpoint.generation));
        let id = document::id_from_digest(&log.digest(&generation, FORMAT));

        let Some(stored) = stored.filter(|checkpoint| checkpoint.id == id) else {
            return Ok(self.start(id, generation, rows));
        };
        let mut checkpoint = DerivationProgress { generation, ..stored.clone() };
        let Some(progress) = checkpoint.progress.take() else {
            return Ok(Outcome::without_rows(checkpoint, Next::AwaitErasureReceipt));
        };

        // An erased policy must leave the disk at once. The checkpoint stays, without its progress.
        let mut deriver = Deriver::new(&self.log, rows, progress);
        for subject in log.erased_since(&stored.generation) {
            if deriver.has_policy(&subject)? {
                let outcome = Outcome::without_rows(checkpoint, Next::AwaitErasureReceipt);
                return Ok(Outcome { replaces_rows: true, ..outcome });
            }
        }

        let next = if log.is_merging() {
            Next::AwaitMerging
        } else {
            self.derive(&mut deriver, &mut checkpoint)?
        };
        let (progress, rows) = deriver.finish()?;
        checkpoint.progress = Some(progress);
        Ok(Outcome { checkpoint, rows, replaces_rows: false, next })
    }

    /// Whether a checkpoint was made from the start of this very log. After an upgrade, the number of skipped entries can
    /// fall, and those must then be read.
    fn continues(&self, checkpoint: &DerivationProgress) -> bool {
        checkpoint.numbering == self.numbering
            && checkpoint.deferred == self.plan.deferred
            && checkpoint.position <= self.plan.length
            && checkpoint.last_entry == self.entry_before(checkpoint.position)
    }

    /// An empty document, which replaces the stored one.
    fn start(&self, id: String, generation: Generation, stored: &mut StoredRows) -> Outcome {
        let (progress, rows) = Progress::start(&id, stored);
        let checkpoint = DerivationProgress {
            id,
            generation,
            numbering: self.numbering,
            position: 0,
            last_entry: None,
            deferred: 0,
            progress: Some(progress),
        };
        Outcome { checkpoint, rows, replaces_rows: true, next: Next::Continue(BTreeSet::new()) }
    }

    /// Reads this round's entries, and decides what follows.
    fn derive(
        &self,
        deriver: &mut Deriver<'_>,
        checkpoint: &mut DerivationProgress,
    ) -> Result<Next, Error> {
        let unplanned = self.add_entries(deriver, checkpoint)?;
        checkpoint.last_entry = self.entry_before(checkpoint.position);

        if deriver.progress().derived().size > SIZE_MAX {
            return Ok(Next::TooLarge);
        }
        if checkpoint.position < self.end() {
            return Ok(Next::Continue(self.with_upcoming(unplanned, checkpoint.position)));
        }

        // Finding the missing merges reads each policy with concurrent edits, so the plan must have them all.
        let unjoined = deriver.progress().unjoined_policies();
        if !unjoined.is_subset(self.planned) {
            return Ok(Next::Continue(unjoined.clone()));
        }
        Ok(Next::Done(deriver.missing_merges()?))
    }

    /// Adds entries until the round is full. If one needs a policy that the plan lacks, returns all that it needs.
    fn add_entries(
        &self,
        deriver: &mut Deriver<'_>,
        checkpoint: &mut DerivationProgress,
    ) -> Result<BTreeSet<String>, Error> {
        let size = |deriver: &Deriver<'_>| deriver.progress().derived().size;
        let size_max = SIZE_MAX.min(size(deriver) + ROUND_SIZE_MAX);
        let mut policy_entries = 0;

        for at in checkpoint.position..self.window_end(checkpoint.position) {
            if policy_entries >= ROUND_POLICY_ENTRIES_MAX || size(deriver) > size_max {
                break;
            }

            if self.log.0.is_deferred(at) {
                checkpoint.deferred += 1;
            } else {
                let entry = self.log.entry(at);
                let joined = deriver.joined_by(at, &entry)?;

                let mut needed = joined.clone();
                needed.extend(entry.policy.clone());
                needed.extend(entry.superseded.clone());
                if !needed.is_subset(self.planned) {
                    return Ok(needed);
                }

                deriver.add(at, &entry, &joined)?;
                policy_entries += usize::from(entry.policy.is_some());
            }
            checkpoint.position = at + 1;
        }
        Ok(BTreeSet::new())
    }

    /// Adds the policies of the next round's entries, as far as a plan has room.
    fn with_upcoming(
        &self,
        mut policies: BTreeSet<String>,
        position: Position,
    ) -> BTreeSet<String> {
        let log = self.log.0;
        let upcoming = (position..self.window_end(position))
            .flat_map(|at| log.policy_of(at).into_iter().chain(log.superseded_by(at)));
        for policy in upcoming.take(ROUND_POLICY_ENTRIES_MAX) {
            if policies.len() >= PLANNED_POLICIES_MAX {
                break;
            }
            policies.insert(policy);
        }
        policies
    }

    /// The position at which the update ends. Nothing can be derived from an entry without its body, or from later ones.
    fn end(&self) -> Position {
        let readable = self.plan.first_missing_body.unwrap_or(self.plan.length);
        readable.min(self.target)
    }

    /// The furthest position that a round can reach from `position`.
    fn window_end(&self, position: Position) -> Position {
        self.end().min(position.saturating_add(ROUND_ENTRIES_MAX))
    }

    fn entry_before(&self, position: Position) -> Option<EntryHash> {
        position.checked_sub(1).map(|at| self.log.0.node(at).hash)
    }
}

impl Outcome {
    fn without_rows(checkpoint: DerivationProgress, next: Next) -> Self {
        Self { checkpoint, rows: RowBatch::new(), replaces_rows: false, next }
    }
}
