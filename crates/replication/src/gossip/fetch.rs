//! Fetches all missing entries from one peer, so that the result is causally closed and no entry is sent twice.

use std::collections::BTreeMap;

use fasti_base::ids::{LogId, OfficeId};
use fasti_base::time::{Now, SECOND};

use super::{Due, Fetch, Gossip};
use crate::gossip::message::{Message, Part};
use crate::log::entry::{Bundle, Run};
use crate::log::graph::Line;
use crate::replica::{Refused, Replica, StateMachine};

/// A fetch fails after this time without new entries.
const FETCH_PATIENCE: u64 = 10 * SECOND;
/// The longest fetch. Other peers are then asked for the rest. Otherwise a malicious peer could block them forever by
/// sending one entry at a time.
const FETCH_LASTS: u64 = 30 * SECOND;
/// The base of the backoff after a failed fetch. It doubles with each failure, from 1 to 32 seconds.
const FETCH_PAUSE: u64 = SECOND / 2;

impl Gossip {
    pub(super) fn offered(
        &mut self,
        replica: &Replica,
        now: Now,
        from: OfficeId,
        entries: u64,
        part: Part,
        lines: Vec<Line>,
    ) {
        let Some(peer) = self.peers.get_mut(&from) else { return };
        peer.offered_at = entries;
        if peer.offers.add(part, lines.into_iter().filter(|line| lacks(replica, line))) {
            let own = replica.office();
            self.heard_of_ourselves |= peer.offers.list.iter().all(|line| line.log.author != own);
            self.fetch_next(replica, now);
        }
    }

    /// Starts a fetch from a peer that offers missing entries, unless one is running.
    pub(super) fn fetch_next(&mut self, replica: &Replica, now: Now) {
        if self.fetch.is_some() {
            return;
        }
        for peer in self.peers.values_mut() {
            peer.offers.list.retain(|line| lacks(replica, line));
        }
        // Among the peers with the fewest failures, the largest offer gains the most from one fetch.
        let best = self
            .peers
            .iter()
            .filter(|(_, peer)| peer.offers_some() && peer.pause <= now.monotonic)
            .max_by_key(|(_, peer)| {
                // A peer may claim any numbers.
                let lacking =
                    |line: &Line| line.seq.saturating_sub(replica.graph().length(&line.log));
                let offered = peer.offers.list.iter().map(lacking).fold(0, u64::saturating_add);
                (std::cmp::Reverse(peer.failures), offered)
            })
            .map(|(office, _)| *office);
        let Some(from) = best else { return };
        if self.looks_first(replica, now, from) {
            return;
        }
        let Some(peer) = self.peers.get_mut(&from) else { return };
        let mut wanted: BTreeMap<LogId, u64> = BTreeMap::new();
        for line in &peer.offers.list {
            let from = if peer.strays.contains(&line.log) {
                1
            } else if let Some(fork) = replica.graph().first_fork(&line.log) {
                fork
            } else if line.seq <= replica.graph().length(&line.log) {
                // Another history, whose fork point is unknown until its entries arrive.
                1
            } else {
                replica.graph().length(&line.log) + 1
            };
            wanted.entry(line.log).and_modify(|least| *least = from.min(*least)).or_insert(from);
        }
        let wanted: Vec<_> = wanted.into_iter().collect();
        self.fetches = self.fetches.wrapping_add(1);
        let number = self.fetches;
        let deadline = now.monotonic.after(FETCH_PATIENCE);
        let end = now.monotonic.after(FETCH_LASTS);
        self.fetch = Some(Fetch { from, number, deadline, end });
        let entries = peer.offered_at;
        let parts = Part::cut(&wanted).map(|(part, from)| Message::Want {
            fetch: number,
            entries,
            part,
            from,
        });
        self.send_all(from, parts);
    }

    pub(super) fn chunk(
        &mut self,
        replica: &mut Replica,
        state: &mut dyn StateMachine,
        now: Now,
        from: OfficeId,
        (number, last): (u32, bool),
        bundle: Bundle,
    ) {
        let ours =
            self.fetch.as_ref().is_some_and(|fetch| fetch.from == from && fetch.number == number);
        if !ours {
            // It belongs to an abandoned fetch, but may still be useful.
            self.take(replica, state, now, from, bundle);
            return;
        }
        // A newcomer needs the whole history, so no rate limit applies. A malicious peer can make it store as much
        // again, but other peers get a turn after each fetch, and their next one delivers the admission.
        let is_newcomer = replica.is_newcomer();
        if !is_newcomer && !self.affords(replica, now, from) {
            self.fetch_failed(replica, now, from);
            return;
        }
        match replica.accept(state, &bundle) {
            Ok(taken) => {
                if !taken.is_empty() {
                    if !is_newcomer {
                        self.charge(now, from, &taken);
                    }
                    for (from, bundle) in self.woken(&bundle) {
                        self.take(replica, state, now, from, bundle);
                    }
                    if let Some(fetch) = &mut self.fetch {
                        fetch.deadline = now.monotonic.after(FETCH_PATIENCE).min(fetch.end);
                    }
                }
                if last {
                    self.fetch_done(replica, now, from);
                }
            }
            Err(Refused::Missing(_) | Refused::UnknownAuthor(_)) => {
                // The chunk does not follow the stored entries. There is another history, which may have admitted an
                // office before the requested range.
                if let Some(peer) = self.peers.get_mut(&from) {
                    let stray =
                        |run: &&Run| run.first > 1 && replica.graph().index(&run.prev).is_none();
                    let before = peer.strays.len();
                    peer.strays.extend(bundle.iter().filter(stray).map(|run| run.log));
                    if peer.strays.len() == before {
                        // The other history is not in this chunk, whose entries only descend from it.
                        peer.strays.extend(peer.offers.list.iter().map(|line| line.log));
                    }
                }
                self.fetch_failed(replica, now, from);
            }
            Err(why) => {
                self.refused(replica, now, from, bundle, why);
                self.fetch_failed(replica, now, from);
            }
        }
    }

    /// Asks the current heartbeat peer for missing bodies. Their sender withheld them, unless their erasure has yet to
    /// arrive.
    pub(super) fn ask_for_bodies(&mut self, replica: &mut Replica) {
        let Some(to) = self.heartbeat_last.filter(|_| self.fetch.is_none()) else { return };
        if !replica.erasures().awaits_bodies(replica.roster().members().len()) {
            return;
        }
        replica.note_bodies_requested();
        let mut wanted: BTreeMap<LogId, u64> = BTreeMap::new();
        for at in replica.erasures().missing() {
            let node = replica.graph().node(*at);
            let from = wanted.entry(replica.graph().log_of(&node)).or_insert(node.seq);
            *from = node.seq.min(*from);
        }
        // The reply is handled like a chunk of an abandoned fetch.
        self.fetches = self.fetches.wrapping_add(1);
        let (fetch, entries) = (self.fetches, u64::MAX);
        let wanted: Vec<_> = wanted.into_iter().collect();
        let parts = Part::cut(&wanted);
        let parts = parts.map(|(part, from)| Message::Want { fetch, entries, part, from });
        self.send_all(to, parts);
    }

    /// Handles a fetch's last chunk. An offer that was not delivered belongs to a history that forks earlier than
    /// assumed, or was false.
    pub(super) fn fetch_done(&mut self, replica: &Replica, now: Now, from: OfficeId) {
        let Some(peer) = self.peers.get_mut(&from) else { return };
        peer.offers.list.retain(|line| lacks(replica, line));
        self.heard_of_ourselves |=
            peer.offers.list.iter().all(|line| line.log.author != replica.office());
        if !peer.offers.list.is_empty() {
            peer.strays.extend(peer.offers.list.iter().map(|line| line.log));
            self.fetch_failed(replica, now, from);
            return;
        }
        peer.strays.clear();
        peer.failures = 0;
        self.fetch = None;
        // The peers to which its pushes are forwarded may lack the same entries, and can now fetch them.
        let mut to = self.onward(&from);
        to.push(from);
        self.hello(replica, to);
        self.fetch_next(replica, now);
        self.notices_soon(replica, now);
    }

    pub(super) fn fetch_failed(&mut self, replica: &Replica, now: Now, from: OfficeId) {
        self.fetch = None;
        if let Some(peer) = self.peers.get_mut(&from) {
            peer.failures += 1;
            peer.pause = peer.pause.max(now.monotonic.after(FETCH_PAUSE << peer.failures.min(6)));
        }
        self.fetch_next(replica, now);
    }

    /// Ends a fetch that has stalled or reached its time limit.
    pub(super) fn fetch_late(&mut self, replica: &Replica, now: Now) {
        let Some(Fetch { from, deadline, end, .. }) = self.fetch else { return };
        if deadline < end {
            return self.fetch_failed(replica, now, from);
        }
        self.fetch_later(replica, now, from);
    }

    /// Ends a fetch without counting a failure. Other peers go first, and then this one again.
    fn fetch_later(&mut self, replica: &Replica, now: Now, from: OfficeId) {
        self.fetch = None;
        if let Some(peer) = self.peers.get_mut(&from) {
            peer.pause = peer.pause.max(now.monotonic.after(2 * FETCH_PAUSE));
        }
        self.fetch_next(replica, now);
    }

    /// When a paused peer may be asked again.
    pub(super) fn fetch_pause(&self) -> Option<Due> {
        if self.fetch.is_some() {
            return None;
        }
        let offering = self.peers.values().filter(|peer| peer.offers_some());
        offering.map(|peer| (peer.pause, "fetch again")).min()
    }
}

/// Whether a peer's line names an unknown entry: a later one, or one in another history.
fn lacks(replica: &Replica, line: &Line) -> bool {
    replica.graph().index(&line.hash).is_none()
}
