//! `fasti user`: the office's users.

use anyhow::{Context as _, ensure};
use fasti_api::path_segment;
use fasti_core::address::in_uri;
use jiff::tz::TimeZone;
use serde_json::{Value, json};

use crate::args::{AccountCall, Local, UserCall};
use crate::cli::client::Client;
use crate::cli::print::DRY_RUN;
use crate::cli::print::{cell, clean, fact, plain, pretty, table, texts, time, warnings};

/// The output as text and as JSON.
type Output = anyhow::Result<(String, Value)>;

pub(crate) fn call(client: &Client, call: UserCall, json: bool) -> anyhow::Result<String> {
    let (text, answer) = match call {
        UserCall::Add { name, role, addresses, reuse_addresses, expires } => {
            let mut body = json!({ "name": name, "role": role });
            // A node of an earlier release refuses these fields.
            if !addresses.is_empty() {
                body["addresses"] = json!(addresses);
                body["reuse_addresses"] = json!(reuse_addresses);
            }
            if let Some(end) = &expires {
                body["expires"] = json!(milliseconds(end)?);
            }
            password(client.post("/v1/users", &body)?)
        }
        UserCall::Edit { name, role } => {
            edit(client, &name, &json!({ "role": role }), &format!("now has the role {role}"))?
        }
        UserCall::Privacy { visibility } => {
            let body = json!({ "visibility": visibility });
            client.ask("PUT", "/v1/privacy", None, Some(&body))?;
            let audience = match visibility.as_str() {
                "user" => "only to their owners and invitees",
                _ => "to all users and subscriptions of this office",
            };
            (format!("private events are visible {audience}\n"), body)
        }
        UserCall::List => {
            list(client, "", "no users at this office; add one with fasti user add NAME")?
        }
        UserCall::Remove { name } => {
            let (answer, _) = client.ask("DELETE", &path(&name), None, None)?;
            (
                format!("removed user {}\n{}", clean(&plain(&answer["name"])), revoked(&answer)),
                answer,
            )
        }
        UserCall::Account(call) => account(client, call)?,
    };
    if json {
        return Ok(pretty(&answer));
    }
    warnings(&answer);
    Ok(text)
}

fn account(client: &Client, call: AccountCall) -> Output {
    match call {
        AccountCall::Addresses { name, add, remove, primary, reuse_addresses } => {
            let all = client.get("/v1/users")?;
            let find =
                |field: &str| items(&all["users"]).iter().find(|user| user[field] == name.as_str());
            let mut user = find("id")
                .or_else(|| find("name"))
                .context("user not found at this office; see fasti user list")?
                .clone();
            let mut kept = texts(&user["addresses"]);
            for address in remove.iter().map(|address| in_uri(address)) {
                ensure!(
                    kept.contains(&address),
                    "{} is not an assigned address of this user",
                    clean(&address)
                );
                kept.retain(|other| *other != address);
            }
            let addresses = json!([Vec::from_iter(primary), kept, add].concat());
            if addresses != user["addresses"] {
                let body = json!({ "addresses": addresses, "reuse_addresses": reuse_addresses });
                user = client.ask("PATCH", &path(&name), None, Some(&body))?.0;
            }
            Ok((
                texts(&user["calendar_addresses"])
                    .iter()
                    .map(|address| clean(address) + "\n")
                    .collect(),
                user,
            ))
        }
        AccountCall::Responsible { name, remove } => {
            let result =
                format!("is {}responsible for sign-offs", if remove { "not " } else { "" });
            edit(client, &name, &json!({ "responsible": !remove }), &result)
        }
        AccountCall::Rename { name, new_name } => edit(
            client,
            &name,
            &json!({ "name": new_name }),
            "is the new user name; enter it in the user's calendar apps",
        ),
        AccountCall::Disable { name } => {
            edit(client, &name, &json!({ "disabled": true }), "is disabled")
        }
        AccountCall::Expire { name, when, .. } => {
            let expires = when.as_ref().map(milliseconds).transpose()?;
            let result = expires
                .map_or_else(|| "never expires".into(), |end| format!("expires at {}", time(end)));
            edit(client, &name, &json!({ "expires": expires }), &result)
        }
        AccountCall::Enable { name } => {
            edit(client, &name, &json!({ "disabled": false }), "is enabled")
        }
        AccountCall::ResetPassword { name } => {
            Ok(password(client.post(&(path(&name) + "/password"), &json!({}))?))
        }
        AccountCall::HandOver { name, to, private, dry_run } => {
            let body = json!({ "to": to, "private": private, "dry_run": dry_run });
            let answer = client.scan("POST", &(path(&name) + "/hand-over"), &body)?;
            let row = |event: &Value| {
                ["uid", "title", "outcome", "reason"].map(|field| text(&event[field]))
            };
            let events = rows(
                &answer["events"],
                ["UID", "TITLE", "OUTCOME", "REASON"],
                row,
                "no events to hand over",
            );
            let note = if dry_run { DRY_RUN } else { "" };
            Ok((format!("New organizer: {}\n{events}{note}", clean(&text(&answer["to"]))), answer))
        }
        AccountCall::Credentials { name } => {
            let answer = client.get(&(path(&name) + "/credentials"))?;
            let row = |credential: &Value| {
                ["id", "label", "added", "last_used"].map(|field| text(&credential[field]))
            };
            Ok((
                rows(
                    &answer["credentials"],
                    ["ID", "FOR", "ADDED", "LAST USED"],
                    row,
                    "no credentials",
                ),
                answer,
            ))
        }
        AccountCall::Revoke { id } => {
            let (answer, _) = client.ask(
                "DELETE",
                &format!("/v1/credentials/{}", path_segment(&id)),
                None,
                None,
            )?;
            Ok((revoked(&answer), answer))
        }
        AccountCall::Removed => list(client, "?removed=true", "no removed users at this office"),
    }
}

fn edit(client: &Client, name: &str, body: &Value, result: &str) -> Output {
    let (answer, _) = client.ask("PATCH", &path(name), None, Some(body))?;
    Ok((format!("{} {result}\n{}", clean(&text(&answer["name"])), revoked(&answer)), answer))
}

fn list(client: &Client, query: &str, if_empty: &str) -> Output {
    let answer = client.get(&format!("/v1/users{query}"))?;
    let row = |user: &Value| {
        let flag =
            ["disabled", "ambiguous", "responsible"].into_iter().find(|flag| user[*flag] == true);
        let state = if user["removed"].is_null() { flag.unwrap_or("active") } else { "removed" };
        let [name, role, added, last_used, expires, signed_on, id] =
            ["name", "role", "added", "last_used", "expires", "signed_on", "id"]
                .map(|field| text(&user[field]));
        [
            name,
            role,
            if user["added"] == 0 { "unknown".to_owned() } else { added },
            last_used,
            expires,
            signed_on,
            plain(&user["passwords"]),
            state.to_owned(),
            text(&user["calendar_addresses"][0]),
            id,
        ]
    };
    let head = [
        "NAME",
        "ROLE",
        "ADDED",
        "LAST USED",
        "EXPIRES",
        "LAST SSO SIGN-IN",
        "PASSWORDS",
        "STATE",
        "ADDRESS",
        "ID",
    ];
    Ok((rows(&answer["users"], head, row, if_empty), answer))
}

fn rows<const N: usize>(
    array: &Value,
    head: [&str; N],
    row: impl Fn(&Value) -> [String; N],
    if_empty: &str,
) -> String {
    let rows: Vec<_> = items(array).iter().map(|item| row(item).map(cell)).collect();
    if rows.is_empty() { format!("{if_empty}\n") } else { table(head, rows) }
}

fn password(answer: Value) -> (String, Value) {
    (fact("password", &plain(&answer["password"]), false), answer)
}

/// The credentials that a request ended, and what their user had set up.
fn revoked(answer: &Value) -> String {
    let line = |credential: &Value| {
        let line = format!("revoked {} {}", text(&credential["id"]), text(&credential["label"]));
        clean(line.trim_end()) + "\n"
    };
    let mut lines: String = items(&answer["revoked"]).iter().map(line).collect();
    if !items(&answer["set_up"]).is_empty() {
        let row = |item: &Value| ["kind", "name", "detail"].map(|field| text(&item[field]));
        lines += "Set up by this user, and still working:\n";
        lines += &rows(&answer["set_up"], ["KIND", "NAME", "DETAIL"], row, "");
    }
    lines
}

/// The end of a day or a local time, in Unix milliseconds.
fn milliseconds(end: &Local) -> anyhow::Result<i64> {
    Ok(end.end(&TimeZone::system())?.as_millisecond())
}

fn path(name: &str) -> String {
    format!("/v1/users/{}", path_segment(name))
}

fn items(array: &Value) -> &[Value] {
    array.as_array().map_or(&[], Vec::as_slice)
}

/// A string or a time. Empty for null.
fn text(value: &Value) -> String {
    value.as_i64().map_or_else(|| value.as_str().unwrap_or_default().to_owned(), time)
}
