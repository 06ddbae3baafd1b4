//! A set of one event's edits: their merged values, and their latest writes, including removals, which a document forgets.
//!
//! A [`Leaf`] is one field's value. Concurrent edits leave several live values. [`Rules`] orders those, and the newest one shows.
//!
//! If a write-back replaces a value that its author had not seen, it has an overwrite mark for that field, and the replaced write
//! stays open: users can still choose it.
//!
//! For example, Boston raises a limit from 50 to 60. An HR system that still has 50 then writes back 70. Its edit descends from
//! Boston's, so only 70 is live. But it has a mark, so 60 is open too, and [`Edits::overwritten`] offers both.
//!
//! Each edit keeps the rules of the feature level at which it was written, so that an upgrade changes no earlier result:
//!
//! | From level | Rule |
//! |---|---|
//! | 2 | A removal counts as a write |
//! | 3 | Clearing a policy's term conflicts with a concurrent value |
//! | 5 | So does removing an amendment's term. A replaced value that a merge would lose is offered again |
//! | 6 | So does clearing any field that users edit |

pub(crate) mod clears;
pub(crate) mod wholes;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use fasti_events::document::{Edit, Written, author, written_by};
use fasti_events::event::{AMENDMENTS, FieldEdits, Flat, Leaf, LeafExt as _};
use fasti_events::{overwrite, undecided};
use fasti_policy::fields::DOCUMENTS;
use fasti_policy::marks::{self, is_clearable};
use fasti_replication::log::graph::Index;
use fasti_replication::statement::annotation::Cause;

use self::wholes::Whole;
use super::ancestry::Ancestry;
use super::edit_set::EditSet;
use super::ranking::Rules;
use super::reconcile::{AcceptedEdits, Merged, Variants};

/// The limit on the concurrent writes to one field that are compared.
const WRITES_MAX: usize = 16;

/// One value of a field, or its removal, and the edit that it comes from.
pub type Side = (Index, Option<Leaf>);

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

/// By path, each field's distinct live values, newest first.
pub(crate) type Writes = BTreeMap<String, Vec<Write>>;

/// A selection of one event's edits, with the rules that merge them.
#[derive(Clone)]
pub struct Edits<'a> {
    pub(crate) rules: Rules<'a>,
    /// Whether the event has a policy's UID.
    pub(super) is_policy: bool,
    /// Reads the edits. Its `live` searches may skip those whose values were all replaced, to keep a long history fast.
    pub(super) set: EditSet<'a>,
}

/// The result of applying a set of edits, before any rule chooses among concurrent values.
#[derive(Default)]
struct AppliedEdits {
    /// Each field's live values, with their edits.
    live: BTreeMap<String, Vec<(Index, Written)>>,
    last_edit: Option<Index>,
    has_concurrent_edits: bool,
    /// Whether an edit removed a policy's term.
    clears_term: bool,
    /// Whether an edit left a text conflict open.
    has_undecided: bool,
}

impl<'a> Edits<'a> {
    /// The latest writes to the selected paths.
    ///
    /// Removals from before level 2 are left out, because they never caused a conflict.
    pub(crate) fn latest(&self, selects: impl Fn(&str) -> bool) -> Writes {
        let graph = self.rules.graph;
        let mut live: BTreeMap<String, Vec<Side>> = BTreeMap::new();
        for at in self.set.live(&selects) {
            let fields = self.set.read(at).into_iter().flat_map(|edit| edit.fields);
            for (path, leaf) in fields.filter(|(path, _)| selects(path)) {
                let sides = live.entry(path).or_default();
                sides.retain(|(old, _)| !graph.is_ancestor(*old, &[at]));
                if leaf.is_some() || self.rules.is_level_2(at) {
                    sides.push((at, leaf));
                }
            }
        }

        let grouped = live.into_iter().map(|(path, sides)| {
            let writes = self.group_by_value(&path, sides);
            (path, writes)
        });
        grouped.collect()
    }

    /// Joins the sides that have equal values, newest first.
    fn group_by_value(&self, path: &str, mut sides: Vec<Side>) -> Vec<Write> {
        self.rules.sort_newest_first(&mut sides, Some(path), |(at, _)| *at);

        let mut writes: Vec<Write> = Vec::new();
        for (at, leaf) in sides.into_iter().take(WRITES_MAX) {
            match writes.iter_mut().find(|write| write.leaf == leaf) {
                Some(write) => write.writers.push(at),
                None => writes.push(Write { leaf, writers: vec![at] }),
            }
        }
        writes
    }

    /// A field's concurrent values, newest first. Each has the others' edits that it does not clash with.
    pub(crate) fn variants(&self, path: &str) -> Vec<Side> {
        let ancestry = self.ancestry();
        let mut writes = ancestry.latest_writes(path, &|_| true);
        writes.retain(|(_, value)| !value.is_null());

        // Values that clash whole have no merge, and stay as they were written.
        let merged = ancestry.merge(path, writes.clone()).unwrap_or_default();
        let sides = writes.iter().enumerate();
        sides.map(|(nth, (at, own))| (*at, Leaf::of(merged.get(nth).unwrap_or(own)))).collect()
    }

    /// Whether a field was removed and set concurrently, and those edits merge.
    pub(super) fn merges_removal(&self, path: &str) -> bool {
        path == DOCUMENTS.path() && self.ancestry().merge_with_removal(path).is_some()
    }

    /// The writes of each field that no edit has replaced without an overwrite mark, ancestors first.
    pub fn open_writes(&self) -> BTreeMap<String, Vec<Side>> {
        let graph = self.rules.graph;
        let mut open: BTreeMap<String, Vec<Side>> = BTreeMap::new();
        let mut marked = BTreeSet::new();
        for at in self.set.live_or_overwritten() {
            let fields = self.set.read(at).into_iter().flat_map(|edit| edit.fields);
            let (marks, fields): (FieldEdits, FieldEdits) =
                fields.partition(|(path, _)| overwrite::is_mark(path));
            for (path, leaf) in fields {
                let is_marked = !marks.is_empty() && marks.contains_key(&overwrite::mark(&path));
                if is_marked {
                    marked.insert(path.clone());
                }
                let writes = open.entry(path).or_default();
                if !is_marked {
                    writes.retain(|(old, _)| !graph.is_ancestor(*old, &[at]));
                }
                writes.push((at, leaf));
            }
        }

        for path in marked {
            if let Some(removal) = clears::of_overwritten_object(self, &open, &path) {
                open.entry(path).or_default().insert(0, (removal, None));
            }
        }
        open
    }

    /// The fields in which a write-back replaced another value unseen, and those that were cleared and set concurrently,
    /// with the values and removals that await a decision. Those are ordered by counter, so each precedes its ancestors.
    pub fn overwritten(&self) -> BTreeMap<String, Vec<Side>> {
        let graph = self.rules.graph;
        let mut open = self.open_writes();
        open.retain(|path, writes| {
            let lost = self.lost_in_merge(path, writes);
            writes.extend(lost);
            writes.sort_by_cached_key(|(at, _)| {
                Reverse((graph.node(*at).counter, graph.node(*at).hash))
            });
            writes.truncate(WRITES_MAX);

            writes.iter().any(|write| self.overrides_another(path, write, writes))
        });
        open
    }

    /// Whether a write replaced a different value that is still `open`, or is a removal that conflicts with one.
    fn overrides_another(&self, path: &str, (edit, value): &Side, open: &[Side]) -> bool {
        let is_clashing_removal = || value.is_none() && self.can_removal_conflict(path, *edit);
        let clears = |(writer, other): &Side| match (value, other) {
            (None, Some(other)) => clears::conflicts(self, path, *edit, (*writer, other)),
            _ => false,
        };
        let replaces = |(old, _): &Side| self.rules.graph.is_ancestor(*old, &[*edit]);

        let mut different = open.iter().filter(|(_, other)| other != value);
        different.any(|other| replaces(other) || is_clashing_removal() || clears(other))
    }

    /// The fields that a clear of level 6 hides.
    pub(crate) fn cleared(&self) -> BTreeSet<String> {
        if !self.rules.has_level_6() {
            return BTreeSet::new();
        }
        clears::cleared(self, &self.latest(clears::is_edited_by_users))
    }

    /// The values that edits of level 6 left in several forms.
    pub(crate) fn wholes(&self) -> Vec<Whole> {
        if !self.rules.has_level_6() {
            return Vec::new();
        }
        let mut found = wholes::find(self, &self.latest(|_| true));
        found.retain(|whole| whole.is_level_6(self));
        found
    }

    /// The values that a write-back among the `open` writes replaced, and that only edits concurrent with it have followed.
    ///
    /// Such an edit stands in for the value while its own is offered. But if it merges with the write-back, the replaced
    /// value is their base, so the write-back wins every part that the edit left alone. Empty below level 5.
    ///
    /// For example, Boston changes a text's first paragraph. A write-back that has not seen this restores the old paragraph, while
    /// Denver edits the second paragraph of Boston's text. The merge has the old first paragraph and Denver's second, so Boston's
    /// wording would be in no offered value.
    fn lost_in_merge(&self, path: &str, open: &[Side]) -> BTreeMap<Index, Option<Leaf>> {
        let mut lost = BTreeMap::new();

        // Ancestors come first, so comparing neighbors is enough.
        if !open.windows(2).any(|pair| self.rules.are_concurrent(pair[0].0, pair[1].0)) {
            return lost;
        }
        let is_write_back = |at: Index| self.is_level_5(at) && self.has_overwrite_mark(at, path);
        let write_backs = Vec::from_iter(open.iter().filter(|(at, _)| is_write_back(*at)));
        if write_backs.is_empty() {
            return lost;
        }

        let ancestry = self.ancestry();
        let merged = self.changed_by_merge(path, open);
        for (write_back, new_value) in write_backs {
            let precedes =
                |at: Index| at != *write_back && self.rules.graph.is_ancestor(at, &[*write_back]);
            for replaced in ancestry.writes(path, &precedes) {
                let is_lost =
                    merged.iter().any(|side| self.stands_in_for(side, &replaced, *write_back));
                let (old_edit, old_value) = replaced;
                let is_open = open.iter().any(|(at, _)| *at == old_edit);
                if is_lost && old_value != *new_value && !is_open {
                    lost.insert(old_edit, old_value);
                }
            }
        }
        lost
    }

    /// The `open` writes of level 5 whose value is offered only as part of a merge that changed its meaning.
    fn changed_by_merge<'w>(&self, path: &str, open: &'w [Side]) -> Vec<&'w Side> {
        let offered = self.variants(path);
        let is_changed = |(edit, own): &&Side| {
            let Some((_, Some(variant))) = offered.iter().find(|(at, _)| at == edit) else {
                return false;
            };
            self.is_level_5(*edit) && own.as_ref().is_some_and(|own| !variant.means(own))
        };
        open.iter().filter(is_changed).collect()
    }

    /// Whether a side continues a value that a concurrent write-back replaced.
    fn stands_in_for(&self, side: &Side, replaced: &Side, write_back: Index) -> bool {
        let (edit, value) = side;
        let (old_edit, old_value) = replaced;
        // A value that was rejected or undone is not offered again.
        let withdraws = self.rules.authorship(*edit).cause == Cause::Restored && value != old_value;
        self.rules.are_concurrent(*edit, write_back)
            && self.rules.graph.is_ancestor(*old_edit, &[*edit])
            && !withdraws
    }

    fn is_level_5(&self, at: Index) -> bool {
        self.rules.lowest_level([at]) >= undecided::LEVEL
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
        if !self.is_policy {
            return false;
        }
        if is_clearable(path) {
            return self.rules.is_level_3(removal) && !self.merges_removal(path);
        }
        is_amended(path) && self.is_level_5(removal)
    }

    /// The result of all merge rules except the choice of a whole schedule. `None` without edits.
    ///
    /// A field is *contested* if it has several live values, and *disputed* if a user must choose among them.
    ///
    /// For a state that is read once, this is quicker than building a document.
    pub(super) fn merge(&self) -> Option<Merged> {
        let rules = self.rules;
        let AppliedEdits { live, last_edit, has_concurrent_edits, clears_term, has_undecided } =
            self.replay();
        let values = |path: &str| {
            let values = live.get(path).into_iter().flatten();
            rules.ranked(path, values.map(|(_, value)| value.clone()).collect())
        };

        // Pick each field's winner. Then apply the rules that combine values.
        let mut merged =
            Merged { may_clash: has_concurrent_edits, has_undecided, ..Merged::default() };
        for (path, writes) in &live {
            if let Some(winner) = values(path).pop() {
                merged.fields.insert(path.clone(), winner);
            }
            if writes.len() > 1 {
                merged.contested.insert(path.clone());
            }
        }
        // `reconcile` combines concurrent values where it can, such as edits of two paragraphs. Those are then not contested.
        let source = AcceptedEdits { rules, edits: &|| self.set.clone(), values: &values };
        source.reconcile(&mut merged, &mut Variants::new());

        // List the fields that await a decision.
        let differs =
            |path: &&String| values(path).windows(2).any(|pair| pair[0].leaf != pair[1].leaf);
        merged.disputed = merged.contested.iter().filter(differs).cloned().collect();
        let may_clear_and_set = clears_term && merged.may_clash;
        if may_clear_and_set || live.keys().any(|path| overwrite::is_mark(path)) {
            merged.disputed.extend(self.overwritten().into_keys());
        }

        last_edit.is_some().then_some(merged)
    }

    /// Applies the edits, ancestors first.
    fn replay(&self) -> AppliedEdits {
        let graph = self.rules.graph;
        let is_term = |path: &str| self.is_policy && is_term(path);
        let mut replay = AppliedEdits::default();
        for at in self.set.live_or_empty() {
            let Some(edit) = self.set.read(at) else { continue };
            let node = graph.node(at);
            let is_known = |old: Index| graph.is_ancestor(old, &node.parents);
            replay.has_concurrent_edits |= replay.last_edit.is_some_and(|last| !is_known(last));
            replay.last_edit = Some(at);

            let by = author(&node.hash);
            let mut written = written_by(&Edit { by, counter: node.counter, fields: &edit.fields });
            for (path, _) in edit.fields {
                let new = written.remove(&path);
                replay.clears_term |= new.is_none() && is_term(&path);
                replay.has_undecided |= undecided::is_mark(&path);

                let values = replay.live.entry(path).or_default();
                values.retain(|(old, _)| !is_known(*old));
                values.extend(new.map(|new| (at, new)));
            }
        }

        // The search for live edits may have skipped some that matter to these flags.
        replay.has_concurrent_edits =
            replay.has_concurrent_edits || self.set.lists_concurrent_edits();
        replay.clears_term = replay.clears_term || self.set.lists_removal(is_term);
        replay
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

    /// Narrows the selection.
    pub fn only(&self, includes: impl Fn(Index) -> bool + 'a) -> Self {
        Self { set: self.set.only(includes), ..*self }
    }
}

/// Whether removing a policy's field can conflict with a concurrent value.
fn is_term(path: &str) -> bool {
    is_clearable(path) || is_amended(path) || clears::is_edited_by_users(path)
}

/// Whether a field is a term of an amendment.
fn is_amended(path: &str) -> bool {
    path.starts_with(AMENDMENTS) && !marks::is_mark(path) && !marks::is_bookkeeping(path)
}
