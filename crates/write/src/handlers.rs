//! The commands that write, as functions over a [`Transaction`](crate::transaction::Transaction).
//!
//! `events` writes one event, with the steps in `adoption` and `rooms`. Most other commands build on it.

mod adoption;
pub mod bookings;
pub mod conflicts;
pub mod ended_conflicts;
pub mod erasure;
pub mod events;
pub mod external;
pub mod meetings;
mod namesakes;
pub mod network;
pub mod policies;
pub mod policy_form;
pub mod publications;
pub mod rooms;
pub mod seen_fields;
pub mod series;
pub mod side_approval;
mod stored;
pub mod undo;
