//! The version that a policy's `written` and `holders` describe.
//!
//! In a report, `written` lists the edits that wrote this version's fields, and `holders` lists the offices that have received it.
//! A [`VersionSource`] is a set of log entries that together give a version's content.

use fasti_base::error::Object;
use fasti_model::WrittenView;
use fasti_replication::log::graph::Index;
use fasti_state::rules::history;
use fasti_state::rules::record::PolicyRecord;
use fasti_state::rules::record::adopted::Adopted;
use fasti_state::rules::record::versions::VersionSource;

use crate::authors;

pub(crate) struct ReportedVersion<'r> {
    pub(crate) content: &'r Object,
    /// An office that has any of these is a holder.
    pub(crate) sources: Vec<VersionSource>,
    /// Selects the edits that the version has.
    has_edit: Box<dyn Fn(Index) -> bool + 'r>,
    is_approved: bool,
}

impl<'r> ReportedVersion<'r> {
    /// The adopted version, or else the first proposal. The holders of a revoked one are those of its revocation.
    pub(crate) fn of(record: &'r PolicyRecord<'_>) -> Self {
        let mut subject =
            record.adopted().map_or_else(|| Self::approved_or_latest(record), Self::adopted);
        let revocations = record.revocations();
        if !revocations.is_empty() {
            subject.sources = revocations.into_iter().map(|at| vec![at]).collect();
        }
        subject
    }

    /// The first approval in effect, or else the working copy. Bundles of release 0.5 and earlier use this for every policy.
    pub(crate) fn approved_or_latest(record: &'r PolicyRecord<'_>) -> Self {
        let scope = record.scope;
        let graph = scope.state.log.graph();
        let view = record.view();

        let approved = view.approved.first();
        let approval = approved.and_then(|version| graph.index(&version.by.first()?.entry));
        let last_edit = || {
            let edits = history::edits(scope.state, &record.uid).into_iter();
            edits
                .filter(|at| (scope.includes)(*at))
                .max_by_key(|at| (graph.node(*at).time, graph.node(*at).hash))
        };
        Self {
            content: approved.map_or(&view.content, |version| &version.content),
            sources: Vec::from_iter(approval.or_else(last_edit).map(|at| vec![at])),
            has_edit: Box::new(move |edit| match approval {
                Some(approval) => scope.precedes(edit, approval),
                None => (scope.includes)(edit),
            }),
            is_approved: approved.is_some(),
        }
    }

    pub(crate) fn written(&self, record: &PolicyRecord<'_>) -> Vec<WrittenView> {
        authors::written(record, &*self.has_edit, self.content, self.is_approved)
    }

    fn adopted(adopted: Adopted<'r, '_>) -> Self {
        Self {
            content: adopted.content(),
            sources: adopted.version().map(|version| version.sources.clone()).unwrap_or_default(),
            has_edit: Box::new(adopted.has_edit()),
            is_approved: adopted.approval().is_some(),
        }
    }
}
