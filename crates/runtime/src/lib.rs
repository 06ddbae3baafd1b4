//! A Fasti node as a library, without the command line and the demo.
//!
//! Fasti replicates calendars between the offices of a network. Each office runs a node, which stores its key and
//! database in a *data directory*, syncs with its peers, and delivers changes to external systems. To run one in your
//! program, start with [`embed`]. To find a node that runs in another process, read its [`NodeFile`].
//!
//! | Module | Job |
//! |---|---|
//! | `folder` | The data directory: its secrets, its backups, and the running node's address |
//! | `stored` | The migration of files that only earlier releases wrote |
//! | `runtime` | The engine, services and background tasks of a running node |
//! | [`embed`] | The API that creates, starts and stops a node |
//! | `program` | The additions to that API for the `fasti` program |
//!
//! Only [`embed`] and [`NodeFile`] keep their interface across releases. `fasti-node` re-exports both.
//!
//! The feature `full` adds delivery to RabbitMQ, NATS and Kafka, and the encryption of backups for the `fasti` program.
//!
//! The crate logs through `tracing`, with targets such as `fasti_runtime::runtime::engine`. The filter `fasti=info` covers
//! all of Fasti's crates.

#![cfg_attr(
    not(feature = "add-ons"),
    allow(dead_code, reason = "helpers that only the add-ons call")
)]

pub mod embed;
#[doc(hidden)]
pub mod folder;
#[doc(hidden)]
pub mod program;
mod runtime;
mod stored;

#[doc(inline)]
pub use folder::NodeFile;
