//! Reads a file's events one at a time, each with the facts that an import needs besides its content.
//!
//! A [`Family`] is all the components with one UID: the series, its overrides, and any older versions of them.

use std::borrow::Cow;
use std::cmp::Reverse;
use std::collections::BTreeSet;

use jiff::Timestamp;
use serde_json::json;

use super::dialects::{self, Context};
use super::families::{self, Family};
use super::limits::{EVENT_WEIGHT_MAX, ZONE_NAME_BYTES_MAX, weight};
use super::lines::{Component, Line};
use super::zones::Zones;
use super::{Problem, kept, read_event, values};
use crate::{Kind, Object, Zone};

/// The most lines and list items in one event with its overrides. Converting one takes several kilobytes.
const VALUES_MAX: usize = 1 << 16;

/// An event from a file, with the metadata that an import needs.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Entry {
    /// The number of the event's first line, counted from 1.
    pub line: usize,
    /// The event, task or journal entry.
    pub event: Object,
    /// The METHOD of the enclosing calendar, in uppercase.
    pub method: Option<String>,
    /// The latest modification time among the event's components. Each states it in LAST-MODIFIED, or else in DTSTAMP.
    pub modified: Option<Timestamp>,
    /// If the file gives the event no UID, the UID that Fasti 0.1 would have generated for it.
    pub former_uid: Option<String>,
    /// Messages about values that were ignored or guessed.
    pub warnings: Vec<String>,
}

/// Options for [`read_entries`].
#[derive(Clone, Copy, Debug, Default)]
pub struct ReadOptions<'a> {
    /// The IANA zone for times without a known zone.
    pub zone: Option<&'a str>,
    /// Whether to keep scheduling messages about the same event separate, and to accept CANCEL, REPLY and REFRESH
    /// messages without a start.
    pub messages: bool,
}

/// The parts of a file that [`read_entries`] left out.
#[derive(Clone, Debug, Default)]
pub struct Report {
    /// The lines and components that cannot be read.
    pub problems: Vec<Problem>,
    /// The UIDs of the events that cannot be read at all.
    pub unreadable: Vec<String>,
}

/// How much of each event a reading gives.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Depth {
    /// The event as it is stored.
    Whole,
    /// Enough to tell it from other events: its UID, title and times. A series has all members except the preserved lines. So
    /// has an event without a UID of its own, which is recognized by its details.
    Identity,
}

/// Converts the components from [`super::parse`] to events, and passes each to `take`, which returns false to stop.
pub fn read_entries(
    components: &[Component],
    options: &ReadOptions<'_>,
    take: impl FnMut(Entry) -> bool,
) -> Report {
    read_entries_to(Depth::Whole, components, options, take)
}

pub(crate) fn read_entries_to(
    depth: Depth,
    components: &[Component],
    options: &ReadOptions<'_>,
    mut take: impl FnMut(Entry) -> bool,
) -> Report {
    let mut report = Report::default();
    // Some files hold the components without a calendar around them.
    // Each component is paired with its VCALENDAR, if any.
    let mut inside: Vec<(&Component, Option<&Component>)> = components
        .iter()
        .flat_map(|outer| match outer.name.as_str() {
            "VCALENDAR" => outer.components.iter().map(|inner| (inner, Some(outer))).collect(),
            _ => vec![(outer, None)],
        })
        .collect();
    let zones = Zones::of(inside.iter().map(|(component, _)| *component));
    inside.retain(|(Component { name, at, .. }, _)| {
        let is_event = Kind::of_component(name).is_some();
        if !is_event && name != "VTIMEZONE" {
            let reason = format!("skipped {name}: only events, tasks and journals are supported");
            report.problems.push(Problem::new(*at, reason));
        }
        is_event
    });

    let families = families::group(&inside, options.messages);
    // The calendar's own lines belong to the event only if there is just one.
    let sole_calendar = match components {
        [calendar] if families.len() == 1 => Some(calendar),
        _ => None,
    };
    for family in families {
        match read_family(&family, &zones, options, depth, &mut report.problems) {
            Ok(mut entry) => {
                if let Some(calendar) = sole_calendar {
                    kept::keep_calendar(&mut entry.event, calendar);
                }
                if !take(entry) {
                    break;
                }
            }
            Err(problem) => {
                report.problems.push(problem);
                report.unreadable.push(family.uid);
            }
        }
    }
    report
}

/// When a component was last changed, according to its own lines.
pub(super) fn modified(component: &Component) -> Option<Timestamp> {
    let line = component.line("LAST-MODIFIED").or_else(|| component.line("DTSTAMP"))?;
    Zone::utc().to_timestamp(values::when(&line.value)?.at)
}

/// Chooses the latest components of one event, corrects their lines, and converts them.
fn read_family(
    family: &Family<'_>,
    zones: &Zones<'_>,
    options: &ReadOptions<'_>,
    depth: Depth,
    problems: &mut Vec<Problem>,
) -> Result<Entry, Problem> {
    let property = |name: &str| {
        Some(family.calendar?.line(name)?.value.trim()).filter(|value| !value.is_empty())
    };
    let method = property("METHOD").map(str::to_ascii_uppercase);
    let latest = latest_versions(family, problems);
    let line = latest[0].at;
    let former_uid = families::former_uid(latest[0]);
    check_size(&latest)?;
    check_parameters(&latest)?;
    check_zone_names(&latest, property("X-WR-TIMEZONE"))?;
    if property("VERSION") == Some("1.0") {
        let has_unread_zone = property("TZ").is_some() && options.zone.is_none();
        check_vcalendar(latest[0], has_unread_zone)?;
    }
    let modified = latest.iter().filter_map(|component| modified(component)).max();

    let mut components: Vec<Cow<'_, Component>> = latest.into_iter().map(Cow::Borrowed).collect();
    if options.messages && matches!(method.as_deref(), Some("CANCEL" | "REPLY" | "REFRESH")) {
        components.iter_mut().for_each(add_start);
    }
    // In a scheduling message, RECURRENCE-ID stays, because it limits the message to one occurrence.
    let mut warnings = Vec::new();
    let is_message = !matches!(method.as_deref(), None | Some("PUBLISH"));
    if !is_message && let [only] = &mut components[..] {
        warnings.extend(dialects::drop_recurrence_id_of_series(only));
    }
    zones.begin(&components[0]);
    let context =
        Context { zones, calendar_zone: property("X-WR-TIMEZONE"), chosen_zone: options.zone };
    warnings.extend(dialects::standardize(&mut components, &context));

    let overrides: Vec<&Component> = components[1..].iter().map(Cow::as_ref).collect();
    let declared = family.shared_uid.as_ref().unwrap_or(&family.uid);
    let mut event = read_event(declared, &components[0], &overrides, zones, depth, problems)?;
    if family.shared_uid.is_some() {
        event.insert("uid".into(), json!(family.uid));
        warnings.push(format!(
            "a different event in the file also has the UID {declared:?}; both are kept"
        ));
    }
    Ok(Entry { line, event, method, modified, former_uid, warnings })
}

/// Refuses an event of vCalendar 1.0 whose times depend on that format's rules, such as `W1 MO #3`, or on the calendar's `TZ`.
fn check_vcalendar(component: &Component, has_unread_zone: bool) -> Result<(), Problem> {
    let is_old_rule = |line: &Line| {
        let is_rule = matches!(line.name.as_str(), "RRULE" | "EXRULE");
        is_rule && !line.value.trim().is_empty() && !line.value.contains('=')
    };
    let is_local_time = |line: &Line| {
        let is_time = matches!(line.name.as_str(), "DTSTART" | "DTEND" | "DUE");
        let value = line.value.trim();
        is_time && value.contains('T') && !value.ends_with('Z') && line.tzid().is_none()
    };

    let reason = if component.lines.iter().any(is_old_rule) {
        "vCalendar 1.0 recurrence rules are not supported; export the event as iCalendar (.ics)"
    } else if has_unread_zone && component.lines.iter().any(is_local_time) {
        "vCalendar 1.0 time zones are not supported; choose a time zone, or export the event as iCalendar (.ics)"
    } else {
        return Ok(());
    };
    Err(Problem::new(component.at, reason.to_owned()))
}

/// Refuses an event with more than [`VALUES_MAX`] values. The main component comes first.
fn check_size(components: &[&Component]) -> Result<(), Problem> {
    let main = components[0];
    // An override also lists each item of its series that it drops.
    let is_date = |line: &&Line| matches!(line.name.as_str(), "EXDATE" | "RDATE");
    let dates: usize = main.lines.iter().filter(is_date).map(line_values).sum();
    let inherited = count_values(main) - dates;

    let values: usize =
        components.iter().map(|component| count_values(component).max(inherited)).sum();
    if values > VALUES_MAX {
        let reason = format!(
            "the event has {values} lines and list items, and the limit is {VALUES_MAX}; split it"
        );
        return Err(Problem::new(main.at, reason));
    }
    Ok(())
}

/// Refuses an event whose parameters exceed [`EVENT_WEIGHT_MAX`], because the conversion parses its lines several more times.
fn check_parameters(components: &[&Component]) -> Result<(), Problem> {
    let total: u64 = components.iter().map(|component| weight_of(component)).sum();
    if total > EVENT_WEIGHT_MAX {
        let reason = format!("the event has more than {EVENT_WEIGHT_MAX} parameters; split it");
        return Err(Problem::new(components[0].at, reason));
    }
    Ok(())
}

fn weight_of(component: &Component) -> u64 {
    let lines = component.lines.iter().map(|line| weight(line.text.as_bytes()));
    lines.chain(component.components.iter().map(weight_of)).sum()
}

/// Refuses an event that uses a zone whose name exceeds [`ZONE_NAME_BYTES_MAX`].
fn check_zone_names(components: &[&Component], calendar_zone: Option<&str>) -> Result<(), Problem> {
    let lines = components.iter().flat_map(|component| &component.lines);
    let lengths = lines.filter_map(Line::tzid).map(|name| name.len());
    if lengths.chain(calendar_zone.map(str::len)).any(|length| length > ZONE_NAME_BYTES_MAX) {
        let reason = format!("a time zone's name has more than {ZONE_NAME_BYTES_MAX} bytes");
        return Err(Problem::new(components[0].at, reason));
    }
    Ok(())
}

fn count_values(component: &Component) -> usize {
    let inner = component.components.iter().map(|inner| 1 + count_values(inner));
    component.lines.iter().map(line_values).chain(inner).sum()
}

fn line_values(line: &Line) -> usize {
    match line.name.as_str() {
        "EXDATE" | "RDATE" | "CATEGORIES" | "JSPROP" => line.value.split(',').count(),
        _ => 1,
    }
}

/// The latest version of each component. The series comes first or, without it, the first occurrence.
fn latest_versions<'a>(family: &Family<'a>, problems: &mut Vec<Problem>) -> Vec<&'a Component> {
    // The highest sequence wins and, among equals, the last in the file.
    let mut components = family.components.clone();
    components.reverse();
    components.sort_by_key(|component| Reverse(component.sequence()));
    let mut seen = BTreeSet::new();
    components.retain(|component| {
        let is_latest = seen.insert(component.line("RECURRENCE-ID").map(|line| line.text.clone()));
        if !is_latest {
            let reason = format!(
                "another version of {:?} is in the file, and only the latest is kept",
                family.uid
            );
            problems.push(Problem::new(component.at, reason));
        }
        is_latest
    });
    components.reverse();
    components.sort_by_key(|component| (component.line("RECURRENCE-ID").is_some(), component.at));
    components
}

/// These messages need no start (RFC 5546, section 3.2), and an import never stores theirs.
fn add_start(component: &mut Cow<'_, Component>) {
    if component.line("DTSTART").is_none() {
        let id = component.line("RECURRENCE-ID");
        let zone = id.and_then(Line::tzid).unwrap_or_default();
        let start = Line::new("DTSTART", &[("TZID", &zone)], id.map_or("19700101", |id| &id.value));
        component.to_mut().lines.push(start);
    }
}
