//! What a node does with its store, on a real disk.
#![allow(clippy::unwrap_used)]

use crate::common;

use std::io::{BufRead as _, BufReader, Read as _};
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use common::model::{Act, Model};
use common::{event, events, gone, meta, row};
use fasti_base::disk::{Disk as _, Table, Write};
use fasti_base::ids::OfficeId;
use fasti_store::{CACHE_BYTES, CreateError, FORMAT, OpenError, ReadError, Store};
use redb::{Database, ReadableDatabase as _, ReadableTable as _, TableDefinition};

const META: TableDefinition<'_, &str, &[u8]> = TableDefinition::new("meta");
const ENTRIES: TableDefinition<'_, &[u8], &[u8]> = TableDefinition::new("entries");

fn denver(folder: &Path) -> Store {
    Store::create(folder, &meta(), &[], &[]).unwrap()
}

fn open(folder: &Path) -> Result<Store, OpenError> {
    Store::open(folder, CACHE_BYTES)
}

/// Changes a closed store behind its back.
fn tamper(folder: &Path, change: impl FnOnce(&redb::WriteTransaction)) {
    let database = Database::open(folder.join("fasti.redb")).unwrap();
    let txn = database.begin_write().unwrap();
    change(&txn);
    txn.commit().unwrap();
}

#[test]
fn denver_founds_a_network_and_finds_all_again_after_a_restart() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path().join("not/yet/there");
    let first = event(0, 100);
    let settings = [("bootstrap", &b"lima"[..])];
    let store = Store::create(&folder, &meta(), &settings, &first).unwrap();
    let mut model = Model { bootstrap: Some(b"lima".to_vec()), ..Model::default() };
    model.play(&Act::Commit(first));
    assert!(Model::of(&store).unwrap() == model);

    let acts = [
        Act::Commit(events(1..50, 100)),
        Act::Commit(Table::ALL.map(|table| row(table, "monday", 3000)).to_vec()),
        // The same key in another table is another row.
        Act::Commit(vec![row(Table::Views, "monday", 20), gone(Table::Events, "monday")]),
        Act::Bootstrap(b"lima and boston"),
        Act::Commit(vec![row(Table::Meta, "", 0), row(Table::Meta, "format", 1)]),
        Act::Commit(vec![gone(Table::Views, "tuesday"), row(Table::Views, "tuesday", 1)]),
        Act::Commit(vec![]),
    ];
    for act in &acts {
        act.play_on(&store).unwrap();
        model.play(act);
        assert!(Model::of(&store).unwrap() == model);
    }
    drop(store);
    let store = open(&folder).unwrap();
    assert_eq!(store.meta(), &meta());
    assert!(Model::of(&store).unwrap() == model);
    // No other file is left behind.
    assert_eq!(std::fs::read_dir(&folder).unwrap().count(), 1);
}

#[test]
fn a_range_begins_at_its_key_and_ends_on_demand() {
    let folder = tempfile::tempdir().unwrap();
    let store = denver(folder.path());
    store.commit(&events(0..500, 50)).unwrap();
    let mut found = Vec::new();
    let each = &mut |key: &[u8], _: &[u8]| {
        found.push(String::from_utf8_lossy(key).into_owned());
        found.len() < 3
    };
    store.range(Table::Changes, b"000001995", each).unwrap();
    assert_eq!(found, ["00000200", "00000201", "00000202"]);
}

#[test]
fn a_snapshot_stays_as_it_was_while_denver_writes() {
    let folder = tempfile::tempdir().unwrap();
    let store = denver(folder.path());
    store.commit(&[row(Table::Views, "monday", 10)]).unwrap();
    let snapshot = store.snapshot().unwrap();
    let read =
        |disk: &dyn fasti_base::disk::Disk| disk.get(Table::Views, b"monday").unwrap().unwrap();
    std::thread::scope(|scope| {
        let reading = scope.spawn(|| {
            // What a thread reads is never older than what it read before.
            let mut last = 10;
            while last < 500 {
                let next = read(&store).len();
                assert!(next >= last, "{next} after {last}");
                last = next;
                assert_eq!(read(&snapshot).len(), 10);
            }
        });
        for bytes in 11..=500 {
            store.commit(&[row(Table::Views, "monday", bytes)]).unwrap();
            assert_eq!(read(&store).len(), bytes, "it shows what was committed just now");
        }
        reading.join().unwrap();
    });
    store.reopen().unwrap();
    assert_eq!(read(&store).len(), 500);
}

#[test]
fn an_office_goes_on_under_a_new_key_in_a_new_log() {
    let folder = tempfile::tempdir().unwrap();
    let mut store = denver(folder.path());
    let names = ["incarnation", "numbering", "last number"];
    store.commit(&names.map(|name| row(Table::Meta, name, 8))).unwrap();
    let new = OfficeId([7; 32]);
    store.succeed(new, &[("bootstrap", b"lima")]).unwrap();
    drop(store);
    let store = open(folder.path()).unwrap();
    assert_eq!(store.meta().office, new);
    let model = Model::of(&store).unwrap();
    assert_eq!(model.bootstrap.as_deref(), Some(&b"lima"[..]));
    let kept: Vec<_> = model.rows.into_keys().collect();
    assert_eq!(kept, [(Table::Meta, b"last number".to_vec())]);
}

#[test]
fn a_folder_with_an_office_is_not_overwritten() {
    let folder = tempfile::tempdir().unwrap();
    drop(denver(folder.path()));
    let error = Store::create(folder.path(), &meta(), &[], &[]).unwrap_err();
    assert!(matches!(error, CreateError::Exists { .. }), "{error:?}");
}

#[test]
fn an_empty_folder_says_to_join_first() {
    let folder = tempfile::tempdir().unwrap();
    let error = open(folder.path()).unwrap_err();
    assert!(matches!(error, OpenError::Missing { .. }), "{error:?}");
    assert!(error.to_string().contains("fasti join"), "{error}");
    assert_eq!(std::fs::read_dir(folder.path()).unwrap().count(), 0, "and is left empty");
}

#[test]
fn other_programs_files_are_refused_and_left_alone() {
    for bytes in [&b""[..], b"shopping list", &[0; 70_000], &[0xff; 9000]] {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("fasti.redb");
        std::fs::write(&file, bytes).unwrap();
        let error = open(folder.path()).unwrap_err();
        assert!(matches!(error, OpenError::Foreign { .. }), "{error:?}");
        assert_eq!(std::fs::read(&file).unwrap(), bytes);
        let error = Store::create(folder.path(), &meta(), &[], &[]).unwrap_err();
        assert!(matches!(error, CreateError::Exists { .. }), "{error:?}");
    }
    // Another program's redb file.
    let folder = tempfile::tempdir().unwrap();
    drop(Database::create(folder.path().join("fasti.redb")).unwrap());
    assert!(matches!(open(folder.path()), Err(OpenError::Foreign { .. })));
    tamper(folder.path(), |txn| {
        txn.open_table(TableDefinition::<u8, u8>::new("meta")).unwrap();
    });
    assert!(matches!(open(folder.path()), Err(OpenError::Foreign { .. })));
}

#[test]
fn a_store_of_the_next_version_is_refused() {
    let folder = tempfile::tempdir().unwrap();
    drop(denver(folder.path()));
    let set = |format: u32| {
        tamper(folder.path(), |txn| {
            let mut meta = txn.open_table(META).unwrap();
            meta.insert("format", &format.to_be_bytes()[..]).unwrap();
        });
    };
    set(FORMAT + 1);
    // Its other tables may be of any kind.
    tamper(folder.path(), |txn| {
        txn.delete_table(ENTRIES).unwrap();
        txn.open_table(TableDefinition::<u8, u8>::new("entries")).unwrap();
    });
    let error = open(folder.path()).unwrap_err();
    assert!(matches!(error, OpenError::Newer { known: FORMAT, .. }), "{error:?}");
    assert!(error.to_string().contains("upgrade the program"), "{error}");
    set(6);
    let error = open(folder.path()).unwrap_err();
    assert!(matches!(error, OpenError::Older { found: 6, known: FORMAT }), "{error:?}");
    tamper(folder.path(), |txn| {
        txn.delete_table(TableDefinition::<u8, u8>::new("entries")).unwrap();
        txn.open_table(ENTRIES).unwrap();
    });
    set(FORMAT);
    open(folder.path()).unwrap();
}

#[test]
fn two_stores_can_t_have_one_folder() {
    let folder = tempfile::tempdir().unwrap();
    let store = denver(folder.path());
    let error = open(folder.path()).unwrap_err();
    assert!(matches!(error, OpenError::InUse { .. }), "{error:?}");

    // A snapshot that outlives its store doesn't keep the folder.
    let snapshot = store.snapshot().unwrap();
    drop(store);
    let store = open(folder.path()).unwrap();
    store.commit(&event(0, 10)).unwrap();
    drop(snapshot);
}

#[test]
fn a_second_start_leaves_a_running_compaction_alone() {
    let folder = tempfile::tempdir().unwrap();
    let store = denver(folder.path());
    let compacted = folder.path().join("fasti.renewed");
    std::fs::write(&compacted, "half of a copy").unwrap();
    assert!(matches!(open(folder.path()), Err(OpenError::InUse { .. })));
    assert!(compacted.exists());

    drop(store);
    open(folder.path()).unwrap();
    assert!(!compacted.exists());
}

#[test]
fn two_processes_can_t_have_one_folder() {
    const FOLDER: &str = "FASTI_TEST_FOLDER";
    if let Some(folder) = std::env::var_os(FOLDER) {
        // This is the other process.
        let error = open(Path::new(&folder)).unwrap_err();
        assert!(matches!(error, OpenError::InUse { .. }), "{error:?}");
        return;
    }
    let folder = tempfile::tempdir().unwrap();
    let store = denver(folder.path());
    let other = Command::new(std::env::current_exe().unwrap())
        .args(["--exact", "store::two_processes_can_t_have_one_folder"])
        .env(FOLDER, folder.path())
        .output()
        .unwrap();
    assert!(other.status.success(), "{}", String::from_utf8_lossy(&other.stderr));
    assert!(String::from_utf8_lossy(&other.stdout).contains("1 passed"));
    store.commit(&event(0, 10)).unwrap();
}

#[test]
fn a_damaged_file_is_refused_and_never_panics() {
    let folder = tempfile::tempdir().unwrap();
    let store = denver(folder.path());
    store.commit(&events(0..100, 200)).unwrap();
    let model = Model::of(&store).unwrap();
    drop(store);
    let file = folder.path().join("fasti.redb");
    let bytes = std::fs::read(&file).unwrap();
    let mut random = common::disk::Random(1);
    let (mut refused, mut found) = (0, 0);
    for _ in 0..300 {
        let mut damaged = bytes.clone();
        let at = random.below(bytes.len() as u64) as usize;
        // A bit, a sector, or all that comes after.
        match random.below(3) {
            0 => damaged[at] ^= 1 << random.below(8),
            1 => {
                let end = (at + 512).min(bytes.len());
                damaged[at..end].fill(random.below(256) as u8);
            }
            _ => damaged.truncate(at),
        }
        std::fs::write(&file, &damaged).unwrap();
        match open(folder.path()) {
            Ok(store) => match store.check() {
                // The damage was where nothing lay.
                Ok(()) => assert!(Model::of(&store).unwrap() == model),
                Err(error) => {
                    assert!(matches!(error, ReadError::Damaged { .. }), "{error:?}");
                    found += 1;
                }
            },
            Err(_) => refused += 1,
        }
    }
    assert!(refused > 50 && found > 30, "only {refused} and {found}");
}

#[test]
fn the_database_itself_can_be_read_by_other_tools() {
    let folder = tempfile::tempdir().unwrap();
    drop(denver(folder.path()));
    let database = Database::open(folder.path().join("fasti.redb")).unwrap();
    let txn = database.begin_read().unwrap();
    let meta = txn.open_table(META).unwrap();
    assert_eq!(meta.get("format").unwrap().unwrap().value(), FORMAT.to_be_bytes());
    assert!(meta.get("name").unwrap().unwrap().value().starts_with(b"Denver"));
}

#[cfg(unix)]
#[test]
fn only_its_owner_may_read_a_store() {
    use std::os::unix::fs::PermissionsExt as _;
    let folder = tempfile::tempdir().unwrap();
    drop(denver(folder.path()));
    let mode = std::fs::metadata(folder.path().join("fasti.redb")).unwrap().permissions().mode();
    assert_eq!(mode & 0o077, 0);
}

/// Readers and writers go on meanwhile; and nothing is left of what was deleted.
#[test]
fn a_store_goes_on_in_a_new_file_without_what_was_deleted() {
    const SECRET: &[u8] = b"nobody shall read this any more";
    let folder = tempfile::tempdir().unwrap();
    let store = denver(folder.path());
    let secret = |value: Option<&[u8]>| Write {
        table: Table::Views,
        key: b"secret".into(),
        value: value.map(Into::into),
    };
    store.commit(&[secret(Some(SECRET))]).unwrap();
    for number in 0..20 {
        store.commit(&events(number * 100..(number + 1) * 100, 400)).unwrap();
    }
    store.commit(&[secret(None)]).unwrap();
    let holds_secret = || {
        let files = std::fs::read_dir(folder.path()).unwrap();
        let mut files = files.map(|file| std::fs::read(file.unwrap().path()).unwrap());
        files.any(|bytes| bytes.windows(SECRET.len()).any(|it| it == SECRET))
    };
    assert!(holds_secret(), "this would show nothing");

    let (before, bytes) = (store.snapshot().unwrap(), store.bytes());
    let over = std::sync::atomic::AtomicBool::new(false);
    let mut written = 2000;
    std::thread::scope(|scope| {
        scope.spawn(|| {
            store.renew().unwrap();
            over.store(true, Relaxed);
        });
        while written < 2300 {
            store.commit(&events(written..written + 1, 400)).unwrap();
            store.set("number", &written.to_be_bytes()).unwrap();
            written += 1;
        }
        // Whoever reads the old file may go on.
        assert_eq!(before.get(Table::Changes, b"00001999").unwrap().unwrap().len(), 20);
        assert!(!over.load(Relaxed));
        drop(before);
    });
    assert!(!holds_secret());
    assert!(store.bytes() <= bytes, "{} of {bytes}", store.bytes());
    for _ in 0..2 {
        let model = Model::of(&store).unwrap();
        assert_eq!(model.count(Table::Entries) as u64, written);
        assert_eq!(store.setting("number").unwrap().unwrap(), (written - 1).to_be_bytes());
        store.reopen().unwrap();
    }
}

/// Whatever moment of a renewal that is: the next start finds one file, and in it all that was committed.
#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn a_process_that_is_killed_while_its_store_is_renewed_loses_nothing() {
    const FOLDER: &str = "FASTI_TEST_RENEWED";
    const NAME: &str = "store::a_process_that_is_killed_while_its_store_is_renewed_loses_nothing";
    let count = |store: &Store| Model::of(store).unwrap().count(Table::Entries) as u64;
    if let Some(folder) = std::env::var_os(FOLDER) {
        // This is the process.
        let store = open(Path::new(&folder)).unwrap();
        let first = count(&store);
        std::thread::scope(|scope| {
            scope.spawn(|| {
                loop {
                    store.renew().unwrap();
                    println!("renewed");
                }
            });
            for number in first..u64::MAX {
                store.commit(&event(number, 400)).unwrap();
                println!("committed {number}");
            }
        });
    }
    let folder = tempfile::tempdir().unwrap();
    denver(folder.path()).commit(&events(0..2000, 400)).unwrap();
    let mut committed = 1999;
    for round in 0..10 {
        let mut process = Command::new(std::env::current_exe().unwrap())
            .args(["--ignored", "--exact", NAME, "--nocapture"])
            .env(FOLDER, folder.path())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let mut out = BufReader::new(process.stdout.take().unwrap());
        let mut told = String::new();
        while !told.ends_with("renewed\n") {
            assert!(out.read_line(&mut told).unwrap() > 0, "{told}");
        }
        // In another part of the next renewal each time.
        std::thread::sleep(Duration::from_millis(17 * round));
        process.kill().unwrap();
        out.read_to_string(&mut told).unwrap();
        process.wait().unwrap();
        let mut last = told.lines().rev();
        let last = last.find_map(|line| line.strip_prefix("committed ")?.parse().ok());
        committed = last.unwrap_or(committed);

        let store = open(folder.path()).unwrap();
        store.check().unwrap();
        let held = count(&store);
        assert!((committed + 1..=committed + 2).contains(&held), "{held} after {committed}");
        committed = held - 1;
        drop(store);
        assert_eq!(std::fs::read_dir(folder.path()).unwrap().count(), 1);
    }
    assert!(committed > 2000, "{committed}");
}

#[test]
fn long_bodies_are_compressed_beside_those_of_format_10() {
    const YOUNG: TableDefinition<'_, &[u8], &[u8]> = TableDefinition::new("young");
    let folder = tempfile::tempdir().unwrap();
    drop(denver(folder.path()));
    let old = ["0001", "0002", "0003"].map(|key| row(Table::Young, key, 40_000));
    tamper(folder.path(), |txn| {
        txn.open_table(META).unwrap().insert("format", &10_u32.to_be_bytes()[..]).unwrap();
        for Write { key, value, .. } in &old {
            let value = value.as_deref().unwrap();
            let checksum = crc32fast::hash(&[key, value].concat()).to_be_bytes();
            txn.open_table(YOUNG)
                .unwrap()
                .insert(&key[..], &[value, &checksum].concat()[..])
                .unwrap();
        }
    });
    let mut model = Model::default();
    model.play(&Act::Commit(old.to_vec()));

    // Each row changes between the plain and the compressed form, or disappears.
    let commits = [
        vec![
            row(Table::Young, "0001", 30_000),
            row(Table::Young, "0004", 50_000),
            row(Table::Young, "0005", 10),
        ],
        vec![
            row(Table::Young, "0001", 10),
            gone(Table::Young, "0002"),
            row(Table::Young, "0005", 50_000),
        ],
        vec![row(Table::Young, "0003", 50_000), gone(Table::Young, "0004")],
    ];
    for writes in commits {
        open(folder.path()).unwrap().commit(&writes).unwrap();
        let store = open(folder.path()).unwrap();
        for write in &writes {
            assert_eq!(store.get(Table::Young, &write.key).unwrap(), write.value);
        }
        model.play(&Act::Commit(writes));
        assert!(Model::of(&store).unwrap() == model);
        store.check().unwrap();
    }
    tamper(folder.path(), |txn| {
        let stats = redb::ReadableTableMetadata::stats(&txn.open_table(YOUNG).unwrap()).unwrap();
        assert!(stats.stored_bytes() < 2000, "{stats:?}");
    });
}
