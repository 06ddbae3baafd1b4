//! The audit log and its records.

use std::io;

use fasti_core::command::PersonRole;
use serde::{Deserialize, Serialize};

/// Stores audit records.
pub trait AuditSink: Send + Sync + 'static {
    /// Appends a record durably. Blocks.
    ///
    /// # Errors
    /// If the log cannot be written.
    fn append(&self, record: &Record) -> io::Result<()>;

    /// The failures to append since startup.
    fn failures(&self) -> AuditFailures {
        AuditFailures::default()
    }
}

/// Failures to write the audit log.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct AuditFailures {
    /// The number of affected records.
    pub count: u64,
    /// The error, if the latest write failed.
    pub current: Option<String>,
}

/// What somebody did, or wanted to: a line of the audit log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Record {
    /// When it was answered (RFC 3339, UTC).
    pub time: String,
    /// The user; none for anonymous requests and the node token. Without a role, the account that failed to authenticate.
    pub person: Option<String>,
    /// What they may do; none for strangers.
    pub role: Option<PersonRole>,
    /// The address that it came from.
    pub from: String,
    /// Method and path.
    pub request: String,
    /// What was done, in words; empty if the request says it all.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub did: String,
    /// HTTP's.
    pub status: u16,
    /// What was lacking, if it was refused.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub refused: Option<String>,
    /// How many refusals before this record have none, as there were too many.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub unrecorded: u64,
}

impl Record {
    /// The `request` of an action that the node took by itself.
    pub const INTERNAL: &'static str = "internal";
}

fn is_zero(count: &u64) -> bool {
    *count == 0
}
