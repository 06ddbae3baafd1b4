//! Records this release's histories. The release script runs it.

use std::fs::File;
use std::io::Write as _;

use flate2::Compression;
use flate2::write::GzEncoder;

use super::{OBSERVER, Recording, directory, partitions, results};
use crate::histories::generator::{CURRENT_SEEDS, DRAFT_SEEDS};
use crate::histories::node::NEWEST_LEVEL;
use crate::histories::oracles::network_document::Served;
use crate::histories::step::Office;
use crate::histories::world::World;
use crate::histories::{history, run};

const RELEASE: &str = env!("CARGO_PKG_VERSION");
/// The lowest level at which this release's users can write.
const LOWEST_LEVEL: u16 = 5;
const HISTORIES_PER_LEVEL: u64 = 16;
/// Offices sign receipts within five seconds, and then the ones that join them.
const RECEIPT_SECONDS: u32 = 12;

#[test]
#[ignore = "writes to tests/releases; the release script runs it"]
fn record_this_release() {
    let mut recordings = Vec::new();
    for first in LOWEST_LEVEL..=NEWEST_LEVEL {
        for number in 0..HISTORIES_PER_LEVEL {
            // Half of the networks stay at their level. The others rise by one level, or through all.
            let last = match number % 4 {
                0 | 1 => first,
                2 => NEWEST_LEVEL.min(first + 1),
                _ => NEWEST_LEVEL,
            };
            let seed = u64::from(first) * 1000 + number;
            let kind = format!("levels {first} to {last}");
            recordings.push(record(&kind, seed, partitions::perform(seed, first..=last)));
        }
    }

    // The ordinary histories add calendars, imports, write-backs, rooms, restores and drafts.
    for seed in (CURRENT_SEEDS..CURRENT_SEEDS + 17).chain(DRAFT_SEEDS..DRAFT_SEEDS + 3) {
        recordings.push(record("all inputs", seed, run::world_after(&history(seed))));
    }

    let file = File::create(directory().join(format!("{RELEASE}.gz"))).unwrap();
    let mut gzip = GzEncoder::new(file, Compression::best());
    gzip.write_all(&postcard::to_vec(&recordings).unwrap()).unwrap();
    gzip.finish().unwrap();
}

fn record(kind: &str, seed: u64, mut world: World) -> Recording {
    world.recover();
    // Reading the document makes a simulated office ask for the receipts that its merges need.
    for _ in 0..2 {
        for office in [Office::Core, OBSERVER] {
            Served::read(&mut world, office);
        }
        world.wait(RECEIPT_SECONDS);
    }

    let results = results::read(&mut world).to_string();
    let mut bundles = vec![world.export_bundle(OBSERVER, None)];
    // A bundle of one policy omits the other bodies. One in five histories is enough for that.
    let has_policy = !world.find(OBSERVER.operator(), "/v1/policies/B").is_null();
    if has_policy && seed.is_multiple_of(5) {
        bundles.push(world.export_bundle(OBSERVER, Some("B")));
    }
    let name = format!("{RELEASE}, {kind}, seed {seed}");
    Recording { name, log: world.network.copy_log(OBSERVER), results, bundles }
}
