//! How much of a private event or a draft policy an actor sees, and who may change a private event.
//!
//! The actor can be a user, a program's named token, a synced system or the node itself. Its [`Access`] is to the full event, to
//! its time only ("Busy"), or to nothing. An office can share its private events among all its users. With
//! [`PrivateVisibility::User`], each is *restricted* to its own people instead, whom [`EventPeople`] lists.
//!
//! A guest of a restricted series sees only the occurrences that invite them. [`user_input`] has what it takes to show that part,
//! and [`check_answerable`] lets them respond. For every other purpose, such a guest has the [`access`] of an outsider.
//!
//! A calendar's properties are stored like an event, so the same rules cover private calendars.

use fasti_base::actor::Actor;
use fasti_base::error::CommandError;
use fasti_base::person::{PUBLIC, User};
use fasti_events::guest_part::GuestPart;
use fasti_events::meeting::Meeting;
use fasti_events::place::CALENDAR_UIDS;
use fasti_events::privacy::Privacy;
use fasti_model::PrivateVisibility;
use fasti_replication::replica::Replica;

use super::user;
use crate::State;
use crate::calendars::people::EventPeople;
use crate::calendars::working_copy::WorkingCopy;
use crate::present::{Access, UserInput};
use crate::rules::policies;
use crate::rules::privacy::other_owners;

/// An event's people, if this office hides its details from the programs and subscriptions that it does not concern.
pub fn people_if_private(state: State<'_>, uid: &str) -> Option<EventPeople> {
    let is_hidden = state.calendars.people().visibility() == PrivateVisibility::User
        && state.calendars.private().contains(uid);
    is_hidden.then(|| state.calendars.people().of(uid))
}

/// Like [`people_if_private`], if the details are hidden from other users too.
pub fn people_if_restricted(state: State<'_>, uid: &str) -> Option<EventPeople> {
    people_if_private(state, uid).filter(EventPeople::is_restricted)
}

/// How much of a whole event or calendar an actor sees. The guest of only a part of a series counts as an outsider.
pub fn access(state: State<'_>, actor: &Actor, uid: &str) -> Access {
    if let Some(addresses) = guest_addresses(state, actor, uid)
        && let Some(copy) = state.event(uid)
        && GuestPart::of(copy.event.object(), &addresses).is_some()
    {
        return state.calendars.people().of(uid).access(&User::public());
    }
    access_to_own_part(state, actor, uid)
}

/// See [`EventPeople::guest_addresses`].
fn guest_addresses(state: State<'_>, actor: &Actor, uid: &str) -> Option<Vec<String>> {
    people_if_private(state, uid)?.guest_addresses(&viewer(state.log, actor)?)
}

/// Like [`access`], but a guest has full access to the occurrences that invite them.
fn access_to_own_part(state: State<'_>, actor: &Actor, uid: &str) -> Access {
    if policies::hides_draft(state, actor, uid) {
        return Access::None;
    }

    // Sharing private events among an office's users does not share them with its programs.
    if actor.is_named_token() && state.calendars.private().contains(uid) {
        return state.calendars.people().of(uid).access(&User::public());
    }

    if is_limited(actor)
        && let Some(people) = people_if_private(state, uid)
        && let Some(viewer) = viewer(state.log, actor)
    {
        return people.access(&viewer);
    }
    Access::Full
}

/// Whether other users' private events are hidden from an actor.
pub fn is_limited(actor: &Actor) -> bool {
    actor.user_name().is_some() || actor.name() == Some(PUBLIC) || actor.is_named_token()
}

/// Whether the actor is the node's token, which the command line uses.
pub fn is_node_token(actor: &Actor) -> bool {
    actor.name() == Some("")
}

/// The user whose access an actor has. `None` if the actor sees everything.
pub fn viewer(log: &Replica, actor: &Actor) -> Option<User> {
    is_limited(actor).then(|| user(log, actor).unwrap_or_else(User::public))
}

/// What [`crate::present::present`] needs to show an event to an actor who is a user.
pub fn user_input(state: State<'_>, actor: &Actor, uid: &str) -> Option<UserInput> {
    let user = viewer(state.log, actor)?;
    Some(UserInput {
        access: access_to_own_part(state, actor, uid),
        personal: state.calendars.people().personal(uid, &user),
        addresses: user.addresses,
        guest_addresses: guest_addresses(state, actor, uid),
    })
}

/// Refuses any request about an event whose details the actor must not see.
pub fn check_visible(state: State<'_>, actor: &Actor, uid: &str) -> Result<(), CommandError> {
    require_full(access(state, actor, uid), uid)
}

/// Like [`check_visible`], but admits the guest of a part of a series, who can respond and keep personal data.
pub fn check_answerable(state: State<'_>, actor: &Actor, uid: &str) -> Result<(), CommandError> {
    require_full(access_to_own_part(state, actor, uid), uid)
}

fn require_full(access: Access, uid: &str) -> Result<(), CommandError> {
    match access {
        Access::Full => Ok(()),
        Access::Busy => Err(private_to_another_user(uid)),
        Access::None => Err(CommandError::UnknownEvent(uid.to_owned())),
    }
}

/// Finds a policy whose details the actor may see. A hidden one gets the same error as an unknown ID.
pub fn find_policy(state: State<'_>, actor: &Actor, id: &str) -> Result<WorkingCopy, CommandError> {
    let copy = policies::find_for(state, actor, id)?;
    match access(state, actor, &copy.uid) {
        Access::Full => Ok(copy),
        Access::Busy => Err(private_to_another_user(&copy.uid)),
        Access::None => Err(CommandError::UnknownPolicy(id.to_owned())),
    }
}

/// Refuses to change another user's private event or calendar, at any office. Personal data such as reminders is not checked here.
pub fn check_editable(state: State<'_>, actor: &Actor, uid: &str) -> Result<(), CommandError> {
    if state.calendars.people().visibility() != PrivateVisibility::User {
        return Ok(());
    }
    let Some(user) = user(state.log, actor) else { return Ok(()) };
    check_answerable(state, actor, uid)?;

    let Some(copy) = state.event(uid) else { return Ok(()) };
    let is_foreign = match people_if_restricted(state, uid) {
        Some(people) => {
            !people.belongs_to(&user) && !Meeting::of(copy.event.object()).is_organized_by(&user)
        }
        // It is not restricted here, but another office may have its details. Policies are exempt.
        None => {
            copy.event.privacy() != Privacy::Public
                && copy.event.policy().is_none()
                && !state.calendars.private().contains(uid)
                && !state.calendars.people().of(uid).belongs_to(&user)
                && !other_owners(state, uid).is_empty()
        }
    };
    if is_foreign { Err(private_to_another_user(uid)) } else { Ok(()) }
}

/// The error for a change to another user's private event or calendar.
pub fn private_to_another_user(uid: &str) -> CommandError {
    CommandError::NotAllowed(match uid.strip_prefix(CALENDAR_UIDS) {
        Some(calendar) => format!("calendar {calendar:?} is private to another user"),
        None => format!("event {uid:?} is private to another user, and only they can change it"),
    })
}
