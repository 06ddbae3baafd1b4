//! Finds the other half of an edit of a policy's meeting that calendars save as a changed series and a new event.
//!
//! The halves come in either order. They belong together if one editor saved both within minutes. Each editor has a stored list of
//! the [`UnpairedSave`]s that still lack their other half. Its [`Action`] is one of:
//!
//! - `Shortened`: the series lost a day and all later ones.
//! - `Cut`: one meeting was deleted.
//! - `Pasted`: a copy of the meeting was created. Only its UID and its schedule are remembered.
//!
//! A new event that is no copy leaves no such record, so it is found among the log's last entries.

use fasti_base::error::{CommandError, Condition, Object};
use fasti_calendar::ical;
use fasti_events::overrides::OVERRIDES;
use fasti_events::time_fields::OF_SERIES;
use fasti_policy::{parts, pasted};
use fasti_state::calendars::copies::RecordedHome;
use fasti_state::calendars::documents::edit_of;
use fasti_state::calendars::recent::WINDOW;
use fasti_state::calendars::unpaired_saves::{self, Action, UnpairedSave};
use fasti_state::rules::history;
use jiff::civil::Date;
use serde_json::json;

use crate::handlers::events;
use crate::interpret::Change;
use crate::transaction::Transaction;

/// How many of the log's last entries are searched for the new event.
const ENTRIES_MAX: usize = 1000;

/// A new event that may take the place of a series' meetings.
pub(super) struct NewEvent {
    pub(super) uid: String,
    pub(super) event: Object,
    /// Whether it claimed to be required by the series' policy.
    pub(super) is_copy: bool,
    /// Whether it has become an ordinary event.
    pub(super) is_stored: bool,
}

/// The meetings that the actor removed from one series.
pub(super) struct Removal {
    pub(super) series: String,
    /// The first day that the series lost at its end.
    pub(super) shortened: Option<Date>,
    /// The days of the single meetings that were deleted.
    pub(super) cuts: Vec<Date>,
}

/// The removals that were saved with a new event, newest first.
pub(super) fn removals(tx: &Transaction<'_>, event: &Object) -> Vec<Removal> {
    let mut all: Vec<Removal> = Vec::new();
    for UnpairedSave { series, action, .. } in saved_with(tx, event) {
        let (shortened, cut) = match action {
            Action::Shortened(day) => (day.parse().ok(), None),
            Action::Cut(day) => (None, day.parse().ok()),
            Action::Pasted { .. } => continue,
        };
        match all.iter_mut().find(|removal| removal.series == series) {
            Some(removal) => {
                removal.shortened = removal.shortened.or(shortened);
                removal.cuts.extend(cut);
            }
            None => all.push(Removal { series, shortened, cuts: Vec::from_iter(cut) }),
        }
    }
    all
}

/// The events that the actor created when it saved a series: its copies, then all others, each newest first.
/// `shown` is the series as the calendar had it.
pub(super) fn new_events(
    tx: &Transaction<'_>,
    series: &str,
    shown: &Object,
    saved: &Object,
) -> Vec<NewEvent> {
    let mut all = Vec::new();
    for half in saved_with(tx, saved) {
        // Amendments divide a meeting into several series, and a copy of any of them counts.
        if parts::family(&half.series) == parts::family(series)
            && let Action::Pasted { uid, schedule } = half.action
        {
            all.extend(pasted_copy(tx, uid, &schedule, shown));
        }
    }

    // Add the other events whose first edit the actor wrote at about that time.
    let log = tx.log();
    let graph = log.graph();
    let is_near = is_saved_near(tx, saved);
    for at in (0..graph.len()).rev().take(ENTRIES_MAX) {
        if is_near(graph.node(at).time)
            && tx.is_author_of(at)
            && let Some(edit) = edit_of(graph, at)
            && history::first_edit(tx.state(), &edit.uid) == Some(at)
            && all.iter().all(|known| known.uid != edit.uid)
        {
            all.extend(stored_event(tx, &edit.uid));
        }
    }
    all
}

/// A remembered copy. One that was not stored is rebuilt from the series as `shown` and the copy's `schedule`.
fn pasted_copy(
    tx: &Transaction<'_>,
    uid: String,
    schedule: &str,
    shown: &Object,
) -> Option<NewEvent> {
    if tx.event(&uid).is_ok() {
        return stored_event(tx, &uid).map(|new| NewEvent { is_copy: true, ..new });
    }

    let mut event = shown.clone();
    event.retain(|name, _| !OF_SERIES.contains(&name.as_str()) && name != OVERRIDES);
    event.extend(serde_json::from_str::<Object>(schedule).ok()?);
    Some(NewEvent { uid, event, is_copy: true, is_stored: false })
}

/// A stored event, unless it is canceled or a policy.
fn stored_event(tx: &Transaction<'_>, uid: &str) -> Option<NewEvent> {
    let event = tx.event(uid).ok()?.event;
    if event.is_canceled() || event.policy().is_some() {
        return None;
    }
    Some(NewEvent {
        uid: uid.to_owned(),
        event: event.into_object(),
        is_copy: false,
        is_stored: true,
    })
}

/// Keeps a half for the actor's next saves, in place of an earlier record of the same one.
pub(super) fn remember(tx: &mut Transaction<'_>, series: &str, action: Action) {
    let mut all = remembered(tx);
    all.retain(|half| match (&half.action, &action) {
        (Action::Pasted { uid: old, .. }, Action::Pasted { uid, .. }) => old != uid,
        (old, new) => old != new || half.series != series,
    });
    all.push(UnpairedSave { series: series.to_owned(), action, time: tx.time() });
    tx.set_unpaired_saves(&all);
}

pub(super) fn remember_copy(tx: &mut Transaction<'_>, series: &str, uid: &str, copy: &Object) {
    let schedule = json!(pasted::schedule(copy)).to_string();
    remember(tx, series, Action::Pasted { uid: uid.to_owned(), schedule });
}

/// Ends both halves, because the new event has taken the place of the removed meetings.
pub(super) fn settle(
    tx: &mut Transaction<'_>,
    series: &str,
    removal: &Action,
    new: &NewEvent,
) -> Result<(), CommandError> {
    let mut all = remembered(tx);
    all.retain(|half| match &half.action {
        Action::Pasted { uid, .. } => *uid != new.uid,
        action => action != removal || half.series != series,
    });
    tx.set_unpaired_saves(&all);

    // The policy's meeting replaces the new event, which must not exist beside it.
    if new.is_stored {
        events::write(tx, &new.uid, Change::Remove, &Condition::Always)?;
    } else {
        tx.record_home(&new.uid, RecordedHome::Meeting);
    }
    Ok(())
}

/// The actor's halves, oldest first.
fn remembered(tx: &Transaction<'_>) -> Vec<UnpairedSave> {
    unpaired_saves::of_editor(tx.calendars().people().pages(), tx.editor())
}

/// The actor's halves from within minutes of an event's save, newest first.
fn saved_with(tx: &Transaction<'_>, event: &Object) -> Vec<UnpairedSave> {
    let all = remembered(tx);
    if all.is_empty() {
        return all;
    }
    let is_near = is_saved_near(tx, event);
    all.into_iter().rev().filter(|half| is_near(half.time)).collect()
}

/// Tells whether an event was saved within minutes of a time. Its time stamp counts too, because the node may have been down.
fn is_saved_near(tx: &Transaction<'_>, event: &Object) -> impl Fn(i64) -> bool + use<> {
    let saved = [ical::modified(event).map(|stamp| stamp.as_millisecond()), Some(tx.time())];
    move |time| saved.iter().flatten().any(|saved| saved.abs_diff(time) <= WINDOW.unsigned_abs())
}
