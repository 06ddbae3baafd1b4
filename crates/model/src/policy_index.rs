//! An index of the stored policies, with which a read of all cached texts needs no row from the disk.
//!
//! A reader scans the policies once, and later readers share that scan. The engine lists the rows that it has written since, and
//! a reader takes those from its snapshot instead. For example, after an edit of P-7 and a new P-10001, a list of 10,000
//! policies reads the rows of only those two.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::{Arc, OnceLock};

use fasti_base::disk::{Table, Write, key_text};
use fasti_policy as policy;
use fasti_replication::log::entry::About;
use fasti_replication::log::graph::Index;

/// After this many different rows, the engine starts a new index.
const WRITTEN_ROWS_MAX: usize = 4096;

/// Each plan has a copy, which is cheap to make.
#[derive(Clone, Default)]
pub struct PolicyIndex {
    /// Empty until a reader has scanned the policies.
    pub scan: Arc<OnceLock<Scan>>,
    /// The policies' rows that the engine has written, which a scan may predate.
    pub written: Arc<WrittenRows>,
    /// The length of the log at the last write that `written` covers.
    pub length: Index,
}

/// The stored policies in one snapshot.
pub struct Scan {
    /// The length of that snapshot's log.
    pub length: Index,
    /// By UID. `None` if there were too many.
    pub policies: Option<BTreeMap<String, ScannedPolicy>>,
}

/// What a scan records about one policy.
pub struct ScannedPolicy {
    /// The size of its stored event.
    pub row_bytes: usize,
    /// The hash of its UID, under which its entries are listed.
    pub subject: About,
    /// Its entries at the time of the scan.
    pub extent: Option<Extent>,
}

/// The entries about an event, with any verdict.
#[derive(Clone, Copy)]
pub struct Extent {
    /// How many there are.
    pub count: u32,
    /// The one that arrived last.
    pub last: Index,
}

/// The rows that were written or removed since the index was started. A scan may have missed those writes.
#[derive(Clone, Default)]
pub struct WrittenRows {
    /// The UIDs of stored policies.
    pub policies: BTreeSet<String>,
    /// The subjects of lists of entries. A subject does not show whether its event is a policy.
    pub subjects: BTreeSet<About>,
}

impl PolicyIndex {
    /// Records one step's writes. `length` is that of the log after them.
    pub fn note_writes(&mut self, writes: &[Write], length: Index) {
        for write in writes {
            self.note_write(write);
        }
        if self.written.policies.len() + self.written.subjects.len() > WRITTEN_ROWS_MAX {
            *self = Self::default();
        }
        self.length = length;
    }

    fn note_write(&mut self, Write { table, key, .. }: &Write) {
        match table {
            Table::Views if key.starts_with(policy::uid("").as_bytes()) => {
                Arc::make_mut(&mut self.written).policies.insert(key_text(key));
            }
            Table::Events => {
                let subject = key.first_chunk().copied().map(About);
                Arc::make_mut(&mut self.written).subjects.extend(subject);
            }
            _ => {}
        }
    }
}

impl fmt::Debug for PolicyIndex {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("PolicyIndex").field("length", &self.length).finish_non_exhaustive()
    }
}
