//! Builds the status notice in which this office describes its external systems to the others.
//!
//! The notice is signed, is not part of the log, and replaces the previous one. It has each system's filter and unconfirmed
//! events, so an office that also has the entries can tell of any event whether those systems confirmed it. `notice` decodes it.

use fasti_base::disk::Pages;
use fasti_base::ids::OfficeId;
use fasti_model::systems::Pause;
use fasti_policy::parts;
use fasti_replication::gossip::Gossip;
use fasti_replication::notice::systems::{System, SystemState, Systems, name_of};
use fasti_replication::notice::{ACK_HEADS_MAX, Topic};
use fasti_replication::replica::Replica;
use fasti_state::State;
use fasti_state::settings::day_in;
use jiff::civil::Date;

use crate::notice::{Intake, OfficeStatus};
use crate::{Outbox, Queue, flags, progress};

/// The maximum size of a notice's systems in bytes. Those that do not fit are only counted.
const STATEMENT_BYTES_MAX: usize = 12 * 1024;
/// The maximum number of unconfirmed events that a notice names for one system.
const NAMED_MAX: usize = 32;

impl Queue {
    pub(crate) fn state(&self) -> SystemState {
        match self.subscription.pause {
            Some(Pause::Asked | Pause::UnknownKind | Pause::TokenExpired | Pause::UserLeft) => {
                SystemState::Paused
            }
            Some(Pause::Gone(_)) => SystemState::Gone,
            None if self.breaker.is_open() || self.failed_test.is_some() => SystemState::Failing,
            None => SystemState::Active,
        }
    }

    /// This subscription's entry in the notice.
    pub(crate) fn status(&self, pages: &Pages) -> System {
        let subscription = &self.subscription;
        // A backlog of existing events counts as one delivery.
        let backlog = u64::from(subscription.backlog.is_some());

        System {
            name: subscription.name.clone(),
            kind: subscription.announced_kind(),
            filter: subscription.filter.clone(),
            since: self.intake(pages).since(),
            state: self.state(),
            pending: self.slots.len() as u64 - self.dead + backlog,
            dead: self.dead,
            unconfirmed: self.oldest_unconfirmed(),
        }
    }

    /// Other offices take every matching change in it as confirmed, unless the notice lists it.
    fn intake(&self, pages: &Pages) -> Intake {
        let subscription = &self.subscription;
        if subscription.target.is_import_only() {
            return Intake::ImportOnly;
        }
        let covered_since = progress::COVERED_SINCE.get(pages, subscription.id);
        Intake::Since(subscription.since.max(covered_since.unwrap_or(i64::MIN)))
    }

    /// The hashed UIDs of the events that have been unconfirmed longest, each with the time since when.
    fn oldest_unconfirmed(&self) -> Vec<(u64, i64)> {
        let mut unconfirmed: Vec<(i64, &String)> =
            self.slots.iter().map(|(uid, slot)| (slot.owed.since, uid)).collect();
        if unconfirmed.len() > NAMED_MAX {
            unconfirmed.select_nth_unstable(NAMED_MAX);
            unconfirmed.truncate(NAMED_MAX);
        }
        unconfirmed.sort_unstable();
        unconfirmed.into_iter().map(|(since, uid)| (name_of(uid), since)).collect()
    }
}

/// The names of the systems whose delivery of a policy, or of its meeting or deadlines, is dead.
pub fn dead_systems(outbox: &Outbox, uid: &str) -> Vec<String> {
    let family = parts::family(uid);
    let has_dead = |queue: &&Queue| {
        let parts =
            queue.slots.range(family.clone()..).take_while(|(part, _)| part.starts_with(&family));
        parts.chain(queue.slots.get_key_value(uid)).any(|(_, slot)| slot.owed.dead.is_some())
    };
    outbox.queues.values().filter(has_dead).map(|queue| queue.subscription.name.clone()).collect()
}

/// The notice for all of this node's systems, ordered by name.
pub fn systems(outbox: &Outbox, log: &Replica) -> Systems {
    let mut all: Vec<System> =
        outbox.queues.values().map(|queue| queue.status(&outbox.pages)).collect();
    all.sort_by(|a, b| a.name.cmp(&b.name));
    let count = all.len();

    let mut bytes_left = STATEMENT_BYTES_MAX;
    let fits = |system: &System| {
        let size = postcard::to_vec(system).map_or(usize::MAX, |bytes| bytes.len());
        bytes_left = bytes_left.saturating_sub(size);
        bytes_left > 0
    };
    let systems: Vec<System> = all.into_iter().take_while(fits).collect();
    let more = (count - systems.len()) as u32;

    let mut heads = log.graph().heads();
    heads.truncate(ACK_HEADS_MAX);
    let flags = flags::of_outbox(outbox, bytes_left);
    Systems { heads: [heads, flags].concat(), systems, more }
}

/// This office's status as its peers would decode it. Its last notice can be a second old, and lack a system that was just
/// added or moved.
pub(crate) fn current(outbox: &Outbox, log: &Replica) -> OfficeStatus {
    systems(outbox, log).into()
}

/// The network's day on which an office signed its last notice, by that office's clock. The notice covers the terms of that day.
pub fn day_of_notice(state: State<'_>, gossip: &Gossip, office: &OfficeId) -> Option<Date> {
    let notice = gossip.latest.about(office, Topic::Systems)?;
    let signed_at = i64::try_from(notice.counter).ok()?;
    let zone = state.calendars.settings().zone(state.log.graph(), &|_| true);
    Some(day_in(&zone, signed_at))
}
