//! The requests that a node accepts, and the response to each.
//!
//! Each request is a struct that implements [`Request`], which names its response type. [`Command`] and [`Answer`]
//! carry any request and response to and from the core. A request's [`Right`] is the minimum role that the office
//! needs.

pub use crate::model::command::compat::{Answer, Command, Reply, Request};
pub use crate::model::command::*;
