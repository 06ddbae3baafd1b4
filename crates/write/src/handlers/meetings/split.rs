//! The command for "this and following": it ends a series before an occurrence, and continues it as a new event.
//!
//! For example, a user moves a weekly meeting to 10:00 from June 7 on. The series then ends in May, and its continuation has a new
//! UID, the later occurrences with the request's patch, and their bookings.
//!
//! Recurrence IDs are original starts, so they sort by time. `first_id` is that of the continuation's first occurrence.

use fasti_base::error::{CommandError, Condition, Object, invalid};
use fasti_base::ids::ResourceId;
use fasti_base::warning::Warning;
use fasti_booking::Key;
use fasti_calendar::{SplitError, ical};
use fasti_events::event::{self, FieldEdits, Flat};
use fasti_events::parsed::Event;
use fasti_events::place::{KNOWN_AS, NAME};
use fasti_events::privacy::Privacy;
use fasti_events::room_label::remove_room_labels;
use fasti_events::schedule_input;
use fasti_events::{overrides, responses, series_edit, time_fields};
use fasti_model::command::Split;
use fasti_model::{Conflict, EventView};
use fasti_policy::{self as policy, parts};
use fasti_query::views;
use fasti_replication::bodies::retention::Kept;
use fasti_state::calendars::working_copy::remove_derived;
use fasti_state::present::{Content, Outlet, Versions, present};
use fasti_state::rules::conflicts::{self, labels};
use fasti_state::rules::names::check_uid;
use fasti_state::rules::permissions::{self, ClaimChange};
use fasti_state::rules::{holds, meetings, privacy, staff};
use serde_json::Value;

use super::meeting_edits;
use crate::handlers::events;
use crate::handlers::rooms::claims;
use crate::interpret::{Change, EditTarget, Interpretation};
use crate::transaction::Transaction;

/// Room for the UID and for the fields that writing an event adds.
const ENTRY_OVERHEAD_BYTES: usize = 1024;

/// Returns the shortened series and its continuation.
pub fn split(tx: &mut Transaction<'_>, request: Split) -> Result<[EventView; 2], CommandError> {
    let Split { uid, recurrence_id, new_uid, mut patch, condition, dry_run } = request;
    let target = EditTarget::load(tx.state(), &uid);
    staff::check_target(tx.state(), tx.actor(), &uid)?;
    meetings::check_editable(tx.state(), tx.actor(), &uid)?;
    let original = target.existing(&condition)?.event.object().clone();
    check_splittable(tx, &target, &new_uid)?;

    // Divide the series.
    let (preceding, mut following) =
        fasti_calendar::split(&original, recurrence_id, &new_uid).map_err(refusal)?;
    let first_id = recurrence_id.to_string();
    detach(&mut following, &first_id);
    remove_derived(&mut patch);

    // A policy's meeting is split by an amendment of the policy.
    if parts::is_meeting(&uid)
        && let Some(series) =
            meeting_edits::split(tx, &uid, recurrence_id, &following, &patch, dry_run)?
    {
        return Ok(series);
    }

    // Build and check the continuation.
    check_conflicts(tx, &uid, &first_id)?;
    let fields = patched(tx, &following, patch)?;
    let unpatched = Event::new(following);
    let mut following = check_new(tx, &new_uid, &fields)?;
    schedule_input::check_rules(Some(unpatched.object()), &following)?;
    // If the patch changed a text, a formatted copy of the old text must go.
    ical::formatted::drop_outdated_twins(&original, &mut following);
    check_holds(tx, &uid, Event::new(following.clone()).calendar())?;
    let rooms = claims_from(tx, &uid, &first_id)?;
    if !rooms.is_empty() && privacy::effective(tx.state(), &new_uid, &fields) == Privacy::Secret {
        let problem = "a series with a room cannot be secret, because all offices see bookings";
        return Err(invalid("patch/privacy", problem));
    }
    if dry_run {
        return Ok([preview(uid, preceding)?, preview(new_uid, following)?]);
    }

    // Write both series, and then their bookings.
    replace(tx, &uid, preceding, &Condition::Always)?;
    for warning in replace(tx, &new_uid, following.clone(), &Condition::Absent)? {
        tx.warn(warning);
    }
    tx.continue_series(&uid, &new_uid);
    let following = Event::new(following);
    tx.note_removed_guests(&new_uid, &unpatched, &following);

    pass_bookings(tx, &uid, &new_uid, rooms)?;
    claims::follow_edit(tx, &new_uid, Some(&Event::new(original)), &following)?;

    let view = |uid: &str| views::event(tx.state(), tx.actor(), uid);
    Ok([view(&uid)?, view(&new_uid)?])
}

/// A resource that the series has booked from the split on.
struct LaterBooking {
    resource: ResourceId,
    /// The claims among those that other offices made.
    of_others: Vec<Key>,
}

/// The continuation's fields with the request's patch, and with the changes that follow from a move.
fn patched(
    tx: &mut Transaction<'_>,
    following: &Object,
    mut patch: Object,
) -> Result<Flat, CommandError> {
    remove_room_labels(&mut patch);
    events::resolve_calendar(tx, &mut patch)?;
    let fields = event::flatten(following)?;
    let mut edits = event::merge_patch(&fields, &patch)?;

    // A move takes the exceptions along, and resets the responses apart from the editor's and those that the patch sets.
    let editor = meetings::user(tx.log(), tx.actor());
    series_edit::follow_move(&fields, &mut edits);
    responses::reset(&fields, &mut edits, editor.as_ref(), true);
    Ok(event::edited(fields, &edits))
}

/// Writes one of the two series, but not its bookings: those of both change together afterward. Returns its warnings.
///
/// Both keep the defaults for personal data, and each user keeps their own.
fn replace(
    tx: &mut Transaction<'_>,
    uid: &str,
    mut event: Object,
    condition: &Condition,
) -> Result<Vec<Warning>, CommandError> {
    remove_derived(&mut event);
    let target = EditTarget::load(tx.state(), uid);
    let edits = event::replace(target.fields(), &event::flatten(&event)?);
    match tx.interpret(uid, Change::Fields(edits), condition)? {
        Interpretation::Edit(edit) => tx.commit(*edit).map(|(_, effect)| effect.warnings),
        Interpretation::Unchanged(_) | Interpretation::Outdated(_) => Ok(Vec::new()),
    }
}

/// Moves the later bookings to the continuation. Other offices' claims are released, and this office books in their place.
fn pass_bookings(
    tx: &mut Transaction<'_>,
    uid: &str,
    new_uid: &str,
    later: Vec<LaterBooking>,
) -> Result<(), CommandError> {
    let mut resources = claims::followed(tx, uid);
    for LaterBooking { resource, of_others } in later {
        claims::release_claims(tx, resource, uid, of_others)?;
        if !resources.contains(&resource) {
            resources.push(resource);
        }
    }
    claims::continue_series(tx, uid, new_uid, &resources)
}

/// An event that has not been written, as this office would see it.
fn preview(uid: String, event: Object) -> Result<EventView, CommandError> {
    let versions = Versions::new(&uid, String::new(), None, Content::Parsed(event));
    Ok(present(versions, Outlet::Office).ok_or(CommandError::UnknownEvent(uid))?.into_view())
}

pub(crate) fn check_splittable(
    tx: &Transaction<'_>,
    target: &EditTarget<'_>,
    new_uid: &str,
) -> Result<(), CommandError> {
    check_uid(new_uid)?;
    staff::check_target(tx.state(), tx.actor(), new_uid)?;
    if tx.event(new_uid).is_ok() || policy::id_of(new_uid).is_some() {
        return Err(invalid("uid", format!("{new_uid:?} is already in use or names a policy")));
    }

    let state = tx.state();
    let uid = target.uid();
    let fields = target.fields();
    let problem = if policy::is_policy(uid, fields) {
        "a policy cannot be split; publish a new policy that supersedes it"
    } else if tx.policy(uid).version_to_restore().is_some() {
        "an approved series cannot be split; create a new series and approve it as this one's successor"
    } else if !state.calendars.private().contains(uid)
        && privacy::effective(state, uid, fields) != Privacy::Public
    {
        "this series is private at another office, and only that office can split it"
    } else {
        return Ok(());
    };
    Err(CommandError::NotAllowed(problem.into()))
}

/// The continuation is a new event with the values that show, so it cannot keep a conflict about the occurrences that it takes.
fn check_conflicts(tx: &Transaction<'_>, uid: &str, first_id: &str) -> Result<(), CommandError> {
    let is_taken = |conflict: &Conflict| match conflict {
        Conflict::Split { .. } => true,
        Conflict::Time { id, .. } | Conflict::Dropped { id, .. } => {
            // An empty ID stands for the whole series.
            id.is_empty() || id.as_str() >= first_id
        }
        Conflict::Field { path, .. } => match overrides::recurrence_id(path) {
            Some(id) => id >= first_id,
            None => time_fields::is_of_series(path),
        },
        _ => false,
    };
    match conflicts::within(tx.state(), uid).into_iter().find(is_taken) {
        None => Ok(()),
        Some(conflict) => Err(CommandError::NotAllowed(format!(
            "this series has an open conflict in {:?}; resolve that before you split it",
            labels::of(&conflict)
        ))),
    }
}

/// Refuses to move occurrences out of a legal hold. Only its own calendar's hold covers a new series.
pub(crate) fn check_holds(
    tx: &Transaction<'_>,
    uid: &str,
    new_calendar: &str,
) -> Result<(), CommandError> {
    let mut rules = holds::rules(tx.state());
    rules.holds.remove(&Kept::Calendar(new_calendar.into()));
    match holds::on_event(tx.state(), &rules, uid).first() {
        None => Ok(()),
        Some(hold) => Err(CommandError::NotAllowed(format!(
            "event {uid:?} is under a legal hold ({}) that would not cover a new series in calendar {new_calendar:?}; edit single occurrences or the whole series instead",
            hold.reason
        ))),
    }
}

/// The new event, if it is valid, fits into an entry, and the actor may create it.
fn check_new(tx: &Transaction<'_>, uid: &str, fields: &Flat) -> Result<Object, CommandError> {
    let edits: FieldEdits = event::replace(&Flat::new(), fields);
    let size = postcard::to_vec(&edits).unwrap_or_default().len() + ENTRY_OVERHEAD_BYTES;
    tx.log().capacity().check_bytes(size)?;
    let event = EditTarget::load(tx.state(), uid).after(&edits)?;
    staff::check_result(tx.state(), tx.actor(), None, &event)?;
    Ok(event)
}

/// The resources that are booked from an occurrence on, with other offices' claims. Fails if this office may not release one.
fn claims_from(
    tx: &mut Transaction<'_>,
    uid: &str,
    first_id: &str,
) -> Result<Vec<LaterBooking>, CommandError> {
    tx.refresh_bookings();
    let bookings = tx.calendars().bookings();
    let mut rooms = Vec::new();
    for register in bookings.of_event(uid).filter_map(|id| bookings.register(&id)) {
        let mut claims = Vec::new();
        for key in register.live(uid, |_| true) {
            let slot = register.slot(key);
            if slot.occurrence.as_str() >= first_id && slot.end > tx.time().div_euclid(1000) {
                permissions::check_claim_change(
                    tx.state(),
                    &register.id,
                    key,
                    ClaimChange::Cancel,
                )?;
                claims.push(key);
            }
        }
        if !claims.is_empty() {
            claims::check_caught_up(tx, &register.id)?;
            claims.retain(|key| register.author(*key) != tx.log().origin().first_key());
            rooms.push(LaterBooking { resource: register.id, of_others: claims });
        }
    }
    Ok(rooms)
}

/// Removes the original's identity, and the preserved iCalendar lines of earlier occurrences.
fn detach(following: &mut Object, first_id: &str) {
    remove_derived(following);
    following.retain(|name, _| name != NAME && name != KNOWN_AS);
    if let Some(Value::Object(lines)) = following.get_mut(ical::KEPT) {
        // The lines of an occurrence are stored under its recurrence ID, which starts with a digit.
        lines.retain(|place, _| {
            !place.starts_with(|first: char| first.is_ascii_digit()) || place.as_str() >= first_id
        });
    }
}

pub(crate) fn refusal(error: SplitError) -> CommandError {
    let problem = match error {
        SplitError::NotTheSame(at) => format!(
            "splitting at {at} would change other occurrences; edit one occurrence or the whole series"
        ),
        other => other.to_string(),
    };
    invalid("recurrence_id", problem)
}
