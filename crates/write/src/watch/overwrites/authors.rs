//! Finds the user whose change a request overwrote, by searching a policy's earlier edits.
//!
//! A *write* is an edit's change to one field: a new value, or the field's removal. Footprints let the search read only the edits
//! of one field.

use std::cell::OnceCell;
use std::sync::Arc;

use fasti_base::actor::Actor;
use fasti_base::person::Person;
use fasti_events::event::{FieldEdits, Leaf, LeafExt as _};
use fasti_events::status::Status;
use fasti_model::decisions::StatementKind;
use fasti_policy::{amendments, marks};
use fasti_replication::log::graph::Index;
use fasti_state::calendars::documents::edit_of;
use fasti_state::calendars::documents::footprints::{Footprint, Footprints};
use fasti_state::rules::adoption::{Scope, matching};
use fasti_state::rules::history;

/// How many of the latest edits are searched for the removal of a field. Most new fields were never removed.
const REMOVALS_MAX: usize = 1024;

/// A policy's edits from before a request.
pub(super) struct EarlierEdits<'a> {
    scope: Scope<'a>,
    uid: &'a str,
    actor: &'a Actor,
    newest_first: Vec<EarlierEdit>,
}

struct EarlierEdit {
    at: Index,
    /// Read from the log on first use.
    fields: OnceCell<FieldEdits>,
}

/// The search for the author of one overwritten value.
struct Search<'a> {
    edits: &'a EarlierEdits<'a>,
    footprints: Arc<Footprints>,
    path: &'a str,
    /// `None` if the field was absent.
    overwritten: Option<&'a Leaf>,
    /// For a field of an amendment, the path that records the removal of the whole amendment.
    removal_path: Option<String>,
}

struct Write<'a> {
    at: Index,
    /// `None` if the edit removed the field, or the amendment that had it.
    value: Option<&'a Leaf>,
}

impl<'a> EarlierEdits<'a> {
    /// `first_new` is the index of the request's first entry.
    pub(super) fn list(scope: Scope<'a>, uid: &'a str, actor: &'a Actor, first_new: Index) -> Self {
        let all = history::edits(scope.state, uid);
        let earlier = all.into_iter().rev().filter(|at| *at < first_new);
        let newest_first = earlier.map(|at| EarlierEdit { at, fields: OnceCell::new() }).collect();
        Self { scope, uid, actor, newest_first }
    }

    /// Returns the edit by which another user wrote `overwritten` at `path`, or removed the field if `overwritten` is `None`.
    ///
    /// `None` if no other user's change is lost: the actor wrote that value too, or no edit is found that changed the field.
    pub(super) fn by_other_user(&self, path: &str, overwritten: Option<&Leaf>) -> Option<Index> {
        self.search(path, overwritten).run()
    }

    /// Whether the actor's last write at `path` had this value, and was made without knowing of the edit `other`.
    pub(super) fn was_sent_before(&self, other: Index, path: &str, value: Option<&Leaf>) -> bool {
        let search = self.search(path, value);
        let Some(own) = search.actors_last_write() else { return false };
        search.has_overwritten_value(&own) && !self.scope.precedes(other, own.at)
    }

    fn search<'s>(&'s self, path: &'s str, overwritten: Option<&'s Leaf>) -> Search<'s> {
        let removal_path =
            amendments::locate(path).map(|(day, _)| amendments::path_in(day, marks::REMOVED));
        let footprints = self.scope.footprints(self.uid);
        Search { edits: self, footprints, path, overwritten, removal_path }
    }
}

/// Whether the actor wrote an entry at this office. Each token and the command line count as separate authors here, unlike
/// in the four-eyes rule for approvals.
pub(super) fn is_by_actor(scope: Scope<'_>, actor: &Actor, at: Index) -> bool {
    scope.state.log.origin_of(at) == scope.state.log.origin()
        && is_name_of(actor, scope.state.log.person_of(at).as_deref())
}

/// Whether an edit has values that its author chose. False for the edits by which a rejection restores earlier values, or
/// by which a withdrawn change is taken out of later amendments.
pub(super) fn is_authored(scope: Scope<'_>, uid: &str, edit: Index) -> bool {
    let statements = scope.statements(uid);
    let mut rejections =
        matching(&statements, |kind| matches!(kind, StatementKind::Rejected { .. }));
    !scope.is_carried(edit) && !rejections.any(|at| scope.is_written_with(edit, at))
}

impl Search<'_> {
    fn run(&self) -> Option<Index> {
        let EarlierEdits { scope, actor, .. } = *self.edits;

        let was_ever_changed = self.is_change(self.overwritten)
            || self.writes().any(|write| self.is_change(write.value));
        if !was_ever_changed {
            return None;
        }
        if self.actors_last_write().is_some_and(|write| self.has_overwritten_value(&write)) {
            return None;
        }

        if let Some(write) = self.writes().find(|write| self.has_overwritten_value(write)) {
            return (!is_by_actor(scope, actor, write.at)).then_some(write.at);
        }

        // No edit wrote this value, so it is the result of a merge. Look for another user among the merged edits: the latest
        // one, and those that are concurrent with it.
        let latest = self.writes().next()?.at;
        let was_absent = self.overwritten.is_none();
        if was_absent {
            return None;
        }
        let writers = self.writes().map(|write| write.at);
        let mut merged = writers.filter(|at| !scope.precedes(*at, latest) || *at == latest);
        merged.find(|at| !is_by_actor(scope, actor, *at))
    }

    /// Whether a value shows that a user has changed the field. A policy's first status does not, and neither does the
    /// absence of a field, which the policy may never have had.
    fn is_change(&self, value: Option<&Leaf>) -> bool {
        if Status::FIELDS.contains(&self.path) {
            value.and_then(Leaf::as_str) == Some(Status::CANCELED)
        } else {
            value.is_some()
        }
    }

    fn has_overwritten_value(&self, write: &Write<'_>) -> bool {
        match (write.value, self.overwritten) {
            (Some(written), Some(overwritten)) => written.means(overwritten),
            (None, None) => true,
            _ => false,
        }
    }

    fn actors_last_write(&self) -> Option<Write<'_>> {
        let EarlierEdits { scope, actor, .. } = *self.edits;
        let under_actors_name = self
            .footprints
            .matching(|edit| self.may_write(edit) && is_name_of(actor, edit.person.as_deref()));

        // A user at another office can have the same name.
        self.writes_among(under_actors_name).find(|write| is_by_actor(scope, actor, write.at))
    }

    /// The field's writes, newest first.
    fn writes(&self) -> impl Iterator<Item = Write<'_>> {
        self.writes_among(self.footprints.matching(|edit| self.may_write(edit)))
    }

    /// Like [`Self::writes`], for the edits in `candidates`, which must be sorted.
    fn writes_among(&self, candidates: Vec<Index>) -> impl Iterator<Item = Write<'_>> {
        let EarlierEdits { scope, uid, .. } = *self.edits;
        let all = &self.edits.newest_first;
        let depth = if self.overwritten.is_some() { all.len() } else { REMOVALS_MAX };

        all.iter()
            .take(depth)
            .filter(move |edit| candidates.binary_search(&edit.at).is_ok())
            .filter_map(move |edit| self.write_in(edit))
            .filter(move |write| is_authored(scope, uid, write.at))
    }

    fn may_write(&self, edit: &Footprint) -> bool {
        edit.writes(self.path) || self.removal_path.as_ref().is_some_and(|path| edit.writes(path))
    }

    /// `None` if the edit leaves the field alone.
    fn write_in<'e>(&self, edit: &'e EarlierEdit) -> Option<Write<'e>> {
        let fields = edit.fields.get_or_init(|| {
            let stored = edit_of(self.edits.scope.state.log.graph(), edit.at);
            stored.into_iter().flat_map(|stored| stored.fields).collect()
        });
        if let Some(value) = fields.get(self.path) {
            return Some(Write { at: edit.at, value: value.as_ref() });
        }

        let removal = fields.get(self.removal_path.as_ref()?)?;
        removal.is_some().then_some(Write { at: edit.at, value: None })
    }
}

/// Whether `author`, the name recorded in an entry, is the actor's.
fn is_name_of(actor: &Actor, author: Option<&str>) -> bool {
    let author = author.unwrap_or_default().to_owned();
    let name = actor.name().unwrap_or_default();
    author == name
        || Person::token_authors(name).contains(&author)
        || actor.account().is_some_and(|account| account.has_author(&author))
}
