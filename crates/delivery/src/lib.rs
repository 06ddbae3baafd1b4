//! Connectors that deliver Fasti's events to external systems, and import the changes that users make there.
//!
//! A subscription's target selects a webhook, a message broker, a synced calendar, a read-only feed, email or a
//! directory.
//!
//! The core schedules attempts and retries. A [`Deliverer`] runs each attempt once, and returns the outcome as a
//! [`Report`]. This crate has no durable queue: if an attempt is lost in a crash, the core retries it.
//!
//! [`check`] validates a target without contacting it, and [`Reach`] restricts the addresses that it may use.
//!
//! | Module | Job |
//! |---|---|
//! | `deliverer` | Runs each attempt in its own task |
//! | `system` | Selects a target's connector |
//! | `webhook`, `brokers`, `folder` | Connectors that turn an attempt into a confirmation or an error |
//! | `add_ons` | Mail, synced calendars and feeds, which need the default feature `add-ons` |
//!
//! Mail is in `fasti-mail`, and synced calendars and feeds are in `fasti-connectors`. All connectors share the HTTP
//! client and the errors of `fasti-outbound`.

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod add_ons;
mod brokers;
mod deliverer;
mod folder;
mod system;
mod webhook;

#[cfg(feature = "add-ons")]
pub use add_ons::Notified;
#[cfg(all(feature = "add-ons", feature = "fuzzing"))]
#[doc(hidden)]
pub use add_ons::apply_mail_reply;
pub use deliverer::Deliverer;
pub use fasti_outbound::error;
pub use fasti_outbound::error::{DeliveryError, Retry};
pub use fasti_outbound::http::Http;
pub use fasti_outbound::reach::Reach;
pub use fasti_outbound::report::Report;
pub use fasti_outbound::target::TargetError;
#[cfg(feature = "testing")]
#[doc(hidden)]
pub use fasti_outbound::testing;
pub use system::{body, check, is_read_only, shown};
