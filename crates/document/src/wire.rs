//! Checks a change's bytes before Automerge parses them. Its columns are run-length encoded, so a few bytes can expand
//! without limit.
//!
//! ```text
//! magic (4) checksum (4) type (1) length
//! deps actor seq start_op time message other_actors column_specs columns extra_bytes
//! ```
//!
//! The format is specified at <https://automerge.org/automerge-binary-format-spec/>.

use automerge::ChangeHash;
use sha2::{Digest as _, Sha256};

use crate::error::Refusal::{self, Malformed, TooManyOperations};
use crate::error::{MESSAGE_BYTES_MAX, ROWS_MAX, require};

/// The limit on the expanded size of a change's keys.
const KEY_BYTES_MAX: u64 = 1 << 20;
/// Each decoded operation has copies of actor IDs. Automerge's own have 16 bytes, or 21 after `changeAt`.
const ACTOR_BYTES_MAX: usize = 64;
/// Automerge stores counters in 32 bits.
const NUMBER_MAX: u64 = 1 << 31;

/// This many bytes of keys or values weigh as much as an operation.
const OPERATION_BYTES: u64 = 64;

const MAGIC: [u8; 4] = [0x85, 0x6f, 0x4a, 0x83];
const UNCOMPRESSED_CHANGE: u8 = 1;
const COMPRESSED_COLUMN: u64 = 8;
const TRUNCATED: Refusal = Malformed("it is truncated");

/// A change that is safe to parse.
pub(crate) struct Scanned {
    pub(crate) hash: ChangeHash,
    pub(crate) bytes: Vec<u8>,
    /// Its decoded size in operations. Long keys and values, and many replaced values, count as more.
    pub(crate) weight: u64,
}

/// Checks the first change in `bytes`, and moves past it.
pub(crate) fn scan(bytes: &mut &[u8]) -> Result<Scanned, Refusal> {
    let all = *bytes;
    let mut reader = UnreadBytes(bytes);
    let Envelope { checksum, length } = Envelope::read(&mut reader)?;
    let mut body = UnreadBytes(reader.take(length)?);
    let chunk = &all[..all.len() - reader.0.len()];

    // The hash covers everything after the magic bytes and the checksum.
    let hash = ChangeHash(Sha256::digest(&chunk[8..]).into());
    require(hash.0.starts_with(checksum), Malformed("its checksum is wrong"))?;

    let Header { seq, start_op, .. } = Header::read(&mut body)?;
    require(seq.max(start_op) < NUMBER_MAX, Malformed("a counter is too large"))?;
    // The change's own actor, and the others that its operations refer to.
    let actors = 1 + body.list(UnreadBytes::actor)?.len() as u64;

    let mut weight = 0;
    let columns = body.list(|body| Ok((body.unsigned()?, body.unsigned()?)))?;
    for (spec, length) in columns {
        require(spec & COMPRESSED_COLUMN == 0, Malformed("a column is compressed"))?;
        let column = COLUMN_TYPES[(spec & 7) as usize];
        weight = weight.max(check_column(column, UnreadBytes(body.take(length)?), actors)?);
    }

    *bytes = reader.0;
    Ok(Scanned { hash, bytes: chunk.to_vec(), weight })
}

/// Returns the message of the first change in `bytes`, and moves past that change. Its operations are not checked.
pub(crate) fn next_message<'a>(bytes: &mut &'a [u8]) -> Result<&'a [u8], Refusal> {
    let mut reader = UnreadBytes(bytes);
    let Envelope { length, .. } = Envelope::read(&mut reader)?;
    let header = Header::read(&mut UnreadBytes(reader.take(length)?))?;

    *bytes = reader.0;
    Ok(header.message)
}

/// The fields before a change's body.
struct Envelope<'a> {
    checksum: &'a [u8],
    length: u64,
}

impl<'a> Envelope<'a> {
    fn read(reader: &mut UnreadBytes<'a>) -> Result<Self, Refusal> {
        require(reader.take(4)? == MAGIC, Malformed("it has no header"))?;
        let checksum = reader.take(4)?;
        require(
            reader.take(1)? == [UNCOMPRESSED_CHANGE],
            Malformed("it is compressed, or a whole document"),
        )?;
        Ok(Self { checksum, length: reader.unsigned()? })
    }
}

/// The fields of a change's body up to its message.
struct Header<'a> {
    seq: u64,
    start_op: u64,
    message: &'a [u8],
}

impl<'a> Header<'a> {
    fn read(body: &mut UnreadBytes<'a>) -> Result<Self, Refusal> {
        let _dependencies = body.list(|body| body.take(32).map(drop))?;
        body.actor()?;
        let seq = body.unsigned()?;
        let start_op = body.unsigned()?;
        let _time = body.signed()?;
        Ok(Self { seq, start_op, message: body.blob()? })
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Column {
    /// Each row is a number of rows in other columns.
    Group,
    Actor,
    Unsigned,
    Delta,
    Boolean,
    Text,
    /// Each row is a value's length and type.
    ValueHeader,
    Value,
}

/// Indexed by the lowest three bits of a column's specification.
const COLUMN_TYPES: [Column; 8] = [
    Column::Group,
    Column::Actor,
    Column::Unsigned,
    Column::Delta,
    Column::Boolean,
    Column::Text,
    Column::ValueHeader,
    Column::Value,
];

/// The header of a run in a column's run-length encoding.
struct RunLengthHeader {
    /// The number of encoded values that follow. A run of nulls or booleans has none.
    values: u64,
    /// The number of rows that each value stands for, or else the number of nulls or booleans.
    times: u64,
}

impl RunLengthHeader {
    fn read(column: Column, reader: &mut UnreadBytes<'_>) -> Result<Self, Refusal> {
        if column == Column::Boolean {
            return Ok(Self { values: 0, times: reader.unsigned()? });
        }
        // By the sign of its first number, a run has only nulls, repeats one value, or lists several once each.
        Ok(match reader.signed()? {
            0 => Self { values: 0, times: reader.unsigned()? },
            count @ 1.. => Self { values: 1, times: count.unsigned_abs() },
            count => Self { values: count.unsigned_abs(), times: 1 },
        })
    }

    fn rows(&self) -> u64 {
        self.values.max(1).saturating_mul(self.times)
    }
}

/// Checks how far a column expands, and that its numbers are in range. Returns its [weight](Scanned::weight).
fn check_column(column: Column, mut reader: UnreadBytes<'_>, actors: u64) -> Result<u64, Refusal> {
    // These are raw bytes. Their lengths are checked in the column of value headers.
    if column == Column::Value {
        return Ok(0);
    }

    let mut rows = 0_u64;
    // The bytes that the rows stand for. In a group column, the rows of other columns.
    let mut expanded = 0_u64;
    let expanded_max = match column {
        Column::Group => ROWS_MAX,
        // One change can replace the whole strings of all its policies.
        Column::ValueHeader => MESSAGE_BYTES_MAX as u64,
        _ => KEY_BYTES_MAX,
    };
    // The sum of a delta column's rows so far.
    let mut counter = 0_i64;

    while !reader.0.is_empty() {
        let run = RunLengthHeader::read(column, &mut reader)?;
        rows = rows.saturating_add(run.rows());
        require(rows <= ROWS_MAX, TooManyOperations)?;

        for _ in 0..run.values {
            let size = match column {
                Column::Text => reader.blob()?.len() as u64,
                Column::Group => reader.unsigned()?,
                // The lowest four bits are the value's type.
                Column::ValueHeader => reader.unsigned()? >> 4,
                Column::Delta => {
                    let step = reader.signed()?.saturating_mul(run.times as i64);
                    counter = counter.saturating_add(step);
                    // The cast puts a negative counter out of range too.
                    require(
                        counter.cast_unsigned() < NUMBER_MAX,
                        Malformed("a counter is out of range"),
                    )?;
                    0
                }
                _ => {
                    let end = if column == Column::Actor { actors } else { NUMBER_MAX };
                    require(reader.unsigned()? < end, Malformed("a number is out of range"))?;
                    0
                }
            };
            expanded = expanded.saturating_add(size.saturating_mul(run.times));
            require(expanded <= expanded_max, TooManyOperations)?;
        }
    }
    Ok(rows.max(expanded / OPERATION_BYTES))
}

/// The bytes that are still unread. Numbers are in LEB128.
struct UnreadBytes<'a>(&'a [u8]);

impl<'a> UnreadBytes<'a> {
    fn take(&mut self, count: u64) -> Result<&'a [u8], Refusal> {
        let count = usize::try_from(count).map_err(|_| TRUNCATED)?;
        self.0.split_off(..count).ok_or(TRUNCATED)
    }

    fn unsigned(&mut self) -> Result<u64, Refusal> {
        leb128::read::unsigned(&mut self.0).map_err(|_| Malformed("a number is unreadable"))
    }

    fn signed(&mut self) -> Result<i64, Refusal> {
        leb128::read::signed(&mut self.0).map_err(|_| Malformed("a number is unreadable"))
    }

    fn blob(&mut self) -> Result<&'a [u8], Refusal> {
        let length = self.unsigned()?;
        self.take(length)
    }

    fn actor(&mut self) -> Result<(), Refusal> {
        require(
            (1..=ACTOR_BYTES_MAX).contains(&self.blob()?.len()),
            Malformed("an actor ID is empty or too long"),
        )
    }

    /// Each item takes at least a byte, so a false count fails early.
    fn list<T>(
        &mut self,
        item: impl Fn(&mut Self) -> Result<T, Refusal>,
    ) -> Result<Vec<T>, Refusal> {
        (0..self.unsigned()?).map(|_| item(self)).collect()
    }
}
