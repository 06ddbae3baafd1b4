//! Reads an Automerge document's values as JSON. A version of a document is named by the hashes of its heads.

use automerge::{Automerge, ChangeHash, ObjId, ObjType, ROOT, ReadDoc, ScalarValue, Value};
use serde::{Deserialize, Serialize};
use serde_json::{Number, Value as Json};

/// This key is left out, because the JavaScript library would make its value the object's prototype.
pub(crate) const PROTOTYPE: &str = "__proto__";
/// The approximate memory for one value, apart from its key and text.
const VALUE_BYTES: usize = 16;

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

    /// The approximate memory for a loaded document, with Automerge's indexes.
    pub(crate) fn memory(self) -> usize {
        2 * self.total
    }

    pub(crate) fn add_history(&mut self, bytes: usize) {
        self.total += bytes;
        self.history += bytes;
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
        let (value, id) = member.ok().flatten()?;
        (value == Value::Object(ObjType::Map)).then_some(id)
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
    let member = document.get_at(map, key, heads).ok().flatten()?;
    Some(value_at(document, member, Some(heads)))
}

/// A value with its content, at some heads or now.
pub(crate) fn value_at(
    document: &impl ReadDoc,
    (value, id): (Value<'_>, ObjId),
    heads: Option<&[ChangeHash]>,
) -> Result<Json, NotJson> {
    let read =
        |id, value: automerge::ValueRef<'_>| value_at(document, (value.into_value(), id), heads);
    match value {
        Value::Scalar(scalar) => from_scalar(&scalar),
        Value::Object(ObjType::Text) => {
            let text =
                heads.map_or_else(|| document.text(&id), |heads| document.text_at(&id, heads));
            text.map(Json::from).map_err(|_| NotJson)
        }
        Value::Object(ObjType::List) => {
            let items = heads.map_or_else(
                || document.list_range(&id, ..),
                |heads| document.list_range_at(&id, .., heads),
            );
            items.map(|item| read(item.id(), item.value)).collect()
        }
        Value::Object(_) => {
            let members = heads.map_or_else(
                || document.map_range(&id, ..),
                |heads| document.map_range_at(&id, .., heads),
            );
            members
                .map(|member| Ok((member.key.to_string(), read(member.id(), member.value)?)))
                .collect()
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

/// Null for a map or a list.
pub(crate) fn scalar(json: &Json) -> ScalarValue {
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

fn from_scalar(scalar: &ScalarValue) -> Result<Json, NotJson> {
    Ok(match scalar {
        ScalarValue::Str(text) => text.as_str().into(),
        ScalarValue::Int(number) => (*number).into(),
        ScalarValue::Uint(number) => (*number).into(),
        ScalarValue::F64(number) => Number::from_f64(*number).ok_or(NotJson)?.into(),
        ScalarValue::Boolean(value) => (*value).into(),
        ScalarValue::Null => Json::Null,
        _ => return Err(NotJson),
    })
}
