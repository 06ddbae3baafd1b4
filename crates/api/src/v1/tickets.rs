//! Lists and revokes the tickets that can still admit an office.

use axum::http::StatusCode;
use axum::{Extension, Json};
use fasti_base::warning::{Warning, WarningLists};
use fasti_model::command::{SignatureView, UnusedTicket, UnusedTickets};
use fasti_replication::statement::Role;
use schemars::JsonSchema;
use serde::Serialize;

use crate::guard::audit::{self, Did};
use crate::http::extract::Id;
use crate::http::operation::Doc;
use crate::http::paging::{Next, Paging};
use crate::http::problem::Problem;
use crate::state::AppState;

/// An unused ticket, without its secret.
#[derive(Serialize, JsonSchema)]
pub(crate) struct TicketSummary {
    id: String,
    /// The invited office's name.
    name: String,
    roles: Vec<Role>,
    /// The expiration time (Unix milliseconds).
    expires: i64,
    /// The entry that issued it.
    by: SignatureView,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct TicketList {
    tickets: Vec<TicketSummary>,
    #[serde(flatten)]
    next: Next,
}

pub(crate) const LIST: Doc = Doc::new("listTickets", "List the network's unused tickets");

pub(crate) async fn list(app: AppState, paging: Paging) -> Result<Json<TicketList>, Problem> {
    let (tickets, next) = paging.page(app.handle.ask(UnusedTickets).await?, id)?;
    let summary = |ticket: UnusedTicket| TicketSummary {
        id: id(&ticket),
        name: ticket.invite.name,
        roles: ticket.invite.roles,
        expires: ticket.invite.expires,
        by: ticket.by,
    };
    Ok(Json(TicketList { tickets: tickets.into_iter().map(summary).collect(), next }))
}

/// A ticket that was revoked.
#[derive(Serialize, JsonSchema)]
pub(crate) struct RevokedTicket {
    /// The invited office's name.
    name: String,
    #[serde(flatten, with = "WarningLists")]
    warnings: Vec<Warning>,
}

pub(crate) const REVOKE: Doc = Doc::new("revokeTicket", "Revoke an unused ticket")
    .details("Requires an admin's node. Each office refuses the ticket once it has received the revocation.")
    .errors(&[404]);

pub(crate) async fn revoke(
    app: AppState,
    Id(wanted): Id,
) -> Result<(Extension<Did>, Json<RevokedTicket>), Problem> {
    let unused = app.handle.ask(UnusedTickets).await?;
    let Some(ticket) = unused.into_iter().find(|ticket| id(ticket) == wanted) else {
        let detail = "no unused ticket has this ID; see fasti member tickets";
        return Err(Problem::new(StatusCode::NOT_FOUND, "unknown-ticket", detail));
    };
    app.handle.ask(ticket.revocation()).await?;
    let done = audit::did(format!("revoked ticket {wanted} for office {:?}", ticket.invite.name));
    Ok((done, Json(RevokedTicket { name: ticket.invite.name, warnings: Vec::new() })))
}

pub(super) fn id(ticket: &UnusedTicket) -> String {
    hex::encode(&ticket.invite.ticket.0[..8])
}
