//! Writes a backup, by collecting records into checksummed blocks. Memory use is one block.

use std::io::{self, Write};

use super::hashes::Hashes;
use super::{BackupError, Contents, Head, Record, opening};
use crate::blocks::{BLOCK_BYTES_MAX, BlockWriter};

pub(super) struct Packer<W> {
    blocks: BlockWriter<W>,
    head: Head,
    key: Option<[u8; 32]>,
    hashes: Hashes,
}

impl<W: Write> Packer<W> {
    pub(super) fn begin(sink: W, head: &Head, format: u32) -> Result<Self, BackupError> {
        let mut blocks = BlockWriter::begin(sink, &opening(format))?;
        blocks.block(&encode(head)?)?;
        Ok(Self { blocks, head: head.clone(), key: None, hashes: Hashes::default() })
    }

    pub(super) fn add(&mut self, record: &Record) -> Result<(), BackupError> {
        self.hashes.note(record);
        if let Record::Key(key) = record {
            self.key = Some(*key);
        }
        Ok(self.blocks.record(&encode(record)?)?)
    }

    /// Copies a compressed block from another backup, which must have the same head and the same earlier blocks.
    pub(super) fn pass(&mut self, bytes: &[u8]) -> Result<(), BackupError> {
        Ok(self.blocks.block(bytes)?)
    }

    pub(super) fn finish(self) -> Result<Contents, BackupError> {
        let (sha256, bytes) = self.blocks.finish()?;
        Ok(Contents {
            head: self.head,
            key: self.key,
            sha256,
            bytes,
            attachments: self.hashes.finish(),
        })
    }
}

fn encode(value: &impl serde::Serialize) -> Result<Vec<u8>, BackupError> {
    match postcard::to_vec(value) {
        Ok(bytes) if bytes.len() <= BLOCK_BYTES_MAX => Ok(bytes),
        Ok(bytes) => Err(unsound(format!("a record of {} bytes", bytes.len()))),
        Err(error) => Err(BackupError::Write(io::Error::other(error))),
    }
}

fn unsound(what: String) -> BackupError {
    BackupError::Unsound { what }
}
