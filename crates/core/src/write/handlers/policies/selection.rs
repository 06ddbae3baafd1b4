//! The pending changes that a decision names.
//!
//! An approver can approve or reject only some of a policy's pending changes. Each [`Change`] has a `name` that users type, and
//! a `key` for the part of the policy that it changes.

use std::collections::BTreeSet;

use fasti_base::error::{CommandError, invalid};
use fasti_policy::selection::covers;
use fasti_replication::gossip::Gossip;
use fasti_replication::notice::{SignedNotice, Topic};
use fasti_replication::replica::Replica;
use fasti_replication::statement::Role;

use crate::state::rules::record::PolicyRecord;
use crate::state::rules::record::pending::Change;

/// The limit on the names in an error message.
const LISTED_MAX: usize = 20;

#[derive(Clone, Copy)]
pub(crate) struct Selection<'a> {
    pub(crate) names: &'a [String],
    pub(crate) gossip: &'a Gossip,
}

impl Selection<'_> {
    /// The changes that the names cover. Each name must cover one.
    pub(super) fn resolve<'r>(
        self,
        record: &'r PolicyRecord<'_>,
    ) -> Result<Vec<&'r Change>, CommandError> {
        check_separable(record, self.gossip)?;

        let all = &record.pending().changes;
        let is_unknown = |name: &&String| !all.iter().any(|change| covers(name, &change.name));
        let problem = match self.names.iter().find(is_unknown) {
            Some(name) => format!("no change to {name:?} is pending"),
            None if self.names.is_empty() => "expected at least one name".to_owned(),
            None => {
                let is_named =
                    |change: &&Change| self.names.iter().any(|name| covers(name, &change.name));
                return Ok(all.iter().filter(is_named).collect());
            }
        };
        let names = Vec::from_iter(all.iter().take(LISTED_MAX).map(|change| &change.name));
        Err(invalid("only", format!("{problem}; the pending changes include {names:?}")))
    }
}

/// Refuses a policy whose pending changes can only be decided together.
pub(crate) fn check_separable(
    record: &PolicyRecord<'_>,
    gossip: &Gossip,
) -> Result<(), CommandError> {
    check_support(record.scope.log, gossip)?;
    if !record.stage().is_adopted() || record.view().disputed {
        return Err(CommandError::NotAllowed(format!(
            "policy {:?} has no adopted version, or a disputed one; decide on it as a whole",
            record.view().policy
        )));
    }
    Ok(())
}

/// Older nodes count every edit before a decision as reviewed, so an author could approve the rest there.
fn check_support(log: &Replica, gossip: &Gossip) -> Result<(), CommandError> {
    let is_supported = |office| {
        let notice = gossip.latest.about(office, Topic::Presence);
        notice.and_then(SignedNotice::presence).is_some_and(|found| found.supports_selections())
    };
    let members = log.roster().members().iter();
    let outdated = members.filter(|(office, member)| {
        member.roles.contains(&Role::Approver) && !log.is_own_key(office) && !is_supported(office)
    });
    let names = BTreeSet::from_iter(outdated.map(|(_, member)| member.name.as_str()));
    if names.is_empty() {
        return Ok(());
    }
    Err(CommandError::NotAllowed(format!(
        "changes can be decided separately only after these approver offices have upgraded: {}",
        Vec::from_iter(names).join(", ")
    )))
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
