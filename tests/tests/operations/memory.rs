//! Small requests that expand enormously are refused by a node under a memory cap, and commands stay within one too.
#![cfg(target_os = "linux")]
#![allow(clippy::unwrap_used)]

use fasti_tests::mocks::Responder;
use fasti_tests::{Cluster, Dav, Node, fasti, wait_for};
use rustix::process::{Pid, Resource, Rlimit, prlimit};
use serde_json::{Map, Value, json};

use super::network_document::with_memory_limit;
use crate::common::stall::{DATABASE_SYNCS, Stall};

/// A node that aborts if it allocates 400 MiB more than it has at startup.
fn capped_node() -> Cluster {
    // Otherwise the allocator reserves a gigabyte before the cap applies.
    let cluster =
        Cluster::of(&fasti().with_env("MIMALLOC_ARENA_RESERVE", "32MiB"), &["Denver"]).unwrap();
    let pid = cluster.nodes[0].pid().unwrap();
    let status = std::fs::read_to_string(format!("/proc/{pid}/status")).unwrap();
    let used = status.lines().find_map(|line| line.strip_prefix("VmData:")).unwrap();
    let cap =
        Some((used.trim_end_matches("kB").trim().parse::<u64>().unwrap() << 10) + (400 << 20));
    prlimit(Pid::from_raw(pid as i32), Resource::Data, Rlimit { current: cap, maximum: cap })
        .unwrap();
    cluster
}

fn post(node: &Node, path: &str, body: &str) -> (u16, String) {
    let response =
        node.api().ask("POST", path, &[("content-type", "application/json")], body).unwrap();
    (response.status, response.body.to_string())
}

fn hourly_series() -> Value {
    json!({
        "start": "2030-01-01T00:00:00", "timeZone": "Etc/UTC", "description": "x".repeat(56_000),
        "recurrenceRules": [{"frequency": "hourly", "count": 4990}],
    })
}

#[test]
fn a_caldav_expansion_is_bounded_by_bytes() {
    let cluster = capped_node();
    let node = &cluster.nodes[0];
    node.api().send("POST", "/v1/events", &hourly_series()).unwrap();
    let dav = Dav::of(node, "ann").unwrap();
    let expand = |end: &str, part: &str| {
        let query = format!(
            r#"<calendar-query xmlns="urn:ietf:params:xml:ns:caldav" xmlns:d="DAV:"><d:prop><calendar-data>{part}
            <expand start="20300101T000000Z" end="{end}T000000Z"/></calendar-data></d:prop>
            <filter><comp-filter name="VCALENDAR"/></filter></calendar-query>"#
        );
        dav.request("REPORT", "", &[("depth", "1"), ("content-type", "application/xml")], &query)
            .unwrap()
    };
    let refused = expand("20310101", "");
    assert_eq!((refused.count("HTTP/1.1 507"), refused.count("BEGIN:VEVENT")), (1, 0));
    assert_eq!(expand("20300102", "").count("BEGIN:VEVENT"), 24);
    let times =
        r#"<comp name="VCALENDAR"><comp name="VEVENT"><prop name="DTSTART"/></comp></comp>"#;
    assert_eq!(expand("20310101", times).count("BEGIN:VEVENT"), 4990);
}

/// Parsed, each of these events takes 15 kB, and all of them take more than the cap.
#[test]
fn commands_hold_one_page_of_events_at_a_time() {
    const EVENTS: usize = 8000;
    let cluster = Cluster::of(&fasti(), &["Denver"]).unwrap();
    let node = &cluster.nodes[0];
    let event = |number: usize| {
        json!({
            "uid": format!("e{number}"), "title": "Count", "start": "2036-04-01T09:00:00",
            "example.org:counts": vec![0; 200],
        })
    };
    for first in (0..EVENTS).step_by(500) {
        let batch: Value = (first..first + 500).map(event).collect();
        node.api().send("POST", "/v1/events", &batch).unwrap();
    }

    let limited =
        with_memory_limit(cluster.root(), 128 << 20).with_env("MIMALLOC_ARENA_RESERVE", "32MiB");
    let output = |verb: &str| limited.call(node.dir(), &["event", verb]).unwrap();
    assert_eq!(output("list").matches("Count").count(), EVENTS);
    assert_eq!(output("export").matches("BEGIN:VEVENT").count(), EVENTS);
    assert!(limited.call(node.dir(), &["event", "check"]).is_ok());
}

fn add_reader(node: &Node, name: &str) -> Dav {
    let api = node.api();
    let user = api.send("POST", "/v1/users", &json!({ "name": name, "role": "reader" })).unwrap();
    let (url, _) = api.address();
    Dav::new(&format!("{url}/dav/calendars/default/"), name, user["password"].as_str().unwrap())
}

#[test]
fn a_caldav_request_cannot_repeat_a_long_namespace() {
    let cluster = capped_node();
    let reader = add_reader(&cluster.nodes[0], "rita");
    let find = |namespace_bytes: usize, elements: usize| {
        let namespace = "n".repeat(namespace_bytes);
        let names = "<x:color/>".repeat(elements);
        let prop = format!(r#"<d:prop xmlns:x="urn:{namespace}">{names}</d:prop>"#);
        reader.ask("PROPFIND", "0", "d:propfind", &prop).unwrap().status
    };

    assert_eq!(find(100_000, 20_000), 400);
    assert_eq!(find(100_000, 100), 400);
    assert_eq!(find(100, 100), 207);
}

#[test]
fn expand_property_is_bounded_by_properties_and_bytes() {
    let cluster = capped_node();
    let node = &cluster.nodes[0];
    let event = json!({ "start": "2030-01-01T09:00:00", "description": "x".repeat(200_000) });
    node.api().send("PUT", "/v1/events/talk", &event).unwrap();
    let talk = add_reader(node, "rita").at("/dav/calendars/default/talk.ics");
    let expand = |inner: &str| talk.ask("REPORT", "0", "d:expand-property", inner).unwrap();
    let data = r#"<d:property name="calendar-data" namespace="urn:ietf:params:xml:ns:caldav"/>"#;
    let owner = |inner: &str| format!(r#"<d:property name="owner">{inner}</d:property>"#);
    let name = r#"<d:property name="displayname"/>"#;

    for request in [data.repeat(5000), owner(&name.repeat(30_000))] {
        let refused = expand(&request);
        assert_eq!((refused.status, refused.count("number-of-matches-within-limits")), (403, 1));
    }
    assert_eq!(expand(r#"<d:property name="a b"/>"#).status, 400);
    assert_eq!(expand(&owner(name)).element("d:displayname"), Some("rita"));
}

#[test]
fn a_free_busy_response_cannot_repeat_a_long_uid() {
    let cluster = capped_node();
    let rita = "rita@denver.example";
    let outbox = add_reader(&cluster.nodes[0], rita).at(&format!("/dav/principals/{rita}/outbox/"));
    let look_up = |uid: &str| {
        let attendees = format!("ATTENDEE:mailto:{rita}\n").repeat(100);
        let request = format!(
            "BEGIN:VCALENDAR\nMETHOD:REQUEST\nBEGIN:VFREEBUSY\nUID:{uid}\nDTSTART:20300101T000000Z\n\
             DTEND:20300102T000000Z\n{attendees}END:VFREEBUSY\nEND:VCALENDAR\n"
        );
        outbox.request("POST", "", &[("content-type", "text/calendar")], &request).unwrap()
    };

    let refused = look_up(&"&".repeat(2_000_000));
    assert_eq!((refused.status, refused.count("the UID line has more than")), (400, 1));
    assert_eq!(look_up("lookup").count("2.0;Success"), 100);
}

#[test]
fn a_series_cannot_repeat_its_text_without_bound() {
    let (cluster, mut series) = (capped_node(), hourly_series());
    let occurrence = |year| (format!("{year}-01-01T00:00:00"), json!({"title": "x"}));
    series["recurrenceOverrides"] = (2030..2530).map(occurrence).collect();
    let (status, problem) = post(&cluster.nodes[0], "/v1/events", &series.to_string());
    assert!(status == 422 && problem.contains("split the series"), "{status} {problem}");
}

#[test]
fn json_parsing_is_bounded_by_bytes() {
    let cluster = capped_node();
    let node = &cluster.nodes[0];
    for (path, item) in
        [("/v1/events", "0,"), ("/v1/publish", "[[[0]]],"), ("/v1/events", r#"{"\"":0},"#)]
    {
        let (status, problem) =
            post(node, path, &format!("[[{}0]]", item.repeat(8_000_000 / item.len())));
        assert!(status == 413 && problem.contains("too many JSON values"), "{status} {problem}");
    }
    // Flattening repeats the long name for every field inside it.
    let fields: Map<String, Value> =
        (0..450_000).map(|name| (name.to_string(), json!(0))).collect();
    let batch =
        json!([{"start": "2030-01-01T00:00:00", format!("x:{}", "y".repeat(1000)): fields}]);
    assert!(post(node, "/v1/events", &batch.to_string()).1.contains("at most 32768 fields"));
    // Punctuation inside strings costs nothing extra.
    let event = json!({"start": "2030-01-01T00:00:00", "description": "[{,:\"".repeat(15_000)});
    assert_eq!(post(node, "/v1/events", &json!(vec![event; 20]).to_string()).0, 201);
}

#[test]
fn an_event_with_too_many_attendees_is_refused_before_it_is_converted() {
    let cluster = capped_node();
    let attendees: String =
        (0..240_000).map(|number| format!("ATTENDEE:mailto:{number}@a.test\n")).collect();
    let file = format!(
        "BEGIN:VCALENDAR\nBEGIN:VEVENT\nUID:a\nDTSTART:20300101T090000Z\n{attendees}END:VEVENT\nEND:VCALENDAR\n"
    );
    let headers = [("content-type", "text/calendar")];
    let report =
        cluster.nodes[0].api().ask("POST", "/v1/import/events", &headers, &file).unwrap().body;
    assert!(report["problems"].to_string().contains("240002 lines"), "{report}");
}

/// Each of these takes more than a quarter of the cap while it waits for the core.
#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn concurrent_batches_share_one_budget() {
    let cluster = capped_node();
    let node = &cluster.nodes[0];
    let event =
        json!({ "start": "invalid", "x:text": "x".repeat(45_000), "x:list": vec![[[0]]; 1600] });
    let batch = json!(vec![event; 100]).to_string();
    std::thread::scope(|scope| {
        for _ in 0..16 {
            scope.spawn(|| {
                let (status, text) = post(node, "/v1/events", &batch);
                assert!([207, 503].contains(&status), "{status} {text}");
            });
        }
    });
    node.api().publish("A", "2030-01-01", "Still running").unwrap();
}

/// A batch or an import holds the whole budget while the disk hangs, until the others have waited for too long.
#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn requests_over_the_budget_are_told_to_retry() {
    let stall = Stall::of(DATABASE_SYNCS);
    let cluster = Cluster::found(&stall.program, "Core").unwrap();
    let api = cluster.nodes[0].api();
    let config = ureq::Agent::config_builder().http_status_as_error(false).proxy(None);
    let (agent, (url, token)) = (ureq::Agent::from(config.build()), api.address());
    let send = |uid: &str| {
        let (path, media_type, body) = if uid.starts_with("batch") {
            (
                "events",
                "application/json",
                json!([{ "uid": uid, "start": "2030-01-01T09:00:00" }]).to_string(),
            )
        } else {
            let event = format!("BEGIN:VEVENT\nUID:{uid}\nDTSTART:20300101T090000Z\nEND:VEVENT");
            ("import/events", "text/calendar", format!("BEGIN:VCALENDAR\n{event}\nEND:VCALENDAR\n"))
        };
        let request = agent.post(format!("{url}/v1/{path}")).content_type(media_type);
        request
            .header("authorization", format!("Bearer {token}"))
            .send(body + &" ".repeat(4 << 20))
            .unwrap()
    };
    let (sender, responses) = std::sync::mpsc::channel();
    let refused = std::thread::scope(|scope| {
        let _stalled = stall.begin();
        for uid in ["batch1", "import1", "batch2", "import2"] {
            let (send, sender) = (&send, &sender);
            scope.spawn(move || sender.send((uid, send(uid).into_parts().0)).unwrap());
        }
        [(); 3].map(|()| responses.recv_timeout(std::time::Duration::from_secs(120)).unwrap())
    });
    assert!(responses.recv().unwrap().1.status.is_success());
    for (uid, response) in refused {
        assert_eq!(response.status, 503);
        assert_eq!(response.headers["retry-after"], "5");
        assert!(api.event(uid).unwrap().is_none());
        assert!(send(uid).status().is_success());
        assert!(api.event(uid).unwrap().is_some());
    }
}

#[test]
fn overrides_cannot_drop_attendees_without_bound() {
    let cluster = capped_node();
    let event = |lines: String| {
        format!("BEGIN:VEVENT\nUID:a\nDTSTART:20300101T090000Z\n{lines}END:VEVENT\n")
    };
    let attendees: String =
        (0..4000).map(|number| format!("ATTENDEE:mailto:{number}@a.test\n")).collect();
    let mut file = event(attendees + "RRULE:FREQ=YEARLY\n");
    file.extend((2031..6031).map(|year| {
        event(format!("RECURRENCE-ID:{year}0101T090000Z\nATTENDEE:mailto:0@a.test\n"))
    }));
    let (headers, file) =
        ([("content-type", "text/calendar")], format!("BEGIN:VCALENDAR\n{file}END:VCALENDAR\n"));
    let report =
        cluster.nodes[0].api().ask("POST", "/v1/import/events", &headers, &file).unwrap().body;
    assert!(report["problems"].to_string().contains("the limit is 65536"), "{report}");
}

fn calendar(components: &str) -> String {
    format!("BEGIN:VCALENDAR\n{components}END:VCALENDAR\n")
}

fn talk(uid: &str, lines: &str) -> String {
    format!("BEGIN:VEVENT\nUID:{uid}\nDTSTART:20300101T090000Z\n{lines}\nEND:VEVENT\n")
}

/// A line whose parameters take a hundred times its size when it is parsed.
fn line_with_parameters(count: usize) -> String {
    format!("X-NOTE{}:x", ";A".repeat(count))
}

/// A calendar whose events each get a copy of one large time zone.
fn events_in_a_large_zone(count: usize) -> String {
    let name = "x".repeat(1_000_000);
    let zone = format!(
        "BEGIN:VTIMEZONE\nTZID:Plant\nBEGIN:STANDARD\nDTSTART:19700101T000000\nTZOFFSETFROM:+0100\n\
         TZOFFSETTO:+0100\nTZNAME:{name}\nEND:STANDARD\nEND:VTIMEZONE\n"
    );
    let event = |uid: usize| {
        format!("BEGIN:VEVENT\nUID:{uid}\nDTSTART;TZID=Plant:20300101T090000\nEND:VEVENT\n")
    };
    let events: String = (0..count).map(event).collect();
    calendar(&format!("{zone}{events}"))
}

#[test]
fn an_apps_icalendar_is_bounded_by_its_parameters_and_events() {
    let cluster = capped_node();
    let reader = add_reader(&cluster.nodes[0], "rita");
    let put = |text: &str| {
        reader.request("PUT", "talk.ics", &[("content-type", "text/calendar")], text).unwrap()
    };

    let parameters = put(&calendar(&talk("talk", &line_with_parameters(1_000_000))));
    assert_eq!((parameters.status, parameters.count("lines and parameters")), (403, 1));
    let many_events = put(&events_in_a_large_zone(2000));
    assert_eq!((many_events.status, many_events.count("expected one event")), (403, 1));

    let zone = calendar(&format!("{}\n", line_with_parameters(4_000_000)));
    let query = format!("<c:timezone>{zone}</c:timezone>");
    let report = reader.ask("REPORT", "1", "c:calendar-query", &query).unwrap();
    assert_eq!((report.status, report.count("one VTIMEZONE, in at most")), (403, 1));
}

#[test]
fn the_dates_of_a_series_cannot_repeat_a_long_zone_name() {
    let cluster = capped_node();
    let node = &cluster.nodes[0];
    let name = "x".repeat(500_000);
    let years = 2031..6031;

    let dates: String = years.clone().map(|year| format!("EXDATE:{year}0101T090000\n")).collect();
    let file = calendar(&format!(
        "X-WR-TIMEZONE:{name}\nBEGIN:VEVENT\nUID:a\nDTSTART:20300101T090000\n{dates}END:VEVENT\n"
    ));
    let headers = [("content-type", "text/calendar")];
    let report = node.api().ask("POST", "/v1/import/events", &headers, &file).unwrap().body;
    assert!(report["problems"].to_string().contains("more than 512 bytes"), "{report}");

    let exclusion = |year| (format!("{year}-01-01T09:00:00"), json!({ "excluded": true }));
    let overrides: Map<String, Value> = years.map(exclusion).collect();
    let series = json!({
        "start": "2030-01-01T09:00:00",
        "timeZone": "/plant",
        "timeZones": { "/plant": { "tzId": name } },
        "recurrenceOverrides": overrides,
    });
    let (status, problem) = post(node, "/v1/events", &series.to_string());
    assert!(status == 422 && problem.contains("more than 512 bytes"), "{status} {problem}");
}

#[test]
fn preserved_lines_are_bounded_by_their_parameters() {
    let cluster = capped_node();
    let node = &cluster.nodes[0];
    let line = line_with_parameters(600_000);

    let headers = [("content-type", "text/calendar")];
    let file = calendar(&talk("talk", &line));
    let report = node.api().ask("POST", "/v1/import/events", &headers, &file).unwrap().body;
    assert!(report["problems"].to_string().contains("524288 parameters"), "{report}");

    let event =
        json!({ "start": "2030-01-01T09:00:00", "fasti:icalendar": { "#X-NOTE": [[line], []] } });
    let (status, problem) = post(node, "/v1/events", &event.to_string());
    assert!(status == 422 && problem.contains("524288 parameters"), "{status} {problem}");
}

/// Subscribes a capped node to a server that always sends `response`, and waits until the subscription shows `problem`.
fn assert_response_is_refused(scheme: &str, path: &str, response: String, problem: &str) {
    let server = Responder::start(move |_, _| (200, response.clone())).unwrap();
    let cluster = capped_node();
    let node = &cluster.nodes[0];
    let url = server.url().replacen("http://", scheme, 1) + path;
    node.call(&["subscription", "add", "Town", &url]).unwrap();

    let shown = || fasti().prints(node.dir(), &["subscription", "show", "Town"]);
    wait_for(problem, || Ok(shown().contains(problem)))
        .unwrap_or_else(|error| panic!("{error}: {}", shown()));
}

#[test]
fn a_feed_is_bounded_by_its_parameters() {
    let feed = calendar(&talk("talk", &line_with_parameters(4_000_000)));
    assert_response_is_refused("http://", "town.ics", feed, "lines and parameters");
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn a_feed_cannot_repeat_a_large_zone() {
    let feed = events_in_a_large_zone(2000);
    assert_response_is_refused("http://", "town.ics", feed, "bytes of memory");
}

#[test]
fn a_calendar_servers_response_is_bounded_by_its_values() {
    let attributes = format!("<multistatus>{}</multistatus>", "<a b='' c=''/>".repeat(1_600_000));
    let values = format!(r#"{{"items":[{}0]}}"#, "0,".repeat(2_000_000));
    for response in [attributes, values] {
        assert_response_is_refused(
            "caldav://ann:secret@",
            "town/",
            response,
            "too many XML elements",
        );
    }
}
