//! What this office writes: in which log, with which salts, and what of it waits for a signature. The entries of a step
//! share one. Leaves to the replica what they say and where they stand.

use fasti_base::disk::{Pages, Table};
use fasti_base::ids::{EntryHash, Incarnation, LogId, NetworkId, OfficeId};
use sha2::{Digest as _, Sha256};

use crate::log::entry::{Entry, Run, Signature, Signer, first_prev};
use crate::log::graph::{Graph, Index};

/// Own entries that wait for a signature are signed at this many bytes, so that no run outgrows a
/// chunk; a signature per 64 kB costs nothing.
const RUN_BYTES_MAX: usize = 64 * 1024;

/// The name in [`Table::Meta`] of the incarnation under which this node writes.
pub const INCARNATION: &str = "incarnation";

#[derive(Clone)]
pub struct Writer {
    pub signer: Signer,
    /// The signer's office, except in a replica that only reads.
    pub(crate) office: OfficeId,
    /// The log that we write.
    pub own: Option<LogId>,
    /// The log in which was written last what somebody wrote who did not know all of it.
    pub aside: Option<Incarnation>,
    /// When this node was opened: wall clock, milliseconds since 1970.
    pub(crate) opened: i64,
    /// Entries of ours that were written since then, and not here: another node has our key.
    pub elsewhere: u64,
    /// What salts are made of: secret, and of this start alone.
    salts: ([u8; 32], u64),
    /// Entries that have no signature yet.
    unsigned: Vec<(Index, Entry)>,
    unsigned_bytes: usize,
    /// Signed since the last step: to be pushed.
    fresh: Vec<Run>,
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
            salts: (seed, 0),
            unsigned: Vec::new(),
            unsigned_bytes: 0,
            fresh: Vec::new(),
        }
    }

    pub(crate) fn office(&self) -> OfficeId {
        self.office
    }

    /// The log that we write; a new incarnation if there is none yet, or if the one we wrote has two
    /// histories.
    pub(crate) fn own_log(&mut self, graph: &Graph, pages: &mut Pages) -> LogId {
        match self.own {
            Some(own) if !graph.is_forked(&own) => own,
            _ => {
                // Never the same again: an office may come to sign two histories more than once.
                let [a, b, c, d, e, f, g, h, ..] = self.salt();
                let incarnation = Incarnation(u64::from_be_bytes([a, b, c, d, e, f, g, h]));
                let own = LogId { author: self.office(), incarnation };
                pages.put_as(Table::Meta, INCARNATION.as_bytes(), &incarnation);
                self.own = Some(own);
                own
            }
        }
    }

    pub(crate) fn salt(&mut self) -> [u8; 16] {
        let (seed, count) = &mut self.salts;
        *count += 1;
        let hash = Sha256::new().chain_update(seed).chain_update(count.to_be_bytes()).finalize();
        let mut salt = [0; 16];
        salt.copy_from_slice(&hash[..16]);
        salt
    }

    /// An entry that was appended waits for its signature.
    pub(crate) fn add(&mut self, at: Index, entry: Entry, graph: &mut Graph) {
        self.unsigned_bytes += entry.link.size();
        self.unsigned.push((at, entry));
        if self.unsigned_bytes >= RUN_BYTES_MAX {
            self.seal(graph);
        }
    }

    /// Signs what was written and not yet signed.
    pub(crate) fn seal(&mut self, graph: &mut Graph) {
        let entries = std::mem::take(&mut self.unsigned);
        self.unsigned_bytes = 0;
        let (Some((_, first)), Some((last, _))) = (entries.first(), entries.last()) else { return };
        let signature: Signature = self.signer.sign(&graph.node(*last).hash.0);
        graph.sign(*last, signature);
        let Entry { log, seq, prev, .. } = *first;
        let links = entries.into_iter().map(|(_, entry)| entry.link).collect();
        self.fresh.push(Run { log, first: seq, prev, links, signature });
    }

    /// What was signed since this was asked last.
    pub(crate) fn take_fresh(&mut self) -> Vec<Run> {
        std::mem::take(&mut self.fresh)
    }

    /// Others may hold entries of ours that we lack, after a restore; but none that is younger than this start. Whether this
    /// is the first of those.
    pub(crate) fn is_first_elsewhere(&mut self, entry: &Entry) -> bool {
        let elsewhere = entry.log.author == self.office() && entry.link.time > self.opened;
        self.elsewhere += u64::from(elsewhere);
        elsewhere && self.elsewhere == 1
    }
}

/// Where the next entry of a log stands: its number, and the entry before it.
pub(crate) fn next_place(graph: &Graph, network: NetworkId, log: &LogId) -> (u64, EntryHash) {
    match graph.last(log) {
        Some(last) => (last.seq + 1, last.hash),
        None => (1, first_prev((graph.len() > 0).then_some(network))),
    }
}
