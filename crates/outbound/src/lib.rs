//! The parts that all connections to external systems share. `fasti-delivery`, `fasti-mail` and `fasti-connectors`
//! build on it.
//!
//! | Module | Job |
//! |---|---|
//! | [`target`], [`address`], [`reach`] | Parse and validate targets and their addresses |
//! | [`http`], `proxy`, [`tls`], [`oauth`], [`dial`] | The HTTP client, and connections for other protocols |
//! | [`file_access`] | File operations with a timeout |
//! | [`envelope`], [`digest`] | Encode a delivery as a CloudEvent, and derive identifiers |
//! | [`error`], [`outcome`] | Typed errors, their retry policy, and their conversion for the core |
//! | [`attempt_log`] | Each subscription's recent attempts |
//! | [`import`], [`report`] | Pass imported changes and outcomes to the core |

#![cfg_attr(test, allow(clippy::unwrap_used))]

pub mod address;
pub mod attempt_log;
pub mod dial;
pub mod digest;
pub mod envelope;
pub mod error;
pub mod file_access;
pub mod http;
pub mod import;
pub mod oauth;
pub mod outcome;
mod proxy;
pub mod reach;
pub mod report;
pub mod target;
#[cfg(feature = "testing")]
#[doc(hidden)]
pub mod testing;
pub mod tls;
