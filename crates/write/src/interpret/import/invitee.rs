//! Reads an *invitee's copy*: a meeting in an attendee's or a room's synced calendar. It writes only its owner's responses.
//!
//! The exception is an external meeting, whose organizer's calendar is not *connected*, that is, synced with Fasti. The invitees'
//! copies are then the only source of its shared fields. The meeting has the field `EXTERNAL`, and `COPIES` records which
//! invitees still have a copy.
//!
//! An invitee can also edit their own copy, and only the organizer's changes should be shared. For example, Ann and Bob are
//! invited to an external meeting. If Ann deletes one occurrence, she declines it. If Bob's copy loses it too, it is canceled.

use std::collections::BTreeSet;

use fasti_base::error::{CommandError, Object};
use fasti_calendar::ical;
use fasti_events::event::{self, FieldEdits, Leaf};
use fasti_events::meeting::Meeting;
use fasti_events::origin::{COPIES, EXTERNAL, is_external_meeting};
use fasti_events::participant::Response;
use fasti_events::privacy::Privacy;
use fasti_events::responses::{Slot, is_response};
use fasti_events::status::Status;
use fasti_events::{address, overrides, time_fields, timing};
use fasti_model::{CopyOwner, ImportEdit};
use fasti_state::State;
use fasti_state::rules::history;
use serde_json::{Value, json};

use super::responses::{Responses, participant_of};
use crate::interpret::target::EditTarget;

/// Members that each attendee sets for themselves.
const PERSONAL: [&str; 5] = ["alerts", "color", "freeBusyStatus", "useDefaultAlerts", ical::KEPT];
/// Members that Exchange replaces or removes in a room's copy.
const HIDDEN_FROM_ROOMS: [&str; 3] = ["title", "description", Privacy::FIELD];

/// Returns the external meeting to create from an invitee's copy of an unknown event. `None` if the invitee declined it.
pub(super) fn external_meeting(mut copy: Object, address: &str) -> Option<Object> {
    if Responses::of(Some(&copy), address).series == Response::Declined {
        return None;
    }
    copy.insert(EXTERNAL.into(), json!(true));
    copy.insert(COPIES.into(), json!({ copy_id(address): true }));
    Some(copy)
}

/// Returns the edits from the copy of the invitee with this `address`: their responses, and the shared fields of an
/// external meeting.
pub(super) fn edits(
    state: State<'_>,
    target: &EditTarget<'_>,
    current: &Object,
    import: &ImportEdit,
    address: &str,
) -> Result<FieldEdits, CommandError> {
    // A response would change a policy's approved content.
    if target.current().is_some_and(|copy| copy.event.policy().is_some()) {
        return Ok(FieldEdits::new());
    }
    let mut edits = shared_edits(state, target, current, import, address)?;

    let fields = event::edited(target.fields().clone(), &edits);
    // A copy that is marked as canceled carries the organizer's decision, not a response.
    let is_called_off = import.event.as_ref().is_some_and(Status::has_cancellation)
        || Status::has_cancellation(&event::unflatten(&fields));
    if is_called_off {
        return Ok(edits);
    }

    let before = import.before.as_ref().map(|(copy, _)| Responses::of(Some(copy), address));
    let after = Responses::of(import.event.as_ref(), address);
    edits.extend(after.edits(before.as_ref(), &fields, address)?);
    if import.event.is_none() {
        // Deleting a series also declines the occurrences that have a response of their own.
        let fields = event::edited(fields, &edits);
        for (id, attendee) in Meeting::of(&event::unflatten(&fields)).undeclined(address) {
            edits.extend(Slot::new(Some(id), attendee.id()).set(&fields, Response::Declined));
        }
    }
    Ok(edits)
}

/// The edits of other fields than responses.
fn shared_edits(
    state: State<'_>,
    target: &EditTarget<'_>,
    current: &Object,
    import: &ImportEdit,
    address: &str,
) -> Result<FieldEdits, CommandError> {
    let uid = target.uid();
    let privacy = Privacy::of(current);

    if is_external_meeting(current) {
        // Only the office that holds a private meeting's details knows which copies it has.
        let lacks_details = privacy != Privacy::Public && !state.calendars.private().contains(uid);
        if lacks_details {
            return Ok(FieldEdits::new());
        }

        let mut edits = event::carried_over(target.fields(), &follow(current, import, address)?);
        if !edits.is_empty() {
            edits.insert(EXTERNAL.into(), Some(Leaf::Bool(true)));
        }
        return Ok(edits);
    }

    // Only an invitee's copy was private, and the organizer's has replaced it at another office. Keeping the private details
    // would make this edit hide the organizer's meeting again.
    if privacy == Privacy::Private
        && current.contains_key(COPIES)
        && let Some(shared) = history::fields_at(state, uid, |_| true)
        && Privacy::of_fields(&shared) == Privacy::Public
    {
        return Ok(event::replace(target.fields(), &shared));
    }
    Ok(FieldEdits::new())
}

/// The edits that make an external meeting follow a copy.
fn follow(
    current: &Object,
    import: &ImportEdit,
    address: &str,
) -> Result<FieldEdits, CommandError> {
    let others = other_copies(current, address);
    let copy = import.event.as_ref();
    let mut edits = match copy {
        // RFC 5546, section 2.1.5: a lower sequence number is obsolete.
        Some(copy) if sequence(copy).is_some_and(|number| Some(number) < sequence(current)) => {
            FieldEdits::new()
        }
        Some(copy) if !Status::has_cancellation(copy) => {
            shared_changes(current, import, copy, address, &others)?
        }
        // One invitee's deletion only declines the meeting while others still have it.
        None if !others.is_empty() => FieldEdits::new(),
        // The copy is canceled, or the last one was deleted.
        _ => FieldEdits::from([("status".into(), Some(Leaf::Text(Status::CANCELED.into())))]),
    };

    let exists = copy.is_some_and(|copy| !Status::has_cancellation(copy));
    edits.insert(format!("{COPIES}/{}", copy_id(address)), Some(Leaf::Bool(exists)));
    Ok(edits)
}

/// The changes in an invitee's copy that are taken to be the organizer's. `others` are the other connected copies.
fn shared_changes(
    current: &Object,
    import: &ImportEdit,
    copy: &Object,
    address: &str,
    others: &[Responses],
) -> Result<FieldEdits, CommandError> {
    let earlier = import.before.as_ref().map(|(before, _)| before);
    let earlier = earlier.filter(|before| !Status::has_cancellation(before));
    let before = earlier.cloned().unwrap_or_else(|| ical::as_read(current));
    let mut changed = ical::changed(&before, copy);
    changed.retain(|name| !PERSONAL.contains(name) && !name.starts_with("fasti:"));
    let mut edits = event::replace_members(&changed, &before, copy)?;
    edits.retain(|path, _| !is_response(path));

    if earlier.is_none() {
        // A copy may hide other attendees, and a room's copy the private flag.
        edits.retain(|path, leaf| {
            let may_be_hidden = participant_of(path).is_some() || path == Privacy::FIELD;
            leaf.is_some() || !may_be_hidden
        });
    }

    // The remaining rules distrust this copy, which needs another copy as a source.
    if others.is_empty() {
        return Ok(edits);
    }

    if matches!(import.owner, CopyOwner::Room(_)) {
        edits.retain(|path, _| {
            !HIDDEN_FROM_ROOMS.contains(&overrides::field_of(path).unwrap_or(path))
        });
    }

    // RFC 5546, section 2.1.4: an organizer's move raises the sequence number. Some apps raise it for local edits too,
    // which can hide the organizer's next move in this copy, so the rule needs another copy to fall back on.
    if earlier.is_some()
        && sequence(copy).is_some()
        && sequence(copy) == sequence(&before)
        && !timing::is_same_time(&before, copy, None)
    {
        edits.retain(|path, _| {
            !time_fields::is_of_series(path) && overrides::recurrence_id(path).is_none()
        });
    }

    // The organizer's cancellation of an occurrence raises the sequence number or reaches all copies.
    let is_revision = sequence(current).is_some() && sequence(copy) > sequence(current);
    if !is_revision {
        drop_declined_occurrences(&Responses::of(Some(copy), address), others, &mut edits);
    }
    Ok(edits)
}

/// Drops the edits of the occurrences that this invitee deleted while another still attends them.
fn drop_declined_occurrences(own: &Responses, others: &[Responses], edits: &mut FieldEdits) {
    let declined: BTreeSet<String> = edits
        .iter()
        .filter(|(path, leaf)| leaf.is_some() && overrides::field_of(path) == Some("excluded"))
        .filter_map(|(path, _)| overrides::recurrence_id(path))
        .filter(|id| own.declines(id) && !others.iter().all(|other| other.declines(id)))
        .map(str::to_owned)
        .collect();
    edits.retain(|path, _| overrides::recurrence_id(path).is_none_or(|id| !declined.contains(id)));
}

/// The responses of the other invitees whose copies are connected and still exist.
fn other_copies(current: &Object, own: &str) -> Vec<Responses> {
    let exists =
        |address: &str| current.get(COPIES).is_some_and(|copies| copies[copy_id(address)] == true);
    address::participants(current)
        .filter(|(address, _)| !address.eq_ignore_ascii_case(own) && exists(address))
        .map(|(address, _)| Responses::of(Some(current), &address))
        .collect()
}

/// The key of an invitee's copy in the meeting's `COPIES` field.
fn copy_id(address: &str) -> String {
    ical::participant_id(&format!("mailto:{address}"))
}

fn sequence(event: &Object) -> Option<u64> {
    event.get("sequence").and_then(Value::as_u64)
}
