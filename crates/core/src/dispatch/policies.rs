//! Requests that publish policies, decide on them and sign them off.

use fasti_base::actor::Actor;
use fasti_model::FindDraftEntries;
use fasti_model::approver_duties::{IsDeadlocked, MayApprove, RetractedBy};
use fasti_model::command::{
    AnswerRequests, Approve, ApproveChanges, AwaitsApproval, DiscardChanges, EditPolicySettings,
    EditTerms, Handled, Handler, Policy, PolicySettings, Propose, Reinstate, Reject, RejectChanges,
    RetractProposal, RetractSignOff, Revoke, SavePolicy, SignOff,
};
use fasti_outbox::skipped;
use fasti_policy::PolicyEvent;
use fasti_query::views;
use fasti_replication::bodies::approval::FourEyes;
use fasti_state::rules;
use fasti_write::handlers::policies::{approvals, discard, reinstate, settings, sign_off};
use fasti_write::handlers::policy_form;
use fasti_write::handlers::publications::drafts;
use fasti_write::transaction::Transaction;

use super::Dispatcher;
use crate::publishing::Publisher;

impl Handler<PolicyEvent> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, request: PolicyEvent) -> Handled<PolicyEvent> {
        let is_catching_up = self.recovery.is_catching_up();
        let Self { log, calendars, notes, outbox, loops, gossip, now, .. } = self;
        let mut tx =
            Transaction::new(log, calendars, notes, actor.clone(), now.wall, is_catching_up);
        let mut written = Publisher { outbox, loops, gossip }.receive(&mut tx, *now, &request)?;

        written.warnings.extend(skipped::warning(self.step_context(), self.outbox, &written.uid));
        Ok(written)
    }
}

impl Handler<SavePolicy> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, request: SavePolicy) -> Handled<SavePolicy> {
        let mut written = policy_form::save(&mut self.transaction(actor), request)?;
        written.warnings.extend(skipped::warning(self.step_context(), self.outbox, &written.uid));
        Ok(written)
    }
}

impl Handler<DiscardChanges> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, request: DiscardChanges) -> Handled<DiscardChanges> {
        discard::discard(&mut self.transaction(actor), &request)?;
        views::policies::one(self.state(), actor, &request.policy)
    }
}

impl Handler<EditTerms> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, request: EditTerms) -> Handled<EditTerms> {
        drafts::submit(&mut self.transaction(actor), request)
    }
}

impl Handler<FindDraftEntries> for Dispatcher<'_> {
    fn handle(&mut self, _: &Actor, request: FindDraftEntries) -> Handled<FindDraftEntries> {
        Ok(drafts::entries::describe(self.state(), &request.policy, &request.search))
    }
}

impl Handler<Propose> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, request: Propose) -> Handled<Propose> {
        approvals::propose(&mut self.transaction(actor), &request.policy, &request.condition)?;
        views::policies::one(self.state(), actor, &request.policy)
    }
}

impl Handler<Approve> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, request: Approve) -> Handled<Approve> {
        approvals::approve(&mut self.transaction(actor), &request, None)?;
        views::policies::one(self.state(), actor, &request.policy)
    }
}

impl Handler<ApproveChanges> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, request: ApproveChanges) -> Handled<ApproveChanges> {
        approvals::approve(&mut self.transaction(actor), &request.approve, Some(&request.only))?;
        views::policies::one(self.state(), actor, &request.approve.policy)
    }
}

impl Handler<Reject> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, request: Reject) -> Handled<Reject> {
        approvals::reject(&mut self.transaction(actor), &request, None)?;
        views::policies::one(self.state(), actor, &request.policy)
    }
}

impl Handler<RejectChanges> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, request: RejectChanges) -> Handled<RejectChanges> {
        approvals::reject(&mut self.transaction(actor), &request.reject, Some(&request.only))?;
        views::policies::one(self.state(), actor, &request.reject.policy)
    }
}

impl Handler<RetractProposal> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, request: RetractProposal) -> Handled<RetractProposal> {
        approvals::retract(&mut self.transaction(actor), &request.policy)?;
        views::policies::one(self.state(), actor, &request.policy)
    }
}

impl Handler<Revoke> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, request: Revoke) -> Handled<Revoke> {
        approvals::revoke(&mut self.transaction(actor), &request.policy)?;
        views::policies::one(self.state(), actor, &request.policy)
    }
}

impl Handler<Reinstate> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, request: Reinstate) -> Handled<Reinstate> {
        reinstate::reinstate(&mut self.transaction(actor), &request.policy)?;
        views::policies::one(self.state(), actor, &request.policy)
    }
}

impl Handler<SignOff> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, request: SignOff) -> Handled<SignOff> {
        let request = AnswerRequests { sign_off: request, requests: Vec::new() };
        let answered = sign_off::sign_off(&mut self.transaction(actor), request)?;
        Ok(answered.sign_off)
    }
}

impl Handler<AnswerRequests> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, request: AnswerRequests) -> Handled<AnswerRequests> {
        sign_off::sign_off(&mut self.transaction(actor), request)
    }
}

impl Handler<RetractSignOff> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, request: RetractSignOff) -> Handled<RetractSignOff> {
        sign_off::retract(&mut self.transaction(actor), request)
    }
}

impl Handler<FourEyes> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, request: FourEyes) -> Handled<FourEyes> {
        approvals::set_four_eyes(&mut self.transaction(actor), request)
    }
}

impl Handler<EditPolicySettings> for Dispatcher<'_> {
    fn handle(
        &mut self,
        actor: &Actor,
        request: EditPolicySettings,
    ) -> Handled<EditPolicySettings> {
        settings::edit(&mut self.transaction(actor), request)
    }
}

impl Handler<PolicySettings> for Dispatcher<'_> {
    fn handle(&mut self, _: &Actor, _: PolicySettings) -> Handled<PolicySettings> {
        let scope = rules::adoption::Scope::now(self.state());
        Ok(views::terms::settings(scope, self.now.wall))
    }
}

impl Handler<Policy> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, query: Policy) -> Handled<Policy> {
        views::policies::one(self.state(), actor, &query.policy)
    }
}

impl Handler<AwaitsApproval> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, query: AwaitsApproval) -> Handled<AwaitsApproval> {
        let working_copy = rules::meetings::find_policy(self.state(), actor, &query.policy)?;
        let record = rules::record::PolicyRecord::of(self.state(), working_copy);
        Ok(record.awaits_approval())
    }
}

impl Handler<MayApprove> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, _: MayApprove) -> Handled<MayApprove> {
        Ok(rules::permissions::may_approve(self.log, actor))
    }
}

impl Handler<IsDeadlocked> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, query: IsDeadlocked) -> Handled<IsDeadlocked> {
        let record = views::policies::find(self.state(), actor, &query.policy)?;
        Ok(rules::four_eyes::deadlock::exists(&record))
    }
}

impl Handler<RetractedBy> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, query: RetractedBy) -> Handled<RetractedBy> {
        let record = views::policies::find(self.state(), actor, &query.policy)?;
        Ok(rules::record::approval::retraction(&record))
    }
}
