//! One generated model for all three connectors: no office imports a write of Fasti's.
//!
//! Two offices sync a calendar, and a third only reads it. It has an original, a copy of a series, and an approved policy.
//! `FASTI_ECHO_SEED` picks other rounds.

use std::collections::BTreeSet;
use std::hash::{DefaultHasher, Hasher as _};
use std::thread::sleep;
use std::time::Duration;

use fasti_tests::{Cluster, Node, Radicale, Service, StandIn, fasti_with_faults};
use serde_json::{Value, json};

use super::sides::{COUNT, Edit, Seen, Side};
use super::{OFTEN, becomes, conflicts, day, delivers_all, event, hour, tmp};
use crate::compatibility::compat::Release;
use crate::compatibility::upgrade::upgrade_to_level_5;

const EVENTS: [&str; 2] = ["Original", "Series"];
const OFFICES: [&str; 3] = ["Denver", "Boston", "Core"];
const APPROVED: &str = "Policy";
const RELEASE_0_5: &str = "c7d52bc9";
const READER: usize = 2;
/// Time for every office to poll twice. A slow machine can miss a fault, but reports no false one.
const POLLS: Duration = Duration::from_millis(2500);

enum Calendar {
    CalDav { server: Radicale, _home: tempfile::TempDir },
    Cloud(StandIn),
}

#[derive(Clone, Copy, Debug)]
enum Trouble {
    /// Cuts off one office.
    Partition(usize),
    /// An office misses the writes, and then reads the calendar before the log.
    LateStart(usize),
    FailingWrites,
    /// The editing office is killed during failing writes.
    Crash,
}

struct Model {
    cluster: Cluster,
    calendar: Calendar,
    dice: DefaultHasher,
    /// The UID and the last state of each of [`EVENTS`].
    events: [(String, Seen); 2],
    /// The title in the policy's working copy.
    pending: String,
    edits: i64,
}

impl Calendar {
    fn start(service: Option<Service>) -> Self {
        if let Some(service) = service {
            return Self::Cloud(StandIn::start(service, 50, tmp()).unwrap());
        }
        let home = tempfile::tempdir().unwrap();
        Self::CalDav { server: Radicale::start(home.path(), tmp()).unwrap(), _home: home }
    }

    fn side(&self) -> &dyn Side {
        match self {
            Self::CalDav { server, .. } => server,
            Self::Cloud(service) => service,
        }
    }

    fn see(&self, name: &str) -> Seen {
        self.side().find(name).map(|id| self.side().see(&id)).unwrap_or_default()
    }

    fn connect(&self, node: &Node, direction: &str) {
        let options = [OFTEN, ["--direction", direction]].concat();
        match self {
            Self::CalDav { server, .. } => {
                node.call(&[&["system", "add", "CalDAV", &server.target()], &options[..]].concat())
                    .unwrap();
            }
            Self::Cloud(service) => service.add_to(node, &options).unwrap(),
        }
        sleep(POLLS);
        delivers_all(node);
    }

    /// Radicale crashes. A service applies writes, and drops the connection.
    fn set_failing(&mut self, is_failing: bool) {
        match self {
            Self::CalDav { server, .. } if is_failing => server.end(),
            Self::CalDav { server, .. } => server.go_on().unwrap(),
            Self::Cloud(service) => {
                service
                    .control(&json!({ "lose_answers": if is_failing { 3 } else { 0 } }))
                    .unwrap();
            }
        }
    }

    /// Changes with every write.
    fn version(&self) -> Value {
        match self {
            Self::CalDav { server, .. } => {
                json!(server.folder().metadata().unwrap().modified().unwrap())
            }
            Self::Cloud(service) => service.control(&Value::Null).unwrap()["writes"].take(),
        }
    }
}

impl Model {
    fn new(cluster: Cluster, service: Option<Service>) -> Self {
        let (calendar, first) = (Calendar::start(service), &cluster.nodes[0]);
        calendar.side().add(EVENTS[0], hour(0, 9), false);
        calendar.connect(first, "both");
        first.add(EVENTS[1], hour(0, 9), true);
        cluster.nodes[READER].api().publish("T", &day(0).to_string(), APPROVED).unwrap();
        cluster.wait_until_equal().unwrap();
        first.call(&["policy", "approve", "T"]).unwrap();
        becomes(first, || (first.titles().len(), calendar.side().titles().len()), (3, 3));
        delivers_all(first);
        cluster.wait_until_equal().unwrap();
        calendar.connect(&cluster.nodes[1], "both");
        calendar.connect(&cluster.nodes[READER], "receive");
        let events = EVENTS.map(|name| (first.find(name).unwrap(), calendar.see(name)));
        let pending = APPROVED.into();
        let model =
            Self { cluster, calendar, dice: DefaultHasher::new(), events, pending, edits: 0 };
        model.holds();
        model
    }

    fn below(&mut self, count: usize) -> usize {
        self.dice.write_u8(1);
        self.dice.finish() as usize % count
    }

    /// Nobody edits the calendar, so nothing may be imported.
    fn edit_in_fasti(&mut self, trouble: Trouble) {
        let imports = self.imports();
        self.discard_pending();
        let office = match trouble {
            Trouble::Partition(cut) | Trouble::LateStart(cut) => {
                self.cluster.divide(&[&[cut], &[(cut + 1) % 3, (cut + 2) % 3]]).unwrap();
                (cut + 1) % 2
            }
            Trouble::FailingWrites | Trouble::Crash => {
                self.calendar.set_failing(true);
                self.below(2)
            }
        };
        if let Trouble::LateStart(late) = trouble {
            self.cluster.nodes[late].kill().unwrap();
        }
        for _ in 0..2 {
            (0..EVENTS.len()).for_each(|index| self.edit(index, Some(office)));
            self.pending = format!("Policy {}", self.edits);
            let update = json!({ "type": "policy_update", "payload": { "policy_id": "T", "title": self.pending } });
            self.cluster.nodes[office].api().send("POST", "/v1/publish", &update).unwrap();
            sleep(Duration::from_millis(self.below(1500) as u64));
        }
        match trouble {
            Trouble::Partition(_) => {}
            Trouble::LateStart(late) => self.cluster.nodes[late].start().unwrap(),
            Trouble::FailingWrites => self.calendar.set_failing(false),
            Trouble::Crash => {
                self.cluster.nodes[office].kill().unwrap();
                self.calendar.set_failing(false);
                self.cluster.nodes[office].start().unwrap();
            }
        }
        sleep(POLLS);
        self.cluster.divide(&[&[0, 1, 2]]).unwrap();
        self.holds();
        assert_eq!(self.imports(), imports, "{trouble:?}");
    }

    /// Fasti writes the approved title back, which must not end the user's pending change.
    fn edit_in_calendar(&mut self) {
        self.discard_pending();
        // The reading office imports these edits first, and must base them on the other offices' writes.
        for writer in &mut self.cluster.nodes[..READER] {
            writer.kill().unwrap();
        }
        for index in 0..EVENTS.len() {
            self.edit(index, None);
            let (reader, (uid, seen)) = (&self.cluster.nodes[READER], &self.events[index]);
            becomes(reader, || reader.see(uid), seen.clone());
        }
        for writer in &mut self.cluster.nodes[..READER] {
            writer.start().unwrap();
        }
        self.holds();
        (0..EVENTS.len()).for_each(|index| self.edit(index, None));
        self.pending = format!("Policy {}", self.edits);
        let side = self.calendar.side();
        assert!(side.edit(&side.find("Policy").unwrap(), &Edit::Title(self.pending.clone())));
        self.holds();
    }

    fn discard_pending(&mut self) {
        let node = &self.cluster.nodes[0];
        for conflict in conflicts(node) {
            let path = format!("/v1/conflicts/{}/resolve", conflict["id"].as_str().unwrap());
            node.api().send("POST", &path, &json!({ "keep": "restore" })).unwrap();
        }
        self.pending = APPROVED.into();
        self.holds();
    }

    /// Without an office, a user edits the calendar.
    fn edit(&mut self, index: usize, office: Option<usize>) {
        self.edits += 1;
        let (number, name, choice) = (self.edits, EVENTS[index], self.below(4));
        let seen = &mut self.events[index].1;
        let edit = match choice {
            0 => {
                seen.location = format!("Place {number}");
                Edit::Location(seen.location.clone())
            }
            1 if index == 0 => {
                seen.starts = [hour(number, 11)].into();
                Edit::Move(hour(number, 11))
            }
            1 if office.is_some() && seen.starts.len() > COUNT as usize / 2 => {
                Edit::Skip(seen.starts.pop_last().unwrap())
            }
            _ => {
                seen.title = format!("{name} {number}");
                Edit::Title(seen.title.clone())
            }
        };
        eprintln!("{name} at {office:?}: {edit:?}");
        let side: &dyn Side =
            office.map_or(self.calendar.side(), |office| &self.cluster.nodes[office]);
        assert!(side.edit(&side.find(name).unwrap(), &edit));
    }

    /// The entries that subscriptions wrote.
    fn imports(&self) -> BTreeSet<String> {
        let page = self.cluster.nodes[0].api().get("/v1/changes").unwrap();
        let all = page["changes"].as_array().unwrap().iter().map(Value::to_string);
        let imports = BTreeSet::from_iter(all.filter(|change| change.contains("system:")));
        assert!(!imports.is_empty(), "the original's import is missing from {page}");
        imports
    }

    fn holds(&self) {
        self.agrees();
        sleep(POLLS);
        self.agrees();
        let open = conflicts(&self.cluster.nodes[0]);
        assert!(open.iter().all(|conflict| conflict["kind"] == "approval"), "{open:?}");
    }

    fn agrees(&self) {
        for node in &self.cluster.nodes {
            for (name, (uid, seen)) in EVENTS.into_iter().zip(&self.events) {
                becomes(
                    node,
                    || [node.see(uid), self.calendar.see(name)],
                    [seen.clone(), seen.clone()],
                );
            }
            becomes(node, || event(node, "policy-T")["title"].take(), self.pending.as_str());
            becomes(node, || self.calendar.see("Policy").title, APPROVED);
            delivers_all(node);
        }
        self.cluster.wait_until_equal().unwrap();
    }
}

fn no_office_imports_a_write(service: Option<Service>) {
    let mut model = Model::new(Cluster::of(&fasti_with_faults(), &OFFICES).unwrap(), service);
    model.dice.write(std::env::var("FASTI_ECHO_SEED").unwrap_or_default().as_bytes());
    let mut troubles = vec![
        Trouble::Partition(READER),
        Trouble::Partition(model.below(2)),
        Trouble::LateStart(model.below(3)),
        Trouble::FailingWrites,
        Trouble::Crash,
    ];
    while !troubles.is_empty() {
        let trouble = troubles.swap_remove(model.below(troubles.len()));
        eprintln!("{trouble:?}");
        model.edit_in_fasti(trouble);
        if troubles.len() % 2 == 1 {
            model.edit_in_calendar();
        }
    }
}

#[test]
#[ignore = "needs Radicale from PyPI: .ci/test has it"]
fn slow_no_office_imports_a_write_to_caldav() {
    no_office_imports_a_write(None);
}

#[test]
#[ignore = "needs packages from PyPI: .ci/test has them"]
fn slow_no_office_imports_a_write_to_google() {
    no_office_imports_a_write(Some(Service::Google));
}

#[test]
#[ignore = "needs packages from PyPI: .ci/test has them"]
fn slow_no_office_imports_a_write_to_microsoft() {
    no_office_imports_a_write(Some(Service::Microsoft));
}

#[test]
#[ignore = "needs older releases; run .ci/compat data"]
fn items_of_an_older_release_are_not_rewritten_for_a_seal() {
    for service in [None, Some(Service::Google), Some(Service::Microsoft)] {
        let mut model = Model::new(
            Cluster::of(&Release(RELEASE_0_5.into()).binary(), &OFFICES).unwrap(),
            service,
        );
        let before = (model.calendar.version(), model.imports().len());
        upgrade_to_level_5(&mut model.cluster);
        model.holds();
        assert_eq!((model.calendar.version(), model.imports().len()), before, "{service:?}");
    }
}
