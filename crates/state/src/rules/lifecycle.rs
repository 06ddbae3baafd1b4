//! A policy's lifecycle: its stage (draft, proposed, rejected, published, approved or revoked), with that stage's data.
//!
//! - Only an adopted version binds offices.
//! - A *refusal* is an approver's rejection of the whole policy, or a revocation.
//! - An edit is held back if it is marked as a draft or a proposal, continues one before anything is published, or was written
//!   while the network required approval.
//!
//! [`transitions`] works out the stage from the log, and [`released`] converts it for outputs. [`Stage`] is private, so all other
//! code asks [`Lifecycle`] a question instead of combining flags. The questions about refusals differ as follows:
//!
//! | The policy | `is_refused` | `shows_revocation` | `is_withdrawn` |
//! |---|---|---|---|
//! | Refused, with no new proposal | yes | yes | yes |
//! | Adopted, revoked, and proposed again | yes | yes | no |
//! | A hidden draft, refused, and proposed again | yes | yes | yes |
//! | A visible first proposal, refused, and proposed again | yes | no | no |

pub mod released;
mod transitions;

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::error::Object;
use fasti_model::decisions::Policy;
use fasti_replication::log::graph::Index;

use super::adoption::Scope;
use crate::calendars::dated::Notable;

/// The result of a policy's edits, proposals and decisions. It depends on neither the office nor the day.
pub struct Lifecycle {
    stage: Stage,
    /// The edits that are held back. They stay here after they are approved.
    ///
    /// An edit of an approved policy also needs an approval, but that alone does not put it here: see [`Self::needs_approval`].
    held_back: BTreeSet<Index>,
}

enum Stage {
    /// Nothing is adopted, and no proposal awaits a decision.
    Draft { visibility: Visibility },
    /// Nothing is adopted, and the whole policy awaits a decision.
    Proposed {
        visibility: Visibility,
        /// Whether an approver has already rejected or revoked it once.
        follows_refusal: bool,
    },
    /// An approver ended the policy before any version was adopted.
    Refused { visibility: Visibility, refusal: Refusal },
    /// A version was adopted. A revoked policy keeps it, because it applied on past days.
    Adopted {
        adoption: Adoption,
        /// `None` unless the policy is revoked.
        revocation: Option<Revocation>,
    },
}

/// Whether calendars and systems get a policy that was never adopted.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Visibility {
    /// It began as a draft, which stays hidden until it is approved.
    Hidden,
    /// It is shown, labeled as a proposal.
    Shown,
}

#[derive(Clone, Copy)]
enum Refusal {
    Rejected,
    Revoked,
}

/// How a version was adopted, and its content.
enum Adoption {
    /// Every edit took effect at once, so the working copy is the adopted version.
    Published,
    /// Some edits are held back. This is the merge of the others.
    PublishedInPart(Object),
    /// The content that the last approval signed.
    Approved(Object),
}

#[derive(Clone, Copy)]
enum Revocation {
    /// The policy is revoked, and awaits no new decision.
    Unchallenged,
    /// A proposal asks approvers to bring the policy back.
    ProposedAgain,
}

impl Lifecycle {
    /// Works out the lifecycle from the entries in a scope.
    ///
    /// `notable` has the edits in the scope that ask for a review or change the status.
    pub(super) fn of(
        scope: Scope<'_>,
        uid: &str,
        statements: &Policy,
        notable: &BTreeMap<Index, Notable>,
    ) -> Self {
        transitions::lifecycle(scope, uid, statements, notable)
    }

    /// The lifecycle that an approval of this content would leave.
    pub(super) fn after_approval(&self, content: Object) -> Self {
        let stage = Stage::Adopted { adoption: Adoption::Approved(content), revocation: None };
        Self { stage, held_back: self.held_back.clone() }
    }

    /// Whether a version was published or approved, even if it is revoked now.
    pub fn was_adopted(&self) -> bool {
        matches!(self.stage, Stage::Adopted { .. })
    }

    /// Whether a version was approved, even if it is revoked now.
    pub fn was_approved(&self) -> bool {
        matches!(self.stage, Stage::Adopted { adoption: Adoption::Approved(_), .. })
    }

    /// Whether it was adopted without any approval, even if it is revoked now.
    pub fn was_only_published(&self) -> bool {
        self.was_adopted() && !self.was_approved()
    }

    /// Whether it reaches no calendar and no system, because it began as a draft and has no approval.
    pub fn is_hidden(&self) -> bool {
        match self.stage {
            Stage::Draft { visibility }
            | Stage::Proposed { visibility, .. }
            | Stage::Refused { visibility, .. } => visibility == Visibility::Hidden,
            Stage::Adopted { .. } => false,
        }
    }

    /// Whether calendars show the working copy, labeled as a proposal.
    pub fn shows_proposal(&self) -> bool {
        match self.stage {
            Stage::Draft { visibility } | Stage::Proposed { visibility, .. } => {
                visibility == Visibility::Shown
            }
            Stage::Refused { .. } | Stage::Adopted { .. } => false,
        }
    }

    /// Whether an approver revoked it or rejected it as a whole.
    ///
    /// Only an approval ends that. Otherwise a program that may only publish could bring the policy back by proposing it again.
    pub fn is_refused(&self) -> bool {
        match self.stage {
            Stage::Draft { .. } => false,
            Stage::Proposed { follows_refusal, .. } => follows_refusal,
            Stage::Refused { .. } => true,
            Stage::Adopted { revocation, .. } => revocation.is_some(),
        }
    }

    /// Whether calendars get the policy as canceled, because of a refusal.
    pub fn shows_revocation(&self) -> bool {
        self.is_refused() && !self.shows_proposal()
    }

    /// Whether the systems that subscribe to the working copy get it as canceled too. They have no new proposal to get.
    pub fn is_withdrawn(&self) -> bool {
        self.shows_revocation() && !self.awaits_readoption()
    }

    /// Whether it was adopted, revoked and then proposed again.
    pub fn awaits_readoption(&self) -> bool {
        matches!(self.stage, Stage::Adopted { revocation: Some(Revocation::ProposedAgain), .. })
    }

    /// The adopted content, if it is kept apart from the working copy. `None` if every edit is adopted, or none is.
    pub fn separate_content(&self) -> Option<&Object> {
        let Stage::Adopted { adoption, .. } = &self.stage else { return None };
        match adoption {
            Adoption::Published => None,
            Adoption::PublishedInPart(content) | Adoption::Approved(content) => Some(content),
        }
    }

    /// Whether an edit is held back: it could take no effect without an approval, even if the policy never had one.
    pub fn holds_back(&self, edit: Index) -> bool {
        self.held_back.contains(&edit)
    }

    /// All edits for which [`Self::holds_back`] is true.
    pub fn held_back(&self) -> &BTreeSet<Index> {
        &self.held_back
    }

    /// Whether an edit is outside the adopted version unless an approval contains it.
    ///
    /// Once a policy is approved, its adopted version is the signed content, so this holds for every edit.
    pub(crate) fn needs_approval(&self, edit: Index) -> bool {
        self.was_approved() || self.holds_back(edit)
    }

    /// The open or refused proposals that put the whole policy up for approval.
    pub(super) fn first_proposals(
        &self,
        scope: Scope<'_>,
        uid: &str,
        statements: &Policy,
    ) -> Vec<Index> {
        let entries = transitions::Entries { scope, uid, statements, held_back: &self.held_back };
        transitions::first_proposals::all(&entries)
    }
}
