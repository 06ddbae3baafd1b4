//! Reads a draft's values, by laying its operations over the network's document.
//!
//! Applying them in Automerge would need a copy of the whole document, here called `shared`. The draft's operations all follow its
//! base, so they are simple to apply: each replaces the values that it names, and an inserted element comes directly after its
//! predecessor, before those with lower IDs. The fuzz target `draft` compares the result with Automerge's.
//!
//! A version of the draft is given as a set of its changes, by their indexes. The empty one is the base.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use automerge::{Automerge, ObjId, ObjType, ReadDoc as _, Value};
use serde_json::Value as Json;

use super::base::{self, Base, external_id, external_object};
use super::edits::{EditedObject, Edits, Write, WrittenValue};
use crate::ancestors::Ancestors;
use crate::json::{self, NotJson};
use crate::operations::{ObjectId, OpId};

/// One version of a draft.
#[derive(Clone, Copy)]
pub(super) struct Fork<'a> {
    pub(super) shared: &'a Automerge,
    pub(super) base: &'a Base,
    pub(super) edits: &'a Edits,
    pub(super) version: &'a Ancestors,
}

impl Fork<'_> {
    /// The value that shows at a path of maps.
    pub(super) fn read(self, path: &[impl AsRef<str>]) -> Option<Result<Json, NotJson>> {
        self.values(path).last().map(|shown| self.json(shown))
    }

    /// The members of the map at a path of maps.
    pub(super) fn members(self, path: &[&str]) -> Option<BTreeMap<String, Result<Json, NotJson>>> {
        let members = self.shown_members(&self.map_at(path)?).into_iter();
        Some(members.map(|(key, item)| (key, self.json(&item))).collect())
    }

    /// The concurrent values at a path of maps. The last one shows.
    pub(super) fn values(self, path: &[impl AsRef<str>]) -> Vec<WrittenValue> {
        let Some((key, parents)) = path.split_last() else { return Vec::new() };
        self.map_at(parents).map(|map| self.member(&map, key.as_ref())).unwrap_or_default()
    }

    /// A value with its content. Both kinds of string become JSON strings.
    pub(super) fn json(self, item: &WrittenValue) -> Result<Json, NotJson> {
        let object = ObjectId::Id(item.id.clone());
        match (&item.value, self.edits.objects.get(&object)) {
            (Value::Scalar(_), _) => {
                json::value_at(self.shared, (item.value.clone(), ObjId::Root), None)
            }
            (Value::Object(ObjType::Text), Some(edited)) => {
                let characters = self.shown_elements(&item.id, edited).into_iter();
                Ok(String::from_iter(characters.filter_map(|item| item.value.as_str())).into())
            }
            (Value::Object(ObjType::List), Some(edited)) => {
                let items = self.shown_elements(&item.id, edited).into_iter();
                items.map(|item| self.json(item)).collect()
            }
            (Value::Object(ObjType::Text), None) => {
                let text = self.in_base(&object).then(|| {
                    self.shared.text_at(external_id(&item.id), &self.base.heads).unwrap_or_default()
                });
                Ok(text.unwrap_or_default().into())
            }
            // An object within the list can still have edits.
            (Value::Object(ObjType::List), None) => {
                let items = self
                    .in_base(&object)
                    .then(|| base::elements(self.shared, &item.id, &self.base.heads));
                items.iter().flatten().map(|item| self.json(item)).collect()
            }
            (Value::Object(_), _) => {
                let members = self.shown_members(&object).into_iter();
                members.map(|(key, item)| Ok((key, self.json(&item)?))).collect()
            }
        }
    }

    fn map_at(self, path: &[impl AsRef<str>]) -> Option<ObjectId> {
        path.iter().try_fold(ObjectId::Root, |map, key| {
            let shown = self.member(&map, key.as_ref()).pop()?;
            (shown.value == Value::Object(ObjType::Map)).then_some(ObjectId::Id(shown.id))
        })
    }

    /// The concurrent values of a key.
    fn member(self, map: &ObjectId, key: &str) -> Vec<WrittenValue> {
        let edited = self.edits.objects.get(map);
        match edited.and_then(|edited| edited.members.get_key_value(key)) {
            Some((key, writes)) => {
                self.live(self.base.member(map, key), writes).into_iter().cloned().collect()
            }
            None if self.in_base(map) => {
                let values = self.shared.get_all_at(external_object(map), key, &self.base.heads);
                values.into_iter().flatten().filter_map(base::item).collect()
            }
            None => Vec::new(),
        }
    }

    fn shown_members(self, map: &ObjectId) -> BTreeMap<String, WrittenValue> {
        let mut members = BTreeMap::new();
        if self.in_base(map) {
            for member in self.shared.map_range_at(external_object(map), .., &self.base.heads) {
                let id = member.id();
                let item = base::item((member.value.into_value(), id));
                members.extend(item.map(|item| (member.key.into_owned(), item)));
            }
        }

        let edited = self.edits.objects.get(map).into_iter();
        for key in edited.flat_map(|edited| edited.members.keys()).map(Arc::as_ref) {
            match self.member(map, key).pop() {
                Some(shown) => members.insert(key.to_owned(), shown),
                None => members.remove(key),
            };
        }
        members
    }

    /// The values that an edited list or text shows, in order.
    fn shown_elements<'i>(&'i self, id: &OpId, edited: &'i EditedObject) -> Vec<&'i WrittenValue> {
        let mut shown = Vec::new();
        self.add_inserted(edited, &edited.first, &mut shown);

        for item in self.base.sequence(id) {
            let Some(element) = edited.elements.get(&item.id) else {
                shown.push(item);
                continue;
            };
            shown.extend(self.live(std::slice::from_ref(item), &element.writes).pop());
            self.add_inserted(edited, &element.followers, &mut shown);
        }
        shown
    }

    /// Adds the elements that are inserted at one place, each with the ones that follow it.
    fn add_inserted<'i>(
        self,
        edited: &'i EditedObject,
        inserted: &'i BTreeSet<OpId>,
        shown: &mut Vec<&'i WrittenValue>,
    ) {
        // The highest ID is on top of the stack.
        let mut stack = Vec::from_iter(inserted);
        while let Some(id) = stack.pop() {
            let Some(element) = edited.elements.get(id) else { continue };
            shown.extend(self.live(&[], &element.writes).pop());
            stack.extend(&element.followers);
        }
    }

    /// The values of one place that no write of this version has replaced, by ascending ID.
    fn live<'i>(self, in_base: &'i [WrittenValue], writes: &'i [Write]) -> Vec<&'i WrittenValue> {
        let writes = writes.iter().filter(|write| self.version.contains(write.position));
        let replaced: BTreeSet<&OpId> = writes.clone().flat_map(|write| &write.replaces).collect();

        let written = writes.filter_map(|write| write.item.as_ref());
        let mut live: Vec<&WrittenValue> =
            in_base.iter().chain(written).filter(|item| !replaced.contains(&item.id)).collect();
        live.sort_by_key(|item| &item.id);
        live
    }

    fn in_base(self, object: &ObjectId) -> bool {
        match object {
            ObjectId::Root => true,
            ObjectId::Id(id) => !self.edits.made.contains_key(id),
        }
    }
}
