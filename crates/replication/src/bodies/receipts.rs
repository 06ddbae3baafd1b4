//! The statements by which an office records what it did with a policy version.
//!
//! Both name the version by the hashes of its entries, so each can be checked without the entries in between.

use fasti_base::field;
use fasti_base::ids::EntryHash;
use fasti_base::level::{Feature, Level};
use serde::{Deserialize, Serialize};

/// The maximum number of hashes in each list of a [`Receipt`].
pub const RECEIPT_ENTRIES_MAX: usize = 1024;

/// The maximum number of hashes in a [`SignOff`].
pub const SIGN_OFF_ENTRIES_MAX: usize = 1024;

/// The longest note on a sign-off, in bytes.
pub const NOTE_BYTES_MAX: usize = 2000;

/// The feature of [`Receipt`].
pub const RECEIPTS: Feature = Feature { name: "receipts", level: Level(2) };
/// The feature of [`SignOff`].
pub const SIGN_OFFS: Feature = Feature { name: "signing off policies", level: Level(2) };

/// A node's automatic record of policy versions. Hashes that are not its ancestors are ignored.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Receipt {
    /// Other offices' entries that the node has newly stored; sorted.
    pub stored: Vec<EntryHash>,
    /// Entries that the office's systems have newly confirmed; sorted.
    pub confirmed: Vec<EntryHash>,
}

/// An office's statement that it has implemented a policy version.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SignOff {
    /// The policy's event.
    pub uid: String,
    /// The version: an approval, or the last edits of an unapproved policy; sorted.
    pub entries: Vec<EntryHash>,
    /// Empty if there is none.
    pub note: String,
}

/// The list of a [`Receipt`] that names an entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Claim {
    /// [`Receipt::stored`].
    Stored,
    /// [`Receipt::confirmed`].
    Confirmed,
}

impl Receipt {
    /// Whether it names no entry.
    pub fn is_empty(&self) -> bool {
        self.stored.is_empty() && self.confirmed.is_empty()
    }

    /// Each named entry, with the list that names it.
    pub fn claims(&self) -> impl Iterator<Item = (Claim, &EntryHash)> {
        let stored = self.stored.iter().map(|hash| (Claim::Stored, hash));
        stored.chain(self.confirmed.iter().map(|hash| (Claim::Confirmed, hash)))
    }

    /// Whether it names an entry, and both lists are strictly ascending and within the limit.
    pub fn is_well_formed(&self) -> bool {
        !self.is_empty()
            && is_hash_set(&self.stored, RECEIPT_ENTRIES_MAX)
            && is_hash_set(&self.confirmed, RECEIPT_ENTRIES_MAX)
    }
}

impl SignOff {
    /// Whether the UID is valid, the entries are nonempty and strictly ascending, and all limits hold.
    pub fn is_well_formed(&self) -> bool {
        field::is_uid(&self.uid)
            && !self.entries.is_empty()
            && is_hash_set(&self.entries, SIGN_OFF_ENTRIES_MAX)
            && self.note.len() <= NOTE_BYTES_MAX
    }
}

fn is_hash_set(hashes: &[EntryHash], max: usize) -> bool {
    hashes.len() <= max && hashes.is_sorted_by(|a, b| a < b)
}
