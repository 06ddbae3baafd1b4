//! Entries that a network might have, whoever wrote them, on top of whatever.

use std::collections::BTreeMap;

use fasti_base::ids::{EntryHash, Incarnation, LogId, NetworkId, OfficeId};
use fasti_replication::log::entry::{About, Body, Entry, Link, RULES, Run, Signature, Signer};
use fasti_replication::log::row::Row;
use fasti_replication::statement::Statement;

use super::World;

/// Some of its entries, by their places: a bit for each.
pub type Places = u128;

pub struct Written {
    pub run: Run,
    pub hash: EntryHash,
    /// All that is below it, and itself.
    pub under: Places,
}

pub struct History {
    network: NetworkId,
    pub entries: Vec<Written>,
    /// Of each log.
    last: BTreeMap<LogId, usize>,
    /// Under which those write who write now.
    pub incarnation: u64,
    /// Added to the number of what is edited next.
    pub off_by: i64,
}

fn unsigned() -> Signature {
    Signature::from_bytes(&[0; 64])
}

pub fn places(of: Places) -> impl DoubleEndedIterator<Item = usize> {
    (0..128).filter(move |at| of >> at & 1 == 1)
}

impl History {
    /// What an office holds.
    pub fn of(world: &World, office: OfficeId) -> Self {
        let mut history = Self {
            network: world.network,
            entries: Vec::new(),
            last: BTreeMap::new(),
            incarnation: 77,
            off_by: 0,
        };
        for Row { entry, signature, .. } in world.offices[&office].disk.rows() {
            let Entry { log, seq, prev, link } = entry;
            let signature = signature.unwrap_or_else(unsigned);
            history.add(Run { log, first: seq, prev, links: vec![link], signature });
        }
        history
    }

    fn add(&mut self, run: Run) {
        let (at, hash) = (self.entries.len(), run.hashes()[0]);
        let below = run.links[0].parents.iter().chain([&run.prev]);
        let below = below.filter_map(|hash| self.entries.iter().find(|it| it.hash == *hash));
        let under = below.fold(1 << at, |under, it| under | it.under);
        self.entries.push(Written { run, hash, under });
    }

    pub fn all(&self) -> Places {
        (1 << self.entries.len()) - 1
    }

    /// Writes what someone says who holds this, and what they wrote before.
    pub fn write(
        &mut self,
        author: &Signer,
        statement: &Statement,
        held: Places,
        time: i64,
    ) -> Run {
        let log = LogId { author: author.office(), incarnation: Incarnation(self.incarnation) };
        self.write_after(self.last.get(&log).copied(), author, statement, held, time)
    }

    /// The same, after this entry of theirs, whatever else they wrote after it.
    pub fn write_after(
        &mut self,
        before: Option<usize>,
        author: &Signer,
        statement: &Statement,
        held: Places,
        time: i64,
    ) -> Run {
        let log = LogId { author: author.office(), incarnation: Incarnation(self.incarnation) };
        let before = before.map(|at| &self.entries[at]);
        let held = places(held)
            .fold(before.map_or(0, |it| it.under), |held, at| held | self.entries[at].under);
        let is_head =
            |at: &usize| places(held).all(|it| it == *at || self.entries[it].under >> at & 1 == 0);
        let prev = before.map_or(EntryHash(self.network.0), |it| it.hash);
        let heads = places(held).filter(is_head).map(|at| self.entries[at].hash);
        let mut parents: Vec<EntryHash> = heads.filter(|hash| *hash != prev).collect();
        parents.sort();
        let (kind, body) = statement.encode();
        let about = statement.event().map(|uid| About::event(&self.network, uid));
        let about = about.unwrap_or_default();
        let counter = match statement {
            Statement::Edit(edit) => {
                let below = places(held).map(|at| &self.entries[at].run.links[0]);
                let highest = below.filter(|it| it.about == about).map(|it| it.counter).max();
                let next = highest.unwrap_or(0) as usize + edit.fields.len();
                (next as i64 + std::mem::take(&mut self.off_by)).max(0) as u32
            }
            _ => 0,
        };
        let body = Ok(Body { salt: [0; 16], person: "".into(), statement: body });
        let link = Link { rules: RULES, parents, time, kind, about, counter, body };
        let first = before.map_or(0, |it| it.run.first) + 1;
        let mut run = Run { log, first, prev, links: vec![link], signature: unsigned() };
        run.signature = author.sign(&run.hashes()[0].0);
        self.last.insert(log, self.entries.len());
        self.add(run.clone());
        run
    }
}
