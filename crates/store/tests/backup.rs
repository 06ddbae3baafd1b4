//! Backups: all of a store is in one, and nothing that was damaged or cut short passes for one.
#![allow(clippy::unwrap_used)]

use std::io::{self, Read, Write as _};
use std::path::Path;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};

use common::model::{Act, Model};
use common::{event, events, meta, row};
use fasti_base::disk::{Table, Write};
use fasti_base::ids::OfficeId;
use fasti_model::systems::{Backlog, Secret, Subscription, SubscriptionId, Target};
use fasti_replication::log::entry::Signer;
use fasti_replication::notice::systems::Filter;
use fasti_store::{BackupError, CACHE_BYTES, Contents, Meta, RestoreError, Store, check, seal};

use crate::common;

const KEY: [u8; 32] = [3; 32];

fn denver() -> OfficeId {
    Signer::from_seed(&KEY).office()
}

fn subscription() -> Subscription {
    let target = Target { url: "https://crm.example/hook".into(), options: "{}".into() };
    Subscription {
        id: SubscriptionId(1),
        name: "CRM".into(),
        target,
        filter: Filter::default(),
        secrets: vec![Secret(vec![7; 32])],
        rotation_ends: 0,
        created: 1,
        since: 5,
        backlog: None,
        pause: None,
    }
}

/// A store with something of everything in it, and what a store that is made from its backup should hold.
fn furnished(folder: &Path) -> (Store, Model) {
    let meta = Meta { office: denver(), ..meta() };
    let settings = [("bootstrap", &b"lima"[..]), ("file", b"1:2")];
    let store = Store::create(folder, &meta, &settings, &[]).unwrap();
    let mut model = Model { bootstrap: Some(b"lima".to_vec()), ..Model::default() };
    let subscribed = |it: Subscription| {
        vec![Write { table: Table::Subscriptions, key: b"1".to_vec(), value: Some(it.encode()) }]
    };
    let kept = [
        // More than a block.
        Act::Commit(events(0..2500, 400)),
        Act::Commit(vec![row(Table::Meta, "last number", 8), row(Table::Notices, "lima", 100)]),
        Act::Commit(vec![row(Table::Conflicts, "monday title", 0), row(Table::Past, "1", 9)]),
    ];
    // What became of deliveries nobody knows, nor how far the log went.
    let own = ["incarnation", "numbering"].map(|name| row(Table::Meta, name, 8));
    let delivered = [Table::Owed, Table::Confirmed, Table::Agreed, Table::Watched, Table::Held];
    let left = [
        Act::Commit(own.to_vec()),
        Act::Commit(delivered.map(|table| row(table, "monday", 10)).to_vec()),
        Act::Commit(subscribed(subscription())),
    ];
    for act in kept.iter().chain(&left) {
        act.play_on(&store).unwrap();
    }
    kept.iter().for_each(|act| model.play(act));
    // All is told again.
    let backlog = Some(Backlog { after: String::new(), since: 5 });
    model.play(&Act::Commit(subscribed(Subscription { backlog, ..subscription() })));
    (store, model)
}

/// With the key, as `fasti backup` makes it.
fn backed_up(store: &Store) -> (Vec<u8>, Contents) {
    let mut open = Vec::new();
    let taken = store.snapshot().unwrap().back_up(&mut open, 17, "0.1.0", &["file"], &[]).unwrap();
    assert_eq!(check(&open[..]).unwrap(), taken);
    assert!(taken.key.is_none());
    let mut sealed = Vec::new();
    let contents = seal(&open[..], KEY, &mut sealed).unwrap();
    assert_eq!(contents.bytes, sealed.len() as u64);
    (sealed, contents)
}

#[test]
fn a_backup_has_all_but_what_belongs_to_the_machine() {
    let folder = tempfile::tempdir().unwrap();
    let (store, model) = furnished(&folder.path().join("old"));
    let (bytes, contents) = backed_up(&store);
    assert_eq!(check(&bytes[..]).unwrap(), contents);
    assert_eq!((contents.key, contents.head.time), (Some(KEY), 17));

    let new = folder.path().join("new");
    let (restored, read) = Store::restore(&new, &bytes[..]).unwrap();
    assert_eq!(read, contents);
    assert_eq!(restored.meta(), store.meta());
    assert!(Model::of(&restored).unwrap() == model);
    assert_eq!(restored.setting("file").unwrap(), None);
    drop(restored);
    let names = || std::fs::read_dir(folder.path()).unwrap().count();
    let before = names();
    let (tried, read) = Store::try_restore(folder.path(), &bytes[..]).unwrap();
    assert!(read == contents && Model::of(&tried).unwrap() == model && names() == before);
    assert!(Model::of(&Store::open(&new, CACHE_BYTES).unwrap()).unwrap() == model);
    assert!(matches!(Store::restore(&new, &bytes[..]), Err(RestoreError::Create(_))));
}

#[test]
fn a_backup_is_of_one_moment_and_blocks_no_writer() {
    let folder = tempfile::tempdir().unwrap();
    let (store, model) = furnished(&folder.path().join("old"));
    let mut written = Vec::new();
    let mut added = 2500;
    // Each time a piece of it is taken, something is committed.
    let sink = Meddling(|bytes: &[u8]| {
        written.extend_from_slice(bytes);
        store.commit(&event(added, 10))?;
        added += 1;
        Ok::<_, fasti_store::CommitError>(())
    });
    store.snapshot().unwrap().back_up(sink, 0, "", &["file"], &[]).unwrap();
    assert!(added > 2502, "{added}");
    let (restored, _) = Store::restore(&folder.path().join("new"), &written[..]).unwrap();
    assert!(Model::of(&restored).unwrap() == model);
}

struct Meddling<F>(F);

impl<E: std::error::Error + Send + Sync + 'static, F: FnMut(&[u8]) -> Result<(), E>> io::Write
    for Meddling<F>
{
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        (self.0)(bytes).map_err(io::Error::other)?;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[test]
fn whatever_is_cut_short_or_changed_is_refused() {
    let folder = tempfile::tempdir().unwrap();
    let store =
        Store::create(folder.path(), &Meta { office: denver(), ..meta() }, &[], &[]).unwrap();
    store.commit(&events(0..5, 20)).unwrap();
    let (good, _) = backed_up(&store);
    // Every length but the whole one: without its end nothing is a backup.
    for length in 0..good.len() {
        let error = check(&good[..length]).unwrap_err();
        assert!(matches!(error, BackupError::Short), "{length}: {error:?}");
    }
    // Every bit.
    for at in 0..good.len() * 8 {
        let mut bad = good.clone();
        bad[at / 8] ^= 1 << (at % 8);
        assert!(check(&bad[..]).is_err(), "bit {at}");
    }
    let longer = [&good[..], b"\n"].concat();
    assert!(matches!(check(&longer[..]), Err(BackupError::Unsound { .. })));
    // Whole blocks that go, or change places: each is sound by itself.
    let blocks = blocks_of(&good);
    assert!(blocks.len() >= 4, "a head, records, a key, an end");
    for gone in 1..blocks.len() {
        let without = [&blocks[..gone], &blocks[gone + 1..]].concat().concat();
        assert!(check(&without[..]).is_err(), "without block {gone}");
    }
}

/// The opening, and each block.
fn blocks_of(backup: &[u8]) -> Vec<&[u8]> {
    let (opening, mut rest) = backup.split_at(20);
    let mut blocks = vec![opening];
    while let Some(length) = rest.first_chunk() {
        let (block, after) = rest.split_at(36 + u32::from_be_bytes(*length) as usize);
        blocks.push(block);
        rest = after;
    }
    blocks
}

#[test]
fn what_is_no_backup_or_another_version_s_is_told_apart() {
    let told = |bytes: &[u8]| check(bytes).unwrap_err().to_string();
    assert!(told(b"a shopping list, and a long one").contains("not a Fasti backup"));
    assert!(told(b"fasti backup\0\0\0\x03\0\0\0\x04").contains("another version"));
    assert!(told(b"fasti backup\0\0\0\x02\0\0\0\x03").contains("another version"));
    // What says that it is large takes no more memory than the largest block.
    let huge = [&b"fasti backup\0\0\0\x02\0\0\0\x07"[..], &[0xff; 36]].concat();
    assert!(matches!(check(&huge[..]), Err(BackupError::Damaged { at: 20 })));
}

#[test]
fn the_key_of_another_office_is_not_put_into_a_backup() {
    let folder = tempfile::tempdir().unwrap();
    let (store, _) = furnished(folder.path());
    let mut open = Vec::new();
    store.snapshot().unwrap().back_up(&mut open, 0, "", &[], &[]).unwrap();
    let mut sealed = Vec::new();
    let error = seal(&open[..], [4; 32], &mut sealed).unwrap_err();
    assert!(matches!(error, BackupError::Unsound { .. }) && sealed.is_empty(), "{error:?}");
}

#[test]
fn ends_that_fail_are_told() {
    let folder = tempfile::tempdir().unwrap();
    let (store, _) = furnished(folder.path());
    let full = Meddling(|_: &[u8]| Err(io::Error::from(io::ErrorKind::StorageFull)));
    let error = store.snapshot().unwrap().back_up(full, 0, "", &[], &[]).unwrap_err();
    assert!(matches!(error, BackupError::Write(_)), "{error:?}");
    let (bytes, _) = backed_up(&store);
    let error = check(bytes[..100].chain(Broken)).unwrap_err();
    assert!(matches!(error, BackupError::Read(_)), "{error:?}");
    // A store that is closed meanwhile.
    let snapshot = store.snapshot().unwrap();
    let mut store = Some(store);
    let closing = Meddling(|_: &[u8]| {
        store.take();
        io::sink().write_all(&[])
    });
    let error = snapshot.back_up(closing, 0, "", &[], &[]).unwrap_err();
    assert!(matches!(error, BackupError::Store(_) | BackupError::Row(_)), "{error:?}");
}

struct Broken;

impl Read for Broken {
    fn read(&mut self, _: &mut [u8]) -> io::Result<usize> {
        Err(io::Error::other("the line is cut"))
    }
}

#[test]
fn a_file_copied_during_writes_is_refused_or_whole() {
    let folder = tempfile::tempdir().unwrap();
    let store =
        Store::create(folder.path(), &Meta { office: denver(), ..meta() }, &[], &[]).unwrap();
    let (stop, durable) = (AtomicBool::new(false), AtomicU64::new(0));
    let (mut refused, mut whole) = (0, 0);
    std::thread::scope(|scope| {
        scope.spawn(|| {
            for at in 0.. {
                if stop.load(Relaxed) {
                    break;
                }
                store.commit(&event(at, at as usize % 3000)).unwrap();
                // A setting causes a checkpoint, which changes the database file.
                if at % 2 == 0 {
                    store.set("bootstrap", b"lima").unwrap();
                }
                durable.store(at + 1, Relaxed);
            }
        });
        while durable.load(Relaxed) < 200 {
            std::hint::spin_loop();
        }
        for attempt in 0..90_u64 {
            let before = durable.load(Relaxed);
            let copy = tempfile::tempdir().unwrap();
            // Much is written while half of it is copied: so it is torn, however fast the machine.
            copy_slowly(folder.path(), copy.path(), attempt % 3, || {
                let now = durable.load(Relaxed);
                while durable.load(Relaxed) < now + 20 {
                    std::hint::spin_loop();
                }
            });
            match Store::open(copy.path(), CACHE_BYTES) {
                Ok(copy) => {
                    whole += 1;
                    let held = Model::of(&copy).unwrap().count(Table::Entries) as u64;
                    // The transaction before the last one may be what can be read.
                    assert!(held + 1 >= before, "{held} of {before}");
                    copy.snapshot().unwrap().back_up(io::sink(), 0, "", &[], &[]).unwrap();
                }
                Err(error) => {
                    refused += 1;
                    let told = error.to_string();
                    assert!(told.contains("restore the data directory from a backup"), "{told}");
                }
            }
        }
        stop.store(true, Relaxed);
    });
    println!("{whole} copies could be opened, {refused} were refused");
    assert!(refused > 0, "no copy was torn");
}

/// As a program would that takes its time, in pieces from the beginning on, or the other way round.
fn copy_slowly(from: &Path, to: &Path, order: u64, halfway: impl Fn()) {
    use std::os::unix::fs::FileExt as _;
    std::fs::copy(from.join("fasti.journal"), to.join("fasti.journal")).unwrap();
    let source = std::fs::File::open(from.join("fasti.redb")).unwrap();
    let copy = std::fs::File::create(to.join("fasti.redb")).unwrap();
    let length = source.metadata().unwrap().len();
    let piece = 4096 << (order * 4);
    let mut places: Vec<u64> = (0..length).step_by(piece as usize).collect();
    if order == 1 {
        places.reverse();
    }
    let mut bytes = vec![0; piece as usize];
    let half = places.len() / 2;
    for (at, place) in places.into_iter().enumerate() {
        if at == half {
            halfway();
        }
        let read = source.read_at(&mut bytes, place).unwrap();
        copy.write_all_at(&bytes[..read], place).unwrap();
    }
}
