//! The bundle format: one file with the evidence that lets nonmembers verify a report. [`fasti_reports::proof`] defines
//! its records and their verification.
//!
//! A bundle is a block file (see `blocks`) with the header `"fasti report" | BUNDLE_FORMAT u32 | 0 u32`. Integers are
//! big-endian. Each block is a sequence of postcard-encoded [`Record`]s, compressed with zstd. The bundle's first
//! record selects the report logic.

use std::io::{Read, Write};
use std::sync::Arc;

use fasti_base::disk::{Disk, DiskError};
use fasti_model::evidence::Evidence;
use fasti_reports::proof::{self, Check, ProofError, Record, Verified, VerifiedLog};

use crate::blocks::{
    BLOCK_BYTES_MAX, BlockError, BlockReader, BlockWriter, OPENING_BYTES, Opening, unpack,
};
use crate::scratch::Spill;

/// The version of the bundle file format that this release writes and reads.
pub const BUNDLE_FORMAT: u32 = 1;

const MAGIC: [u8; 12] = *b"fasti report";

/// Why a bundle could not be written or verified.
#[derive(Debug, thiserror::Error)]
pub enum BundleError {
    /// The file is not a report bundle.
    #[error("this is not a bundle from `fasti report --format bundle`")]
    Foreign,
    /// The bundle has an unsupported format version.
    #[error(
        "this version of fasti does not support its format; verify it with the version that exported it"
    )]
    Format,
    /// The file is truncated.
    #[error("it is truncated; request it again")]
    Short,
    /// A block is damaged.
    #[error("it is damaged at byte {at}; request it again")]
    Damaged {
        /// The block's byte offset.
        at: u64,
    },
    /// The checksums match, but the content is malformed.
    #[error("malformed report bundle: {0}")]
    Unsound(&'static str),
    /// The evidence or the report failed verification.
    #[error("verification failed: {0}")]
    Proof(#[from] ProofError),
    /// Reading the bundle failed.
    #[error("cannot read it")]
    Read(#[source] std::io::Error),
    /// Writing the bundle failed.
    #[error("cannot write it; is there enough disk space?")]
    Write(#[source] std::io::Error),
    /// Reading the evidence from the store failed.
    #[error(transparent)]
    Disk(#[from] DiskError),
}

impl From<BlockError> for BundleError {
    fn from(error: BlockError) -> Self {
        match error {
            BlockError::Foreign => Self::Foreign,
            BlockError::Format => Self::Format,
            BlockError::Short => Self::Short,
            BlockError::Damaged { at } => Self::Damaged { at },
            BlockError::Unsound(what) => Self::Unsound(what),
            BlockError::Read(error) => Self::Read(error),
            BlockError::Write(error) => Self::Write(error),
        }
    }
}

fn opening() -> Opening {
    let mut opening = [0; OPENING_BYTES];
    opening[..12].copy_from_slice(&MAGIC);
    opening[12..16].copy_from_slice(&BUNDLE_FORMAT.to_be_bytes());
    opening
}

/// Writes a bundle in bounded memory.
///
/// It copies the evidence without validating it, and the verifier computes the report.
///
/// # Errors
/// See [`BundleError`]. The output is then incomplete.
pub fn stream_bundle(
    disk: &dyn Disk,
    evidence: &Evidence,
    sink: impl Write,
) -> Result<(), BundleError> {
    let mut blocks = BlockWriter::begin(sink, &opening())?;
    each_record(disk, evidence, |record| add(&mut blocks, &record))?;
    blocks.finish()?;
    Ok(())
}

/// Verifies a bundle and returns its report.
///
/// The only root of trust is the network ID in the result, so compare it with the expected one. Verification needs no
/// store, but a large bundle needs about as much space in the temporary directory as a node with its entries.
///
/// # Errors
/// See [`BundleError`].
pub fn check_bundle(source: impl Read) -> Result<Verified, BundleError> {
    open_bundle(source).map(|(verified, _)| verified)
}

/// Like [`check_bundle`], and keeps the bundle's entries for further reports.
///
/// # Errors
/// See [`BundleError`].
pub fn open_bundle(source: impl Read) -> Result<(Verified, VerifiedLog), BundleError> {
    let mut blocks = BlockReader::open(source, &opening())?;
    let mut check = Check::with_scratch(Arc::new(Spill::default()));
    while let Some(packed) = blocks.next()? {
        let plain = unpack(&packed)?;
        let mut rest = &plain[..];
        while !rest.is_empty() {
            let (record, after) =
                Record::take(rest).map_err(|_| BundleError::Unsound("a record is unreadable"))?;
            check.take(record)?;
            rest = after;
        }
    }
    blocks.finish()?;
    Ok(check.finish_with_log()?)
}

fn each_record(
    disk: &dyn Disk,
    evidence: &Evidence,
    mut take: impl FnMut(Record) -> Result<(), BundleError>,
) -> Result<(), BundleError> {
    take(Record::Question(evidence.question.clone(), evidence.signature))?;
    proof::entries(evidence, disk, &mut take)?;
    evidence.notices.iter().cloned().map(Record::Notice).try_for_each(take)
}

fn add(blocks: &mut BlockWriter<impl Write>, record: &Record) -> Result<(), BundleError> {
    let bytes = record.encode();
    if bytes.len() > BLOCK_BYTES_MAX {
        return Err(BundleError::Proof(ProofError::TooLarge));
    }
    Ok(blocks.record(&bytes)?)
}
