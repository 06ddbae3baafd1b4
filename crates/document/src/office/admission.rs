//! Checks a client's change against the history of its user's document, before Automerge applies it.

use std::sync::Arc;

use automerge::{Change, ExpandedChange};

use super::actors::Author;
use super::history::History;
use super::operation_cache::Operations;
use crate::ancestors::Ancestors;
use crate::check::{Past, check_content, check_counter, parse};
use crate::error::{Refusal, require};
use crate::operations::{Found, Object, ObjectId, OpId};
use crate::wire::Scanned;

/// Parses a client's change, whose dependencies the history has. Discard `operations` after a refusal.
pub(crate) fn check(
    history: &History,
    operations: &mut Operations,
    scanned: &Scanned,
) -> Result<Change, Refusal> {
    let change = parse(scanned)?;
    let ancestors = history.ancestors(&history.positions(change.deps()));
    check_header(history, &ancestors, &change)?;

    operations.decoded += change.len();
    check_content(&mut InHistory { history, operations, ancestors }, &change)?;
    Ok(change)
}

fn check_header(history: &History, ancestors: &Ancestors, change: &Change) -> Result<(), Refusal> {
    let actor = change.actor_id();
    let deps = change.deps();
    let earlier = history.changes_of(actor);

    // The node's actors of release 0.4 look like a client's, so the history decides for an actor that it knows.
    let author = earlier.first().map_or_else(|| Author::of(actor), |at| history.links[*at].author);
    require(author == Author::Client && !deps.is_empty(), Refusal::Foreign)?;

    let follows = earlier.last().is_none_or(|last| ancestors.contains(*last));
    require(follows && change.seq() == earlier.len() as u64 + 1, Refusal::ForkedActor)?;

    check_counter(change, history.max_op_at(&history.positions(deps)), history.max_op)
}

/// The ancestors of a change in an editor's document.
struct InHistory<'a> {
    history: &'a History,
    operations: &'a mut Operations,
    ancestors: Ancestors,
}

impl Past for InHistory<'_> {
    fn operation(&mut self, id: &OpId) -> Option<Found> {
        let (at, found) = self.operations.find(self.history, id)?;
        self.ancestors.contains(at).then_some(found)
    }

    fn object(&mut self, current: &Arc<ExpandedChange>, id: &ObjectId) -> Option<Arc<Object>> {
        self.operations.object(self.history, current, id)
    }
}
