//! RFC 6638: rooms and people that are invited.

use fasti_model::command::Status;
use fasti_model::systems::{NewSubscription, Secret, Start, Target};
use fasti_replication::notice::systems::Filter;

use super::{Dav, DavAnswer, Office, common, event, of, put, query, sync, token, told};

const ROOM: &str = "mailto:room-1@fasti.invalid";
const BOB: &str = "mailto:bob@denver.fasti.invalid";

fn denver() -> Office {
    let office = Office::in_zone("America/Denver");
    let added = common::json(&office.node, "POST /v1/resources", r#"{"name":"Room 1"}"#);
    assert_eq!(added.json()["address"], "room-1@fasti.invalid");
    office
}

fn bob(office: &Office, role: &str) -> Dav {
    let body = format!(r#"{{"name":"bob","role":"{role}"}}"#);
    let added = common::json(&office.node, "POST /v1/users", &body).json();
    let base = format!("http://{}/dav/calendars/default/", office.node.address);
    Dav::new(&base, "bob", added["password"].as_str().unwrap())
}

fn invitation(uid: &str, attendees: &[&str]) -> String {
    let lines = attendees.iter().map(|it| format!("ATTENDEE;PARTSTAT=NEEDS-ACTION:{it}"));
    let lines = lines.collect::<Vec<_>>().join("\n");
    let time = "DTSTART:20900401T090000Z\nDTEND:20900401T100000Z";
    event(uid, &format!("{time}\nSUMMARY:Talk\nORGANIZER:mailto:ann@denver.fasti.invalid\n{lines}"))
}

#[track_caller]
fn assert_attendee(dav: &Dav, name: &str, address: &str, parts: &[&str]) {
    let text = dav.read(name).unwrap().unwrap().1.replace("\n ", "");
    let line = text.lines().find(|it| it.starts_with("ATTENDEE") && it.ends_with(address));
    assert!(parts.iter().all(|it| line.unwrap().contains(it)), "{parts:?}: {text}");
}

fn free_busy(dav: &Dav, outbox: &str, address: &str) -> DavAnswer {
    let question = invitation("q", &[address]).replace("VEVENT", "VFREEBUSY");
    let question = question
        .replace("VERSION", "METHOD:REQUEST\nVERSION")
        .replace("01T09", "01T00")
        .replace("01T10", "03T00");
    let outbox = dav.at(&format!("/dav/principals/{outbox}/outbox/"));
    outbox.request("POST", "", &[("content-type", "text/calendar")], &question).unwrap()
}

#[test]
fn a_room_answers_in_the_event_and_its_answer_is_no_edit() {
    let office = denver();
    let dav = &office.dav;
    put(dav, "a.ics", &invitation("a", &[ROOM]), &[]);
    put(dav, "b.ics", &invitation("b", &[ROOM]).replace("NEEDS-ACTION", "ACCEPTED"), &[]);
    assert_attendee(dav, "a.ics", ROOM, &["=ACCEPTED", "STATUS=2.0", "CUTYPE=ROOM", "CN=Room 1;"]);
    assert_attendee(dav, "b.ics", ROOM, &["=DECLINED", "next available 2090-04-01 10:00"]);
    let (etag, declined) = dav.read("b.ics").unwrap().unwrap();
    let since = token(&sync(dav, "", None));

    put(dav, "a.ics", &invitation("a", &[]), &[]);
    assert_eq!(told(&sync(dav, &since, None)), of(&[("a.ics", 200), ("b.ics", 200)]));
    assert_eq!(dav.request("GET", "b.ics", &[("if-none-match", &etag)], "").unwrap().status, 200);
    let entries = office.node.ask(Status).unwrap().entries;
    assert_eq!(put(dav, "b.ics", &declined, &[("if-match", &etag)]).status, 204);
    assert_eq!(office.node.ask(Status).unwrap().entries, entries);
    assert_attendee(dav, "b.ics", ROOM, &["=ACCEPTED"]);
    assert_eq!(dav.request("DELETE", "b.ics", &[("if-match", &etag)], "").unwrap().status, 204);
    assert_eq!(free_busy(dav, "ann", ROOM).count("FREEBUSY:"), 0);
}

#[test]
fn a_whole_day_is_booked_where_the_office_is() {
    let office = denver();
    let day = event("day", &format!("DTSTART;VALUE=DATE:20900401\nATTENDEE:{ROOM}"));
    for _ in 0..2 {
        put(&office.dav, "day.ics", &day, &[]);
        assert_attendee(&office.dav, "day.ics", ROOM, &["=ACCEPTED"]);
        let busy = free_busy(&office.dav, "ann", ROOM);
        assert_eq!(busy.count("FREEBUSY:20900401T060000Z/20900402T060000Z"), 1, "{busy:?}");
    }
}

#[test]
fn the_organizer_is_told_whom_no_invitation_reaches() {
    let office = denver();
    bob(&office, "editor");
    let outside = "mailto:eve@example.org";
    let all = [
        (BOB, "STATUS=1.2"),
        ("mailto:cy@boston.fasti.invalid", "STATUS=1.1"),
        ("mailto:cy@denver.fasti.invalid", "STATUS=3.7"),
        ("mailto:room-9@fasti.invalid", "STATUS=3.7"),
        (outside, "STATUS=5.2"),
    ];
    put(&office.dav, "a.ics", &invitation("a", &all.map(|it| it.0)), &[]);
    for (address, status) in all {
        assert_attendee(&office.dav, "a.ics", address, &[status]);
    }
    for (name, options, status) in [("b", r#"{"to":"x@example.org"}"#, "=5.2"), ("c", "{}", "=1.0")]
    {
        let target = Target { url: "smtp://example.org".into(), options: options.into() };
        let (filter, secret) = (Filter::default(), Secret(vec![7; 32]));
        let mail = NewSubscription { name: name.into(), target, filter, start: Start::Now, secret };
        office.node.ask(mail).unwrap();
        put(&office.dav, name, &invitation(name, &[outside]), &[]);
        assert_attendee(&office.dav, name, outside, &[status]);
    }
    // Past events send no mail.
    put(&office.dav, "past", &invitation("past", &[outside]).replace("2090", "2020"), &[]);
    assert_attendee(&office.dav, "past", outside, &["=5.2"]);
}

#[test]
fn a_reader_asks_who_is_busy_and_tidies_his_inbox_and_no_more() {
    let office = denver();
    let bob = bob(&office, "reader");
    assert_eq!(put(&bob, "a.ics", &invitation("a", &[ROOM]), &[]).status, 403);
    put(&office.dav, "a.ics", &invitation("a", &[ROOM, BOB]), &[]);
    put(&office.dav, "past.ics", &invitation("past", &[BOB]).replace("2090", "2020"), &[]);
    for address in [ROOM, BOB] {
        let busy = free_busy(&bob, "bob", address);
        assert_eq!(busy.count("FREEBUSY:20900401T090000Z/20900401T100000Z"), 1, "{busy:?}");
    }
    assert_eq!(free_busy(&bob, "bob", "mailto:eve@example.org").count(">3.7;"), 1);
    assert_eq!(free_busy(&bob, "ann", ROOM).status, 403);

    let [inbox, spied] = [&bob, &office.dav].map(|it| it.at("/dav/principals/bob/inbox/"));
    let messages = told(&query(&inbox, ""));
    let [(name, _)] = &messages[..] else { panic!("{messages:?}") };
    assert!(inbox.read(name).unwrap().unwrap().1.contains("METHOD:REQUEST"));
    assert_eq!(told(&query(&spied, "")), []);
    for method in ["GET", "DELETE"] {
        assert_eq!(spied.request(method, name, &[], "").unwrap().status, 403);
    }
    inbox.delete(name).unwrap();
    assert_eq!(told(&query(&inbox, "")), []);
    put(&office.dav, "a.ics", &invitation("a", &[BOB]).replace("0401T", "0402T"), &[]);
    assert_eq!(told(&query(&inbox, "")).len(), 1, "another day is another invitation");
}

#[test]
fn who_goes_by_the_schedule_tag_overwrites_no_answer() {
    let office = denver();
    let (ann, bob, text) = (&office.dav, bob(&office, "editor"), invitation("a", &[BOB]));
    let made = put(ann, "a.ics", &text, &[]);
    let tag = [("if-schedule-tag-match", made.header("schedule-tag"))];
    assert_eq!(put(&bob, "a.ics", &text.replace("NEEDS-ACTION", "DECLINED"), &tag).status, 204);
    assert_eq!(put(ann, "a.ics", &text.replace("Talk", "Walk"), &tag).status, 204);
    assert_attendee(ann, "a.ics", BOB, &["=DECLINED"]);
    assert_eq!(free_busy(ann, "ann", BOB).count("FREEBUSY:"), 0);
    assert_eq!(put(ann, "a.ics", &text, &tag).status, 412);
    assert_eq!(ann.request("DELETE", "a.ics", &tag, "").unwrap().status, 412);
}

#[test]
fn rooms_are_found_by_name_address_and_kind() {
    let office = denver();
    for (by, text) in [
        ("d:displayname", "om 1"),
        ("cs:email-address-set", "room-1@"),
        ("c:calendar-user-type", "ROOM"),
    ] {
        let search = format!(
            "<d:property-search><d:prop><{by}/></d:prop><d:match>{text}</d:match></d:property-search>\
             <d:prop><c:calendar-user-address-set/></d:prop>"
        );
        let found = office
            .dav
            .at("/dav/")
            .ask("REPORT", "0", "d:principal-property-search", &search)
            .unwrap();
        assert_eq!((told(&found).len(), found.count(ROOM)), (1, 1), "{found:?}");
    }
}

#[test]
fn a_removed_guest_finds_a_cancellation_in_the_inbox() {
    let office = denver();
    let bob = bob(&office, "editor");
    let inbox = bob.at("/dav/principals/bob/inbox/");
    let messages = || -> Vec<String> {
        let names = told(&query(&inbox, ""));
        names.iter().map(|(name, _)| inbox.read(name).unwrap().unwrap().1).collect()
    };
    let invited = invitation("a", &[BOB, ROOM]);
    put(&office.dav, "a.ics", &invited, &[]);
    put(&bob, "a.ics", &invited.replacen("NEEDS-ACTION", "ACCEPTED", 1), &[]);
    assert!(messages().is_empty());

    let without_bob = invitation("a", &[ROOM]);
    put(&office.dav, "a.ics", &without_bob, &[]);
    let [cancellation] = &messages()[..] else { panic!("{:?}", messages()) };
    // RFC 5546, section 3.2.5: it names only the removed attendee, and has no status.
    for line in ["METHOD:CANCEL", "UID:a", "ORGANIZER", "SEQUENCE", &format!("ATTENDEE:{BOB}")] {
        assert!(cancellation.contains(line), "{line}: {cancellation}");
    }
    assert!(!cancellation.contains("STATUS") && !cancellation.contains(ROOM), "{cancellation}");

    // An app that acts on it cannot cancel the meeting for the others.
    assert_eq!(bob.request("DELETE", "a.ics", &[], "").unwrap().status, 403);

    // Once it is deleted, later changes do not bring it back.
    inbox.delete(&told(&query(&inbox, ""))[0].0).unwrap();
    put(&office.dav, "a.ics", &without_bob.replace("0401T", "0402T"), &[]);
    assert!(messages().is_empty());

    put(&office.dav, "a.ics", &invited.replace("0401T", "0403T"), &[]);
    assert!(matches!(&messages()[..], [only] if only.contains("METHOD:REQUEST")));
}
