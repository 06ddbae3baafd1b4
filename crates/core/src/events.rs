//! What an event says: JSCalendar as fields, and the fields in Automerge; where events are; policies as events.

pub mod address;
pub(crate) mod document;
pub mod event;
pub(crate) mod names;
pub(crate) mod people;
pub(crate) mod place;
pub mod policy;
pub(crate) mod property;
pub(crate) mod zone;
