//! The latest notices: of each office on each topic, ours among them, and from whom we have it.
//! Leaves to `gossip` when to send, and to whom.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::ids::OfficeId;
use sha2::{Digest as _, Sha256};

use crate::log::entry::{Signer, Verifier};
use crate::notice::{SignedNotice, Topic};

type Key = (OfficeId, Topic);

/// A notice that is the latest of its kind.
pub struct Posted {
    pub notice: SignedNotice,
    /// Rises with every notice we learn.
    pub(crate) version: u64,
    /// The peer that told us; the office itself if nobody is known to have.
    pub(crate) from: OfficeId,
    /// When we heard it: wall clock, milliseconds since 1970; none if before the start.
    heard: Option<i64>,
}

#[derive(Default)]
pub struct LatestNotices {
    notices: BTreeMap<Key, Posted>,
    by_version: BTreeMap<u64, Key>,
    version: u64,
    /// Rises with every presence we learn.
    presences: u64,
    /// Increases with every list of users.
    user_lists: u64,
    /// Until the next notice: half of a hash over all of them.
    digest: Option<[u8; 16]>,
    /// Not yet stored.
    unsaved: BTreeSet<Key>,
    /// One of them is ours: to be stored before anyone hears it.
    own_unsaved: bool,
}

impl LatestNotices {
    /// Takes a stored notice.
    pub fn reload(&mut self, notice: SignedNotice) {
        let from = notice.office;
        self.put(notice, from, None);
        self.unsaved.clear();
    }

    /// Takes a peer's notice if it is newer than what is here and genuine.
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

    /// Says something about ourselves. The counter follows the wall clock, so that it rises even if
    /// the last one was lost with the disk. It rises over what was said before even if the clock was
    /// set back, because what we say is stored before it is sent.
    pub(crate) fn say(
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

    /// Forgets what an office said.
    pub(crate) fn forget(&mut self, office: &OfficeId) {
        for topic in Topic::STORED {
            if let Some(old) = self.notices.remove(&(*office, topic)) {
                self.by_version.remove(&old.version);
                self.unsaved.remove(&(*office, topic));
                self.digest = None;
            }
        }
    }

    pub fn about(&self, office: &OfficeId, topic: Topic) -> Option<&SignedNotice> {
        self.notices.get(&(*office, topic)).map(|it| &it.notice)
    }

    /// When an office last said something, to us or to others.
    pub(crate) fn last_heard(&self, office: &OfficeId) -> Option<i64> {
        Topic::STORED.iter().filter_map(|topic| self.notices.get(&(*office, *topic))?.heard).max()
    }

    /// The latest moment that others' clocks have had, as far as they said something (milliseconds since 1970).
    pub fn clock_of_others(&self, own: &OfficeId) -> Option<i64> {
        let others = self.notices.values().filter(|it| it.notice.office != *own);
        others.filter_map(|it| i64::try_from(it.notice.counter).ok()).max()
    }

    pub(crate) fn len(&self) -> usize {
        self.notices.len()
    }

    pub fn version(&self) -> u64 {
        self.version
    }

    pub fn presences(&self) -> u64 {
        self.presences
    }

    pub fn user_lists(&self) -> u64 {
        self.user_lists
    }

    /// What was learnt after a version.
    pub fn since(&self, version: u64) -> impl Iterator<Item = &Posted> {
        self.by_version.range(version + 1..).filter_map(|(_, key)| self.notices.get(key))
    }

    /// What was learnt as this version.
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

    /// Whether we said something that is not yet stored.
    pub(crate) fn has_own_unsaved(&self) -> bool {
        self.own_unsaved
    }

    /// What is not yet stored.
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
