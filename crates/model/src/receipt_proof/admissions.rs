//! Finds the keys that a proof shows to be admitted, trusting only the network's ID.
//!
//! That ID identifies the founder's key. An admin's invitation admits the key that proves that it has the invitation's ticket. An
//! office can rotate to a new key itself, and an admin can replace an office's lost or stolen key.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::ids::{NetworkId, OfficeId, TicketId};
use fasti_replication::log::entry::Ed25519;
use fasti_replication::statement::{Admit, Replace, Role, Statement};

use super::Signed;

/// The keys that the proof shows to be admitted.
pub(super) type Members = BTreeMap<OfficeId, Member>;

pub(super) struct Member {
    pub(super) name: String,
    pub(super) is_admin: bool,
    pub(super) is_removed: bool,
}

/// A key that was found to be admitted, and whose own statements have yet to be followed.
#[derive(Clone, Copy)]
struct Admitted<'a> {
    key: OfficeId,
    name: &'a String,
    is_admin: bool,
}

/// A search from the founder along invitations, promotions, key rotations and replacements.
///
/// A proof has no order of entries, so a promotion or a replacement can be found before the key that it names. Both are
/// remembered until that key is reached.
#[derive(Default)]
pub(super) struct Admissions<'a> {
    queue: Vec<Admitted<'a>>,
    members: Members,
    /// The name under which each key was last reached.
    names: BTreeMap<OfficeId, &'a String>,
    /// The proved admissions whose invitation has not been reached, by ticket.
    by_ticket: BTreeMap<TicketId, Vec<&'a Admit>>,
    /// The keys that an admin made admins.
    promoted: BTreeSet<OfficeId>,
    /// The new keys that admins gave in place of each old one.
    replaced: BTreeMap<OfficeId, Vec<OfficeId>>,
    removed: Vec<OfficeId>,
}

impl<'a> Admissions<'a> {
    pub(super) fn follow(network: NetworkId, signed: &'a [Signed]) -> Members {
        let mut search = Self::default();
        let mut by_author: BTreeMap<OfficeId, Vec<&Statement>> = BTreeMap::new();
        for Signed { by, statement } in signed {
            match statement {
                // The network's ID is the hash of its founding entry.
                Statement::Found(found) if by.entry.0 == network.0 => {
                    search.queue.push(Admitted {
                        key: by.office,
                        name: &found.name,
                        is_admin: true,
                    });
                }
                Statement::Admit(admit) if admit.is_proved(&network, &Ed25519) => {
                    search.by_ticket.entry(admit.ticket).or_default().push(admit);
                }
                _ => by_author.entry(by.office).or_default().push(statement),
            }
        }

        while let Some(mut admitted) = search.queue.pop() {
            admitted.is_admin |= search.promoted.contains(&admitted.key);
            if search.add_member(admitted) {
                for statement in by_author.get(&admitted.key).into_iter().flatten() {
                    search.follow_statement(&network, admitted, statement);
                }
            }
        }

        for key in search.removed {
            search.members.entry(key).and_modify(|member| member.is_removed = true);
        }
        search.members
    }

    /// Returns whether the key's statements must be followed: it is new, or was not known as an admin before.
    fn add_member(&mut self, admitted: Admitted<'a>) -> bool {
        let Admitted { key, name, is_admin } = admitted;
        self.names.insert(key, name);
        if self.members.get(&key).is_some_and(|known| known.is_admin || !is_admin) {
            return false;
        }

        self.members.insert(key, Member { name: name.clone(), is_admin, is_removed: false });
        let replacements = self.replaced.get(&key).into_iter().flatten();
        self.queue.extend(replacements.map(|new| Admitted { key: *new, ..admitted }));
        true
    }

    /// Queues the keys that a member's statement admits or promotes.
    fn follow_statement(
        &mut self,
        network: &NetworkId,
        author: Admitted<'a>,
        statement: &'a Statement,
    ) {
        match statement {
            Statement::Succeed(new) if new.is_proved(network, &author.key, &Ed25519) => {
                self.queue.push(Admitted { key: new.office, ..author });
            }
            // All other statements need an admin.
            _ if !author.is_admin => {}
            Statement::Invite(invite) => {
                let is_admin = invite.roles.contains(&Role::Admin);
                for admit in self.by_ticket.remove(&invite.ticket).into_iter().flatten() {
                    self.queue.push(Admitted { key: admit.office, name: &invite.name, is_admin });
                }
            }
            Statement::Amend(amend) if amend.grant.contains(&Role::Admin) => {
                self.promoted.insert(amend.office);
                if let Some(name) = self.names.get(&amend.office) {
                    self.queue.push(Admitted { key: amend.office, name, is_admin: true });
                }
            }
            Statement::Replace(Replace { office, request }) if request.is_proved(&Ed25519) => {
                self.removed.extend([*office, request.previous]);
                self.replaced.entry(*office).or_default().push(request.key);
                if let Some((name, old)) = self.names.get(office).zip(self.members.get(office)) {
                    self.queue.push(Admitted { key: request.key, name, is_admin: old.is_admin });
                }
            }
            Statement::Remove(remove) => self.removed.push(remove.office),
            _ => {}
        }
    }
}
