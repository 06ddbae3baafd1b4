//! Typed views of an event, for rules that should not depend on JSON paths.
//!
//! An [`Event`] is parsed once and keeps its JSCalendar object, so fields without a type here are
//! never lost. Parsing cannot fail: stored events may come from later releases, and a value of the
//! wrong type counts as absent.
//!
//! ```
//! use fasti_core::domain::{Event, Privacy};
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

pub use fasti_events::origin::{is_external_meeting, is_invited_elsewhere};
pub use fasti_events::parsed::Event;
pub use fasti_events::participant::{Participant, Response};
pub use fasti_events::policy_terms::{Policy, PolicyKind};
pub use fasti_events::privacy::Privacy;
pub use fasti_events::schedule::Schedule;
pub use fasti_events::status::Status;
pub use fasti_policy::display::describe_term;
