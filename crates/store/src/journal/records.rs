//! Encodes the records of the journal (the write-ahead log), and finds the valid ones after a crash.
//!
//! Each record is one commit. Its header has the journal's random salt and its *generation*, which together are the
//! database's [`JournalId`]. A checkpoint moves the rows into the database and starts a new generation at the front of the same
//! file, so outdated records remain behind the current ones. `journal` shows the layout.

use fasti_base::disk::{Table, Write};
use serde_bytes::Bytes;

use super::position::Position;
use super::{BLOCK, JournaledRows};
use crate::checksum::{CHECKSUM, strip_checksum};
use crate::tables::JournalId;

/// The bytes of the salt, the generation and the length.
const HEADER: usize = 28;

/// A table's name, a key, and the value unless the row is deleted.
type Row<'a> = (&'a str, &'a Bytes, Option<&'a Bytes>);

pub(super) struct Scan {
    /// From every readable record, even after a gap.
    pub(super) rows: JournaledRows,
    /// The end of the records before the first gap.
    pub(super) end: usize,
    /// Whether nothing is missing but an unacknowledged last record.
    pub(super) is_complete: bool,
    /// Whether the record after `end` was only partly written.
    pub(super) is_torn: bool,
}

/// Reads the records that continue a database with this journal ID. `acknowledged` and `flushed` are positions that the journal
/// is known to have reached, so an earlier end means that records were lost.
pub(super) fn scan(
    bytes: &[u8],
    journal_id: JournalId,
    acknowledged: Option<Position>,
    flushed: Option<&[u8]>,
) -> Scan {
    let mut found =
        Scan { rows: JournaledRows::default(), end: BLOCK, is_complete: true, is_torn: false };
    let mut records = Vec::new();
    for offset in (BLOCK..bytes.len()).step_by(BLOCK) {
        let Some(Record { generation, body }) = parse(bytes, offset, &journal_id) else { continue };
        if generation < journal_id.generation {
            // A checkpoint already covers this record.
            continue;
        }
        let writes = body.and_then(decode);
        let is_next = generation == journal_id.generation && offset == found.end;
        match body {
            Some(body) if is_next && writes.is_some() => found.end += padded(body.len()),
            // A crash interrupted this write, unless a later record or a known position shows otherwise.
            None if is_next => found.is_torn = true,
            _ => found.is_complete = false,
        }
        records.extend(writes.map(|writes| (generation, writes)));
    }

    records.sort_by_key(|(generation, _)| *generation);
    records.iter().for_each(|(_, writes)| found.rows.insert(writes));

    let mut known = acknowledged.into_iter().chain(flushed.and_then(Position::from_bytes));
    found.is_complete &=
        known.all(|last| last.journal_id != journal_id || last.end <= found.end as u64);
    found
}

/// The checksum also covers a record's offset, so that a misdirected write cannot pass for the record that it replaced.
pub(super) fn with_offset(header: &[u8], offset: usize) -> Vec<u8> {
    [header, &(offset as u64).to_be_bytes()[..]].concat()
}

pub(super) fn padded(body: usize) -> usize {
    (HEADER + body + CHECKSUM).next_multiple_of(BLOCK)
}

struct Record<'a> {
    generation: u64,
    /// `None` if the checksum is wrong.
    body: Option<&'a [u8]>,
}

/// The record at an offset, if one with this journal's salt begins there.
fn parse<'a>(bytes: &'a [u8], offset: usize, journal_id: &JournalId) -> Option<Record<'a>> {
    let (header, rest) = bytes[offset..].split_first_chunk::<HEADER>()?;
    let (found, length) = header.split_last_chunk::<4>()?;
    let found = JournalId::from_bytes(found).filter(|found| found.salt == journal_id.salt)?;
    let checksummed = rest.get(..(u32::from_be_bytes(*length) as usize).saturating_add(CHECKSUM));
    // In store format 7, the checksum does not cover the offset.
    let body = |checksummed: &'a [u8]| {
        strip_checksum(&with_offset(header, offset), checksummed)
            .or_else(|_| strip_checksum(header, checksummed))
            .ok()
    };
    Some(Record { generation: found.generation, body: checksummed.and_then(body) })
}

pub(super) fn encode(
    writes: &[Write],
) -> Result<Vec<u8>, impl std::error::Error + Send + Sync + use<>> {
    let rows = writes.iter().map(|Write { table, key, value }| {
        (table.name(), Bytes::new(key), value.as_deref().map(Bytes::new))
    });
    postcard::to_vec(&rows.collect::<Vec<Row<'_>>>())
}

fn decode(body: &[u8]) -> Option<Vec<Write>> {
    let write = |(name, key, value): Row<'_>| {
        let table = Table::ALL.into_iter().find(|table| table.name() == name)?;
        Some(Write { table, key: key.to_vec(), value: value.map(|value| value.to_vec()) })
    };
    postcard::from_bytes::<Vec<Row<'_>>>(body).ok()?.into_iter().map(write).collect()
}
