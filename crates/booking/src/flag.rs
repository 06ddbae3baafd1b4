//! The flags of a `Book` entry, which claims time slots of a resource and releases earlier claims.
//!
//! The entry has no field for flags. Each is encoded as the release of a claim whose entry hash is all zeros, which older
//! versions of Fasti ignore.
//!
//! From level 6 on, the release of a slot that no booking has marks an [`extension`].

use fasti_base::ids::EntryHash;
use fasti_base::level::Level;
use fasti_replication::bodies::resource::ClaimId;
use fasti_replication::log::graph::Index;

use super::claim::Key;

/// From this level on, the earlier booking keeps its time: an owner extends bookings, and an event's buffers do not displace it.
pub const EARLIER_BOOKING_LEVEL: Level = Level(6);

/// The slot by which an extension names the booking that it extends.
pub(super) const EXTENDED: u32 = u32::MAX;

/// The release that makes an owner's `Book` an *extension* of the booking in another office's entry. Its claims are that office's.
pub fn extension(of: EntryHash) -> ClaimId {
    ClaimId { entry: of, slot: EXTENDED }
}

/// The mark in the row of a booking whose entry has [`EARLIER_BOOKING_LEVEL`]. Rows store it like a flag, but no entry has it.
pub(super) fn level_mark(book: Index) -> Key {
    Key { book, slot: u32::MAX - 255 }
}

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
