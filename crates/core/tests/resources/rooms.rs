//! Bookings and calendars agree. The clock starts in November 2023, and the first office owns the Hall.
#![allow(clippy::unwrap_used)]

mod agreement;
mod canceling;
mod collisions;
mod earlier;
mod locations;
mod model;
mod refusals;
mod renaming;
mod retiring;
mod series;

use fasti_base::error::{CommandError, Condition};
use fasti_base::level::Level;
use fasti_base::person::PersonRole;
use fasti_base::warning::{WarningKind, WarningList as _};
use fasti_booking::BookingState;
use fasti_calendar::ical;
use fasti_events::collection::{CalendarObject, Place};
use fasti_model::command::{
    Approve, Attendance, BookRequest, BookingView, BookingsQuery, CancelBooking, Command,
    NewResource, PutObject, Resolve, Revoke, RoomClashes, SchedulingContext, Split,
};
use fasti_policy::PolicyEvent;
use fasti_replication::bodies::resource::{Description, ResourceKind, Terms};
use fasti_replication::notice::systems::Filter;
use serde_json::{Value, json};

use crate::common::systems::confirm_all;
use crate::policies::effective::offices::{Offices, revoke};

const HALL: &str = "ATTENDEE:mailto:hall@fasti.invalid";
const NONE: [&str; 0] = [];

fn offices() -> Offices {
    offices_at(Level::NEWEST)
}

fn offices_at(level: Level) -> Offices {
    let mut offices = Offices::at_level(level);
    for (office, name) in [(0, "Hall"), (1, "Annex")] {
        let terms = Terms { capacity: 1, before: 0, after: 0 };
        let description = Description { name: name.into(), kind: ResourceKind::Room, terms };
        offices.world.ask(offices.all[office], NewResource { description, owner: None }).unwrap();
    }
    offices.world.settle();
    offices
}

fn weekly(count: u32) -> String {
    format!("{HALL}\nRRULE:FREQ=WEEKLY;COUNT={count}")
}

/// An hour in January 2024. `start` is like `08T09:30`.
fn hour(start: &str, more: Value) -> Value {
    let mut event = json!({"title": "Plan", "start": format!("2024-01-{start}:00"), "duration": "PT1H", "timeZone": "Etc/UTC"});
    event.as_object_mut().unwrap().extend(more.as_object().cloned().unwrap_or_default());
    event
}

fn at(place: &str) -> Value {
    json!({"locations": {"1": {"@type": "Location", "name": place}}})
}

/// Without an event, it books for the stored one.
fn booking(room: &str, uid: &str, event: &Value) -> BookRequest {
    let event = event.as_object().cloned();
    BookRequest { resource: room.into(), uid: uid.into(), event, slots: Vec::new(), zone: None }
}

fn publication(kind: &str, payload: &Value) -> PolicyEvent {
    PolicyEvent::from_json(json!({"type": kind, "payload": payload})).unwrap()
}

/// A policy for the first two weeks of January 2024, which meets at 09:00 on a weekday.
fn policy_with_meeting(id: &str, day: &str, room: Option<&str>) -> Value {
    let rule = format!("FREQ=WEEKLY;BYDAY={day}");
    let mut meeting = json!({"time": "09:00", "timeZone": "Etc/UTC", "duration": "PT1H", "rule": rule, "title": id});
    room.inspect(|room| meeting["room"] = json!(room));
    json!({"policy_id": id, "start_date": "2024-01-01", "end_date": "2024-01-14", "fasti:meeting": meeting})
}

impl Offices {
    /// Sends a write that must be refused for a room, and change nothing. Returns the reasons.
    #[track_caller]
    fn refused(&mut self, office: usize, request: impl Into<Command>) -> Vec<String> {
        let office = self.all[office];
        let entries = self.world.status(office).entries;
        let reply = self.world.ask(office, request.into());
        let Err(CommandError::NeedsConfirmation(effects)) = reply else { panic!("{reply:?}") };
        assert!(effects.iter().all(|effect| effect.kind == WarningKind::RoomTaken), "{effects:?}");
        assert_eq!(self.world.status(office).entries, entries);
        effects.texts()
    }

    /// Confirms a write that is refused for a room. Returns the reasons.
    #[track_caller]
    fn insist(&mut self, office: usize, request: impl Into<Command>) -> Vec<String> {
        let request = request.into();
        let reasons = self.refused(office, request.clone());
        self.world.confirm(self.all[office], request).unwrap();
        self.world.settle();
        reasons
    }

    /// Uploads an event in January 2024. `start` is like `08T0930`.
    fn plan(&mut self, office: usize, uid: &str, start: &str, minutes: u32, lines: &str) {
        let text = format!(
            "BEGIN:VCALENDAR\nBEGIN:VEVENT\nUID:{uid}\nSUMMARY;LANGUAGE=en:{uid}\nDTSTART:202401{start}00Z\n\
             DURATION:PT{minutes}M\n{lines}\nEND:VEVENT\nEND:VCALENDAR\n"
        );
        self.put_text(office, uid, &text);
    }

    fn put_text(&mut self, office: usize, uid: &str, text: &str) {
        let request = PutObject {
            place: Place { calendar: "default".into(), name: Place::name_of(uid) },
            object: Box::new(CalendarObject::parse(text.as_bytes()).unwrap()),
            condition: Condition::Always,
            schedule_tag: None,
            scheduling: SchedulingContext { user: "bob".into(), users: [].into(), zone: None },
        };
        self.world.ask(self.all[office], request).unwrap();
        self.world.deliver();
    }

    fn book_for(&mut self, office: usize, room: &str, uid: &str) -> Vec<BookingView> {
        self.world.ask(self.all[office], booking(room, uid, &Value::Null)).unwrap()
    }

    fn settled_bookings(&mut self, uid: Option<&str>) -> Vec<BookingView> {
        self.world.settle_for(10);
        let (uid, state) = (uid.map(Into::into), Some(BookingState::Settled));
        let query = BookingsQuery { uid, state, limit: 1000, ..BookingsQuery::default() };
        self.world.ask(self.all[2], query).unwrap().0
    }

    /// Like `Hall 08T09:00-10:00`.
    fn held(&mut self, uid: &str) -> Vec<String> {
        let text = |held: &BookingView| {
            format!("{} {}-{}", held.resource_name, &held.start[8..16], &held.end[11..16])
        };
        self.settled_bookings(Some(uid)).iter().map(text).collect()
    }

    fn feed(&self, office: usize, uid: &str) -> Value {
        self.reader(office).item_told(uid).unwrap().unwrap().event.into()
    }

    /// Returns the warnings.
    fn publish_meeting(&mut self, id: &str, day: &str, room: Option<&str>) -> String {
        let payload = policy_with_meeting(id, day, room);
        self.publish("policy_start", payload).unwrap().warnings.texts().concat()
    }
}

#[test]
fn an_office_books_its_own_room_for_a_policys_meeting() {
    let mut offices = offices();
    offices.publish_meeting("YSP", "MO", None);
    offices.approve("YSP", &[]);
    offices.subscribe(2, "caldavs://calendar.example", "{}", Filter::default());
    let policy = offices.policy();
    let uid = offices.book_for(2, "Annex", "YSP").remove(0).uid;
    assert_eq!(offices.held("YSP"), ["Annex 01T09:00-10:00", "Annex 08T09:00-10:00"]);
    let delivered = confirm_all(&mut offices.world, offices.all[2]).pop().unwrap().delivery;
    assert_eq!(delivered.event["locations"]["1"]["name"], "Annex");
    offices.book_for(0, "Hall", "policy-YSP");
    assert_eq!((offices.held("YSP").len(), offices.policy()), (4, policy));
    let places = |offices: &Offices| {
        json!([0, 1, 2].map(|office| offices.feed(office, &uid)["locations"]["1"]["name"].clone()))
    };
    assert_eq!(places(&offices), json!(["Hall", null, "Annex"]));
    offices.world.ask(offices.all[0], CancelBooking { uid: "YSP".into(), resource: None }).unwrap();
    assert_eq!(places(&offices), json!([null, null, "Annex"]));

    offices.by(offices.all[0], "ann", PersonRole::Approver, revoke()).unwrap();
    assert_eq!(offices.held("YSP"), NONE);
    offices.world.restart(offices.all[2]);
    offices.world.link(offices.all[2], offices.all[1]);
    offices.plan(1, "rival", "12T0900", 60, "ATTENDEE:mailto:annex@fasti.invalid");
    offices.insist(1, publication("policy_start", &policy_with_meeting("YSP", "FR", None)));
    offices.approve("YSP", &[]);
    assert_eq!(offices.held("YSP"), ["Annex 05T09:00-10:00"]);
    assert_eq!(offices.feed(2, &uid)["title"], "[Room taken on 2024-01-12] YSP");
    assert_eq!(offices.feed(0, &uid)["title"], "YSP");
    let conflict = offices.world.conflicts(offices.all[2]).remove(0);
    let [choice] = &conflict.choices[..] else { panic!("{conflict:?}") };
    offices
        .world
        .ask(offices.all[2], Resolve { conflict: conflict.id.clone(), keep: choice.keep.clone() })
        .unwrap();
    assert_eq!(offices.feed(2, &uid)["title"], "[Room not booked on 2024-01-12] YSP");
}

#[test]
fn the_second_policy_in_a_room_needs_a_confirmation_and_waits() {
    let mut offices = offices();
    assert!(!offices.publish_meeting("A", "MO", Some("Hall")).contains("taken"));
    let second = publication("policy_start", &policy_with_meeting("B", "MO", Some("Hall")));
    assert!(offices.insist(1, second).concat().contains("Hall is taken for 2"));
    offices.world.settle_for(10);
    let warnings = ["policy-A", "policy-B"].map(|uid| {
        offices.world.ask(offices.all[0], RoomClashes { uid: uid.into() }).unwrap().len()
    });
    assert_eq!(warnings, [0, 1]);
}

#[test]
fn an_ended_series_releases_its_room_and_books_it_again_when_extended() {
    let mut offices = offices();
    let series = |count: u32| {
        json!({"start": "2023-10-02T09:00:00", "duration": "PT1H", "timeZone": "Etc/UTC",
        "recurrenceRules": [{"frequency": "weekly", "count": count}]})
    };
    offices.world.put(offices.all[1], "s", series(9));
    offices.book_for(1, "Hall", "s");
    for (count, upcoming) in [(9, 2), (3, 0), (9, 2)] {
        offices.world.put(offices.all[1], "s", series(count));
        assert_eq!(offices.held("s").len(), upcoming);
    }
}

#[test]
fn a_change_of_room_waits_for_approval() {
    let mut offices = offices();
    offices.plan(2, "m", "01T0900", 60, "ATTENDEE:mailto:annex@fasti.invalid");
    offices.approve("m", &[]);
    offices.plan(2, "m", "01T1100", 60, HALL);
    assert_eq!(offices.held("m"), ["Annex 01T09:00-10:00"]);
    offices.approve("m", &[]);
    assert_eq!(offices.held("m"), ["Hall 01T11:00-12:00"]);
}

#[test]
fn a_response_to_one_occurrence_is_not_a_move() {
    let mut offices = offices();
    offices.plan(0, "s", "01T0900", 60, &format!("{}\nATTENDEE:mailto:bob@example.org", weekly(3)));
    let response = fasti_model::command::Respond {
        uid: "s".into(),
        attendee: Some("bob@example.org".into()),
        recurrence_id: "2024-01-08T09:00:00".parse().ok(),
        response: fasti_events::participant::Response::Declined,
        condition: Condition::Always,
    };
    offices.world.ask(offices.all[1], response).unwrap();
    assert_eq!((offices.held("s").len(), offices.world.conflicts(offices.all[0])), (3, vec![]));
}

#[test]
fn a_split_keeps_its_time_ahead_of_the_waiting_list() {
    for steps in [&["api"][..], &["shorten", "continue"], &["continue", "shorten"]] {
        let mut offices = offices();
        offices.plan(1, "old", "01T0900", 60, &weekly(4));
        offices.plan(2, "rival", "22T0900", 60, HALL);
        for step in steps {
            match *step {
                "shorten" => offices.plan(1, "old", "01T0900", 60, &weekly(2)),
                "continue" => offices.plan(1, "new", "15T0900", 60, &weekly(2)),
                _ => {
                    let split = Split {
                        uid: "old".into(),
                        recurrence_id: "2024-01-15T09:00:00".parse().unwrap(),
                        new_uid: "new".into(),
                        patch: serde_json::Map::new(),
                        condition: Condition::Always,
                        dry_run: false,
                    };
                    offices.world.ask(offices.all[1], split).unwrap();
                }
            }
        }
        assert_eq!(
            ["old", "new", "rival"].map(|uid| offices.held(uid).len()),
            [2, 2, 0],
            "{steps:?}"
        );
    }
}

#[test]
fn a_meeting_that_grows_into_another_keeps_its_hour() {
    let mut offices = offices();
    for (office, uid, start) in
        [(1, "ann", "01T0900"), (0, "next", "01T1000"), (2, "bob", "01T0900")]
    {
        offices.plan(office, uid, start, 60, HALL);
    }
    for (minutes, title) in [(75, "[Room taken] ann"), (60, "ann"), (75, "[Room taken] ann")] {
        offices.plan(1, "ann", "01T0900", minutes, HALL);
        assert_eq!(offices.held("ann"), ["Hall 01T09:00-10:00"]);
        assert_eq!(offices.feed(0, "ann")["title"], title);
    }
    offices.plan(0, "next", "01T1400", 60, HALL);
    assert_eq!(offices.held("ann"), ["Hall 01T09:00-10:15"]);
    assert_eq!(offices.held("bob"), NONE);
}

#[test]
fn a_room_does_not_accept_beyond_the_horizon() {
    let mut offices = offices();
    offices.plan(0, "s", "01T0900", 60, &weekly(80));
    let response = offices.reader(0).item_of("s").unwrap().unwrap().rsvps.remove(0);
    assert_eq!(
        (response.attendance, &*response.reason),
        (Attendance::Partly, "booked through 2024-12-16")
    );
}

#[test]
fn the_label_never_returns_as_an_edit() {
    let mut offices = offices();
    offices.plan(0, "first", "01T0900", 60, HALL);
    offices.plan(0, "second", "01T0900", 60, HALL);
    let text = ical::write(&[offices.reader(0).item_of("second").unwrap().unwrap().event]);
    assert!(text.contains("SUMMARY;LANGUAGE=en:[Room taken] second"), "{text}");
    let stored = offices.world.event(offices.all[0], "second");
    offices.put_text(0, "second", &text);
    assert_eq!(offices.world.event(offices.all[0], "second"), stored);
    offices.put_text(0, "second", &text.replace("T0900", "T1100").replace("] second", "] later"));
    let moved = offices.feed(1, "second");
    assert!(moved["title"] == "later" && !moved.to_string().contains("taken"), "{moved}");
}

#[test]
fn an_offices_own_room_follows_amendments_stays_and_moved_meetings() {
    let mut offices = offices();
    offices.publish_meeting("P", "MO", None);
    offices.book_for(2, "Hall", "P");
    offices.world.settle();
    offices.plan(0, "rival", "08T0900", 60, HALL);
    let fridays = json!({"time": "09:00", "timeZone": "Etc/UTC", "duration": "PT1H", "rule": "FREQ=WEEKLY;BYDAY=MO,FR"});
    for (mut change, days) in [
        (json!({"fasti:from": "2024-01-07", "fasti:meeting": fridays}), "01 08 12"),
        (json!({"fasti:from": "2024-01-10", "fasti:suspended": true}), "01 08"),
        (json!({"fasti:amendments": {"2024-01-10": null}}), "01 08 12"),
        (json!({"fasti:amendments": {"2024-01-07": null}}), "01 08"),
        (json!({"fasti:moved_meetings": {"2024-01-08": "2024-01-09T09:00"}}), "01 09"),
        (json!({"end_date": "2024-01-08"}), "01"),
        (
            json!({"end_date": "2024-01-06", "fasti:moved_meetings": {"2024-01-08": "2024-01-05T09:00"}}),
            "01 05",
        ),
    ] {
        change["policy_id"] = json!("P");
        offices.publish("policy_update", change).unwrap();
        let expected: Vec<String> =
            days.split(' ').map(|day| format!("Hall {day}T09:00-10:00")).collect();
        assert_eq!(offices.held("P"), expected);
    }
    assert_eq!(offices.settled_bookings(None).len(), 3);
}

#[test]
fn a_postponed_meeting_releases_its_rooms_when_its_new_day_is_stayed() {
    let mut offices = offices();
    offices.publish_meeting("YSP", "MO", Some("Hall"));
    offices.book_for(2, "Annex", "YSP");
    let moves = json!({"fasti:moved_meetings": {"2024-01-01": "2024-01-04T09:00"}});
    offices.publish("policy_update", moves).unwrap();
    assert_eq!(offices.held("YSP").len(), 4);
    let stay = json!({"fasti:from": "2024-01-03", "fasti:suspended": true});
    offices.publish("policy_update", stay).unwrap();
    assert_eq!(offices.settled_bookings(None).len(), 0);
}

#[test]
fn a_successor_keeps_the_times_that_it_shares_with_its_predecessor() {
    // The IDs vary the order in which the meetings are booked.
    for (successor, is_proposed) in [("B", false), ("C", true), ("D", false), ("E", true)] {
        let mut offices = offices();
        offices.publish_meeting("YSP", "MO", Some("Hall"));
        offices.approve("YSP", &[]);
        assert_eq!(offices.held("YSP").len(), 2);
        offices.plan(2, "rival", "08T0900", 60, HALL);
        assert_eq!(offices.held("rival"), NONE);

        let meeting = json!({"time": "09:00", "timeZone": "Etc/UTC", "duration": "PT1H", "rule": "FREQ=WEEKLY;BYDAY=MO", "room": "Hall"});
        let mut payload = json!({"policy_id": successor, "start_date": "2024-01-05", "end_date": "2024-01-20", "fasti:meeting": meeting});
        if is_proposed {
            (payload["fasti:review"], payload["fasti:replaces"]) =
                (json!("proposal"), json!("YSP"));
        }
        if is_proposed {
            let warnings = offices.publish("policy_start", payload).unwrap().warnings.texts();
            assert!(!warnings.concat().contains("taken"), "{warnings:?}");
        } else {
            // Nothing says yet that it replaces the other.
            offices.insist(1, publication("policy_start", &payload));
        }
        offices.world.settle_for(10);
        let supersedes = if is_proposed { Vec::new() } else { vec!["YSP".into()] };
        let approve =
            Approve { policy: successor.into(), supersedes, condition: Condition::Always };
        offices.world.ask(offices.all[2], approve).unwrap();
        let clashes = RoomClashes { uid: format!("policy-{successor}") };
        assert_eq!(offices.world.ask(offices.all[2], clashes).unwrap(), NONE);
        assert_eq!(offices.held(successor), ["Hall 08T09:00-10:00", "Hall 15T09:00-10:00"]);
        assert_eq!(offices.held("YSP"), ["Hall 01T09:00-10:00"]);
        assert_eq!(offices.held("rival"), NONE);

        // The time returns with the predecessor.
        let revoke = Revoke { policy: successor.into() };
        offices.by(offices.all[0], "ann", PersonRole::Approver, revoke.into()).unwrap();
        assert_eq!(offices.held("YSP"), ["Hall 01T09:00-10:00", "Hall 08T09:00-10:00"]);
        assert_eq!((offices.held("rival"), offices.held(successor)), (vec![], vec![]));
    }
}
