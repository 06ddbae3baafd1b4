//! The parts of a policy that the test changes.

use anyhow::Context as _;
use jiff::civil::{Date, Time, Weekday};
use serde_json::Value;

use super::step::OFFICES;

pub(super) const MEETING_ZONE: &str = "America/Denver";
/// The RRULE names of the weekdays, from Monday.
const WEEKDAYS: [&str; 7] = ["MO", "TU", "WE", "TH", "FR", "SA", "SU"];

/// One version of a policy.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Content {
    pub(super) title: String,
    pub(super) text: String,
    pub(super) first: Date,
    pub(super) last: Option<Date>,
    pub(super) meeting: Option<Meeting>,
    pub(super) deadline: Option<Date>,
    /// `None` means all offices.
    pub(super) audience: Option<Vec<usize>>,
    pub(super) canceled: bool,
}

/// A weekly meeting of one hour.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Meeting {
    pub(super) weekday: Weekday,
    pub(super) time: Time,
}

/// A value for one field. Fields merge independently.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Field {
    Title(String),
    Text(String),
    First(Date),
    Last(Option<Date>),
    Meeting(Option<Meeting>),
    Deadline(Option<Date>),
    Audience(Option<Vec<usize>>),
    Canceled(bool),
}

impl Content {
    /// Reads a policy's JSCalendar event. Notes that Fasti added to the description are left out.
    pub(super) fn parse(event: &Value) -> anyhow::Result<Self> {
        let terms = &event["fasti:policy"];
        let day = |value: &Value| value.as_str().and_then(|text| text.parse().ok());
        let text = event["description"].as_str().or(terms["payload"]["description"].as_str());
        let office = |office: &Value| OFFICES.iter().position(|name| office["name"] == *name);
        let audience = terms["offices"].as_array().map(|offices| {
            let mut audience: Vec<_> = offices.iter().filter_map(office).collect();
            audience.sort_unstable();
            audience
        });
        Ok(Self {
            title: event["title"].as_str().with_context(|| format!("no title: {event}"))?.into(),
            text: without_notes(text.unwrap_or_default()),
            first: day(&terms["start"]).with_context(|| format!("no first day: {event}"))?,
            last: day(&terms["end"]),
            meeting: Meeting::parse(&terms["meetings"][0]),
            deadline: terms["deadlines"].as_object().and_then(|all| all.values().find_map(day)),
            audience,
            // The protocol ignores `fasti:removed` unless the event is canceled.
            canceled: event["status"] == "cancelled",
        })
    }

    pub(super) fn fields(&self) -> [Field; 8] {
        [
            Field::Title(self.title.clone()),
            Field::Text(self.text.clone()),
            Field::First(self.first),
            Field::Last(self.last),
            Field::Meeting(self.meeting),
            Field::Deadline(self.deadline),
            Field::Audience(self.audience.clone()),
            Field::Canceled(self.canceled),
        ]
    }

    pub(super) fn set(&mut self, field: Field) {
        match field {
            Field::Title(title) => self.title = title,
            Field::Text(text) => self.text = text,
            Field::First(day) => self.first = day,
            Field::Last(day) => self.last = day,
            Field::Meeting(meeting) => self.meeting = meeting,
            Field::Deadline(day) => self.deadline = day,
            Field::Audience(audience) => self.audience = audience,
            Field::Canceled(canceled) => self.canceled = canceled,
        }
    }

    pub(super) fn with(&self, fields: &[Field]) -> Self {
        let mut content = self.clone();
        fields.iter().for_each(|field| content.set(field.clone()));
        content
    }

    pub(super) fn is_active_at(&self, office: usize) -> bool {
        !self.canceled && self.audience.as_ref().is_none_or(|audience| audience.contains(&office))
    }

    /// The last day in calendars, where a policy without an end appears on its first day only.
    pub(super) fn last_shown(&self) -> Date {
        self.last.unwrap_or(self.first)
    }
}

impl Meeting {
    pub(super) fn rule(self) -> String {
        format!("FREQ=WEEKLY;BYDAY={}", WEEKDAYS[self.weekday.to_monday_zero_offset() as usize])
    }

    fn parse(meeting: &Value) -> Option<Self> {
        let weekday = weekday(meeting["rule"].as_str()?.split_once("BYDAY=")?.1)?;
        Some(Self { weekday, time: meeting["time"].as_str()?.parse().ok()? })
    }
}

/// Parses the name of a weekday in an RRULE.
pub(super) fn weekday(name: &str) -> Option<Weekday> {
    let offset = WEEKDAYS.iter().position(|known| name.eq_ignore_ascii_case(known))?;
    Weekday::from_monday_zero_offset(offset as i8).ok()
}

pub(super) fn is_note(line: &str) -> bool {
    line.starts_with("[Fasti]")
}

pub(super) fn without_notes(description: &str) -> String {
    description.lines().filter(|line| !is_note(line)).collect()
}
