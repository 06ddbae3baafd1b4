//! Every way out to external systems. The core says what is to be tried, and when; here it is tried once, and said what
//! came of it. Nothing is kept here but connections and the attempt log: whatever is lost, the core tries again.
//!
//! A target's URL says what kind of system it is (see [`check`]).
//!
//! | module | what is there |
//! |---|---|
//! | `deliverer` | carries out what the core asks for, each attempt in a task of its own |
//! | `attempt_log` | each subscription's recent attempts |
//! | `system` | which kind a target is; all kinds side by side |
//! | `webhook`, `brokers`, `mail`, `published`, `folder` | a module for each kind: one attempt in, a confirmation or an error out |
//! | [`error`], `outcome` | typed failures and whether to retry them; their conversion for the core |
//! | `mirror` | keeps a calendar elsewhere in step, both ways, whoever serves it |
//! | `remote`, `caldav`, `cloud` | what that asks of a server; how CalDAV does it; how Microsoft and Google do |
//! | `import` | what is read of systems, on its way to the core |
//! | `http`, `proxy`, `tls`, `oauth` | the client of those that speak HTTP |
//! | `target`, `address`, `report`, `reach`, `envelope` | what all have in common: invalid targets, reports, which addresses are allowed, the CloudEvent |
//! | `compat` | wrappers for released items |

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod address;
mod attempt_log;
mod brokers;
mod caldav;
mod cloud;
mod compat;
mod copy_mark;
mod deliverer;
mod envelope;
pub mod error;
mod folder;
mod http;
mod import;
mod mail;
mod mirror;
mod oauth;
mod outcome;
mod proxy;
mod published;
mod reach;
mod remote;
mod report;
mod resumed;
mod system;
mod target;
#[cfg(feature = "testing")]
#[doc(hidden)]
pub mod testing;
mod tls;
mod webhook;

pub use deliverer::{Deliverer, Notified};
pub use error::{DeliveryError, Retry};
pub use http::Http;
#[cfg(feature = "fuzzing")]
#[doc(hidden)]
pub use mail::apply_mail_reply;
pub use reach::Reach;
pub use report::Report;
pub use system::{body, check, is_read_only, shown};
pub use target::TargetError;
