//! The version of a policy that a proposal, an approval or a rejection *quotes*: the full content that its author signed.
//!
//! A policy can have hundreds of such versions, so they are not all kept in memory. A [`Quoted`] names the log entry that has the
//! content, and reads it when a rule needs it. Comparing two versions needs only their digests.

use std::borrow::Cow;
use std::sync::Arc;

use fasti_base::error::Object;
use fasti_events::status::Status;
use fasti_replication::bodies::approval::object;
use fasti_replication::log::graph::{Graph, Index};
use fasti_replication::statement::Statement;
use sha2::{Digest as _, Sha256};

/// The limit on the cached content of all policies together. It covers a reader's batch of ordinary policies.
const TOTAL_CACHED_BYTES_MAX: usize = 2 << 20;
/// A version that is larger than this is never cached.
const VERSION_CACHED_BYTES_MAX: usize = 16 << 10;

/// A reference to a version's canonical JSON in a log entry. Two are equal if their bytes are.
#[derive(Clone, Debug)]
pub struct Quoted {
    entry: Index,
    /// The SHA-256 hash of the content.
    digest: [u8; 32],
    /// The content's length in bytes.
    size: usize,
    /// False if the content certainly does not have the status "canceled", which spares reading it.
    may_cancel: bool,
    /// A copy of the content, if the limits above left room for it.
    cached: Option<Arc<[u8]>>,
}

impl Quoted {
    /// `cache_bytes` is the size of the content that is cached so far. It grows if this content is cached too.
    pub fn new(entry: Index, content: &[u8], cache_bytes: &mut usize) -> Self {
        let size = content.len();
        let is_cached =
            size <= VERSION_CACHED_BYTES_MAX && *cache_bytes + size <= TOTAL_CACHED_BYTES_MAX;
        if is_cached {
            *cache_bytes += size;
        }
        let cached = is_cached.then(|| Arc::from(content));

        // Searching is much faster than parsing.
        let status = format!("\"{}\"", Status::CANCELED);
        let may_cancel = str::from_utf8(content).is_ok_and(|text| text.contains(&status));
        Self { entry, digest: Sha256::digest(content).into(), size, may_cancel, cached }
    }

    /// The content, from the cache or the log. Empty if the disk fails, which also fails the engine step or the query that asked.
    pub fn bytes(&self, graph: &Graph) -> Cow<'_, [u8]> {
        if let Some(cached) = &self.cached {
            return Cow::Borrowed(&cached[..]);
        }
        Cow::Owned(match Statement::read(graph, self.entry) {
            Some(Statement::Approval(approval)) => approval.quoted().to_vec(),
            _ => Vec::new(),
        })
    }

    /// The version as JSON. Content that is not in memory is read from the log.
    pub fn object(&self, graph: &Graph) -> Object {
        object(&self.bytes(graph))
    }

    /// The short hash by which users name this version, as [`version`](fasti_replication::bodies::approval::version) computes it.
    pub fn version(&self) -> String {
        hex::encode(&self.digest[..8])
    }

    /// Whether the version has a cancellation.
    pub fn is_canceled(&self, graph: &Graph) -> bool {
        self.may_cancel && Status::has_cancellation(&self.object(graph))
    }

    pub(super) fn size(&self) -> usize {
        self.size
    }
}

impl PartialEq for Quoted {
    fn eq(&self, other: &Self) -> bool {
        self.digest == other.digest
    }
}
