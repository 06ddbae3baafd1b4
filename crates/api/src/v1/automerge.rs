//! The policy calendar as an Automerge document: its bytes, its WebSocket, and the secret URLs that open the WebSocket.
//!
//! A URL's kind selects one of three documents:
//!
//! | URL | Document | A client's changes |
//! |---|---|---|
//! | plain | The office's shared document, with the adopted policies that its calendars show | Are ignored |
//! | `edit` | The user's own copy of that | Become edits of policies |
//! | `network` | The network's document | Are ignored. With `edit`, they can be posted as a draft. |
//!
//! The URLs are stored like calendar feeds, so each is a [`Feed`] whose calendar is [`AUTOMERGE`].

pub(crate) mod messages;
pub(crate) mod network_health;
pub(crate) mod network_peer;
mod session;
mod upgrade;

use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::{Extension, Json};
use fasti_core::{CommandError, UserRole, Who};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use self::upgrade::{Switching, Upgrade};
use super::feeds::{self, FeedQuery, Stored};
use super::login::ClientAddress;
use crate::access::feeds::{AUTOMERGE, Feed, UrlKind};
use crate::document::{self, SavedDocument};
use crate::guard::audit::{self, Did};
use crate::guard::auth::{self, Caller};
use crate::guard::browser::{self, SUBMIT_PATH};
use crate::http::extract::{Id, Query};
use crate::http::operation::Doc;
use crate::http::problem::Problem;
use crate::http::response::{Binary, Created, DocumentUrl, NoContent};
use crate::office_document::peer::{self, Access};
use crate::state::{AppState, ServerState};

const NAME_BYTES_MAX: usize = 100;
const REVEALS: &str = "every adopted policy for all audiences, its earlier versions, and the names and reasons of the users who changed or approved it";

pub(crate) const READ: Doc = Doc::new("readAutomerge", "Download the policy calendar as an Automerge document")
    .details("It has the adopted policies that this office's calendars show, and reflects every earlier write.");

pub(crate) async fn read(app: AppState) -> Result<(DocumentUrl, Binary), Problem> {
    download(app.node.document()?.save().await?)
}

pub(crate) const READ_NETWORK: Doc = Doc::new("readNetworkAutomerge", "Download the network's Automerge document")
    .details("It has every adopted policy for all audiences, with authors and reasons. Offices with the same entries return the same heads.")
    .errors(&[409]);

pub(crate) async fn read_network(app: AppState) -> Result<(DocumentUrl, Binary), Problem> {
    download(app.node.network_document()?.save().await.map_err(CommandError::from)?)
}

fn download(saved: SavedDocument) -> Result<(DocumentUrl, Binary), Problem> {
    let url = HeaderValue::try_from(saved.url).map_err(|_| Problem::unexpected())?;
    Ok((DocumentUrl(url), Binary(saved.bytes.into())))
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct AutomergeUrl {
    /// The ID by which to revoke it.
    id: String,
    /// The WebSocket's path and query, including the secret: `/automerge?token=...`.
    path: String,
    /// The current document's `automerge:` URL.
    document: String,
    /// For the network's document: the WebSocket's URL, with the host of this request.
    #[serde(skip_serializing_if = "Option::is_none")]
    websocket: Option<String>,
    /// For the network's document with `edit`: the URL to which drafts are posted, with the host of this request.
    #[serde(skip_serializing_if = "Option::is_none")]
    submit: Option<String>,
    /// For the network's document: what anyone with the URL can read.
    #[serde(skip_serializing_if = "Option::is_none")]
    reveals: Option<String>,
    /// Names the URL that this one has replaced. Absent otherwise.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    warnings: Vec<String>,
}

#[derive(Deserialize, JsonSchema)]
pub(crate) struct UrlQuery {
    /// Whether its clients can edit policies, in the name of its user. Requires the editor role.
    #[serde(default)]
    edit: bool,
    /// Whether its strings are collaborative text, and its user sees their own pending values. Requires `edit`.
    #[serde(default)]
    text: bool,
    /// Whether it opens the network's document, which every office holds. With `edit`, it accepts drafts of that document.
    #[serde(default)]
    network: bool,
    /// The device or app that it is for, in up to 100 bytes. A user can have 16 named URLs.
    name: Option<String>,
}

impl UrlQuery {
    /// Refuses an invalid name, options that exclude each other, and editing by a user whose `role` is too low.
    fn check(&self, role: UserRole) -> Result<(), Problem> {
        let Self { edit, text, network, .. } = *self;
        if edit && role < UserRole::Editor {
            let what = "create a URL for editing".into();
            return Err(CommandError::Only { who: Who::from(UserRole::Editor), what }.into());
        }
        if text && network {
            return Err(Problem::unprocessable(
                "text: the strings of the network's document are always collaborative text; leave it out",
            ));
        }
        if text && !edit {
            return Err(Problem::unprocessable(
                "text: only a URL for editing has collaborative text; add edit=true",
            ));
        }

        let is_valid = |name: &str| {
            (1..=NAME_BYTES_MAX).contains(&name.len()) && !name.contains(char::is_control)
        };
        if !self.name.as_deref().is_none_or(is_valid) {
            return Err(Problem::unprocessable(format!(
                "name: expected 1 to {NAME_BYTES_MAX} bytes without control characters"
            )));
        }
        Ok(())
    }
}

pub(crate) const ADD_URL: Doc = Doc::new("addAutomergeUrl", "Create a secret URL for Automerge clients")
    .details("The URL is shown only in this response. A user's URL replaces their previous one of the same kind and name, and ends with the user.")
    .errors(&[403, 409, 422]);

pub(crate) async fn add_url(
    app: AppState,
    Extension(caller): Extension<Caller>,
    headers: HeaderMap,
    Query(query): Query<UrlQuery>,
) -> Result<(Extension<Did>, Created<Json<AutomergeUrl>>), Problem> {
    query.check(caller.role)?;
    let UrlQuery { edit, text, network, name } = query;

    // The node's token has an empty name.
    let user = Some(caller.name.clone()).filter(|name| !name.is_empty());
    let kind = UrlKind { edit, text, network };
    let document_id = if network {
        app.node.network_document()?.id().await.map_err(CommandError::from)?
    } else {
        let owner = peer::owner(&app, user.as_deref(), kind).await?;
        app.node.document()?.id(owner).await?
    };

    let Stored { id, secret, replaced } =
        feeds::store(&app, AUTOMERGE.into(), user, kind, name).await?;
    let warning = |old| {
        format!(
            "this URL replaces {old}, which no longer works; give each device's URL its own name"
        )
    };
    let warnings = replaced.into_iter().map(warning).collect();

    let path = format!("/automerge?token={secret}");
    let origin = origin(&app, &headers);
    let url = AutomergeUrl {
        websocket: network.then(|| format!("{}{path}", origin.replacen("http", "ws", 1))),
        submit: (network && edit).then(|| format!("{origin}{SUBMIT_PATH}?token={secret}")),
        reveals: network.then(|| REVEALS.into()),
        document: document::url(&document_id),
        id,
        path,
        warnings,
    };

    let of_network = if network { " of the network's document" } else { "" };
    let for_editing = if edit { " for editing" } else { "" };
    let done = audit::did(format!("added Automerge URL {}{of_network}{for_editing}", url.id));
    Ok((done, Created(Json(url))))
}

/// The scheme and host at which the client has reached this node.
fn origin(app: &AppState, headers: &HeaderMap) -> String {
    let scheme = if browser::is_https(app, headers) { "https" } else { "http" };
    let host = headers.get(header::HOST).and_then(|host| host.to_str().ok());
    format!("{scheme}://{}", host.unwrap_or("localhost"))
}

pub(crate) const REMOVE_URL: Doc =
    Doc::new("removeAutomergeUrl", "Revoke a secret URL for Automerge clients")
        .details("Its open connections end. Only an operator can revoke another user's URL.")
        .errors(&[404]);

pub(crate) async fn remove_url(
    app: AppState,
    Extension(caller): Extension<Caller>,
    Id(id): Id,
) -> Result<(Extension<Did>, NoContent), Problem> {
    let done = audit::did(format!("removed Automerge URL {id}"));
    let account = app.people.account(&caller.name);
    let may_remove = move |feed: &Feed| {
        let is_allowed = caller.role == UserRole::Operator || feed.belongs_to(&account);
        feed.is_automerge() && is_allowed
    };

    let removed = tokio::task::spawn_blocking(move || {
        app.feeds
            .change(&app.node, |feeds| feeds.remove(&id).filter(may_remove).ok_or_else(unknown_url))
    });
    let result = removed.await.map_err(|_| Problem::unexpected())?;
    result?;
    Ok((done, NoContent))
}

pub(crate) const CONNECT: Doc = Doc::new("followAutomerge", "Follow the Automerge document over a WebSocket")
    .details(
        "Serves version 1 of the automerge-repo protocol. The token is the only credential, and decides whether the client can edit. The node's peer ID \
         is the current document's URL. For the network's document, a slash and the office's ID follow it.",
    )
    .errors(&[404, 429, 503]);

pub(crate) async fn connect(
    app: AppState,
    ClientAddress(source): ClientAddress,
    Query(query): Query<FeedQuery>,
    Upgrade { response, connection }: Upgrade,
) -> Result<Switching, Problem> {
    let secret = query.token.unwrap_or_default();
    let feed = feeds::find(&app, AUTOMERGE, &secret)
        .ok_or_else(|| auth::wrong(&app, source, unknown_url))?;

    let updates = if feed.kind.network {
        app.node.network_document()?.subscribe()
    } else {
        app.node.document()?.updates.subscribe()
    };

    // The connection counts toward the limit on sockets until the task drops its slot.
    let slot = app.sockets.admit(&feed.hash)?;
    tokio::spawn(async move {
        let _slot = slot;
        if let Ok(connection) = connection.await {
            let access = Access { app: ServerState::clone(&app), feed, source };
            session::serve(connection, updates, access, access_ended(&app, &secret)).await;
        }
    });
    Ok(response)
}

/// Completes with the reason when the URL is revoked, its user loses access, or the server stops.
async fn access_ended(app: &AppState, secret: &str) -> &'static str {
    let mut urls = app.feeds.changes();
    let mut users = app.people.removals();
    let mut stopping = app.stopping.clone();
    while let Some(Feed { user, .. }) = feeds::find(app, AUTOMERGE, secret) {
        tokio::select! {
            _ = urls.changed() => {}
            _ = users.changed() => {}
            () = app.people.lapsed(user.as_deref().unwrap_or_default()), if user.is_some() => {}
            _ = stopping.wait_for(|stopping| *stopping) => return "the node is shutting down",
        }
    }
    "the URL was revoked"
}

pub(super) fn unknown_url() -> Problem {
    let detail = "Automerge URL not found; create one with fasti feed automerge, and add --network for the network's document";
    Problem::new(StatusCode::NOT_FOUND, "unknown-feed", detail)
}
