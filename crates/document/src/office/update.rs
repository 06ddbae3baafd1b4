//! Writes JSON to an Automerge document in place. It keeps every map, list and text, because clients' next edits refer
//! to them, and changes only what differs.
//!
//! The node makes each of its changes to the shared document or a user's through an [`Update`]. That also counts the document's
//! [`Size`]: a new value adds to its total, and a replaced one becomes history. Automerge hides the rivals of a key's or an item's
//! shown value. Only replacing the value removes its rivals, so such a value is never edited in place.

use std::collections::{BTreeMap, HashMap};

use automerge::transaction::{Transactable as _, Transaction};
use automerge::{
    AutomergeError, ObjId, ObjType, Prop, ROOT, ReadDoc as _, TextEncoding, Value, hydrate,
};
use serde::{Deserialize, Serialize};
use serde_json::Value as Json;

use super::diff::{self, DiffOperation};
use crate::json::{self, PROTOTYPE, Size};

/// A change ends with the policy that brings it to this many operations or bytes, because the checks decode whole changes.
const CHANGE_OPERATIONS: usize = 256;
const CHANGE_BYTES: usize = 32 << 10;

/// How a document stores strings.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Strings {
    /// As single values, which JavaScript reads as `ImmutableString`.
    Scalar,
    /// As collaborative text, which takes an operation for each character.
    Text,
}

/// Writes one change.
pub(crate) struct Update<'a, 'd> {
    pub(crate) tx: &'a mut Transaction<'d>,
    pub(crate) size: &'a mut Size,
    strings: Strings,
    /// The document's total size before this change.
    initial_bytes: usize,
}

/// The value that a key or an item shows.
struct Old {
    value: Value<'static>,
    id: ObjId,
    /// Whether the place also has concurrent values, which Automerge hides.
    has_rivals: bool,
}

impl<'a, 'd> Update<'a, 'd> {
    pub(crate) fn new(tx: &'a mut Transaction<'d>, size: &'a mut Size, strings: Strings) -> Self {
        Self { tx, initial_bytes: size.total, size, strings }
    }

    /// Whether the change is small enough for another policy.
    pub(crate) fn has_room(&self) -> bool {
        self.tx.pending_ops() < CHANGE_OPERATIONS
            && self.size.total - self.initial_bytes < CHANGE_BYTES
    }

    /// The map under a key of the root, which is created if necessary.
    pub(crate) fn root_map(&mut self, key: &str) -> Result<ObjId, AutomergeError> {
        match json::map_at(self.tx, &[key], None) {
            Some(map) => Ok(map),
            None => self.tx.put_object(ROOT, key, ObjType::Map),
        }
    }

    /// Sets a member of a map, or removes it.
    pub(crate) fn set(
        &mut self,
        map: &ObjId,
        key: &str,
        new: Option<&Json>,
    ) -> Result<(), AutomergeError> {
        let mut all = self.tx.get_all(map, key)?;
        let has_rivals = all.len() > 1;
        let old = all.pop().map(|(value, id)| Old { value: value.into_owned(), id, has_rivals });
        self.change(map, key.into(), old.as_ref(), new)
    }

    /// Edits the value of a key or an item in place if it can, and otherwise replaces or removes it.
    fn change(
        &mut self,
        parent: &ObjId,
        prop: Prop,
        old: Option<&Old>,
        new: Option<&Json>,
    ) -> Result<(), AutomergeError> {
        let new = if prop.as_str() == Some(PROTOTYPE) { None } else { new };
        let is_done = match (old, new) {
            (Some(old), Some(new)) => !old.has_rivals && self.edit(old, new)?,
            (None, None) => true,
            (Some(_), None) | (None, Some(_)) => false,
        };
        if is_done {
            return Ok(());
        }

        let bytes = |value: &Json| prop.as_str().map_or(0, str::len) + json::size(value);
        self.size.history += old.and_then(|old| self.read(old)).as_ref().map_or(0, bytes);
        self.size.total += new.map_or(0, bytes);

        match new.map(|new| self.hydrated(new)) {
            None => self.tx.delete(parent, prop),
            Some(hydrate::Value::Scalar(scalar)) => self.tx.put(parent, prop, scalar),
            Some(object) => self.tx.batch_create_object(parent, prop, &object, false).map(drop),
        }
    }

    /// Turns a value into the new one, and returns false if it must be replaced instead.
    fn edit(&mut self, old: &Old, new: &Json) -> Result<bool, AutomergeError> {
        match (&old.value, new) {
            (Value::Object(ObjType::Map), Json::Object(new)) => self.edit_map(&old.id, new)?,
            (Value::Object(ObjType::List), Json::Array(new)) => self.edit_list(&old.id, new)?,
            (Value::Object(ObjType::Text), Json::String(new)) if self.strings == Strings::Text => {
                return self.edit_text(&old.id, new);
            }
            (old, _) => {
                let Some(old) = old.as_scalar() else { return Ok(false) };
                return Ok(self.strings.scalar(new).as_ref() == Some(old));
            }
        }
        Ok(true)
    }

    fn edit_map(
        &mut self,
        map: &ObjId,
        new: &serde_json::Map<String, Json>,
    ) -> Result<(), AutomergeError> {
        let mut old = BTreeMap::from_iter(self.tx.map_range(map, ..).map(|member| {
            let id = member.id();
            let has_rivals = member.conflict;
            (member.key.into_owned(), Old { value: member.value.into_value(), id, has_rivals })
        }));

        for (key, member) in new {
            self.change(map, key.into(), old.remove(key).as_ref(), Some(member))?;
        }
        for (key, removed) in &old {
            self.change(map, key.into(), Some(removed), None)?;
        }
        Ok(())
    }

    fn edit_list(&mut self, list: &ObjId, new: &[Json]) -> Result<(), AutomergeError> {
        let old = Vec::from_iter(self.tx.list_range(list, ..).map(|item| Old {
            id: item.id(),
            has_rivals: item.conflict,
            value: item.value.into_value(),
        }));
        let contents = Vec::from_iter(old.iter().map(|item| self.read(item).unwrap_or_default()));

        // The number of items that are final, and so the current index of the next old one.
        let mut done: usize = 0;
        for step in diff::steps(&contents, new) {
            match step {
                DiffOperation::Pair(from, to) => {
                    self.change(list, to.into(), Some(&old[from]), Some(&new[to]))?;
                }
                DiffOperation::Delete(from) => {
                    self.change(list, done.into(), Some(&old[from]), None)?;
                }
                DiffOperation::Insert(to) => self.insert(list, to, &new[to])?,
            }
            if !matches!(step, DiffOperation::Delete(_)) {
                done += 1;
            }
        }
        Ok(())
    }

    fn insert(&mut self, list: &ObjId, index: usize, item: &Json) -> Result<(), AutomergeError> {
        self.size.total += json::size(item);
        match self.hydrated(item) {
            hydrate::Value::Scalar(scalar) => self.tx.insert(list, index, scalar),
            object => self.tx.batch_create_object(list, index, &object, true).map(drop),
        }
    }

    /// Returns false if the text must be replaced instead.
    fn edit_text(&mut self, text: &ObjId, new: &str) -> Result<bool, AutomergeError> {
        let old = self.tx.text(text)?;
        if old == new {
            return Ok(true);
        }

        // Splice from the end, so that the earlier positions stay valid.
        let old = Vec::from_iter(old.chars());
        let wanted = Vec::from_iter(new.chars());
        for (removed, added) in diff::splices(&old, &wanted).into_iter().rev() {
            self.size.history += removed.len();
            self.size.total += added.len();
            let added = String::from_iter(&wanted[added]);
            let spliced =
                self.tx.splice_text(text, removed.start, removed.len().cast_signed(), &added);
            if spliced.is_err() {
                return Ok(false);
            }
        }

        // A client can put several characters into one element, which a splice cannot divide.
        Ok(self.tx.text(text)? == new)
    }

    fn read(&self, old: &Old) -> Option<Json> {
        json::value_at(self.tx, (old.value.clone(), old.id.clone()), None).ok()
    }

    /// A JSON value in the form from which Automerge creates a whole object at once.
    fn hydrated(&self, json: &Json) -> hydrate::Value {
        match json {
            Json::Object(object) => {
                let members =
                    object.iter().map(|(key, member)| (key.as_str(), self.hydrated(member)));
                members.filter(|(key, _)| *key != PROTOTYPE).collect::<HashMap<_, _>>().into()
            }
            Json::Array(items) => {
                Vec::from_iter(items.iter().map(|item| self.hydrated(item))).into()
            }
            Json::String(text) if self.strings == Strings::Text => {
                hydrate::Value::text(TextEncoding::UnicodeCodePoint, text)
            }
            _ => json::scalar(json).into(),
        }
    }
}

impl Strings {
    /// `None` if the value is stored as an object.
    pub(crate) fn scalar(self, json: &Json) -> Option<automerge::ScalarValue> {
        match json {
            Json::Object(_) | Json::Array(_) => None,
            Json::String(_) if self == Self::Text => None,
            _ => Some(json::scalar(json)),
        }
    }
}
