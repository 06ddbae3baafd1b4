//! The fields that a draft's operations touch, and the two kinds of edit that leave a field's value as it was.
//!
//! - The user keeps a conflict's shown value, by assigning it.
//! - The user reverts a field, by changing it and changing it back.
//!
//! A version of the draft is given as a set of its changes, and a `position` is a change's index among them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde_json::Value;

use super::base::Base;
use super::edits::Edits;
use super::fork::Fork;
use crate::ancestors::Ancestors;
use crate::json;
use crate::operations::ObjectId;
use crate::paths::Path;

/// The limit on the intermediate values that are read for one policy. Beyond it, an unchanged field counts as reverted.
const READS_MAX: usize = 256;

/// The operations on one key of a map, or within one list or text.
pub(super) struct Touch {
    /// The keys from the root. A path ends at a list or text.
    pub(super) path: Path,
    positions: BTreeSet<usize>,
    /// Whether it writes a key that had a conflict at the base.
    has_conflict: bool,
}

/// A conflict's shown value that the draft assigns.
#[derive(Clone, Debug, PartialEq)]
pub struct Kept {
    /// Its path in the policy, such as `terms/title`.
    pub field: String,
    /// The value.
    pub shown: Value,
    /// The conflict's other values, as the draft had them.
    pub rivals: Vec<Value>,
}

/// Some of a draft's changes to one policy.
pub(super) struct Span<'a> {
    /// The version without them.
    pub(super) before: Fork<'a>,
    /// The version with them.
    pub(super) after: Fork<'a>,
    /// By position, the version that ends with that change.
    pub(super) versions: &'a [Ancestors],
    pub(super) touches: &'a [Touch],
    /// The positions at which the draft went to other offices. `None` if it can have gone there at any.
    pub(super) sent: Option<&'a BTreeSet<usize>>,
}

/// All touches of a draft that has passed its check, sorted by path.
pub(super) fn of(edits: &Edits, base: &Base) -> Vec<Touch> {
    let mut touches = Vec::new();
    for (object, edited) in &edits.objects {
        let (path, is_in_list) = path_of(edits, base, object);

        for (key, writes) in &edited.members {
            let mut path = path.clone();
            if !is_in_list {
                path.push(Arc::clone(key));
            }
            let positions = writes.iter().map(|write| write.position).collect();
            let has_conflict = !is_in_list && base.member(object, key).len() > 1;
            touches.push(Touch { path, positions, has_conflict });
        }

        if !edited.elements.is_empty() {
            let writes = edited.elements.values().flat_map(|element| &element.writes);
            let positions = writes.map(|write| write.position).collect();
            touches.push(Touch { path, positions, has_conflict: false });
        }
    }
    touches.sort_by(|a, b| (&a.path, &a.positions).cmp(&(&b.path, &b.positions)));
    touches
}

/// The time of the last change that touched each field of one policy, by its path in the policy. `times` is by position.
pub(super) fn last_times(touches: &[Touch], times: &[i64]) -> BTreeMap<String, i64> {
    // A field has several touches if the draft has replaced the object that holds it.
    let mut last_positions = BTreeMap::<String, usize>::new();
    for touch in touches {
        let Some(&position) = touch.positions.last() else { continue };
        let last = last_positions.entry(field_of(&touch.path)).or_default();
        *last = position.max(*last);
    }
    last_positions.into_iter().map(|(field, position)| (field, times[position])).collect()
}

impl Span<'_> {
    /// The conflicts that these changes end by assigning the shown value.
    pub(super) fn kept(&self) -> Vec<Kept> {
        let conflicts = self.touches.iter().filter(|touch| touch.has_conflict);
        conflicts.filter_map(|touch| self.kept_by(touch)).collect()
    }

    /// The paths in the policy of the fields that had another value in between, which another office may have written.
    ///
    /// Nearly every edited text has had other values, so without [`Self::sent`], only the fields that end as they began count.
    pub(super) fn reverted(&self) -> BTreeSet<String> {
        let mut reverted = BTreeSet::new();
        let mut reads_left = READS_MAX;

        for same_path in self.touches.chunk_by(|a, b| a.path == b.path) {
            let path = &same_path[0].path;
            let touched = same_path.iter().flat_map(|touch| &touch.positions).copied();
            // The draft's last change leaves the final value, which is no intermediate one.
            let is_inside = |position: &usize| {
                !self.before.version.contains(*position) && position + 1 < self.versions.len()
            };
            let mut positions: BTreeSet<usize> = touched.filter(is_inside).collect();
            if positions.is_empty() {
                continue;
            }
            if let Some(sent) = self.sent {
                positions = sent.iter().copied().filter(is_inside).collect();
            }

            let field = field_of(path);
            let before = value(self.before, path);
            let after = value(self.after, path);
            for position in positions {
                let has_members = before.is_object() || after.is_object();
                let is_undecided =
                    self.can_be_reverted(&before, &after) && !reverted.contains(&field);
                if !has_members && !is_undecided {
                    break;
                }
                if reads_left == 0 {
                    reverted.extend(is_undecided.then_some(field));
                    break;
                }

                reads_left -= 1;
                let between = value(self.at(position), path);
                self.add_reverted(&field, [&before, &between, &after], &mut reverted);
            }
        }
        reverted
    }

    fn can_be_reverted(&self, before: &Value, after: &Value) -> bool {
        self.sent.is_some() || before == after
    }

    /// Adds the innermost fields in which the second of three successive values differs from the others.
    fn add_reverted(&self, field: &str, values: [&Value; 3], reverted: &mut BTreeSet<String>) {
        let [before, between, after] = values;
        let are_objects = values.iter().all(|value| value.is_object() || value.is_null());
        if !are_objects {
            let had_other_value = between != before && between != after;
            if had_other_value && self.can_be_reverted(before, after) {
                reverted.insert(field.to_owned());
            }
            return;
        }

        let maps = [between, after].into_iter().filter_map(Value::as_object);
        for key in BTreeSet::from_iter(maps.flat_map(|map| map.keys())) {
            let separator = if field.is_empty() { "" } else { "/" };
            let member = format!("{field}{separator}{}", json::escape(key));
            self.add_reverted(&member, values.map(|value| &value[key]), reverted);
        }
    }

    fn kept_by(&self, touch: &Touch) -> Option<Kept> {
        let values = self.before.values(&touch.path).into_iter();
        let mut rivals: Vec<Value> =
            values.filter_map(|item| self.before.json(&item).ok()).collect();
        let shown = rivals.pop()?;

        let has_ended = !rivals.is_empty() && self.after.values(&touch.path).len() == 1;
        // An editor can replace a whole string with a text at the first keystroke. That assigns another value, so taking the
        // keystroke back is no choice.
        let assigned = value(self.at(*touch.positions.last()?), &touch.path);
        let is_kept = has_ended && assigned == shown && value(self.after, &touch.path) == shown;

        is_kept.then(|| Kept { field: field_of(&touch.path), shown, rivals })
    }

    fn at(&self, position: usize) -> Fork<'_> {
        Fork { version: &self.versions[position], ..self.after }
    }
}

/// The keys from the root to an object, or to the outermost list that it is in. The flag tells whether there is such a list.
fn path_of(edits: &Edits, base: &Base, object: &ObjectId) -> (Path, bool) {
    let ObjectId::Id(id) = object else { return (Path::new(), false) };
    let place = edits.made.get(id).or_else(|| base.known(id).map(|known| &known.place));
    let Some(place) = place else { return (Path::new(), false) };

    let (mut path, is_in_list) = path_of(edits, base, &place.object);
    match &place.key {
        Some(key) if !is_in_list => {
            path.push(Arc::clone(key));
            (path, false)
        }
        _ => (path, true),
    }
}

/// A path from the root as a path in its policy.
fn field_of(path: &Path) -> String {
    Vec::from_iter(path.iter().skip(2).map(|key| json::escape(key))).join("/")
}

/// Null if there is no value, or it is not JSON.
fn value(version: Fork<'_>, path: &Path) -> Value {
    version.read(path).and_then(Result::ok).unwrap_or_default()
}
