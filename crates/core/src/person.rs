//! The people of an office, as its node knows them: for other nodes they are names that the office tells.

use serde::{Deserialize, Serialize};

/// A user's role. Each role includes the lower ones, within the limits of the office's roles.
#[derive(
    Clone,
    Copy,
    Debug,
    Default,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    Serialize,
    Deserialize,
    schemars::JsonSchema,
)]
#[serde(rename_all = "lowercase")]
pub enum PersonRole {
    /// Reads everything.
    Reader,
    /// Edits events, books resources and proposes policies.
    #[default]
    Editor,
    /// Approves policies.
    Approver,
    /// Manages users, members and subscriptions.
    Operator,
}

/// Who asks: one of the office's people.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Person {
    /// See [`crate::log::entry::Body::person`]; empty for whoever has the node's token, which names nobody.
    pub name: String,
    /// What they may do.
    pub role: PersonRole,
}

/// Marks an author as an external system. User names cannot contain a colon.
pub(crate) const SYSTEM_PREFIX: &str = "system:";

/// Whether an entry's author is `name`. The empty name covers the node's token and its systems.
pub(crate) fn is_author(author: &str, name: &str) -> bool {
    author == name || name.is_empty() && author.starts_with(SYSTEM_PREFIX)
}
