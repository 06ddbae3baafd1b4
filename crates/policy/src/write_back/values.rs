//! Merges one text or list of a write-back by its passages or items.
//!
//! If an external system changes one sentence of a text while a user in Fasti changes another, both changes stay.
//! `held` describes the record that the system edited. It has only digests, so the value that both sides started from
//! is looked up in the policy's [`History`].

use std::collections::BTreeSet;

use fasti_base::error::Object;
use fasti_base::level::Level;
use fasti_calendar::three_way::normalized;
use fasti_events::event::Leaf;
use fasti_events::event::LeafExt as _;
use fasti_events::merge::{Shape, merge_at};
use jiff::civil::Date;
use serde_json::Value;

use super::base::{Base, record_of};
use super::fingerprint::Salt;
use crate::{amendments, carry, paths};

/// The data that a write-back needs from the log to compare a value, and to merge it by its parts.
pub trait History {
    /// The network's active feature level.
    fn level(&self) -> Level;
    /// The version that discarding the pending change restores, if the write-back takes effect at once. A merge must not put a
    /// pending passage in force.
    fn version_to_restore(&self) -> Option<&Object>;
    /// The stored form of a value from a payload, for the field with this path within an amendment.
    fn stored_form(&self, name: &str, leaf: &Leaf) -> Option<Value>;
    /// The stored form of an earlier value of that field that passes a test.
    fn find(&self, name: &str, test: &dyn Fn(&Value) -> bool) -> Option<Value>;
}

/// A value for an amendment that does not have the field yet.
pub(super) struct NewAmendment<'a> {
    pub(super) salt: Salt,
    pub(super) held: &'a Base,
    pub(super) from: Date,
    pub(super) working_copy: &'a Object,
    pub(super) history: &'a dyn History,
}

/// Merges values that changed on both sides. Its records have the periods that the write-back corrects, and all amendments.
pub(super) struct Sides<'a> {
    pub(super) salt: Salt,
    pub(super) held: &'a Base,
    /// The working copy's record.
    pub(super) stored: &'a Value,
    /// That of [`History::version_to_restore`].
    pub(super) adopted: Option<&'a Value>,
    pub(super) history: &'a dyn History,
}

/// The result of [`NewAmendment::merge`].
pub(super) struct AmendedValue {
    pub(super) result: Leaf,
    /// Whether it replaces passages that its author has not seen.
    pub(super) clashes: bool,
}

/// The results of [`Sides::merge`], by the side that wins the clashes. They are equal if nothing clashes.
pub(super) struct Variants {
    pub(super) newer_wins: Leaf,
    pub(super) older_wins: Leaf,
}

impl NewAmendment<'_> {
    /// The system's value with the changes that its record lacks in the preceding period. Its own passages win.
    /// `None` if the record lacks no change, or if the value has no parts.
    pub(super) fn merge(&self, name: &str, own: &Leaf) -> Option<AmendedValue> {
        let with_pending = self.merge_with(self.working_copy, name, own);
        let Some(adopted) = self.history.version_to_restore() else { return with_pending };
        let with_adopted = self.merge_with(adopted, name, own);

        // The amendment applies at once, so it must not take a pending passage along. Once that passage is approved, it
        // lasts only until this amendment's day.
        let result = with_adopted.as_ref().map_or(own, |merged| &merged.result);
        let pending = self.preceding(self.working_copy, name);
        let is_seen = self.held.has_seen(&paths::target(name, Some(self.from)), pending.as_ref());
        let hides_pending = !is_seen
            && pending != self.preceding(adopted, name)
            && with_pending.is_some_and(|merged| merged.clashes || merged.result != *result);
        if hides_pending {
            return Some(AmendedValue { result: result.clone(), clashes: true });
        }
        with_adopted
    }

    /// A field's value in a version of the policy when the amendment begins.
    fn preceding(&self, version: &Object, name: &str) -> Option<Value> {
        record_of(&amendments::on(version, self.from), version).get(name).map(Leaf::to_json)
    }

    /// Like [`Self::merge`], for the changes in one version.
    fn merge_with(&self, version: &Object, name: &str, own: &Leaf) -> Option<AmendedValue> {
        let Self { salt, held, from, history, .. } = *self;
        let shape = carry::shape(name)?;
        let target = paths::target(name, Some(from));
        if matches!(shape, Shape::Stay | Shape::Meeting) || !self.is_new_field(name, &target) {
            return None;
        }

        let preceding = self.preceding(version, name);
        if self.has_in_record(name, preceding.as_ref()) {
            return None;
        }
        let preceding = preceding.unwrap_or_default();
        let sent = history.stored_form(name, own)?;
        if !shape.has_parts(&sent) && !shape.has_parts(&preceding) {
            return None;
        }

        let base = history.find(name, &|value| held.knows(salt, name, Some(value)));
        let variants =
            base.and_then(|base| carry::variants(history.level(), shape, &base, &preceding, &sent));
        let is_unseen = !held.has_seen(&target, Some(&preceding));
        Some(match variants {
            Some([own_wins, preceding_wins]) => AmendedValue {
                result: Leaf::of(&own_wins)?,
                clashes: is_unseen && own_wins != preceding_wins,
            },
            // The base is unknown, or the values clash whole.
            None => AmendedValue { result: own.clone(), clashes: is_unseen && sent != preceding },
        })
    }

    /// Whether the field is new to the amendment, both in Fasti and for the system, and its value is from an earlier period.
    fn is_new_field(&self, name: &str, target: &str) -> bool {
        let Self { salt, held, from, working_copy, .. } = *self;
        // The record does not show the terms before the period that supplied its value.
        let supplied_from = held.periods_of(salt, name).last();
        let is_from_later_period = supplied_from.is_some_and(|day| *day > from.to_string());
        let is_amended = amendments::all(working_copy)
            .get(&from)
            .is_some_and(|fields| amendments::sets(fields, name));
        !is_from_later_period && !is_amended && held.knows(salt, target, None)
    }

    /// Whether the system's record has this value for a field, in its terms or in an amendment.
    fn has_in_record(&self, name: &str, value: Option<&Value>) -> bool {
        let Self { salt, held, .. } = *self;
        if held.knows(salt, name, value) {
            return true;
        }
        let mut amended = held.amendments().map(|(day, _)| paths::in_amendment(day, name));
        value.is_some() && amended.any(|path| held.knows(salt, &path, value))
    }
}

impl Sides<'_> {
    /// Merges the system's value `own` with the working copy's. `is_newer` tells whether `own` is the newer one.
    /// `None` if the values clash whole, or if the base is unknown.
    pub(super) fn merge(
        &self,
        path: &str,
        from: Option<Date>,
        own: &Leaf,
        is_newer: bool,
    ) -> Option<Variants> {
        let Self { salt, held, stored, adopted, history } = *self;
        let name = paths::split(path).1;
        let target = paths::target(path, from);
        let shape = carry::shape(name)?;
        let pointer = format!("/{target}");
        let current = stored.pointer(&pointer);
        let has_pending_change =
            adopted.is_some_and(|adopted| adopted.pointer(&pointer) != current);
        if has_pending_change {
            return None;
        }

        // A field that is new to an amendment started from the value in the system's record.
        let source = if held.knows(salt, &target, None) { name } else { &target };
        let base = if held.knows(salt, source, None) {
            Value::Null
        } else {
            history.find(name, &|value| held.knows(salt, source, Some(value)))?
        };

        let is_in_amendment = paths::split(&target).0.is_some();
        let current = match current {
            Some(current) => current,
            // An amendment without the field was removed, and then its values must not return in a merge.
            None if is_in_amendment => return None,
            None => &Value::Null,
        };

        let mut own = history.stored_form(name, own)?;
        if shape == Shape::Meeting {
            keep_spelling(&base, &mut own);
        }
        if held.appends
            && let Some(list) = appended(shape, &base, &own, current)
        {
            let list = Leaf::of(&list)?;
            return Some(Variants { newer_wins: list.clone(), older_wins: list });
        }

        let sides = if is_newer { [&own, current] } else { [current, &own] };
        let variants = merge_at(history.level(), shape, &base, &sides)?;
        Some(Variants { newer_wins: Leaf::of(&variants[0])?, older_wins: Leaf::of(&variants[1])? })
    }
}

/// Gives the members of a meeting that a system only respelled their delivered spelling, so that they are no edit.
fn keep_spelling(base: &Value, own: &mut Value) {
    let old = normalized(base);
    let new = normalized(own);
    for (name, value) in own.get_mut(0).and_then(Value::as_object_mut).into_iter().flatten() {
        if old[0][name] == new[0][name] {
            value.clone_from(&base[0][name]);
        }
    }
}

/// The current list with the items that `own` adds at the end of `base`. `None` for any other edit, and if the current
/// list has gained one of those items too.
fn appended(shape: Shape, base: &Value, own: &Value, current: &Value) -> Option<Value> {
    if shape != Shape::Custom || !shape.accepts(own) || !shape.accepts(current) {
        return None;
    }
    let base = base.as_array()?;
    let current = current.as_array()?;
    let added = own.as_array()?.strip_prefix(&base[..])?;
    let set =
        |items: &[Value]| BTreeSet::from_iter(items.iter().map(fasti_events::event::canonical));
    let gained = &set(current) - &set(base);
    gained.is_disjoint(&set(added)).then(|| current.iter().chain(added).cloned().collect())
}
