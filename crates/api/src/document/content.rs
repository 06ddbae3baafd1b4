//! One document, from its creation until it is replaced: its values, its position in the change feed, and its storage.
//!
//! It is stored as a list of changes. Loading a saved document decodes all operations at once, which doubles the memory.

use automerge::transaction::Transactable as _;
use automerge::{Automerge, ObjId, ObjType, ROOT, ReadDoc as _};
use axum::body::Bytes;
use fasti_core::CommandError;
use fasti_core::command::PolicyCalendarPlan;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

use super::diff::{self, Size};
use super::{DocumentStore, unavailable};

const POLICIES: &str = "policies";

/// Bounds the memory for current values, because the whole document is in memory.
const CONTENT_BYTES_MAX: usize = 256 << 20;
/// A document may have this much history, plus half the size of its current values.
const HISTORY_BYTES: usize = 2 << 20;
/// Each change counts as this much history.
const CHANGE_BYTES: usize = 256;
/// Stored changes are loaded in batches of about this size.
const LOAD_BYTES: usize = 64 << 10;
/// An unchanged document's position is stored after this many changes, which a restart reads again.
const UNSTORED_CHANGES_MAX: u64 = 10_000;

/// The facts that are stored with the document.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Checkpoint {
    pub(crate) id: String,
    /// Identifies the change feed. A restored database has a new one.
    pub(crate) numbering: u64,
    /// The number of erasures that preceded the document.
    pub(crate) erasures: u64,
    /// The number of the last change that it reflects.
    pub(crate) position: u64,
    /// The day, time zone and release for which all policies were last read.
    pub(crate) read_for: String,
    size: Size,
    /// The number of stored changes.
    changes: usize,
}

pub(crate) struct Content {
    pub(crate) checkpoint: Checkpoint,
    pub(crate) document: Automerge,
    policies: ObjId,
    unstored: Vec<Vec<u8>>,
    stored_position: u64,
    /// The result of [`Self::save`], until the next change.
    saved: Option<Bytes>,
}

impl Content {
    pub(crate) fn new(numbering: u64, erasures: u64) -> Result<Self, CommandError> {
        let mut document = Automerge::new();
        let mut tx = document.transaction();
        let policies = tx.put_object(ROOT, POLICIES, ObjType::Map).map_err(unavailable)?;
        tx.commit();
        let checkpoint = Checkpoint { id: new_id()?, numbering, erasures, ..Checkpoint::default() };
        let unstored = vec![document.save_after(&[])];
        Ok(Self { checkpoint, document, policies, unstored, stored_position: 0, saved: None })
    }

    pub(crate) fn load(store: &mut dyn DocumentStore) -> Result<Option<Self>, CommandError> {
        let (mut document, mut batch) = (Automerge::new(), Vec::new());
        // Automerge skips some invalid changes without an error, so they are counted below.
        let checkpoint = store.load(&mut |change| {
            batch.extend_from_slice(change);
            if batch.len() >= LOAD_BYTES {
                let _ = document.load_incremental(&std::mem::take(&mut batch));
            }
        });
        let Some(checkpoint) = checkpoint.map_err(unavailable)? else { return Ok(None) };
        let checkpoint: Checkpoint = serde_json::from_slice(&checkpoint).map_err(unavailable)?;
        document.load_incremental(&batch).map_err(unavailable)?;
        let is_whole = document.stats().num_changes == checkpoint.changes as u64;
        let policies = document.get(ROOT, POLICIES).map_err(unavailable)?.filter(|_| is_whole);
        let (_, policies) = policies.ok_or_else(|| unavailable("stored changes are missing"))?;
        let (unstored, stored_position) = (Vec::new(), checkpoint.position);
        Ok(Some(Self { checkpoint, document, policies, unstored, stored_position, saved: None }))
    }

    pub(crate) fn policy_ids(&self) -> impl Iterator<Item = String> {
        self.document.keys(&self.policies)
    }

    pub(crate) fn has_too_much_history(&self) -> bool {
        self.checkpoint.size.history > HISTORY_BYTES + self.content_bytes() / 2
    }

    /// Writes a plan's day and its policies as one change. Discard the document after an error.
    pub(crate) fn apply(
        &mut self,
        plan: &PolicyCalendarPlan,
        policies: &[(String, Option<Value>)],
    ) -> Result<(), CommandError> {
        let heads = self.document.get_heads();
        let (mut tx, size) = (self.document.transaction(), &mut self.checkpoint.size);
        for (key, text) in [("today", &plan.today), ("time_zone", &plan.time_zone)] {
            diff::set(&mut tx, size, &ROOT, key, Some(&json!(text))).map_err(unavailable)?;
        }
        for (id, policy) in policies {
            diff::set(&mut tx, size, &self.policies, id, policy.as_ref()).map_err(unavailable)?;
        }
        if tx.commit().0.is_some() {
            size.total += CHANGE_BYTES;
            size.history += CHANGE_BYTES;
            self.unstored.push(self.document.save_after(&heads));
            self.saved = None;
        }
        if self.content_bytes() > CONTENT_BYTES_MAX {
            return Err(unavailable(format!(
                "the policies exceed its limit of {} MiB",
                CONTENT_BYTES_MAX >> 20
            )));
        }
        Ok(())
    }

    pub(crate) fn save(&mut self) -> Bytes {
        self.saved.get_or_insert_with(|| self.document.save().into()).clone()
    }

    /// Makes all changes durable. Discard the document after an error.
    pub(crate) fn store(&mut self, store: &mut dyn DocumentStore) -> Result<(), CommandError> {
        let Checkpoint { position, changes: first, .. } = self.checkpoint;
        if self.unstored.is_empty() && position < self.stored_position + UNSTORED_CHANGES_MAX {
            return Ok(());
        }
        self.checkpoint.changes += self.unstored.len();
        let checkpoint = serde_json::to_vec(&self.checkpoint).map_err(unavailable)?;
        store
            .write(&checkpoint, first, &std::mem::take(&mut self.unstored))
            .map_err(unavailable)?;
        self.stored_position = position;
        Ok(())
    }

    fn content_bytes(&self) -> usize {
        self.checkpoint.size.total.saturating_sub(self.checkpoint.size.history)
    }
}

/// A version 4 UUID in Base58Check, as automerge-repo expects.
fn new_id() -> Result<String, CommandError> {
    let mut uuid = [0_u8; 16];
    getrandom::fill(&mut uuid).map_err(unavailable)?;
    uuid[6] = (uuid[6] & 0x0f) | 0x40;
    uuid[8] = (uuid[8] & 0x3f) | 0x80;
    let checksum = Sha256::digest(Sha256::digest(uuid));
    Ok(bs58::encode([&uuid[..], &checksum[..4]].concat()).into_string())
}
