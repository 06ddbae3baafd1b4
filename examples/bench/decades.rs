//! A calendar of ten years: ten offices that have edited 50,000 events over and over. What an edit takes on the disk, and
//! whether a node knows how old its calendar is.
//!
//! The entries are made here, as the offices would have made them, and taken by a core with a real disk; all that is measured
//! is a program on that folder, and a newcomer that joins it.

use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use fasti_base::ids::{EntryHash, Incarnation, LogId, NetworkId, OfficeId, TicketId};
use fasti_base::time::Now;
use fasti_core::{Config, Core, Effect, Input};
use fasti_events::event::{self, Leaf};
use fasti_model::command::Call;
use fasti_replication::gossip::message::Message;
use fasti_replication::log::entry::{About, Body, Link, RULES, Run, Signature, Signer, Verifier};
use fasti_replication::statement::{Admit, EventEdit, Invite, Role, Statement};
use fasti_store::{CACHE_BYTES, Store};
use fasti_tests::{Cluster, Fasti, Node};
use serde_json::{Value, json};

use crate::network::{memory, percentiles, round, wait_for_entries};

const EVENTS: u64 = 50_000;
const OFFICES: u8 = 10;
/// Entries that are taken together.
const BATCH: usize = 500;
const YEARS: i64 = 10;
const POLICIES: usize = 100;

pub(crate) fn measure(fasti: &Fasti, edits: u64) -> anyhow::Result<Value> {
    let mut young = of_age(fasti, 0)?;
    let mut old = of_age(fasti, edits)?;
    let bytes = |name: &str| old[name].as_f64().zip(young[name].as_f64());
    let (with, without) = bytes("disk_bytes").context("no size")?;
    old["bytes_of_an_edit"] = json!(((with - without) / edits as f64).round());
    young["edits"] = json!(0);
    old["edits"] = json!(edits);
    Ok(json!([young, old]))
}

fn of_age(fasti: &Fasti, edits: u64) -> anyhow::Result<Value> {
    let mut cluster = Cluster::found(fasti, "Core")?;
    cluster.nodes[0].stop()?;
    let began = Instant::now();
    let mut past = Past::of(cluster.nodes[0].dir())?;
    past.grow(edits)?;
    // As a node does now and then.
    past.store.renew()?;
    drop(past);
    eprintln!("{edits} edits were made in {:.0?}", began.elapsed());

    let node = &mut cluster.nodes[0];
    let began = Instant::now();
    node.start()?;
    let started = began.elapsed();
    let month = &day(0)?[..7];
    let range = format!("/v1/events?expand=true&from={month}-01&to={month}-28");
    let began = Instant::now();
    node.api().bytes(&range)?;
    let shown = began.elapsed();
    let mut times = Vec::new();
    for number in 0..500_u64 {
        let uid = uid(number.wrapping_mul(7919) % EVENTS);
        let began = Instant::now();
        node.api().send("PATCH", &format!("/v1/events/{uid}"), &json!({ "title": "Moved" }))?;
        times.push(began.elapsed());
    }
    let report = report(node)?;
    // Soon after its start it reads its whole file, and keeps of that what fits into its cache.
    std::thread::sleep(Duration::from_secs(20));
    let (now, peak) = memory(node)?;
    let disk_bytes = size(node)?;

    let mut newcomer = cluster.admit("Newcomer")?;
    let all = cluster.nodes[0].api().get("/v1/status")?["entries"].as_u64();
    let began = Instant::now();
    newcomer.start()?;
    let month = until(|| Ok(newcomer.api().bytes(&range)?.len() > 10_000))?;
    let month = month.map_or(Value::Null, |it| json!(round(it.as_secs_f64())));
    wait_for_entries(newcomer.api(), all.context("no count of entries")?)?;
    let joined = began.elapsed();
    let of_newcomer = memory(&newcomer)?;
    newcomer.stop()?;
    Ok(json!({
        "disk_bytes": disk_bytes,
        "start_seconds": round(started.as_secs_f64()),
        "first_month_ms": round(shown.as_secs_f64() * 1e3),
        "edits_ms": percentiles(&mut times),
        "report_ms": round(report.as_secs_f64() * 1e3),
        "rss_bytes": now,
        "peak_rss_bytes": peak,
        "newcomer_shows_month_after_seconds": month,
        "newcomer_holds_all_after_seconds": round(joined.as_secs_f64()),
        "newcomer_peak_rss_bytes": of_newcomer.1,
    }))
}

/// How long a report on policies as of a moment takes: what was there then is found among all entries.
fn report(node: &Node) -> anyhow::Result<Duration> {
    node.api().send("PUT", "/v1/four-eyes", &json!({ "on": false }))?;
    for number in 0..POLICIES {
        let payload = json!({ "policy_id": format!("P{number}"), "start_date": "2030-01-01" });
        node.api().send(
            "POST",
            "/v1/publish",
            &json!({ "type": "policy_start", "payload": payload }),
        )?;
        node.api().send("POST", &format!("/v1/policies/P{number}/approve"), &json!({}))?;
    }
    let began = Instant::now();
    let report = node.api().get(&format!("/v1/report?as_of={}", jiff::Timestamp::now()))?;
    anyhow::ensure!(report["policies"].as_array().map_or(0, Vec::len) == POLICIES, "{report}");
    Ok(began.elapsed())
}

fn until(mut is_so: impl FnMut() -> anyhow::Result<bool>) -> anyhow::Result<Option<Duration>> {
    let began = Instant::now();
    while !is_so()? {
        if began.elapsed() > Duration::from_secs(1800) {
            return Ok(None);
        }
        std::thread::sleep(Duration::from_millis(50));
    }
    Ok(Some(began.elapsed()))
}

/// What its folder takes on the disk.
fn size(node: &Node) -> anyhow::Result<u64> {
    use std::os::unix::fs::MetadataExt as _;
    let files = std::fs::read_dir(node.dir())?;
    files.map(|file| Ok(file?.metadata()?.blocks() * 512)).sum()
}

/// So many days ago.
fn day(ago: i64) -> anyhow::Result<String> {
    let now = jiff::Timestamp::now().as_second();
    Ok(jiff::Timestamp::from_second(now - ago * 86_400)?.to_string()[..10].to_owned())
}

fn uid(number: u64) -> String {
    format!("{number:08x}-5f0c-4d55-9e7a-{:012x}", number.wrapping_mul(0x9e37_79b9_7f4a) >> 1)
}

/// They are checked by whoever joins.
struct Trusting;

impl Verifier for Trusting {
    fn verify(&self, _: &OfficeId, _: &[u8; 32], _: &Signature) -> bool {
        true
    }
}

/// An office's log up to its last entry.
struct Author {
    signer: Signer,
    log: LogId,
    seq: u64,
    last: EntryHash,
}

/// A calendar while it is written.
struct Past {
    network: NetworkId,
    core: Core,
    store: Arc<Store>,
    now: Now,
    authors: Vec<Author>,
    /// What the next entry builds upon.
    heads: Vec<EntryHash>,
    /// The highest number of each event's operations.
    counters: Vec<u32>,
    runs: Vec<Run>,
    rng: u64,
}

impl Past {
    /// Of a folder in which an office was founded: it admits ten others.
    fn of(folder: &Path) -> anyhow::Result<Self> {
        let seed = std::fs::read_to_string(folder.join("office.key"))?;
        let seed: Vec<u8> = (0..64)
            .step_by(2)
            .map(|at| Ok(u8::from_str_radix(seed.get(at..at + 2).context("a short key")?, 16)?))
            .collect::<anyhow::Result<_>>()?;
        let signer = Signer::from_seed(seed.as_slice().try_into()?);
        let store = Arc::new(Store::open(folder, CACHE_BYTES)?);
        let network = store.meta().network;
        let wall = jiff::Timestamp::now().as_millisecond() - YEARS * 365 * 86_400_000;
        let now = Now { wall, ..Now::default() };
        let mut config = Config::new(network, signer, [7; 32]);
        config.verifier = Arc::new(Trusting);
        let core = Core::open(config, Arc::clone(&store) as Arc<_>, now)?;
        let mut past = Self {
            network,
            core,
            store,
            now,
            authors: Vec::new(),
            heads: Vec::new(),
            counters: vec![0; EVENTS as usize],
            runs: Vec::new(),
            rng: 0x2545_f491_4f6c_dd1d,
        };
        for number in 0..OFFICES {
            let (signer, ticket) =
                (Signer::from_seed(&[number + 1; 32]), Signer::from_seed(&[number + 101; 32]));
            let invite = Invite {
                ticket: TicketId(ticket.office().0),
                name: format!("Office {number}"),
                roles: vec![Role::Office],
                expires: i64::MAX,
            };
            let admit = Admit::new(&network, signer.office(), &ticket);
            past.core.handle(past.now, Input::Call(0, Call::new(invite)));
            past.core.handle(past.now, Input::Call(0, Call::new(admit)));
            past.step()?;
            let log = LogId { author: signer.office(), incarnation: Incarnation(1) };
            past.authors.push(Author { signer, log, seq: 0, last: EntryHash(network.0) });
        }
        let last = past.core.entries() as u32 - 1;
        past.heads = vec![fasti_replication::log::row(&*past.store, last)?.hash];
        past.core.handle(past.now, Input::Connected(past.authors[0].log.author));
        past.step()?;
        Ok(past)
    }

    /// Creates all events, and edits them.
    fn grow(&mut self, edits: u64) -> anyhow::Result<()> {
        (0..EVENTS).try_for_each(|at| self.create(at, edits))?;
        (0..edits).try_for_each(|_| self.edit(edits))?;
        self.pass()?;
        self.merge()
    }

    fn step(&mut self) -> anyhow::Result<()> {
        let store = &self.store;
        for effect in self.core.step(self.now).persist(|writes| store.commit(writes))? {
            match effect {
                Effect::Alarm(text) => anyhow::bail!(text),
                Effect::Reply(_, reply) => drop(reply?),
                _ => {}
            }
        }
        Ok(())
    }

    /// Waits until all events are what their edits make them.
    fn merge(&mut self) -> anyhow::Result<()> {
        let began = Instant::now();
        while self.core.next_due().0 <= self.now.monotonic {
            self.now.monotonic.0 += 1;
            self.core.handle(self.now, Input::Tick);
            self.step()?;
        }
        eprintln!("and merged in another {:.0?}", began.elapsed());
        Ok(())
    }

    fn below(&mut self, end: u64) -> u64 {
        self.rng ^= self.rng << 13;
        self.rng ^= self.rng >> 7;
        self.rng ^= self.rng << 17;
        self.rng % end
    }

    fn create(&mut self, number: u64, edits: u64) -> anyhow::Result<()> {
        // Some of it is this month's.
        let day = day(number as i64 % 3650)?;
        let event = json!({
            "@type": "Event",
            "title": format!("Regional committee {number}"),
            "start": format!("{day}T{:02}:00:00", 8 + number % 10),
            "duration": "PT1H30M",
            "timeZone": "America/Denver",
            "description": "Please bring the figures of the last quarter, and whatever the clubs have sent since.",
            "locations": { "1": { "@type": "Location", "name": format!("Building {}, room {}", number % 9, number % 40) } },
        });
        let event = event.as_object().context("no object")?.clone();
        let fields = event::flatten(&event.into_iter().collect())?;
        self.write(number, fields.into_iter().map(|it| (it.0, Some(it.1))).collect(), edits)
    }

    fn edit(&mut self, edits: u64) -> anyhow::Result<()> {
        // Few events are edited often, and most now and then.
        let number = match self.below(4) {
            0 => self.below(EVENTS / 50),
            _ => self.below(EVENTS),
        };
        let text = match self.below(3) {
            0 => ("title", format!("Regional committee {}, moved", self.below(1000))),
            1 => (
                "description",
                format!("Room {} is taken; see {}", self.below(40), self.below(100_000)),
            ),
            _ => (
                "start",
                format!(
                    "2026-{:02}-{:02}T{:02}:00:00",
                    self.below(12) + 1,
                    self.below(28) + 1,
                    self.below(24)
                ),
            ),
        };
        self.write(number, vec![(text.0.into(), Some(Leaf::Text(text.1)))], edits)
    }

    fn write(
        &mut self,
        number: u64,
        fields: Vec<(String, Option<Leaf>)>,
        edits: u64,
    ) -> anyhow::Result<()> {
        let uid = uid(number);
        let counter = self.counters[number as usize] + fields.len() as u32;
        self.counters[number as usize] = counter;
        let about = About::event(&self.network, &uid);
        let who = self.below(u64::from(OFFICES)) as usize;
        self.now.wall += YEARS * 365 * 86_400_000 / (EVENTS + edits + 1) as i64;
        self.append(who, &Statement::Edit(EventEdit { uid, fields }), about, counter)
    }

    fn append(
        &mut self,
        who: usize,
        statement: &Statement,
        about: About,
        counter: u32,
    ) -> anyhow::Result<()> {
        let (kind, statement) = statement.encode();
        let mut salt = [0; 16];
        salt[..8].copy_from_slice(&self.below(u64::MAX).to_be_bytes());
        salt[8..].copy_from_slice(&self.below(u64::MAX).to_be_bytes());
        let author = &mut self.authors[who];
        let mut parents = self.heads.clone();
        parents.retain(|head| *head != author.last);
        let body = Ok(Body { salt, person: "ann".into(), statement });
        let link = Link { rules: RULES, parents, time: self.now.wall, kind, about, counter, body };
        let (first, prev) = (author.seq + 1, author.last);
        let placeholder = Signature::from_bytes(&[0; 64]);
        let mut run =
            Run { log: author.log, first, prev, links: vec![link], signature: placeholder };
        let hash = run.hashes()[0];
        run.signature = author.signer.sign(&hash.0);
        (author.seq, author.last) = (first, hash);
        self.heads = vec![hash];
        self.runs.push(run);
        if self.runs.len() == BATCH { self.pass() } else { Ok(()) }
    }

    /// Hands over what was written.
    fn pass(&mut self) -> anyhow::Result<()> {
        if self.runs.is_empty() {
            return Ok(());
        }
        let frame = Message::Push(std::mem::take(&mut self.runs)).encode();
        // Peers are not to write faster than offices do.
        self.now.monotonic.0 += 60_000_000_000;
        let before = self.core.entries();
        self.core.handle(self.now, Input::Received(self.authors[0].log.author, frame));
        self.step()?;
        anyhow::ensure!(self.core.entries() > before, "the core took nothing");
        Ok(())
    }
}
