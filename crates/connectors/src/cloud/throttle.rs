//! Exponential backoff for all requests to a calendar, once its service reports a rate limit.

use std::time::Duration;

use fasti_outbound::error::{DeliveryError, ResponseSummary, Retry};
use fasti_outbound::http::Answer;
use hyper::StatusCode;
use serde_json::Value;
use tokio::time::Instant;

/// Google's quota guide suggests doubling from one second up to 64.
const DOUBLINGS_MAX: u32 = 6;
const RETRY_AFTER_MAX: Duration = Duration::from_secs(600);
/// The reasons with which Google's status 403 means a limit, not a missing permission.
const REASONS: [&str; 4] =
    ["rateLimitExceeded", "userRateLimitExceeded", "quotaExceeded", "dailyLimitExceeded"];

#[derive(Default)]
pub(super) struct Throttle {
    /// Pauses since the last accepted request.
    pauses: u32,
    /// The end of the latest pause, and the response that caused it.
    pause: Option<(Instant, ResponseSummary)>,
}

impl Throttle {
    /// Fails during a pause.
    pub(super) fn check(&self, now: Instant) -> Result<(), DeliveryError> {
        match &self.pause {
            Some((until, response)) if *until > now => Err(DeliveryError::Status {
                response: response.clone(),
                retry_after: Some(*until - now),
            }),
            _ => Ok(()),
        }
    }

    /// Starts a pause and fails if the response reports a limit.
    pub(super) fn note(&mut self, answer: &Answer, now: Instant) -> Result<(), DeliveryError> {
        // Requests that were in flight when a pause began neither extend nor end it.
        let is_paused = self.check(now).is_err();
        if !is_limit(answer) {
            if !is_paused {
                *self = Self::default();
            }
            return Ok(());
        }
        if !is_paused {
            let delay = match answer.error().retry() {
                Retry::After(delay) => delay.clamp(Duration::from_secs(1), RETRY_AFTER_MAX),
                _ => Duration::from_secs(1 << self.pauses.min(DOUBLINGS_MAX)) + jitter(),
            };
            let detail = "rate limit exceeded; Fasti is backing off".to_owned();
            self.pause = Some((now + delay, ResponseSummary { status: answer.status, detail }));
            self.pauses = self.pauses.saturating_add(1);
        }
        self.check(now)
    }
}

fn is_limit(answer: &Answer) -> bool {
    let names_limit = |body: Value| {
        let mut errors = body["error"]["errors"].as_array().into_iter().flatten();
        errors.any(|error| REASONS.iter().any(|reason| error["reason"] == *reason))
    };
    match answer.status {
        StatusCode::TOO_MANY_REQUESTS => true,
        StatusCode::FORBIDDEN => serde_json::from_slice(&answer.body).is_ok_and(names_limit),
        _ => false,
    }
}

/// Under a second, so that subscriptions with a common quota do not retry together.
fn jitter() -> Duration {
    Duration::from_millis(fastrand::u64(..1000))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn forbidden(reason: &str) -> Answer {
        let body = serde_json::json!({ "error": { "errors": [{ "reason": reason }] } });
        Answer {
            status: StatusCode::FORBIDDEN,
            headers: Default::default(),
            body: body.to_string().into(),
        }
    }

    #[test]
    fn pauses_double_up_to_a_minute_and_reset_after_another_response() {
        let (mut throttle, mut now) = (Throttle::default(), Instant::now());
        let mut respond = |reason: &str| {
            let error = throttle.note(&forbidden(reason), now).err()?;
            let Retry::After(delay) = error.retry() else { return None };
            assert!(throttle.check(now + delay / 2).is_err());
            now += delay;
            Some(delay.as_secs())
        };
        let pauses = [(); 8].map(|()| respond("rateLimitExceeded").unwrap());
        assert_eq!(pauses, [1, 2, 4, 8, 16, 32, 64, 64]);
        assert_eq!(respond("forbiddenForNonOrganizer"), None);
        assert_eq!(respond("quotaExceeded"), Some(1));
    }
}
