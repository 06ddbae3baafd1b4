//! The result of a step. Its effects are available only once its writes are durable.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use fasti_base::disk::{DiskError, Write};
use fasti_base::ids::{OfficeId, TicketId};
use fasti_model::Appended;
use fasti_model::command::Reply;
use fasti_model::systems::{Attempt, Subscription};
use fasti_replication::gossip::outgoing::Outgoing;
use fasti_replication::log::Wanted;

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
        /// The recipients, which share one encoded frame.
        to: Vec<OfficeId>,
        /// The encoded [`fasti_replication::gossip::message::Message`].
        frame: Vec<u8>,
    },
    /// Read this from the store and send it as chunks on the sync lane (see [`fasti_replication::log::serve`]).
    Serve {
        /// The recipient.
        to: OfficeId,
        /// The peer's number for this fetch; the chunks carry it.
        fetch: u32,
        /// The entries that the peer lacks.
        wanted: Wanted,
    },
    /// Send a preview of the events from a given time on, on the sync lane (see [`fasti_query::present`]).
    Present {
        /// The recipient.
        to: OfficeId,
        /// Seconds since 1970.
        from: i64,
    },
    /// Send these frames on the sync lane, in order. They may be dropped if earlier ones are still queued, because the
    /// next comparison with the peer repeats them.
    Sync {
        /// The recipient.
        to: OfficeId,
        /// Encoded messages.
        frames: Vec<Vec<u8>>,
    },
    /// The peers that may connect: members, and holders of tickets that are still open.
    Admit {
        /// The other members.
        members: BTreeSet<OfficeId>,
        /// Open tickets.
        tickets: BTreeSet<TicketId>,
    },
    /// The peers to connect to, with the addresses that they announce.
    Neighbours(BTreeMap<OfficeId, Vec<String>>),
    /// Entries that became part of the local log, for the change feed.
    Appended(Vec<Appended>),
    /// Make these delivery attempts, and report each result with [`Input::Tried`].
    ///
    /// [`Input::Tried`]: crate::Input::Tried
    Deliver(Vec<Attempt>),
    /// All current subscriptions, so that the deliverer imports from their systems and forgets removed ones.
    Subscriptions(Vec<Arc<Subscription>>),
    /// A warning for operators, which is not repeated.
    Alarm(String),
    /// A record for the audit log: an action of the core and the events that it affected.
    Audit(String),
}

impl Effect {
    pub(crate) fn send(message: Outgoing) -> Self {
        match message {
            Outgoing::Push { to, frame } => Self::Push { to, frame },
            Outgoing::Sync { to, frames } => Self::Sync { to, frames },
            Outgoing::Serve { to, fetch, wanted } => Self::Serve { to, fetch, wanted },
            Outgoing::Present { to, from } => Self::Present { to, from },
        }
    }
}

/// The result of one or more inputs. It holds back its effects until [`Step::persist`] has made its writes durable, so a
/// crash loses no change that a peer or a caller has seen.
#[derive(Debug)]
#[must_use = "a step's writes must be persisted and its effects carried out"]
pub struct Step {
    pub(crate) writes: Result<Vec<Write>, DiskError>,
    pub(crate) effects: Vec<Effect>,
}

impl Step {
    /// Passes the writes to `commit`, and returns the effects if it succeeds.
    ///
    /// # Errors
    /// The error of `commit`, or of a read during the step. The effects are then lost, and the core is ahead of the disk.
    /// Drop it and open it again.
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

    /// The requests that this step answers. Their callers need an error if it cannot be persisted.
    pub fn requests(&self) -> impl Iterator<Item = RequestId> {
        self.effects.iter().filter_map(|effect| match effect {
            Effect::Reply(request, _) => Some(*request),
            _ => None,
        })
    }
}
