//! The map keys and list elements that a draft edits, as they were at its base.
//!
//! The base is the version at which the draft was cloned from the network's document, here called `shared`. Only the edited
//! keys, lists and texts are read, so the work does not grow with the document or its history.

use std::collections::HashMap;
use std::sync::Arc;

use automerge::{Automerge, ChangeHash, ObjId, ObjType, Prop, ReadDoc as _, Value};

use super::edits::{Edits, ValueLocation, WrittenValue};
use super::error::{DraftError, OPERATIONS_MAX};
use super::lineage::Lineage;
use crate::operations::{ObjectId, OpId};

/// The limit on the values that are read. Each character of a text is one.
const VALUES_MAX: usize = 2 * OPERATIONS_MAX;
/// Finding an object or a key in the document counts as this many more.
const LOOKUP_VALUES: usize = 16;

#[derive(Default)]
pub(super) struct Base {
    pub(super) heads: Vec<ChangeHash>,
    /// The concurrent values of keys. The last one shows.
    members: HashMap<(ObjectId, Arc<str>), Vec<WrittenValue>>,
    /// The elements of lists and texts.
    sequences: HashMap<OpId, Vec<WrittenValue>>,
    /// The values that the draft may refer to.
    known: HashMap<OpId, Known>,
}

/// A value at the base.
pub(super) struct Known {
    pub(super) place: ValueLocation,
    /// `None` for a scalar.
    pub(super) kind: Option<ObjType>,
}

struct Loader<'a> {
    shared: &'a Automerge,
    edits: &'a Edits,
    base: Base,
    /// Counts toward [`VALUES_MAX`].
    work: usize,
}

impl Base {
    /// Reads the places that the edits name. Those that the base lacks stay unknown.
    pub(super) fn load(
        shared: &Automerge,
        lineage: &Lineage,
        edits: &Edits,
    ) -> Result<Self, DraftError> {
        let base = Self { heads: lineage.base.clone(), ..Self::default() };
        let mut loader = Loader { shared, edits, base, work: 0 };

        for (object, edited) in &edits.objects {
            if let ObjectId::Id(id) = object {
                if id.counter() > lineage.base_max_op {
                    continue;
                }
                match loader.find_object(id)? {
                    Some(ObjType::List | ObjType::Text) => loader.load_sequence(id)?,
                    Some(_) => {}
                    None => continue,
                }
            }
            for key in edited.members.keys() {
                loader.load_member(object, key)?;
            }
        }
        Ok(loader.base)
    }

    pub(super) fn known(&self, id: &OpId) -> Option<&Known> {
        self.known.get(id)
    }

    /// The concurrent values of a key that the draft edits.
    pub(super) fn member(&self, map: &ObjectId, key: &Arc<str>) -> &[WrittenValue] {
        self.members.get(&(map.clone(), Arc::clone(key))).map_or(&[], Vec::as_slice)
    }

    /// The elements of a list or text that the draft edits.
    pub(super) fn sequence(&self, id: &OpId) -> &[WrittenValue] {
        self.sequences.get(id).map_or(&[], Vec::as_slice)
    }
}

impl Loader<'_> {
    /// Loads the places from the root down to an object, and returns its type. `None` if the base does not have it.
    fn find_object(&mut self, id: &OpId) -> Result<Option<ObjType>, DraftError> {
        if !self.base.known.contains_key(id) {
            self.count(LOOKUP_VALUES)?;
            let parents = self.shared.parents(external_id(id));
            let Some(parent) = parents.ok().and_then(|mut parents| parents.next()) else {
                return Ok(None);
            };

            let object = object_id(parent.obj);
            if let ObjectId::Id(parent) = &object
                && self.find_object(parent)?.is_none()
            {
                return Ok(None);
            }
            match (parent.prop, &object) {
                (Prop::Map(key), _) => self.load_member(&object, &key.into())?,
                (Prop::Seq(_), ObjectId::Id(list)) => self.load_sequence(list)?,
                (Prop::Seq(_), ObjectId::Root) => {}
            }
        }
        Ok(self.base.known(id).and_then(|known| known.kind))
    }

    fn load_member(&mut self, map: &ObjectId, key: &Arc<str>) -> Result<(), DraftError> {
        let slot = (map.clone(), Arc::clone(key));
        if self.base.members.contains_key(&slot) {
            return Ok(());
        }
        self.count(LOOKUP_VALUES)?;

        let values = self.shared.get_all_at(external_object(map), &**key, &self.base.heads);
        let items = Vec::from_iter(values.into_iter().flatten().filter_map(item));
        for item in &items {
            self.add_known(item, ValueLocation { object: map.clone(), key: Some(Arc::clone(key)) });
        }
        self.base.members.insert(slot, items);
        Ok(())
    }

    fn load_sequence(&mut self, id: &OpId) -> Result<(), DraftError> {
        if self.base.sequences.contains_key(id) {
            return Ok(());
        }
        let items = elements(self.shared, id, &self.base.heads);
        self.count(items.len())?;

        let object = ObjectId::Id(id.clone());
        let edited = self.edits.objects.get(&object);
        for item in &items {
            let is_named = edited.is_some_and(|edited| edited.elements.contains_key(&item.id));
            if is_named || item.value.is_object() {
                self.add_known(item, ValueLocation { object: object.clone(), key: None });
            }
        }
        self.base.sequences.insert(id.clone(), items);
        Ok(())
    }

    fn add_known(&mut self, item: &WrittenValue, place: ValueLocation) {
        self.base.known.insert(item.id.clone(), Known { place, kind: item.value.as_objtype() });
    }

    fn count(&mut self, values: usize) -> Result<(), DraftError> {
        self.work += values;
        if self.work > VALUES_MAX { Err(DraftError::TooComplex) } else { Ok(()) }
    }
}

/// The elements of a list or text. No office overwrites an element, so each has the ID of its value.
pub(super) fn elements(shared: &Automerge, id: &OpId, heads: &[ChangeHash]) -> Vec<WrittenValue> {
    let elements = shared.list_range_at(external_id(id), .., heads);
    elements
        .filter_map(|element| {
            let id = element.id();
            item((element.value.into_value(), id))
        })
        .collect()
}

pub(super) fn item((value, id): (Value<'_>, ObjId)) -> Option<WrittenValue> {
    let ObjectId::Id(id) = object_id(id) else { return None };
    Some(WrittenValue { id, value: value.into_owned() })
}

/// An ID in the form that Automerge's reads take.
pub(super) fn external_id(id: &OpId) -> ObjId {
    // The last member is only a hint for the actor's index.
    ObjId::Id(id.counter(), id.actor().clone(), 0)
}

pub(super) fn external_object(object: &ObjectId) -> ObjId {
    match object {
        ObjectId::Root => ObjId::Root,
        ObjectId::Id(id) => external_id(id),
    }
}

fn object_id(id: ObjId) -> ObjectId {
    match id {
        ObjId::Root => ObjectId::Root,
        ObjId::Id(counter, actor, _) => ObjectId::Id(OpId(counter, actor)),
    }
}
