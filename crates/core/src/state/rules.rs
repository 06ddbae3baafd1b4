//! Rules that read the log and the calendar state, and change neither. Commands and queries share them, so that both give the same
//! answer.
//!
//! | Subject | Start with | Also |
//! |---|---|---|
//! | A policy's state | `record` | `lifecycle`, `adoption`, `effective`, `succession`, `periods`, `policies` |
//! | Who may act | `permissions` | `staff`, `four_eyes`, `side_approval` |
//! | Meetings and private events | `meetings` | `privacy` |
//! | Booking rooms | `bookings` | `wanted`, `invitations`, `meeting_rooms`, `room_status`, `room_zones`, `collisions` |
//! | Concurrent edits | `conflicts` | `history` |
//! | Retention and erasure | `expiry` | `holds`, `stored`, `erased_entries` |
//! | Names that users type | `names` | `office_names` |

pub(crate) mod adoption;
pub(crate) mod bookings;
pub(crate) mod collisions;
pub(crate) mod conflicts;
pub(crate) mod effective;
pub(crate) mod erased_entries;
pub(crate) mod expiry;
pub(crate) mod four_eyes;
pub(crate) mod history;
pub(crate) mod holds;
pub(crate) mod invitations;
pub(crate) mod lifecycle;
pub(crate) mod meeting_rooms;
pub(crate) mod meetings;
pub mod names;
pub(crate) mod office_names;
pub(crate) mod periods;
pub(crate) mod permissions;
pub(crate) mod policies;
pub(crate) mod privacy;
pub(crate) mod record;
pub(crate) mod removed_guests;
pub(crate) mod room_status;
pub(crate) mod room_zones;
pub(crate) mod side_approval;
pub(crate) mod staff;
pub(crate) mod stored;
pub(crate) mod succession;
pub(crate) mod wanted;
