//! `fasti member`: invites, lists, edits and removes the offices that are members of the network.

use anyhow::Context as _;
use fasti_api::doctor::duplicate_names_in_use;
use fasti_model::command::{FormerMemberView, MemberView};
use fasti_replication::statement::Role;
use jiff::Timestamp;
use serde::Deserialize;
use serde_json::json;

use super::office::{self, Members};
use crate::args::{EditMemberArgs, InviteArgs, MemberCall};
use crate::cli::ask;
use crate::cli::client::{Client, read};
use crate::cli::print::{
    Cell, GREEN, PLAIN, RED, YELLOW, ago, cell, clean, fact, pretty, render, render_write, styled,
    table,
};

pub(crate) fn call(client: &Client, call: MemberCall, json: bool) -> anyhow::Result<String> {
    match call {
        MemberCall::Invite(args) => invite(client, &args, json),
        MemberCall::List { former: false } => list(client, json),
        MemberCall::List { former: true } => former(client, json),
        MemberCall::Edit(args) => edit(client, &args, json),
        MemberCall::Remove { office } => remove(client, &office, json),
        MemberCall::Tickets => super::ticket::list(client, json),
        MemberCall::RevokeTicket { id } => super::ticket::revoke(client, &id, json),
        MemberCall::PreviewRemoval { office } => {
            office::preview_removal(client, find(client, &office)?.office, json)
        }
        MemberCall::ReplaceKey(args) => office::replace_key(client, &args, json),
        MemberCall::Keys { office } => office::keys(client, &office, json),
        MemberCall::ActivateLevel(args) => super::level::activate(client, &args, json),
        MemberCall::Address(args) => {
            super::member_address::call(client, find(client, &args.office), args, json)
        }
    }
}

#[derive(Deserialize)]
struct Invitation {
    ticket: String,
}

fn invite(client: &Client, args: &InviteArgs, json: bool) -> anyhow::Result<String> {
    let roles: Vec<String> = args.roles.iter().map(ToString::to_string).collect();
    let body = json!({ "name": args.office, "roles": roles, "ttl_s": args.ttl.seconds() });
    let response = client.post("/v1/invite", &body)?;
    render_write(&response, json, |Invitation { ticket }| fact("ticket", &ticket, false))
}

fn edit(client: &Client, args: &EditMemberArgs, json: bool) -> anyhow::Result<String> {
    let office = find(client, &args.office)?.office;
    let approver = (args.approver || args.no_approver).then_some(args.approver);
    let change = json!({ "name": args.name, "role": args.role, "approver": approver });
    let response = client.patch(&format!("/v1/members/{office}"), &change)?;
    render_write(&response, json, |member: MemberView| {
        format!("{}: {}\n", clean(&member.name), roles(&member.roles))
    })
}

fn list(client: &Client, json: bool) -> anyhow::Result<String> {
    render(&client.get("/v1/members")?, json, |Members { members }| roster(&members))
}

fn former(client: &Client, json: bool) -> anyhow::Result<String> {
    let response = client.get("/v1/members/former")?;
    if json {
        return Ok(pretty(&response));
    }
    let Members::<FormerMemberView> { members } = read(&response)?;
    if members.is_empty() {
        return Ok("no office was removed\n".into());
    }
    let now = Timestamp::now();
    let offices = office::all(client)?;
    let row = |member: &FormerMemberView| {
        let reason = match offices.iter().find(|office| office.has_key(&member.office)) {
            Some(office) if office.key == member.office => "removal",
            Some(_) => "key change",
            None => "",
        };
        [
            cell(&member.name),
            cell(roles(&member.roles)),
            cell(ago(member.removed, now)),
            cell(&member.removed_by_name),
            styled(
                counted(member.cut, "entry", "entries"),
                if member.cut > 0 { YELLOW } else { PLAIN },
            ),
            cell(member.office.to_string()),
            cell(reason),
        ]
    };
    let names = ["NAME", "ROLES", "REMOVED", "BY", "DISCARDED", "OFFICE", "REASON"];
    Ok(table(names, members.iter().map(row).collect()))
}

fn remove(client: &Client, who: &str, json: bool) -> anyhow::Result<String> {
    let MemberView { office, name, .. } = find(client, who)?;
    office::warn_if_admin(client, office)?;
    if !client.is_confirmed() {
        let affected = office::preview_removal(client, office, false)?;
        ask::confirm_effects(
            &affected,
            &format!(
                "This ends {name}'s membership. Its key and open tickets become permanently invalid.\nRemove {name}?"
            ),
        )?;
    }
    client.delete(&format!("/v1/members/{office}"))?;
    Ok(if json {
        pretty(&json!({ "office": office, "name": name }))
    } else {
        format!(
            "{name} is no longer a member\n\
             take a new backup at every office: a node restored from an older one admits {name} until it learns of the removal\n"
        )
    })
}

/// All members.
pub(crate) fn all(client: &Client) -> anyhow::Result<Vec<MemberView>> {
    let Members { members } = client.fetch("/v1/members")?;
    Ok(members)
}

/// The member with this name or ID prefix. An office has two keys during a rotation, and its earlier keys name it too.
pub(crate) fn find(client: &Client, who: &str) -> anyhow::Result<MemberView> {
    let members = all(client)?;
    let mut keys = fasti_state::rules::names::offices(
        members.iter().map(|member| (member.office, &*member.name)),
        who,
    );
    if keys.len() != 1 {
        keys = office::find(client, who)?.keys.iter().map(|key| key.key).collect();
    }
    let found = members.into_iter().filter(|member| keys.contains(&member.office));
    found
        .max_by_key(|member| (member.this, member.connected))
        .with_context(|| format!("member {who:?} not found; see `fasti member list`"))
}

/// Such as `1 entry` or `2 entries`.
pub(crate) fn counted(count: u64, one: &str, many: &str) -> String {
    format!("{count} {}", if count == 1 { one } else { many })
}

/// The table of members, with warnings about names and keys that are used twice.
pub(crate) fn roster(members: &[MemberView]) -> String {
    let now = Timestamp::now();
    let names = ["NAME", "ROLES", "CONNECTION", "SYNC", "LAST SEEN", "VERSION", "OFFICE"];
    let is_lagging = members.iter().any(|member| member.connected && member.ahead);
    let rows = members.iter().map(|member| row(member, is_lagging, now));
    let mut text = table(names, rows.collect());
    for name in duplicate_names_in_use(members) {
        text += &format!(
            "{YELLOW}warning:{YELLOW:#} several offices are named {name:?}; rename one: fasti member edit ID --name NAME\n"
        );
    }
    for member in members.iter().filter(|member| member.duplicate) {
        text += &format!(
            "{RED}error:{RED:#} two nodes use the key of {:?}; see fasti doctor\n",
            member.name
        );
    }
    text
}

pub(super) fn roles(roles: &[Role]) -> String {
    roles.iter().map(ToString::to_string).collect::<Vec<_>>().join(",")
}

/// How a member's entries compare with this node's. `is_lagging` means that this node has entries to fetch.
fn sync_state(member: &MemberView, is_lagging: bool) -> Cell {
    match member {
        MemberView { this: true, .. } if is_lagging => styled("catching up", YELLOW),
        MemberView { this: true, up_to_date: false, .. } => styled("unknown", YELLOW),
        MemberView { ahead: true, .. } => cell("ahead of this node"),
        MemberView { connected: true, acknowledged: true, .. } => styled("up to date", GREEN),
        MemberView { unused_key: true, .. } => cell(""),
        MemberView { behind: 0, .. } => styled("unknown", YELLOW),
        MemberView { behind, .. } => styled(format!("{behind} behind"), YELLOW),
    }
}

fn row(member: &MemberView, is_lagging: bool, now: Timestamp) -> [Cell; 7] {
    let connection = match (member.this, member.connected) {
        (true, _) => cell("this node"),
        (false, _) if member.stalled => styled("stalling", RED),
        (false, true) => styled("connected", GREEN),
        (false, false) if member.unused_key => cell("new key, awaits a restart"),
        (false, false) => styled("offline", YELLOW),
    };
    let seen = match member.last_seen {
        _ if member.this => "now".into(),
        Some(time) => ago(time, now),
        None => "unknown".into(),
    };
    let name = match member.shared_ticket {
        true => styled(format!("{} (ticket used twice!)", member.name), RED),
        false => cell(&member.name),
    };
    [
        name,
        cell(roles(&member.roles)),
        connection,
        sync_state(member, is_lagging),
        cell(seen),
        cell(member.version.as_deref().unwrap_or("?")),
        cell(member.office.to_string()),
    ]
}
