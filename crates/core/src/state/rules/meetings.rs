//! A user's role in a meeting, and their access to other users' private events.
//!
//! Users who may not read a private event see only its *stand-in*, which shows the time as busy. [`EventPeople`] records whose
//! event it is, and which synced calendars it came from. An *outsider* is a person who is no user at any office.

use fasti_base::actor::Actor;
use fasti_base::error::{CommandError, Object};
use fasti_base::person::{PUBLIC, Tag, User, UserRole};
use fasti_calendar::Kind;
use fasti_events::address;
use fasti_events::meeting::Meeting;
use fasti_events::origin::{is_external_meeting, is_invited_elsewhere};
use fasti_events::place::CALENDAR_UIDS;
use fasti_events::privacy::{BUSY, Privacy};
use fasti_replication::replica::Replica;

use super::privacy::other_owners;
use crate::model::systems::Subscription;
use crate::model::{CopyOwner, ImportEdit, PrivateVisibility};
use crate::state::CalendarState;
use crate::state::calendars::people::EventPeople;
use crate::state::present::{Access, UserInput};

/// How a user relates to an event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Role {
    /// The user organizes or created it.
    Organizer,
    /// The user is invited to another person's meeting.
    Attendee,
    /// It is another person's meeting, and the user is not invited.
    Bystander,
    /// It has no attendees, and another user or a program created it.
    Colleague,
}

/// The user behind an actor. `None` for the node, its token and external systems.
pub(crate) fn user(log: &Replica, actor: &Actor) -> Option<User> {
    Some(address::user(actor.account()?, &log.address_name_of(&log.office())))
}

pub(crate) fn role(calendars: &CalendarState, uid: &str, event: &Object, user: &User) -> Role {
    let meeting = Meeting::of(event);
    let is_meeting = Kind::of(event) == Kind::Event && meeting.attendees().next().is_some();
    let is_invited = is_meeting && meeting.attendees().any(|address| user.has_address(address));

    // The only copy of an outsider's meeting belongs to the user who saved it.
    let is_only_copy = || {
        let is_colleague =
            |address: &str| !user.has_address(address) && calendars.directory().knows(address);
        is_external(calendars, uid, event) && !meeting.attendees().any(is_colleague)
    };
    // A user who saves an invitation creates the event here, but is still only its attendee.
    let is_guest = || is_invited && meeting.organizer().is_some() && !is_only_copy();
    let is_own = calendars.people().of(uid).belongs_to(user) && !is_guest();

    match (is_meeting, is_invited) {
        _ if is_own || meeting.is_organized_by(user) => Role::Organizer,
        (true, true) => Role::Attendee,
        (true, false) => Role::Bystander,
        (false, _) => Role::Colleague,
    }
}

/// Whether the organizer is outside the network, so that Fasti has only an attendee's copy.
pub(crate) fn is_external(calendars: &CalendarState, uid: &str, event: &Object) -> bool {
    let meeting = Meeting::of(event);
    let Some(organizer) = meeting.organizer() else { return false };
    let author = calendars.people().of(uid).author;
    let is_author = |address: &str| {
        let all = calendars.directory().addresses_of(address).iter().map(String::as_str);
        all.chain([address]).any(|address| author == Some(Tag::of(address)))
    };

    if is_user(calendars, organizer) || is_author(organizer) {
        return false;
    }
    is_invited_elsewhere(event) || meeting.attendees().any(is_author)
}

/// Whether a user saved an outsider's invitation. Its other recipients share its time, and keep their own details.
pub(crate) fn is_saved_invitation(calendars: &CalendarState, uid: &str, event: &Object) -> bool {
    calendars.people().of(uid).author.is_some() && is_external(calendars, uid, event)
}

/// Whether a copy is this user's own invitation to an outsider's meeting that does not list them yet.
pub(crate) fn joins(
    calendars: &CalendarState,
    uid: &str,
    [event, copy]: [&Object; 2],
    user: &User,
) -> bool {
    let old = Meeting::of(event);
    let new = Meeting::of(copy);
    new.find(None, new.address_among(&user.addresses)).is_some()
        && old.organizer() == new.organizer()
        && role(calendars, uid, event, user) == Role::Bystander
        && is_saved_invitation(calendars, uid, event)
}

/// Whether an address belongs to a user at any office.
pub(crate) fn is_user(calendars: &CalendarState, address: &str) -> bool {
    let is_internal = address::is_of_network(address) && !address::is_of_resource(address);
    is_internal || calendars.directory().knows(address)
}

/// Whether an address belongs to a user other than this one.
pub(crate) fn is_colleague(calendars: &CalendarState, user: &User, address: &str) -> bool {
    !user.has_address(address) && is_user(calendars, address)
}

/// An event's people, if this office hides its details from those whom it does not concern.
pub(crate) fn restricted(calendars: &CalendarState, uid: &str) -> Option<EventPeople> {
    let is_hidden = calendars.people().visibility() == PrivateVisibility::User
        && calendars.private().contains(uid);
    if !is_hidden {
        return None;
    }
    Some(calendars.people().of(uid)).filter(EventPeople::is_restricted)
}

/// Whether a subscription gets the details of a restricted event: it asked for them, or the event came from it.
pub(crate) fn shares_with(people: &EventPeople, subscription: &Subscription) -> bool {
    let system = Actor::system(&subscription.name).name().map(Tag::of);
    subscription.target.gets_private_details()
        || system.is_some_and(|tag| people.owner == Some(tag) || people.sources.contains(&tag))
}

/// Whether an edit comes from a system that has only the stand-in for a private event, and so must not change it.
pub(crate) fn is_edit_of_stand_in(
    log: &Replica,
    calendars: &CalendarState,
    subscription: &Subscription,
    edit: &ImportEdit,
) -> bool {
    let Some(people) = restricted(calendars, &edit.uid) else { return false };
    let is_external = || {
        let copy = calendars.event(log, &edit.uid);
        copy.is_some_and(|copy| is_external_meeting(copy.event.object()))
    };
    let has_original =
        || is_another_original(&people, edit) || was_invited(log, calendars, &people, edit);

    let is_real_copy = match edit.owner {
        CopyOwner::Shared => has_original(),
        _ if edit.owner.is_former() => false,
        // Adding an attendee to a stand-in makes it an organizer's copy too.
        CopyOwner::Organizer => is_external() || has_original(),
        CopyOwner::Attendee(_) | CopyOwner::Room(_) => true,
    };
    !is_real_copy && !shares_with(&people, subscription)
}

/// Whether a newly found item is a second original of an event that came from a synced calendar. Several calendars can have
/// one event, but knowing its UID gives no claim to a user's.
fn is_another_original(people: &EventPeople, edit: &ImportEdit) -> bool {
    let Some(copy) = &edit.event else { return false };
    let came_from_calendar = people.author.is_none()
        && people.owner.is_some_and(|owner| people.sources.contains(&owner));
    let has_details = copy.get("title").is_none_or(|title| title != BUSY);
    edit.before.is_none() && came_from_calendar && has_details
}

/// Whether a calendar had a real invitation before it became the owner. A stand-in would have named no organizer.
fn was_invited(
    log: &Replica,
    calendars: &CalendarState,
    people: &EventPeople,
    edit: &ImportEdit,
) -> bool {
    let Some((before, _)) = &edit.before else { return false };
    let Some(after) = &edit.event else { return false };
    let Some(organizer) = before.get("replyTo") else { return false };
    if people.author.is_some() || after.get("replyTo") == Some(organizer) {
        return false;
    }

    calendars.event(log, &edit.uid).is_some_and(|stored| {
        let stored = stored.event.object();
        is_invited_elsewhere(stored) && stored.get("replyTo") == Some(organizer)
    })
}

/// How much of an event or a calendar an actor sees.
pub(crate) fn access(log: &Replica, calendars: &CalendarState, actor: &Actor, uid: &str) -> Access {
    if hides_draft(calendars, actor, uid) {
        return Access::None;
    }
    // Sharing private events among an office's users does not share them with its programs.
    if actor.is_named_token() && calendars.private().contains(uid) {
        return calendars.people().of(uid).access(&User::public());
    }
    if is_limited(actor)
        && let Some(people) = restricted(calendars, uid)
        && let Some(viewer) = viewer(log, actor)
    {
        return people.access(&viewer);
    }
    Access::Full
}

/// Whether an event is a draft policy and the actor is not an editor.
pub(crate) fn hides_draft(calendars: &CalendarState, actor: &Actor, uid: &str) -> bool {
    !actor.has_role(UserRole::Editor) && calendars.projection().is_draft(uid)
}

/// Whether other users' private events are hidden from an actor.
pub(crate) fn is_limited(actor: &Actor) -> bool {
    actor.user_name().is_some() || actor.name() == Some(PUBLIC) || actor.is_named_token()
}

/// The user whose access an actor has. `None` if the actor sees everything.
pub(crate) fn viewer(log: &Replica, actor: &Actor) -> Option<User> {
    is_limited(actor).then(|| user(log, actor).unwrap_or_else(User::public))
}

/// What [`crate::state::present::present`] needs to show an event to an actor who is a user.
pub(crate) fn user_input(
    log: &Replica,
    calendars: &CalendarState,
    actor: &Actor,
    uid: &str,
) -> Option<UserInput> {
    let user = viewer(log, actor)?;
    Some(UserInput {
        access: access(log, calendars, actor, uid),
        personal: calendars.people().personal(uid, &user),
        addresses: user.addresses,
    })
}

/// Refuses any request about an event whose details the actor must not see.
pub(crate) fn check_visible(
    log: &Replica,
    calendars: &CalendarState,
    actor: &Actor,
    uid: &str,
) -> Result<(), CommandError> {
    match access(log, calendars, actor, uid) {
        Access::Full => Ok(()),
        Access::Busy => Err(private_to_another_user(uid)),
        Access::None => Err(CommandError::UnknownEvent(uid.to_owned())),
    }
}

/// Refuses to change the shared layer of another user's private event or calendar, at any office.
pub(crate) fn check_editable(
    log: &Replica,
    calendars: &CalendarState,
    actor: &Actor,
    uid: &str,
) -> Result<(), CommandError> {
    if calendars.people().visibility() != PrivateVisibility::User {
        return Ok(());
    }
    let Some(user) = user(log, actor) else { return Ok(()) };
    check_visible(log, calendars, actor, uid)?;

    let Some(copy) = calendars.event(log, uid) else { return Ok(()) };
    let is_foreign = match restricted(calendars, uid) {
        Some(people) => {
            !people.belongs_to(&user) && !Meeting::of(copy.event.object()).is_organized_by(&user)
        }
        // Another office has its details.
        None => {
            copy.event.privacy() != Privacy::Public
                && copy.event.policy().is_none()
                && !calendars.private().contains(uid)
                && !calendars.people().of(uid).belongs_to(&user)
                && !other_owners(log, calendars, uid).is_empty()
        }
    };
    if is_foreign { Err(private_to_another_user(uid)) } else { Ok(()) }
}

/// The error for a change to another user's private event or calendar.
pub(crate) fn private_to_another_user(uid: &str) -> CommandError {
    CommandError::NotAllowed(match uid.strip_prefix(CALENDAR_UIDS) {
        Some(calendar) => format!("calendar {calendar:?} is private to another user"),
        None => format!("event {uid:?} is private to another user, and only they can change it"),
    })
}
