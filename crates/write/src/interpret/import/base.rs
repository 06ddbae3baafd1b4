//! Finds the edits that a synced item had when a user changed it.
//!
//! A subscription records its own deliveries and imports. Other offices that share its calendar write and import too.
//! Without their edits, the user's change would conflict with the very values that it replaced.
//!
//! The item had an edit if this subscription recorded that, if the item's seal names the edit, or if another office imported the
//! edit from it.

use std::collections::BTreeSet;

use fasti_base::person::SYSTEM_PREFIX;
use fasti_events::event::{self, Flat};
use fasti_events::origin::UNVERIFIED;
use fasti_model::{ImportEdit, Observation};
use fasti_replication::log::graph::Index;
use fasti_replication::replica::Replica;
use fasti_state::State;
use fasti_state::calendars::documents::edit_of;
use fasti_state::rules::history;

/// Returns the latest edits that the item had, sorted by hash. The result is empty if there is no common version.
pub(super) fn heads(state: State<'_>, import: &ImportEdit, observed: &Observation) -> Vec<Index> {
    let Some((before, recorded)) = &import.before else { return Vec::new() };
    let graph = state.log.graph();
    let mut seen = Vec::from_iter(recorded.iter().filter_map(|hash| graph.index(hash)));
    if observed.calendar.is_none() || *recorded == history::heads(state, &import.uid) {
        return seen;
    }

    let mut edits = history::edits(state, &import.uid);
    let sealed = observed.sealed_heads.iter().filter_map(|head| graph.index_by_prefix(head));
    seen.extend(sealed.filter(|at| edits.contains(at)));

    edits.retain(|at| !graph.is_ancestor(*at, &seen));
    edits.sort_unstable();
    if let Ok(item) = event::flatten(before) {
        seen.extend(imported_elsewhere(state.log, &edits, &item));
    }

    // An entry's index is higher than its ancestors', so descendants come first here.
    seen.sort_unstable();
    let mut heads = Vec::new();
    for at in seen.into_iter().rev() {
        if !graph.is_ancestor(at, &heads) {
            heads.push(at);
        }
    }
    heads.sort_by_key(|at| graph.node(*at).hash);
    heads
}

/// Returns those of `edits` that another office imported and that `item` already has. An import counts only if the item
/// matches the combined result of `edits` up to it. `edits` must have ancestors first.
fn imported_elsewhere(log: &Replica, edits: &[Index], item: &Flat) -> Vec<Index> {
    let mut imports = Vec::new();
    // The fields in which the item differs from the edits so far.
    let mut differing = BTreeSet::new();
    for &at in edits {
        let Some(edit) = edit_of(log.graph(), at) else { break };
        for (path, leaf) in edit.fields {
            if is_bookkeeping(&path) || item.get(&path) == leaf.as_ref() {
                differing.remove(&path);
            } else {
                differing.insert(path);
            }
        }
        let is_import = log.person_of(at).is_some_and(|name| name.starts_with(SYSTEM_PREFIX));
        if differing.is_empty() && is_import && log.origin_of(at) != log.origin() {
            imports.push(at);
        }
    }
    imports
}

fn is_bookkeeping(path: &str) -> bool {
    event::is_kept(path) || path.starts_with(UNVERIFIED) || matches!(path, "updated" | "sequence")
}
