//! The policy calendar as an Automerge document: its bytes, its WebSocket, and the secret URLs that open the WebSocket.
//!
//! A client's changes over the WebSocket are ignored. With a URL for editing, it can post them as a draft.
//!
//! The URLs are stored like calendar feeds, so each is a [`Feed`] whose calendar is [`AUTOMERGE`].

pub(crate) mod health;
pub(crate) mod messages;
pub(crate) mod peer;
mod session;
mod upgrade;

use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::{Extension, Json};
use fasti_base::error::{CommandError, Who};
use fasti_base::person::PersonRole;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use self::upgrade::{Switching, Upgrade};
use super::feeds::{self, FeedQuery, Stored};
use super::login::ClientAddress;
use crate::access::feeds::{AUTOMERGE, Feed, UrlKind};
use crate::document;
use crate::guard::audit::{self, Did};
use crate::guard::auth::{self, Caller};
use crate::guard::browser::{self, SUBMIT_PATH};
use crate::http::extract::{Id, Query};
use crate::http::operation::Doc;
use crate::http::problem::Problem;
use crate::http::response::{Binary, Created, DocumentUrl, NoContent};
use crate::state::{AppState, ServerState};

const NAME_BYTES_MAX: usize = 100;
const REVEALS: &str = "every adopted policy for all audiences, its earlier versions, and the names and reasons of the users who changed or approved it";

pub(crate) const READ: Doc = Doc::new("readNetworkAutomerge", "Download the Automerge document")
    .details("It has every adopted policy for all audiences, with authors and reasons. Offices with the same entries return the same heads.")
    .errors(&[409]);

pub(crate) async fn read(app: AppState) -> Result<(DocumentUrl, Binary), Problem> {
    let saved = app.node.network_document()?.save().await.map_err(CommandError::from)?;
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
    /// The WebSocket's URL, with the host of this request.
    websocket: String,
    /// With `edit`: the URL to which drafts are posted, with the host of this request.
    #[serde(skip_serializing_if = "Option::is_none")]
    submit: Option<String>,
    /// What anyone with the URL can read.
    reveals: String,
    /// Names the URL that this one has replaced. Absent otherwise.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    warnings: Vec<String>,
}

#[derive(Deserialize, JsonSchema)]
pub(crate) struct UrlQuery {
    /// Whether it accepts drafts, in the name of its user. Requires the editor role.
    #[serde(default)]
    edit: bool,
    /// Refused with status 410 if true. The document's strings are always collaborative text.
    #[serde(default)]
    text: bool,
    /// Has no effect.
    #[serde(rename = "network")]
    _network: Option<bool>,
    /// The device or app that it is for, in up to 100 bytes. A user can have 16 named URLs.
    name: Option<String>,
}

impl UrlQuery {
    /// Refuses an invalid name, a text URL, and editing by a user whose `role` is too low.
    fn check(&self, role: PersonRole) -> Result<(), Problem> {
        if self.edit && role < PersonRole::Editor {
            let what = "create a URL for editing".into();
            return Err(CommandError::Only { who: Who::People(PersonRole::Editor), what }.into());
        }
        if self.text {
            return Err(gone("text URLs are gone; leave out text, and edit with drafts"));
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
    .errors(&[403, 409, 410, 422]);

pub(crate) async fn add_url(
    app: AppState,
    Extension(caller): Extension<Caller>,
    headers: HeaderMap,
    Query(query): Query<UrlQuery>,
) -> Result<(Extension<Did>, Created<Json<AutomergeUrl>>), Problem> {
    query.check(caller.role)?;
    let UrlQuery { edit, name, .. } = query;
    let document_id = app.node.network_document()?.id().await.map_err(CommandError::from)?;

    // The node's token has an empty name.
    let user = Some(caller.name.clone()).filter(|name| !name.is_empty());
    let kind = UrlKind { edit, network: true };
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
        websocket: format!("{}{path}", origin.replacen("http", "ws", 1)),
        submit: edit.then(|| format!("{origin}{SUBMIT_PATH}?token={secret}")),
        reveals: REVEALS.into(),
        document: document::url(&document_id),
        id,
        path,
        warnings,
    };

    let for_editing = if edit { " for editing" } else { "" };
    let done = audit::did(format!("added Automerge URL {}{for_editing}", url.id));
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
        let is_allowed = caller.role == PersonRole::Operator || feed.belongs_to(&account);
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
        "Serves version 1 of the automerge-repo protocol. The token is the only credential. The node's peer ID is the current \
         document's URL, a slash, and the office's ID.",
    )
    .errors(&[404, 410, 429, 503]);

pub(crate) async fn connect(
    app: AppState,
    ClientAddress(source): ClientAddress,
    Query(query): Query<FeedQuery>,
    Upgrade { response, connection }: Upgrade,
) -> Result<Switching, Problem> {
    let secret = query.token.unwrap_or_default();
    let feed = find_url(&app, &secret)?.ok_or_else(|| auth::wrong(&app, source, unknown_url))?;
    let updates = app.node.network_document()?.subscribe();

    // The connection counts toward the limit on sockets until the task drops its slot.
    let slot = app.sockets.admit(&feed.hash)?;
    tokio::spawn(async move {
        let _slot = slot;
        if let Ok(connection) = connection.await {
            session::serve(connection, updates, &app, access_ended(&app, &secret)).await;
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

/// The URL that a secret opens, if any. Fails for a stored URL of the office's document.
pub(crate) fn find_url(app: &ServerState, secret: &str) -> Result<Option<Feed>, Problem> {
    match feeds::find(app, AUTOMERGE, secret) {
        Some(feed) if !feed.kind.network => Err(gone(
            "this URL was for the office's own Automerge document, which is gone; create a new one with fasti feed automerge, \
             add --edit to submit drafts, and remove this one with fasti feed remove",
        )),
        found => Ok(found),
    }
}

/// `GET /v1/automerge`
pub(crate) async fn removed_download() -> Problem {
    gone(
        "the office's own Automerge document is gone; download GET /v1/automerge/network, and read standings, meetings and \
         deadlines from GET /v1/policies/{id}/terms and GET /v1/events",
    )
}

fn gone(detail: &'static str) -> Problem {
    Problem::new(StatusCode::GONE, "document-removed", detail)
}

pub(super) fn unknown_url() -> Problem {
    let detail = "Automerge URL not found; create one with fasti feed automerge";
    Problem::new(StatusCode::NOT_FOUND, "unknown-feed", detail)
}
