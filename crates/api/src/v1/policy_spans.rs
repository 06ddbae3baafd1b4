//! The days on which policies are in force at this office, for calendars.

use axum::Json;
use fasti_core::command::{DescribeMembers, DutyView};
use fasti_core::policy::DutyState;
use fasti_core::statement::Role;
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
    let members = app.handle.ask(DescribeMembers).await?;
    let signs_off = members.iter().any(|member| member.this && member.roles != [Role::Auditor]);
    let index = app.duties.index(&app.node).await?;
    let (mut found, mut sign_offs) = (Vec::new(), Vec::new());
    for (id, policy) in &index.policies {
        let due = policy.outline.duties.iter().filter(|duty| {
            signs_off
                && duty.state != DutyState::NotRequired
                && (&query.from..=&query.to).contains(&&duty.due)
        });
        sign_offs.extend(due.take(SIGN_OFFS_MAX - sign_offs.len()).map(|duty| DueSignOff {
            policy: id.clone(),
            title: policy.outline.title.clone(),
            duty: duty.clone(),
        }));
        for &(from, until) in &policy.outline.spans {
            if from <= *range.end() && until.is_none_or(|until| until >= *range.start()) {
                let has_edge =
                    range.contains(&from) || until.is_some_and(|day| range.contains(&day));
                let age = time_key(Date::MAX.duration_since(from).as_secs(), id);
                found.push((
                    format!("{}{age}", u8::from(!has_edge)),
                    id,
                    &policy.outline,
                    from,
                    until,
                ));
            }
        }
    }
    found.sort_by(|a, b| a.0.cmp(&b.0));
    let total = found.len();
    let (page, next) = Paging::new(query.limit, query.after).page(found, |span| span.0.clone())?;
    let spans = Vec::from_iter(page.into_iter().map(|(_, id, outline, from, until)| PolicySpan {
        policy: id.clone(),
        title: outline.title.clone(),
        disputed: outline.disputed,
        from: from.to_string(),
        until: until.map(|day| day.to_string()),
    }));
    Ok(Json(PolicySpanList { spans, total, sign_offs, next }))
}

fn day(name: &str, text: &str) -> Result<Date, Problem> {
    let day = text.parse::<Date>().ok().filter(|day| day.to_string() == text);
    day.ok_or_else(|| {
        Problem::malformed(format!("{name} is {text:?}, but must be a day such as 2025-01-31"))
    })
}
