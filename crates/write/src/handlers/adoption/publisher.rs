//! Publications by a publisher token, which edit a policy and approve that edit in one transaction.
//!
//! If other authors' changes are pending, a publication must not approve them along with its own. It is then applied twice: to the
//! working copy as an edit, and to the adopted version as a *prediction*, whose result is approved.
//!
//! For example, the adopted limit is 50, and Ana's change to 60 awaits approval. A publisher renames the policy. The working copy gets
//! the new title with 60, and the approval signs the new title with 50.

use fasti_base::error::{CommandError, Who, Written, only};
use fasti_base::person::Person;
use fasti_base::warning::Warning;
use fasti_model::report_rules::Ignoring;
use fasti_policy::PolicyEvent;
use fasti_policy::fields::REVIEW;
use fasti_replication::bodies::approval::{content, object};
use fasti_replication::replica::Replica;
use fasti_replication::statement::Role;
use fasti_state::approvals::is_same_substance;
use fasti_state::rules::permissions::{check_admin, check_public};
use fasti_state::rules::{effective, history};

use super::carry;
use super::submission::{ENTRY_OVERHEAD, predecessor, sign};
use crate::handlers::namesakes;
use crate::interpret::{Change, Interpretation};
use crate::transaction::Transaction;

const ACTION: &str = "adopt policies with a publisher token";
const BLOCKED: &str = "the cause is a pending change, so reject that or publish its fields too";

/// Whether a publication is to be adopted. A publisher neither overrules a withdrawal nor releases another author's draft.
pub(crate) fn adopts(tx: &Transaction<'_>, publication: &PolicyEvent) -> bool {
    let name = tx.actor().name();
    let is_publisher = name.and_then(Person::publisher_name).is_some();
    let asks_for_review =
        publication.terms.get(REVIEW.member).is_some_and(|review| !review.is_null());
    if !is_publisher || asks_for_review {
        return false;
    }

    let record = tx.policy(&publication.uid());
    if record.lifecycle.is_refused() {
        return false;
    }

    // A policy that was never adopted must be entirely this publisher's work.
    let log = tx.log();
    let is_own = |at| log.origin_of(at) == log.origin() && log.person_of(at).as_deref() == name;
    record.lifecycle.was_adopted() || record.scope.edits(&record.uid).into_iter().all(is_own)
}

/// Applies a change to the working copy, and approves the result of applying it to the adopted content.
/// `change` builds that change, once for each use.
pub(crate) fn adopt<'a>(
    tx: &mut Transaction<'_>,
    publication: &PolicyEvent,
    change: impl Fn() -> Change<'a>,
) -> Result<Written, CommandError> {
    let state = tx.state();
    let uid = publication.uid();
    check_may_adopt(state.log)?;

    // `without_pending` is the adopted content, if the working copy differs from it.
    let record = tx.policy(&uid);
    let working = tx.event(&uid).ok().map(|copy| content(copy.event.object()));
    let without_pending = record.lifecycle.separate_content().filter(|previous| {
        working.as_ref().is_some_and(|working| !is_same(&content(previous), working))
    });

    // Find both results before anything is written.
    let edit = match (change(), without_pending) {
        (Change::Publish(publication), Some(adopted)) => Change::Adopt { publication, adopted },
        (change, _) => change,
    };
    let prediction = without_pending.map(|previous| tx.predict(&uid, change(), previous));
    let interpretation = match (tx.interpret(&uid, edit, &publication.condition), &prediction) {
        // The change is valid for the adopted content, so only a pending change can be in its way.
        (Err(CommandError::Invalid { path, problem }), Some(Ok(_))) => {
            return Err(CommandError::Invalid { path, problem: format!("{problem}; {BLOCKED}") });
        }
        (interpretation, _) => interpretation?,
    };
    check_public(state, &uid)?;
    let edited = content_after(&uid, &interpretation)?;
    let prediction = prediction.transpose()?;
    let adopted = content_after(&uid, prediction.as_ref().unwrap_or(&interpretation))?;

    // The edit cannot be taken back, so the approval must be known to fit first.
    check_approval_fits(state.log, &uid, &adopted)?;

    // Approving the same version again would end its supersession.
    let is_repeat = record.lifecycle.was_approved()
        && record.adopted().is_some_and(|previous| is_same(&content(previous.content()), &adopted));
    let approved = object(&adopted);
    let predecessor = predecessor(tx, &uid, &approved)?;
    let before = effective::scheduled(state, &uid);
    tx.screen_approval(&uid, &approved, predecessor.is_some())?;

    // Write the edit, and then the approval.
    let (entry, edit_warnings) = match interpretation {
        Interpretation::Edit(edit) => {
            namesakes::check_policy(tx, &uid, edit.effect())?;
            let (entry, effect) = carry::commit(tx, *edit)?;
            (entry, effect.warnings)
        }
        _ => (history::last_entry(tx.state(), &uid), Vec::new()),
    };
    let leaves_pending = !is_same(&adopted, &edited);
    let warnings = warnings(edit_warnings, prediction, leaves_pending);

    if !is_repeat {
        // A new policy takes the privacy of its calendar.
        check_public(tx.state(), &uid)?;
        let named = change().named(&publication.condition, tx.calendars().today());
        tx.note_adoption(&uid, &named);
        sign(tx, &uid, approved, predecessor.into_iter().collect(), before)?;
    }

    let is_created = working.is_none();
    Ok(Written {
        warnings,
        leaves_pending,
        ..Written::new(&uid, entry, tx.event(&uid)?.etag, is_created)
    })
}

fn check_may_adopt(log: &Replica) -> Result<(), CommandError> {
    check_admin(log, ACTION)?;
    if !log.has_role(Role::Approver) {
        return Err(only(Who::ApprovingOffices, ACTION));
    }
    Ok(())
}

fn check_approval_fits(log: &Replica, uid: &str, content: &[u8]) -> Result<(), CommandError> {
    let size = content.len() + uid.len() + ENTRY_OVERHEAD;
    let max = log.capacity().bytes;
    if size > max {
        return Err(CommandError::TooLarge { size, max });
    }
    Ok(())
}

/// The prediction's warnings are certain. Those of the working copy alone apply only if its pending changes are approved.
fn warnings(
    of_edit: Vec<Warning>,
    prediction: Option<Interpretation>,
    leaves_pending: bool,
) -> Vec<Warning> {
    let (mut warnings, mut possible) = match prediction {
        None => (of_edit, Vec::new()),
        Some(Interpretation::Edit(edit)) => (edit.effect().warnings.clone(), of_edit),
        Some(_) => (Vec::new(), of_edit),
    };

    if leaves_pending {
        possible.retain(|warning| !warnings.contains(warning));
        warnings.extend(
            possible
                .iter()
                .map(|warning| warning.prefixed("if the pending changes are approved, ")),
        );
    }
    warnings
}

/// Whether the adopted version already has a change.
pub(crate) fn is_adopted(tx: &Transaction<'_>, uid: &str, change: Change<'_>) -> bool {
    let record = tx.policy(uid);
    record.version_to_restore().is_some_and(|adopted| {
        let after = tx.predict(uid, change, adopted).and_then(|edit| content_after(uid, &edit));
        after.is_ok_and(|after| is_same(&content(adopted), &after))
    })
}

/// The policy's content after a change, in the encoding that an approval signs.
fn content_after(uid: &str, interpretation: &Interpretation) -> Result<Vec<u8>, CommandError> {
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
