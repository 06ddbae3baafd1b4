//! Converts dates, times, durations and texts (RFC 5545, section 3.3) to and from JSCalendar. [`rules`] does the same for
//! recurrence rules.
//!
//! The formats spell a time differently: `20270607T090000` in iCalendar ([`when`], [`date_time`]) is `2027-06-07T09:00:00` in
//! JSCalendar ([`parse_local`], [`local`]). JSCalendar also has one zone for a whole event, which is its [`Clock`].

mod rules;

use std::fmt::Write as _;

use jiff::civil::{Date, DateTime, Time};
use jiff::{SignedDuration, Span, ToSpan as _, Unit};

use crate::Zone;
use crate::duration::add_days;

pub(crate) use self::rules::{rule, write_rule};

/// A date, or a date-time: local, or in UTC.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct When {
    pub(crate) at: DateTime,
    pub(crate) is_date: bool,
    pub(crate) is_utc: bool,
}

/// How an event's times are written: as dates, in UTC, in a zone, or floating (without a zone).
#[derive(Clone, Debug)]
pub(crate) struct Clock {
    /// None: a floating time, or a date.
    pub(crate) zone: Option<Zone>,
    pub(crate) is_utc: bool,
    pub(crate) is_date: bool,
}

/// Parses `20270607`, `20270607T090000` or `20270607T090000Z`.
pub(crate) fn when(text: &str) -> Option<When> {
    let text = text.trim();
    let (local, is_utc) = match text.strip_suffix(['Z', 'z']) {
        Some(local) => (local, true),
        None => (text, false),
    };
    let number = |from: usize, to: usize| {
        let digits = local.get(from..to).filter(|part| part.bytes().all(|b| b.is_ascii_digit()))?;
        digits.parse::<i16>().ok()
    };
    let date = Date::new(number(0, 4)?, number(4, 6)? as i8, number(6, 8)? as i8).ok()?;
    if local.len() == 8 {
        return Some(When { at: date.to_datetime(Time::midnight()), is_date: true, is_utc: false });
    }
    if local.len() != 15 || !local.get(8..9)?.eq_ignore_ascii_case("t") {
        return None;
    }
    // A leap second is read as second 59.
    let second = number(13, 15)?.min(59);
    let time = Time::new(number(9, 11)? as i8, number(11, 13)? as i8, second as i8, 0).ok()?;
    Some(When { at: date.to_datetime(time), is_date: false, is_utc })
}

impl Clock {
    /// The clock of times without a zone.
    pub(crate) const FLOATING: Self = Self { zone: None, is_utc: false, is_date: false };

    /// Converts a UTC time to this clock's zone. Other times do not change.
    pub(crate) fn local(&self, when: When) -> DateTime {
        match (&self.zone, when.is_utc) {
            (Some(zone), true) if !self.is_utc => {
                Zone::utc().to_timestamp(when.at).map_or(when.at, |at| zone.to_local(at))
            }
            _ => when.at,
        }
    }

    /// Formats a local time as a property's value.
    pub(crate) fn write(&self, at: DateTime) -> String {
        match self.is_date {
            true => date(at.date()),
            false if self.is_utc => format!("{}Z", date_time(at)),
            false => date_time(at),
        }
    }

    /// Formats a rule's UNTIL, which is in UTC if the zone is known (RFC 5545, section 3.3.10).
    pub(crate) fn write_until(&self, at: DateTime) -> String {
        let in_utc = |zone: &Zone| Some(Zone::utc().to_local(zone.to_timestamp(at)?));
        match (&self.zone, self.is_date) {
            (_, true) => date(at.date()),
            (zone, false) => match zone.as_ref().and_then(in_utc) {
                Some(at) => format!("{}Z", date_time(at)),
                None => date_time(at),
            },
        }
    }

    /// The time between two local times: whole calendar days, and the remainder in elapsed seconds.
    pub(crate) fn span(&self, from: DateTime, to: DateTime) -> Option<Span> {
        let Some(zone) = &self.zone else { return from.until((Unit::Day, to)).ok() };
        let end = zone.to_timestamp(to)?;
        let days = from.date().until((Unit::Day, to.date())).ok()?.get_days();
        // The last day may not be whole: Monday 22:00 to Tuesday 02:00 is four hours and no day.
        [days, days - 1].into_iter().find_map(|days| {
            let whole = zone.to_timestamp(from.checked_add(days.days()).ok()?)?;
            let rest = end.as_second() - whole.as_second();
            (rest >= 0).then(|| days.days().seconds(rest))
        })
    }

    /// The local time after a span. Days count on the local clock, and the rest is elapsed time (RFC 5545, section 3.3.6).
    pub(crate) fn after(&self, from: DateTime, span: Span) -> Option<DateTime> {
        let Some(zone) = &self.zone else { return from.checked_add(span).ok() };
        let days = i64::from(span.get_days()) + 7 * i64::from(span.get_weeks());
        let whole = zone.to_timestamp(add_days(from, days)?)?;
        let rest =
            i64::from(span.get_hours()) * 3600 + span.get_minutes() * 60 + span.get_seconds();
        Some(zone.to_local(whole.checked_add(SignedDuration::from_secs(rest)).ok()?))
    }
}

pub(crate) fn date(date: Date) -> String {
    format!("{:04}{:02}{:02}", date.year(), date.month(), date.day())
}

pub(crate) fn date_time(at: DateTime) -> String {
    let mut text = date(at.date());
    let _ = write!(text, "T{:02}{:02}{:02}", at.hour(), at.minute(), at.second());
    text
}

/// A LocalDateTime of RFC 8984.
pub(crate) fn local(at: DateTime) -> String {
    at.strftime("%Y-%m-%dT%H:%M:%S").to_string()
}

pub(crate) fn parse_local(text: &str) -> Option<DateTime> {
    text.parse().ok()
}

// ---- Durations ----

/// A valid DURATION value, such as `-PT15M`.
pub(crate) struct SignedLength {
    pub(crate) is_negative: bool,
    /// The text without its sign.
    pub(crate) length: String,
}

/// Validates a duration. Years and months are invalid (RFC 5545, section 3.3.6).
pub(crate) fn duration(text: &str) -> Option<SignedLength> {
    let text = text.trim();
    let (is_negative, rest) = match text.strip_prefix('-') {
        Some(rest) => (true, rest),
        None => (false, text.strip_prefix('+').unwrap_or(text)),
    };
    let span: Span = rest.parse().ok()?;
    let has_valid_units = span.get_years() == 0 && span.get_months() == 0;
    let is_valid = rest.starts_with('P') && !span.is_negative() && has_valid_units;
    is_valid.then(|| SignedLength { is_negative, length: rest.to_owned() })
}

/// The text of a duration that is valid and not negative, without its sign.
pub(crate) fn length(text: &str) -> Option<String> {
    let duration = duration(text)?;
    (!duration.is_negative).then_some(duration.length)
}

/// Formats a span without its zero units, as in `P1DT30M`. An empty span is `PT0S`.
pub(crate) fn write_span(span: Span) -> String {
    let days = i64::from(span.get_days());
    let seconds = i64::from(span.get_hours()) * 3600 + span.get_minutes() * 60 + span.get_seconds();
    let mut text = "P".to_owned();
    if days != 0 {
        let _ = write!(text, "{days}D");
    }
    if seconds != 0 || days == 0 {
        text.push('T');
        let parts = [(seconds / 3600, 'H'), (seconds / 60 % 60, 'M'), (seconds % 60, 'S')];
        for (count, unit) in parts {
            let is_only_unit = seconds == 0 && unit == 'S';
            if count != 0 || is_only_unit {
                let _ = write!(text, "{count}{unit}");
            }
        }
    }
    text
}

// ---- Text ----

/// Unescapes a TEXT value. It reverses [`escaped`].
pub(crate) fn text(value: &str) -> String {
    if !value.contains('\\') {
        return value.to_owned();
    }
    let mut plain = String::with_capacity(value.len());
    let mut chars = value.chars();
    while let Some(c) = chars.next() {
        match c {
            '\\' => match chars.next() {
                Some('n' | 'N') => plain.push('\n'),
                Some(other @ ('\\' | ';' | ',' | ':' | '"' | '\'')) => plain.push(other),
                // Not an escape sequence: probably a Windows path.
                other => plain.extend(std::iter::once('\\').chain(other)),
            },
            c => plain.push(c),
        }
    }
    plain
}

/// Splits a list at its unescaped commas, and unescapes each item.
pub(crate) fn texts(value: &str) -> Vec<String> {
    let mut parts = vec![String::new()];
    let mut escaped = false;
    for c in value.chars() {
        match c {
            ',' if !escaped => parts.push(String::new()),
            c => {
                if let Some(last) = parts.last_mut() {
                    last.push(c);
                }
            }
        }
        escaped = c == '\\' && !escaped;
    }
    parts.iter().map(|part| text(part)).collect()
}

/// Escapes a TEXT value (RFC 5545, section 3.3.11).
pub(crate) fn escaped(plain: &str) -> String {
    let mut value = String::with_capacity(plain.len());
    let plain = crate::encoding::with_line_feeds(plain);
    let mut rest = &*plain;
    while let Some(at) = rest.bytes().position(|byte| matches!(byte, b'\\' | b';' | b',' | b'\n')) {
        let special = &rest[at..=at];
        value.extend([&rest[..at], "\\", if special == "\n" { "n" } else { special }]);
        rest = &rest[at + 1..];
    }
    value + rest
}
