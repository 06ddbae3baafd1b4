//! A policy's meeting stays in its room when that is renamed.

use fasti_model::command::{EditResource, NewResource, Policy, ResourceEdit};
use fasti_replication::bodies::resource::{Description, ResourceKind, Terms};

use super::{Offices, offices};

/// An approved policy meets in the Hall, which then becomes the Aula. Returns the meeting's UID too.
fn with_renamed_room() -> (Offices, String) {
    let mut offices = offices();
    offices.publish_meeting("P", "MO", Some("Hall"));
    offices.approve("P", &[]);
    let uid = offices.settled_bookings(None).remove(0).uid;

    rename_hall(&mut offices, "Aula");
    (offices, uid)
}

fn rename_hall(offices: &mut Offices, name: &str) {
    let edit = ResourceEdit { name: Some(name.into()), ..ResourceEdit::default() };
    offices.world.ask(offices.all[0], EditResource { resource: "Hall".into(), edit }).unwrap();
    offices.world.settle();
}

fn add_hall(offices: &mut Offices, office: usize) {
    let terms = Terms { capacity: 1, before: 0, after: 0 };
    let description = Description { name: "Hall".into(), kind: ResourceKind::Room, terms };
    offices.world.ask(offices.all[office], NewResource { description, owner: None }).unwrap();
    offices.world.settle();
}

/// Publishes P's whole record with this name or ID of a room. Returns the warnings.
#[track_caller]
fn resend_without_change(offices: &mut Offices, room: &str) -> String {
    let policy = || Policy { policy: "P".into() };
    let version = offices.world.ask(offices.all[1], policy()).unwrap().version;
    let warnings = offices.publish_meeting("P", "MO", Some(room));
    assert_eq!(offices.world.ask(offices.all[1], policy()).unwrap().version, version, "{room}");
    warnings
}

#[test]
fn calendars_show_the_new_name_even_if_another_room_takes_the_old_one() {
    let (mut offices, uid) = with_renamed_room();
    add_hall(&mut offices, 0);

    assert_eq!(offices.held("P"), ["Aula 01T09:00-10:00", "Aula 08T09:00-10:00"]);
    for office in 0..3 {
        assert_eq!(offices.feed(office, &uid)["locations"]["1"]["name"], "Aula");
    }
}

#[test]
fn a_record_changes_nothing_under_any_name_of_its_room() {
    let (mut offices, _) = with_renamed_room();
    let id = offices.settled_bookings(None).remove(0).resource.to_string();
    for room in ["Hall", "Aula", id.as_str(), "Hall"] {
        assert_eq!(resend_without_change(&mut offices, room), "");
    }
    assert_eq!(offices.held("P").len(), 2);
}

#[test]
fn a_resend_keeps_its_room_if_another_one_takes_the_name() {
    let (mut offices, _) = with_renamed_room();
    add_hall(&mut offices, 0);
    assert!(resend_without_change(&mut offices, "Hall").contains("not applied"));

    // Two rooms have had the name, and neither has it.
    rename_hall(&mut offices, "Gym");
    assert_eq!(resend_without_change(&mut offices, "Hall"), "");
    assert_eq!(offices.held("P"), ["Aula 01T09:00-10:00", "Aula 08T09:00-10:00"]);
}
