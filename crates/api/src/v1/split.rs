//! Changing an occurrence of a series and all that follow it.

use axum::Json;
use axum::body::Body;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode, Uri};
use fasti_core::CommandError;
use fasti_core::command::{Object, Once, Split};
use jiff::civil::DateTime;
use serde::Deserialize;
use serde_json::{Value, json};

use crate::http::conditions;
use crate::http::extract::Id;
use crate::http::problem::Problem;
use crate::state::AppState;
use crate::v1::events::random_uid;
use crate::v1::idempotency;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct SplitRequest {
    recurrence_id: String,
    uid: Option<String>,
    #[serde(default)]
    patch: Object,
    #[serde(default)]
    dry_run: bool,
}

pub(crate) async fn split(
    State(app): State<AppState>,
    Id(uid): Id,
    uri: Uri,
    headers: HeaderMap,
    body: Body,
) -> Result<(StatusCode, Json<Value>), Problem> {
    let condition = conditions::of_write(&headers)?;
    let (key, SplitRequest { recurrence_id: text, uid: new_uid, patch, dry_run }) =
        idempotency::parsed(&headers, uri.path(), body).await?;
    // The parser alone would silently drop a UTC offset.
    let parsed = text.parse::<DateTime>().ok().filter(|id| id.to_string() == text);
    let recurrence_id = parsed.ok_or_else(|| CommandError::Invalid {
        path: "recurrence_id".into(),
        problem: format!("expected a local date-time such as 2024-04-01T09:00:00, found {text:?}"),
    })?;
    let new_uid = new_uid.map_or_else(random_uid, Ok)?;
    let request = Split { uid, recurrence_id, new_uid, patch, condition, dry_run };
    let [preceding, following] =
        app.handle.ask(Once { key: key.filter(|_| !dry_run), request }).await?;
    let status = if dry_run { StatusCode::OK } else { StatusCode::CREATED };
    Ok((status, Json(json!({ "preceding": preceding, "following": following }))))
}
