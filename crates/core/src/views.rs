//! What a node answers: events, conflicts, members, status. Pure functions of the ledger and of who is
//! linked, so that equal frontiers give equal answers.

pub(crate) mod bookings;
pub(crate) mod conflicts;
pub(crate) mod levels;
pub(crate) mod systems;

use std::collections::{BTreeMap, BTreeSet};

use crate::approvals::What;
use crate::gossip::Gossip;
use crate::ledger::{Ledger, utc};
use crate::level::Level;
use crate::log::graph::Index;
use crate::membership::roster::Member;
use crate::model::{
    Act, Decision, Deliveries, FormerMemberView, KeptView, MemberView, StatusView, WrittenView,
};
use crate::notice::{SignedNotice, Topic};
use crate::person::PersonRole;
use crate::statement::Statement;

/// Most events on one page.
pub(crate) const PAGE_MAX: usize = 1000;

/// An event's title, for people.
pub(crate) fn title(ledger: &Ledger, uid: &str) -> String {
    let title = ledger.event(uid).and_then(|mut it| it.event.shift_remove("title"));
    title.and_then(|it| Some(it.as_str()?.to_owned())).unwrap_or_default()
}

/// The latest edits of an event, and what was said of it as a policy, by when they were written, and whether there are more;
/// none if there is no such event.
pub(crate) fn history(
    ledger: &Ledger,
    uid: &str,
    limit: usize,
) -> Option<(Vec<WrittenView>, bool)> {
    let said = ledger.approvals.policies.get(uid).into_iter().flat_map(|it| &it.said);
    let decisions = said.map(|(at, said)| (*at, Some(decision(&said.what))));
    let edits = ledger.history_of(uid).into_iter().map(|at| (at, None));
    let all: BTreeMap<Index, Option<Decision>> = edits.chain(decisions).collect();
    let first = all.len().saturating_sub(limit.clamp(1, PAGE_MAX));
    let edits = all.into_iter().skip(first).map(|(at, decision)| {
        let set = match ledger.statement(at) {
            Some(Statement::Edit(edit)) => edit.fields,
            _ => Vec::new(),
        };
        let set = set.into_iter().filter(|it| it.1.is_some());
        let fields = set.map(|it| it.0).collect();
        WrittenView { by: ledger.signature(at), fields, decision }
    });
    let mut edits: Vec<WrittenView> = edits.collect();
    // Nodes hold entries in the order in which they came.
    edits.sort_by_key(|it| (it.by.time, it.by.entry));
    (!edits.is_empty()).then_some((edits, first > 0))
}

fn decision(what: &What) -> Decision {
    match what {
        What::Proposed(_) => Decision::Proposed,
        What::Approved(_) => Decision::Approved,
        What::Withdrawn | What::TakenBack => Decision::Withdrawn,
        What::Superseded(_) => Decision::Replaced,
    }
}

/// Those who were members, by their keys.
pub(crate) fn former_members(ledger: &Ledger) -> Vec<FormerMemberView> {
    let former = ledger.roster().removed().iter().filter_map(|(office, member)| {
        member.admissions().next()?;
        let removal = member.removal()?;
        Some(FormerMemberView {
            office: *office,
            name: member.name.clone(),
            roles: member.roles.clone(),
            removed_by: removal.by,
            removed_by_name: ledger.name_of(&removal.by),
            removed: removal.time,
            cut: ledger.cut_of(*office),
        })
    });
    former.collect()
}

/// How an office came to be no member, in a sentence for people.
pub(crate) fn was_removed(ledger: &Ledger, member: &Member) -> String {
    let Some(removal) = member.removal() else { return String::new() };
    let when = utc(removal.time);
    let when = when.as_str().unwrap_or_default();
    let (who, by) = (&member.name, ledger.name_of(&removal.by));
    format!(
        "{who} was removed from the network by {by} on {when}; to come back it needs a new ticket, and a \
         new folder to join in"
    )
}

pub(crate) fn members(ledger: &mut Ledger, gossip: &Gossip, wall: i64) -> Vec<MemberView> {
    let digest = ledger.graph.digest();
    let heads: BTreeSet<_> = ledger.graph.heads().into_iter().collect();
    let own = ledger.office();
    let ledger = &*ledger;
    let behind = |acked: BTreeSet<Index>| {
        let held: u32 = ledger.graph.clock(acked).into_values().sum();
        u64::from(ledger.graph.len() - held)
    };
    ledger
        .roster()
        .members()
        .iter()
        .map(|(office, member)| {
            let this = *office == own;
            let ack = gossip
                .latest
                .about(office, Topic::Acknowledgement)
                .and_then(SignedNotice::acknowledgement);
            let behind = match &ack {
                _ if this => 0,
                Some(ack)
                    if ack.digest == digest
                        || heads.iter().all(|head| ack.heads.contains(head)) =>
                {
                    0
                }
                Some(ack) => {
                    behind(ack.heads.iter().filter_map(|head| ledger.graph.index(head)).collect())
                }
                None => u64::from(ledger.graph.len()),
            };
            let presence =
                gossip.latest.about(office, Topic::Presence).and_then(SignedNotice::presence);
            let (addresses, version) = match presence {
                Some(it) => (it.addresses, Some(Level::untag(&it.version).0.to_owned())),
                None => (Vec::new(), None),
            };
            let is_admin = ledger.check_admin("").is_ok();
            let may = ledger.acts([(Act::Remove, PersonRole::Operator, is_admin != this)]);
            MemberView {
                may,
                office: *office,
                name: member.name.clone(),
                roles: member.roles.clone(),
                this,
                connected: this || gossip.is_in_touch(office),
                acknowledged: behind == 0,
                behind,
                last_seen: if this { Some(wall) } else { gossip.last_seen(office) },
                addresses,
                version,
                shared_ticket: member.shared_ticket,
            }
        })
        .collect()
}

pub(crate) fn status(
    ledger: &mut Ledger,
    gossip: &Gossip,
    wall: i64,
    deliveries: Deliveries,
    kept: Vec<KeptView>,
) -> StatusView {
    let members = members(ledger, gossip, wall);
    let office = ledger.office();
    let [conflicts, to_decide] = ledger.conflicts_open();
    StatusView {
        office,
        name: ledger.name_of(&office),
        network: ledger.network,
        frontier: ledger.graph.digest(),
        events: ledger.events.count,
        entries: u64::from(ledger.graph.len()),
        awaited: gossip.awaited(ledger),
        merging: ledger.merging(),
        missing: ledger.erasures.missing.len() as u64,
        unverified: ledger.unverified,
        kept,
        four_eyes: ledger.approvals.take_four_eyes(&ledger.graph),
        level: levels::view(ledger, gossip),
        clock: gossip.clocks.view(),
        peers: gossip.peers().collect(),
        members,
        conflicts,
        to_decide,
        deferred: ledger.graph.deferred.len() as u64,
        rejected: ledger.graph.rejected,
        forks: ledger.graph.forks().map(|it| it.0).collect::<BTreeSet<_>>().len() as u64,
        elsewhere: ledger.writer.elsewhere,
        systems: systems::systems(ledger, gossip),
        deliveries,
    }
}
