//! Canceling a booking ends only what the office names, and a refusal ends nothing.

use fasti_base::warning::WarningList as _;
use fasti_model::command::CancelBooking;

use super::{Offices, offices};

/// The second office's meeting has the Hall of the first office, and its own Annex.
fn with_summit() -> Offices {
    let mut offices = offices();
    offices.plan(1, "summit", "09T0900", 60, "");
    for room in ["Hall", "Annex"] {
        offices.book_for(1, room, "summit");
    }
    offices.world.settle();
    offices
}

fn cancel() -> CancelBooking {
    CancelBooking { uid: "summit".into(), resource: None }
}

fn is_canceled(offices: &mut Offices) -> bool {
    let event = offices.world.event(offices.all[1], "summit").unwrap().event;
    event.get("status").is_some_and(|status| status == "cancelled")
}

#[test]
fn an_owner_takes_back_its_room_and_leaves_the_other_offices_meeting() {
    let mut offices = with_summit();
    let outcome = offices.world.write(offices.all[0], cancel()).unwrap();
    assert_eq!(offices.held("summit"), ["Annex 09T09:00-10:00"]);
    assert!(!is_canceled(&mut offices));

    let released: Vec<&str> = outcome.answer.iter().map(|view| &*view.resource_name).collect();
    assert_eq!(released, ["Hall"]);
    assert!(
        outcome.warnings.texts().concat().contains("not canceled, because it belongs to Office 2")
    );
}

#[test]
fn the_meetings_own_office_cancels_it_with_all_its_rooms() {
    let mut offices = with_summit();
    offices.world.ask(offices.all[1], cancel()).unwrap();
    assert!(offices.held("summit").is_empty());
    assert!(is_canceled(&mut offices));
}

#[test]
fn a_refused_cancellation_releases_no_room() {
    let mut offices = offices();
    offices.plan(1, "summit", "09T0900", 60, "");
    offices.book_for(1, "Annex", "summit");
    offices.world.settle();
    offices.book_for(0, "Hall", "summit");
    let held = offices.held("summit");

    // The meeting's office may not release the Hall, and the third office no room at all.
    for office in [1, 2] {
        assert!(offices.world.ask(offices.all[office], cancel()).is_err());
        assert_eq!(offices.held("summit"), held);
        assert!(!is_canceled(&mut offices));
    }
}
