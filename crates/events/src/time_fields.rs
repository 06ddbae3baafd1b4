//! The fields that make up an event's schedule.

use super::overrides;

/// The local start time.
pub const START: &str = "start";
/// A task's local due time.
pub const DUE: &str = "due";
/// The length of an event, such as `PT1H`.
pub const DURATION: &str = "duration";
/// The time zone of the local times. A floating event has none.
pub const TIME_ZONE: &str = "timeZone";
/// The flag of an all-day event.
pub const ALL_DAY: &str = "showWithoutTime";
/// The rules that generate occurrences.
pub const RULES: &str = "recurrenceRules";
/// The rules that exclude occurrences.
pub const EXCLUDED_RULES: &str = "excludedRecurrenceRules";
/// A policy's first day.
pub const FIRST_DAY: &str = "fasti:policy/start";
/// A policy's last day.
pub const LAST_DAY: &str = "fasti:policy/end";
/// In an override, drops its occurrence.
pub const EXCLUDED: &str = "excluded";

/// The schedule of an event as a whole.
pub const OF_SERIES: [&str; 9] =
    [START, DUE, DURATION, TIME_ZONE, ALL_DAY, RULES, EXCLUDED_RULES, FIRST_DAY, LAST_DAY];

/// The fields that record how a publisher wrote "no last day".
pub const OPEN_END: [&str; 2] = ["fasti:policy/payload/end_date", "fasti:policy/verbatim/end_date"];

/// The time of one occurrence.
pub const OF_OCCURRENCE: [&str; 5] = [START, DUE, DURATION, TIME_ZONE, ALL_DAY];

/// The part of a link's path before the UID of a split series' continuation.
pub const RELATIONS: &str = "relatedTo/";
/// The part after that UID.
const NEXT: &str = "/relation/next";

/// The path of a field in an override, or in the event itself for an empty recurrence ID.
pub fn path(recurrence_id: &str, name: &str) -> String {
    if recurrence_id.is_empty() { name.to_owned() } else { overrides::prefix(recurrence_id) + name }
}

/// Whether a field belongs to the schedule of the event as a whole, without its exceptions.
pub fn is_of_series(path: &str) -> bool {
    OF_SERIES.contains(&path) || OPEN_END.contains(&path) || path.starts_with("timeZones/")
}

/// Whether a field adds, moves or drops one occurrence.
pub fn is_exception(path: &str) -> bool {
    overrides::recurrence_id(path).is_some()
        && overrides::field_of(path).is_none_or(|name| {
            OF_OCCURRENCE.contains(&name) || name == EXCLUDED || name == fasti_calendar::ADDED
        })
}

/// Whether a field links a series to its continuation.
pub fn is_split_link(path: &str) -> bool {
    path.starts_with(RELATIONS) && path.ends_with(NEXT) && path.matches('/').count() == 3
}
