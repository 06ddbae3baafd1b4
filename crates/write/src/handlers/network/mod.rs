//! Founding a network, and changing its members and its feature level.

pub(crate) mod found;
pub mod levels;
pub mod members;
