//! The body of a delivery, and the version check that detects duplicate and outdated deliveries.

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

/// An event in JSCalendar (RFC 8984).
pub type Event = Map<String, Value>;

/// The body of a webhook request, in the CloudEvents 1.0 format.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Delivery {
    /// The message ID, which equals the `webhook-id` header. It stays the same across retries.
    pub id: String,
    /// `/fasti/`, followed by the IDs of the network and the sending office.
    pub source: String,
    /// The type of change: `policy_start`, `policy_update`, `policy_end`, `policy_cancel`, `event_update` or
    /// `event_cancel`.
    #[serde(rename = "type")]
    pub kind: String,
    /// When the sending office queued or replayed the delivery (RFC 3339).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub time: Option<String>,
    /// The event and its version.
    pub data: Data,
    /// The CloudEvent's other attributes.
    #[serde(flatten)]
    pub more: Map<String, Value>,
}

impl Delivery {
    /// When the author made the change that led to this state (RFC 3339). `None` for a delivery without content.
    pub fn changed(&self) -> Option<&str> {
        self.more.get("changed")?.as_str()
    }
}

/// The whole state of an event at one version.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Data {
    /// The event's unique ID.
    pub uid: String,
    /// Increases with each state of the event, and stays below 2^53. Versions are comparable only within one
    /// [`Delivery::source`] and `uid`.
    pub version: u64,
    /// Whether the event is tentative, settled, displaced or canceled.
    pub state: State,
    /// The event in JSCalendar.
    pub event: Event,
    /// The approval status, for a policy that has one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub approval: Option<Approval>,
    /// All other fields. For a policy, they include the publisher's, such as `policy_id`, `start_date` and `end_date`.
    #[serde(flatten)]
    pub policy: Map<String, Value>,
}

/// How final a delivered event is.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum State {
    /// Another office may have made a concurrent edit, or a booking may still be displaced.
    Tentative,
    /// Every office has the change, or the event's bookings are granted and cannot be displaced.
    Settled,
    /// The event lost a booking.
    Displaced,
    /// The event does not take place, or the policy does not bind this office. Its content may not show that.
    Cancelled,
    /// A state that this version of the crate does not know.
    #[serde(untagged)]
    Other(String),
}

impl State {
    /// The state's name in a delivery, such as `settled`.
    pub fn as_str(&self) -> &str {
        match self {
            Self::Tentative => "tentative",
            Self::Settled => "settled",
            Self::Displaced => "displaced",
            Self::Cancelled => "cancelled",
            Self::Other(state) => state,
        }
    }
}

/// The approval status of a policy.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Approval {
    /// `draft`, `proposed`, `published`, `approved`, `rejected`, `superseded` or `withdrawn`.
    pub state: String,
    /// Whether a change to the adopted version awaits approval.
    #[serde(default)]
    pub changed: bool,
    /// Whether approvers made conflicting decisions concurrently.
    #[serde(default)]
    pub disputed: bool,
    /// The policy that superseded this one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub superseded_by: Option<String>,
    /// The approval's other fields.
    #[serde(flatten)]
    pub more: Map<String, Value>,
}

/// How a delivery compares with the version that the receiver has stored.
///
/// Applying only new deliveries makes a receiver idempotent. Confirm the delivery in all three cases.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum News {
    /// The receiver has an older version, or none. Apply the delivery.
    New,
    /// The receiver already has this version. Its confirmation may have been lost.
    Repeat,
    /// The receiver has a newer version, which this delivery must not overwrite.
    Stale,
}

impl Data {
    /// All of a policy's fields with their current values, including any that share a name with Fasti's own. `None` for
    /// ordinary events.
    pub fn payload(&self) -> Option<&Map<String, Value>> {
        self.policy.get("fasti:payload")?.as_object()
    }

    /// Whether the event has an open conflict, so that a decision may still change it.
    pub fn has_conflict(&self) -> bool {
        self.policy.get("fasti:conflict") == Some(&Value::Bool(true))
    }

    /// Compares this version with `known`, the receiver's stored version of the event, if any.
    ///
    /// Compare and apply in one transaction. Otherwise two concurrent deliveries may both appear new.
    pub fn news(&self, known: Option<u64>) -> News {
        match known {
            Some(known) if known == self.version => News::Repeat,
            Some(known) if known > self.version => News::Stale,
            _ => News::New,
        }
    }
}

/// Returns the JSON response body that confirms a delivery.
///
/// `version` is the version that the receiver now has: the delivery's, or a newer one that it had already stored. Fasti takes
/// it as proof that a slow, older request cannot overwrite it. A receiver that does not compare and store versions in one
/// transaction must respond with an empty body instead, so that Fasti repeats the newest state after such a request.
pub fn confirm(version: u64) -> String {
    format!(r#"{{"status":"ok","applied":"{version}"}}"#)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn sent() -> Value {
        json!({
            "specversion": "1.0",
            "id": "0123456789ab-7",
            "source": "/fasti/n/o",
            "type": "policy_update",
            "subject": "policy-YSP-2024",
            "time": "2024-04-01T08:00:00Z",
            "datacontenttype": "application/json",
            "traceparent": "00-1-2-01",
            "data": {
                "uid": "policy-YSP-2024",
                "version": 1_764_304_000_000_007_u64,
                "state": "settled",
                "event": { "@type": "Event", "x:other": [1, { "a": null }] },
                "approval": { "state": "approved", "changed": true, "disputed": false, "since": 4 },
                "policy_id": "YSP-2024",
                "start_date": "2024-04-01",
                "budget": 12000.5,
            },
        })
    }

    #[test]
    fn what_is_not_known_is_kept() {
        let delivery: Delivery = serde_json::from_value(sent()).unwrap();
        assert_eq!(delivery.data.policy["budget"], 12000.5);
        assert_eq!(delivery.data.state, State::Settled);
        assert_eq!(delivery.data.approval.as_ref().unwrap().more["since"], 4);
        assert_eq!(delivery.more["traceparent"], "00-1-2-01");
        assert_eq!(serde_json::to_value(&delivery).unwrap(), sent());
    }

    #[test]
    fn a_state_of_the_future_is_no_error() {
        let mut sent = sent();
        sent["data"]["state"] = json!("waitlisted");
        let delivery: Delivery = serde_json::from_value(sent.clone()).unwrap();
        assert_eq!(delivery.data.state, State::Other("waitlisted".into()));
        assert_eq!(delivery.data.state.as_str(), "waitlisted");
        assert_eq!(serde_json::to_value(&delivery).unwrap(), sent);
    }

    #[test]
    fn states_are_read_as_they_are_written() {
        for state in [State::Tentative, State::Settled, State::Displaced, State::Cancelled] {
            assert_eq!(serde_json::from_value::<State>(json!(state.as_str())).unwrap(), state);
            assert_eq!(serde_json::to_value(&state).unwrap(), state.as_str());
        }
    }

    #[test]
    fn versions_only_rise() {
        let data = serde_json::from_value::<Delivery>(sent()).unwrap().data;
        let version = data.version;
        assert_eq!(data.news(None), News::New);
        assert_eq!(data.news(Some(version - 1)), News::New);
        assert_eq!(data.news(Some(version)), News::Repeat);
        assert_eq!(data.news(Some(version + 1)), News::Stale);
    }
}
