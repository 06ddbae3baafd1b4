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

use crate::policy_index::PolicyIndex;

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
    /// The text is outdated once the policy has another one.
    pub stamp: Stamp,
    /// They depend on the cache that has the text.
    pub facts: Facts,
}

/// It changes with each new day, and with each entry about the policy or one of its successors.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Stamp {
    /// The network's day.
    pub day: Date,
    /// The number of those entries.
    pub entries: u64,
}

/// What a reader needs beside a cached text.
pub enum Facts {
    /// For an item of the list of policies.
    Item {
        /// Whether the list's filter for proposals selects it.
        is_proposed: bool,
        /// Each read derives its user's actions from them.
        openings: Openings,
    },
    /// For a row of the schedule, which is outdated once its receipts differ.
    Row(Receipts),
}

/// The facts about a policy that decide which actions a user may take.
pub struct Openings {
    /// Whether it can be approved.
    pub is_open: bool,
    /// Whether it has a version for which no approval has been requested yet.
    pub can_be_proposed: bool,
    /// Whether it has anything that an approver could refuse.
    pub can_be_rejected: bool,
    /// Whether it has a version that this office could sign off.
    pub can_be_signed_off: bool,
    /// Only an approver's read of an open policy works this out.
    pub review: Option<Review>,
}

/// The obstacles to an approval.
pub struct Review {
    /// Whether a conflict must be settled first.
    pub is_blocked: bool,
    /// The keys and users that the four-eyes rule bars.
    pub authors: BTreeSet<(OfficeId, String)>,
}

/// The evidence behind a row's counts.
pub struct Receipts {
    /// The entries that offices must have received or confirmed.
    pub sources: Vec<SourceEntry>,
    /// The number of proofs for those entries. Proofs are only added, so an equal number means the same proofs.
    pub count: usize,
}

/// An entry with its place in the graph, so that a clock can be tested without reading the entry.
pub struct SourceEntry {
    /// Its index in the local log.
    pub at: Index,
    /// The number by which a clock names its branch.
    pub branch: u32,
    /// Its position in that branch.
    pub nth: u32,
}

/// Empty until a reader needs it.
pub type CacheCell = OnceLock<Box<dyn TextCache>>;

/// The caches that a plan brings to its reader.
#[derive(Clone, Debug)]
pub struct Caches {
    /// The texts and statements that all readers share.
    pub slots: Arc<CacheSlots>,
    /// The stored policies, which spares reading their rows.
    pub index: PolicyIndex,
}

/// The slots that the engine shares with its plans.
pub struct CacheSlots {
    /// The items of the list of policies.
    pub list: CacheCell,
    /// The rows of the schedule.
    pub schedule: CacheCell,
    /// The statements about membership and settings, which every reader replays.
    pub statements: OnceLock<SharedBodies>,
    /// The length of the log when they were made. A report on fewer entries cannot use them.
    pub since: Index,
}

impl CacheSlots {
    /// Empty slots for a log with `since` entries.
    pub fn new(since: Index) -> Self {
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
