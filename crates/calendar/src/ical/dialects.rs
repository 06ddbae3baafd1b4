//! Rewrites vendor conventions and common mistakes as standard lines, before an event is read.
//!
//! Exports then contain the standard form, and stored events are never reinterpreted.
//!
//! A *family* is an event's main component with those of its overrides. The *home* zone is the best guess at the
//! author's zone, which is needed to turn a midnight written in UTC back into a date.

use std::borrow::Cow;

use jiff::civil::{Date, Time};

use super::lines::{Component, Line};
use super::values::{self, When};
use super::zones::Zones;
use crate::Zone;

const TIMES: [&str; 6] = ["DTSTART", "DTEND", "DUE", "RECURRENCE-ID", "EXDATE", "RDATE"];
const END_OF_DAY: Time = Time::constant(23, 59, 59, 0);

/// The facts outside an event's own lines.
pub(super) struct Context<'a> {
    pub(super) zones: &'a Zones<'a>,
    /// The calendar's `X-WR-TIMEZONE`.
    pub(super) calendar_zone: Option<&'a str>,
    /// The user's zone for times without a known zone.
    pub(super) chosen_zone: Option<&'a str>,
}

/// Standardizes the components of one event, the first of which is the main one. Returns warnings.
pub(super) fn standardize(family: &mut [Cow<'_, Component>], context: &Context<'_>) -> Vec<String> {
    let mut warnings = Vec::new();
    let Some(main) = family.first() else { return warnings };
    let own_zone = main.line("DTSTART").and_then(Line::tzid);
    let home = || {
        let names = [
            own_zone.as_deref(),
            context.calendar_zone,
            context.zones.only_name(),
            context.chosen_zone,
        ];
        names.into_iter().flatten().find_map(|name| context.zones.peek(name))
    };
    for component in family.iter_mut() {
        apply_date_type(component);
        apply_all_day_flag(component, &home);
        fix_duration(component, &mut warnings);
    }
    let is_series_floating = is_floating(&family[0]);
    for component in family.iter_mut() {
        assign_zones(component, is_series_floating, context, &mut warnings);
        check_end(component, context.zones, &mut warnings);
    }

    // The other times must have the type of the series' start: either dates or date-times.
    let is_single_occurrence = family[0].line("RECURRENCE-ID").is_some();
    if is_single_occurrence {
        return warnings;
    }
    let Some(line) = family[0].line("DTSTART").cloned() else { return warnings };
    let Some(start) = values::when(&line.value) else { return warnings };
    for component in family.iter_mut() {
        match start.is_date {
            true => use_dates(component, &home, &mut warnings),
            false => use_series_time(component, &line),
        }
    }
    warnings.dedup();
    warnings
}

/// Some exporters write `RECURRENCE-ID` beside `RRULE` in an event's only component. Returns a warning.
pub(super) fn drop_recurrence_id_of_series(only: &mut Cow<'_, Component>) -> Option<String> {
    let id = only.line("RECURRENCE-ID")?;
    if only.line("RRULE").is_none() || id.param("RANGE").is_some() {
        return None;
    }
    only.to_mut().lines.retain(|line| line.name != "RECURRENCE-ID");
    Some("ignored RECURRENCE-ID beside RRULE, and read the event as a series".into())
}

/// Replaces lines, and copies the component only if there are any to replace.
fn rewrite(component: &mut Cow<'_, Component>, mut replace: impl FnMut(&Line) -> Option<Line>) {
    for index in 0..component.lines.len() {
        if let Some(line) = replace(&component.lines[index]) {
            component.to_mut().lines[index] = line;
        }
    }
}

fn first_value(line: &Line) -> Option<When> {
    values::when(line.value.split([',', '/']).next()?)
}

/// Whether a line has a time that is neither a date nor in UTC. It may have a TZID.
fn is_local(line: &Line) -> bool {
    TIMES.contains(&line.name.as_str())
        && first_value(line).is_some_and(|when| !when.is_date && !when.is_utc)
}

fn is_floating(component: &Component) -> bool {
    let start = component.line("DTSTART").or_else(|| component.line("DUE"));
    start.is_some_and(|line| is_local(line) && line.tzid().is_none())
}

/// The same property with dates as its value.
fn date_line(original: &Line, dates: &[Date]) -> Line {
    let dates: Vec<String> = dates.iter().copied().map(values::date).collect();
    let params = [("RANGE", original.param("RANGE").unwrap_or_default()), ("VALUE", "DATE")];
    Line::new(&original.name, &params, &dates.join(","))
}

/// The day of a UTC time in the author's zone, if it is that day's first or last second there.
fn local_day(when: When, zone: &Zone) -> Option<Date> {
    let local = zone.to_local(Zone::utc().to_timestamp(when.at)?);
    [Time::midnight(), END_OF_DAY].contains(&local.time()).then(|| local.date())
}

/// Some feeds declare a date and write its midnight, as in `DTSTART;VALUE=DATE:20270614T000000Z`.
fn apply_date_type(component: &mut Cow<'_, Component>) {
    let is_midnight =
        |line: &Line| first_value(line).is_some_and(|when| when.at.time() == Time::midnight());
    let is_bound = |line: &Line| ["DTSTART", "DTEND", "DUE"].contains(&line.name.as_str());
    let is_date =
        |line: &Line| line.param("VALUE").is_some_and(|kind| kind.eq_ignore_ascii_case("DATE"));
    let mut bounds = component.lines.iter().filter(|line| is_bound(line));
    if bounds.all(|line| is_date(line) && is_midnight(line)) {
        rewrite(component, |line| {
            let when = first_value(line).filter(|when| is_bound(line) && !when.is_date)?;
            Some(date_line(line, &[when.at.date()]))
        });
    }
}

/// Exchange writes all-day events from midnight to midnight, with a flag.
fn apply_all_day_flag(component: &mut Cow<'_, Component>, home: &dyn Fn() -> Option<Zone>) {
    let flag = component.line("X-MICROSOFT-CDO-ALLDAYEVENT");
    if !flag.is_some_and(|line| line.value.trim().eq_ignore_ascii_case("TRUE")) {
        return;
    }
    let day = |line: &Line| {
        let when = values::when(&line.value).filter(|when| !when.is_date)?;
        match when.at.time() == Time::midnight() {
            true => Some(when.at.date()),
            false if when.is_utc => local_day(when, &home()?),
            false => None,
        }
    };
    let first = component.line("DTSTART").and_then(day);
    let end = component.line("DTEND").and_then(day);
    if let (Some(first), Some(end)) = (first, end)
        && first < end
    {
        rewrite(component, |line| match line.name.as_str() {
            "DTSTART" => Some(date_line(line, &[first])),
            "DTEND" => Some(date_line(line, &[end])),
            _ => None,
        });
    }
}

/// Adds the `T` that `P1H` lacks. `P30M` stays invalid, because it could mean months.
fn fix_duration(component: &mut Cow<'_, Component>, warnings: &mut Vec<String>) {
    rewrite(component, |line| {
        let is_valid = |text: &str| values::length(text).is_some();
        if line.name != "DURATION" || is_valid(&line.value) {
            return None;
        }
        let mut text = line.value.trim().to_ascii_uppercase();
        if !text.contains('T') && text.contains(['H', 'S']) {
            text.insert(text.rfind(['P', 'W', 'D']).map_or(0, |index| index + 1), 'T');
        }
        if !is_valid(&text) {
            let value: String = line.value.chars().take(40).collect();
            warnings.push(format!(
                "DURATION {value:?} is invalid and is ignored; expected a value such as PT1H30M"
            ));
            return None;
        }
        Some(Line::new("DURATION", &[], &text))
    });
}

/// The zone for a component's floating times. The candidates, in order, are the known zone of its own end, the
/// calendar's zone if it is known, the user's choice, and the calendar's zone even if it is unknown.
fn default_zone<'a>(
    end_zone: Option<&'a str>,
    calendar_zone: Option<&'a str>,
    context: &Context<'a>,
) -> Option<&'a str> {
    let known_calendar_zone = calendar_zone.filter(|name| context.zones.peek(name).is_some());
    end_zone.or(known_calendar_zone).or(context.chosen_zone).or(calendar_zone)
}

/// Gives a TZID to the local times that have none, or an unknown one.
fn assign_zones(
    component: &mut Cow<'_, Component>,
    is_series_floating: bool,
    context: &Context<'_>,
    warnings: &mut Vec<String>,
) {
    let is_known = |name: &str| context.zones.peek(name).is_some();
    let floats = is_floating(component);
    let calendar_zone = if floats || is_series_floating { context.calendar_zone } else { None };
    let end_zone = match component.line("DTEND") {
        Some(end) if floats && is_local(end) => end.tzid().filter(|name| is_known(name)),
        _ => None,
    };
    let default = default_zone(end_zone.as_deref(), calendar_zone, context);
    let start_zone =
        component.line("DTSTART").or_else(|| component.line("DUE")).and_then(Line::tzid);
    rewrite(component, |line| {
        if !is_local(line) {
            return None;
        }
        let zone = match line.tzid() {
            Some(name) if is_known(&name) => None,
            Some(name) => {
                // An unknown zone in the start is reported for the event as a whole.
                if context.chosen_zone.is_none() && Some(&name) != start_zone.as_ref() {
                    warnings.push(format!(
                        "time zone {name:?} in {} is unknown, so the start's time zone is used; check that time",
                        line.name
                    ));
                }
                context.chosen_zone
            }
            None => {
                // A recurrence ID is in the zone of the series, not in that of its own component.
                let is_id = line.name == "RECURRENCE-ID";
                let needs_zone = if is_id { is_series_floating } else { floats };
                if needs_zone { default } else { None }
            }
        };
        let mut line = line.clone();
        line.set("TZID", zone?);
        Some(line)
    });
}

/// Warns if the end is before the start. Unless both zones are known, it compares the times as written.
fn check_end(component: &Component, zones: &Zones<'_>, warnings: &mut Vec<String>) {
    let (Some(start), Some(end)) = (component.line("DTSTART"), component.line("DTEND")) else {
        return;
    };
    let zone_of = |line: &Line| match values::when(&line.value)?.is_utc {
        true => Some(Zone::utc()),
        false if is_local(line) => zones.peek(&line.tzid()?),
        false => None,
    };
    let (start_zone, end_zone) =
        zone_of(start).zip(zone_of(end)).unwrap_or_else(|| (Zone::utc(), Zone::utc()));
    let instant = |line: &Line, zone: &Zone| zone.to_timestamp(values::when(&line.value)?.at);

    if let Some(starts_at) = instant(start, &start_zone)
        && let Some(ends_at) = instant(end, &end_zone)
        && ends_at < starts_at
    {
        warnings.push(format!(
            "DTEND {} is before DTSTART {}, so the event has no duration; correct its end",
            end.value.trim(),
            start.value.trim()
        ));
    }
}

/// An all-day series needs dates where Exchange writes the author's midnight in UTC.
fn use_dates(
    component: &mut Cow<'_, Component>,
    home: &dyn Fn() -> Option<Zone>,
    warnings: &mut Vec<String>,
) {
    rewrite(component, |line| match line.name.as_str() {
        "RRULE" | "EXRULE" => {
            let mut parts = line.value.split(';').filter_map(|part| part.split_once('='));
            let (_, text) = parts.find(|(name, _)| name.trim().eq_ignore_ascii_case("UNTIL"))?;
            let until = values::when(text)?;
            let day = intended_day("UNTIL", until, home, warnings);
            if day == until.at.date() {
                return None;
            }
            Some(Line::new(&line.name, &[], &line.value.replace(text, &values::date(day))))
        }
        "EXDATE" | "RDATE" | "RECURRENCE-ID" => {
            let times: Vec<When> =
                line.value.split(',').map(values::when).collect::<Option<_>>()?;
            let days: Vec<Date> =
                times.iter().map(|when| intended_day(&line.name, *when, home, warnings)).collect();
            let has_time_of_day = times.iter().any(|when| when.at.time() != Time::midnight());
            has_time_of_day.then(|| date_line(line, &days))
        }
        _ => None,
    });
}

/// The day that a time in an all-day series stands for. From an author in Berlin, `20270613T220000Z` means June 14.
///
/// Without a home zone, the day is a guess, and a warning names the `property`.
fn intended_day(
    property: &str,
    when: When,
    home: &dyn Fn() -> Option<Zone>,
    warnings: &mut Vec<String>,
) -> Date {
    let written = when.at.date();
    if !when.is_utc || [Time::midnight(), END_OF_DAY].contains(&when.at.time()) {
        return written;
    }
    if let Some(zone) = home() {
        return local_day(when, &zone).unwrap_or(written);
    }

    // East of Greenwich, midnight falls on the previous day in UTC: 22:00Z is midnight at +02:00.
    let is_eastern_midnight =
        when.at.hour() > 12 && when.at.second() == 0 && when.at.minute() % 15 == 0;
    if !is_eastern_midnight {
        return written;
    }
    let Ok(next) = written.tomorrow() else { return written };
    warnings.push(format!(
        "{property} {}Z in an all-day series is read as local midnight on {next}; check that day",
        values::date_time(when.at)
    ));
    next
}

/// In a series with times, a date identifies the occurrence on that day.
fn use_series_time(component: &mut Cow<'_, Component>, start: &Line) {
    rewrite(component, |line| {
        if line.name != "RECURRENCE-ID" {
            return None;
        }
        let day = first_value(line).filter(|when| when.is_date)?;
        let time = start.value.trim().get("YYYYMMDD".len()..)?;
        let zone = start.tzid().unwrap_or_default();
        let params = [("RANGE", line.param("RANGE").unwrap_or_default()), ("TZID", &zone)];
        Some(Line::new(&line.name, &params, &(values::date(day.at.date()) + time)))
    });
}
