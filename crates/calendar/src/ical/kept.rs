//! Preserves original iCalendar lines, for lossless round trips.
//!
//! An imported event keeps the lines that Fasti would not generate identically: unknown properties and parameters, and
//! known ones in a different form. Each group of lines (see `groups`) is stored with a record of the output that Fasti
//! would have generated at import. While that output stays the same, an export uses the original lines. An edit
//! therefore rewrites only the groups that it changes, and each group merges independently.
//!
//! The [`KEPT`] member maps `place#group` to `[original lines, generated lines]`. `place` is empty for the main
//! component, a recurrence ID for an override, and ends in `/alerts/ID` for an alarm:
//!
//! ```json
//! {"#SUMMARY": [["SUMMARY;LANGUAGE=de:Treffen"], ["SUMMARY:Treffen"]], "#X-COLOR": [["X-COLOR:red"], []]}
//! ```

use std::collections::BTreeMap;

use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

use super::groups::{self, Groups, KEPT, Pair};
use super::lines::{self, Component, Line};
use super::reading;
use super::values::Clock;
use super::writing;
use super::zones::Zones;
use crate::{Kind, Object};

/// The key for the hash of all generated lines at import, which shows whether the event was edited since.
const WHOLE: &str = "whole";
/// This key is stored even if the file has no `CREATED` line. Otherwise an export would state the time of the import.
const CREATED: &str = "#CREATED";
/// The member that marks a policy. Apps must show only a policy's approved content, and any editor can store any
/// preserved line, so a policy's lines are not restored, except for the state of reminders.
const POLICY: &str = "fasti:policy";
/// The groups that become outdated with any edit.
const STAMPS: [&str; 2] = ["DTSTAMP", "LAST-MODIFIED"];

const ATTACH: &str = "ATTACH";
/// Starts the hash that stands for an inline file in a preserved line.
const FILE_PREFIX: &str = "#fasti-file-";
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
    let alarms = reading::alerts::alarms(component);
    for alarm in &alarms {
        add(groups, &groups::component_path(place, &alarm.id), alarm.component);
    }

    // Any other nested component is preserved whole, in a group such as `BEGIN:VLOCATION`.
    let is_alarm =
        |inner: &Component| alarms.iter().any(|alarm| std::ptr::eq(alarm.component, inner));
    for other in component.components.iter().filter(|inner| !is_alarm(inner)) {
        let key = (place.to_owned(), format!("BEGIN:{}", other.name));
        groups.entry(key).or_default().extend(other.texts());
    }
}

/// The place of lines that stand in the calendar around an event.
const CALENDAR: &str = "calendar";
/// The calendar's properties that describe the file instead of its content.
const OF_THE_FILE: [&str; 4] = ["VERSION", "PRODID", "CALSCALE", "METHOD"];

/// Keeps the lines that stand in the calendar around an event.
pub(super) fn keep_calendar(event: &mut Object, calendar: &Component) {
    let Some(kept) = event.get_mut(KEPT).and_then(Value::as_object_mut) else { return };
    if calendar.name != "VCALENDAR" {
        return;
    }
    for line in calendar.lines.iter().filter(|line| !OF_THE_FILE.contains(&line.name.as_str())) {
        let lines = kept.entry(format!("{CALENDAR}#{}", line.name)).or_insert(json!([[], []]));
        if let Some(original) = lines[0].as_array_mut() {
            original.push(json!(line.text));
        }
    }
}

/// The lines that stood in the calendar around an event.
pub(super) fn calendar_lines(event: &Object) -> Vec<Line> {
    if event.contains_key(POLICY) {
        return Vec::new();
    }
    let kept = event.get(KEPT).and_then(Value::as_object).into_iter().flatten();
    let mut lines = Vec::new();
    for (key, value) in kept {
        let Some((CALENDAR, group)) = key.split_once('#') else { continue };
        let original = value.get(0).and_then(Value::as_array).into_iter().flatten();
        let original = original.filter_map(Value::as_str).filter(|line| is_line("", line));
        lines.extend(original.filter_map(Line::parse).filter(|line| line.name == group));
    }
    lines
}

/// The preserved entries that stay the same when a program saves the event without changes.
pub(super) fn lasting(kept: &Value) -> BTreeMap<&String, &Value> {
    let is_lasting = |key: &str| {
        let group = key.split_once('#').map_or(key, |(_, group)| group);
        key != WHOLE && !STAMPS.contains(&group)
    };
    kept.as_object().into_iter().flatten().filter(|(key, _)| is_lasting(key)).collect()
}

fn hash(groups: &Groups) -> String {
    let mut sha = Sha256::new();
    let mut json = Vec::new();
    for ((place, group), lines) in groups {
        json.clear();
        // Writing texts to memory cannot fail.
        let _ = serde_json::to_writer(&mut json, &(place, group, lines));
        sha.update(&json);
    }
    hex::encode(&sha.finalize()[..8])
}

/// Stores in the event each original group that differs from the generated one.
pub(super) fn keep(original: &Groups, event: &mut Object) {
    // An empty entry records that an occurrence had a component of its own.
    let mut kept = Object::new();
    let is_occurrence = |place: &str| !place.is_empty() && !place.contains('/');
    for (place, _) in original.keys().filter(|(place, _)| is_occurrence(place)) {
        kept.insert(format!("{place}#"), json!([[], []]));
    }
    event.insert(KEPT.into(), Value::Object(kept.clone()));

    // Those entries are stored first, because they decide which overrides the writer gives a component.
    let generated = writing::event(event);
    for Pair { key, lines: [original, generated] } in groups::pairs(original, &generated) {
        let (_, group) = key;
        // A component that came without a UID is written with the one that it was given.
        let is_new_uid = group == "UID" && original.is_empty();
        if original != generated && !is_new_uid {
            let lines = match group == ATTACH {
                true => json!([without_files(original), without_files(generated)]),
                false => json!([original, generated]),
            };
            kept.insert(name(key), lines);
        }
    }

    kept.entry(CREATED).or_insert(json!([[], []]));
    kept.insert(WHOLE.into(), json!(hash(&generated)));
    event.insert(KEPT.into(), Value::Object(kept));
}

/// Whether the preserved lines decide `CREATED`, even if only by its absence.
pub(super) fn knows_created(event: &Object) -> bool {
    !event.contains_key(POLICY) && event.get(KEPT).is_some_and(|kept| kept.get(CREATED).is_some())
}

fn name((place, group): &(String, String)) -> String {
    format!("{place}#{group}")
}

/// The lines of an event. The groups that `is_wanted` accepts get their original lines, unless they were edited.
pub(super) fn restore(event: &Object, is_wanted: &dyn Fn(&str) -> bool) -> Groups {
    let mut groups = writing::event(event);
    let Some(kept) = event.get(KEPT).and_then(Value::as_object) else { return groups };
    let is_policy = event.contains_key(POLICY);
    let is_unedited = kept.get(WHOLE).and_then(Value::as_str) == Some(&*hash(&groups));
    let places = groups::places(&groups);

    for (key, entry) in kept {
        let Some((place, group)) = key.split_once('#') else { continue };
        if group.is_empty() || !is_wanted(group) {
            continue;
        }
        let is_stale = STAMPS.contains(&group) && !is_unedited;
        let is_component_removed = places.binary_search_by_key(&place, String::as_str).is_err();
        let is_unapproved = is_policy && !groups::is_reminder_state(place, group);
        if is_stale || is_component_removed || is_unapproved {
            continue;
        }

        let key = (place.to_owned(), group.to_owned());
        let Some(preserved) = Preserved::parse(group, entry, groups.get(&key)) else { continue };
        let current = groups.remove(&key).unwrap_or_default();
        let lines = preserved.restore(group, current);
        if !lines.is_empty() {
            groups.insert(key, lines);
        }
    }
    groups
}

/// One entry of [`KEPT`].
struct Preserved {
    /// The group's lines in the imported file.
    original: Vec<String>,
    /// The lines that Fasti would have generated for them at import.
    generated: Vec<String>,
}

impl Preserved {
    /// `None` if the entry is unusable. `current` are the lines that Fasti generates now, which hold the inline files.
    fn parse(group: &str, entry: &Value, current: Option<&Vec<String>>) -> Option<Self> {
        let mut original = strings(entry.get(0)?)?;
        let mut generated = strings(entry.get(1)?)?;
        if group == ATTACH {
            original = with_files(original, current)?;
            generated = with_files(generated, current)?;
        }

        // Any editor can store any text here, and it must not end the component.
        let is_safe = original.iter().all(|line| is_line(group, line));
        is_safe.then_some(Self { original, generated })
    }

    /// The lines to export instead of `current`, which Fasti generates now.
    fn restore(self, group: &str, current: Vec<String>) -> Vec<String> {
        let is_attendees = group == "ATTENDEE";
        let agents = if is_attendees { schedule_agents(&self.original) } else { BTreeMap::new() };

        let mut lines = if current == self.generated {
            self.original
        } else if self.original.len() != self.generated.len() {
            // The lines cannot be paired, so an edit replaces the whole group.
            current
        } else if is_attendees {
            self.restore_by_address(current)
        } else {
            self.restore_by_position(current)
        };
        if !agents.is_empty() {
            lines.iter_mut().for_each(|line| restore_schedule_agent(line, &agents));
        }
        lines
    }

    /// Restores the unedited attendees. An occurrence may list them in another order than Fasti generates.
    fn restore_by_address(self, current: Vec<String>) -> Vec<String> {
        let address = |line: &str| lines::split(line).map(|line| line.value().to_lowercase());
        let mut originals: BTreeMap<_, _> =
            self.original.into_iter().map(|line| (address(&line), line)).collect();
        let restored = |line: String| match originals.remove(&address(&line)) {
            Some(original) if self.generated.contains(&line) => original,
            _ => line,
        };
        current.into_iter().map(restored).collect()
    }

    /// Restores the unedited items of a list, such as the links.
    fn restore_by_position(&self, current: Vec<String>) -> Vec<String> {
        let restored = |line: String| match self.generated.iter().position(|old| *old == line) {
            Some(index) => self.original[index].clone(),
            None => line,
        };
        current.into_iter().map(restored).collect()
    }
}

fn strings(list: &Value) -> Option<Vec<String>> {
    list.as_array()?.iter().map(|line| line.as_str().map(str::to_owned)).collect()
}

/// Replaces each inline file with its hash, because the event's `links` already hold it.
fn without_files(lines: &[String]) -> Vec<String> {
    let shortened = |line: &String| match inline_file(line) {
        Some((head, data)) => format!("{head}:{FILE_PREFIX}{}", file_hash(data)),
        None => line.clone(),
    };
    lines.iter().map(shortened).collect()
}

/// Reverses [`without_files`] with the files in `generated`. `None` if the event no longer has one of them.
fn with_files(lines: Vec<String>, generated: Option<&Vec<String>>) -> Option<Vec<String>> {
    let files = generated.into_iter().flatten().filter_map(|line| inline_file(line));
    let files: BTreeMap<String, &str> = files.map(|(_, data)| (file_hash(data), data)).collect();
    let restored = |line: String| match line.rsplit_once(FILE_PREFIX) {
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
    let candidates = lines.iter().filter(|line| line.to_ascii_uppercase().contains(AGENT));
    candidates.filter_map(|line| agent(Line::parse(line)?)).collect()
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

/// Whether a text is exactly one content line. Only the group of a nested component may contain BEGIN and END.
fn is_line(group: &str, line: &str) -> bool {
    let Some(parts) = lines::split(line) else { return false };
    let is_whole = !line.contains('\r') && !line.contains('\n');
    let name = parts.name();
    let is_boundary = name.eq_ignore_ascii_case("BEGIN") || name.eq_ignore_ascii_case("END");
    let is_nested_component = group.starts_with("BEGIN:");
    let is_stray_boundary = is_boundary && !is_nested_component;
    is_whole && !is_stray_boundary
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

/// The key that sorts a component's groups. Nested components come last.
fn order(group: &str) -> (bool, usize, &str) {
    let rank = ORDER.iter().position(|known| *known == group).unwrap_or(ORDER.len());
    (group.starts_with("BEGIN:"), rank, group)
}

/// Adds the lines of a group to an assembled component, in the position that [`components`] gives that group.
pub(super) fn insert(component: &mut Component, group: &str, lines: impl Iterator<Item = Line>) {
    let own = order(group);
    let is_later = |line: &Line| order(groups::group(&line.name)) > own;
    let at = component.lines.iter().position(is_later).unwrap_or(component.lines.len());
    component.lines.splice(at..at, lines);
}

/// Assembles an event's components: the main one first, and then its overrides.
pub(super) fn components(event: &Object, groups: &Groups) -> Vec<Component> {
    let kind = Kind::of(event).component();
    let mut by_place: BTreeMap<&str, Vec<(&str, &Vec<String>)>> = BTreeMap::new();
    for ((place, group), lines) in groups {
        by_place.entry(place).or_default().push((group, lines));
    }

    // An alarm's place begins with that of its parent, so the parent comes first.
    let mut found: BTreeMap<&str, Component> = BTreeMap::new();
    for (place, own_groups) in by_place {
        match place.split_once("/alerts/") {
            None => {
                found.insert(place, assemble(kind, own_groups));
            }
            Some((parent, _)) => {
                if let Some(parent) = found.get_mut(parent) {
                    parent.components.push(assemble("VALARM", own_groups));
                }
            }
        }
    }
    found.into_values().collect()
}

fn assemble(name: &str, mut groups: Vec<(&str, &Vec<String>)>) -> Component {
    groups.sort_by_cached_key(|&(group, _)| order(group));

    let mut component = Component::new(name);
    component.lines.reserve(groups.iter().map(|(_, lines)| lines.len()).sum());
    for (group, lines) in groups {
        if group.starts_with("BEGIN:") {
            let (nested, _) = lines::components(lines.join("\n").as_bytes());
            component.components.extend(nested);
        } else {
            component.lines.extend(lines.iter().filter_map(|line| Line::parse(line)));
        }
    }
    component
}
