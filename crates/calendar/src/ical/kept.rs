//! Preserves original iCalendar lines, for lossless round trips.
//!
//! An imported event keeps the lines that Fasti would not generate identically: unknown properties and parameters, and
//! known ones in a different form. Each group of lines (see `groups`) is stored with a record of the output that Fasti
//! would have generated at import. While that output stays the same, an export uses the original lines. An edit
//! therefore rewrites only the groups that it changes, and each group merges independently.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

use super::groups::{self, Groups, KEPT};
use super::lines::{self, Component, Line};
use super::reading;
use super::values::Clock;
use super::writing;
use super::zones::Zones;
use crate::{Kind, Object};

/// What would have been written of the whole: its hash.
const WHOLE: &str = "whole";
/// When its program made an event: kept even if no line says so, or the time when it came here would be written.
const CREATED: &str = "#CREATED";
/// What events of policies have (`fasti:policy`). What is approved of them is what they say, so that apps are shown that and nothing
/// else: whoever may edit could have kept any line.
const POLICY: &str = "fasti:policy";
/// Groups that say when something was written, and by what: new with each edit.
const STAMPS: [&str; 2] = ["DTSTAMP", "LAST-MODIFIED"];

const ATTACH: &str = "ATTACH";
/// Starts the hash that stands for an inline file in a preserved line.
const FILE_MARK: &str = "#fasti-file-";
/// Shorter Base64 values stay in preserved lines.
const SMALL_FILE_BYTES_MAX: usize = 4096;
/// The parameter that says who invites an attendee (RFC 6638, section 7.1).
const AGENT: &str = "SCHEDULE-AGENT";

/// The lines of components as they came in.
pub(super) fn groups_of(
    main: &Component,
    overrides: &[&Component],
    clock: &Clock,
    zones: &Zones<'_>,
) -> Groups {
    let mut groups = Groups::new();
    add(&mut groups, "", main);
    for component in overrides {
        if let Some(id) = reading::recurrence_id(component, clock, zones) {
            add(&mut groups, &id, component);
        }
    }
    groups
}

fn add(groups: &mut Groups, place: &str, component: &Component) {
    for line in &component.lines {
        let key = (place.to_owned(), groups::group(&line.name).to_owned());
        groups.entry(key).or_default().push(line.text.clone());
    }
    let alarms = reading::alarms(component);
    for (id, alarm, _) in &alarms {
        add(groups, &groups::component_path(place, id), alarm);
    }
    let is_alarm = |it: &Component| alarms.iter().any(|(_, alarm, _)| std::ptr::eq(*alarm, it));
    for other in component.components.iter().filter(|it| !is_alarm(it)) {
        let key = (place.to_owned(), format!("BEGIN:{}", other.name));
        groups.entry(key).or_default().extend(other.texts());
    }
}

/// The place of lines that stand in the calendar around an event.
const CALENDAR: &str = "calendar";
/// Such lines that say how this file is written, and not what is in it.
const OF_THE_FILE: [&str; 4] = ["VERSION", "PRODID", "CALSCALE", "METHOD"];

/// Keeps the lines that stand in the calendar around an event.
pub(super) fn keep_calendar(event: &mut Object, calendar: &Component) {
    let Some(kept) = event.get_mut(KEPT).and_then(Value::as_object_mut) else { return };
    if calendar.name != "VCALENDAR" {
        return;
    }
    for line in calendar.lines.iter().filter(|it| !OF_THE_FILE.contains(&it.name.as_str())) {
        let lines = kept.entry(format!("{CALENDAR}#{}", line.name)).or_insert(json!([[], []]));
        if let Some(came) = lines[0].as_array_mut() {
            came.push(json!(line.text));
        }
    }
}

/// The lines that stood in the calendar around an event.
pub(super) fn calendar_lines(event: &Object) -> Vec<Line> {
    let kept = event.get(KEPT).filter(|_| !event.contains_key(POLICY));
    let kept = kept.and_then(Value::as_object).into_iter().flatten();
    let mut lines = Vec::new();
    for (key, value) in kept {
        let Some((CALENDAR, group)) = key.split_once('#') else { continue };
        let came = value.get(0).and_then(Value::as_array).into_iter().flatten();
        let came = came.filter_map(Value::as_str).filter(|line| is_line("", line));
        lines.extend(came.filter_map(Line::parse).filter(|it| it.name == group));
    }
    lines
}

/// What of it does not change when a program writes the event anew.
pub(super) fn lasting(kept: &Value) -> BTreeMap<&String, &Value> {
    let is_lasting = |key: &str| {
        let group = key.split_once('#').map_or(key, |it| it.1);
        key != WHOLE && !STAMPS.contains(&group)
    };
    kept.as_object().into_iter().flatten().filter(|it| is_lasting(it.0)).collect()
}

fn hash(groups: &Groups) -> String {
    let mut sha = Sha256::new();
    for ((place, group), lines) in groups {
        sha.update(json!([place, group, lines]).to_string());
    }
    hex::encode(&sha.finalize()[..8])
}

/// Stores in an event the lines that it would not be written with.
pub(super) fn keep(came: &Groups, event: &mut Object) {
    // That an occurrence came in a component of its own is seen by what is kept of it.
    let mut kept = Object::new();
    for (place, _) in came.keys().filter(|(place, _)| !place.is_empty() && !place.contains('/')) {
        kept.insert(format!("{place}#"), json!([[], []]));
    }
    event.insert(KEPT.into(), Value::Object(kept.clone()));
    let written = writing::event(event);
    let nothing = Vec::new();
    for key in came.keys().chain(written.keys()).collect::<BTreeSet<_>>() {
        let came = came.get(key).unwrap_or(&nothing);
        let written = written.get(key).unwrap_or(&nothing);
        // A component that came without a UID is written with the one that it was given.
        let is_new_uid = key.1 == "UID" && came.is_empty();
        if came != written && !is_new_uid {
            let lines = match key.1 == ATTACH {
                true => json!([without_files(came), without_files(written)]),
                false => json!([came, written]),
            };
            kept.insert(name(key), lines);
        }
    }
    kept.entry(CREATED).or_insert(json!([[], []]));
    kept.insert(WHOLE.into(), json!(hash(&written)));
    event.insert(KEPT.into(), Value::Object(kept));
}

/// Whether it is known how an event said when it was made, be it not at all.
pub(super) fn knows_created(event: &Object) -> bool {
    !event.contains_key(POLICY) && event.get(KEPT).is_some_and(|it| it.get(CREATED).is_some())
}

fn name((place, group): &(String, String)) -> String {
    format!("{place}#{group}")
}

/// The lines of an event: as they came in, where the same would be written now as then. Only those of some groups.
pub(super) fn restore(event: &Object, is_wanted: &dyn Fn(&str) -> bool) -> Groups {
    let written = writing::event(event);
    let Some(kept) = event.get(KEPT).and_then(Value::as_object) else { return written };
    let is_policy = event.contains_key(POLICY);
    let is_as_it_came = kept.get(WHOLE).and_then(Value::as_str) == Some(&*hash(&written));
    let places: BTreeSet<String> = written.keys().map(|(place, _)| place.clone()).collect();
    let mut groups = written;
    for (key, lines) in kept {
        let Some((place, group)) =
            key.split_once('#').filter(|it| !it.1.is_empty() && is_wanted(it.1))
        else {
            continue;
        };
        let is_stale = STAMPS.contains(&group) && !is_as_it_came;
        // An occurrence or an alarm that is gone takes what belongs to it with it.
        if is_stale
            || !places.contains(place)
            || is_policy && !groups::is_reminder_state(place, group)
        {
            continue;
        }
        let list = |at: usize| -> Option<Vec<String>> {
            let lines = lines.get(at)?.as_array()?.iter();
            lines.map(|line| line.as_str().map(str::to_owned)).collect()
        };
        let (Some(came), Some(before)) = (list(0), list(1)) else { continue };
        let key = (place.to_owned(), group.to_owned());
        let restored = |lines| match group == ATTACH {
            true => with_files(lines, groups.get(&key)),
            false => Some(lines),
        };
        let (Some(came), Some(before)) = (restored(came), restored(before)) else { continue };
        // Others may have written anything into the event: it must not end the component.
        if !came.iter().all(|line| is_line(group, line)) {
            continue;
        }
        let now = groups.remove(&key).unwrap_or_default();
        let agents = if group == "ATTENDEE" { schedule_agents(&came) } else { BTreeMap::new() };
        let mut lines = match (now == before, came.len() == before.len()) {
            (true, _) => came,
            (false, true) if group == "ATTENDEE" => {
                // An occurrence can list its attendees in another order than they are written in.
                let address = |line: &str| Line::parse(line).map(|line| line.value.to_lowercase());
                let mut came: BTreeMap<_, _> =
                    came.into_iter().map(|line| (address(&line), line)).collect();
                let restored = |line: String| {
                    came.remove(&address(&line)).filter(|_| before.contains(&line)).unwrap_or(line)
                };
                now.into_iter().map(restored).collect()
            }
            // Of a list, such as of links, what is as it was stays.
            (false, true) => now
                .into_iter()
                .map(|line| match before.iter().position(|it| *it == line) {
                    Some(place) => came[place].clone(),
                    None => line,
                })
                .collect(),
            (false, false) => now,
        };
        if !agents.is_empty() {
            lines.iter_mut().for_each(|line| restore_schedule_agent(line, &agents));
        }
        if !lines.is_empty() {
            groups.insert(key, lines);
        }
    }
    groups
}

/// Replaces each inline file with its hash, because the event's `links` already hold it.
fn without_files(lines: &[String]) -> Vec<String> {
    let shortened = |line: &String| match inline_file(line) {
        Some((head, data)) => format!("{head}:{FILE_MARK}{}", file_hash(data)),
        None => line.clone(),
    };
    lines.iter().map(shortened).collect()
}

/// Reverses [`without_files`] with the files in `written`. `None` if the event no longer has one of them.
fn with_files(lines: Vec<String>, written: Option<&Vec<String>>) -> Option<Vec<String>> {
    let files = written.into_iter().flatten().filter_map(|line| inline_file(line));
    let files: BTreeMap<String, &str> = files.map(|(_, data)| (file_hash(data), data)).collect();
    let restored = |line: String| match line.rsplit_once(FILE_MARK) {
        Some((head, hash)) if head.ends_with(':') => Some(format!("{head}{}", files.get(hash)?)),
        _ => Some(line),
    };
    lines.into_iter().map(restored).collect()
}

/// Splits an `ATTACH` line before its Base64 value, if that is long.
fn inline_file(line: &str) -> Option<(&str, &str)> {
    let (head, data) = line.rsplit_once(':')?;
    (data.len() > SMALL_FILE_BYTES_MAX && head.to_ascii_uppercase().contains("BASE64"))
        .then_some((head, data))
}

fn file_hash(data: &str) -> String {
    hex::encode(&Sha256::digest(data)[..16])
}

/// The `SCHEDULE-AGENT` of each attendee that has one, by lowercase URI.
fn schedule_agents(lines: &[String]) -> BTreeMap<String, String> {
    let agent = |line: Line| Some((line.value.to_lowercase(), line.param(AGENT)?.to_owned()));
    lines.iter().filter_map(|line| agent(Line::parse(line)?)).collect()
}

/// A rewritten line keeps the parameter. Otherwise an app's next upload would ask for an invitation.
fn restore_schedule_agent(text: &mut String, agents: &BTreeMap<String, String>) {
    if let Some(mut line) = Line::parse(text)
        && let Some(agent) = agents.get(&line.value.to_lowercase())
    {
        line.set(AGENT, agent);
        *text = line.text;
    }
}

fn is_line(group: &str, line: &str) -> bool {
    let parsed = Line::parse(line);
    let is_whole = !line.chars().any(|c| c == '\r' || c == '\n');
    let boundary = parsed.as_ref().is_some_and(|it| matches!(&*it.name, "BEGIN" | "END"));
    is_whole && parsed.is_some() && (!boundary || group.starts_with("BEGIN:"))
}

/// The order of lines that people are used to; all others follow, by name.
const ORDER: [&str; 12] = [
    "UID",
    "RECURRENCE-ID",
    "DTSTAMP",
    "CREATED",
    "LAST-MODIFIED",
    "SEQUENCE",
    "DTSTART",
    "DTEND",
    "RRULE",
    "RDATE",
    "EXDATE",
    "SUMMARY",
];

/// Puts the lines of an event together: the whole first, then its occurrences.
pub(super) fn components(event: &Object, groups: &Groups) -> Vec<Component> {
    let kind = Kind::of(event).component();
    let mut found: BTreeMap<&str, Component> = BTreeMap::new();
    for wants_alarms in [false, true] {
        let mut by_place: BTreeMap<&str, Vec<(&str, &Vec<String>)>> = BTreeMap::new();
        for ((place, group), lines) in groups {
            if place.contains("/alerts/") == wants_alarms {
                by_place.entry(place).or_default().push((group, lines));
            }
        }
        for (place, mut all) in by_place {
            let rank = |group: &str| {
                let known = ORDER.iter().position(|it| *it == group).unwrap_or(ORDER.len());
                (group.starts_with("BEGIN:"), known)
            };
            all.sort_by_key(|(group, _)| rank(group));
            let mut component = Component::new(if wants_alarms { "VALARM" } else { kind });
            for (group, lines) in all {
                if group.starts_with("BEGIN:") {
                    let (inside, _) = lines::components(lines.join("\n").as_bytes());
                    component.components.extend(inside);
                } else {
                    component.lines.extend(lines.iter().filter_map(|line| Line::parse(line)));
                }
            }
            match place.split_once("/alerts/") {
                None => drop(found.insert(place, component)),
                Some((of, _)) => {
                    if let Some(of) = found.get_mut(of) {
                        of.components.push(component);
                    }
                }
            }
        }
    }
    found.into_values().collect()
}
