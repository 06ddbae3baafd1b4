//! Compares when two versions of an event, or of one occurrence, take place.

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
    are_same(&times(old, occurrence), &times(new, occurrence))
}

/// Whether an event that stands for one occurrence of a series has that occurrence's time.
pub fn is_time_of_occurrence(series: &Object, id: &str, event: &Object) -> bool {
    are_same(&times(series, Some(id)), &times(event, None))
}

fn are_same(old: &Object, new: &Object) -> bool {
    let [old, new] = [old, new].map(Schedule::of);
    let moments = |schedule: &Schedule| {
        let (zone, (start, end)) = (schedule.zone()?, schedule.local_span()?);
        schedule.time_zone().and(zone.to_timestamp(start).zip(zone.to_timestamp(end)))
    };
    old.is_all_day() == new.is_all_day()
        && ((old.local_span(), old.time_zone()) == (new.local_span(), new.time_zone())
            || moments(&old).is_some() && moments(&old) == moments(&new))
}

/// Whether attendees must respond again (RFC 6638, section 3.2.8). Ending a series earlier does not count.
pub(crate) fn is_rescheduled(old: &Object, new: &Object) -> bool {
    let end = |event| last_second(event).unwrap_or(i64::MAX);
    !is_same_time(old, new, None)
        || pattern(old) != pattern(new)
        || old.get(RULES) != new.get(RULES) && end(new) > end(old)
}

/// Whether the rules of two series give the same occurrences, however they are written.
pub fn has_same_occurrences(old: &Object, new: &Object) -> bool {
    if old.get(RULES) == new.get(RULES) {
        return true;
    }
    let expand = |event: &Object| {
        let series = without_exceptions(event)?;
        let found = series.occurrences(Timestamp::MIN..Timestamp::MAX, &Zone::utc(), COMPARED_MAX);
        // Beyond the limit, only the ends can be compared.
        Some((found.is_partial.then(|| series.last_second()), found.occurrences))
    };
    expand(old).zip(expand(new)).is_some_and(|((old_end, old), (new_end, new))| {
        (old_end, old.len()) == (new_end, new.len())
            && old
                .iter()
                .zip(&new)
                .all(|(old, new)| old.start == new.start || old.starts_at == new.starts_at)
    })
}

/// Whether new rules end a series earlier and with fewer occurrences, as "this and following" does.
pub fn is_shortened(old: &Object, new: &Object) -> bool {
    let end = |event| last_second(event).unwrap_or(i64::MAX);
    // `None` if there are too many to count.
    let count = |event: &Object| {
        let series = without_exceptions(event)?;
        let found = series.occurrences(Timestamp::MIN..Timestamp::MAX, &Zone::utc(), COMPARED_MAX);
        (!found.is_partial).then_some(found.occurrences.len())
    };
    old.get(RULES) != new.get(RULES)
        && end(new) < end(old)
        && count(old).is_none_or(|before| count(new).is_some_and(|after| after < before))
}

/// Undoes an app's rewording of a rule, which would count as rescheduling. A new end stays.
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
        let mut candidate = times(new, None);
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

/// Whether a series ends, and has no occurrence from another one's start on.
pub fn follows(earlier: &Object, later: &Object) -> bool {
    let is_over = || {
        let (series, schedule) = (without_exceptions(earlier)?, Schedule::of(later));
        let zone = schedule.zone().unwrap_or_else(Zone::utc);
        let from = zone.to_timestamp(schedule.local_span()?.0)?;
        series.last_second()?;
        let rest = series.occurrences(from..Timestamp::MAX, &zone, 2).occurrences;
        Some(rest.iter().all(|occurrence| occurrence.starts_at < from))
    };
    is_over().unwrap_or(false)
}

/// Whether a series with the same pattern starts during an occurrence that an earlier one would have without its end.
pub fn resumes(earlier: &Object, later: &Object) -> bool {
    let overlaps = || {
        let mut endless = earlier.clone();
        for rule in endless.get_mut(RULES)?.as_array_mut()? {
            rule.as_object_mut()?.retain(|name, _| name != "until" && name != "count");
        }
        let schedule = Schedule::of(later);
        let (zone, (start, end)) =
            (schedule.zone().unwrap_or_else(Zone::utc), schedule.local_span()?);
        let (start, end) = (zone.to_timestamp(start)?, zone.to_timestamp(end)?);
        let end = end.max(Timestamp::from_second(start.as_second() + 1).ok()?);
        Some(
            !without_exceptions(&endless)?.occurrences(start..end, &zone, 1).occurrences.is_empty(),
        )
    };
    pattern(earlier) == pattern(later) && overlaps().unwrap_or(false)
}

fn without_exceptions(event: &Object) -> Option<Series> {
    let mut rules = times(event, None);
    rules.extend(event.get(RULES).map(|value| (RULES.to_owned(), value.clone())));
    rules.insert("@type".into(), json!("Event"));
    Series::new(Arc::new(rules)).ok()
}

/// Identifies the time of a series or of one occurrence. It uses no time zone rules, so all nodes agree.
pub(crate) fn digest(event: &Object, occurrence: Option<&str>) -> String {
    let mut times = times(event, occurrence);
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

fn times(event: &Object, occurrence: Option<&str>) -> Object {
    let patch = occurrence.and_then(|id| event.get(OVERRIDES)?.get(id));
    let start = occurrence.map(|id| json!(id));
    let member = |name: &str| {
        let inherited = start.as_ref().filter(|_| name == START).or(event.get(name));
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
