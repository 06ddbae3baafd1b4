//! Warnings about the effects of a change to a policy that do not follow from the request.
//!
//! A request names the days and values that it explicitly changes. Other effects may surprise its author: for example, a new
//! audience without a day also changes who was bound last year.
//!
//! A set of `offices` has their positions in the list of members.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::error::Object;
use fasti_base::ids::OfficeIdentity;
use fasti_base::warning::{Warning, WarningKind};
use jiff::civil::Date;
use serde_json::Value;

use super::offices::{Duty, DutyChange, OfficeChanges, StandingChange};
use super::{Days, Facts, Pair, office_list};
use crate::duties::DutyState;
use crate::fields::{AMENDMENTS, DUE, FROM, MEETING, REQUEST, SUSPENDED};
use crate::meeting::{Meeting, meeting_on};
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
    /// Whether it has a last day without a first day, and so is no whole record.
    has_only_last_day: bool,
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
        has_only_last_day: false,
        reported: BTreeSet::new(),
    };

    /// For a publication. `has_base` tells whether its author has seen the values that it replaces.
    pub fn by_publication(publication: &PolicyEvent, today: Date, has_base: bool) -> Self {
        let terms = &publication.terms;
        let from = terms.get(FROM.member).and_then(Value::as_str).and_then(parse_day);
        let mut amendments = days_in(terms.get(AMENDMENTS.member));
        let has_stay = terms.contains_key(SUSPENDED.member);
        match from {
            Some(from) => amendments.extend([from]),
            // An undated stay begins today.
            None if has_stay => amendments.extend([today]),
            None => {}
        }
        let repeats_stay = publication.start.is_some() && from.is_none() && has_stay;
        let has_only_last_day = publication.start.is_none() && publication.end.is_some();
        Self { from, amendments, has_base, repeats_stay, has_only_last_day, ..Self::default() }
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

/// All warnings about a change. Creating a policy is never surprising.
pub(super) fn find(
    sides: Pair<Option<&Facts>>,
    offices: &OfficeChanges<'_>,
    named: &Named,
    today: Date,
) -> Vec<Warning> {
    let Pair { before: Some(before), after } = sides else { return Vec::new() };
    let unnamed = after.map_or_else(Vec::new, |after| unnamed_past(before, after, named, today));
    let check = Check { before, offices, named, unnamed, today };

    let standings = offices.standings.iter();
    let mut warnings =
        Vec::from_iter(standings.filter_map(|(change, at)| check.standing(after, change, at)));
    warnings.extend(offices.duties.iter().filter_map(|(change, at)| check.duty(change, at)));
    warnings.extend(after.and_then(|after| check.early_cancellation(after)));
    if !named.covers_all
        && let Some(after) = after
    {
        warnings.extend(check.canceled_days(after));
        warnings.extend(check.deadlines(after));
        warnings.extend(check.early_deadlines(after));
        warnings.extend(check.meetings(after));
        warnings.extend(check.dropped_meeting_options(after));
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
    /// Warns if a change lifts a stay unasked, takes the policy out of force today, or reaches unnamed past days.
    fn standing(
        &self,
        after: Option<&Facts>,
        change: &StandingChange,
        offices: &BTreeSet<usize>,
    ) -> Option<Warning> {
        use Standing::{Draft, InForce, NotApplicable, Suspended, Upcoming};
        let id = &self.before.id;
        let days = change.days;
        let line = |days| {
            self.offices.standing_effect(&StandingChange { days, ..*change }, id, offices).text
        };

        match (change.standings.before, change.standings.after) {
            // A stay of only Boston replaces one of Denver, and so lifts that.
            (Some(Suspended), Some(InForce)) if !self.names_end_of_stay(after?, days.from) => {
                Some(Warning::new(
                    WarningKind::StayLifted,
                    format!(
                        "this lifts a stay of {id:?}: {}; to keep it, list these offices in {} too",
                        line(days),
                        SUSPENDED.name
                    ),
                ))
            }
            (Some(InForce), None | Some(Upcoming | Draft | NotApplicable))
                if days.contains(self.today) =>
            {
                Some(Warning::new(
                    WarningKind::OutOfForce,
                    format!("this takes {id:?} out of force, by its standing: {}", line(days)),
                ))
            }
            // A draft has no past to change.
            (Some(Draft), _) => None,
            _ => {
                let past = self.unnamed.iter().find_map(|past| past.intersection(days))?;
                Some(Warning::new(
                    WarningKind::PastChanged,
                    format!("this changes the standing of {id:?} on past days: {}", line(past)),
                ))
            }
        }
    }

    /// Whether the request ends the stay of this day for all offices, or removes an amendment that is only that stay.
    fn names_end_of_stay(&self, after: &Facts, day: Date) -> bool {
        if self.named.covers_all {
            return true;
        }
        let lists_no_office = |stay: &Value| stay.as_array().is_none_or(Vec::is_empty);
        if stay_on(after, day).is_some_and(|(_, stay)| lists_no_office(stay)) {
            return true;
        }

        let Some((from, _)) = stay_on(self.before, day) else { return false };
        let is_removed = self.named.amendments.contains(&from) && amendment(after, from).is_none();
        let was_only_stay = amendment(self.before, from).is_some_and(|fields| fields.len() == 1);
        is_removed && was_only_stay
    }

    /// A cancellation applies from today, even if it comes with a later last day. A whole record that repeats the stored
    /// last day does not ask to wait for it.
    fn early_cancellation(&self, after: &Facts) -> Option<Warning> {
        let old = &self.before.timeline;
        let new = &after.timeline;
        let last = new.last.filter(|last| *last >= self.today)?;

        let cancels = !old.is_canceled(self.today) && new.is_canceled(self.today);
        let names_last_day = self.named.has_only_last_day || old.last != new.last;
        (self.before.has_applied && cancels && names_last_day).then(|| {
            Warning::new(WarningKind::OutOfForce, format!(
                "this cancels {:?} from today, not after its last day, {last}; to keep it until then, publish policy_end instead, or policy_start to reinstate it",
                after.id
            ))
        })
    }

    /// New days or a new amendment do not reinstate a canceled policy. A correction of only its past is no surprise.
    fn canceled_days(&self, after: &Facts) -> Option<Warning> {
        let old = &self.before.timeline;
        let new = &after.timeline;
        let stays_canceled = old.is_canceled(self.today) && new.is_canceled(self.today);
        let has_days_left = new.last.is_none_or(|last| last >= self.today);
        if !stays_canceled || !has_days_left {
            return None;
        }

        let has_new_days = old.first != new.first || old.last != new.last;
        let change = if has_new_days {
            "its new days bind".to_owned()
        } else {
            let mut added = new.amendments.difference(&old.amendments);
            format!("the amendment from {} binds", added.find(|day| new.is_canceled(**day))?)
        };
        Some(Warning::new(
            WarningKind::NoEffect,
            format!(
                "{:?} stays canceled, so {change} no office from today on; to reinstate it, publish policy_start",
                after.id
            ),
        ))
    }

    /// Warns if a change discards an office's sign-off, or the record that it was not on time.
    fn duty(&self, change: &DutyChange, offices: &BTreeSet<usize>) -> Option<Warning> {
        let is_marked = |duty: Option<Duty>| {
            let state = duty.map(|duty| duty.state);
            matches!(state, Some(DutyState::Late | DutyState::Overdue | DutyState::Missed))
        };
        let is_signed = |duty: Option<Duty>| duty.is_some_and(|duty| duty.signed.is_some());

        let Pair { before, after } = change.duties;
        let problem = if is_signed(before) && !is_signed(after) {
            "stops a sign-off from counting"
        } else if is_marked(before) && !is_marked(after) {
            "clears a late, overdue or missed mark"
        } else {
            return None;
        };

        let id = &self.before.id;
        let line = change.effect(id, self.offices.names(offices)).text;
        Some(Warning::new(
            WarningKind::DutyCleared,
            format!("this {problem} under {id:?} ({}): {line}", DUE.name),
        ))
    }

    /// Deadlines have one value for all days, so the request's day does not limit a change.
    fn deadlines(&self, after: &Facts) -> Vec<Warning> {
        let old = BTreeMap::from_iter(parts::deadlines(&self.before.content));
        let new = BTreeMap::from_iter(parts::deadlines(&after.content));
        let from = self.named.from.filter(|from| *from > after.timeline.first);
        let describe = |day: Option<&Date>| day.map_or_else(|| "none".into(), Date::to_string);

        let mut warnings = Vec::new();
        for name in BTreeSet::from_iter(old.keys().chain(new.keys())) {
            let old_day = old.get(name);
            let new_day = new.get(name);
            if old_day == new_day {
                continue;
            }

            let has_passed =
                self.before.has_applied && old_day.is_some_and(|day| *day < self.today);
            let problem = match from {
                Some(from) if old_day.into_iter().chain(new_day).any(|day| *day < from) => {
                    format!("also before {from}, because deadlines are never dated")
                }
                _ if has_passed => "after it has passed".into(),
                _ => continue,
            };
            warnings.push(Warning::new(WarningKind::PastChanged, format!(
                "this changes the deadline {name:?} of {:?} {problem}: All offices, all days: {} -> {}",
                after.id,
                describe(old_day),
                describe(new_day)
            )));
        }
        warnings
    }

    /// A deadline before the first day follows the standing on that day, so it can change although no past standing does.
    fn early_deadlines(&self, after: &Facts) -> Vec<Warning> {
        let old = &self.before.timeline;
        let new = &after.timeline;
        let kept = parts::deadlines(&after.content);

        let mut warnings = Vec::new();
        for (name, day) in parts::deadlines(&self.before.content) {
            let is_unnamed_past = self.unnamed.iter().any(|past| past.contains(day));
            if day >= old.first || !is_unnamed_past || !kept.contains(&(name, day)) {
                continue;
            }

            let changes_at = |office: &OfficeIdentity| {
                old.deadline_applies(office, day) != new.deadline_applies(office, day)
            };
            let Some(offices) = self.offices.select(changes_at) else { continue };
            warnings.push(Warning::new(WarningKind::PastChanged, format!(
                "this changes whether the deadline {name:?} of {:?} applies, after it has passed: {}, on {day}",
                after.id,
                office_list(self.offices.names(&offices).as_deref())
            )));
        }
        warnings
    }

    /// Names the first meeting on an unnamed past day that changes.
    fn meetings(&self, after: &Facts) -> Option<Warning> {
        let old = Meeting::by_period(&self.before.content, self.before.timeline.first);
        let new = Meeting::by_period(&after.content, after.timeline.first);

        // Within a run of days, each state has one meeting.
        let first_days = BTreeSet::from_iter(old.keys().chain(new.keys()).copied());
        let meetings_on =
            |day| Pair { before: meeting_on(&old, day), after: meeting_on(&new, day) };
        let runs = Days::runs(first_days.into_iter().map(|day| (day, meetings_on(day))));

        for (days, meetings) in runs.into_iter().filter(|(_, meetings)| meetings.differs()) {
            for past in self.unnamed.iter().filter_map(|past| past.intersection(days)) {
                let changed =
                    Meeting::changed_days(meetings.before, meetings.after, past.from..=past.until);
                let warning = changed.into_iter().find_map(|day| self.meeting(after, day));
                if warning.is_some() {
                    return warning;
                }
            }
        }
        None
    }

    /// The warning about a changed meeting. `None` unless the policy is in force at some office on that day in both states.
    fn meeting(&self, after: &Facts, day: Date) -> Option<Warning> {
        let offices = self.offices.select(|office| {
            self.before.timeline.standing(office, day) == Standing::InForce
                && after.timeline.standing(office, day) == Standing::InForce
        })?;
        Some(Warning::new(
            WarningKind::PastChanged,
            format!(
                "this changes past meetings of {:?} ({}): {}, first on {day}; to keep them, date the change with {}",
                after.id,
                MEETING.name,
                office_list(self.offices.names(&offices).as_deref()),
                FROM.name
            ),
        ))
    }

    /// A meeting is replaced as a whole, so a request that has only its new time also drops its room and its skipped days.
    fn dropped_meeting_options(&self, after: &Facts) -> Option<Warning> {
        if self.named.has_base {
            return None;
        }
        let old = Meeting::by_period(&self.before.content, self.before.timeline.first);
        let new = Meeting::by_period(&after.content, after.timeline.first);
        let remaining = Days { from: self.today, until: after.timeline.last.unwrap_or(Date::MAX) };

        let first_days: BTreeSet<Date> = old.keys().chain(new.keys()).copied().collect();
        let meetings_on =
            |day| Pair { before: meeting_on(&old, day), after: meeting_on(&new, day) };
        let runs = Days::runs(first_days.into_iter().map(|day| (day, meetings_on(day))));

        runs.into_iter().find_map(|(days, meetings)| {
            let days = days.intersection(remaining)?;
            let dropped =
                Meeting::dropped_options(meetings.before?, meetings.after?, days.from..=days.until);
            (!dropped.is_empty()).then(|| {
                Warning::new(WarningKind::RoomReleased, format!(
                    "this drops the meeting's {} under {:?}: All offices, {days}; to keep them, repeat them in {}",
                    dropped.join(" and "),
                    after.id,
                    MEETING.name
                ))
            })
        })
    }

    /// Names the fields of existing amendments that a request replaces without having seen them.
    ///
    /// Omits the values, because a retry gets the stored warnings even after an erasure.
    fn overwrites(&self, after: &Facts) -> Vec<Warning> {
        if self.named.has_base {
            return Vec::new();
        }

        let mut warnings = Vec::new();
        for day in &self.named.amendments {
            let Some(old) = amendment(self.before, *day) else { continue };
            let Some(new) = amendment(after, *day) else { continue };
            let lost = old.iter().filter(|(name, value)| {
                *name != REQUEST.name
                    && !self.named.reported.contains(&format!("{day}/{name}"))
                    && new.get(*name).is_some_and(|new| !contains(new, value))
            });
            warnings.extend(lost.map(|(name, _)| {
                Warning::new(WarningKind::Overwritten, format!(
                    "this overwrites {:?} in the existing amendment of {:?} from {day}, for all offices",
                    display::label(name),
                    after.id
                ))
            }));
        }
        warnings
    }
}

/// The past days that a request does not name. It names all days from its first changed amendment on, and those between
/// an old and a new first or last day.
fn unnamed_past(before: &Facts, after: &Facts, named: &Named, today: Date) -> Vec<Days> {
    if named.covers_all || !before.has_applied {
        return Vec::new();
    }

    let is_changed = |day: &&Date| amendment(before, **day) != amendment(after, **day);
    let named_from = named.amendments.iter().find(is_changed).map_or(today, |day| today.min(*day));

    let day_after_last = |facts: &Facts| {
        facts.timeline.last.and_then(|last| last.tomorrow().ok()).unwrap_or(Date::MAX)
    };
    let between = |old: Date, new: Date| old.min(new)..old.max(new);
    let moved_first = between(before.timeline.first, after.timeline.first);
    let moved_last = between(day_after_last(before), day_after_last(after));
    let is_named =
        |day: Date| day >= named_from || moved_first.contains(&day) || moved_last.contains(&day);

    // `is_named` can change only on these days.
    let boundaries = BTreeSet::from([
        Date::MIN,
        named_from,
        moved_first.start,
        moved_first.end,
        moved_last.start,
        moved_last.end,
    ]);
    let runs = Days::runs(boundaries.into_iter().map(|day| (day, is_named(day))));
    runs.into_iter().filter(|(_, is_named)| !is_named).map(|(days, _)| days).collect()
}

/// The latest value of `fasti:suspended` up to a day, with the day from which it applies.
fn stay_on(facts: &Facts, day: Date) -> Option<(Date, &Value)> {
    amendments::values(&facts.content, &SUSPENDED).filter(|(from, _)| *from <= day).last()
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
