//! One policy's proposals and decisions, as the engine keeps them in memory and passes them to readers.

mod quoted;

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::ids::{OfficeId, OfficeIdentity};
use fasti_replication::log::graph::{Graph, Index};

pub(crate) use self::quoted::Quoted;

/// Something that was said.
#[derive(Clone, Debug)]
pub(crate) struct Said {
    pub(crate) by: OfficeId,
    pub(crate) what: What,
    /// The first key of the author's office.
    pub(crate) office: OfficeIdentity,
    pub(crate) spans_keys: bool,
}

impl Said {
    /// Whether, as a retraction, it applies to the author of a proposal.
    pub(crate) fn acts_for(&self, proposal: &Self) -> bool {
        self.by == proposal.by || self.spans_keys && self.office == proposal.office
    }
}

#[derive(Clone, Debug)]
pub(crate) enum What {
    Proposed(Quoted),
    Approved(Quoted),
    Withdrawn,
    /// Ends only its author's proposals.
    TakenBack,
    Rejected {
        content: Quoted,
        reason: String,
    },
    /// By the approval of this policy.
    Superseded(String),
}

/// What was said of a policy.
#[derive(Clone, Debug, Default)]
pub(crate) struct Policy {
    /// All of it, whether it counts or not.
    pub(crate) all: BTreeMap<Index, Said>,
    /// What counts.
    pub(crate) said: BTreeMap<Index, Said>,
    /// What nothing was said over; proposals and decisions apart, as a proposal ends no approval.
    pub(crate) proposals: BTreeSet<Index>,
    pub(crate) decisions: BTreeSet<Index>,
    /// The rejections that no decision or rejection descends from.
    pub(crate) rejections: BTreeSet<Index>,
}

impl Policy {
    /// The size of the content that its statements quote.
    pub(crate) fn quoted_bytes(&self) -> usize {
        let size = |statement: &Said| match &statement.what {
            What::Proposed(content) | What::Approved(content) | What::Rejected { content, .. } => {
                content.size()
            }
            What::Withdrawn | What::TakenBack | What::Superseded(_) => 0,
        };
        self.all.values().map(size).sum()
    }

    /// The approvals that nothing was said over.
    pub(crate) fn approvals(&self) -> impl Iterator<Item = Index> {
        self.decisions.iter().copied().filter(|at| matches!(self.said[at].what, What::Approved(_)))
    }

    pub(crate) fn add(&mut self, graph: &Graph, said: Said, at: Index) {
        let Self { said: all, proposals, decisions, rejections, .. } = self;
        let node = graph.node(at);
        let is_over = |old: &Index| graph.is_ancestor(*old, &node.parents);
        let is_own = |old: &Index| all.get(old).is_some_and(|it| said.acts_for(it));
        let takes_back = matches!(said.what, What::TakenBack);
        proposals.retain(|old| !is_over(old) || takes_back && !is_own(old));
        if matches!(said.what, What::Proposed(_)) {
            proposals.insert(at);
        } else if matches!(said.what, What::Rejected { .. }) {
            rejections.retain(|old| !is_over(old));
            rejections.insert(at);
        } else if !takes_back {
            rejections.retain(|old| !is_over(old));
            decisions.retain(|old| !is_over(old));
            decisions.insert(at);
        }
        all.insert(at, said);
    }
}
