//! Meetings, deadlines and audiences of policies.
#![allow(clippy::unwrap_used)]

use fasti_base::person::{Person, PersonRole};
use fasti_booking::BookingState;
use fasti_model::command::{
    AgendaQuery, Approve, BookingsQuery, Call, Erase, NewResource, Version,
};
use fasti_model::systems::DeliveryState;
use fasti_replication::bodies::resource::{Description, ResourceKind, Terms};
use fasti_replication::notice::systems::Filter;
use serde_json::{Value, json};

use crate::common::systems::confirm_all;
use crate::policies::effective::offices::{Offices, UID, revoke};

fn meeting(rule: &str) -> Value {
    json!({"time": "09:00", "timeZone": "America/Denver", "duration": "PT1H", "rule": rule, "title": "Sync"})
}

/// Tuesdays in April 2030, and a deadline in May.
fn with_parts() -> Offices {
    let mut offices = Offices::new();
    let payload = json!({
        "end_date": "2030-04-20",
        "fasti:meeting": meeting("FREQ=WEEKLY;BYDAY=TU"),
        "fasti:deadlines": {"Report due": "2030-05-15"},
    });
    offices.publish("policy_update", payload).unwrap();
    offices
}

/// The occurrences other than the policy itself, as "start in UTC, title, status".
fn parts(offices: &Offices, office: usize) -> Vec<String> {
    let (from, to) = ("2030-01-01T00:00:00".into(), "2032-01-01T00:00:00".into());
    let query =
        AgendaQuery { from, to, zone: "UTC".into(), limit: 1000, version: Version::Effective };
    let reader = offices.reader(office);
    let occurrences = reader.agenda(&query).unwrap().occurrences;
    let parts = occurrences.into_iter().filter(|occurrence| !occurrence.uid.starts_with("policy-"));
    parts
        .map(|occurrence| {
            let event = reader.item_told(&occurrence.uid).unwrap().unwrap().event;
            let [title, status] = ["title", "status"].map(|name| event[name].as_str().unwrap());
            format!("{} {title} {status}", &occurrence.start[5..16])
        })
        .collect()
}

const PLANNED: [&str; 4] = [
    "04-02T15:00 Sync confirmed",
    "04-09T15:00 Sync confirmed",
    "04-16T15:00 Sync confirmed",
    "05-15T00:00 Report due: Youth sports confirmed",
];

#[test]
fn parts_appear_everywhere_and_change_only_with_approval() {
    let mut offices = with_parts();
    assert_eq!(parts(&offices, 2), PLANNED);
    offices.approve("YSP", &[]);
    let mut moved = meeting("FREQ=WEEKLY;BYDAY=WE");
    moved["except"] = json!(["2030-04-10"]);
    let payload = json!({"fasti:meeting": moved, "fasti:deadlines": {"Report due": null}});
    offices.publish("policy_update", payload).unwrap();
    assert_eq!(parts(&offices, 2), PLANNED);
    offices.approve("YSP", &[]);
    for office in 0..3 {
        assert_eq!(
            parts(&offices, office),
            ["04-03T15:00 Sync confirmed", "04-17T15:00 Sync confirmed"]
        );
    }
    offices.publish("policy_end", json!({"end_date": "2030-04-16"})).unwrap();
    offices.approve("YSP", &[]);
    assert_eq!(parts(&offices, 2), ["04-03T15:00 Sync confirmed"]);
    offices.by(offices.all[0], "ann", PersonRole::Approver, revoke()).unwrap();
    assert_eq!(parts(&offices, 2), ["04-03T15:00 Sync cancelled"]);
}

#[test]
fn a_stay_before_the_first_day_leaves_earlier_deadlines_alone() {
    let mut offices = Offices::new();
    let deadlines = json!({"Apply": "2030-02-01", "Enroll": "2030-03-15"});
    offices.publish("policy_update", json!({"fasti:deadlines": deadlines})).unwrap();
    let stay = json!({"fasti:suspended": true, "fasti:from": "2030-03-01"});
    offices.publish("policy_update", stay).unwrap();
    assert_eq!(
        parts(&offices, 2)[..2],
        ["02-01T00:00 Apply: Youth sports confirmed", "03-15T00:00 Enroll: Youth sports cancelled"]
    );
}

#[test]
fn a_successor_ends_the_meetings_and_cancels_later_deadlines() {
    let mut offices = with_parts();
    offices.approve("YSP", &[]);
    offices
        .publish("policy_start", json!({"policy_id": "NEW", "start_date": "2030-04-09"}))
        .unwrap();
    let condition = offices.world.reviewed(offices.all[0], "NEW");
    let approve = Approve { policy: "NEW".into(), supersedes: vec!["YSP".into()], condition };
    let ann = Person { name: "ann".into(), role: PersonRole::Approver };
    offices.world.call(offices.all[0], Call::by(ann, approve).confirmed()).unwrap();
    offices.world.settle();
    assert_eq!(parts(&offices, 2), [PLANNED[0], "05-15T00:00 Report due: Youth sports cancelled"]);
}

#[test]
fn parts_cannot_be_edited_and_are_erased_with_their_policy() {
    let mut offices = with_parts();
    let items = offices.reader(1).items("policies", "", 10).unwrap().items;
    let meeting = items.iter().find(|item| item.uid.ends_with("meeting")).unwrap();
    let request = offices.put_request(&meeting.uid, &[("Sync", "Mine")]);
    let refusal = offices.world.ask(offices.all[1], request).unwrap_err().to_string();
    assert!(refusal.contains("set by policy \"YSP\""), "{refusal}");
    offices
        .world
        .ask(offices.all[0], Erase { uids: [UID.to_owned()].into(), keep: false })
        .unwrap();
    offices.world.settle();
    assert_eq!(offices.reader(1).items("policies", "", 10).unwrap().items, []);
    assert_eq!(offices.world.status(offices.all[1]).events, 0);
}

#[test]
fn the_rooms_owner_books_the_approved_meetings() {
    let mut offices = Offices::new();
    let terms = Terms { capacity: 1, before: 0, after: 0 };
    let description = Description { name: "Hall".into(), kind: ResourceKind::Room, terms };
    offices.world.ask(offices.all[2], NewResource { description, owner: None }).unwrap();
    offices.world.settle();
    // The clock is in November 2023. Office 3 books although it is not in the audience.
    let publish = |offices: &mut Offices, rule: &str| {
        let mut meeting = meeting(rule);
        meeting["room"] = json!("Hall");
        let payload = json!({
            "start_date": "2024-01-01", "end_date": "2024-01-14",
            "fasti:meeting": meeting, "fasti:offices": ["Office 2"],
        });
        offices.publish("policy_update", payload).unwrap();
    };
    let booked = |offices: &mut Offices| {
        offices.world.settle_for(10);
        let query = BookingsQuery {
            state: Some(BookingState::Settled),
            limit: 100,
            ..BookingsQuery::default()
        };
        let bookings = offices.world.ask(offices.all[0], query).unwrap().0;
        bookings.into_iter().map(|booking| booking.occurrence).collect::<Vec<_>>()
    };
    let mondays = ["2024-01-01T09:00:00", "2024-01-08T09:00:00"];
    publish(&mut offices, "FREQ=WEEKLY;BYDAY=MO");
    assert_eq!(booked(&mut offices), mondays);
    offices.approve("YSP", &[]);
    publish(&mut offices, "FREQ=WEEKLY;BYDAY=FR");
    assert_eq!(booked(&mut offices), mondays);
    offices.approve("YSP", &[]);
    assert_eq!(booked(&mut offices), ["2024-01-05T09:00:00", "2024-01-12T09:00:00"]);
    offices.by(offices.all[0], "ann", PersonRole::Approver, revoke()).unwrap();
    assert_eq!(booked(&mut offices), [""; 0]);
}

#[test]
fn a_policy_appears_only_at_the_offices_of_its_approved_audience() {
    let mut offices = Offices::new();
    let boston = offices.all[2];
    let payload = json!({"fasti:offices": ["Office 2"], "fasti:deadlines": {"Due": "2030-05-15"}});
    offices.publish("policy_update", payload).unwrap();
    offices.subscribe(2, "caldavs://calendar.example", "{}", Filter::default());
    let delivered = |offices: &mut Offices| {
        let attempts = confirm_all(&mut offices.world, boston).into_iter();
        let mut states: Vec<_> = attempts
            .map(|attempt| {
                (attempt.delivery.uid, attempt.delivery.state == DeliveryState::Cancelled)
            })
            .collect();
        states.sort();
        states.dedup();
        states.into_iter().map(|(_, is_canceled)| is_canceled).collect::<Vec<_>>()
    };
    let counts = |offices: &Offices| {
        [0, 1, 2].map(|at| offices.reader(at).items("policies", "", 9).unwrap().items.len())
    };
    offices.approve("YSP", &[]);
    offices.publish("policy_update", json!({"fasti:offices": null})).unwrap();
    assert_eq!((counts(&offices), delivered(&mut offices)), ([0, 2, 0], vec![]));
    assert!(offices.reader(2).event(UID).unwrap().is_some());
    offices.approve("YSP", &[]);
    assert_eq!((counts(&offices), delivered(&mut offices)), ([2, 2, 2], vec![false, false]));
    offices.publish("policy_update", json!({"fasti:offices": ["Core", "Office 2"]})).unwrap();
    delivered(&mut offices);
    offices.approve("YSP", &[]);
    assert_eq!((counts(&offices), delivered(&mut offices)), ([2, 2, 0], vec![true, true]));
}

#[test]
fn repeating_a_publication_needs_no_new_approval() {
    let mut offices = Offices::new();
    let payload =
        json!({"fasti:offices": ["Office 2", "Core"], "fasti:meeting": meeting("FREQ=DAILY")});
    offices.publish("policy_update", payload.clone()).unwrap();
    offices.approve("YSP", &[]);
    assert!(!offices.publish("policy_update", payload).unwrap().pending);
}

#[test]
fn invalid_terms_are_refused_by_their_published_names() {
    let mut offices = Offices::new();
    let with = |name: &str, value: Value| {
        let mut meeting = meeting("FREQ=WEEKLY");
        meeting[name] = value;
        json!({"fasti:meeting": meeting})
    };
    let many: serde_json::Map<_, _> =
        (0..33).map(|n| (n.to_string(), json!("2030-05-01"))).collect();
    for (payload, expected) in [
        (with("time", json!("9am")), "fasti:meeting/time"),
        (with("timeZone", json!("Mountain")), "fasti:meeting/timeZone"),
        (with("duration", json!("P2D")), "fasti:meeting/duration"),
        (with("rule", json!("FREQ=SECONDLY")), "fasti:meeting/rule"),
        (with("rule", json!("FREQ=WEEKLY;BYDAY=XX")), "fasti:meeting/rule"),
        (with("rule", json!("FREQ=WEEKLY;BYDYA=MO")), "fasti:meeting/rule"),
        (with("rule", json!("FREQ=WEEKLY\r\nSUMMARY:x")), "fasti:meeting/rule"),
        (with("room", json!("Attic")), "fasti:meeting/room"),
        (with("zone", json!("UTC")), "fasti:meeting/zone"),
        (json!({"fasti:meeting": "weekly"}), "fasti:meeting"),
        (json!({"fasti:offices": ["Paris"]}), "\"Paris\""),
        (json!({"fasti:offices": "Core"}), "fasti:offices"),
        (json!({"fasti:deadlines": {"Due": "May 1"}}), "fasti:deadlines/Due"),
        (json!({"fasti:deadlines": ["2030-05-01"]}), "fasti:deadlines"),
        (json!({"fasti:deadlines": many}), "at most 32"),
        (json!({"fasti:implement_by": "2030-02-30"}), "fasti:implement_by"),
    ] {
        let refusal = offices.publish("policy_update", payload).unwrap_err().to_string();
        assert!(refusal.contains(expected), "{expected}: {refusal}");
    }
}
