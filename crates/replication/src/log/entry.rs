//! Entries, the signed and hash-chained records that offices exchange, and runs, which carry several under one
//! signature. [`super::graph`] tracks their causal order, and [`crate::statement`] defines their content.
//!
//! | Type | Content |
//! |---|---|
//! | [`Body`] | A statement, such as an edit, and the user who made it. It can be erased. |
//! | [`Link`] | A body, with its time and its parents |
//! | [`Entry`] | A link, with its position in its author's log |
//! | [`Run`] | Consecutive links of one log, under one signature |
//! | [`Bundle`] | The runs that a peer sends together |

pub use ed25519_dalek::Signature;
use ed25519_dalek::{Signer as _, SigningKey, VerifyingKey};
pub use fasti_base::capacity::Capacity;
pub use fasti_base::capacity::{
    BODY_BYTES_MAX, COUNTER_STEP_MAX, LARGE_BODY_BYTES_MAX, LARGE_COUNTER_STEP_MAX,
};
use fasti_base::ids::{EntryHash, LogId, NetworkId, OfficeId};
pub use fasti_base::person::{PERSON_BYTES_MAX, is_person};
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

/// The version of the merge rules that this release writes and understands. Each entry records its own. An entry with
/// later rules is stored and relayed but not applied, so mixed releases never show contradictory results: the older
/// node shows less, and reports that it needs an upgrade.
pub const RULES: u8 = 1;

/// The maximum number of parents: one per possibly concurrent log, far above any network's size.
pub const PARENTS_MAX: usize = 4096;

/// The maximum number of entries in a bundle. An honest bundle has no more, because [chunks](crate::log::Chunks) count
/// 48 bytes and a salt for each. Without this limit, 800,000 entries without bodies fit into 4 MB, and accepting them
/// took 0.7 GB and 20 s.
pub const ENTRIES_MAX: usize = 8 * 1024;

/// The maximum size of a bundle, by an estimate that is never below its encoded size (`check_bundle`). An honest bundle
/// is smaller even if each entry is its own run, and it fits into a 4 MiB frame on every hop.
pub const BUNDLE_BYTES_MAX: usize = 4_000_000;
const _: () = assert!(BUNDLE_BYTES_MAX > LARGE_BODY_BYTES_MAX + 32 * PARENTS_MAX + (512 << 10));

const ENTRY_DOMAIN: &[u8] = b"fasti/entry/1\0";
const SIGN_DOMAIN: &[u8] = b"fasti/sign/1\0";

/// An entry's *subject*: an opaque ID that does not reveal the event's UID. See [`About::event`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct About(pub [u8; 16]);

impl About {
    /// No subject.
    pub const NOTHING: Self = Self([0; 16]);

    /// An event's subject: the first half of SHA-256 over the network ID and the event's UID.
    pub fn event(network: &NetworkId, uid: &str) -> Self {
        let hash = Sha256::new().chain_update(network.0).chain_update(uid).finalize();
        let mut half = [0; 16];
        half.copy_from_slice(&hash[..16]);
        Self(half)
    }
}

/// An entry's content. The entry's hash covers only a commitment to it, so the entry stays verifiable without its body.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Body {
    /// Random, so that an omitted body cannot be guessed.
    pub salt: [u8; 16],
    /// The user who requested the entry. Empty for a program or the node's operator. Only the authoring office vouches
    /// for it.
    pub person: Box<str>,
    /// The encoded [`crate::statement::Statement`].
    #[serde(with = "serde_bytes")]
    pub statement: Vec<u8>,
}

impl Body {
    /// SHA-256 over the salt, the length of `person` (one byte), `person` and the statement.
    pub fn commitment(&self) -> [u8; 32] {
        let mut sha = Sha256::new();
        sha.update(self.salt);
        sha.update([self.person.len() as u8]);
        sha.update(self.person.as_bytes());
        sha.update(&self.statement);
        sha.finalize().into()
    }

    /// Its approximate size in bytes.
    pub fn size(&self) -> usize {
        self.salt.len() + self.person.len() + self.statement.len()
    }
}

/// The commitment that replaces an erased body, so that its entry stays verifiable.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Erased(pub [u8; 32]);

/// An entry without its position in its author's log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Link {
    /// The merge rules under which it was made: [`RULES`].
    pub rules: u8,
    /// The author's heads, without its own previous entry; sorted.
    pub parents: Vec<EntryHash>,
    /// The author's wall clock, in Unix milliseconds. In validation, it decides only whether a ticket had expired and
    /// the seniority of admins.
    pub time: i64,
    /// The statement's kind: see [`crate::statement::Statement::encode`].
    pub kind: u16,
    /// The event that it concerns, or [`About::NOTHING`].
    pub about: About,
    /// For an edit, its highest operation number, and otherwise 0. It exceeds the counters of all ancestor edits of the
    /// event by 1 to [`COUNTER_STEP_MAX`], or to [`LARGE_COUNTER_STEP_MAX`] from feature level 2.
    pub counter: u32,
    /// The body, or its commitment if it was erased.
    pub body: Result<Body, Erased>,
}

impl Link {
    /// The size that counts against limits.
    pub fn size(&self) -> usize {
        self.bytes() + 64
    }

    /// The size of its variable parts: the body and the parents.
    pub fn bytes(&self) -> usize {
        self.body.as_ref().map_or(32, Body::size) + 32 * self.parents.len()
    }

    /// The commitment to its body.
    fn commitment(&self) -> [u8; 32] {
        match &self.body {
            Ok(body) => body.commitment(),
            Err(Erased(commitment)) => *commitment,
        }
    }
}

/// One entry of one log: a [`Link`] with its position.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry {
    /// The author and its incarnation.
    pub log: LogId,
    /// The sequence number in the log, from 1.
    pub seq: u64,
    /// The hash of the entry before it in the log; for the first, [`first_prev`].
    pub prev: EntryHash,
    /// The content and the parents.
    pub link: Link,
}

impl Entry {
    /// The entry's ID: SHA-256 over a domain separator and the postcard-encoded header, which ends with the body's
    /// commitment.
    pub fn hash(&self) -> EntryHash {
        hash(&self.log, self.seq, &self.prev, &self.link)
    }
}

fn hash(log: &LogId, seq: u64, prev: &EntryHash, link: &Link) -> EntryHash {
    let mut sha = Sha256::new();
    sha.update(ENTRY_DOMAIN);
    let Link { rules, parents, time, kind, about, counter, .. } = link;
    let header = (log, seq, prev, rules, parents, time, kind, about, counter, link.commitment());
    sha.update(postcard::to_vec(&header).unwrap_or_default());
    EntryHash(sha.finalize().into())
}

/// The `prev` of a log's first entry. It is the network ID, so that no entry can be replayed into another network. The
/// founding entry, whose hash is that ID, has zeros.
pub fn first_prev(network: Option<NetworkId>) -> EntryHash {
    EntryHash(network.map_or([0; 32], |network| network.0))
}

/// Consecutive entries of one log. The signature is over the last entry's hash and so, by the chain of
/// hashes, over all of them and everything before.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Run {
    /// The author and its incarnation.
    pub log: LogId,
    /// The first link's sequence number.
    pub first: u64,
    /// The hash of the entry before the first link.
    pub prev: EntryHash,
    /// The entries, in order; never empty.
    pub links: Vec<Link>,
    /// By the author, over the last entry's hash.
    pub signature: Signature,
}

impl Run {
    /// The last entry's sequence number. A malformed run can claim any number.
    pub fn last(&self) -> u64 {
        self.first.saturating_add(self.links.len() as u64).saturating_sub(1)
    }

    /// The hash of each of its entries.
    pub fn hashes(&self) -> Vec<EntryHash> {
        let mut prev = self.prev;
        let mut seq = self.first;
        self.links
            .iter()
            .map(|link| {
                prev = hash(&self.log, seq, &prev, link);
                seq = seq.wrapping_add(1);
                prev
            })
            .collect()
    }

    /// The part after this sequence number, if there is one.
    pub(crate) fn after(mut self, seq: u64) -> Option<Self> {
        if self.first > seq {
            return Some(self);
        }
        let known = usize::try_from(seq + 1 - self.first).ok()?;
        if known >= self.links.len() {
            return None;
        }
        self.prev = *self.hashes().get(known - 1)?;
        self.first = seq + 1;
        self.links.drain(..known);
        Some(self)
    }

    /// Checks the run's format and limits, and returns the first violation.
    pub fn check_shape(&self) -> Result<(), &'static str> {
        if self.links.is_empty() || self.first == 0 {
            return Err("a run without entries");
        }
        if self.first.checked_add(self.links.len() as u64).is_none() {
            return Err("sequence numbers beyond 2^64");
        }
        for link in &self.links {
            if let Ok(body) = &link.body {
                if body.statement.len() > LARGE_BODY_BYTES_MAX {
                    return Err("an entry's body is too large");
                }
                if !is_person(&body.person) {
                    return Err("an entry has an invalid user name");
                }
            }
            if link.parents.len() > PARENTS_MAX {
                return Err("an entry has too many parents");
            }
            if !link.parents.is_sorted_by(|a, b| a < b) {
                return Err("an entry's parents are not sorted");
            }
        }
        Ok(())
    }

    /// Its entries one by one, given [`Run::hashes`].
    pub(crate) fn into_entries(
        self,
        hashes: Vec<EntryHash>,
    ) -> impl Iterator<Item = (EntryHash, Entry)> {
        let Self { log, first, mut prev, links, .. } = self;
        // With `links` first, the range never advances past the last number, which could overflow.
        links.into_iter().zip(first..).zip(hashes).map(move |((link, seq), hash)| {
            let entry = Entry { log, seq, prev, link };
            prev = hash;
            (hash, entry)
        })
    }
}

/// A set of runs that is stored whole or not at all: an author's entries from one step, or one anti-entropy chunk.
/// Every run ends with a signature, so a node can always relay the entries that it holds (see [`crate::log::Chunks`]).
pub type Bundle = Vec<Run>;

/// Checks the limits on a whole bundle, but not those on its runs.
pub(crate) fn check_bundle(bundle: &[Run]) -> Result<(), &'static str> {
    let links = || bundle.iter().flat_map(|run| &run.links);
    if links().count() > ENTRIES_MAX {
        return Err("a bundle of too many entries");
    }
    let bytes: usize = links().map(|link| link.bytes() + 48).sum();
    if bytes + 200 * bundle.len() > BUNDLE_BYTES_MAX {
        return Err("a bundle of too many bytes");
    }
    Ok(())
}

/// An office's secret key.
#[derive(Clone)]
pub struct Signer(SigningKey);

impl Signer {
    /// From the 32-byte Ed25519 seed.
    pub fn from_seed(seed: &[u8; 32]) -> Self {
        Self(SigningKey::from_bytes(seed))
    }

    /// The public key, which identifies the office.
    pub fn office(&self) -> OfficeId {
        OfficeId(self.0.verifying_key().to_bytes())
    }

    /// A secret for one purpose, which reveals nothing about the key.
    pub fn derive_secret(&self, purpose: &str) -> [u8; 32] {
        Sha256::new().chain_update(purpose).chain_update(self.0.as_bytes()).finalize().into()
    }

    /// Signs a 32-byte hash.
    pub fn sign(&self, hash: &[u8; 32]) -> Signature {
        self.0.sign(&[SIGN_DOMAIN, hash].concat())
    }
}

impl std::fmt::Debug for Signer {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Signer({:?})", self.office())
    }
}

/// Checks signatures. Verification is pure and costs more than all other work on an entry, so a simulator of a thousand
/// offices substitutes a caching implementation.
pub trait Verifier: Send + Sync {
    /// Whether `office` signed `hash`.
    fn verify(&self, office: &OfficeId, hash: &[u8; 32], signature: &Signature) -> bool;
}

/// Ed25519 with strict verification (no malleable signatures, no weak keys).
#[derive(Clone, Copy, Debug, Default)]
pub struct Ed25519;

impl Verifier for Ed25519 {
    fn verify(&self, office: &OfficeId, hash: &[u8; 32], signature: &Signature) -> bool {
        VerifyingKey::from_bytes(&office.0)
            .and_then(|key| key.verify_strict(&[SIGN_DOMAIN, hash].concat(), signature))
            .is_ok()
    }
}
