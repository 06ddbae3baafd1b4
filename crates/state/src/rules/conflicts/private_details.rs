//! The details that one office edited while another made the event private.
//!
//! From feature level 6, the merge hides them at every office. They are on offer only at the office that made the event private,
//! whose own details are not in the log. Conflicts within a private event are listed only for the users who may see it.

use std::collections::BTreeMap;

use fasti_events::event::Flat;
use fasti_replication::log::graph::Index;

use super::writes;
use crate::State;
use crate::calendars::documents::edits::Side;
use crate::calendars::documents::edits::clears::is_edited_by_users;
use crate::calendars::documents::edits::wholes::{is_entry, is_override, whole_leaf};
use crate::calendars::documents::reconcile::HiddenDetails;
use crate::rules::privacy::owners;

/// Whether this office made an event private, and still has its details.
pub fn is_decided_here(state: State<'_>, uid: &str) -> bool {
    let has_details =
        state.calendars.private().get(uid).is_some_and(|details| !details.is_secret());
    has_details && owners(state, uid).contains(&state.log.origin())
}

/// By path, this office's own value and then the hidden ones that differ from it.
pub(super) fn find(
    state: State<'_>,
    uid: &str,
    hidden: &HiddenDetails,
) -> BTreeMap<String, Vec<Side>> {
    let mut found: BTreeMap<String, Vec<Side>> = BTreeMap::new();
    if hidden.values.is_empty() || !is_decided_here(state, uid) {
        return found;
    }

    let graph = state.log.graph();
    let own = state.calendars.local_fields(graph, uid);
    let mut versions: BTreeMap<Index, Flat> = BTreeMap::new();
    for (path, values) in hidden.values.iter().filter(|(path, _)| is_edited_by_users(path)) {
        let root = root_of(path);
        let own_side = || vec![(hidden.hidden_by, whole_leaf(&own, root))];
        let sides = found.entry(root.to_owned()).or_insert_with(own_side);

        for editor in values.iter().rev().filter_map(|value| graph.index_by_prefix(&value.by)) {
            let fields =
                versions.entry(editor).or_insert_with(|| writes::after(state, uid, editor));
            let value = whole_leaf(fields, root);
            if value.is_some() && sides.iter().all(|(_, other)| *other != value) {
                sides.push((editor, value));
            }
        }
    }

    found.retain(|_, sides| sides.len() > 1);
    found
}

/// A location, a link, an alert or a participant is offered whole, and any other field by itself.
fn root_of(path: &str) -> &str {
    let mut parents = path.match_indices('/').map(|(end, _)| &path[..end]);
    parents.find(|parent| is_entry(parent) && !is_override(parent)).unwrap_or(path)
}
