//! IDs, time, errors, actors and the storage interface.

pub(crate) mod account;
pub(crate) mod actor;
pub(crate) mod capacity;
pub(crate) mod codec;
pub mod disk;
pub(crate) mod error;
pub(crate) mod field;
pub mod ids;
pub mod level;
#[cfg(not(feature = "mutations"))]
#[allow(unreachable_pub)]
pub(crate) mod mutation;
#[cfg(feature = "mutations")]
pub mod mutation;
pub(crate) mod names;
pub(crate) mod person;
mod schema;
pub mod time;
