//! Turns a patch of the chosen occurrence into a new version of that occurrence, or of each part of its series.
//!
//! The other occurrences take only what the user changed. Suppose that a series meets on Fridays at 10:00, and the chosen date was
//! moved to Thursday at 14:00:
//!
//! | New start | The series | The chosen date |
//! |---|---|---|
//! | Thursday at 11:00 | Fridays at 11:00 | Thursday at 11:00 |
//! | Saturday at 14:00 | Saturdays at 10:00 | Saturday at 14:00 |
//!
//! Any other occurrence keeps the values that it has of its own.

use std::collections::BTreeSet;
use std::sync::Arc;

use fasti_base::error::{CommandError, Object, invalid};
use fasti_calendar::{Series, local_date_time};
use fasti_events::overrides::{self, OVERRIDES};
use fasti_events::participant::PARTICIPANTS;
use fasti_events::place::CALENDAR;
use fasti_events::schedule::is_all_day;
use fasti_events::time_fields::{
    ALL_DAY, DURATION, EXCLUDED, EXCLUDED_RULES, OF_OCCURRENCE, RULES, START, TIME_ZONE,
};
use fasti_events::{event, personal};
use jiff::civil::DateTime;
use serde_json::{Value, json};

use super::moving::{self, ENDS, Shift};

/// The members that one occurrence cannot have of its own.
const OF_SERIES: [&str; 8] =
    [RULES, EXCLUDED_RULES, OVERRIDES, CALENDAR, "privacy", "relatedTo", "replyTo", "uid"];

/// A patch of the chosen occurrence, as it applies to whole parts.
pub(super) struct Revision {
    chosen_id: DateTime,
    /// The chosen occurrence's start afterward.
    chosen_start: DateTime,
    /// `None` if that start stays.
    shift: Option<Shift>,
    /// The members that every part takes as they are.
    members: Object,
    /// The chosen part's length, for a part that changes between all-day and timed.
    duration: Option<Value>,
    repetition: Repetition,
}

/// A part's place among those that a request covers.
#[derive(Clone, Copy)]
pub(super) struct Place {
    pub(super) has_chosen: bool,
    pub(super) is_last: bool,
}

/// A part's new version.
pub(super) struct Revised {
    pub(super) event: Object,
    /// The chosen occurrence's new recurrence ID. `None` if the part does not recur.
    pub(super) chosen_id: Option<DateTime>,
}

/// The change to a series' rule.
enum Repetition {
    Kept,
    /// Only the chosen occurrence remains.
    Ended,
    /// Each is `None` if it stays. A part keeps its own end under a new pattern, so that it does not run into the next part.
    Changed {
        pattern: Option<Object>,
        end: Option<Object>,
    },
}

impl Revision {
    /// `series` is the part that has the chosen occurrence.
    pub(super) fn new(
        series: &Object,
        chosen_id: DateTime,
        mut patch: Object,
    ) -> Result<Self, CommandError> {
        let shown = instance(series, chosen_id)?;
        let old_start = moving::start_of(&shown)?;
        let repetition = Repetition::of(series, patch.shift_remove(RULES))?;
        let wanted = patched(series, &patch)?;
        let chosen_start =
            if patch.contains_key(START) { moving::start_of(&patch)? } else { old_start };
        let has_start = patch.shift_remove(START).is_some();

        let is_rezoned = wanted.get(TIME_ZONE) != shown.get(TIME_ZONE);
        let changes_all_day = is_all_day(&wanted) != is_all_day(series);
        let changes_time = is_rezoned || changes_all_day || chosen_start.time() != old_start.time();
        let changes_day = chosen_start.date() != old_start.date();
        let shift = Shift {
            from: chosen_id.date(),
            to: if changes_day { chosen_start.date() } else { chosen_id.date() },
            time: changes_time.then_some(chosen_start.time()),
            moves_all_weekdays: is_rezoned && !changes_all_day,
        };

        // A time of day means the same in every part only with the chosen part's zone.
        if has_start && changes_time {
            for name in [TIME_ZONE, ALL_DAY] {
                patch.insert(name.into(), wanted.get(name).cloned().unwrap_or_default());
            }
        }
        Ok(Self {
            chosen_id,
            chosen_start,
            shift: has_start.then_some(shift),
            members: patch,
            duration: wanted.get(DURATION).cloned(),
            repetition,
        })
    }

    /// `None` if no occurrence of the part remains.
    pub(super) fn of_part(
        &self,
        part: &Object,
        place: Place,
    ) -> Result<Option<Revised>, CommandError> {
        let mut event = patched(part, &self.members)?;
        self.adjust_own_times(part, &mut event);
        if place.has_chosen {
            self.clear_own_values(&mut event);
        }

        let mut chosen_id = self.chosen_id;
        if let Some(shift) = self.shift {
            let new_ids = moving::move_series(&mut event, shift, chosen_id)?;
            chosen_id = new_ids.get(&chosen_id).copied().unwrap_or(chosen_id);
            if place.has_chosen && chosen_id != self.chosen_start {
                let start = json!(self.chosen_start.to_string());
                change_override(&mut event, chosen_id, |own| drop(own.insert(START.into(), start)));
            }
        }

        let remains = match &self.repetition {
            Repetition::Kept => true,
            Repetition::Changed { pattern, end } => {
                change_rule(&mut event, pattern.as_ref(), end.as_ref(), place)?
            }
            Repetition::Ended if place.has_chosen => {
                let mut single = instance(&event, chosen_id)?;
                single.retain(|name, _| !name.starts_with("recurrenceId"));
                return Ok(Some(Revised { event: single, chosen_id: None }));
            }
            Repetition::Ended => false,
        };
        Ok(remains.then_some(Revised { event, chosen_id: Some(chosen_id) }))
    }

    /// The chosen occurrence's own values would hide that it changes with the others.
    fn clear_own_values(&self, event: &mut Object) {
        if event.get(OVERRIDES).and_then(|all| all.get(self.chosen_id.to_string())).is_none() {
            return;
        }
        // Its participants are mostly responses, which stay.
        let mut names: Vec<&str> =
            self.members.keys().map(String::as_str).filter(|name| *name != PARTICIPANTS).collect();
        if self.shift.is_some() {
            names.extend([START, TIME_ZONE]);
        }
        change_override(event, self.chosen_id, |own| {
            own.retain(|pointer, _| !names.contains(&member_of(pointer)));
        });
    }

    /// Keeps the times of moved occurrences meaningful if their series changes its zone, or between all-day and timed.
    fn adjust_own_times(&self, old: &Object, new: &mut Object) {
        let changes_all_day = is_all_day(old) != is_all_day(new);
        let left_zone = old.get(TIME_ZONE).filter(|zone| new.get(TIME_ZONE) != Some(*zone));
        if changes_all_day && let Some(duration) = &self.duration {
            new.insert(DURATION.into(), duration.clone());
        }

        let has_time = |patch: &Value| OF_OCCURRENCE.iter().any(|name| patch.get(*name).is_some());
        let timed = overrides::all(old).filter(|(_, patch)| has_time(patch));
        for id in timed.filter_map(|(id, _)| local_date_time(id)) {
            change_override(new, id, |own| {
                if changes_all_day {
                    own.retain(|name, _| !OF_OCCURRENCE.contains(&name.as_str()));
                } else if let Some(zone) = left_zone
                    && own.get(START).is_some_and(|start| *start != id.to_string())
                {
                    own.entry(TIME_ZONE).or_insert_with(|| zone.clone());
                }
            });
        }
    }
}

impl Repetition {
    /// Compares the patch's rules with those of the part that has the chosen occurrence.
    fn of(series: &Object, rules: Option<Value>) -> Result<Self, CommandError> {
        let rule = match &rules {
            None => return Ok(Self::Kept),
            Some(Value::Null) => return Ok(Self::Ended),
            Some(Value::Array(all)) if all.len() == 1 => all[0].as_object(),
            Some(_) => None,
        };
        let rule = rule.ok_or_else(|| invalid(RULES, "expected one rule, or null"))?;

        let stored = first_rule(series);
        let pattern = moving::pattern_of(rule);
        let end = end_of(rule);
        Ok(Self::Changed {
            pattern: (pattern != moving::pattern_of(&stored)).then_some(pattern),
            end: (end != end_of(&stored)).then_some(end),
        })
    }
}

/// A series in which one occurrence has a patch.
pub(super) fn of_occurrence(
    series: &Object,
    id: DateTime,
    patch: &Object,
) -> Result<Object, CommandError> {
    if let Some(name) = patch.keys().find(|name| OF_SERIES.contains(&name.as_str())) {
        return Err(invalid(name, "this applies to the whole series, and not to one occurrence"));
    }
    let wanted = patched(&instance(series, id)?, patch)?;
    let usual_start = json!(id.to_string());

    let mut event = series.clone();
    change_override(&mut event, id, |own| {
        // The patch's start is in the series' zone, unless it names one.
        if patch.contains_key(START) {
            own.shift_remove(TIME_ZONE);
        }
        for name in patch.keys() {
            own.retain(|pointer, _| member_of(pointer) != name);
            let usual = if name == START { Some(&usual_start) } else { series.get(name) };
            if wanted.get(name) != usual {
                own.insert(name.clone(), wanted.get(name).cloned().unwrap_or_default());
            }
        }
    });
    Ok(event)
}

/// A series without one occurrence.
pub(super) fn without(series: &Object, id: DateTime) -> Object {
    let mut event = series.clone();
    change_override(&mut event, id, |own| {
        *own = Object::from_iter([(EXCLUDED.to_owned(), json!(true))]);
    });
    event
}

/// One occurrence as an event.
pub(super) fn instance(series: &Object, id: DateTime) -> Result<Object, CommandError> {
    let series =
        Series::new(Arc::new(series.clone())).map_err(|error| invalid(START, error.to_string()))?;
    Ok(series.instance(id))
}

/// An event with a JSON Merge Patch.
pub(super) fn patched(event: &Object, patch: &Object) -> Result<Object, CommandError> {
    let fields = event::flatten(event)?;
    let edits = event::merge_patch(&fields, patch)?;
    Ok(event::unflatten(&event::edited(fields, &edits)))
}

/// Gives a part a new pattern or end. Returns whether it still has an occurrence.
fn change_rule(
    part: &mut Object,
    pattern: Option<&Object>,
    end: Option<&Object>,
    place: Place,
) -> Result<bool, CommandError> {
    let stored = first_rule(part);
    let own_end = end_of(&stored);
    // A new end is that of the whole series, so an earlier part takes it only if that shortens the part.
    let shortens = |end: &Object| {
        until_of(end).is_some_and(|new| until_of(&own_end).is_none_or(|own| new < own))
    };
    let end = match end {
        Some(end) if place.is_last || shortens(end) => end,
        _ => &own_end,
    };
    let mut rule = pattern.cloned().unwrap_or_else(|| moving::pattern_of(&stored));

    // The start is always an occurrence, so it must leave a weekday that the new pattern lacks.
    let mut start = moving::start_of(part)?;
    if pattern.is_some()
        && let Some(first) = moving::parse(&rule).and_then(|rule| rule.exclusions(start).next())
    {
        start = first;
    }

    rule.extend(end.clone());
    part.insert(START.into(), start.to_string().into());
    part.insert(RULES.into(), json!([rule]));
    Ok(until_of(end).is_none_or(|until| start <= until))
}

fn first_rule(series: &Object) -> Object {
    series.get(RULES).and_then(|rules| rules[0].as_object()).cloned().unwrap_or_default()
}

/// The members of a rule that end it.
fn end_of(rule: &Object) -> Object {
    let mut end = rule.clone();
    end.retain(|name, _| ENDS.contains(&name.as_str()));
    end
}

fn until_of(end: &Object) -> Option<DateTime> {
    local_date_time(end.get("until")?.as_str()?)
}

/// Changes an occurrence's override, which is created or removed as necessary.
fn change_override(series: &mut Object, id: DateTime, change: impl FnOnce(&mut Object)) {
    let id = id.to_string();
    let mut all = series.get(OVERRIDES).and_then(Value::as_object).cloned().unwrap_or_default();
    let mut own = all.get(&id).and_then(Value::as_object).cloned().unwrap_or_default();
    change(&mut own);

    all.insert(id.clone(), Value::Object(own));
    series.insert(OVERRIDES.into(), Value::Object(all));
    personal::remove_empty_overrides(series, &BTreeSet::from([id]));
}

/// The member that a key of an override changes, such as `locations` for `locations/1/name`.
fn member_of(pointer: &str) -> &str {
    pointer.split_once('/').map_or(pointer, |(member, _)| member)
}
