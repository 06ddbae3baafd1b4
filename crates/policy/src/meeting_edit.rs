//! Reads an edit of a policy's meeting in a calendar as a change to the policy's terms.
//!
//! A policy can require a recurring meeting, which calendars show as a derived series. A calendar app saves the whole series, so
//! this module compares the event `before` and `after` the edit:
//!
//! | The edit | Becomes |
//! |---|---|
//! | Moves one occurrence | A move, stored under the meeting's regular day |
//! | Changes the time or rule | An amendment, which sets a new meeting from a given day |
//! | Does anything else | A reason why it was [`Dropped`] |
//!
//! Series are compared by their upcoming occurrences, so the way in which an app words a rule does not matter.
//!
//! The policy has two versions here. Calendars have the `shown` one, and an edit changes the `working` one, which also has the
//! changes that await approval. `Exceptions` has the occurrences that differ from their series.

mod amendment;
mod saved;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use fasti_base::error::Object;
use fasti_calendar::{Series, Zone};
use fasti_events::overrides::OVERRIDES;
use fasti_events::schedule::Schedule;
use fasti_events::status::Status;
use fasti_events::time_fields::RULES;
use fasti_events::timing;
use jiff::civil::{Date, DateTime};
use jiff::{Timestamp, ToSpan as _};
use serde_json::json;

use self::amendment::{Amendment, AmendmentSearch};
use self::saved::{Exceptions, Split, as_split, details};
use super::fields::{AMENDMENTS, MEETING, MOVES};
use super::meeting::Meeting;
use super::timeline::{Period, Timeline};
use super::{parts, pasted};

/// How many upcoming occurrences are compared.
const COMPARED_MAX: usize = 1000;
/// How many days are tried as the first day of a rule that skips weeks or months.
const FIRST_DAYS_MAX: usize = 62;

/// One series of a policy's meeting.
pub struct MeetingSeries {
    /// The UID of the series, which is one of the policy's [`parts`].
    pub uid: String,
    /// The series as calendars show it now.
    pub event: Object,
    /// The version of the policy that it comes from.
    pub shown: Object,
    /// The version that an edit changes.
    pub working: Object,
    /// The periods of the office whose calendars show the series.
    pub periods: Vec<Period>,
    /// The current day in the network's time zone.
    pub today: Date,
}

/// The meaning of an edit.
#[derive(Default)]
pub struct MeetingEdit {
    /// New starts by regular day. `None` moves a meeting back.
    moves: BTreeMap<Date, Option<DateTime>>,
    /// The first day and the meeting of the amendment that the edit makes.
    pub amendment: Option<(Date, Meeting)>,
    /// The days of later amendments that only repeat the old meeting, and so get the new one too.
    repeats: Vec<Date>,
    /// Whether it overwrites a change that its editor could not see.
    pub replaces_pending: bool,
    /// Whether the edit also gave meetings before the amendment a new time.
    pub reaches_back: bool,
    /// The first day that a shortened series lost. The edit may be half of "this and following".
    pub cut: Option<Date>,
    /// The regular days of the single meetings that it deletes. Each may be half of "cut and paste".
    pub deleted: BTreeSet<Date>,
    /// The reasons for which parts of the edit were not applied.
    pub dropped: BTreeSet<Dropped>,
}

/// Why the terms cannot take a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, thiserror::Error)]
pub enum Dropped {
    /// The edit deletes a meeting, or ends the series early.
    #[error("its meetings cannot be deleted in a calendar")]
    Deletion,
    /// The edit copies a meeting or a deadline.
    #[error("it cannot be copied; give your own event another title")]
    Copy,
    /// The edit moves a meeting to a day on which it would not take place.
    #[error("its meetings can move only to days on which it is in force")]
    Standing,
    /// The edit adds or restores meetings, or changes their number.
    #[error("its terms set the number of meetings and the last one")]
    Count,
    /// The edit changes something other than the time, such as a title or one meeting's length.
    #[error("only the time of its meetings can be changed in a calendar")]
    Details,
    /// The new schedule cannot be expressed as a policy's meeting.
    #[error("its meeting needs a time of day, an IANA time zone and a daily to yearly rule")]
    Schedule,
    /// A moved meeting corresponds to no occurrence of the new rule.
    #[error("a moved meeting has no day under the new rule")]
    Moved,
    /// The edit changes only past meetings.
    #[error("past meetings keep their time")]
    Past,
    /// The meeting has changed since the editor's version.
    #[error("the meeting was changed or canceled in the meantime")]
    Outdated,
}

/// Whether an edit changes the time or rule of the whole series.
#[derive(Clone, Copy, PartialEq, Eq)]
enum ScheduleEdit {
    Kept,
    /// Apps then drop or shift exceptions on their own, so a missing exception is not the user's decision.
    Changed,
}

/// The exceptions of the series in each of its versions.
struct ExceptionVersions {
    /// In the version that the editor had.
    old: Exceptions,
    /// In the version that the editor saved.
    new: Exceptions,
    /// In the version that calendars show now.
    current: Exceptions,
}

/// A regular occurrence.
#[derive(Clone, Copy, PartialEq, Eq)]
struct RegularOccurrence {
    day: Date,
    start: Timestamp,
    end: Timestamp,
}

impl MeetingEdit {
    /// An edit of which nothing is applied.
    pub fn dropped(reason: Dropped) -> Self {
        Self { dropped: [reason].into(), ..Self::default() }
    }

    /// The fields of the publication that makes the change. Empty if the terms stay.
    pub fn payload(&self) -> Object {
        let moves = self.moves.iter().map(|(day, start)| {
            (day.to_string(), json!(start.map(|start| start.strftime("%FT%R").to_string())))
        });
        let mut payload = Object::new();
        if !self.moves.is_empty() {
            payload.insert(MOVES.name.into(), Object::from_iter(moves).into());
        }
        if let Some((from, meeting)) = &self.amendment {
            let days = self.repeats.iter().chain([from]);
            let all = days.map(|day| (day.to_string(), json!({ MEETING.name: meeting })));
            payload.insert(AMENDMENTS.name.into(), Object::from_iter(all).into());
        }
        payload
    }

    /// The [parts of the policy](super::selection) that it changes.
    pub fn keys(&self) -> impl Iterator<Item = String> {
        let moves = self.moves.keys().map(|day| format!("{}/{day}", MOVES.name));
        moves.chain(self.amendment.iter().map(|(from, _)| format!("{from}/{}", MEETING.name)))
    }
}

impl MeetingSeries {
    /// Interprets an edit. `before` is the version that the editor had. A change that the series already has is no
    /// edit.
    pub fn edit(&self, before: &Object, after: &Object) -> MeetingEdit {
        match (Status::has_cancellation(&self.event), Status::has_cancellation(after)) {
            (true, true) => return MeetingEdit::default(),
            (true, false) => return MeetingEdit::dropped(Dropped::Outdated),
            (false, true) => return MeetingEdit::dropped(Dropped::Deletion),
            (false, false) => {}
        }

        if let Some(Split { cut, following }) = as_split(after) {
            let edit = self.continuation(cut, before, &following);
            return edit.unwrap_or_else(|| MeetingEdit::dropped(Dropped::Schedule));
        }

        let keeps_schedule = timing::is_same_time(before, after, None)
            && timing::has_same_occurrences(before, after);
        let schedule = if keeps_schedule { ScheduleEdit::Kept } else { ScheduleEdit::Changed };
        let mut edit = match schedule {
            ScheduleEdit::Kept => MeetingEdit::default(),
            ScheduleEdit::Changed => self.change_schedule(before, after),
        };
        self.compare_days(before, after, schedule, &mut edit);
        edit
    }

    /// Interprets a new time or rule for the whole series, by comparing the upcoming occurrences.
    fn change_schedule(&self, before: &Object, after: &Object) -> MeetingEdit {
        let old = self.slots(before, self.today);
        let new = self.slots(after, self.today);
        let current = self.slots(&self.event, self.today);

        let is_already_applied = new == current && new != old;
        if is_already_applied {
            return MeetingEdit::default();
        }
        if new == old || old.is_empty() {
            return MeetingEdit::dropped(Dropped::Past);
        }
        if current.is_empty() || !is_prefix(&old, &current) {
            return MeetingEdit::dropped(Dropped::Outdated);
        }

        let is_shortened = old.starts_with(&new);
        if is_shortened {
            let cut = Some(old[new.len()].day);
            return MeetingEdit { cut, ..MeetingEdit::dropped(Dropped::Deletion) };
        }
        let is_extended = new.starts_with(&old);
        if is_extended {
            return MeetingEdit::dropped(Dropped::Count);
        }
        self.reschedule(self.today, after)
    }

    /// "This and following": the series was ended before `cut`. `None` if `following` cannot take its place.
    pub fn continuation(
        &self,
        cut: Date,
        before: &Object,
        following: &Object,
    ) -> Option<MeetingEdit> {
        let lost = self.slots(&self.event, cut);
        let wanted = self.slots(following, self.today);
        let from = wanted.first()?.day.min(cut).max(self.today);

        if !following.contains_key(RULES) {
            // Apps save the last meeting of a series as a single event.
            if lost.len() != 1 || Schedule::of(following).is_all_day() {
                return None;
            }
            let mut edit = MeetingEdit::default();
            if details(following) != details(before) {
                edit.dropped.insert(Dropped::Details);
            }
            self.move_to(cut, wanted[0], &mut edit);
            return Some(edit);
        }

        let replaces_kept_meeting = self.slots(&self.event, from).first()?.day < cut;
        if replaces_kept_meeting {
            return None;
        }
        let mut edit = self.reschedule(from, following);
        self.compare_days(before, following, ScheduleEdit::Changed, &mut edit);
        Some(edit)
    }

    /// "Cut and paste": turns the nearest of an edit's deletions into a move to a new event's time. Returns its regular day.
    pub fn paste(&self, edit: &mut MeetingEdit, event: &Object) -> Option<Date> {
        let schedule = Schedule::of(event);
        if schedule.has_rules() || schedule.is_all_day() {
            return None;
        }
        let wanted = *self.slots(&pasted::schedule(event), Date::MIN).first()?;

        let skipped = Exceptions::of(&self.event, &self.zone()).deleted;
        let has_meeting = parts::meeting_days(&self.shown);
        let days = edit.deleted.iter().filter(|day| !skipped.contains(day) && has_meeting(**day));
        let day = *days.min_by_key(|day| day.duration_since(wanted.day).abs())?;
        if !self.move_to(day, wanted, edit) {
            return None;
        }
        edit.deleted.remove(&day);
        if edit.deleted.is_empty() {
            edit.dropped.remove(&Dropped::Deletion);
        }
        Some(day)
    }

    /// Moves the meeting of a regular day. Returns whether it may move there.
    fn move_to(&self, day: Date, wanted: RegularOccurrence, edit: &mut MeetingEdit) -> bool {
        let start = self.zone().to_local(wanted.start);
        let span = Schedule::of(&self.event).local_span();
        let length = span.map(|(first, end)| end.duration_since(first));
        if length != Some(wanted.end.duration_since(wanted.start)) {
            edit.dropped.insert(Dropped::Details);
        }

        let is_regular = span.is_some_and(|(first, _)| day.to_datetime(first.time()) == start);
        edit.moves.insert(day, if is_regular { None } else { Some(start) });
        self.check_moves(edit);
        Period::is_in_force(&self.periods, wanted.day)
    }

    /// Removes the moves that change nothing or would cancel a meeting, and notes those that replace a pending one.
    fn check_moves(&self, edit: &mut MeetingEdit) {
        let shown = parts::moves(&self.shown);
        edit.moves.retain(|day, start| shown.get(day) != start.as_ref());

        let count = edit.moves.len();
        edit.moves.retain(|day, start| {
            Period::is_in_force(&self.periods, start.map_or(*day, DateTime::date))
        });
        if edit.moves.len() < count {
            edit.dropped.insert(Dropped::Standing);
        }

        let working = parts::moves(&self.working);
        edit.replaces_pending |= edit.moves.iter().any(|(day, start)| {
            let pending = working.get(day);
            pending != shown.get(day) && pending != start.as_ref()
        });
    }

    /// Finds the amendment that gives the meeting the edited series' occurrences, as early as possible.
    fn reschedule(&self, earliest: Date, edited: &Object) -> MeetingEdit {
        let first_day = Timeline::of(&self.working).first;
        let earliest = earliest.max(parts::series_day(&self.uid).unwrap_or(first_day));
        let wanted = self.slots(edited, earliest);
        let Some(next) = wanted.first() else { return MeetingEdit::dropped(Dropped::Deletion) };

        // A pending change can move the first day from March to May, while calendars still show a series from April.
        let is_postponed = earliest < first_day;
        let first_day = if is_postponed { Timeline::of(&self.shown).first } else { first_day };

        let last_day = self.event.get(RULES).and_then(|rules| rules[0]["until"].as_str());
        let search = AmendmentSearch {
            series: self,
            edited,
            wanted: &wanted,
            working: Meeting::by_period(&self.working, first_day),
            shown: Meeting::by_period(&self.shown, first_day),
            last_day: last_day.and_then(|until| until.parse().ok()),
        };

        // A rule counts from its first day. For "every other week", only a day in the right week gives the wanted occurrences.
        let days = earliest.series(1.day()).take_while(|day| *day < next.day).take(FIRST_DAYS_MAX);
        let found = days.chain([next.day]).find_map(|from| search.attempt(from));
        let Some(Amendment { from, meeting, slots }) = found else {
            return MeetingEdit::dropped(Dropped::Schedule);
        };

        let mut edit = MeetingEdit::default();
        let skips_meeting =
            self.slots(&self.event, earliest).first().is_some_and(|slot| slot.day < from);
        if skips_meeting {
            edit.dropped.insert(Dropped::Deletion);
        }
        if slots.len() != wanted.len() {
            edit.dropped.insert(Dropped::Count);
        }

        let changes_meetings = slots != self.slots(&self.event, from);
        if changes_meetings {
            let start = Schedule::of(edited).local_span();
            edit.reaches_back = start.is_some_and(|(start, _)| start.date() < from);
            edit.repeats = search.repeats_after(from);
            edit.replaces_pending = search.working.get(&from) != search.shown.get(&from);
            edit.amendment = Some((from, meeting));
        }
        edit
    }

    /// Adds the changes to single days and to details.
    fn compare_days(
        &self,
        before: &Object,
        after: &Object,
        schedule: ScheduleEdit,
        edit: &mut MeetingEdit,
    ) {
        let keeps_schedule = schedule == ScheduleEdit::Kept;
        let zone = self.zone();
        let old = Exceptions::of(before, &zone);
        let new = Exceptions::of(after, &zone);
        let current = Exceptions::of(&self.event, &zone);

        let new_details = details(after);
        let edits_series = new_details != details(before) && new_details != details(&self.event);
        let resizes_meeting = keeps_schedule && new.has_lengths;
        if edits_series || new.has_details || resizes_meeting {
            edit.dropped.insert(Dropped::Details);
        }

        let already_deleted = &old.deleted | &current.deleted;
        let deleted = &new.deleted - &already_deleted;
        if !deleted.is_empty() {
            edit.dropped.insert(Dropped::Deletion);
        }
        if keeps_schedule {
            let still_deleted = &old.deleted & &current.deleted;
            let restores_meeting = !still_deleted.is_subset(&new.deleted);
            if new.has_additions || restores_meeting {
                edit.dropped.insert(Dropped::Count);
            }
            edit.deleted = deleted;
        }

        self.compare_moves(&ExceptionVersions { old, new, current }, after, schedule, edit);
        self.check_moves(edit);
    }

    /// Adds the meetings that the edit moves, or moves back.
    fn compare_moves(
        &self,
        exceptions: &ExceptionVersions,
        after: &Object,
        schedule: ScheduleEdit,
        edit: &mut MeetingEdit,
    ) {
        let ExceptionVersions { old, new, current } = exceptions;
        let stored = parts::moves(&self.shown);
        let has_meeting = parts::meeting_days(&self.shown);

        // The moves from the amendment's day on, which must be fitted to the new rule.
        let from = edit.amendment.as_ref().map_or(Date::MAX, |(from, _)| *from);
        let mut amended = current.moved.clone().split_off(&from);

        // An exception that is gone has moved back, unless the app dropped it with the old schedule.
        let may_have_moved_back =
            |day: &&Date| schedule == ScheduleEdit::Kept && !new.deleted.contains(day);
        let days = new.moved.keys().chain(old.moved.keys().filter(may_have_moved_back));
        for day in BTreeSet::from_iter(days) {
            let seen = old.moved.get(day);
            let wanted = new.moved.get(day);
            let now = stored.get(day);
            if wanted == seen || wanted == now || current.deleted.contains(day) {
                continue;
            }

            let is_up_to_date = seen == now;
            if is_up_to_date && *day >= from {
                amended.extend(wanted.map(|start| (*day, *start)));
            } else if is_up_to_date && has_meeting(*day) {
                edit.moves.insert(*day, wanted.copied());
            } else {
                edit.dropped.insert(Dropped::Outdated);
            }
        }
        if !amended.is_empty() {
            self.carry_moves(amended, after, from, edit);
        }
    }

    /// A moved meeting keeps its moment under a new zone or rule. It stands in for the new meeting that is nearest to its old day.
    fn carry_moves(
        &self,
        moves: BTreeMap<Date, DateTime>,
        edited: &Object,
        from: Date,
        edit: &mut MeetingEdit,
    ) {
        let old = self.slots(&self.event, from);
        let new = self.slots(edited, from);
        let nearest = |slots: &[RegularOccurrence], day: Date| {
            slots.iter().map(|slot| slot.day).min_by_key(|other| other.duration_since(day).abs())
        };
        let old_zone = self.zone();
        let new_zone = Schedule::of(edited).zone().unwrap_or_else(Zone::utc);

        for (day, start) in moves {
            let start = old_zone.to_timestamp(start).map(|at| new_zone.to_local(at));
            match nearest(&new, day) {
                Some(next) if next == day => {
                    edit.moves.insert(day, start);
                }
                // The series moves from Mondays to Tuesdays, so Monday's move becomes that of the next day.
                Some(next) if nearest(&old, next) == Some(day) => {
                    edit.moves.insert(day, None);
                    // The app may have moved the exception itself.
                    edit.moves.entry(next).or_insert(start);
                }
                _ => {
                    edit.moves.insert(day, None);
                    edit.dropped.insert(Dropped::Moved);
                }
            }
        }
    }

    fn zone(&self) -> Zone {
        Schedule::of(&self.event).zone().unwrap_or_else(Zone::utc)
    }

    /// The regular occurrences from a day on.
    fn slots(&self, event: &Object, from: Date) -> Vec<RegularOccurrence> {
        let zone = self.zone();
        let mut plain = event.clone();
        plain.shift_remove(OVERRIDES);
        plain.insert("@type".into(), json!("Event"));

        let from = zone.to_timestamp(from.into()).unwrap_or(Timestamp::MIN);
        let Ok(series) = Series::new(Arc::new(plain)) else { return Vec::new() };
        // The first one may have begun on the day before.
        let found = series.occurrences(from..Timestamp::MAX, &zone, COMPARED_MAX + 1).occurrences;
        let slots =
            found.into_iter().filter(|one| one.starts_at >= from).map(|one| RegularOccurrence {
                day: zone.to_local(one.starts_at).date(),
                start: one.starts_at,
                end: one.ends_at,
            });
        slots.take(COMPARED_MAX).collect()
    }
}

/// Whether two versions of a policy set and move the same meetings.
pub fn has_same_meetings(one: &Object, other: &Object) -> bool {
    let terms = |policy| (Meeting::by_period(policy, Date::MIN), parts::moves(policy));
    terms(one) == terms(other)
}

/// Whether the shorter list begins the longer one.
fn is_prefix(one: &[RegularOccurrence], other: &[RegularOccurrence]) -> bool {
    one.starts_with(other) || other.starts_with(one)
}
