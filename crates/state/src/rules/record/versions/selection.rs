//! Picks the states of a policy to list as versions, and reads their content.
//!
//! Reading content is costly: it takes a merge of edits, or the parsing of an approval. So only some states are picked, and a
//! [`Listing`] can ask for fewer still.
//!
//! - A state's `VersionSource` is the approval, or the last edits, that produced it. With its content, it is a candidate.
//! - Consecutive candidates can form a group that counts as one version.
//! - An edit that published the same terms again is a repeat, and set only the publication's type.
//! - A sign-off names its version's `VersionSource`.
//!
//! For example, a policy is approved with a limit of 50, then with 60, and then with 60 again. That is three candidates, in two
//! groups. The listing decides which of them are read:
//!
//! | Listing | Candidates | In the example |
//! |---|---|---|
//! | `All` | All | All three |
//! | `Latest` | The newest group | The last two |
//! | `Signable` | The newest group, if no older sign-off can count for it. Otherwise all | The last two |
//! | `Brief` | The newest one, if it is known to differ from the previous one. Otherwise all | All three |

use std::collections::{BTreeSet, VecDeque};

use fasti_events::event;
use fasti_events::policy_terms::Policy;
use fasti_policy::marks;
use fasti_replication::bodies::approval;
use fasti_replication::log::graph::{Graph, Index};

use super::Listing;
use super::candidates::{Candidate, Content, approved_content, is_one_version};
use super::sources::{
    VersionSource, causal_rank, heads, last_edits, last_sources, oldest_first, precedes,
};
use crate::calendars::documents::edit_of;
use crate::rules::adoption::{approvals_in, last_approval};
use crate::rules::history;
use crate::rules::record::PolicyRecord;

/// The number of recent unapproved versions that are listed, and of older ones with a sign-off.
const UNAPPROVED_MAX: usize = 20;

/// Each unapproved version is merged from its edits, so a long history lists fewer versions.
const EDIT_READS_MAX: usize = 4000;

/// The entries that can make a version.
pub(super) struct History<'r, 'a> {
    record: &'r PolicyRecord<'a>,
    /// The published edits, or all edits of a policy that was never adopted. Sorted.
    edits: Vec<Index>,
    /// The last approval, or else the last edits.
    pub(super) newest: VersionSource,
}

/// The states to list.
pub(super) struct Selection {
    /// Oldest first.
    pub(super) candidates: Vec<Candidate>,
    /// The edits that count as versions, listed or not.
    pub(super) version_edits: Vec<Index>,
}

impl<'r, 'a> History<'r, 'a> {
    pub(super) fn of(record: &'r PolicyRecord<'a>) -> Self {
        let scope = record.scope;
        let mut edits = if record.lifecycle.was_adopted() {
            record.published_edits()
        } else {
            scope.edits(&record.uid)
        };
        edits.sort_unstable();

        let newest = match last_approval(scope.state.log, &record.statements) {
            Some((approval, _)) => vec![approval],
            None => heads(scope.state.log.graph(), &edits),
        };
        Self { record, edits, newest }
    }

    pub(super) fn select(&self) -> Selection {
        let mut version_edits = self.edits.clone();
        let mut sources = self.sources(&version_edits);

        let listing = self.listing();
        if listing == Listing::Brief && self.ends_with_new_version(&sources) {
            return Selection { candidates: vec![self.newest_candidate()], version_edits };
        }

        // An HR system that publishes the same terms every night must not push the real versions out of the list.
        let repeats = self.take_repeats(&mut version_edits);
        if !repeats.is_empty() {
            sources = self.sources(&version_edits);
            insert_repeats(
                self.record.scope.state.log.graph(),
                &mut sources,
                &version_edits,
                &repeats,
            );
        }

        let candidates = match listing {
            Listing::Latest => self.latest_run(&sources),
            Listing::Signable => self.isolated_run(&sources).unwrap_or_else(|| self.all(sources)),
            Listing::All | Listing::Brief => self.all(sources),
        };
        Selection { candidates, version_edits }
    }

    /// Every approval, the recent edits, and older edits with a sign-off. Oldest first.
    fn sources(&self, version_edits: &[Index]) -> Vec<VersionSource> {
        let graph = self.record.scope.state.log.graph();
        let approvals = approvals_in(&self.record.statements);

        let mut sources = BTreeSet::from_iter(approvals.map(|at| vec![at]));
        if sources.is_empty() {
            sources.insert(heads(graph, version_edits));
        }

        sources.insert(self.newest.clone());
        sources.extend(last_edits(graph, version_edits, listed_max(version_edits)));
        sources.extend(self.signed_sources());
        oldest_first(graph, sources)
    }

    /// The most recent unapproved sources with a sign-off.
    fn signed_sources(&self) -> Vec<VersionSource> {
        let mut signed_sources = BTreeSet::new();
        for signed in self.record.all_sign_offs() {
            let names_edits = signed.source.iter().all(|at| self.edits.binary_search(at).is_ok());
            if names_edits {
                signed_sources.insert(signed.source.clone());
            }
        }
        last_sources(self.record.scope.state.log.graph(), signed_sources, UNAPPROVED_MAX)
    }

    /// The listing that the reader asked for, unless sign-offs or older data need more versions.
    fn listing(&self) -> Listing {
        let record = self.record;

        // Below feature level 3, a sign-off stores no requests, so they are inferred from the versions in between.
        let has_old_sign_off =
            record.all_sign_offs().iter().any(|signed| signed.requests.is_none());
        let is_old_bundle = !record.scope.rules.has_timelines;
        if has_old_sign_off || is_old_bundle {
            return Listing::All;
        }

        match record.listing {
            Listing::Brief if self.may_inherit_sign_off() => Listing::Signable,
            listing => listing,
        }
    }

    /// Whether a sign-off that names another source can count for the newest one. Only an approval takes over such sign-offs.
    fn may_inherit_sign_off(&self) -> bool {
        let is_approved = approvals_in(&self.record.statements).next().is_some();
        is_approved && self.record.all_sign_offs().iter().any(|signed| signed.source != self.newest)
    }

    /// Removes the repeats from a list of edits, and returns them. The edit that creates the policy is never one.
    fn take_repeats(&self, edits: &mut Vec<Index>) -> Vec<Index> {
        let scope = self.record.scope;

        // In a report bundle from before release 0.6, a repeat counts like any other edit.
        if !scope.rules.has_adopted_facts {
            return Vec::new();
        }

        let may_repeat = scope
            .prefilter(&self.record.uid, |edit| edit.paths().all(|path| path == Policy::KIND_PATH));
        let is_repeat = |at: &mut Index| {
            *at != self.edits[0] && may_repeat(*at) && history::only_sets_type(scope.state.log, *at)
        };
        edits.extract_if(.., is_repeat).collect()
    }

    /// Whether the newest source comes last, and is known to differ from the one before it.
    fn ends_with_new_version(&self, sources: &[VersionSource]) -> bool {
        let [.., previous, last] = sources else { return false };
        *last == self.newest && is_new_version(self.record, previous, last)
    }

    fn all(&self, sources: Vec<VersionSource>) -> Vec<Candidate> {
        sources.into_iter().map(|source| self.candidate(source)).collect()
    }

    /// The [latest run](Self::latest_run), if an approval of other content separates it from all other sources.
    ///
    /// No sign-off for an older source can then count for this run, so the older sources need not be read.
    fn isolated_run(&self, sources: &[VersionSource]) -> Option<Vec<Candidate>> {
        let graph = self.record.scope.state.log.graph();
        let run = self.latest_run(sources);
        let run_end = &run.last()?.source;
        if sources.last() != Some(run_end) {
            return None;
        }

        let before_run = &sources[..sources.len() - run.len()];
        let (previous, older) = before_run.split_last()?;
        let previous_content = approved_content(self.record, previous[0])?;

        let has_other_content = previous_content != run[0].content;
        let separates = older.iter().all(|source| precedes(graph, source, previous))
            && run.iter().all(|candidate| precedes(graph, previous, &candidate.source));
        (has_other_content && separates && run[0].is_approval).then_some(run)
    }

    /// The newest candidate and its equal neighbors, oldest first. A concurrent approval can sort after it.
    fn latest_run(&self, sources: &[VersionSource]) -> Vec<Candidate> {
        let Some(position) = sources.iter().position(|source| *source == self.newest) else {
            return Vec::new();
        };
        if sources.len() == 1 {
            return vec![self.newest_candidate()];
        }

        let mut run = VecDeque::from([self.candidate(self.newest.clone())]);
        for source in sources[..position].iter().rev() {
            let earlier = self.candidate(source.clone());
            if !is_one_version(self.record, &earlier, &run[0]) {
                break;
            }
            run.push_front(earlier);
        }
        for source in &sources[position + 1..] {
            let later = self.candidate(source.clone());
            if !is_one_version(self.record, &run[run.len() - 1], &later) {
                break;
            }
            run.push_back(later);
        }
        run.into()
    }

    /// Like [`Self::candidate`], without merging the edits again.
    fn newest_candidate(&self) -> Candidate {
        let source = self.newest.clone();
        let merged = match self.record.adopted() {
            Some(adopted) if adopted.approval().is_some() => return self.candidate(source),
            Some(published) => published.content(),
            None => self.record.working().event.object(),
        };
        let content = Content::new(approval::content(merged), self.record.scope);
        Candidate { source, content, is_approval: false }
    }

    /// Reads a source's content: that of its approval, or else the merge of its edits and their ancestors.
    fn candidate(&self, source: VersionSource) -> Candidate {
        let scope = self.record.scope;
        if let Some(content) = approved_content(self.record, source[0]) {
            return Candidate { source, content, is_approval: true };
        }

        let includes = |at| {
            self.edits.binary_search(&at).is_ok()
                && scope.state.log.graph().is_ancestor(at, &source)
        };
        let fields = history::fields_at(scope.state, &self.record.uid, includes);
        let merged = event::unflatten(&fields.unwrap_or_default());
        let content = Content::new(approval::content(&merged), scope);
        Candidate { source, content, is_approval: false }
    }
}

/// Whether a source is known to differ from the previous one, without merging either.
fn is_new_version(
    record: &PolicyRecord<'_>,
    previous: &VersionSource,
    last: &VersionSource,
) -> bool {
    let [previous] = previous[..] else { return false };
    let [last] = last[..] else { return false };
    if !record.scope.precedes(previous, last) {
        return false;
    }

    match (approved_content(record, previous), approved_content(record, last)) {
        (Some(old), Some(new)) => old != new,
        // Both are edits.
        (None, None) => writes_amendment(record.scope.state.log.graph(), last),
        // Comparing an approval with an edit takes a merge.
        (Some(_), None) | (None, Some(_)) => false,
    }
}

fn writes_amendment(graph: &Graph, edit: Index) -> bool {
    let Some(edit) = edit_of(graph, edit) else { return false };
    edit.fields.iter().any(|(path, _)| path.starts_with(event::AMENDMENTS) && !marks::is_mark(path))
}

/// Inserts each recent repeat after the last source that its author had.
///
/// A repeat displaces no version. It is a source only because a system's confirmation can name it.
fn insert_repeats(
    graph: &Graph,
    sources: &mut Vec<VersionSource>,
    version_edits: &[Index],
    repeats: &[Index],
) {
    let count = listed_max(version_edits);
    let listed_edits = last_edits(graph, version_edits, count);
    let oldest_listed = listed_edits.first().map(|source| causal_rank(graph, source));

    for repeat in last_edits(graph, repeats, count) {
        let is_recent = oldest_listed < Some(causal_rank(graph, &repeat));
        if !is_recent || sources.contains(&repeat) {
            continue;
        }

        let last_known = sources.iter().rposition(|source| precedes(graph, source, &repeat));
        if let Some(position) = last_known {
            sources.insert(position + 1, repeat);
        }
    }
}

/// The number of recent edits that are listed as versions.
fn listed_max(version_edits: &[Index]) -> usize {
    (EDIT_READS_MAX / version_edits.len().max(1)).clamp(1, UNAPPROVED_MAX)
}
