//! The author's side of a poll: when to ask, and when to announce that an edit has settled.
//!
//! In a large network, the author of an edit sends a poll, and each office replies with the entries that it holds. The edit
//! has settled once every office that can write has it. The author then sends its poll again, with that *settlement*.

use fasti_base::ids::EntryHash;
use fasti_base::time::{Instant, MILLISECOND, Now, SECOND};

use super::{Poll, Settlement, writers_digest};
use crate::gossip::Gossip;
use crate::gossip::message::Message;
use crate::gossip::outgoing::Outgoing;
use crate::notice::Topic;
use crate::replica::Replica;

/// The edits within this time share one poll.
const ASK_PAUSE: u64 = SECOND;
/// A reply is lost if a link on its path fails, so an edit that is still unsettled after this time gets one more poll.
const RETRY_DELAY: u64 = 5 * SECOND;
/// The replies within this time are counted together.
const COUNT_DELAY: u64 = 200 * MILLISECOND;
/// Beyond this number of unsettled polls, a new one replaces the newest.
const UNSETTLED_MAX: usize = 64;
/// The heads in a settlement, which must fit into a notice.
const HEADS_MAX: usize = 256;

#[derive(Default)]
pub(super) struct Asking {
    /// The newest edit without a poll. It waits for `pause_end`.
    unasked: Option<EntryHash>,
    pause_end: Instant,
    /// The edits that were polled and have not settled, oldest first.
    unsettled: Vec<EntryHash>,
    /// The poll that was sent last.
    last: Option<Poll>,
    retry_due: Option<Instant>,
    /// When the replies are counted next.
    count_due: Option<Instant>,
}

impl Asking {
    pub(super) fn next_due(&self) -> Option<Instant> {
        [self.unasked.map(|_| self.pause_end), self.retry_due, self.count_due]
            .into_iter()
            .flatten()
            .min()
    }

    /// Starts the poll that is due, and returns whether there is one.
    fn start(&mut self, now: Instant) -> bool {
        if let Some(edit) = self.unasked.take_if(|_| self.pause_end <= now) {
            self.pause_end = now.after(ASK_PAUSE);
            self.retry_due = Some(now.after(RETRY_DELAY));
            self.unsettled.truncate(UNSETTLED_MAX - 1);
            self.unsettled.push(edit);
            // A poll replaces the previous one even on its way, so it repeats the settlement.
            let settlement = self.last.take().and_then(|poll| poll.settlement);
            self.last = Some(Poll { edit, is_retry: false, settlement });
            return true;
        }

        let is_retry_due = self.retry_due.take_if(|due| *due <= now).is_some();
        let retries = is_retry_due && !self.unsettled.is_empty();
        if let Some(poll) = &mut self.last {
            poll.is_retry |= retries;
        }
        retries
    }
}

impl Gossip {
    /// Sends this office's poll if it has changed. `edit` is its newest edit in this step, and `has_news` is true if the step
    /// brought entries or acknowledgments.
    pub fn poll(&mut self, replica: &Replica, now: Now, edit: Option<EntryHash>, has_news: bool) {
        let asking = &mut self.polls.asking;
        asking.unasked = edit.or(asking.unasked);
        if has_news && !asking.unsettled.is_empty() {
            asking.count_due.get_or_insert(now.monotonic.after(COUNT_DELAY));
        }
        let is_count_due = asking.count_due.take_if(|due| *due <= now.monotonic).is_some();

        let settlement = if is_count_due { self.take_settlement(replica) } else { None };
        let has_started = self.polls.asking.start(now.monotonic);
        if !has_started && settlement.is_none() {
            return;
        }

        let Some(poll) = &mut self.polls.asking.last else { return };
        poll.settlement = settlement.or(poll.settlement.take());
        let poll = poll.clone();
        let frame = Message::Poll(self.polls.sign(replica, now, Topic::Poll, &poll)).encode();
        self.effects.push(Outgoing::Push { to: self.push_targets(), frame });
    }

    /// Removes the edits that all offices have acknowledged, and returns the settlement of the newest.
    fn take_settlement(&mut self, replica: &Replica) -> Option<Settlement> {
        let graph = replica.graph();
        let heads = graph.heads();
        if heads.len() > HEADS_MAX {
            return None;
        }

        let edits = self.polls.asking.unsettled.iter().filter_map(|edit| graph.index(edit));
        let newest = self.held_by_all(replica, edits.collect()).pop_last()?;
        self.polls.asking.unsettled.retain(|edit| graph.index(edit) > Some(newest));
        Some(Settlement { entry: graph.node(newest).hash, heads, writers: writers_digest(replica) })
    }
}
