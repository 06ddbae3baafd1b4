//! The flags of a `Book` entry, which claims time slots of a resource and releases earlier claims.
//!
//! The entry has no field for flags. Each is encoded as the release of a claim whose entry hash is all zeros, which older
//! versions of Fasti ignore.

use fasti_base::ids::EntryHash;
use fasti_replication::bodies::resource::ClaimId;
use fasti_replication::log::graph::Index;

use super::claim::Key;

/// A marker on a `Book` entry, encoded among its releases.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Flag {
    /// The event no longer uses the released times. They are booked again if it returns to them.
    Unused = 0,
    /// The entry's claims get the released times before the waiting list does.
    Exchange = 1,
    /// The author wants the resource for all of a policy's meetings.
    Adopt = 2,
    /// The author no longer wants the resource. From the owner, this applies to all offices.
    Abandon = 3,
}

impl Flag {
    pub(super) const ALL: [Self; 4] = [Self::Unused, Self::Exchange, Self::Adopt, Self::Abandon];

    /// The encoding in an entry.
    pub fn id(self) -> ClaimId {
        ClaimId { entry: EntryHash([0; 32]), slot: self as u32 }
    }

    /// The encoding in the booking's row.
    pub(super) fn key(self, book: Index) -> Key {
        Key { book, slot: u32::MAX - self as u32 }
    }
}
