//! Reads of policies with their history: lists, compliance reports and proofs.
//!
//! Writes wait while the engine works. So it answers a long read only with a [`ReadPlan`](fasti_model::read_plan::ReadPlan), which
//! names the entries that the read needs. This crate owns both halves: making the plan, and executing it on a snapshot.
//!
//! A compliance report says which version of each policy was approved, by whom and when, who wrote it, and which offices held it.
//! It is as of now, of a time, or of given log entries. Its `Cut` selects the entries that it covers.
//!
//! # Invariants
//! - A report follows only from those entries and from offices' signed acknowledgments, so any node with the same inputs builds
//!   the same report. A report bundle adds those inputs, so that [`proof`] can verify the report offline.
//! - A bundle of an earlier release keeps its report.
//! - A read of a snapshot fails if a disk read has failed, which would otherwise look like missing data.
//! - It writes no row, and cannot name a handler or the outbox.
//!
//! # Modules
//! | Job | Modules |
//! |---|---|
//! | Make a plan, and open its snapshot | [`read_plan`], `head_start`, `opened` |
//! | Read policies and reports | [`planned`], [`cached`], [`outline`], [`workbook`], [`network`] |
//! | Read versions and their effects | [`earlier`], [`effects`], [`review`] |
//! | Build a report | `describe`, `subject`, `authors`, `compliance`, `dates`, [`past`], `stored` |
//! | Find each office's evidence | `offices`, `confirmed`, `period_evidence`, `unapproved`, [`confirmers`], [`unheard`] |
//! | Export and verify proofs | `gather`, [`proof`], `excerpt` |

#![allow(rustdoc::private_intra_doc_links, reason = "only Fasti's own crates use this one")]

mod authors;
pub mod cached;
mod compliance;
mod confirmed;
pub mod confirmers;
mod dates;
mod describe;
pub mod earlier;
pub mod effects;
mod excerpt;
mod gather;
mod head_start;
pub mod network;
mod offices;
mod opened;
pub mod outline;
pub mod past;
mod period_evidence;
pub mod planned;
pub mod proof;
pub mod read_plan;
pub mod review;
mod stored;
mod subject;
mod unapproved;
pub mod unheard;
pub mod workbook;

use std::collections::BTreeSet;

use fasti_base::error::CommandError;
use fasti_base::ids::{EntryHash, OfficeId};
use fasti_model::command::{EvidenceQuery, POLICIES_AT_ONCE, ReportQuery, Reported};
use fasti_model::evidence::{Evidence, Question};
use fasti_model::report_rules::{ReportRules, bundle_version};
use fasti_model::{AsOf, DatedReport, ReportDetail};
use fasti_policy as policy;
use fasti_replication::gossip::latest::LatestNotices;
use fasti_replication::log::graph::{Clock, Graph, Index};
use fasti_replication::replica::Replica;
use fasti_replication::statement::Statement;
use fasti_state::State;
use fasti_state::rules::{history, policies};

use self::describe::{Selection, describe};
pub use self::excerpt::{receipt_proof, signed_runs};
use self::gather::gather;

/// The limit on the pairs of a policy and an office in a report: 10,000 policies at 100 offices. It bounds the memory for
/// verifying an untrusted bundle.
const HOLDERS_MAX: usize = 1_000_000;

/// The inputs that only a bundle's report has.
#[derive(Clone, Copy)]
pub(crate) struct BundleInputs<'a> {
    rules: ReportRules,
    /// Each office's latest one, from which release 0.1 finds the holders.
    acknowledgments: &'a LatestNotices,
}

/// The entries that a report covers.
#[derive(Clone)]
struct Cut {
    inside: Clock,
    /// The entries inside that have no descendant inside.
    heads: Vec<Index>,
    /// The Unix time in milliseconds up to which acknowledgments count. `None` if none do.
    until: Option<i64>,
    /// Policies that existed then, but whose every edit a later removal may have cut off.
    vanished: BTreeSet<String>,
}

impl Cut {
    fn new(log: &Replica, as_of: &AsOf, made: i64) -> Result<Self, CommandError> {
        let graph = log.graph();
        let inside = match as_of {
            AsOf::Now => graph.now(),
            AsOf::Time(until) => dates::there_by(log, *until, made),
            AsOf::Entries(heads) => {
                let find = |hash| {
                    graph.index(hash).ok_or_else(|| CommandError::Invalid {
                        path: "as_of".into(),
                        problem: format!("entry {hash} not found on this node"),
                    })
                };
                graph.clock(heads.iter().map(find).collect::<Result<Vec<_>, _>>()?)
            }
        };
        Ok(Self::of(graph, inside, as_of))
    }

    fn of(graph: &Graph, inside: Clock, as_of: &AsOf) -> Self {
        let until = match as_of {
            AsOf::Now => Some(i64::MAX),
            AsOf::Time(until) => Some(*until),
            AsOf::Entries(_) => None,
        };
        Self { heads: graph.heads_of(&inside), inside, until, vanished: BTreeSet::new() }
    }

    /// Restores the cut of an earlier page from its heads.
    fn again(self, graph: &Graph, heads: &[EntryHash]) -> Self {
        let heads: Vec<Index> = heads.iter().filter_map(|hash| graph.index(hash)).collect();
        Self { inside: graph.clock(heads.iter().copied()), heads, ..self }
    }

    /// The heads' hashes, sorted: the same on every node.
    fn hashes(&self, graph: &Graph) -> Vec<EntryHash> {
        let mut hashes: Vec<_> = self.heads.iter().map(|at| graph.node(*at).hash).collect();
        hashes.sort();
        hashes
    }

    /// The time that the report describes, in Unix milliseconds.
    fn time(&self, graph: &Graph, question: &Question) -> i64 {
        let newest = || self.heads.iter().map(|at| graph.node(*at).time).max();
        self.until.or_else(newest).unwrap_or(0).min(question.made)
    }

    fn has(&self, graph: &Graph, at: Index) -> bool {
        graph.is_in(at, &self.inside)
    }

    /// The keys that were members as of the cut.
    fn member_keys(&self, log: &Replica) -> Vec<OfficeId> {
        let roster = log.roster();
        let has = |at| self.has(log.graph(), at);

        let mut keys = Vec::new();
        for (key, member) in roster.members().iter().chain(roster.removed()) {
            let was_admitted = member.admissions().any(has);
            let was_removed = member.removals.values().any(|removal| has(removal.at));
            if was_admitted && !was_removed {
                keys.push(*key);
            }
        }
        keys
    }
}

/// One page of a report or, if later membership changes would distort it, the inputs for building it from a snapshot.
pub fn report(state: State<'_>, query: ReportQuery, now: i64) -> Result<Reported, CommandError> {
    let ReportQuery { policy, as_of, after } = query;
    let (mut cut, question) = look(state, EvidenceQuery { policy, as_of }, now)?;
    let mut after_uid = String::new();
    if let Some((heads, uid)) = after {
        cut = cut.again(state.log.graph(), &heads);
        after_uid = uid;
    }

    if stands_alone(state.log, &cut) {
        let page = PolicyPage { after: after_uid, limit: POLICIES_AT_ONCE };
        let dated = full_report(state, &cut, &question, &page, None)?;
        Ok(Reported::Report(dated.report))
    } else {
        Ok(Reported::Evidence(Box::new(gather(state, cut, question))))
    }
}

/// The inputs of a bundle, except the entries themselves, which are on the disk.
pub fn evidence(
    state: State<'_>,
    query: EvidenceQuery,
    now: i64,
) -> Result<Box<Evidence>, CommandError> {
    let (cut, question) = look(state, query, now)?;
    if cut.heads.is_empty() {
        let problem = "the network did not exist at that time".into();
        return Err(CommandError::Invalid { path: "as_of".into(), problem });
    }
    let evidence = gather(state, cut, question);
    gather::check_bodies(state, &evidence)?;
    Ok(Box::new(evidence))
}

/// The report of a replica that holds only the entries that the question concerns.
pub(crate) fn report_of_all(
    state: State<'_>,
    bundle: BundleInputs<'_>,
    question: &Question,
) -> Result<DatedReport, CommandError> {
    let cut = Cut::of(state.log.graph(), state.log.graph().now(), &question.as_of);
    full_report(state, &cut, question, &PolicyPage::ALL, Some(bundle))
}

/// Turns a query into the entries that it covers, and the question that a bundle signs.
fn look(state: State<'_>, query: EvidenceQuery, now: i64) -> Result<(Cut, Question), CommandError> {
    let log = state.log;
    let EvidenceQuery { policy, as_of } = query;
    // An ID that never existed is probably mistyped, so it is an error and not an empty report.
    if let Some(id) = &policy {
        policies::find(state, id)?;
    }
    let cut = Cut::new(log, &as_of, now)?;
    let office = log.office();
    let question = Question {
        network: log.network(),
        office,
        name: log.name_of(&office),
        version: bundle_version(log.levels().active()),
        made: now,
        policy,
        as_of,
        heads: cut.hashes(log.graph()),
        notices: [0; 32],
    };
    Ok((cut, question))
}

/// Whether the cut's entries have the same verdicts here as in a replica that has only them. Otherwise, a later removal has cut
/// some of them off, or an office has another name or role.
fn stands_alone(log: &Replica, cut: &Cut) -> bool {
    let roster = log.roster();
    let has = |at: Index| cut.has(log.graph(), at);

    let has_later_change = log.membership().statements().iter().any(|(at, statement)| {
        matches!(statement, Statement::Amend(_) | Statement::Replace(_)) && !has(*at)
    });
    if has_later_change {
        return false;
    }

    let mut members = roster.offices().filter_map(|office| roster.known(office));
    members.all(|member| {
        let has_later_removal = member.removals.values().any(|removal| !has(removal.at));
        let is_admitted_again = member.admissions().any(has) && !member.admissions().all(has);
        !has_later_removal && !is_admitted_again
    })
}

/// The policies on one page of a report.
struct PolicyPage {
    /// The last UID of the previous page, or empty.
    after: String,
    limit: usize,
}

impl PolicyPage {
    const ALL: Self = Self { after: String::new(), limit: usize::MAX };
}

/// A full report, or one page of it.
fn full_report(
    state: State<'_>,
    cut: &Cut,
    question: &Question,
    page: &PolicyPage,
    bundle: Option<BundleInputs<'_>>,
) -> Result<DatedReport, CommandError> {
    let uids = uids(state, cut, question.policy.as_deref());
    let offices = cut.member_keys(state.log).len();
    if uids.len().saturating_mul(offices) > HOLDERS_MAX {
        let problem = format!(
            "a report on {} policies in {offices} offices is too large; request one policy at a time",
            uids.len(),
        );
        return Err(CommandError::Invalid { path: "policy".into(), problem });
    }

    let uids = Vec::from_iter(uids.into_iter().filter(|uid| *uid > page.after));
    let selection = Selection { limit: page.limit, ..Selection::of(&uids, ReportDetail::Full) };
    Ok(describe(state, cut, question, &selection, bundle)?.dated)
}

/// The UIDs of the policies that may have existed inside the cut: all, or the one with an ID or UID.
fn uids(state: State<'_>, cut: &Cut, policy: Option<&str>) -> BTreeSet<String> {
    let has = |at| cut.has(state.log.graph(), at);
    match policy {
        Some(id) => {
            let existed = |uid: &String| history::fields_at(state, uid, has).is_some();
            BTreeSet::from_iter(uid_candidates(id).into_iter().find(existed))
        }
        None => &policies::uids(state, &has) | &cut.vanished,
    }
}

/// The UIDs that a policy ID can mean, in order of preference.
fn uid_candidates(id: &str) -> [String; 2] {
    [policy::uid(id), id.to_owned()]
}
