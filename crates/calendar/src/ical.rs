//! Converts between iCalendar (RFC 5545) and JSCalendar (RFC 8984). Start with [`read`] and [`write()`].
//!
//! Properties that both formats have are mapped. Other iCalendar lines are preserved in the event's [`KEPT`] member,
//! and other JSCalendar members are written as `JSPROP` lines, so a round trip in either direction loses no data.
//! Vendor conventions and common mistakes are rewritten as standard lines on import.

// Reading: `lines` parses the syntax, `families` groups the components into events, `dialects` corrects their lines,
// `reading` converts them, and `kept` preserves the lines that the conversion would lose. `entries` runs those steps.
// Writing: `writing` generates `Groups` of related lines, `kept` replaces the unedited groups with the preserved ones,
// and this file adds `JSPROP` lines, timestamps and zone definitions.
mod dialects;
pub(crate) mod dropped;
mod entries;
mod families;
#[doc(hidden)]
pub mod formatted;
mod groups;
mod kept;
mod limits;
mod lines;
mod reading;
mod strict;
mod values;
mod writing;
mod zones;

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::sync::Arc;

use jiff::Timestamp;
use jiff::civil::DateTime;
use serde_json::{Value, json};

use self::groups::Groups;
use self::zones::{Stored, StoredCache, Zones};
use crate::encoding::{is_direction_control, undisguised};
use crate::{Object, Zone};

pub use self::lines::{Component, Line};

pub(crate) use self::entries::read_entries_to;
pub use self::entries::{Depth, Entry, ReadOptions, Report, read_entries};
pub use self::families::{NO_UID, fingerprint};
pub use self::limits::{EVENT_WEIGHT_MAX, ZONE_NAME_BYTES_MAX, line_count, weight};
pub use self::reading::properties::{attachment_id, participant_id};
pub use self::strict::strict_form;

pub use self::groups::KEPT;
pub use crate::object::occurrence_of_lines;

/// The events and errors from reading a file.
#[derive(Clone, Debug, Default)]
pub struct Contents {
    /// The events, tasks and journal entries, each with the number of its first line.
    pub events: Vec<(usize, Object)>,
    /// The parts that could not be read.
    pub problems: Vec<Problem>,
}

/// A line or component that could not be read.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("line {line}: {reason}")]
pub struct Problem {
    /// The number of its first line, counted from 1.
    pub line: usize,
    /// The error message.
    pub reason: String,
    /// Whether it is about an RRULE that is no valid rule.
    pub is_invalid_rule: bool,
}

impl Problem {
    fn new(line: usize, reason: String) -> Self {
        Self { line, reason, is_invalid_rule: false }
    }
}

/// The members that the node derives, which are not part of the event's content.
const DERIVED: [&str; 4] = ["uid", "created", "updated", KEPT];

/// The property for a JSCalendar member that iCalendar cannot express, as in `JSPROP;JSPTR=locale:"de"`.
const JSPROP: &str = "JSPROP";

/// Reads an iCalendar file. Unreadable parts are skipped and listed in [`Contents::problems`].
pub fn read(file: &[u8]) -> Contents {
    let mut events = Vec::new();
    let problems = read_each(file, |line, event| {
        events.push((line, event));
        true
    });
    Contents { events, problems }
}

/// Like [`read`], but converts one event at a time instead of collecting them. Returns the problems.
///
/// `take` receives the number of each event's first line and the event, and returns false to stop.
pub fn read_each(file: &[u8], take: impl FnMut(usize, Object) -> bool) -> Vec<Problem> {
    let (components, problems) = parse(file);
    read_components(&components, problems, take)
}

/// Parses a file's syntax. Returns its top-level components, and the lines that are invalid.
pub fn parse(file: &[u8]) -> (Vec<Component>, Vec<Problem>) {
    let (components, invalid) = lines::components(file);
    let problems = invalid.into_iter().map(|line| Problem::new(line.at, line.reason));
    (components, problems.collect())
}

/// Like [`read`], for components from [`parse`], which the caller may have inspected or changed.
pub fn read_parsed(components: &[Component]) -> Contents {
    let mut events = Vec::new();
    let problems = read_components(components, Vec::new(), |line, event| {
        events.push((line, event));
        true
    });
    Contents { events, problems }
}

fn read_components(
    components: &[Component],
    mut problems: Vec<Problem>,
    mut take: impl FnMut(usize, Object) -> bool,
) -> Vec<Problem> {
    let report =
        read_entries(components, &ReadOptions::default(), |entry| take(entry.line, entry.event));
    problems.extend(report.problems);
    problems.sort_by_key(|problem| problem.line);
    problems
}

/// Converts one event's components, and preserves the lines that Fasti would write differently.
fn read_event(
    uid: &str,
    main: &Component,
    overrides: &[&Component],
    zones: &Zones<'_>,
    depth: Depth,
    problems: &mut Vec<Problem>,
) -> Result<Object, Problem> {
    let mut event = Object::new();
    event.insert("uid".into(), json!(uid));

    if depth == Depth::Identity && is_plain(uid, main, overrides) {
        event.extend(reading::title_and_times(main, zones)?);
        return Ok(event);
    }

    let read = reading::event(main, overrides, zones, problems)?;
    let clock = writing::clock(&read);
    event.extend(read);
    apply_json_members(&mut event, main);
    if depth == Depth::Identity {
        return Ok(event);
    }

    let mut original = kept::groups_of(main, overrides, &clock, zones);
    original.remove(&(String::new(), JSPROP.to_owned()));
    kept::keep(&original, &mut event);
    Ok(event)
}

/// Whether an event has a UID of its own and one occurrence, and no `JSPROP` line that could replace its title or times.
fn is_plain(uid: &str, main: &Component, overrides: &[&Component]) -> bool {
    const SPECIAL: [&str; 4] = ["RRULE", "RDATE", "RECURRENCE-ID", JSPROP];

    let has_special_line = main.lines.iter().any(|line| SPECIAL.contains(&line.name.as_str()));
    !uid.ends_with(NO_UID) && overrides.is_empty() && !has_special_line
}

/// Applies the members in `JSPROP` lines, except those whose standard lines were edited after the export.
///
/// For example, an event with two locations is exported with the first in `LOCATION` and both in `JSPROP`. If an app
/// then changes `LOCATION`, the `JSPROP` line is outdated and is ignored.
fn apply_json_members(event: &mut Object, main: &Component) {
    let members = json_members(main);
    if members.is_empty() {
        return;
    }

    let mut with_members = event.clone();
    for (name, value) in &members {
        set(&mut with_members, name, value.clone());
    }
    let if_unedited = read_back(&with_members);
    for (name, value) in members {
        if if_unedited.get(&name) == event.get(&name) {
            set(event, &name, value);
        }
    }
}

fn json_members(main: &Component) -> Object {
    let mut members = Object::new();
    for line in main.lines_of(JSPROP) {
        let name = line.param("JSPTR").unwrap_or_default().to_owned();
        if let Ok(value) = serde_json::from_str(&values::text(&line.value))
            && !name.is_empty()
            && !DERIVED.contains(&&*name)
        {
            members.insert(name, value);
        }
    }
    members
}

/// Sets a member, or removes it if the value is null.
fn set(event: &mut Object, name: &str, value: Value) {
    match value {
        Value::Null => drop(event.shift_remove(name)),
        value => drop(event.insert(name.to_owned(), value)),
    }
}

/// The event after a round trip through iCalendar without `JSPROP` lines.
fn read_back(event: &Object) -> Object {
    lines_of(event, &StoredCache::default().of(event)).as_read
}

/// An event's standard lines, with its timestamps.
struct Export {
    /// The main component, and then its overrides.
    components: Vec<Component>,
    /// The event that a reader would get from `components`.
    as_read: Object,
    /// The members in which `as_read` differs from the event, except derived ones.
    altered: BTreeSet<String>,
}

impl Export {
    /// `is_wanted` selects the groups that get their preserved lines.
    fn new(event: &Object, own_zones: &[Arc<Stored>], is_wanted: &dyn Fn(&str) -> bool) -> Self {
        let mut groups = kept::restore(event, is_wanted);
        add_timestamps(&mut groups, event);
        let components = exported(event, &groups);
        let as_read = read_exported(event, &components, own_zones);

        let differing = event.iter().filter(|(name, value)| as_read.get(*name) != Some(*value));
        let added = as_read.keys().filter(|name| !event.contains_key(*name));
        let names = differing.map(|(name, _)| name).chain(added);
        let altered = names.filter(|name| !DERIVED.contains(&name.as_str())).cloned().collect();
        Self { components, as_read, altered }
    }
}

/// Chooses the lines to export for an event.
///
/// Preserved lines are used unless they contradict the event. Any editor can store any preserved line, which only
/// calendar apps would show.
fn lines_of(event: &Object, own_zones: &[Arc<Stored>]) -> Export {
    let original = Export::new(event, own_zones, &|_| true);
    // No standard line maps to a vendor's member, such as `fasti:calendar`.
    let is_standard_altered = original.altered.iter().any(|name| !name.contains(':'));
    if !is_standard_altered || !event.contains_key(KEPT) {
        return original;
    }

    // `X-` properties map to no member, so they cannot be the cause.
    let generated = Export::new(event, own_zones, &|group| group.starts_with("X-"));
    let repairs_a_member = !original.altered.is_subset(&generated.altered);
    if repairs_a_member { generated } else { original }
}

/// The event that a reader would get from these components. `own_zones` are the definitions in its `timeZones`.
fn read_exported(event: &Object, components: &[Component], own_zones: &[Arc<Stored>]) -> Object {
    let zones = Zones::of_stored(own_zones, dropped::zones(event));
    let Some((main, overrides)) = components.split_first() else { return Object::new() };
    let overrides: Vec<&Component> = overrides.iter().collect();
    reading::event(main, &overrides, &zones, &mut Vec::new()).unwrap_or_default()
}

/// A VCALENDAR with an event's lines as they came in, even those that were not understood.
pub(crate) fn preserved(event: &Object) -> Component {
    let components = kept::components(event, &kept::restore(event, &|_| true));
    let mut calendar = Component::new("VCALENDAR");
    let own_zones = StoredCache::default().of(event);
    let start = first_time(event).unwrap_or(ANY_EVENT);
    let definitions = definitions(start, &components, &own_zones, &mut BTreeSet::new());
    calendar.components = definitions.into_iter().map(Cow::into_owned).collect();
    calendar.components.extend(components);
    calendar
}

/// The time of an event's last change, as an export would state it.
pub fn modified(event: &Object) -> Option<Timestamp> {
    let stamps = kept::restore(event, &|group| matches!(group, "DTSTAMP" | "LAST-MODIFIED"));
    let original = kept::components(event, &stamps).first().and_then(entries::modified);
    original.or_else(|| event.get("updated")?.as_str()?.parse().ok())
}

/// The IANA name for a TZID without a definition.
pub(crate) fn iana_name(tzid: &str) -> Option<String> {
    zones::by_any_name(tzid).map(|(name, _)| name)
}

/// Like [`parse`], but does not report invalid lines.
pub fn components_of(file: &[u8]) -> Vec<Component> {
    lines::components(file).0
}

/// The zone that a VTIMEZONE defines, or `None` if it cannot be resolved.
///
/// An IANA zone is used instead of the definition if `X-LIC-LOCATION` names it, or if the TZID does so unambiguously,
/// as `Europe/Berlin` does. A TZID such as `EST` keeps its definition, because files define such names differently.
pub fn zone(definition: &Component) -> Option<Zone> {
    let name = definition.line("TZID")?.value.trim();
    Zones::of(std::iter::once(definition)).find(name).map(|named| named.zone)
}

/// The recurrence ID of each component in `calendar`, which is the iCalendar form of `event`. It is `None` for the
/// series' main component and for time zones.
pub fn recurrence_ids(event: &Object, calendar: &Component) -> Vec<Option<String>> {
    let clock = writing::clock(event);
    let zones = Zones::of(calendar.components.iter());
    calendar
        .components
        .iter()
        .map(|component| reading::recurrence_id(component, &clock, &zones))
        .collect()
}

/// The event after a round trip through iCalendar, or an empty object if it cannot be read back.
pub fn as_read(event: &Object) -> Object {
    let file = read(write(std::slice::from_ref(event)).as_bytes());
    file.events.into_iter().next().map(|(_, event)| event).unwrap_or_default()
}

/// The members that another program changed between two readings of an event.
///
/// It ignores derived members, modification times, and members that the program dropped because it does not support
/// `JSPROP`.
pub fn changed<'a>(before: &'a Object, after: &'a Object) -> BTreeSet<&'a str> {
    let without_json = read_back(before);
    let is_changed = |name: &&str| {
        let (was, is) = (before.get(*name), after.get(*name));
        match *name {
            KEPT => was.map(kept::lasting) != is.map(kept::lasting),
            name => !DERIVED.contains(&name) && was != is && is != without_json.get(name),
        }
    };
    before.keys().chain(after.keys()).map(String::as_str).filter(is_changed).collect()
}

/// Whether this is a policy's all-day event, which is exported as free time (`TRANSP:TRANSPARENT`). That status is not
/// stored in the event, so the digests that approvals sign do not change.
pub fn is_always_free(event: &Object) -> bool {
    event.contains_key("fasti:policy")
        && event.get("showWithoutTime").is_some_and(|value| *value == true)
        && crate::Kind::of(event) == crate::Kind::Event
}

/// Returns one iCalendar file with these events, tasks and journal entries.
pub fn write(events: &[Object]) -> String {
    let mut text = String::new();
    let mut survey = Survey::default();
    events.iter().for_each(|event| survey.add(event));
    let mut writer = survey.begin(&mut text);
    events.iter().for_each(|event| writer.add(event, &mut text));
    writer.end(&mut text);
    text
}

/// The facts about all of a file's events that its start depends on. With them, a [`Writer`] gives the same text as [`write()`].
#[derive(Debug, Default)]
pub struct Survey {
    has_events: bool,
    /// The lines that stood in the calendar around the file's only event. Empty if it has several.
    calendar_lines: Vec<Line>,
    earliest: Option<DateTime>,
}

impl Survey {
    /// Whether [`Self::add`] reads this member of the next event. A caller need not parse the others.
    pub fn reads(&self, member: &str) -> bool {
        !self.has_events || FIRST_TIMES.contains(&member)
    }

    /// Notes one of the file's events.
    pub fn add(&mut self, event: &Object) {
        self.calendar_lines =
            if self.has_events { Vec::new() } else { kept::calendar_lines(event) };
        self.has_events = true;
        self.earliest = self.earliest.into_iter().chain(first_time(event)).min();
    }

    /// Writes the start of the file to `out`.
    pub fn begin(self, out: &mut String) -> Writer {
        Writer::with(self.calendar_lines, self.earliest.unwrap_or(ANY_EVENT), out)
    }
}

/// The time from which zones are defined if a file's earliest event is unknown. Definitions begin a year before it.
const ANY_EVENT: DateTime = DateTime::constant(1971, 1, 3, 0, 0, 0, 0);

/// Writes an iCalendar file one event at a time, so that the events need not all be in memory.
#[derive(Debug)]
pub struct Writer {
    /// The zones that are already defined. Each definition precedes the first event that uses it.
    zones: BTreeSet<String>,
    /// A zone is defined once, so its definition must also cover the earlier events that follow in the file.
    earliest: DateTime,
    own_zones: StoredCache,
}

impl Writer {
    /// Writes the start of a file to `out`. `properties` are the calendar's own, as names and unescaped text values.
    pub fn begin(properties: &[(&str, &str)], out: &mut String) -> Self {
        let lines =
            properties.iter().map(|(name, text)| Line::new(name, &[], &values::escaped(text)));
        Self::with(lines.collect(), ANY_EVENT, out)
    }

    fn with(lines: Vec<Line>, earliest: DateTime, out: &mut String) -> Self {
        let mut calendar = Component::new("VCALENDAR");
        calendar.put("VERSION", "2.0");
        calendar.put("PRODID", "-//Fasti//Fasti//EN");
        calendar.lines.extend(lines);
        calendar.write(out);
        out.truncate(out.len() - END.len());
        Self { zones: BTreeSet::new(), earliest, own_zones: StoredCache::default() }
    }

    /// Appends an event, task or journal entry to `out`, after any zone definitions that it needs and the file lacks.
    pub fn add(&mut self, event: &Object, out: &mut String) {
        let free = is_always_free(event).then(|| {
            let mut event = event.clone();
            event.insert("freeBusyStatus".into(), "free".into());
            event
        });
        let event = free.as_ref().unwrap_or(event);
        let own_zones = self.own_zones.of(event);
        let components = components(event, &own_zones);
        let start = first_time(event).map_or(self.earliest, |own| own.min(self.earliest));
        let definitions = definitions(start, &components, &own_zones, &mut self.zones);
        definitions
            .iter()
            .map(Cow::as_ref)
            .chain(&components)
            .for_each(|component| component.write(out));
    }

    /// Appends the closing `END:VCALENDAR` line to `out`.
    pub fn end(&self, out: &mut String) {
        out.push_str(END);
    }
}

const END: &str = "END:VCALENDAR\r\n";

/// The components to export for an event: the main one, and then its overrides.
fn components(event: &Object, own_zones: &[Arc<Stored>]) -> Vec<Component> {
    let Export { mut components, altered, .. } = lines_of(event, own_zones);
    if let Some(main) = components.first_mut() {
        kept::insert(main, JSPROP, altered.iter().map(|name| json_line(event, name)));
    }
    components
}

/// The `JSPROP` line for a member that the standard lines do not convey.
fn json_line(event: &Object, name: &str) -> Line {
    let json = event.get(name).unwrap_or(&Value::Null).to_string();
    Line::new(JSPROP, &[("JSPTR", name)], &values::escaped(&json))
}

/// Adds the missing timestamps to each component except alarms.
fn add_timestamps(groups: &mut Groups, event: &Object) {
    let stamp = |member: &str| writing::utc_time(event.get(member)?.as_str()?);
    let updated = stamp("updated");
    let created = if kept::knows_created(event) { None } else { stamp("created") };
    let stamps = [
        // This property is required (RFC 5545, section 3.6.1).
        ("DTSTAMP", updated.as_deref().or(Some("19700101T000000Z"))),
        ("LAST-MODIFIED", updated.as_deref()),
        ("CREATED", created.as_deref()),
    ];

    for place in groups::places(groups).into_iter().filter(|place| !place.contains("/alerts/")) {
        for (name, value) in stamps {
            let Some(value) = value else { continue };
            let key = (place.clone(), name.to_owned());
            groups.entry(key).or_insert_with(|| vec![Line::text_of(name, &[], value)]);
        }
    }
}

/// The components as other programs get them. The event keeps its original file names, which `JSPROP` carries if necessary.
fn exported(event: &Object, groups: &Groups) -> Vec<Component> {
    let mut components = kept::components(event, groups);
    components.iter_mut().for_each(undisguise_attachments);
    components
}

/// Covers every parameter, because apps also take the name from `X-FILENAME`, `X-APPLE-FILENAME` or `X-LABEL`.
fn undisguise_attachments(component: &mut Component) {
    for line in component.lines.iter_mut().filter(|line| line.name == "ATTACH") {
        let head = line.text.strip_suffix(line.value.as_str()).unwrap_or_default();
        if head.contains(is_direction_control)
            && let Some(plain) = Line::parse(&format!("{}{}", undisguised(head), line.value))
        {
            *line = plain;
        }
    }
    component.components.iter_mut().for_each(undisguise_attachments);
}

/// The members that can hold an event's first time: its start, or else a task's due time.
const FIRST_TIMES: [&str; 2] = ["start", "due"];

/// The local start of an event, or else a task's due time.
fn first_time(event: &Object) -> Option<DateTime> {
    values::parse_local(FIRST_TIMES.iter().find_map(|name| event.get(*name))?.as_str()?)
}

/// The definitions of the zones that these components use, from `start` on. Skips the names in `written`, and adds the
/// others to it.
fn definitions<'a>(
    start: DateTime,
    components: &[Component],
    own_zones: &'a [Arc<Stored>],
    written: &mut BTreeSet<String>,
) -> Vec<Cow<'a, Component>> {
    let mut found = Vec::new();
    // Timestamps are in UTC, whatever zone they name.
    let is_time = |line: &&Line| !matches!(line.name.as_str(), "DTSTAMP" | "LAST-MODIFIED");
    let lines = components.iter().flat_map(|component| &component.lines).filter(is_time);
    for name in lines.filter_map(Line::tzid) {
        if !written.insert(name.clone()) {
            continue;
        }
        found.extend(match own_zones.iter().find(|zone| zone.has_name(&name)) {
            Some(own) => Some(Cow::Borrowed(&own.component)),
            None => zones::definition_of(&name, start).map(Cow::Owned),
        });
    }
    found
}
