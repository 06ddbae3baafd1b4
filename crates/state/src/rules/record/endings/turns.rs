//! Assigns a policy's log entries to *turns*: sequences of consecutive entries by one user.
//!
//! An approver's decision, and the edits that are written with it, belong to no user's turn. An entry's user is read from its
//! footprint, without loading the entry.

use std::collections::BTreeSet;

use fasti_base::ids::OfficeIdentity;
use fasti_model::decisions::StatementKind;
use fasti_replication::log::graph::Index;

use crate::calendars::documents::footprints::Footprints;
use crate::rules::adoption::{Scope, matching};
use crate::rules::record::PolicyRecord;

/// Whose turn an entry belongs to.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum TurnOwner<'a> {
    User(Writer<'a>),
    /// The entry is a decision, or was written with one.
    Decision,
}

/// The user who wrote an entry.
#[derive(Clone, Copy, PartialEq)]
pub(super) struct Writer<'a> {
    office: OfficeIdentity,
    person: Option<&'a str>,
}

impl<'a> Writer<'a> {
    pub(super) fn of(scope: Scope<'_>, footprints: &'a Footprints, at: Index) -> Self {
        let office = scope.state.log.origin_of(at);
        let person = footprints.of(at).and_then(|entry| entry.person.as_deref());
        Self { office, person }
    }

    pub(super) fn is_among(self, owners: &[TurnOwner<'a>]) -> bool {
        owners.contains(&TurnOwner::User(self))
    }
}

/// The users who have ever edited the policy. A user can appear more than once.
pub(super) fn editors<'a>(scope: Scope<'_>, footprints: &'a Footprints) -> Vec<Writer<'a>> {
    let edit_groups = footprints.groups().filter(|(entry, _)| entry.is_edit);
    edit_groups.map(|(_, edits)| Writer::of(scope, footprints, edits[0])).collect()
}

/// Each entry's owner, in the order of `entries`.
pub(super) fn owners<'a>(
    record: &PolicyRecord<'_>,
    footprints: &'a Footprints,
    entries: &[Index],
) -> Vec<TurnOwner<'a>> {
    let deciding = deciding_entries(record, entries);
    let owners = entries.iter().map(|at| {
        if deciding.contains(at) {
            TurnOwner::Decision
        } else {
            TurnOwner::User(Writer::of(record.scope, footprints, *at))
        }
    });
    owners.collect()
}

/// The decisions among some entries, and the edits that were written with them.
///
/// For example, rejecting Dana's change also writes an edit that reverts it. That edit is not a discard.
fn deciding_entries(record: &PolicyRecord<'_>, entries: &[Index]) -> BTreeSet<Index> {
    let graph = record.scope.state.log.graph();
    let by_time = BTreeSet::from_iter(entries.iter().map(|&at| (graph.node(at).time, at)));
    let decisions = matching(&record.statements, is_decision).filter(|at| entries.contains(at));

    let mut found = BTreeSet::new();
    for decision in decisions {
        // All entries of a transaction have the same time.
        let time = graph.node(decision).time;
        let simultaneous = by_time.range((time, 0)..(time, decision)).map(|(_, at)| *at);
        found.extend(simultaneous.filter(|at| record.scope.is_written_with(*at, decision)));
        found.insert(decision);
    }
    found
}

fn is_decision(kind: &StatementKind) -> bool {
    matches!(
        kind,
        StatementKind::Approved(_) | StatementKind::Rejected { .. } | StatementKind::Superseded(_)
    )
}
