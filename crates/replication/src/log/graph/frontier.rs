//! The frontier, by which two nodes find out which entries one of them lacks.
//!
//! Each office's log is a hash chain, so its last entry stands for all earlier ones. The frontier has one [`Line`] for each
//! branch, so a forked log has several. Peers first compare digests of their frontiers, then the lines, and then request
//! each log from some sequence number on. [`Wanted`] is such a request in terms of this node's own indexes.

use fasti_base::ids::{Digest, EntryHash, LogId};
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use super::{Branch, Clock, Graph, Index};

/// One line of a frontier: the last entry of a log, or of one history of a forked log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Line {
    /// The log.
    pub log: LogId,
    /// Its last sequence number.
    pub seq: u64,
    /// The hash of that entry.
    pub hash: EntryHash,
}

impl Line {
    /// The line for a branch's last entry.
    pub(super) fn of(branch: &Branch) -> Self {
        let seq = branch.seq + u64::from(branch.count) - 1;
        Self { log: branch.log, seq, hash: branch.hash }
    }
}

/// The part of the local log that a peer requests.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Wanted {
    /// The lowest index.
    pub(in crate::log) first: Index,
    /// The exclusive upper bound on indexes.
    pub(in crate::log) end: Index,
    /// The first requested position in each branch.
    pub(in crate::log) from: Clock,
}

impl Graph {
    /// The digest of the frontier: SHA-256 over its lines, sorted by log.
    pub fn digest(&self) -> Digest {
        if let Some(digest) = self.digest.get() {
            return digest;
        }
        let mut sha = Sha256::new();
        sha.update(b"fasti/frontier/1\0");
        for Line { log, seq, hash } in self.lines_since(0) {
            sha.update(log.author.0);
            sha.update(log.incarnation.0.to_be_bytes());
            sha.update(seq.to_be_bytes());
            sha.update(hash.0);
        }
        let digest = Digest(sha.finalize().into());
        self.digest.set(Some(digest));
        digest
    }

    /// The lines of the logs that grew from this index on: one for each history. Sorted by log, then by
    /// sequence number, then by hash.
    pub(crate) fn lines_since(&self, index: Index) -> Vec<Line> {
        let grown = self.branches.iter().filter(|branch| branch.last >= index);
        let mut lines: Vec<_> = grown.map(Line::of).collect();
        lines.sort_by_key(|line| (line.log, line.seq, line.hash));
        lines
    }

    /// Resolves a request for logs, each from a sequence number on, within the first `end` entries.
    pub(crate) fn wanted(&self, from: &[(LogId, u64)], end: Index) -> Wanted {
        let mut wanted = Wanted { first: end, end: end.min(self.length), from: Clock::new() };
        for (log, seq) in from {
            for branch in self.logs.get(log).into_iter().flat_map(|log| &log.branches) {
                // A branch that starts after `seq` is wanted whole.
                let first_seq = self.branches[*branch as usize].seq;
                let nth = u32::try_from(seq.saturating_sub(first_seq)).unwrap_or(u32::MAX);
                let Some(first) = self.nth(*branch, nth).filter(|at| *at < end) else { continue };

                wanted.first = wanted.first.min(first);
                let lowest = wanted.from.entry(*branch).or_insert(nth);
                *lowest = nth.min(*lowest);
            }
        }
        wanted
    }
}

impl Wanted {
    /// Whether no entry is requested.
    pub fn is_empty(&self) -> bool {
        self.from.is_empty()
    }

    /// Drops one branch from the request. The simulator uses this to inject a fault.
    pub fn skip_one(&mut self) {
        self.from.pop_first();
    }
}
