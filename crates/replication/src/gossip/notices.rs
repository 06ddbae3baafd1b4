//! Notices: when to say what we hold, where we are and with whom we are not linked; and passing on what others say.

use std::collections::BTreeMap;

use fasti_base::ids::OfficeId;
use fasti_base::time::{MILLISECOND, Now, SECOND};

use super::Gossip;
use crate::gossip::latest::Posted;
use crate::gossip::message::Message;
use crate::gossip::outgoing::Outgoing;
use crate::notice::{ACK_HEADS_MAX, Acknowledgement, Presence, SignedNotice, Topic, Users};
use crate::replica::Replica;

/// Notices are collected for so long in a small network, and for [`NOTICE_DELAY_PER_MEMBER`] for each
/// member in a large one, where every office hears every other's: the load per office stays the same.
/// Up to twice as much is added by chance: one change makes every office acknowledge, and if all did
/// so at the same moment, the next change would have to wait behind that.
const NOTICE_DELAY: u64 = 100 * MILLISECOND;
const NOTICE_DELAY_PER_MEMBER: u64 = 10 * MILLISECOND;
/// After notices went out, the next ones wait for so long. Whoever waits for an acknowledgement gets it soon
/// when little happens; when much happens, one speaks for many changes. Each costs its author a sync of
/// the disk, and every other office a signature to check.
const NOTICE_PAUSE: u64 = SECOND;
/// Notices that are not ours are stored with the next entries, or after so long.
const SAVE_DELAY: u64 = 5 * SECOND;
/// Notices in one frame: some 50 kB.
const NOTICES_PER_FRAME: usize = 200;

impl Gossip {
    /// Notices go out together, a little later.
    pub(crate) fn notices_soon(&mut self, replica: &Replica, now: Now) {
        let delay = match self.overlay.mesh {
            true => NOTICE_DELAY,
            false => NOTICE_DELAY_PER_MEMBER * replica.roster().members().len() as u64,
        };
        if self.notices_due.is_none() {
            let from = now.monotonic.max(self.notices_pause);
            self.notices_due = Some(from.after(delay + self.rng.below(2 * delay)));
        }
    }

    /// Acknowledges, and reports the status of subscriptions, without waiting for a round.
    pub fn report_now(&mut self, replica: &Replica, now: Now) {
        self.rounds.start();
        self.notices_soon(replica, now);
    }

    /// Whether a status that waited for a round should be passed to [`Self::say_systems`] again.
    pub fn is_status_due(&self) -> bool {
        !self.overlay.mesh && self.rounds.is_status_due
    }

    /// Says where we can be reached, if that is new.
    pub fn listening(&mut self, replica: &Replica, now: Now, addresses: Vec<String>) {
        self.addresses = addresses;
        self.say_presence(replica, now);
        self.notices_soon(replica, now);
    }

    fn say_presence(&mut self, replica: &Replica, now: Now) {
        let presence = Presence {
            addresses: self.addresses.iter().take(16).map(|it| bare(it)).collect(),
            rules: replica.rules(),
            version: replica.levels().supported().tag(&self.version),
        };
        let held =
            self.latest.about(&replica.office(), Topic::Presence).and_then(SignedNotice::presence);
        if held.as_ref() != Some(&presence) {
            self.latest.say(&replica.writer().signer, Topic::Presence, &presence, now.wall);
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
            self.latest.say(&replica.writer().signer, Topic::Systems, status, now.wall);
            self.notices_soon(replica, now);
        }
    }

    /// Announces this office's users, if they have changed.
    pub fn announce_users(&mut self, replica: &Replica, now: Now, users: &Users) {
        let held = self.latest.about(&replica.office(), Topic::Users).and_then(SignedNotice::users);
        if held.unwrap_or_default() != *users && replica.is_member() {
            self.latest.say(&replica.writer().signer, Topic::Users, users, now.wall);
            self.notices_soon(replica, now);
        }
    }

    fn acknowledge(&mut self, replica: &Replica, now: Now) {
        let held = replica.graph().len();
        let Some(statement) = current_acknowledgment(replica) else { return };
        self.rounds.is_ack_due = false;
        if self.acknowledged.replace(held) == Some(held) {
            return;
        }
        let said = self.latest.about(&replica.office(), Topic::Acknowledgement);
        if said.and_then(SignedNotice::acknowledgement).as_ref() == Some(&statement) {
            return;
        }
        self.latest.say(&replica.writer().signer, Topic::Acknowledgement, &statement, now.wall);
    }

    pub(super) fn take_notices(
        &mut self,
        replica: &Replica,
        now: Now,
        from: OfficeId,
        notices: Vec<SignedNotice>,
    ) {
        let before = self.latest.version();
        let caught_up = self.peers.get(&from).is_some_and(|peer| peer.notices_seen == before);
        let mut learnt = false;
        let mut own = false;
        // Of many with the same subject the latest counts, and only that is looked at.
        let latest: BTreeMap<_, _> = {
            let mut notices: Vec<_> = notices.into_iter().take(NOTICES_PER_FRAME).collect();
            notices.sort_by_key(|notice| notice.counter);
            notices.into_iter().map(|notice| ((notice.office, notice.topic), notice)).collect()
        };
        for notice in latest.into_values() {
            if replica.roster().member(&notice.office).is_some()
                && Topic::STORED.contains(&notice.topic)
            {
                let is_own = notice.office == replica.office();
                let (office, counter) = (notice.office, notice.counter);
                let is_new = self.latest.learn(notice, from, now.wall, replica.context().verifier);
                if is_new {
                    self.contacts.note_notice(replica, office, counter, now);
                }
                learnt |= is_new;
                own |= is_new && is_own;
            }
        }
        if own {
            // We said it before our disk was restored, and may not hold any more what it says: we say what is so now,
            // and over it.
            self.acknowledged = None;
            self.acknowledge(replica, now);
            self.say_presence(replica, now);
            self.heard_own = true;
            self.report_now(replica, now);
        }
        if !learnt {
            return;
        }
        self.save_due.get_or_insert(now.monotonic.after(SAVE_DELAY));
        // What it told us it need not be told.
        if let Some(peer) = self.peers.get_mut(&from)
            && caught_up
        {
            peer.notices_seen = self.latest.version();
        }
        if !self.onward(&from).is_empty() {
            self.notices_soon(replica, now);
        }
    }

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
        if equal {
            peer.notices_seen = version;
            peer.notices_differ = (0, version);
            return;
        }
        let (times, at) = peer.notices_differ;
        let times = if at == version { times + 1 } else { 1 };
        peer.notices_differ = (times, version);
        // On rings the same two compare so seldom that what was on its way has come by the second time.
        if times > if self.overlay.mesh { 2 } else { 1 } {
            // That what a third office acknowledged is missing is seen only here.
            peer.notices_differ = (0, version);
            let all = self.latest.since(0).map(|it| it.version).collect();
            self.send_notices(vec![from], all);
            // If we are the one that lacks something, it has to find that out as well, and we may greet it seldom: among many.
            self.hello(replica, vec![from]);
        } else if self.overlay.mesh {
            // Each office tells what it acknowledged: if all told all, whoever comes back would get each of
            // them many times. But where a third one is, it may know from nobody else; nor what those said with whom it is
            // not linked; nor what it said itself, if it lost that with its disk: with a clock that was set back it isn't
            // heard before it says more.
            let told = [self.office, from];
            let lacks =
                |office: &OfficeId| peer.unlinked.as_ref().is_some_and(|it| it.contains(office));
            let wanted = |it: &&Posted| {
                let SignedNotice { office, topic, .. } = &it.notice;
                told.contains(office) || *topic == Topic::Presence || lacks(office)
            };
            let wanted = self.latest.since(0).filter(wanted).map(|it| it.version).collect();
            self.send_notices(vec![from], wanted);
        } else {
            self.notices_soon(replica, now);
        }
    }

    /// Sends the notices that were learnt as these versions, encoded once for all who get them, and with whom we are not
    /// linked.
    fn send_notices(&mut self, to: Vec<OfficeId>, versions: Vec<u64>) {
        let unlinked = self.unlinked();
        for office in &to {
            if let Some(peer) = self.peers.get_mut(office) {
                peer.notices_seen = self.latest.version();
                peer.told_unlinked = Some(unlinked.clone());
            }
        }
        let mut rest = &versions[..];
        loop {
            let (now, later) = rest.split_at(rest.len().min(NOTICES_PER_FRAME));
            let notices = now.iter().filter_map(|it| self.latest.at(*it)).cloned().collect();
            let unlinked = unlinked.iter().copied().collect();
            let frame = Message::Notices { unlinked, notices }.encode();
            self.effects.push(Outgoing::Push { to: to.clone(), frame });
            rest = later;
            if rest.is_empty() {
                return;
            }
        }
    }

    pub(super) fn flush_notices(&mut self, replica: &Replica, now: Now) {
        if self.overlay.mesh || self.rounds.is_ack_due {
            self.acknowledge(replica, now);
        }
        self.notices_pause = now.monotonic.after(NOTICE_PAUSE);
        let audience = self.audience();
        let unlinked = self.unlinked();
        let mut all: BTreeMap<Vec<u64>, Vec<OfficeId>> = BTreeMap::new();
        for (office, peer) in &self.peers {
            let is_for_it = |it: &&Posted| match it.notice.office == self.office {
                true => audience.contains(office),
                false => self.forwards(&it.from, office),
            };
            let news = self.latest.since(peer.notices_seen).filter(is_for_it);
            let versions: Vec<u64> = news.map(|it| it.version).collect();
            if !versions.is_empty() || peer.told_unlinked.as_ref() != Some(&unlinked) {
                all.entry(versions).or_default().push(*office);
            }
        }
        for (versions, to) in all {
            self.send_notices(to, versions);
        }
        self.save_due.get_or_insert(now.monotonic.after(SAVE_DELAY));
    }

    /// Notices to be stored with this step: all of them if entries are stored anyway, or one of ours is
    /// about to be sent, or it is time.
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

    /// What we hold may have changed since we last said what we hold.
    pub fn note_progress(&mut self, replica: &Replica, now: Now) {
        if self.acknowledged == Some(replica.graph().len()) {
            return;
        }
        match self.overlay.mesh || self.rounds.is_ack_due {
            true => self.notices_soon(replica, now),
            false => self.rounds.schedule(replica.roster().members().len(), now),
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

/// An address without the office's own name at its end, which the notice says anyway.
fn bare(address: &str) -> String {
    match address.rsplit_once("/p2p/") {
        Some((bare, name)) if !name.contains('/') => bare.to_owned(),
        _ => address.to_owned(),
    }
}
