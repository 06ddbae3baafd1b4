//! The policy calendar's document on real nodes. The example follows it with the unmodified automerge-repo client.

use std::fs;
use std::io::{BufRead as _, BufReader};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::mpsc;
use std::time::Duration;

use automerge::{AutoSerde, Automerge};
use fasti_tests::{Cluster, Node, fasti, free_port, has, refuses, tests_dir, wait_for};
use jiff::{Timestamp, ToSpan as _, tz::TimeZone};
use serde_json::{Value, json};

const FILE: &str = "automerge.redb";

struct Client {
    process: Child,
    lines: mpsc::Receiver<String>,
    url: Value,
}

impl Client {
    /// Restarts the node on a fixed port, and runs the example followed by `script`.
    fn start(node: &mut Node, script: &str) -> Self {
        node.stop().unwrap();
        node.run_with(&["--http", &format!("127.0.0.1:{}", free_port().unwrap())]);
        node.start().unwrap();
        let addresses = run(node, "feed automerge");
        let example =
            fs::read_to_string(tests_dir().join("releases/0.6.0.automerge/follow.mjs")).unwrap();
        let mut process = Command::new("node")
            .args(["--input-type=module", "--eval", &(example + script)])
            .env("FASTI_AUTOMERGE_URL", addresses.split_whitespace().nth(1).unwrap())
            .current_dir(Path::new(env!("CARGO_TARGET_TMPDIR")).join("automerge"))
            .stdout(Stdio::piped())
            .spawn()
            .expect("run `.ci/setup automerge` first");
        let ((sender, lines), output) =
            (mpsc::channel(), BufReader::new(process.stdout.take().unwrap()));
        std::thread::spawn(move || {
            output.lines().map_while(Result::ok).try_for_each(|line| sender.send(line))
        });
        Self { process, lines, url: Value::Null }
    }

    /// Waits for a value under `policies`, and returns the document.
    #[track_caller]
    fn wait(&mut self, path: &str, expected: impl Into<Value>) -> Value {
        let (expected, mut last) = (expected.into(), Value::Null);
        while let Ok(line) = self.lines.recv_timeout(Duration::from_secs(60)) {
            last = serde_json::from_str(&line).unwrap();
            if *last["document"]["policies"].pointer(path).unwrap_or(&Value::Null) == expected {
                self.url = last["url"].take();
                return last["document"].take();
            }
        }
        panic!("{path} is not {expected} in {last}");
    }
}

impl Drop for Client {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

#[track_caller]
fn run(node: &Node, command: &str) -> String {
    node.call(&command.split(' ').collect::<Vec<_>>()).unwrap()
}

#[track_caller]
fn publish(node: &Node, id: &str, options: &str) {
    run(node, &format!("policy publish policy_start --policy {id} --start 2024-04-01 {options}"));
}

#[track_caller]
fn update(node: &Node, id: &str, options: &str) {
    run(node, &format!("policy publish policy_update --policy {id} {options}"));
}

fn download(node: &Node) -> Automerge {
    Automerge::load(&node.api().bytes("/v1/automerge").unwrap()).unwrap()
}

fn history_has(node: &Node, text: &str) -> bool {
    String::from_utf8_lossy(&download(node).save_nocompress()).contains(text)
}

fn url(node: &Node) -> Value {
    serde_json::from_str::<Value>(&run(node, "feed automerge --json")).unwrap()["document"].take()
}

#[track_caller]
fn assert_equals_api(node: &Node, document: &Value) {
    assert_eq!(*document, json!(AutoSerde::from(&download(node))));
    for (id, policy) in document["policies"].as_object().unwrap() {
        let terms = node.api().get(&format!("/v1/policies/{id}/terms")).unwrap();
        assert_eq!(document["time_zone"], terms["time_zone"]);
        for (ours, theirs) in
            [("standing", "standing"), ("terms", "payload"), ("timeline", "timeline")]
        {
            assert_eq!(policy[ours], terms[theirs], "{id}");
        }
        for meeting in policy["meetings"].as_array().unwrap() {
            let event = node.api().event(meeting["uid"].as_str().unwrap()).unwrap().unwrap();
            meeting
                .as_object()
                .unwrap()
                .iter()
                .for_each(|(name, value)| assert_eq!(*value, event[name]));
        }
    }
}

#[test]
#[ignore = "needs Node.js and @automerge/automerge-repo"]
fn a_client_follows_another_offices_publications_across_a_restart_and_a_crash() {
    let mut cluster = Cluster::of(&fasti(), &["Ohio", "Texas"]).unwrap();
    let [ohio, texas] = &mut cluster.nodes[..] else { unreachable!() };
    let mut client = Client::start(texas, "");
    client.wait("", json!({}));
    let first = client.url.clone();
    let data = json!({ "weekly": 844, "rates": [1.5, null, { "": "é" }], "fasti:deadlines": { "Report": "2024-09-30" } });
    publish(ohio, "OT", &format!("--data {data} --meeting FREQ=WEEKLY --meeting-time 09:00"));
    let document = client.wait("/OT/terms/weekly", 844);
    let policy = &document["policies"]["OT"];
    assert_eq!(policy["standing"], "in_force");
    assert_eq!(policy["meetings"][0]["start"], "2024-04-01T09:00:00");
    assert_eq!(
        policy["deadlines"],
        json!([{ "name": "Report", "day": "2024-09-30", "applies": true }])
    );
    assert_equals_api(texas, &document);

    texas.stop().unwrap();
    update(ohio, "OT", r#"--from 2025-01-01 --data {"weekly":1128,"rates":[2,[3],{"a":true}]}"#);
    texas.start().unwrap();
    assert_equals_api(texas, &client.wait("/OT/terms/weekly", 1128));

    // The node dies right after this write, usually before the document has it.
    texas.api().publish("LOCAL", "2024-04-01", "Local").unwrap();
    texas.kill().unwrap();
    update(ohio, "OT", "--from 2024-06-28 --suspend=Texas");
    texas.start().unwrap();
    let document = client.wait("/OT/standing", "suspended");
    assert_eq!(document["policies"]["LOCAL"]["terms"]["title"], "Local");
    assert_eq!(document["policies"]["OT"]["deadlines"][0]["applies"], false);
    assert_equals_api(texas, &document);
    assert_eq!(client.url, first);
}

#[test]
#[ignore = "needs Node.js and @automerge/automerge-repo"]
fn a_client_that_edits_its_copy_changes_nothing_and_keeps_following() {
    let mut cluster = Cluster::found(&fasti(), "Ohio").unwrap();
    let node = &mut cluster.nodes[0];
    publish(node, "A", "--title Meals");
    let edit = "repo.create({ own: true });
        while (!calendar) await new Promise((resolve) => setTimeout(resolve, 10));
        calendar.change((document) => { document.policies.A.scribble = 1; });";
    let mut client = Client::start(node, edit);
    client.wait("/A/scribble", 1);
    for title in ["Travel", "Lodging"] {
        update(node, "A", &format!("--title {title}"));
        client.wait("/A/terms/title", title);
    }
    assert!(!history_has(node, "scribble"));
}

#[test]
#[ignore = "needs Node.js and @automerge/automerge-repo"]
fn a_client_finds_the_new_document_after_an_erasure_and_after_a_restore() {
    let mut cluster = Cluster::of(&fasti(), &["Ohio", "Texas"]).unwrap();
    let backup = cluster.root().join("backup").display().to_string();
    let [ohio, texas] = &mut cluster.nodes[..] else { unreachable!() };
    let mut client = Client::start(texas, "");
    publish(ohio, "GONE", "--title Zanzibar");
    publish(ohio, "KEPT", "--title Timbuktu");
    client.wait("/KEPT/terms/title", "Timbuktu");
    update(ohio, "KEPT", "--title Meals");
    client.wait("/KEPT/terms/title", "Meals");
    let file_has =
        |text| String::from_utf8_lossy(&fs::read(texas.dir().join(FILE)).unwrap()).contains(text);
    assert!(file_has("Timbuktu") && history_has(texas, "Timbuktu"));

    for (erase, text) in [("--past policy-KEPT", "Timbuktu"), ("policy-GONE", "Zanzibar")] {
        let before = client.url.clone();
        assert!(history_has(texas, text));
        run(ohio, &format!("event erase {erase} --yes"));
        while client.url == before {
            client.wait("/KEPT/terms/title", "Meals");
        }
        assert!(!history_has(texas, text) && !file_has(text), "{text}");
    }

    texas.call(&["backup", &backup]).unwrap();
    ohio.stop().unwrap();
    publish(texas, "LOST", "--title Lost");
    client.wait("/LOST/terms/title", "Lost");
    let before = client.url.clone();
    texas.stop().unwrap();
    let kept = texas.dir().with_extension("old");
    fs::rename(texas.dir(), &kept).unwrap();
    texas.call(&["restore", &backup]).unwrap();
    assert!(!texas.dir().join(FILE).exists(), "backups do not contain the document");
    // Even the original file does not continue with a restored database.
    fs::rename(kept.join(FILE), texas.dir().join(FILE)).unwrap();
    texas.start().unwrap();
    assert_equals_api(texas, &client.wait("/LOST", Value::Null));
    assert_ne!(client.url, before);
}

#[test]
#[ignore = "needs Node.js, @automerge/automerge-repo and libfaketime"]
fn a_new_day_changes_standings_without_a_write() {
    let clock = tempfile::NamedTempFile::new().unwrap();
    fs::write(&clock, "+0d").unwrap();
    let program = fasti()
        .with_env("LD_PRELOAD", "/usr/$LIB/faketime/libfaketimeMT.so.1")
        .with_env("FAKETIME_TIMESTAMP_FILE", clock.path().to_str().unwrap())
        .with_env("FAKETIME_CACHE_DURATION", "1")
        .with_env("FAKETIME_DONT_FAKE_MONOTONIC", "1");
    let mut cluster = Cluster::found(&program, "Ohio").unwrap();
    let node = &mut cluster.nodes[0];
    let day = (TimeZone::UTC.to_datetime(Timestamp::now()).date() + 2.days()).to_string();
    publish(node, "OLD", &format!("--end {day}"));
    node.api().publish("NEW", &day, "New").unwrap();
    let mut client = Client::start(node, "");
    let before = client.wait("/NEW/standing", "upcoming");
    fs::write(&clock, "+5d").unwrap();
    let after = client.wait("/NEW/standing", "in_force");
    assert_eq!(after["policies"]["OLD"]["standing"], "ended");
    assert_ne!(after["today"], before["today"]);
    assert_equals_api(node, &after);
}

#[test]
fn only_adopted_terms_for_this_office_enter_the_history() {
    let cluster = Cluster::of(&fasti(), &["Ohio", "Texas"]).unwrap();
    let node = &cluster.nodes[0];
    run(node, "policy four-eyes off");
    publish(node, "A", "--title Meals");
    let link = json!({ "@type": "Link", "href": "data:text/plain,Hidden", "rel": "enclosure" });
    node.api().send("PATCH", "/v1/events/policy-A", &json!({ "links": { "1": link } })).unwrap();
    run(node, "policy approve A");
    update(node, "A", "--title HiddenChange --meeting FREQ=WEEKLY --meeting-time 09:00");
    publish(node, "__proto__", "--title Hidden");
    publish(node, "DRAFT", "--title HiddenDraft --draft");
    publish(node, "PROPOSAL", "--title HiddenProposal --propose");
    publish(node, "TEXAS", "--title HiddenElsewhere --offices Texas");
    for (uid, privacy) in
        [("policy-a@example.org", "private"), ("policy-b@example.org", "public"), ("c", "secret")]
    {
        let event = json!({ "uid": uid, "title": "Hidden", "start": "2030-01-01T09:00:00", "privacy": privacy });
        node.api().send("POST", "/v1/events", &event).unwrap();
    }
    let policies = || {
        let mut document = json!(AutoSerde::from(&download(node)));
        assert_equals_api(node, &document);
        document["policies"].take()
    };
    assert_eq!(Vec::from_iter(policies().as_object().unwrap().keys()), ["A"]);
    run(node, "policy reject PROPOSAL --reason No");
    assert!(history_has(node, "Meals") && !history_has(node, "Hidden"));

    run(node, "policy approve A");
    assert_eq!(policies()["A"]["meetings"][0]["title"], "HiddenChange");
    run(node, "policy approve DRAFT --supersedes A");
    assert_eq!(policies()["A"]["standing"], "superseded");
    run(node, "policy revoke DRAFT");
    assert_eq!(policies()["DRAFT"]["standing"], "cancelled");
    update(node, "TEXAS", "--offices Ohio");
    assert_eq!(policies()["TEXAS"]["standing"], "in_force");
    update(node, "TEXAS", "--offices Texas");
    assert_eq!(policies().get("TEXAS"), None);
}

#[test]
fn an_erasure_reaches_the_file_without_any_client() {
    let cluster = Cluster::found(&fasti(), "Ohio").unwrap();
    let node = &cluster.nodes[0];
    publish(node, "GONE", "--title Zanzibar");
    download(node);
    assert!(
        String::from_utf8_lossy(&fs::read(node.dir().join(FILE)).unwrap()).contains("Zanzibar")
    );
    run(node, "event erase policy-GONE --yes");
    wait_for("the text to leave the disk", || Ok(!has(node.dir(), "Zanzibar"))).unwrap();
}

#[test]
fn a_damaged_or_copied_file_is_replaced_and_a_disabled_one_is_deleted() {
    let mut cluster = Cluster::found(&fasti(), "Ohio").unwrap();
    let node = &mut cluster.nodes[0];
    let (file, other) = (node.dir().join(FILE), node.dir().join("other"));
    publish(node, "A", "--title Meals");
    for is_damaged in [true, false] {
        let before = url(node);
        node.stop().unwrap();
        if is_damaged {
            fs::write(&file, &fs::read(&file).unwrap()[..5000]).unwrap();
        } else {
            fs::copy(&file, &other).unwrap();
            fs::rename(&other, &file).unwrap();
        }
        node.start().unwrap();
        assert_ne!(url(node), before);
        assert!(history_has(node, "Meals"));
    }
    node.stop().unwrap();
    node.run_with(&["--http", "127.0.0.1:0", "--no-automerge"]);
    node.start().unwrap();
    assert!(!file.exists());
    refuses(node.dir(), &["feed", "automerge"], "--no-automerge");
}
