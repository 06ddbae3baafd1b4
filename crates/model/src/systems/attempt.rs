//! A row of the attempt log, which `fasti-delivery` keeps and the API shows.

use schemars::JsonSchema;
use serde::Serialize;

/// One attempt to deliver an event.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
pub struct AttemptRecord {
    /// Increases with each finished attempt of the subscription.
    #[serde(skip)]
    pub sequence: u64,
    /// The event's UID. It is not serialized, because it may be hidden from the viewer.
    #[serde(skip)]
    pub uid: String,
    /// The time at which it ended (Unix milliseconds).
    pub time: i64,
    /// The version that was sent.
    pub version: u64,
    /// The type of change, such as `policy_start`.
    #[serde(rename = "type")]
    pub kind: String,
    /// The result.
    pub status: AttemptStatus,
    /// The status code of a webhook's response, or of a calendar's error.
    pub http_status: Option<u16>,
    /// The duration in milliseconds, including connection setup.
    pub duration_ms: u64,
    /// The kind of error. It never quotes the event or the response.
    // Static text cannot contain anything that erasure would have to remove.
    pub error: Option<&'static str>,
    /// Whether it had an error, and the system has since confirmed the event without one.
    pub resolved: bool,
}

/// The result of an attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum AttemptStatus {
    /// The system accepted the delivery.
    Confirmed,
    /// A webhook responded with 2xx and a web page, or with an error that `accept_errors` allows. The delivery counts as confirmed and is not retried.
    Flagged,
    /// The delivery stays unconfirmed.
    Failed,
}
