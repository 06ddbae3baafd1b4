//! People who have nothing but a mailbox: events come as invitations, and what they answer is in the calendar.
#![allow(missing_docs, clippy::unwrap_used)]

mod duties;
mod oauth;

use std::time::Duration;

use fasti_tests::{Cluster, Dav, MailServers, Node, fasti, fasti_with_faults, wait_for};
use mail_parser::MessageParser;
use serde_json::{Value, json};

const MARIA: &str = "maria@denver.example.org";

struct World {
    cluster: Cluster,
    mail: MailServers,
}

impl World {
    fn new(options: &[&str]) -> Self {
        Self::at(1, options)
    }

    /// With the mail system of one of the offices.
    fn at(office: usize, options: &[&str]) -> Self {
        let mail = MailServers::start(&["maria", "tom", "calendar"]).unwrap();
        let cluster = Cluster::of(&fasti_with_faults(), &["Core", "Denver"]).unwrap();
        let world = Self { cluster, mail };
        let smtp = world.mail.smtp();
        let from = "from=Denver calendar <calendar@denver.example.org>";
        let replies = format!("replies={}", world.mail.imap("calendar"));
        let mut args = vec!["system", "add", "People", &smtp, "--option", from];
        args.extend(["--option", &replies, "--option", "look_every_s=1"]);
        args.extend(options.iter().flat_map(|it| ["--option", it]));
        fasti().prints(world.cluster.nodes[office].dir(), &args);
        world
    }

    fn core(&self) -> &Node {
        &self.cluster.nodes[0]
    }

    fn denver(&self) -> &Node {
        &self.cluster.nodes[1]
    }

    /// What somebody was sent about events, the oldest first, with each line in one piece.
    fn told(&self, person: &str) -> Vec<String> {
        let all = self.mail.invitations(person);
        // Postfix keeps no carriage returns.
        all.iter().map(|it| it.replace("\r\n", "\n").replace("\n ", "")).collect()
    }

    fn wait_until_told(&self, person: &str, count: usize) -> Vec<String> {
        let what = format!("message {count} to {person}");
        let waited = wait_for(&what, || Ok(self.told(person).len() >= count));
        waited.unwrap_or_else(|error| panic!("{error}: {}\n{}", self.mail.log(), self.state()));
        let told = self.told(person);
        assert_eq!(told.len(), count, "{told:#?}");
        told
    }

    fn state(&self) -> String {
        let says = |args: &[&str]| fasti().says(self.denver().dir(), args).unwrap().out;
        says(&["system", "list"]) + &says(&["system", "deliveries"])
    }

    fn is_settled(&self) -> bool {
        let status = self.denver().api().get("/v1/status").unwrap();
        status["deliveries"] == json!({"pending": 0, "dead": 0})
    }
}

fn text_in(message: &[u8]) -> String {
    let message = MessageParser::default().parse(message).unwrap();
    message.body_text(0).unwrap().into_owned()
}

fn value(text: &str, name: &str) -> String {
    let line = text.lines().find(|it| it.starts_with(name));
    line.and_then(|it| it.split_once(':')).map(|it| it.1.to_owned()).unwrap_or_default()
}

fn meeting(title: &str) -> Value {
    json!({
        "@type": "Event",
        "title": title,
        "start": "2036-04-01T14:00:00",
        "timeZone": "America/Denver",
        "duration": "PT1H",
        "description": "Bring the plans.",
        "locations": {"1": {"@type": "Location", "name": "Room 2"}},
    })
}

/// What a mail program sends when somebody clicks on Accept.
fn answer(invitation: &str, person: &str, status: &str) -> String {
    let (uid, sequence) = (value(invitation, "UID"), value(invitation, "SEQUENCE"));
    format!(
        "From: {person}\r\nTo: calendar@denver.example.org\r\nSubject: Accepted\r\nMIME-Version: 1.0\r\n\
         Content-Type: text/calendar; method=REPLY; charset=UTF-8\r\nContent-Transfer-Encoding: 8bit\r\n\r\n\
         BEGIN:VCALENDAR\r\nPRODID:-//An app//EN\r\nVERSION:2.0\r\nMETHOD:REPLY\r\nBEGIN:VEVENT\r\nUID:{uid}\r\n\
         DTSTAMP:20261224T120000Z\r\nSEQUENCE:{sequence}\r\nORGANIZER:mailto:calendar@denver.example.org\r\n\
         ATTENDEE;PARTSTAT={status}:mailto:{person}\r\nDTSTART;TZID=America/Denver:20360401T140000\r\n\
         END:VEVENT\r\nEND:VCALENDAR\r\n"
    )
}

fn statuses(node: &Node, uid: &str) -> Vec<(String, String)> {
    let event = node.api().event(uid).unwrap().unwrap_or_default();
    let all = event["participants"].as_object().cloned().unwrap_or_default();
    let text = |it: &Value| it.as_str().unwrap_or_default().to_owned();
    let mut all: Vec<_> = all
        .values()
        .map(|it| (text(&it["sendTo"]["imip"]), text(&it["participationStatus"])))
        .collect();
    all.sort();
    all
}

#[test]
#[ignore = "needs Postfix and Dovecot: .ci/test has them"]
fn people_are_invited_by_mail_and_their_answers_are_in_the_calendar() {
    let world = World::new(&["to=maria@denver.example.org"]);
    let shown = fasti().prints(world.denver().dir(), &["system", "show", "People", "--json"]);
    assert!(shown.contains("imap://calendar@") && !shown.contains("secret"), "{shown}");
    let tested = fasti().prints(world.denver().dir(), &["system", "test", "People"]);
    assert!(tested.contains("accepts mail from calendar@denver.example.org"), "{tested}");

    // What another office adds.
    let api = world.core().api();
    let uid = api.send("POST", "/v1/events", &meeting("Council")).unwrap();
    let uid = uid["uid"].as_str().unwrap().to_owned();
    let first = world.wait_until_told("maria", 1).remove(0);
    assert_eq!(value(&first, "METHOD"), "REQUEST");
    assert_eq!(value(&first, "SUMMARY"), "Council");
    assert!(
        first.contains("ORGANIZER;CN=Denver calendar:mailto:calendar@denver.example.org"),
        "{first}"
    );
    assert!(first.contains("RSVP=TRUE") && first.contains(&format!(":mailto:{MARIA}")), "{first}");

    // Her answer reaches all offices, and nobody is written to because of it.
    world.mail.send("maria", "calendar", &answer(&first, MARIA, "ACCEPTED")).unwrap();
    let accepted = vec![(format!("mailto:{MARIA}"), "accepted".to_owned())];
    let waited = wait_for("her answer", || Ok(statuses(world.core(), &uid) == accepted));
    waited.unwrap_or_else(|error| panic!("{error}: {}", world.state()));
    wait_for("nothing to be owed", || Ok(world.is_settled())).unwrap();
    std::thread::sleep(Duration::from_secs(2));
    assert_eq!(world.told("maria").len(), 1);

    // What changes for her comes with a higher number.
    api.send("PATCH", &format!("/v1/events/{uid}"), &json!({"start": "2036-04-02T14:00:00"}))
        .unwrap();
    let told = world.wait_until_told("maria", 2);
    let number = |it: &String| value(it, "SEQUENCE").parse::<u64>().unwrap();
    assert!(number(&told[1]) > number(&told[0]), "{told:?}");
    assert!(told[1].contains("20360402T140000"), "{}", told[1]);
    api.send("DELETE", &format!("/v1/events/{uid}"), &Value::Null).unwrap();
    let told = world.wait_until_told("maria", 3);
    assert_eq!((&*value(&told[2], "METHOD"), &*value(&told[2], "STATUS")), ("CANCEL", "CANCELLED"));
    assert!(number(&told[2]) > number(&told[1]), "{told:?}");
}

#[test]
#[ignore = "needs Postfix and Dovecot: .ci/test has them"]
fn who_takes_part_is_asked_and_who_no_longer_does_is_told() {
    let world = World::new(&[]);
    let person = |name: &str| {
        let address = format!("{name}@denver.example.org");
        json!({"@type": "Participant", "name": name, "email": address, "roles": {"attendee": true}})
    };
    let mut event = meeting("Plans");
    event["participants"] = json!({"1": person("maria"), "2": person("tom")});
    let api = world.denver().api();
    let uid = api.send("POST", "/v1/events", &event).unwrap()["uid"].as_str().unwrap().to_owned();
    world.wait_until_told("maria", 1);
    world.wait_until_told("tom", 1);
    api.send("PATCH", &format!("/v1/events/{uid}"), &json!({"participants": {"2": null}})).unwrap();
    let told = world.wait_until_told("tom", 2);
    assert_eq!(value(&told[1], "METHOD"), "CANCEL");
    // An event that nobody takes part in is nobody's business.
    api.send("POST", "/v1/events", &meeting("Alone")).unwrap();
    wait_for("nothing to be owed", || Ok(world.is_settled())).unwrap();
    assert!(world.told("maria").iter().all(|it| value(it, "SUMMARY") == "Plans"));
}

#[test]
#[ignore = "needs Postfix and Dovecot: .ci/test has them"]
fn people_are_told_once_what_waits_for_their_office() {
    let world = World::at(0, &["to=maria@denver.example.org", "notices=tom@denver.example.org"]);
    let notices = || {
        let messages = world.mail.messages("tom");
        messages.iter().map(|it| text_in(it)).collect::<Vec<_>>()
    };
    let wait = |count: usize| {
        wait_for("a notice", || Ok(notices().len() >= count)).unwrap();
        assert_eq!(notices().len(), count, "{:?}", notices());
        notices().pop().unwrap()
    };
    let denver = world.denver().dir();
    world.denver().api().publish("YSP", "2036-04-01", "Youth sports").unwrap();
    fasti().prints(denver, &["policy", "propose", "YSP"]);
    let told = wait(1);
    assert!(
        told.contains("Youth sports") && told.contains("Denver requests your approval"),
        "{told}"
    );
    assert!(told.contains("/#/today"), "{told}");

    // What two offices wrote at once.
    let event = meeting("Plans");
    let uid = world.core().api().send("POST", "/v1/events", &event).unwrap();
    let uid = uid["uid"].as_str().unwrap().to_owned();
    world.cluster.wait_until_equal().unwrap();
    world.cluster.divide(&[&[0], &[1]]).unwrap();
    for (node, title) in [(world.core(), "Our plans"), (world.denver(), "Their plans")] {
        node.api().send("PATCH", &format!("/v1/events/{uid}"), &json!({"title": title})).unwrap();
    }
    world.cluster.divide(&[&[0, 1]]).unwrap();
    let told = wait(2);
    assert!(told.contains("Our plans") && told.contains("Their plans"), "{told}");
    assert!(!told.contains("Youth sports"), "{told}");
}

/// Waits until the notices have this text, and returns all of them.
fn notices_with(world: &World, text: &str) -> String {
    let all = || world.mail.messages("tom").iter().map(|mail| text_in(mail)).collect::<String>();
    wait_for(text, || Ok(all().contains(text))).unwrap();
    all()
}

#[test]
#[ignore = "needs Postfix and Dovecot: .ci/test has them"]
fn notices_cover_more_than_one_page_of_conflicts_and_proposals() {
    let world = World::at(0, &["notices=tom@denver.example.org"]);
    let api = world.core().api();
    let mut series = meeting("Stand-up");
    series["start"] = tomorrow();
    series["recurrenceRules"] = json!([{ "frequency": "daily", "count": 201 }]);
    api.send("POST", "/v1/resources", &json!({ "name": "Hall" })).unwrap();
    for path in ["/v1/bookings", "/v1/bookings?confirm=true"] {
        api.send("POST", path, &json!({ "resource": "Hall", "event": series })).unwrap();
    }
    for id in (0..=100).map(|number| format!("P{number:03}")) {
        api.publish(&id, "2036-04-01", &format!("Budget {id}")).unwrap();
        api.send("POST", &format!("/v1/policies/{id}/propose"), &json!({})).unwrap();
    }
    let notices = notices_with(&world, "Budget P100");
    assert_eq!(notices.matches("requests your approval").count(), 101);
    assert_eq!(notices.matches("(displaced)").count(), 201);
}

#[test]
#[ignore = "needs Postfix and Dovecot: .ci/test has them"]
fn notices_omit_the_title_and_owner_of_a_private_event() {
    let world = World::at(0, &["notices=tom@denver.example.org"]);
    let api = world.core().api();
    api.send("POST", "/v1/resources", &json!({ "name": "Hall" })).unwrap();
    for (name, title, privacy) in [("dana", "Interview", "private"), ("kim", "Review", "public")] {
        let added =
            api.send("POST", "/v1/users", &json!({ "name": name, "role": "editor" })).unwrap();
        let user = Dav::new(api.address().0, name, added["password"].as_str().unwrap());
        let mut event = meeting(title);
        (event["start"], event["privacy"]) = (tomorrow(), json!(privacy));
        let body = json!({ "resource": "Hall", "event": event }).to_string();
        let headers = [("content-type", "application/json")];
        // The first one has the room, and the others wait.
        let path = format!("/v1/bookings?confirm={}", name != "dana");
        assert_eq!(user.request("POST", &path, &headers, &body).unwrap().status, 201);
    }
    let notices = notices_with(&world, "kim (Core): Review");
    assert!(notices.contains("- Core: Busy"), "{notices}");
    assert!(!notices.contains("Interview") && !notices.contains("dana"), "{notices}");
}

#[test]
#[ignore = "needs Postfix and Dovecot: .ci/test has them"]
fn a_policy_is_confirmed_only_if_it_was_mailed() {
    let world = World::at(0, &["to=maria@denver.example.org"]);
    let api = world.core().api();
    // Mail is not sent for a policy that has ended.
    for (id, day, confirmed) in [("OLD", "2020-04-01", 0), ("NEW", "2090-04-01", 1)] {
        let payload = json!({ "policy_id": id, "start_date": day, "end_date": day });
        api.send("POST", "/v1/publish", &json!({ "type": "policy_start", "payload": payload }))
            .unwrap();
        wait_for("the delivery", || Ok(api.get("/v1/subscriptions/People")?["pending"] == 0))
            .unwrap();
        world.wait_until_told("maria", confirmed);
    }
    let count = |id: &str| {
        api.get(&format!("/v1/status?policy={id}")).unwrap()["policy"]["confirmed_by"].clone()
    };
    wait_for("the confirmation", || Ok(count("NEW") == 1)).unwrap();
    assert_eq!(count("OLD"), 0);
}

fn tomorrow() -> Value {
    let today = jiff::tz::TimeZone::UTC.to_datetime(jiff::Timestamp::now()).date();
    json!(format!("{}T14:00:00", today.tomorrow().unwrap()))
}

#[test]
#[ignore = "needs Postfix and Dovecot: .ci/test has them"]
fn a_mail_server_that_dies_among_1000_changes_loses_none() {
    const COUNT: usize = 1000;
    let world = World::new(&["to=maria@denver.example.org", "connections=32"]);
    let api = world.core().api();
    let uid = |n: usize| format!("meeting-{n}");
    let events: Vec<Value> = (0..COUNT)
        .map(|n| {
            let mut event = meeting(&format!("Meeting {n}"));
            event["uid"] = json!(uid(n));
            event
        })
        .collect();
    api.send("POST", "/v1/events", &json!(events)).unwrap();
    // To look at all of them takes the time that they need.
    let wait_for_some = |count: usize| {
        wait_for("messages", || {
            std::thread::sleep(Duration::from_millis(100));
            Ok(world.mail.messages("maria").len() >= count)
        })
    };
    wait_for_some(100).unwrap();
    world.mail.kill();
    // Some change twice while it is away: people hear of the last state alone.
    for title in ["Moved", "Moved again"] {
        for n in 0..20 {
            api.send("PATCH", &format!("/v1/events/{}", uid(n)), &json!({"title": title})).unwrap();
        }
    }
    world.mail.go_on().unwrap();
    let told = || {
        let mut titles = std::collections::BTreeMap::<String, Vec<String>>::new();
        for text in world.told("maria") {
            titles.entry(value(&text, "UID")).or_default().push(value(&text, "SUMMARY"));
        }
        titles
    };
    let is_told = || {
        let told = told();
        told.len() == COUNT && (0..20).all(|n| told[&uid(n)].last().unwrap() == "Moved again")
    };
    let waited = wait_for_some(COUNT).and_then(|_| {
        wait_for("all messages", || {
            std::thread::sleep(Duration::from_secs(1));
            Ok(is_told())
        })
    });
    waited.unwrap_or_else(|error| panic!("{error}: {} told; {}", told().len(), world.state()));
    assert!((0..20).all(|n| !told()[&uid(n)].contains(&"Moved".to_owned())), "{:?}", told());
}

/// RFC 6868 allows a line break in a name, and RFC 5322 does not allow one in a header.
#[test]
#[ignore = "needs Postfix and Dovecot: .ci/test has them"]
fn an_attendee_whose_name_has_a_line_break_is_invited() {
    let world = World::new(&[]);
    let mut event = meeting("Council");
    let attendee = |name: &str, email: &str| json!({"name": name, "email": email, "roles": {"attendee": true}});
    event["participants"] = json!({
        "1": attendee("Kim\nLee", MARIA),
        "2": attendee("\"Tom\", <Jr.>\r\nBcc: ü\\\u{0}\u{7f}", "tom@denver.example.org"),
    });
    world.denver().api().send("POST", "/v1/events", &event).unwrap();
    for person in ["maria", "tom"] {
        let invitation = world.wait_until_told(person, 1).remove(0);
        assert!(invitation.contains("CN=Kim Lee"), "{invitation}");
    }
}

#[test]
#[ignore = "needs Postfix and Dovecot: .ci/test has them"]
fn a_reply_counts_if_a_person_opened_it_first() {
    let world = World::new(&["to=maria@denver.example.org"]);
    world.denver().api().send("PUT", "/v1/events/council", &meeting("Council")).unwrap();
    let invitation = world.wait_until_told("maria", 1).remove(0);
    wait_for("nothing to be owed", || Ok(world.is_settled())).unwrap();
    world.denver().call(&["system", "pause", "People"]).unwrap();
    world.mail.send("maria", "calendar", &answer(&invitation, MARIA, "DECLINED")).unwrap();
    wait_for("the reply", || Ok(world.mail.messages("calendar").len() == 1)).unwrap();
    world.mail.mark_all_read("calendar").unwrap();
    world.denver().call(&["system", "resume", "People"]).unwrap();
    let declined = vec![(format!("mailto:{MARIA}"), "declined".to_owned())];
    let waited = wait_for("her answer", || Ok(statuses(world.denver(), "council") == declined));
    waited.unwrap_or_else(|error| panic!("{error}: {}", world.state()));
}
