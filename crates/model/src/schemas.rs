//! JSON Schemas that cannot be derived.

use fasti_base::error::Object;
use fasti_base::schema;
use fasti_policy::PolicyKind;
use fasti_policy::fields::{Kind, TERMS};
use fasti_policy::schemas::value;
use schemars::{Schema, SchemaGenerator, json_schema};
use serde_json::json;

use crate::EventText;

schema!("Event" for EventText = event);

/// The API adds this member to a conflict value.
pub(crate) fn author_time(schema: &mut Schema) {
    schema.ensure_object()["properties"]["changed"] = json!({
        "type": "integer",
        "format": "int64",
        "description": "When its author made the edit, if that differs from `time` (Unix milliseconds). Concurrent values rank by it.",
    });
}

fn event(generator: &mut SchemaGenerator) -> Schema {
    let object = json_schema!({ "type": "object", "additionalProperties": true });
    let stored = TERMS.iter().filter(|term| term.is_delivered() || term.kind == Kind::Amendments);
    let stored = stored.filter(|term| !term.member.is_empty());
    let mut terms =
        Object::from_iter(stored.map(|term| (term.member.to_owned(), value(generator, term.kind))));
    terms.insert("type".into(), json!(generator.subschema_for::<PolicyKind>()));
    terms.insert("payload".into(), json!(object));
    json_schema!({
        "description": "An event or task in JSCalendar (RFC 8984). Only common properties are listed. \
            Custom properties need a prefix, as in `example.org:budget`.",
        "type": "object",
        "additionalProperties": true,
        "properties": {
            "@type": { "type": "string", "enum": ["Event", "Task", "fasti:Journal"] },
            "uid": { "type": "string", "minLength": 1, "maxLength": 255 },
            "title": { "type": "string" },
            "description": { "type": "string" },
            "start": { "type": "string", "description": "A local date-time. Optional for tasks.", "examples": ["2024-04-01T09:00:00"] },
            "duration": { "type": "string", "examples": ["PT1H"] },
            "due": { "type": "string", "description": "A task's local due date-time." },
            "timeZone": { "type": ["string", "null"], "examples": ["America/Denver"] },
            "showWithoutTime": { "type": "boolean", "description": "Whether it is an all-day event." },
            "status": { "type": "string", "enum": ["confirmed", "cancelled", "tentative"] },
            "locations": {
                "type": "object",
                "additionalProperties": { "type": "object", "properties": { "name": { "type": "string" } }, "additionalProperties": true },
            },
            "recurrenceRules": { "type": "array", "items": object },
            "recurrenceOverrides": { "type": "object", "description": "Patches by recurrence ID.", "additionalProperties": object },
            "fasti:calendar": { "type": "string", "description": "The calendar's ID, or `default` if absent. A write may give its title." },
            "fasti:partOf": {
                "description": "The policy that sets this meeting or deadline. Such events are read-only.",
                "type": "object",
                "additionalProperties": true,
                "properties": { "uid": { "type": "string" }, "policy": { "type": "string" } },
            },
            "fasti:policy": {
                "description": "The published fields of a policy.",
                "type": "object",
                "additionalProperties": true,
                "properties": terms,
            },
        },
    })
}
