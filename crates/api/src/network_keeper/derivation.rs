//! Brings the stored form of the network's Automerge document up to date with the log, one [round](super::round) at a time.
//! The keeper's thread calls [`Derivation::run_round`] until an update is done.
//!
//! This file does a round's input and output:
//!
//! 1. It asks the engine for a *plan*: the facts about the log and some policies that a snapshot lacks.
//! 2. It runs the round on a snapshot.
//! 3. It stores the new *rows*, which hold the Automerge changes and their indexes, with a [`Checkpoint`] to continue from.
//!
//! A *receipt* is a log entry by which an office acknowledges others. Because it follows them, it also merges their
//! concurrent edits in the document.

use std::collections::BTreeSet;
use std::sync::Arc;

use fasti_core::internal::{JoinEntries, NetworkPlan, PlanNetworkDocument};
use fasti_core::query::Reader;
use fasti_core::{CommandError, Disk};
use fasti_document::network::{FORMAT, MissingMerges, Position, Release, RowBatch};

use super::log::{SnapshotLog, StoredRows};
use super::round::{Checkpoint, Next, Outcome, Round, SIZE_MAX};
use crate::document::unavailable;
use crate::handle::Handle;
use crate::network_document::{NetworkStore, Unserved};

/// A position without new rows is stored after this many entries, which a restart reads again.
const UNSTORED_ENTRIES_MAX: Position = 10_000;

/// The stored document, and the progress of the running update.
pub(super) struct Derivation {
    node: Handle,
    pub(super) rows: StoredRows,
    /// `None` before the first round, and after an error.
    checkpoint: Option<Checkpoint>,
    /// The position of the checkpoint that was last stored, which can be behind the one in memory.
    stored_position: Position,
    /// The IDs of the policies that the next round needs.
    next_policies: BTreeSet<String>,
    /// The length of the log when the running update began.
    target: Option<Position>,
    /// The log's number of erasures in the last round.
    erasures: u64,
}

/// The result of a round.
pub(super) enum Step {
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
        }
    }

    /// The document's ID and the state that clients may get. `None` while there is no document.
    pub(super) fn document(&self) -> Option<(&str, &Release)> {
        let checkpoint = self.checkpoint.as_ref()?;
        Some((&checkpoint.id, checkpoint.progress.as_ref()?.released()))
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
        Ok(fasti_core::internal::entry_count(&*self.snapshot()?)?)
    }

    /// Whether the log has gained an erasure since the last round.
    pub(super) fn has_new_erasure(&self) -> bool {
        self.plan(Vec::new()).is_ok_and(|plan| plan.erasures != self.erasures)
    }

    /// Whether the node still runs.
    pub(super) fn has_engine(&self) -> bool {
        self.node.follow().is_ok()
    }

    pub(super) fn run_round(&mut self) -> Result<Step, Unserved> {
        if self.checkpoint.is_none() {
            self.checkpoint = self.load();
            self.stored_position = self.position();
        }

        let planned = std::mem::take(&mut self.next_policies);
        let plan = self.plan(planned.iter().cloned().collect())?;
        let target = *self.target.get_or_insert(plan.length);
        self.erasures = plan.erasures;

        let disk = self.snapshot()?;
        let numbering = Reader::office(&*disk).numbering().map_err(CommandError::from)?;
        let result = plan.read(&disk, |log| {
            let round =
                Round { log: SnapshotLog(log), plan: &plan, planned: &planned, numbering, target };
            round.run(self.checkpoint.as_ref(), &mut self.rows)
        })?;
        let Outcome { checkpoint, rows, replaces_rows, next } =
            result.map_err(|error| self.discard(error))?;
        self.store(checkpoint, rows, replaces_rows)?;

        match next {
            Next::Continue(_) if replaces_rows => Ok(Step::Restarted),
            Next::Continue(policies) => {
                self.next_policies = policies;
                Ok(Step::Advanced)
            }
            Next::AwaitMerging => Ok(Step::Blocked),
            Next::AwaitErasureReceipt => Err(Unserved::AwaitsErasureReceipt),
            Next::TooLarge => Err(Unserved::TooLarge { limit: SIZE_MAX }),
            Next::Done(missing) => Ok(Step::Done { held_back: self.hold_back(&plan, missing)? }),
        }
    }

    /// Destroys rows that cannot be used. The next update derives them again, with the same result.
    pub(super) fn discard(&mut self, cause: impl std::fmt::Display) -> Unserved {
        self.checkpoint = None;
        match self.rows.0.destroy() {
            Ok(()) => unavailable(cause).into(),
            Err(error) => unavailable(error).into(),
        }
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

    /// `None` if nothing usable is stored. The first round then destroys what is left.
    fn load(&mut self) -> Option<Checkpoint> {
        let row = self.rows.0.get(&checkpoint_key()).unwrap_or_else(|error| {
            tracing::warn!(%error, "cannot load the network's Automerge document; rebuilding it");
            None
        });
        postcard::from_bytes(&row?).ok()
    }

    /// Adopts a round's checkpoint, and stores it with the new rows unless only its position has moved a little.
    fn store(
        &mut self,
        checkpoint: Checkpoint,
        mut rows: RowBatch,
        replaces_rows: bool,
    ) -> Result<(), CommandError> {
        // After an error, the next round continues from the stored checkpoint.
        self.checkpoint = None;

        if replaces_rows {
            self.rows.0.destroy().map_err(unavailable)?;
        }

        let is_far_ahead = checkpoint.position >= self.stored_position + UNSTORED_ENTRIES_MAX;
        if replaces_rows || is_far_ahead || !rows.is_empty() {
            rows.insert(checkpoint_key(), postcard::to_stdvec(&checkpoint).map_err(unavailable)?);
            self.rows.0.put(rows).map_err(unavailable)?;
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

/// The rows of another format have no checkpoint under this key, so they are rebuilt.
fn checkpoint_key() -> Vec<u8> {
    format!("format {FORMAT}").into_bytes()
}
