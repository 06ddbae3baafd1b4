//! Backups on request, and the status of scheduled backups.

use serde::{Deserialize, Serialize};

use super::{ByteStream, ServiceError};

/// Takes backups of the node's data.
pub trait BackupSource: Send + Sync + 'static {
    /// Starts a backup of all stored data except the office key.
    ///
    /// # Errors
    /// If another backup is running or the database cannot be read.
    fn stream(&self) -> Result<ByteStream, ServiceError>;

    /// The status of scheduled backups, or `None` if there is no schedule.
    fn schedule(&self) -> Option<Backups>;
}

/// The status of scheduled backups.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Backups {
    /// The time of the last successful backup, if any (Unix milliseconds).
    pub last: Option<i64>,
    /// The interval between backups, in seconds.
    pub every_s: u64,
    /// How many attempts failed since the node started.
    pub failures: u64,
    /// The error message of the last attempt, if it failed.
    pub problem: Option<String>,
}
