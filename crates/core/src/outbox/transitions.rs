//! The starts, updates, ends and cancellations in a policy's history.
//!
//! Deliveries carry only a policy's newest state, which names only the last publication's type.
//! Filters consult the history so that a later publication cannot hide an earlier one.

use fasti_base::ids::OfficeId;
use fasti_calendar::Kind;
use fasti_events::document::{Edit, Written, author, written_by};
use fasti_events::parsed::Event;
use fasti_events::policy_terms::{Policy, PolicyKind};
use fasti_events::status::Status;
use fasti_replication::log::graph::Index;
use fasti_replication::replica::Replica;
use jiff::civil::Date;

use crate::state::CalendarState;
use crate::state::approvals::What;
use crate::state::calendars::documents::edit_of;
use crate::state::rules::adoption::approvals_in;
use crate::state::rules::history::only_sets_type;
use crate::state::rules::record::PolicyRecord;

/// One change of a policy.
#[derive(Clone, Copy, Debug)]
pub(super) struct Transition {
    /// The edit or decision that caused it.
    pub(super) at: Index,
    pub(super) kind: PolicyKind,
    /// The office that edited the policy.
    pub(super) office: OfficeId,
    /// The policy's last day after this change.
    pub(super) end: Option<Date>,
}

/// The type of a policy's version, or `None` for an ordinary event.
pub(super) fn kind_of(event: &Event) -> Option<PolicyKind> {
    Some(kind(event.policy()?.kind(), is_canceled(event)))
}

pub(super) fn is_canceled(event: &Event) -> bool {
    Status::has_cancellation(event.object())
}

/// The transitions of the working copy, in the order of arrival.
pub(super) fn of_edits(log: &Replica, calendars: &CalendarState, uid: &str) -> Vec<Transition> {
    let [mut types, mut statuses, mut ends] =
        [Policy::KIND_PATH, Status::field(Kind::Event), Policy::END_PATH]
            .map(|path| FieldHistory { path, ..FieldHistory::default() });
    let mut transitions = Vec::new();
    let footprints = calendars.documents().footprints(log.graph(), uid);
    let with_bodies = footprints.matching(|entry| entry.is_edit);
    let relevant = footprints.matching(|edit| {
        [types.path, statuses.path, ends.path].iter().any(|path| edit.writes(path))
    });
    for at in with_bodies.into_iter().filter(|at| log.is_accepted(*at)) {
        let edit = relevant.binary_search(&at).ok().and_then(|_| edit_of(log.graph(), at));
        let fields = edit.map(|edit| edit.fields).unwrap_or_default();
        let (node, office) = (log.graph().node(at), log.graph().author(at));
        let mut written =
            written_by(&Edit { by: author(&node.hash), counter: node.counter, fields: &fields });
        let sets_type = types.add(log, at, written.remove(types.path));
        statuses.add(log, at, written.remove(statuses.path));
        ends.add(log, at, written.remove(ends.path));
        let end = ends.seen_by(log, calendars, at).and_then(|day| day.parse().ok());
        // Every policy began with a start, even if that entry was erased.
        let is_first = transitions.is_empty();
        let mut add = |kind| transitions.push(Transition { at, kind, office, end });
        if is_first {
            add(PolicyKind::Start);
        }
        // An edit stores only the fields that changed, so a repeated type comes from an ancestor.
        let published = types.seen_by(log, calendars, at).and_then(|name| name.parse().ok());
        if sets_type && let Some(published) = published {
            add(published);
        }
        add(kind(
            published,
            statuses.seen_by(log, calendars, at).as_deref() == Some(Status::CANCELED),
        ));
    }
    transitions
}

/// The transitions of the approved version. An approval covers the edits since the previous one.
pub(super) fn of_decisions(record: &PolicyRecord<'_>, edits: &[Transition]) -> Vec<Transition> {
    let log = record.scope.log;
    let mut previous: Option<Index> = None;
    let mut repeated_end: Option<&Transition> = None;
    let mut transitions = Vec::new();
    for (&at, statement) in &record.statements.said {
        let covered = edits.iter().filter(|edit| log.graph().is_ancestor(edit.at, &[at]));
        let office = covered.clone().next_back().map_or(statement.by, |edit| edit.office);
        match &statement.what {
            What::Approved(content) => {
                let content = Event::new(content.object(log.graph()));
                let end = content.policy().and_then(Policy::end);
                let is_approved = |edit: &&Transition| {
                    !is_canceled(&content)
                        && (edit.kind == PolicyKind::Start
                            || edit.kind == PolicyKind::End && edit.end == end)
                        && previous.is_none_or(|old| !log.graph().is_ancestor(edit.at, &[old]))
                };
                transitions
                    .extend(covered.filter(is_approved).map(|edit| Transition { at, ..*edit }));
                transitions.extend(kind_of(&content).map(|kind| Transition {
                    at,
                    kind,
                    office,
                    end,
                }));
                // An end that repeats the approved last day needs no approval of its own.
                repeated_end = edits.iter().rfind(|edit| {
                    edit.kind == PolicyKind::End
                        && edit.end == end
                        && log.graph().is_ancestor(at, &[edit.at])
                        && only_sets_type(log, edit.at)
                });
                previous = Some(at);
            }
            What::Withdrawn | What::Superseded(_) => {
                // Until it starts, a successor only sets the policy's last day.
                let is_withdrawn = matches!(statement.what, What::Withdrawn);
                let kind = if is_withdrawn { PolicyKind::Cancel } else { PolicyKind::Update };
                transitions.extend(previous.map(|_| Transition { at, kind, office, end: None }));
                previous = previous.filter(|_| !is_withdrawn);
            }
            What::Proposed(_) | What::TakenBack | What::Rejected { .. } => {}
        }
    }
    transitions.extend(previous.and(repeated_end).copied());
    transitions
}

/// The transitions of the effective version: edits until the first approval, and decisions after it.
pub(super) fn of_effective(record: &PolicyRecord<'_>, edits: &[Transition]) -> Vec<Transition> {
    let follows_approval = |found: &Transition| {
        approvals_in(&record.statements)
            .any(|at| at != found.at && record.scope.precedes(at, found.at))
    };
    let decisions = of_decisions(record, edits).into_iter();
    let is_pending = |edit: &Transition| {
        follows_approval(edit)
            || record.lifecycle.was_only_published() && record.lifecycle.holds_back(edit.at)
    };
    // The first approval adopts the edits that awaited it.
    let is_news = |found: &Transition| {
        follows_approval(found)
            || !record.lifecycle.held_back().is_empty() && found.kind != PolicyKind::Start
    };
    edits
        .iter()
        .copied()
        .filter(|edit| !is_pending(edit))
        .chain(decisions.filter(is_news))
        .collect()
}

fn kind(published: Option<PolicyKind>, is_canceled: bool) -> PolicyKind {
    match published {
        _ if is_canceled => PolicyKind::Cancel,
        // An edit reinstated the policy.
        Some(PolicyKind::Cancel) => PolicyKind::Start,
        other => other.unwrap_or(PolicyKind::Update),
    }
}

/// Every value written to one field, in the order of arrival.
#[derive(Default)]
struct FieldHistory {
    path: &'static str,
    /// With whether each replaced all earlier ones.
    values: Vec<(Index, Written, bool)>,
    live: Vec<Index>,
}

impl FieldHistory {
    /// Returns whether there was a value to add.
    fn add(&mut self, log: &Replica, at: Index, value: Option<Written>) -> bool {
        let Some(value) = value else { return false };
        self.live.retain(|old| !log.graph().is_ancestor(*old, &[at]));
        self.values.push((at, value, self.live.is_empty()));
        self.live.push(at);
        true
    }

    /// The value that the author of an edit saw after making it.
    fn seen_by(&self, log: &Replica, calendars: &CalendarState, edit: Index) -> Option<String> {
        let (graph, mut writers, mut live) = (log.graph(), Vec::new(), Vec::new());
        let known = self.values.iter().rev().filter(|(at, ..)| graph.is_ancestor(*at, &[edit]));
        for (at, value, replaced_all) in known {
            if !graph.is_ancestor(*at, &writers) {
                writers.push(*at);
                live.push(value.clone());
            }
            if *replaced_all {
                break;
            }
        }
        calendars
            .documents()
            .rules(graph)
            .ranked(self.path, live)
            .pop()?
            .leaf
            .as_str()
            .map(str::to_owned)
    }
}
