//! The requests that a node accepts, and the response to each.

pub use crate::model::command::compat::{Answer, Command, Reply, Request};
pub use crate::model::command::*;
