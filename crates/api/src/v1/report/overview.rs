//! A compact, paged summary of the report: one row for each policy, with each office's progress.
//!
//! An office receives a policy, its external systems confirm it, and a user signs off. An office *owes* a sign-off until it has
//! answered the duty.
//!
//! A page is read in batches. The first batch fixes the heads of the log that the report covers. Later batches and the cursor
//! reuse them, so that all pages describe the same state. Only the [`Live`] state of systems is read again for each page.

use std::collections::{BTreeMap, BTreeSet};

use axum::Json;
use data_encoding::BASE64URL_NOPAD;
use fasti_base::error::Object;
use fasti_base::ids::{EntryHash, OfficeId};
use fasti_calendar::Zone;
use fasti_events::policy_terms::Policy;
use fasti_events::status::Status;
use fasti_model::command::{
    AsOf, ConfirmationState, Course, DraftSummary, OfficeDuties, PolicyRange, PolicyStage,
    PolicyState, ReadScope, ReportDetail, Viewpoint,
};
use fasti_policy::{DutyState, Standing};
use fasti_query::reader::plain;
use fasti_reports::planned::{self, Wording};
use jiff::Timestamp;
use jiff::civil::Date;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::compliance::has_duty;
use super::live::{Live, is_past};
use super::progress::{Progress, has_signed_off, owes, signers_of_other_versions};
use super::wording::{Section, reported, sections};
use super::{ENTRIES_MAX, hindsight, office_notes, policies_as_of, report_day, viewpoint};
use crate::http::extract::Query;
use crate::http::operation::Doc;
use crate::http::problem::Problem;
use crate::state::AppState;

const PAGE_DEFAULT: usize = 500;
const PAGE_MAX: usize = 1000;
const WORDS_BYTES_MAX: usize = 200;

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct OverviewQuery {
    /// The past or future day whose standings and sign-off states to list. The default is today, or the day of `as_of`.
    #[schemars(example = &"2024-07-01")]
    on: Option<String>,
    /// An office's name or key. Each row then describes only that office. The default is all members.
    office: Option<String>,
    /// Answer as known then: the end of a day in the network's time zone, an RFC 3339 time, or comma-separated entry hashes. The default is now.
    #[schemars(example = &"2024-04-01")]
    as_of: Option<String>,
    /// The `next` value of the previous page. All pages describe the same state.
    after: Option<String>,
    /// Up to 1,000 policies (500 by default).
    #[schemars(range(min = 1, max = PAGE_MAX))]
    limit: Option<usize>,
    /// Only policies with all these words in their ID, title or text on the report's day. At most 200 bytes.
    words: Option<String>,
}

#[derive(Default, Serialize, JsonSchema)]
pub(crate) struct Overview {
    /// The offices that this page's policies apply to on any day.
    offices: Vec<OverviewOffice>,
    /// Only for the past: the names of the offices that the node has not heard from since then. Their entries could still
    /// change the rows. Absent if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    unheard: Vec<String>,
    /// Sorted by UID.
    policies: Vec<OverviewPolicy>,
    /// Only for editors. Drafts count toward the limit. Absent if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    drafts: Vec<DraftSummary>,
    /// The `after` value for the next page. Null on the last page.
    next: Option<String>,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct OverviewOffice {
    office: OfficeId,
    name: String,
    /// Auditors do not sign off.
    auditor: bool,
}

/// A policy on the report's day. The lists of offices contain indexes into the page's `offices`.
#[derive(Serialize, JsonSchema)]
pub(crate) struct OverviewPolicy {
    #[serde(skip)]
    uid: String,
    policy: String,
    title: String,
    state: PolicyState,
    /// Whether a proposal awaits a decision.
    proposed: bool,
    /// What approvers have decided.
    #[schemars(with = "PolicyStage")]
    stage: Option<PolicyStage>,
    /// Like `changed`, but also true for a revoked policy that is proposed again.
    change_pending: bool,
    /// The standing at the office that the policy binds most.
    standing: Standing,
    /// Whether a change is pending.
    changed: bool,
    disputed: bool,
    canceled: bool,
    /// The effective date.
    start: Option<String>,
    /// The last day.
    end: Option<String>,
    /// The earliest due date of an unanswered sign-off request, or else that of the last request.
    implement_by: Option<String>,
    /// Days by name.
    deadlines: BTreeMap<String, String>,
    /// The day on which this version was adopted. Absent unless it follows the report's day.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String")]
    adopted_later: Option<String>,
    /// The days of the amendments.
    amendments: Vec<String>,
    /// The due dates of all sign-off requests at the listed offices.
    sign_off_days: BTreeSet<String>,
    /// The most binding standing among all offices over time, and the deadlines that apply at any.
    course: Course,
    /// The same at each office that the policy applies to on any day. Offices with the same dates share an item.
    office_courses: Vec<OfficeCourse>,
    applies_to: Vec<usize>,
    /// The offices that had the adopted version, or its revocation, by the report's day. See `adopted_later` for the exception.
    received: Vec<usize>,
    /// The offices whose systems took the terms or the ending of the report's day. None has those that begin after today.
    /// Except in a report of the past, it omits an office while one of its systems awaits the policy or is missing it.
    confirmed: Vec<usize>,
    /// The names of the offices with a system that gets the policy only by a replay. Absent if there are none, and for the past.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    missing_at: Vec<String>,
    /// The names of the offices whose last confirmation is of unapproved values. Absent if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    unapproved_at: Vec<String>,
    /// The offices that have signed off and owe no further sign-off.
    signed_off: Vec<usize>,
    /// The names of those among them that signed off on another version. Absent if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    signed_other_version: Vec<String>,
    overdue: Vec<usize>,
    /// The offices with an unanswered request that is not yet overdue.
    open: Vec<usize>,
    /// The offices that answered a request after its due date.
    late: Vec<usize>,
    /// The offices that were overdue when the policy stopped binding them.
    missed: Vec<usize>,
    /// The standing at each office of `applies_to`, in the same order.
    standings: Vec<Standing>,
    /// The day of the latest sign-off by each office of `applies_to`, in the same order.
    signed_on: Vec<Option<String>>,
    /// The earliest unanswered due date at each office of `applies_to`, in the same order.
    due_on: Vec<Option<String>>,
    /// The number of edits that an auditor should review.
    flags: usize,
    /// The number of fields whose concurrent values await a decision.
    conflicts: usize,
}

/// A policy's course at some offices.
#[derive(Serialize, JsonSchema)]
pub(crate) struct OfficeCourse {
    /// Indexes into the page's `offices`.
    offices: Vec<usize>,
    #[serde(flatten)]
    course: Course,
    /// The due dates of their sign-off requests.
    sign_off_days: BTreeSet<String>,
}

pub(crate) const OVERVIEW: Doc = Doc::new(
    "reportOverview",
    "List policies with each office's receipt and sign-off",
)
.details(
    "Omits voided evidence, and the offices that had closed by that day. The full report has both.",
)
.errors(&[422]);

pub(crate) async fn overview(
    app: AppState,
    Query(query): Query<OverviewQuery>,
) -> Result<Json<Overview>, Problem> {
    let as_of = policies_as_of(&app, query.as_of.as_deref()).await?;
    let viewpoint = viewpoint(query.on, query.office)?;
    let limit = query.limit.unwrap_or(PAGE_DEFAULT);
    if !(1..=PAGE_MAX).contains(&limit) {
        return Err(Problem::malformed(format!("limit must be from 1 to {PAGE_MAX}")));
    }
    let words = query.words.unwrap_or_default();
    if words.len() > WORDS_BYTES_MAX {
        return Err(Problem::malformed(format!("words must be at most {WORDS_BYTES_MAX} bytes")));
    }

    let cursor = query.after.as_deref().map(decode_cursor).transpose()?;
    let search = Search { as_of, viewpoint, words: words.to_lowercase() };
    let mut page = read_page(&app, &search, cursor, limit).await?;

    let Search { as_of, viewpoint, .. } = search;
    let is_day_over = match viewpoint.on {
        Some(day) => day < report_day(&app, &as_of).await?,
        None => false,
    };
    if is_past(&as_of, is_day_over) {
        page.unheard = office_notes::read_unheard(&app.handle, &as_of, viewpoint.on).await?;
    } else {
        let mut live = Live::present();
        let uids = Vec::from_iter(page.policies.iter().map(|row| row.uid.clone()));
        live.read_policies(&app.handle, &uids).await?;
        page.correct(&live);
    }
    Ok(Json(page))
}

/// The parameters that all batches of a page share.
#[derive(Clone)]
struct Search {
    as_of: AsOf,
    viewpoint: Viewpoint,
    /// In lowercase.
    words: String,
}

/// The point at which a report continues.
struct Cursor {
    heads: Vec<EntryHash>,
    /// The last UID that was read.
    after: String,
}

/// Reads batches until the page is full, or the policies end. A search can leave few rows of a batch.
async fn read_page(
    app: &AppState,
    search: &Search,
    mut cursor: Option<Cursor>,
    limit: usize,
) -> Result<Overview, Problem> {
    let mut page = Overview::default();
    loop {
        let (heads, after) = match cursor {
            Some(Cursor { heads, after }) => (Some(heads), after),
            None => (None, String::new()),
        };
        let range = PolicyRange { after, limit: limit - page.count(), ..PolicyRange::default() };
        let Search { as_of, viewpoint, words } = search.clone();

        // The page moves into the reading thread, and comes back with the batch added.
        let reading = app.handle.read_planned(ReadScope::Range(range), move |plan, disk| {
            let search =
                |found: Wording<'_>| has_words(&words, [found.policy, found.title, found.text]);
            let batch = planned::searched_report(
                plan,
                disk,
                as_of,
                heads.as_deref(),
                ReportDetail::Overview,
                &viewpoint,
                if words.is_empty() { None } else { Some(&search) },
            )?;
            for section in sections(&batch.report, &batch.compliance) {
                page.push(section, viewpoint.on);
            }
            for draft in batch.drafts {
                if has_words(&words, [&draft.policy, &draft.title, &draft.text]) {
                    page.drafts.push(draft);
                }
            }
            let next = batch.report.next.map(|after| Cursor { heads: batch.report.heads, after });
            Ok((page, next))
        });
        (page, cursor) = reading.await?;

        if cursor.is_none() || page.count() >= limit {
            page.next = cursor.as_ref().map(encode_cursor);
            return Ok(page);
        }
    }
}

impl Overview {
    fn count(&self) -> usize {
        self.policies.len() + self.drafts.len()
    }

    /// Adds a policy's row. `on` is the day that the request named.
    fn push(&mut self, section: Section<'_>, on: Option<Date>) {
        let Section { policy: report, compliance: Some(compliance) } = section else { return };

        // The row's offices, each with its index in the page's `offices`.
        // An office that has left the audience stays listed only for an unanswered request.
        let members: Vec<(usize, &OfficeDuties)> = (compliance.offices.iter())
            .filter(|office| office.standing != Standing::NotApplicable || owes(office))
            .filter(|office| !hindsight::omits(section, office, on))
            .map(|office| (self.index_of(office), office))
            .collect();
        let indexes_where = |has: &dyn Fn(&OfficeDuties) -> bool| {
            members.iter().filter(|(_, office)| has(office)).map(|(index, _)| *index).collect()
        };

        let known =
            compliance.offices.iter().filter(|office| !hindsight::omits(section, office, on));
        let office_courses = self.courses(known, &compliance.course);

        let days = on.map(|day| day..=day);
        let progress = Progress::of(section, compliance.standing, days.as_ref());
        let has_confirmed = |office: &OfficeDuties| {
            progress.confirmation(&office.office) == ConfirmationState::Confirmed
        };
        let zone = Zone::iana(&compliance.time_zone).unwrap_or_else(Zone::utc);
        let view = &report.policy;
        let event = reported(section);
        let terms = Policy::of(event);
        self.policies.push(OverviewPolicy {
            uid: view.uid.clone(),
            policy: view.policy.clone(),
            title: compliance.title.clone(),
            state: view.state,
            proposed: !view.proposed.is_empty(),
            stage: compliance.stage,
            change_pending: compliance.change_pending,
            standing: compliance.standing,
            changed: view.changed,
            disputed: view.disputed,
            canceled: Status::of(event) == Status::Canceled,
            start: terms.as_ref().and_then(Policy::start).map(|day| day.to_string()),
            end: terms.as_ref().and_then(Policy::end).map(|day| day.to_string()),
            implement_by: compliance.next_due.clone(),
            deadlines: deadlines(event),
            adopted_later: hindsight::later_adoption(section, compliance)
                .map(|day| day.to_string()),
            amendments: compliance.amendments.clone(),
            sign_off_days: members.iter().flat_map(|(_, office)| sign_off_days(office)).collect(),
            course: compliance.course.clone(),
            office_courses,
            applies_to: indexes_where(&|_| true),
            received: indexes_where(&|office| progress.received.contains(&office.office)),
            confirmed: indexes_where(&has_confirmed),
            missing_at: Vec::new(),
            unapproved_at: compliance.unapproved_at.clone(),
            signed_off: indexes_where(&has_signed_off),
            signed_other_version: signers_of_other_versions(
                section,
                members.iter().map(|(_, office)| *office),
            ),
            overdue: indexes_where(&|office| has_duty(office, DutyState::Overdue)),
            open: indexes_where(&|office| has_duty(office, DutyState::Open)),
            late: indexes_where(&|office| has_duty(office, DutyState::Late)),
            missed: indexes_where(&|office| has_duty(office, DutyState::Missed)),
            standings: members.iter().map(|(_, office)| office.standing).collect(),
            signed_on: members.iter().map(|(_, office)| signed_on(office, &zone)).collect(),
            due_on: members.iter().map(|(_, office)| office.next_due.clone()).collect(),
            flags: compliance.flags.len(),
            conflicts: compliance.conflicts.len(),
        });
    }

    /// Groups offices by their course and their due dates. `common` is the course of an office without its own.
    fn courses<'a>(
        &mut self,
        offices: impl Iterator<Item = &'a OfficeDuties>,
        common: &Course,
    ) -> Vec<OfficeCourse> {
        let mut groups: Vec<OfficeCourse> = Vec::new();
        for office in offices {
            let index = self.index_of(office);
            let course = office.course.as_ref().unwrap_or(common);
            let days = sign_off_days(office);

            let same = groups
                .iter()
                .position(|group| group.course == *course && group.sign_off_days == days);
            match same {
                Some(position) => groups[position].offices.push(index),
                None => groups.push(OfficeCourse {
                    offices: vec![index],
                    course: course.clone(),
                    sign_off_days: days,
                }),
            }
        }
        groups
    }

    /// Stops counting the offices that once confirmed a policy, but have a system that lacks it now.
    fn correct(&mut self, live: &Live) {
        for row in &mut self.policies {
            row.confirmed.retain(|index| !live.is_behind(&row.uid, &self.offices[*index].office));

            let missing = live.missing(&row.uid);
            for office in row.applies_to.iter().map(|index| &self.offices[*index]) {
                if missing.iter().any(|system| system.office == office.office) {
                    row.missing_at.push(office.name.clone());
                }
            }
        }
    }

    /// An office's index in the page's `offices`. Adds it if necessary.
    fn index_of(&mut self, duties: &OfficeDuties) -> usize {
        let OfficeDuties { office, name, auditor, .. } = duties;
        self.offices.iter().position(|known| known.office == *office).unwrap_or_else(|| {
            self.offices.push(OverviewOffice {
                office: *office,
                name: name.clone(),
                auditor: *auditor,
            });
            self.offices.len() - 1
        })
    }
}

/// The due dates of the sign-off requests that bind an office.
fn sign_off_days(office: &OfficeDuties) -> BTreeSet<String> {
    let required = office.duties.iter().filter(|duty| duty.state != DutyState::NotRequired);
    required.map(|duty| duty.due.clone()).collect()
}

/// The day of an office's last sign-off that was not retracted.
fn signed_on(office: &OfficeDuties, zone: &Zone) -> Option<String> {
    let last = office.sign_offs.iter().rfind(|record| record.retracted.is_none())?;
    let time = Timestamp::from_millisecond(last.by.time).ok()?;
    Some(zone.to_local(time).date().to_string())
}

/// A policy's valid deadlines, by name.
fn deadlines(event: &Object) -> BTreeMap<String, String> {
    let all = event.get("fasti:policy").and_then(|terms| terms["deadlines"].as_object());
    let parse = |(name, day): (&String, &Value)| {
        let day: Date = day.as_str()?.parse().ok()?;
        Some((name.clone(), day.to_string()))
    };
    all.into_iter().flatten().filter_map(parse).collect()
}

/// Whether the fields have all words, either as typed or in [`plain`] form. `words` is in lowercase.
fn has_words(words: &str, fields: [&str; 3]) -> bool {
    if words.is_empty() {
        return true;
    }
    let text = fields.join(" ").to_lowercase();
    if contains_all(&text, words) {
        return true;
    }

    // A search such as "§" has no plain form, and must not match everything.
    let words = plain(words);
    !words.trim().is_empty() && contains_all(&plain(&text), &words)
}

fn contains_all(text: &str, words: &str) -> bool {
    words.split_whitespace().all(|word| text.contains(word))
}

/// The report's heads, a dot and the last UID.
fn encode_cursor(Cursor { heads, after }: &Cursor) -> String {
    let bytes: Vec<u8> = heads.iter().flat_map(|head| head.0).collect();
    format!("{}.{after}", BASE64URL_NOPAD.encode(&bytes))
}

fn decode_cursor(text: &str) -> Result<Cursor, Problem> {
    let decode = || {
        let (heads, uid) = text.split_once('.')?;
        let bytes = BASE64URL_NOPAD.decode(heads.as_bytes()).ok()?;
        let (heads, rest) = bytes.as_chunks::<32>();
        if !rest.is_empty() || !(1..=ENTRIES_MAX).contains(&heads.len()) {
            return None;
        }
        Some(Cursor {
            heads: heads.iter().copied().map(EntryHash).collect(),
            after: uid.to_owned(),
        })
    };
    decode().ok_or_else(|| Problem::malformed("after must be the next value of the previous page"))
}
