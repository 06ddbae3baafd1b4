//! Reads a recurring event as a calendar app has saved it, without the differences that apps introduce on their own.
//!
//! The code calls an override an exception. An event's *details* are everything but its schedule, such as its title and location.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use fasti_base::error::Object;
use fasti_calendar::{Series, Zone, ical};
use fasti_events::overrides::{self, OVERRIDES};
use fasti_events::privacy::Privacy;
use fasti_events::schedule::Schedule;
use fasti_events::status::Status;
use fasti_events::time_fields::{OF_SERIES, RULES};
use jiff::civil::{Date, DateTime};
use serde_json::{Value, json};

use crate::parts;

/// Marks an override that also changes all later occurrences (RFC 5545, section 3.2.13).
const RANGE: &str = "fasti:range";

/// Members that apps and servers change on their own.
const BOOKKEEPING: [&str; 13] = [
    "@type",
    "uid",
    "created",
    "updated",
    "sequence",
    "prodId",
    "method",
    "replyTo",
    "relatedTo",
    "timeZones",
    "descriptionContentType",
    ical::KEPT,
    parts::PART_OF,
];

/// An edit of "this and all future occurrences".
pub(super) struct Split {
    /// The regular day of the first occurrence that it replaces.
    pub(super) cut: Date,
    /// The edited occurrences, as a series of their own.
    pub(super) following: Object,
}

/// A series' exceptions, by regular day.
#[derive(Default)]
pub(super) struct Exceptions {
    pub(super) moved: BTreeMap<Date, DateTime>,
    pub(super) deleted: BTreeSet<Date>,
    /// Whether an exception adds a meeting that the rule does not have.
    pub(super) has_additions: bool,
    /// Whether an exception changes more than its time.
    pub(super) has_details: bool,
    /// Whether an exception has another length than the series.
    pub(super) has_lengths: bool,
}

impl Exceptions {
    /// Reads the exceptions of a series, with their days and times in `zone`.
    pub(super) fn of(event: &Object, zone: &Zone) -> Self {
        let mut days = Self::default();
        let Ok(series) = Series::new(Arc::new(event.clone())) else { return days };
        let schedule = Schedule::of(event);
        let dropped = overrides::dropped(event);
        let added = overrides::not_in_rules(event, overrides::all(event).map(|(id, _)| &**id));
        let series_details = details(event);
        let length =
            |one: &Schedule| one.local_span().map(|(start, end)| end.duration_since(start));

        for (id, _) in overrides::all(event) {
            let Ok(recurrence_id) = id.parse::<DateTime>() else { continue };
            let regular = in_zone(recurrence_id, &schedule, zone);
            if dropped.contains(id) {
                days.deleted.insert(regular.date());
                continue;
            }

            let instance = series.instance(recurrence_id);
            let own = Schedule::of(&instance);
            // Some apps leave the series' other properties out of an exception.
            let is_own = |(name, value): (&str, Value)| series_details.get(name) != Some(&value);
            days.has_additions |= added.contains(id);
            days.has_details |= own.is_all_day() || details(&instance).into_iter().any(is_own);
            days.has_lengths |= length(&own) != length(&schedule);

            let Some((start, _)) = own.local_span() else { continue };
            let start = in_zone(start, &own, zone);
            if start != regular && !own.is_all_day() {
                days.moved.insert(regular.date(), start);
            }
        }
        days
    }
}

/// Everything but the schedule, without the defaults that apps spell out.
pub(super) fn details(event: &Object) -> BTreeMap<&str, Value> {
    let value = |name: &str, value: &Value| match (name, value) {
        _ if BOOKKEEPING.contains(&name) || OF_SERIES.contains(&name) => None,
        _ if name.starts_with("recurrence") => None,
        ("status", _) => (Status::of(event) != Status::Confirmed).then(|| value.clone()),
        ("privacy", _) => (Privacy::of(event) != Privacy::Public).then(|| value.clone()),
        ("freeBusyStatus", _) => (value != "busy").then(|| value.clone()),
        // RFC 5545, section 3.8.1.9: 0 is undefined and 5 is normal.
        ("priority", _) => (*value != 0 && *value != 5).then(|| value.clone()),
        ("locations", Value::Object(all)) => {
            Some(all.values().map(|one| one["name"].clone()).collect())
        }
        (_, Value::String(text)) => Some(json!(Vec::from_iter(text.split_whitespace()))),
        _ => Some(value.clone()),
    };
    event.iter().filter_map(|(name, own)| Some((name.as_str(), value(name, own)?))).collect()
}

/// `None` unless the event has an override for "this and future".
pub(super) fn as_split(event: &Object) -> Option<Split> {
    let (id, _) = overrides::all(event).find(|(_, patch)| patch.get(RANGE).is_some())?;
    let regular: DateTime = id.parse().ok()?;
    let mut following = Series::new(Arc::new(event.clone())).ok()?.instance(regular);
    following.retain(|name, _| !name.starts_with("recurrence"));

    let mut rules = event.get(RULES)?.clone();
    let mut others = event[OVERRIDES].clone();
    others.as_object_mut()?.shift_remove(id);

    // The shift also applies to the weekday. Without `byDay`, the rule takes that of the new start.
    let has_one_weekday = rules[0]["frequency"] == "weekly" && rules[0]["byDay"][1].is_null();
    if has_one_weekday {
        rules[0].as_object_mut()?.shift_remove("byDay");
    }
    following.extend([(RULES.to_owned(), rules), (OVERRIDES.to_owned(), others)]);
    Some(Split { cut: regular.date(), following })
}

/// Converts a local time of a schedule to another zone. It stays as it is if the schedule has no known zone.
fn in_zone(time: DateTime, schedule: &Schedule, zone: &Zone) -> DateTime {
    if schedule.is_floating() {
        return time;
    }
    let moment = schedule.zone().and_then(|own| own.to_timestamp(time));
    moment.map_or(time, |at| zone.to_local(at))
}
