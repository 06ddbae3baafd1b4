//! Converts the private stage into the public enums and fields that released versions of the API and reports have.
//!
//! - `stage` is what approvers have decided.
//! - `state` is the stage in other words, until a successor starts.
//! - `basis` is how the version in a report was adopted: by publishing, by approval, or not yet.
//! - `standing` is whether the policy binds an office on a day. The stage decides only its values `draft` and `cancelled`.
//!
//! Each match is exhaustive, so a new stage must get a value in all.

use fasti_model::report_rules::ReportRules;
use fasti_model::{AdoptionBasis, PolicyStage, PolicyState};

use super::{Adoption, Lifecycle, Refusal, Stage, Visibility};

/// Whether another policy was approved in this one's place.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Succession {
    None,
    /// No successor has started, so the policy still applies.
    Scheduled,
    Superseded,
    /// The successor's approval is concurrent with an approval of this policy.
    Contested,
}

/// The latest act on a policy, apart from edits and approvals.
#[derive(Clone, Copy)]
pub(crate) enum LastAct {
    None,
    /// A proposal that is still open.
    Proposal,
    Rejection,
    /// A revocation or a retraction.
    Withdrawal,
}

/// The field `stage`.
pub(crate) fn stage(lifecycle: &Lifecycle) -> PolicyStage {
    match &lifecycle.stage {
        Stage::Draft { .. } => PolicyStage::Draft,
        Stage::Proposed { .. } => PolicyStage::Proposed,
        Stage::Refused { refusal: Refusal::Rejected, .. } => PolicyStage::Rejected,
        Stage::Refused { refusal: Refusal::Revoked, .. } => PolicyStage::Revoked,
        Stage::Adopted { revocation: Some(_), .. } => PolicyStage::Revoked,
        Stage::Adopted { revocation: None, adoption } => match adoption {
            Adoption::Published | Adoption::PublishedInPart(_) => PolicyStage::Published,
            Adoption::Approved(_) => PolicyStage::Approved,
        },
    }
}

/// The field `state`.
pub(crate) fn state(
    lifecycle: &Lifecycle,
    succession: Succession,
    last_act: LastAct,
    rules: ReportRules,
) -> PolicyState {
    let stage = stage(lifecycle);
    let is_adopted = matches!(stage, PolicyStage::Published | PolicyStage::Approved);
    match succession {
        Succession::Scheduled if is_adopted && rules.has_adopted_states => {}
        Succession::Scheduled | Succession::Superseded => return PolicyState::Superseded,
        // Denver approved a correction while Boston approved a successor. Neither saw the other's decision, so the policy
        // stays approved until the dispute is settled.
        Succession::Contested | Succession::None => {}
    }

    match stage {
        PolicyStage::Approved => PolicyState::Approved,
        PolicyStage::Rejected => PolicyState::Rejected,
        // In a report bundle of release 0.8 or earlier, a published policy has the state of its last act.
        PolicyStage::Published if rules.has_adopted_states => PolicyState::Published,
        PolicyStage::Draft
        | PolicyStage::Proposed
        | PolicyStage::Published
        | PolicyStage::Revoked => match last_act {
            LastAct::None => PolicyState::Draft,
            LastAct::Proposal => PolicyState::Proposed,
            LastAct::Rejection => PolicyState::Rejected,
            LastAct::Withdrawal => PolicyState::Withdrawn,
        },
    }
}

/// The report's field `basis`.
pub fn basis(lifecycle: &Lifecycle) -> AdoptionBasis {
    match &lifecycle.stage {
        Stage::Draft { .. } | Stage::Proposed { .. } | Stage::Refused { .. } => {
            AdoptionBasis::Proposed
        }
        Stage::Adopted { adoption, .. } => match adoption {
            Adoption::Published | Adoption::PublishedInPart(_) => AdoptionBasis::Published,
            Adoption::Approved(_) => AdoptionBasis::Approved,
        },
    }
}

/// Whether the field `standing` is `draft`, at every office and on every day.
pub(crate) fn has_draft_standing(lifecycle: &Lifecycle, rules: ReportRules) -> bool {
    match lifecycle.stage {
        Stage::Draft { .. } => true,
        // Calendars have shown a visible proposal, so they show its refusal as a cancellation.
        Stage::Proposed { visibility, .. } | Stage::Refused { visibility, .. } => {
            visibility == Visibility::Hidden || !is_canceled_by_approver(lifecycle, rules)
        }
        Stage::Adopted { .. } => false,
    }
}

/// Whether the policy's timeline ends in a cancellation, whatever the status of its content.
pub(crate) fn is_canceled_by_approver(lifecycle: &Lifecycle, rules: ReportRules) -> bool {
    match lifecycle.stage {
        Stage::Draft { .. } => false,
        // In a report bundle of release 0.6 or earlier, a refusal outlasts a new proposal. Verifying such a bundle must
        // reproduce that release's report.
        Stage::Proposed { follows_refusal, .. } => follows_refusal && !rules.has_stages,
        Stage::Refused { .. } => true,
        Stage::Adopted { revocation, .. } => revocation.is_some(),
    }
}
