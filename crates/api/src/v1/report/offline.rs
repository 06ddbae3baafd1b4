//! Prints the report and the schedule of a verified bundle, with the code that prints a node's.

use fasti_base::error::CommandError;
use fasti_calendar::Zone;
use fasti_model::command::{AsOf, DatedReport};
use fasti_model::evidence::Question;
use fasti_reports::proof::{Verified, VerifiedLog};
use jiff::Timestamp;
use jiff::civil::Date;

use super::live::Live;
use super::office_notes::{OfficeNotes, Source};
use super::schedule::{self, DatedDays, Selection};
use super::schedule_stream::{Request, Stream};
use super::wording::{as_of_words, utc};
use super::{as_of_in, text};

/// The full report of a verified bundle.
pub struct BundleReport {
    report: DatedReport,
    /// Empty for a bundle from release 0.8 or earlier, whose report stays as it was.
    notes: OfficeNotes,
}

/// The options of `fasti report --schedule`.
#[derive(Default)]
pub struct ScheduleOptions {
    /// Only this policy. The default is all that the bundle has.
    pub policy: Option<String>,
    /// A day, a time or entry hashes, after which everything is ignored.
    pub as_of: Option<String>,
    /// Only the policies that are in force or suspended on this day.
    pub on: Option<Date>,
    /// Like `on`, for the days from this one.
    pub from: Option<Date>,
    /// Like `on`, for the days up to and including this one.
    pub to: Option<Date>,
    /// CSV instead of text.
    pub is_csv: bool,
    /// Whether CSV starts with a byte order mark.
    pub has_bom: bool,
}

/// Why a bundle gives no schedule.
#[derive(Debug, thiserror::Error)]
pub enum ScheduleError {
    /// An option is malformed, or contradicts another.
    #[error("{0}")]
    Malformed(String),
    /// The bundle is for another policy.
    #[error("it has only the policy {bundled:?}, and not {requested:?}")]
    OtherPolicy {
        /// The bundle's policy.
        bundled: String,
        /// The requested policy.
        requested: String,
    },
    /// The bundle ends before the requested time.
    #[error("it has only {covered}, and cannot show what was known at {}", utc(*.requested))]
    TooLate {
        /// A description of the bundle's entries.
        covered: String,
        /// The requested time, in Unix milliseconds.
        requested: i64,
    },
    /// The bundle lacks the policy or an entry, or its temporary storage failed.
    #[error(transparent)]
    Read(#[from] CommandError),
}

impl BundleReport {
    /// Adds the notes on offices to a verified report.
    ///
    /// # Errors
    /// If the bundle's temporary storage fails.
    pub fn new(verified: &Verified, log: &VerifiedLog) -> Result<Self, CommandError> {
        let question = &verified.question;
        let notes = match question.has_office_notes() {
            true => OfficeNotes::of_bundle(log, &question.as_of, None)?,
            false => OfficeNotes::default(),
        };
        Ok(Self { report: verified.dated_report(), notes })
    }

    /// The report for the terminal.
    pub fn into_text(mut self) -> String {
        self.notes.apply(&mut self.report);
        text::render(&self.report.report, &self.report.compliance, Source::Bundle)
    }

    /// The report as `GET /v1/report` has it.
    pub fn into_json(mut self) -> serde_json::Value {
        self.notes.name_in(&mut self.report.report);
        self.report.to_json()
    }
}

/// The approved schedule that follows from a bundle's entries, as text or CSV.
///
/// # Errors
/// See [`ScheduleError`].
pub fn bundle_schedule(
    verified: &Verified,
    log: &VerifiedLog,
    options: ScheduleOptions,
) -> Result<String, ScheduleError> {
    let question = &verified.question;
    let zone = Zone::iana(&log.time_zone()).unwrap_or_else(Zone::utc);
    let policy = policy_in(question, options.policy)?;
    let as_of = match &options.as_of {
        Some(text) => earlier_point(verified, &zone, text)?,
        None => question.as_of.clone(),
    };

    let time = if let AsOf::Time(time) = as_of { time } else { question.made };
    let time = Timestamp::from_millisecond(time).unwrap_or(Timestamp::MAX);
    let today = zone.to_local(time).date();
    let days = schedule::days(options.on, options.from, options.to);
    let days = days.map_err(ScheduleError::Malformed)?.map(|range| DatedDays { range, today });

    // A bundle has no present state of systems, so even today's schedule follows from the log alone.
    let notes = OfficeNotes::of_bundle(log, &as_of, days.as_ref().map(|days| *days.range.end()))?;
    let selection = Selection { live: Live::past(&notes), days, notes };
    let request = Request { policy, as_of, selection };
    let stream = match options.is_csv {
        true => Stream::csv(request, options.has_bom),
        false => Stream::text(request),
    };
    Ok(stream.read_bundle(log)?)
}

/// A bundle for one policy has the approvals of its successors, but not their edits, so it can show no other policy.
fn policy_in(
    question: &Question,
    requested: Option<String>,
) -> Result<Option<String>, ScheduleError> {
    match (question.policy.clone(), requested) {
        (Some(bundled), Some(requested)) if bundled != requested => {
            Err(ScheduleError::OtherPolicy { bundled, requested })
        }
        (bundled, requested) => Ok(bundled.or(requested)),
    }
}

/// Parses `--as-of`, and refuses a time that the bundle does not reach.
fn earlier_point(verified: &Verified, zone: &Zone, text: &str) -> Result<AsOf, ScheduleError> {
    let as_of = as_of_in(zone, text).map_err(|_| {
        ScheduleError::Malformed(format!("{text:?} is no date, timestamp or list of entry hashes"))
    })?;
    let AsOf::Time(requested) = as_of else { return Ok(as_of) };

    let question = &verified.question;
    let covered = match question.as_of {
        AsOf::Now if requested > question.made => as_of_words(&verified.report),
        AsOf::Time(until) if requested > until => as_of_words(&verified.report),
        // Its exporter does not attest that they are complete up to any time.
        AsOf::Entries(_) => "selected entries".to_owned(),
        AsOf::Now | AsOf::Time(_) => return Ok(as_of),
    };
    Err(ScheduleError::TooLate { covered, requested })
}
