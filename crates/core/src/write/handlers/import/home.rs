//! Finds where the event of a synced item belongs.

use super::table::Home;
use crate::base::error::{CommandError, invalid};
use crate::base::ids::OfficeId;
use crate::base::level::Level;
use crate::base::person::SYSTEM_PREFIX;
use crate::events::meeting::Meeting;
use crate::events::origin::{CopyFacts, ORGANIZER_CONNECTED, is_invited_elsewhere};
use crate::events::privacy::Privacy;
use crate::events::status::Status;
use crate::model::{CopyOwner, ImportEdit, Observation};
use crate::policy::parts;
use crate::replication::log::graph::Index;
use crate::state::calendars::documents::edit_of;
use crate::state::rules::adoption::Basis;
use crate::state::rules::history;
use crate::write::transaction::Transaction;

pub(super) fn of(tx: &Transaction<'_>, edit: &ImportEdit, observed: &Observation) -> Home {
    let (log, calendars, uid) = (tx.log(), tx.calendars(), &edit.uid);
    if parts::is_part(uid) {
        return if parts::is_meeting(uid) { Home::PolicyMeeting } else { Home::PolicyDate };
    }
    let Ok(current) = tx.event(uid) else { return Home::Here };
    if current.event.policy().is_some() {
        let is_approved = tx.policy(uid).basis == Basis::Approved;
        return if is_approved { Home::ApprovedPolicy } else { Home::Policy };
    }
    // Fasti writes another calendar's meeting without its participants.
    let mut versions = edit.event.iter().chain(edit.before.iter().map(|(before, _)| before));
    if edit.owner == CopyOwner::Shared
        && is_invited_elsewhere(current.event.object())
        && !versions.any(|copy| copy.contains_key("participants"))
    {
        return Home::Organizer;
    }
    let facts = observed.copy.as_ref();
    let facts = facts.filter(|facts| edit.owner == CopyOwner::Shared || facts.is_organizers);
    let Some(facts) = facts else { return Home::Here };
    let first = history::edits(log, calendars, uid).first().copied();
    let source = source(tx, first, facts);
    let is_users = matches!(source, Source::Fasti | Source::AnotherItem)
        && !facts.is_organizers
        && calendars.people().of(uid).author.is_some();
    let here = if is_users { Home::User } else { Home::Here };
    let by_source = match source {
        Source::AnotherItem => Home::OtherCalendar,
        Source::Unknown => Home::Uncertain,
        Source::ThisItem | Source::Fasti => here,
    };
    // A copy that this office wrote restores the private details that it has lost.
    if facts.writer.is_some() && other_writer(tx, facts).is_none() {
        return here;
    }
    // Another office's private event may have attendees that this office cannot see.
    if current.event.privacy() != Privacy::Public && !calendars.private().contains(uid) {
        return Home::Organizer;
    }
    let is_meeting = current.event.kind() == fasti_calendar::Kind::Event
        && Meeting::of(current.event.object()).attendees().next().is_some();
    if facts.is_organizers {
        // Inviting guests to another calendar's event does not transfer its ownership.
        let began_as_meeting = first
            .and_then(|at| edit_of(log.graph(), at))
            .is_some_and(|edit| edit.fields.iter().any(|(path, _)| path == "replyTo/imip"));
        if began_as_meeting { here } else { by_source }
    } else if is_meeting && current.event.object().contains_key(ORGANIZER_CONNECTED) {
        Home::Organizer
    } else if is_meeting && !is_inviter(tx, uid) {
        // Older releases did not record whether the first calendar was the organizer's, so this one may be.
        // Its version counts as unverified.
        let is_undecided = edit.before.is_none()
            && facts.may_be_original
            && first.is_some_and(|at| level_of(tx, at) < Level(3));
        if is_undecided { here } else { Home::Organizer }
    } else {
        by_source
    }
}

/// Where an event began, as seen from the item that is being imported.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Source {
    ThisItem,
    Fasti,
    AnotherItem,
    /// This item or one in another of this office's calendars.
    Unknown,
}

/// Tells a copy from an original. The event's first edit decides for an item without a mark.
fn source(tx: &Transaction<'_>, first: Option<Index>, facts: &CopyFacts) -> Source {
    let unrecorded = match (facts.has_rival, facts.is_from_fasti) {
        (true, true) => Source::AnotherItem,
        (true, false) => Source::Unknown,
        (false, true) => Source::Fasti,
        (false, false) => Source::ThisItem,
    };
    // A confidential event has no history, and only this office's calendars have it.
    let Some(first) = first else { return unrecorded };
    let log = tx.log();
    match log.person_of(first) {
        Some(name) if !name.starts_with(SYSTEM_PREFIX) => Source::Fasti,
        Some(_) if !facts.is_from_fasti && is_own(tx, first) => Source::ThisItem,
        None if level_of(tx, first) != Level::BASE => Source::Fasti,
        // Fasti 0.1 recorded no author for an import.
        None if log.origin_of(first) == log.origin() => unrecorded,
        _ => Source::AnotherItem,
    }
}

fn level_of(tx: &Transaction<'_>, at: Index) -> Level {
    tx.log().levels().at(tx.log().graph(), &[at])
}

/// The other member that marked a newly found item as its copy.
fn other_writer(tx: &Transaction<'_>, facts: &CopyFacts) -> Option<OfficeId> {
    let (log, writer) = (tx.log(), facts.writer.as_deref()?);
    let office = log.roster().offices().find(|office| office.to_string().starts_with(writer))?;
    (log.roster().has_member(office) && !log.is_own_key(office)).then_some(*office)
}

/// Refuses to create an event from another member's copy of it. The copy may be edited, outdated or without its
/// attendees, and would merge into the real event.
pub(super) fn check_arrived(
    tx: &Transaction<'_>,
    edit: &ImportEdit,
    observed: &Observation,
) -> Result<(), CommandError> {
    if let Some(office) = observed.copy.as_ref().and_then(|facts| other_writer(tx, facts))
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
    let (log, calendars) = (tx.log(), tx.calendars());
    history::last_writer(log, calendars, uid, |path| path.starts_with("replyTo/"))
        .or_else(|| {
            history::last_writer(log, calendars, uid, |path| path.ends_with("/sendTo/imip"))
        })
        .or_else(|| history::edits(log, calendars, uid).first().copied())
        .is_some_and(|at| is_own(tx, at))
}

/// Whether the event's first edit came from the system that is being imported.
pub(super) fn began_here(tx: &Transaction<'_>, uid: &str) -> bool {
    history::edits(tx.log(), tx.calendars(), uid).first().is_some_and(|at| is_own(tx, *at))
}

fn is_own(tx: &Transaction<'_>, at: Index) -> bool {
    let log = tx.log();
    log.origin_of(at) == log.origin() && log.person_of(at).as_deref() == tx.actor().name()
}
