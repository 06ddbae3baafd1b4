//! The compliance report's route: collects the report and passes it to the renderer for the requested format.
//!
//! The report lists each policy's versions and approvals, and each office's receipts and sign-offs. It has these forms:
//!
//! | Form | Content | Built by |
//! |---|---|---|
//! | JSON | Everything, streamed in batches | `assembly` |
//! | Text, CSV, HTML | The same for readers, rendered in memory | `text`, `csv`, `html` |
//! | Schedule | One row for each adopted policy, streamed as text or CSV | `schedule_stream` |
//! | Bundle, receipts | Signed log entries, which can be verified offline | The core |
//!
//! `offline` prints the report and the schedule of a verified bundle.
//!
//! `as_of` limits a report to what was known at an earlier point. Other routes parse it with [`policies_as_of`] too.

mod assembly;
mod compliance;
mod csv;
mod evidence;
mod hindsight;
mod html;
mod live;
mod office_notes;
mod offline;
mod overview;
mod periods;
mod progress;
mod schedule;
mod schedule_stream;
mod text;
mod times;
mod wording;

use axum::http::header;
use axum::{Extension, Json};
use fasti_base::ids::EntryHash;
use fasti_calendar::Zone;
use fasti_model::command::{
    AsOf, DatedReport, EvidenceQuery, PolicySettings, ReceiptProofQuery, ReportQuery, ReportView,
    Viewpoint,
};
use jiff::Timestamp;
use jiff::civil::{Date, Time};
use jiff::tz::TimeZone;
use schemars::JsonSchema;
use serde::Deserialize;

use self::assembly::whole;
use self::csv::{BYTE_ORDER_MARK, csv};
use self::html::CSP;
use self::live::{Live, is_past};
use self::office_notes::OfficeNotes;
pub use self::offline::{BundleReport, ScheduleError, ScheduleOptions, bundle_schedule};
pub(crate) use self::overview::{OVERVIEW, overview};
use self::schedule::{DatedDays, Days, Selection};
use self::schedule_stream::Stream;
pub use self::text::{dated_text, text};
use crate::guard::audit::{self, Did};
use crate::http::extract::Query;
use crate::http::operation::Doc;
use crate::http::paging::{LIMIT_MAX, Paging};
use crate::http::problem::Problem;
use crate::http::response::{Binary, Csv, Directive, Html, PlainText, Rendered, responses};
use crate::state::AppState;
use crate::v1::backup;

/// The limit on the entries in `as_of`: several times as many as an acknowledgment names.
const ENTRIES_MAX: usize = 1000;

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct ReportParameters {
    /// Report only this policy.
    policy: Option<String>,
    /// The end of a day in the network's time zone, an RFC 3339 time, or comma-separated entry hashes. The default is everything that the node holds.
    #[schemars(example = &"2024-04-01")]
    as_of: Option<String>,
    /// The default is `json`.
    format: Option<Format>,
    /// Only for JSON: the maximum number of policies. The default is all of them.
    #[schemars(range(min = 1, max = LIMIT_MAX))]
    limit: Option<usize>,
    /// The value of `next` from the previous page. For consistent pages, also pass its `heads` as `as_of`.
    after: Option<String>,
    /// Only for text and CSV: the approved schedule, with one row for each approved or published policy.
    #[serde(default)]
    schedule: bool,
    /// With `schedule`: only the policies that are in force or suspended on this day.
    on: Option<String>,
    /// Like `on`, for the days from this one.
    from: Option<String>,
    /// Like `on`, for the days up to and including this one.
    to: Option<String>,
    /// Only for CSV: start with a byte order mark, which Excel needs to read accents.
    #[serde(default)]
    bom: bool,
}

impl ReportParameters {
    /// Checks the parameters of a schedule, and returns its days if it is limited.
    fn schedule_days(&self) -> Result<Option<Days>, Problem> {
        if self.schedule && !matches!(self.format, Some(Format::Text | Format::Csv)) {
            return Err(Problem::malformed(
                "the schedule needs the format text or csv; the HTML report opens with it, and `fasti report verify --schedule` \
                 prints it from a bundle",
            ));
        }
        let on = day("on", self.on.clone())?;
        let from = day("from", self.from.clone())?;
        let to = day("to", self.to.clone())?;

        let days = schedule::days(on, from, to).map_err(Problem::malformed)?;
        if days.is_some() && !self.schedule {
            return Err(Problem::malformed("on, from and to need schedule=true"));
        }
        Ok(days)
    }
}

/// The format of a report.
#[derive(Clone, Copy, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[schemars(rename = "ReportFormat")]
enum Format {
    /// For programs.
    Json,
    /// For spreadsheets.
    Csv,
    /// For terminals.
    Text,
    /// For printing.
    Html,
    /// The report with its signed entries and acknowledgments, which anyone can check with `fasti report verify`. Only one
    /// bundle is built at a time, and a failure truncates it.
    Bundle,
    /// A short proof that offices signed for one policy's current version, for `fasti report verify`. It proves neither
    /// completeness nor that the approval was valid. Needs `policy`.
    Receipts,
}

responses! {
    pub(crate) enum ReportResponse {
        Json(Rendered<Json<ReportView>>),
        Csv(Csv),
        Text(PlainText),
        Html((Directive, Html)),
        Bundle(Binary),
    }
}

pub(crate) const REPORT: Doc = Doc::new(
    "report",
    "Report policy versions, their approvals and each office's receipt and sign-off",
)
.details("The header `Prefer: omit-attachments` leaves out the content of documents.")
.errors(&[404, 409, 422]);

pub(crate) async fn report(
    app: AppState,
    Query(parameters): Query<ReportParameters>,
) -> Result<(Option<Extension<Did>>, ReportResponse), Problem> {
    let days = parameters.schedule_days()?;
    if parameters.bom && !matches!(parameters.format, Some(Format::Csv)) {
        return Err(Problem::malformed("a byte order mark needs the format csv"));
    }
    let as_of = policies_as_of(&app, parameters.as_of.as_deref()).await?;
    let policy = parameters.policy.clone();

    if let None | Some(Format::Json) = parameters.format {
        let limit = Paging::new(parameters.limit, None).limit(LIMIT_MAX)?;
        let report = assembly::streamed(&app, policy, as_of, limit, parameters.after).await?;
        return Ok((None, ReportResponse::Json(report)));
    }
    if parameters.limit.is_some() || parameters.after.is_some() {
        return Err(Problem::malformed("limit and after need format=json"));
    }

    if let Some(Format::Bundle) = parameters.format {
        let evidence = app.handle.ask(EvidenceQuery { policy, as_of }).await?;
        let bundle = backup::pieces(app.handle.services().reports.bundle(evidence)).await?;
        let done = audit::did("exported a report bundle");
        return Ok((Some(done), ReportResponse::Bundle(bundle)));
    }
    if let Some(Format::Receipts) = parameters.format {
        let policy = policy.ok_or_else(|| Problem::malformed("format=receipts needs a policy"))?;
        let proof = app.handle.ask(ReceiptProofQuery { policy, as_of }).await?;
        let done = audit::did("exported a proof of receipt");
        return Ok((Some(done), ReportResponse::Bundle(Binary(proof.encode().into()))));
    }

    if parameters.schedule {
        let schedule = stream_schedule(&app, parameters, as_of, days).await?;
        return Ok((Some(audit::did("exported a report")), schedule));
    }

    // Only one report on all policies is in memory at a time.
    let _turn = if policy.is_none() { Some(app.whole_reports.lock().await) } else { None };
    let mut report = whole(&app, ReportQuery { policy, as_of: as_of.clone(), after: None }).await?;
    let notes = OfficeNotes::read(&app.handle, &as_of, None).await?;
    notes.apply(&mut report);

    // The HTML report opens with the schedule.
    let mut live = Live::of(&as_of, false, &notes);
    if let Some(Format::Html) = parameters.format {
        let uids = report.report.policies.iter().map(|report| report.policy.uid.clone());
        live.read_policies(&app.handle, &Vec::from_iter(uids)).await?;
    }

    let rendering = move || render(&report, &parameters, &live);
    let report = app.handle.aside(rendering).await??;
    Ok((Some(audit::did("exported a report")), report))
}

async fn stream_schedule(
    app: &AppState,
    parameters: ReportParameters,
    as_of: AsOf,
    days: Option<Days>,
) -> Result<ReportResponse, Problem> {
    let days = match days {
        Some(range) => Some(DatedDays { range, today: report_day(app, &as_of).await? }),
        None => None,
    };
    let are_days_over = days.as_ref().is_some_and(DatedDays::are_over);
    let last_day = days.as_ref().map(|days| *days.range.end());

    // The present schedule has the state of each system instead.
    let notes = match is_past(&as_of, are_days_over) {
        true => OfficeNotes::read(&app.handle, &as_of, last_day).await?,
        false => OfficeNotes::default(),
    };
    let selection = Selection { live: Live::of(&as_of, are_days_over, &notes), days, notes };
    let request = schedule_stream::Request { policy: parameters.policy, as_of, selection };

    if let Some(Format::Csv) = parameters.format {
        let body = Stream::csv(request, parameters.bom).into_body(&app.handle).await?;
        return Ok(ReportResponse::Csv(Csv(body)));
    }
    let body = Stream::text(request).into_body(&app.handle).await?;
    Ok(ReportResponse::Text(PlainText(body)))
}

/// The day of `as_of` in the network's time zone, or else today.
async fn report_day(app: &AppState, as_of: &AsOf) -> Result<Date, Problem> {
    let day = match as_of {
        AsOf::Time(time) => {
            let zone = network_zone(app).await?;
            Timestamp::from_millisecond(*time).map(|time| zone.to_local(time).date())
        }
        _ => app.handle.ask(PolicySettings).await?.today.parse(),
    };
    day.map_err(|_| Problem::unexpected())
}

/// The time zone in which policies' days begin.
async fn network_zone(app: &AppState) -> Result<Zone, Problem> {
    let name = app.handle.ask(PolicySettings).await?.time_zone;
    Ok(Zone::iana(&name).unwrap_or_else(Zone::utc))
}

fn render(
    report: &DatedReport,
    parameters: &ReportParameters,
    live: &Live,
) -> Result<ReportResponse, Problem> {
    Ok(match parameters.format.unwrap_or(Format::Json) {
        Format::Csv => {
            let mut table = csv(report);
            if parameters.bom {
                table.insert(0, BYTE_ORDER_MARK);
            }
            ReportResponse::Csv(Csv(table.into()))
        }
        Format::Text => ReportResponse::Text(PlainText(dated_text(report).into())),
        Format::Html => {
            let policy = [(header::CONTENT_SECURITY_POLICY, CSP)];
            ReportResponse::Html((policy, Html(html::page(report, live).into())))
        }
        Format::Json | Format::Bundle | Format::Receipts => return Err(Problem::unexpected()),
    })
}

/// Like [`as_of`], for a question about policies. A day ends in the network's time zone, as their days do.
pub(crate) async fn policies_as_of(app: &AppState, text: Option<&str>) -> Result<AsOf, Problem> {
    let Some(text) = text else { return Ok(AsOf::Now) };
    if day("as_of", Some(text.to_owned())).is_err() {
        return as_of(text);
    }
    as_of_in(&network_zone(app).await?, text)
}

/// Like [`as_of`], with a day that ends in this zone.
pub(crate) fn as_of_in(zone: &Zone, text: &str) -> Result<AsOf, Problem> {
    let last_day = day("as_of", Some(text.to_owned())).ok().flatten();
    let next_day = last_day.and_then(|day| day.tomorrow().ok());
    match next_day.and_then(|day| zone.to_timestamp(day.into())) {
        Some(midnight) => Ok(AsOf::Time(midnight.as_millisecond() - 1)),
        None => as_of(text),
    }
}

/// Parses entry hashes, a day in UTC, or a time. A day, a minute and a second each mean their end.
fn as_of(text: &str) -> Result<AsOf, Problem> {
    if let Ok(at) = text.parse::<Timestamp>() {
        return Ok(AsOf::Time(at.as_millisecond() + unstated_milliseconds(text)));
    }

    if text.len() == "YYYY-MM-DD".len()
        && let Ok(day) = text.parse::<Date>()
    {
        let end = day.to_datetime(Time::constant(23, 59, 59, 999_999_999));
        if let Ok(at) = TimeZone::UTC.to_timestamp(end) {
            return Ok(AsOf::Time(at.as_millisecond()));
        }
    }

    let entry = |text: &str| {
        let mut hash = [0; 32];
        hex::decode_to_slice(text, &mut hash).ok().map(|()| EntryHash(hash))
    };
    match text.split(',').map(entry).collect::<Option<Vec<_>>>() {
        Some(entries) if entries.len() <= ENTRIES_MAX => Ok(AsOf::Entries(entries)),
        _ => Err(Problem::malformed(
            "as_of must be a date (2024-04-01), a timestamp (2024-04-01T09:00:00Z), or comma-separated entry hashes, such as the \
             \"heads\" of another report",
        )),
    }
}

/// The rest of the second or minute that a valid timestamp names.
///
/// Reports print an approval at 16:01:43.033 as "16:01:43Z". A report as of that text must include it.
fn unstated_milliseconds(timestamp: &str) -> i64 {
    let Some((_, time)) = timestamp.split_once(['T', 't', ' ']) else { return 0 };
    let clock = time.split(['Z', 'z', '+', '-']).next().unwrap_or_default();
    match clock.bytes().filter(u8::is_ascii_digit).count() {
        // No seconds, as in 16:01.
        ..=4 => 59_999,
        // No fraction, as in 16:01:43.
        5..=6 => 999,
        _ => 0,
    }
}

/// Parses the parameters `on` and `office`.
pub(super) fn viewpoint(on: Option<String>, office: Option<String>) -> Result<Viewpoint, Problem> {
    Ok(Viewpoint { on: day("on", on)?, office })
}

fn day(parameter: &str, text: Option<String>) -> Result<Option<Date>, Problem> {
    let Some(text) = text else { return Ok(None) };
    match text.parse() {
        Ok(day) if text.len() == "YYYY-MM-DD".len() => Ok(Some(day)),
        _ => Err(Problem::malformed(format!(
            "{parameter} is {text:?}, but must be a day such as 2024-04-01"
        ))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_report_is_as_of_a_day_a_moment_or_entries() {
        let end = AsOf::Time(1_711_929_599_999 + 86_400_000);
        assert_eq!(as_of("2024-04-01").unwrap(), end);
        assert_eq!(as_of("2024-04-01T00:00:00.000Z").unwrap(), AsOf::Time(1_711_929_600_000));
        let (one, two) = ("01".repeat(32), "02".repeat(32));
        let entries = AsOf::Entries(vec![EntryHash([1; 32]), EntryHash([2; 32])]);
        assert_eq!(as_of(&format!("{one},{two}")).unwrap(), entries);
        for bad in ["", "yesterday", "2024-13-01", "01", &vec![one; 1001].join(",")] {
            assert!(as_of(bad).is_err(), "{bad}");
        }
    }
}
