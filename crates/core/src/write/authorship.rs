//! The author's time that an edit states: its sender's, but never one before that of a value that it replaces.

use fasti_events::event::FieldEdits;
use fasti_events::time_fields::{self, FIRST_DAY, LAST_DAY};
use fasti_policy::sender_time::LEAD_MAX;
use fasti_replication::replica::Replica;
use fasti_replication::statement::annotation::FieldNotes;

use crate::state::CalendarState;

/// When the author of a command made its changes.
#[derive(Clone, Copy, Default)]
pub(crate) enum AuthorTime {
    /// At the time of the transaction.
    #[default]
    Now,
    /// At a Unix time in microseconds, after seeing the values that the changes replace.
    WithBase(i64),
    /// Likewise, without a base. Any later value that the changes replace is one that holds no publication back, so its
    /// time must not hold back the next one either.
    WithoutBase(i64),
}

impl AuthorTime {
    pub(super) fn stated(self) -> Option<i64> {
        match self {
            Self::Now => None,
            Self::WithBase(time) | Self::WithoutBase(time) => Some(time),
        }
    }

    /// Notes the time of each replaced value that is later. `now` is a Unix time in microseconds.
    pub(super) fn note_later(
        self,
        (log, calendars): (&Replica, &CalendarState),
        (uid, edits): (&str, &FieldEdits),
        now: i64,
        notes: &mut FieldNotes,
    ) {
        if matches!(self, Self::WithoutBase(_)) {
            return;
        }
        let (graph, documents, own) =
            (log.graph(), calendars.documents(), self.stated().unwrap_or(now));
        let replaced = |path: &str| {
            let values = documents.values(graph, uid, path).into_iter();
            let writers = values.filter_map(|value| graph.index_by_prefix(&value.by));
            let times = writers.map(|at| documents.rules(graph).authorship(at).time_of(path));
            // The time of a clock that is far ahead would pass from edit to edit.
            times.filter(|time| *time > own && *time <= now.saturating_add(LEAD_MAX)).max()
        };
        // A policy's calendar schedule follows from the days that the edit sets.
        let days = Vec::from_iter(
            [FIRST_DAY, LAST_DAY].into_iter().filter(|day| edits.contains_key(*day)),
        );
        for path in edits.keys() {
            let is_derived = !days.is_empty()
                && time_fields::is_of_series(path)
                && !days.contains(&path.as_str());
            let time = match is_derived {
                true => days.iter().filter_map(|day| replaced(day)).max(),
                false => replaced(path),
            };
            if time.is_some() {
                notes.entry(path.clone()).or_default().time = time;
            }
        }
    }
}
