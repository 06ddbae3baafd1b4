//! Merges the models of a partition's two sides.
//!
//! If both sides wrote a field or made a decision, either may win. The model then adopts the network's choice,
//! provided that it is one of the two, and the comparison that follows holds every office and output to it.

use std::mem::discriminant;

use anyhow::{bail, ensure};

use super::content::{Content, Field};
use super::model::{Decision, Model, Policy};
use super::network::Network;
use super::outputs;
use super::step::PolicyId;

pub(super) fn merge(base: &Model, sides: &[Model; 2], network: &Network) -> anyhow::Result<Model> {
    let [left, right] = sides;
    let mut merged = left.clone();
    merged.policies.extend(right.policies.clone());
    // Successors come first, because a superseded policy's end depends on them.
    for (&id, base) in base.policies.iter().rev() {
        let sides = [&left.policies[&id], &right.policies[&id]];
        let working = working_copy(id, sides, network.working_copy(0, id)?)?;
        let (proposers, successors) = (proposers(base, sides), successors(base, sides));
        let outcomes = decisions(sides).into_iter();
        let outcomes = outcomes.map(|outcome| Policy {
            working: working.clone(),
            proposers: proposers.clone(),
            successors: successors.clone(),
            proposal_was_withdrawn: sides.iter().any(|side| side.proposal_was_withdrawn),
            ..outcome
        });
        let mut outcomes: Vec<_> = outcomes.collect();
        if sides.iter().all(|side| !side.since_fork.written.is_empty()) {
            let unchanged = outcomes.iter().filter(|outcome| outcome.in_force() == Some(&working));
            let variant = |outcome: &Policy| Policy {
                differs_in_bookkeeping: !outcome.differs_in_bookkeeping,
                ..outcome.clone()
            };
            let variants: Vec<_> = unchanged.map(variant).collect();
            outcomes.extend(variants);
        }
        // Calendars cannot tell a disputed proposal from a disputed approval of the same content.
        outcomes.sort_by_key(|outcome| outcome.in_force().is_none());
        adopt_outcome(&mut merged, id, outcomes, network)?;
    }
    Ok(merged)
}

fn working_copy(id: PolicyId, sides: [&Policy; 2], actual: Content) -> anyhow::Result<Content> {
    // If both sides moved the same day, one side's whole schedule shows.
    let days = [Field::First(actual.first), Field::Last(actual.last)];
    let both_wrote =
        |day: &Field| sides.iter().all(|side| side.since_fork.written.contains(&discriminant(day)));
    let has_one_schedule = days.iter().any(both_wrote)
        && sides
            .iter()
            .any(|side| (side.working.first, side.working.last) == (actual.first, actual.last));
    for (index, field) in actual.fields().iter().enumerate() {
        if has_one_schedule && days.contains(field) {
            continue;
        }
        let wrote = |side: &Policy| side.since_fork.written.contains(&discriminant(field));
        let eligible = sides.iter().filter(|side| wrote(side) || !sides.into_iter().any(wrote));
        let allowed: Vec<_> = eligible.map(|side| side.working.fields()[index].clone()).collect();
        ensure!(allowed.contains(field), "{id} merged to {field:?}, expected one of {allowed:?}");
    }
    Ok(actual)
}

/// A proposal stays open unless a side that knew of it ended or replaced it.
fn proposers(base: &Policy, sides: [&Policy; 2]) -> Vec<usize> {
    let kept = |office: &&usize| {
        sides.iter().all(|side| !side.since_fork.proposed && side.proposers.contains(office))
    };
    let new = sides.iter().filter(|side| side.since_fork.proposed).flat_map(|side| &side.proposers);
    base.proposers.iter().filter(kept).chain(new).copied().collect()
}

/// A successor stays unless a side that knew of it reinstated the policy.
fn successors(base: &Policy, sides: [&Policy; 2]) -> Vec<PolicyId> {
    let kept =
        base.successors.iter().filter(|id| sides.iter().all(|side| side.successors.contains(id)));
    let all = sides.iter().flat_map(|side| &side.successors);
    kept.chain(all.filter(|id| !base.successors.contains(id))).copied().collect()
}

/// Every acceptable outcome of the two sides' decisions.
fn decisions([left, right]: [&Policy; 2]) -> Vec<Policy> {
    match (left.since_fork.decided, right.since_fork.decided) {
        (_, false) => return vec![left.clone()],
        (false, true) => return vec![right.clone()],
        (true, true) => {}
    }
    let disputed: &[bool] = match (left.decision, right.decision) {
        (Decision::Approved, Decision::Approved) if left.approved != right.approved => &[true],
        (Decision::Approved, Decision::Withdrawn) | (Decision::Withdrawn, Decision::Approved) => {
            &[true]
        }
        (Decision::Withdrawn, Decision::Withdrawn) => &[false],
        // The specification does not say which other pairs are disputes.
        _ => &[true, false],
    };
    let outcomes = |&disputed| [left, right].map(|side| Policy { disputed, ..side.clone() });
    let mut outcomes: Vec<_> = disputed.iter().flat_map(outcomes).collect();
    // A supersession and a cancellation do not contradict each other, so both may apply.
    for (side, other) in [(left, right), (right, left)] {
        if side.decision == Decision::Superseded
            && matches!(other.decision, Decision::Withdrawn | Decision::ProposalRejected)
        {
            outcomes.push(Policy { also_withdrawn: true, disputed: false, ..side.clone() });
        }
    }
    outcomes
}

fn adopt_outcome(
    model: &mut Model,
    id: PolicyId,
    outcomes: Vec<Policy>,
    network: &Network,
) -> anyhow::Result<()> {
    let is_certain = outcomes.len() == 1;
    let mut mismatches = Vec::new();
    for outcome in outcomes {
        model.policies.insert(id, outcome);
        if is_certain {
            return Ok(());
        }
        match outputs::compare_decision(network, model, id) {
            Ok(()) => return Ok(()),
            Err(mismatch) => mismatches.push(format!("{mismatch:#}")),
        }
    }
    bail!("{id} matches neither side's decision:\n{}", mismatches.join("\n"))
}
