//! The times that senders gave their publications. None of it leaves this node, except in backups.
//!
//! The sender of a publication can state when it was made. With these times, a request that arrives late, as after a retry, does
//! not undo a newer one. The key has a 12-byte hash of the policy's UID.
//!
//! ```text
//! Table::Meta   "sent/" policy (12) -> SentTimes
//! ```

use fasti_base::disk::{Pages, Table};
use fasti_base::person::Tag;
use fasti_policy::sender_time::SentTimes;

/// The limit on the field timestamps that are kept for one policy, over all sources. The oldest are dropped.
const FIELDS_MAX: usize = 4096;

/// The senders' times, in one row for each policy.
#[derive(Clone)]
pub struct SentIndex {
    pub(super) pages: Pages,
}

impl SentIndex {
    /// The times for a policy. Empty if no sender has stated one.
    pub fn get(&self, uid: &str) -> SentTimes {
        self.pages.read_as(Table::Meta, &key(uid)).unwrap_or_default()
    }

    /// Stores the times for a policy, without the oldest if there are too many.
    pub fn set(&mut self, uid: &str, mut times: SentTimes) {
        if times.fields.len() > FIELDS_MAX {
            let mut fields = Vec::from_iter(times.fields);
            fields.sort_by_key(|(_, time)| *time);
            times.fields = fields.into_iter().rev().take(FIELDS_MAX).collect();
        }
        self.pages.put_as(Table::Meta, &key(uid), &times);
    }

    pub(crate) fn purge(&mut self, uid: &str) {
        self.pages.remove(Table::Meta, &key(uid));
    }
}

fn key(uid: &str) -> Vec<u8> {
    [b"sent/", &Tag::of(uid).0[..]].concat()
}
