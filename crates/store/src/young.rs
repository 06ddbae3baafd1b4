//! Compresses the large rows of [`Table::Young`](fasti_base::disk::Table::Young), where the bodies of long texts stay for good.
//!
//! A small row is stored as in any other table, and so is every row that store format 10 or earlier wrote. A large one is
//! stored in the pieces of `packed`, which sort where the row would:
//!
//! ```text
//! key                           the row
//! key | PACKED | number u16     a piece of the compressed row
//! ```

use fasti_base::disk::Each;
use redb::{ReadableTable, StorageError};

use crate::checksum::{add_checksum, strip_checksum};
use crate::error::ReadError;
use crate::packed::{self, Rows};

/// Longer rows are compressed. Shorter ones soon move into their block's row, which is compressed as a whole.
const PLAIN_BYTES_MAX: usize = 4000;

/// With its number, a piece's suffix is longer than the table's own keys, which have four bytes.
const PACKED: &[u8] = b"\0zs";

/// Replaces or removes a row, in whichever form it was stored.
pub(crate) fn put(rows: &mut Rows<'_>, key: &[u8], row: Option<&[u8]>) -> Result<(), StorageError> {
    let packed_key = [key, PACKED].concat();
    match row {
        Some(row) if row.len() <= PLAIN_BYTES_MAX => {
            rows.insert(key, &add_checksum(key, row)[..])?;
            packed::put(rows, &packed_key, None)
        }
        _ => {
            rows.remove(key)?;
            packed::put(rows, &packed_key, row)
        }
    }
}

pub(crate) fn get(
    rows: &impl ReadableTable<&'static [u8], &'static [u8]>,
    key: &[u8],
) -> Result<Option<Vec<u8>>, ReadError> {
    if let Some(row) = rows.get(key).map_err(ReadError::storage)? {
        return Ok(Some(strip_checksum(key, row.value())?.to_vec()));
    }

    let first = [key, PACKED, &[0; 2]].concat();
    let last = [key, PACKED, &[u8::MAX; 2]].concat();
    let mut pieces = Vec::new();
    for item in rows.range(&first[..]..=&last[..]).map_err(ReadError::storage)? {
        let (key, piece) = item.map_err(ReadError::storage)?;
        pieces.extend_from_slice(strip_checksum(key.value(), piece.value())?);
    }
    if pieces.is_empty() { Ok(None) } else { packed::unpack(&pieces).map(Some) }
}

pub(crate) fn range(
    rows: &impl ReadableTable<&'static [u8], &'static [u8]>,
    from: &[u8],
    each: &mut Each<'_>,
) -> Result<(), ReadError> {
    for item in rows.range(from..).map_err(ReadError::storage)? {
        let (key, checksummed) = item.map_err(ReadError::storage)?;
        let value = strip_checksum(key.value(), checksummed.value())?;
        let wants_more = match as_piece(key.value()) {
            None => each(key.value(), value),
            Some((key, 0)) if key >= from => get(rows, key)?.is_none_or(|row| each(key, &row)),
            Some(_) => true,
        };
        if !wants_more {
            break;
        }
    }
    Ok(())
}

/// The row's key and the piece's number, if a stored key is that of a piece.
pub(crate) fn as_piece(stored: &[u8]) -> Option<(&[u8], u16)> {
    let (packed_key, number) = stored.split_last_chunk()?;
    Some((packed_key.strip_suffix(PACKED)?, u16::from_be_bytes(*number)))
}
