//! `fasti event history` and `fasti event restore`: list an event's edits, and restore an earlier version.

use fasti_api::path_segment;
use fasti_core::command::{HistoryEntry, PolicyView};
use serde_json::{Value, json};

use super::path;
use crate::args::RestoreEventArgs;
use crate::cli::client::{Client, Refused, read, write_path};
use crate::cli::print::{cell, clean, pretty, signer, table, time, written};

pub(super) fn history(client: &Client, uid: &str, json: bool) -> anyhow::Result<String> {
    let answer = fetch(client, uid)?;
    if json {
        return Ok(pretty(&answer));
    }
    let edits: Vec<HistoryEntry> = read(&answer["edits"])?;
    let row = |HistoryEntry { edit: it, effects, withdrawal, .. }: &HistoryEntry| {
        let by = signer(&it.by.name, it.by.person.as_deref());
        let entry = it.by.entry.to_string();
        let what = match it.decision {
            Some(decision) => decision.word(*withdrawal).into(),
            None if effects.effects.is_empty() => it.fields.join(", "),
            None => "edited".into(),
        };
        [cell(time(it.by.time)), cell(by), cell(what), cell(entry)]
    };
    let rows = table(["WHEN", "BY", "CHANGES", "ENTRY"], edits.iter().map(row).collect());
    let (mut out, mut lists) = (String::new(), edits.iter().map(details));
    for (at, row) in rows.split_inclusive('\n').enumerate() {
        out.push_str(row);
        let effects = if at > 0 { lists.next().unwrap_or_default() } else { Vec::new() };
        out.extend(effects.iter().map(|line| format!("  {}\n", clean(line))));
    }
    if answer["more"] == json!(true) {
        out.push_str("earlier versions are not shown\n");
    }
    Ok(out)
}

/// The history of the event with this UID, or else of the policy with this ID.
fn fetch(client: &Client, name: &str) -> anyhow::Result<Value> {
    let history_of =
        |uid: &str| client.joined(&format!("{}/history?limit=1000", path(uid)), "edits", true);
    let is_unknown = |error: &anyhow::Error| {
        error.downcast_ref::<Refused>().is_some_and(|refused| refused.status == 404)
    };
    match history_of(name) {
        Err(error) if is_unknown(&error) => {
            let policy =
                client.get(&format!("/v1/policies/{}", path_segment(name))).or(Err(error))?;
            history_of(&read::<PolicyView>(&policy)?.uid)
        }
        answer => answer,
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
    let of_series = occurrences.iter().map(|it| format!("recurrenceOverrides/{}", it.date_time()));
    let fields: Vec<String> = fields.iter().cloned().chain(of_series).collect();
    let asked = reason.added_to(json!({ "as_of": as_of.as_str(), "fields": fields }));
    let path = write_path(&format!("{}/restore", path(uid)), *dry_run);
    written(&client.post(&path, &asked)?, json)
}
