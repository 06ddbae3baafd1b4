//! The words for a policy's stage, its standing and the decisions about it, which the command line and reports share.
//!
//! `docs/concepts.md` defines them. The web UI translates them in `policies/status.ts`.

use std::fmt;

use fasti_policy::StandingWords;

use crate::{
    Compliance, DatedPolicy, Decision, PolicyStage, PolicyView, StageView, TermsView, Withdrawal,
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
        standing_words(Some(self.stage))
    }
}

impl DatedPolicy {
    /// The stage and the open decisions.
    pub fn stage_view(&self) -> StageView {
        StageView {
            stage: self.stage,
            pending: self.change_pending,
            disputed: self.policy.disputed,
        }
    }
}

impl Decision {
    /// The act's name. An older bundle does not say which kind a withdrawal is.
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

/// An older bundle has no stage.
pub fn standing_words(stage: Option<PolicyStage>) -> StandingWords {
    match stage {
        None => StandingWords::Released,
        Some(PolicyStage::Revoked) => StandingWords::Revoked,
        Some(PolicyStage::Rejected) => StandingWords::Rejected,
        Some(_) => StandingWords::Plain,
    }
}
