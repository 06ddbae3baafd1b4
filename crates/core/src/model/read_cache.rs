//! The caches in which readers keep each policy's item of the list and row of the schedule.
//!
//! The engine holds a slot for each, and passes it on with every plan. It never opens one: the first reader puts a
//! [`TextCache`] there. When something changes that can affect any policy, the engine drops its slots, and with them all
//! texts. The engine removes no single text, because a reader compares each text's [`Basis`] with its snapshot.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::{Arc, OnceLock};

use fasti_base::ids::OfficeId;
use fasti_replication::log::graph::{Index, SharedBodies};
use jiff::civil::Date;

use super::policy_index::PolicyIndex;

/// Texts by the UID of their policy. Several readers use it at once, and it may forget any text.
pub trait TextCache: Send + Sync {
    /// The text that was last inserted for a policy.
    fn get(&self, uid: &str) -> Option<CachedText>;

    /// Replaces a policy's text.
    fn insert(&self, uid: &str, cached: &CachedText);

    /// All texts, so that a test can look for erased content.
    fn texts(&self) -> Vec<String>;
}

/// The text that a reader made of one policy.
pub struct CachedText {
    /// The state that it describes.
    pub basis: Arc<Basis>,
    /// Empty if the policy has no item or row.
    pub text: String,
}

/// The state of a policy that a cached text describes, and the facts that a reader needs beside the text.
pub struct Basis {
    pub(crate) stamp: Stamp,
    pub(crate) facts: Facts,
}

/// It changes with each new day, and with each entry about the policy or one of its successors.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct Stamp {
    pub(crate) day: Date,
    pub(crate) entries: u64,
}

pub(crate) enum Facts {
    Item { is_proposed: bool, openings: Openings },
    Row(Receipts),
}

/// The facts about a policy that decide which actions a user may take.
pub(crate) struct Openings {
    /// Whether it can be proposed or approved.
    pub(crate) is_open: bool,
    pub(crate) can_be_rejected: bool,
    pub(crate) can_be_signed_off: bool,
    /// Only an approver's read of an open policy works this out.
    pub(crate) review: Option<Review>,
}

/// The obstacles to an approval.
pub(crate) struct Review {
    /// Whether a conflict must be settled first.
    pub(crate) is_blocked: bool,
    /// The keys and users that the four-eyes rule bars.
    pub(crate) authors: BTreeSet<(OfficeId, String)>,
}

/// The evidence behind a row's counts.
pub(crate) struct Receipts {
    /// The entries that offices must have received or confirmed.
    pub(crate) sources: Vec<SourceEntry>,
    /// The number of proofs for those entries. Proofs are only added, so an equal number means the same proofs.
    pub(crate) count: usize,
}

/// An entry with its place in the graph, so that a clock can be tested without reading the entry.
pub(crate) struct SourceEntry {
    pub(crate) at: Index,
    pub(crate) branch: u32,
    pub(crate) nth: u32,
}

/// Empty until a reader needs it.
type CacheCell = OnceLock<Box<dyn TextCache>>;

/// The caches that a plan brings to its reader.
#[derive(Clone, Debug)]
pub(crate) struct Caches {
    pub(crate) slots: Arc<CacheSlots>,
    pub(crate) index: PolicyIndex,
}

/// The slots that the engine shares with its plans.
pub(crate) struct CacheSlots {
    pub(crate) list: CacheCell,
    pub(crate) schedule: CacheCell,
    /// The statements about membership and settings, which every reader replays.
    pub(crate) statements: OnceLock<SharedBodies>,
    /// The length of the log when they were made. A report on fewer entries cannot use them.
    pub(crate) since: Index,
}

impl CacheSlots {
    pub(crate) fn new(since: Index) -> Self {
        Self {
            list: CacheCell::new(),
            schedule: CacheCell::new(),
            statements: OnceLock::new(),
            since,
        }
    }
}

impl fmt::Debug for CacheSlots {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("CacheSlots").field("since", &self.since).finish_non_exhaustive()
    }
}
