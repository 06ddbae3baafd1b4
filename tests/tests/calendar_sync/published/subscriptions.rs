//! Unedited events equal their feed, whatever happens to its subscription.

use std::collections::BTreeMap;

use fasti_tests::{Cluster, Node, fasti};
use serde_json::{Value, json};

use super::{Server, titles};
use crate::calendar_sync::{becomes, conflicts, list_with_private, write};

/// An event of a feed, in July 2036.
#[derive(Clone, Debug, PartialEq)]
struct Meeting {
    day: u8,
    location: Option<String>,
}

/// By their titles, which are their UIDs too.
type Meetings = BTreeMap<String, Meeting>;

#[derive(Clone, Copy, Debug)]
enum Act {
    AddAgain,
    AddUnderAnotherName,
    ChangeUrl,
    Pause,
    Rename,
    Restore,
}

const ACTS: [Act; 6] = [
    Act::AddAgain,
    Act::AddUnderAnotherName,
    Act::ChangeUrl,
    Act::Pause,
    Act::Rename,
    Act::Restore,
];

/// Denver follows a feed, and Boston has its events.
struct Story {
    rng: fastrand::Rng,
    cluster: Cluster,
    server: Server,
    meetings: Meetings,
    name: String,
    is_busy: bool,
}

impl Story {
    fn start(seed: u64, is_busy: bool) -> Self {
        let mut story = Self {
            rng: fastrand::Rng::with_seed(seed),
            cluster: Cluster::of(&fasti(), &["Denver", "Boston"]).unwrap(),
            server: Server::start(),
            meetings: Meetings::new(),
            name: "Town".into(),
            is_busy,
        };
        for _ in 0..8 {
            story.add_meeting();
        }
        story.publish();
        story.subscribe();
        story.wait_for_feed();
        story
    }

    fn call(&self, args: &[&str]) {
        self.cluster.nodes[0].call(args).unwrap();
    }

    fn subscribe(&self) {
        let busy = format!("--option=busy={}", self.is_busy);
        let options = ["--option=look_every_s=1", "--option=calendar=town", &busy];
        self.call(&[&["subscription", "add", &self.name, &self.server.url], &options[..]].concat());
    }

    fn add_meeting(&mut self) {
        let meeting = Meeting { day: self.rng.u8(1..=28), location: Some("Hall".into()) };
        self.meetings.insert(format!("Board {}", self.rng.u32(..)), meeting);
    }

    /// One meeting leaves the feed, one is new, and others may change.
    fn change_feed(&mut self) {
        let title = self.rng.choice(self.meetings.keys()).unwrap().clone();
        self.meetings.remove(&title);
        for meeting in self.meetings.values_mut() {
            match self.rng.u8(..5) {
                0 | 1 => meeting.day = self.rng.u8(1..=28),
                2 => meeting.location = Some(format!("Room {}", self.rng.u8(..))),
                3 => meeting.location = None,
                _ => {}
            }
        }
        self.add_meeting();
        self.publish();
    }

    fn publish(&self) {
        let mut text = "BEGIN:VCALENDAR\n".to_owned();
        for (title, Meeting { day, location }) in &self.meetings {
            let location = location.as_ref().map(|name| format!("LOCATION:{name}\n"));
            text += &format!(
                "BEGIN:VEVENT\nUID:{title}\nSUMMARY:{title}\nDTSTART:203607{day:02}T170000Z\n{}END:VEVENT\n",
                location.unwrap_or_default()
            );
        }
        self.server.answer_with(text + "END:VCALENDAR\n");
    }

    /// The feed changes while the node does not follow it.
    fn act(&mut self, act: Act) {
        match act {
            Act::AddAgain | Act::AddUnderAnotherName => {
                self.call(&["subscription", "remove", &self.name]);
                self.change_feed();
                if matches!(act, Act::AddUnderAnotherName) {
                    self.name += "-2";
                }
                self.subscribe();
            }
            Act::ChangeUrl => {
                self.server = Server::start();
                self.meetings.clear();
                for _ in 0..8 {
                    self.add_meeting();
                }
                self.publish();
                self.call(&["subscription", "edit", &self.name, "--url", &self.server.url]);
            }
            Act::Pause => {
                self.call(&["subscription", "pause", &self.name]);
                self.change_feed();
                self.call(&["subscription", "resume", &self.name]);
            }
            Act::Rename => {
                let name = format!("{}-3", self.name);
                self.call(&["subscription", "edit", &self.name, "--name", &name]);
                self.name = name;
            }
            Act::Restore => self.restore(),
        }
    }

    /// The backup lacks the last imports, which return from Boston.
    fn restore(&mut self) {
        let backup = self.cluster.root().join(format!("backup-{}", self.rng.u32(..)));
        let backup = backup.to_str().unwrap();
        self.call(&["backup", backup]);
        let in_backup = self.meetings.clone();
        self.change_feed();
        self.wait_for_feed();

        self.cluster.nodes[0].stop().unwrap();
        std::fs::remove_dir_all(self.cluster.nodes[0].dir()).unwrap();
        self.meetings.retain(|title, _| in_backup.contains_key(title));
        self.add_meeting();
        self.change_feed();
        self.call(&["restore", backup]);
        self.cluster.nodes[0].start().unwrap();
    }

    fn wait_for_feed(&self) {
        let denver = &self.cluster.nodes[0];
        becomes(denver, || shown(denver), self.meetings.clone());
        self.cluster.wait_until_equal().unwrap();
        assert_eq!(conflicts(denver), [Value::Null; 0]);
    }
}

/// The events that are not canceled.
fn events(node: &Node) -> Vec<Value> {
    let list = list_with_private(node, "limit=1000");
    let events = list["events"].as_array().unwrap().iter().map(|view| view["event"].clone());
    events.filter(|event| event["status"] != "cancelled").collect()
}

fn shown(node: &Node) -> Meetings {
    let meeting = |event: Value| {
        let day = event["start"].as_str().unwrap()[8..10].parse().unwrap();
        let location = event["locations"].as_object().and_then(|all| all.values().next());
        let location = location.map(|one| one["name"].as_str().unwrap().to_owned());
        (event["title"].as_str().unwrap_or_default().to_owned(), Meeting { day, location })
    };
    events(node).into_iter().map(meeting).collect()
}

fn check(seed: u64, is_busy: bool) {
    let mut story = Story::start(seed, is_busy);
    let mut acts = ACTS;
    story.rng.shuffle(&mut acts);
    for act in acts {
        eprintln!("seed {seed}: {act:?}");
        story.act(act);
        story.wait_for_feed();
        story.change_feed();
        story.wait_for_feed();
    }
}

#[test]
fn unedited_events_equal_their_feed() {
    check(1, false);
}

#[test]
fn unedited_private_events_equal_their_feed() {
    check(2, true);
}

#[test]
fn a_feed_that_is_added_again_keeps_users_edits_and_other_feeds_events() {
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let node = &cluster.nodes[0];
    let (town, school) = (Server::start(), Server::start());
    let follow = |name: &str, server: &Server| {
        let options = ["--option=look_every_s=1", "--option=calendar=holidays"];
        node.call(&[&["subscription", "add", name, &server.url], &options[..]].concat()).unwrap();
    };
    let find =
        |title: &str| events(node).into_iter().find(|event| event["title"] == title).unwrap();
    town.publish(&[("1", "Fair"), ("2", "Parade"), ("3", "Race"), ("4", "Market"), ("5", "Vote")]);
    school.publish(&[("break", "Break")]);
    follow("Town", &town);
    follow("School", &school);
    becomes(node, || titles(node).len(), 6);
    write(
        node,
        "PATCH",
        find("Fair")["uid"].as_str().unwrap(),
        json!({ "description": "Stall 4" }),
    );
    write(node, "PATCH", find("Parade")["uid"].as_str().unwrap(), json!({ "title": "Our parade" }));

    for name in ["Town", "School"] {
        node.call(&["subscription", "remove", name]).unwrap();
    }
    town.publish(&[("1", "County fair"), ("2", "Parade")]);
    follow("Town", &town);
    becomes(node, || titles(node), ["Break", "County fair", "Our parade"]);
    assert_eq!(find("County fair")["description"], "Stall 4");
    assert_eq!(conflicts(node), [Value::Null; 0]);
}

#[test]
fn a_feed_keeps_its_events_under_a_new_name_and_takes_them_to_a_new_calendar() {
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let node = &cluster.nodes[0];
    let calendars = || {
        let calendar = |mut event: Value| event["fasti:calendar"].take();
        events(node).into_iter().map(calendar).collect::<Vec<_>>()
    };
    let town = Server::start();
    town.publish(&[("1", "Fair"), ("2", "Parade"), ("3", "Race")]);
    node.call(&["subscription", "add", "Town", &town.url, "--option=look_every_s=1"]).unwrap();
    becomes(node, calendars, ["Town"; 3]);

    node.call(&["subscription", "edit", "Town", "--name", "City"]).unwrap();
    town.publish(&[("1", "Fair"), ("2", "Parade"), ("3", "Race"), ("4", "Vote")]);
    becomes(node, calendars, ["Town"; 4]);

    node.call(&["subscription", "edit", "City", "--option=calendar=holidays"]).unwrap();
    becomes(node, calendars, ["holidays"; 4]);
}
