//! An entry as a node holds it: with what became of it.

use fasti_base::ids::{EntryHash, LogId};
use serde::{Deserialize, Serialize};

use crate::log::entry::{Entry, Link, Signature};

/// What became of an entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Verdict {
    /// It counts.
    Accepted,
    /// It was made under rules or of a kind that this version doesn't know, or after such an entry.
    /// Held and passed on; read again by the next version.
    Deferred,
    /// It is properly signed but counts for nothing, which every node finds alike. Held and passed on, so that nobody's
    /// log has a hole.
    Rejected(Rejection),
}

impl Verdict {
    /// Whether an entry can't count, whatever else is held.
    pub(crate) fn is_void(self) -> bool {
        matches!(self, Self::Rejected(Rejection::Malformed | Rejection::Misnumbered))
    }
}

/// Why an entry counts for nothing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Rejection {
    /// The body can't be read, or is not as this program writes it.
    Malformed,
    /// The author was not a member when writing it, or may not write.
    NotAllowed,
    /// It removes nobody, or is about a resource that was not known.
    NoEffect,
    /// Another founding entry.
    SecondFounding,
    /// The ticket was unknown, expired, used, revoked or not proved; or the new key was.
    BadAdmission,
    /// Its author was removed, and whoever did that had not seen it: see [`crate::statement::Remove`].
    Removed,
    /// The number of its operations is none that it could have: so nothing follows from it, whatever it says.
    Misnumbered,
    /// What was said there of its event was erased: see [`crate::statement::Erase`].
    Erased,
}

/// A release of this program.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Release(u16, u16, u16);

impl Release {
    /// The one that runs.
    pub const THIS: Self = Self(
        number(env!("CARGO_PKG_VERSION_MAJOR")),
        number(env!("CARGO_PKG_VERSION_MINOR")),
        number(env!("CARGO_PKG_VERSION_PATCH")),
    );
}

const fn number(digits: &str) -> u16 {
    match u16::from_str_radix(digits, 10) {
        Ok(number) => number,
        Err(_) => panic!("a part of the version is not a number"),
    }
}

/// One entry of the local log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Row {
    /// The entry's hash.
    pub hash: EntryHash,
    /// The author's signature over it. The entries inside a run have none: the next signed entry of
    /// the same log speaks for them.
    pub signature: Option<Signature>,
    /// What became of it.
    pub verdict: Verdict,
    /// The entry.
    pub entry: Entry,
}

/// What the graph takes of an entry.
#[derive(Clone, Copy, Debug)]
pub struct Header {
    pub hash: EntryHash,
    pub log: LogId,
    pub seq: u64,
    pub time: i64,
    pub rules: u8,
    pub kind: u16,
    pub counter: u32,
    pub verdict: Verdict,
}

impl Header {
    pub fn of(hash: EntryHash, entry: &Entry, verdict: Verdict) -> Self {
        let Entry { log, seq, link, .. } = entry;
        let Link { rules, time, kind, counter, .. } = *link;
        Self { hash, log: *log, seq: *seq, time, rules, kind, counter, verdict }
    }

    /// Of an entry that counts and says nothing, in this place.
    #[cfg(any(test, feature = "testing"))]
    pub fn bare(hash: EntryHash, log: LogId, seq: u64) -> Self {
        let verdict = Verdict::Accepted;
        Self { hash, log, seq, time: 0, rules: 1, kind: 0, counter: 0, verdict }
    }
}
