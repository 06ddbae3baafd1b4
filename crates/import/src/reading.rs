//! How a spreadsheet was understood, for the user to check.

use fasti_calendar::Object;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::dates::DateOrder;

const PREVIEW_ROWS: usize = 5;
const PREVIEW_CHARS: usize = 80;

/// How one sheet, or a CSV file, was read.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "ImportSheet")]
pub struct SheetReading {
    /// The sheet's name. Empty for CSV.
    pub name: String,
    /// The reason that the sheet is not imported.
    pub skipped: Option<String>,
    /// Whether the user's choice of sheets leaves it out, in this import or an earlier one.
    #[serde(default)]
    pub deselected: bool,
    /// Up to 100 statuses for which rows are refused until the mapping says what they mean.
    #[serde(default)]
    pub undecided_statuses: Vec<String>,
    /// The names of such columns.
    #[serde(default)]
    pub undecided_columns: Vec<String>,
    /// The named columns.
    pub columns: Vec<ColumnReading>,
    /// The meanings that a column can be given.
    pub meanings: Vec<String>,
    /// The order of day and month, if any date depends on it.
    pub date_order: Option<DateOrder>,
    /// For events, the zone of rows that name none.
    pub time_zone: Option<String>,
    /// The first five rows as they are imported, with values shortened to text.
    pub preview: Vec<Object>,
}

/// How one column was read.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "ImportColumn")]
pub struct ColumnReading {
    /// Its position, such as `C`.
    pub letter: String,
    /// Its header.
    pub name: String,
    /// A field, `text` for a custom field without effect, or `skip`.
    pub meaning: String,
    /// Whether the workbook hides it.
    pub hidden: bool,
}

/// A text in the file whose meaning only the user knows.
#[derive(Debug)]
pub(crate) enum Choice {
    Status(String),
    /// A column, by its name.
    Column(String),
}

impl SheetReading {
    /// Lists a choice that a refused row needs.
    pub(crate) fn ask_for(&mut self, choice: Choice) {
        const LISTED_MAX: usize = 100;

        let (list, text) = match choice {
            Choice::Status(text) => (&mut self.undecided_statuses, text),
            Choice::Column(name) => (&mut self.undecided_columns, name),
        };
        if list.len() < LISTED_MAX && !list.contains(&text) {
            list.push(text);
        }
    }

    /// Adds an item's content to the preview, unless that is full.
    pub(crate) fn add_preview(&mut self, content: &Object) {
        if self.preview.len() == PREVIEW_ROWS {
            return;
        }
        let fields = content.iter().filter(|(name, _)| !["@type", "uid"].contains(&name.as_str()));
        let fields = fields.filter(|(name, value)| *name != "privacy" || !value.is_null());
        let short = |value| {
            let text = text(value);
            match text.char_indices().nth(PREVIEW_CHARS) {
                Some((end, _)) => format!("{}…", &text[..end]),
                None => text,
            }
        };
        self.preview
            .push(fields.map(|(name, value)| (name.clone(), short(value).into())).collect());
    }
}

/// The name by which users choose a field.
pub fn typed_name(field: &str) -> &str {
    match field {
        "fasti:from" => "amended_from",
        "fasti:suspended" => "suspended_for",
        _ => field.trim_start_matches("fasti:"),
    }
}

/// A value on one line. An object with boolean members, such as an event's keywords, is a set of its names.
fn text(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => text.clone(),
        Value::Array(list) => Vec::from_iter(list.iter().map(text)).join(", "),
        Value::Object(map) => {
            let entries = map.iter().filter(|(name, _)| *name != "@type");
            let texts = entries
                .map(|(name, value)| if value.is_boolean() { name.clone() } else { text(value) });
            Vec::from_iter(texts).join(", ")
        }
        other => other.to_string(),
    }
}
