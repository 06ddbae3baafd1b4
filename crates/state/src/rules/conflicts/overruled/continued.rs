//! Finds the pending sentences and items that an edit removed from a text or list that several users have continued.
//!
//! Ana proposes a sentence, and Bo adds another. If Cy then deletes only one of them, he overrules only its author. A comparison
//! of whole values cannot tell which, because Bo's value has both sentences.
//!
//! For each user's last edit of such a field, this file finds the sentences or items that it added and that await approval, and
//! then the first later edit that has none of them.
//!
//! Choosing a conflict's side can be that edit. If Lee adds a sentence to Pia's side, the side stays listed as hers, so only this
//! search finds him.

use std::collections::{BTreeMap, BTreeSet};

use fasti_events::event::{self, Flat};
use fasti_events::merge::{self, Shape};
use fasti_events::overwrite;
use fasti_policy::carry;
use fasti_replication::log::graph::Index;
use fasti_replication::statement::annotation::{Annotation, Cause};
use serde_json::Value;

use super::field_change::FieldChange;
use super::{Loser, is_same_user, is_users_value, pending_change, read_unrevoked};
use crate::State;
use crate::calendars::documents::edit_of;
use crate::rules::adoption::Scope;
use crate::rules::history;
use crate::rules::record::PolicyRecord;

/// The limit on the authors of one field that are examined.
const AUTHORS_MAX: usize = 16;

/// The edits of one text or list, ancestors first.
struct Field<'a, 'scope> {
    record: &'a PolicyRecord<'scope>,
    path: &'a str,
    /// A *position* is an index into this list.
    writers: &'a [Index],
    /// The fields of the policy's adopted version. Empty if it has none.
    adopted: &'a Flat,
}

/// An edit that removed the last of the parts which another edit had added.
struct Removal {
    remover: Index,
    loser: Loser,
}

/// The losers of each overruling edit among `edits`, which has ancestors first. It follows only each user's last edits of a field.
pub fn losers(record: &PolicyRecord<'_>, edits: &[Index]) -> BTreeMap<Index, Vec<Loser>> {
    let mut found = BTreeMap::<Index, Vec<Loser>>::new();
    let adopted = adopted_fields(record);

    for (path, writers) in writers_by_path(record, edits) {
        let field = Field { record, path: &path, writers: &writers, adopted: &adopted };
        for position in field.last_by_user() {
            let Some(Removal { remover, loser }) = field.removal_of(position) else { continue };
            found.entry(remover).or_default().push(loser);
        }
    }
    found
}

/// For each of a conflict's values, the edits that continued its side: they added a part which it has, and another value lacks.
pub fn additions(record: &PolicyRecord<'_>, path: &str, values: &[&Value]) -> Vec<Vec<Index>> {
    let mut found = vec![Vec::new(); values.len()];
    let edits = record.scope.edits(&record.uid);
    let Some(writers) = writers_by_path(record, &edits).remove(path) else { return found };
    let field = Field { record, path, writers: &writers, adopted: &Flat::new() };
    let parts = Vec::from_iter(values.iter().map(|value| field.parts(value)));

    for position in field.last_by_user() {
        let edit = writers[position];
        if !has_rival(record.scope, edit, path) {
            continue;
        }

        let mut added =
            &field.parts(&field.value(edit)) - &field.parts(&field.inherited_by(position));
        added.retain(|part| !parts.iter().all(|value| value.contains(part)));
        for (continuing, value) in found.iter_mut().zip(&parts) {
            if !value.is_disjoint(&added) {
                continuing.insert(0, edit);
            }
        }
    }
    found
}

/// Empty if no version is adopted.
fn adopted_fields(record: &PolicyRecord<'_>) -> Flat {
    record.adopted().and_then(|adopted| event::flatten(adopted.content()).ok()).unwrap_or_default()
}

/// Whether an edit left a conflict in this field open, and so stores the other side.
fn has_rival(scope: Scope<'_>, edit: Index, path: &str) -> bool {
    let notes = Annotation::read(scope.state.log.graph(), edit).fields;
    notes.get(path).is_some_and(|note| note.rival.is_some())
}

/// The edits of each text and list that users write.
fn writers_by_path(record: &PolicyRecord<'_>, edits: &[Index]) -> BTreeMap<String, Vec<Index>> {
    let State { log, calendars } = record.scope.state;
    let footprints = calendars.documents().footprints(log.graph(), &record.uid);

    let mut writers = BTreeMap::<String, Vec<Index>>::new();
    for &at in edits {
        let Some(edit) = footprints.of(at) else { continue };
        for path in edit.paths().filter(|path| Shape::of(path).is_some() && is_users_value(path)) {
            writers.entry(path.to_owned()).or_default().push(at);
        }
    }
    writers
}

impl Field<'_, '_> {
    /// The position of each user's last edit, latest first.
    fn last_by_user(&self) -> Vec<usize> {
        let State { log, calendars } = self.record.scope.state;
        let footprints = calendars.documents().footprints(log.graph(), &self.record.uid);

        let mut users = BTreeSet::new();
        let mut positions = Vec::new();
        for (position, &at) in self.writers.iter().enumerate().rev() {
            if positions.len() == AUTHORS_MAX {
                break;
            }
            let name = footprints.of(at).map(|edit| edit.person.clone());
            if users.insert((log.origin_of(at), name)) {
                positions.push(position);
            }
        }
        positions
    }

    /// The removal of the parts that the edit at a position added.
    fn removal_of(&self, position: usize) -> Option<Removal> {
        let scope = self.record.scope;
        let edit = self.writers[position];

        let mut later = self.writers[position + 1..].to_vec();
        later.retain(|at| scope.precedes(edit, *at));
        let latest = *later.last()?;
        if self.cause(edit) != Cause::Authored {
            return None;
        }

        // Most edits have lost no part, and showing that needs no merge.
        let adopted = carry::value_at(self.adopted, self.path);
        let unadopted = &self.parts(&self.value(edit)) - &self.parts(&adopted);
        if unadopted.is_subset(&self.parts(&self.value(latest))) {
            return None;
        }

        let inherited = self.inherited_by(position);
        let added = &unadopted - &self.parts(&inherited);
        let change = FieldChange {
            level: scope.state.log.levels().active(),
            path: self.path,
            base: &inherited,
            proposed: &self.value(edit),
        };
        let has_added_part = |at: &Index| {
            self.value_with_any(*at, &added).is_some() || change.is_wording_in(&self.value(*at))
        };
        if added.is_empty() || has_added_part(&latest) {
            return None;
        }

        let (keepers, rest) = later.split_at(later.partition_point(has_added_part));
        let remover = self.remover_among(rest)?;
        if !self.overrules(remover, edit, &added) {
            return None;
        }

        let last_keeper = keepers.last().copied().unwrap_or(edit);
        let value =
            self.value_with_any(last_keeper, &added).unwrap_or_else(|| self.value(last_keeper));
        let kept = self.value(remover);
        let loser = Loser { edit, path: self.path.to_owned(), value, kept, bases: Vec::new() };
        Some(Removal { remover, loser })
    }

    /// The value that a user's consecutive edits up to a position built on. An amendment can inherit it from an earlier period.
    fn inherited_by(&self, position: usize) -> Value {
        let scope = self.record.scope;
        let edit = self.writers[position];
        let is_known = |at: Index| scope.precedes(at, edit);

        let newest_first = self.writers[..=position].iter().rev().copied();
        let known = newest_first.filter(|at| is_known(*at));
        let own = BTreeSet::from_iter(known.take_while(|at| is_same_user(scope, *at, edit)));

        let fields = scope.fields(&self.record.uid, |at| is_known(at) && !own.contains(&at));
        carry::value_at(&fields.unwrap_or_default(), self.path)
    }

    /// The edit that removed some parts for good, among the later ones that lack them.
    ///
    /// An edit that had not seen the value which it replaced keeps that value as a conflict's side, until another ends the conflict.
    fn remover_among(&self, edits: &[Index]) -> Option<Index> {
        let scope = self.record.scope;
        let mark = overwrite::mark(self.path);
        let keeps_replaced = |at: Index| {
            let mut fields =
                edit_of(scope.state.log.graph(), at).into_iter().flat_map(|edit| edit.fields);
            fields.any(|(path, _)| path == mark)
        };

        let first = *edits.first()?;
        if !keeps_replaced(first) {
            return Some(first);
        }
        let keeps_conflict = |at: Index| keeps_replaced(at) || has_rival(scope, at, self.path);
        edits.iter().copied().find(|at| !keeps_conflict(*at))
    }

    /// Whether a user removed an edit's parts while they awaited approval, or by ending a conflict that offered them.
    fn overrules(&self, remover: Index, edit: Index, added: &BTreeSet<String>) -> bool {
        if self.cause(remover) == Cause::Carried {
            return false;
        }

        let scope = self.record.scope;
        let is_earlier = |at| at != remover && scope.precedes(at, remover);
        let before = Scope { includes: &is_earlier, ..scope };
        read_unrevoked(before, &self.record.uid, |record| {
            let change = pending_change(record, self.path);
            if change.is_some_and(|change| change.edits.contains(&edit)) {
                return true;
            }

            // Sentences that were adopted before the conflict began are no user's request.
            let adopted = carry::value_at(&adopted_fields(record), self.path);
            let was_adopted = !added.is_disjoint(&self.parts(&adopted));
            let is_request = !was_adopted || self.is_on_side(edit);
            is_request && self.ends_conflict(remover)
        })
    }

    /// Whether an edit began a conflict's side, or continued one.
    fn is_on_side(&self, edit: Index) -> bool {
        let log = self.record.scope.state.log;
        has_rival(self.record.scope, edit, self.path)
            || self.writers.iter().any(|other| log.is_concurrent(*other, &[edit]))
    }

    /// Whether the field had a conflict just before an edit, and none after it.
    fn ends_conflict(&self, edit: Index) -> bool {
        let scope = self.record.scope;
        let is_contested = |includes: &dyn Fn(Index) -> bool| {
            let paths = history::contested_at(scope.state, &self.record.uid, includes);
            paths.contains(self.path)
        };
        is_contested(&|at| at != edit && scope.precedes(at, edit))
            && !is_contested(&|at| scope.precedes(at, edit))
    }

    /// An edit's value, or else its rival, if that has one of these parts.
    ///
    /// An edit that leaves a text's conflict open stores the other side as its *rival*, which approvers can still choose.
    fn value_with_any(&self, at: Index, parts: &BTreeSet<String>) -> Option<Value> {
        let mut notes = Annotation::read(self.record.scope.state.log.graph(), at).fields;
        let rival = notes.remove(self.path).and_then(|note| note.rival);

        let mut values = [self.value(at)].into_iter().chain(rival.map(|leaf| leaf.to_json()));
        values.find(|value| !self.parts(value).is_disjoint(parts))
    }

    /// The value that an edit wrote. Null for a removal.
    fn value(&self, at: Index) -> Value {
        let edit = edit_of(self.record.scope.state.log.graph(), at);
        let mut fields = edit.into_iter().flat_map(|edit| edit.fields);
        let leaf = fields.find(|(path, _)| path == self.path).and_then(|(_, leaf)| leaf);
        leaf.map_or(Value::Null, |leaf| leaf.to_json())
    }

    fn parts(&self, value: &Value) -> BTreeSet<String> {
        merge::whole_parts(self.path, value).into_iter().map(String::from).collect()
    }

    fn cause(&self, at: Index) -> Cause {
        let State { log, calendars } = self.record.scope.state;
        calendars.documents().rules(log.graph()).authorship(at).cause
    }
}
