//! Answers released list commands with the current queries.

use std::sync::Arc;

use fasti_base::disk::Disk;
use fasti_base::error::CommandError;
use fasti_base::person::UserRole;
use fasti_replication::gossip::Gossip;

use crate::model::command::{
    BookingSlice, CONFLICTS_AT_ONCE, Command, ConflictCursor, ConflictRef, ConflictSlice, Contents,
    NodeSummary, POLICIES_AT_ONCE, Policies, PolicyRange, PolicyView, ReadPlan, ReadScope, Reply,
    Request as _, ScanBookings, Version, WrittenView,
};
use crate::model::lists::{
    Batch, List, ListBookings, ListConflicts, ListErasures, Page, PageRange,
};
use crate::query::reader::Snapshot;
use crate::query::viewer::Context;
use crate::query::views::{self, bookings, conflicts, erasures};
use crate::state::rules::meetings;

impl Context<'_> {
    /// `disk` has the last commit, without the writes of this step. `status` leaves out the numbers of conflicts.
    pub(crate) fn answer_released(
        self,
        command: Command,
        gossip: &Gossip,
        disk: &dyn Disk,
        status: &dyn Fn() -> NodeSummary,
    ) -> Reply {
        let name = self.actor.name().filter(|_| meetings::is_limited(self.actor));
        let is_editor = self.actor.has_role(UserRole::Editor);
        let snapshot = || Snapshot::of_user(disk, name.unwrap_or_default(), is_editor);
        match command {
            Command::Events(query) => query.reply(|query| {
                let page = snapshot()?.reader().events(&query, Version::Working)?;
                Ok((page.items, page.next.is_some()))
            }),
            Command::Agenda(query) => {
                query.reply(|query| snapshot()?.reader().agenda(&query, Version::Working))
            }
            Command::History(query) => query.reply(|query| {
                views::history(self, &query.uid, None, query.limit)
                    .map(|page| (page.items, page.next.is_some()))
                    .ok_or(CommandError::UnknownEvent(query.uid))
            }),
            Command::Conflicts(query) => query.reply(|query| {
                let list = ListConflicts::new(query, CONFLICTS_AT_ONCE);
                Ok(finish(list, |list| Ok(conflicts::list(self, list)))?.items)
            }),
            Command::SelectConflicts(select) => select.reply(|select| {
                let mut list = ListConflicts::new(select.query, select.limit);
                while list.from.is_some() {
                    let Batch::Partial(_, rest) = conflicts::list(self, list) else {
                        return Ok(Vec::new());
                    };
                    list = rest;
                }
                Ok(list
                    .selected
                    .items
                    .into_iter()
                    .take(select.limit)
                    .map(Arc::unwrap_or_clone)
                    .map(ConflictRef::new)
                    .collect())
            }),
            Command::ScanConflicts(scan) => scan.reply(|scan| {
                let page = conflicts::scan(self, &scan.query, scan.before.as_deref(), scan.from.0);
                let conflicts = page.items.into_iter().map(ConflictRef::new).collect();
                Ok(ConflictSlice { conflicts, next: page.next.map(ConflictCursor) })
            }),
            Command::DescribeConflicts(query) => query.reply(|query| {
                let selected = query.conflicts.iter();
                Ok(selected
                    .filter_map(|found| match &found.contents {
                        Contents::Conflict(conflict) => conflicts::describe(self, conflict),
                        Contents::Command(_) | Contents::Answer(_) => None,
                    })
                    .collect())
            }),
            Command::Erasures(query) => query.reply(|_| {
                finish(ListErasures::new(PageRange::default()), |list| {
                    Ok(erasures::list(self, gossip, list))
                })
                .map(|page| page.items)
            }),
            Command::ErasureSlice(query) => query.reply(|query| {
                let entries = self.log.erasures().all().iter().skip(query.skip).take(query.limit);
                Ok(entries.map(|at| erasures::one(self, gossip, *at)).collect())
            }),
            Command::Policies(query) => query.reply(|query| Ok(policies(self, query))),
            Command::Bookings(query) => query.reply(|query| {
                let page = finish(ListBookings::new(query), |list| bookings::list(self, list))?;
                Ok((page.items, page.next.is_some()))
            }),
            Command::ScanBookings(scan) => scan.reply(|ScanBookings { query, from }| {
                let list = ListBookings { query, from };
                let (bookings, is_truncated, next) = match bookings::list(self, list)? {
                    Batch::Partial(items, list) => (items, false, list.from),
                    Batch::Last(page) => (page.items, page.next.is_some(), None),
                };
                Ok(BookingSlice { bookings, is_truncated, next })
            }),
            Command::Status(query) => query.reply(|_| {
                let (mut status, mut next) = (status(), Some(ConflictCursor::default()));
                while let Some(from) = next {
                    let counts = conflicts::count(self, from);
                    status.conflicts += counts.open;
                    status.to_decide += counts.to_decide;
                    next = counts.next;
                }
                Ok(status.into())
            }),
            _ => Err(CommandError::Unavailable("internal error: unexpected command".into())),
        }
    }
}

impl ReadPlan {
    /// Like [`Self::history_page`], as a pair.
    ///
    /// # Errors
    /// Those of [`Self::history_page`].
    pub fn history(
        &self,
        disk: &Arc<dyn Disk>,
        before: Option<u64>,
        limit: usize,
    ) -> Result<(Vec<WrittenView>, Option<u64>), CommandError> {
        self.history_page(disk, before, limit).map(|page| (page.items, page.next))
    }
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
    let (mut page, mut next) = (Vec::new(), Some(after));
    while let Some(after) = next.filter(|_| page.len() < POLICIES_AT_ONCE) {
        let range = PolicyRange { after, limit: POLICIES_AT_ONCE - page.len(), proposed, approved };
        let plan = ReadPlan::new(cx, ReadScope::Range(range));
        // The plan may have lowered the limit.
        let ReadScope::Range(range) = &plan.scope else { break };
        let (batch, rest) = plan.policies_in(cx.log, cx.calendars, range, |record| {
            views::policies::view(record, cx.actor)
        });
        page.extend(batch);
        next = rest;
    }
    page
}
