//! The earlier booking keeps its room. The first office owns the Hall, and January 8 is a Monday in 2024 and in 2029.

use fasti_model::command::{
    BookingView, BookingsQuery, CancelBooking, EditResource, Resolve, ResourceEdit,
};
use serde_json::{Value, json};

use super::{HALL, NONE, Offices, booking, hour, offices, policy_with_meeting};
use crate::common::records::{heal, isolate};

const WEEKLY: &str = "RRULE:FREQ=WEEKLY";

fn gala() -> Value {
    hour("08T09:00", json!({"start": "2029-01-08T09:00:00"}))
}

impl Offices {
    /// The start of each settled booking in 2029, with the office that has it.
    fn held_in_2029(&mut self, uid: &str) -> Vec<String> {
        let all = self.settled_bookings(Some(uid)).into_iter();
        let far = all.filter(|held| held.start.starts_with("2029"));
        far.map(|held| format!("{} {}", &held.start[..16], held.name)).collect()
    }

    fn bookings_of(&mut self, office: usize, uid: &str) -> Vec<BookingView> {
        let query = BookingsQuery { uid: Some(uid.into()), limit: 100, ..BookingsQuery::default() };
        self.world.ask(self.all[office], query).unwrap().0
    }
}

/// The second office's weekly meeting has the Hall, and another office's gala waits for one of its days in 2029.
fn with_waiting_gala(office: usize) -> Offices {
    let mut offices = offices();
    offices.plan(1, "council", "08T0900", 60, &format!("{HALL}\n{WEEKLY}"));
    offices.world.settle();
    offices.insist(office, booking("Hall", "gala", &gala()));
    offices
}

#[test]
fn a_series_keeps_its_room_beyond_its_claims() {
    for office in 0..3 {
        let mut offices = with_waiting_gala(office);
        // Neither a new request, nor the daily check, nor a restart releases the claim ahead.
        offices.book_for(1, "Hall", "council");
        offices.world.sleep(8 * 86_400);
        offices.world.restart(offices.all[1]);
        heal(&mut offices.world);

        assert_eq!(offices.held("gala"), NONE);
        assert_eq!(offices.held_in_2029("council"), ["2029-01-08T09:00 Office 2"]);
        assert_eq!(offices.feed(2, "council")["title"], "council");
        assert_eq!(offices.feed(2, "gala")["title"], "[Room taken] Plan");
        assert!(offices.bookings_of(0, "gala")[0].reason.starts_with("an earlier booking"));
    }
}

#[test]
fn a_claim_ahead_moves_and_ends_with_its_series() {
    let mut offices = with_waiting_gala(2);
    offices.plan(1, "council", "08T0930", 60, &format!("{HALL}\n{WEEKLY}"));
    assert_eq!(offices.held_in_2029("council"), ["2029-01-08T09:30 Office 2"]);
    assert_eq!(offices.held("gala"), NONE);

    let cancel = CancelBooking { uid: "council".into(), resource: Some("Hall".into()) };
    offices.world.ask(offices.all[1], cancel).unwrap();
    assert_eq!(offices.held("council"), NONE);
    assert_eq!(offices.held_in_2029("gala"), ["2029-01-08T09:00 Office 3"]);
}

#[test]
fn a_claim_ahead_does_not_revive_a_booking_that_was_canceled_meanwhile() {
    let mut offices = offices();
    offices.plan(1, "council", "08T0900", 60, WEEKLY);
    offices.book_for(1, "Hall", "council");
    offices.world.settle();

    isolate(&mut offices.world, offices.all[1]);
    let cancel = CancelBooking { uid: "council".into(), resource: Some("Hall".into()) };
    offices.world.ask(offices.all[1], cancel).unwrap();
    offices.insist(0, booking("Hall", "gala", &gala()));
    heal(&mut offices.world);

    assert_eq!(offices.held("council"), NONE);
    assert_eq!(offices.held_in_2029("gala"), ["2029-01-08T09:00 Core"]);
}

#[test]
fn a_policys_meeting_keeps_its_room_beyond_its_claims_although_the_owner_does_not_attend() {
    for is_named in [true, false] {
        let mut offices = offices();
        let mut policy = policy_with_meeting("P", "MO", is_named.then_some("Hall"));
        policy["end_date"] = json!("2030-01-01");
        offices.publish("policy_start", policy).unwrap();
        let stay =
            json!({"policy_id": "P", "fasti:from": "2024-02-01", "fasti:suspended": ["Core"]});
        offices.publish("policy_update", stay).unwrap();
        if !is_named {
            offices.book_for(2, "Hall", "P");
        }
        offices.world.settle_for(10);

        offices.insist(0, booking("Hall", "gala", &gala()));
        assert_eq!(offices.held("gala"), NONE, "{is_named}");
        assert_eq!(offices.held_in_2029("P").len(), 1, "{is_named}");
    }
}

#[test]
fn an_occurrence_that_gave_up_its_room_does_not_get_it_back() {
    let mut offices = offices();
    offices.plan(0, "holder", "15T0900", 60, HALL);
    offices.plan(1, "council", "08T0900", 60, &format!("{HALL}\n{WEEKLY}"));
    offices.world.settle();
    let conflict = offices.world.conflicts(offices.all[1]).remove(0).id;
    offices.world.ask(offices.all[1], Resolve { conflict, keep: json!("cancel") }).unwrap();
    offices.plan(0, "holder", "16T0900", 60, HALL);
    offices.world.settle();

    let party = booking("Hall", "party", &hour("15T09:00", Value::Null));
    offices.world.ask(offices.all[2], party).unwrap();
    assert_eq!(offices.held("party"), ["Hall 15T09:00-10:00"]);
}

#[test]
fn a_booking_follows_a_third_offices_move_and_cancellation() {
    let mut offices = offices();
    offices.plan(1, "review", "08T0900", 60, "");
    offices.book_for(1, "Hall", "review");
    offices.world.settle();

    offices.world.patch(offices.all[2], "review", json!({"start": "2024-01-09T09:00:00"}));
    assert_eq!(offices.held("review"), ["Hall 09T09:00-10:00"]);
    assert_eq!(offices.world.conflicts(offices.all[1]), []);

    offices.world.patch(offices.all[2], "review", json!({"status": "cancelled"}));
    assert_eq!(offices.held("review"), NONE);
}

#[test]
fn a_moved_meeting_has_its_new_time_while_its_office_is_offline() {
    let mut offices = offices();
    offices.plan(1, "review", "08T0900", 60, "");
    offices.book_for(1, "Hall", "review");
    offices.world.settle();

    isolate(&mut offices.world, offices.all[1]);
    offices.world.link(offices.all[0], offices.all[2]);
    offices.world.patch(offices.all[2], "review", json!({"start": "2024-01-09T09:00:00"}));
    offices.world.settle();
    offices.insist(0, booking("Hall", "rival", &hour("09T09:00", Value::Null)));

    heal(&mut offices.world);
    assert_eq!(offices.held("review"), ["Hall 09T09:00-10:00"]);
    assert_eq!(offices.held("rival"), NONE);
}

#[test]
fn a_policys_room_stays_booked_while_any_office_meets() {
    let mut offices = offices();
    offices.publish_meeting("P", "MO", Some("Hall"));
    let both = ["Hall 01T09:00-10:00", "Hall 08T09:00-10:00"];
    assert_eq!(offices.held("P"), both);
    offices.plan(2, "rival", "08T0900", 60, HALL);

    for (from, suspended, expected) in [
        ("2024-01-01", json!(["Core"]), &both[..]),
        ("2024-01-05", json!(false), &both[..]),
        ("2024-01-07", json!(["Core", "Office 2"]), &both[..]),
        ("2024-01-08", json!(true), &both[..1]),
    ] {
        let stay = json!({"policy_id": "P", "fasti:from": from, "fasti:suspended": suspended});
        offices.publish("policy_update", stay).unwrap();
        assert_eq!(offices.held("P"), expected, "{from}");
    }
    assert_eq!(offices.held("rival"), ["Hall 08T09:00-10:00"]);
}

#[test]
fn a_series_does_not_displace_itself_in_a_room_with_a_buffer() {
    let mut offices = offices();
    let edit = ResourceEdit { before: Some(600), after: Some(600), ..ResourceEdit::default() };
    offices.world.ask(offices.all[0], EditResource { resource: "Hall".into(), edit }).unwrap();
    offices.world.settle();

    let daily = json!({"duration": "P1D", "recurrenceRules": [{"frequency": "daily", "count": 4}]});
    offices.world.ask(offices.all[1], booking("Hall", "exams", &hour("08T00:00", daily))).unwrap();
    assert_eq!(offices.held("exams").len(), 4);

    // The buffer still separates it from another event.
    offices.refused(0, booking("Hall", "party", &hour("12T00:10", Value::Null)));
}

#[test]
fn after_the_owners_disk_goes_back_the_displaced_booking_is_told_the_truth() {
    // The entries' hashes decide which one keeps the room.
    let mut later_wins = 0;
    for round in 0..8 {
        let mut offices = offices();
        let owner = offices.all[0];
        let event = hour("08T09:00", json!({"title": format!("Round {round}")}));
        let snapshot = offices.world.offices[&owner].disk.clone();
        offices.world.ask(owner, booking("Hall", "first", &event)).unwrap();
        offices.world.settle();

        isolate(&mut offices.world, owner);
        offices.world.pass(60_000);
        offices.world.restore(owner, snapshot);
        offices.world.ask(owner, booking("Hall", "second", &event)).unwrap();
        heal(&mut offices.world);

        let [first, second] =
            ["first", "second"].map(|uid| offices.bookings_of(1, uid).remove(0).reason);
        if first.is_empty() {
            assert!(second.starts_with("an earlier booking has this time"), "{second}");
        } else {
            assert!(
                first.starts_with("a later booking") && first.contains("Core was restored"),
                "{first}"
            );
            later_wins += 1;
        }
    }
    assert!(later_wins > 0);
}
