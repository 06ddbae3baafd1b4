//! The derivation's storage. All rows follow from the log, so a node can drop them and derive them again.
//!
//! ```text
//! "c" | number u32                  one change, in Automerge's format; dependencies have lower numbers
//! "p" | subject                     a policy's history
//! "a" | subject | number u32        the older revisions of that history
//! "e", "m", "x" | branch | number   the markers of edit changes, merge changes and concurrent revisions
//! ```

use std::collections::BTreeMap;

use automerge::Change;
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::error::Error;

/// Rows to store in one atomic write, by key.
pub type RowBatch = BTreeMap<Vec<u8>, Vec<u8>>;

/// The stored rows.
pub trait RowSource {
    /// The row under a key.
    ///
    /// # Errors
    /// If the storage cannot be read.
    fn row(&mut self, key: &[u8]) -> Result<Option<Vec<u8>>, Error>;
}

/// One of the document's changes. Applying them in the order of their numbers needs no queue.
///
/// # Errors
/// If the row cannot be read, or is missing or damaged.
pub fn read_change(source: &mut dyn RowSource, number: u32) -> Result<Change, Error> {
    let bytes = source.row(&change_key(number))?.ok_or(Error::Damaged)?;
    Change::from_bytes(bytes).map_err(|_| Error::Damaged)
}

/// The stored rows, with the ones that are still to be stored.
pub(super) struct Rows<'a> {
    source: &'a mut dyn RowSource,
    unstored: RowBatch,
}

impl<'a> Rows<'a> {
    pub(super) fn new(source: &'a mut dyn RowSource) -> Self {
        Self { source, unstored: RowBatch::new() }
    }

    pub(super) fn get<T: DeserializeOwned>(&mut self, key: &[u8]) -> Result<Option<T>, Error> {
        let decode = |bytes: &[u8]| postcard::from_bytes(bytes).map_err(|_| Error::Damaged);
        match self.unstored.get(key) {
            Some(bytes) => decode(bytes).map(Some),
            None => self.source.row(key)?.as_deref().map(decode).transpose(),
        }
    }

    /// Like [`Self::get`], for a row that must exist.
    pub(super) fn require<T: DeserializeOwned>(&mut self, key: &[u8]) -> Result<T, Error> {
        self.get(key)?.ok_or(Error::Damaged)
    }

    pub(super) fn put(&mut self, key: Vec<u8>, value: &impl Serialize) -> Result<(), Error> {
        let bytes = postcard::to_vec(value).map_err(|_| Error::Damaged)?;
        self.unstored.insert(key, bytes);
        Ok(())
    }

    pub(super) fn put_change(&mut self, number: u32, change: &Change) {
        self.unstored.insert(change_key(number), change.raw_bytes().to_vec());
    }

    pub(super) fn into_unstored(self) -> RowBatch {
        self.unstored
    }
}

fn change_key(number: u32) -> Vec<u8> {
    [&b"c"[..], &number.to_be_bytes()].concat()
}
