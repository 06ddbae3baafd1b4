//! A set of one event's edits: their merged values, and their latest writes, including removals, which a document forgets.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use fasti_events::document::{Edit, Written, author, written_by};
use fasti_events::event::{AMENDMENTS, FieldEdits, Flat, Leaf, LeafExt as _};
use fasti_events::{overwrite, undecided};
use fasti_policy::fields::DOCUMENTS;
use fasti_policy::marks::{self, is_clearable};
use fasti_replication::log::graph::Index;
use fasti_replication::statement::annotation::Cause;

use super::ancestry::Ancestry;
use super::edit_set::EditSet;
use super::ranking::Rules;
use super::reconcile::{Merged, Source, Variants};

/// The limit on the concurrent writes to one field that are compared.
const WRITES_MAX: usize = 16;

/// One value of a field, or its removal, and the edit that it comes from.
pub(crate) type Side = (Index, Option<Leaf>);

/// A value or a removal, and the edits that wrote it without being overwritten.
pub(crate) struct Write {
    pub(crate) leaf: Option<Leaf>,
    /// Newest first, and not empty.
    pub(crate) writers: Vec<Index>,
}

impl Write {
    /// Whether each of its edits is concurrent with all of these.
    pub(super) fn is_concurrent(&self, rules: Rules<'_>, others: &[Index]) -> bool {
        self.writers.iter().all(|at| others.iter().all(|other| rules.are_concurrent(*at, *other)))
    }
}

pub(crate) type Writes = BTreeMap<String, Vec<Write>>;

#[derive(Clone)]
pub(crate) struct Edits<'a> {
    pub(crate) rules: Rules<'a>,
    /// Whether the event has a policy's UID.
    pub(super) is_policy: bool,
    pub(super) set: EditSet<'a>,
}

impl<'a> Edits<'a> {
    /// The latest writes to the selected paths.
    ///
    /// Removals from before level 2 are left out, because they never caused a conflict.
    pub(crate) fn latest(&self, selects: impl Fn(&str) -> bool) -> Writes {
        let (rules, graph) = (self.rules, self.rules.graph);
        let mut live: BTreeMap<String, Vec<(Index, Option<Leaf>)>> = BTreeMap::new();
        for at in self.set.live(&selects) {
            let fields = self.set.read(at).into_iter().flat_map(|edit| edit.fields);
            for (path, leaf) in fields.filter(|(path, _)| selects(path)) {
                let writes = live.entry(path).or_default();
                writes.retain(|(old, _)| !graph.is_ancestor(*old, &[at]));
                if leaf.is_some() || rules.is_level_2(at) {
                    writes.push((at, leaf));
                }
            }
        }
        let group = |path: &str, mut writes: Vec<(Index, Option<Leaf>)>| {
            rules.sort_newest_first(&mut writes, Some(path), |(at, _)| *at);
            let mut groups: Vec<Write> = Vec::new();
            for (at, leaf) in writes.into_iter().take(WRITES_MAX) {
                match groups.iter_mut().find(|group| group.leaf == leaf) {
                    Some(group) => group.writers.push(at),
                    None => groups.push(Write { leaf, writers: vec![at] }),
                }
            }
            groups
        };
        live.into_iter().map(|(path, writes)| (path.clone(), group(&path, writes))).collect()
    }

    /// A field's concurrent values, newest first. Each has the others' edits that it does not clash with.
    pub(crate) fn variants(&self, path: &str) -> Vec<Side> {
        let ancestry = self.ancestry();
        let mut writes = ancestry.latest_writes(path, &|_| true);
        writes.retain(|(_, value)| !value.is_null());
        let merged = ancestry.merge(path, writes.clone()).unwrap_or_default();
        let sides = writes.iter().enumerate();
        sides.map(|(nth, (at, own))| (*at, Leaf::of(merged.get(nth).unwrap_or(own)))).collect()
    }

    /// Whether a field was removed and set concurrently, and those edits merge.
    pub(super) fn merges_removal(&self, path: &str) -> bool {
        path == DOCUMENTS.path() && self.ancestry().merge_with_removal(path).is_some()
    }

    /// The writes of each field that no edit has replaced without an overwrite mark, ancestors first.
    pub(crate) fn open_writes(&self) -> BTreeMap<String, Vec<Side>> {
        let graph = self.rules.graph;
        let mut open: BTreeMap<String, Vec<(Index, Option<Leaf>)>> = BTreeMap::new();
        for at in self.set.live_or_overwritten() {
            let fields = self.set.read(at).into_iter().flat_map(|edit| edit.fields);
            let (marks, fields): (FieldEdits, FieldEdits) =
                fields.partition(|(path, _)| overwrite::is_mark(path));
            for (path, leaf) in fields {
                let is_marked = !marks.is_empty() && marks.contains_key(&overwrite::mark(&path));
                let writes = open.entry(path).or_default();
                writes.retain(|(old, _)| is_marked || !graph.is_ancestor(*old, &[at]));
                writes.push((at, leaf));
            }
        }
        open
    }

    /// The fields in which a write-back replaced another value unseen, and the terms that were cleared and set concurrently,
    /// with the values and removals that await a decision. Those are ordered by counter, so each precedes its ancestors.
    pub(crate) fn overwritten(&self) -> BTreeMap<String, Vec<(Index, Option<Leaf>)>> {
        let graph = self.rules.graph;
        let mut open = self.open_writes();
        open.retain(|path, writes| {
            let lost = self.lost_in_merge(path, writes);
            writes.extend(lost);
            writes.sort_by_cached_key(|(at, _)| {
                Reverse((graph.node(*at).counter, graph.node(*at).hash))
            });
            writes.truncate(WRITES_MAX);
            writes.iter().any(|(new, value)| {
                let clears = || value.is_none() && self.can_removal_conflict(path, *new);
                writes.iter().any(|(old, other)| {
                    other != value && (graph.is_ancestor(*old, &[*new]) || clears())
                })
            })
        });
        open
    }

    /// The values that a write-back among the `open` writes replaced, and that only edits concurrent with it have followed.
    ///
    /// Such an edit stands in for the value while its own is offered. But if it merges with the write-back, the replaced
    /// value is their base, so the write-back wins every part that the edit left alone. Empty below level 5.
    fn lost_in_merge(&self, path: &str, open: &[Side]) -> BTreeMap<Index, Option<Leaf>> {
        let (rules, graph) = (self.rules, self.rules.graph);
        let is_level_5 = |at: Index| rules.lowest_level([at]) >= undecided::LEVEL;
        // Ancestors come first, so comparing neighbors is enough.
        let has_concurrent = open.windows(2).any(|two| rules.are_concurrent(two[0].0, two[1].0));
        let write_backs = Vec::from_iter(open.iter().filter(|(at, _)| {
            has_concurrent && is_level_5(*at) && self.has_overwrite_mark(*at, path)
        }));
        let mut lost = BTreeMap::new();
        if write_backs.is_empty() {
            return lost;
        }
        let (ancestry, offered) = (self.ancestry(), self.variants(path));
        let merged = Vec::from_iter(open.iter().filter(|(at, own)| {
            let variant =
                offered.iter().find(|(by, _)| by == at).and_then(|(_, leaf)| leaf.as_ref());
            is_level_5(*at) && variant.zip(own.as_ref()).is_some_and(|(new, own)| !new.means(own))
        }));
        for (write_back, new) in write_backs {
            let precedes = |at: Index| at != *write_back && graph.is_ancestor(at, &[*write_back]);
            for (old, value) in ancestry.writes(path, &precedes) {
                let is_lost = merged.iter().any(|(at, own)| {
                    // A value that was rejected or undone is not offered again.
                    let withdraws = rules.authorship(*at).cause == Cause::Restored && *own != value;
                    rules.are_concurrent(*at, *write_back)
                        && graph.is_ancestor(old, &[*at])
                        && !withdraws
                });
                if is_lost && value != *new && open.iter().all(|(at, _)| *at != old) {
                    lost.insert(old, value);
                }
            }
        }
        lost
    }

    pub(crate) fn has_overwrite_mark(&self, at: Index, path: &str) -> bool {
        let mark = overwrite::mark(path);
        self.set.read(at).is_some_and(|edit| edit.fields.iter().any(|(other, _)| *other == mark))
    }

    fn ancestry(&self) -> Ancestry<'_> {
        Ancestry { rules: self.rules, set: self.set.clone() }
    }

    /// Whether an edit's removal of a field conflicts with a concurrent value. Otherwise the value wins.
    fn can_removal_conflict(&self, path: &str, removal: Index) -> bool {
        match self.is_policy {
            true if is_clearable(path) => {
                self.rules.is_level_3(removal) && !self.merges_removal(path)
            }
            true if is_amended(path) => self.rules.lowest_level([removal]) >= undecided::LEVEL,
            _ => false,
        }
    }

    /// The result of all merge rules except the choice of a whole schedule. `None` without edits.
    ///
    /// For a state that is read once, this is quicker than building a document.
    pub(super) fn merge(&self) -> Option<Merged> {
        let (rules, graph) = (self.rules, self.rules.graph);
        let mut live: BTreeMap<String, Vec<(Index, Written)>> = BTreeMap::new();
        let (mut merged, mut previous, mut clears) = (Merged::default(), None, false);
        for at in self.set.live_or_empty() {
            let Some(edit) = self.set.read(at) else { continue };
            let node = graph.node(at);
            let is_known = |old: Index| graph.is_ancestor(old, &node.parents);
            merged.may_clash |= previous.replace(at).is_some_and(|old| !is_known(old));
            let (by, counter) = (author(&node.hash), node.counter);
            let mut written = written_by(&Edit { by, counter, fields: &edit.fields });
            for (path, _) in edit.fields {
                let new = written.remove(&path);
                clears |= new.is_none() && is_term(&path);
                merged.has_undecided |= undecided::is_mark(&path);
                let values = live.entry(path).or_default();
                values.retain(|(old, _)| !is_known(*old));
                values.extend(new.map(|new| (at, new)));
            }
        }
        merged.may_clash = merged.may_clash || self.set.lists_concurrent_edits();
        clears = clears || self.set.lists_removal(is_term);

        let values = |path: &str| {
            let values = live.get(path).into_iter().flatten();
            rules.ranked(path, values.map(|(_, value)| value.clone()).collect())
        };
        for (path, all) in &live {
            merged.fields.extend(values(path).pop().map(|winner| (path.clone(), winner)));
            merged.contested.extend((all.len() > 1).then(|| path.clone()));
        }
        Source { rules, edits: &|| self.set.clone(), values: &values }
            .reconcile(&mut merged, &mut Variants::new());
        let differs =
            |path: &&String| values(path).windows(2).any(|two| two[0].leaf != two[1].leaf);
        merged.disputed = merged.contested.iter().filter(differs).cloned().collect();
        if clears && merged.may_clash || live.keys().any(|path| overwrite::is_mark(path)) {
            merged.disputed.extend(self.overwritten().into_keys());
        }
        previous.map(|_| merged)
    }

    /// The set without the edits that are concurrent with this one.
    pub(super) fn side(&self, head: Index) -> Self {
        let rules = self.rules;
        self.only(move |at| !rules.are_concurrent(at, head))
    }

    /// The fields that an edit and its ancestors merge to.
    pub(super) fn after(&self, edit: Index) -> Flat {
        let graph = self.rules.graph;
        let known = self.only(move |at| graph.is_ancestor(at, &[edit]));
        known.merge().unwrap_or_default().flat()
    }

    pub(crate) fn only(&self, includes: impl Fn(Index) -> bool + 'a) -> Self {
        Self { set: self.set.only(includes), ..*self }
    }
}

/// Whether removing a field can conflict with a concurrent value.
fn is_term(path: &str) -> bool {
    is_clearable(path) || is_amended(path)
}

/// Whether a field is a term of an amendment.
fn is_amended(path: &str) -> bool {
    path.starts_with(AMENDMENTS) && !marks::is_mark(path) && !marks::is_bookkeeping(path)
}
