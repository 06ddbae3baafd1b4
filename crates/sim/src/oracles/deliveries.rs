//! The oracle of deliveries (invariant 5): every delivery owed is confirmed or listed as pending or dead; none vanishes,
//! none goes backwards. It watches each transaction, each attempt and each list that people are shown; what systems must
//! have in the end is left to `delivered`. That
//!
//! - a change that a system wants is owed to it in the transaction of the change,
//! - what is owed ends by a confirmation of that version, or by the system's removal, and nothing else,
//! - versions rise; nothing is sent that is not stored as owed; of an event one attempt is under way at a time,
//! - one version says one thing; and what was settled, and is as it was, is settled still,
//! - what is stored as owed is listed, and nothing else is.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use fasti_core::approval::Approval;
use fasti_core::collection::is_calendar;
use fasti_core::command::{DeliveryStatus, DeliveryView};
use fasti_core::event::Leaf;
use fasti_core::outbox::{
    self, Attempt, Delivery, DeliveryState, Filter, Start, SubscriptionId, Tried,
};
use fasti_core::resource::Reservation;
use fasti_core::row::Verdict;
use fasti_core::statement::Statement;
use fasti_core::step::Appended;
use fasti_core::{OfficeId, Table, Write};

use crate::oracles::{Broken, Invariant, Oracles};
use crate::world::World;
use crate::world::disk::{Disk, Kept, Key, Outbox, subscription_and_event};
use crate::world::office::Office;

/// A subscription, and what its operator was promised.
pub(crate) struct Known {
    /// Whose.
    pub(crate) at: usize,
    pub(crate) filter: Filter,
    /// It was there as it is when the entry with this local index came, and all that came later.
    pub(crate) from: usize,
    /// It is told of all that was changed since then,
    pub(crate) since: Option<i64>,
    /// and of these.
    pub(crate) events: BTreeSet<String>,
    /// A backup took the place of what was known of it.
    restored: bool,
    to_replay: bool,
}

/// The latest attempt to tell something.
struct Last {
    /// How many entries the office had, and in which life.
    entries: usize,
    life: u32,
    attempt: Rc<Attempt>,
}

/// What was seen of deliveries.
#[derive(Default)]
pub(crate) struct Deliveries {
    pub(crate) known: BTreeMap<SubscriptionId, Known>,
    /// Somebody wants them to end.
    ending: BTreeSet<String>,
    /// In which life of which office, and which attempt.
    under_way: BTreeMap<Key, (usize, u32, u64)>,
    last: BTreeMap<Key, Last>,
    /// What each office owed before its latest transaction.
    before: BTreeMap<usize, BTreeMap<Key, u64>>,
    /// The version that a restored backup shows as confirmed. Its system was emptied, and has no record of it.
    confirmed_in_backup: BTreeMap<Key, u64>,
}

impl Deliveries {
    pub(crate) fn may_end(&mut self, system: &str) {
        self.ending.insert(system.to_owned());
    }

    pub(crate) fn promised(&mut self, id: SubscriptionId, uid: String) {
        if let Some(known) = self.known.get_mut(&id) {
            known.events.insert(uid);
        }
    }

    /// An operator has to deliver all again.
    pub(crate) fn to_replay(&self, id: SubscriptionId) -> bool {
        self.known.get(&id).is_some_and(|it| it.to_replay)
    }

    pub(crate) fn was_restored(&self, id: SubscriptionId) -> bool {
        self.known.get(&id).is_some_and(|it| it.restored)
    }

    /// An office is told what came of an attempt.
    pub(crate) fn landed(&mut self, tried: &Tried) {
        let key = (tried.subscription, tried.uid.clone());
        if self.under_way.get(&key).is_some_and(|it| it.2 == tried.number) {
            self.under_way.remove(&key);
        }
    }
}

pub(crate) fn broken(detail: String) -> Result<(), Broken> {
    Err(Broken::new(Invariant::NothingOwedVanishes, detail))
}

/// Whether this is known to be wanted without a look at the event: by who changed it last.
fn is_wanted(filter: &Filter, by: OfficeId) -> bool {
    let Filter { types, calendars, offices, approved, room } = filter;
    types.is_empty()
        && calendars.is_empty()
        && !approved
        && room.is_none()
        && (offices.is_empty() || offices.contains(&by))
}

/// Who changed an event last, of those whose changes count. `None` if that publication changed no field.
fn last_author(rows: &[Rc<Kept>], uid: &str) -> Option<OfficeId> {
    let changed = |row: &&Rc<Kept>| {
        let edits = matches!(&*row.said, Some(Statement::Edit(edit)) if edit.uid == uid);
        edits && row.verdict == Verdict::Accepted
    };
    let sets_field = |row: &&Rc<Kept>| matches!(&*row.said, Some(Statement::Edit(edit)) if edit.fields.iter().any(|(path, _)| path != "fasti:policy/type"));
    rows.iter().rev().find(changed).filter(sets_field).map(|row| row.entry.log.author)
}

/// Whether a policy was made a draft, as by an erasure of its history, and has no approval since. No system gets it.
pub(crate) fn is_draft(rows: &[Rc<Kept>], uid: &str) -> bool {
    let mut accepted = rows.iter().rev().filter(|row| row.verdict == Verdict::Accepted);
    let latest = accepted.find_map(|row| match &*row.said {
        Some(Statement::Approval(Approval::Approve(approval))) if approval.uid == uid => {
            Some(false)
        }
        Some(Statement::Edit(edit)) if edit.uid == uid => {
            let (_, review) =
                edit.fields.iter().find(|(path, _)| path == "fasti:policy/fasti:review")?;
            Some(matches!(review, Some(Leaf::Text(text)) if text == "draft"))
        }
        _ => None,
    });
    latest == Some(true)
}

/// Whether a change reaches a booked event through neither its grant nor one of its own entries. It may then change no
/// more than the room in the location or its label, which only calendars get.
/// `delivered` checks the booking's state in the end.
fn may_only_relocate(rows: &[Rc<Kept>], change: &Appended, uid: &str) -> bool {
    let cause = rows.iter().rev().find(|row| row.hash == change.hash);
    let books = |row: &Kept| matches!(&*row.said, Some(Statement::Reservation(Reservation::Book(book))) if book.uid == uid);
    let edits = |row: &Kept| matches!(&*row.said, Some(Statement::Edit(edit)) if edit.uid == uid);
    let grants = |row: &Kept| match &*row.said {
        Some(Statement::Reservation(Reservation::Grant(grant))) => {
            rows.iter().any(|request| books(request) && grant.requests.contains(&request.hash))
        }
        _ => false,
    };
    cause.is_some_and(|row| !books(row) && !edits(row) && !grants(row))
        && rows.iter().any(|row| books(row))
        && rows.iter().all(|row| row.verdict == Verdict::Accepted || !books(row) && !edits(row))
}

impl Oracles {
    // ---- Transactions ----

    /// Looks at a transaction that has become durable: what was owed before it, and what followers hear of it.
    pub(crate) fn check_transaction(
        &mut self,
        world: &mut World,
        at: usize,
        before: Outbox,
        writes: &[Write],
        appended: &[Appended],
        relabeled: &BTreeSet<String>,
    ) -> Result<(), Broken> {
        let of = |table| writes.iter().filter(move |it| it.table == table);
        let owed: BTreeSet<Key> =
            of(Table::Owed).map(|it| subscription_and_event(&it.key)).collect();
        let after = &world.offices[at].disk.outbox;
        for key in &owed {
            self.check_ended(world, at, key, &before, after)?;
        }
        for write in of(Table::Confirmed).filter(|it| it.value.is_some()) {
            self.check_confirmed(world, at, &subscription_and_event(&write.key))?;
        }
        let gone = before.subscriptions.keys().find(|id| !after.subscriptions.contains_key(id));
        if let Some(id) = gone.filter(|id| !self.deliveries.ending.contains(&id.to_string())) {
            return broken(format!("office {at} forgets {id}, which nobody asked for"));
        }
        self.check_owed(world, at, appended, relabeled, &owed)?;
        let dead = |of: &Outbox, key: &Key| of.owed.get(key).is_some_and(|it| it.dead.is_some());
        let dead = owed.iter().filter(|key| dead(after, key) && !dead(&before, key)).count();
        world.stats.dead += dead as u64;
        let before = before.owed.into_iter().map(|(key, it)| (key, it.version)).collect();
        self.deliveries.before.insert(at, before);
        if of(Table::Subscriptions).next().is_some() {
            self.note_subscriptions(world, at);
        }
        Ok(())
    }

    /// What was owed ends by a confirmation, and nothing else; and versions rise.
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
            // A callback for starts does not get an update that arrived while its call was in flight.
            None if world.scenario.systems.plain
                && before.subscriptions[id].filter.types.len() == 1 =>
            {
                Ok(())
            }
            // A proposal is no news to a system that takes approved versions and just accepted the cancellation.
            None if world.scenario.systems.plain
                && before.subscriptions[id].filter.approved
                && was.kind == "policy_cancel"
                && self.deliveries.last.get(key).is_some_and(|last| {
                    let sent = &last.attempt.delivery;
                    sent.kind == was.kind && world.systems.confirmed(key, sent.version).is_some()
                }) =>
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

    /// What an office says that a system confirmed it has.
    fn check_confirmed(&self, world: &World, at: usize, key: &Key) -> Result<(), Broken> {
        let (id, uid) = key;
        let row = outbox::confirmed(&*world.offices[at].disk.store, *id, uid).ok().flatten();
        let Some(row) = row else { return Ok(()) };
        match world.systems.confirmed(key, row.version) {
            // Queuing a delivery stores the row again, with a confirmation that was checked before the backup.
            None if self.deliveries.confirmed_in_backup.get(key) == Some(&row.version) => Ok(()),
            None => broken(format!("office {at} says that {id} confirmed {uid} as {row:?}")),
            // Attempts of one plain call can differ in their state, and arrive in any order.
            Some(_) if world.scenario.systems.plain => Ok(()),
            Some(it) if (it.delivery.state, &it.delivery.kind) != (row.state, &row.kind) => {
                let said = (it.delivery.state, &it.delivery.kind);
                broken(format!("office {at} told {id} of {uid} {said:?}, and keeps {row:?}"))
            }
            Some(_) => Ok(()),
        }
    }

    /// What followers hear of is owed to the systems that want it, by the same transaction.
    /// An event that was only `relabeled` needs no webhook delivery.
    fn check_owed(
        &self,
        world: &World,
        at: usize,
        appended: &[Appended],
        relabeled: &BTreeSet<String>,
        owed: &BTreeSet<Key>,
    ) -> Result<(), Broken> {
        let disk = &world.offices[at].disk;
        // What is to be merged anew is told of then.
        if disk.outbox.subscriptions.is_empty() || disk.owes_refolds() {
            return Ok(());
        }
        let named = appended.iter().flat_map(|change| {
            change
                .uids
                .iter()
                .filter(|uid| !relabeled.contains(*uid))
                .filter(|uid| !is_calendar(uid) && !may_only_relocate(&disk.rows, change, uid))
        });
        for uid in BTreeSet::from_iter(named).into_iter().filter(|uid| !is_draft(&disk.rows, uid)) {
            let Some(by) = last_author(&disk.rows, uid) else { continue };
            let wanting = disk.outbox.subscriptions.values();
            for subscription in wanting.filter(|it| is_wanted(&it.filter, by)) {
                let key = (subscription.id, uid.clone());
                let version = disk.outbox.owed.get(&key).map(|it| it.version);
                let told = self.deliveries.last.get(&key).map(|it| it.attempt.delivery.version);
                if !owed.contains(&key) || version <= told {
                    let change = appended.iter().find(|change| change.uids.contains(uid));
                    let cause = disk
                        .rows
                        .iter()
                        .find(|row| change.is_some_and(|change| change.hash == row.hash));
                    let cause = cause.map(|row| &row.said);
                    return broken(format!(
                        "office {at} stores a change of {uid}, of which {} was told {told:?}, and owes it {version:?}; its entry is {cause:?}",
                        subscription.id
                    ));
                }
            }
        }
        Ok(())
    }

    /// Remembers who wants what since when.
    fn note_subscriptions(&mut self, world: &World, at: usize) {
        let Disk { rows, outbox, .. } = &world.offices[at].disk;
        let known = &mut self.deliveries.known;
        known.retain(|id, it| it.at != at || outbox.subscriptions.contains_key(id));
        for (id, it) in &outbox.subscriptions {
            let before = known.get(id);
            if before.is_none_or(|known| known.filter != it.filter) {
                let restored = before.is_some_and(|it| it.restored);
                let now = Known {
                    at,
                    filter: it.filter.clone(),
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

    /// An operator was told that a system will be told of what was there before.
    pub(crate) fn promised_from(&mut self, id: SubscriptionId, start: Start) {
        let Some(known) = self.deliveries.known.get_mut(&id) else { return };
        let since = match start {
            Start::Now => return,
            Start::Beginning => i64::MIN,
            Start::Time(since) => since,
        };
        known.since = Some(known.since.map_or(since, |before| before.min(since)));
        known.to_replay &= since != i64::MIN;
    }

    /// An office gets an older disk. What its systems were told since then is void: they are emptied, and told all again
    /// when somebody asks for it.
    pub(crate) fn forget_deliveries(&mut self, world: &mut World, at: usize, backup: &Disk) {
        let Deliveries { known, last, confirmed_in_backup, .. } = &mut self.deliveries;
        known.retain(|_, it| it.at != at);
        for (id, it) in &backup.outbox.subscriptions {
            let (filter, from) = (it.filter.clone(), backup.rows.len());
            let (since, events) = (None, BTreeSet::new());
            let it = Known { at, filter, from, since, events, restored: true, to_replay: true };
            known.insert(*id, it);
            last.retain(|key, _| key.0 != *id);
            world.systems.all.remove(id);
            let rows = outbox::confirmed_after(&*backup.store, *id, "", usize::MAX);
            for (uid, row) in rows.unwrap_or_default() {
                confirmed_in_backup.insert((*id, uid), row.version);
            }
        }
    }

    /// An office goes on under another key, with what it had.
    pub(crate) fn move_deliveries(&mut self, old: usize, new: usize) {
        for known in self.deliveries.known.values_mut().filter(|it| it.at == old) {
            known.at = new;
        }
    }

    // ---- Attempts ----

    /// An attempt is made: of what is stored as owed, none beside it, and nothing that was told already in a later version.
    pub(crate) fn check_attempt(
        &mut self,
        world: &World,
        at: usize,
        attempt: &Rc<Attempt>,
    ) -> Result<(), Broken> {
        let Office { life, disk, .. } = &world.offices[at];
        let (id, delivery) = (attempt.subscription.id, &attempt.delivery);
        let (uid, version) = (&delivery.uid, delivery.version);
        let key = (id, uid.clone());
        let stored = disk.outbox.owed.get(&key);
        if !stored.is_some_and(|it| it.version == version && it.dead.is_none()) {
            return broken(format!(
                "office {at} tells {id} version {version} of {uid}, and has stored {stored:?}"
            ));
        }
        let under_way = self.deliveries.under_way.get(&key);
        if under_way.is_some_and(|it| (it.0, it.1) == (at, *life)) {
            return broken(format!(
                "office {at} tells {id} version {version} of {uid} while another is under way"
            ));
        }
        if let Some(last) = self.deliveries.last.get(&key) {
            let before = &last.attempt.delivery;
            if version < before.version {
                return broken(format!(
                    "office {at} tells {id} version {version} of {uid} after {}",
                    before.version
                ));
            }
            let says = |it: &Rc<Attempt>| {
                let Delivery { event, state, approval, payload, .. } = &it.delivery;
                // A plain call can settle between two attempts.
                match world.scenario.systems.plain {
                    true => (
                        payload.clone().unwrap_or_default(),
                        DeliveryState::Settled.max(*state),
                        None,
                    ),
                    false => (event.clone(), *state, approval.clone()),
                }
            };
            if version == before.version && says(attempt) != says(&last.attempt) {
                return broken(format!(
                    "office {at} tells {id} two things as one: {delivery:?} and {before:?}"
                ));
            }
            let has_changed = || {
                disk.rows[last.entries..].iter().any(|row| may_open(row, uid))
                    || has_changed_successor(&disk.rows, last.entries, uid)
            };
            let states = (before.state, delivery.state);
            if states == (DeliveryState::Settled, DeliveryState::Tentative)
                && last.life == *life
                && !has_changed()
                && !is_booked(disk, uid)
                && !(world.scenario.faults.liars > 0 && is_beside_another(disk, uid))
            {
                return broken(format!(
                    "office {at} told {id} that {uid} is settled, and now that it isn't"
                ));
            }
        }
        let last = Last { entries: disk.rows.len(), life: *life, attempt: attempt.clone() };
        self.deliveries.under_way.insert(key.clone(), (at, *life, attempt.number));
        self.deliveries.last.insert(key, last);
        Ok(())
    }

    // ---- Lists ----

    /// What is not confirmed, as people are shown it. It was gathered in the course of the latest step.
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
        let listed: BTreeMap<Key, DeliveryStatus> =
            deliveries.iter().map(|it| ((it.subscription, it.uid.clone()), it.status)).collect();
        if let Some(key) =
            listed.keys().find(|key| !before.contains_key(*key) && !now.contains_key(*key))
        {
            return broken(format!("office {at} lists {key:?}, which it doesn't owe"));
        }
        // What was owed again by the same step may have been confirmed before it was asked for.
        let stayed = now.iter().filter(|it| before.get(it.0) == Some(&it.1.version));
        match stayed.map(|it| it.0).find(|key| !listed.contains_key(*key)) {
            Some(key) if !more => broken(format!("office {at} owes {key:?}, and doesn't list it")),
            _ => Ok(()),
        }
    }
}

/// Whether an entry may be why an event is no longer settled: it is about it, or about who belongs to the network.
fn may_open(row: &Kept, uid: &str) -> bool {
    match &*row.said {
        Some(Statement::Edit(_) | Statement::Approval(_)) => is_about(row, uid),
        Some(
            Statement::Reservation(_)
            | Statement::Receipt(_)
            | Statement::SignOff(_)
            | Statement::SignOffRequests(..),
        ) => false,
        _ => true,
    }
}

/// Whether an entry from `first` on is about a policy's successor, which sets the policy's last day.
fn has_changed_successor(rows: &[Rc<Kept>], first: usize, uid: &str) -> bool {
    rows.iter().filter(|row| is_about(row, uid)).any(|row| {
        let Some(Statement::Approval(approval)) = &*row.said else { return false };
        let successor = approval.uids().next();
        successor.is_some_and(|successor| rows[first..].iter().any(|new| is_about(new, successor)))
    })
}

fn is_about(row: &Kept, uid: &str) -> bool {
    match &*row.said {
        Some(Statement::Edit(it)) => it.uid == uid,
        Some(Statement::Approval(it)) => it.uids().any(|it| it == uid),
        _ => false,
    }
}

/// Whether an edit of an event stands in one of two histories of a log. Who held it is not remembered then, and a liar may
/// take back that it did.
fn is_beside_another(disk: &Disk, uid: &str) -> bool {
    let mut logs: BTreeMap<_, BTreeSet<_>> = BTreeMap::new();
    for row in &disk.rows {
        logs.entry((row.entry.log, row.entry.seq)).or_default().insert(row.hash);
    }
    let forked = logs.iter().filter(|it| it.1.len() > 1);
    let forks: BTreeMap<_, _> = forked.rev().map(|((log, seq), _)| (*log, *seq)).collect();
    disk.rows
        .iter()
        .filter(|row| may_open(row, uid))
        .any(|row| forks.get(&row.entry.log).is_some_and(|fork| row.entry.seq >= *fork))
}

fn is_booked(disk: &Disk, uid: &str) -> bool {
    disk.rows.iter().any(|row| {
        matches!(&*row.said, Some(Statement::Reservation(Reservation::Book(it))) if it.uid == uid)
    })
}
