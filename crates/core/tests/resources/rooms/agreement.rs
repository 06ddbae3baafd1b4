//! A calendar shows a room only for the meeting that has it.

use fasti_base::disk::{Table, Write};
use fasti_base::error::Object;
use fasti_base::level::Level;
use fasti_calendar::ical;
use fasti_model::command::{
    CancelBooking, CopyOwner, ImportCopy, ImportEdit, Observation, Policy, Provenance, RoomClashes,
};
use fasti_model::systems::SubscriptionId;
use fasti_outbox::agreed;
use fasti_replication::notice::systems::Filter;
use serde_json::{Value, json};

use super::{HALL, NONE, Offices, booking, offices, offices_at, publication};
use crate::common::records::isolate;
use crate::common::systems::confirm_all;

const ANNEX: &str = "ATTENDEE:mailto:annex@fasti.invalid";
const WARNING: &str = "[Fasti] An edit in this calendar was saved with a warning: \
    another event has Hall as its location, without a booking, at 2024-01-09 09:00 Etc/UTC.";

/// A synced calendar with the event `m`.
struct Synced {
    office: usize,
    id: SubscriptionId,
    owner: CopyOwner,
    observed: Observation,
    item: Option<Object>,
}

impl Synced {
    fn new(offices: &mut Offices, office: usize, name: &str, filter: Filter) -> Self {
        let id = offices.subscribe(office, &format!("caldavs://{name}.example"), "{}", filter);
        let mut observed = Observation::default();
        (observed.calendar, observed.provenance) = (Some(name.into()), Some(Provenance::Original));
        Self { office, id, owner: CopyOwner::Shared, observed, item: None }
    }

    fn of_hall(offices: &mut Offices, office: usize) -> Self {
        offices.plan(0, "earlier", "02T0900", 60, HALL);
        let room = Some(offices.settled_bookings(None).remove(0).resource);
        Self::new(offices, office, "hall", Filter { room, ..Filter::default() })
    }

    /// Imports a user's edit. Returns the result of [`warned`].
    fn save(&mut self, offices: &mut Offices, start: &str, lines: &str) -> Vec<SubscriptionId> {
        let text = format!(
            "BEGIN:VCALENDAR\nBEGIN:VEVENT\nUID:m\nDTSTART:202401{start}00Z\nDURATION:PT1H\n\
             {lines}\nEND:VEVENT\nEND:VCALENDAR\n"
        );
        let (office, event) =
            (offices.all[self.office], ical::read(text.as_bytes()).events.remove(0).1);
        confirm_all(&mut offices.world, office);
        let last = agreed(&*offices.world.offices[&office].disk.0, self.id, "m").unwrap();
        let edit = ImportEdit {
            subscription: self.id,
            uid: "m".into(),
            event: Some(event.clone()),
            before: self.item.replace(event).zip(last.map(|last| last.heads)),
            calendar: None,
            receipt: vec![1],
            owner: self.owner.clone(),
        };
        offices.world.ask(office, ImportCopy { edit, observed: self.observed.clone() }).unwrap();
        warned(offices, self.office)
    }
}

/// Delivers everything, and returns the subscriptions that got the warning.
fn warned(offices: &mut Offices, office: usize) -> Vec<SubscriptionId> {
    let mut ids = Vec::new();
    for attempt in confirm_all(&mut offices.world, offices.all[office]) {
        let event = Value::from(attempt.delivery.event);
        if event.to_string().contains("without a booking") {
            assert_eq!(event["description"], WARNING);
            ids.push(attempt.subscription.id);
        }
    }
    ids.dedup();
    ids
}

/// An event has the Hall as its location on January 9, and a private one on January 10.
fn with_typed_hall() -> Offices {
    let mut offices = offices();
    offices.plan(0, "typed", "09T0930", 60, "LOCATION:Hall");
    offices.plan(0, "private", "10T0930", 60, "LOCATION:Hall\nCLASS:PRIVATE");
    offices.world.settle();
    offices
}

#[test]
fn only_the_later_bookers_calendar_gets_a_note_about_a_typed_room() {
    for office in [0, 1] {
        let mut offices = with_typed_hall();
        let mut own = Synced::new(&mut offices, office, "own", Filter::default());
        for url in ["caldavs://other.example", "https://hook.example"] {
            offices.subscribe(office, url, "{}", Filter::default());
        }
        for (start, title, is_warned) in [
            ("09T0900", "Booked", true),
            ("09T0900", "Renamed", true),
            ("10T0900", "During the private event", false),
            ("09T0900", "Moved back", true),
        ] {
            let found = own.save(&mut offices, start, &format!("SUMMARY:{title}\n{HALL}"));
            assert_eq!(found, Vec::from_iter(is_warned.then_some(own.id)), "{title}");
        }
        offices.plan(2, "m", "09T0900", 60, HALL);
        assert_eq!(warned(&mut offices, office), [own.id], "another office's edit keeps the note");
        assert_eq!(offices.feed(2, "m")["description"], Value::Null);
    }
}

#[test]
fn adding_an_event_to_a_typed_rooms_calendar_gets_a_note() {
    let mut offices = with_typed_hall();
    let mut hall = Synced::of_hall(&mut offices, 1);
    assert_eq!(hall.save(&mut offices, "09T0900", "SUMMARY:Call"), [hall.id]);
}

#[test]
fn inviting_a_typed_rooms_mailbox_warns_the_organizer_in_either_order() {
    let people = "ORGANIZER:mailto:ann@example.org\nATTENDEE;CUTYPE=ROOM:mailto:r1@example.org";
    for order in [[0, 1], [1, 0]] {
        let mut offices = with_typed_hall();
        let mut both = [
            Synced::new(&mut offices, 1, "ann", Filter::default()),
            Synced::of_hall(&mut offices, 1),
        ];
        both[0].owner = CopyOwner::Organizer;
        both[1].owner = CopyOwner::Room("r1@example.org".into());
        let [_, found] =
            order.map(|index: usize| both[index].save(&mut offices, "09T0900", people));
        assert!(found.contains(&both[0].id), "{order:?}");
    }
}

#[test]
fn a_first_sync_and_an_edit_that_adds_no_collision_get_no_note() {
    let mut offices = with_typed_hall();
    let mut own = Synced::new(&mut offices, 1, "own", Filter::default());
    for (title, is_first_sync) in [("Found", true), ("Renamed", false)] {
        own.observed.is_first_sync = is_first_sync;
        assert!(own.save(&mut offices, "09T0900", &format!("SUMMARY:{title}\n{HALL}")).is_empty());
    }
    assert_eq!(offices.held("m"), ["Hall 09T09:00-10:00"]);
}

#[test]
fn a_typed_room_is_labeled_while_another_event_holds_it() {
    let mut offices = offices();
    offices.subscribe(2, "caldavs://calendar.example", "{}", Filter::default());
    offices.plan(0, "typed", "09T0930", 60, "LOCATION:Hall");
    offices.plan(0, "series", "02T0830", 60, "LOCATION:Hall\nRRULE:FREQ=WEEKLY");
    offices.plan(1, "holder", "09T0900", 60, "");
    offices.world.settle();
    confirm_all(&mut offices.world, offices.all[2]);
    offices.world.restart(offices.all[2]);
    offices.world.link(offices.all[2], offices.all[1]);

    for (is_held, titles) in [
        (true, ["[Room taken] typed", "[Room taken on 2024-01-09] series"]),
        (false, ["typed", "series"]),
    ] {
        if is_held {
            offices.insist(1, booking("Hall", "holder", &Value::Null));
        } else {
            offices
                .world
                .ask(offices.all[1], CancelBooking { uid: "holder".into(), resource: None })
                .unwrap();
        }
        assert_eq!(offices.held("typed"), NONE);
        for office in 0..3 {
            assert_eq!(
                ["typed", "series"].map(|uid| offices.feed(office, uid)["title"].take()),
                titles
            );
        }
        let delivered = confirm_all(&mut offices.world, offices.all[2]);
        for title in titles {
            assert!(
                delivered.iter().any(|attempt| attempt.delivery.event["title"] == title),
                "{title}"
            );
        }
    }
}

#[test]
fn the_label_of_a_typed_room_sends_no_webhook() {
    let mut offices = offices();
    offices.subscribe(2, "https://hook.example", r#"{"effective":true}"#, Filter::default());
    for (uid, room) in [("typed", "LOCATION:Hall"), ("holder", HALL)] {
        offices.plan(0, uid, "09T0900", 60, room);
        offices.world.settle_for(10);
        let delivered = confirm_all(&mut offices.world, offices.all[2]);
        let mut uids =
            Vec::from_iter(delivered.iter().map(|attempt| attempt.delivery.uid.as_str()));
        uids.dedup();
        assert_eq!(uids, [uid]);
    }
    assert_eq!(offices.feed(2, "typed")["title"], "[Room taken] typed");
}

#[test]
fn at_level_5_a_booking_follows_the_events_creator_and_no_third_office() {
    let mut offices = offices_at(Level(5));
    offices.plan(1, "m", "09T0900", 60, "");
    offices.world.settle();
    offices.book_for(0, "Hall", "m");
    offices.world.settle();
    offices.plan(1, "m", "10T0900", 60, "");
    assert_eq!(offices.held("m"), ["Hall 10T09:00-10:00"]);
    assert_eq!(offices.feed(2, "m")["title"], "m");
    assert_eq!(offices.world.conflicts(offices.all[0]), []);

    offices.plan(2, "m", "11T0900", 60, "");
    assert_eq!(offices.held("m"), ["Hall 10T09:00-10:00"]);
    assert_eq!(offices.world.conflicts(offices.all[0]).len(), 1);

    offices.plan(1, "m", "12T0900", 60, "STATUS:CANCELLED");
    assert_eq!(offices.held("m"), NONE);
    assert_eq!(offices.world.conflicts(offices.all[0]), []);
}

#[test]
fn a_waiting_request_is_labeled_once_the_room_is_known_to_be_taken() {
    let mut offices = offices();
    let [owner, booker, relay] = [0, 1, 2].map(|office| offices.all[office]);
    isolate(&mut offices.world, booker);
    offices.plan(1, "mine", "09T0900", 60, HALL);
    offices.plan(0, "hers", "09T0900", 60, HALL);
    offices.world.settle_for(10);
    isolate(&mut offices.world, owner);
    offices.world.link(booker, relay);
    offices.world.settle_for(10);
    assert_eq!(
        [1, 2].map(|office| offices.feed(office, "mine")["title"].take()),
        ["[Room taken] mine"; 2]
    );
}

#[test]
fn a_meeting_that_is_moved_onto_the_next_needs_a_confirmation_and_gets_a_label() {
    let mut offices = offices();
    offices.publish_meeting("A", "MO", Some("Hall"));
    offices.approve("A", &[]);
    let uid = offices.settled_bookings(None).remove(0).uid;
    let moved =
        json!({"policy_id": "A", "fasti:moved_meetings": {"2024-01-01": "2024-01-08T09:00"}});
    offices.insist(1, publication("policy_update", &moved));
    offices.approve("A", &[]);
    let warnings =
        offices.world.ask(offices.all[0], RoomClashes { uid: "policy-A".into() }).unwrap();
    assert_eq!(warnings, ["Hall is taken at 2024-01-08 09:00 Etc/UTC"]);
    assert_eq!(offices.held("A"), ["Hall 08T09:00-10:00"]);
    assert_eq!(offices.feed(0, &uid)["title"], "[Room taken on 2024-01-08] A");
}

#[test]
fn a_location_that_only_names_the_invited_room_follows_it() {
    let mut offices = offices();
    for (day, (typed, room, shown)) in (10..).zip([
        ("Hall", ANNEX, json!("Annex")),
        ("Hall", "", Value::Null),
        ("Hall or online", ANNEX, json!("Hall or online")),
    ]) {
        let (uid, start) = (format!("m{day}"), format!("{day}T0900"));
        for room in [HALL, room] {
            offices.plan(0, &uid, &start, 60, &format!("LOCATION:{typed}\n{room}"));
            offices.world.settle_for(10);
        }
        assert_eq!(offices.feed(1, &uid)["locations"]["1"]["name"], shown);
    }
}

#[test]
fn a_location_that_follows_its_room_needs_no_approval_of_its_own() {
    let mut offices = offices();
    let state = |offices: &mut Offices| {
        offices.world.settle_for(60);
        let view = offices.world.ask(offices.all[1], Policy { policy: "m".into() }).unwrap();
        (offices.feed(1, "m")["locations"]["1"]["name"].take(), view.changed)
    };
    offices.plan(2, "m", "09T0900", 60, &format!("LOCATION:Hall\n{HALL}"));
    offices.approve("m", &[]);
    assert_eq!(state(&mut offices), (json!("Hall"), false));
    offices.plan(2, "m", "09T0900", 60, &format!("LOCATION:Hall\n{ANNEX}"));
    assert_eq!(state(&mut offices), (json!("Hall"), true));
    offices.approve("m", &[]);
    assert_eq!(state(&mut offices), (json!("Annex"), false));
    assert_eq!(offices.held("m"), ["Annex 09T09:00-10:00"]);
}

#[test]
fn a_move_from_before_the_upgrade_waits_for_a_user() {
    const MARKER: &str = "bookings follow creators from";
    let mut offices = offices_at(Level(5));
    let booker = offices.all[0];
    // Like release 0.5, this node follows no creator's move.
    let value = Some(postcard::to_vec(&u32::MAX).unwrap());
    offices.world.offices[&booker].disk.0.commit(&[Write {
        table: Table::Meta,
        key: MARKER.into(),
        value,
    }]);
    offices.world.restart(booker);
    offices.plan(1, "m", "09T0900", 60, "");
    offices.world.settle();
    offices.book_for(0, "Hall", "m");
    offices.world.settle();
    offices.plan(1, "m", "10T0900", 60, "");
    offices.world.settle();

    offices.world.offices[&booker].disk.forget(MARKER);
    for _ in 0..2 {
        offices.world.restart(booker);
        assert_eq!(offices.held("m"), ["Hall 09T09:00-10:00"]);
        assert_eq!(offices.world.conflicts(booker).len(), 1);
    }
    offices.plan(1, "m", "11T0900", 60, "");
    assert_eq!(offices.held("m"), ["Hall 11T09:00-10:00"]);
}
