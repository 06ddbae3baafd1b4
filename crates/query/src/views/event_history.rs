//! Lists an event's history: its edits and, for a policy, the proposals and decisions about it.
//!
//! Pages follow the order in which entries arrived at this node, so that a new entry never shifts an earlier page. A page's cursor
//! is an entry's [`Index`] in that order. Within a page, entries are sorted by time.

use std::collections::BTreeMap;

use fasti_base::ids::EntryHash;
use fasti_model::decisions::StatementKind;
use fasti_model::lists::Page;
use fasti_model::{Decision, Withdrawal, WrittenView};
use fasti_replication::log::graph::{Graph, Index};
use fasti_replication::replica::Replica;
use fasti_replication::statement::Statement;
use fasti_state::State;
use fasti_state::present::Access;
use fasti_state::rules::{history, meetings};

use super::PAGE_MAX;
use crate::viewer::Context;

/// An event's latest edits and policy decisions in [`chronological`] order, and the `before` value for earlier ones.
/// `None` if the event does not exist for the actor.
pub fn history(
    cx: Context<'_>,
    uid: &str,
    before: Option<u64>,
    limit: usize,
) -> Option<Page<WrittenView, u64>> {
    let Context { state, actor, .. } = cx;
    let statements =
        state.calendars.approvals().policy(uid).into_iter().flat_map(|policy| &policy.accepted);
    let edits = history::edits(state, uid);
    let is_unknown = edits.is_empty() && statements.clone().next().is_none();
    if is_unknown || meetings::access(state, actor, uid) == Access::None {
        return None;
    }

    // Pages go backward in the order of arrival. One entry more than the limit shows that there is an earlier page.
    let limit = limit.clamp(1, PAGE_MAX);
    let is_before =
        |(at, _): &(Index, Option<Decision>)| before.is_none_or(|before| u64::from(*at) < before);
    let edits = edits.into_iter().map(|at| (at, None)).rev().filter(is_before).take(limit + 1);
    let decisions = statements.map(|(at, statement)| (*at, Some(decision(&statement.kind))));
    let decisions = decisions.rev().filter(is_before).take(limit + 1);

    // An edit has no decision.
    let mut all: BTreeMap<Index, Option<Decision>> = edits.chain(decisions).collect();
    let earlier = all.len().saturating_sub(limit);
    let next = if earlier > 0 { all.keys().nth(earlier).map(|at| u64::from(*at)) } else { None };

    let page = chronological(state.log.graph(), all.keys().copied().skip(earlier));
    let items = page.into_iter().map(|at| WrittenView {
        by: history::signature(state.log, at),
        fields: paths_set_by(state.log, at),
        decision: all.remove(&at).flatten(),
    });
    Some(Page { items: items.collect(), next })
}

/// The paths to which an edit gives a value. Empty for any other entry.
fn paths_set_by(log: &Replica, at: Index) -> Vec<String> {
    let Some(Statement::Edit(edit)) = log.statement(at) else { return Vec::new() };
    edit.fields.into_iter().filter(|(_, leaf)| leaf.is_some()).map(|(path, _)| path).collect()
}

/// Sorts entries by time, but none before its ancestors, in the same order on every node. They must come ancestors first.
///
/// If Boston's clock is an hour slow, its answer to Denver's edit of 10:00 is dated 9:05. It sorts as if it were of 10:00.
fn chronological(graph: &Graph, entries: impl Iterator<Item = Index>) -> Vec<Index> {
    let mut sorted: BTreeMap<(i64, u32, EntryHash), Index> = BTreeMap::new();
    for at in entries {
        let node = graph.node(at);
        let latest_ancestor =
            sorted.iter().rfind(|(_, earlier)| graph.is_ancestor(**earlier, &[at]));
        let time = latest_ancestor.map_or(node.time, |((time, ..), _)| node.time.max(*time));
        sorted.insert((time, node.depth, node.hash), at);
    }
    sorted.into_values().collect()
}

/// Unix times in milliseconds, for the edits whose authors stated another time than their entry's.
pub fn author_times(state: State<'_>, entries: &[EntryHash]) -> BTreeMap<EntryHash, i64> {
    let graph = state.log.graph();
    let rules = state.calendars.documents().rules(graph);
    let stated = |entry: &EntryHash| {
        let at = graph.index(entry)?;
        let time = rules.authorship(at).time.div_euclid(1000);
        (time != graph.node(at).time).then_some((*entry, time))
    };
    entries.iter().filter_map(stated).collect()
}

/// The API's name for a statement about a policy. It calls both a revocation and a retraction `Withdrawn`.
pub(super) fn decision(kind: &StatementKind) -> Decision {
    match kind {
        StatementKind::Proposed(_) => Decision::Proposed,
        StatementKind::Approved(_) => Decision::Approved,
        StatementKind::Revoked | StatementKind::Retracted => Decision::Withdrawn,
        StatementKind::Superseded(_) => Decision::Replaced,
        StatementKind::Rejected { .. } => Decision::Rejected,
    }
}

/// Tells apart the two kinds of [`Decision::Withdrawn`]. `None` for any other statement.
pub fn withdrawal(kind: &StatementKind) -> Option<Withdrawal> {
    match kind {
        StatementKind::Revoked => Some(Withdrawal::Revoked),
        StatementKind::Retracted => Some(Withdrawal::Retracted),
        _ => None,
    }
}
