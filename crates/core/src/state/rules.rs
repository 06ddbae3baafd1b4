//! Rules that read the log and the calendar state, and change neither.

pub(crate) mod adoption;
pub(crate) mod bookings;
pub(crate) mod collisions;
pub(crate) mod conflicts;
pub(crate) mod effective;
pub(crate) mod expiry;
pub(crate) mod four_eyes;
pub(crate) mod history;
pub(crate) mod hold_aliases;
pub(crate) mod holds;
pub(crate) mod invitations;
pub(crate) mod lifecycle;
pub(crate) mod meeting_rooms;
pub(crate) mod meetings;
pub mod names;
pub(crate) mod office_names;
pub(crate) mod permissions;
pub(crate) mod policies;
pub(crate) mod privacy;
pub(crate) mod record;
pub(crate) mod room_status;
pub(crate) mod room_zones;
pub(crate) mod side_approval;
pub(crate) mod staff;
pub(crate) mod succession;
pub(crate) mod wanted;
