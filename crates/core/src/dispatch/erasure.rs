//! Requests about erasure, retention periods and legal holds.

use fasti_base::actor::Actor;
use fasti_model::command::{
    CheckCalendarHold, DescribeErasures, EditRetention, Erase, ErasePerson, EraseUser,
    ErasureBacklog, Handled, Handler, HistoryErasureWarnings, KeepEdit, ListErasurePlan,
    ListRetentionPlan, PersonErasures, PlanErasure, PreviewRetention, RequestPersonErasure,
    UnlinkUser,
};
use fasti_model::lists::{ListErasures, Page};
use fasti_query::views;
use fasti_state::rules::holds;
use fasti_write::handlers::erasure::{erase, erase_person, plan, retention, rewrite};

use super::Dispatcher;

impl Handler<Erase> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, request: Erase) -> Handled<Erase> {
        let gossip = self.gossip;
        let tx = &mut self.transaction(actor);
        let entry = erase::erase(tx, &request.uids, request.keep)?;
        let at = tx.log().graph().index(&entry).unwrap_or_default();
        Ok(views::erasures::one(tx.context(), gossip, at))
    }
}

impl Handler<PlanErasure> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, request: PlanErasure) -> Handled<PlanErasure> {
        let tx = &mut self.transaction(actor);
        Ok(plan::erasure(tx, &request)?.summary)
    }
}

impl Handler<ListErasurePlan> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, request: ListErasurePlan) -> Handled<ListErasurePlan> {
        let tx = &mut self.transaction(actor);
        Ok(Page { items: plan::erasure(tx, &request.erasure)?.events, next: None })
    }
}

impl Handler<HistoryErasureWarnings> for Dispatcher<'_> {
    fn handle(
        &mut self,
        actor: &Actor,
        query: HistoryErasureWarnings,
    ) -> Handled<HistoryErasureWarnings> {
        Ok(rewrite::warnings(self.state(), actor, &query.uids))
    }
}

impl Handler<ListErasures> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, query: ListErasures) -> Handled<ListErasures> {
        Ok(views::erasures::list(self.context(actor), self.gossip, query))
    }
}

impl Handler<DescribeErasures> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, query: DescribeErasures) -> Handled<DescribeErasures> {
        let cx = self.context(actor);
        Ok(query.entries.iter().map(|entry| views::erasures::details(cx, entry)).collect())
    }
}

impl Handler<ErasureBacklog> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, _: ErasureBacklog) -> Handled<ErasureBacklog> {
        Ok(views::erasures::backlog(self.context(actor), self.gossip))
    }
}

impl Handler<ErasePerson> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, request: ErasePerson) -> Handled<ErasePerson> {
        Ok(erase_person::erase(&mut self.transaction(actor), &request, None)?.plan)
    }
}

impl Handler<EraseUser> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, request: EraseUser) -> Handled<EraseUser> {
        erase_person::erase(
            &mut self.transaction(actor),
            &request.erasure,
            request.account.as_ref(),
        )
    }
}

impl Handler<UnlinkUser> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, request: UnlinkUser) -> Handled<UnlinkUser> {
        erase_person::unlink(&mut self.transaction(actor), &request.account)?;
        self.revocations.count_revocation(self.pages, request.erasure);
        Ok(())
    }
}

impl Handler<RequestPersonErasure> for Dispatcher<'_> {
    fn handle(
        &mut self,
        actor: &Actor,
        request: RequestPersonErasure,
    ) -> Handled<RequestPersonErasure> {
        erase_person::request(&mut self.transaction(actor), &request.names)
    }
}

impl Handler<PersonErasures> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, _: PersonErasures) -> Handled<PersonErasures> {
        Ok(views::erasures::of_people(self.context(actor)))
    }
}

impl Handler<KeepEdit> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, request: KeepEdit) -> Handled<KeepEdit> {
        retention::set(&mut self.transaction(actor), request, None)
    }
}

impl Handler<EditRetention> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, request: EditRetention) -> Handled<EditRetention> {
        retention::set_as_previewed(&mut self.transaction(actor), request)
    }
}

impl Handler<CheckCalendarHold> for Dispatcher<'_> {
    fn handle(&mut self, _: &Actor, query: CheckCalendarHold) -> Handled<CheckCalendarHold> {
        holds::check_calendar(&holds::rules(self.state()), &query.calendar)
    }
}

impl Handler<PreviewRetention> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, request: PreviewRetention) -> Handled<PreviewRetention> {
        let tx = &mut self.transaction(actor);
        let (preview, page) =
            plan::retention(tx, request.edit, request.only.as_ref(), &request.after)?;
        Ok((preview, page.next))
    }
}

impl Handler<ListRetentionPlan> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, request: ListRetentionPlan) -> Handled<ListRetentionPlan> {
        let tx = &mut self.transaction(actor);
        let preview = request.preview;
        let (_, page) = plan::retention(tx, preview.edit, preview.only.as_ref(), &preview.after)?;
        Ok(page)
    }
}
