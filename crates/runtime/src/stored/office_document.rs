//! Reads `automerge.redb`, in which releases up to 0.8 kept an Automerge document for each user who edited.
//!
//! They stored and acknowledged a client's change first, and wrote it to the log a moment later. A node that stopped in between has
//! the only copy of that change.
//!
//! ```text
//! "checkpoint"                   JSON: the list of documents, and their position in the change feed
//! "D" | document u64 | index u64 a saved document, a change, or "P" and notes about pending values
//! "chunk" | index u64            up to 0.5: a change of all users, or "B", a user's name with its length, and a change of that user
//! ```
//!
//! A saved document and changes, one after the other, form a valid Automerge file.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;

use redb::{Database, ReadableDatabase as _, ReadableTable as _, TableDefinition};
use serde::Deserialize;

pub(super) const FILE_NAME: &str = "automerge.redb";
const ROWS: TableDefinition<'_, &[u8], &[u8]> = TableDefinition::new("document");
const CACHE_BYTES: usize = 1 << 20;

type Rows = redb::ReadOnlyTable<&'static [u8], &'static [u8]>;

/// The documents whose changes may not all be in the log.
#[derive(Default)]
pub(super) struct Unwritten {
    /// The number of the last change that they reflect. No erasure up to it concerns them.
    pub(super) position: u64,
    pub(super) documents: Vec<UserDocument>,
}

pub(super) struct UserDocument {
    /// Empty for the node's token.
    pub(super) user: String,
    /// In Automerge's binary format.
    pub(super) bytes: Vec<u8>,
}

#[derive(Debug, thiserror::Error)]
pub(super) enum ReadError {
    /// Another attempt can succeed, as after a full disk.
    #[error(transparent)]
    Unavailable(io::Error),
    #[error("{0}")]
    Damaged(String),
}

#[derive(Deserialize)]
struct Checkpoint {
    position: u64,
    /// Absent up to release 0.5.
    catalog: Option<Catalog>,
}

#[derive(Deserialize)]
struct Catalog {
    editors: Vec<(Owner, Entry)>,
}

#[derive(Deserialize)]
struct Owner {
    user: String,
}

#[derive(Deserialize)]
struct Entry {
    number: u64,
    /// Whether it has changes that the node has not answered.
    is_waiting: bool,
}

pub(super) fn read(path: &Path) -> Result<Unwritten, ReadError> {
    let mut builder = Database::builder();
    builder.set_cache_size(CACHE_BYTES).set_check_integrity_on_open(true);
    let database = builder.open(path).map_err(classify)?;
    let transaction = database.begin_read().map_err(classify)?;
    let rows = transaction.open_table(ROWS).map_err(classify)?;

    let Some(checkpoint) = rows.get(&b"checkpoint"[..]).map_err(classify)? else {
        return Ok(Unwritten::default());
    };
    let Checkpoint { position, catalog } =
        serde_json::from_slice(checkpoint.value()).map_err(damaged)?;
    let documents = match catalog {
        Some(catalog) => waiting_documents(&rows, catalog)?,
        None => branches(&rows)?,
    };
    Ok(Unwritten { position, documents })
}

fn waiting_documents(rows: &Rows, catalog: Catalog) -> Result<Vec<UserDocument>, ReadError> {
    let mut documents = Vec::new();
    for (Owner { user }, entry) in catalog.editors {
        if entry.is_waiting {
            let mut chunks = chunks(rows, &[&b"D"[..], &entry.number.to_be_bytes()].concat())?;
            chunks.retain(|chunk| !chunk.starts_with(b"P"));
            documents.push(UserDocument { user, bytes: chunks.concat() });
        }
    }
    Ok(documents)
}

/// The documents of releases up to 0.5. Those did not record which ones were waiting, so every user who has edited gets one.
fn branches(rows: &Rows) -> Result<Vec<UserDocument>, ReadError> {
    let mut shared = Vec::new();
    let mut by_user = BTreeMap::<String, Vec<u8>>::new();
    for chunk in chunks(rows, b"chunk")? {
        match chunk.strip_prefix(b"B") {
            Some(named) => {
                let (user, change) = postcard::take_from_bytes::<String>(named).map_err(damaged)?;
                by_user.entry(user).or_default().extend(change);
            }
            None => shared.extend(chunk),
        }
    }

    let with_shared = |(user, own)| UserDocument { user, bytes: [shared.clone(), own].concat() };
    Ok(by_user.into_iter().map(with_shared).collect())
}

/// The rows whose key is `prefix` and an index, in order.
fn chunks(rows: &Rows, prefix: &[u8]) -> Result<Vec<Vec<u8>>, ReadError> {
    let end = [prefix, &u64::MAX.to_be_bytes()].concat();
    let range = rows.range(prefix..&end[..]).map_err(classify)?;
    range.map(|row| Ok(row.map_err(classify)?.1.value().to_vec())).collect()
}

fn classify(error: impl Into<redb::Error>) -> ReadError {
    use io::ErrorKind::{InvalidData, UnexpectedEof};
    match error.into() {
        redb::Error::Io(error) if ![InvalidData, UnexpectedEof].contains(&error.kind()) => {
            ReadError::Unavailable(error)
        }
        error @ redb::Error::DatabaseAlreadyOpen => ReadError::Unavailable(io::Error::other(error)),
        error => damaged(error),
    }
}

fn damaged(error: impl ToString) -> ReadError {
    ReadError::Damaged(error.to_string())
}
