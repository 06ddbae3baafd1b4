//! Turns spreadsheet rows into the payloads of policies.
//!
//! A column fills a term that Fasti interprets, such as `start_date`, or else becomes a custom field. A row with a day under
//! [`FROM`] amends its policy from that day on. A status and a day of repeal say whether a row is in force: see `lifecycle`.
//!
//! A policy's rows are imported together or not at all. Without its refused amendment, it would bind with the wrong terms.

mod lifecycle;
mod stored;

use std::collections::{BTreeMap, BTreeSet};

use fasti_calendar::ical::fingerprint;
use fasti_calendar::reader::Finding;
use fasti_calendar::{Object, Zone};
use fasti_model::command::RowStatus;
use fasti_policy::TERMS;
use jiff::Timestamp;
use jiff::civil::Date;
use serde_json::{Value, json};

use self::lifecycle::is_lifecycle;
use self::stored::{former_fields, written_dates};
use crate::item::{FROM, Item};
use crate::mapping::{Mapping, REPEALED, SKIP, STATUS, TEXT};
use crate::options::Options;
use crate::status::Status;
use crate::table::columns::{Column, Layout, field_name};
use crate::table::sheet::Sheet;
use crate::table::{Cell, Row, RowError, Table};

pub(crate) const OFFICES: &str = "fasti:offices";
pub(crate) const DUE: &str = "fasti:implement_by";
pub(crate) const SUSPENDED: &str = "fasti:suspended";
const DESCRIPTION: &str = "description";
/// In an amendment, removes a field from that day on.
pub(crate) const REMOVED: &str = "(removed)";
/// Stands for a value that a cell cannot hold. An import leaves that field alone.
pub(crate) const OMITTED: &str = "(edit this value in Fasti)";
/// The most empty cells that one row reports.
const EMPTY_MAX: usize = 256;

/// The ways to write that a policy has no last day.
const NO_END: &str = "ongoing|indefinite|indefinitely|permanent|open|open-ended|never|no end|no end date|no expiration|present|\
                      until further notice|until repealed|until rescinded|unbefristet|indéterminée|en cours|indefinido|indefinida";

/// The columns that decide whether a row is in force. Their text is also a custom field.
const LIFECYCLE: [(&str, &str); 2] = [
    (STATUS, "status policystatus currentstatus statut"),
    (
        REPEALED,
        "repealeddate daterepealed repealdate dateofrepeal repealedon rescindeddate daterescinded rescissiondate rescindedon \
         revokeddate daterevoked revocationdate retireddate dateretired supersededdate datesuperseded repealed rescinded revoked retired",
    ),
];

/// The names of the terms that are days, and [`REPEALED`].
const DAYS: &[&str] = {
    const FOUND: ([&str; TERMS.len()], usize) = {
        let mut names = [REPEALED; TERMS.len()];
        let mut count = 1;
        let mut index = 0;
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
        // The terms, followed by both lifecycle columns. Iterators are not available in a constant.
        let mut columns = [LIFECYCLE[1]; TERMS.len() + 2];
        let mut index = 0;
        while index < TERMS.len() {
            columns[index] = (TERMS[index].name, TERMS[index].columns);
            index += 1;
        }
        columns[index] = LIFECYCLE[0];
        columns
    },
    on_request: &[DESCRIPTION],
    names: &["policy_id", "title"],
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

/// Whether a payload field is a term that holds a day.
pub(crate) fn is_day(field: &str) -> bool {
    field != REPEALED && DAYS.contains(&field)
}

/// Reads the rows of one file.
pub(crate) struct PolicyRowReader<'a> {
    /// The network's zone, in which days begin.
    zone: Zone,
    today: Date,
    mapping: &'a Mapping,
    /// Whether Fasti exported the workbook. It has the full IDs, and a status in it is only text.
    is_export: bool,
    /// What the whole file has for each ID.
    ids: BTreeMap<String, RowsOfPolicy>,
    /// The rows so far, by their policy's ID and their amendment's day.
    rows_by_id: BTreeMap<(String, Option<String>), ReadRow>,
}

struct ReadRow {
    number: usize,
    /// Of its payload.
    fingerprint: String,
}

#[derive(Default)]
struct RowsOfPolicy {
    count: usize,
    /// The amendments that are still to be read.
    amendments_left: usize,
    /// Whether a row other than an amendment is current.
    has_current: bool,
    /// The number of its first row that is refused.
    refused_row: Option<usize>,
}

impl<'a> PolicyRowReader<'a> {
    /// `rows` are all that will be read.
    pub(crate) fn new<'r>(
        zone: &str,
        mapping: &'a Mapping,
        is_export: bool,
        rows: impl Iterator<Item = Row<'r>>,
    ) -> Self {
        let zone = Zone::iana(zone).unwrap_or_else(Zone::utc);
        let mut reader = Self {
            today: zone.to_local(Timestamp::now()).date(),
            zone,
            mapping,
            is_export,
            ids: BTreeMap::new(),
            rows_by_id: BTreeMap::new(),
        };
        let visible = rows.filter(|row| !row.is_hidden());
        let rows: Vec<_> = visible.filter_map(|row| Some((reader.id(&row).ok()?, row))).collect();

        for (id, _) in &rows {
            reader.ids.entry(id.clone()).or_default().count += 1;
        }
        // Only the rows that share an ID depend on each other.
        let shared: Vec<_> = rows.iter().filter(|(id, _)| reader.ids[id].count > 1).collect();
        for (id, row) in &shared {
            let is_current = matches!(reader.status(row), Ok(Status::Current));
            let policy = reader.ids.entry(id.clone()).or_default();
            policy.amendments_left += usize::from(is_amendment(row));
            policy.has_current |= is_current && !is_amendment(row);
        }
        for (id, row) in &shared {
            if row.check().and_then(|()| reader.read_alone(row, &mut Vec::new())).is_err() {
                reader.ids.entry(id.clone()).or_default().refused_row.get_or_insert(row.number());
            }
        }

        reader.rows_by_id.clear();
        reader
    }

    /// The policy's ID, and the day if the row is an amendment.
    pub(crate) fn identity(&self, row: &Row<'_>) -> Result<Object, RowError> {
        let mut fields = Object::from_iter([("policy_id".to_owned(), json!(self.id(row)?))]);
        if let Some(cell) = row.get(FROM) {
            fields.insert(FROM.into(), self.value(FROM, cell)?);
        }
        Ok(fields)
    }

    /// `None` if the row is left out on purpose.
    pub(crate) fn read(
        &mut self,
        row: &Row<'_>,
        findings: &mut Vec<Finding>,
    ) -> Result<Option<Item>, RowError> {
        let is_followed = self.advance(row);
        let Some(item) = self.read_alone(row, findings)? else { return Ok(None) };
        if let Some(refused) = self.rows_of(row).and_then(|policy| policy.refused_row) {
            let problem =
                format!("is not imported, because row {refused} of the same policy is refused");
            return Err(row.require("policy_id")?.error(&problem));
        }
        Ok(Some(Item { is_followed, ..item }))
    }

    /// Like [`Self::read`], even if another row of the policy is refused.
    fn read_alone(
        &mut self,
        row: &Row<'_>,
        findings: &mut Vec<Finding>,
    ) -> Result<Option<Item>, RowError> {
        let status = self.status(row)?;
        let has_current =
            !is_amendment(row) && self.rows_of(row).is_some_and(|policy| policy.has_current);
        match status {
            Status::Skip => return Ok(None),
            // A register can list a policy's earlier or planned versions under the same ID.
            Status::Draft | Status::Ended if has_current => {
                let reason = format!(
                    "skipped: this row is not in force, and another row has the current version of {:?}",
                    self.id(row)?
                );
                findings.push(Finding::warning(row.number(), reason));
                return Ok(None);
            }
            _ => {}
        }

        let mut item = match self.read_terms(row, findings) {
            Ok(Some(item)) => item,
            Ok(None) => return Ok(None),
            // Drafts often have no number or date yet.
            Err(error) if status == Status::Draft => {
                findings
                    .push(Finding::warning(row.number(), format!("skipped this draft: {error}")));
                return Ok(None);
            }
            Err(error) => return Err(error),
        };

        let is_repealed = self.end_with_repeal(row, &mut item)?;
        self.check_unread_days(row, &item)?;
        let has_status = !self.is_export && row.table.columns.list.iter().any(is_lifecycle);
        item.status = match status {
            Status::Current if has_status => Some(RowStatus::Current),
            Status::Draft => Some(RowStatus::Draft),
            // The day of a repeal decides, even if it is still to come.
            Status::Ended if !is_repealed => Some(RowStatus::Ended),
            _ => None,
        };
        Ok(Some(item))
    }

    fn rows_of(&self, row: &Row<'_>) -> Option<&RowsOfPolicy> {
        self.ids.get(&self.id(row).ok()?)
    }

    /// Counts a row as read. Returns whether an amendment of its policy is still to be read.
    fn advance(&mut self, row: &Row<'_>) -> bool {
        let Some(policy) = self.id(row).ok().and_then(|id| self.ids.get_mut(&id)) else {
            return false;
        };
        if is_amendment(row) {
            policy.amendments_left = policy.amendments_left.saturating_sub(1);
        }
        policy.amendments_left > 0
    }

    /// The policy's ID, with the prefix.
    fn id(&self, row: &Row<'_>) -> Result<String, RowError> {
        // A no-break space would make an ID that looks the same but names another policy.
        let id = row.require("policy_id")?.text.replace(['\u{a0}', '\u{202f}'], " ");
        Ok(match &self.mapping.id_prefix {
            Some(prefix) if !self.is_export && !id.starts_with(prefix) => format!("{prefix}{id}"),
            _ => id,
        })
    }

    /// The row's item, without its status. `None` if it repeats an earlier row.
    fn read_terms(
        &mut self,
        row: &Row<'_>,
        findings: &mut Vec<Finding>,
    ) -> Result<Option<Item>, RowError> {
        let id = self.id(row)?;
        let mut payload = self.identity(row)?;
        let day = payload.get(FROM).map(Value::to_string);
        self.add_fields(row, &mut payload)?;
        check_period(row, &payload)?;

        let columns = &row.table.columns;
        let hash = fingerprint(&[&json!(payload).to_string()]);
        let key = (id, day);
        match self.rows_by_id.get(&key) {
            Some(earlier) if earlier.fingerprint == hash => {
                // An export repeats a policy for each office.
                if !columns.is_export {
                    let reason = format!("skipped: this row repeats row {}", earlier.number);
                    findings.push(Finding::warning(row.number(), reason));
                }
                return Ok(None);
            }
            // Two rows would overwrite each other in every import.
            Some(ReadRow { number: first, .. }) => {
                let problem =
                    format!("is also the ID in row {first}; keep one row per policy or amendment");
                return Err(row.require("policy_id")?.error(&problem));
            }
            None => {
                self.rows_by_id.insert(key, ReadRow { number: row.number(), fingerprint: hash })
            }
        };

        let unlinked = unlinked_fields(row.table, &payload);
        let empty = field_names(row.table)
            .filter(|name| !payload.contains_key(name))
            .take(EMPTY_MAX)
            .collect();
        // An omitted value is removed last, so that its field does not count as empty.
        payload.retain(|_, value| value != OMITTED);
        Ok(Some(Item {
            content: payload,
            empty,
            unlinked,
            former_fields: former_fields(row),
            written_dates: written_dates(row),
            update_only: columns.is_export,
            ..Item::default()
        }))
    }

    /// Adds the values and links of a row's cells to its payload.
    fn add_fields(&self, row: &Row<'_>, payload: &mut Object) -> Result<(), RowError> {
        let is_amendment = is_amendment(row);
        for cell in row.cells() {
            let Some(column) = cell.column() else { continue };
            let is_removed = is_amendment && cell.is_any(REMOVED);
            let value = if is_removed { Value::Null } else { self.value(column.meaning, cell)? };
            payload.entry(name(column, row.table)).or_insert(value);
        }

        // Only an amendment can suspend a policy. Another row may only say that it is not suspended.
        if !is_amendment && let Some(cell) = row.get(SUSPENDED) {
            let suspended = payload.shift_remove(SUSPENDED);
            if suspended != Some(json!(false)) {
                return Err(cell
                    .error("needs its own row, with the stay's first day under \"Amended from\""));
            }
        }

        for (column, link) in row.cells().filter_map(|cell| cell.column().zip(cell.link())) {
            payload
                .entry(format!("{}_url", name(column, row.table)))
                .or_insert_with(|| json!(link));
        }
        Ok(())
    }

    /// A cell's value in the form that its field has in a payload.
    fn value(&self, field: &str, cell: Cell<'_>) -> Result<Value, RowError> {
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
            _ if is_day(field) => json!(cell.local_date(&self.zone)?.0.to_string()),
            _ => match cell.text_date() {
                Some(day) => json!(day.to_string()),
                None => json!(cell.text),
            },
        })
    }
}

pub(crate) fn is_amendment(row: &Row<'_>) -> bool {
    row.get(FROM).is_some()
}

/// Refuses a row whose last day precedes its first.
fn check_period(row: &Row<'_>, payload: &Object) -> Result<(), RowError> {
    if let Some((first, last)) = day(payload, "start_date").zip(day(payload, "end_date"))
        && last < first
    {
        return Err(row.require("end_date")?.error(&format!("is before the start, {first}")));
    }
    Ok(())
}

fn day(payload: &Object, field: &str) -> Option<Date> {
    payload.get(field)?.as_str()?.parse().ok()
}

/// The payload fields of a table's imported columns.
fn field_names(table: &Table) -> impl Iterator<Item = String> {
    let imported = table.columns.list.iter().filter(|column| column.meaning != SKIP);
    imported.map(|column| name(column, table))
}

/// The fields that would hold the links of cells that have none, unless a column has such a name itself.
fn unlinked_fields(table: &Table, payload: &Object) -> Vec<String> {
    if !table.can_have_links() {
        return Vec::new();
    }
    let mut unlinked: BTreeSet<_> =
        field_names(table).take(EMPTY_MAX).map(|name| name + "_url").collect();
    unlinked.retain(|name| !payload.contains_key(name));
    for column in &table.columns.list {
        unlinked.remove(&field_name(&column.name));
    }
    unlinked.into_iter().collect()
}

/// The payload field of a column. A text column never takes the name of a field that Fasti interprets.
fn name(column: &Column, table: &Table) -> String {
    let is_taken = |name: &str| match name {
        DESCRIPTION if table.column(DESCRIPTION).is_some() => true,
        _ => TERMS.iter().any(|term| term.name == name),
    };
    match (column.meaning, field_name(&column.name)) {
        (TEXT | STATUS | REPEALED, name) if is_taken(&name) => name + "_text",
        (TEXT | STATUS | REPEALED, name) => name,
        (field, _) => field.into(),
    }
}

/// Recognizes the CSV of the web UI's overview, in each language, of `fasti report`, and of its schedule.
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
        "policy title firstday lastday standing offices" => {
            Some(&["policy_id", "title", "start_date", "end_date"])
        }
        _ => None,
    }
}
