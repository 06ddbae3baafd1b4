//! Finds the offices that could still change a report about the past.
//!
//! For example, Denver loses its link on December 20, and ends a policy on December 28. Until Denver returns, the schedule as
//! of December 31 lacks that edit, so it names Denver.

use std::sync::Arc;

use fasti_base::disk::Disk;
use fasti_base::error::CommandError;
use fasti_model::read_plan::ReadPlan;
use fasti_model::{AsOf, MemberView};
use fasti_replication::log::graph::Graph;
use fasti_state::State;
use jiff::civil::Date;

use crate::Cut;
use crate::offices::{Office, Offices};
use crate::opened::open;

/// A connected office may have been silent for this long, because an idle link carries only heartbeats.
const HEARTBEAT_GAP_MS: i64 = 60_000;

/// The sorted names of the members that were not heard from since the time of `as_of`, or else since the end of `last_day`.
///
/// `contacts` are the node's. A bundle has none, so only later entries count for it.
///
/// # Errors
/// If the disk cannot be read.
pub fn unheard_offices(
    plan: &ReadPlan,
    disk: &Arc<dyn Disk>,
    as_of: &AsOf,
    last_day: Option<Date>,
    contacts: &[MemberView],
) -> Result<Vec<String>, CommandError> {
    open(plan, disk)?.finish(|state| {
        let State { log, calendars } = state;
        let graph = log.graph();
        let since = match as_of {
            AsOf::Time(time) => Some(plan.time.min(*time)),
            AsOf::Now => {
                let zone = calendars.settings().zone(graph, &|_| true);
                let next_day = last_day.and_then(|day| day.tomorrow().ok());
                let midnight = next_day.and_then(|day| zone.to_timestamp(day.into()));
                midnight.map(|time| time.as_millisecond() - 1).filter(|end| *end < plan.time)
            }
            // No later arrival changes the ancestors of given entries.
            AsOf::Entries(_) => None,
        };
        let Some(since) = since else { return Ok(Vec::new()) };

        let cut = Cut::new(log, &AsOf::Now, plan.time)?;
        let mut names = Vec::new();
        for office in Offices::new(state, &cut, calendars.today()).all() {
            let was_member = office.admitted <= since && !office.is_removed();
            let is_heard = office.has_key(&plan.office)
                || has_later_entry(graph, office, since, plan.time)
                || has_later_contact(contacts, office, since);
            if was_member && !is_heard {
                names.push(log.name_of(&office.newest_key));
            }
        }
        Ok(names)
    })
}

/// An entry arrives after all earlier ones of its log. A time after `now` shows only a wrong clock.
fn has_later_entry(graph: &Graph, office: &Office, since: i64, now: i64) -> bool {
    let mut last_entries = office.keys().iter().flat_map(|key| graph.last_of(*key));
    last_entries.any(|at| (since + 1..=now).contains(&graph.node(at).time))
}

/// A contact does not count while the node is still fetching that office's entries.
fn has_later_contact(contacts: &[MemberView], office: &Office, since: i64) -> bool {
    contacts.iter().filter(|member| office.has_key(&member.office)).any(|member| {
        let gap = if member.connected { HEARTBEAT_GAP_MS } else { 0 };
        !member.ahead && member.last_seen.is_some_and(|seen| seen + gap > since)
    })
}
