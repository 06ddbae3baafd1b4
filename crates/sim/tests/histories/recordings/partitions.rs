//! Histories for any range of feature levels, in which offices change the same things while they are cut off from each other.
//!
//! No oracle runs, and a request that the active level refuses has no effect. The writers confirm every surprising
//! effect, because a recording needs the entries that have them.

use std::ops::RangeInclusive;

use fasti_sim::Rng;
use jiff::ToSpan as _;
use serde_json::{Value, json};

use crate::histories::node::office_id;
use crate::histories::passages::{self, LIST, TEXT};
use crate::histories::prose::{self, Author, Operation};
use crate::histories::step::{Actor, FIRST_DAY, Office, ROOM, Revision, User, ZONE, policy_uid};
use crate::histories::world::{World, items, text};

const ROUNDS: usize = 6;
const POLICIES: [&str; 2] = ["A", "B"];
const EVENT: &str = "/v1/events/lunch";
const GUESTS: [&str; 2] = ["kim@example.org", "lou@example.org"];

/// What one office does to a policy or an event.
type Activity = fn(&mut History, Office, &'static str);

const ACTIVITIES: [Activity; 12] = [
    History::revise_text,
    History::revise_text,
    History::revise_text,
    History::revise_list,
    History::set_value,
    History::set_value,
    History::amend,
    History::decide,
    History::decide,
    History::edit_event,
    History::edit_event,
    History::book,
];

struct History {
    world: World,
    rng: Rng,
    /// The last number that has made a text unique.
    marker: u32,
}

/// The network is founded at the first level. Core activates each further one during a partition.
pub(super) fn perform(seed: u64, levels: RangeInclusive<u16>) -> World {
    let world = World::found_at(*levels.start());
    let mut history = History { world, rng: Rng::new(seed), marker: 0 };
    history.set_up();

    let mut activations = levels.skip(1).peekable();
    for round in 0..ROUNDS {
        let is_activating = round >= 2 && activations.peek().is_some();
        history.partition(activations.next_if(|_| is_activating));
        history.follow_up();
    }
    history.end();
    history.world
}

impl History {
    fn set_up(&mut self) {
        let admin = Office::Core.operator();
        self.world.send(admin, "PUT /v1/four-eyes", &json!({ "on": false }));
        self.world.add_room(Office::Core);

        for policy in POLICIES {
            let terms = json!({
                "title": self.text("Title"), "start_date": self.day(-20), "end_date": self.day(60), "limit": 1,
                TEXT: self.document(), LIST: ["Ask", "Book", "Travel", "Claim"], "limits": { "meals": 1, "hotel": 2 },
            });
            let office = self.pick(&Office::ALL);
            self.publish(Actor(office, User::Ann), policy, "policy_start", terms);
        }

        let guest = |address| json!({ "sendTo": { "imip": format!("mailto:{address}") }, "roles": { "attendee": true } });
        let event = json!({
            "title": "Lunch", "description": self.document(), "start": format!("{}T12:00:00", self.day(5)), "timeZone": ZONE,
            "duration": "PT1H", "recurrenceRules": [{ "frequency": "weekly", "count": 6 }],
            "participants": { "1": guest(GUESTS[0]), "2": guest(GUESTS[1]) },
        });
        self.world.expect(admin, &format!("PUT {EVENT}"), &event);
        self.world.settle();
    }

    /// Two or three offices do the same kinds of thing to one policy, without seeing each other's changes.
    fn partition(&mut self, activation: Option<u16>) {
        for one in Office::ALL {
            Office::ALL.into_iter().for_each(|other| self.world.network.cut(one, other));
        }
        if let Some(level) = activation {
            let body = json!({ "level": level, "force": true });
            self.world.expect(Office::Core.operator(), "PUT /v1/level", &body);
        }

        let mut offices = Office::ALL;
        offices.rotate_left(self.rng.below(3) as usize);
        let offices = &offices[..self.pick(&[2, 2, 3])];
        let policy = self.pick(&POLICIES);
        for _ in 0..2 {
            let activity = self.pick(&ACTIVITIES);
            for office in offices {
                activity(self, *office, policy);
                self.world.wait(1);
            }
        }

        self.world.reconnect();
        self.world.settle();
    }

    /// Most conflicts stay open, so that the results have them.
    fn follow_up(&mut self) {
        let policy = self.pick(&POLICIES);
        let ann = Actor(self.pick(&[Office::Core, Office::Denver]), User::Ann);
        match self.rng.below(8) {
            0 => self.resolve(ann),
            1 => self.send_decisions(ann, policy, &["propose", "retract"]),
            2 => self.send_decisions(ann, policy, &["propose", "reject"]),
            3 => self.send_decisions(ann, policy, &["approve"]),
            _ => {}
        }
        self.world.settle();
    }

    /// Some histories end with an erasure, or with a removal that voids a concurrent edit.
    fn end(&mut self) {
        let admin = Office::Core.operator();
        match self.rng.below(10) {
            0 => {
                let body =
                    json!({ "events": [policy_uid("B")], "keep_present": self.rng.chance(0.5) });
                self.world.send(admin, "POST /v1/erasures?confirm=true", &body);
            }
            1 => {
                self.world.network.cut(Office::Core, Office::Boston);
                self.world.network.cut(Office::Core, Office::Denver);
                self.set_value(Office::Boston, "A");
                self.world.settle();
                let line = format!("DELETE /v1/members/{}", office_id(Office::Boston));
                self.world.expect(admin, &line, &Value::Null);
            }
            _ => {}
        }
    }

    fn revise_text(&mut self, office: Office, policy: &'static str) {
        let old = self.term(office, policy, TEXT);
        let new = self.revised_document(&old);
        self.update(office, policy, json!({ TEXT: new }));
    }

    fn revise_list(&mut self, office: Office, policy: &'static str) {
        let position = self.rng.below(5) as usize;
        let revision = match self.rng.below(4) {
            0 => Revision::Replace(position, self.text("Step")),
            1 => Revision::Insert(position, self.text("Step")),
            2 => Revision::Move(position, 0),
            _ => Revision::Delete(position),
        };
        let old = passages::split(&self.term(office, policy, LIST));
        self.update(office, policy, json!({ LIST: old.revised(&[revision]).value(LIST) }));
    }

    fn set_value(&mut self, office: Office, policy: &'static str) {
        let number = self.rng.below(1000);
        let terms = match self.rng.below(6) {
            0 => json!({ "title": self.text("Title") }),
            1 => json!({ "limits": { self.pick(&["meals", "hotel"]): number } }),
            2 => json!({ "start_date": self.day(-10), "limit": number }),
            3 => json!({ "end_date": self.day(-15) }),
            4 => json!({ "limit": null }),
            _ => json!({ "limit": number }),
        };
        self.update(office, policy, terms);
    }

    fn amend(&mut self, office: Office, policy: &'static str) {
        let old = self.term(office, policy, TEXT);
        let mut terms = match self.rng.below(4) {
            0 => json!({ "fasti:suspended": [office.to_string()] }),
            1 => json!({ "limit": self.rng.below(1000) }),
            _ => json!({ TEXT: self.revised_document(&old) }),
        };
        terms["fasti:from"] = json!((FIRST_DAY + self.pick(&[7, 14]).days()).to_string());
        self.update(office, policy, terms);
    }

    fn decide(&mut self, office: Office, policy: &'static str) {
        let choices: [&[&str]; 7] = [
            &["approve"],
            &["propose"],
            &["propose", "retract"],
            &["propose", "reject"],
            &["propose", "approve"],
            &["revoke"],
            &["sign-off"],
        ];
        let actions = self.pick(&choices);
        self.send_decisions(Actor(office, User::Ann), policy, actions);
    }

    fn edit_event(&mut self, office: Office, _: &'static str) {
        let by = office.operator();
        let old = self.world.find(by, EVENT);
        let patch = match self.rng.below(7) {
            0 => json!({ "start": format!("{}T13:00:00", self.day(5)) }),
            1 => json!({ "duration": format!("PT{}M", self.rng.within([20, 50])) }),
            2 => json!({ "title": self.text("Lunch") }),
            3 => json!({ "participants/2": null }),
            4 => {
                let response = self.pick(&["accepted", "declined"]);
                let body = json!({ "response": response, "attendee": self.pick(&GUESTS) });
                self.world.send(by, &format!("POST {EVENT}/rsvp"), &body);
                return;
            }
            _ => json!({ TEXT: self.revised_document(&old[TEXT]) }),
        };
        self.world.send(by, &format!("PATCH {EVENT}"), &patch);
    }

    fn book(&mut self, office: Office, _: &'static str) {
        let start = format!("{}T09:00:00", FIRST_DAY + self.pick(&[2, 3]).days());
        let event =
            json!({ "title": "Briefing", "start": start, "timeZone": ZONE, "duration": "PT1H" });
        let uid = self.text("briefing").replace(' ', "-");
        let body = json!({ "resource": ROOM, "uid": uid, "event": event });
        self.world.send(Actor(office, User::Bob), "POST /v1/bookings", &body);
    }

    fn resolve(&mut self, by: Actor) {
        let list = self.world.get(by, "/v1/conflicts");
        let Some(conflict) = self.rng.pick(items(&list["conflicts"])) else { return };
        let Some(choice) = self.rng.pick(items(&conflict["choices"])) else { return };
        let line = format!("POST /v1/conflicts/{}/resolve?confirm=true", text(&conflict["id"]));
        self.world.send(by, &line, &json!({ "keep": choice["keep"] }));
    }

    fn send_decisions(&mut self, by: Actor, policy: &str, actions: &[&str]) {
        for action in actions {
            let body =
                if *action == "reject" { json!({ "reason": "No funds" }) } else { json!({}) };
            self.world.send(
                by,
                &format!("POST /v1/policies/{policy}/{action}?confirm=true"),
                &body,
            );
        }
    }

    fn update(&mut self, office: Office, policy: &str, terms: Value) {
        self.publish(Actor(office, User::Bob), policy, "policy_update", terms);
    }

    /// Some senders state a time, which is up to two minutes ahead.
    fn publish(&mut self, by: Actor, policy: &str, kind: &str, mut payload: Value) {
        payload["policy_id"] = json!(policy);
        let mut body = json!({ "type": kind, "payload": payload });
        if self.rng.chance(0.3) {
            let seconds = self.rng.below(120) as i64;
            body["time"] = json!((self.world.now() + seconds.seconds()).to_string());
        }
        self.world.send(by, "POST /v1/publish?confirm=true", &body);
    }

    /// A term of an office's working copy.
    fn term(&mut self, office: Office, policy: &str, name: &str) -> Value {
        let path = format!("/v1/events/{}", policy_uid(policy));
        let event = self.world.find(office.operator(), &path);
        if name == TEXT {
            event[TEXT].clone()
        } else {
            event["fasti:policy"]["payload"][name].clone()
        }
    }

    fn document(&mut self) -> String {
        prose::render(&self.author().document(2))
    }

    fn revised_document(&mut self, old: &Value) -> String {
        let mut document = prose::read(text(old));
        let choices = self.pick(&[Operation::ORDINARY, Operation::ORDINARY, Operation::STRUCTURAL]);
        self.pick(choices).apply(&mut document, &mut self.author());
        prose::render(&document)
    }

    fn author(&mut self) -> Author {
        // More markers than one document or edit needs.
        self.marker += 100;
        Author::new(self.rng.roll(), self.marker - 100)
    }

    fn text(&mut self, word: &str) -> String {
        self.marker += 1;
        format!("{word} {}", self.marker)
    }

    /// One of the ten days from an offset on.
    fn day(&mut self, offset: i64) -> String {
        (FIRST_DAY + (offset + self.rng.below(10) as i64).days()).to_string()
    }

    fn pick<T: Copy>(&mut self, choices: &[T]) -> T {
        *self.rng.pick(choices).unwrap()
    }
}
