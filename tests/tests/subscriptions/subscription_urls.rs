//! HTTP subscription URLs: which way events flow, and who may see the URL.
#![allow(missing_docs, clippy::unwrap_used)]

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::TcpListener;
use std::sync::{Arc, Mutex};

use fasti_tests::{Cluster, Dav, fasti, refuses, says, wait_for};

const CALENDAR: &str = "\u{feff}BEGIN:VCALENDAR\r\nVERSION:2.0\r\nBEGIN:VEVENT\r\nUID:1\r\n\
    DTSTART;VALUE=DATE:20900704\r\nSUMMARY:Parade\r\nEND:VEVENT\r\nEND:VCALENDAR\r\n";

/// Serves an unlabeled calendar under /events, a redirect to `X` at /redirect?X, a redirect loop at
/// /loop, and elsewhere an error that quotes the request. Returns its address and the request heads.
fn server() -> (String, Arc<Mutex<Vec<String>>>) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap().to_string();
    let requests = Arc::<Mutex<Vec<String>>>::default();
    let log = Arc::clone(&requests);
    std::thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            let mut reader = BufReader::new(&stream);
            let lines = (&mut reader).lines().map_while(Result::ok);
            let head: Vec<String> = lines.take_while(|line| !line.is_empty()).collect();
            let Some(request) = head.first() else { continue };
            let length = head
                .iter()
                .find_map(|line| line.strip_prefix("content-length: ")?.parse::<usize>().ok());
            let _ = reader.read_exact(&mut vec![0; length.unwrap_or(0)]);
            log.lock().unwrap().push(head.join("\n"));
            let path = request.split(' ').nth(1).unwrap_or_default();
            let location = path.strip_prefix("/redirect?").or((path == "/loop").then_some(path));
            let (status, body) = match location {
                Some(location) => (format!("302 Found\r\nLocation: {location}"), ""),
                None if path == "/events/late" && log.lock().unwrap().len() == 1 => {
                    ("503 Service Unavailable".into(), "")
                }
                None if path == "/locked" => ("401 Unauthorized".into(), ""),
                None if path == "/page" => ("200 OK".into(), "<!DOCTYPE html><p>Sign in"),
                None if path.starts_with("/events") => ("200 OK".into(), CALENDAR),
                None => ("404 Not Found".into(), request.as_str()),
            };
            let _ = write!(&stream, "HTTP/1.1 {status}\r\nConnection: close\r\n\r\n{body}");
        }
    });
    (address, requests)
}

fn warns_of_feed(dir: &std::path::Path, args: &[&str]) {
    let said = fasti().says(dir, args).unwrap();
    assert!(said.status == 0 && said.err.contains("--kind feed"), "{said:?}");
}

/// Adds a webhook for effective versions, which must give no warning.
fn add_webhook(dir: &std::path::Path, args: &[&str]) -> String {
    says(dir, &[&["system", "add"], args, &["--option", "effective=true"]].concat())
}

#[test]
fn a_feed_url_never_becomes_a_webhook_by_accident() {
    let (address, requests) = server();
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let (dir, api) = (cluster.nodes[0].dir(), cluster.nodes[0].api());
    api.publish("A", "2090-04-01", "Internal").unwrap();
    let url = format!("http://{address}/events/?ical=1");
    let add = ["system", "add", "Town", &url, "--from", "beginning"];
    refuses(dir, &add, "--kind feed");
    refuses(dir, &[&add[..], &["--format", "plain"]].concat(), "--kind feed");
    let added = says(dir, &[&add[..], &["--kind", "feed"]].concat());
    assert!(added.contains("imports events from") && !added.contains("secret"), "{added}");
    wait_for("the import", || Ok(api.text("/v1/events")?.contains("Parade"))).unwrap();
    for edit in [["--option", "timeout_s=5"], ["--url", &format!("http://{address}/moved")]] {
        let shown = says(dir, &[&["system", "edit", "Town"][..], &edit].concat());
        assert!(shown.contains("imports events from"), "{shown}");
    }

    let hook = format!("http://{address}/hook");
    let added = cluster.nodes[0].call(&["system", "add", "CRM", &hook]).unwrap();
    assert!(added.contains("sends events to"), "{added}");
    refuses(dir, &["system", "edit", "CRM", "--url", &url], "--kind feed");
    let shown = says(dir, &["system", "edit", "CRM", "--url", &url, "--kind", "feed"]);
    assert!(shown.contains("imports events from"), "{shown}");
    let caldav = format!("caldav://{address}/");
    refuses(dir, &["system", "add", "X", &caldav, "--kind", "feed"], "https://");
    assert!(requests.lock().unwrap().iter().all(|line| line.starts_with("GET ")));
}

#[test]
fn the_probe_follows_redirects_and_keeps_credentials_at_their_origin() {
    let ((address, requests), (other, other_requests)) = (server(), server());
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let subscribe = |name: &str, path: &str| {
        let body = serde_json::json!({
            "name": name,
            "callback_url": format!("http://ann:secret@{address}{path}"),
            "options": { "headers": { "x-api-key": "secret" } },
        });
        let (api, headers) = (cluster.nodes[0].api(), [("content-type", "application/json")]);
        api.ask("POST", "/v1/subscriptions", &headers, &body.to_string()).unwrap()
    };
    for location in ["/events", "a/../events", &format!("http://{other}/redirect?/events")] {
        let response = subscribe("Town", &format!("/redirect?{location}"));
        assert_eq!(response.status, 422, "{location}: {}", response.body);
        assert!(response.body.to_string().contains("serves an iCalendar feed"));
    }
    let credentials = |requests: &Mutex<Vec<String>>| -> Vec<usize> {
        let count = |head: &String| {
            ["authorization:", "x-api-key:"].iter().filter(|name| head.contains(**name)).count()
        };
        requests.lock().unwrap().drain(..).map(|head| count(&head)).collect()
    };
    assert_eq!((credentials(&requests), credentials(&other_requests)), (vec![2; 5], vec![0; 2]));

    assert_eq!(subscribe("Loop", "/loop").body["kind"], "webhook");
    assert_eq!(requests.lock().unwrap().len(), 6, "one request and five redirects");
    for (name, location) in [("Missing", "/hook"), ("Ftp", &format!("ftp://{other}/events"))] {
        assert_eq!(subscribe(name, &format!("/redirect?{location}")).body["kind"], "webhook");
    }
    assert!(other_requests.lock().unwrap().is_empty());
}

#[test]
fn declared_webhooks_and_refused_addresses_are_not_probed() {
    let (address, requests) = server();
    let mut cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let node = &mut cluster.nodes[0];
    let url = format!("http://{address}/events");
    add_webhook(node.dir(), &["A", &format!("{url}.ics"), "--kind", "webhook"]);
    add_webhook(node.dir(), &["B", &url, "--format", "plain", "--kind", "webhook"]);
    // This server never answers.
    let silent = TcpListener::bind("127.0.0.1:0").unwrap();
    warns_of_feed(
        node.dir(),
        &["system", "add", "C", &format!("http://{}/", silent.local_addr().unwrap())],
    );
    node.stop().unwrap();
    node.run_with(&["--http", "127.0.0.1:0", "--public-targets-only"]);
    node.start().unwrap();
    warns_of_feed(node.dir(), &["system", "add", "D", &url]);
    for name in ["A", "B", "C", "D"] {
        assert_eq!(
            node.api().get(&format!("/v1/subscriptions/{name}")).unwrap()["kind"],
            "webhook"
        );
    }
    assert!(requests.lock().unwrap().is_empty());
}

#[test]
fn only_operators_see_secrets_in_urls_and_errors() {
    let (address, _) = server();
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let node = &cluster.nodes[0];
    let url = format!("http://SECRET:SECRET@{address}/SECRET?key=SECRET");
    for kind in ["webhook", "feed"] {
        node.call(&["system", "add", kind, &url, "--kind", kind]).unwrap();
    }
    node.api().publish("A", "2090-04-01", "A policy").unwrap();
    let ann = Dav::of(node, "ann").unwrap();
    let read = |path: &str| ann.at(path).request("GET", "", &[], "").unwrap().body;
    for role in ["reader", "approver"] {
        node.api().send("PATCH", "/v1/users/ann", &serde_json::json!({ "role": role })).unwrap();
        for path in [
            "subscriptions/feed",
            "subscriptions/webhook",
            "subscriptions",
            "deliveries",
            "deliveries/webhook/policy-A",
        ] {
            let path = format!("/v1/{path}");
            wait_for("the error", || Ok(node.api().text(&path)?.contains("SECRET HTTP"))).unwrap();
            let shown = read(&path);
            assert!(shown.contains("404 Not Found") && !shown.contains("SECRET"), "{shown}");
        }
        for path in ["/v1/status", "/metrics"] {
            // Both list the subscriptions of the office's last notice, which lags by up to a second.
            wait_for("the subscription to be listed", || Ok(read(path).contains("webhook")))
                .unwrap();
            let shown = read(path);
            assert!(shown.contains("webhook") && !shown.contains("SECRET"), "{shown}");
        }
    }
}

#[test]
fn a_feed_that_was_down_when_it_was_added_gets_no_events() {
    let (address, requests) = server();
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let (dir, api) = (cluster.nodes[0].dir(), cluster.nodes[0].api());
    let has_posted = || requests.lock().unwrap().iter().any(|head| head.starts_with("POST"));
    warns_of_feed(dir, &["system", "add", "Town", &format!("http://{address}/events/late")]);
    says(dir, &["system", "edit", "Town", "--option", "timeout_s=5"]);
    api.publish("A", "2090-04-01", "Internal").unwrap();
    wait_for("the error", || Ok(api.text("/v1/subscriptions/Town")?.contains("--kind feed")))
        .unwrap();
    assert!(!has_posted());
    says(dir, &["system", "edit", "Town", "--kind", "webhook"]);
    wait_for("the delivery", || Ok(has_posted())).unwrap();
}

#[test]
fn a_url_that_may_not_be_a_webhook_gets_a_warning() {
    let (address, _) = server();
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let (dir, api) = (cluster.nodes[0].dir(), cluster.nodes[0].api());
    let body =
        serde_json::json!({ "name": "Town", "callback_url": format!("http://{address}/locked") });
    let added = api.send("POST", "/v1/subscriptions", &body).unwrap();
    assert!(added["warnings"].to_string().contains("--kind feed"), "{added}");
    add_webhook(dir, &["Page", &format!("http://{address}/page")]);
    api.publish("A", "2090-04-01", "Internal").unwrap();
    wait_for("the flag", || {
        Ok(api.text("/v1/subscriptions/Page/attempts")?.contains("a web page"))
    })
    .unwrap();
}
