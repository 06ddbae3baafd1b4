//! Finds the values in a write-back that undo the system's own earlier write-backs.
//!
//! Suppose that an external system raises a delivered limit from 50 to 60, and later returns the same delivery with 50. That may
//! be an undo, or an old copy of its record. `delivered` is the record as it was delivered, and `held` is the same with the
//! system's earlier write-backs.

use std::collections::BTreeSet;

use fasti_calendar::three_way::normalized;
use fasti_events::event::{Flat, Leaf, LeafExt as _};
use fasti_events::merge::merge_at;

use super::base::{Age, Base};
use super::fingerprint::Salt;
use super::values::History;
use crate::{carry, paths};

/// The paths of those changes that only repeat the delivered value. Empty for the system's newest delivery.
pub(super) fn among(salt: Salt, delivered: &Base, changes: &Flat) -> BTreeSet<String> {
    if delivered.age == Age::Current {
        return BTreeSet::new();
    }
    let edits = delivered.changes(salt, changes);
    let is_undo = |path: &&String| !edits.contains_key(*path) && !paths::is_directive(path);
    changes.keys().filter(is_undo).cloned().collect()
}

/// Gives the delivered spelling to the values that would be stored as delivered, such as a room's name without its ID.
pub(super) fn respell(salt: Salt, delivered: &Base, record: &mut Flat, history: &dyn History) {
    for (path, leaf) in delivered.changes(salt, record) {
        let Some(stored) = history.stored_form(paths::split(&path).1, &leaf) else { continue };
        let is_delivered_value = !stored.is_null() && delivered.knows(salt, &path, Some(&stored));
        if is_delivered_value && let Some(leaf) = Leaf::of(&stored) {
            record.insert(path, leaf);
        }
    }
}

/// Whether a value lacks a passage or item that the system changed in an earlier write-back of this delivery.
pub(super) fn lacks_part(
    salt: Salt,
    delivered: &Base,
    held: &Base,
    path: &str,
    own: &Leaf,
    history: &dyn History,
) -> bool {
    let name = paths::split(path).1;
    let value_in = |base: &Base| history.find(name, &|value| base.knows(salt, path, Some(value)));
    let Some(shape) = carry::shape(name) else { return false };
    let Some(own) = history.stored_form(name, own) else { return false };
    if !shape.has_parts(&own) {
        return false;
    }
    let Some(earlier) = value_in(held) else { return false };
    let Some(base) = value_in(delivered) else { return false };

    // Merging the earlier write-back into the value changes it only if it lacks a part of that write-back.
    let variants = merge_at(history.level(), shape, &base, &[&own, &earlier]);
    variants.is_some_and(|variants| normalized(&variants[0]) != normalized(&own))
}
