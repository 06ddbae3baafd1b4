//! `fasti token`: named API tokens.

use fasti_api::path_segment;
use serde_json::{Value, json};

use crate::args::TokenCall;
use crate::cli::client::Client;
use crate::cli::print::{RED, cell, clean, fact, plain, pretty, styled, table, time};

pub(crate) fn call(client: &Client, call: TokenCall, json: bool) -> anyhow::Result<String> {
    let (text, answer) = match call {
        TokenCall::Add { name, scope, ttl } => {
            let body =
                json!({ "name": name, "scope": scope, "ttl_s": ttl.map(|ttl| ttl.seconds()) });
            let answer = client.post("/v1/tokens", &body)?;
            (fact("token", &plain(&answer["token"]), false), answer)
        }
        TokenCall::List => {
            let tokens: Vec<Value> = client.all("/v1/tokens?limit=100", "tokens")?;
            (list(&tokens), json!({ "tokens": tokens }))
        }
        TokenCall::Remove { name } => {
            let path = format!("/v1/tokens/{}", path_segment(&name));
            let (answer, _) = client.ask("DELETE", &path, None, None)?;
            let mut lines = vec![format!("removed token {}\n", clean(&name))];
            lines.extend(answer["paused"].as_array().into_iter().flatten().map(|system| {
                let system = clean(&plain(system));
                format!("paused subscription {system}; check its URL before you run fasti subscription resume\n")
            }));
            (lines.concat(), answer)
        }
    };
    Ok(if json { pretty(&answer) } else { text })
}

fn list(tokens: &[Value]) -> String {
    if tokens.is_empty() {
        return "no tokens at this office; add one with fasti token add NAME --scope SCOPE\n"
            .into();
    }
    let rows = tokens.iter().map(|token| {
        let at = |field: &str| token[field].as_i64().map_or_else(|| "never".into(), time);
        let expires = match token["expired"].as_bool() {
            Some(true) => styled(format!("{} (expired)", at("expires")), RED),
            _ => cell(at("expires")),
        };
        let last_used = cell(token["last_used"].as_i64().map(time).unwrap_or_default());
        let [name, scope] = ["name", "scope"].map(|field| cell(plain(&token[field])));
        [name, scope, cell(at("added")), last_used, expires]
    });
    table(["NAME", "SCOPE", "ADDED", "LAST USED", "EXPIRES"], rows.collect())
}
