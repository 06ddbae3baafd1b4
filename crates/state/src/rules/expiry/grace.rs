//! The *grace period* of an event that was moved: the time for which it is kept even if its retention period is over.
//!
//! Expiry cannot be undone. If Ana mistypes a meeting's year as 2016, it must not be erased before anyone notices. Any edit that
//! can change when the event expires counts as a move. All times are Unix times in seconds.

use fasti_events::place::{CALENDAR, says_when};
use fasti_events::policy_terms::Policy;
use fasti_events::privacy::Privacy;
use fasti_policy::fields::{DEADLINES, DUE, OFFICES, Term};
use fasti_replication::log::graph::Index;

use super::{NOTICE, months_after, written_at};
use crate::State;
use crate::calendars::documents::edit_of;
use crate::rules::history;

/// The end of an event's grace period. `None` if it was never moved.
///
/// It is kept for [`NOTICE`] after a move. If an office other than its creator moved it, it is also kept for a whole retention
/// period of `months`.
pub(super) fn grace_end(state: State<'_>, uid: &str, months: u16) -> Option<i64> {
    let log = state.log;
    let edits = history::edits(state, uid);

    // `None` is less than any time, so `max` keeps the latest end.
    let possible_move = last_possible_move(state, uid, &edits);
    let mut end = possible_move.map(|second| second.saturating_add(NOTICE));

    let Some((&creation, later_edits)) = edits.split_first() else { return end };
    for &at in later_edits {
        let Some(edit) = edit_of(log.graph(), at) else { continue };
        if !edit.fields.iter().any(|(path, _)| is_move(path)) {
            continue;
        }

        let moved_at = written_at(log, at);
        end = end.max(Some(moved_at.saturating_add(NOTICE)));
        if log.origin_of(at) != log.origin_of(creation) {
            end = end.max(months_after(moved_at, months));
        }
    }
    end
}

/// Whether an edit of this field can change when an event expires.
pub(super) fn is_move(path: &str) -> bool {
    if says_when(path) || [CALENDAR, Privacy::FIELD, Policy::END_PATH].contains(&path) {
        return true;
    }
    Term::at(path).is_some_and(|term| [DUE.name, DEADLINES.name, OFFICES.name].contains(&term.name))
}

/// The time of the last change that may have been a move, although the log cannot show that.
fn last_possible_move(state: State<'_>, uid: &str, edits: &[Index]) -> Option<i64> {
    // Private details have no history, only the time of their last change in milliseconds.
    let edited_details =
        state.calendars.private().get(uid).filter(|details| details.updated() != details.created());
    let private_edit = edited_details.map(|details| details.updated() / 1000);

    // Erasing an event's history also erases its moves.
    let erasures = history::erasures(state, uid);
    let last_erasure = erasures.into_iter().map(|at| written_at(state.log, at)).max();

    private_edit.max(last_erasure).max(split_at(state, uid, edits))
}

/// When an edit of "this and all following occurrences" split this series off another. `None` if none did.
///
/// The new series' first edit does not show whether the occurrences moved.
fn split_at(state: State<'_>, uid: &str, edits: &[Index]) -> Option<i64> {
    let links_to_first_series = |path: &String| {
        path.strip_prefix("relatedTo/").is_some_and(|rest| rest.ends_with("/relation/first"))
    };
    if !state.calendars.local_fields(state.log.graph(), uid).keys().any(links_to_first_series) {
        return None;
    }

    match edits.first() {
        Some(first) => Some(written_at(state.log, *first)),
        // A secret event has no entries in the log.
        None => Some(state.calendars.private().get(uid)?.created() / 1000),
    }
}
