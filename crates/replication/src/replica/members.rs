//! Queries about this office and the other members.
//!
//! An [`OfficeId`] is a public key, and an office can have several in turn: it rotates its key, or an admin replaces it. An
//! [`OfficeIdentity`] (`origin` in the code) names the office by its first key. The roster has all keys that were ever
//! admitted, with their names and roles.

use fasti_base::ids::{OfficeId, OfficeIdentity};

use super::Replica;
use crate::log::graph::Index;
use crate::membership::Membership;
use crate::membership::roster::{Member, Roster};
use crate::statement::Role;

/// The prefix of the `Meta` rows that name the keys with which a database was used before.
pub const EARLIER_KEYS: &[u8] = b"earlier key ";

impl Replica {
    /// The roster with the statements that produced it.
    pub fn membership(&self) -> &Membership {
        &self.membership
    }

    /// The members and tickets, by all stored entries.
    pub fn roster(&self) -> &Roster {
        &self.membership.roster
    }

    /// Whether members or tickets changed since the last call.
    pub fn take_roster_changed(&mut self) -> bool {
        self.membership.take_changed()
    }

    /// This office's current key.
    pub fn office(&self) -> OfficeId {
        self.writer.office()
    }

    /// This office's current key, or an earlier one while the log lacks the current key's admission. Otherwise a node that
    /// awaits a key replacement would leave every audience, and cancel those policies in its systems.
    pub fn admitted_key(&self) -> OfficeId {
        let mut keys = std::iter::once(self.office()).chain(self.earlier_keys.iter().copied());
        keys.find(|key| self.roster().is_admitted(key)).unwrap_or(self.office())
    }

    /// Whether this office has or had a key.
    pub fn is_own_key(&self, key: &OfficeId) -> bool {
        self.roster().is_same_office(key, &self.admitted_key())
    }

    /// Whether a key comes from a rotation, and its node has not restarted with it yet. Until then, the old key speaks for the office.
    pub fn is_unused_key(&self, key: &OfficeId) -> bool {
        *key != self.office()
            && !self.roster().old_keys(key).is_empty()
            && self.graph().last_of(*key).next().is_none()
    }

    /// This office, whatever its key.
    pub fn origin(&self) -> OfficeIdentity {
        let tips: Vec<_> = self.graph.tips().collect();
        self.roster().origin(&self.graph, self.admitted_key(), &tips)
    }

    /// The office that wrote an entry.
    pub fn origin_of(&self, at: Index) -> OfficeIdentity {
        self.roster().origin(&self.graph, self.graph.author(at), &[at])
    }

    /// Whether this node's key is a current member.
    pub fn is_member(&self) -> bool {
        self.roster().member(&self.office()).is_some()
    }

    /// Whether this node still depends on its first peers: it lacks its own admission, or is rebuilding the log and
    /// may lack theirs.
    pub fn is_newcomer(&self) -> bool {
        let was_removed = self.roster().removed().contains_key(&self.office());
        let is_incomplete = self.is_rebuilding || !self.is_member();
        is_incomplete && !was_removed
    }

    /// Whether the node was recovered from its key, and is still fetching the log.
    pub fn is_rebuilding(&self) -> bool {
        self.is_rebuilding
    }

    /// Sets [`Self::is_rebuilding`]. A change counts as a roster change.
    pub fn set_rebuilding(&mut self, is_rebuilding: bool) {
        if std::mem::replace(&mut self.is_rebuilding, is_rebuilding) != is_rebuilding {
            self.membership.mark_changed();
        }
    }

    /// Whether this node's key currently has a role.
    pub fn has_role(&self, role: Role) -> bool {
        self.roster().member(&self.office()).is_some_and(|member| member.roles.contains(&role))
    }

    /// Whether this office is a member other than an auditor.
    pub fn may_write(&self) -> bool {
        self.roster().member(&self.office()).is_some_and(|member| member.roles != [Role::Auditor])
    }

    /// Today's name of the office that has or had a key.
    pub fn current_name(&self, key: &OfficeId) -> String {
        match self.roster().member(key) {
            Some(member) => member.name.clone(),
            None => self.name_of(&self.roster().current_key(key)),
        }
    }

    /// The name that an office had last with this key. Empty for an unknown key.
    pub fn name_of(&self, office: &OfficeId) -> String {
        self.named(office).map(|member| member.name.clone()).unwrap_or_default()
    }

    /// The name in the calendar addresses of an office's users. Events store those, so renaming does not change it.
    pub fn address_name_of(&self, office: &OfficeId) -> String {
        self.named(office).map(|member| member.original_name().into()).unwrap_or_default()
    }

    fn named(&self, key: &OfficeId) -> Option<&Member> {
        let key = if *key == self.office() { self.admitted_key() } else { *key };
        self.roster().known(&key)
    }

    /// An office's name and the start of its key, because names need not be unique.
    pub fn label(&self, office: &OfficeId) -> String {
        match self.roster().known(office) {
            Some(member) => format!("{} ({office:?})", member.name),
            None => office.to_string(),
        }
    }
}
