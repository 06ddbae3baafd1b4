//! What people and programs ask to be written.

pub mod approval;
pub(crate) mod calendar;
pub mod collection;
pub(crate) mod conflict;
mod erase;
pub(crate) mod erase_person;
mod expiry;
pub(crate) mod follow;
pub(crate) mod import;
mod invite;
pub(crate) mod keep;
pub(crate) mod levels;
pub(crate) mod members;
pub(crate) mod plan;
pub(crate) mod reserve;
mod split;
pub(crate) mod sweep;
pub(crate) mod undo;
