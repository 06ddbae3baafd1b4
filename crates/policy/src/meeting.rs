//! A policy's recurring meeting, as `fasti:policy/meetings` stores it.
//!
//! The meeting is the only item of a list. Lists merge as a whole, so concurrent edits never combine
//! one office's time with another's zone.
//!
//! An amendment can replace the meeting. A meeting's *anchor* is the day from which its rule counts. For example, a meeting every
//! other week keeps its anchor, and so its weeks, if an amendment changes only its room.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::ops::RangeInclusive;

use fasti_base::error::{CommandError, Object, invalid};
use fasti_base::ids::ResourceId;
use fasti_calendar::{Frequency, Rule, Zone, ical};
use fasti_events::merge::SKIPPED_DAYS_MAX;
use fasti_events::overrides::OVERRIDES;
use fasti_events::schedule::Schedule;
use jiff::civil::{Date, DateTime, Time};
use jiff::{SignedDuration, Span, SpanRelativeTo};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::amendments;
use super::days::{OCCURRENCES_MAX, schedule_patch};
use super::fields::MEETING;

const LENGTH_MAX: SignedDuration = SignedDuration::from_hours(24);

/// A recurring meeting: its time, zone, length and rule, with an optional title, room and skipped days.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Meeting {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) title: Option<String>,
    /// The local start, as `HH:MM`.
    time: String,
    time_zone: String,
    duration: String,
    /// The value of an RRULE (RFC 5545, section 3.3.10).
    rule: String,
    /// Days without a meeting.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    except: Vec<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) room: Option<Room>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Room {
    pub(crate) id: ResourceId,
    /// The room's name when it was chosen. Approvers sign that name.
    pub(crate) name: String,
}

/// A meeting's parsed rule.
struct Recurrence {
    rule: Rule,
    /// Its JSCalendar form.
    json: Value,
}

/// A meeting as it applies in one period.
#[derive(Clone, PartialEq)]
pub(crate) struct Anchored {
    pub(crate) meeting: Meeting,
    /// The day from which its rule counts.
    pub(crate) anchor: Date,
}

/// Each period's meeting, by the period's first day. `None` for a period without one.
pub(crate) type MeetingsByPeriod = BTreeMap<Date, Option<Anchored>>;

/// The meeting of the period that a day is in.
pub(crate) fn meeting_on(meetings: &MeetingsByPeriod, day: Date) -> Option<&Anchored> {
    let (_, meeting) = meetings.range(..=day).next_back()?;
    meeting.as_ref()
}

/// A time zone of a policy's meeting that this release's database lacks. That meeting has no series here.
pub fn unknown_zone(policy: &Object) -> Option<&str> {
    let meetings = amendments::values(policy, &MEETING);
    let mut zones = meetings.filter_map(|(_, list)| list[0]["timeZone"].as_str());
    zones.find(|name| Zone::iana(name).is_none())
}

impl Meeting {
    /// The members of its JSON form.
    pub const MEMBERS: [&str; 7] =
        ["title", "time", "timeZone", "duration", "rule", "except", "room"];

    /// Reads a policy's meetings. A change that keeps the rule keeps its anchor. `first` is the policy's first day.
    pub(crate) fn by_period(event: &Object, first: Date) -> MeetingsByPeriod {
        let mut all = MeetingsByPeriod::new();
        for (from, list) in amendments::values(event, &MEETING) {
            let from = from.max(first);
            let previous = all.values().next_back().cloned().flatten();
            let anchored = Self::deserialize(&list[0]).ok().map(|meeting| {
                let anchor = meeting.anchor_after(previous.as_ref(), from);
                Anchored { meeting, anchor }
            });
            all.insert(from, anchored);
        }
        all
    }

    /// The day from which its rule counts, in a period that begins on `from`.
    pub(super) fn anchor_after(&self, previous: Option<&Anchored>, from: Date) -> Date {
        match previous {
            Some(previous) if previous.meeting.rule == self.rule => previous.anchor,
            _ => from,
        }
    }

    /// The same meeting with an event's time of day, zone and length.
    pub(super) fn at_time_of(&self, event: &Schedule) -> Option<Self> {
        if event.is_all_day() {
            return None;
        }
        let (start, end) = event.local_span()?;
        Some(Self {
            time: start.strftime("%H:%M").to_string(),
            time_zone: event.time_zone()?.to_owned(),
            duration: end.duration_since(start).to_string(),
            ..self.clone()
        })
    }

    /// The same meeting with another rule from a day on. It keeps its end, or its number of remaining occurrences.
    pub(super) fn repeating(&self, pattern: &str, anchor: Date, from: Date) -> Option<Self> {
        let start = anchor.to_datetime(self.start_time()?);
        let rule = self.recurrence(start)?.rule;

        let remaining = rule.count().map(|_| {
            let all = rule.exclusions(start).take(OCCURRENCES_MAX);
            format!("COUNT={}", all.filter(|at| at.date() >= from).count())
        });
        let until = self.rule.split(';').find(|part| part.to_uppercase().starts_with("UNTIL="));
        let parts = [pattern].into_iter().chain(remaining.as_deref().or(until));
        Some(Self { rule: Vec::from_iter(parts).join(";"), ..self.clone() })
    }

    /// Validates a new meeting whose room is already resolved. `path` names it in errors.
    pub fn parse(value: &Value, path: &str) -> Result<Self, CommandError> {
        let mut names = value.as_object().into_iter().flat_map(Object::keys);
        if let Some(name) = names.find(|name| !Self::MEMBERS.contains(&name.as_str())) {
            let problem = format!("unknown field; expected {}", Self::MEMBERS.join(", "));
            return Err(invalid(&format!("{path}/{name}"), problem));
        }
        let mut meeting = Self::deserialize(value).map_err(|error| {
            invalid(path, format!("{error}; a meeting needs time, timeZone, duration and rule"))
        })?;

        let refuse = |name: &str, found: &str, expected: &str| {
            Err(invalid(&format!("{path}/{name}"), format!("{found:?} is not {expected}")))
        };
        if meeting.start_time().is_none() {
            return refuse("time", &meeting.time, "a time of day such as \"09:00\"");
        }
        let Some(zone) = Zone::canonical_name(&meeting.time_zone) else {
            let expected = "an IANA time zone such as \"America/Denver\"";
            return refuse("timeZone", &meeting.time_zone, expected);
        };
        meeting.time_zone = zone;
        if !meeting.has_valid_length() {
            let expected = "a length of up to 24 hours, such as \"PT1H\"";
            return refuse("duration", &meeting.duration, expected);
        }
        if meeting.recurrence(DateTime::constant(2000, 1, 1, 0, 0, 0, 0)).is_none() {
            let expected =
                "a daily, weekly, monthly or yearly RRULE such as \"FREQ=WEEKLY;BYDAY=MO\"";
            return refuse("rule", &meeting.rule, expected);
        }
        if let Some(day) = meeting.except.iter().find(|day| super::parse_day(day).is_none()) {
            return refuse("except", day, "a day such as \"2027-05-31\"");
        }
        if meeting.except.len() > SKIPPED_DAYS_MAX {
            let problem = format!("expected at most {SKIPPED_DAYS_MAX} days");
            return Err(invalid(&format!("{path}/except"), problem));
        }
        Ok(meeting)
    }

    /// The JSCalendar members that schedule it between two days. `None` if it never occurs. Its rule counts from `anchor`.
    /// `moves` has new starts by regular day, and `None` for a moved meeting that does not take place.
    pub(crate) fn schedule(
        &self,
        anchor: Date,
        (first, mut last): (Date, Option<Date>),
        moves: &BTreeMap<Date, Option<DateTime>>,
    ) -> Option<Object> {
        if !self.has_valid_length() {
            return None;
        }
        let time = self.start_time()?;
        let Recurrence { rule, json } = self.recurrence(anchor.to_datetime(time))?;

        // Unlike `occurrences`, `exclusions` yields the anchor only if it matches the rule.
        let starts = || rule.exclusions(anchor.to_datetime(time)).take(OCCURRENCES_MAX);
        // A series always includes its start, so the start must match the rule.
        let start = starts().find(|start| start.date() >= first)?;
        // A count would begin again at the new start, so the day of the last occurrence ends the series instead.
        if anchor < first && rule.count().is_some() {
            let last_occurrence = starts().last().map(DateTime::date);
            last = last_occurrence.into_iter().chain(last).min();
        }
        let is_inside = |day: &Date| *day >= first && last.is_none_or(|last| *day <= last);
        if !is_inside(&start.date()) {
            return None;
        }

        let mut schedule = Object::from_iter([
            ("start".to_owned(), json!(start.to_string())),
            ("duration".to_owned(), json!(self.duration)),
            ("timeZone".to_owned(), json!(self.time_zone)),
            ("recurrenceRules".to_owned(), json!([json])),
        ]);
        schedule.extend(schedule_patch(&schedule, None, last, None));

        // Only the days up to the last moved meeting matter, and the series may have no end.
        let last_move = moves.keys().copied().rfind(is_inside);
        let regular_days = starts().map(DateTime::date).take_while(|day| Some(*day) <= last_move);
        let overrides = self.overrides(regular_days.filter(is_inside), time, moves);
        if !overrides.is_empty() {
            schedule.insert(OVERRIDES.into(), Value::Object(overrides));
        }
        Some(schedule)
    }

    /// The JSCalendar overrides for the moved meetings among some regular days, and for all skipped days.
    fn overrides(
        &self,
        regular_days: impl Iterator<Item = Date>,
        time: Time,
        moves: &BTreeMap<Date, Option<DateTime>>,
    ) -> Object {
        let recurrence_id = |day: Date| day.to_datetime(time).to_string();
        let mut overrides = Object::new();
        for day in regular_days {
            let patch = match moves.get(&day) {
                Some(Some(start)) => json!({ "start": start.to_string() }),
                Some(None) => json!({ "excluded": true }),
                None => continue,
            };
            overrides.insert(recurrence_id(day), patch);
        }
        for day in self.except.iter().take(SKIPPED_DAYS_MAX).filter_map(|day| super::parse_day(day))
        {
            overrides.insert(recurrence_id(day), json!({ "excluded": true }));
        }
        overrides
    }

    /// Whether any meeting of [`Self::schedule`] takes place. Servers refuse a series without occurrences.
    pub(crate) fn takes_place(
        &self,
        anchor: Date,
        (first, last): (Date, Option<Date>),
        moves: &BTreeMap<Date, Option<DateTime>>,
    ) -> bool {
        let Some(time) = self.start_time() else { return false };
        let start = anchor.to_datetime(time);
        let Some(Recurrence { rule, .. }) = self.recurrence(start) else { return false };

        let days = rule.exclusions(start).take(OCCURRENCES_MAX).map(DateTime::date);
        days.take_while(|day| last.is_none_or(|last| *day <= last)).any(|day| {
            let is_moved_away = moves.get(&day) == Some(&None);
            day >= first && !is_moved_away && !self.except.contains(&day.to_string())
        })
    }

    /// The days in a range on which two meetings differ.
    pub(crate) fn changed_days(
        before: Option<&Anchored>,
        after: Option<&Anchored>,
        days: RangeInclusive<Date>,
    ) -> BTreeSet<Date> {
        let [old, new] = [before, after].map(|side| {
            side.and_then(|side| side.meeting.days(side.anchor, &days)).unwrap_or_default()
        });
        let has_same_details = match (before, after) {
            (Some(before), Some(after)) => before.meeting.has_same_details(&after.meeting),
            _ => false,
        };
        // With the same details, only added and dropped days differ. Otherwise all do.
        if has_same_details { &old ^ &new } else { &old | &new }
    }

    /// Whether two meetings differ at most in their days.
    fn has_same_details(&self, other: &Self) -> bool {
        self.title == other.title
            && self.time == other.time
            && self.time_zone == other.time_zone
            && self.duration == other.duration
            && self.room == other.room
    }

    /// The regular days in a range, without the skipped ones.
    fn days(&self, anchor: Date, days: &RangeInclusive<Date>) -> Option<BTreeSet<Date>> {
        let start = anchor.to_datetime(self.start_time()?);
        let rule = self.recurrence(start)?.rule;
        let all = rule.exclusions(start).take(OCCURRENCES_MAX).map(DateTime::date);
        let is_held = |day: &Date| days.contains(day) && !self.except.contains(&day.to_string());
        Some(all.take_while(|day| day <= days.end()).filter(is_held).collect())
    }

    fn start_time(&self) -> Option<Time> {
        if self.time.len() != "HH:MM".len() {
            return None;
        }
        Time::strptime("%H:%M", &self.time).ok()
    }

    fn has_valid_length(&self) -> bool {
        let is_allowed = |byte: u8| byte.is_ascii_digit() || b"PDTHM".contains(&byte);
        if !self.duration.starts_with('P') || !self.duration.bytes().all(is_allowed) {
            return false;
        }
        let Ok(span) = self.duration.parse::<Span>() else { return false };
        let length = span.to_duration(SpanRelativeTo::days_are_24_hours());
        length.is_ok_and(|length| length.is_positive() && length <= LENGTH_MAX)
    }

    /// Parses the rule as part of a small iCalendar file, because that reader converts an UNTIL in UTC to local time.
    fn recurrence(&self, start: DateTime) -> Option<Recurrence> {
        let is_rule = |byte: u8| byte.is_ascii_alphanumeric() || b"=;,+-".contains(&byte);
        if !self.rule.bytes().all(is_rule) {
            return None;
        }

        let zone = Zone::iana(&self.time_zone)?;
        let start = start.strftime("%Y%m%dT%H%M%S");
        let text = format!(
            "BEGIN:VCALENDAR\r\nBEGIN:VEVENT\r\nUID:meeting\r\nDTSTART;TZID={}:{start}\r\n\
             RRULE:{}\r\nEND:VEVENT\r\nEND:VCALENDAR\r\n",
            zone.name(),
            self.rule
        );
        let (_, event) = ical::read(text.as_bytes()).events.pop()?;
        let json = event.get("recurrenceRules")?.get(0)?.clone();
        let rule = Rule::from_json(&json, "").ok()?;
        let is_daily_or_slower = matches!(
            rule.frequency(),
            Frequency::Daily | Frequency::Weekly | Frequency::Monthly | Frequency::Yearly
        );
        is_daily_or_slower.then_some(Recurrence { rule, json })
    }
}

impl fmt::Display for Meeting {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(title) = &self.title {
            write!(out, "{title}: ")?;
        }
        let length = self
            .duration
            .parse::<Span>()
            .map_or_else(|_| self.duration.clone(), |span| format!("{span:#}"));
        write!(out, "{} {} for {length} repeating {}", self.time, self.time_zone, self.rule)?;
        if !self.except.is_empty() {
            write!(out, " except {}", self.except.join(" "))?;
        }
        if let Some(room) = &self.room {
            write!(out, " in {}", room.name)?;
        }
        Ok(())
    }
}
