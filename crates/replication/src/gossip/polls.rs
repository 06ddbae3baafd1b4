//! Polls: in a large network, an edit's author collects the acknowledgments, and announces once that all offices have the edit.
//!
//! Offices there send their acknowledgments only in rare rounds, as notices that everyone stores. A poll gets them sooner for
//! one author.
//!
//! A poll spreads like an entry. Each office signs a reply, which retraces the poll's path, so the traffic per office barely
//! grows with the network. Polls and replies are not stored, and are not part of the notice digest: the next round repeats
//! their facts to every office.

mod asking;
mod replying;

use std::cell::LazyCell;
use std::collections::BTreeMap;

use fasti_base::ids::{Digest, EntryHash, OfficeId};
use fasti_base::time::{Instant, MILLISECOND, Now};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use self::asking::Asking;
use self::replying::DueReply;
use super::outgoing::Outgoing;
use super::{Gossip, rounds};
use crate::gossip::message::Message;
use crate::log::graph::Index;
use crate::notice::{Acknowledgement, SignedNotice, Topic};
use crate::replica::Replica;
use crate::statement::Role;

/// Only an author's newest poll is forwarded after this delay, which limits the rate at which a member can flood.
const FORWARD_DELAY: u64 = 50 * MILLISECOND;

/// Holds at most one poll and one reply of each member.
#[derive(Default)]
pub(super) struct Polls {
    /// This node's own polls.
    asking: Asking,
    /// Other offices' polls, by author.
    received: BTreeMap<OfficeId, Received<Poll>>,
    /// The replies to this node's polls, by the replying office.
    replies: BTreeMap<OfficeId, Received<Reply>>,
    /// The polls to forward, and when, by author.
    forwards: BTreeMap<OfficeId, Instant>,
    /// The polls that this node has yet to answer, by their authors.
    unanswered: BTreeMap<OfficeId, DueReply>,
    /// The counter of this node's last poll or reply.
    counter: u64,
    /// Increases with every accepted poll and reply.
    version: u64,
}

/// The body of [`Topic::Poll`].
#[derive(Clone, Serialize, Deserialize)]
struct Poll {
    /// The author's newest edit.
    edit: EntryHash,
    /// Asks again about the same edit.
    is_retry: bool,
    settlement: Option<Settlement>,
}

/// An author's announcement that every office that can write has acknowledged one of its entries.
#[derive(Clone, Serialize, Deserialize)]
struct Settlement {
    entry: EntryHash,
    /// The author's heads at that time. They cover every entry that is concurrent with `entry`.
    heads: Vec<EntryHash>,
    /// The offices that the author counted: see [`writers_digest`].
    writers: Digest,
}

/// The body of [`Topic::Reply`].
#[derive(Serialize, Deserialize)]
struct Reply {
    acknowledgment: AfterNotice<Acknowledgement>,
    /// The body of [`Topic::Systems`].
    systems: AfterNotice<Vec<u8>>,
}

/// A part of a reply, which any later notice on its topic replaces. Replies are not stored, so their own counters cannot
/// be ordered against those of notices.
#[derive(Serialize, Deserialize)]
struct AfterNotice<T> {
    /// The counter of the office's last notice on that topic when it replied.
    counter: u64,
    value: T,
}

/// A verified poll or reply.
struct Received<T> {
    notice: SignedNotice,
    body: T,
    /// The peer that delivered it first.
    from: OfficeId,
    at: Instant,
}

impl Polls {
    pub(super) fn next_due(&self) -> Option<Instant> {
        let replies = self.unanswered.values().map(|due_reply| due_reply.due);
        self.forwards.values().copied().chain(replies).chain(self.asking.next_due()).min()
    }

    /// Drops the polls and replies that rounds have replaced.
    pub(super) fn expire(&mut self, members: usize, now: Instant) {
        let lifetime = 2 * rounds::interval_ms(members).unsigned_abs() * MILLISECOND;
        self.received.retain(|_, poll| poll.at.after(lifetime) > now);
        self.replies.retain(|_, reply| reply.at.after(lifetime) > now);
    }

    pub(super) fn forget(&mut self, office: &OfficeId) {
        self.received.remove(office);
        self.replies.remove(office);
    }

    fn sign(
        &mut self,
        replica: &Replica,
        now: Now,
        topic: Topic,
        body: &impl Serialize,
    ) -> SignedNotice {
        self.counter = self.counter.saturating_add(1).max(u64::try_from(now.wall).unwrap_or(0));
        SignedNotice::new(&replica.writer().signer, topic, self.counter, body)
    }
}

impl Gossip {
    /// Increases with every notice, poll and reply.
    pub fn news_version(&self) -> u64 {
        self.latest.version() + self.polls.version
    }

    /// The newest acknowledgment that an office signed, as a notice or as a reply.
    pub fn acknowledgment(&self, office: &OfficeId) -> Option<Acknowledgement> {
        match self.polls.replies.get(office).map(|reply| &reply.body.acknowledgment) {
            Some(replied) if replied.counter >= self.counter(office, Topic::Acknowledgement) => {
                Some(replied.value.clone())
            }
            _ => self.latest.about(office, Topic::Acknowledgement)?.acknowledgement(),
        }
    }

    /// The encoded status of an office's subscriptions in its reply, unless a notice is newer.
    pub fn replied_systems(&self, office: &OfficeId) -> Option<&[u8]> {
        let replied = &self.polls.replies.get(office)?.body.systems;
        let is_current = replied.counter >= self.counter(office, Topic::Systems);
        is_current.then_some(replied.value.as_slice())
    }

    /// For each author, the entry that it announced as held by all offices. Only the author vouches for this, so it may
    /// only settle deliveries of that author's entries. Erasures and reports must not use it.
    pub fn settlements(&self, replica: &Replica) -> BTreeMap<OfficeId, Index> {
        let graph = replica.graph();
        let writers = LazyCell::new(|| writers_digest(replica));
        let valid = self.polls.received.iter().filter_map(|(author, poll)| {
            let settlement = poll.body.settlement.as_ref()?;
            let is_valid = settlement.writers == *writers
                && settlement.heads.iter().all(|head| graph.index(head).is_some());
            let entry = graph.index(&settlement.entry)?;
            is_valid.then_some((*author, entry))
        });
        valid.collect()
    }

    /// Schedules the reply to another office's poll, and its forwarding.
    pub(super) fn handle_poll(
        &mut self,
        replica: &Replica,
        now: Now,
        from: OfficeId,
        notice: SignedNotice,
    ) {
        let author = notice.office;
        let last = self.polls.received.get(&author);
        let Some(body) = verify::<Poll>(replica, &notice, Topic::Poll, last) else { return };

        // A poll that only adds a settlement needs no reply.
        let is_repeat = last
            .is_some_and(|last| last.body.edit == body.edit && last.body.is_retry == body.is_retry);
        if !is_repeat {
            self.polls.unanswered.insert(author, DueReply::new(body.edit, now.monotonic));
        }
        self.polls.forwards.entry(author).or_insert(now.monotonic.after(FORWARD_DELAY));
        self.polls.received.insert(author, Received { notice, body, from, at: now.monotonic });
        self.polls.version += 1;
    }

    pub(super) fn forward_polls(&mut self, now: Now) {
        let due = self.polls.forwards.extract_if(.., |_, due| *due <= now.monotonic);
        for (author, _) in due.collect::<Vec<_>>() {
            let Some(poll) = self.polls.received.get(&author) else { continue };
            let to = self.forwarding_targets(&poll.from);
            if !to.is_empty() {
                let frame = Message::Poll(poll.notice.clone()).encode();
                self.effects.push(Outgoing::Push { to, frame });
            }
        }
    }

    pub(super) fn handle_reply(
        &mut self,
        replica: &Replica,
        now: Now,
        from: OfficeId,
        notice: SignedNotice,
    ) {
        let office = notice.office;
        if let Some(body) = verify(replica, &notice, Topic::Reply, self.polls.replies.get(&office))
        {
            self.polls.replies.insert(office, Received { notice, body, from, at: now.monotonic });
            self.polls.version += 1;
        }
    }

    /// The counter of an office's latest notice on a topic, or 0 without one.
    fn counter(&self, office: &OfficeId, topic: Topic) -> u64 {
        self.latest.about(office, topic).map_or(0, |notice| notice.counter)
    }
}

/// The body of a poll or reply, if another member signed it after its last one.
fn verify<T: DeserializeOwned>(
    replica: &Replica,
    notice: &SignedNotice,
    topic: Topic,
    last: Option<&Received<T>>,
) -> Option<T> {
    let is_valid = notice.topic == topic
        && notice.office != replica.office()
        && replica.roster().member(&notice.office).is_some()
        && last.is_none_or(|last| last.notice.counter < notice.counter)
        && notice.is_genuine(replica.context().verifier);
    if is_valid { postcard::from_bytes_exact(&notice.body).ok() } else { None }
}

/// Identifies the members that can write. An author that has not heard of a new member has not waited for it.
fn writers_digest(replica: &Replica) -> Digest {
    let mut sha = Sha256::new();
    sha.update(b"fasti/writers/1\0");
    for (office, member) in replica.roster().members() {
        if member.roles != [Role::Auditor] {
            sha.update(office.0);
        }
    }
    Digest(sha.finalize().into())
}
