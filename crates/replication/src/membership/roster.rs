//! The keys that are or were members, with their names and roles. It is a fold over the membership statements, each validated
//! against its ancestors. `removal` decides which removals are effective.
//!
//! An admin invites an office with a ticket, and any writing member admits the office that presents it. A removal cuts off
//! the removed key's entries that it does not descend from. *Seniority* decides between admins that remove each other.
//!
//! Roles depend on the point of view. A method with `_under` considers only the given parents and their ancestors, which all
//! nodes agree on. The other queries use every stored entry, unless they take an entry or a [`Proposal`].

mod fold;
mod keys;
pub mod tickets;
mod validation;

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::ids::{EntryHash, NetworkId, OfficeId, TicketId};
use fasti_base::mutation::{Mutation, is};

use crate::log::block::merge_clock;
use crate::log::entry::Verifier;
use crate::log::graph::{Clock, Graph, Index};
use crate::membership::roles::{Rank, Roles, Viewpoint};
use crate::statement::{Amend, Invite, Role, Statement, WRITERS};

/// A current or former member's key.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Member {
    /// The office's current name.
    pub name: String,
    /// The current roles, sorted.
    pub roles: Vec<Role>,
    /// The entries that admitted it, by hash. There are several if sponsors admitted it concurrently.
    admissions: BTreeMap<EntryHash, Admission>,
    /// New names, by their entries' depth and hash. The last one applies.
    renames: BTreeMap<(u32, EntryHash), (Index, String)>,
    /// The entries that removed it.
    pub removals: BTreeMap<EntryHash, Removal>,
    /// Whether another office was admitted concurrently with the same ticket.
    pub shared_ticket: bool,
}

/// An entry that made a key a member: the founding, the use of a ticket, a key rotation or a key replacement.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Admission {
    at: Index,
    name: String,
    roles: Vec<Role>,
    /// The key that it succeeds.
    predecessor: Option<OfficeId>,
}

/// An effective removal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Removal {
    /// The removing entry.
    pub at: Index,
    /// That entry's author.
    pub by: OfficeId,
    /// That entry's time, in Unix milliseconds.
    pub time: i64,
}

impl Member {
    /// The name under which it was admitted. Its users' calendar addresses keep this name.
    pub(crate) fn original_name(&self) -> &str {
        self.admissions.values().next().map_or("", |first| &first.name)
    }

    /// Its name according to an entry and that entry's ancestors. No later entry changes it.
    pub fn name_at(&self, graph: &Graph, at: Index) -> &str {
        let is_known = |entry: Index| graph.is_ancestor(entry, &[at]);
        if let Some((_, name)) = self.renames.values().rfind(|(rename, _)| is_known(*rename)) {
            return name;
        }

        let admission = self.admissions.values().find(|admission| is_known(admission.at));
        admission.map_or("", |admission| &admission.name)
    }

    /// Its earliest removal, by the authors' clocks.
    pub fn removal(&self) -> Option<&Removal> {
        self.removals.values().min_by_key(|removal| (removal.time, removal.by))
    }

    /// The entries that admitted it.
    pub fn admissions(&self) -> impl Iterator<Item = Index> {
        self.admissions.values().map(|admission| admission.at)
    }
}

/// The log's entries about one ticket.
#[derive(Clone, Debug, Default)]
struct TicketState {
    /// The invitations for this ticket, by entry hash.
    invites: BTreeMap<EntryHash, Invitation>,
    /// The offices that it admitted. There are several if sponsors used it concurrently.
    used_by: BTreeSet<OfficeId>,
    /// The entries of those admissions.
    used_at: Vec<Index>,
}

/// An invitation, with its entry and its author.
#[derive(Clone, Debug)]
struct Invitation {
    at: Index,
    by: OfficeId,
    /// The seniority of the office that it admits.
    rank: Rank,
    invite: Invite,
}

/// The members, former members and tickets of a network.
#[derive(Clone, Debug, Default)]
pub struct Roster {
    members: BTreeMap<OfficeId, Member>,
    removed: BTreeMap<OfficeId, Member>,
    /// For each removed key, the entries that stay accepted: its removals' vector clock.
    cuts: BTreeMap<OfficeId, Clock>,
    /// Each key's promotions and demotions, from which its roles in any entry follow.
    roles: BTreeMap<OfficeId, Roles>,
    tickets: BTreeMap<TicketId, TicketState>,
    /// Every key that a stored entry would admit, valid or not. Entries by other keys are refused, so that strangers
    /// cannot fill the disk.
    named: BTreeSet<OfficeId>,
    /// The effective key replacements, and the new key of each.
    replacements: BTreeMap<Index, OfficeId>,
    /// A removal was rejected because no admin would have remained. A later admission can reverse that.
    pub(super) has_kept_last_admin: bool,
}

impl Roster {
    /// The current members, by key.
    pub fn members(&self) -> &BTreeMap<OfficeId, Member> {
        &self.members
    }

    /// A current member.
    pub fn member(&self, office: &OfficeId) -> Option<&Member> {
        self.members.get(office)
    }

    /// The former members, by key.
    pub fn removed(&self) -> &BTreeMap<OfficeId, Member> {
        &self.removed
    }

    /// A current or former member.
    pub fn known(&self, office: &OfficeId) -> Option<&Member> {
        self.members.get(office).or_else(|| self.removed.get(office))
    }

    /// Whether a stored entry, valid or not, would admit this key.
    pub fn is_named(&self, office: &OfficeId) -> bool {
        self.named.contains(office)
    }

    /// Records an effective removal of a key, with the removal's vector clock.
    pub(crate) fn cut(&mut self, office: OfficeId, known: &Clock) {
        merge_clock(self.cuts.entry(office).or_default(), known);
    }

    /// Whether a stored entry's author was removed, and the entry is an ancestor of none of those removals.
    pub fn is_cut(&self, graph: &Graph, author: &OfficeId, at: Index) -> bool {
        !is(Mutation::KeepRemoved)
            && self.cuts.get(author).is_some_and(|known| !graph.is_in(at, known))
    }

    /// Applies an effective demotion, before any statement is folded.
    pub(crate) fn demote(&mut self, amend: &Amend, at: Index) {
        self.roles.entry(amend.office).or_default().revoke(at, &amend.revoke);
    }

    pub(crate) fn was_demoted(&self, office: &OfficeId) -> bool {
        self.roles.get(office).is_some_and(Roles::was_demoted)
    }

    /// Whether a key was ever granted the admin role.
    pub fn was_admin(&self, key: &OfficeId) -> bool {
        self.roles.get(key).is_some_and(|roles| roles.best_admin_rank().is_some())
    }

    pub(crate) fn has_admin(&self) -> bool {
        self.members.values().any(|member| member.roles.contains(&Role::Admin))
    }

    /// Whether an office's entries have the same verdicts in both rosters. `newest` is the entry that just arrived.
    pub(crate) fn gives_same_verdicts(
        &self,
        other: &Self,
        office: &OfficeId,
        newest: Index,
    ) -> bool {
        let admissions =
            |roster: &Self| roster.known(office).map(|member| member.admissions.clone());
        let has_same_roles = match (self.roles.get(office), other.roles.get(office)) {
            (Some(ours), Some(theirs)) => ours.is_equivalent(theirs, newest),
            (ours, theirs) => ours.is_none() && theirs.is_none(),
        };
        self.cuts.get(office) == other.cuts.get(office)
            && admissions(self) == admissions(other)
            && has_same_roles
    }

    /// The keys of all current and former members.
    pub fn offices(&self) -> impl Iterator<Item = &OfficeId> {
        self.members.keys().chain(self.removed.keys())
    }

    /// Whether a key has a valid admission, even if it was removed later.
    pub fn is_admitted(&self, key: &OfficeId) -> bool {
        self.known(key).is_some_and(|member| !member.admissions.is_empty())
    }

    /// The admissions of a current or former member's key.
    fn admissions_of(&self, key: &OfficeId) -> impl Iterator<Item = &Admission> + use<'_> {
        self.known(key).into_iter().flat_map(|member| member.admissions.values())
    }

    /// An office's seniority, if it has one of these roles.
    fn rank_of(&self, office: &OfficeId, view: Viewpoint<'_>, roles: &[Role]) -> Option<Rank> {
        self.roles.get(office)?.rank(view, roles)
    }

    /// The author's seniority, if it has one of these roles in this entry.
    fn rank_as(&self, graph: &Graph, proposal: &Proposal<'_>, roles: &[Role]) -> Option<Rank> {
        self.rank_of(&proposal.author, proposal.viewpoint(graph), roles)
    }

    fn roles_of(&self, office: &OfficeId, view: Viewpoint<'_>) -> Vec<Role> {
        self.roles.get(office).map(|roles| roles.at(view)).unwrap_or_default()
    }

    /// Whether the author is an admin in this entry.
    pub(crate) fn is_admin(&self, graph: &Graph, proposal: &Proposal<'_>) -> bool {
        self.rank_as(graph, proposal, &[Role::Admin]).is_some()
    }

    /// Whether a stored entry's author had this role in that entry.
    pub fn had_role(&self, graph: &Graph, at: Index, role: Role) -> bool {
        let node = graph.node(at);
        let view = Viewpoint { graph, parents: &node.parents, entry: Some(&node.hash) };
        self.rank_of(&graph.author(at), view, &[role]).is_some()
    }

    /// The seniority of the author of a removal or a demotion.
    pub(crate) fn rank(&self, graph: &Graph, proposal: &Proposal<'_>) -> Option<Rank> {
        self.rank_as(graph, proposal, &[Role::Admin])
            .or_else(|| self.rank_as(graph, proposal, &WRITERS))
    }

    /// Whether the author is an approver in this entry.
    pub fn is_approver(&self, graph: &Graph, proposal: &Proposal<'_>) -> bool {
        self.rank_as(graph, proposal, &[Role::Approver]).is_some()
    }

    /// Records the keys that statements would admit, even if those are rejected.
    pub(crate) fn note_named(&mut self, offices: impl IntoIterator<Item = OfficeId>) {
        self.named.extend(offices);
    }

    /// The removed admins that could overturn their removal, because each remover is junior to them. Each comes with
    /// the time of its latest removal, by the remover's clock.
    pub(crate) fn contenders(&self) -> impl Iterator<Item = (&OfficeId, i64)> {
        let seniority = |office: &OfficeId| self.roles.get(office)?.best_admin_rank();
        self.removed.iter().filter_map(move |(office, member)| {
            let own = seniority(office)?;
            // A lower rank is more senior.
            let is_by_senior =
                |removal: &Removal| seniority(&removal.by).is_some_and(|by| by <= own);
            let is_final = member.removals.values().any(is_by_senior);
            let last = member.removals.values().map(|removal| removal.time).max()?;
            (!is_final).then_some((office, last))
        })
    }

    /// Every key that a stored entry would admit.
    pub(crate) fn named(&self) -> impl Iterator<Item = OfficeId> {
        self.named.iter().copied()
    }

    /// Whether this entry is an effective removal, key replacement or demotion.
    pub fn is_effective(&self, at: Index) -> bool {
        let mut removals = self.removed.values().flat_map(|member| member.removals.values());
        removals.any(|removal| removal.at == at)
            || self.replacements.contains_key(&at)
            || self.roles.values().any(|roles| roles.has_demotion(at))
    }

    /// Whether these entries or their ancestors admit a key.
    fn is_admitted_under(&self, graph: &Graph, office: &OfficeId, parents: &[Index]) -> bool {
        let mut admissions = self.known(office).into_iter().flat_map(Member::admissions);
        admissions.any(|at| graph.is_ancestor(at, parents))
    }

    /// Whether these entries or their ancestors include an effective removal of a key.
    pub fn is_removed_under(&self, graph: &Graph, office: &OfficeId, parents: &[Index]) -> bool {
        let removed = self.removed.get(office);
        let mut removals = removed.into_iter().flat_map(|member| member.removals.values());
        removals.any(|removal| graph.is_ancestor(removal.at, parents))
    }
}

impl TicketState {
    /// An invitation among these entries and their ancestors.
    fn invitation_among_ancestors(&self, graph: &Graph, parents: &[Index]) -> Option<&Invitation> {
        self.invites.values().find(|invitation| graph.is_ancestor(invitation.at, parents))
    }
}

/// A statement to validate, with its author and its position in the graph. It is unrelated to proposing a policy.
pub struct Proposal<'a> {
    /// The key that wrote the entry.
    pub author: OfficeId,
    pub(crate) hash: EntryHash,
    /// The entry's parents, including its predecessor in its log.
    pub parents: &'a [Index],
    pub(crate) time: i64,
    /// The decoded body.
    pub statement: &'a Statement,
}

impl Proposal<'_> {
    fn viewpoint<'a>(&'a self, graph: &'a Graph) -> Viewpoint<'a> {
        Viewpoint { graph, parents: self.parents, entry: Some(&self.hash) }
    }
}

/// The inputs to validation other than the roster.
pub struct Context<'a> {
    /// The causal graph.
    pub graph: &'a Graph,
    /// The network's ID, which proofs are bound to.
    pub network: &'a NetworkId,
    /// Checks the signatures in proofs.
    pub verifier: &'a dyn Verifier,
}
