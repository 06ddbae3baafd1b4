//! Faults on demand, for demonstrations and tests: a node that was started for it drops its links with
//! some offices, as if a line had been cut, or fails as if there were a fault in it.

use std::collections::BTreeSet;

use axum::body::Body;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode};
use fasti_core::OfficeId;
use serde::Deserialize;

use crate::http::body;
use crate::http::problem::Problem;
use crate::state::AppState;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Faults {
    /// Offices to be cut off from; replaces those before.
    cut: BTreeSet<OfficeId>,
    /// Whether the program is to fail, once.
    #[serde(default)]
    panic: bool,
}

pub(crate) async fn set(
    State(app): State<AppState>,
    headers: HeaderMap,
    body: Body,
) -> Result<StatusCode, Problem> {
    let faults: Faults = body::asked(&headers, body).await?;
    let node = &app.handle.services().faults;
    if node.cut(faults.cut) && (!faults.panic || node.panic_once()) {
        return Ok(StatusCode::NO_CONTENT);
    }
    let detail = "this node makes no faults: they are for demonstrations, and need FASTI_FAULTS=1 in the environment of `fasti run`";
    Err(Problem::new(StatusCode::FORBIDDEN, "not-allowed", detail))
}
