//! `fasti status`: a card of facts about the node, then tables of the member offices, their external systems and the retention
//! periods.
//!
//! To show another member of the response, add it to [`response::Services`], and its rows to [`facts`].

mod automerge;
mod reach;
mod response;

use fasti_api::Backups;
use fasti_model::command::{Deliveries, MemberView, PrivateVisibility, StatusView};
use jiff::Timestamp;

use self::automerge::AutomergeStatus;
pub(crate) use self::reach::reach;
use self::response::{Services, Status};
use super::member::{counted, roster};
use super::system::health::{System, dead, since, state};
use super::{keep, level};
use crate::cli::client::Client;
use crate::cli::print::{Cell, PLAIN, RED, YELLOW, ago, card, cell, pretty, styled, table};

/// A row of the card: a label and its text.
type Fact = (&'static str, Cell);

pub(crate) fn status(client: &Client, json: bool) -> anyhow::Result<String> {
    let response = automerge::current_status(client)?;
    if json {
        return Ok(pretty(&response));
    }
    let Status { node, systems, services } = Status::read(&response)?;

    let mut sections = vec![card(&node.name, facts(&node, &services)), roster(&node.members)];
    if !systems.systems.is_empty() {
        sections.push(system_table(&systems.systems));
    }
    if !node.kept.is_empty() {
        sections.push(keep::kept(&node.kept));
    }
    Ok(sections.join("\n"))
}

/// The card's rows, in order. Most appear only if something needs attention.
fn facts(node: &StatusView, services: &Services) -> Vec<Fact> {
    let mut facts = identity(node);
    facts.extend(services.automerge.iter().flat_map(AutomergeStatus::facts));
    facts.extend(overview(node));
    facts.extend(network(node));
    facts.extend(privacy(node));
    facts.extend(catching_up(node, services));
    facts.extend(clocks(node));
    facts.extend(services.documents.facts());
    facts.extend(services.backups.as_ref().map(backups));
    facts.extend(readiness(services));
    facts.extend(problems(node));
    facts
}

fn identity(node: &StatusView) -> Vec<Fact> {
    vec![
        ("office", cell(node.office.to_string())),
        ("network", cell(node.network.to_string())),
        ("frontier", cell(node.frontier.to_string())),
    ]
}

fn overview(node: &StatusView) -> Vec<Fact> {
    let events = counted(node.events, "event", "events");
    let entries = counted(node.entries, "entry", "entries");
    let Deliveries { pending, dead } = node.deliveries;
    let style = if dead > 0 { RED } else { PLAIN };
    vec![
        ("calendar", cell(format!("{events}, {entries}"))),
        ("deliveries", styled(format!("{pending} pending, {dead} dead"), style)),
    ]
}

/// The contact with the other offices, and the versions that they have.
fn network(node: &StatusView) -> Vec<Fact> {
    let mut facts = Vec::new();
    if let Some(warning) = isolation(node) {
        facts.push(("contact", styled(warning + ": fasti doctor", RED)));
    }
    if !node.stalled_peers.is_empty() {
        let names = node.stalled_names().join(", ");
        facts.push((
            "stalling",
            styled(format!("links keep breaking with {names}: fasti doctor"), RED),
        ));
    }
    for dispute in &node.disputes {
        let text = format!(
            "{} follows a revoked key of {}: fasti doctor",
            dispute.name, dispute.revoked_name
        );
        facts.push(("revoked key", styled(text, RED)));
    }
    if node.members.is_empty() {
        facts.push(("level", cell("unknown until this node has caught up")));
    } else {
        facts.extend(level::facts(&node.level));
    }
    facts.extend(time_zones(&node.members).map(|text| ("time zones", text)));
    for unknown in &node.unknown_zones {
        facts.push((
            "unknown zone",
            styled(format!("{}; upgrade this node", unknown.consequence()), RED),
        ));
    }
    facts
}

/// A warning if no other office is reachable.
fn isolation(node: &StatusView) -> Option<String> {
    if !node.isolated {
        return None;
    }
    let since = node.last_contact.map_or_else(String::new, |time| {
        let moment = Timestamp::from_millisecond(time).unwrap_or_default();
        let moment = moment.strftime("%Y-%m-%d %H:%M UTC");
        format!(" since {moment} ({})", ago(time, Timestamp::now()))
    });
    Some(format!("no contact with other offices{since}, so newer changes may be missing"))
}

/// This node's time zone database version, and the offices that have another.
fn time_zones(members: &[MemberView]) -> Option<Cell> {
    let own = members.iter().find(|member| member.this)?.tzdb.as_deref()?;
    let differs = |member: &&MemberView| member.tzdb.as_deref().is_some_and(|tzdb| tzdb != own);
    Some(match members.iter().filter(differs).count() as u64 {
        0 => cell(own),
        count => {
            let offices = counted(count, "office has", "offices have");
            styled(format!("{own}; {offices} a different database: fasti doctor"), YELLOW)
        }
    })
}

fn privacy(node: &StatusView) -> Option<Fact> {
    let text = "all users and subscriptions here see private events; to limit them to their owners and \
                invitees: fasti user privacy user";
    let is_open = node.private_visibility == PrivateVisibility::Office;
    is_open.then(|| ("privacy", styled(text, YELLOW)))
}

/// The work that remains until the node shows the same data as the others.
fn catching_up(node: &StatusView, services: &Services) -> Vec<Fact> {
    let mut facts = Vec::new();
    if services.catching_up {
        let has_admission = node.members.iter().any(|member| member.this);
        let remedy =
            if has_admission { "fasti restore --skip-catch-up" } else { "restore a backup" };
        let text = format!(
            "users, API tokens, deliveries and booking grants wait for a sync with another office; if none is reachable: {remedy}"
        );
        facts.push(("restored", styled(text, YELLOW)));
    }
    if node.awaited > 0 {
        let left = counted(node.awaited, "entry is", "entries are");
        facts.push((
            "syncing",
            styled(format!("{left} still to fetch from another office"), YELLOW),
        ));
    }
    if node.merging > 0 {
        let left = counted(node.merging, "event is", "events are");
        facts.push(("merging", styled(format!("{left} waiting to be merged"), YELLOW)));
    }
    if node.unverified > 0 {
        let shown = counted(node.unverified, "event is", "events are");
        let why = "unverified previews from another office, until their entries arrive";
        facts.push(("unverified", styled(format!("{shown} {why}"), YELLOW)));
    }
    facts
}

/// Whether this node's clock differs from the other offices', or else which of theirs do.
fn clocks(node: &StatusView) -> Vec<Fact> {
    let Some(clock) = node.clock else { return Vec::new() };
    if !clock.off {
        let differences = node.clock_differences().into_iter();
        return differences.map(|text| ("clock", styled(text, YELLOW))).collect();
    }

    let (consequence, style) = match clock.stops {
        true => ("writes are blocked until it is corrected", RED),
        false => ("one of them is wrong", YELLOW),
    };
    let offices = counted(clock.offices, "connected office", "connected offices");
    vec![("clock", styled(format!("{} that of {offices}: {consequence}", clock.words()), style))]
}

fn backups(backups: &Backups) -> Fact {
    let last = match backups.last {
        Some(last) => format!("last verified {}", ago(last, Timestamp::now())),
        None => "none yet".into(),
    };
    let text = match &backups.problem {
        Some(problem) => styled(format!("{last}; the latest attempt failed: {problem}"), RED),
        None => cell(last),
    };
    ("backups", text)
}

fn readiness(services: &Services) -> Option<Fact> {
    match (&services.not_admitted, &services.not_ready) {
        (Some(reason), _) => Some(("membership", styled(reason, RED))),
        (None, Some(reason)) => Some(("not ready", styled(reason, RED))),
        (None, None) => None,
    }
}

/// The counters that are zero on a healthy node.
fn problems(node: &StatusView) -> Vec<Fact> {
    let counters = [
        ("conflicts", node.to_decide, YELLOW, "need a decision: fasti conflicts"),
        ("deferred", node.deferred, RED, "entries need a newer version: upgrade this node"),
        (
            "rejected",
            node.rejected,
            YELLOW,
            "entries have no effect: they were erased, or are not valid",
        ),
        (
            "missing",
            node.missing,
            YELLOW,
            "entries arrived without their bodies, which are being fetched",
        ),
        (
            "duplicate",
            node.elsewhere,
            RED,
            "entries of this office come from another node with its key: stop one of the two",
        ),
        (
            "forks",
            node.forks,
            RED,
            "logs are forked: a copied data directory, a restored backup, or a malicious member",
        ),
    ];

    let mut facts = Vec::new();
    for (label, count, style, meaning) in counters {
        if count > 0 {
            facts.push((label, styled(format!("{count} {meaning}"), style)));
        }
    }
    facts
}

fn system_table(systems: &[System]) -> String {
    let rows = systems.iter().map(|system| {
        [
            cell(&system.name),
            cell(&system.office_name),
            cell(&system.kind),
            state(&system.state),
            cell(system.pending.to_string()),
            dead(system.dead),
            cell(since(system.unconfirmed_since)),
        ]
    });
    table(["SYSTEM", "OFFICE", "KIND", "STATE", "PENDING", "DEAD", "UNCONFIRMED"], rows.collect())
}
