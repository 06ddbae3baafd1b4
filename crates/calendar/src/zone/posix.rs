//! Converts Outlook's zone definitions to POSIX rules, so that centuries of changes need no expansion.
//!
//! For example, Berlin's definition becomes `STD-01DST-02,M03.5.0,M10.5.0/03`: the two offsets, and then the month,
//! week, weekday and time of the changes to and from daylight saving time.
//!
//! This runs for every use of such an event, so it visits each member once instead of hashing names.

use jiff::civil::Time;
use jiff::tz::{Offset, TimeZone};
use serde_json::Value;

use crate::recurrence::local_date_time;

/// A POSIX rule has no first year, so it only stands in for rules that predate every calendar entry.
const FIRST_YEAR_MAX: i16 = 1900;

/// The time of a change whose POSIX rule names none.
const DEFAULT_TIME: [u8; 3] = [2, 0, 0];

/// One yearly change, such as on the last Sunday in March.
struct Change<'a> {
    from: &'a str,
    to: &'a str,
    day: Day,
    time: Time,
}

struct Day {
    month: u8,
    /// 5 is the last one.
    week: u8,
    /// 0 is Sunday.
    weekday: u8,
}

/// The zone, if the definition has exactly one yearly change in each direction.
pub(super) fn zone(definition: &Value, offset: fn(&str) -> Option<Offset>) -> Option<TimeZone> {
    let (mut standard, mut daylight) = (None, None);
    for (name, value) in definition.as_object()? {
        match name.as_str() {
            "standard" => standard = change(only(value)?),
            "daylight" => daylight = change(only(value)?),
            _ => {}
        }
    }
    let (standard, daylight) = (standard?, daylight?);
    let (winter, summer) = (offset(standard.to)?, offset(daylight.to)?);
    let is_same = |text: &str, other: &str, value| text == other || offset(text) == Some(value);
    if !is_same(standard.from, daylight.to, summer) || !is_same(daylight.from, standard.to, winter)
    {
        return None;
    }
    if winter == summer {
        return Some(TimeZone::fixed(winter));
    }

    let mut text = Vec::with_capacity(64);
    for (name, offset) in [(b"STD", winter), (b"DST", summer)] {
        // POSIX counts westward.
        let sign = if offset.is_negative() { b'+' } else { b'-' };
        text.extend_from_slice(&[name[0], name[1], name[2], sign]);
        let seconds = offset.seconds().abs();
        push_clock(
            &mut text,
            [seconds / 3600, seconds / 60 % 60, seconds % 60].map(|part| part as u8),
        );
    }
    for Change { day: Day { month, week, weekday }, time, .. } in [&daylight, &standard] {
        let [tens, ones] = digits(*month);
        let week = b'0' + week;
        let weekday = b'0' + weekday;
        text.extend_from_slice(&[b',', b'M', tens, ones, b'.', week, b'.', weekday]);
        let clock = [time.hour() as u8, time.minute() as u8, time.second() as u8];
        if clock != DEFAULT_TIME {
            text.push(b'/');
            push_clock(&mut text, clock);
        }
    }
    TimeZone::posix(str::from_utf8(&text).ok()?).ok()
}

/// Parses a `standard` or `daylight` rule. `None` if POSIX cannot express it.
fn change(observance: &Value) -> Option<Change<'_>> {
    let (mut start, mut from, mut to, mut day) = (None, None, None, None);
    for (name, value) in observance.as_object()? {
        match name.as_str() {
            "start" => start = local_date_time(value.as_str()?),
            "offsetFrom" => from = value.as_str(),
            "offsetTo" => to = value.as_str(),
            "recurrenceRules" => day = yearly_day(only(value)?),
            "recurrenceOverrides" => return None,
            _ => {}
        }
    }
    let time = start.filter(|start| start.year() <= FIRST_YEAR_MAX)?.time();
    Some(Change { from: from?, to: to?, day: day?, time })
}

fn yearly_day(rule: &Value) -> Option<Day> {
    let (mut is_yearly, mut month, mut week, mut weekday) = (false, None, None, None);
    for (name, value) in rule.as_object()? {
        match name.as_str() {
            "frequency" => is_yearly = value == "yearly",
            "interval" if value == 1 => {}
            "@type" | "firstDayOfWeek" => {}
            "byMonth" => month = only(value)?.as_str()?.parse().ok(),
            "byDay" => {
                for (name, value) in only(value)?.as_object()? {
                    match name.as_str() {
                        "nthOfPeriod" => week = value.as_i64(),
                        "day" => weekday = value.as_str(),
                        _ => {}
                    }
                }
            }
            _ => return None,
        }
    }
    let week = match week? {
        -1 => 5,
        week @ 1..=4 => week as u8,
        _ => return None,
    };
    let weekday =
        ["su", "mo", "tu", "we", "th", "fr", "sa"].iter().position(|name| weekday == Some(name))?;
    let month = month.filter(|month| (1..=12).contains(month))?;
    is_yearly.then_some(Day { month, week, weekday: weekday as u8 })
}

/// Appends `hh[:mm:ss]`.
fn push_clock(text: &mut Vec<u8>, [hours, minutes, seconds]: [u8; 3]) {
    text.extend_from_slice(&digits(hours));
    if minutes != 0 || seconds != 0 {
        let ([m1, m2], [s1, s2]) = (digits(minutes), digits(seconds));
        text.extend_from_slice(&[b':', m1, m2, b':', s1, s2]);
    }
}

fn digits(number: u8) -> [u8; 2] {
    [b'0' + number / 10, b'0' + number % 10]
}

fn only(list: &Value) -> Option<&Value> {
    match list.as_array()?.as_slice() {
        [item] => Some(item),
        _ => None,
    }
}
