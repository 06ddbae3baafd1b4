//! Applies valid membership statements to the roster.
//!
//! A [`Proposal`] is a statement with its author and its parents, and `at` is the index of its entry. A [`Rank`] is an office's
//! seniority, which it gets from the admin who invited or promoted it.

use std::collections::BTreeSet;

use fasti_base::ids::OfficeId;

use super::{Admission, Invitation, Member, Proposal, Removal, Roster};
use crate::log::graph::{Graph, Index};
use crate::membership::roles::{Grant, Rank};
use crate::statement::{Admit, Amend, Found, Invite, Replace, Role, Statement, Succeed, WRITERS};

/// Two successive keys of one office.
struct KeyChange {
    old: OfficeId,
    new: OfficeId,
}

impl Roster {
    /// Applies a valid statement.
    pub(crate) fn apply(&mut self, graph: &Graph, proposal: &Proposal<'_>, at: Index) {
        match proposal.statement {
            Statement::Found(found) => self.found(graph, proposal, found, at),
            Statement::Invite(invite) => self.invite(graph, proposal, invite, at),
            Statement::Admit(admit) => self.admit(graph, proposal, admit, at),
            Statement::Remove(remove) => self.remove(proposal, remove.office, at),
            Statement::Replace(replace) => self.replace(graph, proposal, replace, at),
            Statement::Succeed(succeed) => self.succeed(graph, proposal, succeed, at),
            Statement::Amend(amend) => self.amend(graph, proposal, amend, at),
            _ => {}
        }
    }

    /// A current or former member. An unknown key becomes a member.
    fn member_mut(&mut self, office: OfficeId) -> &mut Member {
        match self.removed.get_mut(&office) {
            Some(removed) => removed,
            None => self.members.entry(office).or_default(),
        }
    }

    /// Recomputes a key's name and roles from all its entries, so that the order of arrival is irrelevant.
    fn refresh(&mut self, graph: &Graph, office: OfficeId) {
        let roles = self.roles.get(&office).map(|roles| roles.current(graph)).unwrap_or_default();
        let member = self.member_mut(office);
        let renamed = member.renames.values().next_back().map(|(_, name)| name.as_str());
        member.name = renamed.unwrap_or(member.original_name()).to_owned();
        member.roles = roles;
    }

    /// Records an admission, and grants its roles with this seniority.
    fn add(&mut self, graph: &Graph, office: OfficeId, admission: Admission, rank: Rank) {
        let grant = Grant { roles: admission.roles.clone(), rank, is_promotion: false };
        self.roles.entry(office).or_default().grant(admission.at, grant);
        self.member_mut(office).admissions.insert(graph.node(admission.at).hash, admission);
        self.refresh(graph, office);
    }

    fn rename(&mut self, graph: &Graph, office: OfficeId, name: String, at: Index) {
        let node = graph.node(at);
        self.member_mut(office).renames.insert((node.depth, node.hash), (at, name));
    }

    /// The seniority that an admin's invitation or promotion confers.
    fn conferred_rank(&self, graph: &Graph, proposal: &Proposal<'_>) -> Option<Rank> {
        let admin = self.rank_as(graph, proposal, &[Role::Admin])?;
        Some(Rank { depth: admin.depth + 1, time: proposal.time, entry: proposal.hash })
    }

    fn found(&mut self, graph: &Graph, proposal: &Proposal<'_>, found: &Found, at: Index) {
        self.named.insert(proposal.author);
        let rank = Rank { depth: 0, time: proposal.time, entry: proposal.hash };
        let admission =
            Admission { at, name: found.name.clone(), roles: WRITERS.to_vec(), predecessor: None };
        self.add(graph, proposal.author, admission, rank);
    }

    fn amend(&mut self, graph: &Graph, proposal: &Proposal<'_>, amend: &Amend, at: Index) {
        // A demotion stays effective even if a later decision voids an admission or a promotion that it relied on.
        if !self.is_admitted_under(graph, &amend.office, proposal.parents) {
            return;
        }
        if let Some(rank) = self.conferred_rank(graph, proposal) {
            if !amend.grant.is_empty() {
                let grant = Grant { roles: amend.grant.clone(), rank, is_promotion: true };
                self.roles.entry(amend.office).or_default().grant(at, grant);
            }
            if let Some(name) = &amend.name {
                self.rename(graph, amend.office, name.clone(), at);
            }
        }
        self.refresh(graph, amend.office);
    }

    fn invite(&mut self, graph: &Graph, proposal: &Proposal<'_>, invite: &Invite, at: Index) {
        let Some(rank) = self.conferred_rank(graph, proposal) else { return };
        let invitation = Invitation { at, by: proposal.author, rank, invite: invite.clone() };
        self.tickets.entry(invite.ticket).or_default().invites.insert(proposal.hash, invitation);
    }

    /// Admits an office with the name and roles from its ticket's invitation.
    fn admit(&mut self, graph: &Graph, proposal: &Proposal<'_>, admit: &Admit, at: Index) {
        let Some(ticket) = self.tickets.get_mut(&admit.ticket) else { return };
        let Some(invitation) = ticket.invitation_among_ancestors(graph, proposal.parents).cloned()
        else {
            return;
        };
        ticket.used_by.insert(admit.office);
        ticket.used_at.push(at);
        // Concurrent uses of one ticket are all valid, and are marked so that admins can review them.
        let shared =
            if ticket.used_by.len() > 1 { ticket.used_by.clone() } else { BTreeSet::new() };

        let Invite { name, mut roles, .. } = invitation.invite;
        // Otherwise a demoted admin could backdate the use of its own ticket, and return as an admin under a new key.
        let inviter = self.rank_of(&invitation.by, proposal.viewpoint(graph), &[Role::Admin]);
        if inviter.is_none() && roles != [Role::Auditor] {
            roles = vec![Role::Office];
        }
        let admission = Admission { at, name, roles, predecessor: None };
        self.add(graph, admit.office, admission, invitation.rank);
        for office in shared {
            self.member_mut(office).shared_ticket = true;
        }
    }

    pub(crate) fn remove(&mut self, proposal: &Proposal<'_>, key: OfficeId, at: Index) {
        let removal = Removal { at, by: proposal.author, time: proposal.time };
        // The key is recorded even without a valid admission, because a later entry may admit it.
        let member = self.members.remove(&key).unwrap_or_default();
        let removed = self.removed.entry(key).or_insert(member);
        removed.removals.insert(proposal.hash, removal);
    }

    /// Admits the new key of a rotation, with its author's seniority.
    fn succeed(&mut self, graph: &Graph, proposal: &Proposal<'_>, succeed: &Succeed, at: Index) {
        let Some(rank) = self.rank(graph, proposal) else { return };
        let change = KeyChange { old: proposal.author, new: succeed.office };
        self.inherit(graph, proposal, change, rank, at);
    }

    /// Admits the new key. `removal` revokes the old ones.
    fn replace(&mut self, graph: &Graph, proposal: &Proposal<'_>, replace: &Replace, at: Index) {
        self.replacements.insert(at, replace.request.key);
        let Some(rank) = self.conferred_rank(graph, proposal) else { return };
        let change = KeyChange { old: replace.office, new: replace.request.key };
        self.inherit(graph, proposal, change, rank, at);
    }

    /// Admits a new key with the name and roles of an old one.
    fn inherit(
        &mut self,
        graph: &Graph,
        proposal: &Proposal<'_>,
        KeyChange { old, new }: KeyChange,
        rank: Rank,
        at: Index,
    ) {
        let Some(member) = self.known(&old) else { return };
        let is_ancestor = |at: Index| graph.is_ancestor(at, proposal.parents);

        // Only the entry's ancestors count, so that all nodes give the new key the same name.
        let first = member.admissions.values().find(|admission| is_ancestor(admission.at));
        let Some(name) = first.map(|first| first.name.clone()) else { return };
        let renamed = member.renames.values().rfind(|(at, _)| is_ancestor(*at)).cloned();
        let roles = self.roles_of(&old, proposal.viewpoint(graph));

        if let Some((renamed_at, name)) = renamed {
            self.rename(graph, new, name, renamed_at);
        }
        self.add(graph, new, Admission { at, name, roles, predecessor: Some(old) }, rank);
    }
}
