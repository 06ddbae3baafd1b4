//! Applies publications and write-backs, and has the policy sent again to a system whose record then differs.
//!
//! A *write-back* is a publication from a subscribed system that returns the `base` of a delivery. The base is a [`Token`]
//! for the version that the system edited.

use fasti_base::error::{CommandError, Object, Written};
use fasti_base::ids::EntryHash;
use fasti_base::time::Now;
use fasti_policy::PolicyEvent;

use super::loops::{Loops, WINDOW};
use crate::model::systems::SubscriptionId;
use crate::outbox::Outbox;
use crate::outbox::bases::Token;
use crate::state::rules::{history, meetings};
use crate::write::handlers::publications::{timed, write_back};
use crate::write::transaction::Transaction;

const LOOP: &str = "probable sync loop: this policy keeps being published with values that it recently had. A system that publishes what it receives must return the delivery's base; see the subscription option two_way";
const WRITE_BACK_LOOP: &str = "probable sync loop: this system keeps writing back changes that do not take effect. The delivery that corrects its record waits for an hour, or until the policy changes";
const NOT_REINSTATED: &str = "this policy_start did not reinstate the policy for this system; see its standing with `fasti policy show`";

pub(super) struct Publisher<'a> {
    pub(super) outbox: &'a mut Outbox,
    pub(super) loops: &'a mut Loops,
}

/// A write-back that was not refused.
struct Applied {
    written: Written,
    /// Whether the sender's record now differs from the one that it should have.
    needs_correction: bool,
}

impl Publisher<'_> {
    pub(super) fn publish(
        &mut self,
        tx: &mut Transaction<'_>,
        now: Now,
        request: &PolicyEvent,
    ) -> Result<Written, CommandError> {
        if let Some(base) = request.base() {
            return self.write_back(tx, now, request, Token::parse(base, &request.uid())?);
        }

        let first_new = tx.log().graph().len();
        let mut written = timed::publish(tx, request)?;

        let is_change = !written.created
            && tx.log().graph().len() > first_new
            && !history::only_sets_type(tx.log(), first_new);
        if is_change && self.loops.note(request, now.monotonic) {
            written.warnings.push(LOOP.into());
        }
        Ok(written)
    }

    fn write_back(
        &mut self,
        tx: &mut Transaction<'_>,
        now: Now,
        request: &PolicyEvent,
        token: Token,
    ) -> Result<Written, CommandError> {
        let uid = request.uid();
        let sender = token.subscription;
        meetings::check_visible(tx.log(), tx.calendars(), tx.actor(), &uid)?;

        let first_new = tx.log().graph().len();
        let corrects_refusal = self.has_correction(tx, sender, &uid);
        let (mut result, needs_correction) = match self.apply_write_back(tx, request, token) {
            Ok(applied) => (Ok(applied.written), applied.needs_correction),
            Err(error) => (Err(error), corrects_refusal),
        };

        if needs_correction && self.outbox.subscription(&sender.to_string()).is_ok() {
            let wrote_nothing = tx.log().graph().len() == first_new;
            let is_loop = wrote_nothing && self.note_futile(sender, request, now);
            if is_loop && let Ok(written) = &mut result {
                written.warnings.push(WRITE_BACK_LOOP.into());
            }
            let delay = if is_loop { WINDOW } else { 0 };
            self.outbox.resend(tx, sender, &uid, delay, now);
        }
        result
    }

    /// Whether a delivery can correct the sender's record if its write-back is refused.
    fn has_correction(&self, tx: &Transaction<'_>, sender: SubscriptionId, uid: &str) -> bool {
        if tx.event(uid).is_ok() {
            return true;
        }
        // After a restore, the system may never have got the cancellation of an erased policy.
        history::was_erased(tx.log(), tx.calendars(), uid)
            && !self.outbox.has_confirmed(sender, uid)
    }

    fn apply_write_back(
        &mut self,
        tx: &mut Transaction<'_>,
        request: &PolicyEvent,
        token: Token,
    ) -> Result<Applied, CommandError> {
        let uid = request.uid();
        let first_new = tx.log().graph().len();
        let (salt, bases, copies) =
            token.load(tx.log(), tx.calendars(), self.outbox.pages(), &uid)?;
        let is_own = |entry: &EntryHash| token.wrote(self.outbox.pages(), entry);
        let (mut written, held, is_unexpected) =
            write_back::write_back(tx, request, (salt, token.version), bases.clone(), &is_own)?;

        // The system's next write-back may have the same base.
        if written.pending && tx.log().graph().index(&written.entry) >= Some(first_new) {
            token.note_pending(self.outbox.pages_mut(), &written.entry);
        }
        if let Some(held) = &held {
            token.store_held(self.outbox.pages_mut(), &uid, held);
        }

        let mut warnings = copies.map(|copies| copies.edited(salt, request)).unwrap_or_default();
        let mut differs = false;
        let expected = self.outbox.expected_record(tx, token.subscription, &uid, salt);
        if let (Some(held), Some(expected)) = (held, expected) {
            let [_, held_before] = &bases;
            if !written.pending && held.failed_to_reinstate(held_before, &expected) {
                warnings.push(NOT_REINSTATED.into());
            }
            differs = !held.matches(&expected);
        }

        let needs_correction = differs || is_unexpected || !warnings.is_empty();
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
