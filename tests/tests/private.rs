//! What is private at one office, with real nodes: no byte of it is in another one's folder, backup, feed or deliveries.
#![allow(missing_docs, clippy::unwrap_used)]

use std::fs;

use fasti_tests::{Cluster, fasti, has, says, wait_for};
use serde_json::json;

const WORD: &str = "Kim's operation on the left knee";

#[test]
fn others_have_no_word_of_what_is_private() {
    let mut cluster = Cluster::of(&fasti(), &["Denver", "Boston"]).unwrap();
    let [denver, boston] = [0, 1].map(|at| cluster.nodes[at].dir().to_owned());
    let told = ["denver", "boston"].map(|name| cluster.root().join(format!("told-{name}")));
    for (dir, told) in [&denver, &boston].into_iter().zip(&told) {
        fs::create_dir(told).unwrap();
        says(dir, &["system", "add", "Files", &format!("file://{}", told.display())]);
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
    says(&denver, &["event", "import", file.to_str().unwrap()]);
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
