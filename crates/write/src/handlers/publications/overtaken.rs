//! Writes an Automerge draft that clashes with a newer edit, so that the newer value shows and the draft's stays on offer.
//!
//! Ann moves a policy to April 1 on her laptop at 9:00, while she is offline. Bo moves it to May 1 at 10:00, and her draft arrives
//! at 11:00. An entry in the main log would descend from Bo's, and so replace his day. Her edit therefore goes on a branch that
//! lacks his, as if a partitioned office had written it. The ordinary merge then shows May 1, and lists April 1 as a conflict.

use std::collections::BTreeSet;

use fasti_base::error::{CommandError, Condition, Object, Written};
use fasti_base::ids::Incarnation;
use fasti_events::event::{self, FieldEdits};
use fasti_events::status::Status;
use fasti_model::DraftEdit;
use fasti_policy::fields::{END, START};
use fasti_policy::outcomes::OutcomeKind::{Conflict, NotApplied};
use fasti_policy::sender_time::{OUTDATED, Sender};
use fasti_policy::write_back::{Merged, merge};
use fasti_policy::{FieldOutcome, PolicyEvent, PolicyKind, STATUS, dating, paths};
use fasti_replication::log::graph::Index;
use fasti_replication::statement::annotation::Cause;
use fasti_state::calendars::documents::edit_of;
use fasti_state::rules::history;

use super::earlier_values::Earlier;
use super::sender::{self, Write};
use super::write_back::StartingRecord;
use crate::authorship::{ValueTimes, overlap};
use crate::handlers::adoption::submission;
use crate::handlers::events;
use crate::interpret::{Change, Edit, Interpretation, branch};
use crate::transaction::Transaction;

const DAYS: [&str; 2] = [START.name, END.name];

const ON_OFFER: &str =
    "another change to this field is newer than this edit, which is listed as a conflict";

/// The clashes between a draft and the edits that its user has not seen, of which at least one is newer. Paths are those of a payload.
pub(super) struct Overtaken {
    /// The terms that clash with any edit.
    clashing: BTreeSet<String>,
    /// The fields that clash with a newer one.
    lost: BTreeSet<String>,
    /// The latest entries that descend from no such newer edit.
    seen: Vec<Index>,
}

impl Overtaken {
    /// `None` if the draft is newer than every edit that it clashes with.
    pub(super) fn find(
        tx: &Transaction<'_>,
        publication: &PolicyEvent,
        origin: &StartingRecord<'_>,
        draft: &DraftEdit,
    ) -> Result<Option<Self>, CommandError> {
        let uid = publication.uid();
        let graph = tx.log().graph();
        let times = ValueTimes(draft.times.clone());
        let Some(&earliest) = draft.times.values().min() else { return Ok(None) };

        let mut known = branch::required_ancestors(tx.state(), &uid);
        known.extend(draft.search.base.iter().filter_map(|hash| graph.index(hash)));
        let mut writes = sender::newer_writes(tx, &uid, earliest);
        writes
            .retain(|write| write.cause != Cause::Carried && !graph.is_ancestor(write.at, &known));
        if writes.is_empty() {
            return Ok(None);
        }

        // A write that is already here precedes the draft's arrival, even if its office's clock is ahead.
        let now = tx.time().saturating_mul(1000);
        let is_newer = |write: &Write, own_time: i64| write.time.min(now) > own_time;

        let mut clashing = BTreeSet::new();
        let mut lost = BTreeSet::new();
        let mut winners = BTreeSet::new();
        for field in clashes(tx, publication, origin)? {
            let edited = edited_field(&times, &field);
            let own_time = times.of(edited).unwrap_or(now);
            for write in &writes {
                if is_newer(write, own_time) && is_in_field(&write.path, &field) {
                    lost.insert(edited.to_owned());
                    winners.insert(write.at);
                }
            }
            if field != STATUS {
                clashing.insert(edited.to_owned());
            }
        }

        if loses_schedule(&lost) {
            clashing.extend(DAYS.map(String::from));
        }

        let Some(&first_winner) = winners.first() else { return Ok(None) };
        // These parents have the network's feature level and settings.
        known.extend(graph.node(first_winner).parents.iter().copied());
        Ok(Some(Self { clashing, lost, seen: latest_without(tx, &uid, known, &winners) }))
    }

    /// Writes the whole edit on a branch, and returns each field's outcome.
    pub(super) fn write(
        &self,
        tx: &mut Transaction<'_>,
        publication: &PolicyEvent,
        origin: &StartingRecord<'_>,
    ) -> Result<(Written, Vec<FieldOutcome>), CommandError> {
        let uid = publication.uid();
        let was_seen = |at| tx.log().graph().is_ancestor(at, &self.seen);
        let fields = history::fields_at(tx.state(), &uid, was_seen).unwrap_or_default();
        let version = event::unflatten(&fields);

        let Merged { write, mut outcomes, .. } =
            merge_into(tx, publication, origin, &version, BTreeSet::new())?;
        let is_proposal =
            write.as_ref().is_some_and(|changes| dating::is_proposal(&changes.publication));
        let predicted =
            write.map(|changes| tx.predict(&uid, Change::WriteBack(&changes), &version));

        let mut written_paths = Vec::new();
        let written = if let Some(Interpretation::Edit(mut edit)) = predicted.transpose()? {
            let unused_log = unused_log(tx);
            let position = branch::position(tx.state(), &uid, &self.seen, unused_log);
            let current = tx.event(&uid)?.event;
            let winning = self.winning_edit(tx, publication, origin, current.object());
            edit.move_to_branch(tx.state(), position, current, winning);

            let written = events::apply(tx, &uid, Interpretation::Edit(edit))?;
            written_paths = stored_paths(tx, &written);
            if is_proposal {
                submission::submit(tx, &uid, true)?;
            }
            written
        } else {
            let unchanged =
                events::write(tx, &uid, Change::Fields(FieldEdits::new()), &Condition::Always)?;
            Written { pending: false, warnings: Vec::new(), ..unchanged }
        };

        self.correct(&mut outcomes, &written_paths);
        Ok((written, outcomes))
    }

    /// The draft without the values that lose, as an edit of the `current` version. It is never written.
    fn winning_edit(
        &self,
        tx: &Transaction<'_>,
        publication: &PolicyEvent,
        origin: &StartingRecord<'_>,
        current: &Object,
    ) -> Option<Edit> {
        let mut publication = publication.clone();
        if loses_schedule(&self.lost) {
            publication.data.retain(|name, _| !DAYS.contains(&name.as_str()));
        }

        let merged = merge_into(tx, &publication, origin, current, self.lost.clone()).ok()?;
        let changes = merged.write?;
        match tx.predict(&publication.uid(), Change::WriteBack(&changes), current).ok()? {
            Interpretation::Edit(edit) => Some(*edit),
            Interpretation::Unchanged(_) | Interpretation::Outdated(_) => None,
        }
    }

    /// Adds the clashes to the outcomes of the merge into the earlier version.
    fn correct(&self, outcomes: &mut Vec<FieldOutcome>, written_paths: &[String]) {
        for outcome in outcomes.iter_mut() {
            if self.clashing.contains(&outcome.field) && outcome.outcome != NotApplied {
                outcome.outcome = Conflict;
            }
        }

        outcomes.retain(|outcome| !self.lost.contains(&outcome.field));
        for field in &self.lost {
            let is_written = written_paths.iter().any(|path| is_in_field(path, field));
            outcomes.push(if is_written {
                Conflict.of(field, Some(ON_OFFER))
            } else {
                // The policy already had this value, and the newer edit replaced it.
                NotApplied.of(field, Some(OUTDATED))
            });
        }
    }
}

/// The fields in which the draft would replace a change that its user has not seen.
fn clashes(
    tx: &Transaction<'_>,
    publication: &PolicyEvent,
    origin: &StartingRecord<'_>,
) -> Result<Vec<String>, CommandError> {
    let current = tx.event(&publication.uid())?.event.into_object();
    let merged = merge_into(tx, publication, origin, &current, BTreeSet::new())?;
    let outcomes = merged.outcomes.into_iter();
    let conflicts = outcomes.filter(|outcome| outcome.outcome == Conflict);
    let mut fields: Vec<String> = conflicts.map(|outcome| outcome.field).collect();

    // A status has only two values, so it can have changed and changed back. Only the times show that.
    let is_canceled = Status::has_cancellation(&current);
    let switches_status = match publication.kind {
        PolicyKind::Cancel => !is_canceled,
        PolicyKind::Start => is_canceled,
        PolicyKind::Update | PolicyKind::End => false,
    };
    if switches_status {
        fields.push(STATUS.to_owned());
    }
    Ok(fields)
}

/// A policy shows one side's whole schedule, so a draft's other day loses with one that clashes.
fn loses_schedule(lost: &BTreeSet<String>) -> bool {
    DAYS.iter().any(|day| lost.contains(*day))
}

/// Merges the draft into a version of the policy. It wins every clash outside the `lost` fields.
fn merge_into(
    tx: &Transaction<'_>,
    publication: &PolicyEvent,
    origin: &StartingRecord<'_>,
    version: &Object,
    lost: BTreeSet<String>,
) -> Result<Merged, CommandError> {
    let bases = [origin.delivered, origin.latest];
    let history = Earlier::new(tx, publication, origin.values);
    let today = tx.calendars().today();
    let mut sender = Sender { newer: lost, ..Sender::default() };
    merge(origin.salt, bases, publication, (version, today), &mut sender, &history)
}

/// The field whose edit causes a clash. A first day that the draft leaves alone clashes if its new last day precedes a colleague's
/// new first day.
fn edited_field<'a>(times: &ValueTimes, clashing: &'a str) -> &'a str {
    match times.of(clashing) {
        None if clashing == START.name => END.name,
        None if clashing == END.name => START.name,
        _ => clashing,
    }
}

fn is_in_field(stored_path: &str, field: &str) -> bool {
    paths::of_stored(stored_path).is_some_and(|path| overlap(&path, field))
}

/// The latest among the `known` entries and those about the policy that descend from none of the `winners`.
fn latest_without(
    tx: &Transaction<'_>,
    uid: &str,
    known: Vec<Index>,
    winners: &BTreeSet<Index>,
) -> Vec<Index> {
    let graph = tx.log().graph();
    let follows_winner = |at: Index| winners.iter().any(|winner| graph.is_ancestor(*winner, &[at]));
    let mut entries: BTreeSet<Index> = history::entries(tx.calendars(), uid).into_iter().collect();
    entries.retain(|at| tx.log().is_accepted(*at) && !follows_winner(*at));
    entries.extend(known);

    let mut latest = Vec::new();
    for at in entries.into_iter().rev() {
        if !graph.is_ancestor(at, &latest) {
            latest.push(at);
        }
    }
    latest
}

fn unused_log(tx: &mut Transaction<'_>) -> Incarnation {
    let random = tx.salt();
    Incarnation(u64::from_le_bytes(std::array::from_fn(|at| random[at])))
}

fn stored_paths(tx: &Transaction<'_>, written: &Written) -> Vec<String> {
    let graph = tx.log().graph();
    let edit = graph.index(&written.entry).and_then(|at| edit_of(graph, at));
    edit.into_iter().flat_map(|edit| edit.fields).map(|(path, _)| path).collect()
}
