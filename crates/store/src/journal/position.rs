//! `fasti.position`: where the last acknowledged commit ends. Without it, a lost commit would look like an interrupted one.
//!
//! A position is an offset in the journal (the write-ahead log) with that journal's [`Mark`]: its random salt, and its
//! generation, which each checkpoint increases.
//!
//! It is written after each sync and never synced itself. It can therefore lag after a power failure, but is never ahead.
//!
//! ```text
//! salt (16) | generation (8) | offset in the journal (8) | CRC-32 (4)      integers are big-endian
//! ```

use crate::sealed::{seal, unseal};
use crate::tables::Mark;

#[derive(Clone, Copy)]
pub(crate) struct Position {
    pub(crate) mark: Mark,
    pub(super) end: u64,
}

impl Position {
    pub(super) const BYTES: usize = 36;

    pub(super) fn to_bytes(self) -> Vec<u8> {
        seal(&[], &[&self.mark.to_bytes()[..], &self.end.to_be_bytes()].concat())
    }

    pub(super) fn from_bytes(bytes: &[u8]) -> Option<Self> {
        let (mark, end) = unseal(&[], bytes).ok()?.split_last_chunk()?;
        Some(Self { mark: Mark::from_bytes(mark)?, end: u64::from_be_bytes(*end) })
    }

    /// Whether a database with this mark has every acknowledged checkpoint.
    pub(crate) fn allows(self, mark: Option<Mark>) -> bool {
        mark.is_some_and(|mark| {
            mark.salt == self.mark.salt && mark.generation >= self.mark.generation
        })
    }
}
