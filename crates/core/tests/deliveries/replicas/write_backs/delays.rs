//! A write that delays a policy and corrects its terms, on every route. The world starts on 2023-11-14.
//!
//! Its author expects the corrected values from the new first day on, and otherwise the terms that this day had before.

use std::collections::BTreeMap;

use fasti_base::error::Condition;
use fasti_model::command::{AsOf, Call, Command, Patch, ReadScope, Version};
use fasti_model::systems::Delivery;
use fasti_policy::PolicyEvent;
use fasti_query::Reader;
use fasti_replication::notice::systems::Filter;
use fasti_reports::planned;
use jiff::Timestamp;
use serde_json::{Value, json};

use super::publishers::as_publisher;
use super::times::{HOUR, outcomes};
use super::{Network, TWO_WAY, WEBHOOK, delivered};
use crate::common::mallory::Rng;
use crate::common::planned::{disk, plan};

const TODAY: &str = "2023-11-14";
const FIRST_DAYS: [&str; 2] = ["2023-11-01", "2024-01-01"];
const AMENDED_DAYS: [&str; 4] = ["2023-11-10", "2024-02-01", "2024-04-01", "2024-06-01"];
const NEW_FIRST_DAYS: [&str; 5] =
    ["2024-01-15", "2024-02-01", "2024-03-01", "2024-05-01", "2024-07-01"];
const AFTER_ALL: &str = "2024-08-01";

/// The facts of a policy. `meals` and `hotels` are the two sentences of its text.
const FACTS: [&str; 5] = ["title", "limit", "rate", "meals", "hotels"];
const CORRECTED: u32 = 99;

/// A number for each fact.
type Facts = BTreeMap<&'static str, u32>;

#[derive(Clone, Copy, Debug, PartialEq)]
enum Route {
    Changes,
    WholeRecord,
    Timed,
    App,
    WriteBack,
    /// The system sends the new day first, and then the corrections with the same base.
    TwoWriteBacks,
    /// A publisher token's writes, while another office's change is pending.
    Publisher,
    PublisherWriteBack,
}

const ROUTES: [Route; 8] = [
    Route::Changes,
    Route::WholeRecord,
    Route::Timed,
    Route::App,
    Route::WriteBack,
    Route::TwoWriteBacks,
    Route::Publisher,
    Route::PublisherWriteBack,
];

#[derive(Debug)]
struct Case {
    route: Route,
    first: &'static str,
    /// The facts that each amendment changes.
    amendments: BTreeMap<&'static str, Facts>,
    new_first: &'static str,
    corrections: Facts,
}

impl Case {
    fn generate(route: Route, rng: &mut Rng) -> Self {
        let mut amendments = BTreeMap::new();
        for (number, day) in (2..).zip(AMENDED_DAYS) {
            let facts = some_facts(rng, number);
            if !facts.is_empty() && rng.roll(4) > 0 {
                amendments.insert(day, facts);
            }
        }
        Self {
            route,
            first: FIRST_DAYS[rng.roll(FIRST_DAYS.len())],
            amendments,
            new_first: NEW_FIRST_DAYS[rng.roll(NEW_FIRST_DAYS.len())],
            corrections: some_facts(rng, CORRECTED),
        }
    }

    /// The facts on a day, before the write.
    fn facts_on(&self, day: &str) -> Facts {
        let mut facts: Facts = FACTS.into_iter().map(|name| (name, 1)).collect();
        for (_, changes) in self.amendments.iter().filter(|(from, _)| **from <= day) {
            facts.extend(changes);
        }
        facts
    }

    /// The facts on a day from the new first one on, after the write.
    fn expected_on(&self, day: &str) -> Facts {
        let mut facts = self.facts_on(self.new_first);
        facts.extend(&self.corrections);
        for (from, changes) in &self.amendments {
            if *from > self.new_first && *from <= day {
                facts.extend(changes);
            }
        }
        facts
    }

    fn policy(&self) -> Value {
        let mut policy = fields(&self.facts_on(""), &self.facts_on(""));
        policy["start_date"] = json!(self.first);
        policy["cap"] = json!(1);
        for (day, changes) in &self.amendments {
            policy["fasti:amendments"][day] = fields(&self.facts_on(day), changes);
        }
        policy
    }

    /// The new first day and the corrected fields. A whole record also repeats the others.
    fn write(&self) -> Value {
        let mut shown = self.facts_on(self.first.max(TODAY));
        shown.extend(&self.corrections);
        let sent = if self.route == Route::WholeRecord { &shown } else { &self.corrections };

        let mut write = fields(&shown, sent);
        write["start_date"] = json!(self.new_first);
        write
    }

    fn is_by_publisher(&self) -> bool {
        matches!(self.route, Route::Publisher | Route::PublisherWriteBack)
    }

    fn call(&self, command: Command) -> Call {
        if self.is_by_publisher() { as_publisher(command) } else { Call::new(command) }
    }
}

fn some_facts(rng: &mut Rng, number: u32) -> Facts {
    let mut facts = Facts::new();
    for name in FACTS {
        if rng.roll(2) == 0 {
            facts.insert(name, number);
        }
    }
    facts
}

/// The payload fields that have the `selected` facts, with the values of `all`.
fn fields(all: &Facts, selected: &Facts) -> Value {
    let mut fields = json!({});
    for name in selected.keys() {
        match *name {
            "title" => fields["title"] = json!(format!("Travel {}", all["title"])),
            "limit" => fields["limit"] = json!(all["limit"]),
            "rate" => fields["rates"] = json!({"day": all["rate"]}),
            _ => {
                let text = format!("Meals: ${}. Hotels: ${}.", all["meals"], all["hotels"]);
                fields["description"] = json!(text);
            }
        }
    }
    fields
}

fn publication(kind: &str, mut payload: Value) -> Command {
    payload["policy_id"] = json!("A");
    PolicyEvent::from_json(json!({"type": kind, "payload": payload})).unwrap().into()
}

fn returned(base: &Delivery, changes: &Value) -> Command {
    let mut record = base.payload.clone().unwrap();
    record.extend(changes.as_object().unwrap().clone());
    publication("policy_update", record.into())
}

impl Network {
    /// The adopted payload of a day, at the third office.
    fn terms_on(&mut self, day: &str) -> Value {
        self.world.settle_for(2);
        let plan = plan(&mut self.world, self.other, ReadScope::One("A".into()));
        let disk = disk(&self.world, self.other);
        planned::terms(&plan, &disk, day.parse().ok(), None, AsOf::Now).unwrap().payload.into()
    }

    /// An edit of the version that calendars show.
    fn edit_in_app(&self, write: &Value) -> Command {
        let disk = disk(&self.world, self.core);
        let shown = Reader::office(&*disk).event_in("policy-A", Version::Effective);
        let shown = shown.unwrap().unwrap();

        let mut patch = json!({});
        for (name, value) in write.as_object().unwrap() {
            match name.as_str() {
                "start_date" => {
                    patch["start"] = json!(format!("{}T00:00:00", value.as_str().unwrap()));
                }
                "title" | "description" => patch[name] = value.clone(),
                _ => patch["fasti:policy"]["payload"][name] = value.clone(),
            }
        }
        let patch = patch.as_object().unwrap().clone();
        Patch { uid: shown.uid, patch, condition: Condition::Matches(vec![shown.etag]) }.into()
    }

    fn delay(&mut self, case: &Case, base: &Delivery) {
        let write = case.write();
        let command = match case.route {
            Route::Changes | Route::WholeRecord | Route::Publisher => {
                publication("policy_update", write)
            }
            Route::Timed => {
                self.world.pass(HOUR);
                let time = Timestamp::from_millisecond(self.now()).unwrap().to_string();
                let mut event = json!({"type": "policy_update", "payload": write, "time": time});
                event["payload"]["policy_id"] = json!("A");
                PolicyEvent::from_json(event).unwrap().into()
            }
            Route::App => self.edit_in_app(&write),
            Route::WriteBack | Route::PublisherWriteBack => returned(base, &write),
            Route::TwoWriteBacks => {
                self.write([returned(base, &json!({"start_date": case.new_first}))]);
                returned(base, &write)
            }
        };
        self.write_calls([case.call(command)]);
    }

    #[track_caller]
    fn assert_corrected(&mut self, case: &Case) {
        for day in [case.new_first, AFTER_ALL] {
            let terms = self.terms_on(day);
            let facts = case.expected_on(day);
            assert_eq!(terms["start_date"], case.new_first, "{case:?}");
            for (name, value) in fields(&facts, &facts).as_object().unwrap() {
                assert_eq!(&terms[name], value, "{name} on {day}: {case:?}");
            }
        }
    }
}

fn check(case: &Case) {
    let mut network = Network::new();
    network.branch = network.core;
    network.subscribe("platform", WEBHOOK, TWO_WAY, Filter::default());
    let creation = case.call(publication("policy_start", case.policy()));
    let base = network.deliveries_after([creation]).remove(0);
    if case.is_by_publisher() {
        let change = publication("policy_update", json!({"cap": 2}));
        let [reply] = network.world.ask_at_once(network.other, [change]);
        reply.unwrap();
        network.run([]);
    }

    network.delay(case, &base);

    network.assert_corrected(case);
    if case.is_by_publisher() {
        // Only the other office's change is left to approve.
        assert_eq!(network.terms_on(case.new_first)["cap"], 1, "{case:?}");
        network.approve_all();
        assert_eq!(network.terms_on(case.new_first)["cap"], 2, "{case:?}");
        network.assert_corrected(case);
    }
    assert_eq!(network.disputed(), json!([]), "{case:?}");
}

#[test]
fn corrections_apply_from_the_new_first_day_on_every_route() {
    for seed in 0..12 {
        let mut rng = Rng(seed);
        for route in ROUTES {
            check(&Case::generate(route, &mut rng));
        }
    }
}

#[test]
fn a_corrected_meeting_keeps_the_other_members_of_the_passed_amendment() {
    let meeting = |time: &str, title: &str| {
        let rule = "FREQ=WEEKLY;BYDAY=MO";
        json!({"time": time, "timeZone": "America/Denver", "duration": "PT1H", "rule": rule, "title": title})
    };
    let amendments = json!({"2024-02-01": {"fasti:meeting": meeting("09:00", "Review")}});
    for is_write_back in [false, true] {
        let (mut network, base) = delivered(json!({
            "start_date": "2024-01-01",
            "fasti:meeting": meeting("09:00", "Kickoff"),
            "fasti:amendments": amendments,
        }));

        let mut write = json!({"start_date": "2024-03-01", "fasti:meeting": {"time": "10:00"}});
        if is_write_back {
            write["fasti:meeting"] = meeting("10:00", "Kickoff");
            network.write_back(&base, write);
        } else {
            network.write([publication("policy_update", write)]);
        }

        assert_eq!(network.terms_on("2024-03-01")["fasti:meeting"], meeting("10:00", "Review"));
    }
}

/// After the delivery, the core changes the limit of an amendment. Returns a time before that change, too.
fn amended_after_delivery() -> (Network, Delivery, i64) {
    let amendments = json!({"2024-02-01": {"limit": 75}});
    let (mut network, base) = delivered(json!({"limit": 50, "fasti:amendments": amendments}));
    network.world.pass(HOUR);
    let earlier = network.now();
    network.world.pass(HOUR);
    network.write([publication("policy_update", json!({"fasti:from": "2024-02-01", "limit": 77}))]);
    (network, base, earlier)
}

#[test]
fn a_write_back_collides_with_an_unseen_change_to_the_passed_amendment() {
    let (mut network, base, _) = amended_after_delivery();

    network.write_back(&base, json!({"start_date": "2024-03-01", "limit": 80}));

    assert_eq!(network.terms_on("2024-03-01")["limit"], 80);
    assert_eq!(network.disputed(), json!([[80, 77]]));
}

#[test]
fn an_older_write_leaves_a_newer_change_to_the_passed_amendment() {
    for is_write_back in [false, true] {
        let (mut network, base, earlier) = amended_after_delivery();

        let write = json!({"start_date": "2024-03-01", "limit": 80});
        let result = if is_write_back {
            network.write_back_at(earlier, &base, write)
        } else {
            network.send_at(earlier, "policy_update", write)
        };

        assert_eq!(outcomes(&result), json!({"limit": "not_applied", "start_date": "applied"}));
        assert_eq!(network.terms_on("2024-03-01")["limit"], 77);
    }
}
