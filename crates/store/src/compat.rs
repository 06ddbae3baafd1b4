//! Released items that Fasti itself no longer uses.

use std::io::Write;

use crate::backup::{BackupError, Contents};
use crate::snapshot::Snapshot;

impl Snapshot {
    /// Like [`Snapshot::back_up_with`], without attached files.
    ///
    /// # Errors
    /// See [`BackupError`]. The output is then incomplete.
    pub fn back_up(
        &self,
        sink: impl Write,
        time: i64,
        version: &str,
        leave_out: &[&str],
    ) -> Result<Contents, BackupError> {
        self.back_up_with(sink, time, version, leave_out, &[])
    }
}
