//! Small commits go through the journal. Readers, crashes and compaction see no difference.
#![allow(clippy::unwrap_used)]

use std::path::Path;
use std::sync::{Arc, mpsc};
use std::time::{Duration, Instant};

use fasti_base::disk::{Disk as _, Table, Write};
use fasti_store::{CACHE_BYTES, CommitError, FORMAT, OpenError, Store};
use redb::{Database, ReadableDatabase as _, ReadableTable as _, TableDefinition};

use crate::common::disk::{Disk, Fault, Random};
use crate::common::model::{Act, Model};
use crate::common::{event, events, gone, meta, row};

const FILES: [&str; 2] = ["fasti.redb", "fasti.journal"];

fn stored_format(file: &Path) -> u32 {
    let database = Database::open(file).unwrap();
    let meta: TableDefinition<'_, &str, &[u8]> = TableDefinition::new("meta");
    let table = database.begin_read().unwrap().open_table(meta).unwrap();
    u32::from_be_bytes(table.get("format").unwrap().unwrap().value().try_into().unwrap())
}

#[test]
fn reads_match_a_plain_map_across_checkpoints_and_crashes() {
    let disk = Disk::default();
    let store = disk.create();
    let (mut model, mut random) = (Model::default(), Random(7));
    let tables = [Table::Entries, Table::Views, Table::Times];
    for round in 0..400 {
        let mut write = || {
            let (table, key) =
                (tables[random.below(3) as usize], format!("{:02}", random.below(30)));
            match random.below(3) {
                0 => gone(table, &key),
                _ => row(table, &key, random.below(3000) as usize),
            }
        };
        let act = Act::Commit((0..4).map(|_| write()).collect());
        act.play_on(&store).unwrap();
        model.play(&act);

        let (from, limit) = (format!("{:02}", random.below(30)).into_bytes(), 1 + round % 5);
        let mut found = Vec::new();
        let mut take = |key: &[u8], value: &[u8]| {
            found.push((key.to_vec(), value.to_vec()));
            found.len() < limit
        };
        store.range(Table::Views, &from, &mut take).unwrap();
        let rows = model.rows.range((Table::Views, from)..(Table::Changes, Vec::new()));
        let expected: Vec<_> =
            rows.take(limit).map(|(at, value)| (at.1.clone(), value.clone())).collect();
        assert!(found == expected, "round {round}");
        if round % 25 == 0 {
            assert!(Model::of(&store).unwrap() == model, "round {round}");
            assert!(
                Model::of(&Disk::with(disk.after_power_cut(0)).open().unwrap()).unwrap() == model,
                "round {round}"
            );
        }
    }
}

const PATIENCE: Duration = Duration::from_secs(60);

fn wait_for<T>(mut find: impl FnMut() -> Option<T>) -> T {
    let end = Instant::now() + PATIENCE;
    loop {
        if let Some(found) = find() {
            return found;
        }
        assert!(Instant::now() < end, "timed out");
        std::thread::sleep(Duration::from_millis(1));
    }
}

/// Fills the journal, and reads it back, while the database takes no writes. Each commit replaces a row of the one before.
fn fill_journal_beside_a_stalled_flush(disk: &Disk) -> (Arc<Store>, Model) {
    let store = Arc::new(disk.create());
    store.commit(&event(0, 100)).unwrap();
    let mut model = Model::of(&store).unwrap();
    disk.set_stalled(true);
    let (writer, (done, result)) = (Arc::clone(&store), mpsc::channel());
    std::thread::spawn(move || {
        for number in 1..=15 {
            let latest = row(Table::Meta, "latest", number as usize);
            let act = Act::Commit([event(number, 100), vec![latest]].concat());
            act.play_on(&writer).unwrap();
            model.play(&act);
            assert!(Model::of(&writer).unwrap() == model);
        }
        done.send(model).unwrap();
    });
    let model = result.recv_timeout(PATIENCE).expect("a commit or a read waited for the database");
    wait_for(|| disk.has_waited().then_some(()));
    (store, model)
}

#[test]
fn commits_and_reads_do_not_wait_for_a_checkpoint() {
    let disk = Disk::default();
    let (store, mut model) = fill_journal_beside_a_stalled_flush(&disk);
    let after_crash = |seed| Model::of(&Disk::with(disk.after_power_cut(seed)).open().unwrap());
    assert!(after_crash(0).unwrap() == model);

    disk.set_stalled(false);
    for number in 16..60 {
        let act = Act::Commit(event(number, 100));
        act.play_on(&store).unwrap();
        model.play(&act);
        assert!(Model::of(&store).unwrap() == model, "commit {number}");
        assert!(after_crash(number).unwrap() == model, "commit {number}");
    }
}

#[test]
fn a_failed_flush_is_reported_without_another_commit_and_loses_nothing() {
    let disk = Disk::default();
    let (store, model) = fill_journal_beside_a_stalled_flush(&disk);
    disk.clone().fail_at(Fault::Full(disk.moments())).set_stalled(false);
    let error = wait_for(|| store.failure());
    assert!(matches!(error, CommitError::Full(_)), "{error:?}");
    assert!(matches!(store.commit(&event(16, 100)), Err(CommitError::NotReopened)));

    store.reopen().unwrap();
    assert!(Model::of(&store).unwrap() == model);
    store.commit(&event(16, 100)).unwrap();
}

/// The files of an open store, as a killed process leaves them.
fn read_files(folder: &Path) -> [Vec<u8>; 2] {
    FILES.map(|name| std::fs::read(folder.join(name)).unwrap())
}

fn folder_with(files: &[Vec<u8>]) -> tempfile::TempDir {
    let folder = tempfile::tempdir().unwrap();
    for (name, bytes) in FILES.iter().zip(files) {
        std::fs::write(folder.path().join(name), bytes).unwrap();
    }
    folder
}

fn store_with_events(folder: &Path, count: u64) -> Store {
    let store = Store::create(folder, &meta(), &[], &[]).unwrap();
    (0..count).for_each(|number| store.commit(&event(number, 600)).unwrap());
    store
}

#[test]
fn small_commits_leave_the_database_file_alone() {
    let folder = tempfile::tempdir().unwrap();
    let store = store_with_events(folder.path(), 1);
    let [before, _] = read_files(folder.path());
    (1..60).for_each(|number| store.commit(&event(number, 600)).unwrap());
    // The commit that completes a block has the bodies of 64 entries.
    store.commit(&[row(Table::Bodies, "block", 64 * 1000)]).unwrap();
    assert!(read_files(folder.path())[0] == before);
}

#[test]
fn compaction_keeps_journaled_rows_and_leaves_no_deleted_ones() {
    let folder = tempfile::tempdir().unwrap();
    let store = store_with_events(folder.path(), 1);
    let secret = b"the mayor's private address";
    let write = Write { table: Table::Views, key: b"x".to_vec(), value: Some(secret.to_vec()) };
    // One copy reaches its table, and one stays in the journal, as do both deletions.
    store
        .commit(&[Write {
            table: Table::Views,
            key: b"y".to_vec(),
            value: Some(secret.repeat(8000)),
        }])
        .unwrap();
    store.commit(&events(10..200, 2000)).unwrap();
    store.commit(&[write]).unwrap();
    store
        .commit(&[event(1, 100), vec![gone(Table::Views, "x"), gone(Table::Views, "y")]].concat())
        .unwrap();
    let has_secret = || {
        let mut files = std::fs::read_dir(folder.path())
            .unwrap()
            .map(|file| std::fs::read(file.unwrap().path()).unwrap());
        files.any(|bytes| bytes.windows(secret.len()).any(|part| part == secret))
    };
    assert!(has_secret());

    let before = Model::of(&store).unwrap();
    store.renew().unwrap();
    assert!(!has_secret());
    assert!(Model::of(&store).unwrap() == before);
}

#[test]
fn a_clean_shutdown_leaves_one_file_of_the_current_format() {
    let folder = tempfile::tempdir().unwrap();
    let store = store_with_events(folder.path(), 5);
    let (expected, crashed) = (Model::of(&store).unwrap(), folder_with(&read_files(folder.path())));
    assert!(stored_format(&crashed.path().join(FILES[0])) > FORMAT);
    drop(store);
    for folder in [folder, crashed] {
        assert!(Model::of(&Store::open(folder.path(), CACHE_BYTES).unwrap()).unwrap() == expected);
        assert_eq!(stored_format(&folder.path().join(FILES[0])), FORMAT);
        assert!(!folder.path().join(FILES[1]).exists());
    }
}

#[test]
fn a_missing_damaged_or_mismatched_journal_is_refused() {
    let (folder, other) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let (store, _other) = (store_with_events(folder.path(), 5), store_with_events(other.path(), 5));
    let [database, journal] = read_files(folder.path());
    let [_, foreign] = read_files(other.path());
    let mut flipped = journal.clone();
    flipped[4096 + 100] ^= 1;
    (5..300).for_each(|number| store.commit(&event(number, 600)).unwrap());
    let [_, newer] = read_files(folder.path());
    for journal in [None, Some(foreign), Some(flipped), Some(newer), Some(journal[..9000].to_vec())]
    {
        let folder =
            folder_with(&[database.clone()].into_iter().chain(journal).collect::<Vec<_>>());
        let error = Store::open(folder.path(), CACHE_BYTES).unwrap_err();
        assert!(matches!(error, OpenError::Damaged { .. }), "{error:?}");
    }
}

#[test]
fn a_journal_that_ends_before_the_flushed_rows_is_refused() {
    let disk = Disk::default();
    let (_store, _) = fill_journal_beside_a_stalled_flush(&disk);
    let syncs = disk.syncs();
    disk.set_stalled(false);
    wait_for(|| (disk.syncs() > syncs).then_some(()));
    // As in a copy of a running node, which has an earlier journal than its database.
    let mut image = disk.after_power_cut(0);
    image[3 * 4096..16 * 4096].fill(0);
    assert!(matches!(Disk::with(image).open(), Err(OpenError::Damaged { .. })));
}

/// The fixture has the files of a process that was killed after these commits. `FASTI_RECORD_JOURNAL=1` records it.
#[test]
fn a_recorded_journal_opens_whole() {
    let fixtures = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/releases/journal");
    let fixtures = FILES.map(|name| fixtures.join(format!("{name}.zst")));
    let acts = [
        Act::Commit(events(0..30, 600)),
        Act::Commit(Table::ALL.map(|table| row(table, "00000003", 400)).to_vec()),
        Act::Commit(vec![gone(Table::Entries, "00000004"), gone(Table::Own, "00000003")]),
    ];
    if std::env::var_os("FASTI_RECORD_JOURNAL").is_some() {
        let folder = tempfile::tempdir().unwrap();
        let store = store_with_events(folder.path(), 0);
        acts.iter().for_each(|act| act.play_on(&store).unwrap());
        for (fixture, bytes) in fixtures.iter().zip(read_files(folder.path())) {
            std::fs::write(fixture, zstd::encode_all(&bytes[..], 19).unwrap()).unwrap();
        }
    }
    let folder = folder_with(
        &fixtures.map(|path| zstd::decode_all(&std::fs::read(path).unwrap()[..]).unwrap()),
    );
    let mut expected = Model::default();
    acts.iter().for_each(|act| expected.play(act));
    assert!(Model::of(&Store::open(folder.path(), CACHE_BYTES).unwrap()).unwrap() == expected);
}
