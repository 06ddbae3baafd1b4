//! How much of an event other offices may see.
//!
//! Of a private event, other offices see only the shared fields, which say when it takes place. A single occurrence can
//! have its own privacy setting.

use fasti_base::error::Object;
use fasti_calendar::ADDED;
use fasti_calendar::ical::KEPT;
use serde_json::Value;

use super::event::{self, Flat, Leaf};
use super::origin::{EXTERNAL, INVITE, UNVERIFIED};
use super::overrides::{self, OVERRIDES};
use super::place::says_when;

/// The title that other offices see in place of a private one.
pub const BUSY: &str = "Busy";

/// The shared fields of a private event, besides its times.
const SHARED: [&str; 4] = ["@type", "freeBusyStatus", EXTERNAL, INVITE];

/// The shared fields of a single occurrence.
const SHARED_OF_OCCURRENCE: [&str; 8] =
    ["due", "duration", "excluded", ADDED, "showWithoutTime", "start", "status", "timeZone"];

/// How much of an event other offices see (RFC 8984, section 4.4.3). Stricter values compare greater.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Privacy {
    /// Everything.
    Public,
    /// Only its times.
    Private,
    /// Nothing.
    Secret,
}

impl Privacy {
    /// The member that holds the setting.
    pub const FIELD: &str = "privacy";

    /// Reads the setting of an event or a calendar.
    pub fn of(object: &Object) -> Self {
        Self::parse(object.get(Self::FIELD).and_then(Value::as_str))
    }

    /// As JSCalendar writes it.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Public => "public",
            Self::Private => "private",
            Self::Secret => "secret",
        }
    }

    /// Like [`Self::of`], for flattened fields.
    pub fn of_fields(fields: &Flat) -> Self {
        Self::parse(fields.get(Self::FIELD).and_then(Leaf::as_str))
    }

    /// Whether a value of [`Self::FIELD`] is anything but public, including one from a later release.
    pub fn is_restricted(value: Option<&Leaf>) -> bool {
        value.and_then(Leaf::as_str).is_some_and(|text| text != Self::Public.as_str())
    }

    /// The strictest mark on any single occurrence.
    pub fn of_occurrences(fields: &Flat) -> Self {
        fields.iter().map(|(path, leaf)| Self::of_mark(path, leaf)).max().unwrap_or(Self::Public)
    }

    /// Like [`Self::of_occurrences`], for an event. It flattens only the members in which [`Self::of_mark`] looks.
    pub fn of_occurrences_in(mut event: Object) -> Self {
        event.retain(|name, _| name == OVERRIDES || name == KEPT);
        event::flatten(&event).map_or(Self::Public, |fields| Self::of_occurrences(&fields))
    }

    /// The privacy that one field gives an occurrence. `Public` if the field is not such a mark.
    pub fn of_mark(path: &str, leaf: &Leaf) -> Self {
        if overrides::field_of(path) == Some(Self::FIELD) {
            return Self::parse(leaf.as_str());
        }
        // Fasti 0.1 stored the mark only as a preserved line: [lines as read, lines as written].
        let is_class_line = event::is_kept(path) && path.ends_with("#CLASS");
        let is_of_series = path.ends_with("/#CLASS");
        if !is_class_line || is_of_series {
            return Self::Public;
        }
        let lines = leaf.to_json();
        let class = lines[0][0].as_str().and_then(|line| line.rsplit(':').next());
        match class.map(|class| class.trim().to_ascii_uppercase()).as_deref() {
            None | Some("PUBLIC") => Self::Public,
            Some("CONFIDENTIAL") => Self::Secret,
            Some(_) => Self::Private,
        }
    }

    /// The value of [`Self::FIELD`] for this setting.
    pub fn leaf(self) -> Leaf {
        Leaf::Text(self.as_str().into())
    }

    fn parse(text: Option<&str>) -> Self {
        match text {
            Some("private") => Self::Private,
            Some("secret") => Self::Secret,
            _ => Self::Public,
        }
    }
}

/// Whether other offices see this field of a private event.
pub fn is_shared(path: &str) -> bool {
    let keys: Vec<String> = event::keys(path).collect();
    let is_of_occurrence = keys.first().is_some_and(|key| key == OVERRIDES);
    let is_detail = is_of_occurrence
        && keys.get(2).is_some_and(|key| !SHARED_OF_OCCURRENCE.contains(&key.as_str()));
    if is_detail {
        return false;
    }
    let is_source = keys.first().is_some_and(|key| key == UNVERIFIED);
    says_when(path) || SHARED.contains(&path) || is_source
}

/// Whether an event looks like the stand-in that [`redact`] makes. A user can give a private event the same title,
/// so this must not decide whether an edit counts.
pub fn is_redacted(event: &Object) -> bool {
    Privacy::of(event) != Privacy::Public && event.get("title").is_some_and(|title| title == BUSY)
}

/// A private event as other offices see it.
pub fn redact(fields: &Flat) -> Flat {
    let shared = fields.iter().filter(|(path, _)| is_shared(path));
    let mut shared: Flat = shared.map(|(path, leaf)| (path.clone(), leaf.clone())).collect();
    shared.insert("title".into(), Leaf::Text(BUSY.into()));
    shared.insert(Privacy::FIELD.into(), Privacy::Private.leaf());
    shared
}
