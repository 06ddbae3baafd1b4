//! IDs, time, errors, actors and the storage interface.

#![cfg_attr(test, allow(clippy::unwrap_used))]

pub mod account;
pub mod actor;
pub mod capacity;
pub mod codec;
pub mod disk;
pub mod error;
pub mod field;
pub mod ids;
pub mod level;
pub mod mutation;
pub mod names;
pub mod person;
mod schema;
pub mod time;
