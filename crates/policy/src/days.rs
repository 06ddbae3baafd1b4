//! A policy's first and last day, and the schedule that shows them in calendars.
//!
//! Reports and deliveries read the days in `fasti:policy`. Calendars read `start`, `duration` and
//! the recurrence rules. A write to either form includes the matching change to the other.
//!
//! These forms are the policy's terms and its schedule. A policy from March 1 to 31 has an all-day event of 31 days. If a user
//! drags the event's end to April 15, [`complete_edit`] sets that last day in the terms. Concurrent edits can still leave the
//! forms different, which [`disagree`] detects and [`repair`] corrects.

use fasti_base::error::{CommandError, Object, invalid};
use fasti_calendar::Rule;
use fasti_events::event::{self, Flat, Leaf};
use fasti_events::overrides::OVERRIDES;
use fasti_events::policy_terms::Policy;
use fasti_events::schedule::{Schedule, anchor as start_of, is_all_day};
use fasti_events::time_fields::{DURATION, RULES, START};
use jiff::ToSpan as _;
use jiff::civil::{Date, DateTime, Time};
use serde_json::{Value, json};

/// How many occurrences of a rule are searched for a day: over 250 years of daily meetings.
pub(super) const OCCURRENCES_MAX: usize = 100_000;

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
        if rules(event).next().is_some() {
            Self::Series
        } else if is_all_day(event) {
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
    let start = start_of(event);
    let last = finite(last);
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
            let first = first.or(start.map(DateTime::date));
            let span = first.zip(last).and_then(|(first, last)| first.until(last).ok());
            // Both days count. Without a last day, the event covers only the first.
            let days = span.map_or(0, |span| span.get_days()).max(0) + 1;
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
/// The edit contradicts itself, or ends the policy before it starts.
pub fn complete_edit(before: &Object, after: &Object) -> Result<Object, CommandError> {
    let (Some(old), Some(new)) = (Policy::of(before), Policy::of(after)) else {
        return Ok(Object::new());
    };
    let sets_first = sets_day(before, after, "start", new.start());
    let sets_last = sets_day(before, after, "end", new.end());
    // A day that the edit sets in the terms takes precedence over one that it moves in the calendar.
    let moved_first = if sets_first { None } else { new_first_day(before, after) };
    let moved_last =
        if sets_last { None } else { moved_last_day(before, after, finite(old.end())) };
    let first = moved_first.or(new.start());
    let last = moved_last.or(new.end());
    if first != old.start() || last != old.end() {
        check_order(first, last, if sets_last { Policy::END_PATH } else { "start" })?;
    }

    // The schedule follows the terms.
    let sets_any_day = sets_first || sets_last;
    let changes_rules = before.get(RULES) != after.get(RULES);
    let mut patch = Object::new();
    if sets_any_day || changes_rules || Shape::of(before) != Shape::of(after) {
        let new_first = if sets_first { first } else { None };
        patch = schedule_patch(after, new_first, last, old.end());
    }
    if sets_any_day {
        check_not_overruled(before, after, &patch)?;
    }

    // The terms follow the schedule.
    let mut moved = Object::new();
    for (name, day) in [("start", moved_first), ("end", moved_last)] {
        if let Some(day) = day {
            moved.insert(name.into(), json!(day.to_string()));
        }
    }
    if !moved.is_empty() {
        patch.insert(Policy::FIELD.into(), Value::Object(moved));
    }
    Ok(patch)
}

/// Refuses an edit of the start or the duration that the patch for the new days would replace.
fn check_not_overruled(
    before: &Object,
    after: &Object,
    patch: &Object,
) -> Result<(), CommandError> {
    for field in ["start", "duration"] {
        let is_edited = before.get(field) != after.get(field);
        let is_replaced = patch.get(field).is_some_and(|value| Some(value) != after.get(field));
        if is_edited && is_replaced {
            let problem =
                "does not match the days in fasti:policy; change only one, and the other follows";
            return Err(invalid(field, problem));
        }
    }
    Ok(())
}

/// The first day that an edit gives a policy, in its terms or by moving it in the calendar.
pub fn new_first_day(before: &Object, after: &Object) -> Option<Date> {
    let first = Policy::of(before).and(Policy::of(after))?.start();
    if sets_day(before, after, "start", first) {
        return first;
    }
    let date_of = |event| start_of(event).map(DateTime::date);
    date_of(after).filter(|day| Some(*day) != date_of(before))
}

/// Which form is right when the two disagree.
#[derive(Clone, Copy)]
pub enum Authority {
    /// The event's start, duration and rules.
    Calendar,
    /// The days in `fasti:policy`.
    Terms,
    /// The calendar's first day and the terms' last day. Fasti 0.1 stored a move and an end that way.
    Both,
}

/// Whether calendars and reports show different days for a policy, or it ends before it starts.
pub fn disagree(uid: &str, event: &Object) -> bool {
    if super::candidate_id(uid).is_none() {
        return false;
    }
    let Some(policy) = Policy::of(event) else { return false };
    let Some(first) = policy.start() else { return false };
    let Some(start) = start_of(event) else { return false };
    let last = finite(policy.end());
    if last.is_some_and(|last| last < first) {
        return true;
    }

    let would_change =
        |field: &str| schedule_patch(event, None, last, None).get(field) != event.get(field);
    match Shape::of(event) {
        Shape::Span if start.date() == first => {
            // Without a last day, the event covers only the first.
            let shows_other_end = shown_last_day(event) != last.or(Some(first));
            states_last_day(event) && shows_other_end && would_change(DURATION)
        }
        Shape::Span | Shape::Timed => start.date() != first,
        // The first meeting may be after the first day.
        Shape::Series if start.date() < first => true,
        Shape::Series => last.is_some() && would_change(RULES),
    }
}

/// The fields with both forms of a policy's days equal. `None` if that would end it before it starts.
pub fn repair(uid: &str, fields: &Flat, authority: Authority) -> Option<Flat> {
    let event = event::unflatten(fields);
    if !disagree(uid, &event) {
        return Some(fields.clone());
    }
    let edits = event::merge_patch(fields, &repair_patch(&event, authority)?).ok()?;
    let repaired = event::edited(fields.clone(), &edits);
    (!disagree(uid, &event::unflatten(&repaired))).then_some(repaired)
}

/// The merge patch that gives both forms the same days. `None` if the last would be before the first.
fn repair_patch(event: &Object, authority: Authority) -> Option<Object> {
    let policy = Policy::of(event)?;
    let shape = Shape::of(event);

    // The terms state a day, and the calendar shows one.
    let stated = policy.start()?;
    let shown = start_of(event)?.date();
    let first = match authority {
        Authority::Terms => stated,
        _ if shape == Shape::Series => stated.min(shown),
        _ => shown,
    };
    let stated_last = finite(policy.end());
    let last = match (authority, shape) {
        (Authority::Calendar, Shape::Timed) => stated_last.filter(|last| *last >= first),
        (Authority::Calendar, _) => shown_last_day(event).filter(|last| {
            // A single day also stands for "no end".
            *last > first || stated_last.is_some_and(|stated_last| stated_last == stated)
        }),
        _ => stated_last,
    };
    check_order(Some(first), last, "").ok()?;

    let mut terms = json!({ "start": first.to_string() });
    if last != stated_last {
        terms["end"] = json!(last.map(|last| last.to_string()));
    }
    let mut patch = schedule_patch(event, Some(first), last, None);
    patch.insert(Policy::FIELD.into(), terms);
    Some(patch)
}

/// A value of `start`, `duration` or the rules, adjusted to the days. `None` if they do not determine it.
pub fn derive(event: &Object, field: &str, value: &Leaf) -> Option<Leaf> {
    let policy = Policy::of(event)?;
    let mut event = event.clone();
    event.insert(field.into(), value.to_json());
    let first = match (field, Shape::of(&event)) {
        (START, Shape::Span | Shape::Timed) => Some(policy.start()?),
        (DURATION, Shape::Span) | (RULES, Shape::Series) if states_last_day(&event) => None,
        _ => return None,
    };
    let mut patch = schedule_patch(&event, first, policy.end(), None);
    patch.retain(|name, _| name == field);
    event::flatten(&patch).ok()?.remove(field)
}

/// Recurrence rules without the parts that a last day sets.
pub fn without_end(rules: &Leaf) -> Value {
    let mut rules = rules.to_json();
    for rule in rules.as_array_mut().into_iter().flatten().filter_map(Value::as_object_mut) {
        rule.retain(|name, _| name != "count" && name != "until");
    }
    rules
}

/// Whether the last day is a date or absent, rather than a placeholder or other text.
fn states_last_day(event: &Object) -> bool {
    event[Policy::FIELD].get("end").is_none()
        || Policy::of(event).is_some_and(|policy| finite(policy.end()).is_some())
}

/// Whether an edit sets or removes a day in `fasti:policy`. `parsed` is its new value.
/// Text that is not a date is stored as it is, and does not change the schedule.
fn sets_day(before: &Object, after: &Object, name: &str, parsed: Option<Date>) -> bool {
    let old = before[Policy::FIELD].get(name);
    let new = after[Policy::FIELD].get(name);
    let is_day_or_absent = new.is_some() == parsed.is_some();
    old != new && is_day_or_absent
}

/// The new last day, if an edit of the schedule gives the policy one.
fn moved_last_day(before: &Object, after: &Object, last: Option<Date>) -> Option<Date> {
    let day = shown_last_day(after)?;
    let shape = Shape::of(after);
    let keeps_shape = Shape::of(before) == shape;
    let is_one_day = shape == Shape::Span && Some(day) == start_of(after).map(DateTime::date);
    // A single day also stands for "no end", and is what remains when a series loses its rule.
    let may_be_leftover = last.is_none() || !keeps_shape;
    let states_no_end = is_one_day && may_be_leftover;
    let is_unchanged = keeps_shape && shown_last_day(before) == Some(day);
    (!states_no_end && !is_unchanged).then_some(day)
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
///
/// If a policy's last day moves from March 31 to April 30, a rule until March 31 is extended, and one until March 15 stays.
fn bound(json: &Value, start: DateTime, last: Option<Date>, previous: Option<Date>) -> Value {
    let Ok(rule) = Rule::from_json(json, "") else { return json.clone() };
    let Some(mut object) = json.as_object().cloned() else { return json.clone() };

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

fn start_patch(start: DateTime) -> (String, Value) {
    ("start".into(), json!(start.to_string()))
}

/// Fasti 0.1 stored the placeholder 9999-12-31 as a last day.
fn finite(last: Option<Date>) -> Option<Date> {
    last.filter(|last| *last != Date::MAX)
}
