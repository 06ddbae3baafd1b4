//! Commands that book a resource for an event, or cancel a booking.
//!
//! A booking either follows its event's time, or is for the slots that the request lists. A request that names a policy makes the
//! resource this office's choice for that policy's meeting.
//!
//! A floating event gets a time zone with its first booking.

use fasti_base::error::{CommandError, Condition, Object, invalid};
use fasti_base::ids::ResourceId;
use fasti_base::warning::{Warning, WarningKind};
use fasti_booking::Key;
use fasti_calendar::Zone;
use fasti_events::overrides::OVERRIDES;
use fasti_events::parsed::Event;
use fasti_events::privacy::Privacy;
use fasti_events::schedule::ZONE;
use fasti_model::BookRequest;
use fasti_policy::{self as policy, parts};
use fasti_state::rules::bookings::{self, Times, local_time};
use fasti_state::rules::collisions::office_of;
use fasti_state::rules::collisions::warnings::Written;
use fasti_state::rules::names::check_uid;
use fasti_state::rules::{self, meetings, policies, room_zones, staff};
use jiff::Timestamp;
use serde_json::json;

use super::events::{resolve_calendar, write, write_checked};
use super::rooms::reconcile::{Refused, Wanted, reconcile};
use super::rooms::{claims, meeting_rooms};
use crate::interpret::{Change, check_not_part};
use crate::transaction::Transaction;

/// What a cancellation has ended.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Canceled {
    /// All bookings that the request named.
    AsRequested,
    /// The bookings of another office's event that this office made, or whose resources it owns.
    OwnPart,
}

/// Writes the event if the request has one, and replaces its bookings of the resource.
pub fn book(tx: &mut Transaction<'_>, request: BookRequest) -> Result<ResourceId, CommandError> {
    let BookRequest { resource, uid, mut event, slots, zone } = request;
    if let Some(event) = &mut event {
        fasti_calendar::normalize(event);
    }
    tx.refresh_bookings();
    let resource = bookings::find(tx.calendars(), &resource)?;
    check_uid(&uid)?;
    claims::check_caught_up(tx, &resource)?;
    check_in_use(tx, resource)?;

    // A request without slots or an event may name a policy.
    let follows_event = slots.is_empty();
    let meeting = if follows_event && event.is_none() { find_meeting(tx, &uid) } else { None };
    staff::check_target(tx.state(), tx.actor(), meeting.as_ref().unwrap_or(&uid))?;
    if let Some(meeting) = meeting {
        book_meeting(tx, &meeting, resource)?;
        return Ok(resource);
    }
    check_not_part(tx.state(), &uid)?;
    meetings::check_editable(tx.state(), tx.actor(), &uid)?;
    check_not_secret(tx, &uid, event.as_ref())?;

    // Compute the times before anything is written, because they can be invalid.
    let mut zone_patch = Object::new();
    let times = if follows_event {
        if let Some(zone) = zone.or_else(|| default_zone(tx, resource, &uid, event.as_ref())) {
            zone_patch.insert(ZONE.to_owned(), json!(zone));
        }
        let mut followed = followed_version(tx, &uid, event.as_ref())?;
        followed.extend(zone_patch.clone());
        let followed = Event::new(followed);
        let mut times = Times::of(&followed, tx.time())?;
        let room = bookings::register(tx.calendars(), &resource)?;
        room_zones::check(tx.calendars(), room, &uid, &followed)?;
        let office = tx.log().origin().first_key();
        times.keep_ahead(&followed, room, &office, |other| other == uid);

        tx.screen_booking(&uid, &followed, resource)?;
        times
    } else {
        Times::explicit(slots)?
    };

    write_event(tx, &uid, event, zone_patch)?;
    reconcile(tx, resource, vec![Wanted { uid: &uid, times }], Refused::Retry)?;

    if follows_event && let Some(warning) = zone_warning(tx, resource, &uid) {
        tx.warn(warning);
    }
    tx.check_collisions(&uid, Written::Applied);
    Ok(resource)
}

/// All offices see a booking, and they must see nothing of a secret event. `replacement` is the request's version of it.
fn check_not_secret(
    tx: &Transaction<'_>,
    uid: &str,
    replacement: Option<&Object>,
) -> Result<(), CommandError> {
    let is_secret = match replacement {
        Some(event) => {
            let fields = fasti_events::event::flatten(event)?;
            rules::privacy::effective(tx.state(), uid, &fields) == Privacy::Secret
        }
        None => tx.calendars().private().is_secret(uid),
    };
    if !is_secret {
        return Ok(());
    }
    let problem = "a confidential event cannot book a room, because all offices see bookings; make it private instead";
    Err(invalid(Privacy::FIELD, problem))
}

/// A retired resource has no waiting list, so a confirmation would not help.
fn check_in_use(tx: &Transaction<'_>, resource: ResourceId) -> Result<(), CommandError> {
    let register = bookings::register(tx.calendars(), &resource)?;
    if !register.is_retired() {
        return Ok(());
    }
    let name = &register.description().name;
    Err(invalid("resource", format!("{name} is retired, and grants no more bookings")))
}

/// Chooses a resource for a policy's meeting. The UIDs of the meeting's series begin with `base`.
fn book_meeting(
    tx: &mut Transaction<'_>,
    base: &str,
    resource: ResourceId,
) -> Result<(), CommandError> {
    tx.require_trial()?;
    meeting_rooms::choose(tx, base, resource)?;
    if let Some(series) = rules::meeting_rooms::series(tx.calendars(), base).first() {
        let policy = rules::effective::source(tx.calendars(), series);
        tx.check_collisions(&policy, Written::Applied);
    }
    Ok(())
}

/// The version whose times are booked: the approved one, or else the request's, or else the stored one.
fn followed_version(
    tx: &Transaction<'_>,
    uid: &str,
    replacement: Option<&Object>,
) -> Result<Object, CommandError> {
    match tx.policy(uid).version_to_restore().or(replacement) {
        Some(version) => Ok(version.clone()),
        None => Ok(tx.event(uid)?.event.into_object()),
    }
}

/// Writes the request's event. A floating event also records its booking's zone, so that all offices compute the same times.
fn write_event(
    tx: &mut Transaction<'_>,
    uid: &str,
    replacement: Option<Object>,
    zone_patch: Object,
) -> Result<(), CommandError> {
    if let Some(mut event) = replacement {
        if room_zones::has_floating_time(&Event::new(event.clone())) {
            event.extend(zone_patch);
        }
        resolve_calendar(tx, &mut event)?;
        for warning in write_checked(tx, uid, Change::Replace(event), &Condition::Always)?.warnings
        {
            tx.warn(warning);
        }
    } else if room_zones::has_floating_time(&tx.event(uid)?.event) && !zone_patch.is_empty() {
        write(tx, uid, Change::Patch(zone_patch), &Condition::Always)?;
    }
    Ok(())
}

/// The zone of a request that names none: that of the event's first booking, or else the room's.
fn default_zone(
    tx: &Transaction<'_>,
    resource: ResourceId,
    uid: &str,
    replacement: Option<&Object>,
) -> Option<String> {
    let calendars = tx.calendars();
    let stored = tx.event(uid).ok().map(|copy| copy.event);
    let replacement = replacement.cloned().map(Event::new);
    let recorded =
        replacement.iter().chain(&stored).find_map(|event| event.schedule().booking_zone());
    if let Some(zone) = recorded {
        return Some(zone.to_owned());
    }

    let event = replacement.as_ref().or(stored.as_ref())?;
    if room_zones::keeps_legacy_utc_booking(calendars, uid, stored.as_ref(), event) {
        return None;
    }
    room_zones::of_room(calendars, calendars.bookings().register(&resource)?).map(str::to_owned)
}

/// Bookings follow the effective version, so an approved event has its room's zone only after the next approval.
fn zone_warning(tx: &Transaction<'_>, resource: ResourceId, uid: &str) -> Option<Warning> {
    let event = rules::effective::scheduled(tx.state(), uid)?;
    let room = tx.calendars().bookings().register(&resource)?;
    room_zones::warning(tx.calendars(), room, &event, tx.time())
}

/// Releases one resource. Without one, releases all and cancels the event, unless that is another office's.
pub fn cancel(
    tx: &mut Transaction<'_>,
    uid: &str,
    resource: Option<&str>,
) -> Result<Canceled, CommandError> {
    tx.refresh_bookings();
    let only = resource.map(|name| bookings::find(tx.calendars(), name)).transpose()?;
    let meeting = find_meeting(tx, uid);
    staff::check_target(tx.state(), tx.actor(), meeting.as_deref().unwrap_or(uid))?;
    if let Some(meeting) = meeting {
        if meeting_rooms::abandon(tx, &meeting, only)? {
            return Ok(Canceled::AsRequested);
        }
        // Earlier releases booked a policy's whole period under its own UID. Such a booking is released like any other.
        let has_period_booking =
            !parts::is_part(uid) && tx.calendars().bookings().of_event(uid).next().is_some();
        if !has_period_booking {
            return Err(CommandError::NotAllowed(
                "this office has no such booking of its own for the policy's meeting; edit the policy to change the room that it names".into(),
            ));
        }
    }

    check_not_part(tx.state(), uid)?;
    if resource.is_none() {
        meetings::check_editable(tx.state(), tx.actor(), uid)?;
    }

    let booked: Vec<ResourceId> = tx.calendars().bookings().of_event(uid).collect();
    if let Some(resource) = only {
        check_release(tx, uid, &[resource])?;
        claims::release(tx, uid, &[resource])?;
        return Ok(Canceled::AsRequested);
    }
    if office_of(tx.state(), uid) != tx.log().origin() {
        release_own_part(tx, uid, &booked)?;
        return Ok(Canceled::OwnPart);
    }

    // A command cannot take back an entry, so all checks come first.
    check_release(tx, uid, &booked)?;
    let has_event = match tx.interpret(uid, Change::Cancel, &Condition::Always) {
        Ok(_) => true,
        // Bookings can outlive their event.
        Err(CommandError::UnknownEvent(_)) if !booked.is_empty() => false,
        Err(error) => return Err(error),
    };

    claims::release(tx, uid, &booked)?;
    if has_event {
        write(tx, uid, Change::Cancel, &Condition::Always)?;
    }
    Ok(Canceled::AsRequested)
}

/// Releases what this office may of another office's event, as when a room's owner takes it back.
fn release_own_part(
    tx: &mut Transaction<'_>,
    uid: &str,
    booked: &[ResourceId],
) -> Result<(), CommandError> {
    let rights = release_rights(tx, uid, booked);
    if rights.contains(&false) && !rights.contains(&true) {
        return Err(not_releasable());
    }

    claims::release(tx, uid, booked)?;
    let office = tx.log().current_name(&office_of(tx.state(), uid).first_key());
    tx.warn(Warning::new(WarningKind::Remainder, format!(
        "the event was not canceled, because it belongs to {office}; to cancel it for all offices, cancel the event itself"
    )));
    Ok(())
}

/// Fails unless this office may release all of an event's claims on these resources.
fn check_release(
    tx: &Transaction<'_>,
    uid: &str,
    resources: &[ResourceId],
) -> Result<(), CommandError> {
    if release_rights(tx, uid, resources).contains(&false) { Err(not_releasable()) } else { Ok(()) }
}

/// For each of an event's claims on these resources, whether this office may release it.
fn release_rights(tx: &Transaction<'_>, uid: &str, resources: &[ResourceId]) -> Vec<bool> {
    let office = tx.log().origin().first_key();
    let mut rights = Vec::new();
    for register in resources.iter().filter_map(|id| tx.calendars().bookings().register(id)) {
        let may_release = |key| register.owner() == office || register.author(key) == office;
        rights.extend(register.live(uid, |_| true).map(may_release));
    }
    rights
}

fn not_releasable() -> CommandError {
    let problem = "only the office that booked it or the resource's owner can release this booking";
    CommandError::NotAllowed(problem.into())
}

/// Releases a conflict's displaced claims, or moves its occurrence to the chosen time. Returns the event's UID.
pub(super) fn resolve_displaced(
    tx: &mut Transaction<'_>,
    resource: ResourceId,
    key: Key,
    choice: &str,
) -> Result<String, CommandError> {
    let register = bookings::register(tx.calendars(), &resource)?;
    let uid = register.book(key.book).uid.clone();
    if choice == "cancel" {
        let displaced = rules::conflicts::displaced_claims(register, key, tx.time());
        let is_canceled =
            |claim: &Key| displaced.iter().any(|whole| register.is_part_of(*claim, *whole));
        let keys = register.live(&uid, |_| true).filter(is_canceled).collect();
        claims::release_claims(tx, resource, &uid, keys)?;
        return Ok(uid);
    }

    let zone = tx.event(&uid)?.event.schedule().zone().unwrap_or_else(Zone::utc);
    let start: Timestamp = choice
        .parse()
        .map_err(|_| invalid("keep", "expected a timestamp such as 2024-04-01T09:00:00Z"))?;

    // The claim of a series names its occurrence, and only that moves.
    let mut patch =
        Object::from_iter([("start".to_owned(), json!(local_time(zone.to_local(start))))]);
    let occurrence = &register.slot(key).occurrence;
    if !occurrence.is_empty() {
        patch = Object::from_iter([(OVERRIDES.to_owned(), json!({ occurrence: patch }))]);
    }

    // The user was shown no conflict about the event's time, so this edit must leave any such conflict open.
    tx.set_from_copy();
    write(tx, &uid, Change::Patch(patch), &Condition::Always)?;
    // A series' bookings would otherwise follow only after a pause, and leave the conflict open until then.
    claims::follow(tx, &uid)?;
    Ok(uid)
}

/// The policy's meeting that a request names. A draft's ID is unknown to a user who cannot see it.
fn find_meeting(tx: &Transaction<'_>, name: &str) -> Option<String> {
    let is_hidden = policies::hides_draft(tx.state(), tx.actor(), &policy::uid(name));
    if is_hidden { None } else { rules::meeting_rooms::find(tx.state(), name) }
}
