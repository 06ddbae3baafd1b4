//! Applies a published policy, and has it sent again to a system whose own record of it is then wrong.
//!
//! The *sender* of a write-back is the subscribed system that edited the policy. It returns its delivery's `base`, a
//! [`DeliveryToken`] for the version that it edited.
//!
//! A write-back may not take effect as the sender expects. For example, the sender moves a policy's start to March 5, but Boston's
//! later edit to March 9 wins. Nothing changes here, so no delivery would follow, and the sender would keep March 5. An extra
//! delivery therefore corrects the sender's record. An outdated resend names no subscription, so all of this office's systems get one.

use fasti_base::error::{CommandError, Object, Written};
use fasti_base::ids::EntryHash;
use fasti_base::time::Now;
use fasti_base::warning::{Warning, WarningKind, WarningList as _};
use fasti_model::systems::SubscriptionId;
use fasti_outbox::bases::{DeliveryToken, StoredBases};
use fasti_outbox::{Outbox, StepContext, write_backs};
use fasti_policy::PolicyEvent;
use fasti_replication::gossip::Gossip;
use fasti_state::rules::{history, meetings};
use fasti_write::handlers::publications;
use fasti_write::handlers::publications::resends::Resend;
use fasti_write::handlers::publications::write_back::{self, EditedDelivery, WriteBackResult};
use fasti_write::transaction::Transaction;

use crate::loops::{Loops, WINDOW};

const LOOP: &str = "probable sync loop: this policy keeps being published with values that it recently had. A system that publishes what it receives must return the delivery's base; see the subscription option two_way";
const WRITE_BACK_LOOP: &str = "probable sync loop: this system keeps writing back changes that do not take effect. The delivery that corrects its record waits for an hour, or until the policy changes";
const NOT_REINSTATED: &str = "this policy_start did not reinstate the policy for this system; see its standing with `fasti policy show`";

/// The parts of a node that a publication needs besides its transaction.
pub(crate) struct Publisher<'a> {
    pub(crate) outbox: &'a mut Outbox,
    pub(crate) loops: &'a mut Loops,
    pub(crate) gossip: &'a Gossip,
}

/// A write-back that was not refused.
struct Applied {
    written: Written,
    /// Whether the sender's record now differs from the one that it should have.
    needs_correction: bool,
}

impl Publisher<'_> {
    pub(crate) fn receive(
        &mut self,
        tx: &mut Transaction<'_>,
        now: Now,
        request: &PolicyEvent,
    ) -> Result<Written, CommandError> {
        if let Some(base) = request.base() {
            return self.write_back(tx, now, request, DeliveryToken::parse(base, &request.uid())?);
        }
        if let Some(resend) = Resend::find(tx, request) {
            return self.resend(tx, now, request, resend);
        }

        let first_new = tx.log().graph().len();
        let mut written = publications::publish(tx, request)?;

        // Only a change of an existing policy can be part of a loop.
        let is_change = !written.created
            && tx.log().graph().len() > first_new
            && !history::only_sets_type(tx.log(), first_new);
        if is_change && self.loops.note(request, now.monotonic) {
            written.warnings.push(Warning::new(WarningKind::SenderFault, LOOP));
        }
        Ok(written)
    }

    /// Applies a publication that has outdated fields, and corrects its sender's record, even if nothing of it applies.
    fn resend(
        &mut self,
        tx: &mut Transaction<'_>,
        now: Now,
        request: &PolicyEvent,
        resend: Resend<'_>,
    ) -> Result<Written, CommandError> {
        let result = resend.apply(tx);
        let needs_correction = match &result {
            Ok(_) => true,
            Err(CommandError::NeedsConfirmation(effects)) => effects.has_kind(WarningKind::Resend),
            Err(_) => false,
        };

        // A system may answer each delivery with the same outdated record, so a loop gets no more of them.
        if needs_correction && !self.loops.note(request, now.monotonic) {
            tx.refresh_bookings();
            let step = StepContext { state: tx.state(), gossip: self.gossip, now };
            self.outbox.redeliver_to_systems(step, &request.uid())?;
        }
        result
    }

    fn write_back(
        &mut self,
        tx: &mut Transaction<'_>,
        now: Now,
        request: &PolicyEvent,
        token: DeliveryToken,
    ) -> Result<Written, CommandError> {
        // A restored node may still lack the version that the sender edited, and the changes that its edit must be merged with.
        if tx.is_catching_up() {
            return Err(CommandError::CatchingUp);
        }

        let uid = request.uid();
        let sender = token.subscription;
        meetings::check_visible(tx.state(), tx.actor(), &uid)?;

        let first_new = tx.log().graph().len();
        let can_correct_refusal = self.can_correct(tx, sender, &uid);
        let applied = self.apply_write_back(tx, request, token);
        let needs_correction = match &applied {
            Ok(applied) => applied.needs_correction,
            Err(_) => can_correct_refusal,
        };
        let mut result = applied.map(|applied| applied.written);

        // The subscription may have been removed since its delivery.
        if !needs_correction || self.outbox.subscription(&sender.to_string()).is_err() {
            return result;
        }

        // A system may answer each correction with another write-back. Delaying the correction slows that loop.
        let wrote_nothing = tx.log().graph().len() == first_new;
        let is_loop = wrote_nothing && self.note_futile(sender, request, now);
        if is_loop && let Ok(written) = &mut result {
            written.warnings.push(Warning::new(WarningKind::SenderFault, WRITE_BACK_LOOP));
        }
        let delay = if is_loop { WINDOW } else { 0 };
        write_backs::resend(self.outbox, tx.state(), sender, &uid, delay, now);
        result
    }

    /// Whether a delivery can correct the sender's record if its write-back is refused.
    fn can_correct(&self, tx: &Transaction<'_>, sender: SubscriptionId, uid: &str) -> bool {
        if tx.event(uid).is_ok() {
            return true;
        }
        // After a restore, the system may never have received the cancellation of an erased policy.
        history::was_erased(tx.state(), uid)
            && !write_backs::has_confirmed(self.outbox, sender, uid)
    }

    /// Writes the sender's changes, and compares its new record with the one that a delivery would give it now.
    fn apply_write_back(
        &mut self,
        tx: &mut Transaction<'_>,
        request: &PolicyEvent,
        token: DeliveryToken,
    ) -> Result<Applied, CommandError> {
        let uid = request.uid();
        let first_new = tx.log().graph().len();

        let StoredBases { token, salt, delivered, latest: old_record, read_only_copies, is_guess } =
            token.load(tx.state(), self.outbox.pages(), request)?;
        let delivery = EditedDelivery {
            salt,
            version: token.version,
            delivered,
            latest: old_record.clone(),
            fetched: write_backs::fetched_after_restore(self.outbox),
        };
        let is_senders_entry = |entry: &EntryHash| token.wrote(self.outbox.pages(), entry);
        let WriteBackResult { mut written, new_record, has_unexpected_result } =
            write_back::write_back(tx, request, delivery, &is_senders_entry)?;

        // Remember this write-back, because the sender's next one may have the same base.
        let is_new_pending_edit =
            written.pending && tx.log().graph().index(&written.entry) >= Some(first_new);
        if is_new_pending_edit {
            token.note_pending(self.outbox.pages_mut(), &written.entry);
        }
        if let Some(new_record) = &new_record {
            token.store_latest(self.outbox.pages_mut(), &uid, new_record);
        }

        // A delivery repeats some values in read-only fields. An edit of those has no effect, and gets a warning.
        let mut warnings = match read_only_copies {
            Some(copies) => copies.edited(salt, request),
            None => Vec::new(),
        };

        let mut record_differs = false;
        let expected =
            write_backs::expected_record(self.outbox, tx.state(), token.subscription, &uid, salt);
        if let (Some(new_record), Some(expected)) = (new_record, expected) {
            if !written.pending && new_record.failed_to_reinstate(&old_record, &expected) {
                warnings.push(Warning::new(WarningKind::NotApplied, NOT_REINSTATED));
            }
            record_differs = !new_record.matches(&expected);
        }

        // A guessed base does not show what the sender's record has.
        let needs_correction =
            is_guess || record_differs || has_unexpected_result || !warnings.is_empty();
        written.warnings.extend(warnings);
        Ok(Applied { written, needs_correction })
    }

    /// Counts a write-back that had no effect, and returns whether it is part of a loop. Its payload is ignored, because a
    /// system may answer every correction with a different one.
    fn note_futile(&mut self, sender: SubscriptionId, request: &PolicyEvent, now: Now) -> bool {
        let data = Object::from_iter([("sender".to_owned(), sender.0.into())]);
        self.loops.note(&PolicyEvent { data, ..request.clone() }, now.monotonic)
    }
}
