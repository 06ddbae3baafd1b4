//! Compares the network's Automerge document with peers' documents.
//!
//! Offices with the same entries must have the same heads. Offices with different entries, as during a partition or a catch-up,
//! cannot be compared, so the last result stands.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::{Duration, Instant};

use fasti_base::ids::{Digest, OfficeId};
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use super::status::{NetworkState, NetworkStatus};

/// A peer's report can be about a frontier that this office has already left.
const OWN_REPORTS_MAX: usize = 64;
/// A peer that has not reported for this long is forgotten. It may have left, or turned its document off.
const SILENCE_MAX: Duration = Duration::from_secs(60 * 60);

/// The document that an office has derived from a set of entries. The order of the fields is the wire format.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HeadsReport {
    frontier: [u8; 32],
    format: u32,
    /// The hash of the document's URL and heads.
    digest: [u8; 32],
}

#[derive(Default)]
pub(super) struct Comparison {
    /// This office's last reports, oldest first.
    own: VecDeque<HeadsReport>,
    peers: BTreeMap<OfficeId, Peer>,
}

struct Peer {
    report: HeadsReport,
    reported_at: Instant,
    /// The result for its last report that could be compared.
    differs: bool,
}

impl HeadsReport {
    /// The report for a log with this frontier and number of entries. `None` unless the document reflects exactly those.
    pub fn new(status: &NetworkStatus, frontier: Digest, entries: u64) -> Option<Self> {
        if status.state != NetworkState::Current || status.entries != entries {
            return None;
        }

        let mut digest = Sha256::new_with_prefix(status.document.as_ref()?);
        for head in &status.heads {
            digest.update(head);
        }
        Some(Self { frontier: frontier.0, format: status.format, digest: digest.finalize().into() })
    }

    fn has_same_source(&self, other: &Self) -> bool {
        self.frontier == other.frontier && self.format == other.format
    }
}

impl Comparison {
    pub(super) fn note_own(&mut self, report: HeadsReport) {
        self.own.retain(|earlier| !earlier.has_same_source(&report));
        if self.own.len() == OWN_REPORTS_MAX {
            self.own.pop_front();
        }
        self.own.push_back(report);

        for peer in self.peers.values_mut() {
            peer.compare(&report);
        }
    }

    pub(super) fn note_peer(&mut self, office: OfficeId, report: HeadsReport, now: Instant) {
        let differs = self.peers.get(&office).is_some_and(|peer| peer.differs);
        let mut peer = Peer { report, reported_at: now, differs };
        for own in &self.own {
            peer.compare(own);
        }
        self.peers.insert(office, peer);
    }

    /// The peers that have derived another document from the same entries.
    pub(super) fn differing(&mut self, now: Instant) -> BTreeSet<OfficeId> {
        self.peers.retain(|_, peer| now.duration_since(peer.reported_at) < SILENCE_MAX);
        self.peers.iter().filter(|(_, peer)| peer.differs).map(|(office, _)| *office).collect()
    }
}

impl Peer {
    fn compare(&mut self, own: &HeadsReport) {
        if self.report.has_same_source(own) {
            self.differs = self.report.digest != own.digest;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const DENVER: OfficeId = OfficeId([1; 32]);

    fn report(frontier: u8, heads: u8) -> HeadsReport {
        HeadsReport { frontier: [frontier; 32], format: 2, digest: [heads; 32] }
    }

    #[test]
    fn other_entries_or_another_format_are_no_difference() {
        let now = Instant::now();
        let mut comparison = Comparison::default();
        comparison.note_own(report(1, 1));

        for theirs in [report(2, 2), HeadsReport { format: 3, ..report(1, 2) }] {
            comparison.note_peer(DENVER, theirs, now);
            assert!(comparison.differing(now).is_empty());
        }
    }

    #[test]
    fn a_difference_lasts_until_the_heads_agree_or_the_peer_is_silent() {
        let now = Instant::now();
        let mut comparison = Comparison::default();
        comparison.note_peer(DENVER, report(1, 9), now);
        comparison.note_own(report(1, 1));
        comparison.note_peer(DENVER, report(2, 2), now);
        assert_eq!(comparison.differing(now), [DENVER].into());

        comparison.note_own(report(2, 2));
        assert!(comparison.differing(now).is_empty());

        comparison.note_peer(DENVER, report(1, 9), now);
        assert_eq!(comparison.differing(now), [DENVER].into());
        assert!(comparison.differing(now + SILENCE_MAX).is_empty());
    }
}
