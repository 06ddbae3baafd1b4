//! Finds a policy's discarded edits and proposals.
//!
//! The approved budget is 100. Dana edits it to 120, and Ben sets it back to 100. Ben's edit is a *discard*. Neither edit awaits a
//! decision, and neither user is an author of the next change. That matters because authors may not approve their own change.
//!
//! *Rank* orders entries with ancestors first, in the same way on every node.
//!
//! The log does not mark a discard, so it is recognized by its result: the edits up to it merge to the adopted content again.

use std::collections::BTreeSet;

use fasti_base::error::Object;
use fasti_events::event::{self, Flat, Leaf};
use fasti_events::responses;
use fasti_events::status::Status;
use fasti_model::decisions::StatementKind;
use fasti_model::report_rules::Ignoring;
use fasti_policy::{amendments, marks, selection, text};
use fasti_replication::bodies::approval::content;
use fasti_replication::log::graph::Index;

use super::PolicyRecord;
use crate::approvals::is_same_substance;
use crate::calendars::documents::edit_of;
use crate::calendars::documents::footprints::Footprint;
use crate::rules::adoption::{Scope, approvals_in};
use crate::rules::history;

/// The limit on the possible discards that are examined. Beyond it, users remain authors.
const CANDIDATES_MAX: usize = 16;

/// The discarded edits and those that discarded them, apart from the ancestors of the decisions in `reviews`.
pub(super) fn edits(record: &PolicyRecord<'_>, reviews: &[Index]) -> BTreeSet<Index> {
    let scope = record.scope;
    let uid = &record.uid;
    let Some(adopted) = record.version_to_restore() else { return BTreeSet::new() };

    let published = BTreeSet::from_iter(record.published_edits());
    let is_reviewed = |at: Index| scope.state.log.graph().is_ancestor(at, reviews);
    let is_pending = |at: &Index| !published.contains(at) && !is_reviewed(*at);

    // Every pending edit up to the last discard is discarded.
    let unreviewed = scope.late_edits(uid, |at| !is_reviewed(at));
    let Some(first_pending) = unreviewed.into_iter().find(is_pending) else {
        return BTreeSet::new();
    };
    let Some(discard) = last_discard(scope, uid, adopted, first_pending) else {
        return BTreeSet::new();
    };
    let up_to_discard = scope.early_edits(uid, |at| scope.rank(at) <= scope.rank(discard));
    let mut discarded = BTreeSet::from_iter(up_to_discard.iter().copied().filter(is_pending));

    // Without an approved version, a discard is itself a published edit. It follows a pending one, and changes no published term.
    let published_newest_first =
        up_to_discard.iter().rev().copied().filter(|at| published.contains(at));
    let candidates = published_newest_first
        .filter(|edit| previous_edit(scope, &up_to_discard, *edit).is_some_and(is_pending));
    for edit in candidates.take(CANDIDATES_MAX) {
        if changes_nothing(record, &published, edit) {
            discarded.insert(edit);
        }
    }
    discarded
}

/// The discarded edits of each part that has a discarded value again, each with that part's key, such as `budget`.
///
/// If Ben discards Ana's limit of $60 and then undoes that, she is its author again, and may not approve it.
pub(crate) fn returned(record: &PolicyRecord<'_>) -> Vec<(Index, String)> {
    let discarded = &record.pending().discarded;
    let Some(adopted) = record.version_to_restore() else { return Vec::new() };
    if discarded.is_empty() {
        return Vec::new();
    }
    let adopted = Values::of(adopted);
    let working = Values::of(record.working().event.object());

    let mut writes = Vec::new();
    let mut returned_keys = BTreeSet::new();
    for &at in discarded {
        let Some(edit) = edit_of(record.scope.state.log.graph(), at) else { continue };
        for (path, leaf) in edit.fields {
            // Writing the adopted value, as a discard does, is no change.
            if adopted.has(&path, leaf.as_ref()) {
                continue;
            }
            let Some(key) = selection::key_of(&path) else { continue };

            if working.has(&path, leaf.as_ref()) {
                returned_keys.insert(key.clone());
            }
            writes.push((at, key));
        }
    }

    writes.retain(|(_, key)| returned_keys.contains(key));
    writes
}

/// The undecided proposals of a change that is no longer pending.
///
/// If another change is pending, pass the result of [`edits`] as `discarded`. Only the proposals of those edits have then ended.
/// With `None`, no change is pending, so any proposal may have ended.
pub(super) fn proposals(
    record: &PolicyRecord<'_>,
    discarded: Option<&BTreeSet<Index>>,
) -> BTreeSet<Index> {
    if record.version_to_restore().is_none() {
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

/// Whether a cancellation has discarded all work on a draft, or on a policy that an approver rejected or revoked.
///
/// It discards only the edits that precede it. If Ben cancels a draft and Dana then edits it, her edit is pending.
pub(super) fn is_all_canceled(record: &PolicyRecord<'_>) -> bool {
    if !Status::has_cancellation(record.working().event.object()) {
        return false;
    }

    let writes_status = |edit: &Footprint| Status::FIELDS.iter().any(|field| edit.writes(field));
    let status_edits = record.scope.edits_matching(&record.uid, writes_status);
    let later_edits =
        record.scope.edits_after(&record.uid, &status_edits, |edit| edit.paths().any(is_term));
    later_edits.is_empty()
}

/// Whether a published edit left the published terms as they were.
fn changes_nothing(record: &PolicyRecord<'_>, published: &BTreeSet<Index>, edit: Index) -> bool {
    let is_known = |at: Index| published.contains(&at) && record.scope.precedes(at, edit);
    let before = content_at(record.scope, &record.uid, |at| at != edit && is_known(at));
    let after = content_at(record.scope, &record.uid, is_known);
    is_same_version(&before, &after)
}

/// The last of `edits` that is an ancestor of `edit`.
fn previous_edit<'e>(scope: Scope<'_>, edits: &'e [Index], edit: Index) -> Option<&'e Index> {
    edits.iter().rfind(|at| **at != edit && scope.precedes(**at, edit))
}

fn last_edit_before(record: &PolicyRecord<'_>, entry: Index) -> Option<Index> {
    record.scope.edits(&record.uid).into_iter().rfind(|edit| record.scope.precedes(*edit, entry))
}

/// Whether a proposal was for a change, and the working copy no longer has its content.
fn proposed_lost_change(record: &PolicyRecord<'_>, proposal: Index) -> bool {
    let scope = record.scope;
    let StatementKind::Proposed(quoted) = &record.statements.accepted[&proposal].kind else {
        return false;
    };
    let proposed = quoted.object(scope.state.log.graph());
    if is_same_version(&proposed, record.working().event.object()) {
        return false;
    }

    // Only a proposal that follows an approval is for a change to the approved version.
    if record.lifecycle.was_approved() {
        return approvals_in(&record.statements).any(|at| scope.precedes(at, proposal));
    }

    // A request to approve the published terms is no change, so it outlasts edits of them.
    let was_published = |at| !record.lifecycle.holds_back(at) && scope.precedes(at, proposal);
    !is_same_version(&content_at(scope, &record.uid, was_published), &proposed)
}

/// The last edit by rank, from `first` on, up to which the edits merge to the adopted content.
fn last_discard(scope: Scope<'_>, uid: &str, adopted: &Object, first: Index) -> Option<Index> {
    let values = Values { text: text::of(adopted), fields: event::flatten(adopted).ok()? };
    let edits = scope.late_edits(uid, |at| scope.rank(at) >= scope.rank(first));

    let newest_first = edits.iter().enumerate().rev();
    let candidates = newest_first.filter(|(_, edit)| may_restore(scope, **edit, &values));
    for (position, &edit) in candidates.take(CANDIDATES_MAX) {
        let later = &edits[position + 1..];
        if !is_proposed_again(scope, edit, later) && restores(scope, uid, adopted, edit, later) {
            return Some(edit);
        }
    }
    None
}

/// Whether the pending values that an edit replaces return with the second edit of its transaction.
///
/// Bo adds a document at once, while Ana's is pending. His first edit leaves only the adopted list, but Ana must remain an author.
fn is_proposed_again(scope: Scope<'_>, edit: Index, later: &[Index]) -> bool {
    let graph = scope.state.log.graph();
    later.iter().any(|next| {
        let follows_at_once =
            graph.node(*next).parents.contains(&edit) && graph.is_same_transaction(edit, *next);
        follows_at_once && scope.is_carried(*next)
    })
}

/// Whether an edit writes no term that the adopted version lacks. This spares most edits a merge of the history.
fn may_restore(scope: Scope<'_>, edit: Index, adopted: &Values<'_>) -> bool {
    let Some(edit) = edit_of(scope.state.log.graph(), edit) else { return false };
    let mut terms = edit.fields.iter().filter(|(path, leaf)| leaf.is_some() && is_term(path));
    terms.all(|(path, leaf)| adopted.has(path, leaf.as_ref()))
}

/// Whether a field is part of what the policy says, and not merge bookkeeping or a guest's response.
fn is_term(path: &str) -> bool {
    amendments::is_substantive(path) && !marks::is_mark(path) && !responses::is_response(path)
}

/// Whether the edits up to `last` merge to the adopted content, and leave nothing behind for the `later` edits to revive.
fn restores(scope: Scope<'_>, uid: &str, adopted: &Object, last: Index, later: &[Index]) -> bool {
    let includes = |at: Index| scope.counts(at) && scope.rank(at) <= scope.rank(last);
    if !is_same_version(&content_at(scope, uid, includes), adopted) {
        return false;
    }

    // Boston discards a paragraph while Denver edits the text. Denver's edit still has the paragraph.
    for &later_edit in later {
        let unknown_to_its_office = scope.late_edits(uid, |at| !scope.precedes(at, later_edit));
        if unknown_to_its_office.into_iter().any(includes) {
            return false;
        }
    }

    // The losing value of an open conflict may also still have the discarded change.
    let contested = history::contested_at(scope.state, uid, includes);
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

/// The content that some of a policy's edits merge to.
fn content_at(scope: Scope<'_>, uid: &str, includes: impl Fn(Index) -> bool) -> Object {
    let fields = history::fields_at(scope.state, uid, includes);
    event::unflatten(&fields.unwrap_or_default())
}

fn is_same_version(one: &Object, other: &Object) -> bool {
    is_same_substance(&content(one), &content(other), Ignoring::ResponsesAndForm)
}
