//! Finds where the event of a synced item belongs.
//!
//! An *item* is an entry in an external calendar that this office syncs. It is either the *original*, which a user created there, or
//! a *copy* that Fasti wrote, with a mark that names the writing office. The event's [`Home`] decides what a change to the item
//! may do: see [`super::table`]. An [`ImportEdit`] has the item's change, and an [`Observation`] has the facts about its calendar.
//!
//! The import that creates an event records its home. For an event that came from Fasti, from another office or from an
//! earlier release, the author of its first edit tells.

use fasti_base::error::{CommandError, Object, invalid};
use fasti_base::ids::OfficeId;
use fasti_base::level::Level;
use fasti_base::person::{SYSTEM_PREFIX, Tag};
use fasti_events::address;
use fasti_events::origin::{ORGANIZER_CONNECTED, is_invited_elsewhere, unverified_sources};
use fasti_events::privacy::{Privacy, is_redacted};
use fasti_events::status::Status;
use fasti_policy::parts;
use fasti_replication::log::graph::Index;

use super::table::Home;
use crate::model::{CopyOwner, ImportEdit, Observation, Provenance, Scheduling};
use crate::state::calendars::copies::{self, RecordedHome};
use crate::state::calendars::documents::edit_of;
use crate::state::rules::history;
use crate::write::transaction::Transaction;

/// Returns the event's home, and whether it is unknown if the item is the original. If that is true, another office may
/// import the item's changes, so the caller must not overwrite it.
pub(super) fn of(tx: &Transaction<'_>, edit: &ImportEdit, observed: &Observation) -> (Home, bool) {
    let uid = &edit.uid;
    if parts::is_part(uid) {
        let home = if parts::is_meeting(uid) { Home::PolicyMeeting } else { Home::PolicyDate };
        return (home, false);
    }
    let Ok(current) = tx.event(uid) else { return (Home::Here, false) };
    if current.event.policy().is_some() {
        let is_approved = tx.policy(uid).lifecycle.was_approved();
        let home = if is_approved { Home::ApprovedPolicy } else { Home::Policy };
        return (home, false);
    }

    // Whether the item is in the calendar of the event's organizer.
    let event = current.event.object();
    let organizer = event.get("replyTo").and_then(|uris| uris["imip"].as_str());
    let is_organizers = edit.owner == CopyOwner::Organizer
        || organizer.is_some_and(|uri| Some(address::in_uri(uri)) == observed.address);
    let is_original = is_original(tx, edit, observed, event, is_organizers);

    let home = match of_event(tx, edit, observed, event, is_organizers, is_original) {
        Home::User if is_organizers => Home::Here,
        Home::OtherOffice if is_organizers && !is_inviter(tx, uid) => Home::Here,
        home => home,
    };
    (home, is_original.is_none())
}

/// The home of an ordinary event. The first rule that applies decides.
fn of_event(
    tx: &Transaction<'_>,
    edit: &ImportEdit,
    observed: &Observation,
    event: &Object,
    is_organizers: bool,
    is_original: Option<bool>,
) -> Home {
    let uid = &edit.uid;

    // Fasti writes another calendar's meeting without its participants.
    let mut versions = edit.event.iter().chain(edit.before.iter().map(|(before, _)| before));
    let is_uninvited = edit.owner == CopyOwner::Shared
        && is_invited_elsewhere(event)
        && !versions.any(|copy| copy.contains_key("participants"));
    if is_uninvited {
        return Home::Organizer;
    }
    if is_original == Some(true) {
        return Home::Here;
    }

    // Another office's private event may have attendees that this office cannot see.
    let is_hidden =
        Privacy::of(event) != Privacy::Public && !tx.calendars().private().contains(uid);
    if is_hidden {
        return if has_details(tx, edit, observed) { Home::Here } else { Home::Organizer };
    }

    // Inviting guests to another calendar's event does not transfer its ownership.
    let first = history::edits(tx.log(), tx.calendars(), uid).first().copied();
    if is_organizers && first.is_some_and(|at| names_organizer(tx, at)) {
        return Home::Here;
    }
    if is_organizers || observed.is_peer(&edit.owner, event) {
        return beginning(tx, uid, first, observed);
    }
    if event.contains_key(ORGANIZER_CONNECTED) {
        return Home::Organizer;
    }
    if is_inviter(tx, uid) {
        return beginning(tx, uid, first, observed);
    }

    // Older releases did not record whether the first calendar was the organizer's, so this one may be.
    // Its version counts as unverified.
    let may_be_organizers = edit.before.is_none()
        && is_original.is_none()
        && first.is_some_and(|at| level_of(tx, at) < Level(3));
    if may_be_organizers { Home::Here } else { Home::Organizer }
}

/// Whether the item counts as the event's original. `None` if neither the item nor this office's record tells.
fn is_original(
    tx: &Transaction<'_>,
    edit: &ImportEdit,
    observed: &Observation,
    event: &Object,
    is_organizers: bool,
) -> Option<bool> {
    // An invitee's role limits their edits.
    if observed.calendar.is_none() || edit.owner.invitee().is_some() {
        return Some(true);
    }
    if observed.provenance == Some(Provenance::Copy) {
        return Some(false);
    }

    let is_recorded = observed.provenance.is_some()
        || recorded(tx, &edit.uid) == Some(RecordedHome::Calendar(edit.subscription));
    let privacy = Privacy::of(event);
    if is_organizers {
        // Only a public event has a whole history.
        return (is_recorded || privacy != Privacy::Public).then_some(true);
    }

    let is_meeting = event.contains_key("participants");
    if is_meeting {
        if !is_invited_elsewhere(event) {
            return Some(false);
        }
        // These services report the owner's role in a meeting.
        if observed.scheduling == Scheduling::Service {
            return Some(true);
        }
        if event.contains_key(ORGANIZER_CONNECTED) {
            return None;
        }
    }

    if privacy == Privacy::Secret && !observed.has_rival {
        return Some(true);
    }
    (is_recorded || unverified_sources(event).eq(&observed.calendar)).then_some(true)
}

/// Whether a newly found item has the details of a private event that this office lacks, and may supply them.
fn has_details(tx: &Transaction<'_>, edit: &ImportEdit, observed: &Observation) -> bool {
    let is_detailed = |item: &Object| !Status::has_cancellation(item) && !is_redacted(item);
    edit.before.is_none()
        && edit.event.as_ref().is_some_and(is_detailed)
        && other_writer(tx, observed.writer.as_deref()).is_none()
}

/// Returns the home according to where the event was created. `first` is its first edit, or `None` if the log has no edits
/// of it.
fn beginning(tx: &Transaction<'_>, uid: &str, first: Option<Index>, item: &Observation) -> Home {
    let log = tx.log();
    let is_copy = item.provenance == Some(Provenance::Copy);
    let author = tx.calendars().people().of(uid).author;

    // The home if the event was created in Fasti.
    let in_fasti = if first.is_some_and(|at| !is_creators_calendar(tx, at, author, item)) {
        Home::OtherOffice
    } else if author.is_some() {
        Home::User
    } else {
        Home::Here
    };

    // The first edit names a user, a synced system, or no one.
    match first.map(|at| (at, log.person_of(at))) {
        _ if is_copy && recorded(tx, uid).is_some() => Home::OtherCalendar,
        Some((_, Some(name))) if !name.starts_with(SYSTEM_PREFIX) => in_fasti,
        Some((at, Some(_))) if !is_copy && tx.is_author_of(at) => Home::Here,
        Some((_, Some(_))) => Home::OtherCalendar,
        Some((at, None)) if level_of(tx, at) != Level::BASE => in_fasti,
        Some((at, None)) if log.origin_of(at) != log.origin() => Home::OtherCalendar,
        // A confidential event has no history, and Fasti 0.1 recorded no author for an import.
        _ if !item.has_rival => in_fasti,
        _ if is_copy => Home::OtherCalendar,
        _ => Home::Uncertain,
    }
}

/// Whether the office that wrote an event's first edit syncs the item's calendar, or the event's author owns it.
fn is_creators_calendar(
    tx: &Transaction<'_>,
    first: Index,
    author: Option<Tag>,
    item: &Observation,
) -> bool {
    let log = tx.log();
    let office = log.origin_of(first);
    let is_office = |prefix: &str| {
        log.roster().keys(&office).iter().any(|key| key.to_string().starts_with(prefix))
    };
    let is_author = |address: &str| {
        let all = tx.calendars().directory().addresses_of(address).iter().map(String::as_str);
        all.chain([address]).any(|address| author == Some(Tag::of(address)))
    };
    office == log.origin()
        || item.last_writer.as_deref().is_some_and(is_office)
        || item.address.as_deref().is_some_and(is_author)
}

/// The home that this office recorded when an import created the event, if any.
pub(super) fn recorded(tx: &Transaction<'_>, uid: &str) -> Option<RecordedHome> {
    copies::home(tx.calendars().people().pages(), uid)
}

fn names_organizer(tx: &Transaction<'_>, at: Index) -> bool {
    edit_of(tx.log().graph(), at)
        .is_some_and(|edit| edit.fields.iter().any(|(path, _)| path == "replyTo/imip"))
}

/// The network's feature level when an entry was written.
fn level_of(tx: &Transaction<'_>, at: Index) -> Level {
    tx.log().levels().at(tx.log().graph(), &[at])
}

/// The office that a mark names by the start of its ID.
pub(super) fn writer(tx: &Transaction<'_>, prefix: Option<&str>) -> Option<OfficeId> {
    let prefix = prefix?;
    tx.log().roster().offices().find(|office| office.to_string().starts_with(prefix)).copied()
}

/// Like [`writer`], if that is another member.
pub(super) fn other_writer(tx: &Transaction<'_>, prefix: Option<&str>) -> Option<OfficeId> {
    let log = tx.log();
    writer(tx, prefix).filter(|office| log.roster().has_member(office) && !log.is_own_key(office))
}

/// Whether a newly found item has this office's own mark. The office then wrote it and lost its record of that, as after a
/// restore from a backup.
pub(crate) fn is_forgotten_copy(tx: &Transaction<'_>, observed: &Observation) -> bool {
    writer(tx, observed.writer.as_deref()).is_some_and(|office| tx.log().is_own_key(&office))
}

/// Refuses to create an event from another member's copy of it. The copy may be edited, outdated or without its
/// attendees, and would merge into the real event.
pub(super) fn check_arrived(
    tx: &Transaction<'_>,
    edit: &ImportEdit,
    observed: &Observation,
) -> Result<(), CommandError> {
    if let Some(office) = other_writer(tx, observed.writer.as_deref())
        && edit.event.as_ref().is_some_and(|copy| !Status::has_cancellation(copy))
        && !parts::is_part(&edit.uid)
        && tx.event(&edit.uid).is_err()
    {
        let name = tx.log().current_name(&office);
        return Err(invalid(
            "uid",
            format!("{name} wrote this copy of an event that has not reached this office"),
        ));
    }
    Ok(())
}

/// Whether the meeting came from the system that is being imported.
pub(super) fn is_inviter(tx: &Transaction<'_>, uid: &str) -> bool {
    let log = tx.log();
    let calendars = tx.calendars();
    let organizer_edit =
        history::last_writer(log, calendars, uid, |path| path.starts_with("replyTo/"));
    let attendee_edit =
        || history::last_writer(log, calendars, uid, |path| path.ends_with("/sendTo/imip"));
    let first_edit = || history::edits(log, calendars, uid).first().copied();

    let invitation = organizer_edit.or_else(attendee_edit).or_else(first_edit);
    invitation.is_some_and(|at| tx.is_author_of(at))
}

/// Whether the event's first edit came from the system that is being imported.
pub(super) fn began_here(tx: &Transaction<'_>, uid: &str) -> bool {
    history::edits(tx.log(), tx.calendars(), uid).first().is_some_and(|at| tx.is_author_of(*at))
}
