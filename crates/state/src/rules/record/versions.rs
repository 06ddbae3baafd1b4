//! The versions of a policy that offices can receive and sign off.
//!
//! Each approval is a version. Until the first approval, so is the result of each edit that takes effect at once. A sign-off
//! names a version's log entries.
//!
//! The list is built in three steps:
//!
//! 1. [`selection`] picks each `VersionSource`: the approval, or the edits, that produced some content.
//! 2. Each of those is paired with its content, which makes it a [candidate](candidates).
//! 3. Consecutive candidates with equal content become one version, which gets the sign-offs for their entries.
//!
//! For example, approving the same text twice gives two candidates and one version.

mod candidates;
mod entries;
mod selection;
mod sources;

use std::collections::BTreeSet;

use fasti_base::error::Object;
use fasti_events::status::Status;
use fasti_policy::duties::{Request, renews_request};
use fasti_replication::bodies::approval;
use fasti_replication::log::graph::{Graph, Index};

use self::candidates::{Candidate, is_one_version};
pub(crate) use self::entries::VersionEntries;
use self::selection::{History, Selection};
pub use self::sources::VersionSource;
use self::sources::precedes;
use super::PolicyRecord;
use super::sign_offs::Signed;
use crate::State;
use crate::rules::adoption::Scope;

/// The versions that a reader needs. Each listed one costs a merge, or the parsing of an approval.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Listing {
    /// For a full report: no version is skipped.
    All,
    /// For the overview: only the latest, if it is known without a merge to differ from the previous one. Otherwise all.
    Brief,
    /// For the schedule: only the latest. It may lack the sign-offs of an earlier version with the same content.
    Latest,
    /// For signing off: only the latest, if it is known to have all its sign-offs. Otherwise all.
    Signable,
}

/// One version: a run of approvals or edits with the same content.
pub struct PolicyVersion {
    /// The hash that identifies it to users: that of its last approval's content, or else of its first edit's result.
    pub digest: String,
    /// Every digest under which it has been shown.
    pub digests: BTreeSet<String>,
    /// The policy's event in this version.
    pub content: Object,
    /// False for a version that was only published.
    pub is_approved: bool,
    /// An office that has any of these has the version. Never empty; oldest first.
    pub sources: Vec<VersionSource>,
    /// The sign-offs that were not retracted, including those that no longer count because their office was removed.
    pub sign_offs: Vec<Index>,
    /// `sign_offs`, and also the retracted ones.
    all_sign_offs: Vec<Index>,
    /// The entries that `sign_offs` name.
    pub signed_entries: BTreeSet<Index>,
}

/// A policy's versions. All approved ones are listed, but only the recent and the signed ones among the others.
pub struct PolicyVersions {
    /// Oldest first.
    pub listed: Vec<PolicyVersion>,
    /// The length of `unlisted`.
    pub omitted: u64,
    /// The edits whose results are not listed.
    unlisted: Vec<Index>,
    /// The position in `listed` of the version that was last adopted, or else of the working copy.
    pub latest: Option<usize>,
    /// `latest`, if the policy is published or approved, and is not canceled.
    pub adopted: Option<usize>,
}

impl PolicyVersions {
    pub(super) fn of(record: &PolicyRecord<'_>) -> Self {
        let history = History::of(record);
        let Selection { candidates, version_edits } = history.select();

        let mut unlisted = version_edits;
        unlisted.retain(|at| candidates.iter().all(|candidate| candidate.source[..] != [*at]));

        let runs = candidates.chunk_by(|earlier, later| is_one_version(record, earlier, later));
        let listed = Vec::from_iter(runs.map(|run| version_of(record, run, &candidates)));

        let latest = listed.iter().position(|version| version.sources.contains(&history.newest));
        let is_canceled =
            latest.is_some_and(|position| Status::has_cancellation(&listed[position].content));
        let adopted = if record.stage().is_adopted() && !is_canceled { latest } else { None };

        Self { listed, omitted: unlisted.len() as u64, unlisted, latest, adopted }
    }

    /// The number of each listed version, from 1. Omitted edits count, so a version keeps its number when older ones drop out.
    pub fn numbers(&self, scope: Scope<'_>) -> Vec<u64> {
        let mut numbers = Vec::with_capacity(self.listed.len());
        for (position, version) in self.listed.iter().enumerate() {
            let first_source = &version.sources[0];
            let rank = first_source.iter().map(|at| scope.rank(*at)).max();
            let omitted_before = self.unlisted.iter().filter(|at| Some(scope.rank(**at)) < rank);
            numbers.push((position + omitted_before.count() + 1) as u64);
        }
        numbers
    }

    /// The position of the version that a sign-off is for.
    pub fn signed(&self, signed: &Signed) -> Option<usize> {
        self.listed.iter().rposition(|version| version.all_sign_offs.contains(&signed.at))
    }

    /// Whether a sign-off from below feature level 3, which names no requests, answers this request.
    ///
    /// It does if the signed version had the request, and no later version asked offices to sign off again.
    pub(super) fn implies(&self, signed: &Signed, request: &Request) -> bool {
        let Some(position) = self.signed(signed) else { return false };

        let signed_requests = Request::all(&self.listed[position].content);
        if !signed_requests.iter().any(|old| old.id == request.id) {
            return false;
        }

        let mut later_steps = self.listed[position..].windows(2);
        !later_steps.any(|pair| renews_request(&pair[0].content, &pair[1].content))
    }
}

/// The last edits that took effect without an approval, in a record of all entries.
pub(super) fn last_published(record: &PolicyRecord<'_>) -> VersionSource {
    let State { log, calendars } = record.scope.state;
    if record.reviewed().is_none() {
        return calendars.documents().latest(log.graph(), &record.uid);
    }
    let mut edits = record.published_edits();
    edits.sort_unstable();
    sources::heads(log.graph(), &edits)
}

/// The version that a run makes up. `all` has the candidates of every run.
fn version_of(record: &PolicyRecord<'_>, run: &[Candidate], all: &[Candidate]) -> PolicyVersion {
    let last_approval = run.iter().rfind(|candidate| candidate.is_approval);
    let is_approved = last_approval.is_some();
    let content = &last_approval.unwrap_or(&run[0]).content.stored;

    // Receiving a draft is no evidence of receiving its approval, so an approved version counts only approvals as received.
    let received = run.iter().filter(|candidate| candidate.is_approval == is_approved);

    // A sign-off is for the content, so it counts whichever of these sources it names.
    let mut signable = repeated_sources(record.scope.state.log.graph(), all, run);
    signable.extend(run.iter().map(|candidate| &candidate.source));
    let all_sign_offs =
        record.all_sign_offs().iter().filter(|signed| signable.contains(&&signed.source));
    let sign_offs = all_sign_offs.clone().filter(|signed| signed.retraction.is_none());

    PolicyVersion {
        digest: approval::version(content),
        digests: run.iter().map(|other| approval::version(&other.content.stored)).collect(),
        content: approval::object(content),
        is_approved,
        sources: received.map(|candidate| candidate.source.clone()).collect(),
        signed_entries: sign_offs.clone().flat_map(|signed| &signed.source).copied().collect(),
        sign_offs: sign_offs.map(|signed| signed.at).collect(),
        all_sign_offs: all_sign_offs.map(|signed| signed.at).collect(),
    }
}

/// The sources in any run that have an approved run's content, unless other content was approved in between.
///
/// Denver signs off a published text, which is then approved. Boston's concurrent edit arrives late and sorts between the two, so
/// they are no longer one run. Denver's sign-off must still count for the approval.
fn repeated_sources<'a>(
    graph: &Graph,
    all: &'a [Candidate],
    run: &[Candidate],
) -> Vec<&'a VersionSource> {
    let mut repeated = Vec::new();
    for equal in all.iter().filter(|other| other.content == run[0].content) {
        let mut approvals = run.iter().filter(|candidate| candidate.is_approval);
        let is_repeated = approvals.any(|approval| {
            !is_replaced_between(graph, all, equal, approval)
                && !is_replaced_between(graph, all, approval, equal)
        });
        if is_repeated {
            repeated.push(&equal.source);
        }
    }
    repeated
}

/// Whether other content was approved after one candidate and before an equal one.
fn is_replaced_between(graph: &Graph, all: &[Candidate], old: &Candidate, new: &Candidate) -> bool {
    let mut other_approvals =
        all.iter().filter(|other| other.is_approval && other.content != old.content);
    other_approvals.any(|other| {
        precedes(graph, &old.source, &other.source) && precedes(graph, &other.source, &new.source)
    })
}
