//! Applies a publication that returns a delivery's base.
//!
//! Such a *write-back* is a policy's record that an external system edited. A [`Base`] has salted digests of the record's fields,
//! and shows which ones the system changed. There are two: the record as *delivered*, and the one that the system has *held*
//! since its earlier write-backs. A request that changes nothing is an *echo*.

use std::collections::BTreeSet;

use fasti_base::error::{CommandError, Condition, Written};
use fasti_base::ids::EntryHash;
use fasti_events::event::{FieldEdits, Flat};
use fasti_events::overwrite;
use fasti_policy::sender_time::{OUTDATED, Sender};
use fasti_policy::write_back::{Base, Merged, MergedValue, Salt, merge};
use fasti_policy::{FieldOutcome, OutcomeKind, PolicyEvent, paths};
use fasti_replication::log::graph::Index;
use serde_json::Value;

use super::earlier_values::Earlier;
use super::own_pending::OwnPending;
use super::sender;
use crate::state::calendars::documents::edit_of;
use crate::write::authorship::AuthorTime;
use crate::write::handlers::adoption::publisher;
use crate::write::handlers::events;
use crate::write::interpret::Change;
use crate::write::transaction::Transaction;

const OVERWROTE: &str = "this edit replaced a change that was made after its base; the other value is listed as a conflict";
const CORRECTED: &str = "this edit changed a pending value that the same system had sent";

/// The record that an edit started from.
pub(super) struct Origin<'a> {
    pub(super) salt: Salt,
    /// The delivered record, and the one that its holder has had since.
    pub(super) bases: [&'a Base; 2],
    /// The record's values, if the request states them.
    pub(super) values: &'a Flat,
    pub(super) sender: Sender,
}

/// The result of [`apply`].
pub(super) struct Applied {
    pub(super) written: Written,
    /// The caller reports them.
    pub(super) outcomes: Vec<FieldOutcome>,
    pub(super) merges: Vec<MergedValue>,
    /// The holder's new record, unless the request is an echo.
    held: Option<Base>,
}

/// The second base began as the first, which was delivered with this `version`. Also returns the system's new record,
/// unless the request is an echo, and whether any change had another result than its sender may expect.
/// `is_own` tells whether an entry is an earlier write-back of the same system.
pub(crate) fn write_back(
    tx: &mut Transaction<'_>,
    request: &PolicyEvent,
    (salt, version): (Salt, u64),
    mut bases: [Base; 2],
    is_own: &dyn Fn(&EntryHash) -> bool,
) -> Result<(Written, Option<Base>, bool), CommandError> {
    let sender = sender::load(tx, request, Some(version)).unwrap_or_default();
    // A value that is newer than this edit still holds it back.
    let [_, last_held] = &bases;
    let is_unseen = |path: &str, value: Option<&Value>| {
        let (_, name) = paths::split(path);
        !sender.newer.contains(path)
            && !last_held.knows(salt, path, value)
            && !last_held.knows(salt, name, value)
    };
    let own = OwnPending::find(tx, &request.uid(), is_own, &is_unseen);
    for base in &mut bases {
        base.seen = own.values();
    }

    let origin = Origin { salt, bases: bases.each_ref(), values: &Flat::new(), sender };
    let Applied { mut written, outcomes, held, .. } = apply(tx, request, origin)?;
    if own.is_changed(tx, &request.uid()) {
        written.warnings.push(CORRECTED.into());
    }

    let is_unexpected = outcomes.iter().any(|outcome| outcome.reason.is_some());
    tx.report(outcomes, written.pending, &mut written.warnings);
    Ok((written, held, is_unexpected))
}

/// Merges the changes of a record into the working copy.
pub(super) fn apply(
    tx: &mut Transaction<'_>,
    request: &PolicyEvent,
    Origin { salt, bases: [delivered, held], values, mut sender }: Origin<'_>,
) -> Result<Applied, CommandError> {
    let uid = request.uid();
    let first_new = tx.log().graph().len();
    let current = tx.event(&uid)?.event.into_object();
    let merge_from = |tx: &Transaction<'_>, bases, sender: &mut _| {
        let history = Earlier::new(tx, request, values);
        merge(salt, bases, request, (&current, tx.calendars().today()), sender, &history)
    };
    let Merged { write, mut outcomes, after } = merge_from(tx, [delivered, held], &mut sender)?;
    tx.set_author_time(sender.time.map_or(AuthorTime::Now, AuthorTime::WithBase));
    let is_echo = write.is_none() && after == *held && held.matches(delivered);

    let mut written = if let Some(changes) = &write {
        let written = events::publish_as(tx, &changes.publication, Change::WriteBack(changes))?;
        mark_still_pending(tx, &changes.publication, &written, &mut outcomes);
        written
    } else {
        let written =
            events::write(tx, &uid, Change::Fields(FieldEdits::new()), &Condition::Always)?;

        // The system may have lost the response to its edit. Merging from the delivered record finds that edit again.
        let is_retry = !is_echo && after == *held;
        let mut is_still_pending = false;
        if is_retry && let Ok(first) = merge_from(tx, [delivered; 2], &mut sender) {
            let earlier = first.outcomes.into_iter();
            outcomes.extend(earlier.filter(|outcome| outcome.reason.as_deref() == Some(OUTDATED)));
            if written.pending
                && let Some(edit) = &first.write
            {
                is_still_pending = !publisher::is_adopted(tx, &uid, Change::WriteBack(edit));
            }
        }
        if is_still_pending {
            written
        } else {
            Written { pending: false, warnings: Vec::new(), ..written }
        }
    };

    if has_overwritten(tx, first_new) {
        written.warnings.push(OVERWROTE.into());
    }

    sender::store(tx, &uid, sender, first_new);
    written.warnings.extend_from_slice(&request.warnings);
    written.warnings.extend(sender::warning(tx, request));
    let merges = write.map(|write| write.merges).unwrap_or_default();
    Ok(Applied { written, outcomes, merges, held: (!is_echo).then_some(after) })
}

/// Corrects the outcomes of the fields that only repeat a pending change.
fn mark_still_pending(
    tx: &Transaction<'_>,
    publication: &PolicyEvent,
    written: &Written,
    outcomes: &mut [FieldOutcome],
) {
    let pending = events::still_pending(tx, publication, written).unwrap_or_default();
    let pending = pending.iter().filter(|change| change.outcome == OutcomeKind::Pending);
    let pending = BTreeSet::from_iter(pending.map(|change| &change.field));
    for change in outcomes {
        if change.outcome == OutcomeKind::Applied && pending.contains(&change.field) {
            change.outcome = OutcomeKind::Pending;
        }
    }
}

/// Whether an edit from `first_new` on marks a value as overwritten unseen.
fn has_overwritten(tx: &Transaction<'_>, first_new: Index) -> bool {
    let graph = tx.log().graph();
    let edits = (first_new..graph.len()).filter_map(|at| edit_of(graph, at));
    edits
        .flat_map(|edit| edit.fields)
        .any(|(path, _)| overwrite::is_mark(&path) && !tx.is_keeping_mark(&path))
}
