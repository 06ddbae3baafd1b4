//! Writes a backup from a snapshot, and restores a store from a backup.
//!
//! A backup is a [`Head`] and a sequence of [`Record`]s: the node's settings, the rows of the core's tables, and attached
//! files, whose chunks are stored as settings named `attachment/NAME`. [`Packer`] and [`Unpacker`] handle the file format.

use std::io::{Read, Write};
use std::path::{Path, PathBuf};

use fasti_base::disk::{Disk as _, Table, Write as Row};

use super::pack::Packer;
use super::unpack::Unpacker;
use super::unsynced::Unsynced;
use super::{ATTACHMENT_PREFIX, BackupError, Contents, Head, Record, RestoreError, attachment};
use crate::error::CreateError;
use crate::snapshot::Snapshot;
use crate::store::Store;
use crate::tables::{self, Meta};

impl Snapshot {
    /// Writes a backup of this snapshot to `sink`.
    ///
    /// `time` and `version` go into the [`Head`]. `leave_out` names the machine-specific settings to omit. `files` are
    /// attached for [`super::read_attachments`], except those that are missing or empty. The office's secret key is not
    /// in the store, so add it with [`super::seal`].
    ///
    /// Until the backup ends, freed pages cannot be reused, so concurrent commits grow the database file.
    ///
    /// # Errors
    /// See [`BackupError`].
    pub fn back_up(
        &self,
        sink: impl Write,
        time: i64,
        version: &str,
        leave_out: &[&str],
        files: &[PathBuf],
    ) -> Result<Contents, BackupError> {
        let Meta { network, office, name } = tables::read_meta(self.txn())?;
        let entries = u64::from(fasti_replication::log::count(self)?);
        let head = Head { network, office, name, entries, time, version: version.into() };
        // An older release can restore the backup until this one has written to the store.
        let format = tables::read_format(self.txn())?.unwrap_or(tables::FORMAT);
        let mut packer = Packer::begin(sink, &head, format)?;

        for (name, value) in tables::read_settings(self.txn())? {
            if !leave_out.contains(&&name[..]) && !name.starts_with(ATTACHMENT_PREFIX) {
                packer.add(&Record::Setting { name, value })?;
            }
        }
        for table in Table::ALL {
            let mut added = Ok(());
            self.range(table, &[], &mut |key, value| {
                added = add_row(&mut packer, table, key, value);
                added.is_ok()
            })?;
            added?;
        }
        for file in files {
            attachment::attach(&mut packer, file)?;
        }
        packer.finish()
    }
}

/// Adds a row in the form that a restored node needs. The core leaves some rows out.
fn add_row(
    packer: &mut Packer<impl Write>,
    table: Table,
    key: &[u8],
    value: &[u8],
) -> Result<(), BackupError> {
    match fasti_state::backup::row(table, key, value)? {
        Some(value) => {
            packer.add(&Record::Row { table: table.name().into(), key: key.to_vec(), value })
        }
        None => Ok(()),
    }
}

impl Store {
    /// Creates a store in a directory from a backup. The restored node begins a new log with its first write, because
    /// the old log may have continued after the backup.
    ///
    /// The caller must save [`Contents::key`], and extract attached files with [`crate::read_attachments`].
    ///
    /// # Errors
    /// See [`RestoreError`]. A partial store may remain, so verify the backup first, and restore into a directory that
    /// can be discarded.
    pub fn restore(folder: &Path, source: impl Read) -> Result<(Self, Contents), RestoreError> {
        Self::restore_to(source, |meta| Self::create(folder, meta, &[], &[]))
    }

    /// Tests a backup by restoring it into an unnamed temporary file in `folder`, and then reopening that store as a
    /// starting node would. The file disappears with the store, even after a crash.
    ///
    /// # Errors
    /// See [`RestoreError`].
    pub fn try_restore(folder: &Path, source: impl Read) -> Result<(Self, Contents), RestoreError> {
        let file = tempfile::tempfile_in(folder)
            .map_err(|source| CreateError::Io { path: folder.to_owned(), source })?;
        let make = move || file.try_clone().map(Unsynced::over);
        let (store, contents) =
            Self::restore_to(source, |meta| Self::create_on(make, meta, &[], &[]))?;
        store.reopen().map_err(CreateError::from)?;
        Ok((store, contents))
    }

    /// Fills the store that `create` returns, one block of the backup at a time.
    fn restore_to(
        source: impl Read,
        create: impl FnOnce(&Meta) -> Result<Self, CreateError>,
    ) -> Result<(Self, Contents), RestoreError> {
        let mut unpacker = Unpacker::open(source)?;
        let Head { network, office, name, .. } = unpacker.head.clone();
        let store = create(&Meta { network, office, name })?;
        while let Some(block) = unpacker.next_block()? {
            let mut rows = Vec::new();
            for record in block.records {
                match record {
                    Record::Setting { name, .. } if name.starts_with(ATTACHMENT_PREFIX) => {}
                    Record::Setting { name, value } => store.set(&name, &value)?,
                    Record::Row { table, key, value } => {
                        let table = Table::ALL.into_iter().find(|known| known.name() == table);
                        let table = table.ok_or_else(|| BackupError::Unsound {
                            what: "rows of an unknown table".into(),
                        })?;
                        rows.push(Row { table, key, value: Some(value) });
                    }
                    Record::Key(_) => {}
                }
            }
            store.commit(&rows)?;
        }
        Ok((store, unpacker.finish()?))
    }
}
