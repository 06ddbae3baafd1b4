//! The real binary as a client of a node without network and disk.
#![allow(clippy::unwrap_used, reason = "a test that can't go on has failed")]

use std::io::Write as _;
use std::process::{Command, Stdio};

use fasti_base::error::CommandError;
use fasti_node::NodeFile;
use fasti_replication::membership::ticket::Ticket;
use fasti_test_node::TestNode;
use serde_json::{Value, json};
use tempfile::TempDir;

/// A folder with a running node.
struct Office {
    node: TestNode,
    dir: TempDir,
}

/// The address for links. The command line must not connect to it.
fn public_origin() -> String {
    fasti_tests::closed_origin().replace("http:", "https:")
}

impl Office {
    fn start() -> Self {
        let office = Self { node: TestNode::start(), dir: tempfile::tempdir().unwrap() };
        let node = NodeFile {
            http: format!("http://{}", office.node.address),
            socket: None,
            address: Some(public_origin()),
            certificate: None,
            token: TestNode::TOKEN.into(),
            listen: Vec::new(),
            pid: std::process::id(),
        };
        node.write(office.dir.path()).unwrap();
        office
    }

    /// Calls `fasti`; returns its exit status and what it printed to stdout and stderr.
    fn call(&self, args: &[&str], stdin: &str) -> (i32, String, String) {
        let mut child = Command::new(env!("CARGO_BIN_EXE_fasti"))
            .args(args)
            .arg("--dir")
            .arg(self.dir.path())
            .env("HTTP_PROXY", fasti_tests::closed_origin())
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        child.stdin.take().unwrap().write_all(stdin.as_bytes()).unwrap();
        let output = child.wait_with_output().unwrap();
        let text = |bytes| String::from_utf8(bytes).unwrap();
        (output.status.code().unwrap(), text(output.stdout), text(output.stderr))
    }

    #[track_caller]
    fn says(&self, args: &[&str]) -> String {
        let (status, out, err) = self.call(args, "");
        assert_eq!((status, err.as_str()), (0, ""), "{out}");
        out
    }

    #[track_caller]
    fn says_json(&self, args: &[&str]) -> Value {
        serde_json::from_str(&self.says(&[args, &["--json"]].concat())).unwrap()
    }

    #[track_caller]
    fn refuses(&self, args: &[&str], status: i32, words: &str) {
        let (found, out, err) = self.call(args, "");
        assert_eq!((found, out.as_str()), (status, ""), "{err}");
        assert!(err.starts_with("error: ") && err.contains(words), "{err}");
    }
}

#[test]
fn a_policy_is_published_and_shown() {
    let denver = Office::start();
    let start =
        ["policy", "publish", "policy_start", "--policy", "YSP-2024", "--start", "2024-04-01"];
    let written = denver.says(&[&start[..], &["--end", "2024-06-30", "--title", "Youth"]].concat());
    assert!(written.starts_with("policy-YSP-2024 written in entry "), "{written}");
    let data = r#"{"budget":12000}"#;
    let update = ["policy", "publish", "policy_update", "--policy", "YSP-2024", "--data", data];
    assert_eq!(denver.says_json(&update)["uid"], "policy-YSP-2024");

    let shown = denver.says_json(&["event", "show", "policy-YSP-2024"]);
    assert_eq!(shown["event"]["fasti:policy"]["payload"]["budget"], 12000);
    let etag = format!("  etag          {}", shown["etag"].as_str().unwrap());
    let card = denver.says(&["event", "show", "policy-YSP-2024"]);
    for line in [
        "Youth",
        "  when          2024-04-01 to 2024-06-30",
        "  status        confirmed",
        "  calendar      policies",
        "  uid           policy-YSP-2024",
        &etag,
    ] {
        assert!(card.lines().any(|found| found == line), "{line} in\n{card}");
    }

    denver.refuses(&["policy", "publish", "policy_end", "--policy", "X"], 1, "--end: missing");
    denver.refuses(&["policy", "publish", "policy_update", "--policy", "X"], 1, "not found");
    denver.refuses(&["policy", "publish", "policy_begin", "--policy", "X"], 2, "policy_start");
}

#[test]
fn events_are_added_listed_edited_and_cancelled() {
    let denver = Office::start();
    let add =
        ["event", "add", "--title", "Retreat", "--start", "2024-05-06", "--calendar", "Denver"];
    let uid = denver.says_json(&add)["uid"].as_str().unwrap().to_owned();
    let call =
        r#"{"uid":"call/1","title":"Call","start":"2024-04-01T09:00:00","status":"tentative"}"#;
    let (status, _, _) = denver.call(&["event", "add", "--json-event", "-"], call);
    assert_eq!(status, 0);
    let list = denver.says(&["event", "list"]);
    let expected = format!(
        "DATE              TITLE    STATUS     UID\n\
         2024-04-01 09:00  Call     tentative  call/1\n\
         2024-05-06        Retreat  confirmed  {uid}\n"
    );
    assert_eq!(list, expected);
    assert_eq!(denver.says(&["event", "list", "--from", "2024-06-01"]), "no events\n");

    let etag = denver.says_json(&["event", "show", "call/1"])["etag"].as_str().unwrap().to_owned();
    let edit = ["event", "edit", "call/1", "locations/1/name=Room 2", "status=null"];
    denver.says(&[&edit[..], &["--if-match", &etag]].concat());
    let call = denver.says_json(&["event", "show", "call/1"])["event"].clone();
    assert_eq!(call["locations"], json!({ "1": { "name": "Room 2" } }));
    assert_eq!(call.get("status"), None);
    denver.refuses(&["event", "edit", "call/1", "a=1", "--if-match", &etag], 1, "fetch it again");
    denver.refuses(&["event", "edit", "call/1", "a=1", "a/b=2"], 2, "set twice");

    let cancelled = denver.says_json(&["event", "cancel", "call/1"]);
    assert_eq!(cancelled["event"]["status"], "cancelled");
    denver.refuses(&["event", "show", "none"], 1, "fasti event list");
}

#[test]
fn each_time_of_a_series_is_told_as_it_has_it() {
    let denver = Office::start();
    let series = json!({
        "uid": "round", "title": "Round", "start": "2024-04-01T09:00:00", "duration": "PT1H",
        "recurrenceRules": [{ "@type": "RecurrenceRule", "frequency": "daily", "count": 3 }],
        "recurrenceOverrides": { "2024-04-02T09:00:00": { "title": "Outside", "start": "2024-04-02T10:00:00" } },
    });
    assert_eq!(denver.call(&["event", "add", "--json-event", "-"], &series.to_string()).0, 0);
    let range = ["--from", "2024-04-01", "--to", "2024-04-30"];
    assert_eq!(
        denver.says(&[&["event", "list"], &range[..]].concat()),
        "DATE              TITLE    STATUS     UID\n\
         2024-04-01 09:00  Round    confirmed  round\n\
         2024-04-02 10:00  Outside  confirmed  round\n\
         2024-04-03 09:00  Round    confirmed  round\n"
    );
    let agenda = denver.says_json(&[&["agenda", "--time-zone", "UTC"], &range[..]].concat());
    let last = &agenda["occurrences"][2];
    assert_eq!(
        (&last["event"]["title"], &last["event"]["start"]),
        (&json!("Round"), &last["start"])
    );
    assert_eq!(last["event"].get("recurrenceRules"), None);
}

#[test]
fn long_lists_are_read_page_by_page() {
    let denver = Office::start();
    let policy = |n| {
        let payload = json!({ "policy_id": format!("P{n}"), "start_date": "2024-04-01" });
        json!({ "type": "policy_start", "payload": payload })
    };
    let batch: Value = (0..1001).map(policy).collect();
    ureq::post(format!("http://{}/v1/publish", denver.node.address))
        .header("authorization", format!("Bearer {}", TestNode::TOKEN))
        .header("content-type", "application/json")
        .send(batch.to_string())
        .unwrap();
    assert_eq!(denver.says_json(&["event", "list"])["events"].as_array().unwrap().len(), 1001);
}

#[test]
fn the_network_is_shown() {
    let denver = Office::start();
    let status = denver.says_json(&["status"]);
    assert_eq!(status["frontier"].as_str().unwrap().len(), 64);
    for field in ["office", "network", "events", "peers", "conflicts"] {
        assert!(!status[field].is_null(), "{field}");
    }
    for field in ["office", "connected", "acknowledged", "behind", "last_seen"] {
        assert!(status["members"][0].get(field).is_some(), "{field}");
    }
    assert_eq!(status["deliveries"], json!({ "pending": 0, "dead": 0 }));
    let status = denver.says(&["status"]);
    assert!(status.starts_with("Denver\n  office"), "{status}");
    assert!(status.contains("0 pending, 0 dead"), "{status}");
    let members = denver.says(&["member", "list"]);
    assert!(status.ends_with(&members));
    let boston = members.lines().find(|it| it.contains("Boston")).unwrap();
    for word in ["office", "offline", "6 behind", "unknown"] {
        assert!(boston.contains(word), "{boston}");
    }
}

#[test]
fn a_ticket_is_all_that_an_invitation_prints() {
    let denver = Office::start();
    let ticket =
        denver.says(&["member", "invite", "--office", "Reno", "--role", "admin", "--ttl", "1h"]);
    assert_eq!(ticket.lines().count(), 1);
    assert_eq!(Ticket::from_text(&ticket).unwrap().name, "Reno");
    denver.node.fail_next(CommandError::NotAllowed("only admins invite; ask Denver".into()));
    denver.refuses(&["member", "invite", "--office", "Boston"], 1, "ask Denver");
}

#[test]
fn nobody_is_removed_without_being_asked_for_it() {
    let denver = Office::start();
    denver.refuses(&["member", "remove", "Boston"], 2, "add --yes");
    assert!(denver.says(&["member", "remove", "Boston", "--yes"]).contains("no longer a member"));
}

#[test]
fn links_lead_to_where_others_find_the_node() {
    let denver = Office::start();
    assert!(denver.says(&["login"]).starts_with(&(public_origin() + "/#/login/")));
    let feed = denver.says(&["feed", "add", "default"]);
    assert!(feed.starts_with(&(public_origin() + "/feeds/default.ics")), "{feed}");
}

#[test]
fn programs_are_told_of_errors_in_json() {
    let denver = Office::start();
    let told = |args: &[&str], status: i32| {
        let (found, out, err) = denver.call(&[args, &["--json"]].concat(), "");
        assert_eq!((found, out.as_str()), (status, ""), "{err}");
        serde_json::from_str::<Value>(&err).unwrap()
    };
    let refused = told(&["event", "show", "none"], 1);
    assert!(refused["error"].as_str().unwrap().contains("not found"), "{refused}");
    assert_eq!(refused["type"], "urn:fasti:problem:unknown-event");
    assert_eq!((&refused["status"], &refused["causes"]), (&json!(404), &json!([])));
    let misspelt = told(&["event", "lsit"], 2);
    assert!(misspelt["error"].as_str().unwrap().contains("'list'"), "{misspelt}");
}

#[test]
fn an_import_stops_on_a_full_disk_and_names_what_it_cannot_read() {
    let denver = Office::start();
    let event = |n: usize| {
        format!(
            "BEGIN:VEVENT\r\nUID:e{n}\r\nDTSTART:20240401T090000Z\r\nSUMMARY:E\r\nEND:VEVENT\r\n"
        )
    };
    let events: String = (0..9).map(event).collect();
    let file = denver.dir.path().join("old.ics");
    let name = file.to_str().unwrap();
    let import = ["event", "import", name];
    std::fs::write(&file, format!("BEGIN:VCALENDAR\r\n{events}END:VCALENDAR\r\n")).unwrap();
    // It is the third that finds no room.
    let full = || CommandError::Storage("no space left on device".into());
    denver.node.fail_write_after(2, full());
    (3..9).for_each(|_| denver.node.fail_write_after(0, full()));
    denver.refuses(&import, 1, "after 2 events; fix the error, then import the file again");
    assert_eq!(denver.says_json(&["event", "list"])["events"].as_array().unwrap().len(), 2);
    denver.node.mend();
    assert_eq!(denver.says(&import), "9 events imported: 7 new, 2 existing\n");

    let busy = "BEGIN:VFREEBUSY\r\nUID:j\r\nEND:VFREEBUSY\r\n";
    std::fs::write(&file, format!("BEGIN:VCALENDAR\r\n{events}{busy}END:VCALENDAR\r\n")).unwrap();
    let (status, out, err) = denver.call(&import, "");
    assert_eq!((status, out.as_str()), (1, "9 events imported: 0 new, 9 existing\n"));
    assert!(err.contains(":47: skipped VFREEBUSY") && err.contains(", listed above"), "{err}");
}

#[test]
fn a_conflict_is_shown_and_decided() {
    let denver = Office::start();
    assert_eq!(denver.says(&["conflicts"]), "no conflicts to resolve\n");
    denver.says(&["policy", "publish", "policy_start", "--policy", "A", "--start", "2024-04-01"]);
    let mut boston = denver.node.boston();
    denver.says(&["event", "edit", "policy-A", "title=One"]);
    boston.patch("policy-A", &json!({ "title": "Two\u{1b}[2J" }));
    let id = denver.says_json(&["conflicts"])["conflicts"][0]["id"].as_str().unwrap().to_owned();
    let conflicts = denver.says(&["conflicts"]);
    assert!(
        conflicts.contains("--keep One  Denver") && conflicts.contains("Boston"),
        "{conflicts}"
    );
    let decide = format!("resolve: fasti conflicts resolve {id}, with one of\n");
    assert!(conflicts.contains(&decide), "{conflicts}");
    assert!(!conflicts.contains('\u{1b}'), "{conflicts}");
    denver.says(&["conflicts", "resolve", &id, "--keep", "Two"]);
    assert_eq!(denver.says_json(&["event", "show", "policy-A"])["event"]["title"], "Two");
    denver.refuses(&["conflicts", "resolve", &id, "--keep", "Two"], 1, "fasti conflicts");
}

#[test]
fn without_a_node_a_call_says_how_to_start_one() {
    let mut denver = Office::start();
    denver.node.stop();
    denver.refuses(&["status"], 1, "start it: fasti run --dir");
    NodeFile::remove(denver.dir.path()).unwrap();
    denver.refuses(&["status"], 1, "start it: fasti run --dir");
    denver.refuses(&["status", "--nonsense"], 2, "--nonsense");
}

#[test]
fn another_nodes_token_is_refused_with_a_hint() {
    let denver = Office::start();
    let mut node = NodeFile::read(denver.dir.path()).unwrap();
    node.token = "old".into();
    node.write(denver.dir.path()).unwrap();
    denver.refuses(&["status"], 1, "node.json");
}

#[test]
fn a_backup_that_breaks_off_leaves_no_file_and_nothing_of_what_was_there() {
    let office = Office::start();
    office.says(&["init", "--office", "Denver"]);
    let file = office.dir.path().join("kept");
    let path = file.to_str().unwrap();
    std::fs::write(&file, "the one before").unwrap();
    // A whole one, as the running node would give it: that of the folder, without the key at its end.
    let node = office.dir.path().join("node.json");
    let running = std::fs::read(&node).unwrap();
    std::fs::remove_file(&node).unwrap();
    let whole = office.dir.path().join("whole");
    office.says(&["backup", whole.to_str().unwrap()]);
    let whole = std::fs::read(whole).unwrap();
    std::fs::write(&node, running).unwrap();
    let names = || {
        let names = std::fs::read_dir(office.dir.path()).unwrap();
        names.map(|name| name.unwrap().file_name()).collect::<std::collections::BTreeSet<_>>()
    };
    let before = names();
    let half = || Ok(whole[..whole.len() / 2].to_vec());
    let cut = || Err(std::io::Error::other("the disk is gone"));
    let zeros = || Ok(vec![0; whole.len()]);
    let otherwise = || Ok(b"<html>a proxy has something to say</html>".to_vec());
    for (pieces, words) in [
        (vec![half(), cut()], "disconnected"),
        // Ended in good order, as far as HTTP can tell.
        (vec![half()], "truncated"),
        (vec![half(), zeros()], "damaged"),
        (vec![otherwise()], "not a Fasti backup"),
        (vec![cut()], "the disk is gone"),
        (vec![], "stopping"),
    ] {
        office.node.set_backup(pieces);
        let (status, out, err) = office.call(&["backup", path, "--force"], "");
        assert_eq!((status, out.as_str()), (1, ""), "{err}");
        assert!(err.contains("the backup failed") && err.contains(words), "{words}: {err}");
        assert_eq!(std::fs::read(&file).unwrap(), b"the one before");
        assert_eq!(names(), before, "{words}");
    }
}
