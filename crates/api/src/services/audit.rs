//! The audit log and its records.

use std::io;

use fasti_core::UserRole;
use fasti_core::command::PersonRole;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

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
#[serde(remote = "Self")]
pub struct Record {
    /// The time of the response (RFC 3339, UTC).
    pub time: String,
    /// The user; none for anonymous requests and the node token. Without a role, the account that failed to authenticate.
    pub person: Option<String>,
    /// Like `user_role`, but staff are recorded as readers.
    #[serde(skip)]
    pub role: Option<PersonRole>,
    /// The caller's role. `None` if the caller is not authenticated.
    #[serde(rename = "role")]
    pub user_role: Option<UserRole>,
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

// With `remote = "Self"`, the derives generate inherent functions, which these impls call. So neither is recursive, and
// deserializing can fill in `role`.
impl Serialize for Record {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        Self::serialize(self, to)
    }
}

impl<'de> Deserialize<'de> for Record {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        let record = Self::deserialize(from)?;
        Ok(Self { role: record.user_role.map(Into::into), ..record })
    }
}

fn is_zero(count: &u64) -> bool {
    *count == 0
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_keeps_the_staff_role_and_older_programs_see_a_reader() {
        let line = r#"{"time":"2027-01-04T09:00:00Z","person":"kim","role":"staff","from":"local","request":"GET /","status":403}"#;
        let record: Record = serde_json::from_str(line).unwrap();
        assert_eq!(
            (record.user_role, record.role),
            (Some(UserRole::Staff), Some(PersonRole::Reader))
        );
        assert_eq!(serde_json::to_string(&record).unwrap(), line);
    }
}
