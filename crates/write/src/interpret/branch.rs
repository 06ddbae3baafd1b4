//! Places an edit that is concurrent with edits which its author had not seen, as from a synced calendar or an offline app.
//!
//! An entry in this node's main log descends from all earlier ones, and so would count as having seen them. Such an edit therefore
//! goes on a branch: it names its own parents, in a separate log. An `Incarnation` identifies one of an office's logs.

use fasti_base::ids::{EntryHash, Incarnation, LogId};
use fasti_replication::log::graph::Index;
use fasti_replication::replica::Branch;
use fasti_state::State;
use fasti_state::rules::history;

/// Returns the parents and the log for an edit that knows only the edits up to `seen`.
pub(crate) fn position(
    state: State<'_>,
    uid: &str,
    seen: &[Index],
    unused_log: Incarnation,
) -> Branch {
    let parents = required_ancestors(state, uid).into_iter().chain(seen.iter().copied());

    let mut parents: Vec<EntryHash> = parents.map(|at| state.log.graph().node(at).hash).collect();
    parents.sort();
    parents.dedup();

    Branch { parents, log: reusable_log(state, uid, seen).unwrap_or(unused_log) }
}

/// An edit is valid only as a descendant of this office's admission and of the event's erasures.
pub(crate) fn required_ancestors(state: State<'_>, uid: &str) -> Vec<Index> {
    let member = state.log.roster().member(&state.log.office());
    let admissions = member.into_iter().flat_map(|member| member.admissions());
    admissions.chain(history::erasures(state, uid)).collect()
}

/// Returns the log of this node's last branch, if the new edit can continue it. `None` if there is none, or if it descends
/// from an edit of this event that the author has not seen: the new edit would then count as having seen it too.
fn reusable_log(state: State<'_>, uid: &str, seen: &[Index]) -> Option<Incarnation> {
    let graph = state.log.graph();
    let incarnation = state.log.writer().aside?;
    let last = graph.last(&LogId { author: state.log.office(), incarnation })?;
    let tip = [graph.index(&last.hash)?];

    let is_unseen = |at: &Index| graph.is_ancestor(*at, &tip) && !graph.is_ancestor(*at, seen);
    (!history::edits(state, uid).iter().any(is_unseen)).then_some(incarnation)
}
