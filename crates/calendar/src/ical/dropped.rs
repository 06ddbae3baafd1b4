//! Finds the preserved lines whose time zone or recurrence rule was not understood when they were read.
//!
//! An event's [`KEPT`] member maps a key such as `#DTSTART` to `[original lines, generated lines]`. An override's keys
//! have its recurrence ID before the `#`. A value was dropped if the original line has it and the generated one does not.

use serde_json::Value;

use super::groups::KEPT;
use super::lines::Line;
use super::values;
use crate::Object;

/// The names of the zones that were dropped from times which still have none.
pub(crate) fn zones(event: &Object) -> Vec<String> {
    let group = if event.contains_key("start") { "#DTSTART" } else { "#DTEND" };
    let mut names: Vec<String> = preserved(event)
        .filter_map(|(key, lines)| dropped_zone(event, key.strip_suffix(group)?, lines))
        .collect();
    names.sort();
    names.dedup();
    names
}

/// `occurrence` is a recurrence ID, or empty for the event itself.
fn dropped_zone(event: &Object, occurrence: &str, lines: &Value) -> Option<String> {
    let patch = match occurrence {
        "" => None,
        id => Some(event.get("recurrenceOverrides")?.get(id)?),
    };
    let member = |name: &str| patch.and_then(|patch| patch.get(name)).or_else(|| event.get(name));
    let is_excluded = patch.is_some_and(|patch| patch["excluded"] == true);
    let has_zone = member("timeZone").is_some_and(Value::is_string);
    let is_all_day = member("showWithoutTime") == Some(&Value::Bool(true));
    if is_excluded || has_zone || is_all_day {
        return None;
    }

    let generated = Line::parse(lines[1][0].as_str()?)?;
    let when = values::when(&generated.value)?;
    let was_read_as_floating = !when.is_date && !when.is_utc && generated.tzid().is_none();
    if !was_read_as_floating {
        return None;
    }
    let original = Line::parse(lines[0][0].as_str()?)?;
    original.tzid()
}

/// The value of an RRULE that gave the event no rule.
pub(crate) fn rule(event: &Object) -> Option<String> {
    if event.contains_key("recurrenceRules") || event.contains_key("fasti:policy") {
        return None;
    }
    let lines = event.get(KEPT)?.get("#RRULE").filter(|lines| lines[1][0].is_null())?;
    let value = Line::parse(lines[0][0].as_str()?)?.value;
    (!value.trim().is_empty()).then(|| value.chars().take(120).collect())
}

fn preserved(event: &Object) -> impl Iterator<Item = (&String, &Value)> {
    // Policies never show preserved lines.
    let kept = if event.contains_key("fasti:policy") { None } else { event.get(KEPT) };
    kept.and_then(Value::as_object).into_iter().flatten()
}
