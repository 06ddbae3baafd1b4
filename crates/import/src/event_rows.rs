//! Turns spreadsheet rows into events. The columns are those of Outlook's export and Google Calendar's import.

use std::collections::BTreeMap;

use fasti_calendar::ical::{NO_UID, fingerprint};
use fasti_calendar::{Object, Zone};
use jiff::civil::{Date, DateTime, Time};
use jiff::tz::Offset;
use jiff::{Timestamp, Unit};
use serde_json::{Value, json};

use crate::options::Options;
use crate::table::{Cell, Layout, Row, RowError};

pub(crate) const LAYOUT: Layout = Layout {
    fields: &[
        ("title", "subject title summary event name betreff"),
        ("start_date", "startdate start date beginntam"),
        ("start_time", "starttime time beginntum"),
        ("end_date", "enddate end endetam"),
        ("end_time", "endtime endetum"),
        ("all_day", "alldayevent allday ganztägigesereignis"),
        ("description", "description notes beschreibung"),
        ("location", "location ort"),
        ("categories", "categories kategorien"),
        ("private", "private privat"),
        ("sensitivity", "sensitivity vertraulichkeit"),
        ("show_as", "showtimeas zeitspannezeigenals"),
        ("zone", "timezone"),
        ("uid", "uid"),
    ],
    required: &[&["title"], &["start_date"]],
    dates: &["start_date", "end_date"],
    keeps_others: false,
    expected: "iCalendar (.ics), or CSV or xlsx with a header row that has the columns Subject and Start Date",
};

/// Reads the rows of one file.
pub(crate) struct Reader<'a> {
    zone: &'a str,
    /// For each UID, the distinct rows that would get it.
    twins: BTreeMap<String, BTreeMap<String, usize>>,
}

/// A start or an end.
#[derive(Clone, Copy)]
struct Moment {
    day: Date,
    time: Option<Time>,
    offset: Option<Offset>,
}

impl<'a> Reader<'a> {
    pub(crate) fn new(options: &'a Options) -> Self {
        Self {
            zone: options.zone.as_deref().unwrap_or(&options.default_zone),
            twins: BTreeMap::new(),
        }
    }

    pub(crate) fn read(&mut self, row: &Row<'_>) -> Result<Object, RowError> {
        let text = |field: &str| row.get(field).map(|cell| cell.text);
        let mut event = Object::from_iter([("@type".to_owned(), json!("Event"))]);
        self.add_times(row, &mut event)?;
        let categories = text("categories").map(|names| {
            let names = names.split([';', ',']).map(str::trim).filter(|name| !name.is_empty());
            Value::from_iter(names.map(|name| (name, true)))
        });
        let sensitivity = text("sensitivity").unwrap_or_default().to_lowercase();
        let is_private = row.get("private").map(Cell::flag).transpose()? == Some(true)
            || !["", "normal"].contains(&sensitivity.as_str());
        // Outlook numbers the choices, and 3 is "free".
        let is_free = text("show_as")
            .is_some_and(|choice| choice == "3" || choice.eq_ignore_ascii_case("free"));
        let members = [
            ("title", text("title").map(Value::from)),
            ("description", text("description").map(Value::from)),
            (
                "locations",
                text("location").map(|name| json!({"1": {"@type": "Location", "name": name}})),
            ),
            ("keywords", categories),
            ("privacy", is_private.then(|| json!("private"))),
            ("freeBusyStatus", is_free.then(|| json!("free"))),
        ];
        event.extend(
            members.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?))),
        );
        let uid = self.uid(row, &event)?;
        event.insert("uid".into(), json!(uid));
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

    fn add_times(&self, row: &Row<'_>, event: &mut Object) -> Result<(), RowError> {
        let start_cell = row.require("start_date")?;
        let start = moment(start_cell.date()?, row.get("start_time"))?;
        // A column named "End" may hold only a time.
        let end_date =
            row.get("end_date").filter(|cell| cell.date().is_ok() || cell.time().is_err());
        let end_time = row.get("end_time").or(row.get("end_date").filter(|_| end_date.is_none()));
        let end = moment(end_date.map_or(Ok((start.day, None, None)), Cell::date)?, end_time)?;
        let end_cell = if end.day < start.day { end_date } else { end_time.or(end_date) }
            .unwrap_or(start_cell);
        let too_early = || end_cell.error("is before the start");
        let is_all_day = row.get("all_day").map(Cell::flag).transpose()?;
        let mut set = |name: &str, value: Value| drop(event.insert(name.into(), value));
        if is_all_day == Some(true) || start.time.is_none() && end.time.is_none() {
            // Outlook ends at the next midnight. A date alone is the last day.
            let is_exclusive = end.time == Some(Time::midnight()) && end.day > start.day;
            let days = end.day.since(start.day).map_err(|_| too_early())?.get_days()
                + i32::from(!is_exclusive);
            if days < 1 {
                return Err(too_early());
            }
            set("start", json!(DateTime::from(start.day).to_string()));
            set("duration", json!(format!("P{days}D")));
            set("showWithoutTime", json!(true));
            return Ok(());
        }
        if start.time.is_none() {
            return Err(end_cell.error("is an end time, but the row has no start time"));
        }
        let zone = self.zone_of(row)?;
        let starts = start.instant(&zone).ok_or_else(|| start_cell.error("is out of range"))?;
        set("start", json!(zone.to_local(starts).strftime("%Y-%m-%dT%H:%M:%S").to_string()));
        set("timeZone", json!(zone.name()));
        if end.time.is_none() && end.day != start.day {
            return Err(end_cell.error("needs an end time, because the row has a start time"));
        }
        if end.time.is_some() {
            let length = end.instant(&zone).and_then(|ends| starts.until((Unit::Hour, ends)).ok());
            set(
                "duration",
                json!(
                    length
                        .filter(|length| !length.is_negative())
                        .ok_or_else(too_early)?
                        .to_string()
                ),
            );
        }
        Ok(())
    }

    fn zone_of(&self, row: &Row<'_>) -> Result<Zone, RowError> {
        let Some(cell) = row.get("zone") else {
            return Ok(Zone::iana(self.zone).unwrap_or_else(Zone::utc));
        };
        let mut named = Object::from_iter([("timeZone".to_owned(), json!(cell.text))]);
        fasti_calendar::normalize(&mut named);
        let zone = named["timeZone"].as_str().and_then(Zone::iana);
        zone.ok_or_else(|| cell.error("is not a time zone; expected one such as America/Denver"))
    }
}

fn moment(
    (day, time, offset): (Date, Option<Time>, Option<Offset>),
    time_cell: Option<Cell<'_>>,
) -> Result<Moment, RowError> {
    Ok(match time_cell.map(Cell::time).transpose()? {
        Some((time, offset)) => Moment { day, time: Some(time), offset },
        None => Moment { day, time, offset },
    })
}

impl Moment {
    fn instant(self, zone: &Zone) -> Option<Timestamp> {
        let local = self.day.to_datetime(self.time?);
        match self.offset {
            Some(offset) => offset.to_timestamp(local).ok(),
            None => zone.to_timestamp(local),
        }
    }
}
