//! Erasing events at all offices, and how far that is.

use std::collections::BTreeSet;

use axum::{Extension, Json};
use fasti_core::command::{
    Erase, ErasurePlan, ErasureView, Once, PersonErasureView, PersonErasures, PlanErasure,
};
use fasti_core::query::ListErasures;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::guard::audit::{self, Did};
use crate::http::json::JsonBody;
use crate::http::operation::Doc;
use crate::http::paging::{Next, Paging, time_key};
use crate::http::problem::Problem;
use crate::http::response::{Accepted, responses};
use crate::state::AppState;
use crate::v1::idempotency::KeyHeader;

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct EraseEventsBody {
    /// The UIDs of 1 to 256 events.
    #[schemars(with = "Vec<String>", length(min = 1))]
    events: BTreeSet<String>,
    /// Erase only the history and the approvals, and keep the current state.
    #[serde(default)]
    keep_present: bool,
    /// Return the plan and change nothing.
    #[serde(default)]
    dry_run: bool,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct ErasureList {
    /// Erasures of events, oldest first.
    erasures: Vec<ErasureView>,
    /// Erasures of people. All of them are on the first page; `/v1/erasures/people` pages them.
    people: Vec<PersonErasureView>,
    #[serde(flatten)]
    next: Next,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct PersonErasureList {
    people: Vec<PersonErasureView>,
    #[serde(flatten)]
    next: Next,
}

responses! {
    pub(crate) enum EraseResponse {
        Plan(Json<ErasurePlan>),
        Started(Accepted<Json<ErasureView>>),
    }
}

pub(crate) const LIST: Doc = Doc::new("listErasures", "List erasures and their progress");

pub(crate) async fn list(app: AppState, paging: Paging) -> Result<Json<ErasureList>, Problem> {
    let page = app.handle.page(ListErasures::new(paging.range()?)).await?;
    let people = if paging.is_first() { app.handle.ask(PersonErasures).await? } else { Vec::new() };
    Ok(Json(ErasureList { erasures: page.items, people, next: Next::after_key(page.next) }))
}

pub(crate) const PEOPLE: Doc = Doc::new("listPersonErasures", "List erasures of people");

pub(crate) async fn people(
    app: AppState,
    paging: Paging,
) -> Result<Json<PersonErasureList>, Problem> {
    let all = app.handle.ask(PersonErasures).await?;
    let (people, next) = paging.page(all, |item| time_key(item.by.time, item.by.entry))?;
    Ok(Json(PersonErasureList { people, next }))
}

pub(crate) const ADD: Doc = Doc::new("eraseEvents", "Erase events at every office")
    .details(
        "Requires an admin's node. Each office hides the events when it receives the erasure, and external systems get \
         cancellations. The data is destroyed once every writing office has acknowledged it. Later edits are not affected.",
    )
    .outcomes(&[(200, "The plan of a dry run."), (202, "The events are hidden at this node.")]).errors(&[404]);

pub(crate) async fn add(
    app: AppState,
    header: KeyHeader,
    JsonBody(asked): JsonBody<EraseEventsBody>,
) -> Result<(Extension<Did>, EraseResponse), Problem> {
    let (uids, keep) = (asked.events, asked.keep_present);
    if asked.dry_run {
        let plan = app.handle.ask(PlanErasure { uids }).await?;
        return Ok((audit::did("previewed an erasure"), EraseResponse::Plan(Json(plan))));
    }
    let scope = if keep { "the history of events" } else { "events" };
    let done = audit::did(format!("erased {scope}: {}", json!(uids)));
    let key = header.key(&json!([uids, keep]));
    let erasure = app.handle.ask(Once { key, request: Erase { uids, keep } }).await?;
    Ok((done, EraseResponse::Started(Accepted(Json(erasure)))))
}
