//! The parts of a running node.

pub(crate) mod certificate;
pub(crate) mod chunks;
pub(crate) mod effects;
pub(crate) mod engine;
pub(crate) mod http;
mod joins;
pub(crate) mod keeper;
mod membership;
pub(crate) mod notices;
pub(crate) mod renewal;
pub(crate) mod services;
pub(crate) mod successor;
pub(crate) mod system_log;
