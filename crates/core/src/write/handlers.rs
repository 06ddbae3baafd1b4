//! The commands that write, as functions over a [`Transaction`](crate::write::transaction::Transaction).
//!
//! `events` writes one event, with the steps in `adoption` and `rooms`. Most other commands build on it.

mod adoption;
pub(crate) mod bookings;
pub(crate) mod conflicts;
pub(crate) mod ended_conflicts;
pub(crate) mod erasure;
pub(crate) mod events;
pub(crate) mod external;
pub(crate) mod meetings;
pub(crate) mod network;
pub(crate) mod policies;
pub(crate) mod publications;
pub(crate) mod rooms;
pub(crate) mod side_approval;
mod stored;
pub(crate) mod undo;
