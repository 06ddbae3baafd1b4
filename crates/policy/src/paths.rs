//! A payload as flat paths, such as `limits/meals`. An amendment is more paths, such as `fasti:amendments/2027-01-01/limits/meals`.
//!
//! A stored path names a field of the policy's event instead, such as `fasti:policy/payload/limits/meals`.

use fasti_base::error::{CommandError, Object};
use fasti_events::event::{self, Flat};
use jiff::civil::Date;
use serde_json::Value;

use super::amendments::{self, ORIGINAL};
use super::fields::{AMENDMENTS, END, FROM, MEETING, START, Scope, Term};
use super::{STATUS, marks, parse_day};

/// A payload's fields by path, including nulls. A meeting is one value, because it is replaced as a whole.
pub fn flatten(payload: Object) -> Result<Flat, CommandError> {
    event::flatten_patch(&with_meetings(payload, |meeting| MEETING.stored(meeting)))
}

/// Reverses [`flatten`].
pub(crate) fn nest(fields: &Flat) -> Object {
    with_meetings(event::unflatten(fields), |stored| MEETING.in_payload(&stored).clone())
}

/// The day of a path's amendment, and the rest of the path. The rest is empty for the amendment itself.
pub fn split(path: &str) -> (Option<&str>, &str) {
    let in_amendments = path.strip_prefix(AMENDMENTS.name).and_then(|rest| rest.strip_prefix('/'));
    let Some(from_day) = in_amendments else { return (None, path) };
    let (day, rest) = from_day.split_once('/').unwrap_or((from_day, ""));
    (Some(day), rest)
}

/// A path in the amendment from a day.
pub(crate) fn in_amendment(day: impl std::fmt::Display, path: &str) -> String {
    format!("{}/{day}/{path}", AMENDMENTS.name)
}

/// The path that a field writes in a publication with this `fasti:from`.
pub fn target(path: &str, from: Option<Date>) -> String {
    let is_dated = Term::named(&name(path)).is_none_or(|term| term.scope == Scope::Dated);
    match from {
        Some(day) if is_dated && path != STATUS => in_amendment(day, path),
        _ => path.to_owned(),
    }
}

/// The path in a payload that corresponds to a stored one.
pub fn of_stored(path: &str) -> Option<String> {
    Some(match amendments::locate(path) {
        Some((ORIGINAL, name)) => name.to_owned(),
        Some((day, marks::REMOVED)) => in_amendment(day, "").trim_end_matches('/').to_owned(),
        Some((day, name)) => in_amendment(day, name),
        None if path == "status" => STATUS.to_owned(),
        None => {
            let term = Term::at(path)?;
            format!("{}{}", term.name, term.rest_of(path)?)
        }
    })
}

/// The payload field that a path belongs to.
pub fn name(path: &str) -> String {
    event::keys(path).next().unwrap_or_default()
}

/// Whether a path controls how a publication is applied, and is no change itself.
pub fn is_directive(path: &str) -> bool {
    path != AMENDMENTS.name && Term::named(path).is_some_and(|term| term.scope == Scope::Directive)
}

/// The day in `fasti:from`.
pub fn from_day(fields: &Flat) -> Option<Date> {
    parse_day(fields.get(FROM.name)?.as_str()?)
}

/// Whether these changes would make a policy end before it starts.
pub(crate) fn crosses_days(changes: &Flat, event: &Object) -> bool {
    let day = |term: &Term| match changes.get(term.name) {
        Some(day) => parse_day(day.as_str()?),
        None => parse_day(term.value(event)?.as_str()?),
    };
    day(&START).zip(day(&END)).is_some_and(|(first, last)| last < first)
}

/// Converts the payload's meeting, and that of each of its amendments.
fn with_meetings(mut payload: Object, convert: fn(Value) -> Value) -> Object {
    let replace = |meeting: &mut Value| *meeting = convert(meeting.take());
    if let Some(meeting) = payload.get_mut(MEETING.name) {
        replace(meeting);
    }
    let days = payload.get_mut(AMENDMENTS.name).and_then(Value::as_object_mut);
    let amendments = days.into_iter().flat_map(Object::values_mut);
    amendments.filter_map(|fields| fields.get_mut(MEETING.name)).for_each(replace);
    payload
}
