//! The signed log, its members, and the gossip that replicates it.

#![cfg_attr(test, allow(clippy::unwrap_used))]

pub mod bodies;
pub mod gossip;
pub mod log;
pub mod membership;
pub mod notice;
pub mod replica;
pub mod statement;
