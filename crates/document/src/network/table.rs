//! One policy's part of the Automerge document: its objects, and the IDs that a new operation must name.
//!
//! Operations can be applied in any causal order, with the same result as in Automerge.

use std::collections::BTreeMap;

use fasti_events::event::canonical;
use serde::{Deserialize, Serialize};

use super::operation::{NewValue, OpId, Operation, WholeValue};
use super::text::Text;

#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct Table {
    objects: BTreeMap<OpId, Object>,
}

#[derive(Clone, Serialize, Deserialize)]
enum Object {
    Map(BTreeMap<String, KeyValues>),
    Text(Text),
    Whole(WholeValue),
}

/// The values of one key.
#[derive(Clone, Default, Serialize, Deserialize)]
struct KeyValues {
    /// Those that no operation has replaced or deleted, ascending.
    live: Vec<OpId>,
    /// The highest of all that the key has ever had.
    highest: Option<OpId>,
}

impl Table {
    /// A table without the policy. `policies` is the map that would contain it.
    pub(super) fn new(policies: OpId) -> Self {
        Self { objects: BTreeMap::from([(policies, Object::Map(BTreeMap::new()))]) }
    }

    /// The concurrent values of a key. The last one shows.
    pub(super) fn values(&self, map: OpId, key: &str) -> &[OpId] {
        self.register(map, key).map_or(&[], |register| &register.live)
    }

    /// The value with the highest ID that a key has ever had, unless that was deleted.
    pub(super) fn highest(&self, map: OpId, key: &str) -> Option<OpId> {
        let register = self.register(map, key)?;
        register.highest.filter(|id| register.live.contains(id))
    }

    /// They include the keys whose values were all deleted.
    pub(super) fn keys(&self, map: OpId) -> impl Iterator<Item = &str> {
        self.members(map).into_iter().flat_map(BTreeMap::keys).map(String::as_str)
    }

    /// Whether a value is a map whose keys are edited one by one.
    pub(super) fn is_map(&self, id: OpId) -> bool {
        self.members(id).is_some()
    }

    /// `None` unless the value is a text that can be spliced.
    pub(super) fn text(&self, id: OpId) -> Option<&Text> {
        match self.objects.get(&id)? {
            Object::Text(text) => Some(text),
            Object::Map(_) | Object::Whole(_) => None,
        }
    }

    /// A value as canonical JSON. `None` for a [map](Self::is_map).
    pub(super) fn json(&self, id: OpId) -> Option<Vec<u8>> {
        match self.objects.get(&id)? {
            Object::Map(_) => None,
            Object::Text(text) => Some(canonical(&text.string().into())),
            Object::Whole(value) => Some(value.json.clone()),
        }
    }

    /// See [`WholeValue::writes`].
    pub(super) fn whole_writes(&self, id: OpId) -> u32 {
        match self.objects.get(&id) {
            Some(Object::Whole(value)) => value.writes,
            _ => 0,
        }
    }

    pub(super) fn apply(&mut self, operation: &Operation) {
        match operation {
            Operation::Put { map, key, id, value, replaces } => {
                let object = match value {
                    NewValue::Map => Object::Map(BTreeMap::new()),
                    NewValue::Text => Object::Text(Text::default()),
                    NewValue::Whole(value) => Object::Whole(value.clone()),
                };
                self.objects.insert(*id, object);
                self.replace(*map, key, replaces, Some(*id));
            }
            Operation::Remove { map, key, replaces } => self.replace(*map, key, replaces, None),
            Operation::Insert { text, after, first, characters } => {
                if let Some(Object::Text(text)) = self.objects.get_mut(text) {
                    text.insert(*after, *first, characters);
                }
            }
            Operation::Delete { text, first, count } => {
                if let Some(Object::Text(text)) = self.objects.get_mut(text) {
                    text.delete(*first, *count);
                }
            }
        }
    }

    /// Drops replaced objects and deleted characters. Only for a state that all later operations have seen.
    pub(super) fn compact(&mut self, policies: OpId) {
        let mut live = BTreeMap::new();
        let mut pending = vec![policies];
        while let Some(id) = pending.pop() {
            let Some(mut object) = self.objects.remove(&id) else { continue };
            match &mut object {
                Object::Map(members) => {
                    members.retain(|_, register| !register.live.is_empty());
                    pending.extend(members.values().flat_map(|register| &register.live));
                }
                Object::Text(text) => text.drop_tombstones(),
                Object::Whole(_) => {}
            }
            live.insert(id, object);
        }
        self.objects = live;
    }

    fn register(&self, map: OpId, key: &str) -> Option<&KeyValues> {
        self.members(map)?.get(key)
    }

    fn members(&self, map: OpId) -> Option<&BTreeMap<String, KeyValues>> {
        match self.objects.get(&map)? {
            Object::Map(members) => Some(members),
            Object::Text(_) | Object::Whole(_) => None,
        }
    }

    fn replace(&mut self, map: OpId, key: &str, old: &[OpId], new: Option<OpId>) {
        let Some(Object::Map(members)) = self.objects.get_mut(&map) else { return };

        let register = members.entry(key.to_owned()).or_default();
        register.live.retain(|value| !old.contains(value));
        register.live.extend(new);
        register.live.sort_unstable();
        register.highest = register.highest.max(new);
    }
}
