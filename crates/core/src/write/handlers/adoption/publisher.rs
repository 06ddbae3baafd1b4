//! Publications by a publisher token, which edit a policy and approve that edit in one transaction.

use fasti_base::error::{CommandError, Who, Written, only};
use fasti_base::level::Feature;
use fasti_base::person::Person;
use fasti_policy::fields::REVIEW;
use fasti_policy::{PolicyEvent, TIMELINES};
use fasti_replication::statement::Role;
use serde_json::Value;

use super::carry;
use super::submission::{ENTRY_OVERHEAD, predecessor, sign};
use crate::state::approvals::{Ignoring, content, is_same_substance, object};
use crate::state::rules::permissions::{check_admin, check_public};
use crate::state::rules::{effective, history};
use crate::write::interpret::{Change, Interpretation};
use crate::write::transaction::Transaction;

const ACTION: &str = "adopt policies with a publisher token";
const BLOCKED: &str = "the cause is a pending change, so reject that or publish its fields too";

/// Whether a publication is to be adopted. A publisher neither overrules a withdrawal nor releases another author's draft.
pub(crate) fn adopts(tx: &Transaction<'_>, publication: &PolicyEvent) -> bool {
    let (log, name) = (tx.log(), tx.actor().name());
    if name.and_then(Person::publisher_name).is_none()
        || !publication.terms.get(REVIEW.member).is_none_or(Value::is_null)
    {
        return false;
    }
    let record = tx.policy(&publication.uid());
    let is_own = |at| log.origin_of(at) == log.origin() && log.person_of(at).as_deref() == name;
    !record.lifecycle.is_refused()
        && (record.lifecycle.was_adopted()
            || record.scope.edits(&record.uid).into_iter().all(is_own))
}

/// Applies a change to the working copy, and approves the result of applying it to the adopted content.
pub(crate) fn adopt<'a>(
    tx: &mut Transaction<'_>,
    publication: &PolicyEvent,
    change: impl Fn() -> Change<'a>,
) -> Result<Written, CommandError> {
    let (log, calendars, uid) = (tx.log(), tx.calendars(), publication.uid());
    check_admin(log, ACTION)?;
    if !log.has_role(Role::Approver) {
        return Err(only(Who::ApprovingOffices, ACTION));
    }
    log.levels().require(log.graph(), Feature { name: "publisher tokens", ..TIMELINES })?;

    let record = tx.policy(&uid);
    let working = tx.event(&uid).ok().map(|copy| content(copy.event.object()));
    let without_pending = record.lifecycle.separate_content().filter(|previous| {
        working.as_ref().is_some_and(|working| !is_same(&content(previous), working))
    });
    let edit = match (change(), without_pending) {
        (Change::Publish(publication), Some(adopted)) => Change::Adopt { publication, adopted },
        (change, _) => change,
    };
    let prediction = without_pending.map(|previous| tx.predict(&uid, change(), previous));
    let interpretation = match (tx.interpret(&uid, edit, &publication.condition), &prediction) {
        (Err(CommandError::Invalid { path, problem }), Some(Ok(_))) => {
            return Err(CommandError::Invalid { path, problem: format!("{problem}; {BLOCKED}") });
        }
        (interpretation, _) => interpretation?,
    };
    check_public(calendars, &uid)?;
    let (edited, prediction) = (result(&uid, &interpretation)?, prediction.transpose()?);
    let adopted = result(&uid, prediction.as_ref().unwrap_or(&interpretation))?;
    // The edit cannot be taken back, so the approval must be known to fit first.
    let (size, max) = (adopted.len() + uid.len() + ENTRY_OVERHEAD, log.capacity().bytes);
    if size > max {
        return Err(CommandError::TooLarge { size, max });
    }
    // Approving the same version again would end its supersession.
    let is_repeat = record.lifecycle.was_approved()
        && record.adopted().is_some_and(|previous| is_same(&content(previous.content()), &adopted));
    let supersedes = predecessor(tx, &uid, &object(&adopted))?.into_iter().collect();
    let before = effective::scheduled(log, calendars, &uid);

    let (entry, mut warnings) = match interpretation {
        Interpretation::Edit(edit) => {
            let (entry, effect) = carry::commit(tx, *edit)?;
            (entry, effect.warnings)
        }
        _ => (history::last_entry(log, calendars, &uid), Vec::new()),
    };
    if let Some(prediction) = prediction {
        let certain = match prediction {
            Interpretation::Edit(edit) => edit.effect().warnings.clone(),
            _ => Vec::new(),
        };
        warnings.retain(|warning| !certain.contains(warning) && !is_same(&adopted, &edited));
        let possible = warnings
            .iter()
            .map(|warning| format!("if the pending changes are approved, {warning}"));
        warnings = certain.into_iter().chain(possible).collect();
    }
    if !is_same(&adopted, &edited) {
        warnings.push(
            "this publication is adopted; other changes to the policy still await approval".into(),
        );
    }
    if !is_repeat {
        // A new policy takes the privacy of its calendar.
        check_public(tx.calendars(), &uid)?;
        let named = change().named(&publication.condition, tx.calendars().today());
        tx.note_adoption(&uid, &named);
        sign(tx, &uid, object(&adopted), supersedes, before)?;
    }
    Ok(Written { warnings, ..Written::new(&uid, entry, tx.event(&uid)?.etag, working.is_none()) })
}

/// Whether the adopted version already has a change.
pub(crate) fn is_adopted(tx: &Transaction<'_>, uid: &str, change: Change<'_>) -> bool {
    let record = tx.policy(uid);
    record.protected().is_some_and(|adopted| {
        let after = tx.predict(uid, change, adopted).and_then(|edit| result(uid, &edit));
        after.is_ok_and(|after| is_same(&content(adopted), &after))
    })
}

/// The content that a change leaves.
fn result(uid: &str, interpretation: &Interpretation) -> Result<Vec<u8>, CommandError> {
    match interpretation {
        Interpretation::Edit(edit) => Ok(content(edit.effect().after.object())),
        Interpretation::Unchanged(Some(copy)) => Ok(content(copy.event.object())),
        Interpretation::Unchanged(None) | Interpretation::Outdated(_) => {
            Err(CommandError::UnknownEvent(uid.to_owned()))
        }
    }
}

fn is_same(one: &[u8], other: &[u8]) -> bool {
    is_same_substance(one, other, Ignoring::ResponsesAndForm)
}
