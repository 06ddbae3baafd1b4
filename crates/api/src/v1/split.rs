//! Changing an occurrence of a series and all that follow it.

use axum::Json;
use fasti_base::error::{CommandError, Object};
use fasti_base::warning::{Warning, WarningListsIfAny};
use fasti_model::command::{EventView, Outcome, Split, WriteOptions};
use fasti_policy::Effects;
use jiff::civil::DateTime;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::http::conditions::Precondition;
use crate::http::extract::Id;
use crate::http::operation::Doc;
use crate::http::problem::Problem;
use crate::http::response::{Created, responses};
use crate::state::AppState;
use crate::v1::effects::Mode;
use crate::v1::events::random_uid;
use crate::v1::idempotency::Idempotent;

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct SplitEventBody {
    /// The original local start of any occurrence except the first.
    #[schemars(example = &"2024-04-08T09:00:00")]
    recurrence_id: String,
    /// The UID of the new series. The default is random.
    uid: Option<String>,
    /// A JSON Merge Patch for the new series.
    #[serde(default)]
    patch: Object,
    /// Return both series and change nothing.
    #[serde(default)]
    dry_run: bool,
}

/// The two series that result from a split.
#[derive(Serialize, JsonSchema)]
pub(crate) struct SeriesParts {
    preceding: EventView,
    following: EventView,
    /// For a policy's meeting, which is changed by an amendment.
    #[serde(flatten)]
    effects: Effects,
    #[serde(flatten, with = "WarningListsIfAny")]
    warnings: Vec<Warning>,
}

responses! {
    pub(crate) enum SplitResponse {
        Preview(Json<SeriesParts>),
        Written(Created<Json<SeriesParts>>),
    }
}

pub(crate) const SPLIT: Doc = Doc::new("splitEvent", "Change an occurrence and all that follow it")
    .details(
        "In one transaction: ends the series before the occurrence, creates a new series from it, applies the patch to the \
         new series, and moves upcoming bookings there.",
    )
    .outcomes(&[(200, "The result of a dry run, with empty entity tags."), (201, "Both series are written.")]).errors(&[404]);

pub(crate) async fn split(
    app: AppState,
    Id(uid): Id,
    Precondition(condition): Precondition,
    Idempotent(key, request): Idempotent<SplitEventBody>,
) -> Result<SplitResponse, Problem> {
    let SplitEventBody { recurrence_id: text, uid: new_uid, patch, dry_run } = request;
    let recurrence_id = parse_recurrence_id(&text)?;
    let new_uid = new_uid.map_or_else(random_uid, Ok)?;

    let request = Split { uid, recurrence_id, new_uid, patch, condition, dry_run: false };
    let key = if dry_run { None } else { key };
    let options = WriteOptions { key, ..WriteOptions::default() };
    let Outcome { mut answer, effects, warnings, .. } =
        Mode { dry_run }.write(&app, request.clone(), options).await?;
    if dry_run {
        // A dry run writes to a copy that it discards. This preview omits the entity tags, times and bookings of that copy.
        answer = app.handle.ask(Split { dry_run, ..request }).await?;
    }

    let [preceding, following] = answer;
    let parts = Json(SeriesParts { preceding, following, effects, warnings });
    Ok(if dry_run { SplitResponse::Preview(parts) } else { SplitResponse::Written(Created(parts)) })
}

pub(super) fn parse_recurrence_id(text: &str) -> Result<DateTime, CommandError> {
    // The parser alone would silently drop a UTC offset.
    let parsed = text.parse::<DateTime>().ok().filter(|id| id.to_string() == text);
    parsed.ok_or_else(|| CommandError::Invalid {
        path: "recurrence_id".into(),
        problem: format!("expected a local date-time such as 2024-04-01T09:00:00, found {text:?}"),
    })
}
