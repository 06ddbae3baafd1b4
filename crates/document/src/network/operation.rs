//! Automerge's operations in a compact form, in which a run of characters is one operation.

use serde::{Deserialize, Serialize};

/// An Automerge actor: one office's log, or one merge change.
pub(super) type AutomergeActor = [u8; 16];

/// Identifies an operation, and the object or character that it creates. Of concurrent values, the highest ID shows.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct OpId {
    pub(super) counter: u64,
    pub(super) actor: AutomergeActor,
}

#[derive(Clone, Serialize, Deserialize)]
pub(super) enum Operation {
    /// Adds a value to a key of a map. Values that it does not replace stay, as a conflict.
    Put { map: OpId, key: String, id: OpId, value: NewValue, replaces: Vec<OpId> },
    /// Removes some of a key's values.
    Remove { map: OpId, key: String, replaces: Vec<OpId> },
    /// Inserts characters with consecutive IDs, after another character or at the start.
    Insert { text: OpId, after: Option<OpId>, first: OpId, characters: String },
    /// Deletes characters with consecutive IDs.
    Delete { text: OpId, first: OpId, count: u64 },
}

#[derive(Clone, Serialize, Deserialize)]
pub(super) enum NewValue {
    /// An empty map, which later operations fill.
    Map,
    /// An empty text, which later operations fill.
    Text,
    Whole(WholeValue),
}

/// A value that is only ever replaced whole.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct WholeValue {
    /// Canonical JSON.
    #[serde(with = "serde_bytes")]
    pub(super) json: Vec<u8>,
    /// For a long string, the number of whole writes in a row that end with this one. Otherwise 0.
    ///
    /// The value has the count, and not its key, because each node forgets deleted keys at another time.
    pub(super) writes: u32,
}

impl OpId {
    /// The ID of a later operation in the same change.
    pub(super) fn plus(self, offset: u64) -> Self {
        Self { counter: self.counter + offset, actor: self.actor }
    }
}
