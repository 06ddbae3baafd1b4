//! Replies to other offices' polls, and their route back to the author.
//!
//! In a large network, the author of an edit sends a poll. Each office replies with the entries that it holds, and with
//! the status of its deliveries. While deliveries are pending, it replies again when their number changes.

use fasti_base::ids::{EntryHash, OfficeId};
use fasti_base::time::{Instant, MILLISECOND, Now};
use serde::Serialize;

use super::{AfterNotice, Reply};
use crate::gossip::Gossip;
use crate::gossip::message::Message;
use crate::gossip::notices::current_acknowledgment;
use crate::gossip::outgoing::Outgoing;
use crate::notice::{NOTICE_BYTES_MAX, SignedNotice, Topic};
use crate::replica::Replica;

/// Most subscribers confirm within this time, so one reply is enough. The delay doubles with each further check.
const FIRST_DELAY: u64 = 250 * MILLISECOND;
/// These checks take about a minute. Later confirmations wait for a round.
const CHECKS_MAX: u32 = 8;
/// Ends a routing loop, which a restart can cause.
const HOPS_MAX: u8 = 32;

/// A poll that needs a reply, or another one because deliveries were pending.
pub(super) struct DueReply {
    pub(super) due: Instant,
    edit: EntryHash,
    checks: u32,
    /// The number of pending deliveries in the last reply.
    reported: Option<u64>,
}

impl DueReply {
    pub(super) fn new(edit: EntryHash, now: Instant) -> Self {
        Self { due: now.after(FIRST_DELAY), edit, checks: 0, reported: None }
    }
}

impl Gossip {
    /// Sends the replies that are due. `status` returns the body of [`Topic::Systems`] and the number of pending deliveries.
    pub fn reply_to_polls<S: Serialize>(
        &mut self,
        replica: &Replica,
        now: Now,
        status: impl FnOnce() -> (S, u64),
    ) {
        let due: Vec<_> = self
            .polls
            .unanswered
            .extract_if(.., |_, due_reply| due_reply.due <= now.monotonic)
            .collect();
        if due.is_empty() {
            return;
        }

        let (status, pending) = status();
        let reply = current_acknowledgment(replica).map(|ack| Reply {
            acknowledgment: AfterNotice {
                counter: self.counter(&self.office, Topic::Acknowledgement),
                value: ack,
            },
            systems: AfterNotice {
                counter: self.counter(&self.office, Topic::Systems),
                value: postcard::to_vec(&status).unwrap_or_default(),
            },
        });

        for (author, mut due_reply) in due {
            // Reply once the edit has arrived, and again whenever the number of pending deliveries has changed.
            if let Some(reply) = &reply
                && replica.graph().index(&due_reply.edit).is_some()
                && due_reply.reported != Some(pending)
            {
                due_reply.reported = Some(pending);
                let notice = self.polls.sign(replica, now, Topic::Reply, reply);
                self.route_reply(author, 0, notice);
            }

            // Check again until a reply has reported that no delivery is pending.
            due_reply.checks += 1;
            if due_reply.reported != Some(0) && due_reply.checks < CHECKS_MAX {
                due_reply.due = now.monotonic.after(FIRST_DELAY << due_reply.checks);
                self.polls.unanswered.insert(author, due_reply);
            }
        }
    }

    /// Sends a reply one link closer to the poll's author, who verifies it.
    pub(crate) fn route_reply(&mut self, author: OfficeId, hops: u8, notice: SignedNotice) {
        let Some(poll) = self.polls.received.get(&author) else { return };
        if let Some(next) = [author, poll.from].into_iter().find(|peer| self.is_connected(peer))
            && hops < HOPS_MAX
            && notice.body.len() <= NOTICE_BYTES_MAX
        {
            let frame = Message::Reply { author, hops: hops + 1, notice }.encode();
            self.effects.push(Outgoing::Push { to: vec![next], frame });
        }
    }
}
