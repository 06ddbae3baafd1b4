//! Whether a statement's author may write it, given the entry's ancestors.
//!
//! A [`Proposal`] is a statement with its author and parents. `rank_as` and `rank_of` return an office's seniority if it
//! has one of the given roles, so they also serve as tests for a role.

use std::collections::BTreeSet;

use fasti_base::ids::OfficeId;
use fasti_base::mutation::{Mutation, is};

use super::tickets::is_sound;
use super::{Admission, Context, Proposal, Roster};
use crate::log::graph::{Graph, Index};
use crate::log::row::Rejection;
use crate::membership::roles::Viewpoint;
use crate::statement::{Amend, Remove, Replace, Role, Statement, Succeed, WRITERS};

impl Roster {
    /// Validates a stored statement, including whether its author's removal cuts it.
    pub(crate) fn check_stored(
        &self,
        context: &Context<'_>,
        proposal: &Proposal<'_>,
        at: Index,
    ) -> Result<(), Rejection> {
        self.check_statement(context, proposal)?;

        // The ticket proves the invitation, so an admission survives the concurrent removal of its sponsor.
        let survives_removal = matches!(proposal.statement, Statement::Admit(_))
            && !self.is_removed_under(context.graph, &proposal.author, proposal.parents)
            && !is(Mutation::GuestsGo);
        let is_cut = !survives_removal && self.is_cut(context.graph, &proposal.author, at);
        if is_cut { Err(Rejection::Removed) } else { Ok(()) }
    }

    /// Validates a statement against its ancestors, so that all nodes agree.
    pub(crate) fn check_statement(
        &self,
        context: &Context<'_>,
        proposal: &Proposal<'_>,
    ) -> Result<(), Rejection> {
        let require_role = |roles: &[Role]| {
            self.rank_as(context.graph, proposal, roles).map(drop).ok_or(Rejection::NotAllowed)
        };
        match proposal.statement {
            // Its hash is the network ID, which no other entry can have, regardless of its position in the log.
            Statement::Found(_) if proposal.hash.0 == context.network.0 => Ok(()),
            Statement::Found(_) => Err(Rejection::SecondFounding),
            Statement::Invite(invite) => {
                require_role(&[Role::Admin])?;
                require(is_sound(invite), Rejection::Malformed)
            }
            Statement::Admit(admit) => {
                // The ticket proves the invitation, so the sponsor's concurrent demotion is irrelevant.
                let view = Viewpoint { entry: None, ..proposal.viewpoint(context.graph) };
                self.rank_of(&proposal.author, view, &WRITERS).ok_or(Rejection::NotAllowed)?;
                self.check_admit(context, admit, proposal.parents, proposal.time)
                    .map_err(|_| Rejection::BadAdmission)
            }
            Statement::Remove(remove) => self.check_remove(context.graph, proposal, remove),
            Statement::Succeed(succeed) => {
                require_role(&WRITERS)?;
                self.check_succeed(context, proposal, succeed)
            }
            Statement::Replace(replace) => {
                require_role(&[Role::Admin])?;
                self.check_replace(context, proposal, replace)
            }
            // Decoding has checked the form of edits.
            Statement::Edit(_) => require_role(proposal.statement.authorized_roles()),
            other if !other.is_well_formed() => Err(Rejection::Malformed),
            Statement::Amend(amend) => {
                require_role(&[Role::Admin])?;
                self.check_amend(context.graph, proposal, amend)
            }
            other => require_role(other.authorized_roles()),
        }
    }

    /// A key rotation needs a key that was never a member, and that key's consent.
    fn check_succeed(
        &self,
        context: &Context<'_>,
        proposal: &Proposal<'_>,
        succeed: &Succeed,
    ) -> Result<(), Rejection> {
        // Only one successor is allowed, or an office could create any number of members.
        let is_valid = !self.has_successor(context.graph, &proposal.author, proposal.parents)
            && !self.is_admitted_under(context.graph, &succeed.office, proposal.parents)
            && succeed.is_proved(context.network, &proposal.author, context.verifier);
        require(is_valid, Rejection::BadAdmission)
    }

    /// An admin can change the roles and the name of any admitted key, but cannot take away its own admin role.
    fn check_amend(
        &self,
        graph: &Graph,
        proposal: &Proposal<'_>,
        amend: &Amend,
    ) -> Result<(), Rejection> {
        // Two admins that stepped down concurrently might leave none.
        if amend.office == proposal.author && amend.revoke.contains(&Role::Admin) {
            return Err(Rejection::NotAllowed);
        }
        require(self.is_admitted_under(graph, &amend.office, proposal.parents), Rejection::NoEffect)
    }

    /// An admin can remove any other key. Another writing member can remove only its own key, or that key's predecessor.
    fn check_remove(
        &self,
        graph: &Graph,
        proposal: &Proposal<'_>,
        remove: &Remove,
    ) -> Result<(), Rejection> {
        // The target need not be known, because a removal that is decided later can make its admission valid again.
        let removes_itself = remove.office == proposal.author;
        if self.is_admin(graph, proposal) {
            // Two admins that left concurrently might leave none.
            return require(!removes_itself, Rejection::NotAllowed);
        }

        let is_own_key = removes_itself || self.may_remove_old_key(graph, proposal, &remove.office);
        require(
            is_own_key && self.rank_as(graph, proposal, &WRITERS).is_some(),
            Rejection::NotAllowed,
        )
    }

    /// A new key may remove its predecessor if it has all of that key's remaining roles.
    fn may_remove_old_key(&self, graph: &Graph, proposal: &Proposal<'_>, old: &OfficeId) -> bool {
        let is_ancestor = |admission: &Admission| graph.is_ancestor(admission.at, proposal.parents);
        let remaining = self.roles_of(old, proposal.viewpoint(graph));
        let needed: BTreeSet<Role> = self
            .admissions_of(old)
            .filter(|admission| is_ancestor(admission))
            .flat_map(|admission| admission.roles.iter().copied())
            .filter(|role| remaining.contains(role))
            .collect();

        self.admissions_of(&proposal.author).any(|admission| {
            admission.predecessor == Some(*old)
                && is_ancestor(admission)
                && needed.iter().all(|role| admission.roles.contains(role))
        })
    }

    /// An admin can give another office a key that was never a member, if that key asked to act for that office.
    /// `origin` identifies an office across its keys.
    fn check_replace(
        &self,
        context: &Context<'_>,
        proposal: &Proposal<'_>,
        Replace { office, request }: &Replace,
    ) -> Result<(), Rejection> {
        let origin = |key: OfficeId| self.origin(context.graph, key, proposal.parents);
        let is_known =
            |key: &OfficeId| self.is_admitted_under(context.graph, key, proposal.parents);
        // Like a removal, it must leave its author as an admin.
        if origin(proposal.author) == origin(*office) {
            return Err(Rejection::NotAllowed);
        }
        let is_valid = is_known(office)
            && origin(request.previous) == origin(*office)
            && !is_known(&request.key)
            && request.is_proved(context.verifier);
        require(is_valid, Rejection::BadAdmission)
    }
}

fn require(condition: bool, otherwise: Rejection) -> Result<(), Rejection> {
    if condition { Ok(()) } else { Err(otherwise) }
}
