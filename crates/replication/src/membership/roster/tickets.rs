//! Which tickets can admit an office.
//!
//! A ticket is implemented as a key pair. An admin's *invitation* records its public key in the log. A newcomer proves that
//! it has the secret key to its sponsor, which can be any writing member.

use std::collections::BTreeSet;

use fasti_base::ids::{OfficeId, TicketId, is_name};

use super::{Context, Invitation, Roster};
use crate::log::graph::Index;
use crate::membership::roles::Viewpoint;
use crate::statement::{Admit, Invite, Role};

impl Roster {
    /// Checks an admission with these parents and this time. Among its ancestors, the ticket must be known and unused,
    /// and its issuer not removed. It must not have expired.
    ///
    /// Concurrent uses of one ticket are all valid, because ordering them would revoke a membership. They are reported
    /// to users instead.
    pub fn check_admit(
        &self,
        context: &Context<'_>,
        admit: &Admit,
        parents: &[Index],
        time: i64,
    ) -> Result<(), TicketFault> {
        let graph = context.graph;
        let ticket = self.tickets.get(&admit.ticket).ok_or(TicketFault::Unknown)?;
        let invitation =
            ticket.invitation_among_ancestors(graph, parents).ok_or(TicketFault::Unknown)?;
        if time > invitation.invite.expires {
            return Err(TicketFault::Expired);
        }
        if ticket.used_at.iter().any(|used| graph.is_ancestor(*used, parents)) {
            return Err(TicketFault::Used);
        }
        if self.is_removed_under(graph, &invitation.by, parents) {
            return Err(TicketFault::Revoked);
        }
        // Only a demotion among the ancestors counts. After a concurrent one, the office joins without privileged roles.
        let view = Viewpoint { graph, parents, entry: None };
        if self.rank_of(&invitation.by, view, &[Role::Admin]).is_none() {
            return Err(TicketFault::InviterDemoted);
        }
        if !admit.is_proved(context.network, context.verifier) {
            return Err(TicketFault::NotProved);
        }
        if self.is_removed_under(graph, &admit.office, parents) {
            return Err(TicketFault::Removed);
        }
        // A second ticket gives a member nothing, and must not be able to take a role away.
        if self.is_admitted_under(graph, &admit.office, parents) {
            return Err(TicketFault::Member);
        }
        Ok(())
    }

    /// Whether an admin has revoked a ticket. Only its sponsor checks this, so all releases accept the same admissions.
    pub fn is_revoked(&self, ticket: &TicketId) -> bool {
        let invitations =
            self.tickets.get(ticket).into_iter().flat_map(|state| state.invites.values());
        invitations
            .map(|invitation| invitation.invite.expires)
            .any(|expires| expires == Invite::REVOKED)
    }

    /// The invitations that can still admit an office, with their entries.
    pub fn unused_tickets(&self, now: i64) -> Vec<(Index, &Invite)> {
        let open = self.open_tickets(now).into_iter().filter(|ticket| !self.is_revoked(ticket));
        let unused = open
            .filter_map(|ticket| self.tickets.get(&ticket))
            .filter(|state| state.used_by.is_empty());
        unused
            .filter_map(|state| state.invites.values().next())
            .map(|invitation| (invitation.at, &invitation.invite))
            .collect()
    }

    /// Whether this office was admitted with this ticket.
    pub fn is_used_by(&self, ticket: &TicketId, office: &OfficeId) -> bool {
        self.tickets.get(ticket).is_some_and(|ticket| ticket.used_by.contains(office))
    }

    /// The tickets that a newcomer may still present. Used ones stay open for their user, whose first response may have
    /// been lost.
    pub fn open_tickets(&self, now: i64) -> BTreeSet<TicketId> {
        let open = |invitation: &Invitation| {
            invitation.invite.expires >= now
                && self
                    .member(&invitation.by)
                    .is_some_and(|inviter| inviter.roles.contains(&Role::Admin))
        };
        self.tickets
            .iter()
            .filter(|(_, ticket)| ticket.invites.values().any(open))
            .map(|(id, _)| *id)
            .collect()
    }
}

/// Whether an invitation is well-formed.
pub fn is_sound(invite: &Invite) -> bool {
    is_name(&invite.name) && !invite.roles.is_empty() && invite.roles.is_sorted_by(|a, b| a < b)
}

/// Why a ticket cannot admit an office.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TicketFault {
    /// No valid invitation for it is an ancestor.
    Unknown,
    /// The admission's time is after its expiration.
    Expired,
    /// An ancestor has used it.
    Used,
    /// Its issuer was removed.
    Revoked,
    /// Its issuer is no longer an admin.
    InviterDemoted,
    /// The proof is not its key's signature.
    NotProved,
    /// The office was already admitted.
    Member,
    /// The office was removed.
    Removed,
}

impl TicketFault {
    /// The reason, for a message to the newcomer.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Unknown => "it was not issued by an admin of this network",
            Self::Expired => "it has expired",
            Self::Used => "it has been used",
            Self::Revoked => "the admin who issued it has been removed",
            Self::InviterDemoted => "the office that issued it is no longer an admin",
            Self::Member => "this office is already a member",
            Self::Removed => {
                "this office was removed from the network; join again with a new data directory, which has a new key"
            }
            Self::NotProved => "its key did not sign the request",
        }
    }
}
