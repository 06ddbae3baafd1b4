//! The effects of an injected Automerge panic on a node.
#![allow(clippy::unwrap_used)]

use std::sync::Arc;

use fasti_base::disk::{DiskError, Memory, Table, Write};
use fasti_base::error::{CommandError, Condition, Object, Written};
use fasti_base::ids::NetworkId;
use fasti_base::mutation::{self, Mutation};
use fasti_base::time::Now;
use fasti_core::{Config, Core, Effect, Input};
use fasti_model::command::{Call, Event, Patch, Put, Request};
use fasti_replication::log::entry::Signer;
use serde_json::{Value, json};

struct Node {
    core: Core,
    network: NetworkId,
    disk: Arc<Memory>,
    alarms: Vec<String>,
}

fn open(network: NetworkId, disk: &Arc<Memory>) -> Core {
    let config = Config::new(network, Signer::from_seed(&[1; 32]), [9; 32]);
    Core::open(config, disk.clone(), Now::default()).unwrap()
}

impl Node {
    fn found() -> Self {
        let (network, writes) =
            fasti_write::found(&Signer::from_seed(&[1; 32]), "Core", [7; 16], 0).unwrap();
        let disk = Arc::new(Memory::default());
        disk.commit(&writes);
        Self { core: open(network, &disk), network, disk, alarms: Vec::new() }
    }

    fn reopen(&mut self) {
        self.core = open(self.network, &self.disk);
    }

    fn ask<R: Request>(&mut self, request: R) -> Result<R::Answer, CommandError> {
        self.core.handle(Now::default(), Input::Call(1, Call::new(request)));
        let effects = self.core.step(Now::default()).persist(|writes| {
            self.disk.commit(writes);
            Ok::<_, DiskError>(())
        });
        let mut reply = None;
        for effect in effects.unwrap() {
            match effect {
                Effect::Reply(_, it) => reply = Some(it),
                Effect::Alarm(alarm) => self.alarms.push(alarm),
                _ => {}
            }
        }
        R::from_reply(reply.unwrap())
    }

    fn patch(&mut self, uid: &str, patch: &Value) -> Result<Written, CommandError> {
        let patch = patch.as_object().unwrap().clone();
        self.ask(Patch { uid: uid.into(), patch, condition: Condition::Always })
    }

    fn event(&mut self, uid: &str) -> Object {
        self.ask(Event { uid: uid.into() }).unwrap().event
    }
}

#[test]
fn an_event_that_can_not_be_merged_stays_as_it_was_and_no_other_one_notices() {
    let mut node = Node::found();
    for uid in ["a", "b"] {
        let event = json!({ "title": uid, "start": "2030-04-01T09:00:00" });
        let event = event.as_object().unwrap().clone();
        node.ask(Put { uid: uid.into(), event, condition: Condition::Always }).unwrap();
    }
    let before = node.event("a");
    mutation::make(Some(Mutation::PanicOnDescription));
    node.patch("a", &json!({ "title": "new", "description": "new" })).unwrap();
    mutation::make(None);
    node.patch("b", &json!({ "description": "new" })).unwrap();
    // So it is after a restart, as long as it is the same release.
    for _ in 0..2 {
        let mut after = node.event("a");
        let problem = after.shift_remove("fasti:problem").unwrap();
        assert!(problem.as_str().unwrap().contains("a fault in descriptions"), "{problem}");
        assert_eq!(after, before);
        assert_eq!(node.event("b")["description"], "new");
        let refused = node.patch("a", &json!({ "title": "newer" }));
        assert!(matches!(refused, Err(CommandError::NotAllowed(_))), "{refused:?}");
        node.reopen();
    }
    assert_eq!(node.alarms.len(), 1, "{:?}", node.alarms);
    assert!(node.alarms[0].contains("cannot merge event \"a\""), "{:?}", node.alarms);

    // Another release tries again: it left this row with its own number.
    let older = Write { table: Table::Refolds, key: b"a".into(), value: Some(vec![0, 1, 0, 0, 0]) };
    node.disk.commit(&[older]);
    node.reopen();
    // It is folded beside the first question, not before it.
    node.event("b");
    let mended = node.event("a");
    assert_eq!((&mended["title"], &mended["description"]), (&json!("new"), &json!("new")));
    assert!(!mended.contains_key("fasti:problem"));
    node.patch("a", &json!({ "title": "newer" })).unwrap();
    assert_eq!(node.event("a")["title"], "newer");
}
