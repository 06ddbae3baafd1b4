//! Finds the values of a policy that lost to another user's edit, so that their authors can be told.
//!
//! The log does not record that. So this module compares the policy just before an edit with the policy just after it. An edit
//! *overrules* a value in three ways, each with a module:
//!
//! 1. [`between_values`]: it ends a conflict between concurrent values. Ana writes $50 while Bo writes $60, and Cy keeps $60.
//!    Ana loses.
//! 2. [`between_periods`]: it ends a conflict between an amendment and an earlier period. Ana corrects the original text, while
//!    Bo's amendment from July repeats the old wording. If Cy keeps the amendment as written, Ana loses.
//! 3. [`pending_values`]: it replaces a value that awaited approval. Ana proposes $50, and Bo changes that to $60. Ana loses.
//!
//! `candidates` selects the edits that are worth this comparison.

mod between_periods;
mod between_values;
mod candidates;
mod comparison;
pub mod continued;
mod field_change;
mod pending_values;

use std::collections::BTreeSet;

use fasti_base::level::Level;
use fasti_events::time_fields::{self, FIRST_DAY, LAST_DAY};
use fasti_policy::selection::{covers, key_of};
use fasti_policy::{marks, text};
use fasti_replication::log::graph::Index;
use fasti_replication::statement::annotation::Cause;
use serde_json::Value;

pub use self::candidates::{Candidate, Purpose, candidates};
use self::comparison::Comparison;
use self::field_change::FieldChange;
use crate::calendars::documents::keeps_conflict;
use crate::rules::adoption::Scope;
use crate::rules::record::pending::Change;
use crate::rules::record::{PolicyRecord, endings};

/// A value that lost.
pub struct Loser {
    /// The edit that wrote it.
    pub edit: Index,
    /// The stored path of its field.
    pub path: String,
    /// What that edit wrote.
    pub value: Value,
    /// The value that took its place.
    pub kept: Value,
    /// The values that it would have changed, if it lost while it awaited approval: the adopted one, and the one that its
    /// author found.
    bases: Vec<Value>,
}

impl Loser {
    /// Whether a value of its field is the lost one, or has some of the pending change that it made.
    pub fn survives_in(&self, level: Level, other: &Value) -> bool {
        let keeps_change = |base: &Value| {
            FieldChange { level, path: &self.path, base, proposed: &self.value }.is_partly_in(other)
        };
        *other == self.value || self.bases.iter().any(keeps_change)
    }
}

/// The other users' values that an edit overruled.
pub fn by(scope: Scope<'_>, uid: &str, candidate: &Candidate) -> Vec<Loser> {
    let edit = candidate.edit;
    let with_edit = |at| scope.precedes(at, edit);
    let without_edit = |at| at != edit && scope.precedes(at, edit);
    let after = Scope { includes: &with_edit, ..scope };
    let comparison = Comparison {
        uid,
        edit,
        before: Scope { includes: &without_edit, ..scope },
        after,
        result: after.fields(uid, |_| true).unwrap_or_default(),
    };

    let mut losers = Vec::new();
    if candidate.may_end_conflict {
        losers.extend(between_values::losers(&comparison));
        losers.extend(between_periods::losers(&comparison));
    }

    // A choice among offered values, or an earlier period's change that Fasti repeats in an amendment, writes no value of its own.
    let writes_values = matches!(comparison.cause(edit), Cause::Authored | Cause::Restored);
    if candidate.may_need_notice && writes_values {
        let mut replaced = pending_values::losers(&comparison);
        // A field whose conflict the edit ended has its losers already.
        replaced.retain(|value| !losers.iter().any(|side| covers(&side.path, &value.path)));
        losers.extend(replaced);
    }

    // List each value once, and only if another user wrote it.
    let mut listed = BTreeSet::new();
    losers.retain(|loser| {
        comparison.cause(loser.edit) == Cause::Authored
            && !is_same_user(scope, loser.edit, edit)
            && listed.insert((loser.edit, loser.path.clone()))
    });
    losers
}

/// Whether one user at one office wrote both entries.
pub fn is_same_user(scope: Scope<'_>, one: Index, other: Index) -> bool {
    let log = scope.state.log;
    log.origin_of(one) == log.origin_of(other) && log.person_of(one) == log.person_of(other)
}

/// Reads a policy as if it were not revoked.
///
/// A revoked policy lists no pending changes. Their values stay in the working copy, though, and the next approval adopts them.
fn read_unrevoked<T>(scope: Scope<'_>, uid: &str, read: impl FnOnce(&PolicyRecord<'_>) -> T) -> T {
    let record = PolicyRecord::at(scope, uid, scope.state.calendars.today());
    let revocations = record.revocations();
    if revocations.is_empty() {
        read(&record)
    } else {
        endings::without(&record, &revocations, read)
    }
}

/// The pending change to the part that has a stored path, such as the dates or one field of an amendment.
fn pending_change<'r>(record: &'r PolicyRecord<'_>, path: &str) -> Option<&'r Change> {
    let key = key_of(path)?;
    record.pending().changes.iter().find(|change| change.key == key)
}

/// Whether a user chose the value at a stored path. Fasti derives the others, such as the event's start from the first day.
fn is_users_value(path: &str) -> bool {
    if time_fields::is_of_series(path) {
        return [FIRST_DAY, LAST_DAY].contains(&path);
    }
    let is_derived = path == text::COPY_PATH || marks::is_bookkeeping(path) || keeps_conflict(path);
    !is_derived && key_of(path).is_some()
}
