//! Which keys belong to one office, across rotations and replacements.
//!
//! In a rotation, an office changes its own key. In a *replacement*, an admin admits the new key and removes the old one for
//! it. Either way, the new key's admission names the old key as its predecessor. The first key remains the office's
//! identity.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::ids::{EntryHash, OfficeId, OfficeIdentity};

use super::{Admission, Member, Roster};
use crate::log::graph::{Graph, Index};
use crate::statement::Replace;

impl Roster {
    /// Whether `new` is a direct successor of `old`.
    pub fn succeeds(&self, new: &OfficeId, old: &OfficeId) -> bool {
        self.admissions_of(new).any(|admission| admission.predecessor == Some(*old))
    }

    /// A key's office, identified by its first key. Only the admissions among these entries and their ancestors count.
    pub fn origin(&self, graph: &Graph, office: OfficeId, parents: &[Index]) -> OfficeIdentity {
        OfficeIdentity::from_first_key(self.first_key(office, |at| graph.is_ancestor(at, parents)))
    }

    /// Follows a key's predecessors, through the admissions whose entries `includes` selects.
    fn first_key(&self, office: OfficeId, includes: impl Fn(Index) -> bool) -> OfficeId {
        let mut found = office;
        // The bound ends a cycle of successions. A key that leads into one is its own office.
        for _ in 0..=self.members.len() + self.removed.len() {
            let included = |admission: &Admission| {
                let predecessor = admission.predecessor?;
                includes(admission.at).then_some(predecessor)
            };
            match self.admissions_of(&found).find_map(included) {
                Some(predecessor) => found = predecessor,
                None => return found,
            }
        }
        office
    }

    /// An office's current and former keys, by all known entries.
    pub fn keys(&self, office: &OfficeIdentity) -> BTreeSet<OfficeId> {
        self.with_successors(office.first_key())
    }

    /// A key, its successors, their successors, and so on.
    fn with_successors(&self, key: OfficeId) -> BTreeSet<OfficeId> {
        let mut keys = BTreeSet::from([key]);
        loop {
            let all = self.members.iter().chain(&self.removed);
            let successors = all.filter(|(key, member)| {
                !keys.contains(*key) && member.predecessors().any(|old| keys.contains(&old))
            });
            let new: Vec<OfficeId> = successors.map(|(key, _)| *key).collect();
            if new.is_empty() {
                return keys;
            }
            keys.extend(new);
        }
    }

    /// A key's office, by all known entries. An unknown key is its own office.
    pub fn identity(&self, key: &OfficeId) -> OfficeIdentity {
        OfficeIdentity::from_first_key(self.first_key(*key, |_| true))
    }

    /// The offices of the current members.
    pub fn identities(&self) -> Vec<OfficeIdentity> {
        self.members().keys().map(|key| self.identity(key)).collect()
    }

    /// Whether two keys belong to one office, by all known entries.
    pub fn is_same_office(&self, one: &OfficeId, other: &OfficeId) -> bool {
        one == other || self.identity(one) == self.identity(other)
    }

    /// All keys of the office that has or had this key.
    pub fn office_keys(&self, key: &OfficeId) -> BTreeSet<OfficeId> {
        self.keys(&self.identity(key))
    }

    /// The newest key of a key's office, preferring those that are not revoked.
    pub fn current_key(&self, key: &OfficeId) -> OfficeId {
        let keys = self.office_keys(key);
        let has_successor = |old: &OfficeId| keys.iter().any(|new| self.succeeds(new, old));
        // `false` sorts first: a member before a revoked key, and then one without a successor.
        let newest = keys.iter().min_by_key(|key| (self.member(key).is_none(), has_successor(key)));
        *newest.unwrap_or(key)
    }

    /// The effective key replacements, each with its new key.
    pub fn replacements(&self) -> &BTreeMap<Index, OfficeId> {
        &self.replacements
    }

    /// Whether this key or one of its successors is a member.
    pub fn has_member(&self, origin: &OfficeId) -> bool {
        self.with_successors(*origin).iter().any(|key| self.member(key).is_some())
    }

    /// The members that have a *place*, meaning connections and ring positions. All have one, except for surplus new
    /// keys: an office could create any number, in concurrent histories or in a chain of rotations.
    ///
    /// Among the successors of one key, the one with the lowest admission hash has a place. While a new key coexists
    /// with the old key that it has yet to remove, a third key has none.
    pub fn places(&self) -> BTreeSet<OfficeId> {
        let first_successors = self.first_successors();
        let gives_place = |key: &OfficeId, admission: &Admission| {
            // Only rotations are limited. Tickets and replacements need an admin.
            let Some(old) = &admission.predecessor else { return true };
            if self.replacements.contains_key(&admission.at) {
                return true;
            }
            let is_first = first_successors.get(old).is_some_and(|(_, first)| first == key);
            is_first && !self.coexists_with_predecessors(old)
        };

        let placed = self.members.iter().filter(|(key, member)| {
            member.admissions.values().any(|admission| gives_place(key, admission))
        });
        placed.map(|(key, _)| *key).collect()
    }

    /// For each key with successors, the one with the lowest admission hash, and that hash. A removed successor counts
    /// only if it has a successor itself.
    fn first_successors(&self) -> BTreeMap<OfficeId, (EntryHash, OfficeId)> {
        let all = || self.members.iter().chain(&self.removed);
        let succeeded = BTreeSet::from_iter(all().flat_map(|(_, member)| member.predecessors()));

        let mut first: BTreeMap<OfficeId, (EntryHash, OfficeId)> = BTreeMap::new();
        for (key, member) in all() {
            if !self.members.contains_key(key) && !succeeded.contains(key) {
                continue;
            }
            for (hash, admission) in &member.admissions {
                let Some(old) = admission.predecessor else { continue };
                let candidate = (*hash, *key);
                let lowest = first.entry(old).or_insert(candidate);
                *lowest = candidate.min(*lowest);
            }
        }
        first
    }

    /// Whether a member is a new key whose predecessors are all still members.
    fn coexists_with_predecessors(&self, key: &OfficeId) -> bool {
        let Some(member) = self.members.get(key) else { return false };
        let follows_member = |admission: &Admission| {
            admission.predecessor.is_some_and(|old| self.members.contains_key(&old))
        };
        member.admissions.values().all(follows_member)
    }

    /// The members, without the new keys that await their node's restart.
    pub fn members_in_use(&self) -> impl Iterator<Item = (&OfficeId, &Member)> {
        self.members.iter().filter(|(key, _)| self.old_keys(key).is_empty())
    }

    /// A key's direct predecessors that are still members.
    pub fn old_keys(&self, office: &OfficeId) -> BTreeSet<OfficeId> {
        let old = self.admissions_of(office).filter_map(|admission| admission.predecessor);
        old.filter(|old| self.members.contains_key(old)).collect()
    }

    /// The keys that a replacement revokes. `None` if it loses to a concurrent removal of the office, or to a concurrent
    /// replacement with another key, that has already been decided.
    pub(crate) fn revoked_by(
        &self,
        graph: &Graph,
        replace: &Replace,
        at: Index,
    ) -> Option<Vec<OfficeId>> {
        let keys = self.keys(&self.origin(graph, replace.office, &[at]));

        let has_lost = self.rivals(replace, &keys).any(|rival| !graph.is_ancestor(rival, &[at]));
        if has_lost || keys.contains(&graph.author(at)) {
            return None;
        }

        // Revoking a key again would accept the entries that its first revocation cut off.
        let kept = self.with_successors(replace.request.key);
        Some(keys.difference(&kept).copied().filter(|key| self.member(key).is_some()).collect())
    }

    /// The effective entries that a replacement must descend from: other offices' removals of its office's `keys`, and
    /// replacements of that office with another new key.
    fn rivals(&self, replace: &Replace, keys: &BTreeSet<OfficeId>) -> impl Iterator<Item = Index> {
        let removed_keys = keys.iter().filter_map(|key| self.removed.get(key));
        let removals = removed_keys
            .flat_map(|member| member.removals.values())
            .filter(|removal| {
                !keys.contains(&removal.by) && !self.replacements.contains_key(&removal.at)
            })
            .map(|removal| removal.at);
        let replacements = self
            .replacements
            .iter()
            .filter(|(_, key)| keys.contains(*key) && **key != replace.request.key)
            .map(|(rival, _)| *rival);
        removals.chain(replacements)
    }

    /// Whether these entries or their ancestors admit a successor of a key, and do not remove that successor.
    pub fn has_successor(&self, graph: &Graph, office: &OfficeId, parents: &[Index]) -> bool {
        let admits_successor = |admission: &Admission| {
            admission.predecessor == Some(*office) && graph.is_ancestor(admission.at, parents)
        };
        self.members.iter().chain(&self.removed).any(|(key, member)| {
            member.admissions.values().any(admits_successor)
                && !self.is_removed_under(graph, key, parents)
        })
    }
}

impl Member {
    /// The keys that this one directly succeeds.
    fn predecessors(&self) -> impl Iterator<Item = OfficeId> {
        self.admissions.values().filter_map(|admission| admission.predecessor)
    }
}
