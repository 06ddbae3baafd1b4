//! The power fails at every moment of a node's day: whatever was answered `Ok` is there afterwards, and
//! what was under way is there wholly or not at all.
#![allow(clippy::unwrap_used)]

use crate::common;

use std::error::Error;

use common::disk::{Disk, Fault};
use common::model::{Act, Model};
use common::{event, events, gone, meta, row};
use fasti_base::disk::Table;
use fasti_store::{OpenError, Store};

/// What the unsynced writes may come to, for each moment.
const SEEDS: u64 = 4;

/// A day of a node that hits every table, grows the file, and replaces rows and removes them.
fn day() -> Vec<Act> {
    let mut acts = vec![
        Act::Commit(event(0, 300)),
        Act::Commit([event(1, 300), vec![row(Table::Notices, "boston", 100)]].concat()),
        Act::Bootstrap(b"boston"),
        Act::Commit(events(2..30, 600)),
        Act::Commit(Table::ALL.map(|table| row(table, "monday", 40)).to_vec()),
        Act::Commit(Table::ALL.map(|table| row(table, "monday", 4001)).to_vec()),
        Act::Commit([event(30, 120_000), event(31, 10)].concat()),
        Act::Bootstrap(b"boston and lima"),
        Act::Commit(Table::ALL.map(|table| gone(table, "monday")).to_vec()),
        Act::Commit(vec![row(Table::Events, "much", 200_000)]),
        Act::Commit(vec![gone(Table::Events, "much"), gone(Table::Events, "never there")]),
    ];
    acts.extend((32..53).map(|number| Act::Commit(event(number, 600))));
    acts
}

/// An empty store's disk, and what it holds.
fn morning() -> (Vec<u8>, Model) {
    let disk = Disk::default();
    let same = disk.clone();
    drop(
        Store::create_on(move || Ok(same.clone()), &meta(), &[("bootstrap", b"lima")], &[])
            .unwrap(),
    );
    (disk.after_power_cut(0), Model { bootstrap: Some(b"lima".to_vec()), ..Model::default() })
}

/// Plays acts until one fails. Gives what is owed, and what it would be with the act that failed.
fn play(disk: &Disk, acts: &[Act], mut owed: Model) -> (Model, Option<Model>) {
    let Ok(store) = open(disk) else { return (owed, None) };
    for act in acts {
        let mut next = owed.clone();
        next.play(act);
        if act.play_on(&store).is_err() {
            return (owed, Some(next));
        }
        owed = next;
    }
    (owed, None)
}

fn open(disk: &Disk) -> Result<Store, OpenError> {
    disk.open()
}

/// The oracle: a disk holds what is owed, or that and the act that was under way.
fn invariant_nothing_lost(
    disk: &Disk,
    owed: &Model,
    under_way: Option<&Model>,
) -> Result<(), Box<dyn Error>> {
    let found = Model::of(&open(disk)?)?;
    if found == *owed || Some(&found) == under_way {
        return Ok(());
    }
    let (rows, owed) = (found.rows.len(), owed.rows.len());
    Err(format!("not what was committed: {rows} rows found, {owed} owed").into())
}

#[test]
fn the_power_fails_at_every_moment_of_a_day() {
    let (image, before) = morning();
    let whole = Disk::with(image.clone());
    let (evening, none) = play(&whole, &day(), before.clone());
    assert!(none.is_none(), "the day passes without a power cut");
    let moments = whole.moments();
    assert!(moments > 200, "only {moments} moments to crash at");
    assert_eq!(evening.count(Table::Entries), 53);

    let mut seen_absent = 0;
    let mut seen_present = 0;
    for at in 0..moments {
        let disk = Disk::with(image.clone()).fail_at(Fault::PowerCut(at));
        let (owed, under_way) = play(&disk, &day(), before.clone());
        for seed in 0..SEEDS {
            let restarted = Disk::with(disk.after_power_cut(seed));
            if let Err(error) = invariant_nothing_lost(&restarted, &owed, under_way.as_ref()) {
                panic!("power cut at moment {at}, seed {seed}: {error}");
            }
            let found = Model::of(&open(&restarted).unwrap()).unwrap();
            if Some(&found) == under_way.as_ref() { seen_present += 1 } else { seen_absent += 1 }
        }
    }
    // Both sides of "wholly or not at all" happened, or the test would prove little.
    assert!(seen_absent > 100 && seen_present > 10, "{seen_absent} absent, {seen_present} present");
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn the_power_fails_again_during_the_repair() {
    let (image, before) = morning();
    let whole = Disk::with(image.clone());
    let _ = play(&whole, &day(), before.clone());
    // Some moments of the day, and of each repair all.
    for at in (0..whole.moments()).step_by(17) {
        let disk = Disk::with(image.clone()).fail_at(Fault::PowerCut(at));
        let (owed, under_way) = play(&disk, &day(), before.clone());
        let crashed = disk.after_power_cut(at);
        let calm = Disk::with(crashed.clone());
        drop(open(&calm).unwrap());
        for again in 0..calm.moments() {
            let repairing = Disk::with(crashed.clone()).fail_at(Fault::PowerCut(again));
            drop(open(&repairing));
            let restarted = Disk::with(repairing.after_power_cut(again));
            if let Err(error) = invariant_nothing_lost(&restarted, &owed, under_way.as_ref()) {
                panic!("power cuts at moment {at} and at moment {again} of the repair: {error}");
            }
        }
    }
}

#[test]
fn the_power_fails_while_the_store_is_made() {
    // On a file system the file has another name until then; here the half-made one is in the way, and
    // must be refused or whole.
    let first = event(0, 100);
    let make = |disk: &Disk| {
        let disk = disk.clone();
        Store::create_on(move || Ok(disk.clone()), &meta(), &[("bootstrap", b"lima")], &first)
    };
    let calm = Disk::default();
    let model = Model::of(&make(&calm).unwrap()).unwrap();
    for at in 0..calm.moments() {
        let disk = Disk::default().fail_at(Fault::PowerCut(at));
        let made = make(&disk).is_ok();
        for seed in 0..SEEDS {
            match open(&Disk::with(disk.after_power_cut(seed))) {
                Ok(store) => assert!(Model::of(&store).unwrap() == model, "moment {at}"),
                Err(error) => assert!(!made, "moment {at}, seed {seed}: {error}"),
            }
        }
    }
}

#[test]
fn a_node_goes_on_after_a_power_cut() {
    let (image, before) = morning();
    let disk = Disk::with(image).fail_at(Fault::PowerCut(150));
    let (owed, under_way) = play(&disk, &day(), before);
    let restarted = Disk::with(disk.after_power_cut(1));
    let found = Model::of(&open(&restarted).unwrap()).unwrap();
    assert!(found == owed || Some(&found) == under_way.as_ref());
    let more = [Act::Commit(event(100, 50)), Act::Commit(event(101, 5000))];
    let (owed, none) = play(&restarted, &more, found);
    assert!(none.is_none());
    invariant_nothing_lost(&Disk::with(restarted.after_power_cut(0)), &owed, None).unwrap();
}

#[test]
fn a_disk_that_lies_about_syncs_is_found_out() {
    // If the oracle could not see a loss, the tests above would pass for nothing.
    let (image, before) = morning();
    let whole = Disk::with(image.clone());
    let _ = play(&whole, &day(), before.clone());
    let losses = (0..whole.moments())
        .step_by(7)
        .filter(|at| {
            let disk = Disk::with(image.clone()).with_lying_sync().fail_at(Fault::PowerCut(*at));
            let (owed, under_way) = play(&disk, &day(), before.clone());
            let restarted = Disk::with(disk.after_power_cut(*at));
            invariant_nothing_lost(&restarted, &owed, under_way.as_ref()).is_err()
        })
        .count();
    assert!(losses > 10, "only {losses} losses were seen");
}

#[test]
fn a_commit_costs_one_sync() {
    let (image, _) = morning();
    let disk = Disk::with(image);
    let store = open(&disk).unwrap();
    // The file has grown to its size by then, and growing takes a sync of its own.
    store.commit(&event(0, 100)).unwrap();
    let before = disk.syncs();
    store.commit(&event(1, 100)).unwrap();
    assert_eq!(disk.syncs() - before, 1);
}
