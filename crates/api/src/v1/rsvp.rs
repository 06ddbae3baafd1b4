//! Responding to an invitation.

use fasti_events::participant::Response;
use fasti_model::command::{Respond, WriteOptions};
use schemars::JsonSchema;
use serde::Deserialize;

use crate::http::conditions::Precondition;
use crate::http::extract::Id;
use crate::http::json::JsonBody;
use crate::http::operation::Doc;
use crate::http::problem::Problem;
use crate::state::AppState;
use crate::v1::effects::{Mode, WriteResult};
use crate::v1::split::parse_recurrence_id;

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct RsvpBody {
    response: RsvpResponse,
    /// The original local start of one occurrence. The default is the whole series.
    #[schemars(example = &"2024-04-08T09:00:00")]
    recurrence_id: Option<String>,
    /// The attendee's address. The node's token must give it, and a user can give only their own.
    #[schemars(example = &"ann@example.org")]
    attendee: Option<String>,
}

/// An attendee's response.
#[derive(Clone, Copy, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
enum RsvpResponse {
    Accepted,
    Tentative,
    Declined,
    NeedsAction,
}

pub(crate) const RESPOND: Doc = Doc::new("respondToEvent", "Respond to an invitation")
    .details(
        "Changes only the attendee's `participationStatus`. The response holds for the event's current time, and \
         rescheduling resets it. Send `If-Match` to be sure of the time that you answer. With the effective version's \
         ETag, the response does not count for a time that awaits approval.",
    )
    .errors(&[404, 422]);

pub(crate) async fn respond(
    app: AppState,
    Id(uid): Id,
    Precondition(condition): Precondition,
    JsonBody(RsvpBody { response, recurrence_id, attendee }): JsonBody<RsvpBody>,
) -> Result<WriteResult, Problem> {
    let recurrence_id = recurrence_id.as_deref().map(parse_recurrence_id).transpose()?;
    let response = match response {
        RsvpResponse::Accepted => Response::Accepted,
        RsvpResponse::Tentative => Response::Tentative,
        RsvpResponse::Declined => Response::Declined,
        RsvpResponse::NeedsAction => Response::NeedsAction,
    };
    let mode = Mode { dry_run: false };
    let request = Respond { uid, attendee, recurrence_id, response, condition };
    mode.result(mode.write(&app, request, WriteOptions::default()).await?)
}
