//! Builds a report from its policies' records.
//!
//! Each policy gets a section with up to three parts:
//! - the reported version: the adopted one, with the edits that wrote it and the offices that hold it;
//! - its versions, each with every office's receipt, confirmation and sign-off;
//! - its *compliance*: where it binds on the report's day, and which sign-offs are due.
//!
//! The [`ReportDetail`] leaves out what the caller does not show. A bundle of an older release lacks the parts that its
//! [`ReportRules`] predate, because a verifier must recompute it byte for byte.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::error::{CommandError, invalid};
use fasti_base::ids::{OfficeId, OfficeIdentity};
use fasti_events::status::Status;
use fasti_model::evidence::Question;
use fasti_model::report_rules::ReportRules;
use fasti_model::{
    Compliance, DatedReport, DraftSummary, ErasedView, HolderView, PeriodConfirmation,
    PolicyReport, PolicyState, PolicyView, ReportDetail, ReportView, SignatureView, VersionReport,
    WrittenView,
};
use fasti_policy::{self as policy, Standing};
use fasti_query::views::terms::stated;
use fasti_replication::log::graph::Index;
use fasti_state::State;
use fasti_state::rules::adoption::Scope;
use fasti_state::rules::history;
use fasti_state::rules::record::PolicyRecord;
use fasti_state::rules::record::versions::Listing;
use jiff::civil::Date;

use crate::dates::{Bounds, Writers};
use crate::offices::Offices;
use crate::period_evidence::{DecodedReceipts, PeriodEvidence};
use crate::subject::ReportedVersion;
use crate::{BundleInputs, Cut, HOLDERS_MAX, compliance, effects, stored, unapproved};

/// The part of a report to build.
pub(crate) struct Selection<'a> {
    /// The candidates, in the report's order. Those that did not exist inside the cut are skipped.
    pub(crate) uids: &'a [String],
    /// The limit on the number of sections.
    pub(crate) limit: usize,
    pub(crate) detail: ReportDetail,
    /// The day for standings and duties. The default is the day that the report describes.
    pub(crate) on: Option<Date>,
    /// The only office to report on. The default is all.
    pub(crate) office: Option<OfficeIdentity>,
    /// Policies that fail it are skipped, before any work on their sections.
    pub(crate) search: Option<Search<'a>>,
}

/// Whether a policy is among a search's results.
pub type Search<'a> = &'a dyn Fn(Wording<'_>) -> bool;

/// The words of a policy on a report's day.
#[derive(Clone, Copy)]
pub struct Wording<'a> {
    /// Its ID.
    pub policy: &'a str,
    /// Its title.
    pub title: &'a str,
    /// Its text.
    pub text: &'a str,
}

impl<'a> Selection<'a> {
    /// All of these policies, for all offices and the report's own day.
    pub(crate) fn of(uids: &'a [String], detail: ReportDetail) -> Self {
        Self { uids, limit: usize::MAX, detail, on: None, office: None, search: None }
    }
}

pub(crate) struct Described {
    pub(crate) dated: DatedReport,
    /// By UID, the entries whose receipts a policy's section describes.
    pub(crate) sources: BTreeMap<String, Vec<Index>>,
}

/// The report on the selected policies, as of a cut.
pub(crate) fn describe(
    state: State<'_>,
    cut: &Cut,
    question: &Question,
    selection: &Selection<'_>,
    bundle: Option<BundleInputs<'_>>,
) -> Result<Described, CommandError> {
    let is_whole_log = cut.inside == state.log.graph().now();
    let includes = |at| is_whole_log || cut.has(state.log.graph(), at);
    let rules = match bundle {
        Some(bundle) => bundle.rules,
        None => ReportRules::CURRENT,
    };
    let scope = Scope { includes: &includes, rules, ..Scope::now(state) };
    let mut builder = Builder::new(scope, cut, question, selection, bundle);

    let mut policies = Vec::new();
    let mut compliance = Vec::new();
    let mut drafts = Vec::new();
    let mut sources = BTreeMap::new();
    for uid in selection.uids {
        if policies.len() == selection.limit {
            break;
        }
        let edits = history::edits(state, uid);
        let Some(record) = builder.record(uid, &edits) else { continue };
        if record.lifecycle.is_hidden() {
            drafts.extend(builder.draft_summary(record));
            continue;
        }
        if selection.search.is_some_and(|search| !search(builder.wording(&record))) {
            continue;
        }

        let section = builder.section(record, &edits)?;
        policies.push(section.report);
        compliance.push(section.compliance);
        sources.insert(uid.clone(), section.sources);
    }

    let report = ReportView {
        network: question.network,
        office: question.office,
        name: question.name.clone(),
        made: question.made,
        as_of: question.as_of.clone(),
        heads: cut.hashes(state.log.graph()),
        // The caller adds these, once for all parts of a report.
        unheard: Vec::new(),
        never_confirmed: Vec::new(),
        policies,
        erased: builder.erasures(),
        next: None,
    };
    Ok(Described { dated: DatedReport { report, compliance, drafts }, sources })
}

/// The facts that all sections of one report share.
struct Builder<'a> {
    scope: Scope<'a>,
    cut: &'a Cut,
    selection: &'a Selection<'a>,
    bundle: Option<BundleInputs<'a>>,
    /// When the report was made, in Unix milliseconds.
    made: i64,
    /// The day that the cut describes.
    today: Date,
    /// The day for standings and duties.
    day: Date,
    /// The keys that were members as of the cut.
    member_keys: Vec<OfficeId>,
    offices: Offices<'a>,
    writers: Writers,
    receipts: DecodedReceipts,
    /// The pairs of a version or period and an office so far, which [`HOLDERS_MAX`] limits.
    pairs: usize,
}

/// One policy's part of the report.
struct Section {
    report: PolicyReport,
    compliance: Option<Compliance>,
    /// See [`Described::sources`].
    sources: Vec<Index>,
}

/// A section's description of its [`ReportedVersion`].
#[derive(Default)]
struct SubjectPart {
    written: Vec<WrittenView>,
    holders: Vec<HolderView>,
    sources: Vec<Index>,
}

#[derive(Default)]
struct VersionsPart {
    versions: Vec<VersionReport>,
    /// The number of older versions that are not listed.
    omitted: u64,
    compliance: Option<Compliance>,
    /// The entries of the latest version, and the later edits that a system may hold.
    sources: Vec<Index>,
}

impl<'a> Builder<'a> {
    fn new(
        scope: Scope<'a>,
        cut: &'a Cut,
        question: &Question,
        selection: &'a Selection<'a>,
        bundle: Option<BundleInputs<'a>>,
    ) -> Self {
        let state = scope.state;
        let today = scope.day_at(cut.time(state.log.graph(), question));
        let day = selection.on.unwrap_or(today);

        let mut offices = Offices::new(state, cut, day).only(selection.office);
        if scope.rules.has_adopted_facts {
            offices.find_closures(scope, today);
        }

        Self {
            scope,
            cut,
            selection,
            bundle,
            made: question.made,
            today,
            day,
            member_keys: cut.member_keys(state.log),
            offices,
            writers: Writers::of(state.log),
            receipts: DecodedReceipts::default(),
            pairs: 0,
        }
    }

    fn is_full(&self) -> bool {
        self.selection.detail == ReportDetail::Full
    }

    /// `None` if the policy did not exist inside the cut. `edits` are all of its edits, also those outside.
    fn record(&self, uid: &str, edits: &[Index]) -> Option<PolicyRecord<'a>> {
        let mut record = PolicyRecord::at(self.scope, uid, self.today);

        if self.can_use_stored_copy(uid, edits)
            && let Some(copy) = self.scope.state.calendars.projection().working_copy(uid)
        {
            record = record.with_working(copy);
        }
        let mut record = record.existing()?.with_closures(&self.offices.closures);
        record.listing = self.listing(&record);
        Some(record)
    }

    fn listing(&self, record: &PolicyRecord<'_>) -> Listing {
        match self.selection.detail {
            ReportDetail::Full => Listing::All,
            // The confirmations of a past day can be those of an earlier version.
            ReportDetail::Overview if self.day < self.today => Listing::All,
            ReportDetail::Overview => Listing::Brief,
            // The schedule for a given day says whether the first version is later than that day.
            ReportDetail::Schedule if self.selection.on.is_some() => Listing::All,
            ReportDetail::Schedule if record.all_sign_offs().is_empty() => Listing::Latest,
            // A row says which sign-offs are for another version.
            ReportDetail::Schedule => Listing::Signable,
        }
    }

    /// Whether the stored working copy can stand for a merge of the edits inside the cut. A full report always merges them.
    fn can_use_stored_copy(&self, uid: &str, edits: &[Index]) -> bool {
        let includes = self.scope.includes;
        let State { log, calendars } = self.scope.state;
        !self.is_full()
            && !edits.is_empty()
            && edits.iter().all(|at| includes(*at))
            && !calendars.private().contains(uid)
            && !calendars.awaits_merge(log, uid)
    }

    fn wording<'r>(&self, record: &'r PolicyRecord<'_>) -> Wording<'r> {
        let content = stated(record);
        Wording {
            policy: &record.view().policy,
            title: record.title_in(content, self.day).unwrap_or_default(),
            text: compliance::text_on(content, self.day).unwrap_or_default(),
        }
    }

    /// Only an overview lists drafts. It omits private ones, and those that their authors discarded by canceling them.
    fn draft_summary(&self, record: PolicyRecord<'_>) -> Option<DraftSummary> {
        let is_overview = self.selection.detail == ReportDetail::Overview;
        if !is_overview || self.scope.state.calendars.private().contains(&record.uid) {
            return None;
        }
        let content = &record.view().content;
        if Status::has_cancellation(content) {
            return None;
        }

        let text = policy::text::of(content).unwrap_or_default().to_owned();
        let stage = record.stage();
        let PolicyView { policy, title, state, .. } = record.into_view();
        Some(DraftSummary { policy, title, state, stage, text })
    }

    fn section(
        &mut self,
        record: PolicyRecord<'_>,
        edits: &[Index],
    ) -> Result<Section, CommandError> {
        // An overview needs the holders of a revocation, which is no version.
        let has_subject = self.is_full() || record.lifecycle.is_refused();
        let subject = if has_subject { self.subject(&record) } else { SubjectPart::default() };

        let versions = if self.scope.rules.has_versions {
            self.count_pairs(record.versions().listed.len() * self.member_keys.len())?;
            self.versions(&record, edits, &subject.holders)
        } else {
            VersionsPart::default()
        };

        // The first period of each office is counted with its version.
        let periods = versions.compliance.as_ref().map_or(0, |all| all.confirmations.len());
        self.count_pairs(periods.saturating_sub(self.member_keys.len()))?;

        let mut report = PolicyReport {
            policy: record.into_view(),
            written: subject.written,
            holders: subject.holders,
            versions: versions.versions,
            omitted_versions: versions.omitted,
        };
        self.bound_signature_times(&mut report);

        let sources = [subject.sources, versions.sources].concat();
        Ok(Section { report, compliance: versions.compliance, sources })
    }

    fn subject(&self, record: &PolicyRecord<'_>) -> SubjectPart {
        let rules = self.scope.rules;
        let log = self.scope.state.log;
        let subject = if rules.has_adopted_facts {
            ReportedVersion::of(record)
        } else {
            ReportedVersion::approved_or_latest(record)
        };

        let written = if self.is_full() { subject.written(record) } else { Vec::new() };
        let holders = match (subject.sources.first(), self.bundle) {
            (None, _) => Vec::new(),
            // Release 0.1 had no receipts, and found the holders from acknowledgments.
            (Some(source), Some(bundle)) if !rules.has_versions => {
                stored::holders(log, bundle.acknowledgments, self.cut, &self.member_keys, source[0])
            }
            (Some(_), _) => self.offices.holders(subject.content, &subject.sources),
        };
        SubjectPart { written, holders, sources: subject.sources.concat() }
    }

    fn count_pairs(&mut self, pairs: usize) -> Result<(), CommandError> {
        self.pairs += pairs;
        if self.pairs > HOLDERS_MAX {
            let problem = format!(
                "the report would have more than {HOLDERS_MAX} pairs of a version and an office; ask for one policy at a time"
            );
            return Err(invalid("policy", problem));
        }
        Ok(())
    }

    fn versions(
        &self,
        record: &PolicyRecord<'_>,
        edits: &[Index],
        holders: &[HolderView],
    ) -> VersionsPart {
        let all = record.versions();
        let has_timelines = self.scope.rules.has_timelines;
        let mut compliance = has_timelines
            .then(|| compliance::of(record, &self.offices, self.day, self.selection.detail));

        // A superseded policy has an adopted version, but no current one.
        let is_superseded = match &compliance {
            Some(compliance) => compliance.standing == Standing::Superseded,
            None => record.view().state == PolicyState::Superseded,
        };
        let current = if is_superseded { None } else { all.adopted };

        // Release 0.2 did not ask whether a confirmed version had been merged with other edits.
        let merged_edits = if has_timelines { edits } else { &[] };
        let mut versions = Vec::new();
        for (position, version) in all.listed.iter().enumerate() {
            let is_current = current == Some(position);
            let edits = (record.uid.as_str(), merged_edits);
            versions.push(self.offices.report(edits, version, is_current, compliance.as_ref()));
        }

        let latest = all.latest.map(|position| &all.listed[position]);
        let mut sources = latest.map(|version| version.sources.concat()).unwrap_or_default();

        if let Some(compliance) = &mut compliance {
            if self.scope.rules.has_periods {
                let unapproved = unapproved::find(record, &self.offices, self.day);
                sources.extend(unapproved.edits);
                compliance.unapproved_at = unapproved.names;
                compliance.confirmations = self.confirmations(record, compliance, &versions);
            }
            compliance.evidence_keys =
                self.offices.evidence_keys(holders, &versions, &compliance.confirmations);
            self.add_newer_facts(compliance, record);
        }
        VersionsPart { versions, omitted: all.omitted, compliance, sources }
    }

    /// The periods of each office that the policy concerns. Empty unless a version was adopted.
    fn confirmations(
        &self,
        record: &PolicyRecord<'_>,
        compliance: &Compliance,
        versions: &[VersionReport],
    ) -> Vec<PeriodConfirmation> {
        let (Some(_), Some(latest)) = (record.adopted(), compliance.latest) else {
            return Vec::new();
        };
        let Self { offices, receipts, day, .. } = self;
        let evidence = PeriodEvidence { record, offices, receipts, versions, latest, day: *day };

        // A schedule for given days can span several periods.
        let is_brief = match self.selection.detail {
            ReportDetail::Full => false,
            ReportDetail::Schedule => self.selection.on.is_none(),
            ReportDetail::Overview => true,
        };

        let rows = compliance.offices.iter().chain(&compliance.former_offices);
        let listed: BTreeSet<OfficeId> = rows.map(|row| row.office).collect();
        let concerned = offices.counted().filter(|office| listed.contains(&office.newest_key));
        concerned.flat_map(|office| evidence.of_office(office, is_brief)).collect()
    }

    /// Adds the facts that releases after 0.3 introduced.
    fn add_newer_facts(&self, compliance: &mut Compliance, record: &PolicyRecord<'_>) {
        let rules = self.scope.rules;
        if rules.has_adopted_facts {
            compliance::add_adoption(compliance, record);
        }
        if self.is_full() && rules.has_effects {
            compliance.version_effects = effects::of_versions(record);
            effects::add_to_refusals(record, &mut compliance.refusals);
        }
        if !rules.has_adopted_states {
            compliance::remove_codes(compliance);
        }
    }

    /// Adds time bounds to a section's approvals, proposals and edits.
    fn bound_signature_times(&self, report: &mut PolicyReport) {
        let PolicyView { approved, proposed, .. } = &mut report.policy;
        for decision in approved.iter_mut().chain(proposed) {
            decision.by.iter_mut().for_each(|by| self.bound_time(by));
        }
        for edit in &mut report.written {
            self.bound_time(&mut edit.by);
        }

        if !self.is_full() || !self.scope.rules.has_adopted_facts {
            return;
        }
        for version in report.versions.iter_mut().filter(|version| version.approved) {
            let mut in_effect = report.policy.approved.iter().flat_map(|approval| &approval.by);
            match in_effect.find(|by| by.entry == version.by.entry) {
                Some(bounded) => version.by.clone_from(bounded),
                None => self.bound_time(&mut version.by),
            }
        }
    }

    /// Adds the [`Bounds`] that other offices' entries put on a signature's time. A schedule does not show them.
    fn bound_time(&self, by: &mut SignatureView) {
        if self.selection.detail == ReportDetail::Schedule {
            return;
        }
        let graph = self.scope.state.log.graph();
        let Some(at) = graph.index(&by.entry) else { return };

        let bounds = Bounds::of(graph, &self.writers, &self.cut.inside, self.made, at);
        by.not_before = bounds.not_before;
        by.impossible = bounds.impossible;
    }

    /// The accepted erasures inside the cut, oldest first.
    fn erasures(&self) -> Vec<ErasedView> {
        let log = self.scope.state.log;
        let mut all = Vec::new();
        for &at in log.erasures().all() {
            if log.is_accepted(at) && self.cut.has(log.graph(), at) {
                let mut by = history::signature(log, at);
                self.bound_time(&mut by);
                all.push(ErasedView { by, events: history::count_erased(log, at) });
            }
        }
        all.sort_by_key(|erasure| (erasure.by.time, erasure.by.entry));
        all
    }
}
