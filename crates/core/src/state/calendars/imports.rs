//! The rows that each import source has supplied. None of it leaves this node, except in backups.
//!
//! A *source* is a list that is imported repeatedly, such as a spreadsheet. Its *mapping* says which column has which field. A row's
//! *baseline* has the hashes of its last imported cells, of which the title and the start are its *marks*. Each number below is
//! the length of a hashed [`Tag`].
//!
//! ```text
//! Table::Meta   "import/k"                          -> the secret in generated UIDs
//! Table::Meta   "import/g" group (12) source (12)   -> the remembered mapping, as JSON
//! Table::Meta   "import/n" name (12)                -> the first two sources with that name
//! Table::Meta   "import/r" source (12) row key      -> SourceRow
//! Table::Meta   "import/e" event (12) source (12) [day] -> the key of that SourceRow
//! Table::Meta   "import/t" title (12) start (12) row -> the UID in the SourceRow with the key `row`
//! Table::Meta   "import/x"                          -> nothing; present once every row has its "import/t" key
//! ```

use std::collections::BTreeMap;

use fasti_base::disk::{Disk, DiskError, Pages, Table, decoded, key_text};
use fasti_base::error::Object;
use fasti_base::person::Tag;
use serde::{Deserialize, Serialize};

use super::projection::Projection;
use crate::model::{ImportSample, ImportSource, ImportSourcePage};

const SECRET: &[u8] = b"import/k";
const ROWS: &[u8] = b"import/r";
pub(crate) const INDEXED: &[u8] = b"import/x";
/// The rows of an older store that one step indexes.
const BACKFILL_BATCH: usize = 500;
const PAGE_ROWS: usize = 5000;
const SAMPLE_ROWS: usize = 128;
/// The entries of a baseline by which a row is recognized.
pub(crate) const MARKS: [&str; 2] = ["title", "start_date"];

#[derive(Clone)]
pub(crate) struct ImportIndex {
    pages: Pages,
    /// The key from which rows may lack their "import/t" keys, which releases up to 0.4 did not store.
    unindexed: Option<Vec<u8>>,
}

/// One row of a source, as of its last import.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct SourceRow {
    pub(crate) uid: String,
    /// The day of the amendment that the row holds, if any.
    pub(crate) amendment: Option<String>,
    /// The fingerprint of the sheet's name, and the number of the list unless that is 0.
    pub(crate) sheet: String,
    /// Hashes that identify an event without a UID.
    pub(crate) traits: String,
    /// A policy's cells, by field. An event carries its own baseline, and has only the [`MARKS`] here.
    pub(crate) baseline: BTreeMap<Tag, Tag>,
    /// Whether it was canceled because the file no longer had it.
    pub(crate) is_canceled: bool,
    /// Whether it matched another owner's event or another source's policy, which the source does not own.
    pub(crate) is_foreign: bool,
}

impl SourceRow {
    /// The baseline of a row about an event.
    pub(crate) fn marks_of(event: &Object) -> BTreeMap<Tag, Tag> {
        let mark = |(mark, member): (&str, &str)| {
            Some((Tag::of(mark), Tag::of(event.get(member)?.as_str()?)))
        };
        MARKS.into_iter().zip(["title", "start"]).filter_map(mark).collect()
    }

    /// The key under which [`ImportIndex::marked`] finds this row.
    fn marks_key(&self, row_key: &[u8]) -> Option<Vec<u8>> {
        let [title, start] = MARKS.map(|field| self.baseline.get(&Tag::of(field)));
        Some(key(b't', *title?, &[&start?.0[..], row_key].concat()))
    }
}

impl ImportIndex {
    pub(super) fn open(pages: Pages) -> Self {
        Self { pages, unindexed: None }
    }

    /// Checks whether the store needs [`Self::backfill`].
    pub(super) fn load(&mut self) {
        if self.pages.read(Table::Meta, INDEXED).is_none() {
            self.set_unindexed(self.rows_from(ROWS, 1).pop().map(|(key, _)| key));
        }
    }

    /// Whether [`Self::marked`] can miss rows.
    pub(crate) fn is_indexing(&self) -> bool {
        self.unindexed.is_some()
    }

    /// Indexes one batch of an older store's rows. A restart begins again.
    pub(crate) fn backfill(&mut self, projection: &Projection) {
        let Some(from) = &self.unindexed else { return };
        let mut rows = self.rows_from(from, BACKFILL_BATCH + 1);
        let next = rows.get(BACKFILL_BATCH).map(|(key, _)| key.clone());
        rows.truncate(BACKFILL_BATCH);
        for (row_key, mut row) in rows {
            // Release 0.3 stored no marks for events.
            if row.baseline.is_empty()
                && let Some(copy) = projection.working_copy(&row.uid)
                && copy.event.policy().is_none()
            {
                row.baseline = SourceRow::marks_of(copy.event.object());
            }
            self.put_row(&row_key, &row);
        }
        self.set_unindexed(next);
    }

    fn set_unindexed(&mut self, from: Option<Vec<u8>>) {
        if from.is_none() {
            self.pages.put(Table::Meta, INDEXED, Vec::new());
        }
        self.unindexed = from;
    }

    /// Up to `limit` rows of all sources, with their keys.
    fn rows_from(&self, from: &[u8], limit: usize) -> Vec<(Vec<u8>, SourceRow)> {
        let end = [ROWS, &[0xff; 13]].concat();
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

    pub(crate) fn secret(&self) -> Option<String> {
        self.pages.read_as(Table::Meta, SECRET)
    }

    pub(crate) fn set_secret(&mut self, secret: &str) {
        self.pages.put_as(Table::Meta, SECRET, &secret);
    }

    pub(crate) fn set_mapping(&mut self, source: Tag, group: Tag, json: &str) {
        self.pages.put_as(Table::Meta, &key(b'g', group, &source.0), &json);
    }

    /// The sources that have this name, up to two.
    pub(crate) fn namesakes(&self, name: Tag) -> Vec<Tag> {
        self.pages.read_as(Table::Meta, &key(b'n', name, &[])).unwrap_or_default()
    }

    /// Two sources are enough to make a name ambiguous.
    pub(crate) fn add_namesake(&mut self, name: Tag, source: Tag) {
        let mut sources = self.namesakes(name);
        if sources.len() < 2 && !sources.contains(&source) {
            sources.push(source);
            self.pages.put_as(Table::Meta, &key(b'n', name, &[]), &sources);
        }
    }

    pub(crate) fn row(&self, source: Tag, name: &str) -> Option<SourceRow> {
        self.pages.read_as(Table::Meta, &key(b'r', source, name.as_bytes()))
    }

    /// A source has at most one row for each event and amendment.
    pub(crate) fn set_row(&mut self, source: Tag, name: &str, row: &SourceRow) {
        let by_event = |row: &SourceRow| {
            let day = row.amendment.as_deref().unwrap_or_default();
            key(b'e', Tag::of(&row.uid), &[&source.0[..], day.as_bytes()].concat())
        };
        let row_key = key(b'r', source, name.as_bytes());
        match self.row(source, name) {
            Some(old) if old == *row => return,
            Some(old) => {
                self.pages.remove(Table::Meta, &by_event(&old));
                self.remove_row(&row_key);
            }
            None => {}
        }
        if let Some(other) = self.pages.read(Table::Meta, &by_event(row)) {
            self.remove_row(&other);
        }
        self.put_row(&row_key, row);
        self.pages.put(Table::Meta, &by_event(row), row_key);
    }

    fn put_row(&mut self, row_key: &[u8], row: &SourceRow) {
        if let Some(key) = row.marks_key(row_key) {
            self.pages.put(Table::Meta, &key, row.uid.clone().into_bytes());
        }
        self.pages.put_as(Table::Meta, row_key, row);
    }

    fn remove_row(&mut self, row_key: &[u8]) {
        let row: Option<SourceRow> = self.pages.read_as(Table::Meta, row_key);
        if let Some(key) = row.and_then(|row| row.marks_key(row_key)) {
            self.pages.remove(Table::Meta, &key);
        }
        self.pages.remove(Table::Meta, row_key);
    }

    /// The UIDs in up to `limit` rows, of any source, that were last imported with this title and start.
    pub(crate) fn marked(&self, [title, start]: [Tag; 2], limit: usize) -> Vec<String> {
        let mut uids = Vec::new();
        let prefix = key(b't', title, &start.0);
        let end = [&prefix[..], &[0xff]].concat();
        self.pages.each_between(Table::Meta, &prefix, &end, |_, uid| {
            uids.push(String::from_utf8_lossy(uid).into_owned());
            uids.len() < limit
        });
        uids
    }

    /// The sources that have a row about an event.
    pub(crate) fn sources(&self, uid: &str) -> Vec<Tag> {
        let mut sources = Vec::new();
        let prefix = key(b'e', Tag::of(uid), &[]);
        let end = [&prefix[..], &[0xff; 13]].concat();
        self.pages.each_between(Table::Meta, &prefix, &end, |key, _| {
            sources.extend(key.get(prefix.len()..).and_then(|tag| tag.try_into().ok()).map(Tag));
            true
        });
        sources
    }

    /// The rows about an event, except for amendments, each with its source and key.
    pub(crate) fn rows_about(&self, uid: &str) -> Vec<(Tag, String, SourceRow)> {
        let row = |source: Tag| {
            let row_key = self.pages.read(Table::Meta, &key(b'e', Tag::of(uid), &source.0))?;
            let name = key_text(row_key.strip_prefix(&key(b'r', source, &[])[..])?);
            Some((source, name, self.pages.read_as(Table::Meta, &row_key)?))
        };
        self.sources(uid).into_iter().filter_map(row).collect()
    }

    /// Removes the rows about an erased event.
    pub(crate) fn purge(&mut self, uid: &str) {
        let mut keys = Vec::new();
        let prefix = key(b'e', Tag::of(uid), &[]);
        let end = [&prefix[..], &[0xff; 13]].concat();
        self.pages.each_between(Table::Meta, &prefix, &end, |key, row_key| {
            keys.push([key.to_vec(), row_key.to_vec()]);
            true
        });
        for [key, row_key] in keys {
            self.pages.remove(Table::Meta, &key);
            self.remove_row(&row_key);
        }
    }
}

/// The mappings of a source and of its group, and its rows from the key `from` on.
pub(crate) fn page(
    disk: &dyn Disk,
    named: &ImportSource,
    user: &str,
    from: &str,
    limit: Option<usize>,
) -> Result<ImportSourcePage, DiskError> {
    let namesakes = namesakes(disk, named, user)?;
    let source = named.resolve(user, &namesakes);
    let limit = limit.unwrap_or(PAGE_ROWS).clamp(1, PAGE_ROWS);
    let found = rows(disk, source, from, limit + 1, |row| !(named.has_policies && row.is_foreign))?;
    let mut rows =
        Vec::from_iter(found.into_iter().map(|(name, row)| [name, row.sheet, row.traits]));
    let next = rows.get(limit).map(|[name, ..]| name.clone());
    rows.truncate(limit);
    let mut page = ImportSourcePage {
        rows,
        next,
        is_continued: source != named.tag(user),
        is_ambiguous: named.calendar.is_none() && namesakes.len() > 1,
        ..ImportSourcePage::default()
    };
    let mut mappings = mappings(disk, named.group(user))?;
    page.mapping = mappings.remove(&source);
    page.other_mappings.extend(mappings.into_values());
    Ok(page)
}

/// Some rows of each source in a group, ending with the named source. Keys are hashes, so the lowest ones are a fair sample.
pub(crate) fn samples(
    disk: &dyn Disk,
    named: &ImportSource,
    user: &str,
) -> Result<Vec<ImportSample>, DiskError> {
    let own = named.resolve(user, &namesakes(disk, named, user)?);
    let others = mappings(disk, named.group(user))?.into_iter().filter(|(tag, _)| *tag != own);
    let is_live = |row: &SourceRow| {
        row.amendment.is_none() && !row.is_canceled && !(named.has_policies && row.is_foreign)
    };
    let describe = |(name, row): (String, SourceRow)| {
        let [title, start] = MARKS.map(|field| {
            let cell = row.baseline.get(&Tag::of(field)).filter(|cell| **cell != Tag::of(""));
            cell.map_or_else(|| "-".into(), |cell| hex::encode(&cell.0[..4]))
        });
        format!("{name:.8} {title} {start}")
    };
    let sample = |(source, mapping)| {
        let rows = rows(disk, source, "", SAMPLE_ROWS, is_live)?;
        Ok(ImportSample { mapping, rows: rows.into_iter().map(describe).collect() })
    };
    others.map(|(tag, json)| (tag, Some(json))).chain([(own, None)]).map(sample).collect()
}

fn namesakes(disk: &dyn Disk, named: &ImportSource, user: &str) -> Result<Vec<Tag>, DiskError> {
    let Some(name) = named.name_tag(user) else { return Ok(Vec::new()) };
    match disk.get(Table::Meta, &key(b'n', name, &[]))? {
        Some(row) => decoded(Table::Meta, &row),
        None => Ok(Vec::new()),
    }
}

fn mappings(disk: &dyn Disk, group: Tag) -> Result<BTreeMap<Tag, String>, DiskError> {
    let prefix = key(b'g', group, &[]);
    let mut found = Vec::new();
    disk.range(Table::Meta, &prefix, &mut |key, row| {
        let source = key.strip_prefix(&prefix[..]).and_then(|tag| tag.try_into().ok());
        found.extend(source.map(|tag| decoded(Table::Meta, row).map(|json| (Tag(tag), json))));
        source.is_some()
    })?;
    found.into_iter().collect()
}

fn rows(
    disk: &dyn Disk,
    source: Tag,
    from: &str,
    limit: usize,
    is_wanted: impl Fn(&SourceRow) -> bool,
) -> Result<Vec<(String, SourceRow)>, DiskError> {
    let prefix = key(b'r', source, &[]);
    let mut found = Vec::new();
    disk.range(Table::Meta, &key(b'r', source, from.as_bytes()), &mut |key, row| {
        let Some(name) = key.strip_prefix(&prefix[..]) else { return false };
        match decoded::<SourceRow>(Table::Meta, row) {
            Ok(row) if !is_wanted(&row) => {}
            row => found.push(row.map(|row| (String::from_utf8_lossy(name).into_owned(), row))),
        }
        found.len() < limit
    })?;
    found.into_iter().collect()
}

fn key(kind: u8, tag: Tag, rest: &[u8]) -> Vec<u8> {
    [b"import/".as_slice(), &[kind], &tag.0, rest].concat()
}
