//! The journal: a write-ahead log for small commits, whose rows reach their tables later, in one checkpoint.
//!
//! redb copies a path of pages for every table that a transaction changes, so a publication would cost about 24 pages. A journal
//! record is just as durable and costs one. Readers see journaled rows from memory.
//!
//! While a journal is in use, the database has a [`JournalId`] that names it, and is refused without it. A clean shutdown removes both.
//!
//! ```text
//! block 0     salt (16 bytes)
//! blocks 1..  records, each padded to whole blocks of 4,096 bytes:
//!
//!   0       16           24       28                                              -4
//!   +-------+------------+--------+-----------------------------------------------+--------+
//!   | salt  | generation | length | postcard: [(table name, key, optional value)] | CRC-32 |    integers are big-endian
//!   +-------+------------+--------+-----------------------------------------------+--------+
//! ```
//!
//! A checkpoint starts a new generation at block 1. The salt is random, so users' text in an old record cannot pass for a record.

mod location;
mod position;
mod records;
mod rows;

use std::io;
use std::sync::Arc;

use fasti_base::disk::Write;
use redb::StorageBackend;

pub(crate) use self::location::Location;
use self::position::Position;
use self::records::{Scan, encode, padded, scan, with_offset};
pub(crate) use self::rows::JournaledRows;
use crate::checksum::add_checksum;
use crate::condition::Condition;
use crate::error::ReadError;
use crate::tables::JournalId;

/// A record never shares a block with an earlier one, which a torn write could damage.
const BLOCK: usize = 4096;

/// A larger commit fills the database's pages well enough, and is not worth writing twice. The commit that completes a
/// block of ordinary entries must fit, or every node would stall for a checkpoint at that entry.
const COMMIT_BYTES_MAX: usize = 128 * 1024;

pub(crate) struct Journal {
    file: Arc<dyn StorageBackend>,
    /// `fasti.position`, which records where the last acknowledged record ends.
    position_file: Option<Arc<dyn StorageBackend>>,
    capacity: usize,
    journal_id: JournalId,
    /// The offset of the next record.
    end: usize,
    rows: JournaledRows,
}

impl Journal {
    /// Creates an empty journal. It counts once the database has its [`Self::next_id`].
    pub(crate) fn create(location: &Location) -> io::Result<Self> {
        let mut journal_id = JournalId { salt: [0; 16], generation: 0 };
        getrandom::fill(&mut journal_id.salt)
            .map_err(|error| io::Error::other(error.to_string()))?;
        let (file, capacity) = location.create()?;
        // With all blocks allocated, a sync has no metadata to write. One at a time: Linux caches a large write in large
        // pages, and would write back a whole one for each record.
        for offset in (0..capacity).step_by(BLOCK) {
            file.write(offset as u64, &[0; BLOCK])?;
        }
        file.write(0, &journal_id.salt)?;
        file.sync_data()?;
        let position_file = location.open_position();
        Ok(Self {
            file,
            position_file,
            capacity,
            journal_id,
            end: BLOCK,
            rows: JournaledRows::default(),
        })
    }

    /// Reads the journal that a crash left. `flushed` is the [`Self::position`] of the database's last flush, which
    /// copied the journal's rows into their tables ahead of a checkpoint.
    pub(crate) fn recover(
        location: &Location,
        journal_id: JournalId,
        flushed: Option<&[u8]>,
        condition: &Condition,
    ) -> Result<Self, ReadError> {
        let damaged = |what: &str| ReadError::Damaged { what: format!("fasti.journal {what}") };
        let failed = |error| ReadError::storage(redb::Error::Io(error));
        let (file, capacity) =
            location.open().map_err(failed)?.ok_or_else(|| damaged("is missing"))?;
        let mut bytes = vec![0; capacity];
        file.read(0, &mut bytes).map_err(io::Error::from).map_err(|error| match error.kind() {
            io::ErrorKind::UnexpectedEof => damaged("is truncated"),
            _ => failed(error),
        })?;
        if !bytes.starts_with(&journal_id.salt) {
            return Err(damaged("belongs to another database"));
        }

        let Scan { rows, end, is_complete, is_torn } =
            scan(&bytes, journal_id, location.position(), flushed);
        if !is_complete {
            return Err(damaged("lacks acknowledged records, or is newer than the database"));
        }
        if is_torn {
            condition.note_torn_record();
        }

        // The last record may be only in the system's cache, after a crash before its sync or a failed one.
        if end > BLOCK {
            let records = bytes.get(BLOCK..end).ok_or_else(|| damaged("is truncated"))?;
            file.write(BLOCK as u64, records).map_err(ReadError::storage)?;
            file.sync_data().map_err(ReadError::storage)?;
        }
        Ok(Self { file, position_file: location.open_position(), capacity, journal_id, end, rows })
    }

    pub(crate) fn rows(&self) -> &JournaledRows {
        &self.rows
    }

    /// Whether it is time to copy the rows into their tables: between three eighths and three quarters of the capacity. Nodes
    /// receive the same commits, so the point is random. Otherwise all offices would be busy at the same moment.
    pub(crate) fn needs_flush(&self) -> bool {
        let random = usize::from(self.journal_id.salt[(self.journal_id.generation % 16) as usize]);
        self.end >= self.capacity * 3 / 8 * (256 + random) / 256
    }

    /// Makes writes durable; [`Self::add_rows`] must follow. Returns false, and writes nothing, if they are too large or the
    /// journal is full.
    pub(crate) fn append(&mut self, writes: &[Write]) -> io::Result<bool> {
        let size = |write: &Write| write.key.len() + write.value.as_ref().map_or(0, Vec::len);
        if writes.iter().map(size).sum::<usize>() > COMMIT_BYTES_MAX {
            return Ok(false);
        }
        let body = encode(writes).map_err(io::Error::other)?;
        let length = padded(body.len());
        if self.end + length > self.capacity {
            return Ok(false);
        }

        let header = [&self.journal_id.to_bytes()[..], &(body.len() as u32).to_be_bytes()].concat();
        let mut record =
            [&header[..], &add_checksum(&with_offset(&header, self.end), &body)].concat();
        record.resize(length, 0);
        self.file.write(self.end as u64, &record)?;
        self.file.sync_data()?;
        self.end += length;
        self.record_position();
        Ok(true)
    }

    /// Adds appended writes to [`Self::rows`]. They change in place unless a snapshot shares them.
    pub(crate) fn add_rows(&mut self, writes: &[Write]) {
        self.rows.insert(writes);
    }

    /// The journal ID that a checkpoint commits together with [`Self::rows`].
    pub(crate) fn next_id(&self) -> JournalId {
        JournalId { generation: self.journal_id.generation + 1, ..self.journal_id }
    }

    /// Starts the next generation, once the checkpoint is durable.
    pub(crate) fn reset(&mut self) {
        self.journal_id = self.next_id();
        self.end = BLOCK;
        self.rows = JournaledRows::default();
        self.record_position();
    }

    /// The end of the last record, encoded.
    pub(crate) fn position(&self) -> Vec<u8> {
        Position { journal_id: self.journal_id, end: self.end as u64 }.to_bytes()
    }

    fn record_position(&self) {
        if let Some(file) = &self.position_file {
            // The commit is durable either way, and an earlier position stays true.
            let _ = file.write(0, &self.position());
        }
    }
}

/// The result of [`salvage`].
pub(crate) struct SalvagedJournal {
    pub(crate) writes: Vec<Write>,
    /// Whether no acknowledged commit is missing.
    pub(crate) is_complete: bool,
}

/// Reads all intact records that continue a damaged database. `journal_id` is `None` if the database has no readable one.
pub(crate) fn salvage(
    location: &Location,
    journal_id: Option<JournalId>,
    flushed: Option<&[u8]>,
) -> SalvagedJournal {
    let position = location.position();
    let Some(start) = journal_id.or(position.map(|position| position.journal_id)) else {
        return SalvagedJournal { writes: Vec::new(), is_complete: location.is_missing() };
    };

    let mut bytes = vec![0; location::FILE_BYTES];
    let mut is_readable = false;
    if let Ok(Some((file, _))) = location.open() {
        is_readable = true;
        for (offset, block) in (0..).step_by(BLOCK).zip(bytes.chunks_mut(BLOCK)) {
            is_readable &= file.read(offset, block).is_ok();
        }
    }

    let found = scan(&bytes, start, position, flushed);
    let is_end_known = match position {
        Some(position) => position.allows(journal_id),
        None => is_readable && bytes.starts_with(&start.salt),
    };
    SalvagedJournal {
        writes: found.rows.to_writes(),
        is_complete: found.is_complete && is_end_known,
    }
}
