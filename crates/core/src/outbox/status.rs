//! What an office says of its external systems: signed, latest-only, and no part of the calendar. Whoever holds it and
//! the entries knows of every event whether those systems confirmed it.

use fasti_base::disk::Pages;
use fasti_policy::parts;
use fasti_replication::notice::ACK_HEADS_MAX;
use fasti_replication::notice::systems::name_of;
use fasti_replication::replica::Replica;

use super::{Line, Outbox, progress};
use crate::model::systems::{Pause, System, SystemState, Systems};

/// Largest statement in bytes: what doesn't fit is counted.
const STATEMENT_BYTES_MAX: usize = 12 * 1024;
/// Most unconfirmed events of a system that are named.
const NAMED_MAX: usize = 32;

impl Line {
    pub(super) fn state(&self) -> SystemState {
        match self.subscription.pause {
            Some(Pause::Asked) => SystemState::Paused,
            Some(Pause::Gone(_)) => SystemState::Gone,
            None if self.breaker.is_open() || self.failed_test.is_some() => SystemState::Failing,
            None => SystemState::Active,
        }
    }

    pub(super) fn status(&self, pages: &Pages) -> System {
        let it = &self.subscription;
        let backlog = u64::from(it.backlog.is_some());
        let mut unconfirmed: Vec<(i64, &String)> =
            self.slots.iter().map(|(uid, slot)| (slot.owed.since, uid)).collect();
        if unconfirmed.len() > NAMED_MAX {
            unconfirmed.select_nth_unstable(NAMED_MAX);
            unconfirmed.truncate(NAMED_MAX);
        }
        unconfirmed.sort_unstable();
        System {
            name: it.name.clone(),
            kind: it.announced_kind(),
            filter: it.filter.clone(),
            // Other offices take every matching change since this time as confirmed.
            since: match it.target.is_import_only() {
                true => i64::MAX,
                false => {
                    it.since.max(progress::COVERED_SINCE.get(pages, it.id).unwrap_or(it.since))
                }
            },
            state: self.state(),
            pending: self.slots.len() as u64 - self.dead + backlog,
            dead: self.dead,
            unconfirmed: unconfirmed.into_iter().map(|it| (name_of(it.1), it.0)).collect(),
        }
    }
}

impl Outbox {
    pub(crate) fn dead_systems(&self, uid: &str) -> Vec<String> {
        let family = parts::family(uid);
        let has_dead = |line: &&Line| {
            let parts = line
                .slots
                .range(family.clone()..)
                .take_while(|(part, _)| part.starts_with(&family));
            parts.chain(line.slots.get_key_value(uid)).any(|(_, slot)| slot.owed.dead.is_some())
        };
        self.lines.values().filter(has_dead).map(|line| line.subscription.name.clone()).collect()
    }

    /// What is to be said of all systems now; nothing where there never were any.
    pub(crate) fn systems(&self, log: &Replica) -> Systems {
        let mut heads = log.graph().heads();
        heads.truncate(ACK_HEADS_MAX);
        let mut all: Vec<System> =
            self.lines.values().map(|line| line.status(&self.pages)).collect();
        all.sort_by(|a, b| a.name.cmp(&b.name));
        let count = all.len();
        let mut room = STATEMENT_BYTES_MAX;
        let fits = |it: &System| {
            let bytes = postcard::to_stdvec(it).map_or(usize::MAX, |it| it.len());
            room = room.saturating_sub(bytes);
            room > 0
        };
        let systems: Vec<System> = all.into_iter().take_while(fits).collect();
        let more = (count - systems.len()) as u32;
        Systems { heads, systems, more }
    }
}
