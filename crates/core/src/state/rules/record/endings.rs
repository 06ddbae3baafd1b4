//! Finds the drafts, proposals and pending changes that another user ended without a decision.
//!
//! The log has no statement for a discard. So the record before each user's turn, a run of their consecutive entries, is
//! compared with the record after it and with today's.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::error::Object;
use fasti_events::status::Status;
use fasti_policy::{STATUS, selection};
use fasti_replication::log::graph::Index;
use jiff::ToSpan as _;

use super::PolicyRecord;
use crate::state::approvals::{Ignoring, What, substance};
use crate::state::caching::is_caching;
use crate::state::rules::adoption::{Scope, matching};

/// The number of days for which an ending is listed.
const LISTED_DAYS: i32 = 30;
/// The limit on the latest entries that are examined.
const ENTRIES_MAX: usize = 256;
/// The limit on the latest turns that are examined. Each costs up to two earlier records.
const TURNS_MAX: usize = 32;

/// Work that one user ended, and that has not returned since.
pub(crate) struct Ending {
    /// The retraction, or the edit that discarded the work.
    pub(crate) entry: Index,
    pub(crate) loss: Loss,
    /// The edits and proposals of the other users who have not worked on the policy since.
    pub(crate) authors: Vec<Index>,
    /// The working copy before the ending.
    pub(crate) content: Object,
    pub(crate) was_proposed: bool,
}

/// The open work that one state of a policy has, and a later one lacks.
#[derive(Default)]
pub(crate) struct Loss {
    /// The discarded parts by their key in [`selection`], each with its edits. A canceled draft has lost its status.
    pub(crate) parts: BTreeMap<String, BTreeSet<Index>>,
    /// The proposals that ended. For a policy that was never adopted, also its edits.
    proposals: BTreeSet<Index>,
}

/// A policy's endings, newest first.
pub(crate) fn of(record: &PolicyRecord<'_>) -> Vec<Ending> {
    let scope = record.scope;
    let entries = recent_entries(record);
    let footprints = scope.footprints(&record.uid);
    let writer = |at: Index| {
        (scope.log.origin_of(at), footprints.of(at).and_then(|entry| entry.person.as_deref()))
    };
    let edit_groups = footprints.groups().filter(|(entry, _)| entry.is_edit);
    let editors = Vec::from_iter(edit_groups.map(|(_, edits)| writer(edits[0])));

    let deciding = deciding_entries(record, &entries);
    let writers =
        Vec::from_iter(entries.iter().map(|at| (!deciding.contains(at)).then(|| writer(*at))));

    let mut endings = Vec::new();
    let mut start = entries.len();
    for turn in writers.chunk_by(|a, b| a == b).rev().take(TURNS_MAX) {
        // Users who have worked on the policy since get no notice, and a later statement accounts for every proposal.
        let statements = &record.statements.said;
        let ends_no_proposal =
            statements.is_empty() || entries[start..].iter().any(|at| statements.contains_key(at));
        start -= turn.len();
        let have_all_returned =
            editors.iter().all(|editor| writers[start..].contains(&Some(*editor)));
        if ends_no_proposal && have_all_returned && is_caching() {
            break;
        }

        if turn[0].is_some()
            && let Some(mut ending) = in_turn(record, &entries[start..], turn.len())
        {
            ending.authors.retain(|at| !writers[start..].contains(&Some(writer(*at))));
            endings.extend((!ending.authors.is_empty()).then_some(ending));
        }
    }
    endings
}

/// The decisions among some entries, and the edits that were written with them. They belong to no turn.
fn deciding_entries(record: &PolicyRecord<'_>, entries: &[Index]) -> BTreeSet<Index> {
    let is_decision = |what: &What| {
        matches!(what, What::Approved(_) | What::Rejected { .. } | What::Superseded(_))
    };
    let time_of = |at: Index| record.scope.log.graph().node(at).time;
    let by_time = BTreeSet::from_iter(entries.iter().map(|&at| (time_of(at), at)));

    let mut found = BTreeSet::new();
    for decision in matching(&record.statements, is_decision).filter(|at| entries.contains(at)) {
        let time = time_of(decision);
        let simultaneous = by_time.range((time, 0)..(time, decision)).map(|(_, at)| *at);
        found.extend(simultaneous.filter(|at| record.scope.is_written_with(*at, decision)));
        found.insert(decision);
    }
    found
}

/// Whether the policy has changed recently enough to have an ending, or any other notice.
pub(crate) fn has_recent_entries(record: &PolicyRecord<'_>) -> bool {
    let oldest = record.today.saturating_sub(LISTED_DAYS.days());
    let edits = record.scope.edits(&record.uid);
    let mut latest = edits.iter().rev().take(ENTRIES_MAX).chain(record.statements.said.keys());
    latest.any(|at| record.scope.day_of(*at) >= oldest)
}

/// The latest edits and statements, ancestors first.
fn recent_entries(record: &PolicyRecord<'_>) -> Vec<Index> {
    let scope = record.scope;
    let mut entries = scope.edits(&record.uid);
    entries.drain(..entries.len().saturating_sub(ENTRIES_MAX));
    entries.extend(record.statements.said.keys());
    entries.sort_by_cached_key(|at| scope.rank(*at));

    let oldest = record.today.saturating_sub(LISTED_DAYS.days());
    let latest = entries.iter().rev().take(ENTRIES_MAX);
    let count = latest.take_while(|at| scope.day_of(**at) >= oldest).count();
    entries.split_off(entries.len() - count)
}

/// `entries` are a turn of this length, and all later entries.
fn in_turn(now: &PolicyRecord<'_>, entries: &[Index], length: usize) -> Option<Ending> {
    without(now, entries, |before| {
        let mut loss = Loss::between(before, now);
        // A later proposal or decision is the reason why none is open now.
        if entries[length..].iter().any(|at| now.statements.said.contains_key(at)) {
            loss.proposals.clear();
        }
        if loss.kind() == Kind::Nothing {
            return None;
        }
        let after =
            |count: usize| without(now, &entries[count..], |after| Loss::between(before, after));
        loss.intersect(&after(length));
        if loss.kind() == Kind::Nothing {
            return None;
        }
        // The entry identifies the authors' duty, so it must stay the same when the turn grows.
        let harmless =
            Vec::from_iter(1..length).partition_point(|n| after(*n).kind() < loss.kind());
        Some(Ending {
            entry: entries[harmless],
            authors: loss.parts.values().flatten().chain(&loss.proposals).copied().collect(),
            content: before.working().event.object().clone(),
            was_proposed: !proposals(before).is_empty(),
            loss,
        })
    })
}

/// Reads the record as it would be without some entries.
pub(crate) fn without<T>(
    record: &PolicyRecord<'_>,
    entries: &[Index],
    read: impl FnOnce(&PolicyRecord<'_>) -> T,
) -> T {
    let entries = BTreeSet::from_iter(entries.iter().copied());
    let includes = |at: Index| (record.scope.includes)(at) && !entries.contains(&at);
    let scope = Scope { includes: &includes, ..record.scope };
    read(&PolicyRecord::at(scope, &record.uid, record.today))
}

/// The most that was lost.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Kind {
    Nothing,
    Proposal,
    Content,
}

impl Loss {
    pub(crate) fn between(before: &PolicyRecord<'_>, after: &PolicyRecord<'_>) -> Self {
        let mut loss = Self { parts: lost_changes(before, after), proposals: proposals(before) };
        if !loss.proposals.is_empty() && !proposals(after).is_empty() {
            loss.proposals.clear();
        }
        if !before.lifecycle.was_adopted() {
            let is_canceled = |record: &PolicyRecord<'_>| record.working().event.is_canceled();
            if is_canceled(after) && !is_canceled(before) {
                loss.parts.insert(STATUS.into(), draft_edits(before));
            }
            if !loss.proposals.is_empty() {
                loss.proposals.extend(draft_edits(before));
            }
        }
        loss
    }

    pub(crate) fn kind(&self) -> Kind {
        match (self.parts.is_empty(), self.proposals.is_empty()) {
            (true, true) => Kind::Nothing,
            (true, false) => Kind::Proposal,
            (false, _) => Kind::Content,
        }
    }

    fn intersect(&mut self, other: &Self) {
        self.parts.retain(|key, _| other.parts.contains_key(key));
        self.proposals.retain(|at| other.proposals.contains(at));
    }
}

/// The pending changes whose values are gone. An edit of a pending value continues the change, and keeps its authors.
fn lost_changes(
    before: &PolicyRecord<'_>,
    after: &PolicyRecord<'_>,
) -> BTreeMap<String, BTreeSet<Index>> {
    let changes = &before.pending().changes;
    if changes.is_empty() {
        return BTreeMap::new();
    }
    let fields = |record: &PolicyRecord<'_>| {
        substance(record.working().event.object(), Ignoring::ResponsesAndForm).unwrap_or_default()
    };
    let differences = selection::differences(&fields(after), &fields(before));
    let lost = changes.iter().filter(|old| {
        let mut open = after.pending().changes.iter();
        differences.contains_key(&old.key)
            && !open.any(|new| new.key == old.key && !new.edits.is_disjoint(&old.edits))
    });
    lost.map(|change| (change.key.clone(), change.edits.clone())).collect()
}

/// The proposals that await a decision.
fn proposals(record: &PolicyRecord<'_>) -> BTreeSet<Index> {
    if record.statements.proposals.is_empty() {
        return BTreeSet::new();
    }
    let signatures = record.view().proposed.iter().flat_map(|version| &version.by);
    signatures.filter_map(|by| record.scope.log.graph().index(&by.entry)).collect()
}

/// The edits that wrote a draft. Discarding or restoring it makes no one its author.
fn draft_edits(record: &PolicyRecord<'_>) -> BTreeSet<Index> {
    let footprints = record.scope.footprints(&record.uid);
    let status_edits =
        footprints.matching(|edit| edit.paths().any(|path| Status::FIELDS.contains(&path)));
    let sets_status = |at: Index| status_edits.binary_search(&at).is_ok();
    let edits = record.scope.edits(&record.uid).into_iter().enumerate();
    edits.filter(|(position, at)| *position == 0 || !sets_status(*at)).map(|(_, at)| at).collect()
}
