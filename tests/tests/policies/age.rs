//! The disk space of a long text's edits, and the priority of the threads that read them.
#![allow(clippy::unwrap_used)]

use std::fs;

use fasti_tests::{Cluster, fasti};
use serde_json::json;

#[test]
fn an_edit_of_one_number_takes_less_disk_than_its_text() {
    const EDITS: u64 = 300;
    let manual = fs::read_to_string(fasti_tests::tests_dir().join("../docs/protocol.md")).unwrap();
    let prose: String = manual.chars().take(20_000).collect();
    let text = |days: u64| format!("Claims are due within {days} days.\n\n{}", prose.trim());
    let mut cluster = Cluster::found(&fasti(), "Core").unwrap();
    let node = &mut cluster.nodes[0];
    node.api().publish("P", "2024-04-01", "Travel").unwrap();
    for days in 1..=EDITS {
        let payload = json!({ "policy_id": "P", "description": text(days) });
        node.api()
            .send("POST", "/v1/publish", &json!({ "type": "policy_update", "payload": payload }))
            .unwrap();
    }
    node.kill().unwrap();
    node.start().unwrap();

    // A new office checks the signatures over the stored bytes.
    cluster.join("Denver").unwrap();
    cluster.wait_until_equal().unwrap();

    let node = &mut cluster.nodes[0];
    node.stop().unwrap();
    let file = fs::metadata(node.dir().join("fasti.redb")).unwrap();
    let bytes_per_edit = std::os::unix::fs::MetadataExt::blocks(&file) * 512 / EDITS;
    println!("{bytes_per_edit} bytes per edit, in a file of {}", file.len());
    assert!(bytes_per_edit < 20_000);
}

/// With a lower one, they would get almost no time on a machine that other programs keep busy.
#[test]
#[cfg(target_os = "linux")]
fn readers_have_the_priority_of_their_process() {
    let cluster = Cluster::found(&fasti(), "Core").unwrap();
    let node = &cluster.nodes[0];
    node.api().get("/v1/policies").unwrap();

    let process = std::path::Path::new("/proc").join(node.pid().unwrap().to_string());
    // The nice value is field 19, and the thread's name is field 2.
    let nice =
        |stat: &str| stat.rsplit(") ").next().unwrap().split(' ').nth(16).unwrap().to_owned();
    let threads = fs::read_dir(process.join("task")).unwrap();
    let stats =
        threads.filter_map(|thread| fs::read_to_string(thread.ok()?.path().join("stat")).ok());
    let readers = stats.filter(|stat| stat.contains("reader)")).map(|stat| nice(&stat));
    let own = nice(&fs::read_to_string(process.join("stat")).unwrap());
    assert_eq!(std::collections::BTreeSet::from_iter(readers), [own].into());
}
