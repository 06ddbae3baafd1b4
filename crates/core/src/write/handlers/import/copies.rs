//! Limits what a synced calendar changes through its copy of another calendar's event.

use fasti_calendar::ical;

use crate::base::error::{CommandError, Object, invalid};
use crate::base::ids::OfficeId;
use crate::base::level::Level;
use crate::base::person::SYSTEM_PREFIX;
use crate::events::meeting::Meeting;
use crate::events::origin::{CopyFacts, ONLY_A_COPY, ORGANIZER_CONNECTED, UNVERIFIED};
use crate::events::privacy::Privacy;
use crate::events::responses::is_response;
use crate::events::status::Status;
use crate::events::{event, overrides, time_fields, timing};
use crate::model::{CopyOwner, ImportEdit};
use crate::policy::parts;
use crate::replication::log::graph::Index;
use crate::state::calendars::documents::edit_of;
use crate::state::rules::history;
use crate::write::transaction::Transaction;

/// What an edit of a copy may change in the original.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Scope {
    All,
    /// It is another system's event, which the copy cannot delete in whole or in part.
    AllButDeletion,
    /// It is another organizer's meeting.
    Responses,
}

pub(super) fn scope(tx: &Transaction<'_>, edit: &ImportEdit) -> Scope {
    let (log, calendars, uid) = (tx.log(), tx.calendars(), &edit.uid);
    let facts = facts(edit).filter(|facts| edit.owner == CopyOwner::Shared || facts.is_organizers);
    let Some(facts) = facts else { return Scope::All };
    let Some(current) = tx.event(uid).ok().filter(|copy| copy.event.policy().is_none()) else {
        return Scope::All;
    };
    // A copy that this office wrote restores the private details that it has lost.
    if facts.writer.is_some() && other_writer(tx, &facts).is_none() {
        return Scope::All;
    }
    // Another office's private event may have attendees that this office cannot see.
    if current.event.privacy() != Privacy::Public && !calendars.private().contains(uid) {
        return Scope::Responses;
    }
    let first = history::edits(log, calendars, uid).first().copied();
    let is_meeting = current.event.kind() == fasti_calendar::Kind::Event
        && Meeting::of(current.event.object()).attendees().next().is_some();
    let may_be_elsewhere =
        matches!(source(tx, first, &facts), Source::AnotherItem | Source::Unknown);
    if facts.is_organizers {
        // Inviting guests to another calendar's event does not transfer its ownership.
        let began_as_meeting = first
            .and_then(|at| edit_of(log.graph(), at))
            .is_some_and(|edit| edit.fields.iter().any(|(path, _)| path == "replyTo/imip"));
        let is_owner = began_as_meeting || !may_be_elsewhere;
        if is_owner { Scope::All } else { Scope::AllButDeletion }
    } else if is_meeting && current.event.object().contains_key(ORGANIZER_CONNECTED) {
        Scope::Responses
    } else if is_meeting && !is_inviter(tx, uid) {
        // Older releases did not record whether the first calendar was the organizer's, so this one may be.
        // Its version counts as unverified.
        let is_undecided = edit.before.is_none()
            && facts.may_be_original
            && first.is_some_and(|at| level_of(tx, at) < Level(3));
        if is_undecided { Scope::All } else { Scope::Responses }
    } else if may_be_elsewhere {
        Scope::AllButDeletion
    } else {
        Scope::All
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

fn facts(edit: &ImportEdit) -> Option<CopyFacts> {
    let version = edit.before.as_ref().map(|(before, _)| before).or(edit.event.as_ref())?;
    serde_json::from_value(version.get(ONLY_A_COPY)?.clone()).ok()
}

/// See [`CopyFacts::may_be_original`].
pub(super) fn may_be_original(edit: &ImportEdit) -> bool {
    facts(edit).is_some_and(|facts| facts.may_be_original)
}

/// The other member that marked a newly found item as its copy.
fn other_writer(tx: &Transaction<'_>, facts: &CopyFacts) -> Option<OfficeId> {
    let (log, writer) = (tx.log(), facts.writer.as_deref()?);
    let office = log.roster().offices().find(|office| office.to_string().starts_with(writer))?;
    (log.roster().has_member(office) && !log.is_own_key(office)).then_some(*office)
}

/// Refuses to create an event from another member's copy of it. The copy may be edited, outdated or without its
/// attendees, and would merge into the real event.
pub(super) fn check_arrived(tx: &Transaction<'_>, edit: &ImportEdit) -> Result<(), CommandError> {
    if let Some(office) = facts(edit).and_then(|facts| other_writer(tx, &facts))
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

fn is_own(tx: &Transaction<'_>, at: Index) -> bool {
    let log = tx.log();
    log.origin_of(at) == log.origin() && log.person_of(at).as_deref() == tx.actor().name()
}

/// Whether a copy is marked private, in whole or in part, while its public event belongs to a user or another calendar.
pub(super) fn hides_original(tx: &Transaction<'_>, edit: &ImportEdit) -> bool {
    let (log, calendars, uid) = (tx.log(), tx.calendars(), &edit.uid);
    let Some(facts) = facts(edit) else { return false };
    let first = history::edits(log, calendars, uid).first().copied();
    let fields = edit.event.as_ref().and_then(|copy| event::flatten(copy).ok()).unwrap_or_default();
    Privacy::of_fields(&fields).max(Privacy::of_occurrences(&fields)) != Privacy::Public
        && !calendars.private().contains(uid)
        && tx.event(uid).is_ok_and(|copy| copy.event.privacy() == Privacy::Public)
        && !first.is_some_and(|at| is_own(tx, at))
        && matches!(source(tx, first, &facts), Source::Fasti | Source::AnotherItem)
        && match scope(tx, edit) {
            Scope::All => !facts.is_organizers && calendars.people().of(uid).author.is_some(),
            Scope::AllButDeletion => true,
            Scope::Responses => false,
        }
}

/// The edit without the changes that its calendar may not make. `None` if nothing counts of a newly found item.
pub(super) fn permitted(
    tx: &Transaction<'_>,
    edit: &ImportEdit,
) -> Result<Option<ImportEdit>, CommandError> {
    let (scope, mut edit) = (scope(tx, edit), edit.clone());
    for version in edit.event.iter_mut().chain(edit.before.iter_mut().map(|(before, _)| before)) {
        version.shift_remove(ONLY_A_COPY);
        if scope == Scope::Responses {
            version.shift_remove(UNVERIFIED);
        }
    }
    if scope != Scope::All {
        let after = edit.event.take().filter(|after| !Status::has_cancellation(after));
        edit.event = Some(match (&edit.before, after) {
            (Some((before, _)), Some(after)) => limited(before, after, scope)?,
            (Some((before, _)), None) => {
                let mut kept = before.clone();
                // The organizer cancels their invitations, and the event itself stays.
                if edit.owner == CopyOwner::Organizer && scope == Scope::AllButDeletion {
                    kept.retain(|name, _| name != "participants" && name != "replyTo");
                }
                kept
            }
            (None, Some(after)) if scope == Scope::AllButDeletion => {
                limited(&ical::as_read(tx.event(&edit.uid)?.event.object()), after, scope)?
            }
            (None, _) => return Ok(None),
        });
    }
    Ok(Some(edit))
}

fn limited(before: &Object, after: Object, scope: Scope) -> Result<Object, CommandError> {
    let dropped = &overrides::dropped(&after) - &overrides::dropped(before);
    let keeps_schedule = scope == Scope::AllButDeletion
        && (timing::is_shortened(before, &after) || loses_added_dates(before, &after));
    if scope == Scope::AllButDeletion && dropped.is_empty() && !keeps_schedule {
        return Ok(after);
    }
    let old = event::flatten(before)?;
    let mut edits = event::replace(&old, &event::flatten(&after)?);
    edits.retain(|path, leaf| match scope {
        Scope::Responses => leaf.is_some() && is_response(path),
        _ if keeps_schedule && time_fields::is_of_series(path) => false,
        _ => {
            !event::is_kept(path)
                && overrides::recurrence_id(path)
                    .is_none_or(|id| !keeps_schedule && !dropped.contains(&id.to_owned()))
        }
    });
    Ok(if edits.is_empty() {
        before.clone()
    } else {
        event::unflatten(&event::edited(old, &edits))
    })
}

/// Whether an occurrence that was added by date (`RDATE`) is gone, while the rules are unchanged.
fn loses_added_dates(before: &Object, after: &Object) -> bool {
    let added = |event: &Object| {
        let live = overrides::all(event).filter(|(_, patch)| !overrides::is_excluded(patch));
        overrides::not_in_rules(event, live.map(|(id, _)| id.as_str())).len()
    };
    added(after) < added(before) && timing::has_same_occurrences(before, after)
}
