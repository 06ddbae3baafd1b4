//! Computes an event's occurrences from its rules, exclusions, overrides and time zone (RFC 8984, 4.3). `recurrence`
//! expands single rules, and `agenda` combines many events.
//!
//! `regular` lists the occurrences that come from the rules and have no override of their own.
//!
//! An invalid part of an event is ignored and reported in [`Series::problems`], so that the event stays visible.

pub(crate) mod lost;
mod reading;
mod regular;
mod template;

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::{Arc, OnceLock};

use jiff::civil::DateTime;
use jiff::{SignedDuration, Timestamp};
use serde_json::Value;

use crate::duration::Duration;
use crate::object::{ADDED, Object, RANGE};
use crate::patch::{PatchError, apply_override};
use crate::recurrence::{CompiledRule, Purpose, RuleError, local_date_time};
use crate::zone::Zone;

use reading::{OwnZones, Times, overrides, plans, this_and_future};
use regular::Regular;
pub use template::Template;

/// The most occurrences or periods that are searched, both to find the end of an event's counted rules and for one
/// query. For a daily rule, that is over 250 years.
const STEPS_MAX: u64 = 100_000;

/// The margin that is added when a range is converted to local times: the largest clock change is a day, plus an hour
/// to spare.
const SLACK: SignedDuration = SignedDuration::from_hours(25);

/// An upper bound on any zone's offset from UTC.
const ZONE_SECONDS_MAX: i64 = 26 * 3600;

/// Why an event has no occurrences at all.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SeriesError {
    /// The event has no valid `start`. For a task, `due` can take its place.
    #[error("start: expected a local date-time such as \"2024-04-01T00:00:00\"")]
    Start,
}

/// A part of an event's schedule that was ignored because it is invalid or exceeds a limit.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Problem {
    /// A rule is invalid and has no effect.
    #[error(transparent)]
    Rule(#[from] RuleError),
    /// The event has too many rules. Only the first `max` apply.
    #[error("{path}: expected at most {max} rules, found {found}")]
    ManyRules {
        /// The name of the property that lists the rules.
        path: String,
        /// The maximum number of rules.
        max: usize,
        /// The actual number of rules.
        found: usize,
    },
    /// A rule's count was not reached within the step limit, so the rule ends early.
    #[error("{path}: expected a count that is reached within {max} steps")]
    LongCount {
        /// The rule's path, such as `recurrenceRules/0`.
        path: String,
        /// The step limit.
        max: u64,
    },
    /// An override's key is not a local date-time, or its value is not an object.
    #[error("recurrenceOverrides/{key}: expected a PatchObject with a local date-time as its key")]
    Override {
        /// The override's key in `recurrenceOverrides`.
        key: String,
    },
    /// An override's patch was rejected, so its occurrence is unchanged.
    #[error("recurrenceOverrides/{key}: the patch cannot be applied to the event")]
    Patch {
        /// The override's key in `recurrenceOverrides`.
        key: String,
        /// Why the patch was rejected.
        source: PatchError,
    },
    /// A time zone is unknown, so the default zone applies.
    #[error("{path}: expected an IANA time zone or one defined in timeZones, found \"{name}\"")]
    Zone {
        /// The property's path in the event.
        path: String,
        /// The unknown zone's name.
        name: String,
    },
    /// A time or duration is invalid, and is treated as absent.
    #[error("{path}: expected {expected}")]
    Time {
        /// The property's path in the event.
        path: String,
        /// A description of the valid values.
        expected: &'static str,
    },
}

/// The source of an occurrence's time zone.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Anchor {
    /// The time zone of the event.
    Zone,
    /// The default zone, because the event has none. Such an event takes place at the same local time everywhere.
    Floating,
    /// The default zone, because the event's zone is unknown.
    UnknownZone,
}

/// One occurrence of an event.
#[derive(Clone, Debug)]
pub struct Occurrence {
    /// The original local start, which identifies the occurrence even if an override moves it.
    pub recurrence_id: DateTime,
    /// The local start time in `zone`.
    pub start: DateTime,
    /// The local end time in `zone`.
    pub end: DateTime,
    /// The start as a timestamp.
    pub starts_at: Timestamp,
    /// The exclusive end as a timestamp. It equals `starts_at` if the duration is zero.
    pub ends_at: Timestamp,
    /// The zone of `start` and `end`.
    pub zone: Zone,
    /// The source of `zone`.
    pub anchor: Anchor,
    /// Whether the occurrence has its own override. An earlier override with `RANGE=THISANDFUTURE` does not count.
    pub is_override: bool,
}

/// One event's occurrences in a time range.
#[derive(Clone, Debug, Default)]
pub struct Found {
    /// The occurrences, sorted by start.
    pub occurrences: Vec<Occurrence>,
    /// Whether occurrences may be missing, because the requested maximum or the search limit was reached.
    pub is_partial: bool,
}

/// The start, duration and zone of an event or an occurrence.
#[derive(Clone, Debug)]
struct Placement {
    start: DateTime,
    duration: Duration,
    /// None for the default zone.
    zone: Option<Zone>,
    anchor: Anchor,
}

/// How far a regular occurrence can extend from its recurrence ID.
struct Reach {
    /// How much earlier it may start.
    back: SignedDuration,
    /// How much later it may end.
    ahead: SignedDuration,
}

/// The result of [`Series::recurrence_ids`].
#[derive(PartialEq)]
pub(crate) struct RecurrenceIds {
    /// In ascending order.
    pub(crate) ids: Vec<DateTime>,
    is_complete: bool,
}

#[derive(Clone, Debug)]
enum Override {
    Excluded,
    Changed(Placement),
}

/// An event with its parsed schedule, from which occurrences are computed. The event need not recur.
#[derive(Clone, Debug)]
pub struct Series {
    event: Arc<Object>,
    placement: Placement,
    rules: Vec<CompiledRule>,
    exclusions: Vec<CompiledRule>,
    overrides: BTreeMap<DateTime, Override>,
    /// The overrides that also apply to later occurrences, until the next such override.
    this_and_future: BTreeMap<DateTime, Placement>,
    /// The event's own `recurrenceId`, if it is a single occurrence of another series.
    recurrence_id: Option<DateTime>,
    problems: Vec<Problem>,
    /// Most callers need only times, so [`Self::instance`] builds it.
    template: OnceLock<Template>,
}

impl Series {
    /// Parses the schedule of an event or task.
    ///
    /// # Errors
    /// [`SeriesError`] if it has no valid start. Other errors are listed in [`problems`](Self::problems).
    pub fn new(event: Arc<Object>) -> Result<Self, SeriesError> {
        let mut problems = Vec::new();
        let zones = OwnZones::default();
        let times = Times { event: &event, patch: None, path: String::new(), zones: &zones };
        let placement = times.placement(None, &mut problems).ok_or(SeriesError::Start)?;
        let mut steps = STEPS_MAX;
        let mut plans =
            |purpose| plans(&event, purpose, placement.start, &mut steps, &mut problems);
        let rules = plans(Purpose::Recurrence);
        let exclusions = plans(Purpose::Exclusion);
        let overrides = overrides(&event, &placement, &zones, &mut problems);
        let this_and_future = this_and_future(&event, &overrides);
        let recurrence_id =
            event.get("recurrenceId").and_then(Value::as_str).and_then(local_date_time);
        let mut series = Self {
            event,
            placement,
            rules,
            exclusions,
            overrides,
            this_and_future,
            recurrence_id,
            problems,
            template: OnceLock::new(),
        };
        series.place_added();
        Ok(series)
    }

    /// The local start of the first occurrence.
    pub(crate) fn first(&self) -> DateTime {
        self.placement.start
    }

    /// The event itself.
    pub fn event(&self) -> &Arc<Object> {
        &self.event
    }

    /// The parts of the schedule that were ignored.
    pub fn problems(&self) -> &[Problem] {
        &self.problems
    }

    /// Whether the event has a usable recurrence rule or override.
    pub fn is_recurring(&self) -> bool {
        !self.rules.is_empty() || !self.overrides.is_empty()
    }

    /// Returns at most `max` occurrences that overlap `range`.
    ///
    /// An occurrence with zero duration is included if the range contains its start. `default_zone` applies to events
    /// without a known zone.
    pub fn occurrences(&self, range: Range<Timestamp>, default_zone: &Zone, max: usize) -> Found {
        let mut found = Found::default();
        // One extra occurrence shows whether the result is partial.
        let enough = max.saturating_add(1);
        found.is_partial =
            self.each_occurrence(range, default_zone, enough, |item| found.occurrences.push(item));
        found.occurrences.sort_by_key(|item| (item.starts_at, item.recurrence_id));
        found.is_partial |= found.occurrences.len() > max;
        found.occurrences.truncate(max);
        found
    }

    /// Passes the occurrences in `range` to `visit`: all overrides, and then at most `enough` regular ones in order.
    /// Returns whether any may be missing.
    pub(crate) fn each_occurrence(
        &self,
        range: Range<Timestamp>,
        default_zone: &Zone,
        enough: usize,
        mut visit: impl FnMut(Occurrence),
    ) -> bool {
        let inside = |id, placement: &Placement, is_override| {
            let item = placement.occurrence(id, is_override, default_zone);
            item.filter(|item| overlaps(item, &range))
        };

        for (id, change) in &self.overrides {
            if let Override::Changed(placement) = change
                && placement.is_near(&range)
                && let Some(item) = inside(*id, placement, true)
            {
                visit(item);
            }
        }

        // The rules work in local times, so they are searched in a wider range, and `inside` makes the exact test.
        let zone = self.placement.zone.as_ref().unwrap_or(default_zone);
        let mut placement = self.placement.clone();
        let Reach { back, ahead } = self.reach();
        let from = zone.to_local(range.start).saturating_sub(SLACK).saturating_sub(ahead);
        let to = zone.to_local(range.end).saturating_add(SLACK).saturating_add(back);
        let mut regular = self.regular(from, to);
        let mut visited = 0;
        for id in regular.by_ref() {
            match self.this_and_future.is_empty() {
                true => placement.start = id,
                false => placement = self.placed(id),
            }
            let Some(item) = inside(self.recurrence_id.unwrap_or(id), &placement, false) else {
                continue;
            };
            if visited == enough {
                return true;
            }
            visited += 1;
            visit(item);
        }
        regular.gave_up()
    }

    /// Makes the added occurrences that have no changes follow a this-and-future override, as regular ones do.
    fn place_added(&mut self) {
        if self.this_and_future.is_empty() {
            return;
        }
        let is_added = |id: &&DateTime| self.patch(**id).is_some_and(Object::is_empty);
        let added: Vec<DateTime> = self.overrides.keys().filter(is_added).copied().collect();
        for id in added {
            let placement = self.placed(id);
            self.overrides.insert(id, Override::Changed(placement));
        }
    }

    /// The override that an occurrence without one of its own follows.
    fn followed_override(&self, id: DateTime) -> Option<(&DateTime, &Placement)> {
        self.this_and_future.range(..=id).next_back()
    }

    /// The placement of an occurrence without its own override. If a this-and-future override moved its occurrence by an
    /// hour, the later ones move by an hour too.
    fn placed(&self, id: DateTime) -> Placement {
        match self.followed_override(id) {
            Some((of, placement)) => {
                let start = id.saturating_add(placement.start.duration_since(*of));
                Placement { start, ..placement.clone() }
            }
            None => Placement { start: id, ..self.placement.clone() },
        }
    }

    fn reach(&self) -> Reach {
        let longest = SignedDuration::from_secs(self.placement.duration.seconds_max());
        let mut back = SignedDuration::ZERO;
        let mut ahead = longest;
        for (of, placement) in &self.this_and_future {
            let shift = placement.start.duration_since(*of);
            let longest = SignedDuration::from_secs(placement.duration.seconds_max());
            // Zones are at most a day apart.
            back = back.max(-shift + SLACK);
            ahead = ahead.max(shift + longest + SLACK);
        }
        Reach { back, ahead }
    }

    /// At most `max` recurrence IDs in a range of local times, with those of overrides that are not exclusions.
    pub(crate) fn recurrence_ids(&self, range: Range<DateTime>, max: usize) -> RecurrenceIds {
        let mut regular = self.regular(range.start, range.end);
        let mut ids: Vec<_> = regular.by_ref().take(max + 1).collect();
        let changed = self.overrides.range(range);
        ids.extend(changed.filter(|(_, o)| matches!(o, Override::Changed(_))).map(|(id, _)| *id));
        ids.sort_unstable();
        let is_complete = !regular.gave_up() && ids.len() <= max;
        ids.truncate(max);
        RecurrenceIds { ids, is_complete }
    }

    /// Returns an occurrence as a standalone event (RFC 8984, 4.3.5), with its recurrence ID, its override applied and
    /// no rules. It lacks the preserved iCalendar lines of the other occurrences. An invalid patch is ignored entirely.
    ///
    /// It does not check that the occurrence exists. If the event does not recur, `recurrence_id` is ignored.
    pub fn instance(&self, recurrence_id: DateTime) -> Object {
        let template = self.template.get_or_init(|| Template::of(&self.event));
        let mut event = template.occurrence(recurrence_id);
        if !self.is_recurring() {
            return event;
        }
        let text = recurrence_id.to_string();
        // A task without a start recurs by its due time. With a start, its due time keeps the same distance.
        let recurs_by_due = is_task(&self.event) && !self.event.contains_key("start");
        let start = if recurs_by_due { "due" } else { "start" };
        if !recurs_by_due
            && let Some(due) =
                self.event.get("due").and_then(Value::as_str).and_then(local_date_time)
            && let Ok(due) = recurrence_id.checked_add(due.duration_since(self.placement.start))
        {
            event.insert("due".into(), due.to_string().into());
        }
        event.insert(start.into(), text.clone().into());
        event.insert("recurrenceId".into(), text.into());
        if let Some(zone) = self.event.get("timeZone") {
            event.insert("recurrenceIdTimeZone".into(), zone.clone());
        }

        // An invalid patch is already listed in `problems`.
        let own = self.patch(recurrence_id);
        if let Some(patch) = own.filter(|patch| !patch.is_empty()) {
            let _ = apply_override(&mut event, patch);
        } else if let Some((of, _)) = self.followed_override(recurrence_id)
            && let Some(patch) = self.patch(*of)
        {
            let _ = apply_override(&mut event, patch);
            event.insert("start".into(), self.placed(recurrence_id).start.to_string().into());
        }
        event.shift_remove(RANGE);
        event.shift_remove(ADDED);
        event
    }

    /// The patch of an override.
    fn patch(&self, recurrence_id: DateTime) -> Option<&Object> {
        if !self.overrides.contains_key(&recurrence_id) {
            return None;
        }
        let overrides = self.event.get("recurrenceOverrides")?.as_object()?;
        if let Some(patch) = overrides.get(&recurrence_id.to_string()) {
            return patch.as_object();
        }

        // The key has another spelling, such as `09:00:00.000`.
        let of_id = |(key, _): &(&String, &Value)| local_date_time(key) == Some(recurrence_id);
        overrides.iter().find(of_id).and_then(|(_, patch)| patch.as_object())
    }

    /// An upper bound on the end of the last occurrence in any zone, as Unix time in seconds. `None` for an endless
    /// series.
    pub fn last_second(&self) -> Option<i64> {
        let (_, last) = self.envelope();
        last
    }

    /// Bounds on the first start and the last end in any zone, as Unix time in seconds. An endless series has no end.
    pub(crate) fn envelope(&self) -> (i64, Option<i64>) {
        let mut from = i64::MAX;
        let mut to = i64::MIN;
        let mut include = |start: DateTime, duration: &Duration| {
            let start = utc_seconds(start);
            from = from.min(start - ZONE_SECONDS_MAX);
            to = to.max(start.saturating_add(duration.seconds_max() + ZONE_SECONDS_MAX));
        };
        include(self.placement.start, &self.placement.duration);
        for change in self.overrides.values() {
            if let Override::Changed(placement) = change {
                include(placement.start, &placement.duration);
            }
        }

        let Reach { back, ahead } = self.reach();
        from = from.saturating_sub(back.as_secs());
        for rule in &self.rules {
            match rule.end() {
                Some(end) => {
                    let end = utc_seconds(end).saturating_add(ahead.as_secs());
                    to = to.max(end.saturating_add(ZONE_SECONDS_MAX));
                }
                None => return (from, None),
            }
        }
        (from, Some(to))
    }

    /// The recurrence IDs of the regular occurrences in `from..to`.
    fn regular(&self, from: DateTime, to: DateTime) -> Regular<'_> {
        Regular::new(self, from..to)
    }
}

impl Placement {
    fn occurrence(
        &self,
        recurrence_id: DateTime,
        is_override: bool,
        default_zone: &Zone,
    ) -> Option<Occurrence> {
        let zone = self.zone.as_ref().unwrap_or(default_zone);
        // If the zone skips the written time, `start` is the time that its clocks show instead.
        let (starts_at, start) = zone.place(self.start)?;
        let ends_at = self.duration.end(self.start, starts_at, zone)?.max(starts_at);
        Some(Occurrence {
            recurrence_id,
            start,
            end: zone.to_local(ends_at),
            starts_at,
            ends_at,
            zone: zone.clone(),
            anchor: self.anchor,
            is_override,
        })
    }

    /// Whether it may overlap a range in some zone. This is cheaper than the exact test.
    fn is_near(&self, range: &Range<Timestamp>) -> bool {
        let start = utc_seconds(self.start);
        let end = start.saturating_add(self.duration.seconds_max());
        end.saturating_add(ZONE_SECONDS_MAX) >= range.start.as_second()
            && start - ZONE_SECONDS_MAX <= range.end.as_second()
    }
}

/// The last condition admits an occurrence without a duration at the start of the range.
fn overlaps(item: &Occurrence, range: &Range<Timestamp>) -> bool {
    item.starts_at < range.end && (item.ends_at > range.start || item.starts_at >= range.start)
}

/// The Unix time of a local time that is read as UTC.
fn utc_seconds(local: DateTime) -> i64 {
    local.duration_since(jiff::civil::date(1970, 1, 1).at(0, 0, 0, 0)).as_secs()
}

fn is_task(event: &Object) -> bool {
    event.get("@type").is_some_and(|kind| kind == "Task")
}
