//! The writer's state for an open database. It decides whether a commit goes to the journal or to the database.
//!
//! A small commit is appended to the journal. A checkpoint is one redb transaction, which also advances the `JournalId` that
//! names the journal records that still apply. `flush` copies most of the journal's rows beforehand, on another thread.
//!
//! [`Reopenable`](super::Reopenable) holds its writer's lock during every call.

use std::io;
use std::path::Path;
use std::sync::Arc;

use fasti_base::disk::{DiskError, Write};
use redb::{Database, WriteTransaction};

use crate::change::{Change, apply};
use crate::condition::Condition;
use crate::error::{CommitError, ReadError};
use crate::flush::Flush;
use crate::journal::{Journal, Location};
use crate::opening::transact;
use crate::snapshot::Snapshot;
use crate::tables;

pub(super) struct Open {
    /// Comes first, so that it ends before the database closes.
    pub(super) flush: Option<Flush>,
    database: Arc<Database>,
    /// `None` for a backend that is not a named file.
    pub(super) inode: Option<u64>,
    /// Until a checkpoint has raised the format, commits bypass the journal.
    pub(super) has_old_format: bool,
    condition: Arc<Condition>,
    pub(super) journal: Option<Journal>,
    /// The first commit creates the journal. If that fails, as on a full disk, commits go to the database.
    may_create_journal: bool,
    /// Whether a commit has failed. redb then refuses most writes, but not all: the failure of a write that it can do without
    /// may go unnoticed. All commits are therefore refused until the database is reopened.
    pub(super) failed: bool,
    /// The commits that a running renewal has yet to replay into its new copy of the database.
    pub(super) recorded: Option<Vec<Change>>,
    /// Each snapshot holds a clone, so the reference count shows whether any remain.
    pub(super) readers: Arc<()>,
}

impl Open {
    pub(super) fn new(database: Database, file: &Path, condition: &Arc<Condition>) -> Self {
        Self {
            flush: None,
            database: Arc::new(database),
            inode: inode(file).ok(),
            has_old_format: false,
            condition: Arc::clone(condition),
            journal: None,
            may_create_journal: true,
            failed: false,
            recorded: None,
            readers: Arc::default(),
        }
    }

    pub(super) fn snapshot(&self) -> Result<Snapshot, ReadError> {
        Snapshot::take(&self.database, Arc::clone(&self.readers), Arc::clone(&self.condition))
    }

    /// Tries once to create the journal. The next checkpoint puts it into use.
    pub(super) fn begin_journal(&mut self, location: &Location) {
        if self.journal.is_none() && std::mem::take(&mut self.may_create_journal) {
            self.journal = Journal::create(location).ok();
            if self.journal.is_none() {
                let _ = location.remove();
            }
        }
    }

    /// Whether the open file still has this name, and was not deleted or replaced.
    pub(super) fn is_at(&self, path: &Path) -> bool {
        self.inode.is_none_or(|own| match inode(path) {
            Ok(found) => found == own,
            Err(error) => error.kind() != io::ErrorKind::NotFound,
        })
    }

    /// Makes writes durable in the journal. Returns false if they need a checkpoint instead, which also follows a flush.
    pub(super) fn append(&mut self, writes: &[Write]) -> Result<bool, CommitError> {
        let is_flushed = self.flush.as_mut().map_or(Ok(false), Flush::poll)?;
        if self.has_old_format || is_flushed {
            return Ok(false);
        }
        let Some(journal) = &mut self.journal else { return Ok(false) };
        if self.flush.is_none() && journal.needs_flush() {
            let database = Arc::clone(&self.database);
            let rows = journal.rows().clone();
            let position = journal.position();
            let copy = move || {
                transact(&database, |txn| {
                    apply(txn, &rows.to_writes())?;
                    tables::put_flushed(txn, &position)
                })
            };
            // Without a thread, the checkpoint of a full journal copies the rows.
            self.flush = Flush::start(copy).ok();
        }

        let is_appended =
            journal.append(writes).map_err(|error| CommitError::storage(redb::Error::Io(error)))?;
        if is_appended && let Some(flush) = &mut self.flush {
            flush.add_later(writes);
        }
        Ok(is_appended)
    }

    /// The journal's rows that are not in their tables. Waits for a flush.
    fn take_unflushed(&mut self) -> Result<Vec<Write>, CommitError> {
        match self.flush.take() {
            Some(flush) => flush.finish(),
            None => {
                Ok(self.journal.iter().flat_map(|journal| journal.rows().to_writes()).collect())
            }
        }
    }

    /// Commits the journal's rows and a change in one transaction.
    pub(super) fn checkpoint(
        &mut self,
        change: impl FnOnce(&WriteTransaction) -> Result<(), CommitError>,
    ) -> Result<Snapshot, CommitError> {
        let rows = self.take_unflushed()?;
        transact(&self.database, |txn| {
            apply(txn, &rows)?;
            change(txn)?;
            tables::put_journal_id(txn, self.journal.as_ref().map(Journal::next_id))
        })?;
        self.has_old_format = false;
        self.journal.iter_mut().for_each(Journal::reset);
        Ok(self.snapshot().map_err(DiskError::from)?)
    }

    /// Leaves a database that is whole without its journal.
    pub(super) fn end_journal(&mut self) -> Result<(), CommitError> {
        let rows = self.take_unflushed()?;
        if self.journal.take().is_none() {
            return Ok(());
        }
        transact(&self.database, |txn| {
            apply(txn, &rows)?;
            tables::put_journal_id(txn, None)
        })
    }
}

fn inode(path: &Path) -> io::Result<u64> {
    #[cfg(unix)]
    return std::fs::metadata(path).map(|file| std::os::unix::fs::MetadataExt::ino(&file));
    #[cfg(not(unix))]
    return std::fs::metadata(path).map(|_| 0);
}
