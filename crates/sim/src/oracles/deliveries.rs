//! Checks deliveries during a run (invariant 5): none is lost, and none goes backward. It sees each transaction, each attempt
//! and each list of deliveries. `delivered` checks the systems' final state.
//!
//! A delivery is *owed* while it is in the office's outbox: until its system confirms it. The rules:
//!
//! - A change that a system wants becomes owed in the transaction of that change.
//! - Only a confirmation of that version, or the subscription's removal, ends an owed delivery.
//! - Versions increase. Only owed versions are sent, and only one attempt per event is in flight.
//! - A version always has the same content. A settled event stays settled unless a new entry concerns it.
//! - The list of deliveries has exactly the owed ones.
//!
//! A plain subscription's callback gets publications instead of events. A `Key` is a subscription's ID with an event's UID,
//! and `at` is an office's index.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use fasti_base::disk::{Table, Write};
use fasti_base::ids::OfficeId;
use fasti_events::collection::is_calendar;
use fasti_model::Appended;
use fasti_model::command::{DeliveryStatus, DeliveryView};
use fasti_model::systems::{Attempt, Delivery, DeliveryState, Start, SubscriptionId, Tried};
use fasti_replication::notice::systems::Filter;

use crate::oracles::event_history::{
    has_changed_successor, is_booked, is_draft, is_in_fork, last_author, may_only_relocate,
    may_unsettle,
};
use crate::oracles::{Broken, Invariant, Oracles};
use crate::world::World;
use crate::world::disk::{Disk, Key, Outbox, subscription_and_event};
use crate::world::office::Office;

/// A subscription, and the events that its system must get.
pub(crate) struct Coverage {
    /// Its office.
    pub(crate) at: usize,
    pub(crate) filter: Filter,
    /// The index of the first entry in the local log that came after this filter was set.
    pub(crate) from: usize,
    /// Its start or a replay also covers all changes since this time.
    pub(crate) since: Option<i64>,
    /// The events that were replayed one by one.
    pub(crate) events: BTreeSet<String>,
    /// Whether it comes from a restored backup.
    restored: bool,
    /// Whether it still needs a full replay after that restore.
    to_replay: bool,
}

/// The latest attempt for one event and system.
struct LastAttempt {
    /// The number of entries that the office had then.
    entries: usize,
    /// The office's count of starts and crashes then.
    life: u32,
    attempt: Rc<Attempt>,
}

/// An attempt whose outcome its office has not received.
struct OpenAttempt {
    at: usize,
    life: u32,
    number: u64,
}

/// The oracle's observations.
#[derive(Default)]
pub(crate) struct Deliveries {
    pub(crate) known: BTreeMap<SubscriptionId, Coverage>,
    /// The subscriptions whose removal an operator has requested.
    ending: BTreeSet<String>,
    open_attempts: BTreeMap<Key, OpenAttempt>,
    last: BTreeMap<Key, LastAttempt>,
    /// The versions that each office owed before its latest transaction.
    before: BTreeMap<usize, BTreeMap<Key, u64>>,
    /// The version that a restored backup shows as confirmed. Its system was emptied, and has no record of it.
    confirmed_in_backup: BTreeMap<Key, u64>,
}

impl Deliveries {
    /// Records that an operator has asked to remove a subscription.
    pub(crate) fn expect_removal(&mut self, system: &str) {
        self.ending.insert(system.to_owned());
    }

    /// Records that an operator has replayed one event.
    pub(crate) fn note_replayed_event(&mut self, id: SubscriptionId, uid: String) {
        if let Some(known) = self.known.get_mut(&id) {
            known.events.insert(uid);
        }
    }

    /// Whether an operator must replay everything, because of a restore.
    pub(crate) fn to_replay(&self, id: SubscriptionId) -> bool {
        self.known.get(&id).is_some_and(|known| known.to_replay)
    }

    pub(crate) fn was_restored(&self, id: SubscriptionId) -> bool {
        self.known.get(&id).is_some_and(|known| known.restored)
    }

    /// Records that an office has received an attempt's outcome.
    pub(crate) fn note_outcome(&mut self, tried: &Tried) {
        let key = (tried.subscription, tried.uid.clone());
        if self.open_attempts.get(&key).is_some_and(|attempt| attempt.number == tried.number) {
            self.open_attempts.remove(&key);
        }
    }
}

pub(crate) fn broken(detail: String) -> Result<(), Broken> {
    Err(Broken::new(Invariant::NothingOwedVanishes, detail))
}

/// Whether a filter matches every event whose last author is `by`.
fn is_wanted(filter: &Filter, by: OfficeId) -> bool {
    let Filter { types, calendars, offices, approved, room } = filter;
    types.is_empty()
        && calendars.is_empty()
        && !approved
        && room.is_none()
        && (offices.is_empty() || offices.contains(&by))
}

impl Oracles {
    /// Checks a durable transaction. `before` is the outbox before it, and `appended` are its changes in the change feed.
    pub(crate) fn check_transaction(
        &mut self,
        world: &mut World,
        at: usize,
        before: Outbox,
        writes: &[Write],
        appended: &[Appended],
        relabeled: &BTreeSet<String>,
    ) -> Result<(), Broken> {
        let writes_to = |table| writes.iter().filter(move |write| write.table == table);
        // The deliveries that the transaction adds, updates or ends.
        let written: BTreeSet<Key> =
            writes_to(Table::Owed).map(|write| subscription_and_event(&write.key)).collect();
        let after = &world.offices[at].disk.outbox;

        for key in &written {
            self.check_ended(world, at, key, &before, after)?;
        }
        for write in writes_to(Table::Confirmed).filter(|write| write.value.is_some()) {
            self.check_confirmed(world, at, &subscription_and_event(&write.key))?;
        }
        let removed = before.subscriptions.keys().find(|id| !after.subscriptions.contains_key(id));
        if let Some(id) = removed
            && !self.deliveries.ending.contains(&id.to_string())
        {
            return broken(format!("office {at} forgets {id}, which nobody asked for"));
        }
        self.check_queued(world, at, appended, relabeled, &written)?;

        let died = written.iter().filter(|key| is_dead(after, key) && !is_dead(&before, key));
        world.stats.dead += died.count() as u64;
        let versions = before.owed.into_iter().map(|(key, owed)| (key, owed.version)).collect();
        self.deliveries.before.insert(at, versions);
        if writes_to(Table::Subscriptions).next().is_some() {
            self.note_subscriptions(world, at);
        }
        Ok(())
    }

    /// Checks that an owed delivery ends only with a confirmation, and that its version never decreases.
    fn check_ended(
        &self,
        world: &World,
        at: usize,
        key: &Key,
        before: &Outbox,
        after: &Outbox,
    ) -> Result<(), Broken> {
        let (id, uid) = key;
        let Some(was) = before.owed.get(key) else { return Ok(()) };
        match after.owed.get(key) {
            Some(now) if now.version < was.version => broken(format!(
                "office {at} owes {id} version {} of {uid} in place of {}",
                now.version, was.version
            )),
            None if world.scenario.systems.plain
                && self.may_skip_call(world, key, &before.subscriptions[id].filter, &was.kind) =>
            {
                Ok(())
            }
            None if after.subscriptions.contains_key(id)
                && world.systems.confirmed(key, was.version).is_none() =>
            {
                broken(format!(
                    "office {at} no longer owes {id} version {} of {uid}, which was not confirmed",
                    was.version
                ))
            }
            _ => Ok(()),
        }
    }

    /// Whether an office may drop an owed call of this kind to a plain callback, without a confirmation.
    fn may_skip_call(&self, world: &World, key: &Key, filter: &Filter, kind: &str) -> bool {
        // A callback for starts does not get an update that arrived while its call was in flight.
        if filter.types.len() == 1 {
            return true;
        }
        // A proposal is no news to a system that takes approved versions and just accepted the cancellation.
        let repeats_last_call = self.deliveries.last.get(key).is_some_and(|last| {
            let sent = &last.attempt.delivery;
            sent.kind == kind && world.systems.confirmed(key, sent.version).is_some()
        });
        filter.approved && kind == "policy_cancel" && repeats_last_call
    }

    /// Checks that a system really gave the confirmation that its office has stored.
    fn check_confirmed(&self, world: &World, at: usize, key: &Key) -> Result<(), Broken> {
        let (id, uid) = key;
        let row = fasti_outbox::confirmed(&*world.offices[at].disk.store, *id, uid).ok().flatten();
        let Some(row) = row else { return Ok(()) };
        match world.systems.confirmed(key, row.version) {
            // Queuing a delivery stores the row again, with a confirmation that was checked before the backup.
            None if self.deliveries.confirmed_in_backup.get(key) == Some(&row.version) => Ok(()),
            None => broken(format!("office {at} says that {id} confirmed {uid} as {row:?}")),
            // Attempts of one plain call can differ in their state, and arrive in any order.
            Some(_) if world.scenario.systems.plain => Ok(()),
            Some(attempt)
                if (attempt.delivery.state, &attempt.delivery.kind) != (row.state, &row.kind) =>
            {
                let sent = (attempt.delivery.state, &attempt.delivery.kind);
                broken(format!("office {at} told {id} of {uid} {sent:?}, and keeps {row:?}"))
            }
            Some(_) => Ok(()),
        }
    }

    /// Checks that each change in the feed is queued, by the same transaction, for the systems that want it.
    /// An event that was only `relabeled` needs no webhook delivery.
    fn check_queued(
        &self,
        world: &World,
        at: usize,
        appended: &[Appended],
        relabeled: &BTreeSet<String>,
        written: &BTreeSet<Key>,
    ) -> Result<(), Broken> {
        let disk = &world.offices[at].disk;
        // Events that must be merged again are delivered after that merge.
        if disk.outbox.subscriptions.is_empty() || disk.has_pending_merges() {
            return Ok(());
        }

        let changed = appended.iter().flat_map(|change| {
            change
                .uids
                .iter()
                .filter(|uid| !relabeled.contains(*uid))
                .filter(|uid| !is_calendar(uid) && !may_only_relocate(&disk.rows, change, uid))
        });
        for uid in BTreeSet::from_iter(changed).into_iter().filter(|uid| !is_draft(&disk.rows, uid))
        {
            let Some(by) = last_author(&disk.rows, uid) else { continue };
            let wanting = disk.outbox.subscriptions.values();
            for subscription in wanting.filter(|subscription| is_wanted(&subscription.filter, by)) {
                let key = (subscription.id, uid.clone());
                let version = disk.outbox.owed.get(&key).map(|owed| owed.version);
                let sent = self.deliveries.last.get(&key).map(|last| last.attempt.delivery.version);
                let is_queued = written.contains(&key) && version > sent;
                if !is_queued {
                    let change = appended.iter().find(|change| change.uids.contains(uid));
                    let cause = change
                        .and_then(|change| disk.rows.iter().find(|row| row.hash == change.hash));
                    let cause = cause.map(|row| &row.statement);
                    return broken(format!(
                        "office {at} stores a change of {uid}, of which {} was told {sent:?}, and owes it {version:?}; its entry is {cause:?}",
                        subscription.id
                    ));
                }
            }
        }
        Ok(())
    }

    /// Updates `known` from an office's stored subscriptions.
    fn note_subscriptions(&mut self, world: &World, at: usize) {
        let Disk { rows, outbox, .. } = &world.offices[at].disk;
        let known = &mut self.deliveries.known;
        known.retain(|id, known| known.at != at || outbox.subscriptions.contains_key(id));
        for (id, subscription) in &outbox.subscriptions {
            let before = known.get(id);
            if before.is_none_or(|known| known.filter != subscription.filter) {
                let restored = before.is_some_and(|known| known.restored);
                let now = Coverage {
                    at,
                    filter: subscription.filter.clone(),
                    from: rows.len(),
                    since: None,
                    events: BTreeSet::new(),
                    restored,
                    to_replay: restored,
                };
                known.insert(*id, now);
            }
        }
    }

    /// Records that a new subscription or a replay also covers earlier changes.
    pub(crate) fn extend_coverage(&mut self, id: SubscriptionId, start: Start) {
        let Some(known) = self.deliveries.known.get_mut(&id) else { return };
        let since = match start {
            Start::Now => return,
            Start::Unended | Start::Beginning => i64::MIN,
            Start::Time(since) => since,
        };
        known.since = Some(known.since.map_or(since, |before| before.min(since)));
        known.to_replay &= since != i64::MIN;
    }

    /// An office restores a backup. Its later deliveries no longer count, so its systems are emptied, and need a full replay.
    pub(crate) fn forget_deliveries(&mut self, world: &mut World, at: usize, backup: &Disk) {
        let Deliveries { known, last, confirmed_in_backup, .. } = &mut self.deliveries;
        known.retain(|_, known| known.at != at);
        for (id, subscription) in &backup.outbox.subscriptions {
            let restored = Coverage {
                at,
                filter: subscription.filter.clone(),
                from: backup.rows.len(),
                since: None,
                events: BTreeSet::new(),
                restored: true,
                to_replay: true,
            };
            known.insert(*id, restored);
            last.retain(|key, _| key.0 != *id);
            world.systems.all.remove(id);
            let rows = fasti_outbox::confirmed_after(&*backup.store, *id, "", usize::MAX);
            for (uid, row) in rows.unwrap_or_default() {
                confirmed_in_backup.insert((*id, uid), row.version);
            }
        }
    }

    /// Moves an office's subscriptions to its new key.
    pub(crate) fn move_deliveries(&mut self, old: usize, new: usize) {
        for known in self.deliveries.known.values_mut().filter(|known| known.at == old) {
            known.at = new;
        }
    }

    /// Checks a new attempt: its version is queued, no other attempt is in flight, and it agrees with the previous one.
    pub(crate) fn check_attempt(
        &mut self,
        world: &World,
        at: usize,
        attempt: &Rc<Attempt>,
    ) -> Result<(), Broken> {
        let Office { life, disk, .. } = &world.offices[at];
        let id = attempt.subscription.id;
        let Delivery { uid, version, .. } = &attempt.delivery;
        let version = *version;
        let key = (id, uid.clone());
        let stored = disk.outbox.owed.get(&key);
        if !stored.is_some_and(|owed| owed.version == version) {
            return broken(format!(
                "office {at} tells {id} version {version} of {uid}, and has stored {stored:?}"
            ));
        }
        let open = self.deliveries.open_attempts.get(&key);
        if open.is_some_and(|other| other.at == at && other.life == *life) {
            return broken(format!(
                "office {at} tells {id} version {version} of {uid} while another is under way"
            ));
        }
        if let Some(last) = self.deliveries.last.get(&key) {
            check_against_last(world, at, attempt, last)?;
        }

        let last = LastAttempt { entries: disk.rows.len(), life: *life, attempt: attempt.clone() };
        self.deliveries
            .open_attempts
            .insert(key.clone(), OpenAttempt { at, life: *life, number: attempt.number });
        self.deliveries.last.insert(key, last);
        Ok(())
    }

    /// Checks a list of unconfirmed deliveries. It was read during the latest step, so it may predate that transaction.
    pub(crate) fn check_listed(
        &self,
        world: &World,
        at: usize,
        deliveries: &[DeliveryView],
        more: bool,
    ) -> Result<(), Broken> {
        let now = &world.offices[at].disk.outbox.owed;
        let empty = BTreeMap::new();
        let before = self.deliveries.before.get(&at).unwrap_or(&empty);
        // A copy that a filter has left outdated is listed without being owed. The histories check those.
        let is_owed =
            |view: &&DeliveryView| view.status != DeliveryStatus::Behind || view.next.is_some();
        let listed: BTreeMap<Key, DeliveryStatus> = deliveries
            .iter()
            .filter(is_owed)
            .map(|view| ((view.subscription, view.uid.clone()), view.status))
            .collect();
        if let Some(key) =
            listed.keys().find(|key| !before.contains_key(*key) && !now.contains_key(*key))
        {
            return broken(format!("office {at} lists {key:?}, which it doesn't owe"));
        }

        // A delivery whose version changed in that step may have been confirmed when the list was read.
        let stayed = now.iter().filter(|(key, owed)| before.get(*key) == Some(&owed.version));
        match stayed.map(|(key, _)| key).find(|key| !listed.contains_key(*key)) {
            Some(key) if !more => broken(format!("office {at} owes {key:?}, and doesn't list it")),
            _ => Ok(()),
        }
    }
}

/// Checks an attempt against the previous one for the same event and system.
fn check_against_last(
    world: &World,
    at: usize,
    attempt: &Attempt,
    last: &LastAttempt,
) -> Result<(), Broken> {
    let Office { life, disk, .. } = &world.offices[at];
    let id = attempt.subscription.id;
    let delivery = &attempt.delivery;
    let Delivery { uid, version, .. } = delivery;
    let before = &last.attempt.delivery;
    if *version < before.version {
        return broken(format!(
            "office {at} tells {id} version {version} of {uid} after {}",
            before.version
        ));
    }

    let content = |Delivery { event, state, approval, payload, .. }: &Delivery| {
        if world.scenario.systems.plain {
            // A plain call can settle between two attempts.
            (payload.clone().unwrap_or_default(), DeliveryState::Settled.max(*state), None)
        } else {
            (event.clone(), *state, approval.clone())
        }
    };
    if *version == before.version && content(delivery) != content(before) {
        return broken(format!(
            "office {at} tells {id} two things as one: {delivery:?} and {before:?}"
        ));
    }

    let is_unsettled =
        before.state == DeliveryState::Settled && delivery.state == DeliveryState::Tentative;
    let has_changed = || {
        disk.rows[last.entries..].iter().any(|row| may_unsettle(row, uid))
            || has_changed_successor(&disk.rows, last.entries, uid)
    };
    let may_be_retracted = || world.scenario.faults.liars > 0 && is_in_fork(disk, uid);
    if is_unsettled
        && last.life == *life
        && !has_changed()
        && !is_booked(disk, uid)
        && !may_be_retracted()
    {
        return broken(format!(
            "office {at} told {id} that {uid} is settled, and now that it isn't"
        ));
    }
    Ok(())
}

fn is_dead(outbox: &Outbox, key: &Key) -> bool {
    outbox.owed.get(key).is_some_and(|owed| owed.dead.is_some())
}
