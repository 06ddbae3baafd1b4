//! The user's choices about a spreadsheet, which its source remembers.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::dates::DateOrder;

/// The meaning of a column that is not imported.
pub(crate) const SKIP: &str = "skip";
/// The meaning of a column that becomes a custom field of a policy.
pub(crate) const TEXT: &str = "text";
/// Removes a remembered meaning.
pub(crate) const AUTO: &str = "auto";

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
    /// The meanings of the columns that the last import read, by the fingerprint of each sheet. Imports set it.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub last_read: BTreeMap<String, BTreeMap<String, String>>,
    /// The owner's other sources that skip columns or sheets. The node sets it.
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
}

impl OtherSource {
    /// Reads a stored [`Mapping`]. `None` if it skips nothing.
    pub fn parse(json: &str) -> Option<Self> {
        let mut source: Self = serde_json::from_str(json).ok()?;
        source.columns.retain(|_, meaning| meaning == SKIP);
        (!source.columns.is_empty() || !source.sheets.is_empty()).then_some(source)
    }
}

impl Mapping {
    pub(crate) fn column(&self, name: &str) -> Option<&str> {
        let found = self.columns.iter().find(|(chosen, _)| is_same_name(chosen, name));
        found.map(|(_, meaning)| meaning.as_str())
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

pub(crate) fn plain(name: &str) -> impl Iterator<Item = char> {
    name.chars().filter(|c| !c.is_whitespace()).flat_map(char::to_lowercase)
}
