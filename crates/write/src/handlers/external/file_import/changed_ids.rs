//! Keeps a list from doubling when its rows get new UIDs or IDs.
//!
//! For example, a policy spreadsheet is renumbered, so that "Travel" from January 1 is now P-7 instead of P-3. A row with an
//! unknown row key is compared with the imported items that have its title and start. If one matches, the user decides whether it
//! is that item.
//!
//! For each row of a source, this node keeps a [`SourceRow`] with its baseline, under the *fingerprint* (a hash) of its row key.
//!
//! Rows without a UID that share a title and start are *twins*. Their keys only count them: "Training" at 9:00 in Room A gets
//! `HASH@no-uid`, and the one in Room B gets `HASH-1@no-uid`. Another file may list Room B first. So this search takes a twin's
//! event for the row without asking the user only if the location and the description agree too.

use std::collections::BTreeSet;

use fasti_base::error::{CommandError, Object, invalid};
use fasti_base::person::Tag;
use fasti_calendar::ical::fingerprint;
use fasti_calendar::merge;
use fasti_events::parsed::Event;
use fasti_policy as policy;
use fasti_policy::fields::{ID, START, TITLE};
use fasti_state::calendars::imports::SourceRow;
use fasti_state::rules::meetings;
use serde_json::{Value, json};

use super::generated_ids::{identity_of, is_generated_key, is_generated_uid};
use super::source::Source;
use crate::transaction::Transaction;

/// The most earlier rows with one title and start that a row is compared with.
const NAMESAKES_MAX: usize = 512;
/// The most other events with its start. They include events that were moved or renamed since their import.
const SIMULTANEOUS_MAX: usize = 32;

const UNDECIDED: &str = "an earlier import stored a row with this title and start under another ID; \
                         choose --changed-ids keep to update that one, or --changed-ids new to add another";

/// The stored item that a row with a new key is.
pub(super) struct Former {
    pub(super) uid: String,
    /// The fingerprint of the key of this source's row about it, if there is one.
    pub(super) key_fingerprint: Option<String>,
}

/// How closely a stored item matches a row. An event is compared by location and then by description. A policy has both or neither.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Likeness {
    main_details: bool,
    other_details: bool,
}

/// A stored item that the row may be.
struct Candidate {
    /// Whether an earlier import has matched it with this row, so that the user need not decide again.
    is_chosen: bool,
    likeness: Likeness,
    item: Former,
}

/// One source's row about a stored item.
struct RememberedRow {
    source: Tag,
    key_fingerprint: String,
    row: SourceRow,
}

/// The search for one row's former item.
struct Search<'a> {
    source: &'a Source<'a>,
    event: &'a Event,
    key_fingerprint: String,
    /// The hashes of the row's title and start, as in a baseline.
    title: Tag,
    start: Tag,
    /// The beginnings of the key fingerprints of the file's other rows with this title and start.
    other_rows: &'a [String],
    /// For a row without a UID, the hash of its title and start, which it shares with its twins.
    identity: Option<&'a str>,
}

/// The stored event that a row with an unknown UID is. `calendar` is the one that the import names.
/// Events at two locations are different events.
pub(super) fn of_event(
    tx: &Transaction<'_>,
    source: &Source<'_>,
    row: &Event,
    calendar: Option<&str>,
) -> Result<Option<Former>, CommandError> {
    let event = row.object();
    let key = event.get("uid").and_then(Value::as_str).unwrap_or_default();
    let start = event.get("start").and_then(Value::as_str).unwrap_or_default();
    find(tx, source, key, row, start, |stored, _| {
        let is_in_calendar = calendar.is_none_or(|calendar| calendar == stored.calendar());
        if !is_in_calendar || stored.policy().is_some() {
            return None;
        }

        let same_location = merge::repeats(stored.object(), event, "locations");
        let have_locations =
            stored.object().contains_key("locations") && event.contains_key("locations");
        if have_locations && !same_location {
            return None;
        }
        let same_description = merge::repeats(stored.object(), event, "description");
        Some(Likeness { main_details: same_location, other_details: same_description })
    })
}

/// The stored policy that a row with an unknown ID is.
/// Two lists can each have a "Travel" from one day, so another source's policy must have the row's other cells too.
pub(super) fn of_policy(
    tx: &Transaction<'_>,
    source: &Source<'_>,
    id: &str,
    cells: &Object,
) -> Result<Option<Former>, CommandError> {
    let text = |name: &str| cells.get(name).and_then(Value::as_str);
    let Some((title, day)) = text(TITLE.name).zip(text(START.name)) else { return Ok(None) };
    let members = [("title", json!(title)), ("start", json!(format!("{day}T00:00:00")))];
    let event = Object::from_iter(members.map(|(name, value)| (name.to_owned(), value)));
    find(tx, source, id, &Event::new(event), day, |stored, is_in_source| {
        let terms = policy::published(stored.object())?;
        let is_same = cells.iter().all(|(name, cell)| {
            name == ID.name || terms.get(name) == Some(cell) || policy::cells::is_unset(name, cell)
        });
        (is_same || is_in_source)
            .then_some(Likeness { main_details: is_same, other_details: is_same })
    })
}

/// Finds an imported item that has the event's title and start, that belongs to no other user or office, and that no other
/// row of the file names.
/// `likeness` ranks them, or rules one out. It also learns whether this source lists the item.
fn find(
    tx: &Transaction<'_>,
    source: &Source<'_>,
    key: &str,
    event: &Event,
    start_cell: &str,
    likeness: impl Fn(&Event, bool) -> Option<Likeness>,
) -> Result<Option<Former>, CommandError> {
    // The user's `--changed-ids`: `Some(true)` for keep, `Some(false)` for new, and `None` if they have not chosen.
    let keeps_former_ids = source.context.keeps_former_ids;
    let Some(other_rows) = &source.context.namesakes else { return Ok(None) };
    if keeps_former_ids == Some(false) {
        return Ok(None);
    }

    let search = Search {
        source,
        key_fingerprint: fingerprint(&[key]),
        title: Tag::of(event.title()),
        start: Tag::of(start_cell),
        event,
        other_rows,
        identity: is_generated_key(key).then(|| identity_of(key)),
    };

    let uids = search.possible_uids(tx);
    let candidates = uids.into_iter().filter_map(|uid| search.candidate(tx, uid, &likeness));
    let Some(best) = candidates.max_by_key(|found| (found.is_chosen, found.likeness)) else {
        return Ok(None);
    };

    if !best.is_chosen && keeps_former_ids.is_none() {
        return Err(invalid("ID", UNDECIDED));
    }
    Ok(Some(best.item))
}

impl Search<'_> {
    /// The items that were imported with the row's title and start, and others that have its start now.
    fn possible_uids(&self, tx: &Transaction<'_>) -> BTreeSet<String> {
        let simultaneous = tx.calendars().projection().starting_with(self.event, SIMULTANEOUS_MAX);
        let imported_alike =
            tx.calendars().imports().matching([self.title, self.start], NAMESAKES_MAX);

        let mut uids: BTreeSet<String> = simultaneous.into_iter().collect();
        uids.extend(imported_alike.iter().map(|found| found.uid.clone()));

        // A register may have a hundred rows called "Travel" from January 1. Their keys rule them out without reading each one,
        // unless they may be twins.
        if self.identity.is_none() {
            for found in imported_alike.iter().filter(|found| self.is_in_file(&found.name)) {
                uids.remove(&found.uid);
            }
        }
        uids
    }

    /// `None` if the row cannot be the item with this UID.
    fn candidate(
        &self,
        tx: &Transaction<'_>,
        uid: String,
        likeness: &impl Fn(&Event, bool) -> Option<Likeness>,
    ) -> Option<Candidate> {
        let rows = records_of(tx, &uid);
        let own_row = rows.iter().find(|record| record.source == self.source.tag);
        if self.is_ruled_out(tx, &uid, &rows, own_row) {
            return None;
        }

        // The item must have the row's title and start, now or in an import.
        let stored = tx.working_copy(&uid)?;
        let has_title = stored.title() == self.event.title()
            || imported(&rows, TITLE.name).any(|title| title == Some(&self.title));
        let has_start = stored.object().get("start") == self.event.object().get("start")
            || imported(&rows, START.name).any(|start| start == Some(&self.start));
        if !has_title || !has_start {
            return None;
        }
        let likeness = likeness(&stored, own_row.is_some())?;

        // An earlier import, perhaps of a file with another name, may already have matched this item with this row.
        let is_chosen = if rows.iter().any(|record| self.is_twin(&record.row)) {
            let is_equal = likeness.main_details && likeness.other_details;
            if !is_equal && is_generated_uid(&uid) {
                // `placement::namesakes` has compared the row with such twins already, and found that this is another event.
                return None;
            }
            is_equal
        } else {
            rows.iter().any(|record| record.key_fingerprint == self.key_fingerprint)
        };

        let key_fingerprint = own_row.map(|record| record.key_fingerprint.clone());
        Some(Candidate { is_chosen, likeness, item: Former { uid, key_fingerprint } })
    }

    /// Whether the item's recorded `rows` or the user's lack of access rule it out. `own_row` is this source's.
    fn is_ruled_out(
        &self,
        tx: &Transaction<'_>,
        uid: &str,
        rows: &[RememberedRow],
        own_row: Option<&RememberedRow>,
    ) -> bool {
        // This is also true for an item that was never imported.
        let has_only_other_titles =
            imported(rows, TITLE.name).all(|title| title.is_some_and(|title| *title != self.title));
        if has_only_other_titles || rows.iter().any(|record| record.row.is_canceled) {
            return true;
        }

        // Another row of the file may be this item: by its UID, by a recorded key, or as this row's twin.
        let is_other_row = |record: &RememberedRow| {
            self.is_in_file(&record.key_fingerprint) && !self.is_twin(&record.row)
        };
        let has_other_row = self.is_in_file(&fingerprint(&[uid]))
            || rows.iter().any(is_other_row)
            || own_row.is_some_and(|record| self.is_twin(&record.row));
        if has_other_row {
            return true;
        }

        self.source.other_owner(tx, uid).is_some()
            || meetings::check_visible(tx.state(), tx.actor(), uid).is_err()
    }

    /// Whether another row of the file has the key with this fingerprint.
    fn is_in_file(&self, key_fingerprint: &str) -> bool {
        self.other_rows.iter().any(|prefix| key_fingerprint.starts_with(prefix))
    }

    /// Whether a recorded row is a twin of this one. Its `traits` begin with its generated key, and so with its identity.
    fn is_twin(&self, row: &SourceRow) -> bool {
        self.identity.is_some_and(|hash| row.traits.starts_with(hash))
    }
}

fn records_of(tx: &Transaction<'_>, uid: &str) -> Vec<RememberedRow> {
    let rows = tx.calendars().imports().rows_about(uid);
    rows.into_iter()
        .map(|(source, key_fingerprint, row)| RememberedRow { source, key_fingerprint, row })
        .collect()
}

/// The hash of the cell that each row last imported for this field, if it had one.
fn imported<'a>(
    rows: &'a [RememberedRow],
    field: &str,
) -> impl Iterator<Item = Option<&'a Tag>> + use<'a> {
    let field = Tag::of(field);
    rows.iter().map(move |record| record.row.baseline.get(&field))
}
