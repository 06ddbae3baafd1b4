//! The responses about the network: its members and former members, its tickets, and this node's status.
//!
//! Membership comes from the log. The rest comes from [`Gossip`], which has each office's latest notices. An office's presence
//! notice gives its version and addresses, and its acknowledgment shows how far behind it is.

use std::collections::BTreeSet;

use fasti_base::actor::Actor;
use fasti_base::ids::{Digest, EntryHash, OfficeId};
use fasti_base::person::PersonRole;
use fasti_model::{
    Act, Deliveries, FormerMemberView, KeptView, MemberView, OfficeLinks, StatusView, UnknownZone,
    UnusedTicket,
};
use fasti_replication::bodies::retention::Kept;
use fasti_replication::gossip::Gossip;
use fasti_replication::log::graph::{Graph, Index};
use fasti_replication::membership::roster::Member;
use fasti_replication::notice::{Acknowledgement, Presence, SignedNotice, Topic};
use fasti_replication::replica::Replica;
use fasti_replication::statement::Role;
use fasti_state::State;
use fasti_state::calendars::working_copy::utc;
use fasti_state::rules::names::HoldNames;
use fasti_state::rules::{history, permissions};

use super::{levels, systems};

/// The peers to which each office is known to be connected.
pub fn links(log: &Replica, gossip: &Gossip) -> Vec<OfficeLinks> {
    let known = gossip.known_links(log).into_iter();
    known.map(|(office, peers)| OfficeLinks { office, peers }).collect()
}

/// The removed offices, ordered by key.
pub fn former_members(log: &Replica) -> Vec<FormerMemberView> {
    let former = log.roster().removed().iter().filter_map(|(office, member)| {
        member.admissions().next()?;
        let removal = member.removal()?;
        Some(FormerMemberView {
            office: *office,
            name: member.name.clone(),
            roles: member.roles.clone(),
            removed_by: removal.by,
            removed_by_name: log.name_of(&removal.by),
            removed: removal.time,
            cut: cut_off(log, *office),
        })
    });
    former.collect()
}

/// The number of an office's entries that its removal cut off. Includes those that are rejected
/// anyway, because a node without their bodies cannot tell.
fn cut_off(log: &Replica, office: OfficeId) -> u64 {
    let is_cut =
        |at: &Index| !log.is_accepted(*at) && log.roster().is_cut(log.graph(), &office, *at);
    log.graph().entries_of(office).filter(is_cut).count() as u64
}

/// A description of this office's removal, if the log has one.
pub fn own_removal(log: &Replica) -> Option<String> {
    Some(was_removed(log, log.roster().removed().get(&log.office())?))
}

/// A sentence for users that says how an office's membership ended.
pub fn was_removed(log: &Replica, member: &Member) -> String {
    let Some(removal) = member.removal() else { return String::new() };
    let when = utc(removal.time);
    let when = when.as_str().unwrap_or_default();
    let who = &member.name;
    let by = log.name_of(&removal.by);
    if let Some(new) = log.roster().replacements().get(&removal.at) {
        let who = log.name_of(new);
        return format!(
            "this key of {who} was replaced by {by} on {when}; restart its node to use the new key"
        );
    }
    format!(
        "{who} was removed from the network by {by} on {when}; to return it needs a new key (fasti key replace), or a new ticket and a new data directory"
    )
}

/// The status of each member key. `wall` is a Unix time in milliseconds.
pub fn members(log: &Replica, gossip: &Gossip, actor: &Actor, wall: i64) -> Vec<MemberView> {
    let is_fetching = gossip.peers().any(|peer| gossip.has_offer_from(log, &peer));
    let frontier = Frontier::of(log.graph());

    let mut members = Vec::new();
    for (office, member) in log.roster().members() {
        let is_this = *office == log.office();
        let ack = gossip.acknowledgment(office);
        let coverage = if is_this { Coverage::default() } else { frontier.coverage(ack.as_ref()) };
        let ahead = coverage.has_unknown_heads || gossip.has_offer_from(log, office);
        // Unknown is not missing. Entries that this node lacks may descend from all of its own, and a new node gets the
        // log before the acknowledgments.
        let awaits_ack = ack.is_none() && is_fetching;
        let behind = if ahead || awaits_ack { 0 } else { coverage.uncovered };
        let acknowledged = coverage.uncovered == 0;

        let connected = is_this
            || gossip.is_in_touch(office)
            || gossip.seems_reachable(log, office, || lag(log, ack.as_ref(), wall));
        let writes_elsewhere = is_this && log.writer().elsewhere > 0;

        let presence =
            gossip.latest.about(office, Topic::Presence).and_then(SignedNotice::presence);
        let version = presence.as_ref().map(|presence| presence.program_version().to_owned());
        let tzdb = presence.as_ref().and_then(Presence::tzdb).map(str::to_owned);
        let addresses = presence.map(|presence| presence.addresses).unwrap_or_default();

        members.push(MemberView {
            may: member_actions(log, actor, is_this),
            office: *office,
            name: member.name.clone(),
            roles: member.roles.clone(),
            this: is_this,
            connected,
            stalled: gossip.is_stalled(office),
            up_to_date: connected && acknowledged,
            acknowledged,
            behind,
            ahead,
            last_seen: if is_this { Some(wall) } else { gossip.contacts.last(office) },
            duplicate: gossip.contacts.is_duplicate(office, wall) || writes_elsewhere,
            unused_key: log.is_unused_key(office),
            addresses,
            version,
            tzdb,
            clock_ahead: gossip.clocks.difference(office),
            shared_ticket: member.shared_ticket,
            _non_exhaustive: (),
        });
    }

    let is_current = is_up_to_date(log, gossip, &members);
    if let Some(own) = members.iter_mut().find(|member| member.this) {
        own.up_to_date = is_current;
    }
    members
}

/// Whether this node would hear of new entries, and knows of none that it has yet to fetch.
fn is_up_to_date(log: &Replica, gossip: &Gossip, members: &[MemberView]) -> bool {
    let is_alone = members.iter().all(|member| member.this || log.is_own_key(&member.office));
    if is_alone {
        return true;
    }

    let has_working_link = gossip.peers().any(|peer| !gossip.is_stalled(&peer));
    let is_lagging = members.iter().any(|member| member.connected && member.ahead);
    has_working_link && !is_lagging
}

fn member_actions(log: &Replica, actor: &Actor, is_this_office: bool) -> Option<Vec<Act>> {
    let is_admin = log.has_role(Role::Admin);
    // An admin can remove any office but its own, and any other office only itself.
    let may_remove = is_admin != is_this_office;
    permissions::actions(
        log,
        actor,
        [
            (Act::Remove, PersonRole::Operator, may_remove),
            (Act::Edit, PersonRole::Operator, is_admin),
        ],
    )
}

/// This node's latest entries, for comparison with acknowledgments.
struct Frontier<'a> {
    graph: &'a Graph,
    digest: Digest,
    heads: Vec<EntryHash>,
}

/// How an acknowledgment compares with this node's entries.
#[derive(Default)]
struct Coverage {
    /// The number of entries that are not ancestors of its known heads.
    uncovered: u64,
    /// Whether it names entries that this node lacks.
    has_unknown_heads: bool,
}

impl<'a> Frontier<'a> {
    fn of(graph: &'a Graph) -> Self {
        Self { graph, digest: graph.digest(), heads: graph.heads() }
    }

    fn coverage(&self, ack: Option<&Acknowledgement>) -> Coverage {
        let graph = self.graph;
        let Some(ack) = ack else {
            return Coverage { uncovered: u64::from(graph.len()), has_unknown_heads: false };
        };
        if ack.digest == self.digest {
            return Coverage::default();
        }

        let known: Vec<Index> = ack.heads.iter().filter_map(|head| graph.index(head)).collect();
        let has_unknown_heads = known.len() < ack.heads.len();
        if self.heads.iter().all(|head| ack.heads.contains(head)) {
            return Coverage { uncovered: 0, has_unknown_heads };
        }

        let covered: u32 = graph.clock(known).into_values().sum();
        Coverage { uncovered: u64::from(graph.len() - covered), has_unknown_heads }
    }
}

/// The age in milliseconds of the oldest entry that an acknowledgment lacks.
fn lag(log: &Replica, ack: Option<&Acknowledgement>, wall: i64) -> i64 {
    let Some(ack) = ack else { return i64::MAX };
    let graph = log.graph();
    let held = graph.clock(ack.heads.iter().filter_map(|head| graph.index(head)));
    // Heads that this node lacks may cover everything.
    if ack.heads.iter().any(|head| graph.index(head).is_none()) {
        return 0;
    }

    // A clock has the number of entries on each branch of the log.
    let first_missing = |(branch, count): (u32, u32)| {
        let acknowledged = held.get(&branch).copied().unwrap_or(0);
        if acknowledged < count { graph.nth(branch, acknowledged) } else { None }
    };
    let missing = graph.now().into_iter().filter_map(first_missing);
    missing.map(|at| wall.saturating_sub(graph.node(at).time)).max().unwrap_or(0)
}

/// The time zones that this release lacks: the network's, and those of the first policies' meetings.
fn unknown_zones(state: State<'_>) -> Vec<UnknownZone> {
    const POLICIES_MAX: usize = 100;

    let view = |zone: &str, policy: Option<&str>| UnknownZone {
        zone: zone.to_owned(),
        policy: policy.map(str::to_owned),
        _non_exhaustive: (),
    };
    let of_network = state.calendars.settings().unknown_zone(state.log.graph());
    let of_policies = state.calendars.dated().unknown_zones().iter().take(POLICIES_MAX);
    let of_policies = of_policies
        .map(|(uid, zone)| view(zone, Some(fasti_policy::candidate_id(uid).unwrap_or(uid))));
    of_network.map(|zone| view(zone, None)).into_iter().chain(of_policies).collect()
}

/// The node's status. The caller adds the numbers of conflicts, and the disputes.
pub fn status(
    state: State<'_>,
    gossip: &Gossip,
    actor: &Actor,
    wall: i64,
    (deliveries, kept): (Deliveries, Vec<KeptView>),
) -> StatusView {
    let State { log, calendars } = state;
    let members = members(log, gossip, actor, wall);
    let office = log.office();

    let own_keys = log.roster().office_keys(&log.admitted_key());
    let others = || members.iter().filter(|member| !own_keys.contains(&member.office));
    let isolated = if others().next().is_some() {
        !others().any(|member| member.connected)
    } else {
        // A node that has joined has a sponsor before it has the member list.
        !log.is_member() && gossip.peers().next().is_none()
    };

    let time_zone = calendars.directory().zone_of(&log.origin().first_key());
    StatusView {
        time_zone: time_zone.map(str::to_owned),
        time_zone_unset: time_zone.is_none(),
        unknown_zones: unknown_zones(state),
        isolated,
        last_contact: others().filter_map(|member| member.last_seen).max(),
        disputes: Vec::new(),
        office,
        name: log.name_of(&office),
        network: log.network(),
        frontier: log.graph().digest(),
        events: calendars.projection().count(),
        entries: u64::from(log.graph().len()),
        awaited: gossip.awaited(log),
        merging: calendars.merge_queue().count(),
        missing: log.erasures().missing().len() as u64,
        unverified: calendars.projection().unverified(),
        kept: visible_rules(state, actor, kept),
        four_eyes: calendars.approvals().is_four_eyes_on(log.graph()),
        private_visibility: calendars.people().visibility(),
        level: levels::view(log, gossip),
        clock: gossip.clocks.view(),
        peers: gossip.peers().collect(),
        stalled_peers: gossip.stalled_peers().collect(),
        members,
        conflicts: 0,
        to_decide: 0,
        deferred: log.graph().deferred.len() as u64,
        rejected: log.graph().rejected,
        forks: log.graph().forks().map(|fork| fork.0).collect::<BTreeSet<_>>().len() as u64,
        elsewhere: log.writer().elsewhere,
        systems: systems::systems(log, gossip),
        deliveries,
        _non_exhaustive: (),
    }
}

/// Filters the retention periods and legal holds.
///
/// Only operators see the rules for drafts, for other users' private data, and for names that this office does not know.
fn visible_rules(state: State<'_>, actor: &Actor, mut rules: Vec<KeptView>) -> Vec<KeptView> {
    if !rules.is_empty() && !actor.has_role(PersonRole::Operator) {
        let names = HoldNames::new(state);
        rules.retain(|KeptView { calendar, event, .. }| {
            let name = calendar.clone().map(Kept::Calendar).or(event.clone().map(Kept::Event));
            name.is_some_and(|name| names.is_visible(actor, &name))
        });
    }
    rules
}

/// The tickets that can still admit an office at `now` (Unix milliseconds).
pub fn unused_tickets(log: &Replica, now: i64) -> Vec<UnusedTicket> {
    let unused = log.roster().unused_tickets(now).into_iter();
    unused
        .map(|(at, invite)| UnusedTicket {
            invite: invite.clone(),
            by: history::signature(log, at),
            is_own: log.origin_of(at) == log.origin(),
            _non_exhaustive: (),
        })
        .collect()
}
