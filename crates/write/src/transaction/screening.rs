//! Stops an unconfirmed command before its first entry, if that entry may have an effect that needs a confirmation.
//!
//! Only a written entry shows its exact effects, and it cannot be taken back. So the core tries a stopped command on a copy of the
//! state. The tests here are cheap and err toward stopping, and an ordinary edit passes them. It is thus written once, without a copy.

use fasti_base::error::{CommandError, Object};
use fasti_base::ids::ResourceId;
use fasti_events::parsed::Event;
use fasti_events::status::Status;
use fasti_policy::effects::{Named, changes_days, may_need_confirmation};
use fasti_policy::id_in;
use fasti_replication::bodies::approval::{Approval, object};
use fasti_replication::log::graph::Index;
use fasti_replication::statement::Statement;
use fasti_state::rules::collisions::added;

use super::Transaction;
use crate::interpret::EditImpact;

/// Whether a command may write without a trial on a copy.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub enum Screening {
    /// It may write any entry.
    #[default]
    Off,
    /// Its first entry, which gets this index, must pass the tests.
    Before(Index),
    /// That entry has failed them, and nothing is written. The handler's error means nothing more.
    Stopped,
}

impl Transaction<'_> {
    /// Screens an approval of `content`. A handler that writes an edit first calls it before that edit.
    pub(crate) fn screen_approval(
        &mut self,
        uid: &str,
        content: &Object,
        names_predecessor: bool,
    ) -> Result<(), CommandError> {
        self.stop_if(|tx| names_predecessor || tx.approval_may_surprise(uid, content))
    }

    pub(super) fn screen_edit(&mut self, uid: &str, edit: &EditImpact) -> Result<(), CommandError> {
        if self.notes.screening != Screening::Off {
            self.refresh_bookings();
        }
        self.stop_if(|tx| {
            edit_may_surprise(uid, edit)
                || tx.status_may_surprise(uid, edit)
                || tx.edit_may_collide(uid, edit)
        })
    }

    /// Screens a request to book a resource for this version of an event. Its handler calls it before it writes the event.
    pub(crate) fn screen_booking(
        &mut self,
        uid: &str,
        event: &Event,
        resource: ResourceId,
    ) -> Result<(), CommandError> {
        self.stop_if(|tx| {
            let Some(room) = tx.calendars.bookings().register(&resource) else { return false };
            added::may_follow_booking(tx.state(), uid, event, room, tx.time)
        })
    }

    /// Stops a rare command whose effects no cheap test can find.
    pub(crate) fn require_trial(&mut self) -> Result<(), CommandError> {
        self.stop_if(|_| true)
    }

    pub(super) fn screen_statement(&mut self, statement: &Statement) -> Result<(), CommandError> {
        self.stop_if(|tx| match statement {
            Statement::Approval(Approval::Propose(proposal)) => {
                tx.proposal_may_surprise(&proposal.uid)
            }
            Statement::Approval(Approval::Approve(approval)) => {
                !approval.supersedes.is_empty()
                    || tx.approval_may_surprise(&approval.uid, &object(&approval.content))
            }
            Statement::Approval(Approval::Withdraw(withdrawal)) => {
                tx.calendars.approvals().is_in_succession(&withdrawal.uid)
            }
            _ => false,
        })
    }

    fn edit_may_collide(&self, uid: &str, edit: &EditImpact) -> bool {
        let before = edit.before.as_ref();
        !edit.is_own_part
            && added::may_follow_edit(self.state(), uid, before, &edit.after, self.time)
    }

    /// Whether an edit may cancel a successor, or move the days of a policy whose reinstatement is still pending.
    fn status_may_surprise(&self, uid: &str, edit: &EditImpact) -> bool {
        let approvals = self.calendars.approvals();
        let Some(before) = &edit.before else { return false };
        if !approvals.knows(uid) {
            return false;
        }

        let after = edit.after.object();
        if Status::has_cancellation(after) {
            return approvals.is_in_succession(uid);
        }
        let is_adopted_as_canceled =
            || self.policy(uid).version_to_restore().is_some_and(Status::has_cancellation);
        changes_days(before.object(), after) && is_adopted_as_canceled()
    }

    /// A first proposal takes a published policy out of force. That surprises only if the policy is older than today.
    fn proposal_may_surprise(&self, uid: &str) -> bool {
        let record = self.policy(uid);
        let is_earlier = |edit| record.scope.day_of(edit) < record.today;
        record.lifecycle.was_only_published() && record.scope.edits(uid).into_iter().any(is_earlier)
    }

    fn approval_may_surprise(&self, uid: &str, content: &Object) -> bool {
        if self.calendars.approvals().is_in_succession(uid) {
            return true;
        }
        let record = self.policy(uid);
        let Some(adopted) = record.adopted() else { return false };
        may_need_confirmation(adopted.content(), content, &Named::ALL)
    }

    fn stop_if(&mut self, may_surprise: impl FnOnce(&Self) -> bool) -> Result<(), CommandError> {
        let is_first_entry = self.notes.screening == Screening::Before(self.log.graph().len());
        if is_first_entry && may_surprise(self) {
            self.notes.screening = Screening::Stopped;
        }

        // A handler that goes on after the error writes nothing either.
        if self.notes.screening == Screening::Stopped {
            return Err(CommandError::NeedsConfirmation(Vec::new()));
        }
        Ok(())
    }
}

fn edit_may_surprise(uid: &str, edit: &EditImpact) -> bool {
    let Some(before) = &edit.before else { return false };
    if id_in(uid, before.object()).is_none() {
        return false;
    }

    let after = edit.after.object();
    let ends_policy = edit.has_private_details || id_in(uid, after).is_none();
    ends_policy || may_need_confirmation(before.object(), after, &edit.named)
}
