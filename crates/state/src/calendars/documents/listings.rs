//! The lists of an event's entries, and a cache of them for the policies that were read last.
//!
//! A policy can have thousands of log entries: edits, approvals and offices' sign-offs. Its [`Listing`] spares each rule reading
//! and sorting them again. An entry's depth in the log's graph is greater than that of its ancestors.
//!
//! A cached listing catches up with new entries when it is read. It applies only to its own [`Graph::revision`], which changes
//! when a stored entry gets another verdict, or loses or regains its body.
//!
//! A reader starts with an empty cache, so the engine *lends* it the listings of long histories.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};

use fasti_replication::log::entry::About;
use fasti_replication::log::graph::{Graph, Index};
use fasti_replication::log::row::Verdict;
use fasti_replication::statement::{EDIT, is_sign_off};

use super::footprints::Footprints;
use super::sign_off_entries::SignOffEntry;

/// The limit on the events in the cache.
const CACHED_MAX: usize = 16;

/// A reader lists a shorter history itself.
const LENT_ENTRIES_MIN: usize = 16;

/// All entries about one event. The other lists are computed on first use.
#[derive(Clone)]
pub(crate) struct Listing {
    /// With any verdict, in order of arrival.
    pub(crate) entries: Arc<[Index]>,
    revision: u64,
    by_kind: OnceLock<Arc<ByKind>>,
    sign_offs: OnceLock<Arc<[Arc<SignOffEntry>]>>,
    footprints: OnceLock<Arc<Footprints>>,
}

#[derive(Clone, Default)]
pub(crate) struct ByKind {
    /// The accepted edits, in order of arrival.
    pub(crate) edits: Vec<Index>,
    /// The same edits by depth and hash: ancestors first, in the same order on every node.
    pub(crate) ranked_edits: Vec<Index>,
    /// Sign-offs and their retractions, with any verdict, in order of arrival.
    sign_offs: Vec<Index>,
}

/// The cache.
#[derive(Clone, Default)]
pub(super) struct Listings(RefCell<BTreeMap<About, Cached>>);

/// Some of the engine's listings, for a reader.
pub struct LentListings(Vec<Lent>);

struct Lent {
    about: About,
    listing: Arc<Listing>,
    added: Vec<Index>,
}

#[derive(Clone)]
struct Cached {
    listing: Arc<Listing>,
    /// The event's entries that arrived since.
    added: Vec<Index>,
}

impl Listing {
    pub(crate) fn by_kind(&self, graph: &Graph) -> &ByKind {
        self.by_kind.get_or_init(|| Arc::new(ByKind::default().extended(graph, &self.entries)))
    }

    /// The sign-offs and their retractions, with any verdict. Ancestors come first, in the same order on every node.
    pub(crate) fn sign_offs(&self, graph: &Graph) -> &[Arc<SignOffEntry>] {
        self.sign_offs.get_or_init(|| with_sign_offs(graph, &[], &self.by_kind(graph).sign_offs))
    }

    pub(super) fn new(graph: &Graph, entries: Vec<Index>) -> Self {
        Self {
            entries: entries.into(),
            revision: graph.revision(),
            by_kind: OnceLock::new(),
            sign_offs: OnceLock::new(),
            footprints: OnceLock::new(),
        }
    }

    pub(super) fn footprints(&self, load: impl FnOnce() -> Footprints) -> Arc<Footprints> {
        Arc::clone(self.footprints.get_or_init(|| Arc::new(load())))
    }

    /// A copy for a reader's graph. It shares nothing that is filled on first use, so that a reader and the engine never wait for each other.
    fn for_reader(&self, graph: &Graph) -> Self {
        let mut copy = Self { revision: graph.revision(), ..self.clone() };
        if let Some(footprints) = copy.footprints.get_mut() {
            *footprints = Arc::new(Footprints::clone(footprints));
        }
        copy
    }

    /// A copy with more entries. The lists that were already computed are extended, and the others stay uncomputed.
    fn extended(&self, graph: &Graph, added: &[Index]) -> Self {
        let mut longer = Self::new(graph, [&self.entries[..], added].concat());
        if let Some(known) = self.by_kind.get() {
            longer.by_kind = Arc::new(ByKind::clone(known).extended(graph, added)).into();
        }
        if let Some(known) = self.sign_offs.get() {
            longer.sign_offs = with_sign_offs(graph, known, added).into();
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
    /// An event's current listing, which is then cached. `load` returns all entries about the event.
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

        // Short histories go first, because they are cheap to list again.
        if cache.len() >= CACHED_MAX {
            cache.retain(|_, cached| cached.listing.entries.len() >= LENT_ENTRIES_MIN);
        }
        if cache.len() >= CACHED_MAX {
            cache.clear();
        }
        cache.insert(*about, Cached { listing: Arc::clone(&listing), added: Vec::new() });
        listing
    }

    /// Notes an event's new entry, if its listing is cached.
    pub(super) fn add(&mut self, about: &About, at: Index) {
        if let Some(cached) = self.0.get_mut().get_mut(about) {
            cached.added.push(at);
        }
    }

    pub(super) fn remove(&mut self, about: &About) {
        self.0.get_mut().remove(about);
    }

    /// The valid listings of long histories, if there are any.
    pub(super) fn lend(&self, graph: &Graph) -> Option<LentListings> {
        let mut lent = Vec::new();
        for (about, Cached { listing, added }) in &*self.0.borrow() {
            if listing.revision == graph.revision() && listing.entries.len() >= LENT_ENTRIES_MIN {
                let listing = Arc::clone(listing);
                lent.push(Lent { about: *about, listing, added: added.clone() });
            }
        }
        (!lent.is_empty()).then_some(LentListings(lent))
    }

    /// Takes the listings that have all of their events' entries. `count` returns the number of those.
    pub(super) fn borrow(
        &self,
        graph: &Graph,
        lent: &LentListings,
        count: impl Fn(&About) -> usize,
    ) {
        for Lent { about, listing, added } in &lent.0 {
            if listing.entries.len() + added.len() == count(about) {
                let listing = Arc::new(listing.for_reader(graph));
                self.0.borrow_mut().insert(*about, Cached { listing, added: added.clone() });
            }
        }
    }
}

/// The `known` sign-offs and those among the `added` entries, sorted by depth and hash.
fn with_sign_offs(
    graph: &Graph,
    known: &[Arc<SignOffEntry>],
    added: &[Index],
) -> Arc<[Arc<SignOffEntry>]> {
    let added = added.iter().filter(|at| is_sign_off(graph.node(**at).kind));
    let mut all = known.to_vec();
    all.extend(added.filter_map(|at| SignOffEntry::read(graph, *at)).map(Arc::new));

    if all.len() > known.len() {
        all.sort_by_cached_key(|entry| {
            let node = graph.node(entry.at);
            (node.depth, node.hash)
        });
    }
    all.into()
}
