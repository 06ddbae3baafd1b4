//! The storage of the network's Automerge document.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// Durable storage for the network's Automerge document, as opaque rows. All methods block.
///
/// The rows follow from the log, so they belong in no backup.
///
/// A store never returns a row other than the one that was put. It reports damage as [`io::ErrorKind::InvalidData`], and is then
/// destroyed. After any other error it is kept, and tried again.
pub trait NetworkStore: Send + 'static {
    /// The row under a key.
    ///
    /// # Errors
    /// If the storage is damaged or cannot be read.
    fn get(&mut self, key: &[u8]) -> io::Result<Option<Vec<u8>>>;

    /// Adds or replaces rows, atomically.
    ///
    /// # Errors
    /// If the storage is damaged or cannot be written, or the rows would take space that the log needs.
    fn put(&mut self, rows: BTreeMap<Vec<u8>, Vec<u8>>) -> io::Result<()>;

    /// Removes everything, including free space that may hold earlier content.
    ///
    /// # Errors
    /// If the storage cannot be removed.
    fn destroy(&mut self) -> io::Result<()>;
}

/// For a node without a data directory. Clones share their rows.
#[derive(Clone, Default)]
pub struct MemoryNetworkStore(Arc<Mutex<BTreeMap<Vec<u8>, Vec<u8>>>>);

impl MemoryNetworkStore {
    /// All rows, by key.
    pub fn rows(&self) -> MutexGuard<'_, BTreeMap<Vec<u8>, Vec<u8>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl NetworkStore for MemoryNetworkStore {
    fn get(&mut self, key: &[u8]) -> io::Result<Option<Vec<u8>>> {
        Ok(self.rows().get(key).cloned())
    }

    fn put(&mut self, rows: BTreeMap<Vec<u8>, Vec<u8>>) -> io::Result<()> {
        self.rows().extend(rows);
        Ok(())
    }

    fn destroy(&mut self) -> io::Result<()> {
        self.rows().clear();
        Ok(())
    }
}
