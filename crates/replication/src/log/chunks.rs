//! Chunks: cutting what a peer wants out of the stored log. Pure, so that the production shell (which
//! reads redb on a thread of its own) and the simulator ship exactly the same.
//!
//! Inside a bundle only each run's last entry is signed. Entries of one bundle lie side by side in a
//! receiver's log, so at the places where bundles met every run ends signed, and only there may a later
//! chunk end. A bundle never outgrows [`CHUNK_BYTES_MAX`] on its way through many nodes, as
//! a chunk that would is cut at the place before.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::disk::{Disk, DiskError};
use fasti_base::ids::{EntryHash, LogId};

use crate::log::entry::{BODY_BYTES_MAX, Bundle, ENTRIES_MAX, Entry, Link, Run, Signature};
use crate::log::graph::Wanted;
use crate::log::read::Entries;
use crate::log::row::Row;

/// Bytes of entries in a chunk. Large enough that a round trip is worth it and that zstd and
/// Automerge's batches gain (some 500 changes), small enough to start applying at once; a larger
/// entry gets a chunk of its own, with the rest of its run.
pub const CHUNK_BYTES_MAX: usize = 256 * 1024;
const _: () = assert!(CHUNK_BYTES_MAX > BODY_BYTES_MAX + 1024);

/// What an entry counts for besides its body and its parents.
const ENTRY_BYTES: usize = 48;
const _: () = assert!(CHUNK_BYTES_MAX / ENTRY_BYTES <= ENTRIES_MAX);

/// Cuts rows, given in local order, into bundles.
#[derive(Debug, Default)]
pub struct Chunks {
    rows: Vec<Row>,
    /// Bytes of `rows`.
    bytes: usize,
    /// The same up to the last place where it may be cut.
    cut: usize,
    cut_bytes: usize,
    /// Entries that are not signed, and on which none of their log has followed.
    open: BTreeSet<EntryHash>,
}

impl Chunks {
    /// Starts empty.
    pub fn new() -> Self {
        Self::default()
    }

    /// Takes the next row, and gives a bundle if one is full.
    pub fn add(&mut self, row: Row) -> Option<Bundle> {
        let bytes = row_bytes(&row);
        let full = self.cut > 0 && self.bytes + bytes > CHUNK_BYTES_MAX;
        let chunk = full.then(|| self.take_cut());
        self.open.remove(&row.entry.prev);
        if row.signature.is_none() {
            self.open.insert(row.hash);
        }
        self.rows.push(row);
        self.bytes += bytes;
        if self.open.is_empty() {
            self.cut = self.rows.len();
            self.cut_bytes = self.bytes;
        }
        chunk
    }

    /// Gives the rest. Rows after the last signed place stay out: nobody could check them.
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

/// Cuts what a peer wants out of the log (see [`crate::Effect::Serve`]). `send` gets each bundle, and whether it is the last
/// one; it says whether to go on.
///
/// # Errors
/// [`DiskError`]
pub fn serve(
    disk: &dyn Disk,
    wanted: &Wanted,
    mut send: impl FnMut(Bundle, bool) -> bool,
) -> Result<(), DiskError> {
    let (mut chunks, mut entries) = (Chunks::new(), Entries::new(disk));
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

/// Makes runs of rows: one for each chain of entries. Each chain's last row must be signed.
pub fn bundle(rows: impl IntoIterator<Item = Row>) -> Bundle {
    struct Chain {
        log: LogId,
        first: u64,
        prev: EntryHash,
        links: Vec<Link>,
        signature: Option<Signature>,
    }
    let mut chains: Vec<Chain> = Vec::new();
    // By their last entry: which chain.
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
