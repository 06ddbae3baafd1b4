//! The starts, updates, ends and cancellations in a policy's history.
//!
//! Deliveries carry only a policy's newest state, which names only the last publication's type.
//! Filters consult the history so that a later publication cannot hide an earlier one.
//!
//! For example, a policy is started and then updated while a system is down. A filter for `policy_start` must still select it.
//!
//! Each version has its own history. The working copy changes with every edit, the approved version with approvers' decisions,
//! and the effective version with both.

use std::collections::BTreeSet;

use fasti_base::ids::OfficeId;
use fasti_calendar::Kind;
use fasti_events::document::{Edit, Written, author, written_by};
use fasti_events::parsed::Event;
use fasti_events::policy_terms::{Policy, PolicyKind};
use fasti_events::status::Status;
use fasti_model::decisions::StatementKind;
use fasti_replication::log::graph::Index;
use fasti_replication::replica::Replica;
use fasti_state::State;
use fasti_state::calendars::documents::edit_of;
use fasti_state::rules::adoption::approvals_in;
use fasti_state::rules::history::only_sets_type;
use fasti_state::rules::record::PolicyRecord;
use jiff::civil::Date;

/// One change of a policy.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Transition {
    /// The edit or decision that caused it.
    pub(crate) at: Index,
    pub(crate) kind: PolicyKind,
    /// The office that edited the policy.
    pub(crate) office: OfficeId,
    /// The policy's last day after this change.
    pub(crate) end: Option<Date>,
}

impl Transition {
    /// Whether it is a start, or an end on the given last day.
    pub(crate) fn is_boundary(&self, last_day: Option<Date>) -> bool {
        match self.kind {
            PolicyKind::End => self.end == last_day,
            kind => kind == PolicyKind::Start,
        }
    }
}

/// The type of a policy's version, or `None` for an ordinary event.
pub(crate) fn kind_of(event: &Event) -> Option<PolicyKind> {
    let policy = event.policy()?;
    // An edit can remove the last day, and leave the type of the publication that set it.
    let is_true = |kind: &PolicyKind| *kind != PolicyKind::End || policy.end().is_some();
    Some(kind(policy.kind().filter(is_true), is_canceled(event)))
}

pub(crate) fn is_canceled(event: &Event) -> bool {
    Status::has_cancellation(event.object())
}

/// The transitions of the working copy, in the order of arrival. Each edit yields the type of the resulting version, and before
/// that the type that it published, if any. So the same transition can appear twice.
pub(crate) fn of_edits(state: State<'_>, uid: &str) -> Vec<Transition> {
    of_edits_with(state, uid, &BTreeSet::new())
}

/// Like [`of_edits`], if some edits are held back until an approval. Those cancel or reinstate nothing for the other edits.
///
/// For example, Ana proposes to cancel a published policy, and Ben then publishes a new limit. The working copy is canceled,
/// but calendars show Ben's edit, so it is an update.
fn of_edits_with(state: State<'_>, uid: &str, held_back: &BTreeSet<Index>) -> Vec<Transition> {
    let log = state.log;
    let mut types = FieldHistory::new(Policy::KIND_PATH);
    let mut statuses = FieldHistory::new(Status::field(Kind::Event));
    let mut ends = FieldHistory::new(Policy::END_PATH);

    // Footprints tell which fields an edit writes, so only the edits of these three are decoded.
    let graph = log.graph();
    let footprints = state.calendars.documents().footprints(graph, uid);
    let edits = footprints.matching(|entry| entry.is_edit);
    let relevant = footprints.matching(|edit| {
        [types.path, statuses.path, ends.path].iter().any(|path| edit.writes(path))
    });

    let mut transitions = Vec::new();
    for at in edits.into_iter().filter(|at| log.is_accepted(*at)) {
        let is_relevant = relevant.binary_search(&at).is_ok();
        let edit = if is_relevant { edit_of(graph, at) } else { None };
        let fields = edit.map(|edit| edit.fields).unwrap_or_default();
        let node = graph.node(at);
        let mut written =
            written_by(&Edit { by: author(&node.hash), counter: node.counter, fields: &fields });
        let sets_type = types.add(log, at, written.remove(types.path));
        statuses.add(log, at, written.remove(statuses.path));
        ends.add(log, at, written.remove(ends.path));

        let is_published = !held_back.contains(&at);
        let is_pending = |write: &FieldWrite| is_published && held_back.contains(&write.at);
        let is_pending_cancel = |write: &FieldWrite| {
            is_pending(write) && write.value.leaf.as_str() == Some(PolicyKind::Cancel.as_str())
        };

        // An edit stores only the fields that changed, so a repeated value comes from an ancestor, even from a pending one.
        let end = ends.seen_by(state, at, |_| false);
        let end = end.and_then(|day| day.parse().ok());
        let published = types.seen_by(state, at, is_pending_cancel);
        let published = published.and_then(|name| name.parse().ok());
        let status = statuses.seen_by(state, at, is_pending);
        let is_canceled = status.as_deref() == Some(Status::CANCELED);

        let office = graph.author(at);
        let transition = |kind| Transition { at, kind, office, end };
        // Every policy began with a start, even if that entry was erased.
        if transitions.is_empty() {
            transitions.push(transition(PolicyKind::Start));
        }
        if sets_type && let Some(published) = published {
            transitions.push(transition(published));
        }
        transitions.push(transition(kind(published, is_canceled)));
    }
    transitions
}

/// The transitions of the approved version. An approval covers the edits since the previous one.
pub(crate) fn of_decisions(record: &PolicyRecord<'_>, edits: &[Transition]) -> Vec<Transition> {
    let log = record.scope.state.log;
    let graph = log.graph();
    // The last approval, unless it was withdrawn.
    let mut approval: Option<Index> = None;
    let mut repeated_end: Option<&Transition> = None;
    let mut transitions = Vec::new();

    for (&at, statement) in &record.statements.accepted {
        let covered = edits.iter().filter(|edit| graph.is_ancestor(edit.at, &[at]));
        let office = covered.clone().next_back().map_or(statement.by, |edit| edit.office);
        match &statement.kind {
            StatementKind::Approved(content) => {
                let content = Event::new(content.object(graph));
                let end = content.policy().and_then(Policy::end);

                // The starts and ends that it newly covers take effect with this approval.
                let is_new = |edit: &Transition| {
                    approval.is_none_or(|old| !graph.is_ancestor(edit.at, &[old]))
                };
                if !is_canceled(&content) {
                    let boundaries = covered.filter(|edit| edit.is_boundary(end) && is_new(edit));
                    transitions.extend(boundaries.map(|edit| Transition { at, ..*edit }));
                }
                if let Some(kind) = kind_of(&content) {
                    transitions.push(Transition { at, kind, office, end });
                }

                repeated_end = edits.iter().rfind(|edit| repeats_approved_end(log, edit, at, end));
                approval = Some(at);
            }
            StatementKind::Revoked if approval.is_some() => {
                transitions.push(Transition { at, kind: PolicyKind::Cancel, office, end: None });
                approval = None;
            }
            // Until it starts, a successor only sets the policy's last day.
            StatementKind::Superseded(_) if approval.is_some() => {
                transitions.push(Transition { at, kind: PolicyKind::Update, office, end: None });
            }
            StatementKind::Revoked
            | StatementKind::Superseded(_)
            | StatementKind::Proposed(_)
            | StatementKind::Retracted
            | StatementKind::Rejected { .. } => {}
        }
    }

    if approval.is_some() {
        transitions.extend(repeated_end.copied());
    }
    transitions
}

/// Whether an edit after an approval is a `policy_end` that only repeats the approved last day. It needs no approval of its own.
fn repeats_approved_end(
    log: &Replica,
    edit: &Transition,
    approval: Index,
    last_day: Option<Date>,
) -> bool {
    edit.kind == PolicyKind::End
        && edit.end == last_day
        && log.graph().is_ancestor(approval, &[edit.at])
        && only_sets_type(log, edit.at)
}

/// The transitions of the effective version: edits until the first approval, and decisions after it.
pub(crate) fn of_effective(
    record: &PolicyRecord<'_>,
    uid: &str,
    edits: &[Transition],
) -> Vec<Transition> {
    let follows_approval = |found: &Transition| {
        approvals_in(&record.statements)
            .any(|at| at != found.at && record.scope.precedes(at, found.at))
    };
    let lifecycle = &record.lifecycle;
    let is_pending = |edit: &Transition| {
        // A policy that was adopted without an approval can also have edits that await one.
        let is_held_back = lifecycle.was_only_published() && lifecycle.holds_back(edit.at);
        is_held_back || follows_approval(edit)
    };
    // The first approval changes this version only if it adopts edits that awaited it.
    let changes_version = |decision: &Transition| {
        let adopts_edits = !lifecycle.held_back().is_empty() && decision.kind != PolicyKind::Start;
        adopts_edits || follows_approval(decision)
    };

    // Most policies were never canceled, which spares reading their history again.
    let has_cancellation = edits.iter().any(|edit| edit.kind == PolicyKind::Cancel);
    let shown_edits = if has_cancellation {
        of_edits_with(record.scope.state, uid, lifecycle.held_back())
    } else {
        edits.to_vec()
    };

    let decisions = of_decisions(record, edits).into_iter().filter(changes_version);
    shown_edits.into_iter().filter(|edit| !is_pending(edit)).chain(decisions).collect()
}

/// A version's type, given the last type that was published.
fn kind(published: Option<PolicyKind>, is_canceled: bool) -> PolicyKind {
    match published {
        _ if is_canceled => PolicyKind::Cancel,
        // An edit reinstated the policy.
        Some(PolicyKind::Cancel) => PolicyKind::Start,
        other => other.unwrap_or(PolicyKind::Update),
    }
}

/// Every value written to one field, in the order of arrival.
struct FieldHistory {
    path: &'static str,
    writes: Vec<FieldWrite>,
    /// The edits whose values no later edit has replaced. There are several after concurrent edits.
    live: Vec<Index>,
}

struct FieldWrite {
    at: Index,
    value: Written,
    /// Whether its author had seen all earlier writes.
    replaces_all: bool,
}

impl FieldHistory {
    fn new(path: &'static str) -> Self {
        Self { path, writes: Vec::new(), live: Vec::new() }
    }

    /// Returns whether there was a value to add.
    fn add(&mut self, log: &Replica, at: Index, value: Option<Written>) -> bool {
        let Some(value) = value else { return false };
        self.live.retain(|old| !log.graph().is_ancestor(*old, &[at]));
        self.writes.push(FieldWrite { at, value, replaces_all: self.live.is_empty() });
        self.live.push(at);
        true
    }

    /// The value that the author of an edit saw after making it, without the writes that are ignored.
    fn seen_by(
        &self,
        state: State<'_>,
        edit: Index,
        is_ignored: impl Fn(&FieldWrite) -> bool,
    ) -> Option<String> {
        let graph = state.log.graph();
        let known = self.writes.iter().filter(|write| graph.is_ancestor(write.at, &[edit]));

        // From the newest on, collect the values that no other known write replaced.
        let mut writers = Vec::new();
        let mut concurrent = Vec::new();
        for write in known.rev().filter(|write| !is_ignored(write)) {
            if !graph.is_ancestor(write.at, &writers) {
                writers.push(write.at);
                concurrent.push(write.value.clone());
            }
            if write.replaces_all {
                break;
            }
        }

        let winner =
            state.calendars.documents().rules(graph).ranked(self.path, concurrent).pop()?;
        winner.leaf.as_str().map(str::to_owned)
    }
}
