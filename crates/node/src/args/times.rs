//! The parsers for times, durations and zones that all commands share. Each error names the expected format.

use std::fmt;
use std::str::FromStr;

use fasti_dates::Written;
use jiff::civil::{Date, DateTime, Time};
use jiff::fmt::friendly::{Spacing, SpanPrinter};
use jiff::tz::{Offset, TimeZone, TimeZoneDatabase};
use jiff::{Span, SpanRelativeTo, Timestamp, ToSpan as _};

use super::node_clock;

/// A duration, such as `30m`, `1h30m` or `7d`; `PT1H30M` (ISO 8601) means the same as `1h30m`.
#[derive(Clone, Copy, Debug)]
pub struct Duration(Span);

impl Duration {
    /// Creates a duration that is expressed in hours, minutes and seconds.
    pub fn from_seconds(seconds: u64) -> Self {
        let signed = |count: u64| i64::try_from(count).unwrap_or(i64::MAX);
        let span = Span::new()
            .try_hours(signed(seconds / 3600))
            .and_then(|span| span.try_minutes(signed(seconds / 60 % 60)))
            .and_then(|span| span.try_seconds(signed(seconds % 60)));
        Self(span.unwrap_or_default())
    }

    /// The length in whole seconds, where a day has 24 hours.
    pub fn seconds(&self) -> u64 {
        let duration = self.0.to_duration(SpanRelativeTo::days_are_24_hours());
        duration.ok().and_then(|length| u64::try_from(length.as_secs()).ok()).unwrap_or_default()
    }

    /// The duration in JSCalendar's format (RFC 8984, 1.4.6).
    pub fn iso(&self) -> String {
        self.0.to_string()
    }
}

impl FromStr for Duration {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let text = text.trim();
        // The minutes of 1h30 need no unit.
        let has_bare_minutes = text.split_once('h').is_some_and(|(_, minutes)| {
            minutes.len() == 2 && minutes.parse::<u8>().is_ok_and(|minutes| minutes < 60)
        });
        let text = if has_bare_minutes { format!("{text}m") } else { text.to_owned() };

        let span = text.parse::<Span>().ok().filter(|span| {
            // Months differ in length, so an event's duration cannot have them.
            let has_months = span.get_years() != 0 || span.get_months() != 0;
            let fraction =
                (span.get_milliseconds(), span.get_microseconds(), span.get_nanoseconds());
            !has_months && !span.is_negative() && fraction == (0, 0, 0)
        });
        span.map(Self).ok_or_else(|| "expected a duration such as 30m, 1h30m or 7d".into())
    }
}

impl fmt::Display for Duration {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&SpanPrinter::new().spacing(Spacing::None).span_to_string(&self.0))
    }
}

/// A retention period in months. `None` means forever.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Term(pub Option<u16>);

impl FromStr for Term {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        if matches!(text, "forever" | "ever") {
            return Ok(Self(None));
        }
        let months = |unit: char, months: u16| {
            text.strip_suffix(unit)?.parse::<u16>().ok()?.checked_mul(months)
        };
        match months('y', 12).or_else(|| months('m', 1)) {
            Some(months @ 1..) => Ok(Self(Some(months))),
            _ => Err("expected years or months such as 7y or 18m, or forever".into()),
        }
    }
}

impl fmt::Display for Term {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let counted =
            |count: u16, unit: &str| format!("{count} {unit}{}", if count == 1 { "" } else { "s" });
        match self.0 {
            None => f.write_str("forever"),
            Some(months) if months % 12 == 0 => f.write_str(&counted(months / 12, "year")),
            Some(months) => f.write_str(&counted(months, "month")),
        }
    }
}

/// Parses a duration of at least one second.
pub fn some_time(text: &str) -> Result<Duration, String> {
    let duration: Duration = text.parse()?;
    match duration.seconds() {
        0 => Err("expected a positive duration, such as 30m or 7d".into()),
        _ => Ok(duration),
    }
}

/// Parses a [`Local`], with an error that also suggests a time of today.
pub(super) fn lately(text: &str) -> Result<Local, String> {
    text.parse().map_err(|error: String| format!("{error}; or a time today, such as 10:00"))
}

/// A time on an event's own clock, such as a recurrence ID.
pub(super) fn without_offset(text: &str) -> Result<Local, String> {
    let local: Local = text.parse()?;
    match local.has_offset() {
        true => Err("expected the time in the event's own time zone, without an offset".into()),
        false => Ok(local),
    }
}

/// A time zone by its IANA name, such as `America/Denver`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Zone(String);

impl Zone {
    /// The system's time zone, if it has an IANA name.
    pub fn here() -> Option<Self> {
        TimeZone::system().iana_name()?.parse().ok()
    }

    /// The rules of the system's zone. They are the bundled ones, unless it has no IANA name.
    fn rules_here() -> TimeZone {
        Self::here().map_or_else(TimeZone::system, |zone| zone.rules())
    }

    /// The given zone, or else the system's, or else UTC.
    pub fn or_here(asked: Option<&Self>) -> Self {
        asked.cloned().or_else(Self::here).unwrap_or_else(|| Self("UTC".into()))
    }

    /// Its name.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Its rules in the bundled database, which the node uses too. The system's may be older.
    pub fn rules(&self) -> TimeZone {
        TimeZoneDatabase::bundled().get(&self.0).unwrap_or(TimeZone::UTC)
    }
}

impl FromStr for Zone {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        // The lookup ignores case, so `america/denver` becomes `America/Denver`.
        let zone = TimeZoneDatabase::bundled().get(text).ok();
        let name = zone.and_then(|zone| zone.iana_name().map(str::to_owned));
        name.map(Self).ok_or_else(|| "expected an IANA time zone such as America/Denver".into())
    }
}

/// A day or a date and time: `2024-04-01`, `2024-04-01T09:00-06:00`, `1 Apr 2024 2pm`, `tomorrow` or `14:00`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Local {
    /// The day, or the date and time with seconds. Relative days are those of the system time zone.
    text: String,
    /// Only [`Local::start`] and [`Local::end`] use it, because events have whole seconds.
    nanosecond: i32,
    offset: Option<Offset>,
    anchor: Anchor,
}

/// How the day was given.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Anchor {
    Date,
    DaysFromToday(i8),
    /// A time alone, which is today unless it ends something.
    Omitted,
}

impl Local {
    /// Whether it is a date without a time.
    pub fn is_day(&self) -> bool {
        self.text.len() == 10
    }

    /// Whether it names its offset from UTC.
    pub fn has_offset(&self) -> bool {
        self.offset.is_some()
    }

    /// Whether it has a time of day, and so needs a zone, but no offset.
    pub(crate) fn needs_zone(&self) -> bool {
        !self.is_day() && !self.has_offset()
    }

    /// The date.
    pub fn day(&self) -> Date {
        self.text.get(..10).and_then(|day| day.parse().ok()).unwrap_or_default()
    }

    /// The day, or the date and time with seconds. Call [`Self::in_zone`] first, to apply an offset.
    pub fn as_str(&self) -> &str {
        &self.text
    }

    /// The local date-time in JSCalendar's format (RFC 8984, 1.4.5). A day starts at midnight.
    pub fn date_time(&self) -> String {
        if self.is_day() { format!("{}T00:00:00", self.text) } else { self.text.clone() }
    }

    /// Converts to local time in `zone`. An offset is applied, and "today" means the current day in that zone.
    #[must_use]
    pub fn in_zone(&self, zone: &TimeZone) -> Self {
        if self.has_offset()
            && let Ok(instant) = self.start(zone)
        {
            let local = zone.to_datetime(instant);
            return Self::new(local.date(), Some(local.time()), None);
        }
        self.dated(zone)
    }

    /// Drops a fraction of a second.
    pub(crate) fn truncated(&self) -> Self {
        Self { nanosecond: 0, ..self.clone() }
    }

    /// Puts a time that has no day on this day.
    pub(crate) fn on_day(&self, day: Date) -> Self {
        if self.anchor == Anchor::Omitted { self.with_day(day) } else { self.clone() }
    }

    /// The instant at which it starts, in `zone` unless it has an offset.
    ///
    /// # Errors
    /// If the time is out of range.
    pub fn start(&self, zone: &TimeZone) -> Result<Timestamp, jiff::Error> {
        let local: DateTime = self.dated(zone).date_time().parse()?;
        let local = local.with().subsec_nanosecond(self.nanosecond).build()?;
        self.offset.map_or_else(|| zone.to_timestamp(local), |offset| offset.to_timestamp(local))
    }

    /// Like [`Self::start`], but for a day it returns the start of the next day.
    ///
    /// # Errors
    /// If the time is out of range.
    pub fn end(&self, zone: &TimeZone) -> Result<Timestamp, jiff::Error> {
        if self.is_day() {
            Self::from(self.dated(zone).day().tomorrow()?).start(zone)
        } else {
            self.start(zone)
        }
    }

    fn new(day: Date, time: Option<Time>, offset: Option<Offset>) -> Self {
        let nanosecond = time.map_or(0, Time::subsec_nanosecond);
        let time = time.map(|time| time.strftime("T%H:%M:%S").to_string()).unwrap_or_default();
        Self { text: format!("{day}{time}"), nanosecond, offset, anchor: Anchor::Date }
    }

    fn with_day(&self, day: Date) -> Self {
        Self { text: format!("{day}{}", &self.text[10..]), anchor: Anchor::Date, ..*self }
    }

    /// Fixes a relative day, such as `tomorrow`, by the current day in `zone`.
    fn dated(&self, zone: &TimeZone) -> Self {
        let days = match self.anchor {
            Anchor::Date => return self.clone(),
            Anchor::DaysFromToday(days) => days,
            Anchor::Omitted => 0,
        };
        self.with_day(zone.to_datetime(Timestamp::now()).date().saturating_add(days.days()))
    }
}

impl From<Date> for Local {
    fn from(day: Date) -> Self {
        Self::new(day, None, None)
    }
}

impl FromStr for Local {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let expected = || {
            "expected a day or a date and time, such as 2024-04-01 or 2024-04-01T09:00".to_owned()
        };
        let today = Zone::rules_here().to_datetime(Timestamp::now()).date();

        // A relative day is replaced with its date, so that the rest parses as usual.
        let (word, rest) = text.trim().split_once(' ').unwrap_or((text.trim(), ""));
        let relative = [("yesterday", -1), ("today", 0), ("tomorrow", 1)];
        let relative = relative.into_iter().find(|(name, _)| word.eq_ignore_ascii_case(name));
        let (text, anchor) = match relative {
            Some((_, days)) => (
                format!("{} {rest}", today.saturating_add(days.days())),
                Anchor::DaysFromToday(days),
            ),
            None => (text.to_owned(), Anchor::Date),
        };

        let Some(Written { day, time, offset }) = Written::parse(&text) else {
            return Err(if is_range(&text) { NOT_A_RANGE.into() } else { expected() });
        };
        // Without a date order, a day such as 1/2/2027 does not resolve.
        let (day, anchor) = match day.map(|day| day.resolve(None)) {
            Some(Some(day)) if day.year() >= 0 => (day, anchor),
            Some(Some(_)) => return Err(expected()),
            Some(None) => {
                return Err("day and month are ambiguous; write 2024-04-01 or 1 Apr 2024".into());
            }
            None => (today, Anchor::Omitted),
        };

        let offset = if time.is_some() { offset } else { None };
        let local = Self::new(day, time, offset);
        Ok(Self { anchor, nanosecond: fraction(&text).unwrap_or(local.nanosecond), ..local })
    }
}

const NOT_A_RANGE: &str =
    "expected one time, not a range: use --end, or write an offset as in 2024-04-01T09:00-06:00";

/// Whether a text looks like `9:00-10:30`.
fn is_range(text: &str) -> bool {
    text.rsplit_once('-').is_some_and(|(start, end)| start.contains(':') && end.contains(':'))
}

/// The nanoseconds of `9:00:01.25`, which [`Written`] keeps only after an ISO 8601 date.
fn fraction(text: &str) -> Option<i32> {
    let seconds = text.split(':').nth(2)?;
    let after_point = seconds.get(2..)?.strip_prefix('.')?;
    let digits = after_point.split(|c: char| !c.is_ascii_digit()).next()?;
    // Padded or cut to nine digits.
    format!("{digits:0<9.9}").parse().ok()
}

/// Parses a policy's day: `2024-04-01`, `1 Apr 2024` or `today`.
///
/// `today` is the network's day if the node has named it, so a policy that starts today binds at once.
pub fn day(text: &str) -> Result<Date, String> {
    let local = text.parse().ok().filter(Local::is_day);
    let local = local.ok_or("expected a day such as 2024-04-01")?;
    let Anchor::DaysFromToday(days) = local.anchor else { return Ok(local.day()) };
    Ok(node_clock::policy_day().map_or(local.day(), |today| today.saturating_add(days.days())))
}

/// A point in the network's history: `now`, `beginning`, a day, or a time such as `2024-04-01T09:00`. Without an offset,
/// it is in the office's time zone, or else in UTC.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Moment(String);

impl Moment {
    /// The value for the HTTP API.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl FromStr for Moment {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        if let "now" | "beginning" = text {
            return Ok(Self(text.into()));
        }
        if let Ok(at) = text.parse::<Timestamp>() {
            return Ok(Self(at.to_string()));
        }
        let expected =
            "expected a date, or a date and time, such as 2024-04-01 or 2024-04-01T09:00";
        let local: Local = text.parse().map_err(|_| expected)?;

        let zone = node_clock::office_zone();
        if local.is_day() {
            return Ok(Self(local.in_zone(&zone).text));
        }
        Ok(Self(local.start(&zone).map_err(|error| error.to_string())?.to_string()))
    }
}

/// A point in history, as a time or as the hashes of the newest entries.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AsOf(String);

impl AsOf {
    /// The value for the HTTP API.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl FromStr for AsOf {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let is_hash =
            |text: &str| text.len() == 64 && text.bytes().all(|byte| byte.is_ascii_hexdigit());
        if text.split(',').all(is_hash) {
            return Ok(Self(text.into()));
        }
        let Moment(moment) = text.parse()?;
        // The node takes 09:00 for the end of that minute, so the time keeps the precision that was typed.
        let offset = match moment.parse().map(|at| node_clock::office_zone().to_offset(at)) {
            Ok(offset) if !offset.is_zero() => offset.to_string(),
            _ => "Z".to_owned(),
        };
        let as_typed = [text.to_owned(), format!("{text}{offset}")];
        let timestamp = as_typed.into_iter().find(|text| text.parse::<Timestamp>().is_ok());
        Ok(Self(timestamp.unwrap_or(moment)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_are_typed_in_one_way_and_in_that_of_iso_8601() {
        let read = |text: &str| {
            text.parse::<Duration>().map(|it| (it.seconds(), it.iso(), it.to_string()))
        };
        let told = |seconds, iso: &str, text: &str| Ok((seconds, iso.into(), text.into()));
        assert_eq!(read("30m"), told(1800, "PT30M", "30m"));
        assert_eq!(read("1h30m"), told(5400, "PT1H30M", "1h30m"));
        assert_eq!(read("PT1H30M"), told(5400, "PT1H30M", "1h30m"));
        assert_eq!(read("1h30"), told(5400, "PT1H30M", "1h30m"));
        assert_eq!(read("7d"), told(7 * 86_400, "P7D", "7d"));
        for wrong in ["", "1", "soon", "-1h", "1h ago", "1mo", "P1Y", "5ms"] {
            assert!(read(wrong).unwrap_err().contains("1h30m"), "{wrong}");
        }
    }

    #[test]
    fn zones_are_those_that_there_are() {
        assert_eq!("america/denver".parse::<Zone>().unwrap().as_str(), "America/Denver");
        assert!("Denver".parse::<Zone>().unwrap_err().contains("IANA"));
    }

    #[test]
    fn days_and_times_need_no_seconds() {
        let read = |text: &str| text.parse::<Local>().map(|local| local.text);
        assert_eq!(read("2024-05-06").unwrap(), "2024-05-06");
        assert_eq!(read("2024-05-06T09:00").unwrap(), "2024-05-06T09:00:00");
        for wrong in ["soon", "", "2024-02-30", "5/6/2024", "2024-05-06T25:00", "13pm"] {
            assert!(read(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn days_and_times_may_be_written_as_people_say_them() {
        let read = |text: &str| text.parse::<Local>().map(|local| local.text);
        for text in ["2027-6-7", "7 Jun 2027", "June 7th, 2027"] {
            assert_eq!(read(text).unwrap(), "2027-06-07");
        }
        for text in ["2027-06-07 2pm", "7 Jun 2027 14:00", "7 June 2027 at 2:00 PM"] {
            assert_eq!(read(text).unwrap(), "2027-06-07T14:00:00");
        }
        assert!(read("2027-06-08 09:00-11:00").unwrap_err().contains("--end"));
    }

    #[test]
    fn relative_days_are_those_of_the_given_zone() {
        let zone = "Pacific/Kiritimati".parse::<Zone>().unwrap().rules();
        let today = || zone.to_datetime(Timestamp::now()).date();
        for (text, days, time) in
            [("today", 0, ""), ("Tomorrow 9:30", 1, "T09:30:00"), ("2pm", 0, "T14:00:00")]
        {
            // The day may end in between.
            let (before, read, after) =
                (today(), text.parse::<Local>().unwrap().in_zone(&zone), today());
            assert!(
                [before, after]
                    .map(|day| format!("{}{time}", day + days.days()))
                    .contains(&read.text),
                "{text}"
            );
        }
    }

    #[test]
    fn the_bounds_of_a_period_keep_fractions_of_a_second() {
        for text in [
            "2024-05-06T09:00:01.25",
            "2024-05-06T03:00:01.250-06:00",
            "6 May 2024 9:00:01.25",
            "09:00:01.25",
        ] {
            let time = lately(text).unwrap();
            for bound in [time.start(&TimeZone::UTC), time.end(&TimeZone::UTC)] {
                assert!(bound.unwrap().to_string().ends_with("T09:00:01.25Z"), "{text}");
            }
            assert!(text.parse::<Moment>().unwrap().0.ends_with("T09:00:01.25Z"), "{text}");
            assert!(time.date_time().ends_with(":00:01"), "{text}");
        }
    }

    #[test]
    fn moments_are_in_utc_without_a_node_or_an_offset() {
        let read = |text: &str| text.parse::<AsOf>().map(|it| it.0);
        assert_eq!(read("2024-05-06").unwrap(), "2024-05-06");
        assert_eq!(read("2024-05-06T09:00").unwrap(), "2024-05-06T09:00Z");
        assert_eq!(read("2024-05-06T09:00:00-06:00").unwrap(), "2024-05-06T09:00:00-06:00");
        let entries = format!("{},{}", "ab".repeat(32), "cd".repeat(32));
        assert_eq!(read(&entries).unwrap(), entries);
        assert!(read("abcd").is_err());
    }
}
