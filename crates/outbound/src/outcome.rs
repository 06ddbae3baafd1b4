//! The result of an attempt, and its only conversion into the core's [`Outcome`].

use fasti_model::systems::{Outcome, TargetKind};
use futures::future::BoxFuture;

use crate::error::{DeliveryError, Retry};

/// The future of a request.
pub type Pending<'a, T> = BoxFuture<'a, Result<T, DeliveryError>>;

/// A system's confirmation of a delivery.
#[derive(Debug, Default)]
pub struct Confirmation {
    /// The version that the system reports having applied.
    pub applied: Option<String>,
    /// State that the next delivery of the event needs.
    pub receipt: Vec<u8>,
    /// The system does not take this event, so it was not sent and is not confirmed.
    pub is_skipped: bool,
    /// The status of a webhook's response.
    pub http_status: Option<u16>,
    /// Whether the body of that response contradicts its status.
    pub reports_error: bool,
    /// Whether that body is a web page or a feed.
    pub is_document: bool,
}

/// Converts the result of an attempt at this kind of target for the core.
pub fn outcome(result: Result<Confirmation, DeliveryError>, kind: Option<TargetKind>) -> Outcome {
    let error = match result {
        Ok(Confirmation { receipt, is_skipped: true, .. }) => return Outcome::Skipped { receipt },
        Ok(Confirmation { applied, receipt, .. }) => {
            return Outcome::Confirmed { applied, receipt };
        }
        Err(error) => error,
    };

    let reason = error.to_string();
    let retry_after = match error.retry() {
        Retry::Backoff => None,
        Retry::After(delay) => Some(u64::try_from(delay.as_micros()).unwrap_or(u64::MAX)),
        Retry::Never => return Outcome::Gone { reason },
    };

    // A broker keeps its messages in order, and a calendar's writes are conditional.
    if kind == Some(TargetKind::Webhook) && error.leaves_request_open() {
        Outcome::Open { reason, retry_after }
    } else {
        Outcome::Failed { reason, retry_after }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use hyper::StatusCode;

    use super::*;
    use crate::error::{OAuthError, ResponseSummary};

    fn status(status: StatusCode, retry_after: Option<Duration>) -> DeliveryError {
        let response = ResponseSummary { status, detail: String::new() };
        DeliveryError::Status { response, retry_after }
    }

    fn of_webhook(error: DeliveryError) -> Outcome {
        outcome(Err(error), Some(TargetKind::Webhook))
    }

    fn failed(reason: &str, retry_after: Option<u64>) -> Outcome {
        Outcome::Failed { reason: reason.into(), retry_after }
    }

    #[test]
    fn a_requested_delay_reaches_the_core_in_microseconds() {
        let throttled = |delay| of_webhook(status(StatusCode::TOO_MANY_REQUESTS, delay));
        let reason = "429 Too Many Requests";
        assert_eq!(throttled(None), failed(reason, None));
        assert_eq!(throttled(Some(Duration::from_secs(2))), failed(reason, Some(2_000_000)));
        assert_eq!(throttled(Some(Duration::MAX)), failed(reason, Some(u64::MAX)));
    }

    #[test]
    fn only_a_webhook_that_is_gone_ends_the_subscription() {
        let response = ResponseSummary { status: StatusCode::GONE, detail: "closed".into() };
        let gone = Outcome::Gone { reason: "410 Gone: closed".into() };
        assert_eq!(of_webhook(DeliveryError::Gone(response)), gone);

        // From a calendar or a token endpoint, the status concerns one resource.
        let error = status(StatusCode::GONE, None);
        assert_eq!(of_webhook(error.clone()), failed("410 Gone", None));
        let endpoint = Box::new("https://example.org/token".parse().unwrap());
        let token = OAuthError::Endpoint { endpoint, error: Box::new(error) };
        let reason = "cannot get an OAuth token from https://example.org/token: 410 Gone";
        assert_eq!(of_webhook(token.into()), failed(reason, None));
    }

    #[test]
    fn only_a_webhooks_own_request_stays_open() {
        let timeout = DeliveryError::Timeout(Duration::from_secs(15));
        for error in [timeout, status(StatusCode::BAD_GATEWAY, None)] {
            assert!(matches!(of_webhook(error.clone()), Outcome::Open { .. }), "{error}");

            for kind in [TargetKind::Kafka, TargetKind::CalDav] {
                assert!(matches!(outcome(Err(error.clone()), Some(kind)), Outcome::Failed { .. }));
            }
            let endpoint = Box::new("https://example.org/token".parse().unwrap());
            let token = OAuthError::Endpoint { endpoint, error: Box::new(error) };
            assert!(matches!(of_webhook(token.into()), Outcome::Failed { .. }));
        }
    }
}
