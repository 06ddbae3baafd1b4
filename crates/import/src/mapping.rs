//! The user's choices about a spreadsheet, which its source remembers.
//!
//! The choices thus apply to each later edition, such as each month's export of a policy spreadsheet. A column's
//! meaning is a field, or one of the constants below.

use std::collections::{BTreeMap, BTreeSet};

use fasti_model::command::PrivateRow;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::dates::DateOrder;
use crate::status::Status;

/// The meaning of a column that is not imported.
pub(crate) const SKIP: &str = "skip";
/// The meaning of a column that becomes a custom field of a policy.
pub(crate) const TEXT: &str = "text";
/// The meaning of a column that says whether a policy is current. It is also a custom field.
pub(crate) const STATUS: &str = "status";
/// The meaning of a column with the day of a policy's repeal. It is also a custom field.
pub(crate) const REPEALED: &str = "repealed";
/// Removes a remembered meaning.
pub(crate) const AUTO: &str = "auto";

/// Whether several columns can have a meaning.
pub(crate) fn is_repeatable(meaning: &str) -> bool {
    [SKIP, TEXT, STATUS, REPEALED].contains(&meaning)
}

/// Choices about how a spreadsheet is read.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
#[schemars(inline)]
pub struct Mapping {
    /// Meanings by column name or letter: a field, `text`, `skip` or `auto`.
    pub columns: BTreeMap<String, String>,
    /// Whether to read each sheet. If any is `true`, unlisted sheets are skipped.
    pub sheets: BTreeMap<String, bool>,
    /// The order of ambiguous dates.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub date_order: Option<DateOrder>,
    /// The IANA zone of times without one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub time_zone: Option<String>,
    /// The number of the header row, or 0 for none. A source finds its header again by the column names.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub header_row: Option<usize>,
    /// The text to put before each policy's ID. An empty one removes a remembered prefix.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub id_prefix: Option<String>,
    /// The meanings of the values in a status column.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub statuses: BTreeMap<String, Status>,
    /// The source's name. Imports set it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// The calendar of a source of events. Imports set it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub calendar: Option<String>,
    /// The first source of a list that was recognized under this name, or an empty text if that has none. Imports set it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lender: Option<String>,
    /// Highest for the owner's latest import. Imports set it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sequence: Option<u64>,
    /// Hashes of some of the source's rows. The node sets it.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub sample: Vec<String>,
    /// The source's private events that have no UID. The node sets it.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub private_rows: Vec<PrivateRow>,
    /// The meanings of the columns that the last import read, by the fingerprint of each sheet. Imports set it.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub last_read: BTreeMap<String, BTreeMap<String, String>>,
    /// The owner's other sources. The node sets it.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub other_sources: Vec<OtherSource>,
}

/// The choices of a source that may be the same list under another name.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(inline)]
pub struct OtherSource {
    /// Its skipped columns.
    pub(crate) columns: BTreeMap<String, String>,
    /// Whether it reads each sheet.
    pub(crate) sheets: BTreeMap<String, bool>,
    /// The columns that its last import read.
    pub(crate) last_read: BTreeMap<String, BTreeMap<String, String>>,
    /// Its whole mapping, as JSON.
    pub(crate) mapping: String,
    /// Hashes of some of its rows.
    pub(crate) sample: Vec<String>,
    /// Its private events that have no UID.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub private_rows: Vec<PrivateRow>,
}

impl OtherSource {
    /// From a stored [`Mapping`] and a sample of the source's rows, for an import into `calendar`.
    pub fn new(json: &str, sample: Vec<String>, calendar: Option<&str>) -> Self {
        let mut mapping: Mapping = serde_json::from_str(json).unwrap_or_default();
        // Two towns' calendars can list the same meetings at the same local times.
        if calendar.zip(mapping.calendar.as_deref()).is_some_and(|(own, other)| own != other) {
            mapping.time_zone = None;
        }
        // Earlier releases stored these with the mappings of iCalendar files.
        mapping.other_sources.clear();
        let json = serde_json::json!(mapping).to_string();
        let Mapping { mut columns, sheets, last_read, .. } = mapping;
        columns.retain(|_, meaning| meaning == SKIP);
        Self { columns, sheets, last_read, mapping: json, sample, private_rows: Vec::new() }
    }

    /// The source's mapping, with its sample.
    pub fn to_mapping(&self) -> Mapping {
        let stored = serde_json::from_str(&self.mapping).unwrap_or_default();
        Mapping { sample: self.sample.clone(), private_rows: self.private_rows.clone(), ..stored }
    }

    /// Reads a stored [`Mapping`]. `None` if it skips nothing.
    pub fn parse(json: &str) -> Option<Self> {
        let source = Self::new(json, Vec::new(), None);
        (!source.columns.is_empty() || !source.sheets.is_empty()).then_some(source)
    }
}

impl Mapping {
    /// Only the choices that change which rows a file has.
    pub(crate) fn choices(&self) -> Self {
        let Self { columns, sheets, date_order, header_row, id_prefix, statuses, .. } =
            self.clone();
        Self { columns, sheets, date_order, header_row, id_prefix, statuses, ..Self::default() }
    }

    /// The columns that the user chose or that the last import read, in the form of [`name_key`].
    pub(crate) fn names(&self) -> BTreeSet<String> {
        let read = self.last_read.values().flat_map(BTreeMap::keys);
        self.columns.keys().chain(read).map(|name| name_key(name)).collect()
    }

    pub(crate) fn column(&self, name: &str) -> Option<&str> {
        let found = self.columns.iter().find(|(chosen, _)| is_same_name(chosen, name));
        found.map(|(_, meaning)| meaning.as_str())
    }

    /// The user's meaning for a value in a status column.
    pub(crate) fn status(&self, value: &str) -> Option<Status> {
        let found = self.statuses.iter().find(|(chosen, _)| is_same_name(chosen, value));
        found.map(|(_, status)| *status)
    }

    pub(crate) fn reads_sheet(&self, name: &str) -> bool {
        match self.sheets.iter().find(|(chosen, _)| is_same_name(chosen, name)) {
            Some((_, is_read)) => *is_read,
            None => !self.selects_sheets(),
        }
    }

    pub(crate) fn selects_sheets(&self) -> bool {
        self.sheets.values().any(|is_read| *is_read)
    }
}

/// Ignores case and spacing, such as the line breaks in a header.
pub(crate) fn is_same_name(one: &str, other: &str) -> bool {
    plain(one).eq(plain(other))
}

/// Equal for the [same name](is_same_name).
pub(crate) fn name_key(name: &str) -> String {
    plain(name).collect()
}

fn plain(name: &str) -> impl Iterator<Item = char> {
    name.chars().filter(|c| !c.is_whitespace()).flat_map(char::to_lowercase)
}
