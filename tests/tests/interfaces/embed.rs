//! Nodes that run inside the test process, alone and beside the `fasti` program.
#![allow(missing_docs, clippy::unwrap_used)]

use std::net::TcpListener;
use std::path::Path;
use std::time::Duration;

use fasti_node::NodeFile;
use fasti_node::embed::command::Status;
use fasti_node::embed::{
    self, BackupConfig, Change, Changes, ChangesError, CommandError, Config, DirectoryError,
    HttpConfig, InitError, InviteError, JoinError, Multiaddr, Node, PolicyEvent, Role, Since,
    StartError, Ticket, TlsError, TlsFiles,
};
use fasti_tests::{Cluster, fasti, free_port, says, wait_for};
use serde_json::json;
use tempfile::{TempDir, tempdir};

const HOUR: Duration = Duration::from_secs(3600);

async fn found(office: &str) -> (TempDir, Node) {
    let dir = tempdir().unwrap();
    embed::init(&dir, office).await.unwrap();
    let node = start(dir.path()).await;
    (dir, node)
}

async fn join(ticket: &Ticket) -> (TempDir, Node) {
    let dir = tempdir().unwrap();
    embed::join(&dir, ticket).await.unwrap();
    let node = start(dir.path()).await;
    (dir, node)
}

async fn start(dir: &Path) -> Node {
    Node::start(Config::loopback(dir)).await.unwrap()
}

fn with_http(dir: &Path, address: &str) -> Config {
    let mut config = Config::loopback(dir);
    config.http = Some(HttpConfig::new(address.parse().unwrap()));
    config
}

/// A configuration whose ports stay free while the node is down.
fn with_fixed_ports(dir: &Path) -> Config {
    let mut config = with_http(dir, &format!("127.0.0.1:{}", free_port().unwrap()));
    let listen: Multiaddr = format!("/ip4/127.0.0.1/tcp/{}", free_port().unwrap()).parse().unwrap();
    config.listen = vec![listen];
    config
}

fn policy(id: &str) -> PolicyEvent {
    let payload =
        json!({ "policy_id": id, "start_date": "2024-04-01", "title": format!("Policy {id}") });
    PolicyEvent::from_json(json!({ "type": "policy_start", "payload": payload })).unwrap()
}

/// The next change that affects an event.
async fn next_edit(changes: &mut Changes) -> Change {
    let edit = async {
        loop {
            let change = changes.recv().await.unwrap();
            if !change.uids.is_empty() {
                return change;
            }
        }
    };
    tokio::time::timeout(Duration::from_secs(60), edit).await.expect("an event changes")
}

#[tokio::test]
async fn two_nodes_in_one_process_replicate_in_both_directions() {
    let (_denver_dir, denver) = found("Denver").await;
    denver.publish(policy("A")).await.unwrap();
    let (_boston_dir, boston) = join(&denver.invite("Boston", &[], HOUR).await.unwrap()).await;
    assert_eq!(boston.network(), denver.network());

    let change = next_edit(&mut boston.changes(Since::Beginning).await.unwrap()).await;
    assert_eq!((change.office, change.uids), (denver.office(), vec!["policy-A".to_owned()]));
    assert_eq!(boston.event("policy-A").await.unwrap().unwrap().event["title"], "Policy A");
    assert_eq!(boston.event("policy-B").await.unwrap(), None);

    let mut changes = denver.changes(Since::Now).await.unwrap();
    let written = boston.publish(policy("B")).await.unwrap();
    let change = next_edit(&mut changes).await;
    assert_eq!((change.office, change.entry), (boston.office(), written.entry));

    let denied = boston.invite("Austin", &[Role::Office], HOUR).await.unwrap_err();
    assert!(matches!(denied, InviteError::Request(CommandError::Only { .. })), "{denied:?}");

    denver.shutdown().await.unwrap();
    assert_eq!(boston.publish(policy("C")).await.unwrap().uid, "policy-C");
    boston.shutdown().await.unwrap();
}

#[tokio::test]
async fn an_embedded_node_joins_the_fasti_program() {
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let denver = &cluster.nodes[0];
    let ticket = denver.call(&["member", "invite", "--office", "Boston"]).unwrap();
    let (_dir, boston) = join(&Ticket::from_text(&ticket).unwrap()).await;
    let mut changes = boston.changes(Since::Beginning).await.unwrap();

    denver.api().publish("A", "2024-04-01", "From the program").unwrap();
    let change = next_edit(&mut changes).await;
    assert_eq!(change.office.to_string(), denver.office);
    assert_eq!(boston.event("policy-A").await.unwrap().unwrap().event["title"], "From the program");

    // This blocks the test's only runtime thread, which the node must not depend on.
    boston.publish(policy("B")).await.unwrap();
    wait_for("policy B at Denver", || Ok(denver.api().event("policy-B")?.is_some())).unwrap();
    boston.shutdown().await.unwrap();
}

#[tokio::test]
async fn the_fasti_program_joins_and_controls_an_embedded_node() {
    let (dir, other) = (tempdir().unwrap(), tempdir().unwrap());
    says(dir.path(), &["init", "--office", "Denver"]);
    let denver = Node::start(with_http(dir.path(), "127.0.0.1:0")).await.unwrap();
    assert_eq!(denver.http_url(), Some(&*NodeFile::read(dir.path()).unwrap().http));
    denver.publish(policy("A")).await.unwrap();
    assert!(says(dir.path(), &["policy", "list"]).contains("Policy A"));

    let ticket = denver.invite("Boston", &[Role::Office], HOUR).await.unwrap();
    let boston_dir = other.path().join("boston");
    says(&boston_dir, &["join", &ticket.to_text()]);
    let mut boston = fasti_tests::Node::new(&fasti(), "Boston", &boston_dir);
    boston.start().unwrap();
    wait_for("policy A at Boston", || Ok(boston.api().event("policy-A")?.is_some())).unwrap();

    denver.shutdown().await.unwrap();
    assert!(!dir.path().join("node.json").exists() && !dir.path().join("http.sock").exists());
}

#[tokio::test]
async fn a_node_restarts_on_the_same_directory_and_ports_and_the_stream_resumes() {
    let dir = tempdir().unwrap();
    embed::init(&dir, "Denver").await.unwrap();
    let config = with_fixed_ports(dir.path());
    let first = Node::start(config.clone()).await.unwrap();
    let mut changes = first.changes(Since::Now).await.unwrap();
    first.publish(policy("A")).await.unwrap();
    assert_eq!(next_edit(&mut changes).await.uids, ["policy-A"]);
    first.publish(policy("B")).await.unwrap();

    first.shutdown().await.unwrap();
    first.shutdown().await.unwrap();
    assert_eq!(changes.recv().await, Err(ChangesError::Stopped));
    assert_eq!(first.changes(Since::Now).await.unwrap_err(), ChangesError::Stopped);
    assert!(matches!(first.publish(policy("X")).await, Err(CommandError::Unavailable(_))));
    assert!(matches!(first.event("policy-A").await, Err(CommandError::Unavailable(_))));

    // The old handle and stream still exist, and must not hold anything.
    let second = Node::start(config).await.unwrap();
    assert_eq!((second.office(), second.http_url()), (first.office(), first.http_url()));
    second.publish(policy("C")).await.unwrap();
    let mut resumed = second.changes(Since::After(changes.cursor())).await.unwrap();
    assert_eq!(next_edit(&mut resumed).await.uids, ["policy-B"]);
    assert_eq!(next_edit(&mut resumed).await.uids, ["policy-C"]);

    let (waiting, stopped) = tokio::join!(resumed.recv(), second.shutdown());
    assert_eq!(waiting, Err(ChangesError::Stopped));
    stopped.unwrap();
}

#[tokio::test]
async fn a_slow_consumer_receives_every_change_in_order() {
    // More commits than the node's broadcast channel holds, and several pages.
    const COUNT: usize = 1100;
    let (_dir, node) = found("Denver").await;
    let mut changes = node.changes(Since::Now).await.unwrap();
    // A receive that is canceled must not move the stream.
    tokio::select! {
        biased;
        change = changes.recv() => panic!("nothing was written yet: {change:?}"),
        () = std::future::ready(()) => {}
    }
    for number in 0..COUNT {
        node.publish(policy(&number.to_string())).await.unwrap();
    }
    for number in 0..COUNT {
        assert_eq!(next_edit(&mut changes).await.uids, [format!("policy-{number}")]);
    }
    node.shutdown().await.unwrap();
}

#[tokio::test]
async fn a_cursor_is_rejected_by_another_node_and_after_a_restore() {
    let (dir, denver) = found("Denver").await;
    let cursor = denver.changes(Since::Beginning).await.unwrap().recv().await.unwrap().cursor;
    denver.shutdown().await.unwrap();
    let scratch = tempdir().unwrap();
    let (backup, restored) = (scratch.path().join("backup"), scratch.path().join("restored"));
    fasti().call(dir.path(), &["backup", backup.to_str().unwrap()]).unwrap();
    fasti().call(&restored, &["restore", backup.to_str().unwrap()]).unwrap();

    let (_other_dir, other) = found("Boston").await;
    for node in [other, start(&restored).await] {
        let error = node.changes(Since::After(cursor)).await.unwrap_err();
        assert_eq!(error, ChangesError::UnknownCursor);
        node.shutdown().await.unwrap();
    }
}

#[tokio::test]
async fn dropping_the_last_handle_stops_the_node() {
    let (dir, node) = found("Denver").await;
    let mut changes = node.changes(Since::Now).await.unwrap();
    let clone = node.clone();
    drop(node);
    clone.publish(policy("A")).await.unwrap();
    assert_eq!(next_edit(&mut changes).await.uids, ["policy-A"]);
    drop(clone);
    assert_eq!(changes.recv().await, Err(ChangesError::Stopped));
    wait_for("the database lock", || Ok(fasti_store::Store::open(dir.path(), 1 << 20).is_ok()))
        .unwrap();
}

#[tokio::test]
async fn a_failed_start_has_a_typed_error_and_releases_everything() {
    let dir = tempdir().unwrap();
    let fail = async |config| Node::start(config).await.unwrap_err();
    let error = fail(Config::loopback(dir.path())).await;
    assert!(matches!(error, StartError::Directory(DirectoryError::NotInitialized(_))), "{error:?}");
    embed::init(&dir, "Denver").await.unwrap();

    let taken = TcpListener::bind("127.0.0.1:0").unwrap();
    let taken = taken.local_addr().unwrap();
    let error = fail(with_http(dir.path(), &taken.to_string())).await;
    assert!(matches!(error, StartError::Bind(address, _) if address == taken), "{error:?}");

    let mut config = with_http(dir.path(), "127.0.0.1:0");
    config.listen = vec![format!("/ip4/127.0.0.1/tcp/{}", taken.port()).parse().unwrap()];
    let error = fail(config).await;
    assert!(matches!(error, StartError::Network(fasti_net::StartError::InUse { .. })), "{error:?}");

    let mut config = with_http(dir.path(), "127.0.0.1:0");
    let missing = dir.path().join("missing.pem");
    config.http.as_mut().unwrap().tls =
        Some(TlsFiles { certificate: missing.clone(), key: missing });
    let error = fail(config).await;
    assert!(matches!(error, StartError::Tls(TlsError::ReadCertificate(..))), "{error:?}");

    let mut config = Config::loopback(dir.path());
    let backups = dir.path().to_owned();
    config.backups = Some(BackupConfig { dir: backups, interval: Duration::ZERO, retention: HOUR });
    assert!(matches!(fail(config).await, StartError::BackupInterval(Duration::ZERO)));

    // The last step of a start, when the engine is already running.
    let obstacle = dir.path().join("node.json.new");
    std::fs::create_dir(&obstacle).unwrap();
    let error = fail(with_http(dir.path(), "127.0.0.1:0")).await;
    assert!(matches!(error, StartError::NodeFile(..)), "{error:?}");
    std::fs::remove_dir(obstacle).unwrap();

    let node = Node::start(with_http(dir.path(), "127.0.0.1:0")).await.unwrap();
    let error = fail(with_http(dir.path(), "127.0.0.1:0")).await;
    assert!(matches!(error, StartError::Open(fasti_store::OpenError::InUse { .. })), "{error:?}");
    assert!(says(dir.path(), &["status"]).contains("Denver"), "the running node is unaffected");
    node.shutdown().await.unwrap();
}

#[tokio::test]
async fn init_and_join_have_typed_errors() {
    let dir = tempdir().unwrap();
    embed::init(&dir, "Denver").await.unwrap();
    let config = with_fixed_ports(dir.path());
    let denver = Node::start(config.clone()).await.unwrap();
    let error = embed::init(&dir, "Denver").await.unwrap_err();
    assert!(matches!(error, InitError::Directory(DirectoryError::AlreadyInitialized(_))));
    let new = tempdir().unwrap();
    assert!(matches!(embed::init(&new, "").await, Err(InitError::Invalid(_))));

    let mut ticket = denver.invite("Boston", &[], Duration::MAX).await.unwrap();
    let expires = std::mem::replace(&mut ticket.expires, 0);
    assert!(matches!(embed::join(&new, &ticket).await, Err(JoinError::Expired)));
    ticket.expires = expires;

    denver.shutdown().await.unwrap();
    assert!(matches!(embed::join(&new, &ticket).await, Err(JoinError::Unreachable(_))));
    assert!(!embed::is_initialized(&new));

    let denver = Node::start(config).await.unwrap();
    embed::join(&new, &ticket).await.unwrap();
    assert!(embed::is_initialized(&new));
    assert_eq!(denver.request(Status).await.unwrap().members.len(), 2);
    denver.shutdown().await.unwrap();
}

#[cfg(target_os = "linux")]
#[tokio::test]
async fn a_node_installs_no_signal_handler_or_log_subscriber() {
    let (_dir, node) = found("Denver").await;
    node.publish(policy("A")).await.unwrap();
    // proc_pid_status(5): bit N-1 of SigCgt is set if signal N has a handler.
    let status = std::fs::read_to_string("/proc/self/status").unwrap();
    let caught = status.lines().find_map(|line| line.strip_prefix("SigCgt:")).unwrap();
    let caught = u64::from_str_radix(caught.trim(), 16).unwrap();
    for (name, number) in [("SIGHUP", 1), ("SIGINT", 2), ("SIGTERM", 15)] {
        assert_eq!(caught >> (number - 1) & 1, 0, "{name}");
    }
    assert!(!tracing::dispatcher::has_been_set());
    node.shutdown().await.unwrap();
}

#[tokio::test]
async fn the_automerge_document_has_every_write_and_keeps_its_url() {
    use automerge::ReadDoc as _;

    let (dir, node) = found("Denver").await;
    let empty = node.network_automerge().await.unwrap();
    node.publish(policy("A")).await.unwrap();
    node.shutdown().await.unwrap();
    assert!(node.network_automerge().await.is_err());

    let node = start(dir.path()).await;
    node.publish(policy("B")).await.unwrap();
    let saved = node.network_automerge().await.unwrap();
    assert_eq!(saved.url, empty.url);
    let document = automerge::Automerge::load(&saved.bytes).unwrap();
    for id in ["A", "B"] {
        let title = ["policies", id, "terms", "title"]
            .into_iter()
            .fold(automerge::ROOT, |map, key| document.get(map, key).unwrap().unwrap().1);
        assert_eq!(document.text(title).unwrap(), format!("Policy {id}"));
    }
    node.shutdown().await.unwrap();
}
