//! Stories of rooms that offices book, each at its own node.
#![allow(missing_docs, clippy::unwrap_used)]

use common::World;
use fasti_base::error::CommandError;
use fasti_base::ids::OfficeId;
use fasti_base::person::{Person, PersonRole};
use fasti_booking::BookingState;
use fasti_model::command::{
    BookRequest, BookingView, BookingsQuery, Call, CancelBooking, Command, ConflictsQuery,
    EditResource, Free, NewResource, ResourceEdit, ResourceView, Resources,
};
use fasti_replication::bodies::resource::{Description, ResourceKind, Slot, Terms};
use fasti_replication::statement::Remove;
use serde_json::{Value, json};

use crate::common;

const HOUR: i64 = 3600;
/// 2030-01-01T00:00:00Z.
const DAY: i64 = 1_893_456_000;

fn described(name: &str) -> Description {
    let terms = Terms { capacity: 1, before: 0, after: 0 };
    Description { name: name.into(), kind: ResourceKind::Room, terms }
}

fn add(world: &mut World, at: OfficeId, name: &str) -> ResourceView {
    let new = NewResource { description: described(name), owner: None };
    world.ask(at, new).unwrap()
}

fn edit(world: &mut World, at: OfficeId, name: &str, edit: ResourceEdit) -> ResourceView {
    world.ask(at, EditResource { resource: name.into(), edit }).unwrap()
}

fn slot(from: i64, to: i64) -> Slot {
    Slot { start: DAY + from * HOUR, end: DAY + to * HOUR, occurrence: String::new() }
}

/// It takes no time of its own, so that it keeps what is booked for it.
fn event(title: &str) -> Value {
    json!({"title": title, "start": "2030-01-01T09:00:00", "timeZone": "Etc/UTC"})
}

/// Books some hours, and gives what became of each.
fn book(
    world: &mut World,
    at: OfficeId,
    room: &str,
    uid: &str,
    hours: &[(i64, i64)],
) -> Vec<BookingView> {
    let Value::Object(event) = event(uid) else { unreachable!() };
    let request = BookRequest {
        resource: room.into(),
        uid: uid.into(),
        event: Some(event),
        slots: hours.iter().map(|(from, to)| slot(*from, *to)).collect(),
        zone: None,
    };
    world.ask(at, request).unwrap()
}

fn cancel(world: &mut World, at: OfficeId, uid: &str) {
    world.ask(at, CancelBooking { uid: uid.into(), resource: None }).unwrap();
}

fn bookings(world: &mut World, at: OfficeId, uid: &str) -> Vec<BookingView> {
    let query = BookingsQuery { uid: Some(uid.into()), limit: 100, ..BookingsQuery::default() };
    world.ask(at, query).unwrap().0
}

fn states(world: &mut World, at: OfficeId, uid: &str) -> Vec<BookingState> {
    bookings(world, at, uid).into_iter().map(|it| it.state).collect()
}

fn entries(world: &mut World, at: OfficeId) -> u64 {
    world.status(at).entries
}

use BookingState::{Cancelled, Displaced, Settled, Tentative};

#[test]
fn ones_own_room_is_settled_before_the_answer_even_offline() {
    let (mut world, ids) = World::of(2);
    let (denver, boston) = (ids[0], ids[1]);
    add(&mut world, denver, "Room 1");
    world.settle();
    world.cut(denver, boston);
    let booked = book(&mut world, denver, "Room 1", "standup", &[(9, 10)]);
    assert_eq!((booked[0].state, &booked[0].title[..]), (Settled, "standup"));
    assert_eq!(booked[0].start, "2030-01-01T09:00:00Z");
    // Whoever hears of it knows at once that it is final.
    world.link(denver, boston);
    world.settle();
    assert_eq!(states(&mut world, boston, "standup"), [Settled]);
}

#[test]
fn a_displaced_booking_says_by_whom_and_what_is_free() {
    let (mut world, ids) = World::of(2);
    let denver = ids[0];
    add(&mut world, denver, "Room 1");
    book(&mut world, denver, "Room 1", "standup", &[(9, 10)]);
    let second = book(&mut world, denver, "Room 1", "review", &[(9, 11)]).remove(0);
    assert_eq!(second.state, Displaced);
    assert_eq!(second.displaced_by[0].uid, "standup");
    assert!(second.reason.contains("an earlier booking has this time"), "{}", second.reason);
    assert_eq!(second.next_free[0].start, "2030-01-01T10:00:00Z");
    assert_eq!(second.next_free[0].end, "2030-01-01T12:00:00Z");
    world.settle();
    let conflicts = world.conflicts(ids[1]);
    assert_eq!((conflicts.len(), &conflicts[0].uid[..]), (1, "review"));
    assert_eq!(conflicts[0].values[0].value["uid"], "standup");
    assert_eq!(world.status(ids[1]).conflicts, 1);
    // When the first goes, the second gets its time.
    cancel(&mut world, denver, "standup");
    assert_eq!(states(&mut world, denver, "review"), [Settled]);
    assert_eq!(states(&mut world, denver, "standup"), [Cancelled]);
    assert_eq!(world.event(denver, "standup").unwrap().event["status"], "cancelled");
    assert_eq!(world.conflicts(denver), []);
}

#[test]
fn free_times_are_found_both_soon_and_weeks_ahead() {
    let (mut world, denver) = World::new();
    add(&mut world, denver, "Room 1");
    // Two hours are free at hour 20, at hour 106, which is nearly four days after the meeting, and at hour 500.
    book(&mut world, denver, "Room 1", "taken", &[(9, 20), (22, 106), (108, 300), (301, 500)]);
    let displaced = book(&mut world, denver, "Room 1", "review", &[(9, 11)]).remove(0);
    let starts = Vec::from_iter(displaced.next_free.iter().map(|free| &free.start[..]));
    assert_eq!(starts, ["2030-01-01T20:00:00Z", "2030-01-05T10:00:00Z", "2030-01-21T20:00:00Z"]);
}

/// A liar could fill everybody's list with bookings of a room of its own that stand in each other's way.
#[test]
fn what_only_others_decide_is_not_in_the_way_of_what_we_decide() {
    let (mut world, ids) = World::of(2);
    let (denver, boston) = (ids[0], ids[1]);
    add(&mut world, boston, "Room 1");
    for uid in ["standup", "review"] {
        book(&mut world, boston, "Room 1", uid, &[(9, 10)]);
    }
    world.settle();
    for (office, to_decide) in [(denver, 0), (boston, 1)] {
        let status = world.status(office);
        assert_eq!((status.conflicts, status.to_decide), (1, to_decide));
        for (wanted, expected) in [(true, to_decide), (false, 1 - to_decide)] {
            let query = ConflictsQuery { to_decide: Some(wanted), ..ConflictsQuery::default() };
            assert_eq!(world.ask(office, query).unwrap().len() as u64, expected);
        }
    }
    let id = world.conflicts(denver).remove(0).id;
    let after = ConflictsQuery { after: id, ..ConflictsQuery::default() };
    assert_eq!(world.ask(denver, after).unwrap(), []);
    // What an office wanted that is gone is nobody's concern.
    world.ask(denver, Remove { office: boston }).unwrap();
    assert_eq!(world.conflicts(denver), []);
}

#[test]
fn another_offices_room_is_asked_for_and_granted_by_its_node() {
    let (mut world, ids) = World::of(3);
    let (denver, boston, austin) = (ids[0], ids[1], ids[2]);
    add(&mut world, denver, "Room 1");
    world.settle();
    world.cut(boston, denver);
    world.cut(boston, austin);
    let asked = book(&mut world, boston, "Room 1", "visit", &[(9, 10), (11, 12)]);
    assert_eq!(asked[0].state, Tentative);
    assert_eq!(asked[0].waits_for.as_ref().unwrap().office, denver);
    // Asked for later, and granted before.
    let own = book(&mut world, denver, "Room 1", "standup", &[(11, 13)]);
    assert_eq!(own[0].state, Settled);
    world.link(boston, denver);
    world.settle();
    for id in [denver, boston] {
        assert_eq!(states(&mut world, id, "visit"), [Settled, Displaced]);
    }
    // Nothing goes round in circles.
    let before = entries(&mut world, denver);
    world.settle();
    assert_eq!(entries(&mut world, denver), before);
    // What was asked for can be given back, by asking.
    cancel(&mut world, boston, "visit");
    cancel(&mut world, boston, "visit");
    world.settle();
    assert_eq!(states(&mut world, denver, "visit"), [Cancelled, Cancelled]);
    assert_eq!(book(&mut world, denver, "Room 1", "lunch", &[(9, 10)])[0].state, Settled);
}

#[test]
fn what_was_asked_for_while_the_owner_was_down_is_granted_when_it_starts() {
    let (mut world, ids) = World::of(2);
    let (denver, boston) = (ids[0], ids[1]);
    add(&mut world, denver, "Room 1");
    world.settle();
    // It has the request on its disk, but was stopped before it could say anything.
    world.cut(denver, boston);
    book(&mut world, boston, "Room 1", "visit", &[(9, 10)]);
    let disk = world.offices[&boston].disk.clone();
    disk.forget("incarnation");
    world.restore(denver, disk);
    world.link(denver, boston);
    world.settle();
    assert_eq!(states(&mut world, boston, "visit"), [Settled]);
    world.restart(denver);
    let before = entries(&mut world, denver);
    world.settle();
    assert_eq!(entries(&mut world, denver), before);
    assert_eq!(states(&mut world, denver, "visit"), [Settled]);
}

/// Each of the two is down once: which room comes first depends on their hashes.
#[test]
fn requests_are_granted_while_the_owner_of_another_room_is_down() {
    let (mut world, ids) = World::of(3);
    let [denver, boston, austin] = ids[..] else { unreachable!() };
    add(&mut world, denver, "Hall");
    add(&mut world, boston, "Studio");
    world.settle();
    for (down, up, lost, room) in
        [(boston, denver, "Studio", "Hall"), (denver, boston, "Hall", "Studio")]
    {
        world.cut(down, up);
        world.cut(down, austin);
        let (waits, visit) = (format!("waits for {lost}"), format!("visit to {room}"));
        book(&mut world, austin, lost, &waits, &[(9, 10)]);
        book(&mut world, austin, room, &visit, &[(11, 12)]);
        world.settle();
        assert_eq!(states(&mut world, austin, &waits), [Tentative]);
        assert_eq!(states(&mut world, austin, &visit), [Settled], "{room}");
        world.link(down, up);
        world.link(down, austin);
        world.settle();
        assert_eq!(states(&mut world, austin, &waits), [Settled]);
    }
}

#[test]
fn a_move_gives_up_the_old_time_and_a_capacity_binds_later_bookings() {
    let (mut world, ids) = World::of(1);
    let denver = ids[0];
    add(&mut world, denver, "Room 1");
    book(&mut world, denver, "Room 1", "standup", &[(9, 10)]);
    let moved = book(&mut world, denver, "Room 1", "standup", &[(9, 11)]);
    let states: Vec<_> = moved.iter().map(|it| (it.state, &it.end[11..13])).collect();
    assert_eq!(states, [(Settled, "11")]);
    // The same again is nothing new.
    let before = entries(&mut world, denver);
    book(&mut world, denver, "Room 1", "standup", &[(9, 11)]);
    assert_eq!(entries(&mut world, denver), before);
    let two = ResourceEdit { capacity: Some(2), after: Some(1800), ..ResourceEdit::default() };
    edit(&mut world, denver, "Room 1", two);
    assert_eq!(book(&mut world, denver, "Room 1", "second", &[(9, 10)])[0].state, Settled);
    assert_eq!(book(&mut world, denver, "Room 1", "third", &[(9, 10)])[0].state, Displaced);
    let free = Free { resource: "Room 1".into(), from: DAY, to: DAY + 24 * HOUR };
    let (_, free) = world.ask(denver, free).unwrap();
    let free: Vec<_> = free.iter().map(|it| (&it.start[11..16], &it.end[11..16])).collect();
    assert_eq!(free, [("00:00", "08:30"), ("10:30", "00:00")]);
    // However an event is cancelled, its booking goes with it.
    world.patch(denver, "second", json!({"status": "cancelled"}));
    assert_eq!(bookings(&mut world, denver, "third")[0].state, Settled);
}

fn give(owner: OfficeId) -> ResourceEdit {
    ResourceEdit { owner: Some(owner), ..ResourceEdit::default() }
}

fn refused(world: &mut World, at: OfficeId, edit: ResourceEdit) -> String {
    let edit = EditResource { resource: "Room 2".into(), edit };
    match world.ask(at, edit) {
        Err(refused @ (CommandError::Only { .. } | CommandError::NotAllowed(_))) => {
            refused.to_string()
        }
        other => panic!("{other:?}"),
    }
}

#[test]
fn an_owner_hands_its_room_on_with_all_that_is_booked() {
    let (mut world, ids) = World::of(3);
    let [denver, boston, austin] = ids[..] else { unreachable!() };
    add(&mut world, boston, "Room 2");
    book(&mut world, boston, "Room 2", "own", &[(9, 10)]);
    world.settle();
    book(&mut world, denver, "Room 2", "visit", &[(10, 11)]);
    world.settle();
    // Only its owner says what it is, and only its owner or an admin whose it is.
    assert!(refused(&mut world, austin, give(austin)).contains("only admins can take over"));
    let two = ResourceEdit { capacity: Some(2), ..ResourceEdit::default() };
    assert!(refused(&mut world, austin, two.clone()).contains("only its owner, Office 2"));
    let view = edit(&mut world, boston, "Room 2", ResourceEdit { owner: Some(austin), ..two });
    assert_eq!(
        (view.owner.office, &view.owner.name[..], view.owner.member),
        (austin, "Office 3", true)
    );
    assert_eq!(view.description.terms.capacity, 2);
    // From now on it asks as everybody does.
    assert_eq!(book(&mut world, boston, "Room 2", "later", &[(9, 10)])[0].state, Tentative);
    world.settle();
    world.assert_agreed();
    for id in ids {
        for uid in ["own", "visit", "later"] {
            assert_eq!(states(&mut world, id, uid), [Settled], "{uid}");
        }
    }
    refused(&mut world, boston, ResourceEdit { name: Some("Mine".into()), ..give(boston) });
}

/// What the owner had booked and granted, and the admin had not heard of, counts no more: it is listed, until the new
/// owner has decided on it.
#[test]
fn an_admin_takes_a_room_over_and_what_was_settled_unheard_is_decided_anew() {
    let (mut world, ids) = World::of(3);
    let [denver, boston, austin] = ids[..] else { unreachable!() };
    add(&mut world, boston, "Room 2");
    book(&mut world, boston, "Room 2", "known", &[(8, 9)]);
    world.settle();
    world.cut(denver, boston);
    world.cut(denver, austin);
    book(&mut world, boston, "Room 2", "unheard", &[(9, 10), (11, 12)]);
    book(&mut world, austin, "Room 2", "granted", &[(10, 11)]);
    book(&mut world, denver, "Room 2", "visit", &[(9, 10)]);
    world.settle();
    assert_eq!(states(&mut world, austin, "granted"), [Settled]);
    assert_eq!(states(&mut world, denver, "visit"), [Tentative]);
    let assign = |owner| EditResource { resource: "Room 2".into(), edit: give(owner) };
    for new_owner in [denver, austin] {
        let asked = world.ask(denver, assign(new_owner)).unwrap_err();
        assert!(matches!(asked, CommandError::NeedsConfirmation(_)), "{asked}");
        assert!(asked.to_string().contains("over from Office 2"), "{asked}");
    }
    world.settle();
    assert_eq!(states(&mut world, denver, "visit"), [Tentative]);
    assert_eq!(world.confirm(denver, assign(denver)).unwrap().owner.office, denver);
    world.settle();
    // It grants what it had asked for itself.
    assert_eq!(states(&mut world, denver, "visit"), [Settled]);
    // Austin hears whose it is now from somebody who can't reach Denver any more.
    let relay = world.join(denver, 9, "Relay");
    world.link(denver, relay);
    world.settle();
    world.cut(denver, relay);
    world.link(relay, austin);
    world.settle();
    for (uid, states_now) in [("unheard", vec![Displaced; 2]), ("granted", vec![Displaced])] {
        assert_eq!(states(&mut world, austin, uid), states_now, "{uid}");
        let view = bookings(&mut world, austin, uid).remove(0);
        assert_eq!(view.waits_for.unwrap().office, denver);
        assert!(view.reason.contains("Core has not confirmed"), "{}", view.reason);
    }
    let listed: Vec<String> = world.conflicts(austin).into_iter().map(|it| it.uid).collect();
    assert_eq!(listed, ["granted", "unheard", "unheard"]);
    // The new owner grants what still has room. Only what lost its time is left for people.
    for id in [boston, austin] {
        world.link(denver, id);
        world.link(relay, id);
    }
    world.link(denver, relay);
    world.settle();
    world.assert_agreed();
    for id in [denver, boston, austin] {
        assert_eq!(states(&mut world, id, "known"), [Settled]);
        assert_eq!(states(&mut world, id, "granted"), [Settled]);
        assert_eq!(states(&mut world, id, "visit"), [Settled]);
        assert_eq!(states(&mut world, id, "unheard"), [Displaced, Settled]);
        assert_eq!(world.conflicts(id).len(), 1);
    }
}

#[test]
fn requests_for_a_room_whose_owner_is_gone_wait_until_an_admin_takes_it_over() {
    let (mut world, ids) = World::of(3);
    let [denver, boston, austin] = ids[..] else { unreachable!() };
    add(&mut world, boston, "Room 2");
    world.settle();
    world.ask(denver, Remove { office: boston }).unwrap();
    world.settle();
    let asked = book(&mut world, austin, "Room 2", "visit", &[(9, 10)]).remove(0);
    let owner = asked.waits_for.unwrap();
    assert_eq!((asked.state, owner.office, owner.member), (Tentative, boston, false));
    let rename = ResourceEdit { name: Some("Hall".into()), ..ResourceEdit::default() };
    assert!(refused(&mut world, austin, rename).contains("must assign it to another office first"));
    edit(&mut world, denver, "Room 2", give(austin));
    world.settle();
    assert_eq!(states(&mut world, denver, "visit"), [Settled]);
}

#[test]
fn the_people_of_an_admins_office_take_nobodys_room_over() {
    let (mut world, ids) = World::of(2);
    let (denver, boston) = (ids[0], ids[1]);
    add(&mut world, boston, "Room 2");
    world.settle();
    let give = |owner| {
        Command::EditResource(EditResource { resource: "Room 2".into(), edit: give(owner) })
    };
    for (office, command) in [(denver, give(denver)), (boston, give(denver))] {
        let person = Person { name: "Ann".into(), role: PersonRole::Approver };
        let refused = world.call(office, Call::by(person, command));
        assert!(refused.unwrap_err().to_string().contains("only operators"));
    }
    world.call(denver, Call::new(give(denver)).confirmed()).unwrap();
}

/// Two nodes with one key: of what they booked side by side one holds, the same on all nodes, and the other is listed.
#[test]
fn of_what_a_copied_office_books_twice_one_is_displaced_everywhere() {
    let (mut world, ids) = World::of(3);
    let (denver, boston) = (ids[0], ids[1]);
    add(&mut world, boston, "Room 2");
    world.settle();
    let copy = world.offices[&boston].disk.clone();
    let others = [denver, ids[2]];
    others.iter().for_each(|other| world.cut(boston, *other));
    assert_eq!(book(&mut world, boston, "Room 2", "first", &[(9, 10)])[0].state, Settled);
    let written = world.offices[&boston].disk.clone();
    world.restore(boston, copy);
    others.iter().for_each(|other| world.link(boston, *other));
    assert_eq!(book(&mut world, boston, "Room 2", "second", &[(9, 10)])[0].state, Settled);
    world.settle();
    world.restore(boston, written);
    world.settle();
    let of_denver = [states(&mut world, denver, "first"), states(&mut world, denver, "second")];
    assert!(of_denver.contains(&vec![Settled]) && of_denver.contains(&vec![Displaced]));
    for id in ids {
        assert_eq!([states(&mut world, id, "first"), states(&mut world, id, "second")], of_denver);
        assert!(world.conflicts(id).iter().any(|it| it.problem.starts_with("Room 2")));
    }
}

/// (Found by the simulator: every node that took the second history stopped.)
#[test]
fn what_a_copied_office_grants_twice_is_granted() {
    let (mut world, ids) = World::of(3);
    let [denver, boston, austin] = ids[..] else { unreachable!() };
    add(&mut world, boston, "Room 2");
    world.settle();
    let copy = world.offices[&boston].disk.clone();
    world.cut(boston, denver);
    world.cut(boston, austin);
    book(&mut world, denver, "Room 2", "visit", &[(9, 10)]);
    world.settle();
    world.cut(denver, austin);
    world.link(boston, denver);
    world.settle();
    assert_eq!(states(&mut world, denver, "visit"), [Settled]);
    world.cut(boston, denver);
    world.restore(boston, copy);
    world.link(boston, austin);
    world.settle();
    assert_eq!(states(&mut world, austin, "visit"), [Settled]);
    world.link(boston, denver);
    world.link(denver, austin);
    world.settle();
    for id in ids {
        assert_eq!(states(&mut world, id, "visit"), [Settled]);
    }
}

#[test]
fn bookings_are_the_same_after_opening() {
    let (mut world, ids) = World::of(2);
    let (denver, boston) = (ids[0], ids[1]);
    add(&mut world, denver, "Room 1");
    world.settle();
    book(&mut world, denver, "Room 1", "a", &[(9, 10), (11, 12)]);
    book(&mut world, boston, "Room 1", "b", &[(9, 10), (13, 14)]);
    world.settle();
    cancel(&mut world, denver, "a");
    world.settle();
    let before = [bookings(&mut world, boston, "a"), bookings(&mut world, boston, "b")];
    world.restart(boston);
    assert_eq!([bookings(&mut world, boston, "a"), bookings(&mut world, boston, "b")], before);
}

/// An office that was removed has no bookings any more that nobody built upon.
#[test]
fn what_a_removed_office_booked_unheard_drops_out() {
    let (mut world, ids) = World::of(3);
    let (denver, boston, austin) = (ids[0], ids[1], ids[2]);
    add(&mut world, denver, "Room 1");
    world.settle();
    world.cut(boston, denver);
    world.cut(austin, denver);
    book(&mut world, boston, "Room 1", "visit", &[(9, 10)]);
    world.settle();
    assert_eq!(states(&mut world, austin, "visit"), [Tentative]);
    world.cut(austin, boston);
    world.ask(denver, Remove { office: boston }).unwrap();
    world.link(austin, denver);
    world.settle();
    assert_eq!(bookings(&mut world, austin, "visit"), []);
    assert_eq!(book(&mut world, denver, "Room 1", "own", &[(9, 10)])[0].state, Settled);
}

#[test]
fn what_can_not_be_booked_is_refused_with_what_to_do() {
    let (mut world, ids) = World::of(1);
    let denver = ids[0];
    add(&mut world, denver, "Room 1");
    let before = entries(&mut world, denver);
    let request = |resource: &str, from, to| BookRequest {
        resource: resource.into(),
        uid: "e".into(),
        event: None,
        slots: vec![slot(from, to)],
        zone: None,
    };
    let mut ask = |request| world.ask(denver, request).unwrap_err().to_string();
    assert!(ask(request("Room 9", 9, 10)).contains("resource \"Room 9\" not found"));
    assert!(ask(request("Room 1", 10, 10)).contains("end after it begins"));
    assert!(ask(request("Room 1", 9, 10)).contains("not found"));
    let again = NewResource { description: described("Room 1"), owner: None };
    let again = world.ask(denver, again).unwrap_err().to_string();
    assert!(again.contains("already"), "{again}");
    assert_eq!(entries(&mut world, denver), before);
}

mod hostile {
    use super::*;
    use common::mallory::Mallory;
    use fasti_base::ids::{EntryHash, ResourceId};
    use fasti_replication::bodies::resource::{
        Assign, Book, ClaimId, Define, Describe, Grant, Reservation,
    };
    use fasti_replication::log::entry::Link;
    use fasti_replication::statement::Statement;

    /// Three offices, of which the third lies, and the first has a room.
    fn world() -> (World, Vec<OfficeId>, ResourceId, Mallory) {
        let (mut world, ids) = World::of(3);
        world.publish(ids[0], "A", "2024-04-01");
        let room = add(&mut world, ids[0], "Room 1").id;
        world.settle();
        let mallory = Mallory::in_world_of(&mut world, &ids);
        (world, ids, room, mallory)
    }

    fn say(world: &mut World, mallory: &mut Mallory, to: OfficeId, said: Reservation) -> EntryHash {
        let link = mallory.saying(&Statement::Reservation(said));
        mallory.write(world, to, link)
    }

    #[test]
    fn what_is_beyond_the_bounds_is_void() {
        let (mut world, ids, resource, mut mallory) = world();
        let slot = |start, end| Slot { start, end, occurrence: String::new() };
        let book = |claims| Book { resource, uid: "e".into(), releases: vec![], claims };
        let nowhere = ResourceId([9; 32]);
        let me = mallory.id;
        let huge = Description { name: "x".repeat(201), ..described("") };
        let many = |count: i64| (0..count).map(|at| slot(at, at + 1)).collect::<Vec<_>>();
        let bad = vec![
            Reservation::Book(book(vec![])),
            Reservation::Book(book(many(1001))),
            Reservation::Book(book(vec![slot(5, 5)])),
            Reservation::Book(book(vec![slot(-5, 5)])),
            Reservation::Book(book(vec![slot(0, i64::MAX)])),
            Reservation::Book(book(vec![slot(5, 6), slot(1, 2)])),
            Reservation::Book(book(vec![slot(5, 6), slot(5, 6)])),
            Reservation::Book(Book { resource: nowhere, ..book(many(1)) }),
            Reservation::Book(Book { uid: " a".into(), ..book(many(1)) }),
            Reservation::Grant(Grant { resource, requests: vec![] }),
            Reservation::Grant(Grant { resource, requests: vec![EntryHash([1; 32]); 257] }),
            Reservation::Assign(Assign { resource: nowhere, owner: me, after: EntryHash([9; 32]) }),
            Reservation::Define(Define { description: huge, owner: me }),
        ];
        let count = bad.len() as u64;
        for said in bad {
            say(&mut world, &mut mallory, ids[0], said);
        }
        for body in [vec![], vec![0xff; 100]] {
            let link = Link { kind: 8, counter: 0, ..mallory.with_body(body) };
            mallory.write(&mut world, ids[0], link);
        }
        world.settle();
        assert_eq!(world.status(ids[0]).rejected, count + 2);
        assert_eq!(bookings(&mut world, ids[1], "e"), []);
        assert_eq!(book_one(&mut world, ids[0]), Settled);
    }

    fn book_one(world: &mut World, at: OfficeId) -> BookingState {
        book(world, at, "Room 1", "own", &[(9, 10)])[0].state
    }

    /// Who doesn't own a room grants nothing to himself, describes nothing, gives it to nobody, and takes nothing from
    /// others.
    #[test]
    fn who_does_not_own_a_room_changes_nothing() {
        let (mut world, ids, resource, mut mallory) = world();
        assert_eq!(book_one(&mut world, ids[0]), Settled);
        world.cut(ids[0], ids[1]);
        let me = mallory.id;
        let own = bookings(&mut world, ids[0], "own")[0].entry;
        // The second office hears it; the first, which would grant it, doesn't.
        let book = Book {
            resource,
            uid: "mine".into(),
            releases: vec![ClaimId { entry: own, slot: 0 }],
            claims: vec![slot(9, 10), slot(12, 13)],
        };
        let to = ids[1];
        let request = say(&mut world, &mut mallory, to, Reservation::Book(book));
        let all = [
            Reservation::Grant(Grant { resource, requests: vec![request] }),
            Reservation::Describe(Describe { resource, description: described("Mine") }),
            Reservation::Assign(Assign { resource, owner: me, after: EntryHash(resource.0) }),
        ];
        for said in all {
            say(&mut world, &mut mallory, to, said);
        }
        world.settle();
        let view = bookings(&mut world, to, "mine");
        assert!(view.iter().all(|it| it.state == Tentative), "{view:?}");
        world.link(ids[0], ids[1]);
        world.settle();
        // It was a request, and is granted as one.
        for id in &ids[..2] {
            assert_eq!(states(&mut world, *id, "mine"), [Displaced, Settled]);
            assert_eq!(states(&mut world, *id, "own"), [Settled]);
        }
        let all = world.ask(to, Resources).unwrap();
        assert_eq!((all.len(), &all[0].description.name[..]), (1, "Room 1"));
        assert_eq!(all[0].owner.office, ids[0]);
    }

    /// Requests by the hundred are granted in a few entries, and once.
    #[test]
    fn a_flood_of_requests_is_granted_in_few_entries() {
        let (mut world, ids, resource, mallory) = world();
        world.cut(ids[0], ids[1]);
        let mut links = Vec::new();
        for at in 0..600 {
            let claims = (0..20).map(|it| slot(at * 20 + it, at * 20 + it + 1)).collect();
            let book = Book { resource, uid: "flood".into(), releases: vec![], claims };
            links.push(mallory.saying(&Statement::Reservation(Reservation::Book(book))));
        }
        let run = mallory.run(links);
        mallory.push(&mut world, ids[1], run);
        let before = entries(&mut world, ids[1]);
        world.link(ids[0], ids[1]);
        world.settle();
        let after = entries(&mut world, ids[0]);
        assert_eq!(after, before + 3, "4,000 claims, of 200 requests, fit into each");
        world.restart(ids[0]);
        world.settle();
        assert_eq!(entries(&mut world, ids[0]), after);
        let query = BookingsQuery { limit: 100, ..BookingsQuery::default() };
        let (bookings, more) = world.ask(ids[0], query).unwrap();
        assert!(more && bookings.len() == 100);
        assert!(bookings.iter().all(|it| it.state == Settled));
    }
}

/// An office that goes on under a new key owns its rooms still.
#[test]
fn an_office_with_a_new_key_owns_its_rooms() {
    let (mut world, ids) = World::of(2);
    let (denver, boston) = (ids[0], ids[1]);
    add(&mut world, boston, "Van");
    book(&mut world, boston, "Van", "before", &[(9, 10)]);
    world.settle();
    let new = common::signer(77);
    let succeed = fasti_replication::statement::Succeed::new(&world.network, &boston, &new);
    world.ask(boston, succeed).unwrap();
    world.settle();
    let disk = world.offices[&boston].disk.clone();
    let renewed = world.start_again_as(77, disk);
    world.offices.remove(&boston);
    world.link(renewed, denver);
    world.settle();
    world.ask(renewed, Remove { office: boston }).unwrap();
    world.settle();
    assert_eq!(book(&mut world, renewed, "Van", "after", &[(11, 12)])[0].state, Settled);
    world.settle();
    for id in [denver, renewed] {
        assert_eq!(states(&mut world, id, "before"), [Settled]);
        assert_eq!(states(&mut world, id, "after"), [Settled]);
    }
    cancel(&mut world, renewed, "before");
    world.settle();
    assert_eq!(states(&mut world, denver, "before"), [Cancelled]);
}

/// Found by the simulator: the first room that nobody knows any more kept the event's other ones booked.
#[test]
fn a_cancelled_event_gives_up_rooms_beside_a_lost_one() {
    let (mut world, ids) = World::of(3);
    let (founder, boston, chicago) = (ids[0], ids[1], ids[2]);
    world.cut(founder, boston);
    world.cut(founder, chicago);
    // The founder never heard of these.
    let rooms: Vec<String> = (1..=8).map(|it| format!("Room {it}")).collect();
    for room in &rooms {
        add(&mut world, boston, room);
    }
    add(&mut world, chicago, "Own room");
    world.settle();
    for room in rooms.iter().map(|it| &**it).chain(["Own room"]) {
        book(&mut world, chicago, room, "standup", &[(9, 10)]);
    }
    world.settle();
    world.ask(founder, Remove { office: boston }).unwrap();
    world.cut(boston, chicago);
    world.link(founder, chicago);
    world.settle();
    assert_eq!(states(&mut world, chicago, "standup"), [Settled]);
    cancel(&mut world, chicago, "standup");
    assert_eq!(states(&mut world, chicago, "standup"), [Cancelled]);
}
