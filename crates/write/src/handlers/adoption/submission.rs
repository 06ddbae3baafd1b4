//! Writes the proposals and approvals that several commands need.
//!
//! A proposal asks approvers to decide on a policy's working copy. An approval signs one version, and can supersede a predecessor.

use std::collections::BTreeSet;

use fasti_base::error::{CommandError, Object};
use fasti_events::parsed::Event;
use fasti_policy::fields::REPLACES;
use fasti_replication::bodies::approval::{Approval, Approve, Propose, content};
use fasti_state::rules::permissions::check_public;
use fasti_state::rules::policies;

use crate::handlers::rooms::claims;
use crate::transaction::Transaction;

/// An upper bound on the bytes that an entry's body needs for its user, salt and lengths.
pub(crate) const ENTRY_OVERHEAD: usize = 512;

/// Proposes the working copy if it awaits approval, unless it is already proposed. A draft is proposed only `even_as_draft`.
pub(crate) fn submit(
    tx: &mut Transaction<'_>,
    uid: &str,
    even_as_draft: bool,
) -> Result<(), CommandError> {
    let Some(record) = tx.policy(uid).existing() else { return Ok(()) };
    let policy = record.view();
    let awaits = if record.lifecycle.is_hidden() {
        even_as_draft
    } else {
        !record.stage().is_adopted() || policy.changed
    };
    if awaits && !record.is_working_copy_proposed() {
        check_public(tx.state(), uid)?;
        let content = content(tx.event(uid)?.event.object());
        tx.append(Approval::Propose(Propose { uid: uid.to_owned(), content }))?;
    }
    Ok(())
}

/// Puts an edit before the approvers if the network requires approval.
pub(crate) fn submit_if_required(tx: &mut Transaction<'_>, uid: &str) {
    if tx.calendars().settings().requires_approval(tx.log().graph(), &|_| true)
        && policies::id_of(tx.state(), uid).is_some()
        && let Err(error) = submit(tx, uid, false)
    {
        tx.alarm(format!(
            "the change to {uid:?} awaits approval, but could not be proposed: {error}"
        ));
    }
}

/// The UID of the policy that approving this content supersedes. `None` if an earlier approval already named it, so that
/// the supersession stays as it is.
pub(crate) fn predecessor(
    tx: &Transaction<'_>,
    uid: &str,
    content: &Object,
) -> Result<Option<String>, CommandError> {
    let Some(named) = REPLACES.value(content) else { return Ok(None) };
    let record = tx.policy(uid);
    let approved = record.lifecycle.separate_content();
    let is_repeat = record.lifecycle.was_approved()
        && approved.and_then(|approved| REPLACES.value(approved)) == Some(named);
    if is_repeat {
        return Ok(None);
    }

    let Some(id) = named.as_str() else { return Ok(None) };
    let predecessor = policies::find(tx.state(), id)?.uid;
    Ok(if predecessor == uid { None } else { Some(predecessor) })
}

/// Writes an approval, which need not be of the working copy. `before` is the version that the bookings follow so far.
pub(crate) fn sign(
    tx: &mut Transaction<'_>,
    uid: &str,
    approved: Object,
    supersedes: BTreeSet<String>,
    before: Option<Event>,
) -> Result<(), CommandError> {
    let content = content(&approved);
    let supersedes = supersedes.into_iter().collect();
    tx.append(Approval::Approve(Approve { uid: uid.to_owned(), content, supersedes }))?;
    claims::follow_change(tx, uid, before.as_ref(), &Event::new(approved))
}
