//! An approved ordinary series, combined with rooms, privacy and splitting.

use fasti_base::error::{Condition, Object};
use fasti_booking::BookingState;
use fasti_model::command::{BookRequest, BookingsQuery, NewResource, Split};
use fasti_replication::bodies::resource::{Description, ResourceKind, Terms};
use serde_json::json;

use super::offices::Offices;

const UID: &str = "board";

/// Two Mondays at 9:00 in January 2024, which the second office created.
fn approved_series() -> Offices {
    let mut offices = Offices::new();
    let event = json!({
        "title": "Board", "start": "2024-01-01T09:00:00", "duration": "PT1H", "timeZone": "Etc/UTC",
        "recurrenceRules": [{ "@type": "RecurrenceRule", "frequency": "weekly", "count": 2 }],
    });
    offices.world.put(offices.all[1], UID, event);
    offices.world.settle();
    offices.approve(UID, &[]);
    offices
}

#[test]
fn its_room_stays_booked_for_the_approved_time_until_a_change_is_approved() {
    let mut offices = approved_series();
    let [core, denver, _] = offices.all;
    let terms = Terms { capacity: 1, before: 0, after: 0 };
    let description = Description { name: "Hall".into(), kind: ResourceKind::Room, terms };
    offices.world.ask(core, NewResource { description, owner: None }).unwrap();
    offices.world.settle();
    let (resource, uid) = ("Hall".into(), UID.into());
    let request = BookRequest { resource, uid, event: None, slots: Vec::new(), zone: None };
    offices.world.ask(denver, request).unwrap();
    let booked = |offices: &mut Offices| {
        offices.world.settle_for(10);
        let state = Some(BookingState::Settled);
        let query = BookingsQuery { state, limit: 10, ..BookingsQuery::default() };
        let bookings = offices.world.ask(core, query).unwrap().0;
        bookings.into_iter().map(|booking| booking.start).collect::<Vec<_>>()
    };
    let afternoons = ["2024-01-01T14:00:00Z", "2024-01-08T14:00:00Z"];
    offices.world.patch(denver, UID, json!({ "start": "2024-01-01T14:00:00" }));
    assert_eq!(booked(&mut offices), ["2024-01-01T09:00:00Z", "2024-01-08T09:00:00Z"]);
    offices.approve(UID, &[]);
    assert_eq!(booked(&mut offices), afternoons);
    offices.world.patch(denver, UID, json!({ "status": "cancelled" }));
    assert_eq!(booked(&mut offices), afternoons);
    offices.approve(UID, &[]);
    assert_eq!(booked(&mut offices), [""; 0]);
}

#[test]
fn private_text_in_a_pending_change_reaches_no_feed_and_no_other_office() {
    for privacy in ["private", "secret"] {
        let mut offices = approved_series();
        let patch = json!({ "privacy": privacy, "title": "Layoffs" });
        offices.world.patch(offices.all[1], UID, patch);
        offices.world.settle();
        for office in 0..3 {
            let reader = offices.reader(office);
            assert_eq!(reader.item_of(UID).unwrap().unwrap().event["title"], "Board");
            assert!(!format!("{:?}", reader.item_told(UID).unwrap()).contains("Layoffs"));
            let working_copy = format!("{:?}", reader.event(UID).unwrap());
            assert_eq!(working_copy.contains("Layoffs"), office == 1);
        }
    }
}

#[test]
fn it_cannot_be_split_because_both_halves_would_show() {
    let mut offices = approved_series();
    let request = Split {
        uid: UID.into(),
        recurrence_id: "2024-01-08T09:00:00".parse().unwrap(),
        new_uid: "rest".into(),
        patch: Object::new(),
        condition: Condition::Always,
        dry_run: false,
    };
    let refusal = offices.world.ask(offices.all[1], request).unwrap_err().to_string();
    assert!(refusal.contains("approved"), "{refusal}");
    assert_eq!(offices.reader(1).event("rest").unwrap(), None);
}
