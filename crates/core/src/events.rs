//! What an event says: JSCalendar as fields, and the fields in Automerge; where events are; policies as events.

pub mod address;
pub mod attachments;
pub(crate) mod calendar_object;
pub(crate) mod document;
pub mod event;
pub(crate) mod exclusions;
pub(crate) mod names;
pub(crate) mod overrides;
pub(crate) mod parsed;
pub(crate) mod participant;
pub(crate) mod people;
pub(crate) mod place;
pub mod policy;
pub(crate) mod policy_terms;
pub(crate) mod privacy;
pub(crate) mod property;
pub(crate) mod schedule;
pub mod scheduling;
pub(crate) mod series_edit;
pub(crate) mod status;
pub(crate) mod text;
pub(crate) mod time_fields;
