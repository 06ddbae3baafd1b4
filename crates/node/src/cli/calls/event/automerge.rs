//! Exports the calendar as one Automerge document, whose root maps each UID to a JSCalendar event. A field with a
//! conflict has both values, and Automerge shows the same one as Fasti.

use std::collections::HashMap;

use anyhow::Context as _;
use automerge::transaction::Transactable as _;
use automerge::{ActorId, AutoCommit, ObjId, ROOT, ReadDoc as _, ScalarValue, hydrate};
use fasti_base::error::Object;
use fasti_model::command::ConflictKind;
use serde_json::Value;

use crate::cli::calls::conflicts::{Conflict, Side};

/// Builds and saves the document. An event without a `uid` is left out.
pub(crate) fn document(events: &[Object], conflicts: &[Conflict]) -> anyhow::Result<Vec<u8>> {
    let by_uid = events.iter().filter_map(|event| Some((event.get("uid")?.as_str()?, map(event))));
    let export = ActorId::random();
    let mut document = AutoCommit::new().with_actor(actor(&export, 0));
    document.init_root_from_hydrate(&hydrate::Map::from(by_uid.collect::<HashMap<_, _>>()))?;

    // A participant stays removed until its conflict is decided.
    let of_fields = conflicts.iter().filter(|conflict| {
        conflict.kind.is(ConflictKind::Field)
            && conflict.sides.first().is_some_and(|winner| !winner.value.is_null())
    });
    for Conflict { uid, path, sides, .. } in of_fields {
        add_sides(&mut document, &export, uid, path, sides)
            .with_context(|| format!("cannot export the values of {path:?} in event {uid:?}"))?;
    }
    Ok(document.save())
}

/// Writes each side's value in a fork of its own, and merges the forks, so that Automerge sees a conflict too. The first side gets
/// the highest actor, and so wins.
fn add_sides(
    document: &mut AutoCommit,
    export: &ActorId,
    uid: &str,
    path: &str,
    sides: &[Side],
) -> anyhow::Result<()> {
    let mut keys = fasti_events::event::keys(path);
    let Some(last) = keys.next_back() else { return Ok(()) };
    let mut at = ROOT;
    for key in std::iter::once(uid.to_owned()).chain(keys) {
        // The field's parent lost another conflict, or its calendar is not exported.
        let Some((_, inner)) = document.get(&at, key)? else { return Ok(()) };
        at = inner;
    }

    // Automerge ignores a write of the value that is already there.
    document.delete(&at, last.as_str())?;
    let values = sides.iter().rev().map(|side| &side.value).filter(|value| !value.is_null());
    let mut forks = Vec::new();
    for (value, rank) in values.zip(1..) {
        let mut fork = document.fork().with_actor(actor(export, rank));
        put(&mut fork, &at, &last, value)?;
        forks.push(fork);
    }
    for fork in &mut forks {
        document.merge(fork)?;
    }
    Ok(())
}

/// Each export has its own actors, because Automerge refuses to merge different changes by one actor.
fn actor(export: &ActorId, rank: u16) -> ActorId {
    ActorId::from([export.to_bytes(), &rank.to_be_bytes()].concat())
}

fn put(
    document: &mut AutoCommit,
    at: &ObjId,
    key: &str,
    value: &Value,
) -> Result<(), automerge::AutomergeError> {
    match hydrated(value) {
        hydrate::Value::Scalar(value) => document.put(at, key, value),
        value => document.batch_create_object(at, key, &value, false).map(drop),
    }
}

fn map(object: &Object) -> hydrate::Value {
    let members = object.iter().map(|(name, value)| (name.as_str(), hydrated(value)));
    hydrate::Value::from(members.collect::<HashMap<_, _>>())
}

fn hydrated(value: &Value) -> hydrate::Value {
    let scalar = match value {
        Value::Object(object) => return map(object),
        Value::Array(items) => return items.iter().map(hydrated).collect::<Vec<_>>().into(),
        Value::Null => ScalarValue::Null,
        Value::Bool(value) => ScalarValue::Boolean(*value),
        Value::Number(number) => match number.as_i64() {
            Some(value) => ScalarValue::Int(value),
            None => ScalarValue::F64(number.as_f64().unwrap_or_default()),
        },
        Value::String(text) => ScalarValue::Str(text.as_str().into()),
    };
    hydrate::Value::Scalar(scalar)
}

#[cfg(test)]
mod tests {
    use automerge::Automerge;
    use serde_json::json;

    use super::*;

    #[test]
    fn two_exports_can_be_merged() {
        let export = |uids: [&str; 2]| {
            let events = uids.map(|uid| Object::from_iter([("uid".to_owned(), json!(uid))]));
            Automerge::load(&document(&events, &[]).unwrap()).unwrap()
        };
        let mut merged = export(["a", "b"]);
        merged.merge(&mut export(["a", "c"])).unwrap();
        assert_eq!(merged.keys(ROOT).collect::<Vec<_>>(), ["a", "b", "c"]);
    }

    #[test]
    fn a_field_that_was_edited_two_ways_has_both_values() {
        let event = json!({
            "uid": "a", "title": "Hall", "locations": { "1": { "name": "Room 2" } }, "days": [1, 2.5, true],
        });
        let Value::Object(event) = event else { unreachable!() };
        let conflict = |kind: &str, path: &str, values: [&str; 2]| -> Conflict {
            let hash = "0".repeat(64);
            let values = values.map(|value| {
                json!({ "value": value, "what": "", "office": hash, "name": "", "time": 0, "entry": hash })
            });
            let conflict = json!({
                "id": "", "kind": kind, "uid": "a", "title": "", "problem": "", "path": path,
                "values": values, "choices": [],
            });
            serde_json::from_value(conflict).unwrap()
        };
        let conflicts = [
            conflict("field", "title", ["Hall", "Gym"]),
            conflict("field", "locations/1/name", ["Room 2", "Room 1"]),
            conflict("booking", "title", ["", ""]),
        ];
        let document = Automerge::load(&document(&[event], &conflicts).unwrap()).unwrap();
        let (_, a) = document.get(ROOT, "a").unwrap().unwrap();
        let text = |at: &ObjId, key: &str| {
            let (value, _) = document.get(at, key).unwrap().unwrap();
            let all = document.get_all(at, key).unwrap().len();
            (value.as_str().map(str::to_owned), all)
        };
        assert_eq!(text(&a, "title"), (Some("Hall".into()), 2));
        let (_, locations) = document.get(&a, "locations").unwrap().unwrap();
        let (_, first) = document.get(&locations, "1").unwrap().unwrap();
        assert_eq!(text(&first, "name"), (Some("Room 2".into()), 2));
        let (_, days) = document.get(&a, "days").unwrap().unwrap();
        assert_eq!(document.length(&days), 3);
    }
}
