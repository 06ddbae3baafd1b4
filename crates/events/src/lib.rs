//! What an event says: JSCalendar as fields, and the fields in Automerge; where events are.

#![cfg_attr(test, allow(clippy::unwrap_used))]

pub mod address;
pub mod attachments;
pub mod calendar_object;
pub mod collection;
pub mod document;
pub mod edit_note;
pub mod event;
pub mod meeting;
pub mod merge;
pub mod origin;
pub mod overrides;
pub mod overwrite;
pub mod parsed;
pub mod participant;
pub mod people;
pub mod personal;
pub mod place;
pub mod policy_terms;
pub mod privacy;
pub mod property;
pub mod responses;
pub mod room_label;
pub mod schedule;
pub mod schedule_input;
pub mod scheduling;
pub mod series_edit;
pub mod series_move;
pub mod status;
pub mod text;
pub mod time_fields;
pub mod timing;
