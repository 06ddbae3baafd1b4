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

    let edit = ResourceEdit { name: Some("Aula".into()), ..ResourceEdit::default() };
    offices.world.ask(offices.all[0], EditResource { resource: "Hall".into(), edit }).unwrap();
    offices.world.settle();
    (offices, uid)
}

#[test]
fn calendars_show_the_new_name_even_if_another_room_takes_the_old_one() {
    let (mut offices, uid) = with_renamed_room();
    let terms = Terms { capacity: 1, before: 0, after: 0 };
    let description = Description { name: "Hall".into(), kind: ResourceKind::Room, terms };
    offices.world.ask(offices.all[0], NewResource { description, owner: None }).unwrap();

    assert_eq!(offices.held("P"), ["Aula 01T09:00-10:00", "Aula 08T09:00-10:00"]);
    for office in 0..3 {
        assert_eq!(offices.feed(office, &uid)["locations"]["1"]["name"], "Aula");
    }
}

#[test]
fn a_record_with_the_former_name_changes_nothing() {
    let (mut offices, _) = with_renamed_room();
    offices.publish_meeting("P", "MO", Some("Hall"));
    assert!(!offices.world.ask(offices.all[1], Policy { policy: "P".into() }).unwrap().changed);
    assert_eq!(offices.held("P").len(), 2);
}
