//! Computes admissions, removals and erasures from the entries on an office's disk, as docs/protocol.md specifies them.
//! `members` compares the results with the core's. The core is trusted only for the order in which removals are decided.
//!
//! A *forgery ID* is the number in a title that a malicious member has forged. An `OfficeId` is a key, and an office gets a new
//! one by a rotation (`Succeed`, which it signs itself) or a replacement (`Replace`, which an admin signs).

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use fasti_base::ids::OfficeId;
use fasti_events::event::Leaf;
use fasti_replication::log::row::Verdict;
use fasti_replication::statement::Statement;

use crate::world::disk::{EntryIndex, StoredEntry};
use crate::world::lies::FORGED_PREFIX;

/// An office's log. Its methods identify entries by their indexes in `rows`.
#[derive(Clone, Copy)]
pub(super) struct StoredLog<'a> {
    pub(super) rows: &'a [Rc<StoredEntry>],
    pub(super) entry_index: &'a EntryIndex,
}

impl StoredLog<'_> {
    pub(super) fn author(&self, at: usize) -> OfficeId {
        self.rows[at].entry.log.author
    }

    pub(super) fn statement(&self, at: usize) -> Option<&Statement> {
        self.rows[at].statement.as_ref().as_ref()
    }

    pub(super) fn counts(&self, at: usize) -> bool {
        self.rows[at].verdict == Verdict::Accepted
    }

    pub(super) fn descends_from(&self, at: usize, old: usize) -> bool {
        self.entry_index.ancestors(self.rows[at].number).has(self.rows[old].number)
    }

    /// The statements of the entries that count, with their indexes.
    pub(super) fn counting(&self) -> impl Iterator<Item = (usize, &Statement)> {
        let counting = (0..self.rows.len()).filter(|at| self.counts(*at));
        counting.filter_map(|at| Some((at, self.statement(at)?)))
    }

    /// The removals that count, each with its index and the removed key.
    pub(super) fn removals(&self) -> Vec<(usize, OfficeId)> {
        let removal = |(at, statement): (usize, &Statement)| match statement {
            Statement::Remove(remove) => Some((at, remove.office)),
            _ => None,
        };
        let mut removals: Vec<_> = self.counting().filter_map(removal).collect();

        // A replacement revokes every key of the office that does not descend from it, unless that is revoked already.
        for (at, statement) in self.counting() {
            let Statement::Replace(replace) = statement else { continue };
            let keys = office_keys(self.rows, replace.office);
            for (key, admissions) in self.admissions() {
                let is_later = admissions
                    .iter()
                    .any(|admission| *admission == at || self.descends_from(*admission, at));
                let is_revoked = removals.iter().any(|&(removal, removed)| {
                    if removed != key {
                        return false;
                    }
                    let is_by_same_office = keys.contains(&self.author(removal));
                    is_by_same_office || self.descends_from(at, removal)
                });
                if keys.contains(&key) && !is_later && !is_revoked {
                    removals.push((at, key));
                }
            }
        }
        removals
    }

    /// The entries that count and admit each key.
    pub(super) fn admissions(&self) -> BTreeMap<OfficeId, Vec<usize>> {
        let mut found: BTreeMap<OfficeId, Vec<usize>> = BTreeMap::new();
        for (at, statement) in self.counting() {
            let office = match statement {
                Statement::Admit(admit) => admit.office,
                Statement::Succeed(succeed) => succeed.office,
                Statement::Replace(replace) => replace.request.key,
                Statement::Found(_) => self.author(at),
                _ => continue,
            };
            found.entry(office).or_default().push(at);
        }
        found
    }

    /// The entries that are cut off: those of a removed office that none of its removals descends from. Its activations
    /// stay. So do its admissions, unless it already knew of its removal.
    pub(super) fn cut_off(&self) -> BTreeSet<usize> {
        let mut removals: BTreeMap<OfficeId, Vec<usize>> = BTreeMap::new();
        for (at, office) in self.removals() {
            removals.entry(office).or_default().push(at);
        }

        let is_cut = |at: &usize| {
            let Some(removals) = removals.get(&self.author(*at)) else { return false };
            let is_exempt = match self.statement(*at) {
                Some(Statement::Activate(_)) => true,
                Some(Statement::Admit(_)) => {
                    !removals.iter().any(|removal| self.descends_from(*at, *removal))
                }
                _ => false,
            };
            !is_exempt && !removals.iter().any(|removal| self.descends_from(*removal, *at))
        };
        (0..self.rows.len()).filter(is_cut).collect()
    }

    /// The entries about erased events that do not descend from the erasure.
    pub(super) fn erased(&self) -> BTreeSet<usize> {
        let mut erased = BTreeSet::new();
        for (erasure, statement) in self.counting() {
            let Statement::Erase(erase) = statement else { continue };
            erased.extend((0..self.rows.len()).filter(|at| {
                self.rows[*at].is_of_event()
                    && erase.events.contains(&self.rows[*at].entry.link.about)
                    && !self.descends_from(*at, erasure)
            }));
        }
        erased
    }

    /// The forgery IDs in an entry's edits.
    pub(super) fn forgery_ids(&self, at: usize) -> impl Iterator<Item = u64> {
        let fields = match self.statement(at) {
            Some(Statement::Edit(edit)) => &edit.fields[..],
            _ => &[],
        };
        fields.iter().flat_map(|(_, leaf)| match leaf {
            Some(Leaf::Text(text)) => forgery_ids(text),
            _ => Vec::new(),
        })
    }
}

/// The keys that any entry tries to remove or replace, whether it counts or not.
pub(crate) fn removal_targets(rows: &[Rc<StoredEntry>]) -> impl Iterator<Item = OfficeId> {
    rows.iter().flat_map(move |row| match &*row.statement {
        Some(Statement::Remove(remove)) => BTreeSet::from([remove.office]),
        Some(Statement::Replace(replace)) => {
            &office_keys(rows, replace.office) - &BTreeSet::from([replace.request.key])
        }
        _ => BTreeSet::new(),
    })
}

/// The keys that rotations and replacements with any verdict connect to this one.
pub(super) fn office_keys(rows: &[Rc<StoredEntry>], key: OfficeId) -> BTreeSet<OfficeId> {
    let mut first_keys = BTreeMap::new();
    for row in rows {
        let (old, new) = match &*row.statement {
            Some(Statement::Succeed(succeed)) => (row.entry.log.author, succeed.office),
            Some(Statement::Replace(replace)) => (replace.office, replace.request.key),
            _ => continue,
        };
        let first = *first_keys.entry(old).or_insert(old);
        first_keys.insert(new, first);
    }
    let first = *first_keys.entry(key).or_insert(key);
    first_keys.into_iter().filter(|(_, other)| *other == first).map(|(key, _)| key).collect()
}

/// The forgery IDs in a text.
pub(super) fn forgery_ids(text: &str) -> Vec<u64> {
    let number = |rest: &str| rest.split_once('.')?.0.parse().ok();
    text.split(FORGED_PREFIX).skip(1).filter_map(number).collect()
}
