//! Brings the stored form of the network's Automerge document up to date with the log, one [round](super::round) at a time.
//! The keeper's thread calls [`Derivation::run_round`] until an update is done.
//!
//! This file does a round's input and output:
//!
//! 1. It asks the engine for the facts about the log and some policies that a snapshot lacks.
//! 2. It runs the round on a snapshot.
//! 3. It stores the new rows with the Automerge changes and their indexes, and a [`DerivationProgress`] to continue from.
//!
//! A receipt descends from the entries that it acknowledges, so it also merges their concurrent edits in the document.

use std::collections::BTreeSet;
use std::io;
use std::sync::Arc;

use fasti_base::disk::Disk;
use fasti_base::error::CommandError;
use fasti_document::Error;
use fasti_document::network::{FORMAT, MissingMerges, Position, Release, RowBatch};
use fasti_model::command::{JoinEntries, NetworkPlan, PlanNetworkDocument};
use fasti_query::Reader;
use fasti_reports::network;

use super::log::{SnapshotLog, StoredRows};
use super::round::{DerivationProgress, Next, Outcome, Round};
use crate::document::unavailable;
use crate::handle::Handle;
use crate::network_document::{Identity, NetworkStore, SIZE_MAX, Unserved};

/// A position without new rows is stored after this many entries, which a restart reads again.
const UNSTORED_ENTRIES_MAX: Position = 10_000;

/// The stored document, and the progress of the running update.
pub(super) struct Derivation {
    node: Handle,
    pub(super) rows: StoredRows,
    /// `None` before the first round, and after an error.
    checkpoint: Option<DerivationProgress>,
    /// The position of the checkpoint that was last stored, which can be behind the one in memory.
    stored_position: Position,
    /// The IDs of the policies that the next round needs.
    next_policies: BTreeSet<String>,
    /// The length of the log when the running update began.
    target: Option<Position>,
    /// The log's number of erasures in the last round.
    erasures: u64,
    /// Whether the store has failed since its checkpoint was last read. It may then have lost rows.
    doubts_store: bool,
    /// The number of times that damaged rows were destroyed.
    pub(super) rebuilds: u64,
}

/// The result of a round.
pub(super) enum RoundOutcome {
    /// The stored document was destroyed, and a new one begins.
    Restarted,
    /// More rounds are needed.
    Advanced,
    /// The engine must merge events first.
    Blocked,
    /// The update is complete.
    Done {
        /// Why clients do not get the newest changes yet, if that is so.
        held_back: Option<String>,
    },
}

impl Derivation {
    pub(super) fn new(node: Handle, store: Box<dyn NetworkStore>) -> Self {
        Self {
            node,
            rows: StoredRows(store),
            checkpoint: None,
            stored_position: 0,
            next_policies: BTreeSet::new(),
            target: None,
            erasures: 0,
            doubts_store: false,
            rebuilds: 0,
        }
    }

    /// The document's ID and erasures. `None` before the first round.
    pub(super) fn identity(&self) -> Option<Identity> {
        let checkpoint = self.checkpoint.as_ref()?;
        let erasures = checkpoint.generation.erasures_digest();
        Some(Identity { id: checkpoint.id.clone(), erasures })
    }

    /// The document's ID and the state that clients may get. `None` while there is no document.
    pub(super) fn document(&self) -> Option<(&str, &Release)> {
        let checkpoint = self.checkpoint.as_ref()?;
        Some((&checkpoint.id, checkpoint.progress.as_ref()?.released()))
    }

    /// The size of the document, including changes that are held back. `None` while there is no document.
    pub(super) fn size(&self) -> Option<u64> {
        Some(self.checkpoint.as_ref()?.progress.as_ref()?.derived().size)
    }

    /// The number of entries that were read.
    pub(super) fn position(&self) -> Position {
        self.checkpoint.as_ref().map_or(0, |checkpoint| checkpoint.position)
    }

    /// The number of entries that the running update will read.
    pub(super) fn target(&self) -> Position {
        self.target.unwrap_or(self.position())
    }

    /// Makes the next rounds read up to the log's end as of then.
    pub(super) fn begin_update(&mut self) {
        self.target = None;
    }

    /// The number of entries in the log. This does not involve the engine.
    pub(super) fn log_length(&self) -> Result<Position, CommandError> {
        Ok(fasti_replication::log::count(&*self.snapshot()?)?)
    }

    /// Whether the log has gained an erasure since the last round.
    pub(super) fn has_new_erasure(&self) -> bool {
        self.plan(Vec::new()).is_ok_and(|plan| plan.erasures != self.erasures)
    }

    /// Whether the node still runs.
    pub(super) fn has_engine(&self) -> bool {
        self.node.follow().is_ok()
    }

    pub(super) fn run_round(&mut self) -> Result<RoundOutcome, Unserved> {
        if self.checkpoint.is_none() || self.doubts_store {
            self.load_checkpoint()?;
        }

        let planned = std::mem::take(&mut self.next_policies);
        let plan = self.plan(planned.iter().cloned().collect())?;
        let target = *self.target.get_or_insert(plan.length);
        self.erasures = plan.erasures;

        let disk = self.snapshot()?;
        let numbering = Reader::office(&*disk).numbering().map_err(CommandError::from)?;
        let result = network::read(&plan, &disk, |log| {
            let round =
                Round { log: SnapshotLog(log), plan: &plan, planned: &planned, numbering, target };
            round.run(self.checkpoint.as_ref(), &mut self.rows)
        })?;
        let Outcome { checkpoint, rows, replaces_rows, next } =
            result.map_err(|error| self.recover(error))?;
        self.store(checkpoint, rows, replaces_rows)?;

        match next {
            Next::Continue(_) if replaces_rows => Ok(RoundOutcome::Restarted),
            Next::Continue(policies) => {
                self.next_policies = policies;
                Ok(RoundOutcome::Advanced)
            }
            Next::AwaitMerging => Ok(RoundOutcome::Blocked),
            Next::AwaitErasureReceipt => Err(Unserved::AwaitsErasureReceipt),
            Next::TooLarge => Err(Unserved::TooLarge { limit: SIZE_MAX }),
            Next::Done(missing) => {
                Ok(RoundOutcome::Done { held_back: self.hold_back(&plan, missing)? })
            }
        }
    }

    /// Handles an error of the rows. Damaged ones are destroyed. Others are kept, and the next round continues from their checkpoint.
    pub(super) fn recover(&mut self, error: Error) -> Unserved {
        match &error {
            Error::Host(cause) if !cause.downcast_ref().is_some_and(is_damage) => {
                self.checkpoint = None;
                unavailable(error).into()
            }
            _ => self.discard(error),
        }
    }

    /// Destroys rows that cannot be used. The next update derives them again, with the same result.
    pub(super) fn discard(&mut self, cause: impl std::fmt::Display) -> Unserved {
        match self.destroy_damaged(&cause) {
            Ok(()) => unavailable(cause).into(),
            Err(error) => error.into(),
        }
    }

    /// Stores rows that only save time later, and returns whether that worked. A failure is no damage, and fails no request.
    fn store_cache(&mut self, rows: RowBatch) -> bool {
        let result = self.rows.0.put(rows);
        if let Err(error) = &result {
            tracing::debug!(%error, "cannot store a cache of the network's Automerge document");
            self.doubts_store = true;
        }
        result.is_ok()
    }

    /// Returns why clients do not get the newest changes yet, if that is so. If concurrent edits are the cause, it asks the
    /// engine for a receipt that follows all of them, and so merges them.
    fn hold_back(
        &self,
        plan: &NetworkPlan,
        missing: MissingMerges,
    ) -> Result<Option<String>, CommandError> {
        if plan.first_missing_body.is_some() {
            return Ok(Some(
                "an entry has arrived without its body, which the node is fetching".into(),
            ));
        }

        let policies = match missing.policies.len() {
            0 => return Ok(None),
            1 => "a policy has".to_owned(),
            count => format!("{count} policies have"),
        };
        let join = JoinEntries { entries: missing.to_join, nameable: missing.last_entries };
        self.node.ask_blocking(join)?;
        Ok(Some(format!("{policies} concurrent edits, whose merge comes with the next receipt")))
    }

    fn destroy_damaged(&mut self, cause: &dyn std::fmt::Display) -> Result<(), CommandError> {
        self.checkpoint = None;
        self.rows.0.destroy().map_err(unavailable)?;

        self.rebuilds += 1;
        tracing::warn!(error = %cause, "the network's Automerge document is damaged; rebuilding it");
        Ok(())
    }

    /// Reads the stored checkpoint. Without a usable one, the next round destroys what is left, and starts a new document.
    fn load_checkpoint(&mut self) -> Result<(), CommandError> {
        let in_memory = self.checkpoint.take();
        let row = match self.rows.0.get(&checkpoint_key()) {
            Ok(row) => row,
            Err(error) if is_damage(&error) => self.destroy_damaged(&error).map(|()| None)?,
            Err(error) => return Err(unavailable(error)),
        };
        let stored: Option<DerivationProgress> =
            row.and_then(|row| postcard::from_bytes(&row).ok());

        // The checkpoint in memory can be ahead, which is right only if the store has lost nothing.
        let stored_position = stored.as_ref().map(|checkpoint| checkpoint.position);
        let is_intact = stored_position == Some(self.stored_position);
        self.checkpoint = if is_intact { in_memory.or(stored) } else { stored };
        self.stored_position = stored_position.unwrap_or_default();
        self.doubts_store = false;
        Ok(())
    }

    /// Adopts a round's checkpoint, and stores it with the new rows unless only its position has moved a little.
    fn store(
        &mut self,
        checkpoint: DerivationProgress,
        mut rows: RowBatch,
        replaces_rows: bool,
    ) -> Result<(), Unserved> {
        // After an error, the next round continues from the stored checkpoint.
        self.checkpoint = None;

        if replaces_rows {
            self.rows.0.destroy().map_err(unavailable)?;
        }

        let is_needed = replaces_rows || !rows.is_empty();
        let is_far_ahead = checkpoint.position >= self.stored_position + UNSTORED_ENTRIES_MAX;
        if is_needed || is_far_ahead {
            rows.insert(checkpoint_key(), postcard::to_vec(&checkpoint).map_err(unavailable)?);
        }

        if is_needed {
            self.rows.0.put(rows).map_err(|error| self.recover(Error::Host(error.into())))?;
            self.stored_position = checkpoint.position;
        } else if is_far_ahead && self.store_cache(rows) {
            self.stored_position = checkpoint.position;
        }

        self.checkpoint = Some(checkpoint);
        Ok(())
    }

    fn plan(&self, policies: Vec<String>) -> Result<Box<NetworkPlan>, CommandError> {
        self.node.ask_blocking(PlanNetworkDocument { policies, position: self.position() })
    }

    fn snapshot(&self) -> Result<Arc<dyn Disk>, CommandError> {
        crate::client::snapshot(&*self.node.services().storage)
    }
}

fn is_damage(error: &io::Error) -> bool {
    error.kind() == io::ErrorKind::InvalidData
}

/// The rows of another format have no checkpoint under this key, so they are rebuilt.
fn checkpoint_key() -> Vec<u8> {
    format!("format {FORMAT}").into_bytes()
}
