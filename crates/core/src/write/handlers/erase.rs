//! The command that erases events, or only their history.

use std::collections::BTreeSet;

use crate::base::error::CommandError;
use crate::base::ids::EntryHash;
use crate::events::event::{Flat, Leaf};
use crate::policy::marks;
use crate::replication::log::entry::About;
use crate::replication::statement::Erase;
use crate::state::rules::permissions;
use crate::write::transaction::Transaction;

/// With `keep`, the events' current shared fields are written again. Returns the erasure's entry.
pub(crate) fn erase(
    tx: &mut Transaction<'_>,
    uids: &BTreeSet<String>,
    keep: bool,
) -> Result<EntryHash, CommandError> {
    permissions::check_erasure(tx.log(), tx.calendars(), uids)?;
    let shared = |uid: &String| kept(tx, uid, tx.calendars().shared_fields(tx.log().graph(), uid));
    let kept: Vec<_> = uids.iter().filter(|_| keep).map(|uid| (uid, shared(uid))).collect();
    let entry = append_erasure(tx, uids)?;
    let scope = if keep { "the history of events" } else { "events" };
    tx.audit(&format!("erased {scope} in entry {entry:?}"), uids);
    for (uid, fields) in kept {
        tx.rewrite(uid, fields)?;
    }
    Ok(entry)
}

/// The fields to write again after an erasure. Removed amendments are history, and only a draft remains a draft.
pub(super) fn kept(tx: &Transaction<'_>, uid: &str, stored: Flat) -> Flat {
    let mut fields = marks::visible(stored);
    if tx.calendars().projection().is_draft(uid) {
        fields.insert(marks::REVIEW_PATH.into(), Leaf::Text(marks::DRAFT.into()));
    }
    fields
}

pub(super) fn append_erasure(
    tx: &mut Transaction<'_>,
    uids: &BTreeSet<String>,
) -> Result<EntryHash, CommandError> {
    tx.append(Erase { events: subjects(tx, uids) })
}

/// The events as entries name them, sorted.
pub(super) fn subjects(tx: &Transaction<'_>, uids: &BTreeSet<String>) -> Vec<About> {
    let mut subjects: Vec<About> =
        uids.iter().map(|uid| tx.calendars().documents().about(uid)).collect();
    subjects.sort();
    subjects
}
