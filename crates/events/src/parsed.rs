//! An event with its typed values.
//!
//! Events are stored as JSON, in which any field can be absent or have the wrong type. [`Event`] reads each group of fields once,
//! and the costly ones only on first use. A value of the wrong type counts as absent, and fields without a type here are kept.
//!
//! ```
//! use fasti_events::parsed::Event;
//! use fasti_events::privacy::Privacy;
//! use jiff::civil::date;
//!
//! let event = Event::new(serde_json::from_str(r#"{
//!     "@type": "Event", "start": "2024-04-01T09:00:00", "duration": "PT90M",
//!     "privacy": "private", "example.org:budget": 1200
//! }"#)?);
//! let day = date(2024, 4, 1);
//! assert_eq!(event.schedule().local_span(), Some((day.at(9, 0, 0, 0), day.at(10, 30, 0, 0))));
//! assert_eq!(event.privacy(), Privacy::Private);
//! assert_eq!(event.object()["example.org:budget"], 1200);
//! # Ok::<(), serde_json::Error>(())
//! ```

use std::cell::OnceCell;
use std::sync::Arc;

use fasti_base::error::Object;
use fasti_calendar::{Kind, Series, SeriesError};
use serde_json::Value;

use super::participant::Participant;
use super::place::{CALENDAR, DEFAULT_CALENDAR};
use super::policy_terms::Policy;
use super::privacy::Privacy;
use super::schedule::Schedule;
use super::status::Status;

/// A JSCalendar object (RFC 8984) and the typed values parsed from it. Unknown fields are preserved.
#[derive(Clone, Debug)]
pub struct Event {
    object: Arc<Object>,
    status: Status,
    privacy: Privacy,
    // Many readers need none of these.
    schedule: OnceCell<Schedule>,
    policy: OnceCell<Option<Policy>>,
    participants: OnceCell<Vec<Participant>>,
    series: OnceCell<Result<Series, SeriesError>>,
}

impl Event {
    /// Parses an object.
    pub fn new(object: Object) -> Self {
        Self::shared(Arc::new(object))
    }

    /// Like [`Self::new`], for an object that has other owners.
    pub fn shared(object: Arc<Object>) -> Self {
        Self {
            status: Status::of(&object),
            privacy: Privacy::of(&object),
            object,
            schedule: OnceCell::new(),
            policy: OnceCell::new(),
            participants: OnceCell::new(),
            series: OnceCell::new(),
        }
    }

    /// Every field, including those that have no type.
    pub fn object(&self) -> &Object {
        &self.object
    }

    /// The object that was parsed, unchanged.
    pub fn into_object(self) -> Object {
        // The series shares the object.
        drop(self.series);
        Arc::unwrap_or_clone(self.object)
    }

    /// Whether this is an event, a task or a journal entry.
    pub fn kind(&self) -> Kind {
        Kind::of(&self.object)
    }

    /// The title, or an empty string.
    pub fn title(&self) -> &str {
        self.text("title").unwrap_or_default()
    }

    /// The ID of its calendar.
    pub fn calendar(&self) -> &str {
        self.named_calendar().unwrap_or(DEFAULT_CALENDAR)
    }

    /// The ID of its calendar, if the event names one.
    pub fn named_calendar(&self) -> Option<&str> {
        self.text(CALENDAR)
    }

    /// Whether it takes place.
    pub fn status(&self) -> Status {
        self.status
    }

    /// Short for comparing [`Self::status`] with [`Status::Canceled`].
    pub fn is_canceled(&self) -> bool {
        self.status == Status::Canceled
    }

    /// The event's own setting. Its calendar's may be stricter.
    pub fn privacy(&self) -> Privacy {
        self.privacy
    }

    /// When it takes place.
    pub fn schedule(&self) -> &Schedule {
        self.schedule.get_or_init(|| Schedule::of(&self.object))
    }

    /// The published terms, or `None` for an ordinary event.
    pub fn policy(&self) -> Option<&Policy> {
        self.policy.get_or_init(|| Policy::of(&self.object)).as_ref()
    }

    /// The participants of the series. Single occurrences may have others.
    pub fn participants(&self) -> &[Participant] {
        self.participants.get_or_init(|| Participant::all(&self.object))
    }

    /// Its occurrences.
    ///
    /// # Errors
    /// If it has no usable time.
    pub fn series(&self) -> Result<&Series, &SeriesError> {
        self.series.get_or_init(|| Series::new(Arc::clone(&self.object))).as_ref()
    }

    fn text(&self, name: &str) -> Option<&str> {
        self.object.get(name).and_then(Value::as_str)
    }
}

#[cfg(test)]
mod tests {
    use jiff::civil::date;
    use serde_json::json;

    use super::*;
    use crate::participant::Response;
    use crate::policy_terms::PolicyKind;

    fn parse(value: &Value) -> Event {
        Event::new(value.as_object().unwrap().clone())
    }

    #[test]
    fn typed_values_follow_rfc_8984_and_unknown_fields_survive() {
        let source = json!({
            "@type": "Event", "start": "2024-04-01T09:00:00", "duration": "P1DT2H",
            "timeZone": "America/Denver", "status": "tentative", "privacy": "secret",
            "recurrenceRules": [{ "frequency": "weekly", "count": 2, "example.org:x": 1 }],
            "participants": { "a": {
                "name": "Ann", "sendTo": { "imip": "MAILTO:Ann@Example.org" },
                "participationStatus": "declined", "example.org:badge": 7,
            } },
            "fasti:policy": { "id": "P", "type": "policy_end", "end": "2024-12-31", "later": true },
        });
        let event = parse(&source);
        let span = (date(2024, 4, 1).at(9, 0, 0, 0), date(2024, 4, 2).at(11, 0, 0, 0));
        assert_eq!(event.schedule().local_span(), Some(span));
        assert_eq!(event.schedule().zone().unwrap().name(), "America/Denver");
        assert!(event.schedule().has_rules() && event.series().unwrap().is_recurring());
        assert_eq!((event.status(), event.privacy()), (Status::Tentative, Privacy::Secret));
        let [ann] = event.participants() else { panic!("expected one participant") };
        assert_eq!((ann.address(), ann.response()), (Some("ann@example.org"), Response::Declined));
        let policy = event.policy().unwrap();
        assert_eq!((policy.kind(), policy.start()), (Some(PolicyKind::End), None));
        assert_eq!(policy.end(), Some(date(2024, 12, 31)));
        assert_eq!(Value::Object(event.into_object()), source);
    }

    #[test]
    fn values_of_the_wrong_type_count_as_absent() {
        let source = json!({
            "start": 5, "status": [], "privacy": {}, "participants": [1], "fasti:policy": "x", "title": 1,
        });
        let event = parse(&source);
        assert_eq!((event.status(), event.privacy()), (Status::Confirmed, Privacy::Public));
        assert!(event.schedule().local_span().is_none() && event.schedule().is_floating());
        assert!(event.participants().is_empty() && event.policy().is_none());
        assert_eq!(event.title(), "");
        assert_eq!(Value::Object(event.into_object()), source);
    }

    #[test]
    fn a_task_is_canceled_through_its_progress() {
        assert!(parse(&json!({ "@type": "Task", "progress": "cancelled" })).is_canceled());
        assert!(!parse(&json!({ "@type": "Task", "progress": "completed" })).is_canceled());
    }
}
