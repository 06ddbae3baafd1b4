//! The resumable stream of a node's changes.

use std::collections::VecDeque;
use std::fmt;

use fasti_api::Client;
use fasti_base::error::CommandError;
use fasti_base::ids::{EntryHash, OfficeId};
use fasti_model::Appended;
use fasti_model::command::StatusWithoutConflicts;
use fasti_query::Reader;
use serde::{Deserialize, Serialize};

/// Changes that are read from the database at a time.
const PAGE_SIZE: usize = 256;

/// A node's changes, in the order in which it stored them.
///
/// The stream reads from the database. A slow consumer therefore misses nothing, buffers at most one page, and does
/// not slow the node down. To resume after a restart, save the [`Cursor`] of the last processed change.
///
/// ```
/// use fasti_runtime::embed::{self, ChangesError, Config, Cursor, Node, Since};
///
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// # let dir = tempfile::tempdir()?;
/// # embed::init(&dir, "Denver").await?;
/// # let node = Node::start(Config::loopback(dir.path())).await?;
/// let change = node.changes(Since::Beginning).await?.recv().await?;
/// let saved = serde_json::to_string(&change.cursor)?;
/// node.shutdown().await?;
///
/// let node = Node::start(Config::loopback(dir.path())).await?;
/// let cursor: Cursor = serde_json::from_str(&saved)?;
/// let changes = match node.changes(Since::After(cursor)).await {
///     // The node was restored from a backup, for example.
///     Err(ChangesError::UnknownCursor) => node.changes(Since::Beginning).await?,
///     other => other?,
/// };
/// assert_eq!(changes.cursor(), change.cursor);
/// # node.shutdown().await?;
/// # Ok(())
/// # }
/// ```
pub struct Changes {
    handle: Client,
    cursor: Cursor,
    page: VecDeque<Appended>,
}

/// Where a stream starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Since {
    /// With the node's first change.
    Beginning,
    /// With the next change.
    Now,
    /// With the change that follows this position.
    After(Cursor),
}

/// A position among one node's changes. It stays valid across restarts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cursor {
    /// Identifies the sequence, which a restore or key rotation replaces.
    numbering: u64,
    number: u64,
}

/// A newly stored log entry, or a later effect of an entry on events.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Change {
    /// The position of this change.
    pub cursor: Cursor,
    /// The entry. One entry can cause several changes.
    pub entry: EntryHash,
    /// The office that wrote the entry.
    pub office: OfficeId,
    /// The user who requested it, if any.
    pub person: Option<String>,
    /// The writer's clock, in milliseconds since 1970.
    pub time: i64,
    /// The affected events, which [`Node::event`](super::Node::event) reads. Empty for other entries, such as an invitation.
    pub uids: Vec<String>,
}

/// A stream cannot start or continue.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ChangesError {
    /// The cursor is from another node, or from before this one was restored, copied or given a new key.
    #[error("the cursor does not belong to this database; start again from the beginning")]
    UnknownCursor,
    /// The node has stopped. Resume from [`Changes::cursor`] after starting it again.
    #[error("the node has stopped")]
    Stopped,
    /// The database cannot be read at the moment. The stream keeps its position, so the call can be retried.
    #[error(transparent)]
    Read(#[from] CommandError),
}

impl Changes {
    pub(super) async fn open(handle: Client, since: Since) -> Result<Self, ChangesError> {
        // The engine's first step stores a new numbering. Any response proves that the step is committed.
        handle.ask(StatusWithoutConflicts).await.map_err(|error| classify(&handle, error))?;
        let read = |reader: Reader<'_>| {
            Ok(Cursor { numbering: reader.numbering()?, number: reader.last_number()? })
        };
        let end = handle.read(read).await.map_err(|error| classify(&handle, error))?;
        let cursor = match since {
            Since::Beginning => Cursor { number: 0, ..end },
            Since::Now => end,
            Since::After(cursor) => cursor,
        };
        if cursor.numbering != end.numbering || cursor.number > end.number {
            return Err(ChangesError::UnknownCursor);
        }
        Ok(Self { handle, cursor, page: VecDeque::new() })
    }

    /// Waits for the next change. Cancel safe: dropping the future loses no change.
    ///
    /// # Errors
    /// [`ChangesError::Stopped`] or [`ChangesError::Read`].
    pub async fn recv(&mut self) -> Result<Change, ChangesError> {
        loop {
            if let Some(Appended { number, hash, author, time, person, uids }) =
                self.page.pop_front()
            {
                self.cursor.number = number;
                let person = Some(person).filter(|name| !name.is_empty());
                return Ok(Change {
                    cursor: self.cursor,
                    entry: hash,
                    office: author,
                    person,
                    time,
                    uids,
                });
            }
            // Subscribing before the read ensures that a commit after it wakes this task.
            let mut commits = self.handle.follow().map_err(|_| ChangesError::Stopped)?;
            let after = self.cursor.number;
            let read = move |reader: Reader<'_>| Ok(reader.changes(after, PAGE_SIZE)?.items);
            let page =
                self.handle.read(read).await.map_err(|error| classify(&self.handle, error))?;
            self.page = page.into();
            if self.page.is_empty() {
                // Only a wake-up. The next round handles both lag and shutdown.
                let _ = commits.recv().await;
            }
        }
    }

    /// The position of the last received change, or of the start if there was none.
    pub fn cursor(&self) -> Cursor {
        self.cursor
    }
}

impl fmt::Debug for Changes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Changes").field("cursor", &self.cursor).finish_non_exhaustive()
    }
}

/// Distinguishes a shutdown from a database failure.
fn classify(handle: &Client, error: CommandError) -> ChangesError {
    if handle.follow().is_err() { ChangesError::Stopped } else { error.into() }
}
