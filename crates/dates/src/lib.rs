//! Dates and times as people and spreadsheets write them.
//!
//! ```
//! use fasti_dates::Written;
//!
//! let written = Written::parse("7 Jun 2027 2pm").unwrap();
//! assert_eq!(written.day.unwrap().resolve(None), Some(jiff::civil::date(2027, 6, 7)));
//! assert_eq!(written.time, Some(jiff::civil::time(14, 0, 0, 0)));
//! assert_eq!(Written::parse("6/7/2027").unwrap().day.unwrap().resolve(None), None);
//! ```

use std::str::FromStr;

use jiff::civil::{Date, Time, Weekday};
use jiff::fmt::temporal::Pieces;
use jiff::tz::{Offset, TimeZoneDatabase};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// English, German, French and Spanish names. Any beginning of three or more letters counts.
const MONTHS: [&str; 12] = [
    "january januar jänner janvier enero",
    "february februar février fevrier febrero",
    "march märz mrz mars marzo",
    "april avril abril",
    "may mai mayo",
    "june juni juin junio",
    "july juli juillet julio",
    "august août aout agosto",
    "september septembre septiembre",
    "october oktober octobre octubre",
    "november novembre noviembre",
    "december dezember décembre decembre diciembre",
];
/// Only the English names can be abbreviated, because `mar` is also a month.
const WEEKDAYS: &str = "monday tuesday wednesday thursday friday saturday sunday \
                        montag dienstag mittwoch donnerstag freitag samstag sonntag \
                        lundi mardi mercredi jeudi vendredi samedi dimanche \
                        lunes martes miércoles jueves viernes sábado domingo";
const FILLERS: &str = "st nd rd th of the at t er le à de del den um";

/// The order of the numbers in a date.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum DateOrder {
    /// Day, month, year.
    Dmy,
    /// Month, day, year.
    Mdy,
    /// Year, month, day.
    Ymd,
}

impl DateOrder {
    /// Internal: every order.
    pub const ALL: [Self; 3] = [Self::Dmy, Self::Mdy, Self::Ymd];
    /// Internal: the names of [`Self::ALL`].
    pub const NAMES: [&str; 3] = ["dmy", "mdy", "ymd"];
}

impl FromStr for DateOrder {
    type Err = UnknownDateOrder;

    fn from_str(text: &str) -> Result<Self, UnknownDateOrder> {
        let position = Self::NAMES.iter().position(|name| text.eq_ignore_ascii_case(name));
        position.map(|index| Self::ALL[index]).ok_or(UnknownDateOrder)
    }
}

/// The text does not name a [`DateOrder`].
#[derive(Clone, Copy, Debug, thiserror::Error)]
#[error("expected dmy, mdy or ymd")]
pub struct UnknownDateOrder;

/// A day, whose meaning may depend on the [`DateOrder`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Day([Option<Date>; 3]);

impl Day {
    /// The date in this order. Without an order, the date that all possible orders agree on.
    pub fn resolve(self, order: Option<DateOrder>) -> Option<Date> {
        if let Some(order) = order {
            return self.0[order as usize];
        }
        let mut dates = self.0.into_iter().flatten();
        dates.next().filter(|first| dates.all(|other| other == *first))
    }
}

impl From<Date> for Day {
    fn from(date: Date) -> Self {
        Self([Some(date); 3])
    }
}

/// A day, a time of day, or both.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Written {
    /// The day.
    pub day: Option<Day>,
    /// The time of day.
    pub time: Option<Time>,
    /// The time's offset from UTC.
    pub offset: Option<Offset>,
}

impl Written {
    /// Reads ISO 8601, numeric dates, month names, and 12-hour or 24-hour times.
    ///
    /// Refuses `2027-06-08 09:00-11:00`, which could be a range or an offset.
    pub fn parse(text: &str) -> Option<Self> {
        // A longer text is prose. An import asks about every cell, and one can hold a whole policy.
        const BYTES_MAX: usize = 128;

        let text = text.trim();
        if text.len() > BYTES_MAX {
            return None;
        }
        let written = iso(text)
            .or_else(|| free_form(&text.to_lowercase().replace(char::is_whitespace, " ")))?;
        if written.may_be_range(text) { None } else { Some(written) }
    }

    /// Whether the offset could be an end time: it has a colon, and would be later than the time, as in `09:00-11:00`.
    fn may_be_range(&self, text: &str) -> bool {
        let Some((time, offset)) = self.time.zip(self.offset) else { return false };
        let is_iso = text.get(10..11).is_some_and(|separator| separator.eq_ignore_ascii_case("T"));
        let has_colon = text.rsplit('-').next().is_some_and(|end| end.contains(':'));
        let seconds = time.duration_since(Time::midnight()).as_secs();
        !is_iso && has_colon && i64::from(-offset.seconds()) > seconds
    }
}

fn iso(text: &str) -> Option<Written> {
    let pieces = Pieces::parse(text).ok()?;
    let named = match pieces.to_time_zone_with(&TimeZoneDatabase::bundled()).ok()? {
        Some(zone) => {
            let local = pieces.date().to_datetime(pieces.time().unwrap_or_default());
            Some(zone.to_offset(zone.to_timestamp(local).ok()?))
        }
        None => None,
    };
    let offset = pieces.to_numeric_offset().or(named);
    Some(Written { day: Some(pieces.date().into()), time: pieces.time(), offset })
}

/// Reads a lowercase text with an optional date, an optional time, and an optional offset after that time.
fn free_form(text: &str) -> Option<Written> {
    let text = text.replace("a.m.", "am").replace("p.m.", "pm");
    let Some(start) = time_start(&text) else {
        return Some(Written { day: Some(day(&text)?), time: None, offset: None });
    };

    let (date, clock) = text.split_at(start);
    // A zone is an offset, Z, UTC or GMT.
    let (clock, zone) =
        clock.split_at(clock.find(['+', '-', 'z', 'u', 'g']).unwrap_or(clock.len()));
    let offset = if zone.is_empty() { None } else { Some(utc_offset(zone)?) };
    let day = if date.trim().is_empty() { None } else { Some(day(date)?) };
    Some(Written { day, time: Some(time_of_day(clock.trim())?), offset })
}

/// The position of the hour: the number before the first colon, or else before a final AM or PM.
fn time_start(text: &str) -> Option<usize> {
    if let Some(colon) = text.find(':') {
        return Some(text[..colon].trim_end_matches(|c: char| c.is_ascii_digit()).len());
    }
    let rest = text.strip_suffix("am").or_else(|| text.strip_suffix("pm"))?;
    Some(rest.trim_end().trim_end_matches(|c: char| c.is_ascii_digit() || c == '.').len())
}

fn utc_offset(zone: &str) -> Option<Offset> {
    match zone.trim_start_matches("utc").trim_start_matches("gmt") {
        "" | "z" => Some(Offset::UTC),
        numeric => iso(&format!("2000-01-01T00:00{numeric}"))?.offset,
    }
}

fn time_of_day(text: &str) -> Option<Time> {
    let half = [("am", 0), ("pm", 12)].into_iter().find(|(name, _)| text.ends_with(name));
    let digits = half.map_or(text, |(name, _)| text[..text.len() - name.len()].trim_end());

    let mut parts = digits.splitn(4, [':', '.']);
    let mut hour: i8 = parts.next()?.parse().ok()?;
    let two_digits = |part: Option<&str>| match part {
        None => Some(0),
        Some(part) if part.len() == 2 => part.parse().ok(),
        Some(_) => None,
    };
    let minute = two_digits(parts.next())?;
    let second = two_digits(parts.next())?;
    if parts.next().is_some_and(|fraction| fraction.parse::<u32>().is_err()) {
        return None;
    }

    if let Some((_, shift)) = half {
        if !(1..=12).contains(&hour) {
            return None;
        }
        hour = hour % 12 + shift;
    }
    Time::new(hour, minute, second, 0).ok()
}

fn day(text: &str) -> Option<Day> {
    let is_separator = |c: char| matches!(c, ' ' | '/' | '.' | '-' | ',' | '\'' | '–');
    if !text.chars().all(|c| c.is_alphanumeric() || is_separator(c)) {
        return None;
    }
    let numbers: Vec<&str> =
        text.split(|c: char| !c.is_ascii_digit()).filter(|part| !part.is_empty()).collect();

    // The only word that may remain is the month.
    let mut words = text.split(|c: char| !c.is_alphabetic()).filter(|word| {
        let is_filler = FILLERS.split(' ').any(|filler| filler == *word);
        !word.is_empty() && !is_filler && weekday(word).is_none()
    });
    let month = match (words.next(), words.next()) {
        (None, _) => None,
        (Some(word), None) => Some(month_number(word)?.to_string()),
        _ => return None,
    };

    let day = match (month.as_deref(), numbers.as_slice()) {
        (Some(month), [year, day]) if year.len() == 4 => date(year, month, day)?.into(),
        (Some(_), [_, year]) if year.len() == 2 && is_range(text) => return None,
        (Some(month), [day, year]) => date(year, month, day)?.into(),
        (None, [year, month, day]) if year.len() == 4 => date(year, month, day)?.into(),
        // One reading for each of `DateOrder::ALL`.
        (None, [a, b, c]) => Day([date(c, b, a), date(c, a, b), date(a, b, c)]),
        _ => return None,
    };
    day.0.iter().any(Option::is_some).then_some(day)
}

/// The month whose name begins with this word. `None` if several do, as with `jui`.
fn month_number(word: &str) -> Option<usize> {
    if word.len() < 3 {
        return None;
    }
    let mut months =
        (1..=12).filter(|month| MONTHS[month - 1].split(' ').any(|name| name.starts_with(word)));
    match (months.next(), months.next()) {
        (Some(month), None) => Some(month),
        _ => None,
    }
}

/// Whether a text such as `jan 12-13` or `12/13 jan` has two days, and not a day and a year as `jan-12-13` does.
fn is_range(text: &str) -> bool {
    let Some(first) = text.find(|c: char| c.is_ascii_digit()) else { return false };
    let Some(last) = text.rfind(|c: char| c.is_ascii_digit()) else { return false };
    let between = text[first..last].trim_matches(|c: char| c.is_ascii_digit());
    let between = ["st", "nd", "rd", "th"]
        .iter()
        .find_map(|end| between.strip_prefix(end))
        .unwrap_or(between)
        .trim();
    ["-", "–", "/", ".-", ".–"].contains(&between) && text.matches(between).count() == 1
}

/// The weekday that a text names.
pub fn weekday(text: &str) -> Option<Weekday> {
    let position = text.to_lowercase().split(|c: char| !c.is_alphabetic()).find_map(|word| {
        let mut names = WEEKDAYS.split(' ').enumerate();
        names.position(|(at, name)| {
            let is_english = at < 7;
            let is_abbreviation = is_english && word.len() >= 3 && name.starts_with(word);
            name == word || is_abbreviation
        })
    })?;
    Weekday::from_monday_zero_offset(i8::try_from(position % 7).ok()?).ok()
}

/// Two-digit years range from 1969 to 2068, as in POSIX.
fn date(year: &str, month: &str, day: &str) -> Option<Date> {
    let number: i16 = year.parse().ok()?;
    let year = match year.len() {
        4 => number,
        2 => number + if number < 69 { 2000 } else { 1900 },
        _ => return None,
    };
    let short = |text: &str| if text.len() <= 2 { text.parse().ok() } else { None };
    Date::new(year, short(month)?, short(day)?).ok()
}
