//! Edits of a booked series, in an app or in the organizer's synced calendar.

use fasti_base::ids::ResourceId;
use fasti_calendar::ical;
use fasti_model::command::{
    CopyOutcome, CopyOwner, ImportCopy, ImportEdit, Observation, Provenance, Scheduling,
};
use fasti_model::systems::{NewSubscription, Secret, Start, SubscriptionId, Target};
use fasti_outbox::agreed;
use fasti_replication::notice::systems::Filter;

use super::{HALL, Offices, offices, weekly};

fn connect(offices: &mut Offices) -> SubscriptionId {
    connect_mailbox(offices, "ann", None)
}

fn connect_mailbox(offices: &mut Offices, name: &str, room: Option<ResourceId>) -> SubscriptionId {
    let new = NewSubscription {
        name: name.into(),
        target: Target { url: format!("microsoft://{name}"), options: "{}".into() },
        filter: Filter { types: ["none".into()].into(), room, ..Filter::default() },
        start: Start::Now,
        secret: Secret(vec![7; 32]),
    };
    offices.world.ask(offices.all[1], new).unwrap().id
}

fn component(uid: &str, start: &str, lines: &str) -> String {
    format!(
        "BEGIN:VEVENT\nUID:{uid}\nSUMMARY:{uid}\nDTSTART:202401{start}00Z\nDURATION:PT1H\n\
         ORGANIZER:mailto:ann@example.org\n{lines}\nEND:VEVENT\n"
    )
}

/// Without a subscription, an app uploads the event.
fn save(offices: &mut Offices, source: Option<SubscriptionId>, uid: &str, components: &str) {
    let text = format!("BEGIN:VCALENDAR\n{components}END:VCALENDAR\n");
    match source {
        Some(subscription) => import(offices, subscription, CopyOwner::Organizer, uid, &text),
        None => offices.put_text(1, uid, &text),
    }
}

fn import(
    offices: &mut Offices,
    subscription: SubscriptionId,
    owner: CopyOwner,
    uid: &str,
    text: &str,
) {
    let event = ical::read(text.as_bytes()).events.remove(0).1;
    let office = offices.all[1];
    let last = agreed(&*offices.world.offices[&office].disk.0, subscription, uid).unwrap();
    let edit = ImportEdit {
        subscription,
        uid: uid.into(),
        receipt: serde_json::to_vec(&event).unwrap(),
        event: Some(event),
        before: last.map(|last| (serde_json::from_slice(&last.receipt).unwrap(), last.heads)),
        calendar: None,
        owner,
    };
    let mut observed = Observation::default();
    observed.scheduling = Scheduling::Server;
    observed.provenance = Some(Provenance::Original);
    let outcome = offices.world.ask(office, ImportCopy { edit, observed }).unwrap();
    assert_eq!(outcome, CopyOutcome::Decided);
    offices.world.deliver();
}

#[test]
fn an_answered_day_gets_the_new_room_and_guest_of_its_series() {
    for is_synced in [false, true] {
        let mut offices = offices();
        let source = is_synced.then(|| connect(&mut offices));
        let series = component("m", "01T0900", &(weekly(2) + "\nATTENDEE:mailto:cy@example.org"));
        let answer =
            "RECURRENCE-ID:20240108T090000Z\nATTENDEE;PARTSTAT=TENTATIVE:mailto:cy@example.org";
        let day = component("m", "08T0900", &format!("{answer}\n{HALL}"));
        save(&mut offices, source, "m", &format!("{series}{day}"));
        let series = series.replace("hall@", "di@example.org\nATTENDEE:mailto:annex@");
        save(&mut offices, source, "m", &format!("{series}{day}"));
        assert_eq!(offices.held("m"), ["Annex 01T09:00-10:00", "Annex 08T09:00-10:00"]);
        let event = offices.world.event(offices.all[0], "m").unwrap().event;
        let text = ical::write(&[event]).replace("\r\n ", "");
        let counts = ["di@", "hall@", "TENTATIVE"].map(|part| text.matches(part).count());
        assert_eq!(counts, [2, 0, 1], "{text}");

        // The day can still get a room of its own.
        let synced = day.replace("hall@", "annex@");
        save(&mut offices, source, "m", &format!("{series}{synced}"));
        save(&mut offices, source, "m", &format!("{series}{day}"));
        assert!(offices.held("m").contains(&"Hall 08T09:00-10:00".to_owned()));
    }
}

#[test]
fn splits_in_a_synced_calendar_keep_their_time_in_any_order() {
    let halves = [("a", "01T0900"), ("b", "02T0900"), ("a2", "15T0900"), ("b2", "16T0900")];
    for order in [[0, 1, 2, 3], [2, 3, 0, 1]] {
        let mut offices = offices();
        let source = Some(connect(&mut offices));
        for (uid, start) in &halves[..2] {
            save(&mut offices, source, uid, &component(uid, start, &weekly(4)));
        }
        offices.plan(2, "rival", "22T0900", 60, &format!("{HALL}\nRRULE:FREQ=DAILY;COUNT=2"));
        for (uid, start) in order.map(|index| halves[index]) {
            save(&mut offices, source, uid, &component(uid, start, &weekly(2)));
        }
        let held = ["a", "b", "a2", "b2", "rival"].map(|uid| offices.held(uid).len());
        assert_eq!(held, [2, 2, 2, 2, 0], "{order:?}");
    }
}

#[test]
fn a_split_keeps_the_room_that_its_invitation_booked_in_any_order() {
    let shortened = ("old", "01T0900", 2);
    let continued = ("new", "15T0900", 2);
    let orders: [&[_]; 5] = [
        &[("hall", shortened), ("hall", continued)],
        &[("hall", continued), ("hall", shortened)],
        &[("hall", shortened), ("hall", continued), ("ann", shortened), ("ann", continued)],
        &[("ann", shortened), ("hall", shortened), ("hall", continued), ("ann", continued)],
        &[("ann", shortened), ("ann", continued), ("hall", shortened), ("hall", continued)],
    ];
    for order in orders {
        let mut offices = offices();
        offices.plan(0, "earlier", "02T0900", 60, HALL);
        let room = offices.settled_bookings(None).remove(0).resource;
        let hall = connect_mailbox(&mut offices, "hall", Some(room));
        let ann = connect(&mut offices);
        let arrives = |offices: &mut Offices, mailbox: &str, series: (&str, &str, u32)| {
            let (uid, start, count) = series;
            let lines = format!(
                "ATTENDEE;CUTYPE=ROOM:mailto:r1@example.org\nRRULE:FREQ=WEEKLY;COUNT={count}"
            );
            let text = format!("BEGIN:VCALENDAR\n{}END:VCALENDAR\n", component(uid, start, &lines));
            match mailbox {
                "ann" => import(offices, ann, CopyOwner::Organizer, uid, &text),
                _ => import(offices, hall, CopyOwner::Room("r1@example.org".into()), uid, &text),
            }
        };

        let whole = ("old", "01T0900", 4);
        if order.iter().any(|(mailbox, _)| *mailbox == "ann") {
            arrives(&mut offices, "ann", whole);
        }
        arrives(&mut offices, "hall", whole);
        assert_eq!(offices.held("old").len(), 4);
        offices.plan(2, "rival", "22T0900", 60, HALL);

        for &(mailbox, series) in order {
            arrives(&mut offices, mailbox, series);
        }
        let held = ["old", "new", "rival"].map(|uid| offices.held(uid).len());
        assert_eq!(held, [2, 2, 0], "{order:?}");
    }
}

#[test]
fn an_unrelated_new_series_is_no_half_of_a_split() {
    for order in [["gym", "old", "new"], ["old", "gym", "new"], ["old", "new", "gym"]] {
        let mut offices = offices();
        offices.plan(1, "old", "01T0900", 60, &weekly(4));
        offices.plan(2, "rival", "22T0900", 60, HALL);
        for uid in order {
            match uid {
                "gym" => offices.plan(1, uid, "15T1800", 60, "RRULE:FREQ=WEEKLY"),
                "old" => offices.plan(1, uid, "01T0900", 60, &weekly(2)),
                _ => offices.plan(1, uid, "15T0900", 60, &weekly(2)),
            }
        }
        let held = ["old", "new", "rival", "gym"].map(|uid| offices.held(uid).len());
        assert_eq!(held, [2, 2, 0, 0], "{order:?}");
        let gym = offices.world.event(offices.all[0], "gym").unwrap().event;
        assert_eq!(gym.get("relatedTo"), None, "{order:?}");
    }
}
