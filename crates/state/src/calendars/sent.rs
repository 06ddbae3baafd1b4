//! The times and the last values of senders' publications. None of it leaves this node, except in backups.
//!
//! The sender of a publication can state when it was made. With these times, a request that arrives late, as after a retry, does
//! not undo a newer one. The values tell a resend from an edit. The key has a 12-byte hash of the policy's UID.
//!
//! ```text
//! Table::Meta   "sent/" policy (12)           -> SentTimes
//!               "sent/" policy (12) "/values" -> LastSent
//! ```

use fasti_base::disk::{DiskError, Pages, Table};
use fasti_base::person::Tag;
use fasti_policy::last_sent::LastSent;
use fasti_policy::sender_time::SentTimes;

pub(crate) const ROWS: &[u8] = b"sent/";
const VALUES: &[u8] = b"/values";

/// The limit on the field timestamps that are kept for one policy, over all sources. The oldest are dropped.
const FIELDS_MAX: usize = 4096;

/// The senders' times and values, in one row each for a policy.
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

    /// The values that each sender last published for a policy.
    pub fn values(&self, uid: &str) -> LastSent {
        self.pages.read_as(Table::Meta, &values_key(uid)).unwrap_or_default()
    }

    /// Stores the result of changing [`Self::values`].
    pub fn set_values(&mut self, uid: &str, values: &LastSent) {
        self.pages.put_as(Table::Meta, &values_key(uid), values);
    }

    pub(crate) fn purge(&mut self, uid: &str) {
        self.pages.remove(Table::Meta, &key(uid));
        self.purge_values(uid);
    }

    /// For a policy that goes on after its history was erased. The digests' salt is erased with that history.
    pub(crate) fn purge_values(&mut self, uid: &str) {
        self.pages.remove(Table::Meta, &values_key(uid));
    }
}

/// Whether a key in [`Table::Meta`] is that of a policy's [`LastSent`].
pub(crate) fn is_values_key(key: &[u8]) -> bool {
    let after_policy = key.strip_prefix(ROWS).and_then(|rest| rest.get(size_of::<Tag>()..));
    after_policy == Some(VALUES)
}

/// Such a row, as a backup has it.
pub(crate) fn backed_up_values(row: &[u8]) -> Result<Vec<u8>, DiskError> {
    let damaged = || DiskError::damaged(Table::Meta);
    let values: LastSent = postcard::from_bytes(row).map_err(|_| damaged())?;
    postcard::to_vec(&values.backed_up()).map_err(|_| damaged())
}

fn key(uid: &str) -> Vec<u8> {
    [ROWS, &Tag::of(uid).0[..]].concat()
}

fn values_key(uid: &str) -> Vec<u8> {
    [&key(uid)[..], VALUES].concat()
}
