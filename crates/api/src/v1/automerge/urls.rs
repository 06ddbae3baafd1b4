//! Creates and revokes the secret URLs that open the Automerge document's WebSocket.
//!
//! They are stored like calendar feeds, so each is a [`Feed`] whose calendar is [`AUTOMERGE`].

use axum::http::{HeaderMap, header};
use axum::{Extension, Json};
use fasti_base::error::{CommandError, Who};
use fasti_base::person::PersonRole;
use fasti_base::warning::{Warning, WarningKind, WarningListsIfAny};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{gone, unknown_url};
use crate::access::feeds::{AUTOMERGE, Feed, UrlKind};
use crate::document;
use crate::guard::audit::{self, Did};
use crate::guard::auth::Caller;
use crate::guard::browser::{self, SUBMIT_PATH};
use crate::http::extract::{Id, Query};
use crate::http::operation::Doc;
use crate::http::problem::Problem;
use crate::http::response::{Created, NoContent};
use crate::state::AppState;
use crate::v1::feeds::{self, Stored};

const NAME_BYTES_MAX: usize = 100;
const REVEALS: &str = "every adopted policy for all audiences, its earlier versions, and the names and reasons of the users who changed or approved it";

/// A new URL for Automerge clients.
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
    #[serde(flatten, with = "WarningListsIfAny")]
    warnings: Vec<Warning>,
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
        Warning::new(
            WarningKind::Access,
            format!(
                "this URL replaces {old}, which no longer works; give each device's URL its own name"
            ),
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
