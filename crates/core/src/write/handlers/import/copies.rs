//! Limits what a synced calendar changes through its copy of another calendar's event.

use crate::base::error::{CommandError, Object};
use crate::base::person::SYSTEM_PREFIX;
use crate::events::event;
use crate::events::meeting::Meeting;
use crate::events::origin::{ONLY_A_COPY, ORGANIZER_CONNECTED};
use crate::events::overrides;
use crate::events::privacy::Privacy;
use crate::events::responses::is_response;
use crate::events::status::Status;
use crate::model::ImportEdit;
use crate::replication::log::graph::Index;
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
    let is_copy = edit.before.as_ref().is_some_and(|(before, _)| before.contains_key(ONLY_A_COPY));
    let current = is_copy.then(|| tx.event(uid).ok()).flatten();
    let Some(current) = current.filter(|copy| copy.event.policy().is_none()) else {
        return Scope::All;
    };
    // Another office's private event may have attendees that this office cannot see.
    if current.event.privacy() != Privacy::Public && !calendars.private().contains(uid) {
        return Scope::Responses;
    }
    let first = history::edits(log, calendars, uid).first().copied();
    let is_meeting = current.event.kind() == fasti_calendar::Kind::Event
        && Meeting::of(current.event.object()).attendees().next().is_some();
    if is_meeting
        && (current.event.object().contains_key(ORGANIZER_CONNECTED) || !is_inviter(tx, uid))
    {
        Scope::Responses
    } else if first.is_some_and(|at| {
        !is_own(tx, at) && log.person_of(at).is_some_and(|name| name.starts_with(SYSTEM_PREFIX))
    }) {
        Scope::AllButDeletion
    } else {
        Scope::All
    }
}

/// Whether the item may be the original, whose changes another office imports. Restoring it would undo them.
pub(super) fn may_be_original(edit: &ImportEdit) -> bool {
    edit.before
        .as_ref()
        .and_then(|(before, _)| before.get(ONLY_A_COPY))
        .is_some_and(|is_sure| is_sure == false)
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

/// The edit without the changes that its calendar may not make.
pub(super) fn permitted(edit: &ImportEdit, scope: Scope) -> Result<ImportEdit, CommandError> {
    let mut edit = edit.clone();
    let Some((before, _)) = &mut edit.before else { return Ok(edit) };
    before.shift_remove(ONLY_A_COPY);
    if scope != Scope::All {
        let after = edit.event.take().filter(|after| !Status::has_cancellation(after));
        edit.event = Some(match after {
            Some(after) => limited(before, after, scope)?,
            None => before.clone(),
        });
    }
    Ok(edit)
}

fn limited(before: &Object, after: Object, scope: Scope) -> Result<Object, CommandError> {
    let dropped = &overrides::dropped(&after) - &overrides::dropped(before);
    if scope == Scope::AllButDeletion && dropped.is_empty() {
        return Ok(after);
    }
    let old = event::flatten(before)?;
    let mut edits = event::replace(&old, &event::flatten(&after)?);
    edits.retain(|path, leaf| match scope {
        Scope::Responses => leaf.is_some() && is_response(path),
        _ => {
            !event::is_kept(path)
                && overrides::recurrence_id(path).is_none_or(|id| !dropped.contains(&id.to_owned()))
        }
    });
    Ok(if edits.is_empty() {
        before.clone()
    } else {
        event::unflatten(&event::edited(old, &edits))
    })
}
