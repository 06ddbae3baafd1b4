//! Gives a policy that a draft adds exactly the draft's values, although an earlier attempt is in the log.
//!
//! The network's document has only adopted policies, so a draft's user cannot see that attempt. Ann proposes a parking policy with
//! a fee and a fine, and it is rejected. A rejection leaves a policy that was never adopted as it is. If she then proposes it with
//! only the fee, the fine must go.

use std::collections::BTreeSet;

use fasti_base::error::{CommandError, Object};
use fasti_events::event;
use fasti_model::decisions::StatementKind;
use fasti_model::{DraftEdit, EditTerms};
use fasti_policy::fields::{AMENDMENTS, ID, TITLE};
use fasti_policy::outcomes::OutcomeKind::Applied;
use fasti_policy::term_edits::Edited;
use fasti_policy::{self as policy, PolicyEvent, PolicyKind, amendments, paths};

use super::entries::Entries;
use crate::handlers::adoption::submission;
use crate::handlers::publications::applying;
use crate::handlers::publications::term_edits::{Saved, is_created_by_actor};
use crate::interpret::Change;
use crate::transaction::Transaction;

/// Whether the draft adds a policy that was never adopted, and that was rejected, retracted or discarded since its last entry.
pub(super) fn is_ended(
    tx: &Transaction<'_>,
    uid: &str,
    draft: &DraftEdit,
    entries: &Entries,
) -> bool {
    if !adds_unadopted(tx, uid, draft) {
        return false;
    }
    let record = tx.policy(uid);

    let mut unseen =
        record.statements.accepted.iter().filter(|(at, _)| !entries.follow(record.scope, **at));
    let has_refusal = unseen.any(|(_, statement)| {
        matches!(
            statement.kind,
            StatementKind::Rejected { .. } | StatementKind::Revoked | StatementKind::Retracted
        )
    });
    let has_ended_proposal = has_refusal && record.statements.proposals.is_empty();
    has_ended_proposal || record.working().event.is_canceled()
}

/// Whether the draft's values replace the policy's.
pub(super) fn applies(
    tx: &Transaction<'_>,
    request: &EditTerms,
    draft: &DraftEdit,
    is_ended: bool,
) -> bool {
    let uid = policy::uid(&request.policy);
    if !request.is_new {
        return is_ended && !draft.is_retry;
    }
    if !adds_unadopted(tx, &uid, draft) || !is_created_by_actor(tx, &uid) {
        return false;
    }

    // A colleague's work on a proposal that is still open is merged instead.
    is_ended || tx.policy(&uid).scope.edits(&uid).into_iter().all(|at| tx.is_author_of(at))
}

/// Writes the difference between the working copy and the draft, and proposes the result.
pub(super) fn write(
    tx: &mut Transaction<'_>,
    request: &EditTerms,
    draft: &DraftEdit,
) -> Result<Saved, CommandError> {
    let uid = policy::uid(&request.policy);
    let working = tx.event(&uid)?.event.into_object();
    let old_terms = policy::published(&working).unwrap_or_default();
    let old_amendments = policy::published_amendments(&working);

    let mut terms = request.terms.clone();
    terms.entry(TITLE.name).or_insert_with(|| request.policy.as_str().into());
    terms.entry(ID.name).or_insert_with(|| request.policy.as_str().into());
    let edited = Edited::between(&request.policy, old_terms, terms)?;
    let edited = edited.with_amendments(&old_amendments, &draft.amendments)?;

    // Amendments that are listed do not follow a change to the earlier terms.
    let mut record = edited.record;
    if !draft.amendments.is_empty() {
        record.entry(AMENDMENTS.name).or_insert_with(|| draft.amendments.clone().into());
    }

    // Publishing its start also reinstates a canceled policy.
    let publication = publication_of(&request.policy, record)?;
    let dropped = dropped_fields(&old_amendments, &draft.amendments)?;
    let change = Change::PolicyRow {
        publication: &publication,
        periods: Some(amendments::without(&working, amendments::all(&working).into_keys())),
        cleared: dropped.iter().map(|field| format!("{}{field}", event::AMENDMENTS)).collect(),
        has_base: true,
    };
    let mut written = applying::apply_as(tx, &publication, change)?;
    submission::submit(tx, &uid, false)?;
    written.pending = true;

    // All of the draft's values are proposed, including those that the working copy had.
    let whole = Edited::between(&request.policy, Object::new(), request.terms.clone())?;
    let whole = whole.with_amendments(&Object::new(), &draft.amendments)?;
    let proposed = BTreeSet::from_iter(whole.paths);
    let mut outcomes = Vec::from_iter(proposed.iter().map(|path| Applied.of(path, None)));
    outcomes.extend(whole.refused);
    Ok(Saved { written, outcomes })
}

fn adds_unadopted(tx: &Transaction<'_>, uid: &str, draft: &DraftEdit) -> bool {
    let adds_policy = draft.cloned.is_none() && !draft.is_canceled;
    adds_policy && tx.policy(uid).existing().is_some_and(|record| !record.lifecycle.was_adopted())
}

fn publication_of(policy: &str, mut record: Object) -> Result<PolicyEvent, CommandError> {
    record.insert(ID.name.into(), policy.into());
    Ok(PolicyEvent { kind: PolicyKind::Start, ..PolicyEvent::new(PolicyKind::Update, record)? })
}

/// The fields that an amendment loses while it stays, as paths such as `2027-01-01/fine`. No publication can remove those.
fn dropped_fields(old: &Object, new: &Object) -> Result<Vec<String>, CommandError> {
    let mut dropped = Vec::new();
    for (day, fields) in new {
        let old_fields = old.get(day).and_then(|fields| fields.as_object()).cloned();
        let new_fields = paths::flatten(fields.as_object().cloned().unwrap_or_default())?;

        for path in paths::flatten(old_fields.unwrap_or_default())?.into_keys() {
            let is_written = new_fields.keys().any(|new| policy::selection::covers(&path, new));
            if !is_written {
                dropped.push(format!("{day}/{path}"));
            }
        }
    }
    Ok(dropped)
}
