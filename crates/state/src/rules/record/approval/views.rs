//! Lists a policy's approvals, proposals and rejections for the API and reports, each with its content and signatures.

use std::collections::{BTreeMap, BTreeSet};

use fasti_model::decisions::{Policy, Quoted, StatementKind};
use fasti_model::{ApprovalView, RejectionView};
use fasti_replication::bodies::approval::{object, version};
use fasti_replication::log::graph::Index;
use fasti_replication::replica::Replica;

use crate::rules::history::signature;

/// The versions with a current approval, sorted by digest. There are several only after concurrent approvals.
pub(super) fn approved_versions(log: &Replica, policy: &Policy) -> Vec<ApprovalView> {
    let mut versions = by_content(log, policy, &policy.decisions, |kind| match kind {
        StatementKind::Approved(content) => Some(content),
        _ => None,
    });
    versions.sort_by(|a, b| a.version.cmp(&b.version));
    versions
}

/// The versions that these proposals put forward.
pub(super) fn proposed_versions(
    log: &Replica,
    policy: &Policy,
    proposals: &BTreeSet<Index>,
) -> Vec<ApprovalView> {
    by_content(log, policy, proposals, |kind| match kind {
        StatementKind::Proposed(content) => Some(content),
        _ => None,
    })
}

/// The rejections that no later decision or rejection has replaced, oldest first.
pub(super) fn rejections(log: &Replica, policy: &Policy) -> Vec<RejectionView> {
    let mut rejections = Vec::new();
    for at in &policy.rejections {
        let StatementKind::Rejected { content, reason } = &policy.accepted[at].kind else {
            continue;
        };
        rejections.push(RejectionView {
            version: content.version(),
            content: content.object(log.graph()),
            reason: reason.clone(),
            by: signature(log, *at),
        });
    }

    rejections.sort_by_key(|rejection| (rejection.by.time, rejection.by.entry));
    rejections
}

/// Groups statements by the content that they sign. Those for which `content_of` returns `None` are left out.
fn by_content<'a>(
    log: &Replica,
    policy: &'a Policy,
    entries: &BTreeSet<Index>,
    content_of: impl Fn(&'a StatementKind) -> Option<&'a Quoted>,
) -> Vec<ApprovalView> {
    let mut groups: BTreeMap<Vec<u8>, Vec<Index>> = BTreeMap::new();
    for at in entries {
        let Some(statement) = policy.accepted.get(at) else { continue };
        let Some(content) = content_of(&statement.kind) else { continue };
        groups.entry(content.bytes(log.graph()).into_owned()).or_default().push(*at);
    }

    let mut views = Vec::with_capacity(groups.len());
    for (content, group) in groups {
        let mut by = Vec::from_iter(group.into_iter().map(|at| signature(log, at)));
        by.sort_by_key(|signer| (signer.time, signer.entry));
        views.push(ApprovalView { version: version(&content), content: object(&content), by });
    }
    views
}
