//! `fasti token`: named API tokens.

use fasti_api::path_segment;
use serde::Deserialize;
use serde_json::json;

use crate::args::TokenCall;
use crate::cli::client::Client;
use crate::cli::print::{
    Cell, RED, cell, clean, fact, optional_time, pretty, render, styled, table, time,
};
use crate::cli::response::Whole;

#[derive(Deserialize)]
struct Token {
    name: String,
    scope: String,
    added: i64,
    last_used: Option<i64>,
    expires: Option<i64>,
    expired: bool,
}

#[derive(Deserialize)]
struct AddedToken {
    /// The secret.
    token: String,
}

#[derive(Deserialize)]
struct RemovedToken {
    /// The subscriptions that the node paused because of the removal.
    paused: Vec<String>,
}

pub(crate) fn call(client: &Client, call: TokenCall, json: bool) -> anyhow::Result<String> {
    match call {
        TokenCall::Add { name, scope, ttl } => {
            let body =
                json!({ "name": name, "scope": scope, "ttl_s": ttl.map(|ttl| ttl.seconds()) });
            let response = client.post("/v1/tokens", &body)?;
            render(&response, json, |added: AddedToken| fact("token", &added.token, false))
        }
        TokenCall::List => list(client, json),
        TokenCall::Remove { name } => remove(client, &name, json),
    }
}

fn list(client: &Client, json: bool) -> anyhow::Result<String> {
    let tokens: Vec<Whole<Token>> = client.all("/v1/tokens?limit=100", "tokens")?;
    if json {
        return Ok(pretty(&json!({ "tokens": tokens })));
    }
    if tokens.is_empty() {
        let advice = "no tokens at this office; add one with fasti token add NAME --scope SCOPE\n";
        return Ok(advice.into());
    }
    let rows = tokens.iter().map(|token| row(&token.fields));
    Ok(table(["NAME", "SCOPE", "ADDED", "LAST USED", "EXPIRES"], rows.collect()))
}

fn row(token: &Token) -> [Cell; 5] {
    let end = token.expires.map_or_else(|| "never".into(), time);
    let expires = if token.expired { styled(format!("{end} (expired)"), RED) } else { cell(end) };
    [
        cell(&token.name),
        cell(&token.scope),
        cell(time(token.added)),
        cell(optional_time(token.last_used)),
        expires,
    ]
}

fn remove(client: &Client, name: &str, json: bool) -> anyhow::Result<String> {
    let response = client.delete(&format!("/v1/tokens/{}", path_segment(name)))?;
    render(&response, json, |removed: RemovedToken| {
        let mut out = format!("removed token {}\n", clean(name));
        for system in &removed.paused {
            let system = clean(system);
            out += &format!(
                "paused subscription {system}; check its URL before you run fasti subscription resume\n"
            );
        }
        out
    })
}
