//! Damage is never silent, and a salvage reports every loss.
#![allow(clippy::unwrap_used)]

use std::collections::BTreeMap;
use std::fs;
use std::ops::Range;
use std::path::Path;

use fasti_base::disk::{Disk as _, Table};
use fasti_store::{CACHE_BYTES, CommitError, OpenError, Salvaged, Store};
use tempfile::{TempDir, tempdir};

use crate::common::damage::{KINDS, damage};
use crate::common::model::{Act, Model};
use crate::common::{event, events, gone, meta, row};

const DATABASE: &str = Store::FILES[0];
const JOURNAL: &str = Store::FILES[1];
const POSITION: &str = Store::FILES[2];

/// The files as a killed process would leave them.
fn copy(from: &Path) -> TempDir {
    let to = tempdir().unwrap();
    for name in Store::FILES.into_iter().filter(|name| from.join(name).exists()) {
        fs::copy(from.join(name), to.path().join(name)).unwrap();
    }
    to
}

fn edit(folder: &TempDir, name: &str, change: impl FnOnce(&mut Vec<u8>)) {
    let mut bytes = fs::read(folder.path().join(name)).unwrap();
    change(&mut bytes);
    fs::write(folder.path().join(name), bytes).unwrap();
}

fn salvage(folder: &TempDir) -> Option<Salvaged> {
    Store::salvage(folder.path(), &folder.path().join("salvage")).unwrap()
}

fn is_refused(folder: &TempDir) -> bool {
    matches!(Store::open(folder.path(), CACHE_BYTES), Err(OpenError::Damaged { .. }))
}

/// Checkpoints and journaled commits that overwrite and delete rows, so that an outdated page gives wrong answers.
fn acts(event_bytes: usize) -> Vec<Act> {
    let mut acts = Vec::new();
    for round in 0..4 {
        acts.push(Act::Bootstrap(&b"boston"[round..]));
        acts.push(Act::Commit(events(0..30, event_bytes + round)));
        for number in 0..8 {
            let [new, old] = [number, number + 2].map(|number| number.to_string());
            acts.push(Act::Commit(vec![
                row(Table::Own, &new, 900 * number + round),
                gone(Table::Own, &old),
            ]));
        }
    }
    acts
}

fn run(seeds: Range<u64>) {
    // Thirty such events are too large for the journal.
    let (folder, acts) = (tempdir().unwrap(), acts(1500));
    let store = Store::create(folder.path(), &meta(), &[], &[]).unwrap();
    let (mut model, mut history) = (Model::default(), Vec::new());
    for act in &acts {
        act.play_on(&store).unwrap();
        model.play(act);
        history.push((copy(folder.path()), model.clone()));
    }
    drop(store);
    history.push((folder, model));
    let mut outcomes = BTreeMap::<_, u64>::new();
    for seed in seeds {
        // Killed with a full journal, killed right after a checkpoint, and stopped.
        let cases = [(39, JOURNAL), (39, DATABASE), (31, DATABASE), (40, DATABASE)];
        let (moment, name) = cases[(seed / KINDS % 4) as usize];
        let (folder, expected) = (copy(history[moment].0.path()), &history[moment].1);
        let earlier = fs::read(history[moment - 1 - seed as usize % 13].0.path().join(name));
        let kind = damage(&folder.path().join(name), &earlier.unwrap(), seed);
        println!("seed {seed}: {kind} in {name} at {moment}");
        *outcomes.entry(judge(&folder, expected, &history)).or_default() += 1;
    }
    println!("{outcomes:?}");
    assert!(["harmless", "complete", "lossy"].iter().all(|name| outcomes.contains_key(name)));
}

fn judge(folder: &TempDir, expected: &Model, history: &[(TempDir, Model)]) -> &'static str {
    if let Ok(store) = Store::open(folder.path(), CACHE_BYTES)
        && store.check().is_ok()
    {
        assert!(Model::of(&store).unwrap() == *expected, "a silent loss");
        return "harmless";
    }
    let Some(salvaged) = salvage(folder) else { return "unreadable" };
    let found = Model::of(&salvaged.store).unwrap();
    if salvaged.is_complete() {
        assert!(found == *expected && *salvaged.store.meta() == meta(), "a silent loss");
        return "complete";
    }
    for (key, value) in &found.rows {
        let has = |model: &Model| model.rows.get(key) == Some(value);
        let is_older = salvaged.lost_commits && history.iter().any(|(_, model)| has(model));
        assert!(has(expected) || is_older, "a wrong row: {key:?}");
    }
    for (table, _) in expected.rows.keys().filter(|key| !found.rows.contains_key(key)) {
        assert!(salvaged.lost_commits || salvaged.damaged_tables.contains(table), "{table:?}");
    }
    assert!(
        found.bootstrap == expected.bootstrap || salvaged.lost_settings || salvaged.lost_commits
    );
    "lossy"
}

#[test]
fn seeded_damage_is_never_silent() {
    run(4 * KINDS..8 * KINDS);
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn seeded_damage_is_never_silent_with_many_seeds() {
    run(8 * KINDS..60 * KINDS);
}

#[test]
fn only_an_unacknowledged_last_record_is_discarded() {
    let folder = tempdir().unwrap();
    let store = Store::create(folder.path(), &meta(), &[], &[]).unwrap();
    (0..3).for_each(|number| store.commit(&event(number, 600)).unwrap());
    let (before, position) =
        (Model::of(&store).unwrap(), fs::read(folder.path().join(POSITION)).unwrap());
    store.commit(&event(3, 600)).unwrap();
    let torn = || {
        let torn = copy(folder.path());
        edit(&torn, JOURNAL, |bytes| bytes[3 * 4096 + 512..].fill(0));
        torn
    };
    assert!(is_refused(&torn()));
    let misdirected = copy(folder.path());
    edit(&misdirected, JOURNAL, |bytes| bytes.copy_within(4096..2 * 4096, 2 * 4096));
    assert!(is_refused(&misdirected));

    let interrupted = torn();
    fs::write(interrupted.path().join(POSITION), position).unwrap();
    let reopened = Store::open(interrupted.path(), CACHE_BYTES).unwrap();
    assert!(Model::of(&reopened).unwrap() == before);
    assert_eq!(reopened.condition().torn_records(), 1);

    // One interrupted write cannot explain two bad records, whatever the position was.
    let twice = torn();
    fs::remove_file(twice.path().join(POSITION)).unwrap();
    edit(&twice, JOURNAL, |bytes| bytes[2 * 4096 + 100] ^= 1);
    assert!(is_refused(&twice));
}

#[test]
fn a_damaged_checkpoint_is_not_rolled_back() {
    let folder = tempdir().unwrap();
    let store = Store::create(folder.path(), &meta(), &[("other", b"setting")], &[]).unwrap();
    store.set("bootstrap", b"acknowledged").unwrap();
    let crashed = copy(folder.path());
    edit(&crashed, DATABASE, |bytes| {
        let at = bytes.windows(12).position(|part| part == b"acknowledged").unwrap();
        bytes[at] ^= 4;
    });
    assert!(is_refused(&crashed));
    let salvaged = salvage(&crashed).unwrap();
    assert!(salvaged.is_complete() && salvaged.corrected_pages == 1);
    assert_eq!(salvaged.store.setting("bootstrap").unwrap().unwrap(), b"acknowledged");
}

#[test]
fn a_read_records_damage_and_a_salvage_keeps_the_rest_of_the_page() {
    let folder = tempdir().unwrap();
    let rows = ["first", "second", "third"].map(|key| row(Table::Own, key, 100));
    drop(Store::create(folder.path(), &meta(), &[], &rows).unwrap());
    edit(&folder, DATABASE, |bytes| {
        let at = bytes.windows(100).position(|part| Some(part) == rows[1].value.as_deref());
        bytes[at.unwrap()..][..8].fill(0);
    });
    let store = Store::open(folder.path(), CACHE_BYTES).unwrap();
    assert!(store.get(Table::Own, b"second").is_err() && store.condition().damage().is_some());
    assert!(store.renew().is_err());
    drop(store);
    let salvaged = salvage(&folder).unwrap();
    assert_eq!(salvaged.damaged_tables, [Table::Own].into());
    assert_eq!(Model::of(&salvaged.store).unwrap().count(Table::Own), 2);
}

#[test]
fn a_deleted_file_is_noticed() {
    for name in [DATABASE, JOURNAL] {
        let folder = tempdir().unwrap();
        let store = Store::create(folder.path(), &meta(), &[], &[]).unwrap();
        store.renew().unwrap();
        store.commit(&event(0, 10)).unwrap();
        assert!(!store.is_deleted());
        fs::remove_file(folder.path().join(name)).unwrap();
        assert!(matches!(store.set("users", b"{}"), Err(CommitError::Deleted)));
    }
}

/// The fixture has the files of a process that was killed after [`acts`]. `FASTI_RECORD_STORE=DIR` records them there.
#[test]
fn recorded_files_of_format_8_open_whole() {
    let mut fixtures = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/releases/format-8");
    if let Some(directory) = std::env::var_os("FASTI_RECORD_STORE") {
        fixtures = directory.into();
        let folder = tempdir().unwrap();
        let store = Store::create(folder.path(), &meta(), &[], &[]).unwrap();
        acts(500).iter().for_each(|act| act.play_on(&store).unwrap());
        for name in Store::FILES {
            let packed = zstd::encode_all(fs::File::open(folder.path().join(name)).unwrap(), 19);
            fs::write(fixtures.join(format!("{name}.zst")), packed.unwrap()).unwrap();
        }
    }
    let (folder, mut expected) = (tempdir().unwrap(), Model::default());
    for name in Store::FILES {
        let bytes = zstd::decode_all(fs::File::open(fixtures.join(format!("{name}.zst"))).unwrap());
        fs::write(folder.path().join(name), bytes.unwrap()).unwrap();
    }
    let emptied = copy(folder.path());
    edit(&emptied, JOURNAL, |bytes| bytes[4096..].fill(0));
    assert!(is_refused(&emptied));
    acts(500).iter().for_each(|act| expected.play(act));
    assert!(Model::of(&salvage(&folder).unwrap().store).unwrap() == expected);
    assert!(Model::of(&Store::open(folder.path(), CACHE_BYTES).unwrap()).unwrap() == expected);
}

/// A commit slot starts with redb's file format, and ends with its checksum.
#[test]
fn an_unknown_file_format_is_refused_and_a_damaged_format_byte_is_not() {
    let original = tempdir().unwrap();
    drop(Store::create(original.path(), &meta(), &[], &[]).unwrap());
    for (slot, is_sealed) in [(64, true), (192, true), (64, false), (192, false)] {
        let folder = copy(original.path());
        edit(&folder, DATABASE, |bytes| {
            bytes[slot] = 4;
            if is_sealed {
                let checksum = twox_hash::XxHash3_128::oneshot(&bytes[slot..slot + 112]);
                bytes[slot + 112..slot + 128].copy_from_slice(&checksum.to_le_bytes());
            }
        });
        match Store::salvage(folder.path(), &folder.path().join("salvage")) {
            Err(fasti_store::CreateError::Open(OpenError::Newer { .. })) => assert!(is_sealed),
            result => assert!(result.unwrap().is_some() && !is_sealed),
        }
    }
}
