//! What the core's rows cost on this machine's disk: storing events, reading them meanwhile, and opening all again.
//!
//! ```text
//! cargo run --release -p fasti-store --example disk_cost [events] [folder]
//! ```

use std::fs::File;
use std::io::Write as _;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::{Duration, Instant};

use fasti_base::disk::Disk;
use fasti_base::error::Condition;
use fasti_base::time::Now;
use fasti_core::{Config, Core, Input};
use fasti_model::command::{Call, Command, Put};
use fasti_query::Reader;
use fasti_replication::log::entry::Signer;
use fasti_store::{CACHE_BYTES, CommitError, Meta, Store};
use serde_json::json;

/// Events that share a step, as when a calendar is imported.
const BATCH: u64 = 1000;

const NOW: Now = Now { monotonic: fasti_base::time::Instant(0), wall: 1_711_929_600_000 };

type Failed = Box<dyn std::error::Error>;

fn main() -> Result<(), Failed> {
    let mut arguments = std::env::args().skip(1);
    let events: u64 = arguments.next().map_or(Ok(50_000), |text| text.parse())?;
    let parent = arguments.next().map_or_else(std::env::temp_dir, Into::into);
    println!("one write of 4 KiB and its sync: {:.1?}", bare_sync(&parent)?);

    let folder = tempfile::tempdir_in(&parent)?;
    let signer = Signer::from_seed(&[1; 32]);
    let (network, first) = fasti_write::found(&signer, "Denver", [1; 16], NOW.wall)?;
    let meta = Meta { network, office: signer.office(), name: "Denver".into() };
    let store = Arc::new(Store::create(folder.path(), &meta, &[], &first)?);
    let config = || Config::new(network, signer.clone(), [1; 32]);
    let mut core = Core::open(config(), Arc::clone(&store) as Arc<dyn Disk>, NOW)?;

    let mut batches = Measured::default();
    for first in (0..events).step_by(BATCH as usize) {
        batches.add(step(&mut core, &store, first..(first + BATCH).min(events))?);
    }
    println!("{events} events by {BATCH}: {batches}");

    // One event after the other, and somebody who reads meanwhile.
    let done = AtomicBool::new(false);
    let (singles, reads) = std::thread::scope(|scope| {
        let reading = scope.spawn(|| read_until(&done, &store, events));
        let mut singles = Measured::default();
        for next in events..events + 1000 {
            match step(&mut core, &store, next..next + 1) {
                Ok(cost) => singles.add(cost),
                Err(error) => return Err(error),
            }
        }
        done.store(true, Relaxed);
        let reads = reading.join().map_err(|_| "reading failed")?;
        Ok::<_, Failed>((singles, reads))
    })?;
    println!("1000 events by 1: {singles}\n    meanwhile {reads:.0} events read a second");
    println!("    alone {:.0}", {
        let done = AtomicBool::new(false);
        std::thread::scope(|scope| {
            let reading = scope.spawn(|| read_until(&done, &store, events));
            std::thread::sleep(Duration::from_secs(1));
            done.store(true, Relaxed);
            reading.join().unwrap_or_default()
        })
    });

    let start = Instant::now();
    let backup = store.snapshot()?.back_up(std::io::sink(), 0, "", &[], &[])?;
    println!("backup of {} kB in {:.1?}", backup.bytes / 1000, start.elapsed());
    drop((core, store));

    let file = std::fs::metadata(folder.path().join("fasti.redb"))?.len();
    let start = Instant::now();
    let store = Store::open(folder.path(), CACHE_BYTES)?;
    print!("file of {} kB: opened and checked in {:.1?}", file / 1000, start.elapsed());
    let start = Instant::now();
    let core = Core::open(config(), Arc::new(store), NOW)?;
    println!(", the core with {} entries in {:.1?}", core.entries(), start.elapsed());
    Ok(())
}

/// What a step took.
struct Cost {
    core: Duration,
    commit: Duration,
    rows: usize,
    bytes: usize,
}

#[derive(Default)]
struct Measured(Vec<Cost>);

impl Measured {
    fn add(&mut self, cost: Cost) {
        self.0.push(cost);
    }
}

impl std::fmt::Display for Measured {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let count = self.0.len().max(1);
        let mut commits: Vec<_> = self.0.iter().map(|it| it.commit).collect();
        commits.sort();
        write!(
            f,
            "core {:.1?} a step, commit {:.1?} in the middle and {:.1?} at most, of {} rows and {} kB",
            self.0.iter().map(|it| it.core).sum::<Duration>() / count as u32,
            commits.get(count / 2).copied().unwrap_or_default(),
            commits.last().copied().unwrap_or_default(),
            self.0.iter().map(|it| it.rows).sum::<usize>() / count,
            self.0.iter().map(|it| it.bytes).sum::<usize>() / count / 1000,
        )
    }
}

/// Makes these events in one step.
fn step(core: &mut Core, store: &Store, numbers: std::ops::Range<u64>) -> Result<Cost, Failed> {
    let mut cost = Cost { core: Duration::ZERO, commit: Duration::ZERO, rows: 0, bytes: 0 };
    let start = Instant::now();
    for number in numbers {
        let put = Command::Put(Put {
            uid: uid(number),
            event: event(number),
            condition: Condition::Always,
        });
        core.handle(NOW, Input::Call(number, Call::new(put)));
    }
    let step = core.step(NOW);
    cost.core = start.elapsed();
    step.persist(|writes| {
        let size =
            |it: &fasti_base::disk::Write| it.key.len() + it.value.as_ref().map_or(0, Vec::len);
        (cost.rows, cost.bytes) = (writes.len(), writes.iter().map(size).sum());
        let start = Instant::now();
        store.commit(writes)?;
        cost.commit = start.elapsed();
        Ok::<_, CommitError>(())
    })?;
    Ok(cost)
}

fn uid(number: u64) -> String {
    format!("{:016x}@denver.example", number.wrapping_mul(0x9e37_79b9_7f4a_7c15))
}

fn event(number: u64) -> serde_json::Map<String, serde_json::Value> {
    let (month, day, hour) = (number % 12 + 1, number / 12 % 28 + 1, number / 336 % 24);
    let event = json!({
        "@type": "Event",
        "title": format!("Meeting {number} of the youth sports board"),
        "description": "Agenda: the budget of the next season, the new hall, and whoever brings more.",
        "start": format!("2024-{month:02}-{day:02}T{hour:02}:30:00"),
        "timeZone": "America/Denver",
        "duration": "PT1H30M",
        "priority": number % 9,
        "keywords": { "sports": true },
        "locations": { "1": { "@type": "Location", "name": format!("Hall {}", number % 40) } },
    });
    event.as_object().cloned().unwrap_or_default()
}

/// Events by uid, each from the state that is the latest then, a second.
fn read_until(done: &AtomicBool, store: &Store, events: u64) -> f64 {
    let (start, mut read) = (Instant::now(), 0_u64);
    while !done.load(Relaxed) {
        let number = read.wrapping_mul(0x9e37_79b9) % events;
        assert!(matches!(Reader::office(store).event(&uid(number)), Ok(Some(_))), "{number}");
        read += 1;
    }
    read as f64 / start.elapsed().as_secs_f64()
}

fn bare_sync(folder: &std::path::Path) -> std::io::Result<Duration> {
    const TIMES: u32 = 200;
    let mut file: File = tempfile::tempfile_in(folder)?;
    file.write_all(&vec![0; 4096 * TIMES as usize])?;
    file.sync_all()?;
    std::io::Seek::rewind(&mut file)?;
    let start = Instant::now();
    for _ in 0..TIMES {
        file.write_all(&[1; 4096])?;
        file.sync_data()?;
    }
    Ok(start.elapsed() / TIMES)
}
