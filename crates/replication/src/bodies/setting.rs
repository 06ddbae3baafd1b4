//! The statement that changes a network-wide setting for policies.

use fasti_base::ids::is_name;
use serde::{Deserialize, Serialize};

/// An admin's choice. It replaces the ancestors that have the same variant.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Setting {
    /// The IANA time zone in which policies' days begin.
    TimeZone(String),
    /// Whether descendant edits of policies await approval.
    RequireApproval(bool),
}

impl Setting {
    /// An unknown zone is well formed, because nodes can have different time zone databases.
    pub(crate) fn is_well_formed(&self) -> bool {
        !matches!(self, Self::TimeZone(name) if !is_name(name))
    }
}
