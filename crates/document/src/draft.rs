//! Drafts of the network's document.
//!
//! A client clones that document at some heads, the draft's base, and edits the clone. The last of its changes is the draft's
//! head. A node turns the draft's changes into one edit for each policy, and keeps none of them:
//!
//! 1. [`Draft::scan`] checks the bytes.
//! 2. [`Draft::check`] finds the base, and checks each operation against its ancestors.
//! 3. The caller looks for entries with the draft's [salts](CheckedDraft::salts), which show how much of it is written.
//! 4. [`CheckedDraft::edits`] reads each policy's values before and after the rest.
//!
//! No step copies the document, or reads more of it than the draft's policies.
//!
//! | Module | Job |
//! |---|---|
//! | `lineage` | Finds the draft's own changes and its base |
//! | `edits`, `base` | Sort their operations by place, and read those places at the base |
//! | `references` | Checks the operations |
//! | `fork` | Reads the draft's values after any of its changes |
//! | `touches` | Finds the fields that they touch, keep or revert |
//! | `policy_edit` | Compares a policy before and after them |

mod base;
mod edits;
mod error;
mod fork;
mod lineage;
mod policy_edit;
mod references;
mod touches;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use automerge::{Automerge, ChangeHash};
use sha2::{Digest as _, Sha256};

use self::base::Base;
use self::edits::Edits;
pub use self::error::DraftError;
use self::error::{OPERATIONS_MAX, POLICIES_MAX, SECRET_BYTES};
use self::fork::Fork;
use self::lineage::Lineage;
use self::policy_edit::Versions;
pub use self::policy_edit::{PolicyEdit, PolicyVersion, Progress, Refused, Status};
pub use self::touches::Kept;
use self::touches::Touch;
use crate::ancestors::Ancestors;
use crate::error::{MESSAGE_BYTES_MAX, Refusal};
use crate::paths::POLICIES;
use crate::wire::{Scanned, scan};

/// The salt of an entry.
pub type Salt = [u8; 16];

/// The random name that an app gives a draft. Salts derive from it, so it has no `Debug`, and must not be stored.
pub struct Secret(String);

/// A draft's changes, which are safe to parse.
pub struct Draft {
    changes: Vec<Scanned>,
}

/// A valid fork of the document that it was checked against.
pub struct CheckedDraft {
    base: Base,
    base_entries: Vec<[u8; 32]>,
    edits: Edits,
    /// The hashes of its changes. Each follows its dependencies, so the last one is the head.
    hashes: Vec<ChangeHash>,
    /// For each change, the version that ends with it.
    versions: Vec<Ancestors>,
    /// For each change, its [time](Lineage::times).
    times: Vec<i64>,
    message: String,
    policies: BTreeMap<String, Vec<Touch>>,
    other_keys: BTreeSet<String>,
    /// See [`Self::set_sent_elsewhere`].
    sent: Option<BTreeSet<usize>>,
}

impl Secret {
    /// Takes an `automerge:` URL, or any other text that is long enough for 128 random bits.
    ///
    /// # Errors
    /// [`DraftError::Secret`].
    pub fn new(text: &str) -> Result<Self, DraftError> {
        let random = text.strip_prefix("automerge:").unwrap_or(text);
        if !SECRET_BYTES.contains(&random.len()) {
            return Err(DraftError::Secret);
        }
        Ok(Self(random.to_owned()))
    }
}

impl Draft {
    /// Splits the result of `saveSince` into changes.
    ///
    /// # Errors
    /// If the bytes are too many, or are not uncompressed changes.
    pub fn scan(mut bytes: &[u8]) -> Result<Self, DraftError> {
        if bytes.len() > MESSAGE_BYTES_MAX {
            return Err(Refusal::Backlog.into());
        }

        let mut changes = Vec::new();
        let mut weight = 0;
        while !bytes.is_empty() {
            let change = scan(&mut bytes)?;
            weight += change.weight;
            if weight > OPERATIONS_MAX as u64 {
                return Err(DraftError::TooComplex);
            }
            changes.push(change);
        }
        Ok(Self { changes })
    }

    /// Checks it against the network's document.
    ///
    /// # Errors
    /// If the document lacks its base, or it is not a valid fork.
    pub fn check(self, shared: &Automerge) -> Result<CheckedDraft, DraftError> {
        let lineage = Lineage::of(shared, &self.changes)?;
        let decoded = Vec::from_iter(lineage.own.iter().map(|own| Arc::new(own.change.decode())));
        let edits = Edits::of(&decoded);
        let base = Base::load(shared, &lineage, &edits)?;
        references::check(&lineage, &decoded, &base)?;

        let mut policies = BTreeMap::<String, Vec<Touch>>::new();
        let mut other_keys = BTreeSet::new();
        for touch in touches::of(&edits, &base) {
            match &touch.path[..] {
                [root, id, ..] if &**root == POLICIES => {
                    policies.entry(id.to_string()).or_default().push(touch);
                }
                path => other_keys.extend(path.first().map(ToString::to_string)),
            }
        }
        if policies.len() + other_keys.len() > POLICIES_MAX {
            return Err(DraftError::TooManyPolicies);
        }

        Ok(CheckedDraft {
            base,
            times: lineage.times(),
            base_entries: lineage.base_entries,
            edits,
            hashes: lineage.own.iter().map(|own| own.change.hash()).collect(),
            versions: lineage.own.into_iter().map(|own| own.ancestors).collect(),
            message: decoded.last().and_then(|head| head.message.clone()).unwrap_or_default(),
            policies,
            other_keys,
            sent: None,
        })
    }
}

impl CheckedDraft {
    /// The IDs of the policies that it touches.
    pub fn policies(&self) -> impl Iterator<Item = &str> {
        self.policies.keys().map(String::as_str)
    }

    /// The root's keys that it writes. None of them can be edited.
    pub fn other_keys(&self) -> impl Iterator<Item = &str> {
        self.other_keys.iter().map(String::as_str)
    }

    /// The message of its head, or an empty string.
    pub fn message(&self) -> &str {
        &self.message
    }

    /// Names the heads with which it was sent to other offices. Otherwise any of its changes may have been one.
    pub fn set_sent_elsewhere(&mut self, heads: &[ChangeHash]) {
        let position = |head| self.hashes.iter().position(|hash| hash == head);
        self.sent = Some(heads.iter().filter_map(position).collect());
    }

    /// The number of its changes.
    pub fn change_count(&self) -> usize {
        self.hashes.len()
    }

    /// The hashes of the log entries that its base derives from. Every entry of the draft descends from them.
    pub fn base_entries(&self) -> &[[u8; 32]] {
        &self.base_entries
    }

    /// When it last touched each field of a policy, by its path there, as a Unix time in microseconds. No time precedes the
    /// base. One can lie in the future, so the caller limits it to the draft's arrival.
    pub fn times(&self, policy: &str) -> BTreeMap<String, i64> {
        let touches = self.policies.get(policy).map_or(&[][..], Vec::as_slice);
        touches::last_times(touches, &self.times)
    }

    /// For each of its changes: the salt of the entry that writes a policy while that change is the head.
    pub fn salts(&self, secret: &Secret, policy: &str) -> Vec<Salt> {
        let common = salt_prefix(secret, policy);
        self.hashes.iter().map(|hash| salt(common.clone().chain_update(hash.0))).collect()
    }

    /// The salt of a further entry, which settles the conflict in a field that the draft [keeps](Kept).
    pub fn choice_salt(&self, secret: &Secret, policy: &str, field: &str) -> Salt {
        let head = self.hashes.last().map(|hash| hash.0).unwrap_or_default();
        salt(salt_prefix(secret, policy).chain_update(head).chain_update(field))
    }

    /// The unwritten edit of each of its [policies](Self::policies). `shared` is the document that it was checked against, or
    /// a later version of it.
    pub fn edits(
        &self,
        shared: &Automerge,
        progress: &BTreeMap<String, Progress>,
    ) -> Vec<PolicyEdit> {
        let Some(version) = self.versions.last() else { return Vec::new() };
        let head = Fork { shared, base: &self.base, edits: &self.edits, version };
        let unwritten = Progress::default();

        let edit_of = |(id, touches): (&String, &Vec<Touch>)| {
            let progress = progress.get(id).unwrap_or(&unwritten);
            let sent = self.sent.as_ref();
            Versions { id, head, versions: &self.versions, touches, progress, sent }.compare()
        };
        self.policies.iter().map(edit_of).collect()
    }
}

fn salt_prefix(secret: &Secret, policy: &str) -> Sha256 {
    Sha256::new_with_prefix("fasti draft salt")
        .chain_update(Sha256::digest(&secret.0))
        .chain_update(Sha256::digest(policy))
}

fn salt(hasher: Sha256) -> Salt {
    let digest = hasher.finalize();
    std::array::from_fn(|at| digest[at])
}
