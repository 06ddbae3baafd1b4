//! Calendars that others publish at an address: followed, whatever the server answers.
#![allow(missing_docs, clippy::unwrap_used)]

mod changing_uids;
mod erasures;
mod subscriptions;

use std::io::{BufRead as _, BufReader, Write as _};
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, Mutex};

use fasti_tests::{Cluster, Node, fasti, wait_for};
use serde_json::{Value, json};

/// What is published, and how often it was sent as a whole.
#[derive(Default)]
struct Shelf {
    text: Vec<u8>,
    sent: usize,
    /// It never ends.
    is_endless: bool,
}

/// A web server with one file.
struct Server {
    shelf: Arc<Mutex<Shelf>>,
    url: String,
}

impl Server {
    fn start() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("http://{}/holidays/basic.ics", listener.local_addr().unwrap());
        let shelf = Arc::<Mutex<Shelf>>::default();
        let shared = Arc::clone(&shelf);
        std::thread::spawn(move || {
            for stream in listener.incoming().flatten() {
                // Whoever asked may be gone.
                let _ = answer(stream, &shared);
            }
        });
        Self { shelf, url }
    }

    fn publish(&self, events: &[(&str, &str)]) {
        let events: String = events
            .iter()
            .map(|(uid, title)| {
                format!(
                    "BEGIN:VEVENT\r\nUID:{uid}\r\nDTSTAMP:20260101T000000Z\r\nDTSTART;VALUE=DATE:20360704\r\n\
                     SUMMARY:{title}\r\nEND:VEVENT\r\n"
                )
            })
            .collect();
        self.answer_with(format!(
            "BEGIN:VCALENDAR\r\nVERSION:2.0\r\nPRODID:-//A school//EN\r\n{events}END:VCALENDAR\r\n"
        ));
    }

    fn answer_with(&self, text: impl Into<Vec<u8>>) {
        self.shelf.lock().unwrap().text = text.into();
    }

    fn sent(&self) -> usize {
        self.shelf.lock().unwrap().sent
    }
}

fn answer(mut stream: TcpStream, shelf: &Mutex<Shelf>) -> std::io::Result<()> {
    let mut known = None;
    for line in BufReader::new(stream.try_clone()?).lines() {
        let line = line?;
        if let Some(tag) = line.to_ascii_lowercase().strip_prefix("if-none-match: ") {
            known = Some(tag.to_owned());
        }
        if line.is_empty() {
            break;
        }
    }
    let (text, is_endless) = {
        let mut shelf = shelf.lock().unwrap();
        let tag = tag(&shelf.text);
        if known == Some(tag) && !shelf.is_endless {
            return stream.write_all(b"HTTP/1.1 304 Not Modified\r\nConnection: close\r\n\r\n");
        }
        shelf.sent += 1;
        (shelf.text.clone(), shelf.is_endless)
    };
    let coding = if text.starts_with(&[0x1f, 0x8b]) { "Content-Encoding: gzip\r\n" } else { "" };
    let head = format!(
        "HTTP/1.1 200 OK\r\n{coding}Content-Type: text/calendar; charset=windows-1250\r\nETag: {}\r\nConnection: close\r\n\r\n",
        tag(&text)
    );
    stream.write_all(head.as_bytes())?;
    if is_endless {
        loop {
            stream.write_all(&[b'x'; 65_536])?;
        }
    }
    stream.write_all(&text)
}

fn tag(text: &[u8]) -> String {
    let sum = text.iter().fold(7_u64, |sum, byte| sum.wrapping_mul(31) + u64::from(*byte));
    format!("\"{sum:x}\"")
}

fn titles(node: &Node) -> Vec<String> {
    let range = "expand=true&from=2036-07-01T00:00:00&to=2036-07-31T00:00:00&zone=UTC";
    let answer = super::list_with_private(node, range);
    let events = answer["events"].as_array().unwrap().iter();
    let is_on = |it: &&Value| it["event"]["status"] != "cancelled";
    let mut titles: Vec<String> = events
        .filter(is_on)
        .map(|it| it["event"]["title"].as_str().unwrap_or_default().to_owned())
        .collect();
    titles.sort();
    titles
}

#[test]
fn a_published_calendar_is_followed_and_harms_nothing() {
    let server = Server::start();
    let cluster = Cluster::of(&fasti(), &["Core", "Denver"]).unwrap();
    let [core, denver] = &cluster.nodes[..] else { unreachable!() };
    let holidays = [("1", "Independence Day"), ("2", "Summer"), ("3", "Fair"), ("4", "Parade")];
    server.publish(&holidays);
    // It has no say in what others wrote, whatever it calls its events.
    let ours = json!({"@type": "Event", "title": "Ours", "start": "2036-07-10T09:00:00"});
    core.api().send("PUT", "/v1/events/1", &ours).unwrap();
    let added = ["system", "add", "holidays", &server.url, "--option", "look_every_s=1"];
    fasti().prints(denver.dir(), &added);
    let tested = fasti().prints(denver.dir(), &["system", "test", "holidays"]);
    assert!(tested.contains("4 events"), "{tested}");
    let wait = |what: &str, expected: &[&str]| {
        let waited = wait_for(what, || Ok(titles(core) == expected));
        let list = || fasti().prints(denver.dir(), &["system", "list"]);
        waited.unwrap_or_else(|error| panic!("{error}: {:?}\n{}", titles(core), list()));
    };
    let all = ["Fair", "Independence Day", "Ours", "Parade", "Summer"];
    wait("the holidays at another office", &all);

    // What is the same isn't sent again.
    let sent = server.sent();
    std::thread::sleep(std::time::Duration::from_secs(3));
    assert_eq!(server.sent(), sent);

    // One is renamed, another is off.
    server.publish(&[("1", "The Fourth"), ("2", "Summer"), ("3", "Fair")]);
    let now = ["Fair", "Ours", "Summer", "The Fourth"];
    wait("what is different", &now);

    // A server that has lost its events, or its mind.
    let problem = |words: &str| {
        let says = || fasti().prints(denver.dir(), &["system", "show", "holidays"]);
        let waited = wait_for(words, || Ok(says().contains(words)));
        waited.unwrap_or_else(|error| panic!("{error}: {}", says()));
        assert_eq!(titles(core), now);
    };
    server.publish(&[]);
    problem("disappeared from the feed at once");
    server.answer_with("<html>Please log in</html>");
    problem("not a complete calendar");
    server.answer_with("BEGIN:VCALENDAR\r\nVERSION:2.0\r\nBEGIN:VEVENT\r\nUID:1\r\n");
    problem("not a complete calendar");
    server.shelf.lock().unwrap().is_endless = true;
    problem("larger than");
    server.shelf.lock().unwrap().is_endless = false;
    server.publish(&holidays);
    wait("the holidays again", &all);
}

#[test]
fn a_sloppy_feed_keeps_its_events_and_its_problems_are_shown() {
    let server = Server::start();
    let feed = |stamp: &str, parade: &str| {
        let event = |lines: &str| format!("BEGIN:VEVENT\nDTSTAMP:{stamp}\n{lines}\nEND:VEVENT\n");
        let events = [
            event("SUMMARY:CITY\nDTSTART;VALUE=DATE:20360701"),
            event("UID:1\nSUMMARY:Fair\nDTSTART;VALUE=DATE:20360702"),
            event("UID:1\nSUMMARY:Market\nDTSTART;VALUE=DATE:20360703"),
            event(&format!("UID:2\nSUMMARY:Parade\nDTSTART{parade}")),
        ];
        let text = format!("BEGIN:VCALENDAR\n{}END:VCALENDAR\n", events.concat());
        let (before, after) = text.split_once("CITY").unwrap();
        [before.as_bytes(), b"\xa3\xf3d\x9f", after.as_bytes()].concat()
    };
    server.answer_with(feed("20260101T000000Z", ";TZID=Mars/Olympus:20360704T090000"));
    let cluster = Cluster::found(&fasti(), "Core").unwrap();
    let core = &cluster.nodes[0];
    fasti()
        .prints(core.dir(), &["system", "add", "town", &server.url, "--option", "look_every_s=1"]);
    let shows = |words: &str| {
        let shown = || fasti().prints(core.dir(), &["system", "show", "town"]);
        wait_for(words, || Ok(shown().contains(words)))
            .unwrap_or_else(|error| panic!("{error}: {}", shown()));
        wait_for("the events", || Ok(titles(core) == ["Fair", "Market", "Parade", "Łódź"]))
            .unwrap();
        assert_eq!(core.api().get("/v1/events").unwrap()["events"].as_array().unwrap().len(), 4);
    };
    shows("time zone \"Mars/Olympus\" was not recognized");
    server.answer_with(feed("20260102T000000Z", ":soon"));
    shows("DTSTART is not a valid date: \"soon\"");
}

#[test]
fn oversized_attachments_never_cost_a_feed_its_event() {
    let (server, home) = (Server::start(), tempfile::tempdir().unwrap());
    let publish = |title: &str, files: &[(&str, usize)]| {
        let attachment = |(data, repeats): &(&str, usize)| {
            format!("ATTACH;ENCODING=BASE64;VALUE=BINARY:{}\r\n", data.repeat(*repeats))
        };
        let files: String = files.iter().map(attachment).collect();
        server.answer_with(format!(
            "BEGIN:VCALENDAR\r\nBEGIN:VEVENT\r\nUID:1\r\nDTSTART;VALUE=DATE:20360704\r\nSUMMARY:{title}\r\n\
             {files}END:VEVENT\r\nEND:VCALENDAR\r\n"
        ));
    };
    fasti().prints(home.path(), &["init", "--office", "Denver"]);
    let mut node = Node::new(&fasti(), "Denver", home.path());
    node.start().unwrap();
    let links_of = |title: &str| {
        wait_for(title, || Ok(titles(&node) == [title])).unwrap();
        let events = node.api().get("/v1/events").unwrap();
        let links = events["events"][0]["event"]["links"].as_object().cloned().unwrap_or_default();
        let is_note = |link: &Value| link["title"] == "attachment-too-large.txt";
        links.values().map(|link| if is_note(link) { "note" } else { "file" }).collect::<Vec<_>>()
    };
    publish("A file", &[("QUFB", 50_000)]);
    fasti()
        .prints(node.dir(), &["system", "add", "Feed", &server.url, "--option", "look_every_s=1"]);
    assert_eq!(links_of("A file"), ["file"]);
    publish("Another file", &[("QkJC", 2_000)]);
    assert_eq!(links_of("Another file"), ["file"]);
    publish("Too large", &["QUFB", "QkJC", "Q0ND", "RERE"].map(|data| (data, 200_000)));
    assert_eq!(links_of("Too large"), ["note"; 4]);
}

#[test]
fn guests_that_a_feed_adds_later_get_no_mail() {
    let (server, cluster) = (Server::start(), Cluster::found(&fasti(), "Denver").unwrap());
    let (node, sink) = (&cluster.nodes[0], fasti_tests::mocks::SmtpSink::start().unwrap());
    server.publish(&[("1", "Draft")]);
    node.call(&["system", "add", "Mail", &sink.url(), "--option", "from=d@example.org"]).unwrap();
    node.call(&["system", "add", "News", &server.url, "--option", "look_every_s=1"]).unwrap();
    wait_for("the event", || Ok(titles(node) == ["Draft"])).unwrap();
    let guests = "Fair\r\nORGANIZER:mailto:host@example.org\r\nATTENDEE:mailto:bob@example.org";
    server.publish(&[("1", guests)]);
    wait_for("its guests", || Ok(titles(node) == ["Fair"])).unwrap();
    wait_for("the queue", || Ok(node.api().get("/v1/status")?["deliveries"]["pending"] == 0))
        .unwrap();
    assert_eq!(sink.invitations_to("bob@example.org"), [""; 0]);
}

#[test]
fn a_feed_named_like_a_calendar_creates_no_twin() {
    let (cluster, server) = (Cluster::of(&fasti(), &["Core"]).unwrap(), Server::start());
    let api = cluster.nodes[0].api();
    server.publish(&[("fourth", "Independence Day")]);
    for (id, title) in [("closed", "Holidays"), ("school", "School year")] {
        api.send("PATCH", &format!("/v1/calendars/{id}"), &json!({ "title": title })).unwrap();
    }
    for (name, options) in
        [("Holidays", json!({})), ("Other", json!({ "calendar": "school year" }))]
    {
        let feed =
            json!({ "name": name, "callback_url": server.url, "kind": "feed", "options": options });
        api.send("POST", "/v1/subscriptions", &feed).unwrap();
    }
    let calendars = || -> anyhow::Result<Vec<String>> {
        let list = api.get("/v1/events")?;
        let events = list["events"].as_array().into_iter().flatten();
        let mut ids =
            Vec::from_iter(events.map(|view| view["event"]["fasti:calendar"].to_string()));
        ids.sort();
        Ok(ids)
    };
    wait_for("both imports", || Ok(calendars()?.len() == 2)).unwrap();
    assert_eq!(calendars().unwrap(), ["\"closed\"", "\"school\""]);
}

/// RFC 9110, section 8.4.1.3.
#[test]
fn a_compressed_feed_is_read_within_the_size_limit() {
    let (server, cluster) = (Server::start(), Cluster::found(&fasti(), "Denver").unwrap());
    let node = &cluster.nodes[0];
    let gzip = |bytes: &[u8]| {
        let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
        encoder.write_all(bytes).unwrap();
        encoder.finish().unwrap()
    };
    let feed = gzip(
        b"BEGIN:VCALENDAR\nBEGIN:VEVENT\nUID:1\nDTSTART;VALUE=DATE:20360704\nSUMMARY:Fair\nEND:VEVENT\nEND:VCALENDAR\n",
    );
    server.answer_with(feed.clone());
    node.call(&["system", "add", "town", &server.url, "--option", "look_every_s=1"]).unwrap();
    wait_for("the event", || Ok(titles(node) == ["Fair"])).unwrap();

    let cut_off = feed[..feed.len() - 4].to_vec();
    let forty_mebibytes = gzip(&vec![b'x'; 1 << 20]).repeat(40);
    for (body, problem) in [(cut_off, "not a complete calendar"), (forty_mebibytes, "larger than")]
    {
        server.answer_with(body);
        wait_for(problem, || Ok(node.call(&["system", "show", "town"])?.contains(problem)))
            .unwrap();
        assert_eq!(titles(node), ["Fair"]);
    }
}
