//! The value that each sender last published for each field of one policy, which tells a resend from an edit.
//!
//! Senders, paths and values are stored as salted digests. The salt is that of the policy's first edit, so once that is erased, the
//! record confirms no guess.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Bound;

use fasti_base::field::Sorted;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::write_back::Salt;

/// The limit on one policy's record, which holds about 14,000 fields.
const BYTES_MAX: usize = 256 * 1024;

type Digest = [u8; 8];

/// Who sends a publication. That decides what a repeated value means.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum SentBy {
    /// A program, which may resend a record that it has not changed.
    #[default]
    Program,
    /// A queue, which retries a whole batch if one item fails. So an outdated resend succeeds, although nothing applies.
    Queue,
    /// A user of the command line or the web UI, who always edits. A program may use the same credential, so the values are not
    /// recorded.
    User,
}

/// The values of all senders, with the most recently changed first. Stored with postcard.
#[derive(Default, Serialize, Deserialize)]
pub struct LastSent(VecDeque<(Digest, Fields)>);

/// One sender's values.
pub struct SenderValues {
    salt: Salt,
    sender: Digest,
    fields: Fields,
}

/// How a value relates to the last one that its sender published for that field.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Comparison {
    /// It repeats that value.
    Same,
    /// The sender has changed it.
    Different,
    /// It differs from the value in a backup, but the sender may have published it between that backup and the restore.
    Uncertain,
    /// The field has no record.
    Unknown,
}

/// Each value, by the joined digests of its path's keys. A member's key thus starts with its parent's.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
struct Fields(BTreeMap<Vec<u8>, Recorded>);

/// The record of one field. Stored by position.
#[derive(Clone, Copy, PartialEq, Serialize, Deserialize)]
enum Recorded {
    /// The sender has since replaced the value with members, as `limits/meals` replaces `"limits": null`.
    Replaced,
    /// Its last value.
    Last(Digest),
    /// Its last value before a backup, if it has sent none since the restore.
    BackedUp(Digest),
}

impl LastSent {
    /// The values of the sender with this credential. Empty if it has no record.
    pub fn of(&self, salt: Salt, credential: &str) -> SenderValues {
        let sender = salt.digest(credential);
        let stored = self.0.iter().find(|(other, _)| *other == sender);
        let fields = stored.map(|(_, fields)| fields.clone()).unwrap_or_default();
        SenderValues { salt, sender, fields }
    }

    /// Replaces a sender's values, and returns whether they differ. Beyond the limit, other senders' oldest records are dropped.
    pub fn put(&mut self, values: SenderValues) -> bool {
        let SenderValues { sender, mut fields, .. } = values;
        fields.truncate();
        if self.0.iter().any(|(other, stored)| *other == sender && *stored == fields) {
            return false;
        }

        self.0.retain(|(other, _)| *other != sender);
        let mut total_bytes = fields.bytes();
        self.0.retain(|(_, stored)| {
            total_bytes += size_of::<Digest>() + stored.bytes();
            total_bytes <= BYTES_MAX
        });
        self.0.push_front((sender, fields));
        true
    }

    /// The form for a backup. A node that is restored from it cannot know what the senders published afterward.
    #[must_use]
    pub fn backed_up(mut self) -> Self {
        for (_, Fields(fields)) in &mut self.0 {
            fields.retain(|_, recorded| *recorded != Recorded::Replaced);
            for recorded in fields.values_mut() {
                if let Recorded::Last(digest) = *recorded {
                    *recorded = Recorded::BackedUp(digest);
                }
            }
        }
        self
    }
}

impl SenderValues {
    /// Compares a field's value, which is `None` if the publication clears the field.
    pub fn compare(&self, path: &str, value: Option<&Value>) -> Comparison {
        let key = self.key(path);
        let stored = &self.fields.0;
        if let Some(Recorded::Last(digest) | Recorded::BackedUp(digest)) = stored.get(&key)
            && *digest == self.digest(path, value)
        {
            return Comparison::Same;
        }

        // The field's own record, or else that of a member or a parent.
        let own_or_member = self.fields.at_or_under(&key).next().map(Vec::as_slice);
        let mut related = own_or_member.into_iter().chain(parents(&key));
        match related.find_map(|other| stored.get(other)) {
            Some(Recorded::Last(_) | Recorded::Replaced) => Comparison::Different,
            Some(Recorded::BackedUp(_)) => Comparison::Uncertain,
            None => Comparison::Unknown,
        }
    }

    /// Records a field's value, in place of those of its parents and members.
    pub fn record(&mut self, path: &str, value: Option<&Value>) {
        let key = self.key(path);
        let digest = self.digest(path, value);

        let replaced: Vec<Vec<u8>> = self.fields.at_or_under(&key).cloned().collect();
        for member in replaced {
            self.fields.0.remove(&member);
        }
        for parent in parents(&key) {
            if let Some(value) = self.fields.0.get_mut(parent) {
                *value = Recorded::Replaced;
            }
        }
        self.fields.0.insert(key, Recorded::Last(digest));
    }

    fn key(&self, path: &str) -> Vec<u8> {
        path.split('/').flat_map(|name| self.salt.digest(name)).collect()
    }

    fn digest(&self, path: &str, value: Option<&Value>) -> Digest {
        let json = serde_json::to_vec(&(path, value.map(Sorted))).unwrap_or_default();
        self.salt.digest(json)
    }
}

impl Fields {
    fn at_or_under<'a>(&'a self, key: &'a [u8]) -> impl Iterator<Item = &'a Vec<u8>> {
        let following = self.0.range::<[u8], _>((Bound::Included(key), Bound::Unbounded));
        following.map(|(other, _)| other).take_while(move |other| other.starts_with(key))
    }

    fn bytes(&self) -> usize {
        self.0.keys().map(|key| field_bytes(key)).sum()
    }

    /// Drops the fields beyond the limit, which then count as unknown.
    fn truncate(&mut self) {
        let mut total_bytes = 0;
        self.0.retain(|key, _| {
            total_bytes += field_bytes(key);
            total_bytes <= BYTES_MAX
        });
    }
}

/// The stored size of a field: its key, that key's length, a tag and a digest.
fn field_bytes(key: &[u8]) -> usize {
    key.len() + 2 + size_of::<Digest>()
}

/// The keys of the objects that contain a field.
fn parents(key: &[u8]) -> impl Iterator<Item = &[u8]> {
    let step = size_of::<Digest>();
    (step..key.len()).step_by(step).map(move |end| &key[..end])
}
