//! The durability order as a type: what a step wants to tell the world comes out only through
//! persisting what it wrote.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use fasti_base::disk::{DiskError, Write};
use fasti_base::ids::{OfficeId, TicketId};
use fasti_replication::gossip::outgoing::Outgoing;
use fasti_replication::log::Wanted;

pub use crate::model::Appended;
use crate::model::command::compat::Reply;
use crate::model::systems::{Attempt, Subscription};

/// The caller's number for a command or query; the reply carries it.
pub type RequestId = u64;

/// Something to be done once the step's writes are durable.
#[expect(clippy::large_enum_variant, reason = "there is one for each request, soon passed on")]
#[derive(Clone, Debug)]
pub enum Effect {
    /// Answer a caller.
    Reply(RequestId, Reply),
    /// Send a frame on the push lane: at once or not at all.
    Push {
        /// To whom (several, so that the frame is encoded once).
        to: Vec<OfficeId>,
        /// The encoded [`fasti_replication::gossip::message::Message`].
        frame: Vec<u8>,
    },
    /// Read this from the store and send it as chunks on the sync lane (see [`fasti_replication::log::serve`]).
    Serve {
        /// To whom.
        to: OfficeId,
        /// The peer's number for this fetch; the chunks carry it.
        fetch: u32,
        /// What it lacks.
        wanted: Wanted,
    },
    /// Send what takes place from some moment on, on the sync lane (see [`crate::query::reader::present`]).
    Present {
        /// To whom.
        to: OfficeId,
        /// Seconds since 1970.
        from: i64,
    },
    /// Send these frames on the sync lane, one after the other. If the ones before have not left yet, they may be
    /// dropped: the next comparison brings them again.
    Sync {
        /// To whom.
        to: OfficeId,
        /// Encoded messages.
        frames: Vec<Vec<u8>>,
    },
    /// Who may connect: members, and holders of tickets that are still open.
    Admit {
        /// Members, without ourselves.
        members: BTreeSet<OfficeId>,
        /// Open tickets.
        tickets: BTreeSet<TicketId>,
    },
    /// Whom to be linked with, and where each says it can be reached.
    Neighbours(BTreeMap<OfficeId, Vec<String>>),
    /// Entries that became part of the local log, for whoever follows it.
    Appended(Vec<Appended>),
    /// Try these; tell what came of each with [`Input::Tried`].
    ///
    /// [`Input::Tried`]: crate::Input::Tried
    Deliver(Vec<Attempt>),
    /// All subscriptions, as they are now: for whoever delivers, to read the systems that are read, and to forget those that
    /// are no more.
    Subscriptions(Vec<Arc<Subscription>>),
    /// Something that an operator should know, once.
    Alarm(String),
    /// A record for the audit log: an action of the core and the events that it affected.
    Audit(String),
}

impl Effect {
    pub(super) fn send(message: Outgoing) -> Self {
        match message {
            Outgoing::Push { to, frame } => Self::Push { to, frame },
            Outgoing::Sync { to, frames } => Self::Sync { to, frames },
            Outgoing::Serve { to, fetch, wanted } => Self::Serve { to, fetch, wanted },
            Outgoing::Present { to, from } => Self::Present { to, from },
        }
    }
}

/// What one or more inputs led to. Its effects are inside until [`Step::persist`] has made its
/// writes durable: a change that a peer may have seen is on our disk, and an answer is kept.
#[derive(Debug)]
#[must_use = "a step's writes must be persisted and its effects carried out"]
pub struct Step {
    pub(crate) writes: Result<Vec<Write>, DiskError>,
    pub(crate) effects: Vec<Effect>,
}

impl Step {
    /// Hands out the writes, and the effects only if `commit` made them durable.
    ///
    /// # Errors
    /// Whatever `commit` says, or that the disk could not be read. The effects are lost then, and the core is ahead of
    /// the disk: drop it and open it again from what is stored.
    pub fn persist<E: From<DiskError>>(
        self,
        commit: impl FnOnce(&[Write]) -> Result<(), E>,
    ) -> Result<Vec<Effect>, E> {
        let writes = self.writes?;
        if !writes.is_empty() {
            commit(&writes)?;
        }
        Ok(self.effects)
    }

    /// Whether there is nothing to write and nothing to do.
    pub fn is_empty(&self) -> bool {
        self.writes.as_ref().is_ok_and(Vec::is_empty) && self.effects.is_empty()
    }

    /// The requests that this step would answer: who has to be told if it can't be persisted.
    pub fn requests(&self) -> impl Iterator<Item = RequestId> {
        self.effects.iter().flat_map(|effect| match effect {
            Effect::Reply(request, _) => vec![*request],
            _ => Vec::new(),
        })
    }
}
