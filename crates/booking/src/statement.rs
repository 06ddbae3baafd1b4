//! The stored form of each entry's statement about a resource.
//!
//! Another office's booking waits until the resource's owner grants it. The fold applies the owner's entries, the operations, in
//! order to allocate the claims.
//!
//! A [`Booked`] row holds both what its entry says and what the fold made of it. A [`Key`] names one claim: its booking's entry,
//! and its position there. A claim is given up as soon as a release of it is known, but keeps its time until an operation applies
//! that release.

use fasti_base::ids::{EntryHash, OfficeId};
use fasti_replication::bodies::resource::{Description, Slot};
use fasti_replication::log::graph::Index;
use serde::{Deserialize, Serialize};

use super::claim::{ClaimState, Claimed, Key, Span};
use super::flag::{EXTENDED, Flag, level_mark};

/// A booking, or the request for one, with its result in the fold.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Booked {
    /// The entry's hash.
    pub hash: EntryHash,
    /// The entry's local index.
    pub at: Index,
    /// The entry's time, in Unix milliseconds.
    pub time: i64,
    /// The first key of the office that wrote the entry. For an extension, that of the office whose booking it extends.
    pub author: OfficeId,
    /// The UID of the event that the booking is for.
    pub uid: String,
    /// The claims, in the order of the entry's slots.
    pub claims: Box<[Claim]>,
    /// The claims of ancestors that it names for release, even if its author may not release them. Also holds its
    /// flags.
    pub(super) releases: Box<[Key]>,
    /// Whether the entry is accepted.
    pub counts: bool,
    /// It is a request that the owner has not granted.
    #[serde(rename = "is_asked")]
    pub(super) awaits_grant: bool,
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
    /// The allocation, once an operation has applied or released the claim.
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
            awaits_grant: false,
            by_former_owner: false,
            is_applied: false,
        }
    }

    /// The same booking before any fold.
    pub(super) fn unfolded(&self) -> Self {
        let claims = self.claims.iter().map(|claim| Claim::new(claim.slot.clone())).collect();
        Self {
            claims,
            awaits_grant: false,
            by_former_owner: false,
            is_applied: false,
            ..self.clone()
        }
    }

    pub(super) fn has(&self, flag: Flag) -> bool {
        self.releases.contains(&flag.key(self.at))
    }

    /// The claims that it releases. A key that names this booking itself encodes a flag instead.
    pub(super) fn released(&self) -> impl Iterator<Item = Key> {
        self.releases.iter().copied().filter(|key| key.book != self.at && key.slot != EXTENDED)
    }

    /// Whether the resource's owner made it on its author's behalf, ahead of a later request for that time.
    pub fn is_extension(&self) -> bool {
        self.extended().is_some()
    }

    /// The booking that an extension extends. It is the only one that its row names.
    pub(super) fn extended(&self) -> Option<Index> {
        let last = self.releases.last()?;
        (last.book != self.at && last.slot == EXTENDED).then_some(last.book)
    }

    /// Whether its claims take one place together with their event's neighboring ones.
    pub(super) fn shares_buffers(&self) -> bool {
        self.releases.contains(&level_mark(self.at))
    }

    pub(super) fn statement(&self) -> ResourceStatement {
        ResourceStatement {
            at: self.at,
            author: self.author,
            action: Action::Book(self.at),
            counts: self.counts,
        }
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

    pub(super) fn state(&self, key: Key) -> Option<ClaimState> {
        Some(self.claimed(key)?.state)
    }

    /// Whether only a former owner made or granted this booking, so that it awaits a grant from the new one.
    pub(super) fn is_lapsed(&self) -> bool {
        self.by_former_owner && self.awaits_grant
    }

    pub(super) fn is_given_up(&self, key: Key) -> bool {
        self.claim(key).is_some_and(|claim| claim.is_given_up)
            || self.state(key) == Some(ClaimState::Released)
    }

    /// Whether a claim is still wanted, but lost its time to another or lapsed.
    pub(super) fn is_displaced(&self, key: Key) -> bool {
        let is_lost = |state| matches!(state, ClaimState::Waits | ClaimState::Out(_));
        self.state(key).map_or(self.is_lapsed(), is_lost) && !self.is_given_up(key)
    }

    /// The Unix time at which a claim ends, or at which it was made if that is later.
    pub(super) fn relevant_until(&self, key: Key) -> i64 {
        self.span(key).end.max(self.time.div_euclid(1000))
    }

    pub(super) fn standing(&self, key: Key) -> ClaimFacts {
        let is_given_up = self.claim(key).is_some_and(|claim| claim.is_given_up);
        ClaimFacts { is_given_up, is_lapsed: self.is_lapsed(), state: self.state(key) }
    }
}

/// The facts that determine what users see of a claim.
#[derive(PartialEq)]
pub(super) struct ClaimFacts {
    is_given_up: bool,
    is_lapsed: bool,
    state: Option<ClaimState>,
}

/// An entry's statement about an existing resource.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename = "Said")]
pub(crate) struct ResourceStatement {
    pub(crate) at: Index,
    pub(crate) author: OfficeId,
    #[serde(rename = "what")]
    pub(crate) action: Action,
    /// Whether the entry is accepted.
    pub(crate) counts: bool,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename = "What")]
pub(crate) enum Action {
    Describe(Box<Description>),
    /// The index of the entry, whose content is in a [`Booked`] row.
    Book(u32),
    /// The requests that the grant names and that are its ancestors.
    Grant(Box<[u32]>),
    /// Gives the resource to another office.
    Assign {
        /// The key by which the entry names the new owner.
        key: OfficeId,
        /// The new owner's first key, which identifies the office across key rotations.
        owner: OfficeId,
        /// The entry that began the tenure which this assignment ends.
        after: EntryHash,
        /// Whether the author was an admin, who may reassign a resource without owning it.
        is_admin: bool,
    },
    /// Whether the resource is retired from here on.
    Retire(bool),
    /// Like `Book`, for an extension. Its row has another author than this statement.
    Extend(u32),
}
