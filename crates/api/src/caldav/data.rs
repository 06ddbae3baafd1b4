//! `calendar-data` (RFC 4791, section 9.6): an event's whole, expanded or partial iCalendar text.
//!
//! A recurring event has one main component, and one for each override, which names its occurrence in `RECURRENCE-ID`.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use fasti_calendar::ical::{Component, Line, components_of};
use fasti_calendar::{Anchor, Object, Occurrence, Series, Zone};
use jiff::Timestamp;
use jiff::civil::DateTime;
use serde_json::{Value, json};

use super::event::Event;
use super::filter::{BadFilter, TimeRange, recurrence_id, time_range};
use super::xml::{CALDAV, Element};

/// The most occurrences of one event in a response.
pub(crate) const INSTANCES_MAX: usize = 5000;

/// The most memory that the expansion of one event may take, as [`footprint`] estimates it.
const EXPANSION_BYTES_MAX: usize = 24 << 20;

/// The deepest `comp` element that is read. No calendar is nested more deeply.
const PART_DEPTH_MAX: usize = 4;

/// The form in which a report's `calendar-data` element requests events.
#[derive(Clone, Debug, Default)]
pub(crate) struct DataRequest {
    /// Write each occurrence in this range as a separate component.
    expand: Option<TimeRange>,
    /// Omit the overrides outside this range.
    limit: Option<TimeRange>,
    /// Keep only these components and properties.
    part: Option<ComponentRequest>,
}

/// The requested parts of a component: a `comp` element.
#[derive(Clone, Debug, Default)]
struct ComponentRequest {
    name: String,
    /// The properties to keep, each with whether to omit its value. `None` keeps all.
    props: Option<BTreeMap<String, bool>>,
    /// The subcomponents to keep. `None` keeps all.
    comps: Option<Vec<ComponentRequest>>,
}

/// An expansion exceeds [`INSTANCES_MAX`] or [`EXPANSION_BYTES_MAX`].
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct TooMany;

impl DataRequest {
    pub(crate) fn read(element: &Element) -> Result<Self, BadFilter> {
        let is_absent_or = |attribute, supported: &str| {
            element.attribute(attribute).is_none_or(|value| value.eq_ignore_ascii_case(supported))
        };
        if !is_absent_or("content-type", "text/calendar") || !is_absent_or("version", "2.0") {
            return Err(BadFilter::UnsupportedData);
        }

        let range = |name| element.child(CALDAV, name).map(time_range).transpose();
        Ok(Self {
            expand: range("expand")?,
            limit: range("limit-recurrence-set")?,
            part: element.child(CALDAV, "comp").map(|comp| ComponentRequest::read(comp, 0)),
        })
    }

    /// Writes the event in the requested form. `zone` applies to times without a time zone.
    pub(crate) fn render(&self, event: &Event, zone: &Zone) -> Result<String, TooMany> {
        if self.expand.is_none() && self.limit.is_none() && self.part.is_none() {
            return Ok(event.text().to_owned());
        }
        let Some(mut calendar) = components_of(event.text().as_bytes()).into_iter().next() else {
            return Ok(event.text().to_owned());
        };

        let series = event.series();
        if let (Some(range), Some(series)) = (&self.expand, series) {
            calendar = expanded(&calendar, series, range, zone, self.part.as_ref())?;
        } else if let (Some(range), Some(series)) = (&self.limit, series) {
            limit(&mut calendar, series, range, zone);
        }
        if let Some(part) = &self.part {
            part.apply(&mut calendar);
        }

        let mut text = String::new();
        calendar.write(&mut text);
        Ok(text)
    }
}

impl ComponentRequest {
    fn read(element: &Element, depth: usize) -> Self {
        let mut props = BTreeMap::new();
        for prop in element.children(CALDAV, "prop") {
            props.insert(name_of(prop), prop.attribute("novalue") == Some("yes"));
        }

        let mut comps = Vec::new();
        if depth < PART_DEPTH_MAX {
            comps.extend(element.children(CALDAV, "comp").map(|comp| Self::read(comp, depth + 1)));
        }

        Self {
            name: name_of(element),
            props: if element.child(CALDAV, "allprop").is_some() { None } else { Some(props) },
            comps: if element.child(CALDAV, "allcomp").is_some() { None } else { Some(comps) },
        }
    }

    /// Removes everything from the component that was not requested.
    fn apply(&self, component: &mut Component) {
        if let Some(props) = &self.props {
            component.lines.retain_mut(|line| {
                let Some(&omits_value) = props.get(&line.name) else { return false };
                if omits_value {
                    *line = Line::new(&line.name, &[], "");
                }
                true
            });
        }

        if let Some(comps) = &self.comps {
            component.components.retain_mut(|inner| {
                let Some(part) = comps.iter().find(|part| part.name == inner.name) else {
                    return false;
                };
                part.apply(inner);
                true
            });
        }
    }
}

fn name_of(element: &Element) -> String {
    element.attribute("name").unwrap_or_default().to_ascii_uppercase()
}

/// The lines that an expansion replaces with the times of one occurrence.
const TIME_LINES: [&str; 9] =
    ["DTSTART", "DTEND", "DUE", "DURATION", "RRULE", "RDATE", "EXDATE", "EXRULE", "RECURRENCE-ID"];

/// The components of a series, from which its occurrences take their content.
struct Templates<'a> {
    main: Option<&'a Component>,
    /// By recurrence ID.
    overrides: BTreeMap<DateTime, &'a Component>,
    /// The overrides with `RANGE=THISANDFUTURE`, which also apply to later occurrences.
    onward: BTreeMap<DateTime, &'a Component>,
}

impl<'a> Templates<'a> {
    fn of(calendar: &'a Component, event_zone: Option<&Zone>) -> Self {
        let components = calendar.components.iter().filter(|inner| inner.name != "VTIMEZONE");
        let main = components.clone().find(|component| component.line("RECURRENCE-ID").is_none());

        let mut overrides = BTreeMap::new();
        for component in components {
            if let Some(id) = recurrence_id(component, event_zone) {
                overrides.insert(id, component);
            }
        }

        let mut onward = BTreeMap::new();
        for (&id, &component) in &overrides {
            if applies_onward(component) {
                onward.insert(id, component);
            }
        }
        Self { main, overrides, onward }
    }

    /// The occurrence's own override, or else the latest one that applies onward, or else the main component.
    fn for_occurrence(&self, id: DateTime) -> Option<&'a Component> {
        let latest_onward = || self.onward.range(..=id).next_back().map(|(_, component)| component);
        self.overrides.get(&id).or_else(latest_onward).copied().or(self.main)
    }
}

/// A calendar with one component for each occurrence in a range (RFC 4791, section 9.6.5).
fn expanded(
    calendar: &Component,
    series: &Series,
    range: &TimeRange,
    zone: &Zone,
    part: Option<&ComponentRequest>,
) -> Result<Component, TooMany> {
    let found = series.occurrences(range.clone(), zone, INSTANCES_MAX);
    if found.is_partial {
        return Err(TooMany);
    }
    let event_zone = found.occurrences.first().map(|occurrence| &occurrence.zone);
    let templates = Templates::of(calendar, event_zone);

    let mut expansion = Component::new(&calendar.name);
    expansion.lines.clone_from(&calendar.lines);
    let mut bytes = 0;
    for occurrence in &found.occurrences {
        let Some(base) = templates.for_occurrence(occurrence.recurrence_id) else { continue };

        // Only the requested properties count against the limit. `part` describes a calendar, so it needs a wrapper.
        let mut wrapper = Component::new(&calendar.name);
        wrapper.components.push(instance(base, occurrence, series.is_recurring()));
        if let Some(part) = part {
            part.apply(&mut wrapper);
        }
        wrapper.components.iter_mut().for_each(|instance| instance.lines.shrink_to_fit());

        bytes += footprint(&wrapper);
        if bytes > EXPANSION_BYTES_MAX {
            return Err(TooMany);
        }
        expansion.components.append(&mut wrapper.components);
    }
    Ok(expansion)
}

/// Estimates the memory of a component, in bytes.
fn footprint(component: &Component) -> usize {
    let lines: usize = component.lines.iter().map(line_footprint).sum();
    let subcomponents: usize = component.components.iter().map(footprint).sum();
    size_of::<Component>() + lines + subcomponents
}

/// A line is held both as text and parsed, and each parameter is a few more allocations.
fn line_footprint(line: &Line) -> usize {
    let name_and_params = line.text.strip_suffix(&line.value).unwrap_or(&line.text);
    size_of::<Line>() * name_and_params.split([';', ',']).count() + 2 * line.text.len()
}

/// Copies `base` with the times of one occurrence. Times with a zone are written in UTC.
fn instance(base: &Component, occurrence: &Occurrence, is_recurring: bool) -> Component {
    let first_time = base.line("DTSTART").or(base.line("DUE"));
    let value_type = first_time.and_then(|line| line.param("VALUE"));
    let is_day = value_type.is_some_and(|value| value.eq_ignore_ascii_case("DATE"));
    let is_floating = occurrence.anchor == Anchor::Floating;
    let time_line = |name: &str, local: DateTime, at: Timestamp| match (is_day, is_floating) {
        (true, _) => Line::new(name, &[("VALUE", "DATE")], &local.strftime("%Y%m%d").to_string()),
        (false, true) => Line::new(name, &[], &local.strftime("%Y%m%dT%H%M%S").to_string()),
        (false, false) => {
            let utc = Zone::utc().to_local(at);
            Line::new(name, &[], &utc.strftime("%Y%m%dT%H%M%SZ").to_string())
        }
    };

    let mut lines = Vec::new();
    let is_task = base.name == "VTODO";
    if !is_task || base.line("DTSTART").is_some() {
        lines.push(time_line("DTSTART", occurrence.start, occurrence.starts_at));
    }
    let has_end = ["DTEND", "DUE", "DURATION"].iter().any(|name| base.line(name).is_some());
    if has_end {
        let name = if is_task { "DUE" } else { "DTEND" };
        lines.push(time_line(name, occurrence.end, occurrence.ends_at));
    }
    if is_recurring {
        let id = occurrence.recurrence_id;
        let at = occurrence.zone.to_timestamp(id).unwrap_or(occurrence.starts_at);
        lines.push(time_line("RECURRENCE-ID", id, at));
    }
    lines.extend(
        base.lines.iter().filter(|line| !TIME_LINES.contains(&line.name.as_str())).cloned(),
    );

    let mut instance = Component::new(&base.name);
    instance.lines = lines;
    instance.components.clone_from(&base.components);
    instance
}

/// Removes the overrides that affect no occurrence whose current or original time overlaps a range (RFC 4791, section 9.6.6).
fn limit(calendar: &mut Component, series: &Series, range: &TimeRange, zone: &Zone) {
    let Some(original) = without_changes(series) else { return };
    let mut ids = BTreeSet::new();
    for version in [series, &original] {
        let found = version.occurrences(range.clone(), zone, INSTANCES_MAX);
        if found.is_partial {
            return;
        }
        ids.extend(found.occurrences.iter().map(|occurrence| occurrence.recurrence_id));
    }

    let first = original.occurrences(Timestamp::MIN..Timestamp::MAX, zone, 1).occurrences.pop();
    let event_zone = first.as_ref().map_or(zone, |occurrence| &occurrence.zone);
    calendar.components.retain(|component| match recurrence_id(component, Some(event_zone)) {
        Some(id) if applies_onward(component) => ids.range(id..).next().is_some(),
        Some(id) => ids.contains(&id),
        None => true,
    });
}

/// The series with each changed occurrence at its original time. An empty override keeps a date that no rule gives.
fn without_changes(series: &Series) -> Option<Series> {
    let mut event = Object::clone(series.event());
    if let Some(Value::Object(overrides)) = event.get_mut("recurrenceOverrides") {
        overrides.values_mut().for_each(|patch| *patch = json!({}));
    }
    Series::new(Arc::new(event)).ok()
}

/// Whether an override has `RANGE=THISANDFUTURE`.
fn applies_onward(component: &Component) -> bool {
    let range = component.line("RECURRENCE-ID").and_then(|line| line.param("RANGE"));
    range.is_some_and(|range| range.eq_ignore_ascii_case("THISANDFUTURE"))
}
