//! Describes the conflicts of policies: a dispute between approvers, a change that awaits approval, and clashes of amendments.
//!
//! Each view has the `values` that clash, with their entries, and the `choices` that a user has.

use std::collections::BTreeSet;

use fasti_base::error::Object;
use fasti_events::event::{self, Flat, Leaf};
use fasti_model::decisions::StatementKind;
use fasti_model::{ChoiceView, ConflictKind, ConflictValue, ConflictView, Decision, PolicyView};
use fasti_policy::amendments::path_in;
use fasti_policy::{comparable, marks};
use fasti_replication::log::graph::Index;
use fasti_state::State;
use fasti_state::rules::adoption::Scope;
use fasti_state::rules::conflicts::outdated::{self, AS_WRITTEN, BOTH, EARLIER, Kind, Outdated};
use fasti_state::rules::record::PolicyRecord;
use fasti_state::rules::{history, policies};
use serde_json::Value;

use super::of_events::base;
use super::policy_id;
use crate::views::choices::{choice, conflict_value};

/// A policy that approvers dispute, or that was edited after its adoption.
pub(super) fn contested(state: State<'_>, uid: &str) -> Option<ConflictView> {
    let log = state.log;
    let record = PolicyRecord::now(state, uid).existing()?;
    let policy = record.view();
    let (kind, problem, label) = if policy.disputed {
        let problem = "approvers made conflicting decisions concurrently";
        (ConflictKind::Dispute, problem, "working copy")
    } else {
        let problem = "a change is pending; calendars and reports show the approved version";
        (ConflictKind::Approval, problem, "pending")
    };

    // Each version is shown only in the fields that differ. A published version has no approval that would list it.
    let published = if policy.approved.is_empty() { record.version_to_restore() } else { None };
    let paths = differing_paths(policy, published);
    let excerpt = |content: &Object| {
        let fields = event::flatten(&comparable(content)).unwrap_or_default();
        let value =
            |path: &String| (path.clone(), fields.get(path).map_or(Value::Null, Leaf::to_json));
        Value::Object(paths.iter().map(value).collect())
    };

    let pending = policy.changed_by.last().and_then(|by| log.graph().index(&by.entry));
    let edit = pending.or_else(|| last_unapproved_edit(state, policy));
    let mut values =
        Vec::from_iter(edit.map(|at| conflict_value(log, at, excerpt(&policy.content), label)));

    // The working copy comes first, then each approval, and then the other decisions.
    for version in &policy.approved {
        let label = format!("approved, version {}", version.version);
        let approvals = version.by.iter().filter_map(|by| log.graph().index(&by.entry));
        for at in approvals {
            let side = conflict_value(log, at, excerpt(&version.content), &label);
            values.push(ConflictValue { decision: Some(Decision::Approved), ..side });
        }
    }
    values.extend(other_decisions(&record));
    Some(ConflictView {
        id: policy_id(uid, &policy.version),
        values,
        choices: choices(policy),
        ..base(uid, kind, problem.into())
    })
}

/// An amendment that was removed and edited concurrently. `None` for other fields.
pub(super) fn removal(state: State<'_>, uid: &str, path: &str) -> Option<ConflictView> {
    let day = marks::removal(path)?;
    let sides = [
        (marks::EDITED, "keep", "edited, and shown until resolved"),
        (marks::REMOVED, "remove", "removed"),
    ];
    let values = sides.into_iter().filter_map(|(mark, value, label)| {
        let at = history::last_writer(state, uid, |path| path == path_in(day, mark))?;
        Some(conflict_value(state.log, at, value.into(), label))
    });

    let problem = format!("the amendment from {day} was removed while another office edited it");
    Some(ConflictView {
        path: path.to_owned(),
        values: values.collect(),
        choices: vec![
            choice("keep", "keep the amendment, as edited"),
            choice("remove", "remove the amendment"),
        ],
        ..base(uid, ConflictKind::Field, problem)
    })
}

/// An amendment that undoes a concurrent change to an earlier period. `None` for other conflicts.
///
/// An amendment stores a field's whole value. If Denver amends the text from July while Boston corrects a sentence of the original
/// text, Denver's copy still has the old sentence, so the correction would end in July.
pub(super) fn outdated_amendment(state: State<'_>, uid: &str, path: &str) -> Option<ConflictView> {
    let found = outdated::listed(Scope::now(state), uid, path)?;
    let choices = outdated_choices(&found);
    let label = match found.kind() {
        Kind::Withdrawn => "without the discarded change",
        Kind::Erased | Kind::Concurrent(_) | Kind::LostMove => "before the amendment",
    };

    let problem = found.problem();
    Some(ConflictView {
        path: path.to_owned(),
        values: vec![
            conflict_value(state.log, found.writer, found.value, "shown until resolved"),
            conflict_value(state.log, found.rival, found.preceding, label),
        ],
        choices,
        ..base(uid, ConflictKind::Field, problem)
    })
}

fn outdated_choices(found: &Outdated) -> Vec<ChoiceView> {
    match found.kind() {
        Kind::Withdrawn => vec![
            choice(
                AS_WRITTEN,
                "keep the amendment's passages, with anything that they have of the discarded change",
            ),
            choice(EARLIER, "take the other passages, without the amendment's edits of them"),
        ],
        Kind::Erased => vec![
            choice(AS_WRITTEN, "keep the amendment's value"),
            choice(EARLIER, "take the earlier value, without any of the amendment's changes to it"),
        ],
        Kind::Concurrent(_) | Kind::LostMove => {
            let mut choices = Vec::new();
            if found.merged().is_some() {
                let effect = if found.clashes() {
                    "keep both changes in the amendment, and its own passages where they clash"
                } else {
                    "keep both changes in the amendment"
                };
                choices.push(choice(BOTH, effect));
            }

            let effect = "keep the amendment as written, without the earlier change";
            choices.push(choice(AS_WRITTEN, effect));

            if found.offers_earlier() {
                let effect = "let the earlier change continue, in place of the amendment's passages that clash with it";
                choices.push(choice(EARLIER, effect));
            }
            choices
        }
    }
}

/// The choices for a pending change or a dispute.
fn choices(policy: &PolicyView) -> Vec<ChoiceView> {
    if !policy.disputed {
        return vec![
            choice("approve", "approve the change (approvers only)"),
            choice("restore", "discard the change and keep the approved version"),
        ];
    }

    let mut choices = Vec::new();
    for approved in &policy.approved {
        let version = &approved.version;
        let effect = format!(
            "your office approves version {version}, and calendars show it (approvers only)"
        );
        choices.push(choice(version.clone(), effect));
    }
    choices.push(choice("withdraw", "no version remains approved (approvers only)"));
    if policy.changed {
        let effect =
            "your office approves the working copy, which has both sides' edits (approvers only)";
        choices.push(choice("approve", effect));
    }
    choices
}

/// The fields in which the working copy and the approved versions are not all equal.
fn differing_paths(policy: &PolicyView, adopted: Option<&Object>) -> BTreeSet<String> {
    let contents = policy
        .approved
        .iter()
        .map(|version| &version.content)
        .chain(adopted)
        .chain([&policy.content]);
    let all: Vec<Flat> =
        contents.map(|content| event::flatten(&comparable(content)).unwrap_or_default()).collect();
    let differs =
        |path: &&String| all.windows(2).any(|pair| pair[0].get(*path) != pair[1].get(*path));
    all.iter()
        .flat_map(Flat::keys)
        .filter(differs)
        .filter(|path| !marks::is_bookkeeping(path))
        .cloned()
        .collect()
}

/// The last edit that no approval descends from, or else the last edit.
fn last_unapproved_edit(state: State<'_>, policy: &PolicyView) -> Option<Index> {
    let graph = state.log.graph();
    let signatures = policy.approved.iter().flat_map(|version| &version.by);
    let approvals: Vec<Index> = signatures.filter_map(|by| graph.index(&by.entry)).collect();
    let order = |at: &Index| {
        (!graph.is_ancestor(*at, &approvals), graph.node(*at).time, graph.node(*at).hash)
    };
    history::edits(state, &policy.uid).into_iter().max_by_key(order)
}

/// The decisions in effect that are not approvals. Rejections count only in a dispute.
fn other_decisions(record: &PolicyRecord<'_>) -> Vec<ConflictValue> {
    let state = record.scope.state;
    let policy = &record.statements;
    let side = |at: &Index, decision, label: &str| ConflictValue {
        decision: Some(decision),
        ..conflict_value(state.log, *at, Value::Null, label)
    };
    let labeled = |at: &Index| match &policy.accepted[at].kind {
        StatementKind::Revoked => Some(side(at, Decision::Withdrawn, "withdrawn")),
        StatementKind::Superseded(successor) => {
            let label = format!("superseded by {}", policies::label(state, successor));
            Some(side(at, Decision::Replaced, &label))
        }
        StatementKind::Rejected { reason, .. } => {
            Some(side(at, Decision::Rejected, &format!("rejected: {reason}")))
        }
        StatementKind::Proposed(_) | StatementKind::Approved(_) | StatementKind::Retracted => None,
    };

    let mut decisions: Vec<_> = policy.decisions.iter().filter_map(labeled).collect();
    if record.view().disputed {
        decisions.extend(policy.rejections.iter().filter_map(labeled));
    }
    decisions.sort_by_key(|decision| decision.entry);
    decisions
}
