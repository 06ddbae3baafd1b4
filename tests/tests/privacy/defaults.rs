//! Text that is private, confidential or not adopted has a marker, and no output that is made without options may have one.
#![allow(clippy::unwrap_used)]

use std::fs;
use std::path::Path;

use fasti_tests::mocks::WebhookSink;
use fasti_tests::{Cluster, Dav, Node, fasti, has, says, wait_for};
use serde_json::{Value, json};

/// In private and confidential events that belong to Ann, or that were refused.
const OF_A_USER: &str = "ZQUSER";
/// In those that were created with the node's token, which the office's users may read.
const OF_THE_OFFICE: &str = "ZQOFFICE";
/// In a draft and a pending change, which reports and the pages of policies show with their stage.
const UNADOPTED: &str = "ZQUNADOPTED";
const ALL: [&str; 3] = [OF_A_USER, OF_THE_OFFICE, UNADOPTED];

/// The title of the last event, which every calendar and system gets.
const PUBLIC: &str = "Picnic";

const LISTS: [&str; 4] = [
    "/v1/events",
    "/v1/events?export=true",
    "/v1/events?expand=true&from=2090-04-01&to=2090-04-30",
    "/v1/search?words=topic",
];

/// The requests for each route that needs parameters, or lists more with some. `VISIT` is Ann's private event, which has a booking.
const REQUESTS: &[(&str, &str)] = &[
    ("/v1/deliveries", "/v1/deliveries"),
    ("/v1/deliveries", "/v1/deliveries?status=confirmed"),
    ("/v1/events", "/v1/events?version=working"),
    ("/v1/events/{uid}/history", "/v1/events/VISIT/history"),
    ("/v1/import/source", "/v1/import/source?subject=events&source=private&owner=ann"),
    ("/v1/members/{office}/addresses", "/v1/members/OTHER/addresses"),
    ("/v1/members/{office}/removal", "/v1/members/OTHER/removal"),
    (
        "/v1/people/busy",
        "/v1/people/busy?addresses=ann@denver.fasti.invalid&from=2090-04-01T00:00:00Z&to=2090-04-30T00:00:00Z",
    ),
    ("/v1/policies/{id}", "/v1/policies/TRAVEL"),
    ("/v1/policies/{id}/compare", "/v1/policies/TRAVEL/compare"),
    ("/v1/policies/{id}/documents", "/v1/policies/TRAVEL/documents"),
    ("/v1/policies/{id}/review", "/v1/policies/TRAVEL/review"),
    ("/v1/policies/{id}/terms", "/v1/policies/TRAVEL/terms"),
    ("/v1/policies/{id}/versions/{number}", "/v1/policies/TRAVEL/versions/1"),
    ("/v1/policy-spans", "/v1/policy-spans?from=2090-04-01&to=2090-04-30"),
    (
        "/v1/resources/{id}/free",
        "/v1/resources/Hall/free?from=2090-04-01T00:00:00Z&to=2090-04-30T00:00:00Z",
    ),
    ("/v1/search", "/v1/search?words=topic&version=working"),
    ("/v1/status", "/v1/status?topology=true"),
    ("/v1/status", "/v1/status?policy=VISIT"),
    ("/v1/subscriptions/{name}", "/v1/subscriptions/CRM"),
    ("/v1/subscriptions/{name}/attempts", "/v1/subscriptions/CRM/attempts"),
    ("/v1/users/{name}/credentials", "/v1/users/colleague/credentials"),
    ("/v1/users/{name}/private-events", "/v1/users/ann/private-events"),
];

/// The routes that the walk leaves out.
const NOT_WALKED: &[&str] = &[
    // An operator asks these for private text.
    "/v1/backup",
    "/v1/events/{uid}",
    "/v1/records",
    // Other steps read these, or what they carry.
    "/feeds/{file}",
    "/v1/deliveries/{system}/{uid}",
    "/v1/stream",
    // These have no events for the node's token.
    "/automerge",
    "/sign-on",
    "/sign-on/done",
    "/v1/automerge/network",
    "/v1/documents/{sha256}",
    "/v1/me",
    "/v1/passwords",
];

#[test]
fn no_default_output_has_a_marked_secret() {
    let cluster = Cluster::of(&fasti(), &["Denver", "Boston"]).unwrap();
    let [denver, boston] = &cluster.nodes[..] else { unreachable!() };
    let systems = [denver, boston].map(|node| {
        let webhook = WebhookSink::start().unwrap();
        let folder = tempfile::tempdir().unwrap();
        let folder_url = format!("file://{}", folder.path().display());
        says(node.dir(), &["subscription", "add", "CRM", &webhook.url(), "--kind", "webhook"]);
        says(node.dir(), &["subscription", "add", "Files", &folder_url]);
        (node, webhook, folder)
    });

    let ann = add_user(denver, "ann");
    // A namesake, so that both offices answer the same requests.
    add_user(boston, "ann");
    write_private_events(denver, &ann, cluster.root());
    book_privately(denver, &ann);
    write_unadopted_terms(denver);
    denver.api().send("PUT", "/v1/events/last", &event(PUBLIC, "public")).unwrap();
    cluster.wait_until_equal().unwrap();

    // The secrets were stored, and their owners read them.
    let own = get(&ann, "/v1/events");
    assert_eq!(own.matches(&format!(r#""title":"Topic {OF_A_USER}""#)).count(), 5, "{own}");
    assert!(own.contains(OF_THE_OFFICE), "{own}");
    assert!(denver.api().text("/v1/events?version=working").unwrap().contains(UNADOPTED));
    for path in ["/v1/events?include_private=true", "/v1/search?words=topic&include_private=true"] {
        assert!(denver.api().text(path).unwrap().contains(OF_A_USER), "{path}");
    }

    let file = cluster.root().join("export.ics");
    let export = ["event", "export", "--output", file.to_str().unwrap()];
    let exported = says(denver.dir(), &export);
    assert!(exported.contains("7 private events left out"), "{exported}");
    let exported = says(denver.dir(), &[&export[..], &["--calendar", "policies"]].concat());
    assert!(!exported.contains("left out"), "{exported}");

    for (node, webhook, folder) in &systems {
        let received = || json!(webhook.latest()).to_string();
        let is_idle = || node.api().get("/v1/status").unwrap()["deliveries"]["pending"] == 0;
        let has_last = || received().contains(PUBLIC) && has(folder.path(), PUBLIC);
        wait_for("the deliveries", || Ok(has_last() && is_idle())).unwrap();
        assert_unmarked("a webhook", &received(), &ALL);
        for marker in ALL {
            assert!(!has(folder.path(), marker), "a folder has {marker}");
        }

        check_calendars(node);
        check_routes(node);
        check_files(node);
    }
    assert!(!has(boston.dir(), OF_A_USER) && !has(boston.dir(), OF_THE_OFFICE));
}

/// The outputs that list events.
fn check_calendars(node: &Node) {
    let colleague = add_user(node, "colleague");
    let token = says(node.dir(), &["token", "add", "board", "--scope", "read"]);
    let bearer = format!("Bearer {}", token.trim());
    for path in LISTS {
        let for_colleague = get(&colleague, path);
        assert!(for_colleague.contains(PUBLIC), "{path}: {for_colleague}");
        assert_unmarked(path, &for_colleague, &[OF_A_USER, UNADOPTED]);

        let for_token = node.api().without_token(path, Some(&bearer)).unwrap().body.to_string();
        assert!(for_token.contains(PUBLIC), "{path}: {for_token}");
        assert_unmarked(path, &for_token, &ALL);

        let for_operator = node.api().text(path).unwrap();
        assert!(for_operator.contains(PUBLIC), "{path}: {for_operator}");
        assert_unmarked(path, &for_operator, &[OF_A_USER, UNADOPTED]);
    }
    assert_unmarked("the stream", &streamed(node), &[OF_A_USER, UNADOPTED]);

    for command in [
        "event list",
        "event list --json",
        "event list --from 2090-04-01 --to 2090-04-30 --json",
        "agenda --from 2090-04-01 --to 2090-04-30",
    ] {
        let listed = says(node.dir(), &command.split(' ').collect::<Vec<_>>());
        assert!(listed.contains(PUBLIC), "{command}: {listed}");
        assert_unmarked(command, &listed, &[OF_A_USER, UNADOPTED]);
    }

    // Editors and approvers work with these, so they have unadopted terms, each beside its stage.
    let policies = node.api().without_token("/v1/policies", Some(&bearer)).unwrap().body;
    for policy in policies["policies"].as_array().unwrap() {
        let is_marked = policy["stage"] == "draft" || policy["change_pending"] == true;
        assert!(is_marked || !policy.to_string().contains(UNADOPTED), "{policy}");
    }

    let query = r#"<calendar-query xmlns="urn:ietf:params:xml:ns:caldav"><prop xmlns="DAV:"><calendar-data xmlns="urn:ietf:params:xml:ns:caldav"/></prop><filter><comp-filter name="VCALENDAR"/></filter></calendar-query>"#;
    let calendar = colleague
        .request("REPORT", "/dav/calendars/default/", &[("depth", "1")], query)
        .unwrap()
        .body;
    assert!(calendar.contains(PUBLIC), "{calendar}");
    assert_unmarked("a calendar app", &unfolded(&calendar), &[OF_A_USER, UNADOPTED]);

    for calendar in ["default", "policies"] {
        let feed = node.api().send("POST", "/v1/feeds", &json!({ "calendar": calendar })).unwrap();
        let text = node.api().text(feed["path"].as_str().unwrap()).unwrap();
        assert_unmarked("a feed", &unfolded(&text), &ALL);
    }
}

/// Every GET route in the API's description, with the node's token. A new route needs no entry unless it has parameters.
fn check_routes(node: &Node) {
    let members = node.api().get("/v1/status").unwrap()["members"].take();
    let other = members.as_array().unwrap().iter().find(|member| member["self"] != true).unwrap();
    let description = node.api().get("/v1/openapi.json").unwrap();

    let mut refusals = Vec::new();
    for (route, operations) in description["paths"].as_object().unwrap() {
        if operations["get"].is_null() || NOT_WALKED.contains(&route.as_str()) {
            continue;
        }
        let listed = REQUESTS.iter().filter(|(listed, _)| *listed == route.as_str());
        let mut requests: Vec<&str> = listed.map(|(_, request)| *request).collect();
        if requests.is_empty() {
            requests.push(route);
        }

        for request in requests {
            let path = request.replace("OTHER", other["office"].as_str().unwrap());
            let bytes = node.api().bytes(&path).unwrap();
            let text = String::from_utf8_lossy(&bytes);
            assert_unmarked(&path, &text, &[OF_A_USER]);

            let body: Value = serde_json::from_str(&text).unwrap_or_default();
            if body["status"].is_u64() && body["detail"].is_string() {
                refusals.push(format!("{path}: {text}"));
            }
        }
    }
    assert!(refusals.is_empty(), "REQUESTS lacks a valid request: {refusals:#?}");
}

/// The `event` messages of all changes so far.
fn streamed(node: &Node) -> String {
    let mut stream = node.api().follow("?from=0").unwrap();
    let mut text = String::new();
    // The first `conflicts` message says that the stream has caught up.
    loop {
        let message = stream.next_message().unwrap();
        match message.kind.as_str() {
            "event" => text += &message.data.to_string(),
            "conflicts" => break,
            _ => {}
        }
    }
    assert!(text.contains(PUBLIC), "{text}");
    text
}

/// The files that an operator hands over.
fn check_files(node: &Node) {
    let export = says(node.dir(), &["event", "export"]);
    assert!(export.contains(PUBLIC), "{export}");
    assert_unmarked("the export", &unfolded(&export), &ALL);

    let private = [OF_A_USER, OF_THE_OFFICE];
    for (path, markers) in [
        ("/v1/report?schedule=true&format=csv", &ALL[..]),
        ("/v1/report", &private),
        ("/v1/report?format=csv", &private),
        ("/v1/report?format=html", &private),
        ("/v1/report?format=bundle", &private),
    ] {
        let bytes = node.api().bytes(path).unwrap();
        assert_unmarked(path, &String::from_utf8_lossy(&bytes), markers);
    }
}

/// Writes each kind of private event in each way.
fn write_private_events(node: &Node, ann: &Dav, folder: &Path) {
    for (privacy, class, day) in [("private", "PRIVATE", 10), ("secret", "CONFIDENTIAL", 11)] {
        let headers = [("content-type", "application/json")];
        let own = event(OF_A_USER, privacy).to_string();
        assert_eq!(ann.request("POST", "/v1/events", &headers, &own).unwrap().status, 201);
        node.api().send("POST", "/v1/events", &event(OF_THE_OFFICE, privacy)).unwrap();

        let file = folder.join(format!("{privacy}.ics"));
        let lines = format!(
            "BEGIN:VCALENDAR\nVERSION:2.0\nPRODID:-//test\nBEGIN:VEVENT\nUID:{privacy}@example.org\nDTSTART:209004{day}T090000Z\n\
             SUMMARY:Topic {OF_A_USER}\nCLASS:{class}\nEND:VEVENT\nEND:VCALENDAR\n"
        );
        fs::write(&file, lines.replace('\n', "\r\n")).unwrap();
        let import = ["event", "import", file.to_str().unwrap()];
        let refused = fasti().says(node.dir(), &import).unwrap();
        assert!(refused.status == 1 && refused.err.contains("--owner"), "{refused:?}");
        let imported = fasti().says(node.dir(), &[&import[..], &["--owner", "ann"]].concat());
        assert_eq!(imported.unwrap().status, 0);
    }
}

fn book_privately(node: &Node, ann: &Dav) {
    node.api().send("POST", "/v1/resources", &json!({ "name": "Hall" })).unwrap();
    let booking =
        json!({ "resource": "Hall", "uid": "VISIT", "event": event(OF_A_USER, "private") });
    let headers = [("content-type", "application/json")];
    let booked = ann.request("POST", "/v1/bookings", &headers, &booking.to_string()).unwrap();
    assert!(booked.status < 300, "{}", booked.body);
}

fn write_unadopted_terms(node: &Node) {
    let secret = format!("Topic {UNADOPTED}");
    for mut payload in [
        json!({ "policy_id": "TRAVEL", "title": "Travel" }),
        json!({ "policy_id": "TRAVEL", "title": secret, "fasti:review": "proposal" }),
        json!({ "policy_id": "LAYOFFS", "title": secret, "fasti:review": "draft" }),
    ] {
        payload["start_date"] = json!("2090-04-01");
        let publication = json!({ "type": "policy_start", "payload": payload });
        node.api().send("POST", "/v1/publish", &publication).unwrap();
    }
}

fn event(text: &str, privacy: &str) -> Value {
    json!({
        "title": format!("Topic {text}"), "description": text, "locations": { "1": { "name": text } },
        "start": "2090-04-02T09:00:00", "timeZone": "Etc/UTC", "duration": "PT1H", "privacy": privacy,
    })
}

/// Adds a user with the default role.
fn add_user(node: &Node, name: &str) -> Dav {
    let added = node.api().send("POST", "/v1/users", &json!({ "name": name })).unwrap();
    Dav::new(node.api().address().0, name, added["password"].as_str().unwrap())
}

fn get(user: &Dav, path: &str) -> String {
    user.request("GET", path, &[], "").unwrap().body
}

/// iCalendar can fold a line in the middle of a marker.
fn unfolded(text: &str) -> String {
    text.replace("\r\n ", "")
}

#[track_caller]
fn assert_unmarked(output: &str, text: &str, markers: &[&str]) {
    for marker in markers {
        assert!(!text.contains(marker), "{output} has {marker}: {text}");
    }
}
