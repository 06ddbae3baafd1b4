//! Reads an Automerge document's values as JSON. A version of a document is named by the hashes of its heads.

use automerge::{ChangeHash, ObjId, ObjType, ReadDoc, ScalarValue, Value};
use serde_json::{Number, Value as Json};

/// This key is left out, because the JavaScript library would make its value the object's prototype.
pub(crate) const PROTOTYPE: &str = "__proto__";

/// A value is or contains a date, a counter, a byte array or a number that is not finite.
pub(crate) struct NotJson;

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
