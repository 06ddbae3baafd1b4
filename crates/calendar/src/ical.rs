//! Converts between iCalendar (RFC 5545) and JSCalendar (RFC 8984). Start with [`read`] and [`write()`].
//!
//! Properties that both formats have are mapped. Other iCalendar lines are preserved in the event's [`KEPT`] member,
//! and other JSCalendar members are written as `JSPROP` lines, so a round trip in either direction loses no data.
//! Vendor conventions and common mistakes are rewritten as standard lines on import.

mod dialects;
pub(crate) mod dropped;
mod entries;
mod families;
#[doc(hidden)]
pub mod formatted;
mod groups;
mod kept;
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

pub use self::entries::{Entry, ReadOptions, Report, read_entries};
pub use self::families::{NO_UID, fingerprint};
pub use self::reading::{attachment_id, participant_id};
pub use self::strict::strict_form;

pub use self::groups::KEPT;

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
}

/// Members that are not the event's own: who keeps it derives them.
const DERIVED: [&str; 4] = ["uid", "created", "updated", KEPT];

/// A property for a member of JSCalendar that has no other form, with the member's name and its value in JSON.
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
    let problems = invalid.into_iter().map(|line| Problem { line: line.at, reason: line.reason });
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
    problems.sort_by_key(|it| it.line);
    problems
}

fn read_event(
    uid: &str,
    main: &Component,
    overrides: &[&Component],
    zones: &Zones<'_>,
    problems: &mut Vec<Problem>,
) -> Result<Object, Problem> {
    let mut event = Object::new();
    event.insert("uid".into(), json!(uid));
    let read = reading::event(main, overrides, zones, problems)?;
    let clock = writing::clock(&read);
    event.extend(read);
    take_members(&mut event, main);
    let mut came = kept::groups_of(main, overrides, &clock, zones);
    came.remove(&(String::new(), JSPROP.to_owned()));
    kept::keep(&came, &mut event);
    Ok(event)
}

/// Takes the members that are written in JSON (`JSPROP`), unless a line that says the same was changed since.
fn take_members(event: &mut Object, main: &Component) {
    let mut told = Object::new();
    for line in main.lines_of(JSPROP) {
        let name = line.param("JSPTR").unwrap_or_default().to_owned();
        if let Ok(value) = serde_json::from_str(&values::text(&line.value))
            && !name.is_empty()
            && !DERIVED.contains(&&*name)
        {
            told.insert(name, value);
        }
    }
    if told.is_empty() {
        return;
    }
    let mut whole = event.clone();
    for (name, value) in &told {
        set(&mut whole, name, value.clone());
    }
    let as_read = read_back(&whole);
    for (name, value) in told {
        if as_read.get(&name) == event.get(&name) {
            set(event, &name, value);
        }
    }
}

fn set(event: &mut Object, name: &str, value: Value) {
    match value {
        Value::Null => drop(event.shift_remove(name)),
        value => drop(event.insert(name.to_owned(), value)),
    }
}

/// What is read again of what is written of an event, without the members that are written in JSON.
fn read_back(event: &Object) -> Object {
    lines_of(event, &StoredCache::default().of(event)).1
}

/// The lines of an event, and what is read again of them: as they came in, unless they say something else than the event
/// does. Others may have kept any line, which only calendar apps would show.
fn lines_of(event: &Object, own_zones: &[Arc<Stored>]) -> (Groups, Object) {
    let came = kept::restore(event, &|_| true);
    let as_read = read_groups(event, &came, own_zones);
    let is_told = |it: &Object, name: &str| it.get(name) == event.get(name);
    let names = event.keys().chain(as_read.keys()).map(String::as_str);
    let untold: Vec<&str> =
        names.filter(|name| !DERIVED.contains(name) && !is_told(&as_read, name)).collect();
    if untold.is_empty() {
        return (came, as_read);
    }
    // What has no meaning to us can't say it.
    let plain = kept::restore(event, &|group| group.starts_with("X-"));
    let plain_as_read = read_groups(event, &plain, own_zones);
    match untold.iter().any(|name| is_told(&plain_as_read, name)) {
        true => (plain, plain_as_read),
        false => (came, as_read),
    }
}

fn read_groups(event: &Object, groups: &Groups, own_zones: &[Arc<Stored>]) -> Object {
    let components = exported(event, groups);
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
    let definitions = definitions(event, &components, &own_zones, &mut BTreeSet::new());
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
    Zones::of(std::iter::once(definition)).find(name).map(|it| it.zone)
}

/// The recurrence ID of each component in `calendar`, which is the iCalendar form of `event`. It is `None` for the
/// series' main component and for time zones.
pub fn recurrence_ids(event: &Object, calendar: &Component) -> Vec<Option<String>> {
    let (clock, zones) = (writing::clock(event), Zones::of(calendar.components.iter()));
    calendar.components.iter().map(|it| reading::recurrence_id(it, &clock, &zones)).collect()
}

/// The event after a round trip through iCalendar, or an empty object if it cannot be read back.
pub fn as_read(event: &Object) -> Object {
    let file = read(write(std::slice::from_ref(event)).as_bytes());
    file.events.into_iter().next().map(|it| it.1).unwrap_or_default()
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
    let of_one = if let [event] = events { kept::calendar_lines(event) } else { Vec::new() };
    let mut writer = Writer::with(of_one, &mut text);
    events.iter().for_each(|event| writer.add(event, &mut text));
    writer.end(&mut text);
    text
}

/// Writes an iCalendar file one event at a time, so that the events need not all be in memory.
#[derive(Debug)]
pub struct Writer {
    /// The zones that are defined already: each stands before the first event that names it.
    zones: BTreeSet<String>,
    own_zones: StoredCache,
}

impl Writer {
    /// Writes the start of a file to `out`. `properties` are the calendar's own, as names and unescaped text values.
    pub fn begin(properties: &[(&str, &str)], out: &mut String) -> Self {
        let lines = properties.iter().map(|(name, it)| Line::new(name, &[], &values::escaped(it)));
        Self::with(lines.collect(), out)
    }

    fn with(lines: Vec<Line>, out: &mut String) -> Self {
        let mut calendar = Component::new("VCALENDAR");
        calendar.put("VERSION", "2.0");
        calendar.put("PRODID", "-//Fasti//Fasti//EN");
        calendar.lines.extend(lines);
        calendar.write(out);
        out.truncate(out.len() - END.len());
        Self { zones: BTreeSet::new(), own_zones: StoredCache::default() }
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
        let definitions = definitions(event, &components, &own_zones, &mut self.zones);
        definitions.iter().map(Cow::as_ref).chain(&components).for_each(|it| it.write(out));
    }

    /// Appends the closing `END:VCALENDAR` line to `out`.
    pub fn end(&self, out: &mut String) {
        out.push_str(END);
    }
}

const END: &str = "END:VCALENDAR\r\n";

fn components(event: &Object, own_zones: &[Arc<Stored>]) -> Vec<Component> {
    // What these lines can't say is written in JSON.
    let (mut groups, as_read) = lines_of(event, own_zones);
    let names: BTreeSet<&String> = event.keys().chain(as_read.keys()).collect();
    for name in names.into_iter().filter(|name| !DERIVED.contains(&name.as_str())) {
        if event.get(name) != as_read.get(name) {
            let value = event.get(name).cloned().unwrap_or(Value::Null).to_string();
            let line = Line::new(JSPROP, &[("JSPTR", name)], &values::escaped(&value));
            groups.entry((String::new(), JSPROP.to_owned())).or_default().push(line.text);
        }
    }
    let stamp = |name: &str| {
        let at = event.get(name)?.as_str()?.trim_end_matches('Z');
        Some(format!("{}Z", values::date_time(values::parse_local(at)?)))
    };
    let places: BTreeSet<String> =
        groups.keys().map(|it| it.0.clone()).filter(|it| !it.contains("/alerts/")).collect();
    for place in places {
        let stamps = [("DTSTAMP", "updated"), ("LAST-MODIFIED", "updated"), ("CREATED", "created")];
        for (name, member) in stamps {
            let value = match (name, stamp(member)) {
                ("CREATED", _) if kept::knows_created(event) => continue,
                (_, Some(value)) => value,
                ("DTSTAMP", None) => "19700101T000000Z".to_owned(),
                _ => continue,
            };
            let key = (place.clone(), name.to_owned());
            groups.entry(key).or_insert_with(|| vec![Line::new(name, &[], &value).text]);
        }
    }
    exported(event, &groups)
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

/// The definitions of zones that these components of an event name, but for those that were written before.
fn definitions<'a>(
    event: &Object,
    components: &[Component],
    own_zones: &'a [Arc<Stored>],
    written: &mut BTreeSet<String>,
) -> Vec<Cow<'a, Component>> {
    let start = event.get("start").and_then(Value::as_str).and_then(values::parse_local);
    let start = start.unwrap_or(DateTime::constant(1970, 1, 1, 0, 0, 0, 0));
    let mut found = Vec::new();
    // Timestamps are in UTC, whatever zone they name.
    let is_time = |line: &&Line| !matches!(line.name.as_str(), "DTSTAMP" | "LAST-MODIFIED");
    let lines = components.iter().flat_map(|it| &it.lines).filter(is_time);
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
