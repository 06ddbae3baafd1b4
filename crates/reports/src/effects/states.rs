//! Reads a policy's earlier states, as the author of an entry knew them just before or after writing it.
//!
//! A state's [`Scope`] is here an entry's ancestors. The working copy is the merge of the edits among them, and a [`Snapshot`] adds
//! which of its terms were adopted.

use fasti_base::error::Object;
use fasti_base::ids::EntryHash;
use fasti_events::event;
use fasti_policy::effects::{Detail, Effects, Named};
use fasti_replication::log::graph::Index;
use fasti_state::calendars::working_copy::WorkingCopy;
use fasti_state::rules::adoption::Scope;
use fasti_state::rules::history;
use fasti_state::rules::record::PolicyRecord;
use fasti_state::snapshot::Snapshot;
use jiff::civil::Date;

/// The state in a scope, if the working copy had this content.
pub(super) fn snapshot(
    scope: Scope<'_>,
    uid: &str,
    content: Object,
    day: Date,
) -> Option<Snapshot> {
    let copy = WorkingCopy::without_etag(uid, content);
    Snapshot::of(&PolicyRecord::at(scope, uid, day).with_working(copy))
}

/// A state relative to some entries: their ancestors alone, or with them.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Moment {
    Before,
    After,
}

/// Reads a policy's earlier states.
pub(super) struct Past<'a> {
    scope: Scope<'a>,
    uid: &'a str,
    /// The edits that the last merge left out. `None` before the first merge.
    left_out: Option<Vec<Index>>,
    /// The last merge's result. One entry's result is usually the next one's starting point.
    merged: Option<Object>,
}

impl<'a> Past<'a> {
    pub(super) fn new(scope: Scope<'a>, uid: &'a str) -> Self {
        Self { scope, uid, left_out: None, merged: None }
    }

    /// Compares the policy before and after an entry, on that entry's day. Empty for a draft, unless the viewer `sees_drafts`.
    pub(super) fn effects_of(
        &mut self,
        entry: Index,
        sees_drafts: bool,
        detail: Detail,
    ) -> Effects {
        let day = self.scope.day_of(entry);
        let before = self.snapshot(entry, Moment::Before, day);
        let after = self.snapshot(entry, Moment::After, day);
        if !sees_drafts && after.as_ref().is_some_and(|after| after.is_draft) {
            return Effects::default();
        }
        Snapshot::compare(detail, [before.as_ref(), after.as_ref()], &Named::ALL, day, || None).0
    }

    /// The entry with this hash, if it is in the policy's history.
    pub(super) fn find(&self, hash: &EntryHash) -> Option<Index> {
        let entries = history::entries(self.scope.state.calendars, self.uid);
        self.scope.state.log.graph().index(hash).filter(|at| entries.contains(at))
    }

    /// The working copy after an entry in the policy's history.
    pub(super) fn content_after(&mut self, hash: &EntryHash, sees_drafts: bool) -> Option<Object> {
        let entry = self.find(hash)?;
        let snapshot = self.snapshot(entry, Moment::After, self.scope.day_of(entry))?;
        (sees_drafts || !snapshot.is_draft).then(|| snapshot.into_version().content)
    }

    fn snapshot(&mut self, entry: Index, moment: Moment, day: Date) -> Option<Snapshot> {
        let content = self.working_copy(&[entry], moment)?;
        self.at(&[entry], moment, |scope| snapshot(scope, self.uid, content, day))
    }

    /// The merge of the policy's edits at a moment. It merges again only if those edits differ from the last call's.
    pub(super) fn working_copy(&mut self, entries: &[Index], moment: Moment) -> Option<Object> {
        let all = Scope::now(self.scope.state);
        let left_out =
            self.at(entries, moment, |scope| all.late_edits(self.uid, |at| !(scope.includes)(at)));

        if self.left_out.as_ref() != Some(&left_out) {
            let fields = self.at(entries, moment, |scope| {
                history::fields_at(scope.state, self.uid, scope.includes)
            });
            self.left_out = Some(left_out);
            self.merged = fields.map(|fields| event::unflatten(&fields));
        }
        self.merged.clone()
    }

    /// Reads the state that the authors of some entries knew before or after they wrote them.
    pub(super) fn at<T>(
        &self,
        entries: &[Index],
        moment: Moment,
        read: impl FnOnce(Scope<'_>) -> T,
    ) -> T {
        let graph = self.scope.state.log.graph();
        let known = graph.clock(entries.iter().copied());
        let is_yet_to_come = |at| moment == Moment::Before && entries.contains(&at);
        let includes = |at| graph.is_in(at, &known) && !is_yet_to_come(at);
        read(Scope { includes: &includes, ..self.scope })
    }
}
