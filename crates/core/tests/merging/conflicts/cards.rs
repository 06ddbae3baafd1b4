//! Each choice about a booking, a policy's versions or a fork gives what its card showed. `values::cards` has the other kinds.

use fasti_model::command::{AsOf, CardChoice, CardTime, ConflictCards, Members, ReadScope};
use fasti_policy::{PolicyEvent, Standing};
use fasti_reports::planned;
use jiff::civil::DateTime;

use super::*;
use crate::common::planned::{disk, plan};
use crate::common::records::{heal, isolate};
use crate::policies::effective::offices::Offices;

/// Takes each choice at the first office of a new network, and gives `check` the observations before and after it.
fn take_each_choice<T>(
    kind: ConflictKind,
    cause: impl Fn(&mut World, [OfficeId; 3]),
    observe: impl Fn(&mut World, OfficeId) -> T,
    check: impl Fn(&CardChoice, [OfficeId; 3], [T; 2]),
) {
    for nth in 0.. {
        // From level 6 on, a booking follows every move.
        let level = if kind == ConflictKind::Moved { Level(5) } else { Level::NEWEST };
        let Offices { mut world, all } = Offices::at_level(level);
        cause(&mut world, all);
        world.settle();
        let find =
            |world: &mut World, at| world.conflicts(at).into_iter().find(|open| open.kind == kind);
        let conflict = find(&mut world, all[0]).unwrap();
        let [card, other] = [all[0], all[1]].map(|at| {
            world
                .ask(at, ConflictCards { conflicts: vec![conflict.clone()] })
                .unwrap()
                .remove(0)
                .unwrap()
        });
        assert_eq!(card, other);
        assert!(card.choices.len() > 1 && !card.label.is_empty(), "{card:#?}");
        let (choice, before) = (&card.choices[nth], observe(&mut world, all[1]));
        resolve(&mut world, all[0], &conflict, &choice.keep).unwrap();
        world.settle_for(60);
        assert_eq!(find(&mut world, all[1]), None, "{choice:#?}");
        check(choice, all, [before, observe(&mut world, all[1])]);
        if nth + 1 == card.choices.len() {
            break;
        }
    }
}

/// Talks in a room with buffers: a short one, one over two nights in another zone, and a series.
fn talks() -> [Value; 3] {
    [
        json!({"start": "2024-01-08T09:00:00", "duration": "PT1H", "timeZone": "America/Denver"}),
        json!({"start": "2024-01-08T20:00:00", "duration": "PT40H", "timeZone": "Asia/Tokyo"}),
        json!({
            "start": "2024-01-08T09:30:00", "duration": "PT45M", "timeZone": "America/Denver",
            "recurrenceRules": [{"frequency": "weekly", "count": 2}],
        }),
    ]
}

fn add_room(world: &mut World, at: OfficeId) {
    let terms = Terms { capacity: 1, before: 300, after: 600 };
    let description = Description { name: "Room 1".into(), kind: ResourceKind::Room, terms };
    world.ask(at, NewResource { description, owner: None }).unwrap();
    world.settle();
}

/// The start and the end of each of the talk's bookings in its first week.
fn booked_times(world: &mut World, at: OfficeId) -> Vec<[String; 2]> {
    let query = BookingsQuery { uid: Some("talk".into()), limit: 100, ..BookingsQuery::default() };
    let (mut all, _) = world.ask(at, query).unwrap();
    all.retain(|booking| booking.state != Cancelled && booking.occurrence.as_str() < "2024-01-15");
    all.into_iter().map(|booking| [booking.start, booking.end]).collect()
}

fn check_booking(choice: &CardChoice, _: [OfficeId; 3], [_, after]: [Vec<[String; 2]>; 2]) {
    let in_utc = |time: &CardTime| {
        let zone = fasti_calendar::Zone::iana(time.zone.as_ref().unwrap()).unwrap();
        [&time.start, time.end.as_ref().unwrap()]
            .map(|local| zone.to_timestamp(local.parse::<DateTime>().unwrap()).unwrap().to_string())
    };
    assert_eq!(after, Vec::from_iter(choice.time.iter().map(in_utc)), "{choice:#?}");
}

#[test]
fn each_choice_about_a_displaced_booking_gives_what_it_showed() {
    for talk in talks() {
        let cause = |world: &mut World, [core, denver, _]: [OfficeId; 3]| {
            add_room(world, denver);
            book(world, denver, "first", &talks()[0]);
            world.settle();
            wait_for_room(world, core, "talk", &talk);
        };
        take_each_choice(ConflictKind::Booking, cause, booked_times, check_booking);
    }
}

#[test]
fn each_choice_about_a_moved_event_gives_what_it_showed() {
    let edits = [
        json!({"start": "2024-01-09T13:00:00"}),
        json!({"duration": "PT2H", "timeZone": "Europe/Berlin"}),
        json!({"status": "cancelled"}),
    ];
    for talk in talks() {
        for edit in &edits {
            let cause = |world: &mut World, [core, denver, boston]: [OfficeId; 3]| {
                add_room(world, denver);
                book(world, core, "talk", &talk);
                world.settle();
                world.patch(boston, "talk", edit.clone());
            };
            take_each_choice(ConflictKind::Moved, cause, booked_times, check_booking);
        }
    }
}

/// Each office writes a term that is named after it.
fn write_term(world: &mut World, at: OfficeId, review: Option<&str>) {
    let mut payload = json!({"policy_id": "A", "start_date": "2023-01-01", format!("of-{at}"): 1});
    if let Some(review) = review {
        payload["fasti:review"] = json!(review);
    }
    let kind = if world.event(at, "policy-A").is_some() { "policy_update" } else { "policy_start" };
    world
        .ask(at, PolicyEvent::from_json(json!({"type": kind, "payload": payload})).unwrap())
        .unwrap();
    world.settle();
}

/// The authors of the terms that are in force.
fn authors_in_force(world: &mut World, at: OfficeId) -> Vec<OfficeId> {
    let plan = plan(world, at, ReadScope::One("A".into()));
    let terms = planned::terms(&plan, &disk(world, at), None, None, AsOf::Now).unwrap();
    let names = terms.payload.keys().filter(|_| terms.standing == Standing::InForce);
    let mut authors =
        Vec::from_iter(names.filter_map(|name| name.strip_prefix("of-")?.parse::<OfficeId>().ok()));
    authors.sort();
    authors
}

#[test]
fn each_choice_about_a_pending_change_gives_what_it_showed() {
    for is_approved in [false, true] {
        let cause = |world: &mut World, [_, denver, boston]: [OfficeId; 3]| {
            write_term(world, boston, None);
            if is_approved {
                approve(world, boston);
                world.settle();
            }
            write_term(world, denver, Some("proposal"));
        };
        take_each_choice(
            ConflictKind::Approval,
            cause,
            authors_in_force,
            |choice, [_, denver, boston], [before, after]| {
                assert_eq!(choice.shown, before == after, "{choice:#?}");
                let author = if after.contains(&denver) { denver } else { boston };
                assert_eq!(choice.by.as_ref().unwrap().office, author);
            },
        );
    }
}

#[test]
fn each_choice_about_a_dispute_gives_what_it_showed() {
    for withdraws in [false, true] {
        let cause = |world: &mut World, [core, denver, boston]: [OfficeId; 3]| {
            write_term(world, denver, None);
            approve(world, core);
            world.settle();
            isolate(world, boston);
            write_term(world, core, None);
            approve(world, core);
            if withdraws {
                world.ask(boston, Revoke { policy: "A".into() }).unwrap();
            } else {
                write_term(world, boston, None);
                approve(world, boston);
            }
            heal(world);
        };
        take_each_choice(
            ConflictKind::Dispute,
            cause,
            authors_in_force,
            |choice, [core, denver, boston], [before, after]| {
                let by = choice.by.as_ref().map(|by| by.office);
                let mut expected = match choice.keep.as_str().unwrap() {
                    "approve" => vec![core, denver, boston],
                    "withdraw" => {
                        assert_eq!(by, withdraws.then_some(boston));
                        Vec::new()
                    }
                    _ => vec![denver, by.unwrap()],
                };
                expected.sort();
                assert_eq!(after, expected, "{choice:#?}");
                assert_eq!(choice.shown, before == after, "{choice:#?}");
            },
        );
    }
}

#[test]
fn each_choice_about_a_fork_gives_what_it_showed() {
    let cause = |world: &mut World, all: [OfficeId; 3]| {
        world.publish(all[0], "A", "2024-04-01");
        world.settle();
        let mut copy = Mallory::in_world_of(world, &all);
        let mut other = copy.run(vec![copy.honest.clone()]);
        other.links[0].time += 1000;
        copy.sign(&mut other);
        copy.write(world, all[0], copy.honest.clone());
        copy.push(world, all[0], other);
    };
    let members = |world: &mut World, at| world.ask(at, Members).unwrap().len();
    take_each_choice(ConflictKind::Fork, cause, members, |choice, _, [before, after]| {
        assert_eq!(choice.text.contains("remains a member"), before == after, "{choice:#?}");
        assert_eq!(choice.text.contains("removed"), before == after + 1, "{choice:#?}");
    });
}
