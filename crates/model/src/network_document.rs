//! The requests with which a node derives the network's Automerge document, off the engine's thread.

use fasti_replication::log::graph::Index;

use crate::read_plan::ReadPlan;

requests! {
    /// Prepare to read the log for the network's Automerge document. This needs feature level 2.
    PlanNetworkDocument {
        /// The IDs of the policies whose adopted content the reader needs.
        policies: Vec<String>,
        /// The number of entries that the reader has derived.
        position: Index,
    } for Anyone, query = true;
    /// Sign a receipt soon, so that one entry descends from some concurrent ones, unless another entry does by then.
    JoinEntries {
        /// The entries to join.
        entries: Vec<Index>,
        /// Those among them that are about a policy. The receipt names one.
        nameable: Vec<Index>,
    } for Anyone;
}

/// The response to [`PlanNetworkDocument`]. Execute it on a snapshot that was taken afterward.
#[derive(Clone, Debug)]
pub struct NetworkPlan {
    /// The number of entries in the log.
    pub length: Index,
    /// The first entry that lacks its body without an erasure. Nothing can be derived from it or later entries yet.
    pub first_missing_body: Option<Index>,
    /// The number of deferred entries before the reader's position. An upgrade can lower it.
    pub deferred: u64,
    /// The number of erasures in the log.
    pub erasures: u64,
    /// The statements that the requested policies need.
    pub plan: ReadPlan,
}
