//! The paths and wrappers of released items. Code in this crate uses the real paths.

pub mod approval;
pub mod command;
mod commands;
pub mod domain;
pub mod reader;
pub mod scheduling;

pub use self::reader::Reader;
#[cfg(feature = "mutations")]
pub use crate::base::mutation;
pub use crate::base::{disk, ids, level, time};
pub use crate::events::collection;
pub use crate::events::{address, attachments, event};
pub use crate::machine::{backup, step};
pub use crate::query::report::proof;
pub use crate::replication::bodies::{receipts, resource, retention};
pub use crate::replication::gossip::{message, overlay};
pub use crate::replication::log::{entry, row};
pub use crate::replication::membership::{join, ticket};
pub use crate::replication::{log, notice, statement};
