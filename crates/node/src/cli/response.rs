//! The parts of the node's responses that several commands read. A type that only one command reads is in that command's file.
//!
//! The node may run the previous or a newer release than this program, for example between an upgrade and its restart. So a
//! response type follows three rules:
//!
//! - It names only the fields that the command uses. Serde ignores the others.
//! - A field that the previous release lacks is an `Option`, or has `#[serde(default)]`.
//! - A word that a later release may add to is a `String` or an [`Open`] enum.
//!
//! `--json` prints the response as it arrived, and not the type that was read from it.

use fasti_base::error::Object;
use serde::de::{DeserializeOwned, Error as _, IgnoredAny};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Value;

/// A value of the enum `T`, or a word that only a later release knows.
#[derive(Deserialize, Serialize)]
#[serde(untagged, expecting = "expected a word, such as a state or a kind")]
pub(crate) enum Open<T> {
    Known(T),
    Unknown(String),
}

impl<T: Copy + PartialEq> Open<T> {
    pub(crate) fn known(&self) -> Option<T> {
        match self {
            Self::Known(value) => Some(*value),
            Self::Unknown(_) => None,
        }
    }

    pub(crate) fn is(&self, value: T) -> bool {
        self.known() == Some(value)
    }
}

/// An item of a list that a command filters, sorts or joins. It serializes as the JSON that it was read from, so that `--json`
/// keeps the fields that `T` does not name.
pub(crate) struct Whole<T> {
    pub(crate) fields: T,
    pub(crate) json: Value,
}

impl<'de, T: DeserializeOwned> Deserialize<'de> for Whole<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let json = Value::deserialize(deserializer)?;
        let fields = T::deserialize(&json).map_err(D::Error::custom)?;
        Ok(Self { fields, json })
    }
}

impl<T> Serialize for Whole<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.json.serialize(serializer)
    }
}

/// The fields that the response to any write may have.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(crate) struct WriteNotes {
    pub(crate) warnings: Vec<String>,
    pub(crate) dry_run: bool,
}

/// An event, or one occurrence of it, in `GET /v1/events`.
#[derive(Deserialize)]
pub(crate) struct ListedEvent<Event = Value> {
    pub(crate) uid: String,
    #[serde(default)]
    pub(crate) etag: String,
    /// The JSCalendar object. Read it with [`EventFields`].
    #[serde(default)]
    pub(crate) event: Event,
    approval: Option<IgnoredAny>,
}

impl<Event> ListedEvent<Event> {
    /// Whether it is a policy that awaits a decision, or has had one.
    pub(crate) fn is_reviewed(&self) -> bool {
        self.approval.is_some()
    }
}

/// The members of a JSCalendar event (RFC 8984) that the commands show.
///
/// An event is a user's data, and one odd event must not break a list. So a member of another type counts as absent.
pub(crate) struct EventFields<'a> {
    pub(crate) is_task: bool,
    pub(crate) title: Option<&'a str>,
    pub(crate) start: Option<&'a str>,
    pub(crate) due: Option<&'a str>,
    pub(crate) duration: Option<&'a str>,
    pub(crate) time_zone: Option<&'a str>,
    pub(crate) is_all_day: bool,
    pub(crate) status: Option<&'a str>,
    pub(crate) progress: Option<&'a str>,
    pub(crate) calendar: Option<&'a str>,
    /// The name of its first location.
    pub(crate) place: Option<&'a str>,
}

impl<'a> EventFields<'a> {
    pub(crate) fn of(event: &'a Value) -> Self {
        let text = |member: &str| event.get(member)?.as_str();
        let locations = event.get("locations").and_then(Value::as_object);
        let first_location = locations.and_then(|all| all.values().next());
        Self {
            is_task: text("@type") == Some("Task"),
            title: text("title"),
            start: text("start"),
            due: text("due"),
            duration: text("duration"),
            time_zone: text("timeZone"),
            is_all_day: event.get("showWithoutTime") == Some(&Value::Bool(true)),
            status: text("status"),
            progress: text("progress"),
            calendar: text("fasti:calendar"),
            place: first_location.and_then(|location| location.get("name")?.as_str()),
        }
    }
}

/// `GET /v1/policies/{id}`, for a command that edits the policy's working copy: its latest edit, approved or not.
#[derive(Default, Deserialize)]
pub(crate) struct WorkingCopy {
    /// The JSCalendar object.
    content: Object,
    /// The published version, if a change to it is pending.
    adopted: Option<Version>,
    terms: Option<TermsDay>,
}

#[derive(Deserialize)]
struct Version {
    content: Object,
}

#[derive(Deserialize)]
struct TermsDay {
    on: String,
}

impl WorkingCopy {
    /// The versions that a publication may change.
    pub(crate) fn versions(&self) -> impl Iterator<Item = &Object> {
        std::iter::once(&self.content).chain(self.adopted.as_ref().map(|version| &version.content))
    }

    /// Today in the time zone of policies, such as `2024-04-01`.
    pub(crate) fn today(&self) -> Option<&str> {
        self.terms.as_ref().map(|terms| terms.on.as_str())
    }
}
