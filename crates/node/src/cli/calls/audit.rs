//! `fasti audit`: reads the audit log from the data directory, whether or not the node is running.

use std::path::Path;

use fasti_api::Record;
use fasti_base::person::Person;
use fasti_runtime::folder::{self, audit};
use jiff::{Timestamp, ToSpan as _};
use serde::Deserialize;

use super::office_zone;
use crate::args::AuditArgs;
use crate::cli::client::Client;
use crate::cli::print::{Cell, RED, cell, clean, styled, table, time, word};

const NODE_TOKEN: &str = "the node's token";

#[derive(Deserialize)]
struct Users {
    users: Vec<User>,
}

/// A node whose users lack these fields counts as unable to list them.
#[derive(Deserialize)]
struct User {
    id: String,
    name: String,
    /// The names under which the log has this user.
    authors: Vec<String>,
    calendar_addresses: Vec<String>,
}

pub(crate) fn audit(dir: &Path, args: &AuditArgs, json: bool) -> anyhow::Result<String> {
    folder::require_node(dir)?;
    // Without a period, the log can be read while the node does not respond.
    let has_period = args.from.is_some() || args.to.is_some();
    let client = if has_period { Client::open(dir).ok() } else { None };
    let zone = office_zone::choose_offline(client);
    let footer = if has_period { office_zone::period_line(&zone) } else { String::new() };
    let zone = zone.rules();
    let from = match &args.from {
        Some(from) => from.start(&zone)?,
        None => Timestamp::now().checked_sub((7 * 24).hours())?,
    };
    let to = args.to.as_ref().map_or(Ok(Timestamp::MAX), |to| to.end(&zone))?;
    let authors = args.person.as_ref().map(|person| authors_of(dir, person));

    let mut found = Vec::new();
    for record in audit::read(dir)? {
        // One damaged line must not hide the others.
        let (at, record) = match record.and_then(with_time) {
            Ok(timed) => timed,
            Err(error) => {
                anstream::eprintln!("{}", clean(&format!("{error:#}")));
                continue;
            }
        };
        let is_theirs = authors.as_ref().is_none_or(|authors| {
            authors.contains(&record.person.clone().unwrap_or_else(|| caller(&record)))
        });
        if (from..to).contains(&at) && is_theirs {
            found.push((at, record));
        }
    }

    if json {
        let lines = found.iter().map(|(_, record)| Ok(serde_json::to_string(record)? + "\n"));
        return lines.collect();
    }
    if found.is_empty() {
        return Ok("no records at this office in that period; use --from to look further back. Each office has its own audit log\n".to_owned() + &footer);
    }
    let rows = found.iter().map(|(at, record)| row(*at, record));
    Ok(table(["TIME", "USER", "SOURCE", "ACTION", "OUTCOME"], rows.collect()) + &footer)
}

fn with_time(record: Record) -> anyhow::Result<(Timestamp, Record)> {
    Ok((record.time.parse()?, record))
}

fn row(at: Timestamp, record: &Record) -> [Cell; 5] {
    let action = if record.did.is_empty() { &record.request } else { &record.did };
    let outcome = match &record.refused {
        Some(reason) => styled(format!("refused: {reason}"), RED),
        None if record.status < 400 => cell("done"),
        None => cell(format!("failed: {}", record.status)),
    };
    [
        cell(time(at.as_millisecond())),
        cell(caller(record)),
        cell(&record.from),
        cell(action),
        outcome,
    ]
}

/// The names under which the log has a user, a token or another caller. Says on standard error what matched.
fn authors_of(dir: &Path, person: &str) -> Vec<String> {
    if person == NODE_TOKEN {
        return vec![person.to_owned()];
    }
    if Person::token_name(person).is_some() {
        return Person::token_authors(person);
    }
    let note = |text: String| anstream::eprintln!("{}", clean(&text));
    let Ok(mut users) = users(dir) else {
        note(format!(
            "warning: the node cannot list its users, so only records with the exact name {person:?} are shown"
        ));
        return vec![person.to_owned()];
    };
    let lowercase = person.to_lowercase();
    users.retain(|user| {
        let mut names =
            [&user.id, &user.name].into_iter().chain(&user.authors).chain(&user.calendar_addresses);
        names.any(|name| name.to_lowercase() == lowercase)
    });
    // An exact name wins.
    users.sort_by_key(|user| user.name != person);
    let Some((user, others)) = users.split_first() else {
        note(format!(
            "warning: no user at this office has the name, address or ID {person:?}; see fasti user list, or give a token as token:NAME"
        ));
        return vec![person.to_owned()];
    };
    note(format!("Matched: user {:?} (ID {})", user.name, user.id));
    for other in others {
        note(format!("warning: {person:?} can also mean user {:?} (ID {})", other.name, other.id));
    }
    user.authors.clone()
}

/// The current users, and then the removed ones.
fn users(dir: &Path) -> anyhow::Result<Vec<User>> {
    let client = Client::open(dir)?;
    let current: Users = client.fetch("/v1/users")?;
    let removed: Users = client.fetch("/v1/users?removed=true")?;
    Ok(current.users.into_iter().chain(removed.users).collect())
}

fn caller(record: &Record) -> String {
    match (&record.person, record.role) {
        (Some(name), Some(role)) if Person::token_name(name).is_none() => {
            format!("{name} ({})", word(role))
        }
        (Some(name), _) => name.clone(),
        (None, Some(_)) => NODE_TOKEN.into(),
        (None, None) if record.request == audit::INTERNAL => "the node".into(),
        (None, None) => "unauthenticated".into(),
    }
}
