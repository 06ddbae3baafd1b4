//! The JSON Schemas of publications, whose values are validated field by field.

use fasti_base::schema;
use schemars::{Schema, SchemaGenerator, json_schema};
use serde_json::{Value, json};

use super::documents::Document;
use super::fields::{ADD, Kind, REMOVE, START, TERMS};
use super::{PolicyEvent, PolicyKind};

schema!("PolicyPayload" for Payload = payload);
schema!("PolicyOffice" for Office = office);
schema!("PolicyMeeting" for Meeting = meeting);
schema!("Publication" for PlainEnvelope = plain_envelope);
schema!("CloudEvent" for CloudEnvelope = cloud_envelope);
schema!("PolicyEvent" for PolicyEvent = policy_event);

// The parts that `PolicyEvent::from_json` reads.
enum Payload {}
enum Office {}
enum Meeting {}
enum PlainEnvelope {}
enum CloudEnvelope {}

/// The schema of a term's stored value.
pub fn value(generator: &mut SchemaGenerator, kind: Kind) -> Value {
    let day = json!({ "type": "string", "format": "date" });
    let map = |values: Value| json!({ "type": "object", "additionalProperties": values });
    match kind {
        Kind::Id | Kind::Text | Kind::Internal => json!({ "type": "string" }),
        Kind::Day | Kind::LastDay => day,
        Kind::Offices => json!({ "type": "array", "items": generator.subschema_for::<Office>() }),
        Kind::Meeting => {
            json!({ "type": "array", "maxItems": 1, "items": generator.subschema_for::<Meeting>() })
        }
        Kind::Stay => json!({ "anyOf": [{ "type": "boolean" }, value(generator, Kind::Offices)] }),
        Kind::Documents => {
            json!({ "type": "array", "items": generator.subschema_for::<Document>() })
        }
        Kind::Deadlines => map(day),
        Kind::Moves => map(json!({ "type": "string", "examples": ["2027-06-01T09:00"] })),
        Kind::Amendments => map(map(json!(true))),
        Kind::Review => json!({ "type": "string", "pattern": "^(draft|proposal)$" }),
    }
}

/// Allows null in place of a value, or of a map's values.
fn nullable(mut schema: Value) -> Value {
    if let Some(values) = schema.get_mut("additionalProperties").filter(|values| values.is_object())
    {
        *values = nullable(values.take());
    }
    match schema.get_mut("type") {
        Some(kind) => *kind = json!([kind, "null"]),
        None => return json!({ "anyOf": [schema, { "type": "null" }] }),
    }
    schema
}

fn payload(generator: &mut SchemaGenerator) -> Schema {
    let mut properties = json!({});
    for term in TERMS {
        properties[term.name] = match term.kind {
            Kind::Internal => continue,
            Kind::Id => {
                json!({ "type": "string", "minLength": 1, "maxLength": 200, "examples": ["YSP-2024"] })
            }
            Kind::LastDay => {
                nullable(json!({ "type": "string", "pattern": "^([0-9]{4}-[0-9]{2}-[0-9]{2})?$" }))
            }
            Kind::Meeting => nullable(meeting_change(generator)),
            Kind::Stay => {
                let offices = value(generator, Kind::Offices);
                json!({ "anyOf": [{ "type": "boolean" }, offices, addition(&offices), { "type": "null" }] })
            }
            Kind::Documents => {
                let documents = value(generator, Kind::Documents);
                let names = json!({ "type": "array", "items": { "type": "string" } });
                let change =
                    json!({ "type": "object", "properties": { ADD: documents, REMOVE: names } });
                json!({ "anyOf": [documents, change, { "type": "null" }] })
            }
            kind => nullable(value(generator, kind)),
        };
        properties[term.name]["description"] = json!(term.about);
    }
    properties[START.name]["examples"] = json!(["2024-04-01"]);
    json_schema!({
        "description": "A policy's fields. Additional fields are stored unchanged.",
        "type": "object",
        "required": ["policy_id"],
        "properties": properties,
    })
}

/// A meeting whose members are all optional, and can be null.
fn meeting_change(generator: &mut SchemaGenerator) -> Value {
    let mut members = json!(meeting(generator))["properties"].take();
    for member in members.as_object_mut().into_iter().flat_map(|members| members.values_mut()) {
        *member = nullable(member.take());
    }
    let days = members["except"].take();
    members["except"] = json!({ "anyOf": [days, addition(&days)] });
    json!({ "type": "object", "properties": members })
}

/// An object that adds items to a list.
fn addition(list: &Value) -> Value {
    json!({ "type": "object", "required": [ADD], "properties": { ADD: list } })
}

fn office(_: &mut SchemaGenerator) -> Schema {
    json_schema!({
        "description": "An office's name or key. Fasti stores the object form.",
        "anyOf": [{ "type": "string" }, {
            "type": "object",
            "required": ["office"],
            "properties": { "office": { "type": "string" }, "name": { "type": "string" } },
        }],
    })
}

fn meeting(_: &mut SchemaGenerator) -> Schema {
    json_schema!({
        "type": "object",
        "required": ["time", "timeZone", "duration", "rule"],
        "properties": {
            "title": { "type": "string", "description": "The default is the policy's title." },
            "time": { "type": "string", "pattern": "^[0-9]{2}:[0-9]{2}$", "examples": ["09:00"] },
            "timeZone": { "type": "string", "examples": ["America/Denver"] },
            "duration": { "type": "string", "examples": ["PT1H"] },
            "rule": { "type": "string", "description": "An RRULE (RFC 5545).", "examples": ["FREQ=WEEKLY;BYDAY=MO"] },
            "except": { "type": "array", "description": "Days without a meeting.", "items": { "type": "string", "format": "date" } },
            "room": {
                "description": "The name or ID of a resource to book. Fasti stores the object form.",
                "anyOf": [{ "type": "string" }, {
                    "type": "object",
                    "required": ["id"],
                    "properties": { "id": { "type": "string" }, "name": { "type": "string" } },
                }],
            },
        },
    })
}

fn base() -> Schema {
    json_schema!({
        "description": "A delivery's `base`, which may also be `fasti:base` in the payload. Only fields that differ from that delivery are written.",
        "type": ["string", "null"],
    })
}

/// It has no format, because a write-back applies despite an unreadable time.
fn time() -> Schema {
    json_schema!({
        "description": "When the sender made the change, in RFC 3339. It replaces no newer value that the sender had not seen.",
        "type": ["string", "null"],
    })
}

fn reason() -> Schema {
    json_schema!({
        "description": "Why the policy changes, in up to 2,000 bytes. All offices can read it. It is not a term.",
        "type": ["string", "null"],
    })
}

fn plain_envelope(generator: &mut SchemaGenerator) -> Schema {
    json_schema!({
        "type": "object",
        "required": ["type", "payload"],
        "properties": {
            "type": generator.subschema_for::<PolicyKind>(),
            "payload": generator.subschema_for::<Payload>(),
            "base": base(),
            "time": time(),
            "reason": reason(),
        },
    })
}

fn cloud_envelope(generator: &mut SchemaGenerator) -> Schema {
    json_schema!({
        "description": "A CloudEvent 1.0. Additional attributes are ignored.",
        "type": "object",
        "required": ["specversion", "id", "source", "type", "data"],
        "properties": {
            "specversion": { "type": "string", "const": "1.0" },
            "id": { "type": "string", "minLength": 1 },
            "source": { "type": "string", "minLength": 1 },
            "type": generator.subschema_for::<PolicyKind>(),
            "data": generator.subschema_for::<Payload>(),
            "base": base(),
            "time": time(),
            "reason": reason(),
        },
    })
}

fn policy_event(generator: &mut SchemaGenerator) -> Schema {
    json_schema!({
        "anyOf": [generator.subschema_for::<PlainEnvelope>(), generator.subschema_for::<CloudEnvelope>()],
    })
}
