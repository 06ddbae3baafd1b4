//! Where events are: in which calendar, and under which name there (RFC 4791, section 4.2). An event says so itself.

use fasti_base::error::{CommandError, Object};
pub use fasti_base::field::{NAME_BYTES_MAX, is_name};
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

use crate::event::{self};
use crate::origin::INVITE;
use crate::schedule::ZONE;
use crate::status::Status;

/// The calendar of events that name none.
pub const DEFAULT_CALENDAR: &str = "default";

/// Which calendar an event is in.
pub const CALENDAR: &str = "fasti:calendar";
/// Its name there, if that doesn't follow from its uid.
pub const NAME: &str = "fasti:name";
/// It was taken out of its calendar, and not only cancelled. Of what takes place all the same, as somebody else said so, it
/// means nothing.
pub const REMOVED: &str = "fasti:removed";

/// Members that say when an event takes place, or that it doesn't.
const WHEN: [&str; 14] = [
    "due",
    "duration",
    "estimatedDuration",
    "excludedRecurrenceRules",
    "progress",
    "recurrenceOverrides",
    "recurrenceRules",
    "showWithoutTime",
    "start",
    "status",
    "timeZone",
    "timeZones",
    ZONE,
    REMOVED,
];

/// Whether the field at this path is of one of them.
pub fn says_when(path: &str) -> bool {
    event::keys(path).next().is_some_and(|it| WHEN.contains(&it.as_str()))
}

/// The UID that apps know it by, where another event had that already: in another calendar, in which UIDs are their own
/// (RFC 4791, section 5.3.2.1).
pub const KNOWN_AS: &str = "fasti:uid";

/// Members that say where an event is and how Fasti handles it. Calendar apps do not get them.
pub(crate) const PLACING: [&str; 5] = [CALENDAR, NAME, REMOVED, KNOWN_AS, INVITE];

/// The property of a calendar that lists the iCalendar components that it accepts.
pub const COMPONENTS: &str = "fasti:components";

/// Uids of calendars begin so.
pub const CALENDAR_UIDS: &str = "fasti:calendar/";

/// Where an event is found.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Place {
    /// The calendar's id.
    pub calendar: String,
    /// The name in it, such as `4711.ics`.
    pub name: String,
}

impl Place {
    /// Of an event; none if it was taken out of its calendar.
    pub fn of(uid: &str, event: &Object) -> Option<Self> {
        let text = |name: &str| event.get(name).and_then(Value::as_str);
        let is_removed =
            event.get(REMOVED) == Some(&json!(true)) && Status::of(event) == Status::Canceled;
        if is_removed || is_calendar(uid) {
            return None;
        }
        let calendar = text(CALENDAR).filter(|it| is_name(it)).unwrap_or(DEFAULT_CALENDAR);
        let name = text(NAME).filter(|it| is_name(it));
        Some(Self {
            calendar: calendar.to_owned(),
            name: name.map_or_else(|| Self::name_of(uid), str::to_owned),
        })
    }

    /// The name that follows from a uid.
    pub fn name_of(uid: &str) -> String {
        format!("{uid}.ics")
    }

    /// Internal: outside the compatibility promise.
    pub fn check(&self) -> Result<(), CommandError> {
        for name in [&self.calendar, &self.name] {
            if !is_name(name) {
                let problem = format!(
                    "invalid calendar or event name {name:?}: names must be 1 to {NAME_BYTES_MAX} bytes without control \
                     characters"
                );
                return Err(CommandError::Invalid { path: "name".into(), problem });
            }
        }
        Ok(())
    }

    /// The members that say so.
    ///
    /// Internal: outside the compatibility promise.
    pub fn members(&self, uid: &str) -> Object {
        let calendar = Some(&self.calendar).filter(|it| *it != DEFAULT_CALENDAR);
        let name = Some(&self.name).filter(|it| **it != Self::name_of(uid));
        Object::from_iter([
            (CALENDAR.to_owned(), json!(calendar)),
            (NAME.to_owned(), json!(name)),
            (REMOVED.to_owned(), Value::Null),
        ])
    }
}

/// Whether a uid is a calendar's.
pub fn is_calendar(uid: &str) -> bool {
    uid.starts_with(CALENDAR_UIDS)
}

/// An event without what says where it is, and with the UID that apps know it by.
pub fn content(event: &Object) -> Object {
    let content = event.iter().filter(|(name, _)| !PLACING.contains(&name.as_str()));
    let mut content: Object = content.map(|(name, value)| (name.clone(), value.clone())).collect();
    if let Some(uid) = event.get(KNOWN_AS).filter(|it| it.is_string()) {
        content.insert("uid".into(), uid.clone());
    }
    content
}

/// The UID that apps know an event by, if it isn't its own.
pub fn known_as(event: &Object) -> Option<&str> {
    event.get(KNOWN_AS).and_then(Value::as_str)
}

/// The uid of an event that apps know by one that another event has, in another calendar. The same in every office.
pub fn uid_beside(uid: &str, calendar: &str) -> String {
    let hash = Sha256::digest(format!("{}\0{uid}\0{calendar}", calendar.len()));
    hex::encode(&hash[..16])
}
