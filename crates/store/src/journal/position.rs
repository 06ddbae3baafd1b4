//! `fasti.position`: where the last acknowledged commit ends. Without it, a lost commit would look like an interrupted one.
//!
//! A position is an offset in the journal (the write-ahead log) with that journal's [`JournalId`]: its random salt, and its
//! generation, which each checkpoint increases.
//!
//! It is written after each sync and never synced itself. It can therefore lag after a power failure, but is never ahead.
//!
//! ```text
//! salt (16) | generation (8) | offset in the journal (8) | CRC-32 (4)      integers are big-endian
//! ```

use crate::checksum::{add_checksum, strip_checksum};
use crate::tables::JournalId;

#[derive(Clone, Copy)]
pub(crate) struct Position {
    pub(crate) journal_id: JournalId,
    pub(super) end: u64,
}

impl Position {
    pub(super) const BYTES: usize = 36;

    pub(super) fn to_bytes(self) -> Vec<u8> {
        add_checksum(&[], &[&self.journal_id.to_bytes()[..], &self.end.to_be_bytes()].concat())
    }

    pub(super) fn from_bytes(bytes: &[u8]) -> Option<Self> {
        let (journal_id, end) = strip_checksum(&[], bytes).ok()?.split_last_chunk()?;
        Some(Self { journal_id: JournalId::from_bytes(journal_id)?, end: u64::from_be_bytes(*end) })
    }

    /// Whether a database with this journal ID has every acknowledged checkpoint.
    pub(crate) fn allows(self, journal_id: Option<JournalId>) -> bool {
        journal_id.is_some_and(|journal_id| {
            journal_id.salt == self.journal_id.salt
                && journal_id.generation >= self.journal_id.generation
        })
    }
}
