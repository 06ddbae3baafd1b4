//! The rules that depend on an event's owner: who may make it private, and whether Fasti mails its invitations.
//!
//! An event's owner is its *organizer*, or else the user who created it. The field `INVITE` is false if Fasti must not mail
//! a meeting's invitations, because another program or another copy of the meeting does.

use std::collections::BTreeSet;

use fasti_base::error::{CommandError, Object, invalid};
use fasti_base::person::{SYSTEM_PREFIX, User};
use fasti_base::warning::{Warning, WarningKind};
use fasti_events::address;
use fasti_events::event::{self, FieldEdits, Leaf};
use fasti_events::meeting::Meeting;
use fasti_events::origin::{INVITE, is_invited_elsewhere};
use fasti_events::place::{CALENDAR, CALENDAR_UIDS, KNOWN_AS, Place, is_calendar};
use fasti_events::privacy::Privacy;
use fasti_events::status::Status;
use fasti_state::State;
use fasti_state::rules::meetings::{self, Role};
use fasti_state::rules::{history, privacy};

use super::Request;
use super::target::EditTarget;

const STAYS_PRIVATE: &str = "another office made this event private and keeps its own version; ask an operator there to make it public";

/// The addresses that a warning lists.
const LISTED_MAX: usize = 10;

/// Refuses a user's edit that would take an event from its owner, or put it into another user's private calendar.
pub(super) fn check(
    state: State<'_>,
    target: &EditTarget<'_>,
    user: &User,
    edits: &FieldEdits,
) -> Result<(), CommandError> {
    let uid = target.uid();
    if let Some(calendar) = edits.get(CALENDAR).and_then(|leaf| leaf.as_ref()?.as_str()) {
        let calendar = format!("{CALENDAR_UIDS}{calendar}");
        if meetings::people_if_restricted(state, &calendar)
            .is_some_and(|people| !people.belongs_to(user))
        {
            return Err(meetings::private_to_another_user(&calendar));
        }
    }

    let listed = target.current().filter(|copy| Place::of(uid, copy.event.object()).is_some());
    let Some(event) = listed.map(|copy| copy.event.object()) else { return Ok(()) };
    let privacy_of = |fields| privacy::effective(state, uid, fields);
    let after = event::edited(target.fields().clone(), edits);
    let becomes_private = !is_calendar(uid)
        && privacy_of(target.fields()) == Privacy::Public
        && privacy_of(&after) != Privacy::Public;
    if !becomes_private {
        return Ok(());
    }

    match meetings::role(state, uid, event, user) {
        Role::Organizer => Ok(()),
        // A colleague is any user but the creator of an event without attendees.
        Role::Colleague if is_from_system(state, uid) => Err(CommandError::NotAllowed(format!(
            "event {uid:?} comes from a connected calendar; make it private there"
        ))),
        Role::Colleague if state.calendars.people().of(uid).author.is_none() => Ok(()),
        _ => Err(CommandError::NotAllowed(format!(
            "only the user who organizes or created event {uid:?} can make it private"
        ))),
    }
}

/// Warns if an edit makes an event public while another office keeps a private version of it.
pub(super) fn warn_of_private_version(
    state: State<'_>,
    uid: &str,
    edits: &FieldEdits,
) -> Option<Warning> {
    let is_public = !Privacy::is_restricted(edits.get(Privacy::FIELD)?.as_ref());
    if !is_public {
        return None;
    }
    let is_private_elsewhere =
        privacy::owners(state, uid).iter().any(|owner| *owner != state.log.origin());
    is_private_elsewhere.then(|| Warning::new(WarningKind::PrivateElsewhere, STAYS_PRIVATE))
}

/// Turns mail off for a meeting that an app saves on an outsider's behalf, and for a second copy of a meeting. Turns it on
/// again when the organizer edits a meeting that came from a file. An edit that sets `INVITE` itself is left alone.
pub(super) fn set_inviter(request: Request<'_>, target: &EditTarget<'_>, edits: &mut FieldEdits) {
    let Request { state, user, channel, .. } = request;
    if edits.is_empty() || edits.get(INVITE).is_some_and(Option::is_some) {
        return;
    }
    let after = event::unflatten(&event::edited(target.fields().clone(), edits));
    let meeting = Meeting::of(&after);
    if meeting.attendees().next().is_none() {
        return;
    }

    let is_organizer = user.is_some_and(|user| meeting.is_organized_by(user));
    // A second copy was saved in another calendar, with the UID of an existing event.
    let is_second_copy = after.contains_key(KNOWN_AS);
    let was_mail_off = target.fields().get(INVITE) == Some(&Leaf::Bool(false));

    let is_mail_off = if channel.is_app() && is_second_copy && target.current().is_none() {
        true
    } else if is_organizer {
        // A second copy and a synced meeting stay off, because their original invites.
        let has_original = || is_second_copy || is_from_system(state, target.uid());
        was_mail_off && has_original()
    } else if was_mail_off && user.is_some() {
        // Replacing the whole event must not turn mail on by omitting the member.
        true
    } else if is_invited_elsewhere(&after) {
        true
    } else {
        channel.is_app() && user.is_some() && has_outside_organizer(state, target, &meeting)
    };

    match (was_mail_off, is_mail_off) {
        (false, true) => edits.insert(INVITE.into(), Some(Leaf::Bool(false))),
        (true, false) => edits.insert(INVITE.into(), None),
        // Drops the request's removal of the field, if it has one.
        (true, true) => edits.remove(INVITE),
        (false, false) => None,
    };
}

/// Whether a connected system created the event.
fn is_from_system(state: State<'_>, uid: &str) -> bool {
    let creator = history::edits(state, uid).first().and_then(|at| state.log.person_of(*at));
    creator.is_some_and(|name| name.starts_with(SYSTEM_PREFIX))
}

/// Whether the organizer of `meeting`, which is the target after the edit, is none of the network's users.
fn has_outside_organizer(state: State<'_>, target: &EditTarget<'_>, meeting: &Meeting) -> bool {
    match target.current().map(|copy| copy.event.object()) {
        Some(before) if Meeting::of(before).organizer() == meeting.organizer() => {
            meetings::is_external(state, target.uid(), before)
        }
        _ => meeting.organizer().is_some_and(|address| !meetings::is_user(state, address)),
    }
}

/// Refuses to add a user of another office to a private meeting. Its details stay at this office, so no invitation would arrive.
pub(super) fn check_new_invitees(
    state: State<'_>,
    target: &EditTarget<'_>,
    after: &Object,
) -> Result<(), CommandError> {
    let invited = target.current().map(|copy| remote_invitees(state, copy.event.object()));
    let added = &remote_invitees(state, after) - &invited.unwrap_or_default();
    if added.is_empty() {
        return Ok(());
    }
    let problem = format!(
        "a private or confidential event stays at this office, so it cannot invite {}; make it public, or remove them",
        listed(&added)
    );
    Err(invalid("participants", problem))
}

/// Tells the organizer of a private meeting which invitees will not see its details.
pub(super) fn warn_of_remote_invitees(
    state: State<'_>,
    after: &Object,
    is_secret: bool,
) -> Option<Warning> {
    let remote = remote_invitees(state, after);
    if remote.is_empty() || Status::has_cancellation(after) {
        return None;
    }

    let result = if is_secret { "will not see it" } else { "will see only \"Busy\"" };
    Some(Warning::new(
        WarningKind::StaysPrivate,
        format!(
            "this event is private, so invitees at other offices {result}: {}",
            listed(&remote)
        ),
    ))
}

/// The addresses of an event's attendees who are users of other offices.
fn remote_invitees(state: State<'_>, event: &Object) -> BTreeSet<String> {
    let own_domain = address::of_person("_", &state.log.address_name_of(&state.log.office()));
    let is_remote = |address: &&str| {
        let has_other_offices_domain = address::is_of_network(address)
            && !state.calendars.directory().is_local(address)
            && address.rsplit('@').next() != own_domain.rsplit('@').next();
        state.calendars.directory().is_remote(address) || has_other_offices_domain
    };
    let meeting = Meeting::of(event);
    meeting.attendees().filter(is_remote).map(str::to_owned).collect()
}

fn listed(addresses: &BTreeSet<String>) -> String {
    let first: Vec<&str> = addresses.iter().take(LISTED_MAX).map(String::as_str).collect();
    match addresses.len().saturating_sub(LISTED_MAX) {
        0 => first.join(", "),
        more => format!("{} and {more} more", first.join(", ")),
    }
}
