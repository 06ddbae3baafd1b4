//! Feature levels 4 to 6 between offices: values merge by their parts, and the author's time decides.
#![allow(clippy::unwrap_used)]

mod annotations;
mod any_field;
mod authors;
mod cards;
mod carry;
mod choosing;
mod concurrent;
mod copies;
mod corrections;
mod generated;
mod lasting;
mod level_six;
mod orders;
mod partial;
mod prose;
mod saves;
mod sides;
mod times;
mod unseen;
mod write_backs;

use fasti_base::error::{CommandError, Condition, Written};
use fasti_base::ids::OfficeId;
use fasti_base::level::Level;
use fasti_base::person::{Person, PersonRole};
use fasti_base::warning::WarningList as _;
use fasti_model::command::{
    ActivateLevel, Approve, ApproveChanges, Call, ConflictKind, ConflictView, Outcome, Reject,
    RejectChanges, Reply, Request, Resolve, WriteOptions,
};
use fasti_model::systems::{Delivery, NewSubscription, Secret, Start, Target};
use fasti_policy::{PolicyEvent, published_amendments, published_fields};
use fasti_replication::notice::systems::Filter;
use jiff::Timestamp;
use serde_json::{Value, json};

use crate::common::World;
use crate::common::records::{heal, isolate};
use crate::common::systems::confirm_all;

const UID: &str = "policy-A";
const MINUTE: i64 = 60_000;

/// The approver office Core has published policy A. The world starts on 2023-11-14.
struct Network {
    world: World,
    core: OfficeId,
    erie: OfficeId,
    waco: OfficeId,
    reno: OfficeId,
}

impl Network {
    fn new(fields: Value) -> Self {
        Self::at_level(Level::NEWEST.0, fields)
    }

    fn at_level(level: u16, fields: Value) -> Self {
        let (mut world, core) = World::at_level(Level(level));
        let [erie, waco, reno] = [(2, "Erie"), (3, "Waco"), (4, "Reno")]
            .map(|(seed, name)| world.join(core, seed, name));
        let mut network = Self { world, core, erie, waco, reno };
        network.heal();
        let mut payload = json!({"start_date": "2023-11-01"});
        payload.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
        network.send(core, json!({"type": "policy_start", "payload": payload}));
        network.world.settle_for(2);
        network
    }

    fn activate(&mut self, level: u16) {
        self.world.ask(self.core, ActivateLevel { level: Level(level), force: true }).unwrap();
    }

    fn all(&self) -> [OfficeId; 4] {
        [self.core, self.erie, self.waco, self.reno]
    }

    fn partition(&mut self) {
        self.world.settle_for(2);
        self.all().into_iter().for_each(|office| isolate(&mut self.world, office));
    }

    fn heal(&mut self) {
        heal(&mut self.world);
    }

    /// Connects two isolated offices until each has the other's entries.
    fn exchange(&mut self, one: OfficeId, other: OfficeId) {
        self.world.link(one, other);
        self.world.settle_for(2);
        self.world.cut(one, other);
    }

    fn send(&mut self, at: OfficeId, envelope: Value) -> Outcome<Written> {
        self.world.pass(1000);
        self.world.write(at, publication(envelope)).unwrap()
    }

    fn update(&mut self, at: OfficeId, payload: Value) -> Outcome<Written> {
        self.send(at, json!({"type": "policy_update", "payload": payload}))
    }

    /// `time` is a Unix time in milliseconds.
    fn update_at(&mut self, at: OfficeId, time: i64, payload: Value) -> Outcome<Written> {
        self.send(at, json!({"type": "policy_update", "payload": payload, "time": rfc3339(time)}))
    }

    fn ask_as<R: Request>(
        &mut self,
        at: OfficeId,
        user: &str,
        request: R,
    ) -> Result<R::Answer, CommandError> {
        R::from_reply(self.call_as(at, user, Call::new(request)))
    }

    fn write_as<R: Request>(
        &mut self,
        at: OfficeId,
        user: &str,
        request: R,
    ) -> Result<Outcome<R::Answer>, CommandError> {
        let call = Call::write(request, WriteOptions::default());
        Outcome::from_reply::<R>(self.call_as(at, user, call))
    }

    fn call_as(&mut self, at: OfficeId, user: &str, call: Call) -> Reply {
        self.world.settle_for(2);
        let user = Some(Person { name: user.into(), role: PersonRole::Operator });
        let reply = self.world.call(at, Call { user, ..call });
        self.world.settle_for(2);
        reply
    }

    fn propose(&mut self, at: OfficeId, user: &str, mut payload: Value) -> Outcome<Written> {
        payload["fasti:review"] = json!("proposal");
        let request = publication(json!({"type": "policy_update", "payload": payload}));
        self.write_as(at, user, request).unwrap()
    }

    fn approve(&mut self, only: &[&str]) -> Result<(), CommandError> {
        self.world.settle_for(2);
        let approve = Approve {
            policy: "A".into(),
            supersedes: vec![],
            condition: self.world.reviewed(self.core, "A"),
        };
        let only = Vec::from_iter(only.iter().map(ToString::to_string));
        match only.is_empty() {
            true => self.ask_as(self.core, "pat", approve).map(drop),
            false => self.ask_as(self.core, "pat", ApproveChanges { approve, only }).map(drop),
        }
    }

    /// Returns the warnings.
    fn reject(&mut self, only: &str) -> Vec<String> {
        let reject =
            Reject { policy: "A".into(), reason: "No".into(), condition: Condition::Always };
        let request = RejectChanges { reject, only: vec![only.into()] };
        self.write_as(self.core, "pat", request).unwrap().warnings.texts()
    }

    /// The working copy's original terms, with its amendments under their days.
    fn terms_at(&mut self, office: OfficeId) -> Value {
        let event = self.world.event(office, UID).unwrap().event;
        let mut terms = published_fields(&event).unwrap();
        terms.extend(published_amendments(&event));
        terms.into()
    }

    /// Like [`Self::terms_at`]. Every office must agree, also one that merges its whole log again.
    fn terms(&mut self) -> Value {
        self.heal();
        self.world.offices[&self.reno].disk.fold_anew();
        self.world.restart(self.reno);
        self.world.settle();
        let (terms, conflicts) = (self.terms_at(self.core), self.conflicts_at(self.core));
        for office in self.all() {
            assert_eq!(self.terms_at(office), terms);
            assert_eq!(self.conflicts_at(office), conflicts);
            assert_eq!(self.world.alarms(office), [""; 0]);
        }
        terms
    }

    fn conflicts_at(&mut self, office: OfficeId) -> Vec<ConflictView> {
        let mut conflicts = self.world.conflicts(office);
        conflicts.retain(|conflict| conflict.kind != ConflictKind::Approval);
        conflicts
    }

    /// The values of each conflict.
    fn disputed(&mut self) -> Value {
        self.terms();
        self.disputed_at(self.core)
    }

    fn disputed_at(&mut self, office: OfficeId) -> Value {
        let conflicts = self.conflicts_at(office).into_iter();
        let values =
            |one: ConflictView| Value::from_iter(one.values.into_iter().map(|side| side.value));
        conflicts.map(values).collect()
    }

    fn resolve(&mut self, at: OfficeId, keep: impl Into<Value>) {
        let conflict = self.conflicts_at(at).remove(0).id;
        self.world.pass(1000);
        self.world.ask(at, Resolve { conflict, keep: keep.into() }).unwrap();
    }

    /// Subscribes a two-way system, and returns its first delivery.
    fn subscribe(&mut self, at: OfficeId, filter: Filter) -> Delivery {
        let options = r#"{"format":"plain","effective":true,"two_way":true}"#.into();
        let target = Target { url: "https://crm.example".into(), options };
        let (start, secret) = (Start::Beginning, Secret(vec![7; 32]));
        let new = NewSubscription { name: "crm".into(), target, filter, start, secret };
        self.world.ask(at, new).unwrap();
        self.delivery(at)
    }

    /// The policy's latest delivery that the office's system had not yet confirmed.
    fn delivery(&mut self, at: OfficeId) -> Delivery {
        self.world.settle_for(5);
        let mut all = confirm_all(&mut self.world, at).into_iter().map(|attempt| attempt.delivery);
        all.rfind(|delivery| delivery.uid == UID).unwrap()
    }

    fn write_back(
        &mut self,
        at: OfficeId,
        (base, time): (&Delivery, Option<i64>),
        changes: Value,
    ) -> Outcome<Written> {
        self.send(at, write_back(base, time, changes))
    }
}

fn write_back(base: &Delivery, time: Option<i64>, changes: Value) -> Value {
    let mut record = base.payload.clone().unwrap();
    record.extend(changes.as_object().unwrap().clone());
    json!({"type": base.kind, "payload": record, "time": time.map(rfc3339)})
}

fn publication(mut envelope: Value) -> PolicyEvent {
    envelope["payload"]["policy_id"] = json!("A");
    PolicyEvent::from_json(envelope).unwrap()
}

fn rfc3339(time: i64) -> String {
    Timestamp::from_millisecond(time).unwrap().to_string()
}

fn outcomes(result: &Outcome<Written>) -> Value {
    result.outcomes.iter().map(|one| (one.field.clone(), json!(one.outcome))).collect()
}

fn text(text: &str) -> Value {
    json!({"description": text})
}

fn amended(day: &str, name: &str, value: impl Into<Value>) -> Value {
    json!({"fasti:from": day, name: value.into()})
}

/// The sorted names in a list of offices. Any other value stays as it is.
fn names(offices: &Value) -> Value {
    let Some(list) = offices.as_array() else { return offices.clone() };
    let mut names = Vec::from_iter(list.iter().map(|office| office["name"].as_str().unwrap()));
    names.sort_unstable();
    json!(names)
}

fn meeting(details: Value) -> Value {
    let mut meeting = json!({"time": "09:00", "timeZone": "UTC", "duration": "PT1H", "rule": "FREQ=WEEKLY;BYDAY=MO"});
    meeting.as_object_mut().unwrap().extend(details.as_object().unwrap().clone());
    meeting
}
