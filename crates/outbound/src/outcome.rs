//! The result of an attempt, and its only conversion into the core's [`Outcome`].

use fasti_core::internal::WEB_PAGE;
use fasti_core::outbox::Outcome;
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

/// Converts an attempt's result for the core.
pub fn outcome(result: Result<Confirmation, DeliveryError>) -> Outcome {
    let error = match result {
        Ok(Confirmation { receipt, is_skipped: true, .. }) => return Outcome::Skipped { receipt },
        Ok(Confirmation { applied, receipt, is_document, .. }) => {
            let applied = if is_document { Some(WEB_PAGE.to_owned()) } else { applied };
            return Outcome::Confirmed { applied, receipt };
        }
        Err(error) => error,
    };
    let reason = error.to_string();
    match error.retry() {
        Retry::Backoff => Outcome::Failed { reason, retry_after: None },
        Retry::After(delay) => {
            let micros = u64::try_from(delay.as_micros()).unwrap_or(u64::MAX);
            Outcome::Failed { reason, retry_after: Some(micros) }
        }
        Retry::Never => Outcome::Gone { reason },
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

    fn failed(reason: &str, retry_after: Option<u64>) -> Outcome {
        Outcome::Failed { reason: reason.into(), retry_after }
    }

    #[test]
    fn a_requested_delay_reaches_the_core_in_microseconds() {
        let throttled = |delay| outcome(Err(status(StatusCode::TOO_MANY_REQUESTS, delay)));
        let reason = "429 Too Many Requests";
        assert_eq!(throttled(None), failed(reason, None));
        assert_eq!(throttled(Some(Duration::from_secs(2))), failed(reason, Some(2_000_000)));
        assert_eq!(throttled(Some(Duration::MAX)), failed(reason, Some(u64::MAX)));
    }

    #[test]
    fn only_a_webhook_that_is_gone_ends_the_subscription() {
        let response = ResponseSummary { status: StatusCode::GONE, detail: "closed".into() };
        let gone = Outcome::Gone { reason: "410 Gone: closed".into() };
        assert_eq!(outcome(Err(DeliveryError::Gone(response))), gone);

        // From a calendar or a token endpoint, the status concerns one resource.
        let error = status(StatusCode::GONE, None);
        assert_eq!(outcome(Err(error.clone())), failed("410 Gone", None));
        let endpoint = Box::new("https://example.org/token".parse().unwrap());
        let token = OAuthError::Endpoint { endpoint, error: Box::new(error) };
        let reason = "cannot get an OAuth token from https://example.org/token: 410 Gone";
        assert_eq!(outcome(Err(token.into())), failed(reason, None));
    }
}
