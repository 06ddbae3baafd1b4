//! Rules that read the log and the calendar state, and change neither. Commands and queries share them, so that both give the same
//! answer.
//!
//! | Subject | Start with | Also |
//! |---|---|---|
//! | A policy's state | `record` | `lifecycle`, `adoption`, `effective`, `succession`, `periods`, `policies` |
//! | Who may act | `permissions` | `staff`, `four_eyes`, `side_approval`, `requests` |
//! | Meetings and private events | `meetings` | `privacy` |
//! | Booking rooms | `bookings` | `wanted`, `invited`, `invitations`, `meeting_rooms`, `room_status`, `room_zones`, `collisions` |
//! | Concurrent edits | `conflicts` | `history` |
//! | Retention and erasure | `expiry` | `holds`, `stored`, `erased_entries` |
//! | Names that users type | `names` | `office_names` |

pub mod adoption;
pub mod bookings;
pub mod collisions;
pub mod conflicts;
pub mod effective;
pub mod erased_entries;
pub mod expiry;
pub mod four_eyes;
pub mod history;
pub mod holds;
pub mod invitations;
pub mod invited;
pub mod lifecycle;
pub mod meeting_rooms;
pub mod meetings;
pub mod names;
pub mod office_names;
pub mod periods;
pub mod permissions;
pub mod policies;
pub mod privacy;
pub mod record;
pub mod removed_guests;
pub mod requests;
pub mod room_status;
pub mod room_zones;
pub mod series_parts;
pub mod side_approval;
pub mod staff;
pub mod stored;
pub mod succession;
pub mod wanted;
