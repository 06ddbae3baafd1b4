//! What every request passes: who asks, what browsers may be made to do, and what is written of it in the audit log.

pub(crate) mod audit;
pub(crate) mod audit_log;
pub(crate) mod auth;
pub(crate) mod browser;
pub(crate) mod cookie;
pub(crate) mod private_access;
