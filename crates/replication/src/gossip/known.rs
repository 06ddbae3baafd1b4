//! Which entries other offices are known to hold, based on their latest acknowledgments and their own entries.
//!
//! An erasure becomes void if a concurrent entry removes or demotes its admin, so nodes destroy no bodies until no office can
//! still send such an entry.
//!
//! For example, London erases an event while a senior admin in Boston, who is offline, removes London. Had Denver destroyed the
//! bodies at once, it would have to fetch them again when the removal arrives. So Denver waits for Boston's acknowledgment of
//! the erasure: until then, Boston is an *objector*. Once there is no objector, the erasure can no longer be voided.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::ids::{LogId, OfficeId};
use fasti_base::mutation::{Mutation, is};

use super::Gossip;
use crate::log::graph::{Clock, Graph, Index};
use crate::notice::{ACK_HEADS_MAX, Acknowledgement};
use crate::replica::Replica;
use crate::statement::Role;

/// How long erasures wait for a removed admin to contest its removal, in milliseconds. If it returns later and voids an
/// erasure, the bodies are requested again.
const CONTEST_PERIOD_MS: i64 = 30 * 86_400_000;

/// In a network that is not a full mesh, how recently a reachable office must have been heard from, in milliseconds.
const SILENCE_MAX: i64 = 2 * 86_400_000;

/// The revoked admin keys that could still overturn their revocation, and until when erasures wait for each.
pub fn awaited_revoked_keys(
    replica: &Replica,
    wall: i64,
) -> impl Iterator<Item = (&OfficeId, i64)> {
    let contenders = replica.roster().contenders();
    contenders
        .map(|(key, revoked)| (key, revoked.saturating_add(CONTEST_PERIOD_MS)))
        .filter(move |(_, until)| *until > wall)
}

/// The other members that can write, without the keys that await their node's restart.
pub fn others(replica: &Replica) -> impl Iterator<Item = &OfficeId> {
    let own = replica.office();
    let members = replica.roster().members().iter();
    members
        .filter(move |(office, member)| **office != own && member.roles != [Role::Auditor])
        .map(|(office, _)| office)
        .filter(move |key| !replica.is_unused_key(key))
}

impl Gossip {
    /// The stored entries that an office is known to hold: its acknowledged heads, its last entry, and their ancestors.
    pub(super) fn known_to(&self, graph: &Graph, office: &OfficeId) -> Clock {
        let acknowledgment =
            self.acknowledgment(office).filter(|ack| has_entries_before(graph, office, ack));
        let heads = acknowledgment.into_iter().flat_map(|ack| ack.heads);
        let mut heads: Vec<Index> = heads.filter_map(|head| graph.index(&head)).collect();

        // Its next entry descends from its last one, unless it has several concurrent last entries. Then two nodes use
        // its key, or it has lost one of those entries.
        let lasts: Vec<Index> = graph.last_of(*office).collect();
        if let Some(last) = lasts.iter().max()
            && lasts.iter().all(|other| graph.is_ancestor(*other, &[*last]))
        {
            heads.push(*last);
        }
        graph.clock(heads)
    }

    /// Those of the entries that every other writing office has acknowledged or has a descendant of.
    pub fn held_by_all(&self, replica: &Replica, mut entries: BTreeSet<Index>) -> BTreeSet<Index> {
        for office in others(replica) {
            if entries.is_empty() {
                break;
            }
            let known = self.known_to(replica.graph(), office);
            entries.retain(|at| replica.graph().is_in(*at, &known));
        }
        entries
    }

    /// The offices that could still void these erasures, each with the erasures that it is not known to hold.
    ///
    /// A member's future entries must descend from the erasures and from all known removals. A removed admin may also
    /// have removed others before it learned of its own removal.
    pub fn objectors<'a>(
        &self,
        replica: &'a Replica,
        erasures: &BTreeSet<Index>,
        wall: i64,
    ) -> BTreeMap<&'a OfficeId, BTreeSet<Index>> {
        let graph = replica.graph();
        let statements = replica.membership().statements().iter();
        let removals = statements.filter(|(_, statement)| statement.revokes()).map(|(at, _)| *at);
        let removals: Vec<Index> = removals.collect();

        // An admin that was demoted to auditor may have demoted the eraser concurrently.
        let keys = replica.roster().members().keys();
        let demoted =
            keys.filter(|key| **key != replica.office() && replica.roster().was_demoted(key));

        let mut objectors = BTreeMap::new();
        for office in others(replica).chain(demoted) {
            objectors.insert(office, self.unconfirmed_erasures(graph, office, erasures, &removals));
        }
        for (key, _) in awaited_revoked_keys(replica, wall) {
            objectors.insert(key, self.unconfirmed_erasures(graph, key, erasures, &[]));
        }
        objectors
    }

    /// The erasures that an office is not known to hold, or all of them if it may lack one of these removals.
    fn unconfirmed_erasures(
        &self,
        graph: &Graph,
        office: &OfficeId,
        erasures: &BTreeSet<Index>,
        removals: &[Index],
    ) -> BTreeSet<Index> {
        let known = self.known_to(graph, office);
        let knows_removals = removals.iter().all(|at| graph.is_in(*at, &known));
        erasures.iter().copied().filter(|at| !knows_removals || !graph.is_in(*at, &known)).collect()
    }

    /// Whether this node should know of every legal hold: all admins are reachable, and no entries are outstanding.
    pub fn is_current_with_admins(&self, replica: &Replica, has_previews: bool, wall: i64) -> bool {
        if others(replica).next().is_none() {
            return replica.is_member();
        }
        let has_synced = self.heard_of_ourselves && !self.peers.is_empty() && !has_previews;
        if !has_synced || !replica.graph().deferred.is_empty() {
            return false;
        }

        let is_reachable =
            |office: &OfficeId| *office == replica.office() || self.is_reachable(office, wall);
        let members = replica.roster().members().iter();
        let mut admins = members.filter(|(_, member)| member.roles.contains(&Role::Admin));
        if !admins.all(|(office, _)| is_reachable(office)) {
            return false;
        }

        !self.peers.keys().any(|peer| self.has_offer_from(replica, peer))
    }

    /// Whether every other office that can edit an event is reachable.
    ///
    /// In a large network, an office without a link may be cut off since its last report. That report must therefore
    /// acknowledge the entries in `rules`, which can make an event expire at once.
    pub fn reaches_all_writers(&self, replica: &Replica, rules: &[Index], wall: i64) -> bool {
        let graph = replica.graph();
        let has_rules = |office: &OfficeId| {
            let known = self.known_to(graph, office);
            rules.iter().all(|at| graph.is_in(*at, &known))
        };
        let mut unlinked = others(replica).filter(|office| !self.is_in_touch(office));
        unlinked.all(|office| self.recent_report(office, wall).is_some() && has_rules(office))
    }

    /// The time up to which this node knows the edits of all reachable offices. In a mesh, that is `wall`.
    pub fn current_until(&self, replica: &Replica, wall: i64) -> i64 {
        let unlinked = others(replica).filter(|office| !self.is_in_touch(office));
        unlinked.filter_map(|office| self.recent_report(office, wall)).fold(wall, i64::min)
    }

    fn is_reachable(&self, office: &OfficeId, wall: i64) -> bool {
        self.is_in_touch(office) || self.recent_report(office, wall).is_some()
    }

    /// When an office of a large network was last heard from, unless that was more than [`SILENCE_MAX`] ago.
    fn recent_report(&self, office: &OfficeId, wall: i64) -> Option<i64> {
        if self.overlay.mesh {
            return None;
        }
        self.contacts.last(office).filter(|time| *time > wall.saturating_sub(SILENCE_MAX))
    }

    /// The offices for which an erasure still waits.
    pub fn unaware_of(&self, replica: &Replica, erasure: Index, wall: i64) -> Vec<OfficeId> {
        let all = self.objectors(replica, &BTreeSet::from([erasure]), wall);
        all.into_iter()
            .filter(|(_, missing)| !missing.is_empty())
            .map(|(office, _)| *office)
            .collect()
    }

    /// Those of the open erasures that can no longer become void.
    pub fn settled_erasures(
        &self,
        replica: &Replica,
        mut open: BTreeSet<Index>,
        wall: i64,
    ) -> BTreeSet<Index> {
        if !is(Mutation::DestroyAtOnce) {
            for unaware in self.objectors(replica, &open, wall).into_values() {
                open.retain(|at| !unaware.contains(at));
            }
        }
        open
    }
}

/// Whether this node holds every entry that the office wrote before this acknowledgment. Otherwise one may still
/// arrive.
fn has_entries_before(graph: &Graph, office: &OfficeId, ack: &Acknowledgement) -> bool {
    // An office's next entry does not descend from its deferred entries.
    if !ack.understands {
        return false;
    }
    let log = LogId { author: *office, incarnation: ack.incarnation };
    if ack.seq > 0 && graph.length(&log) >= ack.seq {
        return true;
    }

    // An office without entries in this log may have written other logs, which are ancestors of its heads.
    let lists_all_heads = ack.heads.len() < ACK_HEADS_MAX;
    lists_all_heads && ack.heads.iter().all(|head| graph.index(head).is_some())
}
