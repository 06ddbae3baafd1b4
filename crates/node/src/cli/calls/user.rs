//! `fasti user`: the users of this office's node, with their roles, addresses and credentials.

mod responses;

use anyhow::{Context as _, ensure};
use fasti_api::path_segment;
use fasti_events::address::in_uri;
use serde_json::{Value, json};

use self::responses::{ChangedUser, Credentials, HandOver, NewPassword, Revocation, User, Users};
use super::office_zone;
use crate::args::{AccountCall, Local, UserCall};
use crate::cli::client::Client;
use crate::cli::print::{DRY_RUN, clean, pretty, render_write, time};
use crate::cli::response::Whole;

pub(crate) fn call(client: &Client, call: UserCall, json: bool) -> anyhow::Result<String> {
    match call {
        UserCall::Add { name, role, addresses, reuse_addresses, expires } => {
            let mut body = json!({
                "name": name,
                "addresses": addresses,
                "reuse_addresses": reuse_addresses,
                "expires": expires.map(|end| milliseconds(client, &end)).transpose()?,
            });
            // The node has the default.
            if let Some(role) = role {
                body["role"] = json!(role);
            }
            render_write(&client.post("/v1/users", &body)?, json, NewPassword::text)
        }
        UserCall::Edit { name, role } => {
            let result = format!("now has the role {role}");
            edit(client, &name, &json!({ "role": role }), &result, json)
        }
        UserCall::Privacy { visibility } => set_privacy(client, &visibility, json),
        UserCall::List => render_write(&client.get("/v1/users")?, json, |users: Users| {
            users.table("no users at this office; add one with fasti user add NAME")
        }),
        UserCall::Remove { name } => {
            render_write(&client.delete(&path(&name))?, json, |user: ChangedUser| {
                format!("removed user {}\n{}", clean(&user.name), user.revocation.text())
            })
        }
        UserCall::Account(call) => account(client, call, json),
    }
}

fn account(client: &Client, call: AccountCall, json: bool) -> anyhow::Result<String> {
    match call {
        AccountCall::Addresses { name, add, remove, primary, reuse_addresses } => {
            let Whole { fields: user, json: mut response } = find(client, &name)?;
            let kept = without(user.addresses.clone(), &remove)?;
            let addresses = [Vec::from_iter(primary), kept, add].concat();
            if user.addresses != addresses {
                let body = json!({ "addresses": addresses, "reuse_addresses": reuse_addresses });
                response = client.patch(&path(&name), &body)?;
            }
            render_write(&response, json, |user: User| user.address_lines())
        }
        AccountCall::Responsible { name, remove } => {
            let result =
                format!("is {}responsible for sign-offs", if remove { "not " } else { "" });
            edit(client, &name, &json!({ "responsible": !remove }), &result, json)
        }
        AccountCall::Rename { name, new_name } => {
            let result = "is the new user name; enter it in the user's calendar apps";
            edit(client, &name, &json!({ "name": new_name }), result, json)
        }
        AccountCall::Disable { name } => {
            edit(client, &name, &json!({ "disabled": true }), "is disabled", json)
        }
        AccountCall::Expire { name, when, .. } => {
            let expires = when.map(|end| milliseconds(client, &end)).transpose()?;
            let result = match expires {
                Some(end) => format!("expires at {}", time(end)),
                None => "never expires".into(),
            };
            edit(client, &name, &json!({ "expires": expires }), &result, json)
        }
        AccountCall::Enable { name } => {
            edit(client, &name, &json!({ "disabled": false }), "is enabled", json)
        }
        AccountCall::ResetPassword { name } => {
            let response = client.post(&(path(&name) + "/password"), &json!({}))?;
            render_write(&response, json, NewPassword::text)
        }
        AccountCall::HandOver { name, to, private, dry_run } => {
            let body = json!({ "to": to, "private": private, "dry_run": dry_run });
            let response = client.scan("POST", &(path(&name) + "/hand-over"), &body)?;
            let note = if dry_run { DRY_RUN } else { "" };
            render_write(&response, json, |result: HandOver| result.text() + note)
        }
        AccountCall::Credentials { name } => {
            render_write(&client.get(&(path(&name) + "/credentials"))?, json, Credentials::text)
        }
        AccountCall::Revoke { id } => {
            let response = client.delete(&format!("/v1/credentials/{}", path_segment(&id)))?;
            render_write(&response, json, Revocation::text)
        }
        AccountCall::Removed => {
            let response = client.get("/v1/users?removed=true")?;
            render_write(&response, json, |users: Users| {
                users.table("no removed users at this office")
            })
        }
    }
}

/// Patches a user. `result` completes a sentence that starts with the user's name.
fn edit(
    client: &Client,
    name: &str,
    patch: &Value,
    result: &str,
    json: bool,
) -> anyhow::Result<String> {
    render_write(&client.patch(&path(name), patch)?, json, |user: ChangedUser| {
        format!("{} {result}\n{}", clean(&user.name), user.revocation.text())
    })
}

fn set_privacy(client: &Client, visibility: &str, json: bool) -> anyhow::Result<String> {
    let body = json!({ "visibility": visibility });
    client.put("/v1/privacy", &body)?;
    if json {
        return Ok(pretty(&body));
    }
    let audience = match visibility {
        "user" => "only to their owners and invitees",
        _ => "to all users and subscriptions of this office",
    };
    Ok(format!("private events are visible {audience}\n"))
}

/// The user with this ID, or else with this name.
fn find(client: &Client, id_or_name: &str) -> anyhow::Result<Whole<User>> {
    let Users::<Whole<User>> { mut users } = client.fetch("/v1/users")?;
    let by_id = users.iter().position(|user| user.fields.id == id_or_name);
    let position = by_id
        .or_else(|| users.iter().position(|user| user.fields.name == id_or_name))
        .context("user not found at this office; see fasti user list")?;
    Ok(users.swap_remove(position))
}

/// The assigned addresses that remain. Removing one that is not assigned is an error.
fn without(mut assigned: Vec<String>, removed: &[String]) -> anyhow::Result<Vec<String>> {
    for address in removed.iter().map(|address| in_uri(address)) {
        ensure!(
            assigned.contains(&address),
            "{} is not an assigned address of this user",
            clean(&address)
        );
        assigned.retain(|other| *other != address);
    }
    Ok(assigned)
}

/// The end of a day or a local time, in Unix milliseconds.
fn milliseconds(client: &Client, end: &Local) -> anyhow::Result<i64> {
    Ok(end.end(&office_zone::choose(client, None).rules())?.as_millisecond())
}

fn path(name: &str) -> String {
    format!("/v1/users/{}", path_segment(name))
}
