//! Requests that return a list or the status in one response, as `Node::request` needs them.
//!
//! The HTTP API reads the same lists in bounded steps, so that writes can run in between. A handler here runs all of those
//! steps at once. For example, `BookingsQuery` starts a `ListBookings`, and [`finish`] joins the items of its batches.

use fasti_base::actor::Actor;
use fasti_base::disk::Disk;
use fasti_base::error::CommandError;
use fasti_base::person::PersonRole;
use fasti_model::command::{
    AgendaQuery, BookingsQuery, CONFLICTS_AT_ONCE, ConflictCursor, ConflictsQuery, DeliveriesQuery,
    Erasures, EventsQuery, Handled, Handler, History, POLICIES_AT_ONCE, Policies, PolicyRange,
    PolicyView, ReadScope, Status, StatusWithoutConflicts,
};
use fasti_model::lists::{
    Batch, List, ListBookings, ListConflicts, ListDeliveries, ListErasures, Page, PageRange,
};
use fasti_query::reader::Snapshot;
use fasti_query::viewer::Context;
use fasti_query::views::{self, bookings, conflicts, erasures};
use fasti_reports::{planned, read_plan};
use fasti_state::rules::meetings;

use super::Dispatcher;

impl Handler<EventsQuery> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, query: EventsQuery) -> Handled<EventsQuery> {
        let disk = self.pages.disk();
        let page = snapshot(&*disk, actor)?.reader().events(&query)?;
        Ok((page.items, page.next.is_some()))
    }
}

impl Handler<AgendaQuery> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, query: AgendaQuery) -> Handled<AgendaQuery> {
        let disk = self.pages.disk();
        snapshot(&*disk, actor)?.reader().agenda(&query)
    }
}

impl Handler<History> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, query: History) -> Handled<History> {
        let page = views::history(self.context(actor), &query.uid, None, query.limit)
            .ok_or(CommandError::UnknownEvent(query.uid))?;
        Ok((page.items, page.next.is_some()))
    }
}

impl Handler<ConflictsQuery> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, query: ConflictsQuery) -> Handled<ConflictsQuery> {
        let list = ListConflicts::new(query, CONFLICTS_AT_ONCE);
        Ok(finish(list, |list| Ok(conflicts::list(self.context(actor), list)))?.items)
    }
}

impl Handler<Erasures> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, _: Erasures) -> Handled<Erasures> {
        let list = ListErasures::new(PageRange::default());
        Ok(finish(list, |list| Ok(erasures::list(self.context(actor), self.gossip, list)))?.items)
    }
}

impl Handler<Policies> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, query: Policies) -> Handled<Policies> {
        Ok(policies(self.context(actor), query))
    }
}

impl Handler<BookingsQuery> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, query: BookingsQuery) -> Handled<BookingsQuery> {
        let cx = self.context(actor);
        let page = finish(ListBookings::new(query), |list| bookings::list(cx, list))?;
        Ok((page.items, page.next.is_some()))
    }
}

impl Handler<DeliveriesQuery> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, query: DeliveriesQuery) -> Handled<DeliveriesQuery> {
        let page = self.handle(actor, ListDeliveries { query })?;
        Ok((page.items, page.next.is_some()))
    }
}

impl Handler<Status> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, _: Status) -> Handled<Status> {
        let mut status = self.handle(actor, StatusWithoutConflicts)?;
        let mut next = Some(ConflictCursor::default());
        while let Some(from) = next {
            let counts = conflicts::count(self.context(actor), None, from);
            status.conflicts += counts.open;
            status.to_decide += counts.to_decide;
            next = counts.next;
        }
        Ok(status)
    }
}

/// The stored events as this actor may see them.
///
/// `disk` has the last commit, without the writes of this step.
fn snapshot<'a>(disk: &'a dyn Disk, actor: &'a Actor) -> Result<Snapshot<'a>, CommandError> {
    let is_request = meetings::is_limited(actor) || meetings::is_node_token(actor);
    let name = if is_request { actor.name() } else { None };
    Ok(Snapshot::of_user(disk, name, actor.has_role(PersonRole::Editor))?)
}

/// Runs all steps of a list at once.
fn finish<L: List>(
    mut list: L,
    step: impl Fn(L) -> Result<Batch<L, L::Item>, CommandError>,
) -> Result<Page<L::Item>, CommandError> {
    let mut items = Vec::new();
    loop {
        match step(list)? {
            Batch::Partial(batch, rest) => {
                items.extend(batch);
                list = rest;
            }
            Batch::Last(page) => {
                items.extend(page.items);
                L::sort(&mut items);
                return Ok(Page { items, next: page.next });
            }
        }
    }
}

/// Fills the page, because a short one tells the caller that the list has ended.
fn policies(cx: Context<'_>, Policies { after, proposed, approved }: Policies) -> Vec<PolicyView> {
    let mut page = Vec::new();
    let mut next = Some(after);
    while page.len() < POLICIES_AT_ONCE
        && let Some(after) = next
    {
        let range = PolicyRange { after, limit: POLICIES_AT_ONCE - page.len(), proposed, approved };
        let plan = read_plan::of_scope(cx, ReadScope::Range(range));
        // The plan may have lowered the limit.
        let ReadScope::Range(range) = &plan.scope else { break };
        let (batch, rest) = planned::policies_in(&plan, cx.state, range, |record| {
            views::policies::view(record, cx.actor)
        });
        page.extend(batch);
        next = rest;
    }
    page
}
