//! Turns a seed into a history. It never looks at the product, so a seed means the same in every version.

mod answers;
mod apps;
mod audits;
mod calendars;
mod documents;
mod drafts;
mod mail;
mod moves;
mod naive;
mod occupancy;
mod offices;
mod operations;
mod resends;
mod revisions;
mod revocations;
mod rivals;
mod rooms;
mod send_back;

use std::collections::BTreeMap;
use std::ops::Range;

use fasti_sim::Rng;
use jiff::ToSpan as _;
use jiff::civil::Date;
use serde_json::{Value, json};

use super::step::{
    Actor, Edit, FIRST_DAY, Fields, Format, GUEST, Item, Office, POLICIES, Place, Row, Step, User,
    Version, ZONE, policy_uid,
};

const DAYS_MAX: i32 = 70;
const WEEKDAYS: [&str; 5] = ["MO", "TU", "WE", "TH", "FR"];
const PUBLIC_EVENTS: [&str; 2] = ["lunch", "series"];
/// Each belongs to Ann at its office.
pub(crate) const PRIVATE_EVENTS: [(&str, &str, Office); 2] =
    [("doctor", "private", Office::Boston), ("hearing", "secret", Office::Core)];
const AMENDABLE: [&str; 6] =
    ["title", "description", "limit", "fasti:meeting", "fasti:offices", "fasti:implement_by"];
const UNDATED: [&str; 4] = ["start_date", "end_date", "fasti:deadlines", "fasti:moved_meetings"];

type Activity = fn(&mut Generator);

/// Each history uses a random subset of these, with these weights. Leaving out some lets the others interact more often
/// (Groce and others, "Swarm Testing", 2012).
const ACTIVITIES: [(u64, Activity); 19] = [
    (6, Generator::correct),
    (6, Generator::amend),
    (4, Generator::stay),
    (2, Generator::end),
    (8, Generator::decide),
    (2, Generator::succeed),
    (3, Generator::sign_off),
    (4, Generator::write_back),
    (3, Generator::import),
    (3, Generator::edit_policy_event),
    (4, Generator::edit_event),
    (8, Generator::edit_calendar),
    (2, Generator::undo),
    (2, Generator::resolve),
    (3, Generator::erase),
    (4, Generator::wait),
    (4, Generator::disconnect),
    (2, Generator::restore_node),
    (2, Generator::restore_calendar),
];

/// Activities that basic histories lack.
const EXTENDED_ACTIVITIES: &[(u64, Activity)] = &[
    (3, Generator::decide_separately),
    (5, Generator::send_with_time),
    (3, Generator::import_edition),
    (5, Generator::act_as_staff),
    (3, Generator::end_work),
];

/// The inputs that a history can have. Earlier sets keep the meaning of the seeds that once found faults.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Inputs {
    Basic,
    Extended,
    Revisions,
    All,
}

/// Seeds from this one on also have edits of passages, races, reasons and filters.
pub(crate) const REVISION_SEEDS: u64 = 100_000;
/// Seeds from this one to [`DRAFT_SEEDS`] keep JavaScript apps open, so they need Node.js.
pub(crate) const APP_SEEDS: u64 = 700_000;
/// Seeds from this one to [`CURRENT_SEEDS`] have little but drafts of the network's document.
pub(crate) const DRAFT_SEEDS: u64 = 800_000;
/// Seeds from this one on have every input.
pub(crate) const CURRENT_SEEDS: u64 = 1_000_000;
/// These seeds have little but events and meetings that compete for a room. Later ones may end with such steps.
pub(crate) const OCCUPANCY_SEEDS: Range<u64> = 1_100_000..1_200_000;
/// In these, the four-eyes rule stays on, and both approvers write the same change.
pub(crate) const SEND_BACK_SEEDS: Range<u64> = 1_200_000..1_300_000;
/// These have only policies, the naive user and many faults.
pub(crate) const NAIVE_SEEDS: Range<u64> = 1_300_000..1_400_000;
/// These have only policies, and a platform that resends its records between other offices' edits.
pub(crate) const RESEND_SEEDS: Range<u64> = 1_400_000..1_500_000;

pub(crate) fn history(seed: u64, length: usize) -> Vec<Step> {
    answers::add(seed, acts(seed, length))
}

/// The steps of a seed, without their writers' answers.
fn acts(seed: u64, length: usize) -> Vec<Step> {
    let inputs = match seed {
        0..10_000 => Inputs::Basic,
        10_000..REVISION_SEEDS => Inputs::Extended,
        REVISION_SEEDS..APP_SEEDS => Inputs::Revisions,
        _ => Inputs::All,
    };
    let mut generator = Generator {
        rng: Rng::new(seed),
        inputs,
        steps: Vec::new(),
        today: FIRST_DAY,
        texts: 0,
        writes_documents: false,
        policies: Vec::new(),
        amended: Vec::new(),
        registers: BTreeMap::new(),
        synced: Vec::new(),
        unshared: None,
        room_owner: Office::Core,
        gatherings: 0,
        backups: Vec::new(),
    };
    generator.writes_documents = inputs == Inputs::All && generator.rng.chance(0.85);
    if (APP_SEEDS..DRAFT_SEEDS).contains(&seed) {
        return generator.app_history(length);
    }
    if (DRAFT_SEEDS..CURRENT_SEEDS).contains(&seed) {
        return generator.draft_history(length);
    }
    if OCCUPANCY_SEEDS.contains(&seed) {
        return generator.occupancy_history(length);
    }
    if NAIVE_SEEDS.contains(&seed) {
        return generator.naive_history(length);
    }
    if RESEND_SEEDS.contains(&seed) {
        return generator.resend_history(length);
    }
    generator.set_up();
    let mut enabled: Vec<Activity> = vec![Generator::start_policy];
    let sets = [&ACTIVITIES[..], EXTENDED_ACTIVITIES, revisions::ACTIVITIES, calendars::ACTIVITIES];
    let mut chances = [0.6; 4];
    // The activities around calendars take several steps each, so they need histories with few others.
    if inputs == Inputs::All && generator.rng.chance(0.5) {
        chances = [0.3, 0.1, 0.1, 0.8];
    }
    for (set, chance) in sets[..=inputs as usize].iter().zip(chances) {
        for &(weight, activity) in *set {
            if generator.rng.chance(chance) {
                enabled.extend((0..weight).map(|_| activity));
            }
        }
    }
    let first = generator.steps.len();
    generator.start_policy();
    while generator.steps.len() < first + length {
        generator.pick(&enabled)(&mut generator);
    }
    if inputs >= Inputs::Extended && generator.rng.chance(0.25) {
        generator.retract_own_work();
    }
    if inputs >= Inputs::Revisions {
        generator.add_reasons();
    }
    if inputs == Inputs::All {
        generator.add_crashes();
        generator.maybe_revoke();
        generator.copy_events_in_rooms();
        generator.change_an_office();
        generator.maybe_settle_rivals(seed);
        generator.steps.push(Step::RestoreReceivers);
        generator.book_whole_days(seed);
        generator.maybe_audit(seed);
        generator.add_mailing_list(seed);
    }
    if SEND_BACK_SEEDS.contains(&seed) {
        generator.add_send_backs(first);
    }
    if inputs == Inputs::All {
        generator.maybe_add_platform(seed, first);
    }
    if seed >= OCCUPANCY_SEEDS.end {
        generator.maybe_compete_for_suite(seed);
    }
    if inputs == Inputs::All {
        generator.maybe_move_an_event(seed);
        generator.maybe_add_naive_user(seed);
    }
    generator.steps
}

/// Remembers only what it asked for, in order to ask for things that are likely to exist.
struct Generator {
    rng: Rng,
    /// Test this before drawing a random number for a new input.
    inputs: Inputs,
    steps: Vec<Step>,
    today: Date,
    texts: u32,
    /// Whether texts have structure and abbreviations.
    writes_documents: bool,
    policies: Vec<&'static str>,
    amended: Vec<Date>,
    registers: BTreeMap<Office, Vec<Row>>,
    /// The offices that have a calendar server.
    synced: Vec<Office>,
    /// If two offices share a calendar, the other office.
    unshared: Option<Office>,
    room_owner: Office,
    /// How many of the gatherings exist.
    gatherings: usize,
    /// The restores that may follow the backups so far.
    backups: Vec<Step>,
}

impl Generator {
    fn set_up(&mut self) {
        let (four_eyes, requires_approval) = (self.rng.chance(0.3), self.rng.chance(0.3));
        self.steps.extend((!four_eyes).then_some(Step::FourEyes(false)));
        self.steps.extend(requires_approval.then_some(Step::RequireApproval(true)));
        self.steps.extend((self.inputs >= Inputs::Extended).then_some(Step::AddStaff));
        for version in [Version::Working, Version::Effective, Version::Approved] {
            for format in [Format::Plain, Format::CloudEvents] {
                let office = self.office();
                self.steps.push(Step::Webhook(office, version, format));
            }
        }
        if self.inputs >= Inputs::Revisions {
            self.add_filters();
        }
        let without = self.office();
        self.synced = Office::ALL.into_iter().filter(|office| *office != without).collect();
        if self.inputs == Inputs::All {
            return self.connect_calendars(without);
        }
        self.steps.extend(self.synced.iter().copied().map(Step::SyncCalendar));
    }

    fn start_policy(&mut self) {
        let policy = POLICIES.get(self.policies.len()).copied().unwrap_or_else(|| self.policy());
        let mut fields = self.fields(&["title"]);
        fields.insert("start_date".into(), json!(self.day(-6, 1).to_string()));
        for (name, chance) in [
            ("limit", 0.8),
            ("description", 0.5),
            ("fasti:meeting", 0.7),
            ("fasti:implement_by", 0.6),
            ("fasti:deadlines", 0.4),
            ("fasti:offices", 0.15),
            ("end_date", 0.3),
        ] {
            if self.rng.chance(chance) {
                fields.extend(self.fields(&[name]));
            }
        }
        if self.inputs >= Inputs::Revisions {
            fields.extend(self.values_with_parts());
        }
        if self.rng.chance(0.2) {
            fields.insert("fasti:review".into(), json!(self.pick(&["draft", "proposal"])));
        }
        if !self.policies.contains(&policy) {
            self.policies.push(policy);
        }
        self.publish(policy, "policy_start", fields);
    }

    fn correct(&mut self) {
        let (policy, fields) = (self.policy(), self.changes(&[&AMENDABLE[..], &UNDATED].concat()));
        self.publish(policy, "policy_update", fields);
    }

    fn amend(&mut self) {
        let policy = self.policy();
        let mut fields = self.changes(&[&AMENDABLE[..], &["fasti:deadlines"]].concat());
        let day = self.amendment_day().to_string();
        if self.rng.chance(0.15) {
            fields = Fields::from_iter([("fasti:amendments".into(), json!({ day: null }))]);
        } else {
            fields.insert("fasti:from".into(), json!(day));
        }
        self.publish(policy, "policy_update", fields);
    }

    fn stay(&mut self) {
        let policy = self.policy();
        for _ in 0..self.rng.within([1, 2]) {
            let office = json!([self.single_office().to_string()]);
            let stay = self.pick(&[json!(true), json!(false), office.clone(), office]);
            let mut fields = Fields::from_iter([("fasti:suspended".into(), stay)]);
            if self.rng.chance(0.7) {
                fields.insert("fasti:from".into(), json!(self.amendment_day().to_string()));
            }
            // Only some offices may write a stay.
            let by = self.approver();
            self.steps.push(Step::Publish { by, policy, kind: "policy_update", fields });
            self.maybe_approve(policy);
        }
    }

    fn end(&mut self) {
        let policy = self.policy();
        if self.rng.chance(0.5) {
            let fields = self.fields(&["end_date"]);
            self.publish(policy, "policy_end", fields);
        } else {
            self.publish(policy, "policy_cancel", Fields::new());
        }
    }

    fn decide(&mut self) {
        let policy = self.policy();
        let (by, action, body) = match self.rng.below(10) {
            0..2 => (self.editor(), "propose", json!({})),
            2..5 => (self.approver(), "approve", json!({})),
            5..7 => (self.approver(), "reject", json!({ "reason": "No funds" })),
            7 => (self.editor(), "retract", json!({})),
            8 => (self.approver(), "revoke", json!({})),
            _ => (self.approver(), "retract", json!({})),
        };
        self.steps.push(Step::Decide { by, policy, action, body });
    }

    fn decide_separately(&mut self) {
        let policy = self.policy();
        for _ in 0..2 {
            let (by, mut fields) = (self.editor(), self.changes(&AMENDABLE));
            fields.insert("fasti:from".into(), json!(self.amendment_day().to_string()));
            fields.insert("fasti:review".into(), json!("proposal"));
            self.steps.push(Step::Publish { by, policy, kind: "policy_update", fields });
        }
        let (by, approves, choice) = (self.approver(), self.rng.chance(0.5), self.pick(&[0, 1, 2]));
        self.steps.push(Step::DecideOne { by, policy, approves, choice });
    }

    /// Random retractions rarely come from a user who has something to retract.
    fn retract_own_work(&mut self) {
        let (by, policy) = (self.editor(), self.policy());
        for action in ["sign-off", "sign-off/retract", "propose", "retract"] {
            self.steps.push(Step::Decide { by, policy, action, body: json!({}) });
        }
    }

    /// A staff user writes their own event, and then tries any kind of write on any event.
    fn act_as_staff(&mut self) {
        let (office, policy, other) = (self.office(), self.policy(), self.office());
        let (by, own) = (Actor(office, User::Sam), office.huddle());
        let start = format!("{}T10:00:00", self.day(0, 2));
        let event = json!({ "title": self.text("Event"), "start": start, "timeZone": ZONE, "duration": "PT1H" });
        let events = [own, other.huddle(), "lunch", "series", "doctor"].map(Item::Event);
        let item =
            self.pick(&[&events[..], &[Item::Policy(policy), Item::MeetingOf(policy)]].concat());
        let uid = if let Item::Event(uid) = item { uid.to_owned() } else { policy_uid(policy) };
        let edit = [
            Edit::Rename(self.text("Title")),
            Edit::Reschedule(11),
            Edit::MoveOne(0),
            Edit::Delete,
        ];
        let action = self.pick(&["propose", "retract", "revoke", "reinstate", "sign-off/retract"]);
        let attempt = match self.rng.below(10) {
            0 => {
                Step::Publish { by, policy, kind: "policy_update", fields: self.fields(&["title"]) }
            }
            1 => Step::Decide { by, policy, action, body: json!({}) },
            2 => Step::Undo { by, steps: 3 },
            3 => Step::Resolve { by, choice: 0 },
            4 => Step::CancelEvent { by, uid },
            5 | 6 => {
                let (patch, is_whole) = (self.fields(&["title"]), self.rng.chance(0.4));
                Step::EditEvent { by, uid, patch, is_whole }
            }
            _ => Step::EditCalendar { place: Place::App(by), item, edit: self.pick(&edit) },
        };
        for step in [Step::CreateEvent { by, uid: own, event }, attempt] {
            self.steps.push(Step::AsStaff(office, Box::new(step)));
        }
    }

    fn end_work(&mut self) {
        let (office, discards) = (self.office(), self.rng.chance(0.6));
        // Only the proposer's office can retract.
        let other = if discards { self.office() } else { office };
        let users = [Actor(office, User::Ann), Actor(other, User::Bob)];
        let (policy, title) = (self.pick(&POLICIES), self.text("Title"));
        self.steps.push(Step::EndWork { users, policy, title, discards });
    }

    fn succeed(&mut self) {
        if self.policies.len() < 2 {
            return self.start_policy();
        }
        let (by, policy, predecessor) = (self.approver(), self.policy(), self.policy());
        if policy == predecessor {
            return;
        }
        let mut body = json!({ "supersedes": [predecessor] });
        if self.rng.chance(0.5) {
            let fields = json!({ "fasti:replaces": predecessor, "fasti:review": "proposal" });
            self.publish(policy, "policy_update", object(&fields));
            body = json!({});
        }
        self.steps.push(Step::Decide { by, policy, action: "approve", body });
    }

    fn sign_off(&mut self) {
        let (by, policy) = (self.editor(), self.policy());
        let action = if self.rng.chance(0.85) { "sign-off" } else { "sign-off/retract" };
        self.steps.push(Step::Decide { by, policy, action, body: json!({}) });
    }

    /// An office with a system that can write back.
    fn system(&mut self) -> Office {
        let plain = self.steps.iter().filter_map(|step| match step {
            Step::Webhook(office, _, Format::Plain) => Some(*office),
            _ => None,
        });
        self.pick(&Vec::from_iter(plain))
    }

    fn write_back(&mut self) {
        let office = self.system();
        let (policy, age) = (self.policy(), self.pick(&[0, 0, 0, 1, 2]));
        let mut fields = self.changes(&["title", "description", "limit", "start_date", "end_date"]);
        if self.rng.chance(0.2) {
            fields.insert("fasti:from".into(), json!(self.amendment_day().to_string()));
        }
        self.steps.push(Step::WriteBack { office, policy, age, fields });
    }

    /// A write-back with a time, or two publications of one sender that a queue may have swapped.
    fn send_with_time(&mut self) {
        const AGES: [i64; 7] = [-86_400, 0, 5, 3600, 365 * 86_400, -2, -290];
        let ages = if self.inputs >= Inputs::Revisions { &AGES[..] } else { &AGES[..5] };
        let mut steps = Vec::new();
        if self.rng.chance(0.4) {
            self.write_back();
            steps.extend(self.steps.pop());
        } else {
            let (by, policy) = (self.editor(), self.policy());
            for _ in 0..2 {
                let (kind, fields) = match self.rng.below(5) {
                    0 => ("policy_cancel", Fields::new()),
                    1 => ("policy_start", self.fields(&["start_date", "limit"])),
                    _ => ("policy_update", self.changes(&["title", "limit", "end_date"])),
                };
                steps.push(Step::Publish { by, policy, kind, fields });
            }
        }
        for step in steps {
            let age = self.pick(ages);
            self.steps.push(Step::Timed(age, Box::new(step)));
        }
    }

    fn import(&mut self) {
        let (office, policy) = (self.pick(&[Office::Core, Office::Boston]), self.pick(&POLICIES));
        let mut rows = self.registers.remove(&office).unwrap_or_default();
        let (title, start, note) = (self.text("Title"), self.day(-6, 2), self.text("Note"));
        match (rows.iter_mut().find(|row| row.policy == policy), self.rng.below(3)) {
            (Some(row), 0) => row.title = title,
            (Some(row), 1) => row.start = start,
            (Some(row), _) => row.note = note,
            (None, _) => rows.push(Row { policy, title, start, note }),
        }
        self.registers.insert(office, rows.clone());
        self.steps.push(Step::Import { by: Actor(office, User::Bob), rows });
    }

    fn import_edition(&mut self) {
        let (by, policy) = (self.editor(), self.pick(&POLICIES));
        let (start, note) = (self.day(-6, 2), self.text("Note"));
        let row = Row { policy, title: self.text("Title"), start, note };
        let status = self.pick(&["Active", "Active", "Draft", "Repealed"]);
        let (source, amends) = (self.pick(&["spring.csv", "fall.csv"]), self.rng.chance(0.5));
        self.steps.push(Step::ImportEdition { by, row, status, source, amends });
    }

    fn edit_policy_event(&mut self) {
        let (by, uid) = (self.editor(), policy_uid(self.policy()));
        if self.rng.chance(0.15) {
            return self.steps.push(Step::CancelEvent { by, uid });
        }
        let patch = match self.rng.below(3) {
            0 => object(&json!({ "start": format!("{}T00:00:00", self.day(-6, 1)) })),
            1 => self.fields(&["title"]),
            _ => self.fields(&["description"]),
        };
        let is_whole = self.rng.chance(0.4);
        self.steps.push(Step::EditEvent { by, uid, patch, is_whole });
    }

    fn edit_event(&mut self) {
        let (uid, privacy, by) = if self.rng.chance(0.4) {
            let (uid, privacy, office) = self.pick(&PRIVATE_EVENTS);
            (uid, privacy, Actor(office, User::Ann))
        } else {
            (self.pick(&PUBLIC_EVENTS), "public", self.editor())
        };
        if !self.has_created(uid) {
            return self.create_event(by, uid, privacy);
        }
        if self.rng.chance(0.15) {
            return self.steps.push(Step::CancelEvent { by, uid: uid.into() });
        }
        let name = self.pick(&["title", "description"]);
        let (patch, is_whole) = (self.fields(&[name]), self.rng.chance(0.4));
        self.steps.push(Step::EditEvent { by, uid: uid.into(), patch, is_whole });
    }

    fn create_event(&mut self, by: Actor, uid: &'static str, privacy: &str) {
        let mut event = json!({
            "title": self.text("Event"), "start": format!("{}T09:00:00", self.day(0, 2)), "timeZone": ZONE,
            "duration": "PT1H", "privacy": privacy,
        });
        if uid == "series" {
            event["recurrenceRules"] = json!([{ "frequency": "weekly" }]);
        } else if self.rng.chance(0.5) {
            let address = json!({ "imip": "mailto:guest@example.org" });
            let guest = json!({ "name": GUEST, "sendTo": address, "roles": { "attendee": true } });
            event["participants"] = json!({ "1": guest });
        }
        self.steps.push(Step::CreateEvent { by, uid, event });
    }

    fn has_created(&self, wanted: &str) -> bool {
        self.steps
            .iter()
            .any(|step| matches!(step, Step::CreateEvent { uid, .. } if *uid == wanted))
    }

    fn edit_calendar(&mut self) {
        let place = if self.rng.chance(0.65) {
            Place::Synced(self.pick(&self.synced.clone()))
        } else {
            Place::App(Actor(self.office(), User::Bob))
        };
        let (nth, hour) = (self.rng.below(4) as usize, self.pick(&[8, 11, 14, 16]));
        let mut edits =
            vec![Edit::Rename(self.text("Title")), Edit::Reschedule(hour), Edit::Delete];
        let item = match self.rng.below(7) {
            0..2 => Item::Policy(self.policy()),
            2..4 => Item::MeetingOf(self.policy()),
            4..6 => Item::Event("series"),
            _ => Item::Event("appointment"),
        };
        match item {
            Item::Policy(_) => {}
            Item::Event("appointment") => {
                let create = Edit::Create(self.text("Event"), self.day(0, 4));
                edits.extend([create.clone(), create.clone(), create]);
            }
            Item::Event(uid) if !self.has_created(uid) => {
                let by = self.editor();
                return self.create_event(by, uid, "public");
            }
            _ => {
                let split = Edit::Split(nth + 1, hour, format!("split-{}", self.steps.len()));
                edits.extend([Edit::MoveOne(nth), Edit::MoveOne(nth), Edit::DeleteOne(nth), split]);
            }
        }
        let edit = self.pick(&edits);
        self.steps.push(Step::EditCalendar { place, item, edit });
    }

    fn undo(&mut self) {
        let recent = self.steps.iter().rev().take(4).enumerate();
        let mut authors = recent.filter_map(|(age, step)| match step {
            Step::Publish { by, .. } | Step::Decide { by, .. } | Step::EditEvent { by, .. } => {
                Some(Step::Undo { by: *by, steps: age + 1 })
            }
            _ => None,
        });
        let undo = authors.next();
        self.steps.extend(undo);
    }

    fn resolve(&mut self) {
        let (by, choice) = (self.approver(), self.rng.below(3) as usize);
        self.steps.push(Step::Resolve { by, choice });
    }

    fn erase(&mut self) {
        let uid = if self.rng.chance(0.75) {
            policy_uid(self.policy())
        } else {
            self.pick(&["lunch", "series", "appointment", "doctor", "hearing"]).to_owned()
        };
        let step = match self.rng.below(5) {
            0 => Step::EraseGuest { void_approvals: self.rng.chance(0.7) },
            kind => Step::Erase { uid, only_history: kind > 1 },
        };
        self.steps.push(step);
    }

    fn wait(&mut self) {
        let days = self.pick(&[1, 6, 7, 14, 30]);
        if (self.today - FIRST_DAY).get_days() + days <= DAYS_MAX {
            self.today += days.days();
            self.steps.push(Step::Wait { days });
        }
    }

    fn disconnect(&mut self) {
        let (office, other) = (self.office(), self.office());
        let step = match self.rng.below(9) {
            0..4 => Step::Isolate(office),
            4 if office != other => Step::Cut(office, other),
            5 => Step::Outage(office),
            6 => Step::Restart(office),
            _ => Step::Check,
        };
        self.steps.push(step);
    }

    fn restore_node(&mut self) {
        let office = self.office();
        self.back_up_or_restore(Step::BackUpNode(office), Step::RestoreNode(office));
    }

    fn restore_calendar(&mut self) {
        let office = self.pick(&self.synced.clone());
        self.back_up_or_restore(Step::BackUpCalendar(office), Step::RestoreCalendar(office));
    }

    fn back_up_or_restore(&mut self, backup: Step, restore: Step) {
        match self.backups.pop() {
            Some(earlier) => self.steps.push(earlier),
            None => {
                self.steps.push(backup);
                self.backups.push(restore);
                // A restore matters only if something happens after the backup.
                self.start_policy();
            }
        }
    }

    fn publish(&mut self, policy: &'static str, kind: &'static str, mut fields: Fields) {
        if kind != "policy_start" && self.rng.chance(0.1) {
            fields.insert("fasti:review".into(), json!("proposal"));
        }
        let by = self.editor();
        self.steps.push(Step::Publish { by, policy, kind, fields });
        self.maybe_approve(policy);
    }

    fn maybe_approve(&mut self, policy: &'static str) {
        if self.rng.chance(0.25) {
            let by = self.approver();
            self.steps.push(Step::Decide { by, policy, action: "approve", body: json!({}) });
        }
    }

    /// One or two of these fields. Some are cleared.
    fn changes(&mut self, names: &[&str]) -> Fields {
        let chosen: Vec<_> = (0..self.rng.within([1, 2])).map(|_| self.pick(names)).collect();
        let mut fields = self.fields(&chosen);
        for (name, value) in &mut fields {
            if !["title", "start_date", "end_date"].contains(&name.as_str())
                && self.rng.chance(0.12)
            {
                *value = Value::Null;
            }
        }
        fields
    }

    fn fields(&mut self, names: &[&str]) -> Fields {
        names.iter().map(|name| ((*name).to_owned(), self.value(name))).collect()
    }

    fn value(&mut self, name: &str) -> Value {
        match name {
            "title" => json!(self.text("Title")),
            "description" if self.rng.chance(0.25) => json!(self.text(&format!("Ask {GUEST}"))),
            "description" => json!(self.text("Text")),
            "limit" => json!(self.rng.within([10_000, 99_999])),
            "start_date" => json!(self.day(-6, 2).to_string()),
            "end_date" => json!(self.day(-1, 8).to_string()),
            "fasti:implement_by" => json!(self.day(-3, 4).to_string()),
            "fasti:deadlines" => {
                json!({ self.pick(&["Due one", "Due two"]): self.day(-3, 6).to_string() })
            }
            "fasti:offices" => {
                let without = self.single_office();
                let offices = Office::ALL.into_iter().filter(|office| *office != without);
                offices.map(|office| office.to_string()).collect()
            }
            "fasti:meeting" => json!({
                "time": self.pick(&["09:00", "13:00"]), "timeZone": ZONE, "duration": "PT1H",
                "rule": format!("FREQ=WEEKLY;BYDAY={}", self.pick(&WEEKDAYS[..2])),
            }),
            "fasti:moved_meetings" => {
                let day = FIRST_DAY + (7 * self.rng.below(6) as i32).days();
                json!({ day.to_string(): format!("{}T15:00", day + 3.days()) })
            }
            _ => panic!("no values for {name}"),
        }
    }

    /// Text with a unique marker, by which the oracles trace it.
    fn text(&mut self, prefix: &str) -> String {
        self.texts += 1;
        format!("{prefix} zq{}qz", self.texts)
    }

    /// A day within these weeks from today. Days often coincide or are adjacent.
    fn day(&mut self, first_week: i64, last_week: i64) -> Date {
        let week = first_week + self.rng.below((last_week - first_week + 1) as u64) as i64;
        self.today + (7 * week + self.pick(&[0, 0, 0, -1, 1])).days()
    }

    fn amendment_day(&mut self) -> Date {
        if self.amended.is_empty() || self.rng.chance(0.6) {
            let day = self.day(-2, 4);
            self.amended.push(day);
            return day;
        }
        self.pick(&self.amended.clone())
    }

    fn policy(&mut self) -> &'static str {
        // The first policy gets most of the changes.
        if self.rng.chance(0.4) { POLICIES[0] } else { self.pick(&self.policies.clone()) }
    }

    fn office(&mut self) -> Office {
        self.pick(&Office::ALL)
    }

    fn editor(&mut self) -> Actor {
        Actor(self.office(), self.pick(&[User::Bob, User::Bob, User::Ann, User::Operator]))
    }

    fn approver(&mut self) -> Actor {
        Actor(self.pick(&[Office::Core, Office::Denver]), User::Ann)
    }

    fn pick<T: Clone>(&mut self, choices: &[T]) -> T {
        self.rng.pick(choices).unwrap().clone()
    }
}

fn object(value: &Value) -> Fields {
    value.as_object().unwrap().clone()
}
