//! The log: entries, how they lie on each other and on the disk, and chunks cut from them. Knows no calendar.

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
