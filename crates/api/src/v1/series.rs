//! Changing or deleting an event from one of its occurrences, together with its room, and undoing that.

use std::collections::BTreeMap;

use axum::Json;
use fasti_base::error::Object;
use fasti_base::warning::{Warning, WarningListsIfAny};
use fasti_model::command::{
    EditEvent, EditScope, EditedEvent, Outcome, SeenPart, Undelete, UndoEdit, WriteOptions,
};
use fasti_policy::Effects;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::http::conditions::Precondition;
use crate::http::extract::Id;
use crate::http::operation::Doc;
use crate::http::problem::{Problem, invalid};
use crate::state::AppState;
use crate::v1::effects;
use crate::v1::events::random_uid;
use crate::v1::idempotency::Idempotent;
use crate::v1::split::parse_recurrence_id;

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct EditEventBody {
    /// The original local start of the chosen occurrence. Without it, the request is about this one event as a whole.
    #[schemars(example = &"2024-04-08T09:00:00")]
    recurrence_id: Option<String>,
    /// The occurrences that change with the chosen one. The default is none.
    #[serde(default)]
    scope: EditScope,
    /// A JSON Merge Patch of the chosen occurrence. Its `start` is that occurrence's new start, in the series' time zone.
    #[serde(default)]
    patch: Object,
    /// Delete the occurrences instead.
    #[serde(default)]
    delete: bool,
    /// Bring back this canceled event instead, with the parts of its series that were deleted with it, and their rooms.
    #[serde(default)]
    restore: bool,
    /// The other parts of a split series as you saw them, by UID. The response is 412 if one in the scope is missing or outdated.
    parts: Option<BTreeMap<String, SeenPart>>,
    /// The name or ID of a resource to book.
    book: Option<String>,
    /// The name or ID of a resource to release. The response is 412 if the chosen occurrence does not have it.
    release: Option<String>,
    /// For a policy: the reason, in up to 2,000 bytes. All offices can read it.
    reason: Option<String>,
}

/// The result of an edit or of its undo.
#[derive(Serialize, JsonSchema)]
pub(crate) struct EditResult {
    #[serde(flatten)]
    edited: EditedEvent,
    #[serde(flatten)]
    effects: Effects,
    #[serde(flatten, with = "WarningListsIfAny")]
    warnings: Vec<Warning>,
}

impl From<Outcome<EditedEvent>> for EditResult {
    fn from(outcome: Outcome<EditedEvent>) -> Self {
        Self { edited: outcome.answer, effects: outcome.effects, warnings: outcome.warnings }
    }
}

pub(crate) const EDIT: Doc = Doc::new("editEvent", "Change, delete or restore occurrences, with their room")
    .details(
        "Happens whole or not at all. `following` splits the series, and both it and `all` cover the other parts of earlier \
         splits. The other occurrences take a new time of day, and those on the same weekday take a new day. An occurrence \
         that gets another room by itself becomes an event of its own.",
    )
    .errors(&[404]);

pub(crate) async fn edit(
    app: AppState,
    Id(uid): Id,
    Precondition(condition): Precondition,
    Idempotent(key, body): Idempotent<EditEventBody>,
) -> Result<Json<EditResult>, Problem> {
    let EditEventBody {
        recurrence_id,
        scope,
        patch,
        delete,
        restore,
        parts,
        book,
        release,
        reason,
    } = body;
    let reason = effects::reason(reason.as_deref())?;
    let options = WriteOptions { key, reason, ..WriteOptions::default() };

    if restore {
        let changes_rooms = book.is_some() || release.is_some();
        if delete || changes_rooms || recurrence_id.is_some() || !patch.is_empty() {
            return Err(invalid("restore", "this takes no occurrence and no other change"));
        }
        let outcome = app.handle.write(Undelete { uid, condition }, options).await?;
        return Ok(Json(EditResult::from(outcome)));
    }
    if delete && !patch.is_empty() {
        return Err(invalid("delete", "a deletion takes no patch"));
    }

    let request = EditEvent {
        uid,
        recurrence_id: recurrence_id.as_deref().map(parse_recurrence_id).transpose()?,
        scope,
        patch: if delete { None } else { Some(patch) },
        book,
        release,
        new_uid: random_uid()?,
        condition,
        parts,
    };
    let outcome = app.handle.write(request, options).await?;
    Ok(Json(EditResult::from(outcome)))
}

pub(crate) const UNDO: Doc = Doc::new("undoEdit", "Undo one of your edits")
    .details(
        "Restores the events, their guests' responses and their rooms. The response is 412 if a later change would be lost. \
         The node keeps an edit for an hour, and not across a restart.",
    )
    .errors(&[412, 422]);

pub(crate) async fn undo(app: AppState, Id(id): Id) -> Result<Json<EditResult>, Problem> {
    let outcome = app.handle.write(UndoEdit { id }, WriteOptions::default()).await?;
    Ok(Json(EditResult::from(outcome)))
}
