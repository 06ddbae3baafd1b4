//! The words in which people read a standing.

use crate::timeline::Standing;

/// Names the two standings whose released values would mislead a reader.
///
/// `draft` also covers a first proposal, and `cancelled` has three causes. After an approver revokes a policy, a report
/// says "revoked from 2027-03-01", because "canceled" is the publisher's act.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum StandingWords {
    /// The words of release 0.6, which older bundles and the fields for programs keep.
    Released,
    /// For a policy that approvers have neither revoked nor rejected.
    Plain,
    /// For a revoked policy.
    Revoked,
    /// For a rejected first proposal.
    Rejected,
}

impl StandingWords {
    /// The code for a standing: its JSON value, or the approver's act that canceled the policy.
    pub(crate) fn code(self, standing: Standing) -> String {
        match (standing, self) {
            (Standing::Cancelled, Self::Revoked) => "revoked".into(),
            (Standing::Cancelled, Self::Rejected) => "rejected".into(),
            _ => serde_json::json!(standing).as_str().unwrap_or_default().to_owned(),
        }
    }

    /// The word for a standing.
    pub fn of(self, standing: Standing) -> String {
        match (standing, self) {
            (_, Self::Released) => standing.to_string(),
            (Standing::Draft, _) => "not adopted".into(),
            (Standing::Cancelled, Self::Revoked) => "revoked".into(),
            (Standing::Cancelled, Self::Rejected) => "rejected".into(),
            _ => standing.to_string(),
        }
    }
}
