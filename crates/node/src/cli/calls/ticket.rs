//! `fasti member tickets` and `fasti member revoke-ticket`

use fasti_api::path_segment;
use serde_json::{Value, json};

use crate::cli::client::Client;
use crate::cli::print::{cell, clean, plain, pretty, signer, table, texts, time, warnings};

pub(super) fn list(client: &Client, json: bool) -> anyhow::Result<String> {
    let tickets: Vec<Value> = client.all("/v1/tickets?limit=100", "tickets")?;
    if json {
        return Ok(pretty(&json!({ "tickets": tickets })));
    }
    if tickets.is_empty() {
        return Ok("no unused tickets\n".into());
    }
    let row = |ticket: &Value| {
        [
            plain(&ticket["id"]),
            plain(&ticket["name"]),
            texts(&ticket["roles"]).join(", "),
            signer(&plain(&ticket["by"]["name"]), ticket["by"]["person"].as_str()),
            ticket["expires"].as_i64().map(time).unwrap_or_default(),
        ]
        .map(cell)
    };
    Ok(table(["ID", "OFFICE", "ROLES", "ISSUED BY", "EXPIRES"], tickets.iter().map(row).collect()))
}

pub(super) fn revoke(client: &Client, id: &str, json: bool) -> anyhow::Result<String> {
    let (answer, _) =
        client.ask("DELETE", &format!("/v1/tickets/{}", path_segment(id)), None, None)?;
    if json {
        return Ok(pretty(&answer));
    }
    warnings(&answer);
    Ok(format!("revoked the ticket for {}\n", clean(&plain(&answer["name"]))))
}
