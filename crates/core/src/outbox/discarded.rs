//! Finds systems that were sent a change that has since been discarded, with its office or key.
//!
//! The changes that remain may not match a filter by type, office or calendar, so the filter alone would select no correction.

use super::delivery::Current;
use super::origin;
use super::progress::Progress;
use crate::base::disk::Pages;
use crate::model::systems::{Filter, Subscription};
use crate::replication::log::graph::Index;
use crate::state::rules::{effective, history};

/// Records the history behind an attempt. Even an attempt that fails may have reached the system.
pub(super) fn note_attempt(pages: &mut Pages, subscription: &Subscription, current: &Current<'_>) {
    // A recall stays in effect, also for retries, until the event enters the filter's calendars.
    if selects_changes(&subscription.filter)
        && !current.is_recalled
        && let Some(last) = entries(current).into_iter().max()
    {
        Progress(subscription.id).set_sent(pages, &current.uid, (last, count(current, last)));
    }
}

/// Whether an entry behind the last attempt has been discarded, or accepted again.
pub(super) fn needs_correction(
    pages: &Pages,
    subscription: &Subscription,
    current: &Current<'_>,
) -> bool {
    selects_changes(&subscription.filter)
        && Progress(subscription.id)
            .sent(pages, &current.uid)
            .is_some_and(|(last, discarded)| count(current, last) != discarded)
}

/// Whether the correction is a cancellation, because the event is outside the filter's calendars.
///
/// Guests and the calendar that the event came from get its current state instead, because it still takes place.
pub(super) fn needs_recall(
    pages: &Pages,
    subscription: &Subscription,
    current: &Current<'_>,
) -> bool {
    let Subscription { id, filter, target, .. } = subscription;
    if filter.calendars.is_empty() || !needs_correction(pages, subscription, current) {
        return false;
    }
    // A tombstone has no calendar, and is a cancellation already.
    let calendar = current.facts(subscription, true).calendar;
    !(calendar.is_empty()
        || filter.calendars.contains(calendar)
        || target.mails_attendees()
        || target.is_import_only()
        || origin::has_original(pages, *id, &current.uid))
}

fn selects_changes(filter: &Filter) -> bool {
    !(filter.types.is_empty() && filter.offices.is_empty() && filter.calendars.is_empty())
}

fn entries(current: &Current<'_>) -> Vec<Index> {
    history::entries(current.calendars, &effective::source(current.calendars, &current.uid))
}

/// Counts the event's discarded entries up to `last`.
fn count(current: &Current<'_>, last: Index) -> usize {
    entries(current).into_iter().filter(|at| *at <= last && !current.log.is_accepted(*at)).count()
}
