//! Books the rooms of a policy's meetings. The owner books the policy's room, and each office books its own choice.
//!
//! Amendments can divide a meeting into several series, each an event with its own claims on the room. Their UIDs begin with one
//! base UID, under which an office's choice is recorded.
//!
//! For example, a policy names the Board Room, which Boston owns, so Boston books it. Denver chooses its own Room 2 for the same
//! meeting. An entry with [`Flag::Adopt`] records that choice, and one with [`Flag::Abandon`] ends it. Neither has claims.

use std::collections::BTreeSet;

use fasti_base::error::{CommandError, invalid};
use fasti_base::ids::{OfficeId, ResourceId};
use fasti_booking::{Flag, Key, ResourceBookings};
use fasti_events::parsed::Event;
use fasti_policy::parts;
use fasti_state::rules::bookings::{self, Times};
use fasti_state::rules::effective;
use fasti_state::rules::meeting_rooms::{base_uid, chosen, series, succession};
use fasti_state::rules::wanted::Demand;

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
}

impl MeetingSeries<'_> {
    /// Whether it takes place, and its policy names this room.
    fn names(&self, room: ResourceId) -> bool {
        self.event
            .as_ref()
            .is_some_and(|event| !event.is_canceled() && parts::room(event.object()) == Some(room))
    }
}

/// Updates all rooms of a meeting. `uid` is its base or a series. `requested` is a room that a user has just asked for.
fn update(
    tx: &mut Transaction<'_>,
    uid: &str,
    requested: Option<ResourceId>,
) -> Result<(), CommandError> {
    let office = tx.log().origin().first_key();
    let own_base = base_uid(uid);
    let uids = related_series(tx, uid, &own_base);
    let all = Vec::from_iter(uids.iter().map(|uid| MeetingSeries {
        uid,
        base: base_uid(uid),
        event: tx.event(uid).ok().map(|copy| copy.event),
    }));

    // Check each room that this office has chosen, that is booked, or that the policy names.
    let mut resources = BTreeSet::new();
    for series in &all {
        resources.extend(chosen(tx.state(), &series.base, &office));
        resources.extend(tx.calendars().bookings().of_event(series.uid));
        resources.extend(series.event.as_ref().and_then(|event| parts::room(event.object())));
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
    if let Some(first) = uids.first() {
        let bases = succession(tx.state(), &effective::source(tx.calendars(), first));
        uids.extend(bases.iter().flat_map(|base| series(tx.calendars(), base)));
    }
    uids.insert(uid.to_owned());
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
    let Some(event) = &series.event else { return Some(Wanted { uid, times: Times::none() }) };
    let office = tx.log().origin().first_key();
    let is_named = series.names(register.id);

    // A former owner goes on booking, so that only one office extends a series.
    let last_booker = register.live(uid, |_| true).last().map(|key| register.author(key));
    let has_booker = last_booker.is_some_and(|booker| tx.log().roster().has_member(&booker));
    let has_claims = register.live(uid, |author| *author == office).next().is_some();
    let takes_over = register.owner() == office && !has_booker;
    let is_booker = has_claims || takes_over;

    let books_named_room = is_named && is_booker;
    let books_own_choice =
        register.is_adopted(&series.base, &office) && !tx.calendars().projection().is_hidden(uid);
    if !books_named_room && !books_own_choice {
        return Some(Wanted { uid, times: Times::none_after(tx.time()) });
    }

    let is_first_booking = is_named && last_booker.is_none();
    let demand =
        if is_requested || is_first_booking { Demand::Request } else { Demand::Inherit(uid) };
    reconcile::times(tx, register.id, uid, event, demand)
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
