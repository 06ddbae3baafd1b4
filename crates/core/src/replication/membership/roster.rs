//! Who belongs to the network: a fold over the statements, each judged by what is below it. Which removals
//! count doesn't follow from that alone: it is `removal`'s.

use std::collections::{BTreeMap, BTreeSet};

use crate::base::ids::{EntryHash, NetworkId, OfficeId, TicketId, is_name};
use crate::base::mutation::{Mutation, is};
use crate::replication::log::entry::Verifier;
use crate::replication::log::graph::{Clock, Graph, Index};
use crate::replication::log::row::Rejection;
use crate::replication::membership::roles::{Grant, Rank, Roles, Viewpoint};
use crate::replication::statement::{
    Admit, Amend, Found, Invite, Remove, Replace, Role, Statement, Succeed, WRITERS,
};

/// Who is or was a member.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Member {
    pub(crate) name: String,
    pub(crate) roles: Vec<Role>,
    /// The entries that admitted it, by hash, with what each gives: more than one if two sponsors did so
    /// without knowing of each other.
    admissions: BTreeMap<EntryHash, Admission>,
    /// New names, by their entries' depth and hash. The last one applies.
    renames: BTreeMap<(u32, EntryHash), (Index, String)>,
    /// The entries that removed it.
    pub(crate) removals: BTreeMap<EntryHash, Removal>,
    pub(crate) shared_ticket: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct Admission {
    at: Index,
    name: String,
    roles: Vec<Role>,
    /// Whose key it succeeds.
    predecessor: Option<OfficeId>,
}

/// A removal that counts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Removal {
    pub(crate) at: Index,
    pub(crate) by: OfficeId,
    pub(crate) time: i64,
}

impl Member {
    /// The name under which it was admitted. Its users' calendar addresses keep this name.
    pub(crate) fn original_name(&self) -> &str {
        self.admissions.values().next().map_or("", |first| &first.name)
    }

    /// The first of the entries that removed it, as their authors' clocks have it.
    pub(crate) fn removal(&self) -> Option<&Removal> {
        self.removals.values().min_by_key(|it| (it.time, it.by))
    }

    /// Where it was admitted.
    pub(crate) fn admissions(&self) -> impl Iterator<Item = Index> {
        self.admissions.values().map(|admission| admission.at)
    }
}

#[derive(Clone, Debug, Default)]
struct TicketState {
    /// The entries that promised it, by hash.
    invites: BTreeMap<EntryHash, Promise>,
    used_by: BTreeSet<OfficeId>,
    used_at: Vec<Index>,
}

#[derive(Clone, Debug)]
struct Promise {
    at: Index,
    by: OfficeId,
    /// Of who is admitted by it.
    rank: Rank,
    invite: Invite,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Roster {
    members: BTreeMap<OfficeId, Member>,
    removed: BTreeMap<OfficeId, Member>,
    /// What of those who were removed counts: what those knew who removed them.
    cuts: BTreeMap<OfficeId, Clock>,
    roles: BTreeMap<OfficeId, Roles>,
    tickets: BTreeMap<TicketId, TicketState>,
    /// Everyone whom an entry that is held would admit, rightly or not. Entries of others are not taken
    /// from anybody, so that strangers can't fill our disk.
    named: BTreeSet<OfficeId>,
    /// The effective key replacements, and the new key of each.
    replacements: BTreeMap<Index, OfficeId>,
    /// A removal was rejected because no admin would have remained. A later admission can reverse that.
    pub(super) has_kept_last_admin: bool,
}

impl Roster {
    pub(crate) fn members(&self) -> &BTreeMap<OfficeId, Member> {
        &self.members
    }

    pub(crate) fn member(&self, office: &OfficeId) -> Option<&Member> {
        self.members.get(office)
    }

    /// Those who were members and are no more.
    pub(crate) fn removed(&self) -> &BTreeMap<OfficeId, Member> {
        &self.removed
    }

    /// Who is a member, or was.
    pub(crate) fn known(&self, office: &OfficeId) -> Option<&Member> {
        self.members.get(office).or_else(|| self.removed.get(office))
    }

    pub(crate) fn is_named(&self, office: &OfficeId) -> bool {
        self.named.contains(office)
    }

    /// An office is removed by somebody who knew this.
    pub(crate) fn cut(&mut self, office: OfficeId, known: &Clock) {
        let cut = self.cuts.entry(office).or_default();
        for (branch, count) in known {
            let known = cut.entry(*branch).or_default();
            *known = (*count).max(*known);
        }
    }

    /// Whether an entry that is held counts for nothing, as its author was removed by some who didn't know it.
    pub(crate) fn is_cut(&self, graph: &Graph, author: &OfficeId, at: Index) -> bool {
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

    pub(crate) fn has_admin(&self) -> bool {
        self.members.values().any(|member| member.roles.contains(&Role::Admin))
    }

    /// Whether an office's entries have the same verdicts in both rosters. `newest` is the entry that just arrived.
    pub(crate) fn is_same_of(&self, other: &Self, office: &OfficeId, newest: Index) -> bool {
        let admissions = |roster: &Self| roster.known(office).map(|it| it.admissions.clone());
        let has_same_roles = match (self.roles.get(office), other.roles.get(office)) {
            (Some(ours), Some(theirs)) => ours.is_equivalent(theirs, newest),
            (ours, theirs) => ours.is_none() && theirs.is_none(),
        };
        self.cuts.get(office) == other.cuts.get(office)
            && admissions(self) == admissions(other)
            && has_same_roles
    }

    /// All who are or were members.
    pub(crate) fn offices(&self) -> impl Iterator<Item = &OfficeId> {
        self.members.keys().chain(self.removed.keys())
    }

    /// Whether an office goes on under a new key that this is.
    pub(crate) fn succeeds(&self, new: &OfficeId, old: &OfficeId) -> bool {
        let admissions = self.known(new).into_iter().flat_map(|it| it.admissions.values());
        admissions.into_iter().any(|it| it.predecessor == Some(*old))
    }

    /// The office as others knew it first, whatever key it writes under: the one that this key succeeds, by an
    /// admission under these, and so on.
    pub(crate) fn origin(&self, graph: &Graph, office: OfficeId, parents: &[Index]) -> OfficeId {
        self.first_key(office, |at| graph.is_ancestor(at, parents))
    }

    fn first_key(&self, office: OfficeId, includes: impl Fn(Index) -> bool) -> OfficeId {
        let mut found = office;
        // One that succeeds itself, over others, is nobody's.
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

    /// The keys that an office has or had, by all that is known.
    pub(crate) fn keys(&self, origin: &OfficeId) -> BTreeSet<OfficeId> {
        let mut keys = BTreeSet::from([*origin]);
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

    /// The first key of a key's office, by all known entries. An unknown key is its own office.
    pub(crate) fn identity(&self, key: &OfficeId) -> OfficeId {
        self.first_key(*key, |_| true)
    }

    pub(crate) fn is_same_office(&self, one: &OfficeId, other: &OfficeId) -> bool {
        one == other || self.identity(one) == self.identity(other)
    }

    /// All keys of the office that has or had this key.
    pub(crate) fn office_keys(&self, key: &OfficeId) -> BTreeSet<OfficeId> {
        self.keys(&self.identity(key))
    }

    /// The newest key of a key's office, preferring those that are not revoked.
    pub(crate) fn current_key(&self, key: &OfficeId) -> OfficeId {
        let keys = self.office_keys(key);
        let has_successor = |old: &OfficeId| keys.iter().any(|new| self.succeeds(new, old));
        let newest = keys.iter().min_by_key(|key| (self.member(key).is_none(), has_successor(key)));
        *newest.unwrap_or(key)
    }

    pub(crate) fn is_admitted(&self, key: &OfficeId) -> bool {
        self.known(key).is_some_and(|member| !member.admissions.is_empty())
    }

    pub(crate) fn replacements(&self) -> &BTreeMap<Index, OfficeId> {
        &self.replacements
    }

    /// Whether an office is a member, under whatever key.
    pub(crate) fn has_member(&self, origin: &OfficeId) -> bool {
        self.keys(origin).iter().any(|key| self.member(key).is_some())
    }

    /// The members that have a place in the network, where others connect with them. All do, but for new keys
    /// of one office: it could have any number, from histories that it writes side by side, or as each new
    /// key may have one. Of keys that succeed the same one the first by hash has a place; and where a new key
    /// has one beside the old key, which it has to remove, no third has.
    pub(crate) fn places(&self) -> BTreeSet<OfficeId> {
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

    /// The keys that an office has left and that are members still.
    pub(crate) fn old_keys(&self, office: &OfficeId) -> BTreeSet<OfficeId> {
        let admissions = self.known(office).into_iter().flat_map(|it| it.admissions.values());
        let old = admissions.filter_map(|it| it.predecessor);
        old.filter(|old| self.members.contains_key(old)).collect()
    }

    // ---- Judging ----

    /// Whether a statement that is held counts.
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

    /// Whether a statement may be made where it stands, by what lies under it. Only that counts, so
    /// that all nodes judge alike.
    pub(crate) fn judge(
        &self,
        context: &Context<'_>,
        proposal: &Proposal<'_>,
    ) -> Result<(), Rejection> {
        let may = |roles: &[Role]| {
            self.rank_as(context.graph, proposal, roles).map(drop).ok_or(Rejection::NotAllowed)
        };
        match proposal.statement {
            // Its hash is the network's id: nothing else can be it, wherever it comes in the log.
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
                // One is enough: else one office could make itself as many as it likes.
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

    /// Whether the author is an admin where it says this.
    pub(crate) fn is_admin(&self, graph: &Graph, proposal: &Proposal<'_>) -> bool {
        self.rank_as(graph, proposal, &[Role::Admin]).is_some()
    }

    /// Whether the author of an entry that is held had this role there.
    pub(crate) fn had_role(&self, graph: &Graph, at: Index, role: Role) -> bool {
        let node = graph.node(at);
        let view = Viewpoint { graph, parents: &node.parents, entry: Some(&node.hash) };
        self.rank_of(&graph.author(at), view, &[role]).is_some()
    }

    /// The seniority of the author of a removal or a demotion.
    pub(crate) fn rank(&self, graph: &Graph, proposal: &Proposal<'_>) -> Option<Rank> {
        self.rank_as(graph, proposal, &[Role::Admin])
            .or_else(|| self.rank_as(graph, proposal, &WRITERS))
    }

    fn check_remove(
        &self,
        graph: &Graph,
        proposal: &Proposal<'_>,
        remove: &Remove,
    ) -> Result<(), Rejection> {
        let is_admin = self.is_admin(graph, proposal);
        if is_admin && remove.office == proposal.author {
            // Two who left at once might leave nobody.
            return Err(Rejection::NotAllowed);
        }
        let author = self.known(&proposal.author);
        let mut admissions = author.into_iter().flat_map(|it| it.admissions.values());
        // A new key may remove the old one, if all that the old one may is left to it.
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
        // Whether it is known isn't asked: what admitted it may count again, by a removal that is decided later.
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

    /// The keys that a replacement revokes. `None` if it loses to a concurrent removal of the office, or to a concurrent
    /// replacement with another key, that has already been decided.
    pub(super) fn revoked_by(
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
        let kept = self.keys(&replace.request.key);
        Some(keys.difference(&kept).copied().filter(|key| self.member(key).is_some()).collect())
    }

    /// Whether an office goes on under a new key by something under these.
    pub(crate) fn has_successor(
        &self,
        graph: &Graph,
        office: &OfficeId,
        parents: &[Index],
    ) -> bool {
        self.members.iter().chain(&self.removed).any(|(id, other)| {
            let mut admissions = other.admissions.values();
            admissions
                .any(|it| it.predecessor == Some(*office) && graph.is_ancestor(it.at, parents))
                && !self.is_removed_under(graph, id, parents)
        })
    }

    /// Whether an office was admitted by something under these.
    fn is_known_under(&self, graph: &Graph, office: &OfficeId, parents: &[Index]) -> bool {
        let mut admissions = self.known(office).into_iter().flat_map(Member::admissions);
        admissions.any(|at| graph.is_ancestor(at, parents))
    }

    /// Whether an office was removed by something under these.
    pub(crate) fn is_removed_under(
        &self,
        graph: &Graph,
        office: &OfficeId,
        parents: &[Index],
    ) -> bool {
        let removed = self.removed.get(office);
        let mut removals = removed.into_iter().flat_map(|it| it.removals.values());
        removals.any(|removal| graph.is_ancestor(removal.at, parents))
    }

    /// Whether an entry on top of these, written at this time, may admit: its ticket must be known and
    /// unused under it, and not expired, and whoever made it not removed. Uses of one ticket that don't know
    /// of each other all count, as nobody could order them without taking a member away again; people
    /// are shown.
    pub(crate) fn check_admit(
        &self,
        context: &Context<'_>,
        admit: &Admit,
        parents: &[Index],
        time: i64,
    ) -> Result<(), TicketFault> {
        let graph = context.graph;
        let ticket = self.tickets.get(&admit.ticket).ok_or(TicketFault::Unknown)?;
        let promise = ticket.promise_under(graph, parents).ok_or(TicketFault::Unknown)?;
        if time > promise.invite.expires {
            return Err(TicketFault::Expired);
        }
        if ticket.used_at.iter().any(|used| graph.is_ancestor(*used, parents)) {
            return Err(TicketFault::Used);
        }
        if self.is_removed_under(graph, &promise.by, parents) {
            return Err(TicketFault::Revoked);
        }
        let view = Viewpoint { graph, parents, entry: None };
        if self.rank_of(&promise.by, view, &[Role::Admin]).is_none() {
            return Err(TicketFault::InviterDemoted);
        }
        if !admit.is_proved(context.network, context.verifier) {
            return Err(TicketFault::NotProved);
        }
        if self.is_removed_under(graph, &admit.office, parents) {
            return Err(TicketFault::Removed);
        }
        // Another ticket gives a member nothing, and nobody may take a role away by handing one in.
        if self.is_known_under(graph, &admit.office, parents) {
            return Err(TicketFault::Member);
        }
        Ok(())
    }

    // ---- Folding ----

    /// Lets a statement that was found good take effect.
    pub(crate) fn fold(&mut self, graph: &Graph, proposal: &Proposal<'_>, at: Index) {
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

    /// Whether the author is an approver where it says this.
    pub(crate) fn is_approver(&self, graph: &Graph, proposal: &Proposal<'_>) -> bool {
        self.rank_as(graph, proposal, &[Role::Approver]).is_some()
    }

    /// Notes whom statements would admit, even if they count for nothing.
    pub(crate) fn name_all(&mut self, offices: impl IntoIterator<Item = OfficeId>) {
        self.named.extend(offices);
    }

    /// Who was an admin and removed, and may object: of all who removed it none is as senior. Each with when that was, by the
    /// clock of who did it last.
    pub(crate) fn contenders(&self) -> impl Iterator<Item = (&OfficeId, i64)> {
        let seniority = |office: &OfficeId| self.roles.get(office)?.best_admin_rank();
        self.removed.iter().filter_map(move |(office, member)| {
            let own = seniority(office)?;
            let is_as_senior = |it: &Removal| seniority(&it.by).is_some_and(|by| by <= own);
            let stands = member.removals.values().any(is_as_senior);
            let last = member.removals.values().map(|it| it.time).max()?;
            (!stands).then_some((office, last))
        })
    }

    /// Everyone who was so named.
    pub(crate) fn named(&self) -> impl Iterator<Item = OfficeId> {
        self.named.iter().copied()
    }

    /// Whether this entry is an effective removal, key replacement or demotion.
    pub(crate) fn is_effective(&self, at: Index) -> bool {
        let mut removals = self.removed.values().flat_map(|member| member.removals.values());
        removals.any(|removal| removal.at == at)
            || self.replacements.contains_key(&at)
            || self.roles.values().any(|roles| roles.has_demotion(at))
    }

    fn office(&mut self, office: OfficeId) -> &mut Member {
        match self.removed.get_mut(&office) {
            Some(removed) => removed,
            None => self.members.entry(office).or_default(),
        }
    }

    /// Recomputes a key's name and roles from all its entries, so that the order of arrival is irrelevant.
    fn refresh(&mut self, graph: &Graph, office: OfficeId) {
        let roles = self.roles.get(&office).map(|roles| roles.current(graph)).unwrap_or_default();
        let member = self.office(office);
        let renamed = member.renames.values().next_back().map(|(_, name)| name.as_str());
        member.name = renamed.unwrap_or(member.original_name()).to_owned();
        member.roles = roles;
    }

    fn add(&mut self, graph: &Graph, office: OfficeId, admission: Admission, rank: Rank) {
        let grant = Grant { roles: admission.roles.clone(), rank, is_promotion: false };
        self.roles.entry(office).or_default().grant(admission.at, grant);
        self.office(office).admissions.insert(graph.node(admission.at).hash, admission);
        self.refresh(graph, office);
    }

    fn rename(&mut self, graph: &Graph, office: OfficeId, name: String, at: Index) {
        let node = graph.node(at);
        self.office(office).renames.insert((node.depth, node.hash), (at, name));
    }

    /// The seniority that an admin's invitation or promotion confers.
    fn rank_below(&self, graph: &Graph, proposal: &Proposal<'_>) -> Option<Rank> {
        let admin = self.rank_as(graph, proposal, &[Role::Admin])?;
        Some(Rank { depth: admin.depth + 1, time: proposal.time, entry: proposal.hash })
    }

    fn found(&mut self, graph: &Graph, proposal: &Proposal<'_>, found: &Found, at: Index) {
        self.named.insert(proposal.author);
        let rank = Rank { depth: 0, time: proposal.time, entry: proposal.hash };
        let (name, roles) = (found.name.clone(), WRITERS.to_vec());
        self.add(graph, proposal.author, Admission { at, name, roles, predecessor: None }, rank);
    }

    fn amend(&mut self, graph: &Graph, proposal: &Proposal<'_>, amend: &Amend, at: Index) {
        // A demotion stays effective even if a later decision voids an admission or a promotion that it relied on.
        if !self.is_known_under(graph, &amend.office, proposal.parents) {
            return;
        }
        if let Some(rank) = self.rank_below(graph, proposal) {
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
        let Some(rank) = self.rank_below(graph, proposal) else { return };
        let promise = Promise { at, by: proposal.author, rank, invite: invite.clone() };
        self.tickets.entry(invite.ticket).or_default().invites.insert(proposal.hash, promise);
    }

    fn admit(&mut self, graph: &Graph, proposal: &Proposal<'_>, admit: &Admit, at: Index) {
        let Some(ticket) = self.tickets.get_mut(&admit.ticket) else { return };
        let Some(promise) = ticket.promise_under(graph, proposal.parents).cloned() else { return };
        ticket.used_by.insert(admit.office);
        ticket.used_at.push(at);
        let shared =
            if ticket.used_by.len() > 1 { ticket.used_by.clone() } else { BTreeSet::new() };
        let Invite { name, mut roles, .. } = promise.invite;
        // Otherwise a demoted admin could backdate the use of its own ticket, and return as an admin under a new key.
        let inviter = self.rank_of(&promise.by, proposal.viewpoint(graph), &[Role::Admin]);
        if inviter.is_none() && roles != [Role::Auditor] {
            roles = vec![Role::Office];
        }
        let admission = Admission { at, name, roles, predecessor: None };
        self.add(graph, admit.office, admission, promise.rank);
        for office in shared {
            self.office(office).shared_ticket = true;
        }
    }

    pub(super) fn remove(&mut self, proposal: &Proposal<'_>, key: OfficeId, at: Index) {
        let removal = Removal { at, by: proposal.author, time: proposal.time };
        // Even if what admitted it counts for nothing: something that comes later may admit it as well.
        let member = self.members.remove(&key).unwrap_or_default();
        let removed = self.removed.entry(key).or_insert(member);
        removed.removals.insert(proposal.hash, removal);
    }

    fn succeed(&mut self, graph: &Graph, proposal: &Proposal<'_>, succeed: &Succeed, at: Index) {
        let Some(rank) = self.rank(graph, proposal) else { return };
        self.inherit(graph, proposal, (proposal.author, succeed.office), rank, at);
    }

    /// Admits the new key. `removal` revokes the old ones.
    fn replace(&mut self, graph: &Graph, proposal: &Proposal<'_>, replace: &Replace, at: Index) {
        self.replacements.insert(at, replace.request.key);
        let Some(rank) = self.rank_below(graph, proposal) else { return };
        self.inherit(graph, proposal, (replace.office, replace.request.key), rank, at);
    }

    /// Admits a new key with the name and roles of an old one.
    fn inherit(
        &mut self,
        graph: &Graph,
        proposal: &Proposal<'_>,
        (old, new): (OfficeId, OfficeId),
        rank: Rank,
        at: Index,
    ) {
        let Some(member) = self.known(&old) else { return };
        let is_ancestor = |at: Index| graph.is_ancestor(at, proposal.parents);
        let first = member.admissions.values().find(|admission| is_ancestor(admission.at));
        let Some(name) = first.map(|first| first.name.clone()) else { return };
        let renamed = member.renames.values().rfind(|(at, _)| is_ancestor(*at)).cloned();
        let roles = self.roles_of(&old, proposal.viewpoint(graph));
        if let Some((renamed_at, name)) = renamed {
            self.rename(graph, new, name, renamed_at);
        }
        self.add(graph, new, Admission { at, name, roles, predecessor: Some(old) }, rank);
    }

    // ---- Tickets ----

    /// Whether an admin has revoked a ticket. Only its sponsor checks this, so all releases accept the same admissions.
    pub(crate) fn is_revoked(&self, ticket: &TicketId) -> bool {
        let promises =
            self.tickets.get(ticket).into_iter().flat_map(|state| state.invites.values());
        promises.map(|promise| promise.invite.expires).any(|expires| expires == Invite::REVOKED)
    }

    /// The invitations that can still admit an office, with their entries.
    pub(crate) fn unused_tickets(&self, now: i64) -> Vec<(Index, &Invite)> {
        let open = self.open_tickets(now).into_iter().filter(|ticket| !self.is_revoked(ticket));
        let unused = open
            .filter_map(|ticket| self.tickets.get(&ticket))
            .filter(|state| state.used_by.is_empty());
        unused
            .filter_map(|state| state.invites.values().next())
            .map(|promise| (promise.at, &promise.invite))
            .collect()
    }

    /// Whether this office was admitted with this ticket.
    pub(crate) fn is_used_by(&self, ticket: &TicketId, office: &OfficeId) -> bool {
        self.tickets.get(ticket).is_some_and(|ticket| ticket.used_by.contains(office))
    }

    /// Tickets that someone may still come with. Used ones stay for whoever used them, whose first
    /// answer may have been lost.
    pub(crate) fn open_tickets(&self, now: i64) -> BTreeSet<TicketId> {
        let open = |promise: &Promise| {
            promise.invite.expires >= now
                && self
                    .member(&promise.by)
                    .is_some_and(|inviter| inviter.roles.contains(&Role::Admin))
        };
        self.tickets
            .iter()
            .filter(|(_, ticket)| ticket.invites.values().any(open))
            .map(|(id, _)| *id)
            .collect()
    }
}

impl TicketState {
    fn promise_under(&self, graph: &Graph, parents: &[Index]) -> Option<&Promise> {
        self.invites.values().find(|promise| graph.is_ancestor(promise.at, parents))
    }
}

/// A statement and where it stands.
pub(crate) struct Proposal<'a> {
    pub(crate) author: OfficeId,
    pub(crate) hash: EntryHash,
    pub(crate) parents: &'a [Index],
    pub(crate) time: i64,
    pub(crate) statement: &'a Statement,
}

impl Proposal<'_> {
    fn viewpoint<'a>(&'a self, graph: &'a Graph) -> Viewpoint<'a> {
        Viewpoint { graph, parents: self.parents, entry: Some(&self.hash) }
    }
}

/// What judging a statement needs besides the roster.
pub(crate) struct Context<'a> {
    pub(crate) graph: &'a Graph,
    pub(crate) network: &'a NetworkId,
    pub(crate) verifier: &'a dyn Verifier,
}

/// Whether an invitation is well-formed.
pub(crate) fn is_sound(invite: &Invite) -> bool {
    is_name(&invite.name) && !invite.roles.is_empty() && invite.roles.is_sorted_by(|a, b| a < b)
}

/// What is wrong with a ticket.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum TicketFault {
    Unknown,
    Expired,
    Used,
    Revoked,
    InviterDemoted,
    NotProved,
    Member,
    Removed,
}

impl TicketFault {
    pub(crate) fn as_str(self) -> &'static str {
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
