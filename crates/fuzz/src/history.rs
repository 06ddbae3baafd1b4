//! Builds histories that members could sign. The entries are correctly hashed, chained and signed, but can have any parents
//! and any content.
//!
//! A [`Link`] is an entry's content and parents. A [`Run`] is a signed sequence of them in one log.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::ids::{EntryHash, Incarnation, LogId, NetworkId};
use fasti_replication::log::entry::{About, Body, Link, RULES, Run};
use fasti_replication::log::row::Row;
use fasti_replication::statement::Statement;

use crate::network::{office, signer};

/// An entry's place in the history.
struct Known {
    /// Its parents, and its predecessor in its log.
    below: Vec<EntryHash>,
    about: About,
    counter: u32,
}

/// All entries that were built, whichever nodes have them.
pub(crate) struct History {
    network: NetworkId,
    known: Vec<EntryHash>,
    entries: BTreeMap<EntryHash, Known>,
    /// Each log's latest history.
    logs: BTreeMap<LogId, Vec<EntryHash>>,
}

impl History {
    pub(crate) fn of(network: NetworkId, rows: &[Row]) -> Self {
        let mut history =
            Self { network, known: Vec::new(), entries: BTreeMap::new(), logs: BTreeMap::new() };
        for row in rows {
            history.note(row.entry.log, row.hash, row.entry.prev, &row.entry.link);
        }
        history
    }

    fn note(&mut self, log: LogId, hash: EntryHash, prev: EntryHash, link: &Link) {
        let below = link.parents.iter().copied().chain([prev]).collect();
        self.entries.insert(hash, Known { below, about: link.about, counter: link.counter });
        self.known.push(hash);
        self.logs.entry(log).or_default().push(hash);
    }

    /// An entry, counted from the latest.
    pub(crate) fn known(&self, back: usize) -> EntryHash {
        self.known[self.known.len() - 1 - back % self.known.len()]
    }

    /// A link with this statement. An edit's counter is only its number of operations, until [`History::run`] adds the
    /// ancestors' highest one.
    pub(crate) fn link(&self, statement: &Statement, parents: Vec<EntryHash>, time: i64) -> Link {
        let (kind, encoded) = statement.encode();
        let about =
            statement.event().map(|uid| About::event(&self.network, uid)).unwrap_or_default();
        let counter = match statement {
            Statement::Edit(edit) => edit.fields.len() as u32,
            _ => 0,
        };
        let body = Ok(Body { salt: [0; 16], person: "".into(), statement: encoded });
        Link { rules: RULES, parents, time, kind, about, counter, body }
    }

    /// The highest counter of an event's edits among these entries and their ancestors, assuming that all are valid.
    fn highest_under(&self, about: About, below: Vec<EntryHash>) -> u32 {
        let mut highest = 0;
        let mut seen = BTreeSet::new();
        let mut walk = below;
        while let Some(hash) = walk.pop() {
            if seen.insert(hash)
                && let Some(known) = self.entries.get(&hash)
            {
                if known.about == about {
                    highest = known.counter.max(highest);
                }
                walk.extend(&known.below);
            }
        }
        highest
    }

    /// A signed run that continues an author's log. With `back` above 0, it forks the log that many entries before its end.
    pub(crate) fn run(&self, author: u8, incarnation: u64, back: usize, mut link: Link) -> Run {
        let log = LogId { author: office(author), incarnation: Incarnation(incarnation) };
        let held = self.logs.get(&log).map_or(&[][..], Vec::as_slice);
        let held = &held[..held.len().saturating_sub(back)];
        let prev = held.last().copied().unwrap_or(EntryHash(self.network.0));
        if link.counter > 0 {
            let below = link.parents.iter().copied().chain([prev]).collect();
            link.counter = link.counter.wrapping_add(self.highest_under(link.about, below));
        }
        let signature = signer(author).sign(&[0; 32]);
        let first = held.len() as u64 + 1;
        let mut run = Run { log, first, prev, links: vec![link], signature };
        sign(&mut run, author);
        run
    }

    /// Records a run, so that later entries can build on it.
    pub(crate) fn add(&mut self, run: &Run) {
        let log = self.logs.entry(run.log).or_default();
        log.truncate(usize::try_from(run.first).unwrap_or(usize::MAX).saturating_sub(1));
        let mut prev = run.prev;
        for (hash, link) in run.hashes().into_iter().zip(&run.links) {
            self.note(run.log, hash, prev, link);
            prev = hash;
        }
    }
}

/// Signs a run's current content.
pub(crate) fn sign(run: &mut Run, author: u8) {
    if let Some(last) = run.hashes().last() {
        run.signature = signer(author).sign(&last.0);
    }
}
