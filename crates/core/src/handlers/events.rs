//! Commands that write one event or calendar.

use super::{claims, invitations};
use crate::command::Save;
use crate::error::{CommandError, Condition, Object, Written};
use crate::events::place::{CALENDAR_UIDS, Place};
use crate::events::policy::{PolicyEvent, name_in_payload};
use crate::events::privacy::Privacy;
use crate::interpret::{Change, Effect, Interpretation};
use crate::rules::invitations::Invited;
use crate::rules::{history, policies};
use crate::transaction::Transaction;

/// Interprets a change and applies it.
pub(crate) fn write(
    tx: &mut Transaction<'_>,
    uid: &str,
    change: Change<'_>,
    condition: &Condition,
) -> Result<Written, CommandError> {
    let interpretation = tx.interpret(uid, change, condition)?;
    apply(tx, uid, interpretation)
}

pub(crate) fn publish(
    tx: &mut Transaction<'_>,
    publication: &PolicyEvent,
) -> Result<Written, CommandError> {
    let change = Change::Publish(publication);
    let written = write(tx, &publication.uid(), change, &publication.condition).map_err(
        |error| match error {
            CommandError::Invalid { path, problem } => {
                CommandError::Invalid { path: name_in_payload(&path).unwrap_or(path), problem }
            }
            other => other,
        },
    )?;
    Ok(Written { warnings: [publication.warnings.clone(), written.warnings].concat(), ..written })
}

/// Writes a calendar app's copy, and books the resources that it invites.
pub(crate) fn save(tx: &mut Transaction<'_>, request: Save) -> Result<Written, CommandError> {
    let Save { uid, event, place, condition } = request;
    let interpretation = tx.interpret(&uid, Change::Upload { event, place }, &condition)?;
    let (before, after) = match &interpretation {
        Interpretation::Edit(edit) => (edit.effect().before.as_ref(), &edit.effect().after),
        Interpretation::Unchanged(Some(copy)) => (Some(&copy.event), &copy.event),
        Interpretation::Unchanged(None) | Interpretation::Outdated(_) => {
            return apply(tx, &uid, interpretation);
        }
    };
    let is_approved = policies::approved(tx.log(), tx.calendars(), &uid).is_some();
    if is_approved && matches!(interpretation, Interpretation::Unchanged(_)) {
        // The app may have repeated a pending change, and now shows it.
        tx.resend(&uid);
    }
    let before = before.filter(|event| is_approved || Place::of(&uid, event.object()).is_some());
    let invites = |event| !Invited::of(tx.calendars(), &uid, event).is_empty();
    let created = before.is_none();
    if !before.into_iter().chain([after]).any(invites) {
        return Ok(Written { created, ..apply(tx, &uid, interpretation)? });
    }
    invitations::claims_to_release(tx, &uid, before, after)?;
    let before = before.cloned();
    let written = apply(tx, &uid, interpretation)?;
    invitations::update_bookings(tx, &uid, before.as_ref())?;
    Ok(Written { created, ..written })
}

/// Changes a calendar's properties, which are stored and merged like an event. `None` deletes it.
pub(crate) fn edit_calendar(
    tx: &mut Transaction<'_>,
    calendar: &str,
    patch: Option<Object>,
) -> Result<Written, CommandError> {
    Place { calendar: calendar.to_owned(), name: "_".into() }.check()?;
    let sets_privacy = patch.as_ref().is_some_and(|patch| patch.contains_key(Privacy::FIELD));
    let uid = format!("{CALENDAR_UIDS}{calendar}");
    let written = write(tx, &uid, Change::Calendar(patch), &Condition::Always)?;
    if sets_privacy {
        let mut uids = tx.calendars().projection().events_in(calendar, usize::MAX);
        uids.retain(|uid| tx.calendars().private().contains(uid));
        for uid in uids {
            if let Interpretation::Edit(edit) =
                tx.interpret(&uid, Change::Reclassify, &Condition::Always)?
            {
                tx.commit(*edit)?;
            }
        }
    }
    Ok(written)
}

/// Commits an edit, if there is one, and makes the event's bookings follow it.
pub(super) fn apply(
    tx: &mut Transaction<'_>,
    uid: &str,
    interpretation: Interpretation,
) -> Result<Written, CommandError> {
    let edit = match interpretation {
        Interpretation::Edit(edit) => edit,
        Interpretation::Unchanged(Some(copy)) => {
            let entry = history::last_entry(tx.log(), tx.calendars(), uid);
            return Ok(note_pending(tx, Written::new(uid, entry, copy.etag, false)));
        }
        Interpretation::Unchanged(None) | Interpretation::Outdated(_) => {
            return Err(CommandError::UnknownEvent(uid.to_owned()));
        }
    };
    let (entry, Effect { before, after, etag, warnings }) = tx.commit(*edit)?;
    claims::follow_edit(tx, uid, before.as_ref(), &after)?;
    let etag = etag.or_else(|| Some(tx.event(uid).ok()?.etag)).unwrap_or_default();
    Ok(note_pending(tx, Written { warnings, ..Written::new(uid, entry, etag, before.is_none()) }))
}

/// Tells the writer if calendars go on showing the approved version.
fn note_pending(tx: &Transaction<'_>, mut written: Written) -> Written {
    let (log, calendars, uid) = (tx.log(), tx.calendars(), &written.uid);
    if calendars.approvals().knows(uid)
        && let Some(policy) = policies::current(log, calendars, uid).filter(|policy| policy.changed)
    {
        written.pending = true;
        written.warnings.push(format!(
            "this change to {:?} is pending; calendars show the approved version until it is approved",
            policy.policy
        ));
    }
    written
}
