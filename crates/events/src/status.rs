//! Whether an event takes place. Events use the field `status` for this, and tasks `progress`.

use fasti_base::error::Object;
use fasti_calendar::{Kind, ical};
use serde_json::json;

/// Whether an event takes place (RFC 8984, sections 5.1.3 and 5.2.5).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Status {
    /// The default. Also any task that is not canceled.
    Confirmed,
    /// It may take place.
    Tentative,
    /// It does not take place.
    Canceled,
}

impl Status {
    /// The fields of events and of tasks.
    pub const FIELDS: [&str; 2] = ["status", "progress"];
    /// The value of either field that cancels.
    pub const CANCELED: &str = "cancelled";

    /// Reads the field that applies to the object's type.
    pub fn of(event: &Object) -> Self {
        match event.get(Self::field(Kind::of(event))).and_then(|value| value.as_str()) {
            Some(Self::CANCELED) => Self::Canceled,
            Some("tentative") => Self::Tentative,
            _ => Self::Confirmed,
        }
    }

    /// Whether either field cancels. A concurrent change of type can leave the other one set.
    pub fn has_cancellation(event: &Object) -> bool {
        Self::FIELDS
            .iter()
            .any(|name| event.get(*name).is_some_and(|value| value == Self::CANCELED))
    }

    /// Whether the object makes its participants busy: it is neither canceled nor marked as free.
    pub fn blocks_time(event: &Object) -> bool {
        Self::of(event) != Self::Canceled
            && !ical::is_always_free(event)
            && event.get("freeBusyStatus").is_none_or(|value| value != "free")
    }

    /// Cancels the object through the field that applies to its type.
    pub fn cancel(event: &mut Object) {
        event.extend(Self::cancellation(Kind::of(event)));
    }

    /// The field that holds the status for this type of object.
    pub fn field(kind: Kind) -> &'static str {
        Self::FIELDS[usize::from(kind == Kind::Task)]
    }

    /// The value of [`Self::field`] that reverses a cancellation.
    pub fn reinstated(kind: Kind) -> &'static str {
        if kind == Kind::Task { "needs-action" } else { "confirmed" }
    }

    /// A merge patch that cancels.
    pub fn cancellation(kind: Kind) -> Object {
        Object::from_iter([(Self::field(kind).to_owned(), json!(Self::CANCELED))])
    }
}
