//! Fetches all missing entries from one peer, so that the result is causally closed and no entry is sent twice.
//!
//! A peer *offers* entries by sending its frontier: one line for the last entry of each log. This node asks for each log
//! from the first entry that it may lack, and the peer answers with chunks of entries. If a log has forked, it has several
//! histories, and must be requested from before the fork.
//!
//! For example, this node has 7 entries of Denver's log, and Boston offers entry 9. The node asks Boston for that log from 8
//! on. If entry 8 does not follow its own entry 7, the log has forked, and the next fetch asks for it from 1 on.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use fasti_base::ids::{LogId, OfficeId};
use fasti_base::time::{Now, SECOND};

use super::{Due, Fetch, Gossip, Peer};
use crate::gossip::message::{Message, Part};
use crate::log::entry::{Bundle, Run};
use crate::log::graph::Line;
use crate::replica::{Refused, Replica, StateMachine};

/// A fetch fails after this time without new entries.
const FETCH_IDLE_TIMEOUT: u64 = 10 * SECOND;
/// The longest fetch. Other peers are then asked for the rest. Otherwise a malicious peer could block them forever by
/// sending one entry at a time.
const FETCH_DURATION_MAX: u64 = 30 * SECOND;
/// The base of the backoff after a failed fetch. It doubles with each failure, from 1 to 32 seconds.
const FETCH_BACKOFF: u64 = SECOND / 2;

/// One message of a peer's answer to a fetch.
pub(super) struct Chunk {
    /// The number of the fetch.
    pub(super) fetch: u32,
    /// Whether it ends the answer.
    pub(super) last: bool,
    pub(super) bundle: Bundle,
}

impl Gossip {
    /// Handles one part of a peer's frontier. `entries` is the peer's entry count.
    pub(super) fn handle_frontier_part(
        &mut self,
        replica: &Replica,
        now: Now,
        from: OfficeId,
        entries: u64,
        part: Part,
        lines: Vec<Line>,
    ) {
        let Some(peer) = self.peers.get_mut(&from) else { return };
        peer.offered_entries = entries;
        let is_complete =
            peer.offers.add(part, lines.into_iter().filter(|line| lacks(replica, line)));
        if is_complete {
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
        let Some(from) = self.best_source(replica, now) else { return };
        if self.awaits_preview(replica, now, from) {
            return;
        }

        let Some(peer) = self.peers.get(&from) else { return };
        let wanted = wanted_ranges(replica, peer);
        self.last_fetch_number = self.last_fetch_number.wrapping_add(1);
        let number = self.last_fetch_number;
        let deadline = now.monotonic.after(FETCH_IDLE_TIMEOUT);
        let end = now.monotonic.after(FETCH_DURATION_MAX);
        self.fetch = Some(Fetch { from, number, deadline, end });
        let entries = peer.offered_entries;
        let parts = Part::cut(&wanted).map(|(part, from)| Message::Want {
            fetch: number,
            entries,
            part,
            from,
        });
        self.send_parts(from, parts);
    }

    /// The peer to fetch from. Among those with the fewest failures, the largest offer gains the most from one fetch.
    fn best_source(&self, replica: &Replica, now: Now) -> Option<OfficeId> {
        // A peer may claim any numbers, so the arithmetic saturates.
        let lacking = |line: &Line| line.seq.saturating_sub(replica.graph().length(&line.log));
        let offered =
            |peer: &Peer| peer.offers.list.iter().map(lacking).fold(0, u64::saturating_add);

        let ready = self
            .peers
            .iter()
            .filter(|(_, peer)| peer.has_offer() && peer.paused_until <= now.monotonic);
        let (office, _) = ready.max_by_key(|(_, peer)| (Reverse(peer.failures), offered(peer)))?;
        Some(*office)
    }

    /// Handles one chunk. New entries extend the fetch's deadline, and a refusal ends the fetch.
    pub(super) fn handle_chunk(
        &mut self,
        replica: &mut Replica,
        state: &mut dyn StateMachine,
        now: Now,
        from: OfficeId,
        Chunk { fetch: number, last, bundle }: Chunk,
    ) {
        let is_of_running_fetch =
            self.fetch.as_ref().is_some_and(|fetch| fetch.from == from && fetch.number == number);
        if !is_of_running_fetch {
            // It belongs to an abandoned fetch, but may still be useful.
            self.accept_bundle(replica, state, now, from, bundle);
            return;
        }

        // A newcomer needs the whole history, so no rate limit applies. A malicious peer can make it store as much
        // again, but other peers get a turn after each fetch, and their next one delivers the admission.
        let is_newcomer = replica.is_newcomer();
        if !is_newcomer && !self.is_within_rate_limit(replica, now, from) {
            self.fetch_failed(replica, now, from);
            return;
        }

        let new_runs = match replica.accept(state, &bundle) {
            Ok(new_runs) => new_runs,
            Err(Refused::Missing(_) | Refused::UnknownAuthor(_)) => {
                self.note_other_history(replica, from, &bundle);
                return self.fetch_failed(replica, now, from);
            }
            Err(why) => {
                self.handle_refusal(replica, now, from, bundle, why);
                return self.fetch_failed(replica, now, from);
            }
        };

        if !new_runs.is_empty() {
            if !is_newcomer {
                self.charge(now, from, &new_runs);
            }
            for (from, bundle) in self.take_unblocked(&bundle) {
                self.accept_bundle(replica, state, now, from, bundle);
            }
            if let Some(fetch) = &mut self.fetch {
                fetch.deadline = now.monotonic.after(FETCH_IDLE_TIMEOUT).min(fetch.end);
            }
        }
        if last {
            self.fetch_done(replica, now, from);
        }
    }

    /// Marks the logs that the next fetch must request whole, after a chunk that does not follow the stored entries.
    /// There is another history, which may have admitted an office before the requested range.
    fn note_other_history(&mut self, replica: &Replica, from: OfficeId, bundle: &Bundle) {
        let Some(peer) = self.peers.get_mut(&from) else { return };
        let lacks_predecessor =
            |run: &&Run| run.first > 1 && replica.graph().index(&run.prev).is_none();
        let before = peer.diverged_logs.len();
        peer.diverged_logs.extend(bundle.iter().filter(lacks_predecessor).map(|run| run.log));
        if peer.diverged_logs.len() == before {
            // The other history is not in this chunk, whose entries only descend from it.
            peer.diverged_logs.extend(peer.offers.list.iter().map(|line| line.log));
        }
    }

    /// Asks the current heartbeat peer for missing bodies. Their sender withheld them, unless their erasure has yet to
    /// arrive.
    pub(super) fn ask_for_bodies(&mut self, replica: &mut Replica) {
        if self.fetch.is_some() {
            return;
        }
        let Some(to) = self.heartbeat_last else { return };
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
        self.last_fetch_number = self.last_fetch_number.wrapping_add(1);
        let fetch = self.last_fetch_number;
        let entries = u64::MAX;
        let wanted: Vec<_> = wanted.into_iter().collect();
        let parts = Part::cut(&wanted);
        let parts = parts.map(|(part, from)| Message::Want { fetch, entries, part, from });
        self.send_parts(to, parts);
    }

    /// Handles a fetch's last chunk. An offer that was not delivered belongs to a history that forks earlier than
    /// assumed, or was false.
    pub(super) fn fetch_done(&mut self, replica: &Replica, now: Now, from: OfficeId) {
        let Some(peer) = self.peers.get_mut(&from) else { return };
        peer.offers.list.retain(|line| lacks(replica, line));
        self.heard_of_ourselves |=
            peer.offers.list.iter().all(|line| line.log.author != replica.office());
        if !peer.offers.list.is_empty() {
            peer.diverged_logs.extend(peer.offers.list.iter().map(|line| line.log));
            self.fetch_failed(replica, now, from);
            return;
        }

        peer.diverged_logs.clear();
        peer.failures = 0;
        self.fetch = None;
        // The peers to which its pushes are forwarded may lack the same entries, and can now fetch them.
        let mut to = self.forwarding_targets(&from);
        to.push(from);
        self.send_hello(replica, to);
        self.fetch_next(replica, now);
        self.schedule_notices(replica, now);
    }

    /// Ends a fetch, and backs off from its peer.
    pub(super) fn fetch_failed(&mut self, replica: &Replica, now: Now, from: OfficeId) {
        self.fetch = None;
        if let Some(peer) = self.peers.get_mut(&from) {
            peer.failures += 1;
            peer.paused_until =
                peer.paused_until.max(now.monotonic.after(FETCH_BACKOFF << peer.failures.min(6)));
        }
        self.fetch_next(replica, now);
    }

    /// Ends a fetch that has stalled or reached its time limit.
    pub(super) fn end_overdue_fetch(&mut self, replica: &Replica, now: Now) {
        let Some(Fetch { from, deadline, end, .. }) = self.fetch else { return };
        // A fetch that made progress until its time limit is no failure.
        let has_stalled = deadline < end;
        if has_stalled {
            return self.fetch_failed(replica, now, from);
        }
        self.yield_fetch(replica, now, from);
    }

    /// Ends a fetch without counting a failure. Other peers go first, and then this one again.
    fn yield_fetch(&mut self, replica: &Replica, now: Now, from: OfficeId) {
        self.fetch = None;
        if let Some(peer) = self.peers.get_mut(&from) {
            peer.paused_until = peer.paused_until.max(now.monotonic.after(2 * FETCH_BACKOFF));
        }
        self.fetch_next(replica, now);
    }

    /// When a paused peer may be asked again.
    pub(super) fn next_fetch_due(&self) -> Option<Due> {
        if self.fetch.is_some() {
            return None;
        }
        let offering = self.peers.values().filter(|peer| peer.has_offer());
        offering.map(|peer| (peer.paused_until, "fetch again")).min()
    }
}

/// Each log that a peer offers, with the first sequence number to request.
fn wanted_ranges(replica: &Replica, peer: &Peer) -> Vec<(LogId, u64)> {
    let graph = replica.graph();
    let mut wanted: BTreeMap<LogId, u64> = BTreeMap::new();
    for line in &peer.offers.list {
        let from = if peer.diverged_logs.contains(&line.log) {
            1
        } else if let Some(fork) = graph.first_fork(&line.log) {
            fork
        } else if line.seq <= graph.length(&line.log) {
            // Another history, whose fork point is unknown until its entries arrive.
            1
        } else {
            graph.length(&line.log) + 1
        };
        wanted.entry(line.log).and_modify(|least| *least = from.min(*least)).or_insert(from);
    }
    wanted.into_iter().collect()
}

/// Whether a peer's line names an unknown entry: a later one, or one in another history.
fn lacks(replica: &Replica, line: &Line) -> bool {
    replica.graph().index(&line.hash).is_none()
}
