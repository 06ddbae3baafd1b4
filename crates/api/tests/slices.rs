//! The status, conflicts and bookings are complete, although the core computes them in slices.

use data_encoding::BASE64;
use fasti_base::error::Condition;
use fasti_base::person::{Person, PersonRole};
use fasti_model::command::{
    Approve, BookingsQuery, Call, ConflictCursor, ConflictsQuery, CountConflicts, Status,
};
use fasti_model::lists::{Batch, ListConflicts};
use fasti_test_node::TestNode;
use serde_json::{Value, json};

use crate::common::{json, send};

const EVENTS: usize = 330;
const POLICIES: usize = 410;
const ROOMS: usize = 12;
const DAYS: usize = 40;

fn write(node: &TestNode, request: &str, body: &Value) -> Value {
    let got = json(node, request, &body.to_string());
    assert!(got.status < 300, "{}", got.text);
    got.json()
}

fn add_user(node: &TestNode, name: &str, role: &str) -> String {
    let user = write(node, "POST /v1/users", &json!({ "name": name, "role": role }));
    let credentials = format!("{name}:{}", user["password"].as_str().unwrap());
    format!("Basic {}", BASE64.encode(credentials.as_bytes()))
}

fn get(node: &TestNode, user: &str, path: &str) -> Value {
    let got = send(node, &format!("GET {path}"), &[("authorization", user)], "");
    assert_eq!(got.status, 200, "{}", got.text);
    got.json()
}

/// The IDs on each page.
fn pages(node: &TestNode, user: &str, list: &str, query: &str) -> Vec<Vec<String>> {
    let (mut pages, mut after) = (Vec::new(), String::new());
    loop {
        let page = get(node, user, &format!("/v1/{list}?{query}{after}"));
        let items = page[list].as_array().unwrap().iter();
        pages.push(items.map(|item| item["id"].as_str().unwrap().to_owned()).collect());
        let Some(next) = page["next"].as_str() else { return pages };
        after = format!("&after={next}");
    }
}

/// Books each room for two daily series at the same time, so that the second is displaced.
fn double_book(node: &TestNode) {
    let today = jiff::tz::TimeZone::UTC.to_datetime(jiff::Timestamp::now()).date();
    let event = json!({
        "start": format!("{}T09:00:00", today.tomorrow().unwrap()), "duration": "PT1H", "timeZone": "Etc/UTC",
        "recurrenceRules": [{ "@type": "RecurrenceRule", "frequency": "daily", "count": DAYS }],
    });
    for room in 0..ROOMS {
        let name = format!("Room {room}");
        write(node, "POST /v1/resources", &json!({ "name": name }));
        for request in ["POST /v1/bookings", "POST /v1/bookings?confirm=true"] {
            write(node, request, &json!({ "resource": name, "event": event }));
        }
    }
}

/// Two offices edit two fields of each event concurrently.
fn contest_events(node: &TestNode) {
    let uids: Vec<String> = (0..EVENTS).map(|number| format!("event-{number}")).collect();
    let event = |uid| json!({ "uid": uid, "title": "Draft", "start": "2036-04-01T09:00:00" });
    write(node, "POST /v1/events", &uids.iter().map(event).collect());
    let mut boston = node.boston();
    for uid in &uids {
        let patch = json!({ "title": "Kickoff", "color": "red" });
        write(node, &format!("PATCH /v1/events/{uid}"), &patch);
    }
    for uid in &uids {
        boston.patch(uid, &json!({ "title": "Review", "color": "blue" }));
    }
}

fn change_approved_policies(node: &TestNode) {
    let publish = |title: &str| {
        let publication = |number| {
            let payload = json!({ "policy_id": format!("P{number}"), "start_date": "2036-04-01", "title": title });
            json!({ "type": "policy_start", "payload": payload })
        };
        write(node, "POST /v1/publish", &(0..POLICIES).map(publication).collect());
    };
    publish("Budget");
    for number in 0..POLICIES {
        let (policy, condition) = (format!("P{number}"), Condition::Always);
        node.ask(Approve { policy, supersedes: Vec::new(), condition }).unwrap();
    }
    publish("Budget, revised");
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn every_conflict_is_counted_and_listed_once() {
    let node = TestNode::start();
    contest_events(&node);
    change_approved_policies(&node);
    double_book(&node);
    let total = 2 * EVENTS + POLICIES + ROOMS * DAYS;
    let (editor, reader) = (add_user(&node, "ann", "editor"), add_user(&node, "bob", "reader"));

    for (user, to_decide) in [(&editor, total), (&reader, 0)] {
        let status = get(&node, user, "/v1/status");
        assert_eq!([&status["conflicts"], &status["to_decide"]], [total, to_decide]);
    }
    let metrics = send(&node, "GET /metrics", &[], "").text;
    assert!(metrics.contains(&format!("\nfasti_conflicts {total}\n")), "{metrics}");

    let whole = conflict_ids(&node, total + 1);
    assert_eq!(whole.len(), total);
    for (user, filter) in [(&editor, "to_decide=true"), (&reader, "to_decide=false")] {
        let mut found = pages(&node, user, "conflicts", &format!("{filter}&limit=310"));
        found.iter_mut().for_each(|page| page.sort());
        assert_eq!(found, Vec::from_iter(whole.chunks(310)), "{filter}");
    }
    assert_eq!(get(&node, &editor, "/v1/conflicts?to_decide=false"), json!({ "conflicts": [] }));
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn no_command_of_a_users_request_checks_all_conflicts() {
    let node = TestNode::start();
    contest_events(&node);
    let editor = add_user(&node, "ann", "editor");
    // The first commands after a write finish its work.
    get(&node, &editor, "/v1/status");
    node.take_most_rows_read();
    let person = Person { name: "ann".into(), role: PersonRole::Editor };
    node.call(Call::by(person, Status)).unwrap();
    let of_all = node.take_most_rows_read();

    for path in ["/v1/status", "/metrics", "/readyz", "/v1/conflicts?to_decide=false"] {
        send(&node, &format!("GET {path}"), &[("authorization", &editor)], "");
        let rows = node.take_most_rows_read();
        assert!(4 * rows < of_all, "{path} read {rows} rows in one command, of {of_all}");
    }
}

#[test]
fn monitoring_counts_hundreds_of_conflicts_in_one_command() {
    let node = TestNode::start();
    contest_events(&node);
    let counts = node.ask(CountConflicts { from: ConflictCursor::default(), uid: None }).unwrap();
    assert_eq!((counts.open, counts.next), (2 * EVENTS as u64, None));
}

#[test]
fn pages_of_bookings_may_end_anywhere_in_a_slice() {
    let node = TestNode::start();
    double_book(&node);
    let user = add_user(&node, "ann", "reader");
    get(&node, &user, "/v1/status");
    node.take_most_rows_read();
    let (whole, _) = node.ask(BookingsQuery { limit: 1000, ..BookingsQuery::default() }).unwrap();
    let of_all = node.take_most_rows_read();
    let whole: Vec<String> = whole.into_iter().map(|booking| booking.id).collect();
    assert_eq!(whole.len(), 2 * ROOMS * DAYS);

    // A room has twice `DAYS` bookings.
    for limit in [2 * DAYS - 1, 2 * DAYS, 2 * DAYS + 1, 6 * DAYS, whole.len(), 1000] {
        let found = pages(&node, &user, "bookings", &format!("limit={limit}"));
        assert_eq!(found, Vec::from_iter(whole.chunks(limit)), "{limit}");
    }
    let rows = node.take_most_rows_read();
    assert!(4 * rows < of_all, "{rows} rows in one command, of {of_all}");
}

/// The sorted IDs on one page of conflicts, straight from the core.
fn conflict_ids(node: &TestNode, limit: usize) -> Vec<String> {
    let mut next = Some(ListConflicts::new(ConflictsQuery::default(), limit));
    let mut ids = Vec::new();
    while let Some(list) = next.take() {
        let conflicts = match node.ask(list).unwrap() {
            Batch::Partial(conflicts, rest) => {
                next = Some(rest);
                conflicts
            }
            Batch::Last(page) => page.items,
        };
        ids.extend(conflicts.into_iter().map(|conflict| conflict.id));
    }
    ids.sort();
    ids
}
