//! Links the pending changes to one field in different periods of a policy.
//!
//! A change's key is `text` for the original terms, or `2027-03-01/text` for an amendment. Changes are sorted by key, so those to
//! amendments are in date order. Approvers select a change by its name, so [`Change::after`] lists names.
//!
//! An amendment stores its values whole, so it repeats the pending changes to earlier periods that its author saw. Dana raises meals
//! in the text from February, and Maria then raises mileage from March. The March text has both raises, so:
//!
//! - The March change comes *after* the February change.
//! - It *carries* Dana's edit: it counts that edit among its own, which makes Dana one of its authors.

use std::collections::BTreeSet;

use fasti_events::event::Flat;
use fasti_policy::{carry, selection};
use fasti_replication::log::graph::{Graph, Index};

use super::{Change, written_keys};
use crate::rules::record::PolicyRecord;

/// Fills in [`Change::after`]. `working` has the fields of the policy with all edits.
///
/// A change can come after another without carrying an edit:
///
/// - One edit amends the text from February and from March. That edit is already March's own.
/// - The March edit only restates other users' work, as a choice in a conflict does. It makes nobody an author, so
///   [`Change::edits`] omits it. The order therefore uses all edits of the part.
pub(super) fn find_order(changes: &mut [Change], record: &PolicyRecord<'_>, working: &Flat) {
    let graph = record.scope.state.log.graph();
    let present_keys =
        BTreeSet::from_iter(working.keys().filter_map(|path| selection::key_of(path)));

    for field in repeatable_fields(working) {
        let original = changes.iter().filter(|change| change.key == field);
        let mut earlier = Vec::from_iter(original.map(EarlierChange::of));

        for change in changes.iter_mut().filter(|change| amends(change, &field)) {
            let own_edits = edits_of_present_part(record, &change.key, &present_keys);
            let preceding = earlier.iter().filter(|other| other.precedes(graph, &own_edits));
            change.after = preceding.map(|other| other.name.clone()).collect();

            earlier.push(EarlierChange::of(change));
        }
    }
}

/// Fills in [`Change::carried`], and adds those edits to [`Change::edits`].
pub(super) fn add_carried_edits(changes: &mut [Change], record: &PolicyRecord<'_>, working: &Flat) {
    let graph = record.scope.state.log.graph();
    let rules = record.scope.state.calendars.documents().rules(graph);

    for field in repeatable_fields(working).iter().map(String::as_str) {
        // Below feature level 4, only the edits of the text and the documents are carried.
        let is_text_or_documents = carry::FIELDS.contains(&field);
        let can_be_carried = |edit: Index| is_text_or_documents || rules.is_level_4(edit);

        let original = changes.iter().filter(|change| change.key == field);
        let mut earlier = BTreeSet::from_iter(original.flat_map(|change| change.edits.clone()));

        for change in changes.iter_mut().filter(|change| amends(change, field)) {
            let own_edits = Vec::from_iter(change.edits.iter().copied());
            for &edit in earlier.difference(&change.edits) {
                if can_be_carried(edit) && graph.is_ancestor(edit, &own_edits) {
                    change.carried.insert(edit);
                }
            }
            change.edits.extend(&change.carried);

            earlier.extend(own_edits);
        }
    }
}

/// A pending change to the same field in an earlier period.
struct EarlierChange {
    name: String,
    edits: BTreeSet<Index>,
}

impl EarlierChange {
    fn of(change: &Change) -> Self {
        Self { name: change.name.clone(), edits: change.edits.clone() }
    }

    /// Whether one of its edits is among `later_edits` or their ancestors.
    fn precedes(&self, graph: &Graph, later_edits: &[Index]) -> bool {
        self.edits.iter().any(|edit| graph.is_ancestor(*edit, later_edits))
    }
}

/// Whether a change is to the field in an amendment, as `2027-07-01/budget` is for `budget`.
fn amends(change: &Change, field: &str) -> bool {
    change.key.split_once('/').is_some_and(|(_, name)| name == field)
}

/// All edits of a part, or none if the working copy lacks it. A removed part repeats no earlier change.
fn edits_of_present_part(
    record: &PolicyRecord<'_>,
    key: &str,
    present_keys: &BTreeSet<String>,
) -> Vec<Index> {
    record.scope.edits_matching(&record.uid, |edit| {
        present_keys.contains(key) && written_keys(edit).any(|written| written == key)
    })
}

/// The payload fields in which an amendment can repeat a piece of an earlier period's value: the text, the documents, and
/// each amended field whose value merges in pieces.
fn repeatable_fields(working: &Flat) -> BTreeSet<String> {
    let merged_in_pieces = carry::with_parts(working);
    let names = merged_in_pieces.keys().filter_map(|name| name.split('/').next());
    names.chain(carry::FIELDS).map(str::to_owned).collect()
}
