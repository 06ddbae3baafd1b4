//! The days on which policies are in force at this office, for calendars. A policy has several ranges of days if a stay
//! suspends it in between.

use std::ops::RangeInclusive;

use axum::Json;
use fasti_model::command::{DutyView, Members};
use fasti_policy::DutyState;
use fasti_replication::statement::Role;
use jiff::civil::Date;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::http::extract::Query;
use crate::http::operation::Doc;
use crate::http::paging::{LIMIT_MAX, Next, Paging, time_key};
use crate::http::problem::Problem;
use crate::state::AppState;

const SIGN_OFFS_MAX: usize = 1000;

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct SpansQuery {
    /// The range's first day.
    from: String,
    /// The range's last day.
    to: String,
    /// The maximum number of spans. The default is all of them.
    #[schemars(range(min = 1, max = LIMIT_MAX))]
    limit: Option<usize>,
    /// The value of `next` from the previous page.
    after: Option<String>,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct PolicySpanList {
    /// Those that begin or end in the range, and then the others. Each group has the latest first day first.
    spans: Vec<PolicySpan>,
    /// The number of spans on all pages.
    total: usize,
    /// Up to 1,000 of this office's sign-offs that are due in the range, on every page. Absent if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    sign_offs: Vec<DueSignOff>,
    #[serde(flatten)]
    next: Next,
}

/// A sign-off request to this office.
#[derive(Serialize, JsonSchema)]
struct DueSignOff {
    /// The policy ID.
    policy: String,
    /// The adopted title today.
    title: String,
    #[serde(flatten)]
    duty: DutyView,
}

/// Consecutive days on which a policy is in force at this office.
#[derive(Serialize, JsonSchema)]
struct PolicySpan {
    /// The policy ID.
    policy: String,
    /// The adopted title today.
    title: String,
    /// Whether approvers made conflicting decisions.
    disputed: bool,
    /// The first day.
    from: String,
    /// The last day, if there is one.
    until: Option<String>,
}

pub(crate) const LIST: Doc =
    Doc::new("listPolicySpans", "List the days on which policies are in force at this office")
        .details(
            "A stay divides a policy's span. Drafts, first proposals and private events have none.",
        );

pub(crate) async fn list(
    app: AppState,
    Query(query): Query<SpansQuery>,
) -> Result<Json<PolicySpanList>, Problem> {
    let range = day("from", &query.from)?..=day("to", &query.to)?;
    if range.is_empty() {
        return Err(Problem::malformed("to must not be before from"));
    }

    let members = app.handle.ask(Members).await?;
    let signs_off = members.iter().any(|member| member.this && member.roles != [Role::Auditor]);
    let is_due = |duty: &&DutyView| {
        let is_in_range = query.from <= duty.due && duty.due <= query.to;
        signs_off && duty.state != DutyState::NotRequired && is_in_range
    };

    let index = app.duties.index(&app.node).await?;
    let mut found = Vec::new();
    let mut sign_offs = Vec::new();
    for (id, policy) in &index.policies {
        let outline = &policy.outline;
        for duty in outline.duties.iter().filter(is_due).take(SIGN_OFFS_MAX - sign_offs.len()) {
            sign_offs.push(DueSignOff {
                policy: id.clone(),
                title: outline.title.clone(),
                duty: duty.clone(),
            });
        }

        for &(from, until) in &outline.spans {
            let overlaps =
                from <= *range.end() && until.is_none_or(|until| until >= *range.start());
            if overlaps {
                let key = sort_key(id, from, until, &range);
                found.push(FoundSpan {
                    key,
                    id,
                    title: &outline.title,
                    disputed: outline.disputed,
                    from,
                    until,
                });
            }
        }
    }

    found.sort_by(|a, b| a.key.cmp(&b.key));
    let total = found.len();
    let (page, next) =
        Paging::new(query.limit, query.after).page(found, |span| span.key.clone())?;
    let spans = Vec::from_iter(page.into_iter().map(|span| PolicySpan {
        policy: span.id.to_owned(),
        title: span.title.to_owned(),
        disputed: span.disputed,
        from: span.from.to_string(),
        until: span.until.map(|day| day.to_string()),
    }));
    Ok(Json(PolicySpanList { spans, total, sign_offs, next }))
}

/// A span that overlaps the requested range, before the list is paged.
struct FoundSpan<'a> {
    key: String,
    id: &'a str,
    title: &'a str,
    disputed: bool,
    from: Date,
    until: Option<Date>,
}

/// Sorts the spans that begin or end in the range first, and within each group the latest first day first.
fn sort_key(id: &str, from: Date, until: Option<Date>, range: &RangeInclusive<Date>) -> String {
    let begins_or_ends = range.contains(&from) || until.is_some_and(|day| range.contains(&day));
    let group = if begins_or_ends { 0 } else { 1 };
    let latest_first = time_key(Date::MAX.duration_since(from).as_secs(), id);
    format!("{group}{latest_first}")
}

fn day(name: &str, text: &str) -> Result<Date, Problem> {
    let day = text.parse::<Date>().ok().filter(|day| day.to_string() == text);
    day.ok_or_else(|| {
        Problem::malformed(format!("{name} is {text:?}, but must be a day such as 2025-01-31"))
    })
}
