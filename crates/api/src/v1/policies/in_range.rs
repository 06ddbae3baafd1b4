//! Lists the policies that are in force or scheduled in a range of days, for `GET /v1/policies` with `from` and `to`.
//!
//! The adopted terms decide whether a policy is in force at the viewpoint's office. A policy is *scheduled* if its working copy
//! takes place in the range. So a first proposal for March is listed for March, although it binds no office. All policies are read
//! in batches, and filtered.

use std::collections::BTreeSet;
use std::sync::Arc;

use axum::Json;
use fasti_base::disk::Disk;
use fasti_base::error::CommandError;
use fasti_events::policy_terms::Policy;
use fasti_model::command::{
    AgendaQuery, DatedPolicy, PeriodView, PolicyRange, ReadPlan, ReadScope, Version, Viewpoint,
};
use fasti_model::lists::Page;
use fasti_policy::Standing;
use fasti_query::Reader;
use fasti_reports::planned;
use serde_json::json;

use super::PolicyList;
use crate::client::json_page;
use crate::http::paging::Next;
use crate::http::problem::Problem;
use crate::http::response::Rendered;
use crate::state::AppState;

pub(super) async fn list(
    app: &AppState,
    range: AgendaQuery,
    viewpoint: Viewpoint,
    after: String,
    limit: Option<usize>,
) -> Result<Rendered<Json<PolicyList>>, Problem> {
    let read = move |reader: Reader<'_>| {
        let agenda = reader.agenda(&AgendaQuery { version: Version::Working, ..range.clone() })?;
        let scheduled = agenda.events.into_iter().map(|view| view.uid).collect();
        Ok::<_, Problem>((Arc::new(Filter { range, viewpoint, scheduled }), agenda.more))
    };
    let (filter, more) = app.handle.read(read).await?;

    let scope = |after| {
        ReadScope::Range(PolicyRange { after, limit: usize::MAX, ..PolicyRange::default() })
    };
    // Without a limit, the list can be long, and is streamed.
    let Some(limit) = limit else {
        let body =
            app.handle.stream_policies(&app.node.long_reads, scope(after), move |plan, disk| {
                let Page { items, next } = filter.batch(plan, disk)?;
                Ok((json_page(&items, next)?, json!({ "policies": [], "more": more })))
            });
        return Ok(Rendered::streamed(body.await?));
    };

    // One policy beyond the limit shows that there is a next page.
    let mut policies = Vec::new();
    let mut next = Some(after);
    while policies.len() <= limit
        && let Some(after) = next
    {
        let filter = Arc::clone(&filter);
        let batch = app
            .handle
            .read_planned(scope(after), move |plan, disk| filter.batch(plan, disk))
            .await?;
        policies.extend(batch.items);
        next = batch.next;
    }

    let next = Next::at((policies.len() > limit).then(|| &policies[limit - 1].policy.uid));
    policies.truncate(limit);
    let list = PolicyList { policies, more: Some(more), next };
    Ok(app.handle.aside(move || Rendered::new(Json(list))).await?)
}

struct Filter {
    range: AgendaQuery,
    viewpoint: Viewpoint,
    /// The UIDs of the events whose working copy takes place in the range.
    scheduled: BTreeSet<String>,
}

impl Filter {
    fn batch(
        &self,
        plan: &ReadPlan,
        disk: &Arc<dyn Disk>,
    ) -> Result<Page<DatedPolicy>, CommandError> {
        let (mut items, next) = planned::dated_policies_for(plan, disk, &self.viewpoint)?;
        items.retain(|item| Policy::of(&item.policy.content).is_some() && self.matches(item));
        Ok(Page { items, next })
    }

    fn matches(&self, item: &DatedPolicy) -> bool {
        let periods = item.terms.iter().flat_map(|terms| &terms.timeline);
        let standings: Vec<Standing> =
            periods.filter(|period| self.overlaps(period)).map(|period| period.standing).collect();
        // A working copy's dates reflect none of these.
        let is_stopped = [Standing::Suspended, Standing::Superseded, Standing::Cancelled]
            .iter()
            .any(|standing| standings.contains(standing));
        let is_scheduled = self.scheduled.contains(&item.policy.uid) && !is_stopped;
        standings.contains(&Standing::InForce) || is_scheduled
    }

    /// Whether a period, which includes its last day, overlaps the range. Local date-times sort as text.
    fn overlaps(&self, period: &PeriodView) -> bool {
        format!("{}T00:00:00", period.from) < self.range.to
            && period.until.as_ref().is_none_or(|day| self.range.from < format!("{day}T24:00:00"))
    }
}
