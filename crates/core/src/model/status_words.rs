//! The words for a policy's stage, its standing and the decisions about it, which the command line and reports share.
//!
//! `docs/concepts.md` defines them. The web UI translates them in `policies/status.ts`.

use std::fmt;

use fasti_policy::{Standing, StandingWords};

use super::{
    Compliance, DatedPolicy, Decision, PolicyStage, PolicyState, PolicyView, StageView, TermsView,
    Withdrawal,
};

impl fmt::Display for StageView {
    /// Such as `approved, change pending`.
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{}", self.stage)?;
        if self.pending {
            out.write_str(", change pending")?;
        }
        if self.disputed {
            out.write_str(", disputed")?;
        }
        Ok(())
    }
}

impl Compliance {
    /// The stage and the open decisions of the policy that this belongs to. `None` in an older bundle.
    pub fn stage_view(&self, policy: &PolicyView) -> Option<StageView> {
        Some(StageView {
            stage: self.stage?,
            pending: self.change_pending,
            disputed: policy.disputed,
        })
    }

    /// The words for this policy's standings.
    pub fn standing_words(&self) -> StandingWords {
        standing_words(self.stage)
    }
}

impl TermsView {
    /// The words for this policy's standings.
    pub fn standing_words(&self) -> StandingWords {
        standing_words(self.stage)
    }
}

impl DatedPolicy {
    /// The stage and the open decisions, also if an older node sent the policy.
    pub fn stage_view(&self) -> StageView {
        StageView {
            stage: self.stage.unwrap_or_else(|| self.stage_at_older_node()),
            pending: self.change_pending || self.policy.changed,
            disputed: self.policy.disputed,
        }
    }

    /// Up to release 0.6, a node sends only `state`, which can describe a change instead of the policy.
    fn stage_at_older_node(&self) -> PolicyStage {
        let standing = self.terms.as_ref().map(|terms| terms.standing);
        match (self.policy.state, standing) {
            (PolicyState::Approved | PolicyState::Superseded, _) => PolicyStage::Approved,
            (PolicyState::Proposed, None | Some(Standing::Draft | Standing::Cancelled)) => {
                PolicyStage::Proposed
            }
            (PolicyState::Rejected, None | Some(Standing::Draft | Standing::Cancelled)) => {
                PolicyStage::Rejected
            }
            (PolicyState::Withdrawn, None | Some(Standing::Cancelled)) => PolicyStage::Revoked,
            (_, Some(Standing::Draft)) => PolicyStage::Draft,
            _ => PolicyStage::Published,
        }
    }
}

impl Decision {
    /// The act's name. An older node or bundle does not say which kind a withdrawal is.
    pub fn word(self, withdrawal: Option<Withdrawal>) -> &'static str {
        match (self, withdrawal) {
            (Self::Proposed, _) => "proposed",
            (Self::Approved, _) => "approved",
            (Self::Rejected, _) => "rejected",
            (Self::Replaced, _) => "superseded",
            (Self::Withdrawn, Some(Withdrawal::Revoked)) => "revoked",
            (Self::Withdrawn, Some(Withdrawal::Retracted)) => "retracted",
            (Self::Withdrawn, None) => "withdrawn",
        }
    }
}

/// An older node or bundle has no stage.
pub(crate) fn standing_words(stage: Option<PolicyStage>) -> StandingWords {
    match stage {
        None => StandingWords::Released,
        Some(PolicyStage::Revoked) => StandingWords::Revoked,
        Some(PolicyStage::Rejected) => StandingWords::Rejected,
        Some(_) => StandingWords::Plain,
    }
}
