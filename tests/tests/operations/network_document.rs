//! The network's Automerge document on a failing machine: the monitors report it, and it yields to the log.
#![allow(clippy::unwrap_used)]

use std::fs::{self, File};
use std::io::{BufRead as _, BufReader, Write as _};
use std::ops::Range;
use std::os::unix::fs::{FileExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use fasti_tests::{Cluster, Fasti, Node, fasti, says, wait_for};
use redb::{ReadableTable as _, TableDefinition};
use serde_json::{Value, json};

use super::daemon::SmallDisk;
use super::doctor::assert_check;
use super::health::{Process, metric};

const FILE: &str = "automerge-network.redb";

#[test]
fn an_unusable_file_is_reported_until_it_works_again() {
    let mut cluster = Cluster::found(&fasti(), "Ohio").unwrap();
    let node = &mut cluster.nodes[0];
    add_policies(node, 0..1, 5_000);
    let before = heads(node);
    assert_check(node.dir(), "automerge_network", "ok", "");
    assert!(metric(node.api(), "fasti_automerge_network_operations ") >= 5_000 / 32);
    for name in [FILE, "fasti.redb"] {
        assert!(metric(node.api(), &format!("fasti_file_bytes{{file={name:?}}}")) > 5_000);
    }

    node.stop().unwrap();
    let file = node.dir().join(FILE);
    fs::remove_file(&file).unwrap();
    fs::create_dir(&file).unwrap();
    node.start().unwrap();
    assert_eq!(download(node).0, 503);
    assert_check(node.dir(), "automerge_network", "error", FILE);
    assert_eq!(metric(node.api(), "fasti_automerge_network_failing"), 1);

    fs::remove_dir(&file).unwrap();
    assert_eq!(download(node).0, 200);
    assert_eq!(heads(node), before);
    assert_check(node.dir(), "automerge_network", "ok", "");
}

#[test]
fn a_flipped_bit_ends_in_a_rebuild_with_the_peers_heads() {
    let cluster = Cluster::of(&fasti(), &["Ohio", "Texas"]).unwrap();
    let [ohio, texas] = &cluster.nodes[..] else { unreachable!() };
    // Damage to a cached page goes unread. These texts exceed the database's cache of 1 MiB, so some must come from the disk.
    let policies = 0..120;
    publish_each(ohio, policies.clone(), |_| text_with_ceiling(4711));
    cluster.wait_until_equal().unwrap();
    heads(texas);

    let path = texas.dir().join(FILE);
    let content = fs::read(&path).unwrap();
    let file = File::options().write(true).open(&path).unwrap();
    for start in memchr::memmem::find_iter(&content, "4711 dollars") {
        file.write_all_at(b"5", start as u64).unwrap();
    }

    publish_each(ohio, policies, |_| text_with_ceiling(5711));
    cluster.wait_until_equal().unwrap();
    assert_eq!(heads(texas), heads(ohio));
    assert_eq!(metric(texas.api(), "fasti_automerge_network_rebuilds_total"), 1);
}

/// No checksum reveals this damage, because the database itself has written it.
#[test]
fn different_heads_are_reported_at_both_offices_until_the_remedy() {
    let mut cluster = Cluster::of(&fasti(), &["Ohio", "Texas"]).unwrap();
    set_ceiling(&cluster.nodes[0], 4711);
    cluster.wait_until_equal().unwrap();
    let texas = &mut cluster.nodes[1];
    let file = texas.dir().join(FILE);
    heads(texas);
    texas.stop().unwrap();
    falsify_rows(&file, "4711 dollars", "5711 dollars");
    texas.start().unwrap();

    set_ceiling(&cluster.nodes[0], 5711);
    for (node, other) in cluster.nodes.iter().zip(["Texas", "Ohio"]) {
        assert_check(node.dir(), "automerge_heads", "error", other);
        assert_eq!(metric(node.api(), "fasti_automerge_network_differing_peers"), 1);
    }

    cluster.nodes[1].stop().unwrap();
    fs::remove_file(&file).unwrap();
    cluster.nodes[1].start().unwrap();
    for node in &cluster.nodes {
        assert_check(node.dir(), "automerge_heads", "ok", "");
    }
}

#[test]
#[ignore = "needs root, unshare and mount"]
fn the_document_leaves_a_full_disks_last_space_to_the_log() {
    let disk = SmallDisk::mount(160);
    let dir = &disk.path.join("ohio");
    says(dir, &["init", "--office", "Ohio"]);
    let mut node = Node::new(&fasti(), "Ohio", dir);
    node.start().unwrap();
    add_policies(&node, 0..20, 20_000);
    heads(&node);
    let file_size = || fs::metadata(dir.join(FILE)).unwrap().len();
    let size_before = file_size();

    // The remaining space is enough for the log, and less than its reserve.
    let mut filler = File::create(disk.path.join("filler")).unwrap();
    while filler.write_all(&[1; 1 << 16]).is_ok() {}
    filler.set_len(filler.metadata().unwrap().len() - (40 << 20)).unwrap();
    add_policies(&node, 20..220, 20_000);
    let (status, problem) = download(&node);
    assert_eq!(status, 503);
    assert!(problem.to_string().contains("too full"), "{problem}");
    assert_check(dir, "automerge_network", "error", "too full");
    assert_eq!(file_size(), size_before);

    filler.set_len(0).unwrap();
    wait_for("a download", || Ok(download(&node).0 == 200)).unwrap();
    assert_eq!(metric(node.api(), "fasti_automerge_network_rebuilds_total"), 0);
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn slow_no_download_ends_a_node_with_one_gibibyte() {
    let mut cluster = Cluster::found(&fasti(), "Ohio").unwrap();
    let limited = with_memory_limit(cluster.root(), 1 << 30);
    let node = &mut cluster.nodes[0];
    node.upgrade_to(&limited);

    let mut statuses = Vec::new();
    for numbers in [0..480, 480..3_000, 3_000..9_000] {
        add_policies(node, numbers, 20_000);
        let before = heads(node);
        node.stop().unwrap();
        node.start().unwrap();
        assert_eq!(heads(node), before);
        statuses.push(download(node).0);
        assert_eq!(metric(node.api(), "fasti_automerge_network_rebuilds_total"), 0);
    }

    assert_eq!(statuses, [200, 200, 503]);
    assert_check(node.dir(), "automerge_network", "warning", "MiB of memory");
    assert_eq!(metric(node.api(), "fasti_automerge_network_refused_reads_total"), 1);
    node.api().publish("AFTER", "2090-04-01", "Still writable").unwrap();
}

/// While another process holds a lease on a file, Linux blocks each `open` of it for 45 seconds.
#[test]
#[ignore = "needs Python"]
fn slow_a_request_does_not_wait_for_a_stuck_thread() {
    const HOLD_LEASE: &str = "import fcntl, signal, sys
signal.signal(signal.SIGIO, signal.SIG_IGN)
file = open(sys.argv[1], 'r+b')
fcntl.fcntl(file, fcntl.F_SETLEASE, fcntl.F_WRLCK)
print('held', flush=True)
sys.stdin.read()";
    let mut cluster = Cluster::found(&fasti(), "Ohio").unwrap();
    let node = &mut cluster.nodes[0];
    set_ceiling(node, 4711);
    heads(node);
    node.stop().unwrap();

    let mut python = Command::new("python3");
    python.args(["-c", HOLD_LEASE]).arg(node.dir().join(FILE));
    let mut holder = Process(python.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap());
    assert!(BufReader::new(holder.0.stdout.take().unwrap()).lines().next().is_some());
    node.start().unwrap();

    let (status, problem) = download(node);
    assert_eq!(status, 503);
    assert!(problem.to_string().contains("does not respond"), "{problem}");
    assert_eq!(metric(node.api(), "fasti_automerge_network_stuck"), 1);
    assert_check(node.dir(), "automerge_network", "error", "no progress");
    set_ceiling(node, 5711);

    drop(holder);
    assert_check(node.dir(), "automerge_network", "ok", "");
    assert_eq!(download(node).0, 200);
}

/// The status of a download, and the problem if it fails.
fn download(node: &Node) -> (u16, Value) {
    let (origin, token) = node.api().address();
    let agent = ureq::Agent::config_builder().proxy(None).http_status_as_error(false).build();
    let request = agent.new_agent().get(format!("{origin}/v1/automerge/network"));
    let mut response = request.header("authorization", format!("Bearer {token}")).call().unwrap();
    let body = response.body_mut().with_config().limit(1 << 30).read_to_vec().unwrap();
    (response.status().as_u16(), serde_json::from_slice(&body).unwrap_or_default())
}

/// The document's heads, once they reflect the node's whole log.
fn heads(node: &Node) -> Value {
    let mut status = Value::Null;
    wait_for("a current document", || {
        status = node.api().get("/v1/status")?["automerge"].take();
        Ok(status["state"] == "current")
    })
    .unwrap();
    status["heads"].take()
}

fn set_ceiling(node: &Node, dollars: u32) {
    let text = text_with_ceiling(dollars);
    node.api().send("POST", "/v1/publish", &publication("TRAVEL", &text)).unwrap();
}

fn text_with_ceiling(dollars: u32) -> String {
    format!("{} The ceiling is {dollars} dollars. {}", prose(1, 5_000), prose(2, 5_000))
}

fn add_policies(node: &Node, numbers: Range<u64>, bytes: usize) {
    publish_each(node, numbers, |number| prose(number, bytes));
}

fn publish_each(node: &Node, numbers: Range<u64>, text_of: impl Fn(u64) -> String) {
    let numbers: Vec<u64> = numbers.collect();
    for batch in numbers.chunks(20) {
        let policy = |number: &u64| publication(&format!("P{number}"), &text_of(*number));
        let batch = batch.iter().map(policy).collect();
        node.api().send("POST", "/v1/publish", &batch).unwrap();
    }
}

fn publication(policy: &str, text: &str) -> Value {
    let payload = json!({ "policy_id": policy, "start_date": "2090-04-01", "description": text });
    json!({ "type": "policy_start", "payload": payload })
}

fn prose(seed: u64, bytes: usize) -> String {
    const WORDS: [&str; 8] =
        ["claim", "office", "travel", "within", "days", "must", "meal", "limit"];
    let mut rng = fastrand::Rng::with_seed(seed);
    let mut text = String::new();
    while text.len() < bytes {
        let words: Vec<&str> = (0..12).map(|_| rng.choice(WORDS).unwrap()).collect();
        text += &format!("A {} {}. ", words.join(" "), rng.u16(..1000));
    }
    text.trim_end().to_owned()
}

/// Replaces a text with another of the same length in the stored rows, except in Automerge's changes, which have checksums.
fn falsify_rows(file: &Path, old: &str, new: &str) {
    const AUTOMERGE_MAGIC: [u8; 4] = [0x85, 0x6f, 0x4a, 0x83];
    let database = redb::Database::open(file).unwrap();
    let transaction = database.begin_write().unwrap();
    let mut table = transaction.open_table(TableDefinition::<&[u8], &[u8]>::new("rows")).unwrap();

    let rows = table.iter().unwrap().map(Result::unwrap);
    let rows: Vec<_> =
        rows.map(|(key, row)| (key.value().to_vec(), row.value().to_vec())).collect();
    for (key, mut row) in rows {
        let is_change = memchr::memmem::find(&row, &AUTOMERGE_MAGIC).is_some();
        if let (Some(start), false) = (memchr::memmem::find(&row, old.as_bytes()), is_change) {
            row[start..start + old.len()].copy_from_slice(new.as_bytes());
            table.insert(&key[..], &row[..]).unwrap();
        }
    }
    drop(table);
    transaction.commit().unwrap();
}

/// The binary under test, started through a script that limits its memory.
pub(super) fn with_memory_limit(dir: &Path, bytes: u64) -> Fasti {
    let program = PathBuf::from(fasti().command(dir, &[]).get_program());
    let script = dir.join("limited");
    let text =
        format!("#!/bin/sh\nulimit -d {}\nexec '{}' \"$@\"\n", bytes >> 10, program.display());
    fs::write(&script, text).unwrap();
    fs::set_permissions(&script, fs::Permissions::from_mode(0o755)).unwrap();
    Fasti::new(script)
}
