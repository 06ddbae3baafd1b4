//! Whether a statement's author may write it, given the entry's ancestors.

use std::collections::BTreeSet;

use fasti_base::ids::OfficeId;
use fasti_base::mutation::{Mutation, is};

use super::tickets::is_sound;
use super::{Context, Proposal, Roster};
use crate::log::graph::{Graph, Index};
use crate::log::row::Rejection;
use crate::membership::roles::Viewpoint;
use crate::statement::{Remove, Replace, Role, Statement, WRITERS};

impl Roster {
    /// Validates a stored statement, including whether its author's removal cuts it.
    pub(crate) fn judge_held(
        &self,
        context: &Context<'_>,
        proposal: &Proposal<'_>,
        at: Index,
    ) -> Result<(), Rejection> {
        self.judge(context, proposal)?;
        let stays = matches!(proposal.statement, Statement::Admit(_))
            && !self.is_removed_under(context.graph, &proposal.author, proposal.parents)
            && !is(Mutation::GuestsGo);
        let is_cut = !stays && self.is_cut(context.graph, &proposal.author, at);
        if is_cut { Err(Rejection::Removed) } else { Ok(()) }
    }

    /// Validates a statement against its ancestors, so that all nodes agree.
    pub(crate) fn judge(
        &self,
        context: &Context<'_>,
        proposal: &Proposal<'_>,
    ) -> Result<(), Rejection> {
        let may = |roles: &[Role]| {
            self.rank_as(context.graph, proposal, roles).map(drop).ok_or(Rejection::NotAllowed)
        };
        match proposal.statement {
            // Its hash is the network ID, which no other entry can have, regardless of its position in the log.
            Statement::Found(_) if proposal.hash.0 == context.network.0 => Ok(()),
            Statement::Found(_) => Err(Rejection::SecondFounding),
            Statement::Invite(invite) => {
                may(&[Role::Admin])?;
                is_sound(invite).then_some(()).ok_or(Rejection::Malformed)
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
                may(&WRITERS)?;
                // Only one successor is allowed, or an office could create any number of members.
                let good = !self.has_successor(context.graph, &proposal.author, proposal.parents)
                    && !self.is_known_under(context.graph, &succeed.office, proposal.parents)
                    && succeed.is_proved(context.network, &proposal.author, context.verifier);
                good.then_some(()).ok_or(Rejection::BadAdmission)
            }
            Statement::Replace(replace) => {
                may(&[Role::Admin])?;
                self.check_replace(context, proposal, replace)
            }
            // Decoding has checked the form of edits.
            Statement::Edit(_) => may(proposal.statement.authorized_roles()),
            other if !other.is_well_formed() => Err(Rejection::Malformed),
            Statement::Amend(amend) => {
                may(&[Role::Admin])?;
                // Two admins that stepped down concurrently might leave none.
                if amend.office == proposal.author && amend.revoke.contains(&Role::Admin) {
                    return Err(Rejection::NotAllowed);
                }
                let is_known = self.is_known_under(context.graph, &amend.office, proposal.parents);
                is_known.then_some(()).ok_or(Rejection::NoEffect)
            }
            other => may(other.authorized_roles()),
        }
    }

    fn check_remove(
        &self,
        graph: &Graph,
        proposal: &Proposal<'_>,
        remove: &Remove,
    ) -> Result<(), Rejection> {
        let is_admin = self.is_admin(graph, proposal);
        if is_admin && remove.office == proposal.author {
            // Two admins that left concurrently might leave none.
            return Err(Rejection::NotAllowed);
        }
        let author = self.known(&proposal.author);
        let mut admissions = author.into_iter().flat_map(|it| it.admissions.values());
        // A new key may remove the old one if it has all of the old key's remaining roles.
        let of_old = self.known(&remove.office).into_iter().flat_map(|it| it.admissions.values());
        let remaining = self.roles_of(&remove.office, proposal.viewpoint(graph));
        let roles: BTreeSet<Role> = of_old
            .filter(|it| graph.is_ancestor(it.at, proposal.parents))
            .flat_map(|it| it.roles.iter().copied())
            .filter(|role| remaining.contains(role))
            .collect();
        let own = remove.office == proposal.author
            || admissions.any(|it| {
                it.predecessor == Some(remove.office)
                    && graph.is_ancestor(it.at, proposal.parents)
                    && roles.iter().all(|role| it.roles.contains(role))
            });
        let writes = || self.rank_as(graph, proposal, &WRITERS).is_some();
        // The target need not be known, because a removal that is decided later can make its admission valid again.
        (is_admin || own && writes()).then_some(()).ok_or(Rejection::NotAllowed)
    }

    fn check_replace(
        &self,
        context: &Context<'_>,
        proposal: &Proposal<'_>,
        Replace { office, request }: &Replace,
    ) -> Result<(), Rejection> {
        let origin = |key: OfficeId| self.origin(context.graph, key, proposal.parents);
        let is_known = |key: &OfficeId| self.is_known_under(context.graph, key, proposal.parents);
        // Like a removal, it must leave its author as an admin.
        if origin(proposal.author) == origin(*office) {
            return Err(Rejection::NotAllowed);
        }
        let is_valid = is_known(office)
            && origin(request.previous) == origin(*office)
            && !is_known(&request.key)
            && request.is_proved(context.verifier);
        is_valid.then_some(()).ok_or(Rejection::BadAdmission)
    }
}
