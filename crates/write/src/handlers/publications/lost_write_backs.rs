//! Finds the fields of a write-back that may undo an earlier one, whose record a restore has lost.
//!
//! A system gets a limit of 50, and writes back 60 after the node's backup. The restored node fetches that edit from its peers, but
//! an entry does not name its base. If the system now returns 50, that is either an undo or an echo of an older delivery. Writing it
//! could revert a change that the system never saw, so the response tells the system to repeat it.

use std::collections::BTreeMap;
use std::ops::Range;

use fasti_events::event::Leaf;
use fasti_policy::outcomes::OutcomeKind::NotApplied;
use fasti_policy::{FieldOutcome, PolicyEvent, PolicyKind, paths};
use fasti_replication::log::graph::Index;
use fasti_state::calendars::documents::edit_of;
use fasti_state::rules::history;

use super::sender::{VERSION_LEAD_MAX, micros};
use crate::handlers::adoption::repeats::{SentField, Terms, sent_fields, sent_value};
use crate::transaction::Transaction;

const MAYBE_UNDO: &str = "this node was restored, and cannot tell whether this value undoes the system's own change; to undo that, edit the next delivery";

/// Call after a write-back that had these `outcomes`. `fetched` has the entries that the node fetched after its restore, and
/// `version` is that of the delivery.
pub(super) fn possible_undos(
    tx: &Transaction<'_>,
    request: &PolicyEvent,
    version: u64,
    fetched: &Range<Index>,
    outcomes: &[FieldOutcome],
) -> Vec<FieldOutcome> {
    let uid = request.uid();
    let own_values = written_since(tx, &uid, version, fetched);
    if own_values.is_empty() {
        return Vec::new();
    }
    let Ok(record) = paths::flatten(request.data.clone()) else { return Vec::new() };
    let Ok(working) = tx.event(&uid) else { return Vec::new() };
    let terms = Terms::of(working.event.object(), tx.calendars().today());

    let may_be_undo = |field: &&SentField| {
        let Some(own) = own_values.get(&field.path) else { return false };
        let own = own.as_ref().and_then(|leaf| sent_value(tx, &field.path, leaf));
        let is_edit = outcomes.iter().any(|outcome| outcome.field == field.path);
        !is_edit && field.value != own && field.value != terms.get(&field.path)
    };
    let sent = sent_fields(tx, PolicyKind::Update, &record);
    sent.iter()
        .filter(may_be_undo)
        .map(|field| NotApplied.of(&field.path, Some(MAYBE_UNDO)))
        .collect()
}

/// The actor's last value of each field among the `fetched` edits that followed a delivery, by the field's path in a record.
fn written_since(
    tx: &Transaction<'_>,
    uid: &str,
    version: u64,
    fetched: &Range<Index>,
) -> BTreeMap<String, Option<Leaf>> {
    let mut values = BTreeMap::new();
    if fetched.is_empty() {
        return values;
    }

    let graph = tx.log().graph();
    let delivered_at = version.cast_signed().saturating_sub(VERSION_LEAD_MAX);
    for at in history::edits(tx.state(), uid) {
        let is_lost = fetched.contains(&at) && tx.is_author_of(at);
        if !is_lost || micros(graph.node(at).time) < delivered_at {
            continue;
        }
        for (stored_path, leaf) in edit_of(graph, at).into_iter().flat_map(|edit| edit.fields) {
            let Some(path) = paths::of_stored(&stored_path) else { continue };
            let (_, in_period) = paths::split(&path);
            values.insert(in_period.to_owned(), leaf);
        }
    }
    values
}
