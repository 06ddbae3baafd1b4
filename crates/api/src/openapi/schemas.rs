//! Rewrites derived JSON Schemas into the forms that client generators understand.

use std::collections::BTreeMap;

use schemars::Schema;
use schemars::transform::transform_subschemas;
use serde_json::{Value, json};

use crate::http::operation::Schemas;

/// The named schemas of requests and responses, sorted.
///
/// # Panics
/// If a name stands for different schemas in requests and responses. Every API test builds the description.
pub(super) fn components(mut schemas: Schemas) -> BTreeMap<String, Value> {
    let mut components = BTreeMap::new();
    let requests = schemas.requests.take_definitions(false);
    for (name, schema) in requests.into_iter().chain(schemas.responses.take_definitions(false)) {
        let schema = simplified(schema);
        let first = components.entry(name.clone()).or_insert_with(|| schema.clone());
        assert!(*first == schema, "{name} differs between requests and responses");
    }
    components
}

/// The schema of a query parameter or a header, which can be absent but never null.
pub(super) fn parameter(mut schema: Value) -> Value {
    // An optional value is `anyOf: [T, null]` or `type: [T, "null"]`. Both become `T`.
    if let Some(alternatives) = schema.get_mut("anyOf") {
        schema = alternatives[0].take();
    }
    if schema["type"].is_array() {
        schema["type"] = schema["type"][0].take();
    }
    if let Some(object) = schema.as_object_mut() {
        object.shift_remove("description");
    }
    simplified(schema)
}

fn simplified(schema: Value) -> Value {
    let mut schema = Schema::try_from(schema).unwrap_or_default();
    simplify(&mut schema);
    schema.into()
}

fn simplify(schema: &mut Schema) {
    merge_constants(schema);
    // OpenAPI defines no unsigned formats.
    if schema.get("format").and_then(Value::as_str).is_some_and(|name| name.starts_with("uint")) {
        schema.insert("format".into(), "int64".into());
    }
    // Both forms allow any item, but generators reject the Boolean one.
    if schema.get("items") == Some(&Value::Bool(true)) {
        schema.insert("items".into(), json!({}));
    }
    // Empty defaults tell the reader nothing, and generators reject objects as defaults.
    let is_useful = |default: &Value| match default {
        Value::Bool(_) | Value::Number(_) => true,
        Value::String(text) => !text.is_empty(),
        Value::Null | Value::Array(_) | Value::Object(_) => false,
    };
    if !schema.get("default").is_some_and(is_useful) {
        schema.remove("default");
    }
    transform_subschemas(&mut simplify, schema);
}

/// Turns a `oneOf` of documented constants into an `enum`, and lists their meanings in the description.
fn merge_constants(schema: &mut Schema) {
    let Some(variants) = schema.get("oneOf").and_then(Value::as_array) else { return };
    let names = variants.iter().map(|variant| variant["const"].as_str().map(str::to_owned));
    let Some(names) = names.collect::<Option<Vec<_>>>() else { return };

    let mut description = schema.as_value()["description"].as_str().unwrap_or_default().to_owned();
    description.push('\n');
    for (name, variant) in names.iter().zip(variants) {
        let meaning = variant["description"].as_str().unwrap_or_default();
        description.push_str(&format!("\n- `{name}`: {meaning}"));
    }

    schema.remove("oneOf");
    schema.insert("description".into(), description.trim_start().into());
    schema.insert("type".into(), "string".into());
    schema.insert("enum".into(), json!(names));
}
