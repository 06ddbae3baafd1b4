//! Decides when the node writes receipts and revocations, two kinds of entry that no request asks for.
//!
//! `receipt_queue` builds the receipts. `revocations` builds the entries that record that a user, a credential or a subscription
//! has lost a right.
//!
//! Both wait while the node catches up after a restore, while its clock is wrong, and until the write gate opens.

use fasti_base::time::{Instant, Now};
use fasti_outbox::confirmations;
use fasti_replication::bodies::receipts::Claim;
use fasti_state::State;

use crate::Core;
use crate::receipt_queue::DueClaim;

impl Core {
    /// Queues the receipts that this step makes due, and keeps the acknowledgments that stand in for receipts.
    pub(crate) fn collect_evidence(&mut self, now: Now) {
        let Self { log, calendars, gossip, outbox, recent, pages, receipts, ack_keeper, .. } = self;
        let now = now.monotonic;

        for (entry, uid) in calendars.receipts_mut().take_new_versions() {
            ack_keeper.note_version(log, entry);
            let due = DueClaim { claim: Claim::Stored, uid: &uid, entry };
            receipts.push(State::new(log, calendars), pages, due, now);
        }

        let state = State::new(log, calendars);
        let confirmed = confirmations::take(outbox, state, recent);
        for (entry, uid) in confirmed.entries {
            let due = DueClaim { claim: Claim::Confirmed, uid: &uid, entry };
            receipts.push(state, pages, due, now);
        }
        for claim in confirmed.periods {
            receipts.push_period(state, pages, claim, now);
        }

        // The network's Automerge document needs these two kinds.
        for uid in calendars.receipts_mut().take_erased_policies() {
            receipts.push_erased(State::new(log, calendars), pages, &uid, now);
        }
        if let Some(join) = calendars.receipts_mut().take_join() {
            receipts.push_join(log, join, now);
        }

        ack_keeper.update(log.graph(), &gossip.latest, calendars.acknowledgments_mut(), pages);
    }

    /// When the next receipt is due. `None` if there is none, or the node may not write it.
    pub(crate) fn receipt_due(&self) -> Option<Instant> {
        let due = self.receipts.next_due(&self.log)?;
        self.may_write_own_entries().then_some(due)
    }

    /// Writes one batch of the queued receipts, if it is due.
    pub(crate) fn write_receipt(&mut self, now: Now) {
        let is_due = self.receipt_due().is_some_and(|due| due <= now.monotonic);
        if !is_due {
            return;
        }

        let Self { log, calendars, gossip, pages, gate, receipts, notes, .. } = self;
        let batch = receipts.peek(State::new(log, calendars), pages);
        // An empty batch only removes rows from the queue, so it needs no gate.
        if !batch.receipt.is_empty() && !gate.try_open(log, gossip, now) {
            return;
        }
        if let Err(error) = receipts.write(log, calendars, pages, batch, now) {
            notes.alarms.push(format!("could not write a receipt: {error}"));
        }
    }

    /// Repeats the revocations that have arrived in the log and that a restore had undone.
    pub(crate) fn read_revocations(&mut self, now: Now) {
        let Self { log, calendars, pages, outbox, revocations, notes, .. } = self;
        notes.alarms.extend(revocations.read_entries(log, calendars, pages, outbox, now));
    }

    pub(crate) fn are_revocations_due(&self) -> bool {
        self.revocations.is_entry_due(&self.log) && self.may_write_own_entries()
    }

    /// Writes one batch of the revocations that the log lacks.
    pub(crate) fn write_revocations(&mut self, now: Now) {
        if !self.are_revocations_due() || !self.gate.try_open(&mut self.log, &self.gossip, now) {
            return;
        }
        if let Err(error) = self.revocations.write_entry(&mut self.log, &mut self.calendars, now) {
            self.notes.alarms.push(format!("could not log a revocation: {error}"));
        }
    }

    /// Whether all conditions but the gate allow it. The gate is tried last, because opening it can start a new log.
    pub(crate) fn may_write_own_entries(&self) -> bool {
        !self.recovery.is_catching_up() && !self.gossip.clock_stops_writes()
    }
}
