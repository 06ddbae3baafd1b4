//! The server and its services in memory, for tests that bring their own core.

mod in_memory;
mod services;

pub use self::in_memory::{InMemoryServer, NetworkConnection};
pub use self::services::{MemoryAccess, services};
