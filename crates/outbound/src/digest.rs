//! Derives short, stable identifiers from text.

use data_encoding::HEXLOWER;
use sha2::{Digest as _, Sha256};

/// The first 32 hex digits of a text's SHA-256.
pub fn hashed(text: &str) -> String {
    HEXLOWER.encode(&Sha256::digest(text)[..16])
}
