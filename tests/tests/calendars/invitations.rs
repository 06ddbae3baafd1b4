//! Which invitations a mail subscription sends, and to whom.
#![allow(missing_docs, clippy::unwrap_used)]

mod replies;
mod retention;

use std::time::Duration;

use fasti_tests::mocks::SmtpSink;
use fasti_tests::{Cluster, Dav, Node, fasti, wait_for};
use jiff::Timestamp;
use mail_parser::MessageParser;
use serde_json::{Value, json};

const ANN: &str = "ann@denver.example";
const BOB: &str = "bob@boston.example";
const GUEST: &str = "out@partner.example";
const STAFF: &str = "staff@denver.example";
const SENDER: &str = "calendar@denver.example";
const WEEKLY: &str = "RRULE:FREQ=WEEKLY\n";

/// One office with a mail subscription, and Ann's calendar app.
struct Office {
    cluster: Cluster,
    sink: SmtpSink,
    ann: Dav,
}

impl Office {
    fn new(options: &[&str]) -> Self {
        let cluster = Cluster::found(&fasti(), "Denver").unwrap();
        let sink = add_mail(&cluster.nodes[0], options);
        let ann = Dav::of(&cluster.nodes[0], ANN).unwrap();
        Self { cluster, sink, ann }
    }

    fn node(&self) -> &Node {
        &self.cluster.nodes[0]
    }

    /// Saves the meeting in Ann's app, and waits for its mail.
    fn save(&self, components: &[String]) {
        self.ann.write("meeting.ics", &calendar(components)).unwrap();
        drain(self.node());
    }

    /// Changes the meeting through the API, and waits for its mail.
    fn send(&self, method: &str, body: &Value) {
        self.node().api().send(method, "/v1/events/meeting", body).unwrap();
        drain(self.node());
    }

    /// Restores the node from a backup, or replaces its subscription by one with these options.
    fn lose_receipts(&mut self, is_restored: bool, options: &[&str]) {
        if is_restored {
            let backup = self.cluster.root().join("denver.backup");
            let node = &mut self.cluster.nodes[0];
            node.call(&["backup", backup.to_str().unwrap()]).unwrap();
            node.stop().unwrap();
            std::fs::remove_dir_all(node.dir()).unwrap();
            node.call(&["restore", backup.to_str().unwrap()]).unwrap();
            node.start().unwrap();
            // The node has a new port.
            let (address, _) = node.api().address();
            self.ann = self.ann.with_base(format!("{address}/dav/calendars/default/"));
        } else {
            self.node().call(&["system", "remove", "Mail"]).unwrap();
            self.sink = add_mail(self.node(), options);
        }
    }

    fn methods(&self, address: &str) -> Vec<String> {
        self.sink.invitations_to(address).iter().map(|text| value(text, "METHOD")).collect()
    }

    fn last(&self, address: &str) -> String {
        self.sink.invitations_to(address).pop().unwrap()
    }
}

fn add_mail(node: &Node, options: &[&str]) -> SmtpSink {
    let sink = SmtpSink::start().unwrap();
    let (url, from) = (sink.url(), format!("from={SENDER}"));
    let mut args = vec!["system", "add", "Mail", &url, "--option", &from];
    args.extend(options.iter().flat_map(|option| ["--option", option]));
    node.call(&args).unwrap();
    sink
}

/// A write queues its deliveries before it returns, so an empty queue means that all mail is sent.
fn drain(node: &Node) {
    let is_empty = || Ok(node.api().get("/v1/status")?["deliveries"]["pending"] == 0);
    wait_for("all deliveries", is_empty).unwrap();
}

fn calendar(components: &[String]) -> String {
    format!(
        "BEGIN:VCALENDAR\nVERSION:2.0\nPRODID:-//t//t//EN\n{}END:VCALENDAR\n",
        components.concat()
    )
}

/// Ann's meeting on March 10.
fn meeting(lines: &str, attendees: &[&str]) -> String {
    let attendee = |address: &&str| format!("ATTENDEE;PARTSTAT=NEEDS-ACTION:mailto:{address}\n");
    format!(
        "BEGIN:VEVENT\nUID:meeting\nDTSTAMP:20261220T000000Z\nDTSTART:20360310T160000Z\nDURATION:PT1H\n\
         SUMMARY:Budget\nORGANIZER:mailto:{ANN}\n{lines}{}END:VEVENT\n",
        attendees.iter().map(attendee).collect::<String>()
    )
}

/// The occurrence on March 17.
fn occurrence(attendees: &[&str]) -> String {
    meeting("RECURRENCE-ID:20360317T160000Z\n", attendees).replace("20360310", "20360317")
}

/// The meeting in the API.
fn event(attendees: &[&str]) -> Value {
    let mut event = json!({ "@type": "Event", "title": "Budget", "start": "2036-03-10T16:00:00" });
    for (id, address) in attendees.iter().enumerate() {
        event["participants"][id.to_string()] = json!({ "sendTo": { "imip": format!("mailto:{address}") }, "roles": { "attendee": true } });
    }
    event
}

fn line<'a>(text: &'a str, name: &str) -> &'a str {
    text.lines().find(|line| line.starts_with(name)).unwrap_or_default()
}

fn value(text: &str, name: &str) -> String {
    line(text, name).rsplit(':').next().unwrap_or_default().to_owned()
}

/// An attendee's line in the meeting, as an app gets it.
fn attendee_line(app: &Dav, name: &str, address: &str) -> String {
    let text = app.read(name).unwrap().unwrap().1.replace("\n ", "");
    let is_wanted = |line: &&str| line.starts_with("ATTENDEE") && line.ends_with(address);
    text.lines().find(is_wanted).unwrap().to_owned()
}

/// RFC 2047, section 7: text that looks like an encoded word must itself be encoded.
#[test]
fn titles_and_names_that_look_like_encoded_words_are_shown_as_typed() {
    let office = Office::new(&[]);
    let title = "Travel=?utf-8?q?_is_canceled?= für Zürich, Köln und Łódź  =?utf-8?b?eA==?=";
    let name = "=?utf-8?q?The_Director?=";
    let mut meeting = event(&[GUEST, BOB]);
    meeting["title"] = json!(title);
    meeting["participants"]["0"]["name"] = json!(name);
    office.send("PUT", &meeting);

    let raw = office.sink.messages_to(GUEST).pop().unwrap();
    let message = MessageParser::default().parse(&raw).unwrap();
    assert_eq!(message.subject(), Some(title));
    let guest = message.to().unwrap().mailboxes().find(|to| to.address() == Some(GUEST)).unwrap();
    assert_eq!(guest.name(), Some(name));
}

/// RFC 6638, section 3.2.2: only the organizer invites.
#[test]
fn a_meeting_that_another_program_manages_sends_no_mail() {
    let office = Office::new(&[]);
    let list = SmtpSink::start().unwrap();
    let options = ["--option", "from=a@denver.example", "--option", "to=staff@denver.example"];
    office.node().call(&[&["system", "add", "List", &list.url()], &options[..]].concat()).unwrap();
    let mut event = event(&[ANN, "x@third.example"]);
    event["replyTo"] = json!({ "imip": "mailto:boss@vendor.example" });
    event["fasti:invite"] = json!(false);
    office.send("PUT", &event);
    office.send("PATCH", &json!({ "start": "2036-03-11T16:00:00" }));
    office.send("DELETE", &Value::Null);
    assert_eq!((office.sink.count(), list.count()), (0, 0));

    office.send("PATCH", &json!({ "fasti:invite": null, "status": "confirmed" }));
    assert_eq!((office.sink.count(), list.count()), (1, 1));
}

/// RFC 6638, section 7.1.
#[test]
fn saving_an_outsiders_meeting_sends_no_mail() {
    let office = Office::new(&[]);
    let invitation = include_str!("meetings/cases/strangers-meeting.ics");
    office.ann.write("theirs.ics", invitation).unwrap();
    drain(office.node());
    office.ann.request("DELETE", "theirs.ics", &[], "").unwrap();
    office.save(&[meeting("", &[GUEST])]);
    assert_eq!(office.methods(GUEST), ["REQUEST"]);
    assert_eq!(office.sink.count(), 1);
}

#[test]
fn a_file_import_sends_no_mail_even_from_the_organizer() {
    let office = Office::new(&[]);
    for (lines, start) in [("", "20360310"), ("SEQUENCE:1\n", "20360311")] {
        let file = calendar(&[meeting(lines, &[GUEST]).replace("20360310", start)]);
        let headers = [("content-type", "application/octet-stream")];
        let response =
            office.ann.at("/v1/import/events").request("POST", "", &headers, &file).unwrap();
        assert_eq!(response.status, 200, "{}", response.body);
        drain(office.node());
    }
    let stored = office.node().api().get("/v1/events/meeting").unwrap();
    assert_eq!(stored["start"], "2036-03-11T16:00:00");
    assert_eq!(office.methods(GUEST), [""; 0]);

    office.save(&[meeting("SEQUENCE:2\n", &[GUEST])]);
    assert_eq!(office.methods(GUEST), ["REQUEST"]);
}

#[test]
fn an_attendee_whom_the_app_invites_gets_no_mail() {
    let office = Office::new(&[]);
    let agents = format!(
        "ATTENDEE;SCHEDULE-AGENT=CLIENT:mailto:{GUEST}\nATTENDEE;SCHEDULE-AGENT=NONE:mailto:x@third.example\n\
         ATTENDEE;SCHEDULE-AGENT=SERVER:mailto:{BOB}\n"
    );
    office.save(&[meeting(&agents, &[])]);

    // The parameter survives a response that the app did not write.
    let stored = office.node().api().event("meeting").unwrap().unwrap();
    let mut ids = stored["participants"].as_object().unwrap().iter();
    let (id, _) = ids.find(|(_, one)| one["sendTo"]["imip"] == format!("mailto:{GUEST}")).unwrap();
    office.send("PATCH", &json!({ "participants": { id: { "participationStatus": "accepted" } } }));
    let text = office.ann.read("meeting.ics").unwrap().unwrap().1;
    office.ann.write("meeting.ics", &text.replace("SUMMARY:Budget", "SUMMARY:Plans")).unwrap();
    drain(office.node());
    office.send("DELETE", &Value::Null);

    assert_eq!(office.methods(BOB), ["REQUEST", "REQUEST", "CANCEL"]);
    for address in [GUEST, "x@third.example", ANN] {
        assert_eq!(office.methods(address), [""; 0], "{address}");
    }
}

/// RFC 6638, sections 3.2.1 and 3.2.9.
#[test]
fn one_office_mails_for_the_network() {
    let cluster = Cluster::of(&fasti(), &["Denver", "Boston", "Austin"]).unwrap();
    let sinks = [0, 1].map(|office| add_mail(&cluster.nodes[office], &[]));
    let [ann, at_austin] = [0, 2].map(|office| Dav::of(&cluster.nodes[office], ANN).unwrap());
    let count_systems =
        || Ok(cluster.nodes[2].api().text("/v1/status")?.matches("\"smtp\"").count());
    wait_for("both notices", || count_systems().map(|count| count == 2)).unwrap();

    let text = calendar(&[meeting("", &[BOB, "cy@denver.fasti.invalid", GUEST])]);
    ann.write("meeting.ics", &text).unwrap();
    at_austin.write("other.ics", &text.replace("UID:meeting", "UID:other")).unwrap();
    let private = text.replace("UID:meeting", "UID:private\nCLASS:PRIVATE");
    at_austin.write("private.ics", &private).unwrap();
    cluster.wait_until_equal().unwrap();
    cluster.nodes.iter().for_each(drain);

    let invitations = sinks.iter().flat_map(|sink| sink.invitations_to(GUEST));
    let mut uids: Vec<String> = invitations.map(|text| value(&text, "UID")).collect();
    uids.sort();
    assert_eq!(uids, ["meeting", "other"]);
    assert!(attendee_line(&at_austin, "other.ics", GUEST).contains("SCHEDULE-STATUS=1.0"));
    // No office that has a mail subscription knows this meeting's attendees.
    assert!(attendee_line(&at_austin, "private.ics", GUEST).contains("SCHEDULE-STATUS=5.2"));
}

/// RFC 6638, section 3.2.9: the status is the result of the last invitation.
#[test]
fn an_unchanged_save_keeps_the_status_of_an_invitation() {
    let office = Office::new(&[]);
    office.save(&[meeting("", &[GUEST])]);
    office.node().call(&["subscription", "remove", "Mail"]).unwrap();

    let (_, text) = office.ann.read("meeting.ics").unwrap().unwrap();
    office.ann.write("meeting.ics", &text).unwrap();
    assert!(attendee_line(&office.ann, "meeting.ics", GUEST).contains("SCHEDULE-STATUS=1.0"));

    office.ann.write("meeting.ics", &text.replace("T160000Z", "T170000Z")).unwrap();
    assert!(attendee_line(&office.ann, "meeting.ics", GUEST).contains("SCHEDULE-STATUS=5.2"));
}

/// RFC 6638, section 3.2.6.
#[test]
fn a_guest_gets_only_the_occurrences_that_invite_them() {
    let office = Office::new(&[]);
    let series = meeting(WEEKLY, &[BOB]);
    office.save(std::slice::from_ref(&series));
    office.save(&[series.clone(), occurrence(&[BOB, GUEST])]);
    assert_eq!(office.methods(BOB), ["REQUEST"]);
    assert_eq!(office.methods(GUEST), ["REQUEST"]);
    let request = office.last(GUEST);
    assert_eq!((request.matches("BEGIN:VEVENT").count(), line(&request, "RRULE")), (1, ""));
    for name in ["RECURRENCE-ID", "DTSTART"] {
        assert_eq!(value(&request, name), "20360317T160000Z", "{request}");
    }
    assert!(request.contains(&format!("RSVP=TRUE:mailto:{GUEST}")), "{request}");

    office.save(&[series.clone(), occurrence(&[GUEST])]);
    assert_eq!(value(&office.last(BOB), "EXDATE"), "20360317T160000Z");
    assert_eq!(office.methods(GUEST), ["REQUEST"]);

    office.save(&[series]);
    assert_eq!(office.methods(GUEST), ["REQUEST", "CANCEL"]);
    let cancel = office.last(GUEST);
    assert_eq!(value(&cancel, "RECURRENCE-ID"), "20360317T160000Z");
    assert_eq!(value(&cancel, "STATUS"), "CANCELLED");
    assert_eq!(office.methods(BOB), ["REQUEST"; 3]);
    assert_eq!(line(&office.last(BOB), "EXDATE"), "");
}

#[test]
fn changes_that_do_not_concern_a_guest_send_no_mail() {
    let office = Office::new(&[]);
    let alarm =
        "BEGIN:VALARM\nACTION:DISPLAY\nDESCRIPTION:x\nTRIGGER:-PT5M\nEND:VALARM\nEND:VEVENT";
    let series = meeting(WEEKLY, &[BOB, GUEST]);
    office.save(std::slice::from_ref(&series));
    let declined = |text: &str| text.replacen("NEEDS-ACTION", "DECLINED", 1);
    office.save(&[
        series.replace(WEEKLY, "RRULE:FREQ=WEEKLY\nCATEGORIES:Finance\nTRANSP:TRANSPARENT\n")
    ]);
    office.save(&[series.replace("END:VEVENT", alarm)]);
    office.save(&[declined(&series)]);
    office.save(&[series, declined(&occurrence(&[BOB, GUEST]))]);
    office.save(&[meeting(WEEKLY, &[BOB, GUEST, "x@third.example"])]);
    assert_eq!(office.methods(GUEST), ["REQUEST"]);
    assert_eq!(office.methods("x@third.example"), ["REQUEST"]);

    office.send("PATCH", &json!({ "locations": { "1": { "name": "New hall" } } }));
    assert_eq!(value(&office.last(GUEST), "LOCATION"), "New hall");
}

/// RFC 5546, sections 2.1.3 to 2.1.5.
#[test]
fn an_invitation_has_the_organizer_guests_and_sequence_of_the_event() {
    let office = Office::new(&[]);
    let text = meeting("SEQUENCE:4\n", &[ANN, GUEST, "cy@denver.fasti.invalid"]);
    office.save(std::slice::from_ref(&text));
    let first = office.last(GUEST);
    let organizer = format!("ORGANIZER;SENT-BY=\"mailto:{SENDER}\":mailto:{ANN}");
    assert_eq!((line(&first, "ORGANIZER"), &*value(&first, "SEQUENCE")), (&*organizer, "4"));
    assert_eq!(first.matches("\nATTENDEE").count(), 3, "{first}");

    office.save(&[text.replace("Budget", "Plans")]);
    let renamed = office.last(GUEST);
    assert_eq!(value(&renamed, "SEQUENCE"), "4");
    assert!(value(&renamed, "DTSTAMP") > value(&first, "DTSTAMP"), "{renamed}");
    office.save(&[text.replace("SEQUENCE:4", "SEQUENCE:5").replace("0310", "0311")]);
    assert_eq!(value(&office.last(GUEST), "SEQUENCE"), "5");
    office.send("PATCH", &json!({ "start": "2036-03-12T16:00:00" }));
    assert_eq!(value(&office.last(GUEST), "SEQUENCE"), "6");
    office.send("DELETE", &Value::Null);
    assert_eq!(value(&office.last(GUEST), "SEQUENCE"), "7");
    office.send("PATCH", &json!({ "status": "confirmed" }));
    assert_eq!(value(&office.last(GUEST), "SEQUENCE"), "8");
    assert_eq!(office.methods(ANN), [""; 0]);
}

/// Guests' apps may reject an update from another organizer, so mail keeps the first one, and the operator is told.
#[test]
fn guests_get_the_successors_changes_after_a_hand_over() {
    let office = Office::new(&[]);
    let successor = Dav::of(office.node(), STAFF).unwrap();
    office.save(&[meeting("", &[ANN, GUEST, STAFF])]);
    let first = office.last(GUEST);
    office.node().call(&["user", "disable", ANN]).unwrap();
    let result = office.node().call(&["user", "hand-over", ANN, "--to", STAFF, "--json"]).unwrap();
    assert!(result.contains("forward that mailbox"), "{result}");
    drain(office.node());
    assert_eq!(office.methods(GUEST), ["REQUEST"]);

    let text = successor.read("meeting.ics").unwrap().unwrap().1;
    successor.write("meeting.ics", &text.replace("20360310", "20360311")).unwrap();
    drain(office.node());
    let moved = office.last(GUEST);
    assert_eq!(value(&moved, "DTSTART"), "20360311T160000Z");
    assert_eq!(value(&moved, "ORGANIZER"), value(&first, "ORGANIZER"));
    assert!(value(&moved, "SEQUENCE") > value(&first, "SEQUENCE"), "{moved}");
    successor.request("DELETE", "meeting.ics", &[], "").unwrap();
    drain(office.node());
    assert_eq!(office.methods(GUEST), ["REQUEST", "REQUEST", "CANCEL"]);
    assert_eq!(office.methods(STAFF), ["REQUEST"]);
    assert_eq!(office.methods(ANN), [""; 0]);
}

/// Apps ignore an update with a lower `SEQUENCE`, and backups do not record what was sent.
#[test]
fn the_sequence_still_increases_after_a_restore() {
    let mut office = Office::new(&[]);
    office.save(&[meeting("", &[GUEST])]);
    let saved = Timestamp::now().as_second();
    office.send("PATCH", &json!({ "start": "2036-03-12T16:00:00" }));
    let sequence = |office: &Office| value(&office.last(GUEST), "SEQUENCE").parse::<u64>().unwrap();
    let before = sequence(&office);
    let [backup, restored] = ["backup", "restored"].map(|name| office.cluster.root().join(name));
    office.node().call(&["backup", backup.to_str().unwrap()]).unwrap();
    office.cluster.nodes[0].stop().unwrap();
    fasti().call(&restored, &["restore", backup.to_str().unwrap()]).unwrap();
    // An event's creation time has whole seconds.
    wait_for("the next second", || Ok(Timestamp::now().as_second() > saved)).unwrap();
    office.cluster.nodes[0] = Node::new(&fasti(), "Denver", &restored);
    office.cluster.nodes[0].start().unwrap();
    wait_for("the repeated invitation", || Ok(office.sink.count() == 3)).unwrap();
    assert!(sequence(&office) > before, "{}", office.last(GUEST));
}

#[test]
fn the_subject_names_the_act_that_ended_a_policy() {
    let office = Office::new(&[&format!("to={STAFF}")]);
    let run = |line: &str| {
        let args: Vec<&str> = line.split(' ').collect();
        office.node().call(&args).unwrap();
        drain(office.node());
    };
    let last_subject = || {
        let bytes = office.sink.messages_to(STAFF).pop().unwrap();
        let message = MessageParser::default().parse(bytes.as_slice()).unwrap();
        message.subject().unwrap().to_owned()
    };
    run("policy four-eyes off");

    run("policy publish policy_start --policy A --start 2090-01-01");
    run("policy revoke A");
    assert_eq!(last_subject(), "Revoked: A");

    run("policy publish policy_start --policy B --start 2090-01-01 --propose");
    run("policy reject B --reason Costs");
    assert_eq!(last_subject(), "Rejected: B");

    run("policy publish policy_start --policy C --start 2090-01-01");
    run("policy propose C");
    run("policy retract C");
    run("policy publish policy_cancel --policy C");
    assert_eq!(last_subject(), "Canceled: C");

    run("subscription edit Mail --approved true");
    run("policy publish policy_start --policy D --start 2090-01-01");
    run("policy approve D");
    run("policy revoke D");
    assert_eq!(last_subject(), "Revoked: D");
}

#[test]
fn a_list_never_gets_the_text_of_a_private_event() {
    for privacy in ["private", "secret"] {
        let office = Office::new(&[&format!("to={STAFF},{BOB}")]);
        office.send("PUT", &event(&[BOB]));
        office.send("PATCH", &json!({ "privacy": privacy, "title": "Dismissal" }));
        office.send("PATCH", &json!({ "description": "Dismissal" }));
        assert_eq!(office.methods(STAFF), ["REQUEST", "CANCEL"]);
        assert_eq!(value(&office.last(BOB), "DESCRIPTION"), "Dismissal");
        office.send("DELETE", &Value::Null);
        assert_eq!(office.methods(BOB).last().unwrap(), "CANCEL");

        // This event is private through its calendar alone.
        let api = office.node().api();
        api.send("PATCH", "/v1/calendars/hr", &json!({ "privacy": privacy })).unwrap();
        let mut event = event(&[]);
        event["fasti:calendar"] = json!("hr");
        api.send("PUT", "/v1/events/review", &event).unwrap();
        drain(office.node());

        assert_eq!(office.methods(STAFF), ["REQUEST", "CANCEL"]);
        let cancel = office.sink.messages_to(STAFF).pop().unwrap();
        let text = String::from_utf8(cancel).unwrap() + &office.last(STAFF);
        assert!(!text.contains("Dismissal"), "{text}");
    }
}

/// Exchange Online allows three concurrent connections.
#[test]
fn a_burst_uses_at_most_three_connections() {
    let office = Office::new(&[]);
    office.node().api().send("POST", "/v1/events", &json!(vec![event(&[GUEST]); 20])).unwrap();
    drain(office.node());
    assert_eq!(office.sink.count(), 20);
    assert!(office.sink.peak_connections() <= 3, "{}", office.sink.peak_connections());
}

/// RFC 5321, section 4.5.3.1.8: a server may limit a message to 100 recipients.
#[test]
fn each_of_many_guests_gets_one_invitation_despite_refusals() {
    let office = Office::new(&[]);
    let guests: Vec<String> =
        (0..120).map(|number| format!("{number:03}@partner.example")).collect();
    let guests: Vec<&str> = guests.iter().map(String::as_str).collect();
    office.sink.refuse(guests[0], Some(550));
    office.sink.refuse(guests[119], Some(450));
    office.node().api().send("PUT", "/v1/events/meeting", &event(&guests)).unwrap();
    let has_failed = || Ok(office.node().call(&["system", "deliveries"])?.contains(guests[119]));
    wait_for("the deferral", has_failed).unwrap();
    office.sink.refuse(guests[119], None);
    office.node().call(&["system", "resume", "Mail"]).unwrap();
    drain(office.node());
    let counts: Vec<usize> =
        guests.iter().map(|guest| office.sink.messages_to(guest).len()).collect();
    assert_eq!((counts[0], &counts[1..]), (0, &[1; 119][..]));
}

#[test]
fn the_text_lists_the_dates_of_a_rule_that_outlook_cannot_import() {
    let office = Office::new(&[]);
    let rule = "RRULE:FREQ=MONTHLY;BYMONTHDAY=2,15\n";
    office.save(&[meeting(rule, &[GUEST]).replace("20360310", "20360302")]);
    assert_eq!(line(&office.last(GUEST), "RRULE"), rule.trim());
    let message = office.sink.messages_to(GUEST).remove(0);
    let text = MessageParser::default().parse(&message).unwrap().body_text(0).unwrap().into_owned();
    for part in ["Outlook cannot import", "March 2, 2036", "March 15, 2036", "April 2, 2036"] {
        assert!(text.contains(part), "{text}");
    }
}

/// RFC 5321, section 4.5.3.1.10.
#[test]
fn a_full_mailbox_and_a_recipient_limit_delay_no_other_guest() {
    let office = Office::new(&[]);
    let guests = ["a@x.example", "b@x.example", "c@x.example", "d@x.example"];
    office.sink.limit_recipients(2);
    office.sink.refuse(guests[0], Some(452));
    office.node().api().send("PUT", "/v1/events/meeting", &event(&guests)).unwrap();
    let counts = || guests.map(|guest| office.methods(guest).len());
    wait_for("the other invitations", || Ok(counts() == [0, 1, 1, 1])).unwrap();
    office.sink.refuse(guests[0], None);
    drain(office.node());
    assert_eq!(counts(), [1; 4]);
}

#[test]
fn an_unacknowledged_invitation_is_canceled() {
    let office = Office::new(&[]);
    office.sink.hang_up(true);
    office.node().api().send("PUT", "/v1/events/meeting", &event(&[GUEST])).unwrap();
    wait_for("the invitation", || Ok(office.sink.count() > 0)).unwrap();
    office.node().call(&["event", "cancel", "meeting"]).unwrap();
    wait_for("the cancellation", || Ok(office.last(GUEST).contains("METHOD:CANCEL"))).unwrap();
}

/// Invites two guests, loses the subscription's records, and checks that a change cancels the invitation of `GUEST`.
fn assert_cancels_unrecorded_invitation(change: impl Fn(&Office)) {
    for is_restored in [false, true] {
        let mut office = Office::new(&[]);
        // The move raises the mail's `SEQUENCE` above the event's own.
        office.save(&[meeting("", &[GUEST, BOB])]);
        office.save(&[meeting("", &[GUEST, BOB]).replace("20360310", "20360320")]);
        let invitation = office.last(GUEST);

        office.lose_receipts(is_restored, &[]);
        change(&office);

        let cancellation = office.last(GUEST);
        assert_eq!(value(&cancellation, "METHOD"), "CANCEL");
        assert_eq!(line(&cancellation, "ORGANIZER"), line(&invitation, "ORGANIZER"));
        // RFC 5546, section 2.1.4.
        let sequence = |text: &str| value(text, "SEQUENCE").parse::<i64>().unwrap();
        assert!(sequence(&cancellation) > sequence(&invitation));
    }
}

#[test]
fn a_replaced_or_restored_subscription_cancels_the_earlier_invitations() {
    assert_cancels_unrecorded_invitation(|office| office.send("DELETE", &Value::Null));
}

#[test]
fn a_replaced_or_restored_subscription_cancels_a_removed_guests_invitation() {
    assert_cancels_unrecorded_invitation(|office| {
        office.send("PUT", &event(&[BOB]));
        assert_eq!(value(&office.last(BOB), "METHOD"), "REQUEST");
    });
}

#[test]
fn a_replaced_or_restored_subscription_cancels_the_last_guests_invitation() {
    assert_cancels_unrecorded_invitation(|office| office.send("PUT", &event(&[])));
}

#[test]
fn a_former_guest_learns_nothing_of_a_meeting_that_became_private() {
    assert_cancels_unrecorded_invitation(|office| {
        let mut private = event(&[BOB]);
        private["privacy"] = json!("private");
        private["title"] = json!("Dismissal");
        office.send("PUT", &private);

        let text = |address: &str| {
            let message = office.sink.messages_to(address).pop().unwrap();
            String::from_utf8(message).unwrap() + &office.last(address)
        };
        let (to_guest, to_bob) = (text(GUEST), text(BOB));
        assert!(!to_guest.contains("Dismissal") && !to_guest.contains(BOB), "{to_guest}");
        assert!(to_bob.contains("Dismissal"), "{to_bob}");
        assert!(!to_bob.contains("Budget") && !to_bob.contains(GUEST), "{to_bob}");
    });
}

#[test]
fn a_new_subscription_mails_no_erased_guest() {
    let mut office = Office::new(&[]);
    office.send("PUT", &event(&[BOB, GUEST]));
    office.node().call(&["system", "remove", "Mail"]).unwrap();
    office.sink = add_mail(office.node(), &[]);

    office.node().call(&["event", "erase", "--person", GUEST, "--yes"]).unwrap();
    office.send("PATCH", &json!({ "start": "2036-03-11T16:00:00" }));

    assert!(office.sink.messages_to(GUEST).is_empty());
    assert!(!office.last(BOB).contains(GUEST));
}

/// Writes the meeting while Bob is deferred, and pauses the subscription once the other guest has it.
fn send_partly(office: &Office, method: &str, body: &Value) {
    let (node, count) = (office.node(), office.methods(GUEST).len());
    office.sink.refuse(BOB, Some(450));
    node.api().send(method, "/v1/events/meeting", body).unwrap();
    wait_for("the message", || Ok(office.methods(GUEST).len() > count)).unwrap();
    wait_for("the deferral", || Ok(node.call(&["system", "deliveries", "--json"])?.contains(BOB)))
        .unwrap();
    node.call(&["system", "pause", "Mail"]).unwrap();
}

fn restart_and_resume(office: &mut Office) {
    let node = &mut office.cluster.nodes[0];
    node.stop().unwrap();
    office.sink.refuse(BOB, None);
    office.sink.delay(Duration::ZERO);
    node.start().unwrap();
    node.call(&["system", "resume", "Mail"]).unwrap();
    drain(node);
}

#[test]
fn a_restart_keeps_track_of_partly_sent_messages() {
    let mut office = Office::new(&[]);
    send_partly(&office, "PUT", &event(&[GUEST, BOB]));
    restart_and_resume(&mut office);
    assert_eq!([GUEST, BOB].map(|guest| office.methods(guest).len()), [1, 1]);

    send_partly(&office, "PATCH", &json!({ "start": "2036-03-20T16:00:00" }));
    let moved = office.last(GUEST);
    let back = json!({ "start": "2036-03-10T16:00:00" });
    office.node().api().send("PATCH", "/v1/events/meeting", &back).unwrap();
    restart_and_resume(&mut office);
    let last = office.last(GUEST);
    assert!(last.contains("20360310T160000"), "{last}");
    let sequence = |text: &str| value(text, "SEQUENCE").parse::<i64>().unwrap();
    assert!(sequence(&last) > sequence(&moved));
}

#[test]
fn a_new_server_cancels_the_partly_sent_invitation_of_a_removed_guest() {
    let mut office = Office::new(&[]);
    send_partly(&office, "PUT", &event(&[GUEST, BOB]));
    office.node().api().send("PUT", "/v1/events/meeting", &event(&[BOB])).unwrap();
    office.sink = SmtpSink::start().unwrap();
    office.node().call(&["system", "edit", "Mail", "--url", &office.sink.url()]).unwrap();
    office.node().call(&["system", "resume", "Mail"]).unwrap();
    drain(office.node());
    assert_eq!([office.methods(GUEST), office.methods(BOB)], [["CANCEL"], ["REQUEST"]]);
}

#[test]
fn an_invitation_in_flight_at_a_restart_is_canceled() {
    let mut office = Office::new(&[]);
    office.sink.delay(Duration::from_hours(1));
    office.node().api().send("PUT", "/v1/events/meeting", &event(&[GUEST])).unwrap();
    wait_for("the invitation", || Ok(office.sink.count() > 0)).unwrap();
    office.node().call(&["event", "cancel", "meeting"]).unwrap();
    restart_and_resume(&mut office);
    assert_eq!(office.methods(GUEST), ["REQUEST", "CANCEL"]);
}

#[test]
fn a_replay_mails_each_guest_once_more() {
    let office = Office::new(&[]);
    let counts = || [GUEST, BOB].map(|guest| office.methods(guest).len());
    let replay = |flag: &str, value: &str, expected: [usize; 2]| {
        office.node().call(&["system", "replay", "Mail", flag, value]).unwrap();
        wait_for("the replay", || Ok(counts() == expected)).unwrap();
    };
    office.sink.refuse(BOB, Some(550));
    office.send("PUT", &event(&[GUEST, BOB]));
    office.sink.refuse(BOB, Some(450));
    replay("--event", "meeting", [2, 0]);
    office.sink.refuse(BOB, None);
    drain(office.node());
    assert_eq!(counts(), [2, 1]);

    replay("--since", "beginning", [3, 2]);
    office.send("PATCH", &json!({ "keywords": { "finance": true } }));
    assert_eq!(counts(), [3, 2]);

    office.send("DELETE", &Value::Null);
    replay("--event", "meeting", [5, 4]);
    assert_eq!(office.methods(BOB)[2..], ["CANCEL", "CANCEL"]);
}

#[test]
fn a_guest_whose_update_was_rejected_gets_the_cancellation() {
    let office = Office::new(&[]);
    office.send("PUT", &event(&[GUEST, BOB]));
    office.sink.refuse(BOB, Some(550));
    office.send("PATCH", &json!({ "title": "Renamed" }));
    office.sink.refuse(BOB, None);
    office.send("DELETE", &Value::Null);
    assert_eq!(office.methods(BOB), ["REQUEST", "CANCEL"]);
}

#[test]
fn a_mailed_policy_makes_nobody_busy() {
    let office = Office::new(&[&format!("to={STAFF}")]);
    office.node().api().publish("YSP", "2090-04-01", "Sports").unwrap();
    drain(office.node());
    assert_eq!(value(&office.last(STAFF), "TRANSP"), "TRANSPARENT");
}

/// RFC 6638, section 3.2.9.
#[test]
fn an_organizer_with_an_unassigned_address_sees_that_no_invitation_was_sent() {
    let office = Office::new(&[]);
    office.save(&[meeting("", &[GUEST]).replace(ANN, "ann@home.example")]);
    let text = office.ann.read("meeting.ics").unwrap().unwrap().1.replace("\n ", "");
    assert!(line(&text, "ATTENDEE").contains("SCHEDULE-STATUS=3.8"), "{text}");
    assert_eq!(office.sink.count(), 0);
}
