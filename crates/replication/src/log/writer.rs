//! The state for writing local entries: the current log, the salts, and the entries that await a signature. The entries
//! of one step share a signature. The replica chooses their statements and parents.
//!
//! An office can write several logs, each named by a random *incarnation*. It starts a new one if continuing the old one
//! could fork it, for example after a restore.

use fasti_base::disk::{Pages, Table};
use fasti_base::ids::{EntryHash, Incarnation, LogId, NetworkId, OfficeId};
use sha2::{Digest as _, Sha256};

use crate::log::entry::{Entry, Run, Signature, Signer, first_prev};
use crate::log::graph::{Graph, Index};

/// Pending entries are signed at this size, so that no run outgrows a chunk. One signature per 64 kB is negligible.
const RUN_BYTES_MAX: usize = 64 * 1024;

/// The name in [`Table::Meta`] of the incarnation under which this node writes.
pub const INCARNATION: &str = "incarnation";

/// This node's key, its current log and its unsigned entries.
#[derive(Clone)]
pub struct Writer {
    /// The office's secret key.
    pub signer: Signer,
    /// The signer's office, except in a replica that only reads.
    pub(crate) office: OfficeId,
    /// This node's main log.
    pub own: Option<LogId>,
    /// The log of the last entry from [`append_to_branch`](crate::replica::Replica::append_to_branch).
    pub aside: Option<Incarnation>,
    /// When this node was opened, in Unix milliseconds.
    pub(crate) opened: i64,
    /// The number of this office's entries written elsewhere since then. Any such entry means that another node has the
    /// key.
    pub elsewhere: u64,
    /// Secret, and unique to this start.
    salt_seed: [u8; 32],
    /// The number of salts derived from it.
    salt_count: u64,
    /// Entries that have no signature yet.
    unsigned: Vec<(Index, Entry)>,
    unsigned_bytes: usize,
    /// The runs signed since the last step, to be pushed.
    signed_runs: Vec<Run>,
}

impl Writer {
    pub(crate) fn new(signer: Signer, seed: [u8; 32]) -> Self {
        Self {
            office: signer.office(),
            signer,
            own: None,
            aside: None,
            opened: i64::MAX,
            elsewhere: 0,
            salt_seed: seed,
            salt_count: 0,
            unsigned: Vec::new(),
            unsigned_bytes: 0,
            signed_runs: Vec::new(),
        }
    }

    pub(crate) fn office(&self) -> OfficeId {
        self.office
    }

    /// This node's main log. Starts a new incarnation if there is none yet, or if the current one has forked.
    pub(crate) fn own_log(&mut self, graph: &Graph, pages: &mut Pages) -> LogId {
        match self.own {
            Some(own) if !graph.is_forked(&own) => own,
            _ => {
                // A new random value each time, because an office can fork more than once.
                let [a, b, c, d, e, f, g, h, ..] = self.salt();
                let incarnation = Incarnation(u64::from_be_bytes([a, b, c, d, e, f, g, h]));
                let own = LogId { author: self.office(), incarnation };
                pages.put_as(Table::Meta, INCARNATION.as_bytes(), &incarnation);
                self.own = Some(own);
                own
            }
        }
    }

    /// The next unpredictable value. An entry's body includes one, so that its hash does not reveal it after an erasure.
    pub(crate) fn salt(&mut self) -> [u8; 16] {
        self.salt_count += 1;
        let count = self.salt_count.to_be_bytes();
        let hash = Sha256::new().chain_update(self.salt_seed).chain_update(count).finalize();
        let mut salt = [0; 16];
        salt.copy_from_slice(&hash[..16]);
        salt
    }

    /// Queues an appended entry for signing.
    pub(crate) fn add(&mut self, at: Index, entry: Entry, graph: &mut Graph) {
        self.unsigned_bytes += entry.link.size();
        self.unsigned.push((at, entry));
        if self.unsigned_bytes >= RUN_BYTES_MAX {
            self.seal(graph);
        }
    }

    /// Signs the pending entries as one run.
    pub(crate) fn seal(&mut self, graph: &mut Graph) {
        let entries = std::mem::take(&mut self.unsigned);
        self.unsigned_bytes = 0;
        let (Some((_, first)), Some((last, _))) = (entries.first(), entries.last()) else { return };
        let signature: Signature = self.signer.sign(&graph.node(*last).hash.0);
        graph.sign(*last, signature);
        let Entry { log, seq, prev, .. } = *first;
        let links = entries.into_iter().map(|(_, entry)| entry.link).collect();
        self.signed_runs.push(Run { log, first: seq, prev, links, signature });
    }

    /// The runs signed since the last call.
    pub(crate) fn take_signed_runs(&mut self) -> Vec<Run> {
        std::mem::take(&mut self.signed_runs)
    }

    /// Counts a received entry of this office that is newer than this start, and returns whether it is the first. After
    /// a restore, peers can hold entries that this node lacks, but only older ones.
    pub(crate) fn note_if_written_elsewhere(&mut self, entry: &Entry) -> bool {
        if entry.log.author != self.office() || entry.link.time <= self.opened {
            return false;
        }
        self.elsewhere += 1;
        self.elsewhere == 1
    }
}

/// The sequence number and `prev` of a log's next entry.
pub(crate) fn next_place(graph: &Graph, network: NetworkId, log: &LogId) -> (u64, EntryHash) {
    match graph.last(log) {
        Some(last) => (last.seq + 1, last.hash),
        None => (1, first_prev((graph.len() > 0).then_some(network))),
    }
}
