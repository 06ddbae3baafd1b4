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

/// How the backups fare that a node takes by itself.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Backups {
    /// When the last good one was taken, in milliseconds since 1970; none if there is none.
    pub last: Option<i64>,
    /// How often one is taken, in seconds.
    pub every_s: u64,
    /// How many attempts failed since the node started.
    pub failures: u64,
    /// Why the last attempt failed, for people, if it did.
    pub problem: Option<String>,
}
