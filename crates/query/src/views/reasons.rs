//! The reasons that authors gave for their changes and decisions.
//!
//! From feature level 4, a log entry can have a reason in its [`Annotation`]. A policy's entries are its edits and its other
//! statements, such as proposals, approvals and rejections.

use std::collections::BTreeSet;

use fasti_model::ReasonView;
use fasti_model::decisions::StatementKind;
use fasti_replication::log::graph::Index;
use fasti_replication::statement::annotation::Annotation;
use fasti_state::State;
use fasti_state::rules::adoption::Scope;
use fasti_state::rules::history::signature;
use fasti_state::rules::record::PolicyRecord;

/// The number of entries, from the latest, whose reasons a review or a report has.
const ENTRIES_MAX: usize = 1000;

/// The reasons in a policy's history. Rejections have their own lists.
pub fn all(record: &PolicyRecord<'_>) -> Vec<ReasonView> {
    describe(record, entries(record).collect())
}

/// The reasons for the work that awaits a decision, for the decisions in effect, and for the latest entry.
pub fn current(record: &PolicyRecord<'_>) -> Vec<ReasonView> {
    let scope = record.scope;
    let statements = &*record.statements;
    let view = record.view();
    let graph = scope.state.log.graph();
    let edits = scope.edits(&record.uid);

    // The open proposals, the decisions in effect, and the latest entry.
    let proposals = view.proposed.iter().flat_map(|version| &version.by);
    let mut shown = BTreeSet::from_iter(proposals.filter_map(|by| graph.index(&by.entry)));
    shown.extend(&statements.decisions);
    shown.extend(entries(record).max_by_key(|at| order(scope, *at)));

    // The edits that await a decision.
    if record.lifecycle.was_adopted() {
        shown.extend(record.pending().changes.iter().flat_map(|change| &change.edits));
    } else {
        let decided = Vec::from_iter(&statements.decisions | &statements.rejections);
        shown.extend(edits.iter().filter(|at| !graph.is_ancestor(**at, &decided)));
    }

    // A command's reason is in its first entry, such as the edit before a publisher's approval.
    let is_first = |edit: &Index| shown.iter().any(|at| scope.is_written_with(*edit, *at));
    let first = Vec::from_iter(edits.into_iter().rev().take(ENTRIES_MAX).filter(is_first));
    shown.extend(first);
    describe(record, shown)
}

fn entries<'a>(record: &'a PolicyRecord<'_>) -> impl Iterator<Item = Index> + 'a {
    record.scope.edits(&record.uid).into_iter().chain(record.statements.accepted.keys().copied())
}

/// Oldest first, and alike on every node.
fn order(scope: Scope<'_>, at: Index) -> impl Ord + use<> {
    let node = scope.state.log.graph().node(at);
    (node.time, node.depth, node.hash)
}

fn describe(record: &PolicyRecord<'_>, entries: BTreeSet<Index>) -> Vec<ReasonView> {
    let State { log, calendars } = record.scope.state;
    let rules = calendars.documents().rules(log.graph());
    let mut entries = Vec::from_iter(entries.into_iter().filter(|at| rules.is_level_4(*at)));
    entries.sort_by_key(|at| order(record.scope, *at));

    let latest = &entries[entries.len().saturating_sub(ENTRIES_MAX)..];
    latest.iter().filter_map(|at| reason_of(record, *at)).collect()
}

/// `None` for an entry without a reason.
fn reason_of(record: &PolicyRecord<'_>, at: Index) -> Option<ReasonView> {
    let log = record.scope.state.log;
    // `None` for an edit.
    let statement = record.statements.accepted.get(&at).map(|statement| &statement.kind);
    // That approval belongs to the successor's history.
    if matches!(statement, Some(StatementKind::Superseded(_))) {
        return None;
    }

    let reason = Annotation::read(log.graph(), at).reason;
    if reason.is_empty() {
        return None;
    }

    let decision = statement.map(super::decision);
    let withdrawal =
        if record.scope.rules.has_stages { statement.and_then(super::withdrawal) } else { None };
    Some(ReasonView { by: signature(log, at), decision, withdrawal, reason })
}
