//! Decides when an event's bookings are updated. `rules::wanted` derives the times, and `reconcile` claims them.
//!
//! - Each resource has an owning office. Another office's booking is only a request until the owner *grants* it.
//! - An event invites a resource by listing it among its participants.
//! - A booking follows the event's effective version, which has no changes that await approval. An event has a version to restore
//!   if its edits need an approval to take effect.
//!
//! Commands call [`follow_edit`] after they write an event. The node calls [`follow`] for the bookings that are still behind their
//! event, as after another office's edit, and [`grant_requests`] for its own resources.
//!
//! For example, Boston's weekly meeting invites Room 1, which Denver owns. Boston's [`follow_edit`] requests its occurrences, and
//! Denver's [`grant_requests`] grants them. If Boston then moves the series, its [`follow`] claims the new times and releases the old.
//!
//! Each update has two steps. [`times`] derives the wanted times for a [`Demand`], which is the occasion, such as a new invitation.
//! [`reconcile()`] then writes the entries that make this office's claims match. A release can have a flag:
//!
//! - [`Flag::Unused`]: the event no longer uses those times. They are booked again if it returns to them.
//! - [`Flag::Abandon`]: the resource is no longer wanted, so the booking stops following.

use fasti_base::error::{CommandError, Condition, Object, invalid};
use fasti_base::ids::{EntryHash, ResourceId};
use fasti_booking::{Flag, Key, Span};
use fasti_calendar::Kind;
use fasti_events::origin::is_external_meeting;
use fasti_events::parsed::Event;
use fasti_events::schedule::ZONE;
use fasti_policy::parts;
use fasti_replication::bodies::resource::{Grant, Reservation};
use fasti_state::State;
use fasti_state::rules::conflicts::moved;
use fasti_state::rules::invited::{INVITED_MAX, Invited};
use fasti_state::rules::permissions::{ClaimChange, check_claim_change};
use fasti_state::rules::record::PolicyRecord;
use fasti_state::rules::wanted::{self, Demand};
use fasti_state::rules::{bookings, effective, history, room_zones};

use super::reconcile::{self, Refused, reconcile, times};
use super::{continuations, extensions, meeting_rooms};
use crate::interpret::{Change, Interpretation};
use crate::transaction::Transaction;

/// Whether other offices wait for this one to grant their requests.
pub fn has_requests(state: State<'_>) -> bool {
    let bookings = state.calendars.bookings();
    bookings.is_asked()
        && state.log.may_write()
        && bookings.next_grant(&state.log.origin().first_key()).is_some()
}

/// Grants all requests. Their order in this office's log decides which are held.
pub fn grant_requests(tx: &mut Transaction<'_>) {
    let office = tx.log().origin().first_key();
    let mut previous = None;
    // A repeated grant would mean that the last one had no effect.
    while let Some(next) = tx.calendars().bookings().next_grant(&office)
        && previous.as_ref() != Some(&next)
    {
        let (resource, requests) = previous.insert(next).clone();
        if let Err(error) = grant(tx, resource, requests) {
            return tx.alarm(format!("a grant was not written: {error}; please report this"));
        }
    }
}

/// Grants some requests, after the claims of the earlier bookings whose time they ask for.
fn grant(
    tx: &mut Transaction<'_>,
    resource: ResourceId,
    requests: Vec<EntryHash>,
) -> Result<(), CommandError> {
    for request in &requests {
        let register = bookings::register(tx.calendars(), &resource)?;
        let Some(book) = register.book_in(tx.log().graph(), request) else { continue };
        let uid = register.book(book).uid.clone();
        let wanted = register.keys(book).filter(|key| !register.is_given_up(*key));
        let times: Vec<Span> = wanted.map(|key| register.span(key)).collect();
        extensions::claim_before(tx, resource, &uid, &times, |_| false)?;
    }
    tx.append(Reservation::Grant(Grant { resource, requests })).map(drop)
}

/// Moves this office's bookings to an event's current times, unless a user must decide.
pub fn follow(tx: &mut Transaction<'_>, uid: &str) -> Result<(), CommandError> {
    tx.mark_followed(uid);
    if tx.is_catching_up() {
        // All bookings are checked once the node has caught up.
        return Ok(());
    }
    // A part is an event that is derived from a policy, such as its meeting.
    if parts::is_part(uid) {
        return meeting_rooms::follow(tx, uid);
    }

    release_late_extensions(tx, uid)?;
    let resources = followed(tx, uid);
    if resources.is_empty() {
        return Ok(());
    }

    let event = match effective::scheduled(tx.state(), uid) {
        // The organizer's copy may overrule an invitee's cancellation, so the bookings free their time and keep following.
        Some(event) if !event.is_canceled() || is_external_meeting(event.object()) => event,
        // The edits of a removed office may be accepted again, so its event keeps its bookings.
        None if !history::was_erased(tx.state(), uid) => return Ok(()),
        _ => return release(tx, uid, &resources),
    };

    for resource in resources {
        // An approval since the booking may have taken the resource out of some occurrences.
        let register = bookings::register(tx.calendars(), &resource)?;
        if let Some(old) = wanted::approved_when_booked(tx.state(), register, uid)
            && old.ids().contains(&resource)
        {
            let new = Invited::of(tx.calendars(), uid, &event);
            uninvite(tx, resource, uid, &old, &new)?;
        }

        move_claims(tx, resource, uid, &event)?;
        accept_move(tx, resource, uid)?;
    }
    Ok(())
}

/// Moves the claims on one resource to an event's times. A series that continues it gets the times that it gives up.
fn move_claims(
    tx: &mut Transaction<'_>,
    resource: ResourceId,
    uid: &str,
    event: &Event,
) -> Result<(), CommandError> {
    let Some(own) = times(tx, resource, uid, event, Demand::Follow) else { return Ok(()) };
    let register = bookings::register(tx.calendars(), &resource)?;
    let waiting = continuations::waiting(tx, register, event, &own);

    let mut wanted = vec![own];
    for (next_uid, next) in &waiting {
        wanted.extend(times(tx, resource, next_uid, next, Demand::Follow));
    }
    reconcile(tx, resource, wanted, Refused::Leave)
}

/// Releases the claims that an owner made for this office before it learned that the booking was canceled.
fn release_late_extensions(tx: &mut Transaction<'_>, uid: &str) -> Result<(), CommandError> {
    let office = tx.log().origin().first_key();
    for resource in tx.calendars().bookings().of_event(uid) {
        let Some(register) = tx.calendars().bookings().register(&resource) else { continue };
        if !register.follows(uid, &office) {
            let keys: Vec<Key> = register.live(uid, |author| *author == office).collect();
            reconcile::release(tx, resource, uid, &keys, None)?;
        }
    }
    Ok(())
}

/// Ends the conflict that arises below level 6 when an office moves an event whose booking it may not release.
///
/// Any later entry of this office's booking ends it. If the move kept the times, none was written, so this writes an empty one.
fn accept_move(
    tx: &mut Transaction<'_>,
    resource: ResourceId,
    uid: &str,
) -> Result<(), CommandError> {
    let register = bookings::register(tx.calendars(), &resource)?;
    let office = tx.log().origin().first_key();
    if moved::by_third_party(tx.state(), register, uid, &office).is_some() {
        reconcile::release(tx, resource, uid, &[], Some(Flag::Unused))?;
    }
    Ok(())
}

/// Updates the bookings after a local edit from any input.
pub(crate) fn follow_edit(
    tx: &mut Transaction<'_>,
    uid: &str,
    before: Option<&Event>,
    after: &Event,
) -> Result<(), CommandError> {
    // Bookings follow the approved version, which an edit does not change.
    if tx.policy(uid).version_to_restore().is_some() {
        return Ok(());
    }
    follow_change(tx, uid, before, after)
}

/// Updates the bookings after this office changed the effective version. Only the change that cancels releases them.
pub(crate) fn follow_change(
    tx: &mut Transaction<'_>,
    uid: &str,
    before: Option<&Event>,
    after: &Event,
) -> Result<(), CommandError> {
    tx.refresh_bookings();
    let booked: Vec<ResourceId> = tx.calendars().bookings().of_event(uid).collect();
    if after.is_canceled() {
        let was_canceled = before.is_some_and(Event::is_canceled);
        return if was_canceled { Ok(()) } else { release(tx, uid, &booked) };
    }

    // Release the resources that are no longer invited.
    let old = wanted::invited_unless_canceled(tx.state(), uid, before);
    let new = wanted::invited_unless_canceled(tx.state(), uid, Some(after));
    for resource in old.ids() {
        uninvite(tx, resource, uid, &old, &new)?;
    }

    // Move the other bookings. A series is expensive to rebook, so it waits until the edits stop.
    if !booked.is_empty() && !after.schedule().has_rules() {
        follow(tx, uid)?;
    }

    // Book the invited resources. A task books none.
    if after.kind() != Kind::Event {
        return Ok(());
    }
    for resource in new.ids() {
        if check_caught_up(tx, &resource).is_ok()
            && let Some(event) = effective::scheduled(tx.state(), uid)
        {
            let wanted = times(tx, resource, uid, &event, Demand::Invitation { before });
            reconcile(tx, resource, Vec::from_iter(wanted), Refused::Retry)?;
        }
    }
    Ok(())
}

/// Passes the bookings of a split series' later occurrences to its continuation.
pub(crate) fn continue_series(
    tx: &mut Transaction<'_>,
    first_uid: &str,
    next_uid: &str,
    resources: &[ResourceId],
) -> Result<(), CommandError> {
    let first = tx.event(first_uid)?.event;
    // A synced calendar's copy lacks the zone, and so does a continuation that was made from it.
    if !resources.is_empty()
        && let Some(zone) = first.schedule().booking_zone()
    {
        record_zone(tx, next_uid, zone)?;
    }

    let next = tx.event(next_uid)?.event;
    let invited_by_first = Invited::of(tx.calendars(), first_uid, &first).ids();
    let invited_by_next = Invited::of(tx.calendars(), first_uid, &next).ids();

    // One call books both series, so that the later times are never free in between.
    for &resource in resources {
        let mut wanted = Vec::from_iter(times(tx, resource, first_uid, &first, Demand::Follow));
        let is_uninvited =
            invited_by_first.contains(&resource) && !invited_by_next.contains(&resource);
        if !is_uninvited {
            wanted.extend(times(tx, resource, next_uid, &next, Demand::Inherit(first_uid)));
        }
        reconcile(tx, resource, wanted, Refused::Retry)?;
    }
    Ok(())
}

/// The resources whose bookings this office moves with an event.
pub(crate) fn followed(tx: &Transaction<'_>, uid: &str) -> Vec<ResourceId> {
    let bookings = tx.calendars().bookings();
    let registers = bookings.of_event(uid).filter_map(|id| bookings.register(&id));
    let followed = registers.filter(|register| wanted::follows(tx.state(), *register, uid));
    followed.map(|register| register.id).collect()
}

/// Books a resource for an event's effective version, unless that is canceled or over.
pub(crate) fn request(
    tx: &mut Transaction<'_>,
    resource: ResourceId,
    uid: &str,
) -> Result<(), CommandError> {
    let calendars = tx.calendars();
    let Some(mut event) = effective::scheduled(tx.state(), uid) else { return Ok(()) };
    let room = bookings::register(calendars, &resource)?;
    let zone = room_zones::of_room(calendars, room).map(str::to_owned);

    let upcoming = |tx: &Transaction<'_>, event: &Event| {
        times(tx, resource, uid, event, Demand::Request)
            .filter(|wanted| !wanted.times.is_over(tx.time()))
    };

    // An all-day or floating event needs a zone to have definite times. It gets one only if there is a time to book.
    if let Some(zone) = zone
        && room_zones::has_floating_time(&event)
        && upcoming(tx, &room_zones::in_zone(&event, &zone)).is_some()
        && record_zone(tx, uid, &zone)?
    {
        event = room_zones::in_zone(&event, &zone);
    }

    let wanted = upcoming(tx, &event);
    reconcile(tx, resource, Vec::from_iter(wanted), Refused::Retry)
}

/// Gives an all-day or floating event the zone of its first booking, if no edit of its own brings it. Returns whether it did.
fn record_zone(tx: &mut Transaction<'_>, uid: &str, zone: &str) -> Result<bool, CommandError> {
    let event = tx.event(uid)?.event;
    let lacks_zone =
        room_zones::has_floating_time(&event) && event.schedule().booking_zone().is_none();
    if !lacks_zone
        || room_zones::keeps_legacy_utc_booking(tx.calendars(), uid, Some(&event), &event)
    {
        return Ok(false);
    }
    // The edit would only become a pending change.
    if tx.policy(uid).version_to_restore().is_some() {
        return Ok(false);
    }

    let patch = Object::from_iter([(ZONE.into(), zone.into())]);
    match tx.interpret(uid, Change::Patch(patch), &Condition::Always) {
        Ok(Interpretation::Edit(edit)) => tx.commit(*edit).map(|_| true),
        // An event that this office may not edit still gets its room. `fasti doctor` lists it.
        _ => Ok(false),
    }
}

/// Releases the claims of the occurrences that no longer invite a resource.
fn uninvite(
    tx: &mut Transaction<'_>,
    resource: ResourceId,
    uid: &str,
    old: &Invited,
    new: &Invited,
) -> Result<(), CommandError> {
    if !new.ids().contains(&resource) {
        return release(tx, uid, &[resource]);
    }
    let keys = wanted::uninvited(bookings::register(tx.calendars(), &resource)?, uid, old, new);
    release_claims(tx, resource, uid, keys)
}

/// Releases an event's claims that this office made, and all claims on resources that it owns.
pub(crate) fn release(
    tx: &mut Transaction<'_>,
    uid: &str,
    resources: &[ResourceId],
) -> Result<(), CommandError> {
    let office = tx.log().origin().first_key();
    for resource in resources {
        // A resource whose definition is rejected has no claims.
        let Some(register) = tx.calendars().bookings().register(resource) else { continue };
        let is_owner = register.owner() == office;
        let keys: Vec<Key> = register.live(uid, |author| is_owner || *author == office).collect();
        // A booking without claims can still follow its event, which the flag ends.
        if !keys.is_empty() || register.follows(uid, &office) {
            reconcile::release(tx, *resource, uid, &keys, Some(Flag::Abandon))?;
        }
    }
    Ok(())
}

/// Cancels those of these claims that this office may cancel. Their occurrences stay unbooked.
pub(crate) fn release_claims(
    tx: &mut Transaction<'_>,
    resource: ResourceId,
    uid: &str,
    mut keys: Vec<Key>,
) -> Result<(), CommandError> {
    keys.retain(|key| check_claim_change(tx.state(), &resource, *key, ClaimChange::Cancel).is_ok());
    reconcile::release(tx, resource, uid, &keys, None)
}

/// Refuses an app's change of resources that this office cannot carry out, because an app cannot show a warning.
pub(crate) fn check_invitations(
    tx: &mut Transaction<'_>,
    uid: &str,
    before: Option<&Event>,
    after: &Event,
) -> Result<(), CommandError> {
    tx.refresh_bookings();
    let state = tx.state();
    let old = wanted::invited_unless_canceled(state, uid, before);
    let new = Invited::of(state.calendars, uid, after);
    if new.is_truncated() && !old.is_truncated() {
        return Err(invalid(
            "participants",
            format!("an event can invite at most {INVITED_MAX} resources"),
        ));
    }

    // An edit of an approved event changes no booking yet.
    if PolicyRecord::now(state, uid).version_to_restore().is_some() {
        return Ok(());
    }

    new.ids().iter().try_for_each(|resource| check_caught_up(tx, resource))?;
    // This office must be allowed to cancel each claim that the edit uninvites.
    for resource in old.ids() {
        for key in
            wanted::uninvited(bookings::register(state.calendars, &resource)?, uid, &old, &new)
        {
            check_claim_change(state, &resource, key, ClaimChange::Cancel)?;
        }
    }
    Ok(())
}

/// Refuses a restored owner's booking until it has caught up. It is settled at once, so the owner must know all its earlier grants.
pub(crate) fn check_caught_up(
    tx: &Transaction<'_>,
    resource: &ResourceId,
) -> Result<(), CommandError> {
    if tx.is_catching_up()
        && bookings::register(tx.calendars(), resource)?.owner() == tx.log().origin().first_key()
    {
        return Err(CommandError::CatchingUp);
    }
    Ok(())
}
