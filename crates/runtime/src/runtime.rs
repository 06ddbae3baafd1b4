//! A running node: the engine, its services and its background tasks. [`crate::embed`] is the public interface.
//!
//! ```text
//!  api ──requests──►
//!                    engine (core, store) ──► effects: replies, pushes, chunks, deliveries
//!  net ───events───►
//! ```
//!
//! The engine has its own thread. The API, the network and deliveries are tasks on the node's own Tokio runtime,
//! so they all end with the node.

mod certificate;
mod chunks;
pub(crate) mod config;
mod effects;
mod engine;
mod entry_log;
pub(crate) mod error;
mod http;
mod introductions;
mod joins;
mod keeper;
mod network_file;
mod node;
#[cfg(feature = "add-ons")]
mod notices;
mod office_zone;
mod open;
pub(crate) mod preflight;
mod renewal;
mod requests;
mod search;
mod services;
mod successor;
mod system_log;
mod transfers;

pub use node::{DaemonOptions, SPAN_TARGET};
pub(crate) use node::{Started, spawn};
