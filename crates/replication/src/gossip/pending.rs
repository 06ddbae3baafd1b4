//! Buffers the bundles that arrive before their ancestors.
//!
//! The buffer is bounded per peer and in total. Excess bundles are dropped and fetched later.

use std::collections::BTreeMap;

use fasti_base::ids::{EntryHash, OfficeId};

use crate::log::entry::{Bundle, Link};

/// The maximum number of waiting bundles. After a brief stream failure, a neighbor is a few hundred ahead.
pub(crate) const PENDING_MAX: usize = 4096;
/// The maximum total size of waiting bundles.
pub(crate) const PENDING_BYTES_MAX: usize = 8 << 20;
/// One peer may use this fraction of each limit, so that bundles whose ancestors never arrive leave room for other
/// peers.
const PEER_SHARE: usize = 4;

#[derive(Default)]
pub(crate) struct BundleBuffer {
    /// By a running number.
    bundles: BTreeMap<u64, Buffered>,
    /// The bundles by one of their missing hashes. They are retried when that entry arrives.
    waiting: BTreeMap<EntryHash, Vec<u64>>,
    next: u64,
    bytes: usize,
    /// Each sender's use of its share.
    peers: BTreeMap<OfficeId, Usage>,
}

#[derive(Clone, Copy, Default)]
struct Usage {
    bundles: usize,
    bytes: usize,
}

struct Buffered {
    from: OfficeId,
    bundle: Bundle,
    size: usize,
}

impl BundleBuffer {
    /// Keeps a bundle until an entry arrives. Returns false if there is no room.
    pub(crate) fn wait(&mut self, for_hash: EntryHash, from: OfficeId, bundle: Bundle) -> bool {
        let size = size(&bundle);
        let Usage { bundles, bytes } = self.peers.get(&from).copied().unwrap_or_default();
        let is_full = self.bundles.len() >= PENDING_MAX || self.bytes + size > PENDING_BYTES_MAX;
        let exceeds_share =
            bundles >= PENDING_MAX / PEER_SHARE || bytes + size > PENDING_BYTES_MAX / PEER_SHARE;
        if is_full || exceeds_share {
            return false;
        }

        let waiting = self.waiting.entry(for_hash).or_default();
        let mut others = waiting.iter().filter_map(|id| self.bundles.get(id));
        if others.any(|other| other.bundle == bundle) {
            return true;
        }

        waiting.push(self.next);
        self.bundles.insert(self.next, Buffered { from, bundle, size });
        self.next += 1;
        self.bytes += size;
        self.peers.insert(from, Usage { bundles: bundles + 1, bytes: bytes + size });
        true
    }

    /// The bundles that waited for an entry.
    pub(crate) fn arrived(&mut self, hash: &EntryHash) -> Vec<(OfficeId, Bundle)> {
        let ids = self.waiting.remove(hash).unwrap_or_default();
        let mut ready = Vec::new();
        for id in ids {
            if let Some(Buffered { from, bundle, size }) = self.bundles.remove(&id) {
                self.bytes -= size;
                if let Some(usage) = self.peers.get_mut(&from) {
                    usage.bundles -= 1;
                    usage.bytes -= size;
                }
                ready.push((from, bundle));
            }
        }
        ready
    }

    /// How many bundles wait, and their size in bytes.
    pub(crate) fn load(&self) -> (usize, usize) {
        (self.bundles.len(), self.bytes)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.bundles.is_empty()
    }

    /// Drops all bundles. Anti-entropy delivers their entries again, in order.
    pub(crate) fn clear(&mut self) {
        *self = Self { next: self.next, ..Self::default() };
    }
}

/// An estimate of a bundle's bytes, with 200 for each run's header and signature.
fn size(bundle: &Bundle) -> usize {
    let links = bundle.iter().flat_map(|run| &run.links);
    200 * bundle.len() + links.map(Link::size).sum::<usize>()
}
