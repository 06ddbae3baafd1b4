//! Sets retention periods and legal holds. The status lists the current ones.
//!
//! In the core, [`Kept`] names the calendar or event that a period or hold covers, and a [`KeepEdit`] changes its rules. An
//! edit's `months` and `hold` are `None` to leave them, and `Some(None)` to remove the period or release the holds.

use axum::{Extension, Json};
use fasti_model::command::{EditRetention, KeepEdit, PreviewRetention, RetentionPreview};
use fasti_replication::bodies::retention::Kept;
use schemars::JsonSchema;
use serde::Deserialize;

use crate::guard::audit::{self, Did};
use crate::guard::private_access;
use crate::http::conditions::{self, Precondition};
use crate::http::json::{JsonBody, nullable};
use crate::http::operation::Doc;
use crate::http::problem::{Problem, invalid};
use crate::http::response::{NoContent, WarningHeader, responses};
use crate::state::AppState;

/// A change to the retention of a calendar or an event. Absent fields keep their values.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct KeepBody {
    /// The calendar's ID or title. Give either this or `event`.
    calendar: Option<String>,
    /// The event's UID, or a policy ID. An event can have a hold, but no period.
    event: Option<String>,
    /// The retention period after the end of each event. Null means unlimited, which is the initial setting.
    #[serde(default, deserialize_with = "nullable")]
    #[schemars(range(min = 1, max = 1200))]
    months: Option<Option<u16>>,
    /// The reason of a legal hold to add. Null releases all holds.
    #[serde(default, deserialize_with = "nullable")]
    #[schemars(length(min = 1, max = 200))]
    hold: Option<Option<String>>,
    /// The reason of the one legal hold to release. Excludes `months` and `hold`.
    release: Option<String>,
    /// Return the plan and change nothing.
    #[serde(default)]
    dry_run: bool,
}

impl KeepBody {
    /// The request for the first part of the change's plan.
    pub(super) fn preview(self) -> Result<PreviewRetention, Problem> {
        let what = match (self.calendar, self.event) {
            (Some(id), None) => Kept::Calendar(id),
            (None, Some(uid)) => Kept::Event(uid),
            _ => {
                return Err(invalid("calendar", "expected a calendar, or an event"));
            }
        };

        let only = self.release;
        let has_other_change = self.months.is_some() || self.hold.is_some();
        if only.is_some() && has_other_change {
            return Err(invalid("release", "cannot be combined with months or hold"));
        }

        // `Some(None)` releases holds, and `only` limits that to one.
        let hold = if only.is_some() { Some(None) } else { self.hold };
        let edit = KeepEdit { what, months: self.months, hold };
        Ok(PreviewRetention { edit, only, after: String::new() })
    }
}

responses! {
    pub(crate) enum KeepResponse {
        Plan(Json<RetentionPreview>),
        Applied((Option<WarningHeader>, NoContent)),
    }
}

pub(crate) const EDIT: Doc = Doc::new("keep", "Set a retention period or a legal hold")
    .details("Requires an admin's node. Expired events are erased at every office. The status lists the current rules in `kept`. `If-Match` takes a dry run's `etag`.")
    .outcomes(&[(200, "A dry run's summary. `POST /v1/retention/plan` lists every event."), (204, "The change is applied.")]).errors(&[404, 409, 422]);

pub(crate) async fn edit(
    app: AppState,
    Precondition(condition): Precondition,
    JsonBody(body): JsonBody<KeepBody>,
) -> Result<(Extension<Did>, KeepResponse), Problem> {
    let dry_run = body.dry_run;
    let request = body.preview()?;
    if dry_run {
        let plan = whole_plan(&app, &request).await?;
        let action =
            private_access::with_plan(&app, "previewed a retention change", &plan.plan).await?;
        return Ok((audit::did(action), KeepResponse::Plan(Json(plan))));
    }

    // The plan's first part has the facts for the audit log, and the warnings.
    let (RetentionPreview { matched, released, mut warnings, .. }, _) =
        app.handle.ask(request.clone()).await?;
    let PreviewRetention { edit, only, .. } = request;
    let done = audit::did(format!("{}, matching {matched:?}", describe(&edit, &released)));

    let applied = app.handle.ask(EditRetention { only, edit, condition }).await;
    applied.map_err(|error| conditions::problem("the periods and holds", error))?;
    warnings.retain(|warning| !warning.kind.needs_confirmation());
    Ok((done, KeepResponse::Applied((WarningHeader::of(&warnings), NoContent))))
}

/// Merges all parts of a change's plan.
async fn whole_plan(
    app: &AppState,
    request: &PreviewRetention,
) -> Result<RetentionPreview, Problem> {
    let mut plan = RetentionPreview::default();
    let mut cursor = Some(String::new());
    while let Some(after) = cursor {
        let (part, next) = app.handle.ask(PreviewRetention { after, ..request.clone() }).await?;
        plan.merge(part);
        cursor = next;
    }
    Ok(plan)
}

fn describe(edit: &KeepEdit, released: &[String]) -> String {
    let period = match edit.months {
        Some(Some(months)) => format!(", period {months} months"),
        Some(None) => ", period unlimited".into(),
        None => String::new(),
    };
    let hold = match &edit.hold {
        Some(Some(reason)) => format!(", legal hold placed: {reason:?}"),
        Some(None) => format!(", legal hold released: {released:?}"),
        None => String::new(),
    };
    match &edit.what {
        Kept::Calendar(id) => format!("changed retention of calendar {id:?}{period}{hold}"),
        Kept::Event(uid) => format!("changed retention of event {uid:?}{hold}"),
    }
}
