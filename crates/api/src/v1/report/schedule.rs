//! The approved schedule: one row for each adopted policy, as text or CSV. The HTML report opens with it.
//!
//! A row has the policy's days, its approval, and its audience. It counts how many of those offices have received it, have had it
//! confirmed by their external systems, and have signed off.
//!
//! Standings sort from the most binding: in force, upcoming, suspended, and then those that bind no office. A schedule for a range
//! of days takes the most binding one, so a policy that was in force until March 10 is "in force" in the schedule for March.

use std::fmt::Write as _;
use std::ops::RangeInclusive;

use fasti_base::ids::OfficeId;
use fasti_calendar::encoding::one_line;
use fasti_model::command::{
    AdoptionBasis, AsOf, Compliance, ConfirmationState, DatedReport, HolderView, OfficeDuties,
    PeriodView, ReportView, VersionReport,
};
use fasti_policy::Standing;
use jiff::civil::Date;
use serde::{Deserialize, Serialize};

use super::compliance::office_label;
use super::live::Live;
use super::office_notes::{self, OfficeNotes};
use super::progress::{
    Progress, has_signed_off, is_asked_to_sign_off, late_confirmations, revocation_holders,
    signers_of_other_versions,
};
use super::wording::{Section, as_of_words, clean, day, signer, sorted_sections, utc, word};
use super::{hindsight, periods};
use crate::http::csv;

/// The names of [`Row::cells`].
pub(super) const HEADINGS: [&str; 13] = [
    "Policy",
    "Title",
    "First day",
    "Last day",
    "Stage",
    "Standing",
    "Offices",
    "Approved by",
    "Approved at",
    "Received",
    "Confirmed",
    "Signed off",
    "Notes",
];
pub(super) const CSV_HEADER: &str = "policy,title,first_day,last_day,standing,offices,basis,approved_by,approved_at,\
                          office_count,received,confirmed,signed_off,notes,stage,change_pending,can_confirm\r\n";

pub(super) type Days = RangeInclusive<Date>;

/// A schedule's days, and the day of its report.
#[derive(Clone)]
pub(super) struct DatedDays {
    pub(super) range: Days,
    /// The day of `as_of`, if it is a time.
    pub(super) today: Date,
}

/// A schedule's inputs besides the report.
pub(super) struct Selection {
    /// Limits it to the policies that are in force or suspended on one of these days.
    pub(super) days: Option<DatedDays>,
    pub(super) live: Live,
    pub(super) notes: OfficeNotes,
}

/// The days that the options `on`, `from` and `to` select, if any is given.
pub(super) fn days(
    on: Option<Date>,
    from: Option<Date>,
    to: Option<Date>,
) -> Result<Option<Days>, String> {
    let days = match (on, from, to) {
        (None, None, None) => return Ok(None),
        (Some(on), None, None) => on..=on,
        (Some(_), ..) => return Err("use either on, or from and to".into()),
        (None, from, to) => from.unwrap_or(Date::MIN)..=to.unwrap_or(Date::MAX),
    };
    if days.is_empty() {
        return Err(format!("the last day, {}, is before the first, {}", days.end(), days.start()));
    }
    Ok(Some(days))
}

impl DatedDays {
    pub(super) fn are_over(&self) -> bool {
        *self.range.end() < self.today
    }

    /// The day whose titles and sign-offs the schedule has.
    ///
    /// In June, a schedule for March has those of March 31, and one for the whole year has today's.
    pub(super) fn nearest(&self) -> Date {
        self.today.clamp(*self.range.start(), *self.range.end())
    }
}

impl Selection {
    /// Says which approvals count, unless the schedule is simply the present one.
    fn approvals_note(&self, as_of: &AsOf) -> Option<&'static str> {
        if *as_of != AsOf::Now {
            return Some("later approvals and corrections do not count");
        }
        let has_past_day = self.days.as_ref().is_some_and(|days| *days.range.start() < days.today);
        has_past_day.then_some(
            "approvals and corrections count for earlier days too; --as-of gives the schedule as known then",
        )
    }

    /// Qualifies a schedule for given days.
    fn counts_note(&self) -> Option<&'static str> {
        self.days.as_ref()?;
        Some(if self.live.is_past() {
            "receipts and confirmations count up to the last requested day, unless the terms were adopted later"
        } else {
            "receipts and confirmations are as of the report's time, and cover no later day"
        })
    }
}

/// One adopted policy, as far as the log describes it. Its cells add the [`Live`] state. Rows are cached as JSON.
#[derive(Serialize, Deserialize)]
pub(super) struct Row {
    pub(super) uid: String,
    policy: String,
    title: String,
    first_day: String,
    last_day: String,
    stage: String,
    change_pending: bool,
    /// The API's word.
    standing: String,
    standing_for_readers: String,
    offices: String,
    /// `None` if it was published without one.
    approval: Option<Approval>,
    audience: Vec<OfficeProgress>,
    notes: Vec<String>,
}

#[derive(Clone, Default, Serialize, Deserialize)]
struct Approval {
    by: String,
    at: String,
}

/// An office in a row's audience.
struct AudienceOffice<'a> {
    duties: &'a OfficeDuties,
    /// Its most binding standing on the schedule's days.
    standing: Standing,
}

/// The evidence from one office in a row's audience.
#[derive(Serialize, Deserialize)]
struct OfficeProgress {
    office: OfficeId,
    name: String,
    has_received: bool,
    confirmation: ConfirmationState,
    is_asked_to_sign_off: bool,
    has_signed_off: bool,
}

/// Numbers of offices in a row's audience.
#[derive(Clone, Copy, Default)]
struct Counts {
    offices: usize,
    received: usize,
    confirmed: usize,
    not_recorded: usize,
    /// Those that have confirmed or are known to have a system. A headquarters without one must not leave "3 of 4" forever.
    can_confirm: usize,
    signed_off: usize,
    /// Those that were asked for a sign-off, and have not given it.
    unsigned: usize,
    is_sign_off_requested: bool,
}

pub(super) fn rows(report: &DatedReport) -> Vec<Row> {
    sorted_sections(&report.report, &report.compliance)
        .filter_map(|section| Row::of(section, None))
        .collect()
}

/// The lines above the text table.
pub(super) fn introduction(report: &ReportView, selection: &Selection) -> String {
    let days = selection.days.as_ref().map(|days| &days.range);
    let period = match days.map(|days| (*days.start(), *days.end())) {
        None => String::new(),
        Some((first, last)) if first == last => format!(" on {first}"),
        Some((first, Date::MAX)) => format!(" from {first}"),
        Some((Date::MIN, last)) => format!(" until {last}"),
        Some((first, last)) => format!(" from {first} to {last}"),
    };
    let mut out = format!("Approved schedule{period}\nas of {}\n", as_of_words(report));
    let approvals = selection.approvals_note(&report.as_of);
    for note in approvals.into_iter().chain(selection.counts_note()) {
        let _ = writeln!(out, "{note}");
    }
    for note in office_notes::lines(report, selection.notes.source) {
        let _ = writeln!(out, "{}", one_line(&note));
    }
    out.push('\n');
    clean(&out)
}

pub(super) fn csv_row(
    row: &Row,
    report: &ReportView,
    selection: &Selection,
    is_first_row: bool,
) -> String {
    let mut notes = row.all_notes(&selection.live);
    notes.extend(selection.counts_note().map(str::to_owned));
    notes.extend(office_notes::for_csv_row(report, selection.notes.source, is_first_row));
    csv::row(row.csv_cells(row.counts(&selection.live), &notes))
}

impl Row {
    /// `None` for a policy that was never adopted, or that binds on none of the days.
    pub(super) fn of(section: Section<'_>, days: Option<&Days>) -> Option<Self> {
        let compliance =
            section.compliance.filter(|compliance| compliance.adopted_version.is_some())?;
        let version = section.latest()?;
        let standing = match days {
            Some(days) => standing_in(&compliance.timeline, days)
                .filter(|standing| *standing <= Standing::Suspended)?,
            None => compliance.standing,
        };
        let offices = audience(section, compliance, days);
        let first_day = compliance.timeline.first().map_or("", |period| &period.from);
        let last_day = day(section, "end");
        let is_open_ended = last_day.parse().ok() == Some(Date::MAX);

        let mut all_notes = match days {
            Some(days) => hindsight::notes(section, compliance, *days.end()),
            None => Vec::new(),
        };
        all_notes.extend(notes(section, compliance, days));
        all_notes.extend(periods::unapproved_note(compliance));
        all_notes.extend(days.and_then(|days| lateness_note(compliance, days, &offices)));
        all_notes.extend(sign_off_note(section, &offices));
        all_notes.extend(removal_note(version, &offices));

        let progress = Progress::of(section, standing, days);
        let office_progress =
            |AudienceOffice { duties: office, .. }: &AudienceOffice<'_>| OfficeProgress {
                office: office.office,
                name: office.name.clone(),
                has_received: progress.received.contains(&office.office),
                confirmation: progress.confirmation(&office.office),
                is_asked_to_sign_off: is_asked_to_sign_off(office),
                has_signed_off: has_signed_off(office),
            };
        let approval = || Approval { by: signer(&version.by), at: utc(version.by.time) };

        Some(Self {
            uid: section.policy.policy.uid.clone(),
            policy: section.policy.policy.policy.clone(),
            title: compliance.title.clone(),
            first_day: first_day.to_owned(),
            last_day: if is_open_ended { String::new() } else { last_day.to_owned() },
            stage: word(compliance.stage),
            change_pending: compliance.change_pending,
            standing: word(standing),
            standing_for_readers: compliance.standing_words().of(standing),
            offices: office_list(compliance, &offices, standing),
            approval: version.approved.then(approval),
            audience: offices.iter().map(office_progress).collect(),
            notes: all_notes,
        })
    }

    /// The cells for readers.
    pub(super) fn cells(&self, live: &Live) -> [String; HEADINGS.len()] {
        let counts = self.counts(live);
        let Counts { offices, received, .. } = counts;
        let published = || Approval { by: "none (published)".into(), at: String::new() };
        let approval = self.approval.clone().unwrap_or_else(published);
        [
            self.policy.clone(),
            self.title.clone(),
            self.first_day.clone(),
            self.last_day.clone(),
            self.stage.clone(),
            self.standing_for_readers.clone(),
            self.offices.clone(),
            approval.by,
            approval.at,
            format!("{received} of {offices}"),
            counts.confirmed_cell(live),
            counts.signed_off_cell(),
            self.all_notes(live).join("; "),
        ]
    }

    /// The cells under [`CSV_HEADER`].
    fn csv_cells(&self, counts: Counts, notes: &[String]) -> Vec<String> {
        let basis = match self.approval {
            Some(_) => AdoptionBasis::Approved,
            None => AdoptionBasis::Published,
        };
        let approval = self.approval.clone().unwrap_or_default();
        vec![
            self.policy.clone(),
            self.title.clone(),
            self.first_day.clone(),
            self.last_day.clone(),
            self.standing.clone(),
            self.offices.clone(),
            word(basis),
            approval.by,
            approval.at,
            counts.offices.to_string(),
            counts.received.to_string(),
            counts.confirmed.to_string(),
            if counts.has_sign_offs() { counts.signed_off.to_string() } else { String::new() },
            notes.join("; "),
            self.stage.clone(),
            self.change_pending.to_string(),
            counts.can_confirm.to_string(),
        ]
    }

    fn all_notes(&self, live: &Live) -> Vec<String> {
        [self.notes.clone(), live.notes(&self.uid), self.confirmation_notes(live)].concat()
    }

    /// Names the offices that are not counted. For the present, the policy's status names those that have not confirmed.
    fn confirmation_notes(&self, live: &Live) -> Vec<String> {
        let mut states = Vec::new();
        for office in
            self.audience.iter().filter(|office| !live.has_never_confirmed(&office.office))
        {
            states.push((office.name.as_str(), self.confirmation(office, live)));
        }
        if !live.is_past() {
            states.retain(|(_, state)| *state == ConfirmationState::NotRecorded);
            return periods::gaps(&states);
        }

        let Counts { confirmed, can_confirm, .. } = self.counts(live);
        let gaps = periods::gaps(&states);
        if gaps.is_empty() || can_confirm == 0 {
            return Vec::new();
        }
        [vec![format!("confirmed by {confirmed}")], gaps].concat()
    }

    fn confirmation(&self, progress: &OfficeProgress, live: &Live) -> ConfirmationState {
        let is_behind = live.is_behind(&self.uid, &progress.office);
        // An office without a system has nothing to record.
        let lacks_system = progress.confirmation == ConfirmationState::NotRecorded
            && !live.can_confirm(&self.uid, &progress.office);
        if is_behind || lacks_system {
            ConfirmationState::Unconfirmed
        } else {
            progress.confirmation
        }
    }

    fn counts(&self, live: &Live) -> Counts {
        let mut counts = Counts { offices: self.audience.len(), ..Counts::default() };
        for progress in &self.audience {
            let confirmation = self.confirmation(progress, live);
            let has_confirmed = confirmation == ConfirmationState::Confirmed;
            let has_system = live.can_confirm(&self.uid, &progress.office);

            counts.received += usize::from(progress.has_received);
            counts.confirmed += usize::from(has_confirmed);
            counts.not_recorded += usize::from(confirmation == ConfirmationState::NotRecorded);
            counts.can_confirm += usize::from(has_confirmed || has_system);
            counts.signed_off += usize::from(progress.has_signed_off);
            counts.unsigned +=
                usize::from(progress.is_asked_to_sign_off && !progress.has_signed_off);
            counts.is_sign_off_requested |= progress.is_asked_to_sign_off;
        }
        counts
    }
}

impl Counts {
    /// Whether any sign-off was requested or given.
    fn has_sign_offs(self) -> bool {
        self.is_sign_off_requested || self.signed_off > 0
    }

    fn signed_off_cell(self) -> String {
        let Self { signed_off, unsigned, .. } = self;
        match (self.is_sign_off_requested, signed_off) {
            (true, _) => format!("{signed_off} of {}", signed_off + unsigned),
            (false, 0) => "-".into(),
            // No other office owes one, so there is no total.
            (false, _) => format!("by {signed_off}"),
        }
    }

    fn confirmed_cell(self, live: &Live) -> String {
        let Self { confirmed, not_recorded, can_confirm, .. } = self;
        if can_confirm == 0 {
            return "-".into();
        }
        if not_recorded == can_confirm {
            return "not recorded".into();
        }

        // The log does not show an office whose systems have never confirmed anything, so the past has no total.
        let count = match live.is_past() {
            true => format!("by {confirmed}"),
            false => format!("{confirmed} of {}", can_confirm - not_recorded),
        };
        match not_recorded {
            0 => count,
            _ => format!("{count}, {not_recorded} not recorded"),
        }
    }
}

/// "All", or the offices' names, each with its standing if that differs from the row's.
fn office_list(
    compliance: &Compliance,
    offices: &[AudienceOffice<'_>],
    standing: Standing,
) -> String {
    let is_limited = compliance.fields.iter().any(|field| field.name == "fasti:offices");
    if !is_limited && offices.iter().all(|office| office.standing == standing) {
        return "All".into();
    }

    let label = |office: &AudienceOffice<'_>| {
        let name = office_label(compliance, office.duties);
        if office.standing == standing {
            return name;
        }
        format!("{name} ({})", compliance.standing_words().of(office.standing))
    };
    Vec::from_iter(offices.iter().map(label)).join(", ")
}

/// The offices in the audience on those days, or else on the report's day.
fn audience<'a>(
    section: Section<'_>,
    compliance: &'a Compliance,
    days: Option<&Days>,
) -> Vec<AudienceOffice<'a>> {
    let last_day = days.map(|days| *days.end());
    let was_member = |office: &&OfficeDuties| !hindsight::omits(section, office, last_day);

    let mut audience = Vec::new();
    for office in compliance.offices.iter().chain(&compliance.former_offices).filter(was_member) {
        // An office has a timeline only if it differs from the policy's.
        let periods =
            if office.timeline.is_empty() { &compliance.timeline } else { &office.timeline };
        let standing = match days {
            Some(days) => standing_in(periods, days),
            None => Some(office.standing),
        };
        if let Some(standing) = standing
            && standing != Standing::NotApplicable
        {
            audience.push(AudienceOffice { duties: office, standing });
        }
    }

    // A row that counts the receipts of a revocation keeps the offices that have closed since.
    let counts_revocation = days.is_none()
        && compliance.standing == Standing::Cancelled
        && section.revocation().is_some();
    if counts_revocation {
        for office in &compliance.former_offices {
            let is_holder = |holder: &HolderView| holder.office == office.office;
            if office.standing == Standing::NotApplicable
                && section.policy.holders.iter().any(is_holder)
            {
                audience.push(AudienceOffice { duties: office, standing: Standing::Cancelled });
            }
        }
    }
    audience
}

/// Names the offices whose systems lacked the terms on some of the row's days, and took them afterward.
fn lateness_note(
    compliance: &Compliance,
    days: &Days,
    counted: &[AudienceOffice<'_>],
) -> Option<String> {
    let late = late_confirmations(compliance, days);
    let describe = |office: &AudienceOffice<'_>| {
        Some(format!("{} on {}", office.duties.name, late.get(&office.duties.office)?))
    };
    let offices: Vec<String> = counted.iter().filter_map(describe).collect();
    (!offices.is_empty()).then(|| format!("confirmed late by {}", offices.join(", ")))
}

fn sign_off_note(section: Section<'_>, counted: &[AudienceOffice<'_>]) -> Option<String> {
    let names = signers_of_other_versions(section, counted.iter().map(|office| office.duties));
    (!names.is_empty()).then(|| format!("{} signed off on another version", names.join(", ")))
}

/// Names the former offices that the full report counts for this version, and the row does not.
fn removal_note(version: &VersionReport, counted: &[AudienceOffice<'_>]) -> Option<String> {
    let is_counted = |key| counted.iter().any(|office| office.duties.office == key);
    let omitted =
        version.offices.iter().filter(|office| office.removed && !is_counted(office.office));
    let names = Vec::from_iter(omitted.map(|office| office.name.as_str()));
    (!names.is_empty()).then(|| {
        format!("counts omit {} (removed), which the full report includes", names.join(", "))
    })
}

/// The most binding standing on those days. `None` before the first period.
fn standing_in(periods: &[PeriodView], days: &Days) -> Option<Standing> {
    let overlaps = |period: &&PeriodView| {
        let until = period.until.as_ref().and_then(|day| day.parse().ok()).unwrap_or(Date::MAX);
        period.from.parse().is_ok_and(|from: Date| from <= *days.end()) && *days.start() <= until
    };
    periods.iter().filter(overlaps).map(|period| period.standing).min()
}

/// The changes of standing that the first and last day do not show, and the open decisions.
fn notes(section: Section<'_>, compliance: &Compliance, days: Option<&Days>) -> Vec<String> {
    let policy = section.policy;
    let mut notes = Vec::new();
    let mut previous = Standing::InForce;
    for PeriodView { from, standing, superseded_by, .. } in &compliance.timeline {
        let has_changed = *standing != previous;
        previous = *standing;
        if has_changed && *standing != Standing::Ended {
            let by = superseded_by.as_ref().map(|id| format!(" by {id}")).unwrap_or_default();
            let standing = compliance.standing_words().of(*standing);
            notes.push(format!("{standing}{by} from {from}"));
        }
    }

    if let Some(by) = section.revocation() {
        let all = policy.holders.len();
        let received = revocation_holders(section, days.map(|days| *days.end())).count();
        notes.push(format!(
            "revoked by {} at {}, which {received} of {all} offices received",
            signer(by),
            utc(by.time)
        ));
    }
    if policy.policy.disputed {
        notes.push("disputed".into());
    }
    if !compliance.conflicts.is_empty() {
        notes.push(format!("open conflict on {}", compliance.conflicts.join(", ")));
    }
    if compliance.change_pending {
        notes.push("a change is pending".into());
    }
    notes
}
