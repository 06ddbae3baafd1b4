//! Remembers failed user notices, which are not deliveries and so do not affect a subscription's state.
//!
//! Such notices are plain messages to this office's own people, about a decision or a duty. A recent failure appears as a
//! warning.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use fasti_outbound::error::DeliveryError;

/// A notice is retried at least hourly while it is due, so an older failure no longer matters.
const AGE_MAX: Duration = Duration::from_hours(2);

/// The last failure by recipient, of which there is at most one per user.
#[derive(Default)]
pub(super) struct UnsentNotices(Mutex<BTreeMap<String, Failure>>);

struct Failure {
    at: Instant,
    error: String,
}

impl Failure {
    fn is_recent(&self) -> bool {
        self.at.elapsed() < AGE_MAX
    }
}

impl UnsentNotices {
    pub(super) fn note(&self, recipient: &str, result: &Result<(), DeliveryError>) {
        let mut failures = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        failures.retain(|other, failure| other != recipient && failure.is_recent());
        if let Err(error) = result {
            failures.insert(
                recipient.to_owned(),
                Failure { at: Instant::now(), error: error.to_string() },
            );
        }
    }

    pub(super) fn warning(&self) -> Option<String> {
        let failures = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let (recipient, Failure { error, .. }) =
            failures.iter().find(|(_, failure)| failure.is_recent())?;
        Some(format!("cannot mail duties to {recipient}: {error}"))
    }
}
