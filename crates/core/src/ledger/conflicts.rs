//! What was edited two ways, or approved and then changed: what waits for people to decide it. How it is shown and decided is
//! `edit`'s.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::json;

use super::Ledger;
use crate::disk::Table;
use crate::events::event;
use crate::ids::EntryHash;
use crate::log::graph::Index;
use crate::model::EventView;
use crate::state::documents::Changed;

#[derive(Default)]
pub(crate) struct Conflicts {
    /// Fields that were edited two ways; with an empty path, events that were cancelled and edited at once.
    pub(crate) fields: BTreeSet<(String, String)>,
    /// Policies of which what was approved isn't what shows, or isn't one.
    pub(crate) policies: BTreeSet<String>,
    /// Policies that may have become, or ceased to be, one of those.
    pub(super) watched: BTreeSet<String>,
    /// Events whose bookings may have become something that a person has to decide, or ceased to be.
    pub(super) booked: BTreeSet<String>,
    /// Histories beside others of which an admin said that they were looked into, by the entries that say so.
    pub(crate) reviews: BTreeMap<Index, Vec<EntryHash>>,
}

impl Ledger {
    /// Looks again at policies that may have become contested, or ceased to be.
    pub(super) fn find_contested_policies(&mut self) {
        for uid in std::mem::take(&mut self.conflicts.watched) {
            match self.is_contested_policy(&uid) {
                true => self.conflicts.policies.insert(uid),
                false => self.conflicts.policies.remove(&uid),
            };
        }
    }

    /// Finds anew what of an event is edited two ways.
    pub(super) fn find_conflicts(
        &mut self,
        uid: &str,
        changed: &Changed,
        event: Option<&EventView>,
    ) {
        let says =
            |name: &&str| event.is_some_and(|it| it.event.get(*name) == Some(&json!("cancelled")));
        let is_cancelled = event::STATUSES.iter().any(says);
        let cancelled = is_cancelled && self.is_cancelled_at_once(uid, changed);
        self.note_conflict(uid, "", cancelled);
        let mut paths: Vec<String> = changed.paths.iter().cloned().collect();
        if changed.anew {
            let is_field = |path: &str| !path.is_empty() && !path.starts_with('/');
            let of_it = |it: &&(String, String)| it.0 == uid && is_field(&it.1);
            let open = self.conflicts.fields.iter().filter(of_it).map(|it| it.1.clone());
            paths =
                self.events.paths(&self.pages, &self.graph, uid).into_iter().chain(open).collect();
        }
        // How an event was written elsewhere is no question for people.
        let contested = self.events.contested(&self.pages, &self.graph, uid);
        for path in paths.iter().filter(|path| !event::is_kept(path)) {
            let open = contested.contains(path) && {
                let values = self.events.values(&self.pages, &self.graph, uid, path);
                values.windows(2).any(|pair| pair[0].leaf != pair[1].leaf)
            };
            self.note_conflict(uid, path, open);
        }
    }

    /// Whether an event is cancelled, and was edited by somebody who did not know that.
    fn is_cancelled_at_once(&self, uid: &str, changed: &Changed) -> bool {
        let cancelled_by = self.cancelled_by(uid);
        if cancelled_by.is_empty() {
            return false;
        }
        // Only an entry about that ends it, or makes earlier ones count that didn't.
        if changed.anew || changed.paths.iter().any(|path| event::is_status(path)) {
            let history = self.history_of(uid);
            return history.iter().any(|at| self.is_concurrent(*at, &cancelled_by));
        }
        self.conflicts.fields.contains(&(uid.to_owned(), String::new()))
            || changed.by.iter().any(|at| self.is_concurrent(*at, &cancelled_by))
    }

    pub(super) fn note_conflict(&mut self, uid: &str, path: &str, open: bool) {
        let id = (uid.to_owned(), path.to_owned());
        let key = [uid.as_bytes(), &[0], path.as_bytes()].concat();
        if open && self.conflicts.fields.insert(id.clone()) {
            self.pages.put(Table::Conflicts, &key, Vec::new());
        } else if !open && self.conflicts.fields.remove(&id) {
            self.pages.remove(Table::Conflicts, &key);
        }
    }

    /// The entries by which an event is cancelled.
    pub(crate) fn cancelled_by(&self, uid: &str) -> Vec<Index> {
        let cancelled = |path| {
            let values = self.events.values(&self.pages, &self.graph, uid, path);
            // What shows counts.
            let shows = values.last().is_some_and(|it| event::is_cancelled(&it.leaf));
            let values =
                values.into_iter().filter(move |it| shows && event::is_cancelled(&it.leaf));
            values.filter_map(|it| self.graph.index_by_prefix(&it.by))
        };
        event::STATUSES.into_iter().flat_map(cancelled).collect()
    }
}
