//! What an event is to this crate: a JSON object, with members that JSCalendar knows, and some that it doesn't.

use serde_json::{Map, Value};

/// An event in JSCalendar: a JSON object.
pub type Object = Map<String, Value>;

/// The member of an override that says whether it holds for the occurrences after it as well (RFC 5545, 3.2.13), which
/// JSCalendar can't say: [`THIS_AND_FUTURE`].
pub(crate) const RANGE: &str = "fasti:range";
/// The member of an override that says that its occurrence was added: none follows from the rules, and none was there before.
pub const ADDED: &str = "fasti:added";
pub(crate) const THIS_AND_FUTURE: &str = "thisAndFuture";

/// What a calendar holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// Something that takes place.
    Event,
    /// Something to do.
    Task,
    /// A note, on a day or on none (RFC 5545, section 3.6.3). JSCalendar has no type for it.
    Journal,
}

impl Kind {
    /// All of them, in the order of their numbers.
    pub const ALL: [Self; 3] = [Self::Event, Self::Task, Self::Journal];

    /// What an object is; an event, unless it says otherwise.
    pub fn of(object: &Object) -> Self {
        let said = object.get("@type").and_then(Value::as_str);
        Self::ALL.into_iter().find(|it| said == Some(it.name())).unwrap_or(Self::Event)
    }

    /// What a component of this name is, if it is any of them.
    pub fn of_component(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|it| it.component() == name)
    }

    /// Its `@type`.
    pub fn name(self) -> &'static str {
        match self {
            Self::Event => "Event",
            Self::Task => "Task",
            Self::Journal => "fasti:Journal",
        }
    }

    /// Its component in iCalendar.
    pub fn component(self) -> &'static str {
        match self {
            Self::Event => "VEVENT",
            Self::Task => "VTODO",
            Self::Journal => "VJOURNAL",
        }
    }
}
