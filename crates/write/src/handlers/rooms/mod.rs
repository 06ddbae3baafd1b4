//! Resources, and the claims on them that follow from events.

pub mod booker_note;
pub mod claims;
pub(crate) mod continuations;
mod extensions;
pub(crate) mod meeting_rooms;
pub(crate) mod reconcile;
pub mod resources;
