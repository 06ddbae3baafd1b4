//! Background failures show in `fasti doctor`, the metrics and `/readyz`.
#![allow(clippy::unwrap_used)]

use std::fs;
use std::process::{Child, Stdio};

use fasti_node::NodeFile;
use fasti_tests::{Api, Cluster, Node, fasti, has, says, wait_for};
use serde_json::json;

use crate::common::stall::{SYNCS, Stall};
use crate::operations::doctor::assert_check;

pub(crate) fn metric(api: &Api, name: &str) -> u64 {
    let text = api.text("/metrics").unwrap();
    text.lines().find_map(|line| line.strip_prefix(name)?.trim().parse().ok()).unwrap()
}

pub(crate) fn readiness(api: &Api) -> u16 {
    api.without_token("/readyz", None).unwrap().status
}

#[test]
fn a_deleted_database_refuses_writes_and_can_still_be_backed_up() {
    let mut cluster = Cluster::found(&fasti(), "Core").unwrap();
    let (node, restored) = (&cluster.nodes[0], cluster.folder_of("restored"));
    node.api().publish("A", "2090-04-01", "Kept").unwrap();
    fs::remove_file(node.dir().join("fasti.redb")).unwrap();
    assert!(node.api().publish("B", "2090-04-01", "Refused").is_err());
    assert_eq!((readiness(node.api()), metric(node.api(), "fasti_database_deleted")), (503, 1));
    assert_check(node.dir(), "database", "error", "Do not stop the node");
    let backup = cluster.root().join("backup").display().to_string();
    says(node.dir(), &["backup", &backup]);
    cluster.nodes[0].stop().unwrap();
    says(&restored, &["restore", &backup]);
    let mut node = Node::new(&fasti(), "Core", &restored);
    node.start().unwrap();
    assert!(node.api().event("policy-A").unwrap().is_some());
}

#[test]
fn an_erasure_shows_what_keeps_its_text_on_disk() {
    let mut cluster = Cluster::of(&fasti(), &["Core", "Denver"]).unwrap();
    let dir = &cluster.nodes[0].dir().to_owned();
    let event = json!({ "title": "Sick leave", "start": "2090-04-01T09:00:00" });
    cluster.nodes[0].api().send("PUT", "/v1/events/leave", &event).unwrap();
    cluster.wait_until_equal().unwrap();
    cluster.nodes[1].stop().unwrap();
    says(dir, &["event", "erase", "leave", "--yes"]);
    assert_check(dir, "erasures", "warning", "Denver (1)");
    assert_check(dir, "peers", "error", "Connection refused");
    assert_eq!(metric(cluster.nodes[0].api(), "fasti_erasures_waiting"), 1);
    says(dir, &["retention", "default", "7y", "--yes"]);
    assert_check(dir, "peers", "error", "expires until these return or are removed: Denver.");

    // A compaction cannot create its file.
    fs::create_dir(dir.join("fasti.renewed")).unwrap();
    cluster.nodes[1].start().unwrap();
    let api = cluster.nodes[0].api();
    wait_for("the failure", || Ok(metric(api, "fasti_compaction_failing") == 1)).unwrap();
    assert_check(dir, "compaction", "error", "stays on this disk");
    assert_eq!((readiness(api), metric(api, "fasti_erasures_waiting")), (200, 0));
    fs::remove_dir(dir.join("fasti.renewed")).unwrap();
    wait_for("the retry", || Ok(metric(api, "fasti_compaction_failing") == 0)).unwrap();
    assert!(!has(dir, "Sick leave"));
}

#[test]
fn a_torn_journal_record_is_reported() {
    let mut cluster = Cluster::found(&fasti(), "Core").unwrap();
    let node = &mut cluster.nodes[0];
    let [journal, position] = ["fasti.journal", "fasti.position"].map(|name| node.dir().join(name));
    node.api().publish("A", "2090-04-01", "Kept").unwrap();
    let acknowledged = fs::read(&position).unwrap();
    node.api().publish("B", "2090-04-01", "Interrupted").unwrap();
    node.kill().unwrap();
    let mut bytes = fs::read(&journal).unwrap();
    fs::write(&journal, &bytes[..8192]).unwrap();
    assert!(node.start().unwrap_err().to_string().contains("fasti.journal is truncated"));
    let at = bytes.windows(11).position(|part| part == b"Interrupted").unwrap();
    bytes[at..].fill(0);
    fs::write(journal, bytes).unwrap();
    fs::remove_file(node.log()).unwrap();
    assert!(node.start().unwrap_err().to_string().contains("fasti repair"));

    fs::write(position, acknowledged).unwrap();
    node.start().unwrap();
    assert_check(node.dir(), "journal", "warning", "discarded");
    assert_eq!(metric(node.api(), "fasti_journal_discarded_total"), 1);
    assert!(
        fs::read_to_string(node.log()).unwrap().contains("discarded the journal's last record")
    );
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn failures_to_store_documents_are_reported() {
    let mut cluster = Cluster::of(&fasti(), &["Core", "Denver"]).unwrap();
    let (dir, unmounted) = (&cluster.nodes[1].dir().to_owned(), cluster.root().join("unmounted"));
    cluster.nodes[1].stop().unwrap();
    std::os::unix::fs::symlink(&unmounted, dir.join("documents")).unwrap();
    cluster.nodes[1].start().unwrap();
    crate::policies::documents::publish(&cluster.nodes[0], "A", b"rules");
    assert_check(dir, "documents", "error", "cannot store");

    fs::create_dir(unmounted).unwrap();
    // A new link triggers a retry.
    cluster.nodes[0].stop().unwrap();
    cluster.nodes[0].start().unwrap();
    assert_check(dir, "documents", "ok", "");
}

/// The directory has no node, so the command ends before it listens.
#[test]
fn an_empty_list_of_listen_addresses_gets_a_warning() {
    let home = tempfile::tempdir().unwrap();
    let config = home.path().join("fasti.toml").display().to_string();
    fs::write(&config, "http = '127.0.0.1:0'\nlisten = []").unwrap();
    fasti_tests::refuses(
        &home.path().join("node"),
        &["run", "--config", &config],
        "line 2: `listen = []` has no effect",
    );
}

pub(crate) struct Process(pub(crate) Child);

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn a_blocked_log_reader_does_not_stop_the_node() {
    let home = tempfile::tempdir().unwrap();
    let dir = &home.path().join("node");
    says(dir, &["init", "--office", "Core"]);
    let run = [
        "run",
        "--http",
        "127.0.0.1:0",
        "--listen",
        "/ip4/127.0.0.1/tcp/0",
        "--no-mdns",
        "--log",
        "trace",
    ];
    let _node = Process(fasti().command(dir, &run).stderr(Stdio::piped()).spawn().unwrap());
    wait_for("the node", || Ok(NodeFile::read(dir).is_ok())).unwrap();
    let api = Api::new(&NodeFile::read(dir).unwrap()).unwrap();
    let has_dropped = (0..100).any(|_| {
        for _ in 0..50 {
            api.send("POST", "/v1/session", &json!({ "token": api.address().1 })).unwrap();
        }
        metric(&api, "fasti_log_dropped_total") > 0
    });
    assert!(has_dropped);
    api.publish("A", "2090-04-01", "Still works").unwrap();
    assert_check(dir, "log", "warning", "standard error");
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn a_stalled_disk_is_reported_while_it_hangs() {
    let stall = Stall::of(SYNCS);
    let cluster = Cluster::found(&stall.program, "Core").unwrap();
    let (api, dir) = (cluster.nodes[0].api(), cluster.nodes[0].dir());
    std::thread::scope(|scope| {
        let _stalled = stall.begin();
        scope.spawn(|| api.publish("A", "2090-04-01", "Waits"));
        wait_for("the stall", || Ok(readiness(api) == 503)).unwrap();
        assert_eq!(metric(api, "fasti_database_stalled"), 1);
        assert_check(dir, "database", "error", "has waited");
    });
    wait_for("the recovery", || Ok(readiness(api) == 200)).unwrap();
}
