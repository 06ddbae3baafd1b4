//! Describes the times in a policy's content for the report: the event's own, its meetings and its deadlines.
//!
//! The content is a JSCalendar event (RFC 8984), whose member `fasti:policy` has the policy's terms.

use fasti_base::error::Object;
use fasti_policy::display::describe_term;
use jiff::Span;
use serde_json::Value;

/// The start and duration of an event. `None` for an all-day policy, whose first and last day are listed anyway.
pub(super) fn event_time(content: &Object) -> Option<String> {
    let text = |name| content.get(name).and_then(Value::as_str);
    let is_all_day = content.get("showWithoutTime") == Some(&Value::Bool(true));
    if is_all_day && term(content, "start").is_some() {
        return None;
    }

    let start = text("start")?;
    let (day, time) = start.split_once('T').unwrap_or((start, ""));
    let time = if is_all_day { "" } else { time.strip_suffix(":00").unwrap_or(time) };
    let length = text("duration").map(length).unwrap_or_default();
    Some(words(&[day, time, text("timeZone").unwrap_or_default(), &length]))
}

/// One phrase for each recurrence rule, and one for the exceptions.
pub(super) fn recurrence(content: &Object) -> Vec<String> {
    let rules = content.get("recurrenceRules").and_then(Value::as_array).into_iter().flatten();
    let mut phrases: Vec<String> = rules.filter_map(Value::as_object).map(rule).collect();

    let overrides = content.get("recurrenceOverrides").and_then(Value::as_object);
    for (is_excluded, label) in [(true, "except"), (false, "changed or added on")] {
        let days: Vec<&str> = (overrides.into_iter().flatten())
            .filter(|(_, patch)| (patch["excluded"] == true) == is_excluded)
            .filter_map(|(start, _)| start.split('T').next())
            .collect();
        if !days.is_empty() {
            phrases.push(format!("{label} {}", days.join(", ")));
        }
    }
    phrases
}

pub(super) fn meetings(content: &Object) -> Vec<String> {
    Vec::from_iter(describe_term(content, "fasti:policy/meetings"))
}

/// Sorted by day.
pub(super) fn deadlines(content: &Object) -> Vec<String> {
    let all = term(content, "deadlines").and_then(Value::as_object).into_iter().flatten();
    let mut phrases: Vec<String> =
        all.map(|(name, day)| format!("{} {name}", plain(day))).collect();
    phrases.sort();
    phrases
}

fn term<'a>(content: &'a Object, name: &str) -> Option<&'a Value> {
    content.get("fasti:policy")?.get(name)
}

/// A JSCalendar recurrence rule (RFC 8984, 4.3.3).
fn rule(rule: &Object) -> String {
    let mut parts = Vec::from_iter(rule.get("frequency").map(plain));
    for (name, value) in rule {
        parts.push(match name.as_str() {
            "@type" | "frequency" => continue,
            "byDay" => format!("on {}", plain(value)),
            "count" => format!("{value} times"),
            other => format!("{other} {}", plain(value)),
        });
    }
    parts.join(", ")
}

fn length(duration: &str) -> String {
    duration
        .parse::<Span>()
        .map_or_else(|_| format!("for {duration}"), |span| format!("for {span:#}"))
}

/// A value without JSON's punctuation. A rule's weekday becomes `2MO` for the second Monday.
fn plain(value: &Value) -> String {
    match (value, value["day"].as_str()) {
        (Value::String(text), _) => text.clone(),
        (Value::Array(items), _) => items.iter().map(plain).collect::<Vec<_>>().join(" "),
        (_, Some(day)) => {
            let nth = value["nthOfPeriod"].as_i64().map(|nth| nth.to_string()).unwrap_or_default();
            nth + &day.to_uppercase()
        }
        _ => value.to_string(),
    }
}

fn words(parts: &[&str]) -> String {
    parts.iter().copied().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(" ")
}
