//! Keeps a restore from bringing back access that an operator has revoked.
//!
//! A *revocation* removes or reduces a user's right, a credential or a subscription. Each of those has a counter of its
//! revocations, both on the disk and in the replicated log:
//!
//! - If the disk's counter is ahead, the revocation is *unlogged*, and the node must write an entry.
//! - If the log's counter is ahead, the disk is from a backup that *missed* the revocation, and that access must be suspended.
//!
//! For example, an operator removes a subscription on Tuesday, and then restores Monday's backup, which still has it. The
//! log from the peers has the higher counter, so the node pauses the subscription.
//!
//! The core suspends subscriptions and the office's access to private events. Users and credentials belong to the API
//! *server*, which learns of missed revocations from [`AccessStatus`], and reports its suspensions in [`SetAccess`].
//!
//! ```text
//! Table::Meta   "access/losses/" ID (16)    -> the counter, which is 0 without a row
//!               "access/deferred/" ID (16)  -> true, for a revocation that is counted after catching up
//!               "access/granted/" ID (16)   -> the extent that the server last stated, such as a role's rank
//!               "access/suspensions"        -> the recent suspensions, with their times
//! ```

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::disk::{Pages, Table};
use fasti_base::error::CommandError;
use fasti_base::time::Now;
use fasti_model::PrivateVisibility;
use fasti_model::access::{AccessStatus, SetAccess, Suspension};
use fasti_model::systems::SubscriptionId;
use fasti_model::systems::narrowing::loses_access;
use fasti_model::systems::subscription::{Subscription, SubscriptionEdit};
use fasti_outbox::Outbox;
use fasti_replication::bodies::revocations::{AccessId, REVOCATIONS, REVOKED_MAX, Revocations};
use fasti_replication::replica::{Draft, Replica};
use fasti_replication::statement::Statement;
use fasti_state::CalendarState;
use serde::de::DeserializeOwned;

use crate::recovery::Recovery;

const COUNTERS: &[u8] = b"access/losses/";
const DEFERRED: &[u8] = b"access/deferred/";
const GRANTED: &[u8] = b"access/granted/";
const SUSPENSIONS: &[u8] = b"access/suspensions";
/// How long a suspension is reported: a week, in milliseconds.
const REPORTED_FOR: i64 = 7 * 86_400_000;
const SUSPENSIONS_MAX: usize = 1000;

#[derive(Clone, Default)]
pub(crate) struct RevocationLog {
    /// The disk's counters that are ahead of the log's. [`Self::write_entry`] removes them.
    unlogged: BTreeMap<AccessId, u64>,
    /// The log's counters that are ahead of the disk's. Each stays until its item is suspended.
    missed: BTreeMap<AccessId, u64>,
    /// Whether a server has stated its access since the start. Without one, no user or credential needs suspending.
    has_server: bool,
}

impl RevocationLog {
    /// The first [`Self::read_entries`] drops the counters that are already logged.
    pub(crate) fn open(pages: &Pages) -> Self {
        Self { unlogged: rows(pages, COUNTERS), ..Self::default() }
    }

    /// Compares this office's new entries with the disk, and repeats the revocations that need no server. Returns alarms.
    pub(crate) fn read_entries(
        &mut self,
        log: &Replica,
        calendars: &mut CalendarState,
        pages: &mut Pages,
        outbox: &mut Outbox,
        now: Now,
    ) -> Vec<String> {
        let mut entries = calendars.take_revocations();
        entries.retain(|at| log.is_accepted(*at) && log.is_own_key(&log.graph().author(*at)));
        if entries.is_empty() {
            return Vec::new();
        }

        for at in entries {
            let Some(Statement::Revocations(Revocations(counters))) = log.statement(at) else {
                continue;
            };
            for (id, logged) in counters {
                self.compare_with_disk(pages, id, logged);
            }
        }

        self.restrict_private_events(calendars, pages, now);
        self.pause_subscriptions(outbox, pages, now)
    }

    /// Stores the access that the server grants, and counts a revocation for each item that it has reduced or removed.
    pub(crate) fn set_access(
        &mut self,
        pages: &mut Pages,
        request: SetAccess,
        is_catching_up: bool,
        now: Now,
    ) {
        let SetAccess { granted, mut handled, suspensions, .. } = request;
        self.has_server = true;
        // The server's suspensions only repeat revocations that the log has, so they are not counted again.
        handled.retain(|id| self.take_missed(pages, *id));

        let earlier: BTreeMap<AccessId, i64> = rows(pages, GRANTED);
        for id in BTreeSet::from_iter(earlier.keys().chain(granted.keys()).copied()) {
            let old = earlier.get(&id);
            let new = granted.get(&id);
            if new == old {
                continue;
            }

            // `None` is less than any extent, so a removed item counts as reduced.
            let is_revocation = new < old && !handled.contains(&id);
            if is_revocation {
                // A higher counter could hide a missed revocation. The row stays as it is, so the server's next request
                // finds this reduction again.
                if is_catching_up || self.missed.contains_key(&id) {
                    continue;
                }
                self.count_revocation(pages, id);
            }

            match new {
                Some(extent) => pages.put_as(Table::Meta, &key(GRANTED, id), extent),
                None => pages.remove(Table::Meta, &key(GRANTED, id)),
            }
        }
        record_suspensions(pages, suspensions, now);
    }

    /// Call when a subscription was edited, or with `None` when it was removed.
    pub(crate) fn note_change(
        &mut self,
        pages: &mut Pages,
        old: &Subscription,
        new: Option<&Subscription>,
    ) {
        if new.is_none_or(|new| loses_access(old, new)) {
            self.count_revocation(pages, subscription_id(old.id));
        }
    }

    /// Call when an operator chooses who sees private events.
    pub(crate) fn note_visibility(
        &mut self,
        pages: &mut Pages,
        old: PrivateVisibility,
        new: PrivateVisibility,
    ) {
        if (old, new) == (PrivateVisibility::Office, PrivateVisibility::User) {
            self.count_revocation(pages, private_events_id());
        }
    }

    /// Call when the node has caught up.
    pub(crate) fn count_deferred(&mut self, pages: &mut Pages) {
        for id in rows::<bool>(pages, DEFERRED).into_keys() {
            pages.remove(Table::Meta, &key(DEFERRED, id));
            self.count_revocation(pages, id);
        }
    }

    pub(crate) fn status(
        &self,
        log: &Replica,
        pages: &Pages,
        is_catching_up: bool,
        now: Now,
    ) -> AccessStatus {
        let suspensions =
            recent_suspensions(pages, now).into_iter().map(|(_, suspension)| suspension).collect();
        let revoked = self.missed.keys().copied().collect();
        let salt = hex::encode(log.writer().signer.derive_secret("fasti access"));
        AccessStatus {
            revoked,
            suspensions,
            is_set: self.has_server,
            is_catching_up,
            salt,
            _non_exhaustive: (),
        }
    }

    /// Whether the server has yet to suspend an item.
    pub(crate) fn awaits_server(&self) -> bool {
        self.has_server && !self.missed.is_empty()
    }

    pub(crate) fn is_entry_due(&self, log: &Replica) -> bool {
        !self.unlogged.is_empty() && log.is_member() && log.levels().active() >= REVOCATIONS.level
    }

    /// Logs one batch of counters. After an error, the next start tries again.
    pub(crate) fn write_entry(
        &mut self,
        log: &mut Replica,
        calendars: &mut CalendarState,
        now: Now,
    ) -> Result<(), CommandError> {
        let items = std::iter::from_fn(|| self.unlogged.pop_first()).take(REVOKED_MAX).collect();
        let statement = &Statement::Revocations(Revocations(items));
        let draft =
            Draft { statement, person: "", time: now.wall, annotation: &Default::default() };
        log.append(calendars, &draft).map(drop)
    }

    /// Limits private events to their users again, if the disk has missed that change.
    fn restrict_private_events(
        &mut self,
        calendars: &mut CalendarState,
        pages: &mut Pages,
        now: Now,
    ) {
        let was_missed = self.take_missed(pages, private_events_id());
        if was_missed && calendars.people().visibility() == PrivateVisibility::Office {
            calendars.people_mut().set_visibility(PrivateVisibility::User);
            let action = "limited private events to their owners and invitees".into();
            record_suspensions(pages, vec![Suspension { action, user: None }], now);
        }
    }

    /// Pauses each subscription that has a missed revocation. Returns an alarm for each.
    fn pause_subscriptions(
        &mut self,
        outbox: &mut Outbox,
        pages: &mut Pages,
        now: Now,
    ) -> Vec<String> {
        let mut alarms = Vec::new();
        for view in outbox.subscriptions() {
            if !self.take_missed(pages, subscription_id(view.id)) {
                continue;
            }
            let pause = SubscriptionEdit { paused: Some(true), ..SubscriptionEdit::default() };
            if outbox.edit(now, &view.id.to_string(), pause).is_err() {
                continue;
            }

            let action = format!("paused subscription {:?}", view.name);
            alarms.push(format!(
                "{action}, which was removed, paused, redirected, narrowed or given a new secret after the backup"
            ));
            record_suspensions(pages, vec![Suspension { action, user: None }], now);
        }
        alarms
    }

    /// Updates `unlogged` and `missed` with a counter from the log.
    fn compare_with_disk(&mut self, pages: &Pages, id: AccessId, logged: u64) {
        let stored = stored_counter(pages, id);
        if logged >= stored {
            self.unlogged.remove(&id);
        }

        let is_highest = self.missed.get(&id).is_none_or(|known| logged > *known);
        if logged > stored && is_highest {
            self.missed.insert(id, logged);
        }
    }

    /// If the log's counter for an item is ahead, stores it on the disk and returns true. The item is then not suspended a
    /// second time after it is enabled again.
    fn take_missed(&mut self, pages: &mut Pages, id: AccessId) -> bool {
        let Some(logged) = self.missed.remove(&id) else { return false };
        pages.put_as(Table::Meta, &key(COUNTERS, id), &logged);
        true
    }

    /// Increments an item's counter. While the node catches up, this is deferred: the new counter could equal one that the
    /// disk has missed, and so hide that revocation.
    pub(crate) fn count_revocation(&mut self, pages: &mut Pages, id: AccessId) {
        if Recovery::open(pages).is_catching_up() {
            pages.put_as(Table::Meta, &key(DEFERRED, id), &true);
            return;
        }

        let count = stored_counter(pages, id).saturating_add(1);
        pages.put_as(Table::Meta, &key(COUNTERS, id), &count);
        self.unlogged.insert(id, count);
    }
}

/// The whole office's right to see its users' private events.
fn private_events_id() -> AccessId {
    AccessId::new("setting", "private events")
}

fn subscription_id(subscription: SubscriptionId) -> AccessId {
    AccessId::new("subscription", &subscription.to_string())
}

/// Adds suspensions to the stored list of recent ones, which the status shows.
fn record_suspensions(pages: &mut Pages, new: Vec<Suspension>, now: Now) {
    if !new.is_empty() {
        let new = new.into_iter().map(|suspension| (now.wall, suspension));
        let all = Vec::from_iter(new.chain(recent_suspensions(pages, now)).take(SUSPENSIONS_MAX));
        pages.put_as(Table::Meta, SUSPENSIONS, &all);
    }
}

/// The suspensions that are still reported, newest first, each with its Unix time in milliseconds.
fn recent_suspensions(pages: &Pages, now: Now) -> Vec<(i64, Suspension)> {
    let mut all: Vec<(i64, Suspension)> =
        pages.read_as(Table::Meta, SUSPENSIONS).unwrap_or_default();
    all.retain(|(time, _)| now.wall - time < REPORTED_FOR);
    all
}

fn stored_counter(pages: &Pages, id: AccessId) -> u64 {
    pages.read_as(Table::Meta, &key(COUNTERS, id)).unwrap_or_default()
}

fn rows<T: DeserializeOwned>(pages: &Pages, prefix: &[u8]) -> BTreeMap<AccessId, T> {
    BTreeMap::from_iter(pages.collect(Table::Meta, prefix, |id, row| {
        Some((AccessId(id.try_into().ok()?), postcard::from_bytes(row).ok()?))
    }))
}

fn key(prefix: &[u8], id: AccessId) -> Vec<u8> {
    [prefix, &id.0].concat()
}
