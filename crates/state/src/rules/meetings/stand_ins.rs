//! Keeps a synced system from reading or overwriting a private event.
//!
//! A system that may not have the details gets a stand-in. An edit of that stand-in must not be imported, because it would replace
//! the real event. An edit of a *real copy*, which the system got some other way, is imported.
//!
//! An [`ImportEdit`] has the system's version (`event`), the last version that both sides shared (`before`), and the synced
//! calendar's *role* in the event (`owner`). [`EventPeople`] has the user who created the event (`author`), the user or system that
//! *made it private* (`owner`), and the systems with a copy that did not come from Fasti (`sources`).

use fasti_base::actor::Actor;
use fasti_base::person::Tag;
use fasti_events::origin::{is_external_meeting, is_invited_elsewhere};
use fasti_events::privacy::BUSY;
use fasti_model::systems::Subscription;
use fasti_model::{CopyOwner, ImportEdit};

use super::people_if_private;
use crate::State;
use crate::calendars::people::EventPeople;

/// Whether a subscription gets the details of a private event: it asked for them, or the event came from it.
pub fn shares_with(people: &EventPeople, subscription: &Subscription) -> bool {
    let system = Actor::system(&subscription.name).name().map(Tag::of);
    let made_private_by = people.owner;
    let is_source = |tag: Tag| made_private_by == Some(tag) || people.sources.contains(&tag);
    // Mail sends a private event only to its guests. For a user's event, a list of recipients still needs the option.
    let mails_shared_event = subscription.target.is_mail() && !people.is_restricted();
    subscription.target.gets_private_details()
        || mails_shared_event
        || system.is_some_and(is_source)
}

/// Whether an edit comes from a system that has only the stand-in for a private event, and so must not change it.
pub fn is_edit_of_stand_in(
    state: State<'_>,
    subscription: &Subscription,
    edit: &ImportEdit,
) -> bool {
    let Some(people) = people_if_private(state, &edit.uid) else { return false };
    let is_known_only_from_invitees = || {
        let copy = state.event(&edit.uid);
        copy.is_some_and(|copy| is_external_meeting(copy.event.object()))
    };
    let has_original = || is_another_original(&people, edit) || was_invited(state, &people, edit);

    let role = &edit.owner;
    let is_real_copy = match role {
        // The event has no organizer, or the role is unknown.
        CopyOwner::Shared => has_original(),
        // The event has moved from this calendar to another. This role is encoded as an attendee, so it must precede that arm.
        _ if role.is_former() => false,
        // This role proves nothing, because adding an attendee to a stand-in makes it an organizer's copy too.
        CopyOwner::Organizer => is_known_only_from_invitees() || has_original(),
        // A stand-in names no organizer, so an invitee's copy is a real invitation.
        CopyOwner::Attendee(_) | CopyOwner::Room(_) => true,
    };
    !is_real_copy && !shares_with(&people, subscription)
}

/// Whether a newly found item is a second original of an event that came from a synced calendar.
///
/// Several synced calendars can have one event. But if a user created it, a calendar gains no claim to it by knowing its UID.
fn is_another_original(people: &EventPeople, edit: &ImportEdit) -> bool {
    let Some(copy) = &edit.event else { return false };
    let made_private_by = people.owner;
    let came_from_calendar = people.author.is_none()
        && made_private_by.is_some_and(|system| people.sources.contains(&system));
    let has_details = copy.get("title").is_none_or(|title| title != BUSY);
    edit.before.is_none() && came_from_calendar && has_details
}

/// Whether a calendar had a real invitation before it took the event over.
///
/// Ann's calendar invites Bob to a private meeting, which then passes to Bob. His copy's `replyTo` changes from Ann to him, so it
/// is no longer an attendee's. But its earlier version names the stored organizer, and a stand-in would have named none.
fn was_invited(state: State<'_>, people: &EventPeople, edit: &ImportEdit) -> bool {
    let Some((before, _)) = &edit.before else { return false };
    let Some(after) = &edit.event else { return false };
    let Some(organizer) = before.get("replyTo") else { return false };
    if people.author.is_some() || after.get("replyTo") == Some(organizer) {
        return false;
    }

    state.event(&edit.uid).is_some_and(|stored| {
        let stored = stored.event.object();
        let other_system_invites = is_invited_elsewhere(stored);
        other_system_invites && stored.get("replyTo") == Some(organizer)
    })
}
