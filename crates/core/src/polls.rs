//! Decides which changes are acknowledged before the next round.
//!
//! In a network that is too large for a mesh, offices send acknowledgments only in rare rounds, and a poll asks them sooner for
//! one edit.

use fasti_base::ids::EntryHash;
use fasti_base::time::Now;
use fasti_model::Appended;
use fasti_outbox::{Outbox, status};
use fasti_replication::gossip::Gossip;
use fasti_replication::replica::Replica;
use fasti_replication::statement::{BOOKING_KINDS, EDIT, RECEIPT};
use fasti_state::{CalendarState, State};

/// Returns this office's newest edit among these changes whose acknowledgments would otherwise wait for a round.
pub(crate) fn edit_to_poll(
    state: State<'_>,
    gossip: &Gossip,
    changes: &[Appended],
) -> Option<EntryHash> {
    if gossip.overlay.mesh {
        return None;
    }

    let is_own_edit = |change: &Appended| {
        change.author == state.log.office() && entry_kind(state.log, change) == Some(EDIT)
    };
    // Offices report a policy's edit at once, so that needs no poll.
    let edit = changes
        .iter()
        .rfind(|change| is_own_edit(change) && !needs_receipts(state.calendars, change))?;
    Some(edit.hash)
}

/// Tells the authors of recent edits the delivery status of this office's subscriptions.
pub(crate) fn reply_to_polls(log: &Replica, gossip: &mut Gossip, outbox: &Outbox, now: Now) {
    gossip.reply_to_polls(log, now, || {
        let status = status::systems(outbox, log);
        let pending = status.systems.iter().map(|system| system.pending).sum();
        (status, pending)
    });
}

/// Whether the acknowledgment of a change can wait for a round: a booking, a receipt, or an edit of an ordinary event.
pub(crate) fn is_routine(state: State<'_>, change: &Appended) -> bool {
    match entry_kind(state.log, change) {
        // Subscriptions that mail attendees wait to hear from an event's author.
        Some(EDIT) => {
            change.author != state.log.office() && !needs_receipts(state.calendars, change)
        }
        Some(kind) => kind == RECEIPT || BOOKING_KINDS.contains(&kind),
        None => false,
    }
}

fn entry_kind(log: &Replica, change: &Appended) -> Option<u16> {
    let at = log.graph().index(&change.hash)?;
    Some(log.graph().node(at).kind)
}

/// Whether a change affects a policy.
fn needs_receipts(calendars: &CalendarState, change: &Appended) -> bool {
    change.uids.iter().any(|uid| calendars.needs_receipts(uid))
}
