//! Erasure, retention periods and legal holds.

pub mod erase;
pub mod erase_person;
mod hold_edits;
pub mod plan;
pub mod retention;
pub mod rewrite;
pub mod sweep;
