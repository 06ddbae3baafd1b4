//! The competing values of one field.

use std::collections::BTreeMap;

use fasti_base::actor::is_user_name;
use fasti_replication::log::graph::Index;
use fasti_replication::statement::annotation::Annotation;

use super::nested;
use crate::state::calendars::documents::edits::Edits;
pub(crate) use crate::state::calendars::documents::edits::Side;
use crate::state::calendars::documents::undecided;
use crate::state::rules::adoption::Scope;

/// A field's current values, starting with the one that shows. Reads the event's history.
pub(crate) fn of(scope: Scope<'_>, uid: &str, path: &str) -> Vec<Side> {
    if let Some(found) = nested::listed(scope, uid, path) {
        return found.sides(scope, uid);
    }

    let calendars = scope.calendars;
    let graph = scope.log.graph();
    let documents = calendars.documents();
    let live = documents.variants(graph, uid, path).into_iter().rev();
    let live = live.filter_map(|value| Some((graph.index_by_prefix(&value.by)?, Some(value.leaf))));
    let mut sides = with_replaced(scope, &documents.edits(graph, uid), path, live.collect());

    let has_removal = sides.iter().any(|(_, leaf)| leaf.is_none());
    if has_removal && !calendars.shared_fields(graph, uid).contains_key(path) {
        sides.sort_by_key(|(_, leaf)| leaf.is_some());
    }
    sides
}

/// The values that an edit with these parents replaces.
pub(crate) fn under(scope: Scope<'_>, uid: &str, path: &str, parents: &[Index]) -> Vec<Side> {
    let graph = scope.log.graph();
    let known = scope
        .calendars
        .documents()
        .edits(graph, uid)
        .only(move |at| graph.is_ancestor(at, parents));
    with_replaced(scope, &known, path, known.variants(path))
}

/// A field's values among the entries in a scope.
pub(crate) fn within(scope: Scope<'_>, uid: &str, path: &str) -> Vec<Side> {
    let edits = scope.calendars.documents().edits(scope.log.graph(), uid).only(scope.includes);
    with_replaced(scope, &edits, path, edits.variants(path))
}

/// The sides that no later one of the same author follows.
pub(super) fn latest_by_author(
    Scope { log, calendars, .. }: Scope<'_>,
    uid: &str,
    path: &str,
    sides: &[Side],
) -> Vec<Side> {
    let edits = calendars.documents().edits(log.graph(), uid);
    let author = |at: Index| {
        let origin = undecided::origins::<2>(&edits, at, path).map_or(at, |[shown, _]| shown);
        (log.origin_of(origin), log.person_of(origin))
    };
    let follows = |new: Index, old: Index| {
        new != old && log.graph().is_ancestor(old, &[new]) && author(new) == author(old)
    };
    let is_latest = |old: Index| !sides.iter().any(|(new, _)| follows(*new, old));
    sides.iter().filter(|(at, _)| is_latest(*at)).cloned().collect()
}

/// The edits whose values of a field no later edit has replaced.
pub(crate) fn writers(
    Scope { log, calendars, .. }: Scope<'_>,
    uid: &str,
    path: &str,
) -> Vec<Index> {
    let values = calendars.documents().values(log.graph(), uid, path);
    values.iter().filter_map(|value| log.graph().index_by_prefix(&value.by)).collect()
}

/// Adds the removals and the replaced values that await a decision.
fn with_replaced(
    scope: Scope<'_>,
    edits: &Edits<'_>,
    path: &str,
    mut sides: Vec<Side>,
) -> Vec<Side> {
    let mut others = edits.overwritten().remove(path).unwrap_or_default();
    if others.len() > 2 {
        drop_intermediate(scope, edits, path, &mut others);
    }
    others.retain(|(other, _)| sides.iter().all(|(at, _)| at != other));

    // A write-back that merged states what the value that it replaced has become.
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

/// Leaves each user's last marked value. Someone who types into a conflicting title writes one with every few keys, which
/// would otherwise push the other side off the list.
fn drop_intermediate(scope: Scope<'_>, edits: &Edits<'_>, path: &str, listed: &mut Vec<Side>) {
    let mut writes = edits.open_writes().remove(path).unwrap_or_default();
    writes.sort_by_cached_key(|(at, _)| scope.rank(*at));

    let mut last_by_user = BTreeMap::new();
    let mut remaining = listed.clone();
    for (at, leaf) in writes.into_iter().rev() {
        let user = scope.log.person_of(at).filter(|name| is_user_name(name));
        let last = match user {
            Some(name) => *last_by_user.entry((scope.log.origin_of(at), name)).or_insert(at),
            None => at,
        };
        let is_marked = edits.has_overwrite_mark(at, path);
        if is_marked && last != at && scope.precedes(at, last) {
            remaining.retain(|(other, _)| *other != at);
        } else if remaining.iter().all(|(other, _)| *other != at) {
            remaining.push((at, leaf));
        }
    }

    if remaining.windows(2).any(|pair| pair[0].1 != pair[1].1) {
        *listed = remaining;
    }
}
