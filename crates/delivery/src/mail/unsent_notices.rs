//! Remembers failed notices, which are not deliveries and so do not affect a subscription's state.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use crate::error::DeliveryError;

/// A notice is retried at least hourly while it is due, so an older failure no longer matters.
const AGE_MAX: Duration = Duration::from_hours(2);

/// The last failure by recipient, of which there is at most one per user.
#[derive(Default)]
pub(super) struct UnsentNotices(Mutex<BTreeMap<String, (Instant, String)>>);

impl UnsentNotices {
    pub(super) fn note(&self, recipient: &str, result: &Result<(), DeliveryError>) {
        let mut failures = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        failures.retain(|other, (time, _)| other != recipient && time.elapsed() < AGE_MAX);
        if let Err(error) = result {
            failures.insert(recipient.to_owned(), (Instant::now(), error.to_string()));
        }
    }

    pub(super) fn warning(&self) -> Option<String> {
        let failures = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let (recipient, (_, error)) =
            failures.iter().find(|(_, (time, _))| time.elapsed() < AGE_MAX)?;
        Some(format!("cannot mail duties to {recipient}: {error}"))
    }
}
