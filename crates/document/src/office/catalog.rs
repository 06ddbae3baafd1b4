//! The stored form of a node's documents: a catalog, and a list of chunks for each document.
//!
//! The node has one document that read-only clients share, and an *editor's* document for each [`Owner`]. Each chunk is
//! appended to its document's list as a byte string, and never changed.
//!
//! ```text
//! shared document   = change*
//! editor's document = first (change | "P" pending fields)*    `first` can be a whole saved document
//! ```

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::pending::WorkingCopy;
use super::update::Strings;
use crate::error::Error;
use crate::json::Size;

/// What a [`Library`](crate::Library) needs from its node.
pub trait Host {
    /// Visits the stored chunks of the document with this number, in order.
    ///
    /// # Errors
    /// [`Error::Host`].
    fn read(&mut self, document: u64, visit: &mut dyn FnMut(&[u8])) -> Result<(), Error>;

    /// A policy's terms with all pending changes. `None` if there is no such policy.
    ///
    /// # Errors
    /// [`Error::Host`].
    fn working_copy(&self, policy: &str) -> Result<Option<WorkingCopy>, Error>;

    /// A random document ID.
    ///
    /// # Errors
    /// [`Error::Host`].
    fn new_id(&mut self) -> Result<String, Error>;

    /// The time.
    fn now(&self) -> std::time::Instant;
}

/// Identifies an editor's document, whatever its ID.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Owner {
    /// A name that a rename does not change: see [`Library::user`](crate::Library::user).
    pub user: String,
    /// A user has one document of each kind.
    pub strings: Strings,
}

/// The list of documents. Store it atomically with their new chunks.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Catalog {
    pub(crate) shared: Entry,
    pub(crate) editors: Vec<(Owner, Entry)>,
    /// The highest number that a document has had.
    pub(crate) last_number: u64,
    /// Whether any client's change has been stored, even in a document that is now deleted.
    pub(crate) has_edits: bool,
    /// The numbers of the replaced documents, whose chunks can be deleted once the catalog is stored.
    pub obsolete: Vec<u64>,
}

/// One stored document.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Entry {
    /// The ID that clients know. A copy of the shared document has the same one.
    pub(crate) id: String,
    /// Names its chunks in storage. No other document has it.
    pub(crate) number: u64,
    /// The number of its chunks.
    pub(crate) chunks: usize,
    pub(crate) size: Size,
    /// Whether it has unanswered changes.
    pub(crate) is_waiting: bool,
}

/// A chunk, and the number of its document.
pub type Chunk = (u64, Vec<u8>);

/// How long changes wait for their answer, so that a user's keystrokes become one write. The earlier limit applies.
pub(crate) struct AnswerDelay {
    pub(crate) after_last_change: Duration,
    /// This ends the wait of a user who keeps typing.
    pub(crate) after_first_change: Duration,
}

impl Owner {
    pub(crate) fn answer_delay(&self) -> AnswerDelay {
        match self.strings {
            Strings::Scalar => AnswerDelay {
                after_last_change: Duration::from_millis(200),
                after_first_change: Duration::from_secs(2),
            },
            Strings::Text => AnswerDelay {
                after_last_change: Duration::from_secs(1),
                after_first_change: Duration::from_secs(5),
            },
        }
    }
}

impl Entry {
    /// Passes its chunks to `load`, including those that are not stored yet.
    pub(crate) fn read(
        &self,
        host: &mut dyn Host,
        unstored: &[Chunk],
        mut load: impl FnMut(&[u8]) -> Result<(), Error>,
    ) -> Result<(), Error> {
        let mut count = 0;
        let mut is_valid = true;
        let mut visit = |chunk: &[u8]| {
            count += 1;
            is_valid = is_valid && load(chunk).is_ok();
        };
        host.read(self.number, &mut visit)?;
        for (number, chunk) in unstored {
            if *number == self.number {
                visit(chunk);
            }
        }
        if is_valid && count == self.chunks { Ok(()) } else { Err(Error::Damaged) }
    }

    /// Counts new chunks, and adds its number to them.
    pub(crate) fn append(
        &mut self,
        chunks: Vec<Vec<u8>>,
        size: Size,
    ) -> impl Iterator<Item = Chunk> {
        self.chunks += chunks.len();
        self.size = size;
        chunks.into_iter().map(|chunk| (self.number, chunk))
    }
}
