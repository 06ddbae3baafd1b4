//! The route to which apps submit drafts of the network's Automerge document.
//!
//! The request's only credential is the secret of an Automerge URL, so this route authenticates it itself. `crate::drafts` turns the
//! draft's changes into edits of policies.

use std::sync::Arc;

use automerge::ChangeHash;
use axum::body::Body;
use axum::extract::{FromRequest, Request};
use axum::http::StatusCode;
use axum::{Extension, Json};
use fasti_base::error::{CommandError, Who};
use fasti_base::person::PersonRole;
use fasti_document::MESSAGE_BYTES_MAX;
use fasti_query::Viewer;
use schemars::{JsonSchema, json_schema};
use serde::Deserialize;

use super::automerge::{find_url, unknown_url};
use super::login::ClientAddress;
use crate::Client;
use crate::access::places::ConnectionPermit;
use crate::drafts::{self, Submission, SubmitError, Submitted};
use crate::guard::audit::{self, Did};
use crate::guard::auth::{self, Caller};
use crate::http::body;
use crate::http::extract::Query;
use crate::http::operation::{Doc, Input, Operation};
use crate::http::problem::Problem;
use crate::http::response::NoContent;
use crate::state::AppState;

#[derive(Deserialize, JsonSchema)]
pub(crate) struct SubmitQuery {
    /// The URL's secret.
    #[schemars(required)]
    token: Option<String>,
    /// The `automerge:` URL of the document that the draft was cloned from.
    #[schemars(required)]
    document: Option<String>,
    /// The draft's own `automerge:` URL, or 22 to 256 other characters with 128 random bits. Send the same one with each submit of
    /// a draft, and keep it secret.
    #[schemars(required)]
    draft: Option<String>,
    /// The heads with which this draft was sent to other offices, in hex and separated by commas, or empty if there are none. Without
    /// it, any field that the draft has changed and changed back is `not_applied`.
    elsewhere: Option<String>,
}

/// The unread body. It may have any media type, so that a browser needs no preflight.
pub(crate) struct Changes {
    body: Body,
    connection: Option<Arc<ConnectionPermit>>,
}

impl<S: Sync> FromRequest<S> for Changes {
    type Rejection = Problem;

    async fn from_request(request: Request, _: &S) -> Result<Self, Problem> {
        let connection = request.extensions().get().cloned();
        Ok(Self { body: request.into_body(), connection })
    }
}

impl Input for Changes {
    fn describe(operation: &mut Operation<'_>) {
        let schema = json_schema!({"type": "string", "format": "binary"});
        let body = operation.body::<String>(&[]);
        body.content.push(("application/octet-stream", Some(schema)));
        body.description =
            "All changes since the draft was cloned, from `saveSince`. At most 4 MiB.";
        operation.errors.remove(&415);
    }
}

pub(crate) const SUBMIT: Doc = Doc::new("submitDraft", "Submit a draft of the network's Automerge document")
    .details(
        "Writes each changed policy once, as the URL's user. The last change's message is the reason. The token is the only credential, \
         and any origin may send the request. A retry writes nothing twice, at any office that has the entry.",
    )
    .outcomes(&[
        (409, "The draft needs a confirmation. Or this office lacks its base, or cannot serve the document yet: retry later."),
        (410, "This office's document has another ID, or the URL must be replaced. Do not resubmit the values automatically."),
        (422, "The draft is invalid. The detail has the remedy."),
    ])
    .errors(&[404, 409, 410, 422, 429]);

/// A result, with its user and their writes for the audit log.
type Audited = (Extension<Caller>, Option<Extension<Did>>, Result<Json<Submitted>, Problem>);

pub(crate) async fn submit(
    app: AppState,
    ClientAddress(source): ClientAddress,
    Query(query): Query<SubmitQuery>,
    changes: Changes,
) -> Result<Audited, Problem> {
    let secret = query.token.as_deref().unwrap_or_default();
    let user = Url::find(&app, secret)?.ok_or_else(|| auth::wrong(&app, source, unknown_url))?.user;
    if let Some(connection) = &changes.connection {
        // Marks the connection as authenticated.
        connection.know();
    }

    let mut written = Vec::new();
    let result =
        auth::within_limits(&app, &user, write(&app, &query, changes.body, &mut written)).await;

    let action = format!("submitted an Automerge draft for the policies {}", audit::uids(&written));
    let did = (!written.is_empty()).then(|| audit::did(action));
    Ok((Extension(user), did, result.map(Json)))
}

pub(crate) const PREFLIGHT: Doc =
    Doc::new("preflightDraft", "Answer a browser's CORS preflight for a draft")
        .details("It allows any origin, and no credentials.");

/// `guard::browser` adds the headers.
pub(crate) async fn preflight() -> NoContent {
    NoContent
}

/// A valid secret URL.
struct Url {
    /// With their current role.
    user: Caller,
    accepts_drafts: bool,
}

impl Url {
    fn find(app: &AppState, secret: &str) -> Result<Option<Self>, Problem> {
        let Some(feed) = find_url(app, secret)? else { return Ok(None) };
        let user = match &feed.user {
            Some(author) => app.people.requester(author).map(Arc::new),
            None => Some(auth::operator()),
        };
        Ok(user.map(|user| Self { user, accepts_drafts: feed.kind.edit }))
    }

    /// The user of a URL, if they may submit a draft through it now.
    fn editor(app: &AppState, secret: &str) -> Result<Caller, Problem> {
        let url = Self::find(app, secret)?.ok_or_else(unknown_url)?;
        if !url.accepts_drafts {
            let detail = "this URL accepts no drafts; create one with fasti feed automerge --edit";
            return Err(Problem::new(StatusCode::FORBIDDEN, "not-allowed", detail));
        }
        if url.user.role < PersonRole::Editor {
            let what = "submit a draft".into();
            return Err(CommandError::Only { who: Who::People(PersonRole::Editor), what }.into());
        }
        Ok(url.user)
    }
}

/// Checks the request, and writes its draft. `written` gets the policies that were written, even if a later one fails.
async fn write(
    app: &AppState,
    query: &SubmitQuery,
    content: Body,
    written: &mut Vec<String>,
) -> Result<Submitted, Problem> {
    let secret = query.token.as_deref().unwrap_or_default();
    Url::editor(app, secret)?;
    let (Some(document), Some(draft)) = (&query.document, &query.draft) else {
        return Err(Problem::malformed(
            "add document and draft to the query, each with its automerge: URL",
        ));
    };

    let sent_elsewhere = query.elsewhere.as_deref().map(parse_heads).transpose()?;

    let changes = body::read(content, MESSAGE_BYTES_MAX).await?;
    // The user can have lost access meanwhile.
    let user = Url::editor(app, secret)?;

    let client = Client::new(&app.node, Viewer::Person(user.as_ref().clone()));
    let client = client.with_confirmation(app.handle.is_confirmed);
    let submission = Submission { document, draft, changes: &changes, sent_elsewhere };
    drafts::submit(&client, &submission, written).await.map_err(problem)
}

fn parse_heads(list: &str) -> Result<Vec<ChangeHash>, Problem> {
    let heads: Result<_, _> = list.split_terminator(',').map(str::parse).collect();
    heads.map_err(|_| {
        Problem::malformed("elsewhere: expected change hashes in hex, separated by commas")
    })
}

fn problem(error: SubmitError) -> Problem {
    let detail = error.to_string();
    match error {
        SubmitError::Replaced => Problem::new(StatusCode::GONE, "document-replaced", detail),
        SubmitError::UnknownBase => {
            Problem::new(StatusCode::CONFLICT, "unknown-base", detail).retry_after(1)
        }
        SubmitError::AwaitsErasure => {
            Problem::new(StatusCode::CONFLICT, "erasure-pending", detail).retry_after(1)
        }
        SubmitError::Invalid(_) => {
            Problem::new(StatusCode::UNPROCESSABLE_ENTITY, "invalid-draft", detail)
        }
        SubmitError::Node(error) => error.into(),
    }
}
