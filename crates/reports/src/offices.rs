//! Each office's evidence for a policy version: when it received it, confirmed it and signed it off.
//!
//! The evidence is signed log entries. An office has *received* an entry if it wrote a descendant, such as a receipt. It has
//! confirmed it if a receipt says that its systems got it, and it signs off when it has implemented the policy.
//!
//! A version's [`VersionSource`] is a set of entries that together give its content, so an office needs evidence for each of them.
//! The [`Cut`] has the entries that the report covers.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::error::Object;
use fasti_base::ids::{EntryHash, OfficeId, OfficeIdentity};
use fasti_model::{
    Compliance, EvidenceView, HolderView, OfficeEvidence, PeriodConfirmation, VersionReport,
    VersionTotals,
};
use fasti_policy::DutyState;
use fasti_policy::duties::Request;
use fasti_policy::timeline::Timeline;
use fasti_replication::bodies::receipts::{Claim, RECEIPTS};
use fasti_replication::log::graph::Index;
use fasti_replication::membership::roster::Member;
use fasti_replication::replica::Replica;
use fasti_replication::statement::{Role, Statement};
use fasti_state::State;
use fasti_state::calendars::acknowledgments::notice_time;
use fasti_state::rules::adoption::Scope;
use fasti_state::rules::history;
use fasti_state::rules::record::versions::{PolicyVersion, VersionSource};
use jiff::civil::Date;

use crate::Cut;
use crate::confirmed::ConfirmedEdits;

/// The offices that had been admitted as of a report.
pub(crate) struct Offices<'a> {
    state: State<'a>,
    cut: &'a Cut,
    /// The report's day.
    day: Date,
    /// Sorted by name.
    all: Vec<Office>,
    /// Whether a request named the office, which then counts even if it was removed.
    is_named: bool,
    /// The day on which each former office was removed.
    pub(crate) closures: BTreeMap<OfficeIdentity, Date>,
}

/// One office across key rotations.
pub(crate) struct Office {
    /// Stays the same when the office changes its key.
    pub(crate) origin: OfficeIdentity,
    keys: Vec<OfficeId>,
    /// The keys that were members. Empty for a removed office.
    member_keys: Vec<OfficeId>,
    pub(crate) newest_key: OfficeId,
    pub(crate) is_auditor: bool,
    /// The time of its first admission, in Unix milliseconds.
    pub(crate) admitted: i64,
    /// For an office in [`Offices::closures`], the entry that removed its last key.
    pub(crate) removal: Option<Index>,
}

/// The entries that confirm or sign off one version, grouped once for all offices.
struct VersionEvidence<'a> {
    /// For each entry of the version's sources, the receipts that confirm it.
    confirmations: BTreeMap<Index, ByAuthor>,
    sign_offs: ByAuthor,
    /// Each source, with the edits that may have been merged with it.
    sources: Vec<(&'a VersionSource, ConfirmedEdits<'a>)>,
}

/// Entries by the key that signed them.
type ByAuthor = BTreeMap<OfficeId, Vec<Index>>;

impl Office {
    /// `members` are the keys of all members as of the report.
    fn new(
        log: &Replica,
        origin: OfficeIdentity,
        keys: Vec<OfficeId>,
        members: &BTreeSet<OfficeId>,
    ) -> Self {
        let roster = log.roster();
        // Prefer a member's key, and then one that was not replaced.
        let is_replaced = |old: &OfficeId| keys.iter().any(|new| roster.succeeds(new, old));
        let newest = keys.iter().min_by_key(|key| (!members.contains(key), is_replaced(key), *key));
        let member = newest.and_then(|key| roster.known(key));

        let known = keys.iter().filter_map(|key| roster.known(key));
        let admissions = known.flat_map(Member::admissions);
        let admitted = admissions.map(|at| log.graph().node(at).time).min();

        Self {
            origin,
            member_keys: keys.iter().copied().filter(|key| members.contains(key)).collect(),
            newest_key: newest.copied().unwrap_or(origin.first_key()),
            is_auditor: member.is_some_and(|member| member.roles == [Role::Auditor]),
            admitted: admitted.unwrap_or_default(),
            keys,
            removal: None,
        }
    }

    /// The day on which it became a member.
    pub(crate) fn joined(&self, scope: Scope<'_>) -> Date {
        scope.day_at(self.admitted)
    }

    pub(crate) fn keys(&self) -> &[OfficeId] {
        &self.keys
    }

    pub(crate) fn has_key(&self, key: &OfficeId) -> bool {
        self.keys.contains(key)
    }

    pub(crate) fn is_removed(&self) -> bool {
        self.member_keys.is_empty()
    }
}

impl<'a> Offices<'a> {
    pub(crate) fn new(state: State<'a>, cut: &'a Cut, day: Date) -> Self {
        let log = state.log;
        let graph = log.graph();
        let roster = log.roster();
        let mut by_origin: BTreeMap<OfficeIdentity, Vec<OfficeId>> = BTreeMap::new();
        for (key, member) in roster.members().iter().chain(roster.removed()) {
            if member.admissions().any(|at| cut.has(graph, at)) {
                by_origin.entry(roster.origin(graph, *key, &cut.heads)).or_default().push(*key);
            }
        }

        let members: BTreeSet<OfficeId> = cut.member_keys(log).into_iter().collect();
        let office = |(origin, keys)| Office::new(log, origin, keys, &members);
        let mut all: Vec<Office> = by_origin.into_iter().map(office).collect();
        all.sort_by_cached_key(|office| (log.name_of(&office.newest_key), office.origin));
        Self { state, cut, day, all, is_named: false, closures: BTreeMap::new() }
    }

    /// Keeps only the office that a request named, if it named one.
    pub(crate) fn only(mut self, named: Option<OfficeIdentity>) -> Self {
        self.all.retain(|office| named.is_none_or(|named| named == office.origin));
        Self { is_named: named.is_some(), ..self }
    }

    /// Makes former offices count for the days before their removal.
    pub(crate) fn find_closures(&mut self, scope: Scope<'_>, today: Date) {
        if self.is_named {
            return;
        }

        let roster = self.state.log.roster();
        for office in self.all.iter_mut().filter(|office| office.is_removed()) {
            let removals = office.keys.iter().filter_map(|key| roster.known(key)?.removal());
            office.removal = removals.max_by_key(|removal| removal.time).map(|removal| removal.at);
            if let Some(removal) = office.removal {
                self.closures.insert(office.origin, scope.day_of(removal).min(today));
            }
        }
    }

    /// The members and all former ones, sorted by name.
    pub(crate) fn all(&self) -> &[Office] {
        &self.all
    }

    /// The members, and the former ones that count.
    pub(crate) fn counted(&self) -> impl Iterator<Item = &Office> {
        self.all
            .iter()
            .filter(|office| self.is_named || !office.is_removed() || office.removal.is_some())
    }

    /// Whether an office had closed by the report's day.
    pub(crate) fn is_closed(&self, office: &Office) -> bool {
        self.closures.get(&office.origin).is_some_and(|closed| *closed <= self.day)
    }

    /// The member keys in the audience of some content, and since when each has had one of these sources. An office that
    /// closed later stays listed.
    pub(crate) fn holders(&self, content: &Object, sources: &[VersionSource]) -> Vec<HolderView> {
        let mut holders = Vec::new();
        for office in self.audience(content) {
            let has_closed = office.removal.is_some();
            let mut received = self.received(office, sources);
            if has_closed {
                received.take_if(|evidence| evidence.cut_off);
            }

            // A closed office has no member key. It is listed under its last one, if it had the content or should have had it.
            let held_before_closing = has_closed && received.is_some();
            let is_former = held_before_closing || self.closed_after(office, sources);
            let keys = office.member_keys.iter().chain(is_former.then_some(&office.newest_key));

            let since = received.as_ref().map(|evidence| evidence.time);
            // An acknowledgment has no entry, but a later entry may prove the same.
            let entry = received.and_then(|evidence| {
                evidence.entry.or_else(|| {
                    first_completed(sources, |at| self.first_descendant(office, at))?.entry
                })
            });
            holders.extend(keys.map(|key| HolderView {
                office: *key,
                name: self.state.log.name_of(key),
                since,
                entry,
            }));
        }
        holders.sort_by_key(|holder| holder.office);
        holders
    }

    /// Each office's evidence for one version. `edits` are the policy's UID and the edits that may have been merged with the version.
    pub(crate) fn report(
        &self,
        edits: (&str, &[Index]),
        version: &PolicyVersion,
        is_current: bool,
        compliance: Option<&Compliance>,
    ) -> VersionReport {
        let log = self.state.log;
        let graph = log.graph();
        let implement_by = self.implement_by(version, is_current);
        let overdue = compliance.map(overdue_offices).unwrap_or_default();
        // In a bundle of release 0.2, each version needs its own sign-off.
        let is_due = compliance.is_none() && implement_by.is_some_and(|due| due < self.day);

        let mut evidence = self.version_evidence(edits, version);
        let mut offices = Vec::new();
        for office in self.audience(&version.content) {
            let key = office.newest_key;
            let removed = office.is_removed();
            let auditor = office.is_auditor;
            let received = self.received(office, &version.sources);
            if removed && received.is_none() && !self.closed_after(office, &version.sources) {
                continue;
            }

            let confirmed = self.confirmed(office, &mut evidence);
            let signed_off =
                self.first_by(office, &evidence.sign_offs).map(|found| self.with_details(found));
            let lacks_sign_off = signed_off.as_ref().is_none_or(|evidence| evidence.cut_off);
            let has_missed_version = is_due && !auditor && !removed && lacks_sign_off;
            let is_late = overdue.contains(&key) || has_missed_version;

            offices.push(OfficeEvidence {
                office: key,
                name: log.name_of(&key),
                auditor,
                removed,
                received,
                confirmed,
                overdue: is_current && is_late,
                signed_off,
            });
        }

        let title = version.content.get("title").and_then(|title| title.as_str());
        let first_source = version.sources.iter().take(1).flatten().copied();
        let last_entry = first_source.max_by_key(|at| (graph.node(*at).time, graph.node(*at).hash));
        VersionReport {
            version: version.digest.clone(),
            title: title.unwrap_or_default().to_owned(),
            approved: version.is_approved,
            current: is_current,
            by: history::signature(log, last_entry.unwrap_or_default()),
            implement_by: implement_by.map(|day| day.to_string()),
            totals: totals(&offices),
            offices,
        }
    }

    fn version_evidence<'v>(
        &'v self,
        edits: (&'v str, &[Index]),
        version: &'v PolicyVersion,
    ) -> VersionEvidence<'v> {
        let mut confirmations = BTreeMap::new();
        for &at in version.sources.iter().flatten() {
            let receipts = self.state.calendars.receipts().naming(at, Claim::Confirmed);
            confirmations.insert(at, self.by_author(receipts));
        }

        let sign_offs = self.by_author(version.sign_offs.clone());
        let with_rivals =
            |source| (source, ConfirmedEdits::among(self.state, edits, version, source));
        let sources = version.sources.iter().map(with_rivals).collect();
        VersionEvidence { confirmations, sign_offs, sources }
    }

    /// The first receipt with which an office had confirmed a whole source, unless it was sent a merge with other content.
    fn confirmed(
        &self,
        office: &Office,
        version: &mut VersionEvidence<'_>,
    ) -> Option<EvidenceView> {
        let VersionEvidence { confirmations, sources, .. } = version;
        let of_each_source = sources.iter_mut().filter_map(|(source, rivals)| {
            let evidence = completed(source, |at| self.first_by(office, &confirmations[&at]))?;
            let receipt = self.state.log.graph().index(&evidence.entry?)?;
            rivals.was_sent(&office.keys, receipt).then_some(evidence)
        });
        of_each_source.min_by_key(rank)
    }

    /// The earliest of these entries that one of an office's keys signed.
    fn first_by(&self, office: &Office, entries: &ByAuthor) -> Option<EvidenceView> {
        self.earliest(office.keys.iter().filter_map(|key| entries.get(key)).flatten().copied())
    }

    /// The due day of a version's first sign-off request or, for the current version, of the latest one whose period has begun.
    fn implement_by(&self, version: &PolicyVersion, is_current: bool) -> Option<Date> {
        let requests = Request::all(&version.content);
        let running = requests.iter().rfind(|request| is_current && request.period <= self.day);
        running.or(requests.first()).map(|request| request.due)
    }

    /// The key that signed each piece of evidence, where it is not the key that its office is listed under. See
    /// [`Compliance::evidence_keys`].
    pub(crate) fn evidence_keys(
        &self,
        holders: &[HolderView],
        versions: &[VersionReport],
        periods: &[PeriodConfirmation],
    ) -> BTreeMap<EntryHash, OfficeId> {
        let graph = self.state.log.graph();
        let rekeyed = self.all.iter().filter(|office| office.keys.len() > 1);
        let rekeyed = BTreeSet::from_iter(rekeyed.flat_map(|office| &office.keys));

        let mut signers = BTreeMap::new();
        let mut add = |listed: OfficeId, entry: Option<EntryHash>| {
            if rekeyed.contains(&listed)
                && let Some(entry) = entry
                && let Some(at) = graph.index(&entry)
                && graph.author(at) != listed
            {
                signers.insert(entry, graph.author(at));
            }
        };
        for row in versions.iter().flat_map(|version| &version.offices) {
            for evidence in [&row.received, &row.confirmed, &row.signed_off].into_iter().flatten() {
                add(row.office, evidence.entry);
            }
        }
        for holder in holders {
            add(holder.office, holder.entry);
        }
        for period in periods {
            add(period.office, period.evidence.as_ref().and_then(|evidence| evidence.entry));
        }
        signers
    }

    /// Whether an office's removal followed one of these sources, so that it should have received it.
    fn closed_after(&self, office: &Office, sources: &[VersionSource]) -> bool {
        office.removal.is_some_and(|removal| {
            let precedes = |at: &Index| self.state.log.graph().is_ancestor(*at, &[removal]);
            sources.iter().any(|source| source.iter().all(precedes))
        })
    }

    /// The offices to which a version applies on any day.
    fn audience(&self, content: &Object) -> impl Iterator<Item = &Office> {
        let timeline = Timeline::of(content);
        self.all.iter().filter(move |office| timeline.ever_covers(&office.origin))
    }

    /// The first evidence that an office held a version or a revocation. Any descendant proves that its author had an entry,
    /// and a receipt ensures that there is one.
    fn received(&self, office: &Office, sources: &[VersionSource]) -> Option<EvidenceView> {
        first_completed(sources, |entry| {
            let acknowledged = office.keys.iter().filter_map(|key| self.acknowledged(key, entry));
            let all = self.first_descendant(office, entry).into_iter().chain(acknowledged);
            all.min_by_key(|evidence| evidence.time)
        })
    }

    fn first_descendant(&self, office: &Office, entry: Index) -> Option<EvidenceView> {
        let graph = self.state.log.graph();
        self.earliest(office.keys.iter().flat_map(|key| graph.first_descendant(*key, entry)))
    }

    /// An *acknowledgment* is a signed notice outside the log. Nodes keep different ones, so one counts only if its office could
    /// not write a receipt.
    fn acknowledged(&self, key: &OfficeId, entry: Index) -> Option<EvidenceView> {
        let graph = self.state.log.graph();
        let notice = self.state.calendars.acknowledgments().first_covering(graph, key, entry)?;
        let has_receipts = notice.acknowledgement()?.understands
            && self.state.log.levels().at(graph, &[entry]) >= RECEIPTS.level;
        if has_receipts {
            return None;
        }

        let time = notice_time(&notice);
        let until = self.cut.until?;
        (time <= until).then(|| EvidenceView { time, ..Default::default() })
    }

    fn by_author(&self, entries: Vec<Index>) -> ByAuthor {
        let mut by_author = ByAuthor::new();
        for at in entries {
            by_author.entry(self.state.log.graph().author(at)).or_default().push(at);
        }
        by_author
    }

    /// The earliest of these entries inside the cut. One that a removal cut off comes last.
    pub(crate) fn earliest(&self, entries: impl Iterator<Item = Index>) -> Option<EvidenceView> {
        let log = self.state.log;
        let graph = log.graph();
        let ranked = entries.filter(|at| self.cut.has(graph, *at)).map(|at| {
            let node = graph.node(at);
            (log.roster().is_cut(graph, &graph.author(at), at), node.time, node.hash, at)
        });
        let (cut_off, time, hash, _) = ranked.min()?;
        Some(EvidenceView { time, entry: Some(hash), cut_off, person: None, note: None })
    }

    /// Adds a sign-off's user and note.
    fn with_details(&self, evidence: EvidenceView) -> EvidenceView {
        let Some(at) = evidence.entry.and_then(|hash| self.state.log.graph().index(&hash)) else {
            return evidence;
        };
        let note = match self.state.log.statement(at) {
            Some(Statement::SignOff(sign_off) | Statement::SignOffRequests(sign_off, _))
                if !sign_off.note.is_empty() =>
            {
                Some(sign_off.note)
            }
            _ => None,
        };
        EvidenceView { person: self.state.log.person_of(at), note, ..evidence }
    }
}

fn overdue_offices(compliance: &Compliance) -> BTreeSet<OfficeId> {
    let rows = compliance.offices.iter();
    let overdue = rows.filter(|row| row.duties.iter().any(|duty| duty.state == DutyState::Overdue));
    overdue.map(|row| row.office).collect()
}

/// The earliest evidence that completed any of these sources.
pub(crate) fn first_completed(
    sources: &[VersionSource],
    evidence_for: impl Fn(Index) -> Option<EvidenceView>,
) -> Option<EvidenceView> {
    sources.iter().filter_map(|source| completed(source, &evidence_for)).min_by_key(rank)
}

/// The evidence that completed a source, if each of its entries has some.
fn completed(
    source: &VersionSource,
    evidence_for: impl Fn(Index) -> Option<EvidenceView>,
) -> Option<EvidenceView> {
    let all: Option<Vec<_>> = source.iter().map(|at| evidence_for(*at)).collect();
    all?.into_iter().max_by_key(rank)
}

/// Sorts evidence by time, with any that was cut off last.
pub(crate) fn rank(evidence: &EvidenceView) -> impl Ord + use<> {
    (evidence.cut_off, evidence.time, evidence.entry)
}

fn totals(offices: &[OfficeEvidence]) -> VersionTotals {
    let count = |has: fn(&OfficeEvidence) -> bool| {
        offices.iter().filter(|office| !office.removed && has(office)).count() as u64
    };
    VersionTotals {
        offices: count(|_| true),
        received: count(|office| office.received.is_some()),
        confirmed: count(|office| office.confirmed.is_some()),
        signed_off: count(|office| office.signed_off.is_some()),
        overdue: count(|office| office.overdue),
    }
}
