//! The content that a proposal or a decision quotes. It stays in the log, and is read when a rule needs it.

use std::borrow::Cow;
use std::sync::Arc;

use fasti_base::error::Object;
use fasti_events::status::Status;
use fasti_replication::bodies::approval::object;
use fasti_replication::log::graph::{Graph, Index};
use fasti_replication::statement::Statement;
use sha2::{Digest as _, Sha256};

/// The most content that one state caches. It covers a reader's batch of ordinary policies.
const CACHE_BYTES_MAX: usize = 2 << 20;
/// Larger content is never cached.
const CACHED_BYTES_MAX: usize = 16 << 10;

/// A reference to canonical JSON in an entry. Two are equal if their bytes are.
#[derive(Clone, Debug)]
pub(crate) struct Quoted {
    entry: Index,
    digest: [u8; 32],
    size: usize,
    /// False if the content is certainly not canceled, which spares reading it.
    may_cancel: bool,
    cached: Option<Arc<[u8]>>,
}

impl Quoted {
    /// `cache_bytes` is the size of the content that is cached so far.
    pub(crate) fn new(entry: Index, content: &[u8], cache_bytes: &mut usize) -> Self {
        let size = content.len();
        let is_cached = size <= CACHED_BYTES_MAX && *cache_bytes + size <= CACHE_BYTES_MAX;
        if is_cached {
            *cache_bytes += size;
        }
        let cached = is_cached.then(|| Arc::from(content));

        // Searching is much faster than parsing.
        let status = format!("\"{}\"", Status::CANCELED);
        let may_cancel = str::from_utf8(content).is_ok_and(|text| text.contains(&status));
        Self { entry, digest: Sha256::digest(content).into(), size, may_cancel, cached }
    }

    /// Empty if the disk fails, which also fails the step or the read.
    pub(crate) fn bytes(&self, graph: &Graph) -> Cow<'_, [u8]> {
        if let Some(cached) = &self.cached {
            return Cow::Borrowed(&cached[..]);
        }
        Cow::Owned(match Statement::read(graph, self.entry) {
            Some(Statement::Approval(approval)) => approval.quoted().to_vec(),
            _ => Vec::new(),
        })
    }

    pub(crate) fn object(&self, graph: &Graph) -> Object {
        object(&self.bytes(graph))
    }

    /// See [`version`](fasti_replication::bodies::approval::version).
    pub(crate) fn version(&self) -> String {
        hex::encode(&self.digest[..8])
    }

    pub(crate) fn is_canceled(&self, graph: &Graph) -> bool {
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
