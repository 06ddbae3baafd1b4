//! Computes and applies edits of an event's fields.
//!
//! An event is a [`Flat`] map from paths, such as `locations/1/name`, to values. An edit, [`FieldEdits`], maps paths to new
//! values, or to `None` for a removal. Concurrent edits merge field by field, so an edit names only the fields that it changes:
//! one that repeated an unchanged title would conflict with another office's new title.

use std::collections::BTreeSet;
use std::ops::Bound;

use fasti_base::error::{CommandError, Object};
use serde_json::Value;

use super::{FieldEdits, Flat, Leaf, check_count, check_depth, checked_path, flatten, leaf};

/// The fields after these edits.
pub fn edited(mut fields: Flat, edits: &FieldEdits) -> Flat {
    for (path, leaf) in edits {
        match leaf {
            Some(leaf) => fields.insert(path.clone(), leaf.clone()),
            None => fields.remove(path),
        };
    }
    fields
}

/// Like [`edited`], without copying, and in no particular order.
pub fn each_edited<'a>(
    fields: &'a Flat,
    edits: &'a FieldEdits,
) -> impl Iterator<Item = (&'a String, &'a Leaf)> {
    let unchanged = fields.iter().filter(|(path, _)| !edits.contains_key(*path));
    let written = edits.iter().filter_map(|(path, leaf)| Some((path, leaf.as_ref()?)));
    unchanged.chain(written)
}

/// The edits that turn `present` into `wanted`.
pub fn replace(present: &Flat, wanted: &Flat) -> FieldEdits {
    let set = wanted
        .iter()
        .filter(|(path, leaf)| present.get(*path) != Some(leaf))
        .map(|(path, leaf)| (path.clone(), Some(leaf.clone())));
    removals(present, wanted).into_iter().chain(set).collect()
}

/// Like [`replace`], without copying the values.
pub fn replace_owned(present: &Flat, wanted: Flat) -> FieldEdits {
    let gone = removals(present, &wanted);
    let changed = wanted.into_iter().filter(|(path, leaf)| present.get(path) != Some(leaf));
    gone.into_iter().chain(changed.map(|(path, leaf)| (path, Some(leaf)))).collect()
}

/// The edits that remove the fields which `wanted` lacks.
fn removals(present: &Flat, wanted: &Flat) -> Vec<(String, Option<Leaf>)> {
    let gone = present.keys().filter(|path| !wanted.contains_key(*path));
    gone.map(|path| (path.clone(), None)).collect()
}

/// Like [`replace`], for only the named members of two versions.
///
/// # Errors
/// [`CommandError::Invalid`] for a path, nesting depth or number that an event cannot store.
pub fn replace_members(
    names: &BTreeSet<&str>,
    present: &Object,
    wanted: &Object,
) -> Result<FieldEdits, CommandError> {
    let of = |object: &Object| {
        let members = object.iter().filter(|(name, _)| names.contains(name.as_str()));
        flatten(&members.map(|(name, value)| (name.clone(), value.clone())).collect())
    };
    Ok(replace_owned(&of(present)?, of(wanted)?))
}

/// Rebases edits of another version onto `present`. It drops those that change nothing, and removes the fields above
/// and below each written path, because a member cannot be both a leaf and an object.
///
/// For example, an edit that writes `locations/1/name` also removes a present `locations`, whose value is `{}`.
pub fn carried_over(present: &Flat, edits: &FieldEdits) -> FieldEdits {
    let mut carried = FieldEdits::new();
    for (path, leaf) in edits {
        let Some(leaf) = leaf else {
            if present.contains_key(path) {
                carried.entry(path.clone()).or_insert(None);
            }
            continue;
        };

        let above = path.match_indices('/').map(|(at, _)| &path[..at]);
        let above = above.filter(|parent| present.contains_key(*parent)).map(str::to_owned);
        let beneath = under(present, path).map(|(path, _)| path.clone());
        for other in above.chain(beneath) {
            carried.entry(other).or_insert(None);
        }
        if present.get(path) != Some(leaf) {
            carried.insert(path.clone(), Some(leaf.clone()));
        }
    }
    carried
}

/// The edits that a JSON Merge Patch (RFC 7396) makes. Unchanged fields are left out, so concurrent edits of them
/// survive.
///
/// Unlike in the RFC, an object that the patch empties is removed: `{"a": {"b": null}}` turns `{"a": {"b": 1}}` into `{}`,
/// not `{"a": {}}`. An object is stored only as its members' fields. Keeping it would take a write of `{}` to `a`, which
/// would clash with a concurrent edit that adds `a/c`.
///
/// # Errors
/// [`CommandError::Invalid`] for a path, nesting depth or number that an event cannot store.
pub fn merge_patch(present: &Flat, patch: &Object) -> Result<FieldEdits, CommandError> {
    let mut edits = FieldEdits::new();
    patch_into(&mut edits, present, "", patch, 0)?;
    Ok(edits)
}

/// Adds the edits for the part of a patch at `prefix`.
fn patch_into(
    edits: &mut FieldEdits,
    present: &Flat,
    prefix: &str,
    patch: &Object,
    depth: usize,
) -> Result<(), CommandError> {
    for (key, value) in patch {
        let path = checked_path(prefix, key, depth)?;
        match value {
            Value::Object(inner) if !inner.is_empty() => {
                if present.contains_key(&path) {
                    edits.insert(path.clone(), None);
                }
                patch_into(edits, present, &path, inner, depth + 1)?;
            }
            // An empty patch of a member that is already an object changes nothing.
            Value::Object(_) if under(present, &path).next().is_some() => {}
            // Any other value replaces the whole member, and null removes it.
            _ => {
                edits.extend(under(present, &path).map(|(path, _)| (path.clone(), None)));
                if value.is_null() {
                    if present.contains_key(&path) {
                        edits.insert(path, None);
                    }
                    continue;
                }
                check_depth(&path, value, depth)?;
                let leaf = leaf(&path, value)?;
                if present.get(&path) != Some(&leaf) {
                    edits.insert(path, Some(leaf));
                    check_count(edits.len().saturating_sub(present.len()))?;
                }
            }
        }
    }
    Ok(())
}

/// The fields inside a member.
fn under<'a>(flat: &'a Flat, path: &str) -> impl Iterator<Item = (&'a String, &'a Leaf)> {
    let prefix = [path, "/"].concat();
    let following = flat.range::<str, _>((Bound::Included(prefix.as_str()), Bound::Unbounded));
    following.take_while(move |(path, _)| path.starts_with(&prefix))
}
