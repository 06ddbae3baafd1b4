//! Finds the drafts, proposals and pending changes that another user ended without a decision, so that their authors can be told.
//!
//! For example, Dana changes an approved budget, and Maria restores the approved version. That is an *ending* of Dana's change, and
//! Dana gets a notice. See "Ended work" in `docs/policies.md`.
//!
//! The log does not mark a discard, so endings are found by comparing states of the policy:
//!
//! 1. Divide the recent entries into [turns]: sequences of consecutive entries by one user.
//! 2. For each turn, newest first, find its [*loss*](loss): the work that was open before it, was gone after it, and is gone today.
//! 3. Leave out the authors who need no notice, because they have worked on the policy since.

mod loss;
mod turns;

use std::collections::BTreeSet;

use fasti_base::error::Object;
use fasti_replication::log::graph::Index;
use jiff::ToSpan as _;

use self::loss::open_proposals;
pub use self::loss::{Kind, Loss};
use self::turns::{TurnOwner, Writer};
use super::PolicyRecord;
use crate::caching::is_caching;
use crate::rules::adoption::Scope;

/// The number of days for which an ending is listed.
const LISTED_DAYS: i32 = 30;
/// The limit on the latest entries that are examined.
const ENTRIES_MAX: usize = 256;
/// The limit on the latest turns that are examined. Each costs up to two earlier records.
const TURNS_MAX: usize = 32;

/// Work that one user ended, and that has not returned since.
pub struct Ending {
    /// The retraction, or the edit that discarded the work.
    pub entry: Index,
    /// The changes and proposals that ended.
    pub loss: Loss,
    /// The edits and proposals of the other users who have not worked on the policy since.
    pub authors: Vec<Index>,
    /// The policy with all edits before the ending.
    pub content: Object,
    /// Whether a proposal was open before the ending.
    pub was_proposed: bool,
}

/// A policy's endings, newest first.
pub fn of(record: &PolicyRecord<'_>) -> Vec<Ending> {
    let scope = record.scope;
    let entries = recent_entries(record);
    let footprints = scope.footprints(&record.uid);
    let editors = turns::editors(scope, &footprints);
    // `owners[i]` belongs to `entries[i]`.
    let owners = turns::owners(record, &footprints, &entries);

    let mut endings = Vec::new();
    let mut turn_start = entries.len();
    for turn in owners.chunk_by(|a, b| a == b).rev().take(TURNS_MAX) {
        let later_entries = &entries[turn_start..];
        turn_start -= turn.len();
        let owners_since = &owners[turn_start..];

        // A shortcut: if no proposer or editor is left to notify of this turn, the same holds for all older turns.
        // Tests turn it off with the caches, and compare the results.
        let ends_no_proposal =
            record.statements.accepted.is_empty() || has_statement(record, later_entries);
        let have_all_returned = editors.iter().all(|editor| editor.is_among(owners_since));
        if ends_no_proposal && have_all_returned && is_caching() {
            break;
        }

        if turn[0] == TurnOwner::Decision {
            continue;
        }
        let Some(mut ending) = ending_in_turn(record, &entries[turn_start..], turn.len()) else {
            continue;
        };

        // Dana gets no notice if she discarded her own change, or has worked on the policy since Maria discarded it.
        ending.authors.retain(|at| !Writer::of(scope, &footprints, *at).is_among(owners_since));
        if !ending.authors.is_empty() {
            endings.push(ending);
        }
    }
    endings
}

/// Whether the policy has changed recently enough to have an ending, or any other notice.
pub fn has_recent_entries(record: &PolicyRecord<'_>) -> bool {
    let oldest_day = record.today.saturating_sub(LISTED_DAYS.days());

    let edits = record.scope.edits(&record.uid);
    let latest_edits = edits.iter().rev().take(ENTRIES_MAX);
    let statements = record.statements.accepted.keys();
    latest_edits.chain(statements).any(|at| record.scope.day_of(*at) >= oldest_day)
}

/// Reads the record as it would be without some entries.
pub fn without<T>(
    record: &PolicyRecord<'_>,
    entries: &[Index],
    read: impl FnOnce(&PolicyRecord<'_>) -> T,
) -> T {
    let entries = BTreeSet::from_iter(entries.iter().copied());
    let includes = |at: Index| (record.scope.includes)(at) && !entries.contains(&at);
    let scope = Scope { includes: &includes, ..record.scope };
    read(&PolicyRecord::at(scope, &record.uid, record.today))
}

/// The edits and statements (proposals and decisions) of the last [`LISTED_DAYS`], ancestors first.
fn recent_entries(record: &PolicyRecord<'_>) -> Vec<Index> {
    let scope = record.scope;
    let mut entries = scope.edits(&record.uid);
    let excess = entries.len().saturating_sub(ENTRIES_MAX);
    entries.drain(..excess);

    entries.extend(record.statements.accepted.keys());
    entries.sort_by_cached_key(|at| scope.rank(*at));

    let oldest_day = record.today.saturating_sub(LISTED_DAYS.days());
    let latest = entries.iter().rev().take(ENTRIES_MAX);
    let recent_count = latest.take_while(|at| scope.day_of(**at) >= oldest_day).count();
    entries.split_off(entries.len() - recent_count)
}

/// The work that a turn ended. `entries` has the turn's entries, and then all later ones.
fn ending_in_turn(now: &PolicyRecord<'_>, entries: &[Index], turn_length: usize) -> Option<Ending> {
    without(now, entries, |before| {
        let loss = lasting_loss(before, now, &entries[turn_length..])?;

        // The ending's entry identifies the authors' notice, so it must stay the same when the turn grows. If Maria discards
        // Dana's change and then edits the title, it is still the discard. So a binary search finds the first entry after
        // which the loss is as severe as at the end of the turn.
        let prefix_lengths = Vec::from_iter(1..turn_length);
        let position = prefix_lengths.partition_point(|length| {
            let loss_so_far = loss_until(before, now, &entries[*length..]);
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

/// Whether any of the entries is a proposal, a retraction or a decision.
fn has_statement(record: &PolicyRecord<'_>, entries: &[Index]) -> bool {
    entries.iter().any(|at| record.statements.accepted.contains_key(at))
}
