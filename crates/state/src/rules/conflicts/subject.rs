//! The part of a policy that a conflict is about, and the edits that compete for it.
//!
//! A [`Change`] is a part's edits that await approval.

use fasti_events::time_fields::FIRST_DAY;
use fasti_model::Conflict;
use fasti_policy::amendments::{locate, path_in};
use fasti_policy::fields::{END, START};
use fasti_policy::selection::{covers, key_of};
use fasti_policy::{STATUS, marks};
use fasti_replication::log::graph::Index;

use super::{cancellations, outdated, schedules, sides};
use crate::rules::adoption::Scope;
use crate::rules::record::PolicyRecord;
use crate::rules::record::pending::Change;

/// The part of a policy that one conflict is about, with its competing edits.
#[derive(Clone)]
pub struct ConflictTopic {
    /// The key of a [part](fasti_policy::selection), or the day of a whole amendment.
    key: String,
    /// The stored path, if the conflict is about one member of an object, such as `limits/meals`.
    member: Option<String>,
    /// The edit of each side, starting with the one that the working copy shows.
    pub sides: Vec<Index>,
}

impl ConflictTopic {
    /// `None` unless the conflict is about a field, an amendment, the dates or a cancellation.
    pub fn of(scope: Scope<'_>, conflict: &Conflict) -> Option<Self> {
        match conflict {
            Conflict::Field { uid, path } => {
                let is_member = locate(path).is_some_and(|(_, name)| name.contains('/'));
                Some(Self {
                    key: key_of(path)?,
                    member: is_member.then(|| path.clone()),
                    sides: field_sides(scope, uid, path),
                })
            }
            Conflict::Time { uid, id } => Some(Self {
                key: key_of(FIRST_DAY)?,
                member: None,
                sides: schedule_sides(scope, uid, id),
            }),
            Conflict::Canceled { uid } => Some(Self {
                key: STATUS.to_owned(),
                member: None,
                sides: cancellation_sides(scope, uid),
            }),
            _ => None,
        }
    }

    /// Whether a choice decides the value at a stored path.
    pub fn has_path(&self, path: &str) -> bool {
        match &self.member {
            Some(member) => covers(member, path),
            None => key_of(path).is_some_and(|key| covers(&self.key, &key)),
        }
    }

    /// Whether a pending change is about this subject.
    pub fn has_change(&self, change: &Change) -> bool {
        covers(&self.key, &change.key)
    }

    /// A policy's pending changes to this subject.
    pub(crate) fn changes<'r>(&self, record: &'r PolicyRecord<'_>) -> Vec<&'r Change> {
        record.pending().changes.iter().filter(|change| self.has_change(change)).collect()
    }

    /// Whether one of the sides is a proposed change to a policy on which other edits take effect at once.
    pub fn has_proposed_side(&self, record: &PolicyRecord<'_>) -> bool {
        let lifecycle = &record.lifecycle;
        lifecycle.was_only_published() && self.sides.iter().any(|at| lifecycle.holds_back(*at))
    }
}

/// The edits behind a field's values. The removal of an amendment competes with the edits of that amendment.
fn field_sides(scope: Scope<'_>, uid: &str, path: &str) -> Vec<Index> {
    if let Some(day) = marks::removal(path) {
        let editors = sides::writers(scope, uid, &path_in(day, marks::EDITED));
        let removers = sides::writers(scope, uid, path);
        return [editors, removers].concat();
    }
    if let Some(found) = outdated::listed(scope, uid, path) {
        return vec![found.writer, found.rival];
    }
    sides::of(scope, uid, path).into_iter().map(|(at, _)| at).collect()
}

/// The edits behind a schedule's choices. Those with the days that the working copy shows come first.
fn schedule_sides(scope: Scope<'_>, uid: &str, id: &str) -> Vec<Index> {
    let mut choices = schedules::choices(scope.state, uid, id);
    if let Some(copy) = scope.state.event(uid) {
        let shown = copy.event.object();
        choices.sort_by_key(|choice| {
            [START, END].iter().any(|day| day.value(&choice.schedule) != day.value(shown))
        });
    }
    choices.into_iter().filter_map(|choice| choice.writer).collect()
}

/// The cancellations, and then the edits that are concurrent with them.
fn cancellation_sides(scope: Scope<'_>, uid: &str) -> Vec<Index> {
    let cancellations = cancellations(scope.state, uid);
    let mut edits = scope.edits(uid);
    edits.retain(|at| scope.state.log.is_concurrent(*at, &cancellations));
    [cancellations, edits].concat()
}
