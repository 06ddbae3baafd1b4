//! Recognizes the series that continues a shortened one, so that the waiting list does not get their room in between.
//!
//! For example, Ann splits a weekly meeting in Outlook. The room's calendar gets an invitation to the new series, which waits for
//! the times that the old one still holds. When the old one gives them up, they go to the new one, ahead of older requests.

use std::collections::BTreeSet;

use fasti_booking::ResourceBookings;
use fasti_events::meeting::Meeting;
use fasti_events::parsed::Event;
use fasti_events::timing;
use fasti_state::rules::effective;

use super::reconcile::Wanted;
use crate::transaction::Transaction;

/// Whether a series starts after another one ends, and resembles it.
pub(crate) fn continues(first: &Event, next: &Event) -> bool {
    if !timing::follows(first.object(), next.object()) {
        return false;
    }
    first.title() == next.title() || timing::resumes(first.object(), next.object())
}

/// The UIDs and events of the same organizer's series that continue `first`, and have asked for times that it no longer wants.
pub(super) fn waiting(
    tx: &Transaction<'_>,
    register: ResourceBookings<'_>,
    first: &Event,
    wanted: &Wanted<'_>,
) -> Vec<(String, Event)> {
    let Some(organizer) = organizer_of_series(first) else { return Vec::new() };

    let now = tx.time().div_euclid(1000);
    let kept: BTreeSet<String> = wanted.times.occurrences().cloned().collect();
    let mut askers = BTreeSet::new();
    for key in register.live(wanted.uid, |_| true) {
        let slot = register.slot(key);
        if slot.end > now && !kept.contains(&slot.occurrence) {
            let claims = register.overlapping(register.span(key)).into_iter();
            askers.extend(claims.map(|(other, _)| register.book(other.book).uid.clone()));
        }
    }
    askers.remove(wanted.uid);

    let continuation = |uid: String| {
        let next = effective::scheduled(tx.state(), &uid)?;
        let has_same_organizer = organizer_of_series(&next)? == organizer;
        (has_same_organizer && continues(first, &next)).then_some((uid, next))
    };
    askers.into_iter().filter_map(continuation).collect()
}

fn organizer_of_series(event: &Event) -> Option<String> {
    if !event.schedule().has_rules() {
        return None;
    }
    Meeting::of(event.object()).organizer().map(str::to_owned)
}
