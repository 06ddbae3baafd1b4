//! The log: entries, how they lie on each other and on the disk, and chunks cut from them. Knows no calendar.

pub(crate) mod block;
mod chunks;
pub mod entry;
pub(crate) mod graph;
mod hashes;
pub(crate) mod read;
pub mod row;
pub(crate) mod writer;

pub use chunks::*;
pub use graph::Wanted;
pub(crate) use read::replaced_bodies;
pub use read::{Entries, count, row};
