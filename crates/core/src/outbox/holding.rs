//! The version of a policy that a system holds once it accepts a delivery.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::replication::log::graph::Index;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Holding {
    pub(super) uid: String,
    /// A digest of the content, without the publication type.
    pub(super) content: [u8; 32],
    pub(super) ruling: Ruling,
    /// Whether the system still expects to hear that it has settled.
    pub(super) is_tentative: bool,
    /// The types under which the system accepted this content.
    pub(super) kinds: BTreeSet<String>,
    /// The entries that stay confirmed after the policy changes again. Empty for a policy with a meeting or deadlines,
    /// because those may arrive from another version.
    pub(super) entries: Vec<Index>,
}

/// The facts about a policy that a system that holds it must learn, whatever its filter.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Ruling {
    /// The payload's `fasti:status`.
    pub(super) status: Option<Standing>,
    /// Describes a withdrawal, a rejection, a supersession, or the amendment that applies. Empty without one.
    pub(super) decision: String,
}

/// Why a policy does not simply apply. Stored by position: add variants at the end.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Standing {
    Proposed,
    Cancelled,
    Superseded,
    NotApplicable,
    Suspended,
}

impl Standing {
    /// Whether systems must drop the policy.
    pub(super) fn is_ended(self) -> bool {
        self != Self::Proposed
    }
}
