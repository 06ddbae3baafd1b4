//! Parses and evaluates the filter of a `calendar-query` (RFC 4791, sections 9.7 to 9.9).
//!
//! A filter mirrors the iCalendar tree: a [`CompFilter`] matches a component, a [`PropFilter`] one of its lines, and a
//! [`ParamFilter`] a line's parameter. All conditions of a filter must hold. A recurring event's override is a
//! component with a `RECURRENCE-ID`.

use std::ops::Range;

use fasti_calendar::ical::{self, Component, Line, components_of};
use fasti_calendar::{Kind, Occurrence, Zone};
use fasti_events::schedule::Schedule;
use jiff::civil::DateTime;
use jiff::{SignedDuration, Span, SpanRelativeTo, Timestamp};

use super::event::Event;
use super::xml::{CALDAV, Element};

/// How deep component filters may be nested.
const DEPTH_MAX: usize = 8;
/// The occurrences of a task that are examined. If there are more, some must lie inside the range, not only at its edges.
const EDGES_MAX: usize = 16;
/// The occurrences of one event whose alarms are examined.
const ALARMED_MAX: usize = 1000;
/// The most elements in a filter, because each is evaluated for each event.
const FILTERS_MAX: usize = 100;
/// The longest distance between an alarm and its occurrence that a query finds.
const ALARM_REACH: SignedDuration = SignedDuration::from_hours(24 * 60);

/// The bounds of an open range. They leave room for arithmetic within the limits of [`Timestamp`].
const DISTANT_PAST: Timestamp = Timestamp::constant(-62_000_000_000, 0);
const DISTANT_FUTURE: Timestamp = Timestamp::constant(253_000_000_000, 0);

/// A range of time. An omitted start or end is [`DISTANT_PAST`] or [`DISTANT_FUTURE`].
pub(crate) type TimeRange = Range<Timestamp>;

/// Why a filter is refused.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum BadFilter {
    /// It cannot be parsed. Holds the error message.
    Malformed(String),
    /// RFC 4791, section 7.5.1.
    UnsupportedCollation(String),
    /// It requests another format than iCalendar 2.0.
    UnsupportedData,
}

/// The conditions on a component: a `comp-filter`.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct CompFilter {
    pub(crate) name: String,
    is_not_defined: bool,
    pub(crate) time: Option<TimeRange>,
    props: Vec<PropFilter>,
    pub(crate) comps: Vec<CompFilter>,
}

#[derive(Debug, PartialEq, Eq)]
struct PropFilter {
    name: String,
    is_not_defined: bool,
    time: Option<TimeRange>,
    text: Option<TextMatch>,
    params: Vec<ParamFilter>,
}

#[derive(Debug, PartialEq, Eq)]
struct ParamFilter {
    name: String,
    is_not_defined: bool,
    text: Option<TextMatch>,
}

#[derive(Debug, PartialEq, Eq)]
struct TextMatch {
    text: String,
    collation: Collation,
    negate: bool,
}

/// RFC 4790, and RFC 5051.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Collation {
    AsciiCasemap,
    Octet,
    UnicodeCasemap,
}

pub(crate) const COLLATIONS: [&str; 3] = ["i;ascii-casemap", "i;octet", "i;unicode-casemap"];

/// An override's `RECURRENCE-ID`: the original local start of its occurrence. A UTC value is converted to `zone`.
pub(crate) fn recurrence_id(component: &Component, zone: Option<&Zone>) -> Option<DateTime> {
    let value = component.line("RECURRENCE-ID")?.value.trim();
    let parse = |text: &str| DateTime::strptime("%Y%m%dT%H%M%S", text).ok();
    match value.strip_suffix('Z') {
        Some(text) => {
            let at = Zone::utc().to_timestamp(parse(text)?)?;
            Some(zone.map_or_else(|| Zone::utc().to_local(at), |zone| zone.to_local(at)))
        }
        None => parse(value).or_else(|| parse(&format!("{value}T000000"))),
    }
}

impl CompFilter {
    /// Parses a `filter` element, and returns its conditions on the VCALENDAR.
    pub(crate) fn read(filter: &Element) -> Result<Self, BadFilter> {
        let malformed = |text: &str| BadFilter::Malformed(text.to_owned());
        if count_descendants(filter) > FILTERS_MAX {
            return Err(malformed("a filter can have at most 100 conditions"));
        }

        let mut roots = filter.children(CALDAV, "comp-filter");
        let root = roots.next().ok_or_else(|| malformed("filter has no comp-filter"))?;
        let root = Self::of(root, 0)?;

        // RFC 4791, section 9.9, defines no time range for a VCALENDAR.
        if root.time.is_some() {
            return Err(malformed(
                "time-range must be inside the comp-filter of a VEVENT, VTODO, VJOURNAL or VALARM",
            ));
        }
        if root.name != "VCALENDAR" || roots.next().is_some() {
            return Err(malformed("filter must begin with one comp-filter for VCALENDAR"));
        }
        Ok(root)
    }

    fn of(element: &Element, depth: usize) -> Result<Self, BadFilter> {
        if depth > DEPTH_MAX {
            return Err(BadFilter::Malformed("comp-filters are nested too deeply".into()));
        }
        let mut filter = Self { name: name_of(element)?, ..Self::default() };
        for child in element.elements().filter(|child| child.name.space == CALDAV) {
            match child.name.local.as_str() {
                "is-not-defined" => filter.is_not_defined = true,
                "time-range" => filter.time = Some(time_range(child)?),
                "prop-filter" => filter.props.push(PropFilter::of(child)?),
                "comp-filter" => filter.comps.push(Self::of(child, depth + 1)?),
                _ => {}
            }
        }
        Ok(filter)
    }

    /// Whether this root filter tests only an event's kind and time, as in "VEVENTs in March". That needs no iCalendar text.
    fn is_plain(&self) -> bool {
        let has_own_condition =
            !self.props.is_empty() || self.time.is_some() || self.is_not_defined;
        !has_own_condition && self.comps.iter().all(Self::tests_only_kind_and_time)
    }

    fn tests_only_kind_and_time(&self) -> bool {
        self.props.is_empty()
            && self.comps.is_empty()
            && !self.is_not_defined
            && Kind::of_component(&self.name).is_some()
    }

    /// Whether an event of this kind matches. `None` if that depends on more than its kind.
    pub(crate) fn matches_kind(&self, kind: Kind) -> Option<bool> {
        if !self.is_plain() || self.comps.iter().any(|comp| comp.time.is_some()) {
            return None;
        }
        Some(self.comps.iter().all(|comp| comp.name == kind.component()))
    }

    /// Whether an event matches. `zone` applies to times without a time zone.
    pub(crate) fn matches(&self, event: &Event, zone: &Zone) -> bool {
        let calendar =
            if self.is_plain() { None } else { components_of(event.text().as_bytes()).pop() };
        let scope = FilterContext { event, zone, calendar: calendar.as_ref(), parent: None };
        match &calendar {
            Some(calendar) => self.holds(&[calendar], &scope),
            None => self.comps.iter().all(|comp| {
                comp.name == event.kind().component()
                    && comp.time.as_ref().is_none_or(|range| scope.occurs_in(range))
            }),
        }
    }

    /// Whether the filter holds for `candidates`, which are the components with its name.
    fn holds(&self, candidates: &[&Component], scope: &FilterContext<'_>) -> bool {
        if self.is_not_defined {
            return candidates.is_empty();
        }
        if candidates.is_empty() {
            return false;
        }

        // The time range of an event or task applies to the whole series, not to each of its components.
        let in_time = match (&self.time, &*self.name) {
            (None, _) | (Some(_), "VCALENDAR") => true,
            (Some(range), "VEVENT" | "VTODO" | "VJOURNAL") => scope.occurs_in(range),
            (Some(range), "VALARM") => scope.has_alarm_in(candidates, range),
            (Some(_), _) => false,
        };
        in_time && candidates.iter().any(|component| self.holds_inside(component, scope))
    }

    /// Whether the nested filters hold for the lines and subcomponents of one component.
    fn holds_inside(&self, component: &Component, scope: &FilterContext<'_>) -> bool {
        if !self.props.iter().all(|filter| filter.holds(component, scope)) {
            return false;
        }

        let inner_scope = FilterContext { parent: Some(component), ..*scope };
        self.comps.iter().all(|filter| {
            let candidates: Vec<&Component> =
                component.components.iter().filter(|inner| inner.name == filter.name).collect();
            filter.holds(&candidates, &inner_scope)
        })
    }
}

fn count_descendants(element: &Element) -> usize {
    element.elements().map(|child| 1 + count_descendants(child)).sum()
}

/// The event that is being tested, and the position in its tree of components.
#[derive(Clone, Copy)]
struct FilterContext<'a> {
    event: &'a Event,
    zone: &'a Zone,
    /// The event's parsed VCALENDAR. `None` for a plain filter.
    calendar: Option<&'a Component>,
    /// The component that contains those being tested.
    parent: Option<&'a Component>,
}

/// Widens a range by a second at each end, to find tasks. A lookup of occurrences excludes the range's end, but a task that
/// is due at 17:00 matches a range that ends at 17:00 (RFC 4791, section 9.9).
pub(crate) fn with_edges(range: &TimeRange) -> TimeRange {
    let second = SignedDuration::from_secs(1);
    let start = range.start.checked_sub(second).unwrap_or(range.start);
    let end = range.end.checked_add(second).unwrap_or(range.end);
    start..end
}

/// The table of RFC 4791, section 9.9, for tasks with a start or a due time.
fn is_task_in(event: &Event, occurrence: &Occurrence, range: &TimeRange) -> bool {
    let start = occurrence.starts_at;
    let due = occurrence.ends_at;
    let schedule = Schedule::of(&event.object);

    match (schedule.has_start(), schedule.has_due()) {
        // A task that ends as the range starts matches if it has a DURATION, but not if it has a DUE. JSCalendar has a due
        // time in both cases, so the iCalendar text decides.
        (true, true) if range.start == due && start < due => {
            let calendars = components_of(event.text().as_bytes());
            let mut components = calendars.iter().flat_map(|calendar| &calendar.components);
            components.any(|component| component.line("DURATION").is_some())
        }
        (true, true) => {
            let range_starts_in_time = range.start < due || range.start <= start;
            let range_lasts_long_enough = range.end > start || range.end >= due;
            range_starts_in_time && range_lasts_long_enough
        }
        (true, false) => range.start <= start && range.end > start,
        (false, _) => range.start < due && range.end >= due,
    }
}

impl FilterContext<'_> {
    /// Whether the event has an occurrence in the range. An incomplete search counts as a match.
    fn occurs_in(&self, range: &TimeRange) -> bool {
        match self.event.series() {
            Some(series) if self.event.kind() == Kind::Task => {
                let found = series.occurrences(with_edges(range), self.zone, EDGES_MAX);
                let is_in = |occurrence: &Occurrence| is_task_in(self.event, occurrence, range);
                found.is_partial || found.occurrences.iter().any(is_in)
            }
            Some(series) => {
                let found = series.occurrences(range.clone(), self.zone, 1);
                found.is_partial || !found.occurrences.is_empty()
            }
            None => self.event.kind() != Kind::Journal && is_undated_in(self.event, range),
        }
    }

    /// The zone in a line's `TZID`. The event's own definition takes precedence over the IANA database.
    fn zone_of(&self, line: &Line) -> Option<Zone> {
        let name = line.param("TZID")?;
        let definition = self.calendar?.components.iter().find(|component| {
            component.name == "VTIMEZONE"
                && component.line("TZID").is_some_and(|line| line.value == name)
        });
        definition.and_then(ical::zone).or_else(|| Zone::iana(name))
    }

    fn has_alarm_in(&self, alarms: &[&Component], range: &TimeRange) -> bool {
        let shifted = |at: Timestamp, by: SignedDuration| at.checked_add(by).unwrap_or(at);
        let reach = shifted(range.start, -ALARM_REACH)..shifted(range.end, ALARM_REACH);

        let mut occurrences = match self.event.series() {
            Some(series) => series.occurrences(reach, self.zone, ALARMED_MAX).occurrences,
            None => Vec::new(),
        };
        occurrences.retain(|occurrence| self.belongs_to_parent(occurrence));
        alarms.iter().any(|alarm| self.is_triggered_in(alarm, &occurrences, range))
    }

    /// A trigger is either an absolute time, or an offset from the start or end of each occurrence.
    fn is_triggered_in(
        &self,
        alarm: &Component,
        occurrences: &[Occurrence],
        range: &TimeRange,
    ) -> bool {
        let Some(trigger) = alarm.line("TRIGGER") else { return false };
        if let Some(at) = moment(&trigger.value, self.zone) {
            return rings_in(alarm, at, range);
        }

        let Some(offset) = duration(&trigger.value) else { return false };
        let from_end = trigger.param("RELATED").is_some_and(|to| to.eq_ignore_ascii_case("END"));
        occurrences.iter().any(|occurrence| {
            let base = if from_end { occurrence.ends_at } else { occurrence.starts_at };
            base.checked_add(offset).is_ok_and(|first| rings_in(alarm, first, range))
        })
    }

    /// Whether the parent component describes an occurrence. An override describes its own, and the main component those
    /// without an override.
    fn belongs_to_parent(&self, occurrence: &Occurrence) -> bool {
        let overrides_it = |component: &Component| {
            recurrence_id(component, Some(&occurrence.zone)) == Some(occurrence.recurrence_id)
        };
        match self.parent {
            Some(parent) if parent.line("RECURRENCE-ID").is_some() => overrides_it(parent),
            _ => !self.calendar.iter().flat_map(|calendar| &calendar.components).any(overrides_it),
        }
    }
}

/// Whether an alarm rings in a range, either at `first` or at one of its repetitions.
fn rings_in(alarm: &Component, first: Timestamp, range: &TimeRange) -> bool {
    let repeat = alarm.line("REPEAT").and_then(|line| line.value.trim().parse::<i64>().ok());
    let pause = alarm.line("DURATION").and_then(|line| duration(&line.value)).unwrap_or_default();
    let until_range = range.start.duration_since(first);
    if until_range <= SignedDuration::ZERO || pause <= SignedDuration::ZERO {
        return range.contains(&first);
    }

    // Round up, to find the first repetition that is not before the range.
    let repetition = (until_range.as_nanos() + pause.as_nanos() - 1) / pause.as_nanos();
    let Ok(repetition) = i32::try_from(repetition) else { return false };
    if i64::from(repetition) > repeat.unwrap_or(0) {
        return false;
    }
    let Some(delay) = pause.checked_mul(repetition) else { return false };
    first.checked_add(delay).is_ok_and(|at| range.contains(&at))
}

/// Parses a DURATION (RFC 5545, section 3.3.6). A day counts as 24 hours.
fn duration(value: &str) -> Option<SignedDuration> {
    let span = value.trim().parse::<Span>().ok()?;
    span.to_duration(SpanRelativeTo::days_are_24_hours()).ok()
}

/// RFC 4791, section 9.9, for tasks without a start and without a due time.
fn is_undated_in(event: &Event, range: &TimeRange) -> bool {
    let calendars = components_of(event.text().as_bytes());
    let mut components = calendars.iter().flat_map(|calendar| &calendar.components);
    let task = components.find(|component| component.name == "VTODO");
    let time_of = |name: &str| utc(task?.line(name)?.value.trim());
    let completed = time_of("COMPLETED");

    // If the client sent no creation time, CREATED is the time at which this node received the task. That does not count.
    let received = event.member("created").and_then(|text| text.parse::<Timestamp>().ok());
    let received_second = received.map(Timestamp::as_second);
    let created = time_of("CREATED").filter(|at| Some(at.as_second()) != received_second);

    let (first, last) = match (completed, created) {
        (Some(completed), Some(created)) => (completed.min(created), completed.max(created)),
        (Some(completed), None) => (completed, completed),
        (None, Some(created)) => return range.end > created,
        (None, None) => return true,
    };
    range.start <= last && range.end >= first
}

impl PropFilter {
    fn of(element: &Element) -> Result<Self, BadFilter> {
        let child = |name| element.child(CALDAV, name);
        let params = element.children(CALDAV, "param-filter");
        Ok(Self {
            name: name_of(element)?,
            is_not_defined: child("is-not-defined").is_some(),
            time: child("time-range").map(time_range).transpose()?,
            text: child("text-match").map(TextMatch::of).transpose()?,
            params: params.map(ParamFilter::of).collect::<Result<_, _>>()?,
        })
    }

    fn holds(&self, component: &Component, scope: &FilterContext<'_>) -> bool {
        let mut lines = component.lines_of(&self.name).peekable();
        if self.is_not_defined {
            return lines.peek().is_none();
        }
        lines.any(|line| {
            let in_time = self.time.as_ref().is_none_or(|range| {
                let zone = scope.zone_of(line);
                let zone = zone.as_ref().unwrap_or(scope.zone);
                moment(&line.value, zone).is_some_and(|at| range.contains(&at))
            });
            in_time
                && self.text.as_ref().is_none_or(|text| text.holds(&unescaped(&line.value)))
                && self.params.iter().all(|param| param.holds(line))
        })
    }
}

impl ParamFilter {
    fn of(element: &Element) -> Result<Self, BadFilter> {
        Ok(Self {
            name: name_of(element)?,
            is_not_defined: element.child(CALDAV, "is-not-defined").is_some(),
            text: element.child(CALDAV, "text-match").map(TextMatch::of).transpose()?,
        })
    }

    fn holds(&self, line: &Line) -> bool {
        let mut values = line.params_of(&self.name).peekable();
        if self.is_not_defined {
            return values.peek().is_none();
        }
        match &self.text {
            None => values.peek().is_some(),
            Some(text) => values.any(|value| text.holds(value)),
        }
    }
}

impl TextMatch {
    fn of(element: &Element) -> Result<Self, BadFilter> {
        let collation = match element.attribute("collation") {
            None | Some("default" | "i;ascii-casemap") => Collation::AsciiCasemap,
            Some("i;octet") => Collation::Octet,
            Some("i;unicode-casemap") => Collation::UnicodeCasemap,
            Some(other) => return Err(BadFilter::UnsupportedCollation(other.to_owned())),
        };
        let negate = element.attribute("negate-condition") == Some("yes");
        Ok(Self { text: element.text(), collation, negate })
    }

    fn holds(&self, value: &str) -> bool {
        let found = match self.collation {
            Collation::Octet => value.contains(&self.text),
            Collation::AsciiCasemap => {
                value.to_ascii_lowercase().contains(&self.text.to_ascii_lowercase())
            }
            Collation::UnicodeCasemap => value.to_lowercase().contains(&self.text.to_lowercase()),
        };
        found != self.negate
    }
}

fn name_of(element: &Element) -> Result<String, BadFilter> {
    let name = element.attribute("name").filter(|name| !name.is_empty());
    name.map(str::to_ascii_uppercase)
        .ok_or_else(|| BadFilter::Malformed(format!("{} has no name", element.name.local)))
}

/// Parses `time-range`, or another element with `start` and `end` attributes in UTC. One of them may be omitted.
pub(crate) fn time_range(element: &Element) -> Result<TimeRange, BadFilter> {
    let malformed = || {
        BadFilter::Malformed(format!(
            "{} requires a start, an end, or both, in UTC such as 20240401T000000Z, with the end after the start",
            element.name.local
        ))
    };
    let moment = |name: &str, default: Timestamp| match element.attribute(name) {
        None => Ok(default),
        Some(text) => utc(text).ok_or_else(malformed),
    };

    let has_bound = element.attribute("start").or(element.attribute("end")).is_some();
    let range = moment("start", DISTANT_PAST)?..moment("end", DISTANT_FUTURE)?;
    if has_bound && range.start < range.end { Ok(range) } else { Err(malformed()) }
}

fn utc(text: &str) -> Option<Timestamp> {
    let local: DateTime = DateTime::strptime("%Y%m%dT%H%M%S", text.strip_suffix('Z')?).ok()?;
    Zone::utc().to_timestamp(local)
}

/// Parses a DATE-TIME or a DATE. `zone` applies unless the value is in UTC.
fn moment(value: &str, zone: &Zone) -> Option<Timestamp> {
    let value = value.trim();
    if let Some(at) = utc(value) {
        return Some(at);
    }
    let local = DateTime::strptime("%Y%m%dT%H%M%S", value)
        .or_else(|_| DateTime::strptime("%Y%m%dT%H%M%S", format!("{value}T000000")));
    zone.to_timestamp(local.ok()?)
}

/// Removes the escapes from a TEXT value (RFC 5545, section 3.3.11).
fn unescaped(value: &str) -> String {
    let mut text = String::new();
    let mut chars = value.chars();
    while let Some(c) = chars.next() {
        match c {
            '\\' => match chars.next() {
                Some('n' | 'N') => text.push('\n'),
                Some(c) => text.push(c),
                None => text.push('\\'),
            },
            c => text.push(c),
        }
    }
    text
}
