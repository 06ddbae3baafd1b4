//! The representation of an event: a JSON object with JSCalendar members and extensions.

use serde_json::{Map, Value};

/// An event in JSCalendar: a JSON object.
pub type Object = Map<String, Value>;

/// The member that extends an override to all later occurrences (RFC 5545, 3.2.13), which JSCalendar cannot express.
/// Its value is [`THIS_AND_FUTURE`].
pub(crate) const RANGE: &str = "fasti:range";
/// The member that marks an override as a deliberately added occurrence, which no rule produces. It distinguishes the
/// override from a [lost](crate::lost()) one.
pub const ADDED: &str = "fasti:added";
pub(crate) const THIS_AND_FUTURE: &str = "thisAndFuture";

/// The event member that preserves iCalendar lines which JSCalendar cannot represent exactly.
///
/// For each component and group of related lines, it records the original lines and the output that they replace.
pub const KEPT: &str = "fasti:icalendar";

/// The recurrence ID in a key of [`KEPT`], as in `2027-06-07T09:00:00#SUMMARY`. `None` for the lines of the series itself.
pub fn occurrence_of_lines(key: &str) -> Option<&str> {
    key.split(['#', '/']).next().filter(|id| id.starts_with(|first: char| first.is_ascii_digit()))
}

/// A copy of an event without some members. It does not copy them first, because they can be most of the event.
pub(crate) fn without(event: &Object, names: &[&str]) -> Object {
    let others = event.iter().filter(|(name, _)| !names.contains(&name.as_str()));
    others.map(|(name, value)| (name.clone(), value.clone())).collect()
}

/// The type of a calendar object.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// An event, such as a meeting.
    Event,
    /// A to-do item.
    Task,
    /// A journal entry, with or without a date (RFC 5545, section 3.6.3). JSCalendar has no type for it.
    Journal,
}

impl Kind {
    /// All kinds, in the order of their discriminants.
    pub const ALL: [Self; 3] = [Self::Event, Self::Task, Self::Journal];

    /// The kind that an object's `@type` names. A missing or unknown type counts as an event.
    pub fn of(object: &Object) -> Self {
        let declared = object.get("@type").and_then(Value::as_str);
        Self::ALL.into_iter().find(|kind| declared == Some(kind.name())).unwrap_or(Self::Event)
    }

    /// The kind for an iCalendar component name such as `VTODO`, or `None` for other components.
    pub fn of_component(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|kind| kind.component() == name)
    }

    /// The JSCalendar `@type`.
    pub fn name(self) -> &'static str {
        match self {
            Self::Event => "Event",
            Self::Task => "Task",
            Self::Journal => "fasti:Journal",
        }
    }

    /// The iCalendar component name.
    pub fn component(self) -> &'static str {
        match self {
            Self::Event => "VEVENT",
            Self::Task => "VTODO",
            Self::Journal => "VJOURNAL",
        }
    }
}
