//! Which replies to invitations count.

use std::cell::Cell;
use std::fs;

use fasti_tests::wait_for;
use mail_parser::MessageParser;
use serde_json::json;
use tempfile::TempDir;

use super::{
    ANN, BOB, GUEST, Office, SENDER, STAFF, WEEKLY, calendar, drain, event, line, meeting,
    occurrence, value,
};

/// The mailbox that an office polls.
struct Maildir {
    root: TempDir,
    count: Cell<u32>,
}

impl Maildir {
    fn with_office(options: &[&str]) -> (Self, Office) {
        let root = tempfile::tempdir().unwrap();
        for folder in ["new", "cur", "tmp"] {
            fs::create_dir(root.path().join(folder)).unwrap();
        }
        let replies = format!("replies=maildir://{}", root.path().display());
        let office = Office::new(&[&[&replies, "look_every_s=1"], options].concat());
        (Self { root, count: Cell::new(0) }, office)
    }

    fn lose_receipts(&self, office: &mut Office, is_restored: bool) {
        let replies = format!("replies=maildir://{}", self.root.path().display());
        office.lose_receipts(is_restored, &[&replies, "look_every_s=1"]);
    }

    /// Delivers a reply that repeats the invitation's times, as RFC 5546 (section 3.2.3) allows.
    fn reply_with_times(&self, invitation: &str, attendee: &str, status: &str) {
        let (number, message) = self.compose_reply(invitation, attendee, status);
        let is_time = |line: &&str| {
            ["DTSTART", "DTEND", "DURATION"].iter().any(|name| line.starts_with(name))
        };
        let times: Vec<&str> = invitation.lines().filter(is_time).collect();
        let message = message.replace("END:VEVENT", &format!("{}\nEND:VEVENT", times.join("\n")));
        self.deliver("new", number, &message);
    }

    /// Delivers a reply to an invitation into `new` or `cur`. Each has a later `DTSTAMP`.
    fn reply(&self, folder: &str, invitation: &str, attendee: &str, status: &str) {
        let (number, message) = self.compose_reply(invitation, attendee, status);
        self.deliver(folder, number, &message);
    }

    /// Returns the next message's number and its text.
    fn compose_reply(&self, invitation: &str, attendee: &str, status: &str) -> (u32, String) {
        let number = self.count.replace(self.count.get() + 1);
        let copied =
            ["UID", "SEQUENCE", "RECURRENCE-ID", "ORGANIZER"].map(|name| line(invitation, name));
        let copied: Vec<&str> = copied.into_iter().filter(|line| !line.is_empty()).collect();
        let reply = format!(
            "METHOD:REPLY\nBEGIN:VEVENT\n{}\nDTSTAMP:20300101T0000{number:02}Z\n\
             ATTENDEE;PARTSTAT={status}:mailto:{attendee}\nEND:VEVENT\n",
            copied.join("\n")
        );
        let message = format!(
            "From: {attendee}\nContent-Type: text/calendar; method=REPLY\n\n{}",
            calendar(&[reply])
        );
        (number, message)
    }

    /// Delivers a proposal to meet on March 12 instead.
    fn counter(&self, attendee: &str) {
        let number = self.count.replace(self.count.get() + 1);
        let proposal =
            meeting("COMMENT:I am away\\, sorry\n", &[attendee]).replace("0310T", "0312T");
        let body = calendar(&[format!("METHOD:COUNTER\n{proposal}")]);
        let head = format!("From: {attendee}\nContent-Type: text/calendar; method=COUNTER");
        self.deliver("new", number, &format!("{head}\n\n{body}"));
    }

    fn deliver(&self, folder: &str, number: u32, message: &str) {
        let flags = if folder == "cur" { ":2,S" } else { "" };
        let draft = self.root.path().join("tmp/draft");
        fs::write(&draft, message.replace('\n', "\r\n")).unwrap();
        fs::rename(draft, self.root.path().join(format!("{folder}/{number:02}{flags}"))).unwrap();
    }

    fn wait_for_unread(&self, count: usize) {
        let unread = || Ok(fs::read_dir(self.root.path().join("new"))?.count() == count);
        wait_for("the replies to be read", unread).unwrap();
    }
}

/// An attendee's `PARTSTAT` in each component that names them.
fn statuses(office: &Office, address: &str) -> Vec<String> {
    let text = office.ann.read("meeting.ics").unwrap().unwrap().1.replace("\n ", "");
    let lines = text.lines().filter(|line| line.starts_with("ATTENDEE") && line.ends_with(address));
    let status =
        |line: &str| Some(line.split("PARTSTAT=").nth(1)?.split([';', ':']).next()?.to_owned());
    lines.filter_map(status).collect()
}

/// RFC 5546, section 2.1.5.
#[test]
fn a_reply_counts_only_for_the_times_that_it_answers() {
    let (maildir, office) = Maildir::with_office(&[]);
    let text = meeting("", &[BOB, GUEST]);
    office.save(std::slice::from_ref(&text));
    let old = office.last(GUEST);
    assert_eq!(line(&old, "ORGANIZER"), format!("ORGANIZER;CN={ANN}:mailto:{SENDER}"));
    let moved = text.replace("20360310", "20360414");
    office.save(std::slice::from_ref(&moved));
    let current = office.last(BOB);
    office.save(&[moved.replace("Budget", "Plans")]);

    maildir.reply("new", &old, GUEST, "ACCEPTED");
    maildir.reply("new", &current, BOB, "DECLINED");
    maildir.wait_for_unread(0);
    assert_eq!(statuses(&office, GUEST), ["NEEDS-ACTION"]);
    assert_eq!(statuses(&office, BOB), ["DECLINED"]);
    drain(office.node());
    assert_eq!(office.methods(GUEST), ["REQUEST"; 3]);
}

#[test]
fn a_replaced_or_restored_subscription_counts_replies_to_earlier_invitations() {
    for (is_restored, lines) in [(false, ""), (true, ""), (false, "CLASS:PRIVATE\n")] {
        let (maildir, mut office) = Maildir::with_office(&[]);
        office.save(&[meeting(lines, &[BOB, GUEST])]);
        let invitation = office.last(GUEST);
        maildir.lose_receipts(&mut office, is_restored);
        // A restored subscription delivers everything again.
        drain(office.node());
        let mailed = office.methods(GUEST);

        let (number, forged) = maildir.compose_reply(&invitation, BOB, "DECLINED");
        maildir.deliver(
            "new",
            number,
            &forged.replace(&format!("From: {BOB}"), "From: a@x.example"),
        );
        maildir.counter(GUEST);
        maildir.reply("new", &invitation, GUEST, "TENTATIVE");
        maildir.reply("new", &invitation, GUEST, "ACCEPTED");
        maildir.wait_for_unread(0);
        drain(office.node());

        assert_eq!(statuses(&office, GUEST), ["ACCEPTED"]);
        assert_eq!(statuses(&office, BOB), ["NEEDS-ACTION"]);
        // The organizer is told of the forgery and the proposal, and the guests get no further mail.
        assert_eq!(office.sink.messages_to(ANN).len(), 2);
        assert_eq!(office.methods(GUEST), mailed);
    }
}

#[test]
fn a_reply_to_an_unrecorded_invitation_counts_only_for_the_current_time() {
    for moves_first in [true, false] {
        let (maildir, mut office) = Maildir::with_office(&[]);
        let text = meeting("", &[BOB, GUEST]);
        office.save(std::slice::from_ref(&text));
        let old = office.last(GUEST);
        if !moves_first {
            maildir.lose_receipts(&mut office, false);
        }
        office.save(&[text.replace("20360310", "20360414")]);
        let current = office.last(BOB);
        if moves_first {
            maildir.lose_receipts(&mut office, false);
        }

        maildir.reply("new", &old, GUEST, "ACCEPTED");
        maildir.reply_with_times(&old, GUEST, "ACCEPTED");
        maildir.reply_with_times(&current, BOB, "DECLINED");
        wait_for("Bob's reply", || Ok(statuses(&office, BOB) == ["DECLINED"])).unwrap();
        assert_eq!(statuses(&office, GUEST), ["NEEDS-ACTION"]);
    }
}

#[test]
fn a_reply_to_an_unrecorded_invitation_counts_for_one_occurrence() {
    let (maildir, mut office) = Maildir::with_office(&[]);
    office.save(&[meeting(WEEKLY, &[BOB]), occurrence(&[BOB, GUEST])]);
    let invitation = office.last(GUEST);
    maildir.lose_receipts(&mut office, false);

    maildir.reply_with_times(&invitation, GUEST, "ACCEPTED");
    maildir.wait_for_unread(0);
    assert_eq!(statuses(&office, GUEST), ["ACCEPTED"]);
}

#[test]
fn a_replaced_subscription_does_not_apply_read_replies_again() {
    let (maildir, mut office) = Maildir::with_office(&[]);
    office.send("PUT", &event(&[GUEST, BOB]));
    let invitation = office.last(GUEST);
    let (number, reply) = maildir.compose_reply(&invitation, GUEST, "ACCEPTED");
    maildir.deliver("new", number, &reply.replace("DTSTAMP:2030", "DTSTAMP:2020"));
    maildir.wait_for_unread(0);

    // The guest calls to decline.
    office
        .send("PATCH", &json!({ "participants": { "0": { "participationStatus": "declined" } } }));
    maildir.lose_receipts(&mut office, false);
    maildir.reply("new", &invitation, BOB, "ACCEPTED");
    maildir.wait_for_unread(0);

    let stored = office.node().api().event("meeting").unwrap().unwrap();
    let status = |id: &str| &stored["participants"][id]["participationStatus"];
    assert_eq!((status("0"), status("1")), (&json!("declined"), &json!("accepted")));
}

#[test]
fn a_reply_in_an_attached_message_does_not_count() {
    let (maildir, office) = Maildir::with_office(&[]);
    office.save(&[meeting("", &[BOB, GUEST])]);

    let (number, reply) = maildir.compose_reply(&office.last(GUEST), GUEST, "ACCEPTED");
    let forwarded = format!(
        "From: {GUEST}\nContent-Type: multipart/mixed; boundary=part\n\n\
         --part\nContent-Type: text/plain\n\nI have not decided whether to send this.\n\
         --part\nContent-Type: message/rfc822\n\n{reply}\n--part--\n"
    );
    maildir.deliver("new", number, &forwarded);
    maildir.reply("new", &office.last(BOB), BOB, "DECLINED");

    maildir.wait_for_unread(1);
    assert_eq!(statuses(&office, BOB), ["DECLINED"]);
    assert_eq!(statuses(&office, GUEST), ["NEEDS-ACTION"]);
}

/// RFC 8601 defines the header in which a mail server reports its checks.
#[test]
fn only_the_guests_own_message_answers_for_them() {
    let (maildir, office) = Maildir::with_office(&[]);
    office.save(&[meeting("", &[BOB, GUEST])]);
    let invitation = office.last(GUEST);
    let send = |attendee: &str, headers: &str| {
        let (number, reply) = maildir.compose_reply(&invitation, attendee, "DECLINED");
        maildir.deliver("new", number, &reply.replace(&format!("From: {attendee}"), headers));
    };
    let passed = "Authentication-Results: mx.denver.example; dmarc=pass";
    let failed = "Authentication-Results: mx.denver.example; spf=pass;\n dmarc=fail (p=none)";

    send(GUEST, "From: stranger@elsewhere.example");
    send(GUEST, &format!("From: {BOB}"));
    send(GUEST, &format!("{failed}\n{passed}\nFrom: {GUEST}"));
    send(BOB, &format!("{passed}\nFrom: {BOB}"));

    wait_for("Bob's reply", || Ok(statuses(&office, BOB) == ["DECLINED"])).unwrap();
    // The organizer is told of the first two, and not of the proven forgery.
    maildir.wait_for_unread(1);
    assert_eq!(office.sink.messages_to(ANN).len(), 2);
    assert_eq!(statuses(&office, GUEST), ["NEEDS-ACTION"]);
}

/// Some apps keep the invited address in `ATTENDEE`, and others write the sender's.
#[test]
fn a_reply_from_an_alias_reaches_the_organizer_or_else_the_guest() {
    const ALIAS: &str = "alias@partner.example";
    let (maildir, office) = Maildir::with_office(&[]);
    let decline = |invitation: &str, attendee: &str, recipient: &str| {
        let (number, reply) = maildir.compose_reply(invitation, attendee, "DECLINED");
        let reply = reply.replace(&format!("From: {attendee}"), &format!("From: {ALIAS}"));
        maildir.deliver("new", number, &reply);
        maildir.wait_for_unread(0);

        let bytes = office.sink.messages_to(recipient).pop().unwrap();
        let notice = MessageParser::default().parse(&bytes).unwrap();
        let text = notice.body_text(0).unwrap();
        assert!(
            text.starts_with(ALIAS) && text.contains(&format!("{attendee}: declined")),
            "{text}"
        );
    };

    office.save(&[meeting("", &[GUEST])]);
    let invitation = office.last(GUEST);
    decline(&invitation, GUEST, ANN);
    decline(&invitation, ALIAS, ANN);
    assert_eq!(statuses(&office, GUEST), ["NEEDS-ACTION"]);

    office.send("PUT", &event(&[GUEST]));
    decline(&invitation, GUEST, GUEST);
    assert!(office.sink.messages_to(ALIAS).is_empty());
}

#[test]
fn a_reply_for_one_occurrence_changes_only_that_occurrence() {
    let (maildir, office) = Maildir::with_office(&[]);
    office.save(&[meeting(WEEKLY, &[BOB]), occurrence(&[BOB, GUEST])]);
    let invitation = office.last(GUEST);
    maildir.reply("new", &invitation, GUEST, "ACCEPTED");
    // March 24 is an occurrence, and March 25 is not.
    maildir.reply("new", &invitation.replace("20360317", "20360324"), BOB, "DECLINED");
    maildir.reply("new", &invitation.replace("20360317", "20360325"), BOB, "TENTATIVE");
    maildir.wait_for_unread(0);
    assert_eq!(statuses(&office, GUEST), ["ACCEPTED"]);
    assert_eq!(statuses(&office, BOB), ["NEEDS-ACTION", "NEEDS-ACTION", "DECLINED"]);
    drain(office.node());
    assert_eq!(office.sink.count(), 2);
}

#[test]
fn a_list_member_can_reply_and_a_stranger_cannot() {
    let (maildir, office) = Maildir::with_office(&[&format!("to={STAFF}")]);
    office.send("PUT", &event(&[]));
    let invitation = office.last(STAFF);
    assert_eq!(value(&invitation, "ORGANIZER"), SENDER);
    maildir.reply("new", &invitation, GUEST, "ACCEPTED");
    maildir.reply("new", &invitation, "kim@denver.example", "ACCEPTED");
    maildir.wait_for_unread(1);
    assert_eq!(statuses(&office, "kim@denver.example"), ["ACCEPTED"]);
    assert_eq!(statuses(&office, GUEST), [""; 0]);
    drain(office.node());
    assert_eq!(office.sink.count(), 1);
}

#[test]
fn a_reply_that_is_already_read_counts_once() {
    let (maildir, mut office) = Maildir::with_office(&[]);
    office.send("PUT", &event(&[GUEST, BOB]));
    let invitation = office.last(GUEST);
    maildir.reply("cur", &invitation, GUEST, "ACCEPTED");
    wait_for("the reply", || Ok(statuses(&office, GUEST) == ["ACCEPTED"])).unwrap();

    // The guest calls to decline. A restart must not apply the old reply again.
    office
        .send("PATCH", &json!({ "participants": { "0": { "participationStatus": "declined" } } }));
    office.cluster.nodes[0].stop().unwrap();
    maildir.reply("new", &invitation, BOB, "ACCEPTED");
    office.cluster.nodes[0].start().unwrap();
    maildir.wait_for_unread(0);
    let stored = office.node().api().event("meeting").unwrap().unwrap();
    let status = |id: &str| &stored["participants"][id]["participationStatus"];
    assert_eq!((status("0"), status("1")), (&json!("declined"), &json!("accepted")));
}

#[test]
fn a_guest_is_asked_again_if_a_move_is_undone_before_its_mail() {
    let (maildir, office) = Maildir::with_office(&[]);
    let text = meeting("", &[BOB, GUEST]);
    office.save(std::slice::from_ref(&text));
    maildir.reply("new", &office.last(GUEST), GUEST, "ACCEPTED");
    maildir.wait_for_unread(0);
    office.node().call(&["system", "pause", "Mail"]).unwrap();
    for text in [text.replace("20360310", "20360414"), text] {
        office.ann.write("meeting.ics", &calendar(&[text])).unwrap();
    }
    assert_eq!(statuses(&office, GUEST), ["NEEDS-ACTION"]);
    office.node().call(&["system", "resume", "Mail"]).unwrap();
    drain(office.node());
    assert_eq!([GUEST, BOB].map(|guest| office.methods(guest).len()), [2, 1]);
    maildir.reply("new", &office.last(GUEST), GUEST, "ACCEPTED");
    maildir.wait_for_unread(0);
    assert_eq!(statuses(&office, GUEST), ["ACCEPTED"]);
}

/// RFC 5546, section 3.2.7.
#[test]
fn a_proposal_and_ordinary_replies_reach_the_organizer() {
    let (maildir, office) = Maildir::with_office(&[]);
    let last = |address: &str| {
        let bytes = office.sink.messages_to(address).pop().unwrap();
        let message = MessageParser::default().parse(&bytes).unwrap();
        let reply_to = message.reply_to().and_then(|all| all.first()?.address());
        (reply_to.unwrap_or_default().to_owned(), message.body_text(0).unwrap().into_owned())
    };
    office.save(&[meeting("", &[GUEST])]);
    assert_eq!(last(GUEST).0, ANN);
    maildir.counter("stranger@elsewhere.example");
    maildir.counter(GUEST);
    maildir.wait_for_unread(1);
    let (reply_to, text) = last(ANN);
    assert!(
        text.contains("March 12, 2036, 16:00") && text.contains("> I am away, sorry"),
        "{text}"
    );
    assert_eq!((reply_to.as_str(), office.sink.count()), (GUEST, 2));
    assert_eq!(statuses(&office, GUEST), ["NEEDS-ACTION"]);

    // Without an organizer, the guest is told.
    office.send("PUT", &event(&[GUEST]));
    maildir.counter(GUEST);
    maildir.wait_for_unread(1);
    assert!(last(GUEST).1.contains("cannot pass on your request"));
}

/// A named pipe stands in for a stalled network mount.
#[cfg(target_os = "linux")]
#[test]
fn a_blocked_maildir_stalls_nothing_else() {
    use rustix::fs::{CWD, Mode, mkfifoat};

    let (maildir, office) = Maildir::with_office(&["timeout_s=2"]);
    let pipe = maildir.root.path().join("new/pipe");
    mkfifoat(CWD, &pipe, Mode::RUSR | Mode::WUSR).unwrap();
    // This returns once the node reads the pipe.
    let writer = fs::File::create(&pipe).unwrap();
    office.node().api().publish("A", "2090-04-01", "Travel").unwrap();
    fs::remove_file(&pipe).unwrap();
    drop(writer);
    office.save(&[meeting("", &[BOB])]);
    maildir.reply("new", &office.last(BOB), BOB, "ACCEPTED");
    maildir.wait_for_unread(0);
    assert_eq!(statuses(&office, BOB), ["ACCEPTED"]);
}

/// The bytes are from Python's codecs.
#[test]
fn a_proposal_in_an_asian_charset_reaches_the_organizer_in_the_guests_words() {
    let (maildir, office) = Maildir::with_office(&[]);
    office.save(&[meeting("", &[GUEST])]);
    let proposal = meeting("", &[GUEST]).replace("0310T", "0312T");
    let proposal = calendar(&[format!("METHOD:COUNTER\n{proposal}")]);
    let cases = [
        ("iso-2022-jp", "GyRCTWg9NSROMlBNS0Z8GyhC", "来週の火曜日"),
        ("shift_jis", "l4iPVILMkIWXapP6", "来週の水曜日"),
        ("gb2312", "z8LW3Lb+", "下周二"),
        ("big5", "pFW2Z6RU", "下週三"),
        ("euc-kr", "tNnAvSDB1iDIrb/kwM8=", "다음 주 화요일"),
    ];

    for (number, (charset, encoded, words)) in (0..).zip(cases) {
        let message = format!(
            "From: {GUEST}\nContent-Type: multipart/alternative; boundary=b\n\n\
             --b\nContent-Type: text/plain; charset={charset}\nContent-Transfer-Encoding: base64\n\n{encoded}\n\
             --b\nContent-Type: text/calendar; method=COUNTER\n\n{proposal}\n--b--\n"
        );
        maildir.deliver("new", number, &message);
        maildir.wait_for_unread(0);

        let bytes = office.sink.messages_to(ANN).pop().unwrap();
        let passed_on = MessageParser::default().parse(&bytes).unwrap();
        let text = passed_on.body_text(0).unwrap();
        assert!(text.contains(words), "{charset}: {text}");
    }
}
