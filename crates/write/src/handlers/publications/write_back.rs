//! Applies a write-back: merges the changes that an external system made to a delivered policy.
//!
//! A [`Base`] has salted digests of a record's fields, so comparing the request with it shows which fields the system changed. Only
//! those are merged into the policy's working copy. Each delivery has two bases:
//!
//! - `delivered` is the record as Fasti sent it.
//! - `latest` is the record that the system has had since its last write-back of that delivery. At first, they are equal.
//!
//! For example, Fasti delivers the limit 50. The system writes back 60, and later 50 again. That equals `delivered`, and only
//! `latest` shows that it is a change. A request that changes nothing in either only echoes the delivery.

use std::collections::BTreeSet;
use std::ops::Range;

use fasti_base::error::{CommandError, Condition, Written};
use fasti_base::ids::EntryHash;
use fasti_base::warning::{Warning, WarningKind};
use fasti_events::event::{FieldEdits, Flat};
use fasti_events::overwrite;
use fasti_policy::sender_time::{OUTDATED, Sender};
use fasti_policy::write_back::{Base, Merged, MergedValue, Salt, merge};
use fasti_policy::{FieldOutcome, OutcomeKind, PolicyEvent, STATUS, advice, paths};
use fasti_replication::log::graph::Index;
use fasti_state::calendars::documents::edit_of;
use serde_json::Value;

use super::earlier_values::Earlier;
use super::own_pending::OwnPending;
use super::{applying, lost_write_backs, remember, sender};
use crate::authorship::AuthorTime;
use crate::handlers::adoption::publisher;
use crate::handlers::events;
use crate::interpret::Change;
use crate::transaction::Transaction;

const OVERWROTE: &str = "this edit replaced a change that was made after its base; the other value is listed as a conflict";
const CORRECTED: &str = "this edit changed a pending value that the same system had sent";

/// The record that an edit started from.
pub(super) struct StartingRecord<'a> {
    pub(super) salt: Salt,
    pub(super) delivered: &'a Base,
    pub(super) latest: &'a Base,
    /// The record's values, if the request states them.
    pub(super) values: &'a Flat,
    /// The time of the edit, and the times of the changes that it may replace.
    pub(super) sender: Sender,
}

/// The result of [`apply`].
pub(super) struct Applied {
    pub(super) written: Written,
    /// The result for each changed field. The caller reports them.
    pub(super) outcomes: Vec<FieldOutcome>,
    /// The values that were merged with another change.
    pub(super) merges: Vec<MergedValue>,
    /// The fields that the system changed. `None` if there are none.
    changes: Option<PolicyEvent>,
    /// The system's new record, unless the request is an echo.
    latest: Option<Base>,
}

/// The delivery whose record the system edited.
pub struct EditedDelivery {
    /// The salt of the digests in both bases.
    pub salt: Salt,
    /// The number that orders the system's deliveries.
    pub version: u64,
    /// The record as it was delivered.
    pub delivered: Base,
    /// The record after the system's earlier write-backs to this delivery.
    pub latest: Base,
    /// The entries that the node fetched after its last restore. `latest` lacks the write-backs among them.
    pub fetched: Range<Index>,
}

/// The result of [`write_back`].
pub struct WriteBackResult {
    /// The response to the request.
    pub written: Written,
    /// The next `latest` record. `None` if the request is an echo.
    pub new_record: Option<Base>,
    /// Whether any change had another result than the system may expect.
    pub has_unexpected_result: bool,
}

/// Applies a write-back. `is_own` tells whether an entry is an earlier write-back of the same system.
pub fn write_back(
    tx: &mut Transaction<'_>,
    request: &PolicyEvent,
    delivery: EditedDelivery,
    is_own: &dyn Fn(&EntryHash) -> bool,
) -> Result<WriteBackResult, CommandError> {
    let EditedDelivery { salt, version, mut delivered, mut latest, fetched } = delivery;
    let sender = sender::load(tx, request, Some(version)).unwrap_or_default();

    // The system's own pending values count as seen, even if its record lacks them, unless they are newer than this edit.
    let is_unseen = |path: &str, value: Option<&Value>| {
        let (_, name) = paths::split(path);
        !sender.newer.contains(path)
            && !latest.knows(salt, path, value)
            && !latest.knows(salt, name, value)
    };
    let own = OwnPending::find(tx, &request.uid(), is_own, &is_unseen);
    delivered.seen = own.values();
    latest.seen = own.values();

    tx.set_author_time(sender.time.map_or(AuthorTime::Now, AuthorTime::WithBase));
    let origin = StartingRecord {
        salt,
        delivered: &delivered,
        latest: &latest,
        values: &Flat::new(),
        sender,
    };
    let Applied { mut written, mut outcomes, changes, latest: new_record, .. } =
        apply(tx, request, origin)?;
    outcomes.extend(lost_write_backs::possible_undos(tx, request, version, &fetched, &outcomes));
    if let Some(changes) = &changes {
        remember(tx, request, changes);
    }
    if own.is_changed(tx, &request.uid()) {
        written.warnings.push(Warning::new(WarningKind::Merged, CORRECTED));
    }

    // A running policy is delivered without a status, or as proposed. Any other status is the system's edit.
    if !delivered.is_ended() {
        let status = request.data.get(STATUS).filter(|status| *status != "proposed");
        written.warnings.extend(advice::on_status(request.kind, status));
    }

    let has_unexpected_result = outcomes.iter().any(|outcome| outcome.reason.is_some());
    tx.report(outcomes, written.pending, &mut written.warnings);
    Ok(WriteBackResult { written, new_record, has_unexpected_result })
}

/// Merges the changes of a record into the working copy.
pub(super) fn apply(
    tx: &mut Transaction<'_>,
    request: &PolicyEvent,
    StartingRecord { salt, delivered, latest, values, mut sender }: StartingRecord<'_>,
) -> Result<Applied, CommandError> {
    let uid = request.uid();
    let first_new_entry = tx.log().graph().len();
    let current = tx.event(&uid)?.event.into_object();
    let merge_from = |tx: &Transaction<'_>, latest: &Base, sender: &mut Sender| {
        let history = Earlier::new(tx, request, values);
        merge(
            salt,
            [delivered, latest],
            request,
            (&current, tx.calendars().today()),
            sender,
            &history,
        )
    };

    let Merged { write, mut outcomes, after, .. } = merge_from(tx, latest, &mut sender)?;
    let repeats_latest = write.is_none() && after == *latest;
    let is_echo = repeats_latest && latest.matches(delivered);
    let is_retry = repeats_latest && !is_echo;

    let mut written = if let Some(changes) = &write {
        let written = applying::apply_as(tx, &changes.publication, Change::WriteBack(changes))?;
        mark_still_pending(tx, &changes.publication, &written, &mut outcomes);
        written
    } else {
        // An empty change writes no entry, and yields the policy's current state for the response.
        let no_change = Change::Fields(FieldEdits::new());
        let unchanged = events::write(tx, &uid, no_change, &Condition::Always)?;

        // The system may have lost the response to its edit. Merging from the delivered record finds that edit again.
        let first_attempt =
            if is_retry { merge_from(tx, delivered, &mut sender).ok() } else { None };
        response_without_write(tx, &uid, unchanged, first_attempt, &mut outcomes)
    };

    if has_overwritten(tx, first_new_entry) {
        written.warnings.push(Warning::new(WarningKind::Conflict, OVERWROTE));
    }

    sender::store(tx, &uid, sender);
    written.warnings.extend_from_slice(&request.warnings);
    written.warnings.extend(sender::warning(tx, request));
    let (changes, merges) = match write {
        Some(write) => (Some(write.publication), write.merges),
        None => (None, Vec::new()),
    };
    Ok(Applied { written, outcomes, merges, changes, latest: (!is_echo).then_some(after) })
}

/// The response to a request that wrote nothing. A retry learns again which fields of its `first_attempt` were outdated, and whether
/// that attempt awaits approval. Other pending changes are not the request's, so they are not reported.
fn response_without_write(
    tx: &Transaction<'_>,
    uid: &str,
    unchanged: Written,
    first_attempt: Option<Merged>,
    outcomes: &mut Vec<FieldOutcome>,
) -> Written {
    if let Some(first) = first_attempt {
        let outdated = |path: &String| OutcomeKind::NotApplied.of(path, Some(OUTDATED));
        outcomes.extend(first.outdated.iter().map(outdated));

        if unchanged.pending
            && let Some(edit) = &first.write
            && !publisher::is_adopted(tx, uid, Change::WriteBack(edit))
        {
            return unchanged;
        }
    }
    Written { pending: false, warnings: Vec::new(), ..unchanged }
}

/// Corrects the outcomes of the fields that only repeat a pending change.
fn mark_still_pending(
    tx: &Transaction<'_>,
    publication: &PolicyEvent,
    written: &Written,
    outcomes: &mut [FieldOutcome],
) {
    let pending = applying::still_pending(tx, publication, written).unwrap_or_default();
    let pending = pending.iter().filter(|change| change.outcome == OutcomeKind::Pending);
    let pending = BTreeSet::from_iter(pending.map(|change| &change.field));
    for change in outcomes {
        if change.outcome == OutcomeKind::Applied && pending.contains(&change.field) {
            change.outcome = OutcomeKind::Pending;
        }
    }
}

/// Whether an entry from `first_new_entry` on replaced a value that its author had not seen. Such an edit writes a *mark*, which makes
/// the old value a conflict. A mark that only keeps an earlier conflict open does not count.
fn has_overwritten(tx: &Transaction<'_>, first_new_entry: Index) -> bool {
    let graph = tx.log().graph();
    let edits = (first_new_entry..graph.len()).filter_map(|at| edit_of(graph, at));
    edits
        .flat_map(|edit| edit.fields)
        .any(|(path, _)| overwrite::is_mark(&path) && !tx.is_keeping_mark(&path))
}
