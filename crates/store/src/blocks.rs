//! The container format of backups and bundles: a sequence of blocks with chained checksums.
//!
//! ```text
//! opening    file type and format version                                        20 bytes
//! block      length u32, not 0 | SHA-256 32 | bytes                              numbers big-endian
//!  ...
//! end        0 u32 | SHA-256 32                                                  and nothing after it
//! ```
//!
//! Each SHA-256 covers the previous checksum (or the opening, for the first block), the length and the bytes. The last
//! one therefore covers the whole file. A reader verifies each block before returning it. The checksums detect damage
//! but not forgery.

use std::io::{self, Read, Write};

/// Bytes of records after which a block ends: enough to compress well.
const BLOCK_BYTES: usize = 1024 * 1024;

/// The largest block, compressed or not. One row of a backup can hold several concurrent versions of a large event.
pub(crate) const BLOCK_BYTES_MAX: usize = 16 * BLOCK_BYTES;

/// Fast, and close to what the slow ones reach: most of a log is hashes and signatures.
const ZSTD_LEVEL: i32 = 3;

pub(crate) type Sha = [u8; 32];

pub(crate) const OPENING_BYTES: usize = 20;
pub(crate) type Opening = [u8; OPENING_BYTES];

/// How many bytes of the opening say which kind of file it is.
const MAGIC_BYTES: usize = 12;

/// Why blocks can't be read or written.
#[derive(Debug)]
pub(crate) enum BlockError {
    /// Another kind of file.
    Foreign,
    /// Another format.
    Format,
    /// The end is missing.
    Short,
    /// The block at this byte offset has an invalid length or checksum.
    Damaged {
        at: u64,
    },
    /// Data follows the end, or a block has an invalid size or cannot be decompressed.
    Unsound(&'static str),
    Read(io::Error),
    Write(io::Error),
}

/// The checksum of a block. The end marker counts as an empty block.
fn next_sha(before: &Sha, bytes: &[u8]) -> Sha {
    use sha2::Digest as _;
    let length = bytes.len() as u32;
    let sha = sha2::Sha256::new().chain_update(before).chain_update(length.to_be_bytes());
    sha.chain_update(bytes).finalize().into()
}

fn first_sha(opening: &[u8]) -> Sha {
    use sha2::Digest as _;
    sha2::Sha256::digest(opening).into()
}

/// Decompresses a block, to at most [`BLOCK_BYTES_MAX`] bytes.
pub(crate) fn unpack(packed: &[u8]) -> Result<Vec<u8>, BlockError> {
    zstd::bulk::decompress(packed, BLOCK_BYTES_MAX)
        .map_err(|_| BlockError::Unsound("cannot decompress a block"))
}

pub(crate) struct BlockWriter<W> {
    sink: W,
    sha: Sha,
    written: u64,
    /// The records of the next block.
    records: Vec<u8>,
}

impl<W: Write> BlockWriter<W> {
    pub(crate) fn begin(sink: W, opening: &Opening) -> Result<Self, BlockError> {
        let mut writer = Self { sink, sha: first_sha(opening), written: 0, records: Vec::new() };
        writer.write(opening)?;
        Ok(writer)
    }

    pub(crate) fn block(&mut self, bytes: &[u8]) -> Result<(), BlockError> {
        if bytes.is_empty() || bytes.len() > BLOCK_BYTES_MAX {
            return Err(BlockError::Unsound("a block has an invalid size"));
        }
        self.sha = next_sha(&self.sha, bytes);
        self.write(&[&(bytes.len() as u32).to_be_bytes()[..], &self.sha, bytes].concat())
    }

    /// Gathers records into compressed blocks.
    pub(crate) fn record(&mut self, bytes: &[u8]) -> Result<(), BlockError> {
        if self.records.len() + bytes.len() > BLOCK_BYTES_MAX {
            self.end_block()?;
        }
        self.records.extend_from_slice(bytes);
        if self.records.len() >= BLOCK_BYTES { self.end_block() } else { Ok(()) }
    }

    fn end_block(&mut self) -> Result<(), BlockError> {
        if self.records.is_empty() {
            return Ok(());
        }
        let packed = zstd::bulk::compress(&std::mem::take(&mut self.records), ZSTD_LEVEL);
        self.block(&packed.map_err(BlockError::Write)?)
    }

    /// Writes the end marker. Returns the last checksum and the file's size.
    pub(crate) fn finish(mut self) -> Result<(Sha, u64), BlockError> {
        self.end_block()?;
        self.sha = next_sha(&self.sha, &[]);
        self.write(&[&[0; 4][..], &self.sha].concat())?;
        self.sink.flush().map_err(BlockError::Write)?;
        Ok((self.sha, self.written))
    }

    fn write(&mut self, bytes: &[u8]) -> Result<(), BlockError> {
        self.written += bytes.len() as u64;
        self.sink.write_all(bytes).map_err(BlockError::Write)
    }
}

/// Reads and verifies blocks, without decompressing them.
pub(crate) struct BlockReader<R> {
    source: R,
    sha: Sha,
    read: u64,
}

impl<R: Read> BlockReader<R> {
    pub(crate) fn open(source: R, opening: &Opening) -> Result<Self, BlockError> {
        Ok(Self::open_any(source, &[*opening])?.0)
    }

    /// Also returns the index of the file's opening.
    pub(crate) fn open_any(source: R, openings: &[Opening]) -> Result<(Self, usize), BlockError> {
        let mut blocks = Self { source, sha: Sha::default(), read: 0 };
        let found = blocks.take::<OPENING_BYTES>()?;
        blocks.sha = first_sha(&found);
        if openings.iter().all(|opening| found[..MAGIC_BYTES] != opening[..MAGIC_BYTES]) {
            return Err(BlockError::Foreign);
        }
        let index = openings.iter().position(|opening| *opening == found);
        Ok((blocks, index.ok_or(BlockError::Format)?))
    }

    /// The next block; none if it is the end.
    pub(crate) fn next(&mut self) -> Result<Option<Vec<u8>>, BlockError> {
        let at = self.read;
        let length = u32::from_be_bytes(self.take()?) as usize;
        if length > BLOCK_BYTES_MAX {
            return Err(BlockError::Damaged { at });
        }
        let sha: Sha = self.take()?;
        let mut bytes = vec![0; length];
        self.fill(&mut bytes)?;
        if sha != next_sha(&self.sha, &bytes) {
            return Err(BlockError::Damaged { at });
        }
        self.sha = sha;
        Ok((length > 0).then_some(bytes))
    }

    /// Checks that nothing follows the end marker. Returns the last checksum and the file's size.
    pub(crate) fn finish(mut self) -> Result<(Sha, u64), BlockError> {
        let read = self.read;
        match self.take::<1>() {
            Ok(_) => Err(BlockError::Unsound("it has trailing data")),
            Err(BlockError::Short) => Ok((self.sha, read)),
            Err(error) => Err(error),
        }
    }

    fn take<const N: usize>(&mut self) -> Result<[u8; N], BlockError> {
        let mut bytes = [0; N];
        self.fill(&mut bytes)?;
        Ok(bytes)
    }

    fn fill(&mut self, bytes: &mut [u8]) -> Result<(), BlockError> {
        self.source.read_exact(bytes).map_err(|error| match error.kind() {
            io::ErrorKind::UnexpectedEof => BlockError::Short,
            _ => BlockError::Read(error),
        })?;
        self.read += bytes.len() as u64;
        Ok(())
    }
}
