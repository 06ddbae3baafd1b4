//! The state of all policies on one side of a partition, and how each step changes it.

use std::collections::BTreeMap;
use std::mem::{Discriminant, discriminant};

use super::content::{Content, Field};
use super::step::{Action, PolicyId, Step};

#[derive(Clone, Debug, Default)]
pub(super) struct Model {
    pub(super) policies: BTreeMap<PolicyId, Policy>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Policy {
    pub(super) creator: usize,
    pub(super) working: Content,
    /// The last approved content. It outlasts the approval.
    pub(super) approved: Option<Content>,
    pub(super) decision: Decision,
    pub(super) disputed: bool,
    /// It was withdrawn and superseded concurrently.
    pub(super) also_withdrawn: bool,
    /// The policies that were approved to replace it.
    pub(super) successors: Vec<PolicyId>,
    /// The offices with an open proposal. There are two only after a partition.
    pub(super) proposers: Vec<usize>,
    pub(super) proposal_was_withdrawn: bool,
    /// A merge left a difference only in stored fields that are not modeled, such as the last publication's type.
    pub(super) differs_in_bookkeeping: bool,
    pub(super) since_fork: Changes,
}

/// The last decision by an approver.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Decision {
    #[default]
    None,
    Approved,
    ChangeRejected,
    ProposalRejected,
    /// Another office than its creator proposed it, so the rejection leaves it published.
    LeftPublished,
    Withdrawn,
    Superseded,
    /// A correction was approved after a successor.
    Corrected,
}

/// What one side of a partition did to a policy.
#[derive(Clone, Debug, Default)]
pub(super) struct Changes {
    pub(super) written: Vec<Discriminant<Field>>,
    pub(super) decided: bool,
    pub(super) proposed: bool,
}

impl Model {
    /// A copy for one side of a partition.
    pub(super) fn fork(&self) -> Self {
        let mut fork = self.clone();
        fork.policies.values_mut().for_each(|policy| policy.since_fork = Changes::default());
        fork
    }

    pub(super) fn apply(&mut self, step: &Step) {
        let new = || Policy { creator: step.office, ..Policy::default() };
        let policy = self.policies.entry(step.policy).or_insert_with(new);
        match &step.action {
            Action::Edit(_, fields) => fields.iter().for_each(|field| policy.write(field.clone())),
            Action::Propose(_) => {
                policy.proposers = vec![step.office];
                policy.since_fork.proposed = true;
            }
            Action::Approve(_, superseded) => {
                // Approving the superseded version again reinstates it. A correction does not.
                if policy.approved.as_ref() == Some(&policy.working) {
                    policy.successors.clear();
                }
                policy.approved = Some(policy.working.clone());
                let is_replaced = !policy.successors.is_empty();
                policy.decide(if is_replaced { Decision::Corrected } else { Decision::Approved });
                if let Some(old) = superseded.and_then(|id| self.policies.get_mut(&id)) {
                    old.successors.push(step.policy);
                    old.decide(Decision::Superseded);
                }
            }
            Action::Reject(_) => match policy.in_force().map(Content::fields) {
                Some(approved) => {
                    let working = policy.working.fields();
                    let reverted = approved.into_iter().filter(|field| !working.contains(field));
                    reverted.for_each(|field| policy.write(field));
                    policy.decide(Decision::ChangeRejected);
                }
                None if policy.is_published() => policy.decide(Decision::LeftPublished),
                None => policy.decide(Decision::ProposalRejected),
            },
            Action::Withdraw(_) if policy.proposers.contains(&step.office) => {
                policy.proposers.retain(|office| *office != step.office);
                policy.proposal_was_withdrawn = true;
            }
            Action::Withdraw(_) => policy.decide(Decision::Withdrawn),
        }
    }
}

impl Policy {
    /// The approved content, while the approval stands.
    pub(super) fn in_force(&self) -> Option<&Content> {
        let stands = matches!(self.decision, Decision::Approved | Decision::ChangeRejected);
        self.approved.as_ref().filter(|_| stands)
    }

    /// The approved content, unless it was withdrawn. Successors limit only its days.
    pub(super) fn adopted(&self) -> Option<&Content> {
        let is_superseded = matches!(self.decision, Decision::Superseded | Decision::Corrected);
        self.in_force().or(self.approved.as_ref().filter(|_| is_superseded && !self.also_withdrawn))
    }

    /// Only the creator's proposal takes a published policy out of force.
    pub(super) fn is_published(&self) -> bool {
        matches!(self.decision, Decision::None | Decision::LeftPublished)
            && !self.proposers.contains(&self.creator)
    }

    pub(super) fn has_pending_change(&self) -> bool {
        self.adopted()
            .is_some_and(|approved| *approved != self.working || self.differs_in_bookkeeping)
    }

    fn write(&mut self, field: Field) {
        self.since_fork.written.push(discriminant(&field));
        self.working.set(field);
    }

    fn decide(&mut self, decision: Decision) {
        (self.decision, self.disputed, self.since_fork.decided) = (decision, false, true);
        (self.differs_in_bookkeeping, self.also_withdrawn) = (false, false);
        self.proposers.clear();
    }
}
