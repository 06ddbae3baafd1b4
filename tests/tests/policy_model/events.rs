//! Reduces iCalendar and JSCalendar output to facts that can be compared, without using Fasti's own parsers.

use std::collections::BTreeMap;

use anyhow::{Context as _, ensure};
use jiff::civil::{Date, DateTime, date};
use jiff::tz::TimeZone;
use jiff::{Span, Timestamp, ToSpan as _};
use serde_json::Value;

use super::content::{MEETING_ZONE, is_note, weekday, without_notes};
use super::step::PolicyId;

/// All policies start after this day, which is shortly before a change to daylight saving time.
pub(super) const EPOCH: Date = date(2090, 2, 1);
/// Endless meetings are compared up to this day.
pub(super) const HORIZON: Date = date(2091, 3, 31);

/// Sorted statements about one policy, its meetings and its deadline. Canceled events contribute none.
pub(super) type Facts = Vec<String>;

/// An event as a calendar app would show it.
#[derive(Debug)]
pub(super) struct Event {
    pub(super) uid: String,
    pub(super) sequence: u64,
    title: String,
    description: String,
    status: String,
    /// The start and end of each occurrence. All-day events are in UTC.
    occurrences: Vec<(Timestamp, Timestamp)>,
}

/// The wording of each fact, shared by the expected and the actual side.
pub(super) mod fact {
    use super::{Date, PolicyId, Timestamp};

    pub(crate) fn days(first: Date, last: Date, status: &str) -> String {
        format!("days {first} to {last}, {status}")
    }

    pub(crate) fn title(title: &str) -> String {
        format!("title {title}")
    }

    pub(crate) fn text(text: &str) -> String {
        format!("text {text}")
    }

    pub(crate) fn pending() -> String {
        "a change is pending".into()
    }

    pub(in super::super) fn successor(id: PolicyId) -> String {
        format!("superseded by {id}")
    }

    pub(crate) fn meeting(start: Timestamp, end: Timestamp, status: &str) -> String {
        format!("meeting {start} to {end}, {status}")
    }

    pub(crate) fn deadline(day: Date, status: &str) -> String {
        format!("deadline {day}, {status}")
    }
}

pub(super) fn facts(events: &[Event]) -> anyhow::Result<BTreeMap<PolicyId, Facts>> {
    let mut all = BTreeMap::<_, Facts>::new();
    for event in events.iter().filter(|event| !event.is_canceled()) {
        let id = PolicyId::find(&event.title).with_context(|| format!("unknown {event:?}"))?;
        all.entry(id).or_default().extend(event.facts(id));
    }
    all.values_mut().for_each(|facts| facts.sort());
    Ok(all)
}

impl Event {
    /// Reads every VEVENT in a text (RFC 5545).
    pub(super) fn from_icalendar(text: &str) -> anyhow::Result<Vec<Self>> {
        let text = unfold(text);
        let components = text.split("BEGIN:VEVENT\n").skip(1);
        let components = components.filter_map(|rest| Some(rest.split_once("END:VEVENT")?.0));
        let is_cancel = text.contains("\nMETHOD:CANCEL\n");
        components
            .map(|lines| Self::from_vevent(lines, is_cancel).context(lines.to_owned()))
            .collect()
    }

    /// Reads the response of `GET /v1/events?expand=true`.
    pub(super) fn from_agenda(agenda: &Value) -> anyhow::Result<Vec<Self>> {
        ensure!(agenda["more"] == false, "the agenda is truncated");
        let occurrences = agenda["occurrences"].as_array().context("no occurrences")?;
        let mut events = Vec::new();
        for view in agenda["events"].as_array().context("no events")? {
            let mut event = Self::without_times(&view["event"]);
            for occurrence in occurrences.iter().filter(|listed| listed["uid"] == event.uid) {
                let start = string(&occurrence["starts_at"]).parse()?;
                let end = string(&occurrence["ends_at"]).parse()?;
                // The request covers an extra day, because the horizon is a day in Denver.
                if TimeZone::get(MEETING_ZONE)?.to_datetime(start).date() <= HORIZON {
                    event.occurrences.push((start, end));
                }
            }
            events.push(event);
        }
        Ok(events)
    }

    /// Reads a policy's own JSCalendar event.
    pub(super) fn from_policy(json: &Value) -> anyhow::Result<Self> {
        let start = string(&json["start"]).parse::<DateTime>()?;
        let end = start + string(&json["duration"]).parse::<Span>()?;
        let occurrences =
            vec![(TimeZone::UTC.to_timestamp(start)?, TimeZone::UTC.to_timestamp(end)?)];
        Ok(Self { occurrences, ..Self::without_times(json) })
    }

    pub(super) fn is_canceled(&self) -> bool {
        self.status == "cancelled"
    }

    /// The first and last day of a single all-day event.
    pub(super) fn days(&self) -> Option<(Date, Date)> {
        let [(start, end)] = self.occurrences[..] else { return None };
        Some((utc_day(start), utc_day(end - 1.second())))
    }

    fn without_times(json: &Value) -> Self {
        Self {
            uid: string(&json["uid"]),
            sequence: 0,
            title: string(&json["title"]),
            description: string(&json["description"]),
            status: json["status"].as_str().unwrap_or("confirmed").into(),
            occurrences: Vec::new(),
        }
    }

    fn from_vevent(lines: &str, is_cancel: bool) -> anyhow::Result<Self> {
        let value = |name: &str| property(lines, name).map(|(_, value)| value);
        let text = |name: &str| value(name).unwrap_or_default().replace("\\n", "\n");
        Ok(Self {
            uid: text("UID"),
            sequence: value("SEQUENCE").unwrap_or("0").parse()?,
            title: text("SUMMARY"),
            description: text("DESCRIPTION"),
            status: value("STATUS").unwrap_or("CONFIRMED").to_lowercase(),
            // A cancellation message needs no times (RFC 5546, 3.2.5).
            occurrences: if is_cancel { Vec::new() } else { occurrences(lines)? },
        })
    }

    fn facts(&self, id: PolicyId) -> Facts {
        let status = &self.status;
        let times = self.occurrences.iter().map(|&(start, end)| {
            if self.uid == id.uid() {
                fact::days(utc_day(start), utc_day(end - 1.second()), status)
            } else if self.title.contains("Report due") {
                fact::deadline(utc_day(start), status)
            } else {
                fact::meeting(start, end, status)
            }
        });
        let mut facts: Facts = times.collect();
        if self.uid == id.uid() {
            facts.extend([fact::title(&self.title), fact::text(&without_notes(&self.description))]);
            for note in self.description.lines().filter(|line| is_note(line)) {
                facts.extend(note.contains("pending").then(fact::pending));
                facts.extend(PolicyId::find(note).map(fact::successor));
            }
        }
        facts
    }
}

/// Joins folded lines and ends each line with a line feed.
pub(super) fn unfold(text: &str) -> String {
    text.replace('\r', "").replace("\n ", "")
}

fn occurrences(lines: &str) -> anyhow::Result<Vec<(Timestamp, Timestamp)>> {
    let value = |name: &str| property(lines, name).map(|(_, value)| value);
    let (start, zone) = local_time(property(lines, "DTSTART").context("no DTSTART")?)?;
    let end = match property(lines, "DTEND") {
        Some(end) => local_time(end)?.0,
        None => start + value("DURATION").unwrap_or("P1D").parse::<Span>()?,
    };
    let length = start.duration_until(end);
    let starts = match value("RRULE") {
        Some(rule) => expand_weekly(start, &zone, rule)?,
        None => vec![zone.to_timestamp(start)?],
    };
    ensure!(value("EXDATE").or(value("RDATE")).is_none(), "exceptions are not supported");
    Ok(starts.into_iter().map(|start| (start, start + length)).collect())
}

/// A property's parameters and value.
fn property<'a>(lines: &'a str, name: &str) -> Option<(&'a str, &'a str)> {
    let mut rests = lines.lines().filter_map(|line| line.strip_prefix(name));
    rests.find(|rest| rest.starts_with([':', ';']))?.split_once(':')
}

fn local_time((parameters, value): (&str, &str)) -> anyhow::Result<(DateTime, TimeZone)> {
    let zone = parameters.split(';').find_map(|parameter| parameter.strip_prefix("TZID="));
    Ok((value.trim_end_matches('Z').parse()?, zone.map_or(Ok(TimeZone::UTC), TimeZone::get)?))
}

/// DTSTART always counts as the first occurrence, even if the rule does not match it (RFC 5545, 3.3.10).
fn expand_weekly(start: DateTime, zone: &TimeZone, rule: &str) -> anyhow::Result<Vec<Timestamp>> {
    let mut parts: BTreeMap<_, _> =
        rule.split(';').filter_map(|part| part.split_once('=')).collect();
    let day = parts.remove("BYDAY").map_or(Some(start.weekday()), weekday).context("BYDAY")?;
    let until = parts.remove("UNTIL").map(str::parse::<Timestamp>).transpose()?;
    ensure!(parts == BTreeMap::from([("FREQ", "WEEKLY")]), "unsupported rule");
    let mut starts = vec![zone.to_timestamp(start)?];
    let mut next = start.nth_weekday(1, day)?;
    while next.date() <= HORIZON && zone.to_timestamp(next)? <= until.unwrap_or(Timestamp::MAX) {
        starts.push(zone.to_timestamp(next)?);
        next = next.nth_weekday(1, day)?;
    }
    Ok(starts)
}

fn utc_day(time: Timestamp) -> Date {
    TimeZone::UTC.to_datetime(time).date()
}

fn string(value: &Value) -> String {
    value.as_str().unwrap_or_default().to_owned()
}
