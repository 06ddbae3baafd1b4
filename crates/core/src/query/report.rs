//! The compliance report: which version of each policy was approved, by whom and when, who wrote it, and which offices held it.
//!
//! A report is as of now, of a time, or of given log entries. Its [`Cut`] selects the entries that it covers. It follows only from
//! those and from offices' signed acknowledgments, so any node with the same inputs builds the same report. A *bundle* is a report
//! with those inputs, which [`proof`] verifies offline.

mod authors;
pub(crate) mod cached;
mod calendar;
mod compliance;
mod confirmed;
mod dates;
mod earlier;
mod effects;
mod excerpt;
mod gather;
mod legacy;
pub(crate) mod network;
mod offices;
mod outline;
mod past;
mod planned;
pub mod proof;
mod review;
mod subject;
mod workbook;

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::error::CommandError;
use fasti_base::ids::{EntryHash, OfficeId, OfficeIdentity};
use fasti_events::status::Status;
use fasti_policy::{self as policy, Standing};
use fasti_replication::gossip::latest::LatestNotices;
use fasti_replication::log::graph::{Clock, Graph, Index};
use fasti_replication::replica::Replica;
use fasti_replication::statement::Statement;
use jiff::civil::Date;

pub(crate) use self::excerpt::{receipt_proof, signed_runs};
use self::gather::gather;
use self::offices::Offices;
use self::subject::Subject;
use crate::model::command::{EvidenceQuery, POLICIES_AT_ONCE, ReportQuery, Reported};
use crate::model::evidence::{Evidence, Question};
use crate::model::report_rules::{ReportRules, bundle_version};
use crate::model::{
    AsOf, DatedReport, DraftSummary, ErasedView, PolicyReport, PolicyState, PolicyView,
    ReportDetail, ReportView, SignatureView,
};
use crate::query::report::dates::{Bounds, Writers};
use crate::state::CalendarState;
use crate::state::rules::adoption::Scope;
use crate::state::rules::record::PolicyRecord;
use crate::state::rules::record::versions::Listing;
use crate::state::rules::{history, policies};

/// The limit on the pairs of a policy and an office in a report: 10,000 policies at 100 offices. It bounds the memory for
/// verifying an untrusted bundle.
const HOLDERS_MAX: usize = 1_000_000;

/// The inputs that only a bundle's report has.
#[derive(Clone, Copy)]
pub(crate) struct Bundle<'a> {
    rules: ReportRules,
    /// Each office's latest one, from which release 0.1 finds the holders.
    acknowledgments: &'a LatestNotices,
}

/// A report, and the entries whose receipt its latest versions and its holders describe.
struct Described {
    dated: DatedReport,
    /// By UID.
    sources: BTreeMap<String, Vec<Index>>,
}

/// What had been written, as far as a report looks.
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
}

/// One page of a report or, if later membership changes would distort it, the inputs for building it from a snapshot.
pub(crate) fn report(
    log: &Replica,
    calendars: &CalendarState,
    query: ReportQuery,
    now: i64,
) -> Result<Reported, CommandError> {
    let ReportQuery { policy, as_of, after } = query;
    let (mut cut, question) = look(log, calendars, EvidenceQuery { policy, as_of }, now)?;
    let mut after_uid = String::new();
    if let Some((heads, uid)) = after {
        cut = cut.again(log.graph(), &heads);
        after_uid = uid;
    }

    if stands_alone(log, &cut) {
        let page = Some((after_uid, POLICIES_AT_ONCE));
        view(log, calendars, &cut, &question, page, None)
            .map(|dated| Reported::Report(dated.report))
    } else {
        Ok(Reported::Evidence(Box::new(gather(log, calendars, cut, question))))
    }
}

/// The inputs of a bundle, except the entries themselves, which are on the disk.
pub(crate) fn evidence(
    log: &Replica,
    calendars: &CalendarState,
    query: EvidenceQuery,
    now: i64,
) -> Result<Box<Evidence>, CommandError> {
    let (cut, question) = look(log, calendars, query, now)?;
    if cut.heads.is_empty() {
        let problem = "the network did not exist at that time".into();
        return Err(CommandError::Invalid { path: "as_of".into(), problem });
    }
    let evidence = gather(log, calendars, cut, question);
    gather::check_bodies(log, calendars, &evidence)?;
    Ok(Box::new(evidence))
}

/// The report of a replica that holds only the entries that the question concerns.
pub(crate) fn report_of_all(
    log: &Replica,
    calendars: &CalendarState,
    bundle: Bundle<'_>,
    question: &Question,
) -> Result<DatedReport, CommandError> {
    let cut = Cut::of(log.graph(), log.graph().now(), &question.as_of);
    view(log, calendars, &cut, question, None, Some(bundle))
}

/// Turns a query into the entries that it covers, and the question that a bundle signs.
fn look(
    log: &Replica,
    calendars: &CalendarState,
    query: EvidenceQuery,
    now: i64,
) -> Result<(Cut, Question), CommandError> {
    let EvidenceQuery { policy, as_of } = query;
    // An ID that never existed is probably mistyped, so it is an error and not an empty report.
    if let Some(id) = &policy {
        policies::find(log, calendars, id)?;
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

/// With all policies, or with `some`: those after a uid, at most so many.
fn view(
    log: &Replica,
    calendars: &CalendarState,
    cut: &Cut,
    question: &Question,
    some: Option<(String, usize)>,
    bundle: Option<Bundle<'_>>,
) -> Result<DatedReport, CommandError> {
    let uids = uids(log, calendars, cut, question.policy.as_deref());
    let offices = offices(log, cut);
    if uids.len().saturating_mul(offices.len()) > HOLDERS_MAX {
        let problem = format!(
            "a report on {} policies in {} offices is too large; request one policy at a time",
            uids.len(),
            offices.len()
        );
        return Err(CommandError::Invalid { path: "policy".into(), problem });
    }
    let (after, limit) = some.unwrap_or((String::new(), usize::MAX));
    let uids: Vec<String> = uids.into_iter().filter(|uid| *uid > after).collect();
    let selection = (&uids[..], limit, ReportDetail::Full);
    Ok(describe(log, calendars, cut, question, selection, (None, None), bundle)?.dated)
}

/// The report on the first `limit` of these policies that existed, optionally for another day and for one office.
fn describe(
    log: &Replica,
    calendars: &CalendarState,
    cut: &Cut,
    question: &Question,
    (uids, limit, detail): (&[String], usize, ReportDetail),
    (on, office): (Option<Date>, Option<OfficeIdentity>),
    bundle: Option<Bundle<'_>>,
) -> Result<Described, CommandError> {
    let offices = offices(log, cut);
    let is_whole = cut.inside == log.graph().now();
    let has = |at| is_whole || cut.has(log.graph(), at);
    let writers = Writers::of(log);
    let dated = |by: &mut SignatureView| {
        if detail == ReportDetail::Schedule {
            return;
        }
        let Some(at) = log.graph().index(&by.entry) else { return };
        let bounds = Bounds::of(log.graph(), &writers, &cut.inside, question.made, at);
        (by.not_before, by.impossible) = (bounds.not_before, bounds.impossible);
    };
    let rules =
        bundle.map_or_else(|| ReportRules::of_node(&question.version), |bundle| bundle.rules);
    let scope = Scope { includes: &has, rules, ..Scope::now(log, calendars) };
    let today = scope.day_at(cut.time(log.graph(), question));
    let day = on.unwrap_or(today);
    let mut audience = Offices::new(log, calendars, cut, day).only(office);
    if rules.has_adopted_facts {
        audience.find_closures(scope, today);
    }
    let (mut policies, mut compliance, mut rows) = (Vec::new(), Vec::new(), 0);
    let mut drafts = Vec::new();
    let mut all_sources = BTreeMap::new();
    let is_full = detail == ReportDetail::Full;
    let listing = match detail {
        ReportDetail::Full => Listing::All,
        ReportDetail::Overview => Listing::Brief,
        // The schedule for a given day says whether the first version is later than that day.
        ReportDetail::Schedule if on.is_some() => Listing::All,
        ReportDetail::Schedule => Listing::Latest,
    };
    for uid in uids {
        if policies.len() == limit {
            break;
        }
        let mut edits = history::edits(log, calendars, uid);
        // The stored merge spares an overview reading every edit.
        let is_stored = !is_full
            && !edits.is_empty()
            && edits.iter().all(|at| has(*at))
            && !calendars.private().contains(uid)
            && !calendars.awaits_merge(log, uid);
        let mut record = PolicyRecord::at(scope, uid, today);
        record.listing = listing;
        if let Some(copy) = is_stored.then(|| calendars.projection().working_copy(uid)).flatten() {
            record = record.with_working(copy);
        }
        let Some(record) = record.existing() else { continue };
        let record = record.with_closures(&audience.closures);
        let policy = record.view();
        if record.lifecycle.is_hidden() {
            if detail == ReportDetail::Overview
                && !calendars.private().contains(uid)
                && !Status::has_cancellation(&policy.content)
            {
                let text = policy::text::of(&policy.content).unwrap_or_default().to_owned();
                let stage = record.stage();
                let PolicyView { policy, title, state, .. } = record.into_view();
                drafts.push(DraftSummary { policy, title, state, stage, text });
            }
            continue;
        }
        let (mut written, mut holders) = (Vec::new(), Vec::new());
        let mut sources = Vec::new();
        // An overview needs the holders of a revocation, which is no version.
        if is_full || record.lifecycle.is_refused() {
            let subject = if rules.has_adopted_facts {
                Subject::of(&record)
            } else {
                Subject::approved_or_latest(&record)
            };
            if is_full {
                written = subject.written(&record);
            }
            sources = subject.sources.concat();
            holders = match (subject.sources.first(), bundle) {
                (None, _) => Vec::new(),
                (Some(source), Some(bundle)) if !rules.has_versions => {
                    legacy::holders(log, bundle.acknowledgments, cut, &offices, source[0])
                }
                (Some(_), _) => audience.holders(subject.content, &subject.sources),
            };
        }
        let (mut versions, mut omitted_versions, mut audit) = (Vec::new(), 0, None);
        if rules.has_versions {
            let all = record.versions();
            sources.extend(all.latest.iter().flat_map(|nth| all.listed[*nth].sources.concat()));
            if !rules.has_timelines {
                edits.clear();
            }
            rows += all.listed.len() * offices.len();
            if rows > HOLDERS_MAX {
                let problem = format!(
                    "the report would have more than {HOLDERS_MAX} pairs of a version and an office; ask for one policy at a time"
                );
                return Err(CommandError::Invalid { path: "policy".into(), problem });
            }
            audit = rules.has_timelines.then(|| compliance::of(&record, &audience, day, detail));
            let current = all.adopted.filter(|_| match &audit {
                Some(audit) => audit.standing != Standing::Superseded,
                None => policy.state != PolicyState::Superseded,
            });
            let numbered = all.listed.iter().enumerate();
            versions.extend(numbered.map(|(nth, version)| {
                audience.report((uid, &edits), version, current == Some(nth), audit.as_ref())
            }));
            omitted_versions = all.omitted;
            if let Some(audit) = &mut audit {
                audit.evidence_keys = audience.evidence_keys(&holders, &versions);
                if rules.has_adopted_facts {
                    compliance::add_adoption(audit, &record);
                }
                if is_full && rules.has_effects {
                    audit.version_effects = effects::of_versions(&record);
                    effects::add_to_refusals(&record, &mut audit.refusals);
                }
            }
        }
        let mut policy = record.into_view();
        let PolicyView { approved, proposed, .. } = &mut policy;
        (approved.iter_mut().chain(proposed).flat_map(|version| &mut version.by))
            .chain(written.iter_mut().map(|edit| &mut edit.by))
            .for_each(dated);
        for version in versions
            .iter_mut()
            .filter(|version| version.approved && is_full && rules.has_adopted_facts)
        {
            let mut known = policy.approved.iter().flat_map(|approval| &approval.by);
            match known.find(|by| by.entry == version.by.entry) {
                Some(by) => version.by.clone_from(by),
                None => dated(&mut version.by),
            }
        }
        all_sources.insert(uid.clone(), sources);
        compliance.push(audit);
        policies.push(PolicyReport { policy, written, holders, versions, omitted_versions });
    }
    let mut erased = erased(log, cut);
    erased.iter_mut().for_each(|it| dated(&mut it.by));
    let report = ReportView {
        network: question.network,
        office: question.office,
        name: question.name.clone(),
        made: question.made,
        as_of: question.as_of.clone(),
        heads: cut.hashes(log.graph()),
        policies,
        erased,
        next: None,
    };
    Ok(Described { dated: DatedReport { report, compliance, drafts }, sources: all_sources })
}

/// The accepted erasures inside the cut, oldest first.
fn erased(log: &Replica, cut: &Cut) -> Vec<ErasedView> {
    let counts = |at: &&Index| log.is_accepted(**at) && cut.has(log.graph(), **at);
    let view = |at: &Index| {
        let events = history::count_erased(log, *at);
        ErasedView { by: history::signature(log, *at), events }
    };
    let mut all: Vec<ErasedView> = log.erasures().all().iter().filter(counts).map(view).collect();
    all.sort_by_key(|erasure| (erasure.by.time, erasure.by.entry));
    all
}

/// The UIDs of the policies that may have existed inside the cut: all, or the one with an ID or UID.
fn uids(
    log: &Replica,
    calendars: &CalendarState,
    cut: &Cut,
    policy: Option<&str>,
) -> BTreeSet<String> {
    let has = |at| cut.has(log.graph(), at);
    match policy {
        Some(id) => {
            let existed = |uid: &String| history::fields_at(log, calendars, uid, has).is_some();
            BTreeSet::from_iter(uid_candidates(id).into_iter().find(existed))
        }
        None => &policies::uids(log, calendars, &has) | &cut.vanished,
    }
}

/// The UIDs that a policy ID can mean, in order of preference.
fn uid_candidates(id: &str) -> [String; 2] {
    [policy::uid(id), id.to_owned()]
}

/// The keys that were members as of the cut.
fn offices(log: &Replica, cut: &Cut) -> Vec<OfficeId> {
    let roster = log.roster();
    let all = roster.members().iter().chain(roster.removed());
    let was_member = all.filter(|(_, member)| {
        let has = |at| cut.has(log.graph(), at);
        member.admissions().any(has) && !member.removals.values().any(|removal| has(removal.at))
    });
    was_member.map(|(office, _)| *office).collect()
}
