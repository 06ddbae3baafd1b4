//! What was said of a resource, entry by entry.

use fasti_base::ids::{EntryHash, OfficeId};
use fasti_replication::bodies::resource::{Description, Slot};
use fasti_replication::log::graph::Index;
use serde::{Deserialize, Serialize};

use super::claim::{Claimed, Key, Span, State};
use super::flag::Flag;

/// A booking, or the request for one, with its result in the fold.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Booked {
    pub hash: EntryHash,
    pub at: Index,
    /// The entry's time, in Unix milliseconds.
    pub time: i64,
    pub author: OfficeId,
    pub uid: String,
    pub claims: Box<[Claim]>,
    /// Claims under it; not all of them are its author's to give up. Also holds its flags.
    pub(super) releases: Box<[Key]>,
    /// Its entry counts.
    pub counts: bool,
    /// It is a request that the owner has not granted.
    pub(super) is_asked: bool,
    /// A former owner made or granted it without knowing of the new owner.
    pub(super) by_former_owner: bool,
    /// An operation has applied it.
    pub(super) is_applied: bool,
}

/// One slot of a booking.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Claim {
    pub(super) slot: Slot,
    /// Its author or the owner released it, whether or not that was granted.
    pub(super) is_given_up: bool,
    pub(super) claimed: Option<Claimed>,
}

impl Claim {
    pub(super) fn new(slot: Slot) -> Self {
        Self { slot, is_given_up: false, claimed: None }
    }
}

impl Booked {
    pub(super) fn empty(at: Index) -> Self {
        Self {
            hash: EntryHash([0; 32]),
            at,
            time: 0,
            author: OfficeId([0; 32]),
            uid: String::new(),
            claims: Box::default(),
            releases: Box::default(),
            counts: false,
            is_asked: false,
            by_former_owner: false,
            is_applied: false,
        }
    }

    /// The same booking before any fold.
    pub(super) fn unfolded(&self) -> Self {
        let claims = self.claims.iter().map(|claim| Claim::new(claim.slot.clone())).collect();
        Self { claims, is_asked: false, by_former_owner: false, is_applied: false, ..self.clone() }
    }

    pub(super) fn has(&self, flag: Flag) -> bool {
        self.releases.contains(&flag.key(self.at))
    }

    /// The claims that it releases.
    pub(super) fn released(&self) -> impl Iterator<Item = Key> {
        self.releases.iter().copied().filter(|key| key.book != self.at)
    }

    pub(super) fn statement(&self) -> Said {
        Said { at: self.at, author: self.author, what: What::Book(self.at), counts: self.counts }
    }

    pub(super) fn keys(&self) -> impl Iterator<Item = Key> + use<> {
        let book = self.at;
        (0..self.claims.len() as u32).map(move |slot| Key { book, slot })
    }

    /// `None` only after a failed read.
    pub(super) fn claim(&self, key: Key) -> Option<&Claim> {
        self.claims.get(key.slot as usize)
    }

    pub(super) fn claim_mut(&mut self, key: Key) -> Option<&mut Claim> {
        self.claims.get_mut(key.slot as usize)
    }

    pub(super) fn span(&self, key: Key) -> Span {
        let span = |Claim { slot, .. }: &Claim| Span { start: slot.start, end: slot.end };
        self.claim(key).map_or(Span { start: 0, end: 0 }, span)
    }

    pub(super) fn claimed(&self, key: Key) -> Option<Claimed> {
        self.claim(key)?.claimed
    }

    pub(super) fn state(&self, key: Key) -> Option<State> {
        Some(self.claimed(key)?.state)
    }

    pub(super) fn is_lapsed(&self) -> bool {
        self.by_former_owner && self.is_asked
    }

    pub(super) fn is_given_up(&self, key: Key) -> bool {
        self.claim(key).is_some_and(|claim| claim.is_given_up)
            || self.state(key) == Some(State::Released)
    }

    pub(super) fn is_displaced(&self, key: Key) -> bool {
        let is_lost = |state| matches!(state, State::Waits | State::Out(_));
        self.state(key).map_or(self.is_lapsed(), is_lost) && !self.is_given_up(key)
    }

    /// The Unix time at which a claim ends, or at which it was made if that is later.
    pub(super) fn relevant_until(&self, key: Key) -> i64 {
        self.span(key).end.max(self.time.div_euclid(1000))
    }

    /// The facts that determine what users see of a claim.
    pub(super) fn standing(&self, key: Key) -> (bool, bool, Option<State>) {
        let is_given_up = self.claim(key).is_some_and(|claim| claim.is_given_up);
        (is_given_up, self.is_lapsed(), self.state(key))
    }
}

/// What an entry says of a resource that is there.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Said {
    pub(crate) at: Index,
    pub(crate) author: OfficeId,
    pub(crate) what: What,
    /// Its entry counts.
    pub(crate) counts: bool,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) enum What {
    Describe(Box<Description>),
    Book(u32),
    /// The requests that it names, of those under it.
    Grant(Box<[u32]>),
    Assign {
        /// Under which key the new owner was known.
        key: OfficeId,
        owner: OfficeId,
        after: EntryHash,
        is_admin: bool,
    },
}
