//! The command that erases events, or only their history.
//!
//! The log cannot be edited. So an erasure has every office discard the content of the earlier entries of the events that it
//! names. To erase only the history, the current version is read first, and written again afterward (a [`Rewrite`]).

use std::collections::BTreeSet;

use fasti_base::error::CommandError;
use fasti_base::ids::EntryHash;
use fasti_replication::log::entry::About;
use fasti_replication::statement::Erase;
use fasti_state::rules::permissions;

use super::rewrite::Rewrite;
use crate::transaction::Transaction;

/// With `keep`, the events are written again. If one cannot come back as it is, that needs a confirmation.
///
/// Returns the erasure's entry.
pub fn erase(
    tx: &mut Transaction<'_>,
    uids: &BTreeSet<String>,
    keep: bool,
) -> Result<EntryHash, CommandError> {
    permissions::check_erasure(tx.state(), uids)?;
    let mut kept = Vec::new();
    if keep {
        for uid in uids {
            kept.push((uid, Rewrite::before_erasure(tx.state(), tx.actor(), uid)));
        }
    }

    let losses = kept.iter().flat_map(|(_, rewrite)| rewrite.warnings.clone());
    tx.require_confirmation(losses.collect())?;

    let entry = append_erasure(tx, uids)?;
    let scope = if keep { "the history of events" } else { "events" };
    tx.audit(&format!("erased {scope} in entry {entry:?}"), uids);

    for (uid, rewrite) in kept {
        rewrite.write(tx, uid)?;
    }
    Ok(entry)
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
