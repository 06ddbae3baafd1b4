//! Turns spreadsheet rows into events. The columns are those of Outlook's export and Google Calendar's import.
//!
//! Most files have no UID column. A hash of an event's title and start then identifies it, so that the next import of the same
//! row updates it. Different events with the same hash get numbered UIDs: see `twins`.

mod times;

use std::collections::{BTreeMap, BTreeSet};

use fasti_calendar::ical::{NO_UID, fingerprint};
use fasti_calendar::reader::{Finding, Remedy};
use fasti_calendar::{Object, Zone};
use serde_json::{Value, json};

use self::times::Conventions;
use crate::error::listed;
use crate::item::Item;
use crate::mapping::{Mapping, STATUS};
use crate::reading::Choice;
use crate::status::{Question, Status};
use crate::table::columns::Layout;
use crate::table::{Cell, Row, RowError, Table};

pub(crate) const LAYOUT: Layout = Layout {
    fields: &[
        (
            "title",
            "subject title summary event name betreff objet asunto titel titre título eventname eventtitle meeting meetingname meetingtitle holiday",
        ),
        (
            "start_date",
            "startdate start date beginntam datededébut début fechadecomienzo fechadeinicio comienzo inicio beginn datum fecha eventdate meetingdate startdatetime",
        ),
        (
            "start_time",
            "starttime time beginntum heurededébut horadecomienzo horadeinicio uhrzeit heure hora eventtime meetingtime",
        ),
        (
            "end_date",
            "enddate end endetam datedefin fechadefinalización fechadefin fin finalización ende enddatetime",
        ),
        ("end_time", "endtime endetum heuredefin horadefinalización horadefin"),
        ("duration", "duration dauer durée duración"),
        ("all_day", "alldayevent allday ganztägigesereignis journéeentière todoeldía"),
        ("description", "description notes beschreibung descripción"),
        ("location", "location ort emplacement lieu ubicación lugar"),
        ("categories", "categories kategorien catégories categorías"),
        (
            STATUS,
            "status meetingstatus eventstatus statut estado canceled cancelled iscanceled iscancelled",
        ),
        ("private", "private privat privé privado"),
        (
            "sensitivity",
            "sensitivity vertraulichkeit critèredediffusion confidentialité confidencialidad carácter",
        ),
        ("show_as", "showtimeas zeitspannezeigenals afficherladisponibilité mostrarlahoracomo"),
        ("zone", "timezone zeitzone fuseauhoraire zonahoraria"),
        ("uid", "uid"),
    ],
    required: &[&["title"], &["start_date"]],
    on_request: &[],
    names: &["title", "uid"],
    dates: &["start_date", "end_date"],
    times: &[("start_date", "start_time"), ("end_date", "end_time")],
    keeps_others: false,
    export: |_| None,
    expected: "iCalendar (.ics), or CSV or xlsx with a header row that has the columns Subject and Start Date",
};

/// Reads the rows of one file.
pub(crate) struct EventRowReader<'a> {
    zone: &'a str,
    mapping: &'a Mapping,
    /// By the name of each sheet.
    conventions: BTreeMap<String, Conventions>,
    /// For each identity, the number of each distinct event, by the fingerprint of its content.
    twins: BTreeMap<String, BTreeMap<String, usize>>,
    /// The row that each UID was imported from.
    rows: BTreeMap<String, Row<'a>>,
    /// The values that already have a warning.
    reported: BTreeSet<String>,
}

impl<'a> EventRowReader<'a> {
    pub(crate) fn new(zone: &'a str, mapping: &'a Mapping) -> Self {
        Self {
            zone,
            mapping,
            conventions: BTreeMap::new(),
            twins: BTreeMap::new(),
            rows: BTreeMap::new(),
            reported: BTreeSet::new(),
        }
    }

    /// The zone of rows that name none.
    pub(crate) fn zone_of(&self, table: &Table) -> Zone {
        times::header_zone(table, ["start_time", "start_date"])
            .or_else(|| Zone::iana(self.zone))
            .unwrap_or_else(Zone::utc)
    }

    /// Reads a row that is not imported, to identify it.
    pub(crate) fn read_silently(&mut self, row: &Row<'_>) -> Result<Item, RowError> {
        let mut event = self.event(row, &mut |_, _| {})?;
        event.insert("uid".into(), json!(self.uid(row, &event)?));
        Ok(Item { content: event, ..Item::default() })
    }

    /// `None` if the user skips the row's status, or if an earlier row is the same event.
    pub(crate) fn read(
        &mut self,
        row: &Row<'a>,
        findings: &mut Vec<Finding>,
    ) -> Result<Option<Item>, RowError> {
        if self.status(row)? == Status::Skip {
            return Ok(None);
        }

        let mut warnings = Vec::new();
        let mut event = self.event(row, &mut |cell, problem| {
            warnings.push((format!("{} {problem}", cell.text), cell.error(problem)));
        })?;
        // A value that recurs in many rows gets one warning.
        for (value, warning) in warnings {
            if self.reported.insert(value) {
                findings.push(Finding::warning(row.number(), warning.to_string()));
            }
        }

        let uid = self.uid(row, &event)?;
        if let Some(first) = self.rows.get(&uid) {
            findings.push(repetition(*row, *first));
            return Ok(None);
        }
        self.rows.insert(uid.clone(), *row);

        let former_uid = former_uid(row, &event);
        event.insert("uid".into(), json!(uid));
        Ok(Some(Item { content: event, former_uid, ..Item::default() }))
    }

    /// A row's event, without its UID. `warn` gets a cell with an unknown sensitivity, and the problem.
    fn event(
        &mut self,
        row: &Row<'_>,
        warn: &mut dyn FnMut(Cell<'_>, &str),
    ) -> Result<Object, RowError> {
        let text = |field: &str| row.get(field).map(|cell| cell.text);
        let mut event = Object::from_iter([("@type".to_owned(), json!("Event"))]);
        let zone = self.zone_of(row.table);
        let conventions = self.conventions.entry(row.table.name().to_owned());
        let conventions = *conventions.or_insert_with(|| Conventions::of(row.table, &zone));
        times::add(row, zone, conventions, &mut event)?;
        let status = match self.status(row)? {
            Status::Ended => Some("cancelled"),
            Status::Draft => Some("tentative"),
            // An event is confirmed by default.
            Status::Current | Status::Skip => None,
        };

        let members = [
            ("title", text("title").map(Value::from)),
            ("description", text("description").map(Value::from)),
            (
                "locations",
                text("location").map(|name| json!({"1": {"@type": "Location", "name": name}})),
            ),
            ("keywords", text("categories").map(keywords)),
            ("links", links(row)),
            ("status", status.map(Value::from)),
            ("privacy", privacy_value(row, warn)?),
            ("freeBusyStatus", text("show_as").is_some_and(is_free).then(|| json!("free"))),
        ];
        for (name, value) in members {
            if let Some(value) = value {
                event.insert(name.to_owned(), value);
            }
        }
        Ok(event)
    }

    /// The status that a row's status columns give it. If they disagree, a cancellation wins.
    fn status(&self, row: &Row<'_>) -> Result<Status, RowError> {
        let mut statuses = Vec::new();
        for cell in row.all_cells() {
            let Some(column) = cell.column() else { continue };
            let is_read = column.meaning == STATUS;
            if !(is_read || column.may_be == Some(STATUS)) || cell.is_placeholder() {
                continue;
            }

            let stated = match (column.question, cell.flag()) {
                (Some(question @ Question::HasEnded), Ok(is_yes)) => Some(question.answer(is_yes)),
                _ => Status::of_event(cell.text),
            };
            match self.mapping.status(cell.text).or(stated) {
                Some(Status::Current) => {}
                _ if !is_read => return Err(cell.unread(STATUS)),
                Some(status) => statuses.push(status),
                None => {
                    let options = format!(
                        "choose with --status \"{}=confirmed\", tentative, canceled or skip",
                        cell.text
                    );
                    let error =
                        cell.error("is not a clear status").advising(Remedy::Status, &options);
                    return Err(error.asking_for(Choice::Status(cell.text.into())));
                }
            }
        }
        let decisive = [Status::Skip, Status::Ended, Status::Draft];
        Ok(decisive.into_iter().find(|status| statuses.contains(status)).unwrap_or(Status::Current))
    }

    /// Without a UID column, the title and start identify an event.
    fn uid(&mut self, row: &Row<'_>, event: &Object) -> Result<String, RowError> {
        let member = |name: &str| event.get(name).and_then(Value::as_str).unwrap_or_default();
        let given = row.get("uid");
        let identity = given.map_or_else(
            || fingerprint(&[member("title"), member("start")]),
            |cell| cell.text.into(),
        );

        // Different events with one identity are numbered in the order of their rows. Equal ones get the same number.
        let twins = self.twins.entry(identity.clone()).or_default();
        let count = twins.len();
        let number = *twins.entry(fingerprint(&[&json!(event).to_string()])).or_insert(count);
        match (number, given) {
            (0, Some(_)) => Ok(identity),
            (_, Some(cell)) => Err(cell.error("is also the UID of an earlier row")),
            (0, None) => Ok(format!("{identity}{NO_UID}")),
            (number, None) => Ok(format!("{identity}-{number}{NO_UID}")),
        }
    }
}

/// The UID that an earlier release generated for the row, if it read another title from the cell.
fn former_uid(row: &Row<'_>, event: &Object) -> Option<String> {
    if row.get("uid").is_some() {
        return None;
    }
    let title = row.get("title")?.raw()?;
    let start = event["start"].as_str()?;
    Some(fingerprint(&[title, start]) + NO_UID)
}

/// The hyperlinks of a row's cells, numbered from 1.
fn links(row: &Row<'_>) -> Option<Value> {
    let mut links = Object::new();
    for (address, id) in row.cells().filter_map(Cell::link).zip(1..) {
        links.insert(format!("{id}"), json!({"@type": "Link", "href": address}));
    }
    (!links.is_empty()).then(|| links.into())
}

fn keywords(categories: &str) -> Value {
    let names = categories.split([';', ',']).map(str::trim).filter(|name| !name.is_empty());
    Value::from_iter(names.map(|name| (name, true)))
}

/// Outlook numbers the choices, and 3 is "free".
fn is_free(show_as: &str) -> bool {
    show_as == "3" || show_as.eq_ignore_ascii_case("free")
}

/// Reports a row that gives the same event as an earlier one. It is an error if it may be another event.
fn repetition(row: Row<'_>, first: Row<'_>) -> Finding {
    let mut place = format!("row {}", first.number());
    if first.table.name() != row.table.name() {
        place = format!("{place} of sheet {:?}", first.table.name());
    }

    let cells = differing_cells(row, first);
    let names = BTreeSet::from_iter(cells.iter().map(|cell| format!("{:?}", cell.column_name())));
    if names.is_empty() {
        return Finding::warning(row.number(), format!("skipped: this row repeats {place}"));
    }

    let reason = format!(
        "skipped: this row differs from {place} only in columns that are not imported: {}",
        listed(&Vec::from_iter(names))
    );
    // The user has said that these are one event, with a UID or by skipping the columns that differ.
    let is_intended = row.get("uid").is_some()
        || cells.iter().all(|cell| cell.column().is_some_and(|column| column.is_chosen));
    if is_intended {
        return Finding::warning(row.number(), reason);
    }
    let options = "if it is another event, add --column NAME=categories or NAME=description; otherwise add --column NAME=skip";
    Finding::error(row.number(), reason).advising(Remedy::Column, options)
}

/// The cells that are not imported, and that only one of two rows has.
fn differing_cells<'a>(one: Row<'a>, other: Row<'a>) -> Vec<Cell<'a>> {
    let one = omitted_cells(one);
    let other = omitted_cells(other);
    let all = one.iter().chain(&other);
    let differing = all.filter(|(key, _)| one.contains_key(key) != other.contains_key(key));
    differing.map(|(_, cell)| *cell).collect()
}

/// The cells that are not imported, by their column's name and their text.
fn omitted_cells(row: Row<'_>) -> BTreeMap<(String, &str), Cell<'_>> {
    row.omitted().map(|cell| ((cell.column_name(), cell.text), cell)).collect()
}

/// The event's `privacy`. Null states that it is not private, and `None` that the row does not say.
fn privacy_value(
    row: &Row<'_>,
    warn: &mut dyn FnMut(Cell<'_>, &str),
) -> Result<Option<Value>, RowError> {
    if let Some(privacy) = privacy(row, warn)? {
        return Ok(Some(privacy.into()));
    }
    let is_filled = |field: &str| row.get(field).is_some_and(|cell| !cell.is_placeholder());
    let is_stated = is_filled("private") || is_filled("sensitivity");
    Ok(is_stated.then_some(Value::Null))
}

/// The stricter of the two columns, with the meanings of iCalendar's CLASS.
fn privacy(
    row: &Row<'_>,
    warn: &mut dyn FnMut(Cell<'_>, &str),
) -> Result<Option<&'static str>, RowError> {
    let is_private = row.get("private").map(Cell::flag).transpose()? == Some(true);
    let by_flag = is_private.then_some("private");
    let Some(cell) = row.get("sensitivity").filter(|cell| !cell.is_any("normal|normale")) else {
        return Ok(by_flag);
    };
    if cell.is_any("confidential|secret|vertraulich|confidentiel|confidencial") {
        return Ok(Some("secret"));
    }
    if cell.is_any("public|öffentlich|público") {
        return Ok(by_flag.or(Some("public")));
    }
    if !cell.is_any("private|personal|privat|persönlich|privé|personnel|privado") {
        warn(
            cell,
            "is not public, private or confidential; rows with this value are imported as private",
        );
    }
    Ok(Some("private"))
}
