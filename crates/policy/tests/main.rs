//! The rules for policies, checked against the manual. Each module names the pages that its expected values come from.
#![allow(clippy::unwrap_used)]

mod amendments;
mod carrying;
mod duties;
mod last_sent;
mod meetings;
mod merge_shapes;
mod publications;
mod support;
mod timelines;
mod write_backs;
