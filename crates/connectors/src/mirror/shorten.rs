//! Fits an event to a server's limits, and compares the fields that those limits affect.
//!
//! A server can limit the length of a title, location or description, and an event's duration. In this file, `member` names
//! the JSCalendar property that holds such a field, and `part` is the series itself or one override.

use std::collections::{BTreeMap, BTreeSet};

use fasti_calendar::Object;
use fasti_events::schedule::Schedule;
use fasti_model::command::CopyField;
use jiff::civil::DateTime;
use jiff::{SignedDuration, ToSpan as _};
use serde_json::{Value, json};

use crate::remote::Limits;
use crate::remote::parts::{OVERRIDES, squeezed};

const ELLIPSIS: &str = "…";
const DESCRIPTION_END: &str =
    "…\n\n[Fasti] Shortened for this calendar. Read and edit the full text in Fasti.";
/// A shorter description has no room for [`DESCRIPTION_END`].
const EXPLAINED_CHARS_MIN: usize = 200;
const PERIOD_NOTE: &str = "[Fasti] This calendar shows only the first day. The last day is ";
/// The start of every line that Fasti adds to a description.
const NOTE: &str = "[Fasti] ";
/// A text that a server cut can be this much below the limit, because whitespace at its end is lost.
const TRIMMED_CHARS_MAX: usize = 8;

/// Each text field, with its member and its limit.
fn text_fields(limits: Limits) -> [(CopyField, &'static str, Option<usize>); 3] {
    [
        (CopyField::Title, "title", limits.title),
        (CopyField::Location, "locations", limits.location),
        (CopyField::Description, "description", limits.description),
    ]
}

/// Returns the fields that it shortened. The server's `original` proves that its own values fit.
pub(super) fn shorten(
    event: &mut Object,
    limits: Limits,
    original: Option<&Object>,
) -> BTreeSet<CopyField> {
    let mut fields = BTreeSet::new();
    if let (Some(days), Some((start, end))) = (limits.days, span(event))
        && end.duration_since(start) > SignedDuration::from_hours(24 * days)
        && original.and_then(span) != Some((start, end))
    {
        let last = end.saturating_sub(1.second()).date();
        let text = event.get("description").and_then(Value::as_str).unwrap_or_default();
        let text = format!("{PERIOD_NOTE}{last}.\n\n{text}");
        event.insert("description".into(), json!(text.trim_end()));
        event.insert("duration".into(), json!("P1D"));
        fields.insert(CopyField::Period);
    }

    for (field, member, max) in text_fields(limits) {
        let Some(max) = max else { continue };
        let stored = original.map(|original| values(original, member)).unwrap_or_default();
        let is_long = |text: &str| length(text) > max && !stored.values().any(|own| own == text);
        let is_explained = field == CopyField::Description && max >= EXPLAINED_CHARS_MIN;
        let end = if is_explained { DESCRIPTION_END } else { ELLIPSIS };
        each_part(event, |_, part| {
            for value in texts(part, member) {
                if let Some(text) = value.as_str().filter(|text| is_long(text)) {
                    *value = json!(cut(text, max, end));
                    fields.insert(field);
                }
            }
            // A limit of zero means that the server drops the field.
            if max == 0 && fields.contains(&field) {
                part.retain(|path, _| path.split('/').next() != Some(member));
            }
        });
    }
    fields
}

/// Removes the line that [`shorten`] adds to the description of a long event.
pub(super) fn remove_period_note(event: &mut Object) {
    let text = event.get("description").and_then(Value::as_str);
    let Some((head, rest)) = text.and_then(|text| text.split_once(PERIOD_NOTE)) else { return };
    let tail = rest.split_once('\n').map_or("", |(_, tail)| tail.trim_start_matches(['\r', '\n']));
    match format!("{head}{tail}") {
        text if text.is_empty() => event.shift_remove("description"),
        text => event.insert("description".into(), json!(text)),
    };
}

/// The text fields of which `stored` has only the beginning, or nothing.
pub(super) fn cut_fields(stored: &Object, sent: &Object) -> BTreeSet<CopyField> {
    let all = text_fields(Limits::default()).into_iter();
    let cut = all.filter(|(_, member, _)| any_pair(stored, sent, member, is_beginning));
    cut.map(|(field, ..)| field).collect()
}

/// Like [`cut_fields`], but only the texts that end at the server's limit.
pub(super) fn cut_at_limit(stored: &Object, full: &Object, limits: Limits) -> BTreeSet<CopyField> {
    let cut = text_fields(limits).into_iter().filter(|(_, member, max)| {
        let Some(max) = *max else { return false };
        any_pair(stored, full, member, |stored, full| is_cut_at(max, stored, full))
    });
    cut.map(|(field, ..)| field).collect()
}

/// Whether `stored` is `full` as a server would cut it at `max`. Either text may also have lines that Fasti added.
fn is_cut_at(max: usize, stored: &str, full: &str) -> bool {
    let ends_at_limit = stored.chars().count() <= max && max <= length(stored) + TRIMMED_CHARS_MAX;

    let stored_body = without_notes(stored);
    let full_body = without_notes(full);
    let length_with_stored_notes = length(&full_body) + length(stored) - length(&stored_body);
    let is_too_long = length(full).max(length_with_stored_notes) > max;

    ends_at_limit && is_too_long && is_beginning(&stored_body, &full_body)
}

/// The distinct values of a field in the series and its occurrences, in a form that servers do not change.
pub(super) fn content(event: &Object, field: CopyField) -> BTreeSet<String> {
    if field == CopyField::Period {
        return [format!("{:?} {}", span(event), Schedule::of(event).has_rules())].into();
    }
    let all = text_fields(Limits::default()).into_iter();
    let members = all.filter(|(own, ..)| field == *own || field == CopyField::Details);
    let texts = members.flat_map(|(_, member, _)| values(event, member).into_values());
    texts.map(|text| squeezed(&text)).filter(|text| !text.is_empty()).collect()
}

fn span(event: &Object) -> Option<(DateTime, DateTime)> {
    Schedule::of(event).local_span()
}

fn length(text: &str) -> usize {
    text.encode_utf16().count()
}

/// Shortens a text, so that it fits in `max` together with the `end` that is appended.
fn cut(text: &str, max: usize, end: &str) -> String {
    let mut used = length(end);
    let kept = text.chars().take_while(|letter| {
        used += letter.len_utf16();
        used <= max
    });
    format!("{}{end}", kept.collect::<String>().trim_end())
}

fn without_notes(text: &str) -> String {
    text.split_inclusive('\n').filter(|line| !line.starts_with(NOTE)).collect()
}

/// Whether `stored` is only the beginning of `full`. Outlook ends a subject that it cut with three periods.
fn is_beginning(stored: &str, full: &str) -> bool {
    let stored = squeezed(stored);
    let full = squeezed(full);
    let kept = stored.strip_suffix("...").or(stored.strip_suffix(ELLIPSIS)).unwrap_or(&stored);
    stored != full && full.starts_with(kept)
}

/// Compares a member's values in the series, and in each changed occurrence that both versions have.
fn any_pair(one: &Object, other: &Object, member: &str, test: impl Fn(&str, &str) -> bool) -> bool {
    let other = values(other, member);
    values(one, member).iter().any(|(id, own)| other.get(id).is_some_and(|other| test(own, other)))
}

/// A member's text by recurrence ID, which is empty for the series. Servers may keep only the first location.
fn values(event: &Object, member: &str) -> BTreeMap<String, String> {
    let mut all = BTreeMap::<String, String>::new();
    each_part(&mut event.clone(), |id, part| {
        let own =
            texts(part, member).first().map(|text| text.as_str().unwrap_or_default().to_owned());
        // An occurrence without its own text has that of the series.
        let text = own.or_else(|| all.get("").cloned()).unwrap_or_default();
        all.insert(id.to_owned(), text);
    });
    all
}

/// Visits the series, and then the patch of each occurrence that takes place.
fn each_part(event: &mut Object, mut visit: impl FnMut(&str, &mut Object)) {
    visit("", event);
    for (id, patch) in event.get_mut(OVERRIDES).and_then(Value::as_object_mut).into_iter().flatten()
    {
        if let Some(patch) = patch.as_object_mut().filter(|patch| !patch.contains_key("excluded")) {
            visit(id, patch);
        }
    }
}

/// The texts of one member. A patch can set a location's name at any depth.
fn texts<'a>(part: &'a mut Object, member: &str) -> Vec<&'a mut Value> {
    let mut found = Vec::new();
    for (path, value) in part {
        match Vec::from_iter(path.split('/'))[..] {
            [first, ..] if first != member => {}
            ["locations"] => {
                let all = value.as_object_mut().into_iter().flat_map(Object::values_mut);
                found.extend(all.filter_map(|location| location.get_mut("name")));
            }
            ["locations", _] => found.extend(value.get_mut("name")),
            [_] | ["locations", _, "name"] => found.push(value),
            _ => {}
        }
    }
    found
}
