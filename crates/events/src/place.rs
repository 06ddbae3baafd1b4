//! An event's location in CalDAV: its calendar and its resource name there (RFC 4791, section 4.2). The event stores
//! both.

use fasti_base::error::{CommandError, Object};
pub use fasti_base::field::{NAME_BYTES_MAX, is_name};
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

use crate::origin::INVITE;
use crate::schedule::ZONE;
use crate::status::Status;

/// The calendar of events that name none.
pub const DEFAULT_CALENDAR: &str = "default";

/// The member that holds the ID of an event's calendar.
pub const CALENDAR: &str = "fasti:calendar";
/// The member that holds an event's resource name, if its UID does not determine that.
pub const NAME: &str = "fasti:name";
/// The member that marks a canceled event as also deleted from its calendar. It has no effect if another edit leaves
/// the event uncanceled.
pub const REMOVED: &str = "fasti:removed";

/// The members that determine when and whether an event takes place.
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

/// Whether a field belongs to a member that determines when or whether the event takes place.
pub fn says_when(path: &str) -> bool {
    path.split('/').next().is_some_and(|member| WHEN.contains(&member))
}

/// The member that holds the UID that apps see, if an event in another calendar already has that UID. CalDAV requires
/// UIDs to be unique only within a calendar (RFC 4791, section 5.3.2.1).
pub const KNOWN_AS: &str = "fasti:uid";

/// The members for an event's place and its handling by Fasti. Calendar apps do not get them.
pub(crate) const PLACING: [&str; 5] = [CALENDAR, NAME, REMOVED, KNOWN_AS, INVITE];

/// The property of a calendar that lists the iCalendar components that it accepts.
pub const COMPONENTS: &str = "fasti:components";

/// The prefix of a calendar's UID.
pub const CALENDAR_UIDS: &str = "fasti:calendar/";

/// An event's calendar and resource name.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Place {
    /// The calendar's ID.
    pub calendar: String,
    /// The resource name in that calendar, such as `4711.ics`.
    pub name: String,
}

impl Place {
    /// An event's place. `None` if it was deleted from its calendar, or if the UID is a calendar's.
    pub fn of(uid: &str, event: &Object) -> Option<Self> {
        let text = |name: &str| event.get(name).and_then(Value::as_str);
        let is_removed =
            event.get(REMOVED) == Some(&json!(true)) && Status::of(event) == Status::Canceled;
        if is_removed || is_calendar(uid) {
            return None;
        }

        let calendar = text(CALENDAR).filter(|id| is_name(id)).unwrap_or(DEFAULT_CALENDAR);
        let name = text(NAME).filter(|name| is_name(name));
        Some(Self {
            calendar: calendar.to_owned(),
            name: name.map_or_else(|| Self::name_of(uid), str::to_owned),
        })
    }

    /// The default resource name for a UID.
    pub fn name_of(uid: &str) -> String {
        format!("{uid}.ics")
    }

    /// Validates the calendar's ID and the resource name.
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

    /// The merge patch that puts an event in this place.
    pub fn members(&self, uid: &str) -> Object {
        // A default is stored as an absent member, which a merge patch writes as null.
        let calendar = (self.calendar != DEFAULT_CALENDAR).then_some(&self.calendar);
        let name = (self.name != Self::name_of(uid)).then_some(&self.name);
        Object::from_iter([
            (CALENDAR.to_owned(), json!(calendar)),
            (NAME.to_owned(), json!(name)),
            (REMOVED.to_owned(), Value::Null),
        ])
    }
}

/// Whether a UID is a calendar's.
pub fn is_calendar(uid: &str) -> bool {
    uid.starts_with(CALENDAR_UIDS)
}

/// An event as calendar apps see it: without the members for its place and handling, and with the UID that they know.
pub fn content(event: &Object) -> Object {
    let content = event.iter().filter(|(name, _)| !PLACING.contains(&name.as_str()));
    let mut content: Object = content.map(|(name, value)| (name.clone(), value.clone())).collect();
    if let Some(uid) = event.get(KNOWN_AS).filter(|uid| uid.is_string()) {
        content.insert("uid".into(), uid.clone());
    }
    content
}

/// The UID that apps see, if it differs from the event's own.
pub fn known_as(event: &Object) -> Option<&str> {
    event.get(KNOWN_AS).and_then(Value::as_str)
}

/// The internal UID of an event whose UID is already taken in another calendar. Every office derives the same one.
pub fn uid_beside(uid: &str, calendar: &str) -> String {
    let hash = Sha256::digest(format!("{}\0{uid}\0{calendar}", calendar.len()));
    hex::encode(&hash[..16])
}
