//! Rebuilds an event's fields from only some of its edits, to get the version that one side of a conflict has.

use fasti_events::event::Flat;
use fasti_replication::log::graph::Index;

use crate::State;
use crate::rules::history;

/// The event without the edits that are concurrent with this one.
pub(super) fn side(state: State<'_>, uid: &str, head: Index) -> Flat {
    flat(state, uid, |at| !state.log.is_concurrent(at, &[head]))
}

/// The event as the author of an edit left it.
pub(super) fn after(state: State<'_>, uid: &str, edit: Index) -> Flat {
    flat(state, uid, |at| state.log.graph().is_ancestor(at, &[edit]))
}

fn flat(state: State<'_>, uid: &str, has: impl Fn(Index) -> bool) -> Flat {
    let values = history::values_at(state, uid, has).unwrap_or_default();
    values.into_iter().map(|(path, value)| (path, value.leaf)).collect()
}
