//! Edits of passages, races, reasons and filters.

use jiff::ToSpan as _;
use jiff::civil::Date;
use serde_json::json;

use super::{Activity, Generator, object};
use crate::histories::passages::{self, AUDIENCE, LIST, TEXT};
use crate::histories::step::{
    Actor, Channel, Edit, Fields, Filter, Format, GUEST, Item, Office, Place, Race, Revision, Step,
    TimedWrite, User, Writer,
};

pub(super) const ACTIVITIES: &[(u64, Activity)] = &[
    (6, Generator::revise_once),
    (6, Generator::revise_in_partition),
    (5, Generator::revise_outdated_copy),
    (5, Generator::withdraw_one_of_several),
    (4, Generator::race),
    (2, Generator::repeat_calendar_edit),
    (1, Generator::misspell),
];

const TYPES: [&str; 5] =
    ["policy_start", "policy_update", "policy_end", "policy_cancel", "event_update"];

/// The policy and the field that several revisions edit.
type Subject = (&'static str, &'static str);

impl Generator {
    /// Repeats some of the webhooks with a filter.
    pub(super) fn add_filters(&mut self) {
        for step in self.steps.clone() {
            let Step::Webhook(office, version, format) = step else { continue };
            let mut filter = Filter::default();
            match self.rng.below(10) {
                0 | 1 => filter.types = self.types(format),
                2 => filter.offices = vec![self.office()],
                3 => {
                    (filter.types, filter.offices) =
                        (self.types(format), vec![self.office(), self.office()]);
                }
                4 => filter.calendars = vec![self.pick(&["policies", "policies", "default"])],
                _ => continue,
            }
            // An office's last webhook writes back, and it should rarely be one that misses changes.
            let at = if self.rng.chance(0.2) { self.steps.len() } else { 0 };
            self.steps.insert(at, Step::FilteredWebhook(office, version, format, filter));
        }
    }

    pub(super) fn values_with_parts(&mut self) -> Fields {
        let mut fields = Fields::new();
        for name in [TEXT, LIST] {
            let parts = Vec::from_iter((0..self.rng.within([2, 5])).map(|_| self.passage(name)));
            if self.rng.chance(0.85) {
                let value = match name {
                    TEXT if self.writes_documents => json!(self.document()),
                    _ => passages::join(name, &parts),
                };
                fields.insert(name.into(), value);
            }
        }
        if self.rng.chance(0.15) {
            fields.extend(self.fields(&[AUDIENCE]));
        }
        fields
    }

    pub(super) fn add_reasons(&mut self) {
        for index in 0..self.steps.len() {
            let takes_reason = match &self.steps[index] {
                Step::Publish { .. }
                | Step::WriteBack { .. }
                | Step::Revise { .. }
                | Step::DecideOne { .. } => true,
                Step::Decide { action, .. } => !action.starts_with("sign-off"),
                _ => false,
            };
            if takes_reason && self.rng.chance(0.15) {
                let prefix = if self.rng.chance(0.25) {
                    format!("Asked by {GUEST}")
                } else {
                    "Reason".into()
                };
                self.steps[index] =
                    Step::WithReason(self.text(&prefix), Box::new(self.steps[index].clone()));
            }
        }
    }

    fn revise_once(&mut self) {
        let (subject, office) = (self.subject(), self.office());
        let from = self.rng.chance(0.4).then(|| self.amendment_day());
        self.revise_at(office, subject, from);
        self.maybe_approve(subject.0);
    }

    /// Offices edit one value in one or several periods, for one or two rounds.
    fn revise_in_partition(&mut self) {
        let (subject, from) = (self.subject(), self.rng.chance(0.25).then(|| self.amendment_day()));
        for _ in 0..self.pick(&[1, 1, 2]) {
            let mut offices = Office::ALL;
            offices.rotate_left(self.rng.below(3) as usize);
            let offices = &offices[..self.pick(&[2, 2, 3])];
            for (index, office) in offices.iter().enumerate() {
                if index + 1 < offices.len() {
                    self.steps.push(Step::Isolate(*office));
                }
                let from = if self.rng.chance(0.2) { Some(self.amendment_day()) } else { from };
                self.revise_at(*office, subject, from);
            }
            if self.rng.chance(0.8) {
                self.steps.push(Step::Reconnect);
            }
        }
        if self.rng.chance(0.3) {
            self.resolve();
        }
    }

    /// A system edits a record that lacks the last change, or a calendar a copy that lacks a pending one.
    fn revise_outdated_copy(&mut self) {
        let (subject, by) = (self.subject(), self.editor());
        if subject.1 == TEXT && self.rng.chance(0.5) {
            let by = self.approver();
            self.steps.push(Step::Decide {
                by,
                policy: subject.0,
                action: "approve",
                body: json!({}),
            });
            self.push_revision(Writer::Proposal(Actor(by.0, User::Bob)), subject, None);
            let office = self.office();
            return self.revise_in_calendar(office, subject.0);
        }
        self.push_revision(Writer::Publication(by), subject, None);
        let office = self.system();
        for _ in 0..self.pick(&[1, 1, 2]) {
            let age = self.pick(&[1, 1, 2]);
            self.push_revision(Writer::WriteBack(office, age), subject, None);
        }
        if self.rng.chance(0.3) {
            let (age, step) = (self.pick(&[-120, 3600]), self.steps.pop().unwrap());
            self.steps.push(Step::Timed(age, Box::new(step)));
        }
    }

    /// Proposes changes of one value in several periods, withdraws one, and tries to approve the others.
    fn withdraw_one_of_several(&mut self) {
        let (subject, first) = (self.subject(), self.day(-1, 2));
        let mut days = Vec::from_iter(
            (0..self.rng.within([2, 3]) as i64).map(|n| Some(first + (7 * n).days())),
        );
        self.amended.extend(days.iter().flatten());
        if self.rng.chance(0.25) {
            days[0] = None;
        }
        let policy = subject.0;
        for from in &days {
            let by = Actor(self.office(), User::Bob);
            self.push_revision(Writer::Proposal(by), subject, *from);
        }
        let (by, choice) = (self.approver(), self.pick(&[0, 0, 1, 2]));
        match self.pick(&days[..days.len() - 1]).filter(|_| self.rng.chance(0.35)) {
            Some(day) => {
                let fields = json!({ "fasti:amendments": { day.to_string(): null }, "fasti:review": "proposal" });
                self.publish(policy, "policy_update", object(&fields));
            }
            None => self.steps.push(Step::DecideOne { by, policy, approves: false, choice }),
        }
        if self.rng.chance(0.4) {
            self.resolve();
        }
        self.steps.push(Step::Decide { by, policy, action: "approve", body: json!({}) });
    }

    fn race(&mut self) {
        let (policy, field) = (self.policy(), self.pick(&["title", "limit", "end_date"]));
        let mut writes = Vec::new();
        for index in 0..self.rng.within([2, 4]) as i64 {
            let (channel, by) = match self.rng.below(10) {
                0..5 => (Channel::WriteBack, self.system().operator()),
                _ => (Channel::Publication, self.editor()),
            };
            // All times and values differ. The latest time is just under five minutes ahead.
            let offset = 48 * (self.rng.below(12) as i64 - 5) + index;
            let value = match field {
                "end_date" => json!(
                    (self.today + (50 + 4 * self.rng.below(3) as i64 + index).days()).to_string()
                ),
                _ => self.value(field),
            };
            writes.push(TimedWrite { by, channel, offset, value });
        }
        let offline = Office::ALL.into_iter().filter(|_| self.rng.chance(0.4)).collect();
        let offline_writes = self.rng.within([2, 4]) as usize;
        self.steps.push(Step::Race(Race { policy, field, writes, offline, offline_writes }));
    }

    /// The second edit meets the note about the first.
    fn repeat_calendar_edit(&mut self) {
        self.edit_calendar();
        let Some(Step::EditCalendar { place, item, edit }) = self.steps.last().cloned() else {
            return;
        };
        let edit = match edit {
            Edit::Rename(_) => Edit::Rename(self.text("Title")),
            Edit::Reschedule(hour) => Edit::Reschedule(hour + 1),
            Edit::MoveOne(nth) => Edit::MoveOne(nth + 1),
            _ => Edit::Reschedule(11),
        };
        self.steps.push(Step::EditCalendar { place, item, edit });
    }

    /// The misspelled field makes the whole publication malformed.
    fn misspell(&mut self) {
        let (policy, mut fields) =
            (self.policy(), self.changes(&["title", "limit", "description"]));
        fields.insert("endDate".into(), self.value("end_date"));
        self.publish(policy, "policy_update", fields);
    }

    fn revise_at(&mut self, office: Office, subject: Subject, from: Option<Date>) {
        let by = Actor(office, User::Bob);
        let writer = match self.rng.below(13) {
            0..3 if subject.1 == TEXT && from.is_none() => {
                return self.revise_in_calendar(office, subject.0);
            }
            3..7 => Writer::WriteBack(office, self.pick(&[0, 0, 1])),
            7 | 8 => Writer::Proposal(by),
            _ => Writer::Publication(by),
        };
        self.push_revision(writer, subject, from);
    }

    fn revise_in_calendar(&mut self, office: Office, policy: &'static str) {
        let is_synced = self.synced.contains(&office) && self.rng.chance(0.5);
        let place =
            if is_synced { Place::Synced(office) } else { Place::App(Actor(office, User::Bob)) };
        let edit = Edit::Revise(self.revisions(TEXT));
        self.steps.push(Step::EditCalendar { place, item: Item::Policy(policy), edit });
    }

    pub(super) fn push_revision(
        &mut self,
        by: Writer,
        (policy, field): Subject,
        from: Option<Date>,
    ) {
        let revisions = self.revisions(field);
        self.steps.push(Step::Revise { by, policy, field, from, revisions });
    }

    pub(super) fn revisions(&mut self, name: &str) -> Vec<Revision> {
        if name == AUDIENCE {
            return vec![Revision::Toggle(self.single_office())];
        }
        let count = self.pick(&[1, 1, 2]);
        if name == TEXT && self.writes_documents {
            return (0..count).map(|_| self.document_revision()).collect();
        }
        let revision = |_| {
            let at = self.rng.below(6) as usize;
            match self.rng.below(12) {
                0..5 => Revision::Replace(at, self.passage(name)),
                5..9 => Revision::Insert(at, self.passage(name)),
                9..11 => Revision::Delete(at),
                _ => Revision::Move(at, self.rng.below(6) as usize),
            }
        };
        (0..count).map(revision).collect()
    }

    fn passage(&mut self, name: &str) -> String {
        if name == TEXT { self.text("Rule") + "." } else { self.text("Step") }
    }

    fn subject(&mut self) -> Subject {
        (self.policy(), self.pick(&[TEXT, TEXT, TEXT, LIST, LIST, AUDIENCE]))
    }

    /// Without a filter, a plain webhook gets only policies.
    fn types(&mut self, format: Format) -> Vec<&'static str> {
        let all = if format == Format::Plain { &TYPES[..4] } else { &TYPES[..] };
        vec![self.pick(&TYPES[..2]), self.pick(all)]
    }
}
