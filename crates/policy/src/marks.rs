//! A policy's marks: stored fields that describe its edits, and are no part of its content.
//!
//! The *visible* fields are the stored ones without these marks. An amendment's fields are under `fasti:policy/amendments/DAY/`.
//!
//! Removing an amendment deletes only its mark [`EDITED`], which every edit of it writes. A concurrent edit therefore keeps
//! the whole amendment, and the remaining mark [`REMOVED`] shows the conflict.

use std::collections::BTreeSet;

use fasti_events::event::{self, AMENDMENTS, FieldEdits, Flat, Leaf};
use fasti_events::overwrite;
use jiff::civil::Date;

use super::amendments::{ORIGINAL, locate, path_in};
use super::fields::DEADLINES;
use super::text;

/// An edit that writes this field awaits approval.
pub const REVIEW_PATH: &str = "fasti:policy/fasti:review";
/// The value of [`REVIEW_PATH`] for a draft.
pub const DRAFT: &str = "draft";
/// The value of [`REVIEW_PATH`] for a proposal.
pub const PROPOSAL: &str = "proposal";

/// The mark that every edit of an amendment writes.
pub const EDITED: &str = "fasti:edited";
/// The mark that the removal of an amendment writes.
pub const REMOVED: &str = "fasti:removed";

/// Whether a stored path is [`REVIEW_PATH`] or one of an amendment's marks.
pub fn is_mark(path: &str) -> bool {
    path == REVIEW_PATH
        || amendment_of(path).is_some_and(|(_, name)| [EDITED, REMOVED].contains(&name))
}

/// Whether concurrent values of a field need no decision, because Fasti chose them.
pub fn is_bookkeeping(path: &str) -> bool {
    path == REVIEW_PATH || locate(path).is_some_and(|(_, name)| name == super::fields::REQUEST.name)
}

/// Whether clearing a term removes this field. An amendment stores null instead, and the days belong to the schedule.
pub fn is_clearable(path: &str) -> bool {
    let is_deadline = DEADLINES.rest_of(path).is_some();
    let is_original = locate(path).is_some_and(|(period, _)| period == ORIGINAL);
    let is_original_term = is_original && path != text::COPY_PATH && !is_bookkeeping(path);
    is_deadline || is_original_term
}

/// The stored fields without marks and removed amendments.
pub fn visible(mut fields: Flat) -> Flat {
    fields.remove(REVIEW_PATH);
    if under(&fields, AMENDMENTS).next().is_some() {
        let removed = &marked(&fields, REMOVED) - &marked(&fields, EDITED);
        fields.retain(|path, _| {
            amendment_of(path).is_none_or(|(day, name)| {
                !removed.contains(&day) && name != EDITED && name != REMOVED
            })
        });
    }
    fields
}

/// The amendments that were removed and edited concurrently.
pub fn contested(stored: &Flat) -> BTreeSet<Date> {
    &marked(stored, REMOVED) & &marked(stored, EDITED)
}

/// The amendment whose removal a field path marks.
pub fn removal(path: &str) -> Option<Date> {
    amendment_of(path).filter(|(_, name)| *name == REMOVED).map(|(day, _)| day)
}

/// Turns edits of the visible fields into edits of the stored ones.
pub fn store(stored: &Flat, edits: &mut FieldEdits) {
    let days: BTreeSet<Date> =
        edits.keys().filter_map(|path| Some(amendment_of(path)?.0)).collect();
    let after = event::edited(visible(stored.clone()), edits);
    for day in days {
        let prefix = path_in(day, "");
        let remains = under(&after, &prefix).next().is_some();
        let mark = if remains {
            // A new amendment inherits nothing from a removed one.
            let stale = under(stored, &prefix).filter(|path| !after.contains_key(*path));
            edits.extend(stale.map(|path| (path.clone(), None)));
            // A write-back that has not seen the removal leaves it to be decided.
            let removal = path_in(day, REMOVED);
            if edits.contains_key(&overwrite::mark(&removal)) {
                edits.remove(&removal);
            }
            EDITED
        } else {
            // The amendment's fields stay stored, in case a concurrent edit keeps it.
            edits.retain(|path, _| !path.starts_with(&prefix));
            edits.insert(path_in(day, EDITED), None);
            REMOVED
        };
        edits.insert(path_in(day, mark), Some(Leaf::Bool(true)));
    }
}

/// The paths with a prefix.
pub fn under<'a>(fields: &'a Flat, prefix: &'a str) -> impl Iterator<Item = &'a String> {
    fields
        .range(prefix.to_owned()..)
        .map(|(path, _)| path)
        .take_while(move |path| path.starts_with(prefix))
}

/// The day of the amendment that a stored path is in, and the rest of the path.
fn amendment_of(path: &str) -> Option<(Date, &str)> {
    if !path.starts_with(AMENDMENTS) {
        return None;
    }
    locate(path).filter(|(day, _)| *day != ORIGINAL)
}

/// The amendments that have a mark.
pub fn marked(fields: &Flat, mark: &str) -> BTreeSet<Date> {
    let marks = under(fields, AMENDMENTS).filter(|path| path.ends_with(mark));
    marks
        .filter_map(|path| amendment_of(path))
        .filter(|(_, name)| *name == mark)
        .map(|(day, _)| day)
        .collect()
}
