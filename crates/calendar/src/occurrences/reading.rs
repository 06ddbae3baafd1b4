//! Parses the properties of an event's schedule. An invalid property yields a [`Problem`] and is treated as absent.
//!
//! A [`Placement`] is a start, duration and zone. A [`CompiledRule`] is a rule that is prepared for one start.

use std::cell::{OnceCell, RefCell};
use std::collections::BTreeMap;

use jiff::civil::DateTime;
use serde_json::Value;

use crate::duration::Duration;
use crate::object::{Object, RANGE, THIS_AND_FUTURE};
use crate::patch::check_override;
use crate::recurrence::{CompiledRule, Expansion, Purpose, Rule, local_date_time};
use crate::zone::Zone;

use super::{Anchor, Override, Placement, Problem, STEPS_MAX, is_task};

/// The most rules that apply to an event, and also the most exclusion rules. Real events have one or two.
const RULES_MAX: usize = 32;

/// The most zones that an event can define itself. Further ones count as unknown.
const OWN_ZONES_MAX: usize = 16;

/// A cache of the zones that an event defines itself, because building one may take milliseconds.
#[derive(Default)]
pub(super) struct OwnZones {
    /// Most events have one at most, which then needs no list.
    first: OnceCell<Zone>,
    others: RefCell<BTreeMap<String, Option<Zone>>>,
}

impl OwnZones {
    fn find(&self, name: &str, event: &Object) -> Option<Zone> {
        if let Some(first) = self.first.get().filter(|first| first.name() == name) {
            return Some(first.clone());
        }
        let mut others = self.others.borrow_mut();
        if let Some(known) = others.get(name) {
            return known.clone();
        }
        if others.len() + usize::from(self.first.get().is_some()) >= OWN_ZONES_MAX {
            return None;
        }
        let zone = Zone::custom(name, event);
        let is_stored_as_first = zone.clone().is_some_and(|zone| self.first.set(zone).is_ok());
        if !is_stored_as_first {
            others.insert(name.to_owned(), zone.clone());
        }
        zone
    }
}

/// Reads the time properties of an event, or of one occurrence if there is a `patch`. `path` prefixes error messages.
pub(super) struct Times<'a> {
    pub(super) event: &'a Object,
    pub(super) patch: Option<&'a Object>,
    pub(super) path: String,
    pub(super) zones: &'a OwnZones,
}

impl<'a> Times<'a> {
    fn property(&self, name: &str) -> Option<&'a Value> {
        let patched = self.patch.and_then(|patch| patch.get(name));
        patched.or_else(|| self.event.get(name)).filter(|value| !value.is_null())
    }

    /// Like [`Self::property`], but an override does not inherit the event's value.
    fn own_property(&self, name: &str) -> Option<&'a Value> {
        self.patch.unwrap_or(self.event).get(name).filter(|value| !value.is_null())
    }

    fn time(
        &self,
        name: &str,
        value: Option<&Value>,
        problems: &mut Vec<Problem>,
    ) -> Option<DateTime> {
        let time = value?.as_str().and_then(local_date_time);
        if time.is_none() {
            let expected = "a local date-time such as \"2024-04-01T00:00:00\"";
            problems.push(Problem::Time { path: format!("{}{name}", self.path), expected });
        }
        time
    }

    /// For an override, `series` has its recurrence ID and the series' placement, which supply the defaults.
    pub(super) fn placement(
        &self,
        series: Option<(DateTime, &Placement)>,
        problems: &mut Vec<Problem>,
    ) -> Option<Placement> {
        let own_start = self.time("start", self.own_property("start"), problems);
        let mut start = own_start.or(series.map(|(id, _)| id));
        let mut duration = match self.inherited("duration", series) {
            Some(placement) => placement.duration,
            None => self.duration(problems),
        };

        if is_task(self.event)
            && let Some(due) = self.time("due", self.own_property("due"), problems)
        {
            // A task lasts until it is due. Without a start, it is a point in time.
            let is_point = own_start.is_none() && !self.event.contains_key("start");
            let from = if is_point { due } else { start.unwrap_or(due) };
            duration = Duration::between(from, due);
            start = Some(from);
        }

        let (zone, anchor) = match self.inherited("timeZone", series) {
            Some(placement) => (placement.zone.clone(), placement.anchor),
            None => self.zone(problems),
        };
        Some(Placement { start: start?, duration, zone, anchor })
    }

    /// The series' placement, if this is an override that does not patch the member `name`.
    fn inherited<'p>(
        &self,
        name: &str,
        series: Option<(DateTime, &'p Placement)>,
    ) -> Option<&'p Placement> {
        let (_, placement) = series?;
        (!self.patch?.contains_key(name)).then_some(placement)
    }

    fn duration(&self, problems: &mut Vec<Problem>) -> Duration {
        let Some(value) = self.property("duration") else { return Duration::default() };
        value.as_str().and_then(Duration::parse).unwrap_or_else(|| {
            let path = format!("{}duration", self.path);
            problems.push(Problem::Time {
                path,
                expected: "a duration such as \"P1D\" or \"PT1H30M\"",
            });
            Duration::default()
        })
    }

    fn zone(&self, problems: &mut Vec<Problem>) -> (Option<Zone>, Anchor) {
        let Some(value) = self.property("timeZone") else { return (None, Anchor::Floating) };
        let name = value.as_str().unwrap_or_default();
        let zone = if name.starts_with('/') {
            self.zones.find(name, self.event)
        } else {
            Zone::iana(name)
        };
        if zone.is_some() {
            return (zone, Anchor::Zone);
        }
        problems.push(Problem::Zone { path: format!("{}timeZone", self.path), name: name.into() });
        (None, Anchor::UnknownZone)
    }
}

/// Parses the rules for one purpose. `steps` is the remaining search budget.
pub(super) fn plans(
    event: &Object,
    purpose: Purpose,
    start: DateTime,
    steps: &mut u64,
    problems: &mut Vec<Problem>,
) -> Vec<CompiledRule> {
    let name = purpose.member();
    let Some(Value::Array(items)) = event.get(name) else { return Vec::new() };
    if items.len() > RULES_MAX {
        let path = name.to_owned();
        problems.push(Problem::ManyRules { path, max: RULES_MAX, found: items.len() });
    }
    let mut plans = Vec::new();
    for (n, item) in items.iter().take(RULES_MAX).enumerate() {
        let path = format!("{name}/{n}");
        let rule = match Rule::from_json(item, &path) {
            Ok(rule) => rule,
            Err(error) => {
                problems.push(error.into());
                continue;
            }
        };
        let mut plan = CompiledRule::new(&rule, start);
        if plan.count().is_some() {
            // An end date is equivalent to the count, and lets a query skip ahead.
            let (last, is_finished) = last_occurrence(&plan, purpose, steps);
            if !is_finished {
                problems.push(Problem::LongCount { path, max: STEPS_MAX });
            }
            match last {
                Some(last) => plan.end_with(last),
                None => continue,
            }
        }
        plans.push(plan);
    }
    plans
}

/// The last occurrence that was found, and whether the search finished within `steps`.
fn last_occurrence(
    plan: &CompiledRule,
    purpose: Purpose,
    steps: &mut u64,
) -> (Option<DateTime>, bool) {
    let mut expansion = Expansion::of(plan, purpose).searching(*steps);
    let mut last = None;
    while *steps > 0 {
        match expansion.next() {
            Some(next) => last = Some(next),
            None => {
                *steps = (*steps).min(expansion.cycles_left());
                return (last, !expansion.gave_up());
            }
        }
        *steps -= 1;
    }
    (last, false)
}

/// Parses `recurrenceOverrides`. An override with an invalid patch keeps its occurrence, without changes.
pub(super) fn overrides(
    event: &Object,
    placement: &Placement,
    zones: &OwnZones,
    problems: &mut Vec<Problem>,
) -> BTreeMap<DateTime, Override> {
    let mut overrides = BTreeMap::new();
    let Some(Value::Object(items)) = event.get("recurrenceOverrides") else { return overrides };
    for (key, patch) in items {
        let (Some(id), Value::Object(patch)) = (local_date_time(key), patch) else {
            problems.push(Problem::Override { key: key.clone() });
            continue;
        };
        if patch.get("excluded") == Some(&Value::Bool(true)) {
            overrides.insert(id, Override::Excluded);
            continue;
        }
        let nothing = Object::new();
        let patch = match check_override(event, patch) {
            Ok(()) => patch,
            Err(source) => {
                problems.push(Problem::Patch { key: key.clone(), source });
                &nothing
            }
        };
        let path = format!("recurrenceOverrides/{key}/");
        let times = Times { event, patch: Some(patch), path, zones };
        if let Some(placement) = times.placement(Some((id, placement)), problems) {
            overrides.insert(id, Override::Changed(placement));
        }
    }
    overrides
}

/// The overrides that also apply to later occurrences.
pub(super) fn this_and_future(
    event: &Object,
    overrides: &BTreeMap<DateTime, Override>,
) -> BTreeMap<DateTime, Placement> {
    let items = event.get("recurrenceOverrides").and_then(Value::as_object);
    let this_and_future = items
        .into_iter()
        .flatten()
        .filter(|(_, patch)| patch.get(RANGE).is_some_and(|range| range == THIS_AND_FUTURE));
    let placed = this_and_future.filter_map(|(key, _)| {
        let id = local_date_time(key)?;
        match overrides.get(&id)? {
            Override::Changed(placement) => Some((id, placement.clone())),
            Override::Excluded => None,
        }
    });
    placed.collect()
}
