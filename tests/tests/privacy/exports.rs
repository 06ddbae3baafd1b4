//! Records as an officer lists, reads and hands them over on the command line.
#![allow(missing_docs, clippy::unwrap_used)]

use fasti_tests::{Cluster, fasti, refuses, says, wait_for, warns};
use serde_json::json;

#[test]
fn an_export_shows_rooms_omits_private_text_and_imports_as_no_edit() {
    let cluster = Cluster::of(&fasti(), &["Core", "Denver"]).unwrap();
    let ([core, denver], api) = ([0, 1].map(|at| cluster.nodes[at].dir()), cluster.nodes[0].api());
    api.send("PATCH", "/v1/calendars/hr", &json!({ "title": "HR", "privacy": "private" })).unwrap();
    for (uid, calendar, privacy) in [
        ("open", "council", "public"),
        ("private", "council", "private"),
        ("secret", "council", "secret"),
        ("case", "hr", "public"),
    ] {
        let event = json!({
            "title": format!("Text of {uid}"), "start": "2090-04-01T09:00:00", "timeZone": "UTC", "duration": "PT1H",
            "fasti:calendar": calendar, "privacy": privacy,
        });
        api.send("PUT", &format!("/v1/events/{uid}"), &event).unwrap();
    }
    says(core, &["resource", "add", "Hall"]);
    says(core, &["booking", "add", "Hall", "--event", "open"]);
    cluster.wait_until_equal().unwrap();

    for (flags, count) in [(&[][..], 4), (&["--output", "-"], 4), (&["--calendar", "council"], 3)] {
        let text = says(core, &[&["event", "export", "--include-private"], flags].concat());
        assert_eq!(text.matches("Text of").count(), count, "{flags:?}");
    }
    let file = cluster.root().join("export.ics");
    for (dir, flags) in [(core, &[][..]), (core, &["--omit-private"]), (denver, &[])] {
        let text = says(dir, &[&["event", "export"], flags].concat());
        assert_eq!(text.matches("Text of").count(), 1, "{text}");
        assert!(text.contains("\nLOCATION:Hall\r") && !text.contains("booked"), "{text}");
        std::fs::write(&file, text).unwrap();
        let output = fasti().says(dir, &["event", "import", file.to_str().unwrap()]).unwrap().out;
        assert!(output.contains(" 0 new") && !output.contains("change"), "{output}");
    }
    cluster.wait_until_equal().unwrap();
    assert_eq!(api.get("/v1/events/open/history").unwrap()["edits"].as_array().unwrap().len(), 1);
}

#[test]
fn another_office_lists_local_times_and_reads_earlier_text() {
    let cluster = Cluster::of(&fasti(), &["Core", "Berlin"]).unwrap();
    let (core, api) = (cluster.nodes[0].dir(), cluster.nodes[1].api());
    for (uid, start, zone) in [
        ("local", "2090-01-05T09:00:00", "America/New_York"),
        ("call", "2090-01-05T11:00:00", "Europe/Berlin"),
        ("late", "2090-01-06T03:00:00", "Europe/Berlin"),
    ] {
        let event =
            json!({ "title": uid, "start": start, "timeZone": zone, "description": "Old text" });
        api.send("PUT", &format!("/v1/events/{uid}"), &event).unwrap();
    }
    api.send("PATCH", "/v1/events/call", &json!({ "description": "New text" })).unwrap();
    cluster.wait_until_equal().unwrap();
    for range in [&[][..], &["--from", "2090-01-05", "--to", "2090-01-05"]] {
        assert_eq!(
            fasti()
                .with_env("TZ", "America/New_York")
                .prints(core, &[&["event", "list"], range].concat()),
            "DATE              TITLE  STATUS     UID\n\
             2090-01-05 05:00  call   confirmed  call\n\
             2090-01-05 09:00  local  confirmed  local\n\
             2090-01-05 21:00  late   confirmed  late\n\
             times in America/New_York\n"
        );
    }

    let first = api.get("/v1/events/call/history").unwrap()["edits"][0]["entry"].take();
    let show = ["event", "show", "call", "--as-of", first.as_str().unwrap()];
    assert!(says(core, &show).contains("Old text"));
    says(core, &["event", "erase", "call", "--past", "--yes"]);
    refuses(core, &show, "erased");
}

#[test]
fn a_running_list_brings_back_nothing_that_retention_destroyed() {
    let cluster = Cluster::of(&fasti(), &["Core", "Denver"]).unwrap();
    let ([core, denver], api) = ([0, 1].map(|at| cluster.nodes[at].dir()), cluster.nodes[0].api());
    let [events, policies] = [
        ("list.csv", "UID,Title,Date,Sensitivity\n7,Old,2005-03-01,\n,Old too,2005-03-02,\n,Old case,2005-03-03,Confidential\n8,New,2090-03-01,"),
        ("register.csv", "ID,Title,Start,End\nA,Old,2004-01-05,2005-03-01\nB,New,2020-01-06,"),
    ]
    .map(|(name, text)| {
        let file = cluster.root().join(name);
        std::fs::write(&file, text).unwrap();
        file.display().to_string()
    });
    let imports: [&[&str]; 2] =
        [&["event", "import", &events, "--whole-office"], &["policy", "import", &policies]];
    for import in imports {
        says(core, import);
    }
    for calendar in ["default", "policies"] {
        says(core, &["retention", calendar, "7y", "--yes"]);
    }
    let has_old = || api.get("/v1/events").unwrap().to_string().contains("Old");
    wait_for("the expiry", || Ok(!has_old())).unwrap();
    cluster.wait_until_equal().unwrap();
    for dir in [core, denver] {
        assert!(
            warns(dir, imports[0], "retention period").ends_with("0 new, 1 existing; 3 skipped\n")
        );
        assert!(warns(dir, imports[1], "destroyed").ends_with("0 new, 1 existing; 1 skipped\n"));
    }
    says(core, &["retention", "default", "forever", "--yes"]);
    assert!(warns(core, imports[0], "destroyed").ends_with("; 3 skipped\n"));
    cluster.wait_until_equal().unwrap();
    assert!(!has_old());
    let overwrite = [imports[0], &["--overwrite"]].concat();
    let refused = fasti().says(core, &overwrite).unwrap();
    assert!(refused.status != 0 && refused.err.contains("brings it back"), "{refused:?}");
    assert!(!has_old());
    assert!(says(core, &[&overwrite[..], &["--yes"]].concat()).ends_with("3 new, 1 existing\n"));
}

#[test]
fn no_line_break_in_a_name_or_title_starts_a_line() {
    const BREAKS: [char; 7] = ['\n', '\r', '\u{b}', '\u{c}', '\u{85}', '\u{2028}', '\u{2029}'];
    let cluster = Cluster::found(&fasti(), "Core").unwrap();
    let (dir, api) = (cluster.nodes[0].dir(), cluster.nodes[0].api());
    let title = String::from_iter(BREAKS.map(|character| format!("ann{character}FORGED ")));
    // Names cannot have control characters.
    let name = "x\u{2028}FORGED\u{2029}FORGED";
    let payload =
        json!({ "policy_id": name, "title": title, "start_date": "2090-01-05", "note": title });
    api.send("POST", "/v1/publish", &json!({ "type": "policy_start", "payload": payload }))
        .unwrap();
    let event = json!({
        "uid": name, "title": title, "description": title, "start": "2090-01-05T09:00:00", "timeZone": "UTC",
        "duration": "PT1H", "locations": { "1": { "name": title } },
    });
    api.send("POST", "/v1/events", &event).unwrap();
    says(dir, &["policy", "four-eyes", "off"]);
    let range = ["--from", "2090-01-05", "--to", "2090-01-06"];
    for args in [
        &["resource", "add", name][..],
        &["booking", "add", name, "--event", name],
        &["policy", "approve", name],
        &["report"],
        &["report", "--person", "ann"],
        &["status", "--policy", name],
        &["policy", "list"],
        &["policy", "show", name],
        &["event", "list"],
        &["event", "list", "--json"],
        &["event", "show", name],
        &["event", "history", name],
        &["event", "erase", name, "--dry-run"],
        &["retention", "--event", name, "--hold", name],
        &["event", "erase", name, "--yes"],
        &[&["agenda"], &range[..]].concat(),
        &["audit"],
    ] {
        let said = fasti().says(dir, args).unwrap();
        let text = said.out + &said.err;
        assert!(text.contains("FORGED") || args.contains(&"history"), "{args:?}: {text}");
        // A policy's paragraphs and a report's wrapped lines are indented further than any line of Fasti's.
        let is_forged = |line: &str| {
            line.find("FORGED").is_some_and(|at| at < 4 && line[..at].trim().is_empty())
        };
        assert!(!text.split(BREAKS).any(is_forged), "{args:?}: {text}");
    }
}
