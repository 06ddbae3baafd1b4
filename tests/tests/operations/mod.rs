//! Running and monitoring a node.

mod daemon;
#[cfg(target_os = "linux")]
mod descriptors;
pub(crate) mod doctor;
mod entry_log;
pub(crate) mod health;
mod memory;
mod monitoring;
#[cfg(target_os = "linux")]
mod network_document;
#[cfg(target_os = "linux")]
mod ports;
