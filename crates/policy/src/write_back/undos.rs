//! Finds the values in a write-back that undo the system's own earlier write-backs.
//!
//! Suppose that an external system raises a delivered limit from 50 to 60, and later returns the same delivery with 50. That may
//! be an undo, or an old copy of its record. The delivery's [`Age`] decides how the 50 counts:
//!
//! | The system | [`Age`] | The return to 50 |
//! |---|---|---|
//! | Has no newer delivery | `Current` | Is an ordinary edit |
//! | Has confirmed a newer one | `Replaced` | Is an undo, which a user should review unless the sender's times order it |
//! | Has edited a newer one | `Stale` | Is dropped, because the record is an old copy |
//!
//! | Name | Meaning |
//! |---|---|
//! | `delivered` | The record as it was delivered, with the limit 50 |
//! | `held` | The same with the system's earlier write-backs, so with the limit 60 |
//! | `own` | A value that the system sends now |
//! | `salt` | The salt of the digests in both records. A [`Base`] has no values, so it can only recognize one. |
//! | `history` | The policy's earlier values, among which `held` and `delivered` recognize theirs |
//! | Stored form | A value as the policy's event has it, which can differ from its spelling in a payload |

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

    // Only a text or a list can be undone in part. Its shape says how it divides into passages or items.
    let Some(shape) = carry::shape(name) else { return false };
    let Some(own) = history.stored_form(name, own) else { return false };
    if !shape.has_parts(&own) {
        return false;
    }

    let Some(written_back) = value_in(held) else { return false };
    let Some(base) = value_in(delivered) else { return false };

    // Merging the earlier write-back into the value changes it only if it lacks a part of that write-back. The network's
    // feature level selects the merge rules, and the first variant is the one in which `own` wins every clash.
    let variants = merge_at(history.level(), shape, &base, &[&own, &written_back]);
    variants.is_some_and(|variants| normalized(&variants[0]) != normalized(&own))
}
