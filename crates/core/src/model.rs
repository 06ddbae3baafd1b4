//! Request and response types, one file per subject. `command` pairs each request with its response.
//!
//! The doc comments of types that derive `JsonSchema` appear in the OpenAPI description.

#[macro_use]
mod request;

pub(crate) mod access;
pub(crate) mod approver_duties;
pub(crate) mod bookings;
mod caldav;
mod cards;
mod collisions;
pub mod command;
mod confirmations;
mod conflicts;
mod copies;
pub(crate) mod decisions;
mod deliveries;
mod events;
pub(crate) mod evidence;
mod file_import;
mod history;
pub(crate) mod lists;
mod members;
mod merges;
pub(crate) mod network_document;
mod plans;
mod policies;
pub(crate) mod policy_index;
pub(crate) mod read_cache;
pub(crate) mod read_plan;
pub(crate) mod receipt_proof;
mod report;
pub(crate) mod report_rules;
mod retention;
mod schemas;
mod stage;
mod status;
pub(crate) mod status_words;
pub(crate) mod systems;
mod term_edits;
mod timeline;
mod users;
mod versions;

pub use bookings::*;
pub use caldav::*;
pub use cards::*;
pub use collisions::*;
pub use confirmations::*;
pub use conflicts::*;
pub use copies::*;
pub use deliveries::*;
pub use events::*;
pub use file_import::*;
pub use history::*;
pub use members::*;
pub use plans::*;
pub use policies::*;
pub use report::*;
pub use request::{Act, Right};
pub use retention::*;
pub use stage::*;
pub use status::*;
pub use term_edits::*;
pub use timeline::*;
pub use users::*;
pub use versions::*;
