//! The index from hashes to entries. Recent entries are in memory. The excess is flushed in hash order, so that
//! adjacent hashes share a write: each costs a fraction of a page, and no step writes many pages.
//!
//! On disk, a *bucket* is one row for all hashes with the same first two bytes. Each round of flushing writes the
//! buckets in order, a few with each save, and then the next round starts.

use std::collections::BTreeMap;
use std::sync::Arc;

use fasti_base::disk::{Pages, Table};
use fasti_base::ids::EntryHash;

use crate::log::block::Index;

/// The bytes per entry in a row of [`Table::Hashes`]: the four hash bytes after the two-byte key, and the index.
const ITEM_BYTES: usize = 8;

/// The in-memory part of the index, and the progress of flushing it.
#[derive(Clone, Debug)]
pub(crate) struct Hashes {
    /// By the hash's first byte. Clones share these maps, and a write copies only the one that it changes.
    recent: BTreeMap<u8, Arc<BTreeMap<EntryHash, Index>>>,
    /// The number of entries in `recent`.
    count: usize,
    /// The maximum for `count` after a save.
    cached_entries: usize,
    /// The next two-byte prefix to flush.
    next_prefix: u32,
    /// All entries before this one are on the disk.
    stored: Index,
    /// All entries before this one are on the disk once the current round of flushing ends.
    round_covers: Index,
    /// Whether any entry is on the disk.
    has_flushed: bool,
    /// Whether the present round must end with the next save. Each start begins a new round, so on a node that is
    /// restarted often none would end, and each start would read more entries.
    is_overdue: bool,
}

fn bucket(hash: &EntryHash) -> [u8; 2] {
    [hash.0[0], hash.0[1]]
}

/// The hash that starts with a bucket's key, and continues with one repeated byte.
fn padded(key: [u8; 2], filler: u8) -> EntryHash {
    let mut hash = [filler; 32];
    hash[..2].copy_from_slice(&key);
    EntryHash(hash)
}

impl Hashes {
    /// An index with nothing in memory. The caller must add the entries from `stored` to `length`, the graph's entry count.
    pub(crate) fn new(cached_entries: usize, stored: Index, length: Index) -> Self {
        let has_flushed = stored > 0;
        let is_overdue = length.saturating_sub(stored) as usize > cached_entries;
        Self {
            recent: BTreeMap::new(),
            count: 0,
            cached_entries,
            next_prefix: 0,
            stored,
            round_covers: length,
            has_flushed,
            is_overdue,
        }
    }

    pub(crate) fn stored(&self) -> Index {
        self.stored
    }

    pub(crate) fn add(&mut self, hash: EntryHash, at: Index) {
        let shard = Arc::make_mut(self.recent.entry(hash.0[0]).or_default());
        self.count += usize::from(shard.insert(hash, at).is_none());
    }

    fn recent_from(&self, first: EntryHash) -> impl Iterator<Item = (&EntryHash, &Index)> {
        self.recent.range(first.0[0]..).flat_map(move |(_, shard)| shard.range(first..))
    }

    /// The entries whose hashes may have this prefix, which must be at least 6 bytes long.
    pub(crate) fn find(&self, pages: &Pages, prefix: &[u8]) -> Vec<Index> {
        let mut first = EntryHash([0; 32]);
        first.0[..prefix.len()].copy_from_slice(prefix);
        let recent = self.recent_from(first).take_while(|(hash, _)| hash.0.starts_with(prefix));
        let mut found: Vec<Index> = recent.map(|(_, at)| *at).collect();
        if found.is_empty() && self.has_flushed {
            let row = pages.read(Table::Hashes, &prefix[..2]).unwrap_or_default();
            let (items, _) = row.as_chunks::<ITEM_BYTES>();
            let matching = items.iter().filter(|item| item[..4] == prefix[2..6]);
            found.extend(matching.map(|[.., a, b, c, d]| Index::from_be_bytes([*a, *b, *c, *d])));
        }
        found
    }

    /// Flushes the excess entries. `length` is the graph's entry count.
    pub(crate) fn save(&mut self, pages: &mut Pages, length: Index) {
        while self.count > self.cached_entries || self.is_overdue {
            match self.next_bucket() {
                Some(key) => self.flush_bucket(pages, key),
                None => self.start_round(length),
            }
        }
    }

    /// The next bucket in this round that has entries in memory.
    fn next_bucket(&self) -> Option<[u8; 2]> {
        let prefix = u16::try_from(self.next_prefix).ok()?;
        let (hash, _) = self.recent_from(padded(prefix.to_be_bytes(), 0)).next()?;
        Some(bucket(hash))
    }

    fn start_round(&mut self, length: Index) {
        self.next_prefix = 0;
        self.stored = self.round_covers;
        self.round_covers = length;
        self.is_overdue = false;
    }

    /// Moves a bucket's entries from memory into its row.
    fn flush_bucket(&mut self, pages: &mut Pages, key: [u8; 2]) {
        let mut row = pages.read(Table::Hashes, &key).unwrap_or_default();
        let old_length = row.len();
        let shard = Arc::make_mut(self.recent.entry(key[0]).or_default());
        for (hash, at) in shard.extract_if(padded(key, 0)..=padded(key, 0xff), |_, _| true) {
            self.count -= 1;
            let item = [&hash.0[2..6], &at.to_be_bytes()].concat();
            // It may have been flushed before a restart.
            if !row.as_chunks::<ITEM_BYTES>().0.iter().any(|stored| item == stored) {
                row.extend(item);
            }
        }

        if row.len() > old_length {
            pages.put(Table::Hashes, &key, row);
        }
        self.has_flushed = true;
        self.next_prefix = u32::from(u16::from_be_bytes(key)) + 1;
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use sha2::{Digest as _, Sha256};

    use super::*;
    use fasti_base::disk::Memory;

    #[test]
    fn frequent_restarts_do_not_increase_the_entries_read_at_startup() {
        const ROOM: usize = 100;
        let hash = |at: Index| EntryHash(Sha256::digest(at.to_be_bytes()).into());
        let (mut pages, mut stored) = (Pages::new(Arc::new(Memory::default())), 0);
        for length in (0..2000).step_by(10) {
            assert!((length - stored) as usize <= 2 * ROOM, "{stored} of {length} are stored");
            let mut hashes = Hashes::new(ROOM, stored, length);
            (stored..length + 10).for_each(|at| hashes.add(hash(at), at));
            hashes.save(&mut pages, length + 10);
            stored = hashes.stored();
            assert!((0..length).all(|at| hashes.find(&pages, &hash(at).0) == [at]));
        }
    }
}
