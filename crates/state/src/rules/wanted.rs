//! The times for which this office wants a resource, such as a room, for an event. The caller books and releases claims to match.
//!
//! For example, a weekly meeting invites Room 1. Boston has booked it for March 1, and a user here canceled the booking for March 8.
//! This office then wants all occurrences but those two.
//!
//! - An event invites a resource by listing it among its participants.
//! - The office does not want an occurrence whose booking a user canceled. Occurrences are named by their recurrence IDs.
//!
//! Events are passed in their effective version.

use std::collections::BTreeSet;

use fasti_base::ids::OfficeId;
use fasti_booking::{Key, ResourceBookings};
use fasti_events::parsed::Event;
use fasti_model::decisions::StatementKind;
use fasti_policy::parts;
use fasti_replication::bodies::resource::ResourceKind;

use super::bookings::Times;
use super::conflicts::moved;
use super::invited::Invited;
use super::room_zones;
use crate::{CalendarState, State};

/// The occasion on which the wanted times are worked out.
#[derive(Clone, Copy)]
pub enum Demand<'a> {
    /// An existing booking follows the event.
    Follow,
    /// A user asks for all occurrences, including those that were canceled or refused before.
    Request,
    /// This office changed the effective version, which may now invite the resource to more occurrences.
    Invitation {
        /// The effective version before the change, if there was one.
        before: Option<&'a Event>,
    },
    /// The event takes the resource from the series with this UID, or from its policy.
    Inherit(&'a str),
}

/// The times that this office wants. `None` leaves its bookings as they are. `now` is a Unix time in milliseconds.
pub fn times(
    state: State<'_>,
    register: ResourceBookings<'_>,
    uid: &str,
    event: &Event,
    demand: Demand<'_>,
    now: i64,
) -> Option<Times> {
    let applies = match demand {
        Demand::Follow => follows(state, register, uid),
        // A booking would reveal a secret event's time to all offices.
        Demand::Request | Demand::Invitation { .. } | Demand::Inherit(_) => {
            !state.calendars.private().is_secret(uid)
        }
    };
    if !applies {
        return None;
    }
    if event.is_canceled() {
        return Some(Times::none_after(now));
    }
    // The rest of a split series continues its bookings.
    let is_continued = matches!(demand, Demand::Inherit(_));
    if !is_continued && room_zones::lacks_zone(state.calendars, register, uid, event) {
        return None;
    }

    // An event without a duration keeps the times that were listed for it.
    let mut times = Times::live(event, now).ok()?;
    let office = state.log.origin().first_key();
    let source = if let Demand::Inherit(source) = demand { source } else { uid };
    // A policy's meeting takes over the times of its earlier series, and of its predecessor.
    let is_own = |other: &str| {
        let are_meetings = parts::is_meeting(uid) && parts::is_meeting(other);
        other == uid || other == source || are_meetings
    };
    times.keep_ahead(event, register, &office, is_own);

    let is_ours = |author: &OfficeId| *author == office;
    let booked = Booked {
        ours: register.occurrences(uid, is_ours),
        theirs: register.occurrences(uid, |author| !is_ours(author)),
    };

    let invited = Invited::of(state.calendars, uid, event);
    let is_by_invitation = invited.ids().contains(&register.id);
    // An invitation or a policy's meeting needs only one office's booking for each occurrence.
    let needs_booking = |id: &String| {
        if is_by_invitation {
            invited.includes(register.id, id) && !booked.theirs.contains(id)
        } else if parts::is_part(uid) {
            !booked.theirs.contains(id)
        } else {
            true
        }
    };

    // The occurrences that stay unbooked, because a user here canceled their booking.
    let mut given_up = register.given_up(source, is_ours);
    match demand {
        Demand::Follow | Demand::Inherit(_) => {}
        Demand::Request => given_up.clear(),
        Demand::Invitation { before } => {
            let invited_before = invited_unless_canceled(state, uid, before);
            let requests_all =
                booked.is_empty() && requests_again(register, uid, before, &times, now);
            let is_newly_invited =
                |id: &String| requests_all || !invited_before.includes(register.id, id);

            let mut newly_invited = times.occurrences().filter(|id| is_newly_invited(id));
            let adds_occurrence =
                newly_invited.any(|id| needs_booking(id) && !booked.ours.contains(id));
            if !adds_occurrence {
                return None;
            }

            // A new invitation overrides an earlier cancellation.
            given_up.retain(|id| !is_newly_invited(id));
        }
    }

    // Existing bookings stay even if they are no longer invited, because any office can edit participants.
    let can_be_added = |id: &String| needs_booking(id) && !given_up.contains(id);
    times.retain(|id| booked.ours.contains(id) || can_be_added(id));
    Some(times)
}

/// The occurrences of an event that have an unreleased claim on one resource.
struct Booked {
    /// By this office.
    ours: BTreeSet<String>,
    /// By other offices.
    theirs: BTreeSet<String>,
}

impl Booked {
    fn is_empty(&self) -> bool {
        self.ours.is_empty() && self.theirs.is_empty()
    }
}

/// Whether an edit of an event without live claims requests an invited resource for all its `times`.
///
/// After the owner cancels a booking, a new time requests it again, but a new title does not.
fn requests_again(
    register: ResourceBookings<'_>,
    uid: &str,
    before: Option<&Event>,
    times: &Times,
    now: i64,
) -> bool {
    let was_never_booked = register.books(uid).next().is_none();
    if was_never_booked {
        return true;
    }

    let old_times = before.and_then(|old| Times::live(old, now).ok());
    old_times.as_ref() != Some(times)
}

/// Whether this office has a booking that follows the event. It does not while a user must decide on a move.
pub fn follows(state: State<'_>, register: ResourceBookings<'_>, uid: &str) -> bool {
    register.follows(uid, &state.log.origin().first_key())
        && !moved::awaits_user(state, register, uid)
}

/// The resources that a version invites. A canceled event invites nothing, so reinstating it invites its resources again.
pub fn invited_unless_canceled(state: State<'_>, uid: &str, event: Option<&Event>) -> Invited {
    let event = event.filter(|event| !event.is_canceled());
    event.map(|event| Invited::of(state.calendars, uid, event)).unwrap_or_default()
}

/// The claims, by any office, whose occurrences no longer invite a resource that the old version invited.
pub fn uninvited(
    register: ResourceBookings<'_>,
    uid: &str,
    old: &Invited,
    new: &Invited,
) -> Vec<Key> {
    let is_removed = !new.ids().contains(&register.id);
    let is_dropped = |key: &Key| {
        let id = &register.slot(*key).occurrence;
        let is_uninvited = old.includes(register.id, id) && !new.includes(register.id, id);
        is_removed || is_uninvited
    };
    register.live(uid, |_| true).filter(is_dropped).collect()
}

/// The resources that a policy invites in the version that was approved when this office last booked, or else in the first
/// approved version. `None` if it has no approval, or this office has no claim.
pub fn approved_when_booked(
    state: State<'_>,
    register: ResourceBookings<'_>,
    uid: &str,
) -> Option<Invited> {
    let State { log, calendars } = state;
    let statements = &calendars.approvals().policy(uid)?.accepted;
    let own_claims = register.live(uid, |author| *author == log.origin().first_key());
    let last_booking = own_claims.last()?.book;

    let mut approvals = statements.iter().filter_map(|(at, statement)| match &statement.kind {
        StatementKind::Approved(content) => Some((*at, content)),
        _ => None,
    });
    let last_known =
        approvals.clone().rfind(|(at, _)| log.graph().is_ancestor(*at, &[last_booking]));
    let (_, content) = last_known.or_else(|| approvals.next())?;
    Some(Invited::of(calendars, uid, &Event::new(content.object(log.graph()))))
}

/// The resource whose zone an event gets: one that it has booked, or else one that it invites.
/// Among several, rooms come before people and vehicles, and then names decide.
pub fn first_room<'a>(
    calendars: &'a CalendarState,
    uid: &str,
    event: &Event,
) -> Option<ResourceBookings<'a>> {
    let mut ids = room_zones::booked(calendars, uid);
    if ids.is_empty() {
        ids.extend(Invited::of(calendars, uid, event).ids());
    }
    let resources = ids.iter().filter_map(|id| calendars.bookings().register(id));
    resources.min_by_key(|resource| {
        let description = resource.description();
        (description.kind != ResourceKind::Room, &description.name)
    })
}
