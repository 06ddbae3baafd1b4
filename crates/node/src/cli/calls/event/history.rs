//! `fasti event history` and `fasti event restore`: list an event's edits, and restore an earlier version.

use fasti_api::path_segment;
use fasti_model::command::{HistoryEntry, PolicyView};
use serde::Deserialize;
use serde_json::{Value, json};

use super::path;
use crate::args::RestoreEventArgs;
use crate::cli::client::{Client, Refused, read, write_path};
use crate::cli::print::{Cell, cell, clean, pretty, signer, table, time, written};

#[derive(Deserialize)]
struct History {
    edits: Vec<HistoryEntry>,
    /// Whether there are earlier edits.
    more: bool,
}

pub(super) fn history(client: &Client, uid: &str, json: bool) -> anyhow::Result<String> {
    let response = fetch(client, uid)?;
    if json {
        return Ok(pretty(&response));
    }
    let History { edits, more } = read(&response)?;

    // The table is aligned first, and then each edit's details go below its line.
    let table = table(["WHEN", "BY", "CHANGES", "ENTRY"], edits.iter().map(row).collect());
    let mut lines = table.split_inclusive('\n');
    let mut out = lines.next().unwrap_or_default().to_owned();
    for (line, edit) in lines.zip(&edits) {
        out.push_str(line);
        out.extend(details(edit).iter().map(|detail| format!("  {}\n", clean(detail))));
    }
    if more {
        out.push_str("earlier versions are not shown\n");
    }
    Ok(out)
}

fn row(HistoryEntry { edit, effects, withdrawal, .. }: &HistoryEntry) -> [Cell; 4] {
    let by = signer(&edit.by.name, edit.by.person.as_deref());
    let changes = match edit.decision {
        Some(decision) => decision.word(*withdrawal).into(),
        None if effects.effects.is_empty() => edit.fields.join(", "),
        None => "edited".into(),
    };
    [cell(time(edit.by.time)), cell(by), cell(changes), cell(edit.by.entry.to_string())]
}

/// The history of the event with this UID, or else of the policy with this ID.
fn fetch(client: &Client, name: &str) -> anyhow::Result<Value> {
    let history_of =
        |uid: &str| client.joined(&format!("{}/history?limit=1000", path(uid)), "edits", true);
    match history_of(name) {
        Err(error) if Refused::status_of(&error) == Some(404) => {
            let policy =
                client.get(&format!("/v1/policies/{}", path_segment(name))).or(Err(error))?;
            history_of(&read::<PolicyView>(&policy)?.uid)
        }
        other => other,
    }
}

/// The lines below an entry's row.
fn details(entry: &HistoryEntry) -> Vec<String> {
    let changed = entry.changed.map(|at| format!("changed by its author at {}", time(at)));
    let reason = entry.reason.as_ref().map(|reason| format!("reason: {reason}"));
    let overruled = entry.overruled.iter().map(|lost| {
        let author = signer(&lost.by.name, lost.by.person.as_deref());
        format!(
            "overruled {author} in {}: \"{}\" instead of \"{}\"",
            lost.label, lost.kept, lost.value
        )
    });
    changed.into_iter().chain(reason).chain(overruled).chain(entry.effects.lines()).collect()
}

pub(super) fn restore(
    client: &Client,
    args: &RestoreEventArgs,
    json: bool,
) -> anyhow::Result<String> {
    let RestoreEventArgs { uid, as_of, fields, occurrences, dry_run, reason } = args;
    let of_series =
        occurrences.iter().map(|start| format!("recurrenceOverrides/{}", start.date_time()));
    let fields: Vec<String> = fields.iter().cloned().chain(of_series).collect();
    let body = reason.added_to(json!({ "as_of": as_of.as_str(), "fields": fields }));
    let path = write_path(&format!("{}/restore", path(uid)), *dry_run);
    written(&client.post(&path, &body)?, json)
}
