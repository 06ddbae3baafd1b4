//! The middleware for every request: authentication, cross-origin checks and the audit log.

pub(crate) mod audit;
pub(crate) mod audit_log;
pub(crate) mod auth;
pub(crate) mod browser;
pub(crate) mod cookie;
pub(crate) mod private_access;
pub(crate) mod restored;
