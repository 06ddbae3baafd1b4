//! The responses to queries. They are functions of the log, the calendar state and the connected
//! peers, so equal frontiers give equal responses.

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

/// Most events on one page.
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
    let said = calendars.approvals().policy(uid).into_iter().flat_map(|it| &it.said);
    let decisions = said.map(|(at, said)| (*at, Some(decision(&said.what))));
    let edits = history::edits(log, calendars, uid).into_iter().map(|at| (at, None));
    let mut all: BTreeMap<Index, Option<Decision>> = edits.chain(decisions).collect();
    all.first_key_value()
        .filter(|_| meetings::access(log, calendars, actor, uid) != Access::None)?;
    all.retain(|at, _| before.is_none_or(|before| u64::from(*at) < before));
    let first = all.len().saturating_sub(limit.clamp(1, PAGE_MAX));
    let next = all.keys().nth(first).filter(|_| first > 0).map(|at| u64::from(*at));
    let page = chronological(log.graph(), all.keys().copied().skip(first));
    let edits = page.into_iter().map(|at| {
        let decision = all.remove(&at).flatten();
        let set = match log.statement(at) {
            Some(Statement::Edit(edit)) => edit.fields,
            _ => Vec::new(),
        };
        let set = set.into_iter().filter(|it| it.1.is_some());
        let fields = set.map(|it| it.0).collect();
        WrittenView { by: history::signature(log, at), fields, decision }
    });
    Some(Page { items: edits.collect(), next })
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
    let (graph, rules) = (log.graph(), calendars.documents().rules(log.graph()));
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

/// Those who were members, by their keys.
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

/// How an office came to be no member, in a sentence for people.
pub(crate) fn was_removed(log: &Replica, member: &Member) -> String {
    let Some(removal) = member.removal() else { return String::new() };
    let when = utc(removal.time);
    let when = when.as_str().unwrap_or_default();
    let (who, by) = (&member.name, log.name_of(&removal.by));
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

pub(crate) fn members(
    log: &Replica,
    gossip: &Gossip,
    actor: &Actor,
    wall: i64,
) -> Vec<MemberStatus> {
    let digest = log.graph().digest();
    let heads: BTreeSet<_> = log.graph().heads().into_iter().collect();
    let own = log.office();
    let behind = |acked: BTreeSet<Index>| {
        let held: u32 = log.graph().clock(acked).into_values().sum();
        u64::from(log.graph().len() - held)
    };
    log.roster()
        .members()
        .iter()
        .map(|(office, member)| {
            let this = *office == own;
            let ack = gossip.acknowledgment(office);
            let behind = match &ack {
                _ if this => 0,
                Some(ack)
                    if ack.digest == digest
                        || heads.iter().all(|head| ack.heads.contains(head)) =>
                {
                    0
                }
                Some(ack) => {
                    behind(ack.heads.iter().filter_map(|head| log.graph().index(head)).collect())
                }
                None => u64::from(log.graph().len()),
            };
            let presence =
                gossip.latest.about(office, Topic::Presence).and_then(SignedNotice::presence);
            let version = presence.as_ref().map(|presence| presence.program_version().to_owned());
            let tzdb = presence.as_ref().and_then(Presence::tzdb).map(str::to_owned);
            let addresses = presence.map(|presence| presence.addresses).unwrap_or_default();
            let is_admin = log.has_role(Role::Admin);
            let may = permissions::actions(
                log,
                actor,
                [
                    (Act::Remove, UserRole::Operator, is_admin != this),
                    (
                        Act::Edit,
                        UserRole::Operator,
                        is_admin && log.levels().active() >= MEMBER_EDITS.level,
                    ),
                ],
            );
            let connected = this
                || gossip.is_in_touch(office)
                || gossip.seems_reachable(log, office, || lag(log, ack.as_ref(), wall));
            MemberStatus {
                may,
                office: *office,
                name: member.name.clone(),
                roles: member.roles.clone(),
                this,
                connected,
                up_to_date: connected && behind == 0,
                acknowledged: behind == 0,
                behind,
                last_seen: if this { Some(wall) } else { gossip.contacts.last(office) },
                duplicate: gossip.contacts.is_duplicate(office, wall)
                    || this && log.writer().elsewhere > 0,
                unused_key: log.is_unused_key(office),
                addresses,
                version,
                tzdb,
                clock_ahead: gossip.clocks.difference(office),
                shared_ticket: member.shared_ticket,
            }
        })
        .collect()
}

/// The age in milliseconds of the oldest entry that an acknowledgment lacks.
fn lag(log: &Replica, ack: Option<&Acknowledgement>, wall: i64) -> i64 {
    let (graph, Some(ack)) = (log.graph(), ack) else { return i64::MAX };
    let held = graph.clock(ack.heads.iter().filter_map(|head| graph.index(head)));
    // Heads that this node lacks may cover everything.
    if ack.heads.iter().any(|head| graph.index(head).is_none()) {
        return 0;
    }
    let first_missing = |(branch, count): (u32, u32)| {
        let acknowledged = held.get(&branch).copied().unwrap_or(0);
        (acknowledged < count).then(|| graph.nth(branch, acknowledged)).flatten()
    };
    let missing = graph.now().into_iter().filter_map(first_missing);
    missing.map(|at| wall.saturating_sub(graph.node(at).time)).max().unwrap_or(0)
}

/// The caller adds the numbers of conflicts, and the disputes.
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
        forks: log.graph().forks().map(|it| it.0).collect::<BTreeSet<_>>().len() as u64,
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
