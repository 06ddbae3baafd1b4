//! The log: signed entries, their causal graph, their storage, and the chunks in which they are served. It knows
//! nothing about calendars.

pub mod block;
mod chunks;
pub mod entry;
pub mod graph;
mod hashes;
pub mod read;
pub mod row;
pub mod writer;

pub use chunks::*;
pub use graph::Wanted;
pub use read::replaced_bodies;
pub use read::{Entries, count, row};
