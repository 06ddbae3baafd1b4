//! The recent delivery attempts of each subscription. They stay in memory, so that a delivery costs no further write.
//!
//! Operators read this log to diagnose a subscription, so each error is reduced to a fixed text that cannot disclose an event
//! or a secret.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use fasti_model::systems::attempt::{AttemptRecord, AttemptStatus};
use fasti_model::systems::{Attempt, Outcome, Subscription, SubscriptionId};

use crate::error::{BrokerError, Cause, DeliveryError, MailError, OAuthError};
use crate::outcome::Confirmation;

/// Per subscription and status, so that a run of successes does not evict the errors.
const RECORDS_MAX: usize = 100;
const ERROR_IN_BODY: &str = "the response body reports an error";
const DOCUMENT_IN_BODY: &str = "the response body is a web page or a feed";

/// Each subscription's recent attempts.
#[derive(Default)]
pub struct AttemptLog(Mutex<BTreeMap<SubscriptionId, Records>>);

#[derive(Default)]
struct Records {
    sequence: u64,
    /// Newest first.
    by_status: BTreeMap<AttemptStatus, VecDeque<AttemptRecord>>,
}

impl AttemptLog {
    /// Adds an attempt's result.
    pub fn record(
        &self,
        attempt: &Attempt,
        result: &Result<Confirmation, DeliveryError>,
        duration: Duration,
    ) {
        let delivery = &attempt.delivery;
        let (http_status, (status, error)) = match result {
            Ok(confirmation) if confirmation.is_skipped => return,
            Ok(confirmation) => (confirmation.http_status, assess(confirmation, delivery.version)),
            Err(error) => (http_status(error), (AttemptStatus::Failed, Some(describe(error)))),
        };

        let mut log = self.lock();
        let Records { sequence, by_status } = log.entry(attempt.subscription.id).or_default();
        // A success resolves the event's earlier errors.
        if status == AttemptStatus::Confirmed {
            for earlier in by_status.values_mut().flatten() {
                earlier.resolved |= earlier.error.is_some() && earlier.uid == delivery.uid;
            }
        }

        *sequence += 1;
        let records = by_status.entry(status).or_default();
        records.truncate(RECORDS_MAX - 1);
        records.push_front(AttemptRecord {
            sequence: *sequence,
            uid: delivery.uid.clone(),
            time: jiff::Timestamp::now().as_millisecond(),
            version: delivery.version,
            kind: delivery.kind.clone(),
            status,
            http_status,
            duration_ms: u64::try_from(duration.as_millis()).unwrap_or(u64::MAX),
            error,
            resolved: false,
        });
    }

    /// Newest first.
    pub fn list(&self, subscription: SubscriptionId) -> Vec<AttemptRecord> {
        let log = self.lock();
        let Some(records) = log.get(&subscription) else { return Vec::new() };
        let mut records: Vec<_> = records.by_status.values().flatten().cloned().collect();
        records.sort_by_key(|record| std::cmp::Reverse(record.sequence));
        records
    }

    /// Forgets all other subscriptions.
    pub fn retain(&self, subscriptions: &[Arc<Subscription>]) {
        self.lock().retain(|id, _| subscriptions.iter().any(|subscription| subscription.id == *id));
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<SubscriptionId, Records>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The status of a confirmed attempt, and the reason if it is not a clean success.
fn assess(confirmation: &Confirmation, version: u64) -> (AttemptStatus, Option<&'static str>) {
    let outcome = Outcome::Confirmed { applied: confirmation.applied.clone(), receipt: Vec::new() };
    if outcome.behind(version).is_some() {
        (AttemptStatus::Failed, Some("the system reports an older version"))
    } else if confirmation.reports_error {
        (AttemptStatus::Flagged, Some(ERROR_IN_BODY))
    } else if confirmation.is_document {
        (AttemptStatus::Flagged, Some(DOCUMENT_IN_BODY))
    } else {
        (AttemptStatus::Confirmed, None)
    }
}

fn http_status(error: &DeliveryError) -> Option<u16> {
    match error {
        DeliveryError::Status { response, .. }
        | DeliveryError::Gone(response)
        | DeliveryError::OAuth(OAuthError::Rejected(response)) => Some(response.status.as_u16()),
        DeliveryError::Redirect { status, .. }
        | DeliveryError::Document(status)
        | DeliveryError::Conflict(status) => Some(status.as_u16()),
        _ => None,
    }
}

/// An error's own message can quote the event, its attendees or a secret URL.
fn describe(error: &DeliveryError) -> &'static str {
    use DeliveryError as Error;
    match error {
        Error::Status { response, .. } if response.status.is_success() => ERROR_IN_BODY,
        Error::Status { response, .. } => {
            response.status.canonical_reason().unwrap_or("unknown status")
        }
        Error::Connect { cause, .. }
        | Error::Unreachable { cause, .. }
        | Error::Transport(cause)
        | Error::Interrupted(cause) => describe_transport(cause),
        Error::Timeout(_) | Error::Mail(MailError::Timeout { .. }) => "timed out",
        Error::NoAddress(_) => "DNS lookup failed",
        Error::Address(_) => "the address is not allowed",
        Error::Target(_) => "the URL or options are invalid",
        Error::Request(_) => "the request cannot be built",
        Error::Response(_) => "the response is invalid",
        Error::Document(_) => DOCUMENT_IN_BODY,
        Error::Gone(_) => "the system ended the subscription",
        Error::Redirect { .. } => "redirects are not followed",
        Error::Conflict(_) => "the event changed in the remote calendar",
        Error::OAuth(OAuthError::Rejected(_)) | Error::Mail(MailError::OAuthLogin { .. }) => {
            "the OAuth token was rejected"
        }
        Error::OAuth(_) => "cannot get an OAuth token",
        Error::Broker(BrokerError::MessageTooLarge { .. }) => {
            "the message exceeds the broker's size limit"
        }
        Error::Broker(_) => "the broker did not accept the message",
        Error::Mail(_) => "the mail server did not accept the message",
        Error::Folder(_) => "the file cannot be written",
        Error::Event(_) => "the event cannot be converted for this calendar",
        Error::Calendar(_) | Error::Feed(_) | Error::Import(_) | Error::Check(_) => {
            "the calendar cannot be synced"
        }
        Error::Disk(_) => "the node's database cannot be read",
        Error::Panicked => "internal error",
    }
}

/// The client libraries have no error type in common, so this goes by their messages.
fn describe_transport(cause: &Cause) -> &'static str {
    const KINDS: [(&str, &str); 7] = [
        ("connection refused", "connection refused"),
        ("dns error", "DNS lookup failed"),
        ("failed to lookup", "DNS lookup failed"),
        ("peer certificate", "the server's certificate is invalid or not trusted"),
        ("fatal alert", "the server refused the TLS handshake"),
        ("timed out", "timed out"),
        ("deadline has elapsed", "timed out"),
    ];
    let message = cause.to_string().to_lowercase();
    let kind = KINDS.iter().find(|(words, _)| message.contains(words));
    kind.map_or("connection or protocol error", |(_, kind)| kind)
}
