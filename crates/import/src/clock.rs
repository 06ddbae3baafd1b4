//! Times of day, ranges, durations and zone names in cells whose column says that they hold one.
//!
//! [`Written`] reads any cell, so it takes only unmistakable forms. Under a header such as Start Time, looser ones are safe too, such
//! as `14.30` or `9-11`. In this file, `half` means AM or PM.

use fasti_calendar::{Object, Zone};
use jiff::civil::{DateTime, Time};
use jiff::tz::{Offset, TimeZoneDatabase};
use jiff::{SignedDuration, Span, SpanRelativeTo};
use serde_json::json;

use crate::dates::Written;

/// People write these all year for the region's local time.
const REGIONS: [(&str, &str); 7] = [
    ("et est edt eastern", "America/New_York"),
    ("ct cst cdt central", "America/Chicago"),
    ("mt mst mdt mountain", "America/Denver"),
    ("pt pst pdt pacific", "America/Los_Angeles"),
    ("akst akdt alaska", "America/Anchorage"),
    ("cest mez mesz", "Europe/Berlin"),
    ("bst", "Europe/London"),
];

/// A time of day.
#[derive(Clone, Copy)]
pub(crate) struct Clock {
    pub(crate) time: Time,
    pub(crate) offset: Option<Offset>,
    /// Whether it was written as 24:00.
    pub(crate) is_next_day: bool,
}

/// Reads `14:30`, `2:30 PM`, `14h30`, `14.30 Uhr`, `noon` and `24:00`.
pub(crate) fn time(text: &str) -> Option<Clock> {
    let compact = compact(text).replace("uhr", "h");
    let is_number = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit());
    let digits = compact.trim_end_matches('h');

    // Convert the forms that `Written` does not know.
    let usual = match (compact.as_str(), digits.split_once(['h', '.', ':'])) {
        ("noon" | "12noon" | "midi", _) => "12:00".into(),
        ("midnight" | "minuit", _) => "00:00".into(),
        (_, Some((hour, minute))) if is_number(hour) && is_number(minute) => {
            format!("{hour}:{minute}")
        }
        (_, None) if digits != compact && is_number(digits) => format!("{digits}:00"),
        _ => text.to_owned(),
    };
    if ["24:00", "24:00:00"].contains(&usual.as_str()) {
        return Some(Clock { time: Time::midnight(), offset: None, is_next_day: true });
    }
    let written = written(&usual)?;
    Some(Clock { time: written.time?, offset: written.offset, is_next_day: false })
}

/// Like [`Written::parse`], but `11:00-01:00` and `9:00-11` never have an offset.
pub(crate) fn written(text: &str) -> Option<Written> {
    let written = Written::parse(text)?;
    if written.offset.is_some() && is_range(text) { None } else { Some(written) }
}

/// Whether the text after the last hyphen is more likely an end time than an offset.
fn is_range(text: &str) -> bool {
    let Some((start, end)) = text.rsplit_once('-') else { return false };
    // A T belongs to ISO 8601, UTC or GMT.
    let word = start.split_whitespace().last().unwrap_or_default();
    let is_plain_time = start.matches(':').count() == 1 && !word.contains(['T', 't']);
    // An offset such as -0500 has four digits and no colon.
    let may_be_time = end.len() < 4 || end.contains(':');
    is_plain_time && may_be_time
}

/// Reads `9:00 AM - 11:00 AM`, `9:00-11` and `1 to 3 pm`.
pub(crate) fn range(text: &str) -> Option<(Clock, Clock)> {
    let text = compact(text).replace("a.m.", "am").replace("p.m.", "pm");
    let (start, end) =
        ["-", "–", "—", "to", "bis", "à"].iter().find_map(|dash| text.split_once(dash))?;
    let read = |text: &str| time(text).or_else(|| time(&format!("{text}h")));
    let last = read(end)?;

    // The start shares the end's half of the day, unless that would put it after the end.
    let half = ["am", "pm"].into_iter().find(|half| end.ends_with(half));
    let shared = half.and_then(|half| time(&format!("{start}{half}")));
    let first = match shared {
        Some(first) if first.time <= last.time => first,
        Some(first) => {
            Clock { time: first.time.wrapping_add(SignedDuration::from_hours(12)), ..first }
        }
        None => read(start)?,
    };
    Some((Clock { offset: first.offset.or(last.offset), ..first }, last))
}

/// Whether a [`range`] says that it crosses midnight, as `10 PM - 2 AM` does.
pub(crate) fn is_overnight(text: &str) -> bool {
    let text = compact(text).replace('.', "");
    text.contains("pm") && text.ends_with("am")
}

/// Whether a time is the first or the last minute of a day, as programs write a plain date.
pub(crate) fn bounds_day(time: Time) -> bool {
    time == Time::midnight() || time >= Time::constant(23, 59, 0, 0)
}

/// Whether a text has a time with AM or PM.
pub(crate) fn has_half(text: &str) -> bool {
    let text = compact(text).replace('.', "");
    let mut after_digits = text.split(|c: char| c.is_ascii_digit()).skip(1);
    after_digits.any(|rest| rest.starts_with("am") || rest.starts_with("pm"))
}

/// Whether a time such as `1:30` or `2-4` could be in either half of the day. `01:30` and `1h30` are 24-hour times.
pub(crate) fn lacks_half(text: &str) -> bool {
    // A date may precede the hour.
    let hour = text
        .find(':')
        .map_or(0, |colon| text[..colon].trim_end_matches(|c: char| c.is_ascii_digit()).len());
    let text = compact(&text[hour..]).replace("to", "-");
    !text.starts_with('0') && !text.contains(char::is_alphabetic)
}

/// Reads `90`, `1:30`, `1h30`, `1.5 hours` and `PT90M`. `unit` applies to a bare number.
pub(crate) fn duration(text: &str, unit: Option<&str>) -> Option<SignedDuration> {
    /// A smaller number without a unit could be hours.
    const MINUTES_MIN: f64 = 10.0;

    // Convert the text to a form that `Span` reads.
    let lower = text.to_lowercase();
    let usual = match lower.parse::<f64>() {
        // `90`
        Ok(number) => match unit {
            Some(unit) => format!("{number} {}", unit.to_lowercase()),
            None if number >= MINUTES_MIN => format!("{number} m"),
            None => return None,
        },
        // `1:30`, which needs seconds.
        Err(_) if lower.matches(':').count() == 1 => format!("{lower}:00"),
        // `1h30`
        Err(_) if lower.contains('h') && lower.ends_with(|c: char| c.is_ascii_digit()) => {
            format!("{lower}m")
        }
        Err(_) => lower,
    };
    let length =
        usual.parse::<Span>().ok()?.to_duration(SpanRelativeTo::days_are_24_hours()).ok()?;
    (!length.is_negative()).then(|| SignedDuration::from_secs(length.as_secs()))
}

/// Whether an abbreviation that usually names another region is that of `zone` at this time, as `MST` is in Arizona's summer.
pub(crate) fn abbreviates(name: &str, zone: &Zone, local: DateTime) -> bool {
    let rules = region(name).and_then(|_| TimeZoneDatabase::bundled().get(zone.name()).ok());
    let Some((rules, instant)) = rules.zip(zone.to_timestamp(local)) else { return false };
    rules.to_offset_info(instant).abbreviation().eq_ignore_ascii_case(name)
}

/// The IANA name for an abbreviation such as `EST`.
fn region(name: &str) -> Option<&'static str> {
    let name = compact(name);
    let is_listed =
        |names: &str| names.split(' ').any(|known| known == name.trim_end_matches("time"));
    REGIONS.into_iter().find(|(names, _)| is_listed(names)).map(|(_, zone)| zone)
}

/// Reads IANA names, Windows names and abbreviations.
pub(crate) fn zone(name: &str) -> Option<Zone> {
    let mut named =
        Object::from_iter([("timeZone".to_owned(), json!(region(name).unwrap_or(name)))]);
    fasti_calendar::normalize(&mut named);
    named.get("timeZone")?.as_str().and_then(Zone::iana)
}

/// In lowercase, and without whitespace.
fn compact(text: &str) -> String {
    text.to_lowercase().replace(char::is_whitespace, "")
}
