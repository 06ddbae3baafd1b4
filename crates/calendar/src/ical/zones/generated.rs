//! Generates a VTIMEZONE for an IANA zone, because an export must define each TZID that it uses (RFC 5545, section 3.6.5).
//!
//! Each STANDARD or DAYLIGHT observance of a definition has the offset that applies from some time on. The first has the
//! offset that applied a year before the event, and the others follow the zone's clock changes. A change gets a yearly
//! rule only if that rule gives every later change of its kind, and no other.

use std::ops::RangeInclusive;

use jiff::civil::{Date, DateTime, Weekday, date};
use jiff::tz::{Dst, Offset, TimeZone, TimeZoneTransition};
use jiff::{Timestamp, ToSpan as _};

use super::{LOCATION, by_any_name, iana, is_unambiguous, observance, plain};
use crate::ical::lines::{Component, Line};
use crate::ical::values;

/// When clocks change in a zone.
struct Change<'a> {
    /// On the clock before it.
    at: DateTime,
    from: Offset,
    to: TimeZoneTransition<'a>,
}

/// The days of a month on which a yearly change can fall. It takes the one that has its weekday.
enum Days {
    /// Such as the second Sunday, or with -1 the last one.
    Nth(i8),
    /// Such as the 23rd to the 29th, for the Friday before Israel's last Sunday in March.
    Between(RangeInclusive<i8>),
}

/// The calendar repeats after this many years, so a rule that fits them all also fits later ones.
const CYCLE_YEARS: i16 = 28;
/// The changes of law in the bundled database take effect before this year. The cycle is counted from there.
const SETTLED_YEAR: i16 = 2030;
/// Fewer changes than this fit a rule by chance.
const REPEATS_MIN: usize = 3;
/// The start of the first observance, unless the event is older.
const EPOCH: DateTime = date(1970, 1, 1).at(0, 0, 0, 0);

/// The definition of one of IANA's zones under this name, from this local time on.
pub(in crate::ical) fn definition_of(name: &str, from: DateTime) -> Option<Component> {
    let (id, zone) = by_any_name(name)?;
    let mut component = Component::new("VTIMEZONE");
    component.put("TZID", &values::escaped(&plain(name)));
    // The definition covers only some years, so readers need the name for the others.
    if !iana(name).is_some_and(|(id, _)| is_unambiguous(&id)) {
        component.put(LOCATION, &id);
    }

    let start = zone.to_timestamp(from).ok()?.checked_sub((24 * 366).hours()).ok()?;
    let last_year = (from.year().max(SETTLED_YEAR) + CYCLE_YEARS).min(Date::MAX.year());
    let changes = changes(&zone, start, last_year);
    let info = zone.to_offset_info(start);
    let mut part =
        observance(observance_kind(info.dst()), info.abbreviation(), info.offset(), info.offset());
    let first_onset = EPOCH.min(zone.to_datetime(start));
    part.lines.insert(0, Line::new("DTSTART", &[], &values::date_time(first_onset)));
    component.components.push(part);
    component.components.extend(observances_for(&changes, last_year));
    Some(component)
}

/// An observance for each change, except that one with a yearly rule replaces all later changes of its kind.
fn observances_for(changes: &[Change<'_>], last_year: i16) -> Vec<Component> {
    let mut parts = Vec::new();
    let mut with_rule: Vec<&Change<'_>> = Vec::new();
    for (index, change) in changes.iter().enumerate() {
        if with_rule.iter().any(|earlier| earlier.is_like(change)) {
            continue;
        }
        let Change { from, to, .. } = change;
        let mut part = observance(observance_kind(to.dst()), to.abbreviation(), *from, to.offset());
        part.lines.insert(0, Line::new("DTSTART", &[], &values::date_time(change.at)));

        let repeats = changes[index..].iter().filter(|later| later.is_like(change));
        let dates: Vec<Date> = repeats.map(|later| later.at.date()).collect();
        if let Some(rule) = yearly_rule(&dates, last_year) {
            part.put("RRULE", &rule);
            with_rule.push(change);
        }
        parts.push(part);
    }
    parts
}

impl Change<'_> {
    /// Whether one yearly rule could give both changes.
    ///
    /// Egypt's Friday after the last Thursday in October can be November 1. Each of the two months gets its own rule.
    fn is_like(&self, other: &Self) -> bool {
        self.from == other.from
            && self.to.offset() == other.to.offset()
            && self.at.time() == other.at.time()
            && self.at.month() == other.at.month()
            && self.at.weekday() == other.at.weekday()
    }
}

/// The RRULE that gives exactly these dates up to a year. They all have the same month and weekday.
fn yearly_rule(dates: &[Date], last_year: i16) -> Option<String> {
    const WEEKDAYS: [&str; 7] = ["MO", "TU", "WE", "TH", "FR", "SA", "SU"];
    if dates.len() < REPEATS_MIN {
        return None;
    }
    let first = dates[0];
    let earliest = dates.iter().map(|date| date.day()).min()?;
    let latest = dates.iter().map(|date| date.day()).max()?;

    // More programs understand the first two forms. March 28, 2027 is both the last Sunday and the fourth.
    let mut candidates = vec![Days::Nth(-1), Days::Nth((first.day() - 1) / 7 + 1)];
    if latest - earliest < 7 {
        candidates.push(Days::Between(earliest..=latest));
    }
    let fits = |days: &Days| {
        let years = first.year()..=last_year;
        let given = years.filter_map(|year| days.find(year, first.month(), first.weekday()));
        given.eq(dates.iter().copied())
    };

    let weekday = WEEKDAYS[first.weekday().to_monday_zero_offset() as usize];
    let day = match candidates.into_iter().find(fits)? {
        Days::Nth(nth) => format!("BYDAY={nth}{weekday}"),
        Days::Between(days) => {
            let days: Vec<String> = days.map(|day| day.to_string()).collect();
            format!("BYMONTHDAY={};BYDAY={weekday}", days.join(","))
        }
    };
    Some(format!("FREQ=YEARLY;BYMONTH={};{day}", first.month()))
}

impl Days {
    /// The one with this weekday in a month, if there is any.
    fn find(&self, year: i16, month: i8, weekday: Weekday) -> Option<Date> {
        match self {
            Self::Nth(nth) => {
                Date::new(year, month, 1).ok()?.nth_weekday_of_month(*nth, weekday).ok()
            }
            Self::Between(days) => {
                let mut dates = days.clone().filter_map(|day| Date::new(year, month, day).ok());
                dates.find(|date| date.weekday() == weekday)
            }
        }
    }
}

fn changes(zone: &TimeZone, start: Timestamp, last_year: i16) -> Vec<Change<'_>> {
    let mut before = zone.to_offset(start);
    let mut changes = Vec::new();
    for change in zone.following(start) {
        let at = before.to_datetime(change.timestamp());
        if at.year() > last_year {
            break;
        }
        let after = change.offset();
        if after != before {
            changes.push(Change { at, from: before, to: change });
        }
        before = after;
    }
    changes
}

fn observance_kind(dst: Dst) -> &'static str {
    if dst.is_dst() { "DAYLIGHT" } else { "STANDARD" }
}
