//! The rule of feature level 6 for a value that one edit replaced or removed whole, while a concurrent one wrote another
//! [`Form`] of it: the newer edit's whole value shows, and the others stay on offer.
//!
//! An object is stored as one field for each member, so such edits may share no field. For example, Boston removes a location
//! while Denver changes its description. Merged field by field, it would be a location without a name.
//!
//! The *root* is the path of the whole value, such as `locations/1` or `budget`. Its *heads* are the edits at or below the root
//! from which no other such edit descends.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use fasti_calendar::ADDED;
use fasti_events::document::Written;
use fasti_events::event::{self, Flat, Leaf};
use fasti_events::time_fields::{self, EXCLUDED};
use fasti_events::{overrides, overwrite};
use fasti_policy::selection::covers;
use fasti_replication::log::graph::Index;
use serde_json::Value;

use super::clears::{self, is_edited_by_users};
use super::{Edits, Side, Writes};

/// The limit on the roots that are examined in one event.
const ROOTS_MAX: usize = 64;
/// The members of an event or an override whose entries are removed or kept whole.
const COLLECTIONS: [&str; 5] = ["alerts", "links", "locations", "participants", "virtualLocations"];

/// Concurrent versions of one value, in at least two forms.
pub(crate) struct Whole {
    pub(crate) root: String,
    /// Newest first.
    versions: Vec<Version>,
    /// The edits from copies that changed the shown version and left the conflict open, newest first.
    later_edits: Vec<Index>,
}

/// What an edit left at a root.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Form {
    Removed,
    /// Any value but an object.
    Plain,
    Object,
}

/// One plain value, or all heads of another form. Objects merge with each other, member by member.
struct Version {
    form: Form,
    /// Newest first, and not empty.
    heads: Vec<Index>,
}

/// A live write of a user's field at or below a root.
struct FieldWrite<'w> {
    path: &'w str,
    leaf: Option<&'w Leaf>,
    writer: Index,
}

/// The outermost values with versions in several forms, at any level. `latest` has the latest writes of all fields.
pub(crate) fn find(edits: &Edits<'_>, latest: &Writes) -> Vec<Whole> {
    let mut found: Vec<Whole> = Vec::new();
    for root in open_roots(edits, latest).into_iter().take(ROOTS_MAX) {
        if found.iter().any(|outer| covers(&outer.root, root)) {
            continue;
        }

        let writes = writes_below(latest, root);
        let mut later_edits = Vec::new();
        let versions = if is_marked(latest, root) {
            later_edits = heads(edits, root, &writes);
            later_edits.retain(|at| edits.has_overwrite_mark(*at, root));
            let unmarked = without_marked(edits, root).latest(|path| covers(root, path));
            versions(edits, root, &writes_below(&unmarked, root))
        } else {
            versions(edits, root, &writes)
        };

        if versions.iter().any(|version| version.form != versions[0].form) {
            found.push(Whole { root: root.to_owned(), versions, later_edits });
        }
    }
    found
}

/// The roots that may have versions in several forms. At any other, only a concurrent edit can start a clash.
pub(crate) fn open_roots<'w>(edits: &Edits<'_>, latest: &'w Writes) -> BTreeSet<&'w str> {
    let has_marks = latest.keys().any(|path| overwrite::is_mark(path));
    let mut roots = possible_roots(latest);
    roots.retain(|root| {
        let has_mark = has_marks && is_marked(latest, root);
        has_mark || may_clash(edits, root, &writes_below(latest, root))
    });
    roots
}

/// Whether a path is that of a location, a link, an alert, a participant or an override.
pub fn is_entry(path: &str) -> bool {
    let name = overrides::field_of(path).unwrap_or(path);
    let is_in_collection =
        |(collection, id): (&str, &str)| COLLECTIONS.contains(&collection) && !id.contains('/');
    is_override(path) || name.split_once('/').is_some_and(is_in_collection)
}

/// The value at a path, with its members if it is an object. Null if there is none.
pub fn whole_value(fields: &Flat, path: &str) -> Value {
    let own_fields = fields.iter().filter(|(other, _)| covers(path, other));
    let event = Value::Object(event::unflatten(own_fields));
    event.pointer(&format!("/{path}")).cloned().unwrap_or_default()
}

/// [`whole_value`] as the value of a side. An object's leaf is only for display and comparison.
pub(crate) fn whole_leaf(fields: &Flat, path: &str) -> Option<Leaf> {
    let value = whole_value(fields, path);
    if value.is_object() {
        return Some(Leaf::Json(event::canonical(&value)));
    }
    fields.get(path).cloned()
}

impl Whole {
    /// The rule applies only if all versions are of level 6.
    pub(crate) fn is_level_6(&self, edits: &Edits<'_>) -> bool {
        let mut heads = self.versions.iter().flat_map(|version| &version.heads);
        heads.all(|at| edits.rules.is_level_6(*at))
    }

    pub(crate) fn has_form(&self, form: Form) -> bool {
        self.versions.iter().any(|version| version.form == form)
    }

    /// The whole values, starting with the one that shows.
    pub(crate) fn sides(&self, edits: &Edits<'_>) -> Vec<Side> {
        let unmarked = without_marked(edits, &self.root);
        let side = |(position, version): (usize, &Version)| match self.later_edits.first() {
            Some(latest) if position == 0 => (*latest, self.value_of(edits, version)),
            _ if version.form == Form::Removed => (version.heads[0], None),
            _ => (version.heads[0], self.value_of(&unmarked, version)),
        };
        self.versions.iter().enumerate().map(side).collect()
    }

    /// The newest version's fields. Those that only other versions have are `None`.
    pub(crate) fn shown(
        &self,
        edits: &Edits<'_>,
        latest: &Writes,
    ) -> BTreeMap<String, Option<Written>> {
        let live = latest.iter().filter(|(path, writes)| {
            covers(&self.root, path) && writes.iter().any(|write| write.leaf.is_some())
        });
        let mut shown: BTreeMap<_, _> = live.map(|(path, _)| (path.clone(), None)).collect();

        let newest = self.fields_of(edits, &self.versions[0]);
        shown.extend(newest.into_iter().map(|(path, value)| (path, Some(value))));
        shown
    }

    fn value_of(&self, edits: &Edits<'_>, version: &Version) -> Option<Leaf> {
        let fields = self.fields_of(edits, version).into_iter();
        whole_leaf(&fields.map(|(path, value)| (path, value.leaf)).collect(), &self.root)
    }

    /// The fields at and below the root, without the edits that only other versions descend from.
    fn fields_of(&self, edits: &Edits<'_>, version: &Version) -> BTreeMap<String, Written> {
        let graph = edits.rules.graph;
        let own = version.heads.clone();
        let all: Vec<Index> = self.versions.iter().flat_map(|other| other.heads.clone()).collect();

        let side =
            edits.only(move |at| graph.is_ancestor(at, &own) || !graph.is_ancestor(at, &all));
        let mut fields = side.merge().unwrap_or_default().fields;
        fields.retain(|path, _| covers(&self.root, path));
        fields
    }
}

impl FieldWrite<'_> {
    /// The form that this write gives the root. `None` for a removal, which may leave other members.
    fn form(&self, root: &str) -> Option<Form> {
        let leaf = self.leaf?;
        Some(if self.path == root && is_plain(leaf) { Form::Plain } else { Form::Object })
    }
}

/// The entries, and the paths that were written both as a leaf and as an object.
fn possible_roots(latest: &Writes) -> BTreeSet<&str> {
    let paths = latest.keys().filter(|path| is_edited_by_users(path));
    let parents = paths.flat_map(|path| path.match_indices('/').map(|(end, _)| &path[..end]));
    parents.filter(|parent| is_entry(parent) || latest.contains_key(*parent)).collect()
}

fn writes_below<'w>(latest: &'w Writes, root: &str) -> Vec<FieldWrite<'w>> {
    let prefix = format!("{root}/");
    let members = latest.range(prefix.clone()..).take_while(|(path, _)| path.starts_with(&prefix));

    let mut found = Vec::new();
    for (path, writes) in latest.get_key_value(root).into_iter().chain(members) {
        if !is_edited_by_users(path) {
            continue;
        }
        for write in writes {
            let leaf = write.leaf.as_ref();
            found.extend(write.writers.iter().map(|&writer| FieldWrite { path, leaf, writer }));
        }
    }
    found
}

/// A quick test that reads no history: there are several heads, and one of them set no member.
fn may_clash(edits: &Edits<'_>, root: &str, writes: &[FieldWrite<'_>]) -> bool {
    let heads = edits.rules.heads(writes.iter().map(|write| write.writer));
    heads.len() > 1
        && heads.iter().any(|head| written_form(root, writes, *head) != Some(Form::Object))
}

/// The heads, newest first.
fn heads(edits: &Edits<'_>, root: &str, writes: &[FieldWrite<'_>]) -> Vec<Index> {
    let mut heads = edits.rules.heads(writes.iter().map(|write| write.writer));
    heads.sort_by_cached_key(|at| Reverse(edits.rules.rank_in(*at, |path| covers(root, path))));
    heads
}

/// The form of the values that an edit set. `None` if it only removed some.
fn written_form(root: &str, writes: &[FieldWrite<'_>], edit: Index) -> Option<Form> {
    writes.iter().filter(|write| write.writer == edit).find_map(|write| write.form(root))
}

/// Groups the heads by their forms, newest first.
fn versions(edits: &Edits<'_>, root: &str, writes: &[FieldWrite<'_>]) -> Vec<Version> {
    let mut versions: Vec<Version> = Vec::new();
    for head in heads(edits, root, writes) {
        let form = match written_form(root, writes, head) {
            Some(form) => form,
            None if removes_whole(edits, root, writes, head) => Form::Removed,
            None => Form::Object,
        };
        match versions.iter_mut().find(|version| version.form == form) {
            Some(version) if form != Form::Plain => version.heads.push(head),
            _ => versions.push(Version { form, heads: vec![head] }),
        }
    }

    // Clearing a member agrees with removing the whole, and so does excluding an occurrence.
    let has_member = writes.iter().any(|write| {
        write.form(root) == Some(Form::Object) && overrides::field_of(write.path) != Some(EXCLUDED)
    });
    versions.retain(|version| version.form != Form::Object || has_member);
    versions
}

/// Whether an edit left nothing at a root, and that cannot be combined with the concurrent `writes`.
fn removes_whole(edits: &Edits<'_>, root: &str, writes: &[FieldWrite<'_>], edit: Index) -> bool {
    let graph = edits.rules.graph;
    let earlier = edits.only(move |at| at != edit && graph.is_ancestor(at, &[edit]));
    let mut before = earlier.latest(|path| covers(root, path));
    before.retain(|_, writes| writes.iter().any(|write| write.leaf.is_some()));

    let is_removed =
        |path: &String| writes.iter().any(|write| write.writer == edit && write.path == path);
    let leaves_nothing = before.keys().filter(|path| is_edited_by_users(path)).all(is_removed);
    if !leaves_nothing || !clears::is_clear(edits, edit, root) {
        return false;
    }

    if is_override(root) {
        // An occurrence of the rule outlives its override. If Boston takes back its title and Denver gives it a room, both apply.
        // Edits of its time alone are a conflict between schedules.
        let was_added =
            before.contains_key(root) || before.contains_key(&format!("{root}/{ADDED}"));
        let had_details = before.keys().any(|path| !time_fields::is_exception(path));
        let is_edited =
            |write: &FieldWrite<'_>| write.leaf.is_some() && before.contains_key(write.path);
        let removes_edited_details = had_details && writes.iter().any(is_edited);
        return was_added || removes_edited_details;
    }

    // Other objects merge member by member, so their removal competes only with a change of form.
    let mut old_values = before.get(root).into_iter().flatten().flat_map(|write| &write.leaf);
    let was_plain = old_values.any(is_plain);
    let became_plain = writes.iter().any(|write| write.form(root) == Some(Form::Plain));
    is_entry(root) || was_plain || became_plain
}

/// Whether an edit has ever left an entry's conflict open.
fn is_marked(latest: &Writes, root: &str) -> bool {
    is_entry(root) && latest.contains_key(&overwrite::mark(root))
}

/// Leaves out the edits that left an entry's conflict open. Their authors saw only the shown version, so they decided nothing.
fn without_marked<'a>(edits: &Edits<'a>, root: &str) -> Edits<'a> {
    if !is_entry(root) {
        return edits.clone();
    }
    let all = edits.clone();
    let root = root.to_owned();
    edits.only(move |at| !all.has_overwrite_mark(at, &root))
}

pub(crate) fn is_override(path: &str) -> bool {
    overrides::recurrence_id(path).is_some() && overrides::field_of(path).is_none()
}

/// An empty object is stored as a leaf too.
pub(crate) fn is_plain(leaf: &Leaf) -> bool {
    !matches!(leaf, Leaf::Json(json) if json == b"{}")
}
