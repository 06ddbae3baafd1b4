//! Gossip's timers. The caller sleeps until [`Gossip::next_due`], and then calls [`Gossip::tick`].
//!
//! A *heartbeat* compares this node's frontier with that of one peer in rotation. If they differ, a fetch requests the missing
//! entries. Another timer waits for the missing ancestors of a pushed bundle (a gap). A large network sends notices in rounds,
//! or sooner in reply to a poll. A new node waits for a preview of the events before its first fetch.

use fasti_base::time::{Instant, Now};

use super::present::Preview;
use super::{Due, Gossip, HEARTBEAT};
use crate::replica::Replica;

impl Gossip {
    /// The time of the next [`Self::tick`], and its reason.
    pub fn next_due(&self) -> Due {
        let save_due = if self.latest.has_unsaved() { self.save_due } else { None };
        let due = [
            Some((self.heartbeat_due, "heartbeat")),
            self.gaps.values().min().map(|due| (*due, "a gap is not filling")),
            self.fetch.as_ref().map(|fetch| (fetch.deadline, "a fetch brings nothing")),
            self.next_fetch_due(),
            self.preview_due(),
            self.notices_due.map(|due| (due, "notices")),
            self.rounds.next().map(|due| (due, "a round of notices")),
            self.polls.next_due().map(|due| (due, "a poll")),
            save_due.map(|due| (due, "store notices")),
        ];
        due.into_iter()
            .flatten()
            .min_by_key(|(due, _)| *due)
            .unwrap_or((self.heartbeat_due, "heartbeat"))
    }

    /// Runs the timers that are due.
    pub fn tick(&mut self, replica: &mut Replica, now: Now) {
        let is_due = |due: Option<Instant>| due.is_some_and(|due| due <= now.monotonic);
        if is_due(Some(self.heartbeat_due)) {
            self.heartbeat(replica, now);
        }
        self.ask_about_gaps(replica, now);
        if let Some(fetch) = &self.fetch
            && fetch.deadline <= now.monotonic
        {
            self.end_overdue_fetch(replica, now);
        }
        if is_due(self.preview_due().map(|(due, _)| due)) {
            self.preview = Preview::Done;
            self.fetch_next(replica, now);
        }
        if is_due(self.next_fetch_due().map(|(due, _)| due)) {
            self.fetch_next(replica, now);
        }
        self.forward_polls(now);
        if is_due(self.rounds.next()) {
            self.report_now(replica, now);
        }
        if is_due(self.notices_due) {
            self.notices_due = None;
            self.flush_notices(replica, now);
        }
    }

    /// Compares frontiers with each peer whose out-of-order bundles still wait for their ancestors.
    fn ask_about_gaps(&mut self, replica: &Replica, now: Now) {
        let due = self.gaps.extract_if(.., |_, due| *due <= now.monotonic);
        for (from, _) in due.collect::<Vec<_>>() {
            if self.peers.contains_key(&from) {
                self.send_hello(replica, vec![from]);
            } else if self.gaps.is_empty() {
                // No peer is left to ask.
                self.pending.clear();
            }
        }
    }

    fn heartbeat(&mut self, replica: &mut Replica, now: Now) {
        let jitter = self.rng.below(HEARTBEAT / 5);
        self.heartbeat_due = now.monotonic.after(HEARTBEAT - HEARTBEAT / 10 + jitter);
        self.seek_links(replica);
        // The members may have changed.
        self.report_routes();
        self.polls.expire(replica.roster().members().len(), now.monotonic);
        self.compare_with_next(replica);
        self.ask_for_bodies(replica);
        // Once no member has a missing body, the node stops waiting for it and acknowledges the rest.
        self.note_progress(replica, now);
    }

    /// Compares frontiers with the next peer in rotation.
    pub(super) fn compare_with_next(&mut self, replica: &Replica) {
        let after = self.heartbeat_last.and_then(|last| {
            self.peers.range((std::ops::Bound::Excluded(last), std::ops::Bound::Unbounded)).next()
        });
        let next = after.or_else(|| self.peers.iter().next()).map(|(office, _)| *office);
        self.heartbeat_last = next;
        if let Some(peer) = next {
            self.send_hello(replica, vec![peer]);
        }
    }
}
