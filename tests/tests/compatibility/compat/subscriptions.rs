//! Subscriptions that release 0.8 stored follow the adopted schedule after an upgrade, without an operator.

use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

use fasti_base::disk::{Table, Write};
use fasti_model::systems::Subscription;
use fasti_store::Store;
use fasti_tests::mocks::Responder;
use fasti_tests::{Cluster, Node, fasti};
use serde_json::{Value, json};

use super::Release;
use super::deliveries::drain;
use crate::compatibility::upgrade::{does, releases, tar};

/// The subscriptions of the fixture whose receivers answered, with their flags.
const SYSTEMS: [(&str, &str); 5] = [
    ("Default", ""),
    ("Plain", " --format plain"),
    ("Effective", " --format plain --option effective=true"),
    ("Working", " --format plain --option effective=false"),
    ("West", " --calendars west"),
];

fn fixture() -> PathBuf {
    releases().join("subscriptions/0.8.0.tar.gz")
}

/// Points a stopped node's subscriptions at this run's receivers. An edit would tell the node that they are new systems.
pub(super) fn move_receivers(dir: &Path, url_of: impl Fn(&str) -> Option<String>) {
    let store = Store::open(dir, 1 << 20).unwrap();
    let moved = |mut subscription: Subscription| {
        subscription.target.url = url_of(&subscription.name)?;
        let key = subscription.id.0.to_be_bytes().to_vec();
        Some(Write { table: Table::Subscriptions, key, value: Some(subscription.encode()) })
    };
    let subscriptions = fasti_outbox::subscriptions(&store.snapshot().unwrap()).unwrap();
    let writes: Vec<Write> = subscriptions.into_iter().filter_map(moved).collect();
    store.commit(&writes).unwrap();
    store.close();
}

/// Records the type, UID and budget of each delivery.
struct Receiver {
    server: Responder,
    calls: Arc<Mutex<Vec<String>>>,
}

impl Receiver {
    fn start() -> Self {
        let calls = Arc::<Mutex<Vec<String>>>::default();
        let recorded = Arc::clone(&calls);
        let server = Responder::start(move |_, body| {
            let message: Value = serde_json::from_str(body).unwrap();
            let data = message.get("data").unwrap_or(&message);
            let payload = message.get("payload").unwrap_or(&data["fasti:payload"]);
            let [uid, kind] = [&data["uid"], &message["type"]].map(|text| text.as_str().unwrap());
            recorded.lock().unwrap().push(format!("{uid} {kind} {}", payload["budget"]));
            (200, "ok".into())
        });
        Self { server: server.unwrap(), calls }
    }

    fn calls(&self) -> Vec<String> {
        let mut calls = self.calls.lock().unwrap().clone();
        calls.sort();
        calls
    }
}

#[test]
fn stored_subscriptions_get_what_they_lack_and_only_needed_corrections() {
    let early = "policy-EARLY policy_start null";
    let pending = "policy-PENDING policy_update 1";
    let proposal = "policy-PROPOSAL policy_cancel null";
    let expected = [
        ("Default", vec![early, "policy-PENDING policy_start 1", proposal]),
        ("Plain", vec![early, pending, proposal]),
        ("Effective", vec![early, proposal]),
        ("Working", vec![early]),
        ("West", vec!["hearing event_cancel null"]),
        (
            "Gateway",
            vec![
                "policy-APPROVED policy_start 2",
                early,
                "policy-PENDING policy_start 1",
                proposal,
                "policy-PUBLISHED policy_start 3",
            ],
        ),
    ];
    let home = tempfile::tempdir().unwrap();
    crate::common::files::unpack(&fixture(), home.path());
    let dir = home.path().join("denver");
    let receivers = expected.each_ref().map(|(name, _)| (*name, Receiver::start()));
    let unchecked = Receiver::start();
    move_receivers(&dir, |name| {
        let named = receivers.iter().find(|(other, _)| *other == name);
        Some(named.map_or(&unchecked, |(_, receiver)| receiver).server.url())
    });

    let mut node = Node::new(&fasti(), "Denver", &dir);
    // The second start sends nothing.
    for _ in 0..2 {
        node.start().unwrap();
        for ((name, calls), (_, receiver)) in expected.iter().zip(&receivers) {
            drain(&node, name);
            assert_eq!(receiver.calls(), *calls, "{name}");
        }
        node.stop().unwrap();
    }

    node.start().unwrap();
    let view = node.api().get("/v1/subscriptions/Unchecked").unwrap();
    assert_eq!(view["state"], "paused");
    assert!(view["problem"].as_str().unwrap().contains("choose its kind"), "{view}");
    assert!(node.call(&["subscription", "resume", "Unchecked"]).is_err());
    assert_eq!(unchecked.calls(), [""; 0]);

    does(&node, "subscription edit Unchecked --kind webhook");
    drain(&node, "Unchecked");
    let calls = unchecked.calls();
    assert!(calls.contains(&early.to_owned()), "{calls:?}");
    assert!(!calls.iter().any(|call| call.contains("999")), "{calls:?}");
}

#[test]
#[ignore = "writes the fixture if it is missing; needs the 0.8 binary"]
fn record_this_release_subscriptions() {
    if fixture().exists() {
        return;
    }
    let mut cluster = Cluster::found(&Release("0.8.0".into()).binary(), "Denver").unwrap();
    let root = cluster.root().to_owned();
    let node = &mut cluster.nodes[0];
    let publish = |kind: &str, id: &str, mut payload: Value| {
        payload["policy_id"] = json!(id);
        let body = json!({ "type": kind, "payload": payload });
        node.api().send("POST", "/v1/publish", &body).unwrap();
    };
    let start = |id: &str, mut payload: Value| {
        payload["start_date"] = json!("2020-04-01");
        publish("policy_start", id, payload);
    };
    start("EARLY", json!({}));
    start("ENDED", json!({ "end_date": "2020-12-31" }));
    let fair = json!({ "uid": "fair", "start": "2090-01-01T09:00:00" });
    node.api().send("POST", "/v1/events", &fair).unwrap();

    let answering = |status, body: &'static str| {
        Responder::start(move |_, _| (status, body.to_owned())).unwrap()
    };
    let receiver = answering(200, "ok");
    let gateway = answering(200, "<!DOCTYPE html><html><body>Sign in</body></html>");
    let unavailable = answering(503, "");
    for (name, flags) in SYSTEMS {
        does(node, &format!("subscription add {name} {}{flags}", receiver.url()));
    }
    does(node, &format!("subscription add Gateway {} --format plain", gateway.url()));
    does(node, &format!("subscription add Unchecked {}", unavailable.url()));

    let settle = || {
        for name in SYSTEMS.map(|(name, _)| name).into_iter().chain(["Gateway"]) {
            drain(node, name);
        }
    };
    start("PUBLISHED", json!({ "budget": 3 }));
    start("APPROVED", json!({ "budget": 2 }));
    start("PENDING", json!({ "budget": 1 }));
    start("PROPOSAL", json!({ "fasti:review": "proposal" }));
    let hearing =
        json!({ "uid": "hearing", "start": "2090-01-01T09:00:00", "fasti:calendar": "west" });
    node.api().send("POST", "/v1/events", &hearing).unwrap();
    does(node, "policy four-eyes off");
    for id in ["APPROVED", "PENDING"] {
        does(node, &format!("policy approve {id}"));
    }
    settle();
    publish("policy_update", "PENDING", json!({ "budget": 999 }));
    does(node, "event edit hearing fasti:calendar=east");
    settle();

    node.stop().unwrap();
    std::fs::create_dir_all(fixture().parent().unwrap()).unwrap();
    tar("-czf", &fixture(), &root, &["denver"]);
}
