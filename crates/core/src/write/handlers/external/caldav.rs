//! Commands for CalDAV's PUT, DELETE, COPY and MOVE, which name events by calendar and resource name.
//!
//! Their preconditions (RFC 4791, section 5.3.2.1) are checked here, in the transaction of the write.
//!
//! A *place* is such a calendar and resource name. The *client UID* is the UID in the app's iCalendar data. It is also the
//! event's UID in Fasti, unless an event in another calendar already has that UID. A *schedule tag* is like an ETag, but
//! does not change when an attendee responds (RFC 6638, section 3.2.10).

mod inherited;
mod scheduling;

use fasti_base::actor::Actor;
use fasti_base::error::{CollectionError, CommandError, Condition, Object, Written, invalid};
use fasti_calendar::{Kind, ical};
use fasti_events::calendar_object::CalendarObject;
use fasti_events::place::{
    CALENDAR_UIDS, COMPONENTS, DEFAULT_CALENDAR, Place, REMOVED, uid_beside,
};
use fasti_events::scheduling::schedule_tag;
use fasti_events::time_fields::RULES;
use fasti_policy::{POLICIES, parts};
use serde_json::Value;

use self::scheduling::Upload;
use crate::model::EventView;
use crate::model::command::{DeleteObject, MoveObject, PutObject, Save};
use crate::state::calendars::recent::Half;
use crate::state::present::{Audience, present};
use crate::state::rules::meetings::{self, Role};
use crate::state::rules::{effective, policies, room_status};
use crate::write::handlers::meetings::{app_splits, meeting_edits};
use crate::write::handlers::rooms::booker_note::BookerNote;
use crate::write::handlers::{ended_conflicts, events};
use crate::write::interpret::Change;
use crate::write::transaction::Transaction;

/// `mails_invitations` says whether a subscription of this node invites attendees by mail.
pub(crate) fn put(
    tx: &mut Transaction<'_>,
    request: PutObject,
    mails_invitations: bool,
) -> Result<Written, CommandError> {
    let place = request.place.clone();
    store(tx, request, mails_invitations).inspect_err(|error| list_again(tx, &place, error))
}

pub(crate) fn delete(
    tx: &mut Transaction<'_>,
    request: DeleteObject,
) -> Result<Written, CommandError> {
    let place = request.place.clone();
    remove(tx, request).inspect_err(|error| list_again(tx, &place, error))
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
    let (existing, occupant) = (find(tx, &place), occupant(tx, &place));
    check_schedule_tag(tx, schedule_tag.as_deref(), existing.as_ref())?;
    let calendar = calendar(tx, &place.calendar)?;
    let mut event = if object.has_attendees() {
        Upload {
            context: &scheduling,
            office: &tx.log().address_name_of(&tx.log().office()),
            account: &tx.calendars().people().account(&scheduling.user),
            calendars: tx.calendars(),
            calendar: &calendar,
            existing: occupant.as_ref().map(|view| &view.event),
            existing_uid: occupant.as_ref().map(|view| view.uid.as_str()),
            mails_invitations,
        }
        .event(*object)
    } else {
        object.into_parts().1
    };
    check_component(&calendar, &event)?;
    let client_uid = client_uid(&event).to_owned();
    warn_of_comment(tx, occupant.as_ref().map_or(&client_uid, |view| &view.uid), &event);
    if is_mailed_copy(tx, &event, occupant.as_ref()) {
        // An app that answers a mailed invitation chooses its own calendar and name.
        let request = Save { uid: client_uid, event, place, condition: Condition::Always };
        return Ok(Written { created: true, ..events::save(tx, request)? });
    }
    let elsewhere = tx.calendars().projection().place_of(&place.calendar, &client_uid);
    if let Some(other) = elsewhere.filter(|other| *other != place) {
        return Err(uid_conflict(other));
    }
    let uid = match &occupant {
        Some(view) if self::client_uid(&view.event) != client_uid => {
            return Err(uid_conflict(place));
        }
        Some(view) => view.uid.clone(),
        None => unused_uid(tx, &client_uid, &place.calendar),
    };
    if occupant.is_none() {
        inherited::keep_given(tx, &client_uid, &mut event)?;
    }
    if schedule_tag.is_some() && condition == Condition::Always {
        condition = Condition::Exists;
    }
    let (created, may_be_split) = (existing.is_none(), event.contains_key(RULES));
    let editor = tx.editor();
    let note = BookerNote::prepare(tx, &uid, editor);
    let written = super::attachments::retry_without(tx, &uid, event, |tx, event| {
        let (uid, place, condition) = (uid.clone(), place.clone(), condition.clone());
        meeting_edits::upload(tx, Save { uid, event, place, condition }, schedule_tag.is_some())
    })
    .map_err(|error| with_item_etag(tx, existing, error))?;
    events::log_diagnostics(tx, &written);
    if occupant.is_none() && uid != client_uid {
        tx.note_upload(&uid, Half::CopyOf(client_uid));
    } else if may_be_split {
        app_splits::link_halves(tx, &uid, occupant.as_ref().map(|view| &view.event));
    }
    if note.leave(tx) {
        events::show_note(tx, &uid);
    }
    Ok(Written { created, ..written })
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
        && meetings::role(tx.calendars(), uid, stored.event.object(), &user) == Role::Attendee
    {
        tx.alarm(format!("event {uid:?}: the comment on a response is not stored"));
    }
}

/// Treats the deletion of `uid` as the end of a move, if the actor has just uploaded a copy of it to another calendar. The
/// original then replaces that copy, and so keeps its UID, history and bookings.
///
/// Returns `None` if this is an ordinary deletion.
fn complete_move(tx: &mut Transaction<'_>, uid: &str) -> Result<Option<Written>, CommandError> {
    let copy = tx.recent_upload(&Half::CopyOf(uid.to_owned())).and_then(|uid| tx.event(&uid).ok());
    let Some(place) = copy.and_then(|copy| Place::of(&copy.uid, copy.event.object())) else {
        return Ok(None);
    };
    let Some(copy) = find(tx, &place).filter(|_| !policies::has_approvals(tx.calendars(), uid))
    else {
        return Ok(None);
    };
    let (event, condition) = (as_uploaded(&copy.event)?, Condition::Always);
    let upload =
        Change::Upload { event: event.clone(), place: place.clone(), merges_responses: true };
    // If either is refused, this is an ordinary deletion.
    let (Ok(_), Ok(removal)) = (
        tx.interpret(uid, upload, &condition),
        tx.interpret(&copy.uid, Change::Remove, &condition),
    ) else {
        return Ok(None);
    };
    events::apply(tx, &copy.uid, removal)?;
    events::upload(tx, Save { uid: uid.to_owned(), event, place, condition }, true).map(Some)
}

/// Moves or copies an event. The result is `created` unless it replaced another event.
pub(crate) fn relocate(
    tx: &mut Transaction<'_>,
    request: MoveObject,
) -> Result<Written, CommandError> {
    let MoveObject { from, to, is_copy, overwrite, condition, schedule_tag } = request;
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
    let event = as_uploaded(&source.event)?;
    check_component(&calendar(tx, &to.calendar)?, &event)?;
    let client_uid = client_uid(&source.event);
    let same_uid = tx.calendars().projection().place_of(&to.calendar, client_uid);
    if let Some(other) = same_uid.filter(|other| *other != to && (is_copy || *other != from)) {
        return Err(uid_conflict(other));
    }
    let replaced = occupant(tx, &to);
    if replaced.is_some() && !overwrite {
        return Err(CommandError::Precondition { now: None });
    }
    let uid = match &replaced {
        _ if !is_copy => source.uid.clone(),
        Some(replaced) if self::client_uid(&replaced.event) == client_uid => replaced.uid.clone(),
        _ => unused_uid(tx, client_uid, &to.calendar),
    };
    let created = replaced.is_none();
    let replaced = replaced.map(|view| view.uid).filter(|other| *other != uid);
    // Both writes must be allowed before either happens.
    let removal = replaced.map(|other| {
        Ok::<_, CommandError>((tx.interpret(&other, Change::Remove, &Condition::Always)?, other))
    });
    let removal = removal.transpose()?;
    let written = events::save(tx, Save { uid, event, place: to, condition: Condition::Always })?;
    if let Some((removal, other)) = removal {
        events::apply(tx, &other, removal)?;
    }
    Ok(Written { created, ..written })
}

/// The event at a place, as the actor's calendar apps get it.
fn find(tx: &Transaction<'_>, place: &Place) -> Option<EventView> {
    find_for(tx, place, tx.actor())
}

/// The event at a place, even if the actor does not see it.
fn occupant(tx: &Transaction<'_>, place: &Place) -> Option<EventView> {
    find_for(tx, place, &Actor::NODE)
}

fn find_for(tx: &Transaction<'_>, place: &Place, actor: &Actor) -> Option<EventView> {
    let copy = tx.event(&tx.calendars().projection().uid_at(place)?).ok()?;
    let shown = effective::of(tx.log(), tx.calendars(), &copy).event;
    Place::of(&copy.uid, shown.as_ref().unwrap_or(&copy).event.object())?;
    let user = meetings::user_input(tx.log(), tx.calendars(), actor, &copy.uid);
    let versions = effective::versions(tx.log(), tx.calendars(), copy).with_user(user);
    Some(present(versions, Audience::CalendarApp)?.into_view())
}

/// Whether an upload is the actor's invitation to a listed meeting, and not an edit of the version that they synced.
fn is_mailed_copy(tx: &Transaction<'_>, upload: &Object, occupant: Option<&EventView>) -> bool {
    let uid = client_uid(upload);
    let Some((user, copy)) = meetings::user(tx.log(), tx.actor()).zip(tx.event(uid).ok()) else {
        return false;
    };
    let event = copy.event.object();
    Place::of(uid, event).is_some()
        && occupant.is_none_or(|view| view.uid == uid)
        && (meetings::joins(tx.calendars(), uid, [event, upload], &user)
            || occupant.is_none()
                && meetings::role(tx.calendars(), uid, event, &user) == Role::Attendee)
}

/// Returns the event after a round trip through iCalendar, as if an app had uploaded it.
fn as_uploaded(event: &Object) -> Result<Object, CommandError> {
    let object = CalendarObject::parse(ical::write(std::slice::from_ref(event)).as_bytes());
    Ok(object.map_err(|error| invalid("", error.to_string()))?.into_parts().1)
}

/// A calendar's properties. A calendar also exists without any, if it has events.
fn calendar(tx: &Transaction<'_>, id: &str) -> Result<Object, CollectionError> {
    let properties = tx.event(&format!("{CALENDAR_UIDS}{id}")).map(|copy| copy.event.into_object());
    match properties {
        Ok(properties) if properties.get(REMOVED) != Some(&Value::Bool(true)) => Ok(properties),
        _ if [DEFAULT_CALENDAR, POLICIES].contains(&id)
            || !tx.calendars().projection().events_in(id, 1).is_empty() =>
        {
            Ok(Object::new())
        }
        _ => Err(CollectionError::UnknownCalendar(id.to_owned())),
    }
}

fn check_component(calendar: &Object, event: &Object) -> Result<(), CollectionError> {
    let component = Kind::of(event).component();
    match calendar.get(COMPONENTS).and_then(Value::as_array) {
        Some(supported) if !supported.iter().any(|name| name == component) => {
            Err(CollectionError::UnsupportedComponent(component))
        }
        _ => Ok(()),
    }
}

fn check_schedule_tag(
    tx: &Transaction<'_>,
    expected: Option<&str>,
    existing: Option<&EventView>,
) -> Result<(), CommandError> {
    let Some(expected) = expected else { return Ok(()) };
    // Apps see the booked room as the location. It is no edit, so a tag from before the booking holds too.
    let is_current = |view: &EventView| {
        let mut shown = view.event.clone();
        if let Some(event) = effective::scheduled(tx.log(), tx.calendars(), &view.uid) {
            room_status::notes(tx.log(), tx.calendars(), &view.uid, &event, None).apply(&mut shown);
        }
        [&shown, &view.event].iter().any(|event| schedule_tag(event).as_deref() == Some(expected))
    };
    if existing.is_some_and(is_current) { Ok(()) } else { Err(precondition_failed(tx, existing)) }
}

/// Reports the ETag that calendar apps see, which also covers the responses of resources.
fn precondition_failed(tx: &Transaction<'_>, existing: Option<&EventView>) -> CommandError {
    let item_etag = |view: &EventView| {
        let stored = tx.calendars().projection().item_etag(&view.uid);
        let stored = stored.as_ref().and_then(|etag| etag.split_once('-'));
        match stored.filter(|(shared, _)| view.etag.starts_with(shared)) {
            Some((_, responses)) => format!("{}-{responses}", view.etag),
            None => view.etag.clone(),
        }
    };
    CommandError::Precondition { now: existing.map(item_etag) }
}

fn with_item_etag(
    tx: &Transaction<'_>,
    existing: Option<EventView>,
    error: CommandError,
) -> CommandError {
    match error {
        CommandError::Precondition { .. } => precondition_failed(tx, existing.as_ref()),
        other => other,
    }
}

fn client_uid(event: &Object) -> &str {
    event.get("uid").and_then(Value::as_str).unwrap_or_default()
}

/// Returns the UID under which a new event is stored: the client UID, or one derived from it if an event in another
/// calendar has it.
fn unused_uid(tx: &Transaction<'_>, client_uid: &str, calendar: &str) -> String {
    let mut uid = client_uid.to_owned();
    let is_listed = |uid: &str| {
        let working_copy = tx.event(uid).ok().map(|copy| copy.event);
        let mut versions =
            working_copy.into_iter().chain(effective::scheduled(tx.log(), tx.calendars(), uid));
        versions.any(|event| Place::of(uid, event.object()).is_some())
    };
    while is_listed(&uid) && !meetings::hides_draft(tx.calendars(), tx.actor(), &uid) {
        uid = uid_beside(&uid, calendar);
    }
    uid
}

fn uid_conflict(Place { calendar, name }: Place) -> CommandError {
    CollectionError::UidConflict { calendar, name }.into()
}
