//! The entries that a node reads at startup.
//!
//! Fasti 0.1 reads every entry that [`Table::Statements`] lists, including all reservations. This release stores their results,
//! so it keeps a second list without them. That list and those results are valid only if this release wrote the last entry.
//!
//! ```text
//! Table::Statements   entry                    the full list
//! Table::Statements   0_u32 | "s" | entry      the short list
//! Table::Meta         "graph indexed"          the length of the log when this release last wrote to it
//! ```
//!
//! An entry is listed if it is *replayed* (applied again at each start), is deferred, or lacks its body. *Reservations* are the
//! statements about resources and bookings. After a downgrade to 0.1 and an upgrade, the stored length no longer matches, and
//! the start reads the full list once.

use fasti_base::disk::{Pages, Table};

use crate::log::graph::{Graph, Index};
use crate::log::row::Verdict;
use crate::statement::{is_replayed, is_reservation};

const SHORT_LIST: &[u8] = b"\0\0\0\0s";
/// It sorts next to the graph's row, so that it costs a commit no further page.
const INDEXED: &[u8] = b"graph indexed";

/// Tracks whether the short list is valid.
#[derive(Clone, Default)]
pub(super) struct Startup {
    /// The stored value of [`INDEXED`].
    indexed: Index,
}

impl Startup {
    pub(super) fn open(pages: &Pages) -> Self {
        Self { indexed: pages.read_as(Table::Meta, INDEXED).unwrap_or(0) }
    }

    /// Whether the short list and the results of reservations cover the whole log.
    pub(super) fn is_current(&self, graph: &Graph) -> bool {
        self.indexed == graph.len()
    }

    /// The entries to read, in order. Unless the short list is current, this rebuilds it and returns the full one.
    pub(super) fn entries(&self, graph: &Graph, pages: &mut Pages) -> Vec<Index> {
        if self.is_current(graph) {
            let mut entries = read(graph, pages, SHORT_LIST);
            // Fasti 0.1 can receive a missing body without adding an entry.
            entries.retain(|at| {
                is_replayed(graph.node(*at).kind)
                    || pages.read(Table::Statements, &at.to_be_bytes()).is_some()
            });
            return entries;
        }
        pages.remove_all(Table::Statements, SHORT_LIST);
        let entries = read(graph, pages, &[]);
        for at in entries.iter().filter(|at| !has_stored_result(graph, **at)) {
            pages.put(Table::Statements, &short_key(*at), Vec::new());
        }
        entries
    }

    /// Records that the rows of this commit cover the whole log.
    pub(super) fn save(&mut self, graph: &Graph, pages: &mut Pages) {
        if !self.is_current(graph) {
            self.indexed = graph.len();
            pages.put_as(Table::Meta, INDEXED, &self.indexed);
        }
    }
}

/// Lists an entry that is replayed, is deferred, or lacks its body.
pub(super) fn add(graph: &Graph, pages: &mut Pages, at: Index) {
    pages.put(Table::Statements, &at.to_be_bytes(), Vec::new());
    if !has_stored_result(graph, at) {
        pages.put(Table::Statements, &short_key(at), Vec::new());
    }
}

/// Updates the lists for an entry that is no longer deferred or waiting for its body.
pub(super) fn settle(graph: &Graph, pages: &mut Pages, at: Index) {
    let is_listed = is_replayed(graph.node(at).kind);
    if !is_listed {
        pages.remove(Table::Statements, &at.to_be_bytes());
    }
    if !is_listed || has_stored_result(graph, at) {
        pages.remove(Table::Statements, &short_key(at));
    }
}

/// Whether an entry is a reservation that has been applied, so that the short list omits it.
fn has_stored_result(graph: &Graph, at: Index) -> bool {
    let node = graph.node(at);
    is_reservation(node.kind) && node.verdict != Verdict::Deferred
}

fn read(graph: &Graph, pages: &Pages, prefix: &[u8]) -> Vec<Index> {
    pages.collect(Table::Statements, prefix, |key, _| {
        key.try_into().ok().map(Index::from_be_bytes).filter(|at| *at < graph.len())
    })
}

fn short_key(at: Index) -> Vec<u8> {
    [SHORT_LIST, &at.to_be_bytes()].concat()
}
