//! Reads a row's start, length and time zone.

use fasti_calendar::{Object, Zone};
use jiff::civil::{Date, DateTime, Time};
use jiff::tz::Offset;
use jiff::{Timestamp, ToSpan as _, Unit};
use serde_json::{Value, json};

use crate::clock::{self, Clock};
use crate::table::{Cell, Row, RowError, Table};

const UNCLEAR_LENGTH: &str = "is not a clear duration, such as 90 min or 2 days, and is ignored";
const DAY_SECONDS: i64 = 86_400;
/// Up to this hour, a meeting is more likely to be in the afternoon or evening.
const LAST_EARLY_HOUR: i8 = 7;

/// A start or an end.
#[derive(Clone, Copy)]
struct Moment {
    day: Date,
    time: Option<Time>,
    offset: Option<Offset>,
}

/// The zone in a header such as `Start Time (UTC)`.
pub(super) fn header_zone(table: &Table, fields: [&str; 2]) -> Option<Zone> {
    fields.iter().find_map(|field| clock::zone(table.column(field)?.hint()?))
}

/// `zone` applies unless the row names one.
pub(super) fn add(
    row: &Row<'_>,
    zone: Zone,
    event: &mut Object,
    warn: &mut dyn FnMut(Cell<'_>, &str),
) -> Result<(), RowError> {
    let get = |field| {
        row.get(field)
            .filter(|cell| !cell.is_placeholder() && !cell.is_any("all day|all-day|ganztägig"))
    };
    let (start_cell, start_time) = (row.require("start_date")?, get("start_time"));
    let (first, last) = match start_time.map(|cell| (cell.time(), cell)) {
        Some((Err(error), cell)) => Some(clock::range(cell.text).ok_or(error)?).unzip(),
        other => (other.and_then(|(clock, _)| clock.ok()), None),
    };
    let start = Moment::new(start_cell.date()?, first);
    // A column named "End" may hold only a time.
    let end_date = get("end_date").filter(|cell| cell.date().is_ok() || cell.time().is_err());
    let end_time = get("end_time").or(get("end_date").filter(|_| end_date.is_none()));
    let last = end_time.map(Cell::time).transpose()?.or(last);
    let mut end = Moment::new(end_date.map_or(Ok((start.day, None, None)), Cell::date)?, last);
    let midnight = Some(Time::midnight());
    if last.is_some() && end.time == midnight && end.day == start.day && start.time > midnight {
        end.day = end.day.saturating_add(1.day());
    }
    if let Some(cell) = start_time.filter(|cell| clock::is_overnight(cell.text))
        && end_time.or(end_date).is_none()
        && end.day == start.day
    {
        warn(cell, "ends on the next day");
        end.day = end.day.saturating_add(1.day());
    }
    let clock_cell = start_time.unwrap_or(start_cell);
    if let Some(time) = start.time.filter(|_| clock::lacks_half(clock_cell.text)) {
        let ends_much_later = end.day == start.day
            && end.time > Some(time.wrapping_add(12.hours()))
            && end_time.is_some_and(|cell| cell.text.contains(['p', 'P']));
        if (1..=LAST_EARLY_HOUR).contains(&time.hour())
            || (1..12).contains(&time.hour()) && ends_much_later
        {
            warn(clock_cell, "has no AM or PM, and is read as AM; add one, or use 24-hour times");
        }
    }
    let end_cell = if end.day < start.day { end_date } else { end_time.or(end_date) };
    let too_early = || match end_cell {
        Some(cell) => cell.error("is before the start"),
        None => start_time
            .unwrap_or(start_cell)
            .error("ends before it starts; add AM and PM, or an end date"),
    };
    let end_cell = end_cell.unwrap_or(start_cell);
    // Programs write plain dates as midnight.
    let is_date = |moment: Moment| moment.time <= midnight && moment.offset.is_none();
    let is_all_day = match row.get("all_day").map(Cell::flag).transpose()? {
        Some(flag) => flag || start.time.is_none() && end.time.is_none(),
        None => first.is_none() && last.is_none() && is_date(start) && is_date(end),
    };
    let length =
        get("duration").filter(|_| end.time.is_none() && end.day == start.day).and_then(|cell| {
            let length = clock::duration(cell.text, cell.column()?.hint())
                .filter(|length| !is_all_day || length.as_secs() % DAY_SECONDS == 0);
            if length.is_none() {
                warn(cell, UNCLEAR_LENGTH);
            }
            length
        });
    let mut set = |name: &str, value: Value| drop(event.insert(name.into(), value));
    if is_all_day {
        // Outlook ends at the next midnight. A date alone is the last day.
        let is_exclusive = end.time == midnight && end.day > start.day;
        let days = end.day.since(start.day).map_err(|_| too_early())?.get_days()
            + i32::from(!is_exclusive);
        if days < 1 {
            return Err(too_early());
        }
        let days = length.map_or(0, |length| length.as_secs() / DAY_SECONDS).max(days.into());
        set("start", json!(DateTime::from(start.day).to_string()));
        set("duration", json!(format!("P{days}D")));
        set("showWithoutTime", json!(true));
        return Ok(());
    }
    if start.time.is_none() {
        return Err(end_cell.error("is an end time, but the row has no start time"));
    }
    let named = get("zone").map(|cell| {
        clock::zone(cell.text)
            .ok_or_else(|| cell.error("is not a time zone; expected one such as America/Denver"))
    });
    let zone = named.transpose()?.unwrap_or(zone);
    // A header says how its column is written, even if the row names the zone of the event.
    let start_zone =
        header_zone(row.table, ["start_time", "start_date"]).unwrap_or_else(|| zone.clone());
    let starts = start.instant(&start_zone).ok_or_else(|| start_cell.error("is out of range"))?;
    let local = zone.to_local(starts);
    if start.time == midnight
        && start.offset == Some(Offset::UTC)
        && end.time <= midnight
        && local.time() != Time::midnight()
    {
        let local = local.strftime("%Y-%m-%d %H:%M");
        warn(
            clock_cell,
            &format!(
                "is midnight in UTC, and is read as {local} in {}; for a whole day, write only the date",
                zone.name()
            ),
        );
    }
    set("start", json!(local.strftime("%Y-%m-%dT%H:%M:%S").to_string()));
    set("timeZone", json!(zone.name()));
    if end.time.is_none() && end.day != start.day {
        return Err(end_cell.error("needs an end time, because the row has a start time"));
    }
    if let Some(length) = length {
        set("duration", json!(length.to_string()));
    } else if end.time.is_some() {
        let ends =
            end.instant(&header_zone(row.table, ["end_time", "end_date"]).unwrap_or(start_zone));
        let length = ends.and_then(|ends| starts.until((Unit::Hour, ends)).ok());
        let length = length.filter(|length| !length.is_negative()).ok_or_else(too_early)?;
        set("duration", json!(length.to_string()));
    }
    Ok(())
}

impl Moment {
    fn new(
        (day, time, offset): (Date, Option<Time>, Option<Offset>),
        clock: Option<Clock>,
    ) -> Self {
        match clock {
            Some(Clock { time, offset, is_next_day }) => Self {
                day: day.saturating_add(i32::from(is_next_day).days()),
                time: Some(time),
                offset,
            },
            None => Self { day, time, offset },
        }
    }

    fn instant(self, zone: &Zone) -> Option<Timestamp> {
        let local = self.day.to_datetime(self.time?);
        match self.offset {
            Some(offset) => offset.to_timestamp(local).ok(),
            None => zone.to_timestamp(local),
        }
    }
}
