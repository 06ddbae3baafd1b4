//! One event or policy from a file, in the form that is sent to the node.
//!
//! Beside its content, an item has the facts that the node needs to match it with its source's earlier rows. A policy's content
//! is its payload.

use std::collections::BTreeMap;

use fasti_calendar::Object;
use fasti_calendar::ical::{NO_UID, fingerprint};
use fasti_model::command::RowStatus;
use jiff::civil::DateTime;
use jiff::tz::TimeZone;
use jiff::{Span, Timestamp, ToSpan as _};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The payload field that makes a row an amendment.
pub(crate) const FROM: &str = "fasti:from";

/// The members with which an event can have other times than its `start` and `duration` give.
const OTHER_TIMES: [&str; 5] =
    ["recurrenceRules", "recurrenceOverrides", "recurrenceId", "due", "fasti:policy"];

/// The kind of data in a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[schemars(rename = "ImportSubject")]
pub enum Subject {
    /// Events, tasks and journal entries.
    Events,
    /// Policies.
    Policies,
}

/// One event or policy from a file.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "ImportItem")]
pub struct Item {
    /// A JSCalendar object with its `uid`, or a policy's payload. A `privacy` of null states that an event is not private.
    pub content: Object,
    /// Its line or row, for messages.
    #[serde(default)]
    pub line: usize,
    /// Its file in an archive or its sheet in a workbook, for messages.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub source: Option<String>,
    /// The iCalendar METHOD, such as `CANCEL`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub method: Option<String>,
    /// The Unix time in seconds at which the file's author last changed the event.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub modified: Option<i64>,
    /// For an event that had no UID, the one that release 0.1 gave it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub former_uid: Option<String>,
    /// The ID without its cell's number format, under which release 0.2 would have stored the row.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub former_id: Option<String>,
    /// The policy fields whose cells are empty.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub empty: Vec<String>,
    /// The policy fields that would hold the links of cells that have none, or a day of repeal.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unlinked: Vec<String>,
    /// The text of cells that set a term, by the custom field in which release 0.2 stored it.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub former_fields: BTreeMap<String, String>,
    /// The text of dates that the payload has in ISO 8601, by their custom fields. A policy that has that text keeps it.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub written_dates: BTreeMap<String, String>,
    /// Whether the row comes from a status export, and so cannot create a policy.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub update_only: bool,
    /// For a row of an exported workbook: the export's ID, and hashes of the values that it had.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub exported: Option<String>,
    /// The status of a policy's row, if the file has one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub status: Option<RowStatus>,
    /// Whether a later row is about the same policy, and counts toward the standings instead.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_followed: bool,
    /// Tells apart files that share a source's name and no row. Absent for the first.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub list: Option<u32>,
    /// For a list that was recognized under a new name: its first source, whose rows are the base of each edition.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub first_source: Option<String>,
    /// The file's other items with this title and start: the first 8 hex digits of the SHA-256 of each UID or ID.
    /// If present, the node looks for an earlier import of this item under another ID.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub namesakes: Option<Vec<String>>,
    /// The UIDs of the private events that had this title, start, description or location, and whose rows the file no longer has.
    /// If the item is a new event and states no privacy, it gets theirs.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub may_revise: Vec<String>,
}

impl Item {
    /// For an event without a UID of its own: its key, and hashes of its location, description and other details.
    /// For an amendment: the fingerprint of its policy's ID.
    pub fn traits(&self) -> Option<String> {
        if self.content.contains_key(FROM) {
            return Some(fingerprint(&[self.key(Subject::Policies)]));
        }

        let key = self.key(Subject::Events);
        // An export names a generated UID as its own, and always has a modification time.
        let is_from_export = self.former_uid.is_none() && self.modified.is_some();
        if !key.ends_with(NO_UID) || is_from_export {
            return None;
        }

        let hash = |names: &[&str]| {
            traits_hash(&Vec::from_iter(names.iter().map(|name| self.content.get(*name))))
        };
        let location = hash(&["locations"]);
        let description = hash(&["description"]);
        let details = hash(&["duration", "timeZone", "keywords", "links", "privacy", "status"]);
        Some(format!("{key} {location} {description} {details}"))
    }

    /// Whether it is a single event that has ended, in whichever time zone it is.
    pub(crate) fn is_over(&self) -> bool {
        // A scheduling message may have no start of its own.
        let is_message = self.method.as_deref().is_some_and(|method| method != "PUBLISH");
        if is_message || OTHER_TIMES.iter().any(|name| self.content.contains_key(*name)) {
            return false;
        }

        let yesterday = TimeZone::UTC.to_datetime(Timestamp::now()).saturating_sub(1.day());
        self.local_end().is_some_and(|end| end < yesterday)
    }

    fn local_end(&self) -> Option<DateTime> {
        let text = |name: &str| self.content.get(name)?.as_str();
        let start: DateTime = text("start")?.parse().ok()?;
        let duration: Span = text("duration").unwrap_or("PT0S").parse().ok()?;
        start.checked_add(duration).ok()
    }

    /// Identifies the row within its source. An amendment shares its policy's key, so it adds its day.
    pub(crate) fn row_key(&self, subject: Subject) -> String {
        match self.content.get(FROM).and_then(|day| day.as_str()) {
            Some(day) if subject == Subject::Policies => format!("{}\n{day}", self.key(subject)),
            _ => self.key(subject).into(),
        }
    }

    /// The event's UID or the policy's ID.
    pub fn key(&self, subject: Subject) -> &str {
        let name = if subject == Subject::Policies { "policy_id" } else { "uid" };
        self.content.get(name).and_then(|key| key.as_str()).unwrap_or_default()
    }

    /// Equal for the items that a dry run must see together. A new policy is checked against the other spellings of its ID.
    pub fn group_key(&self, subject: Subject) -> String {
        let key = self.key(subject);
        if subject == Subject::Policies { key.to_lowercase() } else { key.to_owned() }
    }
}

/// One of the hashes in [`Item::traits`].
pub(crate) fn traits_hash(values: &[Option<&serde_json::Value>]) -> String {
    fingerprint(&[&serde_json::json!(values).to_string()])[..8].to_owned()
}
