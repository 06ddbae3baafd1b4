//! Warns if a write without a base replaces, reinstates or discards a change that another user wrote.
//!
//! A write has no *base* if nothing shows which version its author saw: it has neither `If-Match` nor `fasti:base`. For
//! example, Ann raises a policy's limit, and a program then publishes its whole record with the old limit. The write
//! succeeds, but its response warns that it overwrote another user's change.

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};

use fasti_base::actor::Actor;
use fasti_base::mutation::{Mutation, is};
use fasti_base::person::Person;
use fasti_events::event::{self, FieldEdits, Flat, Leaf, LeafExt as _};
use fasti_events::status::Status;
use fasti_events::time_fields::{FIRST_DAY, LAST_DAY, OPEN_END};
use fasti_policy::effects::{Facts, Named};
use fasti_policy::fields::{SUSPENDED, TITLE};
use fasti_policy::{STATUS, amendments, marks, selection, text};
use fasti_replication::log::graph::Index;

use crate::state::approvals::{Ignoring, What, substance};
use crate::state::calendars::documents::edit_of;
use crate::state::calendars::documents::footprints::Footprint;
use crate::state::rules::adoption::{Scope, matching};
use crate::state::rules::history;
use crate::state::snapshot::Snapshot;

/// How many of the latest edits are searched for the removal of a field. Most new fields were never removed.
const REMOVALS_MAX: usize = 1024;
/// The number of fields that a warning names.
const LABELS_MAX: usize = 10;

/// The author of a request without a base.
pub(super) struct Writer {
    actor: Actor,
    /// The index of the request's first entry. All lower indexes are from before the request.
    first_new: Index,
    /// The stored values of the edited fields, if the actor wrote them. They need no search of the history.
    own: Flat,
}

/// The overwritten changes of one policy.
#[derive(Default)]
pub(super) struct Overwrites {
    /// The warnings omit values and users' names, because a retry gets the stored warnings even after an erasure.
    pub(super) warnings: Vec<String>,
    /// The parts of the policy that the warnings name, with the keys of [`selection`].
    pub(super) parts: BTreeSet<String>,
}

/// What becomes of a replaced value.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Loss {
    /// The write replaces the adopted value at once.
    Immediate,
    /// The replaced value was itself awaiting approval.
    Pending,
    /// It stays in force until the write is approved.
    IfApproved,
}

/// The edits before the request, newest first. Each is read on first use.
type Earlier = Vec<(Index, OnceCell<FieldEdits>)>;

impl Writer {
    /// Call it before the request's first entry about the policy.
    pub(super) fn new(scope: Scope<'_>, actor: &Actor, uid: &str, edits: &FieldEdits) -> Self {
        let (graph, documents) = (scope.log.graph(), scope.calendars.documents());
        let writer = Self { actor: actor.clone(), first_new: graph.len(), own: Flat::new() };
        let own_value = |path: &String| {
            let value = documents.values(graph, uid, path).pop()?;
            let at = graph.index_by_prefix(&value.by)?;
            (writer.wrote(scope, at) && is_authored(scope, uid, at))
                .then(|| (path.clone(), value.leaf))
        };
        let own = edits.keys().filter_map(own_value).collect();
        Self { own, ..writer }
    }

    /// Finds the other users' changes that the request overwrote. `sides` has the policy before and after the request.
    pub(super) fn overwrites(
        &self,
        scope: Scope<'_>,
        uid: &str,
        sides: [&Snapshot; 2],
        named: &Named,
    ) -> Overwrites {
        let (id, earlier) = (&sides[0].adopted.id, OnceCell::new());
        let load = || {
            let edits = history::edits(scope.log, scope.calendars, uid).into_iter().rev();
            Earlier::from_iter(
                edits.filter(|at| *at < self.first_new).map(|at| (at, OnceCell::new())),
            )
        };
        let (mut found, mut parts) = (BTreeMap::<_, BTreeSet<String>>::new(), BTreeSet::new());
        for (path, value, loss) in self.replaced(scope, sides, named) {
            let is_default =
                path == TITLE.name && value.as_ref().and_then(Leaf::as_str) == Some(id);
            if is_default || is(Mutation::OverwriteSilently) {
                continue;
            }
            let author =
                self.other_author(scope, uid, earlier.get_or_init(load), &path, value.as_ref());
            let (Some(at), Some(key)) = (author, selection::key_of(&path)) else { continue };
            let label = match value.as_ref().and_then(Leaf::as_str) {
                Some(Status::CANCELED) if key == STATUS => "Cancellation".to_owned(),
                _ if key == STATUS => "Reinstatement".to_owned(),
                _ => selection::describe(&key, &[path]).1.replace("fasti:event/", "Event "),
            };
            let office = scope.log.current_name(&scope.log.origin_of(at).first_key());
            found.entry((loss, office)).or_default().insert(label);
            parts.insert(key);
        }
        let warning = |((loss, office), labels): ((Loss, String), BTreeSet<String>)| {
            let (condition, state) = match loss {
                Loss::Immediate => ("", ""),
                Loss::Pending => ("", "pending "),
                Loss::IfApproved => ("if approved, ", ""),
            };
            let omitted = labels.len().saturating_sub(LABELS_MAX);
            let rest = (omitted > 0).then(|| format!("and {omitted} more"));
            let labels = Vec::from_iter(labels.into_iter().take(LABELS_MAX).chain(rest)).join(", ");
            format!(
                "{condition}this overwrites another user's {state}change to {id:?}, made at {office}: {labels}; to keep such changes, send If-Match or the record's fasti:base"
            )
        };
        Overwrites { warnings: found.into_iter().map(warning).collect(), parts }
    }

    /// Returns the values that the request replaced in the working copy or in the adopted version. Each is a path, its old
    /// value (`None` if the field was absent), and the kind of loss.
    fn replaced(
        &self,
        scope: Scope<'_>,
        sides: [&Snapshot; 2],
        named: &Named,
    ) -> Vec<(String, Option<Leaf>, Loss)> {
        let fields =
            |facts: &Facts| substance(&facts.content, Ignoring::Responses).unwrap_or_default();
        let [old_adopted, new_adopted] = sides.map(|side| fields(&side.adopted));
        let pending = sides.map(|side| side.pending.as_ref().map(fields));
        let old = pending[0].as_ref().unwrap_or(&old_adopted);
        let new = pending[1].as_ref().unwrap_or(&new_adopted);
        // A stay from today replaces no stored value, but ends the stay that began earlier.
        let today = scope.calendars.today();
        let stays = amendments::values(&sides[0].adopted.content, &SUSPENDED);
        let current_stay = stays.map(|(day, _)| day).filter(|day| *day <= today).last();
        let new_stay = amendments::path_in(today, SUSPENDED.name);

        let mut all = Vec::new();
        let is_own =
            |path: &String| self.own.get(path).is_some_and(|own| old.get(path) == Some(own));
        for path in changed(old, new).into_iter().filter(|path| !is_own(path)) {
            let loss = match old.get(&path) {
                value if value != old_adopted.get(&path) => Loss::Pending,
                value if value == new_adopted.get(&path) => Loss::IfApproved,
                _ => Loss::Immediate,
            };
            let ends_stay = named.repeats_stay() && path == new_stay && !old.contains_key(&path);
            let path = current_stay
                .filter(|_| ends_stay)
                .map_or(path, |day| amendments::path_in(day, SUSPENDED.name));
            all.push((path.clone(), old.get(&path).cloned(), loss));
        }
        // The working copy does not show an adopted value that has a pending change.
        for path in changed(&old_adopted, &new_adopted) {
            let value =
                old_adopted.get(&path).filter(|value| Some(*value) != old.get(&path)).cloned();
            all.extend(value.map(|value| (path, Some(value), Loss::Immediate)));
        }
        all
    }

    /// Returns the edit by which another user wrote `value` at `path`, or removed the field if `value` is `None`.
    ///
    /// `None` if no other user's change is lost: the actor wrote that value too, or no edit is found that changed the
    /// field.
    fn other_author(
        &self,
        scope: Scope<'_>,
        uid: &str,
        earlier: &Earlier,
        path: &str,
        value: Option<&Leaf>,
    ) -> Option<Index> {
        let removal =
            amendments::locate(path).map(|(day, _)| amendments::path_in(day, marks::REMOVED));
        let footprints = scope.footprints(uid);
        let is_relevant = |edit: &Footprint| {
            edit.writes(path) || removal.as_ref().is_some_and(|mark| edit.writes(mark))
        };
        let writes_among = |sorted: Vec<Index>| {
            let count = if value.is_some() { earlier.len() } else { REMOVALS_MAX };
            let wanted =
                earlier.iter().take(count).filter(move |(at, _)| sorted.binary_search(at).is_ok());
            let all = wanted.filter_map(|(at, fields)| {
                let edit =
                    || edit_of(scope.log.graph(), *at).into_iter().flat_map(|edit| edit.fields);
                let fields = fields.get_or_init(|| edit().collect());
                let removes =
                    removal.as_ref().and_then(|mark| fields.get(mark)?.as_ref()).is_some();
                Some((*at, fields.get(path).map(Option::as_ref).or(removes.then_some(None))?))
            });
            all.filter(|(at, _)| is_authored(scope, uid, *at))
        };
        let writes = || writes_among(footprints.matching(is_relevant));

        let is_value =
            |leaf: Option<&Leaf>| leaf.zip(value).map_or(leaf == value, |(a, b)| a.means(b));
        // A policy's first status is no change, and neither is the absence of a field that it never had.
        let is_change = |leaf: Option<&Leaf>| match Status::FIELDS.contains(&path) {
            true => leaf.and_then(Leaf::as_str) == Some(Status::CANCELED),
            false => leaf.is_some(),
        };
        if !is_change(value) && !writes().any(|(_, leaf)| is_change(leaf)) {
            return None;
        }

        let under_own_name =
            footprints.matching(|edit| is_relevant(edit) && self.is_named(edit.person.as_deref()));
        if writes_among(under_own_name)
            .find(|(at, _)| self.wrote(scope, *at))
            .is_some_and(|(_, leaf)| is_value(leaf))
        {
            return None;
        }
        if let Some((at, _)) = writes().find(|(_, leaf)| is_value(*leaf)) {
            return Some(at).filter(|at| !self.wrote(scope, *at));
        }
        // No edit wrote this value, so it is the result of a merge. Look for another user among the merged edits.
        let (last, _) = writes().next().filter(|_| value.is_some())?;
        let mut sides =
            writes().map(|(at, _)| at).filter(|at| !scope.precedes(*at, last) || *at == last);
        sides.find(|at| !self.wrote(scope, *at))
    }

    /// Whether the actor wrote an entry at this office. Each token and the command line count as separate authors here,
    /// unlike in the four-eyes rule for approvals.
    fn wrote(&self, scope: Scope<'_>, at: Index) -> bool {
        scope.log.origin_of(at) == scope.log.origin()
            && self.is_named(scope.log.person_of(at).as_deref())
    }

    /// Whether `author`, the name recorded in an entry, is the actor's.
    fn is_named(&self, author: Option<&str>) -> bool {
        let author = author.unwrap_or_default().to_owned();
        let name = self.actor.name().unwrap_or_default();
        author == name
            || Person::token_authors(name).contains(&author)
            || self.actor.account().is_some_and(|account| account.has_author(&author))
    }
}

/// Whether an edit has values that its author chose. False for the edits by which a rejection restores earlier values, or
/// by which a withdrawn change is taken out of later amendments.
fn is_authored(scope: Scope<'_>, uid: &str, edit: Index) -> bool {
    let statements = scope.statements(uid);
    let mut rejections = matching(&statements, |what| matches!(what, What::Rejected { .. }));
    !scope.is_carried(edit) && !rejections.any(|at| scope.is_written_with(edit, at))
}

/// The paths in which two versions differ, without those that only follow from others.
fn changed(old: &Flat, new: &Flat) -> Vec<String> {
    let edits = event::replace(old, new);
    let moves_days = [FIRST_DAY, LAST_DAY].iter().any(|day| edits.contains_key(*day));
    let is_term = |path: &&String| match path.as_str() {
        FIRST_DAY | LAST_DAY => true,
        text::COPY_PATH => !edits.contains_key(text::FIELD),
        path if marks::is_bookkeeping(path) || OPEN_END.contains(&path) => false,
        path => match selection::key_of(path) {
            Some(key) if key == STATUS => Status::FIELDS.contains(&path),
            key if key == selection::key_of(FIRST_DAY) => !moves_days,
            key => key.is_some() && amendments::is_substantive(path),
        },
    };
    let is_respelled =
        |path: &&String| old.get(*path).zip(new.get(*path)).is_some_and(|(a, b)| a.means(b));
    edits.keys().filter(is_term).filter(|path| !is_respelled(path)).cloned().collect()
}
