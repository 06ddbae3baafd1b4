//! The command that brings back a draft, a proposal or a pending change that another user ended.
//!
//! An [`Ending`] is a retraction or discard of such work. It has the lost content, and the edits that wrote each part of it.

use std::collections::BTreeSet;

use fasti_base::error::{CommandError, Condition, Object};
use fasti_events::policy_terms::Policy;
use fasti_policy::fields::REVIEW;
use fasti_policy::{marks, selection};
use fasti_replication::log::graph::Index;
use fasti_state::calendars::working_copy::remove_derived;
use fasti_state::rules::permissions::check_public;
use fasti_state::rules::policies;
use fasti_state::rules::record::endings::{self, Ending};

use super::approvals::propose;
use crate::handlers::events::write;
use crate::interpret::Change;
use crate::transaction::Transaction;

/// Reinstates the actor's own work or, if none has ended, the work that ended last. It puts no terms in force.
pub fn reinstate(tx: &mut Transaction<'_>, id: &str) -> Result<(), CommandError> {
    let uid = policies::find(tx.state(), id)?.uid;
    check_public(tx.state(), &uid)?;

    let record = tx.policy(&uid);
    let (own, others): (Vec<_>, Vec<_>) = endings::of(&record)
        .into_iter()
        .partition(|ending| ending.authors.iter().any(|at| is_own(tx, *at)));
    let chosen = if own.is_empty() { &others[..others.len().min(1)] } else { &own[..] };
    if chosen.is_empty() {
        return Err(CommandError::NotAllowed(format!(
            "policy {id:?} has no draft, proposal or change that another user has recently retracted or discarded"
        )));
    }

    let restored = restore(tx, record.working().event.object(), chosen)?;
    let is_published = record.lifecycle.was_only_published();
    let was_proposed = chosen.iter().any(|ending| ending.was_proposed);
    if let Some(mut content) = restored {
        remove_derived(&mut content);
        // Without the mark, an edit of a published policy takes effect at once.
        if is_published && let Some(terms) = content.get_mut(Policy::FIELD) {
            terms[REVIEW.name] = marks::PROPOSAL.into();
        }
        write(tx, &uid, Change::Reinstate(content), &Condition::Always)?;
    }

    if was_proposed && !tx.policy(&uid).is_working_copy_proposed() {
        propose(tx, id, &Condition::Always)?;
    }
    Ok(())
}

/// The working copy with the parts that these endings discarded. `None` if they discarded none.
fn restore(
    tx: &Transaction<'_>,
    working: &Object,
    endings: &[Ending],
) -> Result<Option<Object>, CommandError> {
    let mut restored: Option<Object> = None;
    for ending in endings.iter().filter(|ending| !ending.loss.parts.is_empty()) {
        // An author gets back only their own parts, because other authors decide about theirs. Any other user restores all.
        let parts = &ending.loss.parts;
        let has_own = parts.values().flatten().any(|at| is_own(tx, *at));
        let wanted =
            parts.iter().filter(|(_, edits)| !has_own || edits.iter().any(|at| is_own(tx, *at)));
        let keys = BTreeSet::from_iter(wanted.map(|(key, _)| key.clone()));

        let base = restored.as_ref().unwrap_or(working);
        restored = Some(selection::combine(base, &ending.content, &keys)?);
    }
    Ok(restored)
}

/// Whether the actor wrote an entry at this office.
fn is_own(tx: &Transaction<'_>, at: Index) -> bool {
    let log = tx.log();
    log.origin_of(at) == log.origin() && tx.actor().wrote(&log.person_of(at).unwrap_or_default())
}
