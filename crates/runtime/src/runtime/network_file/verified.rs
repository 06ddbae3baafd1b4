//! A file for redb that notices when its content changes behind the database's back.
//!
//! redb verifies its pages only when it opens a file. A checksum in each row would not be enough after that: a flipped bit in a
//! key or in an inner page hides a row, or shows an earlier version of it. So this keeps a checksum of each block in memory, from
//! the first time that the block is read or written. The first reads are those that redb verifies.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Mutex, MutexGuard, PoisonError};

use redb::backends::FileBackend;
use redb::{BackendError, StorageBackend};

/// The size of redb's smallest page. Only the file's header is read and written in smaller parts.
const BLOCK_BYTES: u64 = 4096;

#[derive(Debug)]
pub(super) struct VerifiedFile {
    file: FileBackend,
    /// By the block's offset.
    checksums: Mutex<BTreeMap<u64, u32>>,
}

impl VerifiedFile {
    pub(super) fn new(file: FileBackend) -> Self {
        Self { file, checksums: Mutex::default() }
    }

    fn checksums(&self) -> MutexGuard<'_, BTreeMap<u64, u32>> {
        self.checksums.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl StorageBackend for VerifiedFile {
    fn len(&self) -> Result<u64, BackendError> {
        self.file.len()
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> Result<(), BackendError> {
        let mut checksums = self.checksums();
        self.file.read(offset, out)?;

        for (block, actual) in block_checksums(offset, out) {
            if *checksums.entry(block).or_insert(actual) != actual {
                let message = format!("the block at byte {block} is damaged");
                return Err(io::Error::new(io::ErrorKind::InvalidData, message).into());
            }
        }
        Ok(())
    }

    fn set_len(&self, len: u64) -> Result<(), BackendError> {
        self.checksums().split_off(&block_start(len));
        self.file.set_len(len)
    }

    fn sync_data(&self) -> Result<(), BackendError> {
        self.file.sync_data()
    }

    fn write(&self, offset: u64, data: &[u8]) -> Result<(), BackendError> {
        let mut checksums = self.checksums();
        let end = offset + data.len() as u64;
        for block in (block_start(offset)..end).step_by(BLOCK_BYTES as usize) {
            checksums.remove(&block);
        }

        self.file.write(offset, data)?;
        checksums.extend(block_checksums(offset, data));
        Ok(())
    }

    fn close(&self) -> Result<(), BackendError> {
        self.file.close()
    }
}

fn block_start(offset: u64) -> u64 {
    offset - offset % BLOCK_BYTES
}

/// The offset and checksum of each complete block in the bytes at `offset`.
fn block_checksums(offset: u64, bytes: &[u8]) -> impl Iterator<Item = (u64, u32)> {
    let first = offset.next_multiple_of(BLOCK_BYTES);
    let aligned = bytes.get((first - offset) as usize..).unwrap_or_default();
    let offsets = (first..).step_by(BLOCK_BYTES as usize);
    let (blocks, _) = aligned.as_chunks::<{ BLOCK_BYTES as usize }>();
    offsets.zip(blocks.iter().map(|block| crc32fast::hash(block)))
}
