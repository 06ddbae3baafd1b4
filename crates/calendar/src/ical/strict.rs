//! Rewrites an item in the form that strict servers accept.
//!
//! Fasti reads nonstandard values if their meaning is clear, and writes them back as they came. The strict form states
//! the same occurrences with only the lines that RFC 5545 allows, and omits the values that Fasti does not apply.

use std::collections::BTreeSet;

use jiff::Span;
use jiff::civil::DateTime;
use serde_json::{Value, json};

use super::groups::KEPT;
use super::lines::{Component, Line};
use super::values;
use crate::{ADDED, Object, Rule};

const OVERRIDES: &str = "recurrenceOverrides";

/// The groups of lines that are written from the event's values, instead of as they came.
const REWRITTEN: [&str; 8] =
    ["DTSTART", "DTEND", "RECURRENCE-ID", "RRULE", "EXRULE", "RDATE", "EXDATE", "TRIGGER"];

/// The other properties that an event, task or alarm has at most once (RFC 5545, sections 3.6.1 and 3.6.2).
const SINGLE: [&str; 18] = [
    "ACTION",
    "CLASS",
    "COMPLETED",
    "CREATED",
    "DESCRIPTION",
    "DTSTAMP",
    "GEO",
    "LAST-MODIFIED",
    "LOCATION",
    "ORGANIZER",
    "PERCENT-COMPLETE",
    "PRIORITY",
    "SEQUENCE",
    "STATUS",
    "SUMMARY",
    "TRANSP",
    "UID",
    "URL",
];

/// Rewrites a file with one event in the form that strict servers accept.
///
/// The result states the same occurrences with only the lines that RFC 5545 allows, and omits the values that Fasti
/// does not apply. Returns `None` if the file needs no correction, or does not have exactly one readable event.
///
/// ```
/// let item = "BEGIN:VCALENDAR\r\nBEGIN:VEVENT\r\nUID:1\r\nDTSTART:20270607T090000Z\r\n\
///             RRULE:FREQ=WEEKLY;UNTIL=20270606T000000Z\r\nEND:VEVENT\r\nEND:VCALENDAR\r\n";
/// // The start always counts as the first occurrence (RFC 5545, section 3.8.5.3).
/// assert!(fasti_calendar::ical::strict_form(item).unwrap().contains("UNTIL=20270607T090000Z"));
/// ```
pub fn strict_form(text: &str) -> Option<String> {
    let [(_, mut event)] = <[_; 1]>::try_from(super::read(text.as_bytes()).events).ok()?;
    let original = super::write(std::slice::from_ref(&event));
    if let Some(Value::Object(kept)) = event.get_mut(KEPT) {
        kept.retain(|key, _| key.rsplit('#').next().is_none_or(|name| !REWRITTEN.contains(&name)));
    }
    repair_rules(&mut event);
    replace_periods(&mut event);
    let mut calendar = super::components_of(super::write(&[event]).as_bytes()).pop()?;
    calendar.lines.retain(is_well_formed);
    calendar.components.retain_mut(repair_component);
    Some(calendar.text()).filter(|strict| *strict != original)
}

fn repair_rules(event: &mut Object) {
    let start = event.get("start").and_then(Value::as_str).and_then(values::parse_local);
    for name in ["recurrenceRules", "excludedRecurrenceRules"] {
        let Some(Value::Array(rules)) = event.get_mut(name) else { continue };
        rules.retain_mut(|rule| repair_rule(rule, start));
        if rules.is_empty() {
            event.shift_remove(name);
        }
    }
}

/// Returns whether the rule stays.
fn repair_rule(rule: &mut Value, start: Option<DateTime>) -> bool {
    let Ok(parsed) = Rule::from_json(rule, "") else { return false };
    let Value::Object(rule) = rule else { return false };
    // These defaults are an extension (RFC 7529), which few servers know.
    if rule.get("skip").is_none_or(|skip| skip == "omit") {
        rule.retain(|name, _| name != "skip" && name != "rscale");
    }
    // The start always counts as an occurrence, so a rule cannot end before it.
    if let Some(start) = start
        && parsed.until().is_some_and(|until| until < start)
    {
        rule.insert("until".into(), json!(values::local(start)));
    }
    true
}

/// Gives an occurrence with its own duration a component, because some servers refuse an `RDATE` with a period.
fn replace_periods(event: &mut Object) {
    let overrides = event.get(OVERRIDES).and_then(Value::as_object).into_iter().flatten();
    let periods = overrides.filter(|(_, patch)| patch["duration"].is_string());
    let ids = Vec::from_iter(periods.map(|(id, _)| id.clone()));
    // No rule produces these, so they need an RDATE beside their component.
    let added: BTreeSet<String> = crate::lost(event).into_iter().collect();
    for id in ids {
        if let Value::Object(kept) = event.entry(KEPT).or_insert(json!({})) {
            // This empty entry among the preserved lines makes the writer give the occurrence a component.
            kept.insert(format!("{id}#"), json!([[], []]));
        }
        if added.contains(&id) {
            event[OVERRIDES][&id][ADDED] = json!(true);
        }
    }
}

/// Returns whether the component stays.
fn repair_component(component: &mut Component) -> bool {
    if component.name == "VTIMEZONE" {
        return true;
    }
    let is_journal = component.name == "VJOURNAL";
    let mut seen = BTreeSet::new();
    component.lines.retain_mut(|line| {
        if !is_well_formed(line) || !repair_value(line) {
            return false;
        }
        let is_journal_text = is_journal && line.name == "DESCRIPTION";
        let may_repeat = is_journal_text || !SINGLE.contains(&&*line.name);
        may_repeat || seen.insert(line.name.clone())
    });
    component.components.retain_mut(repair_component);
    match &*component.name {
        "VALARM" => component.line("TRIGGER").is_some(),
        "VEVENT" => component.line("DTSTART").is_some(),
        _ => true,
    }
}

/// Returns whether the line stays.
fn repair_value(line: &mut Line) -> bool {
    let is_time = values::when(&line.value).is_some_and(|when| !when.is_date);
    let value = match &*line.name {
        "DTSTAMP" if !is_time => "19700101T000000Z".to_owned(),
        "CREATED" | "LAST-MODIFIED" | "COMPLETED" => return is_time,
        "TRIGGER" | "DURATION" if !is_time => match whole_duration(&line.value) {
            Some(duration) => duration,
            None => return false,
        },
        _ => return true,
    };
    let head = line.text.strip_suffix(&line.value).unwrap_or_default();
    let Some(repaired) = Line::parse(&format!("{head}{value}")) else { return false };
    *line = repaired;
    true
}

/// A duration in days and whole seconds (RFC 5545, section 3.3.6).
fn whole_duration(text: &str) -> Option<String> {
    let values::SignedLength { is_negative, length } = values::duration(text)?;
    let span: Span = length.parse().ok()?;
    let span = span.try_days(i64::from(span.get_days()) + 7 * i64::from(span.get_weeks())).ok()?;
    Some(format!("{}{}", if is_negative { "-" } else { "" }, values::write_span(span)))
}

/// Whether a line's name and quoted parameters follow RFC 5545, section 3.1.
fn is_well_formed(line: &Line) -> bool {
    let head = line.text.strip_suffix(&line.value).unwrap_or_default();
    let unquoted = Vec::from_iter(head.split('"').step_by(2));
    let has_valid_name = line.name.chars().all(|c| c.is_ascii_alphanumeric() || c == '-');
    // Quotes must enclose a whole value, so `CN="Anna" Smith` is invalid.
    let is_around_value =
        |pair: &[&str]| pair[0].ends_with(['=', ',']) && pair[1].starts_with([';', ',', ':']);
    has_valid_name && unquoted.windows(2).all(is_around_value)
}
