//! Finds the preserved lines whose time zone or recurrence rule was not understood when they were read.

use serde_json::Value;

use super::groups::KEPT;
use super::lines::Line;
use super::values;
use crate::Object;

/// The names of the zones that were dropped from times which still have none.
pub(crate) fn zones(event: &Object) -> Vec<String> {
    let group = if event.contains_key("start") { "#DTSTART" } else { "#DTEND" };
    let dropped = |(key, lines): (&String, &Value)| {
        let occurrence = key.strip_suffix(group)?;
        let patch = match occurrence {
            "" => None,
            id => Some(
                event
                    .get("recurrenceOverrides")?
                    .get(id)
                    .filter(|patch| patch["excluded"] != true)?,
            ),
        };
        let member =
            |name: &str| patch.and_then(|patch| patch.get(name)).or_else(|| event.get(name));
        if member("timeZone").is_some_and(Value::is_string)
            || member("showWithoutTime") == Some(&Value::Bool(true))
        {
            return None;
        }
        let understood = Line::parse(lines[1][0].as_str()?)?;
        let when = values::when(&understood.value)?;
        let was_floating = !when.is_date && !when.is_utc && understood.tzid().is_none();
        Line::parse(lines[0][0].as_str()?)?.tzid().filter(|_| was_floating)
    };
    let mut names: Vec<String> = preserved(event).filter_map(dropped).collect();
    names.sort();
    names.dedup();
    names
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
    let kept = event.get(KEPT).filter(|_| !event.contains_key("fasti:policy"));
    kept.and_then(Value::as_object).into_iter().flatten()
}
