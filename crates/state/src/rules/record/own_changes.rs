//! Finds the pending changes that a user can withdraw without touching a colleague's work.
//!
//! The last user to write a part owns it. If Ana sets the budget to 120 and Ben then to 130, only Ben can withdraw that change.
//! Ana's 120 is then pending again, and she owns it.

use std::collections::BTreeSet;

use fasti_base::actor::Actor;
use fasti_replication::log::graph::Index;
use fasti_replication::statement::annotation::Cause;

use super::PolicyRecord;
use super::pending::Change;
use crate::rules::adoption::Scope;

/// A pending change that a user has written last.
pub struct OwnChange<'r> {
    /// The part that it changes.
    pub change: &'r Change,
    /// The edits of that part that go with it: the user's own, and those that their authors have withdrawn.
    pub edits: BTreeSet<Index>,
}

impl OwnChange<'_> {
    /// Whether the part also has another user's pending edit.
    pub fn is_shared(&self) -> bool {
        self.edits.len() < self.change.edits.len()
    }
}

/// The actor's pending changes, sorted by key.
pub fn of<'r>(record: &'r PolicyRecord<'_>, actor: &Actor) -> Vec<OwnChange<'r>> {
    let scope = record.scope;
    let log = scope.state.log;
    let is_own = |at: &Index| {
        log.origin_of(*at) == log.origin() && actor.wrote(&log.person_of(*at).unwrap_or_default())
    };

    let mut found = Vec::new();
    for change in &record.pending().changes {
        let mut edits = withdrawn(scope, change);
        let remaining = &writers(change) - &edits;
        let (own, others): (Vec<Index>, Vec<Index>) = remaining.into_iter().partition(is_own);

        let is_overwritten =
            |edit: &Index| others.iter().any(|other| scope.precedes(*edit, *other));
        if !own.iter().all(is_overwritten) {
            edits.extend(change.edits.iter().copied().filter(is_own));
            found.push(OwnChange { change, edits });
        }
    }
    found
}

/// The edits that wrote a part itself. If it only repeats an earlier period's value, those that wrote that period.
fn writers(change: &Change) -> BTreeSet<Index> {
    let direct = &change.edits - &change.carried;
    if direct.is_empty() { change.edits.clone() } else { direct }
}

/// The edits of a part that their author has taken back in favor of another user's, and the edits that did so.
fn withdrawn(scope: Scope<'_>, change: &Change) -> BTreeSet<Index> {
    let log = scope.state.log;
    let author = |at: Index| (log.origin_of(at), log.person_of(at));
    let cause =
        |at: Index| scope.state.calendars.documents().rules(log.graph()).authorship(at).cause;

    let mut found = BTreeSet::new();
    for &revert in change.edits.iter().filter(|at| cause(**at) == Cause::Restored) {
        let history = change.edits.iter().copied().filter(|at| scope.precedes(*at, revert));
        let (own, others): (Vec<Index>, Vec<Index>) =
            history.partition(|at| author(*at) == author(revert));
        let takes_back_edit = own.iter().any(|at| *at != revert);
        if takes_back_edit && !others.is_empty() {
            found.extend(own);
            found.insert(revert);
        }
    }
    found
}
