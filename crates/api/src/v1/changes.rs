//! What happened lately, for who was away: changes without what they say. Who follows them all, follows the stream.

use axum::Json;
use axum::extract::State;
use axum::http::Uri;
use fasti_core::step::Appended;
use fasti_core::{CommandError, Reader};
use serde::Deserialize;
use serde_json::{Value, json};

use crate::http::extract::query;
use crate::http::problem::Problem;
use crate::state::AppState;

/// Most changes in an answer.
const CHANGES_MAX: u64 = 200;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct ListQuery {
    #[serde(default)]
    after: u64,
}

pub(crate) async fn list(State(app): State<AppState>, uri: Uri) -> Result<Json<Value>, Problem> {
    let last = app.handle.services().storage.last_change();
    // Numbers are the node's own: who knows a greater one knows another node's.
    let after = Some(query::<ListQuery>(&uri)?.after).filter(|it| *it <= last).unwrap_or_default();
    let after = after.max(last.saturating_sub(CHANGES_MAX));
    let read = move |reader: Reader<'_>| {
        Ok::<_, CommandError>(reader.changes(after, usize::try_from(CHANGES_MAX).unwrap_or(1))?)
    };
    let changes = app.handle.read(read).await?;
    let changes: Vec<Value> = changes.iter().map(told).collect();
    Ok(Json(json!({ "changes": changes, "last": last })))
}

/// A change as the stream tells it.
pub(crate) fn told(change: &Appended) -> Value {
    let mut told = json!({
        "number": change.number, "entry": change.hash, "office": change.author, "time": change.time,
        "uids": change.uids,
    });
    if !change.person.is_empty() {
        told["person"] = json!(change.person);
    }
    told
}
