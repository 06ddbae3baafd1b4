//! What a report says once about offices: which ones could still change it, and which have never confirmed a policy.

use std::sync::Arc;

use fasti_base::disk::Disk;
use fasti_base::error::CommandError;
use fasti_model::command::{
    AsOf, DatedReport, MemberView, Members, PolicyRange, ReadPlan, ReadScope, ReportView,
};
use fasti_reports::confirmers::{self, Confirmers};
use fasti_reports::proof::VerifiedLog;
use fasti_reports::unheard;
use jiff::civil::Date;

use crate::client::Client;

/// The facts behind a report's notes on offices.
#[derive(Default)]
pub(super) struct OfficeNotes {
    /// The names of the offices that were not heard from since the report's time, or since its last day.
    pub(super) unheard: Vec<String>,
    pub(super) confirmers: Confirmers,
    pub(super) source: Source,
}

/// Where a report's entries come from.
#[derive(Clone, Copy, Default)]
pub(super) enum Source {
    #[default]
    Node,
    /// It has no record of contacts, so only a later entry shows that an office was heard from.
    Bundle,
}

impl OfficeNotes {
    pub(super) async fn read(
        client: &Client,
        as_of: &AsOf,
        last_day: Option<Date>,
    ) -> Result<Self, CommandError> {
        let contacts = client.ask(Members).await?;
        let as_of = as_of.clone();
        let reading = client.read_planned_in(&client.report_reads, scope(), move |plan, disk| {
            Self::from_snapshot(plan, disk, &as_of, last_day, &contacts)
        });
        reading.await
    }

    pub(super) fn of_bundle(
        log: &VerifiedLog,
        as_of: &AsOf,
        last_day: Option<Date>,
    ) -> Result<Self, CommandError> {
        let notes = Self::from_snapshot(&log.plan(scope()), &log.disk(), as_of, last_day, &[])?;
        Ok(Self { source: Source::Bundle, ..notes })
    }

    /// Names the offices at the top of a report.
    pub(super) fn name_in(&self, report: &mut ReportView) {
        report.unheard.clone_from(&self.unheard);
        report.never_confirmed.clone_from(&self.confirmers.names_of_never);
    }

    /// Like [`Self::name_in`], for readers. No policy then lists a missing confirmation of an office that has never given one.
    pub(super) fn apply(&self, report: &mut DatedReport) {
        self.name_in(&mut report.report);
        for compliance in report.compliance.iter_mut().flatten() {
            compliance.confirmations.retain(|period| {
                period.evidence.is_some() || !self.confirmers.never.contains(&period.office)
            });
        }
    }

    fn from_snapshot(
        plan: &ReadPlan,
        disk: &Arc<dyn Disk>,
        as_of: &AsOf,
        last_day: Option<Date>,
        contacts: &[MemberView],
    ) -> Result<Self, CommandError> {
        Ok(Self {
            unheard: unheard::unheard_offices(plan, disk, as_of, last_day, contacts)?,
            confirmers: confirmers::confirmers(plan, disk, as_of, last_day.unwrap_or(Date::MAX))?,
            source: Source::Node,
        })
    }
}

/// Reads only [`OfficeNotes::unheard`], whose cost does not grow with the number of receipts.
pub(super) async fn read_unheard(
    client: &Client,
    as_of: &AsOf,
    last_day: Option<Date>,
) -> Result<Vec<String>, CommandError> {
    if *as_of == AsOf::Now && last_day.is_none() {
        return Ok(Vec::new());
    }
    let contacts = client.ask(Members).await?;
    let as_of = as_of.clone();
    let reading = client.read_planned(scope(), move |plan, disk| {
        unheard::unheard_offices(plan, disk, &as_of, last_day, &contacts)
    });
    reading.await
}

/// The notes for a report's header.
pub(super) fn lines(report: &ReportView, source: Source) -> Vec<String> {
    unheard_line(report, source).into_iter().chain(never_confirmed_line(report)).collect()
}

/// The notes in a row of CSV, which has no header. Silent offices qualify every row, and the others are named in the first.
pub(super) fn for_csv_row(report: &ReportView, source: Source, is_first_row: bool) -> Vec<String> {
    match is_first_row {
        true => lines(report, source),
        false => unheard_line(report, source).into_iter().collect(),
    }
}

fn unheard_line(report: &ReportView, source: Source) -> Option<String> {
    if report.unheard.is_empty() {
        return None;
    }
    let names = report.unheard.join(", ");
    let since = if report.as_of == AsOf::Now { "the last requested day" } else { "that time" };
    Some(match source {
        Source::Node => {
            format!("may still change: {} has not heard from {names} since {since}", report.name)
        }
        Source::Bundle => {
            format!("may be incomplete: the bundle has no entry from {names} after {since}")
        }
    })
}

fn never_confirmed_line(report: &ReportView) -> Option<String> {
    let names = report.never_confirmed.join(", ");
    (!names.is_empty()).then(|| format!("no system has ever confirmed a policy version at {names}"))
}

/// The notes need no policy, and a plan needs a scope.
fn scope() -> ReadScope {
    ReadScope::Range(PolicyRange { limit: 1, ..PolicyRange::default() })
}
