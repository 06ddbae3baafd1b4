//! Decides whether an approval answers a single request.
//!
//! An approver who sends no ETag may have read the policy some time ago. If only one request awaits a decision, that is the one
//! that they read. A *request* is a proposal with the edits before it, or a write that has no proposal.
//!
//! | Since the last approval or rejection | One request? |
//! |---|---|
//! | Dana sets the budget to 100 | Yes |
//! | She saves two drafts, and then proposes the policy | Yes |
//! | She sets it to 100, and then to 999 | No |
//! | She proposes 100, and then sets or proposes 999 | No |

use std::collections::BTreeSet;

use fasti_events::responses::is_response;
use fasti_policy::selection::{covers, key_of};
use fasti_replication::log::graph::Index;

use super::adoption::{approvals_in, rejections_in};
use super::record::{PolicyRecord, pending};

/// Whether an approval of the working copy, or of `only` the pending changes with these names, answers a single request.
///
/// Each name asks for a change, so each may answer a request of its own.
pub fn is_single(record: &PolicyRecord<'_>, only: Option<&[String]>) -> bool {
    let unreviewed = unreviewed_edits(record);
    let Some(names) = only else { return is_one_request(record, &unreviewed) };

    // A first approval also signs the published terms.
    let mut published = unreviewed;
    published.retain(|edit| !record.lifecycle.needs_approval(*edit));

    is_one_request(record, &published)
        && names.iter().all(|name| is_one_request(record, &edits_of(record, name)))
}

fn is_one_request(record: &PolicyRecord<'_>, edits: &BTreeSet<Index>) -> bool {
    let Some(&first) = edits.first() else { return true };
    let graph = record.scope.state.log.graph();
    if edits.iter().all(|edit| graph.is_same_transaction(first, *edit)) {
        return true;
    }

    let proposals = pending::first_proposals(record, edits);
    let has_all_edits =
        |proposal: &Index| edits.iter().all(|edit| record.scope.precedes(*edit, *proposal));
    !proposals.is_empty() && proposals.iter().all(has_all_edits)
}

/// The edits of terms that no approval or rejection has dealt with, including those that took effect at once.
fn unreviewed_edits(record: &PolicyRecord<'_>) -> BTreeSet<Index> {
    let PolicyRecord { scope, uid, statements, .. } = record;
    let pending = record.pending();
    let decisions: Vec<Index> = approvals_in(statements).chain(rejections_in(statements)).collect();

    let is_term = |path: &str| key_of(path).is_some() && !is_response(path);
    let edits = scope.edits_after(uid, &decisions, |edit| edit.paths().any(is_term));
    edits
        .into_iter()
        .filter(|edit| !pending.discarded.contains(edit))
        .filter(|edit| !scope.has_no_author(uid, *edit))
        .chain(pending.left_over.iter().copied())
        .collect()
}

/// The edits that wrote the pending changes with a name. An amendment's day names all of its changes.
fn edits_of(record: &PolicyRecord<'_>, name: &str) -> BTreeSet<Index> {
    let named = record.pending().changes.iter().filter(|change| covers(name, &change.name));
    named.flat_map(|change| &change.edits - &change.carried).collect()
}
