//! Policies and their approval.

use axum::Json;
use axum::body::Body;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode, Uri};
use axum::response::{IntoResponse, Response};
use fasti_core::command::{
    AgendaView, Approve, EventView, FourEyes, POLICIES_AT_ONCE, Policies, Policy, PolicyView,
    Propose, Withdraw,
};
use fasti_core::{CommandError, Reader};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::guard::audit;
use crate::http::extract::{Id, query};
use crate::http::problem::Problem;
use crate::http::{body, conditions};
use crate::state::AppState;
use crate::v1::events;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct ListQuery {
    from: Option<String>,
    to: Option<String>,
    zone: Option<String>,
    #[serde(default)]
    proposed: bool,
    #[serde(default)]
    approved: bool,
}

#[derive(Serialize)]
struct List {
    policies: Vec<PolicyView>,
    /// Whether there are more in a range than fit.
    #[serde(skip_serializing_if = "Option::is_none")]
    more: Option<bool>,
}

pub(crate) async fn list(State(app): State<AppState>, uri: Uri) -> Result<Response, Problem> {
    let asked: ListQuery = query(&uri)?;
    match (asked.from, asked.to) {
        (None, None) if asked.zone.is_none() => {}
        (Some(from), Some(to)) => return in_range(&app, &from, &to, asked.zone).await,
        _ => return Err(Problem::malformed("from and to go together, and zone with them")),
    }
    let ListQuery { proposed, approved, .. } = asked;
    let mut policies: Vec<PolicyView> = Vec::new();
    loop {
        let after = policies.last().map(|last| last.uid.clone()).unwrap_or_default();
        let some = app.handle.ask(Policies { after, proposed, approved }).await?;
        let is_last = some.len() < POLICIES_AT_ONCE;
        policies.extend(some);
        if is_last {
            break;
        }
    }
    Ok(app.handle.aside(move || Json(List { policies, more: None }).into_response()).await?)
}

/// Those that a calendar shows in a range. One question for each, so that whoever asks for something else
/// meanwhile doesn't wait for all of them.
async fn in_range(
    app: &AppState,
    from: &str,
    to: &str,
    zone: Option<String>,
) -> Result<Response, Problem> {
    let range = events::range(from, to, zone)?;
    let read = move |reader: Reader<'_>| {
        let AgendaView { events, more, .. } = reader.agenda(&range)?;
        let policies = events.into_iter().map(EventView::read);
        let policies = policies.filter(|it| it.event.contains_key("fasti:policy"));
        Ok::<_, Problem>((policies.map(|it| it.uid).collect::<Vec<_>>(), more))
    };
    let (uids, more) = app.handle.read(read).await?;
    let mut policies = Vec::new();
    for policy in uids {
        match app.handle.ask(Policy { policy }).await {
            Ok(policy) => policies.push(policy),
            Err(CommandError::UnknownPolicy(_)) => {}
            Err(error) => return Err(error.into()),
        }
    }
    let more = Some(more);
    Ok(app.handle.aside(move || Json(List { policies, more }).into_response()).await?)
}

pub(crate) async fn read(
    State(app): State<AppState>,
    Id(policy): Id,
) -> Result<Json<PolicyView>, Problem> {
    Ok(Json(app.handle.ask(Policy { policy }).await?))
}

pub(crate) async fn propose(
    State(app): State<AppState>,
    Id(policy): Id,
    headers: HeaderMap,
) -> Result<Json<PolicyView>, Problem> {
    let condition = conditions::of_write(&headers)?;
    Ok(Json(app.handle.ask(Propose { policy, condition }).await?))
}

pub(crate) async fn approve(
    State(app): State<AppState>,
    Id(policy): Id,
    headers: HeaderMap,
    body: Body,
) -> Result<impl IntoResponse, Problem> {
    let condition = conditions::of_write(&headers)?;
    let mut asked = body::read_optional_object(&headers, body).await?.unwrap_or_default();
    let supersedes = match asked.shift_remove("supersedes") {
        None | Some(Value::Null) => Some(Vec::new()),
        Some(Value::Array(all)) => {
            all.into_iter().map(|it| it.as_str().map(str::to_owned)).collect()
        }
        Some(_) => None,
    };
    let Some(supersedes) = supersedes else {
        let detail = "\"supersedes\" is a list of policies, such as [\"YSP-2023\"]";
        return Err(Problem::new(StatusCode::UNPROCESSABLE_ENTITY, "invalid", detail));
    };
    let done = audit::did(format!("approved policy {policy:?}"));
    Ok((done, Json(app.handle.ask(Approve { policy, supersedes, condition }).await?)))
}

/// Whether nobody may approve what they wrote or proposed.
pub(crate) async fn four_eyes(
    State(app): State<AppState>,
    headers: HeaderMap,
    body: Body,
) -> Result<Response, Problem> {
    let asked: FourEyes = body::asked(&headers, body).await?;
    app.handle.ask(asked).await?;
    let what = if asked.on { "every policy takes" } else { "no policy takes" };
    let done = audit::did(format!("said that {what} four eyes"));
    Ok((StatusCode::NO_CONTENT, done).into_response())
}

pub(crate) async fn withdraw(
    State(app): State<AppState>,
    Id(policy): Id,
) -> Result<impl IntoResponse, Problem> {
    let done = audit::did(format!("withdrew policy {policy:?}"));
    Ok((done, Json(app.handle.ask(Withdraw { policy }).await?)))
}
