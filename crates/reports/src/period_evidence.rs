//! Finds each office's receipts for the [periods](periods) of a policy.
//!
//! A receipt counts for a past day only if it was signed by then, so a system that catches up in July changes no report about June.
//! Terms that were adopted after that day could not be confirmed by then, so any receipt counts for them.
//!
//! A later version keeps the receipts of the periods that it does not change. For example, a version from September adds an
//! amendment. Systems never get its original terms, because they got those with the version before it.
//!
//! Release 0.7 confirms only whole versions. Such a receipt counts for a period if it cannot be about another one.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use fasti_base::error::Object;
use fasti_base::ids::EntryHash;
use fasti_events::status::Status;
use fasti_model::{
    ConfirmationState, EvidenceView, PeriodConfirmation, PeriodSubject, VersionReport,
};
use fasti_policy::fields::{AMENDMENTS, END, Scope as TermScope};
use fasti_policy::{self as policy, Term, amendments};
use fasti_replication::bodies::receipts::Claim;
use fasti_replication::log::graph::Index;
use fasti_replication::replica::Replica;
use fasti_state::rules::periods::{self, Period};
use fasti_state::rules::record::PolicyRecord;
use jiff::civil::Date;

use crate::offices::{Office, Offices, first_completed, rank};

/// The number of decoded receipts that a report keeps. Each has up to 32 kB.
const DECODED_MAX: usize = 256;

/// The `confirmed` lists that a report has read. One receipt often covers many of its policies.
#[derive(Default)]
pub(crate) struct DecodedReceipts(RefCell<BTreeMap<Index, Vec<EntryHash>>>);

/// The evidence for one adopted policy.
pub(crate) struct PeriodEvidence<'a, 'r> {
    pub(crate) record: &'a PolicyRecord<'r>,
    pub(crate) offices: &'a Offices<'a>,
    pub(crate) receipts: &'a DecodedReceipts,
    /// The evidence for each listed version.
    pub(crate) versions: &'a [VersionReport],
    /// The position of the adopted one.
    pub(crate) latest: usize,
    /// The report's day.
    pub(crate) day: Date,
}

/// What an office's receipts for one version show about one period.
#[derive(Default)]
struct Findings {
    /// The receipts that confirm the period.
    confirmations: Vec<EvidenceView>,
    /// Whether the office signed for periods by then.
    was_recording: bool,
    /// Whether release 0.7 may have delivered the period without a trace.
    may_be_unrecorded: bool,
}

impl DecodedReceipts {
    fn confirms(&self, log: &Replica, receipt: Index, hash: &EntryHash) -> bool {
        let mut decoded = self.0.borrow_mut();
        if decoded.len() >= DECODED_MAX && !decoded.contains_key(&receipt) {
            decoded.clear();
        }
        let confirmed =
            decoded.entry(receipt).or_insert_with(|| periods::confirmed_in(log, receipt));
        confirmed.binary_search(hash).is_ok()
    }
}

impl PeriodEvidence<'_, '_> {
    /// An office's periods, oldest first. With `is_brief`, only the one on the report's day, if it has begun.
    pub(crate) fn of_office(&self, office: &Office, is_brief: bool) -> Vec<PeriodConfirmation> {
        let today = self.record.today;
        let mut periods = self.periods(office, if is_brief { today.max(self.day) } else { today });
        if is_brief {
            periods.retain(|period| period.until.is_none_or(|until| self.day <= until));
            periods.truncate(1);
            // No system has an amendment before its first day, and today's receipt is for other terms.
            periods.retain(|period| period.from.is_none_or(|from| from <= today));
        }
        periods.iter().filter_map(|period| self.confirmation(office, period)).collect()
    }

    /// The periods that begin by the `last` day. An office that has closed keeps those that it had on that day.
    fn periods(&self, office: &Office, last: Date) -> Vec<Period> {
        let timeline = self.record.timeline();
        let Some(closed) = timeline.closures.get(&office.origin) else {
            return periods::up_to(timeline, &office.origin, last);
        };
        let mut while_open = timeline.clone();
        while_open.closures.clear();
        periods::up_to(&while_open, &office.origin, *closed)
    }

    /// `None` for a period that was over before its terms were adopted or the office joined, which no system could have taken.
    fn confirmation(&self, office: &Office, period: &Period) -> Option<PeriodConfirmation> {
        let today = self.record.today;
        let last_day = self.last_day(period);
        let positions = self.versions_with(period, last_day);
        let is_backdated = self.adoption_day(*positions.start()) > last_day;
        let deadline = if is_backdated || last_day == today { Date::MAX } else { last_day };

        let mut findings = Findings::default();
        for position in positions.clone() {
            self.examine(office, period, position, deadline, &mut findings);
        }

        // A later amendment must not make an office look late for the terms that it held all along.
        let first_with_terms = self.first_with_same_terms(period, *positions.start(), last_day);
        if findings.confirmations.iter().any(|evidence| !evidence.cut_off) {
            for position in first_with_terms..*positions.start() {
                self.examine(office, period, position, deadline, &mut findings);
            }
        }

        let scope = self.record.scope;
        let joined = office.joined(scope);
        let was_out_of_reach = period.until.is_some_and(|until| is_backdated || until < joined);

        let evidence = findings.confirmations.into_iter().min_by_key(rank);
        let state = match &evidence {
            Some(evidence) if !evidence.cut_off => ConfirmationState::Confirmed,
            None if was_out_of_reach => return None,
            None if findings.may_be_unrecorded && !findings.was_recording => {
                ConfirmationState::NotRecorded
            }
            _ => ConfirmationState::Unconfirmed,
        };

        let first_day = period.from.unwrap_or(self.record.timeline().first);
        let due = first_day.max(self.adoption_day(first_with_terms)).max(joined);
        let late = evidence.as_ref().is_some_and(|evidence| scope.day_at(evidence.time) > due);

        Some(PeriodConfirmation {
            office: office.newest_key,
            name: self.record.scope.state.log.name_of(&office.newest_key),
            subject: period.subject,
            from: period.from.map(|day| day.to_string()),
            until: period.until.map(|day| day.to_string()),
            state,
            evidence,
            late,
        })
    }

    /// The period's day that is nearest to the report's, and not in the future.
    fn last_day(&self, period: &Period) -> Date {
        let from = period.from.unwrap_or(Date::MIN);
        let until = period.until.unwrap_or(Date::MAX);
        self.day.max(from).min(until).min(self.record.today)
    }

    /// The positions of the versions whose receipts count: from the one that was adopted on `day`, if it has the same terms.
    fn versions_with(&self, period: &Period, day: Date) -> RangeInclusive<usize> {
        let listed = &self.record.versions().listed;
        let terms = |position: usize| dated_terms(&listed[position].content, day);

        let mut first = self.latest;
        while first > 0 && self.adoption_day(first) > day {
            if period.subject == PeriodSubject::Terms && terms(first - 1) != terms(first) {
                break;
            }
            first -= 1;
        }
        first..=self.latest
    }

    /// The position of the earliest version since which a period's terms have been those of the version at `position`.
    fn first_with_same_terms(&self, period: &Period, position: usize, day: Date) -> usize {
        // The receipt for an earlier version's cancellation is about another act.
        if period.subject == PeriodSubject::Cancellation {
            return position;
        }
        let listed = &self.record.versions().listed;
        let terms = |position: usize| {
            let mut terms = terms_on(&listed[position].content, day);
            // A new last day does not concern a period that is over.
            if period.until.is_some() {
                terms.remove(END.name);
            }
            terms
        };

        let same = (0..position).rev().take_while(|earlier| terms(*earlier) == terms(earlier + 1));
        same.last().unwrap_or(position)
    }

    /// Adds what an office had signed for one version by the end of the day `deadline`.
    fn examine(
        &self,
        office: &Office,
        period: &Period,
        position: usize,
        deadline: Date,
        findings: &mut Findings,
    ) {
        let scope = self.record.scope;
        let graph = scope.state.log.graph();
        let version = &self.record.versions().listed[position];
        let is_in_time = |evidence: &&EvidenceView| scope.day_at(evidence.time) <= deadline;

        let mut rows = self.versions[position].offices.iter();
        let row = rows.find(|row| row.office == office.newest_key);
        let of_version = row.and_then(|row| row.confirmed.as_ref()).filter(is_in_time);

        // A system can drop a policy without getting this version. Any other delivery has its content, and confirms it too.
        let is_cancellation = period.subject == PeriodSubject::Cancellation;
        if of_version.is_none() && !is_cancellation {
            return;
        }
        let is_revocation = is_cancellation && !Status::has_cancellation(&version.content);
        findings.may_be_unrecorded |= of_version.is_some() || is_revocation;

        let marker = periods::marker();
        let confirms =
            |receipt, hash: &EntryHash| self.receipts.confirms(scope.state.log, receipt, hash);
        if let Some(evidence) = of_version {
            let receipt = evidence.entry.and_then(|hash| graph.index(&hash));
            let is_marked = receipt.is_some_and(|receipt| confirms(receipt, &marker));
            let is_implied =
                !is_marked && !is_revocation && self.is_only_period(period, position, evidence);
            findings.was_recording |= is_marked;
            if is_implied {
                findings.confirmations.push(evidence.clone());
            }
        }

        let receipts_for = |entry: Index| {
            let mut receipts = scope.state.calendars.receipts().naming(entry, Claim::Stored);
            receipts.retain(|at| {
                office.has_key(&graph.author(*at))
                    && (scope.includes)(*at)
                    && scope.day_of(*at) <= deadline
            });
            receipts
        };
        let of_period = first_completed(&version.sources, |entry| {
            let digest = period.digest(&graph.node(entry).hash);
            let receipts = receipts_for(entry).into_iter();
            self.offices.earliest(receipts.filter(|at| confirms(*at, &digest)))
        });

        if of_period.is_none() && !findings.was_recording {
            let mut receipts = version.sources.iter().flatten().flat_map(|at| receipts_for(*at));
            findings.was_recording = receipts.any(|at| confirms(at, &marker));
        }
        findings.confirmations.extend(of_period);
    }

    /// Whether every delivery of a version, from its adoption until a receipt, had this period.
    fn is_only_period(&self, period: &Period, position: usize, receipt: &EvidenceView) -> bool {
        let timeline = self.record.timeline();
        let of_period = period.from.and_then(|day| timeline.amended_on(day));
        let at_adoption = timeline.amended_on(self.adoption_day(position));
        let at_receipt = timeline.amended_on(self.record.scope.day_at(receipt.time));

        match period.subject {
            PeriodSubject::Terms => at_adoption == of_period && at_receipt == of_period,
            PeriodSubject::Stay => at_adoption >= of_period,
            // The version itself is canceled.
            PeriodSubject::Cancellation => true,
            PeriodSubject::Supersession => false,
        }
    }

    fn adoption_day(&self, position: usize) -> Date {
        self.record.scope.day_at(self.versions[position].by.time).min(self.record.today)
    }
}

/// A version's terms on a day, without those that hold for all days, such as the last day.
fn dated_terms(content: &Object, day: Date) -> Object {
    let mut terms = terms_on(content, day);
    terms.retain(|name, _| Term::named(name).is_none_or(|term| term.scope == TermScope::Dated));
    terms
}

/// A version's terms on a day, without its list of amendments.
fn terms_on(content: &Object, day: Date) -> Object {
    let mut terms = policy::published(&amendments::on(content, day)).unwrap_or_default();
    terms.remove(AMENDMENTS.name);
    terms
}
