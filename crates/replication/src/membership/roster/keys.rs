//! Which keys belong to one office, across rotations and replacements.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::ids::{EntryHash, OfficeId, OfficeIdentity};

use super::{Admission, Member, Roster};
use crate::log::graph::{Graph, Index};
use crate::statement::Replace;

impl Roster {
    /// Whether `new` is a direct successor of `old`.
    pub fn succeeds(&self, new: &OfficeId, old: &OfficeId) -> bool {
        let admissions = self.known(new).into_iter().flat_map(|it| it.admissions.values());
        admissions.into_iter().any(|it| it.predecessor == Some(*old))
    }

    /// A key's office, identified by its first key. Only the admissions among these entries and their ancestors count.
    pub fn origin(&self, graph: &Graph, office: OfficeId, parents: &[Index]) -> OfficeIdentity {
        OfficeIdentity::from_first_key(self.first_key(office, |at| graph.is_ancestor(at, parents)))
    }

    fn first_key(&self, office: OfficeId, includes: impl Fn(Index) -> bool) -> OfficeId {
        let mut found = office;
        // The bound ends a cycle of successions. A key that leads into one is its own office.
        for _ in 0..=self.members.len() + self.removed.len() {
            let admissions = self.known(&found).into_iter().flat_map(|it| it.admissions.values());
            let succeeds = |it: &Admission| it.predecessor.filter(|_| includes(it.at));
            match admissions.into_iter().find_map(succeeds) {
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

    fn with_successors(&self, key: OfficeId) -> BTreeSet<OfficeId> {
        let mut keys = BTreeSet::from([key]);
        loop {
            let all = self.members.iter().chain(&self.removed);
            let succeeds = |it: &Member| {
                let mut admissions = it.admissions.values();
                admissions.any(|it| it.predecessor.is_some_and(|old| keys.contains(&old)))
            };
            let new: Vec<OfficeId> = all
                .filter(|(office, it)| !keys.contains(*office) && succeeds(it))
                .map(|it| *it.0)
                .collect();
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
        let all = || self.members.iter().chain(&self.removed);
        let succeeded = |it: &Admission| it.predecessor;
        let old_keys: BTreeSet<OfficeId> =
            all().flat_map(|(_, it)| it.admissions.values().filter_map(succeeded)).collect();
        let mut first: BTreeMap<OfficeId, (EntryHash, OfficeId)> = BTreeMap::new();
        for (office, member) in all() {
            if self.members.contains_key(office) || old_keys.contains(office) {
                for (hash, admission) in &member.admissions {
                    if let Some(old) = admission.predecessor {
                        let this = (*hash, *office);
                        first.entry(old).and_modify(|it| *it = this.min(*it)).or_insert(this);
                    }
                }
            }
        }
        let is_member = |office: &OfficeId| self.members.contains_key(office);
        let is_concurrent = |old: &OfficeId| {
            let mut admissions =
                self.members.get(old).into_iter().flat_map(|it| it.admissions.values());
            is_member(old) && admissions.all(|it| it.predecessor.as_ref().is_some_and(is_member))
        };
        let has_place = |office: &OfficeId, it: &Admission| match &it.predecessor {
            None => true,
            Some(_) if self.replacements.contains_key(&it.at) => true,
            Some(old) => first.get(old).is_some_and(|it| it.1 == *office) && !is_concurrent(old),
        };
        self.members
            .iter()
            .filter(|(office, member)| member.admissions.values().any(|it| has_place(office, it)))
            .map(|(office, _)| *office)
            .collect()
    }

    /// The members, without the new keys that await their node's restart.
    pub fn members_in_use(&self) -> impl Iterator<Item = (&OfficeId, &Member)> {
        self.members.iter().filter(|(key, _)| self.old_keys(key).is_empty())
    }

    /// A key's direct predecessors that are still members.
    pub fn old_keys(&self, office: &OfficeId) -> BTreeSet<OfficeId> {
        let admissions = self.known(office).into_iter().flat_map(|it| it.admissions.values());
        let old = admissions.filter_map(|it| it.predecessor);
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
        let is_other = |key: &OfficeId| *key != replace.request.key;
        let removals = (keys.iter().filter_map(|key| self.removed.get(key)))
            .flat_map(|member| member.removals.values())
            .filter(|removal| {
                !keys.contains(&removal.by) && !self.replacements.contains_key(&removal.at)
            })
            .map(|removal| removal.at);
        let replacements = (self.replacements.iter())
            .filter(|(_, key)| keys.contains(*key) && is_other(key))
            .map(|(rival, _)| *rival);
        let has_lost = removals.chain(replacements).any(|rival| !graph.is_ancestor(rival, &[at]));
        if has_lost || keys.contains(&graph.author(at)) {
            return None;
        }
        // Revoking a key again would accept the entries that its first revocation cut off.
        let kept = self.with_successors(replace.request.key);
        Some(keys.difference(&kept).copied().filter(|key| self.member(key).is_some()).collect())
    }

    /// Whether these entries or their ancestors admit a successor of a key, and do not remove that successor.
    pub fn has_successor(&self, graph: &Graph, office: &OfficeId, parents: &[Index]) -> bool {
        self.members.iter().chain(&self.removed).any(|(id, other)| {
            let mut admissions = other.admissions.values();
            admissions
                .any(|it| it.predecessor == Some(*office) && graph.is_ancestor(it.at, parents))
                && !self.is_removed_under(graph, id, parents)
        })
    }
}
