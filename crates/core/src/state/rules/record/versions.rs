//! The versions of a policy that offices can receive and sign off.
//!
//! Each approval is a version. Until the first approval, so is the result of each edit that does not await one. Consecutive ones with equal content
//! count as one, whatever their publication types, unless the policy was withdrawn or superseded in between.
//!
//! The list is built in three steps. A *source* is the approval or the edits that produced some content. A *candidate* is a
//! source with that content. A *run* of consecutive, equal candidates becomes one version. For example, approving the same
//! text twice gives two sources and one version.

use std::cell::OnceCell;
use std::collections::{BTreeSet, VecDeque};

use fasti_base::error::Object;
use fasti_events::event;
use fasti_events::policy_terms::Policy;
use fasti_events::status::Status;
use fasti_policy::comparable;
use fasti_policy::duties::{Request, renews_request};
use fasti_policy::marks;
use fasti_replication::log::graph::{Graph, Index};

use super::PolicyRecord;
use super::sign_offs::Signed;
use crate::model::ApprovalView;
use crate::state::approvals::{self, What};
use crate::state::calendars::documents::edit_of;
use crate::state::rules::adoption::{Scope, approvals_in, last_approval, matching};
use crate::state::rules::history;

/// The number of recent unapproved versions that are listed, and of older ones with a sign-off.
const UNAPPROVED_MAX: usize = 20;

/// Each unapproved version is merged from its edits, so a long history lists fewer versions.
const EDIT_READS_MAX: usize = 4000;

/// Entries that together make up a version: one approval, or concurrent edits. Sorted.
pub(crate) type Source = Vec<Index>;

/// The versions that a reader needs. Each listed one costs a merge, or the parsing of an approval.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Listing {
    All,
    /// For the overview: only the latest, if it is known without a merge to differ from the previous one. Otherwise all.
    Brief,
    /// For the schedule: only the latest. It may lack the sign-offs of an earlier version with the same content.
    Latest,
    /// For signing off: only the latest, if it is known to have all its sign-offs. Otherwise all.
    Signable,
}

/// A source with its content. Consecutive candidates with equal content make up one version.
struct Candidate {
    source: Source,
    content: Content,
    is_approval: bool,
}

/// Canonical JSON. Two are equal if they are the same version.
struct Content {
    stored: Vec<u8>,
    comparable: OnceCell<Vec<u8>>,
}

impl Content {
    fn new(stored: Vec<u8>, scope: Scope<'_>) -> Self {
        // Release 0.2 compared the stored bytes.
        let comparable =
            if scope.rules.has_timelines { OnceCell::new() } else { stored.clone().into() };
        Self { stored, comparable }
    }

    fn comparable(&self) -> &[u8] {
        self.comparable
            .get_or_init(|| approvals::content(&comparable(&approvals::object(&self.stored))))
    }
}

impl PartialEq for Content {
    fn eq(&self, other: &Self) -> bool {
        self.stored == other.stored || self.comparable() == other.comparable()
    }
}

pub(crate) struct PolicyVersion {
    /// The digest of its last approval, or else of its first edit.
    pub(crate) digest: String,
    /// Every digest under which it has been shown.
    pub(crate) digests: BTreeSet<String>,
    pub(crate) content: Object,
    pub(crate) is_approved: bool,
    /// An office that has any of these has the version. Never empty; oldest first.
    pub(crate) sources: Vec<Source>,
    /// The sign-offs that were not retracted, including those that no longer count because their office was removed.
    pub(crate) sign_offs: Vec<Index>,
    /// Includes the retracted ones too.
    all_sign_offs: Vec<Index>,
    /// The entries that the sign-offs name.
    pub(crate) signed_entries: BTreeSet<Index>,
}

pub(crate) struct PolicyVersions {
    /// Oldest first.
    pub(crate) listed: Vec<PolicyVersion>,
    /// The number of edits whose results are not listed.
    pub(crate) omitted: u64,
    /// Those edits.
    unlisted: Vec<Index>,
    /// The position of the version that was last adopted, or else of the working copy.
    pub(crate) latest: Option<usize>,
    /// The position of the adopted version, unless it is canceled or withdrawn.
    pub(crate) adopted: Option<usize>,
}

/// The entries that a system's confirmation names. Both lists are empty for a policy that was simply published.
#[derive(Default)]
pub(crate) struct VersionEntries {
    /// The approvals or last edits of the [protected](PolicyRecord::protected) version.
    pub(crate) adopted: Vec<Index>,
    /// Those entries of an adopted version that have the working copy's content.
    pub(crate) working: Vec<Index>,
}

impl PolicyVersions {
    pub(super) fn of(record: &PolicyRecord<'_>) -> Self {
        let history = History::of(record);
        let Selection { candidates, mut changes } = history.select();
        changes.retain(|at| candidates.iter().all(|candidate| candidate.source[..] != [*at]));
        let unlisted = changes;

        let runs = candidates.chunk_by(|earlier, later| is_one_version(record, earlier, later));
        let listed = Vec::from_iter(runs.map(|equal| version_of(record, equal, &candidates)));

        let latest = listed.iter().position(|version| version.sources.contains(&history.newest));
        let is_canceled =
            latest.is_some_and(|position| Status::has_cancellation(&listed[position].content));
        let adopted = if record.stage().is_adopted() && !is_canceled { latest } else { None };
        Self { listed, omitted: unlisted.len() as u64, unlisted, latest, adopted }
    }

    /// The number of each listed version, from 1. Omitted edits count, so a version keeps its number when older ones drop out.
    pub(crate) fn numbers(&self, scope: Scope<'_>) -> Vec<u64> {
        let number = |(position, version): (usize, &PolicyVersion)| {
            let last = version.sources[0].iter().map(|at| scope.rank(*at)).max();
            let earlier = self.unlisted.iter().filter(|at| Some(scope.rank(**at)) < last);
            (position + earlier.count() + 1) as u64
        };
        self.listed.iter().enumerate().map(number).collect()
    }

    /// The position of the version that a sign-off is for.
    pub(crate) fn signed(&self, signed: &Signed) -> Option<usize> {
        self.listed.iter().rposition(|version| version.all_sign_offs.contains(&signed.at))
    }

    /// Whether a sign-off from below feature level 3, which names no requests, answers this one. It does if the signed
    /// version had the request, and no later version renewed it.
    pub(super) fn implies(&self, signed: &Signed, request: &Request) -> bool {
        let Some(position) = self.signed(signed) else { return false };
        let since = &self.listed[position..];

        let had_request = Request::all(&since[0].content).iter().any(|old| old.id == request.id);
        had_request
            && !since.windows(2).any(|pair| renews_request(&pair[0].content, &pair[1].content))
    }
}

/// See [`PolicyRecord::entries`].
pub(super) fn entries(record: &PolicyRecord<'_>) -> VersionEntries {
    let log = record.scope.log;
    let Some(view) = record.reviewed() else { return VersionEntries::default() };

    // A published or superseded policy has no current approval.
    if view.approved.is_empty() && record.protected().is_some() {
        let adopted = match last_approval(log, &record.statements) {
            Some((approval, _)) => vec![approval],
            None => heads(log.graph(), &record.published_edits()),
        };
        let working = if view.changed { Vec::new() } else { adopted.clone() };
        return VersionEntries { adopted, working };
    }

    // In a dispute, any of the approvals may have the working copy's content.
    let of_working_copy = view.approved.iter().find(|approval| approval.version == view.version);
    VersionEntries {
        adopted: signed_entries(log.graph(), view.approved.first()),
        working: signed_entries(log.graph(), of_working_copy),
    }
}

fn signed_entries(graph: &Graph, approval: Option<&ApprovalView>) -> Vec<Index> {
    let signatures = approval.into_iter().flat_map(|approval| &approval.by);
    signatures.filter_map(|by| graph.index(&by.entry)).collect()
}

/// The entries that can make a version.
struct History<'r, 'a> {
    record: &'r PolicyRecord<'a>,
    /// The published edits, or all edits of a policy that was never adopted. Sorted.
    edits: Vec<Index>,
    /// The last approval, or else the last edits.
    newest: Source,
}

/// The sources to list.
struct Selection {
    /// Oldest first.
    candidates: Vec<Candidate>,
    /// The edits that count as versions, listed or not.
    changes: Vec<Index>,
}

impl<'r, 'a> History<'r, 'a> {
    fn of(record: &'r PolicyRecord<'a>) -> Self {
        let scope = record.scope;
        let mut edits = if record.lifecycle.was_adopted() {
            record.published_edits()
        } else {
            scope.edits(&record.uid)
        };
        edits.sort_unstable();

        let newest = match last_approval(scope.log, &record.statements) {
            Some((approval, _)) => vec![approval],
            None => heads(scope.log.graph(), &edits),
        };
        Self { record, edits, newest }
    }

    fn select(&self) -> Selection {
        let scope = self.record.scope;
        let mut changes = self.edits.clone();
        let mut sources = self.sources(&changes);
        let listing = self.listing();
        if listing == Listing::Brief && self.ends_with_new_version(&sources) {
            return Selection { candidates: vec![self.newest_candidate()], changes };
        }

        // An HR system that publishes the same terms every night must not push the real versions out of the list.
        if scope.rules.has_adopted_facts {
            let may_repeat = scope.prefilter(&self.record.uid, |edit| {
                edit.paths().all(|path| path == Policy::KIND_PATH)
            });
            let is_repeat = |at: &mut Index| {
                *at != self.edits[0] && may_repeat(*at) && history::only_sets_type(scope.log, *at)
            };
            let repeats = Vec::from_iter(changes.extract_if(.., is_repeat));
            if !repeats.is_empty() {
                sources = self.sources(&changes);
                insert_repeats(scope.log.graph(), &mut sources, &changes, &repeats);
            }
        }

        let candidates = match listing {
            Listing::Latest => self.latest_run(&sources),
            Listing::Signable => self.closed_run(&sources).unwrap_or_else(|| self.all(sources)),
            Listing::All | Listing::Brief => self.all(sources),
        };
        Selection { candidates, changes }
    }

    /// Every approval, the recent changes, and older edits with a sign-off. Oldest first.
    fn sources(&self, changes: &[Index]) -> Vec<Source> {
        let graph = self.record.scope.log.graph();
        let mut sources =
            BTreeSet::from_iter(approvals_in(&self.record.statements).map(|at| vec![at]));
        if sources.is_empty() {
            sources.insert(heads(graph, changes));
        }

        sources.insert(self.newest.clone());
        sources.extend(recent(graph, changes, listed_max(changes)));
        sources.extend(signed_sources(graph, &self.edits, self.record.all_sign_offs()));
        oldest_first(graph, sources)
    }

    fn listing(&self) -> Listing {
        let record = self.record;
        // Older sign-offs store no requests, so they need the versions in between.
        let has_old_sign_off =
            record.all_sign_offs().iter().any(|signed| signed.requests.is_none());
        if has_old_sign_off || !record.scope.rules.has_timelines {
            Listing::All
        } else {
            record.listing
        }
    }

    fn ends_with_new_version(&self, sources: &[Source]) -> bool {
        let [.., previous, last] = sources else { return false };
        *last == self.newest && is_new_version(self.record, previous, last)
    }

    fn all(&self, sources: Vec<Source>) -> Vec<Candidate> {
        sources.into_iter().map(|source| self.candidate(source)).collect()
    }

    /// The [latest run](Self::latest_run), if an approval of other content separates it from all other sources. None of
    /// them is then among its [`repeated_sources`].
    fn closed_run(&self, sources: &[Source]) -> Option<Vec<Candidate>> {
        let graph = self.record.scope.log.graph();
        let run = self.latest_run(sources);
        if sources.last() != Some(&run.last()?.source) {
            return None;
        }

        let (previous, older) = sources[..sources.len() - run.len()].split_last()?;
        let is_other_approval = approved_content(self.record, previous[0])? != run[0].content;
        let separates = older.iter().all(|source| precedes(graph, source, previous))
            && run.iter().all(|candidate| precedes(graph, previous, &candidate.source));
        (is_other_approval && separates && run[0].is_approval).then_some(run)
    }

    /// The newest candidate and its equal neighbors, oldest first. In a dispute, another approval can follow it.
    fn latest_run(&self, sources: &[Source]) -> Vec<Candidate> {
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
        let content = Content::new(approvals::content(merged), self.record.scope);
        Candidate { source, content, is_approval: false }
    }

    fn candidate(&self, source: Source) -> Candidate {
        let scope = self.record.scope;
        if let Some(content) = approved_content(self.record, source[0]) {
            return Candidate { source, content, is_approval: true };
        }

        let includes = |at| {
            self.edits.binary_search(&at).is_ok() && scope.log.graph().is_ancestor(at, &source)
        };
        let fields = history::fields_at(scope.log, scope.calendars, &self.record.uid, includes);
        let merged = event::unflatten(&fields.unwrap_or_default());
        let content = Content::new(approvals::content(&merged), scope);
        Candidate { source, content, is_approval: false }
    }
}

/// `None` unless the entry is an approval.
fn approved_content(record: &PolicyRecord<'_>, entry: Index) -> Option<Content> {
    let What::Approved(content) = &record.statements.said.get(&entry)?.what else { return None };
    Some(Content::new(content.bytes(record.scope.log.graph()).into_owned(), record.scope))
}

/// Whether a source is known to differ from the previous one, without merging either.
fn is_new_version(record: &PolicyRecord<'_>, previous: &Source, last: &Source) -> bool {
    let [previous] = previous[..] else { return false };
    let [last] = last[..] else { return false };
    if !record.scope.precedes(previous, last) {
        return false;
    }

    match (approved_content(record, previous), approved_content(record, last)) {
        (Some(old), Some(new)) => old != new,
        (None, None) => writes_amendment(record.scope.log.graph(), last),
        _ => false,
    }
}

fn writes_amendment(graph: &Graph, edit: Index) -> bool {
    let Some(edit) = edit_of(graph, edit) else { return false };
    edit.fields.iter().any(|(path, _)| path.starts_with(event::AMENDMENTS) && !marks::is_mark(path))
}

/// Whether two consecutive candidates count as one version.
fn is_one_version(record: &PolicyRecord<'_>, earlier: &Candidate, later: &Candidate) -> bool {
    if earlier.content != later.content {
        return false;
    }
    if !earlier.is_approval || !record.scope.rules.has_timelines {
        return true;
    }

    // Systems drop a policy that is revoked. If the same text is approved again, they must confirm it again.
    endings_before(record, &earlier.source) == endings_before(record, &later.source)
}

/// The number of revocations and supersessions among a source's ancestors.
fn endings_before(record: &PolicyRecord<'_>, source: &Source) -> usize {
    let endings =
        matching(&record.statements, |what| matches!(what, What::Withdrawn | What::Superseded(_)));
    endings.filter(|at| record.scope.log.graph().is_ancestor(*at, source)).count()
}

/// The version that a run of equal candidates makes up.
fn version_of(record: &PolicyRecord<'_>, equal: &[Candidate], all: &[Candidate]) -> PolicyVersion {
    let approval = equal.iter().rfind(|candidate| candidate.is_approval);
    let is_approved = approval.is_some();
    let content = &approval.unwrap_or(&equal[0]).content.stored;

    // Receiving a draft is no evidence of receiving its approval, but a sign-off is for the content.
    let received = equal.iter().filter(|candidate| candidate.is_approval == is_approved);
    let mut signable = repeated_sources(record.scope.log.graph(), all, equal);
    signable.extend(equal.iter().map(|candidate| &candidate.source));

    let all_sign_offs =
        record.all_sign_offs().iter().filter(|signed| signable.contains(&&signed.source));
    let sign_offs = all_sign_offs.clone().filter(|signed| signed.retraction.is_none());

    PolicyVersion {
        digest: approvals::version(content),
        digests: equal.iter().map(|other| approvals::version(&other.content.stored)).collect(),
        content: approvals::object(content),
        is_approved,
        sources: received.map(|candidate| candidate.source.clone()).collect(),
        signed_entries: sign_offs.clone().flat_map(|signed| &signed.source).copied().collect(),
        sign_offs: sign_offs.map(|signed| signed.at).collect(),
        all_sign_offs: all_sign_offs.map(|signed| signed.at).collect(),
    }
}

/// The sources with an approved version's content, unless another version was approved in between.
///
/// A concurrent entry that arrives late can sort between equal sources. It must not take a sign-off away.
fn repeated_sources<'a>(
    graph: &Graph,
    all: &'a [Candidate],
    version: &[Candidate],
) -> Vec<&'a Source> {
    let mut repeated = Vec::new();
    for equal in all.iter().filter(|other| other.content == version[0].content) {
        let mut approvals = version.iter().filter(|candidate| candidate.is_approval);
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
    all.iter().filter(|other| other.is_approval && other.content != old.content).any(|other| {
        precedes(graph, &old.source, &other.source) && precedes(graph, &other.source, &new.source)
    })
}

fn precedes(graph: &Graph, earlier: &Source, later: &Source) -> bool {
    earlier.iter().all(|at| graph.is_ancestor(*at, later))
}

/// Inserts each recent repeat after the last source that its author had.
///
/// A repeat sets only the publication's type, so it displaces no version. It is a source because confirmations can name it.
fn insert_repeats(graph: &Graph, sources: &mut Vec<Source>, changes: &[Index], repeats: &[Index]) {
    let count = listed_max(changes);
    let oldest = recent(graph, changes, count).first().map(|source| causal_rank(graph, source));
    for repeat in recent(graph, repeats, count) {
        let is_recent = oldest < Some(causal_rank(graph, &repeat));
        if is_recent
            && !sources.contains(&repeat)
            && let Some(position) =
                sources.iter().rposition(|source| precedes(graph, source, &repeat))
        {
            sources.insert(position + 1, repeat);
        }
    }
}

fn listed_max(changes: &[Index]) -> usize {
    (EDIT_READS_MAX / changes.len().max(1)).clamp(1, UNAPPROVED_MAX)
}

fn recent(graph: &Graph, edits: &[Index], count: usize) -> Vec<Source> {
    newest(graph, edits.iter().map(|at| vec![*at]).collect(), count)
}

/// The most recent unapproved sources with a sign-off.
fn signed_sources(graph: &Graph, edits: &[Index], sign_offs: &[Signed]) -> Vec<Source> {
    let signed = sign_offs.iter().map(|signed| signed.source.clone());
    let signed = signed.filter(|source| source.iter().all(|at| edits.binary_search(at).is_ok()));
    newest(graph, signed.collect(), UNAPPROVED_MAX)
}

fn newest(graph: &Graph, sources: BTreeSet<Source>, count: usize) -> Vec<Source> {
    let mut sources = oldest_first(graph, sources);
    sources.split_off(sources.len().saturating_sub(count))
}

fn oldest_first(graph: &Graph, sources: BTreeSet<Source>) -> Vec<Source> {
    let mut sources = Vec::from_iter(sources.into_iter().filter(|source| !source.is_empty()));
    sources.sort_by_cached_key(|source| causal_rank(graph, source));
    sources
}

/// The edits that no other one descends from.
fn heads(graph: &Graph, edits: &[Index]) -> Source {
    let mut heads = Vec::new();
    for at in edits.iter().rev() {
        if !graph.is_ancestor(*at, &heads) {
            heads.push(*at);
        }
    }
    heads.reverse();
    heads
}

/// Sorts ancestors first, in the same order on every node.
fn causal_rank(graph: &Graph, source: &Source) -> impl Ord + use<> {
    let depth = source.iter().map(|at| graph.node(*at).depth).max();
    let mut hashes = Vec::from_iter(source.iter().map(|at| graph.node(*at).hash));
    hashes.sort_unstable();
    (depth, source.len(), hashes)
}
