//! The requests that a node accepts, and the response to each.
//!
//! Each request is a struct that implements [`Request`], which names its response type. [`Command`] and [`Answer`]
//! carry any request and response to and from the core. A request's [`Right`] is the minimum role that the office
//! needs.
//!
//! For example, [`Put`] writes an event, [`Event`] reads one, and [`Approve`] approves a policy. Wrappers change how a
//! request runs: [`Once`] makes it safe to retry, [`WithReason`] records a reason, [`WithEffects`] reports its effects
//! on policies, and [`DryRun`] predicts its response without writing.

pub use crate::model::command::compat::{Answer, Command, Reply};
pub use crate::model::command::*;
