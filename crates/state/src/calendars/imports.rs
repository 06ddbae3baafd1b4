//! The rows that each import source has supplied. None of it leaves this node, except in backups.
//!
//! With these records, the next import of a file can tell which event each row became, and which cells have changed since.
//!
//! - A source's mapping is stored under its group: its owner's lists of the same kind.
//! - A row is stored under a name, which is the hash of its row key.
//! - A row's baseline is stored with it. The row's title and start are its *match fields*, which find the row again if its ID
//!   changes.
//!
//! Each number below is the length of a hashed [`Tag`].
//!
//! ```text
//! Table::Meta   "import/k"                          -> the secret in generated UIDs
//! Table::Meta   "import/g" group (12) source (12)   -> the remembered mapping, as JSON
//! Table::Meta   "import/n" name (12)                -> the first two sources with that name
//! Table::Meta   "import/r" source (12) row name     -> SourceRow
//! Table::Meta   "import/e" event (12) source (12) [day] -> the key of that SourceRow
//! Table::Meta   "import/t" title (12) start (12) row -> the UID in the SourceRow with the key `row`
//! Table::Meta   "import/d" source (12) name's hash (12) -> nothing; present if a user erased that row's event
//! Table::Meta   "import/x"                          -> nothing; present once every row has its "import/t" key
//! ```

mod reading;

use std::collections::BTreeMap;

use fasti_base::disk::{Pages, Table, decoded, key_text};
use fasti_base::error::Object;
use fasti_base::person::Tag;
use serde::{Deserialize, Serialize};

pub use self::reading::{page, samples};
use super::projection::Projection;

const SECRET: &[u8] = b"import/k";
const ROWS: &[u8] = b"import/r";
/// In [`Table::Meta`]: present once every row has its "import/t" key.
pub const INDEXED: &[u8] = b"import/x";
/// The rows of an older store that one step indexes.
const BACKFILL_BATCH: usize = 500;
/// The entries of a baseline by which a row is recognized.
pub(crate) const MATCH_FIELDS: [&str; 2] = ["title", "start_date"];

/// The letter after "import/" in a key.
#[derive(Clone, Copy)]
#[repr(u8)]
enum RowKind {
    Mapping = b'g',
    Namesakes = b'n',
    SourceRow = b'r',
    ByEvent = b'e',
    ByMarks = b't',
    Erased = b'd',
}

/// The mappings and rows of all import sources.
#[derive(Clone)]
pub struct ImportIndex {
    pages: Pages,
    /// The key from which rows may lack their "import/t" keys, which releases up to 0.4 did not store.
    unindexed: Option<Vec<u8>>,
}

/// One row of a source, as of its last import.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SourceRow {
    /// The event or policy that the row became.
    pub uid: String,
    /// The day of the amendment that the row holds, if any.
    pub amendment: Option<String>,
    /// The fingerprint of the sheet's name, and the number of the list unless that is 0.
    pub sheet: String,
    /// For an event without a UID: its generated key, then hashes of its location, description and other details.
    pub traits: String,
    /// A policy's cells, by field. An event carries its own baseline, and has only the [`MATCH_FIELDS`] here.
    pub baseline: BTreeMap<Tag, Tag>,
    /// Whether it was canceled because the file no longer had it.
    pub is_canceled: bool,
    /// Whether it matched another owner's event or another source's policy, which the source does not own.
    pub is_foreign: bool,
}

/// A row that [`ImportIndex::matching`] has found.
pub struct MatchingRow {
    /// The hash of its row key.
    pub name: String,
    /// The event or policy that it became.
    pub uid: String,
}

impl SourceRow {
    /// The baseline of a row about an event.
    pub fn match_hashes(event: &Object) -> BTreeMap<Tag, Tag> {
        let mut hashes = BTreeMap::new();
        for (field, member) in MATCH_FIELDS.into_iter().zip(["title", "start"]) {
            if let Some(text) = event.get(member).and_then(|value| value.as_str()) {
                hashes.insert(Tag::of(field), Tag::of(text));
            }
        }
        hashes
    }

    /// The key under which [`ImportIndex::matching`] finds this row. `None` if it lacks a match field.
    fn match_key(&self, row_key: &[u8]) -> Option<Vec<u8>> {
        let [title, start] = MATCH_FIELDS.map(|field| self.baseline.get(&Tag::of(field)));
        Some(key(RowKind::ByMarks, *title?, &[&start?.0[..], row_key].concat()))
    }
}

impl ImportIndex {
    pub(super) fn open(pages: Pages) -> Self {
        Self { pages, unindexed: None }
    }

    /// Checks whether the store needs [`Self::backfill`].
    pub(super) fn load(&mut self) {
        if self.pages.read(Table::Meta, INDEXED).is_none() {
            let first_key = self.rows_from(ROWS, 1).pop().map(|(key, _)| key);
            self.set_unindexed(first_key);
        }
    }

    /// Whether [`Self::matching`] can miss rows.
    pub fn is_indexing(&self) -> bool {
        self.unindexed.is_some()
    }

    /// Indexes one batch of an older store's rows. A restart begins again.
    pub(crate) fn backfill(&mut self, projection: &Projection) {
        let Some(from) = &self.unindexed else { return };
        let mut rows = self.rows_from(from, BACKFILL_BATCH + 1);
        let next = rows.get(BACKFILL_BATCH).map(|(key, _)| key.clone());
        rows.truncate(BACKFILL_BATCH);

        for (row_key, mut row) in rows {
            // Release 0.3 stored no match fields for events.
            if row.baseline.is_empty()
                && let Some(copy) = projection.working_copy(&row.uid)
                && copy.event.policy().is_none()
            {
                row.baseline = SourceRow::match_hashes(copy.event.object());
            }
            self.put_row(&row_key, &row);
        }
        self.set_unindexed(next);
    }

    /// `None` records that the backfill is complete.
    fn set_unindexed(&mut self, from: Option<Vec<u8>>) {
        if from.is_none() {
            self.pages.put(Table::Meta, INDEXED, Vec::new());
        }
        self.unindexed = from;
    }

    /// Up to `limit` rows of all sources, with their keys.
    fn rows_from(&self, from: &[u8], limit: usize) -> Vec<(Vec<u8>, SourceRow)> {
        let end = end_of_tags(ROWS);
        let mut rows = Vec::new();
        self.pages.each_between(Table::Meta, from, &end, |key, row| {
            rows.extend(self.pages.noted(decoded(Table::Meta, row)).map(|row| (key.to_vec(), row)));
            rows.len() < limit
        });
        rows
    }

    pub(super) fn pages(&self) -> &Pages {
        &self.pages
    }

    pub(super) fn pages_mut(&mut self) -> &mut Pages {
        &mut self.pages
    }

    /// The secret in generated UIDs. `None` until an import has set one.
    pub fn secret(&self) -> Option<String> {
        self.pages.read_as(Table::Meta, SECRET)
    }

    /// Stores the secret in generated UIDs.
    pub fn set_secret(&mut self, secret: &str) {
        self.pages.put_as(Table::Meta, SECRET, &secret);
    }

    /// Remembers a source's mapping of columns, under its group.
    pub fn set_mapping(&mut self, source: Tag, group: Tag, json: &str) {
        self.pages.put_as(Table::Meta, &key(RowKind::Mapping, group, &source.0), &json);
    }

    /// The sources that have this name, up to two.
    pub fn namesakes(&self, name: Tag) -> Vec<Tag> {
        self.pages.read_as(Table::Meta, &key(RowKind::Namesakes, name, &[])).unwrap_or_default()
    }

    /// Two sources are enough to make a name ambiguous.
    pub fn add_namesake(&mut self, name: Tag, source: Tag) {
        let mut sources = self.namesakes(name);
        if sources.len() < 2 && !sources.contains(&source) {
            sources.push(source);
            self.pages.put_as(Table::Meta, &key(RowKind::Namesakes, name, &[]), &sources);
        }
    }

    /// A source's row as of its last import. `name` is the hash of its row key.
    pub fn row(&self, source: Tag, name: &str) -> Option<SourceRow> {
        self.pages.read_as(Table::Meta, &key(RowKind::SourceRow, source, name.as_bytes()))
    }

    /// Stores a row with its index keys. A source has at most one row for each event and amendment.
    pub fn set_row(&mut self, source: Tag, name: &str, row: &SourceRow) {
        let row_key = key(RowKind::SourceRow, source, name.as_bytes());
        match self.row(source, name) {
            Some(old) if old == *row => return,
            Some(old) => {
                self.pages.remove(Table::Meta, &event_key(source, &old));
                self.remove_row(&row_key);
            }
            None if self.is_erased(source, name) => {
                self.pages.remove(Table::Meta, &erased_key(source, name));
            }
            None => {}
        }

        // Drop the source's row about the same event under another name.
        if let Some(other) = self.pages.read(Table::Meta, &event_key(source, row)) {
            self.remove_row(&other);
        }
        self.put_row(&row_key, row);
        self.pages.put(Table::Meta, &event_key(source, row), row_key);
    }

    fn put_row(&mut self, row_key: &[u8], row: &SourceRow) {
        if let Some(key) = row.match_key(row_key) {
            self.pages.put(Table::Meta, &key, row.uid.clone().into_bytes());
        }
        self.pages.put_as(Table::Meta, row_key, row);
    }

    fn remove_row(&mut self, row_key: &[u8]) {
        let row: Option<SourceRow> = self.pages.read_as(Table::Meta, row_key);
        if let Some(key) = row.and_then(|row| row.match_key(row_key)) {
            self.pages.remove(Table::Meta, &key);
        }
        self.pages.remove(Table::Meta, row_key);
    }

    /// Up to `limit` rows, of any source, that were last imported with this title and start.
    pub fn matching(&self, [title, start]: [Tag; 2], limit: usize) -> Vec<MatchingRow> {
        let mut rows = Vec::new();
        let prefix = key(RowKind::ByMarks, title, &start.0);
        let end = [&prefix[..], &[0xff]].concat();
        let name_offset = prefix.len() + ROWS.len() + size_of::<Tag>();
        self.pages.each_between(Table::Meta, &prefix, &end, |key, uid| {
            let name = key_text(key.get(name_offset..).unwrap_or_default());
            rows.push(MatchingRow { name, uid: String::from_utf8_lossy(uid).into_owned() });
            rows.len() < limit
        });
        rows
    }

    /// The sources that have a row about an event.
    pub fn sources(&self, uid: &str) -> Vec<Tag> {
        self.row_keys(uid).into_keys().collect()
    }

    /// The key of each source's row about an event. An amendment's index key is longer, and is left out.
    fn row_keys(&self, uid: &str) -> BTreeMap<Tag, Vec<u8>> {
        let mut keys = BTreeMap::new();
        let prefix = key(RowKind::ByEvent, Tag::of(uid), &[]);
        let end = end_of_tags(&prefix);
        self.pages.each_between(Table::Meta, &prefix, &end, |key, row_key| {
            if let Some(source) = key.get(prefix.len()..).and_then(|tag| tag.try_into().ok()) {
                keys.insert(Tag(source), row_key.to_vec());
            }
            true
        });
        keys
    }

    /// The rows about an event, except for amendments, each with its source and its name.
    pub fn rows_about(&self, uid: &str) -> Vec<(Tag, String, SourceRow)> {
        let row = |(source, row_key): (Tag, Vec<u8>)| {
            let name = key_text(row_key.strip_prefix(&key(RowKind::SourceRow, source, &[])[..])?);
            Some((source, name, self.pages.read_as(Table::Meta, &row_key)?))
        };
        self.row_keys(uid).into_iter().filter_map(row).collect()
    }

    /// Whether a user erased the event that a source's row had become.
    pub fn is_erased(&self, source: Tag, name: &str) -> bool {
        self.pages.read(Table::Meta, &erased_key(source, name)).is_some()
    }

    /// Remembers which rows an erased event came from, without its UID or any cell. A row's key need not lead to that UID.
    pub(crate) fn mark_erased(&mut self, uid: &str) {
        for (source, name, _) in self.rows_about(uid) {
            self.pages.put(Table::Meta, &erased_key(source, &name), Vec::new());
        }
    }

    /// Removes the rows about an erased event.
    pub(crate) fn purge(&mut self, uid: &str) {
        let mut keys = Vec::new();
        let prefix = key(RowKind::ByEvent, Tag::of(uid), &[]);
        let end = end_of_tags(&prefix);
        self.pages.each_between(Table::Meta, &prefix, &end, |key, row_key| {
            keys.push((key.to_vec(), row_key.to_vec()));
            true
        });
        for (key, row_key) in keys {
            self.pages.remove(Table::Meta, &key);
            self.remove_row(&row_key);
        }
    }
}

/// The key by which an event finds a source's row about it.
fn event_key(source: Tag, row: &SourceRow) -> Vec<u8> {
    let day = row.amendment.as_deref().unwrap_or_default();
    key(RowKind::ByEvent, Tag::of(&row.uid), &[&source.0[..], day.as_bytes()].concat())
}

fn erased_key(source: Tag, name: &str) -> Vec<u8> {
    key(RowKind::Erased, source, &Tag::of(name).0)
}

/// The end of a scan of the keys in which a tag follows `prefix`. It is one byte longer than the highest tag.
fn end_of_tags(prefix: &[u8]) -> Vec<u8> {
    [prefix, &[0xff; 13]].concat()
}

fn key(kind: RowKind, tag: Tag, rest: &[u8]) -> Vec<u8> {
    [b"import/".as_slice(), &[kind as u8], &tag.0, rest].concat()
}
