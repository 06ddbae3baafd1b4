//! Tables whose rows are compressed and split into pieces. redb rounds values longer than a quarter of a page up to
//! whole pages, which would waste half of the space that compression saves. All keys in such a table have the same
//! length.
//!
//! A piece's key is the row's key followed by the piece's number, as a big-endian `u16`. Each piece has its own checksum.

use std::cell::RefCell;

use fasti_base::disk::Each;
use redb::{ReadableTable, StorageError, Table};
use zstd::bulk::{Compressor, Decompressor};

use crate::checksum::{add_checksum, strip_checksum};
use crate::error::ReadError;

/// Fast, and close to what slow ones reach.
const ZSTD_LEVEL: i32 = 3;

/// Longest row.
const ROW_BYTES_MAX: usize = 16 * 1024 * 1024;

/// Four pieces fill a page of 4 kB, each with its key and its checksum.
const PIECE_BYTES: usize = 996;

pub(crate) type Rows<'txn> = Table<'txn, &'static [u8], &'static [u8]>;

thread_local! {
    /// Creating a zstd context costs more than using it, so each thread reuses one.
    static PACKER: RefCell<Option<Compressor<'static>>> = RefCell::new(Compressor::new(ZSTD_LEVEL).ok());
    static UNPACKER: RefCell<Option<Decompressor<'static>>> = RefCell::new(Decompressor::new().ok());
}

/// Encodes a row as `1 | length u32 | zstd`, or as `0 | row` if compression saves nothing.
fn pack(row: &[u8]) -> Vec<u8> {
    match PACKER.with_borrow_mut(|packer| packer.as_mut()?.compress(row).ok()) {
        Some(packed) if packed.len() + 4 < row.len() => {
            [&[1], &(row.len() as u32).to_be_bytes()[..], &packed].concat()
        }
        _ => [&[0], row].concat(),
    }
}

pub(crate) fn unpack(packed: &[u8]) -> Result<Vec<u8>, ReadError> {
    let row = match packed {
        [0, row @ ..] => Some(row.to_vec()),
        [1, a, b, c, d, packed @ ..] => {
            let length = u32::from_be_bytes([*a, *b, *c, *d]) as usize;
            decompress(packed, length)
        }
        _ => None,
    };
    row.ok_or_else(|| ReadError::Damaged { what: "cannot decompress a row".into() })
}

fn decompress(packed: &[u8], length: usize) -> Option<Vec<u8>> {
    if length > ROW_BYTES_MAX {
        return None;
    }
    let row =
        UNPACKER.with_borrow_mut(|unpacker| unpacker.as_mut()?.decompress(packed, length).ok())?;
    (row.len() == length).then_some(row)
}

/// The key of a piece. A row's pieces sort in order, before those of the next row.
fn piece(key: &[u8], number: usize) -> Vec<u8> {
    [key, &(number as u16).to_be_bytes()].concat()
}

/// Whether a piece begins a row, or continues the previous piece's.
pub(crate) fn may_follow(previous: &[u8], key: &[u8]) -> bool {
    key.split_last_chunk().is_some_and(|(row, number)| {
        let before = u16::from_be_bytes(*number).checked_sub(1);
        before.is_none_or(|before| previous == piece(row, before.into()))
    })
}

/// Replaces a row, or removes it if `row` is `None`.
pub(crate) fn put(rows: &mut Rows<'_>, key: &[u8], row: Option<&[u8]>) -> Result<(), StorageError> {
    let packed = row.map(pack).unwrap_or_default();
    let mut number = 0;
    for bytes in packed.chunks(PIECE_BYTES) {
        let key = piece(key, number);
        rows.insert(&key[..], &add_checksum(&key, bytes)[..])?;
        number += 1;
    }
    // The previous value may have had more pieces.
    while rows.remove(&piece(key, number)[..])?.is_some() {
        number += 1;
    }
    Ok(())
}

pub(crate) fn get(
    rows: &impl ReadableTable<&'static [u8], &'static [u8]>,
    key: &[u8],
) -> Result<Option<Vec<u8>>, ReadError> {
    let mut found = None;
    range(rows, key, &mut |row_key, row| {
        found = (row_key == key).then(|| row.to_vec());
        false
    })?;
    Ok(found)
}

pub(crate) fn range(
    rows: &impl ReadableTable<&'static [u8], &'static [u8]>,
    from: &[u8],
    each: &mut Each<'_>,
) -> Result<(), ReadError> {
    // The row whose pieces are being collected.
    let mut key = Vec::new();
    let mut packed = Vec::new();
    for item in rows.range(from..).map_err(ReadError::storage)? {
        let (piece_key, checksummed) = item.map_err(ReadError::storage)?;
        let piece = strip_checksum(piece_key.value(), checksummed.value())?;
        let Some((row_key, number)) = piece_key.value().split_last_chunk::<2>() else { continue };
        let begins_row = *number == [0; 2];
        if begins_row {
            if !packed.is_empty() && !each(&key, &unpack(&packed)?) {
                return Ok(());
            }
            key = row_key.to_vec();
            packed = Vec::new();
        }
        packed.extend_from_slice(piece);
    }
    if !packed.is_empty() {
        each(&key, &unpack(&packed)?);
    }
    Ok(())
}
