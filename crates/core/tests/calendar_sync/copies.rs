//! The organizer's, attendees' and rooms' copies of a meeting, imported from their calendars.
#![allow(missing_docs, clippy::unwrap_used)]

mod partitions;

use std::collections::BTreeMap;

use fasti_base::error::{Condition, Object};
use fasti_base::ids::OfficeId;
use fasti_base::person::{Person, PersonRole};
use fasti_calendar::ical;
use fasti_events::origin::is_external_meeting;
use fasti_events::participant::{Participant, Response};
use fasti_model::command::{Call, Command, CopyOwner, FirstDeliveries, ImportEdit, Patch, Put};
use fasti_model::systems::{NewSubscription, Secret, Start, SubscriptionId, Target};
use fasti_outbox::agreed;
use fasti_replication::notice::systems::Filter;
use serde_json::{Value, json};

use crate::common::World;
use crate::common::records::{heal, isolate};

const UID: &str = "m";
const MEETING: &str = "BEGIN:VCALENDAR
BEGIN:VEVENT
UID:m
SUMMARY:Budget
DTSTART:20360310T160000Z
DURATION:PT1H
RRULE:FREQ=WEEKLY;COUNT=4
SEQUENCE:1
ORGANIZER:mailto:ann@example.org
ATTENDEE;CN=Bob:mailto:bob@example.org
ATTENDEE;CN=Cy:mailto:cy@example.org
ATTENDEE;CUTYPE=ROOM:mailto:room@example.org
END:VEVENT
END:VCALENDAR
";
const SECOND_WEEK: &str = "2036-03-17T16:00:00";
const SKIP: (&str, &str) = ("SEQUENCE", "EXDATE:20360317T160000Z\nSEQUENCE");
const BOB_ACCEPTS: (&str, &str) = ("CN=Bob", "CN=Bob;PARTSTAT=ACCEPTED");

/// Ann's and Dee's calendars are connected in Denver, and all others in Boston.
struct Offices {
    world: World,
    denver: OfficeId,
    boston: OfficeId,
    subscriptions: BTreeMap<&'static str, SubscriptionId>,
}

impl Offices {
    fn new() -> Self {
        let (world, ids) = World::of(2);
        Self { world, denver: ids[0], boston: ids[1], subscriptions: BTreeMap::new() }
    }

    /// Imports [`MEETING`] with these replacements from a user's calendar.
    fn has(&mut self, user: &'static str, changes: &[(&str, &str)]) {
        self.import(user, owner(user), Some(copy(changes)));
    }

    fn deletes(&mut self, user: &'static str) {
        self.import(user, owner(user), None);
    }

    fn import(&mut self, user: &'static str, owner: CopyOwner, event: Option<Object>) {
        let office = if ["ann", "dee"].contains(&user) { self.denver } else { self.boston };
        let subscription = *self.subscriptions.entry(user).or_insert_with(|| {
            let new = NewSubscription {
                name: user.into(),
                target: Target { url: format!("microsoft://{user}"), options: "{}".into() },
                filter: Filter { types: ["none".into()].into(), ..Filter::default() },
                start: Start::Now,
                secret: Secret(vec![7; 32]),
            };
            self.world.ask(office, new).unwrap().id
        });
        let last = agreed(&*self.world.offices[&office].disk.0, subscription, UID).unwrap();
        let before = last.map(|last| (serde_json::from_slice(&last.receipt).unwrap(), last.heads));
        let deleted = || copy(&[("SEQUENCE", "STATUS:CANCELLED\nSEQUENCE")]);
        let receipt = serde_json::to_vec(&event.clone().unwrap_or_else(deleted)).unwrap();
        let uid = UID.into();
        let edit = ImportEdit { subscription, uid, event, before, calendar: None, receipt, owner };
        assert!(self.world.ask(office, edit).unwrap());
        self.world.deliver();
    }

    fn meeting(&mut self) -> Object {
        self.world.event(self.denver, UID).unwrap().event
    }

    fn field(&mut self, name: &str) -> Value {
        self.meeting().get(name).cloned().unwrap_or_default()
    }

    fn response(&mut self, name: &str) -> Option<Response> {
        let all = Participant::all(&self.meeting());
        all.iter().find(|one| one.name() == Some(name)).map(Participant::response)
    }

    fn assert_no_conflicts(&mut self) {
        assert_eq!(self.world.conflicts(self.denver), []);
    }
}

fn owner(user: &str) -> CopyOwner {
    match user {
        "ann" => CopyOwner::Organizer,
        "room" => CopyOwner::Room("room@example.org".into()),
        _ => CopyOwner::Attendee(format!("{user}@example.org")),
    }
}

fn copy(changes: &[(&str, &str)]) -> Object {
    let text = changes.iter().fold(MEETING.to_owned(), |text, (old, new)| text.replace(old, new));
    let mut event = ical::read(text.as_bytes()).events.remove(0).1;
    event.shift_remove(ical::KEPT);
    event
}

fn without_people() -> Object {
    let mut event = copy(&[]);
    event.retain(|name, _| name != "participants" && name != "replyTo");
    event
}

fn status_path(user: &str) -> String {
    let id = ical::participant_id(&format!("mailto:{user}@example.org"));
    format!("participants/{id}/participationStatus")
}

#[test]
fn an_attendee_changes_only_their_own_response() {
    let mut offices = Offices::new();
    offices.has("ann", &[]);
    let mut expected = offices.meeting();
    assert_eq!(expected["fasti:invite"], false);
    offices.has("bob", &[]);
    let cy_declines = ("CN=Cy", "CN=Cy;PARTSTAT=DECLINED");
    let private = ("SEQUENCE:1", "SEQUENCE:9\nCLASS:PRIVATE");
    offices.has("bob", &[BOB_ACCEPTS, cy_declines, private, ("Budget", "Mine"), ("T16", "T18")]);
    let patch = Object::from_iter([(status_path("bob"), json!("accepted"))]);
    fasti_calendar::apply_patch(&mut expected, &patch).unwrap();
    expected.insert("updated".into(), offices.field("updated"));
    assert_eq!(offices.meeting(), expected);
}

#[test]
fn deleting_a_copy_or_an_occurrence_declines_it() {
    let mut offices = Offices::new();
    for user in ["ann", "bob", "cy"] {
        offices.has(user, &[]);
    }
    offices.has("cy", &[SKIP]);
    offices.deletes("bob");
    assert_eq!(offices.field("status"), Value::Null);
    assert_eq!(offices.response("Bob"), Some(Response::Declined));
    assert_eq!(offices.response("Cy"), Some(Response::NeedsAction));
    let declined = json!({ SECOND_WEEK: { status_path("cy"): "declined" } });
    assert_eq!(offices.field("recurrenceOverrides"), declined);

    // A new invitation asks again.
    offices.has("bob", &[]);
    offices.has("cy", &[]);
    assert_eq!(offices.response("Bob"), Some(Response::NeedsAction));
    assert_eq!(offices.field("recurrenceOverrides"), Value::Null);
}

#[test]
fn the_organizer_can_remove_an_attendee_or_cancel_after_a_response() {
    let mut offices = Offices::new();
    for user in ["ann", "bob", "cy"] {
        offices.has(user, &[]);
    }
    offices.has("bob", &[BOB_ACCEPTS, SKIP]);
    offices.has("ann", &[("ATTENDEE;CN=Bob:mailto:bob@example.org\n", "")]);
    assert_eq!(Participant::all(&offices.meeting()).len(), 3);
    assert_eq!(offices.field("recurrenceOverrides"), Value::Null);
    offices.deletes("cy");
    offices.deletes("ann");
    assert_eq!(offices.field("status"), "cancelled");
    offices.assert_no_conflicts();
}

#[test]
fn an_external_meeting_follows_its_copies_by_sequence() {
    let mut offices = Offices::new();
    offices.has("room", &[("Budget", "Ann Example")]);
    offices.has("bob", &[]);
    assert_eq!(
        [offices.field("title"), offices.field("fasti:invite")],
        [json!("Budget"), json!(false)]
    );
    offices.has("bob", &[("T16", "T18"), ("SEQUENCE:1", "SEQUENCE:3")]);
    offices.has("room", &[("Budget", "Ann"), ("T16", "T17"), ("SEQUENCE:1", "SEQUENCE:2")]);
    assert_eq!(offices.field("start"), "2036-03-10T18:00:00");
    offices.has("room", &[("Budget", "A."), ("T16", "T19"), ("SEQUENCE:1", "SEQUENCE:4")]);
    assert_eq!([offices.field("title"), offices.field("start")], ["Budget", "2036-03-10T19:00:00"]);
}

#[test]
fn an_external_meeting_ends_with_its_last_copy() {
    let mut offices = Offices::new();
    offices.has("bob", &[]);
    offices.has("cy", &[]);
    offices.has("bob", &[SKIP]);
    assert_eq!(
        offices.field("recurrenceOverrides")[SECOND_WEEK],
        json!({ status_path("bob"): "declined" })
    );
    offices.has("cy", &[SKIP]);
    assert_eq!(offices.field("recurrenceOverrides")[SECOND_WEEK]["excluded"], true);
    offices.deletes("bob");
    assert_eq!(offices.field("status"), Value::Null);
    offices.deletes("cy");
    assert_eq!(offices.field("status"), "cancelled");
    offices.has("cy", &[]);
    assert_eq!(offices.field("status"), Value::Null);
}

#[test]
fn a_declined_invitation_creates_nothing() {
    let mut offices = Offices::new();
    offices.has("room", &[("CUTYPE=ROOM", "CUTYPE=ROOM;PARTSTAT=DECLINED")]);
    assert!(offices.world.event(offices.boston, UID).is_none());
}

#[test]
fn the_organizer_overrules_a_copy_imported_across_a_partition() {
    let mut offices = Offices::new();
    isolate(&mut offices.world, offices.boston);
    offices.has("ann", &[]);
    offices.has("room", &[("Budget", "Ann Example"), ("T16", "T18")]);
    offices.has("bob", &[BOB_ACCEPTS, ("Budget", "Mine")]);
    heal(&mut offices.world);
    // This keeps the connector from writing the merged version, and makes it read Ann's copy again.
    assert!(is_external_meeting(&offices.meeting()));
    offices.has("ann", &[]);
    assert!(!is_external_meeting(&offices.meeting()));
    assert_eq!([offices.field("title"), offices.field("start")], ["Budget", "2036-03-10T16:00:00"]);
    assert_eq!(offices.response("Bob"), Some(Response::Accepted));
    offices.assert_no_conflicts();
    offices.has("room", &[("Budget", "Room"), ("T16", "T20")]);
    assert_eq!([offices.field("title"), offices.field("start")], ["Budget", "2036-03-10T16:00:00"]);
}

/// Other copies leave conflicts open.
#[test]
fn a_guests_title_is_no_choice_after_the_organizer_overruled_it() {
    let mut offices = Offices::new();
    offices.world.settle();
    isolate(&mut offices.world, offices.boston);
    offices.has("bob", &[("Budget", "Mine")]);
    offices.world.pass(1000);
    offices.has("ann", &[]);
    heal(&mut offices.world);
    assert_ne!(offices.world.conflicts(offices.denver), []);

    offices.has("ann", &[]);

    assert_eq!(offices.field("title"), "Budget");
    offices.assert_no_conflicts();
}

#[test]
fn a_decline_survives_the_organizers_first_import() {
    let mut offices = Offices::new();
    offices.has("bob", &[BOB_ACCEPTS]);
    offices.has("cy", &[]);
    offices.deletes("bob");
    offices.has("ann", &[BOB_ACCEPTS]);
    assert_eq!(offices.response("Bob"), Some(Response::Declined));
}

#[test]
fn a_private_meeting_stays_private_and_unchanged_in_either_order() {
    let private = ("SEQUENCE", "CLASS:PRIVATE\nSEQUENCE");
    for users in [["ann", "bob", "room"], ["bob", "room", "ann"], ["room", "ann", "bob"]] {
        let mut offices = Offices::new();
        for user in users {
            offices.has(user, &[if user == "room" { ("Budget", "Ann Example") } else { private }]);
        }
        offices.has("bob", &[("T16", "T18")]);
        offices.deletes("room");
        offices.deletes("bob");
        let fields = ["title", "start", "privacy"].map(|name| offices.field(name));
        assert_eq!(fields, ["Budget", "2036-03-10T16:00:00", "private"], "{users:?}");
        assert_eq!(offices.field("status"), Value::Null, "{users:?}");
        assert!(!is_external_meeting(&offices.meeting()), "{users:?}");
    }
}

#[test]
fn a_plain_copy_in_another_calendar_cannot_cancel_the_meeting() {
    let mut offices = Offices::new();
    offices.has("ann", &[]);
    offices.import("office", CopyOwner::Shared, Some(without_people()));
    let last = agreed(
        &*offices.world.offices[&offices.boston].disk.0,
        offices.subscriptions["office"],
        UID,
    );
    let before = Some((without_people(), last.unwrap().unwrap().heads));
    let (subscription, uid, owner) =
        (offices.subscriptions["office"], UID.into(), CopyOwner::Shared);
    let edit = ImportEdit {
        subscription,
        uid,
        event: None,
        before,
        calendar: None,
        receipt: vec![1],
        owner,
    };
    assert!(offices.world.ask(offices.boston, edit).unwrap());
    offices.world.deliver();
    assert_eq!(offices.field("status"), Value::Null);
}

#[test]
fn a_meeting_without_attendees_becomes_an_ordinary_event() {
    let mut offices = Offices::new();
    offices.has("ann", &[]);
    offices.import("ann", CopyOwner::Shared, Some(without_people()));
    let mut renamed = without_people();
    renamed.insert("title".into(), json!("Alone"));
    offices.import("ann", CopyOwner::Shared, Some(renamed));
    assert_eq!(
        [offices.field("title"), offices.field("fasti:invite")],
        [json!("Alone"), Value::Null]
    );
}

#[test]
fn an_invitation_imported_before_roles_were_known_keeps_following_its_copy() {
    let mut offices = Offices::new();
    offices.import("bob", CopyOwner::Shared, Some(without_people()));
    offices.has("bob", &[BOB_ACCEPTS, ("T16", "T18")]);
    assert!(is_external_meeting(&offices.meeting()));
    assert_eq!(offices.field("start"), "2036-03-10T18:00:00");
    assert_eq!(offices.field("fasti:invite"), false);
    assert_eq!(offices.response("Bob"), Some(Response::Accepted));
}

/// A user's request at Denver.
fn ask_as(offices: &mut Offices, name: &str, command: impl Into<Command>) {
    let person = Person { name: name.into(), role: PersonRole::Editor };
    offices.world.call(offices.denver, Call::by(person, command)).unwrap();
}

/// The title that the calendar named "ann" would get.
fn delivered_title(offices: &mut Offices) -> Value {
    let subscription = Box::new(NewSubscription {
        name: "ann".into(),
        target: Target { url: "microsoft://ann".into(), options: "{}".into() },
        filter: Filter::default(),
        start: Start::Beginning,
        secret: Secret(vec![7; 32]),
    });
    let query = FirstDeliveries { subscription, after: String::new() };
    offices.world.ask(offices.denver, query).unwrap().0[0].event["title"].clone()
}

#[test]
fn a_calendar_that_gets_only_busy_can_neither_change_nor_expose_the_event() {
    let mut offices = Offices::new();
    let mut event = without_people();
    event.insert("privacy".into(), json!("private"));
    ask_as(&mut offices, "dee", Put { uid: UID.into(), event, condition: Condition::Always });
    let before = offices.meeting();

    let mut renamed = without_people();
    renamed.extend([("title".into(), json!("Free")), ("privacy".into(), json!("public"))]);
    offices.import("ann", CopyOwner::Shared, Some(renamed));
    offices.has("ann", &[("SEQUENCE:1", "CLASS:PUBLIC\nSEQUENCE:2")]);
    offices.import("ann", CopyOwner::Shared, None);
    assert_eq!(offices.meeting(), before);
    assert_eq!(delivered_title(&mut offices), "Busy");
}

#[test]
fn the_calendar_that_an_event_came_from_keeps_its_details() {
    let mut offices = Offices::new();
    offices.has("ann", &[]);
    let patch = Object::from_iter([("privacy".into(), json!("private"))]);
    let request = Patch { uid: UID.into(), patch, condition: Condition::Always };
    ask_as(&mut offices, "ann@example.org", request);
    assert_eq!(delivered_title(&mut offices), "Budget");
    offices.has("ann", &[("Budget", "Budget 2037")]);
    assert_eq!(
        (offices.field("title"), offices.field("privacy")),
        (json!("Budget 2037"), json!("private"))
    );
}

#[test]
fn an_unknown_zone_from_a_synced_calendar_is_logged() {
    let mut offices = Offices::new();
    let text = MEETING.replace("DTSTART:20360310T160000Z", "DTSTART;TZID=Berlim:20360310T160000");
    let event = ical::read(text.as_bytes()).events.remove(0).1;
    offices.import("ann", CopyOwner::Organizer, Some(event));
    let [alarm] = offices.world.alarms(offices.denver) else { panic!("expected one alarm") };
    assert!(alarm.starts_with(r#"event "m": time zone "Berlim" was not recognized"#), "{alarm}");
}

#[test]
fn a_response_from_a_private_copy_leaves_the_organizers_meeting_public() {
    let mut offices = Offices::new();
    let private = ("SUMMARY:Budget", "SUMMARY:Mine\nCLASS:PRIVATE");
    offices.has("bob", &[private]);
    offices.has("ann", &[]);
    offices.has("bob", &[private, BOB_ACCEPTS]);
    assert_eq!([offices.field("title"), offices.field("privacy")], [json!("Budget"), Value::Null]);
    assert_eq!(offices.response("Bob"), Some(Response::Accepted));
    assert_eq!(offices.world.event(offices.boston, UID).unwrap().event["title"], "Budget");
}

#[test]
fn a_guest_who_drags_an_outsiders_meeting_does_not_move_it_for_the_others() {
    for sequence in ["SEQUENCE:0", "SEQUENCE:1"] {
        let mut offices = Offices::new();
        let invited = ("SEQUENCE:1", sequence);
        offices.has("bob", &[invited]);
        offices.has("cy", &[invited]);
        offices.has("bob", &[invited, BOB_ACCEPTS, ("T16", "T18")]);
        assert_eq!(offices.field("start"), "2036-03-10T16:00:00", "{sequence}");
        assert_eq!(offices.response("Bob"), Some(Response::Accepted));
        // The organizer agrees to that time.
        for user in ["bob", "cy"] {
            offices.has(user, &[("SEQUENCE:1", "SEQUENCE:2"), ("T16", "T18")]);
        }
        assert_eq!(offices.field("start"), "2036-03-10T18:00:00");
    }
}
