//! A simulated disk: what survives a crash. Beside what the core wrote it keeps what the oracles want to know of that;
//! what is known of each entry is there once for all offices, as a thousand of them hold the same ones.

use std::collections::BTreeMap;
use std::ops::Deref;
use std::rc::Rc;
use std::sync::Arc;

use fasti_core::backup::{self, begin_anew};
use fasti_core::entry::{About, LARGE_COUNTER_STEP_MAX};
use fasti_core::ids::EntryHash;
use fasti_core::log::{self, Entries as LocalLog};
use fasti_core::outbox::{self, Owed, Subscription, SubscriptionId};
use fasti_core::row::{Row, Verdict};
use fasti_core::statement::{EDIT, SIGN_OFF, Statement};
use fasti_core::{Disk as _, DiskError, Memory, Table, Write};

use crate::entries::Entries;
use crate::mutation::Mutation;
use crate::world::reserved::Reserved;

/// An entry on a disk.
pub(crate) struct Kept {
    row: Row,
    /// The same on all disks.
    pub(crate) number: u32,
    /// What it says, if that can be read.
    pub(crate) said: Rc<Option<Statement>>,
}

impl Kept {
    /// Whether it is an edit or an approval: what can be erased.
    pub(crate) fn is_of_event(&self) -> bool {
        matches!(self.row.entry.link.kind, EDIT | 11..=13 | 22 | 23 | SIGN_OFF | 27 | 28)
    }
}

impl Deref for Kept {
    type Target = Row;

    fn deref(&self) -> &Row {
        &self.row
    }
}

/// What is known of an entry, wherever it is held.
struct Known {
    number: u32,
    said: Rc<Option<Statement>>,
    /// As it lies on disks: what became of it may differ.
    kept: Vec<Rc<Kept>>,
}

/// All entries that any office ever stored, with a number for each.
#[derive(Default)]
pub(crate) struct Shelf {
    known: BTreeMap<EntryHash, Known>,
    /// What lies under each, itself among it.
    under: Vec<Entries>,
    /// The edits of each event, with the highest numbers of their operations.
    edits: BTreeMap<About, Vec<(u32, u32)>>,
    /// Edits whose operations have numbers that they can't have, or for which there is no room below theirs.
    pub(crate) misnumbered: Entries,
    /// What they say of resources.
    pub(crate) reserved: Reserved,
}

impl Shelf {
    /// The number of an entry that some office has stored.
    pub(crate) fn known(&self, hash: &EntryHash) -> Option<u32> {
        self.known.get(hash).map(|it| it.number)
    }

    /// The entry that has this number.
    pub(crate) fn hash(&self, number: u32) -> Option<EntryHash> {
        self.known.iter().find(|(_, it)| it.number == number).map(|it| *it.0)
    }

    /// What lies under an entry, itself among it.
    pub(crate) fn under(&self, number: u32) -> &Entries {
        &self.under[number as usize]
    }

    /// The highest number of operations that edits of an event have which lie under these.
    pub(crate) fn highest_under(&self, about: &About, parents: &[EntryHash]) -> u32 {
        let parents: Vec<u32> = parents.iter().filter_map(|hash| self.known(hash)).collect();
        let is_ancestor = |edit: u32| parents.iter().any(|it| self.under(*it).has(edit));
        let edits = self.edits.get(about).into_iter().flatten();
        edits.filter(|it| is_ancestor(it.0)).map(|it| it.1).max().unwrap_or(0)
    }

    /// The row as all disks share it.
    fn keep(&mut self, row: Row) -> Rc<Kept> {
        match self.known.get(&row.hash) {
            None => self.note(&row),
            // A liar held back what it says, until somebody else was asked.
            Some(known) if known.said.is_none() && row.entry.link.body.is_ok() => self.read(&row),
            Some(_) => {}
        }
        let Some(known) = self.known.get_mut(&row.hash) else { unreachable!("it was noted") };
        let kept = Kept { row, number: known.number, said: known.said.clone() };
        let kept = Rc::new(kept);
        known.kept.push(kept.clone());
        kept
    }

    /// The same without a look at what it says, if some disk had it like this.
    fn kept(&self, hash: &EntryHash, verdict: Verdict) -> Option<Rc<Kept>> {
        self.known.get(hash)?.kept.iter().find(|it| it.verdict == verdict).cloned()
    }

    /// Finds out all about an entry that is new.
    fn note(&mut self, row: &Row) {
        let number = self.under.len() as u32;
        let link = &row.entry.link;
        let parents: Vec<EntryHash> =
            link.parents.iter().copied().chain([row.entry.prev]).collect();
        let mut under = Entries::default();
        for parent in parents.iter().filter_map(|hash| self.known(hash)) {
            under.add(&self.under[parent as usize]);
        }
        under.insert(number);
        self.under.push(under);
        if link.kind == EDIT {
            let room = link.counter.saturating_sub(self.highest_under(&link.about, &parents));
            match (1..=LARGE_COUNTER_STEP_MAX).contains(&room) {
                true => self.edits.entry(link.about).or_default().push((number, link.counter)),
                false => self.misnumbered.insert(number),
            }
        }
        self.known.insert(row.hash, Known { number, said: Rc::new(None), kept: Vec::new() });
        self.read(row);
    }

    /// Finds out what an entry says.
    fn read(&mut self, row: &Row) {
        let link = &row.entry.link;
        let (Some(number), Ok(said)) = (self.known(&row.hash), Statement::of(link)) else { return };
        if let Statement::Edit(edit) = &said {
            let parents: Vec<EntryHash> =
                link.parents.iter().copied().chain([row.entry.prev]).collect();
            let room = link.counter.saturating_sub(self.highest_under(&link.about, &parents));
            if edit.fields.len() > room as usize {
                self.misnumbered.insert(number);
            }
        }
        if let Statement::Reservation(said) = &said {
            self.reserved.note(number, row, said);
        }
        if let Some(known) = self.known.get_mut(&row.hash) {
            known.said = Rc::new(Some(said));
        }
    }
}

/// What is owed of an event to a system.
pub(crate) type Key = (SubscriptionId, String);

/// Subscriptions, and what is owed to them.
#[derive(Clone, Default)]
pub(crate) struct Outbox {
    pub(crate) subscriptions: BTreeMap<SubscriptionId, Subscription>,
    pub(crate) owed: BTreeMap<Key, Owed>,
}

/// What the key of a row of [`Table::Owed`] or [`Table::Confirmed`] says.
pub(crate) fn subscription_and_event(key: &[u8]) -> Key {
    let (id, uid) = key.split_first_chunk().unwrap_or((&[0; 8], &[]));
    (SubscriptionId(u64::from_be_bytes(*id)), String::from_utf8_lossy(uid).into_owned())
}

/// What an office has made durable.
#[derive(Default)]
pub(crate) struct Disk {
    /// All of it, as the core reads it.
    pub(crate) store: Arc<Memory>,
    /// The local log.
    pub(crate) rows: Vec<Rc<Kept>>,
    /// Which entries are there.
    pub(crate) held: Entries,
    /// Which were there before the latest transaction.
    pub(crate) before: Entries,
    /// Which of them count for nothing.
    pub(crate) rejected: Entries,
    pub(crate) outbox: Outbox,
    /// Of the latest transaction, with [`Mutation::Torn`]: what shows only with the next one.
    late: Vec<Write>,
}

/// Another disk with the same on it.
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
        shelf: &mut Shelf,
        writes: &[Write],
        mutation: Mutation,
    ) -> Result<(), String> {
        self.before = self.held.clone();
        self.store.commit(&std::mem::take(&mut self.late));
        match mutation {
            Mutation::None => self.store.commit(writes),
            _ => {
                let writes = writes.iter().filter(|it| !mutation.loses(it)).cloned();
                let (late, writes): (Vec<Write>, Vec<Write>) =
                    writes.partition(|it| mutation.delays(it));
                self.store.commit(&writes);
                self.late = late;
            }
        }
        for write in writes {
            match write.table {
                Table::Entries => self.take_entries(shelf, write)?,
                Table::Subscriptions => {
                    let all = outbox::subscriptions(&*self.store).map_err(|it| it.to_string())?;
                    self.outbox.subscriptions = all.into_iter().map(|it| (it.id, it)).collect();
                }
                Table::Owed => {
                    let (id, uid) = subscription_and_event(&write.key);
                    match outbox::owed(&*self.store, id, &uid).map_err(|it| it.to_string())? {
                        Some(owed) => drop(self.outbox.owed.insert((id, uid), owed)),
                        None => drop(self.outbox.owed.remove(&(id, uid))),
                    }
                }
                _ => {}
            }
        }
        Ok(())
    }

    /// Notes what is new in a row, or counts for something else.
    fn take_entries(&mut self, shelf: &mut Shelf, write: &Write) -> Result<(), String> {
        if write.value.is_none() {
            return Err("entries are deleted".into());
        }
        let number = write.key.as_slice().try_into().map_or(u32::MAX, u32::from_be_bytes);
        let first = number.saturating_mul(64);
        let store = Arc::clone(&self.store);
        let mut entries = LocalLog::new(&*store);
        let failed = |error: DiskError| format!("{:?}", error.0);
        for at in first..first.saturating_add(64) {
            let Some((hash, verdict)) = entries.verdict(at).map_err(failed)? else { break };
            let (index, count) = (at as usize, self.rows.len());
            if self.rows.get(index).is_some_and(|it| (it.hash, it.verdict) == (hash, verdict)) {
                continue;
            }
            if index > count {
                return Err(format!("entry {index} is written where {count} is the next"));
            }
            let kept = match shelf.kept(&hash, verdict) {
                Some(kept) => kept,
                None => shelf.keep(entries.row(at).map_err(failed)?),
            };
            self.held.insert(kept.number);
            match kept.verdict {
                Verdict::Accepted => self.rejected.remove(kept.number),
                _ => self.rejected.insert(kept.number),
            }
            match self.rows.get_mut(index) {
                Some(row) => *row = kept,
                None => self.rows.push(kept),
            }
        }
        Ok(())
    }

    /// Whether the entry with this number is there.
    pub(crate) fn holds(&self, number: u32) -> bool {
        self.held.has(number)
    }

    /// Whether what an entry says is there.
    pub(crate) fn has_body(&self, place: usize) -> bool {
        log::row(&*self.store, place as u32).is_ok_and(|row| row.entry.link.body.is_ok())
    }

    /// Whether some events have yet to be merged anew, as other entries count than before.
    pub(crate) fn owes_refolds(&self) -> bool {
        let mut owes = false;
        let _ = self.store.range(Table::Refolds, &[], &mut |_, _| {
            owes = true;
            false
        });
        owes
    }

    /// The node can't know any more which log it was writing.
    pub(crate) fn forget_own_log(&self) {
        self.store.commit(&begin_anew());
    }

    /// All rows of a table are gone.
    fn forget(&self, table: Table) {
        let mut lost = Vec::new();
        let _ = self.store.range(table, &[], &mut |key, _| {
            lost.push(Write { table, key: key.into(), value: None });
            true
        });
        self.store.commit(&lost);
    }

    /// What a core with this bug doesn't find here when it is opened.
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

    /// What is restored of it from a backup that the program made.
    pub(crate) fn backed_up(&self) -> Self {
        let mut rows = Vec::new();
        for table in Table::ALL {
            let _ = self.store.range(table, &[], &mut |key, value| {
                let value = backup::row(table, key, value).ok().flatten();
                rows.extend(value.map(|it| Write { table, key: key.into(), value: Some(it) }));
                true
            });
        }
        let copy = Self { store: Arc::default(), ..self.clone() };
        rows.push(backup::require_catch_up());
        copy.store.commit(&rows);
        let subscriptions = outbox::subscriptions(&*copy.store).unwrap_or_default();
        let subscriptions = subscriptions.into_iter().map(|it| (it.id, it)).collect();
        Self { outbox: Outbox { subscriptions, owed: BTreeMap::new() }, ..copy }
    }
}
