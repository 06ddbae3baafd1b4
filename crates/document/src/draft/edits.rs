//! A draft's operations, sorted by the object that each one edits, and by its place there: a key of a map, or an element of a
//! list or text.
//!
//! A `position` is a change's index among the draft's own changes.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

use automerge::{ExpandedChange, Value};

use crate::operations::{ElementId, Key, ObjectId, Op, OpId, OpType};

/// The edited objects.
#[derive(Default)]
pub(super) struct Edits {
    pub(super) objects: HashMap<ObjectId, EditedObject>,
    /// The place of each object that the draft makes.
    pub(super) made: HashMap<OpId, ValueLocation>,
}

/// The operations on one object. A map has only `members`.
#[derive(Default)]
pub(super) struct EditedObject {
    pub(super) members: BTreeMap<Arc<str>, Vec<Write>>,
    /// The elements that an operation inserts, overwrites, deletes or follows.
    pub(super) elements: BTreeMap<OpId, Element>,
    /// The elements that are inserted at the start.
    pub(super) first: BTreeSet<OpId>,
}

#[derive(Default)]
pub(super) struct Element {
    pub(super) writes: Vec<Write>,
    /// The elements that are inserted directly after it.
    pub(super) followers: BTreeSet<OpId>,
}

/// One operation on a place.
pub(super) struct Write {
    pub(super) position: usize,
    /// `None` for a deletion.
    pub(super) item: Option<WrittenValue>,
    pub(super) replaces: Vec<OpId>,
}

/// A value, with the ID of the operation that wrote it. That is also the ID of an object.
#[derive(Clone)]
pub(super) struct WrittenValue {
    pub(super) id: OpId,
    pub(super) value: Value<'static>,
}

/// Where a value is.
#[derive(Clone)]
pub(super) struct ValueLocation {
    pub(super) object: ObjectId,
    /// `None` in a list or text.
    pub(super) key: Option<Arc<str>>,
}

impl Edits {
    pub(super) fn of(changes: &[Arc<ExpandedChange>]) -> Self {
        let mut edits = Self::default();
        for (position, change) in changes.iter().enumerate() {
            for (counter, op) in (change.start_op.get()..).zip(&change.operations) {
                edits.add(position, OpId::new(counter, &change.actor_id), op);
            }
        }
        edits
    }

    fn add(&mut self, position: usize, id: OpId, op: &Op) {
        let key = match &op.key {
            Key::Map(key) => Some(Arc::from(key.as_str())),
            Key::Seq(_) => None,
        };
        let value = match &op.action {
            OpType::Put(scalar) => Some(Value::Scalar(Cow::Owned(scalar.clone()))),
            OpType::Make(kind) => {
                self.made
                    .insert(id.clone(), ValueLocation { object: op.obj.clone(), key: key.clone() });
                Some(Value::Object(*kind))
            }
            // The check of the draft refuses all others except deletions.
            _ => None,
        };
        let item = value.map(|value| WrittenValue { id: id.clone(), value });
        let write = Write { position, item, replaces: op.pred.iter().cloned().collect() };

        let object = self.objects.entry(op.obj.clone()).or_default();
        let writes = match &op.key {
            Key::Map(_) => object.members.entry(key.unwrap_or_default()).or_default(),
            Key::Seq(ElementId::Head) => {
                object.first.insert(id.clone());
                &mut object.element(&id).writes
            }
            Key::Seq(ElementId::Id(predecessor)) if op.insert => {
                object.element(predecessor).followers.insert(id.clone());
                &mut object.element(&id).writes
            }
            Key::Seq(ElementId::Id(element)) => &mut object.element(element).writes,
        };
        writes.push(write);
    }
}

impl EditedObject {
    fn element(&mut self, id: &OpId) -> &mut Element {
        self.elements.entry(id.clone()).or_default()
    }
}
