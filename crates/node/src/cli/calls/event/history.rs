//! `fasti event history` and `fasti event restore`: who edited an event, and making it what it was.

use fasti_core::command::WrittenView;
use serde_json::json;

use super::path;
use crate::args::RestoreEventArgs;
use crate::cli::client::{Client, read};
use crate::cli::print::{cell, pretty, signer, table, time, word, written};

pub(super) fn history(client: &Client, uid: &str, json: bool) -> anyhow::Result<String> {
    let answer = client.joined(&format!("{}/history?limit=1000", path(uid)), "edits", true)?;
    if json {
        return Ok(pretty(&answer));
    }
    let edits: Vec<WrittenView> = read(&answer["edits"])?;
    let row = |it: &WrittenView| {
        let by = signer(&it.by.name, it.by.person.as_deref());
        let entry = it.by.entry.to_string();
        let what = match it.decision {
            Some(decision) => word(decision),
            None => it.fields.join(", "),
        };
        [cell(time(it.by.time)), cell(by), cell(what), cell(entry)]
    };
    let mut out = table(["WHEN", "BY", "CHANGES", "ENTRY"], edits.iter().map(row).collect());
    if answer["more"] == json!(true) {
        out.push_str("earlier versions are not shown\n");
    }
    Ok(out)
}

pub(super) fn restore(
    client: &Client,
    args: &RestoreEventArgs,
    json: bool,
) -> anyhow::Result<String> {
    let RestoreEventArgs { uid, as_of, fields, occurrences } = args;
    let of_series = occurrences.iter().map(|it| format!("recurrenceOverrides/{}", it.date_time()));
    let fields: Vec<String> = fields.iter().cloned().chain(of_series).collect();
    let asked = json!({ "as_of": as_of.as_str(), "fields": fields });
    written(&client.post(&format!("{}/restore", path(uid)), &asked)?, json)
}
