//! Maps iCalendar components and properties to JSCalendar. `kept` preserves the unmapped ones.
//!
//! An event has a main component, and one more for each changed occurrence. Each of those becomes an override in
//! `recurrenceOverrides`. A [`Clock`] is the zone of an event's start, to which all its other times are converted.
//!
//! This file converts an event's structure and times. [`properties`] converts its other lines, and [`alerts`] its alarms.

pub(super) mod alerts;
pub(super) mod properties;

use serde_json::{Map, Value, json};

use self::properties::CLASS;
use super::Problem;
use super::lines::{Component, Line};
use super::values::{self, Clock, When};
use super::zones::{Named, Zones};
use crate::normalize::normalize_rule;
use crate::object::{ADDED, Kind, Object, RANGE, THIS_AND_FUTURE};
use crate::patch::NOT_OVERRIDDEN;
use crate::zone::Zone;

/// The members of an event with all the common properties.
const USUAL_MEMBERS_MAX: usize = 24;

/// One converted component, without the overrides from other components.
pub(super) struct Read {
    pub(super) object: Object,
    pub(super) clock: Clock,
}

/// Converts an event or task with its overrides. Unreadable parts are added to `problems`.
///
/// Fails only if the main component has no usable start.
pub(super) fn event(
    main: &Component,
    overrides: &[&Component],
    zones: &Zones<'_>,
    problems: &mut Vec<Problem>,
) -> Result<Object, Problem> {
    zones.begin(main);
    let Read { mut object, clock } = component(main, zones, problems)?;
    let mut patches = match object.remove("recurrenceOverrides") {
        Some(Value::Object(patches)) => patches,
        _ => Object::new(),
    };
    for occurrence in overrides {
        let Some(id) = recurrence_id(occurrence, &clock, zones) else {
            problems.push(problem(occurrence, "RECURRENCE-ID is not a valid date".into()));
            continue;
        };
        // Thunderbird leaves an override in the file when its occurrence is deleted later.
        let is_excluded = patches.get(&id).is_some_and(|patch| patch.get("excluded").is_some());
        if is_excluded && occurrence.sequence() < main.sequence() {
            continue;
        }
        let converted = match component(occurrence, zones, problems) {
            Ok(converted) => converted,
            Err(why) => {
                problems.push(why);
                continue;
            }
        };

        let mut patch = patch(&object, converted.object, &id);
        if privacy_rank(occurrence) > privacy_rank(main) {
            patch.insert("privacy".into(), json!(CLASS[privacy_rank(occurrence)].1));
        }
        if is_this_and_future(occurrence) {
            patch.insert(RANGE.into(), json!(THIS_AND_FUTURE));
        }
        let is_added_by_rdate =
            patches.get(&id).is_some_and(|patch| patch.get("excluded").is_none());
        if is_added_by_rdate {
            patch.insert(ADDED.into(), json!(true));
        }
        patches.insert(id, Value::Object(patch));
    }

    // An occurrence can't be more private than its series (RFC 8984, section 4.3.5), so the series takes the strictest class.
    // Unreadable occurrences count too, because their lines are preserved.
    let strictest = overrides.iter().map(|occurrence| privacy_rank(occurrence)).max();
    if let Some(rank) = strictest.filter(|rank| *rank > privacy_rank(main)) {
        object.insert("privacy".into(), json!(CLASS[rank].1));
    }
    if !patches.is_empty() {
        object.insert("recurrenceOverrides".into(), Value::Object(patches));
    }
    if let Some(id) = recurrence_id(main, &clock, zones) {
        object.insert("recurrenceId".into(), json!(id));
    }
    zones.define(&mut object);
    Ok(object)
}

/// Converts only a component's title and times. Fails if [`event`] does.
pub(super) fn title_and_times(main: &Component, zones: &Zones<'_>) -> Result<Object, Problem> {
    let kind = Kind::of_component(&main.name).unwrap_or(Kind::Event);
    let mut object = Object::new();
    let clock = times(main, zones, kind, &mut object, &mut Vec::new())
        .map_err(|reason| problem(main, reason))?;

    if let Some(title) = main.line("SUMMARY") {
        properties::property(title, &clock, kind == Kind::Task, &mut object);
    }
    Ok(object)
}

/// The position of a component's class in [`CLASS`]: 0 is public, 1 private and 2 confidential. The default is public,
/// and an unknown class counts as private (RFC 5545, section 3.8.1.3).
fn privacy_rank(component: &Component) -> usize {
    component.line("CLASS").map_or(0, |line| {
        CLASS.iter().position(|(name, _)| line.value.trim().eq_ignore_ascii_case(name)).unwrap_or(1)
    })
}

/// Which occurrence a component describes, on the clock of the series.
pub(super) fn recurrence_id(
    component: &Component,
    clock: &Clock,
    zones: &Zones<'_>,
) -> Option<String> {
    let line = component.line("RECURRENCE-ID")?;
    Some(values::local(on_clock(line, values::when(&line.value)?, clock, zones)))
}

/// Whether an override also applies to all later occurrences (RFC 5545, section 3.2.13).
fn is_this_and_future(component: &Component) -> bool {
    let range = component.line("RECURRENCE-ID").and_then(|line| line.param("RANGE"));
    range.is_some_and(|range| range.eq_ignore_ascii_case("THISANDFUTURE"))
}

/// The patch that turns the series' occurrence `id` into `other`.
fn patch(series: &Object, other: Object, id: &str) -> Object {
    let mut patch = Object::new();
    let start = other.get("start");
    if start.is_some_and(|start| start != id) {
        patch.insert("start".into(), json!(start));
    }
    if other.get("timeZone") != series.get("timeZone") {
        patch.insert("timeZone".into(), json!(other.get("timeZone")));
    }
    // The start and its time zone are above.
    let patched = |name: &&String| {
        let name = name.as_str();
        !NOT_OVERRIDDEN.contains(&name) && !matches!(name, "start" | "timeZone")
    };
    for name in series.keys().filter(patched) {
        if !other.contains_key(name) {
            patch.insert(name.clone(), Value::Null);
        }
    }
    for (name, value) in other.iter().filter(|(name, _)| patched(name)) {
        difference(&mut patch, name, series.get(name), value);
    }
    patch
}

/// Adds the changes from `from` to `to`. Nonempty objects are compared member by member.
fn difference(patch: &mut Object, path: &str, from: Option<&Value>, to: &Value) {
    match (from, to) {
        (Some(from), to) if from == to => {}
        (Some(Value::Object(from)), Value::Object(to)) if !from.is_empty() && !to.is_empty() => {
            let inside =
                |name: &str| format!("{path}/{}", name.replace('~', "~0").replace('/', "~1"));
            for name in from.keys().filter(|name| !to.contains_key(*name)) {
                patch.insert(inside(name), Value::Null);
            }
            for (name, value) in to {
                difference(patch, &inside(name), from.get(name), value);
            }
        }
        _ => {
            patch.insert(path.to_owned(), to.clone());
        }
    }
}

fn problem(component: &Component, reason: String) -> Problem {
    Problem::new(component.at, reason)
}

/// Converts one VEVENT, VTODO or VJOURNAL. Fails if it has no usable start.
fn component(
    component: &Component,
    zones: &Zones<'_>,
    problems: &mut Vec<Problem>,
) -> Result<Read, Problem> {
    let kind = Kind::of_component(&component.name).unwrap_or(Kind::Event);
    let is_task = kind == Kind::Task;
    // Most lines become one member.
    let mut object = Object::with_capacity(component.lines.len().min(USUAL_MEMBERS_MAX));
    object.insert("@type".into(), json!(kind.name()));
    let mut reasons = Vec::new();
    let clock = times(component, zones, kind, &mut object, &mut reasons)
        .map_err(|reason| problem(component, reason))?;

    // The organizer comes first, so that an ATTENDEE line for the same person wins, wherever it is in the file.
    let organizers = component.lines_of("ORGANIZER");
    for line in organizers.chain(component.lines.iter().filter(|line| line.name != "ORGANIZER")) {
        properties::property(line, &clock, is_task, &mut object);
    }
    properties::location(component, &mut object);

    problems.extend(reasons.drain(..).map(|reason| problem(component, reason)));
    recurrence_rules(component, &clock, &mut object, problems);
    recurrence_dates(component, &clock, zones, &mut object, &mut reasons);
    problems.extend(reasons.into_iter().map(|reason| problem(component, reason)));

    let alerts =
        alerts::alarms(component).into_iter().map(|alarm| (alarm.id, alarm.alert)).collect();
    put_map(&mut object, "alerts", alerts);
    Ok(Read { object, clock })
}

fn put_map(object: &mut Object, name: &str, map: Map<String, Value>) {
    if !map.is_empty() {
        object.insert(name.into(), Value::Object(map));
    }
}

// ---- Times ----

/// The zone in a line's TZID, which does not apply to dates and UTC times.
fn named_zone(line: &Line, when: When, zones: &Zones<'_>) -> Option<Named> {
    if when.is_utc || when.is_date {
        return None;
    }
    zones.find(&line.tzid()?)
}

/// Converts a line's time to the event's clock, from whichever zone the line names.
fn on_clock(line: &Line, when: When, clock: &Clock, zones: &Zones<'_>) -> jiff::civil::DateTime {
    let own = named_zone(line, when, zones).map(|found| found.zone);
    match (own, &clock.zone) {
        (Some(own), Some(zone)) if own.name() != zone.name() => {
            own.to_timestamp(when.at).map_or(when.at, |at| zone.to_local(at))
        }
        _ => clock.local(when),
    }
}

/// Converts the start, the zone and the end. Returns the clock of the start.
fn times(
    component: &Component,
    zones: &Zones<'_>,
    kind: Kind,
    object: &mut Object,
    problems: &mut Vec<String>,
) -> Result<Clock, String> {
    let is_task = kind == Kind::Task;
    // A task without a start takes its clock from its due time.
    let task_due = if is_task { component.line("DUE") } else { None };
    let Some(first) = component.line("DTSTART").or(task_due) else {
        // Only an event needs a start (RFC 5545, sections 3.6.1 to 3.6.3).
        return if kind == Kind::Event {
            Err("DTSTART is missing".into())
        } else {
            Ok(Clock::FLOATING)
        };
    };
    let start = values::when(&first.value).ok_or_else(|| invalid_date(first))?;
    let found = named_zone(first, start, zones);
    let clock = Clock {
        zone: match start.is_utc {
            true => Some(Zone::utc()),
            false => found.as_ref().map(|found| found.zone.clone()),
        },
        is_utc: start.is_utc,
        is_date: start.is_date,
    };

    if first.name == "DTSTART" {
        object.insert("start".into(), json!(values::local(start.at)));
    }
    if start.is_utc {
        object.insert("timeZone".into(), json!("Etc/UTC"));
    } else if let Some(found) = found {
        object.insert("timeZone".into(), json!(found.id));
    }
    if start.is_date {
        object.insert("showWithoutTime".into(), json!(true));
    }

    let mut time_of = |name: &str| {
        let line = component.line(name)?;
        let Some(when) = values::when(&line.value) else {
            problems.push(invalid_date(line));
            return None;
        };
        Some(on_clock(line, when, &clock, zones))
    };
    let stated_length = component.line("DURATION").and_then(|line| values::length(&line.value));
    if is_task {
        let due = time_of("DUE").or_else(|| clock.after(start.at, stated_length?.parse().ok()?));
        if let Some(due) = due {
            object.insert("due".into(), json!(values::local(due)));
        }
    } else {
        let duration = match time_of("DTEND") {
            Some(end) => {
                clock.span(start.at, end).filter(|span| span.is_positive()).map(values::write_span)
            }
            // A date without an end lasts one day (RFC 5545, section 3.6.1).
            None if stated_length.is_none() && start.is_date => Some("P1D".to_owned()),
            None => stated_length,
        };
        if let Some(duration) = duration {
            object.insert("duration".into(), json!(duration));
        }
    }
    Ok(clock)
}

fn invalid_date(line: &Line) -> String {
    format!("{} is not a valid date: {:?}", line.name, shortened(&line.value))
}

/// Converts RRULE and EXRULE.
fn recurrence_rules(
    component: &Component,
    clock: &Clock,
    object: &mut Object,
    problems: &mut Vec<Problem>,
) {
    for (name, member) in [("RRULE", "recurrenceRules"), ("EXRULE", "excludedRecurrenceRules")] {
        let mut rules = Vec::new();
        for line in component.lines_of(name) {
            // Some holiday calendars have an empty `RRULE:` in every event.
            if line.value.trim().is_empty() {
                continue;
            }
            let Some(mut rule) = values::rule(&line.value, clock) else {
                let reason = format!("{name} is not a valid rule: {:?}", shortened(&line.value));
                let is_invalid_rule = name == "RRULE";
                problems.push(Problem { is_invalid_rule, ..problem(component, reason) });
                continue;
            };
            let start = object.get("start").or_else(|| object.get("due"));
            if let Some(start) = start.and_then(Value::as_str).and_then(values::parse_local) {
                normalize_rule(&mut rule, start, clock.zone.as_ref());
            }
            rules.push(rule);
        }
        if !rules.is_empty() {
            object.insert(member.into(), Value::Array(rules));
        }
    }
}

/// Converts RDATE and EXDATE to overrides. EXDATE comes last, because it takes precedence (RFC 5545, section 3.8.5.1).
fn recurrence_dates(
    component: &Component,
    clock: &Clock,
    zones: &Zones<'_>,
    object: &mut Object,
    problems: &mut Vec<String>,
) {
    let mut overrides = Map::new();
    for name in ["RDATE", "EXDATE"] {
        for line in component.lines_of(name) {
            for part in line.value.split(',').filter(|part| !part.trim().is_empty()) {
                let mut patch =
                    if name == "EXDATE" { json!({"excluded": true}) } else { json!({}) };
                // A period, such as `20270607T090000Z/PT2H`, gives the occurrence its own duration.
                let (start, end) = match part.split_once('/') {
                    Some((start, end)) => (start, Some(end)),
                    None => (part, None),
                };
                let Some(when) = values::when(start) else {
                    problems.push(format!("{name} is not a valid date: {:?}", shortened(part)));
                    continue;
                };
                let mut at = on_clock(line, when, clock, zones);
                // In a series with times, a date means the occurrence on that day.
                let start =
                    object.get("start").and_then(Value::as_str).and_then(values::parse_local);
                if when.is_date
                    && !clock.is_date
                    && let Some(start) = start
                {
                    at = at.date().to_datetime(start.time());
                }
                if let Some(end) = end {
                    patch["duration"] = json!(period(line, at, end, clock, zones));
                }
                overrides.insert(values::local(at), patch);
            }
        }
    }
    put_map(object, "recurrenceOverrides", overrides);
}

/// The duration of a period. `end` is the part after its slash: a duration or a time.
fn period(
    line: &Line,
    from: jiff::civil::DateTime,
    end: &str,
    clock: &Clock,
    zones: &Zones<'_>,
) -> Option<String> {
    if let Some(duration) = values::length(end) {
        return Some(duration);
    }
    let end = on_clock(line, values::when(end)?, clock, zones);
    clock.span(from, end).map(values::write_span)
}

fn shortened(text: &str) -> String {
    text.chars().take(60).collect()
}
