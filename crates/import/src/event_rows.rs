//! Turns spreadsheet rows into events. The columns are those of Outlook's export and Google Calendar's import.

mod times;

use std::collections::{BTreeMap, BTreeSet};

use fasti_calendar::ical::{NO_UID, fingerprint};
use fasti_calendar::reader::Finding;
use fasti_calendar::{Object, Zone};
use serde_json::{Value, json};

use crate::clock;
use crate::error::listed;
use crate::item::Item;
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
        ("status", "status meetingstatus eventstatus statut estado"),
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
pub(crate) struct Reader<'a> {
    zone: &'a str,
    /// For each UID, the distinct rows that would get it.
    twins: BTreeMap<String, BTreeMap<String, usize>>,
    /// The row that each UID was imported from.
    rows: BTreeMap<String, Row<'a>>,
    /// The values that already have a warning.
    reported: BTreeSet<String>,
}

impl<'a> Reader<'a> {
    pub(crate) fn new(zone: &'a str) -> Self {
        Self { zone, twins: BTreeMap::new(), rows: BTreeMap::new(), reported: BTreeSet::new() }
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

    /// `None` if an earlier row is the same event.
    pub(crate) fn read(
        &mut self,
        row: &Row<'a>,
        findings: &mut Vec<Finding>,
    ) -> Result<Option<Item>, RowError> {
        let mut warnings = Vec::new();
        let mut event = self.event(row, &mut |cell, problem| {
            warnings.push((format!("{} {problem}", cell.text), cell.error(problem)));
        })?;
        for (_, warning) in
            warnings.into_iter().filter(|(value, _)| self.reported.insert(value.clone()))
        {
            findings.push(Finding::warning(row.number(), warning.to_string()));
        }
        let uid = self.uid(row, &event)?;
        if let Some(first) = self.rows.get(&uid) {
            findings.push(repetition(*row, *first));
            return Ok(None);
        }
        self.rows.insert(uid.clone(), *row);
        let raw_title = row.get("title").and_then(Cell::raw).filter(|_| row.get("uid").is_none());
        let former_uid = raw_title
            .zip(event["start"].as_str())
            .map(|(title, start)| fingerprint(&[title, start]) + NO_UID);
        event.insert("uid".into(), json!(uid));
        Ok(Some(Item { content: event, former_uid, ..Item::default() }))
    }

    fn event(
        &self,
        row: &Row<'_>,
        warn: &mut dyn FnMut(Cell<'_>, &str),
    ) -> Result<Object, RowError> {
        let text = |field: &str| row.get(field).map(|cell| cell.text);
        let mut event = Object::from_iter([("@type".to_owned(), json!("Event"))]);
        times::add(row, self.zone_of(row.table), &mut event, warn)?;
        if let Some(cell) = row.get("zone")
            && let Some(region) = clock::region(cell.text)
        {
            warn(cell, &format!("is read as local time in {region}"));
        }
        let links =
            row.cells().filter_map(|cell| Some(json!({"@type": "Link", "href": cell.link()?})));
        let links = Object::from_iter(links.zip(1..).map(|(link, id)| (format!("{id}"), link)));
        let categories = text("categories").map(|names| {
            let names = names.split([';', ',']).map(str::trim).filter(|name| !name.is_empty());
            Value::from_iter(names.map(|name| (name, true)))
        });
        // Outlook numbers the choices, and 3 is "free".
        let is_free = text("show_as")
            .is_some_and(|choice| choice == "3" || choice.eq_ignore_ascii_case("free"));
        let states_privacy = ["private", "sensitivity"]
            .into_iter()
            .any(|field| row.get(field).is_some_and(|cell| !cell.is_placeholder()));
        let members = [
            ("title", text("title").map(Value::from)),
            ("description", text("description").map(Value::from)),
            (
                "locations",
                text("location").map(|name| json!({"1": {"@type": "Location", "name": name}})),
            ),
            ("keywords", categories),
            ("links", (!links.is_empty()).then(|| links.into())),
            ("status", row.get("status").and_then(|cell| status(cell, warn)).map(Value::from)),
            (
                "privacy",
                privacy(row, warn)?.map(Value::from).or(states_privacy.then_some(Value::Null)),
            ),
            ("freeBusyStatus", is_free.then(|| json!("free"))),
        ];
        event.extend(
            members.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?))),
        );
        Ok(event)
    }

    /// Without a UID column, the title and start identify an event.
    fn uid(&mut self, row: &Row<'_>, event: &Object) -> Result<String, RowError> {
        let member = |name: &str| event.get(name).and_then(Value::as_str).unwrap_or_default();
        let given = row.get("uid");
        let identity = given.map_or_else(
            || fingerprint(&[member("title"), member("start")]),
            |cell| cell.text.into(),
        );
        let twins = self.twins.entry(identity.clone()).or_default();
        let count = twins.len();
        match (*twins.entry(fingerprint(&[&json!(event).to_string()])).or_insert(count), given) {
            (0, Some(_)) => Ok(identity),
            (_, Some(cell)) => Err(cell.error("is also the UID of an earlier row")),
            (0, None) => Ok(format!("{identity}{NO_UID}")),
            (number, None) => Ok(format!("{identity}-{number}{NO_UID}")),
        }
    }
}

/// Reports a row that gives the same event as an earlier one. It is an error if it may be another event.
fn repetition(row: Row<'_>, first: Row<'_>) -> Finding {
    let mut place = format!("row {}", first.number());
    if first.table.name() != row.table.name() {
        place = format!("{place} of sheet {:?}", first.table.name());
    }
    let [own, other] = [row, first].map(|row| {
        BTreeMap::from_iter(row.omitted().map(|cell| ((cell.column_name(), cell.text), cell)))
    });
    let only_in_one = own.iter().chain(&other);
    let only_in_one =
        only_in_one.filter(|(key, _)| own.contains_key(key) != other.contains_key(key));
    let (names, cells): (BTreeSet<_>, Vec<Cell<'_>>) =
        only_in_one.map(|((name, _), cell)| (format!("{name:?}"), *cell)).unzip();
    if names.is_empty() {
        return Finding::warning(row.number(), format!("skipped: this row repeats {place}"));
    }
    let reason = format!(
        "skipped: this row differs from {place} only in columns that are not imported: {}",
        listed(&Vec::from_iter(names))
    );
    let is_intended = row.get("uid").is_some()
        || cells.iter().all(|cell| cell.column().is_some_and(|column| column.is_chosen));
    match is_intended {
        true => Finding::warning(row.number(), reason),
        false => Finding::error(
            row.number(),
            format!(
                "{reason}; if it is another event, add --column NAME=categories or NAME=description; otherwise add --column NAME=skip"
            ),
        ),
    }
}

fn status(cell: Cell<'_>, warn: &mut dyn FnMut(Cell<'_>, &str)) -> Option<&'static str> {
    if cell.is_any("canceled|cancelled|abgesagt|annulé|annulée|cancelado|cancelada") {
        return Some("cancelled");
    }
    if cell.is_any("tentative|provisional|vorläufig|provisoire") {
        return Some("tentative");
    }
    if !cell.is_any("confirmed|scheduled|active|held|completed|bestätigt|confirmé|confirmado")
        && !cell.is_placeholder()
    {
        warn(
            cell,
            "is not confirmed, tentative or canceled; rows with this status are imported as confirmed",
        );
    }
    None
}

/// The stricter of the two columns, with the meanings of iCalendar's CLASS.
fn privacy(
    row: &Row<'_>,
    warn: &mut dyn FnMut(Cell<'_>, &str),
) -> Result<Option<&'static str>, RowError> {
    let flag = (row.get("private").map(Cell::flag).transpose()? == Some(true)).then_some("private");
    let Some(cell) = row.get("sensitivity").filter(|cell| !cell.is_any("normal|normale")) else {
        return Ok(flag);
    };
    if cell.is_any("confidential|secret|vertraulich|confidentiel|confidencial") {
        return Ok(Some("secret"));
    }
    if cell.is_any("public|öffentlich|público") {
        return Ok(flag.or(Some("public")));
    }
    if !cell.is_any("private|personal|privat|persönlich|privé|personnel|privado") {
        warn(
            cell,
            "is not public, private or confidential; rows with this value are imported as private",
        );
    }
    Ok(Some("private"))
}
