//! Decides whether two states of a policy are the same version.
//!
//! Each state is a candidate for a version: an approval or some edits, with the resulting content. Consecutive candidates with
//! equal content are one version, whatever their publication types, unless the policy was revoked or superseded in between.

use std::cell::OnceCell;

use fasti_model::decisions::StatementKind;
use fasti_policy::comparable;
use fasti_replication::bodies::approval;
use fasti_replication::log::graph::Index;

use super::sources::VersionSource;
use crate::rules::adoption::{Scope, matching};
use crate::rules::record::PolicyRecord;

/// One state of a policy.
pub(super) struct Candidate {
    /// The approval, or the last edits.
    pub(super) source: VersionSource,
    pub(super) content: Content,
    pub(super) is_approval: bool,
}

/// A version's content as canonical JSON. Two are equal if they are the same version.
pub(super) struct Content {
    pub(super) stored: Vec<u8>,
    /// `stored` without the differences that make no new version. Computed only if the stored bytes differ.
    comparable: OnceCell<Vec<u8>>,
}

impl Content {
    pub(super) fn new(stored: Vec<u8>, scope: Scope<'_>) -> Self {
        // Release 0.2 compared the stored bytes, and its report bundles must still verify.
        let comparable =
            if scope.rules.has_timelines { OnceCell::new() } else { stored.clone().into() };
        Self { stored, comparable }
    }

    fn comparable(&self) -> &[u8] {
        self.comparable
            .get_or_init(|| approval::content(&comparable(&approval::object(&self.stored))))
    }
}

impl PartialEq for Content {
    fn eq(&self, other: &Self) -> bool {
        self.stored == other.stored || self.comparable() == other.comparable()
    }
}

/// The content that an entry approves. `None` unless it is an approval.
pub(super) fn approved_content(record: &PolicyRecord<'_>, entry: Index) -> Option<Content> {
    let StatementKind::Approved(content) = &record.statements.accepted.get(&entry)?.kind else {
        return None;
    };
    Some(Content::new(content.bytes(record.scope.state.log.graph()).into_owned(), record.scope))
}

/// Whether two consecutive candidates count as one version.
pub(super) fn is_one_version(
    record: &PolicyRecord<'_>,
    earlier: &Candidate,
    later: &Candidate,
) -> bool {
    if earlier.content != later.content {
        return false;
    }

    // In a report bundle of release 0.2, equal content is always one version.
    let can_have_ended = earlier.is_approval && record.scope.rules.has_timelines;
    if !can_have_ended {
        return true;
    }

    // Systems drop a policy that is revoked. If the same text is approved again, they must confirm it again.
    endings_before(record, &earlier.source) == endings_before(record, &later.source)
}

/// The number of revocations and supersessions among a source's ancestors.
fn endings_before(record: &PolicyRecord<'_>, source: &VersionSource) -> usize {
    let endings = matching(&record.statements, |kind| {
        matches!(kind, StatementKind::Revoked | StatementKind::Superseded(_))
    });
    endings.filter(|at| record.scope.state.log.graph().is_ancestor(*at, source)).count()
}
