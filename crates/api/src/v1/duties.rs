//! The routes that list and dismiss a user's duties, such as a proposal to approve.
//!
//! `crate::duties` derives them for an *assignee*, which is one user or the whole office. The node's token has no user, so it gets
//! the office's duties, or those of the user whom it names.

use axum::Json;
use axum::http::StatusCode;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::duties::{Assignee, Duty, DutyKind};
use crate::http::extract::{Id, Query};
use crate::http::operation::Doc;
use crate::http::paging::{LIMIT_MAX, Next, Paging};
use crate::http::problem::Problem;
use crate::http::response::{NoContent, Rendered};
use crate::state::AppState;
use crate::v1::conflict_details::Details;

const PAGE_DEFAULT: usize = 200;

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct DutiesQuery {
    /// Another user's name. Requires the node's token.
    user: Option<String>,
    /// The maximum number of duties (200 by default).
    #[schemars(range(min = 1, max = LIMIT_MAX))]
    limit: Option<usize>,
    /// The value of `next` from the previous page.
    after: Option<String>,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct DutyList {
    /// Sign-offs come first, by due date.
    #[schemars(with = "Vec<Duty>")]
    duties: Vec<Value>,
    #[serde(flatten)]
    next: Next,
}

pub(crate) const LIST: Doc = Doc::new("listDuties", "List the items that you must act on")
    .details("The node's token gets the duties of the whole office, except for approvals that it cannot give.")
    .errors(&[403, 404]);

pub(crate) async fn list(
    app: AppState,
    Query(query): Query<DutiesQuery>,
) -> Result<Rendered<Json<DutyList>>, Problem> {
    let range = Paging::new(query.limit, query.after).range()?;
    let assignee = match (query.user, app.has_node_token()) {
        (None, true) => Assignee { viewer: app.handle.viewer.clone(), ..Assignee::office() },
        (None, false) => caller(&app)?,
        (Some(name), true) => app.people.assignee(app.people.current(&name)?.account.author())?,
        (Some(_), false) => {
            let detail = "only the node's token can list another user's duties; omit \"user\"";
            return Err(Problem::new(StatusCode::FORBIDDEN, "forbidden", detail));
        }
    };

    let after = range.after.unwrap_or_default();
    let limit = range.limit.unwrap_or(PAGE_DEFAULT);
    let page = app.duties.page(&app.node, &assignee, &after, limit).await?;

    let conflicts = Vec::from_iter(page.items.iter().filter_map(|duty| duty.conflict.as_ref()));
    let details = Details::of(&app.handle, conflicts).await?;
    let render = move || {
        let mut duties = Vec::from_iter(page.items.iter().map(|duty| json!(duty)));
        duties.iter_mut().for_each(|duty| details.add_to(&mut duty["conflict"]));
        Rendered::new(Json(DutyList { duties, next: Next::after_key(page.next) }))
    };
    Ok(app.handle.aside(render).await?)
}

pub(crate) const DISMISS: Doc = Doc::new("dismissDuty", "Dismiss a duty to revise")
    .details("Only duties of the kind `revise` can be dismissed. Other users keep theirs.")
    .errors(&[404]);

pub(crate) async fn dismiss(app: AppState, Id(id): Id) -> Result<NoContent, Problem> {
    let name = super::me::user(app.handle.viewer.name())?.to_owned();

    // Without sign-offs, the list begins with the duties to revise. It also has those that were dismissed before.
    let assignee = Assignee { signs_off: false, dismissed: Vec::new(), ..caller(&app)? };
    let duties = app.duties.page(&app.node, &assignee, "", LIMIT_MAX).await?.items;
    let rejections = duties.into_iter().filter(|duty| duty.kind == DutyKind::Revise);
    let open: Vec<String> = rejections.map(|duty| duty.id).collect();
    if !open.contains(&id) {
        let detail = "you have no duty of the kind \"revise\" with this ID; see GET /v1/duties";
        return Err(Problem::new(StatusCode::NOT_FOUND, "unknown-duty", detail));
    }

    app.people.change(move |people| people.dismiss_duty(&name, id, &open)).await?;
    Ok(NoContent)
}

/// The calling user, with the role of this request. An app password can have a lower role than its user.
fn caller(app: &AppState) -> Result<Assignee, Problem> {
    let viewer = app.handle.viewer.clone();
    let user = app.people.assignee(viewer.name())?;
    Ok(Assignee { viewer, ..user })
}
