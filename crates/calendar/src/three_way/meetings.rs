//! One spelling for a policy's meeting. Systems that parse its length and rule write them back in their own way.

use std::collections::BTreeSet;

use jiff::SignedDuration;
use serde_json::{Map, Value};

/// The members that every meeting has.
const REQUIRED: [&str; 4] = ["time", "timeZone", "duration", "rule"];
/// RFC 5545, section 3.3.10.
const DEFAULT_PARTS: [&str; 2] = ["INTERVAL=1", "WKST=MO"];

/// Respells the meetings in a value, at any depth.
pub(super) fn normalize(value: &mut Value) {
    match value {
        Value::Object(members) if REQUIRED.iter().all(|name| members.contains_key(*name)) => {
            normalize_meeting(members);
        }
        Value::Object(members) => members.values_mut().for_each(normalize),
        Value::Array(items) => items.iter_mut().for_each(normalize),
        _ => {}
    }
}

fn normalize_meeting(meeting: &mut Map<String, Value>) {
    meeting.retain(|_, value| !value.is_null() && !value.as_array().is_some_and(Vec::is_empty));
    for (name, value) in meeting {
        match (name.as_str(), value) {
            ("duration", Value::String(text)) => {
                // A day is not always 24 hours, so only zero days are dropped.
                if let Ok(length) = text.replace("P0DT", "PT").parse::<SignedDuration>() {
                    *text = length.to_string();
                }
            }
            ("time", Value::String(text)) if text.get(5..) == Some(":00") => text.truncate(5),
            ("rule", Value::String(text)) => *text = rule(text),
            ("except", Value::Array(days)) => {
                days.sort_by_cached_key(Value::to_string);
                days.dedup();
            }
            _ => {}
        }
    }
}

/// Neither letter case nor the order of parts and values has a meaning.
fn rule(text: &str) -> String {
    let sorted = |part: &str| {
        let Some((name, values)) = part.split_once('=') else { return part.to_owned() };
        let values = BTreeSet::from_iter(values.split(',').map(|one| one.trim_start_matches('+')));
        format!("{name}={}", Vec::from_iter(values).join(","))
    };
    let text = text.to_ascii_uppercase();
    let parts = text.split_terminator(';').filter(|part| !DEFAULT_PARTS.contains(part));
    let mut parts = Vec::from_iter(parts.map(sorted));
    parts.sort_by_cached_key(|part| (!part.starts_with("FREQ="), part.clone()));
    parts.join(";")
}
