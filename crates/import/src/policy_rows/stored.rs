//! Helps the node update policies that earlier releases imported.
//!
//! Release 0.2 recognized few column names, and stored every other column as a custom field. So "Date Effective" became the text
//! `date_effective`. Receivers may still read that field. So if such a column sets a term, the item also has the field's name and
//! text, and the node keeps it current.

use std::collections::BTreeMap;

use fasti_policy::TERMS;

use super::{DESCRIPTION, OMITTED, is_amendment, name};
use crate::item::FROM;
use crate::mapping::{REPEALED, SKIP, STATUS, TEXT};
use crate::table::Row;
use crate::table::columns::{Column, field_name, key};

/// The column names that already set a date or the title in release 0.2.
const COLUMNS_OF_0_2: &str = "startdate start effectivedate effectivefrom effective validfrom firstday from \
                              enddate end expirationdate expirydate expires validuntil validto lastday until to \
                              title policytitle policyname name subject";

/// The text of the cells that set a term, by the custom field in which release 0.2 stored it.
pub(super) fn former_fields(row: &Row<'_>) -> BTreeMap<String, String> {
    let columns = &row.table.columns.list;
    let terms = columns.iter().filter(|column| match column.meaning {
        SKIP | TEXT | STATUS | REPEALED | DESCRIPTION | FROM | "policy_id" => false,
        "start_date" | "end_date" => !is_amendment(row),
        _ => true,
    });

    let mut fields = BTreeMap::new();
    for column in terms {
        let field = field_name(&column.name);
        let header = key(&column.name);
        let is_named_literally = |other: &Column| {
            other.name.strip_prefix("payload[").and_then(|rest| rest.strip_suffix(']'))
                == Some(field.as_str())
        };
        // Under these names, release 0.2 stored no custom field for this column.
        let is_taken = field == DESCRIPTION
            || TERMS.iter().any(|term| term.name == field)
            || COLUMNS_OF_0_2.split(' ').any(|known| known == header)
            || columns.iter().any(is_named_literally);

        let text = match row.get(column.meaning) {
            Some(cell) => cell.raw().filter(|raw| !raw.is_empty()).unwrap_or(cell.text),
            None => "",
        };
        if !is_taken && text != OMITTED {
            fields.insert(field, text.to_owned());
        }
    }
    fields
}

/// The text of the dates that become ISO 8601, by their custom fields. Releases up to 0.8 stored that text.
pub(super) fn written_dates(row: &Row<'_>) -> BTreeMap<String, String> {
    let mut fields = BTreeMap::new();
    for cell in row.cells() {
        let Some(column) = cell.column() else { continue };
        if cell.text_date().is_some_and(|day| day.to_string() != cell.text) {
            fields.insert(name(column, row.table), cell.text.to_owned());
        }
    }
    fields
}
