//! Reads a row's start, length and time zone.
//!
//! A date cell can include a time, and the start time's cell can be a range such as `9:00-11:00`. The end can be a date, a
//! time, both, or a duration. A row without times is an all-day event.

use fasti_calendar::{Object, Zone};
use jiff::civil::{Date, DateTime, Time};
use jiff::tz::Offset;
use jiff::{SignedDuration, Timestamp, ToSpan as _, Unit};
use serde_json::json;

use crate::clock::{self, Clock};
use crate::table::{Cell, Row, RowError, Table};

const DAY_SECONDS: u64 = 86_400;
/// Up to this hour, a meeting is more likely to be in the afternoon or evening.
const LAST_EARLY_HOUR: i8 = 7;

/// A start or an end.
#[derive(Clone, Copy)]
struct Moment {
    day: Date,
    time: Option<Time>,
    offset: Option<Offset>,
}

/// A row's start and end, and the cells that they come from.
struct Times<'a> {
    start: Moment,
    /// On the start's day and without a time, if the row has no end.
    end: Moment,
    start_date: Cell<'a>,
    start_time: Option<Cell<'a>>,
    end_date: Option<Cell<'a>>,
    end_time: Option<Cell<'a>>,
    /// The value of the column for that.
    all_day: Option<bool>,
}

/// The way in which a sheet writes the values that have two readings, as far as its other rows show it.
#[derive(Clone, Copy)]
pub(super) struct Conventions {
    /// It has a time such as `14:00`, and none with AM or PM. So `7:00` is in the morning.
    has_24_hour_clock: bool,
    /// One of its all-day events starts and ends at the same midnight. So a midnight at the end is the last day, and not the next.
    includes_last_day: bool,
}

impl Conventions {
    pub(super) fn of(table: &Table, zone: &Zone) -> Self {
        let mut has_afternoon = false;
        let mut has_half = false;
        let mut includes_last_day = false;
        for row in table.rows() {
            let Ok(times) = Times::read(&row, zone) else { continue };
            let Times { start, end, .. } = times;
            let mut cells = [Some(times.clock_cell()), times.end_cell()].into_iter().flatten();

            has_afternoon |= start.time.max(end.time).is_some_and(|time| time.hour() > 12);
            has_half |= cells.any(|cell| clock::has_half(cell.text));
            includes_last_day |= end.is_midnight() && end.day == start.day && times.is_all_day();
        }
        Self { has_24_hour_clock: has_afternoon && !has_half, includes_last_day }
    }
}

/// The zone in a header such as `Start Time (UTC)`.
pub(super) fn header_zone(table: &Table, fields: [&str; 2]) -> Option<Zone> {
    fields.iter().find_map(|field| clock::zone(table.column(field)?.hint()?))
}

/// Sets an event's start, duration and time zone. `zone` applies unless the row names one.
pub(super) fn add(
    row: &Row<'_>,
    zone: Zone,
    conventions: Conventions,
    event: &mut Object,
) -> Result<(), RowError> {
    let times = Times::read(row, &zone)?;
    let length = times.stated_length(row)?;
    if times.is_all_day() {
        return times.add_days(length, conventions, event);
    }
    if !conventions.has_24_hour_clock {
        times.check_half()?;
    }
    times.add_timed(row, zone, length, event)
}

/// A field's cell, unless it is empty or only says that there is no time.
fn filled<'a>(row: &Row<'a>, field: &str) -> Option<Cell<'a>> {
    row.get(field)
        .filter(|cell| !cell.is_placeholder() && !cell.is_any("all day|all-day|ganztägig"))
}

/// The time in a cell, and the end if the cell is a range.
fn time_or_range(cell: Cell<'_>) -> Result<(Clock, Option<Clock>), RowError> {
    match cell.time() {
        Ok(time) => Ok((time, None)),
        Err(error) => {
            let (first, last) = clock::range(cell.text).ok_or(error)?;
            Ok((first, Some(last)))
        }
    }
}

impl<'a> Times<'a> {
    /// `zone` applies unless the row names one.
    fn read(row: &Row<'a>, zone: &Zone) -> Result<Self, RowError> {
        let start_date = row.require("start_date")?;
        let start_time = filled(row, "start_time");
        let all_day = row.get("all_day").map(Cell::flag).transpose()?;

        // If only the day of an instant counts, it is the day in the event's zone.
        let date = |cell: Cell<'_>, has_time_cell: bool| {
            let (day, time, offset) = cell.date()?;
            let uses_time = !has_time_cell && all_day != Some(true);
            if offset.is_none() || uses_time {
                return Ok((day, time, offset));
            }
            let own_zone = filled(row, "zone").and_then(|cell| clock::zone(cell.text));
            cell.local_date(own_zone.as_ref().unwrap_or(zone)).map(|(day, time)| (day, time, None))
        };
        let (start_clock, range_end) = start_time.map(time_or_range).transpose()?.unzip();
        let start = Moment::new(date(start_date, start_clock.is_some())?, start_clock);

        // A column named "End" may hold only a time.
        let mut end_date = filled(row, "end_date");
        let time_only = end_date.take_if(|cell| cell.date().is_err() && cell.time().is_ok());
        let end_time = filled(row, "end_time").or(time_only);
        let end_clock = end_time.map(Cell::time).transpose()?.or(range_end.flatten());
        let end_day = match end_date {
            Some(cell) => date(cell, end_clock.is_some())?,
            None => (start.day, None, None),
        };
        let mut end = Moment::new(end_day, end_clock);

        // 22:00 to 00:00 ends on the next day.
        let ends_at_midnight = end_clock.is_some() && end.is_midnight();
        if ends_at_midnight && end.day == start.day && start.is_after_midnight() {
            end.day = end.day.saturating_add(1.day());
        }
        if let Some(cell) = start_time
            && clock::is_overnight(cell.text)
            && end_time.or(end_date).is_none()
            && end.day == start.day
        {
            end.day = end.day.saturating_add(1.day());
        }
        Ok(Self { start, end, start_date, start_time, end_date, end_time, all_day })
    }

    /// Refuses a start without AM or PM that was probably meant as PM: `2:00`, or `8:00` with an end of `9:30 PM`.
    fn check_half(&self) -> Result<(), RowError> {
        let Some(time) = self.start.time else { return Ok(()) };
        if !clock::lacks_half(self.clock_cell().text) {
            return Ok(());
        }

        let is_early = (1..=LAST_EARLY_HOUR).contains(&time.hour());
        let ends_much_later = (1..12).contains(&time.hour())
            && self.end.day == self.start.day
            && self.end.time > Some(time.wrapping_add(12.hours()))
            && self.end_time.is_some_and(|cell| cell.text.contains(['p', 'P']));
        if is_early || ends_much_later {
            return Err(self
                .clock_cell()
                .error("has no AM or PM; add one, or use 24-hour times such as 07:30"));
        }
        Ok(())
    }

    fn is_all_day(&self) -> bool {
        // Programs write plain dates as midnight.
        let is_date = |moment: Moment| !moment.is_after_midnight() && moment.offset.is_none();
        let has_time_cell = self.start_time.is_some() || self.end_time.is_some();

        match self.all_day {
            Some(true) => true,
            Some(false) => self.start.time.is_none() && self.end.time.is_none(),
            None => !has_time_cell && is_date(self.start) && is_date(self.end),
        }
    }

    /// The value of the duration column. It counts only if the row has no end.
    fn stated_length(&self, row: &Row<'_>) -> Result<Option<SignedDuration>, RowError> {
        let has_end = self.end.time.is_some() || self.end.day != self.start.day;
        let Some(cell) = filled(row, "duration") else { return Ok(None) };
        if has_end {
            return Ok(None);
        }

        let unit = cell.column().and_then(|column| column.hint());
        let unclear =
            || cell.error("is not a clear duration; expected one such as 90 min or 2 days");
        clock::duration(cell.text, unit).map(Some).ok_or_else(unclear)
    }

    /// Makes the event an all-day event.
    fn add_days(
        &self,
        length: Option<SignedDuration>,
        conventions: Conventions,
        event: &mut Object,
    ) -> Result<(), RowError> {
        let Self { start, end, .. } = self;
        // Outlook ends at the next midnight. A date alone is the last day.
        let is_exclusive =
            end.is_midnight() && end.day > start.day && !conventions.includes_last_day;
        let between = end.day.since(start.day).map_err(|_| self.too_early())?;
        let days = between.get_days() + i32::from(!is_exclusive);
        if days < 1 {
            return Err(self.too_early());
        }
        let stated_days =
            length.map_or(0, |length| length.as_secs().unsigned_abs().div_ceil(DAY_SECONDS));
        let days = stated_days.max(days.unsigned_abs().into());

        event.insert("start".into(), json!(DateTime::from(start.day).to_string()));
        event.insert("duration".into(), json!(format!("P{days}D")));
        event.insert("showWithoutTime".into(), json!(true));
        Ok(())
    }

    /// Gives the event a start time, a zone and, if the row has an end or a `length`, a duration.
    fn add_timed(
        &self,
        row: &Row<'_>,
        default_zone: Zone,
        length: Option<SignedDuration>,
        event: &mut Object,
    ) -> Result<(), RowError> {
        let Self { start, end, .. } = self;
        let end_cell = self.end_cell().unwrap_or(self.start_date);
        let Some(time) = start.time else {
            return Err(end_cell.error("is an end time, but the row has no start time"));
        };

        let zone = match filled(row, "zone") {
            Some(cell)
                if clock::abbreviates(cell.text, &default_zone, start.day.to_datetime(time)) =>
            {
                default_zone
            }
            Some(cell) => clock::zone(cell.text).ok_or_else(|| {
                cell.error("is not a time zone; expected one such as America/Denver")
            })?,
            None => default_zone,
        };
        // A header says how its column is written, even if the row names the zone of the event.
        let start_zone =
            header_zone(row.table, ["start_time", "start_date"]).unwrap_or_else(|| zone.clone());
        let starts =
            start.instant(&start_zone).ok_or_else(|| self.start_date.error("is out of range"))?;
        let local = zone.to_local(starts);
        if length.is_none() {
            self.check_utc_date(local, &zone)?;
        }
        event.insert("start".into(), json!(local.strftime("%Y-%m-%dT%H:%M:%S").to_string()));
        event.insert("timeZone".into(), json!(zone.name()));

        if end.time.is_none() && end.day != start.day {
            return Err(end_cell.error("needs an end time, because the row has a start time"));
        }
        if let Some(length) = length {
            event.insert("duration".into(), json!(length.to_string()));
        } else if end.time.is_some() {
            let end_zone = header_zone(row.table, ["end_time", "end_date"]).unwrap_or(start_zone);
            let length =
                end.instant(&end_zone).and_then(|ends| starts.until((Unit::Hour, ends)).ok());
            let length =
                length.filter(|length| !length.is_negative()).ok_or_else(|| self.too_early())?;
            event.insert("duration".into(), json!(length.to_string()));
        }
        Ok(())
    }

    /// Refuses a start such as `2027-06-17T00:00Z` if nothing shows whether it is a whole day, or the `local` time.
    fn check_utc_date(&self, local: DateTime, zone: &Zone) -> Result<(), RowError> {
        let is_utc_midnight = self.start.is_midnight() && self.start.offset == Some(Offset::UTC);
        let shows_times = self.all_day == Some(false)
            || self.start_time.is_some()
            || self.end.is_after_midnight()
            || self.start_date.column().is_some_and(|column| column.has_times);
        if !is_utc_midnight || shows_times || local.time() == Time::midnight() {
            return Ok(());
        }
        Err(self.start_date.error(&format!(
            "may be a whole day, or {} in {}; write only the date, or add an end time",
            local.strftime("%Y-%m-%d %H:%M"),
            zone.name()
        )))
    }

    /// The cell with the start's time.
    fn clock_cell(&self) -> Cell<'a> {
        self.start_time.unwrap_or(self.start_date)
    }

    /// The cell that an error about the end names.
    fn end_cell(&self) -> Option<Cell<'a>> {
        if self.end.day < self.start.day { self.end_date } else { self.end_time.or(self.end_date) }
    }

    /// The error for an end before the start.
    fn too_early(&self) -> RowError {
        match self.end_cell() {
            Some(cell) => cell.error("is before the start"),
            None => self.clock_cell().error("ends before it starts; add AM and PM, or an end date"),
        }
    }
}

impl Moment {
    /// A date cell's value. `clock`, from a separate cell, replaces its time.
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

    fn is_midnight(self) -> bool {
        self.time == Some(Time::midnight())
    }

    /// Whether it has a time other than midnight.
    fn is_after_midnight(self) -> bool {
        self.time > Some(Time::midnight())
    }

    fn instant(self, zone: &Zone) -> Option<Timestamp> {
        let local = self.day.to_datetime(self.time?);
        match self.offset {
            Some(offset) => offset.to_timestamp(local).ok(),
            None => zone.to_timestamp(local),
        }
    }
}
