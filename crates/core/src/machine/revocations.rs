//! Logs this office's revocations, and finds those that a restore has lost.
//!
//! An *item* is a user's right, a credential or a subscription. Each has a counter of its losses of rights, on the disk and
//! in the log. If the disk is ahead, an entry is due. If the log is ahead, the disk is from a backup, and the item must be
//! suspended.
//!
//! For example, an operator removes a subscription on Tuesday, and then restores Monday's backup, which still has it. The
//! log from the peers has the higher counter, so the node pauses the subscription.
//!
//! ```text
//! Table::Meta   "access/losses/" ID (16)    -> the counter, which is 0 without a row
//!               "access/deferred/" ID (16)  -> true, for a loss that is counted after catching up
//!               "access/granted/" ID (16)   -> the extent that the server last stated
//!               "access/suspensions"        -> the recent suspensions, with their times
//! ```

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::disk::{Pages, Table};
use fasti_base::error::CommandError;
use fasti_base::time::Now;
use fasti_replication::bodies::revocations::{AccessId, REVOCATIONS, REVOKED_MAX, Revocations};
use fasti_replication::gossip::Gossip;
use fasti_replication::replica::{Draft, Replica};
use fasti_replication::statement::Statement;
use serde::de::DeserializeOwned;

use super::recovery::Recovery;
use crate::model::PrivateVisibility;
use crate::model::access::{AccessStatus, SetAccess, Suspension};
use crate::model::systems::SubscriptionId;
use crate::model::systems::narrowing::loses_access;
use crate::model::systems::subscription::{Subscription, SubscriptionEdit};
use crate::outbox::Outbox;
use crate::state::CalendarState;

const LOSSES: &[u8] = b"access/losses/";
const DEFERRED: &[u8] = b"access/deferred/";
const GRANTED: &[u8] = b"access/granted/";
const SUSPENSIONS: &[u8] = b"access/suspensions";
/// How long a suspension is reported: a week, in milliseconds.
const REPORTED_FOR: i64 = 7 * 86_400_000;
const SUSPENSIONS_MAX: usize = 1000;

#[derive(Clone, Default)]
pub(super) struct RevocationLog {
    /// The counters in which the disk is ahead.
    unlogged: BTreeMap<AccessId, u64>,
    /// The counters in which the log is ahead.
    lost: BTreeMap<AccessId, u64>,
    /// Whether a server runs, which suspends users and credentials.
    has_server: bool,
}

impl RevocationLog {
    /// The first [`Self::read_entries`] drops the counters that are already logged.
    pub(super) fn open(pages: &Pages) -> Self {
        Self { unlogged: rows(pages, LOSSES), ..Self::default() }
    }

    /// Compares this office's new entries with the disk, and repeats the revocations that need no server. Returns alarms.
    pub(super) fn read_entries(
        &mut self,
        (log, calendars): (&Replica, &mut CalendarState),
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
            if let Some(Statement::Revocations(Revocations(items))) = log.statement(at) {
                items.into_iter().for_each(|(id, logged)| self.compare(pages, id, logged));
            }
        }
        if self.adopt(pages, private_events_id())
            && calendars.people().visibility() == PrivateVisibility::Office
        {
            calendars.people_mut().set_visibility(PrivateVisibility::User);
            let action = "limited private events to their owners and invitees".into();
            report(pages, vec![Suspension { action, user: None }], now);
        }
        let mut alarms = Vec::new();
        for view in outbox.subscriptions() {
            let pause = SubscriptionEdit { paused: Some(true), ..SubscriptionEdit::default() };
            if self.adopt(pages, id_of(view.id))
                && outbox.edit(now, &view.id.to_string(), pause).is_ok()
            {
                let action = format!("paused subscription {:?}", view.name);
                alarms.push(format!(
                    "{action}, which was removed, paused, redirected, narrowed or given a new secret after the backup"
                ));
                report(pages, vec![Suspension { action, user: None }], now);
            }
        }
        alarms
    }

    /// While the node catches up, a new loss is not counted, because its counter could hide a lost one. The server
    /// repeats its request afterward.
    pub(super) fn set_access(
        &mut self,
        pages: &mut Pages,
        request: SetAccess,
        is_catching_up: bool,
        now: Now,
    ) {
        let SetAccess { granted, mut handled, suspensions } = request;
        self.has_server = true;
        handled.retain(|id| self.adopt(pages, *id));
        let earlier: BTreeMap<AccessId, i64> = rows(pages, GRANTED);
        for id in BTreeSet::from_iter(earlier.keys().chain(granted.keys()).copied()) {
            let old = earlier.get(&id);
            let new = granted.get(&id);
            if new == old {
                continue;
            }

            let is_loss = new < old && !handled.contains(&id);
            let is_on_hold = is_catching_up || self.lost.contains_key(&id);
            if is_loss && is_on_hold {
                continue;
            }
            if is_loss {
                self.count_loss(pages, id);
            }
            match new {
                Some(extent) => pages.put_as(Table::Meta, &key(GRANTED, id), extent),
                None => pages.remove(Table::Meta, &key(GRANTED, id)),
            }
        }
        report(pages, suspensions, now);
    }

    /// Call when a subscription was edited or removed.
    pub(super) fn note_change(
        &mut self,
        pages: &mut Pages,
        old: &Subscription,
        new: Option<&Subscription>,
    ) {
        if new.is_none_or(|new| loses_access(old, new)) {
            self.count_loss(pages, id_of(old.id));
        }
    }

    /// Call when an operator chooses who sees private events.
    pub(super) fn note_visibility(
        &mut self,
        pages: &mut Pages,
        old: PrivateVisibility,
        new: PrivateVisibility,
    ) {
        if (old, new) == (PrivateVisibility::Office, PrivateVisibility::User) {
            self.count_loss(pages, private_events_id());
        }
    }

    /// Call when the node has caught up.
    pub(super) fn count_deferred(&mut self, pages: &mut Pages) {
        for id in rows::<bool>(pages, DEFERRED).into_keys() {
            pages.remove(Table::Meta, &key(DEFERRED, id));
            self.count_loss(pages, id);
        }
    }

    pub(super) fn status(
        &self,
        log: &Replica,
        gossip: &Gossip,
        pages: &Pages,
        is_catching_up: bool,
        now: Now,
    ) -> AccessStatus {
        let suspensions =
            recent(pages, now).into_iter().map(|(_, suspension)| suspension).collect();
        let revoked = self.lost.keys().copied().collect();
        let salt = hex::encode(log.writer().signer.derive_secret("fasti access"));
        let has_peer = gossip.peers().next().is_some();
        AccessStatus {
            revoked,
            suspensions,
            is_set: self.has_server,
            is_catching_up,
            has_peer,
            salt,
        }
    }

    /// Whether the server has yet to suspend an item.
    pub(super) fn awaits_server(&self) -> bool {
        self.has_server && !self.lost.is_empty()
    }

    pub(super) fn is_entry_due(&self, log: &Replica) -> bool {
        !self.unlogged.is_empty() && log.is_member() && log.levels().active() >= REVOCATIONS.level
    }

    /// Logs one batch of counters. After an error, the next start tries again.
    pub(super) fn write_entry(
        &mut self,
        log: &mut Replica,
        calendars: &mut CalendarState,
        now: Now,
    ) -> Result<(), CommandError> {
        let items = std::iter::from_fn(|| self.unlogged.pop_first()).take(REVOKED_MAX).collect();
        let (statement, annotation) =
            (&Statement::Revocations(Revocations(items)), &Default::default());
        log.append(calendars, &Draft { statement, person: "", time: now.wall, annotation })
            .map(drop)
    }

    fn compare(&mut self, pages: &Pages, id: AccessId, logged: u64) {
        let stored = losses(pages, id);
        if logged >= stored {
            self.unlogged.remove(&id);
        }
        if logged > stored && Some(&logged) > self.lost.get(&id) {
            self.lost.insert(id, logged);
        }
    }

    /// If the log's counter for an item is ahead, stores it on the disk and returns true. The item is then not suspended a
    /// second time after it is enabled again.
    fn adopt(&mut self, pages: &mut Pages, id: AccessId) -> bool {
        let Some(logged) = self.lost.remove(&id) else { return false };
        pages.put_as(Table::Meta, &key(LOSSES, id), &logged);
        true
    }

    /// Increments an item's counter. While the node catches up, this is deferred: the new counter could equal one that the
    /// restore lost, and so hide that revocation.
    fn count_loss(&mut self, pages: &mut Pages, id: AccessId) {
        if Recovery::open(pages).is_catching_up() {
            return pages.put_as(Table::Meta, &key(DEFERRED, id), &true);
        }
        let count = losses(pages, id).saturating_add(1);
        pages.put_as(Table::Meta, &key(LOSSES, id), &count);
        self.unlogged.insert(id, count);
    }
}

/// The whole office's right to see its users' private events.
fn private_events_id() -> AccessId {
    AccessId::new("setting", "private events")
}

fn id_of(subscription: SubscriptionId) -> AccessId {
    AccessId::new("subscription", &subscription.to_string())
}

/// Adds suspensions to the stored list of recent ones, which the status shows.
fn report(pages: &mut Pages, new: Vec<Suspension>, now: Now) {
    if !new.is_empty() {
        let new = new.into_iter().map(|suspension| (now.wall, suspension));
        let all = Vec::from_iter(new.chain(recent(pages, now)).take(SUSPENSIONS_MAX));
        pages.put_as(Table::Meta, SUSPENSIONS, &all);
    }
}

fn recent(pages: &Pages, now: Now) -> Vec<(i64, Suspension)> {
    let mut all: Vec<(i64, Suspension)> =
        pages.read_as(Table::Meta, SUSPENSIONS).unwrap_or_default();
    all.retain(|(time, _)| now.wall - time < REPORTED_FOR);
    all
}

fn losses(pages: &Pages, id: AccessId) -> u64 {
    pages.read_as(Table::Meta, &key(LOSSES, id)).unwrap_or_default()
}

fn rows<T: DeserializeOwned>(pages: &Pages, prefix: &[u8]) -> BTreeMap<AccessId, T> {
    BTreeMap::from_iter(pages.collect(Table::Meta, prefix, |id, row| {
        Some((AccessId(id.try_into().ok()?), postcard::from_bytes(row).ok()?))
    }))
}

fn key(prefix: &[u8], id: AccessId) -> Vec<u8> {
    [prefix, &id.0].concat()
}
