//! A conflict between whole versions of a value that is stored as several fields.
//!
//! For example, one edit sets `budget` to `5000`, and another to `{"amount": 100}`. They are stored under different paths, `budget`
//! and `budget/amount`, but users get one conflict between the whole values. [`Reason`] lists the other cases.
//!
//! - A stored path below the field, such as `budget/amount`, is a JSON member of it.
//! - A [`Side`]'s value is `None` for a removal.

use std::collections::BTreeMap;

use fasti_events::event::{self, AMENDMENTS, Leaf};
use fasti_events::overrides::OVERRIDES;
use fasti_policy::candidate_id;
use fasti_policy::selection::covers;
use fasti_replication::log::graph::Index;
use serde_json::json;

use super::private_details;
use crate::calendars::conflicts::ConflictHint;
use crate::calendars::documents::edits::wholes::{Form, Whole};
pub use crate::calendars::documents::edits::wholes::{is_entry, whole_value};
use crate::calendars::documents::edits::{Edits, Side, clears};
use crate::calendars::documents::reconcile::HiddenDetails;
use crate::calendars::documents::{Changed, edit_of};
use crate::rules::adoption::Scope;
use crate::rules::history;
use crate::{CalendarState, State};

/// One such conflict.
pub struct Nested {
    /// The stored path of the whole value.
    pub path: String,
    /// The stored paths below it, all of which a choice replaces.
    pub members: Vec<String>,
    versions: Versions,
}

/// Why the versions of a value do not merge.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Reason {
    /// One is a plain value, and another an object.
    ValueAndObject,
    /// One edit removed the whole value, such as a location, and another changed it.
    Removal,
    /// One edit made the event private, and another changed this detail.
    Privacy,
}

enum Versions {
    /// Concurrent edits of level 6, of which the newest shows.
    Ranked(Whole),
    Unranked(ValueAndObject),
    /// See [`private_details`].
    Private(Vec<Side>),
}

/// Plain values and an object, from edits below level 6 or from one that replaced the other unseen. The live members show.
struct ValueAndObject {
    path: String,
    /// Newest first. One is a removal if the object replaced a clear unseen.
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
    let state = scope.state;
    if let Some(hidden) = state.calendars.documents().hidden_details(state.log.graph(), uid) {
        return of_private_event(state, uid, &hidden);
    }

    let edits = edits_in(scope, uid);
    let writes = edits.open_writes();
    let nested =
        |path: String, versions| Nested { members: members(&writes, &path), path, versions };

    let mut wholes = edits.wholes();
    wholes
        .retain(|whole| !history::is_in_removed_amendment(state, uid, &whole.root, scope.includes));
    let ranked =
        wholes.into_iter().map(|whole| nested(whole.root.clone(), Versions::Ranked(whole)));
    let mut found: Vec<Nested> = ranked.collect();

    for path in writes.keys() {
        let is_inside_another = found.iter().any(|outer| covers(&outer.path, path));
        let has_own_rules = event::is_kept(path) || path.starts_with(OVERRIDES);
        if !is_inside_another
            && !has_own_rules
            && let Some(versions) = ValueAndObject::at(scope, &edits, &writes, path)
            && !is_absent_from_amendment(scope, uid, path)
        {
            found.push(nested(path.clone(), Versions::Unranked(versions)));
        }
    }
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
    let may_begin = changed.is_concurrent && may_have_versions(scope, uid, stored);
    if !was_open && !may_begin && !changed.overwrites {
        return Vec::new();
    }
    find(scope, uid).into_iter().map(|found| ConflictHint::Nested(found.path)).collect()
}

impl Nested {
    /// Why the versions do not merge.
    pub fn reason(&self) -> Reason {
        match &self.versions {
            Versions::Ranked(whole) if whole.has_form(Form::Removed) => Reason::Removal,
            Versions::Unranked(versions) if versions.has_removal() => Reason::Removal,
            Versions::Ranked(_) | Versions::Unranked(_) => Reason::ValueAndObject,
            Versions::Private(_) => Reason::Privacy,
        }
    }

    /// The whole values, starting with the one that shows. An object's leaf is only for display and comparison.
    pub fn sides(&self, scope: Scope<'_>, uid: &str) -> Vec<Side> {
        match &self.versions {
            Versions::Ranked(whole) => whole.sides(&edits_in(scope, uid)),
            Versions::Unranked(versions) => versions.sides(scope, uid),
            Versions::Private(sides) => sides.clone(),
        }
    }
}

fn of_private_event(state: State<'_>, uid: &str, hidden: &HiddenDetails) -> Vec<Nested> {
    let own = state.calendars.local_fields(state.log.graph(), uid);
    let nested = |(path, sides): (String, Vec<Side>)| Nested {
        members: [members(&own, &path), members(&hidden.values, &path)].concat(),
        path,
        versions: Versions::Private(sides),
    };
    private_details::find(state, uid, hidden).into_iter().map(nested).collect()
}

fn edits_in<'a>(scope: Scope<'a>, uid: &str) -> Edits<'a> {
    scope.state.calendars.documents().edits(scope.state.log.graph(), uid).only(scope.includes)
}

/// The paths below one.
fn members<T>(fields: &BTreeMap<String, T>, path: &str) -> Vec<String> {
    let prefix = format!("{path}/");
    let paths = fields.range(prefix.clone()..).map(|(member, _)| member);
    paths.take_while(|member| member.starts_with(&prefix)).cloned().collect()
}

impl ValueAndObject {
    fn has_removal(&self) -> bool {
        self.values.iter().any(|(_, leaf)| leaf.is_none())
    }

    fn sides(&self, scope: Scope<'_>, uid: &str) -> Vec<Side> {
        let with_object = scope.fields(uid, |at| !self.replaces_object(scope, at));
        let object = whole_value(&with_object.unwrap_or_default(), &self.path);

        let merged = scope.fields(uid, |_| true).unwrap_or_default();
        let shown = whole_value(&merged, &self.path);

        let is_shown =
            |(_, leaf): &Side| leaf.as_ref().map(Leaf::to_json).unwrap_or_default() == shown;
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

        let mut values = writes[path].clone();
        values.retain(|(at, leaf)| match leaf {
            // An empty object is no plain value.
            Some(leaf) => leaf.to_json() != json!({}),
            None => clears::is_overwritten_by_object(edits, path, *at, &writes[path]),
        });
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

        Some(Self { path: path.to_owned(), values, object_writer })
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

/// A quick test. A policy, or an event with a conflict, can also have overwritten values.
fn may_have_versions(scope: Scope<'_>, uid: &str, stored: &[ConflictHint]) -> bool {
    if candidate_id(uid).is_some() || !stored.is_empty() {
        return true;
    }
    let graph = scope.state.log.graph();
    let documents = scope.state.calendars.documents();
    if documents.may_have_replaced_values(graph, uid)
        || scope.state.calendars.private().contains(uid)
    {
        return true;
    }

    // Look for a stored path that is also the parent of another.
    let mut paths = documents.paths(graph, uid);
    paths.sort();
    let mut parents =
        paths.iter().flat_map(|path| path.match_indices('/').map(|(end, _)| &path[..end]));
    parents.any(|parent| paths.binary_search_by(|path| path.as_str().cmp(parent)).is_ok())
}

fn is_absent_from_amendment(scope: Scope<'_>, uid: &str, path: &str) -> bool {
    if !path.starts_with(AMENDMENTS) {
        return false;
    }
    let visible = scope.fields(uid, |_| true).unwrap_or_default();
    !visible.keys().any(|other| covers(path, other))
}
