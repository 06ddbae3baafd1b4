//! Handles the requests that import an edit of an event's copy in an external system.
//!
//! The connector of a synced calendar or a feed reports each changed copy as an [`ImportEdit`], with the version before and
//! after. An [`ImportCopy`] adds the facts that only the connector knows.
//!
//! An import has these steps:
//!
//! 1. Defer it if its result could not be trusted yet.
//! 2. Apply the changes that the system may make ([`Sender`]), and leave an edit note on the copy if its user must know
//!    something.
//! 3. Record which version the system has, as the event's heads.
//! 4. Deliver the event to the system again if its copy differs from the result.
//!
//! For example, Ana moves a meeting in her synced calendar, while Boston has renamed it in Fasti. The import writes the new time.
//! The merged event has an edit that her copy lacks, so her calendar is sent the event with the new title.

mod original;
mod sender;

use fasti_base::actor::Actor;
use fasti_base::error::{CommandError, Object};
use fasti_base::ids::Incarnation;
use fasti_events::origin::{UNVERIFIED, is_external_meeting};
use fasti_model::command::{
    CopyOutcome, Handled, Handler, ImportCopy, ImportEdit, Observation, Provenance,
};
use fasti_model::systems::{Subscription, SubscriptionId};
use fasti_outbox::StepContext;
use fasti_policy::parts;
use fasti_state::State;
use fasti_state::calendars::copies;
use fasti_state::rules::history;
use fasti_write::handlers::ended_conflicts;
use fasti_write::handlers::external::import::{Imported, Role};
use fasti_write::handlers::rooms::booker_note::BookerNote;
use fasti_write::interpret::booked_room;
use fasti_write::transaction::Transaction;

use self::original::{is_original, record_source};
use self::sender::Sender;
use super::Dispatcher;

/// An edit from a feed or a mailbox. The response is false if the import was deferred.
impl Handler<ImportEdit> for Dispatcher<'_> {
    fn handle(&mut self, _: &Actor, edit: ImportEdit) -> Handled<ImportEdit> {
        let is_external_without_organizer =
            |event: &Object| is_external_meeting(event) && !event.contains_key("replyTo");
        let before = edit.before.as_ref().map(|(before, _)| before);
        let mut observed = Observation::default();
        observed.provenance = Some(Provenance::Original);
        observed.became_organizer = before.is_some_and(is_external_without_organizer);

        let outcome = import_copy(self, ImportCopy { edit, observed }, Role::Source)?;
        Ok(outcome != CopyOutcome::Deferred)
    }
}

/// An edit from a synced calendar.
impl Handler<ImportCopy> for Dispatcher<'_> {
    fn handle(&mut self, _: &Actor, request: ImportCopy) -> Handled<ImportCopy> {
        import_copy(self, request, Role::Calendar)
    }
}

/// `default_role` applies unless the calendar is a room's or an invitee's.
fn import_copy(
    node: &mut Dispatcher<'_>,
    ImportCopy { mut edit, observed }: ImportCopy,
    default_role: Role,
) -> Result<CopyOutcome, CommandError> {
    // Only Fasti records which calendars are unverified. A calendar's user could have forged that member.
    let before = edit.before.as_mut().map(|(before, _)| before);
    for version in edit.event.iter_mut().chain(before) {
        version.shift_remove(UNVERIFIED);
    }

    let id = edit.subscription;
    let uid = &edit.uid.clone();
    let subscription = node.outbox.subscription(&id.to_string())?;
    // Fasti shows the booked room as the copy's location, which must not come back as an edit.
    booked_room::remove_from_copy(node.state(), &mut edit, &observed);
    let sender = Sender::new(node, &subscription, &observed, &edit, default_role);

    // A restored node lacks part of the log. While a delivery is in flight, the system's copy may already be outdated.
    if node.recovery.is_catching_up() || node.outbox.is_in_flight(id, uid) {
        return Ok(CopyOutcome::Deferred);
    }

    // These facts are about the state before the edit.
    let existed = !history::heads(node.state(), uid).is_empty();
    let is_newly_found = edit.before.is_none();
    let is_source = sender.is_feed || is_original(&edit, &observed, existed);
    let has_original = is_source && !sender.has_stand_in;
    let organizer = sender.organizer_for_room(node, uid);
    // If the edit books a room, it does so on behalf of this system.
    let booker = organizer.as_ref().unwrap_or(&subscription);

    let branch_log = Incarnation(node.rng.next());
    let actor = Actor::system(&subscription.name);
    let tx = &mut node.transaction(&actor);
    // A copy shows no conflicts, so its editor has not seen them.
    tx.set_from_copy();
    let booker_note = prepare_booker_note(tx, booker, uid, &edit, &observed);

    let findings = sender.prepare(tx, &mut edit)?;
    let Imported { heads: copy_heads, outcome } = sender.apply(tx, &edit, &findings, branch_log)?;
    ended_conflicts::log(tx);
    // The edit waits for an operator, or the copy became part of a policy's meeting. Neither version is recorded.
    if matches!(outcome, CopyOutcome::Held | CopyOutcome::Absorbed) {
        return Ok(outcome);
    }

    sender.leave_notes(tx, uid, &findings);
    let has_new_booker_note = booker_note.is_some_and(|note| note.leave(tx));
    // A confidential or erased event has no edit for `redeliver` to replay, so the transaction announces it.
    if findings.must_redeliver && !existed {
        tx.resend(uid);
    }
    if has_original {
        record_source(node, &actor, uid);
    }

    // The system's copy can differ from the result even if nothing changed here.
    let needs_delivery = is_newly_found
        || sender.is_edit_in_rooms_calendar(&edit, &findings)
        || copy_heads != history::heads(node.state(), uid)
        || findings.must_redeliver;
    // A policy's meetings and deadlines (its parts) have no edits, so `existed` is false for them.
    let is_forgotten_part = findings.is_forgotten && parts::is_part(uid);
    // The erasure has yet to reach a copy that this office wrote.
    let is_erased_copy = findings.is_forgotten && history::is_erased_by_user(node.state(), uid);
    let can_redeliver = existed || is_forgotten_part || is_erased_copy;

    node.outbox.imported(edit, copy_heads);
    if !needs_delivery {
        node.outbox.found_current(id, uid);
    }
    if can_redeliver && needs_delivery {
        redeliver(node, id, uid, findings.is_forgotten)?;
    }
    if existed && has_new_booker_note {
        let is_forgotten = false;
        redeliver(node, booker.id, uid, is_forgotten)?;
    }
    Ok(outcome)
}

/// Prepares the note that warns the booker's calendar if another event has the booked room as its location. It must precede
/// the edit, so that only new collisions count.
fn prepare_booker_note<'a>(
    tx: &mut Transaction<'_>,
    booker: &Subscription,
    uid: &'a str,
    edit: &ImportEdit,
    observed: &Observation,
) -> Option<BookerNote<'a>> {
    if !booker.target.is_calendar() {
        return None;
    }
    let editor = copies::editor_of(&booker.name);
    BookerNote::prepare_import(tx, (uid, editor), edit, observed)
}

/// Queues an event for only this subscription.
///
/// `is_forgotten` means that this office wrote the copy and has lost its record of that, as after a restore. If the event was
/// removed since, the system is told to drop it.
fn redeliver(
    node: &mut Dispatcher<'_>,
    id: SubscriptionId,
    uid: &str,
    is_forgotten: bool,
) -> Result<bool, CommandError> {
    node.refresh_bookings();
    let state = State::new(node.log, node.calendars);
    let step = StepContext { state, gossip: node.gossip, now: node.now };
    node.outbox.redeliver(step, id, uid, is_forgotten)
}
