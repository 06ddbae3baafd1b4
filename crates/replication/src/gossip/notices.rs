//! When to send this office's acknowledgment, presence and missing links, and to forward other offices' notices.
//!
//! A mesh sends notices promptly. A large network places its offices on rings, and holds routine notices back until the next
//! round (see `rounds`).
//!
//! Each stored notice gets the next `version` number, so one number per peer records which ones it has seen. A *missing link* is
//! a neighbor that this node cannot reach, for which a common peer forwards.

use std::collections::BTreeMap;

use fasti_base::ids::OfficeId;
use fasti_base::time::{MILLISECOND, Now, SECOND};

use super::Gossip;
use crate::gossip::latest::Posted;
use crate::gossip::message::Message;
use crate::gossip::outgoing::Outgoing;
use crate::notice::{ACK_HEADS_MAX, Acknowledgement, Presence, SignedNotice, Topic, Users};
use crate::replica::Replica;

/// The batching delay for notices in a mesh. A large network uses [`NOTICE_DELAY_PER_MEMBER`] per member: every office
/// receives every other's notices, and this keeps the load per office constant.
///
/// Jitter adds up to twice the delay. One change makes every office acknowledge, and simultaneous acknowledgments would
/// delay the next change.
const NOTICE_DELAY: u64 = 100 * MILLISECOND;
const NOTICE_DELAY_PER_MEMBER: u64 = 10 * MILLISECOND;
/// The pause after sending notices. An idle node acknowledges promptly, and a busy one covers many changes with one
/// notice. Each notice costs its author a disk sync, and every other office a signature check.
const NOTICE_PAUSE: u64 = SECOND;
/// Other offices' notices are stored with the next entries, or after this delay.
const SAVE_DELAY: u64 = 5 * SECOND;
/// The maximum number of notices in a frame, about 50 kB.
const NOTICES_PER_FRAME: usize = 200;

impl Gossip {
    /// Schedules the next batch of notices.
    pub(crate) fn schedule_notices(&mut self, replica: &Replica, now: Now) {
        let delay = if self.overlay.mesh {
            NOTICE_DELAY
        } else {
            NOTICE_DELAY_PER_MEMBER * replica.roster().members().len() as u64
        };
        if self.notices_due.is_none() {
            let from = now.monotonic.max(self.notices_pause);
            self.notices_due = Some(from.after(delay + self.rng.below(2 * delay)));
        }
    }

    /// Acknowledges, and reports the status of subscriptions, without waiting for a round.
    pub fn report_now(&mut self, replica: &Replica, now: Now) {
        self.rounds.start();
        self.schedule_notices(replica, now);
    }

    /// Whether a status that waited for a round should be passed to [`Self::say_systems`] again.
    pub fn is_status_due(&self) -> bool {
        !self.overlay.mesh && self.rounds.is_status_due
    }

    /// Announces this node's addresses, if they have changed.
    pub fn listening(&mut self, replica: &Replica, now: Now, addresses: Vec<String>) {
        self.addresses = addresses;
        self.sign_presence(replica, now);
        self.schedule_notices(replica, now);
    }

    fn sign_presence(&mut self, replica: &Replica, now: Now) {
        let presence = Presence {
            addresses: self
                .addresses
                .iter()
                .take(16)
                .map(|address| without_peer_id(address))
                .collect(),
            rules: replica.rules(),
            version: replica.levels().supported().tag(&self.version),
        };
        let held =
            self.latest.about(&replica.office(), Topic::Presence).and_then(SignedNotice::presence);
        if held.as_ref() != Some(&presence) {
            self.latest.sign(&replica.writer().signer, Topic::Presence, &presence, now.wall);
        }
    }

    /// Announces the status of this office's systems, if there is a new one. A routine change waits for the next round.
    pub fn say_systems(
        &mut self,
        replica: &Replica,
        now: Now,
        status: Option<&impl serde::Serialize>,
        is_routine: bool,
    ) {
        let is_due = std::mem::take(&mut self.rounds.is_status_due) || self.overlay.mesh;
        let Some(status) = status else { return };
        if is_routine && !is_due {
            self.rounds.schedule(replica.roster().members().len(), now);
        } else if replica.is_member() {
            self.latest.sign(&replica.writer().signer, Topic::Systems, status, now.wall);
            self.schedule_notices(replica, now);
        }
    }

    /// Announces this office's users, if they have changed.
    pub fn announce_users(&mut self, replica: &Replica, now: Now, users: &Users) {
        let held = self.latest.about(&replica.office(), Topic::Users).and_then(SignedNotice::users);
        if held.unwrap_or_default() != *users && replica.is_member() {
            self.latest.sign(&replica.writer().signer, Topic::Users, users, now.wall);
            // No batching: the four-eyes rule at other offices needs a new user's addresses before that user's first edit.
            self.notices_due = Some(now.monotonic);
        }
    }

    /// Signs a new acknowledgment, if it would differ from the last one.
    fn acknowledge(&mut self, replica: &Replica, now: Now) {
        let entry_count = replica.graph().len();
        let Some(statement) = current_acknowledgment(replica) else { return };
        self.rounds.is_ack_due = false;
        if self.acknowledged == Some(entry_count) {
            return;
        }

        self.acknowledged = Some(entry_count);
        let last = self.latest.about(&replica.office(), Topic::Acknowledgement);
        if last.and_then(SignedNotice::acknowledgement).as_ref() == Some(&statement) {
            return;
        }
        self.latest.sign(&replica.writer().signer, Topic::Acknowledgement, &statement, now.wall);
    }

    /// Handles the notices that a peer sends.
    pub(super) fn handle_notices(
        &mut self,
        replica: &Replica,
        now: Now,
        from: OfficeId,
        notices: Vec<SignedNotice>,
    ) {
        let before = self.latest.version();
        let caught_up = self.peers.get(&from).is_some_and(|peer| peer.notices_seen == before);

        let mut has_new = false;
        let mut has_new_own = false;
        for notice in newest_by_topic(notices) {
            let SignedNotice { office, topic, counter, .. } = notice;
            if replica.roster().member(&office).is_none() || !Topic::STORED.contains(&topic) {
                continue;
            }
            if self.latest.learn(notice, from, now.wall, replica.context().verifier) {
                self.contacts.note_notice(replica, office, counter, now);
                has_new = true;
                has_new_own |= office == replica.office();
            }
        }

        if has_new_own {
            // This office signed the notice before its disk was restored, and may no longer hold those entries. Current
            // notices must supersede it.
            self.acknowledged = None;
            self.acknowledge(replica, now);
            self.sign_presence(replica, now);
            self.heard_own = true;
            self.report_now(replica, now);
        }
        if !has_new {
            return;
        }

        self.save_due.get_or_insert(now.monotonic.after(SAVE_DELAY));
        // The peer's notices need not be sent back to it.
        if let Some(peer) = self.peers.get_mut(&from)
            && caught_up
        {
            peer.notices_seen = self.latest.version();
        }
        if !self.forwarding_targets(&from).is_empty() {
            self.schedule_notices(replica, now);
        }
    }

    /// Compares a peer's digest of its notices with this node's, and sends those that the peer may lack.
    pub(super) fn compare_notices(
        &mut self,
        replica: &Replica,
        now: Now,
        from: OfficeId,
        theirs: [u8; 16],
    ) {
        let version = self.latest.version();
        let equal = theirs == self.latest.digest();
        let Some(peer) = self.peers.get_mut(&from) else { return };
        if peer.mismatches_version != version {
            peer.mismatches_version = version;
            peer.notice_mismatches = 0;
        }
        if equal {
            peer.notices_seen = version;
            peer.notice_mismatches = 0;
            return;
        }

        peer.notice_mismatches += 1;
        // On rings, two peers compare so rarely that notices in transit have arrived by the second comparison.
        let tolerated = if self.overlay.mesh { 2 } else { 1 };
        if peer.notice_mismatches > tolerated {
            // Only this case repairs a missing acknowledgment of a third office.
            peer.notice_mismatches = 0;
            let all = self.latest.since(0).map(|posted| posted.version).collect();
            self.send_notices(vec![from], all);
            // If this node lacks a notice, the peer must notice the difference too. With many peers, the next heartbeat
            // to it is far off.
            self.send_hello(replica, vec![from]);
        } else if self.overlay.mesh {
            let wanted = self.notices_without_other_source(from);
            self.send_notices(vec![from], wanted);
        } else {
            self.schedule_notices(replica, now);
        }
    }

    /// In a mesh, the versions of the notices to send to a peer whose digest differs.
    ///
    /// Each office sends only its own acknowledgment, or a returning node would get each one many times. The peer also gets
    /// three kinds that it may have no other source for: all presences, the notices of offices that it is not linked with,
    /// and its own notices. It may have lost the last with its disk, and if its clock was set back, its new ones are ignored
    /// until their counters are higher.
    fn notices_without_other_source(&self, to: OfficeId) -> Vec<u64> {
        let Some(peer) = self.peers.get(&to) else { return Vec::new() };
        let is_wanted = |posted: &&Posted| {
            let SignedNotice { office, topic, .. } = &posted.notice;
            let is_of_either = [self.office, to].contains(office);
            is_of_either || *topic == Topic::Presence || peer.lacks_link_to(office)
        };
        self.latest.since(0).filter(is_wanted).map(|posted| posted.version).collect()
    }

    /// Sends the notices with these versions, and this node's missing links. Each frame is encoded once for all
    /// recipients.
    fn send_notices(&mut self, to: Vec<OfficeId>, versions: Vec<u64>) {
        let unlinked = self.unlinked();
        for office in &to {
            if let Some(peer) = self.peers.get_mut(office) {
                peer.notices_seen = self.latest.version();
                peer.reported_unlinked = Some(unlinked.clone());
            }
        }

        // One frame is sent even without notices, because it reports the missing links.
        let mut rest = &versions[..];
        loop {
            let (batch, later) = rest.split_at(rest.len().min(NOTICES_PER_FRAME));
            let notices =
                batch.iter().filter_map(|version| self.latest.at(*version)).cloned().collect();
            let unlinked = unlinked.iter().copied().collect();
            let frame = Message::Notices { unlinked, notices }.encode();
            self.effects.push(Outgoing::Push { to: to.clone(), frame });
            rest = later;
            if rest.is_empty() {
                return;
            }
        }
    }

    /// Sends each peer the notices that it has not seen, and any change in this node's missing links.
    pub(super) fn flush_notices(&mut self, replica: &Replica, now: Now) {
        if self.overlay.mesh || self.rounds.is_ack_due {
            self.acknowledge(replica, now);
        }
        self.notices_pause = now.monotonic.after(NOTICE_PAUSE);
        let audience = self.push_targets();
        let unlinked = self.unlinked();

        // Peers that get the same notices share their frames.
        let mut recipients: BTreeMap<Vec<u64>, Vec<OfficeId>> = BTreeMap::new();
        for (office, peer) in &self.peers {
            let is_for_peer = |posted: &&Posted| {
                let is_own = posted.notice.office == self.office;
                if is_own { audience.contains(office) } else { self.forwards(&posted.from, office) }
            };
            let unseen = self.latest.since(peer.notices_seen).filter(is_for_peer);
            let versions: Vec<u64> = unseen.map(|posted| posted.version).collect();
            if !versions.is_empty() || peer.reported_unlinked.as_ref() != Some(&unlinked) {
                recipients.entry(versions).or_default().push(*office);
            }
        }
        for (versions, to) in recipients {
            self.send_notices(to, versions);
        }
        self.save_due.get_or_insert(now.monotonic.after(SAVE_DELAY));
    }

    /// The notices to store in this step. All are due if the step writes anyway, if one of this office's is about to be
    /// sent, or if the save delay has passed.
    pub fn take_unsaved(&mut self, now: Now, writing: bool) -> Vec<SignedNotice> {
        if writing
            || self.latest.has_own_unsaved()
            || self.save_due.is_some_and(|due| due <= now.monotonic)
        {
            self.save_due = None;
            self.latest.take_unsaved()
        } else {
            Vec::new()
        }
    }

    /// Schedules an acknowledgment if entries were added since the last one.
    pub fn note_progress(&mut self, replica: &Replica, now: Now) {
        if self.acknowledged == Some(replica.graph().len()) {
            return;
        }
        if self.overlay.mesh || self.rounds.is_ack_due {
            self.schedule_notices(replica, now);
        } else {
            self.rounds.schedule(replica.roster().members().len(), now);
        }
    }
}

/// `None` if this node is not a member, or waits for the body of an entry.
pub(super) fn current_acknowledgment(replica: &Replica) -> Option<Acknowledgement> {
    if !replica.is_member() || replica.erasures().awaits_bodies(replica.roster().members().len()) {
        return None;
    }
    let digest = replica.graph().digest();
    let own = replica.writer().own;
    let seq = own.and_then(|log| replica.graph().last(&log)).map_or(0, |node| node.seq);
    let mut heads = replica.graph().heads();
    heads.truncate(ACK_HEADS_MAX);
    let incarnation = own.map_or(fasti_base::ids::Incarnation(0), |log| log.incarnation);
    let understands = replica.graph().deferred.is_empty();
    Some(Acknowledgement { incarnation, seq, understands, digest, heads })
}

/// The newest of a frame's notices for each office and topic, so that only those are verified.
fn newest_by_topic(mut notices: Vec<SignedNotice>) -> impl Iterator<Item = SignedNotice> {
    notices.truncate(NOTICES_PER_FRAME);
    notices.sort_by_key(|notice| notice.counter);
    let by_topic = notices.into_iter().map(|notice| ((notice.office, notice.topic), notice));
    BTreeMap::from_iter(by_topic).into_values()
}

/// An address without the trailing peer ID, which the notice already implies.
fn without_peer_id(address: &str) -> String {
    match address.rsplit_once("/p2p/") {
        Some((bare, name)) if !name.contains('/') => bare.to_owned(),
        _ => address.to_owned(),
    }
}
