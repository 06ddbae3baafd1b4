//! The approved schedule: one row for each adopted policy, as text or CSV. The HTML report opens with it.

use std::fmt::Write as _;
use std::ops::RangeInclusive;

use fasti_core::command::{
    AdoptionBasis, Compliance, DatedReport, OfficeDuties, PeriodView, SignatureView, VersionReport,
};
use fasti_core::policy::Standing;
use jiff::civil::Date;

use super::compliance::office_label;
use super::hindsight;
use super::live::Live;
use super::progress::{Progress, has_signed_off};
use super::wording::{Section, as_of_words, clean, day, missing, sections, signer, utc, word};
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
/// Qualifies a schedule for given days.
const COUNTS_NOTE: &str =
    "receipts and confirmations are as of the report's time, not of the requested days";

pub(super) type Days = RangeInclusive<Date>;

/// A schedule's inputs besides the report.
pub(super) struct Selection {
    /// Limits it to the policies that are in force or suspended on one of these days.
    pub(super) days: Option<Days>,
    pub(super) live: Live,
}

/// One adopted policy.
pub(super) struct Row<'a> {
    policy: &'a str,
    compliance: &'a Compliance,
    first_day: &'a str,
    last_day: &'a str,
    standing: Standing,
    offices: String,
    /// `None` if it was published without one.
    approval: Option<&'a SignatureView>,
    counts: Counts,
    notes: Vec<String>,
}

/// Numbers of offices in a row's audience.
#[derive(Clone, Copy, Default)]
struct Counts {
    offices: usize,
    received: usize,
    confirmed: usize,
    /// Those that have confirmed or have a system. A headquarters without one must not leave "3 of 4" forever.
    can_confirm: usize,
    signed_off: usize,
}

pub(super) fn rows<'a>(report: &'a DatedReport, selection: &Selection) -> Vec<Row<'a>> {
    sections(&report.report, &report.compliance)
        .filter_map(|section| Row::of(section, selection))
        .collect()
}

/// The lines above the text table.
pub(super) fn introduction(report: &DatedReport, selection: &Selection) -> String {
    let days = selection.days.as_ref();
    let period = match days.map(|days| (*days.start(), *days.end())) {
        None => String::new(),
        Some((first, last)) if first == last => format!(" on {first}"),
        Some((first, Date::MAX)) => format!(" from {first}"),
        Some((Date::MIN, last)) => format!(" until {last}"),
        Some((first, last)) => format!(" from {first} to {last}"),
    };
    let mut out = format!("Approved schedule{period}\nas of {}\n", as_of_words(&report.report));
    if days.is_some() {
        let _ = writeln!(out, "{COUNTS_NOTE}");
        out.push_str(
            "later approvals and corrections count too; --as-of gives the schedule as known then\n",
        );
    }
    out.push('\n');
    clean(&out)
}

pub(super) fn csv_rows(report: &DatedReport, selection: &Selection) -> String {
    let mut out = String::new();
    for mut row in rows(report, selection) {
        if selection.days.is_some() {
            row.notes.push(COUNTS_NOTE.to_owned());
        }
        out.push_str(&csv::row(row.csv_cells()));
    }
    out
}

impl<'a> Row<'a> {
    /// The cells for readers.
    pub(super) fn cells(&self) -> [String; HEADINGS.len()] {
        let Counts { offices, received, confirmed, can_confirm, signed_off } = self.counts;
        [
            self.policy.to_owned(),
            self.compliance.title.clone(),
            self.first_day.to_owned(),
            self.last_day.to_owned(),
            word(self.compliance.stage),
            self.compliance.standing_words().of(self.standing),
            self.offices.clone(),
            self.approval.map_or_else(|| "none (published)".into(), signer),
            self.approval.map(|by| utc(by.time)).unwrap_or_default(),
            format!("{received} of {offices}"),
            if can_confirm == 0 { "-".into() } else { format!("{confirmed} of {can_confirm}") },
            format!("{signed_off} of {offices}"),
            self.notes.join("; "),
        ]
    }

    /// The cells under [`CSV_HEADER`].
    fn csv_cells(&self) -> Vec<String> {
        let basis = match self.approval {
            Some(_) => AdoptionBasis::Approved,
            None => AdoptionBasis::Published,
        };
        vec![
            self.policy.to_owned(),
            self.compliance.title.clone(),
            self.first_day.to_owned(),
            self.last_day.to_owned(),
            word(self.standing),
            self.offices.clone(),
            word(basis),
            self.approval.map(signer).unwrap_or_default(),
            self.approval.map(|by| utc(by.time)).unwrap_or_default(),
            self.counts.offices.to_string(),
            self.counts.received.to_string(),
            self.counts.confirmed.to_string(),
            self.counts.signed_off.to_string(),
            self.notes.join("; "),
            word(self.compliance.stage),
            self.compliance.change_pending.to_string(),
            self.counts.can_confirm.to_string(),
        ]
    }

    fn of(section: Section<'a>, selection: &Selection) -> Option<Self> {
        let compliance =
            section.compliance.filter(|compliance| compliance.adopted_version.is_some())?;
        let version = section.latest()?;
        let days = selection.days.as_ref();
        let standing = match days {
            Some(days) => standing_in(&compliance.timeline, days)
                .filter(|standing| *standing <= Standing::Suspended)?,
            None => compliance.standing,
        };
        let offices = audience(section, compliance, days);
        let last_day = day(section, "end");
        let is_open_ended = last_day.parse().ok() == Some(Date::MAX);

        let mut all_notes = match days {
            Some(days) => hindsight::notes(section, compliance, *days.end()),
            None => Vec::new(),
        };
        all_notes.extend(notes(section, compliance));
        all_notes.extend(removal_note(version, &offices));
        let uid = &section.policy.policy.uid;
        all_notes.extend(selection.live.notes(uid));

        Some(Self {
            policy: &section.policy.policy.policy,
            compliance,
            first_day: compliance.timeline.first().map_or("", |period| &period.from),
            last_day: if is_open_ended { "" } else { last_day },
            standing,
            offices: office_list(compliance, &offices, standing),
            approval: version.approved.then_some(&version.by),
            counts: Counts::of(uid, &offices, &Progress::of(section, standing), &selection.live),
            notes: all_notes,
        })
    }
}

impl Counts {
    fn of(
        uid: &str,
        offices: &[(&OfficeDuties, Standing)],
        progress: &Progress,
        live: &Live,
    ) -> Self {
        let mut counts = Self { offices: offices.len(), ..Self::default() };
        for (office, _) in offices {
            let has_receipt = progress.confirmed.contains(&office.office);
            let has_confirmed = has_receipt && !live.is_behind(uid, &office.office);
            let has_system = live.is_subscribed(uid, &office.office);
            let is_awaited = has_system && !progress.is_of_revocation;

            counts.received += usize::from(progress.received.contains(&office.office));
            counts.confirmed += usize::from(has_confirmed);
            counts.can_confirm += usize::from(has_confirmed || is_awaited);
            counts.signed_off += usize::from(has_signed_off(office));
        }
        counts
    }
}

/// "All", or the offices' names, each with its standing if that differs from the row's.
fn office_list(
    compliance: &Compliance,
    offices: &[(&OfficeDuties, Standing)],
    standing: Standing,
) -> String {
    let is_limited = compliance.fields.iter().any(|field| field.name == "fasti:offices");
    if !is_limited && offices.iter().all(|(_, own)| *own == standing) {
        return "All".into();
    }
    let label = |(office, own): &(&OfficeDuties, Standing)| match office_label(compliance, office) {
        name if *own == standing => name,
        name => format!("{name} ({})", compliance.standing_words().of(*own)),
    };
    Vec::from_iter(offices.iter().map(label)).join(", ")
}

/// The offices in the audience on those days or else on the report's day, each with its most binding standing.
/// A row that counts the receipts of a revocation keeps the offices that have closed since.
fn audience<'a>(
    section: Section<'_>,
    compliance: &'a Compliance,
    days: Option<&Days>,
) -> Vec<(&'a OfficeDuties, Standing)> {
    let all = compliance.offices.iter().chain(&compliance.former_offices).filter_map(|office| {
        let periods =
            if office.timeline.is_empty() { &compliance.timeline } else { &office.timeline };
        let standing = days.map_or(Some(office.standing), |days| standing_in(periods, days))?;
        (standing != Standing::NotApplicable).then_some((office, standing))
    });
    let is_revoked = days.is_none()
        && compliance.standing == Standing::Cancelled
        && section.revocation().is_some();
    let closed = compliance.former_offices.iter().filter(|office| {
        is_revoked
            && office.standing == Standing::NotApplicable
            && section.policy.holders.iter().any(|holder| holder.office == office.office)
    });
    all.chain(closed.map(|office| (office, Standing::Cancelled))).collect()
}

/// Names the former offices that the full report counts for this version, and the row does not.
fn removal_note(version: &VersionReport, counted: &[(&OfficeDuties, Standing)]) -> Option<String> {
    let is_counted = |key| counted.iter().any(|(office, _)| office.office == key);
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
fn notes(section: Section<'_>, compliance: &Compliance) -> Vec<String> {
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
        let received = all - missing(policy).count();
        notes.push(format!(
            "revoked by {} at {}, which {received} of {all} offices received",
            signer(by),
            utc(by.time)
        ));
    }
    if policy.policy.disputed {
        notes.push("disputed".into());
    }
    if compliance.change_pending {
        notes.push("a change is pending".into());
    }
    notes
}
