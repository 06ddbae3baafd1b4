//! What is private at one office, with real nodes: no byte of it is in another one's folder, backup, feed or deliveries.
#![allow(missing_docs, clippy::unwrap_used)]

use std::fs;

use fasti_tests::{Cluster, Dav, fasti, has, says, wait_for};
use serde_json::json;

const WORD: &str = "Kim's operation on the left knee";

#[test]
fn others_have_no_word_of_what_is_private() {
    let mut cluster = Cluster::of(&fasti(), &["Denver", "Boston"]).unwrap();
    let [denver, boston] = [0, 1].map(|at| cluster.nodes[at].dir().to_owned());
    let told = ["denver", "boston"].map(|name| cluster.root().join(format!("told-{name}")));
    for (dir, told) in [&denver, &boston].into_iter().zip(&told) {
        fs::create_dir(told).unwrap();
        let url = format!("file://{}", told.display());
        says(dir, &["system", "add", "Files", &url, "--option", "private=true"]);
    }

    let event = |uid: &str, more: serde_json::Value| {
        let mut event = json!({
            "uid": uid, "title": WORD, "start": "2030-04-01T09:00:00", "duration": "PT1H", "description": WORD,
        });
        event.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
        event
    };
    let api = cluster.nodes[0].api();
    api.send("PATCH", "/v1/calendars/doctors", &json!({ "privacy": "secret" })).unwrap();
    api.send("POST", "/v1/events", &event("busy", json!({ "privacy": "private" }))).unwrap();
    api.send("POST", "/v1/events", &event("ours", json!({ "privacy": "secret" }))).unwrap();
    let of_calendar = event("there", json!({ "fasti:calendar": "doctors" }));
    api.send("POST", "/v1/events", &of_calendar).unwrap();
    // As calendar apps and files say it.
    let ical = |class: &str| {
        format!(
            "BEGIN:VCALENDAR\r\nVERSION:2.0\r\nPRODID:-//test\r\nBEGIN:VEVENT\r\nUID:ical-{class}\r\nDTSTAMP:20300101T000000Z\r\n\
             DTSTART:20300402T090000Z\r\nDTEND:20300402T100000Z\r\nCLASS:{class}\r\nSUMMARY:{WORD}\r\nX-NOTE:{WORD}\r\nEND:VEVENT\r\nEND:VCALENDAR\r\n"
        )
    };
    let calendar = [("content-type", "text/calendar")];
    let path = "/dav/calendars/default/ical-PRIVATE.ics";
    let saved = api.ask("PUT", path, &calendar, &ical("PRIVATE")).unwrap();
    assert_eq!(saved.status, 201, "{}", saved.body);
    let file = cluster.root().join("kim.ics");
    fs::write(&file, ical("CONFIDENTIAL")).unwrap();
    says(&denver, &["event", "import", file.to_str().unwrap(), "--whole-office"]);
    // Something that everybody hears of, after all that.
    api.send(
        "POST",
        "/v1/events",
        &json!({ "uid": "all", "title": "For all", "start": "2030-04-03T09:00:00" }),
    )
    .unwrap();
    cluster.wait_until_equal().unwrap();
    wait_for("the deliveries", || {
        Ok(has(&told[1], "For all") && has(&told[0], "For all") && has(&told[0], WORD))
    })
    .unwrap();

    let seen = cluster.nodes[1].api().get("/v1/events/busy").unwrap();
    assert_eq!((&seen["title"], &seen["privacy"]), (&json!("Busy"), &json!("private")));
    let listed = cluster.nodes[1].api().get("/v1/events").unwrap();
    assert_eq!(listed["events"].as_array().unwrap().len(), 3, "{listed}");
    assert!(!has(&boston, WORD) && !has(&told[1], WORD));
    assert!(has(&denver, WORD) && has(&told[0], WORD), "its own people and systems have it");

    // Whoever has the address of a feed, here too, is told what other offices are.
    for node in &cluster.nodes {
        let feed = node.api().send("POST", "/v1/feeds", &json!({ "calendar": "default" })).unwrap();
        let url = format!("{}{}", node.api().address().0, feed["path"].as_str().unwrap());
        let text = ureq::get(url).call().unwrap().body_mut().read_to_string().unwrap();
        assert!(text.contains("Busy") && !text.contains(WORD), "{text}");
    }

    // Its own backup has it, and no other one.
    for (dir, is_there) in [(&denver, true), (&boston, false)] {
        let backup = cluster.root().join("backup");
        let again = cluster.root().join("again");
        says(dir, &["backup", backup.to_str().unwrap()]);
        says(&again, &["restore", backup.to_str().unwrap()]);
        assert_eq!(has(&again, WORD), is_there);
        fs::remove_file(backup).unwrap();
        fs::remove_dir_all(again).unwrap();
    }
    cluster.nodes[0].stop().unwrap();
    cluster.nodes[0].start().unwrap();
    let here = cluster.nodes[0].api().get("/v1/events/ours").unwrap();
    assert_eq!(here["title"], WORD);
}

#[test]
fn a_private_occurrence_of_a_public_series_stays_at_its_office() {
    let cluster = Cluster::of(&fasti(), &["Denver", "Boston"]).unwrap();
    let [denver, boston] = &cluster.nodes[..] else { unreachable!() };
    let delivered = tempfile::tempdir().unwrap();
    says(
        boston.dir(),
        &["system", "add", "Files", &format!("file://{}", delivered.path().display())],
    );
    let series = |uid: &str, occurrence: &str| {
        format!(
            "BEGIN:VCALENDAR\nVERSION:2.0\nPRODID:-//test\nBEGIN:VEVENT\nUID:{uid}\nDTSTART:20300401T090000Z\n\
             RRULE:FREQ=WEEKLY\nSUMMARY:Weekly\nEND:VEVENT\nBEGIN:VEVENT\nUID:{uid}\nRECURRENCE-ID:20300408T090000Z\n\
             DTSTART:20300408T100000Z\n{occurrence}\nEND:VEVENT\nEND:VCALENDAR\n"
        )
        .replace('\n', "\r\n")
    };
    let marked = |uid: &str, class: &str| {
        series(uid, &format!("CLASS:{class}\nSUMMARY:{WORD}\nX-NOTE:{WORD}"))
    };
    let ann = Dav::of(denver, "ann").unwrap();
    for class in ["PRIVATE", "CONFIDENTIAL", "X-UNKNOWN"] {
        let name = format!("{class}.ics");
        // A series that is already shared refuses a confidential occurrence.
        if class != "CONFIDENTIAL" {
            ann.write(&name, &series(class, "SUMMARY:Later")).unwrap();
        }
        ann.write(&name, &marked(class, class)).unwrap();
        assert_eq!(ann.request("GET", &name, &[], "").unwrap().count(WORD), 2);
    }
    ann.write("shared.ics", &series("shared", "SUMMARY:Later")).unwrap();
    assert!(ann.write("shared.ics", &marked("shared", "CONFIDENTIAL")).is_err());
    let file = cluster.root().join("series.ics");
    fs::write(&file, marked("file", "PRIVATE").replace("Weekly", "Imported")).unwrap();
    says(denver.dir(), &["event", "import", file.to_str().unwrap(), "--whole-office"]);
    let mut event = json!({
        "start": "2030-04-01T09:00:00", "recurrenceRules": [{"frequency": "weekly"}],
        "recurrenceOverrides": {"2030-04-08T09:00:00": {"title": WORD}},
    });
    // The form in which Fasti 0.1 stored the mark.
    let mut stored = event.clone();
    stored["fasti:icalendar"] = json!({"2030-04-08T09:00:00#CLASS": [["CLASS:PRIVATE"], []]});
    denver.api().send("POST", "/v1/events", &stored).unwrap();
    event["recurrenceOverrides"]["2030-04-08T09:00:00"]["privacy"] = json!("private");
    for _ in 0..2 {
        let written = denver.api().send("PUT", "/v1/events/json", &event).unwrap();
        assert!(written["warnings"][0].as_str().unwrap().contains("whole series"));
    }

    // Removing the mark makes the series public again, and another office cannot set one.
    ann.write("PRIVATE.ics", &series("PRIVATE", "SUMMARY:For all")).unwrap();
    wait_for("the delivery", || Ok(has(delivered.path(), "For all"))).unwrap();
    let bob = Dav::of(boston, "bob").unwrap();
    assert!(bob.write("PRIVATE.ics", &marked("PRIVATE", "PRIVATE")).is_err());
    cluster.wait_until_equal().unwrap();
    assert_eq!(denver.api().get("/v1/events/PRIVATE").unwrap()["title"], "Weekly");
    assert_eq!(boston.api().get("/v1/events/shared").unwrap()["title"], "Weekly");

    assert!(!has(boston.dir(), WORD) && !has(delivered.path(), WORD));
    assert!(!boston.api().text("/v1/events?include_private=true").unwrap().contains(WORD));
    for node in &cluster.nodes {
        let feed = node.api().send("POST", "/v1/feeds", &json!({"calendar": "default"})).unwrap();
        let text = node.api().text(feed["path"].as_str().unwrap()).unwrap();
        assert!(text.contains("Busy") && !text.contains(WORD), "{text}");
    }
}
