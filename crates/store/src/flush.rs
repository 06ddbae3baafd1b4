//! Copies the journal's rows into their tables on another thread, so that commits do not wait for a checkpoint.
//!
//! A checkpoint moves all the journal's rows in one transaction, and advances the database's `JournalId`, which names the
//! journal records that still apply.
//!
//! A flush leaves the database's journal ID as it is, and records how far it copied. Replaying a journal that reaches at least
//! that far gives the same state as without the flush. The checkpoint that follows has only the later rows to write.

use std::io;
use std::thread::{self, JoinHandle};

use fasti_base::disk::Write;

use crate::error::CommitError;

/// Dropping it waits for its thread.
pub(crate) struct Flush {
    thread: Option<JoinHandle<Result<(), CommitError>>>,
    /// The thread's error, until it is returned.
    error: Option<CommitError>,
    /// The writes that the journal took since the flush began.
    later: Vec<Write>,
}

impl Flush {
    /// No other transaction may begin before [`Self::wait`] has returned, or the flush could overwrite its rows.
    pub(crate) fn start(
        copy: impl FnOnce() -> Result<(), CommitError> + Send + 'static,
    ) -> io::Result<Self> {
        let thread = thread::Builder::new().name("flush".into()).spawn(copy)?;
        Ok(Self { thread: Some(thread), error: None, later: Vec::new() })
    }

    pub(crate) fn add_later(&mut self, writes: &[Write]) {
        self.later.extend_from_slice(writes);
    }

    /// Whether the rows are in their tables. Never blocks, and returns an error only once.
    pub(crate) fn poll(&mut self) -> Result<bool, CommitError> {
        if self.thread.as_ref().is_some_and(|thread| !thread.is_finished()) {
            return Ok(false);
        }
        self.wait();
        self.error.take().map_or(Ok(true), Err)
    }

    /// Returns false if there is an error for [`Self::poll`].
    pub(crate) fn wait(&mut self) -> bool {
        if let Some(thread) = self.thread.take() {
            self.error = thread.join().unwrap_or(Err(CommitError::NotReopened)).err();
        }
        self.error.is_none()
    }

    /// Waits for the flush, and returns the writes that it did not copy.
    pub(crate) fn finish(mut self) -> Result<Vec<Write>, CommitError> {
        self.wait();
        self.poll()?;
        let mut later = std::mem::take(&mut self.later);
        // The sort is stable, so a row's last write stays last.
        later.sort_by_key(|write| write.table);
        Ok(later)
    }
}

impl Drop for Flush {
    fn drop(&mut self) {
        self.wait();
    }
}
