//! Policies' documents on real nodes: replication, damage, backups and erasure.
#![allow(missing_docs, clippy::unwrap_used)]

use std::fs::{self, File};
use std::path::PathBuf;
use std::time::{Duration, SystemTime};

use fasti_tests::{Cluster, Node, fasti, refuses, wait_for, warns};
use serde_json::{Value, json};

use crate::common::stall::{DOCUMENT_WRITES, Stall};
use crate::compatibility::compat::Release;
use crate::operations::doctor::assert_check;
use crate::operations::health::metric;

fn run(node: &Node, line: &str) -> String {
    node.call(&line.split(' ').collect::<Vec<_>>()).unwrap()
}

/// Uploads `rules.pdf`, and returns its path and its hash.
fn upload(node: &Node, content: &[u8]) -> (String, String) {
    let path = node.dir().with_file_name("rules.pdf").display().to_string();
    fs::write(&path, content).unwrap();
    let document: Value =
        serde_json::from_str(&run(node, &format!("policy upload {path} --json"))).unwrap();
    (path, document["sha256"].as_str().unwrap().into())
}

pub(crate) fn publish(node: &Node, options: &str, content: &[u8]) -> String {
    let (path, hash) = upload(node, content);
    run(
        node,
        &format!(
            "policy publish policy_start --start 2024-01-01 --document {path} --policy {options}"
        ),
    );
    hash
}

fn status(node: &Node) -> Value {
    node.api().get("/v1/status").unwrap()["documents"].take()
}

fn file(node: &Node, hash: &str) -> PathBuf {
    node.dir().join("documents").join(hash)
}

fn download_status(node: &Node, hash: &str) -> u16 {
    node.api().ask("HEAD", &format!("/v1/documents/{hash}"), &[], "").unwrap().status
}

#[track_caller]
fn assert_arrives(node: &Node, hash: &str, content: &[u8]) {
    wait_for("the document", || Ok(download_status(node, hash) == 200)).unwrap();
    assert!(node.api().bytes(&format!("/v1/documents/{hash}")).unwrap() == content);
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn the_largest_document_is_stored_once_and_reaches_every_office() {
    let cluster = Cluster::of(&fasti(), &["Core", "Denver"]).unwrap();
    let [core, denver] = [&cluster.nodes[0], &cluster.nodes[1]];
    let mut large = vec![0; 25 << 20];
    getrandom::fill(&mut large).unwrap();
    let hash = publish(core, "A", &large);
    assert_eq!(publish(core, "B", &large), hash);
    assert_arrives(denver, &hash, &large);
    for node in [core, denver] {
        assert_eq!(status(node)["bytes"], 25 << 20);
        assert_eq!(fs::read_dir(node.dir().join("documents")).unwrap().count(), 1);
        assert!(fs::metadata(node.dir().join("fasti.redb")).unwrap().len() < 20 << 20);
    }
}

#[test]
fn the_command_line_edits_the_list_and_downloads_any_version() {
    let cluster = Cluster::of(&fasti(), &["Core"]).unwrap();
    let core = &cluster.nodes[0];
    let mistake = publish(core, "A", b"mistake");
    publish(core, "A", b"original");
    publish(core, "A --from 2025-01-01", b"amended");
    let [annex, saved] =
        ["annex.pdf", "saved"].map(|name| cluster.root().join(name).display().to_string());
    fs::write(&annex, "annex").unwrap();
    run(core, &format!("policy publish policy_update --policy A --document {annex}"));
    run(
        core,
        "policy publish policy_update --policy A --from 2090-01-01 --remove-document rules.pdf",
    );
    for (wanted, content) in [
        ("rules.pdf", "amended"),
        ("rules.pdf --on 2024-06-01", "original"),
        ("annex.pdf --on 2090-01-01", "annex"),
        (mistake.as_str(), "mistake"),
    ] {
        run(core, &format!("policy download A {wanted} -o {saved}"));
        assert_eq!(fs::read_to_string(&saved).unwrap(), content);
        fs::remove_file(&saved).unwrap();
    }
    refuses(
        core.dir(),
        &["policy", "download", "A", "rules.pdf", "-o", &saved, "--on", "2090-01-01"],
        "no document",
    );
    refuses(core.dir(), &["policy", "download", "A", "rules.pdf", "-o", &annex], "exists");
    let misnamed = format!("{saved}.docx");
    refuses(core.dir(), &["policy", "download", "A", "rules.pdf", "-o", &misnamed], "in .pdf");
    assert_eq!(run(core, "policy download A annex.pdf --on 2090-01-01 -o -"), "annex");
    assert_eq!(run(core, "policy documents A").matches(".pdf").count(), 4);
}

#[test]
fn a_missing_document_is_reported_and_holds_back_no_entry() {
    let mut cluster = Cluster::of(&fasti(), &["Core"]).unwrap();
    let hash = publish(&cluster.nodes[0], "A", b"rules");
    fs::write(file(&cluster.nodes[0], &hash), b"ruled").unwrap();
    cluster.join("Denver").unwrap();
    let [core, denver] = [&cluster.nodes[0], &cluster.nodes[1]];
    core.api().publish("LATER", "2024-01-01", "Later").unwrap();
    cluster.wait_until_equal().unwrap();
    wait_for("both offices to report it", || {
        let text = run(core, "status");
        Ok(["this office", "Denver"]
            .iter()
            .all(|name| text.contains(&format!("{name} lacks 1: rules.pdf (policy-A)"))))
    })
    .unwrap();
    assert_eq!([core, denver].map(|node| download_status(node, &hash)), [503; 2]);
    assert!(denver.api().text("/metrics").unwrap().contains("\nfasti_documents_missing 1"));
    assert!(denver.api().text("/v1/doctor").unwrap().contains("lacks 1 of"));
    assert_check(core.dir(), "documents", "warning", "rules.pdf (policy-A) is damaged");
    let saved = cluster.root().join("saved").display().to_string();
    for (node, words) in [(core, "is damaged"), (denver, "does not have")] {
        refuses(node.dir(), &["policy", "download", "A", "rules.pdf", "-o", &saved], words);
    }

    upload(denver, b"rules");
    assert_arrives(core, &hash, b"rules");
    wait_for("a clean status", || Ok(!run(core, "status").contains("lacks"))).unwrap();
    fs::remove_file(file(denver, &hash)).unwrap();
    assert_arrives(denver, &hash, b"rules");
}

#[test]
fn log_entries_overtake_a_document_in_transfer() {
    let stall = Stall::of(DOCUMENT_WRITES);
    let cluster = Cluster::of(&stall.program, &["Core", "Denver"]).unwrap();
    let [core, denver] = [&cluster.nodes[0], &cluster.nodes[1]];
    let mut content = vec![0; 1 << 20];
    getrandom::fill(&mut content).unwrap();
    let (_, hash) = upload(core, &content);
    let stalled = stall.begin();
    let document = json!({ "name": "rules.pdf", "sha256": hash, "size": content.len() });
    let payload =
        json!({ "policy_id": "A", "start_date": "2024-01-01", "fasti:documents": [document] });
    core.api()
        .send("POST", "/v1/publish", &json!({ "type": "policy_start", "payload": payload }))
        .unwrap();
    let is_in_transfer = || {
        let mut files = fs::read_dir(denver.dir().join("documents")).into_iter().flatten();
        files.any(|file| file.unwrap().path().extension().is_some_and(|end| end == "partial"))
    };
    wait_for("the first chunk", || Ok(is_in_transfer())).unwrap();

    for (from, to) in [(core, denver), (denver, core)] {
        from.api().publish(&from.name, "2024-01-01", "Later").unwrap();
        let uid = format!("policy-{}", from.name);
        wait_for("the later entry", || Ok(to.api().event(&uid)?.is_some())).unwrap();
    }
    assert!(is_in_transfer());
    // The rest of the document was not on the link ahead of the entries.
    let sent = || metric(core.api(), r#"fasti_bytes_out_total{lane="sync"}"#);
    assert!(sent() < 256 << 10);
    drop(stalled);
    assert_arrives(denver, &hash, &content);
    assert!(sent() > 1 << 20);
}

#[test]
fn a_restart_keeps_the_received_part_and_a_sign_off_warns_until_the_rest_arrives() {
    let mut cluster = Cluster::of(&fasti(), &["Core", "Denver"]).unwrap();
    let [core, denver] = &mut cluster.nodes[..] else { unreachable!() };
    let mut contents = [vec![0; 1_000_000], vec![0; 100_000]];
    contents.iter_mut().for_each(|content| getrandom::fill(content).unwrap());
    let hashes = [publish(core, "A", &contents[0]), publish(core, "B", &contents[1])];
    wait_for("both documents", || Ok(status(denver)["stored"] == 2)).unwrap();
    core.stop().unwrap();
    denver.stop().unwrap();
    // The second part is damaged.
    for (hash, part) in hashes.iter().zip([&contents[0][..850_000], &[0; 50_000]]) {
        fs::remove_file(file(denver, hash)).unwrap();
        fs::write(file(denver, hash).with_extension("partial"), part).unwrap();
    }
    denver.start().unwrap();
    assert!(run(denver, "status").contains("download paused: 0.9 of 1.1 MB"));
    assert!(run(denver, "status --policy A").contains("this office lacks the document rules.pdf"));
    let sign_off = ["policy", "sign-off", "A"];
    warns(denver.dir(), &sign_off, "\"rules.pdf\", which this office does not have");

    core.start().unwrap();
    for (hash, content) in hashes.iter().zip(&contents) {
        assert_arrives(denver, hash, content);
    }
    assert!(metric(core.api(), r#"fasti_bytes_out_total{lane="sync"}"#) < 400_000);
    assert_eq!(fs::read_dir(denver.dir().join("documents")).unwrap().count(), 2);
    fasti().prints(denver.dir(), &sign_off);
}

#[test]
#[ignore = "needs the previous release; run .ci/compat"]
fn previous_release_sends_and_receives_documents() {
    let mut cluster = Cluster::of(&Release::previous().binary(), &["Old", "New"]).unwrap();
    let [old, new] = &mut cluster.nodes[..] else { unreachable!() };
    new.stop().unwrap();
    new.upgrade_to(&fasti());
    new.start().unwrap();
    for (from, to) in [(&*old, &*new), (&*new, &*old)] {
        let mut content = vec![0; 4 << 20];
        getrandom::fill(&mut content).unwrap();
        assert_arrives(to, &publish(from, &from.name, &content), &content);
        // A dropped request would have ended the first attempt, and some bytes would have been sent twice.
        let sent = metric(from.api(), r#"fasti_bytes_out_total{lane="sync"}"#);
        // On a busy machine, each chunk has only 4 KiB, and a header of up to 64 bytes.
        assert!(sent < (4 << 20) + (64 << 10), "{sent}");
    }
}

#[test]
fn a_document_is_erased_with_the_last_policy_that_names_it() {
    let cluster = Cluster::of(&fasti(), &["Core", "Denver"]).unwrap();
    let [core, denver] = [&cluster.nodes[0], &cluster.nodes[1]];
    let old = publish(core, "A", b"old");
    let shared = publish(core, "A", b"shared");
    let replaced = publish(core, "B", b"replaced");
    publish(core, "B", b"shared");
    run(core, "policy four-eyes off");
    run(core, "policy approve A --yes");
    wait_for("three documents", || Ok(status(denver)["stored"] == 3)).unwrap();
    let erase = |options: &str, hash: &str| {
        run(core, &format!("event erase --yes {options}"));
        for node in [core, denver] {
            wait_for("the file to go", || Ok(!file(node, hash).exists())).unwrap();
            assert_eq!(
                (download_status(node, hash), status(node)["missing"].as_u64()),
                (404, Some(0))
            );
        }
    };
    erase("policy-A", &old);
    erase("policy-B --past", &replaced);
    assert_eq!([core, denver].map(|node| download_status(node, &shared)), [200; 2]);
    upload(core, b"shared");
    erase("policy-B", &shared);
}

#[test]
fn an_unpublished_upload_lasts_a_day() {
    let mut cluster = Cluster::of(&fasti(), &["Core"]).unwrap();
    let core = &mut cluster.nodes[0];
    let [(_, old), (_, new)] = [b"old", b"new"].map(|content| upload(core, content));
    core.stop().unwrap();
    let marker = File::open(file(core, &old).with_extension("upload")).unwrap();
    marker.set_modified(SystemTime::now() - Duration::from_secs(25 * 3600)).unwrap();
    core.start().unwrap();
    wait_for("the old upload to go", || Ok(!file(core, &old).exists())).unwrap();
    assert_arrives(core, &new, b"new");
}

#[test]
fn backups_have_the_documents() {
    let mut cluster = Cluster::of(&fasti(), &["Core"]).unwrap();
    let [running, stopped] =
        ["running", "stopped"].map(|name| cluster.root().join(name).display().to_string());
    let (core, content) = (&mut cluster.nodes[0], b"several chunks".repeat(50_000));
    let hash = publish(core, "A", &content);
    let summary: Value =
        serde_json::from_str(&run(core, &format!("backup {running} --json"))).unwrap();
    assert_eq!(summary["documents"], 1);
    core.stop().unwrap();
    run(core, &format!("backup {stopped}"));
    for backup in [running, stopped] {
        fs::remove_dir_all(core.dir()).unwrap();
        run(core, &format!("restore {backup}"));
        core.start().unwrap();
        assert_eq!(status(core)["stored"], 1);
        assert_arrives(core, &hash, &content);
        core.stop().unwrap();
    }
}

#[test]
fn a_check_names_the_documents_that_a_backup_lacks() {
    let mut cluster = Cluster::of(&fasti(), &["Core"]).unwrap();
    let backup = cluster.root().join("backup").display().to_string();
    let core = &mut cluster.nodes[0];
    let hashes = ["A", "B", "C"].map(|policy| publish(core, policy, policy.as_bytes()));
    core.stop().unwrap();
    run(core, &format!("backup {backup}"));
    assert!(run(core, &format!("restore --check {backup}")).contains("intact"));
    fs::write(file(core, &hashes[0]), "X").unwrap();
    fs::remove_file(file(core, &hashes[2])).unwrap();
    let taken = fasti().says(core.dir(), &["backup", &backup, "--force"]).unwrap();
    assert!(taken.status == 0 && taken.err.contains("cannot restore: 1;"), "{taken:?}");
    assert!(taken.err.contains("are not in this backup: 1;"), "{taken:?}");
    assert!(
        taken.out.lines().any(|line| line.split_whitespace().eq(["documents", "1"])),
        "{taken:?}"
    );
    let names = r#"damaged: "rules.pdf" of "policy-A", "rules.pdf" of "policy-C";"#;
    refuses(core.dir(), &["restore", "--check", &backup], names);
    fs::remove_dir_all(core.dir()).unwrap();
    let restored = fasti().says(core.dir(), &["restore", &backup]).unwrap();
    assert!(restored.status == 0 && restored.err.contains(names), "{restored:?}");
    core.start().unwrap();
    assert_eq!(status(core)["missing"], 2);
}

#[test]
fn a_repair_keeps_the_documents() {
    let mut cluster = Cluster::of(&fasti(), &["Core"]).unwrap();
    let core = &mut cluster.nodes[0];
    let hash = publish(core, "A", b"rules");
    core.stop().unwrap();
    // Damages the index of references, which the repair rebuilds from the log.
    let (database, key) = (core.dir().join("fasti.redb"), b"documents/named/");
    let mut bytes = fs::read(&database).unwrap();
    for at in 0..bytes.len() {
        if bytes[at..].starts_with(key) {
            bytes[at + key.len()] ^= 1;
        }
    }
    fs::write(database, bytes).unwrap();
    let report: Value = serde_json::from_str(&run(core, "repair --json")).unwrap();
    let kept = PathBuf::from(report["kept"].as_str().unwrap());
    assert_eq!(fs::read(kept.join("documents").join(&hash)).unwrap(), b"rules");
    core.start().unwrap();
    assert_eq!(status(core)["stored"], 1);
    assert_arrives(core, &hash, b"rules");
}

#[test]
fn a_repair_finds_a_damaged_document_and_a_peer_replaces_it() {
    let mut cluster = Cluster::of(&fasti(), &["Core", "Denver"]).unwrap();
    let hash = publish(&cluster.nodes[0], "A", b"rules");
    assert_arrives(&cluster.nodes[1], &hash, b"rules");
    let core = &mut cluster.nodes[0];
    core.stop().unwrap();
    assert!(run(core, "repair --dry-run").contains("no damage found"));
    let (path, name) = (file(core, &hash), r#""rules.pdf" of "policy-A""#);
    fs::write(&path, "ruled").unwrap();
    assert_check(core.dir(), "documents", "warning", "rules.pdf");
    assert!(run(core, "repair --dry-run").contains(name) && path.exists());
    let report: Value = serde_json::from_str(&run(core, "repair --json")).unwrap();
    assert_eq!(report["lost"], json!({ "documents": { "count": 1, "names": [name] } }));
    assert_eq!(fs::read(path.with_extension("damaged")).unwrap(), b"ruled");
    assert!(run(core, "repair --dry-run").contains(name));
    core.start().unwrap();
    wait_for("the peer's copy", || Ok(fs::read(&path).is_ok_and(|bytes| bytes == b"rules")))
        .unwrap();
}

#[test]
fn a_backup_of_a_running_node_makes_a_damaged_document_known() {
    let cluster = Cluster::of(&fasti(), &["Core"]).unwrap();
    let (core, backup) = (&cluster.nodes[0], cluster.root().join("backup").display().to_string());
    let hashes = ["A", "B"].map(|policy| publish(core, policy, policy.as_bytes()));
    fs::write(file(core, &hashes[0]), "X").unwrap();
    // The second backup lacks the file, which the first one has set aside.
    for _ in 0..2 {
        let taken = fasti().says(core.dir(), &["backup", &backup, "--force"]).unwrap();
        assert!(taken.status == 0 && taken.err.contains("cannot restore: 1;"), "{taken:?}");
        assert_check(core.dir(), "documents", "warning", "(policy-A) is damaged");
    }
    fs::remove_file(file(core, &hashes[1])).unwrap();
    assert!(core.api().text("/v1/doctor").unwrap().contains("(policy-B) is missing"));
}
