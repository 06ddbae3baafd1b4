//! The merge rules of feature levels 2 and above, which apply on top of the field-by-field merge.
//!
//! They read only the live values and the accepted edits, and store nothing. The result is
//! therefore the same in any order of arrival, and for past states.

use std::collections::{BTreeMap, BTreeSet};

use fasti_events::document::{self, Written};
use fasti_events::event::LeafExt as _;
use fasti_events::event::{self, Flat, Leaf};
use fasti_events::merge::Shape;
use fasti_events::privacy::Privacy;
use fasti_events::text;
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
    /// False only if no concurrent edits of the schedule conflict, and no term is both cleared and set.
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

/// The accepted edits of one event, or some of them.
pub(super) struct Source<'a, 'set> {
    pub(super) rules: Rules<'a>,
    /// Called only by the rules that need the history.
    pub(super) edits: &'a dyn Fn() -> EditSet<'set>,
    /// The live values of a field.
    pub(super) values: &'a dyn Fn(&str) -> Vec<Written>,
}

impl Source<'_, '_> {
    /// `cache` has results that are valid until their field is edited.
    pub(super) fn reconcile(&self, merged: &mut Merged, cache: &mut Variants) {
        if self.rules.activations.is_empty() {
            return;
        }
        self.merge_values(merged, cache);
        self.raise_sequence(merged);
        if merged.fields.contains_key(FIRST_DAY) {
            self.follow_days(merged, START, &[FIRST_DAY]);
            self.follow_days(merged, DURATION, &[FIRST_DAY, LAST_DAY]);
            self.follow_days(merged, RULES, &[LAST_DAY]);
        }
        self.hide_removed_guests(merged);
    }

    fn merge_values(&self, merged: &mut Merged, cache: &mut Variants) {
        let is_level_4 = |path: &&String| {
            self.writers(&(self.values)(path)).iter().all(|at| self.rules.is_level_4(*at))
        };
        let (new, old): (Vec<_>, Vec<_>) = merged.contested.iter().partition(is_level_4);
        let new = new.into_iter().filter(|path| Shape::of(path).is_some()).take(VALUES_MAX);
        let old = old.into_iter().filter(|path| text::is_mergeable(path)).take(TEXTS_MAX);
        let paths =
            new.map(|path| (path.clone(), true)).chain(old.map(|path| (path.clone(), false)));
        for (path, is_level_4) in Vec::from_iter(paths) {
            let variants = cache.entry(path.clone()).or_insert_with(|| match is_level_4 {
                true => self.variants(&path),
                false => Some(vec![Leaf::Text(self.merge_text(&path)?)]),
            });
            if let Some(variants @ [.., newest]) = variants.as_deref() {
                merged.settle(&path, newest.clone());
                if variants.iter().any(|variant| variant != newest) {
                    merged.contested.insert(path);
                }
            }
        }
        // The original terms store an empty list of documents as no field.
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

    fn variants(&self, path: &str) -> Option<Vec<Leaf>> {
        let side = |value: Written| {
            Some((self.rules.graph.index_by_prefix(&value.by)?, value.leaf.to_json()))
        };
        let sides: Option<Vec<_>> = (self.values)(path).into_iter().rev().map(side).collect();
        self.ancestry().merge(path, sides?)?.iter().rev().map(Leaf::of).collect()
    }

    fn ancestry(&self) -> Ancestry<'_> {
        Ancestry { rules: self.rules, set: (self.edits)() }
    }

    /// The line merge of levels 2 and 3.
    fn merge_text(&self, path: &str) -> Option<String> {
        let values = (self.values)(path);
        let writers = self.writers(&values);
        if values.len() > text::SIDES_MAX || !writers.iter().all(|at| self.rules.is_level_2(*at)) {
            return None;
        }
        let sides = values.iter().map(|value| Some((value.by, value.leaf.as_str()?)));
        let sides: Vec<text::Version<'_>> = sides.collect::<Option<_>>()?;
        let (at, base) = self.base(path, &writers)?;
        let author = document::author(&self.rules.graph.node(at).hash);
        text::merge((author, base.as_str()?), &sides)
    }

    /// The edit of a field that is the only latest common ancestor of each pair of writers.
    fn base(&self, path: &str, writers: &[Index]) -> Option<(Index, Leaf)> {
        let mut base: Option<(Index, Leaf)> = None;
        let edits = (self.edits)();
        for &at in edits.entries.iter().rev() {
            if base.as_ref().is_some_and(|(base, _)| self.rules.graph.is_ancestor(at, &[*base])) {
                continue;
            }
            let knowing =
                writers.iter().filter(|by| self.rules.graph.is_ancestor(at, &[**by])).count();
            let edit = if knowing > 1 { edits.read(at) } else { None };
            let mut fields = edit.into_iter().flat_map(|edit| edit.fields);
            if let Some((_, leaf)) = fields.find(|(other, _)| other == path) {
                if base.is_some() || knowing < writers.len() {
                    return None;
                }
                base = Some((at, leaf?));
            }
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
    fn follow_days(&self, merged: &mut Merged, path: &str, days: &[&str]) {
        let Some(winner) = merged.fields.get(path) else { return };
        let is_contested = merged.contested.contains(path);
        let mut days = days.iter().filter_map(|day| merged.fields.get(*day));
        if !is_contested && days.clone().all(|day| day.by == winner.by) {
            return;
        }
        let schedule =
            time_fields::OF_SERIES.iter().filter_map(|p| merged.fields.get_key_value(*p));
        let schedule = event::unflatten(schedule.map(|(path, value)| (path, &value.leaf)));
        let derive = |value: &Written| days::derive(&schedule, path, &value.leaf);
        let Some(derived) = derive(winner).filter(|leaf| is_contested || *leaf != winner.leaf)
        else {
            return;
        };
        let values = (self.values)(path);
        let writers = self.writers(&values);
        let is_unknown = |day: &Written| {
            self.rules.graph.index_by_prefix(&day.by).is_some_and(|day| {
                self.rules.is_level_2(day)
                    && writers.iter().any(|by| !self.rules.graph.is_ancestor(day, &[*by]))
            })
        };
        if !days.any(is_unknown) {
            return;
        }
        let agrees = |value: &Written| derive(value).as_ref() == Some(&derived);
        if values.len() <= text::SIDES_MAX && values.iter().all(agrees) {
            merged.settle(path, derived);
        }
    }

    /// Without this rule, a response would outlive its participant's name and address.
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
            let is_concurrent =
                |at: &Index| writers.iter().all(|by| self.rules.are_concurrent(*by, *at));
            let edits = &*history.get_or_insert_with(self.edits);
            let removes = |at: &Index| {
                edits.read(*at).is_some_and(|edit| {
                    let mut inside =
                        edit.fields.iter().filter(|(path, _)| path.starts_with(&prefix));
                    inside.clone().all(|(_, leaf)| leaf.is_none())
                        && inside.any(|(path, _)| is_address(&path[prefix.len()..]))
                })
            };
            let is_covered =
                |at: &Index| writers.iter().chain([at]).any(|by| self.rules.is_level_2(*by));
            let entries = edits.entries.iter().copied();
            let removers = entries.filter(is_concurrent).filter(is_covered).filter(removes);
            let Some(remover) = removers.min_by_key(|at| self.rules.graph.node(*at).hash) else {
                continue;
            };
            let hidden: BTreeMap<String, Written> =
                inside.map(|(path, value)| (path.clone(), value.clone())).collect();
            for path in hidden.keys() {
                merged.fields.remove(path);
                merged.contested.remove(path);
            }
            merged.removed_guests.push(RemovedGuest { path: member, remover, hidden });
        }
    }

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

    /// Replaces a field's live values with one, which keeps the winner's ID.
    pub(super) fn settle(&mut self, path: &str, leaf: Leaf) {
        self.contested.remove(path);
        if let Some(winner) = self.fields.get_mut(path) {
            winner.leaf = leaf;
        }
    }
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
