//! The state of the network's Automerge document, as a node's status reports it.

use fasti_document::network::FORMAT;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The network's Automerge document at this node. Nodes with the same frontier and `format` have the same `document` and
/// `heads` once their `state` is `current`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "AutomergeStatus")]
#[non_exhaustive]
pub struct NetworkStatus {
    /// Whether the heads reflect the whole log.
    pub state: NetworkState,
    /// The document's `automerge:` URL. Null while it has none.
    pub document: Option<String>,
    /// The hashes of the last changes that clients get, in hex and sorted. Empty while they get none.
    pub heads: Vec<String>,
    /// The version of the rules by which the document is derived.
    pub format: u32,
    /// The number of the log's entries that the node has read for it.
    pub entries: u64,
    /// Why it is being built, held back or unavailable. Null otherwise.
    pub reason: Option<String>,
}

/// How the document relates to the node's log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(rename = "AutomergeState")]
#[non_exhaustive]
pub enum NetworkState {
    /// It reflects every entry.
    Current,
    /// The node has yet to read its newest entries, which usually takes under a second.
    Updating,
    /// Some changes wait for a receipt or for an entry's body. Clients get the state before them.
    HeldBack,
    /// The node is deriving it from the log, and serves nothing yet.
    Building,
    /// The node cannot serve it.
    Unavailable,
}

impl NetworkStatus {
    pub(crate) fn new(state: NetworkState, reason: Option<String>) -> Self {
        Self { state, document: None, heads: Vec::new(), format: FORMAT, entries: 0, reason }
    }
}
