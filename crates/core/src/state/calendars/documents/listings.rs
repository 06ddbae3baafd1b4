//! The lists of an event's entries, and a cache of them for the policies that were read last.
//!
//! A cached listing applies only to its own [`Graph::revision`], and catches up with new entries when it is read.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};

use fasti_replication::log::entry::About;
use fasti_replication::log::graph::{Graph, Index};
use fasti_replication::log::row::Verdict;
use fasti_replication::statement::{EDIT, is_sign_off};

use super::footprints::Footprints;

/// The limit on the events in the cache.
const CACHED_MAX: usize = 16;

/// All entries about one event. The other lists are computed on first use.
pub(crate) struct Listing {
    /// With any verdict, in order of arrival.
    pub(crate) entries: Arc<[Index]>,
    revision: u64,
    by_kind: OnceLock<ByKind>,
    footprints: OnceLock<Arc<Footprints>>,
}

#[derive(Clone, Default)]
pub(crate) struct ByKind {
    /// The accepted edits, in order of arrival.
    pub(crate) edits: Vec<Index>,
    /// The same edits by depth and hash: ancestors first, in the same order on every node.
    pub(crate) ranked_edits: Vec<Index>,
    /// Sign-offs and their retractions, with any verdict, in order of arrival.
    pub(crate) sign_offs: Vec<Index>,
}

#[derive(Clone, Default)]
pub(super) struct Listings(RefCell<BTreeMap<About, Cached>>);

#[derive(Clone)]
struct Cached {
    listing: Arc<Listing>,
    /// The event's entries that arrived since.
    added: Vec<Index>,
}

impl Listing {
    pub(crate) fn by_kind(&self, graph: &Graph) -> &ByKind {
        self.by_kind.get_or_init(|| ByKind::default().extended(graph, &self.entries))
    }

    pub(super) fn new(graph: &Graph, entries: Vec<Index>) -> Self {
        Self {
            entries: entries.into(),
            revision: graph.revision(),
            by_kind: OnceLock::new(),
            footprints: OnceLock::new(),
        }
    }

    pub(super) fn footprints(&self, load: impl FnOnce() -> Footprints) -> Arc<Footprints> {
        Arc::clone(self.footprints.get_or_init(|| Arc::new(load())))
    }

    fn extended(&self, graph: &Graph, added: &[Index]) -> Self {
        let mut longer = Self::new(graph, [&self.entries[..], added].concat());
        if let Some(known) = self.by_kind.get() {
            longer.by_kind = known.clone().extended(graph, added).into();
        }
        if let Some(known) = self.footprints.get() {
            longer.footprints =
                Arc::new(Footprints::clone(known).extended(graph, &longer.entries)).into();
        }
        longer
    }
}

impl ByKind {
    fn extended(mut self, graph: &Graph, added: &[Index]) -> Self {
        let mut unsorted = Vec::new();
        for &at in added {
            let node = graph.node(at);
            if node.kind == EDIT && node.verdict == Verdict::Accepted {
                self.edits.push(at);
                unsorted.push((node.depth, node.hash, at));
            } else if is_sign_off(node.kind) {
                self.sign_offs.push(at);
            }
        }

        // A concurrent edit can rank before edits that arrived earlier.
        let Some(lowest) = unsorted.iter().map(|(depth, ..)| *depth).min() else { return self };
        while let Some(at) = self.ranked_edits.pop_if(|at| graph.node(*at).depth >= lowest) {
            let node = graph.node(at);
            unsorted.push((node.depth, node.hash, at));
        }
        unsorted.sort_unstable();
        self.ranked_edits.extend(unsorted.into_iter().map(|(.., at)| at));
        self
    }
}

impl Listings {
    /// `load` returns all entries about the event.
    pub(super) fn get(
        &self,
        graph: &Graph,
        about: &About,
        load: impl FnOnce() -> Vec<Index>,
    ) -> Arc<Listing> {
        let mut cache = self.0.borrow_mut();
        let listing = match cache.remove(about) {
            Some(Cached { listing, added }) if listing.revision == graph.revision() => {
                if added.is_empty() { listing } else { Arc::new(listing.extended(graph, &added)) }
            }
            _ => Arc::new(Listing::new(graph, load())),
        };

        if cache.len() >= CACHED_MAX {
            cache.clear();
        }
        cache.insert(*about, Cached { listing: Arc::clone(&listing), added: Vec::new() });
        listing
    }

    pub(super) fn add(&mut self, about: &About, at: Index) {
        if let Some(cached) = self.0.get_mut().get_mut(about) {
            cached.added.push(at);
        }
    }

    pub(super) fn remove(&mut self, about: &About) {
        self.0.get_mut().remove(about);
    }
}
