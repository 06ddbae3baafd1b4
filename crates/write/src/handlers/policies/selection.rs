//! The pending changes that a decision names.
//!
//! An approver can approve or reject only some of a policy's pending changes. Each [`Change`] has a `name` that users type, and
//! a `key` for the part of the policy that it changes.

use std::collections::BTreeSet;

use fasti_base::error::{CommandError, invalid};
use fasti_policy::selection::covers;
use fasti_state::rules::record::PolicyRecord;
use fasti_state::rules::record::pending::Change;

/// The limit on the names in an error message.
const LISTED_MAX: usize = 20;

/// The changes that the names cover. Each name must cover one.
pub(super) fn resolve<'r>(
    record: &'r PolicyRecord<'_>,
    names: &[String],
) -> Result<Vec<&'r Change>, CommandError> {
    if !is_separable(record) {
        return Err(CommandError::NotAllowed(format!(
            "policy {:?} has no adopted version, or a disputed one; decide on it as a whole",
            record.view().policy
        )));
    }

    let all = &record.pending().changes;
    let is_unknown = |name: &&String| !all.iter().any(|change| covers(name, &change.name));
    let problem = match names.iter().find(is_unknown) {
        Some(name) => format!("no change to {name:?} is pending"),
        None if names.is_empty() => "expected at least one name".to_owned(),
        None => {
            let is_named = |change: &&Change| names.iter().any(|name| covers(name, &change.name));
            return Ok(all.iter().filter(is_named).collect());
        }
    };
    let pending = Vec::from_iter(all.iter().take(LISTED_MAX).map(|change| &change.name));
    Err(invalid("only", format!("{problem}; the pending changes include {pending:?}")))
}

/// Whether a policy's pending changes can be decided one by one.
pub(crate) fn is_separable(record: &PolicyRecord<'_>) -> bool {
    record.stage().is_adopted() && !record.view().disputed
}

/// Refuses to approve an amendment without an earlier pending change that it can repeat. Rejecting that change afterward
/// would not take it out of force.
pub(super) fn check_order(
    record: &PolicyRecord<'_>,
    selected: &[&Change],
) -> Result<(), CommandError> {
    let named = keys(selected);
    for earlier in record.pending().changes.iter().filter(|change| !named.contains(&change.key)) {
        if let Some(later) = selected.iter().find(|change| change.after.contains(&earlier.name)) {
            return Err(CommandError::NotAllowed(format!(
                "{:?} builds on the pending change to {:?}; approve or reject that change first, or approve both together",
                later.label, earlier.label
            )));
        }
    }
    Ok(())
}

pub(super) fn keys(changes: &[&Change]) -> BTreeSet<String> {
    changes.iter().map(|change| change.key.clone()).collect()
}
