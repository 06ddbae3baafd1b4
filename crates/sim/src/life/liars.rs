//! The attacks of *liars*: malicious members. They run the real core with admitted keys, so they have what any member has.
//! They also send false offers and acknowledgments, garbage, replayed frames and floods. `forge` has the entries that they
//! sign, and `world::lies` their falsified responses.
//!
//! The main loop calls [`Life::lie`] at random intervals. `at` is the liar's index, and `to` its victim's. An offer of a
//! frontier makes its receiver fetch the entries that it lacks.

use fasti_base::ids::{Digest, EntryHash, Incarnation, LogId, OfficeId};
use fasti_replication::gossip::message::{Line, Message, Part};
use fasti_replication::log::entry::Run;
use fasti_replication::notice::{Acknowledgement, SignedNotice, Topic};

use crate::life::Life;
use crate::oracles::Broken;
use crate::world::links::Lane;
use crate::world::{Happening, MILLISECOND, World};

impl Life {
    /// A random liar attacks a peer. That continues after the other faults have ended, but without new entries, or the
    /// offices could never converge.
    pub(crate) fn lie(&mut self) -> Result<(), Broken> {
        let mean = self.world.scenario.faults.lie_every_ms * MILLISECOND;
        let next = self.world.rng.within([1, 2 * mean]);
        self.world.after(next, Happening::Lie);
        let liars: Vec<usize> = (0..self.world.offices.len())
            .filter(|at| !self.world.is_honest(*at) && self.world.offices[*at].core.is_some())
            .collect();
        let Some(at) = self.world.rng.pick(&liars).copied() else { return Ok(()) };
        self.world.stats.lies += 1;
        let mut honest_peers = self.world.linked_with(at);
        honest_peers.retain(|peer| self.world.is_honest(*peer));
        let to = self.world.rng.pick(&honest_peers).copied();

        match (self.world.rng.below(12), to) {
            (0..3, _) if self.world.injects_faults => self.forge_and_send(at),
            (3, Some(to)) => {
                self.world.flood(at, to);
                Ok(())
            }
            (4 | 5, Some(to)) => {
                let lines = 1 + self.world.rng.below(9) as usize;
                let offer = self.world.false_offer(at, lines);
                self.world.send_bytes(at, to, offer);
                Ok(())
            }
            (6 | 7, Some(to)) => {
                let notices = vec![self.world.false_acknowledgement(at)];
                let unlinked = self.world.false_links();
                self.world.send_bytes(at, to, Message::Notices { unlinked, notices }.encode());
                Ok(())
            }
            (8, Some(to)) => {
                let frame = self.world.garbage_frame(at);
                self.world.send_bytes(at, to, frame);
                Ok(())
            }
            (_, Some(to)) => {
                self.world.replay(at, to);
                Ok(())
            }
            _ => Ok(()),
        }
    }
}

impl World {
    fn send_bytes(&mut self, from: usize, to: usize, bytes: Vec<u8>) {
        let frame = self.frame(bytes);
        self.send(from, to, Lane::Sync, &frame);
    }

    /// Replays frames that the liar has seen, in any order, and some of them twice.
    fn replay(&mut self, at: usize, to: usize) {
        for _ in 0..1 + self.rng.below(4) {
            let heard = self.offices[at].lies.as_ref().map_or(0, |lies| lies.heard.len());
            let which = self.rng.below(heard as u64) as usize;
            let frame = self.offices[at].lies.as_ref().and_then(|lies| lies.heard.get(which));
            let Some(frame) = frame.cloned() else { return };
            for _ in 0..1 + self.rng.below(2) {
                self.send(at, to, Lane::Sync, &frame);
            }
        }
    }

    /// A frontier message that offers entries that do not exist.
    fn false_offer(&mut self, at: usize, lines: usize) -> Vec<u8> {
        let rng = &mut self.rng;
        let rows = &self.offices[at].disk.rows;
        let lines = (0..lines)
            .filter_map(|_| {
                let known = rng.pick(rows)?.entry.log;
                let author = known.author;
                let invented = LogId { author, incarnation: Incarnation(rng.roll()) };
                let log = if rng.chance(0.5) { known } else { invented };
                let seq = if rng.chance(0.2) { u64::MAX } else { 1 + rng.below(2_000) };
                Some(Line { log, seq, hash: EntryHash(rng.bytes()) })
            })
            .collect();
        let boot = rng.below(3);
        let ask = rng.chance(0.5);
        let entries = rng.below(100_000);
        let part = match rng.chance(0.2) {
            true => Part { at: rng.below(3) as u32, last: rng.chance(0.5) },
            false => Part::WHOLE,
        };
        Message::Frontier { boot, ask, entries, part, lines }.encode()
    }

    /// A signed claim to have another office's entries, or entries that do not exist.
    fn false_acknowledgement(&mut self, at: usize) -> SignedNotice {
        let other = self.some_office();
        let their_frontier = self.offices[other].core.as_mut().map(|core| core.frontier());
        let digest = their_frontier.unwrap_or_else(|| Digest(self.rng.bytes()));
        let rows = &self.offices[other].disk.rows;
        let mut heads: Vec<EntryHash> = match self.rng.below(3) {
            0 => rows.last().map(|row| row.hash).into_iter().collect(),
            1 => (0..3).filter_map(|_| Some(self.rng.pick(rows)?.hash)).collect(),
            _ => vec![EntryHash(self.rng.bytes())],
        };
        heads.sort();
        let acknowledgement = Acknowledgement {
            incarnation: Incarnation(1),
            seq: self.rng.below(999),
            understands: true,
            digest,
            heads,
        };

        // A notice replaces an earlier one only if its counter is higher.
        let wall = self.clocks(at).wall.unsigned_abs();
        let office = &mut self.offices[at];
        let counter = office.lies.as_mut().map_or(0, |lies| {
            lies.counter = (lies.counter + 1).max(wall);
            lies.counter
        });
        SignedNotice::new(&office.signer, Topic::Acknowledgement, counter, &acknowledgement)
    }

    /// Random offices, with which the liar claims to have no link.
    fn false_links(&mut self) -> Vec<OfficeId> {
        let Self { offices, rng, .. } = self;
        offices.iter().map(|office| office.id).filter(|_| rng.chance(0.3)).collect()
    }

    /// Sends a large amount of one kind of message.
    fn flood(&mut self, at: usize, to: usize) {
        self.note(at, "floods", &[], || format!("office {to}"));
        match self.rng.below(6) {
            0 => {
                let offer = self.false_offer(at, 2_000);
                self.send_bytes(at, to, offer);
            }
            // Requests for the whole history.
            1 => {
                let logs: Vec<_> =
                    self.offices[at].disk.rows.iter().map(|row| (row.entry.log, 1)).collect();
                for fetch in 0..20 {
                    let from = logs.clone();
                    let want = Message::Want { fetch, entries: u64::MAX, part: Part::WHOLE, from };
                    self.send_bytes(at, to, want.encode());
                }
            }
            2 => {
                let notices = (0..250).map(|_| self.false_acknowledgement(at)).collect();
                let unlinked = self.false_links();
                self.send_bytes(at, to, Message::Notices { unlinked, notices }.encode());
            }
            3 => {
                for _ in 0..50 {
                    let junk = (0..8).flat_map(|_| self.rng.bytes()).collect();
                    self.send_bytes(at, to, junk);
                }
            }
            4 => {
                for run in self.orphan_runs(at, 100) {
                    self.send_bytes(at, to, Message::Push(vec![run]).encode());
                }
            }
            _ if self.injects_faults => {
                let entries = 50 + self.rng.below(150) as usize;
                self.forge_many(at, to, entries);
            }
            _ => {}
        }
    }

    /// Runs of entries whose predecessors do not exist, so that they would wait forever.
    fn orphan_runs(&mut self, at: usize, count: usize) -> Vec<Run> {
        let author = self.offices[at].id;
        let rows = &self.offices[at].disk.rows;
        let Some(link) = self.rng.pick(rows).map(|row| row.entry.link.clone()) else {
            return Vec::new();
        };
        // Some are large, to reach the limit in bytes.
        let size = if self.rng.chance(0.1) { 100_000 } else { 0 };
        (0..count)
            .map(|_| {
                let log = LogId { author, incarnation: Incarnation(self.rng.roll()) };
                let mut link = link.clone();
                if let Ok(body) = &mut link.body {
                    body.statement.resize(body.statement.len().max(size), 0);
                }
                let prev = EntryHash(self.rng.bytes());
                let signer = &self.offices[at].signer;
                // A placeholder, until the run's hashes are known.
                let signature = signer.sign(&[0; 32]);
                let mut run = Run { log, first: 7, prev, links: vec![link], signature };
                if let Some(last) = run.hashes().last() {
                    run.signature = signer.sign(&last.0);
                }
                run
            })
            .collect()
    }
}
