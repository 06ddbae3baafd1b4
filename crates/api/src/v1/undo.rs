//! Reverts one user's changes in a period, by writing new edits. It covers only the edits that were made at this office.
//!
//! The core undoes a batch of events for each request. This route repeats that until none are left, and adds up the results. A
//! `person` is the name in a user's edits, and is empty for edits that were made without a user.

use axum::{Extension, Json};
use fasti_base::error::CommandError;
use fasti_base::warning::{Warning, WarningKind, WarningListsIfAny};
use fasti_model::command::{
    OtherEditingOffices, Reason, ReasonOutcome, Undo, UndoOutcome, UndoWithEffects, WriteOptions,
};
use fasti_policy::Effects;
use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::guard::audit::{self, Did};
use crate::guard::auth::Caller;
use crate::http::json::JsonBody;
use crate::http::operation::Doc;
use crate::http::problem::{Problem, invalid};
use crate::state::AppState;
use crate::v1::effects::{self, Mode};

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct UndoBody {
    /// The user whose edits to undo, or `token:NAME` for a named token. The default is the caller. An empty string means all API tokens and this office's
    /// external systems.
    person: Option<String>,
    /// The start of the period, as an RFC 3339 time by this office's clock.
    #[schemars(example = &"2024-04-01T09:00:00Z")]
    since: String,
    /// The end of the period. The default is now.
    until: Option<String>,
    /// Return the result and change nothing.
    #[serde(default)]
    preview: bool,
    /// For policies: the reason, in up to 2,000 bytes. All offices can read it.
    reason: Option<String>,
}

/// The result of an undo, or its preview.
#[derive(Default, Serialize, JsonSchema)]
pub(crate) struct UndoResult {
    events: Vec<UndoOutcome>,
    #[serde(flatten)]
    effects: Effects,
    #[serde(flatten, with = "WarningListsIfAny")]
    warnings: Vec<Warning>,
    /// If there was nothing to undo: the other offices at which the given `person` edited in the period. Absent if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    other_offices: Vec<String>,
}

/// Parses the field `path` as a timestamp, and returns Unix milliseconds.
fn moment(path: &str, text: &str) -> Result<i64, Problem> {
    text.parse()
        .map(Timestamp::as_millisecond)
        .map_err(|_| invalid(path, "expected a timestamp such as 2024-04-01T09:00:00Z"))
}

pub(crate) const UNDO: Doc = Doc::new("undo", "Undo a user's edits at this office")
    .details(
        "Reverts the edits by writing new ones, and keeps other users' later edits. Events that the user created are canceled \
         unless others edited them, and the user's proposals and approvals are withdrawn. If an approval replaced \
         an earlier version, that version is approved. A proposal that the user retracted or discarded is proposed again. Revocations, released bookings and \
         calendar names are not restored. Only operators can undo another user's edits.",
    )
    .errors(&[422]);

pub(crate) async fn undo(
    app: AppState,
    Extension(caller): Extension<Caller>,
    JsonBody(body): JsonBody<UndoBody>,
) -> Result<(Option<Extension<Did>>, Json<UndoResult>), Problem> {
    let author_of = |name: String| {
        app.people.resolve(&name).map_or(name, |user| user.account.author().to_owned())
    };
    let undo = Undo {
        person: body.person.clone().map_or_else(|| caller.name.clone(), author_of),
        since: moment("since", &body.since)?,
        // A fixed end keeps later batches from undoing the edits that earlier ones write.
        until: match &body.until {
            Some(until) => moment("until", until)?,
            None => Timestamp::now().as_millisecond(),
        },
        after: String::new(),
        preview: false,
    };

    let mode = Mode { dry_run: body.preview };
    let reason = effects::reason(body.reason.as_deref())?;
    if !mode.dry_run && !app.handle.is_confirmed {
        require_confirmation(&app, &reason, undo.clone()).await?;
    }
    let mut result = undo_in_batches(&app, mode, &reason, undo.clone()).await?;
    if result.events.is_empty()
        && let Some(person) = body.person
    {
        explain_empty(&app, person, &undo, &mut result).await?;
    }
    if mode.dry_run {
        return Ok((None, Json(result)));
    }

    let whose = match undo.person.is_empty() {
        true => "made with the node's token".to_owned(),
        false => format!("of {:?}", undo.person),
    };
    let done = audit::did(format!("undid the edits {whose} since {}", body.since));
    Ok((Some(done), Json(result)))
}

/// Refuses an undo before its first batch, if any batch needs a confirmation.
async fn require_confirmation(app: &AppState, reason: &Reason, undo: Undo) -> Result<(), Problem> {
    let mut effects = undo_in_batches(app, Mode { dry_run: true }, reason, undo).await?.warnings;
    effects.retain(|warning| warning.kind.needs_confirmation());
    if effects.is_empty() { Ok(()) } else { Err(CommandError::NeedsConfirmation(effects).into()) }
}

/// Repeats the request after the last UID of each batch, and adds up the results.
async fn undo_in_batches(
    app: &AppState,
    mode: Mode,
    reason: &Reason,
    mut undo: Undo,
) -> Result<UndoResult, Problem> {
    let mut result = UndoResult::default();
    let mut reason_outcome = None;
    loop {
        let batch = |confirm| {
            let options = WriteOptions { confirm, ..reason.clone().into() };
            mode.write(app, UndoWithEffects { undo: undo.clone() }, options)
        };
        let outcome = match batch(false).await {
            // A preview lists these effects, and goes on as if they were confirmed.
            Err(CommandError::NeedsConfirmation(effects)) if mode.dry_run => {
                result.warnings.extend(effects);
                batch(true).await?
            }
            outcome => outcome?,
        };
        let (events, has_more) = outcome.answer;
        undo.after = events.last().map(|last| last.event.uid.clone()).unwrap_or_default();

        reason_outcome = reason_outcome.max(outcome.reason);
        result.events.extend(events);
        result.effects.append(outcome.effects);
        result.warnings.extend(outcome.warnings);
        if !has_more || undo.after.is_empty() {
            break;
        }
    }

    result.warnings.extend(reason_outcome.and_then(ReasonOutcome::warning));
    Ok(result)
}

/// Says if there was nothing to undo because the user works at another office. Fails if the user is unknown.
async fn explain_empty(
    app: &AppState,
    person: String,
    undo: &Undo,
    result: &mut UndoResult,
) -> Result<(), Problem> {
    let query =
        OtherEditingOffices { person: person.clone(), since: undo.since, until: undo.until };
    result.other_offices = app.handle.ask(query).await?;

    // Names with a colon belong to systems and tokens.
    let is_user_name = !person.is_empty() && !person.contains(':');
    if !result.other_offices.is_empty() {
        let who =
            if person.is_empty() { "tokens or systems".into() } else { format!("{person:?}") };
        result.warnings.push(Warning::new(WarningKind::Remainder, format!(
            "undo covers only this office's edits; for those of {who} in that period, run it at {}",
            result.other_offices.join(" and at ")
        )));
    } else if is_user_name && app.people.resolve(&person).is_none() {
        return Err(invalid(
            "person",
            format!("this office has no user {person:?}; see fasti user list"),
        ));
    }
    Ok(())
}
