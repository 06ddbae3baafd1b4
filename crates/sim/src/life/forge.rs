//! The entries that malicious members (liars) sign without their nodes: edits, removals and role changes. Each forged edit
//! has a marker in its title, by which the oracles find it.
//!
//! A liar has two extra logs. The open one builds on all that it has. The *backdated* one builds on an old entry, as if the
//! liar had not heard of its removal. An entry can also build on another liar's, to vouch for it. Liars send these entries
//! to their peers, and to other liars' nodes, which forward them.
//!
//! An `Incarnation` tells one author's logs apart. `at` is the liar's index in `World::offices`.

use std::rc::Rc;

use fasti_base::ids::{EntryHash, Incarnation, LogId};
use fasti_core::Input;
use fasti_events::event::Leaf;
use fasti_replication::gossip::message::Message;
use fasti_replication::log::bundle;
use fasti_replication::log::entry::{About, Body, Entry, Link, RULES};
use fasti_replication::log::row::{Row, Verdict};
use fasti_replication::statement::{EventEdit, Remove, Statement};

use crate::life::Life;
use crate::oracles::Broken;
use crate::oracles::stored_log::removal_targets;
use crate::world::World;
use crate::world::disk::StoredEntry;
use crate::world::lies::FORGED_PREFIX;
use crate::world::links::Lane;

/// The incarnations of a liar's two extra logs.
const OPEN: u64 = 1;
const BACKDATED: u64 = 2;

/// The number of latest entries that are sent with each new one. A peer that lacks more fetches them from others.
const RESENT: usize = 30;

const DAY_MS: i64 = 86_400_000;

impl Life {
    /// Forges an entry, and sends it to some peers.
    pub(crate) fn forge_and_send(&mut self, at: usize) -> Result<(), Broken> {
        let incarnation = if self.world.rng.chance(0.5) { OPEN } else { BACKDATED };
        let removes = self.world.offices[at].admin
            && self.removals < self.world.scenario.faults.removals_max
            && self.world.rng.chance(0.2);
        let statement = if removes {
            self.removals += 1;
            let target = self.world.some_office();
            Statement::Remove(Remove { office: self.world.offices[target].id })
        } else if self.world.scenario.faults.edits_members() && self.world.rng.chance(0.4) {
            self.forged_amendment(at)
        } else {
            self.world.forged_edit(at)
        };

        let Some(parents) = self.world.forged_parents(at, incarnation) else { return Ok(()) };
        self.world.forge(at, incarnation, statement, parents);
        let rows = self.world.latest_forged(at, incarnation, RESENT);
        let frame = Message::Push(bundle(rows)).encode();
        self.world.note(at, "forges", &frame, || format!("in its log {incarnation}"));

        // Liars' nodes receive it as if from one of their peers.
        let liars: Vec<usize> =
            (0..self.world.offices.len()).filter(|office| !self.world.is_honest(*office)).collect();
        for liar in liars {
            let carrier = self.world.linked_with(liar).first().copied();
            let Some(carrier) = carrier else { continue };
            if liar == at || self.world.rng.chance(0.5) {
                let id = self.world.offices[carrier].id;
                self.input(liar, Input::Received(id, frame.clone()))?;
            }
        }

        let frame = self.world.frame(frame);
        for to in self.world.linked_with(at) {
            if self.world.rng.chance(0.4) {
                self.world.send(at, to, Lane::Push, &frame);
            }
        }
        Ok(())
    }
}

impl World {
    /// Sends many small forged entries to one office at once.
    pub(crate) fn forge_many(&mut self, at: usize, to: usize, count: usize) {
        for _ in 0..count {
            let statement = self.forged_edit(at);
            // Only the first needs parents: the others follow it in the log.
            let new = self.latest_forged(at, OPEN, 1).is_empty();
            let parents = if new { self.forged_parents(at, OPEN) } else { Some(Vec::new()) };
            let Some(parents) = parents else { return };
            self.forge(at, OPEN, statement, parents);
        }
        let rows = self.latest_forged(at, OPEN, count + RESENT);
        let frame = self.frame(Message::Push(bundle(rows)).encode());
        self.send(at, to, Lane::Push, &frame);
    }

    /// The last entries of one of a liar's own logs.
    fn latest_forged(&self, at: usize, incarnation: u64, count: usize) -> Vec<Row> {
        let lies = self.offices[at].lies.as_ref();
        let rows = lies.and_then(|lies| lies.forged.get(&incarnation));
        rows.map_or(Vec::new(), |rows| rows[rows.len().saturating_sub(count)..].to_vec())
    }

    /// The parents for a forged entry. `None` if the liar has no suitable entry.
    fn forged_parents(&mut self, at: usize, incarnation: u64) -> Option<Vec<EntryHash>> {
        let other_liars: Vec<EntryHash> = (0..self.offices.len())
            .filter(|other| *other != at)
            .filter_map(|other| self.offices[other].lies.as_ref())
            .filter_map(|lies| Some(lies.forged.get(&BACKDATED)?.last()?.hash))
            .collect();
        let rows = &self.offices[at].disk.rows;
        let mut parents = match incarnation {
            OPEN => heads(rows),
            // A random entry from before any removal of the liar.
            _ => {
                let id = self.offices[at].id;
                let removes = |row: &Rc<StoredEntry>| {
                    removal_targets(std::slice::from_ref(row)).any(|office| office == id)
                };
                let before = rows.iter().take_while(|row| !removes(row)).count();
                let from = self.initial_entries.min(before);
                let old = self.rng.within([from.saturating_sub(1) as u64, before as u64 - 1]);
                rows.get(old as usize).map(|row| row.hash).into_iter().collect()
            }
        };

        if let Some(other) = self.rng.pick(&other_liars).copied()
            && self.rng.chance(0.3)
        {
            parents.push(other);
        }
        parents.sort();
        parents.dedup();
        (!parents.is_empty()).then_some(parents)
    }

    /// Adds an entry to one of a liar's own logs.
    fn forge(
        &mut self,
        at: usize,
        incarnation: u64,
        statement: Statement,
        mut parents: Vec<EntryHash>,
    ) {
        let wall = self.clocks(at).wall;
        let network = self.network;
        let number = self.forged;
        let Self { offices, entry_index, .. } = self;
        let office = &mut offices[at];
        let Some(lies) = &mut office.lies else { return };
        let rows = lies.forged.entry(incarnation).or_default();
        let prev = rows.last().map_or(EntryHash(network.0), |row| row.hash);
        let seq = rows.len() as u64 + 1;
        parents.retain(|hash| *hash != prev);
        let time = if incarnation == OPEN { wall } else { wall - DAY_MS };
        let (kind, encoded) = statement.encode();
        let log = LogId { author: office.id, incarnation: Incarnation(incarnation) };

        let mut about = About::NOTHING;
        let mut counter = 0;
        if let Statement::Edit(edit) = &statement {
            about = About::event(&network, &edit.uid);
            // The index lacks the forged edits that no office has stored yet.
            let highest = lies.numbers.entry(edit.uid.clone()).or_default();
            *highest = entry_index.highest_counter(&about, &parents).max(*highest);
            counter = next_counter(highest, edit, number);
        }

        let body = Ok(Body { salt: [0; 16], person: "".into(), statement: encoded });
        let link = Link { rules: RULES, parents, time, kind, about, counter, body };
        let entry = Entry { log, seq, prev, link };
        let hash = entry.hash();
        let signature = Some(office.signer.sign(&hash.0));
        rows.push(Row { hash, signature, verdict: Verdict::Accepted, entry });
    }

    /// A valid edit with a unique marker in its title.
    fn forged_edit(&mut self, at: usize) -> Statement {
        self.forged += 1;
        let title = format!("{FORGED_PREFIX}{}.", self.forged);
        let text = |text: &str| Some(Leaf::Text(text.to_owned()));
        let uid = match self.rng.chance(0.5) {
            true => format!("event-{}", self.rng.below(self.scenario.clients.events)),
            false => format!("liar-{at}"),
        };
        let fields = vec![
            ("@type".to_owned(), text("Event")),
            ("start".to_owned(), text("2024-04-01T09:00:00")),
            ("title".to_owned(), text(&title)),
        ];
        Statement::Edit(EventEdit { uid, fields })
    }
}

/// The operation counter for the forged edit with this serial number. A valid one also advances `highest`, the highest counter
/// of the event so far.
fn next_counter(highest: &mut u32, edit: &EventEdit, serial: u64) -> u32 {
    match serial % 8 {
        // Two in eight get an invalid counter: too high, or too low.
        0 => *highest + 50_000,
        1 => 1,
        gap => {
            *highest += edit.fields.len() as u32 + gap as u32;
            *highest
        }
    }
}

/// Entries that nothing else builds upon.
fn heads(rows: &[Rc<StoredEntry>]) -> Vec<EntryHash> {
    let mut heads: std::collections::BTreeSet<EntryHash> =
        rows.iter().map(|row| row.hash).collect();
    for row in rows {
        heads.remove(&row.entry.prev);
        for parent in &row.entry.link.parents {
            heads.remove(parent);
        }
    }
    heads.into_iter().collect()
}
