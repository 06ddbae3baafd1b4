//! Reads JSON from an Automerge document, and writes it, changing only the values that differ.

use std::collections::{BTreeSet, HashMap};

use automerge::hydrate::{MapValue, Value};
use automerge::legacy::OpType;
use automerge::transaction::{Transactable as _, Transaction};
use automerge::{
    Automerge, AutomergeError, ChangeHash, ObjId, ObjType, Prop, ROOT, ReadDoc, ScalarValue,
};
use serde::{Deserialize, Serialize};
use serde_json::{Number, Value as Json};

use crate::diff::{self, Step};

/// The approximate memory for one value, apart from its key and text.
const VALUE_BYTES: usize = 16;

/// This key is left out, because the JavaScript library would make its value the object's prototype.
const PROTOTYPE: &str = "__proto__";

/// A document's approximate size in bytes.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub struct Size {
    pub(crate) total: usize,
    /// The part of the total that no longer shows.
    pub(crate) history: usize,
}

impl Size {
    /// The size of the current values.
    pub fn current(self) -> usize {
        self.total.saturating_sub(self.history)
    }
}

/// A value is or contains a date, a counter, a byte array or a number that is not finite.
pub(crate) struct NotJson;

/// The map at a path of maps, at some heads or now.
pub(crate) fn map_at(
    document: &impl ReadDoc,
    path: &[impl AsRef<str>],
    heads: Option<&[ChangeHash]>,
) -> Option<ObjId> {
    path.iter().try_fold(ROOT, |map, key| {
        let member = match heads {
            Some(heads) => document.get_at(&map, key.as_ref(), heads),
            None => document.get(&map, key.as_ref()),
        };
        let (value, id) = member.ok()??;
        (value == automerge::Value::Object(ObjType::Map)).then_some(id)
    })
}

/// The value at a path of maps, at some heads.
pub(crate) fn read(
    document: &Automerge,
    path: &[&str],
    heads: &[ChangeHash],
) -> Option<Result<Json, NotJson>> {
    let (key, parents) = path.split_last()?;
    member(document, &map_at(document, parents, Some(heads))?, key, heads)
}

/// A map's member at some heads. Both kinds of string become JSON strings.
pub(crate) fn member(
    document: &Automerge,
    map: &ObjId,
    key: &str,
    heads: &[ChangeHash],
) -> Option<Result<Json, NotJson>> {
    Some(value_at(document, document.get_at(map, key, heads).ok()??, heads))
}

pub(crate) fn value_at(
    document: &Automerge,
    value: (automerge::Value<'_>, ObjId),
    heads: &[ChangeHash],
) -> Result<Json, NotJson> {
    match value {
        (automerge::Value::Scalar(scalar), _) => to_json(&Value::Scalar(scalar.into_owned())),
        (automerge::Value::Object(ObjType::Text), text) => {
            Ok(document.text_at(text, heads).map_err(|_| NotJson)?.into())
        }
        (_, object) => {
            to_json(&ReadDoc::hydrate(document, object, Some(heads)).map_err(|_| NotJson)?)
        }
    }
}

/// A key as a part of a JSON Pointer (RFC 6901).
pub(crate) fn escape(key: &str) -> String {
    key.replace('~', "~0").replace('/', "~1")
}

/// The first key of a path of escaped keys.
pub(crate) fn first_key(path: &str) -> String {
    path.split('/').next().unwrap_or_default().replace("~1", "/").replace("~0", "~")
}

/// The approximate memory for a value.
pub(crate) fn size(value: &Json) -> usize {
    let content = match value {
        Json::Object(members) => members.iter().map(|(key, member)| key.len() + size(member)).sum(),
        Json::Array(items) => items.iter().map(size).sum(),
        Json::String(text) => text.len(),
        _ => 0,
    };
    VALUE_BYTES + content
}

/// Removes all values at a path of maps, if there are any.
pub(crate) fn remove(
    tx: &mut Transaction<'_>,
    size: &mut Size,
    path: &[impl AsRef<str>],
) -> Result<(), AutomergeError> {
    let Some((key, parents)) = path.split_last() else { return Ok(()) };
    map_at(tx, parents, None).map_or(Ok(()), |map| set(tx, size, &map, key.as_ref(), None))
}

/// Sets a member of a map, or removes it.
pub(crate) fn set(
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
            for key in BTreeSet::from_iter(new.keys().chain(old.keys())) {
                update(tx, size, &map, key.as_str().into(), old.get(key), new.get(key))?;
            }
        }
        (Some(list), Some(Value::List(old)), Some(Value::List(new))) => {
            let [old, new] =
                [old, new].map(|list| Vec::from_iter(list.iter().map(|item| &item.value)));
            splice(tx, size, &list, &old, &new)?;
        }
        _ => {
            let key_bytes = prop.as_str().map_or(0, str::len);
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

/// Changes a list in place, because clients' next edits refer to it and to its items.
fn splice(
    tx: &mut Transaction<'_>,
    size: &mut Size,
    list: &ObjId,
    old: &[&Value],
    new: &[&Value],
) -> Result<(), AutomergeError> {
    let mut done: usize = 0;
    for step in diff::steps(old, new) {
        match step {
            Step::Pair(from, to) => {
                update(tx, size, list, to.into(), Some(old[from]), Some(new[to]))?;
            }
            Step::Delete(from) => update(tx, size, list, done.into(), Some(old[from]), None)?,
            Step::Insert(to) => {
                size.total += bytes(new[to]);
                match new[to] {
                    Value::Scalar(scalar) => tx.insert(list, to, scalar.clone())?,
                    object => drop(tx.batch_create_object(list, to, object, true)?),
                }
            }
        }
        done += usize::from(!matches!(step, Step::Delete(_)));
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

/// The operation that writes a scalar, or an empty map or list.
pub(crate) fn action(json: &Json) -> OpType {
    match json {
        Json::Object(_) => OpType::Make(ObjType::Map),
        Json::Array(_) => OpType::Make(ObjType::List),
        _ => OpType::Put(scalar(json)),
    }
}

fn from_json(json: &Json) -> Value {
    match json {
        Json::Object(object) => {
            let members = object.iter().map(|(key, member)| (key.as_str(), from_json(member)));
            members.filter(|(key, _)| *key != PROTOTYPE).collect::<HashMap<_, _>>().into()
        }
        Json::Array(items) => items.iter().map(from_json).collect::<Vec<_>>().into(),
        _ => scalar(json).into(),
    }
}

/// Strings become scalars, because collaborative text takes an operation for each character.
fn scalar(json: &Json) -> ScalarValue {
    match json {
        Json::String(text) => ScalarValue::Str(text.as_str().into()),
        Json::Number(number) => {
            let integer =
                number.as_i64().map(ScalarValue::Int).or(number.as_u64().map(ScalarValue::Uint));
            integer.unwrap_or(ScalarValue::F64(number.as_f64().unwrap_or_default()))
        }
        Json::Bool(value) => ScalarValue::Boolean(*value),
        _ => ScalarValue::Null,
    }
}

fn to_json(value: &Value) -> Result<Json, NotJson> {
    Ok(match value {
        Value::Map(map) => {
            let mut members = Vec::from_iter(map.iter());
            members.sort_by_key(|(key, _)| *key);
            let member =
                |(key, member): (&String, &MapValue)| Ok((key.clone(), to_json(&member.value)?));
            Json::Object(members.into_iter().map(member).collect::<Result<_, _>>()?)
        }
        Value::List(list) => {
            list.iter().map(|item| to_json(&item.value)).collect::<Result<_, _>>()?
        }
        Value::Text(text) => text.to_string().into(),
        Value::Scalar(ScalarValue::Str(text)) => text.as_str().into(),
        Value::Scalar(ScalarValue::Int(number)) => (*number).into(),
        Value::Scalar(ScalarValue::Uint(number)) => (*number).into(),
        Value::Scalar(ScalarValue::F64(number)) => Number::from_f64(*number).ok_or(NotJson)?.into(),
        Value::Scalar(ScalarValue::Boolean(value)) => (*value).into(),
        Value::Scalar(ScalarValue::Null) => Json::Null,
        Value::Scalar(_) => return Err(NotJson),
    })
}
