//! A policy's first and last day, and the schedule that shows them in calendars.
//!
//! Reports and deliveries read the days in `fasti:policy`. Calendars read `start`, `duration` and
//! the recurrence rules. A write to either form includes the matching change to the other.

use fasti_calendar::Rule;
use jiff::ToSpan as _;
use jiff::civil::{Date, DateTime, Time};
use serde_json::{Value, json};

use super::not_a_date;
use crate::error::{CommandError, Object, invalid};
use crate::events::overrides::OVERRIDES;
use crate::events::policy_terms::Policy;
use crate::events::schedule::Schedule;

const RULES: &str = "recurrenceRules";

/// How many occurrences of a rule are searched for a day: over 250 years of daily meetings.
const OCCURRENCES_MAX: usize = 100_000;

/// How a policy's event shows its days.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Shape {
    /// One all-day event from the first day to the last, or on the first day if there is no end.
    Span,
    /// One event at a time of the first day.
    Timed,
    /// Recurring meetings between the first day and the last.
    Series,
}

impl Shape {
    fn of(event: &Object) -> Self {
        let schedule = Schedule::of(event);
        if rules(event).next().is_some() {
            Self::Series
        } else if schedule.is_all_day() {
            Self::Span
        } else {
            Self::Timed
        }
    }
}

/// Refuses a last day before the first. `path` names the field in the error.
pub(super) fn check_order(
    first: Option<Date>,
    last: Option<Date>,
    path: &str,
) -> Result<(), CommandError> {
    match first.zip(last) {
        Some((first, last)) if last < first => Err(invalid(
            path,
            format!("the policy would end on {last}, before its start on {first}"),
        )),
        _ => Ok(()),
    }
}

/// The merge patch that makes an event's schedule show new days. Without `first`, its start stays.
pub(super) fn schedule_patch(
    event: &Object,
    first: Option<Date>,
    last: Option<Date>,
    previous_last: Option<Date>,
) -> Object {
    let (start, last) = (start_of(event), finite(last));
    let mut patch = Object::new();
    match (Shape::of(event), start) {
        (Shape::Series, Some(start)) => {
            let bounded = event[RULES].as_array().into_iter().flatten();
            let bounded = bounded.map(|rule| bound(rule, start, last, previous_last));
            patch.insert(RULES.into(), bounded.collect());
            if let Some(first) = first.filter(|first| *first > start.date()) {
                let mut event = event.clone();
                event.extend(patch.clone());
                patch.extend(postpone(&event, start, first));
            }
        }
        (Shape::Span, _) => {
            patch.extend(first.map(|first| start_patch(first.into())));
            let span = first.or(start.map(DateTime::date)).zip(last);
            let days = span.and_then(|(first, last)| first.until(last).ok());
            let days = days.map_or(0, |span| span.get_days()).max(0) + 1;
            patch.insert("duration".into(), json!(format!("P{days}D")));
        }
        _ => {
            let time = start.map_or(Time::MIN, DateTime::time);
            patch.extend(first.map(|first| start_patch(first.to_datetime(time))));
        }
    }
    patch
}

/// The merge patch that completes an edit of a policy's event, so that both forms agree.
///
/// # Errors
/// The edit sets an invalid day, contradicts itself, or ends the policy before it starts.
pub(crate) fn complete_edit(before: &Object, after: &Object) -> Result<Object, CommandError> {
    let (Some(old), Some(new)) = (Policy::of(before), Policy::of(after)) else {
        return Ok(Object::new());
    };
    let sets_first = sets_day(before, after, "start", new.start())?;
    let sets_last = sets_day(before, after, "end", new.end())?;
    let date_of = |event| start_of(event).map(DateTime::date);
    let moved_first = date_of(after).filter(|day| !sets_first && Some(*day) != date_of(before));
    let moved_last = moved_last_day(before, after, finite(old.end())).filter(|_| !sets_last);
    let (first, last) = (moved_first.or(new.start()), moved_last.or(new.end()));
    if (first, last) != (old.start(), old.end()) {
        check_order(first, last, if sets_last { Policy::END_PATH } else { "start" })?;
    }

    let is_edited = |field: &str| before.get(field) != after.get(field);
    let mut patch = Object::new();
    if sets_first || sets_last || is_edited(RULES) || Shape::of(before) != Shape::of(after) {
        patch = schedule_patch(after, first.filter(|_| sets_first), last, old.end());
    }
    let is_overruled = |field: &&str| {
        is_edited(field) && patch.get(*field).is_some_and(|value| Some(value) != after.get(*field))
    };
    if (sets_first || sets_last)
        && let Some(field) = ["start", "duration"].into_iter().find(is_overruled)
    {
        let problem =
            "does not match the days in fasti:policy; change only one, and the other follows";
        return Err(invalid(field, problem));
    }
    let moved = [("start", moved_first), ("end", moved_last)].into_iter();
    let moved: Object =
        moved.filter_map(|(name, day)| Some((name.into(), json!(day?.to_string())))).collect();
    if !moved.is_empty() {
        patch.insert(Policy::FIELD.into(), Value::Object(moved));
    }
    Ok(patch)
}

/// Whether an edit changes a day in `fasti:policy`. `parsed` is its new value.
fn sets_day(
    before: &Object,
    after: &Object,
    name: &str,
    parsed: Option<Date>,
) -> Result<bool, CommandError> {
    let [old, new] = [before, after].map(|event| event[Policy::FIELD].get(name));
    if old != new && new.is_some() && parsed.is_none() {
        return Err(not_a_date(&format!("{}/{name}", Policy::FIELD)));
    }
    Ok(old != new)
}

/// The new last day, if an edit of the schedule gives the policy one.
fn moved_last_day(before: &Object, after: &Object, last: Option<Date>) -> Option<Date> {
    let (day, shape) = (shown_last_day(after)?, Shape::of(after));
    let keeps_shape = Shape::of(before) == shape;
    let is_one_day = shape == Shape::Span && Some(day) == start_of(after).map(DateTime::date);
    // A single day also stands for "no end", and is what remains when a series loses its rule.
    let is_marker = is_one_day && (last.is_none() || !keeps_shape);
    let is_unchanged = keeps_shape && shown_last_day(before) == Some(day);
    (!is_marker && !is_unchanged).then_some(day)
}

/// The last day that calendars show, if the schedule states one.
fn shown_last_day(event: &Object) -> Option<Date> {
    match Shape::of(event) {
        Shape::Span => {
            let (start, end) = Schedule::of(event).local_span()?;
            Some(end.saturating_sub(1.second()).max(start).date())
        }
        Shape::Timed => None,
        Shape::Series => {
            let ends: Option<Vec<DateTime>> = rules(event).map(|rule| rule.until()).collect();
            ends?.into_iter().max().map(DateTime::date)
        }
    }
}

/// A rule that ends by the last day. An end that came from the previous last day follows it.
fn bound(json: &Value, start: DateTime, last: Option<Date>, previous: Option<Date>) -> Value {
    let (Ok(rule), Some(mut object)) = (Rule::from_json(json, ""), json.as_object().cloned())
    else {
        return json.clone();
    };
    let until = rule.until().map(DateTime::date);
    let runs_past = |last: Date| match (until, rule.count()) {
        (Some(until), _) => until > last,
        (None, Some(_)) => rule.occurrences(start).take(OCCURRENCES_MAX).any(|at| at.date() > last),
        (None, None) => true,
    };
    let follows = until.is_some() && until == previous && until != last;
    if follows || last.is_some_and(runs_past) {
        object.retain(|name, _| name != "count" && name != "until");
        object.extend(last.map(|last| ("until".to_owned(), json!(format!("{last}T23:59:59")))));
    }
    Value::Object(object)
}

/// The merge patch that drops a series' meetings before a day, and leaves the others in place.
fn postpone(event: &Object, start: DateTime, first: Date) -> Object {
    let next =
        |rule: Rule| rule.occurrences(start).take(OCCURRENCES_MAX).find(|at| at.date() >= first);
    let start = rules(event).filter_map(next).min().unwrap_or(first.to_datetime(start.time()));
    let mut patch = Object::from_iter([start_patch(start)]);
    if let Ok((_, rest)) = fasti_calendar::split(event, start, "") {
        let is_rules = |name: &str| name == RULES || name == "excludedRecurrenceRules";
        patch.extend(rest.into_iter().filter(|(name, _)| is_rules(name)));
    }
    let ids = event.get(OVERRIDES).and_then(Value::as_object).into_iter().flat_map(Object::keys);
    let is_earlier = |id: &&String| id.parse().is_ok_and(|at: DateTime| at.date() < first);
    let earlier: Object = ids.filter(is_earlier).map(|id| (id.clone(), Value::Null)).collect();
    if !earlier.is_empty() {
        patch.insert(OVERRIDES.into(), Value::Object(earlier));
    }
    patch
}

fn rules(event: &Object) -> impl Iterator<Item = Rule> {
    let rules = event.get(RULES).and_then(Value::as_array).into_iter().flatten();
    rules.filter_map(|rule| Rule::from_json(rule, "").ok())
}

fn start_of(event: &Object) -> Option<DateTime> {
    Schedule::of(event).local_span().map(|(start, _)| start)
}

fn start_patch(start: DateTime) -> (String, Value) {
    ("start".into(), json!(start.to_string()))
}

/// Fasti 0.1 stored the placeholder 9999-12-31 as a last day.
fn finite(last: Option<Date>) -> Option<Date> {
    last.filter(|last| *last != Date::MAX)
}
