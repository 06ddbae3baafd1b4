//! The statement with which an admin gives an office a new key.

use data_encoding::BASE64URL_NOPAD;
use fasti_base::ids::OfficeId;
use fasti_base::level::{Feature, Level};
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use crate::log::entry::{Ed25519, Signature, Signer, Verifier};

/// The feature of [`Replace`].
pub const KEY_REPLACEMENT: Feature = Feature { name: "replacing an office's key", level: Level(3) };

const PREFIX: &str = "fasti-key1-";

/// Revokes all keys of an office, and admits a new one in their place.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Replace {
    /// The office's newest key, whose name and roles the new key inherits.
    pub office: OfficeId,
    /// The new key.
    pub request: KeyRequest,
}

/// A new key's request to act for an office. It is not secret, and does not prove who sent it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyRequest {
    /// Any earlier key of the office.
    pub previous: OfficeId,
    /// The new key.
    pub key: OfficeId,
    /// By the new key, so that an admin cannot attach another member's key to the office.
    proof: Signature,
}

impl KeyRequest {
    /// Signs a request with the new key.
    pub fn new(previous: OfficeId, new: &Signer) -> Self {
        Self { previous, key: new.office(), proof: new.sign(&signed_hash(&previous)) }
    }

    /// One line for an operator to send to an admin.
    pub fn to_text(&self) -> String {
        let bytes = postcard::to_vec(self).unwrap_or_default();
        format!("{PREFIX}{}", BASE64URL_NOPAD.encode(&bytes))
    }

    /// Reads the result of [`Self::to_text`]. `None` if it is incomplete or was changed.
    pub fn from_text(text: &str) -> Option<Self> {
        let bytes = BASE64URL_NOPAD.decode(text.trim().strip_prefix(PREFIX)?.as_bytes()).ok()?;
        let request: Self = postcard::from_bytes_exact(&bytes).ok()?;
        request.is_proved(&Ed25519).then_some(request)
    }

    /// Whether the new key signed this request.
    pub fn is_proved(&self, verifier: &dyn Verifier) -> bool {
        verifier.verify(&self.key, &signed_hash(&self.previous), &self.proof)
    }
}

fn signed_hash(previous: &OfficeId) -> [u8; 32] {
    Sha256::new().chain_update(b"fasti/replace/1\0").chain_update(previous.0).finalize().into()
}
