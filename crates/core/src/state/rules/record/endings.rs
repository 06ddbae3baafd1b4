//! Finds the drafts, proposals and pending changes that another user ended without a decision.
//!
//! The log has no statement for a discard, so endings are found by comparing records. A *turn* is a run of consecutive
//! entries by one user. A turn ended the work that was open before it, was gone after it, and is still gone today.
//!
//! For example, Dana changes an approved budget, and Maria restores the approved version. Maria's turn ended Dana's
//! change, so Dana gets a duty. See "Ended work" in `docs/reference/approvals.md`.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::error::Object;
use fasti_base::ids::OfficeIdentity;
use fasti_events::status::Status;
use fasti_policy::{STATUS, selection};
use fasti_replication::log::graph::Index;
use jiff::ToSpan as _;

use super::PolicyRecord;
use super::pending::{Change, comparable_fields};
use crate::state::approvals::What;
use crate::state::caching::is_caching;
use crate::state::calendars::documents::footprints::Footprints;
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

/// The severity of a loss, in ascending order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Kind {
    Nothing,
    Proposal,
    Content,
}

/// A policy's endings, newest first.
pub(crate) fn of(record: &PolicyRecord<'_>) -> Vec<Ending> {
    let scope = record.scope;
    let entries = recent_entries(record);
    let footprints = scope.footprints(&record.uid);
    let editors = editors(scope, &footprints);
    let writers = turn_writers(record, &footprints, &entries);

    let mut endings = Vec::new();
    let mut start = entries.len();
    for turn in writers.chunk_by(|a, b| a == b).rev().take(TURNS_MAX) {
        let later_entries = &entries[start..];
        start -= turn.len();
        let writers_since = &writers[start..];

        // A shortcut: if no proposer or editor is left to notify of this turn, the same holds for all older turns.
        let ends_no_proposal =
            record.statements.said.is_empty() || has_statement(record, later_entries);
        let have_all_returned = editors.iter().all(|editor| editor.is_among(writers_since));
        if ends_no_proposal && have_all_returned && is_caching() {
            break;
        }

        let is_deciding = turn[0].is_none();
        if is_deciding {
            continue;
        }
        let Some(mut ending) = in_turn(record, &entries[start..], turn.len()) else { continue };

        // Dana gets no notice if she discarded her own change, or has worked on the policy since Maria discarded it.
        ending.authors.retain(|at| !Writer::of(scope, &footprints, *at).is_among(writers_since));
        if !ending.authors.is_empty() {
            endings.push(ending);
        }
    }
    endings
}

/// Whether the policy has changed recently enough to have an ending, or any other notice.
pub(crate) fn has_recent_entries(record: &PolicyRecord<'_>) -> bool {
    let oldest_day = record.today.saturating_sub(LISTED_DAYS.days());

    let edits = record.scope.edits(&record.uid);
    let latest_edits = edits.iter().rev().take(ENTRIES_MAX);
    let statements = record.statements.said.keys();
    latest_edits.chain(statements).any(|at| record.scope.day_of(*at) >= oldest_day)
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

impl Loss {
    pub(crate) fn between(before: &PolicyRecord<'_>, after: &PolicyRecord<'_>) -> Self {
        let mut parts = lost_changes(before, after);
        let mut proposals = lost_proposals(before, after);

        // A policy that was never adopted has no pending changes: the whole draft is the work.
        if !before.lifecycle.was_adopted() {
            if is_canceled(after) && !is_canceled(before) {
                parts.insert(STATUS.into(), draft_edits(before));
            }

            // If Dana writes a draft and Maria proposes it, a retraction ends the work of both.
            if !proposals.is_empty() {
                proposals.extend(draft_edits(before));
            }
        }

        Self { parts, proposals }
    }

    pub(crate) fn kind(&self) -> Kind {
        match (self.parts.is_empty(), self.proposals.is_empty()) {
            (true, true) => Kind::Nothing,
            (true, false) => Kind::Proposal,
            (false, _) => Kind::Content,
        }
    }

    /// The edits and proposals that make up the lost work.
    fn entries(&self) -> Vec<Index> {
        let edits = self.parts.values().flatten();
        edits.chain(&self.proposals).copied().collect()
    }

    fn intersect(&mut self, other: &Self) {
        self.parts.retain(|key, _| other.parts.contains_key(key));
        self.proposals.retain(|at| other.proposals.contains(at));
    }
}

/// The user who wrote an entry.
#[derive(Clone, Copy, PartialEq)]
struct Writer<'a> {
    office: OfficeIdentity,
    person: Option<&'a str>,
}

impl<'a> Writer<'a> {
    fn of(scope: Scope<'_>, footprints: &'a Footprints, at: Index) -> Self {
        let office = scope.log.origin_of(at);
        let person = footprints.of(at).and_then(|entry| entry.person.as_deref());
        Self { office, person }
    }

    fn is_among(self, writers: &[Option<Self>]) -> bool {
        writers.contains(&Some(self))
    }
}

/// The latest edits and statements, ancestors first.
fn recent_entries(record: &PolicyRecord<'_>) -> Vec<Index> {
    let scope = record.scope;
    let mut entries = scope.edits(&record.uid);
    let excess = entries.len().saturating_sub(ENTRIES_MAX);
    entries.drain(..excess);

    entries.extend(record.statements.said.keys());
    entries.sort_by_cached_key(|at| scope.rank(*at));

    let oldest_day = record.today.saturating_sub(LISTED_DAYS.days());
    let latest = entries.iter().rev().take(ENTRIES_MAX);
    let recent_count = latest.take_while(|at| scope.day_of(**at) >= oldest_day).count();
    entries.split_off(entries.len() - recent_count)
}

/// The users who have ever edited the policy. A user can appear more than once.
fn editors<'a>(scope: Scope<'_>, footprints: &'a Footprints) -> Vec<Writer<'a>> {
    let edit_groups = footprints.groups().filter(|(entry, _)| entry.is_edit);
    edit_groups.map(|(_, edits)| Writer::of(scope, footprints, edits[0])).collect()
}

/// Each entry's writer, or `None` for an entry that belongs to a decision.
fn turn_writers<'a>(
    record: &PolicyRecord<'_>,
    footprints: &'a Footprints,
    entries: &[Index],
) -> Vec<Option<Writer<'a>>> {
    let deciding = deciding_entries(record, entries);
    let writers = entries.iter().map(|at| {
        let is_in_turn = !deciding.contains(at);
        is_in_turn.then(|| Writer::of(record.scope, footprints, *at))
    });
    writers.collect()
}

/// The decisions among some entries, and the edits that were written with them. They belong to no user's turn.
///
/// For example, rejecting Dana's change also writes an edit that reverts it. That edit is not a discard.
fn deciding_entries(record: &PolicyRecord<'_>, entries: &[Index]) -> BTreeSet<Index> {
    let graph = record.scope.log.graph();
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

/// The work that a turn ended. The first `length` entries are the turn, and the rest are all later entries.
fn in_turn(now: &PolicyRecord<'_>, entries: &[Index], length: usize) -> Option<Ending> {
    without(now, entries, |before| {
        let loss = lasting_loss(before, now, &entries[length..])?;

        // The entry identifies the authors' duty, so it must stay the same when the turn grows. If Maria discards
        // Dana's change and then edits the title, the entry is still the discard.
        let counts = Vec::from_iter(1..length);
        let position = counts.partition_point(|count| {
            let loss_so_far = loss_until(before, now, &entries[*count..]);
            loss_so_far.kind() < loss.kind()
        });

        Some(Ending {
            entry: entries[position],
            authors: loss.entries(),
            content: before.working().event.object().clone(),
            was_proposed: !open_proposals(before).is_empty(),
            loss,
        })
    })
}

/// The work that is gone now, and was already gone before the `later` entries.
fn lasting_loss(
    before: &PolicyRecord<'_>,
    now: &PolicyRecord<'_>,
    later: &[Index],
) -> Option<Loss> {
    let mut loss = Loss::between(before, now);

    // Maria retracts Dana's proposal, which is then proposed again and approved. The approval, not the retraction,
    // is the reason that no proposal is open now.
    if has_statement(now, later) {
        loss.proposals.clear();
    }
    if loss.kind() == Kind::Nothing {
        return None;
    }

    // This comparison comes last because it builds another record.
    loss.intersect(&loss_until(before, now, later));
    (loss.kind() != Kind::Nothing).then_some(loss)
}

/// The work that was lost between `before` and the start of the `later` entries.
fn loss_until(before: &PolicyRecord<'_>, now: &PolicyRecord<'_>, later: &[Index]) -> Loss {
    without(now, later, |after| Loss::between(before, after))
}

/// The pending changes whose values are gone, each with its edits.
fn lost_changes(
    before: &PolicyRecord<'_>,
    after: &PolicyRecord<'_>,
) -> BTreeMap<String, BTreeSet<Index>> {
    let changes = &before.pending().changes;
    if changes.is_empty() {
        return BTreeMap::new();
    }

    let fields_after = comparable_fields(after.working().event.object());
    let fields_before = comparable_fields(before.working().event.object());
    let differences = selection::differences(&fields_after, &fields_before);

    let open_changes = &after.pending().changes;
    changes
        .iter()
        .filter(|change| differences.contains_key(&change.key))
        .filter(|change| !is_continued(change, open_changes))
        .map(|change| (change.key.clone(), change.edits.clone()))
        .collect()
}

/// Whether a change is still open, perhaps with another value.
///
/// Dana raises the budget from 100 to 120, and Maria makes it 150. The change continues, and Dana remains an author.
fn is_continued(change: &Change, open_changes: &[Change]) -> bool {
    let mut same_part = open_changes.iter().filter(|open| open.key == change.key);
    same_part.any(|open| !open.edits.is_disjoint(&change.edits))
}

/// The proposals that ended. If Maria's proposal replaces Dana's, the policy still awaits a decision, so none is lost.
fn lost_proposals(before: &PolicyRecord<'_>, after: &PolicyRecord<'_>) -> BTreeSet<Index> {
    let proposals = open_proposals(before);
    let is_still_proposed = !proposals.is_empty() && !open_proposals(after).is_empty();
    if is_still_proposed { BTreeSet::new() } else { proposals }
}

/// The proposals that await a decision.
fn open_proposals(record: &PolicyRecord<'_>) -> BTreeSet<Index> {
    if record.statements.proposals.is_empty() {
        return BTreeSet::new();
    }

    let graph = record.scope.log.graph();
    let signatures = record.view().proposed.iter().flat_map(|version| &version.by);
    signatures.filter_map(|signature| graph.index(&signature.entry)).collect()
}

/// The edits that wrote a draft. If Maria discards Dana's draft and restores it, neither of Maria's edits is included.
fn draft_edits(record: &PolicyRecord<'_>) -> BTreeSet<Index> {
    let footprints = record.scope.footprints(&record.uid);
    let status_edits =
        footprints.matching(|edit| edit.paths().any(|path| Status::FIELDS.contains(&path)));

    // The first edit creates the draft, so it counts even if it sets the status.
    let mut edits = record.scope.edits(&record.uid).into_iter();
    let creation = edits.next();
    let revisions = edits.filter(|edit| status_edits.binary_search(edit).is_err());
    creation.into_iter().chain(revisions).collect()
}

fn has_statement(record: &PolicyRecord<'_>, entries: &[Index]) -> bool {
    entries.iter().any(|at| record.statements.said.contains_key(at))
}

fn is_decision(what: &What) -> bool {
    matches!(what, What::Approved(_) | What::Rejected { .. } | What::Superseded(_))
}

fn is_canceled(record: &PolicyRecord<'_>) -> bool {
    record.working().event.is_canceled()
}
