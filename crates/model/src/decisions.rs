//! One policy's proposals and decisions, as the engine keeps them in memory and passes them to readers.
//!
//! Each is a statement in the log. A [`Policy`] has all the statements about one policy (not the policy's text).
//!
//! A statement stays open until a later one *ends* it. It can end only its ancestors:
//!
//! | New statement | Ends proposals | Ends rejections | Ends decisions |
//! |---|---|---|---|
//! | Retraction | Only its author's | No | No |
//! | Proposal | Yes | No | No |
//! | Rejection | Yes | Yes | No |
//! | *Decision*: an approval, a revocation or a supersession | Yes | Yes | Yes |
//!
//! For example, Denver approves a policy, and Boston revokes it. If Boston had received the approval, only the revocation is open.
//! Otherwise both are, and the policy is disputed.
//!
//! This file only tracks which statements are open. `state::approvals` adds them as they arrive, and `state::rules::lifecycle` works
//! out the policy's stage from them.

mod quoted;

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::ids::{OfficeId, OfficeIdentity};
use fasti_replication::log::graph::{Graph, Index};

pub use self::quoted::Quoted;

/// One statement about a policy: its author and its kind.
#[derive(Clone, Debug)]
pub struct PolicyStatement {
    /// The key that signed it. An office can replace its key.
    pub by: OfficeId,
    /// What it says, with the version that it quotes.
    pub kind: StatementKind,
    /// The author's office, which stays the same when its key is replaced.
    pub office: OfficeIdentity,
    /// Whether, as a retraction, it also ends the proposals that its office signed with another key.
    ///
    /// False if it was written before the network's feature level allowed replacing keys.
    pub spans_keys: bool,
}

impl PolicyStatement {
    /// Whether this statement has the same author as a proposal, so that it can retract it.
    pub fn acts_for(&self, proposal: &Self) -> bool {
        let acts_for_office = self.spans_keys && self.office == proposal.office;
        self.by == proposal.by || acts_for_office
    }
}

/// The kind of a statement. [`Quoted`] is the version of the policy that its author signed.
#[derive(Clone, Debug)]
pub enum StatementKind {
    /// A proposal, which asks approvers to decide on this version.
    Proposed(Quoted),
    /// An approval of this version.
    Approved(Quoted),
    /// A revocation: an approver ended the policy.
    Revoked,
    /// A retraction: an author ended their own proposals.
    Retracted,
    /// A rejection: an approver refused this version.
    Rejected {
        /// The refused version.
        content: Quoted,
        /// The approver's explanation.
        reason: String,
    },
    /// A supersession: the policy with this UID was approved in this one's place. The entry is that policy's approval.
    Superseded(String),
}

/// The statements about one policy, and which of them are open.
///
/// `all` contains `accepted`, which contains the three sets of open statements.
#[derive(Clone, Debug, Default)]
pub struct Policy {
    /// Every statement received, even an invalid or erased one. Callers maintain it: [`Self::add`] does not.
    pub all: BTreeMap<Index, PolicyStatement>,
    /// The statements that count, because validation accepted them. They may be open or ended.
    pub accepted: BTreeMap<Index, PolicyStatement>,
    /// The open proposals.
    pub proposals: BTreeSet<Index>,
    /// The open approvals, revocations and supersessions. There are several only if they were concurrent.
    pub decisions: BTreeSet<Index>,
    /// The open rejections.
    pub rejections: BTreeSet<Index>,
    /// The decisions that were the only open statement just after they were added, in ascending order.
    ///
    /// The state at such a point is known without replaying the earlier statements, which makes [`Self::only`] fast.
    checkpoints: Vec<Index>,
}

impl Policy {
    /// The total size of the versions that its statements quote.
    pub fn quoted_bytes(&self) -> usize {
        let size = |statement: &PolicyStatement| match &statement.kind {
            StatementKind::Proposed(content)
            | StatementKind::Approved(content)
            | StatementKind::Rejected { content, .. } => content.size(),
            StatementKind::Revoked | StatementKind::Retracted | StatementKind::Superseded(_) => 0,
        };
        self.all.values().map(size).sum()
    }

    /// The open approvals.
    pub fn approvals(&self) -> impl Iterator<Item = Index> {
        self.decisions
            .iter()
            .copied()
            .filter(|at| matches!(self.accepted[at].kind, StatementKind::Approved(_)))
    }

    /// Adds the accepted statement in the entry `at`, and ends those that it replaces. Its ancestors must have been added.
    pub fn add(&mut self, graph: &Graph, statement: PolicyStatement, at: Index) {
        // An entry's content can arrive after that of later entries. Their checkpoints were made without it, so they are dropped.
        let earlier_count = self.checkpoints.partition_point(|checkpoint| *checkpoint < at);
        self.checkpoints.truncate(earlier_count);
        let is_latest = self.accepted.last_key_value().is_none_or(|(last, _)| *last < at);

        self.update_open(graph, &statement, at);
        self.accepted.insert(at, statement);

        if is_latest && self.is_only_open_statement(at) {
            self.checkpoints.push(at);
        }
    }

    /// The state as if only the statements that `includes` accepts existed, such as those known on an earlier day.
    ///
    /// The result's `all` is empty.
    pub fn only(&self, graph: &Graph, includes: &dyn Fn(Index) -> bool) -> Self {
        let mut policy = Self::default();

        // Up to the checkpoint nothing is omitted, so the statements are copied without a replay.
        let mut replay_from = 0;
        if let Some(checkpoint) = self.last_checkpoint_within(includes) {
            let earlier = self.accepted.range(..=checkpoint);
            policy.accepted = earlier.map(|(at, statement)| (*at, statement.clone())).collect();
            policy.decisions.insert(checkpoint);
            replay_from = checkpoint + 1;
        }

        for (&at, statement) in self.accepted.range(replay_from..) {
            if includes(at) {
                policy.add(graph, statement.clone(), at);
            }
        }
        policy
    }

    /// Applies the table at the top of this file for a new statement, and opens that statement.
    fn update_open(&mut self, graph: &Graph, statement: &PolicyStatement, at: Index) {
        let node = graph.node(at);
        let is_ancestor = |old: &Index| graph.is_ancestor(*old, &node.parents);

        let is_retraction = matches!(statement.kind, StatementKind::Retracted);
        self.proposals.retain(|old| {
            let is_own =
                self.accepted.get(old).is_some_and(|proposal| statement.acts_for(proposal));
            let can_end = !is_retraction || is_own;
            let ends = can_end && is_ancestor(old);
            !ends
        });

        match statement.kind {
            // A retraction never stays open.
            StatementKind::Retracted => {}
            StatementKind::Proposed(_) => {
                self.proposals.insert(at);
            }
            StatementKind::Rejected { .. } => {
                self.rejections.retain(|old| !is_ancestor(old));
                self.rejections.insert(at);
            }
            StatementKind::Approved(_) | StatementKind::Revoked | StatementKind::Superseded(_) => {
                self.rejections.retain(|old| !is_ancestor(old));
                self.decisions.retain(|old| !is_ancestor(old));
                self.decisions.insert(at);
            }
        }
    }

    /// Whether this entry is an open decision, and no other statement is open.
    fn is_only_open_statement(&self, at: Index) -> bool {
        let is_only_decision = self.decisions.len() == 1 && self.decisions.contains(&at);
        is_only_decision && self.proposals.is_empty() && self.rejections.is_empty()
    }

    /// The last checkpoint before the first statement that `includes` omits.
    fn last_checkpoint_within(&self, includes: &dyn Fn(Index) -> bool) -> Option<Index> {
        let usable_count = match self.accepted.keys().find(|at| !includes(**at)) {
            Some(first_omitted) => self.checkpoints.partition_point(|at| at < first_omitted),
            None => self.checkpoints.len(),
        };
        self.checkpoints[..usable_count].last().copied()
    }
}
