//! Idempotency keys, which make a request safe to retry.

use fasti_base::disk::{Disk, DiskError, Table};
use fasti_events::event::canonical;
use serde_json::Value;
use sha2::{Digest as _, Sha256};

requests! {
    /// Record an idempotency key for work that is not a single command.
    ClaimKey {
        /// The request's key.
        key: IdempotencyKey,
    } for Anyone;
    /// Forget a claimed idempotency key, because the work failed.
    ReleaseKey {
        /// The request's key.
        key: IdempotencyKey,
    } for Anyone;
}

/// Identifies a request across retries. A node remembers it for at least seven days.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct IdempotencyKey {
    /// The hash of the client's key, which a reuse also matches.
    pub name: [u8; 16],
    /// The hash of the operation and its body, which only a retry matches.
    pub body: [u8; 16],
    /// Whether reuse with a different body is an error rather than a warning.
    pub is_strict: bool,
}

impl IdempotencyKey {
    /// In [`Table::Meta`]: the prefix of the records of completed requests.
    pub const ROWS: &[u8] = b"idempotency/key/";

    /// A client's key for one operation. Reuse with another operation or body is an error.
    /// Bodies are compared as JSON, so whitespace and member order do not matter.
    pub fn new(key: &str, operation: &str, body: &Value) -> Self {
        Self {
            name: hash(&[b"key", key.as_bytes()]),
            body: hash(&[operation.as_bytes(), &canonical(body)]),
            is_strict: true,
        }
    }

    /// The key of a CloudEvent, from its `source` and `id`; `None` for other values. Only `type`
    /// and `data` are compared, because SDKs set `time` and tracing attributes on each attempt.
    pub fn of_cloud_event(event: &Value) -> Option<Self> {
        let text = |name: &str| event[name].as_str().map(str::as_bytes);
        text("specversion")?;
        Some(Self {
            name: hash(&[b"event", text("source")?, text("id")?]),
            body: hash(&[text("type")?, &canonical(&event["data"])]),
            is_strict: false,
        })
    }

    /// The key of one item in a batch, which may be committed in several transactions.
    #[must_use]
    pub fn item(self, index: usize) -> Self {
        Self { name: hash(&[b"item", &self.name, &(index as u64).to_be_bytes()]), ..self }
    }

    /// Whether a request with this key and body has succeeded.
    ///
    /// # Errors
    /// If the disk cannot be read.
    pub fn is_recorded(&self, disk: &dyn Disk) -> Result<bool, DiskError> {
        Ok(disk.get(Table::Meta, &self.row_key())?.is_some())
    }

    /// The key of the request's record in [`Table::Meta`].
    pub fn row_key(&self) -> Vec<u8> {
        [Self::ROWS, &self.name, &self.body].concat()
    }
}

fn hash(parts: &[&[u8]]) -> [u8; 16] {
    let mut hasher = Sha256::new();
    for part in parts {
        hasher.update((part.len() as u64).to_be_bytes());
        hasher.update(part);
    }
    let mut hash = [0; 16];
    hash.copy_from_slice(&hasher.finalize()[..16]);
    hash
}
