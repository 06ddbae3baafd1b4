//! The calling user's address, their own events, and how they sync them.

use axum::http::StatusCode;
use axum::{Extension, Json};
use fasti_events::address;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::guard::audit::{self, Did};
use crate::guard::auth::Caller;
use crate::http::json::JsonBody;
use crate::http::operation::Doc;
use crate::http::problem::Problem;
use crate::http::response::{Created, NoContent};
use crate::state::AppState;
use crate::v1::feeds::{self, AddedFeed};

/// The file name of every personal feed.
const FEED_NAME: &str = "mine";

/// The calling user.
#[derive(Serialize, JsonSchema)]
pub(crate) struct Me {
    /// The user's permanent ID at this office.
    id: String,
    name: String,
    /// The name in the user's new changes.
    author: String,
    /// All addresses by which meetings can name the user, starting with `address`.
    addresses: Vec<String>,
    /// The address by which meetings invite the user.
    address: String,
    /// Whether the user's calendar apps get only their own events and the office's policies.
    sync_only_mine: bool,
    /// Whether the user has a personal feed.
    has_feed: bool,
    /// Whether the user has chosen a password for the web UI.
    has_chosen_password: bool,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct EditMeBody {
    sync_only_mine: bool,
}

pub(crate) const READ: Doc = Doc::new("readMe", "Get your address and settings");

pub(crate) async fn read(
    app: AppState,
    Extension(caller): Extension<Caller>,
) -> Result<Json<Me>, Problem> {
    let name = user(&caller.name)?.to_owned();
    let account = app.people.account(&name);
    let addresses = address::of_account(&account, &app.address_name().await?);
    Ok(Json(Me {
        id: account.id().to_string(),
        address: addresses.first().cloned().unwrap_or_default(),
        addresses,
        sync_only_mine: app.people.syncs_only_mine(&name),
        has_chosen_password: app.people.chosen_password(&name).is_some(),
        has_feed: app.feeds.list().values().any(|feed| feed.is_personal_feed_of(&account)),
        name: app.people.name_of(&name),
        author: name,
    }))
}

pub(crate) const EDIT: Doc = Doc::new("editMe", "Choose what your calendar apps sync")
    .details("After a change, apps compare all their events once.");

pub(crate) async fn edit(
    app: AppState,
    Extension(caller): Extension<Caller>,
    JsonBody(EditMeBody { sync_only_mine }): JsonBody<EditMeBody>,
) -> Result<Json<Me>, Problem> {
    let name = user(&caller.name)?.to_owned();
    app.people.change(move |people| people.set_syncs_only_mine(&name, sync_only_mine)).await?;
    read(app, Extension(caller)).await
}

pub(crate) const ADD_FEED: Doc = Doc::new("addMyFeed", "Create a secret read-only URL for your own events")
    .details("It replaces your previous URL, and is shown only in this response. Private events appear as Busy.");

pub(crate) async fn add_feed(
    app: AppState,
    Extension(caller): Extension<Caller>,
) -> Result<(Extension<Did>, Created<Json<AddedFeed>>), Problem> {
    let name = user(&caller.name)?.to_owned();
    let feed = feeds::create(&app, FEED_NAME.into(), Some(name)).await?;
    Ok((audit::did("added a personal feed"), Created(Json(feed))))
}

pub(crate) const REMOVE_FEED: Doc = Doc::new("removeMyFeed", "Remove your personal feed");

pub(crate) async fn remove_feed(
    app: AppState,
    Extension(caller): Extension<Caller>,
) -> Result<NoContent, Problem> {
    let account = app.people.account(user(&caller.name)?);
    let removed = tokio::task::spawn_blocking(move || {
        app.feeds.change(&app.handle, |feeds| {
            feeds.retain(|_, feed| !feed.is_personal_feed_of(&account));
            Ok(NoContent)
        })
    });
    removed.await.map_err(|_| Problem::unexpected())?
}

/// Refuses `mine=true` with the node's token, which would silently get all events.
pub(super) fn check_mine(app: &AppState, is_requested: bool) -> Result<(), Problem> {
    if is_requested { user(app.handle.viewer.name()).map(drop) } else { Ok(()) }
}

pub(super) fn user(name: &str) -> Result<&str, Problem> {
    if name.is_empty() {
        let detail =
            "the node's token is not a user and has no events of its own; log in as a user";
        return Err(Problem::new(StatusCode::FORBIDDEN, "people-only", detail));
    }
    Ok(name)
}
