//! Turns edits of a policy's meeting into publications, for calendar apps, the API and synced calendars.
//!
//! A policy's meeting is derived from its terms, so it cannot be edited itself. A [`MeetingEdit`] is the change of the terms that
//! an edit amounts to, and is written as a publication. For example, moving the weekly meeting to 10:00 from June on becomes an
//! amendment from June. What the terms cannot express is *dropped*, and the editor's calendar gets an edit note that says why.
//!
//! Calendars save "this and following" and "cut and paste" as two *halves*: a series with fewer meetings, and a new event.
//! Together, they are one change to the terms. A half by itself is undone.
//!
//! | Module | Job |
//! |---|---|
//! | `outcome` | Publishes a `MeetingEdit`, and reports the result |
//! | `halves` | Remembers one half until the other arrives |
//! | `joining` | Turns two halves into one `MeetingEdit` |
//! | `copies` | Handles an ordinary event whose text claims that a policy requires it |

mod copies;
mod halves;
mod joining;
mod outcome;

use fasti_base::error::{CommandError, Condition, Object, Written};
use fasti_model::EventView;
use fasti_model::command::Save;
use fasti_policy::meeting_edit::{Dropped, MeetingEdit, MeetingSeries};
use fasti_policy::parts;
use fasti_state::calendars::working_copy::{WorkingCopy, ignored_times};
use fasti_state::present::{Outlet, present};
use fasti_state::rules::effective;
use jiff::civil::DateTime;

pub(crate) use self::copies::PolicyReference;
pub(crate) use self::joining::absorb;
pub(crate) use self::outcome::Outcome;
use self::outcome::ResultingSeries;
use crate::handlers::events;
use crate::interpret::Change;
use crate::interpret::meeting::{MeetingInput, patched, without_additions};
use crate::transaction::Transaction;

/// Like [`events::write`], for a request that may name a policy's meeting.
pub fn write(
    tx: &mut Transaction<'_>,
    uid: &str,
    change: Change<'_>,
    condition: &Condition,
) -> Result<Written, CommandError> {
    let ignored = match &change {
        Change::Replace(event) | Change::Patch(event) => {
            ignored_times(event, || tx.working_copy(uid))
        }
        _ => Vec::new(),
    };
    let mut written = match try_write(tx, uid, &change, condition)? {
        Some(written) => written,
        None => events::write_checked(tx, uid, change, condition)?,
    };
    tx.report(ignored, false, &mut written.warnings);
    Ok(written)
}

/// Like [`events::upload`], for an app's copy of a policy's meeting or a new event that continues or copies it.
pub fn upload(
    tx: &mut Transaction<'_>,
    mut request: Save,
    merges_responses: bool,
) -> Result<Written, CommandError> {
    let Save { uid, event, place, condition } = &request;
    if parts::is_meeting(uid) {
        let change =
            Change::Upload { event: event.clone(), place: place.clone(), merges_responses };
        if let Some(written) = try_write(tx, uid, &change, condition)? {
            return Ok(written);
        }
    } else if condition.holds(None)
        && let Some(outcome) = absorb(tx, uid, event)?
    {
        // The new event was not stored, so the app must delete it.
        outcome.tell_app(tx);
        tx.list_as_deleted(uid, place);
        return Ok(Written { created: true, ..outcome.into_written(tx) });
    }

    // It is an ordinary event, which must not pass for a policy's meeting.
    let Some(claim) = PolicyReference::of(tx, uid, event) else {
        return events::upload(tx, request, merges_responses);
    };
    claim.detach(tx, &mut request.event);
    let written = events::upload(tx, request, merges_responses)?;
    claim.leave_note(tx, &written.uid, written.created);
    events::show_note(tx, &written.uid);
    Ok(written)
}

/// `None` if the change is no edit of a meeting's shared fields.
fn try_write(
    tx: &mut Transaction<'_>,
    uid: &str,
    change: &Change<'_>,
    condition: &Condition,
) -> Result<Option<Written>, CommandError> {
    let input = MeetingInput::of(tx.state(), tx.actor(), uid, change, condition)?;
    let Some(MeetingInput { before, after, personal }) = input else { return Ok(None) };
    let is_from_app = matches!(change, Change::Upload { .. });
    let outcome = edit(tx, uid, &before, &after, is_from_app)?;

    // An app that is refused the first half of a split may not send the second.
    let awaits_half = is_from_app && outcome.edit.cut.is_some();
    let is_all_dropped = outcome.written.is_none() && !outcome.edit.dropped.is_empty();
    if is_all_dropped && !awaits_half {
        return Err(outcome.refusal());
    }

    if let Some(personal) = personal {
        tx.set_personal(uid, &personal);
    }
    if is_from_app {
        outcome.tell_app(tx);
    }
    Ok(Some(outcome.into_written(tx)))
}

/// Changes the meeting from one occurrence on. Returns the series before and after it, or twice the unchanged one if the
/// change is pending. The response has no outcomes, so all of the patch must apply.
///
/// `following` is the series from that occurrence on, without the patch. A dry run only checks, and returns `None`.
pub(crate) fn split(
    tx: &mut Transaction<'_>,
    uid: &str,
    recurrence_id: DateTime,
    following: &Object,
    patch: &Object,
    dry_run: bool,
) -> Result<Option<[EventView; 2]>, CommandError> {
    let series = load(tx, uid)?;
    let following = patched(following, &without_additions(patch))?;
    let edit = series.continuation(recurrence_id.date(), &series.event, &following);
    let edit = edit.unwrap_or_else(|| MeetingEdit::dropped(Dropped::Past));

    let mut outcome = Outcome::new(tx, uid, edit);
    if !outcome.edit.dropped.is_empty() {
        return Err(outcome.refusal());
    }
    if dry_run {
        return Ok(None);
    }
    tx.require_confirmation(outcome.discarded_changes())?;
    outcome.write_terms(tx)?;

    let approval = effective::of(tx.state(), &tx.event(&outcome.policy)?).approval;
    let view = |series: Option<WorkingCopy>| {
        let shown = series.and_then(|copy| present(copy.into_versions(), Outlet::Office));
        let view = shown.ok_or_else(|| CommandError::UnknownEvent(uid.to_owned()))?.into_view();
        Ok::<_, CommandError>(EventView { approval, ..view })
    };
    let ResultingSeries { edited, amended } = outcome.series(tx);
    let preceding = view(edited.clone().or_else(|| amended.clone()))?;
    let following = view(amended.or(edited))?;
    Ok(Some([preceding, following]))
}

/// Writes what the terms can hold of a calendar's edit, whose removed meetings a new event can replace. Any other edit must apply
/// whole.
pub(crate) fn edit(
    tx: &mut Transaction<'_>,
    uid: &str,
    before: &Object,
    after: &Object,
    is_from_calendar: bool,
) -> Result<Outcome, CommandError> {
    let series = load(tx, uid)?;
    let edit = series.edit(before, after);
    let removes_meetings = edit.cut.is_some() || !edit.deleted.is_empty();
    if is_from_calendar && removes_meetings {
        return joining::remove_meetings(tx, &series, edit, after);
    }

    let mut outcome = Outcome::new(tx, uid, edit);
    if !is_from_calendar {
        if !outcome.edit.dropped.is_empty() {
            return Err(outcome.refusal());
        }
        tx.require_confirmation(outcome.discarded_changes())?;
    }
    outcome.write_terms(tx)?;
    Ok(outcome)
}

/// One series of a meeting, with the versions of its policy.
fn load(tx: &Transaction<'_>, uid: &str) -> Result<MeetingSeries, CommandError> {
    let event = tx.event(uid)?.event.into_object();
    let record = tx.policy(&effective::source(tx.calendars(), uid));
    let shown = effective::unlabeled(&record).into_owned();
    let working = record.working().event.object().clone();
    let periods = record.shown_timeline().periods(&effective::office(&record));
    Ok(MeetingSeries { uid: uid.to_owned(), event, shown, working, periods, today: record.today })
}
