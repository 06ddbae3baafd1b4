//! A user's [role](Role) in a meeting, which decides what their edits of it may change.
//!
//! An *outsider* is a person who is no user at any office. When an outsider mails an invitation, the first recipient who saves it
//! in a calendar app creates the event in Fasti. That user is then its author, but not its organizer.
//!
//! The submodules decide who has [access](visibility) to a private event: users, and [synced systems](stand_ins).

mod stand_ins;
mod visibility;

use fasti_base::actor::Actor;
use fasti_base::error::Object;
use fasti_base::person::{Tag, User};
use fasti_calendar::Kind;
use fasti_events::address;
use fasti_events::meeting::Meeting;
use fasti_events::origin::is_invited_elsewhere;
use fasti_replication::replica::Replica;

pub use self::stand_ins::{is_edit_of_stand_in, shares_with};
pub use self::visibility::{
    access, check_answerable, check_editable, check_visible, find_policy, is_limited,
    is_node_token, people_if_private, people_if_restricted, private_to_another_user, user_input,
    viewer,
};
use crate::State;

/// How a user relates to an event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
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
pub fn user(log: &Replica, actor: &Actor) -> Option<User> {
    Some(address::user(actor.account()?, &log.address_name_of(&log.office())))
}

/// A user's role in an event, which need not be a meeting.
pub fn role(state: State<'_>, uid: &str, event: &Object, user: &User) -> Role {
    let meeting = Meeting::of(event);
    let is_meeting = Kind::of(event) == Kind::Event && meeting.attendees().next().is_some();
    let is_invited = is_meeting && meeting.attendees().any(|address| user.has_address(address));

    // The only copy of an outsider's meeting belongs to the user who saved it.
    let is_only_copy = || {
        let is_colleague = |address: &str| {
            !user.has_address(address) && state.calendars.directory().knows(address)
        };
        is_external(state, uid, event) && !meeting.attendees().any(is_colleague)
    };
    // A user who saves an invitation creates the event here, but is still only its attendee.
    let is_guest = || is_invited && meeting.organizer().is_some() && !is_only_copy();
    let people = state.calendars.people().of(uid);
    let is_own = people.belongs_to(user) && !is_guest();
    // The app of its last guest may answer their cancellation by deleting it, which must not take it from the organizer.
    let is_removed_guest = meeting.organizer().is_some() && people.once_invited(user);

    if is_own || meeting.is_organized_by(user) {
        Role::Organizer
    } else if is_invited {
        Role::Attendee
    } else if is_meeting || is_removed_guest {
        Role::Bystander
    } else {
        Role::Colleague
    }
}

/// Whether the organizer is outside the network, so that Fasti has only an attendee's copy.
pub fn is_external(state: State<'_>, uid: &str, event: &Object) -> bool {
    let meeting = Meeting::of(event);
    let Some(organizer) = meeting.organizer() else { return false };

    // The author is stored as the tag of one address, and a user can have several.
    let author = state.calendars.people().of(uid).author;
    let is_author = |address: &str| {
        let all = state.calendars.directory().addresses_of(address).iter().map(String::as_str);
        all.chain([address]).any(|address| author == Some(Tag::of(address)))
    };

    if is_user(state, organizer) || is_author(organizer) {
        return false;
    }

    // Another system sends its invitations, or the author is among those who received one.
    is_invited_elsewhere(event) || meeting.attendees().any(is_author)
}

/// Whether a user saved an outsider's invitation. Its other recipients share its time, and keep their own details.
pub fn is_saved_invitation(state: State<'_>, uid: &str, event: &Object) -> bool {
    state.calendars.people().of(uid).author.is_some() && is_external(state, uid, event)
}

/// Whether an uploaded `copy` is this user's own invitation to an outsider's meeting, whose stored `event` does not list them yet.
///
/// A customer invites Ana, who saves the invitation, and later invites Ben. Saving his copy joins Ben to the same event.
pub fn joins(state: State<'_>, uid: &str, event: &Object, copy: &Object, user: &User) -> bool {
    let old = Meeting::of(event);
    let new = Meeting::of(copy);
    let copy_lists_user = new.find(None, new.address_among(&user.addresses)).is_some();

    copy_lists_user
        && old.organizer() == new.organizer()
        && role(state, uid, event, user) == Role::Bystander
        && is_saved_invitation(state, uid, event)
}

/// Whether an address belongs to a user at any office.
pub fn is_user(state: State<'_>, address: &str) -> bool {
    let is_internal = address::is_of_network(address) && !address::is_of_resource(address);
    is_internal || state.calendars.directory().knows(address)
}

/// Whether an address belongs to a user other than this one.
pub fn is_colleague(state: State<'_>, user: &User, address: &str) -> bool {
    !user.has_address(address) && is_user(state, address)
}
