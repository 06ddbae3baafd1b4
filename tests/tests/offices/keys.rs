//! The runbooks for rotating and replacing an office's key, with real nodes.
#![allow(clippy::unwrap_used)]

use std::fs;

use fasti_node::NodeFile;
use fasti_tests::mocks::WebhookSink;
use fasti_tests::{Cluster, Node, fasti, refuses, wait_for};
use serde_json::{Value, json};

use crate::operations::doctor::assert_check;

#[track_caller]
fn call(node: &Node, line: &str) -> String {
    node.call(&line.split(' ').collect::<Vec<_>>()).unwrap()
}

fn not_admitted(node: &Node) -> Value {
    node.api().get("/v1/status").unwrap()["not_admitted"].take()
}

fn restart(node: &mut Node) {
    node.stop().unwrap();
    node.start().unwrap();
}

/// Starts a node on a port that no other node knows, so that only its own dials can connect it.
fn start_elsewhere(node: &mut Node) {
    *node = Node::new(&fasti(), &node.name, node.dir());
    node.start().unwrap();
}

fn address(node: &Node) -> String {
    NodeFile::read(node.dir()).unwrap().listen.remove(0)
}

#[track_caller]
fn assert_replicates(from: &Node, to: &Node, policy: &str) {
    from.api().publish(policy, "2024-04-01", "Title").unwrap();
    wait_for(policy, || Ok(to.api().event(&format!("policy-{policy}"))?.is_some())).unwrap();
}

#[test]
fn branches_that_only_dial_out_follow_the_hubs_rotation() {
    let mut cluster = Cluster::of(&fasti(), &["Hub", "Erie", "Waco"]).unwrap();
    let (mut never_started, late) = (cluster.admit("Reno").unwrap(), cluster.folder_of("Late"));
    let [hub, erie, waco] = &mut cluster.nodes[..] else { unreachable!() };
    let sink = WebhookSink::start().unwrap();
    call(erie, &format!("system add hr {} --kind webhook --offices Hub", sink.url()));
    let ticket = call(hub, "member invite --office Late");
    waco.stop().unwrap();
    call(hub, "key rotate");
    // The hub has two keys now, but is one office.
    call(erie, "member address Hub");
    let metrics = erie.api().text("/metrics").unwrap();
    assert_eq!(metrics.matches("fasti_member_connected{office=\"Hub").count(), 1, "{metrics}");
    assert!(metrics.contains("fasti_member_connected{office=\"Hub\"} 1"), "{metrics}");
    erie.stop().unwrap();
    restart(hub);

    start_elsewhere(erie);
    assert_replicates(hub, erie, "A");
    wait_for("the filtered delivery", || Ok(sink.requests("policy-A") > 0)).unwrap();
    assert!(!erie.api().text("/v1/doctor").unwrap().contains("no member has the key"));
    erie.stop().unwrap();

    // These two have never seen the new key, and reach no third office.
    for branch in [waco, &mut never_started] {
        start_elsewhere(branch);
        assert_replicates(hub, branch, &branch.name);
        branch.stop().unwrap();
    }
    refuses(&late, &["join", &ticket], "ask for a new ticket");
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn a_branch_restored_from_before_the_rotation_rejoins_in_either_direction() {
    let mut cluster = Cluster::of(&fasti(), &["Hub", "Erie"]).unwrap();
    let backup = cluster.root().join("erie.backup");
    let [hub, erie] = &mut cluster.nodes[..] else { unreachable!() };
    let restore = |node: &mut Node| {
        node.stop().unwrap();
        fs::remove_dir_all(node.dir()).unwrap();
        let output = node.call(&["restore", backup.to_str().unwrap()]).unwrap();
        assert!(output.contains("http.crt"), "{output}");
    };
    erie.call(&["backup", backup.to_str().unwrap()]).unwrap();
    // As under sudo: the command's user is not the node's.
    let database = hub.dir().join("fasti.redb");
    let _ = std::os::unix::fs::chown(&database, Some(4242), None);
    call(hub, "key rotate");
    let owner = |file| std::os::unix::fs::MetadataExt::uid(&fs::metadata(file).unwrap());
    assert_eq!(owner(hub.dir().join("office.key.successor")), owner(database));
    for id in ["peers", "duplicate_names"] {
        assert_check(erie.dir(), id, "ok", "");
    }
    hub.stop().unwrap();

    // Only the hub knows the other's address.
    restore(erie);
    erie.start().unwrap();
    start_elsewhere(hub);
    assert_replicates(hub, erie, "A");

    // Only the branch does, and its operator enters the address for the old key.
    restore(erie);
    start_elsewhere(erie);
    let moved = address(hub).split("/p2p/").next().unwrap().to_owned();
    call(erie, &format!("member address Hub {moved}"));
    assert_replicates(hub, erie, "B");
    wait_for("the address to follow", || Ok(call(erie, "member address Hub").contains(&moved)))
        .unwrap();
    assert!(!fs::read_to_string(hub.log()).unwrap().contains("no member accepts"));
}

#[test]
fn an_office_keeps_everything_when_its_stolen_key_is_replaced() {
    let mut cluster = Cluster::of(&fasti(), &["Hub", "Erie"]).unwrap();
    let (backup, bundle) =
        (cluster.root().join("erie.backup"), cluster.root().join("report.bundle"));
    let mut copy = Node::new(&fasti(), "Copy", &cluster.folder_of("Copy"));
    let [hub, erie] = &mut cluster.nodes[..] else { unreachable!() };
    let sink = WebhookSink::start().unwrap();
    call(erie, &format!("system add hr {} --kind webhook", sink.url()));
    call(erie, "user add ann --role editor");
    call(erie, "resource add Lakeview");
    let secret = json!({ "title": "Review", "start": "2036-04-01T09:00:00", "privacy": "private" });
    erie.api().send("PUT", "/v1/events/review", &secret).unwrap();
    call(
        hub,
        "policy publish policy_start --policy P --start 2024-04-01 --title Leave --offices Erie --implement-by 2099-01-01",
    );
    wait_for("the policy", || Ok(sink.requests("policy-P") > 0)).unwrap();
    call(erie, "policy sign-off P");
    assert_replicates(erie, hub, "A");
    erie.call(&["backup", backup.to_str().unwrap()]).unwrap();
    let preview = call(hub, "member preview-removal Erie");
    assert!(
        ["P  Leave", "Lakeview", "invited office: 1"].iter().all(|item| preview.contains(item)),
        "{preview}"
    );
    assert!(fasti().says(hub.dir(), &["member", "remove", "Erie"]).unwrap().err.contains(&preview));

    let request = call(erie, "key replace");
    assert_eq!(call(erie, "key replace"), request);
    restart(erie);
    assert!(not_admitted(erie).as_str().unwrap().contains("member replace-key"));
    let standing = |node: &Node| node.api().get("/v1/policies/P/terms").unwrap()["standing"].take();
    assert_eq!(standing(erie), "in_force");
    refuses(hub.dir(), &["member", "replace-key", "Erie", &request[..60], "--yes"], "damaged");
    call(hub, &format!("member replace-key Erie {request} --yes"));
    wait_for("the old key to be deleted", || Ok(!erie.dir().join("office.key.previous").exists()))
        .unwrap();

    assert_eq!((not_admitted(erie), standing(erie)), (Value::Null, json!("in_force")));
    assert_eq!(call(hub, "member preview-removal Erie"), preview);
    assert!(call(erie, "user list").contains("ann"));
    assert!(erie.api().text("/v1/events/review").unwrap().contains("Review"));
    call(erie, "resource edit Lakeview --capacity 2");
    call(hub, "policy publish policy_update --policy P --title Vacation");
    wait_for("the update", || Ok(sink.latest()["policy-P"].to_string().contains("Vacation")))
        .unwrap();
    assert_replicates(erie, hub, "B");
    assert!(call(hub, "member keys Erie").contains("replacement"));
    assert!(call(hub, "audit").contains(&format!("replaced key {}", erie.office)));

    let report = hub.api().get("/v1/report?policy=P").unwrap();
    let compliance = &report["policies"][0]["compliance"];
    assert_eq!(compliance["offices"].as_array().unwrap().len(), 1);
    assert!(compliance["offices"][0]["duties"][0]["signed"].is_string(), "{compliance}");
    fs::write(&bundle, hub.api().bytes("/v1/report?policy=P&format=bundle").unwrap()).unwrap();
    let verified = hub.call(&["report", "verify", bundle.to_str().unwrap()]).unwrap();
    assert!(
        verified.contains("Hub gave Erie the key") && verified.contains(&erie.office),
        "{verified}"
    );

    // Erie signed off with its old key, and received the update with its new one.
    let new_key = compliance["key_replacements"][0]["key"].as_str().unwrap();
    let export =
        |format: &str| hub.api().bytes(&format!("/v1/report?policy=P&format={format}")).unwrap();
    let [text, html, csv] =
        ["text", "html", "csv"].map(|format| String::from_utf8(export(format)).unwrap());
    for report in [text.split_whitespace().collect::<Vec<_>>().join(" "), html] {
        assert!(report.contains(&format!("Hub gave Erie the key {new_key}")), "{report}");
        for key in [hub.office.as_str(), erie.office.as_str(), new_key] {
            assert!(report.contains(&format!("(key {key:.16})")), "{key}: {report}");
        }
    }
    assert!(csv.contains(&format!(",{},{new_key},", hub.office)), "{csv}");
    assert!(csv.contains(&format!(",{},Hub gave Erie the key {new_key}", erie.office)), "{csv}");
    fs::write(&bundle, export("receipts")).unwrap();
    let verified = hub.call(&["report", "verify", bundle.to_str().unwrap()]).unwrap();
    assert!(verified.contains(new_key) && verified.contains("given to Erie by Hub"), "{verified}");

    copy.call(&["restore", backup.to_str().unwrap()]).unwrap();
    copy.start().unwrap();
    wait_for("the old key to be refused", || Ok(not_admitted(&copy).is_string())).unwrap();
    let advice = copy.api().text("/v1/doctor").unwrap();
    assert!(
        advice.contains("do not accept this node's key") && !advice.contains("firewall"),
        "{advice}"
    );
    assert!(copy.api().event("policy-B").unwrap().is_none());
}

#[test]
fn a_request_that_was_canceled_too_late_can_be_resumed() {
    let mut cluster = Cluster::of(&fasti(), &["Hub", "Erie"]).unwrap();
    let [hub, erie] = &mut cluster.nodes[..] else { unreachable!() };
    refuses(erie.dir(), &["key", "replace", "--resume"], "no key replacement was canceled");
    let request = call(erie, "key replace");
    call(hub, &format!("member replace-key Erie {request} --yes"));
    call(erie, "key replace --cancel");
    restart(erie);
    assert_eq!(call(erie, "key replace --resume"), request);
    restart(erie);
    wait_for("Erie to be ready", || Ok(erie.api().without_token("/readyz", None)?.status == 200))
        .unwrap();
    assert_replicates(erie, hub, "A");
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn a_lost_key_is_replaced_with_or_without_the_database() {
    let mut cluster = Cluster::of(&fasti(), &["Hub", "Erie"]).unwrap();
    let [hub, erie] = &mut cluster.nodes[..] else { unreachable!() };
    for has_database in [true, false] {
        erie.stop().unwrap();
        let request = if has_database {
            fs::remove_file(erie.dir().join("office.key")).unwrap();
            call(erie, "key replace")
        } else {
            fs::remove_dir_all(erie.dir()).unwrap();
            refuses(erie.dir(), &["key", "replace"], "--office");
            call(erie, &format!("key replace --office {}", erie.office))
        };
        call(hub, &format!("member replace-key Erie {request} --yes"));
        if !has_database {
            call(erie, &format!("recover {}", address(hub)));
        }
        erie.start().unwrap();
        wait_for("Erie to be ready", || {
            Ok(erie.api().without_token("/readyz", None)?.status == 200)
        })
        .unwrap();
        assert_replicates(erie, hub, &has_database.to_string());
    }
    assert_eq!(hub.api().get("/v1/offices").unwrap()["offices"].as_array().unwrap().len(), 2);

    // The only admin cannot get a new key, and must be able to go back.
    call(hub, "key replace");
    restart(hub);
    call(hub, "key replace --cancel");
    refuses(hub.dir(), &["key", "replace"], "restart it");
    restart(hub);
    assert_replicates(hub, erie, "A");
}

#[test]
fn an_unfinished_rotation_causes_warnings_and_hides_no_duty() {
    let mut cluster = Cluster::found(&fasti(), "Hub").unwrap();
    let (file, hub) = (cluster.root().join("hub.backup"), &mut cluster.nodes[0]);
    let warns = |node: &Node| {
        let backup = fasti().says(node.dir(), &["backup", "--force", file.to_str().unwrap()]);
        backup.unwrap().err.contains("take a new backup")
    };
    call(
        hub,
        "policy publish policy_start --policy P --start 2024-04-01 --title Leave --implement-by 2024-05-01",
    );
    call(hub, "key rotate");
    assert!(warns(hub));
    let advice = hub.api().text("/v1/doctor").unwrap();
    assert!(advice.contains("rotation is unfinished") && !advice.contains("firewall"), "{advice}");
    assert!(call(hub, "duties").contains("Leave"));
    let renamed = fasti().says(hub.dir(), &["member", "edit", "Hub", "--name", "Center"]).unwrap();
    assert_eq!(renamed.err, "");
    restart(hub);
    assert!(!warns(hub));
}

#[test]
fn a_directory_subscription_updates_the_files_of_earlier_keys() {
    let mut cluster = Cluster::found(&fasti(), "Hub").unwrap();
    let (out, hub) = (cluster.root().join("out"), &mut cluster.nodes[0]);
    fs::create_dir(&out).unwrap();
    call(hub, &format!("system add out file://{}", out.display()));
    for title in ["First", "Second", "Third"] {
        let event = json!({ "title": title, "start": "2036-04-01T09:00:00" });
        hub.api().send("PUT", "/v1/events/review", &event).unwrap();
        let has_title =
            || fs::read_to_string(out.join("review.ics")).is_ok_and(|text| text.contains(title));
        wait_for(title, || Ok(has_title())).unwrap();
        call(hub, "key rotate");
        restart(hub);
    }
}

#[test]
fn the_wait_of_erasures_for_a_replaced_founder_key_is_reported() {
    let mut cluster = Cluster::of(&fasti(), &["Hub", "Erie"]).unwrap();
    let [hub, erie] = &mut cluster.nodes[..] else { unreachable!() };
    let warnings = |node: &Node, args: &[&str]| fasti().says(node.dir(), args).unwrap().err;
    call(hub, "member edit Erie --role admin");
    assert_replicates(hub, erie, "A");
    assert!(warnings(hub, &["key", "replace"]).contains("are discarded"));
    let request = call(hub, "key replace");
    hub.stop().unwrap();
    assert!(
        warnings(erie, &["member", "replace-key", "Hub", &request, "--yes"]).contains("30 days")
    );
    assert!(call(erie, "member list --former").contains("key change"));
    call(erie, "event erase policy-A --yes");
    hub.start().unwrap();
    assert_replicates(erie, hub, "B");
    for node in [&*hub, &*erie] {
        for text in [node.api().text("/v1/doctor").unwrap(), call(node, "event erase")] {
            assert!(text.contains("Hub's revoked key (until 2"), "{text}");
        }
    }
    assert!(warnings(erie, &["member", "remove", "Hub", "--yes"]).contains("is an admin"));
}

#[test]
fn a_takeover_with_the_founders_old_key_is_an_error_at_every_office() {
    let mut cluster = Cluster::of(&fasti(), &["Hub", "Denver", "Erie"]).unwrap();
    call(&cluster.nodes[0], "member edit Denver --role admin");
    cluster.wait_until_equal().unwrap();
    let backup = cluster.root().join("hub.backup");
    let mut thief = Node::new(&fasti(), "Thief", &cluster.folder_of("Thief"));
    let [hub, denver, erie] = &mut cluster.nodes[..] else { unreachable!() };
    let stolen = hub.office.clone();
    hub.call(&["backup", backup.to_str().unwrap()]).unwrap();
    erie.stop().unwrap();
    let request = call(hub, "key replace");
    call(denver, &format!("member replace-key Hub {request} --yes"));
    restart(hub);
    wait_for("the replacement", || Ok(not_admitted(hub).is_null())).unwrap();
    hub.stop().unwrap();
    denver.stop().unwrap();

    erie.start().unwrap();
    thief.call(&["restore", backup.to_str().unwrap()]).unwrap();
    thief.start().unwrap();
    call(&thief, "member remove Denver --yes");
    wait_for("the takeover", || Ok(!call(erie, "member list").contains("Denver"))).unwrap();
    hub.start().unwrap();
    denver.start().unwrap();
    for node in &cluster.nodes {
        assert_check(node.dir(), "revoked_keys", "error", &stolen);
    }
}
