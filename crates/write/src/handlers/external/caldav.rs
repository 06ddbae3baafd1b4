//! Commands for CalDAV's PUT, DELETE, COPY and MOVE, which name events by calendar and resource name.
//!
//! Their preconditions (RFC 4791, section 5.3.2.1) are checked here, in the transaction of the write.
//!
//! A `place` is such a calendar and resource name. The *client UID* is the UID in the app's iCalendar data. It is also the
//! event's UID in Fasti, unless an event in another calendar already has that UID.

mod inherited;
mod places;
mod preconditions;
mod scheduling;

use fasti_base::error::{CollectionError, CommandError, Condition, Object, Written, invalid};
use fasti_calendar::ical;
use fasti_events::calendar_object::CalendarObject;
use fasti_events::place::Place;
use fasti_events::time_fields::RULES;
use fasti_model::EventView;
use fasti_model::command::{DeleteObject, MoveObject, PutObject, Save};
use fasti_policy::parts;
use fasti_state::calendars::recent::Half;
use fasti_state::rules::meetings::{self, Role};
use fasti_state::rules::policies;

use self::places::{calendar, client_uid, find, occupant, unused_uid};
use self::preconditions::{
    check_component, check_schedule_tag, precondition_failed, uid_conflict, with_item_etag,
};
use self::scheduling::Upload;
use super::attachments;
use crate::handlers::meetings::{app_splits, meeting_edits};
use crate::handlers::rooms::booker_note::BookerNote;
use crate::handlers::rooms::claims;
use crate::handlers::{ended_conflicts, events};
use crate::interpret::{Change, EditImpact, Interpretation};
use crate::transaction::Transaction;

/// Creates or replaces the event at a place. `mails_invitations` says whether a subscription of this node invites attendees by mail.
pub fn put(
    tx: &mut Transaction<'_>,
    request: PutObject,
    mails_invitations: bool,
) -> Result<Written, CommandError> {
    let place = request.place.clone();
    store(tx, request, mails_invitations).inspect_err(|error| list_again(tx, &place, error))
}

/// Handles a calendar app's `DELETE` of an object.
pub fn delete(tx: &mut Transaction<'_>, request: DeleteObject) -> Result<Written, CommandError> {
    let place = request.place.clone();
    remove(tx, request).inspect_err(|error| list_again(tx, &place, error))
}

/// Moves or copies an event. The result is `created` unless it replaced another event.
pub fn relocate(tx: &mut Transaction<'_>, request: MoveObject) -> Result<Written, CommandError> {
    let MoveObject { from, to, is_copy, overwrite, condition, schedule_tag } = request;

    // Check the source.
    let source = find(tx, &from);
    check_schedule_tag(tx, schedule_tag.as_deref(), source.as_ref())?;
    let source = source.ok_or_else(|| CommandError::UnknownEvent(from.name.clone()))?;
    if from == to {
        return Err(CollectionError::SameAddress.into());
    }
    if !condition.holds(Some(&source.etag)) {
        return Err(precondition_failed(tx, Some(&source)));
    }
    if is_copy && parts::is_part(&source.uid) {
        return Err(CommandError::NotAllowed(
            "a policy sets this event, so it cannot be copied".into(),
        ));
    }

    // Check the destination. Its calendar may have the client UID only at a place that this request replaces or vacates.
    let event = as_uploaded(&source.event)?;
    check_component(&calendar(tx, &to.calendar)?, &event)?;
    let source_client_uid = client_uid(&source.event);
    if let Some(other) = tx.calendars().projection().place_of(&to.calendar, source_client_uid) {
        let is_vacated = !is_copy && other == from;
        if other != to && !is_vacated {
            return Err(uid_conflict(other));
        }
    }
    let replaced = occupant(tx, &to);
    if replaced.is_some() && !overwrite {
        return Err(CommandError::Precondition { now: None });
    }

    let uid = match &replaced {
        _ if !is_copy => source.uid.clone(),
        // A copy over an earlier copy edits that one.
        Some(replaced) if client_uid(&replaced.event) == source_client_uid => replaced.uid.clone(),
        _ => unused_uid(tx, source_client_uid, &to.calendar),
    };

    // Another event at the destination is removed. Both writes must be allowed before either happens.
    let displaced = replaced.as_ref().filter(|view| view.uid != uid);
    let removal = match displaced {
        Some(view) => Some(tx.interpret(&view.uid, Change::Remove, &Condition::Always)?),
        None => None,
    };
    let written = events::save(tx, Save { uid, event, place: to, condition: Condition::Always })?;
    if let Some((view, removal)) = displaced.zip(removal) {
        events::apply(tx, &view.uid, removal)?;
    }
    Ok(Written { created: replaced.is_none(), ..written })
}

/// Lists the event in the app's next sync after a refused write, unless only a precondition failed. The app has already
/// changed its own copy, and must fetch the stored version again.
fn list_again(tx: &mut Transaction<'_>, place: &Place, error: &CommandError) {
    if !matches!(error, CommandError::Precondition { .. })
        && let Some(view) = find(tx, place)
    {
        tx.list_again(&view.uid);
    }
}

fn store(
    tx: &mut Transaction<'_>,
    request: PutObject,
    mails_invitations: bool,
) -> Result<Written, CommandError> {
    let PutObject { place, object, mut condition, schedule_tag, scheduling } = request;

    // Both are the event that the upload replaces. If that is hidden from the actor, only `occupant` has it.
    let existing = find(tx, &place);
    let occupant = occupant(tx, &place);
    check_schedule_tag(tx, schedule_tag.as_deref(), existing.as_ref())?;
    let calendar = calendar(tx, &place.calendar)?;

    let mut event = if object.has_attendees() {
        let upload = Upload {
            context: &scheduling,
            office: &tx.log().address_name_of(&tx.log().office()),
            account: &tx.calendars().people().account(&scheduling.user),
            calendars: tx.calendars(),
            calendar: &calendar,
            existing: occupant.as_ref().map(|view| &view.event),
            existing_uid: occupant.as_ref().map(|view| view.uid.as_str()),
            mails_invitations,
        };
        upload.event(*object)
    } else {
        let (_, event) = object.into_parts();
        event
    };
    check_component(&calendar, &event)?;

    let client_uid = client_uid(&event).to_owned();
    warn_of_comment(tx, occupant.as_ref().map_or(&client_uid, |view| &view.uid), &event);
    if is_mailed_copy(tx, &event, occupant.as_ref()) {
        // An app that answers a mailed invitation chooses its own calendar and name.
        let request = Save { uid: client_uid, event, place, condition: Condition::Always };
        return Ok(Written { created: true, ..events::save(tx, request)? });
    }

    let uid = uid_for_upload(tx, &place, &client_uid, occupant.as_ref())?;
    if occupant.is_none() {
        inherited::remove_forged_responses(tx, &client_uid, &mut event)?;
    }
    // An app that sends a schedule tag may lack the latest responses, so the stored ones are merged into its version.
    let merges_responses = schedule_tag.is_some();
    if merges_responses && condition == Condition::Always {
        condition = Condition::Exists;
    }

    let created = existing.is_none();
    let is_recurring = event.contains_key(RULES);
    let editor = tx.editor();
    let booker_note = BookerNote::prepare(tx, &uid, editor);
    let result = attachments::retry_without(tx, &uid, event, |tx, event| {
        let save =
            Save { uid: uid.clone(), event, place: place.clone(), condition: condition.clone() };
        meeting_edits::upload(tx, save, merges_responses)
    });
    let written = result.map_err(|error| with_item_etag(tx, existing, error))?;
    events::log_diagnostics(tx, &written);

    // Apps move an event, or split a series, in two requests. This upload may be one *half* of such a pair.
    if occupant.is_none() && uid != client_uid {
        tx.note_upload(&uid, Half::CopyOf(client_uid));
    } else if is_recurring {
        app_splits::link_halves(tx, &uid, occupant.as_ref().map(|view| &view.event));
    }

    if booker_note.leave(tx) {
        events::show_note(tx, &uid);
    }
    Ok(Written { created, ..written })
}

/// The UID under which an upload is stored. A calendar has each client UID once, and a place cannot change its client UID.
fn uid_for_upload(
    tx: &Transaction<'_>,
    place: &Place,
    uploaded_uid: &str,
    occupant: Option<&EventView>,
) -> Result<String, CommandError> {
    if let Some(other) = tx.calendars().projection().place_of(&place.calendar, uploaded_uid)
        && other != *place
    {
        return Err(uid_conflict(other));
    }
    match occupant {
        Some(view) if client_uid(&view.event) == uploaded_uid => Ok(view.uid.clone()),
        Some(_) => Err(uid_conflict(place.clone())),
        None => Ok(unused_uid(tx, uploaded_uid, &place.calendar)),
    }
}

fn remove(tx: &mut Transaction<'_>, request: DeleteObject) -> Result<Written, CommandError> {
    let DeleteObject { place, condition, schedule_tag } = request;
    let existing = find(tx, &place).ok_or(CommandError::UnknownEvent(place.name))?;
    check_schedule_tag(tx, schedule_tag.as_deref(), Some(&existing))?;

    if condition.holds(Some(&existing.etag))
        && let Some(written) = complete_move(tx, &existing.uid)?
    {
        return Ok(written);
    }

    let written = events::write(tx, &existing.uid, Change::Remove, &condition)?;
    ended_conflicts::log(tx);
    if written.pending {
        // The app has dropped its copy, even if the deletion was already pending.
        tx.resend(&existing.uid);
    }
    Ok(written)
}

/// Logs that an attendee's copy has a comment that the meeting lacks, because only their response is stored.
fn warn_of_comment(tx: &mut Transaction<'_>, uid: &str, copy: &Object) {
    // Also matches X-RESPONSE-COMMENT and X-CALENDARSERVER-PRIVATE-COMMENT.
    let comments = |event: &Object| {
        event.get(ical::KEPT).map_or(0, |lines| lines.to_string().matches("COMMENT").count())
    };
    let uploaded = comments(copy);
    if uploaded > 0
        && let Some(user) = meetings::user(tx.log(), tx.actor())
        && let Ok(stored) = tx.event(uid)
        && uploaded > comments(stored.event.object())
        && meetings::role(tx.state(), uid, stored.event.object(), &user) == Role::Attendee
    {
        tx.alarm(format!("event {uid:?}: the comment on a response is not stored"));
    }
}

/// Treats the deletion of `uid` as the end of a move, if the actor has just uploaded a copy of it to another calendar. The
/// original then replaces that copy, and so keeps its UID, history and bookings.
///
/// Returns `None` if this is an ordinary deletion.
fn complete_move(tx: &mut Transaction<'_>, uid: &str) -> Result<Option<Written>, CommandError> {
    let Some(copy_uid) = tx.recent_upload(&Half::CopyOf(uid.to_owned())) else { return Ok(None) };
    let Ok(stored) = tx.event(&copy_uid) else { return Ok(None) };
    let Some(place) = Place::of(&stored.uid, stored.event.object()) else { return Ok(None) };
    let Some(copy) = find(tx, &place) else { return Ok(None) };
    if policies::has_approvals(tx.calendars(), uid) {
        return Ok(None);
    }

    // If moving the original or removing the copy is refused, this is an ordinary deletion.
    let event = as_uploaded(&copy.event)?;
    let condition = Condition::Always;
    let merges_responses = true;
    let upload = Change::Upload { event: event.clone(), place: place.clone(), merges_responses };
    let may_move = match tx.interpret(uid, upload, &condition) {
        Ok(Interpretation::Edit(edit)) => {
            let EditImpact { before, after, .. } = edit.effect();
            claims::check_invitations(tx, uid, before.as_ref(), after).is_ok()
        }
        other => other.is_ok(),
    };
    let Ok(removal) = tx.interpret(&copy.uid, Change::Remove, &condition) else { return Ok(None) };
    if !may_move {
        return Ok(None);
    }

    events::apply(tx, &copy.uid, removal)?;
    events::upload(tx, Save { uid: uid.to_owned(), event, place, condition }, merges_responses)
        .map(Some)
}

/// Whether an upload is the actor's invitation to a listed meeting, and not an edit of the version that they synced.
fn is_mailed_copy(tx: &Transaction<'_>, upload: &Object, occupant: Option<&EventView>) -> bool {
    let uid = client_uid(upload);
    let Some(user) = meetings::user(tx.log(), tx.actor()) else { return false };
    let Ok(stored) = tx.event(uid) else { return false };
    let event = stored.event.object();
    let replaces_other_event = occupant.is_some_and(|view| view.uid != uid);
    if Place::of(uid, event).is_none() || replaces_other_event {
        return false;
    }

    if meetings::joins(tx.state(), uid, event, upload, &user) {
        return true;
    }
    // An attendee's app saves the meeting at a new place.
    occupant.is_none() && meetings::role(tx.state(), uid, event, &user) == Role::Attendee
}

/// Returns the event after a round trip through iCalendar, as if an app had uploaded it.
fn as_uploaded(event: &Object) -> Result<Object, CommandError> {
    let text = ical::write(std::slice::from_ref(event));
    let object =
        CalendarObject::parse(text.as_bytes()).map_err(|error| invalid("", error.to_string()))?;
    let (_, event) = object.into_parts();
    Ok(event)
}
