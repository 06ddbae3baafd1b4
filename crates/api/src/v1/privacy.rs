//! Who sees private events at this office. The current setting is part of the status.

use axum::Extension;
use fasti_model::command::{PrivateVisibility, SetPrivateVisibility};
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
pub(crate) struct PrivacyBody {
    visibility: PrivateVisibility,
}

pub(crate) const SET: Doc =
    Doc::new("setPrivateVisibility", "Choose who sees private events at this office").details(
        "Applies to existing events too. Subscriptions keep what they have already received.",
    );

pub(crate) async fn set(
    app: AppState,
    JsonBody(PrivacyBody { visibility }): JsonBody<PrivacyBody>,
) -> Result<(Extension<Did>, NoContent), Problem> {
    app.handle.ask(SetPrivateVisibility { visibility }).await?;
    let audience = match visibility {
        PrivateVisibility::User => "their owners and invitees",
        PrivateVisibility::Office => "the whole office",
    };
    Ok((audit::did(format!("made private events visible to {audience}")), NoContent))
}
