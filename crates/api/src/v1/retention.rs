//! How long calendars are kept, and what must not go. What stands of that is in the status.

use axum::Json;
use axum::body::Body;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use fasti_core::CommandError;
use fasti_core::command::{ErasurePlan, KeepEdit, PlanRetention};
use fasti_core::retention::Kept;
use serde::{Deserialize, Deserializer};

use crate::guard::audit;
use crate::http::body;
use crate::http::problem::Problem;
use crate::state::AppState;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Asked {
    calendar: Option<String>,
    event: Option<String>,
    #[serde(default, deserialize_with = "said")]
    months: Option<Option<u16>>,
    #[serde(default, deserialize_with = "said")]
    hold: Option<Option<String>>,
    #[serde(default)]
    dry_run: bool,
}

/// Null says something as well.
fn said<'de, D: Deserializer<'de>, T: Deserialize<'de>>(
    from: D,
) -> Result<Option<Option<T>>, D::Error> {
    Option::deserialize(from).map(Some)
}

pub(crate) async fn edit(
    State(app): State<AppState>,
    headers: HeaderMap,
    body: Body,
) -> Result<Response, Problem> {
    let asked: Asked = body::asked(&headers, body).await?;
    let what = match (asked.calendar, asked.event) {
        (Some(id), None) => Kept::Calendar(id),
        (None, Some(uid)) => Kept::Event(uid),
        _ => {
            let problem = "expected a calendar, or an event".into();
            return Err(CommandError::Invalid { path: "calendar".into(), problem }.into());
        }
    };
    let edit = KeepEdit { what, months: asked.months, hold: asked.hold };
    if asked.dry_run {
        let (mut plan, mut cursor) = (ErasurePlan::default(), Some(String::new()));
        while let Some(after) = cursor {
            let (page, next) = app.handle.ask(PlanRetention { edit: edit.clone(), after }).await?;
            plan.merge(page);
            cursor = next;
        }
        return Ok((audit::did("previewed a retention change"), Json(plan)).into_response());
    }
    let done = audit::did(describe(&edit));
    app.handle.ask(edit).await?;
    Ok((StatusCode::NO_CONTENT, done).into_response())
}

fn describe(edit: &KeepEdit) -> String {
    let period = match edit.months {
        Some(Some(months)) => format!(", period {months} months"),
        Some(None) => ", period unlimited".into(),
        None => String::new(),
    };
    let hold = match edit.hold {
        Some(Some(_)) => ", legal hold placed",
        Some(None) => ", legal hold released",
        None => "",
    };
    match &edit.what {
        Kept::Calendar(id) => format!("changed retention of calendar {id:?}{period}{hold}"),
        Kept::Event(uid) => format!("changed retention of event {uid:?}{hold}"),
    }
}
