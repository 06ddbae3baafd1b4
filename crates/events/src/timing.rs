//! Compares when two versions of an event, or of one occurrence, take place.
//!
//! An `occurrence` argument is a recurrence ID, and `None` stands for the series. Apps write the same time in many ways,
//! so most functions compare its meaning: 9:00 in Denver is the same time as 11:00 in New York.
//!
//! A series' *pattern* is its recurrence rules without their ends. Single occurrences can also be added, changed or excluded,
//! as exceptions to it.

use std::ops::Range;
use std::sync::Arc;

use fasti_base::error::Object;
use fasti_calendar::{Series, Zone};
use jiff::Timestamp;
use serde_json::{Value, json};

use super::event;
use super::overrides::{self, OVERRIDES};
use super::schedule::Schedule;
use super::time_fields::{OF_OCCURRENCE, RULES, START};

/// The number of occurrences by which two rules are compared.
const COMPARED_MAX: usize = 4000;

/// Whether the series' first occurrence, or the given one, starts and ends at the same moments in both.
pub fn is_same_time(old: &Object, new: &Object, occurrence: Option<&str>) -> bool {
    are_same(&time_members(old, occurrence), &time_members(new, occurrence))
}

/// Whether an event that stands for one occurrence of a series has that occurrence's time.
pub fn is_time_of_occurrence(series: &Object, id: &str, event: &Object) -> bool {
    are_same(&time_members(series, Some(id)), &time_members(event, None))
}

/// Compares two results of [`time_members`].
fn are_same(old: &Object, new: &Object) -> bool {
    let old = Schedule::of(old);
    let new = Schedule::of(new);
    if old.is_all_day() != new.is_all_day() {
        return false;
    }
    if old.local_span() == new.local_span() && old.time_zone() == new.time_zone() {
        return true;
    }
    let old_moments = moments(&old);
    old_moments.is_some() && old_moments == moments(&new)
}

/// The start and end. `None` for a floating time or an unknown zone.
fn moments(schedule: &Schedule) -> Option<(Timestamp, Timestamp)> {
    if schedule.is_floating() {
        return None;
    }
    let zone = schedule.zone()?;
    let (start, end) = schedule.local_span()?;
    zone.to_timestamp(start).zip(zone.to_timestamp(end))
}

/// Whether attendees must respond again (RFC 6638, section 3.2.8). Ending a series earlier does not count.
pub(crate) fn is_rescheduled(old: &Object, new: &Object) -> bool {
    if !is_same_time(old, new, None) || pattern(old) != pattern(new) {
        return true;
    }
    old.get(RULES) != new.get(RULES) && ends_before(old, new)
}

/// Whether the rules of two series give the same occurrences, however they are written.
pub fn has_same_occurrences(old: &Object, new: &Object) -> bool {
    if old.get(RULES) == new.get(RULES) {
        return true;
    }
    let Some(old_series) = without_exceptions(old) else { return false };
    let Some(new_series) = without_exceptions(new) else { return false };
    let all_time = Timestamp::MIN..Timestamp::MAX;
    let old = old_series.occurrences(all_time.clone(), &Zone::utc(), COMPARED_MAX);
    let new = new_series.occurrences(all_time, &Zone::utc(), COMPARED_MAX);

    // Beyond the limit, only the ends can be compared.
    let old_end = old.is_partial.then(|| old_series.last_second());
    let new_end = new.is_partial.then(|| new_series.last_second());
    if old_end != new_end || old.occurrences.len() != new.occurrences.len() {
        return false;
    }

    let mut pairs = old.occurrences.iter().zip(&new.occurrences);
    pairs.all(|(old, new)| old.start == new.start || old.starts_at == new.starts_at)
}

/// Whether new rules end a series earlier and with fewer occurrences, as "this and following" does.
pub fn is_shortened(old: &Object, new: &Object) -> bool {
    if old.get(RULES) == new.get(RULES) || !ends_before(new, old) {
        return false;
    }
    let Some(before) = occurrence_count(old) else { return true };
    occurrence_count(new).is_some_and(|after| after < before)
}

/// Whether one series' rules end before another's. A series without an end ends last.
fn ends_before(one: &Object, other: &Object) -> bool {
    let end = |event| last_second(event).unwrap_or(i64::MAX);
    end(one) < end(other)
}

/// The number of occurrences that the rules give. `None` if there are too many to count, or the event has no usable time.
fn occurrence_count(event: &Object) -> Option<usize> {
    let series = without_exceptions(event)?;
    let found = series.occurrences(Timestamp::MIN..Timestamp::MAX, &Zone::utc(), COMPARED_MAX);
    (!found.is_partial).then_some(found.occurrences.len())
}

/// Undoes an app's rewording of a rule, which would count as rescheduling. A new end stays.
///
/// For example, an app saves a weekly rule that starts on a Monday as "weekly on Mondays". `new` gets the stored rule back.
pub fn keep_wording(old: &Object, new: &mut Object) {
    let only_rule = |event: &Object| match event.get(RULES)?.as_array()?.as_slice() {
        [Value::Object(rule)] => Some(rule.clone()),
        _ => None,
    };
    let Some((stored, saved)) = only_rule(old).zip(only_rule(new)) else { return };
    if stored == saved || !is_same_time(old, new, None) {
        return;
    }

    let is_end = |name: &str| matches!(name, "until" | "count");
    let mut with_new_end = stored.clone();
    with_new_end.retain(|name, _| !is_end(name));
    with_new_end.extend(saved.into_iter().filter(|(name, _)| is_end(name)));

    for rule in [stored, with_new_end] {
        let mut candidate = time_members(new, None);
        candidate.insert(RULES.into(), json!([rule]));
        if has_same_occurrences(&candidate, new) {
            new.insert(RULES.into(), json!([rule]));
            return;
        }
    }
}

/// Whether a copy has another time than the event: for the series, or for an occurrence that both have.
pub fn is_moved(event: &Object, copy: &Object) -> bool {
    !is_same_time(event, copy, None)
        || !has_same_occurrences(event, copy)
        || moved_occurrences(copy).any(|id| !is_same_time(event, copy, Some(id)))
}

/// The last second that the rules reach. `None` for a series without an end.
pub fn last_second(event: &Object) -> Option<i64> {
    without_exceptions(event)?.last_second()
}

/// Whether a series ends, and has no occurrence from another one's start on. This holds for the two halves of a series
/// that an app has split with "this and following".
pub fn follows(earlier: &Object, later: &Object) -> bool {
    let Some(series) = without_exceptions(earlier) else { return false };
    let schedule = Schedule::of(later);
    let zone = schedule.zone().unwrap_or_else(Zone::utc);
    let Some((start, _)) = schedule.local_span() else { return false };
    let Some(later_start) = zone.to_timestamp(start) else { return false };
    if series.last_second().is_none() {
        return false;
    }

    let rest = series.occurrences(later_start..Timestamp::MAX, &zone, 2).occurrences;
    rest.iter().all(|occurrence| occurrence.starts_at < later_start)
}

/// Whether a series with the same pattern starts during an occurrence that an earlier one would have without its end.
pub fn resumes(earlier: &Object, later: &Object) -> bool {
    if pattern(earlier) != pattern(later) {
        return false;
    }
    let Some(endless) = without_end(earlier) else { return false };
    let schedule = Schedule::of(later);
    let zone = schedule.zone().unwrap_or_else(Zone::utc);
    let Some(first_occurrence) = nonempty_span(&schedule, &zone) else { return false };
    !endless.occurrences(first_occurrence, &zone, 1).occurrences.is_empty()
}

/// The time of the first occurrence, extended to at least the next second.
fn nonempty_span(schedule: &Schedule, zone: &Zone) -> Option<Range<Timestamp>> {
    let (start, end) = schedule.local_span()?;
    let start = zone.to_timestamp(start)?;
    let end = zone.to_timestamp(end)?;
    let next_second = Timestamp::from_second(start.as_second() + 1).ok()?;
    Some(start..end.max(next_second))
}

/// Like [`without_exceptions`], as if the rules never ended. `None` if the event has no rules.
fn without_end(event: &Object) -> Option<Series> {
    let mut endless = event.clone();
    for rule in endless.get_mut(RULES)?.as_array_mut()? {
        rule.as_object_mut()?.retain(|name, _| name != "until" && name != "count");
    }
    without_exceptions(&endless)
}

/// The series that an event's start and rules give, without its added, changed and excluded occurrences.
fn without_exceptions(event: &Object) -> Option<Series> {
    let mut rules = time_members(event, None);
    rules.extend(event.get(RULES).map(|value| (RULES.to_owned(), value.clone())));
    rules.insert("@type".into(), json!("Event"));
    Series::new(Arc::new(rules)).ok()
}

/// Identifies the time of a series or of one occurrence. It uses no time zone rules, so all nodes agree.
pub(crate) fn digest(event: &Object, occurrence: Option<&str>) -> String {
    let mut times = time_members(event, occurrence);
    if occurrence.is_none() {
        times.insert(RULES.into(), pattern(event).into());
    }
    event::etag(&times)[..8].to_owned()
}

/// The recurrence IDs of the occurrences that have a time of their own.
pub(crate) fn moved_occurrences(event: &Object) -> impl Iterator<Item = &str> {
    let is_moved = |patch: &Value| {
        !overrides::is_excluded(patch) && OF_OCCURRENCE.iter().any(|name| patch.get(name).is_some())
    };
    overrides::all(event).filter(move |(_, patch)| is_moved(patch)).map(|(id, _)| id.as_str())
}

/// Only the members that give the time of the series or of one occurrence. An occurrence starts at its recurrence ID,
/// unless its patch says otherwise.
fn time_members(event: &Object, occurrence: Option<&str>) -> Object {
    let patch = occurrence.and_then(|id| event.get(OVERRIDES)?.get(id));
    let start = occurrence.map(|id| json!(id));
    let member = |name: &str| {
        let inherited = match &start {
            Some(start) if name == START => Some(start),
            _ => event.get(name),
        };
        let value = patch.and_then(|patch| patch.get(name)).or(inherited)?;
        (!value.is_null()).then(|| (name.to_owned(), value.clone()))
    };
    OF_OCCURRENCE.into_iter().filter_map(member).collect()
}

/// The recurrence rules without their ends, and without the members that apps freely add or omit.
pub(crate) fn pattern(event: &Object) -> Vec<Value> {
    let is_significant = |(name, value): &(&String, &Value)| match name.as_str() {
        "@type" | "until" | "count" | "firstDayOfWeek" => false,
        "interval" => **value != 1,
        _ => true,
    };
    let rules = event.get(RULES).and_then(Value::as_array).into_iter().flatten();
    let significant = |rule: &Object| {
        let members = rule.iter().filter(is_significant);
        Value::Object(members.map(|(name, value)| (name.clone(), value.clone())).collect())
    };
    rules.filter_map(Value::as_object).map(significant).collect()
}
