//! Lists and revokes everything that gives a user access: app passwords, the password for the web UI, sessions, open event
//! streams, secret feed URLs, and unused tickets, each of which admits an office to the network.
//!
//! Each kind has its own store, and this module presents them as one list. A credential belongs to an author name, of which a
//! renamed user has several.

use std::sync::Arc;
use std::time::Instant;

use axum::http::StatusCode;
use axum::{Extension, Json};
use fasti_base::account::Account;
use fasti_base::warning::{Warning, WarningKind, WarningLists};
use fasti_model::command::{UnusedTicket, UnusedTickets};
use jiff::Timestamp;
use schemars::JsonSchema;
use serde::Serialize;

use super::tickets;
use crate::access::feeds::Feed;
use crate::access::people::PeopleError;
use crate::access::sessions::{SessionId, Whose};
use crate::access::streams::OpenStream;
use crate::guard::audit::{self, Did};
use crate::http::extract::Id;
use crate::http::operation::Doc;
use crate::http::paging::{Next, Paging};
use crate::http::problem::Problem;
use crate::state::AppState;

/// A user's means of access, without its secret.
#[derive(Serialize, JsonSchema)]
#[schemars(rename = "UserCredential")]
pub(crate) struct Credential {
    id: String,
    /// `password`, `web-password`, `session`, `stream`, `feed` or `ticket`.
    kind: &'static str,
    /// A password's device, a feed's calendar or a ticket's office.
    label: String,
    /// The creation time (Unix milliseconds), if it is known.
    added: Option<i64>,
    /// For an app password: the time of its last use (Unix milliseconds), if one was recorded.
    last_used: Option<i64>,
    #[serde(skip)]
    author: String,
    #[serde(skip)]
    target: Revocable,
}

/// The object to revoke. A string is its ID.
enum Revocable {
    Password(String),
    WebPassword(String),
    Session(SessionId),
    Stream(Arc<OpenStream>),
    Feed(String),
    Ticket(Box<UnusedTicket>),
}

impl Credential {
    fn new(target: Revocable, author: &str, label: &str, added: Option<i64>) -> Self {
        let (kind, id) = match &target {
            Revocable::Password(id) => ("password", id.clone()),
            Revocable::WebPassword(id) => ("web-password", id.clone()),
            Revocable::Session(id) => ("session", id.short()),
            Revocable::Stream(stream) => ("stream", stream.number.to_string()),
            Revocable::Feed(id) => ("feed", id.clone()),
            Revocable::Ticket(ticket) => ("ticket", tickets::id(ticket)),
        };
        Self {
            id: format!("{kind}-{id}"),
            kind,
            label: label.into(),
            added,
            last_used: None,
            author: author.into(),
            target,
        }
    }
}

/// The credentials that a request ended.
#[derive(Default, Serialize, JsonSchema)]
pub(crate) struct Revocations {
    revoked: Vec<Credential>,
    #[serde(flatten, with = "WarningLists")]
    pub(super) warnings: Vec<Warning>,
}

impl Revocations {
    /// The end of an audit record.
    pub(super) fn for_audit(&self) -> String {
        let ids: Vec<&str> = self.revoked.iter().map(|credential| credential.id.as_str()).collect();
        if ids.is_empty() { String::new() } else { format!("; revoked {}", ids.join(", ")) }
    }
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct CredentialList {
    credentials: Vec<Credential>,
    #[serde(flatten)]
    next: Next,
}

pub(crate) const LIST: Doc =
    Doc::new("listCredentials", "List a user's passwords, sessions, streams, feeds and tickets")
        .errors(&[404]);

pub(crate) async fn list(
    app: AppState,
    Id(name): Id,
    paging: Paging,
) -> Result<Json<CredentialList>, Problem> {
    let user = app.people.resolve(&name).ok_or(PeopleError::Unknown)?;
    let mut all = issued_tickets(&app).await?;
    all.extend(local(&app));
    all.retain(|credential| user.account.has_author(&credential.author));
    all.sort_by(|a, b| a.id.cmp(&b.id));
    let (credentials, next) = paging.page(all, |credential| credential.id.clone())?;
    Ok(Json(CredentialList { credentials, next }))
}

pub(crate) const REVOKE: Doc = Doc::new("revokeCredential", "Revoke one credential of a user")
    .details("To replace a password for the web UI, reset the user's password.")
    .errors(&[404, 422]);

pub(crate) async fn revoke(
    app: AppState,
    Id(id): Id,
) -> Result<(Extension<Did>, Json<Revocations>), Problem> {
    let mut all = issued_tickets(&app).await?.into_iter().chain(local(&app));
    let Some(credential) = all.find(|credential| credential.id == id) else {
        let detail = "credential not found at this office";
        return Err(Problem::new(StatusCode::NOT_FOUND, "unknown-credential", detail));
    };
    end(&app, &credential).await?;
    let done = audit::did(format!("revoked {id} of user {:?}", credential.author));
    Ok((done, Json(Revocations { revoked: vec![credential], warnings: Vec::new() })))
}

/// All users' credentials except tickets, which only the core knows.
pub(super) fn local(app: &AppState) -> Vec<Credential> {
    let mut all = Vec::new();
    for user in app.people.list() {
        let author = user.account.author();
        for password in &user.passwords {
            let target = Revocable::Password(password.id().into());
            let credential = Credential::new(target, author, &password.label, Some(password.added));
            all.push(Credential { last_used: password.last_used.time(), ..credential });
        }
        if user.has_chosen_password() {
            let target = Revocable::WebPassword(user.account.id().to_string());
            all.push(Credential::new(target, author, "", None));
        }
    }

    for (id, whose, age) in app.sessions.list(Instant::now()) {
        if let Whose::Person { name, proof } = whose
            && app.people.find(&name, &proof).is_ok()
        {
            let begun = Timestamp::now().checked_sub(age).ok().map(Timestamp::as_millisecond);
            all.push(Credential::new(Revocable::Session(id), &name, "", begun));
        }
    }

    for stream in app.streams.list() {
        let target = Revocable::Stream(Arc::clone(&stream));
        all.push(Credential::new(target, &stream.author, "", Some(stream.opened)));
    }

    for (id, feed) in app.feeds.list() {
        let owner = feed.user.unwrap_or(feed.creator);
        all.push(Credential::new(Revocable::Feed(id), &owner, &feed.calendar, Some(feed.added)));
    }
    all
}

/// Ends the access of a user whose passwords were just deleted. `existing` is the result of [`local`] before that.
/// A failure becomes a warning, so that it spares no other credential.
pub(super) async fn revoke_all(
    app: &AppState,
    account: &Account,
    mut existing: Vec<Credential>,
) -> Revocations {
    let mut result = Revocations::default();
    app.sessions.end_all(account.author());
    match issued_tickets(app).await {
        Ok(tickets) => existing.extend(tickets),
        Err(problem) => result.warnings.push(Warning::new(
            WarningKind::Access,
            format!("the user's tickets are still valid: {}", problem.detail()),
        )),
    }
    existing.retain(|credential| account.has_author(&credential.author));

    for credential in existing {
        let is_deleted =
            matches!(credential.target, Revocable::Password(_) | Revocable::WebPassword(_));
        let ended = if is_deleted { Ok(()) } else { end(app, &credential).await };
        match ended {
            Ok(()) => result.revoked.push(credential),
            Err(problem) => result.warnings.push(Warning::new(
                WarningKind::Access,
                format!("{} was not revoked: {}", credential.id, problem.detail()),
            )),
        }
    }
    result
}

/// Removes the feeds that match, given their IDs and properties.
pub(super) async fn remove_feeds(
    app: &AppState,
    matches: impl Fn(&str, &Feed) -> bool + Send + 'static,
) -> Result<(), Problem> {
    if !app.feeds.list().iter().any(|(id, feed)| matches(id, feed)) {
        return Ok(());
    }

    let feeds = app.feeds.clone();
    let node = app.node.clone();
    let remove = move || {
        feeds.change(&node, |feeds| {
            feeds.retain(|id, feed| !matches(id, feed));
            Ok(())
        })
    };
    app.node.aside(remove).await?
}

async fn issued_tickets(app: &AppState) -> Result<Vec<Credential>, Problem> {
    let own = app.handle.ask(UnusedTickets).await?.into_iter().filter(|ticket| ticket.is_own);
    let describe = |ticket: UnusedTicket| {
        let target = Revocable::Ticket(Box::new(ticket.clone()));
        Some(Credential::new(target, &ticket.by.person?, &ticket.invite.name, Some(ticket.by.time)))
    };
    Ok(own.filter_map(describe).collect())
}

/// Revokes one credential.
async fn end(app: &AppState, credential: &Credential) -> Result<(), Problem> {
    match &credential.target {
        Revocable::Password(id) => {
            let author = credential.author.clone();
            let id = id.clone();
            app.people.change(move |people| people.remove_password(&author, &id)).await?;
        }
        // Without it, the user's app passwords would gain the user's full role.
        Revocable::WebPassword(_) => {
            return Err(Problem::unprocessable("to replace the password for the web UI, reset it"));
        }
        Revocable::Session(id) => app.sessions.end(*id),
        Revocable::Stream(stream) => stream.revoked.notify_one(),
        Revocable::Feed(id) => {
            let id = id.clone();
            remove_feeds(app, move |other, _| other == id).await?;
        }
        Revocable::Ticket(ticket) => drop(app.handle.ask(ticket.revocation()).await?),
    }
    Ok(())
}
