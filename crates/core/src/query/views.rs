//! The responses to queries. They are functions of the log, the calendar state and the connected peers, so nodes with the same
//! entries give the same responses.
//!
//! This file has single events, their history, the members and the node's status. An office's *acknowledgment* is the notice in
//! which it names the latest entries (*heads*) that it holds.

pub(crate) mod bookings;
pub(crate) mod cards;
mod choices;
pub(crate) mod conflict_values;
pub(crate) mod conflicts;
pub(crate) mod erasures;
pub(crate) mod levels;
pub(crate) mod offices;
pub(crate) mod overruled;
pub(crate) mod policies;
pub(crate) mod reasons;
pub(crate) mod room_zones;
pub(crate) mod systems;
pub(crate) mod terms;

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::actor::Actor;
use fasti_base::error::CommandError;
use fasti_base::ids::{EntryHash, OfficeId};
use fasti_base::person::UserRole;
use fasti_events::parsed::Event;
use fasti_replication::gossip::Gossip;
use fasti_replication::log::graph::{Graph, Index};
use fasti_replication::membership::roster::Member;
use fasti_replication::notice::{Acknowledgement, Presence, SignedNotice, Topic};
use fasti_replication::replica::Replica;
use fasti_replication::statement::{MEMBER_EDITS, Role, Statement};

use crate::model::lists::Page;
use crate::model::{
    Act, Decision, Deliveries, EventView, FormerMemberView, KeptView, MemberStatus, NodeSummary,
    OfficeLinks, UnusedTicket, Withdrawal, WrittenView,
};
use crate::query::viewer::Context;
use crate::state::CalendarState;
use crate::state::approvals::What;
use crate::state::calendars::working_copy::utc;
use crate::state::present::{Access, Audience, Presented, present};
use crate::state::retention::Kept;
use crate::state::rules::effective;
use crate::state::rules::names::HoldNames;
use crate::state::rules::{history, meetings, permissions};

/// The maximum number of items on one page.
pub(crate) const PAGE_MAX: usize = 1000;

/// The number of conflicts or erasures that one step describes. Each takes up to about 0.5 ms.
const ITEMS_PER_STEP: usize = 2;

/// An event as an actor sees it, including the writes of this step.
pub(crate) fn event(
    log: &Replica,
    calendars: &CalendarState,
    actor: &Actor,
    uid: &str,
) -> Result<EventView, CommandError> {
    let presented = calendars.event(log, uid).and_then(|copy| {
        let user = meetings::user_input(log, calendars, actor, uid);
        present(effective::versions(log, calendars, copy).with_user(user), Audience::Office)
    });
    presented.map(Presented::into_view).ok_or_else(|| CommandError::UnknownEvent(uid.to_owned()))
}

/// An event's title, or an empty string.
pub(crate) fn title(log: &Replica, calendars: &CalendarState, actor: &Actor, uid: &str) -> String {
    // Unlike `event`, this needs no approval state, which reads a policy's history.
    let presented = calendars.event(log, uid).and_then(|copy| {
        let user = meetings::user_input(log, calendars, actor, uid);
        present(copy.into_versions().with_user(user), Audience::Office)
    });
    presented
        .map(|found| Event::new(found.into_view().event).title().to_owned())
        .unwrap_or_default()
}

/// An event's latest edits and policy decisions in [`chronological`] order, and the `before` value for earlier ones.
/// `None` if the event does not exist for the actor.
pub(crate) fn history(
    Context { log, calendars, actor, .. }: Context<'_>,
    uid: &str,
    before: Option<u64>,
    limit: usize,
) -> Option<Page<WrittenView, u64>> {
    let statements = calendars.approvals().policy(uid).into_iter().flat_map(|policy| &policy.said);
    let edits = history::edits(log, calendars, uid);
    let is_unknown = edits.is_empty() && statements.clone().next().is_none();
    if is_unknown || meetings::access(log, calendars, actor, uid) == Access::None {
        return None;
    }

    // Pages go backward in the order of arrival. One entry more than the limit shows that there is an earlier page.
    let limit = limit.clamp(1, PAGE_MAX);
    let is_before =
        |(at, _): &(Index, Option<Decision>)| before.is_none_or(|before| u64::from(*at) < before);
    let edits = edits.into_iter().map(|at| (at, None)).rev().filter(is_before).take(limit + 1);
    let decisions = statements.map(|(at, statement)| (*at, Some(decision(&statement.what))));
    let decisions = decisions.rev().filter(is_before).take(limit + 1);

    let mut all: BTreeMap<Index, Option<Decision>> = edits.chain(decisions).collect();
    let earlier = all.len().saturating_sub(limit);
    let next = if earlier > 0 { all.keys().nth(earlier).map(|at| u64::from(*at)) } else { None };

    let page = chronological(log.graph(), all.keys().copied().skip(earlier));
    let items = page.into_iter().map(|at| WrittenView {
        by: history::signature(log, at),
        fields: paths_set_by(log, at),
        decision: all.remove(&at).flatten(),
    });
    Some(Page { items: items.collect(), next })
}

/// The paths to which an edit gives a value. Empty for any other entry.
fn paths_set_by(log: &Replica, at: Index) -> Vec<String> {
    let Some(Statement::Edit(edit)) = log.statement(at) else { return Vec::new() };
    edit.fields.into_iter().filter(|(_, leaf)| leaf.is_some()).map(|(path, _)| path).collect()
}

/// Sorts entries by time, but none before its ancestors, in the same order on every node. They must come ancestors first.
///
/// If Boston's clock is an hour slow, its answer to Denver's edit of 10:00 is dated 9:05. It sorts as if it were of 10:00.
fn chronological(graph: &Graph, entries: impl Iterator<Item = Index>) -> Vec<Index> {
    let mut sorted: BTreeMap<(i64, u32, EntryHash), Index> = BTreeMap::new();
    for at in entries {
        let node = graph.node(at);
        let latest_ancestor =
            sorted.iter().rfind(|(_, earlier)| graph.is_ancestor(**earlier, &[at]));
        let time = latest_ancestor.map_or(node.time, |((time, ..), _)| node.time.max(*time));
        sorted.insert((time, node.depth, node.hash), at);
    }
    sorted.into_values().collect()
}

/// Unix times in milliseconds, for the edits whose authors stated another time than their entry's.
pub(crate) fn author_times(
    log: &Replica,
    calendars: &CalendarState,
    entries: &[EntryHash],
) -> BTreeMap<EntryHash, i64> {
    let graph = log.graph();
    let rules = calendars.documents().rules(graph);
    let stated = |entry: &EntryHash| {
        let at = graph.index(entry)?;
        let time = rules.authorship(at).time.div_euclid(1000);
        (time != graph.node(at).time).then_some((*entry, time))
    };
    entries.iter().filter_map(stated).collect()
}

fn decision(what: &What) -> Decision {
    match what {
        What::Proposed(_) => Decision::Proposed,
        What::Approved(_) => Decision::Approved,
        What::Withdrawn | What::TakenBack => Decision::Withdrawn,
        What::Superseded(_) => Decision::Replaced,
        What::Rejected { .. } => Decision::Rejected,
    }
}

pub(crate) fn withdrawal(what: &What) -> Option<Withdrawal> {
    match what {
        What::Withdrawn => Some(Withdrawal::Revoked),
        What::TakenBack => Some(Withdrawal::Retracted),
        _ => None,
    }
}

pub(crate) fn links(log: &Replica, gossip: &Gossip) -> Vec<OfficeLinks> {
    let known = gossip.known_links(log).into_iter();
    known.map(|(office, peers)| OfficeLinks { office, peers }).collect()
}

/// The removed offices, ordered by key.
pub(crate) fn former_members(log: &Replica) -> Vec<FormerMemberView> {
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
pub(crate) fn own_removal(log: &Replica) -> Option<String> {
    Some(was_removed(log, log.roster().removed().get(&log.office())?))
}

/// A sentence for users that says how an office's membership ended.
pub(crate) fn was_removed(log: &Replica, member: &Member) -> String {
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
pub(crate) fn members(
    log: &Replica,
    gossip: &Gossip,
    actor: &Actor,
    wall: i64,
) -> Vec<MemberStatus> {
    let digest = log.graph().digest();
    let heads: BTreeSet<_> = log.graph().heads().into_iter().collect();
    let has_all = |ack: &Acknowledgement| {
        ack.digest == digest || heads.iter().all(|head| ack.heads.contains(head))
    };

    let mut members = Vec::new();
    for (office, member) in log.roster().members() {
        let is_this = *office == log.office();
        let ack = gossip.acknowledgment(office);
        let behind = match &ack {
            _ if is_this => 0,
            Some(ack) if has_all(ack) => 0,
            Some(ack) => count_missing(log.graph(), ack),
            None => u64::from(log.graph().len()),
        };
        let connected = is_this
            || gossip.is_in_touch(office)
            || gossip.seems_reachable(log, office, || lag(log, ack.as_ref(), wall));
        let writes_elsewhere = is_this && log.writer().elsewhere > 0;

        let presence =
            gossip.latest.about(office, Topic::Presence).and_then(SignedNotice::presence);
        let version = presence.as_ref().map(|presence| presence.program_version().to_owned());
        let tzdb = presence.as_ref().and_then(Presence::tzdb).map(str::to_owned);
        let addresses = presence.map(|presence| presence.addresses).unwrap_or_default();

        members.push(MemberStatus {
            may: member_actions(log, actor, is_this),
            office: *office,
            name: member.name.clone(),
            roles: member.roles.clone(),
            this: is_this,
            connected,
            up_to_date: connected && behind == 0,
            acknowledged: behind == 0,
            behind,
            last_seen: if is_this { Some(wall) } else { gossip.contacts.last(office) },
            duplicate: gossip.contacts.is_duplicate(office, wall) || writes_elsewhere,
            unused_key: log.is_unused_key(office),
            addresses,
            version,
            tzdb,
            clock_ahead: gossip.clocks.difference(office),
            shared_ticket: member.shared_ticket,
        });
    }
    members
}

fn member_actions(log: &Replica, actor: &Actor, is_this_office: bool) -> Option<Vec<Act>> {
    let is_admin = log.has_role(Role::Admin);
    // An admin can remove any office but its own, and any other office only itself.
    let may_remove = is_admin != is_this_office;
    let may_edit = is_admin && log.levels().active() >= MEMBER_EDITS.level;
    permissions::actions(
        log,
        actor,
        [(Act::Remove, UserRole::Operator, may_remove), (Act::Edit, UserRole::Operator, may_edit)],
    )
}

/// The number of this node's entries that an acknowledgment does not cover.
fn count_missing(graph: &Graph, ack: &Acknowledgement) -> u64 {
    let heads: BTreeSet<Index> = ack.heads.iter().filter_map(|head| graph.index(head)).collect();
    let held: u32 = graph.clock(heads).into_values().sum();
    u64::from(graph.len() - held)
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

/// The node's status. The caller adds the numbers of conflicts, and the disputes.
pub(crate) fn status(
    log: &Replica,
    calendars: &CalendarState,
    gossip: &Gossip,
    actor: &Actor,
    wall: i64,
    (deliveries, kept): (Deliveries, Vec<KeptView>),
) -> NodeSummary {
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
    NodeSummary {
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
        kept: visible_rules(log, calendars, actor, kept),
        four_eyes: calendars.approvals().take_four_eyes(log.graph()),
        private_visibility: calendars.people().visibility(),
        level: levels::view(log, gossip),
        clock: gossip.clocks.view(),
        peers: gossip.peers().collect(),
        members,
        conflicts: 0,
        to_decide: 0,
        deferred: log.graph().deferred.len() as u64,
        rejected: log.graph().rejected,
        forks: log.graph().forks().map(|fork| fork.0).collect::<BTreeSet<_>>().len() as u64,
        elsewhere: log.writer().elsewhere,
        systems: systems::systems(log, gossip),
        deliveries,
    }
}

/// Only operators see the rules for drafts, for other users' private data, and for names that this office does not know.
fn visible_rules(
    log: &Replica,
    calendars: &CalendarState,
    actor: &Actor,
    mut rules: Vec<KeptView>,
) -> Vec<KeptView> {
    if !rules.is_empty() && !actor.has_role(UserRole::Operator) {
        let names = HoldNames::new(log, calendars);
        rules.retain(|KeptView { calendar, event, .. }| {
            let name = calendar.clone().map(Kept::Calendar).or(event.clone().map(Kept::Event));
            name.is_some_and(|name| names.is_visible(actor, &name))
        });
    }
    rules
}

pub(crate) fn unused_tickets(log: &Replica, now: i64) -> Vec<UnusedTicket> {
    let unused = log.roster().unused_tickets(now).into_iter();
    unused
        .map(|(at, invite)| UnusedTicket {
            invite: invite.clone(),
            by: history::signature(log, at),
            is_own: log.origin_of(at) == log.origin(),
        })
        .collect()
}
