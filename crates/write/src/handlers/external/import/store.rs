//! Writes the permitted changes of an item, and records where the event came from.
//!
//! The event's [`Home`] is where it has its original. The functions here return the heads that the system knows afterward, on which
//! its next change is based. They are not the event's heads if Fasti has edits that the item lacks.

use fasti_base::error::{CommandError, Condition, Object};
use fasti_base::ids::EntryHash;
use fasti_events::origin::{ORGANIZER_CONNECTED, is_external_meeting, is_invited_elsewhere};
use fasti_events::parsed::Event;
use fasti_model::{CopyOwner, ImportEdit, Provenance};
use fasti_state::calendars::copies::RecordedHome;
use fasti_state::rules::{history, policies};
use serde_json::json;

use super::context::Context;
use super::table::{Home, Role};
use super::{changes, home};
use crate::handlers::adoption::submission;
use crate::handlers::events;
use crate::handlers::external::attachments;
use crate::handlers::rooms::claims;
use crate::interpret::{Change, Interpretation};
use crate::transaction::Transaction;

pub(super) fn write(
    tx: &mut Transaction<'_>,
    edit: &ImportEdit,
    home: Home,
    cx: Context<'_>,
) -> Result<Vec<EntryHash>, CommandError> {
    let uid = &edit.uid;
    let previous = tx.working_copy(uid);
    let reveals_organizer =
        previous.as_ref().is_some_and(|event| reveals_organizer(tx, edit, event));

    // Only the meeting's home is a source of it. Counting another item would stop Fasti's writes to the home.
    let may_be_source = matches!(home, Home::Here | Home::Uncertain)
        && previous.as_ref().is_none_or(is_organized_elsewhere);
    let mut observed = cx.observed.clone();
    observed.has_organizer &= may_be_source;
    let cx = Context { observed: &observed, ..cx };
    let heads = attachments::retry_copy_without(tx, edit, |tx, edit| apply(tx, edit, cx))?;

    // The calendar that imported the meeting first stops counting as its organizer.
    if reveals_organizer {
        let patch = Object::from_iter([(ORGANIZER_CONNECTED.into(), json!(true))]);
        events::write(tx, uid, Change::Patch(patch), &Condition::Always)?;
    }

    // An item that created the event is its home, unless Fasti wrote that item.
    let is_original = observed.calendar.is_some() && observed.provenance != Some(Provenance::Copy);
    if is_original && previous.is_none() && tx.event(uid).is_ok() {
        tx.record_home(uid, RecordedHome::Calendar(edit.subscription));
    }

    // Fasti does not mail the guests whom the organizer's server invites.
    if edit.owner == CopyOwner::Organizer
        && let Ok(stored) = tx.event(uid)
        && let Some(patch) = observed.leave_to_server(stored.event.object())
    {
        events::write(tx, uid, Change::Patch(patch), &Condition::Always)?;
    }
    Ok(heads)
}

/// Whether a newly found item is the organizer's, while another calendar imported the `stored` meeting as if it were its own.
fn reveals_organizer(tx: &Transaction<'_>, edit: &ImportEdit, stored: &Event) -> bool {
    let is_new_organizer_item = edit.owner == CopyOwner::Organizer && edit.before.is_none();
    is_new_organizer_item
        && is_organized_elsewhere(stored)
        && !is_external_meeting(stored.object())
        && !home::is_inviter(tx, &edit.uid)
}

/// Whether another calendar system, and not Fasti, sends the invitations to an ordinary event.
fn is_organized_elsewhere(event: &Event) -> bool {
    event.policy().is_none() && is_invited_elsewhere(event.object())
}

/// Interprets the item, and writes the resulting edit, if any.
fn apply(
    tx: &mut Transaction<'_>,
    edit: &ImportEdit,
    Context { observed, branch_log, role }: Context<'_>,
) -> Result<Vec<EntryHash>, CommandError> {
    let uid = &edit.uid;
    let change = Change::Import { edit, observed, branch_log };
    let interpretation = tx.interpret(uid, change, &Condition::Always)?;

    // The calendar repeated a pending change, and must show the approved version again.
    if policies::has_approvals(tx.calendars(), uid)
        && role != Role::Invitee
        && !matches!(interpretation, Interpretation::Edit(_))
        && changes::is_visible(tx, edit)
    {
        tx.resend(uid);
    }

    match interpretation {
        Interpretation::Outdated(heads) => return Ok(heads),
        Interpretation::Unchanged(_) => {}
        Interpretation::Edit(concurrent) if concurrent.is_concurrent() => {
            let (entry, effect) = tx.commit(*concurrent)?;
            // Only the merge shows which values won, so room bookings follow the merged event.
            if let Ok(merged) = tx.event(uid) {
                claims::follow_edit(tx, uid, effect.before.as_ref(), &merged.event)?;
            }
            submission::submit_if_required(tx, uid);
            return Ok(vec![entry]);
        }
        sequential @ Interpretation::Edit(_) => {
            let written = events::apply(tx, uid, sequential)?;
            events::log_diagnostics(tx, &written);
        }
    }
    Ok(history::heads(tx.state(), uid))
}
