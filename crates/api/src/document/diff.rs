//! Writes JSON into an Automerge document, changing only the values that differ.

use std::collections::HashMap;

use automerge::hydrate::Value;
use automerge::transaction::{Transactable as _, Transaction};
use automerge::{AutomergeError, ObjId, Prop, ReadDoc as _, ScalarValue};
use serde::{Deserialize, Serialize};
use serde_json::Value as Json;

/// The approximate memory for one value, apart from its key and text.
const VALUE_BYTES: usize = 16;

/// This key is left out, because the JavaScript library would make its value the object's prototype.
const PROTOTYPE: &str = "__proto__";

/// A document's approximate size in bytes.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct Size {
    pub(super) total: usize,
    /// The part of the total that no longer shows.
    pub(super) history: usize,
}

/// Sets a member of a map, or removes it.
pub(super) fn set(
    tx: &mut Transaction<'_>,
    size: &mut Size,
    map: &ObjId,
    key: &str,
    new: Option<&Json>,
) -> Result<(), AutomergeError> {
    let old = match tx.get(map, key)? {
        Some((automerge::Value::Scalar(scalar), _)) => Some(Value::Scalar(scalar.into_owned())),
        Some((_, object)) => Some(tx.hydrate(&object, None)?),
        None => None,
    };
    update(
        tx,
        size,
        map,
        key.into(),
        old.as_ref(),
        new.filter(|_| key != PROTOTYPE).map(from_json).as_ref(),
    )
}

fn update(
    tx: &mut Transaction<'_>,
    size: &mut Size,
    parent: &ObjId,
    prop: Prop,
    old: Option<&Value>,
    new: Option<&Value>,
) -> Result<(), AutomergeError> {
    if old == new {
        return Ok(());
    }
    match (tx.get(parent, prop.clone())?.map(|(_, id)| id), old, new) {
        (Some(map), Some(Value::Map(old)), Some(Value::Map(new))) => {
            for key in new.keys().chain(old.keys().filter(|key| !new.contains_key(*key))) {
                update(tx, size, &map, key.as_str().into(), old.get(key), new.get(key))?;
            }
        }
        (Some(list), Some(Value::List(old)), Some(Value::List(new))) if old.len() == new.len() => {
            for (index, (old, new)) in old.iter().zip(new.iter()).enumerate() {
                update(tx, size, &list, index.into(), Some(&old.value), Some(&new.value))?;
            }
        }
        _ => {
            let key_bytes = prop.to_string().len();
            size.history += old.map_or(0, |old| key_bytes + bytes(old));
            size.total += new.map_or(0, |new| key_bytes + bytes(new));
            match new {
                None => tx.delete(parent, prop)?,
                Some(Value::Scalar(scalar)) => tx.put(parent, prop, scalar.clone())?,
                Some(object) => drop(tx.batch_create_object(parent, prop, object, false)?),
            }
        }
    }
    Ok(())
}

fn bytes(value: &Value) -> usize {
    let content = match value {
        Value::Map(map) => map.iter().map(|(key, member)| key.len() + bytes(&member.value)).sum(),
        Value::List(list) => list.iter().map(|item| bytes(&item.value)).sum(),
        Value::Scalar(ScalarValue::Str(text)) => text.len(),
        _ => 0,
    };
    VALUE_BYTES + content
}

/// Strings become scalars, because collaborative text takes an operation for each character.
fn from_json(json: &Json) -> Value {
    match json {
        Json::Object(object) => {
            let members = object.iter().map(|(key, member)| (key.as_str(), from_json(member)));
            members.filter(|(key, _)| *key != PROTOTYPE).collect::<HashMap<_, _>>().into()
        }
        Json::Array(items) => items.iter().map(from_json).collect::<Vec<_>>().into(),
        Json::String(text) => ScalarValue::Str(text.as_str().into()).into(),
        Json::Number(number) => {
            let integer =
                number.as_i64().map(ScalarValue::Int).or(number.as_u64().map(ScalarValue::Uint));
            integer.unwrap_or(ScalarValue::F64(number.as_f64().unwrap_or_default())).into()
        }
        Json::Bool(value) => ScalarValue::Boolean(*value).into(),
        Json::Null => ScalarValue::Null.into(),
    }
}
