//! A build without the add-ons shares data directories and networks with the default build. `.ci/center` runs these tests.
#![allow(clippy::unwrap_used)]

use fasti_tests::mocks::{CalendarServer, Responder, SmtpSink, WebhookSink};
use fasti_tests::{Cluster, Dav, Fasti, Node, closed_origin, fasti, free_port, wait_for};
use serde_json::Value;

const ADVICE: &str = "build it with the default features";
const ADD_ON_SUBSCRIPTIONS: [&str; 3] = ["Mail", "Calendar", "Holidays"];

/// The program that `.ci/center` has built.
pub(crate) fn center() -> Fasti {
    let program = std::env::var_os("FASTI_CENTER").expect("run this test with .ci/center");
    Fasti::new(program).with_env("FASTI_PROXY", &closed_origin())
}

fn icalendar(title: &str) -> String {
    format!(
        "BEGIN:VCALENDAR\r\nVERSION:2.0\r\nPRODID:-//Test//EN\r\nBEGIN:VEVENT\r\nUID:{title}\r\nSUMMARY:{title}\r\n\
         DTSTAMP:20260101T000000Z\r\nDTSTART;VALUE=DATE:20360704\r\nEND:VEVENT\r\nEND:VCALENDAR\r\n"
    )
}

fn has_event(node: &Node, title: &str) -> bool {
    let listed = node.api().get("/v1/events").unwrap();
    listed["events"].as_array().unwrap().iter().any(|item| item["event"]["title"] == title)
}

fn restart_as(node: &mut Node, build: &Fasti) {
    node.stop().unwrap();
    node.upgrade_to(build);
    node.start().unwrap();
}

fn subscription(node: &Node, name: &str) -> Value {
    node.api().get(&format!("/v1/subscriptions/{name}")).unwrap()
}

fn settings(node: &Node) -> Vec<[Value; 3]> {
    let all = ADD_ON_SUBSCRIPTIONS.map(|name| subscription(node, name));
    all.iter().map(|shown| ["id", "url", "options"].map(|field| shown[field].clone())).collect()
}

fn count(texts: &[String], words: &str) -> usize {
    texts.iter().filter(|text| text.contains(words)).count()
}

fn wait_until_delivered(node: &Node) {
    let is_settled = |name: &&str| subscription(node, name)["pending"] == 0;
    wait_for("all deliveries", || Ok(ADD_ON_SUBSCRIPTIONS.iter().all(is_settled))).unwrap();
}

#[test]
#[ignore = "needs the build without add-ons: .ci/center has it"]
fn a_data_directory_moves_between_the_builds_and_loses_nothing() {
    let mut cluster = Cluster::of(&fasti(), &["Core", "Denver"]).unwrap();
    let mail = SmtpSink::start().unwrap();
    let calendar = CalendarServer::start().unwrap();
    let webhook = WebhookSink::start().unwrap();
    let feed = Responder::start(|_, _| (200, icalendar("Holiday"))).unwrap();

    // A calendar app needs the same address after a restart.
    cluster.nodes[1].run_with(&["--http", &format!("127.0.0.1:{}", free_port().unwrap())]);
    restart_as(&mut cluster.nodes[1], &fasti());

    // The default build sets up each add-on, and uses it.
    let denver = &cluster.nodes[1];
    let add = |line: String| {
        let args: Vec<&str> = ["subscription", "add"].into_iter().chain(line.split(' ')).collect();
        denver.call(&args).unwrap();
    };
    add(format!(
        "Mail {} --option from=fasti@example.org --option to=staff@example.org",
        mail.url()
    ));
    add(format!("Calendar {}", calendar.url()));
    add(format!("Holidays {} --kind feed", feed.url()));
    add(format!("CRM {} --kind webhook", webhook.url()));
    let app = Dav::of(denver, "ann").unwrap();
    app.write("lunch.ics", &icalendar("Lunch")).unwrap();
    denver.api().publish("OLD", "2036-04-01", "Parks").unwrap();
    wait_for("the feed", || Ok(has_event(denver, "Holiday"))).unwrap();
    wait_for("the first mail", || Ok(count(&mail.invitations(), "Parks") == 1)).unwrap();
    wait_until_delivered(denver);
    let settings_before = settings(denver);

    // The center names what it lacks, and goes on with replication and webhooks.
    restart_as(&mut cluster.nodes[1], &center());
    calendar.add("retreat.ics", icalendar("Retreat"));
    cluster.nodes[0].api().publish("NEW", "2036-05-01", "Libraries").unwrap();
    cluster.wait_until_equal().unwrap();
    let denver = &cluster.nodes[1];
    wait_for("the webhook", || Ok(webhook.latest().contains_key("policy-NEW"))).unwrap();
    for name in ADD_ON_SUBSCRIPTIONS {
        let shown = subscription(denver, name);
        assert!(shown["problem"].as_str().unwrap().contains(ADVICE), "{shown}");
    }
    denver.call(&["subscription", "pause", "Mail"]).unwrap();
    denver.call(&["subscription", "resume", "Mail"]).unwrap();
    assert_eq!(count(&mail.invitations(), "Libraries"), 0);
    assert!(!has_event(denver, "Retreat"));

    // The default build has the same settings, catches up in both directions, and repeats nothing.
    restart_as(&mut cluster.nodes[1], &fasti());
    let denver = &cluster.nodes[1];
    assert_eq!(settings(denver), settings_before);
    wait_for("the queued mail", || Ok(count(&mail.invitations(), "Libraries") == 1)).unwrap();
    wait_for("the queued copy", || Ok(count(&calendar.resources(), "Libraries") == 1)).unwrap();
    wait_for("the remote event", || Ok(has_event(denver, "Retreat"))).unwrap();
    wait_until_delivered(denver);
    assert_eq!(count(&mail.invitations(), "Parks"), 1);
    assert_eq!(count(&calendar.resources(), "Parks"), 1);
    assert!(app.read("lunch.ics").unwrap().is_some());
    cluster.wait_until_equal().unwrap();
}

#[test]
#[ignore = "needs the build without add-ons: .ci/center has it"]
fn each_add_on_says_which_build_has_it() {
    let cluster = Cluster::found(&center(), "Denver").unwrap();
    let node = &cluster.nodes[0];
    let origin = closed_origin();
    let host = origin.trim_start_matches("http://");

    for (line, lack) in [
        (format!("subscription add A smtp://{host}"), "cannot send mail"),
        (format!("subscription add A caldav://{host}/office/"), "cannot sync calendars"),
        (format!("subscription add A {origin} --kind feed"), "cannot read calendar feeds"),
        ("event import events.ics".to_owned(), "cannot import files"),
        ("policy import policies.csv --status Old=ended".to_owned(), "cannot import files"),
        ("policy export --output -".to_owned(), "cannot export workbooks"),
    ] {
        let args: Vec<&str> = line.split(' ').collect();
        let error = node.call(&args).unwrap_err().to_string();
        assert!(error.contains(lack) && error.contains(ADVICE), "{error}");
    }

    for (method, path) in [
        ("GET", "/dav/calendars/default/"),
        ("GET", "/.well-known/caldav"),
        ("GET", "/v1/people/busy"),
        ("POST", "/v1/import/events"),
        ("GET", "/v1/export/policies"),
    ] {
        let response = node.api().ask(method, path, &[], "").unwrap();
        assert_eq!(response.status, 501, "{path}");
        assert!(response.body.to_string().contains(ADVICE), "{path}: {}", response.body);
    }
}
