//! Random combinations of privacy, recurrence, holds, retention, erasure, moves, partitions and restores.
//!
//! Two properties hold: held data survives, and private text never reaches another office.
//! `FASTI_SAFETY_SEEDS` sets the number of runs.
#![allow(clippy::unwrap_used)]

use fasti_base::ids::OfficeId;
use fasti_model::command::{Discard, Erase, KeepEdit};
use fasti_replication::bodies::retention::Kept;
use serde_json::json;

use crate::common::World;
use crate::common::records::{
    erase_person, heal, hold, isolate, network, old, pass_days, period, set_unmatched, stores,
};

const CALENDARS: [&str; 3] = ["default", "legal", "staff"];

struct Random(u64);

impl Random {
    fn below(&mut self, bound: usize) -> usize {
        self.0 =
            self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) as usize % bound
    }

    fn pick<T: Copy>(&mut self, items: &[T]) -> T {
        items[self.below(items.len())]
    }
}

struct Subject {
    uid: String,
    office: OfficeId,
    is_private: bool,
    /// The unique words in its title and its attendee's address.
    markers: [String; 2],
    /// The markers that it showed when a hold began to cover it.
    held: Vec<String>,
}

fn create(world: &mut World, random: &mut Random, office: OfficeId, number: usize) -> Subject {
    let (uid, privacy) = (format!("event-{number}"), random.pick(&["public", "private", "secret"]));
    let markers = [format!("zebra{number}x"), format!("okapi{number}x")];
    let mut event = old(&markers[0], random.pick(&CALENDARS), privacy);
    event["participants"] =
        json!({"1": {"name": "Kim Lee", "email": format!("{}@example.org", markers[1])}});
    let year = random.pick(&[2010, 2010, 2030]);
    event["start"] = json!(format!("{year}-04-01T09:00:00"));
    if random.below(2) == 0 {
        event["recurrenceRules"] =
            json!([{"frequency": "daily", "until": format!("{year}-04-05T09:00:00")}]);
        event["recurrenceOverrides"] =
            json!({format!("{year}-04-02T09:00:00"): {"description": markers[0]}});
        if number.is_multiple_of(2) {
            // Only the occurrence is marked.
            event["recurrenceOverrides"][format!("{year}-04-02T09:00:00")]["privacy"] =
                event["privacy"].take();
        }
    }
    world.put(office, &uid, event);
    Subject { uid, office, is_private: privacy != "public", markers, held: Vec::new() }
}

/// Places a hold, sometimes while the other admin erases one of the events in a partition.
fn place_hold(
    world: &mut World,
    random: &mut Random,
    admins: [OfficeId; 2],
    subjects: &mut [Subject],
) {
    heal(world);
    let (calendar, uid) =
        (random.pick(&CALENDARS), subjects[random.below(subjects.len())].uid.clone());
    let by_event = random.below(2) == 0;
    for subject in subjects {
        let Some(event) = world.event(subject.office, &subject.uid).map(|view| json!(view.event))
        else {
            continue;
        };
        let is_covered =
            if by_event { subject.uid == uid } else { event["fasti:calendar"] == calendar };
        let shown = subject
            .markers
            .iter()
            .filter(|marker| is_covered && event.to_string().contains(*marker));
        subject.held.extend(shown.cloned());
    }
    if random.below(2) == 0 {
        isolate(world, admins[0]);
        let _ = world.ask(admins[1], Erase { uids: [uid.clone()].into(), keep: false });
    }
    let edit = hold(calendar, Some("case 12"));
    set_unmatched(
        world,
        admins[0],
        if by_event { KeepEdit { what: Kept::Event(uid), ..edit } } else { edit },
    );
    heal(world);
}

/// Returns the numbers of held and of destroyed events.
fn run(seed: u64) -> (usize, usize) {
    let (mut random, (mut world, ids)) = (Random(seed), network());
    let mut subjects: Vec<_> =
        (0..9).map(|number| create(&mut world, &mut random, ids[number % 3], number)).collect();
    world.settle();
    let backups = ids.map(|id| world.offices[&id].disk.clone());
    for step in 0..30 {
        let (office, first) = (random.below(3), random.below(2));
        let (subject, admin) = (&subjects[random.below(subjects.len())], ids[first]);
        let (uid, editor) = (subject.uid.clone(), random.pick(&[subject.office, ids[office]]));
        // Any of these requests may be refused.
        match random.below(13) {
            0 | 1 => place_hold(&mut world, &mut random, [admin, ids[1 - first]], &mut subjects),
            2 | 3 => set_unmatched(&mut world, admin, period(random.pick(&CALENDARS), 1)),
            4 => drop(world.try_patch(
                editor,
                &uid,
                json!({"fasti:calendar": random.pick(&CALENDARS)}),
            )),
            5 => drop(world.try_patch(editor, &uid, json!({"start": "2009-04-01T09:00:00"}))),
            6 => {
                let overwrite =
                    json!({"title": "Nothing", "participants": null, "recurrenceOverrides": null});
                let hide = json!({"privacy": random.pick(&["private", "secret"])});
                let _ = world.try_patch(editor, &uid, random.pick(&[&overwrite, &hide]).clone());
            }
            7 => drop(world.ask(editor, Discard { uid, condition: Default::default() })),
            8 => {
                drop(
                    world.confirm(admin, Erase { uids: [uid].into(), keep: random.below(2) == 0 }),
                );
            }
            9 => drop(erase_person(&mut world, admin, "Kim Lee", &[], false)),
            10 => isolate(&mut world, ids[office]),
            11 => pass_days(&mut world, 35),
            _ => {
                // A backup cannot contain later private moves, so a hold may no longer cover what it restores.
                heal(&mut world);
                let id = ids[office];
                let place = |world: &mut World, uid: &str| {
                    world.event(id, uid).map(|view| json!(view.event)["fasti:calendar"].clone())
                };
                let before: Vec<_> =
                    subjects.iter().map(|subject| place(&mut world, &subject.uid)).collect();
                // Operators restore either a backup or a copy of the data directory.
                let disk = &backups[office];
                world.restore(id, if step % 2 == 0 { disk.restored() } else { disk.clone() });
                for (subject, before) in subjects.iter_mut().zip(before) {
                    if subject.office == id && place(&mut world, &subject.uid) != before {
                        subject.held.clear();
                    }
                }
                heal(&mut world);
            }
        }
        world.settle_for(random.pick(&[0, 5]));
        check(&world, &subjects, &format!("seed {seed}, step {step}"));
    }
    heal(&mut world);
    pass_days(&mut world, 70);
    check(&world, &subjects, &format!("seed {seed}, end"));
    let held: Vec<_> = subjects.iter().filter(|subject| !subject.held.is_empty()).collect();
    for Subject { office, uid, .. } in &held {
        assert!(world.event(*office, uid).is_some(), "seed {seed}: held {uid} is hidden");
    }
    (
        held.len(),
        subjects
            .iter()
            .filter(|subject| world.event(subject.office, &subject.uid).is_none())
            .count(),
    )
}

fn check(world: &World, subjects: &[Subject], context: &str) {
    for subject in subjects {
        for marker in &subject.markers {
            assert!(
                !subject.held.contains(marker) || stores(world, subject.office, marker),
                "{context}: held {marker} is gone"
            );
            for other in
                world.offices.keys().filter(|id| subject.is_private && **id != subject.office)
            {
                assert!(!stores(world, *other, marker), "{context}: private {marker} leaked");
            }
        }
    }
}

#[test]
fn held_data_survives_and_private_text_stays_at_its_office() {
    let seeds = std::env::var("FASTI_SAFETY_SEEDS").map_or(16, |count| count.parse().unwrap());
    let (held, destroyed) =
        (0..seeds).map(run).fold((0, 0), |sum, one| (sum.0 + one.0, sum.1 + one.1));
    assert!(held > 0 && destroyed > 0, "the runs held {held} events and destroyed {destroyed}");
}
