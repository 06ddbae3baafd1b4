//! The user's choices about a spreadsheet, which its source remembers.

use std::collections::{BTreeMap, BTreeSet};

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
    /// What other sources skip, as `columns/NAME` and `sheets/NAME`. The node sets it.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub skipped_elsewhere: BTreeSet<String>,
}

impl Mapping {
    pub(crate) fn column(&self, name: &str) -> Option<&str> {
        let found = self.columns.iter().find(|(chosen, _)| is_same_name(chosen, name));
        found.map(|(_, meaning)| meaning.as_str())
    }

    pub(crate) fn is_skipped_elsewhere(&self, kind: &str, name: &str) -> bool {
        let path = format!("{kind}/{name}");
        self.skipped_elsewhere.iter().any(|skipped| is_same_name(skipped, &path))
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
