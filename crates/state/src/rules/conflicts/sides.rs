//! Lists the values that a user can choose from when one field of an event has a conflict.
//!
//! Each value is a side. A `Side` is a pair: the log index of the edit that the value is attributed to, and the value, which is
//! `None` if that edit removed the field. Sides arise in three ways:
//!
//! - Concurrent edits. Denver and Boston each change the title before receiving the other's edit. Both values are live.
//! - An overwrite mark. An external system's write-back replaces a value that it had not seen. The mark on that edit keeps the
//!   replaced value on the list.
//! - An undecided mark. An edit of a conflicting text changes only another passage, so it decides nothing. The mark names the two
//!   edits that began the conflict, and the edit stores the other text as its rival.
//!
//! `documents::edits` finds the first two kinds, and `documents::undecided` the third. `docs/protocol.md` specifies both
//! marks.

use std::collections::BTreeMap;

use fasti_base::actor::is_user_name;
use fasti_replication::log::graph::Index;
use fasti_replication::statement::annotation::Annotation;

use super::nested;
use crate::State;
use crate::calendars::documents::edits::Edits;
pub use crate::calendars::documents::edits::Side;
use crate::calendars::documents::undecided;
use crate::rules::adoption::Scope;

/// A field's current sides, starting with the one that the event shows. Reads the event's history.
pub fn of(scope: Scope<'_>, uid: &str, path: &str) -> Vec<Side> {
    // A plain value that conflicts with an object is stored under other paths than the object, so it has its own rules.
    if let Some(found) = nested::listed(scope, uid, path) {
        return found.sides(scope, uid);
    }

    let calendars = scope.state.calendars;
    let graph = scope.state.log.graph();
    let documents = calendars.documents();
    // A *variant* is a live value plus those changes from the other live values that do not clash with it. The document
    // lists the winner last.
    let live = documents.variants(graph, uid, path).into_iter().rev();
    let live = live.filter_map(|value| Some((graph.index_by_prefix(&value.by)?, Some(value.leaf))));
    let mut sides = with_replaced(scope, &documents.edits(graph, uid), path, live.collect());

    // If the merged event lacks the field, it shows the removal, so removals move to the front.
    let has_removal = sides.iter().any(|(_, leaf)| leaf.is_none());
    if has_removal && !calendars.shared_fields(graph, uid).contains_key(path) {
        sides.sort_by_key(|(_, leaf)| leaf.is_some());
    }
    sides
}

/// The sides that an edit with these parents replaces: those among the parents and their ancestors. Ignores
/// `scope.includes`.
pub fn under(scope: Scope<'_>, uid: &str, path: &str, parents: &[Index]) -> Vec<Side> {
    let graph = scope.state.log.graph();
    let known = scope
        .state
        .calendars
        .documents()
        .edits(graph, uid)
        .only(move |at| graph.is_ancestor(at, parents));
    with_replaced(scope, &known, path, known.variants(path))
}

/// A field's sides, counting only the entries that `scope.includes` accepts.
pub fn within(scope: Scope<'_>, uid: &str, path: &str) -> Vec<Side> {
    let edits =
        scope.state.calendars.documents().edits(scope.state.log.graph(), uid).only(scope.includes);
    with_replaced(scope, &edits, path, edits.variants(path))
}

/// The edits that wrote a field's live values. Unlike the sides, these include no removal and no replaced value.
pub fn writers(scope: Scope<'_>, uid: &str, path: &str) -> Vec<Index> {
    let State { log, calendars } = scope.state;
    let values = calendars.documents().values(log.graph(), uid, path);
    values.iter().filter_map(|value| log.graph().index_by_prefix(&value.by)).collect()
}

/// Takes the live values as `sides`, and appends the removals, overwritten values and rivals that await a decision.
fn with_replaced(
    scope: Scope<'_>,
    edits: &Edits<'_>,
    path: &str,
    mut sides: Vec<Side>,
) -> Vec<Side> {
    // Newest first. This list can repeat live values, such as that of the write-back itself.
    let mut others = edits.overwritten().remove(path).unwrap_or_default();
    if others.len() > 2 {
        drop_intermediate(scope, edits, path, &mut others);
    }
    others.retain(|(other, _)| sides.iter().all(|(at, _)| at != other));

    // A write-back that was merged with the value that it replaced stores the merge's other result as its rival, in which
    // the replaced value wins the passages that clash. Users are offered that result instead of the newest replaced value
    // and those concurrent with it. The rival of an edit with an undecided mark is left to `undecided::complete`.
    let stated = |(at, _): &Side| {
        let rival = Annotation::read(edits.rules.graph, *at).fields.remove(path)?.rival;
        rival.filter(|_| undecided::origins::<2>(edits, *at, path).is_none())
    };
    if let Some(&(replaced, _)) = others.first()
        && let Some(rival) = sides.iter().find_map(stated)
    {
        others.retain(|(other, _)| {
            *other != replaced && !edits.rules.are_concurrent(*other, replaced)
        });
        others.insert(0, (replaced, Some(rival)));
    }

    sides.extend(others);
    undecided::complete(edits, path, sides)
}

/// Removes from `listed` each value with an overwrite mark that its user has since replaced with a later one.
///
/// A user who types into a conflicting title writes such a value with every few keys: "B", "Bud", "Budget".
/// `Edits::overwritten` returns only a limited number of the newest values, so these would push the other side off the
/// list. This function therefore reads all open writes, and adds back those that the limit cut off.
fn drop_intermediate(scope: Scope<'_>, edits: &Edits<'_>, path: &str, listed: &mut Vec<Side>) {
    let mut writes = edits.open_writes().remove(path).unwrap_or_default();
    writes.sort_by_cached_key(|(at, _)| scope.rank(*at));

    // The loop runs from newest to oldest, so the first edit that it finds for a user is their last. Each edit by a system
    // or a token counts as its own last edit, and so is never dropped.
    let mut last_by_user = BTreeMap::new();
    let mut remaining = listed.clone();
    for (at, leaf) in writes.into_iter().rev() {
        let user = scope.state.log.person_of(at).filter(|name| is_user_name(name));
        let last = match user {
            Some(name) => *last_by_user.entry((scope.state.log.origin_of(at), name)).or_insert(at),
            None => at,
        };
        let is_marked = edits.has_overwrite_mark(at, path);
        if is_marked && last != at && scope.precedes(at, last) {
            remaining.retain(|(other, _)| *other != at);
        } else if remaining.iter().all(|(other, _)| *other != at) {
            remaining.push((at, leaf));
        }
    }

    // Keep the original list unless at least two different values remain to choose from.
    if remaining.windows(2).any(|pair| pair[0].1 != pair[1].1) {
        *listed = remaining;
    }
}
