//! Reads and edits all-day events and weekly series as a calendar app does (RFC 5545). It shares no code with the product.

use std::collections::BTreeSet;
use std::fmt;

use jiff::civil::{Date, DateTime, date};
use jiff::tz::TimeZone;
use jiff::{Span, ToSpan as _};

use super::passages::{self, Passages, TEXT};
use super::step::{Edit, Invitation, ROOM_ADDRESS, ZONE};

/// The oracles compare calendars on these days, which include all that a history names.
pub(crate) const FIRST_COMPARED: Date = date(2090, 1, 20);
pub(crate) const LAST_COMPARED: Date = date(2090, 8, 10);

/// One entry in a day view, in local time.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Occurrence {
    pub(crate) start: DateTime,
    pub(crate) end: DateTime,
    pub(crate) title: String,
    pub(crate) uid: String,
}

/// An iCalendar object.
#[derive(Clone, Default)]
pub(crate) struct Calendar {
    /// The lines outside events, without the last one.
    head: Vec<String>,
    events: Vec<Event>,
}

/// The unfolded lines of a `VEVENT`.
#[derive(Clone)]
struct Event(Vec<String>);

impl Calendar {
    pub(crate) fn parse(text: &str) -> Self {
        let (mut calendar, mut event) = (Self::default(), None);
        for line in text.replace('\r', "").replace("\n ", "").lines() {
            match (line, &mut event) {
                ("BEGIN:VEVENT", _) => event = Some(Event(Vec::new())),
                ("END:VEVENT", _) => calendar.events.extend(event.take()),
                ("END:VCALENDAR" | "", _) => {}
                (_, Some(Event(lines))) => lines.push(line.into()),
                (_, None) => calendar.head.push(line.into()),
            }
        }
        calendar
    }

    pub(crate) fn appointment(uid: &str, title: &str, day: Date) -> Self {
        let mut event = Event(vec![format!("UID:{uid}"), format!("SUMMARY:{title}")]);
        event.set("DTSTAMP", ":20900101T000000Z");
        event.schedule(day.at(10, 0, 0, 0), 1.hour());
        let head = ["BEGIN:VCALENDAR", "VERSION:2.0", "PRODID:-//App//EN"];
        Self { head: head.map(String::from).into(), events: vec![event] }
    }

    pub(crate) fn invitation(uid: &str, invitation: &Invitation) -> Self {
        let Invitation { title, start, organizer, attendees } = invitation;
        let mut calendar = Self::appointment(uid, title, start.date());
        let event = &mut calendar.events[0];
        event.schedule(*start, 1.hour());
        event.set("ORGANIZER", &format!(":mailto:{organizer}"));
        for address in attendees {
            let kind = if address == ROOM_ADDRESS { "ROOM" } else { "INDIVIDUAL" };
            event.0.push(format!(
                "ATTENDEE;CUTYPE={kind};PARTSTAT=NEEDS-ACTION;RSVP=TRUE:mailto:{address}"
            ));
        }
        calendar
    }

    pub(crate) fn uid(&self) -> &str {
        self.events[0].value("UID").unwrap()
    }

    pub(crate) fn description(&self) -> &str {
        self.events[0].value("DESCRIPTION").unwrap_or_default()
    }

    pub(crate) fn location(&self) -> Option<&str> {
        self.events[0].value("LOCATION")
    }

    pub(crate) fn organizer(&self) -> Option<&str> {
        self.events[0].people("ORGANIZER").next().map(|(_, address)| address)
    }

    /// Whether it invites anyone but its organizer and the room.
    pub(crate) fn has_guests(&self) -> bool {
        let mut attendees = self.events[0].people("ATTENDEE");
        attendees.any(|(_, address)| address != ROOM_ADDRESS && Some(address) != self.organizer())
    }

    /// An attendee's `PARTSTAT`, or `None` if the address is not invited.
    pub(crate) fn response(&self, address: &str) -> Option<&str> {
        let (parameters, _) = self.events[0].people("ATTENDEE").find(|(_, own)| *own == address)?;
        let status = parameters.split(';').find_map(|part| part.strip_prefix("PARTSTAT="));
        Some(status.unwrap_or("NEEDS-ACTION"))
    }

    pub(crate) fn remove(&mut self, names: &[&str]) {
        self.events.iter_mut().for_each(|event| event.remove(names));
    }

    pub(crate) fn shorten_descriptions(&mut self, chars_max: usize) {
        for event in &mut self.events {
            let Some(text) = event.value("DESCRIPTION") else { continue };
            // An escape sequence is one character.
            let mut is_escaped = false;
            let mut starts = text.char_indices().filter(|(_, letter)| {
                let starts_character = !is_escaped;
                is_escaped = starts_character && *letter == '\\';
                starts_character
            });
            if let Some((end, _)) = starts.nth(chars_max) {
                event.set("DESCRIPTION", &format!(":{}", &text[..end]));
            }
        }
    }

    /// The lines that Fasti has added to the description.
    pub(crate) fn notes(&self) -> Vec<String> {
        let lines = self.description().split("\\n");
        lines.filter(|line| line.starts_with("[Fasti]")).map(String::from).collect()
    }

    /// The description without its notes.
    pub(crate) fn sentences(&self) -> Passages {
        passages::split(&self.description().replace("\\n", "\n").into())
    }

    pub(crate) fn is_series(&self) -> bool {
        self.events[0].value("RRULE").is_some()
    }

    pub(crate) fn is_all_day(&self) -> bool {
        self.events[0].value("DTSTART").is_some() && self.events[0].is_all_day()
    }

    pub(crate) fn is_free(&self) -> bool {
        self.events[0].value("TRANSP") == Some("TRANSPARENT")
    }

    pub(crate) fn occurrences(&self) -> BTreeSet<Occurrence> {
        self.occurrences_until(LAST_COMPARED)
    }

    pub(crate) fn occurrences_until(&self, last_day: Date) -> BTreeSet<Occurrence> {
        let mut all = BTreeSet::new();
        for series in self.events.iter().filter(|event| event.value("RECURRENCE-ID").is_none()) {
            if series.is_canceled() {
                continue;
            }
            let is_same = |event: &&Event| event.value("UID") == series.value("UID");
            let changed: Vec<_> = (self.events.iter().filter(is_same))
                .filter_map(|event| Some((event.time("RECURRENCE-ID")?, event)))
                .collect();
            let regular = series.starts(last_day).into_iter();
            let regular = regular.filter(|start| changed.iter().all(|(id, _)| id != start));
            all.extend(regular.map(|start| series.occurrence(start)));
            let changed = changed.iter().filter(|(_, event)| !event.is_canceled());
            all.extend(changed.map(|(_, event)| event.occurrence(event.start())));
        }
        all.retain(|occurrence| occurrence.start.date() <= last_day);
        all
    }

    /// The objects that an app saves for an edit, or `None` if it offers no such edit. An empty list means a deletion.
    pub(crate) fn edited(&self, edit: &Edit, today: Date, stamp: &str) -> Option<Vec<Self>> {
        let (mut edited, series) = (self.clone(), &self.events[0]);
        let upcoming = |nth: usize| {
            let is_changed = |start: &DateTime| {
                self.events.iter().any(|event| event.time("RECURRENCE-ID") == Some(*start))
            };
            let starts = series.starts(LAST_COMPARED).into_iter().filter(|_| self.is_series());
            starts.filter(|start| start.date() > today && !is_changed(start)).nth(nth)
        };
        let mut added = None;
        match edit {
            Edit::Create(..) | Edit::Invite(_) => return None,
            Edit::Respond(guest, status) => {
                let uri = format!(":mailto:{}", guest.address());
                let mut lines = edited.events[0].0.iter_mut();
                let line =
                    lines.find(|line| line.starts_with("ATTENDEE") && line.ends_with(&uri))?;
                let parts = line.strip_suffix(&uri)?.split(';');
                let kept = Vec::from_iter(parts.filter(|part| !part.starts_with("PARTSTAT=")));
                *line = format!("{};PARTSTAT={status}{uri}", kept.join(";"));
            }
            Edit::Delete => return Some(Vec::new()),
            Edit::Rename(title) => edited.events[0].set("SUMMARY", &format!(":{title}")),
            Edit::Revise(revisions) => {
                let text = self.sentences().revised(revisions).value(TEXT);
                let mut lines = self.notes();
                lines.extend(text.as_str()?.lines().map(String::from));
                edited.events[0].set("DESCRIPTION", &format!(":{}", lines.join("\\n")));
            }
            Edit::Reschedule(_) if series.is_all_day() => {
                edited.events[0].schedule(series.start() + 1.day(), series.length());
            }
            Edit::Reschedule(hour) => edited.move_to_hour(*hour),
            Edit::Postpone(days) => {
                edited.events[0].schedule(series.start() + days.days(), series.length());
            }
            Edit::CutAndPaste { nth, uid, .. } => {
                let (start, mut pasted) = (upcoming(*nth)?, series.clone());
                pasted.remove(&["RRULE", "EXDATE", "RDATE"]);
                pasted.set("UID", &format!(":{uid}"));
                pasted.schedule(start + 2.days(), series.length());
                added = Some(Self { head: self.head.clone(), events: vec![pasted] });
                edited.events[0].0.push(format!("EXDATE{}", local(start)));
            }
            Edit::Duplicate(hour, uid) => {
                let duplicate = added.insert(self.clone());
                duplicate.move_to_hour(*hour);
                duplicate.events.iter_mut().for_each(|event| event.set("UID", &format!(":{uid}")));
            }
            Edit::MoveOne(nth) => {
                let (start, mut moved) = (upcoming(*nth)?, series.clone());
                moved.remove(&["RRULE", "EXDATE", "RDATE"]);
                moved.set("RECURRENCE-ID", &local(start));
                moved.schedule(start + 2.days(), series.length());
                edited.events.push(moved);
            }
            Edit::DeleteOne(nth) => {
                edited.events[0].0.push(format!("EXDATE{}", local(upcoming(*nth)?)));
            }
            Edit::Split(nth, hour, uid) => {
                let (start, mut following) = (upcoming(*nth)?, series.clone());
                following.remove(&["EXDATE", "RDATE", "X-FASTI-COPY"]);
                following.set("UID", &format!(":{uid}"));
                following.schedule(start.date().at(*hour, 0, 0, 0), series.length());
                added = Some(Self { head: self.head.clone(), events: vec![following] });
                edited.end_before(start);
            }
        }
        let mut saved: Vec<_> = [edited].into_iter().chain(added).collect();
        for event in saved.iter_mut().flat_map(|calendar| &mut calendar.events) {
            event.set("DTSTAMP", &format!(":{stamp}"));
        }
        Some(saved)
    }

    /// The series' exceptions keep their days.
    fn move_to_hour(&mut self, hour: i8) {
        let at_hour = |time: DateTime| time.date().at(hour, 0, 0, 0);
        let (series, excluded) = (self.events[0].clone(), self.events[0].times("EXDATE"));
        self.events[0].schedule(at_hour(series.start()), series.length());
        self.events[0].remove(&["EXDATE"]);
        self.events[0]
            .0
            .extend(excluded.into_iter().map(|time| format!("EXDATE{}", local(at_hour(time)))));
        if let Some(last) = series.until().and(series.regular_starts(LAST_COMPARED).last()) {
            self.events[0].set_until(at_hour(*last));
        }
        for event in &mut self.events[1..] {
            event.set("RECURRENCE-ID", &local(at_hour(event.time("RECURRENCE-ID").unwrap())));
        }
    }

    fn end_before(&mut self, start: DateTime) {
        self.events[0].set_until(start - 1.day());
        self.events.retain(|event| event.time("RECURRENCE-ID").is_none_or(|id| id < start));
    }
}

impl Event {
    /// The parameters and the value of each property with this name.
    fn properties(&self, name: &str) -> impl Iterator<Item = (&str, &str)> {
        let rests = self.0.iter().filter_map(move |line| line.strip_prefix(name));
        rests.filter(|rest| rest.starts_with([':', ';'])).filter_map(|rest| rest.split_once(':'))
    }

    /// The parameters and the address of each such property. A quoted name can contain a colon.
    fn people(&self, name: &str) -> impl Iterator<Item = (&str, &str)> {
        let rests = self.0.iter().filter_map(move |line| line.strip_prefix(name));
        rests.filter_map(|rest| rest.rsplit_once(":mailto:"))
    }

    fn value(&self, name: &str) -> Option<&str> {
        self.properties(name).next().map(|(_, value)| value)
    }

    fn times(&self, name: &str) -> Vec<DateTime> {
        self.properties(name).flat_map(|(_, list)| list.split(',')).map(parse_time).collect()
    }

    fn time(&self, name: &str) -> Option<DateTime> {
        self.value(name).map(parse_time)
    }

    fn start(&self) -> DateTime {
        self.time("DTSTART").unwrap()
    }

    fn length(&self) -> Span {
        match (self.time("DTEND"), self.value("DURATION")) {
            (Some(end), _) => end - self.start(),
            (_, Some(duration)) => duration.parse().unwrap(),
            _ => i32::from(self.is_all_day()).days(),
        }
    }

    fn is_all_day(&self) -> bool {
        !self.value("DTSTART").unwrap().contains('T')
    }

    fn is_canceled(&self) -> bool {
        self.value("STATUS") == Some("CANCELLED") || self.value("DTSTART").is_none()
    }

    fn rule(&self, name: &str) -> Option<&str> {
        self.value("RRULE")?.split(';').find_map(|part| part.strip_prefix(name)?.strip_prefix('='))
    }

    fn until(&self) -> Option<DateTime> {
        self.rule("UNTIL").map(parse_time)
    }

    fn regular_starts(&self, last_day: Date) -> Vec<DateTime> {
        if self.value("RRULE").is_none() {
            return vec![self.start()];
        }
        let weekday = self.start().strftime("%a").to_string()[..2].to_uppercase();
        let is_weekly = self.rule("FREQ") == Some("WEEKLY") && self.rule("INTERVAL").is_none();
        assert!(is_weekly && self.rule("BYDAY").is_none_or(|day| day == weekday), "{:?}", self.0);
        let until = self.until().unwrap_or(DateTime::MAX).max(self.start());
        let count = self.rule("COUNT").map_or(usize::MAX, |count| count.parse().unwrap());
        let starts = self.start().series(1.week()).take(count);
        starts.take_while(|start| *start <= until && start.date() <= last_day).collect()
    }

    fn starts(&self, last_day: Date) -> Vec<DateTime> {
        let (mut starts, excluded) = (self.regular_starts(last_day), self.times("EXDATE"));
        starts.extend(self.times("RDATE"));
        starts.retain(|start| !excluded.contains(start));
        starts
    }

    fn occurrence(&self, start: DateTime) -> Occurrence {
        let title = self.value("SUMMARY").unwrap_or_default().replace('\\', "");
        Occurrence {
            start,
            end: start + self.length(),
            title,
            uid: self.value("UID").unwrap().into(),
        }
    }

    fn remove(&mut self, names: &[&str]) {
        self.0.retain(|line| !names.contains(&line.split([':', ';']).next().unwrap()));
    }

    /// `rest` begins with the parameters or the colon.
    fn set(&mut self, name: &str, rest: &str) {
        self.remove(&[name]);
        self.0.insert(0, format!("{name}{rest}"));
    }

    fn set_until(&mut self, last: DateTime) {
        let parts = self.value("RRULE").unwrap().split(';');
        let kept: Vec<_> =
            parts.filter(|part| !part.starts_with("UNTIL") && !part.starts_with("COUNT")).collect();
        let until = zone().to_timestamp(last).unwrap().strftime("%Y%m%dT%H%M%SZ");
        self.set("RRULE", &format!(":{};UNTIL={until}", kept.join(";")));
    }

    fn schedule(&mut self, start: DateTime, length: Span) {
        let is_all_day = self.value("DTSTART").is_some() && self.is_all_day();
        self.remove(&["DURATION"]);
        for (name, time) in [("DTSTART", start), ("DTEND", start + length)] {
            let day = time.strftime(";VALUE=DATE:%Y%m%d").to_string();
            self.set(name, &if is_all_day { day } else { local(time) });
        }
    }
}

pub(crate) fn zone() -> TimeZone {
    TimeZone::get(ZONE).unwrap()
}

fn local(time: DateTime) -> String {
    format!(";TZID={ZONE}:{}", time.strftime("%Y%m%dT%H%M%S"))
}

/// Every local time in a history is in [`ZONE`].
fn parse_time(text: &str) -> DateTime {
    if text.ends_with('Z') {
        zone().to_datetime(text.parse().unwrap())
    } else {
        text.parse().unwrap()
    }
}

impl fmt::Display for Calendar {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.head.iter().try_for_each(|line| write!(f, "{line}\r\n"))?;
        for Event(lines) in &self.events {
            write!(f, "BEGIN:VEVENT\r\n{}\r\nEND:VEVENT\r\n", lines.join("\r\n"))?;
        }
        write!(f, "END:VCALENDAR\r\n")
    }
}

impl fmt::Debug for Occurrence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [start, end] = [self.start, self.end].map(|time| time.strftime("%F %R").to_string());
        write!(f, "{start} to {end} {:?} ({})", self.title, self.uid)
    }
}
