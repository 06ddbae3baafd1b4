//! The adopted version of a policy, for the outputs that must not show a pending change.

use fasti_base::error::Object;
use fasti_events::place::REMOVED;
use fasti_events::status::Status;
use fasti_replication::log::graph::Index;

use super::PolicyRecord;
use super::versions::{PolicyVersion, VersionSource, last_published};
use crate::rules::adoption::last_approval;

/// The last approved or published version, even if it is superseded or revoked. It gives no access to the working copy.
#[derive(Clone, Copy)]
pub struct Adopted<'r, 'a> {
    pub(super) record: &'r PolicyRecord<'a>,
}

impl<'r, 'a> Adopted<'r, 'a> {
    /// The policy without its pending changes.
    pub fn content(self) -> &'r Object {
        match self.record.lifecycle.separate_content() {
            Some(content) => content,
            // Every edit was published, so the stored merge of all edits is the adopted version.
            None => self.record.working().event.object(),
        }
    }

    /// The event for calendars and effective deliveries. A revocation cancels it.
    pub(crate) fn event(self) -> Object {
        let working = self.record.working();
        let mut event = working.with_content(self.content());

        if self.record.lifecycle.shows_revocation() {
            Status::cancel(&mut event);
            // Deleting a canceled event from its calendar changes no term, so it needs no approval.
            if let Some(removed) = working.event.object().get(REMOVED) {
                event.insert(REMOVED.to_owned(), removed.clone());
            }
        }
        event
    }

    /// Its approval, or `None` if it was only published. Of concurrent approvals, this is the one that applies.
    pub fn approval(self) -> Option<Index> {
        last_approval(self.record.scope.state.log, &self.record.statements).map(|(at, _)| at)
    }

    /// Its approval, or else its last edits. This is one of its [version's](Self::version) sources, found without any merge.
    pub fn newest_source(self) -> VersionSource {
        self.approval().map_or_else(|| last_published(self.record), |approval| vec![approval])
    }

    /// Its item in the policy's list of versions.
    pub fn version(self) -> Option<&'r PolicyVersion> {
        let versions = self.record.versions();
        versions.listed.get(versions.latest?)
    }

    /// A test for whether an edit precedes this version's approval or, without one, took effect at once.
    pub fn has_edit(self) -> impl Fn(Index) -> bool {
        let record = self.record;
        let approval = self.approval();
        move |edit| match approval {
            Some(approval) => record.scope.precedes(edit, approval),
            None => (record.scope.includes)(edit) && !record.lifecycle.holds_back(edit),
        }
    }
}
