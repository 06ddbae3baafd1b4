//! Finds the occurrences of an event that lack their room, and words the label for the event's title.
//!
//! A [`Key`](fasti_booking::Key) names one claim of a booking. An occurrence lacks its room in these cases:
//!
//! | Case | Label |
//! |---|---|
//! | Its claim lost the time to another event | [`TAKEN`] |
//! | The room was retired before its claim | [`UNBOOKED`] |
//! | A user canceled its booking, but it still [expects](Expected) the room | [`UNBOOKED`] |
//! | It moved, and a user must decide whether the booking moves too | [`UNBOOKED`] |
//!
//! A booking that only awaits the owner's grant, or is about to move with its event, is no shortage.

use std::collections::BTreeSet;

use fasti_base::ids::OfficeId;
use fasti_booking::{ClaimState, ResourceBookings, Why};
use fasti_calendar::{Occurrence, Series};
use fasti_events::parsed::Event;
use fasti_events::room_label::{self, TAKEN, UNBOOKED};
use jiff::civil::Date;
use serde_json::Value;

use crate::State;
use crate::rules::bookings::occurrence_id;
use crate::rules::collisions::occupancy::is_taken;
use crate::rules::conflicts::moved;
use crate::rules::invitations::{Claimed, claimed_occurrences, is_ahead};
use crate::rules::invited::Invited;

/// The occurrences of an event that lack a room.
pub(super) struct Shortage {
    /// [`TAKEN`] or [`UNBOOKED`].
    opening: &'static str,
    pub(super) days: BTreeSet<Date>,
    /// Whether all occurrences lack the room, as far ahead as it is booked.
    pub(super) is_total: bool,
}

/// Which occurrences still expect a room after its booking is canceled.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Expected {
    Always,
    /// Those that invite it, or have it as their location.
    WhereNamed,
}

impl Shortage {
    /// `None` if no occurrence lacks the room.
    pub(super) fn find(
        state: State<'_>,
        room: ResourceBookings<'_>,
        uid: &str,
        event: &Event,
        expected: Expected,
    ) -> Option<Self> {
        let live_claims = || room.live(uid, |_| true);
        let bookers: BTreeSet<OfficeId> = live_claims().map(|key| room.author(key)).collect();
        let awaits_move_decision =
            bookers.iter().any(|office| moved::may_await_user(state, room, uid, office));
        let canceled = room.given_up(uid, |_| true);

        // Most events are in none of these cases, which spares listing their occurrences.
        if !awaits_move_decision
            && canceled.is_empty()
            && !live_claims().any(|key| is_taken(room, key))
        {
            return None;
        }

        let series = event.series().ok()?;
        let invited = Invited::of(state.calendars, uid, event);
        let booked = room.occurrences(uid, |_| true);
        let occurrences = claimed_occurrences(room, uid, event);

        let mut days = Vec::new();
        let mut opening = TAKEN;
        for Claimed { occurrence, claim } in &occurrences {
            if let Some(key) = claim.filter(|key| !room.is_given_up(*key)) {
                if room.state(key) == Some(ClaimState::Out(Why::Retired)) {
                    opening = UNBOOKED;
                }
                if is_taken(room, key) {
                    days.push(occurrence.start.date());
                }
                continue;
            }

            // The occurrence has no claim for its time: either that was canceled, or the occurrence has moved.
            let id = occurrence_id(series, occurrence);
            let is_canceled_alone = canceled.contains(&id) && !booked.contains(&id);
            let lacks_room = if bookers.is_empty() || is_canceled_alone {
                expected == Expected::Always
                    || invited.includes(room.id, &id)
                    || is_location(room, series, occurrence)
            } else {
                awaits_move_decision
            };
            if lacks_room {
                opening = UNBOOKED;
                days.push(occurrence.start.date());
            }
        }

        // A few claims ahead say nothing about a series' other occurrences.
        let has_regular_claims =
            !series.is_recurring() || !live_claims().all(|key| is_ahead(room, key));
        let is_total =
            days.len() == occurrences.len() && (has_regular_claims || bookers.is_empty());
        (!days.is_empty()).then(|| Self { opening, days: days.into_iter().collect(), is_total })
    }

    /// The shortage on the days on which a room is taken for occurrences without a claim. `None` if there are none.
    pub(super) fn of_unclaimed(event: &Event, days: BTreeSet<Date>) -> Option<Self> {
        if days.is_empty() {
            return None;
        }
        let is_total = !event.series().ok()?.is_recurring();
        Some(Self { opening: TAKEN, days, is_total })
    }

    /// An event has one label for all its rooms.
    pub(super) fn join(mut self, other: Self) -> Self {
        self.days.extend(other.days);
        self.is_total |= other.is_total;
        self
    }

    /// The prefix of the title, such as `[Room taken]`. It names the days, unless all occurrences lack the room.
    pub(super) fn label(self) -> String {
        let days = if self.is_total { Vec::new() } else { self.days.into_iter().collect() };
        room_label::label(self.opening, &days)
    }
}

/// Whether an occurrence has the room's exact name as a location.
fn is_location(room: ResourceBookings<'_>, series: &Series, occurrence: &Occurrence) -> bool {
    let instance = series.instance(occurrence.recurrence_id);
    let mut places = instance.get("locations").and_then(Value::as_object).into_iter().flatten();
    places.any(|(_, place)| place["name"] == room.description().name)
}
