//! A field that one edit set to a plain value and another to an object, such as `5000` and `{"amount": 100}`.
//!
//! They are stored under different paths, `budget` and `budget/amount`, but users get one conflict between the whole values.
//!
//! - A stored path below the field, such as `budget/amount`, is a JSON member of it.
//! - A [`Side`]'s value is `None` for a removal.

use std::collections::BTreeMap;

use fasti_events::event::{self, AMENDMENTS, Flat, Leaf};
use fasti_events::overrides::OVERRIDES;
use fasti_policy::candidate_id;
use fasti_policy::selection::covers;
use fasti_replication::log::graph::Index;
use serde_json::{Value, json};

use crate::CalendarState;
use crate::calendars::conflicts::ConflictHint;
use crate::calendars::documents::edits::{Edits, Side};
use crate::calendars::documents::{Changed, edit_of};
use crate::rules::adoption::Scope;

/// One such field.
pub struct Nested {
    /// The stored path of the plain value.
    pub path: String,
    /// The stored paths below it, all of which a choice replaces.
    pub members: Vec<String>,
    /// The plain values, newest first.
    values: Vec<Side>,
    /// The newest edit of the object.
    object_writer: Index,
}

/// Whether the conflict at a path is of this kind.
pub fn is_listed(calendars: &CalendarState, uid: &str, path: &str) -> bool {
    calendars.conflicts().has(uid, &ConflictHint::Nested(path.to_owned()))
}

/// The conflict at a path, if it is of this kind.
pub fn listed(scope: Scope<'_>, uid: &str, path: &str) -> Option<Nested> {
    if !is_listed(scope.state.calendars, uid, path) {
        return None;
    }
    find(scope, uid).into_iter().find(|found| found.path == path)
}

/// An event's conflicts of this kind, except those inside another. Reads its history.
pub fn find(scope: Scope<'_>, uid: &str) -> Vec<Nested> {
    let edits =
        scope.state.calendars.documents().edits(scope.state.log.graph(), uid).only(scope.includes);
    let writes = edits.open_writes();

    let mut found: Vec<Nested> = Vec::new();
    for path in writes.keys() {
        let is_inside_another = found.iter().any(|outer| covers(&outer.path, path));
        let has_own_rules = event::is_kept(path) || path.starts_with(OVERRIDES);
        if !is_inside_another && !has_own_rules {
            found.extend(Nested::at(scope, &edits, &writes, path));
        }
    }

    found.retain(|nested| !is_in_removed_amendment(scope, uid, &nested.path));
    found
}

/// The hints of these conflicts after a change. `stored` has the event's hints before it.
pub(super) fn hints(
    scope: Scope<'_>,
    uid: &str,
    changed: &Changed,
    stored: &[ConflictHint],
) -> Vec<ConflictHint> {
    let was_open = stored.iter().any(|hint| matches!(hint, ConflictHint::Nested(_)));
    let may_begin = changed.is_concurrent && may_have_both_forms(scope, uid, stored);
    if !was_open && !may_begin && !changed.overwrites {
        return Vec::new();
    }
    find(scope, uid).into_iter().map(|found| ConflictHint::Nested(found.path)).collect()
}

/// The value at a path, with its members if it is an object. Null if there is none.
pub fn whole_value(fields: &Flat, path: &str) -> Value {
    let own_fields = fields.iter().filter(|(other, _)| covers(path, other));
    let event = Value::Object(event::unflatten(own_fields));
    event.pointer(&format!("/{path}")).cloned().unwrap_or_default()
}

impl Nested {
    /// The whole values, starting with the one that shows. The object's leaf is only for display and comparison.
    pub fn sides(&self, scope: Scope<'_>, uid: &str) -> Vec<Side> {
        let with_object = scope.fields(uid, |at| !self.replaces_object(scope, at));
        let object = whole_value(&with_object.unwrap_or_default(), &self.path);

        let merged = scope.fields(uid, |_| true).unwrap_or_default();
        let shown = whole_value(&merged, &self.path);

        let is_shown = |(_, leaf): &Side| leaf.as_ref().is_some_and(|leaf| leaf.to_json() == shown);
        let mut sides = self.values.clone();
        sides.sort_by_key(|side| !is_shown(side));

        let object_side = (self.object_writer, Some(Leaf::Json(event::canonical(&object))));
        let position = if shown.is_object() { 0 } else { sides.len() };
        sides.insert(position, object_side);
        sides
    }

    /// The conflict at one of the paths in `writes`, if a plain value there competes with a member.
    fn at(
        scope: Scope<'_>,
        edits: &Edits<'_>,
        writes: &BTreeMap<String, Vec<Side>>,
        path: &str,
    ) -> Option<Self> {
        let prefix = format!("{path}/");
        let below = writes.range(prefix.clone()..);
        let members = Vec::from_iter(below.take_while(|(member, _)| member.starts_with(&prefix)));
        if members.is_empty() {
            return None;
        }

        // Neither a removal nor an empty object is a plain value.
        let mut values = writes[path].clone();
        values.retain(|(_, leaf)| leaf.as_ref().is_some_and(|leaf| leaf.to_json() != json!({})));
        values.sort_by_cached_key(|(at, _)| std::cmp::Reverse(scope.rank(*at)));

        // A member competes if its edit and a plain value's were made without knowledge of each other.
        let mut object_writers = Vec::new();
        for (member, member_writes) in &members {
            for &(writer, _) in member_writes.iter().filter(|(_, leaf)| leaf.is_some()) {
                let is_unseen = values.iter().any(|&(value_writer, _)| {
                    edits.rules.are_concurrent(value_writer, writer)
                        || edits.has_overwrite_mark(value_writer, member)
                        || edits.has_overwrite_mark(writer, path)
                });
                if is_unseen {
                    object_writers.push(writer);
                }
            }
        }
        let object_writer = object_writers.into_iter().max_by_key(|at| scope.rank(*at))?;

        Some(Self {
            path: path.to_owned(),
            members: members.into_iter().map(|(member, _)| member.clone()).collect(),
            values,
            object_writer,
        })
    }

    /// Whether an edit wrote a plain value that the object's author had not seen. It also removed the members that it knew.
    fn replaces_object(&self, scope: Scope<'_>, at: Index) -> bool {
        if self.values.iter().any(|(writer, _)| *writer == at) {
            return true;
        }
        if scope.precedes(at, self.object_writer) {
            return false;
        }
        let mut fields =
            edit_of(scope.state.log.graph(), at).into_iter().flat_map(|edit| edit.fields);
        fields.any(|(path, leaf)| path == self.path && leaf.is_some())
    }
}

/// A quick test that reads no history. A policy, or an event with a conflict, can also have overwritten values.
fn may_have_both_forms(scope: Scope<'_>, uid: &str, stored: &[ConflictHint]) -> bool {
    if candidate_id(uid).is_some() || !stored.is_empty() {
        return true;
    }

    // Look for a stored path that is also the parent of another.
    let mut paths = scope.state.calendars.documents().paths(scope.state.log.graph(), uid);
    paths.sort();
    let mut parents =
        paths.iter().flat_map(|path| path.match_indices('/').map(|(end, _)| &path[..end]));
    parents.any(|parent| paths.binary_search_by(|path| path.as_str().cmp(parent)).is_ok())
}

fn is_in_removed_amendment(scope: Scope<'_>, uid: &str, path: &str) -> bool {
    if !path.starts_with(AMENDMENTS) {
        return false;
    }
    let visible = scope.fields(uid, |_| true).unwrap_or_default();
    !visible.keys().any(|other| covers(path, other))
}
