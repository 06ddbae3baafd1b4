//! The state that a log's accepted entries produce, and the rules that read it.
//!
//! It owns [`CalendarState`] with its rows on disk, and every rule that a read and a write must apply alike. A [`State`] pairs
//! the calendars with their log.
//!
//! # Invariants
//! - An event depends only on the accepted entries about it, applied in any causal order.
//! - [`rules`] change nothing, and no function here appends to the log.
//! - Only [`present`] chooses the version of an event that an outlet gets.
//! - A cache changes no result.
//!
//! # Modules
//! Each module uses only those in earlier rows.
//!
//! | Modules | Content |
//! |---|---|
//! | `approvals`, `retention`, `settings` | The statements that a node keeps in memory |
//! | `caching` | The switch with which tests turn the caches off |
//! | [`present`] | The version and the fields that each outlet sees |
//! | [`calendars`] | [`CalendarState`], its components and their rows |
//! | [`rules`] | Policies' records, permissions, conflicts, bookings and expiry |
//! | [`derive`] | The work at the end of a step: the change feed and the stored versions |
//! | `snapshot` | The part of a policy's record that effects compare |
//! | `backup` | The rows that a restored or copied node keeps |

#![allow(rustdoc::private_intra_doc_links, reason = "only Fasti's own crates use this one")]

pub mod approvals;
pub mod backup;
pub mod caching;
pub mod calendars;
pub mod derive;
pub mod present;
pub mod retention;
pub mod rules;
pub mod settings;
pub mod snapshot;

pub use calendars::CalendarState;
pub use calendars::state::State;
