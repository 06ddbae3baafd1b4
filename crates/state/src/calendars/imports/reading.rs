//! Reads the records of earlier imports from a snapshot, for clients that read files themselves.
//!
//! A client gets a source's rows in [pages](page), and [samples] of the same owner's other sources, by which it recognizes a
//! renamed file.
//!
//! A `group` is all lists of events that one user imports, or all of the office's lists of policies. A user can have several
//! sources with one file name, in different calendars. `named` is the source as the request describes it.

use std::collections::BTreeMap;

use fasti_base::disk::{Disk, DiskError, Table, decoded, key_text, read, scan};
use fasti_base::person::Tag;
use fasti_model::{ImportSample, ImportSource, ImportSourcePage, PrivateRow};

use super::{MATCH_FIELDS, RowKind, SourceRow, key};

const PAGE_ROWS: usize = 5000;
const SAMPLE_ROWS: usize = 128;

/// The mappings of a source and of its group, and its rows from the key `from` on.
pub fn page(
    disk: &dyn Disk,
    named: &ImportSource,
    user: &str,
    from: &str,
    limit: Option<usize>,
) -> Result<ImportSourcePage, DiskError> {
    let namesakes = namesakes(disk, named, user)?;
    let source = named.resolve(user, &namesakes);

    // One row beyond the limit tells where the next page starts.
    let limit = limit.unwrap_or(PAGE_ROWS).clamp(1, PAGE_ROWS);
    let found = rows(disk, source, from, limit + 1, |row| !is_foreign_policy(named, row))?;
    let next = found.get(limit).map(|(name, _)| name.clone());
    let rows = found.into_iter().take(limit).map(|(name, row)| [name, row.sheet, row.traits]);

    let mut mappings = mappings(disk, named.group(user))?;
    let mapping = mappings.remove(&source);
    Ok(ImportSourcePage {
        mapping,
        rows: rows.collect(),
        other_mappings: mappings.into_values().collect(),
        is_continued: source != named.tag(user),
        is_ambiguous: named.calendar.is_none() && namesakes.len() > 1,
        next,
    })
}

/// Some rows of each source in a group, ending with the named source. Keys are hashes, so the lowest ones are a fair sample.
pub fn samples(
    disk: &dyn Disk,
    named: &ImportSource,
    user: &str,
) -> Result<Vec<ImportSample>, DiskError> {
    let own = named.resolve(user, &namesakes(disk, named, user)?);

    let mut private = if named.has_policies { BTreeMap::new() } else { private_rows(disk)? };
    let mut others = mappings(disk, named.group(user))?;
    others.remove(&own);
    let others = others.into_iter().map(|(source, mapping)| (source, Some(mapping)));

    let mut samples = Vec::new();
    for (source, mapping) in others.chain([(own, None)]) {
        let rows = sample_rows(disk, named, source)?;
        let private_rows = private.remove(&source).unwrap_or_default();
        samples.push(ImportSample { mapping, rows, private_rows });
    }
    Ok(samples)
}

/// The rows without a UID whose events have private details at this office, by their source.
fn private_rows(disk: &dyn Disk) -> Result<BTreeMap<Tag, Vec<PrivateRow>>, DiskError> {
    let mut uids = Vec::new();
    scan(disk, Table::Own, &[], &[], |uid, _| {
        uids.push(key_text(uid));
        Ok(true)
    })?;

    let mut by_source: BTreeMap<Tag, Vec<PrivateRow>> = BTreeMap::new();
    for uid in uids {
        for (source, row_key) in row_keys(disk, &uid)? {
            let Some(row) = read::<SourceRow>(disk, Table::Meta, &row_key)? else { continue };
            // Only the row of an event without a UID has traits.
            if row.traits.is_empty() {
                continue;
            }
            let prefix = key(RowKind::SourceRow, source, &[]);
            let name = key_text(row_key.strip_prefix(&prefix[..]).unwrap_or_default());
            let hashes = describe(&name, &row);
            let row = PrivateRow { uid: row.uid, hashes, traits: row.traits };
            by_source.entry(source).or_default().push(row);
        }
    }
    Ok(by_source)
}

/// The key of each source's row about an event.
fn row_keys(disk: &dyn Disk, uid: &str) -> Result<BTreeMap<Tag, Vec<u8>>, DiskError> {
    let mut keys = BTreeMap::new();
    let prefix = key(RowKind::ByEvent, Tag::of(uid), &[]);
    scan(disk, Table::Meta, &prefix, &[], |source, row_key| {
        if let Ok(source) = source.try_into() {
            keys.insert(Tag(source), row_key.to_vec());
        }
        Ok(true)
    })?;
    Ok(keys)
}

fn sample_rows(
    disk: &dyn Disk,
    named: &ImportSource,
    source: Tag,
) -> Result<Vec<String>, DiskError> {
    let is_live = |row: &SourceRow| {
        row.amendment.is_none() && !row.is_canceled && !is_foreign_policy(named, row)
    };
    let rows = rows(disk, source, "", SAMPLE_ROWS, is_live)?;
    Ok(rows.iter().map(|(name, row)| describe(name, row)).collect())
}

/// Eight hex digits each of the hashes of a row's key, title and start, such as `9f86d081 2c26b46b -`. A dash is an empty cell.
fn describe(name: &str, row: &SourceRow) -> String {
    let [title, start] = MATCH_FIELDS.map(|field| {
        let cell = row.baseline.get(&Tag::of(field)).filter(|cell| **cell != Tag::of(""));
        cell.map_or_else(|| "-".into(), |cell| hex::encode(&cell.0[..4]))
    });
    format!("{name:.8} {title} {start}")
}

/// Whether a row matched a policy that another source owns.
fn is_foreign_policy(named: &ImportSource, row: &SourceRow) -> bool {
    named.has_policies && row.is_foreign
}

fn namesakes(disk: &dyn Disk, named: &ImportSource, user: &str) -> Result<Vec<Tag>, DiskError> {
    let Some(name) = named.name_tag(user) else { return Ok(Vec::new()) };
    match disk.get(Table::Meta, &key(RowKind::Namesakes, name, &[]))? {
        Some(row) => decoded(Table::Meta, &row),
        None => Ok(Vec::new()),
    }
}

/// The mapping of each source in a group, as JSON.
fn mappings(disk: &dyn Disk, group: Tag) -> Result<BTreeMap<Tag, String>, DiskError> {
    let prefix = key(RowKind::Mapping, group, &[]);
    let mut found = Vec::new();
    disk.range(Table::Meta, &prefix, &mut |key, row| {
        let source = key.strip_prefix(&prefix[..]).and_then(|tag| tag.try_into().ok());
        found.extend(source.map(|tag| decoded(Table::Meta, row).map(|json| (Tag(tag), json))));
        source.is_some()
    })?;
    found.into_iter().collect()
}

/// Up to `limit` wanted rows of a source, each with its name, from the name `from` on.
fn rows(
    disk: &dyn Disk,
    source: Tag,
    from: &str,
    limit: usize,
    is_wanted: impl Fn(&SourceRow) -> bool,
) -> Result<Vec<(String, SourceRow)>, DiskError> {
    let prefix = key(RowKind::SourceRow, source, &[]);
    let mut found = Vec::new();
    disk.range(Table::Meta, &key(RowKind::SourceRow, source, from.as_bytes()), &mut |key, row| {
        let Some(name) = key.strip_prefix(&prefix[..]) else { return false };
        match decoded::<SourceRow>(Table::Meta, row) {
            Ok(row) if !is_wanted(&row) => {}
            row => found.push(row.map(|row| (String::from_utf8_lossy(name).into_owned(), row))),
        }
        found.len() < limit
    })?;
    found.into_iter().collect()
}
