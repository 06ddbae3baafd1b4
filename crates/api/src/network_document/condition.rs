//! The facts about the network's Automerge document that the doctor and the metrics report.

use std::time::{Duration, Instant};

/// The limit on the document's [size](fasti_document::network::Release::size). A JavaScript client has at most 4 GiB for it.
pub(crate) const SIZE_MAX: u64 = 20_000_000;

/// The document's thread is *stuck* if one step of its work takes this long. Work on a large document gets more time.
pub(crate) const STEP_TIME_MAX: Duration = Duration::from_secs(30);

/// Published by the document's thread. The counts begin at startup.
#[derive(Clone, Debug, Default)]
pub(crate) struct Condition {
    /// The last known size, including changes that are held back.
    pub(crate) size: u64,
    /// The last error, until an update succeeds.
    pub(crate) failure: Option<String>,
    /// The number of times that damaged storage was discarded.
    pub(crate) rebuilds: u64,
    /// The number of reads that were refused for lack of memory.
    pub(crate) refused_reads: u64,
    pub(crate) last_refusal: Option<Refusal>,
}

/// A read that was refused for lack of memory.
#[derive(Clone, Debug)]
pub(crate) struct Refusal {
    pub(crate) at: Instant,
    pub(crate) reason: String,
}
