//! Reads a backup. Each block's checksum is verified before its records are returned, and completeness is verified at
//! the end. Memory use is one block, plus a hash for each attached file.

use std::io::{Read, Write};

use fasti_replication::log::entry::Signer;

use super::hashes::Hashes;
use super::pack::Packer;
use super::{BackupError, Contents, Head, Record, opening};
use crate::blocks::{BlockReader, unpack};
use crate::tables::{FORMAT, OLDEST_FORMAT};

/// Verifies a whole backup and returns its summary.
///
/// # Errors
/// See [`BackupError`].
pub fn check(source: impl Read) -> Result<Contents, BackupError> {
    let mut unpacker = Unpacker::open(source)?;
    while unpacker.next_block()?.is_some() {}
    unpacker.finish()
}

/// Copies a backup that lacks the office's secret key, verifies it and adds the key. It does not encrypt the backup.
/// The output is valid only if the call succeeds.
///
/// # Errors
/// See [`BackupError`]. The error is [`BackupError::Unsound`] if the key belongs to another office.
pub fn seal(source: impl Read, key: [u8; 32], sink: impl Write) -> Result<Contents, BackupError> {
    let mut unpacker = Unpacker::open(source)?;
    check_key(&key, &unpacker.head)?;
    let mut packer = Packer::begin(sink, &unpacker.head, unpacker.format)?;
    while let Some(block) = unpacker.next_block()? {
        packer.pass(&block.packed)?;
    }
    let attachments = unpacker.finish()?.attachments;
    packer.add(&Record::Key(key))?;
    Ok(Contents { attachments, ..packer.finish()? })
}

pub(super) struct Unpacker<R> {
    blocks: BlockReader<R>,
    pub(super) head: Head,
    /// The format of the store that was backed up.
    format: u32,
    key: Option<[u8; 32]>,
    hashes: Hashes,
}

pub(super) struct Block {
    packed: Vec<u8>,
    pub(super) records: Vec<Record>,
}

impl<R: Read> Unpacker<R> {
    pub(super) fn open(source: R) -> Result<Self, BackupError> {
        let formats = Vec::from_iter(OLDEST_FORMAT..=FORMAT);
        let openings = Vec::from_iter(formats.iter().copied().map(opening));
        let (mut blocks, found) = BlockReader::open_any(source, &openings)?;
        let head = blocks.next()?.ok_or_else(|| unsound("it has no header"))?;
        let head = postcard::from_bytes(&head).map_err(|_| unsound("its header is unreadable"))?;
        Ok(Self { blocks, head, format: formats[found], key: None, hashes: Hashes::default() })
    }

    /// The next block; none at the end.
    pub(super) fn next_block(&mut self) -> Result<Option<Block>, BackupError> {
        let Some(packed) = self.blocks.next()? else { return Ok(None) };
        let plain = unpack(&packed)?;
        let mut rest = &plain[..];
        let mut records = Vec::new();
        while !rest.is_empty() {
            let (record, after) =
                postcard::take_from_bytes(rest).map_err(|_| unsound("a record is unreadable"))?;
            self.note(&record)?;
            records.push(record);
            rest = after;
        }
        Ok(Some(Block { packed, records }))
    }

    fn note(&mut self, record: &Record) -> Result<(), BackupError> {
        self.hashes.note(record);
        if let Record::Key(key) = record {
            check_key(key, &self.head)?;
            self.key = Some(*key);
        }
        Ok(())
    }

    /// Checks that nothing follows the last block, and returns the summary.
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

fn check_key(key: &[u8; 32], head: &Head) -> Result<(), BackupError> {
    if Signer::from_seed(key).office() == head.office {
        return Ok(());
    }
    Err(unsound("the key belongs to another office"))
}

fn unsound(what: &str) -> BackupError {
    BackupError::Unsound { what: what.into() }
}
