//! Drafts of the network's document.
//!
//! A *draft* is a client's fork of that document. Its *base* is the heads at which it forked, and its *head* is its last change. A
//! node turns the draft's changes into one edit for each policy, and keeps none of them:
//!
//! 1. [`Draft::scan`] checks the bytes.
//! 2. [`Draft::check`] finds the base, and checks each operation against its ancestors.
//! 3. The caller looks for entries with the draft's [salts](CheckedDraft::salts), which show how much of it is written.
//! 4. [`CheckedDraft::edits`] applies the changes to a copy of the document, and reads the values before and after the rest.
//!
//! | Module | Job |
//! |---|---|
//! | `lineage` | Finds the draft's own changes and its base |
//! | `references` | Checks their operations, and finds the paths that they touch |
//! | `policy_edit` | Compares a policy before and after them |

mod error;
mod lineage;
mod policy_edit;
mod references;

use std::collections::{BTreeMap, BTreeSet};
use std::panic::{AssertUnwindSafe, catch_unwind};

use automerge::{Automerge, Change, ChangeHash};
use sha2::{Digest as _, Sha256};

pub use self::error::DraftError;
use self::error::{OPERATIONS_MAX, POLICIES_MAX, SECRET_BYTES};
use self::lineage::Lineage;
pub use self::policy_edit::{PolicyEdit, Refused, Status};
use self::policy_edit::{Touched, Versions};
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

/// A draft whose changes are safe to apply to the document that it was checked against.
pub struct CheckedDraft {
    base: Vec<ChangeHash>,
    /// Each follows its dependencies, so the last one is the head.
    changes: Vec<Change>,
    policies: BTreeMap<String, Touched>,
    other_keys: BTreeSet<String>,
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
        let paths = references::check(shared, &lineage)?;

        let mut policies = BTreeMap::<String, Touched>::new();
        let mut other_keys = BTreeSet::new();
        for path in paths {
            match &path[..] {
                [root, id, rest @ ..] if &**root == POLICIES => {
                    policies.entry(id.to_string()).or_default().add(rest.first().map(|key| &**key));
                }
                _ => other_keys.extend(path.first().map(ToString::to_string)),
            }
        }
        if policies.len() + other_keys.len() > POLICIES_MAX {
            return Err(DraftError::TooManyPolicies);
        }

        let changes = lineage.own.into_iter().map(|own| own.change).collect();
        Ok(CheckedDraft { base: lineage.base, changes, policies, other_keys })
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
        self.changes.last().and_then(Change::message).unwrap_or_default()
    }

    /// For each of its changes: the salt of the entry that writes a policy while that change is the head.
    pub fn salts(&self, secret: &Secret, policy: &str) -> Vec<Salt> {
        let mut common = Sha256::new_with_prefix("fasti draft salt");
        common.update(Sha256::digest(&secret.0));
        common.update(Sha256::digest(policy));

        let salt_of = |change: &Change| {
            let digest = common.clone().chain_update(change.hash().0).finalize();
            std::array::from_fn(|at| digest[at])
        };
        self.changes.iter().map(salt_of).collect()
    }

    /// The unwritten edit of each of its [policies](Self::policies). `written` has, by policy, the positions of the
    /// [salts](Self::salts) that entries have.
    ///
    /// # Errors
    /// If Automerge fails on the changes.
    pub fn edits(
        &self,
        shared: &Automerge,
        written: &BTreeMap<String, Vec<usize>>,
    ) -> Result<Vec<PolicyEdit>, DraftError> {
        let Some(head) = self.changes.last().map(Change::hash) else { return Ok(Vec::new()) };

        let read = AssertUnwindSafe(|| {
            let mut fork = shared.clone();
            fork.apply_changes(self.changes.iter().cloned()).ok()?;
            fork.get_change_meta_by_hash(&head)?;

            let edit_of = |(id, touched): (&String, &Touched)| {
                let before = self.written_heads(written.get(id).map_or(&[], Vec::as_slice));
                Versions { document: &fork, before: &before, after: &[head] }.compare(id, touched)
            };
            Some(self.policies.iter().map(edit_of).collect())
        });
        catch_unwind(read).ok().flatten().ok_or(Refusal::Inapplicable.into())
    }

    /// The version from which the unwritten part starts.
    fn written_heads(&self, written: &[usize]) -> Vec<ChangeHash> {
        if written.is_empty() {
            return self.base.clone();
        }
        written.iter().filter_map(|at| self.changes.get(*at)).map(Change::hash).collect()
    }
}
