//! A cache of signature checks. A check is a pure function, and by far the most expensive part of accepting an entry.
//! A thousand offices that receive the same entry would each repeat it.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

use fasti_base::ids::OfficeId;
use fasti_replication::log::entry::{Ed25519, Signature, Verifier};

/// The signed hash, the office's key and the signature.
type Question = ([u8; 32], [u8; 32], [u8; 64]);

/// The real verifier, with a cache that all offices of one world share.
#[derive(Default)]
pub(crate) struct Memo(Mutex<BTreeMap<Question, bool>>);

impl Verifier for Memo {
    fn verify(&self, office: &OfficeId, hash: &[u8; 32], signature: &Signature) -> bool {
        // The hash comes first, so that comparisons end early. There are only a few different keys.
        let question = (*hash, office.0, signature.to_bytes());
        let mut known = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        *known.entry(question).or_insert_with(|| Ed25519.verify(office, hash, signature))
    }
}
