//! Requests for reports and proofs, and for the plans from which reader threads evaluate policies.

use fasti_base::actor::Actor;
use fasti_base::level::Feature;
use fasti_model::command::{
    EvidenceQuery, Handled, Handler, PlanPolicyCalendar, PlanRead, ReceiptProofQuery, ReportQuery,
};
use fasti_model::network_document::{JoinEntries, PlanNetworkDocument};
use fasti_replication::bodies::receipts::RECEIPTS;
use fasti_reports::read_plan;

use super::Dispatcher;

/// It needs receipts, which join concurrent edits and show that an erased event was a policy.
const NETWORK_DOCUMENT: Feature =
    Feature { name: "the network's Automerge document", level: RECEIPTS.level };

/// A bundle's evidence is the receipts.
const BUNDLES: Feature = Feature { name: "report bundles", level: RECEIPTS.level };

impl Handler<PlanRead> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, query: PlanRead) -> Handled<PlanRead> {
        Ok(read_plan::of_scope(self.context(actor), query.scope).into())
    }
}

impl Handler<PlanPolicyCalendar> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, query: PlanPolicyCalendar) -> Handled<PlanPolicyCalendar> {
        Ok(read_plan::of_calendar(self.context(actor), &query.ids).into())
    }
}

impl Handler<PlanNetworkDocument> for Dispatcher<'_> {
    fn handle(
        &mut self,
        actor: &Actor,
        query: PlanNetworkDocument,
    ) -> Handled<PlanNetworkDocument> {
        self.log.levels().require(self.log.graph(), NETWORK_DOCUMENT)?;
        Ok(read_plan::of_network_document(self.context(actor), &query).into())
    }
}

impl Handler<JoinEntries> for Dispatcher<'_> {
    fn handle(&mut self, _: &Actor, request: JoinEntries) -> Handled<JoinEntries> {
        self.calendars.receipts_mut().request_join(request);
        Ok(())
    }
}

impl Handler<ReportQuery> for Dispatcher<'_> {
    fn handle(&mut self, _: &Actor, query: ReportQuery) -> Handled<ReportQuery> {
        fasti_reports::report(self.state(), query, self.now.wall)
    }
}

impl Handler<EvidenceQuery> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, query: EvidenceQuery) -> Handled<EvidenceQuery> {
        self.context(actor).check_evidence(query.policy.as_deref())?;
        self.log.levels().require(self.log.graph(), BUNDLES)?;
        fasti_reports::evidence(self.state(), query, self.now.wall)
    }
}

impl Handler<ReceiptProofQuery> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, query: ReceiptProofQuery) -> Handled<ReceiptProofQuery> {
        self.context(actor).check_evidence(Some(&query.policy))?;
        self.log.sign_pending();
        fasti_reports::receipt_proof(self.state(), query, self.now.wall)
    }
}
