//! The statement that changes a member's roles or name.

use fasti_base::ids::{OfficeId, is_name};
use fasti_base::level::{Feature, Level};
use serde::{Deserialize, Serialize};

use super::{Role, WRITERS};

/// The feature of [`Amend`].
pub const MEMBER_EDITS: Feature =
    Feature { name: "changes to an office's role or name", level: Level(2) };

/// An admin's change to a member's roles or name. It lists only differences, so concurrent changes to different roles
/// both apply.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Amend {
    /// The member's key.
    pub office: OfficeId,
    /// The new name.
    pub name: Option<String>,
    /// The roles to add, sorted. Never auditor, which is the absence of other roles.
    pub grant: Vec<Role>,
    /// The roles to take away, sorted. Revoking office revokes admin and approver too.
    pub revoke: Vec<Role>,
}

impl Amend {
    /// Whether it can reject concurrent entries. Demotions are decided together with removals.
    pub(crate) fn is_demotion(&self) -> bool {
        !self.revoke.is_empty()
    }

    /// Whether it changes nothing.
    pub fn is_empty(&self) -> bool {
        self.name.is_none() && self.grant.is_empty() && self.revoke.is_empty()
    }

    pub(crate) fn is_well_formed(&self) -> bool {
        let is_list =
            |roles: &[Role]| roles.is_sorted_by(|a, b| a < b) && !roles.contains(&Role::Auditor);
        let is_consistent = self.grant.iter().all(|role| !self.revoke.contains(role));
        // Admins and approvers are offices too, so they cannot outlast that role.
        let revokes_implied_roles = !self.revoke.contains(&Role::Office) || self.revoke == WRITERS;
        !self.is_empty()
            && self.name.as_deref().is_none_or(is_name)
            && is_list(&self.grant)
            && is_list(&self.revoke)
            && is_consistent
            && revokes_implied_roles
    }
}
