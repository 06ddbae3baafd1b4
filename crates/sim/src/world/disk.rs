//! A simulated disk, which holds what survives a crash. Besides the core's rows, it keeps a decoded copy of the log and the
//! outbox for the oracles. The facts about each entry are in one [`EntryIndex`], because a thousand offices have the same
//! entries.
//!
//! An entry's verdict can differ between offices, and change later.

use std::collections::BTreeMap;
use std::ops::Deref;
use std::rc::Rc;
use std::sync::Arc;

use fasti_base::disk::{Disk as _, DiskError, Memory, Table, Write};
use fasti_base::ids::EntryHash;
use fasti_model::systems::{Owed, Subscription, SubscriptionId};
use fasti_replication::log::entry::{About, LARGE_COUNTER_STEP_MAX};
use fasti_replication::log::row::{Row, Verdict};
use fasti_replication::log::{self, Entries as LocalLog};
use fasti_replication::statement::{EDIT, SIGN_OFF, Statement};
use fasti_state::backup::{self, begin_anew};

use crate::entries::Entries;
use crate::mutation::Mutation;
use crate::world::reserved::Reserved;

/// The number of entries that the core stores in one row of [`Table::Entries`].
const ENTRIES_PER_ROW: u32 = 64;

/// An entry on a disk.
pub(crate) struct StoredEntry {
    row: Row,
    /// Its number in the [`EntryIndex`], which is the same on all disks.
    pub(crate) number: u32,
    /// Its decoded content, if that is readable.
    pub(crate) statement: Rc<Option<Statement>>,
}

impl StoredEntry {
    /// Whether it is about an event, like an edit or an approval. Only such entries can be erased.
    pub(crate) fn is_of_event(&self) -> bool {
        matches!(self.row.entry.link.kind, EDIT | 11..=13 | 22 | 23 | SIGN_OFF | 27 | 28)
    }
}

impl Deref for StoredEntry {
    type Target = Row;

    fn deref(&self) -> &Row {
        &self.row
    }
}

/// The facts about an entry that hold on every disk.
struct EntryFacts {
    number: u32,
    statement: Rc<Option<Statement>>,
    /// Its stored forms, one for each verdict.
    copies: Vec<Rc<StoredEntry>>,
}

/// All entries that any office ever stored, with a number for each.
#[derive(Default)]
pub(crate) struct EntryIndex {
    facts: BTreeMap<EntryHash, EntryFacts>,
    /// Each entry's ancestors, including itself.
    ancestors: Vec<Entries>,
    /// For each event: each edit's number, and its highest operation counter.
    edits: BTreeMap<About, Vec<(u32, u32)>>,
    /// The edits whose counter is out of range, or leaves too few numbers for their operations.
    pub(crate) misnumbered: Entries,
    /// The entries' statements about resources.
    pub(crate) reserved: Reserved,
}

impl EntryIndex {
    /// The number of an entry that some office has stored.
    pub(crate) fn number_of(&self, hash: &EntryHash) -> Option<u32> {
        self.facts.get(hash).map(|facts| facts.number)
    }

    /// The entry that has this number.
    pub(crate) fn hash(&self, number: u32) -> Option<EntryHash> {
        self.facts.iter().find(|(_, facts)| facts.number == number).map(|(hash, _)| *hash)
    }

    /// An entry's ancestors, including itself.
    pub(crate) fn ancestors(&self, number: u32) -> &Entries {
        &self.ancestors[number as usize]
    }

    /// The highest operation counter among an event's edits that these parents are or descend from.
    pub(crate) fn highest_counter(&self, about: &About, parents: &[EntryHash]) -> u32 {
        let parents: Vec<u32> = parents.iter().filter_map(|hash| self.number_of(hash)).collect();
        let is_ancestor =
            |edit: u32| parents.iter().any(|parent| self.ancestors(*parent).has(edit));
        let edits = self.edits.get(about).into_iter().flatten();
        edits.filter(|(edit, _)| is_ancestor(*edit)).map(|(_, counter)| *counter).max().unwrap_or(0)
    }

    /// Adds a row, and returns the copy that all disks share.
    fn add(&mut self, row: Row) -> Rc<StoredEntry> {
        match self.facts.get(&row.hash) {
            None => self.register(&row),
            // A liar withheld its content, which another office has now supplied.
            Some(facts) if facts.statement.is_none() && row.entry.link.body.is_ok() => {
                self.decode(&row);
            }
            Some(_) => {}
        }
        let Some(facts) = self.facts.get_mut(&row.hash) else { unreachable!("it was noted") };
        let stored = StoredEntry { row, number: facts.number, statement: facts.statement.clone() };
        let stored = Rc::new(stored);
        facts.copies.push(stored.clone());
        stored
    }

    /// The shared copy, if some disk already has this entry with this verdict.
    fn shared_copy(&self, hash: &EntryHash, verdict: Verdict) -> Option<Rc<StoredEntry>> {
        self.facts.get(hash)?.copies.iter().find(|stored| stored.verdict == verdict).cloned()
    }

    /// Numbers a new entry, and computes its ancestors.
    fn register(&mut self, row: &Row) {
        let number = self.ancestors.len() as u32;
        let link = &row.entry.link;
        let parents: Vec<EntryHash> =
            link.parents.iter().copied().chain([row.entry.prev]).collect();
        let mut ancestors = Entries::default();
        for parent in parents.iter().filter_map(|hash| self.number_of(hash)) {
            ancestors.add(&self.ancestors[parent as usize]);
        }
        ancestors.insert(number);
        self.ancestors.push(ancestors);

        // An edit numbers its operations, one for each field, above those of the edits that it descends from. Its `counter`
        // is its highest number, and may be only so far ahead.
        if link.kind == EDIT {
            let step = link.counter.saturating_sub(self.highest_counter(&link.about, &parents));
            match (1..=LARGE_COUNTER_STEP_MAX).contains(&step) {
                true => self.edits.entry(link.about).or_default().push((number, link.counter)),
                false => self.misnumbered.insert(number),
            }
        }
        self.facts
            .insert(row.hash, EntryFacts { number, statement: Rc::new(None), copies: Vec::new() });
        self.decode(row);
    }

    /// Decodes an entry's content, if it has any.
    fn decode(&mut self, row: &Row) {
        let link = &row.entry.link;
        let Some(number) = self.number_of(&row.hash) else { return };
        let Ok(statement) = Statement::of(link) else { return };
        if let Statement::Edit(edit) = &statement {
            let parents: Vec<EntryHash> =
                link.parents.iter().copied().chain([row.entry.prev]).collect();
            let step = link.counter.saturating_sub(self.highest_counter(&link.about, &parents));
            if edit.fields.len() > step as usize {
                self.misnumbered.insert(number);
            }
        }
        if let Statement::Reservation(reservation) = &statement {
            self.reserved.note(number, row, reservation);
        }
        if let Some(facts) = self.facts.get_mut(&row.hash) {
            facts.statement = Rc::new(Some(statement));
        }
    }
}

/// Identifies the deliveries of one event to one system: the subscription and the UID.
pub(crate) type Key = (SubscriptionId, String);

/// The subscriptions, and their outstanding deliveries.
#[derive(Clone, Default)]
pub(crate) struct Outbox {
    pub(crate) subscriptions: BTreeMap<SubscriptionId, Subscription>,
    pub(crate) owed: BTreeMap<Key, Owed>,
    /// How often each subscription was removed, paused or resumed, or got another target, filter or secret.
    changes: BTreeMap<SubscriptionId, u64>,
}

impl Outbox {
    /// The names of a backup's subscriptions that have been changed since, even if they were changed back.
    pub(crate) fn changed_since(&self, backup: &Self) -> Vec<String> {
        let is_changed =
            |old: &&Subscription| self.changes.get(&old.id) != backup.changes.get(&old.id);
        backup.subscriptions.values().filter(is_changed).map(|old| old.name.clone()).collect()
    }

    fn set_subscriptions(&mut self, all: Vec<Subscription>) {
        let all: BTreeMap<SubscriptionId, Subscription> =
            all.into_iter().map(|subscription| (subscription.id, subscription)).collect();
        for (id, old) in &self.subscriptions {
            let is_unchanged = all.get(id).is_some_and(|new| has_same_settings(old, new));
            if !is_unchanged {
                *self.changes.entry(*id).or_default() += 1;
            }
        }
        self.subscriptions = all;
    }
}

fn has_same_settings(old: &Subscription, new: &Subscription) -> bool {
    old.target == new.target
        && old.filter == new.filter
        && old.secrets == new.secrets
        && old.pause == new.pause
}

/// Decodes the key of a row of [`Table::Owed`] or [`Table::Confirmed`].
pub(crate) fn subscription_and_event(key: &[u8]) -> Key {
    let (id, uid) = key.split_first_chunk().unwrap_or((&[0; 8], &[]));
    (SubscriptionId(u64::from_be_bytes(*id)), String::from_utf8_lossy(uid).into_owned())
}

/// What an office has made durable.
#[derive(Default)]
pub(crate) struct Disk {
    /// All rows, as the core reads them.
    pub(crate) store: Arc<Memory>,
    /// The local log.
    pub(crate) rows: Vec<Rc<StoredEntry>>,
    /// The entries in that log.
    pub(crate) held: Entries,
    /// The same before the latest transaction.
    pub(crate) before: Entries,
    /// Those that are not accepted.
    pub(crate) rejected: Entries,
    pub(crate) outbox: Outbox,
    /// With [`Mutation::Torn`]: the latest transaction's rows that appear only with the next one.
    late: Vec<Write>,
}

/// An independent copy: a write to one disk does not change the other. `store` is copied, which a derived `Clone` would share.
/// The entries in `rows` are immutable, and stay shared.
impl Clone for Disk {
    fn clone(&self) -> Self {
        let Self { store, rows, held, before, rejected, outbox, late } = self;
        Self {
            store: Arc::new(Memory::clone(store)),
            rows: rows.clone(),
            held: held.clone(),
            before: before.clone(),
            rejected: rejected.clone(),
            outbox: outbox.clone(),
            late: late.clone(),
        }
    }
}

impl Disk {
    /// Makes one transaction durable.
    ///
    /// # Errors
    /// An entry that leaves a gap, or a row that can't be read.
    pub(crate) fn commit(
        &mut self,
        entry_index: &mut EntryIndex,
        writes: &[Write],
        mutation: Mutation,
    ) -> Result<(), String> {
        self.before = self.held.clone();
        self.store.commit(&std::mem::take(&mut self.late));
        match mutation {
            Mutation::None => self.store.commit(writes),
            _ => {
                let writes = writes.iter().filter(|write| !mutation.loses(write)).cloned();
                let (late, writes): (Vec<Write>, Vec<Write>) =
                    writes.partition(|write| mutation.delays(write));
                self.store.commit(&writes);
                self.late = late;
            }
        }

        for write in writes {
            match write.table {
                Table::Entries => self.update_log(entry_index, write)?,
                Table::Subscriptions => {
                    let all = fasti_outbox::subscriptions(&*self.store)
                        .map_err(|error| error.to_string())?;
                    self.outbox.set_subscriptions(all);
                }
                Table::Owed => {
                    let (id, uid) = subscription_and_event(&write.key);
                    match fasti_outbox::owed(&*self.store, id, &uid)
                        .map_err(|error| error.to_string())?
                    {
                        Some(owed) => drop(self.outbox.owed.insert((id, uid), owed)),
                        None => drop(self.outbox.owed.remove(&(id, uid))),
                    }
                }
                _ => {}
            }
        }
        Ok(())
    }

    /// Updates the copy of the log from one of the store's rows. That has up to [`ENTRIES_PER_ROW`] entries,
    /// which may be new or have new verdicts.
    fn update_log(&mut self, entry_index: &mut EntryIndex, write: &Write) -> Result<(), String> {
        if write.value.is_none() {
            return Err("entries are deleted".into());
        }
        let number = write.key.as_slice().try_into().map_or(u32::MAX, u32::from_be_bytes);
        let first = number.saturating_mul(ENTRIES_PER_ROW);
        let store = Arc::clone(&self.store);
        let mut entries = LocalLog::new(&*store);
        let failed = |error: DiskError| format!("{:?}", error.0);

        for at in first..first.saturating_add(ENTRIES_PER_ROW) {
            let Some((hash, verdict)) = entries.verdict(at).map_err(failed)? else { break };
            let index = at as usize;
            let count = self.rows.len();
            if self.rows.get(index).is_some_and(|row| (row.hash, row.verdict) == (hash, verdict)) {
                continue;
            }
            if index > count {
                return Err(format!("entry {index} is written where {count} is the next"));
            }

            let stored = match entry_index.shared_copy(&hash, verdict) {
                Some(stored) => stored,
                None => entry_index.add(entries.row(at).map_err(failed)?),
            };
            self.held.insert(stored.number);
            match stored.verdict {
                Verdict::Accepted => self.rejected.remove(stored.number),
                _ => self.rejected.insert(stored.number),
            }
            match self.rows.get_mut(index) {
                Some(row) => *row = stored,
                None => self.rows.push(stored),
            }
        }
        Ok(())
    }

    /// Whether the entry with this number is there.
    pub(crate) fn holds(&self, number: u32) -> bool {
        self.held.has(number)
    }

    /// Whether the entry at this index in the local log still has its content.
    pub(crate) fn has_body(&self, place: usize) -> bool {
        log::row(&*self.store, place as u32).is_ok_and(|row| row.entry.link.body.is_ok())
    }

    /// Whether some events must still be merged again, because their entries' verdicts have changed.
    pub(crate) fn has_pending_merges(&self) -> bool {
        let mut found = false;
        let _ = self.store.range(Table::Refolds, &[], &mut |_, _| {
            found = true;
            false
        });
        found
    }

    /// Makes the node start a new log of its own, as it does on a copied disk.
    pub(crate) fn forget_own_log(&self) {
        self.store.commit(&begin_anew());
    }

    /// Deletes all rows of a table.
    fn forget(&self, table: Table) {
        let mut lost = Vec::new();
        let _ = self.store.range(table, &[], &mut |key, _| {
            lost.push(Write { table, key: key.into(), value: None });
            true
        });
        self.store.commit(&lost);
    }

    /// Deletes the rows that a core with this bug loses in a restart.
    pub(crate) fn forget_by(&self, mutation: Mutation) {
        match mutation {
            Mutation::ForgetOwed => self.forget(Table::Owed),
            Mutation::ForgetWatched => self.forget(Table::Watched),
            Mutation::VersionsFallBack => {
                let version = Write { table: Table::Meta, key: "version".into(), value: None };
                self.store.commit(&[version]);
            }
            _ => {}
        }
    }

    /// The disk that results from making a backup with the program, and restoring it.
    pub(crate) fn backed_up(&self) -> Self {
        let mut rows = Vec::new();
        for table in Table::ALL {
            let _ = self.store.range(table, &[], &mut |key, value| {
                let value = backup::row(table, key, value).ok().flatten();
                rows.extend(value.map(|bytes| Write {
                    table,
                    key: key.into(),
                    value: Some(bytes),
                }));
                true
            });
        }
        let copy = Self { store: Arc::default(), ..self.clone() };
        rows.push(backup::require_catch_up());
        copy.store.commit(&rows);
        let subscriptions = fasti_outbox::subscriptions(&*copy.store).unwrap_or_default();
        let subscriptions =
            subscriptions.into_iter().map(|subscription| (subscription.id, subscription)).collect();
        let changes = self.outbox.changes.clone();
        Self { outbox: Outbox { subscriptions, owed: BTreeMap::new(), changes }, ..copy }
    }
}
