//! Rebuilds an event's fields from only some of its edits, to get the version that one side of a conflict has.

use fasti_events::event::Flat;
use fasti_replication::log::graph::Index;
use fasti_replication::replica::Replica;

use crate::state::CalendarState;
use crate::state::rules::history;

/// The event without the edits that are concurrent with this one.
pub(super) fn side(log: &Replica, calendars: &CalendarState, uid: &str, head: Index) -> Flat {
    flat(log, calendars, uid, |at| !log.is_concurrent(at, &[head]))
}

/// The event as the author of an edit left it.
pub(super) fn after(log: &Replica, calendars: &CalendarState, uid: &str, edit: Index) -> Flat {
    flat(log, calendars, uid, |at| log.graph().is_ancestor(at, &[edit]))
}

fn flat(log: &Replica, calendars: &CalendarState, uid: &str, has: impl Fn(Index) -> bool) -> Flat {
    let values = history::values_at(log, calendars, uid, has).unwrap_or_default();
    values.into_iter().map(|(path, value)| (path, value.leaf)).collect()
}
