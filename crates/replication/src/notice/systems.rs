//! The notice in which an office reports the delivery status of its external systems, such as webhooks and calendar
//! servers.
//!
//! The notice does not list every confirmed delivery. It names the office's heads, and then only the exceptions: the
//! events whose deliveries are pending or dead.

use std::collections::BTreeSet;

use fasti_base::ids::{EntryHash, OfficeId, ResourceId};
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use crate::notice::{SignedNotice, Topic};

/// A peer cannot decode additional fields in a notice, but accepts any text as a system's kind.
pub const ATTENDEES_TAG: &str = "+attendees.";

/// An office's statement that its systems have confirmed all matching changes up to these heads, except those listed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Systems {
    /// The office's heads, at most as many as in an acknowledgment. The digests of flags about its systems follow them.
    pub heads: Vec<EntryHash>,
    /// The systems, sorted by name.
    pub systems: Vec<System>,
    /// The number of systems omitted for lack of space.
    pub more: u32,
}

/// An external system, as reported to other offices.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct System {
    /// Its name.
    pub name: String,
    /// The scheme of its URL. A subscription that mails attendees appends `+attendees.` and its creation time.
    pub kind: String,
    /// The changes that it receives.
    pub filter: Filter,
    /// It receives changes from this time on, in Unix milliseconds by their authors' clocks. `i64::MAX` if it is only read.
    pub since: i64,
    /// Its health.
    pub state: SystemState,
    /// The number of unconfirmed deliveries that are not dead. A backlog counts as one.
    pub pending: u64,
    /// The number of deliveries that have failed for five days.
    pub dead: u64,
    /// Some pending and dead deliveries, oldest first. Each has the event's [`name_of`], and the time since which
    /// it is unconfirmed, in Unix milliseconds by the office's clock.
    pub unconfirmed: Vec<(u64, i64)>,
}

/// The changes that a subscription receives. An empty list matches everything.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Filter {
    /// Change types, such as `policy_start`.
    pub types: BTreeSet<String>,
    /// Calendar IDs.
    pub calendars: BTreeSet<String>,
    /// The offices that made the change, each by any of its current or earlier keys.
    pub offices: BTreeSet<OfficeId>,
    /// Whether to deliver only approved versions of policies.
    pub approved: bool,
    /// The resource whose calendar this system is. It receives the resource's bookings, and its own events book the
    /// resource.
    pub room: Option<ResourceId>,
}

impl Filter {
    /// Whether a change type matches.
    pub fn accepts(&self, kind: &str) -> bool {
        self.types.is_empty() || self.types.contains(kind)
    }
}

/// The health of an external system.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum SystemState {
    /// Deliveries are being sent.
    Active,
    /// Every attempt fails, or the last test failed.
    Failing,
    /// An operator paused delivery.
    Paused,
    /// The system reported that it no longer exists.
    Gone,
}

/// An event's short ID: the first 8 bytes of the SHA-256 of its UID.
pub fn name_of(uid: &str) -> u64 {
    let hash = Sha256::digest(uid.as_bytes());
    let mut first = [0; 8];
    first.copy_from_slice(&hash[..8]);
    u64::from_be_bytes(first)
}

impl Systems {
    /// Whether only progress has changed since a status in which no delivery was pending.
    pub fn is_routine_after(&self, before: &Self) -> bool {
        let without_progress =
            |system: &System| System { pending: 0, unconfirmed: Vec::new(), ..system.clone() };
        self.more == before.more
            && before.systems.iter().all(|system| system.pending == 0)
            && self
                .systems
                .iter()
                .map(without_progress)
                .eq(before.systems.iter().map(without_progress))
    }
}

impl System {
    /// The scheme of its URL.
    pub fn scheme(&self) -> &str {
        self.kind.split_once(ATTENDEES_TAG).map_or(&self.kind, |(scheme, _)| scheme)
    }

    /// If it mails attendees, its creation time in milliseconds since 1970.
    pub fn mails_attendees_since(&self) -> Option<i64> {
        self.kind.split_once(ATTENDEES_TAG)?.1.parse().ok()
    }
}

impl SignedNotice {
    /// The body as a report on external systems, if it is one.
    pub fn systems(&self) -> Option<Systems> {
        self.body_as(Topic::Systems)
    }
}
