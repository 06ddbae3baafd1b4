//! The shared document, which read-only clients follow. Only the node writes it, so its changes form a chain.
//!
//! It is an Automerge document with the adopted policies under `policies`, and with `today` and the time zone. Editors' documents
//! take their values from it. Once its history is too large, a *renewed* one can take its place.

use std::sync::Arc;

use automerge::sync::{ChunkList, Message, State, SyncDoc as _};
use automerge::transaction::CommitOptions;
use automerge::{Automerge, ChangeHash, ROOT, ReadDoc as _};
use serde_json::{Value, json};

use super::actors::node_actor;
use super::history::History;
use super::update::{Strings, Update};
use crate::error::Error;
use crate::json::{self, Size};
use crate::paths::{POLICIES, TIME_ZONE, TODAY};

/// It is full once it has more than this much history, plus half the size of its current values.
const HISTORY_BYTES: usize = 2 << 20;

/// The adopted policies, without any client's changes.
pub struct Shared {
    pub(crate) history: History,
    /// The result of [`Self::save`], until the next change.
    saved: Option<Arc<[u8]>>,
}

impl Shared {
    /// Its content.
    pub fn document(&self) -> &Automerge {
        &self.history.document
    }

    /// Its content in Automerge's binary format.
    pub fn save(&mut self) -> Arc<[u8]> {
        Arc::clone(self.saved.get_or_insert_with(|| self.history.document.save().into()))
    }

    /// The IDs of its policies.
    pub fn policy_ids(&self) -> Vec<String> {
        policy_ids(self.document())
    }

    /// Its approximate size.
    pub fn size(&self) -> Size {
        self.history.size
    }

    /// One step of the sync protocol with a read-only client, whose changes it ignores.
    ///
    /// # Errors
    /// If the message is invalid.
    pub fn exchange(
        &mut self,
        state: &mut State,
        message: Option<Message>,
    ) -> Result<Option<Message>, Error> {
        exchange_read_only(&mut self.history.document, state, message)
    }

    /// Continues a history under a new actor.
    pub(crate) fn new(mut history: History, seed: &[u8]) -> Self {
        history.document.set_actor(node_actor(seed));
        Self { history, saved: None }
    }

    /// The same values without their history.
    pub(crate) fn renewed(&self, seed: &[u8]) -> Result<Self, Error> {
        let mut new = Self::new(History::default(), seed);
        let day = [TODAY, TIME_ZONE].map(|key| self.read(&[key]).unwrap_or_default());
        let policies = self.policy_ids().into_iter().map(|id| {
            let policy = self.read(&[POLICIES, &id]);
            (id, policy)
        });
        new.update(day.each_ref().map(|text| text.as_str().unwrap_or_default()), policies)?;
        Ok(new)
    }

    /// The last result of [`Self::save`], if it has these heads.
    pub(crate) fn saved_at(&self, heads: &[ChangeHash]) -> Option<&[u8]> {
        let saved = self.saved.as_deref()?;
        (self.document().get_heads() == heads).then_some(saved)
    }

    pub(crate) fn is_full(&self) -> bool {
        self.size().history > HISTORY_BYTES + self.size().current() / 2
    }

    pub(crate) fn read(&self, path: &[&str]) -> Option<Value> {
        json::read(self.document(), path, &self.document().get_heads())?.ok()
    }

    /// Writes the day and some policies, if they differ. `None` removes a policy.
    pub(crate) fn update(
        &mut self,
        [today, time_zone]: [&str; 2],
        policies: impl Iterator<Item = (String, Option<Value>)>,
    ) -> Result<(), Error> {
        let history = &mut self.history;
        let mut policies = policies.peekable();
        let changes_before = history.links.len();

        // Each round makes one change of bounded size.
        loop {
            history.write(&history.answered.clone(), CommitOptions::default(), |tx, size| {
                let mut update = Update::new(tx, size, Strings::Scalar);
                update.set(&ROOT, TODAY, Some(&json!(today)))?;
                update.set(&ROOT, TIME_ZONE, Some(&json!(time_zone)))?;
                let map = update.root_map(POLICIES)?;
                while update.has_room()
                    && let Some((id, policy)) = policies.next()
                {
                    update.set(&map, &id, policy.as_ref())?;
                }
                Ok(())
            })?;
            if policies.peek().is_none() {
                break;
            }
        }

        if history.links.len() > changes_before {
            self.saved = None;
        }
        Ok(())
    }
}

/// One step of the sync protocol with a client of any document that it cannot change.
///
/// # Errors
/// If the message is invalid.
pub fn exchange_read_only(
    document: &mut Automerge,
    state: &mut State,
    message: Option<Message>,
) -> Result<Option<Message>, Error> {
    if let Some(message) = message {
        receive_read_only(document, state, message)?;
    }
    Ok(document.generate_sync_message(state))
}

/// Takes a message from a client of a document that it cannot change, without generating the response.
///
/// # Errors
/// If the message is invalid.
pub fn receive_read_only(
    document: &mut Automerge,
    state: &mut State,
    mut message: Message,
) -> Result<(), Error> {
    message.changes = ChunkList::empty();
    // Automerge would send a change once for each time that it is named.
    message.need.sort_unstable();
    message.need.dedup();
    // A client can take a read-only notice or another office's change for a shared one. Automerge would restart the sync.
    for have in &mut message.have {
        have.last_sync.retain(|hash| document.get_change_meta_by_hash(hash).is_some());
    }
    Ok(document.receive_sync_message(state, message)?)
}

pub(crate) fn policy_ids(document: &Automerge) -> Vec<String> {
    let policies = json::map_at(document, &[POLICIES], None);
    policies.map(|policies| document.keys(policies).collect()).unwrap_or_default()
}
