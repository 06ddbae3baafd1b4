//! Warnings about the effects that do not follow from a request.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::error::Object;
use jiff::civil::Date;
use serde_json::Value;

use super::offices::{Duty, DutyChange, OfficeChanges, StandingChange};
use super::{Days, Facts, office_list};
use crate::duties::DutyState;
use crate::fields::{AMENDMENTS, DUE, FROM, MEETING, REQUEST, SUSPENDED};
use crate::meeting::Meeting;
use crate::timeline::Standing;
use crate::{PolicyEvent, amendments, display, parse_day, parts};

/// The days and values that a request explicitly changes. It also names the days between an old and a new first or last
/// day.
#[derive(Clone, Debug, Default)]
pub struct Named {
    /// The day in `fasti:from`.
    from: Option<Date>,
    /// The days of the amendments that it writes or removes.
    amendments: BTreeSet<Date>,
    /// Whether its author has seen the values that it replaces.
    has_base: bool,
    /// Whether it is a decision, an undo or a resolution, which names the changes that it covers.
    covers_all: bool,
    /// Whether it is a whole record with an undated stay, which takes the place of the one that applies today.
    repeats_stay: bool,
    /// The parts whose overwriting has another warning.
    reported: BTreeSet<String>,
}

impl Named {
    /// For a decision, an undo or a resolution, which names all of its changes.
    pub const ALL: Self = Self {
        from: None,
        amendments: BTreeSet::new(),
        has_base: true,
        covers_all: true,
        repeats_stay: false,
        reported: BTreeSet::new(),
    };

    /// For a publication. `has_base` tells whether its author has seen the values that it replaces.
    pub fn by_publication(publication: &PolicyEvent, today: Date, has_base: bool) -> Self {
        let terms = &publication.terms;
        let from = terms.get(FROM.member).and_then(Value::as_str).and_then(parse_day);
        let mut amendments = days_in(terms.get(AMENDMENTS.member));
        amendments.extend(from.or(terms.get(SUSPENDED.member).map(|_| today)));
        let repeats_stay =
            publication.start.is_some() && from.is_none() && terms.contains_key(SUSPENDED.member);
        Self { from, amendments, has_base, repeats_stay, ..Self::default() }
    }

    /// For a whole event, or a merge patch for one.
    pub fn by_event(event: &Object, has_base: bool) -> Self {
        Self { amendments: days_in(AMENDMENTS.value(event)), has_base, ..Self::default() }
    }

    /// Whether the request names all of its changes, like [`Self::ALL`].
    pub fn covers_all(&self) -> bool {
        self.covers_all
    }

    /// Whether the request's author has seen the values that it replaces.
    pub fn has_base(&self) -> bool {
        self.has_base
    }

    /// Whether the request is a whole record with an undated stay, which takes the place of the one that applies today.
    pub fn repeats_stay(&self) -> bool {
        self.repeats_stay
    }

    /// Notes that another warning names the overwriting of these parts, which have [`crate::selection`]'s keys.
    pub fn note_reported(&mut self, parts: BTreeSet<String>) {
        self.reported = parts;
    }
}

/// Creating a policy is never surprising.
pub(super) fn find(
    sides: [Option<&Facts>; 2],
    offices: &OfficeChanges<'_>,
    named: &Named,
    today: Date,
) -> Vec<String> {
    let [Some(before), after] = sides else { return Vec::new() };
    let unnamed = after.map_or_else(Vec::new, |after| unnamed_past([before, after], named, today));
    let check = Check { before, offices, named, unnamed, today };
    let standings = offices.standings.iter();
    let mut warnings =
        Vec::from_iter(standings.filter_map(|(change, at)| check.standing(after, change, at)));
    warnings.extend(offices.duties.iter().filter_map(|(change, at)| check.duty(change, at)));
    if let Some(after) = after.filter(|_| !named.covers_all) {
        warnings.extend(check.deadlines(after));
        warnings.extend(check.early_deadlines(after));
        warnings.extend(check.meetings(after));
        warnings.extend(check.overwrites(after));
    }
    warnings
}

struct Check<'a> {
    before: &'a Facts,
    offices: &'a OfficeChanges<'a>,
    named: &'a Named,
    /// The past days that the request did not name.
    unnamed: Vec<Days>,
    today: Date,
}

impl Check<'_> {
    fn standing(
        &self,
        after: Option<&Facts>,
        change: &StandingChange,
        offices: &BTreeSet<usize>,
    ) -> Option<String> {
        use Standing::{Draft, InForce, NotApplicable, Suspended, Upcoming};
        let (id, days) = (&self.before.id, change.days);
        let line = |days| {
            self.offices.standing_effect(&StandingChange { days, ..*change }, id, offices).text
        };
        match change.standings {
            [Some(Suspended), Some(InForce)] if !self.names_end_of_stay(after?, days.from) => {
                Some(format!(
                    "this lifts a stay of {id:?}: {}; to keep it, list these offices in {} too",
                    line(days),
                    SUSPENDED.name
                ))
            }
            [Some(InForce), None | Some(Upcoming | Draft | NotApplicable)]
                if days.contains(self.today) =>
            {
                Some(format!("this takes {id:?} out of force, by its standing: {}", line(days)))
            }
            [Some(Draft), _] => None,
            _ => {
                let past = self.unnamed.iter().find_map(|past| past.intersection(days))?;
                Some(format!("this changes the standing of {id:?} on past days: {}", line(past)))
            }
        }
    }

    /// Whether the request ends the stay of this day for all offices, or removes an amendment that is only that stay.
    fn names_end_of_stay(&self, after: &Facts, day: Date) -> bool {
        let [old, new] = [self.before, after].map(|facts| {
            amendments::values(&facts.content, &SUSPENDED).filter(|(from, _)| *from <= day).last()
        });
        let is_removed = |(from, _): (Date, &Value)| {
            let [old, new] = [self.before, after].map(|facts| amendment(facts, from));
            self.named.amendments.contains(&from)
                && new.is_none()
                && old.is_some_and(|fields| fields.len() == 1)
        };
        self.named.covers_all
            || new.is_some_and(|(_, stay)| stay.as_array().is_none_or(Vec::is_empty))
            || old.is_some_and(is_removed)
    }

    fn duty(&self, change: &DutyChange, offices: &BTreeSet<usize>) -> Option<String> {
        let is_marked = |duty: Option<Duty>| {
            let state = duty.map(|duty| duty.state);
            matches!(state, Some(DutyState::Late | DutyState::Overdue | DutyState::Missed))
        };
        let is_signed = |duty: Option<Duty>| duty.is_some_and(|duty| duty.signed.is_some());
        let problem = match (change.duties.map(is_signed), change.duties.map(is_marked)) {
            ([true, false], _) => "stops a sign-off from counting",
            (_, [true, false]) => "clears a late, overdue or missed mark",
            _ => return None,
        };
        let id = &self.before.id;
        let line = change.effect(id, self.offices.names(offices)).text;
        Some(format!("this {problem} under {id:?} ({}): {line}", DUE.name))
    }

    /// Deadlines have one value for all days, so the request's day does not limit a change.
    fn deadlines(&self, after: &Facts) -> Vec<String> {
        let [old, new] =
            [self.before, after].map(|facts| BTreeMap::from_iter(parts::deadlines(&facts.content)));
        let from = self.named.from.filter(|from| *from > after.timeline.first);
        let warning = |name: &&str| {
            let days = [old.get(name), new.get(name)];
            let has_passed =
                days[0].is_some_and(|day| *day < self.today) && self.before.has_applied;
            let problem = match from {
                _ if days[0] == days[1] => return None,
                Some(from) if days.iter().flatten().any(|day| **day < from) => {
                    format!("also before {from}, because deadlines are never dated")
                }
                _ if has_passed => "after it has passed".into(),
                _ => return None,
            };
            let [old, new] = days.map(|day| day.map_or_else(|| "none".into(), Date::to_string));
            Some(format!(
                "this changes the deadline {name:?} of {:?} {problem}: All offices, all days: {old} -> {new}",
                after.id
            ))
        };
        BTreeSet::from_iter(old.keys().chain(new.keys())).into_iter().filter_map(warning).collect()
    }

    /// A deadline before the first day follows the standing on that day, so it can change although no past standing does.
    fn early_deadlines(&self, after: &Facts) -> Vec<String> {
        let (old, new) = (&self.before.timeline, &after.timeline);
        let kept = parts::deadlines(&after.content);
        let early = parts::deadlines(&self.before.content).into_iter().filter(|deadline| {
            deadline.1 < old.first
                && self.unnamed.iter().any(|past| past.contains(deadline.1))
                && kept.contains(deadline)
        });
        let warning = |(name, day): (&str, Date)| {
            let offices = self.offices.select(|office| {
                old.deadline_applies(office, day) != new.deadline_applies(office, day)
            })?;
            Some(format!(
                "this changes whether the deadline {name:?} of {:?} applies, after it has passed: {}, on {day}",
                after.id,
                office_list(self.offices.names(&offices).as_deref())
            ))
        };
        early.filter_map(warning).collect()
    }

    /// Names the first past meeting that changes.
    fn meetings(&self, after: &Facts) -> Option<String> {
        let sides = [self.before, after];
        let periods = sides.map(|facts| Meeting::by_period(&facts.content, facts.timeline.first));
        let on = |day: &Date| {
            (*day, periods.each_ref().map(|all| all.range(..=day).next_back()?.1.as_ref()))
        };
        let days = BTreeSet::from_iter(periods.iter().flat_map(BTreeMap::keys));
        let runs = Days::runs(days.into_iter().map(on)).into_iter();
        let mut changed = runs.filter(|(_, [old, new])| old != new).flat_map(|(days, meetings)| {
            let past = self.unnamed.iter().filter_map(move |past| past.intersection(days));
            past.flat_map(move |past| Meeting::changed_days(meetings, past.from..=past.until))
        });
        changed.find_map(|day| {
            let offices = self.offices.select(|office| {
                sides.iter().all(|facts| facts.timeline.standing(office, day) == Standing::InForce)
            })?;
            Some(format!(
                "this changes past meetings of {:?} ({}): {}, first on {day}; to keep them, date the change with {}",
                after.id,
                MEETING.name,
                office_list(self.offices.names(&offices).as_deref()),
                FROM.name
            ))
        })
    }

    /// Omits the values, because a retry gets the stored warnings even after an erasure.
    fn overwrites(&self, after: &Facts) -> Vec<String> {
        let mut warnings = Vec::new();
        for day in self.named.amendments.iter().filter(|_| !self.named.has_base) {
            let [Some(old), Some(new)] = [self.before, after].map(|facts| amendment(facts, *day))
            else {
                continue;
            };
            let lost = old.iter().filter(|(name, value)| {
                *name != REQUEST.name
                    && !self.named.reported.contains(&format!("{day}/{name}"))
                    && new.get(*name).is_some_and(|new| !contains(new, value))
            });
            warnings.extend(lost.map(|(name, _)| {
                format!(
                    "this overwrites {:?} in the existing amendment of {:?} from {day}, for all offices",
                    display::label(name),
                    after.id
                )
            }));
        }
        warnings
    }
}

fn unnamed_past(sides: [&Facts; 2], named: &Named, today: Date) -> Vec<Days> {
    if named.covers_all || !sides[0].has_applied {
        return Vec::new();
    }
    let is_changed = |day: &&Date| amendment(sides[0], **day) != amendment(sides[1], **day);
    let amended = named.amendments.iter().find(is_changed).map_or(today, |day| today.min(*day));
    let firsts = sides.map(|facts| facts.timeline.first);
    let ends = sides.map(|facts| {
        facts.timeline.last.and_then(|last| last.tomorrow().ok()).unwrap_or(Date::MAX)
    });
    let is_named = |day: Date| {
        day >= amended
            || [firsts, ends].iter().any(|[old, new]| (*old.min(new)..*old.max(new)).contains(&day))
    };
    let days = BTreeSet::from_iter([Date::MIN, amended].into_iter().chain(firsts).chain(ends));
    let runs = Days::runs(days.into_iter().map(|day| (day, is_named(day)))).into_iter();
    runs.filter_map(|(days, is_named)| (!is_named).then_some(days)).collect()
}

fn amendment(facts: &Facts, day: Date) -> Option<&Object> {
    AMENDMENTS.value(&facts.content)?.get(day.to_string())?.as_object()
}

/// Whether a value equals an older one, or only adds members to it.
fn contains(new: &Value, old: &Value) -> bool {
    match (new, old) {
        (Value::Object(new), Value::Object(old)) => {
            old.iter().all(|(name, old)| new.get(name).is_some_and(|new| contains(new, old)))
        }
        _ => new == old,
    }
}

fn days_in(amendments: Option<&Value>) -> BTreeSet<Date> {
    let days = amendments.and_then(Value::as_object).into_iter().flat_map(Object::keys);
    days.filter_map(|day| parse_day(day)).collect()
}
