//! One event's stored [`Row`], and the [`Open`] event into which edits are merged.
//!
//! The event's [`Document`] has each field's live values. The row lists all of the event's entries, and counts how many its
//! stored document reflects. Opening the event applies the rest.
//!
//! An [`Author`] is the prefix of an entry's hash, by which a document names the edit that wrote a value.

use std::cell::{OnceCell, RefCell};
use std::collections::BTreeMap;

use fasti_base::disk::{Pages, Table};
use fasti_events::document::{Author, Broken, Document, Edit, author};
use fasti_events::event::Leaf;
use fasti_events::merge::SIDES_MAX;
use fasti_policy::{self as policy, marks};
use fasti_replication::log::entry::About;
use fasti_replication::log::graph::{Graph, Index};
use fasti_replication::log::row::Verdict;
use fasti_replication::statement::{EDIT, EventEdit, Statement};
use serde::{Deserialize, Serialize};

use super::edits::{clears, wholes};
use super::newest::Newest;
use super::past::{Past, PastEntry};
use super::reconcile::Variants;
use super::{Changed, EditEntry, edit_of, keeps_conflict, times};

/// In [`Table::Meta`], followed by an [`About`]: present while [`Open::may_clash`] is true.
const MAY_CLASH: &[u8] = b"concurrent schedule/";

/// An event's row in [`Table::Events`], by its [`About`].
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Row {
    /// All edits and approvals about the event, with any verdict.
    pub(super) past: Past,
    /// The erasures, with any verdict. Each erases all entries except its descendants.
    pub(super) erased_by: Vec<Index>,
    /// How many entries of `past` the fields below reflect. The others are folded when the event is opened.
    pub(super) folded: u32,
    /// The accepted edits that no other one descends from, in order of arrival.
    pub(super) latest: Vec<Index>,
    /// The counter and author of the first edit. It is the same on every node: the one with the lowest counter.
    pub(super) created: Option<(u32, Author)>,
    /// Empty while the event has only one edit, which is read instead.
    #[serde(with = "serde_bytes")]
    document: Vec<u8>,
    /// See [`Document::load`].
    left: u32,
    /// The reason why this release cannot merge the event, if it cannot.
    broken: Option<String>,
}

/// An event whose document is loaded.
#[derive(Clone)]
pub(super) struct Open {
    pub(super) uid: String,
    pub(super) row: Row,
    pub(super) document: Result<Document, Broken>,
    /// The entries that were folded since it was opened. Their values are often replaced soon, and this spares a lookup.
    known: BTreeMap<Author, Index>,
    /// A cache of the merges of concurrent values, because merging a value reads the history.
    pub(super) variants: RefCell<Variants>,
    /// A cache of the schedules that show in place of conflicting ones, until the next edit.
    pub(super) newest: OnceCell<Newest>,
    /// Whether concurrent edits may conflict in the schedule, or by a removal. Otherwise merging needs no history.
    pub(super) may_clash: bool,
    /// The stored value of `may_clash`.
    stored_may_clash: bool,
    /// `None` if nothing was folded since the last save.
    pub(super) changed: Option<Changed>,
    /// Whether the row must be saved, even if the event is unchanged.
    pub(super) is_unsaved: bool,
}

impl Row {
    pub(super) fn read(pages: &Pages, about: &About) -> Self {
        pages.read_as(Table::Events, &about.0).unwrap_or_default()
    }

    /// This row's entries and erasures, with the merge result of `other`.
    pub(super) fn with_merge_of(self, other: Self) -> Self {
        Self { past: self.past, erased_by: self.erased_by, ..other }
    }
}

impl Open {
    pub(super) fn empty(uid: &str, row: Row) -> Self {
        Self {
            uid: uid.to_owned(),
            row,
            document: Ok(Document::new()),
            known: BTreeMap::new(),
            variants: RefCell::default(),
            newest: OnceCell::new(),
            may_clash: false,
            stored_may_clash: false,
            changed: None,
            is_unsaved: false,
        }
    }

    /// Loads the row's document, and folds the deferred entries.
    pub(super) fn new(uid: &str, row: Row, pages: &Pages, graph: &Graph, about: &About) -> Self {
        let mut open = Self::empty(uid, row);
        // A single edit cannot clash, which spares a read.
        open.may_clash =
            open.row.folded > 1 && pages.read(Table::Meta, &may_clash_key(about)).is_some();
        open.stored_may_clash = open.may_clash;

        open.document = match &open.row.broken {
            Some(why) => Err(Broken::Panicked(why.clone())),
            None if open.row.document.is_empty() => Ok(of_only_edit(graph, &open.row)),
            None => Document::load(&open.row.document, open.row.left),
        };
        if open.row.folded < open.row.past.count {
            open.fold_rest(pages, graph, about);
        }
        open
    }

    /// Folds all entries that the document does not reflect yet. The event then counts as rebuilt.
    pub(super) fn fold_rest(&mut self, pages: &Pages, graph: &Graph, about: &About) {
        let rest = self.row.past.after(pages, about, self.row.folded);
        self.row.folded = self.row.past.count;

        // Within a batch, edits bypass Automerge, and `tighten` passes only the result to it.
        let nodes = rest.iter().map(|entry| graph.node(entry.at));
        let edits = nodes.filter(|node| node.kind == EDIT && node.verdict == Verdict::Accepted);
        let is_batch = edits.count() > 1;
        if is_batch && let Ok(document) = &mut self.document {
            document.loosen();
        }
        for PastEntry { at, counter, .. } in rest {
            if let Some(edit) = edit_of(graph, at) {
                self.fold(graph, EditEntry { at, counter, edit });
            }
        }
        if is_batch
            && let Ok(document) = &mut self.document
            && let Err(broken) = document.tighten()
        {
            self.document = Err(broken);
        }

        let Changed { is_concurrent, overwrites, .. } = self.changed.take().unwrap_or_default();
        self.changed =
            Some(Changed { is_rebuilt: true, is_concurrent, overwrites, ..Changed::default() });
    }

    /// Applies one accepted edit.
    pub(super) fn fold(&mut self, graph: &Graph, entry: EditEntry) {
        let EditEntry { at, counter, edit } = entry;
        let node = graph.node(at);
        let by = author(&node.hash);
        let paths = || edit.fields.iter().map(|(path, _)| path);

        self.row.latest.retain(|old| !graph.is_ancestor(*old, &node.parents));
        self.row.latest.push(at);
        let is_concurrent = self.row.latest.len() > 1;
        let first = self.row.created.unwrap_or((counter, by));
        self.row.created = Some(first.min((counter, by)));

        let may_clash = is_concurrent && self.can_clash(&edit);

        // The edit replaces the values that its ancestors wrote.
        let known = &self.known;
        let is_ancestor = |by: &Author| {
            let old = known.get(by).copied().or_else(|| graph.index_by_prefix(by));
            old.is_some_and(|old| graph.is_ancestor(old, &node.parents))
        };
        if let Ok(document) = &mut self.document
            && let Err(broken) =
                document.edit(&Edit { by, counter, fields: &edit.fields }, is_ancestor)
        {
            self.document = Err(broken);
        }
        self.known.insert(by, at);

        // Drop the outdated caches. If the last search found no conflict, only this edit can start one.
        self.variants.get_mut().retain(|cached, _| paths().all(|path| path != cached));
        if self.newest.take().is_some_and(|newest| !newest.has_clash) {
            self.may_clash = false;
        }
        self.may_clash |= may_clash;

        let changed = self.changed.get_or_insert_default();
        changed.overwrites |= paths().any(|path| keeps_conflict(path));
        changed.by.push(at);
        changed.is_concurrent |= is_concurrent;

        // Collecting sorted paths needs no search for each.
        let edited_paths = edit.fields.into_iter().map(|(path, _)| path);
        if changed.paths.is_empty() {
            changed.paths = edited_paths.collect();
        } else {
            changed.paths.extend(edited_paths);
        }
    }

    /// Whether a concurrent edit, which is not applied yet, can start a clash. See [`Self::may_clash`].
    fn can_clash(&self, edit: &EventEdit) -> bool {
        let is_policy = policy::candidate_id(&self.uid).is_some();
        edit.fields.iter().any(|(path, leaf)| {
            let is_term = is_policy && marks::is_clearable(path);
            if times::is_relevant(path) || is_term {
                return true;
            }
            clears::is_edited_by_users(path) && !self.only_changes_plain_value(path, leaf.as_ref())
        })
    }

    /// Whether a write gives another plain value to a property that has only such values, as a new title does.
    ///
    /// If a concurrent edit has removed that property, it clashes with the present values already.
    fn only_changes_plain_value(&self, path: &str, leaf: Option<&Leaf>) -> bool {
        let Ok(document) = &self.document else { return false };
        if path.contains('/') || !leaf.is_some_and(wholes::is_plain) {
            return false;
        }

        let values = document.values(path);
        let prefix = format!("{path}/");
        // With more values, a search may have left out a removal.
        (1..=SIDES_MAX).contains(&values.len())
            && values.iter().all(|value| wholes::is_plain(&value.leaf))
            && !document.paths().iter().any(|other| other.starts_with(&prefix))
    }

    /// Stores the row, if needed. Returns the event's changes since the last call.
    pub(super) fn save(&mut self, pages: &mut Pages, about: &About) -> Option<Changed> {
        let is_unsaved = std::mem::take(&mut self.is_unsaved);
        let Some(changed) = self.changed.take() else {
            if is_unsaved {
                pages.put_as(Table::Events, &about.0, &self.row);
            }
            return None;
        };

        match &self.document {
            Ok(document) => {
                self.row.document = document.save().unwrap_or_default();
                self.row.left = document.left();
            }
            Err(broken) => self.row.broken = Some(broken.to_string()),
        }
        pages.put_as(Table::Events, &about.0, &self.row);

        match (self.stored_may_clash, self.may_clash) {
            (false, true) => pages.put(Table::Meta, &may_clash_key(about), Vec::new()),
            (true, false) => pages.remove(Table::Meta, &may_clash_key(about)),
            _ => {}
        }
        self.stored_may_clash = self.may_clash;
        Some(changed)
    }
}

fn may_clash_key(about: &About) -> Vec<u8> {
    [MAY_CLASH, &about.0].concat()
}

/// The document of an event that has at most one edit.
fn of_only_edit(graph: &Graph, row: &Row) -> Document {
    let mut document = Document::new();
    let Some(at) = row.latest.first() else { return document };
    let node = graph.node(*at);
    if let Some(body) = graph.body(*at)
        && let Ok(Statement::Edit(EventEdit { fields, .. })) =
            Statement::decode(node.kind, &body.statement)
    {
        let edit = Edit { by: author(&node.hash), counter: node.counter, fields: &fields };
        // There is nothing to merge, and so nothing to fail.
        let _ = document.edit(&edit, |_| false);
    }
    document
}
