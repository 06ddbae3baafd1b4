//! Commands that write one event or calendar.
//!
//! Each command describes a [`Change`]. The transaction *interprets* it as an edit, and [`apply`] commits that edit and updates the
//! event's bookings. An edit of a policy changes its working copy. If the policy has an adopted version, the edit can be held back
//! until it is approved.
//!
//! A calendar app's copy of an event needs more steps (`uploads`).

mod uploads;

use fasti_base::error::{CommandError, Condition, Object, Written, invalid};
use fasti_base::ids::EntryHash;
use fasti_base::warning::{Warning, WarningKind, WarningList as _};
use fasti_events::address;
use fasti_events::meeting::Meeting;
use fasti_events::parsed::Event;
use fasti_events::place::{CALENDAR, CALENDAR_UIDS, Place};
use fasti_events::privacy::Privacy;
use fasti_events::schedule_input;
use fasti_model::PolicyStage;
use fasti_model::command::Respond;
use fasti_replication::log::graph::Index;
use fasti_replication::statement::annotation::Cause;
use fasti_state::rules::record::PolicyRecord;
use fasti_state::rules::{history, holds, meetings, names, policies};
use serde_json::Value;

pub(crate) use self::uploads::save;
pub use self::uploads::warn_app;
pub(super) use self::uploads::{show_note, upload};
use super::adoption::{carry, submission};
use super::namesakes;
use super::rooms::claims;
use crate::interpret::{Change, Edit, EditImpact, Interpretation, NewEtag, Reply};
use crate::transaction::Transaction;

/// Interprets a change and applies it.
pub fn write(
    tx: &mut Transaction<'_>,
    uid: &str,
    change: Change<'_>,
    condition: &Condition,
) -> Result<Written, CommandError> {
    let interpretation = tx.interpret(uid, change, condition)?;
    apply(tx, uid, interpretation)
}

/// Like [`write()`], for a user's or program's request. Unlike a calendar app, its author can correct or confirm it.
pub(super) fn write_checked(
    tx: &mut Transaction<'_>,
    uid: &str,
    change: Change<'_>,
    condition: &Condition,
) -> Result<Written, CommandError> {
    let interpretation = tx.interpret(uid, change, condition)?;
    if let Interpretation::Edit(edit) = &interpretation {
        let effect = edit.effect();
        let before = effect.before.as_ref().map(|event| event.object());
        fasti_events::event::validate_overrides(effect.after.object(), before)?;
        if effect.warnings.has_kind(WarningKind::Schedule) {
            schedule_input::check_rules(before, effect.after.object())?;
        }
        let unasked = effect.warnings.iter().filter(|warning| warning.kind.needs_confirmation());
        tx.require_confirmation(unasked.cloned().collect())?;
    }

    let mut written = apply(tx, uid, interpretation)?;
    written.warnings.retain(|warning| !warning.kind.needs_confirmation());
    Ok(written)
}

/// Resolves the calendar of an event or a patch in advance, for a command whose response is no [`Written`].
pub(super) fn resolve_calendar(
    tx: &mut Transaction<'_>,
    event: &mut Object,
) -> Result<(), CommandError> {
    let Some(Value::String(name)) = event.get_mut(CALENDAR) else { return Ok(()) };
    let (id, warning) = names::event_calendar(tx.state(), tx.actor(), name)?;
    *name = id;
    if let Some(warning) = warning {
        tx.warn(warning);
    }
    Ok(())
}

/// Records an attendee's response. A user responds for themselves, and the node's token for anyone.
pub fn respond(tx: &mut Transaction<'_>, request: Respond) -> Result<Written, CommandError> {
    let Respond { uid, attendee, recurrence_id, response, condition } = request;
    let attendee = attendee.as_deref().map(address::in_uri);
    let address = match (meetings::user(tx.log(), tx.actor()), attendee) {
        (Some(user), Some(other)) if !user.has_address(&other) => {
            let problem = format!("you can respond only for yourself, as {}", user.address());
            return Err(CommandError::NotAllowed(problem));
        }
        (Some(user), None) => {
            Meeting::of(tx.event(&uid)?.event.object()).address_among(&user.addresses).to_owned()
        }
        (_, Some(address)) => address,
        (None, None) => {
            return Err(invalid(
                "attendee",
                "expected an address, because the token is not a user",
            ));
        }
    };

    let occurrence = recurrence_id.map(|id| id.to_string());
    write(tx, &uid, Change::Respond(Reply { address, occurrence, response }), &condition)
}

/// Changes a calendar's properties, which are stored and merged like an event. `None` deletes it.
pub fn edit_calendar(
    tx: &mut Transaction<'_>,
    calendar: &str,
    patch: Option<Object>,
) -> Result<Written, CommandError> {
    // A place is a calendar and an event's name in it. Only the calendar's name needs the check.
    Place { calendar: calendar.to_owned(), name: "_".into() }.check()?;
    match &patch {
        Some(patch) => namesakes::check_calendar(tx, calendar, patch)?,
        None => holds::check_calendar(&holds::rules(tx.state()), calendar)?,
    }

    let sets_privacy = patch.as_ref().is_some_and(|patch| patch.contains_key(Privacy::FIELD));
    let uid = format!("{CALENDAR_UIDS}{calendar}");
    let written = write(tx, &uid, Change::Calendar(patch), &Condition::Always)?;

    if sets_privacy {
        reclassify_private_events(tx, calendar)?;
    }
    Ok(written)
}

/// An event's privacy also depends on its calendar's, so this office's private events there are interpreted again.
fn reclassify_private_events(tx: &mut Transaction<'_>, calendar: &str) -> Result<(), CommandError> {
    let mut uids = tx.calendars().projection().events_in(calendar, usize::MAX);
    uids.retain(|uid| tx.calendars().private().contains(uid));

    for uid in uids {
        let interpretation = tx.interpret(&uid, Change::Reclassify, &Condition::Always)?;
        if let Interpretation::Edit(edit) = interpretation {
            tx.commit(*edit)?;
        }
    }
    Ok(())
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
            let entry = history::last_entry(tx.state(), uid);
            let written = Written::new(uid, entry, own_etag(tx, uid, copy.etag), false);
            return Ok(note_pending(tx, written, None));
        }
        Interpretation::Unchanged(None) | Interpretation::Outdated(_) => {
            return Err(CommandError::UnknownEvent(uid.to_owned()));
        }
    };

    let Applied { written, after, etag } = apply_edit(tx, uid, *edit)?;
    let etag = match etag {
        NewEtag::Unchanged(etag) => etag,
        NewEtag::Predictable => fasti_events::event::etag(after.object()),
        NewEtag::Unknown => tx.event(uid).map(|merged| merged.etag).unwrap_or_default(),
    };
    Ok(Written { etag: own_etag(tx, uid, etag), ..written })
}

/// The result of [`apply_edit`].
pub(super) struct Applied {
    /// The response, with an empty ETag.
    pub(super) written: Written,
    after: Event,
    etag: NewEtag,
}

/// The part of [`apply`] that writes. It leaves out the ETag, which takes hashing or merging the whole event.
pub(super) fn apply_edit(
    tx: &mut Transaction<'_>,
    uid: &str,
    edit: Edit,
) -> Result<Applied, CommandError> {
    namesakes::check_policy(tx, uid, edit.effect())?;

    let (entry, effect) = if edit.is_concurrent() {
        commit_concurrent(tx, edit)?
    } else {
        // If the edit withdraws a change to a policy, this also takes that change out of later amendments.
        carry::commit(tx, edit)?
    };
    let EditImpact { before, after, etag, warnings, outcomes, is_own_part, cause, .. } = effect;

    // A user's own part is their response and personal data, which affect no booking and need no approval.
    if !is_own_part {
        claims::follow_edit(tx, uid, before.as_ref(), &after)?;
        // Choosing one of a conflict's values proposes nothing.
        if cause != Cause::Chosen {
            submission::submit_if_required(tx, uid);
        }
    }

    let is_new = before.is_none();
    let mut written = Written::new(uid, entry, String::new(), is_new);
    if !is_own_part {
        let edit = tx.log().graph().index(&entry);
        // A publication that changed nothing but its type counts as repeating the working copy.
        let edit = edit.filter(|at| is_new || !history::only_sets_type(tx.log(), *at));
        written = note_pending(tx, Written { warnings, ..written }, edit);
    }
    tx.report(outcomes, written.pending, &mut written.warnings);
    Ok(Applied { written, after, etag })
}

/// Commits an edit on a branch. Only the merge shows which values won, so the effect has the merged event.
fn commit_concurrent(
    tx: &mut Transaction<'_>,
    edit: Edit,
) -> Result<(EntryHash, EditImpact), CommandError> {
    let uid = edit.uid().to_owned();
    let before = tx.working_copy(&uid);
    let (entry, effect) = tx.commit(edit)?;
    let after = tx.event(&uid)?.event;
    Ok((entry, EditImpact { before, after, ..effect }))
}

/// Logs the schedule values that have no effect, for an input that cannot show a warning.
pub(super) fn log_diagnostics(tx: &mut Transaction<'_>, written: &Written) {
    if written.warnings.is_empty() {
        return;
    }
    for warning in
        written.warnings.iter().filter(|warning| warning.kind == WarningKind::PrivateElsewhere)
    {
        tx.alarm(format!("event {:?}: {warning}", written.uid));
    }

    let Ok(copy) = tx.event(&written.uid) else { return };
    for diagnostic in fasti_calendar::diagnose(copy.event.object()) {
        tx.alarm(format!("event {:?}: {diagnostic}; see `fasti event check`", written.uid));
    }
}

/// The ETag that the actor gets with the event. A user's also covers their personal data.
pub(super) fn own_etag(tx: &Transaction<'_>, uid: &str, shared: String) -> String {
    match meetings::user(tx.log(), tx.actor()) {
        Some(user) => tx.calendars().people().personal(uid, &user).etag(&shared),
        None => shared,
    }
}

/// Tells the writer if a change does not take effect. `edit` is its entry, unless it repeats the working copy.
fn note_pending(tx: &Transaction<'_>, mut written: Written, edit: Option<Index>) -> Written {
    let record = tx.policy(&written.uid);
    let Some(effect) = pending_effect(&record) else { return written };
    let id = policies::label(tx.state(), &written.uid);

    // Only a policy that was published without an approval can take an edit while other changes wait.
    let is_published = record.stage() == PolicyStage::Published;
    written.pending = !is_published || edit.is_none_or(|at| record.lifecycle.holds_back(at));
    written.leaves_pending = !written.pending;
    if written.pending {
        let text = format!("this change to {id:?} is pending; {effect} until it is approved");
        written.warnings.push(Warning::new(WarningKind::Pending, text));
    }
    written
}

/// What holds until the working copy is approved. `None` if it is in effect.
fn pending_effect(record: &PolicyRecord<'_>) -> Option<&'static str> {
    let lifecycle = &record.lifecycle;
    if lifecycle.is_hidden() {
        return Some("the policy is a draft, which reaches no calendar or subscriber");
    }
    if lifecycle.is_refused() {
        return Some("an approver has revoked or rejected the policy, so it binds no office");
    }

    match record.stage() {
        PolicyStage::Draft | PolicyStage::Proposed if !lifecycle.held_back().is_empty() => {
            Some("calendars show the policy as a proposal")
        }
        PolicyStage::Approved if record.awaits_approval() => {
            Some("calendars show the approved version")
        }
        PolicyStage::Published if record.awaits_approval() => {
            Some("calendars show the published version")
        }
        _ => None,
    }
}
