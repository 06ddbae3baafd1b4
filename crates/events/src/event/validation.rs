//! Checks that an event which a user or a program writes is valid JSCalendar (RFC 8984).
//!
//! Only new and changed properties are checked, and only for faults that would break calendar apps.

use fasti_base::error::{CommandError, Object, invalid};
use fasti_base::field::canonical;
use fasti_calendar::ical::{self, EVENT_WEIGHT_MAX, KEPT, ZONE_NAME_BYTES_MAX};
use fasti_calendar::{Kind, local_date_time};
use serde_json::Value;

use crate::property;
use crate::status::Status;

/// The limit on [`repeated_bytes`].
const REPEATED_BYTES_MAX: usize = 16 << 20;

/// Validates an event against RFC 8984. Properties that are unchanged from `before` pass, so that a value from another
/// program or a later release does not block edits of the rest.
///
/// # Errors
/// [`CommandError::Invalid`] naming the first invalid property.
pub fn validate(event: &Object, before: Option<&Object>) -> Result<(), CommandError> {
    let is_changed = |name: &str| before.is_none_or(|before| before.get(name) != event.get(name));
    let is_new = |name: &str| before.is_none_or(|before| !before.contains_key(name));

    for name in event.keys().filter(|name| is_new(name)) {
        property::check(name)?;
    }
    check_repeated_bytes(event, before)?;
    if is_changed("timeZone") || is_changed("timeZones") {
        check_zone_names(event)?;
    }
    if is_changed(KEPT) {
        check_preserved_lines(event)?;
    }

    let kind = Kind::of(event);
    if is_changed("@type") && event.get("@type").is_none_or(|name| name != kind.name()) {
        return Err(invalid(
            "@type",
            "expected \"Event\", \"Task\" or \"fasti:Journal\" (groups are not supported)",
        ));
    }
    if is_changed("start") {
        check_start(event, kind)?;
    }

    check_values(event, is_changed, "")
}

/// Applies the checks of an event's properties to the values that an edit changes in its occurrences.
///
/// # Errors
/// [`CommandError::Invalid`] naming the first invalid value.
pub fn validate_overrides(event: &Object, before: Option<&Object>) -> Result<(), CommandError> {
    let patches = event.get("recurrenceOverrides").and_then(Value::as_object);
    let old_patches = before.and_then(|before| before.get("recurrenceOverrides"));
    // A moved series takes its overrides along, under other recurrence IDs.
    let is_stored = |name: &str, value: Option<&Value>| {
        let mut old = old_patches.and_then(Value::as_object).into_iter().flat_map(Object::values);
        old.any(|patch| patch.get(name) == value)
    };

    for (id, patch) in patches.into_iter().flatten() {
        let Some(patch) = patch.as_object() else { continue };
        let is_changed = |name: &str| !is_stored(name, patch.get(name));
        let prefix = format!("recurrenceOverrides/{id}/");

        let has_bad_start =
            patch.get("start").is_some_and(|start| !is_local(start) && !start.is_null());
        if has_bad_start && is_changed("start") {
            let problem = "expected a local date-time such as \"2024-04-01T09:00:00\"";
            return Err(invalid(&format!("{prefix}start"), problem));
        }
        let has_bad_flag =
            patch.get("excluded").is_some_and(|flag| !flag.is_boolean() && !flag.is_null());
        if has_bad_flag && is_changed("excluded") {
            return Err(invalid(&format!("{prefix}excluded"), "expected true or false"));
        }
        check_values(patch, is_changed, &prefix)?;
    }
    Ok(())
}

/// Applies [`CHECKS`] to an event or an override. `prefix` is its path.
fn check_values(
    members: &Object,
    is_changed: impl Fn(&str) -> bool,
    prefix: &str,
) -> Result<(), CommandError> {
    for (name, check, expected) in CHECKS {
        if let Some(value) = members.get(*name)
            && !value.is_null()
            && !check(value)
            && is_changed(name)
        {
            return Err(invalid(&format!("{prefix}{name}"), format!("expected {expected}")));
        }
    }
    Ok(())
}

/// Refuses a series that grows beyond [`REPEATED_BYTES_MAX`].
fn check_repeated_bytes(event: &Object, before: Option<&Object>) -> Result<(), CommandError> {
    let repeated = repeated_bytes(event);
    if repeated > REPEATED_BYTES_MAX
        && before.is_none_or(|before| repeated > repeated_bytes(before))
    {
        let problem = format!(
            "the changed occurrences would take {repeated} bytes in iCalendar, and the limit is {REPEATED_BYTES_MAX}; split the series or shorten its text"
        );
        return Err(invalid("recurrenceOverrides", problem));
    }
    Ok(())
}

/// The approximate size of a series in iCalendar, which repeats it for each changed occurrence.
fn repeated_bytes(event: &Object) -> usize {
    let Some(Value::Object(overrides)) = event.get("recurrenceOverrides") else { return 0 };
    let is_changed = |patch: &&Value| {
        patch["excluded"] != true && patch.as_object().is_some_and(|patch| !patch.is_empty())
    };
    // Leaving out the status lets users cancel or delete a series that is already too large.
    let repeated = event.iter().filter(|(name, _)| {
        !name.starts_with("fasti:")
            && !Status::FIELDS.contains(&name.as_str())
            && !matches!(
                name.as_str(),
                "recurrenceOverrides" | "timeZones" | "uid" | "created" | "updated"
            )
    });
    let series_bytes: usize = repeated.map(|(_, value)| canonical(value).len()).sum();
    overrides.values().filter(is_changed).count() * series_bytes
}

/// In iCalendar, each excluded or added date repeats the name of the event's zone.
fn check_zone_names(event: &Object) -> Result<(), CommandError> {
    let is_too_long =
        |name: &Value| name.as_str().is_some_and(|name| name.len() > ZONE_NAME_BYTES_MAX);
    let refusal = |path: &str| {
        invalid(path, format!("a time zone's name has more than {ZONE_NAME_BYTES_MAX} bytes"))
    };

    if event.get("timeZone").is_some_and(is_too_long) {
        return Err(refusal("timeZone"));
    }
    let definitions = event.get("timeZones").and_then(Value::as_object);
    if definitions.into_iter().flat_map(Object::values).any(|zone| is_too_long(&zone["tzId"])) {
        return Err(refusal("timeZones"));
    }
    Ok(())
}

/// Every export parses the preserved lines again.
fn check_preserved_lines(event: &Object) -> Result<(), CommandError> {
    let Some(lines) = event.get(KEPT) else { return Ok(()) };
    let json = serde_json::to_vec(lines).unwrap_or_default();
    if ical::weight(&json) > EVENT_WEIGHT_MAX {
        return Err(invalid(
            KEPT,
            format!("the lines have more than {EVENT_WEIGHT_MAX} parameters"),
        ));
    }
    Ok(())
}

/// Tasks and journal entries need no start.
fn check_start(event: &Object, kind: Kind) -> Result<(), CommandError> {
    match event.get("start") {
        Some(start) if is_local(start) => Ok(()),
        None if kind != Kind::Event => Ok(()),
        None => Err(invalid(
            "start",
            "missing: expected a local date-time such as \"2024-04-01T00:00:00\"",
        )),
        Some(_) => Err(invalid(
            "start",
            "expected a local date-time such as \"2024-04-01T00:00:00\", without an offset (set the zone in timeZone)",
        )),
    }
}

/// A property's name, the test of its value, and the expected value in words.
type Check = (&'static str, fn(&Value) -> bool, &'static str);

/// The properties of RFC 8984 in which a value of the wrong type would break clients.
const CHECKS: &[Check] = &[
    ("uid", is_text, "a string"),
    ("title", is_text, "a string"),
    ("description", is_text, "a string"),
    ("descriptionContentType", is_text, "a media type such as \"text/plain\""),
    (
        "duration",
        is_duration,
        "a duration of weeks, days, hours, minutes and seconds such as \"P1D\" or \"PT1H30M\"",
    ),
    ("due", is_local, "a local date-time such as \"2024-04-01T17:00:00\""),
    ("estimatedDuration", is_duration, "a duration such as \"PT1H30M\""),
    (
        "percentComplete",
        |value| value.as_i64().is_some_and(|n| (0..=100).contains(&n)),
        "a number from 0 to 100",
    ),
    (
        "progress",
        |value| one_of(value, &["needs-action", "in-process", "completed", "failed", "cancelled"]),
        "needs-action, in-process, completed, failed or cancelled",
    ),
    ("timeZone", is_text, "an IANA time zone such as \"America/Denver\""),
    ("showWithoutTime", Value::is_boolean, "true or false"),
    (
        "status",
        |value| one_of(value, &["confirmed", "cancelled", "tentative"]),
        "confirmed, cancelled or tentative",
    ),
    ("freeBusyStatus", |value| one_of(value, &["free", "busy"]), "free or busy"),
    (
        "privacy",
        |value| one_of(value, &["public", "private", "secret"]),
        "public, private or secret",
    ),
    (
        "priority",
        |value| value.as_i64().is_some_and(|n| (0..=9).contains(&n)),
        "a number from 0 to 9",
    ),
    ("sequence", |value| value.as_i64().is_some_and(|n| n >= 0), "a non-negative number"),
    ("recurrenceRules", is_array_of_objects, "an array of RecurrenceRule objects"),
    ("excludedRecurrenceRules", is_array_of_objects, "an array of RecurrenceRule objects"),
    ("recurrenceOverrides", is_map_of_objects, "an object of PatchObjects by local date-time"),
    ("locations", is_map_of_objects, "an object of Location objects by id"),
    ("virtualLocations", is_map_of_objects, "an object of VirtualLocation objects by id"),
    ("participants", is_map_of_objects, "an object of Participant objects by id"),
    ("alerts", is_map_of_objects, "an object of Alert objects by id"),
    ("links", is_map_of_objects, "an object of Link objects by id"),
    ("keywords", is_set, "an object that maps each keyword to true"),
    ("categories", is_set, "an object that maps each category to true"),
];

/// This asks the parser that lists occurrences, so that every accepted event can be shown.
fn is_local(value: &Value) -> bool {
    value.as_str().and_then(local_date_time).is_some()
}

fn is_text(value: &Value) -> bool {
    value.is_string()
}

fn one_of(value: &Value, allowed: &[&str]) -> bool {
    value.as_str().is_some_and(|text| allowed.contains(&text))
}

fn is_array_of_objects(value: &Value) -> bool {
    value.as_array().is_some_and(|items| items.iter().all(Value::is_object))
}

fn is_map_of_objects(value: &Value) -> bool {
    value.as_object().is_some_and(|map| map.values().all(Value::is_object))
}

fn is_set(value: &Value) -> bool {
    value.as_object().is_some_and(|map| map.values().all(|value| value == &Value::Bool(true)))
}

/// RFC 8984, 1.4.6: not negative, no months or years.
fn is_duration(value: &Value) -> bool {
    let Some(text) = value.as_str() else { return false };
    text.starts_with('P')
        && text.parse::<jiff::Span>().is_ok_and(|span| {
            !span.is_negative() && span.get_years() == 0 && span.get_months() == 0
        })
}
