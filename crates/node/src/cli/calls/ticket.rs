//! `fasti member tickets` and `fasti member revoke-ticket`. A ticket is a single-use code with which an office joins the network.

use fasti_api::path_segment;
use fasti_model::command::SignatureView;
use serde::Deserialize;
use serde_json::json;

use crate::cli::client::Client;
use crate::cli::print::{Cell, cell, clean, pretty, render_write, signer, table, time};
use crate::cli::response::Whole;

#[derive(Deserialize)]
struct Ticket {
    id: String,
    /// The name of the invited office.
    name: String,
    roles: Vec<String>,
    by: SignatureView,
    expires: i64,
}

#[derive(Deserialize)]
struct RevokedTicket {
    name: String,
}

pub(super) fn list(client: &Client, json: bool) -> anyhow::Result<String> {
    let tickets: Vec<Whole<Ticket>> = client.all("/v1/tickets?limit=100", "tickets")?;
    if json {
        return Ok(pretty(&json!({ "tickets": tickets })));
    }
    if tickets.is_empty() {
        return Ok("no unused tickets\n".into());
    }
    let rows = tickets.iter().map(|ticket| row(&ticket.fields));
    Ok(table(["ID", "OFFICE", "ROLES", "ISSUED BY", "EXPIRES"], rows.collect()))
}

fn row(ticket: &Ticket) -> [Cell; 5] {
    [
        cell(&ticket.id),
        cell(&ticket.name),
        cell(ticket.roles.join(", ")),
        cell(signer(&ticket.by.name, ticket.by.person.as_deref())),
        cell(time(ticket.expires)),
    ]
}

pub(super) fn revoke(client: &Client, id: &str, json: bool) -> anyhow::Result<String> {
    let response = client.delete(&format!("/v1/tickets/{}", path_segment(id)))?;
    render_write(&response, json, |ticket: RevokedTicket| {
        format!("revoked the ticket for {}\n", clean(&ticket.name))
    })
}
