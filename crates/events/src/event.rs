//! Events as JSCalendar objects (RFC 8984), and as the flat fields in which they merge.
//!
//! A field is a leaf of the JSON tree, named by its JSON Pointer (RFC 6901) without the leading slash, as in a
//! JSCalendar PatchObject: `locations/1/name`. Arrays and empty objects are leaves, because JSCalendar uses maps with
//! IDs wherever parts are edited separately. [`crate::document`] merges the fields.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::capacity::Capacity;
use fasti_base::error::{CommandError, Object, invalid};
pub(crate) use fasti_base::field::is_path;
use fasti_base::field::{DEPTH_MAX, SortedObject};
pub use fasti_base::field::{
    Leaf, PATH_BYTES_MAX, UID_BYTES_MAX, canonical, is_uid, keys, unflatten,
};
use fasti_calendar::Kind;
use fasti_calendar::three_way::normalized;
use jiff::civil::DateTime;
use serde_json::Value;
use sha2::{Digest as _, Sha256};

use crate::property;
use crate::schedule::Schedule;
use crate::status::Status;

/// The most fields of an event at feature level 1.
pub const FIELDS_MAX: usize = 4096;
/// The limit on an event's stored size in bytes. Such an event fits into one entry from feature level 2 on.
pub const EVENT_BYTES_MAX: usize = 3_000_000;
/// The limit on an uploaded iCalendar object from feature level 2 on, in bytes.
pub const ICALENDAR_BYTES_MAX: usize = 2 << 20;
/// The limit on [`repeated_bytes`].
const REPEATED_BYTES_MAX: usize = 16 << 20;

/// The prefix of the fields of a policy's amendments. Like overrides, they store nulls.
pub const AMENDMENTS: &str = "fasti:policy/amendments/";

/// The operations on a [`Leaf`] that need the rules for events.
pub trait LeafExt: Sized {
    /// The leaf that stores a value. `None` for an object with members, which is several fields.
    fn of(value: &Value) -> Option<Self>;

    /// Whether both values have the same meaning.
    fn means(&self, other: &Self) -> bool;
}

impl LeafExt for Leaf {
    fn of(value: &Value) -> Option<Self> {
        let wrapped = Object::from_iter([("v".to_owned(), value.clone())]);
        flatten_patch(&wrapped).ok()?.remove("v")
    }

    fn means(&self, other: &Self) -> bool {
        normalized(&self.to_json()) == normalized(&other.to_json())
    }
}

/// An event's fields, by path.
pub type Flat = BTreeMap<String, Leaf>;

/// Field paths with their new values. `None` removes the field.
pub type FieldEdits = BTreeMap<String, Option<Leaf>>;

/// Appends a key to a path, escaped as in a JSON Pointer. An empty prefix is the root.
pub fn join(prefix: &str, key: &str) -> String {
    let mut path = String::with_capacity(prefix.len() + 1 + key.len());
    if !prefix.is_empty() {
        path.push_str(prefix);
        path.push('/');
    }
    if key.contains(['~', '/']) {
        path.push_str(&key.replace('~', "~0").replace('/', "~1"));
    } else {
        path.push_str(key);
    }
    path
}

fn leaf(path: &str, value: Value) -> Result<Leaf, CommandError> {
    match value {
        Value::Bool(value) => Ok(Leaf::Bool(value)),
        Value::Number(number) => match (number.as_i64(), number.as_f64()) {
            (Some(int), _) => Ok(Leaf::Int(int)),
            (None, Some(float)) if !number.is_u64() && float.is_finite() => Ok(Leaf::Float(float)),
            _ => Err(invalid(path, "the number is outside of the 64-bit range")),
        },
        Value::String(text) => Ok(Leaf::Text(text)),
        other => Ok(Leaf::Json(canonical(&other))),
    }
}

/// The fields of an object. As in JSCalendar, a null member counts as absent, except in PatchObjects and amendments.
///
/// # Errors
/// [`CommandError::Invalid`] for a path, nesting depth or number that an event cannot store.
pub fn flatten(object: &Object) -> Result<Flat, CommandError> {
    let mut flat = Flat::new();
    flatten_into(&mut flat, "", object, 0, is_patch)?;
    Ok(flat)
}

/// Like [`flatten`], but keeps every null.
pub fn flatten_patch(patch: &Object) -> Result<Flat, CommandError> {
    let mut flat = Flat::new();
    flatten_into(&mut flat, "", patch, 0, |_| true)?;
    Ok(flat)
}

/// Checked while flattening, because each path repeats the names of all its parents.
fn check_count(fields: usize) -> Result<(), CommandError> {
    Capacity::LARGE.check_fields(fields)
}

/// Refuses an event that outgrows the limits, even over several edits. An event that merging made
/// too large can still be canceled or shortened.
pub fn check_size(fields: &Flat, before: &Flat, capacity: Capacity) -> Result<(), CommandError> {
    let size = stored_bytes(fields);
    if size > EVENT_BYTES_MAX && size > stored_bytes(before) {
        return Err(CommandError::TooLarge { size, max: EVENT_BYTES_MAX });
    }
    capacity.check_fields(fields.len())
}

/// At least the size of these fields in an entry, and about their size in JSON. A cancellation adds nothing.
pub fn stored_bytes(fields: &Flat) -> usize {
    let marks_cancellation = |path: &str| Status::FIELDS.contains(&path) || path == "fasti:removed";
    let counted = fields.iter().filter(|(path, _)| !marks_cancellation(path));
    counted.map(|(path, leaf)| path.len() + value_bytes(leaf) + 8).sum()
}

fn value_bytes(leaf: &Leaf) -> usize {
    match leaf {
        Leaf::Text(text) => text.len() + text.bytes().map(escape_bytes).sum::<usize>(),
        Leaf::Json(json) => json.len(),
        Leaf::Bool(_) | Leaf::Int(_) | Leaf::Float(_) => 10,
    }
}

/// The bytes that JSON adds to escape a byte, as in `\n` and `\u0001`.
fn escape_bytes(byte: u8) -> usize {
    match byte {
        b'"' | b'\\' | b'\n' | b'\r' | b'\t' => 1,
        ..0x20 => 5,
        _ => 0,
    }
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

fn flatten_into(
    flat: &mut Flat,
    prefix: &str,
    object: &Object,
    depth: usize,
    keeps_null: fn(&str) -> bool,
) -> Result<(), CommandError> {
    for (key, value) in object {
        let path = checked_path(prefix, key, depth)?;
        match value {
            Value::Null if !keeps_null(&path) => {}
            Value::Object(inner) if !inner.is_empty() => {
                flatten_into(flat, &path, inner, depth + 1, keeps_null)?;
            }
            other => {
                check_depth(&path, other, depth)?;
                let leaf = leaf(&path, other.clone())?;
                flat.insert(path, leaf);
                check_count(flat.len())?;
            }
        }
    }
    Ok(())
}

/// Whether a member is inside a PatchObject (RFC 8984, section 1.4.9) or an amendment, where null removes a property.
fn is_patch(path: &str) -> bool {
    let mut parts = path.split('/');
    let has_patches = matches!(parts.next(), Some("recurrenceOverrides" | "localizations"));
    let is_in_patch = has_patches && parts.count() >= 2;
    is_in_patch || path.strip_prefix(AMENDMENTS).is_some_and(|rest| rest.contains('/'))
}

fn checked_path(prefix: &str, key: &str, depth: usize) -> Result<String, CommandError> {
    let path = join(prefix, key);
    if depth >= DEPTH_MAX {
        return Err(invalid(prefix, format!("nested deeper than {DEPTH_MAX} levels")));
    }
    if !is_path(&path) {
        return Err(invalid(
            prefix,
            format!(
                "property paths must be 1 to {PATH_BYTES_MAX} bytes without control characters"
            ),
        ));
    }
    Ok(path)
}

fn check_depth(path: &str, value: &Value, depth: usize) -> Result<(), CommandError> {
    if depth > DEPTH_MAX {
        return Err(invalid(path, format!("nested deeper than {DEPTH_MAX} levels")));
    }
    match value {
        Value::Array(items) => items.iter().try_for_each(|item| check_depth(path, item, depth + 1)),
        Value::Object(object) => {
            object.values().try_for_each(|item| check_depth(path, item, depth + 1))
        }
        _ => Ok(()),
    }
}

/// Whether a field holds preserved iCalendar lines, which record how another program wrote the event.
pub fn is_kept(path: &str) -> bool {
    path.starts_with("fasti:icalendar/")
}

/// An event's entity tag. Two events have the same tag exactly if their content is equal.
pub fn etag(event: &Object) -> String {
    let hash = Sha256::digest(serde_json::to_vec(&SortedObject(event)).unwrap_or_default());
    hex::encode(&hash[..8])
}

/// The fields after these edits.
pub fn edited(mut fields: Flat, edits: &FieldEdits) -> Flat {
    for (path, leaf) in edits {
        match leaf {
            Some(leaf) => fields.insert(path.clone(), leaf.clone()),
            None => fields.remove(path),
        };
    }
    fields
}

/// Whether the fields include those of the edit that created the event.
pub fn is_created(fields: &Flat) -> bool {
    fields.contains_key("@type")
}

/// The edits that turn `present` into `wanted`.
pub fn replace(present: &Flat, wanted: &Flat) -> FieldEdits {
    let gone =
        present.keys().filter(|path| !wanted.contains_key(*path)).map(|path| (path.clone(), None));
    let set = wanted
        .iter()
        .filter(|(path, leaf)| present.get(*path) != Some(leaf))
        .map(|(path, leaf)| (path.clone(), Some(leaf.clone())));
    gone.chain(set).collect()
}

/// Like [`replace`], for only the named members of two versions.
///
/// # Errors
/// [`CommandError::Invalid`] for a path, nesting depth or number that an event cannot store.
pub fn replace_members(
    names: &BTreeSet<&str>,
    present: &Object,
    wanted: &Object,
) -> Result<FieldEdits, CommandError> {
    let of = |object: &Object| {
        let members = object.iter().filter(|(name, _)| names.contains(name.as_str()));
        flatten(&members.map(|(name, value)| (name.clone(), value.clone())).collect())
    };
    Ok(replace(&of(present)?, &of(wanted)?))
}

/// Rebases edits of another version onto `present`. It drops those that change nothing, and removes the fields above
/// and below each written path, because a member cannot be both a leaf and an object.
pub fn carried_over(present: &Flat, edits: &FieldEdits) -> FieldEdits {
    let mut carried = FieldEdits::new();
    for (path, leaf) in edits {
        let Some(leaf) = leaf else {
            if present.contains_key(path) {
                carried.entry(path.clone()).or_insert(None);
            }
            continue;
        };
        let above = path.match_indices('/').map(|(at, _)| &path[..at]);
        let above = above.filter(|parent| present.contains_key(*parent)).map(str::to_owned);
        let beneath = under(present, path).map(|(path, _)| path.clone());
        for other in above.chain(beneath) {
            carried.entry(other).or_insert(None);
        }
        if present.get(path) != Some(leaf) {
            carried.insert(path.clone(), Some(leaf.clone()));
        }
    }
    carried
}

/// The edits that a JSON Merge Patch (RFC 7396) makes. Unchanged fields are left out, so concurrent edits of them
/// survive.
///
/// # Errors
/// [`CommandError::Invalid`] for a path, nesting depth or number that an event cannot store.
pub fn merge_patch(present: &Flat, patch: &Object) -> Result<FieldEdits, CommandError> {
    let mut edits = FieldEdits::new();
    patch_into(&mut edits, present, "", patch, 0)?;
    Ok(edits)
}

fn patch_into(
    edits: &mut FieldEdits,
    present: &Flat,
    prefix: &str,
    patch: &Object,
    depth: usize,
) -> Result<(), CommandError> {
    for (key, value) in patch {
        let path = checked_path(prefix, key, depth)?;
        match value {
            Value::Object(inner) if !inner.is_empty() => {
                if present.contains_key(&path) {
                    edits.insert(path.clone(), None);
                }
                patch_into(edits, present, &path, inner, depth + 1)?;
            }
            // An empty patch of a member that is already an object changes nothing.
            Value::Object(_) if under(present, &path).next().is_some() => {}
            _ => {
                edits.extend(under(present, &path).map(|(path, _)| (path.clone(), None)));
                if value.is_null() {
                    if present.contains_key(&path) {
                        edits.insert(path, None);
                    }
                    continue;
                }
                check_depth(&path, value, depth)?;
                let leaf = leaf(&path, value.clone())?;
                if present.get(&path) != Some(&leaf) {
                    edits.insert(path, Some(leaf));
                    check_count(edits.len().saturating_sub(present.len()))?;
                }
            }
        }
    }
    Ok(())
}

/// The fields inside a member.
fn under<'a>(flat: &'a Flat, path: &str) -> impl Iterator<Item = (&'a String, &'a Leaf)> {
    let prefix = format!("{path}/");
    flat.range(prefix.clone()..).take_while(move |(path, _)| path.starts_with(&prefix))
}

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

    for (name, check, expected) in CHECKS {
        if let Some(value) = event.get(*name)
            && !value.is_null()
            && is_changed(name)
            && !check(value)
        {
            return Err(invalid(name, format!("expected {expected}")));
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

/// Tasks and journal entries need no start.
fn check_start(event: &Object, kind: Kind) -> Result<(), CommandError> {
    match event.get("start") {
        Some(Value::String(start)) if is_local_date_time(start) => Ok(()),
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

fn is_local(value: &Value) -> bool {
    value.as_str().is_some_and(is_local_date_time)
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

/// RFC 8984, section 1.4.4: no zone, and seconds are required.
fn is_local_date_time(text: &str) -> bool {
    text.len() >= 19
        && text.as_bytes()[10] == b'T'
        && text.parse::<DateTime>().is_ok()
        && !text.contains(['Z', 'z', '+', '['])
}

/// RFC 8984, 1.4.6: not negative, no months or years.
fn is_duration(value: &Value) -> bool {
    let Some(text) = value.as_str() else { return false };
    text.starts_with('P')
        && text.parse::<jiff::Span>().is_ok_and(|span| {
            !span.is_negative() && span.get_years() == 0 && span.get_months() == 0
        })
}

/// The local start and end of an event's first occurrence, for listing by date. A task without a start uses its due
/// time.
pub fn local_span(event: &Object) -> Option<(DateTime, DateTime)> {
    Schedule::of(event).local_span()
}
