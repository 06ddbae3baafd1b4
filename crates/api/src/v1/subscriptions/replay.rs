//! Sends events to an external system again, and decides on the held changes of a synced calendar.
//!
//! A replay queues the deliveries of one event, those of every event since a time, or the dead ones. Rejecting a held change
//! replays Fasti's version. `system` is a subscription's name or ID.

use std::collections::BTreeSet;

use axum::{Extension, Json};
use fasti_model::command::{self, Replay, Replayed};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::counts::{self, EventCount};
use super::{NAME, moment, ownership};
use crate::guard::audit::{self, Did};
use crate::http::extract::Id;
use crate::http::json::JsonObject;
use crate::http::operation::Doc;
use crate::http::problem::{Problem, invalid};
use crate::http::response::Accepted;
use crate::state::AppState;

/// Selects deliveries by `uid` or by `since`. Without either, it retries the failed deliveries at once.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct ReplayBody {
    /// Replay this event.
    uid: Option<String>,
    /// Send a cancellation of `uid`, which this node must not have. For an event that was lost in a restore.
    #[serde(default)]
    cancel_unknown: bool,
    /// Replay every event that changed or was delivered since this day or RFC 3339 time, or since the `beginning`.
    since: Option<String>,
    /// Only failed deliveries from this day or time on.
    from: Option<String>,
    /// Only failed deliveries before this day or time.
    to: Option<String>,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct ReplayResult {
    /// The number of deliveries queued immediately. With `since`, they are queued gradually instead.
    replayed: u64,
    /// With `since`: the events that the replay sends.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "EventCount")]
    events: Option<EventCount>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct ResolveHeldChangesBody {
    keep: Side,
    /// Decide only on these events, such as those that a dry run listed. The default is all that are held.
    uids: Option<BTreeSet<String>>,
    /// List the events and change nothing.
    #[serde(default)]
    dry_run: bool,
}

/// The side whose versions are kept.
#[derive(Clone, Copy, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
enum Side {
    /// Write Fasti's versions back to the calendar.
    Fasti,
    /// Apply the calendar's changes at every office.
    Remote,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct HeldChanges {
    /// The UIDs of the events that were held.
    uids: Vec<String>,
}

pub(crate) const REPLAY: Doc = Doc::new("replay", "Deliver events again").path(NAME).errors(&[404]);

pub(crate) async fn replay(
    app: AppState,
    Id(system): Id,
    JsonObject(ReplayBody { uid, cancel_unknown, since, from, to }): JsonObject<ReplayBody>,
) -> Result<Accepted<Json<ReplayResult>>, Problem> {
    let system = ownership::managed(&app, system).await?;

    let time = |name: &str, text: Option<String>, default: i64| {
        text.map_or(Ok(default), |text| moment(&app.zone, name, &text))
    };
    let what = match (uid, since) {
        (Some(uid), None) if cancel_unknown => {
            let replayed = app.handle.ask(command::CancelUnknown { system, uid }).await?;
            return Ok(Accepted(Json(ReplayResult { replayed, events: None })));
        }
        (None, _) if cancel_unknown => return Err(invalid("uid", "name the event to cancel")),
        (Some(uid), None) => Replayed::Event(uid),
        (None, Some(since)) => Replayed::Since(match since.as_str() {
            "beginning" => i64::MIN,
            since => moment(&app.zone, "since", since)?,
        }),
        (None, None) => {
            Replayed::Dead { from: time("from", from, i64::MIN)?, to: time("to", to, i64::MAX)? }
        }
        (Some(_), Some(_)) => return Err(invalid("since", "omit it to replay one event")),
    };

    let replayed = app.handle.ask(Replay { system: system.clone(), what: what.clone() }).await?;
    let events = match what {
        Replayed::Since(since) => Some(counts::replayed(&app, &system, since).await?),
        Replayed::Event(_) | Replayed::Dead { .. } => None,
    };
    Ok(Accepted(Json(ReplayResult { replayed, events })))
}

pub(crate) const RESOLVE: Doc =
    Doc::new("resolveHeldChanges", "Accept or reject the held changes of a synced calendar")
        .path(NAME)
        .errors(&[404]);

pub(crate) async fn resolve(
    app: AppState,
    Id(system): Id,
    JsonObject(ResolveHeldChangesBody { keep, uids, dry_run }): JsonObject<ResolveHeldChangesBody>,
) -> Result<(Extension<Did>, Json<HeldChanges>), Problem> {
    let subscription = app.handle.ask(command::Target { system: system.clone() }).await?;
    // Without a decision, the changes are only listed.
    let accepts = if dry_run { None } else { Some(keep == Side::Remote) };
    let held = app.handle.services().targets.resolve_held(subscription, accepts, uids);
    let uids = held.await.map_err(Problem::unavailable)?;

    if keep == Side::Fasti && !dry_run {
        let replay =
            |uid: &String| Replay { system: system.clone(), what: Replayed::Event(uid.clone()) };
        let replays: Vec<Replay> = uids.iter().map(replay).collect();
        for replayed in app.handle.ask_all(replays).await {
            replayed?;
        }
    }

    let verb = match keep {
        _ if dry_run => "listed",
        Side::Fasti => "rejected",
        Side::Remote => "accepted",
    };
    let done = audit::did(format!("{verb} {} held changes from system {system:?}", uids.len()));
    Ok((done, Json(HeldChanges { uids })))
}
