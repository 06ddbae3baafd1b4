//! `fasti user`: the office's people.

use fasti_api::path_segment;
use serde_json::json;

use crate::args::UserCall;
use crate::cli::client::Client;
use crate::cli::print::{cell, clean, fact, plain, pretty, table, time};

pub(crate) fn call(client: &Client, call: UserCall, json: bool) -> anyhow::Result<String> {
    match call {
        UserCall::Add { name, role } => {
            let answer = client.post("/v1/users", &json!({ "name": name, "role": role }))?;
            Ok(if json {
                pretty(&answer)
            } else {
                fact("password", &plain(&answer["password"]), false)
            })
        }
        UserCall::Edit { name, role } => {
            let path = format!("/v1/users/{}", path_segment(&name));
            let (answer, _) = client.ask("PATCH", &path, None, Some(&json!({ "role": role })))?;
            let text = format!("{} now has the role {role}\n", clean(&name));
            Ok(if json { pretty(&answer) } else { text })
        }
        UserCall::Privacy { visibility } => {
            let body = json!({ "visibility": visibility });
            client.ask("PUT", "/v1/privacy", None, Some(&body))?;
            let audience = match visibility.as_str() {
                "user" => "only to their owners and invitees",
                _ => "to all users and subscriptions of this office",
            };
            Ok(if json {
                pretty(&body)
            } else {
                format!("private events are visible {audience}\n")
            })
        }
        UserCall::List => list(client, json),
        UserCall::Remove { name } => {
            let path = format!("/v1/users/{}", path_segment(&name));
            let (answer, _) = client.ask("DELETE", &path, None, None)?;
            let text = format!("removed user {}\n", clean(&name));
            Ok(if json { pretty(&answer) } else { text })
        }
    }
}

fn list(client: &Client, json: bool) -> anyhow::Result<String> {
    let answer = client.get("/v1/users")?;
    let users = answer["users"].as_array().map_or(&[][..], Vec::as_slice);
    if json {
        return Ok(pretty(&answer));
    }
    if users.is_empty() {
        return Ok("no users; add one with fasti user add NAME\n".into());
    }
    let rows = users.iter().map(|user| {
        let at = |member: &str| user[member].as_i64().map(time).unwrap_or_default();
        [
            cell(plain(&user["name"])),
            cell(user["role"].as_str().unwrap_or_default()),
            cell(at("added")),
            cell(at("signed_on")),
            cell(plain(&user["passwords"])),
        ]
    });
    Ok(table(["NAME", "ROLE", "ADDED", "LAST SSO SIGN-IN", "PASSWORDS"], rows.collect()))
}
