//! The body of a CalDAV PUT, parsed once.

use fasti_base::error::Object;
use fasti_calendar::Kind;
use fasti_calendar::ical::{self, Component, ReadOptions};

/// A calendar object resource (RFC 4791, section 4.1): one event, task or journal entry, with its
/// changed occurrences.
#[derive(Clone, Debug)]
pub struct CalendarObject {
    calendar: Component,
    event: Object,
}

/// Why a body is not a calendar object resource.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ObjectError {
    /// It is not a single iCalendar object.
    #[error("expected one iCalendar VCALENDAR")]
    NotACalendar,
    /// A line or a value is invalid.
    #[error(transparent)]
    Invalid(ical::Problem),
    /// It has a component that Fasti does not store.
    #[error("only events, tasks and journals (VEVENT, VTODO, VJOURNAL) are supported")]
    UnsupportedComponent,
    /// It is a scheduling message.
    #[error("a stored event must not have a METHOD, which is for scheduling messages")]
    HasMethod,
    /// It has components of different types.
    #[error("an event and a task must be stored at separate URLs")]
    MixedComponents,
    /// It has no UID, or several.
    #[error("expected one event or task with a UID, optionally with changed occurrences")]
    NotOneUid,
}

impl CalendarObject {
    /// Parses iCalendar.
    ///
    /// # Errors
    /// [`ObjectError`]
    pub fn parse(body: &[u8]) -> Result<Self, ObjectError> {
        let (components, syntax_problems) = ical::parse(body);
        let Ok([calendar]) = <[Component; 1]>::try_from(components) else {
            return Err(ObjectError::NotACalendar);
        };
        if calendar.name != "VCALENDAR" {
            return Err(ObjectError::NotACalendar);
        }
        let parts: Vec<_> =
            calendar.components.iter().filter(|part| part.name != "VTIMEZONE").collect();
        if parts.iter().any(|part| Kind::of_component(&part.name).is_none()) {
            return Err(ObjectError::UnsupportedComponent);
        }
        if calendar.line("METHOD").is_some() {
            return Err(ObjectError::HasMethod);
        }
        if parts.windows(2).any(|pair| pair[0].name != pair[1].name) {
            return Err(ObjectError::MixedComponents);
        }

        // Reading stops at a second event, because each can have a copy of a large time zone.
        let mut events = Vec::new();
        let report =
            ical::read_entries(std::slice::from_ref(&calendar), &ReadOptions::default(), |entry| {
                events.push(entry.event);
                events.len() == 1
            });
        let problems = syntax_problems.into_iter().chain(report.problems);
        if let Some(first) = problems.min_by_key(|problem| problem.line) {
            return Err(ObjectError::Invalid(first));
        }
        let has_uid =
            |part: &&Component| part.line("UID").is_some_and(|uid| !uid.value.trim().is_empty());
        match <[_; 1]>::try_from(events) {
            Ok([event]) if parts.iter().all(has_uid) => Ok(Self { calendar, event }),
            _ => Err(ObjectError::NotOneUid),
        }
    }

    /// Whether the event or one of its occurrences has an attendee.
    pub fn has_attendees(&self) -> bool {
        self.has_line("ATTENDEE")
    }

    /// Whether the event or one of its occurrences has an organizer.
    pub fn has_organizer(&self) -> bool {
        self.has_line("ORGANIZER")
    }

    /// The object as a JSCalendar event.
    pub fn event(&self) -> &Object {
        &self.event
    }

    /// The VCALENDAR, and the event that it maps to.
    pub fn into_parts(self) -> (Component, Object) {
        (self.calendar, self.event)
    }

    fn has_line(&self, name: &str) -> bool {
        self.calendar.components.iter().any(|part| part.line(name).is_some())
    }
}
