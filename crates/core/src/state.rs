//! The calendar state that a node derives from the log.

pub(crate) mod documents;
pub(crate) mod rows;
