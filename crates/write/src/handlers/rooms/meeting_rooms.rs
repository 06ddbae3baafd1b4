//! Books the rooms of a policy's meetings. The owner books the policy's room, and each office books its own choice.
//!
//! Amendments can divide a meeting into several series, each an event with its own claims on the room. Their UIDs begin with one
//! base UID, under which an office's choice is recorded.
//!
//! For example, a policy names the Board Room, which Boston owns, so Boston books it. Denver chooses its own Room 2 for the same
//! meeting. An entry with [`Flag::Adopt`] records that choice, and one with [`Flag::Abandon`] ends it. Neither has claims.
//!
//! The policy's room stays booked while any office meets. If a stay covers only Boston, then Boston has no series for those days,
//! and claims them under the base UID.

use std::collections::BTreeSet;

use fasti_base::error::{CommandError, invalid};
use fasti_base::ids::{OfficeId, ResourceId};
use fasti_booking::{Flag, Key, ResourceBookings, Span};
use fasti_events::parsed::Event;
use fasti_policy::parts;
use fasti_replication::bodies::resource::Slot;
use fasti_state::rules::bookings::{self, Times};
use fasti_state::rules::collisions::meetings;
use fasti_state::rules::meeting_rooms::{base_uid, chosen, policy_of, series, succession};
use fasti_state::rules::wanted::{self, Demand};

use super::reconcile::{self, Refused, Wanted, reconcile};
use crate::transaction::Transaction;

/// Makes a resource this office's choice for a meeting, and books it.
pub(crate) fn choose(
    tx: &mut Transaction<'_>,
    base: &str,
    resource: ResourceId,
) -> Result<(), CommandError> {
    if !series(tx.calendars(), base).iter().any(|uid| is_upcoming(tx, uid)) {
        return Err(invalid("uid", "this policy has no upcoming meeting at this office"));
    }

    if !chosen(tx.state(), base, &tx.log().origin().first_key()).contains(&resource) {
        reconcile::release(tx, resource, base, &[], Some(Flag::Adopt))?;
    }
    update(tx, base, Some(resource))
}

/// Ends this office's choices, or only one. A resource's owner also ends other offices' choice of it, by naming it.
/// Returns whether there was any.
pub(crate) fn abandon(
    tx: &mut Transaction<'_>,
    base: &str,
    only: Option<ResourceId>,
) -> Result<bool, CommandError> {
    let office = tx.log().origin().first_key();
    let mut resources = chosen(tx.state(), base, &office);
    if let Some(only) = only {
        let register = bookings::register(tx.calendars(), &only)?;
        let owns_chosen_room = register.owner() == office && register.is_adopted_by_any(base);
        let may_end = resources.contains(&only) || owns_chosen_room;
        resources = if may_end { vec![only] } else { Vec::new() };
    }
    for resource in &resources {
        reconcile::release(tx, *resource, base, &[], Some(Flag::Abandon))?;
    }
    update(tx, base, None)?;
    Ok(!resources.is_empty())
}

/// Updates the bookings of a meeting after one of its series changed or disappeared.
pub(crate) fn follow(tx: &mut Transaction<'_>, uid: &str) -> Result<(), CommandError> {
    update(tx, uid, None)
}

/// Whether a series is in this office's calendars, and has a meeting still to come.
fn is_upcoming(tx: &Transaction<'_>, uid: &str) -> bool {
    if tx.calendars().projection().is_hidden(uid) {
        return false;
    }
    let Ok(copy) = tx.event(uid) else { return false };

    let now = tx.time().div_euclid(1000);
    let end = copy.event.series().ok().and_then(fasti_calendar::Series::last_second);
    !copy.event.is_canceled() && end.is_none_or(|end| end > now)
}

/// One series of a meeting.
struct MeetingSeries<'a> {
    uid: &'a str,
    base: String,
    /// `None` if the series has disappeared.
    event: Option<Event>,
    /// For the base UID: the series of all offices. Empty for any other.
    at_any_office: Vec<Event>,
}

impl<'a> MeetingSeries<'a> {
    fn load(tx: &Transaction<'_>, uid: &'a str) -> Self {
        let base = base_uid(uid);
        let event = tx.event(uid).ok().map(|copy| copy.event);

        let mut at_any_office = Vec::new();
        if uid == base
            && let Some(policy) = policy_of(tx.calendars(), &base)
        {
            at_any_office = meetings::at_any_office(tx.state(), &policy);
        }
        Self { uid, base, event, at_any_office }
    }

    /// The series that take place in a room because the policy names it.
    fn in_room(&self, room: ResourceId) -> impl Iterator<Item = &Event> {
        let all = self.event.iter().chain(&self.at_any_office);
        all.filter(move |event| is_in(room, event))
    }

    fn names(&self, room: ResourceId) -> bool {
        self.in_room(room).next().is_some()
    }
}

/// Whether a series takes place, and its policy names this room.
fn is_in(room: ResourceId, series: &Event) -> bool {
    !series.is_canceled() && parts::room(series.object()) == Some(room)
}

/// Updates all rooms of a meeting. `uid` is its base or a series. `requested` is a room that a user has just asked for.
fn update(
    tx: &mut Transaction<'_>,
    uid: &str,
    requested: Option<ResourceId>,
) -> Result<(), CommandError> {
    if tx.calendars().bookings().registers().next().is_none() {
        return Ok(());
    }
    let office = tx.log().origin().first_key();
    let own_base = base_uid(uid);
    let uids = related_series(tx, uid, &own_base);
    let all: Vec<MeetingSeries<'_>> = uids.iter().map(|uid| MeetingSeries::load(tx, uid)).collect();

    // Check each room that this office has chosen, that is booked, or that the policy names.
    let mut resources = BTreeSet::new();
    for series in &all {
        resources.extend(chosen(tx.state(), &series.base, &office));
        resources.extend(tx.calendars().bookings().of_event(series.uid));
        let events = series.event.iter().chain(&series.at_any_office);
        resources.extend(events.filter_map(|event| parts::room(event.object())));
    }

    for resource in resources {
        let Some(register) = tx.calendars().bookings().register(&resource) else { continue };
        let is_requested = requested == Some(resource);

        let mut wanted = Vec::new();
        let mut leftovers = Vec::new();
        for series in &all {
            let is_series_requested = is_requested && series.base == own_base;
            wanted.extend(wanted_times(tx, register, series, is_series_requested));
            if register.owner() == office && !series.names(resource) {
                leftovers.push((series.uid, leftover_claims(tx, register, series)));
            }
        }

        for series in all.iter().filter(|series| !series.at_any_office.is_empty()) {
            add_other_offices(tx, register, series, &all, &mut wanted);
        }

        for (uid, keys) in leftovers.into_iter().filter(|(_, keys)| !keys.is_empty()) {
            reconcile::release(tx, resource, uid, &keys, Some(Flag::Unused))?;
        }
        let refused = if is_requested { Refused::Retry } else { Refused::Leave };
        reconcile(tx, resource, wanted, refused)?;
    }
    Ok(())
}

/// `uid`, and all series of its meeting and of the policy's predecessors and successors. They are booked together, so that the
/// time which they share is never released.
fn related_series(tx: &Transaction<'_>, uid: &str, base: &str) -> BTreeSet<String> {
    let mut uids = BTreeSet::from_iter(series(tx.calendars(), base));
    if let Some(policy) = policy_of(tx.calendars(), base) {
        let bases = succession(tx.state(), &policy);
        uids.extend(bases.iter().flat_map(|base| series(tx.calendars(), base)));
    }
    uids.insert(uid.to_owned());
    let bases: Vec<String> = uids.iter().map(|uid| base_uid(uid)).collect();
    uids.extend(bases);
    uids
}

/// The times for which this office books a room for a series. `None` leaves its claims as they are.
fn wanted_times<'a>(
    tx: &Transaction<'_>,
    register: ResourceBookings<'_>,
    series: &MeetingSeries<'a>,
    is_requested: bool,
) -> Option<Wanted<'a>> {
    let uid = series.uid;
    let Some(event) = &series.event else {
        // The base UID keeps the past meetings of other offices.
        let has_meeting = !series.at_any_office.is_empty();
        let times = if has_meeting { Times::none_after(tx.time()) } else { Times::none() };
        return Some(Wanted { uid, times });
    };
    let office = tx.log().origin().first_key();
    let is_named = is_in(register.id, event);

    let books_named_room = is_named && is_booker(tx, register, uid);
    let books_own_choice =
        register.is_adopted(&series.base, &office) && !tx.calendars().projection().is_hidden(uid);
    if !books_named_room && !books_own_choice {
        return Some(Wanted { uid, times: Times::none_after(tx.time()) });
    }

    let is_first_booking = is_named && register.live(uid, |_| true).next().is_none();
    let demand =
        if is_requested || is_first_booking { Demand::Request } else { Demand::Inherit(uid) };
    reconcile::times(tx, register.id, uid, event, demand)
}

/// Whether this office books the policy's room for a series. A former owner goes on booking, so that only one office extends it.
fn is_booker(tx: &Transaction<'_>, register: ResourceBookings<'_>, uid: &str) -> bool {
    let office = tx.log().origin().first_key();
    let last_booker = register.live(uid, |_| true).last().map(|key| register.author(key));
    let has_booker = last_booker.is_some_and(|booker| tx.log().roster().has_member(&booker));
    let has_claims = register.live(uid, |author| *author == office).next().is_some();
    let takes_over = register.owner() == office && !has_booker;
    has_claims || takes_over
}

/// Adds the times at which only other offices meet in the policy's room to those of the `base` series.
fn add_other_offices(
    tx: &Transaction<'_>,
    register: ResourceBookings<'_>,
    base: &MeetingSeries<'_>,
    all: &[MeetingSeries<'_>],
    wanted: &mut [Wanted<'_>],
) {
    let office = tx.log().origin().first_key();
    if register.owner() != office {
        return;
    }

    // This office's own meetings may lack a claim on purpose, as when a user has released one.
    let mut own_times = BTreeSet::new();
    for series in all.iter().filter(|series| series.base == base.uid) {
        let event = series.event.as_ref().filter(|event| is_in(register.id, event));
        let times = event.and_then(|event| Times::of(event, tx.time()).ok());
        own_times.extend(times.iter().flat_map(Times::slots).map(Span::of));
    }
    own_times.extend(wanted.iter().flat_map(|series| series.times.slots()).map(Span::of));

    // Another office may have chosen the same room for itself.
    let is_claimed_by_another = |span: Span| {
        register.overlapping(span).into_iter().any(|(key, claimed)| {
            claimed == span
                && register.author(key) != office
                && !register.is_given_up(key)
                && register.book(key.book).uid.starts_with(base.uid)
        })
    };
    let is_missing = |slot: &Slot| {
        !own_times.contains(&Span::of(slot)) && !is_claimed_by_another(Span::of(slot))
    };

    let Some(wanted) = wanted.iter_mut().find(|series| series.uid == base.uid) else { return };
    let demand = Demand::Inherit(base.uid);
    for event in base.at_any_office.iter().filter(|event| is_in(register.id, event)) {
        if let Some(times) = wanted::times(tx.state(), register, base.uid, event, demand, tx.time())
        {
            wanted.times.add_from(times, is_missing);
        }
    }
}

/// The upcoming claims of other offices that have not chosen a room. Its owner releases them once the policy no longer names it.
fn leftover_claims(
    tx: &Transaction<'_>,
    register: ResourceBookings<'_>,
    series: &MeetingSeries<'_>,
) -> Vec<Key> {
    let office = tx.log().origin().first_key();
    let has_not_chosen =
        |author: &OfficeId| *author != office && !register.is_adopted(&series.base, author);
    let is_ahead = |key: &Key| register.span(*key).end > tx.time().div_euclid(1000);
    register.live(series.uid, has_not_chosen).filter(is_ahead).collect()
}
