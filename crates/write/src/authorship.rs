//! Decides the author's time of an edit. Among concurrent values, the latest one is shown.
//!
//! The author's time is the one that the sender states, or else the transaction's. But a value must not count as older than one
//! that it replaces. If Denver's clock is ahead and wrote a title at 10:03, Boston's correction at 10:01 therefore gets a note
//! that dates its title 10:03.

use fasti_events::event::FieldEdits;
use fasti_events::time_fields::{self, FIRST_DAY, LAST_DAY};
use fasti_policy::sender_time::LEAD_MAX;
use fasti_replication::statement::annotation::FieldNotes;
use fasti_state::State;

/// When the author of a command made its changes.
#[derive(Clone, Copy, Default)]
pub(crate) enum AuthorTime {
    /// At the time of the transaction.
    #[default]
    Now,
    /// At this Unix time in microseconds. The request has a *base*: its author has seen the values that it replaces.
    WithBase(i64),
    /// At this Unix time in microseconds, without a base. Such a publication replaces a later value only if that value's
    /// time blocks no publications. That time must not block the next publication either, so it is not noted.
    WithoutBase(i64),
}

impl AuthorTime {
    /// The time that the entry states, if it is not the transaction's.
    pub(crate) fn stated(self) -> Option<i64> {
        match self {
            Self::Now => None,
            Self::WithBase(time) | Self::WithoutBase(time) => Some(time),
        }
    }

    /// Dates each edited field in `notes` with the time of the value that it replaces, if that is later than the edit's own.
    /// `now` is a Unix time in microseconds.
    pub(crate) fn note_later(
        self,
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
            own_time: self.stated().unwrap_or(now),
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
                notes.entry(path.clone()).or_default().time = time;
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
