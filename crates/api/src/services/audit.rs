//! The audit log and its records.

use std::io;

use fasti_base::person::PersonRole;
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

/// One line of the audit log: an action that was performed or attempted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Record {
    /// The time of the response (RFC 3339, UTC).
    pub time: String,
    /// The user; none for anonymous requests and the node token. Without a role, the account that failed to authenticate.
    pub person: Option<String>,
    /// The caller's role. `None` if the caller is not authenticated.
    pub role: Option<PersonRole>,
    /// The client's address.
    pub from: String,
    /// Method and path.
    pub request: String,
    /// A description of the action. Empty if the method and path are sufficient.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub did: String,
    /// The HTTP status code.
    pub status: u16,
    /// The reason that the request was refused, if it was.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub refused: Option<String>,
    /// The number of preceding refusals that rate limiting kept out of the log.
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_keeps_the_staff_role() {
        let line = r#"{"time":"2027-01-04T09:00:00Z","person":"kim","role":"staff","from":"local","request":"GET /","status":403}"#;
        let record: Record = serde_json::from_str(line).unwrap();
        assert_eq!(record.role, Some(PersonRole::Staff));
        assert_eq!(serde_json::to_string(&record).unwrap(), line);
    }
}
