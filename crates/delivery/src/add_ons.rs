//! The connectors that need the feature `add-ons`: mail, synced calendars and feeds.
//!
//! `present` and `absent` have the same interface, and the rest of the crate uses only that.

#[cfg(not(feature = "add-ons"))]
mod absent;
#[cfg(feature = "add-ons")]
mod notices;
#[cfg(feature = "add-ons")]
mod present;

#[cfg(all(feature = "add-ons", feature = "fuzzing"))]
pub use fasti_mail::apply_mail_reply;

#[cfg(not(feature = "add-ons"))]
pub(crate) use self::absent::{AddOn, body, require};
#[cfg(feature = "add-ons")]
pub use self::notices::Notified;
#[cfg(feature = "add-ons")]
pub(crate) use self::present::{AddOn, body, require};
