//! Each office's progress with a policy, as the report's overview and its schedule count it.
//!
//! An office signs evidence of three steps: its receipt of a version, its external systems' confirmation, and a user's sign-off.
//! Evidence does not count if the office's removal cut it off.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use fasti_base::ids::OfficeId;
use fasti_model::command::{
    Compliance, ConfirmationState, EvidenceView, HolderView, OfficeDuties, PeriodConfirmation,
    VersionReport,
};
use fasti_policy::{DutyState, Standing};
use jiff::civil::Date;

use super::compliance::has_duty;
use super::hindsight;
use super::wording::Section;

/// The offices' valid evidence.
pub(super) struct Progress {
    pub(super) received: BTreeSet<OfficeId>,
    /// Each office's worst state among its periods on the listed days.
    confirmations: BTreeMap<OfficeId, ConfirmationState>,
}

impl Progress {
    /// The evidence for a row with this standing. `days` default to the report's day.
    pub(super) fn of(
        section: Section<'_>,
        standing: Standing,
        days: Option<&RangeInclusive<Date>>,
    ) -> Self {
        let confirmations = section.compliance.map(|compliance| confirmations(compliance, days));
        Self {
            received: received(section, standing, days.map(|days| *days.end())),
            confirmations: confirmations.unwrap_or_default(),
        }
    }

    pub(super) fn confirmation(&self, office: &OfficeId) -> ConfirmationState {
        self.confirmations.get(office).copied().unwrap_or(ConfirmationState::Unconfirmed)
    }
}

/// The names of those offices whose sign-off still counts, although it was given for another version than the row's.
pub(super) fn signers_of_other_versions<'a>(
    section: Section<'_>,
    offices: impl Iterator<Item = &'a OfficeDuties>,
) -> Vec<String> {
    let Some(version) = section.latest() else { return Vec::new() };
    let signers = offices.filter(|office| signed_other_version(office, version));
    signers.map(|office| office.name.clone()).collect()
}

fn signed_other_version(office: &OfficeDuties, version: &VersionReport) -> bool {
    let last = office.sign_offs.iter().rfind(|record| record.retracted.is_none());
    let Some(last) = last else { return false };

    // The row of a past day has only the sign-offs up to that day.
    let row = version.offices.iter().find(|row| row.office == office.office);
    let of_version = row.and_then(|row| row.signed_off.as_ref());
    !owes(office) && of_version.is_none_or(|evidence| evidence.time > last.by.time)
}

/// Whether an office has signed off, and owes no further sign-off.
pub(super) fn has_signed_off(office: &OfficeDuties) -> bool {
    !owes(office) && office.sign_offs.iter().any(|record| record.retracted.is_none())
}

/// Whether an office has a sign-off request that binds it, answered or not.
pub(super) fn is_asked_to_sign_off(office: &OfficeDuties) -> bool {
    office.duties.iter().any(|duty| duty.state != DutyState::NotRequired)
}

/// Whether an office has a sign-off request that it has not answered.
pub(super) fn owes(office: &OfficeDuties) -> bool {
    [DutyState::Overdue, DutyState::Missed, DutyState::Open]
        .into_iter()
        .any(|state| has_duty(office, state))
}

/// The offices that had the latest version by `last_day`, or the revocation if that causes the listed standing.
fn received(
    section: Section<'_>,
    standing: Standing,
    last_day: Option<Date>,
) -> BTreeSet<OfficeId> {
    if standing == Standing::Cancelled && section.revocation().is_some() {
        return revocation_holders(section, last_day).collect();
    }

    let Some(version) = section.latest() else { return BTreeSet::new() };
    let is_valid = |receipt: &EvidenceView| {
        !receipt.cut_off && hindsight::counts_receipt(section, &version.by, receipt.time, last_day)
    };
    let valid = version.offices.iter().filter(|row| row.received.as_ref().is_some_and(is_valid));
    valid.map(|row| row.office).collect()
}

/// The offices that had a policy's revocation by `last_day`.
pub(super) fn revocation_holders(
    section: Section<'_>,
    last_day: Option<Date>,
) -> impl Iterator<Item = OfficeId> {
    let has_revocation = move |holder: &&HolderView| {
        let times = section.revocation().zip(holder.since);
        times.is_some_and(|(by, since)| hindsight::counts_receipt(section, by, since, last_day))
    };
    // The holders of a revoked policy are the offices that should have the revocation.
    section.policy.holders.iter().filter(has_revocation).map(|holder| holder.office)
}

/// For each office that lacked a period on some of these days and then confirmed it: the day of its last such receipt.
pub(super) fn late_confirmations(
    compliance: &Compliance,
    days: &RangeInclusive<Date>,
) -> BTreeMap<OfficeId, Date> {
    let mut late = BTreeMap::new();
    for period in periods_in(compliance, Some(days)).filter(|period| period.late) {
        let receipt = period.evidence.as_ref();
        let day = receipt.and_then(|receipt| hindsight::day_at(receipt.time, compliance));
        late.extend(day.filter(|day| day > days.start()).map(|day| (period.office, day)));
    }
    late
}

fn confirmations(
    compliance: &Compliance,
    days: Option<&RangeInclusive<Date>>,
) -> BTreeMap<OfficeId, ConfirmationState> {
    let mut states = BTreeMap::new();
    for period in periods_in(compliance, days) {
        let worst = states.entry(period.office).or_insert(period.state);
        *worst = period.state.max(*worst);
    }
    states
}

/// All offices' periods that overlap some days, or else the report's day.
fn periods_in<'a>(
    compliance: &'a Compliance,
    days: Option<&RangeInclusive<Date>>,
) -> impl Iterator<Item = &'a PeriodConfirmation> + use<'a> {
    // Days are ISO 8601 texts, which sort by date.
    let [first, last] = match days {
        Some(days) => [days.start().to_string(), days.end().to_string()],
        None => [compliance.day.clone(), compliance.day.clone()],
    };

    compliance.confirmations.iter().filter(move |period| {
        let has_begun = period.from.as_ref().is_none_or(|from| *from <= last);
        let is_over = period.until.as_ref().is_some_and(|until| *until < first);
        has_begun && !is_over
    })
}
