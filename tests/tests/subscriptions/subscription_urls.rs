//! HTTP subscription URLs: which way events flow, and who may see the URL.
#![allow(missing_docs, clippy::unwrap_used)]

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::TcpListener;
use std::sync::{Arc, Mutex};

use fasti_tests::{Cluster, Dav, fasti, refuses, says, wait_for};

const CALENDAR: &str = "\u{feff}BEGIN:VCALENDAR\r\nVERSION:2.0\r\nBEGIN:VEVENT\r\nUID:1\r\n\
    DTSTART;VALUE=DATE:20900704\r\nSUMMARY:Parade\r\nEND:VEVENT\r\nEND:VCALENDAR\r\n";

/// Serves a calendar under /events, and elsewhere an error that quotes the request. Returns its address and the request heads.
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
            let (status, body) = match path.starts_with("/events") {
                true => ("200 OK", CALENDAR),
                false => ("404 Not Found", request.as_str()),
            };
            let _ = write!(&stream, "HTTP/1.1 {status}\r\nConnection: close\r\n\r\n{body}");
        }
    });
    (address, requests)
}

#[test]
fn a_feed_url_never_becomes_a_webhook_by_accident() {
    let (address, requests) = server();
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let (dir, api) = (cluster.nodes[0].dir(), cluster.nodes[0].api());
    api.publish("A", "2090-04-01", "Internal").unwrap();
    let url = format!("http://{address}/events/?ical=1");
    let broken = format!("http://{address}/moved");
    for url in [&url, &broken] {
        refuses(dir, &["system", "add", "Town", url], "--kind feed");
    }
    assert!(requests.lock().unwrap().is_empty());

    let added = says(dir, &["system", "add", "Town", &url, "--kind", "feed"]);
    assert!(added.contains("imports events from") && !added.contains("secret"), "{added}");
    wait_for("the import", || Ok(api.text("/v1/events")?.contains("Parade"))).unwrap();
    let file = format!("http://{address}/events.ics");
    for edit in [["--option", "timeout_s=5"], ["--url", &file], ["--url", &broken]] {
        let shown = says(dir, &[&["system", "edit", "Town"][..], &edit].concat());
        assert!(shown.contains("imports events from"), "{shown}");
    }

    // Nor does another target that gets an HTTP URL.
    let caldav = format!("caldav://{address}/");
    refuses(dir, &["system", "add", "Team", &caldav, "--kind", "feed"], "https://");
    says(dir, &["system", "add", "Team", &caldav, "--direction", "receive"]);
    refuses(dir, &["system", "edit", "Team", "--url", &url], "--kind feed");
    let shown = says(dir, &["system", "edit", "Team", "--url", &url, "--kind", "feed"]);
    assert!(shown.contains("imports events from"), "{shown}");
    assert!(!requests.lock().unwrap().iter().any(|head| head.starts_with("POST ")));
}

#[test]
fn a_webhook_is_declared_and_never_probed() {
    let (address, requests) = server();
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let (dir, api) = (cluster.nodes[0].dir(), cluster.nodes[0].api());
    let url = format!("http://{address}/events");

    says(dir, &["system", "add", "A", &format!("{url}.ics"), "--kind", "webhook"]);
    says(dir, &["system", "add", "B", &url, "--format", "plain"]);
    let seed = serde_json::json!({ "name": "C", "callback_url": url });
    api.send("POST", "/v1/subscriptions", &seed).unwrap();
    says(dir, &["system", "edit", "C", "--url", &format!("{url}/2")]);

    for name in ["A", "B", "C"] {
        assert_eq!(api.get(&format!("/v1/subscriptions/{name}")).unwrap()["kind"], "webhook");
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
