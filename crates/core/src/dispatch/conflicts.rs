//! Requests that list and resolve conflicts.

use fasti_base::actor::Actor;
use fasti_model::ApproveSide;
use fasti_model::command::{ConflictCards, CountConflicts, Handled, Handler, Resolve};
use fasti_model::lists::ListConflicts;
use fasti_query::views;
use fasti_write::handlers::{conflicts, side_approval};

use super::Dispatcher;

impl Handler<Resolve> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, request: Resolve) -> Handled<Resolve> {
        conflicts::resolve(&mut self.transaction(actor), &request.conflict, &request.keep)
    }
}

impl Handler<ApproveSide> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, request: ApproveSide) -> Handled<ApproveSide> {
        side_approval::approve(&mut self.transaction(actor), &request)
    }
}

impl Handler<ListConflicts> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, query: ListConflicts) -> Handled<ListConflicts> {
        Ok(views::conflicts::list(self.context(actor), query))
    }
}

impl Handler<CountConflicts> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, query: CountConflicts) -> Handled<CountConflicts> {
        Ok(views::conflicts::count(self.context(actor), query.uid.as_deref(), query.from))
    }
}

impl Handler<ConflictCards> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, query: ConflictCards) -> Handled<ConflictCards> {
        let cx = self.context(actor);
        Ok(query.conflicts.iter().map(|conflict| views::cards::describe(cx, conflict)).collect())
    }
}
