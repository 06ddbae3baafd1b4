//! Makes a user's copy equal to the shared document, without hiding the edits that are still on their way.
//!
//! After a write, a view has the value twice: from the client, and from the shared document. The client's next edit
//! refers to its own, so a repair keeps that and deletes the other. The client receives the shared change and the repair
//! together. Maps and lists are changed in place.
//!
//! If one message removes a value and adds a lower-numbered one, Automerge's patches keep the removed value. So the value
//! that stays is numbered above any that a client may show.
//!
//! The changes are built from operations, because a transaction cannot delete just one of several concurrent values, or
//! choose its counter.

use std::collections::{BTreeMap, BTreeSet};

use automerge::legacy::{ElementId, Key, ObjectId, Op, OpId, OpType};
use automerge::{
    ActorId, Automerge, AutomergeError, Change, ChangeHash, ObjId, ReadDoc as _, Value,
};
use serde_json::Value as Json;

use crate::actors::{self, is_node, low_actors};
use crate::branch::History;
use crate::diff::{self, Step};
use crate::json;
use crate::operations::Operations;
use crate::paths::Path;

/// The changes that make these sorted paths equal to the shared document's. They ignore unanswered changes.
pub(crate) fn repair(
    view: &Automerge,
    history: History<'_>,
    actor: ActorId,
    paths: &[Path],
) -> Result<Vec<Change>, AutomergeError> {
    let current = history.shared.heads_at(history.shared.len());
    let mut repair = Repair {
        view,
        history,
        heads: history.answered_heads(history.shared.len()),
        sent_heads: history.answered_heads(history.offered().max(history.shared.loaded)),
        decoded: Operations::default(),
        actor,
        // A low change can take the next counter.
        start: history.max_op() + 2,
        operations: Vec::new(),
        low: Vec::new(),
        last_low: BTreeMap::new(),
    };
    let mut outermost = Vec::from_iter(paths);
    outermost.dedup_by(|path, outer| path.starts_with(outer));
    for path in outermost {
        let keys = Vec::from_iter(path.iter().map(|key| &**key));
        let Some((key, parents)) = keys.split_last() else { continue };
        let Some(map) = json::map_at(view, parents, Some(&repair.heads)) else { continue };
        let wanted = json::read(&history.shared.document, &keys, &current).and_then(Result::ok);
        repair.member(&map, key, wanted.as_ref())?;
    }
    Ok(repair.finish())
}

struct Repair<'a> {
    view: &'a Automerge,
    history: History<'a>,
    heads: Vec<ChangeHash>,
    /// The same without the shared changes that no client can have, even from before a restart.
    sent_heads: Vec<ChangeHash>,
    decoded: Operations,
    /// The main change's actor, first counter and operations.
    actor: ActorId,
    start: u64,
    operations: Vec<Op>,
    /// The changes of [`Self::put_low`], and the position of each actor's last one among them.
    low: Vec<Change>,
    last_low: BTreeMap<ActorId, usize>,
}

/// The content of a key or an item.
struct Values<'a> {
    /// Its concurrent values. The last one wins.
    all: Vec<(Value<'a>, ObjId)>,
    /// No client shows a value with a higher ID.
    highest_shown: Option<OpId>,
}

/// A key of a map, or an item of a list.
#[derive(Clone, Copy)]
enum Place<'a> {
    Key(&'a str),
    /// Any value of the item.
    Item(&'a ObjId),
}

impl<'a> Repair<'a> {
    fn member(
        &mut self,
        map: &ObjId,
        key: &str,
        wanted: Option<&Json>,
    ) -> Result<(), AutomergeError> {
        let values = Values {
            all: self.view.get_all_at(map, key, &self.heads)?,
            highest_shown: self
                .view
                .get_at(map, key, &self.sent_heads)?
                .and_then(|(_, id)| op_id(&id)),
        };
        self.set(map, Place::Key(key), &values, wanted)
    }

    /// Leaves only the wanted value in a place.
    fn set(
        &mut self,
        parent: &ObjId,
        place: Place<'_>,
        values: &Values<'a>,
        wanted: Option<&Json>,
    ) -> Result<(), AutomergeError> {
        let mut kept = None;
        if let Some(wanted) = wanted {
            kept = self.reuse(parent, place, values, wanted)?;
        }
        let others = values.all.iter().map(|(_, id)| id).filter(|id| Some(*id) != kept);
        let others = Vec::from_iter(others.filter_map(op_id));
        match wanted.filter(|_| kept.is_none()) {
            Some(wanted) => {
                let put = self.operation(parent, place, json::action(wanted), others)?;
                self.create(put, wanted);
            }
            None if others.is_empty() => {}
            None => {
                let delete = self.operation(parent, place, OpType::Delete, others)?;
                self.operations.push(delete);
            }
        }
        Ok(())
    }

    /// Turns one of the values into the wanted one, if possible, and returns its ID.
    fn reuse<'v>(
        &mut self,
        parent: &ObjId,
        place: Place<'_>,
        values: &'v Values<'a>,
        wanted: &Json,
    ) -> Result<Option<&'v ObjId>, AutomergeError> {
        let Some((shown, id)) = self.shown(&values.all).or(values.all.last()) else {
            return Ok(None);
        };
        let action = json::action(wanted);
        let can_stay = |value: &Value<'_>, id: &ObjId| {
            let is_wanted = match (value, &action) {
                (Value::Scalar(old), OpType::Put(new)) => **old == *new,
                (Value::Object(old), OpType::Make(new)) => old == new,
                _ => false,
            };
            is_wanted && op_id(id) >= values.highest_shown
        };
        match (can_stay(shown, id), wanted) {
            (true, Json::Object(members)) => {
                let keys = self.view.keys_at(id, &self.heads).chain(members.keys().cloned());
                for key in BTreeSet::from_iter(keys) {
                    self.member(id, &key, members.get(&key))?;
                }
            }
            (true, Json::Array(items)) => self.list(id, items)?,
            (true, _) => {}
            (false, Json::Object(_) | Json::Array(_)) => return Ok(None),
            (false, _) => {
                let put =
                    self.operation(parent, place, action.clone(), Vec::from_iter(op_id(id)))?;
                if self.put_low(put, values.highest_shown.as_ref().map_or(0, |id| id.0)).is_none() {
                    let winner = values.all.last().filter(|(value, id)| can_stay(value, id));
                    return Ok(winner.map(|(_, id)| id));
                }
            }
        }
        Ok(Some(id))
    }

    fn list(&mut self, list: &ObjId, wanted: &[Json]) -> Result<(), AutomergeError> {
        let (mut items, mut contents) = (Vec::new(), Vec::new());
        let sent = self.view.list_range_at(list, .., &self.sent_heads);
        let sent = BTreeSet::from_iter(sent.map(|item| item.id()));
        for item in self.view.list_range_at(list, .., &self.heads) {
            let id = item.id();
            let all = match item.conflict {
                true => self.view.get_all_at(list, item.index, &self.heads)?,
                false => vec![(item.value.into_value(), id.clone())],
            };
            // A shown value that is gone has been replaced by the winner.
            let highest = all.iter().map(|(_, id)| id).find(|id| sent.contains(*id)).unwrap_or(&id);
            let values = Values { highest_shown: op_id(highest), all };
            match self.shown(&values.all) {
                Some(shown) => {
                    contents.push(json::value_at(self.view, shown.clone(), &self.heads).ok());
                    items.push((id, values));
                }
                // It may be the shared document's copy of an item that the client has added.
                None => self.set(list, Place::Item(&id), &values, None)?,
            }
        }
        let contents = Vec::from_iter(contents.iter().map(Option::as_ref));
        // An insertion follows the last inserted item, or else the last old one.
        let (mut inserted, mut passed) = (None, None);
        for step in diff::steps(&contents, &Vec::from_iter(wanted.iter().map(Some))) {
            let (old, new) = match step {
                Step::Pair(old, new) => (old, Some(&wanted[new])),
                Step::Delete(old) => (old, None),
                Step::Insert(new) => {
                    let after = match (inserted, passed) {
                        (Some(id), _) => ElementId::Id(id),
                        (None, Some(id)) => self.element(id)?,
                        (None, None) => ElementId::Head,
                    };
                    inserted = Some(self.add(object_id(list), Key::Seq(after), &wanted[new]));
                    continue;
                }
            };
            let (id, values) = &items[old];
            self.set(list, Place::Item(id), values, new)?;
            (inserted, passed) = (None, Some(id));
        }
        Ok(())
    }

    /// The value that the user's clients show, because they lack the latest shared changes.
    fn shown<'v>(&self, values: &'v [(Value<'a>, ObjId)]) -> Option<&'v (Value<'a>, ObjId)> {
        let shared = self.history.shared;
        let offered = shared.max_op_at(self.history.offered());
        values.iter().rfind(|(_, id)| {
            !matches!(id, ObjId::Id(counter, actor, _) if *counter > offered && shared.has_actor(actor))
        })
    }

    /// Replaces a client's value so that its next assignment wins: with the counter that directly follows its change and
    /// `floor`, and an actor that loses ties. `None` if the value is the node's, or all low actors are past that counter.
    fn put_low(&mut self, put: Op, floor: u64) -> Option<()> {
        let branch = self.history.branch;
        let replaced = put.pred.get(0).filter(|id| !is_node(&id.1))?;
        let writer = &branch.changes[branch.position_of_operation(replaced)?].change;
        let counter = writer.max_op().max(floor) + 1;
        let last_of = |actor: &ActorId| match self.last_low.get(actor) {
            Some(at) => Some(&self.low[*at]),
            None => branch.changes_of(actor).last().map(|at| &branch.changes[*at].change),
        };
        let actor =
            low_actors().find(|actor| last_of(actor).is_none_or(|last| last.max_op() < counter))?;
        let last = last_of(&actor);
        let deps = last.into_iter().chain([writer]).map(Change::hash).collect();
        let seq = last.map_or(0, Change::seq) + 1;
        let change = actors::change(actor.clone(), seq, deps, counter, vec![put]);
        self.last_low.insert(actor, self.low.len());
        self.low.push(change);
        Some(())
    }

    /// Adds a value under a new key, or after an item.
    fn add(&mut self, obj: ObjectId, key: Key, value: &Json) -> OpId {
        let (action, insert) = (json::action(value), matches!(key, Key::Seq(_)));
        self.create(Op { action, obj, key, pred: Vec::new().into(), insert }, value)
    }

    /// Adds the operation that writes a value, and those for its content.
    fn create(&mut self, operation: Op, value: &Json) -> OpId {
        let id = OpId(self.start + self.operations.len() as u64, self.actor.clone());
        self.operations.push(operation);
        for (key, member) in value.as_object().into_iter().flatten() {
            self.add(ObjectId::Id(id.clone()), Key::Map(key.as_str().into()), member);
        }
        let mut last = ElementId::Head;
        for item in value.as_array().into_iter().flatten() {
            last = ElementId::Id(self.add(ObjectId::Id(id.clone()), Key::Seq(last), item));
        }
        id
    }

    fn operation(
        &mut self,
        parent: &ObjId,
        place: Place<'_>,
        action: OpType,
        replaced: Vec<OpId>,
    ) -> Result<Op, AutomergeError> {
        let key = match place {
            Place::Key(key) => Key::Map(key.into()),
            Place::Item(value) => Key::Seq(self.element(value)?),
        };
        Ok(Op { action, obj: object_id(parent), key, pred: replaced.into(), insert: false })
    }

    /// The list element that has a value.
    fn element(&mut self, value: &ObjId) -> Result<ElementId, AutomergeError> {
        let unknown = || AutomergeError::InvalidObjId(value.to_string());
        let id = op_id(value).ok_or_else(unknown)?;
        self.decoded.trim();
        let (_, found) = self.decoded.find(self.history, &id).ok_or_else(unknown)?;
        Ok(match found.op() {
            Op { insert: false, key: Key::Seq(element), .. } => element.clone(),
            _ => ElementId::Id(id),
        })
    }

    /// The main change descends from the low ones, so that clients do not take those for unanswered edits.
    fn finish(self) -> Vec<Change> {
        let Self { history, mut heads, actor, mut start, operations, mut low, last_low, .. } = self;
        if operations.is_empty() {
            let Some(last) = low.iter().map(Change::max_op).max() else { return Vec::new() };
            // An empty change that skips counters does not load.
            start = history.ancestors(&heads).max_op.max(last) + 1;
        }
        heads.extend(last_low.values().map(|at| low[*at].hash()));
        let seq = history.branch.changes_of(&actor).len() as u64 + 1;
        low.push(actors::change(actor, seq, heads, start, operations));
        low
    }
}

fn op_id(id: &ObjId) -> Option<OpId> {
    match id {
        ObjId::Root => None,
        ObjId::Id(counter, actor, _) => Some(OpId(*counter, actor.clone())),
    }
}

fn object_id(id: &ObjId) -> ObjectId {
    op_id(id).map_or(ObjectId::Root, ObjectId::Id)
}
