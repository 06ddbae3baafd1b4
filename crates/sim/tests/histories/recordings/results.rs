//! The results of a log that no later release may change.
//!
//! Only values that follow from the entries are here. Wording for users, deliveries and a policy's `state` can change.

use serde_json::{Map, Value, json};

use super::OBSERVER;
use crate::histories::client::Content;
use crate::histories::oracles::network_document::{Served, rivals};
use crate::histories::world::{World, items, text};

/// The member for the document's ID and heads, which only releases with the same document format share.
pub(super) const IDENTITY: &str = "document_identity";

pub(super) fn read(world: &mut World) -> Value {
    let mut results = json!({
        "events": list(world, "events", event),
        "policies": list(world, "policies", policy),
        "conflicts": list(world, "conflicts", conflict),
        "bookings": list(world, "bookings", booking),
    });

    // A network below level 2 has no document.
    let status = world.get(OBSERVER.operator(), "/v1/status");
    if status["level"]["active"] != 1 {
        let mut served = Served::read(world, OBSERVER).unwrap();
        let status = world.get(OBSERVER.operator(), "/v1/status");
        let (url, heads) = served.identity();
        results["document"] = document(&served);
        results[IDENTITY] =
            json!({ "format": status["automerge"]["format"], "url": url, "heads": heads });
    }
    results
}

/// The items of a list that `pinned` selects, in an order that does not depend on their arrival.
fn list(world: &mut World, name: &str, pinned: fn(&Value) -> Option<Value>) -> Vec<Value> {
    let version = if name == "events" { "&version=working" } else { "" };
    let page = world.get(OBSERVER.operator(), &format!("/v1/{name}?limit=1000{version}"));
    let mut all: Vec<Value> = items(&page[name]).iter().filter_map(pinned).collect();
    all.iter_mut().for_each(Value::sort_all_objects);
    all.sort_by_cached_key(Value::to_string);
    all
}

/// A policy's meetings and deadlines are left out, because they only present its terms.
fn event(view: &Value) -> Option<Value> {
    let is_part = view["event"].get("fasti:partOf").is_some();
    (!is_part).then(|| view["event"].clone())
}

fn policy(policy: &Value) -> Option<Value> {
    let names = ["uid", "version", "stage", "changed", "disputed", "superseded_by", "content"];
    let mut pinned = select(policy, &names);
    pinned["approved"] =
        items(&policy["approved"]).iter().map(|one| one["content"].clone()).collect();
    pinned["adopted"] = policy["adopted"]["content"].clone();
    pinned["terms"] = select(&policy["terms"], &["standing", "payload"]);
    Some(pinned)
}

fn conflict(conflict: &Value) -> Option<Value> {
    let mut pinned = select(conflict, &["uid", "kind", "path"]);
    pinned["values"] =
        items(&conflict["values"]).iter().map(|side| side["value"].clone()).collect();
    Some(pinned)
}

fn booking(booking: &Value) -> Option<Value> {
    Some(select(booking, &["uid", "resource", "start", "end", "state"]))
}

fn document(served: &Served) -> Value {
    let content = Content::of(&served.document).json;
    let mut policies = Map::new();
    for (id, policy) in content["policies"].as_object().unwrap() {
        let mut pinned = select(policy, &["status", "terms", "amendments"]);
        pinned["rivals"] = json!(rivals(&served.document, id));
        policies.insert(id.clone(), pinned);
    }
    policies.into()
}

fn select(object: &Value, names: &[&str]) -> Value {
    names.iter().map(|name| (name.to_string(), object[*name].clone())).collect()
}

/// The first path at which two results differ, with both values.
pub(super) fn difference(path: &str, recorded: &Value, replayed: &Value) -> Option<String> {
    if recorded == replayed {
        return None;
    }
    match (recorded, replayed) {
        (Value::Object(old), Value::Object(new)) => {
            let mut names = old.keys().chain(new.keys());
            names.find_map(|name| {
                difference(&format!("{path}/{name}"), &recorded[name], &replayed[name])
            })
        }
        (Value::Array(old), Value::Array(new)) if old.len() == new.len() => {
            let mut pairs = old.iter().zip(new);
            pairs.find_map(|(old, new)| {
                difference(&format!("{path}/{}", text(&old["uid"])), old, new)
            })
        }
        _ => Some(format!("{path}\n  recorded {recorded}\n  replayed {replayed}")),
    }
}
