//! Three offices and a policy from April 1 to June 30, 2030. Core and Office 3 are approvers.

use fasti_base::error::{CommandError, Condition, Object, Written};
use fasti_base::ids::OfficeId;
use fasti_base::level::Level;
use fasti_base::person::{Person, PersonRole};
use fasti_calendar::ical;
use fasti_events::collection::{CalendarObject, Place};
use fasti_model::command::{
    Approve, Call, Command, Policy, PolicyView, Propose, PutObject, Reject, Reply, RetractProposal,
    Revoke, SchedulingContext, Version,
};
use fasti_model::systems::{NewSubscription, Secret, Start, SubscriptionId, Target};
use fasti_policy::PolicyEvent;
use fasti_query::{Reader, Snapshot, Viewer};
use fasti_replication::notice::systems::Filter;
use fasti_replication::statement::Role;
use serde_json::{Value, json};

use crate::common::World;

pub(crate) const UID: &str = "policy-YSP";

pub(crate) struct Offices {
    pub(crate) world: World,
    pub(crate) all: [OfficeId; 3],
}

impl Offices {
    fn published_by(office: usize, author: &str, level: Level) -> Self {
        let (mut world, core) = World::at_level(level);
        let denver = world.join_as(core, 2, &[Role::Office]);
        let boston = world.join_as(core, 3, &[Role::Approver, Role::Office]);
        for (one, other) in [(core, denver), (core, boston), (denver, boston)] {
            world.link(one, other);
        }
        world.settle();
        let mut offices = Self { world, all: [core, denver, boston] };
        let payload = json!({"policy_id": "YSP", "title": "Youth sports", "start_date": "2030-04-01", "end_date": "2030-06-30"});
        let event =
            PolicyEvent::from_json(json!({"type": "policy_start", "payload": payload})).unwrap();
        offices.by(offices.all[office], author, PersonRole::Editor, event.into()).unwrap();
        offices
    }

    pub(crate) fn new() -> Self {
        Self::with_author(1, "")
    }

    pub(crate) fn with_author(office: usize, author: &str) -> Self {
        let mut offices = Self::published_by(office, author, Level::NEWEST);
        offices.world.settle();
        offices
    }

    /// A network that stays at an earlier feature level.
    pub(crate) fn at_level(level: Level) -> Self {
        let mut offices = Self::published_by(1, "", level);
        offices.world.settle();
        offices
    }

    pub(crate) fn approved() -> Self {
        let mut offices = Self::new();
        offices.approve("YSP", &[]);
        offices
    }

    /// Publishes at the office that cannot approve.
    pub(crate) fn publish(
        &mut self,
        kind: &str,
        mut payload: Value,
    ) -> Result<Written, CommandError> {
        payload.as_object_mut().unwrap().entry("policy_id").or_insert(json!("YSP"));
        let event = PolicyEvent::from_json(json!({"type": kind, "payload": payload}))?;
        let written = self.world.ask(self.all[1], event);
        self.world.settle();
        written
    }

    pub(crate) fn by(
        &mut self,
        office: OfficeId,
        name: &str,
        role: PersonRole,
        command: Command,
    ) -> Reply {
        let person = Person { name: name.into(), role };
        let reply = self.world.call(office, Call::by(person, command));
        self.world.settle();
        reply
    }

    pub(crate) fn approve(&mut self, policy: &str, supersedes: &[&str]) {
        let supersedes = supersedes.iter().map(ToString::to_string).collect();
        let approve = Approve {
            policy: policy.into(),
            supersedes,
            condition: self.world.reviewed(self.all[0], policy),
        };
        self.by(self.all[0], "ann", PersonRole::Approver, approve.into()).unwrap();
    }

    pub(crate) fn policy(&mut self) -> PolicyView {
        self.world.ask(self.all[2], Policy { policy: "YSP".into() }).unwrap()
    }

    /// An office's events as a user with the reader role sees them.
    pub(crate) fn snapshot_for(&self, office: usize, user: &str) -> Snapshot<'_> {
        let person = Person { name: user.into(), role: PersonRole::Reader };
        Snapshot::new(self.reader(office).disk(), &Viewer::Person(person)).unwrap()
    }

    pub(crate) fn reader(&self, office: usize) -> Reader<'_> {
        Reader::office(&*self.world.offices[&self.all[office]].disk.0)
    }

    pub(crate) fn working_copy(&mut self) -> Object {
        self.world.settle();
        self.reader(2).event(UID).unwrap().unwrap().event
    }

    /// What CalDAV, feeds and the agenda show. It must be the same at every office, also after a restart.
    pub(crate) fn shown(&mut self) -> Object {
        self.world.settle();
        let expected = self.reader(0).item_of(UID).unwrap().unwrap();
        for office in 0..3 {
            self.world.restart(self.all[office]);
            let reader = self.reader(office);
            assert_eq!(
                reader.item("policies", &expected.place.name).unwrap().as_ref(),
                Some(&expected)
            );
            assert_eq!(reader.item_told(UID).unwrap().unwrap().event, expected.event);
            let heads = reader.items("policies", "", 100).unwrap().items;
            assert!(heads.iter().any(|head| head.etag == expected.etag));
            let listed = reader.event_in(UID, Version::Effective).unwrap().unwrap();
            assert_eq!(fasti_events::collection::content(&listed.event), expected.event);
        }
        self.world.settle();
        expected.event
    }

    /// A CalDAV PUT of what the second office shows, with replacements in its text.
    pub(crate) fn put_request(&self, uid: &str, replacements: &[(&str, &str)]) -> PutObject {
        let item = self.reader(1).item_of(uid).unwrap().unwrap();
        let mut text = ical::write(&[item.event]).replace("\r\n ", "");
        for (old, new) in replacements {
            assert!(text.contains(old), "{text}");
            text = text.replace(old, new);
        }
        PutObject {
            place: item.place,
            object: Box::new(CalendarObject::parse(text.as_bytes()).unwrap()),
            condition: Condition::Matches(vec![item.etag]),
            schedule_tag: None,
            scheduling: SchedulingContext { user: "bob".into(), users: [].into(), zone: None },
        }
    }

    pub(crate) fn upload(&mut self, replacements: &[(&str, &str)]) -> Reply {
        let request = self.put_request(UID, replacements);
        self.by(self.all[1], "bob", PersonRole::Editor, request.into())
    }

    pub(crate) fn subscribe(
        &mut self,
        office: usize,
        url: &str,
        options: &str,
        filter: Filter,
    ) -> SubscriptionId {
        let (target, secret) =
            (Target { url: url.into(), options: options.into() }, Secret(vec![7; 32]));
        let new = NewSubscription { name: url.into(), target, filter, start: Start::Now, secret };
        self.world.ask(self.all[office], new).unwrap();
        let system = fasti_model::command::Target { system: url.into() };
        self.world.ask(self.all[office], system).unwrap().id
    }
}

pub(crate) fn place(uid: &str) -> Place {
    Place { calendar: "policies".into(), name: Place::name_of(uid) }
}

pub(crate) fn propose() -> Command {
    Propose { policy: "YSP".into(), condition: Condition::Always }.into()
}

pub(crate) fn retract() -> Command {
    RetractProposal { policy: "YSP".into() }.into()
}

pub(crate) fn revoke() -> Command {
    Revoke { policy: "YSP".into() }.into()
}

pub(crate) fn reject(reason: &str) -> Command {
    Reject { policy: "YSP".into(), reason: reason.into(), condition: Condition::Always }.into()
}
