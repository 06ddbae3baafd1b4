//! A member that lies: writes what an honest program would write, then changes it, and signs the result
//! with a key that everyone has admitted.

use fasti_base::ids::{EntryHash, LogId, NetworkId, OfficeId};
use fasti_core::Input;
use fasti_model::Version;
use fasti_replication::gossip::message::Message;
use fasti_replication::log;
use fasti_replication::log::entry::{About, Body, Entry, Link, Run, Signer};
use fasti_replication::log::row::{Rejection, Row, Verdict};
use fasti_replication::statement::{EDIT, EventEdit, RECEIPT, Statement};
use serde_json::{Value, json};

use super::World;

pub struct Mallory {
    pub id: OfficeId,
    signer: Signer,
    network: NetworkId,
    pub log: LogId,
    pub seq: u64,
    pub prev: EntryHash,
    /// What an honest program would write next.
    pub honest: Link,
}

impl Mallory {
    /// Takes over the third of three offices, after it has written an honest edit of `policy-A` that
    /// nobody has seen: with `prepare` first.
    pub fn in_world_of(world: &mut World, ids: &[OfficeId]) -> Self {
        let id = ids[2];
        world.patch(id, "policy-A", json!({"description": "seen by all"}));
        world.settle();
        for other in &ids[..2] {
            world.cut(id, *other);
        }
        world.patch(id, "policy-A", json!({"title": "Mallory's"}));
        let Row { entry, .. } = world.offices[&id].disk.rows().pop().unwrap();
        for other in &ids[..2] {
            world.input(*other, Input::Connected(id));
        }
        let signer = world.offices[&id].signer.clone();
        let Entry { log, seq, prev, link } = entry;
        let network = world.network;
        Self { id, signer, network, log, seq, prev, honest: link }
    }

    /// What was honestly edited.
    pub fn edit(&self) -> EventEdit {
        match Statement::of(&self.honest).unwrap() {
            Statement::Edit(edit) => edit,
            other => panic!("{other:?}"),
        }
    }

    /// The honest link with another edit in it.
    pub fn editing(&self, edit: EventEdit) -> Link {
        self.saying(&Statement::Edit(edit))
    }

    /// The honest link with another statement of the same kind, whatever it is.
    pub fn with_body(&self, statement: Vec<u8>) -> Link {
        let body = Body { statement, ..self.honest.body.clone().unwrap() };
        Link { body: Ok(body), ..self.honest.clone() }
    }

    /// The honest link with another statement in it, and the number that this needs.
    pub fn saying(&self, statement: &Statement) -> Link {
        let (kind, body) = statement.encode();
        let about = statement.event().map(|uid| About::event(&self.network, uid));
        let counter = match statement {
            Statement::Edit(edit) => self.honest.counter + (edit.fields.len() as u32).max(1) - 1,
            _ => 0,
        };
        Link { kind, about: about.unwrap_or_default(), counter, ..self.with_body(body) }
    }

    /// A properly signed run that goes on where the log is; each edit in it has a higher number than the one before.
    pub fn run(&self, mut links: Vec<Link>) -> Run {
        for (link, place) in links.iter_mut().filter(|it| it.kind == EDIT).zip(0..) {
            link.counter += place;
        }
        let signature = self.signer.sign(&[0; 32]);
        let mut run = Run { log: self.log, first: self.seq, prev: self.prev, links, signature };
        self.sign(&mut run);
        run
    }

    /// Signs whatever a run says now.
    pub fn sign(&self, run: &mut Run) {
        if let Some(last) = run.hashes().last() {
            run.signature = self.signer.sign(&last.0);
        }
    }

    /// Adds an entry to the log for good, and tells one office.
    pub fn write(&mut self, world: &mut World, to: OfficeId, link: Link) -> EntryHash {
        let (is_of_it, counter) = (link.about == self.honest.about, link.counter);
        let run = self.run(vec![link]);
        self.seq += 1;
        self.prev = run.hashes()[0];
        self.push(world, to, run);
        // What could have its number has it for itself, whether it counts or not.
        let disk = &world.offices[&to].disk.0;
        let mut rows =
            (0..log::count(&**disk).unwrap()).rev().map(|at| log::row(&**disk, at).unwrap());
        // The receiver may have written a receipt in the same step.
        let last =
            rows.find(|row| row.entry.log.author != to || row.entry.link.kind != RECEIPT).unwrap();
        assert_eq!(last.hash, self.prev);
        let is_numbered = last.verdict != Verdict::Rejected(Rejection::Misnumbered);
        if is_of_it && last.entry.link.kind == EDIT && is_numbered {
            self.honest.counter = counter + 1;
        }
        self.prev
    }

    /// Tells one office, whatever it is.
    pub fn push(&self, world: &mut World, to: OfficeId, run: Run) {
        world.input(to, Input::Received(self.id, Message::Push(vec![run]).encode()));
    }
}

/// Pseudo-random numbers from a seed: SplitMix64.
pub struct Rng(pub u64);

impl Rng {
    pub fn roll(&mut self, below: usize) -> usize {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut z = self.0;
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        ((z ^ (z >> 31)) % below as u64) as usize
    }

    /// Flips bits, overwrites, cuts or repeats.
    pub fn mutate(&mut self, bytes: &mut Vec<u8>) {
        for _ in 0..=self.roll(3) {
            let at = self.roll(bytes.len().max(1));
            match self.roll(5) {
                _ if bytes.is_empty() => bytes.push(self.roll(256) as u8),
                0 => bytes.truncate(at),
                1 => bytes[at] = self.roll(256) as u8,
                2 => bytes.insert(at, [0, 0x7f, 0x80, 0xff][self.roll(4)]),
                _ => bytes[at] ^= 1 << self.roll(8),
            }
        }
    }
}

/// Everything that two offices show: equal where they hold the same.
pub fn shown(world: &mut World, id: OfficeId) -> Value {
    let status = world.status(id);
    let query = fasti_model::command::EventsQuery {
        limit: 10_000,
        version: Version::Working,
        ..Default::default()
    };
    let (events, _) = world.ask(id, query).unwrap();
    let conflicts = world.conflicts(id);
    json!({ "frontier": status.frontier, "entries": status.entries, "rejected": status.rejected,
        "deferred": status.deferred, "events": events, "conflicts": conflicts })
}
