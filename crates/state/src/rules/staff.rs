//! The events that a user's role lets them change: any for editors, their own for staff, and none for readers.
//!
//! Every edit passes two checks: [`check_target`] for the event as it is, and [`check_result`] for the event as it would become.
//! Commands that release bookings or read a history check the target too.

use fasti_base::actor::Actor;
use fasti_base::error::{CommandError, Object, Who, only};
use fasti_base::person::{PersonRole, User};
use fasti_events::meeting::Meeting;
use fasti_events::parsed::Event;
use fasti_events::place::{CALENDAR, is_calendar, is_name};
use fasti_events::policy_terms::Policy;
use fasti_policy::{self as policy, POLICIES, parts};
use fasti_replication::replica::Replica;
use serde_json::Value;

use super::{meetings, names, policies};
use crate::State;
use crate::calendars::people::EventPeople;

const CHANGE_POLICIES: &str = "change policies, their meetings or their calendar";

/// Refuses a change to an event or its bookings that the actor's role does not allow. The event need not exist.
pub fn check_target(state: State<'_>, actor: &Actor, uid: &str) -> Result<(), CommandError> {
    let Some(user) = limited_user(state.log, actor)? else { return Ok(()) };
    if is_calendar(uid) {
        return Err(editors_only("change calendars"));
    }
    if is_policy_uid(state, uid) {
        return Err(editors_only(CHANGE_POLICIES));
    }

    let people = state.calendars.people().of(uid);
    let is_allowed = match state.event(uid) {
        Some(copy) => created_or_organizes(copy.event.object(), &people, &user),
        // Bookings can outlive their event.
        None => {
            people.belongs_to(&user) || state.calendars.bookings().of_event(uid).next().is_none()
        }
    };
    if is_allowed { Ok(()) } else { Err(editors_only("change other users' events")) }
}

/// The event that a request would change.
#[derive(Clone, Copy)]
pub struct RequestedEvent<'a> {
    /// As the request states it.
    pub uid: &'a str,
    /// Whether it has a working copy before the request.
    pub exists: bool,
    /// Whether the request would create the event if it did not exist.
    pub may_create: bool,
}

/// Gives a user who sees no drafts the same refusal for a draft's UID as for an unused policy UID, so that they cannot
/// probe for drafts.
pub fn check_possible_draft(
    state: State<'_>,
    actor: &Actor,
    event: RequestedEvent<'_>,
) -> Result<(), CommandError> {
    let RequestedEvent { uid, exists, may_create } = event;
    let is_unused = !exists && !actor.has_role(PersonRole::Editor) && is_policy_uid(state, uid);
    if !is_unused && !policies::hides_draft(state, actor, uid) {
        return Ok(());
    }
    Err(if may_create {
        editors_only(CHANGE_POLICIES)
    } else {
        CommandError::UnknownEvent(uid.to_owned())
    })
}

/// Refuses a staff user's edit that adds a calendar, or makes their event look like a policy or a colleague's meeting.
pub fn check_result(
    state: State<'_>,
    actor: &Actor,
    before: Option<&Event>,
    after: &Object,
) -> Result<(), CommandError> {
    let Some(user) = limited_user(state.log, actor)? else { return Ok(()) };
    if is_official(after) {
        return Err(editors_only(CHANGE_POLICIES));
    }

    let calendar = after.get(CALENDAR);
    if calendar != before.and_then(|event| event.object().get(CALENDAR))
        && let Some(id) = calendar.and_then(Value::as_str).filter(|id| is_name(id))
        && !names::is_calendar_id(state, id)
    {
        return Err(editors_only(&format!("create a calendar, and none is named {id:?}")));
    }

    let old = before.map(|event| Meeting::of(event.object()));
    let new = Meeting::of(after);
    if let Some(organizer) = new.organizer()
        && old.as_ref().and_then(Meeting::organizer) != Some(organizer)
        && meetings::is_colleague(state, &user, organizer)
    {
        return Err(editors_only("make another user a meeting's organizer"));
    }
    Ok(())
}

/// Whether a user created or organizes an ordinary event.
pub fn created_or_organizes(event: &Object, people: &EventPeople, user: &User) -> bool {
    if is_official(event) {
        return false;
    }
    people.belongs_to(user) || Meeting::of(event).is_organized_by(user)
}

/// Whether a UID is reserved for a policy, its meeting or its deadline, or names an event that was proposed for approval.
pub fn is_policy_uid(state: State<'_>, uid: &str) -> bool {
    policy::candidate_id(uid).is_some()
        || parts::is_part(uid)
        || policies::has_approvals(state.calendars, uid)
}

/// Whether calendars show an event as a policy, or with the policies.
fn is_official(event: &Object) -> bool {
    event.contains_key(Policy::FIELD)
        || event.contains_key(parts::PART_OF)
        || event.get(CALENDAR).is_some_and(|calendar| calendar == POLICIES)
}

/// The staff user behind an actor. `None` for an editor, who may change any event, and an error for a reader.
fn limited_user(log: &Replica, actor: &Actor) -> Result<Option<User>, CommandError> {
    if actor.has_role(PersonRole::Editor) {
        return Ok(None);
    }
    actor.require(PersonRole::Staff, "edit events")?;
    meetings::user(log, actor)
        .map(Some)
        .ok_or_else(|| editors_only("edit events without an account"))
}

fn editors_only(action: &str) -> CommandError {
    only(Who::People(PersonRole::Editor), action)
}
