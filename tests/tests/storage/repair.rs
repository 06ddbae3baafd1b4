//! `fasti repair` on real nodes: damage is visible, and every loss is listed.
#![allow(clippy::unwrap_used)]

#[path = "../../../crates/store/tests/common/damage.rs"]
mod seeded;

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use fasti_store::Store;
use fasti_tests::{Cluster, Dav, Node, System, fasti, has, refuses, says, wait_for};
use redb::{Database, ReadableTable as _, TableDefinition};
use serde_json::{Value, json};

use crate::operations::doctor::assert_check;
use crate::operations::health::{metric, readiness};

const DATABASE: &str = Store::FILES[0];
const JOURNAL: &str = Store::FILES[1];

fn put(user: &Dav, uid: &str, class: &str) {
    let text = format!(
        "BEGIN:VCALENDAR\r\nVERSION:2.0\r\nPRODID:test\r\nBEGIN:VEVENT\r\nUID:{uid}\r\nDTSTAMP:20240101T000000Z\r\n\
         DTSTART:20900401T090000Z\r\nDURATION:PT1H\r\nRRULE:FREQ=WEEKLY;COUNT=3\r\nCLASS:{class}\r\nSUMMARY:Title of {uid}\r\n\
         BEGIN:VALARM\r\nACTION:DISPLAY\r\nDESCRIPTION:Soon\r\nTRIGGER:-PT17M\r\nEND:VALARM\r\nEND:VEVENT\r\nEND:VCALENDAR\r\n"
    );
    let answer = user
        .request("PUT", &format!("{uid}.ics"), &[("content-type", "text/calendar")], &text)
        .unwrap();
    assert_eq!(answer.status, 201, "{}", answer.body);
}

/// A network whose first office has shared and local data of every kind.
struct Office {
    cluster: Cluster,
    passwords: BTreeMap<&'static str, String>,
    receiver: System,
}

impl Office {
    fn new(names: &[&str]) -> Self {
        let cluster = Cluster::of(&fasti(), names).unwrap();
        let (node, receiver) = (&cluster.nodes[0], System::start(0).unwrap());
        let passwords = ["ann", "bob"].map(|name| {
            let user = node
                .api()
                .send("POST", "/v1/users", &json!({ "name": name, "role": "editor" }))
                .unwrap();
            (name, user["password"].as_str().unwrap().to_owned())
        });
        node.call(&[
            "system",
            "add",
            "CRM",
            &receiver.url,
            "--kind",
            "webhook",
            "--secret",
            receiver.secret(),
        ])
        .unwrap();
        let office = Self { cluster, passwords: passwords.into(), receiver };
        office.write(1);
        office
    }

    fn write(&self, round: u32) {
        for class in ["PUBLIC", "PRIVATE", "CONFIDENTIAL"] {
            put(&self.user("ann"), &format!("{}{round}", class.to_lowercase()), class);
        }
        for node in &self.cluster.nodes {
            node.api().publish(&format!("{}{round}", node.name), "2090-04-01", "Rules").unwrap();
        }
        self.cluster.wait_until_equal().unwrap();
    }

    fn node(&mut self) -> &mut Node {
        &mut self.cluster.nodes[0]
    }

    fn dir(&self) -> &Path {
        self.cluster.nodes[0].dir()
    }

    fn user(&self, name: &str) -> Dav {
        let base = format!("{}/dav/calendars/default/", self.cluster.nodes[0].api().address().0);
        Dav::new(&base, name, &self.passwords[name])
    }

    fn shows(&self, user: &str, uid: &str, text: &str) -> bool {
        self.user(user).request("GET", &format!("{uid}.ics"), &[], "").unwrap().body.contains(text)
    }

    fn events(&self) -> BTreeMap<String, Value> {
        let list = self.cluster.nodes[0]
            .api()
            .get("/v1/events?from=2090-03-01&to=2090-05-01&version=working&include_private=true")
            .unwrap();
        let events = list["events"].as_array().unwrap().iter();
        events.map(|event| (event["uid"].as_str().unwrap().into(), event.clone())).collect()
    }

    fn files(&self) -> [Option<Vec<u8>>; 3] {
        Store::FILES.map(|name| fs::read(self.dir().join(name)).ok())
    }

    fn repair(&mut self) -> Value {
        let report = says(self.dir(), &["repair", "--json"]);
        println!("{report}");
        self.resume();
        serde_json::from_str(&report).unwrap()
    }

    fn resume(&mut self) {
        self.node().start().unwrap();
        let api = self.cluster.nodes[0].api();
        wait_for("catching up", || Ok(api.get("/v1/status")?["catching_up"] != true)).unwrap();
        self.cluster.wait_until_equal().unwrap();
    }

    /// Gives the rows under a prefix wrong checksums.
    fn spoil(&self, table: &str, prefix: &[u8]) {
        let database = Database::open(self.dir().join(DATABASE)).unwrap();
        let txn = database.begin_write().unwrap();
        let mut rows = txn.open_table(TableDefinition::<&[u8], &[u8]>::new(table)).unwrap();
        let keys = rows.iter().unwrap().map(|row| row.unwrap().0.value().to_vec());
        let keys: Vec<_> = keys.filter(|key| key.starts_with(prefix)).collect();
        assert!(!keys.is_empty(), "{table}");
        for key in keys {
            rows.insert(&key[..], &b"garbage"[..]).unwrap();
        }
        drop(rows);
        txn.commit().unwrap();
    }
}

#[test]
fn a_damaged_node_says_so_and_a_repair_heals_it() {
    let mut office = Office::new(&["Core"]);
    let (before, dir) = (office.events(), &office.dir().to_owned());
    refuses(dir, &["repair"], "is in use");
    office.node().stop().unwrap();
    assert!(says(dir, &["repair"]).contains("no damage found"));
    let (mut bytes, title) = (fs::read(dir.join(DATABASE)).unwrap(), b"\"Title of public1\"");
    while let Some(at) = memchr::memmem::find(&bytes, title) {
        bytes[at + 3] ^= 1;
    }
    fs::write(dir.join(DATABASE), bytes).unwrap();

    office.node().start().unwrap();
    assert_check(dir, "database", "error", "fasti repair");
    assert_eq!(readiness(office.node().api()), 503);
    assert_eq!(metric(office.node().api(), "fasti_database_damaged"), 1);
    refuses(dir, &["backup", dir.join("backup").to_str().unwrap()], "fasti repair");
    office.node().stop().unwrap();
    assert_check(dir, "database", "error", "fasti repair");

    let (damaged, count) = (office.files(), fs::read_dir(dir).unwrap().count());
    assert!(says(dir, &["repair", "--dry-run"]).contains("no data is lost"));
    assert!(office.files() == damaged && fs::read_dir(dir).unwrap().count() == count);
    let report = office.repair();
    let kept = Path::new(report["kept"].as_str().unwrap());
    assert!(fs::read(kept.join(DATABASE)).ok() == damaged[0]);
    assert_eq!(office.events(), before);
    assert_check(dir, "database", "ok", "passed");
    assert_check(dir, "repair", "warning", "report.txt");
    assert!(says(dir, &["audit"]).contains("repaired the database"));
}

#[test]
fn a_lost_log_returns_from_a_peer_and_local_data_stays() {
    let mut office = Office::new(&["Core", "Denver"]);
    let hash = crate::policies::documents::publish(office.node(), "A", b"rules");
    office.cluster.wait_until_equal().unwrap();
    let before = office.events();
    office.node().stop().unwrap();
    office.spoil("entries", b"");
    let report: Value = serde_json::from_str(&says(office.dir(), &["repair", "--json"])).unwrap();
    assert_eq!(report["entries"], 0);
    let kept = Path::new(report["kept"].as_str().unwrap());
    let text = fs::read_to_string(kept.join("report.txt")).unwrap();
    assert!(text.contains("rescued") && text.contains(&hash), "{text}");
    let rescued = kept.join("documents").join(&hash);
    assert_eq!(fs::read(&rescued).unwrap(), b"rules");
    office.resume();
    wait_for("the document to return to its policy", || Ok(!rescued.exists())).unwrap();
    assert_eq!(fs::read(office.dir().join("documents").join(&hash)).unwrap(), b"rules");
    assert_eq!(office.events(), before);
    for uid in ["private1", "confidential1"] {
        assert!(office.shows("ann", uid, "Title of") && !office.shows("bob", uid, "Title of"));
    }
    assert!(office.shows("ann", "public1", "-PT17M"));
    office.write(2);
    wait_for("a delivery", || Ok(office.receiver.has("policy-Denver2"))).unwrap();
    assert_eq!(office.node().api().get("/v1/status").unwrap()["forks"], 0);

    office.node().call(&["event", "erase", "policy-A", "--yes"]).unwrap();
    let is_reported = || fs::read_to_string(kept.join("report.txt")).unwrap().contains("policy-A");
    wait_for("the document to leave the report", || Ok(!is_reported())).unwrap();
}

#[test]
fn a_node_without_entries_keeps_its_name_and_cannot_skip_catching_up() {
    let mut office = Office::new(&["Core", "Denver"]);
    office.cluster.nodes.iter_mut().for_each(|node| node.stop().unwrap());
    office.spoil("entries", b"");
    says(office.dir(), &["repair"]);
    office.node().start().unwrap();

    let status = says(office.dir(), &["status"]);
    assert!(status.starts_with("Core\n") && !status.contains("--skip-catch-up"), "{status}");
    refuses(office.dir(), &["restore", "--skip-catch-up"], "nothing can resume");
    assert_eq!(office.node().api().get("/v1/status").unwrap()["catching_up"], true);

    office.cluster.nodes[1].start().unwrap();
    office.cluster.wait_until_equal().unwrap();
}

#[test]
fn a_single_office_rebuilds_from_its_own_log() {
    let mut office = Office::new(&["Core"]);
    // More than one block of the log, with an approval and an erasure.
    for number in 0..70 {
        office.node().api().publish("Core1", "2090-04-01", &number.to_string()).unwrap();
    }
    office.write(2);
    office.node().call(&["policy", "four-eyes", "off"]).unwrap();
    office.node().call(&["policy", "propose", "Core1"]).unwrap();
    office.node().call(&["policy", "approve", "Core1"]).unwrap();
    office.node().call(&["event", "erase", "private2", "--yes"]).unwrap();
    let publish_at = |office: &mut Office, time: &str| {
        let payload = json!({ "policy_id": "Core2", "budget": 1 });
        let body = json!({ "type": "policy_update", "payload": payload, "time": time });
        office.node().api().send("POST", "/v1/publish", &body).unwrap()["outcomes"][0].take()
    };
    assert_eq!(publish_at(&mut office, "2020-01-02T00:00:00Z")["outcome"], "applied");
    let (before, policy) =
        (office.events(), office.node().api().get("/v1/policies/Core1").unwrap());
    let cursor = office.node().api().get("/v1/changes").unwrap()["last"].as_u64().unwrap();
    office.node().stop().unwrap();
    ["views", "events", "times"].iter().for_each(|table| office.spoil(table, b""));
    let report = office.repair();
    let first = office.node().api().get("/v1/changes?limit=1").unwrap();
    let number = first["changes"][0]["number"].as_u64().unwrap();
    assert!(((cursor + 1)..(1 << 53)).contains(&number), "change {number} follows {cursor}");
    assert_eq!(report["lost"], json!({}));
    let kept = Path::new(report["kept"].as_str().unwrap());
    assert!(!kept.join("events.jsonl").exists());
    assert!(!fs::read_to_string(kept.join("report.txt")).unwrap().contains("events.jsonl"));
    assert_eq!(office.events(), before);
    assert_eq!(office.node().api().get("/v1/policies/Core1").unwrap(), policy);
    assert_eq!(publish_at(&mut office, "2020-01-01T00:00:00Z")["outcome"], "not_applied");
    office.write(3);
}

#[test]
fn lost_private_data_is_named_and_never_revealed() {
    let mut office = Office::new(&["Core"]);
    office.write(2);
    office.node().stop().unwrap();
    office.spoil("own", b"confidential1");
    let report = office.repair();
    assert_eq!(
        report["lost"],
        json!({ "private_details": { "count": 1, "names": ["confidential1"] } })
    );
    let saved = Path::new(report["kept"].as_str().unwrap()).join("events.jsonl");
    assert!(fs::read_to_string(saved).unwrap().contains("Title of confidential1"));
    assert_check(office.dir(), "repair", "warning", "still lacks: 1");

    office.node().stop().unwrap();
    office.spoil("values", b"");
    assert_eq!(
        office.repair()["lost"]["owners"]["names"],
        json!(["confidential2", "private1", "private2"])
    );
    for uid in ["private2", "confidential2"] {
        assert!(office.events()[uid].to_string().contains("Title of"));
        assert!(!office.shows("bob", uid, "Title of"));
    }
}

#[test]
fn an_erasure_reaches_the_files_of_a_repair_and_spares_other_lost_data() {
    let mut office = Office::new(&["Core"]);
    office.write(2);
    let hearing = json!({
        "title": "Hearing", "start": "2090-04-01T09:00:00", "privacy": "secret",
        "participants": { "1": { "name": "Kim Lee" } },
    });
    office.node().api().send("PUT", "/v1/events/hearing", &hearing).unwrap();
    office.node().call(&["event", "erase", "--past", "private2", "--yes"]).unwrap();
    office.node().stop().unwrap();
    office.spoil("own", b"");
    let report = office.repair();
    let saved = Path::new(report["kept"].as_str().unwrap()).join("events.jsonl");
    let is_saved = |text| fs::read_to_string(&saved).unwrap().contains(text);
    assert!(is_saved("Title of private1") && is_saved("Kim Lee"));
    let is_reported =
        |uid| fs::read_to_string(saved.with_file_name("report.txt")).unwrap().contains(uid);
    assert!(is_reported("private1"));

    // The damaged database may have the only copy of held data.
    let hold = ["retention", "--event", "public2"];
    office.node().call(&[&hold[..], &["--hold", "case 2"]].concat()).unwrap();
    office.node().call(&["event", "erase", "private1", "public1", "--yes"]).unwrap();
    wait_for("the saved event to leave", || Ok(!is_saved("Title of private1"))).unwrap();
    wait_for("its UID to leave", || Ok(!is_reported("private1"))).unwrap();
    assert!(is_reported("confidential1"));
    office.node().call(&[&hold[..], &["--release", "--yes"]].concat()).unwrap();
    office.node().stop().unwrap();
    assert!(saved.with_file_name(DATABASE).exists());

    office.resume();
    for text in ["Title of private1", "Title of public1"] {
        wait_for(text, || Ok(!has(office.dir(), text))).unwrap();
    }
    assert!(is_saved("Kim Lee"));

    office.node().call(&["event", "erase", "--person", "Kim Lee", "--yes"]).unwrap();
    wait_for("the person to leave", || Ok(!is_saved("Kim Lee"))).unwrap();
    assert!(is_saved("Title of private2") && is_saved("Title of confidential1"));
}

#[test]
fn an_erasure_from_the_time_of_a_repair_reaches_its_files() {
    let mut office = Office::new(&["Core", "Denver"]);
    office.node().call(&["member", "edit", "Denver", "--role", "admin"]).unwrap();
    office.cluster.wait_until_equal().unwrap();
    office.node().stop().unwrap();
    office.cluster.nodes[1].call(&["event", "erase", "private1", "--yes"]).unwrap();
    office.spoil("own", b"private1");
    office.repair();

    wait_for("the text to leave", || Ok(!has(office.dir(), "Title of private1"))).unwrap();
}

#[test]
fn a_deleted_confidential_event_leaves_the_disk() {
    let mut office = Office::new(&["Core"]);
    office.write(2);
    for (uid, stops) in [("confidential1", false), ("confidential2", true)] {
        let title = format!("Title of {uid}");
        assert!(has(office.dir(), &title));
        let answer = office.user("ann").request("DELETE", &format!("{uid}.ics"), &[], "");
        assert_eq!(answer.unwrap().status, 204);
        if stops {
            office.node().stop().unwrap();
        }
        wait_for("the text to leave", || Ok(!has(office.dir(), &title))).unwrap();
    }
}

fn damage_and_repair(seeds: impl IntoIterator<Item = u64>) {
    let mut office = Office::new(&["Core", "Denver"]);
    office.node().stop().unwrap();
    office.resume();
    office.write(2);
    let earlier = office.files();
    // A new user causes a checkpoint.
    office.node().call(&["user", "add", "cleo"]).unwrap();
    office.write(3);
    let before = office.events();
    // Each seed resets the peer too. After a repair that lost the users, its log revokes them, even for an intact disk.
    let mut intact = Vec::new();
    for node in &mut office.cluster.nodes {
        node.kill().unwrap();
        let paths = Store::FILES.map(|name| node.dir().join(name));
        intact.extend(paths.map(|path| (fs::read(&path).unwrap(), path)));
    }
    let mut repairs = 0;
    for seed in seeds {
        office.cluster.nodes[1].kill().unwrap();
        for (bytes, path) in &intact {
            fs::write(path, bytes).unwrap();
        }
        let which = (seed / seeded::KINDS % 2) as usize;
        let file = office.dir().join([DATABASE, JOURNAL][which]);
        let kind = seeded::damage(&file, earlier[which].as_ref().unwrap(), seed);
        let (damaged, result) =
            (office.files(), fasti().says(office.dir(), &["repair", "--json"]).unwrap());
        println!("seed {seed}: {kind} in {}: {}{}", file.display(), result.out, result.err);
        if result.status != 0 {
            assert!(which == 0 && format!("{result:?}").contains("too little"));
            assert!(office.files() == damaged);
            continue;
        }
        let report: Value = serde_json::from_str(&result.out).unwrap();
        repairs += usize::from(report["rebuilt"] == true);
        let lists = |loss: &str| {
            [loss, "recent_writes"].iter().any(|loss| report["lost"][*loss].is_object())
        };
        office.cluster.nodes[1].start().unwrap();
        office.resume();
        let after = office.events();
        assert!(after.keys().all(|uid| before.contains_key(uid)));
        for (uid, event) in &before {
            if !uid.starts_with("private") && !uid.starts_with("confidential") {
                assert_eq!(after.get(uid), Some(event));
                continue;
            }
            assert!(!office.shows("bob", uid, "Title of"), "{uid} is revealed");
            assert!(
                after.get(uid) == Some(event) || lists("private_details") || lists("owners"),
                "{uid}"
            );
            let is_listed = ["private_details", "owners", "settings"].into_iter().any(lists);
            assert!(office.shows("ann", uid, "Title of") || is_listed, "{uid}");
        }
        let api = office.node().api();
        assert!(api.get("/v1/subscriptions/CRM").is_ok() || lists("subscriptions_except"));
        assert!(api.get("/v1/users").unwrap().to_string().contains("cleo") || lists("settings"));
        assert_eq!(readiness(api), 200);
        office.node().stop().unwrap();
    }
    assert!(repairs > 0);
}

#[test]
fn seeded_damage_loses_only_what_the_report_lists() {
    damage_and_repair([2, 6, 9, 16]);
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn seeded_damage_loses_only_what_the_report_lists_with_many_seeds() {
    damage_and_repair(0..6 * seeded::KINDS);
}
