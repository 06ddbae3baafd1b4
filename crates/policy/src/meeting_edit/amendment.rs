//! Searches for the amendment that gives a policy's meeting the occurrences of a series that a user has edited.
//!
//! For example, a user drags a weekly series from Mondays at 9:00 to Tuesdays at 10:00. The new time alone gives the wrong days,
//! so the search also takes the edited rule. It tests each candidate by its upcoming occurrences. A meeting's `anchor` is the day
//! from which its rule counts.

use std::collections::BTreeMap;

use fasti_base::error::Object;
use fasti_calendar::ical;
use fasti_events::schedule::Schedule;
use fasti_events::time_fields::{RULES, START};
use jiff::civil::Date;
use serde_json::{Value, json};

use super::{MeetingSeries, RegularOccurrence, is_prefix};
use crate::meeting::{Anchored, Meeting, MeetingsByPeriod, meeting_on};

/// The inputs of the search for an amendment that gives the meeting an edited series' occurrences.
pub(super) struct AmendmentSearch<'a> {
    pub(super) series: &'a MeetingSeries,
    pub(super) edited: &'a Object,
    /// The upcoming occurrences of `edited`.
    pub(super) wanted: &'a [RegularOccurrence],
    /// The meetings of [`MeetingSeries::working`].
    pub(super) working: MeetingsByPeriod,
    /// The meetings of [`MeetingSeries::shown`].
    pub(super) shown: MeetingsByPeriod,
    /// The day on which the series ends.
    pub(super) last_day: Option<Date>,
}

/// A new meeting from a day on, with the occurrences that it has.
pub(super) struct Amendment {
    pub(super) from: Date,
    pub(super) meeting: Meeting,
    pub(super) slots: Vec<RegularOccurrence>,
}

impl AmendmentSearch<'_> {
    /// Tries an amendment from one day: first with only the edited time, and then also with the edited rule.
    pub(super) fn attempt(&self, from: Date) -> Option<Amendment> {
        // A pending change may have removed the meeting that calendars show.
        let Anchored { meeting, anchor } =
            meeting_on(&self.working, from).or_else(|| meeting_on(&self.shown, from))?;
        let previous = self.working.range(..from).next_back().and_then(|(_, one)| one.as_ref());

        let retimed = meeting.at_time_of(&Schedule::of(self.edited))?;
        let with_new_rule =
            pattern(self.edited).and_then(|rule| retimed.repeating(&rule, *anchor, from));

        [Some(retimed), with_new_rule].into_iter().flatten().find_map(|meeting| {
            let anchor = meeting.anchor_after(previous, from);
            let event = meeting.schedule(anchor, (from, self.last_day), &BTreeMap::new())?;
            let slots = self.series.slots(&event, from);
            let fits = !slots.is_empty() && is_prefix(&slots, self.wanted);
            fits.then_some(Amendment { from, meeting, slots })
        })
    }

    /// The days of the amendments directly after a day that only repeat the meeting that calendars show on it.
    pub(super) fn repeats_after(&self, from: Date) -> Vec<Date> {
        let old = self.shown.range(..=from).next_back().map(|(_, meeting)| meeting);
        let later = self.working.iter().filter(|(day, _)| **day > from);
        later.take_while(|(_, meeting)| Some(*meeting) == old).map(|(day, _)| *day).collect()
    }
}

/// The value of the series' only RRULE, without its end. It names the day that the start implies.
fn pattern(event: &Object) -> Option<String> {
    let [Value::Object(rule)] = event.get(RULES)?.as_array()?.as_slice() else { return None };
    let (start, _) = Schedule::of(event).local_span()?;
    let mut rule = rule.clone();
    rule.retain(|name, _| name != "until" && name != "count");

    // Write the rule as iCalendar, and read its line.
    let plain = [(START.to_owned(), json!(start.to_string())), (RULES.to_owned(), json!([rule]))];
    let text = ical::write(&[Object::from_iter(plain)]).replace("\r\n ", "");
    let rule = text.lines().find_map(|line| line.strip_prefix("RRULE:"))?;

    // An amendment's rule counts from another day than the series' start, so it must name the weekday or the day of the month.
    Some(match rule.split(';').next()? {
        _ if rule.contains(";BY") => rule.to_owned(),
        "FREQ=WEEKLY" => {
            format!("{rule};BYDAY={}", start.strftime("%a").to_string()[..2].to_uppercase())
        }
        "FREQ=MONTHLY" => format!("{rule};BYMONTHDAY={}", start.day()),
        _ => rule.to_owned(),
    })
}
