//! Finds where the event of a synced item belongs.
//!
//! An item is either the original, which a user created in its calendar, or a copy, whose watermark names the office that wrote it.
//! The event's [`Home`] decides what a change to the item may do: see [`super::table`]. An [`ImportEdit`] has the item's change,
//! and an [`Observation`] has the facts about its calendar.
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
use fasti_model::{CopyOwner, ImportEdit, Observation, Provenance, Scheduling};
use fasti_policy::parts;
use fasti_replication::log::graph::Index;
use fasti_state::calendars::copies::{self, RecordedHome};
use fasti_state::calendars::documents::edit_of;
use fasti_state::rules::history;

use super::table::Home;
use crate::transaction::Transaction;

/// The path of the organizer's mail address in an edit.
pub(super) const ORGANIZER_ADDRESS: &str = "replyTo/imip";

/// From this feature level on, an import records whether its calendar is the organizer's.
const RECORDS_ORGANIZER: Level = Level(3);

pub(super) struct Finding {
    pub(super) home: Home,
    /// Whether it is unknown if the item is the original. Another office may then import the item's changes, so the caller must
    /// not overwrite it.
    pub(super) may_be_original: bool,
}

/// Whether an item counts as its event's original.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Originality {
    Original,
    Copy,
    /// Neither the item nor this office's record tells.
    Unknown,
}

/// An item of an existing event that is not a policy.
#[derive(Clone, Copy)]
struct Item<'a> {
    edit: &'a ImportEdit,
    observed: &'a Observation,
    /// The event in Fasti.
    event: &'a Object,
    /// Whether the item is in the calendar of the event's organizer.
    is_organizers: bool,
}

pub(super) fn of(tx: &Transaction<'_>, edit: &ImportEdit, observed: &Observation) -> Finding {
    let uid = &edit.uid;
    let certain = |home| Finding { home, may_be_original: false };
    if parts::is_part(uid) {
        return certain(if parts::is_meeting(uid) {
            Home::PolicyMeeting
        } else {
            Home::PolicyDate
        });
    }
    let Ok(stored) = tx.event(uid) else { return certain(Home::Here) };
    if stored.event.policy().is_some() {
        let is_approved = tx.policy(uid).lifecycle.was_approved();
        return certain(if is_approved { Home::ApprovedPolicy } else { Home::Policy });
    }

    let event = stored.event.object();
    let organizer = event.get("replyTo").and_then(|uris| uris["imip"].as_str());
    let is_organizers = edit.owner == CopyOwner::Organizer
        || organizer.is_some_and(|uri| Some(address::in_uri(uri)) == observed.address);
    let item = Item { edit, observed, event, is_organizers };
    let originality = originality(tx, item);

    // An organizer's own calendar is a home of the meeting that they created in Fasti.
    let home = match of_event(tx, item, originality) {
        Home::User if is_organizers => Home::Here,
        Home::OtherOffice if is_organizers && !is_inviter(tx, uid) => Home::Here,
        home => home,
    };
    Finding { home, may_be_original: originality == Originality::Unknown }
}

/// The home of an ordinary event. The first rule that applies decides.
fn of_event(tx: &Transaction<'_>, item: Item<'_>, originality: Originality) -> Home {
    let Item { edit, observed, event, is_organizers } = item;
    let uid = &edit.uid;

    // Fasti writes another calendar's meeting without its participants.
    let mut versions = edit.event.iter().chain(edit.before.iter().map(|(before, _)| before));
    let is_uninvited = edit.owner == CopyOwner::Shared
        && is_invited_elsewhere(event)
        && !versions.any(|version| version.contains_key("participants"));
    if is_uninvited {
        return Home::Organizer;
    }
    if originality == Originality::Original {
        return Home::Here;
    }

    // Another office's private event may have attendees that this office cannot see.
    let is_hidden =
        Privacy::of(event) != Privacy::Public && !tx.calendars().private().contains(uid);
    if is_hidden {
        return if has_details(tx, edit, observed) { Home::Here } else { Home::Organizer };
    }

    // The organizer's item is the home if the event began as a meeting. Inviting guests to another calendar's event does not
    // transfer its ownership.
    let first = history::edits(tx.state(), uid).first().copied();
    if is_organizers && first.is_some_and(|at| writes_field(tx, at, ORGANIZER_ADDRESS)) {
        return Home::Here;
    }
    // A *peer* is one of several equal items of an event without guests.
    if is_organizers || observed.is_peer(&edit.owner, event) {
        return by_creator(tx, uid, first, observed);
    }

    // The event is a meeting, and this calendar is not known to be its organizer's.
    if event.contains_key(ORGANIZER_CONNECTED) {
        return Home::Organizer;
    }
    if is_inviter(tx, uid) {
        return by_creator(tx, uid, first, observed);
    }

    // Older releases did not record whether the first calendar was the organizer's, so this one may be.
    // Its version counts as unverified.
    let may_be_organizers = edit.before.is_none()
        && originality == Originality::Unknown
        && first.is_some_and(|at| level_of(tx, at) < RECORDS_ORGANIZER);
    if may_be_organizers { Home::Here } else { Home::Organizer }
}

fn originality(tx: &Transaction<'_>, item: Item<'_>) -> Originality {
    let Item { edit, observed, event, is_organizers } = item;

    // A feed or a mailbox has only originals. An invitee's item can count as one, because their role limits their edits.
    if observed.calendar.is_none() || edit.owner.invitee().is_some() {
        return Originality::Original;
    }
    if observed.provenance == Some(Provenance::Copy) {
        return Originality::Copy;
    }

    let is_recorded = observed.provenance.is_some()
        || recorded(tx, &edit.uid) == Some(RecordedHome::Calendar(edit.subscription));
    let privacy = Privacy::of(event);
    if is_organizers {
        // Only a public event has a whole history, which could show another home.
        let is_original = is_recorded || privacy != Privacy::Public;
        return if is_original { Originality::Original } else { Originality::Unknown };
    }

    let is_meeting = event.contains_key("participants");
    if is_meeting {
        // Fasti sends this meeting's invitations.
        if !is_invited_elsewhere(event) {
            return Originality::Copy;
        }
        // These services report the owner's role in a meeting.
        if observed.scheduling == Scheduling::Service {
            return Originality::Original;
        }
        if event.contains_key(ORGANIZER_CONNECTED) {
            return Originality::Unknown;
        }
    }

    // A secret event stays at this office, so only another of its calendars (a *rival*) could have the original.
    if privacy == Privacy::Secret && !observed.has_rival {
        return Originality::Original;
    }
    if is_recorded || unverified_sources(event).eq(&observed.calendar) {
        return Originality::Original;
    }
    Originality::Unknown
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
fn by_creator(tx: &Transaction<'_>, uid: &str, first: Option<Index>, item: &Observation) -> Home {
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

    // This office recorded an import that created the event, and this item is only a copy.
    if is_copy && recorded(tx, uid).is_some() {
        return Home::OtherCalendar;
    }

    // The first edit's author is a user, a synced system, or absent.
    if let Some(first) = first {
        match log.person_of(first) {
            Some(name) if !name.starts_with(SYSTEM_PREFIX) => return in_fasti,
            Some(_) if !is_copy && tx.is_author_of(first) => return Home::Here,
            Some(_) => return Home::OtherCalendar,
            // Above the base level, an import always has an author.
            None if level_of(tx, first) != Level::BASE => return in_fasti,
            None if log.origin_of(first) != log.origin() => return Home::OtherCalendar,
            None => {}
        }
    }

    // A secret event has no history, and Fasti 0.1 recorded no author for an import. All that is known is whether another of this
    // office's calendars has an unmarked item of the event (a *rival*).
    if !item.has_rival {
        in_fasti
    } else if is_copy {
        Home::OtherCalendar
    } else {
        Home::Uncertain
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

/// Whether an entry is an edit that writes the field with this path.
pub(super) fn writes_field(tx: &Transaction<'_>, at: Index, field: &str) -> bool {
    edit_of(tx.log().graph(), at)
        .is_some_and(|edit| edit.fields.iter().any(|(path, _)| path == field))
}

/// The network's feature level when an entry was written.
fn level_of(tx: &Transaction<'_>, at: Index) -> Level {
    tx.log().levels().at(tx.log().graph(), &[at])
}

/// The office that a watermark names by the start of its ID.
pub(super) fn writer(tx: &Transaction<'_>, prefix: Option<&str>) -> Option<OfficeId> {
    let prefix = prefix?;
    tx.log().roster().offices().find(|office| office.to_string().starts_with(prefix)).copied()
}

/// Like [`writer`], if that is another member.
pub(super) fn other_writer(tx: &Transaction<'_>, prefix: Option<&str>) -> Option<OfficeId> {
    let log = tx.log();
    writer(tx, prefix).filter(|office| log.roster().has_member(office) && !log.is_own_key(office))
}

/// Whether a newly found item has this office's own watermark. The office then wrote it and lost its record of that, as after a
/// restore from a backup.
pub fn is_forgotten_copy(tx: &Transaction<'_>, observed: &Observation) -> bool {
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
    let state = tx.state();
    let organizer_edit = history::last_writer(state, uid, |path| path.starts_with("replyTo/"));
    let attendee_edit = || history::last_writer(state, uid, |path| path.ends_with("/sendTo/imip"));
    let first_edit = || history::edits(state, uid).first().copied();

    let invitation = organizer_edit.or_else(attendee_edit).or_else(first_edit);
    invitation.is_some_and(|at| tx.is_author_of(at))
}

/// Whether the event's first edit came from the system that is being imported.
pub(super) fn began_here(tx: &Transaction<'_>, uid: &str) -> bool {
    history::edits(tx.state(), uid).first().is_some_and(|at| tx.is_author_of(*at))
}
