//! Fetches the occurrences in a period, for `fasti agenda` and `fasti event list`.
//!
//! An occurrence is one date of an event. The node lists events, occurrences and collisions separately, so that a series is sent
//! only once. This module joins them, so that each occurrence stands alone.

use std::collections::BTreeMap;

use fasti_base::error::Object;
use fasti_calendar::Template;
use fasti_model::command::Version;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::cli::client::{Client, parameters, read};
use crate::cli::print::word;
use crate::cli::response::Whole;

/// The most occurrences that the node returns in one response.
const LIMIT: usize = 10_000;

/// The occurrences in a period. The JSON of each has its `event`, its `etag`, and any `approval` and `collisions`.
pub(super) struct Occurrences<T> {
    pub(super) items: Vec<Whole<T>>,
    /// Whether the period has more than one response holds.
    pub(super) more: bool,
}

/// Something that takes place at the same time as an occurrence, such as another booking of its room.
#[derive(Deserialize, Serialize)]
pub(super) struct Collision {
    pub(super) kind: String,
    pub(super) name: String,
}

/// `GET /v1/events?expand=true`
#[derive(Deserialize)]
struct Expansion {
    events: Vec<Series>,
    occurrences: Vec<Whole<OccurrenceId>>,
    #[serde(default)]
    collisions: Vec<ListedCollision>,
    more: bool,
}

/// The event that occurrences belong to, even if it has only one.
#[derive(Deserialize)]
struct Series {
    uid: String,
    etag: String,
    event: Object,
    approval: Option<Value>,
}

#[derive(Deserialize, PartialEq, Eq, PartialOrd, Ord)]
struct OccurrenceId {
    uid: String,
    /// The start that the rule gives it. `None` if the event does not repeat.
    recurrence_id: Option<String>,
}

#[derive(Deserialize)]
struct ListedCollision {
    #[serde(flatten)]
    occurrence: OccurrenceId,
    #[serde(flatten)]
    collision: Collision,
}

/// `from` and `to` are local times in `zone`. `version` selects the version of policies. `calendar` is an ID.
pub(super) fn fetch<T: DeserializeOwned>(
    client: &Client,
    from: &str,
    to: &str,
    zone: &str,
    version: Version,
    calendar: Option<&str>,
) -> anyhow::Result<Occurrences<T>> {
    let query = parameters(&[
        ("from", Some(from)),
        ("to", Some(to)),
        ("zone", Some(zone)),
        ("calendar", calendar),
    ]);
    let path = format!("/v1/events?expand=true&limit={LIMIT}&version={}{query}", word(version));
    let expansion: Expansion = client.fetch(&path)?;

    let by_uid = BTreeMap::from_iter(expansion.events.iter().map(|series| (&series.uid, series)));
    let mut collisions: BTreeMap<OccurrenceId, Vec<Collision>> = BTreeMap::new();
    for listed in expansion.collisions {
        collisions.entry(listed.occurrence).or_default().push(listed.collision);
    }

    let mut templates = BTreeMap::new();
    let mut items = Vec::new();
    for Whole { fields: id, mut json } in expansion.occurrences {
        if let Some(series) = by_uid.get(&id.uid)
            && let Value::Object(occurrence) = &mut json
        {
            // Only an occurrence that differs from its series comes with an event of its own.
            if !occurrence.contains_key("event") {
                let event = match &id.recurrence_id {
                    Some(start) => {
                        let template = templates
                            .entry(&series.uid)
                            .or_insert_with(|| Template::of(&series.event));
                        instance(template, start)?
                    }
                    None => series.event.clone(),
                };
                occurrence.insert("event".into(), event.into());
            }
            occurrence.insert("etag".into(), json!(series.etag));
            if let Some(approval) = &series.approval {
                occurrence.insert("approval".into(), approval.clone());
            }
            if let Some(found) = collisions.remove(&id) {
                occurrence.insert("collisions".into(), json!(found));
            }
        }
        items.push(Whole { fields: read(&json)?, json });
    }
    Ok(Occurrences { items, more: expansion.more })
}

/// The event of an occurrence that has no override (RFC 8984, 4.3.5).
fn instance(template: &Template, start: &str) -> anyhow::Result<Object> {
    let mut event = template.occurrence(start.parse()?);
    event.insert("start".into(), json!(start));
    event.insert("recurrenceId".into(), json!(start));
    Ok(event)
}
