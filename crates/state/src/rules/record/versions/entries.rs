//! The log entries by which a subscribed system confirms the version of a policy that it has received.
//!
//! A system gets either the adopted version or the working copy.

use fasti_model::ApprovalView;
use fasti_replication::log::graph::{Graph, Index};

use super::sources::heads;
use crate::rules::adoption::last_approval;
use crate::rules::record::PolicyRecord;

/// The entries that a system's confirmation names. Both lists are empty for a policy that was simply published.
#[derive(Default)]
pub struct VersionEntries {
    /// For the adopted version: its approvals, or else its last edits.
    pub adopted: Vec<Index>,
    /// For the working copy: the entries of an adopted version with the same content. Empty if a change is pending.
    pub working: Vec<Index>,
}

impl VersionEntries {
    pub(crate) fn of(record: &PolicyRecord<'_>) -> Self {
        let log = record.scope.state.log;
        let Some(view) = record.reviewed() else { return Self::default() };

        // A published or superseded policy has no current approval.
        if view.approved.is_empty() && record.version_to_restore().is_some() {
            let adopted = match last_approval(log, &record.statements) {
                Some((approval, _)) => vec![approval],
                None => heads(log.graph(), &record.published_edits()),
            };
            let working = if view.changed { Vec::new() } else { adopted.clone() };
            return Self { adopted, working };
        }

        // If approvers signed different versions concurrently, the first applies, but any may have the working copy's content.
        let of_working_copy =
            view.approved.iter().find(|approval| approval.version == view.version);
        Self {
            adopted: approval_entries(log.graph(), view.approved.first()),
            working: approval_entries(log.graph(), of_working_copy),
        }
    }
}

/// The entries of all approvers who signed one version.
fn approval_entries(graph: &Graph, approval: Option<&ApprovalView>) -> Vec<Index> {
    let signatures = approval.into_iter().flat_map(|approval| &approval.by);
    signatures.filter_map(|by| graph.index(&by.entry)).collect()
}
