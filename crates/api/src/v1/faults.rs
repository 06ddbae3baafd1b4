//! Fault injection for demos and tests. If it is enabled, a node can drop its links to some offices, or panic.

use std::collections::BTreeSet;

use axum::http::StatusCode;
use fasti_base::ids::OfficeId;
use schemars::JsonSchema;
use serde::Deserialize;

use crate::http::json::JsonBody;
use crate::http::operation::Doc;
use crate::http::problem::Problem;
use crate::http::response::NoContent;
use crate::state::AppState;

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct SetFaultsBody {
    /// The offices to disconnect from. Replaces the previous list.
    cut: BTreeSet<OfficeId>,
    /// Make the engine's next step panic.
    #[serde(default)]
    panic: bool,
}

pub(crate) const SET: Doc = Doc::new("setFaults", "Simulate a partition or a crash")
    .details("For demos and tests. The node must run with `FASTI_FAULTS=1` in its environment.");

pub(crate) async fn set(
    app: AppState,
    JsonBody(faults): JsonBody<SetFaultsBody>,
) -> Result<NoContent, Problem> {
    let node = &app.handle.services().faults;
    // Each call returns whether fault injection is enabled.
    let mut is_enabled = node.cut(faults.cut);
    if is_enabled && faults.panic {
        is_enabled = node.panic_once();
    }
    if is_enabled {
        return Ok(NoContent);
    }

    let detail =
        "fault injection is disabled; set FASTI_FAULTS=1 in the environment of `fasti run`";
    Err(Problem::new(StatusCode::FORBIDDEN, "not-allowed", detail))
}
