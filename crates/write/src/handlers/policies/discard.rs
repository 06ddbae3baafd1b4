//! The command that takes pending changes out of a policy's working copy, without a decision.

use std::collections::BTreeSet;

use fasti_base::error::{CommandError, Object};
use fasti_events::event;
use fasti_model::DiscardChanges;
use fasti_policy::selection::combine;
use fasti_replication::log::graph::Index;
use fasti_state::rules::history;
use fasti_state::rules::record::PolicyRecord;
use fasti_state::rules::record::own_changes::{self, OwnChange};

use super::approvals::{find_public, keep_pending, revert};
use crate::transaction::Transaction;

/// Discards the actor's pending changes, or all of them.
pub fn discard(tx: &mut Transaction<'_>, request: &DiscardChanges) -> Result<(), CommandError> {
    let DiscardChanges { policy: id, all, condition } = request;
    let uid = find_public(tx, id, condition)?.uid;
    let record = tx.policy(&uid);

    let adopted = if record.view().changed { record.version_to_restore() } else { None };
    let Some(adopted) = adopted else {
        return Err(CommandError::NotAllowed(format!("policy {id:?} has no pending change")));
    };
    let remaining = if *all {
        adopted.clone()
    } else {
        without(&record, adopted, &own_changes::of(&record, tx.actor()))?
    };
    revert(tx, &uid, remaining)
}

/// The working copy without a user's changes.
fn without(
    record: &PolicyRecord<'_>,
    adopted: &Object,
    changes: &[OwnChange<'_>],
) -> Result<Object, CommandError> {
    if changes.is_empty() {
        let id = &record.view().policy;
        return Err(CommandError::NotAllowed(format!(
            "none of the pending changes to policy {id:?} is yours"
        )));
    }

    let (shared, sole): (Vec<&OwnChange<'_>>, Vec<&OwnChange<'_>>) =
        changes.iter().partition(|own| own.is_shared());
    if sole.len() == record.pending().changes.len() {
        return Ok(adopted.clone());
    }

    let mut rest = combine(record.working().event.object(), adopted, &keys(&sole))?;
    if !shared.is_empty() {
        // These parts return to the values that their other authors gave them.
        let is_kept = |at: Index| !shared.iter().any(|own| own.edits.contains(&at));
        let fields = history::fields_at(record.scope.state, &record.uid, is_kept);
        rest = combine(&rest, &event::unflatten(&fields.unwrap_or_default()), &keys(&shared))?;
    }
    Ok(keep_pending(record, rest))
}

fn keys(changes: &[&OwnChange<'_>]) -> BTreeSet<String> {
    changes.iter().map(|own| own.change.key.clone()).collect()
}
