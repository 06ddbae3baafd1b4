//! The versions of a policy that offices can receive and sign off.
//!
//! Each approval is a version. Until the first approval, so is the result of each edit that does not await one. Consecutive ones with equal content
//! count as one, whatever their publication types, unless the policy was withdrawn or superseded in between.

use std::cell::OnceCell;
use std::collections::BTreeSet;

use fasti_base::error::Object;
use fasti_events::event;
use fasti_events::status::Status;
use fasti_policy::comparable;
use fasti_policy::duties::{Request, renews_request};
use fasti_policy::marks;
use fasti_replication::log::graph::{Graph, Index};

use super::PolicyRecord;
use super::sign_offs::Signed;
use crate::state::approvals::{self, What};
use crate::state::calendars::documents::edit_of;
use crate::state::rules::adoption::{Scope, approvals_in, last_approval};
use crate::state::rules::history;

/// The number of recent unapproved versions that are listed, and of older ones with a sign-off.
const UNAPPROVED_MAX: usize = 20;

/// Each unapproved version is merged from its edits, so a long history lists fewer versions.
const EDIT_READS_MAX: usize = 4000;

/// Entries that together make up a version: one approval, or concurrent edits. Sorted.
pub(crate) type Source = Vec<Index>;

/// A source, its content, and whether it is an approval.
type Candidate = (Source, Content, bool);

/// Canonical JSON. Two are equal if they are the same version.
struct Content {
    stored: Vec<u8>,
    comparable: OnceCell<Vec<u8>>,
}

impl Content {
    fn new(stored: Vec<u8>, is_0_2: bool) -> Self {
        Self { comparable: if is_0_2 { stored.clone().into() } else { OnceCell::new() }, stored }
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
    /// Includes those that a removal cut off.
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

impl PolicyVersions {
    pub(super) fn of(record: &PolicyRecord<'_>) -> Self {
        let (scope, uid) = (record.scope, &record.uid);
        let (Scope { log, calendars, .. }, graph) = (scope, scope.log.graph());
        let (statements, sign_offs) = (&*record.statements, record.all_sign_offs());
        let is_0_2 = !scope.rules.has_timelines;
        let mut edits =
            if record.basis.is_adopted() { record.published_edits() } else { scope.edits(uid) };
        edits.sort_unstable();
        let approval = last_approval(log, statements).map(|(at, _)| vec![at]);
        let last_of = |edits: &[Index]| approval.clone().unwrap_or_else(|| heads(graph, edits));
        let newest = last_of(&edits);
        let sources_of = |changes: &[Index]| {
            let mut sources = BTreeSet::from([last_of(changes), newest.clone()]);
            sources.extend(recent(graph, changes, listed_max(changes)));
            sources.extend(signed_sources(graph, &edits, sign_offs));
            sources.extend(approvals_in(statements).map(|at| vec![at]));
            oldest_first(graph, sources)
        };
        let (mut sources, mut changes, mut known) = (sources_of(&edits), edits.clone(), None);
        // Older sign-offs store no requests, so they need the versions in between.
        if record.is_brief
            && !is_0_2
            && sign_offs.iter().all(|signed| signed.requests.is_some())
            && let [.., previous, last] = &sources[..]
            && *last == newest
            && is_new_version(scope, statements, previous, last)
        {
            known = Some(record.content());
            sources = vec![newest.clone()];
        } else if scope.rules.has_adopted_facts {
            let is_repeat = |at: &mut Index| *at != edits[0] && history::only_sets_type(log, *at);
            let repeats = Vec::from_iter(changes.extract_if(.., is_repeat));
            if !repeats.is_empty() {
                sources = sources_of(&changes);
                insert_repeats(graph, &mut sources, &changes, &repeats);
            }
        }
        let candidate =
            |source: Source| match statements.said.get(&source[0]).map(|said| &said.what) {
                Some(What::Approved(content)) => {
                    (source, Content::new(content.bytes(graph).into_owned(), is_0_2), true)
                }
                _ => {
                    let content = known.map(approvals::content).unwrap_or_else(|| {
                        let includes =
                            |at| edits.binary_search(&at).is_ok() && graph.is_ancestor(at, &source);
                        let fields = history::fields_at(log, calendars, uid, includes);
                        approvals::content(&event::unflatten(&fields.unwrap_or_default()))
                    });
                    (source, Content::new(content, is_0_2), false)
                }
            };
        let candidates: Vec<Candidate> = sources.into_iter().map(candidate).collect();
        let is_unlisted = |at: &Index| candidates.iter().all(|(source, ..)| source[..] != [*at]);
        let unlisted = Vec::from_iter(changes.into_iter().filter(is_unlisted));

        let version = |equal: &[Candidate]| {
            let approval = equal.iter().rfind(|(.., is_approval)| *is_approval);
            let (is_approved, content) =
                (approval.is_some(), &approval.unwrap_or(&equal[0]).1.stored);
            // Receiving a draft is no evidence of receiving its approval, but a sign-off is for the content.
            let sources = equal.iter().filter(|(.., is_approval)| *is_approval == is_approved);
            let repeats = repeated_sources(graph, &candidates, equal);
            let is_for_it = |signed: &Source| {
                equal.iter().any(|(source, ..)| source == signed) || repeats.contains(&signed)
            };
            let all = sign_offs.iter().filter(|signed| is_for_it(&signed.source));
            let sign_offs = all.clone().filter(|signed| signed.retraction.is_none());
            PolicyVersion {
                digest: approvals::version(content),
                digests: equal
                    .iter()
                    .map(|(_, other, _)| approvals::version(&other.stored))
                    .collect(),
                content: approvals::object(content),
                is_approved,
                sources: sources.map(|(source, ..)| source.clone()).collect(),
                signed_entries: sign_offs
                    .clone()
                    .flat_map(|signed| &signed.source)
                    .copied()
                    .collect(),
                sign_offs: sign_offs.map(|signed| signed.at).collect(),
                all_sign_offs: all.map(|signed| signed.at).collect(),
            }
        };
        // Systems drop a policy that ends, so its next approval needs new evidence.
        let endings = |source: &Source| {
            statements
                .said
                .iter()
                .filter(|(at, statement)| {
                    matches!(statement.what, What::Withdrawn | What::Superseded(_))
                        && graph.is_ancestor(**at, source)
                })
                .count()
        };
        let is_continuous =
            |a: &Candidate, b: &Candidate| is_0_2 || !a.2 || endings(&a.0) == endings(&b.0);
        let listed: Vec<_> =
            candidates.chunk_by(|a, b| a.1 == b.1 && is_continuous(a, b)).map(version).collect();
        let is_adopted = record.basis.is_adopted() && !record.is_revoked;
        let latest = listed.iter().position(|version| version.sources.contains(&newest));
        let adopted =
            latest.filter(|at| is_adopted && !Status::has_cancellation(&listed[*at].content));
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

    /// A sign-off that stores no requests answers that of its version, until a later version renews it.
    pub(super) fn implies(&self, signed: &Signed, request: &Request) -> bool {
        self.signed(signed).map(|position| &self.listed[position..]).is_some_and(|since| {
            Request::all(&since[0].content).iter().any(|old| old.id == request.id)
                && !since.windows(2).any(|pair| renews_request(&pair[0].content, &pair[1].content))
        })
    }
}

/// See [`PolicyRecord::entries`]. In a dispute, any of the approvals may have the working copy's content.
pub(super) fn entries(record: &PolicyRecord<'_>) -> [Vec<Index>; 2] {
    let (log, graph) = (record.scope.log, record.scope.log.graph());
    let Some(view) = record.reviewed() else { return Default::default() };
    if view.approved.is_empty() && record.protected().is_some() {
        let entries = last_approval(log, &record.statements)
            .map_or_else(|| heads(graph, &record.published_edits()), |(at, _)| vec![at]);
        return [entries.clone(), if view.changed { Vec::new() } else { entries }];
    }
    let same = view.approved.iter().find(|approval| approval.version == view.version);
    [view.approved.first(), same].map(|approval| {
        let signatures = approval.into_iter().flat_map(|approval| &approval.by);
        signatures.filter_map(|by| graph.index(&by.entry)).collect()
    })
}

/// Whether a source is known to differ from the previous one, without merging either.
fn is_new_version(
    scope: Scope<'_>,
    statements: &approvals::Policy,
    previous: &Source,
    last: &Source,
) -> bool {
    let ([previous], [last]) = (&previous[..], &last[..]) else { return false };
    let what = |at| statements.said.get(at).map(|said| &said.what);
    scope.precedes(*previous, *last)
        && match (what(previous), what(last)) {
            (Some(What::Approved(old)), Some(What::Approved(new))) => {
                let read = |content: &approvals::Quoted| {
                    Content::new(content.bytes(scope.log.graph()).into_owned(), false)
                };
                read(old) != read(new)
            }
            (None, None) => edit_of(scope.log.graph(), *last).is_some_and(|edit| {
                edit.fields
                    .iter()
                    .any(|(path, _)| path.starts_with(event::AMENDMENTS) && !marks::is_mark(path))
            }),
            _ => false,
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
    let content = &version[0].1;
    let precedes = |a: &Source, b: &Source| a.iter().all(|at| graph.is_ancestor(*at, b));
    let is_replaced = |old: &Source, new: &Source| {
        all.iter().any(|(between, other, is_approval)| {
            *is_approval && other != content && precedes(old, between) && precedes(between, new)
        })
    };
    let is_repeated = |source: &&Source| {
        version.iter().any(|(approval, _, is_approval)| {
            *is_approval && !is_replaced(source, approval) && !is_replaced(approval, source)
        })
    };
    let equal = all.iter().filter(|(_, other, _)| other == content);
    equal.map(|(source, ..)| source).filter(is_repeated).collect()
}

/// Inserts each recent repeat after the last source that its author had.
///
/// A repeat sets only the publication's type, so it displaces no version. It is a source because confirmations can name it.
fn insert_repeats(graph: &Graph, sources: &mut Vec<Source>, changes: &[Index], repeats: &[Index]) {
    let count = listed_max(changes);
    let oldest = recent(graph, changes, count).first().map(|source| causal_rank(graph, source));
    for repeat in recent(graph, repeats, count) {
        let precedes = |source: &Source| source.iter().all(|at| graph.is_ancestor(*at, &repeat));
        if oldest < Some(causal_rank(graph, &repeat))
            && !sources.contains(&repeat)
            && let Some(position) = sources.iter().rposition(precedes)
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
    let nodes = source.iter().map(|at| graph.node(*at));
    let (depths, mut hashes): (Vec<_>, Vec<_>) = nodes.map(|node| (node.depth, node.hash)).unzip();
    hashes.sort_unstable();
    (depths.into_iter().max(), source.len(), hashes)
}
