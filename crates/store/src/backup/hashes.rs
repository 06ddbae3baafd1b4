//! Hashes a backup's attached files as their chunks pass.

use std::collections::BTreeMap;

use sha2::{Digest as _, Sha256};

use super::{ATTACHMENT_PREFIX, Record};

#[derive(Default)]
pub(super) struct Hashes(BTreeMap<String, Sha256>);

impl Hashes {
    pub(super) fn note(&mut self, record: &Record) {
        if let Record::Setting { name, value } = record
            && let Some(name) = name.strip_prefix(ATTACHMENT_PREFIX)
        {
            self.0.entry(name.into()).or_default().update(value);
        }
    }

    pub(super) fn finish(self) -> BTreeMap<String, [u8; 32]> {
        self.0.into_iter().map(|(name, hasher)| (name, hasher.finalize().into())).collect()
    }
}
