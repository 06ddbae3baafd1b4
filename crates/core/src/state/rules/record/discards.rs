//! Finds a policy's discarded edits and proposals. They await no decision. Their users do not count as authors of a pending
//! change, unless a discarded value *returns* to the working copy.
//!
//! A discard is an ordinary edit, so it is recognized by its result: the working copy equals the adopted content again.
//!
//! Authors matter because of the *four-eyes rule*, which keeps them from approving their own change. *Rank* orders entries
//! with ancestors first, in the same way on every node.

use std::collections::BTreeSet;

use fasti_base::error::Object;
use fasti_events::event::{self, Flat, Leaf};
use fasti_events::responses;
use fasti_policy::{amendments, marks, selection, text};
use fasti_replication::log::graph::Index;

use super::PolicyRecord;
use crate::state::approvals::{Ignoring, What, content, is_same_substance};
use crate::state::calendars::documents::edit_of;
use crate::state::rules::adoption::{Scope, approvals_in};
use crate::state::rules::history;

/// The limit on the possible discards that are examined. Beyond it, users remain authors.
const CANDIDATES_MAX: usize = 16;

/// The discarded edits and those that discarded them, apart from the ancestors of `reviews`.
pub(super) fn edits(record: &PolicyRecord<'_>, reviews: &[Index]) -> BTreeSet<Index> {
    let scope = record.scope;
    let uid = &record.uid;
    let Some(adopted) = record.protected() else { return BTreeSet::new() };
    let published = BTreeSet::from_iter(record.published_edits());
    let is_pending =
        |at: &Index| !published.contains(at) && !scope.log.graph().is_ancestor(*at, reviews);

    let unreviewed = scope.late_edits(uid, |at| !scope.log.graph().is_ancestor(at, reviews));
    let Some(first) = unreviewed.into_iter().find(is_pending) else { return BTreeSet::new() };
    let Some(last) = last_return(scope, uid, adopted, first) else { return BTreeSet::new() };
    let earlier = scope.early_edits(uid, |at| scope.rank(at) <= scope.rank(last));

    // Without an approved version, the discard is itself a published edit, which changes no published term.
    let follows_pending = |edit: &Index| {
        let previous = earlier.iter().rfind(|at| *at != edit && scope.precedes(**at, *edit));
        previous.is_some_and(is_pending)
    };
    let discards = earlier.iter().rev().copied().filter(|at| published.contains(at));
    let discards = discards
        .filter(follows_pending)
        .take(CANDIDATES_MAX)
        .filter(|edit| changes_nothing(record, &published, *edit));

    earlier.iter().copied().filter(is_pending).chain(discards).collect()
}

/// Whether a published edit left the published terms as they were.
fn changes_nothing(record: &PolicyRecord<'_>, published: &BTreeSet<Index>, edit: Index) -> bool {
    let is_known = |at: Index| published.contains(&at) && record.scope.precedes(at, edit);
    let before = content_at(record.scope, &record.uid, |at| at != edit && is_known(at));
    let after = content_at(record.scope, &record.uid, is_known);
    is_same(&before, &after)
}

/// The discarded edits of each part that has a discarded value again, with that part's key.
///
/// If Ben discards Ana's limit of $60 and then undoes that, she is its author again, and four eyes bars her approval.
pub(crate) fn returned(record: &PolicyRecord<'_>) -> Vec<(Index, String)> {
    let discarded = &record.pending().discarded;
    let Some(adopted) = record.protected() else { return Vec::new() };
    if discarded.is_empty() {
        return Vec::new();
    }
    let adopted = Values::of(adopted);
    let working = Values::of(record.working().event.object());

    let mut writes = Vec::new();
    let mut returned_keys = BTreeSet::new();
    for at in discarded {
        let fields =
            edit_of(record.scope.log.graph(), *at).into_iter().flat_map(|edit| edit.fields);
        for (path, leaf) in fields.filter(|(path, leaf)| !adopted.has(path, leaf.as_ref())) {
            let Some(key) = selection::key_of(&path) else { continue };
            if working.has(&path, leaf.as_ref()) {
                returned_keys.insert(key.clone());
            }
            writes.push((*at, key));
        }
    }

    writes.retain(|(_, key)| returned_keys.contains(key));
    writes
}

/// The undecided proposals of a change that is no longer pending.
///
/// `discarded` is the result of [`edits`] if another change is pending.
pub(super) fn proposals(
    record: &PolicyRecord<'_>,
    discarded: Option<&BTreeSet<Index>>,
) -> BTreeSet<Index> {
    if record.protected().is_none() {
        return BTreeSet::new();
    }

    let mut ended = record.statements.proposals.clone();
    if let Some(discarded) = discarded {
        ended.retain(|proposal| {
            last_edit_before(record, *proposal).is_some_and(|edit| discarded.contains(&edit))
        });
    }
    ended.retain(|proposal| proposed_lost_change(record, *proposal));
    ended
}

fn last_edit_before(record: &PolicyRecord<'_>, entry: Index) -> Option<Index> {
    record.scope.edits(&record.uid).into_iter().rfind(|edit| record.scope.precedes(*edit, entry))
}

/// Whether a proposal was for a change, and the working copy no longer has its content.
fn proposed_lost_change(record: &PolicyRecord<'_>, proposal: Index) -> bool {
    let scope = record.scope;
    let What::Proposed(quoted) = &record.statements.said[&proposal].what else { return false };
    let proposed = quoted.object(scope.log.graph());
    if is_same(&proposed, record.working().event.object()) {
        return false;
    }
    if record.lifecycle.was_approved() {
        return approvals_in(&record.statements).any(|at| scope.precedes(at, proposal));
    }

    // A request to approve the published terms is no change, so it outlasts edits of them.
    let was_published = |at| !record.lifecycle.holds_back(at) && scope.precedes(at, proposal);
    !is_same(&content_at(scope, &record.uid, was_published), &proposed)
}

/// The last edit by rank, from `first` on, up to which the edits merge to the adopted content.
fn last_return(scope: Scope<'_>, uid: &str, adopted: &Object, first: Index) -> Option<Index> {
    let values = Values { text: text::of(adopted), fields: event::flatten(adopted).ok()? };
    let edits = scope.late_edits(uid, |at| scope.rank(at) >= scope.rank(first));
    let positions = (0..edits.len()).rev();
    let candidates = positions.filter(|last| may_restore(scope, edits[*last], &values));
    candidates
        .take(CANDIDATES_MAX)
        .find(|last| restores(scope, uid, adopted, edits[*last], &edits[last + 1..]))
        .map(|last| edits[last])
}

/// Whether an edit writes no term that the adopted version lacks. This spares most edits a merge of the history.
fn may_restore(scope: Scope<'_>, edit: Index, adopted: &Values<'_>) -> bool {
    let Some(edit) = edit_of(scope.log.graph(), edit) else { return false };
    let mut terms = edit.fields.iter().filter(|(path, leaf)| leaf.is_some() && is_term(path));
    terms.all(|(path, leaf)| adopted.has(path, leaf.as_ref()))
}

fn is_term(path: &str) -> bool {
    amendments::is_substantive(path) && !marks::is_mark(path) && !responses::is_response(path)
}

/// Whether the edits up to `last` merge to the adopted content, and leave nothing else behind.
fn restores(scope: Scope<'_>, uid: &str, adopted: &Object, last: Index, later: &[Index]) -> bool {
    let includes = |at: Index| scope.counts(at) && scope.rank(at) <= scope.rank(last);
    if !is_same(&content_at(scope, uid, includes), adopted) {
        return false;
    }

    // Boston discards a paragraph while Denver edits the text. Denver's edit still has the paragraph.
    let unseen_by = |new: &Index| scope.late_edits(uid, |at| !scope.precedes(at, *new));
    if later.iter().flat_map(unseen_by).any(includes) {
        return false;
    }

    // The losing value of an open conflict may also still have the discarded change.
    let contested = history::contested_at(scope.log, scope.calendars, uid, includes);
    contested.iter().all(|path| !amendments::is_substantive(path) || marks::is_bookkeeping(path))
}

/// A version's values, for comparison with those that an edit wrote.
struct Values<'a> {
    text: Option<&'a str>,
    fields: Flat,
}

impl<'a> Values<'a> {
    fn of(version: &'a Object) -> Self {
        Self { text: text::of(version), fields: event::flatten(version).unwrap_or_default() }
    }

    /// Whether the version has this value at the path. A `leaf` of `None` asks whether it lacks the field.
    fn has(&self, path: &str, leaf: Option<&Leaf>) -> bool {
        // A policy's text can be stored under two paths.
        let is_text =
            matches!(leaf, Some(Leaf::Text(written)) if self.text == Some(written.as_str()));
        is_text || self.fields.get(path) == leaf
    }
}

fn content_at(scope: Scope<'_>, uid: &str, includes: impl Fn(Index) -> bool) -> Object {
    event::unflatten(
        &history::fields_at(scope.log, scope.calendars, uid, includes).unwrap_or_default(),
    )
}

fn is_same(one: &Object, other: &Object) -> bool {
    is_same_substance(&content(one), &content(other), Ignoring::ResponsesAndForm)
}
