//! Splits the entries that a peer requests into chunks. The code is pure, so that the production node (which reads redb
//! on its own thread) and the simulator send identical chunks.
//!
//! Each chunk is one bundle. Only the last entry of each run in a bundle is signed. A receiver stores a bundle's
//! entries consecutively, so every run ends with a signature at the boundaries between bundles, and a later chunk may
//! end only there. A bundle does not outgrow [`CHUNK_BYTES_MAX`] as nodes relay it, because a chunk that would is cut
//! at the previous boundary.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::disk::{Disk, DiskError};
use fasti_base::ids::{EntryHash, LogId};

use crate::log::entry::{BODY_BYTES_MAX, Bundle, ENTRIES_MAX, Entry, Link, Run, Signature};
use crate::log::graph::Wanted;
use crate::log::read::Entries;
use crate::log::row::Row;

/// The target size of a chunk's entries, in bytes. It is large enough to justify a round trip and to benefit zstd and
/// batched merging (about 500 changes), and small enough to apply at once. A larger entry gets its own chunk, with the
/// rest of its run.
pub const CHUNK_BYTES_MAX: usize = 256 * 1024;
const _: () = assert!(CHUNK_BYTES_MAX > BODY_BYTES_MAX + 1024);

/// The size counted for an entry in addition to its body and parents.
const ENTRY_BYTES: usize = 48;
const _: () = assert!(CHUNK_BYTES_MAX / ENTRY_BYTES <= ENTRIES_MAX);

/// Cuts rows, given in local order, into bundles.
#[derive(Debug, Default)]
pub struct Chunks {
    rows: Vec<Row>,
    /// Bytes of `rows`.
    bytes: usize,
    /// The number of rows up to the last *cut*: a point at which each log's last entry is signed, so that a bundle can end.
    cut: usize,
    /// Bytes of those rows.
    cut_bytes: usize,
    /// The unsigned entries that have no successor in their log yet.
    unsigned_ends: BTreeSet<EntryHash>,
}

impl Chunks {
    /// Starts empty.
    pub fn new() -> Self {
        Self::default()
    }

    /// Adds the next row, and returns a bundle if one is full.
    pub fn add(&mut self, row: Row) -> Option<Bundle> {
        let bytes = row_bytes(&row);
        let full = self.cut > 0 && self.bytes + bytes > CHUNK_BYTES_MAX;
        let chunk = full.then(|| self.take_cut());

        self.unsigned_ends.remove(&row.entry.prev);
        if row.signature.is_none() {
            self.unsigned_ends.insert(row.hash);
        }
        self.rows.push(row);
        self.bytes += bytes;
        if self.unsigned_ends.is_empty() {
            self.cut = self.rows.len();
            self.cut_bytes = self.bytes;
        }
        chunk
    }

    /// Returns the last bundle. It omits the rows after the last possible cut, because a receiver could not verify
    /// them.
    pub fn finish(mut self) -> Bundle {
        self.take_cut()
    }

    fn take_cut(&mut self) -> Bundle {
        let rest = self.rows.split_off(self.cut);
        let rows = std::mem::replace(&mut self.rows, rest);
        self.bytes -= self.cut_bytes;
        self.cut = 0;
        self.cut_bytes = 0;
        bundle(rows)
    }
}

fn row_bytes(row: &Row) -> usize {
    row.entry.link.bytes() + ENTRY_BYTES
}

/// Reads the entries that a peer requests, for [`Outgoing::Serve`](crate::gossip::outgoing::Outgoing::Serve). `send`
/// gets each bundle and whether it is the last, and returns whether to continue.
///
/// # Errors
/// [`DiskError`]
pub fn serve(
    disk: &dyn Disk,
    wanted: &Wanted,
    mut send: impl FnMut(Bundle, bool) -> bool,
) -> Result<(), DiskError> {
    let mut chunks = Chunks::new();
    let mut entries = Entries::new(disk);
    for index in wanted.first..wanted.end {
        if entries.is_from(index, &wanted.from)?
            && let Some(bundle) = chunks.add(entries.row(index)?)
            && !send(bundle, false)
        {
            return Ok(());
        }
    }
    send(chunks.finish(), true);
    Ok(())
}

/// Groups rows into runs, one for each chain of entries. Each chain's last row must be signed.
pub fn bundle(rows: impl IntoIterator<Item = Row>) -> Bundle {
    struct Chain {
        log: LogId,
        first: u64,
        prev: EntryHash,
        links: Vec<Link>,
        signature: Option<Signature>,
    }
    let mut chains: Vec<Chain> = Vec::new();
    // The index of each chain, by its last entry.
    let mut ends: BTreeMap<EntryHash, usize> = BTreeMap::new();
    for Row { hash, signature, entry, .. } in rows {
        let Entry { log, seq, prev, link } = entry;
        // The first entry of a log follows the founding entry, which may be the last one of the founder's first log.
        let place = match ends.get(&prev).copied() {
            Some(place) if chains[place].log == log => {
                ends.remove(&prev);
                place
            }
            _ => {
                chains.push(Chain { log, first: seq, prev, links: Vec::new(), signature: None });
                chains.len() - 1
            }
        };
        ends.insert(hash, place);
        chains[place].links.push(link);
        chains[place].signature = signature;
    }
    chains.sort_by_key(|chain| (chain.log, chain.first));
    let runs = chains.into_iter().filter_map(|chain| {
        let Chain { log, first, prev, links, signature } = chain;
        Some(Run { log, first, prev, links, signature: signature? })
    });
    runs.collect()
}
