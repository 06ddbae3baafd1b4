//! An event that Fasti accepts reaches a strict server, however its app wrote it.

use std::collections::BTreeMap;

use fasti_tests::{Cluster, Dav, Radicale, fasti};
use serde_json::{Value, json};

use crate::calendar_sync::{OFTEN, becomes, conflicts, delivers_all, event, tmp, write};

const STARTS: [&str; 4] = [
    "DTSTART:20360310T160000Z",
    "DTSTART;TZID=America/Denver:20360310T160000",
    "DTSTART:20360310T160000",
    "DTSTART;VALUE=DATE:20360310",
];

/// Each is combined with every start.
const SCHEDULES: [&str; 12] = [
    "RRULE:FREQ=WEEKLY;UNTIL=20360301T000000Z",
    "RRULE:FREQ=WEEKLY;UNTIL=20360301",
    "RRULE:FREQ=WEEKLY;UNTIL=20360310",
    "RRULE:FREQ=WEEKLY;COUNT=2;",
    "RRULE:FREQ=WEEKLY; COUNT=2;X-APP=1",
    "RRULE:RSCALE=GREGORIAN;FREQ=WEEKLY;COUNT=2;BYDAY=MO, TU",
    "RRULE:FREQ=MONTHLY;BYDAY=MO;BYSETPOS=0",
    "RRULE:FREQ=WEEKLY;COUNT=3\nEXDATE:20360317",
    "RRULE:FREQ=WEEKLY;COUNT=3\nEXDATE:",
    "DTEND:20360311T170000Z\nDURATION:PT1H",
    "DTEND;VALUE=DATE:20360312",
    "DTSTART:20360311T160000Z",
];

const DETAILS: [&str; 10] = [
    "SUMMARY:Again",
    "URL:https://example.org/a\nURL:https://example.org/b",
    "DTSTAMP:20360310",
    "CREATED:0000\nLAST-MODIFIED:never",
    "X_APP.STATE:1",
    "X-APP;STATE=\"a:1\"b:2",
    "RECURRENCE-ID:none",
    "BEGIN:VALARM\nACTION:DISPLAY\nTRIGGER:soon\nEND:VALARM",
    "RDATE;VALUE=PERIOD:20360401T160000Z/PT2H",
    "RRULE:FREQ=WEEKLY;BYMONTH=5L",
];

/// JSCalendar that RFC 8984 or Fasti allows.
fn patches() -> Vec<Value> {
    let rule = |rule: Value| json!({ "recurrenceRules": [rule] });
    let exception = |day: &str, patch: Value| {
        json!({
            "recurrenceRules": [{ "frequency": "weekly", "count": 3 }],
            "recurrenceOverrides": { format!("2036-03-{day}T16:00:00"): patch },
        })
    };
    let owner = |name: &str| json!({ "sendTo": { "imip": format!("mailto:{name}@example.org") }, "roles": { "owner": true } });
    vec![
        rule(json!({ "frequency": "weekly", "until": "2036-03-01T00:00:00" })),
        rule(json!({ "frequency": "weekly", "count": 2, "rscale": "gregorian", "skip": "omit" })),
        exception("17", json!({ "duration": "PT2H" })),
        exception("19", json!({ "duration": "PT2H" })),
        exception("17", json!({ "duration": "PT1.5S", "title": "Longer" })),
        json!({ "duration": "PT1.5S" }),
        json!({ "alerts": { "1": { "trigger": { "offset": "soon" } } } }),
        json!({ "participants": { "1": owner("ann"), "2": owner("bob") } }),
    ]
}

#[test]
#[ignore = "needs packages from PyPI: .ci/test has them"]
fn every_accepted_event_reaches_radicale_with_its_occurrences() {
    let home = tempfile::tempdir().unwrap();
    let radicale = Radicale::start(home.path(), tmp()).unwrap();
    let [denver, reader] = ["Denver", "Reader"].map(|name| Cluster::found(&fasti(), name).unwrap());
    let (node, reader) = (&denver.nodes[0], &reader.nodes[0]);
    let user = json!({ "name": "ann", "role": "editor" });
    let added = node.api().send("POST", "/v1/users", &user).unwrap();
    let base = format!("{}/dav/calendars/default/", node.api().address().0);
    let app = Dav::new(&base, "ann", added["password"].as_str().unwrap());

    let schedules =
        STARTS.iter().flat_map(|start| SCHEDULES.map(|rest| format!("{start}\n{rest}")));
    let mut uids = Vec::new();
    for lines in schedules.chain(DETAILS.map(|rest| format!("{}\n{rest}", STARTS[0]))) {
        let uid = format!("app-{}", uids.len());
        let text = format!(
            "BEGIN:VCALENDAR\nVERSION:2.0\nBEGIN:VEVENT\nUID:{uid}\nSUMMARY:Round\n{lines}\nEND:VEVENT\nEND:VCALENDAR\n"
        );
        app.write(&format!("{uid}.ics"), &text).unwrap();
        uids.push(uid);
    }
    for mut patch in patches() {
        let uid = format!("api-{}", uids.len());
        (patch["title"], patch["start"]) = (json!("Round"), json!("2036-03-10T16:00:00"));
        patch["timeZone"] = json!("America/Denver");
        write(node, "PUT", &uid, patch);
        uids.push(uid);
    }
    let stored = || Vec::from_iter(uids.iter().map(|uid| event(node, uid)));
    let before = stored();
    let add = ["system", "add", "Calendar", &radicale.target(), "--from", "beginning"];
    node.call(&[&add[..], &OFTEN].concat()).unwrap();
    delivers_all(node);

    // Another network reads the copies, so it has only what the server stored.
    let occurrences = |node: &fasti_tests::Node| {
        let path = "/v1/events?expand=true&from=2036-03-01&to=2036-05-01&limit=1000";
        let mut found: BTreeMap<String, Vec<Value>> = BTreeMap::new();
        for one in node.api().get(path).unwrap()["occurrences"].as_array().unwrap() {
            found.entry(one["uid"].to_string()).or_default().push(one["start"].clone());
        }
        found
    };
    let expected = occurrences(node);
    assert_eq!(expected.len(), uids.len());
    reader.call(&[&add[..4], &OFTEN, &["--option", "direction=receive"]].concat()).unwrap();
    becomes(reader, || occurrences(reader), expected);

    // An edit of a rewritten copy changes nothing else.
    let copy = radicale.read("app-0.ics").unwrap().unwrap().1;
    radicale.write("app-0.ics", &copy.replace("SUMMARY:Round", "SUMMARY:Last round")).unwrap();
    becomes(node, || event(node, "app-0")["title"].take(), "Last round");
    delivers_all(node);
    let after = stored();
    assert_eq!(after[0]["recurrenceRules"], before[0]["recurrenceRules"]);
    assert_eq!(after[1..], before[1..]);
    assert_eq!(conflicts(node), [Value::Null; 0]);
}
