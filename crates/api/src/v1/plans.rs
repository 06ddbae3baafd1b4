//! Lists every event that a retention change or an erasure would affect, in pages or as CSV.
//!
//! This erasure plan has a row for each such event, which says whether it would be erased or kept, and why. Each route takes the
//! body of the request that makes the change, and changes nothing.

use std::collections::BTreeSet;
use std::ops::Bound::{Excluded, Unbounded};

use axum::{Extension, Json};
use fasti_base::error::CommandError;
use fasti_model::command::{
    ErasePerson, EraseUser, ErasureAction, ListErasurePlan, ListRetentionPlan,
    PERSON_EVENTS_AT_ONCE, PlanErasure, PlannedEvent, PreviewRetention,
};
use fasti_model::lists::Page;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::erasures::EraseEventsBody;
use super::person_erasures::{self, ErasePersonBody};
use super::retention::KeepBody;
use super::subject;
use crate::Client;
use crate::guard::audit::{self, Did};
use crate::guard::private_access;
use crate::http::csv;
use crate::http::extract::Query;
use crate::http::json::JsonBody;
use crate::http::operation::Doc;
use crate::http::paging::{LIMIT_MAX, Next, Paging};
use crate::http::problem::Problem;
use crate::http::response::{Csv, responses};
use crate::state::AppState;

const COLUMNS: [&str; 6] = ["uid", "title", "date", "calendar", "action", "reason"];

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct PlanQuery {
    /// The default is `json`. CSV has the whole list.
    format: Option<Format>,
    /// Only for JSON: the maximum number of events.
    #[schemars(range(min = 1, max = LIMIT_MAX), extend("default" = LIMIT_MAX))]
    limit: Option<usize>,
    /// The value of `next` from the previous page.
    after: Option<String>,
}

/// The format of a plan.
#[derive(Clone, Copy, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[schemars(rename = "PlanFormat")]
enum Format {
    /// For programs.
    Json,
    /// For spreadsheets.
    Csv,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct PlanPage {
    /// Sorted by UID.
    events: Vec<PlannedEvent>,
    #[serde(flatten)]
    next: Next,
}

responses! {
    pub(crate) enum PlanResponse {
        Page(Json<PlanPage>),
        Table(Csv),
    }
}

/// The record for the audit log, and the response.
type Listed = Result<(Extension<Did>, PlanResponse), Problem>;

pub(crate) const RETENTION: Doc = Doc::new("planRetention", "List the events in a retention change's plan")
    .details("Takes the body of `PUT /v1/retention`, and changes nothing. Lists the events of all calendars that would be erased now, or that are kept although they are due.")
    .errors(&[404, 422]);

pub(crate) async fn retention(
    app: AppState,
    Query(query): Query<PlanQuery>,
    JsonBody(body): JsonBody<KeepBody>,
) -> Listed {
    list(&app, Plan::Retention(body.preview()?), query, "a retention change").await
}

pub(crate) const ERASURE: Doc = Doc::new("planErasure", "List the events in an erasure's plan")
    .details("Takes the body of `POST /v1/erasures`, and changes nothing.")
    .errors(&[404, 422]);

pub(crate) async fn erasure(
    app: AppState,
    Query(query): Query<PlanQuery>,
    JsonBody(body): JsonBody<EraseEventsBody>,
) -> Listed {
    let action = if body.keep_present { ErasureAction::EraseHistory } else { ErasureAction::Erase };
    list(&app, Plan::Events(body.events, action), query, "an erasure").await
}

pub(crate) const PERSON: Doc = Doc::new("planPersonErasure", "List the events in the plan for erasing a person")
    .details("Takes the body of `POST /v1/erasures/people`, and changes nothing. It cannot list other offices' private events.")
    .errors(&[422]);

pub(crate) async fn person(
    app: AppState,
    Query(query): Query<PlanQuery>,
    JsonBody(ErasePersonBody { person, void_approvals, .. }): JsonBody<ErasePersonBody>,
) -> Listed {
    let (found, matches) = person_erasures::search(&app, &person, false).await?;
    let change = format!("the erasure of a person{}", subject::for_audit(found.user.as_ref()));
    let erasure =
        ErasePerson { names: matches.names, uids: BTreeSet::new(), void_approvals, dry_run: true };
    let request = EraseUser { erasure, account: found.subject.account };
    list(&app, Plan::Person(Box::new(request), matches.uids), query, &change).await
}

/// A change whose plan the core computes in batches, so that writes run in between.
enum Plan {
    Retention(PreviewRetention),
    Events(BTreeSet<String>, ErasureAction),
    /// The request for an empty batch, and the UIDs that the search found.
    Person(Box<EraseUser>, BTreeSet<String>),
}

impl Plan {
    /// The next events after a UID. An empty batch need not be the last.
    async fn batch(
        &self,
        client: &Client,
        after: String,
    ) -> Result<Page<PlannedEvent>, CommandError> {
        match self {
            Self::Retention(request) => {
                let preview = PreviewRetention { after, ..request.clone() };
                client.ask(ListRetentionPlan { preview }).await
            }
            Self::Events(uids, action) => {
                let erasure = PlanErasure { uids: uids.clone() };
                let mut items = client.ask(ListErasurePlan { erasure }).await?.items;
                items.retain(|event| event.uid > after);
                items.iter_mut().for_each(|event| event.action = *action);
                Ok(Page { items, next: None })
            }
            Self::Person(request, uids) => {
                let mut request = EraseUser::clone(request);
                let rest = uids.range((Excluded(after), Unbounded));
                request.erasure.uids = rest.take(PERSON_EVENTS_AT_ONCE).cloned().collect();
                let next = request.erasure.uids.last().cloned();
                Ok(Page { items: client.ask(request).await?.events, next })
            }
        }
    }

    /// Collects batches until there are more than `limit` events, which shows that another page follows.
    async fn page(
        &self,
        client: &Client,
        after: String,
        limit: usize,
    ) -> Result<Page<PlannedEvent>, CommandError> {
        let mut items = Vec::new();
        let mut next = Some(after);
        while items.len() <= limit
            && let Some(after) = next
        {
            let batch = self.batch(client, after).await?;
            items.extend(batch.items);
            next = batch.next;
        }
        Ok(Page::cut(items, limit, |last| last.uid.clone()))
    }
}

/// Responds with a page or with the whole plan as CSV. `change` describes the planned change in the audit log.
async fn list(app: &AppState, plan: Plan, query: PlanQuery, change: &str) -> Listed {
    let range = Paging::new(query.limit, query.after).range()?;
    if query.format == Some(Format::Csv) {
        if range.limit.is_some() || range.after.is_some() {
            return Err(Problem::malformed("limit and after require format=json"));
        }
        let table = app.handle.stream((plan, String::new()), csv_piece).await?;
        return Ok((
            audit::did(format!("exported the plan of {change}")),
            PlanResponse::Table(Csv(table)),
        ));
    }

    let limit = range.limit.unwrap_or(LIMIT_MAX);
    let Page { items: events, next } =
        plan.page(&app.handle, range.after.unwrap_or_default(), limit).await?;

    let uids: Vec<String> = match plan {
        // A UID can name the person, which the audit log must not keep.
        Plan::Person(..) => Vec::new(),
        _ => events.iter().map(|event| event.uid.clone()).collect(),
    };
    let private =
        app.handle.read(move |reader| private_access::describe(&reader, "; listed", &uids));
    let action = format!("read the plan of {change}{}", private.await?.unwrap_or_default());
    Ok((
        audit::did(action),
        PlanResponse::Page(Json(PlanPage { events, next: Next::after_key(next) })),
    ))
}

/// A plan, and the last UID that was written.
type Progress = (Plan, String);

async fn csv_piece(
    client: Client,
    (plan, after): Progress,
) -> Result<(String, Option<Progress>), CommandError> {
    let mut text = if after.is_empty() { csv::row(COLUMNS) } else { String::new() };
    let page = plan.page(&client, after, LIMIT_MAX).await?;
    for event in page.items {
        let event = json!(event);
        text += &csv::row(COLUMNS.map(|column| event[column].as_str().unwrap_or_default()));
    }
    Ok((text, page.next.map(|after| (plan, after))))
}
