//! Decides the author's time of an edit. Among concurrent values, the latest one is shown.
//!
//! The author's time is the one that the sender states, or else the transaction's. But a value must not count as older than one
//! that it replaces. If Denver's clock is ahead and wrote a title at 10:03, Boston's correction at 10:01 therefore gets a note
//! that dates its title 10:03.
//!
//! In an Automerge draft, each value has a time of its own. Its entry states the earliest, and notes the later ones.

use std::collections::BTreeMap;

use fasti_events::event::FieldEdits;
use fasti_events::time_fields::{self, FIRST_DAY, LAST_DAY};
use fasti_policy::paths;
use fasti_policy::selection::covers;
use fasti_policy::sender_time::LEAD_MAX;
use fasti_replication::statement::annotation::FieldNotes;
use fasti_state::State;

/// When the author of a command made its changes.
#[derive(Clone, Default)]
pub(crate) enum AuthorTime {
    /// At the time of the transaction.
    #[default]
    Now,
    /// At this Unix time in microseconds. The request has a *base*: its author has seen the values that it replaces.
    WithBase(i64),
    /// At this Unix time in microseconds, without a base. Such a publication replaces a later value only if that value's
    /// time blocks no publications. That time must not block the next publication either, so it is not noted.
    WithoutBase(i64),
    /// At another time for each value, with a base.
    ByValue(ValueTimes),
}

/// The Unix times in microseconds at which an author last touched a policy's values, by paths in a payload. The empty path is the
/// whole policy.
#[derive(Clone)]
pub(crate) struct ValueTimes(pub(crate) BTreeMap<String, i64>);

impl ValueTimes {
    /// The last time at which a path, one of its members or an object around it was touched.
    pub(crate) fn of(&self, path: &str) -> Option<i64> {
        let reaches = |touched: &str| touched.is_empty() || overlap(touched, path);
        self.0.iter().filter(|(touched, _)| reaches(touched)).map(|(_, time)| *time).max()
    }

    /// The same for a stored path. A policy's calendar schedule follows from its days.
    fn of_stored(&self, path: &str) -> Option<i64> {
        let of_term = |stored: &str| self.of(&paths::of_stored(stored)?);
        let is_day = [FIRST_DAY, LAST_DAY].contains(&path);
        if time_fields::is_of_series(path) && !is_day {
            return of_term(FIRST_DAY).max(of_term(LAST_DAY));
        }
        of_term(path)
    }
}

/// Whether two paths are equal, or one lies within the other.
pub(crate) fn overlap(one: &str, other: &str) -> bool {
    covers(one, other) || covers(other, one)
}

impl AuthorTime {
    /// Returns the time that an edit states, if it is not the transaction's. Dates the fields with a later one in `notes`.
    /// `now` is a Unix time in microseconds.
    pub(crate) fn date(&self, edits: &FieldEdits, now: i64, notes: &mut FieldNotes) -> Option<i64> {
        let stated = self.stated(edits, now)?;
        let Self::ByValue(times) = self else { return Some(stated) };

        for path in edits.keys() {
            let own = times.of_stored(path).map(|time| time.min(now));
            if own > Some(stated) {
                let note = notes.entry(path.clone()).or_default();
                note.time = note.time.max(own);
            }
        }
        Some(stated)
    }

    fn stated(&self, edits: &FieldEdits, now: i64) -> Option<i64> {
        match self {
            Self::Now => None,
            Self::WithBase(time) | Self::WithoutBase(time) => Some(*time),
            Self::ByValue(times) => {
                let earliest = edits.keys().filter_map(|path| times.of_stored(path)).min();
                earliest.filter(|time| *time < now)
            }
        }
    }

    /// Dates each edited field in `notes` with the time of the value that it replaces, if that is later than the edit's own.
    /// `now` is a Unix time in microseconds.
    pub(crate) fn note_later(
        &self,
        state: State<'_>,
        uid: &str,
        edits: &FieldEdits,
        now: i64,
        notes: &mut FieldNotes,
    ) {
        if matches!(self, Self::WithoutBase(_)) {
            return;
        }
        let replaced = ReplacedValues {
            state,
            uid,
            own_time: self.stated(edits, now).unwrap_or(now),
            plausible_until: now.saturating_add(LEAD_MAX),
        };

        let days = [FIRST_DAY, LAST_DAY].into_iter();
        let edited_days = Vec::from_iter(days.filter(|day| edits.contains_key(*day)));

        for path in edits.keys() {
            // A policy's calendar schedule follows from the days that the edit sets, so it gets their time.
            let follows_days = !edited_days.is_empty()
                && time_fields::is_of_series(path)
                && !edited_days.contains(&path.as_str());
            let time = if follows_days {
                edited_days.iter().filter_map(|day| replaced.later_time(day)).max()
            } else {
                replaced.later_time(path)
            };

            if time.is_some() {
                let note = notes.entry(path.clone()).or_default();
                note.time = note.time.max(time);
            }
        }
    }
}

/// The stored values that an edit replaces. Times are Unix times in microseconds.
struct ReplacedValues<'a> {
    state: State<'a>,
    uid: &'a str,
    own_time: i64,
    /// Later times are ignored. The time of a clock that is far ahead would otherwise pass from edit to edit.
    plausible_until: i64,
}

impl ReplacedValues<'_> {
    /// The latest author's time among a field's values, if it is after the edit's own.
    fn later_time(&self, path: &str) -> Option<i64> {
        let graph = self.state.log.graph();
        let documents = self.state.calendars.documents();

        let values = documents.values(graph, self.uid, path).into_iter();
        let writers = values.filter_map(|value| graph.index_by_prefix(&value.by));
        let times = writers.map(|at| documents.rules(graph).authorship(at).time_of(path));
        times.filter(|time| *time > self.own_time && *time <= self.plausible_until).max()
    }
}
