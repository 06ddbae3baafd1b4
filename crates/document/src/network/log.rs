//! The facts about the replicated log from which the network's document is derived.
//!
//! Entries are located by their positions in the log's branches. Positions and branch numbers are local to a node, so
//! they never become part of a change.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

/// An entry's index in the order of arrival. Parents come before their children.
pub type Position = u32;

/// A vector clock: for each branch, how many of its entries are included.
pub type Clock = BTreeMap<u32, u32>;

/// The digest by which entries and erasures name a policy.
pub type Subject = [u8; 16];

/// An entry's location in the log's branches.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Place {
    /// The branch's number.
    pub branch: u32,
    /// The number of earlier entries in that branch.
    pub nth: u32,
}

/// An entry of any kind.
#[derive(Clone, Debug)]
pub struct Entry {
    /// Its location.
    pub place: Place,
    /// Its parents, including the previous entry of its log.
    pub parents: Vec<Position>,
    /// The ID of the policy that it edits, proposes or decides on, if it is accepted.
    pub policy: Option<String>,
    /// The IDs of the policies that it supersedes, whose adopted content it can change too.
    pub superseded: Vec<String>,
}

/// Who wrote an entry, when and why. All of it is the same on every node.
#[derive(Clone, Debug)]
pub struct Authorship {
    /// The entry's hash.
    pub hash: [u8; 32],
    /// Identifies the entry's log or, after a fork, its side of the fork.
    pub chain: Vec<u8>,
    /// Unix time in milliseconds.
    pub time: i64,
    /// The office's name at that time.
    pub office: String,
    /// The user or system that asked for the entry.
    pub person: Option<String>,
    /// The author's explanation.
    pub reason: Option<String>,
    /// Whether the entry is an approval.
    pub is_approval: bool,
    /// The edits that this approval adopts, oldest first.
    pub adopted_edits: Vec<Position>,
}

/// A policy as the document shows it.
#[derive(Clone, Debug)]
pub struct Adopted {
    /// `terms`, `amendments` and `status`.
    pub members: Map<String, Value>,
    /// The losing values of its open conflicts.
    pub rivals: Vec<Rival>,
}

/// A value that lost a conflict.
#[derive(Clone, Debug)]
pub struct Rival {
    /// The keys from the policy down to the value, such as `terms`, `budget`.
    pub path: Vec<String>,
    /// The value that does not show.
    pub value: Value,
}

/// One state of a node's log.
pub trait Log {
    /// The clock of an entry and its ancestors.
    fn clock(&self, at: Position) -> Clock;

    /// The author of an entry about a policy.
    fn authorship(&self, at: Position) -> Authorship;

    /// The digest of a policy's ID.
    fn subject(&self, policy: &str) -> Subject;

    /// The policy's adopted content among these entries and their ancestors. `None` if nothing is adopted there.
    fn adopted(&self, policy: &str, heads: &[Position]) -> Option<Adopted>;
}

impl Place {
    pub(super) fn is_in(self, clock: &Clock) -> bool {
        clock.get(&self.branch).is_some_and(|count| *count > self.nth)
    }
}
