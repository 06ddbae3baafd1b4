//! CalDAV servers that are not as one would wish. How a real one gets on is told in the tests of whole nodes.

#![allow(clippy::unwrap_used)]

use crate::common;
mod server;

use std::sync::Arc;
use std::time::Duration;

use common::{delivery, refused, subscription};
use fasti_base::disk::{Memory, Table, Write};
use fasti_delivery::{Deliverer, Reach, Report};
use fasti_model::command::{Answer, CopyOutcome, ImportEdit};
use fasti_model::systems::{
    Agreed, Attempt, Delivery, DeliveryState, Outcome, Subscription, SubscriptionId,
};
use serde_json::json;
use tokio::sync::mpsc;

use server::{COLLECTION, Server, Whims};

const ID: SubscriptionId = SubscriptionId(7);

/// A node that takes over all that it is told.
struct Node {
    subscription: Arc<Subscription>,
    disk: Arc<Memory>,
    deliverer: Deliverer,
    reports: mpsc::UnboundedReceiver<Report>,
}

impl Node {
    fn new(server: &Server) -> Self {
        Self::that_remembers(server, Arc::default())
    }

    fn that_remembers(server: &Server, disk: Arc<Memory>) -> Self {
        let url = format!("caldav://anna:x@{}{COLLECTION}", server.address);
        let subscription = subscription(&url, &json!({"look_every_s": 1, "timeout_s": 2}));
        let (deliverer, reports) = Deliverer::new(Reach::Any, Default::default(), disk.clone());
        Self { subscription, disk, deliverer, reports: without_sync_tokens(reports) }
    }

    fn reads(&self) {
        self.deliverer.subscriptions(&[Arc::clone(&self.subscription)]);
    }

    fn keep(&self, uid: &str, receipt: Vec<u8>) {
        let agreed = Agreed { heads: Vec::new(), receipt };
        let key = [&ID.0.to_be_bytes()[..], uid.as_bytes()].concat();
        let value = Some(agreed.encode());
        self.disk.commit(&[Write { table: Table::Agreed, key, value }]);
    }

    async fn report(&mut self) -> Report {
        let report = tokio::time::timeout(Duration::from_secs(20), self.reports.recv()).await;
        report.expect("a report in time").unwrap()
    }

    /// What is read next; it is taken over.
    async fn read(&mut self) -> ImportEdit {
        match self.report().await {
            Report::Observed(copy, answer) => {
                let said = copy.edit;
                self.keep(&said.uid, said.receipt.clone());
                answer.send(Ok(Answer::CopyOutcome(CopyOutcome::Decided))).unwrap();
                said
            }
            tried => panic!("{tried:?}"),
        }
    }

    /// Nothing is read in some looks.
    async fn reads_nothing(&mut self) {
        let report = tokio::time::timeout(Duration::from_millis(2500), self.reports.recv()).await;
        assert!(report.is_err(), "{report:?}");
    }

    async fn deliver(&mut self, delivery: Delivery) -> Outcome {
        let uid = delivery.uid.clone();
        let subscription = Arc::clone(&self.subscription);
        self.deliverer.deliver(vec![Attempt {
            number: 1,
            subscription,
            delivery,
            heads: Vec::new(),
        }]);
        loop {
            match self.report().await {
                Report::Tried(tried) => {
                    assert_eq!(tried.uid, uid);
                    if let Outcome::Confirmed { receipt, .. } = &tried.outcome {
                        self.keep(&uid, receipt.clone());
                    }
                    return tried.outcome;
                }
                Report::Observed(_, answer) => {
                    answer.send(Ok(Answer::CopyOutcome(CopyOutcome::Deferred))).unwrap();
                }
                // This node has no database. The end-to-end tests cover storing the token.
                Report::Rotated(..) | Report::Mailing(..) => {}
                other => panic!("{other:?}"),
            }
        }
    }

    async fn confirmed(&mut self, delivery: Delivery) {
        let outcome = self.deliver(delivery).await;
        assert!(matches!(outcome, Outcome::Confirmed { .. }), "{outcome:?}");
    }

    async fn failure(&mut self, delivery: Delivery) -> String {
        match self.deliver(delivery).await {
            Outcome::Failed { reason, .. } => reason,
            other => panic!("{other:?}"),
        }
    }

    async fn has_problem(&self, part: &str) {
        for _ in 0..200 {
            if self.deliverer.problem(ID).is_some_and(|it| it.contains(part)) {
                return;
            }
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
        panic!("no {part:?}: {:?}", self.deliverer.problem(ID));
    }
}

/// The test's node stores no sync tokens. A connector waits until its report of one is answered or dropped.
fn without_sync_tokens(
    mut all: mpsc::UnboundedReceiver<Report>,
) -> mpsc::UnboundedReceiver<Report> {
    let (sender, others) = mpsc::unbounded_channel();
    tokio::spawn(async move {
        while let Some(report) = all.recv().await {
            let is_sync_token = matches!(report, Report::Synced(..));
            if !is_sync_token && sender.send(report).is_err() {
                break;
            }
        }
    });
    others
}

fn title(said: &ImportEdit) -> Option<&str> {
    said.event.as_ref()?.get("title")?.as_str()
}

#[tokio::test]
async fn one_that_knows_no_sync_collection_is_read_by_its_etags() {
    let server = Server::start(Whims { knows_no_sync: true, ..Whims::default() }).await;
    let mut node = Node::new(&server);
    node.confirmed(delivery("a", 1)).await;
    node.confirmed(delivery("b", 1)).await;
    node.reads();
    node.reads_nothing().await;
    server.edit("a.ics", "SUMMARY:Version 1", "SUMMARY:Theirs");
    let said = node.read().await;
    assert_eq!((said.uid.as_str(), title(&said)), ("a", Some("Theirs")));
    assert_eq!(said.before.unwrap().0["title"], "Version 1");
    server.delete("b.ics");
    let said = node.read().await;
    assert_eq!((said.uid.as_str(), said.event), ("b", None));
    node.reads_nothing().await;
}

#[tokio::test]
async fn a_server_that_forgets_tokens_is_read_whole() {
    let server =
        Server::start(Whims { forgets_tokens: true, parts: true, ..Whims::default() }).await;
    let mut node = Node::new(&server);
    for uid in ["a", "b", "c"] {
        node.confirmed(delivery(uid, 1)).await;
    }
    node.reads();
    for (at, uid) in ["b", "c", "a"].into_iter().enumerate() {
        server.edit(&format!("{uid}.ics"), "SUMMARY:Version 1", &format!("SUMMARY:Change {at}"));
        assert_eq!(title(&node.read().await), Some(&*format!("Change {at}")));
    }
    node.reads_nothing().await;
}

/// What is there in the end is what was changed of.
#[tokio::test]
async fn one_that_changes_what_it_is_given_is_not_taken_for_a_person() {
    let server = Server::start(Whims { rewrites: true, ..Whims::default() }).await;
    let mut node = Node::new(&server);
    node.confirmed(delivery("a", 1)).await;
    node.reads();
    node.reads_nothing().await;
    let puts = server.puts();
    node.confirmed(delivery("a", 2)).await;
    assert_eq!(server.puts(), puts + 1);
    // Said once more, it is not written once more.
    node.confirmed(delivery("a", 2)).await;
    assert_eq!(server.puts(), puts + 1);
    node.reads_nothing().await;
}

#[tokio::test]
async fn an_answer_that_was_lost_is_found_out() {
    let server = Server::start(Whims { loses_answers: true, ..Whims::default() }).await;
    let mut node = Node::new(&server);
    for (uid, version) in [("a", 1), ("b", 1), ("a", 2)] {
        assert!(node.failure(delivery(uid, version)).await.contains("500"));
        node.confirmed(delivery(uid, version)).await;
    }
    node.reads();
    node.reads_nothing().await;
}

#[tokio::test]
async fn what_was_changed_there_is_not_written_over_and_read_at_once() {
    let server = Server::start(Whims::default()).await;
    let mut node = Node::new(&server);
    node.confirmed(delivery("a", 1)).await;
    node.reads();
    node.reads_nothing().await;
    server.edit("a.ics", "SUMMARY:Version 1", "SUMMARY:Theirs");
    let refused = node.failure(delivery("a", 2)).await;
    assert!(
        refused.contains("changed in the remote calendar; Fasti imports that change"),
        "{refused}"
    );
    assert!(server.text("a.ics").contains("SUMMARY:Theirs"));
    assert_eq!(title(&node.read().await), Some("Theirs"));
    node.confirmed(delivery("a", 2)).await;
    assert!(server.text("a.ics").contains("SUMMARY:Version 2"));
    node.reads_nothing().await;
}

#[tokio::test]
async fn changes_made_while_the_node_was_away_are_read() {
    let server = Server::start(Whims::default()).await;
    let mut node = Node::new(&server);
    for uid in ["a", "b", "c"] {
        node.confirmed(delivery(uid, 1)).await;
    }
    let disk = Arc::clone(&node.disk);
    drop(node);
    server.edit("a.ics", "SUMMARY:Version 1", "SUMMARY:Theirs");
    server.delete("b.ics");
    server.put("new.ics", &server.text("c.ics").replace("UID:c", "UID:theirs"));
    let mut node = Node::that_remembers(&server, disk);
    node.reads();
    let mut read = [node.read().await, node.read().await, node.read().await];
    read.sort_by(|a, b| a.uid.cmp(&b.uid));
    let said: Vec<_> = read.iter().map(|it| (it.uid.as_str(), title(it))).collect();
    assert_eq!(said, [("a", Some("Theirs")), ("b", None), ("theirs", Some("Version 1"))]);
    assert_eq!(read[2].before, None);
    node.reads_nothing().await;
    // An event that was deleted there, and takes place here.
    node.confirmed(delivery("b", 2)).await;
    assert!(server.text("b.ics").contains("Version 2"));
}

#[tokio::test]
async fn cancelled_events_are_marked_and_never_created() {
    let server = Server::start(Whims::default()).await;
    let mut node = Node::new(&server);
    let cancelled = |uid: &str| Delivery { state: DeliveryState::Cancelled, ..delivery(uid, 2) };
    node.confirmed(cancelled("never")).await;
    assert_eq!(server.puts(), 0);
    node.confirmed(delivery("a", 1)).await;
    node.confirmed(cancelled("a")).await;
    assert!(server.text("a.ics").contains("STATUS:CANCELLED"));
    // Whoever wrote it does not count any more, and nothing of it is known.
    node.confirmed(delivery("b", 1)).await;
    let gone = json!({"@type": "Event", "uid": "b", "status": "cancelled"});
    let event = gone.as_object().unwrap().clone();
    node.confirmed(Delivery { event, ..cancelled("b") }).await;
    let text = server.text("b.ics");
    assert!(text.contains("STATUS:CANCELLED") && text.contains("SUMMARY:Version 1"), "{text}");
}

#[tokio::test]
async fn what_a_server_answers_instead_is_told_in_words() {
    let told = [
        (401, "", "name or password is wrong"),
        (403, "<C:supported-calendar-component/>", "does not support this component type"),
        (507, "<D:quota-not-exceeded/>", "the server is out of storage"),
        (503, "later", "later"),
    ];
    for (status, body, words) in told {
        let refuses = Some((status, body.to_owned()));
        let server = Server::start(Whims { refuses, ..Whims::default() }).await;
        let mut node = Node::new(&server);
        let reason = node.failure(delivery("a", 1)).await;
        assert!(reason.contains(words) && reason.contains(&status.to_string()), "{reason}");
        node.reads();
        node.has_problem(words).await;
        let tested = node.deliverer.send_test(&node.subscription).await;
        assert!(tested.unwrap_err().to_string().contains(words));
    }
    // Nonsense, and more of it than anybody needs.
    for body in ["<a", "no XML", "<?xml version='1.0'?><!DOCTYPE a [<!ENTITY b 'c'>]><a>&b;</a>"] {
        let refuses = Some((207, body.to_owned()));
        let server = Server::start(Whims { refuses, ..Whims::default() }).await;
        let node = Node::new(&server);
        node.reads();
        node.has_problem("").await;
        assert!(node.deliverer.send_test(&node.subscription).await.is_err(), "{body}");
    }
}

#[tokio::test]
async fn what_can_not_be_read_keeps_nothing_else_from_being_read() {
    let server = Server::start(Whims::default()).await;
    let mut node = Node::new(&server);
    node.confirmed(delivery("a", 1)).await;
    server.put("broken.ics", "BEGIN:VCALENDAR\r\nnothing\r\n");
    let twice = server.text("a.ics");
    server.put("twice.ics", &twice);
    node.reads();
    node.has_problem("broken.ics: ").await;
    node.has_problem("(and 1 more)").await;
    server.edit("a.ics", "SUMMARY:Version 1", "SUMMARY:Theirs");
    assert_eq!(title(&node.read().await), Some("Theirs"));
    server.delete("broken.ics");
    node.has_problem("twice.ics: ").await;
    node.has_problem("a.ics has the same UID").await;
}

#[tokio::test]
async fn what_a_list_lacks_is_deleted_only_if_it_is_gone() {
    let omits = Some("b.ics".into());
    let server = Server::start(Whims { knows_no_sync: true, omits, ..Whims::default() }).await;
    let mut node = Node::new(&server);
    for uid in ["a", "b"] {
        node.confirmed(delivery(uid, 1)).await;
    }
    node.reads();
    node.reads_nothing().await;
}

#[tokio::test]
async fn what_is_moved_is_neither_gone_nor_there_twice() {
    let server = Server::start(Whims::default()).await;
    let mut node = Node::new(&server);
    node.confirmed(delivery("a", 1)).await;
    node.reads();
    node.reads_nothing().await;
    let text = server.text("a.ics");
    server.delete("a.ics");
    server.put("moved.ics", &text);
    let said = node.read().await;
    assert_eq!((said.uid.as_str(), title(&said)), ("a", Some("Version 1")));
    node.reads_nothing().await;
    assert_eq!(node.deliverer.problem(ID), None);
    node.confirmed(delivery("a", 2)).await;
    assert!(server.text("moved.ics").contains("Version 2"));
}

#[tokio::test]
async fn what_was_agreed_in_one_calendar_says_nothing_of_another() {
    let (old, new) = (Server::start(Whims::default()).await, Server::start(Whims::default()).await);
    let mut node = Node::new(&old);
    node.confirmed(delivery("a", 1)).await;
    let mut node = Node::that_remembers(&new, Arc::clone(&node.disk));
    node.reads();
    node.reads_nothing().await;
    node.confirmed(delivery("a", 1)).await;
    assert!(new.text("a.ics").contains("Version 1"));
}

#[tokio::test]
async fn a_loss_is_kept_in_mind_until_it_is_put_back() {
    let server = Server::start(Whims::default()).await;
    let mut node = Node::new(&server);
    let uids = ["a", "b", "c", "d", "e", "f"];
    for uid in uids {
        node.confirmed(delivery(uid, 1)).await;
    }
    node.reads();
    node.reads_nothing().await;
    for uid in &uids[..4] {
        server.delete(&format!("{uid}.ics"));
    }
    // One has to wait, as if a delivery were under way.
    let Report::Observed(_, answer) = node.report().await else { panic!("nothing is delivered") };
    answer.send(Ok(Answer::CopyOutcome(CopyOutcome::Deferred))).unwrap();
    for _ in 0..4 {
        let said = node.read().await;
        assert_eq!(title(&said), Some("Version 1"), "it is not cancelled");
    }
    node.has_problem("4 events were deleted from the remote calendar").await;
    for uid in ["g", "h", "i", "j", "k"] {
        node.confirmed(delivery(uid, 1)).await;
    }
    let mut node = Node::that_remembers(&server, Arc::clone(&node.disk));
    node.reads();
    node.has_problem("4 events were deleted from the remote calendar").await;
    node.reads_nothing().await;
    // Of one somebody says that it is no loss.
    let cancelled = Delivery { state: DeliveryState::Cancelled, ..delivery("a", 2) };
    node.confirmed(cancelled).await;
    node.has_problem("3 events were deleted from the remote calendar").await;
    for uid in &uids[1..] {
        node.confirmed(delivery(uid, 2)).await;
        assert!(server.text(&format!("{uid}.ics")).contains("Version 2"));
    }
    node.reads_nothing().await;
    assert_eq!(node.deliverer.problem(ID), None);
}

#[tokio::test]
async fn another_event_in_the_place_of_one_is_not_written_over() {
    let server = Server::start(Whims::default()).await;
    let mut node = Node::new(&server);
    for uid in ["a", "b", "c"] {
        node.confirmed(delivery(uid, 1)).await;
    }
    node.reads();
    node.reads_nothing().await;
    server.edit("a.ics", "UID:a", "UID:theirs");
    let (gone, new) = (node.read().await, node.read().await);
    assert_eq!((gone.uid.as_str(), gone.event), ("a", None));
    assert_eq!((new.uid.as_str(), title(&new)), ("theirs", Some("Version 1")));
    let refused = node.failure(delivery("a", 2)).await;
    assert!(refused.contains("412"), "{refused}");
    assert!(server.text("a.ics").contains("UID:theirs"));
}

#[tokio::test]
async fn a_resource_that_is_refused_to_all_blocks_no_other() {
    let forbids = Some("private.ics".into());
    let server = Server::start(Whims { forbids, ..Whims::default() }).await;
    let mut node = Node::new(&server);
    for uid in ["a", "b", "z"] {
        node.confirmed(delivery(uid, 1)).await;
    }
    server.put("private.ics", "BEGIN:VCALENDAR\r\nEND:VCALENDAR\r\n");
    let many = format!("SUMMARY:{}", "x".repeat(3_000_000));
    server.put(
        "large.ics",
        &server.text("a.ics").replace("UID:a", "UID:l").replace("SUMMARY:Version 1", &many),
    );
    node.reads();
    node.has_problem("large.ics: the event has 300").await;
    server.edit("z.ics", "SUMMARY:Version 1", "SUMMARY:Theirs");
    server.delete("b.ics");
    let (edited, gone) = (node.read().await, node.read().await);
    assert_eq!((title(&edited), gone.event), (Some("Theirs"), None));
    server.delete("large.ics");
    node.has_problem("private.ics: 403").await;
    server.behave();
    node.has_problem("private.ics: expected one event").await;
}

#[tokio::test]
async fn one_that_wants_tokens_gets_a_new_one_when_it_refuses_the_last() {
    let server = Server::start(Whims { wants_tokens: true, ..Whims::default() }).await;
    let with_first_token = || {
        let [url, tokens] = [("caldav", COLLECTION), ("http", "/token")]
            .map(|it| format!("{}://{}{}", it.0, server.address, it.1));
        let oauth = json!({"token_uri": tokens, "client_id": "fasti", "refresh_token": "r0"});
        Node { subscription: subscription(&url, &json!({"oauth": oauth})), ..Node::new(&server) }
    };
    let mut node = with_first_token();
    for version in 1..4 {
        node.confirmed(delivery("a", version)).await;
    }
    let reason = with_first_token().failure(delivery("b", 1)).await;
    assert!(
        reason.contains("cannot get an OAuth token from") && reason.contains("invalid_grant"),
        "{reason}"
    );
}

#[test]
fn targets_are_checked_before_anything_is_sent() {
    let refused = |url: &str, options| refused(Reach::Any, url, &options);
    assert!(refused("caldav://", json!({})).starts_with("callback_url: "));
    assert!(refused("caldavs://a/b?c", json!({})).contains("a calendar's URL"));
    let pause = refused("caldavs://a/b", json!({"look_every_s": 0}));
    assert_eq!(pause, "look_every_s: expected 1 to 3600 seconds");
    assert!(refused("caldavs://a/b", json!({"no": 1})).contains("unknown field `no`"));
}

#[tokio::test]
async fn an_unstored_update_is_not_confirmed() {
    let page = "<html>Maintenance</html>";
    for response in
        [(200, None, page), (200, Some("\"page\""), page), (202, None, ""), (204, None, "")]
    {
        let server = Server::start(Whims { swallows: Some(response), ..Whims::default() }).await;
        let mut node = Node::new(&server);
        node.confirmed(delivery("a", 1)).await;
        let canceled = Delivery { state: DeliveryState::Cancelled, ..delivery("a", 1) };
        for update in [delivery("a", 2), canceled.clone()] {
            assert!(node.failure(update).await.contains("not stored"), "{response:?}");
        }
        server.behave();
        node.confirmed(canceled).await;
        assert!(server.text("a.ics").contains("STATUS:CANCELLED"));
    }
}

#[tokio::test]
async fn a_replay_repairs_an_unstored_update() {
    let server = Server::start(Whims { swallows: Some((204, None, "")), ..Whims::default() }).await;
    let mut node = Node::new(&server);
    let mut event = delivery("a", 1);
    node.confirmed(event.clone()).await;
    // This looks like a server that drops the property.
    event.event.insert("description".into(), json!("Agenda"));
    node.confirmed(event.clone()).await;
    // The core's `Confirmed` row, in postcard: version, kind, state, time, attempts, applied.
    let value = Some(vec![1, 0, event.state as u8, 0, 1, 0]);
    let key = [&ID.0.to_be_bytes()[..], b"a"].concat();
    node.disk.commit(&[Write { table: Table::Confirmed, key, value }]);
    server.behave();
    node.confirmed(event).await;
    assert!(server.text("a.ics").contains("DESCRIPTION:Agenda"));
}

/// A missing `TRANSP` means busy (RFC 5545, section 3.8.2.7).
#[tokio::test]
async fn a_policy_is_written_as_transparent_over_a_busy_copy() {
    let server = Server::start(Whims::default()).await;
    let mut node = Node::new(&server);
    let mut policy = delivery("a", 1);
    policy.event.shift_remove("timeZone");
    let days =
        json!({ "showWithoutTime": true, "start": "2026-12-01T00:00:00", "duration": "P365D" });
    policy.event.extend(days.as_object().unwrap().clone());
    node.confirmed(policy.clone()).await;
    assert!(!server.text("a.ics").contains("TRANSP"));
    policy.event.insert("fasti:policy".into(), json!({ "id": "A" }));
    node.confirmed(policy).await;
    assert!(server.text("a.ics").contains("\r\nTRANSP:TRANSPARENT\r\n"));
}

/// RFC 6638, sections 3.2.1.2 and 7.1.
#[tokio::test]
async fn the_server_is_told_not_to_invite_new_guests_that_fasti_mails() {
    let server = Server::start(Whims::default()).await;
    let mut node = Node::new(&server);
    let meeting = |version, guests: &[&str], is_mailed| {
        let mut meeting = Delivery { is_mailed, ..delivery("a", version) };
        let guest = |name: &&str| {
            let uri = format!("mailto:{name}@example.org");
            (name.to_string(), json!({ "sendTo": { "imip": uri }, "roles": { "attendee": true } }))
        };
        meeting.event.insert("participants".into(), guests.iter().map(guest).collect());
        meeting.event.insert("replyTo".into(), json!({ "imip": "mailto:anna@example.org" }));
        meeting
    };
    let left_to_fasti = || {
        let text = server.text("a.ics").replace("\r\n ", "");
        let lines = text.lines().filter(|line| line.starts_with("ATTENDEE;SCHEDULE-AGENT=CLIENT;"));
        Vec::from_iter(lines.map(|line| line.rsplit(':').next().unwrap().to_owned()))
    };
    node.confirmed(meeting(1, &["bob"], false)).await;
    assert!(!server.text("a.ics").contains("SCHEDULE-AGENT"));
    for version in 2..4 {
        node.confirmed(meeting(version, &["bob", "cy"], true)).await;
        assert_eq!(left_to_fasti(), ["cy@example.org"]);
    }
    server.edit("a.ics", "SUMMARY:Version 3", "SUMMARY:Theirs");
    node.reads();
    let event = json!(node.read().await.event).to_string();
    assert!(event.contains("Theirs") && !event.contains("SCHEDULE-AGENT"), "{event}");
}

#[tokio::test]
async fn a_refusal_keeps_the_servers_reason() {
    let reason = "Failed iTIP restrictions for ORGANIZER property";
    let xml = |precondition: &str| {
        format!(
            "<?xml version=\"1.0\" encoding=\"utf-8\"?>\n<D:error xmlns:D=\"DAV:\" xmlns:C=\"urn:ietf:params:xml:ns:caldav\">\n  \
             <C:{precondition}/>\n  <D:responsedescription>{reason}</D:responsedescription>\n</D:error>"
        )
    };
    let page = format!(
        "<!DOCTYPE HTML PUBLIC \"-//W3C//DTD HTML 4.01//EN\" \"http://www.w3.org/TR/html4/strict.dtd\">\
         <html><head><title>403 Forbidden</title></head><body><h1>Forbidden</h1><p>{reason}<hr></body></html>"
    );
    for (body, words) in [
        (xml("valid-calendar-data"), "as invalid (valid-calendar-data Failed"),
        (xml("same-organizer-in-all-components"), ": same-organizer-in-all-components Failed"),
        (page, ": Forbidden Failed"),
    ] {
        let server = Server::start(Whims { refuses: Some((403, body)), ..Whims::default() }).await;
        let problem = Node::new(&server).failure(delivery("a", 1)).await;
        assert!(problem.contains(reason) && problem.contains(words), "{problem}");
    }
}
