//! Real nodes derive the same document, keep it through crashes, and show it in their status.

use std::fs;

use automerge::{AutoSerde, Automerge};
use fasti_tests::{Cluster, Node, fasti, fasti_with_faults, has, refuses, wait_for};
use serde_json::{Value, json};

const FILE: &str = "automerge-network.redb";

#[test]
fn heads_differ_during_a_partition_and_are_equal_afterward() {
    let mut cluster = Cluster::of(&fasti_with_faults(), &["Ohio", "Texas"]).unwrap();
    cluster.nodes[0].api().publish("A", "2090-04-01", "Meals").unwrap();
    let first = shared(&cluster);

    cluster.divide(&[&[0], &[1]]).unwrap();
    for (node, title) in cluster.nodes.iter().zip(["Travel", "Lodging"]) {
        node.api().publish("A", "2090-04-01", title).unwrap();
    }
    let [ohio, texas] = [0, 1].map(|at| current(&cluster.nodes[at]));
    assert_ne!(ohio["heads"], texas["heads"]);

    cluster.divide(&[&[0, 1]]).unwrap();
    cluster.join("Utah").unwrap();
    let merged = shared(&cluster);
    assert_eq!(merged["document"], first["document"]);

    let printed = cluster.nodes[2].call(&["status"]).unwrap();
    let head = merged["heads"][0].as_str().unwrap();
    assert!(printed.contains(head), "{printed}");
    assert!(printed.contains(merged["document"].as_str().unwrap()), "{printed}");
}

#[test]
fn a_missing_damaged_or_crashed_file_gives_the_same_document() {
    let mut cluster = Cluster::found(&fasti(), "Ohio").unwrap();
    for title in ["Meals", "Travel"] {
        cluster.nodes[0].api().publish("A", "2090-04-01", title).unwrap();
    }
    let node = &mut cluster.nodes[0];
    let before = current(node);

    let file = node.dir().join(FILE);
    let damages: [&dyn Fn(); 3] =
        [&|| {}, &|| fs::write(&file, "damaged").unwrap(), &|| fs::remove_file(&file).unwrap()];
    for damage in damages {
        node.kill().unwrap();
        damage();
        node.start().unwrap();
        assert_eq!(current(node), before);
    }
}

#[test]
fn an_erased_text_leaves_the_file_without_any_client() {
    let cluster = Cluster::found(&fasti(), "Ohio").unwrap();
    let node = &cluster.nodes[0];
    node.api().publish("A", "2090-04-01", "Zanzibar").unwrap();
    let before = current(node);
    let file_has_text = || {
        let bytes = fs::read(node.dir().join(FILE)).unwrap_or_default();
        String::from_utf8_lossy(&bytes).contains("Zanzibar")
    };
    assert!(file_has_text());

    node.call(&["event", "erase", "policy-A", "--yes"]).unwrap();
    wait_for("the file's replacement", || Ok(!file_has_text())).unwrap();
    assert_ne!(current(node)["document"], before["document"]);
    wait_for("the text's destruction", || Ok(!has(node.dir(), "Zanzibar"))).unwrap();
}

#[test]
fn only_adopted_terms_enter_the_history() {
    let cluster = Cluster::found(&fasti(), "Ohio").unwrap();
    let node = &cluster.nodes[0];
    let run = |line: &str| node.call(&Vec::from_iter(line.split(' '))).unwrap();
    let start = |options: &str| {
        run(&format!("policy publish policy_start --start 2024-04-01 --policy {options}"));
    };
    let download = || Automerge::load(&node.api().bytes("/v1/automerge/network").unwrap()).unwrap();
    let history_has = |text| String::from_utf8_lossy(&download().save_nocompress()).contains(text);

    run("policy four-eyes off");
    start("A --title Meals");
    let link = json!({ "@type": "Link", "href": "data:text/plain,Hidden", "rel": "enclosure" });
    node.api().send("PATCH", "/v1/events/policy-A", &json!({ "links": { "1": link } })).unwrap();
    run("policy approve A --yes");
    run("policy publish policy_update --policy A --title HiddenChange");
    start("DRAFT --title HiddenDraft --draft");
    start("PROPOSAL --title HiddenProposal --propose");
    run("policy reject PROPOSAL --reason No");
    for (uid, privacy) in
        [("policy-a@example.org", "private"), ("policy-b@example.org", "public"), ("c", "secret")]
    {
        let event = json!({ "uid": uid, "title": "Hidden", "start": "2030-01-01T09:00:00", "privacy": privacy });
        node.api().send("POST", "/v1/events", &event).unwrap();
    }

    let policies = json!(AutoSerde::from(&download()))["policies"].take();
    assert_eq!(Vec::from_iter(policies.as_object().unwrap().keys()), ["A"]);
    assert!(history_has("Meals") && !history_has("Hidden"));

    run("policy approve A");
    assert!(history_has("Change"));
}

#[test]
fn a_node_without_automerge_keeps_no_file() {
    let mut cluster = Cluster::found(&fasti(), "Ohio").unwrap();
    let node = &mut cluster.nodes[0];
    current(node);
    node.stop().unwrap();
    node.run_with(&["--no-automerge"]);
    node.start().unwrap();

    assert_eq!(node.api().get("/v1/status").unwrap().get("automerge"), None);
    assert!(!node.dir().join(FILE).exists());
    refuses(node.dir(), &["feed", "automerge"], "--no-automerge");
}

/// A node's status of the document, once that reflects its whole log.
fn current(node: &Node) -> Value {
    let mut status = Value::Null;
    wait_for("a current document", || {
        status = node.api().get("/v1/status")?["automerge"].take();
        Ok(status["state"] == "current")
    })
    .unwrap();
    json!({ "document": status["document"], "heads": status["heads"] })
}

/// Waits until all nodes have the same document.
fn shared(cluster: &Cluster) -> Value {
    let mut all = Vec::new();
    let result = wait_for("equal heads", || {
        cluster.wait_until_equal()?;
        all = cluster.nodes.iter().map(current).collect();
        Ok(all.iter().all(|document| *document == all[0]))
    });
    assert!(result.is_ok(), "{all:#?}");
    all.swap_remove(0)
}
