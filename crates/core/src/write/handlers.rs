//! The commands that write, as functions over a [`Transaction`](crate::write::transaction::Transaction).

pub(crate) mod approvals;
pub(crate) mod attachments;
pub(crate) mod bookings;
pub(crate) mod caldav;
pub(crate) mod claims;
pub(crate) mod conflicts;
pub(crate) mod erase;
pub(crate) mod erase_person;
pub(crate) mod events;
pub(crate) mod file_import;
pub(crate) mod found;
pub(crate) mod import;
pub(crate) mod levels;
mod meeting_rooms;
pub(crate) mod members;
pub(crate) mod plan;
mod publisher;
mod reconcile;
pub(crate) mod resources;
pub(crate) mod retention;
pub(crate) mod settings;
pub(crate) mod sign_off;
pub(crate) mod split;
mod submission;
pub(crate) mod sweep;
pub(crate) mod undo;
pub(crate) mod write_back;
