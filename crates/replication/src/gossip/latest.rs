//! Stores each office's latest notice on each topic, including this office's, and the peer that delivered it. The
//! parent module decides when and where to send them.
//!
//! Of an office's notices on one topic, such as its presence, the one with the highest counter wins. A `version` is local:
//! it numbers the notices in the order in which this node added them.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::ids::OfficeId;
use sha2::{Digest as _, Sha256};

use crate::log::entry::{Signer, Verifier};
use crate::notice::{SignedNotice, Topic};

type Key = (OfficeId, Topic);

/// An office's latest notice on a topic.
pub struct Posted {
    /// The notice as signed.
    pub notice: SignedNotice,
    /// The store's version when this notice was added.
    pub(crate) version: u64,
    /// The peer that delivered it, or the office itself if that is unknown.
    pub(crate) from: OfficeId,
    /// When it arrived, in Unix milliseconds. `None` if that was before this start.
    heard: Option<i64>,
}

/// The latest notices, by office and topic.
#[derive(Default)]
pub struct LatestNotices {
    notices: BTreeMap<Key, Posted>,
    by_version: BTreeMap<u64, Key>,
    version: u64,
    /// Increases with every presence.
    presences: u64,
    /// Increases with every list of users.
    user_lists: u64,
    /// The cached result of [`Self::digest`].
    digest: Option<[u8; 16]>,
    /// Not yet stored.
    unsaved: BTreeSet<Key>,
    /// An unsaved notice is this office's own, and must be stored before it is sent.
    own_unsaved: bool,
}

impl LatestNotices {
    /// Adds a notice from the disk.
    pub fn reload(&mut self, notice: SignedNotice) {
        let from = notice.office;
        self.put(notice, from, None);
        self.unsaved.clear();
    }

    /// Adds a peer's notice if it is newer than the held one and correctly signed. Returns whether it did.
    pub(crate) fn learn(
        &mut self,
        notice: SignedNotice,
        from: OfficeId,
        wall: i64,
        verifier: &dyn Verifier,
    ) -> bool {
        let held = self.about(&notice.office, notice.topic);
        if held.is_some_and(|held| held.counter >= notice.counter) || !notice.is_genuine(verifier) {
            return false;
        }
        self.put(notice, from, Some(wall));
        true
    }

    /// Signs a notice of this office. The counter follows the wall clock, so it increases even if the last one was lost
    /// with the disk. It also increases if the clock was set back, because notices are stored before they are sent.
    pub(crate) fn sign(
        &mut self,
        signer: &Signer,
        topic: Topic,
        body: &impl serde::Serialize,
        wall: i64,
    ) {
        let office = signer.office();
        let last = self.about(&office, topic).map_or(0, |held| held.counter);
        let counter = last.saturating_add(1).max(u64::try_from(wall).unwrap_or(0));
        self.put(SignedNotice::new(signer, topic, counter, body), office, Some(wall));
        self.own_unsaved = true;
    }

    fn put(&mut self, notice: SignedNotice, from: OfficeId, heard: Option<i64>) {
        let key = (notice.office, notice.topic);
        self.version += 1;
        self.digest = None;
        self.presences += u64::from(notice.topic == Topic::Presence);
        self.user_lists += u64::from(notice.topic == Topic::Users);
        self.by_version.insert(self.version, key);
        let posted = Posted { notice, version: self.version, from, heard };
        if let Some(old) = self.notices.insert(key, posted) {
            self.by_version.remove(&old.version);
        }
        self.unsaved.insert(key);
    }

    /// Drops an office's notices.
    pub(crate) fn forget(&mut self, office: &OfficeId) {
        for topic in Topic::STORED {
            if let Some(old) = self.notices.remove(&(*office, topic)) {
                self.by_version.remove(&old.version);
                self.unsaved.remove(&(*office, topic));
                self.digest = None;
            }
        }
    }

    /// An office's latest notice on a topic.
    pub fn about(&self, office: &OfficeId, topic: Topic) -> Option<&SignedNotice> {
        self.notices.get(&(*office, topic)).map(|posted| &posted.notice)
    }

    /// When an office's latest notice arrived, directly or through a peer.
    pub(crate) fn last_heard(&self, office: &OfficeId) -> Option<i64> {
        Topic::STORED.iter().filter_map(|topic| self.notices.get(&(*office, *topic))?.heard).max()
    }

    /// The latest time in other offices' notices, in Unix milliseconds.
    pub fn clock_of_others(&self, own: &OfficeId) -> Option<i64> {
        let others = self.notices.values().filter(|posted| posted.notice.office != *own);
        others.filter_map(|posted| i64::try_from(posted.notice.counter).ok()).max()
    }

    pub(crate) fn len(&self) -> usize {
        self.notices.len()
    }

    /// A counter that increases with every new notice.
    pub fn version(&self) -> u64 {
        self.version
    }

    /// A counter that increases with every new [`Topic::Presence`] notice.
    pub fn presences(&self) -> u64 {
        self.presences
    }

    /// A counter that increases with every new [`Topic::Users`] notice.
    pub fn user_lists(&self) -> u64 {
        self.user_lists
    }

    /// The notices added after a version, oldest first.
    pub fn since(&self, version: u64) -> impl Iterator<Item = &Posted> {
        self.by_version.range(version + 1..).filter_map(|(_, key)| self.notices.get(key))
    }

    /// The notice added at this version, unless it was replaced.
    pub(crate) fn at(&self, version: u64) -> Option<&SignedNotice> {
        Some(&self.notices.get(self.by_version.get(&version)?)?.notice)
    }

    /// Half a SHA-256 over office, topic and counter of all notices.
    pub(crate) fn digest(&mut self) -> [u8; 16] {
        if let Some(digest) = self.digest {
            return digest;
        }
        let mut sha = Sha256::new();
        sha.update(b"fasti/notices/1\0");
        for ((office, topic), posted) in &self.notices {
            sha.update(office.0);
            sha.update([*topic as u8]);
            sha.update(posted.notice.counter.to_be_bytes());
        }
        let hash: [u8; 32] = sha.finalize().into();
        let mut half = [0; 16];
        half.copy_from_slice(&hash[..16]);
        self.digest = Some(half);
        half
    }

    /// Whether one of this office's notices is not stored yet.
    pub(crate) fn has_own_unsaved(&self) -> bool {
        self.own_unsaved
    }

    /// The notices to store.
    pub(crate) fn take_unsaved(&mut self) -> Vec<SignedNotice> {
        self.own_unsaved = false;
        std::mem::take(&mut self.unsaved)
            .iter()
            .filter_map(|key| Some(self.notices.get(key)?.notice.clone()))
            .collect()
    }

    pub(crate) fn has_unsaved(&self) -> bool {
        !self.unsaved.is_empty()
    }
}
