//! Finds the effects of a change to a policy that its request does not [name](Named).
//!
//! For example, a new audience without a day also changes who was bound last year. Most of these *surprises* need a confirmation.
//!
//! A value that was adopted today has no past to protect. So a past standing, a past meeting or a mark counts only if the policy
//! had it `yesterday`, which is its state by the entries of earlier days. Correcting this morning's typo surprises nobody.
//!
//! A set of `offices` has their positions in the list of members.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::error::Object;
use fasti_base::ids::OfficeIdentity;
use fasti_base::warning::{Warning, WarningKind};
use fasti_events::status::Status;
use jiff::civil::Date;
use serde_json::Value;

use super::offices::{Duty, DutyChange, OfficeChanges, StandingChange};
use super::{Days, Facts, Named, Pair, office_list};
use crate::duties::{DutyState, Request};
use crate::fields::{
    AMENDMENTS, DEADLINES, DUE, END, MEETING, OFFICES, REQUEST, START, SUSPENDED, Term,
};
use crate::meeting::{Meeting, meeting_on};
use crate::timeline::Standing;
use crate::{amendments, parts};

/// The terms from which standings, meetings and duties follow, besides the first and the last day.
const BINDING_TERMS: [&Term; 5] = [&OFFICES, &SUSPENDED, &MEETING, &DUE, &REQUEST];

const DATE_IT: &str = "to keep them, make the change apply from a day";

/// Whether going from one version to another can have a surprise that needs a confirmation. It is cheap, and false for a
/// running policy's new text, limit, first day or last day.
pub fn may_need_confirmation(before: &Object, after: &Object, named: &Named) -> bool {
    let changes_deadlines = DEADLINES.value(before) != DEADLINES.value(after);
    let dates_deadlines = named.from.is_some() && changes_deadlines;
    let moves_canceled_policy = Status::has_cancellation(before) && changes_days(before, after);

    changes_binding_terms(before, after) || dates_deadlines || moves_canceled_policy
}

/// Whether two versions differ in their first day, last day or amendments.
pub fn changes_days(before: &Object, after: &Object) -> bool {
    [&START, &END, &AMENDMENTS].iter().any(|term| term.value(before) != term.value(after))
}

/// All surprises of a change. Creating a policy has none.
pub(super) fn find(
    sides: Pair<Option<&Facts>>,
    offices: &OfficeChanges<'_>,
    named: &Named,
    today: Date,
    yesterday: impl FnOnce() -> Option<Facts>,
) -> Vec<Warning> {
    let Pair { before: Some(before), after } = sides else { return Vec::new() };
    let change = Change { before, after, offices, named, today };

    let mut warnings = change.lifted_stays();
    if change.can_reach_past()
        && let Some(yesterday) = yesterday().filter(|facts| facts.has_applied)
    {
        let unnamed = change.unnamed_past();
        warnings.extend(Past { change, yesterday: &yesterday, unnamed }.surprises());
    }
    if !named.covers_all() {
        warnings.extend(change.earlier_deadlines());
        warnings.extend(change.canceled_days());
    }
    warnings
}

/// A change to an existing policy.
#[derive(Clone, Copy)]
struct Change<'a> {
    before: &'a Facts,
    /// `None` if the event is no longer a policy.
    after: Option<&'a Facts>,
    offices: &'a OfficeChanges<'a>,
    named: &'a Named,
    today: Date,
}

/// A change, and the past that it must not rewrite.
struct Past<'a> {
    change: Change<'a>,
    yesterday: &'a Facts,
    /// The past days that the request did not name.
    unnamed: Vec<Days>,
}

impl Change<'_> {
    /// A stay of only Boston replaces one of Denver, and so lifts that.
    fn lifted_stays(&self) -> Vec<Warning> {
        let lifted = self.offices.standings.iter().filter(|(change, _)| self.lifts_stay(change));
        let warning = |(change, offices): (&StandingChange, &BTreeSet<usize>)| {
            let text = format!(
                "this lifts a stay of {:?}: {}; to keep it, list these offices too",
                self.before.id,
                self.standing_line(change, offices)
            );
            Warning::new(WarningKind::StayLifted, text)
        };
        lifted.map(warning).collect()
    }

    /// Whether a stay ends although the request does not name its end.
    fn lifts_stay(&self, change: &StandingChange) -> bool {
        let resumes = Pair { before: Some(Standing::Suspended), after: Some(Standing::InForce) };
        change.standings == resumes
            && self.after.is_some_and(|after| !self.names_end_of_stay(after, change.days.from))
    }

    /// Whether the request edits a list of offices that its author has seen, ends the stay of this day for all offices, or removes
    /// an amendment that is only that stay.
    fn names_end_of_stay(&self, after: &Facts, day: Date) -> bool {
        if self.named.has_base() {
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

    fn standing_line(&self, change: &StandingChange, offices: &BTreeSet<usize>) -> String {
        self.offices.standing_effect(change, &self.before.id, offices).text
    }

    /// Whether the change can alter a standing, a meeting or a duty that it does not name.
    fn can_reach_past(&self) -> bool {
        if !self.before.has_applied {
            return false;
        }
        let Some(after) = self.after else { return true };
        if changes_binding_terms(&self.before.content, &after.content) {
            return true;
        }

        // A new first or last day names all that follows from it, such as a policy that is upcoming again.
        let changes_offices = !self.offices.standings.is_empty() || !self.offices.duties.is_empty();
        changes_offices && !has_new_days(self.before, after)
    }

    /// The past days that the request does not name. It names all days from its first changed amendment on, and those between
    /// an old and a new first or last day.
    fn unnamed_past(&self) -> Vec<Days> {
        let Self { before, named, today, .. } = *self;
        let Some(after) = self.after else { return Vec::new() };
        if named.covers_all() {
            return Vec::new();
        }

        let is_changed = |day: &&Date| amendment(before, **day) != amendment(after, **day);
        let first_changed = named.amendments.iter().find(is_changed);
        let named_from = first_changed.map_or(today, |day| today.min(*day));

        let day_after_last = |facts: &Facts| {
            facts.timeline.last.and_then(|last| last.tomorrow().ok()).unwrap_or(Date::MAX)
        };
        let between = |old: Date, new: Date| old.min(new)..old.max(new);
        let moved_first = between(before.timeline.first, after.timeline.first);
        let moved_last = between(day_after_last(before), day_after_last(after));
        let is_named = |day: Date| {
            day >= named_from || moved_first.contains(&day) || moved_last.contains(&day)
        };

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

    /// Deadlines have one value for all days. So an amendment from July that sets next year's inspection also removes this May's.
    fn earlier_deadlines(&self) -> Vec<Warning> {
        let (Some(after), Some(from)) = (self.after, self.named.from) else { return Vec::new() };
        if from <= after.timeline.first {
            return Vec::new();
        }
        let new_days: BTreeMap<_, _> = parts::deadlines(&after.content).into_iter().collect();

        let mut warnings = Vec::new();
        for (name, old_day) in parts::deadlines(&self.before.content) {
            let new_day = new_days.get(name);
            if old_day >= from || new_day == Some(&old_day) {
                continue;
            }
            let text = format!(
                "this changes the deadline {name:?} of {:?} also before {from}, because a deadline has one date for all periods: All offices, all days: {old_day} -> {}",
                after.id,
                new_day.map_or_else(|| "none".into(), Date::to_string)
            );
            warnings.push(Warning::new(WarningKind::DeadlineCanceled, text));
        }
        warnings
    }

    /// New days or a new amendment do not reinstate a canceled policy. A correction of only its past is no surprise.
    fn canceled_days(&self) -> Option<Warning> {
        let after = self.after?;
        let old = &self.before.timeline;
        let new = &after.timeline;
        let stays_canceled = old.is_canceled(self.today) && new.is_canceled(self.today);
        let has_days_left = new.last.is_none_or(|last| last >= self.today);
        if !stays_canceled || !has_days_left || self.named.cancels {
            return None;
        }

        let change = if has_new_days(self.before, after) {
            "its new days bind".to_owned()
        } else {
            let mut added = new.amendments.difference(&old.amendments);
            format!("the amendment from {} binds", added.find(|day| new.is_canceled(**day))?)
        };
        let text = format!(
            "{:?} stays canceled, so {change} no office from today on; only a new start reinstates it",
            after.id
        );
        Some(Warning::new(WarningKind::StaysCanceled, text))
    }
}

impl Past<'_> {
    fn surprises(&self) -> Vec<Warning> {
        let Change { offices, after, .. } = self.change;
        let mut warnings = Vec::new();
        for (change, at) in &offices.standings {
            warnings.extend(self.standing(change, at));
        }
        for (change, at) in &offices.duties {
            warnings.extend(self.duty(change, at));
        }
        if let Some(after) = after {
            warnings.extend(self.early_deadlines(after));
            warnings.extend(self.meetings(after));
        }
        warnings
    }

    /// Finds a change that takes the policy out of force today, or reaches unnamed past days.
    fn standing(&self, change: &StandingChange, offices: &BTreeSet<usize>) -> Option<Warning> {
        let id = &self.change.before.id;
        let today = self.change.today;
        let Pair { before, after } = change.standings;
        let before = before?;
        let line = |days| self.change.standing_line(&StandingChange { days, ..*change }, offices);

        // A smaller audience or a later first day names its effect on today. A first proposal does not.
        let ends_adoption = matches!(after, None | Some(Standing::Draft));
        if before == Standing::InForce && ends_adoption && change.days.contains(today) {
            let text =
                format!("this takes {id:?} out of force, by its standing: {}", line(change.days));
            let was_running =
                self.had_standing(offices, before, Days { from: today, until: today });
            return was_running.then(|| Warning::new(WarningKind::OutOfForce, text));
        }
        // That has a warning of its own.
        if self.change.lifts_stay(change) {
            return None;
        }

        let mut reached = self.unnamed.iter().filter_map(|past| past.intersection(change.days));
        let past = reached.find(|days| self.had_standing(offices, before, *days))?;
        let mut text = format!("this changes the standing of {id:?} on past days: {}", line(past));
        if !ends_adoption {
            text = format!("{text}; {DATE_IT}");
        }
        Some(Warning::new(WarningKind::PastChanged, text))
    }

    /// Whether one of these offices had a standing on one of these days, as of yesterday.
    fn had_standing(&self, offices: &BTreeSet<usize>, standing: Standing, days: Days) -> bool {
        let timeline = &self.yesterday.timeline;
        let mut turning_days = timeline.standing_days();
        turning_days.retain(|day| days.contains(*day));
        turning_days.insert(days.from);

        let identities = self.change.offices.identities(offices, &self.yesterday.offices);
        identities.iter().any(|office| {
            turning_days.iter().any(|day| timeline.standing(office, *day) == standing)
        })
    }

    /// Finds a change that discards an office's sign-off, or the record that it was not on time.
    fn duty(&self, change: &DutyChange, offices: &BTreeSet<usize>) -> Option<Warning> {
        let is_marked = |duty: Option<Duty>| {
            let state = duty.map(|duty| duty.state);
            matches!(state, Some(DutyState::Late | DutyState::Overdue | DutyState::Missed))
        };
        let is_signed = |duty: Option<Duty>| duty.is_some_and(|duty| duty.signed.is_some());

        let policy = self.change.before;
        let request = request_of(policy, change.period)?;
        let as_of_yesterday = request_of(self.yesterday, change.period)?;

        let Pair { before, after } = change.duties;
        let voids_sign_off = is_signed(before) && !is_signed(after);
        let clears_mark = is_marked(before) && !is_marked(after);
        let problem = if voids_sign_off && request.id == as_of_yesterday.id {
            "stops a sign-off from counting"
        } else if clears_mark && request.due == as_of_yesterday.due {
            "clears a late, overdue or missed mark"
        } else {
            return None;
        };

        let id = &policy.id;
        let line = change.effect(id, self.change.offices.names(offices)).text;
        let text = format!("this {problem} under {id:?}: {line}");
        Some(Warning::new(WarningKind::DutyCleared, text))
    }

    /// A deadline before the first day follows the standing on that day, so it can change although no past standing does.
    fn early_deadlines(&self, after: &Facts) -> Vec<Warning> {
        let Change { before, offices, .. } = self.change;
        let kept = parts::deadlines(&after.content);
        let as_of_yesterday = parts::deadlines(&self.yesterday.content);

        let mut warnings = Vec::new();
        for deadline @ (name, day) in parts::deadlines(&before.content) {
            let is_unnamed_past = self.unnamed.iter().any(|past| past.contains(day));
            let is_unchanged = kept.contains(&deadline) && as_of_yesterday.contains(&deadline);
            if day >= before.timeline.first || !is_unnamed_past || !is_unchanged {
                continue;
            }

            let changes_at = |office: &OfficeIdentity| {
                let applies = |policy: &Facts| policy.timeline.deadline_applies(office, day);
                applies(before) != applies(after) && applies(before) == applies(self.yesterday)
            };
            let Some(changed) = offices.select(changes_at) else { continue };
            let text = format!(
                "this changes whether the deadline {name:?} of {:?} applies, after it has passed: {}, on {day}",
                after.id,
                office_list(offices.names(&changed).as_deref())
            );
            warnings.push(Warning::new(WarningKind::PastChanged, text));
        }
        warnings
    }

    /// Names the first meeting on an unnamed past day that changes.
    fn meetings(&self, after: &Facts) -> Option<Warning> {
        let before = self.change.before;
        if !changes_term(&before.content, &after.content, &MEETING) {
            return None;
        }
        let states = [self.yesterday, before, after]
            .map(|policy| Meeting::by_period(&policy.content, policy.timeline.first));

        // Within a run of days, each state has one meeting.
        let first_days: BTreeSet<Date> = states.iter().flat_map(BTreeMap::keys).copied().collect();
        let meetings_on = |day| states.each_ref().map(|meetings| meeting_on(meetings, day));
        let runs = Days::runs(first_days.into_iter().map(|day| (day, meetings_on(day))));

        for (days, [as_of_yesterday, old, new]) in runs {
            if old == new {
                continue;
            }
            for past in self.unnamed.iter().filter_map(|past| past.intersection(days)) {
                let changed = Meeting::changed_days(old, new, past.from..=past.until);
                let changed_today =
                    Meeting::changed_days(as_of_yesterday, old, past.from..=past.until);
                let mut rewritten = changed.difference(&changed_today);
                if let Some(warning) = rewritten.find_map(|day| self.meeting(after, *day)) {
                    return Some(warning);
                }
            }
        }
        None
    }

    /// The warning about a changed meeting. `None` unless the policy is in force at some office on that day in all states.
    fn meeting(&self, after: &Facts, day: Date) -> Option<Warning> {
        let Change { before, offices, .. } = self.change;
        let attending = offices.select(|office| {
            let is_in_force =
                |policy: &Facts| policy.timeline.standing(office, day) == Standing::InForce;
            [self.yesterday, before, after].into_iter().all(is_in_force)
        })?;
        let text = format!(
            "this changes past meetings of {:?}: {}, first on {day}; {DATE_IT}",
            after.id,
            office_list(offices.names(&attending).as_deref())
        );
        Some(Warning::new(WarningKind::PastChanged, text))
    }
}

fn changes_binding_terms(before: &Object, after: &Object) -> bool {
    BINDING_TERMS.into_iter().any(|term| changes_term(before, after, term))
}

/// Whether a term has another value in any period.
fn changes_term(before: &Object, after: &Object, term: &'static Term) -> bool {
    amendments::values(before, term).ne(amendments::values(after, term))
}

fn has_new_days(before: &Facts, after: &Facts) -> bool {
    before.timeline.first != after.timeline.first || before.timeline.last != after.timeline.last
}

fn request_of(policy: &Facts, period: Date) -> Option<Request> {
    Request::all(&policy.content).into_iter().find(|request| request.period == period)
}

/// The latest value of `fasti:suspended` up to a day, with the day from which it applies.
fn stay_on(facts: &Facts, day: Date) -> Option<(Date, &Value)> {
    amendments::values(&facts.content, &SUSPENDED).filter(|(from, _)| *from <= day).last()
}

fn amendment(facts: &Facts, day: Date) -> Option<&Object> {
    AMENDMENTS.value(&facts.content)?.get(day.to_string())?.as_object()
}
