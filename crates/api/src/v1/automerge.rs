//! The policy calendar as an Automerge document: its bytes, and the WebSocket that one of the secret [`urls`] opens.
//!
//! A client's changes over the WebSocket are ignored, and the operator is told. With a URL for editing, it can post them as a draft.

pub(crate) mod health;
pub(crate) mod messages;
pub(crate) mod peer;
mod session;
mod upgrade;
pub(crate) mod urls;

use axum::http::{HeaderValue, StatusCode};
use fasti_base::error::CommandError;

use self::upgrade::{Switching, Upgrade};
use super::feeds::{self, FeedQuery};
use super::login::ClientAddress;
use crate::access::feeds::{AUTOMERGE, Feed};
use crate::guard::auth;
use crate::http::extract::Query;
use crate::http::operation::Doc;
use crate::http::problem::Problem;
use crate::http::response::{Binary, DocumentUrl};
use crate::state::{AppState, ServerState};

pub(crate) const READ: Doc = Doc::new("readNetworkAutomerge", "Download the Automerge document")
    .details("It has every adopted policy for all audiences, with authors and reasons. Offices with the same entries return the same heads.")
    .errors(&[409]);

pub(crate) async fn read(app: AppState) -> Result<(DocumentUrl, Binary), Problem> {
    let saved = app.node.network_document()?.save().await.map_err(CommandError::from)?;
    let url = HeaderValue::try_from(saved.url).map_err(|_| Problem::unexpected())?;
    Ok((DocumentUrl(url), Binary(saved.bytes.into())))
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
            session::serve(connection, &feed, updates, &app, access_ended(&app, &secret)).await;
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
