//! One document, from its creation until it is replaced: its values, its position in the change feed, and its storage.

use automerge::transaction::Transactable as _;
use automerge::{Automerge, ChangeHash, ObjId, ObjType, ROOT, ReadDoc as _};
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
/// Appended chunks load slowly, so they are compacted at this size.
const APPENDED_BYTES_MAX: usize = 256 << 10;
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
    /// The total size at the last compaction.
    compacted_size: usize,
    chunks: u32,
}

pub(crate) struct Content {
    pub(crate) checkpoint: Checkpoint,
    pub(crate) document: Automerge,
    policies: ObjId,
    stored_heads: Vec<ChangeHash>,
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
        Ok(Self {
            checkpoint,
            document,
            policies,
            stored_heads: Vec::new(),
            stored_position: 0,
            saved: None,
        })
    }

    pub(crate) fn load(store: &mut dyn DocumentStore) -> Result<Option<Self>, CommandError> {
        let Some((checkpoint, chunks)) = store.load().map_err(unavailable)? else {
            return Ok(None);
        };
        let checkpoint: Checkpoint = serde_json::from_slice(&checkpoint).map_err(unavailable)?;
        let document = Automerge::load(&chunks).map_err(unavailable)?;
        let Some((_, policies)) = document.get(ROOT, POLICIES).map_err(unavailable)? else {
            return Ok(None);
        };
        let (stored_heads, stored_position) = (document.get_heads(), checkpoint.position);
        Ok(Some(Self {
            checkpoint,
            document,
            policies,
            stored_heads,
            stored_position,
            saved: None,
        }))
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
        let (heads, checkpoint) = (self.document.get_heads(), &mut self.checkpoint);
        if heads == self.stored_heads
            && checkpoint.position < self.stored_position + UNSTORED_CHANGES_MAX
        {
            return Ok(());
        }
        if checkpoint.chunks == 0
            || checkpoint.size.total > checkpoint.compacted_size + APPENDED_BYTES_MAX
        {
            (checkpoint.chunks, checkpoint.compacted_size) = (0, checkpoint.size.total);
        }
        let index = checkpoint.chunks;
        checkpoint.chunks += 1;
        let chunk = if index == 0 {
            self.save()
        } else {
            self.document.save_after(&self.stored_heads).into()
        };
        let checkpoint = serde_json::to_vec(&self.checkpoint).map_err(unavailable)?;
        store.write(&checkpoint, index, &chunk).map_err(unavailable)?;
        (self.stored_heads, self.stored_position) = (heads, self.checkpoint.position);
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
