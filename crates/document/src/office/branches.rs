//! Converts the stored document of releases 0.4 and 0.5, in which each editor had a branch of the shared document.
//!
//! ```text
//! chunk = a change of the shared document
//!       | "B" user name length (LEB128) user name, a change of that user's branch
//! ```

use std::collections::BTreeMap;

use automerge::Change;

use super::actors::Author;
use super::catalog::{Catalog, Chunk, Entry, Owner};
use super::history::History;
use super::update::Strings;
use crate::error::Error;
use crate::json::Size;

const BRANCH_TAG: u8 = b'B';

/// Makes a document of each branch, together with the shared changes. All keep the ID, so clients' copies stay usable.
/// Store the result. The old chunks count as the document with the number 0.
///
/// # Errors
/// [`Error::Damaged`] or [`Error::Automerge`].
pub fn convert_branches(
    id: &str,
    size: Size,
    old: Vec<Vec<u8>>,
) -> Result<(Catalog, Vec<Chunk>), Error> {
    let mut shared = History::default();
    let mut changes = Vec::new();
    let mut branches = BTreeMap::<String, Vec<Vec<u8>>>::new();
    for chunk in old {
        if let [BRANCH_TAG, rest @ ..] = &chunk[..] {
            let (user, change) = parse_branch_chunk(rest).ok_or(Error::Damaged)?;
            branches.entry(user.to_owned()).or_default().push(change.to_vec());
        } else {
            shared.load(Change::try_from(&chunk[..]).map_err(|_| Error::Damaged)?, Author::Node)?;
            changes.push(chunk);
        }
    }
    shared.apply()?;

    let entry = |number| Entry { id: id.to_owned(), number, ..Entry::default() };
    let mut catalog = Catalog {
        shared: entry(1),
        editors: Vec::new(),
        last_number: 1,
        has_edits: !branches.is_empty(),
        obsolete: vec![0],
    };
    let saved = shared.document.save();
    let mut chunks = Vec::from_iter(catalog.shared.append(changes, size));

    for (user, mut changes) in branches {
        catalog.last_number += 1;
        // Loading it shows whether it has unanswered changes.
        let mut entry = Entry { is_waiting: true, ..entry(catalog.last_number) };
        let mut size = size;
        size.add_history(changes.iter().map(Vec::len).sum());
        changes.insert(0, saved.clone());
        chunks.extend(entry.append(changes, size));
        catalog.editors.push((Owner { user, strings: Strings::Scalar }, entry));
    }
    Ok((catalog, chunks))
}

fn parse_branch_chunk(mut chunk: &[u8]) -> Option<(&str, &[u8])> {
    let length = usize::try_from(leb128::read::unsigned(&mut chunk).ok()?).ok()?;
    let (user, change) = chunk.split_at_checked(length)?;
    Some((str::from_utf8(user).ok()?, change))
}
