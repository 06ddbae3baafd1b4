//! Recognizes a resend by the policy's history, if this node has no record of its sender's last values.
//!
//! That happens after an upgrade, with a token of a new name, and when a platform turns to another office. A value in a whole record
//! then counts as a repeat if the field had it earlier. Any other publication is an edit, such as Boston's return to an earlier day.
//!
//! After a restore, the record ends at the backup. A value then counts as a repeat if the field got it after the recorded one.

use std::collections::BTreeMap;

use fasti_base::error::Object;
use fasti_calendar::three_way::normalized;
use fasti_events::event::{Flat, Leaf, unflatten};
use fasti_events::status::Status;
use fasti_policy::fields::{ID, START};
use fasti_policy::last_sent::{Comparison, SenderValues};
use fasti_policy::{self as policy, PolicyEvent, PolicyKind, STATUS, amendments, marks, paths};
use fasti_state::calendars::documents::edit_of;
use fasti_state::rules::adoption::Scope;
use jiff::civil::Date;
use serde_json::Value;

use super::version::{Version, is_same};
use crate::handlers::adoption::repeats::{SentField, Terms};
use crate::transaction::Transaction;

/// The limit on the latest edits of the fields that are searched.
const EDITS_MAX: usize = 1024;

/// The values that edits have written, oldest first, by the path of a publication's field. `None` is a removal.
type WrittenValues = BTreeMap<String, Vec<Option<Value>>>;

/// Selects the `unknown` fields whose values the policy had earlier, if the publication is a whole record. `sent` has all its fields.
pub(super) fn repeats<'f>(
    tx: &Transaction<'_>,
    request: &PolicyEvent,
    sent: &[SentField],
    working: &Version<'_, '_>,
    unknown: &[&'f SentField],
) -> Vec<&'f SentField> {
    let mut changes: Vec<&SentField> =
        unknown.iter().copied().filter(|field| !working.has(field)).collect();
    if changes.is_empty() {
        return changes;
    }
    let uid = request.uid();
    let first = first_version(tx, &uid);
    if !is_whole_record(request, sent, working, &first) {
        return Vec::new();
    }

    // The first version also shows the absence of a field that was added later.
    let first_terms = Terms::of(&first, tx.calendars().today());
    let was_first = |field: &SentField| {
        is_same(&field.target, first_terms.get(&field.target), field.value.clone())
    };
    let written = written_earlier(tx, &uid, working, &changes);
    let was_written =
        |field: &SentField| written.get(&field.path).is_some_and(|values| is_among(field, values));
    changes.retain(|field| was_first(field) || was_written(field));
    changes
}

/// Selects the `uncertain` fields whose values the sender may have published between a backup and its restore.
///
/// The backup has a platform's limit of 50. The policy then got 55, and later 60. A publication of 55 is a resend, even if another
/// sender wrote that value first. One of 40, which the policy had before 50, is an edit.
pub(super) fn repeats_since_backup<'f>(
    tx: &Transaction<'_>,
    uid: &str,
    backed_up: &SenderValues,
    working: &Version<'_, '_>,
    uncertain: &[&'f SentField],
) -> Vec<&'f SentField> {
    let mut repeats = uncertain.to_vec();
    if repeats.is_empty() {
        return repeats;
    }

    let written = written_earlier(tx, uid, working, uncertain);
    repeats.retain(|field| {
        let Some(values) = written.get(&field.path) else { return false };
        let is_backed_up = |value: &Option<Value>| {
            backed_up.compare(&field.target, value.as_ref()) == Comparison::Same
        };
        let since = values.iter().position(is_backed_up).unwrap_or(0);
        is_among(field, &values[since..])
    });
    repeats
}

fn is_among(field: &SentField, values: &[Option<Value>]) -> bool {
    values.iter().any(|value| is_same(&field.target, value.clone(), field.value.clone()))
}

/// Whether a publication with a first day looks like its sender's whole record, and not like a list of changes.
fn is_whole_record(
    request: &PolicyEvent,
    sent: &[SentField],
    working: &Version<'_, '_>,
    first: &Object,
) -> bool {
    let only_moves_start = request.kind == PolicyKind::Update && sent.len() == 1;
    if only_moves_start {
        return false;
    }

    let is_required = |field: &SentField| [STATUS, START.name].contains(&field.path.as_str());
    let has_unchanged_field = sent.iter().any(|field| !is_required(field) && working.has(field));

    let own_fields = request.fields();
    let mut first_fields = policy::payload(first).unwrap_or_default();
    first_fields.retain(|name, value| name != ID.name && !value.is_null());
    let has_all_first_fields = first_fields.keys().all(|name| own_fields.contains_key(name));

    has_unchanged_field || has_all_first_fields
}

/// The values that the latest edits have given these fields.
fn written_earlier(
    tx: &Transaction<'_>,
    uid: &str,
    working: &Version<'_, '_>,
    sent: &[&SentField],
) -> WrittenValues {
    let shown_day = working.shown_day();
    let by_target: BTreeMap<&str, &SentField> =
        sent.iter().map(|field| (field.target.as_str(), *field)).collect();
    let sent_for = |stored_path: &str| -> Vec<&SentField> {
        let targets = targets_of(stored_path, shown_day);
        targets.iter().filter_map(|target| by_target.get(target.as_str()).copied()).collect()
    };

    let footprints = Scope::now(tx.state()).footprints(uid);
    let writers = footprints.matching(|entry| entry.paths().any(|path| !sent_for(path).is_empty()));
    let latest = writers.into_iter().rev().take(EDITS_MAX).rev();
    let edits = latest.filter_map(|at| edit_of(tx.log().graph(), at));

    let mut found = WrittenValues::new();
    for (stored_path, leaf) in edits.flat_map(|edit| edit.fields) {
        for field in sent_for(&stored_path) {
            let written = value_of(&field.target, leaf.as_ref());
            found.entry(field.path.clone()).or_default().push(written);
        }
    }
    found
}

/// The event as the policy's first edit wrote it.
fn first_version(tx: &Transaction<'_>, uid: &str) -> Object {
    let graph = tx.log().graph();
    let created = tx.calendars().documents().created(graph, uid);
    let edit = created.and_then(|prefix| edit_of(graph, graph.index_by_prefix(&prefix)?));

    let fields = edit.into_iter().flat_map(|edit| edit.fields);
    let values: Flat = fields.filter_map(|(path, leaf)| Some((path, leaf?))).collect();
    unflatten(&marks::visible(values))
}

/// The payload paths that have shown a stored field. Once an amendment has begun, its values are also those of the undated paths.
fn targets_of(stored_path: &str, shown_day: Date) -> Vec<String> {
    let mut targets = Vec::from_iter(paths::of_stored(stored_path));
    if let Some((day, name)) = amendments::locate(stored_path)
        && day != amendments::ORIGINAL
        && day <= shown_day
    {
        targets.push(name.to_owned());
    }
    targets
}

/// A stored value in the form of [`SentField::value`].
fn value_of(target: &str, leaf: Option<&Leaf>) -> Option<Value> {
    if target == STATUS {
        let is_canceled = leaf.and_then(Leaf::as_str) == Some(Status::CANCELED);
        return Some(is_canceled.into());
    }
    policy::write_back::value(target, leaf?).as_ref().map(normalized)
}
