//! How far an event has spread: which offices hold it, and which of their external systems confirmed it.
//!
//! Other offices' systems are known from their status notices ([`OfficeStatus`]). A notice has each system's filter, the hashed UIDs
//! of its oldest unconfirmed events, the entries that the office had then, and a [`Flag`] for each outdated policy.
//!
//! A [`Concern`] has the facts about one event, and infers each system's [`Coverage`]: whether it is sent the newest change or an
//! earlier one, or has missed the event because it subscribed later. An office signs a receipt once its systems have a version.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::error::CommandError;
use fasti_base::ids::OfficeId;
use fasti_model::{
    MissingSystem, OfficeReach, ReachView, SystemReach, SystemStatus, UnconfirmedView,
};
use fasti_query::viewer::Context;
use fasti_query::views::title;
use fasti_replication::gossip::Gossip;
use fasti_replication::log::graph::Index;
use fasti_replication::notice::systems;
use fasti_replication::replica::Replica;
use fasti_replication::statement::Role;

use crate::concern::{Concern, Coverage};
use crate::flags::Flag;
use crate::missing::{self, Possession};
use crate::notice::{Listing, OfficeStatus, ReportedSystem, includes};
use crate::{Outbox, StepContext, status};

/// The deliveries that an office reports as unconfirmed, and the number of further ones that its notice omits. `office` is a
/// name or a key.
pub fn unconfirmed(
    cx: Context<'_>,
    gossip: &Gossip,
    office: &str,
) -> Result<(Vec<UnconfirmedView>, u64), CommandError> {
    let roster = cx.state.log.roster();
    let given_key = office.parse::<OfficeId>().ok();
    let found = roster.members_in_use().find(|(key, member)| {
        member.name == office || given_key.is_some_and(|given| roster.is_same_office(key, &given))
    });
    let (key, member) = found.ok_or_else(|| CommandError::UnknownMember(office.to_owned()))?;

    let systems =
        OfficeStatus::announced(gossip, key).map_or_else(Vec::new, |status| status.systems);
    let uids = unconfirmed_uids(cx, &systems);

    let mut views = Vec::new();
    let mut omitted = 0;
    for system in systems {
        omitted += system.unconfirmed_count.saturating_sub(system.oldest_unconfirmed.len() as u64);
        views.extend(system.oldest_unconfirmed.iter().map(|(hash, since)| UnconfirmedView {
            office: *key,
            office_name: member.name.clone(),
            system: system.name.clone(),
            state: system.state,
            uid: uids.get(hash).cloned(),
            since: *since,
        }));
    }

    let is_listable = cx.listable();
    views.retain(|view| view.uid.as_deref().is_none_or(&is_listable));
    Ok((views, omitted))
}

/// Finds the UIDs behind the hashes of unconfirmed events, by a scan of this node's events.
fn unconfirmed_uids(cx: Context<'_>, systems: &[ReportedSystem]) -> BTreeMap<u64, String> {
    let unconfirmed = systems.iter().flat_map(|system| &system.oldest_unconfirmed);
    let hashes: BTreeSet<u64> = unconfirmed.map(|(hash, _)| *hash).collect();

    let mut uids = BTreeMap::new();
    if !hashes.is_empty() {
        cx.state.calendars.projection().each_uid("", |uid| {
            let hash = systems::name_of(&uid);
            if hashes.contains(&hash) {
                uids.insert(hash, uid);
            }
            uids.len() < hashes.len()
        });
    }
    uids
}

/// The offices that hold an event's last change, and the systems that confirmed it. `None` if the event does not exist.
pub fn reach(cx: Context<'_>, gossip: &Gossip, outbox: &Outbox, uid: &str) -> Option<ReachView> {
    let Context { state, actor, now: wall } = cx;
    let log = state.log;
    let concern = Concern::of(state, uid, wall)?;
    let causes = concern.causes();

    let mut offices = Vec::new();
    for (office, member) in log.roster().members_in_use() {
        let notice = OfficeStatus::latest(gossip, office);
        let has_entries = notice.as_ref().is_some_and(|notice| notice.has_entries(log, &causes));
        // Erie confirms July's amendment in June, and goes offline. In July, its systems may still have June's terms.
        let is_recent =
            concern.last_dated_change(office) <= status::day_of_notice(state, gossip, office);
        let has_heard = has_entries && is_recent;
        let status =
            if log.is_own_key(office) { Some(status::current(outbox, log)) } else { notice };
        let systems = status.as_ref().map_or_else(Vec::new, |status| {
            systems_of(&concern, outbox, office, status, has_heard).listed
        });
        offices.push(OfficeReach {
            office: *office,
            name: member.name.clone(),
            auditor: member.roles == [Role::Auditor],
            holds: holds(log, gossip, office, concern.entry),
            systems,
            more_systems: status.map_or(0, |status| status.omitted),
        });
    }

    let systems = || offices.iter().flat_map(|office| &office.systems);
    Some(ReachView {
        uid: uid.to_owned(),
        title: title(state, actor, uid),
        entry: log.graph().node(concern.entry).hash,
        held_by: offices.iter().filter(|office| office.holds).count() as u64,
        confirmed_by: systems().filter(|system| system.status == SystemStatus::Confirmed).count()
            as u64,
        systems: systems().count() as u64,
        offices,
    })
}

/// Whether an office is this one, has written after an entry, or has acknowledged it.
fn holds(log: &Replica, gossip: &Gossip, office: &OfficeId, entry: Index) -> bool {
    let keys = log.roster().office_keys(office);
    let has_written_since =
        keys.iter().any(|key| log.graph().first_descendant(*key, entry).next().is_some());
    keys.contains(&log.office())
        || has_written_since
        || gossip.acknowledgment(office).is_some_and(|ack| includes(log, &ack.heads, &[entry]))
}

/// The systems of all offices that should have a policy, and are not sent it.
pub fn missing(cx: StepContext<'_>, outbox: &Outbox, uid: &str) -> Vec<MissingSystem> {
    let Some(concern) = Concern::of(cx.state, uid, cx.now.wall) else {
        return Vec::new();
    };

    let mut missing = Vec::new();
    for (office, _) in cx.state.log.roster().members_in_use() {
        let status = match cx.state.log.is_own_key(office) {
            true => Some(status::current(outbox, cx.state.log)),
            false => OfficeStatus::latest(cx.gossip, office),
        };
        let Some(status) = status else { continue };
        missing.extend(systems_of(&concern, outbox, office, &status, true).missing);
    }
    missing
}

/// The systems of one office whose filters select an event.
#[derive(Default)]
pub(crate) struct OfficeSystems {
    /// Those that are sent it.
    pub(crate) listed: Vec<SystemReach>,
    /// Those that need a replay.
    pub(crate) missing: Vec<MissingSystem>,
}

/// Sorts an office's systems by their state of an event. `has_heard` says whether the office had the event's last change when
/// it reported `status`.
pub(crate) fn systems_of(
    concern: &Concern<'_>,
    outbox: &Outbox,
    office: &OfficeId,
    status: &OfficeStatus,
    has_heard: bool,
) -> OfficeSystems {
    let is_skipped = concern.skips(office);
    let coverages = Vec::from_iter(status.systems.iter().map(|system| match is_skipped {
        true => Coverage::None,
        false => concern.coverage(system),
    }));
    // A receipt does not say which system confirmed.
    let has_one_recipient = coverages.iter().filter(|coverage| coverage.is_sent()).count() == 1;

    let log = concern.current.state.log;
    let is_own = log.is_own_key(office);
    let mut systems = OfficeSystems::default();
    for (system, coverage) in status.systems.iter().zip(coverages) {
        let reach = system_reach(system, has_heard, &concern.uids);
        if reach.status == SystemStatus::Pending {
            systems.listed.push(reach);
            continue;
        }

        let is_outdated = |uid: &&String| match is_own {
            true => missing::has_outdated_copy(outbox, &system.name, uid),
            false => status.has_flag(system, Flag::Outdated(uid)),
        };
        let outdated = |uid: &str, certain| MissingSystem {
            office: *office,
            office_name: log.name_of(office),
            system: system.name.clone(),
            certain,
            outdated: Some(uid.to_owned()),
            _non_exhaustive: (),
        };
        // The policy's own UID is last.
        if let Some(uid) = concern.uids.iter().rfind(is_outdated) {
            systems.missing.push(outdated(uid, true));
            continue;
        }

        match coverage {
            Coverage::Newest => systems.listed.push(reach),
            Coverage::Earlier => {
                // A notice has room for only so many flags. Without them, only the office's receipt shows that the delivery of
                // an earlier change carried the newest version.
                let is_current = is_own
                    || status.has_flag(system, Flag::NoOtherOutdated)
                    || (has_one_recipient && concern.has_receipt(office));
                if is_current {
                    systems.listed.push(reach);
                } else {
                    systems.missing.push(outdated(&concern.current.uid, false));
                }
            }
            Coverage::Missed if concern.current.has_versions() && system.gets_policies() => {
                let gets_unended = status.has_flag(system, Flag::GetsUnended);
                systems.add_latecomer(concern, outbox, office, reach, gets_unended);
            }
            Coverage::Missed | Coverage::None => {}
        }
    }

    if status.lacks_meeting(&concern.current.source) {
        systems.listed.iter_mut().for_each(|system| system.status = SystemStatus::Pending);
    }
    systems
}

impl OfficeSystems {
    /// Adds a system that subscribed after the policy's last change. If it opted out of the unended policies, only its
    /// own office knows whether it got this one anyway, as by a replay.
    fn add_latecomer(
        &mut self,
        concern: &Concern<'_>,
        outbox: &Outbox,
        office: &OfficeId,
        reach: SystemReach,
        gets_unended: bool,
    ) {
        if gets_unended && !concern.has_ended() {
            return self.listed.push(reach);
        }

        let log = concern.current.state.log;
        let is_own = log.is_own_key(office);
        let possession = match is_own {
            true => missing::possession(outbox, &reach.name, &concern.current),
            false => Possession::Missing,
        };

        match possession {
            Possession::Sent(status) => self.listed.push(SystemReach { status, ..reach }),
            Possession::Missing if gets_unended => {}
            Possession::Missing => self.missing.push(MissingSystem {
                office: *office,
                office_name: log.name_of(office),
                system: reach.name,
                certain: is_own,
                outdated: None,
                _non_exhaustive: (),
            }),
            Possession::Unwanted => {}
        }
    }
}

/// A system's status for an event with its meeting and deadlines, judged by the unconfirmed events in its notice.
fn system_reach(system: &ReportedSystem, has_heard: bool, uids: &[String]) -> SystemReach {
    let listing = uids.iter().map(|uid| system.listing(uid)).max().unwrap_or(Listing::Clear);
    let (status, since) = match listing {
        Listing::Unconfirmed(since) => (SystemStatus::Pending, Some(since)),
        Listing::Clear if has_heard => (SystemStatus::Confirmed, None),
        Listing::Clear | Listing::Unknown => (SystemStatus::Unknown, None),
    };
    SystemReach {
        name: system.name.clone(),
        kind: system.scheme.clone(),
        state: system.state,
        status,
        since,
    }
}
