//! The disk is full, or was for a moment: what was answered `Ok` stays, and the node goes on once there
//! is room.
#![allow(clippy::unwrap_used)]

use crate::common;

use common::disk::{Disk, Fault};
use common::model::{Act, Model};
use common::{event, events, gone, row};
use fasti_base::disk::{Disk as _, Table};
use fasti_store::{CommitError, OpenError, ReadError};

fn acts() -> Vec<Act> {
    vec![
        Act::Commit(event(0, 100)),
        Act::Commit(events(1..60, 2000)),
        Act::Commit(vec![row(Table::Events, "much", 200_000)]),
        Act::Commit([event(60, 100), vec![row(Table::Notices, "boston", 100)]].concat()),
        Act::Commit(vec![row(Table::Events, "much", 400_000), gone(Table::Notices, "boston")]),
    ]
}

#[test]
fn denver_runs_out_of_room_and_gets_some() {
    let disk = Disk::default();
    let store = disk.create();
    store.commit(&event(0, 100)).unwrap();
    disk.set_capacity(Some(disk.len()));
    let count = || Model::of(&store).unwrap().count(Table::Entries) as u64;

    let mut stored = 1;
    let error = loop {
        match store.commit(&event(stored, 50_000)) {
            Ok(()) => stored += 1,
            Err(error) => break error,
        }
    };
    assert!(matches!(error, CommitError::Full(_)), "{error:?}");
    assert!(error.to_string().contains("free some space"), "{error}");

    // Until it is reopened, nothing gets in, even something small that would have room.
    let refused = store.commit(&event(stored, 1)).unwrap_err();
    assert!(matches!(refused, CommitError::NotReopened), "{refused:?}");

    // There is still no room; but what there was can be read.
    store.reopen().unwrap();
    assert_eq!(count(), stored);
    let again = store.commit(&event(stored, 50_000)).unwrap_err();
    assert!(matches!(again, CommitError::Full(_)), "{again:?}");

    disk.set_capacity(None);
    store.reopen().unwrap();
    store.commit(&event(stored, 50_000)).unwrap();
    assert_eq!(count(), stored + 1);
}

#[test]
fn any_one_write_or_sync_fails_and_the_store_goes_on() {
    let calm = Disk::default();
    let store = calm.create();
    let start = calm.moments();
    for act in acts() {
        act.play_on(&store).unwrap();
    }
    let end = calm.moments();
    assert!(end - start > 50);
    drop(store);

    let mut failures = 0;
    for at in start..end {
        let disk = Disk::default();
        let store = disk.create();
        let disk = disk.fail_at(Fault::Full(at));
        let mut model = Model::default();
        for act in acts() {
            let before = model.clone();
            model.play(&act);
            if let Err(error) = act.play_on(&store) {
                assert!(matches!(error, CommitError::Full(_)), "moment {at}: {error:?}");
                failures += 1;
                store.reopen().unwrap();
                let found = Model::of(&store).unwrap();
                assert!(found == before || found == model, "moment {at}: neither old nor new");
                // The same once more: it is either new or replaces itself.
                if found == before {
                    act.play_on(&store).unwrap();
                }
            }
            assert!(Model::of(&store).unwrap() == model, "moment {at}");
        }
        drop(store);
        let image = Disk::with(disk.after_power_cut(at));
        let store = image.open().unwrap();
        assert!(Model::of(&store).unwrap() == model, "moment {at}, after a restart");
    }
    assert!(failures > 50, "only {failures} faults were met");
}

#[test]
fn a_store_that_can_t_be_reopened_is_closed_until_it_can() {
    let disk = Disk::default();
    let store = disk.create();
    store.commit(&event(0, 100)).unwrap();
    // Opening checks and writes, and the disk says no once.
    let disk = disk.clone().fail_at(Fault::Full(disk.moments()));
    // Too large for the journal, so that the database fails.
    store.commit(&event(1, 50_000)).unwrap_err();
    let disk = disk.clone().fail_at(Fault::Full(disk.moments()));
    assert!(matches!(store.reopen(), Err(OpenError::Full { .. })));
    assert!(matches!(store.snapshot(), Err(ReadError::Closed)));
    assert!(store.get(Table::Entries, b"00000000").is_err());
    assert!(matches!(store.commit(&event(1, 1)), Err(CommitError::NotReopened)));

    assert!(disk.had_fault());
    store.reopen().unwrap();
    store.commit(&event(1, 100)).unwrap();
    assert_eq!(Model::of(&store).unwrap().count(Table::Entries), 2);
}
