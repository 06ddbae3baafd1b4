//! The `fasti member` commands that are about an office across its keys.
//!
//! An office keeps its ID, which is its first key, when it rotates its key or an admin replaces a lost one.

use std::fmt::Write as _;

use anyhow::{Context as _, bail};
use fasti_base::ids::OfficeId;
use fasti_model::command::{KeyView, MemberView, OfficeView};
use fasti_replication::statement::{KeyRequest, Role};
use jiff::Timestamp;
use serde::Deserialize;
use serde_json::json;

use crate::args::ReplaceKeyArgs;
use crate::cli::ask;
use crate::cli::client::{Client, read};
use crate::cli::lines::composed;
use crate::cli::print::{ago, cell, clean, pretty, table};

/// `GET /v1/members`, or the same list of former members.
#[derive(Deserialize)]
pub(super) struct Members<T> {
    pub(super) members: Vec<T>,
}

#[derive(Deserialize)]
struct Offices {
    offices: Vec<OfficeView>,
}

pub(super) fn all(client: &Client) -> anyhow::Result<Vec<OfficeView>> {
    let Offices { offices } = client.fetch("/v1/offices")?;
    Ok(offices)
}

/// The office with this name, or with a current or earlier key that has this prefix. Members precede removed offices.
pub(super) fn find(client: &Client, who: &str) -> anyhow::Result<OfficeView> {
    let mut offices = all(client)?;
    let named: Vec<(OfficeId, &str)> = (offices.iter())
        .flat_map(|office| office.keys.iter().map(move |key| (key.key, office.name.as_str())))
        .collect();
    let keys = fasti_state::rules::names::offices(named.into_iter(), who);
    let members = offices.iter().filter(|office| office.member).map(|office| office.name.as_str());
    let choices = fasti_state::rules::names::office_choices(members, who);

    offices.retain(|office| keys.iter().any(|key| office.has_key(key)));
    if offices.iter().any(|office| office.member) {
        offices.retain(|office| office.member);
    }
    if offices.len() > 1 {
        let ids: Vec<String> = offices.iter().map(|office| office.key.to_string()).collect();
        bail!("several members are named {who:?}; use an ID: {}", ids.join(", "));
    }
    offices.pop().with_context(|| format!("member {who:?} not found; {choices}"))
}

pub(super) fn keys(client: &Client, who: &str, json: bool) -> anyhow::Result<String> {
    let office = find(client, who)?;
    if json {
        return Ok(pretty(&json!(office)));
    }
    let row = |key: &KeyView| {
        let how = match key.replacement {
            true => "replacement",
            false if key.key == office.id => "first key",
            false => "rotation",
        };
        let state = if key.revoked { "revoked" } else { "valid" };
        let since = ago(key.by.time, Timestamp::now());
        [cell(state), cell(since), cell(how), cell(&key.by.name), cell(key.key.to_string())]
    };
    Ok(table(["STATE", "ADDED", "AS", "BY", "KEY"], office.keys.iter().map(row).collect()))
}

pub(super) fn replace_key(
    client: &Client,
    args: &ReplaceKeyArgs,
    json: bool,
) -> anyhow::Result<String> {
    let OfficeView { id, name, member, key: old, .. } = find(client, &args.office)?;
    let key = KeyRequest::from_text(&args.request)
        .context("the request is damaged; copy the whole line that `fasti key replace` printed")?
        .key;
    warn_if_admin(client, old)?;
    if !client.is_confirmed() {
        let effect = if member {
            "Its old keys become invalid"
        } else {
            "It was removed, and becomes a member again"
        };
        ask::confirm(&format!(
            "Anyone can create a request. Check with {name}'s operator that the new key is\n  {key}\n{effect}. Replace {name}'s key?"
        ))?;
    }
    let office =
        client.post(&format!("/v1/members/{id}/key"), &json!({ "request": args.request }))?;
    Ok(if json {
        pretty(&office)
    } else {
        format!("{} now has the key {key}; restart its node\n", clean(&name))
    })
}

/// Warns before an admin's key is revoked.
pub(super) fn warn_if_admin(client: &Client, key: OfficeId) -> anyhow::Result<()> {
    let Members::<MemberView> { members } = client.fetch("/v1/members")?;
    let member = members.iter().find(|member| member.office == key);
    if let Some(office) = member.filter(|member| member.roles.contains(&Role::Admin)) {
        anstream::eprintln!(
            "warning: {} is an admin; if it is senior to this office, as the founder is, its old key can overturn this, and \
             erased text stays on disk for the next 30 days",
            clean(&office.name)
        );
    }
    Ok(())
}

/// The consequences of removing an office.
#[derive(Deserialize)]
struct Removal {
    name: String,
    connected: bool,
    policies: Vec<AffectedPolicy>,
    /// The number of policies that are not listed.
    more_policies: u64,
    resources: Vec<String>,
    subscriptions: Vec<String>,
    sign_offs: u64,
}

#[derive(Deserialize)]
struct AffectedPolicy {
    policy: String,
    title: String,
}

pub(super) fn preview_removal(
    client: &Client,
    office: OfficeId,
    json: bool,
) -> anyhow::Result<String> {
    let response = client.get(&format!("/v1/members/{office}/removal"))?;
    if json {
        return Ok(pretty(&response));
    }
    let removal: Removal = read(&response)?;

    let policy_line = |AffectedPolicy { policy, title }| format!("{policy}  {title}");
    let mut policies = Vec::from_iter(removal.policies.into_iter().map(policy_line));
    if removal.more_policies > 0 {
        policies.push(format!("and {} more", removal.more_policies));
    }

    let mut out = format!("Removing {} affects:\n", removal.name);
    for (heading, lines) in [
        ("policies that stop applying to it", policies),
        ("resources that lose their owner", removal.resources),
        ("subscriptions of this node that filter by it", removal.subscriptions),
    ] {
        writeln!(out, "  {heading}:{}", if lines.is_empty() { " none" } else { "" })?;
        lines.iter().try_for_each(|line| writeln!(out, "    {}", clean(line)))?;
    }
    writeln!(
        out,
        "  sign-offs that would not count for a newly invited office: {}",
        removal.sign_offs
    )?;
    if !removal.connected {
        out.push_str(
            "It is offline. Its changes that this node has not received will be discarded.\n",
        );
    }
    out.push_str("If only its key was stolen or lost, use `fasti member replace-key`, which keeps all of these.\n");
    Ok(composed(&out))
}
