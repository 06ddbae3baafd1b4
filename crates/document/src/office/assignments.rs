//! Settles the values that clients have assigned, without hiding their next assignments, which may be on their way.
//!
//! Of two concurrent assignments, Automerge shows the one with the higher counter. So the node replaces a client's value
//! with the lowest possible counter, and removes rival values without writing the winner again. A transaction can do
//! neither, so these changes are built from operations.
//!
//! A map's key or a list's item (a `place`) can have concurrent values, of which the winner is shown and its rivals are
//! hidden. A *low actor* is an actor ID of the node that loses a tie of counters against any client's.
//!
//! For example, a client assigns a value with counter 10, and sends its next assignment with counter 11. The node
//! corrects the first value with counter 11 under a low actor, so the second assignment still shows when it arrives.

use std::collections::BTreeSet;

use automerge::{ActorId, AutomergeError, ChangeHash, ObjId, ObjType, Prop, ReadDoc as _, Value};
use serde_json::Value as Json;

use super::actors::{self, Author, low_actors, removing_actor};
use super::diff::{self, DiffOperation};
use super::history::History;
use super::operation_cache::Operations;
use super::update::Strings;
use crate::ancestors::Ancestors;
use crate::error::Error;
use crate::json;
use crate::operations::{ElementId, Key, ObjectId, Op, OpId, OpType};
use crate::paths::Path;

/// Corrects the clients' scalars at some paths, and removes all rivals there. The caller then writes the other differences.
///
/// `past` is the version to correct, as a set of changes. `wanted` has each path that clients touched, with the value that it
/// should have, if any. Returns `past` with the changes that this has made.
pub(crate) fn settle<'a>(
    history: &mut History,
    operations: &mut Operations,
    strings: Strings,
    past: &Ancestors,
    wanted: impl Iterator<Item = (&'a Path, Option<&'a Json>)>,
) -> Result<Ancestors, Error> {
    let first_new = history.links.len();
    let heads = history.hashes(&history.heads(past));
    let mut places = Places {
        history,
        operations,
        strings,
        heads,
        removals: Vec::new(),
        visited: BTreeSet::new(),
    };

    for (path, value) in wanted {
        let Some((key, parents)) = path.split_last() else { continue };
        if let Some(map) = json::map_at(&places.history.document, parents, Some(&places.heads)) {
            places.visit(&map, (&**key).into(), value)?;
        }
    }

    let Places { heads, removals, .. } = places;
    if !removals.is_empty() {
        let actor = removing_actor(history.document.get_actor());
        add(history, actor, heads, history.max_op + 1, removals);
    }
    history.apply()?;

    let new_changes = Vec::from_iter(first_new..history.links.len());
    Ok(past.union(&history.ancestors(&new_changes)))
}

/// A walk over the touched places.
struct Places<'a> {
    history: &'a mut History,
    operations: &'a mut Operations,
    strings: Strings,
    /// The version of the document that is read.
    heads: Vec<ChangeHash>,
    /// The deletions of rivals, which become one change at the end.
    removals: Vec<Op>,
    /// The winners of the places so far. One touched path can contain another, and no place may be settled twice.
    visited: BTreeSet<OpId>,
}

impl Places<'_> {
    /// Leaves one value in a place, and then does the same inside that value.
    fn visit(
        &mut self,
        parent: &ObjId,
        prop: Prop,
        wanted: Option<&Json>,
    ) -> Result<(), AutomergeError> {
        // Automerge lists the winner last.
        let mut values = self.history.document.get_all_at(parent, prop.clone(), &self.heads)?;
        let mut rivals = Vec::from_iter(values.iter().filter_map(|(_, id)| op_id(id)));
        let Some((value, object)) = values.pop() else { return Ok(()) };
        let Some(winner) = rivals.last().cloned() else { return Ok(()) };
        let value = value.into_owned();
        if !self.visited.insert(winner.clone()) {
            return Ok(());
        }

        // Replace the highest value of a client if the place should show another scalar.
        let mut kept = winner.clone();
        if let Some(scalar) = wanted.and_then(|wanted| self.strings.scalar(wanted))
            && value.as_scalar() != Some(&scalar)
            && let Some((assigned, client_change)) =
                rivals.iter().rev().find_map(|id| Some((id, self.client_change(id)?)))
        {
            let put = self.operation(parent, &prop, OpType::Put(scalar), vec![assigned.clone()])?;
            // If one message removes a value and adds a lower-numbered one, Automerge's patches keep the removed value.
            let counter = self.history.links[client_change].max_op.max(winner.0) + 1;
            if self.put_low(put, client_change, counter) {
                // The correction has replaced this value, so it needs no removal.
                kept = assigned.clone();
            }
        }

        // Remove all other rivals.
        rivals.retain(|id| *id != kept);
        if !rivals.is_empty() {
            let removal = self.operation(parent, &prop, OpType::Delete, rivals)?;
            self.removals.push(removal);
        }

        match (value, wanted) {
            (Value::Object(ObjType::Map), Some(Json::Object(members))) => {
                for (key, member) in members {
                    self.visit(&object, key.into(), Some(member))?;
                }
                Ok(())
            }
            (Value::Object(ObjType::List), Some(Json::Array(items))) => {
                self.visit_list(&object, items)
            }
            _ => Ok(()),
        }
    }

    /// Visits the items that may have a client's assignment, each with the wanted item that a diff pairs it with.
    fn visit_list(&mut self, list: &ObjId, wanted: &[Json]) -> Result<(), AutomergeError> {
        let document = &self.history.document;
        let mut is_assigned = Vec::new();
        let mut contents = Vec::new();
        for item in document.list_range_at(list, .., &self.heads) {
            let id = item.id();
            let has_rivals = item.conflict;
            let value = item.value.into_value();
            let is_map_or_list = value.is_object() && value != Value::text();
            let is_from_client = || op_id(&id).and_then(|id| self.client_change(&id)).is_some();
            is_assigned.push(has_rivals || is_map_or_list || is_from_client());
            contents
                .push(json::value_at(document, (value, id), Some(&self.heads)).unwrap_or_default());
        }

        // The last items are the likeliest to be assigned again, so they get the low actors.
        for step in diff::steps(&contents, wanted).into_iter().rev() {
            if let DiffOperation::Pair(old, new) = step
                && is_assigned[old]
            {
                self.visit(list, old.into(), Some(&wanted[new]))?;
            }
        }
        Ok(())
    }

    /// The position of the change that has this operation, if a client made it.
    fn client_change(&self, id: &OpId) -> Option<usize> {
        self.history
            .position_of_operation(id)
            .filter(|at| self.history.links[*at].author == Author::Client)
    }

    /// Adds a low actor's change with one operation, which has this counter and follows the client's change at a position.
    /// Returns false if every low actor has used that counter or a higher one, because an actor's counters must increase.
    fn put_low(&mut self, put: Op, client_change: usize, counter: u64) -> bool {
        let history = &*self.history;
        let last_change_of = |actor: &ActorId| history.changes_of(actor).last().copied();
        let is_free =
            |actor: &ActorId| history.max_op_at(last_change_of(actor).as_slice()) < counter;
        let Some(actor) = low_actors(history.document.get_actor()).find(is_free) else {
            return false;
        };

        let mut parents = Vec::from_iter(last_change_of(&actor));
        parents.push(client_change);
        let deps = history.hashes(&parents);
        add(self.history, actor, deps, counter, vec![put]);
        true
    }

    /// An operation that overwrites the values `replaced`, which are all in one place.
    fn operation(
        &mut self,
        parent: &ObjId,
        prop: &Prop,
        action: OpType,
        replaced: Vec<OpId>,
    ) -> Result<Op, AutomergeError> {
        let key = match prop {
            Prop::Map(key) => Key::Map(key.into()),
            Prop::Seq(index) => {
                // An operation names a list's item by the ID of the operation that inserted it.
                let found = self.operations.find(self.history, &replaced[0]);
                let (_, found) = found.ok_or(AutomergeError::InvalidIndex(*index))?;
                match found.op() {
                    Op { insert: false, key, .. } => key.clone(),
                    _ => Key::Seq(ElementId::Id(replaced[0].clone())),
                }
            }
        };
        let obj = op_id(parent).map_or(ObjectId::Root, ObjectId::Id);
        Ok(Op { action, obj, key, pred: replaced.into(), insert: false })
    }
}

/// Adds a low actor's next change, whose first operation has the counter `start`.
fn add(
    history: &mut History,
    actor: ActorId,
    deps: Vec<ChangeHash>,
    start: u64,
    operations: Vec<Op>,
) {
    let seq = history.changes_of(&actor).len() as u64 + 1;
    history.add(actors::change(actor, seq, deps, start, operations), Author::Low);
}

fn op_id(id: &ObjId) -> Option<OpId> {
    match id {
        ObjId::Root => None,
        ObjId::Id(counter, actor, _) => Some(OpId(*counter, actor.clone())),
    }
}
