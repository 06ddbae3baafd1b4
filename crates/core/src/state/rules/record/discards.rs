//! Finds a policy's discarded edits and proposals. They await no decision, and make no one an author until they return.
//!
//! A discard is an ordinary edit, so it is recognized by its result: the working copy equals the adopted content again.

use std::collections::BTreeSet;

use fasti_base::error::Object;
use fasti_events::event::{self, Flat, Leaf};
use fasti_events::responses;
use fasti_policy::{amendments, marks, selection, text};
use fasti_replication::log::graph::Index;

use super::PolicyRecord;
use crate::state::approvals::{Ignoring, What, content, is_same_substance};
use crate::state::calendars::documents::edit_of;
use crate::state::rules::adoption::{Basis, Scope, approvals_in};
use crate::state::rules::history;

/// The limit on the possible discards that are examined. Beyond it, users remain authors.
const CANDIDATES_MAX: usize = 16;

/// The discarded edits and those that discarded them, apart from the ancestors of `reviews`.
pub(super) fn edits(record: &PolicyRecord<'_>, reviews: &[Index]) -> BTreeSet<Index> {
    let (scope, uid) = (record.scope, &record.uid);
    let Some(adopted) = record.protected() else { return BTreeSet::new() };
    let all = scope.edits(uid);
    let published = BTreeSet::from_iter(record.published_edits());
    let is_pending =
        |at: &Index| !published.contains(at) && !scope.log.graph().is_ancestor(*at, reviews);
    let first = all.iter().position(is_pending);
    let Some(last) = first.and_then(|first| last_return(scope, uid, adopted, &all, first)) else {
        return BTreeSet::new();
    };
    let earlier = &all[..=last];

    // Without an approved version, the discard is itself a published edit, which changes no published term.
    let follows_pending = |edit: &Index| {
        let previous = earlier.iter().rfind(|at| *at != edit && scope.precedes(**at, *edit));
        previous.is_some_and(is_pending)
    };
    let changes_nothing = |edit: &Index| {
        let is_known = |at: Index| published.contains(&at) && scope.precedes(at, *edit);
        let before = content_at(scope, uid, |at| at != *edit && is_known(at));
        is_same(&before, &content_at(scope, uid, is_known))
    };
    let discards = earlier.iter().rev().copied().filter(|at| published.contains(at));
    let discards = discards.filter(follows_pending).take(CANDIDATES_MAX).filter(changes_nothing);
    earlier.iter().copied().filter(is_pending).chain(discards).collect()
}

/// The discarded edits of each part that has a discarded value again, as after an undo, with that part's key.
pub(crate) fn returned(record: &PolicyRecord<'_>) -> Vec<(Index, String)> {
    let discarded = &record.pending().discarded;
    let Some(adopted) = record.protected().filter(|_| !discarded.is_empty()) else {
        return Vec::new();
    };
    let [adopted, working] = [adopted, record.working().event.object()]
        .map(|object| (object, event::flatten(object).unwrap_or_default()));
    let has = |(object, fields): &(&Object, Flat), path: &String, leaf: &Option<Leaf>| {
        fields.get(path) == leaf.as_ref()
            || matches!(leaf, Some(Leaf::Text(written)) if text::of(object) == Some(written.as_str()))
    };
    let (mut writes, mut keys) = (Vec::new(), BTreeSet::new());
    for at in discarded {
        let fields =
            edit_of(record.scope.log.graph(), *at).into_iter().flat_map(|edit| edit.fields);
        for (path, leaf) in fields.filter(|(path, leaf)| !has(&adopted, path, leaf)) {
            let Some(key) = selection::key_of(&path) else { continue };
            if has(&working, &path, &leaf) {
                keys.insert(key.clone());
            }
            writes.push((*at, key));
        }
    }
    writes.retain(|(_, key)| keys.contains(key));
    writes
}

/// The undecided proposals of a change that is no longer pending.
///
/// `discarded` is the result of [`edits`] if another change is pending.
pub(super) fn proposals(
    record: &PolicyRecord<'_>,
    discarded: Option<&BTreeSet<Index>>,
) -> BTreeSet<Index> {
    let (scope, uid, policy) = (record.scope, &record.uid, &*record.statements);
    if record.protected().is_none() {
        return BTreeSet::new();
    }
    let has_ended = |proposal: Index| {
        discarded.is_none_or(|discarded| {
            let last = scope.edits(uid).into_iter().rfind(|at| scope.precedes(*at, proposal));
            last.is_some_and(|at| discarded.contains(&at))
        })
    };
    // A request to approve the published terms outlasts edits of them.
    let was_change = |proposal: Index, proposed: &Object| {
        if record.basis == Basis::Approved {
            return approvals_in(policy).any(|at| scope.precedes(at, proposal));
        }
        let was_adopted = |at| !record.awaiting.contains(&at) && scope.precedes(at, proposal);
        !is_same(&content_at(scope, uid, was_adopted), proposed)
    };
    let is_discarded = |at: &Index| match &policy.said[at].what {
        What::Proposed(quoted) if has_ended(*at) => {
            let proposed = quoted.object(scope.log.graph());
            !is_same(&proposed, record.working().event.object()) && was_change(*at, &proposed)
        }
        _ => false,
    };
    policy.proposals.iter().copied().filter(is_discarded).collect()
}

/// The last position, from `first` on, up to which the edits merge to the adopted content.
fn last_return(
    scope: Scope<'_>,
    uid: &str,
    adopted: &Object,
    edits: &[Index],
    first: usize,
) -> Option<usize> {
    let fields = event::flatten(adopted).ok()?;
    let differs = |(path, leaf): &(String, Option<Leaf>)| match leaf {
        Some(Leaf::Text(written)) if text::of(adopted) == Some(written.as_str()) => false,
        Some(leaf) => {
            fields.get(path) != Some(leaf)
                && amendments::is_substantive(path)
                && !marks::is_mark(path)
                && !responses::is_response(path)
        }
        None => false,
    };
    // This spares most edits a merge of the history.
    let may_restore = |last: &usize| {
        edit_of(scope.log.graph(), edits[*last])
            .is_some_and(|edit| !edit.fields.iter().any(differs))
    };
    (first..edits.len()).rev().filter(may_restore).take(CANDIDATES_MAX).find(|last| {
        let (earlier, later) = edits.split_at(last + 1);
        let includes = |at: Index| earlier.contains(&at);
        let is_settled =
            |path: &String| !amendments::is_substantive(path) || marks::is_bookkeeping(path);
        // A concurrent edit or an open conflict can bring discarded content back.
        is_same(&content_at(scope, uid, includes), adopted)
            && later.iter().all(|new| earlier.iter().all(|old| scope.precedes(*old, *new)))
            && history::contested_at(scope.log, scope.calendars, uid, includes)
                .iter()
                .all(is_settled)
    })
}

fn content_at(scope: Scope<'_>, uid: &str, includes: impl Fn(Index) -> bool) -> Object {
    event::unflatten(
        &history::fields_at(scope.log, scope.calendars, uid, includes).unwrap_or_default(),
    )
}

fn is_same(one: &Object, other: &Object) -> bool {
    is_same_substance(&content(one), &content(other), Ignoring::ResponsesAndForm)
}
