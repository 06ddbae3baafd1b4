//! What the core costs as a log grows: an edit of an event that was edited often before; and a report on one policy, as
//! of now and as of moments before, of 100,000 changes of 10,000 events, of which 1,000 are policies, and one policy that was
//! approved in the middle and is edited all along. The disk is in memory.
//!
//! `cargo run --release -p fasti-core --example cost`
#![allow(missing_docs, clippy::disallowed_methods, clippy::unwrap_used)]

use std::sync::Arc;
use std::time::{Duration, Instant};

use fasti_base::disk::{DiskError, Memory};
use fasti_base::error::Condition;
use fasti_base::time::Now;
use fasti_core::{Config, Core, Effect, Input};
use fasti_model::command::{
    Answer, Approve, AsOf, Call, Command, Patch, Put, ReportQuery, Reported,
};
use fasti_policy::PolicyEvent;
use fasti_replication::log::entry::Signer;
use serde_json::{Value, json};

const CHANGES: i64 = 100_000;
const EVENTS: i64 = 10_000;
const POLICIES: i64 = 1_000;
/// How often each question is asked.
const RUNS: usize = 15;
const START: i64 = 1_700_000_000_000;
/// Edits of one event, and after how many of them what a hundred take is told.
const EDITS: usize = 20_000;
const TOLD: [usize; 4] = [300, 2000, 10_000, EDITS];

struct Node {
    core: Core,
    disk: Arc<Memory>,
    now: Now,
}

impl Node {
    fn found() -> Self {
        let signer = Signer::from_seed(&[1; 32]);
        let (network, writes) = fasti_write::found(&signer, "Core", [7; 16], START).unwrap();
        let disk = Arc::new(Memory::default());
        disk.commit(&writes);
        let now = Now { monotonic: fasti_base::time::Instant(0), wall: START };
        let config = Config::new(network, signer, [1; 32]);
        Self { core: Core::open(config, disk.clone(), now).unwrap(), disk, now }
    }

    fn ask(&mut self, command: Command) -> Answer {
        self.core.handle(self.now, Input::Call(1, Call::new(command)));
        let effects = self.core.step(self.now).persist(|writes| {
            self.disk.commit(writes);
            Ok::<_, DiskError>(())
        });
        let effects = effects.unwrap();
        let reply = effects.into_iter().find_map(|effect| match effect {
            Effect::Reply(_, reply) => Some(reply),
            _ => None,
        });
        reply.unwrap().unwrap()
    }

    fn patch(&mut self, uid: &str, patch: Value) {
        let Value::Object(patch) = patch else { unreachable!() };
        self.ask(Command::Patch(Patch { uid: uid.into(), patch, condition: Condition::Always }));
    }
}

fn main() {
    edits();
    reports();
}

fn edits() {
    let mut node = Node::found();
    let event = json!({"title": "E", "start": "2024-04-01T09:00:00", "description": "D"});
    let Value::Object(event) = event else { unreachable!() };
    node.ask(Command::Put(Put { uid: "e".into(), event, condition: Condition::Always }));
    let mut took = Vec::new();
    for n in 1..=EDITS {
        node.now.wall += 1000;
        let begin = Instant::now();
        node.patch("e", json!({"title": format!("{n}")}));
        took.push(begin.elapsed());
        if TOLD.contains(&n) {
            let last = &mut took.split_off(n - 100)[..];
            last.sort();
            println!("edit {n} of one event: median {:?}, worst {:?}", last[50], last[99]);
            took.resize(n, Duration::ZERO);
        }
    }
}

fn reports() {
    let mut node = Node::found();
    for n in 0..EVENTS {
        node.now.wall += 1000;
        if n < POLICIES {
            let payload =
                json!({"policy_id": format!("P{n}"), "start_date": "2024-04-01", "title": "P"});
            let event = PolicyEvent::from_json(json!({"type": "policy_start", "payload": payload}));
            node.ask(Command::Publish(event.unwrap()));
        } else {
            let event = json!({"@type": "Event", "title": "E", "start": "2024-04-01T09:00:00"});
            let Value::Object(event) = event else { unreachable!() };
            let (uid, condition) = (format!("e{n}"), Condition::Always);
            node.ask(Command::Put(Put { uid, event, condition }));
        }
    }
    for n in EVENTS..CHANGES {
        node.now.wall += 1000;
        match n % 100 {
            0 => node.patch("policy-P7", json!({"title": format!("at {n}")})),
            _ => node.patch(
                &format!("e{}", POLICIES + n % (EVENTS - POLICIES)),
                json!({"title": format!("{n}")}),
            ),
        }
        if n == CHANGES / 2 {
            let policy = String::from("P7");
            let reviewed = node.ask(fasti_model::command::Policy { policy: policy.clone() }.into());
            let Answer::Policy(reviewed) = reviewed else { unreachable!() };
            let condition = Condition::Matches(vec![reviewed.etag]);
            node.ask(Command::Approve(Approve { policy, supersedes: Vec::new(), condition }));
        }
    }
    let at = |part: i64| AsOf::Time(START + 1000 * (CHANGES * part / 10));
    let questions = [("now", AsOf::Now), ("9/10", at(9)), ("6/10", at(6)), ("3/10", at(3))];
    println!("{} entries", node.core.entries());
    for (name, as_of) in questions {
        let mut took: Vec<Duration> = (0..RUNS)
            .map(|_| {
                let policy = Some("P7".to_owned());
                let begin = Instant::now();
                let answer = node.ask(Command::Report(ReportQuery {
                    policy,
                    as_of: as_of.clone(),
                    after: None,
                }));
                let took = begin.elapsed();
                assert!(matches!(answer, Answer::Report(Reported::Report(report)) if report.policies.len() == 1));
                took
            })
            .collect();
        took.sort();
        println!(
            "one policy, as of {name}: median {:?}, worst {:?}",
            took[RUNS / 2],
            took[RUNS - 1]
        );
    }
}
