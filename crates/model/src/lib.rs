//! The requests that a Fasti node accepts, and their responses. It is the lowest of the core's seven crates.
//!
//! It owns the types that cross the core's boundary, or that several of its crates share. [`command`] pairs each request with
//! its response, and re-exports their types for programs that embed a node.
//!
//! # Invariants
//! - It runs no request, and knows no calendar state.
//! - The doc comments of types that derive `JsonSchema` appear in the OpenAPI description.
//! - Postcard numbers variants and fields by position, so those of a stored or signed type keep their order.
//! - A response that may grow makes embedding programs write `..` in its patterns. `#[non_exhaustive]` would also stop the core's
//!   other crates from building it, so a struct that they build has a hidden field, `_non_exhaustive`, instead.
//!
//! # Modules
//! | Subject | Modules |
//! |---|---|
//! | Requests in general | [`command`], `request`, `lists`, `schemas` |
//! | Events | `events`, `history`, `caldav`, `file_import`, `copies` |
//! | Policies | `policies`, `policy_acts`, `term_edits`, `stage`, `timeline`, `versions`, `decisions`, `approver_duties`, `status_words` |
//! | Conflicts | `conflicts`, `cards`, `merges` |
//! | Rooms | `bookings`, `collisions` |
//! | Reports and proofs | `report`, `report_rules`, `evidence`, `confirmations`, `receipt_proof` |
//! | Reads on another thread | `read_plan`, `read_cache`, `policy_index`, `network_document` |
//! | External systems | `systems`, `deliveries` |
//! | Offices and users | `members`, `status`, `users`, `access` |
//! | Retention and erasure | `retention`, `plans` |

#![allow(rustdoc::private_intra_doc_links, reason = "only Fasti's own crates use this one")]

#[macro_use]
mod request;

pub mod access;
pub mod approver_duties;
pub mod bookings;
mod caldav;
mod cards;
mod collisions;
pub mod command;
mod confirmations;
mod conflicts;
mod copies;
pub mod decisions;
mod deliveries;
mod events;
pub mod evidence;
mod file_import;
mod history;
pub mod lists;
mod members;
mod merges;
pub mod network_document;
mod plans;
mod policies;
mod policy_acts;
pub mod policy_index;
pub mod read_cache;
pub mod read_plan;
pub mod receipt_proof;
mod report;
pub mod report_rules;
mod retention;
mod schemas;
mod stage;
mod status;
pub mod status_words;
pub mod systems;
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
pub use policy_acts::*;
pub use report::*;
pub use request::{Act, Right};
pub use retention::*;
pub use stage::*;
pub use status::*;
pub use term_edits::*;
pub use timeline::*;
pub use users::*;
pub use versions::*;
