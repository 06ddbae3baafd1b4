//! Turns spreadsheet rows into the payloads of policies.

use std::collections::{BTreeMap, BTreeSet};

use fasti_calendar::Object;
use fasti_calendar::ical::fingerprint;
use fasti_calendar::reader::Finding;
use fasti_core::policy::TERMS;
use serde_json::{Value, json};

use crate::item::{FROM, Item};
use crate::mapping::{SKIP, TEXT};
use crate::options::Options;
use crate::table::columns::{Column, Layout, field_name, key};
use crate::table::sheet::Sheet;
use crate::table::{Cell, Row, RowError};

pub(crate) const OFFICES: &str = "fasti:offices";
pub(crate) const DUE: &str = "fasti:implement_by";
pub(crate) const SUSPENDED: &str = "fasti:suspended";
/// In an amendment, removes a field from that day on.
pub(crate) const REMOVED: &str = "(removed)";
/// Stands for a value that a cell cannot hold. An import leaves that field alone.
pub(crate) const OMITTED: &str = "(edit this value in Fasti)";
/// The most empty cells that one row reports.
const EMPTY_MAX: usize = 256;

const NO_END: &str = "ongoing|indefinite|indefinitely|permanent|open|open-ended|never|no end|no end date|no expiration|present|\
                      until further notice|until repealed|until rescinded|unbefristet|indéterminée|en cours|indefinido|indefinida";

/// The column names that already set a date or the title in release 0.2.
const COLUMNS_OF_0_2: &str = "startdate start effectivedate effectivefrom effective validfrom firstday from \
                              enddate end expirationdate expirydate expires validuntil validto lastday until to \
                              title policytitle policyname name subject";

/// The names of the terms that are days.
const DAYS: &[&str] = {
    const FOUND: ([&str; TERMS.len()], usize) = {
        let (mut names, mut count, mut index) = ([""; TERMS.len()], 0, 0);
        while index < TERMS.len() {
            if TERMS[index].is_day() {
                names[count] = TERMS[index].name;
                count += 1;
            }
            index += 1;
        }
        (names, count)
    };
    FOUND.0.split_at(FOUND.1).0
};

pub(crate) const LAYOUT: Layout = Layout {
    fields: &{
        let (mut columns, mut index) = ([("", ""); TERMS.len()], 0);
        while index < TERMS.len() {
            columns[index] = (TERMS[index].name, TERMS[index].columns);
            index += 1;
        }
        columns
    },
    required: &[&["policy_id"], &["start_date", "end_date", "title", FROM]],
    dates: DAYS,
    times: &[],
    keeps_others: true,
    export,
    expected: "CSV or xlsx with a header row that has the columns policy_id and start_date",
};

/// Only the names that cannot be those of an event's columns.
const UNMISTAKABLE: Layout = Layout {
    fields: &[("policy_id", "policyid policynumber policyno")],
    required: &[&["policy_id"]],
    ..LAYOUT
};

pub(crate) fn is_policy_list(sheet: &Sheet, options: &Options) -> bool {
    UNMISTAKABLE.header(sheet, options).is_some()
}

/// The policy's ID, and the day if the row is an amendment.
pub(crate) fn identity(row: &Row<'_>) -> Result<Object, RowError> {
    let mut fields = Object::from_iter([("policy_id".to_owned(), json!(id(row)?))]);
    if let Some(cell) = row.get(FROM) {
        fields.insert(FROM.into(), value(FROM, cell)?);
    }
    Ok(fields)
}

fn id(row: &Row<'_>) -> Result<String, RowError> {
    // A no-break space would make an ID that looks the same but names another policy.
    Ok(row.require("policy_id")?.text.replace(['\u{a0}', '\u{202f}'], " "))
}

/// Reads the rows of one file.
#[derive(Default)]
pub(crate) struct Reader {
    /// The number and fingerprint of each row, by its ID and its amendment's day.
    rows_by_id: BTreeMap<(String, Option<String>), (usize, String)>,
    /// The first spelling of each ID, by its lowercase form.
    spellings: BTreeMap<String, String>,
}

impl Reader {
    /// `None` if an export repeats a policy for another office.
    pub(crate) fn read(
        &mut self,
        row: &Row<'_>,
        findings: &mut Vec<Finding>,
    ) -> Result<Option<Item>, RowError> {
        let (id, columns) = (id(row)?, &row.table.columns);
        let mut payload = identity(row)?;
        let day = payload.get(FROM).map(Value::to_string);
        for cell in row.cells() {
            let Some(column) = cell.column() else { continue };
            let is_removed = day.is_some() && cell.is_any(REMOVED);
            payload.entry(name(column)).or_insert(if is_removed {
                Value::Null
            } else {
                value(column.meaning, cell)?
            });
        }
        if let Some(cell) = row.get(SUSPENDED).filter(|_| day.is_none())
            && payload.shift_remove(SUSPENDED) != Some(json!(false))
        {
            return Err(
                cell.error("needs its own row, with the stay's first day under \"Amended from\"")
            );
        }
        for (column, link) in row.cells().filter_map(|cell| cell.column().zip(cell.link())) {
            payload.entry(format!("{}_url", name(column))).or_insert_with(|| json!(link));
        }
        if let (Some(start), Some(end)) = (row.get("start_date"), row.get("end_date"))
            && let (Ok((first, ..)), Ok((last, ..))) = (start.date(), end.date())
            && last < first
        {
            return Err(end.error(&format!("is before the start, {first}")));
        }
        let first = self.spellings.entry(id.to_lowercase()).or_insert_with(|| id.clone());
        if *first != id {
            let reason =
                format!("{id:?} and {first:?} differ only in letter case, and are two policies");
            let title = Some(id.chars().take(80).collect());
            findings.push(Finding { title, ..Finding::warning(row.number(), reason) });
        }
        let hash = fingerprint(&[&json!(payload).to_string()]);
        let key = (id, day);
        match self.rows_by_id.get(&key) {
            Some((_, earlier)) if columns.is_export && *earlier == hash => return Ok(None),
            // Two rows would overwrite each other in every import.
            Some((first, _)) => {
                return Err(row.require("policy_id")?.error(&format!(
                    "is also the ID in row {first}; keep one row per policy or amendment"
                )));
            }
            None => self.rows_by_id.insert(key, (row.number(), hash)),
        };
        let names = columns.list.iter().filter(|column| column.meaning != SKIP).map(name);
        let mut unlinked = BTreeSet::new();
        if row.table.can_have_links() {
            unlinked.extend(names.clone().take(EMPTY_MAX).map(|name| name + "_url"));
            unlinked.retain(|name| !payload.contains_key(name));
            for column in &columns.list {
                unlinked.remove(&field_name(&column.name));
            }
        }
        let empty = names.filter(|name| !payload.contains_key(name)).take(EMPTY_MAX).collect();
        payload.retain(|_, value| value != OMITTED);
        Ok(Some(Item {
            content: payload,
            empty,
            unlinked: unlinked.into_iter().collect(),
            former_fields: former_fields(row),
            update_only: columns.is_export,
            ..Item::default()
        }))
    }
}

/// See [`Item::former_fields`].
fn former_fields(row: &Row<'_>) -> BTreeMap<String, String> {
    let columns = &row.table.columns;
    let terms = columns.list.iter().filter(|column| match column.meaning {
        SKIP | TEXT | FROM | "policy_id" => false,
        "start_date" | "end_date" => row.get(FROM).is_none(),
        _ => true,
    });
    let fields = terms.filter_map(|column| {
        let (field, header) = (field_name(&column.name), key(&column.name));
        let is_taken = field == "description"
            || TERMS.iter().any(|term| term.name == field)
            || COLUMNS_OF_0_2.split(' ').any(|known| known == header)
            || columns.list.iter().any(|other| {
                other.name.strip_prefix("payload[").and_then(|rest| rest.strip_suffix(']'))
                    == Some(field.as_str())
            });
        let text = row
            .get(column.meaning)
            .map_or("", |cell| cell.raw().filter(|raw| !raw.is_empty()).unwrap_or(cell.text));
        (!is_taken && text != OMITTED).then(|| (field, text.to_owned()))
    });
    fields.collect()
}

/// The payload field of a column. A text column never takes the name of a field that Fasti interprets.
fn name(column: &Column) -> String {
    match (column.meaning, field_name(&column.name)) {
        (TEXT, name) if TERMS.iter().any(|term| term.name == name) => name + "_text",
        (TEXT, name) => name,
        (field, _) => field.into(),
    }
}

fn value(field: &str, cell: Cell<'_>) -> Result<Value, RowError> {
    Ok(match field {
        "end_date" if cell.is_placeholder() || cell.is_any(NO_END) => json!(""),
        DUE if cell.is_placeholder() => Value::Null,
        OFFICES if cell.is_any("all|all offices") => json!([]),
        SUSPENDED if cell.is_any("all|all offices") => json!(true),
        SUSPENDED if cell.flag().is_ok() => json!(cell.flag()?),
        // A JSON list allows names with commas.
        OFFICES | SUSPENDED if cell.text.starts_with("[\"") => serde_json::from_str(cell.text)
            .map_err(|_| cell.error("is not a valid list of offices"))?,
        OFFICES | SUSPENDED => cell
            .text
            .split([',', ';', '\n'])
            .map(str::trim)
            .filter(|name| !name.is_empty())
            .collect(),
        _ if LAYOUT.dates.contains(&field) => json!(cell.date()?.0.to_string()),
        _ => json!(cell.text),
    })
}

/// Recognizes the CSV of the web UI's overview, in each language, and of `fasti report`.
fn export(keys: &[String]) -> Option<&'static [&'static str]> {
    match keys.get(..6)?.join(" ").as_str() {
        "number title status effectivedate enddate signoffdue"
        | "nummer titel stand gültigab gültigbis umsetzungfälligam"
        | "numéro titre état datedeffet datedefin miseenœuvreattenduele"
        | "número título estado entradaenvigor fechadefin fechalímitedeimplantación" => {
            Some(&["policy_id", "title", SKIP, "start_date", "end_date", DUE])
        }
        "policy state changed version title start" => {
            Some(&["policy_id", SKIP, SKIP, SKIP, "title", "start_date", "end_date"])
        }
        _ => None,
    }
}
