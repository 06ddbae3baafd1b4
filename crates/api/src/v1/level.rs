//! Activating a feature level. The current level is part of the status.

use axum::Extension;
use fasti_base::level::Level;
use fasti_model::command::ActivateLevel;
use schemars::JsonSchema;
use serde::Deserialize;

use crate::guard::audit::{self, Did};
use crate::http::json::JsonBody;
use crate::http::operation::Doc;
use crate::http::problem::Problem;
use crate::http::response::NoContent;
use crate::state::AppState;

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct ActivateLevelBody {
    level: Level,
    /// Proceed without outdated offices. They see no later work, including removals of members, until they upgrade.
    #[serde(default)]
    force: bool,
}

pub(crate) const ACTIVATE: Doc = Doc::new("activateLevel", "Activate a feature level")
    .details(
        "Requires an admin's node. Activation is permanent and applies to the whole network. Repeating the active level \
         changes nothing. The status lists the offices that still need to upgrade.",
    )
    .outcomes(&[(409, "Some offices have not advertised support for the level. The detail names them.")]).errors(&[409, 422]);

pub(crate) async fn activate(
    app: AppState,
    JsonBody(ActivateLevelBody { level, force }): JsonBody<ActivateLevelBody>,
) -> Result<(Extension<Did>, NoContent), Problem> {
    app.handle.ask(ActivateLevel { level, force }).await?;
    let forced = if force { " (forced)" } else { "" };
    let record = audit::did(format!("activated feature level {level}{forced}"));
    Ok((record, NoContent))
}
