//! The merge rules of feature levels 2 and above, which apply on top of the field-by-field merge.
//!
//! They read only the live values and the accepted edits, and store nothing. The result is
//! therefore the same in any order of arrival, and for past states.
//!
//! Concurrent edits can leave a field with several live values, of which the field-by-field merge picks one. A rule here
//! *settles* a field by giving it a combined value instead. A rule depends on the feature level at which the edits were written,
//! so that activating a level changes no earlier result.

use std::collections::{BTreeMap, BTreeSet};

use fasti_events::document::{self, Written};
use fasti_events::event::{self, Flat, Leaf, LeafExt as _};
use fasti_events::merge::Shape;
use fasti_events::merge::stored::lines;
use fasti_events::privacy::{self, BUSY, Privacy};
use fasti_events::time_fields::{self, DURATION, FIRST_DAY, LAST_DAY, RULES, START};
use fasti_policy::fields::DOCUMENTS;
use fasti_policy::{days, parse_day};
use fasti_replication::log::graph::Index;

use super::ancestry::Ancestry;
use super::edit_set::EditSet;
use super::ranking::Rules;

/// The limit on the texts that are merged in one event below level 4.
const TEXTS_MAX: usize = 8;
/// The limit on the values that are merged in one event from level 4.
const VALUES_MAX: usize = 256;
/// The limit on the participants without an address that are examined in one event.
const GUESTS_MAX: usize = 64;
const PARTICIPANTS: &str = "participants/";
const TITLE: &str = "title";

/// By path, what each live value becomes in a merge, in the order of the values. `None` where they clash whole.
pub(super) type Variants = BTreeMap<String, Option<Vec<Leaf>>>;

/// An event's merged state.
#[derive(Clone, Default)]
pub(super) struct Merged {
    /// The winning values.
    pub(super) fields: BTreeMap<String, Written>,
    /// The fields with several live values that no rule combines.
    pub(super) contested: BTreeSet<String>,
    /// Those among them whose values differ, and those that a write-back overwrote. Set only for past states.
    pub(super) disputed: BTreeSet<String>,
    pub(super) removed_guests: Vec<RemovedGuest>,
    /// Present if an edit of level 6 made the event private.
    pub(super) hidden_details: Option<HiddenDetails>,
    /// False only if no concurrent edits of the schedule conflict, and no value is both set and cleared or replaced whole.
    pub(super) may_clash: bool,
    /// Whether an edit left a text conflict open. Only a merge of the history sets it.
    pub(super) has_undecided: bool,
}

/// A participant that one edit removed while concurrent edits changed it.
#[derive(Clone)]
pub(crate) struct RemovedGuest {
    /// `participants/ID`.
    pub(crate) path: String,
    pub(crate) remover: Index,
    /// The live values inside it, which are hidden.
    pub(crate) hidden: BTreeMap<String, Written>,
}

/// The details that other edits wrote while one made their event private.
#[derive(Clone)]
pub struct HiddenDetails {
    /// The edit that made it private.
    pub(crate) hidden_by: Index,
    /// By path, the live values in ascending order of rank.
    pub values: BTreeMap<String, Vec<Written>>,
}

/// The accepted edits of one event, or some of them.
pub(super) struct AcceptedEdits<'a, 'set> {
    pub(super) rules: Rules<'a>,
    /// Called only by the rules that need the history.
    pub(super) edits: &'a dyn Fn() -> EditSet<'set>,
    /// The live values of a field.
    pub(super) values: &'a dyn Fn(&str) -> Vec<Written>,
}

impl AcceptedEdits<'_, '_> {
    /// Applies all rules. `cache` has results that are valid until their field is edited.
    pub(super) fn reconcile(&self, merged: &mut Merged, cache: &mut Variants) {
        if self.rules.activations.is_empty() {
            return;
        }

        self.merge_values(merged, cache);
        self.merge_removed_documents(merged);
        self.raise_sequence(merged);
        if merged.fields.contains_key(FIRST_DAY) {
            self.follow_days(merged, START, &[FIRST_DAY]);
            self.follow_days(merged, DURATION, &[FIRST_DAY, LAST_DAY]);
            self.follow_days(merged, RULES, &[LAST_DAY]);
        }
        self.hide_private_details(merged);
        self.hide_removed_guests(merged);
    }

    /// Shows only the shared fields of an event that an edit of level 6 made private. That edit removed the details that its
    /// author knew, so any others are concurrent with it.
    fn hide_private_details(&self, merged: &mut Merged) {
        if !merged.fields.contains_key(Privacy::FIELD) || merged.is_always_shared() {
            return;
        }
        let is_restriction = |value: &Written| {
            let writer = self.rules.graph.index_by_prefix(&value.by)?;
            let applies =
                Privacy::is_restricted(Some(&value.leaf)) && self.rules.is_level_6(writer);
            applies.then(|| (writer, value.clone()))
        };
        let settings = (self.values)(Privacy::FIELD);
        let Some((hidden_by, setting)) = settings.iter().rev().find_map(is_restriction) else {
            return;
        };

        let busy = Leaf::Text(BUSY.into());
        let mut values = BTreeMap::new();
        for (path, _) in merged.fields.extract_if(.., |path, _| !privacy::is_shared(path)) {
            merged.contested.remove(&path);
            let mut hidden = (self.values)(&path);
            hidden.retain(|value| path != TITLE || value.leaf != busy);
            if path != Privacy::FIELD && !hidden.is_empty() {
                values.insert(path, hidden);
            }
        }

        merged.fields.insert(TITLE.into(), Written { leaf: busy, ..setting });
        merged.fields.insert(Privacy::FIELD.into(), setting);
        merged.hidden_details = Some(HiddenDetails { hidden_by, values });
    }

    /// Merges the contested texts, lists and other values that have parts.
    fn merge_values(&self, merged: &mut Merged, cache: &mut Variants) {
        let is_level_4 = |path: &&String| {
            self.writers(&(self.values)(path)).iter().all(|at| self.rules.is_level_4(*at))
        };
        let (newer, older): (Vec<_>, Vec<_>) = merged.contested.iter().partition(is_level_4);
        let by_parts = newer.into_iter().filter(|path| Shape::of(path).is_some());
        let by_parts = Vec::from_iter(by_parts.take(VALUES_MAX).cloned());
        let by_lines = older.into_iter().filter(|path| lines::is_mergeable(path));
        let by_lines = Vec::from_iter(by_lines.take(TEXTS_MAX).cloned());

        for path in by_parts {
            let variants = cache.entry(path.clone()).or_insert_with(|| self.variants(&path));
            merged.settle_variants(path, variants.as_deref());
        }
        for path in by_lines {
            let merge = || self.merge_text(&path).map(|text| vec![Leaf::Text(text)]);
            let variants = cache.entry(path.clone()).or_insert_with(merge);
            merged.settle_variants(path, variants.as_deref());
        }
    }

    /// The original terms store an empty list of documents as no field. So a removal merges like an empty list, and a merge
    /// that leaves no document removes the field.
    fn merge_removed_documents(&self, merged: &mut Merged) {
        let path = DOCUMENTS.path();
        if merged.may_clash
            && merged.fields.contains_key(&path)
            && let Some(list) = self.ancestry().merge_with_removal(&path)
        {
            merged.settle(&path, list);
        }
        if merged.fields.get(&path).is_some_and(|list| list.leaf.to_json().is_null()) {
            merged.fields.remove(&path);
        }
    }

    /// What each live value becomes in the merge of level 4, with the winner last. `None` if they clash whole.
    fn variants(&self, path: &str) -> Option<Vec<Leaf>> {
        let mut newest_first = Vec::new();
        for value in (self.values)(path).into_iter().rev() {
            let edit = self.rules.graph.index_by_prefix(&value.by)?;
            newest_first.push((edit, value.leaf.to_json()));
        }

        let variants = self.ancestry().merge(path, newest_first)?;
        variants.iter().rev().map(Leaf::of).collect()
    }

    fn ancestry(&self) -> Ancestry<'_> {
        Ancestry { rules: self.rules, set: (self.edits)() }
    }

    /// The line merge of levels 2 and 3.
    fn merge_text(&self, path: &str) -> Option<String> {
        let values = (self.values)(path);
        let writers = self.writers(&values);
        if values.len() > lines::SIDES_MAX || !writers.iter().all(|at| self.rules.is_level_2(*at)) {
            return None;
        }

        let sides = values.iter().map(|value| Some((value.by, value.leaf.as_str()?)));
        let sides: Vec<lines::Version<'_>> = sides.collect::<Option<_>>()?;
        let (at, base) = self.base(path, &writers)?;
        let author = document::author(&self.rules.graph.node(at).hash);
        lines::merge((author, base.as_str()?), &sides)
    }

    /// The edit of a field that is the only latest common ancestor of each pair of writers, and its value.
    fn base(&self, path: &str, writers: &[Index]) -> Option<(Index, Leaf)> {
        let graph = self.rules.graph;
        let edits = (self.edits)();

        let mut base: Option<(Index, Leaf)> = None;
        for &at in edits.entries.iter().rev() {
            if base.as_ref().is_some_and(|(base, _)| graph.is_ancestor(at, &[*base])) {
                continue;
            }
            let descendants = writers.iter().filter(|by| graph.is_ancestor(at, &[**by])).count();
            if descendants < 2 {
                continue;
            }
            let mut fields = edits.read(at).into_iter().flat_map(|edit| edit.fields);
            let Some((_, leaf)) = fields.find(|(other, _)| other == path) else { continue };

            // There are two bases, or one that only some of the writers share.
            if base.is_some() || descendants < writers.len() {
                return None;
            }
            base = Some((at, leaf?));
        }
        base
    }

    /// Calendar apps count their revisions, and ignore a copy with a lower number than they know.
    fn raise_sequence(&self, merged: &mut Merged) {
        const SEQUENCE: &str = "sequence";
        if !merged.contested.contains(SEQUENCE) {
            return;
        }
        let values = (self.values)(SEQUENCE);
        if self.writers(&values).iter().all(|at| self.rules.is_level_2(*at))
            && let Some(highest) =
                values.iter().filter_map(|value| value.leaf.to_json().as_i64()).max()
        {
            merged.settle(SEQUENCE, Leaf::Int(highest));
        }
    }

    /// Derives a calendar field from a policy's days, if it was written without knowing them.
    ///
    /// For example, Boston changes the first day while Denver changes the last. Each writes a duration, and neither fits both days.
    fn follow_days(&self, merged: &mut Merged, path: &str, day_paths: &[&str]) {
        let Some(winner) = merged.fields.get(path) else { return };
        let is_contested = merged.contested.contains(path);
        let mut days = day_paths.iter().filter_map(|day| merged.fields.get(*day));
        let is_written_with_days = days.clone().all(|day| day.by == winner.by);
        if !is_contested && is_written_with_days {
            return;
        }

        let schedule =
            time_fields::OF_SERIES.iter().filter_map(|name| merged.fields.get_key_value(*name));
        let schedule = event::unflatten(schedule.map(|(path, value)| (path, &value.leaf)));
        let derive = |value: &Written| days::derive(&schedule, path, &value.leaf);
        let Some(derived) = derive(winner) else { return };
        if !is_contested && derived == winner.leaf {
            return;
        }

        let values = (self.values)(path);
        let writers = self.writers(&values);
        if !days.any(|day| self.is_unknown_to_any(day, &writers)) {
            return;
        }

        let agrees = |value: &Written| derive(value).as_ref() == Some(&derived);
        if values.len() <= lines::SIDES_MAX && values.iter().all(agrees) {
            merged.settle(path, derived);
        }
    }

    /// Whether a value is of level 2 or above, and one of these edits was written without it.
    fn is_unknown_to_any(&self, value: &Written, edits: &[Index]) -> bool {
        let graph = self.rules.graph;
        let Some(writer) = graph.index_by_prefix(&value.by) else { return false };
        self.rules.is_level_2(writer) && edits.iter().any(|at| !graph.is_ancestor(writer, &[*at]))
    }

    /// Hides what concurrent edits wrote inside a removed participant. Otherwise, a response would outlive its participant's name
    /// and address.
    fn hide_removed_guests(&self, merged: &mut Merged) {
        // Making an event private removes its participants from the log, but not from the event.
        if Privacy::is_restricted(merged.fields.get(Privacy::FIELD).map(|value| &value.leaf)) {
            return;
        }

        let mut history = None;
        for member in guests_without_address(&merged.fields).into_iter().take(GUESTS_MAX) {
            let prefix = format!("{member}/");
            let inside = merged.fields.range(prefix.clone()..);
            let inside = inside.take_while(|(path, _)| path.starts_with(&prefix));
            let writers: BTreeSet<Index> =
                inside.clone().flat_map(|(path, _)| self.writers(&(self.values)(path))).collect();

            let edits = &*history.get_or_insert_with(self.edits);
            let Some(remover) = self.remover(edits, &prefix, &writers) else { continue };

            let hidden: BTreeMap<String, Written> =
                inside.map(|(path, value)| (path.clone(), value.clone())).collect();
            for path in hidden.keys() {
                merged.fields.remove(path);
                merged.contested.remove(path);
            }
            merged.removed_guests.push(RemovedGuest { path: member, remover, hidden });
        }
    }

    /// The edit that removed the participant under `prefix`, concurrently with all `writers` of its remaining values. The
    /// rule needs one of these edits to be of level 2. Among several removers, the lowest hash counts.
    fn remover(
        &self,
        edits: &EditSet<'_>,
        prefix: &str,
        writers: &BTreeSet<Index>,
    ) -> Option<Index> {
        let rules = self.rules;
        let is_remover = |at: &Index| {
            writers.iter().all(|writer| rules.are_concurrent(*writer, *at))
                && writers.iter().chain([at]).any(|edit| rules.is_level_2(*edit))
                && removes_guest(edits, *at, prefix)
        };
        let removers = edits.entries.iter().copied().filter(is_remover);
        removers.min_by_key(|at| rules.graph.node(*at).hash)
    }

    /// The edits that wrote these values.
    fn writers(&self, values: &[Written]) -> Vec<Index> {
        values.iter().filter_map(|value| self.rules.graph.index_by_prefix(&value.by)).collect()
    }
}

impl Merged {
    pub(super) fn flat(&self) -> Flat {
        self.fields.iter().map(|(path, value)| (path.clone(), value.leaf.clone())).collect()
    }

    /// Whether it is a policy whose last day is before its first.
    pub(super) fn ends_before_start(&self) -> bool {
        let day = |path: &str| parse_day(self.fields.get(path)?.leaf.as_str()?);
        day(LAST_DAY).zip(day(FIRST_DAY)).is_some_and(|(last, first)| last < first)
    }

    /// Whether it is a policy or a calendar, which no office can take from the others.
    fn is_always_shared(&self) -> bool {
        let kind = self.fields.get("@type").and_then(|kind| kind.leaf.as_str());
        kind == Some("Group") || self.fields.keys().any(|path| path.starts_with("fasti:policy/"))
    }

    /// Replaces a field's live values with one, which keeps the winner's ID.
    pub(super) fn settle(&mut self, path: &str, leaf: Leaf) {
        self.contested.remove(path);
        if let Some(winner) = self.fields.get_mut(path) {
            winner.leaf = leaf;
        }
    }

    /// Shows the winner's variant, which is last. The field stays contested unless all variants are equal.
    fn settle_variants(&mut self, path: String, variants: Option<&[Leaf]>) {
        let Some(variants @ [.., newest]) = variants else { return };
        self.settle(&path, newest.clone());
        if variants.iter().any(|variant| variant != newest) {
            self.contested.insert(path);
        }
    }
}

/// Whether an edit removes the address of the participant under `prefix`, and sets nothing in it.
fn removes_guest(edits: &EditSet<'_>, at: Index, prefix: &str) -> bool {
    let Some(edit) = edits.read(at) else { return false };
    let mut inside = edit.fields.iter().filter(|(path, _)| path.starts_with(prefix));
    let only_removes = inside.clone().all(|(_, leaf)| leaf.is_none());
    only_removes && inside.any(|(path, _)| is_address(&path[prefix.len()..]))
}

/// The paths of the participants that have no address.
fn guests_without_address(fields: &BTreeMap<String, Written>) -> Vec<String> {
    let mut has_address: BTreeMap<&str, bool> = BTreeMap::new();
    let paths = fields.range(PARTICIPANTS.to_owned()..).map(|(path, _)| path);
    for inner in paths.map_while(|path| path.strip_prefix(PARTICIPANTS)) {
        if let Some((id, name)) = inner.split_once('/') {
            *has_address.entry(id).or_default() |= is_address(name);
        }
    }
    let without = has_address.into_iter().filter(|(_, has_address)| !has_address);
    without.map(|(id, _)| format!("{PARTICIPANTS}{id}")).collect()
}

fn is_address(name: &str) -> bool {
    name == "email" || name.starts_with("sendTo/")
}
