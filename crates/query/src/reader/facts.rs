//! Facts about this office and its network. A reader has no log in memory, so the core stores each of them as a row.

use fasti_base::disk::{DiskError, Table, read};
use fasti_base::level::Level;
use fasti_state::calendars::rows::{DISPLAY_NAME, LEVEL, MAY_WRITE, OFFICE_COUNT, OFFICE_NAME};
use serde::de::DeserializeOwned;

use super::Reader;

impl Reader<'_> {
    /// Whether this office may write.
    pub fn may_write(&self) -> Result<bool, DiskError> {
        self.fact(MAY_WRITE)
    }

    /// The network's active feature level.
    pub fn level(&self) -> Result<Level, DiskError> {
        self.fact(LEVEL)
    }

    /// This office's name in its users' addresses.
    pub fn office_name(&self) -> Result<String, DiskError> {
        self.fact(OFFICE_NAME)
    }

    /// This office's current name. After a rename, its users' addresses keep [`Self::office_name`].
    pub fn display_name(&self) -> Result<String, DiskError> {
        self.fact(DISPLAY_NAME)
    }

    /// The number of member offices.
    pub fn office_count(&self) -> Result<u32, DiskError> {
        self.fact(OFFICE_COUNT)
    }

    /// The default if the core has not stored it yet.
    pub(super) fn fact<T: Default + DeserializeOwned>(&self, name: &str) -> Result<T, DiskError> {
        Ok(read(self.disk, Table::Meta, name.as_bytes())?.unwrap_or_default())
    }
}
