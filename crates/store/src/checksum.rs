//! Row checksums. redb does not verify the pages of a cleanly closed file. With a checksum on each row, reads detect
//! damage, and a node can start without scanning the whole file.

use crate::error::ReadError;

/// CRC-32 of the key and of the row, after the row.
pub(crate) const CHECKSUM: usize = 4;

/// A row as the file has it: its value ends in its checksum.
pub(crate) struct ChecksummedRow {
    pub(crate) key: Vec<u8>,
    pub(crate) value: Vec<u8>,
}

/// Appends the checksum to a row.
pub(crate) fn add_checksum(key: &[u8], row: &[u8]) -> Vec<u8> {
    [row, &checksum(key, row)].concat()
}

/// The row as it was before [`add_checksum`].
pub(crate) fn strip_checksum<'a>(key: &[u8], checksummed: &'a [u8]) -> Result<&'a [u8], ReadError> {
    match checksummed.split_last_chunk::<CHECKSUM>() {
        Some((row, sum)) if *sum == checksum(key, row) => Ok(row),
        _ => Err(ReadError::Damaged { what: "a row has a wrong checksum".into() }),
    }
}

fn checksum(key: &[u8], row: &[u8]) -> [u8; CHECKSUM] {
    let mut sum = crc32fast::Hasher::new();
    sum.update(key);
    sum.update(row);
    sum.finalize().to_be_bytes()
}
