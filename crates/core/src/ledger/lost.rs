//! Changes of single occurrences that an event has no more: somebody moved its series who did not know of them. They don't show,
//! or such an occurrence would take place twice, and a person decides what becomes of them.

use std::collections::BTreeSet;

use fasti_calendar::{ADDED, lost};
use serde_json::Value;

use super::Ledger;
use crate::error::Object;
use crate::events::document::Written;
use crate::events::event::{self, FieldEdits, Flat, Leaf};
use crate::events::place::says_when;
use crate::log::graph::Index;
use crate::state::documents::Changed;

const OVERRIDES: &str = "recurrenceOverrides";

/// How such a one is marked among an event's conflicts. No path of a field begins so.
const MARK: &str = "/lost/";

/// The recurrence id of what is marked so.
pub(crate) fn marked(path: &str) -> Option<&str> {
    path.strip_prefix(MARK)
}

/// Where what an override says begins.
pub(crate) fn path_of(id: &str) -> String {
    format!("{OVERRIDES}/{id}/")
}

/// The recurrence id that a path is about.
pub(crate) fn id_of(path: &str) -> Option<&str> {
    path.strip_prefix(OVERRIDES)?.strip_prefix('/')?.split('/').next()
}

/// An event without them.
pub(crate) fn drop_lost(event: &mut Object) {
    let lost = lost(event);
    if let Some(Value::Object(overrides)) = event.get_mut(OVERRIDES) {
        overrides.retain(|id, _| !lost.contains(id));
        if overrides.is_empty() && !lost.is_empty() {
            event.shift_remove(OVERRIDES);
        }
    }
}

/// The same of its fields.
pub(crate) fn without_lost(mut flat: Flat) -> Flat {
    let overrides = format!("{OVERRIDES}/");
    if flat.range(overrides.clone()..).next().is_some_and(|it| it.0.starts_with(&overrides)) {
        for id in lost(&event::unflatten(&flat)) {
            let path = path_of(&id);
            flat.retain(|it, _| !it.starts_with(&path));
        }
    }
    flat
}

/// Marks the occurrences that an edit adds and says more of, as nobody could tell them from lost ones. `flat` is what it edits.
pub(crate) fn mark_added(flat: &Flat, shown: &mut Object, edits: &mut FieldEdits) {
    if !shown.contains_key(OVERRIDES) {
        return;
    }
    for id in fasti_calendar::added(&event::unflatten(flat), shown) {
        shown[OVERRIDES][&id][ADDED] = Value::Bool(true);
        let path = path_of(&id) + ADDED;
        match flat.contains_key(&path) {
            // An app that doesn't know the mark takes it away.
            true => drop(edits.remove(&path)),
            false => drop(edits.insert(path, Some(Leaf::Bool(true)))),
        }
    }
}

impl Ledger {
    /// What is said of an occurrence now takes the place of what was lost there: whoever says it has not seen that.
    pub(crate) fn clear_lost(&self, uid: &str, flat: &Flat, edits: &mut FieldEdits) {
        let said = edits.iter().filter(|it| it.1.is_some() && it.0.starts_with(OVERRIDES));
        let said: BTreeSet<String> = said.filter_map(|it| id_of(it.0).map(str::to_owned)).collect();
        if said.is_empty() {
            return;
        }
        let is_lost = |path: &String| {
            !flat.contains_key(path) && id_of(path).is_some_and(|id| said.contains(id))
        };
        for path in self.whole(uid).into_keys().filter(is_lost) {
            edits.entry(path).or_insert(None);
        }
    }

    /// Whether an event has any.
    pub(crate) fn has_lost(&self, uid: &str) -> bool {
        self.marks(uid).next().is_some()
    }

    fn marks(&self, uid: &str) -> impl Iterator<Item = &String> {
        let marks = (uid.to_owned(), MARK.to_owned())..(uid.to_owned(), format!("{MARK}~"));
        self.conflicts.fields.range(marks).map(|it| &it.1)
    }

    /// Whether a recurrence id is one of those.
    pub(crate) fn is_lost(&self, uid: &str, id: &str) -> bool {
        self.conflicts.fields.contains(&(uid.to_owned(), format!("{MARK}{id}")))
    }

    /// What was said of an occurrence that the event has no more, by path.
    pub(crate) fn lost_fields(&self, uid: &str, id: &str) -> Flat {
        let (mut fields, path) = (self.whole(uid), path_of(id));
        fields.retain(|it, _| it.starts_with(&path));
        fields
    }

    /// Who said the last of that in the network.
    pub(crate) fn lost_by(&self, uid: &str, id: &str) -> Option<Index> {
        let fields = self.events.fields(&self.pages, &self.graph, uid).unwrap_or_default();
        let of_it = fields.into_iter().filter(|it| id_of(&it.0) == Some(id));
        let last = of_it.map(|it| it.1).max_by_key(|it| (it.counter, it.by))?;
        self.graph.index_by_prefix(&last.by)
    }

    /// Who changed last when the series takes place.
    pub(crate) fn moved_series(&self, uid: &str) -> Option<Index> {
        let fields = self.events.fields(&self.pages, &self.graph, uid).unwrap_or_default();
        let of_series = |it: &(String, Written)| says_when(&it.0) && !it.0.starts_with(OVERRIDES);
        let last = fields.into_iter().filter(of_series).max_by_key(|it| (it.1.counter, it.1.by));
        self.graph.index_by_prefix(&last?.1.by)
    }

    /// Finds anew which changes of an event are lost.
    pub(super) fn find_lost(&mut self, uid: &str, changed: &Changed, event: Option<&Object>) {
        let known: Vec<String> = self.marks(uid).cloned().collect();
        let recurs = event.is_some_and(|it| it.keys().any(|name| name.starts_with("recurrence")));
        if !recurs && known.is_empty() && !changed.paths.iter().any(|it| it.starts_with(OVERRIDES))
        {
            return;
        }
        let is_alone = self.own(uid).is_some_and(|it| it.is_alone);
        let lost = match event {
            Some(_) if !is_alone => lost(&event::unflatten(&self.whole(uid))),
            _ => Vec::new(),
        };
        let found: Vec<String> = lost.iter().map(|id| format!("{MARK}{id}")).collect();
        for path in known.iter().filter(|path| !found.contains(path)) {
            self.note_conflict(uid, path, false);
        }
        for path in &found {
            self.note_conflict(uid, path, true);
        }
    }
}
